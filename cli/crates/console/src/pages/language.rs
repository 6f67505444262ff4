//! English and Chinese. Templates have the English text, and `web/zh.yaml` translates it.

use std::collections::HashMap;
use std::sync::LazyLock;

pub(super) const LANGUAGES: [&str; 2] = ["en", "zh"];

pub(super) static CHINESE: LazyLock<HashMap<String, String>> =
    LazyLock::new(|| serde_yaml::from_str(include_str!("../../web/zh.yaml")).unwrap_or_default());

/// The first known language of an `Accept-Language`, which browsers send in the order of preference.
pub(super) fn choose(accepted: &str) -> &'static str {
    let known = |tag: &str| {
        LANGUAGES.into_iter().find(|language| tag.trim().split(['-', ';']).next() == Some(language))
    };
    accepted.split(',').find_map(known).unwrap_or("en")
}

/// A text in a language. Each `{name}` in it is replaced by `value(name)`, and values are not searched
/// for more.
pub(super) fn translate(language: &str, text: &str, value: impl Fn(&str) -> String) -> String {
    let translated = if language == "zh" { CHINESE.get(text) } else { None };
    let translated = translated.map_or(text, String::as_str);
    let mut pieces = translated.split('{');
    let mut filled = pieces.next().unwrap_or_default().to_owned();
    for (name, rest) in pieces.filter_map(|piece| piece.split_once('}')) {
        filled += &value(name);
        filled += rest;
    }
    filled
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_known_language_is_chosen() {
        assert_eq!(choose("de-DE, zh-CN;q=0.9, en;q=0.8"), "zh");
        assert_eq!(choose("en-GB,zh"), "en");
        assert_eq!(choose("zhx"), "en");
    }
}
