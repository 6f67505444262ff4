//! `lscc`: what clients of the older lifecycle ask, answered from the definitions and packages of
//! `_lifecycle`. It changes nothing (Fabric: core/scc/lscc, of 2.5).
//!
//! # Where this differs from Fabric
//!
//! - Fabric's peers list what the older lifecycle has installed and defined, which is nothing on a channel
//!   that never used it.
//! - Contracts cannot call it; they ask `_lifecycle`.

use std::collections::BTreeMap;

use bytes::Bytes;
use prost::Message;
use weft_base::report;
use weft_config::Bundle;
use weft_protos::cause::Cause;
use weft_protos::common::SignaturePolicyEnvelope;
use weft_protos::peer::{ChaincodeData, ChaincodeInfo, ChaincodeQueryResponse};
use weft_validation::lifecycle::{Definition, definition, definitions};

use super::reply::{Failure, Reply, error, success};
use super::{Named, SystemCall, SystemChaincodes};

/// A function, under any of its names.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Function {
    Install,
    Deploy,
    Exists,
    Data,
    DeploymentSpec,
    Collections,
    Defined,
    Installed,
}

impl Function {
    fn named(name: &str) -> Option<Self> {
        Some(match name {
            "install" => Self::Install,
            "deploy" | "upgrade" => Self::Deploy,
            "getid" | "ChaincodeExists" => Self::Exists,
            "getccdata" | "GetChaincodeData" => Self::Data,
            "getdepspec" | "GetDeploymentSpec" => Self::DeploymentSpec,
            "getcollectionsconfig" | "GetCollectionsConfig" => Self::Collections,
            "getchaincodes" | "GetChaincodes" => Self::Defined,
            "getinstalledchaincodes" | "GetInstalledChaincodes" => Self::Installed,
            _ => return None,
        })
    }

    /// The resource that a caller must have access to.
    fn resource(self) -> &'static str {
        match self {
            Self::Install | Self::Deploy => "lscc/Install",
            Self::Exists => "lscc/ChaincodeExists",
            Self::Data => "lscc/GetChaincodeData",
            Self::DeploymentSpec => "lscc/GetDeploymentSpec",
            Self::Collections => "lscc/GetCollectionsConfig",
            Self::Defined => "lscc/GetInstantiatedChaincodes",
            Self::Installed => "lscc/GetInstalledChaincodes",
        }
    }

    /// Whether a call has the right number of arguments, the function's name included.
    fn takes(self, arguments: usize) -> bool {
        match self {
            Self::Install => arguments >= 2,
            Self::Deploy => arguments >= 3,
            Self::Exists | Self::Data | Self::DeploymentSpec => arguments == 3,
            Self::Collections => arguments == 2,
            Self::Defined | Self::Installed => arguments == 1,
        }
    }
}

impl SystemChaincodes {
    pub(super) async fn lscc(&self, call: &SystemCall<'_>) -> Reply {
        let (name, count) = (call.function(), call.args.len());
        let Some(function) = Function::named(&name).filter(|_| count > 0) else {
            return error(match count {
                0 => "invalid number of arguments to lscc: 0".to_owned(),
                _ => format!("invalid function to lscc: {name}"),
            });
        };
        if !function.takes(count) {
            return error(format!("invalid number of arguments to lscc: {count}"));
        }
        match function {
            Function::Install | Function::Deploy => error(format!(
                "lscc is read-only, {name} is not supported: install, approve and commit the \
                 chaincode with _lifecycle (peer lifecycle chaincode)"
            )),
            Function::Installed => self.installed_packages(call, function).await,
            Function::Exists | Function::Data | Function::DeploymentSpec => {
                let channel = call.text(1).unwrap_or_default();
                self.on_channel(call, function, &channel).await
            }
            Function::Collections | Function::Defined => {
                let channel = call.channel.map(|bundle| bundle.channel_id().to_string());
                self.on_channel(call, function, &channel.unwrap_or_default()).await
            }
        }
    }

    async fn on_channel(&self, call: &SystemCall<'_>, function: Function, channel: &str) -> Reply {
        let denied = |reason: String| {
            let message = format!("access denied for [{}][{channel}]: {reason}", call.function());
            error(Failure::new(Cause::Denied, message))
        };
        let Some(Named { bundle, stored }) = self.named(channel) else {
            return denied(format!("channel '{channel}' not found"));
        };
        if let Err(refused) = self.check_resource(call, function.resource(), Some(&bundle)) {
            return denied(refused.to_string());
        }
        let chaincode = call.args.last().map(|name| String::from_utf8_lossy(name));
        let chaincode = chaincode.unwrap_or_default();
        let answer = stored.run(|channel| {
            let state = channel.ledger().state();
            if function == Function::Defined {
                let all = definitions(&state).map_err(|failed| report(&failed))?;
                return Ok(listed(all.iter().map(defined)));
            }
            let found = definition(&state, &chaincode).map_err(|failed| report(&failed))?;
            answer(function, &chaincode, found, &bundle)
        });
        answer.await.map_or_else(error, success)
    }

    /// The chaincodes that installed packages run, and the packages that run none, by their labels.
    async fn installed_packages(&self, call: &SystemCall<'_>, function: Function) -> Reply {
        if let Err(denied) = self.check_resource(call, function.resource(), None) {
            return error(Failure::denied(
                &denied,
                format!("access denied for [{}]: {denied}", call.function()),
            ));
        }
        let mut all = BTreeMap::new();
        for package in self.installed.query_all().await.installed_chaincodes {
            let hash = package.package_id.rsplit(':').next().unwrap_or_default();
            let id = Bytes::from(hex::decode(hash).unwrap_or_default());
            let used = package.references.into_values().flat_map(|of| of.chaincodes);
            let mut used: Vec<_> = used.map(|one| (one.name, one.version)).collect();
            if used.is_empty() {
                used.push((package.label, String::new()));
            }
            all.extend(used.into_iter().map(|named| (named, id.clone())));
        }
        let info =
            |((name, version), id)| ChaincodeInfo { name, version, id, ..Default::default() };
        success(listed(all.into_iter().map(info)))
    }
}

fn listed(chaincodes: impl Iterator<Item = ChaincodeInfo>) -> Vec<u8> {
    ChaincodeQueryResponse { chaincodes: chaincodes.collect() }.encode_to_vec()
}

fn defined(definition: &Definition) -> ChaincodeInfo {
    ChaincodeInfo {
        name: definition.name.clone(),
        version: definition.version().to_owned(),
        escc: definition.parameters.endorsement_plugin.clone(),
        vscc: definition.parameters.validation_plugin.clone(),
        ..Default::default()
    }
}

fn answer(
    function: Function,
    chaincode: &str,
    found: Option<Definition>,
    bundle: &Bundle,
) -> Result<Vec<u8>, String> {
    let found = found.ok_or_else(|| format!("could not find chaincode with name '{chaincode}'"))?;
    match function {
        Function::Data => Ok(data(found, bundle).encode_to_vec()),
        Function::Collections if found.parameters.collections.config.is_empty() => {
            Err(format!("collections config not defined for chaincode {chaincode}"))
        }
        Function::Collections => Ok(found.parameters.collections.encode_to_vec()),
        Function::DeploymentSpec => Err(format!(
            "chaincode {chaincode} has no deployment spec: get its package with \
             _lifecycle/GetInstalledChaincodePackage"
        )),
        _ => Ok(found.name.into_bytes()),
    }
}

/// A definition in the form of the older lifecycle.
fn data(found: Definition, bundle: &Bundle) -> ChaincodeData {
    let id = format!("{}:{}", found.name, found.version());
    ChaincodeData {
        policy: signature_policy(&found, bundle),
        id: bundle.suite().hash(id.as_bytes()).into(),
        name: found.name,
        version: found.parameters.version,
        escc: found.parameters.endorsement_plugin,
        vscc: found.parameters.validation_plugin,
        ..Default::default()
    }
}

/// The endorsement policy, where signatures can express it.
fn signature_policy(found: &Definition, bundle: &Bundle) -> Option<SignaturePolicyEnvelope> {
    let policy = found.policy().ok()?.resolve(&found.name, bundle.policies()).ok()?;
    policy.to_envelope().ok()
}
