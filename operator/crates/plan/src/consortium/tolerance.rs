//! Whose failure a channel survives.
