/* A process of a simulated cluster. It does with the cores what shoald does with them, in one
 * thread and without files: catalog_seat.c for its copy of the catalog, node_keeper.c for its
 * shards, directory.c for the map, which it hears from any other process. What those decide by pure
 * functions is decided by the same ones here. */
#ifndef SHOAL_TESTS_SIM_PROCESS_H
#define SHOAL_TESTS_SIM_PROCESS_H

#include "tests/sim/replica.h"

#include "server/catalog/catalog_done.h"
#include "server/catalog/catalog_group.h"
#include "server/catalog/catalog_mend.h"
#include "server/catalog/catalog_plan.h"
#include "server/catalog/catalog_replicas.h"
#include "server/catalog/catalog_watch.h"

#define SHARDS_MAX 8
#define LOOK_NS (100 * MS)
/* A node that is away for longer is replaced. */
#define REPLACE_AFTER_MS 2000u

enum disk_state { DISK_SOUND, DISK_FULL, DISK_FAILS };

struct process {
    struct world *world;
    struct process *all; /* PROCESSES */
    size_t number;
    char name[16], identity[16], url[24];
    bool is_up;
    uint64_t life;
    bool has_joined; /* since it was started */
    enum disk_state disk;
    uint64_t disk_ns; /* a write takes, at most */
    uint64_t held_ns; /* it is stopped until then */
    struct catalog_node self;
    struct catalog_keeper keeper;
    struct catalog_map *map; /* as it is known here */
    struct replica catalog;
    struct replica shards[SHARDS_MAX]; /* by the order of their groups in the world */
};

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
    return MS / 5 + below(p->world, p->disk_ns);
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

static uint64_t process_number(const struct process *p)
{
    return p->number;
}

/* --- messages between replicas ---------------------------------------------------------------- */

struct letter {
    struct process *to;
    uint64_t group;
    struct slice bytes;
};

static struct replica *replica_of(struct process *p, uint64_t group)
{
    return group == CATALOG_GROUP ? &p->catalog
                                  : &p->shards[group_of(p->world, group) - p->world->groups - 1];
}

static struct points *process_points(struct process *p, uint64_t from, uint64_t group)
{
    struct process *other = &p->all[from];
    assert_true(from < PROCESSES);
    return other->is_up && is_linked(p->world, p->number, from) ? &replica_of(other, group)->points
                                                                : NULL;
}

static void deliver(void *arg, uint64_t number)
{
    struct letter *l = arg;
    struct replica *r = replica_of(l->to, l->group);
    if (r->is_open && !process_holds(l->to, deliver, l, number)) {
        (void)rlog_core_receive(&r->core, l->bytes);
        replica_run(r);
    }
}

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
        to = r->member == m->to ? process_of(p, catalog_group_identity(p->map, r)) : to;
    }
    if (to == NULL) {
        return; /* the map does not have it yet, or has it no more */
    }
    struct letter *l = keep(w, sizeof(*l) + m->bytes.len);
    memcpy(l + 1, m->bytes.data, m->bytes.len);
    *l = (struct letter){ to, from->group->id, slice_make((char *)(l + 1), m->bytes.len) };
    send(w, p->number, to->number, deliver, l, 0);
}

/* --- commands for the catalog ----------------------------------------------------------------- */

static bool leads(const struct replica *r)
{
    struct rlog_status s;
    if (!r->is_open) {
        return false;
    }
    rlog_core_status(&r->core, &s);
    return s.leader == r->id;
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

/* Whoever wants something looks at the map again, and repeats it if need be. Some commands come
 * twice, as when the answer is lost. */
static void propose_for(struct process *p, struct buf *command,
                        void (*answer)(struct ask *a, struct replica *by), void *arg)
{
    struct buf numbered;
    assert_int_equal(command->failed, SHOAL_OK);
    buf_init(&numbered, CATALOG_COMMAND_MAX + CATALOG_NUMBER_MAX);
    assert_int_equal(
        catalog_done_number(buf_slice(command), rand_u64(&p->world->rand.source), &numbered),
        SHOAL_OK);
    for (size_t i = 0; i < PROCESSES; i++) {
        struct replica *r = &p->all[i].catalog;
        if (leads(r) && is_linked(p->world, p->number, i)) {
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

/* --- the catalog's copy ----------------------------------------------------------------------- */

static bool is_there(void *arg, const char *url)
{
    const struct process *p = arg;
    size_t i = 0;
    while (strcmp(p->all[i].url, address_url(url).text) != 0) {
        i++;
        assert_true(i < PROCESSES);
    }
    return p->all[i].is_up && is_linked(p->world, p->number, i);
}

static void propose_group(struct process *p, const struct catalog_group *g)
{
    struct buf command;
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_seats(&command, g);
    propose(p, &command);
}

static enum shoal_err bring_members(struct replica *r, const struct catalog_shard *wanted)
{
    struct raft_members members = { .index = 0 };
    members.voters.len = catalog_shard_members(wanted, members.voters.ids);
    const enum shoal_err rc = rlog_core_set_members(&r->core, &members);
    replica_run(r);
    return rc;
}

static void lead_catalog(struct process *p)
{
    const struct catalog_map *m = p->catalog.state.map;
    struct catalog_group next;
    struct catalog_verdict verdict;
    if (catalog_keeper_next(&p->keeper, m, &next)) {
        propose_group(p, &next);
        catalog_group_release(&next);
    } else if (catalog_shard_moves(&m->group.seats) &&
               bring_members(&p->catalog, &m->group.seats) == SHOAL_OK) {
        assert_int_equal(catalog_group_copy(&next, &m->group), SHOAL_OK);
        catalog_shard_settle(&next.seats);
        propose_group(p, &next);
        catalog_group_release(&next);
    }
    if (catalog_watch_next(&p->keeper, p->catalog.state.map, REPLACE_AFTER_MS, &verdict)) {
        struct buf command;
        buf_init(&command, CATALOG_COMMAND_MAX);
        (void)catalog_command_mark(&command, verdict.node, CATALOG_MARK_LOST, verdict.is_lost);
        propose(p, &command);
    }
}

static void look_at_catalog(struct process *p)
{
    struct replica *r = &p->catalog;
    const struct catalog_replica *own = catalog_group_seat(p->map, p->identity);
    if (p->map->group.cluster != 0 && r->is_there && (own == NULL || own->member != r->id)) {
        replica_remove(r);
    }
    if (!r->is_there && own != NULL && own->comes) {
        struct raft_members first = { .index = 0 };
        first.voters.len = catalog_group_voters(p->map, first.voters.ids);
        (void)raft_ids_add(&first.learners, own->member);
        replica_open(r, own->member, &first);
    }
    if (leads(r)) {
        lead_catalog(p);
    }
}

/* --- shards ----------------------------------------------------------------------------------- */

static void open_shard(struct replica *r, const struct catalog_shard *shard,
                       const struct catalog_replica *own)
{
    struct raft_members first = { .index = 0 };
    first.voters.len = catalog_shard_founders(shard, own->member, first.voters.ids);
    if (!raft_ids_have(&first.voters, own->member)) {
        (void)raft_ids_add(&first.learners, own->member);
    }
    replica_open(r, own->member, &first);
}

static void go_alone(void *arg, uint64_t life)
{
    struct replica *r = arg;
    if (life == r->life) {
        replica_go_alone(r);
    }
}

/* Of two replicas the other one is lost, perhaps: the catalog says first who goes on alone. */
static void look_at_pair(struct process *p, struct replica *r, const struct catalog_collection *of,
                         const struct catalog_replica *other)
{
    struct rlog_status s;
    struct buf command;
    rlog_core_status(&r->core, &s);
    if (s.leader != 0) {
        r->unled_ns = 0;
        return;
    }
    r->unled_ns = r->unled_ns == 0 ? now_ns(r->world) : r->unled_ns;
    if (!other->is_gone && now_ns(r->world) < r->unled_ns + 5000 * MS) {
        return;
    }
    if (other->is_gone) {
        r->other = other->member;
        after(r->world, below(r->world, 3000 * MS), go_alone, r, r->life);
        return;
    }
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_give_up(&command, slice_from_str(of->name), r->group->id, r->id);
    propose(p, &command);
}

/* As lost_replica.c: whoever has no log is not the member that it was. The map may also be an old
 * one, from before the replica left. */
static bool is_lost(struct process *p, const struct catalog_collection *of,
                    const struct catalog_shard *shard, const struct catalog_replica *own)
{
    const struct replica *r = replica_of(p, shard->id);
    struct buf command;
    if (r->is_there || (!own->is_gone && (!r->was_there || own->comes))) {
        return false;
    }
    if (!own->is_gone) {
        buf_init(&command, CATALOG_COMMAND_MAX);
        (void)catalog_command_lose(&command, slice_from_str(of->name), shard->id, own->member);
        propose(p, &command);
    }
    return true;
}

static void look_at_shard(struct process *p, const struct catalog_collection *of,
                          const struct catalog_shard *shard, uint64_t node)
{
    struct replica *r = replica_of(p, shard->id);
    const struct catalog_replica *own = catalog_shard_on(shard, node);
    uint64_t members[CATALOG_REPLICAS_MAX];
    struct buf command;
    if (own == NULL) {
        replica_remove(r);
        return;
    }
    if (r->is_open && r->id != own->member) {
        replica_kill(r);
    }
    if (!r->is_open && is_lost(p, of, shard, own)) {
        return;
    }
    if (!r->is_open) {
        open_shard(r, shard, own);
    }
    if (bring_members(r, shard) != SHOAL_OK) {
        const struct catalog_replica *other = catalog_shard_parting(shard, node);
        if (other != NULL) {
            look_at_pair(p, r, of, other);
        }
        return;
    }
    if (catalog_shard_moves(shard)) {
        buf_init(&command, CATALOG_COMMAND_MAX);
        (void)catalog_command_settle(&command, slice_from_str(of->name), shard->id, members,
                                     catalog_shard_members(shard, members));
        propose(p, &command);
    }
}

static void look_at_shards(struct process *p)
{
    struct catalog_map *m = p->map;
    uint64_t node = 0;
    for (size_t i = 0; i < m->nodes_len; i++) {
        node = strcmp(m->nodes[i].identity, p->identity) == 0 ? m->nodes[i].id : node;
    }
    catalog_map_ref(m);
    for (size_t i = 0; i < m->collections_len && node != 0; i++) {
        const struct catalog_collection *c = m->collections[i];
        for (size_t s = 0; s < c->shards_len; s++) {
            look_at_shard(p, c, &c->shards[s], node);
        }
    }
    catalog_map_unref(m);
}

/* --- life ------------------------------------------------------------------------------------- */

static void take_map(struct process *p, struct catalog_map *m)
{
    if (m != NULL && m->epoch > p->map->epoch) {
        for (size_t i = 0; i < m->collections_len && p->map->epoch == 0; i++) {
            for (size_t s = 0; s < m->collections[i]->shards_len; s++) {
                replica_of(p, m->collections[i]->shards[s].id)->was_there = p->life > 0;
            }
        }
        catalog_map_ref(m);
        catalog_map_unref(p->map);
        p->map = m;
    }
}

static void on_joined(struct ask *a, struct replica *by)
{
    struct process *p = a->arg;
    (void)by;
    p->has_joined = p->has_joined || (a->p.rc == SHOAL_OK && a->number == p->life);
}

static void look(void *arg, uint64_t life)
{
    struct process *p = arg;
    const struct process *other = &p->all[below(p->world, PROCESSES)];
    if (life != p->life || process_holds(p, look, p, life)) {
        return;
    }
    take_map(p, p->catalog.is_open ? p->catalog.state.map : NULL);
    take_map(p, other->is_up && is_linked(p->world, p->number, other->number) ? other->map : NULL);
    if (!p->has_joined) {
        struct buf command;
        buf_init(&command, CATALOG_COMMAND_MAX);
        (void)catalog_command_join(&command, p->name, p->identity, p->url);
        propose_for(p, &command, on_joined, p);
    }
    look_at_catalog(p);
    look_at_shards(p);
    after(p->world, LOOK_NS / 2 + below(p->world, LOOK_NS), look, p, p->life);
}

/* A copy that was to come and never got a state begins anew, and one that left is not used. */
static void open_catalog(struct process *p)
{
    struct replica *r = &p->catalog;
    const struct catalog_map *m = r->state.map;
    if (!r->is_there) {
        return;
    }
    const bool is_alone = m->group.cluster == 0 && r->id == CATALOG_FIRST_MEMBER;
    if (is_alone || catalog_group_seat(m, p->identity) != NULL) {
        replica_open(r, r->id, NULL);
    } else {
        replica_remove(r);
    }
}

static void process_start(struct process *p)
{
    const struct catalog_keeper_config keeper = {
        .clock = &p->world->clock.clock, .self = &p->self, .is_there = is_there, .arg = p
    };
    assert_false(p->is_up);
    p->is_up = true;
    p->has_joined = false;
    p->disk = DISK_SOUND;
    catalog_keeper_init(&p->keeper, &keeper);
    assert_int_equal(catalog_map_new(&p->map), SHOAL_OK);
    tell(p->world, "process %zu starts", p->number);
    for (size_t i = 0; i < SHARDS_MAX; i++) {
        p->shards[i].was_there = false;
    }
    open_catalog(p);
    look(p, p->life);
}

static void start_again(void *arg, uint64_t life)
{
    struct process *p = arg;
    if (p->life == life) {
        process_start(p);
    }
}

/* It is started again after a while. */
static void process_kill(struct process *p)
{
    tell(p->world, "process %zu dies", p->number);
    p->is_up = false;
    p->held_ns = 0;
    p->life++;
    replica_kill(&p->catalog);
    for (size_t i = 0; i < SHARDS_MAX; i++) {
        replica_kill(&p->shards[i]);
    }
    catalog_map_unref(p->map);
    p->map = NULL;
    after(p->world, 100 * MS + below(p->world, draw(p->world, 200) ? 20000 * MS : 2000 * MS),
          start_again, p, p->life);
}

#endif
