//! Encryption of a key-value store with SM4-GCM: [`EncryptedKv`] is a store over another store.
//!
//! **Keys.** Each store has a random data key. Its [`Header`] holds that key, wrapped by a key of
//! the user's ([`WrappingKey`]), so the user's key changes without rewriting any data.
//!
//! **Values.** Each write draws 192 random bits. HMAC-SM3 under the data key turns them into a key
//! and a nonce of SM4-GCM that serve this one value. There is no counter that a crash, a restored
//! backup or a copied volume could repeat, and GCM's limit of 2³² messages a key is never near.
//! The tag covers the column and the key, so a value that was moved does not decrypt.
//!
//! **Names.** Where keys are secret too, an entry is stored under the HMAC of its key. Ranges are
//! read from an ordered index of the keys, whose pages are encrypted like values.
//!
//! **What the files still show:** the columns outside of the [`Scope`]; the number and the sizes of
//! entries and pages, and which of them were written together or again. An entry that was removed,
//! or replaced by an earlier version of itself, is not detected.

mod cipher;
mod header;
mod index;
mod scope;
mod store;

pub use header::{DataKey, FileKey, Header, HeaderError, WrapError, WrappingKey};
pub use scope::Scope;
pub use store::EncryptedKv;
