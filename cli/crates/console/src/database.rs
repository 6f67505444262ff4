//! Finds the index's database.

use std::sync::Arc;

use weft_index::{Environment, Location, PostgresServer, TlsSettings};
use weft_model::console::{Database, Settings};

use crate::error::ConsoleError;
use crate::files;

/// `url` comes before the settings' database.
pub(crate) fn location(settings: &Settings, url: Option<String>) -> Result<Location, ConsoleError> {
    let database = &settings.database;
    let of_file = || database.url_file.as_deref().map(files::secret).transpose();
    match (url.map_or_else(of_file, |url| Ok(Some(url)))?, &database.path) {
        (Some(url), _) => postgres(database, &url),
        (None, Some(path)) => Ok(Location::Sqlite(path.clone())),
        (None, None) => Err(ConsoleError::Settings("the settings name no database".to_owned())),
    }
}

fn postgres(database: &Database, url: &str) -> Result<Location, ConsoleError> {
    // libpq would take an empty one for the local server.
    if url.is_empty() {
        return Err(ConsoleError::Settings("the file of database.urlFile is empty".to_owned()));
    }
    // The index passes over a missing certificate, as libpq does. A setting's is a mistake.
    if let Some(pair) = &database.tls {
        files::text(&pair.cert)?;
    }
    let tls = TlsSettings {
        roots: database.ca.as_deref().map(|path| files::roots(Some(path))).transpose()?,
        public_roots: files::roots(None)?,
        client: database.tls.clone().map(|pair| (pair.cert, pair.key)),
    };
    let server = PostgresServer::new(url, &Environment::of_process(), tls);
    Ok(Location::Postgres(Arc::new(server.map_err(ConsoleError::step("use PostgreSQL"))?)))
}
