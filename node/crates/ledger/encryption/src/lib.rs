//! Encryption of a key-value store: [`EncryptedKv`] is a store over another store.
//!
//! **Algorithms.** A store keeps the suite with which it was created: AES-256-GCM and HMAC-SHA-256 of
//! AWS-LC, or SM4-GCM and HMAC-SM3.
//!
//! **Keys.** Each store has a random data key. Its [`Header`] holds that key, wrapped by a key of
//! the user's ([`WrappingKey`]), so the user's key changes without rewriting any data.
//!
//! **Values.** Each write draws 192 random bits. The HMAC of them under the data key is a key
//! of GCM that serves this one value. There is no counter that a crash, a restored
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
mod secret;
mod store;

pub use header::{DataKey, FileKey, Header, HeaderError, WrapError, WrappingKey};
pub use scope::Scope;
pub use store::EncryptedKv;
