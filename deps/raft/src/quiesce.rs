//! How the members of an idle group agree to stop their ticks (shard/log/rlog_core_quiesce.c).
//!
//! The leader marks its heartbeats with the number of its offer, in a field that heartbeats do not
//! use otherwise. A follower that has applied all entries answers with the same mark. Earlier
//! versions ignore the mark and answer without it, so a group with such a member stays awake.

use crate::mirror::Mirror;
use raft::eraftpb::{Message, MessageType};
use raft::{RawNode, StateRole};

/// A leader makes its offer after so many elections' time without work.
const IDLE_ELECTIONS: u64 = 2;

#[derive(Default)]
pub struct Quiescence {
    idle_ticks: u64,
    /// The leader's offer, or the one that a follower has taken; 0: none.
    offer: u64,
    /// The members that have taken the leader's offer.
    takers: Vec<u64>,
    is_quiescent: bool,
    /// A follower has not heard from its leader since it became quiescent, awake or not.
    relies_on_link: bool,
}

impl Quiescence {
    pub fn is_quiescent(&self) -> bool {
        self.is_quiescent
    }

    pub fn relies_on_link(&self) -> bool {
        self.is_quiescent || self.relies_on_link
    }

    pub fn wake(&mut self) {
        *self = Quiescence {
            relies_on_link: self.relies_on_link,
            ..Quiescence::default()
        };
    }

    /// Called after a tick. `is_settled`: every entry is synced, committed and applied.
    pub fn tick(&mut self, raw: &RawNode<Mirror>, is_settled: bool, ticks: u64) {
        let raft = &raw.raft;
        self.relies_on_link &= raft.state == StateRole::Follower;
        if !is_settled || raft.leader_id == 0 {
            self.wake();
        } else if raft.state == StateRole::Leader {
            self.idle_ticks += 1;
            if self.offer == 0 && self.idle_ticks > IDLE_ELECTIONS * raft.election_timeout() as u64
            {
                self.offer = ticks;
            }
        }
    }

    /// Marks the heartbeats that a tick has made.
    pub fn mark(&self, messages: &mut [Message]) {
        for m in messages {
            if m.get_msg_type() == MessageType::MsgHeartbeat {
                m.index = self.offer;
            }
        }
    }

    /// Called after raft-rs has taken a message, and has made the answers from `first_answer` on.
    pub fn hear(&mut self, raw: &mut RawNode<Mirror>, m: &Heard, first_answer: usize) {
        let raft = &mut raw.raft;
        let is_current = m.term == raft.term;
        self.relies_on_link &= m.from != raft.leader_id;
        match m.kind {
            MessageType::MsgHeartbeat
                if is_current
                    && m.mark != 0
                    && raft.leader_id == m.from
                    && raft.raft_log.applied == raft.raft_log.last_index() =>
            {
                self.offer = m.mark;
                for answer in &mut raft.msgs[first_answer..] {
                    answer.index = m.mark;
                }
            }
            MessageType::MsgHeartbeatResponse if is_current && raft.state == StateRole::Leader => {
                self.takers.retain(|id| *id != m.from);
                if m.mark != 0 && m.mark == self.offer {
                    self.takers.push(m.from);
                } else if self.is_quiescent {
                    self.wake();
                }
            }
            _ => self.wake(),
        }
    }

    pub fn has_offer(&self) -> bool {
        self.offer != 0
    }

    /// Stops, if all agree but those that `is_away` names, and these are a minority.
    pub fn begin(&mut self, raw: &RawNode<Mirror>, is_away: impl Fn(u64) -> bool) {
        let raft = &raw.raft;
        let last = raft.raft_log.last_index();
        let agrees = |id: u64| {
            id == raft.id
                || (self.takers.contains(&id)
                    && raft.prs().get(id).is_some_and(|pr| pr.matched == last))
        };
        let ids = || raft.prs().iter().map(|(id, _)| *id);
        let all_agree = raft.state != StateRole::Leader
            || (ids().all(|id| agrees(id) || is_away(id))
                && 2 * ids().filter(|id| agrees(*id)).count() > ids().count());
        self.is_quiescent = self.has_offer() && all_agree;
        self.relies_on_link = self.is_quiescent && raft.state != StateRole::Leader;
    }
}

/// What is kept of a message while raft-rs takes it.
pub struct Heard {
    pub kind: MessageType,
    pub from: u64,
    pub term: u64,
    mark: u64,
}

impl Heard {
    pub fn of(m: &Message) -> Heard {
        Heard {
            kind: m.get_msg_type(),
            from: m.from,
            term: m.term,
            mark: m.index,
        }
    }
}
