/* Raft face: one member of a raft group as a step machine, raft-rs behind C functions.
 *
 * In go ticks, messages and proposals; out come entries to write, messages to send and entries to
 * apply. It does no I/O but one callback that reads old entries, holds no lock, and knows no time
 * but its ticks. The code is Rust in deps/raft/src; of the log it decides nothing that raft-rs does
 * not.
 *
 * The log itself lies in log.mdb. The node mirrors what raft-rs reads at every step: the terms of
 * all entries, and the entries that are not applied; the latter at least are in memory twice while
 * they are written. Rejected: serving raft-rs from log.mdb alone. It reads entries before they are
 * synced, and a read transaction for each term it compares costs more than the mirror.
 *
 * The round of whoever drives it:
 *     raft_node_tick, _step, _propose, _read   any number of times
 *     raft_node_take                           messages that may go now, reads that may begin
 *     raft_node_write                          unless a write is under way: what to write and sync,
 *                                              then raft_node_written
 *     raft_node_unapplied, apply, _applied     at any time
 * A message that promises something comes out of take once it is synced, so a slow disk keeps a
 * leader from nothing but its own vote for its entries.
 *
 * A follower that needs what was cut off the leader's log gets a snapshot:
 *     leader     raft_node_wants_snapshot, then raft_node_give_snapshot with a description of the
 *                state machine as it was at an index. The state itself travels elsewhere.
 *     follower   raft_node_offered: what is described is fetched meanwhile; then raft_node_accept,
 *                and the next raft_node_write has it
 *
 * Pre-vote and check-quorum are on. A member that restarts from what it has synced is correct at
 * any point. Out of memory in Rust and broken invariants of raft-rs abort the process.
 *
 * Threads: a node belongs to one thread at a time. */
#ifndef SHOAL_SHARD_RAFT_FACE_H
#define SHOAL_SHARD_RAFT_FACE_H

#include "base/slice.h"
#include "shard/log/log_store.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* log_entry.type of what was proposed; others are changes of the members. */
#define RAFT_ENTRY_NORMAL 0u
#define RAFT_MEMBERS_MAX 9
/* A group whose term jumps by so much leaves its former members behind: a node ignores whoever is
 * no member and is half as many terms behind, and so never tells it the new term. */
#define RAFT_TERM_FENCE (UINT64_C(1) << 20)

struct raft_node;
struct raft_sink;

/* Ascending. */
struct raft_ids {
    uint64_t ids[RAFT_MEMBERS_MAX];
    size_t len;
};

static inline bool raft_ids_have(const struct raft_ids *s, uint64_t id)
{
    bool found = false;
    for (size_t i = 0; i < s->len && !found; i++) {
        found = s->ids[i] == id;
    }
    return found;
}

/* False: it is there, or there is no room. */
static inline bool raft_ids_add(struct raft_ids *s, uint64_t id)
{
    size_t at = s->len;
    if (s->len == RAFT_MEMBERS_MAX || raft_ids_have(s, id)) {
        return false;
    }
    for (; at > 0 && s->ids[at - 1] > id; at--) {
        s->ids[at] = s->ids[at - 1];
    }
    s->ids[at] = id;
    s->len++;
    return true;
}

struct raft_members {
    uint64_t index; /* of the entry that made them so; 0: the group began with them */
    struct raft_ids voters;
    struct raft_ids learners; /* they follow, and count for nothing */
    /* Only while voters are exchanged, which takes two entries: those of before, of whom a majority
     * has to agree as well, and who becomes a learner in the end. */
    struct raft_ids voters_before;
    struct raft_ids learners_next;
};

/* The state machine as it was when `index` was applied. */
struct raft_snapshot {
    uint64_t index;
    uint64_t term;
    struct raft_members members;
    struct slice data; /* what the machine gave to describe it */
};

/* Gives entries from lo on, below hi, until bytes_max are exceeded (one at least), to
 * raft_sink_push. False when it failed. */
typedef bool raft_read_fn(void *arg, uint64_t lo, uint64_t hi, uint64_t bytes_max,
                          struct raft_sink *sink);

struct raft_node_config {
    uint64_t id; /* 1.. */
    const struct raft_members *members;
    struct log_hard_state hard_state; /* commit <= last_index */
    uint64_t cut_index;               /* entries up to it are gone */
    uint64_t cut_term;
    uint64_t last_index;
    const struct log_term_run *runs; /* terms of the entries cut_index + 1 .. last_index */
    size_t runs_len;
    uint64_t applied; /* cut_index <= applied <= hard_state.commit */
    /* Without word from a leader for election_ticks to twice that, a member campaigns. Where in
     * between is drawn from seed, id and term alone. */
    uint32_t election_ticks; /* more than heartbeat_ticks */
    uint32_t heartbeat_ticks;
    uint64_t seed;
    raft_read_fn *read; /* called in raft_node_new, and when a follower fell behind */
    void *read_arg;
};

/* All slices are borrowed during the call. NULL: the configuration is wrong or `read` failed. */
struct raft_node *raft_node_new(const struct raft_node_config *config);
void raft_node_free(struct raft_node *node); /* NULL is fine */
/* Copies the entry. False: of a type that raft-rs does not know. */
bool raft_sink_push(struct raft_sink *sink, const struct log_entry *entry);

void raft_node_tick(struct raft_node *node);
/* After a tick, while the status says is_idle: the node becomes quiescent, and needs no more ticks.
 * A leader does so once all members have agreed, but for a minority of these that do not answer. */
void raft_node_quiesce(struct raft_node *node, const struct raft_ids *silent);
/* The node has work, and is not idle; a message with work does the same. A follower that
 * relies on the link takes it that its leader has not been heard for `missed_ticks`. */
void raft_node_wake(struct raft_node *node, uint32_t missed_ticks);
/* Stands for election now. The only voter of a group is leader when it returns, if all that it was
 * to write is written. */
void raft_node_campaign(struct raft_node *node);
/* A message of another member. False: malformed, or it does not fit the log. */
bool raft_node_step(struct raft_node *node, struct slice message);
/* Copies data; the entry's index, or 0 when this member does not lead or too much is uncommitted.
 */
uint64_t raft_node_propose(struct raft_node *node, struct slice data);
/* Proposes to make these the voters and learners, of whom they differ; the rest is ignored. 0 also
 * while another change is under way. One that exchanges voters takes a second entry, which raft
 * proposes by itself. */
uint64_t raft_node_propose_members(struct raft_node *node, const struct raft_members *wanted);
/* To a leader: whether this member misses little, and has answered within an election's time. */
bool raft_node_keeps_up(const struct raft_node *node, uint64_t id);
/* A leader sends heartbeats now; raft_node_has_answered tells who has answered since. */
void raft_node_roll_call(struct raft_node *node);
bool raft_node_has_answered(const struct raft_node *node, uint64_t id);
/* To a leader: the last entry that this member is known to have. */
uint64_t raft_node_matched(const struct raft_node *node, uint64_t id);
/* Hands the lead to a voter, once it has all entries. Until then, and for an election's time at
 * most, proposals are refused. */
void raft_node_lead(struct raft_node *node, uint64_t id);
/* Asks the leader for an index that all writes which were acknowledged before now are below. It
 * comes out of raft_node_take, unless the question is lost on the way: then ask again. */
void raft_node_read(struct raft_node *node, uint64_t ticket);

struct raft_message {
    uint64_t to;
    struct slice bytes;
};

struct raft_read {
    uint64_t ticket;
    uint64_t index; /* what is read may be answered when this is applied */
};

struct raft_news {
    const struct raft_message *messages;
    size_t messages_len;
    const struct raft_read *reads;
    size_t reads_len;
};

/* Borrowed until the next take. */
void raft_node_take(struct raft_node *node, struct raft_news *out);

struct raft_write {
    const struct log_entry *entries; /* these replace what lies at and after the first */
    size_t entries_len;
    struct log_hard_state hard_state;
    bool has_hard_state;
    /* The log is empty behind it, and the state machine is what it describes; entries_len is 0. */
    bool has_snapshot;
    struct raft_snapshot snapshot;
};

/* What is to be written and synced, after a take. Borrowed until raft_node_written, which has to
 * come before the next. False: nothing, or a write is under way. */
bool raft_node_write(struct raft_node *node, struct raft_write *out);
void raft_node_written(struct raft_node *node);

/* The next committed and synced entries to apply: at most len_max, and bytes_max of data beyond
 * the first. Borrowed until raft_node_applied. */
size_t raft_node_unapplied(const struct raft_node *node, struct log_entry *out, size_t len_max,
                           size_t bytes_max);
/* Entries up to `index`, which raft_node_unapplied gave, are applied. */
void raft_node_applied(struct raft_node *node, uint64_t index);
/* The members once this entry, which is no normal one, is applied. False: it cannot be. */
bool raft_node_members_after(const struct raft_node *node, const struct log_entry *entry,
                             struct raft_members *out);
/* From here on these count. They are stored by now, or a crash could bring those of before back. */
void raft_node_apply_members(struct raft_node *node, const struct log_entry *entry);
/* Entries up to `index`, all applied, were cut off the stored log; term is the last one's. */
void raft_node_cut(struct raft_node *node, uint64_t index, uint64_t term);

/* A follower needs what was cut off. */
bool raft_node_wants_snapshot(const struct raft_node *node);
/* For one follower. Copies data. `index` was applied, and what follows it is not cut off. */
void raft_node_give_snapshot(struct raft_node *node, uint64_t index, struct slice data);
/* What the leader offers. Borrowed until accept or decline. */
bool raft_node_offered(const struct raft_node *node, struct raft_snapshot *out);
/* The leader offers another one in a while. */
void raft_node_decline(struct raft_node *node);
/* What is offered was fetched. Nothing is to be written, and nothing is being applied. The next
 * raft_node_write has it, unless entries that came meanwhile made it useless. False: no leader of
 * the offer's term or a later one is known; try again. Until it is written the member stands for no
 * election. */
bool raft_node_accept(struct raft_node *node);

struct raft_node_status {
    uint64_t term;
    uint64_t leader; /* 0: unknown */
    uint64_t commit;
    uint64_t last_index;
    uint64_t missed_index; /* a leader's: from here on a member misses entries; UINT64_MAX: alone */
    uint64_t transferee;   /* to whom the lead is being handed; 0: nobody */
    bool is_leader;
    bool members_change; /* a change of members is not applied yet, perhaps */
    bool is_idle;        /* the leader offers quiescence */
    bool is_quiescent;
    bool relies_on_link; /* it is quiescent, or was so when it last heard its leader */
    bool has_diverged;   /* A leader's log differs from what was committed here. */
};
void raft_node_status(const struct raft_node *node, struct raft_node_status *out);

#endif
