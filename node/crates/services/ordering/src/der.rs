//! Reads the DER of proposals and of the signatures over them. Callers compare the fields' own
//! encoding with what they read, so tags and the forms of lengths are not checked here.

use bytes::Bytes;

/// The contents of the first `N` elements of a SEQUENCE, in the buffer of `encoded`.
pub fn fields<const N: usize>(encoded: &Bytes) -> Option<[Bytes; N]> {
    let mut rest = take(&mut encoded.clone())?;
    let mut fields = [const { Bytes::new() }; N];
    for field in &mut fields {
        *field = take(&mut rest)?;
    }
    Some(fields)
}

/// The value of an INTEGER's content, unless it is too large.
pub fn number(content: &[u8]) -> Option<u64> {
    content
        .iter()
        .try_fold(0_u64, |number, byte| number.checked_mul(1 << 8)?.checked_add(u64::from(*byte)))
}

/// Removes the first element; returns its content.
fn take(input: &mut Bytes) -> Option<Bytes> {
    let (start, length) = match *input.get(1)? {
        short @ ..0x80 => (2, u64::from(short)),
        digits => {
            let start = 2 + usize::from(digits & 0x7f);
            (start, number(input.get(2..start)?)?)
        }
    };
    let end = start.checked_add(usize::try_from(length).ok()?)?;
    if end > input.len() {
        return None;
    }
    let element = input.split_to(end);
    Some(element.slice(start..))
}

#[cfg(test)]
mod tests {
    use weft_crypto::der;

    use super::*;

    #[test]
    fn fields_of_every_length() {
        for length in [0, 1, 0x7f, 0x80, 0xff, 0x100, 0x1_0000] {
            let content = vec![7; length];
            let encoded = der::sequence([der::octet_string(&content), der::integer(300)]);
            let [bytes, integer] = fields(&encoded.into()).unwrap();
            assert_eq!((bytes, number(&integer)), (content.into(), Some(300)));
        }
    }

    #[test]
    fn malformed_input_has_no_fields() {
        let hostile: [&'static [u8]; 7] = [
            b"",
            b"\x30",
            b"\x30\x05\x04",
            b"\x30\x02\x04\x01",
            b"\x30\x82\x01",
            b"\x30\x88\xff\xff\xff\xff\xff\xff\xff\xff",
            b"\x30\x89\x01\0\0\0\0\0\0\0\0",
        ];
        for encoded in hostile {
            assert_eq!(fields::<1>(&Bytes::from_static(encoded)), None, "{encoded:x?}");
        }
        assert_eq!(number(&[1; 9]), None);
        assert_eq!(number(b"\0\xff\xff\xff\xff\xff\xff\xff\xff"), Some(u64::MAX));
    }
}
