/* What a member of a replicated log has on its disk, and what workers do with it: a log that is an
 * array, and the catalog's state machine or a shard's (points.h), which apply its entries. */
#ifndef SHOAL_TESTS_SIM_WORKER_H
#define SHOAL_TESTS_SIM_WORKER_H

#include "server/node/replica_lag.h"
#include "tests/sim/points.h"
#include "tests/sim/world.h"

#include "server/catalog/catalog_command.h"
#include "server/catalog/catalog_map.h"
#include "shard/log/log_format.h"
#include "shard/log/rlog_core.h"

#define STATE_BYTES_MAX (1u << 20)

struct state {
    uint64_t applied;
    struct catalog_map *map; /* the catalog's */
};

/* A member that is to be replaced, since it has forgotten entries or has diverged. */
struct given_up {
    uint64_t member; /* 0: none */
    bool has_diverged;
};

struct process;

struct replica {
    struct world *world;
    struct process *process;
    struct group *group;
    uint64_t id;
    uint64_t unled_ns; /* since when nobody leads two that are to part */
    bool is_open;
    unsigned closing_writes; /* entries that close the shard are on their way, perhaps */
    bool has_caught_up;      /* with its leader, once since it was opened */
    bool is_forced;          /* it is on its way to go on alone */
    uint64_t life;           /* what was begun in an earlier one has no end */
    struct rlog_core core;
    struct replica_lag lag;
    uint64_t alarm_ns;
    struct log_batch write;
    struct rlog_todo work;
    struct slice fetched;
    uint64_t fetched_lineage[ENTRIES_MAX];
    uint64_t described_first;
    bool is_writing;
    /* The disk: */
    bool is_there;
    struct log_group_state log;
    struct raft_members members;
    struct entry *entries[ENTRIES_MAX];
    struct log_history history;    /* as it was saved */
    uint64_t lineage[ENTRIES_MAX]; /* of a shard: by index, a hash of all entries up to there */
    struct given_up given_up;
    struct state state;
    struct state durable; /* of the catalog's, what a power cut leaves for certain */
    struct points points; /* a shard's */
};

/* Of a process: where messages go, how its disk is, and how long that takes. */
static void process_post(struct replica *from, const struct raft_message *m);
static enum shoal_err process_disk(struct process *p);
static uint64_t process_disk_ns(struct process *p);
static bool process_hears_others(const struct process *p);
static uint64_t process_number(const struct process *p);
/* What process `from` has of the group; NULL: it does not answer. */
static struct replica *process_replica(struct process *p, uint64_t from, uint64_t group);
static void process_fail(struct process *p);
/* An rlog_link_epoch whose argument is a replica. */
static uint64_t process_link_epoch(void *replica, uint64_t member);
/* Whether the process is stopped; the event comes again when it goes on. */
static bool process_holds(struct process *p, event_fn *run, void *arg, uint64_t number);
/* As process_holds, for an event that also waits while the disk hangs. */
static bool process_syncs(struct process *p, event_fn *run, void *arg, uint64_t number);

static inline void replica_run(struct replica *r);
static inline void open_again(void *arg, uint64_t life);

/* --- the state machines ----------------------------------------------------------------------- */

static inline bool is_catalog(const struct replica *r)
{
    return r->group->id == CATALOG_GROUP;
}

static inline void state_set(struct state *to, const struct state *from)
{
    if (to != from) {
        catalog_map_unref(to->map);
        *to = *from;
        if (to->map != NULL) {
            catalog_map_ref(to->map);
        }
    }
}

static inline struct rlog_result apply_command(struct state *s, struct slice command)
{
    struct catalog_map *next = NULL;
    struct rlog_result result = { .rc = SHOAL_OK };
    assert_int_equal(catalog_map_copy(s->map, &next), SHOAL_OK);
    result.rc = catalog_command_apply(next, command, &result.value, NULL);
    if (result.rc != SHOAL_OK) {
        catalog_map_unref(next);
        return result;
    }
    catalog_map_unref(s->map);
    s->map = next;
    return result;
}

static inline void state_print(const struct replica *r, struct buf *out)
{
    buf_init(out, STATE_BYTES_MAX);
    assert_int_equal(catalog_map_print_state(r->state.map, out), SHOAL_OK);
}

static inline uint64_t state_hash(const struct replica *r)
{
    struct buf text;
    state_print(r, &text);
    const uint64_t hash = hash64(text.data, text.len) | 1;
    buf_release(&text);
    return hash;
}

static inline void state_take(struct replica *r, uint64_t index, struct slice printed)
{
    struct state s = { .applied = index };
    assert_int_equal(catalog_map_parse(printed, &s.map, NULL), SHOAL_OK);
    state_set(&r->state, &s);
    catalog_map_unref(s.map);
    assert_int_equal(state_hash(r), r->group->applied[index]->state);
}

/* --- the disk --------------------------------------------------------------------------------- */

static inline bool read_entries(void *arg, uint64_t lo, uint64_t hi, uint64_t bytes_max,
                                struct raft_sink *sink)
{
    const struct replica *r = arg;
    uint64_t bytes = 0;
    for (uint64_t i = lo; i < hi && bytes <= bytes_max; i++) {
        assert_true(i >= r->log.first_index && i <= r->log.last_index);
        const struct entry *e = r->entries[i];
        const struct log_entry given = { i, e->term, e->type, slice_make(e->data, e->len) };
        bytes += e->len;
        if (!raft_sink_push(sink, &given)) {
            return false;
        }
    }
    return true;
}

static inline void write_batch(struct replica *r)
{
    const struct log_batch *b = &r->write;
    for (size_t i = 0; i < b->entries_len; i++) {
        const struct log_entry *e = &b->entries[i];
        assert_true(e->index > r->state.applied && e->index <= r->log.last_index + 1);
        r->entries[e->index] = check_written(r->world, r->group, e->index, e->term, e->type,
                                             e->data);
        r->log.last_index = e->index;
        r->log.bytes += log__entry_bytes(e->data.len);
    }
    if (b->has_hard_state) {
        assert_true(b->hard_state.term >= r->log.hard_state.term);
        r->log.hard_state = b->hard_state;
    }
}

static inline void end_write(void *arg, uint64_t life)
{
    struct replica *r = arg;
    if (life != r->life || process_syncs(r->process, end_write, r, life)) {
        return;
    }
    const enum shoal_err rc = process_disk(r->process);
    if (rc == SHOAL_OK) {
        write_batch(r);
    }
    r->is_writing = false;
    rlog_core_written(&r->core, rc, now_ns(r->world));
    replica_run(r);
}

/* --- what a worker does ----------------------------------------------------------------------- */

static struct rlog_applying applying;

static inline void check_points(struct replica *r)
{
    if (!r->group->may_fork) {
        assert_int_equal(points_hash(&r->points), r->group->applied[r->state.applied]->state);
    }
}

static inline void end_build(void *arg, uint64_t life)
{
    struct replica *r = arg;
    if (life == r->life) {
        points_end_build(&r->points);
        check_points(r);
    }
}

static inline void apply_to_catalog(struct replica *r)
{
    for (size_t i = 0; i < applying.len; i++) {
        const struct rlog_entry *e = &applying.entries[i];
        assert_int_equal(e->index, ++r->state.applied);
        if (e->data.len > 0) {
            applying.results[i] = apply_command(&r->state, e->data);
        }
        check_applied(r->group, e->index, r->entries[e->index], state_hash(r));
    }
    state_set(&r->durable, &r->state);
}

static inline void apply_to_shard(struct replica *r)
{
    struct world *w = r->world;
    points_apply(&r->points, applying.entries, applying.len, applying.results);
    for (size_t i = 0; i < applying.len; i++) {
        const struct rlog_entry *e = &applying.entries[i];
        assert_int_equal(e->index, ++r->state.applied);
        check_result(w, r->group, e->index, r->entries[e->index], e->data, &applying.results[i]);
        r->lineage[e->index] = hash64_seeded(e->data.data, e->data.len,
                                             r->lineage[e->index - 1] + e->term);
    }
    check_points(r);
    if (draw(w, 100) && points_begin_build(&r->points)) {
        after(w, below(w, 200 * MS), end_build, r, r->life);
    }
}

/* Entries that change the members are stored first. */
static inline void apply_entries(struct replica *r)
{
    if (applying.saves_history) {
        r->history = applying.history;
    }
    if (applying.changes_members) {
        r->members = applying.members;
        tell(r->world, "group %" PRIu64 ": member %" PRIu64 " knows %zu voters", r->group->id,
             r->id, r->members.voters.len);
    }
    if (is_catalog(r)) {
        apply_to_catalog(r);
    } else {
        apply_to_shard(r);
    }
}

static inline void cut(struct replica *r)
{
    if (is_catalog(r)) {
        state_set(&r->durable, &r->state);
    } else {
        assert_int_equal(points_sync(&r->points), r->state.applied);
    }
    r->history = r->core.history;
    while (r->log.first_index <= r->state.applied && r->log.first_index <= r->work.cut_through) {
        const struct entry *e = r->entries[r->log.first_index++];
        r->log.cut_term = e->term;
        r->log.bytes -= log__entry_bytes(e->len);
    }
}

/* The log's new beginning comes first. A shard is then closed, and opened again with the state that
 * was fetched (replica_open). */
static inline enum shoal_err restore(struct replica *r)
{
    const struct raft_snapshot *s = &r->work.snapshot;
    assert_true(s->index > r->state.applied);
    assert_true(r->group->may_fork || s->term == r->group->applied[s->index]->term);
    assert_int_equal(bytes_get_le64(r->fetched.data), s->index);
    r->log = (struct log_group_state){ .hard_state = r->work.hard_state,
                                       .first_index = s->index + 1,
                                       .last_index = s->index,
                                       .cut_term = s->term };
    r->members = s->members;
    r->world->restored++;
    tell(r->world, "group %" PRIu64 ": member %" PRIu64 " gets the state of %" PRIu64, r->group->id,
         r->id, s->index);
    if (!is_catalog(r)) { /* The snapshot has all that it overwrites. */
        assert_int_equal(r->lineage[r->state.applied], r->fetched_lineage[r->state.applied]);
        memcpy(r->lineage, r->fetched_lineage, (s->index + 1) * sizeof(r->lineage[0]));
        return SHOAL_ECANCELED;
    }
    state_take(r, s->index, slice_make(r->fetched.data + 8, r->fetched.len - 8));
    state_set(&r->durable, &r->state);
    return SHOAL_OK;
}

static inline struct rlog_stored load(const struct replica *r)
{
    static struct log_term_run runs[ENTRIES_MAX];
    struct rlog_stored out = { .state = r->log, .runs = runs };
    for (uint64_t i = r->log.first_index; i <= r->log.last_index; i++) {
        if (out.runs_len == 0 || runs[out.runs_len - 1].term != r->entries[i]->term) {
            runs[out.runs_len++] = (struct log_term_run){ i, r->entries[i]->term };
        }
    }
    return out;
}

/* As rlog__load. */
static inline void load_history(const struct replica *r, struct rlog_stored *out)
{
    out->history = r->history;
    log_history_skip(&out->history, r->log.first_index - 1, r->log.cut_term);
    for (uint64_t i = out->history.index + 1; i <= r->state.applied; i++) {
        const struct entry *e = r->entries[i];
        log_history_add(&out->history,
                        &(struct log_entry){ i, e->term, e->type, slice_make(e->data, e->len) });
    }
}

static inline void store_forced(struct replica *r)
{
    r->log.hard_state = r->work.hard_state;
    r->members = r->work.members;
    r->world->alone++;
    tell(r->world, "group %" PRIu64 ": member %" PRIu64 " goes on alone", r->group->id, r->id);
}

/* With `rc` the disk fails before anything is changed. */
static inline void do_work(struct replica *r, enum shoal_err rc)
{
    const uint64_t at_ns = now_ns(r->world);
    struct errbuf why = { 0 };
    if (rc != SHOAL_OK) {
        (void)err_set(&why, rc, "the disk fails");
    }
    switch (r->work.what) {
    case RLOG_APPLY:
        assert_true(rlog_core_take(&r->core, &applying));
        if (rc == SHOAL_OK) {
            apply_entries(r);
        }
        rlog_core_applied(&r->core, &applying, rc, &why, at_ns);
        break;
    case RLOG_CUT:
        if (rc == SHOAL_OK) {
            cut(r);
        }
        rlog_core_cut(&r->core, rc, &why, rc == SHOAL_OK ? &r->log : NULL,
                      rc == SHOAL_OK ? r->state.applied : 0, at_ns);
        break;
    case RLOG_LOAD: {
        const struct rlog_stored stored = load(r);
        rlog_core_loaded(&r->core, rc, &why, &stored, at_ns);
        break;
    }
    case RLOG_FORCE: {
        if (rc == SHOAL_OK) {
            store_forced(r);
        }
        const struct rlog_stored stored = load(r);
        rlog_core_forced(&r->core, rc, &why, &stored, at_ns);
        break;
    }
    case RLOG_RESTORE:
        rlog_core_restored(&r->core, rc == SHOAL_OK ? restore(r) : rc, &why, at_ns);
        break;
    default: fail_msg("no work for a worker: %d", r->work.what);
    }
    r->work.what = RLOG_NOTHING;
}

static inline void end_work(void *arg, uint64_t life)
{
    struct replica *r = arg;
    if (life == r->life && !process_syncs(r->process, end_work, r, life)) {
        do_work(r, process_disk(r->process));
        replica_run(r);
    }
}

/* A shard is described by who has the picture, and which one it is. */
static inline uint64_t describe_shard(struct replica *r, struct buf *out)
{
    char where[16];
    struct snapshot_info info = { .applied = 0 };
    if (r->points.picture != NULL) {
        shard_snapshot_info(r->points.picture, &info);
    }
    if (r->points.picture == NULL || info.applied < r->described_first) {
        points_take_picture(&r->points, ++r->world->pictures);
        shard_snapshot_info(r->points.picture, &info);
    }
    bytes_put_le64(where, process_number(r->process));
    bytes_put_le64(where + 8, r->points.picture_number);
    buf_init(out, sizeof(where));
    assert_int_equal(buf_append(out, where, sizeof(where)), SHOAL_OK);
    return info.applied;
}

static inline void end_describe(void *arg, uint64_t life)
{
    struct replica *r = arg;
    char index[8];
    struct buf text;
    struct buf data;
    uint64_t applied = r->state.applied;
    if (life != r->life || process_syncs(r->process, end_describe, r, life)) {
        return;
    }
    const enum shoal_err rc = process_disk(r->process);
    if (rc != SHOAL_OK) {
        rlog_core_described(&r->core, rc, 0, slice_make(NULL, 0), now_ns(r->world));
        replica_run(r);
        return;
    }
    if (is_catalog(r)) {
        state_print(r, &text);
    } else {
        applied = describe_shard(r, &text);
    }
    buf_init(&data, STATE_BYTES_MAX);
    bytes_put_le64(index, applied);
    assert_int_equal(buf_append(&data, index, sizeof(index)), SHOAL_OK);
    assert_int_equal(buf_append_slice(&data, buf_slice(&text)), SHOAL_OK);
    rlog_core_described(&r->core, SHOAL_OK, applied, buf_slice(&data), now_ns(r->world));
    buf_release(&data);
    buf_release(&text);
    replica_run(r);
}

static inline enum shoal_err fetch_shard(struct replica *r)
{
    const uint64_t index = bytes_get_le64(r->fetched.data);
    const uint64_t number = bytes_get_le64(r->fetched.data + 16);
    const struct replica *from = process_replica(r->process, bytes_get_le64(r->fetched.data + 8),
                                                 r->group->id);
    if (from == NULL || from->points.picture == NULL || from->points.picture_number != number) {
        return SHOAL_EIO;
    }
    points_fetch(&r->points, &from->points, r->group->id, index, &r->world->clock.clock);
    memcpy(r->fetched_lineage, from->lineage, (index + 1) * sizeof(r->lineage[0]));
    return SHOAL_OK;
}

static inline void end_fetch(void *arg, uint64_t life)
{
    struct replica *r = arg;
    if (life != r->life || process_syncs(r->process, end_fetch, r, life)) {
        return;
    }
    enum shoal_err rc = process_disk(r->process);
    if (rc == SHOAL_OK && is_catalog(r)) {
        rc = process_hears_others(r->process) ? SHOAL_OK : SHOAL_EIO;
    } else if (rc == SHOAL_OK) {
        rc = fetch_shard(r);
    }
    rlog_core_fetched(&r->core, rc);
    replica_run(r);
}

#endif
