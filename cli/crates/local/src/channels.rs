//! Channels of a local network: created once, joined, and updated to what the manifest says.
//!
//! One driver takes the steps of a channel. A run repeats them until the channel has settled, and a
//! supervisor takes one in each turn.

pub(crate) mod agreement;
pub(crate) mod desired;
pub(crate) mod driver;
pub(crate) mod founding;
pub(crate) mod orderer_keys;
pub mod overview;
pub(crate) mod settling;
pub(crate) mod signers;
pub(crate) mod standing;
