//! Which messages reach raft-rs. It panics on what no correct peer sends, and a peer may be broken:
//! so a message is looked at first, and one that does not fit is refused.

use crate::members;
use crate::mirror::Mirror;
use raft::RawNode;
use raft::eraftpb::{Message, MessageType};

/// Elections count terms up by one; a jump beyond this is no election's, and would soon leave no
/// terms to count to.
const TERM_JUMP_MAX: u64 = 1 << 32;
/// RAFT_TERM_FENCE of raft_face.h.
const TERM_FENCE: u64 = 1 << 20;
/// A snapshot leaves indexes to count to.
const INDEX_MAX: u64 = 1 << 62;

/// Whether the sender was left behind when the group was forced to go on without it. Any answer
/// would tell it the new term, with which it could depose the leader. A stranger in a recent term
/// may be a new member, of which this one has not heard yet.
pub fn is_fenced(raw: &RawNode<Mirror>, m: &Message) -> bool {
    raw.raft.term.saturating_sub(m.term) >= TERM_FENCE / 2 && !raw.store().members().has(m.from)
}

/// Whether raft-rs bears an election now. It looks for changes of the members behind the applied
/// entry, which lies before the log while a snapshot is installed. A member that needs no vote but
/// its own leads at once, and a new leader must have synced all of its log.
pub fn may_stand(raw: &RawNode<Mirror>, log_is_synced: bool) -> bool {
    let (raft, log) = (&raw.raft, &raw.raft.raft_log);
    let needs_votes = || {
        raft.prs()
            .conf()
            .voters()
            .ids()
            .iter()
            .any(|id| id != raft.id)
    };
    raft.promotable() && log.applied + 1 >= log.first_index() && (log_is_synced || needs_votes())
}

pub fn fits(raw: &RawNode<Mirror>, log_is_synced: bool, m: &Message) -> bool {
    let raft = &raw.raft;
    if m.to != raft.id || m.from == raft.id || m.from == 0 || m.request_snapshot != 0 {
        return false;
    }
    if m.priority != 0 || m.deprecated_priority != 0 {
        return false; /* no member has one */
    }
    let Some(kind) = MessageType::from_i32(m.msg_type) else {
        return false;
    };
    if kind == MessageType::MsgReadIndex {
        return m.term == 0 && m.entries.len() == 1;
    }
    if m.term == 0 || m.term > raft.term.saturating_add(TERM_JUMP_MAX) {
        return false;
    }
    let last = raft.raft_log.last_index();
    match kind {
        MessageType::MsgAppend => entries_fit(raw, m),
        MessageType::MsgHeartbeat => m.commit <= last,
        MessageType::MsgAppendResponse => m.reject || m.index <= last,
        /* A candidate asks for votes once its log is synced, so none can come before. */
        MessageType::MsgRequestVoteResponse if !m.reject && !log_is_synced => false,
        MessageType::MsgRequestVote
        | MessageType::MsgRequestVoteResponse
        | MessageType::MsgRequestPreVote
        | MessageType::MsgRequestPreVoteResponse => m.commit == 0 || m.commit_term <= m.term,
        MessageType::MsgHeartbeatResponse => true,
        MessageType::MsgTimeoutNow => may_stand(raw, log_is_synced),
        MessageType::MsgReadIndexResp => m.entries.len() == 1,
        MessageType::MsgSnapshot => snapshot_fits(raw, m),
        /* Proposals and wishes for another leader go to the leader in other ways; the rest is for
         * the node itself. */
        _ => false,
    }
}

/// Whether a leader's log differs from what was committed here. Raft rules that out, unless a
/// member that has elected it was started from an older copy of its disk.
pub fn contradicts(raw: &RawNode<Mirror>, m: &Message) -> bool {
    let log = &raw.raft.raft_log;
    let differs = |index: u64, term: u64| {
        (log.first_index()..=log.committed).contains(&index)
            && log.term(index).is_ok_and(|known| known != term)
    };
    m.msg_type == MessageType::MsgAppend as i32
        && m.to == raw.raft.id
        && m.term >= raw.raft.term
        && (differs(m.index, m.log_term) || m.entries.iter().any(|e| differs(e.index, e.term)))
}

/// A leader's answer to a member that has committed entries behind the end of its log: it has no
/// term there. That contradicts the member's log even if both have used the same terms.
pub fn objection(raw: &RawNode<Mirror>, m: &Message) -> Option<Message> {
    let raft = &raw.raft;
    let is_ahead = m.msg_type == MessageType::MsgAppendResponse as i32
        && !m.reject
        && m.index > raft.raft_log.last_index();
    let is_follower = m.to == raft.id && m.from != raft.id && raw.store().members().has(m.from);
    (is_ahead && is_follower && raft.leader_id == raft.id && m.term == raft.term).then(|| Message {
        msg_type: MessageType::MsgAppend as i32,
        from: raft.id,
        to: m.from,
        term: raft.term,
        index: m.index,
        ..Message::default()
    })
}

/// Of a committed entry, with data that begins with the index of its members.
fn snapshot_fits(raw: &RawNode<Mirror>, m: &Message) -> bool {
    let log = &raw.raft.raft_log;
    let snapshot = m.get_snapshot();
    let meta = snapshot.get_metadata();
    (1..=INDEX_MAX).contains(&meta.index)
        && meta.term > 0
        && meta.term <= m.term
        && (meta.index != log.committed || log.match_term(meta.index, meta.term))
        && snapshot.data.len() >= 8
        && members::is_sound(meta.get_conf_state())
}

/// Entries follow each other, their terms do not fall, and none differs from a committed one. Term
/// 0 belongs to index 0 alone: raft-rs answers it for every index that is not there.
fn entries_fit(raw: &RawNode<Mirror>, m: &Message) -> bool {
    let log = &raw.raft.raft_log;
    if (m.index == 0) != (m.log_term == 0) {
        return false;
    }
    let mut index = m.index;
    let mut term = m.log_term;
    for e in &m.entries {
        index = index.saturating_add(1);
        if e.index != index || e.term == 0 || e.term < term || e.term > m.term {
            return false;
        }
        term = e.term;
        if index <= log.committed && index >= log.first_index() && log.term(index) != Ok(term) {
            return false;
        }
    }
    true
}
