/* What the node's keeper does for replicas that nobody asks.
 *
 * A replica answers reads only when it has caught up with its leader, since it was opened and
 * since it last lacked room. It does so as soon as there is a leader, and not with its first read:
 * by then there may be none.
 *
 * A replica whose files are damaged, or older than what it has acknowledged, is given up like one
 * that is lost (lost_replica.h). Its files stay as they are until the others have gone on without
 * it, which shows that they have all that was acknowledged. Then they are put aside, and the next
 * member on this node begins without any. The same happens to one that has diverged
 * (diverged_replica.h).
 *
 * The leader admits writes by the room on its own disk, and a write needs a majority. So one with
 * room leads while a majority has room. Else one without does, which refuses writes that could not
 * be committed and lets deletes through. Until the lead has moved, the one with room admits none.
 */
#include "server/node/node_health.h"

#include "base/log.h"
#include "server/directory/problems.h"
#include "server/node/diverged_replica.h"
#include "server/node/lost_replica.h"
#include "server/node/node_files.h"
#include "server/node/node_private.h"
#include "server/node/stray_copies.h"
#include "shard/shard_divergence.h"

#include <assert.h>
#include <inttypes.h>
#include <unistd.h>

/* Between two looks; and while a replica has not caught up. */
#define LOOK_NS UINT64_C(1000000000)
#define SOON_NS UINT64_C(40000000)

enum shoal_err node__put_aside(const struct node *n, const struct shard_config *shard,
                               struct errbuf *why)
{
    const struct disk *disk = n->config.disk;
    char folder[DISK_PATH_MAX];
    char place[DISK_PATH_MAX];
    const uint64_t diverged = diverged_replica_member(n, shard->id);
    TRY(disk_join(folder, sizeof(folder), n->config.dir, diverged != 0 ? "diverged" : "damaged"));
    TRY(diverged != 0
            ? node_path(place, why, "%s/%" PRIu64 "-%" PRIu64, folder, shard->id, diverged)
            : node_path(place, why, "%s/%" PRIu64, folder, shard->id));
    TRY(disk->make_dir(disk->arg, folder, why));
    if (access(shard->dir, F_OK) != 0) {
        return shard_remove(shard, why);
    }
    TRY(disk->remove_tree(disk->arg, place, why)); /* of an earlier time */
    /* On a full disk this fails, and the shard's id must tell whose the files are. */
    if (shard->collection != NULL) {
        (void)node_file_print(disk, shard->dir, STRAY_OWNER_FILE, NULL, "%s", shard->collection);
    }
    TRY(disk->rename(disk->arg, shard->dir, place, why));
    log_warn(
        diverged != 0
            ? "the files of a replica that differed are put aside; writes may be only there"
            : "the files of a damaged replica are put aside; delete them when they are of no use",
        LOG_U64("shard", shard->id), LOG_STR("dir", place));
    return shard_remove(shard, why);
}

static void give_up(const struct node *n, const struct catalog_collection *of, uint64_t id,
                    const struct errbuf *why)
{
    const struct catalog_shard *shard = node__shard_of(of, id);
    if (shard->replicas_len > 1 && !catalog_shard_on(shard, n->id)->is_gone &&
        lost_replica_give_up(n, of, shard) == SHOAL_OK) { /* else with the next look again */
        log_warn("a replica is damaged; it is copied from another node", LOG_U64("shard", id),
                 LOG_ERR(SHOAL_ECORRUPT, why));
    }
}

struct lead_plan {
    uint64_t heirs[CATALOG_REPLICAS_MAX]; /* They are to lead in the place of this node's member. */
    size_t heirs_len;
    enum shard_admitter admitter;
};

/* The plan follows from the room that the replicas have. */
static struct lead_plan plan_lead(const struct node *n, const struct catalog_shard *shard)
{
    struct lead_plan plan = { .admitter = SHARD_LEADER_ADMITS };
    size_t voters = 0;
    size_t with_room = 0;
    for (size_t i = 0; i < shard->replicas_len; i++) {
        const struct catalog_node *on = catalog_map_node(n->map, shard->replicas[i].node);
        if (on == NULL) { /* of a map that the node could not follow yet */
            return plan;
        }
        voters += !shard->replicas[i].comes;
        with_room += !shard->replicas[i].comes && !on->is_lost && !on->is_full;
    }
    const bool is_to_be_full = with_room * 2 <= voters;
    for (size_t i = 0; i < shard->replicas_len; i++) {
        const struct catalog_replica *r = &shard->replicas[i];
        const struct catalog_node *on = catalog_map_node(n->map, r->node);
        if (on->is_full == is_to_be_full && r->node == n->id) {
            return (struct lead_plan){ .admitter = is_to_be_full && !r->comes
                                                       ? SHARD_ANY_ADMITS
                                                       : SHARD_LEADER_ADMITS };
        }
        if (on->is_full == is_to_be_full && !on->is_lost && !r->leaves && !r->comes &&
            !directory_is_sick(n->config.directory, identity_number(on->identity))) {
            plan.heirs[plan.heirs_len++] = r->member;
            plan.admitter = is_to_be_full ? SHARD_OTHER_ADMITS : SHARD_LEADER_ADMITS;
        }
    }
    return plan;
}

void node_check_disk(struct node *n)
{
    if (n == NULL) {
        return;
    }
    struct directory *d = n->config.directory;
    struct errbuf why = { 0 };
    const uint64_t began_ns = clock_mono_ns(n->config.clock);
    if (node_is_full(n, &why)) {
        struct catalog_map *m = directory_map(d);
        const struct catalog_node *self = catalog_map_identity(m, n->config.identity);
        problem_report(d, PROBLEM_DISK_FULL, "", self != NULL ? self->name : n->config.name, "%s",
                       why.text);
        catalog_map_unref(m);
    }
    problems_sweep(d, PROBLEM_DISK_FULL, began_ns);
}

/* A gateway may reach replicas that do not reach each other. Only the keeper changes the map. */
static void check_leader(const struct node *n, const struct catalog_collection *of, uint64_t id,
                         struct shard *shard)
{
    const struct catalog_shard *placed = node__shard_of(of, id);
    const struct catalog_replica *own = catalog_shard_on(placed, n->id);
    const struct catalog_node *self = catalog_map_node(n->map, n->id);
    struct rlog_status log;
    shard_log_status(shard, &log);
    if (log.leader == 0 && self != NULL && own != NULL && !own->comes && !own->leaves) {
        problem_report(n->config.directory, PROBLEM_NO_LEADER, of->name, self->name,
                       "its replica of shard %td hears no leader", placed - of->shards);
    }
}

/* Mutex held, and given away meanwhile. The keeper alone closes: an open shard stays. */
static void look_at(struct node *n, struct node_shard *h, const struct diverged_list *aside)
{
    assert(mutex_is_held(&n->mutex));
    struct catalog_collection *of = h->of;
    struct shard *shard = h->shard;
    struct errbuf why = { 0 };
    const bool follows = shard != NULL && !h->is_part;
    const bool begins = !h->has_begun;
    const uint64_t member = h->opened_as;
    bool is_damaged = h->failure != NULL && h->failure->rc == SHOAL_ECORRUPT;
    if (is_damaged) {
        why = h->failure->why;
    }
    const struct lead_plan plan = plan_lead(n, node__shard_of(of, h->id));
    if (shard != NULL) {
        shard_set_admitter(shard, plan.admitter);
        shard_note_aside(shard, diverged_list_has(aside, h->id) ? n->config.name : NULL);
    }
    catalog_collection_ref(of);
    mutex_unlock(&n->mutex);
    const bool has_begun = follows && shard_follow(shard) && begins;
    if (has_begun) {
        log_info("a replica serves", LOG_U64("shard", h->id));
    }
    if (follows) {
        check_leader(n, of, h->id, shard);
    }
    if (shard != NULL && shard_is_damaged(shard, &why)) {
        shard_resign(shard, NULL, 0);
        is_damaged = true;
    } else if (shard != NULL && plan.heirs_len > 0) {
        shard_resign(shard, plan.heirs, plan.heirs_len);
    }
    const bool has_diverged = is_damaged && shard != NULL && shard_has_diverged(shard, &why);
    if (is_damaged &&
        (!has_diverged || diverged_replica_mark(n, h->id, member, &why) == SHOAL_OK)) {
        give_up(n, of, h->id, &why);
    }
    mutex_lock(&n->mutex);
    catalog_collection_unref(of);
    h->has_begun = h->has_begun || has_begun;
    if (is_damaged || shard != NULL) {
        h->damaged_as = is_damaged ? h->opened_as : 0;
    }
}

static bool is_to_begin(const struct node_shard *h)
{
    return !h->is_part && !h->has_begun && h->failure == NULL && h->damaged_as == 0;
}

static size_t count_full_nodes(const struct catalog_map *m)
{
    size_t len = 0;
    for (size_t i = 0; i < m->nodes_len; i++) {
        len += m->nodes[i].is_full;
    }
    return len;
}

bool node__look_at_replicas(struct node *n)
{
    assert(mutex_is_held(&n->mutex));
    const size_t full_nodes = count_full_nodes(n->map);
    const uint64_t wait_ns = full_nodes != n->full_nodes ? 0 : n->some_begin ? SOON_NS : LOOK_NS;
    n->full_nodes = full_nodes;
    const uint64_t began_ns = clock_mono_ns(n->config.clock);
    node_check_disk(n);
    if (n->map->nodes_len < 2) {
        problems_sweep(n->config.directory, PROBLEM_NO_LEADER, began_ns);
    }
    if (began_ns < n->looked_ns + wait_ns || n->map->nodes_len < 2) {
        return n->some_begin && n->map->nodes_len > 1;
    }
    struct diverged_list aside;
    mutex_unlock(&n->mutex);
    diverged_replicas_list(n, &aside);
    mutex_lock(&n->mutex);
    n->some_begin = false;
    struct node_shard *h = node_shards__after(&n->shards, 0);
    for (; h != NULL && !n->stopping; h = node_shards__after(&n->shards, h->id)) {
        if (h->member == 0 || h->leaving || h->split_ns != 0) {
            continue;
        }
        if (!h->busy && h->opened_as == h->member) {
            look_at(n, h, &aside);
        }
        n->some_begin = n->some_begin || is_to_begin(h);
    }
    problems_sweep(n->config.directory, PROBLEM_NO_LEADER, began_ns);
    n->looked_ns = clock_mono_ns(n->config.clock);
    return n->some_begin;
}
