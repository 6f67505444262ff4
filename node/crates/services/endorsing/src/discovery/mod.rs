//! The endorsers of a transaction ([`analysis`]) by the principals that policies name
//! ([`principals`]), and answers in Fabric's messages ([`answers`]).

pub mod analysis;
pub mod answers;
pub mod principals;
