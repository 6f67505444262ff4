//! The three destinations behind one set of calls.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::{StreamExt, TryStreamExt};
use object_store::aws::AmazonS3Builder;
use object_store::client::{HttpClient, HttpConnector};
use object_store::local::LocalFileSystem;
use object_store::path::Path as Key;
use object_store::prefix::PrefixStore;
use object_store::{ClientOptions, ObjectStore, ObjectStoreExt, RetryConfig};
use reqwest::Certificate;

use crate::error::ArchiveError;
use crate::registry::Registry;
use crate::remote::{Failure, LARGEST_INDEX, Login, at_most};
use crate::segment::Segment;

/// The longest time for one request, which moves a few MiB.
const REQUEST: Duration = Duration::from_secs(120);

const INDEX: &str = "index";

/// A bucket of S3.
pub struct Bucket<'a> {
    /// Its name.
    pub name: &'a str,
    /// The folder of the backups in it.
    pub prefix: Option<&'a str>,
    /// URL of its server; Amazon's for `None`.
    pub endpoint: Option<&'a str>,
    /// Its region.
    pub region: Option<&'a str>,
    /// The access key.
    pub login: Login,
}

/// A place for backups. Cheap to clone.
#[derive(Clone)]
pub struct Repository(Kind);

#[derive(Clone)]
enum Kind {
    Objects(Arc<dyn ObjectStore>),
    Registry(Arc<Registry>),
}

impl Repository {
    /// A bucket. `roots` are the CAs of its server as PEM; the public ones for `None`.
    ///
    /// # Errors
    /// [`ArchiveError::Destination`]. Nothing is asked yet.
    pub fn s3(bucket: Bucket<'_>, roots: Option<&str>) -> Result<Self, ArchiveError> {
        let mut builder = AmazonS3Builder::new()
            .with_bucket_name(bucket.name)
            .with_region(bucket.region.unwrap_or("us-east-1"))
            .with_access_key_id(bucket.login.0)
            .with_secret_access_key(bucket.login.1)
            .with_retry(RetryConfig { max_retries: 5, ..RetryConfig::default() })
            .with_http_connector(Connector(client(roots)?));
        if let Some(endpoint) = bucket.endpoint {
            builder = builder.with_endpoint(endpoint);
        }
        let store = builder.build().map_err(ArchiveError::at("use the bucket"))?;
        Ok(Self(Kind::Objects(Arc::new(PrefixStore::new(
            store,
            bucket.prefix.unwrap_or_default(),
        )))))
    }

    /// A repository by its URL, such as `https://registry.example.com/weft/backups`.
    ///
    /// # Errors
    /// As [`Repository::s3`].
    pub fn oci(url: &str, login: Option<Login>, roots: Option<&str>) -> Result<Self, ArchiveError> {
        let registry = Registry::new(client(roots)?, url, login);
        Ok(Self(Kind::Registry(Arc::new(registry.map_err(ArchiveError::at("use the registry"))?))))
    }

    /// A folder below `top`, which has to exist.
    ///
    /// # Errors
    /// As [`Repository::s3`].
    pub fn folder(top: &Path, folder: &str) -> Result<Self, ArchiveError> {
        let store =
            LocalFileSystem::new_with_prefix(top).map_err(ArchiveError::at("use the volume"))?;
        let store = store.with_automatic_cleanup(true).with_fsync(true);
        Ok(Self(Kind::Objects(Arc::new(PrefixStore::new(store, folder)))))
    }

    /// The id of a network's newest backup that has an index.
    ///
    /// # Errors
    /// [`ArchiveError::Missing`], [`ArchiveError::Destination`].
    pub async fn newest(&self, network: &str) -> Result<String, ArchiveError> {
        let ids = match &self.0 {
            Kind::Registry(registry) => registry.tags().await,
            Kind::Objects(store) => match store.list_with_delimiter(None).await {
                Ok(found) => Ok(found.common_prefixes.iter().map(Key::to_string).collect()),
                Err(error) => Err(error.into()),
            },
        };
        let mut ids = ids.map_err(ArchiveError::at("list the backups"))?;
        ids.retain(|id| id.split_once('_').is_some_and(|(name, _)| name == network));
        ids.sort();
        while let Some(id) = ids.pop() {
            if self.index(&id).await?.is_some() {
                return Ok(id);
            }
        }
        Err(ArchiveError::Missing(format!("of a network {network}")))
    }

    /// Deletes a backup, or what there is of one. The index goes first.
    ///
    /// # Errors
    /// [`ArchiveError::Destination`].
    pub async fn delete(&self, id: &str) -> Result<(), ArchiveError> {
        let deleted = match &self.0 {
            _ if !id.contains('_') || id.contains('/') => Err("it is no id of a backup".into()),
            Kind::Registry(registry) => registry.delete(id).await,
            Kind::Objects(store) => delete(store, id).await.map_err(Into::into),
        };
        deleted.map_err(ArchiveError::at(format!("delete backup {id}")))
    }

    pub(crate) async fn put(
        &self,
        id: &str,
        digest: &str,
        bytes: Bytes,
    ) -> Result<(), ArchiveError> {
        let written = match &self.0 {
            Kind::Registry(registry) => registry.put_blob(digest, bytes).await,
            Kind::Objects(store) => {
                store.put(&key(id, digest), bytes.into()).await.map(drop).map_err(Into::into)
            }
        };
        written.map_err(ArchiveError::at(format!("write backup {id}")))
    }

    pub(crate) async fn get(
        &self,
        id: &str,
        digest: &str,
        most: u64,
    ) -> Result<Option<Bytes>, ArchiveError> {
        let read = match &self.0 {
            Kind::Registry(registry) => registry.blob(digest, most).await,
            Kind::Objects(store) => get(store, &key(id, digest), most).await,
        };
        read.map_err(ArchiveError::at(format!("read backup {id}")))
    }

    pub(crate) async fn put_index(
        &self,
        id: &str,
        index: Bytes,
        segments: Vec<&Segment>,
    ) -> Result<(), ArchiveError> {
        let Kind::Registry(registry) = &self.0 else { return self.put(id, INDEX, index).await };
        let tagged = registry.tag(id, index, segments).await;
        tagged.map_err(ArchiveError::at(format!("write backup {id}")))
    }

    pub(crate) async fn index(&self, id: &str) -> Result<Option<Bytes>, ArchiveError> {
        let Kind::Registry(registry) = &self.0 else {
            return self.get(id, INDEX, LARGEST_INDEX).await;
        };
        registry.config(id).await.map_err(ArchiveError::at(format!("read backup {id}")))
    }
}

fn key(id: &str, name: &str) -> Key {
    Key::from_iter([id, name])
}

async fn get(store: &Arc<dyn ObjectStore>, key: &Key, most: u64) -> Result<Option<Bytes>, Failure> {
    match store.get(key).await {
        Err(object_store::Error::NotFound { .. }) => Ok(None),
        found => Ok(Some(at_most(found?.into_stream(), most).await?)),
    }
}

async fn delete(store: &Arc<dyn ObjectStore>, id: &str) -> object_store::Result<()> {
    match store.delete(&key(id, INDEX)).await {
        Ok(()) | Err(object_store::Error::NotFound { .. }) => {}
        Err(error) => return Err(error),
    }
    let all = store.list(Some(&Key::from(id))).map_ok(|found| found.location);
    store.delete_stream(all.boxed()).try_for_each(async |_| Ok(())).await
}

/// The images have no files of roots: the public ones are those of the build.
fn client(roots: Option<&str>) -> Result<reqwest::Client, ArchiveError> {
    let public = webpki_root_certs::TLS_SERVER_ROOT_CERTS.iter();
    let roots = match roots {
        Some(pem) => Certificate::from_pem_bundle(pem.as_bytes()),
        None => public.map(|root| Certificate::from_der(root)).collect(),
    };
    let builder =
        reqwest::Client::builder().connect_timeout(Duration::from_secs(5)).timeout(REQUEST);
    let client = roots.and_then(|roots| builder.tls_certs_only(roots).build());
    client.map_err(ArchiveError::at("use the CAs of the destination"))
}

#[derive(Debug)]
struct Connector(reqwest::Client);

impl HttpConnector for Connector {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.0.clone()))
    }
}
