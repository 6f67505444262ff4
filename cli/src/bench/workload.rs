//! The transactions of `weft bench`. All but `put` and `large` call functions of the sample contract.

use clap::{Args, ValueEnum};
use weft_client::Call;

/// Keys that one transaction fills before a `read-write` run.
const FILLED_AT_ONCE: u64 = 2000;
/// Different values: a store would compress a repeated one to nothing.
const VALUES: u64 = 1 << 20;

/// A kind of load.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Workload {
    /// Write a new key without reading.
    Put,
    /// Give an asset to another owner: a read, three writes and an event.
    Transfer,
    /// Read and write one of --keys keys, which are written first.
    ReadWrite,
    /// Move one unit between two of --keys accounts, which all clients share.
    Accounts,
    /// Add one to one of --keys counters, which all clients share.
    Counters,
    /// Write a new key of --collection.
    Private,
    /// As put, with values of 10,000 bytes.
    Large,
    /// As put, on all channels that have the chaincode.
    Channels,
    /// As `weft bench order` with its own default for --clients and sizes.
    Order,
}

/// What the transactions do.
#[derive(Clone, Debug, Args)]
pub struct WorkloadArgs {
    /// What the transactions do.
    #[arg(long, value_enum, default_value_t = Workload::Put)]
    pub workload: Workload,
    /// Size of the value that a transaction writes, in bytes; 100 when absent.
    #[arg(long)]
    value_size: Option<usize>,
    /// Function that put, large and channels call with a key and a value.
    #[arg(long, default_value = "Put")]
    function: String,
    /// Keys of accounts, counters and read-write. For read-write they are rounded up to the same number
    /// for each client, and no two clients share one.
    #[arg(long, default_value_t = 1000, value_parser = clap::value_parser!(u64).range(1..=1 << 40))]
    keys: u64,
    /// Collection of private.
    #[arg(long, default_value = "shared")]
    collection: String,
}

/// The calls of one run.
pub struct Calls {
    args: WorkloadArgs,
    chaincode: String,
    clients: u64,
    size: usize,
    /// Each value is a piece of these.
    letters: String,
    /// Distinguishes this run's keys from those of earlier runs.
    prefix: String,
}

impl Calls {
    pub fn new(args: WorkloadArgs, chaincode: String, clients: u32, run: u32) -> Self {
        let usual = if args.workload == Workload::Large { 10_000 } else { 100 };
        let size = args.value_size.unwrap_or(usual);
        let letter = |at| char::from(b'a' + (scattered(at) % 26) as u8);
        let letters = (0..size as u64 + VALUES).map(letter).collect();
        let prefix = format!("bench-{run:08x}-");
        Self { args, chaincode, clients: clients.into(), size, letters, prefix }
    }

    /// What a client must have committed before it begins.
    pub fn preparation(&self, client: u32) -> Vec<Call> {
        let (client, each) = (u64::from(client), self.keys_each());
        let fill = |start: u64| {
            let end = (start + FILLED_AT_ONCE).min((client + 1) * each);
            self.call(
                "Fill",
                [&self.prefix, &start.to_string(), &end.to_string(), &self.size.to_string()],
            )
        };
        match self.args.workload {
            Workload::Transfer => {
                vec![self.call("CreateAsset", [&self.key(client), "blue", "1", "maker", "1"])]
            }
            Workload::ReadWrite => {
                let own = client * each..(client + 1) * each;
                own.step_by(FILLED_AT_ONCE as usize).map(fill).collect()
            }
            _ => Vec::new(),
        }
    }

    /// The run's transaction of this number, sent by this client.
    pub fn transaction(&self, client: u32, number: u64) -> Call {
        let (client, each) = (u64::from(client), self.keys_each());
        match self.args.workload {
            Workload::Transfer => {
                self.call("TransferAsset", [&self.key(client), &format!("owner{number}")])
            }
            Workload::ReadWrite => {
                let key = self.key(client * each + scattered(number) % each);
                self.call("Replace", [&key, self.value(number)])
            }
            Workload::Accounts => {
                let accounts = self.args.keys.max(2);
                let from = scattered(number) % accounts;
                let to = (from + 1 + scattered(!number) % (accounts - 1)) % accounts;
                self.call("Move", [&self.key(from), &self.key(to), "1"])
            }
            Workload::Counters => self.call("Add", [&self.key(number % self.args.keys), "1"]),
            Workload::Private => self
                .call("PutPrivate", [&self.args.collection, &self.key(number)])
                .with_transient("value", self.value(number).to_owned()),
            Workload::Put | Workload::Large | Workload::Channels | Workload::Order => {
                self.call(&self.args.function, [&self.key(number), self.value(number)])
            }
        }
    }

    fn value(&self, number: u64) -> &str {
        &self.letters[(scattered(number) % VALUES) as usize..][..self.size]
    }

    fn keys_each(&self) -> u64 {
        self.args.keys.div_ceil(self.clients)
    }

    fn key(&self, number: u64) -> String {
        format!("{}{number}", self.prefix)
    }

    fn call<const N: usize>(&self, function: &str, args: [&str; N]) -> Call {
        Call::new(&self.chaincode, function, args)
    }
}

/// A number that looks random, and is the same in every run.
fn scattered(number: u64) -> u64 {
    use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
    BuildHasherDefault::<DefaultHasher>::new().hash_one(number)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn a_client_reads_only_keys_that_it_has_filled() {
        let (function, collection) = Default::default();
        let workload = Workload::ReadWrite;
        let args = WorkloadArgs { workload, value_size: None, function, keys: 7000, collection };
        let calls = Calls::new(args, "asset".to_owned(), 3, 1);
        let text = |call: &Call, at: usize| String::from_utf8(call.args[at].to_vec()).unwrap();
        let mut all = BTreeSet::new();
        for client in 0..3 {
            let mut own = BTreeSet::new();
            for fill in calls.preparation(client) {
                let [start, end] = [2, 3].map(|at| text(&fill, at).parse::<u64>().unwrap());
                own.extend((start..end).map(|number| format!("{}{number}", text(&fill, 1))));
            }
            assert!((0..500).all(|n| own.contains(&text(&calls.transaction(client, n), 1))));
            assert!(all.is_disjoint(&own));
            all.extend(own);
        }
        assert_eq!(all.len(), 7002);
    }
}
