//! Multi-Paxos as an ordering engine.
