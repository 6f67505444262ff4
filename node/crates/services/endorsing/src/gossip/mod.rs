//! Messages between peers ([`message`]), and who takes part ([`table`]).

pub mod message;
pub mod table;
