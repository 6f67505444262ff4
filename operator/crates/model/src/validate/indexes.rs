//! Indexes that a manifest declares, as the files that Fabric's packages have for them.
//!
//! A peer only logs an index that it cannot read. Here the peer's own parser reads each one, and
//! the problem names the object and the field.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use weft_api::{ChaincodeSpec, IndexSpec};
use weft_package::IndexFile;
use weft_query::IndexDefinition;

use super::checker::Checker;
use crate::problem::ObjectId;

impl Checker {
    /// The files are sorted, so that their order in the manifest does not change the package's id.
    pub(super) fn indexes(&mut self, object: &ObjectId, spec: &ChaincodeSpec) -> Vec<IndexFile> {
        let mut names = BTreeSet::new();
        let mut files = Vec::new();
        for (position, index) in spec.indexes.iter().enumerate() {
            let field = format!("spec.indexes[{position}]");
            if !names.insert((&index.collection, &index.name)) {
                let message = format!("{:?} is listed twice", index.name);
                self.problem(object, format!("{field}.name"), message);
            }
            if let Some(collection) = &index.collection
                && spec.collections.iter().all(|known| known.name != *collection)
            {
                let message = format!("spec.collections has no {collection:?}");
                self.problem(object, format!("{field}.collection"), message);
            }
            let file = index_file(index);
            // The schema has reported an index without fields.
            if !index.fields.is_empty() {
                self.take(object, &field, IndexDefinition::parse(&file.content));
            }
            files.push(file);
        }
        files.sort_by_key(|file| (file.collection.clone(), file.name.clone()));
        files
    }
}

/// These bytes are part of a package's id, and must stay the same in every release.
fn index_file(spec: &IndexSpec) -> IndexFile {
    let mut index = json!({"fields": spec.fields});
    if let Some(filter) = &spec.partial_filter {
        index["partial_filter_selector"] = Value::Object(filter.0.clone());
    }
    let design_document = spec.design_document.as_ref().unwrap_or(&spec.name);
    let mut file =
        json!({"ddoc": design_document, "index": index, "name": spec.name, "type": "json"});
    file.sort_all_objects();
    IndexFile {
        collection: spec.collection.clone(),
        name: format!("{}.json", spec.name),
        content: file.to_string().into(),
    }
}
