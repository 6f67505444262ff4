//! The port and the certificates for the contracts that the peer starts.
//!
//! As in Fabric (core/chaincode/accesscontrol), a CA that exists only in the peer's memory issues a
//! certificate for each process. The port is on loopback and has its certificate from that CA too,
//! so these contracts depend neither on `chaincode.listen` nor on the names in the peer's
//! certificate.

use std::error::Error;
use std::sync::Arc;

use tonic::service::Routes;
use weft_blocking::blocking;
use weft_builder::{Built, Registration};
use weft_crypto::{
    CaProfile, CertificateAuthority, LeafProfile, LeafUsage, Name, PrivateKey, SubjectAltName,
    Timestamp, Validity,
};
use weft_rpc::listen::Security;
use weft_rpc::server::GrpcServer;
use weft_rpc::tls::{ReloadingTls, RootSet, TlsIdentity, certificates_from_pem};
use weft_settings::ClientAuth;

use crate::launcher::{Launcher, PrivatePort};
use crate::package::PackageId;
use crate::register::ChaincodeSupport;
use crate::shared::Shared;

const LOOPBACK: &str = "127.0.0.1";
/// What contracts dial. Node.js refuses an IP address as the name of a TLS server.
const HOST: &str = "localhost";
/// The CA's name, in its certificate and among the roots of `chaincode.listen`.
const CA_NAME: &str = "contracts started by the peer";
/// The certificates become useless when the peer exits, and must be valid until then, however the
/// clock is set: from 1970 to the date that RFC 5280 gives for "no expiration".
const ALWAYS: Validity = Validity {
    not_before: Timestamp::from_seconds(0),
    not_after: Timestamp::from_seconds(253_402_300_799),
};

type Failure = Box<dyn Error + Send + Sync>;

/// Issues the certificate of a new process, and names the port that it dials.
pub(crate) async fn issue(
    shared: &Arc<Shared>,
    launcher: &Launcher,
    id: &PackageId,
    built: &Built,
) -> Result<Registration, Failure> {
    let port = launcher.private_port.get_or_try_init(|| open_port(shared, launcher)).await?;
    let name = SubjectAltName::Uri(id.certificate_name());
    let (client_cert, client_key) = issue_leaf(&port.ca, "contract", name)?;
    let mut registration = Registration {
        package_id: id.clone(),
        peer_address: port.address.clone(),
        msp_id: launcher.msp_id.clone(),
        root_cert: port.ca.certificate().pem(),
        client_cert,
        client_key,
    };
    if let Some(public) = launcher.public_port.as_ref().filter(|_| built.language().is_none()) {
        let own = certificates_from_pem(registration.root_cert.as_bytes(), CA_NAME)?;
        public.client_roots.set(CA_NAME, own);
        let roots: std::io::Result<Vec<String>> =
            blocking(|| public.root_files.iter().map(std::fs::read_to_string).collect()).await;
        registration.root_cert = roots?.join("\n");
        registration.peer_address.clone_from(&public.address);
    }
    Ok(registration)
}

async fn open_port(shared: &Arc<Shared>, launcher: &Launcher) -> Result<PrivatePort, Failure> {
    let profile =
        CaProfile { name: Name::common(CA_NAME), validity: ALWAYS, max_path_len: Some(0) };
    let ca = CertificateAuthority::new_root(PrivateKey::generate()?, &profile)?;

    let (certificate, key) = issue_leaf(&ca, "peer", SubjectAltName::host(HOST))?;
    let identity = TlsIdentity::from_pem(certificate.as_bytes(), key.as_bytes(), CA_NAME)?;
    let roots = RootSet::fixed(certificates_from_pem(ca.certificate().pem().as_bytes(), CA_NAME)?)?;
    let tls = ReloadingTls::from_parts(Some(identity), RootSet::new(), roots);
    let security = Security::tls(&tls, ClientAuth::Required);
    let server = GrpcServer::bind(&format!("{LOOPBACK}:0"), launcher.grpc, security, None).await?;

    let address = format!("{HOST}:{}", server.local_addr().port());
    let routes = Routes::new(ChaincodeSupport::of(shared).into_server());
    let stop = shared.shutdown.clone().cancelled_owned();
    tokio::spawn(async move {
        if let Err(error) = server.serve(routes, stop).await {
            tracing::error!(%error, "the listener for the peer's own contracts failed");
        }
    });
    Ok(PrivatePort { address, ca })
}

/// A TLS certificate and its key, PEM.
fn issue_leaf(
    ca: &CertificateAuthority,
    common_name: &str,
    name: SubjectAltName,
) -> Result<(String, String), Failure> {
    let key = PrivateKey::generate()?;
    let root = ca.certificate();
    let profile = LeafProfile {
        name: Name::common(common_name),
        sans: vec![name],
        usage: LeafUsage::Tls,
        validity: Validity { not_before: root.not_before(), not_after: root.not_after() },
        attributes: Vec::new(),
    };
    let certificate = ca.issue(key.public_key(), &profile)?;
    Ok((certificate.pem(), key.to_pkcs8_pem()?.as_str().to_owned()))
}
