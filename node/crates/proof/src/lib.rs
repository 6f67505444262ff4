//! Proofs that a transaction is in a ledger, for clients without one.
