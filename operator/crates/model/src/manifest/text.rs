//! From bytes to text.

use super::error::ManifestError;

/// The text of a file in UTF-8, or in UTF-16 with a byte order mark, as Windows writes it.
pub(super) fn decode(bytes: &[u8]) -> Result<String, ManifestError> {
    let text = match bytes {
        [0xFE, 0xFF, rest @ ..] => utf16(rest, u16::from_be_bytes),
        [0xFF, 0xFE, rest @ ..] => utf16(rest, u16::from_le_bytes),
        [0xEF, 0xBB, 0xBF, rest @ ..] | rest => String::from_utf8(rest.to_vec()).ok(),
    };
    text.ok_or(ManifestError::Encoding)
}

fn utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Option<String> {
    let (pairs, rest) = bytes.as_chunks::<2>();
    let units: Vec<u16> = pairs.iter().map(|pair| unit(*pair)).collect();
    rest.is_empty().then(|| String::from_utf16(&units).ok())?
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_byte_order_mark_selects_the_encoding() {
        let text = "kind: Käfer\n";
        let utf16 = |unit: fn(u16) -> [u8; 2]| -> Vec<u8> {
            std::iter::once('\u{feff}').chain(text.chars()).flat_map(|c| unit(c as u16)).collect()
        };
        assert_eq!(decode(text.as_bytes()).unwrap(), text);
        assert_eq!(decode(format!("\u{feff}{text}").as_bytes()).unwrap(), text);
        assert_eq!(decode(&utf16(u16::to_be_bytes)).unwrap(), text);
        assert_eq!(decode(&utf16(u16::to_le_bytes)).unwrap(), text);
        for wrong in [&[0xFF, 0xFE, 0x00][..], &[0xFE, 0xFF, 0xD8, 0x00], &[0x80]] {
            assert!(matches!(decode(wrong), Err(ManifestError::Encoding)), "{wrong:?}");
        }
    }
}
