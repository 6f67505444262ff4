//! Backups that build on earlier ones.

use parking_lot::Mutex;
use weft_protos::backup::{Entries, Entry};

use super::servers::{MemoryRegistry, serve};
use super::*;

/// Backs [`chain`] up after `earlier`. Also returns the number of blocks that were not fetched.
async fn resumed(earlier: &Backup, keys: &str) -> (Backup, u64) {
    let keys = Keys::parse(keys).unwrap().into();
    let next = Backup { id: format!("{}0", earlier.id), keys, ..earlier.clone() };
    let mut index: Index<String> = earlier.index().await.unwrap();
    let known = index.copies.remove("all").unwrap();
    let mut writer = next.writer(&index).after(&earlier.id, &known);
    let height = writer.resume_chain("").await.unwrap();
    writer
        .extend(stream::iter(chain()).skip(1 + height as usize).map(Ok::<_, ArchiveError>))
        .await
        .unwrap();
    index.copies.insert("all".to_owned(), writer.finish().await.unwrap());
    next.finish(&index).await.unwrap();
    (next, height)
}

async fn uploaded(backup: &Backup) -> Vec<bool> {
    backup.index::<String>().await.unwrap().copies["all"].iter().map(Segment::is_uploaded).collect()
}

#[tokio::test]
async fn a_backup_uploads_new_blocks_and_outlasts_the_earlier_ones() {
    let top = tempfile::tempdir().unwrap();
    let registry = Arc::new(Mutex::new(MemoryRegistry::default()));
    let served = registry.clone();
    let url = format!("http://{}/a/b", serve(move |request| served.lock().answer(request)).await);
    for mut last in
        [backup(top.path(), ID, KEY), backup_in(Repository::oci(&url, None, None).unwrap())]
    {
        write(&last, [&chain()[..6], &empty_copy()].concat()).await.unwrap();
        assert_eq!(
            last.repository.index(ID).await.unwrap().unwrap()[0],
            1,
            "earlier releases read it"
        );
        for expected in [(4, vec![false, true, true]), (8, vec![false; 3])] {
            let (next, height) = resumed(&last, KEY).await;
            assert_eq!((height, uploaded(&next).await), expected);
            assert_eq!(next.repository.index(&next.id).await.unwrap().unwrap()[0], 2);
            last.repository.delete(&last.id).await.unwrap();
            registry.lock().collect_garbage();
            assert!(read(&next).await.unwrap() == chain());
            last = next;
        }
    }
}

#[tokio::test]
async fn a_segment_that_is_damaged_or_has_an_old_key_is_uploaded_again() {
    let top = tempfile::tempdir().unwrap();
    let first = backup(top.path(), ID, KEY);
    let index = write(&first, chain()).await.unwrap();
    std::fs::write(top.path().join("a/b").join(ID).join(&index.copies["all"][1].digest), "x")
        .unwrap();
    let (second, _) = resumed(&first, KEY).await;
    assert_eq!(uploaded(&second).await, [false, true, false]);
    assert!(read(&second).await.unwrap() == chain());
    let (third, _) = resumed(&second, &format!("{OTHER_KEY}\n{KEY}")).await;
    assert!(read(&backup(top.path(), &third.id, OTHER_KEY)).await.unwrap() == chain());
}

#[tokio::test]
async fn entries_that_moved_are_not_uploaded_again() {
    let entry = |number: u32| Entry {
        key: number.to_be_bytes().to_vec().into(),
        value: vec![7; 1 << 16].into(),
    };
    let copy = |numbers: std::ops::Range<u32>| {
        let entries =
            Entries { column: "blocks".to_owned(), entries: numbers.map(entry).collect() };
        [Kind::Store(Store::default()), Kind::Entries(entries), Kind::End(End {})]
            .map(|kind| Record { kind: Some(kind) })
    };
    let top = tempfile::tempdir().unwrap();
    let earlier = write(&backup(top.path(), ID, KEY), copy(0..800).into()).await.unwrap();
    let next = backup(top.path(), "basic_2", KEY);
    let mut writer = next.writer(&earlier).after(ID, &earlier.copies["all"]);
    writer.extend(stream::iter(copy(7..805)).map(Ok::<_, ArchiveError>)).await.unwrap();
    let segments = writer.finish().await.unwrap();
    let new = segments.iter().filter(|segment| segment.is_uploaded()).count();
    assert!(new <= 4 && segments.len() >= 9, "{new} of {}", segments.len());
    let records: Vec<Record> = next.read(segments).try_collect().await.unwrap();
    let entries = records.into_iter().flat_map(|record| match record.kind {
        Some(Kind::Entries(found)) => found.entries,
        _ => Vec::new(),
    });
    assert!(entries.eq((7..805).map(entry)));
}

fn other_chain() -> [Record; 2] {
    let store = Store { name: "b".into(), ..Store::default() };
    [Record { kind: Some(Kind::Store(store)) }, chain()[1].clone()]
}

async fn write_with_increments(backup: &Backup) {
    let other = other_chain();
    write(backup, [&chain()[..3], &other, &empty_copy()].concat()).await.unwrap();
    assert_eq!(backup.increments().await.unwrap(), 0);
    // The first fills a segment exactly, so that its end has a segment to itself.
    for (number, blocks) in (1..).zip([3..7, 7..8, 8..10]) {
        let records = stream::iter([&chain()[blocks], &empty_copy()].concat());
        let segments = backup.write(records.map(Ok::<_, ArchiveError>)).await.unwrap();
        let additions =
            vec![Addition { copy: "all".into(), place: Place::Chain("".into()), segments }];
        backup.add(number, &Increment { contents: number, additions }).await.unwrap();
    }
}

async fn assert_whole_with_increments(backup: &Backup) {
    let (mut index, other) = (backup.index::<String>().await.unwrap(), other_chain());
    let last = backup.increments().await.unwrap();
    let all: Vec<Increment<u64>> = backup.read_increments(last).try_collect().await.unwrap();
    all.into_iter()
        .flat_map(|increment| increment.additions)
        .for_each(|addition| index.add(addition));
    let segments = &index.copies["all"];
    backup.verify(segments).await.unwrap();
    let records: Vec<Record> = backup.read(segments.clone()).try_collect().await.unwrap();
    assert!(records == [&chain()[..10], &other, &empty_copy()].concat());
    for number in 0..9 {
        assert_eq!(
            backup.block(segments, "", number).await.unwrap().header.unwrap().number,
            number
        );
    }
}

/// With `WEFT_WRITE_INCREMENTS`, writes the fixture's contents to that directory first.
#[tokio::test]
async fn the_fixture_with_increments_opens_whole() {
    if let Some(directory) = std::env::var_os("WEFT_WRITE_INCREMENTS") {
        write_with_increments(&backup(directory.as_ref(), ID, KEY)).await;
    }
    let fixture = "../../../../e2e/fixtures/unreleased/increments.tar.xz";
    let fixture = std::path::absolute(fixture).unwrap();
    let top = tempfile::tempdir().unwrap();
    let mut tar = std::process::Command::new("tar");
    assert!(tar.arg("-xJf").arg(fixture).current_dir(&top).status().unwrap().success());
    assert_whole_with_increments(&backup(top.path(), ID, KEY)).await;
}

#[tokio::test]
async fn a_backup_with_its_increments_reads_like_a_later_one() {
    let top = tempfile::tempdir().unwrap();
    let backup = backup(top.path(), ID, KEY);
    write_with_increments(&backup).await;
    assert_whole_with_increments(&backup).await;

    let file = |number: u64| top.path().join(format!("a/b/{ID}/later/{number:010}"));
    std::fs::copy(file(1), file(2)).unwrap();
    assert!(backup.increment::<u64>(2).await.is_err(), "one increment has passed for another");
    backup.repository.delete(ID).await.unwrap();
    assert!(!file(1).exists());
}
