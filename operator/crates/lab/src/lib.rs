//! Experiments with consensus, compared with their formulas.
