//! CA servers and signers as children of a test, and a client that shows them any bytes as its
//! certificate.
#![allow(dead_code)]

use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::sync::Arc;
use std::{fs, io};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use http::header::{AUTHORIZATION, CONNECTION, HOST};
use http::{Request, Response};
use http_body_util::BodyExt as _;
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls::sign::{CertifiedKey, SingleCertAndKey};
use tokio_rustls::{TlsConnector, rustls};
use weft_crypto::{Certificate, Csr, Name, PrivateKey, Suite, pem};
use weft_rpc::tls::Profile;
use weft_testkit::{free_port, org, suite};

use crate::support::{PATIENCE, eventually};

pub fn program(name: &str) -> PathBuf {
    weft_e2e::programs().unwrap().join(name)
}

/// `weft-node ca` or `weft-node signer`. It is killed when it is dropped.
pub struct Server {
    pub address: String,
    pub operations: String,
    log: PathBuf,
    command: Command,
    child: Child,
}

impl Server {
    /// Paths in the settings start at `folder`, where SoftHSM finds its own too.
    pub async fn start(kind: &str, folder: &Path, mut settings: Value) -> Server {
        let [address, operations] = [(); 2].map(|()| format!("127.0.0.1:{}", free_port()));
        settings["listen"] = json!(address);
        settings["operations"]["listen"] = json!(operations);
        let [file, log] = ["yaml", "log"].map(|ending| folder.join(kind).with_extension(ending));
        fs::write(&file, settings.to_string()).unwrap();
        // A server creates keys of P-256, and the root of any key that it finds.
        let cas = settings["cas"].as_array().into_iter().flatten();
        for key in cas.filter_map(|ca| Some(folder.join(ca["key"].as_str()?))) {
            if suite() == Suite::Sm2Sm3 && !key.exists() {
                fs::create_dir_all(key.parent().unwrap()).unwrap();
                fs::write(key, org::key().to_pkcs8_pem().unwrap().as_bytes()).unwrap();
            }
        }
        let output = fs::File::create(&log).unwrap();
        let mut command = Command::new(program("weft-node"));
        command.args([kind, "--config"]).arg(file);
        command.env("SOFTHSM2_CONF", folder.join("softhsm2.conf"));
        let child = command.stdout(output.try_clone().unwrap()).stderr(output).spawn().unwrap();
        let mut server = Server { address, operations, log, command, child };
        server.ready().await;
        server
    }

    /// The operations port is bound last.
    async fn ready(&mut self) {
        eventually("the start", || {
            self.assert_well();
            std::future::ready(std::net::TcpStream::connect(&self.operations).is_ok())
        })
        .await;
    }

    pub fn assert_well(&mut self) {
        let (ended, log) = (self.child.try_wait().unwrap(), self.log());
        assert!(ended.is_none() && !log.contains("panicked"), "{log}");
    }

    pub fn kill(&mut self) {
        let _ = self.child.kill().and_then(|()| self.child.wait());
    }

    pub async fn restart(&mut self) {
        self.kill();
        self.child = self.command.spawn().unwrap();
        self.ready().await;
    }

    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    pub fn log(&self) -> String {
        String::from_utf8_lossy(&fs::read(&self.log).unwrap()).into_owned()
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.kill();
    }
}

/// The settings of a CA whose files are in a folder of its name.
pub fn ca_named(name: &str) -> Value {
    let [cert, key, secret] = ["ca.pem", "key.pem", "secret"].map(|file| format!("{name}/{file}"));
    json!({"name": name, "cert": cert, "key": key, "bootstrap": {"secretFile": secret}})
}

/// Certificates as DER, the leaf first, and a key. Nothing checks them on this side.
#[derive(Clone)]
pub struct Holder {
    pub chain: Vec<Vec<u8>>,
    pub key: PrivateKey,
}

impl Holder {
    pub fn pem(&self) -> String {
        self.chain.iter().map(|der| pem::encode(pem::CERTIFICATE, der)).collect()
    }

    pub fn certificate(&self) -> Certificate {
        Certificate::from_der(&self.chain[0]).unwrap()
    }
}

/// A client of one port. Each request has a connection of its own.
#[derive(Clone)]
pub struct Caller {
    address: String,
    connector: TlsConnector,
}

impl Caller {
    pub fn new(address: &str, root: &Certificate, shown: Option<&Holder>) -> Caller {
        let mut roots = rustls::RootCertStore::empty();
        roots.add(root.der().into()).unwrap();
        let provider = Profile::of(&root.der().into()).provider();
        let config = rustls::ClientConfig::builder_with_provider(provider.clone());
        let config =
            config.with_safe_default_protocol_versions().unwrap().with_root_certificates(roots);
        let mut config = match shown {
            None => config.with_no_client_auth(),
            Some(Holder { chain, key }) => {
                let key = key.to_pkcs8_der().unwrap().to_vec().try_into().unwrap();
                let key = provider.key_provider.load_private_key(key).unwrap();
                let own = CertifiedKey::new(chain.iter().cloned().map(Into::into).collect(), key);
                config.with_client_cert_resolver(Arc::new(SingleCertAndKey::from(own)))
            }
        };
        config.alpn_protocols = vec![b"h2".into(), b"http/1.1".into()];
        Caller { address: address.to_owned(), connector: Arc::new(config).into() }
    }

    async fn connect(&self) -> io::Result<TlsStream<TcpStream>> {
        let tcp = TcpStream::connect(&self.address).await?;
        tcp.set_nodelay(true)?;
        self.connector.connect("127.0.0.1".try_into().unwrap(), tcp).await
    }

    /// Succeeds if a server of HTTP or gRPC says anything after the handshake.
    pub async fn knock(&self) -> io::Result<()> {
        let mut stream = self.connect().await?;
        let greeting = match stream.get_ref().1.alpn_protocol() {
            Some(b"h2") => "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n",
            _ => "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n",
        };
        // A server that has closed has sent its reason before.
        let _ = stream.write_all(greeting.as_bytes()).await;
        tokio::time::timeout(PATIENCE, stream.read_u8()).await.unwrap().map(drop)
    }

    /// A CA's result, or the status of its refusal.
    pub async fn send(&self, proof: &str, line: &str, body: &Value) -> Result<Value, u16> {
        let (method, target) = line.split_once(' ').unwrap();
        let request = Request::builder().method(method).uri(target).header(HOST, "localhost");
        let request = request.header(CONNECTION, "close").header(AUTHORIZATION, proof);
        let exchange = self.exchange(request.body(body.to_string()).unwrap());
        let response = tokio::time::timeout(PATIENCE, exchange).await.unwrap().expect(line);
        match response.status().as_u16() {
            200 | 201 => {
                Ok(serde_json::from_slice::<Value>(response.body()).unwrap()["result"].take())
            }
            status => Err(status),
        }
    }

    async fn exchange(&self, request: Request<String>) -> anyhow::Result<Response<Bytes>> {
        // A server refuses a huge request and closes before it has read all. The client writes to a
        // buffer, so that the failed write does not hide the refusal.
        let (from_server, mut to_server) = tokio::io::split(self.connect().await?);
        let (mut from_buffer, to_buffer) = tokio::io::duplex(usize::MAX);
        let stream = TokioIo::new(tokio::io::join(from_server, to_buffer));
        let (mut sender, connection) = http1::handshake(stream).await?;
        let mut tasks = JoinSet::new();
        tasks.spawn(async move { drop(tokio::io::copy(&mut from_buffer, &mut to_server).await) });
        tasks.spawn(async move { drop(connection.await) });
        let (head, body) = sender.send_request(request).await?.into_parts();
        Ok(Response::from_parts(head, body.collect().await?.to_bytes()))
    }

    /// A request with a token.
    pub async fn call(&self, who: &Holder, line: &str, body: Value) -> Result<Value, u16> {
        let (method, target) = line.split_once(' ').unwrap();
        let [target, text, shown] =
            [target, &body.to_string(), &who.pem()].map(|part| STANDARD.encode(part));
        let signature = who.key.sign(format!("{method}.{target}.{text}.{shown}").as_bytes());
        self.send(&format!("{shown}.{}", STANDARD.encode(signature.unwrap())), line, &body).await
    }

    pub async fn enroll(&self, ca: &str, id: &str, secret: &str) -> Result<Holder, u16> {
        self.enroll_key(ca, id, secret, org::key()).await
    }

    pub async fn enroll_key(
        &self,
        ca: &str,
        id: &str,
        secret: &str,
        key: PrivateKey,
    ) -> Result<Holder, u16> {
        let request = Csr::create(&key, &Name::common(id), &[]).unwrap().pem();
        let body = json!({"caname": ca, "certificate_request": request});
        let result =
            self.send(&format!("Basic {}", basic(id, secret)), "POST /enroll", &body).await?;
        let issued = pem::parse_first(&decoded(&result["Cert"]), pem::CERTIFICATE).unwrap();
        Ok(Holder { chain: vec![issued.to_vec()], key })
    }
}

pub fn basic(id: &str, secret: &str) -> String {
    STANDARD.encode(format!("{id}:{secret}"))
}

pub fn decoded(value: &Value) -> String {
    String::from_utf8(STANDARD.decode(value.as_str().unwrap()).unwrap()).unwrap()
}

pub fn files_below(path: &Path) -> Vec<PathBuf> {
    match path.read_dir() {
        Ok(entries) => entries.flat_map(|entry| files_below(&entry.unwrap().path())).collect(),
        Err(_) => vec![path.to_owned()],
    }
}
