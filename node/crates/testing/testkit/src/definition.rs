//! Chaincode definitions, and how they lie in the state.

use bytes::Bytes;
use weft_validation::lifecycle::layout::NAMESPACES;
use weft_validation::lifecycle::state::{AccessError, ReadState, WriteState};
use weft_validation::lifecycle::{Definition, ENDORSEMENT_PLUGIN, Parameters, VALIDATION_PLUGIN};

use crate::draft::application_policy;

/// The first definition of a chaincode, with an endorsement policy or the path of one, and without
/// collections.
#[must_use]
pub fn definition(name: &str, policy: &str) -> Definition {
    let parameters = Parameters {
        version: "1.0".to_owned(),
        endorsement_plugin: ENDORSEMENT_PLUGIN.to_owned(),
        validation_plugin: VALIDATION_PLUGIN.to_owned(),
        validation_parameter: application_policy(policy),
        ..Parameters::default()
    };
    Definition { name: name.to_owned(), sequence: 1, parameters }
}

/// The keys and values of the namespace `_lifecycle` by which a definition is in force.
///
/// # Panics
/// Never: nothing is read, and memory is written.
#[must_use]
pub fn entries(definition: &Definition) -> Vec<(String, Bytes)> {
    let mut written = Written(Vec::new());
    let stored = definition.record().write(&mut written, NAMESPACES, &definition.name);
    stored.expect("memory can be written");
    written.0
}

/// An empty state that collects what is written to it.
struct Written(Vec<(String, Bytes)>);

impl ReadState for Written {
    fn read(&mut self, _: &str) -> Result<Option<Bytes>, AccessError> {
        Ok(None)
    }
}

impl WriteState for Written {
    fn write(&mut self, key: &str, value: Bytes) -> Result<(), AccessError> {
        self.0.push((key.to_owned(), value));
        Ok(())
    }

    fn delete(&mut self, _: &str) -> Result<(), AccessError> {
        Ok(())
    }
}
