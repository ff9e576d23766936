//! What raft-rs reads of the log, beside log.mdb, which holds the truth and is written by C.
//!
//! Three things are kept here because raft-rs asks for them at every step, or before C has synced
//! them: the hard state at the start, the term of every entry (as runs, since terms change
//! seldom), and the entries that are not yet applied. Older entries, which only a follower that
//! fell behind needs, are read through a callback. Who needs what was cut off the log gets a
//! snapshot, which C is asked for.

use crate::CConfig;
use crate::members::CMembers;
use raft::eraftpb::{Entry, EntryType, HardState, Snapshot, SnapshotMetadata};
use raft::{Error, GetEntriesContext, RaftState, Result, Storage, StorageError};
use std::cell::RefCell;
use std::collections::VecDeque;
use std::ffi::c_void;
use std::ptr;

/// Applied entries kept for followers when there are any.
const HELD_BYTES_MAX: usize = 8 << 20;

#[repr(C)]
#[derive(Clone, Copy)]
pub struct CSlice {
    pub data: *const u8,
    pub len: usize,
}

impl CSlice {
    pub fn of(bytes: &[u8]) -> CSlice {
        CSlice {
            data: bytes.as_ptr(),
            len: bytes.len(),
        }
    }
}

#[repr(C)]
pub struct CEntry {
    index: u64,
    term: u64,
    kind: u32,
    data: CSlice,
}

impl CEntry {
    /// Borrowed from the entry.
    pub fn of(e: &Entry) -> CEntry {
        CEntry {
            index: e.index,
            term: e.term,
            kind: e.entry_type as u32,
            data: CSlice::of(&e.data),
        }
    }

    pub fn index(&self) -> u64 {
        self.index
    }

    pub fn kind(&self) -> Option<EntryType> {
        EntryType::from_i32(self.kind as i32)
    }

    /// # Safety
    /// The entry's data is readable.
    pub unsafe fn bytes(&self) -> &[u8] {
        unsafe { crate::array(self.data.data, self.data.len) }
    }
}

#[repr(C)]
#[derive(Clone, Copy, Default)]
pub struct CHardState {
    term: u64,
    vote: u64,
    commit: u64,
}

impl CHardState {
    pub fn term(&self) -> u64 {
        self.term
    }
}

impl From<&HardState> for CHardState {
    fn from(hs: &HardState) -> CHardState {
        CHardState {
            term: hs.term,
            vote: hs.vote,
            commit: hs.commit,
        }
    }
}

#[repr(C)]
#[derive(Clone, Copy)]
pub struct CTermRun {
    first_index: u64,
    term: u64,
}

pub type ReadFn =
    extern "C" fn(arg: *mut c_void, lo: u64, hi: u64, bytes_max: u64, sink: *mut Sink) -> bool;

/// Takes the entries that a read gives.
pub struct Sink {
    entries: Vec<Entry>,
}

impl Sink {
    /// Copies the entry. False when its kind is unknown.
    ///
    /// # Safety
    /// The entry's data is readable.
    pub unsafe fn push(&mut self, c: &CEntry) -> bool {
        let Some(kind) = c.kind() else {
            return false;
        };
        let mut e = Entry {
            index: c.index,
            term: c.term,
            ..Entry::default()
        };
        e.set_entry_type(kind);
        e.data = unsafe { c.bytes() }.to_vec();
        self.entries.push(e);
        true
    }
}

/// A snapshot for a follower that needs what was cut off. Each is sent once: C knows for how long
/// the state that it describes can be fetched, so it is asked again for the next one.
enum Wanted {
    No,
    Yes,
    Here(Snapshot),
}

pub struct Mirror {
    hard_state: HardState,
    members: CMembers,
    cut_index: u64,
    cut_term: u64,
    last_index: u64,
    /// Ascending; the first one holds the entry after the cut.
    runs: Vec<CTermRun>,
    /// The last entries of the log, without a hole: at least those that are not applied.
    held: VecDeque<Entry>,
    held_bytes: usize,
    /// C is writing entries from `lent` on. Those of them that raft replaces meanwhile are kept.
    lent: Option<u64>,
    replaced: Vec<Entry>,
    snapshot: RefCell<Wanted>,
    read: ReadFn,
    read_arg: *mut c_void,
}

impl Mirror {
    /// None when the entries after the applied one cannot be read.
    pub fn load(c: &CConfig) -> Option<Mirror> {
        let mut hard_state = HardState::default();
        hard_state.term = c.hard_state.term;
        hard_state.vote = c.hard_state.vote;
        hard_state.commit = c.hard_state.commit;
        let mut mirror = Mirror {
            hard_state,
            members: unsafe { *c.members },
            cut_index: c.cut_index,
            cut_term: c.cut_term,
            last_index: c.last_index,
            runs: unsafe { crate::array(c.runs, c.runs_len) }.to_vec(),
            held: VecDeque::new(),
            held_bytes: 0,
            lent: None,
            replaced: Vec::new(),
            snapshot: RefCell::new(Wanted::No),
            read: c.read,
            read_arg: c.read_arg,
        };
        if c.applied < c.last_index {
            let entries = mirror.read_stored(c.applied + 1, c.last_index + 1, u64::MAX)?;
            if entries.len() as u64 != c.last_index - c.applied {
                return None;
            }
            mirror.held_bytes = entries.iter().map(|e| e.data.len()).sum();
            mirror.held = entries.into();
        }
        Some(mirror)
    }

    fn read_stored(&self, lo: u64, hi: u64, bytes_max: u64) -> Option<Vec<Entry>> {
        let mut sink = Sink {
            entries: Vec::new(),
        };
        if (self.read)(self.read_arg, lo, hi, bytes_max, ptr::addr_of_mut!(sink)) {
            Some(sink.entries)
        } else {
            None
        }
    }

    fn held_first(&self) -> u64 {
        self.last_index + 1 - self.held.len() as u64
    }

    /// Adds entries behind what lies before the first of them.
    pub fn append(&mut self, entries: Vec<Entry>) {
        let Some(first) = entries.first().map(|e| e.index) else {
            return;
        };
        while self.last_index >= first {
            if let Some(e) = self.held.pop_back() {
                self.held_bytes -= e.data.len();
                if self.lent.is_some_and(|lent| e.index >= lent) {
                    self.replaced.push(e);
                }
            }
            self.last_index -= 1;
        }
        self.runs.retain(|r| r.first_index < first);
        for e in entries {
            assert_eq!(e.index, self.last_index + 1);
            if self.runs.last().is_none_or(|r| r.term != e.term) {
                self.runs.push(CTermRun {
                    first_index: e.index,
                    term: e.term,
                });
            }
            self.last_index = e.index;
            self.held_bytes += e.data.len();
            self.held.push_back(e);
        }
    }

    /// The held entries lo <= index < hi.
    pub fn held(&self, lo: u64, hi: u64) -> impl Iterator<Item = &Entry> {
        let first = self.held_first();
        let from = lo.saturating_sub(first) as usize;
        let to = (hi.saturating_sub(first) as usize).min(self.held.len());
        self.held.range(from.min(to)..to)
    }

    /// The entries from `first` on, to be written. They stay where they are until take_back.
    pub fn lend(&mut self, first: u64, out: &mut Vec<CEntry>) {
        assert!(self.lent.is_none());
        self.lent = Some(first);
        out.extend(self.held(first, u64::MAX).map(CEntry::of));
    }

    pub fn take_back(&mut self) {
        self.lent = None;
        self.replaced.clear();
    }

    pub fn members(&self) -> &CMembers {
        &self.members
    }

    pub fn set_members(&mut self, members: CMembers) {
        self.members = members;
    }

    /// Lets go of applied entries, but for some that followers may want.
    pub fn trim(&mut self, applied: u64) {
        let bytes_max = if self.members.has_others() {
            HELD_BYTES_MAX
        } else {
            0
        };
        while self.held_bytes > bytes_max || bytes_max == 0 {
            match self.held.front() {
                Some(e) if e.index <= applied => {
                    self.held_bytes -= e.data.len();
                    self.held.pop_front();
                }
                _ => break,
            }
        }
    }

    pub fn cut(&mut self, index: u64, term: u64) {
        assert!(self.cut_index <= index && index <= self.last_index);
        self.cut_index = index;
        self.cut_term = term;
        let gone = self.runs.partition_point(|r| r.first_index <= index + 1);
        self.runs.drain(..gone.saturating_sub(1));
        while self.held.front().is_some_and(|e| e.index <= index) {
            if let Some(e) = self.held.pop_front() {
                self.held_bytes -= e.data.len();
            }
        }
    }

    /// The log is empty behind the snapshot.
    pub fn restore(&mut self, meta: &SnapshotMetadata, members: CMembers) {
        self.members = members;
        self.cut_index = meta.index;
        self.cut_term = meta.term;
        self.last_index = meta.index;
        self.runs.clear();
        self.held.clear();
        self.held_bytes = 0;
        self.snapshot.replace(Wanted::No);
    }

    pub fn wants_snapshot(&self) -> bool {
        matches!(*self.snapshot.borrow(), Wanted::Yes)
    }

    /// Of the state machine as it was at `index`. No use when what follows is cut off by now.
    pub fn give_snapshot(&mut self, index: u64, data: &[u8]) {
        let Ok(term) = self.term(index) else {
            self.snapshot.replace(Wanted::No);
            return;
        };
        self.snapshot.replace(Wanted::Here(Snapshot {
            data: [&self.members.index.to_le_bytes(), data].concat(),
            metadata: Some(SnapshotMetadata {
                conf_state: Some(self.members.to_state()),
                index,
                term,
            }),
        }));
    }
}

impl Storage for Mirror {
    fn initial_state(&self) -> Result<RaftState> {
        Ok(RaftState::new(
            self.hard_state.clone(),
            self.members.to_state(),
        ))
    }

    fn entries(
        &self,
        low: u64,
        high: u64,
        max_size: impl Into<Option<u64>>,
        context: GetEntriesContext,
    ) -> Result<Vec<Entry>> {
        if low <= self.cut_index {
            return Err(Error::Store(StorageError::Compacted));
        }
        let bytes_max = max_size.into().unwrap_or(u64::MAX);
        let first = self.held_first();
        if low >= first {
            let mut entries: Vec<Entry> = self.held(low, high).cloned().collect();
            raft::util::limit_size(&mut entries, Some(bytes_max));
            return Ok(entries);
        }
        /* Fewer than asked for is fine. All that raft-rs wants without a follower to send to is
         * held; for a follower it asks again at the next heartbeat. */
        match self.read_stored(low, high.min(first), bytes_max) {
            Some(entries) if !entries.is_empty() => Ok(entries),
            _ if context.can_async() => Err(Error::Store(StorageError::LogTemporarilyUnavailable)),
            _ => Err(Error::Store(StorageError::Unavailable)),
        }
    }

    fn term(&self, index: u64) -> Result<u64> {
        if index == self.cut_index {
            return Ok(self.cut_term);
        }
        if index < self.cut_index {
            return Err(Error::Store(StorageError::Compacted));
        }
        let run = self.runs.partition_point(|r| r.first_index <= index);
        if index > self.last_index || run == 0 {
            return Err(Error::Store(StorageError::Unavailable));
        }
        Ok(self.runs[run - 1].term)
    }

    fn first_index(&self) -> Result<u64> {
        Ok(self.cut_index + 1)
    }

    fn last_index(&self) -> Result<u64> {
        Ok(self.last_index)
    }

    fn snapshot(&self, request_index: u64, to: u64) -> Result<Snapshot> {
        let unavailable = Err(Error::Store(StorageError::SnapshotTemporarilyUnavailable));
        if !self.members.has(to) {
            return unavailable;
        }
        match self.snapshot.replace(Wanted::Yes) {
            Wanted::Here(s) if s.get_metadata().index >= self.cut_index.max(request_index) => {
                self.snapshot.replace(Wanted::No);
                Ok(s)
            }
            _ => unavailable,
        }
    }
}
