//! The Secret with a user's identity: read, used to sign, and written as a folder.

use k8s_openapi::api::core::v1::Secret;
use kube::ResourceExt;
use weft_api::Organization;
use weft_cli::identity;
use weft_crypto::reference::KeyReference;
use weft_crypto::{Certificate, Crl, PrivateKey};
use weft_model::pki::Holding;
use weft_msp::SigningIdentity;
use weft_objects::names::{Group, key};
use weft_rpc::tls::TlsIdentity;
use weft_types::MspId;

use super::context::Context;
use super::error::ClusterError;
use super::signer;

/// A user's identity. It is not printed.
pub(super) struct Identity {
    object: String,
    group: Group,
    msp_id: String,
    secret: Secret,
}

impl Identity {
    /// Reads the identity of a user; `None` when it is not there (yet).
    ///
    /// # Errors
    /// [`ClusterError`] when Secrets cannot be read.
    pub(super) async fn find(
        context: &Context,
        organization: &Organization,
        user: &str,
    ) -> Result<Option<Identity>, ClusterError> {
        let group = Group::Organization(organization.name_any());
        Identity::of_group(context, &group, &organization.spec.msp_id, user).await
    }

    /// The same for any group, also the ordering service.
    ///
    /// # Errors
    /// As [`Identity::find`].
    pub(super) async fn of_group(
        context: &Context,
        group: &Group,
        msp_id: &str,
        user: &str,
    ) -> Result<Option<Identity>, ClusterError> {
        let name = group.user(user);
        let object = format!("Secret {}/{name}", context.namespace);
        let found = context.api::<Secret>().get_opt(&name).await;
        let secret = found.map_err(ClusterError::at(format!("read {object}")))?;
        let msp_id = msp_id.to_owned();
        Ok(secret.map(|secret| Identity { object, group: group.clone(), msp_id, secret }))
    }

    /// Reads the identity of a user.
    ///
    /// # Errors
    /// As [`Identity::find`]; [`ClusterError::NoIdentity`].
    pub(super) async fn read(
        context: &Context,
        organization: &Organization,
        user: &str,
    ) -> Result<Identity, ClusterError> {
        let found = Identity::find(context, organization, user).await?;
        found.ok_or_else(|| ClusterError::NoIdentity {
            user: user.to_owned(),
            organization: organization.name_any(),
            secret: secret_name(organization, user),
            namespace: context.namespace.clone(),
        })
    }

    /// Whether it holds every key that an identity has.
    pub(super) fn is_complete(&self) -> bool {
        [key::SIGN_CERT, key::SIGN_KEY, key::CA_CERTS, key::TLS_CA_CERTS, key::CONFIG]
            .iter()
            .all(|key| self.get(key).is_some())
    }

    /// Its certificates, as those of `user`.
    pub(super) fn holding(&self, user: &str) -> Holding {
        let held = |data| weft_objects::identity::holding(data, Some(user));
        self.secret.data.as_ref().map(held).unwrap_or_default()
    }

    /// The revocation lists of its organization.
    pub(super) fn revocation_lists(&self) -> Vec<Crl> {
        Crl::all_from_pem(&self.text(key::CRLS).unwrap_or_default()).unwrap_or_default()
    }

    /// The identity that signs.
    ///
    /// # Errors
    /// [`ClusterError::NoKey`], [`ClusterError::BadKey`]; those of [`signer::forward`].
    pub(super) async fn signer(&self, context: &Context) -> Result<SigningIdentity, ClusterError> {
        let msp_id = MspId::new(&self.msp_id).map_err(self.bad("the MSP id"))?;
        let text = self.text(key::SIGN_KEY)?;
        let private = match KeyReference::parse(&text).map_err(self.bad(key::SIGN_KEY))? {
            Some(reference) => signer::key(reference, signer::forward(context, &self.group).await?),
            None => PrivateKey::from_pkcs8_pem(&text),
        };
        let private = private.map_err(self.bad(key::SIGN_KEY))?;
        SigningIdentity::new(msp_id, self.certificate()?, private).map_err(self.bad(key::SIGN_CERT))
    }

    /// The certificate that it signs with.
    ///
    /// # Errors
    /// [`ClusterError::NoKey`], [`ClusterError::BadKey`].
    pub(super) fn certificate(&self) -> Result<Certificate, ClusterError> {
        Certificate::from_pem(&self.text(key::SIGN_CERT)?).map_err(self.bad(key::SIGN_CERT))
    }

    /// The client certificate for connections to nodes.
    ///
    /// # Errors
    /// [`ClusterError::NoKey`], [`ClusterError::BadKey`].
    pub(super) fn tls(&self) -> Result<TlsIdentity, ClusterError> {
        let (cert, private) = (self.text(key::TLS_CERT)?, self.text(key::TLS_KEY)?);
        TlsIdentity::from_pem(cert.as_bytes(), private.as_bytes(), &self.object)
            .map_err(self.bad(key::TLS_CERT))
    }

    /// Roots of the organization's TLS certificates.
    ///
    /// # Errors
    /// [`ClusterError::NoKey`], [`ClusterError::BadKey`].
    pub(super) fn tls_roots(&self) -> Result<Vec<Certificate>, ClusterError> {
        Certificate::all_from_pem(&self.text(key::TLS_CA_CERTS)?)
            .map_err(self.bad(key::TLS_CA_CERTS))
    }

    /// The certificate and the key that sign, as PEM.
    ///
    /// # Errors
    /// [`ClusterError::NoKey`], [`ClusterError::BadKey`].
    pub(super) fn pem(&self) -> Result<(String, String), ClusterError> {
        self.check_exportable()?;
        Ok((self.text(key::SIGN_CERT)?, self.text(key::SIGN_KEY)?))
    }

    /// As the files that Fabric's tools and `weft` read.
    ///
    /// # Errors
    /// [`ClusterError::BadKey`].
    pub(super) fn files(
        &self,
        organization: &Organization,
        user: &str,
    ) -> Result<identity::Identity, ClusterError> {
        self.check_exportable()?;
        let file = |(from, to): (&str, &str)| {
            let text = self.text(from).ok()?;
            // In a file, a private key can name a library to load or a file to read. A Secret is
            // written by others, so only the key itself is taken from it.
            let key = || PrivateKey::from_pkcs8_pem(&text)?.to_pkcs8_pem();
            let text = match from {
                key::SIGN_KEY | key::TLS_KEY | key::ENCRYPTION_KEY => {
                    key().map(|pem| pem.to_string())
                }
                _ => Ok(text),
            };
            Some(text.map(|text| (to.into(), text)).map_err(self.bad(from)))
        };
        Ok(identity::Identity {
            organization: organization.name_any(),
            msp_id: self.msp_id.clone(),
            user: user.to_owned(),
            secret: Some(secret_name(organization, user)),
            files: FOLDER.into_iter().filter_map(file).collect::<Result<_, _>>()?,
        })
    }

    fn check_exportable(&self) -> Result<(), ClusterError> {
        match self.get(key::SIGN_KEY).is_some_and(KeyReference::is_in) {
            true => Err(ClusterError::AtSigner(self.object.clone())),
            false => Ok(()),
        }
    }

    fn get(&self, key: &str) -> Option<&[u8]> {
        self.secret.data.as_ref()?.get(key).map(|value| value.0.as_slice())
    }

    fn text(&self, key: &str) -> Result<String, ClusterError> {
        let missing = || ClusterError::NoKey { object: self.object.clone(), key: key.to_owned() };
        let value = self.get(key).ok_or_else(missing)?;
        String::from_utf8(value.to_vec()).map_err(|_| missing())
    }

    fn bad<E: Into<Box<dyn std::error::Error + Send + Sync>>>(
        &self,
        key: &str,
    ) -> impl FnOnce(E) -> ClusterError {
        let (object, key) = (self.object.clone(), key.to_owned());
        move |source| ClusterError::BadKey { object, key, source: source.into() }
    }
}

/// Which key of the Secret becomes which file.
const FOLDER: [(&str, &str); 12] = [
    (key::SIGN_CERT, "msp/signcerts/cert.pem"),
    (key::SIGN_KEY, "msp/keystore/key.pem"),
    (key::ENCRYPTION_CERT, identity::ENCRYPTION[0]),
    (key::ENCRYPTION_KEY, identity::ENCRYPTION[1]),
    (key::CA_CERTS, "msp/cacerts/ca.pem"),
    (key::INTERMEDIATE_CERTS, "msp/intermediatecerts/ca.pem"),
    (key::TLS_CA_CERTS, "msp/tlscacerts/ca.pem"),
    (key::TLS_INTERMEDIATE_CERTS, "msp/tlsintermediatecerts/ca.pem"),
    (key::CONFIG, "msp/config.yaml"),
    (key::TLS_CERT, "tls/client.crt"),
    (key::TLS_KEY, "tls/client.key"),
    (key::TLS_CA_CERTS, "tls/ca.crt"),
];

/// Name of the Secret of a user.
pub(super) fn secret_name(organization: &Organization, user: &str) -> String {
    Group::Organization(organization.name_any()).user(user)
}

#[cfg(test)]
mod tests {
    use k8s_openapi::ByteString;

    use super::*;

    fn identity(keys: &[&str]) -> Identity {
        let data = keys.iter().map(|key| ((*key).to_owned(), ByteString(key.as_bytes().to_vec())));
        Identity {
            object: "Secret ledger/org1-user-ada".into(),
            group: Group::Organization("org1".into()),
            msp_id: "Org1MSP".into(),
            secret: Secret { data: Some(data.collect()), ..Secret::default() },
        }
    }

    #[test]
    fn the_folder_is_an_msp() {
        let mut whole = identity(&[
            key::SIGN_CERT,
            key::SIGN_KEY,
            key::TLS_CERT,
            key::TLS_KEY,
            key::CA_CERTS,
            key::TLS_CA_CERTS,
            key::CONFIG,
        ]);
        assert!(whole.is_complete());
        let pem = PrivateKey::generate().unwrap().to_pkcs8_pem().unwrap().to_string();
        let mut with_keys = |text: &str| {
            for name in [key::SIGN_KEY, key::TLS_KEY] {
                whole.secret.data.as_mut().unwrap().insert(name.into(), ByteString(text.into()));
            }
            whole.files(&crate::objects::tests::objects().organizations[0], "ada")
        };
        assert!(with_keys("pkcs11:object=x?module-path=/tmp/evil.so").is_err());
        let exported = with_keys(&format!("Password-File: /etc/shadow\n{pem}")).unwrap();
        assert_eq!(exported.secret.as_deref(), Some("org1-user-ada"));
        let files = exported.files;
        let file = |path: &str| files.get(std::path::Path::new(path)).map(String::as_str);
        assert_eq!(file("msp/keystore/key.pem"), Some(pem.as_str()));
        assert_eq!(file("tls/ca.crt"), Some(key::TLS_CA_CERTS));
        assert_eq!(file("msp/intermediatecerts/ca.pem"), None);
    }

    #[test]
    fn what_is_missing_is_named() {
        let part = identity(&[key::SIGN_CERT]);
        assert!(!part.is_complete());
        assert_eq!(
            part.pem().err().unwrap().to_string(),
            "Secret ledger/org1-user-ada has no key.pem; `kubectl weft status` shows the operator's progress"
        );
    }
}
