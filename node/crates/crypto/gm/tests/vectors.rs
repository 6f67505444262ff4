//! The examples of the standards, and Wycheproof's cases. Wycheproof has none for SM2.
#![allow(clippy::unwrap_used, missing_docs)]

use weft_gm::{
    sm2::{Id, SigningKey},
    sm3::{self, Hmac},
    sm4::{Gcm, cbc_decrypt, cbc_encrypt},
};
use wycheproof::{TestResult, aead, mac};

fn bytes<const N: usize>(text: &str) -> [u8; N] {
    hex::decode(text).unwrap().try_into().unwrap()
}

/// GB/T 32918.5-2017, annex A.2.
#[test]
fn the_signature_of_the_standard() {
    let d = bytes("3945208F7B2144B13F36E38AC6D39F95889393692860B51A42FB81EF4DF7C5B8");
    let key = SigningKey::new(&d).unwrap();
    let public = key.verifying_key();
    let point = "0409F9DF311E5421A150DD7D161E4BC5C672179FAD1833FC076BB08FF356F35020\
                 CCEA490CE26775A52DC6EA718CC1AA600AED05FBF35E084A6632F6072DA9AD13";
    assert_eq!(public.point(), &bytes(point));
    let e = public.digest(Id::DEFAULT, b"message digest");
    assert_eq!(e, bytes("F0B43E94BA45ACCAACE692ED534382EB17E6AB5A19CE7B31F4486FDFC0D28640"));
    let k = bytes("59276E27D506861A16680F3AD9C02DCCEF3CC1FA3CDBE4CE6D54B80DEAC1BC21");
    let r = bytes("F5A03B0648D2C4630EEAC513E1BB81A15944DA3827D5B74143AC7EACEEE720B3");
    let s = bytes("B1B6AA29DF212FD8763182BC0D421CA1BB9038FD1F7F42D4840B69C485BBC1AA");
    assert_eq!(key.sign_with_nonce(&e, &k), Some([r, s]));
    assert!(public.verifies(&e, &[r, s]));
    assert!(!public.verifies(&public.digest(Id::TLS, b"message digest"), &[r, s]));
}

/// GB/T 32905-2016, annex A.
#[test]
fn the_hashes_of_the_standard() {
    let short = "66c7f0f462eeedd9d1f2d46bdc10e4e24167c4875cf2f7a2297da02b8f4ba8e0";
    assert_eq!(sm3::hash(&[b"abc"]), bytes(short));
    let long = "debe9ff92275b8a138604889c18e5a4d6fdb70e5387e5765293dcba39c0c5732";
    assert_eq!(sm3::hash(&[&b"abcd"[..]; 16]), bytes(long));
}

/// GB/T 32907-2016, A.1.
#[test]
fn the_first_block_of_the_standard() {
    let key = bytes("0123456789abcdeffedcba9876543210");
    let chain = cbc_encrypt(&key, &key, &[0; 16]);
    assert_eq!(chain[..16], bytes::<16>("681edf34d206965e86b3e94f536e4246"));
}

/// GB/T 32907-2016, A.2. Over zeros, CBC encrypts its first block again and again.
#[test]
fn the_millionth_block_of_the_standard() {
    let key = bytes("0123456789abcdeffedcba9876543210");
    let chain = cbc_encrypt(&key, &key, &vec![0; 16 * 1_000_000]);
    let (blocks, _) = chain.as_chunks::<16>();
    assert_eq!(blocks[999_999], bytes("595298c7c6fd271f0402f804c33d3f66"));
}

/// RFC 8998, A.1.
#[test]
fn the_record_of_the_rfc() {
    let gcm = Gcm::new(&bytes("0123456789ABCDEFFEDCBA9876543210"));
    let associated: [u8; 20] = bytes("FEEDFACEDEADBEEFFEEDFACEDEADBEEFABADDAD2");
    let mut data = [0xaa, 0xbb, 0xcc, 0xdd, 0xee, 0xff, 0xee, 0xaa].map(|byte| [byte; 8]).concat();
    let tag = gcm.seal(&bytes("00001234567800000000ABCD"), &associated, &mut data);
    let expected = "17F399F08C67D5EE19D0DC9969C4BB7D5FD46FD3756489069157B282BB200735\
                    D82710CA5C22F0CCFA7CBF93D496AC15A56834CBCF98C397B4024A2691233B8D";
    assert_eq!(data, bytes::<64>(expected));
    assert_eq!(tag, bytes("83DE3541E4C2B58177E065A9BF7B62EC"));
}

#[test]
fn wycheproof_gcm() {
    let groups = aead::TestSet::load(aead::TestName::Sm4Gcm).unwrap().test_groups;
    let cases = groups.into_iter().filter(|group| group.nonce_size == 96).flat_map(|one| one.tests);
    let checked = cases.inspect(|case| {
        let gcm = Gcm::new(case.key[..].try_into().unwrap());
        let (nonce, tag) = (case.nonce[..].try_into().unwrap(), case.tag[..].try_into().unwrap());
        let mut data = case.ct.to_vec();
        let opened = gcm.open(nonce, &case.aad, &mut data, tag);
        assert_eq!(opened.is_ok(), case.result == TestResult::Valid, "case {}", case.tc_id);
        if opened.is_ok() {
            assert_eq!(data, *case.pt);
            assert_eq!(&gcm.seal(nonce, &case.aad, &mut data), tag);
        }
        assert_eq!(data, *case.ct);
    });
    assert_eq!(checked.count(), 65);
}

#[test]
fn wycheproof_hmac() {
    let groups = mac::TestSet::load(mac::TestName::HmacSm3).unwrap().test_groups;
    let checked = groups.into_iter().flat_map(|group| group.tests).inspect(|case| {
        let is_equal = Hmac::new(&case.key).tag(&[&case.msg]).starts_with(&case.tag);
        assert_eq!(is_equal, case.result == TestResult::Valid, "case {}", case.tc_id);
    });
    assert_eq!(checked.count(), 174);
}

#[test]
fn only_the_padding_of_pkcs7_is_taken() {
    let (key, iv) = ([1; 16], [2; 16]);
    let ending_in = |end: &[u8]| {
        let block = [&[0xaa; 16][end.len()..], end].concat();
        cbc_decrypt(&key, &iv, &cbc_encrypt(&key, &iv, &block)[..16]).map(|plain| plain.len()).ok()
    };
    assert_eq!([&[1][..], &[3, 3, 3], &[16; 16]].map(ending_in), [Some(15), Some(13), Some(0)]);
    assert_eq!([&[0][..], &[2, 3, 3], &[16; 15], &[17; 16]].map(ending_in), [None; 4]);
    assert!([0, 15, 17].iter().all(|length| cbc_decrypt(&key, &iv, &vec![0; *length]).is_err()));
}
