#include "server/catalog/catalog_recovery.h"

#include "base/arena.h"
#include "base/mem.h"
#include "server/catalog/catalog_apply.h"
#include "server/catalog/catalog_group.h"
#include "server/catalog/catalog_map.h"
#include "server/catalog/catalog_replicas.h"
#include "server/catalog/catalog_split.h"
#include "server/catalog/catalog_zones.h"

#include <inttypes.h>
#include <string.h>

/* Each is more than the lost copies can have given out unseen. */
#define SHARD_JUMP (UINT64_C(1) << 16)
#define MEMBER_JUMP 100u

bool catalog_recovery_is_lost(const struct catalog_recovery *r, uint64_t node)
{
    bool found = false;
    for (size_t i = 0; i < r->lost_len && !found; i++) {
        found = r->lost[i] == node;
    }
    return found;
}

static bool survives(const struct catalog_recovery *r, const struct catalog_replica *replica)
{
    return !replica->is_gone && !catalog_recovery_is_lost(r, replica->node);
}

static bool is_touched(const struct catalog_recovery *r, const struct catalog_shard *shard)
{
    bool found = false;
    for (size_t i = 0; i < shard->replicas_len && !found; i++) {
        found = catalog_recovery_is_lost(r, shard->replicas[i].node);
    }
    return found;
}

/* --- planning --------------------------------------------------------------------------------- */

struct quorum {
    size_t voters;
    size_t survivors;
};

/* While replicas move, the group may have the voters from before or those from after. */
static struct quorum count(const struct catalog_recovery *r, const struct catalog_shard *shard,
                           bool after)
{
    struct quorum q = { 0 };
    for (size_t i = 0; i < shard->replicas_len; i++) {
        const struct catalog_replica *replica = &shard->replicas[i];
        const bool votes = after ? !replica->leaves : !replica->comes;
        q.voters += votes;
        q.survivors += votes && survives(r, replica);
    }
    return q;
}

static bool is_further(const struct replica_position *a, const struct replica_position *b)
{
    return a->term != b->term ? a->term > b->term : a->index > b->index;
}

/* A leader tells the catalog that an exchange of voters is over before the others learn of it. If
 * it is lost then, they still ask the former voters, whom the map has forgotten. */
static bool lacks_outgoing(const struct catalog_recovery *r, const struct catalog_shard *shard,
                           const struct replica_position *p)
{
    size_t survivors = 0;
    for (size_t i = 0; i < p->outgoing_len; i++) {
        for (size_t k = 0; k < shard->replicas_len; k++) {
            const struct catalog_replica *replica = &shard->replicas[k];
            survivors += replica->member == p->outgoing[i] && survives(r, replica);
        }
    }
    return p->outgoing_len > 0 && survivors * 2 <= p->outgoing_len;
}

/* Raft's own rule for elections chooses the heir. *is_stuck: the shard needs one. A shard that has
 * its majority by the map is left alone if a survivor cannot tell its position. */
static enum shoal_err plan_shard(const struct catalog_recovery *r,
                                 const struct catalog_shard *shard, recovery_ask_fn *ask, void *arg,
                                 struct recovery_shard *out, bool *is_stuck, struct errbuf *why)
{
    const struct quorum before = count(r, shard, false);
    const struct quorum after = count(r, shard, true);
    const bool had_majority = before.survivors * 2 > before.voters;
    const bool has_majority = had_majority && after.survivors * 2 > after.voters;
    struct replica_position best = { 0 };
    size_t never_voted = 0;
    bool is_led = false;
    bool is_blocked = !has_majority;
    *is_stuck = false;
    if (!is_touched(r, shard)) {
        return SHOAL_OK;
    }
    for (size_t i = 0; i < shard->replicas_len; i++) {
        const struct catalog_replica *replica = &shard->replicas[i];
        struct replica_position position = { 0 };
        if (!survives(r, replica)) {
            continue;
        }
        const enum shoal_err rc = ask(arg, replica->node, shard->id, &position,
                                      has_majority ? NULL : why);
        if (rc != SHOAL_OK) {
            return has_majority ? SHOAL_OK : rc;
        }
        /* By the map, one that was called off while it came looks like a voter that leaves. */
        never_voted += replica->joined && replica->leaves && !replica->comes && position.index == 0;
        is_led = is_led || position.is_led;
        is_blocked = is_blocked || lacks_outgoing(r, shard, &position);
        if (position.index > 0 && (out->heir == NULL || is_further(&position, &best))) {
            best = position;
            out->heir = replica;
        }
    }
    is_blocked = is_blocked || (before.survivors - never_voted) * 2 <= before.voters - never_voted;
    *is_stuck = is_blocked && !(had_majority && is_led);
    const bool is_whole = before.survivors * 2 >= before.voters &&
                          after.survivors * 2 >= after.voters;
    out->loss = out->heir == NULL ? RECOVERY_EMPTY : is_whole ? RECOVERY_WHOLE : RECOVERY_PARTIAL;
    return SHOAL_OK;
}

enum shoal_err catalog_recovery_plan(struct catalog_recovery *r, const struct catalog_map *m,
                                     recovery_ask_fn *ask, void *arg, struct arena *arena,
                                     struct errbuf *why)
{
    size_t len = 1;
    for (size_t i = 0; i < m->collections_len; i++) {
        len += m->collections[i]->shards_len;
    }
    r->epoch = m->epoch;
    r->shards_len = 0;
    r->shards = arena_array(arena, len, sizeof(*r->shards));
    TRY_ALLOC(r->shards);
    for (size_t i = 0; i < m->collections_len; i++) {
        const struct catalog_collection *c = m->collections[i];
        for (size_t s = 0; s < catalog_serving_len(c) && !catalog_is_pending(c); s++) {
            struct recovery_shard *next = &r->shards[r->shards_len];
            bool is_stuck = false;
            *next = (struct recovery_shard){ .of = c, .number = s };
            TRY_PREFIX(plan_shard(r, &c->shards[s], ask, arg, next, &is_stuck, why), why,
                       "shard %zu of `%s`", s, c->name);
            r->shards_len += is_stuck;
        }
    }
    return SHOAL_OK;
}

/* "heirs" is one flat list, in the order of the map: a shard's id, then its heir's member or 0. */
enum shoal_err catalog_command_recover(struct buf *out, const struct catalog_recovery *r)
{
    SCOPED(mem_free) uint64_t *heirs = mem_array(r->shards_len + 1, 2 * sizeof(*heirs));
    if (heirs == NULL) {
        return out->failed = SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < r->shards_len; i++) {
        const struct recovery_shard *s = &r->shards[i];
        heirs[2 * i] = s->of->shards[s->number].id;
        heirs[(2 * i) + 1] = s->heir == NULL ? 0 : s->heir->member;
    }
    return CATALOG_PRINT(out, "recover", .epoch = r->epoch, .founder = r->founder,
                         .lost = { .list = r->lost, .len = r->lost_len },
                         .heirs = { .list = heirs, .len = 2 * r->shards_len });
}

/* --- what a map tells ------------------------------------------------------------------------- */

bool catalog_is_heir(const struct catalog_shard *shard, uint64_t node)
{
    bool is_heir = shard->replicas_len > 1;
    for (size_t i = 0; i < shard->replicas_len && is_heir; i++) {
        const struct catalog_replica *r = &shard->replicas[i];
        is_heir = r->node == node ? !r->comes && !r->leaves : r->is_gone;
    }
    return is_heir && catalog_shard_on(shard, node) != NULL;
}

bool catalog_is_expelled(const struct catalog_map *m, const char *identity)
{
    const uint64_t id = m->expelled_len == 0 ? 0 : catalog_cluster_id(identity);
    bool found = false;
    for (size_t i = 0; i < m->expelled_len && !found; i++) {
        found = m->expelled[i] == id;
    }
    return found;
}

size_t catalog_recovery_take_nodes(const struct catalog_numbers *n, uint64_t out[CATALOG_NODES_MAX])
{
    size_t len = 0;
    for (; n->is_array && len < n->len && len < CATALOG_NODES_MAX; len++) {
        out[len] = n->list[len];
    }
    return len;
}

/* --- applying --------------------------------------------------------------------------------- */

/* The oldest entry makes room. */
static void expel(struct catalog_map *m, const char *identity)
{
    if (catalog_is_expelled(m, identity)) {
        return;
    }
    if (m->expelled_len == CATALOG_NODES_MAX) {
        memmove(m->expelled, m->expelled + 1, --m->expelled_len * sizeof(*m->expelled));
    }
    m->expelled[m->expelled_len++] = catalog_cluster_id(identity);
}

static enum shoal_err refuse_changed(struct errbuf *why)
{
    return err_set(why, SHOAL_ECONFLICT, "the cluster has changed meanwhile; repeat the recovery");
}

/* Returns false if the member is no surviving replica of the shard. */
static bool keep_heir(struct catalog_shard *shard, const struct catalog_recovery *r, uint64_t heir)
{
    uint64_t members[CATALOG_REPLICAS_MAX];
    bool is_found = false;
    shard->wanted = shard->wanted != 0 ? shard->wanted : catalog_shard_members(shard, members);
    for (size_t i = 0; i < shard->replicas_len; i++) {
        struct catalog_replica *replica = &shard->replicas[i];
        const bool is_heir = replica->member == heir && survives(r, replica);
        replica->comes = false;
        replica->leaves = !is_heir;
        replica->is_gone = !is_heir;
        is_found = is_found || is_heir;
    }
    return is_found;
}

/* Returns false if no node is in the zones of the shard. */
static bool begin_empty(struct catalog_map *m, struct catalog_shard *shard)
{
    const struct catalog_shard lost = *shard;
    uint64_t members[CATALOG_REPLICAS_MAX];
    const size_t wanted = lost.wanted != 0 ? lost.wanted : catalog_shard_members(&lost, members);
    if (!catalog_replicas_deal(m, lost.zones, NULL, 0, wanted, shard, 1)) {
        return false;
    }
    shard->wanted = wanted;
    shard->key = lost.key;
    shard->slots_end = lost.slots_end;
    return true;
}

/* The heirs of the command, taken one after the other. */
struct heirs {
    const uint64_t *rest, *end;
    uint64_t shard; /* 0: none is left */
    uint64_t member;
};

static void next_heir(struct heirs *h)
{
    const bool is_there = h->end - h->rest >= 2;
    h->shard = is_there ? *h->rest++ : 0;
    h->member = is_there ? *h->rest++ : 0;
}

static bool is_collection_touched(const struct catalog_recovery *r,
                                  const struct catalog_collection *c)
{
    bool found = false;
    for (size_t s = 0; s < c->shards_len && !found; s++) {
        found = is_touched(r, &c->shards[s]);
    }
    return found;
}

static enum shoal_err recover_collection(struct catalog_map *m, size_t at,
                                         const struct catalog_recovery *r, struct heirs *heirs,
                                         struct errbuf *why)
{
    struct catalog_collection *c = catalog_map_change(m, at);
    if (c == NULL) {
        return SHOAL_ENOMEM;
    }
    if (is_collection_touched(r, c)) {
        catalog_split_cancel(c);
    }
    for (size_t s = 0; s < c->shards_len; s++) {
        struct catalog_shard *shard = &c->shards[s];
        shard->members += r->founder != 0 ? MEMBER_JUMP : 0;
        if (shard->id != heirs->shard) {
            continue;
        }
        if (!is_touched(r, shard)) {
            return refuse_changed(why);
        }
        if (heirs->member == 0 && !begin_empty(m, shard)) {
            return catalog_zones_refuse(&c->zones, why);
        }
        if (heirs->member != 0 && !keep_heir(shard, r, heirs->member)) {
            return refuse_changed(why);
        }
        next_heir(heirs);
    }
    catalog_map_revise(m, c);
    return SHOAL_OK;
}

static enum shoal_err found_group(struct catalog_map *m, const struct catalog_recovery *r,
                                  struct errbuf *why)
{
    if (m->cluster == 0) {
        return err_set(why, SHOAL_EUNSUPPORTED,
                       "the last map came from an earlier version, and does not name its cluster");
    }
    if (catalog_map_node(m, r->founder) == NULL || catalog_recovery_is_lost(r, r->founder)) {
        return refuse_changed(why);
    }
    const uint64_t member = m->group.seats.members + MEMBER_JUMP;
    catalog_group_release(&m->group);
    m->next_shard += SHARD_JUMP;
    m->group = (struct catalog_group){
        .cluster = m->cluster,
        .revision = m->epoch + 1,
        .seats = { .replicas_len = 1,
                   .members = member,
                   .replicas = { { .node = r->founder, .member = member } } },
    };
    return SHOAL_OK;
}

/* Returns false if no node would be left. */
static bool expel_lost(struct catalog_map *m, const struct catalog_recovery *r)
{
    bool some_stay = false;
    for (size_t i = 0; i < m->nodes_len; i++) {
        struct catalog_node *n = &m->nodes[i];
        if (catalog_recovery_is_lost(r, n->id)) {
            n->leaves = true;
            n->is_lost = true;
            expel(m, n->identity);
        }
        some_stay = some_stay || !n->leaves;
    }
    for (size_t i = 0; i < m->nodes_len && !some_stay; i++) { /* Those that were to leave stay. */
        m->nodes[i].leaves = catalog_is_expelled(m, m->nodes[i].identity);
    }
    for (size_t i = 0; i < m->nodes_len; i++) {
        some_stay = some_stay || !m->nodes[i].leaves;
    }
    return some_stay;
}

enum shoal_err catalog_recovery_apply(struct catalog_map *m, struct catalog_command *cmd,
                                      struct errbuf *why)
{
    if (!cmd->is_whole || !cmd->heirs.is_array) {
        return err_set(why, SHOAL_EPROTO, "the recover command lacks its epoch, founder or heirs");
    }
    struct catalog_recovery r = { .epoch = cmd->epoch, .founder = cmd->founder };
    r.lost_len = catalog_recovery_take_nodes(&cmd->lost, r.lost);
    if ((r.founder != 0 && r.epoch != m->epoch) || !expel_lost(m, &r)) {
        return refuse_changed(why);
    }
    if (r.founder != 0) {
        m->epoch += CATALOG_EPOCH_JUMP;
        TRY(found_group(m, &r, why));
    }
    struct heirs heirs = { .rest = cmd->heirs.list, .end = cmd->heirs.list + cmd->heirs.leading };
    next_heir(&heirs);
    for (size_t i = 0; i < m->collections_len;) {
        const struct catalog_collection *c = m->collections[i];
        const bool is_touched = is_collection_touched(&r, c);
        if (is_touched && catalog_is_pending(c)) {
            catalog_map_remove_collection(m, i);
            continue;
        }
        if (is_touched || r.founder != 0) {
            TRY(recover_collection(m, i, &r, &heirs, why));
        }
        i++;
    }
    return heirs.shard != 0 ? refuse_changed(why) : SHOAL_OK;
}
