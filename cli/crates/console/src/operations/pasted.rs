//! Ids, hashes and times as people paste them. Pure.

use weft_index::Time;

const DAY_MS: i64 = 24 * 3600 * 1000;

/// A time as it was written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Moment {
    /// Its first millisecond.
    pub start: Time,
    /// The first millisecond after the day, the minute, the second or the millisecond that it names.
    pub end: Time,
}

/// A text without the quotes and the punctuation of the sentence around it, and without the end that a list
/// gives to what it shortens.
pub(crate) fn bare(text: &str) -> &str {
    let is_around = |letter: char| {
        letter.is_whitespace()
            || "\"'`“”‘’«»「」<>()[].,;:!?…。，；、\u{200b}\u{200e}\u{feff}".contains(letter)
    };
    text.split("… #").next().unwrap_or_default().trim_matches(is_around)
}

/// An id, a hash or a number in the form that the index has.
pub(crate) fn id(text: &str) -> String {
    bare(text).to_lowercase().trim_start_matches("0x").trim_start_matches('#').to_owned()
}

/// RFC 3339, or a date with or without a time, as the pages or a spreadsheet write it. It is in UTC
/// unless it has an offset.
pub(crate) fn moment(text: &str) -> Option<Moment> {
    let text = bare(text).to_uppercase();
    let text = text.trim_end_matches("UTC").trim_end();
    let (date, rest) =
        text.split_once(|it: char| it == 'T' || it.is_whitespace()).unwrap_or((text, ""));
    let [year, month, day] = date.split(['-', '/']).collect::<Vec<_>>().try_into().ok()?;
    let rest = rest.trim_start();
    let end = rest.find(|it: char| !it.is_ascii_digit() && it != ':' && it != '.');
    let (clock, zone) = rest.split_at(end.unwrap_or(rest.len()));
    let (clock, length_ms) = match clock.split(':').collect::<Vec<_>>()[..] {
        [""] => ("00:00:00".to_owned(), DAY_MS),
        [hour, minute] => (format!("{hour:0>2}:{minute}:00"), 60_000),
        [hour, minute, second] => {
            (format!("{hour:0>2}:{minute}:{second}"), if second.contains('.') { 1 } else { 1000 })
        }
        _ => return None,
    };
    let zone = match zone.trim_start() {
        "" => "Z".to_owned(),
        // The `+` of an offset is a space in a query that nobody has encoded.
        offset if offset.starts_with(|it: char| it.is_ascii_digit()) => format!("+{offset}"),
        other => other.to_owned(),
    };
    let start = Time::parse(&format!("{year}-{month:0>2}-{day:0>2}T{clock}{zone}"))?;
    Some(Moment { start, end: Time::from_millis(start.millis() + length_ms) })
}

impl Moment {
    /// Whether it is a date without a time.
    pub(crate) fn is_day(self) -> bool {
        self.end.millis() - self.start.millis() == DAY_MS
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_is_read_as_lists_and_sentences_have_it() {
        for text in [
            "0a214d4e30…",
            " \"0A214D4E30\" ",
            "0x0a214d4e30.",
            "(0a214d4e30...)",
            "“0a214d4e30”。",
        ] {
            assert_eq!(id(text), "0a214d4e30", "{text}");
        }
        assert_eq!([id("#75"), id("75.0.")], ["75", "75.0"]);
    }

    #[test]
    fn a_time_is_read_in_the_forms_that_people_have() {
        for text in [
            "2026-03-01T08:00:00Z",
            "2026-03-01 08:00:00",
            "2026-03-01\n08:00:00 UTC",
            "'2026/3/1 8:00'",
            "2026-03-01T10:00:00+02:00",
            "2026-03-01T10:00:00 02:00",
            "2026-03-01 07:00 -01:00",
        ] {
            assert_eq!(
                moment(text).unwrap().start.to_string(),
                "2026-03-01T08:00:00.000Z",
                "{text}"
            );
        }
        assert_eq!(moment("2026-02-28.").unwrap().end.to_string(), "2026-03-01T00:00:00.000Z");
        for text in
            ["01/03/2026", "2026-02-30", "yesterday", "2026-03-01 8", "2026-03-01 08:00 PM", ""]
        {
            assert_eq!(moment(text), None, "{text}");
        }
    }
}
