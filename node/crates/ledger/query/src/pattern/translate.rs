//! From PCRE's syntax to that of the regex library. The two differ in escapes, in classes, in braces
//! that are no repetition, and in `$`. Groups and their flags are the same in both.

const DIGIT: &str = "0-9";
const WORD: &str = r"0-9A-Za-z_\xAA\xB5\xBA\xC0-\xD6\xD8-\xF6\xF8-\xFF";
const SPACE: &str = r"\x09-\x0D\x20";
const HORIZONTAL_SPACE: &str = r"\x09\x20\xA0";
const VERTICAL_SPACE: &str = r"\x0A-\x0D\x85";

/// The classes that `[:name:]` names, as CouchDB has them: even `ascii` follows Latin-1.
const NAMED_CLASSES: [(&str, &str); 14] = [
    ("alnum", r"0-9A-Za-z\xAA\xB5\xBA\xC0-\xD6\xD8-\xF6\xF8-\xFF"),
    ("alpha", r"A-Za-z\xAA\xB5\xBA\xC0-\xD6\xD8-\xF6\xF8-\xFF"),
    ("ascii", r"\x00-\xFF"),
    ("blank", r"\x09\x20"),
    ("cntrl", r"\x00-\x1F\x7F-\x9F"),
    ("digit", DIGIT),
    ("graph", r"\x21-\x7E\xA0-\xFF"),
    ("lower", r"a-z\xAA\xB5\xBA\xDF-\xF6\xF8-\xFF"),
    ("print", r"\x20-\x7E\xA0-\xFF"),
    ("punct", r"\x21-\x2F\x3A-\x40\x5B-\x60\x7B-\x7E\xA0-\xA9\xAB-\xB4\xB6-\xB9\xBB-\xBF\xD7\xF7"),
    ("space", SPACE),
    ("upper", r"A-Z\xC0-\xD6\xD8-\xDE"),
    ("word", WORD),
    ("xdigit", "0-9A-Fa-f"),
];

/// What follows `(` in groups that the library matches by backtracking.
const BACKTRACKING_GROUPS: [&str; 7] = ["?=", "?!", "?<=", "?<!", "?>", "?(", "?P="];

/// The last character of the strings that a translation is for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Ending {
    Newline,
    Other,
}

pub(super) struct Translation {
    pub(super) text: String,
    /// Its characters and classes, with counted repetitions written out.
    pub(super) size: usize,
    pub(super) backtracks: bool,
}

/// Why a pattern is invalid.
type Reason = &'static str;

/// What an escape or a member of a class stands for.
enum Item {
    Byte(u8),
    /// A class, in the library's syntax.
    Class(String),
}

pub(super) fn translate(source: &str, ending: Ending) -> Result<Translation, Reason> {
    let mut translator = Translator {
        rest: source.as_bytes(),
        ending,
        has_flags: source.contains("(?"),
        translation: Translation { text: String::new(), size: 0, backtracks: false },
        group_starts: Vec::new(),
        last_size: 0,
    };
    while let Some(byte) = translator.next() {
        translator.step(byte)?;
    }
    Ok(translator.translation)
}

struct Translator<'a> {
    rest: &'a [u8],
    ending: Ending,
    has_flags: bool,
    translation: Translation,
    /// The size at the start of each open group.
    group_starts: Vec<usize>,
    /// The size of what a repetition would repeat.
    last_size: usize,
}

impl<'a> Translator<'a> {
    fn step(&mut self, byte: u8) -> Result<(), Reason> {
        let before_newline = self.ending == Ending::Newline;
        match byte {
            b'\\' => self.escape()?,
            b'[' => {
                let class = self.class()?;
                self.atom(&class);
            }
            b'(' => self.open_group()?,
            b')' => {
                let start = self.group_starts.pop().ok_or("a ) closes no group")?;
                self.last_size = self.translation.size - start;
                self.translation.text.push(')');
            }
            b'{' => self.brace(),
            b'*' | b'+' | b'?' => self.repeat(&[byte], 1),
            // Both forms hold with and without the flag `m`.
            b'$' if before_newline => self.backtracking(r"(?:$|(?=\n\z))"),
            b'^' if before_newline && self.has_flags => self.backtracking(r"(?:\A|^(?!\z))"),
            b']' | b'}' | 0x80.. => self.atom(&literal(byte)),
            _ => self.atom(char::from(byte).encode_utf8(&mut [0; 2])),
        }
        Ok(())
    }

    fn open_group(&mut self) -> Result<(), Reason> {
        if self.take("?#") {
            return self.take_until(")").map(drop).ok_or("a comment has no end");
        }
        let starts = |prefix: &&str| self.rest.starts_with(prefix.as_bytes());
        self.translation.backtracks |= BACKTRACKING_GROUPS.iter().any(starts);
        self.group_starts.push(self.translation.size);
        let opening = if self.take("?") { "(?" } else { "(" };
        self.translation.text.push_str(opening);
        Ok(())
    }

    /// `{2}`, `{2,}` and `{2,5}` repeat; any other brace stands for itself.
    fn brace(&mut self) {
        let rest = self.rest;
        let length = rest.iter().take_while(|byte| matches!(byte, b'0'..=b'9' | b',')).count();
        let bounds = std::str::from_utf8(&rest[..length]).unwrap_or_default();
        let (least, most) = bounds.split_once(',').unwrap_or((bounds, ""));
        if least.is_empty() || most.contains(',') || rest.get(length) != Some(&b'}') {
            return self.atom(&literal(b'{'));
        }
        let largest = if most.is_empty() { least } else { most };
        self.rest = &rest[length + 1..];
        self.repeat(format!("{{{bounds}}}").as_bytes(), largest.parse().unwrap_or(usize::MAX));
    }

    fn repeat(&mut self, operator: &[u8], times: usize) {
        let added = self.last_size.saturating_mul(times.saturating_sub(1));
        self.last_size = self.last_size.saturating_add(added);
        self.translation.size = self.translation.size.saturating_add(added);
        self.translation.text.extend(operator.iter().copied().map(char::from));
        // A possessive repetition is an atomic group.
        self.translation.backtracks |= self.rest.starts_with(b"+");
    }

    fn escape(&mut self) -> Result<(), Reason> {
        let letter = self.next().ok_or("it ends with a backslash")?;
        match letter {
            b'Q' => self.quoted().iter().for_each(|byte| self.atom(&literal(*byte))),
            b'E' | b'K' => {}
            b'A' | b'G' => self.atom(r"\A"),
            b'Z' if self.ending == Ending::Newline => self.backtracking(r"(?:\z|(?=\n\z))"),
            b'z' | b'Z' => self.atom(r"\z"),
            b'N' => self.atom(r"[^\n]"),
            b'C' => self.atom("(?s:.)"),
            b'R' => self.backtracking(&format!(r"(?>\r\n|[{VERTICAL_SPACE}])")),
            b'b' | b'B' | b'k' | b'1'..=b'9' => {
                self.backtracking(&format!("\\{}", char::from(letter)));
            }
            _ => match self.escaped_item(letter)? {
                Item::Byte(byte) => self.atom(&literal(byte)),
                Item::Class(class) => self.atom(&class),
            },
        }
        Ok(())
    }

    /// An escape that means the same inside and outside of a class.
    fn escaped_item(&mut self, letter: u8) -> Result<Item, Reason> {
        let class = |members| Item::Class(class_of(members, letter.is_ascii_uppercase()));
        Ok(match letter {
            b'd' | b'D' => class(DIGIT),
            b'w' | b'W' => class(WORD),
            b's' | b'S' => class(SPACE),
            b'h' | b'H' => class(HORIZONTAL_SPACE),
            b'v' | b'V' => class(VERTICAL_SPACE),
            b'p' | b'P' => self.property(letter)?,
            b'a' => Item::Byte(0x07),
            b'b' => Item::Byte(0x08),
            b'e' => Item::Byte(0x1b),
            b'f' => Item::Byte(0x0c),
            b'n' => Item::Byte(b'\n'),
            b'r' => Item::Byte(b'\r'),
            b't' => Item::Byte(b'\t'),
            b'c' => Item::Byte(self.next().ok_or(r"it ends with \c")?.to_ascii_uppercase() ^ 0x40),
            b'x' if self.take("{") => {
                let byte = self.digits(0, 16, 8)?;
                self.take("}").then_some(Item::Byte(byte)).ok_or(r"a \x{ has no end")?
            }
            b'x' => Item::Byte(self.digits(0, 16, 2)?),
            b'0'..=b'7' => Item::Byte(self.digits(u32::from(letter - b'0'), 8, 2)?),
            b'g' | b'l' | b'L' | b'u' | b'U' | b'X' => return Err("an escape is not supported"),
            _ => Item::Byte(letter),
        })
    }

    /// `\pL` or `\p{Lu}`, cut down to Latin-1 so that it stays small.
    fn property(&mut self, letter: u8) -> Result<Item, Reason> {
        let name = match self.take("{") {
            true => self.take_until("}").map(<[u8]>::to_vec),
            false => self.next().map(|byte| vec![byte]),
        };
        let name = name.filter(|name| name.iter().all(u8::is_ascii_alphabetic));
        let name = name.and_then(|name| String::from_utf8(name).ok());
        let name = name.ok_or("a property is not supported")?;
        Ok(Item::Class(format!(r"[\{}{{{name}}}&&\x00-\xFF]", char::from(letter))))
    }

    /// Continues a number with up to `most` digits.
    fn digits(&mut self, mut value: u32, radix: u32, most: usize) -> Result<u8, Reason> {
        for _ in 0..most {
            let digit = self.rest.first().and_then(|byte| char::from(*byte).to_digit(radix));
            let Some(digit) = digit else { break };
            value = value.saturating_mul(radix).saturating_add(digit);
            self.next();
        }
        u8::try_from(value).map_err(|_| "a character code is above 255")
    }

    fn class(&mut self) -> Result<String, Reason> {
        let is_negated = self.take("^");
        let mut members = String::new();
        while members.is_empty() || !self.take("]") {
            let first = match self.member()? {
                Item::Byte(first) => first,
                Item::Class(class) => {
                    members.push_str(&class);
                    continue;
                }
            };
            members.push_str(&literal(first));
            if self.rest.starts_with(b"-]") || !self.take("-") {
                continue;
            }
            match self.member()? {
                Item::Byte(last) if last < first => return Err("a range is out of order"),
                Item::Byte(last) => members.push_str(&format!("-{}", literal(last))),
                Item::Class(class) => members.push_str(&format!("{}{class}", literal(b'-'))),
            }
        }
        Ok(class_of(&members, is_negated))
    }

    fn member(&mut self) -> Result<Item, Reason> {
        for (name, members) in NAMED_CLASSES {
            for (mark, is_negated) in [("", false), ("^", true)] {
                if self.rest.starts_with(b"[:") && self.take(&format!("[:{mark}{name}:]")) {
                    return Ok(Item::Class(class_of(members, is_negated)));
                }
            }
        }
        if self.take(r"\Q") {
            return Ok(Item::Class(self.quoted().iter().map(|byte| literal(*byte)).collect()));
        }
        let is_escaped = self.take("\\");
        let byte = self.next().ok_or("a [ is not closed")?;
        if is_escaped { self.escaped_item(byte) } else { Ok(Item::Byte(byte)) }
    }

    /// What stands between `\Q` and `\E`, or the end.
    fn quoted(&mut self) -> &'a [u8] {
        self.take_until(r"\E").unwrap_or_else(|| std::mem::take(&mut self.rest))
    }

    fn atom(&mut self, text: &str) {
        self.translation.text.push_str(text);
        self.translation.size = self.translation.size.saturating_add(1);
        self.last_size = 1;
    }

    fn backtracking(&mut self, text: &str) {
        self.translation.backtracks = true;
        self.atom(text);
    }

    fn next(&mut self) -> Option<u8> {
        let (byte, rest) = self.rest.split_first()?;
        self.rest = rest;
        Some(*byte)
    }

    fn take(&mut self, prefix: &str) -> bool {
        let rest = self.rest.strip_prefix(prefix.as_bytes());
        self.rest = rest.unwrap_or(self.rest);
        rest.is_some()
    }

    fn take_until(&mut self, end: &str) -> Option<&'a [u8]> {
        let length = self.rest.windows(end.len()).position(|window| window == end.as_bytes())?;
        let (taken, rest) = self.rest.split_at(length);
        self.rest = &rest[end.len()..];
        Some(taken)
    }
}

fn literal(byte: u8) -> String {
    format!(r"\x{byte:02X}")
}

fn class_of(members: &str, is_negated: bool) -> String {
    format!("[{}{members}]", if is_negated { "^" } else { "" })
}
