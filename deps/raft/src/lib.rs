//! The raft face: raft-rs behind C functions, declared and documented in shard/log/raft_face.h.
//!
//! No logic of its own: it carries bytes and numbers between C and `RawNode`, keeps the part of the
//! log that raft-rs asks for all the time (mirror.rs), holds messages back until what they promise
//! is synced (outbox.rs), and refuses messages on which raft-rs would panic (screen.rs). A panic
//! aborts the process.

mod answers;
mod members;
mod mirror;
mod outbox;
mod screen;

use answers::Answers;
use members::CMembers;
use mirror::{CEntry, CHardState, CSlice, CTermRun, Mirror, ReadFn, Sink};
use outbox::{CMessage, Outbox};
use prost::Message as _;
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
}

pub struct Node {
    raw: RawNode<Mirror>,
    seed: u64,
    ticks: u64,
    outbox: Outbox,
    answers: Answers,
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
    /// The term whose leader was told how far this member is.
    greeted: u64,
    /// Entries up to it were handed out as committed.
    committed: u64,
    applied: u64,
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
            reads: Vec::new(),
            unwritten: None,
            hard_state: None,
            must_write: false,
            taken: 0,
            writing: None,
            entries: Vec::new(),
            offered: None,
            restoring: None,
            greeted: 0,
            committed: c.applied,
            applied: c.applied,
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
        if !self.fits(&message) {
            return false;
        }
        let is_new = message.get_msg_type() == MessageType::MsgSnapshot
            && message.get_snapshot().get_metadata().index > self.raw.raft.raft_log.committed;
        if is_new && message.term >= self.raw.raft.term {
            /* What it describes is fetched first: see raft_node_accept. */
            if self.offered.is_none() && self.restoring.is_none() {
                self.offered = message.snapshot;
            }
            return true;
        }
        let (kind, from, term) = (message.get_msg_type(), message.from, message.term);
        let taken = self.raw.step(message).is_ok();
        match kind {
            MessageType::MsgHeartbeat if taken => self.greet(from),
            MessageType::MsgHeartbeatResponse | MessageType::MsgAppendResponse
                if taken && term == self.raw.raft.term =>
            {
                self.answers.note(from, term, self.ticks);
            }
            _ => {}
        }
        taken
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
        slice::from_raw_parts(data, len)
    }
}

// What follows is called from C. Each pointer is what raft_face.h says: valid, and used by one
// thread at a time.

#[no_mangle]
pub unsafe extern "C" fn raft_node_new(config: *const CConfig) -> *mut Node {
    match Node::new(&*config) {
        Some(node) => Box::into_raw(Box::new(node)),
        None => std::ptr::null_mut(),
    }
}

#[no_mangle]
pub unsafe extern "C" fn raft_node_free(node: *mut Node) {
    if !node.is_null() {
        drop(Box::from_raw(node));
    }
}

#[no_mangle]
pub unsafe extern "C" fn raft_sink_push(sink: *mut Sink, entry: *const CEntry) -> bool {
    (*sink).push(&*entry)
}

#[no_mangle]
pub unsafe extern "C" fn raft_node_tick(node: *mut Node) {
    let node = &mut *node;
    if node.raw.raft.state == StateRole::Leader || node.may_stand() {
        node.raw.tick();
    } else {
        /* The time counts all the same, so that it does not hold on to a dead leader. */
        node.raw.raft.election_elapsed += 1;
    }
    node.ticks += 1;
    node.offer_again();
    node.pin_timeout();
}

#[no_mangle]
pub unsafe extern "C" fn raft_node_campaign(node: *mut Node) {
    let node = &mut *node;
    if node.may_stand() {
        let _ = node.raw.campaign(); /* raft-rs never refuses it */
        node.pin_timeout();
    }
}

#[no_mangle]
pub unsafe extern "C" fn raft_node_step(node: *mut Node, bytes: CSlice) -> bool {
    let node = &mut *node;
    let Ok(message) = Message::decode(array(bytes.data, bytes.len)) else {
        return false;
    };
    let taken = node.step(message);
    node.pin_timeout();
    taken
}

#[no_mangle]
pub unsafe extern "C" fn raft_node_propose(node: *mut Node, data: CSlice) -> u64 {
    let node = &mut *node;
    if node.raw.raft.state != StateRole::Leader {
        return 0; /* raft-rs would forward it, and its index would be unknown here */
    }
    let bytes = array(data.data, data.len).to_vec();
    match node.raw.propose(Vec::new(), bytes) {
        Ok(()) => node.raw.raft.raft_log.last_index(),
        Err(_) => 0,
    }
}

#[no_mangle]
pub unsafe extern "C" fn raft_node_propose_members(
    node: *mut Node,
    members: *const CMembers,
) -> u64 {
    let node = &mut *node;
    let raft = &node.raw.raft;
    /* raft-rs would put an empty entry in the place of a change that comes too early. */
    if raft.state != StateRole::Leader || raft.has_pending_conf() {
        return 0;
    }
    let change = members::change(node.raw.store().members(), &*members);
    match node.raw.propose_conf_change(Vec::new(), change) {
        Ok(()) => node.raw.raft.raft_log.last_index(),
        Err(_) => 0,
    }
}

#[no_mangle]
pub unsafe extern "C" fn raft_node_members_after(
    node: *const Node,
    entry: *const CEntry,
    out: *mut CMembers,
) -> bool {
    let node = &*node;
    match members::read_change(&*entry).and_then(|c| members::after(node.raw.raft.prs(), &c)) {
        Some(state) => CMembers::of(&state, (*entry).index())
            .map(|m| *out = m)
            .is_some(),
        None => false,
    }
}

#[no_mangle]
pub unsafe extern "C" fn raft_node_apply_members(node: *mut Node, entry: *const CEntry) {
    let node = &mut *node;
    let state = members::read_change(&*entry)
        .and_then(|change| node.raw.apply_conf_change(&change).ok())
        .and_then(|state| CMembers::of(&state, (*entry).index()));
    node.raw.mut_store().set_members(state.unwrap()); /* as raft_node_members_after said */
    /* raft-rs counts on a leader that is a voter. The others elect one. */
    let raft = &mut node.raw.raft;
    if raft.state == StateRole::Leader && !raft.promotable() {
        raft.become_follower(raft.term, 0);
        node.pin_timeout();
    }
}

#[no_mangle]
pub unsafe extern "C" fn raft_node_keeps_up(node: *const Node, id: u64) -> bool {
    let node = &*node;
    let raft = &node.raw.raft;
    let enough = raft.raft_log.committed.saturating_sub(KEEPS_UP_ENTRIES);
    let heard = node.answers.last_tick(id, raft.term);
    heard.is_some_and(|tick| node.ticks - tick <= raft.election_timeout() as u64)
        && raft
            .prs()
            .get(id)
            .is_some_and(|pr| pr.matched > 0 && pr.matched >= enough)
}

#[no_mangle]
pub unsafe extern "C" fn raft_node_roll_call(node: *mut Node) {
    let node = &mut *node;
    node.answers.begin_roll_call();
    node.raw.ping();
}

#[no_mangle]
pub unsafe extern "C" fn raft_node_has_answered(node: *const Node, id: u64) -> bool {
    let node = &*node;
    node.answers.answered_roll_call(id, node.raw.raft.term)
}

#[no_mangle]
pub unsafe extern "C" fn raft_node_matched(node: *const Node, id: u64) -> u64 {
    (*node).raw.raft.prs().get(id).map_or(0, |pr| pr.matched)
}

#[no_mangle]
pub unsafe extern "C" fn raft_node_lead(node: *mut Node, id: u64) {
    (*node).raw.transfer_leader(id);
}

#[no_mangle]
pub unsafe extern "C" fn raft_node_read(node: *mut Node, ticket: u64) {
    let node = &mut *node;
    let id = node.raw.raft.id;
    node.raw.read_index(read_context(id, ticket));
}

#[no_mangle]
pub unsafe extern "C" fn raft_node_take(node: *mut Node, out: *mut CNews) {
    let node = &mut *node;
    node.reads.clear();
    node.gather();
    let messages = node.outbox.take();
    *out = CNews {
        messages: messages.as_ptr(),
        messages_len: messages.len(),
        reads: node.reads.as_ptr(),
        reads_len: node.reads.len(),
    };
}

#[no_mangle]
pub unsafe extern "C" fn raft_node_write(node: *mut Node, out: *mut CWrite) -> bool {
    (*node).write(&mut *out)
}

#[no_mangle]
pub unsafe extern "C" fn raft_node_written(node: *mut Node) {
    (*node).written();
}

#[no_mangle]
pub unsafe extern "C" fn raft_node_unapplied(
    node: *const Node,
    out: *mut CEntry,
    len_max: usize,
    bytes_max: usize,
) -> usize {
    let node = &*node;
    let mut n = 0;
    let mut bytes = 0;
    for entry in node.raw.store().held(node.applied + 1, node.committed + 1) {
        bytes += entry.data.len();
        if n == len_max || (n > 0 && bytes > bytes_max) {
            break;
        }
        out.add(n).write(CEntry::of(entry));
        n += 1;
    }
    n
}

#[no_mangle]
pub unsafe extern "C" fn raft_node_applied(node: *mut Node, index: u64) {
    let node = &mut *node;
    assert!(node.applied <= index && index <= node.committed);
    node.applied = index;
    node.raw.advance_apply_to(index);
    node.raw.mut_store().trim(index);
}

#[no_mangle]
pub unsafe extern "C" fn raft_node_cut(node: *mut Node, cut_index: u64, cut_term: u64) {
    (*node).raw.mut_store().cut(cut_index, cut_term);
}

#[no_mangle]
pub unsafe extern "C" fn raft_node_wants_snapshot(node: *const Node) -> bool {
    let node = &*node;
    node.raw.raft.state == StateRole::Leader && node.raw.store().wants_snapshot()
}

#[no_mangle]
pub unsafe extern "C" fn raft_node_give_snapshot(node: *mut Node, index: u64, data: CSlice) {
    let data = array(data.data, data.len);
    (*node).raw.mut_store().give_snapshot(index, data);
}

#[no_mangle]
pub unsafe extern "C" fn raft_node_offered(node: *const Node, out: *mut CSnapshot) -> bool {
    let node = &*node;
    match node.offered.as_ref().and_then(CSnapshot::of) {
        Some(s) => {
            out.write(s);
            true
        }
        None => false,
    }
}

#[no_mangle]
pub unsafe extern "C" fn raft_node_decline(node: *mut Node) {
    (*node).offered = None;
}

#[no_mangle]
pub unsafe extern "C" fn raft_node_accept(node: *mut Node) -> bool {
    let node = &mut *node;
    let raft = &node.raw.raft;
    let term = node.offered.as_ref().map_or(0, |s| s.get_metadata().term);
    if raft.leader_id == 0 || term > raft.term || node.writing.is_some() || node.must_write {
        return false;
    }
    let Some(snapshot) = node.offered.take() else {
        return true;
    };
    if raft.leader_id == raft.id {
        return true;
    }
    /* Who offered it may lead no more. What is committed stays so, whoever says it. */
    let message = Message {
        msg_type: MessageType::MsgSnapshot as i32,
        to: raft.id,
        from: raft.leader_id,
        term: raft.term,
        snapshot: Some(snapshot),
        ..Message::default()
    };
    if node.fits(&message) {
        let _ = node.raw.step(message);
        node.pin_timeout();
    }
    true
}

#[no_mangle]
pub unsafe extern "C" fn raft_node_status(node: *const Node, out: *mut CStatus) {
    let node = &*node;
    let raft = &node.raw.raft;
    *out = CStatus {
        term: raft.term,
        leader: raft.leader_id,
        commit: raft.raft_log.committed,
        last_index: raft.raft_log.last_index(),
        missed_index: node.missed_index(),
        transferee: raft.lead_transferee.unwrap_or(0),
        is_leader: raft.state == StateRole::Leader,
        members_change: raft.has_pending_conf(),
    };
}
