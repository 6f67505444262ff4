//! Experiments with consensus, for `weft lab`. The same seed gives the same result.
//!
//! | Module | Owns |
//! | --- | --- |
//! | [`mine`] | the search for a header's nonce |
//! | [`attack`], [`selfish`] | attacks on proof of work, simulated block by block |
//! | [`formulas`] | what the papers say of these attacks; no simulated block depends on it |
//! | [`estimate`] | confidence intervals, and how often they should miss |
//! | [`share`] | shares of the hash rate, and who finds the next block |
//! | [`plot`] | simulations beside their formulas, as SVG |
//! | [`forks`] | the proof-of-work engine in the simulator, with a partition |
//! | [`generals`] | the BFT engine in the simulator, with traitors |
//! | [`story`] | a run of the simulator in words |

pub mod attack;
pub mod estimate;
pub mod forks;
pub mod formulas;
pub mod generals;
pub mod mine;
pub mod plot;
pub mod selfish;
pub mod share;
pub mod story;
