//! One function of a contract, with its entry in the contract's metadata.

use std::collections::BTreeSet;
use std::marker::PhantomData;

use bytes::Bytes;
use futures::future::BoxFuture;
use serde_json::{Value, json};

use crate::{Arity, Context, ContractError, Handler, Schema};

/// A function with details for the contract's metadata. [`Functions::with`](crate::Functions::with)
/// adds it to a contract.
///
/// ```
/// use weft_contract::{Context, ContractError, Function, Functions};
///
/// async fn exists(ctx: Context, key: String) -> Result<bool, ContractError> {
///     Ok(ctx.get_state(&key).await?.is_some())
/// }
///
/// let exists = Function::new("Exists", exists).parameters(["key"]).read_only();
/// let contract = Functions::new().with(exists.description("Checks whether a key has a value."));
/// assert!(contract.names().eq(["Exists"]));
/// ```
#[must_use]
pub struct Function<Arguments> {
    entry: Entry,
    arguments: PhantomData<fn(Arguments)>,
}

impl<A: 'static> Function<A> {
    /// A function that clients submit, with parameters named `param0`, `param1` and so on.
    pub fn new(name: impl Into<String>, handler: impl Handler<A>) -> Self {
        let entry = Entry {
            name: name.into(),
            handler: Box::new(Typed(handler, PhantomData::<fn(A)>)),
            parameters: Vec::new(),
            description: None,
            read_only: false,
        };
        Self { entry, arguments: PhantomData }
    }

    /// Names the parameters that follow the [`Context`]. A repeated name makes the call for
    /// metadata fail. A wrong number of names does not compile:
    ///
    /// ```compile_fail
    /// # use weft_contract::{Context, ContractError, Function};
    /// async fn put(ctx: Context, key: String, value: String) -> Result<(), ContractError> {
    ///     ctx.put_state(&key, value).await
    /// }
    ///
    /// let put = Function::new("Put", put).parameters(["key"]);
    /// ```
    pub fn parameters<const N: usize>(mut self, names: [&str; N]) -> Self
    where
        A: Arity<N>,
    {
        self.entry.parameters = names.map(str::to_owned).into();
        self
    }

    /// Describes the function for its users.
    pub fn description(mut self, text: impl Into<String>) -> Self {
        self.entry.description = Some(text.into());
        self
    }

    /// Tags the function `EVALUATE` instead of `SUBMIT`. The tag informs clients; it does not
    /// prevent writes.
    pub fn read_only(mut self) -> Self {
        self.entry.read_only = true;
        self
    }

    pub(crate) fn into_entry(self) -> Entry {
        self.entry
    }
}

/// A function with erased argument types.
pub(crate) struct Entry {
    pub(crate) name: String,
    pub(crate) handler: Box<dyn Erased>,
    parameters: Vec<String>,
    description: Option<String>,
    read_only: bool,
}

impl Entry {
    /// The function as a `transaction` of Fabric's `contract-schema.json`.
    pub(crate) fn metadata(&self) -> Result<Value, ContractError> {
        self.check_names()?;
        let tag = if self.read_only { "EVALUATE" } else { "SUBMIT" };
        let mut transaction =
            json!({"name": self.name, "tags": [tag], "parameters": self.parameter_list()});
        if let Some(description) = &self.description {
            transaction["description"] = json!(description);
        }
        if let Some(schema) = self.handler.result_schema() {
            transaction["returns"] = schema.to_value();
        }
        Ok(transaction)
    }

    fn check_names(&self) -> Result<(), ContractError> {
        let mut seen = BTreeSet::new();
        let Some(repeated) = self.parameters.iter().find(|name| !seen.insert(*name)) else {
            return Ok(());
        };
        Err(ContractError::new(format!(
            "failed to describe function {}: two parameters are named {repeated:?}; rename one",
            self.name
        )))
    }

    fn parameter_list(&self) -> Vec<Value> {
        let mut schemas = self.handler.parameter_schemas();
        // A custom handler can have names and no types.
        schemas.resize_with(schemas.len().max(self.parameters.len()), Schema::string);
        let parameter = |(index, schema): (usize, &Schema)| {
            let name = self.parameters.get(index).cloned();
            let name = name.unwrap_or_else(|| format!("param{index}"));
            json!({"name": name, "schema": schema.to_value()})
        };
        schemas.iter().enumerate().map(parameter).collect()
    }
}

/// [`Handler`] without its type parameter.
pub(crate) trait Erased: Send + Sync {
    fn call(&self, ctx: Context) -> BoxFuture<'static, Result<Bytes, ContractError>>;
    fn parameter_schemas(&self) -> Vec<Schema>;
    fn result_schema(&self) -> Option<Schema>;
}

struct Typed<H, A>(H, PhantomData<fn(A)>);

impl<H: Handler<A>, A> Erased for Typed<H, A> {
    fn call(&self, ctx: Context) -> BoxFuture<'static, Result<Bytes, ContractError>> {
        self.0.call(ctx)
    }

    fn parameter_schemas(&self) -> Vec<Schema> {
        self.0.parameter_schemas()
    }

    fn result_schema(&self) -> Option<Schema> {
        self.0.result_schema()
    }
}
