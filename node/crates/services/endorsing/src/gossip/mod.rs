//! Messages between peers ([`message`]), who takes part ([`table`]), and who leads ([`election`]).

pub mod election;
pub mod message;
pub mod table;
