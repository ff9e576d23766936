/* A machine of a simulated cluster, and how its process reaches others. A message goes to an
 * address, and arrives if the handshake accepts whoever listens there (wire/handshake.h). */
#ifndef SHOAL_TESTS_SIM_MACHINE_H
#define SHOAL_TESTS_SIM_MACHINE_H

#include "tests/sim/replica.h"

#include "server/catalog/catalog_done.h"
#include "server/catalog/catalog_group.h"
#include "server/catalog/control/catalog_keeper.h"
#include "server/catalog/control/membership.h"
#include "server/directory/catalog_route.h"
#include "server/directory/vitals_rule.h"

#define SHARDS_MAX (GROUPS_MAX - 1)

enum disk_state { DISK_SOUND, DISK_FULL, DISK_FAILS };

/* The vitals of a process, as they were last told. */
struct heard {
    uint64_t at_ns;
    struct disk_report disk;
    int64_t clock;
};

struct process {
    struct world *world;
    struct process *all; /* PROCESSES */
    size_t number;
    char name[16], url[24];
    struct catalog_seeds seeds;
    bool is_up;
    bool is_kept_down;
    bool is_foreign; /* it was started with an empty disk and without seeds */
    uint64_t life;
    enum disk_state disk;
    uint64_t disk_ns; /* a write takes, at most */
    uint64_t held_ns; /* it is stopped until then */
    uint64_t slow_ns; /* a write takes, beyond disk_ns */
    uint64_t hung_ns; /* since when its disk hangs; 0: it does not */
    int64_t ahead_ms; /* its clock */
    /* What it knows since it was started: */
    struct disk_rule disk_rule;
    struct time_rule time;
    struct heard heard[PROCESSES];
    uint64_t vitals_ns; /* when it next looks at them */
    struct catalog_node self;
    struct membership membership;
    struct catalog_keeper keeper;
    struct address_book book;
    uint64_t links[PROCESSES]; /* the epochs of all, as in raft_post.h; 0: that one is silent */
    uint64_t beat_ns;          /* when it next asks the catalog to confirm its map */
    uint64_t lease_ns;         /* when the last confirmation expires */
    struct catalog_map *map;
    struct catalog_map *followed; /* the map that its shards are of; NULL: none yet */
    /* Its disk: */
    char identity[17];
    bool is_blank; /* no process has run on it */
    uint64_t cluster;
    struct catalog_route route;
    struct replica catalog;
    struct replica shards[SHARDS_MAX]; /* by the order of their groups in the world */
};

static struct replica *replica_of(struct process *p, uint64_t group)
{
    return group == CATALOG_GROUP ? &p->catalog
                                  : &p->shards[group_of(p->world, group) - p->world->groups - 1];
}

/* Returns the process with this data directory, or NULL if that disk is gone. */
static struct process *process_of(struct process *p, const char *identity)
{
    size_t i = 0;
    while (identity != NULL && i < PROCESSES && strcmp(p->all[i].identity, identity) != 0) {
        i++;
    }
    return identity == NULL || i == PROCESSES ? NULL : &p->all[i];
}

static const struct catalog_shard *find_shard(const struct catalog_map *m, uint64_t id,
                                              const struct catalog_collection **of)
{
    for (size_t i = 0; i < m->collections_len; i++) {
        *of = m->collections[i];
        for (size_t s = 0; s < (*of)->shards_len; s++) {
            if ((*of)->shards[s].id == id) {
                return &(*of)->shards[s];
            }
        }
    }
    return NULL;
}

/* --- connections ------------------------------------------------------------------------------ */

/* Returns the process that takes calls to this address, or NULL. Links may be cut all the same. */
static struct process *dial(const struct process *p, const char *address)
{
    const struct address place = address_url(address);
    const struct handshake dialer = { .cluster = p->cluster,
                                      .node = identity_number(p->identity),
                                      .wanted = address_node(address) };
    for (size_t i = 0; i < PROCESSES; i++) {
        struct process *q = &p->all[i];
        const struct handshake listener = { .cluster = q->cluster,
                                            .node = identity_number(q->identity) };
        if (q->is_up && strcmp(q->url, place.text) == 0) {
            return handshake_judge(&dialer, &listener) == HANDSHAKE_ACCEPTED ? q : NULL;
        }
    }
    return NULL;
}

/* Returns the process that answers a call to this address now, or NULL. */
static struct process *reach(const struct process *p, const char *address)
{
    struct process *q = dial(p, address);
    return q != NULL && is_linked(p->world, p->number, q->number) ? q : NULL;
}

static bool is_there(void *arg, const char *address)
{
    return reach(arg, address) != NULL;
}

/* Whatever reaches a process is meant for it: every cluster has shards of the same ids. */
static struct process *check_meant(struct process *q, const char *identity)
{
    assert_true(q == NULL || strcmp(q->identity, identity) == 0);
    return q;
}

static struct process *dial_replica(const struct process *p, const struct catalog_replica *r)
{
    const struct catalog_node *n = catalog_map_node(p->map, r->node);
    return strcmp(n->identity, p->identity) == 0
               ? &p->all[p->number]
               : check_meant(dial(p, catalog_node_address(n).text), n->identity);
}

/* The copies of the catalog find each other by the address book. */
static struct process *dial_seat(const struct process *p, const struct catalog_replica *seat)
{
    const struct catalog_node *n = catalog_map_node(p->map, seat->node);
    if (n == NULL || strcmp(n->identity, p->identity) == 0) {
        return n == NULL ? NULL : &p->all[p->number];
    }
    const struct address a = address_book_find(&p->book, n->url, n->identity, now_ns(p->world));
    return check_meant(dial(p, a.text), n->identity);
}

/* --- what a replica asks of its process ------------------------------------------------------- */

static void process_kill(struct process *p);

static void restart_failed(void *arg, uint64_t life)
{
    struct process *p = arg;
    if (p->life == life && p->is_up) {
        process_kill(p);
    }
}

static void process_fail(struct process *p)
{
    after(p->world, 0, restart_failed, p, p->life);
}

static uint64_t process_disk_ns(struct process *p)
{
    return MS / 5 + p->slow_ns + below(p->world, p->disk_ns);
}

static enum shoal_err process_disk(struct process *p)
{
    return p->disk == DISK_SOUND || !draw(p->world, 300) ? SHOAL_OK
           : p->disk == DISK_FULL                        ? SHOAL_EFULL
                                                         : SHOAL_EIO;
}

static bool process_hears_others(const struct process *p)
{
    bool hears = false;
    for (size_t i = 0; i < PROCESSES; i++) {
        hears = hears || (i != p->number && p->all[i].is_up && is_linked(p->world, i, p->number));
    }
    return hears;
}

static bool process_holds(struct process *p, event_fn *run, void *arg, uint64_t number)
{
    const uint64_t at_ns = now_ns(p->world);
    if (at_ns >= p->held_ns) {
        return false;
    }
    after(p->world, p->held_ns - at_ns, run, arg, number);
    return true;
}

static bool process_syncs(struct process *p, event_fn *run, void *arg, uint64_t number)
{
    if (p->hung_ns != 0) {
        after(p->world, 100 * MS, run, arg, number);
    }
    return p->hung_ns != 0 || process_holds(p, run, arg, number);
}

static uint64_t process_number(const struct process *p)
{
    return p->number;
}

static struct replica *process_replica(struct process *p, uint64_t from, uint64_t group)
{
    struct process *other = &p->all[from];
    assert_true(from < PROCESSES);
    return other->is_up && is_linked(p->world, p->number, from) ? replica_of(other, group) : NULL;
}

/* --- messages between replicas ---------------------------------------------------------------- */

struct letter {
    struct process *to;
    uint64_t group;
    struct slice bytes;
};

/* A connection does not outlast its process. */
static void deliver(void *arg, uint64_t life)
{
    struct letter *l = arg;
    struct replica *r = replica_of(l->to, l->group);
    if (life == l->to->life && r->is_open && !process_holds(l->to, deliver, l, life)) {
        struct raft_envelope m;
        if (rlog_core_receive(&r->core, l->bytes) != SHOAL_ECONFLICT &&
            raft_envelope_read(l->bytes, &m)) {
            replica_lag_note(&r->lag, &m, r->state.applied, now_ns(r->world));
        }
        replica_run(r);
    }
}

static void process_post(struct replica *from, const struct raft_message *m)
{
    struct process *p = from->process;
    struct world *w = p->world;
    const struct catalog_collection *of = NULL;
    const struct catalog_shard *shard = is_catalog(from) ? &p->map->group.seats
                                                         : find_shard(p->map, from->group->id, &of);
    struct process *to = NULL;
    for (size_t i = 0; shard != NULL && i < shard->replicas_len; i++) {
        const struct catalog_replica *r = &shard->replicas[i];
        if (r->member == m->to) {
            to = is_catalog(from) ? dial_seat(p, r) : dial_replica(p, r);
        }
    }
    if (to == NULL) {
        return; /* The map does not have the member, or nobody answers for it. */
    }
    char trailer[RAFT_HISTORY_FIELD_MAX];
    const size_t more = rlog_core_trailer(&from->core, m->bytes, trailer);
    struct letter *l = keep(w, sizeof(*l) + m->bytes.len + more);
    char *bytes = memcpy(l + 1, m->bytes.data, m->bytes.len);
    memcpy(bytes + m->bytes.len, trailer, more);
    *l = (struct letter){ to, from->group->id, slice_make(bytes, m->bytes.len + more) };
    send(w, p->number, to->number, deliver, l, to->life);
}

static uint64_t process_link_epoch(void *replica, uint64_t member)
{
    const struct replica *r = replica;
    const struct process *p = r->process;
    const struct catalog_collection *of = NULL;
    const struct catalog_shard *shard = find_shard(p->map, r->group->id, &of);
    const struct process *other = member == r->id ? p : NULL;
    for (size_t i = 0; other == NULL && shard != NULL && i < shard->replicas_len; i++) {
        other = shard->replicas[i].member == member ? dial_replica(p, &shard->replicas[i]) : NULL;
    }
    return other == NULL ? 0 : p->links[other->number];
}

/* Idle replicas send no heartbeats. They wake when the epoch of a process changes. */
static void probe_links(struct process *p)
{
    bool has_changed = false;
    for (size_t i = 0; i < PROCESSES; i++) {
        const struct process *q = &p->all[i];
        const struct catalog_node *n = catalog_map_identity(p->map, q->identity);
        const bool answers = n != NULL && reach(p, catalog_node_address(n).text) == q &&
                             q->held_ns <= now_ns(p->world);
        const uint64_t epoch = answers ? q->links[i] : 0;
        if (q != p && epoch != p->links[i]) {
            p->links[p->number] += epoch == 0;
            p->links[i] = epoch;
            has_changed = true;
        }
    }
    for (size_t i = 0; i < SHARDS_MAX && has_changed; i++) {
        if (p->shards[i].is_open) {
            rlog_core_check_links(&p->shards[i].core);
            replica_run(&p->shards[i]);
        }
    }
}

/* --- commands for the catalog ----------------------------------------------------------------- */

static uint64_t leader_of(const struct replica *r)
{
    struct rlog_status s = { .leader = 0 };
    if (r->is_open) {
        rlog_core_status(&r->core, &s);
    }
    return s.leader;
}

static bool leads(const struct replica *r)
{
    return r->is_open && leader_of(r) == r->id;
}

static void forget_answer(struct ask *a, struct replica *by)
{
    (void)a;
    (void)by;
}

/* Copies `data`. */
static enum shoal_err replica_propose(struct replica *r, struct slice data, enum rlog_until until,
                                      void (*answer)(struct ask *a, struct replica *by), void *arg,
                                      uint64_t number)
{
    struct ask *a = keep(r->world, sizeof(*a) + data.len);
    memcpy(a + 1, data.data, data.len);
    *a = (struct ask){ .p = { .data = slice_make((char *)(a + 1), data.len), .until = until },
                       .answer = answer,
                       .arg = arg,
                       .number = number };
    const enum shoal_err rc = rlog_core_propose(&r->core, &a->p, now_ns(r->world));
    replica_run(r);
    return rc;
}

/* Returns whether the commands of `p` get to the copy of `q`. Before there is a group, they go to
 * whoever is on the route, which hands them on. */
static bool gets_to(const struct process *p, const struct process *q)
{
    const struct catalog_shard *seats = &p->map->group.seats;
    const char *next = catalog_route_now(&p->route, now_ns(p->world));
    bool is_found = p == q || (seats->replicas_len == 0 && next != NULL && reach(p, next) != NULL);
    for (size_t i = 0; i < seats->replicas_len && !is_found; i++) {
        is_found = dial_seat(p, &seats->replicas[i]) == q;
    }
    return is_found && is_linked(p->world, p->number, q->number);
}

/* Whoever wants something looks at the map again, and repeats it if need be. Some commands come
 * twice, as when the answer is lost. Releases the command. */
static void propose_for(struct process *p, struct buf *command,
                        void (*answer)(struct ask *a, struct replica *by), void *arg)
{
    struct buf numbered;
    assert_int_equal(command->failed, SHOAL_OK);
    buf_init(&numbered, CATALOG_COMMAND_MAX + CATALOG_NUMBER_MAX);
    assert_int_equal(
        catalog_done_number(buf_slice(command), rand_u64(&p->world->rand.source), &numbered),
        SHOAL_OK);
    for (size_t i = 0; i < PROCESSES && p->is_up && !p->is_foreign; i++) {
        struct replica *r = &p->all[i].catalog;
        if (leads(r) && gets_to(p, &p->all[i])) {
            for (bool again = true; again; again = draw(p->world, 100)) {
                (void)replica_propose(r, buf_slice(&numbered), RLOG_APPLIED, answer, arg, p->life);
            }
        }
    }
    buf_release(&numbered);
    buf_release(command);
}

static void propose(struct process *p, struct buf *command)
{
    propose_for(p, command, forget_answer, NULL);
}

#endif
