//! The raft face: raft-rs behind C functions, declared and documented in shard/log/raft_face.h.
//!
//! It decides nothing about the log: it carries bytes and numbers between C and `RawNode`, keeps
//! the part of the log that raft-rs asks for all the time (mirror.rs), holds messages back until
//! what they promise is synced (outbox.rs), and refuses messages on which raft-rs would panic
//! (screen.rs). It also notes who answers (answers.rs) and lets an idle group stop its ticks
//! (quiesce.rs). A panic aborts the process.

mod allocator;
mod answers;
mod exports;
mod members;
mod mirror;
mod outbox;
mod quiesce;
mod screen;

use answers::Answers;
use members::{CIds, CMembers};
use mirror::{CEntry, CHardState, CSlice, CTermRun, Mirror, ReadFn, Sink};
use outbox::{CMessage, Outbox};
use prost::Message as _;
use quiesce::{Heard, Quiescence};
use raft::eraftpb::{Message, MessageType, Snapshot};
use raft::{Config, ProgressState, RawNode, SnapshotStatus, StateRole};
use std::ffi::c_void;
use std::slice;

/// Bytes of entries in one append message, beyond the first entry.
const APPEND_BYTES_MAX: u64 = 1 << 20;
const INFLIGHT_APPENDS_MAX: usize = 64;
/// What raft-rs copies for one Ready; the C side takes entries to apply from the mirror.
const COMMITTED_BYTES_MAX: u64 = 16 << 20;
const UNCOMMITTED_BYTES_MAX: u64 = 256 << 20;
/// Who misses no more than so many entries can vote without holding up a write.
const KEEPS_UP_ENTRIES: u64 = 256;
/// A follower is offered its snapshot again after so many elections' time, in case it missed it.
const OFFER_AGAIN_ELECTIONS: u64 = 5;

#[repr(C)]
pub struct CConfig {
    id: u64,
    members: *const CMembers,
    hard_state: CHardState,
    cut_index: u64,
    cut_term: u64,
    last_index: u64,
    runs: *const CTermRun,
    runs_len: usize,
    applied: u64,
    election_ticks: u32,
    heartbeat_ticks: u32,
    seed: u64,
    read: ReadFn,
    read_arg: *mut c_void,
}

#[repr(C)]
pub struct CSnapshot {
    index: u64,
    term: u64,
    members: CMembers,
    data: CSlice,
}

impl CSnapshot {
    /// Borrowed from the snapshot, whose data begins with the index of its members.
    fn of(s: &Snapshot) -> Option<CSnapshot> {
        let meta = s.get_metadata();
        let (index, data) = s.data.split_at_checked(8)?;
        let index = u64::from_le_bytes(index.try_into().ok()?);
        Some(CSnapshot {
            index: meta.index,
            term: meta.term,
            members: CMembers::of(meta.get_conf_state(), index)?,
            data: CSlice::of(data),
        })
    }
}

#[repr(C)]
pub struct CRead {
    ticket: u64,
    index: u64,
}

#[repr(C)]
pub struct CNews {
    messages: *const CMessage,
    messages_len: usize,
    reads: *const CRead,
    reads_len: usize,
}

#[repr(C)]
pub struct CWrite {
    entries: *const CEntry,
    entries_len: usize,
    hard_state: CHardState,
    has_hard_state: bool,
    has_snapshot: bool,
    snapshot: CSnapshot,
}

#[repr(C)]
pub struct CStatus {
    term: u64,
    leader: u64,
    commit: u64,
    last_index: u64,
    missed_index: u64,
    transferee: u64,
    is_leader: bool,
    members_change: bool,
    is_idle: bool,
    is_quiescent: bool,
    relies_on_link: bool,
    has_diverged: bool,
}

pub struct Node {
    raw: RawNode<Mirror>,
    seed: u64,
    ticks: u64,
    outbox: Outbox,
    answers: Answers,
    quiescence: Quiescence,
    reads: Vec<CRead>,
    /// What is to be written next: entries from `unwritten` on, and the last hard state.
    unwritten: Option<u64>,
    hard_state: Option<CHardState>,
    must_write: bool,
    /// Number of the last Ready, and of the last one that the write under way covers.
    taken: u64,
    writing: Option<u64>,
    /// What the write under way points to.
    entries: Vec<CEntry>,
    /// A snapshot that a leader offers, and one that raft has taken and C has not written.
    offered: Option<Snapshot>,
    restoring: Option<Snapshot>,
    /// The term of the leader that made the offer.
    offered_in: u64,
    /// The term whose leader was told how far this member is.
    greeted: u64,
    /// Entries up to it were handed out as committed.
    committed: u64,
    applied: u64,
    has_diverged: bool,
}

impl Node {
    fn new(c: &CConfig) -> Option<Node> {
        let mirror = Mirror::load(c)?;
        let config = Config {
            id: c.id,
            election_tick: c.election_ticks as usize,
            heartbeat_tick: c.heartbeat_ticks as usize,
            applied: c.applied,
            max_size_per_msg: APPEND_BYTES_MAX,
            max_inflight_msgs: INFLIGHT_APPENDS_MAX,
            max_committed_size_per_ready: COMMITTED_BYTES_MAX,
            max_uncommitted_size: UNCOMMITTED_BYTES_MAX,
            check_quorum: true,
            pre_vote: true,
            ..Config::default()
        };
        let logger = slog::Logger::root(slog::Discard, slog::o!());
        let mut node = Node {
            raw: RawNode::new(&config, mirror, &logger).ok()?,
            seed: c.seed,
            ticks: 0,
            outbox: Outbox::new(c.hard_state.term()),
            answers: Answers::default(),
            quiescence: Quiescence::default(),
            reads: Vec::new(),
            unwritten: None,
            hard_state: None,
            must_write: false,
            taken: 0,
            writing: None,
            entries: Vec::new(),
            offered: None,
            restoring: None,
            offered_in: 0,
            greeted: 0,
            committed: c.applied,
            applied: c.applied,
            has_diverged: false,
        };
        node.pin_timeout();
        Some(node)
    }

    /// raft-rs draws the election timeout from a thread-local generator; here it follows from the
    /// seed, the node and the term, so that a run with the same seed repeats.
    fn pin_timeout(&mut self) {
        let raft = &mut self.raw.raft;
        let base = raft.election_timeout() as u64;
        let draw = split_mix(split_mix(self.seed ^ raft.id) ^ raft.term);
        raft.set_randomized_election_timeout((base + draw % base) as usize);
    }

    /// Takes all that raft-rs has ready. What is to be synced is collected until C writes it; what
    /// needs no sync, and waits for none before it, counts as synced.
    fn gather(&mut self) {
        while self.raw.has_ready() {
            let mut ready = self.raw.ready();
            self.taken = ready.number();
            if let Some(last) = ready.committed_entries().last() {
                self.committed = last.index;
            }
            if let Some(hs) = ready.hs() {
                self.hard_state = Some(CHardState::from(hs));
            }
            for state in ready.take_read_states() {
                self.reads.extend(read_of(&state));
            }
            if !ready.snapshot().is_empty() {
                self.restore(ready.snapshot().clone());
            }
            let entries = ready.take_entries();
            if let Some(first) = entries.first().map(|e| e.index) {
                self.unwritten = Some(self.unwritten.map_or(first, |u| u.min(first)));
                self.raw.mut_store().append(entries);
            }
            self.must_write |= ready.must_sync();
            let is_synced = !self.must_write && self.writing.is_none();
            let now = ready.take_messages();
            let later = ready.take_persisted_messages();
            self.raw.advance_append_async(ready);
            self.outbox.put(now, self.raw.raft.term, None);
            self.outbox.put(
                later,
                self.raw.raft.term,
                Some(self.taken).filter(|_| !is_synced),
            );
            if is_synced {
                self.raw.on_persist_ready(self.taken);
            }
        }
    }

    /// Only raft_node_accept lets a snapshot come this far, when nothing else is to be written.
    fn restore(&mut self, snapshot: Snapshot) {
        assert!(self.writing.is_none() && self.unwritten.is_none());
        let meta = snapshot.get_metadata();
        self.committed = meta.index;
        self.applied = meta.index;
        if let Some(s) = CSnapshot::of(&snapshot) {
            self.raw.mut_store().restore(meta, s.members);
        }
        self.restoring = Some(snapshot);
    }

    fn write(&mut self, out: &mut CWrite) -> bool {
        if self.writing.is_some() || !self.must_write {
            return false;
        }
        self.writing = Some(self.taken);
        self.must_write = false;
        self.entries.clear();
        if let Some(first) = self.unwritten.take() {
            self.raw.mut_store().lend(first, &mut self.entries);
        }
        let hard_state = self.hard_state.take();
        if let Some(hs) = hard_state {
            self.outbox.promise_term(hs.term());
        }
        out.entries = self.entries.as_ptr();
        out.entries_len = self.entries.len();
        out.has_hard_state = hard_state.is_some();
        out.hard_state = hard_state.unwrap_or_default();
        out.has_snapshot = false;
        if let Some(s) = self.restoring.as_ref().and_then(CSnapshot::of) {
            out.has_snapshot = true;
            out.snapshot = s;
        }
        true
    }

    fn written(&mut self) {
        let Some(number) = self.writing.take() else {
            return;
        };
        /* What came meanwhile, and needs no sync of its own, waited for this one. */
        let number = if self.must_write { number } else { self.taken };
        self.raw.mut_store().take_back();
        self.raw.on_persist_ready(number);
        if self.restoring.take().is_some() {
            self.raw.advance_apply_to(self.applied);
        }
        self.outbox.synced(number);
    }

    /// Followers that were offered a snapshot and did not say a word since may have missed it.
    fn offer_again(&mut self) {
        let raft = &self.raw.raft;
        let every = OFFER_AGAIN_ELECTIONS * raft.election_timeout() as u64;
        if raft.state != StateRole::Leader || self.ticks % every != 0 {
            return;
        }
        let waiting: Vec<u64> = raft
            .prs()
            .iter()
            .filter(|(_, pr)| pr.state == ProgressState::Snapshot)
            .map(|(id, _)| *id)
            .collect();
        for id in waiting {
            self.raw.report_snapshot(id, SnapshotStatus::Failure);
        }
    }

    /// No entry waits for the disk, not even one that has been replaced since.
    fn log_is_synced(&self) -> bool {
        let log = &self.raw.raft.raft_log;
        log.persisted == log.last_index()
            && self.unwritten.is_none()
            && (self.writing.is_none() || self.entries.is_empty())
    }

    fn may_stand(&self) -> bool {
        screen::may_stand(&self.raw, self.log_is_synced())
    }

    fn fits(&self, message: &Message) -> bool {
        screen::fits(&self.raw, self.log_is_synced(), message)
    }

    fn step(&mut self, message: Message) -> bool {
        if screen::is_fenced(&self.raw, &message) {
            return true;
        }
        self.has_diverged |= screen::contradicts(&self.raw, &message);
        let objection = screen::objection(&self.raw, &message);
        self.raw.raft.msgs.extend(objection);
        if !self.fits(&message) {
            self.wake(0);
            return false;
        }
        let is_new = message.get_msg_type() == MessageType::MsgSnapshot
            && message.get_snapshot().get_metadata().index > self.raw.raft.raft_log.committed;
        if is_new && message.term >= self.raw.raft.term {
            /* What it describes is fetched first: see raft_node_accept. */
            if self.offered.is_none() && self.restoring.is_none() {
                self.offered = message.snapshot;
                self.offered_in = message.term;
            }
            self.wake(0);
            return true;
        }
        let heard = Heard::of(&message);
        let first_answer = self.raw.raft.msgs.len();
        let taken = self.raw.step(message).is_ok();
        self.quiescence.hear(&mut self.raw, &heard, first_answer);
        match heard.kind {
            MessageType::MsgHeartbeat if taken => self.greet(heard.from),
            MessageType::MsgHeartbeatResponse | MessageType::MsgAppendResponse
                if taken && heard.term == self.raw.raft.term =>
            {
                self.answers.note(heard.from, heard.term, self.ticks);
            }
            _ => {}
        }
        taken
    }

    fn tick(&mut self) {
        let first_message = self.raw.raft.msgs.len();
        if self.raw.raft.state == StateRole::Leader || self.may_stand() {
            self.raw.tick();
        } else {
            /* The time counts all the same, so that it does not hold on to a dead leader. */
            self.raw.raft.election_elapsed += 1;
        }
        self.ticks += 1;
        let log = &self.raw.raft.raft_log;
        let is_settled = log.applied == log.last_index();
        self.quiescence.tick(&self.raw, is_settled, self.ticks);
        self.quiescence
            .mark(&mut self.raw.raft.msgs[first_message..]);
        self.offer_again();
        self.pin_timeout();
    }

    /// Ends quiescence here, and tells the others: a leader its followers, a follower its leader.
    fn wake(&mut self, missed_ticks: usize) {
        let raft = &mut self.raw.raft;
        if raft.state == StateRole::Follower && self.quiescence.relies_on_link() {
            raft.election_elapsed = raft.election_elapsed.max(missed_ticks);
        }
        let was_quiescent = self.quiescence.is_quiescent();
        self.quiescence.wake();
        if was_quiescent && raft.state == StateRole::Leader {
            raft.ping();
        } else if was_quiescent && raft.leader_id != 0 {
            raft.msgs.push(Message {
                msg_type: MessageType::MsgHeartbeatResponse as i32,
                to: raft.leader_id,
                from: raft.id,
                term: raft.term,
                ..Message::default()
            });
        }
    }

    /// A leader that has offered a snapshot sends nothing more until it hears that it is there, and
    /// a member that has taken one begins anew. So each tells a leader how far it is, once.
    fn greet(&mut self, leader: u64) {
        let raft = &mut self.raw.raft;
        let index = raft.raft_log.committed.min(raft.raft_log.persisted);
        if self.greeted == raft.term || raft.leader_id != leader || index == 0 {
            return;
        }
        self.greeted = raft.term;
        raft.msgs.push(Message {
            msg_type: MessageType::MsgAppendResponse as i32,
            to: leader,
            from: raft.id,
            term: raft.term,
            index,
            commit: index,
            ..Message::default()
        });
    }

    /// Entries from here on are still missed by a member, or will be once it has its snapshot.
    fn missed_index(&self) -> u64 {
        let raft = &self.raw.raft;
        let others = raft.prs().iter().filter(|(id, _)| **id != raft.id);
        let held = others.map(|(_, pr)| match pr.state {
            ProgressState::Snapshot => pr.pending_snapshot.max(pr.matched),
            _ => pr.matched,
        });
        held.min().map_or(u64::MAX, |index| index + 1)
    }
}

/// The finalizer of splitmix64 (Steele, Lea, Flood, 2014).
fn split_mix(seed: u64) -> u64 {
    let mut z = seed.wrapping_add(0x9e37_79b9_7f4a_7c15);
    z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    z ^ (z >> 31)
}

/// The context of a read is the asking member's id and its ticket.
fn read_context(id: u64, ticket: u64) -> Vec<u8> {
    [id.to_le_bytes(), ticket.to_le_bytes()].concat()
}

fn read_of(state: &raft::ReadState) -> Option<CRead> {
    let ticket = state.request_ctx.get(8..16)?.try_into().ok()?;
    Some(CRead {
        ticket: u64::from_le_bytes(ticket),
        index: state.index,
    })
}

/// A C array that may be NULL when it is empty.
///
/// # Safety
/// `data` points to `len` values that live as long as the result.
unsafe fn array<'a, T>(data: *const T, len: usize) -> &'a [T] {
    if len == 0 {
        &[]
    } else {
        unsafe { slice::from_raw_parts(data, len) }
    }
}
