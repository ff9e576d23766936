/* A whole cluster in one thread: five processes with the catalog, the shards and the mover, clients
 * that write and read through all of them, and all kinds of trouble. What must hold after each
 * event is checked where it happens (world.h, replica.h), and here:
 *
 *     what was acknowledged is there, once, for every later read
 *     when the trouble is over, all comes to be as it is wanted, by itself
 *
 * SHOAL_SIM_SEEDS says how many clusters there are. Each has a seed of its own, which a failure
 * prints: with SHOAL_TEST_SEED=n SHOAL_SIM_SEEDS=1 it comes again, and SHOAL_SIM_TRACE=1 tells what
 * happened. */
#include "tests/sim/drops.h"
#include "tests/sim/older_disk.h"
#include "tests/support/rounds.h"
#include "tests/support/seed.h"

#include <malloc.h>
#include <signal.h>

#define TROUBLE_NS (15000 * MS)
/* All is well again after that. */
#define HEAL_NS (200000 * MS)

/* --- trouble ---------------------------------------------------------------------------------- */

/* Between one process and some others, in one direction or both. */
static void cut_links(struct cluster *c)
{
    struct world *w = &c->world;
    const size_t one = below(w, PROCESSES);
    const uint64_t ways = 1 + below(w, 3);
    const uint64_t others = draw(w, 500) ? UINT64_MAX : rand_u64(&w->rand.source);
    tell(w, "process %zu is cut off, ways %" PRIu64 ", from %" PRIu64, one, ways, others & 31);
    for (size_t i = 0; i < PROCESSES; i++) {
        if (i != one && (others >> i & 1) != 0) {
            w->is_cut[one][i] = w->is_cut[one][i] || (ways & 1) != 0;
            w->is_cut[i][one] = w->is_cut[i][one] || (ways & 2) != 0;
        }
    }
}

static void be_operator(struct cluster *c)
{
    struct world *w = &c->world;
    struct process *p = &c->processes[below(w, PROCESSES)];
    const size_t number = below(w, SHARDS);
    const struct catalog_shard *shard = shard_at(p, number);
    struct buf command;
    if (shard == NULL) {
        return;
    }
    const uint64_t nodes[] = { p->map->nodes[below(w, p->map->nodes_len)].id,
                               p->map->nodes[below(w, p->map->nodes_len)].id };
    const struct catalog_move move = { .collection = slice_from_str(collections[number / 2].name),
                                       .shard = shard->id,
                                       .to = draw(w, 800) ? nodes[0] : 0,
                                       .from = draw(w, 800) ? nodes[1] : 0 };
    buf_init(&command, CATALOG_COMMAND_MAX);
    if (draw(w, 600)) {
        (void)catalog_command_move(&command, &move);
    } else if (draw(w, 500)) {
        (void)catalog_command_mark(&command, nodes[0], CATALOG_MARK_DRAINS, true);
    } else {
        (void)catalog_command_cancel(&command);
    }
    tell(w, "command %.*s", (int)command.len, command.data);
    propose(p, &command);
}

/* A replica moves to any other node while a second one is dead. */
static void move_beside_dead(struct cluster *c, struct process *p)
{
    struct world *w = &c->world;
    const struct catalog_shard *shard = shard_at(p, below(w, 2));
    if (shard == NULL || shard->replicas_len < 3) {
        return;
    }
    const size_t from = below(w, shard->replicas_len);
    const struct catalog_move move = { .collection = slice_from_str(collections[0].name),
                                       .shard = shard->id,
                                       .to = p->map->nodes[below(w, p->map->nodes_len)].id,
                                       .from = shard->replicas[from].node };
    struct process *dead = dial_replica(p, &shard->replicas[(from + 1) % shard->replicas_len]);
    struct buf command;
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_move(&command, &move);
    tell(w, "command %.*s", (int)command.len, command.data);
    propose(p, &command);
    if (dead != NULL) {
        stop(dead);
    }
}

/* Only one clock is wrong at a time, though others may still have heard of the one before. */
static void sicken(struct cluster *c, struct process *p)
{
    struct world *w = &c->world;
    const uint64_t kind = below(w, 6);
    const uint64_t slow_ns = draw(w, 300) ? 0 : below(w, 3000 * MS);
    tell(w, "process %zu has sickness %" PRIu64 ", %" PRIu64 " ms", p->number, kind, slow_ns / MS);
    switch (kind) {
    case 0: p->hung_ns = p->hung_ns == 0 ? now_ns(w) : 0; break;
    case 1: p->slow_ns = slow_ns; break;
    case 2:
        for (size_t i = 0; i < PROCESSES; i++) {
            c->processes[i].slow_ns = slow_ns / 2;
        }
        break;
    case 3: p->disk = DISK_FAILS; break;
    case 4:
        for (size_t i = 0; i < PROCESSES; i++) {
            c->processes[i].ahead_ms = 0;
        }
        p->ahead_ms = (draw(w, 500) ? 400 : -400) * INT64_C(86400000);
        break;
    default: w->provider_ns = 4 * slow_ns; break;
    }
}

/* The first so many kinds of trouble need no operator. */
#define FAULTS 9

static void disturb(struct cluster *c)
{
    struct world *w = &c->world;
    struct process *p = &c->processes[below(w, PROCESSES)];
    if (w->sickens && draw(w, 600)) {
        sicken(c, p);
        return;
    }
    switch (below(w, w->reverts_a_disk ? FAULTS : 16)) {
    case 0:
    case 1: cut_links(c); break;
    case 2:
    case 3: memset(w->is_cut, 0, sizeof(w->is_cut)); break;
    case 4:
        if (p->is_up) {
            c->counts.kills++;
            process_kill(p);
        }
        break;
    case 5:
        p->disk_ns = draw(w, 500) ? 2 * MS : below(w, 1500 * MS);
        p->disk = draw(w, 700) ? DISK_SOUND : draw(w, 500) ? DISK_FULL : DISK_FAILS;
        tell(w, "the disk of process %zu: %d, %" PRIu64 " ms", p->number, p->disk, p->disk_ns / MS);
        break;
    case 6:
        w->lost = draw(w, 500) ? 0 : (unsigned)below(w, 200);
        w->repeated = (unsigned)below(w, 50);
        w->delay_ns = draw(w, 500) ? 2 * MS : 1 + below(w, 300 * MS);
        break;
    case 7: close_shard(c); break;
    case 8:
        p->held_ns = now_ns(w) + below(w, 3000 * MS);
        tell(w, "process %zu is stopped", p->number);
        break;
    case 9:
    case 10: wipe(c, p); break;
    case 11:
        if (draw(w, 400)) {
            change_addresses(c);
        }
        break;
    case 12: drop_or_create(c, p); break;
    case 13: restore_backup(c, p); break;
    case 14: move_beside_dead(c, p); break;
    default: be_operator(c); break;
    }
}

static void heal(struct cluster *c)
{
    struct world *w = &c->world;
    tell(w, "all is well");
    c->is_healed = true;
    c->healed_ns = now_ns(w);
    memset(w->is_cut, 0, sizeof(w->is_cut));
    w->lost = 0;
    w->provider_ns = 0;
    w->delay_ns = 2 * MS;
    for (size_t i = 0; i < PROCESSES; i++) {
        c->processes[i].disk = DISK_SOUND;
        c->processes[i].disk_ns = 2 * MS;
        c->processes[i].slow_ns = 0;
        c->processes[i].hung_ns = 0;
    }
}

/* --- a cluster -------------------------------------------------------------------------------- */

static struct cluster *cluster_new(uint64_t seed)
{
    struct cluster *c = calloc(1, sizeof(*c));
    assert_non_null(c);
    world_init(&c->world, seed);
    farm.clusters++;
    (void)group_of(&c->world, CATALOG_GROUP);
    for (size_t i = 0; i < PROCESSES; i++) {
        struct process *p = &c->processes[i];
        *p = (struct process){
            .world = &c->world, .all = c->processes, .number = i, .disk_ns = 2 * MS
        };
        (void)snprintf(p->name, sizeof(p->name), "n%u", ++c->numbers);
        give_new_url(c, p);
        p->self = (struct catalog_node){ .identity = p->identity, .url = p->url };
        p->catalog =
            (struct replica){ .world = &c->world, .process = p, .group = &c->world.groups[0] };
        for (size_t s = 0; s < SHARDS_MAX; s++) {
            p->shards[s] = (struct replica){ .world = &c->world,
                                             .process = p,
                                             .group = &c->world.groups[s + 1] };
            (void)snprintf(p->shards[s].points.dir, sizeof(p->shards[s].points.dir),
                           "%s/%zu-%zu-%zu", farm.root, farm.clusters, i, s);
        }
        give_new_disk(c, p);
    }
    (void)snprintf(c->backup.dir, sizeof(c->backup.dir), "%s/%zu-backup", farm.root, farm.clusters);
    give_seeds(c, 0);
    struct raft_members first = { .voters = { .ids = { CATALOG_FIRST_MEMBER }, .len = 1 } };
    process_start(&c->processes[0]);
    replica_open(&c->processes[0].catalog, CATALOG_FIRST_MEMBER, &first);
    for (size_t i = 1; i < PROCESSES; i++) {
        process_start(&c->processes[i]);
    }
    return c;
}

static void cluster_free(struct cluster *c)
{
    for (size_t i = 0; i < PROCESSES; i++) {
        struct process *p = &c->processes[i];
        replica_remove(&p->catalog);
        for (size_t s = 0; s < SHARDS_MAX; s++) {
            replica_remove(&p->shards[s]);
        }
        catalog_map_unref(p->map);
        catalog_map_unref(p->followed);
        catalog_route_release(&p->route);
    }
    points_remove(&c->backup);
    world_release(&c->world);
    free(c);
}

/* As soon as there are enough nodes for it. */
static void create_collection(void *arg, uint64_t number)
{
    struct cluster *c = arg;
    struct process *p = &c->processes[0];
    struct buf command;
    const struct catalog_create create = a_collection(slice_from_str(collections[number].name), 2,
                                                      collections[number].replicas);
    if (shard_at(p, 2 * number) != NULL) {
        return;
    }
    if (p->is_up && p->map->nodes_len >= 3) {
        buf_init(&command, CATALOG_COMMAND_MAX);
        (void)catalog_command_create(&command, &create);
        propose(p, &command);
    }
    after(&c->world, 100 * MS, create_collection, c, number);
}

/* --- whether all is as it should be ----------------------------------------------------------- */

static const char *what_a_shard_misses(struct cluster *c, const struct catalog_map *m,
                                       const struct catalog_shard *shard)
{
    struct catalog_health health;
    if (catalog_shard_moves(shard)) {
        return "a shard's place";
    }
    catalog_shard_health(m, shard, &health);
    if (health.there < health.wanted) {
        return "a replica";
    }
    struct replica *first = NULL;
    for (size_t i = 0; i < shard->replicas_len; i++) {
        struct replica *r = replica_of(
            process_of(c->processes, catalog_group_identity(m, &shard->replicas[i])), shard->id);
        first = first == NULL ? r : first;
        const uint64_t last = r->group->may_fork ? first->state.applied : r->group->applied_len;
        if (!r->is_open || r->state.applied != last) {
            return "what a replica misses";
        }
        if (r->group->may_fork && (r->lineage[last] != first->lineage[last] ||
                                   points_hash(&r->points) != points_hash(&first->points))) {
            return "the repair of a replica that differs";
        }
    }
    return NULL;
}

static const char *what_is_missing(struct cluster *c)
{
    const struct catalog_map *m = c->processes[0].map;
    for (size_t i = 0; i < PROCESSES; i++) {
        const struct process *p = &c->processes[i];
        if (!p->is_up || !p->membership.has_joined || m == NULL || p->map->epoch != m->epoch) {
            return "a process";
        }
        const struct catalog_node *n = catalog_map_identity(m, p->identity);
        if (m->nodes_len != PROCESSES || n == NULL || p->membership.is_refilling ||
            strcmp(n->name, p->name) != 0 || strcmp(n->url, p->url) != 0) {
            return "the replacement of a node";
        }
        if (!p->catalog.is_open || p->catalog.state.applied != p->catalog.group->applied_len ||
            catalog_shard_moves(&m->group.seats)) {
            return "a copy of the catalog";
        }
        if (p->disk_rule.own.verdict != DISK_QUICK || n->is_full) {
            return "the return of a sick node";
        }
    }
    if (m->cluster_version != CLUSTER_VERSION_OWN || m->fences_len > 0) {
        return "the cluster version, or the end of a drop";
    }
    const char *missing = shard_at(c->processes, 0) == NULL || shard_at(c->processes, 2) == NULL
                              ? "a collection"
                              : NULL;
    for (size_t i = 0; i < m->collections_len; i++) {
        for (size_t s = 0; s < m->collections[i]->shards_len && missing == NULL; s++) {
            missing = what_a_shard_misses(c, m, &m->collections[i]->shards[s]);
        }
    }
    return missing;
}

/* It begins when the cluster is whole. */
static void be_trouble(void *arg, uint64_t until_ns)
{
    struct cluster *c = arg;
    if (!c->is_born && what_is_missing(c) == NULL) {
        c->is_born = true;
        if (c->world.reverts_a_disk) {
            take_image(c);
        }
    }
    if (!c->is_born) {
        after(&c->world, 50 * MS, be_trouble, c, until_ns);
        return;
    }
    if (now_ns(&c->world) < until_ns) {
        disturb(c);
        after(&c->world, below(&c->world, 1000 * MS), be_trouble, c, until_ns);
    }
}

/* Where the shards are, and what each replica knows. */
static void tell_shards(struct cluster *c)
{
    const struct world *w = &c->world;
    const struct catalog_map *m = newest_map(c);
    for (size_t i = 0; i < m->nodes_len; i++) {
        const struct catalog_node *n = &m->nodes[i];
        tell(w, "node %" PRIu64 " is %s at %s%s%s", n->id, n->name, n->url,
             n->leaves ? ", leaves" : "", n->is_lost ? ", lost" : "");
    }
    for (size_t s = 0; s < w->groups_len; s++) {
        const struct catalog_collection *of = NULL;
        const struct catalog_shard *shard = s == 0 ? &m->group.seats
                                                   : find_shard(m, w->groups[s].id, &of);
        for (size_t i = 0; shard != NULL && i < shard->replicas_len; i++) {
            const struct catalog_replica *r = &shard->replicas[i];
            tell(w, "shard %" PRIu64 " wants member %" PRIu64 " on node %" PRIu64 "%s%s", shard->id,
                 r->member, r->node, r->comes ? ", comes" : "", r->leaves ? ", leaves" : "");
        }
        for (size_t i = 0; shard != NULL && i < PROCESSES; i++) {
            const struct replica *r = replica_of(&c->processes[i], w->groups[s].id);
            struct rlog_status status;
            if (r->is_open) {
                rlog_core_status(&r->core, &status);
                tell(w,
                     "  process %zu: member %" PRIu64 " of %zu voters and %zu before, term %" PRIu64
                     ", leader %" PRIu64 ", applied %" PRIu64 " of %" PRIu64,
                     i, r->id, r->members.voters.len, r->members.voters_before.len, status.term,
                     status.leader, status.applied_index, status.last_index);
            }
        }
    }
}

static void wait_until_whole(struct cluster *c)
{
    const uint64_t until_ns = now_ns(&c->world) + HEAL_NS;
    const char *missing = what_is_missing(c);
    while (missing != NULL) {
        if (now_ns(&c->world) > until_ns) {
            tell_shards(c);
            fail_msg("%s is still missing", missing);
        }
        run_for(c, 100 * MS);
        missing = what_is_missing(c);
    }
}

/* Each gateway gets an answer from each shard. */
static void check_reads(struct cluster *c)
{
    const struct read *reads[SHARDS * PROCESSES];
    for (size_t i = 0; i < SHARDS * PROCESSES; i++) {
        reads[i] = begin_read(c, i % SHARDS, i / SHARDS, i % (SESSIONS + 1));
    }
    run_for(c, 2 * PATIENCE_NS);
    for (size_t i = 0; i < SHARDS * PROCESSES; i++) {
        assert_true(reads[i] != NULL && reads[i]->is_answered);
    }
}

/* Each shard takes a write through each process, and has all that it ever acknowledged. */
static void check_all(struct cluster *c)
{
    const uint32_t first = c->writes_len;
    for (size_t i = 0; i < SHARDS; i++) { /* who closed one may have died */
        const struct sim_op op = { .kind = SIM_OPEN, .turn = ++c->turns };
        (void)begin_op(c, i, i, op);
    }
    for (size_t i = 0; i < SHARDS * PROCESSES; i++) {
        (void)begin_write(c, i % SHARDS, i / SHARDS);
    }
    run_for(c, WRITE_NS);
    wait_until_whole(c);
    check_reads(c);
    for (uint32_t i = 0; i < c->writes_len; i++) {
        const struct write *t = &c->writes[i];
        const struct catalog_shard *shard = shard_at(&c->processes[0], t->shard);
        assert_true(i < first || t->is_acknowledged);
        const bool is_owed = t->is_acknowledged && (i >= first || !t->may_be_lost);
        for (size_t r = 0; r < shard->replicas_len && is_owed; r++) {
            const char *identity = catalog_group_identity(c->processes[0].map, &shard->replicas[r]);
            struct replica *at = replica_of(process_of(c->processes, identity), shard->id);
            assert_int_not_equal(points_find_op(&at->points, i), 0);
        }
    }
}

struct outcome {
    size_t acknowledged, reads, restored, alone, diverged, undecided, sick;
    struct counts counts;
    uint64_t trace;
};

static uint64_t running; /* the seed of the cluster under way; 0: none is */

/* With faults one cluster in four also has an older disk. Sickness comes beside other faults. */
enum trouble { OLDER_DISK, ANY_FAULTS, SICKNESS };

static struct outcome run(uint64_t seed, enum trouble trouble)
{
    const bool has_faults = trouble != OLDER_DISK;
    running = seed;
    struct cluster *c = cluster_new(seed);
    struct outcome out = { 0 };
    c->world.reverts_a_disk = !has_faults || (trouble == ANY_FAULTS && draw(&c->world, 250));
    c->world.sickens = trouble == SICKNESS;
    create_collection(c, 0);
    create_collection(c, 1);
    be_client(c, 0);
    write_to_dropped(c, 0);
    be_trouble(c, has_faults ? now_ns(&c->world) + TROUBLE_NS : 0);
    run_for(c, TROUBLE_NS);
    heal(c);
    run_for(c, 25000 * MS); /* All are up again by then. */
    struct buf command;
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_cancel(&command); /* of draining nodes */
    propose(&c->processes[0], &command);
    run_for(c, 5000 * MS);
    for (uint64_t s = find_three_truths(c); has_faults && s != 0; s = find_three_truths(c)) {
        assert_true(out.undecided++ < SHARDS);
        choose_one_truth(c, s);
    }
    wait_until_whole(c);
    if (has_faults) {
        drop_behind_partition(c);
    } else if (seed == test_seed()) { /* Few seeds need the remedy, so this one rehearses it. */
        choose_one_truth(c, shard_at(c->processes, 0)->id);
    }
    wait_until_whole(c);
    check_all(c);
    for (uint32_t i = 0; i < c->writes_len; i++) {
        out.acknowledged += c->writes[i].is_acknowledged;
    }
    out.reads = c->reads;
    out.counts = c->counts;
    out.counts.restores = c->backup.shard != NULL;
    out.restored = c->world.restored;
    out.alone = c->world.alone;
    out.diverged = c->world.diverged;
    out.sick = c->world.sick;
    out.trace = c->world.trace;
    cluster_free(c);
    running = 0;
    return out;
}

/* --- tests ------------------------------------------------------------------------------------ */

static void test_a_cluster_loses_nothing_whatever_happens(void **state)
{
    const char *given = getenv("SHOAL_SIM_SEEDS");
    const uint64_t seeds = given == NULL ? test_rounds(8, 40) : strtoull(given, NULL, 10);
    struct outcome all = { 0 };
    (void)state;
    for (uint64_t i = 0; i < seeds; i++) {
        const struct outcome one = run(test_seed() + i, ANY_FAULTS);
        all.acknowledged += one.acknowledged;
        all.reads += one.reads;
        all.counts.kills += one.counts.kills;
        all.counts.wipes += one.counts.wipes;
        all.counts.foreign += one.counts.foreign;
        all.counts.moved_addresses += one.counts.moved_addresses;
        all.counts.recoveries += one.counts.recoveries;
        all.counts.drops += one.counts.drops;
        all.counts.late_writes += one.counts.late_writes;
        all.counts.restores += one.counts.restores;
        all.restored += one.restored;
        all.alone += one.alone;
        all.counts.older_disks += one.counts.older_disks;
        all.diverged += one.diverged;
        all.undecided += one.undecided;
    }
    printf("%" PRIu64 " clusters, %zu writes acknowledged, %zu reads, %zu kills, "
           "%zu whole states, %zu left alone\n",
           seeds, all.acknowledged, all.reads, all.counts.kills, all.restored, all.alone);
    printf("%zu new disks, %zu foreign clusters, %zu changes of addresses, %zu drops, %zu "
           "restores, %zu recoveries\n",
           all.counts.wipes, all.counts.foreign, all.counts.moved_addresses, all.counts.drops,
           all.counts.restores, all.counts.recoveries);
    printf("%zu older disks, %zu replicas put aside, %zu mended by an operator, %zu writes after a "
           "drop\n",
           all.counts.older_disks, all.diverged, all.undecided, all.counts.late_writes);
    assert_true(all.undecided <= 1 + seeds / 1000);
    assert_true(all.acknowledged > 50 * seeds && all.reads > 50 * seeds);
}

/* The witness may return before the others have taken a write, and then no replica loses. */
static void test_replicas_that_differ_after_an_older_disk_are_mended(void **state)
{
    const char *given = getenv("SHOAL_SIM_SEEDS");
    const uint64_t seeds = given == NULL ? test_rounds(6, 40) : strtoull(given, NULL, 10);
    size_t diverged = 0;
    uint64_t i = 0;
    (void)state;
    for (; i < seeds || (diverged == 0 && i < 20); i++) {
        diverged += run(test_seed() + i, OLDER_DISK).diverged;
    }
    printf("%" PRIu64 " older disks, %zu replicas put aside\n", i, diverged);
    assert_true(diverged > 0);
}

static void test_sick_nodes_and_wrong_clocks_lose_nothing(void **state)
{
    const char *given = getenv("SHOAL_SIM_SEEDS");
    const uint64_t seeds = given == NULL ? test_rounds(3, 20) : 1 + (strtoull(given, NULL, 10) / 4);
    struct outcome all = { 0 };
    (void)state;
    for (uint64_t i = 0; i < seeds; i++) {
        const struct outcome one = run(test_seed() + i, SICKNESS);
        all.acknowledged += one.acknowledged;
        all.reads += one.reads;
        all.sick += one.sick;
    }
    printf("%" PRIu64 " clusters, %zu sick nodes, %zu writes acknowledged, %zu reads\n", seeds,
           all.sick, all.acknowledged, all.reads);
    assert_true(all.sick > 0 || seeds < 10);
}

/* Returns a cluster without any trouble. */
static struct cluster *whole_cluster(void)
{
    struct cluster *c = cluster_new(test_seed());
    create_collection(c, 0);
    create_collection(c, 1);
    wait_until_whole(c);
    return c;
}

static struct process *leader_process(struct cluster *c, uint64_t group)
{
    size_t i = 0;
    while (!leads(replica_of(&c->processes[i], group))) {
        assert_true(++i < PROCESSES);
    }
    return &c->processes[i];
}

static void test_a_leader_whose_disk_hangs_is_replaced(void **state)
{
    (void)state;
    for (int is_shard = 0; is_shard < 2; is_shard++) {
        struct cluster *c = whole_cluster();
        const uint64_t group = is_shard ? shard_at(c->processes, 0)->id : CATALOG_GROUP;
        struct process *hung = leader_process(c, group);
        hung->hung_ns = now_ns(&c->world);
        (void)begin_write(c, 0, 0);
        run_for(c, 12000 * MS);
        const struct write *t = begin_write(c, 0, hung->number);
        run_for(c, 3000 * MS);
        assert_true(t->is_acknowledged);
        assert_ptr_not_equal(leader_process(c, group), hung);
        assert_true(catalog_map_identity(newest_map(c), hung->identity)->is_full);
        heal(c);
        wait_until_whole(c);
        check_all(c);
        cluster_free(c);
    }
}

static void test_no_lead_moves_when_all_disks_are_slow(void **state)
{
    struct cluster *c = whole_cluster();
    const struct group *g = group_of(&c->world, shard_at(c->processes, 0)->id);
    const size_t terms = g->leaders_len;
    (void)state;
    for (size_t i = 0; i < PROCESSES; i++) {
        c->processes[i].slow_ns = 2500 * MS;
    }
    for (size_t i = 0; i < 10; i++) {
        (void)begin_write(c, 0, i % PROCESSES);
        run_for(c, 3000 * MS);
    }
    assert_int_equal(g->leaders_len, terms);
    assert_int_equal(c->world.sick, 0);
    struct process *dead = leader_process(c, g->id);
    c->world.keeps_nodes = dead->is_kept_down = true;
    process_kill(dead);
    run_for(c, 60000 * MS); /* Each vote takes longer than the timeout of an election. */
    assert_true(g->leaders_len > terms);
    cluster_free(c);
}

static void test_a_seed_repeats_itself(void **state)
{
    (void)state;
    assert_int_equal(run(test_seed(), ANY_FAULTS).trace, run(test_seed(), ANY_FAULTS).trace);
}

static int open_farm(void **state)
{
    (void)state;
    /* Each store that is opened asks for 3 MB of zeros. Mapped anew, they cost nothing until they
     * are used; from the heap, which by default grows and shrinks for them, a fifth of the time. */
    (void)mallopt(M_MMAP_THRESHOLD, 1000000);
    (void)mallopt(M_TRIM_THRESHOLD, 100000000);
    farm_open();
    return 0;
}

static int close_farm(void **state)
{
    (void)state;
    farm_close();
    return 0;
}

static int tell_seed(void **state)
{
    (void)state;
    if (running != 0) {
        printf("SHOAL_TEST_SEED=%" PRIu64 " SHOAL_SIM_SEEDS=1 repeats it\n", running);
    }
    return 0;
}

static void on_abort(int signal_number)
{
    (void)signal_number;
    (void)tell_seed(NULL);
    (void)fflush(stdout);
    farm_clear();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_a_cluster_loses_nothing_whatever_happens, tell_seed),
        cmocka_unit_test_teardown(test_replicas_that_differ_after_an_older_disk_are_mended,
                                  tell_seed),
        cmocka_unit_test_teardown(test_sick_nodes_and_wrong_clocks_lose_nothing, tell_seed),
        cmocka_unit_test(test_a_leader_whose_disk_hangs_is_replaced),
        cmocka_unit_test(test_no_lead_moves_when_all_disks_are_slow),
        cmocka_unit_test_teardown(test_a_seed_repeats_itself, tell_seed),
    };
    /* An assertion of the cores raises it in this thread, so the handler may call anything. */
    (void)sigaction(SIGABRT, &(struct sigaction){ .sa_handler = on_abort }, NULL);
    return cmocka_run_group_tests_name("cluster", tests, open_farm, close_farm);
}
