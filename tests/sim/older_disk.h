/* An operator puts back an image of a machine's disk, at the worst time. Three machines have the
 * replicas of a shard:
 *
 *     1. The image of the `reverted` one is taken.
 *     2. The `absent` one goes down. The other two take writes.
 *     3. The `witness` goes down too, and the reverted one starts from its image. With the absent
 *        one it is a majority, which knows nothing of those writes and takes others.
 *     4. The witness returns.
 *
 * From the first step on, the shards of the reverted machine have no single truth (world.h). What
 * must hold for them instead: their replicas are equal in the end, and none is overwritten by a
 * snapshot of another lineage (worker.h). */
#ifndef SHOAL_TESTS_SIM_OLDER_DISK_H
#define SHOAL_TESTS_SIM_OLDER_DISK_H

#include "tests/sim/operator.h"

#include "base/buf.h"

struct disk_image {
    struct cluster *cluster;
    struct process *reverted, *absent, *witness;
    struct replica catalog, shards[SHARDS_MAX];
};

/* --- files ------------------------------------------------------------------------------------ */

struct tree_copy {
    const char *from, *to;
};

static void copy_tree(const char *from, const char *to);

static bool copy_child(void *arg, const char *name)
{
    const struct tree_copy *t = arg;
    const struct disk *disk = disk_real();
    char from[DISK_PATH_MAX];
    char to[DISK_PATH_MAX];
    assert_int_equal(disk_join(from, sizeof(from), t->from, name), SHOAL_OK);
    assert_int_equal(disk_join(to, sizeof(to), t->to, name), SHOAL_OK);
    if (strcmp(name, "segments") == 0) {
        copy_tree(from, to);
        return true;
    }
    struct buf bytes;
    buf_init(&bytes, 64U << 20);
    MUST(disk->read_whole(disk->arg, from, &bytes, why));
    MUST(disk->write_whole(disk->arg, to, bytes.data, bytes.len, why));
    buf_release(&bytes);
    return true;
}

/* Replaces a shard's directory. */
static void copy_tree(const char *from, const char *to)
{
    const struct disk *disk = disk_real();
    struct tree_copy t = { from, to };
    MUST(disk->remove_tree(disk->arg, to, why));
    if (access(from, F_OK) == 0) {
        MUST(disk->make_dir(disk->arg, to, why));
        MUST(disk->list_dir(disk->arg, from, copy_child, &t, why));
    }
}

/* Copies what a closed replica has on its disk. */
static void copy_disk(struct replica *to, const struct replica *from)
{
    to->is_there = from->is_there;
    to->id = from->id;
    to->log = from->log;
    to->members = from->members;
    to->history = from->history;
    to->given_up = from->given_up;
    memcpy(to->entries, from->entries, sizeof(to->entries));
    memcpy(to->lineage, from->lineage, sizeof(to->lineage));
    state_set(&to->state, &from->state);
    state_set(&to->durable, &from->durable);
    if (from->points.dir[0] != '\0') {
        char fetched[2][sizeof(from->points.dir) + 16];
        (void)snprintf(fetched[0], sizeof(fetched[0]), "%s-fetched", from->points.dir);
        (void)snprintf(fetched[1], sizeof(fetched[1]), "%s-fetched", to->points.dir);
        copy_tree(from->points.dir, to->points.dir);
        copy_tree(fetched[0], fetched[1]);
    }
}

/* --- the steps -------------------------------------------------------------------------------- */

static void keep_down(struct process *p)
{
    stop(p);
    p->is_kept_down = true;
}

static void let_start(struct process *p)
{
    p->is_kept_down = false;
    start_again(p, p->life);
}

/* The catalog has one truth here, so its copy goes back only while every majority has a member that
 * remembers all that the copy forgets. Real processes test the rest (tests/e2e/test_older_disk.py).
 */
static bool catalog_can_forget(const struct disk_image *image)
{
    const struct replica *own = &image->reverted->catalog;
    const uint64_t last = own->log.last_index;
    bool can = last >= own->log.first_index &&
               own->entries[last]->term == own->log.hard_state.term &&
               own->members.index == image->catalog.members.index;
    for (size_t i = 0; i < PROCESSES && can; i++) {
        const struct process *p = &image->cluster->processes[i];
        can = p == image->absent ||
              (p->catalog.log.last_index >= last && p->catalog.entries[last] == own->entries[last]);
    }
    return can;
}

static void return_witness(void *arg, uint64_t number)
{
    struct disk_image *image = arg;
    (void)number;
    let_start(image->witness);
    const struct state none = { .applied = 0 };
    state_set(&image->catalog.state, &none);
    state_set(&image->catalog.durable, &none);
}

static void put_image_back(void *arg, uint64_t number)
{
    struct disk_image *image = arg;
    struct process *p = image->reverted;
    struct world *w = p->world;
    (void)number;
    keep_down(image->witness);
    stop(p);
    const bool with_catalog = catalog_can_forget(image);
    tell(w, "process %zu gets its older disk back%s", p->number,
         with_catalog ? "" : ", but for the catalog");
    if (with_catalog) {
        copy_disk(&p->catalog, &image->catalog);
    }
    for (size_t i = 0; i < SHARDS; i++) {
        copy_disk(&p->shards[i], &image->shards[i]);
    }
    image->cluster->counts.older_disks++;
    let_start(p);
    let_start(image->absent);
    /* After a long time the others have cut their logs. */
    after(w, below(w, draw(w, 500) ? 4000 * MS : 20000 * MS), return_witness, image, 0);
}

static void send_away(void *arg, uint64_t number)
{
    struct disk_image *image = arg;
    struct world *w = image->absent->world;
    (void)number;
    keep_down(image->absent);
    after(w, (1500 * MS) + below(w, 3000 * MS), put_image_back, image, 0);
}

/* The cluster is whole. */
static void take_image(struct cluster *c)
{
    struct world *w = &c->world;
    const struct catalog_map *m = newest_map(c);
    const struct catalog_shard *shard = shard_at(c->processes, below(w, 2));
    struct disk_image *image = memset(keep(w, sizeof(*image)), 0, sizeof(*image));
    struct process **roles[] = { &image->reverted, &image->absent, &image->witness };
    const size_t first = below(w, 3);
    for (size_t i = 0; i < 3; i++) {
        const struct catalog_replica *r = &shard->replicas[(first + i) % 3];
        *roles[i] = process_of(c->processes, catalog_group_identity(m, r));
    }
    struct process *p = image->reverted;
    image->cluster = c;
    tell(w, "an image of process %zu is taken", p->number);
    stop(p);
    copy_disk(&image->catalog, &p->catalog);
    for (size_t i = 0; i < SHARDS; i++) {
        (void)snprintf(image->shards[i].points.dir, sizeof(image->shards[i].points.dir),
                       "%.150s-image", p->shards[i].points.dir);
        copy_disk(&image->shards[i], &p->shards[i]);
        p->shards[i].group->may_fork = p->shards[i].is_there;
    }
    let_start(p);
    after(w, below(w, 2000 * MS), send_away, image, 0);
}

/* --- the limit -------------------------------------------------------------------------------- */

/* Returns whether the log of `a` has another entry where `b` has applied one. */
static bool contradicts(const struct replica *a, const struct replica *b)
{
    const uint64_t last = a->log.last_index < b->state.applied ? a->log.last_index
                                                               : b->state.applied;
    return last >= a->log.first_index && last >= b->log.first_index &&
           a->entries[last] != b->entries[last];
}

static bool have_forked(const struct replica *a, const struct replica *b)
{
    const uint64_t last = a->state.applied < b->state.applied ? a->state.applied : b->state.applied;
    return a->lineage[last] != b->lineage[last] || contradicts(a, b) || contradicts(b, a);
}

/* The reverted replica may vote twice in a term, and then apply entries of both leaders. All three
 * differ then, and the shard waits for an operator (docs/cluster.md). One that has applied nothing
 * of its own may still be elected again and again, but commits nothing. Returns its id, or 0. */
static uint64_t find_three_truths(struct cluster *c)
{
    for (size_t s = 0; s < SHARDS; s++) {
        const struct replica *open[PROCESSES];
        size_t len = 0;
        for (size_t i = 0; i < PROCESSES; i++) {
            const struct replica *r = &c->processes[i].shards[s];
            if (r->is_open && r->group->may_fork) {
                open[len++] = r;
            }
        }
        if (len == 3 && have_forked(open[0], open[1]) && have_forked(open[0], open[2]) &&
            have_forked(open[1], open[2])) {
            return open[0]->group->id;
        }
    }
    return 0;
}

/* Plans the loss of all nodes of the shard but one. False: another shard would lose all its own. */
static bool plan_keeping(struct cluster *c, const struct catalog_shard *shard, size_t kept,
                         struct catalog_recovery *plan)
{
    *plan = (struct catalog_recovery){ .lost = { shard->replicas[(kept + 1) % 3].node,
                                                 shard->replicas[(kept + 2) % 3].node },
                                       .lost_len = 2 };
    MUST(catalog_recovery_plan(plan, newest_map(c), ask_position, c, &c->world.arena, why));
    bool has_heirs = true;
    for (size_t i = 0; i < plan->shards_len; i++) {
        has_heirs = has_heirs && plan->shards[i].heir != NULL;
    }
    return has_heirs;
}

/* The manual's remedy: two of the three nodes are stopped, the cluster is recovered without them,
 * and they join again with empty disks. */
static void choose_one_truth(struct cluster *c, uint64_t id)
{
    const struct catalog_collection *of = NULL;
    const struct catalog_shard shard = *find_shard(newest_map(c), id, &of);
    struct catalog_recovery plan;
    struct process *losers[2];
    size_t kept = 0;
    while (!plan_keeping(c, &shard, kept, &plan)) {
        assert_true(++kept < 3);
    }
    for (size_t i = 0; i < 2; i++) {
        losers[i] = process_of(c->processes,
                               catalog_map_node(newest_map(c), plan.lost[i])->identity);
        keep_down(losers[i]);
        give_new_disk(c, losers[i]);
    }
    struct process *p = process_of(c->processes,
                                   catalog_group_identity(newest_map(c), &shard.replicas[kept]));
    run_for(c, 10000 * MS);
    assert_true(plan_keeping(c, &shard, kept, &plan));
    struct buf command;
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_recover(&command, &plan);
    propose(p, &command);
    run_for(c, 10000 * MS);
    give_seeds(c, p->number);
    let_start(losers[0]);
    let_start(losers[1]);
}

#endif
