//! Proof of work as an ordering engine.
