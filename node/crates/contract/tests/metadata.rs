//! The metadata that a table of functions publishes.

use std::collections::BTreeMap;

use futures::future::BoxFuture;
use serde_json::{Value, json};
use weft_contract::testing::MockLedger;
use weft_contract::{
    Bytes, Context, ContractError, FromArgument, Function, Functions, Handler, IntoPayload, Json,
    Schema,
};

type Outcome<T> = Result<T, ContractError>;

const GET_METADATA: &str = "org.hyperledger.fabric:GetMetadata";

async fn metadata(functions: Functions) -> Value {
    let receipt = MockLedger::new("cc", functions).evaluate(GET_METADATA, &[]).await.unwrap();
    serde_json::from_slice(&receipt.payload).unwrap()
}

async fn first_transaction(functions: Functions) -> Value {
    metadata(functions).await["contracts"]["default"]["transactions"][0].take()
}

async fn argument<T: FromArgument + 'static>() -> Value {
    let functions = Functions::new().on("F", |_: Context, _: T| async { Ok(()) });
    first_transaction(functions).await["parameters"][0]["schema"].take()
}

async fn result<T: IntoPayload + 'static>() -> Option<Value> {
    let functions = Functions::new().on("F", |_: Context| async { Outcome::<T>::Err("no".into()) });
    first_transaction(functions).await.get("returns").cloned()
}

async fn repeat(_: Context, text: String, times: u8) -> Outcome<String> {
    Ok(text.repeat(times.into()))
}

#[tokio::test]
async fn a_plain_table_has_metadata() {
    let transaction = json!({
        "name": "Repeat",
        "tags": ["SUBMIT"],
        "parameters": [
            {"name": "param0", "schema": {"type": "string"}},
            {"name": "param1", "schema": {"type": "integer", "minimum": 0, "maximum": 255}},
        ],
        "returns": {"type": "string"},
    });
    let expected = json!({
        "info": {"title": "", "version": ""},
        "contracts": {
            "default": {"name": "default", "default": true, "transactions": [transaction]},
        },
        "components": {"schemas": {}},
    });
    assert_eq!(metadata(Functions::new().on("Repeat", repeat)).await, expected);
}

#[tokio::test]
async fn a_function_has_names_a_description_and_a_tag() {
    let function = Function::new("Repeat", repeat).parameters(["text", "times"]);
    let functions = Functions::new().with(function.description("Repeats.").read_only());
    let transaction = first_transaction(functions).await;
    assert_eq!(transaction["parameters"][0]["name"], "text");
    assert_eq!(transaction["parameters"][1]["name"], "times");
    assert_eq!(transaction["description"], "Repeats.");
    assert_eq!(transaction["tags"], json!(["EVALUATE"]));
}

#[tokio::test]
async fn scalar_types_have_schemas() {
    let integer = json!({"type": "integer", "minimum": i64::MIN, "maximum": i64::MAX});
    assert_eq!(argument::<i64>().await, integer);
    assert_eq!(argument::<u64>().await["maximum"], u64::MAX);
    assert_eq!(argument::<u128>().await, json!({"type": "integer", "minimum": 0}));
    assert_eq!(argument::<i128>().await, json!({"type": "integer"}));
    assert_eq!(argument::<f64>().await, json!({"type": "number"}));
    assert_eq!(argument::<bool>().await, json!({"type": "boolean"}));
    assert_eq!(argument::<Bytes>().await, json!({"type": "string"}));
    assert_eq!(result::<i64>().await, Some(integer));
    assert_eq!(result::<()>().await, None);
}

#[tokio::test]
async fn json_arguments_are_objects_arrays_or_any_value() {
    #[derive(serde::Deserialize)]
    struct Record {}

    let object = json!({"type": "object"});
    let array = json!({"type": "array"});
    let any = json!({"format": "json"});
    assert_eq!(argument::<Json<Record>>().await, object);
    assert_eq!(argument::<Json<BTreeMap<String, u8>>>().await, object);
    assert_eq!(argument::<Json<Vec<Record>>>().await, array);
    assert_eq!(argument::<Json<(u8, bool)>>().await, array);
    assert_eq!(argument::<Json<Value>>().await, any);
    assert_eq!(argument::<Json<Option<Record>>>().await, any);
    // The type `string` would make a client omit the quotes.
    assert_eq!(argument::<Json<String>>().await, any);
    assert_eq!(result::<Json<Vec<u8>>>().await, Some(any));
}

/// Implements only the required methods of each trait.
struct Custom;

impl FromArgument for Custom {
    fn from_argument(_: &Bytes) -> Result<Self, String> {
        Ok(Self)
    }
}

impl IntoPayload for Custom {
    fn into_payload(self) -> Outcome<Bytes> {
        Ok(Bytes::new())
    }
}

impl Handler<(Custom,)> for Custom {
    fn call(&self, _: Context) -> BoxFuture<'static, Outcome<Bytes>> {
        Box::pin(async { Ok(Bytes::new()) })
    }
}

#[tokio::test]
async fn custom_implementations_need_no_schema() {
    let text = json!({"type": "string"});
    assert_eq!(argument::<Custom>().await, text);
    assert_eq!(result::<Custom>().await.as_ref(), Some(&text));
    let plain = first_transaction(Functions::new().on("F", Custom)).await;
    assert_eq!(plain, json!({"name": "F", "tags": ["SUBMIT"], "parameters": []}));
    let named = Functions::new().with(Function::new("F", Custom).parameters(["key"]));
    let named = first_transaction(named).await;
    assert_eq!(named["parameters"], json!([{"name": "key", "schema": text}]));
}

#[tokio::test]
async fn a_custom_type_can_state_its_schema() {
    struct Percent;

    impl FromArgument for Percent {
        fn from_argument(_: &Bytes) -> Result<Self, String> {
            Ok(Self)
        }

        fn argument_schema() -> Schema {
            Schema::number().minimum(0).maximum(100)
        }
    }

    let expected = json!({"type": "number", "minimum": 0, "maximum": 100});
    assert_eq!(argument::<Percent>().await, expected);
}

#[tokio::test]
async fn a_repeated_name_fails_only_the_metadata() {
    let function = Function::new("Repeat", repeat).parameters(["text", "text"]);
    let ledger = MockLedger::new("cc", Functions::new().with(function));
    assert_eq!(
        ledger.evaluate(GET_METADATA, &[]).await.unwrap_err().to_string(),
        r#"failed to describe function Repeat: two parameters are named "text"; rename one"#
    );
    assert_eq!(ledger.evaluate("Repeat", &["a", "2"]).await.unwrap().text(), "aa");
}

#[tokio::test]
async fn a_registered_function_replaces_the_metadata() {
    let functions = Functions::new().on(GET_METADATA, |_: Context| async { Ok("[1]") });
    assert_eq!(metadata(functions).await, json!([1]));
}

#[tokio::test]
async fn the_metadata_function_is_not_listed() {
    let functions = Functions::new().on("Repeat", repeat);
    assert!(functions.names().eq(["Repeat"]));
    let error = MockLedger::new("cc", functions).evaluate("GetMetadata", &[]).await.unwrap_err();
    assert_eq!(
        error.to_string(),
        r#"function "GetMetadata" does not exist; this contract has Repeat"#
    );
}
