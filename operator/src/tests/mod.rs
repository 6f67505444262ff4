//! The controllers against an API server in memory that fails, delays and reorders.

mod access;
mod cas;
mod contracts;
mod controllers;
mod data;
mod encryption;
mod kafka;
mod lifecycle;
pub mod operator;
mod refusals;
pub mod runs;
