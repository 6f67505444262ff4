//! Rust functions as functions of a contract.

use std::future::Future;

use bytes::Bytes;
use futures::FutureExt;
use futures::future::BoxFuture;

use crate::{Context, ContractError, FromArgument, IntoPayload, Schema};

/// A function that a contract can offer: an `async fn` from [`Context`] and up to twelve arguments
/// to a result. Arguments and result are of types that implement [`FromArgument`] and
/// [`IntoPayload`].
pub trait Handler<Arguments>: Send + Sync + 'static {
    /// Reads the arguments and calls the function.
    fn call(&self, ctx: Context) -> BoxFuture<'static, Result<Bytes, ContractError>>;

    /// The types of the arguments, for the contract's metadata. Default: none.
    fn parameter_schemas(&self) -> Vec<Schema> {
        Vec::new()
    }

    /// The type of the result, for the contract's metadata. Default: none.
    fn result_schema(&self) -> Option<Schema> {
        None
    }
}

/// The arguments of a [`Handler`] with `N` parameters. Tuples implement it, so that the compiler
/// checks the number of names in [`Function::parameters`](crate::Function::parameters).
#[diagnostic::on_unimplemented(
    message = "a function with the arguments `{Self}` cannot have {N} parameter names",
    label = "give one name for each argument after the `Context`"
)]
pub trait Arity<const N: usize> {}

fn argument<T: FromArgument>(ctx: &Context, index: usize) -> Result<T, ContractError> {
    let argument = ctx.args().get(index).cloned().unwrap_or_default();
    T::from_argument(&argument).map_err(|reason| ContractError::Argument {
        function: ctx.function().to_owned(),
        index: index + 1,
        reason,
    })
}

fn check_count(ctx: &Context, expected: usize) -> Result<(), ContractError> {
    let got = ctx.args().len();
    if got == expected {
        return Ok(());
    }
    Err(ContractError::ArgumentCount { function: ctx.function().to_owned(), expected, got })
}

macro_rules! handlers {
    ($( ($($name:ident $index:literal)*) = $count:literal; )*) => { $(
        impl<F, Fut, R, $($name),*> Handler<($($name,)*)> for F
        where
            F: Fn(Context, $($name),*) -> Fut + Send + Sync + 'static,
            Fut: Future<Output = Result<R, ContractError>> + Send + 'static,
            R: IntoPayload + 'static,
            $($name: FromArgument + 'static,)*
        {
            fn call(&self, ctx: Context) -> BoxFuture<'static, Result<Bytes, ContractError>> {
                let start = || -> Result<Fut, ContractError> {
                    check_count(&ctx, $count)?;
                    Ok(self(ctx.clone(), $(argument::<$name>(&ctx, $index)?),*))
                };
                match start() {
                    Ok(running) => running.map(|result| result?.into_payload()).boxed(),
                    Err(error) => std::future::ready(Err(error)).boxed(),
                }
            }

            fn parameter_schemas(&self) -> Vec<Schema> {
                vec![$($name::argument_schema()),*]
            }

            fn result_schema(&self) -> Option<Schema> {
                R::payload_schema()
            }
        }

        impl<$($name),*> Arity<$count> for ($($name,)*) {}
    )* };
}

handlers! {
    () = 0;
    (A 0) = 1;
    (A 0 B 1) = 2;
    (A 0 B 1 C 2) = 3;
    (A 0 B 1 C 2 D 3) = 4;
    (A 0 B 1 C 2 D 3 E 4) = 5;
    (A 0 B 1 C 2 D 3 E 4 G 5) = 6;
    (A 0 B 1 C 2 D 3 E 4 G 5 H 6) = 7;
    (A 0 B 1 C 2 D 3 E 4 G 5 H 6 I 7) = 8;
    (A 0 B 1 C 2 D 3 E 4 G 5 H 6 I 7 J 8) = 9;
    (A 0 B 1 C 2 D 3 E 4 G 5 H 6 I 7 J 8 K 9) = 10;
    (A 0 B 1 C 2 D 3 E 4 G 5 H 6 I 7 J 8 K 9 L 10) = 11;
    (A 0 B 1 C 2 D 3 E 4 G 5 H 6 I 7 J 8 K 9 L 10 M 11) = 12;
}
