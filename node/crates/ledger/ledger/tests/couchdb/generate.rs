//! Seeded documents, indexes and queries. They share few names and values, so that they meet.

use rand::rngs::StdRng;
use rand::seq::{IndexedRandom as _, SliceRandom as _};
use rand::{RngExt as _, SeedableRng as _};

/// Numbers as they are written, and as Go writes them after reading a float.
const NUMBERS: &[(&str, &str)] = &[
    ("0", "0"),
    ("1", "1"),
    ("2", "2"),
    ("3", "3"),
    ("5", "5"),
    ("10", "10"),
    ("-1", "-1"),
    ("-7", "-7"),
    ("256", "256"),
    ("1.0", "1"),
    ("1.50", "1.5"),
    ("2e0", "2"),
    ("-2.5", "-2.5"),
    ("0.1", "0.1"),
    ("0.0000001", "1e-7"),
    ("1e21", "1e+21"),
    ("4294967296", "4294967296"),
    ("9007199254740993", "9007199254740992"),
    ("9007199254740992", "9007199254740992"),
    ("12345678901234567890", "12345678901234567000"),
    ("12345678901234567000", "12345678901234567000"),
    ("-1e20", "-100000000000000000000"),
];
const TEXTS: &[&str] = &[
    "",
    "a",
    "A",
    "b",
    "B",
    "ab",
    "aB",
    "Ab",
    "a b",
    "a-b",
    "a_b",
    "a.b",
    "abc",
    "aaa",
    "z",
    "10",
    "9",
    "_x",
    " ",
    "é",
    "e\u{301}",
    "É",
    "e",
    "f",
    "ß",
    "ss",
    "ø",
    "a\0",
    "a\n",
    "a\nb",
    "<&>",
    "中文",
    "日本",
    "한글",
    "яблоко",
    "Яблоко",
    "😀",
    "\u{10ffff}",
    "\u{ffff}",
    "x{2}",
    "[a]",
    "2026-01-15T10:00:00Z",
    "ada@example.com",
];
const KEYS: &[&str] =
    &["a", "A", "b", "B", "asset", "asset1", "é", "10", "9", "z z", "\0t\0a\0", "\0t\0b\0", "中"];
const NAMES: &[&str] = &["a", "b", "c", "d", "x.y", "é"];
const PATHS: &[&str] = &[
    "a", "a", "b", "b", "c", "c", "d", "_id", "a.a", "b.c", "d.0", "d.1", "d.0.a", r"x\.y", "é",
    "z",
];
const PATTERNS: &[&str] = &[
    "a",
    "^a",
    "b$",
    "^a$",
    "(?i)^ab",
    "^.$",
    "^..$",
    r"\d+",
    r"^\w+$",
    r"\s",
    "a|z",
    "[a-c]{2}",
    "[^a]",
    "^(?!a)",
    "a(?=b)",
    "(?<=a)b",
    r"(a)\1",
    r"\Qa.b\E",
    r"a\.b",
    "x{2}",
    "x{",
    "[[]",
    "[]a]",
    r"\bb",
    "(?m)^b",
    "(?m)a$",
    "(?s)a.b",
    r"a\Z",
    "é",
    "(?i)É",
    "[é]",
    r"^\x00t\x00",
    "a++b",
    "^((?!b).)*$",
    "(?x) a \\  b # comment",
    "(?i:a)B|^(?-i)z",
    "(?<n>a)\\k<n>",
    "(?P<n>a)(?P=n)",
    "a{1,}?b",
    "a**",
    "a(?#note)b",
    "[[:upper:]]",
    r"[\w.-]+@",
    r"\<",
    "",
    "(",
    "*a",
    "[b-a]",
];

/// JSON with the order of its fields and the spelling of its numbers.
#[derive(Clone, Debug)]
pub enum Json {
    Literal { written: String, stored: String },
    Array(Vec<Json>),
    Object(Vec<(String, Json)>),
}

impl Json {
    pub fn literal(text: &str) -> Self {
        Self::Literal { written: text.to_owned(), stored: text.to_owned() }
    }

    pub fn text(text: &str) -> Self {
        Self::literal(&serde_json::to_string(text).unwrap())
    }

    pub fn of(name: &str, value: Self) -> Self {
        Self::Object(vec![(name.to_owned(), value)])
    }

    pub fn with(self, name: &str, value: Self) -> Self {
        let Self::Object(mut fields) = self else { panic!("no object") };
        fields.retain(|(other, _)| other != name);
        fields.push((name.to_owned(), value));
        Self::Object(fields)
    }

    pub fn get(&self, name: &str) -> Option<&Self> {
        let Self::Object(fields) = self else { return None };
        fields.iter().find(|(other, _)| other == name).map(|(_, value)| value)
    }

    /// As a contract writes it.
    pub fn written(&self) -> String {
        self.render(false, false)
    }

    /// As Fabric hands a query to CouchDB.
    pub fn sorted(&self) -> String {
        self.render(true, false)
    }

    /// As Fabric hands a value to CouchDB.
    pub fn stored(&self) -> String {
        self.render(true, true)
    }

    fn render(&self, sorts: bool, rounds: bool) -> String {
        match self {
            Self::Literal { stored, .. } if rounds => stored.clone(),
            Self::Literal { written, .. } => written.clone(),
            Self::Array(items) => {
                let items: Vec<_> = items.iter().map(|item| item.render(sorts, rounds)).collect();
                format!("[{}]", items.join(", "))
            }
            Self::Object(fields) => {
                let mut fields: Vec<_> = fields.iter().collect();
                if sorts {
                    fields.sort_by_key(|(name, _)| name.clone());
                }
                let field = |(name, value): &(String, Json)| {
                    format!("{}: {}", Self::text(name).written(), value.render(sorts, rounds))
                };
                format!("{{{}}}", Vec::from_iter(fields.into_iter().map(field)).join(", "))
            }
        }
    }
}

pub struct Generator {
    random: StdRng,
    /// The scalars that this seed uses most.
    scalars: Vec<Json>,
    keys: Vec<String>,
    /// The design document, name and fields of each index.
    indexes: Vec<(String, String, Vec<&'static str>)>,
}

impl Generator {
    pub fn new(seed: u64) -> Self {
        let random = StdRng::seed_from_u64(seed);
        let mut generator =
            Self { random, scalars: Vec::new(), keys: Vec::new(), indexes: Vec::new() };
        generator.scalars = (0..10).map(|_| generator.any_scalar()).collect();
        generator.keys = (0..40).map(|_| generator.any_key()).collect();
        generator
    }

    /// The writes of a block; `None` deletes.
    pub fn changes(&mut self) -> Vec<(String, Option<Json>)> {
        let change = |generator: &mut Self| {
            let value = match generator.below(20) {
                0 => None,
                1 => Some(Json::Array(vec![generator.scalar()])),
                2 => Some(Json::literal("not JSON")),
                _ => Some(generator.object(2, 80)),
            };
            (generator.key(), value)
        };
        (0..40).map(|_| change(self)).collect()
    }

    pub fn indexes(&mut self) -> Vec<Json> {
        (0..self.below(7)).map(|_| self.index()).collect()
    }

    pub fn page_size(&mut self) -> usize {
        self.pick(&[0, 0, 0, 1, 3, 7, 20])
    }

    pub fn query(&mut self) -> Json {
        let aimed = self.indexes.choose(&mut self.random).cloned().filter(|_| self.chance(60));
        let mut selector = match self.below(20) {
            0 => Json::Object(Vec::new()),
            1..10 if aimed.is_some() => Json::Object(Vec::new()),
            _ => self.selector(2),
        };
        for field in aimed.iter().flat_map(|(_, _, fields)| fields) {
            if self.chance(90) {
                selector = selector.with(field, self.bounds(field));
            }
        }
        let mut query = Json::of("selector", selector);
        if self.chance(if aimed.is_some() { 40 } else { 5 }) {
            let fields = aimed.as_ref().map_or(vec!["_id"], |(_, _, fields)| fields.clone());
            let start = if self.chance(70) { 0 } else { self.below(fields.len()) };
            let end = start + 1 + self.below(fields.len() - start);
            query = query.with("sort", self.sort(&fields[start..end]));
        }
        if let Some((design, name, _)) = aimed.filter(|_| self.chance(40)) {
            let choice = match self.below(5) {
                0 => Json::text(&design),
                1 => Json::text(&format!("_design/{design}")),
                2 => Json::text(&format!("{design}/{name}")),
                3 => Json::text("unknown"),
                _ => Json::Array(vec![Json::text(&format!("_design/{design}")), Json::text(&name)]),
            };
            query = query.with("use_index", choice);
        }
        if self.chance(15) {
            let fields =
                self.list(0, 3, |g| Json::text(g.pick(&["a", "b.c", "b.a", "d.0", r"x\.y", "z"])));
            query = query.with("fields", fields);
        }
        let options = [("skip", "1"), ("skip", "3"), ("limit", "1"), ("execution_stats", "true")];
        let wrong =
            [("skip", "-1"), ("skip", "1.0"), ("unknown", "1"), ("sort", "\"a\""), ("stable", "1")];
        match self.below(100) {
            0..15 => self.with_option(query, &options),
            15 => self.with_option(query, &wrong),
            _ => query,
        }
    }

    fn with_option(&mut self, query: Json, options: &[(&str, &str)]) -> Json {
        let (name, value) = self.pick(options);
        query.with(name, Json::literal(value))
    }

    fn index(&mut self) -> Json {
        let mut fields: Vec<&str> = Vec::new();
        for _ in 0..=self.pick(&[0, 0, 1, 1, 2]) {
            let field = self.pick(&PATHS[..12]);
            fields.extend((!fields.contains(&field)).then_some(field));
        }
        let mut index = Json::of("fields", self.sort(&fields));
        if self.chance(20) {
            let path = self.pick(PATHS);
            index = index.with("partial_filter_selector", Json::of(path, self.bounds(path)));
        }
        let design = self.pick(&["one", "two", "Three"]).to_owned();
        let name = format!("{}{}", self.pick(&["i", "J", "k"]), self.indexes.len());
        let file = Json::of("index", index).with("ddoc", Json::text(&design));
        let file = file.with("name", Json::text(&name));
        self.indexes.push((design, name, fields));
        file
    }

    fn sort(&mut self, fields: &[&str]) -> Json {
        let direction = self.pick(&["", "asc", "desc"]);
        let entry = |field: &&str| match direction {
            "" => Json::text(field),
            _ => Json::of(field, Json::text(direction)),
        };
        Json::Array(fields.iter().map(entry).collect())
    }

    /// A condition that an index can use.
    fn bounds(&mut self, path: &str) -> Json {
        let operators = ["$gt", "$gte", "$lt", "$lte", "$eq"];
        match self.below(10) {
            0..3 => Json::of("$gte", Json::literal("null")),
            3 => Json::of("$exists", Json::literal("true")),
            4..8 => Json::of(self.pick(&operators), self.operand(path)),
            _ => {
                let first = Json::of(self.pick(&operators), self.operand(path));
                first.with(self.pick(&operators), self.operand(path))
            }
        }
    }

    fn selector(&mut self, depth: usize) -> Json {
        let mut selector = Json::Object(Vec::new());
        for _ in 0..=self.pick(&[0, 0, 0, 1]) {
            let (name, value) = match self.below(if depth == 0 { 6 } else { 10 }) {
                0..6 => {
                    let path = self.pick(PATHS);
                    (path, self.condition(path, depth))
                }
                6 => ("$not", self.selector(depth - 1)),
                _ => (
                    self.pick(&["$and", "$or", "$or", "$nor"]),
                    self.parts(|g| g.selector(depth - 1)),
                ),
            };
            selector = selector.with(name, value);
        }
        selector
    }

    fn parts(&mut self, part: impl FnMut(&mut Self) -> Json) -> Json {
        let least = usize::from(self.chance(95));
        self.list(least, 3, part)
    }

    fn condition(&mut self, path: &str, depth: usize) -> Json {
        let (operator, argument) = match self.below(if depth == 0 { 16 } else { 23 }) {
            0 | 1 => return self.operand(path),
            2 | 3 => return self.bounds(path),
            4 | 5 => ("$ne", self.operand(path)),
            6..9 => (self.pick(&["$in", "$nin", "$all"]), self.list(0, 3, |g| g.operand(path))),
            9 => ("$exists", Json::literal(self.pick(&["true", "false"]))),
            10 => {
                let types = ["null", "boolean", "number", "string", "array", "object", "date"];
                ("$type", Json::text(self.pick(&types)))
            }
            11 => ("$size", Json::literal(self.pick(&["0", "1", "2", "3", "1.0", "-1"]))),
            12 => (
                "$mod",
                Json::literal(self.pick(&["[2,0]", "[2,1]", "[-3,-1]", "[10,2]", "[2.0,0]"])),
            ),
            13 | 14 => ("$regex", Json::text(self.pick(PATTERNS))),
            15 if self.chance(20) => {
                (self.pick(&["$in", "$and", "$not", "$where", "$foo"]), Json::literal("1"))
            }
            15 => ("$gt", self.operand(path)),
            16 => ("$not", self.as_operator(path, depth - 1)),
            17 => {
                (self.pick(&["$and", "$or", "$nor"]), self.parts(|g| g.condition(path, depth - 1)))
            }
            18 => return self.selector(depth - 1),
            _ => {
                let inner = match self.chance(70) {
                    true => self.as_operator("", depth - 1),
                    false => self.selector(depth - 1),
                };
                (self.pick(&["$elemMatch", "$elemMatch", "$allMatch", "$keyMapMatch"]), inner)
            }
        };
        Json::of(operator, argument)
    }

    fn as_operator(&mut self, path: &str, depth: usize) -> Json {
        match self.condition(path, depth) {
            object @ Json::Object(_) => object,
            operand => Json::of("$eq", operand),
        }
    }

    fn operand(&mut self, path: &str) -> Json {
        match path {
            "_id" if self.chance(90) => Json::text(&self.key()),
            _ => self.value(1),
        }
    }

    fn value(&mut self, depth: usize) -> Json {
        match self.below(if depth == 0 { 7 } else { 10 }) {
            0..7 => self.scalar(),
            7 | 8 => self.list(0, 3, |generator| generator.value(depth - 1)),
            _ => self.object(depth - 1, 30),
        }
    }

    fn object(&mut self, depth: usize, percent: usize) -> Json {
        let mut fields = Vec::new();
        for name in NAMES {
            if self.chance(percent) {
                let value = match *name {
                    "d" if depth > 0 && self.chance(70) => self.list(0, 3, |g| g.value(depth - 1)),
                    _ => self.value(depth),
                };
                fields.push(((*name).to_owned(), value));
            }
        }
        fields.shuffle(&mut self.random);
        Json::Object(fields)
    }

    fn scalar(&mut self) -> Json {
        match self.chance(85) {
            true => self.scalars.choose(&mut self.random).unwrap().clone(),
            false => self.any_scalar(),
        }
    }

    fn any_scalar(&mut self) -> Json {
        match self.below(20) {
            0 | 1 => Json::literal(self.pick(&["null", "true", "false"])),
            2..9 => {
                let (written, stored) = self.pick(NUMBERS);
                Json::Literal { written: written.to_owned(), stored: stored.to_owned() }
            }
            9 | 10 => Json::text(&self.word()),
            _ => Json::text(self.pick(TEXTS)),
        }
    }

    fn key(&mut self) -> String {
        self.keys.choose(&mut self.random).unwrap().clone()
    }

    fn any_key(&mut self) -> String {
        let end = if self.chance(50) { self.word() } else { self.below(12).to_string() };
        format!("{}{}", self.pick(KEYS), if self.chance(70) { end.as_str() } else { "" })
    }

    /// Text of any length and evenness, which bookmarks compress in many ways.
    fn word(&mut self) -> String {
        let alphabets =
            ["ab", "0123456789abcdef", "aAbBeéEÉ -_.,;:!?'\"()[]{}@*/\\&#%`^+<=>|~$019zZ"];
        let letters: Vec<char> = self.pick(&alphabets).chars().collect();
        let length = self.pick(&[1, 2, 3, 8, 20, 64, 300]);
        (0..length).map(|_| self.pick(&letters)).collect()
    }

    fn list(&mut self, least: usize, most: usize, mut item: impl FnMut(&mut Self) -> Json) -> Json {
        let length = self.random.random_range(least..=most);
        Json::Array((0..length).map(|_| item(self)).collect())
    }

    fn pick<T: Copy>(&mut self, items: &[T]) -> T {
        *items.choose(&mut self.random).unwrap()
    }

    fn below(&mut self, bound: usize) -> usize {
        self.random.random_range(0..bound)
    }

    fn chance(&mut self, percent: usize) -> bool {
        self.below(100) < percent
    }
}
