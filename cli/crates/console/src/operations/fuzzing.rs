//! The parsers of calls and metadata, for [`crate::fuzzing`].

use serde_json::Value;

use super::input::{Call, TypedCall};
use super::metadata::functions_of;

pub(crate) fn call(body: &[u8], metadata: &Value) {
    let _refused_or_read = serde_json::from_slice::<Call>(body);
    let typed = serde_json::from_slice::<TypedCall>(body).ok();
    for function in functions_of(metadata) {
        if let Some(Ok(call)) = typed.clone().map(|typed| typed.into_call(&function)) {
            assert_eq!(call.arguments.len(), function.parameters.len());
        }
    }
}
