#include "server/catalog/catalog_fence.h"

#include "base/array.h"
#include "base/hash.h"
#include "server/catalog/catalog_apply.h"
#include "server/catalog/catalog_replicas.h"

#include <string.h>

/* The leader waits a tenth longer than a lease, for clocks that run at different rates. */
#define EXPIRY_NS (CATALOG_LEASE_MS * UINT64_C(1100000))
_Static_assert(EXPIRY_NS / NS_PER_S + 2 < FENCE_TIMER_SLOTS, "a slot is due before it is reused");

const struct catalog_fence *catalog_fence_find(const struct catalog_map *m, struct slice name)
{
    const uint64_t collection = hash64(name.data, name.len);
    for (size_t i = 0; i < m->fences_len; i++) {
        if (m->fences[i].collection == collection) {
            return &m->fences[i];
        }
    }
    return NULL;
}

static size_t place_of(const struct catalog_fence *f, uint64_t node)
{
    size_t at = 0;
    while (at < f->nodes_len && f->nodes[at] != node) {
        at++;
    }
    return at;
}

/* --- commands --------------------------------------------------------------------------------- */

bool catalog_fence_confirm(const struct catalog_map *m, uint64_t node, fence_holds_fn *holds,
                           void *arg, struct buf *command)
{
    uint64_t shards[256];
    size_t len = 0;
    for (size_t i = 0; i < m->fences_len && len < sizeof(shards) / sizeof(shards[0]); i++) {
        const struct catalog_fence *f = &m->fences[i];
        if (place_of(f, node) < f->nodes_len && !holds(arg, f->shard)) {
            shards[len++] = f->shard;
        }
    }
    if (len > 0) {
        (void)CATALOG_PRINT(command, "fence", .node = node,
                            .dropped = { .list = shards, .len = len });
    }
    return len > 0;
}

bool catalog_fence_expire(struct fence_timer *t, const struct catalog_map *m, uint64_t now_ns,
                          struct buf *command)
{
    uint64_t epoch = 0;
    for (size_t i = 0; i < FENCE_TIMER_SLOTS; i++) {
        if (t->slots[i].due_ns <= now_ns && t->slots[i].epoch > epoch) {
            epoch = t->slots[i].epoch;
        }
    }
    const size_t slot = now_ns / NS_PER_S % FENCE_TIMER_SLOTS;
    t->slots[slot].epoch = m->epoch;
    t->slots[slot].due_ns = now_ns + EXPIRY_NS;
    for (size_t i = 0; i < m->fences_len; i++) {
        if (!m->fences[i].is_expired && m->fences[i].epoch <= epoch) {
            (void)CATALOG_PRINT(command, "fence", .expired = epoch);
            return true;
        }
    }
    return false;
}

/* --- applying --------------------------------------------------------------------------------- */

static bool has_shard(const struct catalog_collection *c, uint64_t id)
{
    for (size_t i = 0; c != NULL && i < c->shards_len; i++) {
        if (c->shards[i].id == id) {
            return true;
        }
    }
    return false;
}

/* While replicas move, the map does not tell which of them vote. */
enum shoal_err catalog_fences_add(struct catalog_map *m, const struct catalog_collection *was)
{
    const struct catalog_collection *is = catalog_map_find(m, slice_from_str(was->name));
    for (size_t i = 0; i < catalog_serving_len(was); i++) {
        const struct catalog_shard *s = &was->shards[i];
        struct catalog_fence f = { .shard = s->id,
                                   .collection = hash64(was->name, strlen(was->name)),
                                   .epoch = m->epoch + 1,
                                   .minority = catalog_shard_moves(s) ? 0 : s->replicas_len / 2 };
        for (; f.nodes_len < s->replicas_len; f.nodes_len++) {
            f.nodes[f.nodes_len] = s->replicas[f.nodes_len].node;
        }
        TRY(has_shard(is, s->id) ? SHOAL_OK : ARRAY_PUSH(NULL, m->fences, m->fences_len, NULL, f));
    }
    return SHOAL_OK;
}

static bool names_shard(const struct catalog_numbers *shards, uint64_t shard)
{
    for (size_t i = 0; shards->is_array && i < shards->len; i++) {
        if (shards->list[i] == shard) {
            return true;
        }
    }
    return false;
}

enum shoal_err catalog_fences_apply(struct catalog_map *m, struct catalog_command *cmd,
                                    struct errbuf *why)
{
    if (cmd->node == 0 && cmd->expired == 0) {
        return err_set(why, SHOAL_EPROTO, "the fence command names neither a node nor an epoch");
    }
    for (size_t i = 0; i < m->fences_len; i++) {
        struct catalog_fence *f = &m->fences[i];
        const size_t at = place_of(f, cmd->node);
        f->is_expired = f->is_expired || f->epoch <= cmd->expired;
        if (at < f->nodes_len && names_shard(&cmd->dropped, f->shard)) {
            f->nodes[at] = f->nodes[--f->nodes_len];
        }
    }
    return SHOAL_OK;
}

void catalog_fences_sweep(struct catalog_map *m)
{
    size_t kept = 0;
    for (size_t i = 0; i < m->fences_len; i++) {
        struct catalog_fence f = m->fences[i];
        for (size_t at = f.nodes_len; f.is_expired && at-- > 0;) {
            const struct catalog_node *n = catalog_map_node(m, f.nodes[at]);
            if (n == NULL || (n->leaves && n->is_lost)) {
                f.nodes[at] = f.nodes[--f.nodes_len];
            }
        }
        if (f.nodes_len > f.minority && (f.nodes_len > 1 || !f.is_expired)) {
            m->fences[kept++] = f;
        }
    }
    m->fences_len = kept;
}

/* --- keeping ---------------------------------------------------------------------------------- */

#define FENCE(member) JSON_FIELD(#member, struct catalog_fence, member), .required = true
static const struct json_key fence_keys[] = {
    { FENCE(shard) },
    { FENCE(collection) },
    { FENCE(epoch) },
    { FENCE(minority) },
    { FENCE(is_expired) },
    { JSON_FIELD_ARRAY("nodes", struct catalog_fence, nodes, nodes_len, json_u64_type),
      .take = catalog_take_list, .required = true, .min = 1, .max = CATALOG_REPLICAS_MAX },
};
const struct json_type catalog_fence_type = { JSON_OBJECT_TYPE(struct catalog_fence, fence_keys) };
