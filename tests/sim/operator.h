/* What operators do to a simulated cluster: they give a machine a new disk, under its old name or a
 * new one, and may first start it without seeds; they change addresses; they drop a collection;
 * they make a backup and restore it. */
#ifndef SHOAL_TESTS_SIM_OPERATOR_H
#define SHOAL_TESTS_SIM_OPERATOR_H

#include "tests/sim/clients.h"

#include "server/catalog/catalog_recovery.h"

#define COPY SLICE_LIT("copy")
#define PENDING SLICE_LIT(CATALOG_PENDING "copy")
/* A restore that has not ended by then is given up. */
#define RESTORE_NS (4000 * MS)
/* A node that is still in the map so long after the trouble has ended needs a recovery. */
#define RECOVER_NS (60000 * MS)

static struct catalog_create a_collection(struct slice name, size_t shards, size_t replicas)
{
    return (struct catalog_create){
        .name = name,
        .schema = schema_single(4, DISTANCE_DOT),
        .options = { .spaces = { { .index = INDEX_HNSW } }, .seal_rows = 100 },
        .shards_len = shards,
        .replicas_len = replicas,
        .settings = SLICE_LIT(
            "{\"version\":1,\"given\":{\"vectors\":{\"dim\":4,\"distance\":\"Dot\"}}}"),
    };
}

/* Returns the newest map that any copy has on its disk. */
static const struct catalog_map *newest_map(const struct cluster *c)
{
    const struct catalog_map *newest = NULL;
    for (size_t i = 0; i < PROCESSES; i++) {
        const struct catalog_map *m = c->processes[i].catalog.state.map;
        newest = m != NULL && (newest == NULL || m->epoch > newest->epoch) ? m : newest;
    }
    assert_non_null(newest);
    return newest;
}

/* --- addresses -------------------------------------------------------------------------------- */

/* Each process is given one other: the hub, or its neighbour if it is the hub itself. */
static void give_seeds(struct cluster *c, size_t hub)
{
    for (size_t i = 0; i < PROCESSES; i++) {
        const struct process *seed = &c->processes[i == hub ? (hub + 1) % PROCESSES : hub];
        assert_int_equal(catalog_seeds_parse(seed->url, NULL, &c->processes[i].seeds, NULL),
                         SHOAL_OK);
    }
}

static void give_new_url(struct cluster *c, struct process *p)
{
    (void)snprintf(p->url, sizeof(p->url), "tcp://host%u:1", ++c->numbers);
}

static void stop(struct process *p)
{
    if (p->is_up) {
        process_kill(p);
    }
}

/* Some machines or all start under new addresses, or under each other's. */
static void change_addresses(struct cluster *c)
{
    struct world *w = &c->world;
    const bool is_all = draw(w, 500);
    struct process *last = NULL;
    for (size_t i = 0; i < PROCESSES; i++) {
        struct process *p = &c->processes[i];
        if (!is_all && draw(w, 600)) {
            continue;
        }
        stop(p);
        if (last != NULL && draw(w, 300)) {
            memcpy(p->url, last->url, sizeof(p->url));
            give_new_url(c, last);
        } else {
            give_new_url(c, p);
        }
        last = p;
    }
    size_t hub = below(w, PROCESSES);
    hub = &c->processes[hub] == c->wiped ? (hub + 2) % PROCESSES : hub;
    give_seeds(c, hub);
    c->counts.moved_addresses++;
}

/* --- disks ------------------------------------------------------------------------------------ */

static void give_new_disk(struct cluster *c, struct process *p)
{
    stop(p);
    replica_remove(&p->catalog);
    for (size_t i = 0; i < SHARDS_MAX; i++) {
        replica_remove(&p->shards[i]);
    }
    catalog_route_release(&p->route);
    p->cluster = 0;
    p->is_blank = true;
    p->time = (struct time_rule){ .trusted = 0 };
    (void)snprintf(p->identity, sizeof(p->identity), "%08x00000001", ++c->numbers);
}

/* No cluster survives the loss of a shard's only copy, or of a majority. */
static bool can_spare(const struct catalog_map *m, const struct process *p)
{
    const struct catalog_node *n = catalog_map_identity(m, p->identity);
    bool can = n != NULL && m->nodes_len == PROCESSES && !catalog_shard_moves(&m->group.seats) &&
               m->group.seats.replicas_len >= 3;
    for (size_t i = 0; i < m->collections_len && can; i++) {
        for (size_t s = 0; s < m->collections[i]->shards_len && can; s++) {
            const struct catalog_shard *shard = &m->collections[i]->shards[s];
            can = catalog_shard_on(shard, n->id) == NULL ||
                  (shard->replicas_len >= 2 && !catalog_shard_moves(shard));
        }
    }
    return can;
}

/* The operator notices the mistake, and starts it again with an empty disk and its seeds. */
static void end_foreign(void *arg, uint64_t number)
{
    struct cluster *c = arg;
    (void)number;
    give_new_disk(c, c->wiped);
    c->wiped->is_foreign = false;
}

static enum shoal_err ask_position(void *arg, uint64_t node, uint64_t shard,
                                   struct replica_position *out, struct errbuf *why)
{
    struct cluster *c = arg;
    struct process *p = process_of(c->processes, catalog_map_node(newest_map(c), node)->identity);
    const struct replica *r = replica_of(p, shard);
    struct rlog_status s = { .leader = 0 };
    (void)why;
    if (r->is_open) {
        rlog_core_status(&r->core, &s);
    }
    *out = (struct replica_position){ .term = s.stored_term,
                                      .index = s.stored_index,
                                      .is_led = s.leader != 0,
                                      .outgoing_len = s.outgoing_len };
    memcpy(out->outgoing, s.outgoing, sizeof(out->outgoing));
    return SHOAL_OK;
}

/* A move that was ordered while the disk was lost can leave a shard without a majority. Some other
 * replica has all writes even then, and the recovery has to find it. */
static void recover(struct cluster *c, uint64_t node)
{
    struct catalog_recovery plan = { .lost = { node }, .lost_len = 1 };
    struct buf command;
    MUST(catalog_recovery_plan(&plan, newest_map(c), ask_position, c, &c->world.arena, why));
    for (size_t i = 0; i < plan.shards_len; i++) {
        assert_true(plan.shards[i].heir != NULL || strcmp(plan.shards[i].of->name, "copy") == 0);
    }
    if (plan.shards_len > 0) {
        buf_init(&command, CATALOG_COMMAND_MAX);
        (void)catalog_command_recover(&command, &plan);
        tell(&c->world, "command %s", buf_cstr(&command));
        propose(c->wiped, &command);
        c->counts.recoveries++;
        c->healed_ns = now_ns(&c->world);
    }
}

/* Looks after the node whose disk was lost, until the cluster is without it. The new node replaces
 * it unless it has neither its name nor its address, or has forgotten that it is new. */
static void await_replacement(void *arg, uint64_t node)
{
    struct cluster *c = arg;
    struct process *p = c->wiped;
    const struct catalog_node *former = catalog_map_node(newest_map(c), node);
    if (former == NULL && !p->is_foreign) {
        c->wiped = NULL;
        return;
    }
    if (former != NULL && p->is_up && !p->is_foreign && p->membership.has_joined &&
        !former->leaves && strcmp(former->name, p->name) != 0 &&
        (strcmp(former->url, p->url) != 0 || !p->membership.is_new)) {
        struct buf command;
        buf_init(&command, CATALOG_COMMAND_MAX);
        (void)catalog_command_remove_node(&command, node, true, true);
        propose(p, &command);
    }
    if (c->is_healed && now_ns(&c->world) > c->healed_ns + RECOVER_NS) {
        recover(c, node);
    }
    after(&c->world, 500 * MS, await_replacement, c, node);
}

static void wipe(struct cluster *c, struct process *p)
{
    struct world *w = &c->world;
    const struct catalog_map *m = newest_map(c);
    if (c->wiped != NULL || !can_spare(m, p)) {
        return;
    }
    const uint64_t node = catalog_map_identity(m, p->identity)->id;
    tell(w, "process %zu, node %" PRIu64 ", loses its disk", p->number, node);
    c->wiped = p;
    give_new_disk(c, p);
    if (draw(w, 500)) {
        (void)snprintf(p->name, sizeof(p->name), "n%u", ++c->numbers);
    }
    if (draw(w, 250)) {
        give_new_url(c, p);
    }
    p->is_foreign = draw(w, 300);
    if (p->is_foreign) {
        after(w, 1000 * MS + below(w, 5000 * MS), end_foreign, c, 0);
    }
    give_seeds(c, (p->number + 1 + below(w, PROCESSES - 1)) % PROCESSES);
    after(w, 500 * MS, await_replacement, c, node);
    c->counts.wipes++;
    c->counts.foreign += p->is_foreign;
}

/* --- backups ---------------------------------------------------------------------------------- */

/* Takes a shard from a replica that has all of it, with what the model says that it holds. */
static bool back_up(struct cluster *c)
{
    const struct clock *clock = &c->world.clock.clock;
    const struct catalog_shard *shard =
        &catalog_map_find(newest_map(c), SLICE_LIT("triples"))->shards[below(&c->world, 2)];
    for (size_t i = 0; i < PROCESSES; i++) {
        struct replica *r = replica_of(&c->processes[i], shard->id);
        if (!r->is_open || r->state.applied != r->group->applied_len || r->state.applied == 0 ||
            shard_is_closed(r->points.shard)) {
            continue;
        }
        points_remove(&c->backup);
        points_take_picture(&r->points, ++c->world.pictures);
        points_fetch(&c->backup, &r->points, shard->id, r->state.applied, clock);
        points_adopt(&c->backup);
        points_open(&c->backup, shard->id, clock);
        points_take_picture(&c->backup, 0);
        c->backup_model = r->group->model;
        return true;
    }
    return false;
}

/* The node makes the shard from the backup, and its log begins behind what that has. */
static void unpack(struct cluster *c, struct replica *r)
{
    struct group *g = r->group;
    const uint64_t index = points_applied(&c->backup);
    struct entry *last = keep(&c->world, sizeof(*last));
    g->model = c->backup_model;
    *last = (struct entry){ .term = 1, .state = sim_model_hash(&g->model) };
    g->applied[index] = last;
    g->applied_len = index;
    points_fetch(&r->points, &c->backup, g->id, index, &c->world.clock.clock);
    points_adopt(&r->points);
    r->is_there = true;
    r->log = (struct log_group_state){ .hard_state = { .term = 1, .commit = index },
                                       .first_index = index + 1,
                                       .last_index = index,
                                       .cut_term = 1 };
    r->members = (struct raft_members){ .voters = { .ids = { 1 }, .len = 1 } };
}

static void go_on_restoring(void *arg, uint64_t until_ns)
{
    struct cluster *c = arg;
    struct world *w = &c->world;
    const struct catalog_map *m = newest_map(c);
    const struct catalog_collection *pending = catalog_map_pending(m, PENDING);
    const struct catalog_collection *copy = catalog_map_find(m, COPY);
    struct buf command;
    /* It never ends, like the cleaner of snapshots_pending.c. */
    after(w, 100 * MS, go_on_restoring, c, until_ns);
    if (pending == NULL) {
        return;
    }
    const struct catalog_shard *shard = &pending->shards[0];
    struct process *p = process_of(c->processes, catalog_group_identity(m, shard->replicas));
    const bool is_unpacked = group_of(w, shard->id)->applied_len > 0;
    buf_init(&command, CATALOG_COMMAND_MAX);
    if (now_ns(w) > until_ns) {
        (void)catalog_command_delete(&command, PENDING, shard->id);
        propose(&c->processes[below(w, PROCESSES)], &command);
    } else if (p != NULL && p->is_up && !is_unpacked) {
        unpack(c, replica_of(p, shard->id));
    } else if (p != NULL && is_unpacked) {
        (void)catalog_command_install(&command, PENDING, COPY,
                                      copy == NULL ? 0 : copy->shards[0].id);
        propose(p, &command);
    }
}

static void restore_backup(struct cluster *c, struct process *p)
{
    const struct catalog_create create = a_collection(PENDING, 1, 3);
    struct buf command;
    if (c->is_restoring || !back_up(c)) {
        return;
    }
    c->is_restoring = true;
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_prepare(&command, &create);
    tell(&c->world, "a backup is restored");
    propose(p, &command);
    go_on_restoring(c, now_ns(&c->world) + RESTORE_NS);
}

/* The restored collection goes, perhaps while it is copied. Else one is made, to go next time. */
static void drop_or_create(struct cluster *c, struct process *p)
{
    const struct catalog_map *m = newest_map(c);
    const struct catalog_create create = a_collection(COPY, 1, 1 + below(&c->world, 3));
    struct buf command;
    buf_init(&command, CATALOG_COMMAND_MAX);
    if (catalog_map_find(m, COPY) != NULL) {
        (void)catalog_command_delete(&command, COPY, 0);
        c->counts.drops++;
    } else if (c->wiped == NULL && ++c->creations < SHARDS_MAX - SHARDS - 1) {
        (void)catalog_command_create(&command, &create);
    } else {
        return;
    }
    tell(&c->world, "command %.60s", buf_cstr(&command));
    propose(p, &command);
}

#endif
