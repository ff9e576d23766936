//! Messages on their way out. Most promise something: a vote, an entry that is kept. They wait
//! until it is synced. A leader's appends promise nothing and go at once, so that followers write
//! while it writes itself. The answer to a heartbeat promises only the term, so it does not wait
//! for entries: a leader would take followers with slow disks for gone, and step down.

use crate::mirror::CSlice;
use prost::Message as _;
use raft::eraftpb::{Message, MessageType};
use std::collections::VecDeque;

#[repr(C)]
pub struct CMessage {
    to: u64,
    bytes: CSlice,
}

struct Waiting {
    /// Number of the Ready that has to be synced; None: none.
    number: Option<u64>,
    term: u64,
    message: Message,
}

pub struct Outbox {
    /// The term that is synced, and the one of the write under way. Nothing is said in a later
    /// one: the only voter of a group leads a term that nobody else knows, and after a crash it
    /// would lead the same one again, with other entries.
    synced_term: u64,
    written_term: u64,
    waiting: VecDeque<Waiting>,
    /// What was taken last.
    taken: Vec<CMessage>,
    bytes: Vec<Vec<u8>>,
    synced_number: u64,
}

impl Outbox {
    pub fn new(term: u64) -> Outbox {
        Outbox {
            synced_term: term,
            written_term: term,
            waiting: VecDeque::new(),
            taken: Vec::new(),
            bytes: Vec::new(),
            synced_number: 0,
        }
    }

    pub fn put(&mut self, messages: Vec<Message>, term: u64, number: Option<u64>) {
        self.waiting
            .extend(messages.into_iter().map(|message| Waiting {
                number:
                    number.filter(|_| message.get_msg_type() != MessageType::MsgHeartbeatResponse),
                term,
                message,
            }));
    }

    pub fn promise_term(&mut self, term: u64) {
        self.written_term = term;
    }

    pub fn synced(&mut self, number: u64) {
        self.synced_number = number;
        self.synced_term = self.written_term;
    }

    /// Those that may go, in their order. Borrowed until the next take.
    pub fn take(&mut self) -> &[CMessage] {
        self.taken.clear();
        self.bytes.clear();
        let (number, term) = (self.synced_number, self.synced_term);
        let may_go = |w: &Waiting| w.term <= term && w.number.is_none_or(|n| n <= number);
        for w in std::mem::take(&mut self.waiting) {
            if !may_go(&w) {
                self.waiting.push_back(w);
                continue;
            }
            let bytes = w.message.encode_to_vec();
            self.taken.push(CMessage {
                to: w.message.to,
                bytes: CSlice::of(&bytes),
            });
            self.bytes.push(bytes); /* moves the Vec, not its bytes */
        }
        &self.taken
    }
}
