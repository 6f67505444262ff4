//! A zlib stream (RFC 1950, RFC 1951) with the very bytes that zlib writes at its default level.
//!
//! The format leaves the choice of matches and codes to the writer, and every Rust library chooses
//! differently from zlib. This one writes a single block, which is all that a bookmark needs.

use super::huffman::{Code, code_lengths};

/// Longest input: zlib may begin a second block above it.
const MAX_INPUT_BYTES: usize = 16_000;

const MIN_MATCH: usize = 3;
const MAX_MATCH: usize = 258;
/// After a match of this length, a quarter of the candidates are tried.
const GOOD_MATCH: usize = 8;
/// After a match of this length, no better one is looked for.
const LAZY_MATCH: usize = 16;
/// A match of this length ends the search.
const NICE_MATCH: usize = 128;
const MAX_CANDIDATES: usize = 128;
/// A match of the shortest length is not worth a longer distance.
const MAX_SHORT_DISTANCE: usize = 4096;

const END_OF_BLOCK: usize = 256;
const LITERAL_SYMBOLS: usize = 286;
const DISTANCE_SYMBOLS: usize = 30;
/// The order in which a block lists the lengths of the code for code lengths.
const LENGTH_ORDER: [usize; 19] =
    [16, 17, 18, 0, 8, 7, 9, 6, 10, 5, 11, 4, 12, 3, 13, 2, 14, 1, 15];

/// A symbol of one of a block's codes, and the bits that follow it.
#[derive(Clone, Copy)]
struct Symbol {
    number: usize,
    extra: usize,
    extra_bits: u32,
}

impl Symbol {
    fn plain(number: usize) -> Self {
        Self { number, extra: 0, extra_bits: 0 }
    }

    /// The symbol of an offset, in a code that has `1 << step` symbols for each number of extra bits.
    fn of_offset(first: usize, offset: usize, step: u32) -> Self {
        let extra_bits = offset.max(1).ilog2().saturating_sub(step);
        let number = first + ((extra_bits as usize) << step) + (offset >> extra_bits);
        Self { number, extra: offset & ((1 << extra_bits) - 1), extra_bits }
    }
}

/// A literal byte, or a length with its distance.
type Token = (Symbol, Option<Symbol>);

#[derive(Clone, Copy, Default)]
struct Match {
    length: usize,
    distance: usize,
}

/// `None` for an input that is too long.
pub(super) fn compress(input: &[u8]) -> Option<Vec<u8>> {
    if input.len() > MAX_INPUT_BYTES {
        return None;
    }
    let tokens = tokens(input);
    let fixed = fixed_block(&tokens);
    let dynamic = dynamic_block(&tokens);
    let block = if fixed.len() <= dynamic.len() { fixed } else { dynamic };
    let checksum = miniz_oxide::mz_adler32_oxide(1, input).to_be_bytes();
    Some([&[0x78, 0x9c], block.as_slice(), checksum.as_slice()].concat())
}

/// Lazy matching: a match is taken unless a longer one begins at the next byte.
fn tokens(input: &[u8]) -> Vec<Token> {
    let earlier = earlier_positions(input);
    let mut tokens = Vec::new();
    let mut at = 0;
    let mut found = Match::default();
    while let Some(byte) = input.get(at) {
        let next = longest_match(input, &earlier, at + 1, found.length);
        if found.length == 0 || next.length > 0 {
            tokens.push((Symbol::plain(usize::from(*byte)), None));
            at += 1;
            found = next;
            continue;
        }
        let length = match found.length {
            MAX_MATCH => Symbol::plain(LITERAL_SYMBOLS - 1),
            length => Symbol::of_offset(END_OF_BLOCK + 1, length - MIN_MATCH, 2),
        };
        tokens.push((length, Some(Symbol::of_offset(0, found.distance - 1, 1))));
        at += found.length;
        found = longest_match(input, &earlier, at, 0);
    }
    tokens.push((Symbol::plain(END_OF_BLOCK), None));
    tokens
}

/// For each position the last earlier one whose three bytes have the same hash; 0 for none.
fn earlier_positions(input: &[u8]) -> Vec<usize> {
    let mut last = std::collections::BTreeMap::new();
    let earlier = input.windows(MIN_MATCH).enumerate().map(|(position, bytes)| {
        let hash = bytes.iter().fold(0, |hash, byte| (hash << 5 ^ usize::from(*byte)) & 0x7fff);
        last.insert(hash, position).unwrap_or(0)
    });
    earlier.collect()
}

/// The longest match at a position if it is longer than `to_beat`; else one of length 0.
fn longest_match(input: &[u8], earlier: &[usize], at: usize, to_beat: usize) -> Match {
    let mut best = Match::default();
    if to_beat >= LAZY_MATCH {
        return best;
    }
    let tries = if to_beat >= GOOD_MATCH { MAX_CANDIDATES / 4 } else { MAX_CANDIDATES };
    let before = |position: &usize| earlier.get(*position).copied().filter(|found| *found > 0);
    for candidate in std::iter::successors(before(&at), before).take(tries) {
        let pairs = input[candidate..].iter().zip(&input[at..]).take(MAX_MATCH);
        let length = pairs.take_while(|(one, other)| one == other).count();
        if length > best.length.max(to_beat).max(MIN_MATCH - 1) {
            best = Match { length, distance: at - candidate };
        }
        if best.length >= NICE_MATCH {
            break;
        }
    }
    let is_worthless = best.length == MIN_MATCH && best.distance > MAX_SHORT_DISTANCE;
    if is_worthless { Match::default() } else { best }
}

fn fixed_block(tokens: &[Token]) -> Vec<u8> {
    let literal_length = |symbol: usize| match symbol {
        144..=255 => 9,
        256..=279 => 7,
        _ => 8,
    };
    let literals: Vec<u8> = (0..288).map(literal_length).collect();
    let mut bits = Bits::default();
    bits.write(0b011, 3);
    bits.finish(tokens, &literals, &[5; DISTANCE_SYMBOLS])
}

fn dynamic_block(tokens: &[Token]) -> Vec<u8> {
    let literals = lengths_for(tokens.iter().map(|token| token.0), LITERAL_SYMBOLS, 15);
    let distances = lengths_for(tokens.iter().filter_map(|token| token.1), DISTANCE_SYMBOLS, 15);
    let runs = [run_symbols(&literals), run_symbols(&distances)].concat();
    let run_lengths = lengths_for(runs.iter().copied(), LENGTH_ORDER.len(), 7);
    let listed = LENGTH_ORDER.map(|symbol| run_lengths.get(symbol).copied().unwrap_or(0));
    let count = listed.iter().rposition(|length| *length > 0).map_or(4, |last| 4.max(last + 1));
    let mut bits = Bits::default();
    bits.write(0b101, 3);
    bits.write(literals.len() - (END_OF_BLOCK + 1), 5);
    bits.write(distances.len() - 1, 5);
    bits.write(count - 4, 4);
    listed[..count].iter().for_each(|length| bits.write(usize::from(*length), 3));
    let run_code = Code::new(&run_lengths);
    runs.iter().for_each(|symbol| bits.write_symbol(&run_code, *symbol));
    bits.finish(tokens, &literals, &distances)
}

fn lengths_for(symbols: impl Iterator<Item = Symbol>, alphabet: usize, longest: u8) -> Vec<u8> {
    let mut counts = vec![0; alphabet];
    symbols.for_each(|symbol| counts[symbol.number] += 1);
    code_lengths(&counts, longest)
}

/// The lengths of a code as symbols: 16 repeats the last length, 17 and 18 stand for zeros.
fn run_symbols(lengths: &[u8]) -> Vec<Symbol> {
    let mut symbols = Vec::new();
    for run in lengths.chunk_by(|one, other| one == other) {
        let length = Symbol::plain(usize::from(run[0]));
        let mut left = run.len();
        if length.number > 0 {
            symbols.push(length);
            left -= 1;
        }
        while left >= 3 {
            let (number, least, extra_bits) = match (length.number, left) {
                (0, 11..) => (18, 11, 7),
                (0, _) => (17, 3, 3),
                _ => (16, 3, 2),
            };
            let extra = (left - least).min((1 << extra_bits) - 1);
            symbols.push(Symbol { number, extra, extra_bits });
            left -= least + extra;
        }
        symbols.extend(std::iter::repeat_n(length, left));
    }
    symbols
}

/// Bits, the least significant of each byte first.
#[derive(Default)]
struct Bits {
    bytes: Vec<u8>,
    count: usize,
}

impl Bits {
    fn write(&mut self, value: usize, width: u32) {
        for bit in 0..width {
            self.bytes.resize(self.count / 8 + 1, 0);
            self.bytes[self.count / 8] |= u8::from(value >> bit & 1 == 1) << (self.count % 8);
            self.count += 1;
        }
    }

    fn write_symbol(&mut self, code: &Code, symbol: Symbol) {
        let (word, width) = code.word(symbol.number);
        self.write(word, width);
        self.write(symbol.extra, symbol.extra_bits);
    }

    fn finish(mut self, tokens: &[Token], literals: &[u8], distances: &[u8]) -> Vec<u8> {
        let literals = Code::new(literals);
        let distances = Code::new(distances);
        for (symbol, distance) in tokens {
            self.write_symbol(&literals, *symbol);
            if let Some(distance) = distance {
                self.write_symbol(&distances, *distance);
            }
        }
        self.bytes
    }
}
