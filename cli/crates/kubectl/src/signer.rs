//! A key at a group's signer, reached through the API server.

use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use weft_crypto::reference::KeyReference;
use weft_crypto::{KeyError, PrivateKey, Scheme, SignError, Signer};
use weft_objects::group::labels_of;
use weft_objects::names::{Group, component, label, port};
use weft_objects::resources::labels::{self, label_of};

use super::context::Context;
use super::error::ClusterError;
use super::forward::Forward;
use super::pods;

/// The port stays open as long as the key is used.
struct Forwarded {
    key: PrivateKey,
    _forward: Forward,
}

/// Opens a port to a ready pod of the group's signer.
///
/// # Errors
/// [`ClusterError::NoSigner`], and those of [`Forward::open`].
pub(super) async fn forward(context: &Context, group: &Group) -> Result<Forward, ClusterError> {
    let (Group::Ordering(instance) | Group::Organization(instance)) = group;
    let serves = |pod: &&Pod| {
        label_of(*pod, label::COMPONENT) == Some(component::SIGNER)
            && label_of(*pod, label::INSTANCE) == Some(labels::value(instance).as_str())
            && label_of(*pod, label::ORGANIZATION).is_some() == labels_of(group).0.is_some()
            && pods::is_ready(pod)
    };
    let all = pods::ours(context).await?;
    let pod = all.iter().find(serves).ok_or_else(|| ClusterError::NoSigner(group.signer()))?;
    Forward::open(context, &pod.name_any(), port::SIGNER).await
}

/// The key of a reference, behind that port.
///
/// # Errors
/// [`KeyError::Holder`] when the reference is unusable.
pub(super) fn key(reference: KeyReference, forward: Forward) -> Result<PrivateKey, KeyError> {
    let key = weft_keystore::open_reference(&reference, &forward.address())?;
    Ok(PrivateKey::held_by(Forwarded { key, _forward: forward }, reference.public))
}

impl Signer for Forwarded {
    fn sign(&self, scheme: Scheme, message: &[u8]) -> Result<Vec<u8>, SignError> {
        self.key.sign_as(scheme, message)
    }
}
