//! The reader of profiles, for [`crate::fuzzing`]. It stops before the files that a profile names.

use super::member::Members;
use super::{dialect, nodes};

pub(crate) fn document(text: &str) {
    let Ok(document) = dialect::parse(text) else { return };
    let _refused_or_read = (nodes::peers(&document), nodes::orderers(&document));
    if let Ok(members) = Members::of(&document) {
        let _refused_or_found = members.of_client(&document.client.organization, None);
    }
}
