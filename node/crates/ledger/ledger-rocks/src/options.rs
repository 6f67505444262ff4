//! Settings of a database.

use rocksdb::{
    BlockBasedIndexType, BlockBasedOptions, Cache, ColumnFamilyDescriptor, DBCompressionType,
    DBRecoveryMode, InfoLogger, LogLevel, Options,
};
use weft_ledger::kv::Column;
use weft_ledger::kv::column::{CONSENSUS_LOG, HISTORY, STATE, TRANSACTIONS};

const MIB: usize = 1024 * 1024;

/// Values of at least this many bytes go to blob files in the columns of blocks and of the log.
const MIN_BLOB_BYTES: u64 = 1024;

/// A blob file ends at about this many bytes.
const BLOB_FILE_BYTES: u64 = 64 * MIB as u64;

/// No smaller manifest is replaced by a new one.
const MANIFEST_BYTES: usize = 256 * 1024;

/// Bits of a Bloom filter for each key: one in a hundred look-ups of an absent key reads a table in
/// vain.
const BLOOM_BITS: f64 = 10.0;

/// Columns in which most look-ups are of keys that are not there yet.
const MOSTLY_MISSED: [Column; 2] = [TRANSACTIONS.raw(), STATE.raw()];

/// The log of their blocks is full, and flushed, long before ids fill their write buffer.
const ID_BLOOM_RATIO: f64 = 0.0025;

/// A cache of the uncompressed blocks of tables, with their indexes and filters. Clones share it.
#[derive(Clone)]
pub struct BlockCache(Cache);

impl BlockCache {
    /// A cache of at most this many bytes.
    #[must_use]
    pub fn new(bytes: usize) -> Self {
        Self(Cache::new_lru_cache(bytes))
    }
}

/// How much memory and how many files a database may use. The defaults keep an idle node small;
/// raise the sizes for a ledger with a machine of its own.
#[derive(Clone)]
pub struct RocksOptions {
    /// The cache of all databases that are opened with these options, or with a clone of them.
    pub block_cache: BlockCache,
    /// Write buffer of all columns together before they are flushed to tables, in bytes.
    pub write_buffer_bytes: usize,
    /// The size of the log at which the oldest columns are flushed to tables, in bytes. It bounds
    /// the recovery when the database is opened.
    pub wal_bytes: u64,
    /// How many files may be open.
    pub open_files: i32,
    /// How many threads write and merge tables.
    pub background_jobs: i32,
}

impl Default for RocksOptions {
    fn default() -> Self {
        Self {
            block_cache: BlockCache::new(8 * MIB),
            write_buffer_bytes: 16 * MIB,
            wal_bytes: 32 * MIB as u64,
            open_files: 256,
            background_jobs: 2,
        }
    }
}

/// The handling of a missing database.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Absent {
    /// It is created.
    Make,
    /// It is an error: a lost `CURRENT` begins no new database over the files of the old one.
    Refuse,
}

impl RocksOptions {
    pub(crate) fn database(&self, absent: Absent) -> Options {
        let mut options = by_name();
        options.create_if_missing(absent == Absent::Make);
        options.create_missing_column_families(true);
        options.set_paranoid_checks(true);
        options.set_wal_recovery_mode(DBRecoveryMode::TolerateCorruptedTailRecords);
        options.set_track_and_verify_wals_in_manifest(true);
        options.set_db_write_buffer_size(self.write_buffer_bytes);
        options.set_max_total_wal_size(self.wal_bytes);
        // An erasure fills the manifest up to its limit, which is this or twice its compacted size.
        options.set_max_manifest_file_size(MANIFEST_BYTES);
        options.set_max_open_files(self.open_files);
        options.set_table_cache_num_shard_bits(2);
        options.set_max_background_jobs(self.background_jobs);
        // By default each column starts 15 threads to open its tables.
        options.set_max_file_opening_threads(1);
        // A text log of its own would keep the options of every column in memory.
        options.set_log_level(LogLevel::Warn);
        options.set_info_logger(InfoLogger::new_callback_logger(LogLevel::Warn, log));
        options.set_stats_dump_period_sec(0);
        options.set_stats_persist_period_sec(0);
        options
    }

    pub(crate) fn columns(&self, columns: &[Column]) -> Vec<ColumnFamilyDescriptor> {
        let descriptor =
            |column: &Column| ColumnFamilyDescriptor::new(column.name(), self.column(*column));
        columns.iter().map(descriptor).collect()
    }

    pub(crate) fn column(&self, column: Column) -> Options {
        let mut options = Options::default();
        options.set_block_based_table_factory(&tables(&self.block_cache.0, column));
        options.set_compression_type(DBCompressionType::Lz4);
        // The entries of blocks and of the log are large and never merged, so small tables cost little.
        let is_bulk = column.large_values() || column == CONSENSUS_LOG;
        options.set_write_buffer_size(self.write_buffer_bytes / if is_bulk { 4 } else { 2 });
        // A column's memory grows by this much; most columns of most ledgers hold little.
        options.set_arena_block_size(64 * 1024);
        // A merge rewrites the whole level below, which is 256 MiB by default.
        options.set_max_bytes_for_level_base(2 * self.write_buffer_bytes as u64);
        options.set_target_file_size_base(self.write_buffer_bytes as u64);
        if column == HISTORY.raw() {
            // A merge costs by entries, and these take 8 bytes each. At the sizes above, the first
            // level would contain millions, and every fourth flush would rewrite them all.
            options.set_max_bytes_for_level_base(self.write_buffer_bytes as u64 / 4);
            options.set_target_file_size_base(self.write_buffer_bytes as u64 / 4);
            options.set_max_bytes_for_level_multiplier(4.0);
        }
        if MOSTLY_MISSED.contains(&column) {
            options.set_memtable_whole_key_filtering(true);
            options.set_memtable_prefix_bloom_ratio(if column == STATE.raw() {
                0.01
            } else {
                ID_BLOOM_RATIO
            });
        }
        if column == CONSENSUS_LOG {
            // Its entries are deleted within seconds, and read only at a start.
            options.set_compression_type(DBCompressionType::None);
        } else {
            options.set_blob_compression_type(DBCompressionType::Lz4);
        }
        // A merge does not rewrite the values in blob files.
        if is_bulk {
            options.set_enable_blob_files(true);
            options.set_min_blob_size(MIN_BLOB_BYTES);
            options.set_blob_file_size(BLOB_FILE_BYTES);
        }
        options
    }
}

/// RocksDB also warns of what is routine, such as writes that it slows down.
fn log(level: LogLevel, text: &str) {
    match level {
        LogLevel::Error | LogLevel::Fatal => tracing::warn!(text, "RocksDB reports an error"),
        LogLevel::Warn => tracing::debug!(text, "RocksDB warns"),
        _ => {}
    }
}

/// The options that the wrapper has no call for; RocksDB's own parser accepts them (since 10.1).
fn by_name() -> Options {
    let options = [
        // Every new log records the end of its predecessor, so that the loss of that end is detected.
        "track_and_verify_wals=true",
        // Otherwise the log and the manifest of an empty ledger reserve 20 MiB of disk.
        "allow_fallocate=false",
        "max_manifest_space_amp_pct=100",
    ];
    Options::default().get_options_from_string(options.join(";")).unwrap_or_default()
}

fn tables(cache: &Cache, column: Column) -> BlockBasedOptions {
    let mut tables = BlockBasedOptions::default();
    tables.set_block_cache(cache);
    // Indexes and filters count against the cache, so that memory does not grow with the chain.
    tables.set_cache_index_and_filter_blocks(true);
    tables.set_pin_l0_filter_and_index_blocks_in_cache(true);
    // History is read by ranges, which use no filter.
    if column != HISTORY.raw() {
        tables.set_bloom_filter(BLOOM_BITS, false);
    }
    // Neighbours in an index share their prefix, so that more of a large state's index fits the cache.
    tables.set_index_block_restart_interval(16);
    // In pages: the whole filter of a large table does not fit a shard of the cache, and would be read
    // from its file for every look-up.
    tables.set_index_type(BlockBasedIndexType::TwoLevelIndexSearch);
    tables.set_partition_filters(true);
    tables
}
