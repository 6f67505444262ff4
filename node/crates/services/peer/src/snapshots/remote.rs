//! Another peer's snapshot, read in parts in the name of this peer. No copy of it touches the disk.

use std::collections::VecDeque;
use std::error::Error;
use std::io::{self, Read};
use std::time::Duration;

use bytes::{Buf as _, Bytes};
use prost::Message as _;
use tokio::runtime::Handle;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::task::AbortOnDropHandle;
use tonic::transport::Channel as Transport;
use weft_crypto::Suite;
use weft_endorsing::syscc::QSCC;
use weft_msp::CurrentIdentity;
use weft_protos::names::READ_SNAPSHOT;
use weft_protos::peer::Response;
use weft_protos::peer::endorser_client::EndorserClient;
use weft_protos::snapshots::{JoinRequest, ReadRequest};
use weft_rpc::clock;
use weft_rpc::connect::{Connector, Endpoint, explain};
use weft_rpc::tls::certificates_from_pem;
use weft_snapshot::{Snapshot, SnapshotError, Source};
use weft_types::proposal::ProposalSpec;
use weft_types::{BlockNumber, ChannelId};

/// The longest wait for one part, with all attempts. It outlasts a restart of the other peer.
const PATIENCE: Duration = Duration::from_secs(20);
const PAUSE: Duration = Duration::from_millis(500);
/// Parts that are requested at once. They fill the connection's window.
const MAX_REQUESTS: usize = 4;
/// After a longer wait for a part the link is the limit, and parts would only share it.
const SLOW_PART: Duration = Duration::from_secs(2);

type Failure = Box<dyn Error + Send + Sync>;

/// Opens the snapshot that an administrator has named, if it has the hashes that they expect.
pub(crate) async fn open_remote(
    request: &JoinRequest,
    connector: &Connector,
    identity: CurrentIdentity,
) -> Result<Snapshot, Failure> {
    let expected = request.snapshot.as_ref().ok_or("the request names no snapshot")?;
    let mut roots = Vec::new();
    for pem in &request.tls_roots {
        roots.extend(certificates_from_pem(pem, "the request")?);
    }
    let remote = Remote {
        channel: ChannelId::new(&request.channel)?,
        suite: Suite::with_hash(&request.hash_algorithm).ok_or("unknown hash algorithm")?,
        block: expected.block,
        size: expected.size,
        transport: connector.connect(&Endpoint::with_roots(&request.address, roots)).await?,
        identity,
        runtime: Handle::current(),
    };
    let snapshot = tokio::task::spawn_blocking(|| Snapshot::open(remote)).await??;
    let found = snapshot.metadata();
    let is_expected = found.hash == expected.hash[..]
        && found.commit_hash.map(Bytes::from).unwrap_or_default() == expected.commit_hash
        && found.channel.as_str() == request.channel;
    if !is_expected {
        return Err(SnapshotError::Refused("it has other hashes than were named".to_owned()).into());
    }
    Ok(snapshot)
}

#[derive(Clone)]
struct Remote {
    transport: Transport,
    identity: CurrentIdentity,
    channel: ChannelId,
    suite: Suite,
    block: BlockNumber,
    /// The size of all files. A peer that sends without end cannot fill the disk.
    size: u64,
    runtime: Handle,
}

impl Remote {
    async fn part(&self, request: &ReadRequest) -> Result<Bytes, Failure> {
        let mut last_failure = Failure::from("the other peer does not answer");
        let attempts = async {
            loop {
                match self.call(request).await {
                    Ok(response) => return response,
                    Err(failure) => last_failure = failure,
                }
                sleep(PAUSE).await;
            }
        };
        match timeout(PATIENCE, attempts).await {
            Ok(response) if response.status == 200 => Ok(response.payload),
            Ok(response) => Err(format!("the other peer says: {:.500}", response.message).into()),
            Err(_) => Err(last_failure),
        }
    }

    async fn call(&self, request: &ReadRequest) -> Result<Response, Failure> {
        let spec = ProposalSpec {
            channel_id: Some(self.channel.clone()),
            chaincode: QSCC.to_owned(),
            args: vec![
                READ_SNAPSHOT.into(),
                self.channel.to_string().into(),
                request.encode_to_vec().into(),
            ],
            transient: Default::default(),
            is_init: false,
            timestamp: clock::now(),
            nonce: weft_crypto::random_bytes()?,
        };
        let proposal = spec.sign(self.suite, &*self.identity.current())?.signed;
        let answer = EndorserClient::new(self.transport.clone()).process_proposal(proposal).await;
        Ok(answer.map_err(|status| explain(&status))?.into_inner().response.unwrap_or_default())
    }
}

impl Source for Remote {
    fn open(&self, name: &str) -> io::Result<Box<dyn Read + '_>> {
        let next = ReadRequest { block: self.block, file: name.to_owned(), offset: 0 };
        let file = RemoteFile {
            remote: self,
            next,
            part: Bytes::new(),
            has_ended: false,
            requests: VecDeque::new(),
            window: 1,
            part_bytes: 0,
        };
        Ok(Box::new(file.take(self.size)))
    }
}

struct RemoteFile<'a> {
    remote: &'a Remote,
    next: ReadRequest,
    part: Bytes,
    has_ended: bool,
    /// The requests for the next parts, each with its offset.
    requests: VecDeque<(u64, AbortOnDropHandle<Result<Bytes, Failure>>)>,
    /// The number of requests to keep open.
    window: usize,
    /// The size of the last part, which the next ones are expected to have.
    part_bytes: u64,
}

impl RemoteFile<'_> {
    fn request_ahead(&mut self) {
        // A part had another size than expected.
        if self.requests.front().is_some_and(|(offset, _)| *offset != self.next.offset) {
            self.requests.clear();
        }
        while self.requests.len() < self.window {
            let last = self.requests.back();
            let offset = last.map_or(self.next.offset, |(offset, _)| offset + self.part_bytes);
            let request = ReadRequest { offset, ..self.next.clone() };
            let remote = self.remote.clone();
            let task = self.remote.runtime.spawn(async move { remote.part(&request).await });
            self.requests.push_back((offset, AbortOnDropHandle::new(task)));
        }
    }

    fn next_part(&mut self) -> Result<Bytes, Failure> {
        self.request_ahead();
        let (_, request) = self.requests.pop_front().ok_or("no part is requested")?;
        let began = Instant::now();
        let part = self.remote.runtime.block_on(request)??;
        // A shorter part is the last one, as a rule.
        let is_steady = part.len() as u64 == self.part_bytes && began.elapsed() < SLOW_PART;
        self.window = if is_steady { (self.window + 1).min(MAX_REQUESTS) } else { 1 };
        self.part_bytes = part.len() as u64;
        self.next.offset += self.part_bytes;
        Ok(part)
    }
}

impl Read for RemoteFile<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.part.is_empty() && !self.has_ended {
            self.part = self.next_part().map_err(io::Error::other)?;
            self.has_ended = self.part.is_empty();
        }
        (&mut self.part).reader().read(buffer)
    }
}
