//! Records under `AEAD_SM4_GCM` (RFC 8998, 3.5.1; RFC 8446, 5.2).

use rustls::crypto::cipher::{
    AeadKey, InboundOpaqueMessage, InboundPlainMessage, Iv, MessageDecrypter, MessageEncrypter,
    Nonce, OutboundOpaqueMessage, OutboundPlainMessage, PrefixedPayload, Tls13AeadAlgorithm,
    UnsupportedOperationError, make_tls13_aad,
};
use rustls::{ConnectionTrafficSecrets, ContentType, Error, ProtocolVersion};
use weft_gm::sm4::{Gcm, Key, Tag};

pub(crate) struct Sm4Gcm;

impl Tls13AeadAlgorithm for Sm4Gcm {
    fn encrypter(&self, key: AeadKey, iv: Iv) -> Box<dyn MessageEncrypter> {
        Box::new(Direction::new(key.as_ref(), iv))
    }

    fn decrypter(&self, key: AeadKey, iv: Iv) -> Box<dyn MessageDecrypter> {
        Box::new(Direction::new(key.as_ref(), iv))
    }

    fn key_len(&self) -> usize {
        size_of::<Key>()
    }

    fn extract_keys(
        &self,
        _: AeadKey,
        _: Iv,
    ) -> Result<ConnectionTrafficSecrets, UnsupportedOperationError> {
        Err(UnsupportedOperationError)
    }
}

/// The keys of one direction of a connection.
struct Direction {
    /// `None` for a key of another length than `key_len`: every record then fails.
    cipher: Option<Gcm>,
    iv: Iv,
}

impl Direction {
    fn new(key: &[u8], iv: Iv) -> Self {
        Self { cipher: key.try_into().ok().map(Gcm::new), iv }
    }
}

impl MessageEncrypter for Direction {
    fn encrypt(
        &mut self,
        message: OutboundPlainMessage<'_>,
        sequence: u64,
    ) -> Result<OutboundOpaqueMessage, Error> {
        let cipher = self.cipher.as_ref().ok_or(Error::EncryptError)?;
        let length = self.encrypted_payload_len(message.payload.len());
        let mut record = PrefixedPayload::with_capacity(length);
        record.extend_from_chunks(&message.payload);
        record.extend_from_slice(&[message.typ.into()]);
        let Nonce(nonce) = Nonce::new(&self.iv, sequence);
        let tag = cipher.seal(&nonce, &make_tls13_aad(length), record.as_mut());
        record.extend_from_slice(&tag);
        Ok(OutboundOpaqueMessage::new(
            ContentType::ApplicationData,
            ProtocolVersion::TLSv1_2,
            record,
        ))
    }

    /// The content, its type and the tag.
    fn encrypted_payload_len(&self, content: usize) -> usize {
        content + 1 + size_of::<Tag>()
    }
}

impl MessageDecrypter for Direction {
    fn decrypt<'a>(
        &mut self,
        mut record: InboundOpaqueMessage<'a>,
        sequence: u64,
    ) -> Result<InboundPlainMessage<'a>, Error> {
        let cipher = self.cipher.as_ref().ok_or(Error::DecryptError)?;
        let header = make_tls13_aad(record.payload.len());
        let (content, tag) = record.payload.split_last_chunk_mut().ok_or(Error::DecryptError)?;
        let Nonce(nonce) = Nonce::new(&self.iv, sequence);
        cipher.open(&nonce, &header, content, tag).map_err(|_| Error::DecryptError)?;
        let length = content.len();
        record.payload.truncate(length);
        record.into_tls13_unpadded_message()
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    const KEY: Key = 0x0123456789abcdeffedcba9876543210_u128.to_be_bytes();
    /// With this number of a record, the nonce is that of RFC 8998, A.1.
    const SEQUENCE: u64 = 0xabcd;

    fn direction() -> Direction {
        Direction::new(&KEY, [0, 0, 0x12, 0x34, 0x56, 0x78, 0, 0, 0, 0, 0, 0].into())
    }

    fn seal(typ: ContentType, content: &[u8]) -> Vec<u8> {
        let message = OutboundPlainMessage {
            typ,
            version: ProtocolVersion::TLSv1_3,
            payload: content.into(),
        };
        direction().encrypt(message, SEQUENCE).unwrap().encode()
    }

    fn open(body: &[u8], sequence: u64) -> Result<(ContentType, Vec<u8>), Error> {
        let (typ, mut body) = (ContentType::ApplicationData, body.to_vec());
        let record = InboundOpaqueMessage::new(typ, ProtocolVersion::TLSv1_2, &mut body);
        direction().decrypt(record, sequence).map(|plain| (plain.typ, plain.payload.to_vec()))
    }

    /// The vector's last byte stands for the type of the content. Its associated data is no header of
    /// a record, so its tag vouches for the cipher, and the cipher for the record's tag.
    #[test]
    fn a_record_has_the_ciphertext_of_rfc_8998() {
        let plain = [0xaa, 0xbb, 0xcc, 0xdd, 0xee, 0xff, 0xee, 0xaa].map(|byte| [byte; 8]).concat();
        let ciphertext = "17f399f08c67d5ee19d0dc9969c4bb7d5fd46fd3756489069157b282bb200735\
                          d82710ca5c22f0ccfa7cbf93d496ac15a56834cbcf98c397b4024a2691233b8d";
        let tag = |associated: &str| {
            let nonce = hex::decode("00001234567800000000abcd").unwrap().try_into().unwrap();
            let associated = hex::decode(associated).unwrap();
            hex::encode(Gcm::new(&KEY).seal(&nonce, &associated, &mut plain.clone()))
        };
        let published = tag("feedfacedeadbeeffeedfacedeadbeefabaddad2");
        assert_eq!(published, "83de3541e4c2b58177e065a9bf7b62ec");

        let (typ, content, header) = (ContentType::Unknown(0xaa), &plain[..63], "1703030050");
        let record = seal(typ, content);
        assert_eq!(hex::encode(&record), [header, ciphertext, &tag(header)].concat());
        assert_eq!(open(&record[5..], SEQUENCE), Ok((typ, content.to_vec())));
    }

    #[test]
    fn a_record_that_was_changed_cut_or_moved_is_refused() {
        let body = seal(ContentType::ApplicationData, b"a block").split_off(5);
        assert!(open(&body, SEQUENCE).is_ok());
        assert_eq!(open(&body, SEQUENCE + 1), Err(Error::DecryptError));
        for bit in 0..body.len() * 8 {
            let mut changed = body.clone();
            changed[bit / 8] ^= 1 << (bit % 8);
            assert_eq!(open(&changed, SEQUENCE), Err(Error::DecryptError));
        }
        for length in 0..body.len() {
            assert_eq!(open(&body[..length], SEQUENCE), Err(Error::DecryptError));
        }
    }

    proptest! {
        #[test]
        fn any_content_comes_back(content in vec(any::<u8>(), 0..3000)) {
            let record = seal(ContentType::Handshake, &content);
            prop_assert_eq!(open(&record[5..], SEQUENCE), Ok((ContentType::Handshake, content)));
        }

        #[test]
        fn other_bytes_are_refused(body in vec(any::<u8>(), 0..100), sequence: u64) {
            prop_assert_eq!(open(&body, sequence), Err(Error::DecryptError));
        }
    }
}
