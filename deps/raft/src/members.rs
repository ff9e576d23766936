//! Who belongs to a group, for C and for raft-rs.
//!
//! raft-rs knows no index of its ConfState. It is needed: a member that begins from a snapshot, or
//! from what is stored, may have the members of a later entry than the last that it has applied,
//! and must not apply that change again.

use crate::mirror::CEntry;
use prost::Message as _;
use raft::eraftpb::{
    ConfChange, ConfChangeSingle, ConfChangeType, ConfChangeV2, ConfState, EntryType,
};
use raft::{Changer, ProgressTracker};
use raft_proto::ConfChangeI;

const MEMBERS_MAX: usize = 9;

#[repr(C)]
#[derive(Clone, Copy, Default)]
pub struct CIds {
    ids: [u64; MEMBERS_MAX],
    len: usize,
}

impl CIds {
    fn of(ids: &[u64]) -> Option<CIds> {
        let mut out = CIds::default();
        out.ids.get_mut(..ids.len())?.copy_from_slice(ids);
        out.ids[..ids.len()].sort_unstable(); /* raft-rs keeps them in sets */
        out.len = ids.len();
        Some(out)
    }

    pub fn as_slice(&self) -> &[u64] {
        &self.ids[..self.len]
    }
}

#[repr(C)]
#[derive(Clone, Copy, Default)]
pub struct CMembers {
    /// Of the entry that made them so; 0: the group began with them.
    pub index: u64,
    voters: CIds,
    learners: CIds,
    voters_before: CIds,
    learners_next: CIds,
}

impl CMembers {
    pub fn of(state: &ConfState, index: u64) -> Option<CMembers> {
        Some(CMembers {
            index,
            voters: CIds::of(&state.voters)?,
            learners: CIds::of(&state.learners)?,
            voters_before: CIds::of(&state.voters_outgoing)?,
            learners_next: CIds::of(&state.learners_next)?,
        })
    }

    pub fn has(&self, id: u64) -> bool {
        let lists = [&self.voters, &self.learners, &self.voters_before];
        lists.iter().any(|l| l.as_slice().contains(&id))
    }

    pub fn has_others(&self) -> bool {
        self.voters.len + self.learners.len + self.voters_before.len > 1
    }

    /// Voters are being exchanged, which takes two entries.
    pub fn is_joint(&self) -> bool {
        self.voters_before.len > 0
    }

    pub fn to_state(self) -> ConfState {
        ConfState {
            voters: self.voters.as_slice().to_vec(),
            learners: self.learners.as_slice().to_vec(),
            voters_outgoing: self.voters_before.as_slice().to_vec(),
            learners_next: self.learners_next.as_slice().to_vec(),
            auto_leave: self.is_joint(),
        }
    }
}

/// Nobody is named twice where raft-rs counts on it, nor 0 at all. It panics on other states.
pub fn is_sound(state: &ConfState) -> bool {
    let ids = |lists: &[&[u64]]| {
        let mut all = lists.concat();
        let len = all.len();
        all.sort_unstable();
        all.dedup();
        all.len() == len && all.first() != Some(&0)
    };
    let (voters, before) = (&state.voters, &state.voters_outgoing);
    !voters.is_empty()
        && ids(&[voters, &state.learners, &state.learners_next])
        && ids(&[before, &state.learners])
        && state.learners_next.iter().all(|id| before.contains(id))
        && state.auto_leave != before.is_empty()
        && CMembers::of(state, 0).is_some()
}

/// What leads from the members that there are to the wanted voters and learners. Empty while
/// voters are being exchanged: that ends the exchange.
pub fn change(now: &CMembers, wanted: &CMembers) -> ConfChangeV2 {
    let mut out = ConfChangeV2::default();
    if now.is_joint() {
        return out;
    }
    let (voters, learners) = (wanted.voters.as_slice(), wanted.learners.as_slice());
    let (now_voters, now_learners) = (now.voters.as_slice(), now.learners.as_slice());
    let mut add = |id: u64, kind: ConfChangeType| {
        out.changes.push(ConfChangeSingle {
            change_type: kind as i32,
            node_id: id,
        });
    };
    for &id in voters.iter().filter(|id| !now_voters.contains(id)) {
        add(id, ConfChangeType::AddNode);
    }
    for &id in learners.iter().filter(|id| !now_learners.contains(id)) {
        add(id, ConfChangeType::AddLearnerNode);
    }
    for &id in now_voters.iter().chain(now_learners) {
        if !voters.contains(&id) && !learners.contains(&id) {
            add(id, ConfChangeType::RemoveNode);
        }
    }
    out
}

/// None: it is no change of members.
///
/// # Safety
/// The entry's data is readable.
pub unsafe fn read_change(e: &CEntry) -> Option<ConfChangeV2> {
    match e.kind()? {
        EntryType::EntryConfChange => ConfChange::decode(unsafe { e.bytes() })
            .ok()
            .map(ConfChangeI::into_v2),
        EntryType::EntryConfChangeV2 => ConfChangeV2::decode(unsafe { e.bytes() }).ok(),
        EntryType::EntryNormal => None,
    }
}

/// The members that a change will make. None: it does not fit those that there are.
pub fn after(now: &ProgressTracker, change: &ConfChangeV2) -> Option<ConfState> {
    let mut changer = Changer::new(now);
    let (configuration, _) = if change.leave_joint() {
        changer.leave_joint()
    } else if let Some(auto_leave) = change.enter_joint() {
        changer.enter_joint(auto_leave, &change.changes)
    } else {
        changer.simple(&change.changes)
    }
    .ok()?;
    Some(configuration.to_conf_state())
}
