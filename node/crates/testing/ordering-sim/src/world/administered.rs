//! Orderers whose keys, joins and commands come from the caller, as in the control plane's simulator.

use weft_ordering::chain::{Command, Input, Ticket};
use weft_protos::common::Block;

use super::World;
use crate::disk::Disk;
use crate::fixture::Kind;
use crate::host::Down;

impl World {
    /// A channel without orderers. The caller adds them to `hosts`, and checks their chains itself: it may
    /// destroy disks on purpose.
    pub fn administered(kind: Kind, genesis: Block, seed: u64) -> Self {
        Self { is_administered: true, ..Self::without_hosts(kind, genesis, seed) }
    }

    /// Joins an orderer with this block. Whether it has accepted that.
    pub fn join_with(&mut self, host: u64, block: Block) -> bool {
        self.attempt(host, block).map(|running| self.joined(host, running)).is_ok()
    }

    /// Gives an orderer a command. Its outcome will be in `outcomes` under the ticket.
    pub fn command(&mut self, host: u64, command: Command) -> Ticket {
        self.replied += 1;
        let ticket = self.replied;
        self.give(host, Input::Command(ticket, command));
        ticket
    }

    /// Stops an orderer, and gives it another disk.
    pub fn set_disk(&mut self, host: u64, disk: Disk) {
        self.replace_disk(host);
        let place = self.host(host);
        place.down = if disk.is_kept() { Down::Crashed } else { Down::NotJoined };
        place.disk = disk;
    }
}
