//! Records in, blocks out. The result depends on nothing but the records.

use bytes::Bytes;
use prost::Message as _;
use tracing::warn;
use weft_base::FormatError;
use weft_engine::leaderless::{Batch, Marks, Verdict};
use weft_engine::partition::Offset;
use weft_engine::{Applied, Entry, NodeId, ProposedBlock};

use crate::options::{Limits, Options};
use crate::wire::{self, Body, Bookmark, Record};

/// The engine data of a genesis block, which has none itself. `chain` is the hash of its header.
#[must_use]
pub fn first_bookmark(chain: Bytes, limits: Limits) -> Bytes {
    let Limits { envelopes, bytes } = limits;
    Bookmark { chain, envelopes, bytes, ..Bookmark::default() }.encode_to_vec().into()
}

/// The engine data of the last block cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BookmarkError {
    /// It is not this engine's.
    #[error("failed to read the partition's position in the last of {height} blocks")]
    Unreadable {
        /// The number of blocks.
        height: u64,
    },
    /// A newer Weft wrote it.
    #[error("failed to read the partition's position: {0}")]
    Version(#[source] FormatError),
}

/// A block with what it was made of.
pub(crate) struct Formed {
    pub block: ProposedBlock,
    pub batches: Vec<Batch>,
    /// The marks behind it.
    pub marks: Marks,
}

/// A record that has an effect.
enum Step {
    Add(Batch),
    Configure(Batch, Entry),
    Cut,
}

/// The state behind the records below an offset.
#[derive(Debug)]
pub(crate) struct Cutter {
    options: Options,
    pub chain: Bytes,
    pub limits: Limits,
    /// The end of the ledger, and the marks there.
    pub applied: Applied,
    pub settled: Marks,
    /// The batches of the next block, and the marks behind them.
    open: Vec<Batch>,
    pub marks: Marks,
    /// The offset of the next record, and the digest of the one before it.
    pub next: Offset,
    pub digest: Bytes,
    /// The number of records that no consenter of this chain can have written.
    strays: u64,
}

impl Cutter {
    /// The state at the end of a ledger.
    pub fn behind(applied: Applied, options: Options) -> Result<Self, BookmarkError> {
        wire::check_bookmark(&applied.engine_data).map_err(BookmarkError::Version)?;
        let unreadable = BookmarkError::Unreadable { height: applied.height };
        let bookmark = Bookmark::decode(applied.engine_data.clone()).ok();
        let Bookmark { chain, digest, marks, envelopes, bytes } =
            bookmark.filter(|bookmark| !bookmark.chain.is_empty()).ok_or(unreadable.clone())?;
        let marks = Marks::from_bytes(marks).ok_or(unreadable)?;
        Ok(Self {
            options,
            chain,
            limits: Limits { envelopes, bytes },
            next: applied.index,
            applied,
            settled: marks.clone(),
            open: Vec::new(),
            marks,
            digest,
            strays: 0,
        })
    }

    /// The origins of the batches in the open block.
    pub fn origins(&self) -> impl ExactSizeIterator<Item = NodeId> {
        self.open.iter().map(|batch| batch.origin)
    }

    /// Takes the record at [`Self::next`], and returns the blocks that it completes: at most two.
    pub fn take(&mut self, value: &Bytes) -> Vec<Formed> {
        let step = self.step_of(value).unwrap_or_else(|reason| self.skip(&reason));
        let ends_before = match &step {
            Some(Step::Add(batch)) => !self.fits(batch),
            Some(Step::Configure(..)) => true,
            Some(Step::Cut) | None => false,
        };
        let before = if ends_before { self.cut() } else { None };
        (self.next, self.digest) = (self.next.saturating_add(1), wire::digest(value));
        let behind = step.and_then(|step| match step {
            Step::Add(batch) => self.add(batch),
            Step::Configure(batch, entry) => Some(self.configure(batch, entry)),
            Step::Cut => self.cut(),
        });
        before.into_iter().chain(behind).collect()
    }

    /// The effect of a record; the error says why it is a stray.
    fn step_of(&self, value: &Bytes) -> Result<Option<Step>, String> {
        let record = Record::decode(value.clone()).map_err(|error| error.to_string())?;
        let body = record.body.filter(|_| record.chain == self.chain);
        let batch = match body.ok_or("it is not of this channel")? {
            Body::Cut(number) => return Ok((number == self.applied.height).then_some(Step::Cut)),
            Body::Batch(batch) => Batch::from_bytes(batch).map_err(|error| error.to_string())?,
        };
        let consenters = &self.applied.consenters;
        if self.marks.verdict(&batch) != Verdict::Next || !consenters.contains(batch.origin) {
            return Ok(None);
        }
        let entry = batch.entry(self.options.read_kind, consenters).map_err(|e| e.to_string())?;
        Ok(Some(if batch.config { Step::Configure(batch, entry) } else { Step::Add(batch) }))
    }

    fn skip(&mut self, reason: &str) -> Option<Step> {
        self.strays += 1;
        if self.strays.is_power_of_two() {
            let (offset, so_far) = (self.next, self.strays);
            warn!(offset, so_far, reason, "skipped a record: somebody else writes to the topic");
        }
        None
    }

    /// The number of envelopes in the open block and these batches, and their bytes.
    fn size_with(&self, more: Option<&Batch>) -> (u64, u64) {
        self.open.iter().chain(more).fold((0, 0), |(envelopes, bytes), batch| {
            (envelopes + batch.envelopes.len() as u64, bytes + batch.size() as u64)
        })
    }

    fn fits(&self, batch: &Batch) -> bool {
        let (envelopes, bytes) = self.size_with(Some(batch));
        envelopes <= self.limits.envelopes && bytes <= self.limits.bytes
    }

    fn add(&mut self, batch: Batch) -> Option<Formed> {
        self.marks.advance(&batch);
        self.open.push(batch);
        let (envelopes, bytes) = self.size_with(None);
        let full = envelopes >= self.limits.envelopes || bytes >= self.limits.bytes;
        if full { self.cut() } else { None }
    }

    fn configure(&mut self, batch: Batch, entry: Entry) -> Formed {
        self.marks.advance(&batch);
        let limits = entry.envelopes.first().and_then(self.options.read_limits);
        self.limits = limits.unwrap_or(self.limits);
        self.form(entry, vec![batch])
    }

    /// Cuts the open block, unless it is empty.
    pub fn cut(&mut self) -> Option<Formed> {
        let batches = std::mem::take(&mut self.open);
        let envelopes = batches.iter().flat_map(|batch| batch.envelopes.clone()).collect();
        (!batches.is_empty()).then(|| self.form(Entry::normal(envelopes), batches))
    }

    fn form(&mut self, entry: Entry, batches: Vec<Batch>) -> Formed {
        let bookmark = Bookmark {
            chain: self.chain.clone(),
            digest: self.digest.clone(),
            marks: self.marks.to_bytes(),
            envelopes: self.limits.envelopes,
            bytes: self.limits.bytes,
        };
        let engine_data = bookmark.encode_to_vec().into();
        let block = ProposedBlock { engine_data, ..self.applied.next_block(self.next, entry) };
        (self.applied, self.settled) = (block.applied(), self.marks.clone());
        Formed { block, batches, marks: self.marks.clone() }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use weft_engine::ConsenterSet;
    use weft_engine::partition::Reply;
    use weft_sim::config_envelope;

    use super::*;
    use crate::session::{Session, Trouble};
    use crate::testing::options;

    /// Blocks have three envelopes or ten bytes.
    fn cutter() -> Cutter {
        let consenters = ConsenterSet::genesis(&["a".into(), "b".into()]).unwrap();
        let engine_data = first_bookmark("chain".into(), Limits { envelopes: 3, bytes: 10 });
        Cutter::behind(Applied { engine_data, ..Applied::genesis(consenters) }, options()).unwrap()
    }

    fn record(chain: &'static str, body: Body) -> Bytes {
        Record { chain: chain.into(), nonce: 7, body: Some(body) }.encode_to_vec().into()
    }

    /// A batch with the words of a text; `config N` is a config entry.
    fn body(origin: NodeId, epoch: u64, sequence: u64, text: &'static str) -> Body {
        let config = text.strip_prefix("config ").map(|number| number.parse().unwrap());
        let envelopes = match config {
            Some(number) => vec![config_envelope(number, &[])],
            None => text.split(' ').map(Bytes::from).collect(),
        };
        let config = config.is_some();
        Body::Batch(Batch { origin, epoch, sequence, config, envelopes }.to_bytes())
    }

    fn batch(origin: NodeId, epoch: u64, sequence: u64, text: &'static str) -> Bytes {
        record("chain", body(origin, epoch, sequence, text))
    }

    fn cut(number: u64) -> Bytes {
        record("chain", Body::Cut(number))
    }

    fn blocks(mut cutter: Cutter, records: &[Bytes]) -> Vec<ProposedBlock> {
        let rest = records[cutter.next as usize..].iter();
        rest.flat_map(|value| cutter.take(value)).map(|formed| formed.block).collect()
    }

    /// Expects blocks by their indices and words, also after a restart behind each of them.
    fn check(records: &[Bytes], expected: &[(Offset, &str)]) {
        let all = blocks(cutter(), records);
        let text = |block: &ProposedBlock| block.entry.envelopes.join(&b' ');
        let shown = all.iter().map(|block| (block.index, String::from_utf8(text(block)).unwrap()));
        let expected = expected.iter().map(|(index, text)| (*index, (*text).to_owned()));
        assert_eq!(shown.collect::<Vec<_>>(), expected.collect::<Vec<_>>());
        for (at, block) in all.iter().enumerate() {
            let restarted = Cutter::behind(block.applied(), options()).unwrap();
            assert_eq!(restarted.digest, wire::digest(&records[block.index as usize - 1]));
            assert_eq!(blocks(restarted, records), all[at + 1..]);
        }
    }

    #[test]
    fn the_first_wish_for_a_block_cuts_it() {
        let (a, b, c) = (batch(1, 0, 0, "a"), batch(2, 0, 0, "b"), batch(1, 0, 1, "c"));
        check(&[cut(1), a, b, cut(1), c, cut(1), cut(3), cut(2)], &[(4, "a b"), (8, "c")]);
    }

    #[test]
    fn a_block_has_whole_batches_within_the_limits() {
        let texts = ["a b", "c d", "e", "f", "larger-than-a-block", "sixsix", "sixsix"];
        let records: Vec<_> = (0..).zip(texts).map(|(at, text)| batch(1, 0, at, text)).collect();
        let expected =
            [(1, "a b"), (3, "c d e"), (4, "f"), (5, "larger-than-a-block"), (6, "sixsix")];
        check(&records, &expected);
    }

    #[test]
    fn a_config_entry_stands_alone_voids_what_it_overtakes_and_sets_the_limits() {
        // By `testing::read_limits`, blocks have one envelope from there on.
        let (config, stale) = (batch(2, 0, 0, "config 8"), batch(1, 0, 1, "b"));
        let records = [batch(1, 0, 0, "a"), config, stale, batch(1, 1, 0, "c")];
        check(&records, &[(1, "a"), (2, "config 8:"), (4, "c")]);
    }

    #[test]
    fn copies_and_strays_do_not_count() {
        let (a, early, stranger) = (batch(1, 0, 0, "a"), batch(1, 0, 2, "x"), batch(9, 0, 0, "y"));
        let other = record("other", body(2, 0, 0, "z"));
        check(&[a.clone(), a, early, stranger, other, "junk".into(), cut(1)], &[(7, "a")]);
    }

    /// An encoded message with a stated version.
    fn with_version(message: &[u8], version: u64) -> Bytes {
        let stamp = wire::Stamp { version: Some(version), ..wire::Stamp::default() };
        [message, &stamp.encode_to_vec()].concat().into()
    }

    #[test]
    fn a_newer_bookmark_is_refused() {
        let applied = cutter().applied;
        let behind = |version| {
            let engine_data = with_version(&applied.engine_data, version);
            Cutter::behind(Applied { engine_data, ..applied.clone() }, options())
        };
        assert_eq!(behind(1).unwrap().limits, cutter().limits);
        assert!(matches!(behind(2), Err(BookmarkError::Version(_))));
    }

    #[test]
    fn a_newer_record_of_the_channel_is_not_skipped() {
        let mut cutter = cutter();
        let (mut session, _) = Session::open(1, &cutter, 0);
        let mut take = |offset, record: Bytes| {
            session.take(Reply::Record { offset, value: with_version(&record, 2) }, &mut cutter)
        };
        assert!(take(0, record("other", Body::Cut(1))).is_ok());
        let trouble = take(1, cut(1)).err().unwrap();
        assert!(matches!(trouble, Trouble::Version { offset: 1, .. }) && !trouble.is_loss());
        assert_eq!(cutter.next, 1);
    }

    proptest! {
        #[test]
        fn no_bytes_cause_a_panic(bytes in any::<Vec<u8>>(), at in 0..32_usize, byte: u8) {
            let mut damaged = batch(1, 0, 0, "config 3").to_vec();
            damaged[at] = byte;
            let bytes = Bytes::from(bytes);
            let inner = record("chain", Body::Batch(bytes.clone()));
            blocks(cutter(), &[bytes.clone(), inner, damaged.into()]);
            let _ = Cutter::behind(Applied { engine_data: bytes, ..cutter().applied }, options());
        }
    }
}
