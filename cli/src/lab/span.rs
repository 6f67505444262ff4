//! Ranges on the command line: `0.3`, `0.1..0.51` or `0.1..0.5:0.1`. Both ends belong to a range.

use weft_lab::share::Share;

/// The most values of a range.
const MOST: u32 = 200;
/// Beyond this, the first terms of the formulas are too small for a float.
const MOST_CONFIRMATIONS: f64 = 500.0;

/// The values of a range, rising.
#[derive(Clone, Debug, PartialEq)]
pub struct Span<T>(pub Vec<T>);

pub fn shares(text: &str) -> Result<Span<Share>, String> {
    parse(text, 0.05, |value| Share::new(value).map_err(|error| error.to_string()))
}

pub fn gammas(text: &str) -> Result<Span<f64>, String> {
    parse(text, 0.5, Ok)
}

pub fn confirmations(text: &str) -> Result<Span<u32>, String> {
    parse(text, 1.0, |value| {
        match value.fract() == 0.0 && (1.0..=MOST_CONFIRMATIONS).contains(&value) {
            true => Ok(value as u32),
            false => Err(format!("{value} is no whole number from 1 to {MOST_CONFIRMATIONS}")),
        }
    })
}

fn parse<T>(
    text: &str,
    step: f64,
    check: impl Fn(f64) -> Result<T, String>,
) -> Result<Span<T>, String> {
    let number = |text: &str| {
        let finite = text.parse().ok().filter(|number: &f64| number.is_finite());
        finite.ok_or_else(|| {
            format!("{text:?} is no number; write NUMBER, FROM..TO or FROM..TO:STEP")
        })
    };
    let (ends, step) = match text.split_once(':') {
        Some((ends, step)) => (ends, number(step)?),
        None => (text, step),
    };
    let (from, to) = ends.split_once("..").unwrap_or((ends, ends));
    let (from, to) = (number(from)?, number(to)?);
    if from > to || step <= 0.0 || (to - from) / step >= f64::from(MOST) {
        return Err(format!("a range must rise, in fewer than {MOST} steps"));
    }
    // Rounded, so that 0.1 + 4 × 0.05 is the same number as 0.3.
    let steps = (0..MOST).map(|n| ((from + f64::from(n) * step) * 1e9).round() / 1e9);
    let values = steps.take_while(|value| *value < to - 1e-9).chain([to]);
    values.map(check).collect::<Result<_, _>>().map(Span)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_has_both_ends() {
        let values = |text| Vec::from_iter(shares(text).unwrap().0.into_iter().map(Share::get));
        assert_eq!(values("0.3"), [0.3]);
        assert_eq!(values("0.1..0.3"), [0.1, 0.15, 0.2, 0.25, 0.3]);
        assert_eq!(values("0.3..0.51:0.1"), [0.3, 0.4, 0.5, 0.51]);
        assert_eq!(confirmations("1..3").unwrap().0, [1, 2, 3]);
    }

    #[test]
    fn what_is_no_range_is_refused() {
        for text in ["", "0.1..", "0.4..0.1", "0.1..0.2:0", "0.1..0.2:1e-9", "51", "0..0.2", "nan"]
        {
            assert!(shares(text).is_err(), "{text}");
        }
        assert!(confirmations("0..3").is_err() && confirmations("1.5").is_err());
    }
}
