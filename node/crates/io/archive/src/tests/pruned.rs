//! Segments of pruned blocks.

use super::*;

#[tokio::test]
async fn nodes_with_different_keys_share_an_archive() {
    let top = tempfile::tempdir().unwrap();
    let with = |keys: &str| BlockArchive {
        repository: Repository::folder(top.path(), "").unwrap(),
        keys: Keys::parse(keys).ok(),
    };
    let mut names = Vec::new();
    for keys in ["", KEY, OTHER_KEY] {
        let name = with(keys).put("supply/0-9", SECRET.as_bytes()).await.unwrap();
        let stored = std::fs::read(top.path().join(&name)).unwrap();
        assert_eq!(String::from_utf8_lossy(&stored).contains(SECRET), keys.is_empty());
        names.push(name);
    }
    let get = async |keys: &str, name: &str| with(keys).get(name, SECRET.len() as u64, None).await;
    assert_eq!(get(KEY, &names[1]).await.unwrap(), SECRET);
    for name in &names {
        assert_eq!(get(&format!("{OTHER_KEY}\r\n{KEY}"), name).await.unwrap(), SECRET);
    }
    for (keys, name, refusal) in
        [("", &*names[1], "no keys"), (KEY, &names[2], "none of the keys"), (KEY, "a/b", "missing")]
    {
        assert!(get(keys, name).await.unwrap_err().to_string().contains(refusal));
    }
}
