//! The functions that C calls. Each pointer is what raft_face.h says: valid, and used by one thread
//! at a time.

use super::*;

#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_node_new(config: *const CConfig) -> *mut Node {
    match Node::new(unsafe { &*config }) {
        Some(node) => Box::into_raw(Box::new(node)),
        None => std::ptr::null_mut(),
    }
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_node_free(node: *mut Node) {
    if !node.is_null() {
        drop(unsafe { Box::from_raw(node) });
    }
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_sink_push(sink: *mut Sink, entry: *const CEntry) -> bool {
    unsafe { (*sink).push(&*entry) }
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_node_tick(node: *mut Node) {
    unsafe { &mut *node }.tick();
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_node_quiesce(node: *mut Node, silent: *const CIds) {
    let node = unsafe { &mut *node };
    let raft = &node.raw.raft;
    let is_away = |id: u64| {
        let heard = node.answers.last_tick(id, raft.term);
        unsafe { &*silent }.as_slice().contains(&id)
            && heard.is_none_or(|tick| node.ticks - tick > raft.election_timeout() as u64)
    };
    node.quiescence.begin(&node.raw, is_away);
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_node_wake(node: *mut Node, missed_ticks: u32) {
    unsafe { &mut *node }.wake(missed_ticks as usize);
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_node_campaign(node: *mut Node) {
    let node = unsafe { &mut *node };
    if node.may_stand() {
        let _ = node.raw.campaign(); /* raft-rs never refuses it */
        node.pin_timeout();
    }
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_node_step(node: *mut Node, bytes: CSlice) -> bool {
    let node = unsafe { &mut *node };
    let Ok(message) = Message::decode(unsafe { array(bytes.data, bytes.len) }) else {
        return false;
    };
    let taken = node.step(message);
    node.pin_timeout();
    taken
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_node_propose(node: *mut Node, data: CSlice) -> u64 {
    let node = unsafe { &mut *node };
    if node.raw.raft.state != StateRole::Leader {
        return 0; /* raft-rs would forward it, and its index would be unknown here */
    }
    let bytes = unsafe { array(data.data, data.len) }.to_vec();
    match node.raw.propose(Vec::new(), bytes) {
        Ok(()) => node.raw.raft.raft_log.last_index(),
        Err(_) => 0,
    }
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_node_propose_members(
    node: *mut Node,
    members: *const CMembers,
) -> u64 {
    let node = unsafe { &mut *node };
    let raft = &node.raw.raft;
    /* raft-rs would put an empty entry in the place of a change that comes too early. */
    if raft.state != StateRole::Leader || raft.has_pending_conf() {
        return 0;
    }
    let change = members::change(node.raw.store().members(), unsafe { &*members });
    match node.raw.propose_conf_change(Vec::new(), change) {
        Ok(()) => node.raw.raft.raft_log.last_index(),
        Err(_) => 0,
    }
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_node_members_after(
    node: *const Node,
    entry: *const CEntry,
    out: *mut CMembers,
) -> bool {
    let node = unsafe { &*node };
    match unsafe { members::read_change(&*entry) }
        .and_then(|c| members::after(node.raw.raft.prs(), &c))
    {
        Some(state) => CMembers::of(&state, unsafe { &*entry }.index())
            .map(|m| unsafe { *out = m })
            .is_some(),
        None => false,
    }
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_node_apply_members(node: *mut Node, entry: *const CEntry) {
    let node = unsafe { &mut *node };
    let state = unsafe { members::read_change(&*entry) }
        .and_then(|change| node.raw.apply_conf_change(&change).ok())
        .and_then(|state| CMembers::of(&state, unsafe { &*entry }.index()));
    node.raw.mut_store().set_members(state.unwrap()); /* as raft_node_members_after said */
    /* raft-rs counts on a leader that is a voter. The others elect one. */
    let raft = &mut node.raw.raft;
    if raft.state == StateRole::Leader && !raft.promotable() {
        raft.become_follower(raft.term, 0);
        node.pin_timeout();
    }
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_node_keeps_up(node: *const Node, id: u64) -> bool {
    let node = unsafe { &*node };
    let raft = &node.raw.raft;
    let enough = raft.raft_log.committed.saturating_sub(KEEPS_UP_ENTRIES);
    let heard = node.answers.last_tick(id, raft.term);
    heard.is_some_and(|tick| node.ticks - tick <= raft.election_timeout() as u64)
        && raft
            .prs()
            .get(id)
            .is_some_and(|pr| pr.matched > 0 && pr.matched >= enough)
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_node_roll_call(node: *mut Node) {
    let node = unsafe { &mut *node };
    node.answers.begin_roll_call();
    node.raw.ping();
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_node_has_answered(node: *const Node, id: u64) -> bool {
    let node = unsafe { &*node };
    node.answers.answered_roll_call(id, node.raw.raft.term)
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_node_matched(node: *const Node, id: u64) -> u64 {
    unsafe { &*node }
        .raw
        .raft
        .prs()
        .get(id)
        .map_or(0, |pr| pr.matched)
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_node_lead(node: *mut Node, id: u64) {
    unsafe { &mut *node }.raw.transfer_leader(id);
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_node_read(node: *mut Node, ticket: u64) {
    let node = unsafe { &mut *node };
    let id = node.raw.raft.id;
    node.raw.read_index(read_context(id, ticket));
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_node_take(node: *mut Node, out: *mut CNews) {
    let node = unsafe { &mut *node };
    node.reads.clear();
    node.gather();
    let messages = node.outbox.take();
    unsafe {
        *out = CNews {
            messages: messages.as_ptr(),
            messages_len: messages.len(),
            reads: node.reads.as_ptr(),
            reads_len: node.reads.len(),
        }
    };
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_node_write(node: *mut Node, out: *mut CWrite) -> bool {
    unsafe { &mut *node }.write(unsafe { &mut *out })
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_node_written(node: *mut Node) {
    unsafe { &mut *node }.written();
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_node_unapplied(
    node: *const Node,
    out: *mut CEntry,
    len_max: usize,
    bytes_max: usize,
) -> usize {
    let node = unsafe { &*node };
    let mut n = 0;
    let mut bytes = 0;
    for entry in node.raw.store().held(node.applied + 1, node.committed + 1) {
        bytes += entry.data.len();
        if n == len_max || (n > 0 && bytes > bytes_max) {
            break;
        }
        unsafe { out.add(n).write(CEntry::of(entry)) };
        n += 1;
    }
    n
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_node_applied(node: *mut Node, index: u64) {
    let node = unsafe { &mut *node };
    assert!(node.applied <= index && index <= node.committed);
    node.applied = index;
    node.raw.advance_apply_to(index);
    node.raw.mut_store().trim(index);
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_node_cut(node: *mut Node, cut_index: u64, cut_term: u64) {
    unsafe { &mut *node }
        .raw
        .mut_store()
        .cut(cut_index, cut_term);
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_node_wants_snapshot(node: *const Node) -> bool {
    let node = unsafe { &*node };
    node.raw.raft.state == StateRole::Leader && node.raw.store().wants_snapshot()
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_node_give_snapshot(node: *mut Node, index: u64, data: CSlice) {
    let data = unsafe { array(data.data, data.len) };
    unsafe { &mut *node }
        .raw
        .mut_store()
        .give_snapshot(index, data);
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_node_offered(node: *const Node, out: *mut CSnapshot) -> bool {
    let node = unsafe { &*node };
    match node.offered.as_ref().and_then(CSnapshot::of) {
        Some(s) => {
            unsafe { out.write(s) };
            true
        }
        None => false,
    }
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_node_decline(node: *mut Node) {
    unsafe { (*node).offered = None };
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_node_accept(node: *mut Node) -> bool {
    let node = unsafe { &mut *node };
    let raft = &node.raw.raft;
    let is_stale = node.offered.is_some() && raft.term < node.offered_in;
    if raft.leader_id == 0 || is_stale || node.writing.is_some() || node.must_write {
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

#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_node_status(node: *const Node, out: *mut CStatus) {
    let node = unsafe { &*node };
    let raft = &node.raw.raft;
    unsafe {
        *out = CStatus {
            term: raft.term,
            leader: raft.leader_id,
            commit: raft.raft_log.committed,
            last_index: raft.raft_log.last_index(),
            missed_index: node.missed_index(),
            transferee: raft.lead_transferee.unwrap_or(0),
            is_leader: raft.state == StateRole::Leader,
            members_change: raft.has_pending_conf(),
            is_idle: node.quiescence.has_offer(),
            is_quiescent: node.quiescence.is_quiescent(),
            relies_on_link: node.quiescence.relies_on_link(),
            has_diverged: node.has_diverged,
        }
    };
}
