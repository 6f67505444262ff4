//! From PCRE's syntax to that of the regex library. The two differ in escapes, in classes, in braces
//! that are no repetition, and in `$`.
//!
//! Only what is understood here reaches the library, and every literal as an escape. The library
//! knows more, such as recursion, whose cost has no bound.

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

/// What follows `(?` in groups that can read ahead of their end.
const LOOKING_GROUPS: [&str; 5] = ["=", "!", "<=", "<!", ">"];
/// Most groups of a pattern with back references. Each takes memory in every state of a match.
const MAX_CAPTURES: usize = 20;

/// The last character of the strings that a translation is for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Ending {
    Newline,
    Other,
}

#[derive(Debug)]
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

/// A group, or what a repetition would repeat.
#[derive(Clone, Copy, Default)]
struct Part {
    size: usize,
    /// Whether it can read any number of characters.
    is_unbounded: bool,
    /// Whether it can read any number of characters and give them back without a step back being
    /// counted.
    looks_far: bool,
}

impl Part {
    fn add(&mut self, other: Self) {
        self.size = self.size.saturating_add(other.size);
        self.is_unbounded |= other.is_unbounded;
        self.looks_far |= other.looks_far;
    }
}

/// A group that is not closed yet.
struct Open {
    /// What precedes it in the enclosing group.
    before: Part,
    looks: bool,
    was_extended: bool,
}

pub(super) fn translate(source: &str, ending: Ending) -> Result<Translation, Reason> {
    let is_reference = |pair: &[u8]| matches!(pair, [b'\\', b'1'..=b'9' | b'k']);
    let mut translator = Translator {
        rest: source.as_bytes(),
        ending,
        has_references: source.as_bytes().windows(2).any(is_reference) || source.contains("(?P="),
        has_flags: false,
        is_extended: false,
        text: String::new(),
        backtracks: false,
        captures: 0,
        open: Vec::new(),
        earlier: Part::default(),
        last: Part::default(),
    };
    while let Some(byte) = translator.next() {
        translator.step(byte)?;
    }
    if !translator.open.is_empty() {
        return Err("a ( is not closed");
    }
    let size = translator.take_group().size;
    Ok(Translation { text: translator.text, size, backtracks: translator.backtracks })
}

struct Translator<'a> {
    rest: &'a [u8],
    ending: Ending,
    has_references: bool,
    has_flags: bool,
    /// Whether the flag `x` is on, with which blanks and comments mean nothing.
    is_extended: bool,
    text: String,
    backtracks: bool,
    captures: usize,
    open: Vec<Open>,
    /// The present group without its last member.
    earlier: Part,
    last: Part,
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
            b')' => self.close_group()?,
            b'{' => self.brace()?,
            b'*' => self.repeat("*", None)?,
            b'+' => self.repeat("+", None)?,
            b'?' => self.repeat("?", Some(1))?,
            // Both forms hold with and without the flag `m`.
            b'$' if before_newline => self.backtracking(r"(?:$|(?=\n\z))"),
            b'^' if before_newline && self.has_flags => self.backtracking(r"(?:\A|^(?!\z))"),
            b'$' | b'^' | b'.' | b'|' => self.atom(char::from(byte).encode_utf8(&mut [0; 2])),
            b' ' | b'\t'..=b'\r' if self.is_extended => {}
            b'#' if self.is_extended => {
                self.rest = self.take_until("\n").map_or(&[], |_| self.rest)
            }
            _ => self.atom(&literal(byte)),
        }
        Ok(())
    }

    fn open_group(&mut self) -> Result<(), Reason> {
        let was_extended = self.is_extended;
        let mut looks = false;
        let opening = if !self.take("?") {
            self.capture(None)?
        } else if self.take("#") {
            return self.take_until(")").map(drop).ok_or("a comment has no end");
        } else if let Some(kind) = LOOKING_GROUPS.into_iter().find(|kind| self.take(kind)) {
            looks = true;
            self.backtracks = true;
            format!("(?{kind}")
        } else if self.take("P=") {
            let name = self.name_until(")")?;
            self.reference(&name);
            return Ok(());
        } else if self.take("P<") || self.take("<") {
            let name = self.name_until(">")?;
            self.capture(Some(&name))?
        } else {
            let flags = self.flags();
            if self.take(")") {
                self.text.extend((!flags.is_empty()).then(|| format!("(?{flags})")));
                return Ok(());
            }
            self.take(":")
                .then(|| format!("(?{flags}:"))
                .ok_or("a kind of group is not supported")?
        };
        self.text.push_str(&opening);
        let before = self.take_group();
        self.open.push(Open { before, looks, was_extended });
        Ok(())
    }

    fn close_group(&mut self) -> Result<(), Reason> {
        let open = self.open.pop().ok_or("a ) closes no group")?;
        let mut group = self.take_group();
        group.size = group.size.saturating_add(1);
        group.looks_far |= open.looks && group.is_unbounded;
        self.text.push(')');
        self.earlier = open.before;
        self.last = group;
        self.is_extended = open.was_extended;
        Ok(())
    }

    /// The present group so far. The next member begins a new one.
    fn take_group(&mut self) -> Part {
        let mut group = std::mem::take(&mut self.earlier);
        group.add(std::mem::take(&mut self.last));
        group
    }

    /// The opening of a group that captures only if something may refer to it.
    fn capture(&mut self, name: Option<&str>) -> Result<String, Reason> {
        if !self.has_references {
            return Ok("(?:".to_owned());
        }
        self.captures += 1;
        if self.captures > MAX_CAPTURES {
            return Err("with back references, at most 20 groups may capture");
        }
        Ok(name.map_or("(".to_owned(), |name| format!("(?<{name}>")))
    }

    /// Reads flags such as `im-s`, applies `x`, and returns the others.
    fn flags(&mut self) -> String {
        let mut flags = String::new();
        while let Some(flag) = self.rest.first().copied().filter(|flag| b"imsxU-".contains(flag)) {
            self.next();
            match flag {
                b'x' => self.is_extended = !flags.contains('-'),
                _ => flags.push(char::from(flag)),
            }
        }
        self.has_flags |= flags.contains('m');
        flags.trim_end_matches('-').to_owned()
    }

    fn name_until(&mut self, end: &str) -> Result<String, Reason> {
        let is_name = |name: &&[u8]| name.iter().all(|b| b.is_ascii_alphanumeric() || *b == b'_');
        let name = self.take_until(end).filter(is_name).ok_or("a group's name is invalid")?;
        Ok(name.iter().copied().map(char::from).collect())
    }

    /// A back reference to a group, by its number or name.
    fn reference(&mut self, group: &str) {
        self.backtracking(&format!(r"\k<{group}>"));
        self.last.is_unbounded = true;
    }

    /// `{2}`, `{2,}` and `{2,5}` repeat; any other brace stands for itself.
    fn brace(&mut self) -> Result<(), Reason> {
        let rest = self.rest;
        let length = rest.iter().take_while(|byte| matches!(byte, b'0'..=b'9' | b',')).count();
        let bounds = std::str::from_utf8(&rest[..length]).unwrap_or_default();
        let (least, most) = bounds.split_once(',').unwrap_or((bounds, bounds));
        if least.is_empty() || most.contains(',') || rest.get(length) != Some(&b'}') {
            self.atom(&literal(b'{'));
            return Ok(());
        }
        self.rest = &rest[length + 1..];
        let count = |digits: &str| digits.parse().unwrap_or(usize::MAX);
        let written_out = if most.is_empty() { count(least) } else { count(most) };
        self.last.size = self.last.size.saturating_mul(written_out.max(1));
        self.repeat(&format!("{{{bounds}}}"), (!most.is_empty()).then_some(written_out))
    }

    /// Repeats the last member at `most` so many times; `None` is without a bound.
    fn repeat(&mut self, operator: &str, most: Option<usize>) -> Result<(), Reason> {
        if self.last.size == 0 {
            return Err("there is nothing to repeat");
        }
        if most.is_none() && self.last.looks_far {
            return Err("a look-around or atomic group with * or + cannot be repeated");
        }
        self.last.is_unbounded |= most.is_none();
        self.text.push_str(operator);
        if self.take("?") {
            self.text.push('?');
        } else if self.take("+") {
            // A possessive repetition is an atomic group.
            self.text.push('+');
            self.backtracks = true;
            self.last.looks_far |= self.last.is_unbounded;
        }
        self.earlier = self.take_group();
        Ok(())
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
            b'b' => self.backtracking(r"\b"),
            b'B' => self.backtracking(r"\B"),
            b'k' if self.take("<") => {
                let name = self.name_until(">")?;
                self.reference(&name);
            }
            b'1'..=b'9' => {
                let number = self.digits(u32::from(letter - b'0'), 10, 1)?;
                self.reference(&number.to_string());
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
            b'g' | b'k' | b'l' | b'L' | b'u' | b'U' | b'X' => {
                return Err("an escape is not supported");
            }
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
        self.text.push_str(text);
        self.earlier = self.take_group();
        self.last.size = 1;
    }

    fn backtracking(&mut self, text: &str) {
        self.backtracks = true;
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
