//! Reads JSON. A value that is passed over is checked like one that is kept, so that a text is
//! valid or not whichever fields are asked for.

use std::borrow::Cow;

use super::{Fields, Number, Value};

/// A number without an exponent that is shorter than this is within the range of floats.
const SHORT_NUMBER_BYTES: usize = 300;

/// A text is not JSON.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Malformed {
    /// The byte at this offset is unexpected, or the text ends there.
    At(usize),
    TooDeep,
}

/// Reads the first value of a query or an index file. What follows it is ignored, as in Fabric.
pub(crate) fn parse_prefix(text: &[u8], max_depth: usize) -> Result<Value<'_>, Malformed> {
    Parser { text, at: 0, depth_left: max_depth, is_stored: false }.value(true)
}

/// Reads a stored value that is one object, and keeps the `wanted` of its own fields.
pub(crate) fn parse_object<'a>(
    text: &'a [u8],
    max_depth: usize,
    wanted: &dyn Fn(&str) -> bool,
) -> Result<Fields<'a>, Malformed> {
    let mut parser = Parser { text, at: 0, depth_left: max_depth, is_stored: true };
    let fields = parser.object(Some(wanted))?;
    match parser.peek_token() {
        None => Ok(fields),
        Some(_) => Err(parser.unexpected()),
    }
}

struct Parser<'a> {
    text: &'a [u8],
    at: usize,
    depth_left: usize,
    is_stored: bool,
}

impl<'a> Parser<'a> {
    /// Reads a value. Unless it `keeps` it, the result means nothing.
    fn value(&mut self, keeps: bool) -> Result<Value<'a>, Malformed> {
        match self.peek_token() {
            Some(b'"') if keeps => self.string().map(Value::String),
            Some(b'"') => self.pass_string().map(|_| Value::Null),
            Some(b'{') if keeps => self.object(Some(&|_| true)).map(Value::Object),
            Some(b'{') => self.object(None).map(Value::Object),
            Some(b'[') => self.array(keeps).map(Value::Array),
            Some(b't') => self.word("true", Value::Bool(true)),
            Some(b'f') => self.word("false", Value::Bool(false)),
            Some(b'n') => self.word("null", Value::Null),
            _ => self.number(keeps),
        }
    }

    fn object(&mut self, wanted: Option<&dyn Fn(&str) -> bool>) -> Result<Fields<'a>, Malformed> {
        let mut fields = Fields::new();
        let mut has_more = self.open(b'{', b'}')?;
        while has_more {
            let kept_name = match wanted {
                Some(wanted) => Some(self.string()?).filter(|name| wanted(name)),
                None => self.pass_string().map(|_| None)?,
            };
            self.expect(b':')?;
            let value = self.value(kept_name.is_some())?;
            fields.extend(kept_name.map(|name| (name, value)));
            has_more = self.next_member(b'}')?;
        }
        // Of two fields of one name the last counts: reversed, a stable sort puts it first.
        fields.reverse();
        fields.sort_by(|(one, _), (other, _)| one.cmp(other));
        fields.dedup_by(|(one, _), (other, _)| one == other);
        Ok(fields)
    }

    fn array(&mut self, keeps: bool) -> Result<Vec<Value<'a>>, Malformed> {
        let mut items = Vec::new();
        let mut has_more = self.open(b'[', b']')?;
        while has_more {
            let item = self.value(keeps)?;
            items.extend(keeps.then_some(item));
            has_more = self.next_member(b']')?;
        }
        Ok(items)
    }

    /// Enters an object or an array, and says whether it has a member.
    fn open(&mut self, opening: u8, closing: u8) -> Result<bool, Malformed> {
        self.expect(opening)?;
        let depth_left = self.depth_left.checked_sub(1).ok_or(Malformed::TooDeep)?;
        if self.peek_token() == Some(closing) {
            self.at += 1;
            return Ok(false);
        }
        self.depth_left = depth_left;
        Ok(true)
    }

    /// Says whether another member follows; otherwise leaves the object or array.
    fn next_member(&mut self, closing: u8) -> Result<bool, Malformed> {
        if self.peek_token() == Some(b',') {
            self.at += 1;
            return Ok(true);
        }
        self.expect(closing)?;
        self.depth_left += 1;
        Ok(false)
    }

    fn word(&mut self, word: &str, value: Value<'a>) -> Result<Value<'a>, Malformed> {
        if !self.rest().starts_with(word.as_bytes()) {
            return Err(self.unexpected());
        }
        self.at += word.len();
        Ok(value)
    }

    fn number(&mut self, keeps: bool) -> Result<Value<'a>, Malformed> {
        let start = self.at;
        self.take_one_of(b"-");
        if !self.take_one_of(b"0") {
            self.digits()?;
        }
        if self.take_one_of(b".") {
            self.digits()?;
        }
        let has_exponent = self.take_one_of(b"eE");
        if has_exponent {
            self.take_one_of(b"+-");
            self.digits()?;
        }
        if !keeps && !has_exponent && self.at - start < SHORT_NUMBER_BYTES {
            return Ok(Value::Null);
        }
        let literal = std::str::from_utf8(&self.text[start..self.at]).ok();
        let number = literal.and_then(|literal| Number::new(literal, self.is_stored));
        number.map(Value::Number).ok_or(Malformed::At(start))
    }

    fn digits(&mut self) -> Result<(), Malformed> {
        match self.rest().iter().take_while(|byte| byte.is_ascii_digit()).count() {
            0 => Err(self.unexpected()),
            count => {
                self.at += count;
                Ok(())
            }
        }
    }

    fn string(&mut self) -> Result<Cow<'a, str>, Malformed> {
        let (content, has_escapes) = self.pass_string()?;
        match std::str::from_utf8(content) {
            Ok(text) if !has_escapes => Ok(Cow::Borrowed(text)),
            _ => Ok(Cow::Owned(unescape(content))),
        }
    }

    /// Checks a string. Returns what is between its quotes, and whether that has escapes.
    fn pass_string(&mut self) -> Result<(&'a [u8], bool), Malformed> {
        self.expect(b'"')?;
        let start = self.at;
        let mut has_escapes = false;
        loop {
            self.at += plain_bytes(self.rest());
            self.at += match self.rest() {
                [b'"', ..] => break,
                [b'\\', b'"' | b'\\' | b'/' | b'b' | b'f' | b'n' | b'r' | b't', ..] => 2,
                escape if code_unit(escape).is_some() => 6,
                _ => return Err(self.unexpected()),
            };
            has_escapes = true;
        }
        let content = &self.text[start..self.at];
        self.at += 1;
        Ok((content, has_escapes))
    }

    fn expect(&mut self, byte: u8) -> Result<(), Malformed> {
        if self.peek_token() != Some(byte) {
            return Err(self.unexpected());
        }
        self.at += 1;
        Ok(())
    }

    fn take_one_of(&mut self, bytes: &[u8]) -> bool {
        let is_there = self.text.get(self.at).is_some_and(|byte| bytes.contains(byte));
        self.at += usize::from(is_there);
        is_there
    }

    /// The next byte that is not white space.
    fn peek_token(&mut self) -> Option<u8> {
        loop {
            match self.text.get(self.at).copied() {
                Some(b' ' | b'\t' | b'\n' | b'\r') => self.at += 1,
                other => return other,
            }
        }
    }

    fn rest(&self) -> &'a [u8] {
        self.text.get(self.at..).unwrap_or_default()
    }

    fn unexpected(&self) -> Malformed {
        Malformed::At(self.at)
    }
}

/// The number of bytes before the first quote, backslash or control character.
fn plain_bytes(text: &[u8]) -> usize {
    let is_special = |byte: &u8| (*byte == b'"') | (*byte == b'\\') | (*byte < b' ');
    // Without an early exit the compiler tests a whole chunk at once.
    let is_plain =
        |chunk: &&[u8; 16]| !chunk.iter().fold(false, |any, byte| any | is_special(byte));
    let (chunks, _) = text.as_chunks::<16>();
    let passed = 16 * chunks.iter().take_while(is_plain).count();
    passed + text[passed..].iter().take_while(|byte| !is_special(byte)).count()
}

/// The value of `\uXXXX` at the start of a text.
fn code_unit(text: &[u8]) -> Option<u16> {
    let digits = text.strip_prefix(b"\\u")?.get(..4)?;
    digits.iter().try_fold(0, |unit: u16, digit| {
        Some(unit * 16 + u16::try_from(char::from(*digit).to_digit(16)?).ok()?)
    })
}

/// The text of a checked string. Each invalid byte and each lone surrogate becomes U+FFFD.
fn unescape(mut content: &[u8]) -> String {
    let mut text = String::with_capacity(content.len());
    while !content.is_empty() {
        let (plain, rest) = content.split_at(plain_bytes(content));
        for chunk in plain.utf8_chunks() {
            text.push_str(chunk.valid());
            text.extend(chunk.invalid().iter().map(|_| char::REPLACEMENT_CHARACTER));
        }
        content = rest;
        let mut units = Vec::new();
        while let Some(unit) = code_unit(content) {
            units.push(unit);
            content = &content[6..];
        }
        if !units.is_empty() {
            text.push_str(&String::from_utf16_lossy(&units));
            continue;
        }
        let [_, letter, rest @ ..] = content else { break };
        text.push(match letter {
            b'b' => '\u{8}',
            b'f' => '\u{c}',
            b'n' => '\n',
            b'r' => '\r',
            b't' => '\t',
            other => char::from(*other),
        });
        content = rest;
    }
    text
}
