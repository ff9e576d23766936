/* A world for simulated processes: one thread, one clock, one seed, and a network that loses,
 * repeats, delays and cuts. What is to happen is an event with its time; the next one is drawn from
 * a heap, and ties fall as the events were made, so a seed repeats all of it.
 *
 * A world also keeps the truth about each replicated log, which everybody's view is compared with:
 *
 *     a term has one leader
 *     two logs with an entry of the same index and term have the same entry
 *     the same entry is applied at the same index, and the state after it is the same
 *
 * None of these holds for a log that may fork, since a member has an older disk (older_disk.h). */
#ifndef SHOAL_TESTS_SIM_WORLD_H
#define SHOAL_TESTS_SIM_WORLD_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/arena.h"
#include "base/clock.h"
#include "base/hash.h"
#include "base/rand.h"
#include "shard/log/rlog.h"
#include "tests/sim/ops.h"
#include "tests/support/clock_manual.h"

#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MS UINT64_C(1000000)
#define PROCESSES 5
/* The catalog's log, and those of shards. */
#define GROUPS_MAX 12
#define ENTRIES_MAX 4096
#define LEADERS_MAX 1024
#define ARENA_MAX (256u << 20)

typedef void event_fn(void *arg, uint64_t number);

struct event {
    uint64_t at_ns;
    uint64_t order;
    event_fn *run;
    void *arg;
    uint64_t number;
};

/* An entry of a log, as all members have it that have one of this term at its index. */
struct entry {
    uint64_t term;
    uint32_t type;
    uint64_t state;          /* hash of the state after it; 0: nobody has applied it */
    struct sim_outcome came; /* of a shard's operation; index 0: it is none */
    struct entry *other;
    size_t len;
    char data[];
};

struct group {
    uint64_t id;
    struct {
        uint64_t term, member;
    } leaders[LEADERS_MAX];
    size_t leaders_len;
    struct entry *written[ENTRIES_MAX]; /* by index, of each term that has one there */
    struct entry *applied[ENTRIES_MAX];
    uint64_t applied_len;
    bool may_fork;          /* From then on nothing is added to `leaders`, `applied` or `model`. */
    uint64_t acknowledged;  /* the last index that a client knows of */
    struct sim_model model; /* of a shard: what applied_len entries make of it */
};

struct world {
    uint64_t seed;
    struct rand_seeded rand;
    struct clock_manual clock;
    struct event *events; /* a heap */
    size_t events_len, events_cap;
    uint64_t order;
    struct arena arena; /* of all that lives as long as the world */
    struct group groups[GROUPS_MAX];
    size_t groups_len;
    struct sim_op ops[OPS_MAX]; /* by number */
    uint32_t ops_len;
    bool is_cut[PROCESSES][PROCESSES]; /* from, to */
    unsigned lost, repeated;           /* messages of a thousand */
    uint64_t delay_ns;                 /* of one, at most */
    uint64_t trace;                    /* hash of all that happened */
    bool is_told;                      /* SHOAL_SIM_TRACE is set */
    size_t restored;                   /* whole states that members got */
    uint64_t pictures;                 /* of shards, that others may fetch */
    size_t alone;                      /* members that went on without the other one of two */
    bool reverts_a_disk;               /* That is its operator's only deed. */
    bool keeps_nodes;                  /* Silent nodes are not given up. */
    bool sickens;                      /* Disks hang and crawl, clocks step, providers are slow. */
    uint64_t provider_ns;              /* A write waits for its vectors, at most. */
    size_t sick;                       /* verdicts */
    size_t diverged;                   /* replicas that were put aside for that */
};

/* --- chance and time -------------------------------------------------------------------------- */

static inline uint64_t now_ns(const struct world *w)
{
    return atomic_load(&w->clock.now_ns);
}

static inline bool draw(struct world *w, unsigned of_thousand)
{
    return rand_below(&w->rand.source, 1000) < of_thousand;
}

static inline uint64_t below(struct world *w, uint64_t bound)
{
    return rand_below(&w->rand.source, bound);
}

__attribute__((format(printf, 2, 3))) static inline void tell(const struct world *w,
                                                              const char *format, ...)
{
    if (!w->is_told) {
        return;
    }
    va_list args;
    va_start(args, format);
    printf("%9.3f ", (double)now_ns(w) / 1e9);
    vprintf(format, args);
    printf("\n");
    va_end(args);
}

static inline void *keep(struct world *w, size_t size)
{
    void *room = arena_array(&w->arena, 1, size);
    assert_non_null(room);
    return room;
}

static inline bool is_sooner(const struct event *a, const struct event *b)
{
    return a->at_ns != b->at_ns ? a->at_ns < b->at_ns : a->order < b->order;
}

static inline void after(struct world *w, uint64_t wait_ns, event_fn *run, void *arg,
                         uint64_t number)
{
    if (w->events_len == w->events_cap) {
        w->events_cap = w->events_cap == 0 ? 1024 : w->events_cap * 2;
        w->events = realloc(w->events, w->events_cap * sizeof(*w->events));
        assert_non_null(w->events);
    }
    const struct event e = { now_ns(w) + wait_ns, w->order++, run, arg, number };
    size_t at = w->events_len++;
    for (; at > 0 && is_sooner(&e, &w->events[(at - 1) / 2]); at = (at - 1) / 2) {
        w->events[at] = w->events[(at - 1) / 2];
    }
    w->events[at] = e;
}

static inline void run_next(struct world *w)
{
    assert_true(w->events_len > 0);
    const struct event next = w->events[0];
    const struct event last = w->events[--w->events_len];
    size_t at = 0;
    for (size_t child = 1; child < w->events_len; child = 2 * at + 1) {
        child += child + 1 < w->events_len && is_sooner(&w->events[child + 1], &w->events[child]);
        if (!is_sooner(&w->events[child], &last)) {
            break;
        }
        w->events[at] = w->events[child];
        at = child;
    }
    w->events[at] = last;
    clock_manual_advance_ns(&w->clock, next.at_ns - now_ns(w));
    w->trace = hash64_seeded(&next, offsetof(struct event, run), w->trace);
    next.run(next.arg, next.number);
}

/* --- the network ------------------------------------------------------------------------------ */

/* Calls `run` when the message arrives, if it does; perhaps twice. */
static inline void send(struct world *w, size_t from, size_t to, event_fn *run, void *arg,
                        uint64_t number)
{
    for (bool again = true; again; again = draw(w, w->repeated)) {
        if (from == to) {
            after(w, 0, run, arg, number);
            return;
        }
        if (!w->is_cut[from][to] && !draw(w, w->lost)) {
            after(w, MS / 10 + below(w, w->delay_ns), run, arg, number);
        }
    }
}

static inline bool is_linked(const struct world *w, size_t a, size_t b)
{
    return !w->is_cut[a][b] && !w->is_cut[b][a];
}

/* --- the truth about a log -------------------------------------------------------------------- */

static inline struct group *group_of(struct world *w, uint64_t id)
{
    for (size_t i = 0; i < w->groups_len; i++) {
        if (w->groups[i].id == id) {
            return &w->groups[i];
        }
    }
    assert_true(w->groups_len < GROUPS_MAX);
    w->groups[w->groups_len].id = id;
    return &w->groups[w->groups_len++];
}

static inline void check_leader(struct world *w, struct group *g, uint64_t term, uint64_t member)
{
    if (g->may_fork) {
        return;
    }
    size_t at = g->leaders_len;
    while (at > 0 && g->leaders[at - 1].term != term) {
        at--;
    }
    if (at == 0) {
        assert_true(g->leaders_len < LEADERS_MAX);
        g->leaders[g->leaders_len].term = term;
        g->leaders[g->leaders_len].member = member;
        at = ++g->leaders_len;
        tell(w, "group %" PRIu64 ": member %" PRIu64 " leads in term %" PRIu64, g->id, member,
             term);
    }
    assert_int_equal(g->leaders[at - 1].member, member);
}

static inline struct entry *check_written(struct world *w, struct group *g, uint64_t index,
                                          uint64_t term, uint32_t type, struct slice data)
{
    assert_true(index < ENTRIES_MAX);
    struct entry *e = g->written[index];
    while (e != NULL &&
           (e->term != term || (g->may_fork && !slice_equal(data, slice_make(e->data, e->len))))) {
        e = e->other;
    }
    if (e == NULL) {
        e = keep(w, sizeof(*e) + data.len);
        *e = (struct entry){
            .term = term, .type = type, .other = g->written[index], .len = data.len
        };
        if (data.len > 0) {
            memcpy(e->data, data.data, data.len);
        }
        g->written[index] = e;
    }
    assert_true(e->type == type && slice_equal(data, slice_make(e->data, e->len)));
    return e;
}

static inline void check_applied(struct group *g, uint64_t index, struct entry *e, uint64_t state)
{
    if (index > g->applied_len) {
        assert_int_equal(index, g->applied_len + 1);
        g->applied[index] = e;
        g->applied_len = index;
        e->state = state;
    }
    assert_ptr_equal(g->applied[index], e);
    assert_int_equal(e->state, state);
}

static inline const struct sim_op *op_of(const struct world *w, struct slice data)
{
    struct arena arena;
    struct op op;
    arena_init(&arena, 1u << 16);
    assert_int_equal(op_decode(data, &arena, &op, NULL), SHOAL_OK);
    const uint32_t number = bytes_get_le32(op.id) - 1;
    arena_release(&arena);
    assert_true(number < w->ops_len);
    return &w->ops[number];
}

/* The first replica to apply an entry has the model do it, too. `data`: as it is applied. */
static inline void check_result(const struct world *w, struct group *g, uint64_t index,
                                struct entry *e, struct slice data,
                                const struct rlog_result *result)
{
    if (g->may_fork) {
        return;
    }
    if (index > g->applied_len) {
        if (data.len > 0) {
            e->came = sim_model_apply(&g->model, index, op_of(w, data));
        }
        check_applied(g, index, e, sim_model_hash(&g->model));
    }
    assert_ptr_equal(g->applied[index], e);
    if (e->came.index != 0) {
        assert_int_equal(result->rc, e->came.rc);
        assert_int_equal(result->value, e->came.changed);
        assert_int_equal(result->is_repeat, e->came.index != index);
    }
}

/* --- life ------------------------------------------------------------------------------------- */

static inline void world_init(struct world *w, uint64_t seed)
{
    memset(w, 0, sizeof(*w));
    w->seed = seed;
    w->delay_ns = 2 * MS;
    w->is_told = getenv("SHOAL_SIM_TRACE") != NULL;
    rand_seeded_init(&w->rand, seed);
    clock_manual_init(&w->clock, 1000 * MS);
    arena_init(&w->arena, ARENA_MAX);
}

static inline void world_release(struct world *w)
{
    free(w->events);
    arena_release(&w->arena);
}

#endif
