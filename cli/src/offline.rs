//! `weft tx prepare | sign | submit`: a transaction of a key that is on a machine without a network.
//!
//! Its creator signs twice, the proposal and then the endorsed transaction. So one file goes to that
//! machine and back two times. The machine shows what it reads in the very bytes that it signs.

use std::path::{Path, PathBuf};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use clap::Subcommand;
use prost::Message as _;
use serde::{Deserialize, Serialize};
use weft_base::format::{Format, JsonError};
use weft_client::inspect;
use weft_crypto::Certificate;
use weft_protos::common::Envelope;
use weft_protos::msp::SerializedIdentity;
use weft_protos::peer::{ChaincodeProposalPayload, Proposal, SignedProposal};
use weft_types::proposal::ParsedProposal;
use weft_types::{ParsedHeader, ParsedPayload};

use crate::answer::{CommandError, load, put, save};
use crate::call::{Reached, Wanted};
use crate::exports::hide_file_from_git;
use crate::invoke::{self, CallArgs};

const FORMAT: Format = Format::new("the offline transaction", 1);

/// The steps of signing offline: prepare, sign, submit, sign, submit.
#[derive(Debug, Subcommand)]
pub enum OfflineCommand {
    /// Write the proposal of a call to a file, unsigned.
    Prepare {
        /// The certificate of the key that will sign.
        #[arg(long, value_name = "FILE")]
        cert: PathBuf,
        /// The file.
        #[arg(long, value_name = "FILE")]
        out: PathBuf,
        /// The call.
        #[command(flatten)]
        call: CallArgs,
    },
    /// Show what a file asks to be signed, and with a key sign it. Needs no network.
    Sign {
        /// The file.
        file: PathBuf,
        /// The key, or a file with the URI of one in a token.
        #[arg(long, value_name = "FILE")]
        key: Option<PathBuf>,
    },
    /// Send a signed file: a proposal returns in it as the transaction to sign, which is committed.
    Submit {
        /// The file.
        file: PathBuf,
    },
}

/// The file. Bytes are in base64. Version 1 is not stated, because the machine that signs may have a
/// released `weft`, which refuses unknown fields.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Pending {
    stage: Stage,
    message: String,
    signature: Option<String>,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
enum Stage {
    Proposal { endorsers: Vec<String> },
    Transaction,
}

/// What a file's message says.
struct Contents {
    message: Bytes,
    header: ParsedHeader,
    creator: SerializedIdentity,
    text: String,
}

impl Pending {
    fn unsigned(stage: Stage, message: &[u8]) -> Self {
        Self { stage, message: STANDARD.encode(message), signature: None }
    }

    fn read(path: &Path) -> Result<(Self, Contents), CommandError> {
        let pending: Self = FORMAT.read_json(&load(path)?).map_err(|error| match error {
            JsonError::Format(newer) => format!("failed to read {}: {newer}", path.display()),
            JsonError::Shape(error) => {
                format!("{} is not from `weft tx prepare`: {error}", path.display())
            }
        })?;
        // The readers want some signature.
        let (message, signature) =
            (Bytes::from(STANDARD.decode(&pending.message)?), Bytes::from_static(b"none"));
        let (header, text) = match pending.stage {
            Stage::Proposal { .. } => {
                let signed = SignedProposal { proposal_bytes: message.clone(), signature };
                let proposal = ParsedProposal::parse(signed)?;
                (proposal.header.clone(), describe(&proposal))
            }
            Stage::Transaction => {
                let envelope = Envelope { payload: message.clone(), signature }.encode_to_vec();
                (
                    ParsedPayload::parse(message.clone())?.header,
                    inspect::envelope(envelope.into())?.to_string(),
                )
            }
        };
        let creator = SerializedIdentity::decode(header.signature_header.creator.clone())?;
        Ok((pending, Contents { message, header, creator, text }))
    }

    fn has_transient_data(&self) -> Result<bool, CommandError> {
        let Stage::Proposal { .. } = self.stage else { return Ok(false) };
        let proposal = Proposal::decode(Bytes::from(STANDARD.decode(&self.message)?))?;
        Ok(!ChaincodeProposalPayload::decode(proposal.payload)?.transient_map.is_empty())
    }

    /// Transient data is kept from other users and from Git. The packer knows the file by its fields.
    fn write(&self, path: &Path, next: &str) -> Result<(), CommandError> {
        if self.has_transient_data()? {
            hide_file_from_git(path)?;
        }
        save(path, &serde_json::to_vec_pretty(&FORMAT.stamp_after_first(self))?, false)?;
        eprintln!("next: weft tx {next} {}", path.display());
        Ok(())
    }
}

fn describe(
    ParsedProposal { tx_id, header, chaincode, input, transient, .. }: &ParsedProposal,
) -> String {
    let args: Vec<_> = input.args.iter().map(|arg| String::from_utf8_lossy(arg)).collect();
    let channel = &header.channel_header.channel_id;
    format!(
        "proposal {tx_id}\n  channel    {channel:?}\n  call       {chaincode:?} {args:?}\n  transient  {transient:?}\n"
    )
}

/// Takes one step. `reach` finds a peer, and a user who may ask it for the commit's status.
///
/// # Errors
/// Those of the file, the key or the peer.
pub async fn run(
    command: OfflineCommand,
    reach: impl AsyncFnOnce(&Wanted) -> Result<Reached, CommandError>,
) -> Result<(), CommandError> {
    match command {
        OfflineCommand::Prepare { cert, out, call } => {
            let id_bytes = Certificate::from_pem(&String::from_utf8(load(&cert)?)?)?.pem().into();
            let (reached, call) = invoke::prepare(call, reach).await?;
            let creator =
                SerializedIdentity { mspid: reached.signer.msp_id().to_string(), id_bytes };
            let stage = Stage::Proposal { endorsers: call.organizations.clone() };
            let gateway = reached.gateway();
            let suite = gateway.suite().await.map_err(|error| reached.error(error))?;
            let built = gateway.proposal(call)?.build(suite, creator.encode_to_vec().into());
            Pending::unsigned(stage, &built.proposal.encode_to_vec()).write(&out, "sign --key KEY")
        }
        OfflineCommand::Sign { file, key } => sign(&file, key),
        OfflineCommand::Submit { file } => submit(&file, reach).await,
    }
}

fn sign(file: &Path, key: Option<PathBuf>) -> Result<(), CommandError> {
    let (pending, Contents { message, creator, text, .. }) = Pending::read(file)?;
    put(&text)?;
    let Some(key) = key.as_deref().map(weft_keystore::open).transpose()? else { return Ok(()) };
    let certificate = Certificate::from_channel_pem(&creator.id_bytes)?;
    if certificate.public_key() != key.public_key() {
        return Err(format!("this is not the key of {:?}", certificate.subject_text()).into());
    }
    Pending { signature: Some(STANDARD.encode(key.sign(&message)?)), ..pending }
        .write(file, "submit")
}

async fn submit(
    file: &Path,
    reach: impl AsyncFnOnce(&Wanted) -> Result<Reached, CommandError>,
) -> Result<(), CommandError> {
    let (pending, Contents { message, header, creator, .. }) = Pending::read(file)?;
    let signature = STANDARD
        .decode(pending.signature.ok_or("it is not signed yet: run `weft tx sign`")?)?
        .into();
    let channel = Some(header.channel_header.channel_id.clone());
    let reached = reach(&Wanted { org: Some(creator.mspid), channel, ..Wanted::default() }).await?;
    let (gateway, id) = (reached.gateway(), header.check_tx_id(header.suite()?)?);
    let failed = |error| reached.error(error);
    if let Stage::Proposal { endorsers } = pending.stage {
        let prepared = gateway
            .prepare(SignedProposal { proposal_bytes: message, signature }, &id, endorsers)
            .await;
        return Pending::unsigned(Stage::Transaction, &prepared.map_err(failed)?.payload)
            .write(file, "sign --key KEY");
    }
    let envelope = Envelope { payload: message, signature };
    reached.commit(envelope, &id).await?;
    eprintln!("committed {id}");
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_newer_file_is_not_signed() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("tx.json");
        std::fs::write(&file, r#"{"version": 2, "writtenBy": "9.0.0", "steps": []}"#).unwrap();
        let error = sign(&file, None).unwrap_err().to_string();
        assert!(error.contains("tx.json") && error.contains("use Weft 9.0.0"), "{error}");
    }

    #[test]
    fn transient_data_reaches_neither_git_nor_a_package() {
        let project = tempfile::tempdir().unwrap();
        let at = |name: &str| project.path().join(name);
        std::fs::create_dir(at(".git")).unwrap();
        std::fs::write(at("package.json"), "{}").unwrap();
        let plain = ChaincodeProposalPayload { input: "Put".into(), ..Default::default() };
        let mut secret = plain.clone();
        secret.transient_map.insert("value".to_owned(), "4711".into());
        for (name, payload) in [("plain.json", plain), ("secret.json", secret)] {
            let payload = payload.encode_to_vec().into();
            let proposal = Proposal { header: vec![7; 900].into(), payload, ..Default::default() };
            let stage = Stage::Proposal { endorsers: Vec::new() };
            Pending::unsigned(stage, &proposal.encode_to_vec()).write(&at(name), "sign").unwrap();
        }
        assert_eq!(std::fs::read_to_string(at(".gitignore")).unwrap(), "/secret.json\n");
        let packed = weft_builder::Source::read(project.path(), &[], false).unwrap().files();
        assert_eq!(packed, ["package.json", "plain.json"].map(Path::new));
    }
}
