//! The templates, their files and their functions. Every value that a template prints is escaped.
//!
//! An `import` runs its template again for each page, so what is rarely shown is imported where it is used.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use minijinja::value::{Kwargs, Serde};
use minijinja::{AutoEscape, Environment, Error, ErrorKind, Value, escape_formatter};
use regex::Regex;
use weft_client::inspect::explain;
use weft_crypto::sha256_parts;
use weft_types::ValidationCode;

use super::display::{self, Extent};
use super::language;

/// Name, media type and content of the files that pages load.
pub(super) const ASSETS: [(&str, &str, &str); 3] = [
    (
        "console.css",
        "text/css; charset=utf-8",
        concat!(include_str!("../../web/layout.css"), include_str!("../../web/content.css")),
    ),
    ("console.js", "text/javascript; charset=utf-8", include_str!("../../web/console.js")),
    ("icon.svg", "image/svg+xml", include_str!("../../web/icon.svg")),
];

macro_rules! templates {
    ($($name:literal)*) => { &[$(($name, include_str!(concat!("../../web/templates/", $name, ".html")))),*] };
}

const TEMPLATES: &[(&str, &str)] = templates!(
    "audit" "block" "blocks" "certificates" "config" "contract" "contracts" "deletions" "events" "home"
    "identities" "key" "keys" "layout" "lists" "login" "overview" "parts" "person" "problem" "proposals" "proposals-hint"
    "search" "state" "transaction" "transactions" "webhooks"
);

static ICONS: LazyLock<BTreeMap<String, String>> = LazyLock::new(|| {
    serde_yaml::from_str(include_str!("../../web/icons.yaml")).unwrap_or_default()
});

/// For each language, one that shortens text and one that does not.
static ENVIRONMENTS: LazyLock<BTreeMap<&str, [Environment<'static>; 2]>> = LazyLock::new(|| {
    let both = |language| [Extent::Brief, Extent::Whole].map(|it| environment(language, it));
    language::LANGUAGES.map(|language| (language, both(language))).into()
});

pub(super) fn render(
    name: &str,
    language: &str,
    content: &serde_json::Value,
) -> Result<String, Error> {
    let [brief, whole] = ENVIRONMENTS.get(language).ok_or(ErrorKind::TemplateNotFound)?;
    let environment = if content["frame"]["isWhole"] == true { whole } else { brief };
    environment.get_template(name)?.render(Serde(content))
}

fn environment(language: &'static str, extent: Extent) -> Environment<'static> {
    let mut environment = Environment::new();
    environment.set_loader(|name| {
        Ok(TEMPLATES
            .iter()
            .find(|(known, _)| *known == name)
            .map(|(_, source)| (*source).to_owned()))
    });
    environment.set_auto_escape_callback(|_| AutoEscape::Html);
    environment.set_formatter(|output, state, value| match value.as_str() {
        _ if value.is_none() => Ok(()),
        Some(text) if !value.is_safe() && text.contains(display::is_hidden) => {
            escape_formatter(output, state, &display::visible(text).into())
        }
        _ => escape_formatter(output, state, value),
    });
    environment.add_global(
        "assets",
        sha256_parts(ASSETS.map(|(_, _, content)| content)).to_string()[..12].to_owned(),
    );
    environment.add_function("t", move |text: &str, values: Kwargs| {
        let value = |name: &str| {
            values.peek::<Value>(name).map(|value| value.to_string()).unwrap_or_default()
        };
        language::translate(language, text, value)
    });
    environment.add_function("url", url);
    environment.add_function("icon", icon);
    environment.add_filter("exact", exact);
    environment.add_filter("number", number);
    environment.add_filter("size", size);
    environment.add_filter("cut", move |text: &str, count| cut(text, extent.most(count)));
    environment.add_filter("cut_key", move |text: &str, count| cut_key(text, extent.most(count)));
    environment.add_function("most", move |count: usize| extent.most(count).min(u32::MAX as usize));
    environment.add_filter("in_words", in_words);
    environment.add_filter("cut_hashes", move |text: &str| match extent {
        Extent::Brief => cut_hashes(text),
        Extent::Whole => text.to_owned(),
    });
    environment.add_test("readable", |text: Value| {
        text.as_str().is_some_and(|text| !text.contains(display::is_hidden))
    });
    environment.add_filter("meaning", |code: &str| {
        ValidationCode::from_str_name(code).map_or("", explain)
    });
    environment
}

/// A path with a query: the parameters of `kept`, changed by the named ones. None leaves one out.
fn url(
    path: &str,
    kept: Option<Serde<BTreeMap<String, String>>>,
    changes: Kwargs,
) -> Result<String, Error> {
    let mut parameters = kept.map(|kept| kept.0).unwrap_or_default();
    for name in changes.args() {
        match changes.get::<Option<Value>>(name)? {
            Some(value) => parameters.insert(name.to_owned(), value.to_string()),
            None => parameters.remove(name),
        };
    }
    changes.assert_all_used()?;
    let query = form_urlencoded::Serializer::new(String::new()).extend_pairs(parameters).finish();
    Ok(if query.is_empty() { path.to_owned() } else { format!("{path}?{query}") })
}

fn icon(name: &str) -> Value {
    let path = ICONS.get(name).map_or("", String::as_str);
    Value::from_safe_string(format!(
        r#"<svg class="icon" viewBox="0 0 24 24" aria-hidden="true"><path d="{path}"/></svg>"#
    ))
}

/// The value of a field, in double quotes or in a `textarea`. It gets no signs for hidden characters,
/// because the browser sends it back. Only U+0000 gets one: HTML cannot hold it.
fn exact(value: &Value) -> Value {
    let text = value.as_str().unwrap_or_default().replace('\0', "␀");
    Value::from_safe_string(text.replace('&', "&amp;").replace('<', "&lt;").replace('"', "&quot;"))
}

/// With separators of thousands, and with decimals only where they matter.
fn number(value: f64) -> String {
    if value < 100.0 && value.fract() != 0.0 {
        return format!("{value:.*}", if value < 1.0 { 2 } else { 1 });
    }
    let digits = format!("{value:.0}");
    let groups = digits.as_bytes().rchunks(3).rev().map(String::from_utf8_lossy);
    groups.collect::<Vec<_>>().join(",")
}

fn size(bytes: f64) -> String {
    let (unit, factor) = [("MiB", 1024.0 * 1024.0), ("KiB", 1024.0)]
        .into_iter()
        .find(|(_, factor)| bytes >= *factor)
        .unwrap_or(("B", 1.0));
    format!("{} {unit}", number(bytes / factor))
}

/// The first characters of a key. The start of its hash tells it from others with the same beginning.
fn cut_key(key: &str, count: usize) -> String {
    match cut(key, count) {
        whole if whole == key => whole,
        start => format!("{start} #{}", &sha256_parts([key]).to_string()[..8]),
    }
}

/// A contract's error without the peer's names of its messages, and with the names of its `parameters`.
fn in_words(error: &str, parameters: Option<Vec<String>>) -> String {
    static MESSAGE: LazyLock<Result<Regex, regex::Error>> =
        LazyLock::new(|| Regex::new(r"\b[A-Z_]+ failed: transaction ID: [0-9a-f]+: "));
    let text = MESSAGE.as_ref().map_or(error.into(), |message| message.replace_all(error, ""));
    (1..).zip(parameters.unwrap_or_default()).fold(text.into_owned(), |text, (number, name)| {
        text.replacen(&format!("argument {number} of "), &format!("argument {name} of "), 1)
    })
}

/// The first characters of a text.
fn cut(text: &str, count: usize) -> String {
    text.char_indices()
        .nth(count)
        .map_or_else(|| text.to_owned(), |(end, _)| format!("{}…", &text[..end]))
}

/// A peer's error with only the beginnings of its hashes, which would be half of it.
fn cut_hashes(text: &str) -> String {
    const HASH_DIGITS: usize = 64;
    let word = |piece: &str| {
        let rest = piece.trim_start_matches(|letter: char| letter.is_ascii_hexdigit());
        let is_hash = piece.len() - rest.len() == HASH_DIGITS;
        if is_hash { cut(piece, 8) + rest } else { piece.to_owned() }
    };
    text.split_inclusive(|letter: char| !letter.is_ascii_hexdigit()).map(word).collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use serde_json::json;

    use super::*;
    use crate::problem::Kind::*;

    /// The texts of all `t("…")`, of the validation codes and of the problems' titles.
    fn english() -> BTreeSet<&'static str> {
        let calls = |source: &'static str| {
            let starts = source
                .match_indices("t(\"")
                .filter(move |(at, _)| !source[..*at].ends_with(char::is_alphanumeric));
            starts.map(move |(at, _)| source[at + 3..].split('"').next().unwrap())
        };
        let codes = (0..=255).filter_map(|code| ValidationCode::try_from(code).ok()).map(explain);
        let kinds = [
            BadRequest,
            Unauthenticated,
            Forbidden,
            NotFound,
            Method,
            InvalidTransaction,
            TooLarge,
            MediaType,
            Refused,
            KeyReused,
            TooMany,
            Internal,
            Unavailable,
            Incomplete,
            OtherLedger,
            Pending,
        ];
        TEMPLATES
            .iter()
            .flat_map(|(_, source)| calls(source))
            .chain(codes)
            .chain(kinds.map(|kind| kind.describe().2))
            .collect()
    }

    fn names(text: &str) -> BTreeSet<&str> {
        text.split('{').skip(1).filter_map(|piece| piece.split('}').next()).collect()
    }

    #[test]
    fn every_text_has_its_translation_and_no_other() {
        let translated: BTreeSet<&str> = language::CHINESE.keys().map(String::as_str).collect();
        assert_eq!(
            english().symmetric_difference(&translated).collect::<Vec<_>>(),
            Vec::<&&str>::new()
        );
        for (english, chinese) in language::CHINESE.iter() {
            assert_eq!(names(english), names(chinese), "{english}");
        }
    }

    #[test]
    fn every_template_compiles_and_marks_nothing_as_safe() {
        for (name, source) in TEMPLATES {
            ENVIRONMENTS["en"][0].get_template(name).unwrap();
            assert!(!source.contains("safe") && !source.contains("autoescape"), "{name}");
        }
    }

    fn page(name: &str, mut content: serde_json::Value) -> String {
        content["frame"] = json!({"channel": "trade", "path": "/", "query": {}, "may": []});
        render(name, "en", &content).unwrap()
    }

    #[test]
    fn a_page_of_an_incomplete_index_says_so_and_never_that_there_is_nothing() {
        let gaps = json!({"gaps": [{"firstBlock": 3, "lastBlock": 9}]});
        for (shortfall, banner) in [
            (gaps, "3–9"),
            (json!({"blocksBehind": 1200}), "Blocks left: 1,200."),
            (json!({"isOtherLedger": true}), "This is another ledger"),
        ] {
            for (name, things) in [
                ("blocks", "blocks"),
                ("transactions", "transactions"),
                ("events", "events"),
                ("identities", "people"),
            ] {
                let mut content =
                    json!({"list": {"items": []}, "contracts": [], "organizations": []});
                let whole = page(name, content.clone());
                assert!(whole.contains(&format!("No {things}")) && !whole.contains("partial"));
                content["shortfall"] = shortfall.clone();
                let part = page(name, content);
                for text in [banner, "CSV (partial)", "partial=true", "Nothing in the indexed"] {
                    assert!(part.contains(text), "{name}: no {text}");
                }
                assert!(!part.contains(&format!("No {things}")), "{name}");
            }
        }
    }

    #[test]
    fn a_failed_submit_says_what_came_of_it_also_without_a_peer() {
        for (outcome, title) in [
            ("refused", "Refused"),
            ("not-done", "Not done"),
            ("unknown", "The outcome is unknown"),
        ] {
            let problem = json!({"title": "Not found", "detail": "why", "outcome": outcome});
            let content = json!({
                "contract": {"name": "shop"}, "outcome": {"problem": problem}, "offers": [],
                "any": {"maySubmit": true}, "sent": {"function": "Buy", "arguments": []},
            });
            let html = page("contract", content);
            assert!(html.contains(&format!("<h2>{title}</h2>")), "{html}");
            assert_eq!(html.contains("Nothing was changed"), outcome != "unknown");
        }
    }

    #[test]
    fn a_filter_keeps_what_the_address_has() {
        let query = json!({
            "q": "a\u{200b}", "chaincode": "b\u{200b}", "function": "c\u{200b}",
            "from": "2026-03-01T08:00:00+08:00", "until": "2026-03-02",
        });
        let frame = json!({"channel": "trade", "path": "/", "query": query, "may": []});
        let content =
            json!({"frame": frame, "list": {"items": []}, "contracts": [], "organizations": []});
        let html = render("transactions", "en", &content).unwrap();
        for value in
            ["a\u{200b}", "b\u{200b}", "c\u{200b}", "2026-03-01T08:00:00+08:00", "2026-03-02"]
        {
            assert!(html.contains(&format!("value=\"{value}\"")), "{value}");
        }
    }

    #[test]
    fn an_error_has_the_words_of_the_form() {
        let names = Some(vec!["id".to_owned(), "size".to_owned()]);
        assert_eq!(
            in_words("argument 2 of Put: no number", names),
            "argument size of Put: no number"
        );
        let refusal = "WRITE_BATCH_STATE failed: transaction ID: 0f1e: no such collection";
        assert_eq!(in_words(refusal, None), "no such collection");
    }

    #[test]
    fn hashes_in_an_error_are_cut() {
        let error = format!("failed at café: shop_1:{}: 404", "0f".repeat(32));
        assert_eq!(cut_hashes(&error), "failed at café: shop_1:0f0f0f0f…: 404");
    }

    #[test]
    fn an_icon_has_its_path() {
        assert!(icon("open").to_string().contains(r#"<path d="M7 10l5 5 5-5"/>"#));
    }

    #[test]
    fn numbers_are_easy_to_read() {
        assert_eq!(
            [0.0, 0.034, 12.34, 999.6, 1_234_567.0].map(number),
            ["0", "0.03", "12.3", "1,000", "1,234,567"]
        );
    }
}
