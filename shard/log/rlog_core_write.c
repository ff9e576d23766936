/* Writing what raft has to keep, and what a full disk means (see the top of rlog_core.h). */
#include "shard/log/log_format.h"
#include "shard/log/rlog_core_parts.h"
#include "shard/store/store.h"

#include <assert.h>

/* What may go out of the reserve. A group has cut its log before, so it holds no more of the
 * reserve than one batch and what other members still miss. */
#define SMALL_BYTES_MAX ((size_t)STORE_RESERVE_BYTES / 16)

void rlog__hold_write(struct rlog_core *c)
{
    if (c->write == WRITE_NONE && raft_node_write(c->node, &c->writing)) {
        c->write = c->writing.has_snapshot ? WRITE_RESTORE : WRITE_HELD;
        assert(!c->writing.has_snapshot || c->writing.hard_state.commit >= c->applied);
        c->ahead_bytes = 0;
    }
}

static size_t write_bytes(const struct rlog_core *c)
{
    size_t bytes = 0;
    for (size_t i = 0; i < c->writing.entries_len; i++) {
        bytes += log__entry_bytes(c->writing.entries[i].data.len);
    }
    return bytes;
}

static bool is_small(const struct rlog_core *c)
{
    return write_bytes(c) <= SMALL_BYTES_MAX;
}

void rlog__begin_write(struct rlog_core *c, uint64_t now_ns, struct log_batch *out)
{
    assert(c->write == WRITE_HELD);
    *out = (struct log_batch){
        .group = c->config.group,
        .entries = c->writing.entries,
        .entries_len = c->writing.entries_len,
        .has_hard_state = c->writing.has_hard_state,
        .hard_state = c->writing.hard_state,
        .from_reserve = c->made_room && is_small(c),
    };
    c->write = WRITE_SENT;
    c->write_begun_ns = now_ns;
}

bool rlog_core_hangs(const struct rlog_core *c, uint64_t now_ns)
{
    return c->write == WRITE_SENT && now_ns > c->write_begun_ns + RLOG_HANG_MS * UINT64_C(1000000);
}

static void write_succeeded(struct rlog_core *c)
{
    const size_t bytes = write_bytes(c);
    if (c->writing.entries_len > 0) {
        const struct log_entry *last = &c->writing.entries[c->writing.entries_len - 1];
        c->stored_index = last->index;
        c->stored_term = last->term;
    }
    c->log_bytes += bytes;
    c->unapplied_bytes += bytes;
    c->write = WRITE_NONE;
    c->made_room = false;
    c->news |= c->log_full ? RLOG_LOG_HAS_ROOM : 0;
    c->log_full = false;
    retry_over(&c->write_retry);
    raft_node_written(c->node);
}

/* No room was found, or not enough. */
static void give_up(struct rlog_core *c, uint64_t now_ns)
{
    const bool has_proposals = c->pending.head != NULL;
    c->made_room = false;
    if (!has_proposals || !is_alone(c) || is_small(c)) { /* else what is smaller may find room */
        c->news |= c->log_full ? 0 : RLOG_LOG_IS_FULL;
        c->log_full = true;
    }
    c->write = has_proposals ? WRITE_TAKEN_BACK : WRITE_HELD;
    if (c->log_full) {
        rlog__retry_later(&c->write_retry, now_ns);
    }
}

void rlog_core_written(struct rlog_core *c, enum shoal_err rc, uint64_t now_ns)
{
    assert(c->write == WRITE_SENT);
    c->write_echo_ns = rlog_core_hangs(c, now_ns) ? 0 : now_ns + (now_ns - c->write_begun_ns);
    c->write = WRITE_HELD;
    if (c->stopped != SHOAL_OK) {
        return;
    }
    if (rc == SHOAL_OK) {
        write_succeeded(c);
    } else if (rc == SHOAL_EFULL && !c->made_room) {
        c->write = WRITE_NO_ROOM;
    } else if (rc == SHOAL_EFULL) {
        give_up(c, now_ns);
    } else if (rc == SHOAL_ENOMEM) {
        rlog__retry_later(&c->write_retry, now_ns);
    } else {
        struct errbuf why;
        err_set(&why, rc, "its log cannot be written");
        rlog__fail(c, rc, &why);
    }
}

void rlog__write_after_cut(struct rlog_core *c, bool was_cut, uint64_t now_ns)
{
    if (c->write != WRITE_NO_ROOM) {
        return;
    }
    if (was_cut || is_small(c)) {
        c->made_room = true; /* once: another group may have taken it */
        c->write = WRITE_HELD;
    } else {
        give_up(c, now_ns);
    }
}

/* Goes through the pending proposals once: answers those beyond `index`. */
static void answer_after(struct rlog_core *c, uint64_t index, enum shoal_err rc)
{
    for (size_t left = c->pending.len; left > 0; left--) {
        struct rlog_proposal *p = list_pop(&c->pending);
        if (p->index > index) {
            rlog__answer(c, p, rc);
        } else {
            list_push(&c->pending, p);
        }
    }
}

void rlog_core_loaded(struct rlog_core *c, enum shoal_err rc, const struct errbuf *why,
                      const struct rlog_stored *stored, uint64_t now_ns)
{
    assert(c->work == RLOG_LOAD && c->write == WRITE_TAKEN_BACK);
    struct errbuf begin_why = { 0 };
    c->work = RLOG_NOTHING;
    if (rc == SHOAL_OK) {
        rc = rlog__begin_node(c, stored, &begin_why);
        why = &begin_why;
    }
    if (rc == SHOAL_ENOMEM) {
        c->write = WRITE_HELD;
        rlog__retry_later(&c->write_retry, now_ns);
        return;
    }
    if (rc != SHOAL_OK) {
        rlog__fail(c, rc, why);
        return;
    }
    /* What an earlier write holds is still to be applied. */
    answer_after(c, stored->state.last_index, is_alone(c) ? SHOAL_EFULL : SHOAL_EUNAVAILABLE);
    if (decides_alone(c)) {
        struct raft_node_status s;
        raft_node_campaign(c->node);
        raft_node_status(c->node, &s);
        c->pending_term = s.term; /* its entries stay committed, whatever the term */
    }
}
