#include "shard/log/rlog_shell.h"

#include "base/bytes.h"
#include "base/log.h"
#include "base/mem.h"
#include "shard/log/log_format.h"
#include "shard/log/log_history_store.h"

#include <assert.h>
#include <inttypes.h>

/* --- members, in the group's record -----------------------------------------------------------
 *
 * Ids, little-endian, of the voters that the group began with. Once they were changed: a zero,
 * which is nobody's id, the index of the entry that did it, and four lists, each behind its length.
 */

#define LISTS 4

size_t rlog__encode_members(const struct raft_members *m, char room[RLOG_MEMBERS_BYTES_MAX])
{
    const struct raft_ids *lists[LISTS] = { &m->voters, &m->learners, &m->voters_before,
                                            &m->learners_next };
    const bool is_first = m->index == 0 && m->learners.len == 0;
    char *at = room;
    if (!is_first) {
        bytes_put_le64(at, 0);
        bytes_put_le64(at + 8, m->index);
        at += 16;
    }
    for (size_t i = 0; i < (is_first ? 1 : LISTS); i++) {
        if (!is_first) {
            bytes_put_le64(at, lists[i]->len);
            at += 8;
        }
        for (size_t j = 0; j < lists[i]->len; j++, at += 8) {
            bytes_put_le64(at, lists[i]->ids[j]);
        }
    }
    assert(at - room <= RLOG_MEMBERS_BYTES_MAX);
    return (size_t)(at - room);
}

/* False: the bytes end before the list does, or it is too long. */
static bool read_ids(const char **at, const char *end, size_t len, struct raft_ids *out)
{
    if (len > RAFT_MEMBERS_MAX || (size_t)(end - *at) / 8 < len) {
        return false;
    }
    out->len = len;
    for (size_t i = 0; i < len; i++, *at += 8) {
        out->ids[i] = bytes_get_le64(*at);
    }
    return true;
}

static bool decode_members(const char *data, size_t len, struct raft_members *out)
{
    const char *at = data;
    const char *const end = data + len;
    *out = (struct raft_members){ .index = 0 };
    if (len % 8 != 0 || len == 0) {
        return false;
    }
    if (bytes_get_le64(at) != 0) {
        return read_ids(&at, end, len / 8, &out->voters);
    }
    struct raft_ids *lists[LISTS] = { &out->voters, &out->learners, &out->voters_before,
                                      &out->learners_next };
    if (len < 16) {
        return false;
    }
    out->index = bytes_get_le64(at + 8);
    at += 16;
    for (size_t i = 0; i < LISTS; i++) {
        if (at == end) {
            return false;
        }
        const uint64_t ids = bytes_get_le64(at);
        at += 8;
        if (!read_ids(&at, end, ids, lists[i])) {
            return false;
        }
    }
    return at == end && out->voters.len > 0;
}

static enum shoal_err load_members(const struct rlog_config *c, struct rlog_core_config *out,
                                   struct errbuf *why)
{
    char *data = NULL;
    size_t len = 0;
    const enum shoal_err rc = log_store_members(c->store, c->group, &data, &len, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const bool is_whole = decode_members(data, len, &out->members);
    mem_free(data);
    return is_whole ? SHOAL_OK
                    : err_set(why, SHOAL_ECORRUPT, "group %" PRIu64 ": %zu bytes of members",
                              c->group, len);
}

static enum shoal_err first_members(const struct rlog_config *c, struct raft_members *out,
                                    struct errbuf *why)
{
    bool is_member = false;
    *out = (struct raft_members){ .index = 0 };
    for (size_t i = 0; i < c->voters_len; i++) {
        if (c->voters[i] == 0 || !raft_ids_add(&out->voters, c->voters[i])) {
            return err_set(why, SHOAL_EINVAL,
                           "group %" PRIu64 ": a voter twice, or id 0, or more than %d", c->group,
                           RAFT_MEMBERS_MAX);
        }
        is_member = is_member || c->voters[i] == c->node;
    }
    if (out->voters.len == 0) {
        return err_set(why, SHOAL_EINVAL, "group %" PRIu64 ": no voters", c->group);
    }
    if (c->joins && !is_member) {
        is_member = raft_ids_add(&out->learners, c->node);
    }
    return is_member ? SHOAL_OK
                     : err_set(why, SHOAL_EINVAL,
                               "group %" PRIu64 ": node %" PRIu64 " is not among its voters",
                               c->group, c->node);
}

static enum shoal_err begin_group(const struct rlog_config *c, uint64_t applied, struct errbuf *why)
{
    struct raft_members members;
    char bytes[RLOG_MEMBERS_BYTES_MAX];
    const enum shoal_err rc = first_members(c, &members, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const size_t len = rlog__encode_members(&members, bytes);
    return log_store_begin(c->store, c->group, slice_make(bytes, len), c->restored ? applied : 0,
                           why);
}

/* --- entries ---------------------------------------------------------------------------------- */

/* What the machine holds must be a beginning of what the log holds or held. */
static enum shoal_err check_fit(const struct rlog_config *c, uint64_t applied,
                                const struct log_group_state *state, struct errbuf *why)
{
    if (applied + 1 < state->first_index) {
        return err_set(why, SHOAL_ECORRUPT,
                       "group %" PRIu64 ": the state ends at entry %" PRIu64
                       ", the log begins with %" PRIu64
                       ": what lies between is lost; restore the state from a replica or backup",
                       c->group, applied, state->first_index);
    }
    if (applied > state->last_index) {
        return err_set(why, SHOAL_ECORRUPT,
                       "group %" PRIu64 ": the state holds entry %" PRIu64
                       ", the log ends at %" PRIu64 ": they are not of the same time",
                       c->group, applied, state->last_index);
    }
    if (state->hard_state.commit > state->last_index) {
        return err_set(why, SHOAL_ECORRUPT,
                       "group %" PRIu64 ": entry %" PRIu64
                       " was committed, and the log ends at %" PRIu64,
                       c->group, state->hard_state.commit, state->last_index);
    }
    return SHOAL_OK;
}

/* A crash came between the log's new beginning and the state that belongs to it. */
static enum shoal_err end_restore(const struct rlog_config *c, const struct log_group_state *state,
                                  uint64_t *applied, struct errbuf *why)
{
    const struct rlog_machine *m = c->machine;
    if (*applied + 1 >= state->first_index || m->restore == NULL) {
        return SHOAL_OK;
    }
    const enum shoal_err rc = m->restore(m->arg, state->first_index - 1, why);
    if (rc == SHOAL_ENOTFOUND) {
        err_clear(why);
        return SHOAL_OK; /* something else is missing: the caller says what */
    }
    if (rc != SHOAL_OK) {
        return rc;
    }
    *applied = m->applied_index(m->arg);
    return SHOAL_OK;
}

static bool hash_entry(void *arg, const struct log_entry *e)
{
    struct rlog_stored *stored = arg;
    log_history_add(&stored->history, e);
    stored->unsaved_bytes += log__entry_bytes(e->data.len);
    return true;
}

/* Adds the applied entries that the saved history lacks. The state machine does not need those any
 * more, so a damaged one only interrupts the hashing. */
static enum shoal_err load_history(const struct rlog_config *c, const struct rlog_core_config *core,
                                   struct rlog_stored *stored, struct errbuf *why)
{
    const struct raft_members *m = &core->members;
    struct log_history *h = &stored->history;
    enum shoal_err rc = log_history_load(c->store, c->group, h, why);
    log_history_skip(h, stored->state.first_index - 1, stored->state.cut_term);
    if (rc != SHOAL_OK || h->index >= core->applied ||
        m->voters.len + m->learners.len + m->voters_before.len == 1) {
        return rc;
    }
    rc = log_store_read(c->store, c->group, h->index + 1, core->applied + 1, hash_entry, stored,
                        why);
    if (rc == SHOAL_ECORRUPT) {
        log_warn("an applied entry cannot be hashed", LOG_ERR(rc, why));
        err_clear(why);
        return SHOAL_OK;
    }
    return rc;
}

enum shoal_err rlog__load_again(const struct rlog_config *config, uint64_t known,
                                struct rlog_stored *stored, struct errbuf *why)
{
    enum shoal_err rc = log_store_load(config->store, config->group, known, &stored->state, why);
    return rc != SHOAL_OK ? rc
                          : log_store_runs(config->store, config->group, &stored->runs,
                                           &stored->runs_len, why);
}

enum shoal_err rlog__load(const struct rlog_config *config, struct rlog_core_config *out,
                          struct rlog_stored *stored, struct errbuf *why)
{
    const uint64_t applied = out->applied;
    enum shoal_err rc = rlog__load_again(config, applied, stored, why);
    if (rc == SHOAL_ENOTFOUND) {
        err_clear(why);
        rc = begin_group(config, applied, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        rc = rlog__load_again(config, applied, stored, why);
    }
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = load_members(config, out, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = end_restore(config, &stored->state, &out->applied, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = check_fit(config, out->applied, &stored->state, why);
    return rc != SHOAL_OK ? rc : load_history(config, out, stored, why);
}

/* --- entries for raft ------------------------------------------------------------------------- */

struct reading {
    struct raft_sink *sink;
    uint64_t bytes;
    uint64_t bytes_max;
    bool known;
};

static bool read_one(void *arg, const struct log_entry *e)
{
    struct reading *r = arg;
    r->known = raft_sink_push(r->sink, e);
    r->bytes += e->data.len;
    return r->known && r->bytes < r->bytes_max;
}

bool rlog__read(void *arg, uint64_t lo, uint64_t hi, uint64_t bytes_max, struct raft_sink *sink)
{
    const struct rlog *log = arg;
    struct reading r = { .sink = sink, .bytes_max = bytes_max, .known = true };
    const enum shoal_err rc = log_store_read(log->config.store, log->config.group, lo, hi, read_one,
                                             &r, NULL);
    return rc == SHOAL_OK && r.known;
}
