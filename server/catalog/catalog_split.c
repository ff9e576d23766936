#include "server/catalog/catalog_split.h"

#include "base/array.h"
#include "base/mem.h"
#include "query/collection.h"
#include "server/catalog/catalog_apply.h"
#include "server/catalog/catalog_keys.h"
#include "server/catalog/catalog_replicas.h"
#include "server/catalog/catalog_zones.h"
#include "server/catalog/refusals.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>

/* --- slots ------------------------------------------------------------------------------------ */

static bool is_together(const struct catalog_shard *a, const struct catalog_shard *b)
{
    return a->key == b->key || (a->key != NULL && b->key != NULL && strcmp(a->key, b->key) == 0);
}

/* The shards that share all slots with one: from *first on. Returns how many. */
static size_t group_of(const struct catalog_shard *shards, size_t len, size_t shard, size_t *first)
{
    size_t end = shard + 1;
    assert(shard < len && shards[shard].fills == 0);
    for (*first = shard; *first > 0 && is_together(&shards[*first - 1], &shards[shard]);) {
        (*first)--;
    }
    while (end < len && shards[end].fills == 0 && is_together(&shards[end], &shards[shard])) {
        end++;
    }
    return end - *first;
}

static uint32_t end_of(const struct catalog_shard *shards, size_t first, size_t len, size_t shard)
{
    return shards[shard].slots_end != 0 ? shards[shard].slots_end
                                        : collection_even_end(shard - first, len);
}

struct catalog_slots catalog_slots_of(const struct catalog_collection *c, size_t shard)
{
    size_t first = 0;
    const size_t len = group_of(c->shards, c->shards_len, shard, &first);
    return (struct catalog_slots){
        .begin = shard == first ? 0 : end_of(c->shards, first, len, shard - 1),
        .end = end_of(c->shards, first, len, shard),
    };
}

bool catalog_slots_fit(const struct catalog_shard *shards, size_t len)
{
    size_t first = 0;
    for (size_t i = 0; i < len && shards[i].fills == 0;) {
        const size_t n = group_of(shards, len, i, &first);
        const bool is_even = shards[i].slots_end == 0;
        uint32_t end = 0;
        for (size_t s = i; s < i + n; s++) {
            if ((shards[s].slots_end == 0) != is_even || (!is_even && shards[s].slots_end <= end)) {
                return false;
            }
            end = shards[s].slots_end;
        }
        if (!is_even && end != COLLECTION_SLOTS) {
            return false;
        }
        i += n;
    }
    return len > 0 && shards[0].fills == 0;
}

/* Shards with as many slots as each other say nothing of them, as before any was split. */
static void settle_slots(struct catalog_collection *c, size_t shard)
{
    size_t first = 0;
    const size_t len = group_of(c->shards, c->shards_len, shard, &first);
    bool is_even = true;
    for (size_t i = 0; i < len && is_even; i++) {
        is_even = c->shards[first + i].slots_end == collection_even_end(i, len);
    }
    for (size_t i = 0; i < len && is_even; i++) {
        c->shards[first + i].slots_end = 0;
    }
}

/* --- what is there ---------------------------------------------------------------------------- */

size_t catalog_serving_len(const struct catalog_collection *c)
{
    size_t len = c->shards_len;
    while (len > 0 && c->shards[len - 1].fills != 0) {
        len--;
    }
    assert(len > 0 || catalog_is_asleep(c));
    return len;
}

const struct catalog_shard *catalog_split_next(const struct catalog_map *m,
                                               const struct catalog_collection **of)
{
    for (size_t a = 0; a < m->active_len; a++) {
        const size_t i = m->active[a];
        for (size_t s = 0; s < m->collections[i]->shards_len; s++) {
            if (m->collections[i]->shards[s].parts != 0) {
                *of = m->collections[i];
                return &m->collections[i]->shards[s];
            }
        }
    }
    *of = NULL;
    return NULL;
}

const struct catalog_shard *catalog_split_parts(const struct catalog_collection *c,
                                                const struct catalog_shard *shard)
{
    size_t i = 0;
    while (i < c->shards_len && c->shards[i].fills != shard->id) {
        i++;
    }
    return i < c->shards_len ? &c->shards[i] : NULL;
}

bool catalog_split_is_ahead(const struct catalog_map *m, uint64_t shard)
{
    bool is_ahead = shard >= m->next_shard;
    for (size_t i = 0; i < m->active_len && m->has_parts && !is_ahead; i++) {
        const struct catalog_collection *c = m->collections[m->active[i]];
        for (size_t s = c->shards_len; s > 0 && c->shards[s - 1].fills != 0 && !is_ahead; s--) {
            is_ahead = c->shards[s - 1].id == shard;
        }
    }
    return is_ahead;
}

/* --- commands --------------------------------------------------------------------------------- */

enum shoal_err catalog_command_split(struct buf *out, struct slice collection, uint64_t shard,
                                     size_t parts)
{
    return CATALOG_PRINT(out, "split", .name = collection, .shard = shard, .parts = parts);
}

enum shoal_err catalog_command_fill(struct buf *out, struct slice collection, uint64_t shard)
{
    return CATALOG_PRINT(out, "fill", .name = collection, .shard = shard);
}

enum shoal_err catalog_command_take_over(struct buf *out, const struct catalog_take_over *t)
{
    return CATALOG_PRINT(out, "take_over", .name = t->collection, .shard = t->shard,
                         .first_part = t->first_part, .schema_version = t->schema_version);
}

/* --- applying --------------------------------------------------------------------------------- */

/* Parts go with all that is known of them. */
static void drop_parts(struct catalog_collection *c, uint64_t shard)
{
    size_t kept = 0;
    for (size_t i = 0; i < c->shards_len; i++) {
        if (c->shards[i].fills == shard) {
            catalog_keys_release(&c->shards[i], 1);
        } else {
            c->shards[kept++] = c->shards[i];
        }
    }
    c->shards_len = kept;
}

void catalog_split_cancel(struct catalog_collection *c)
{
    for (size_t i = catalog_serving_len(c); i > 0; i--) {
        if (c->shards[i - 1].parts != 0) { /* its parts stand behind all that serve */
            c->shards[i - 1].parts = 0;
            drop_parts(c, c->shards[i - 1].id);
        }
    }
}

enum shoal_err catalog_split_apply(struct catalog_map *m, struct catalog_command *cmd,
                                   struct errbuf *why)
{
    struct catalog_collection *c = cmd->of;
    const size_t at = cmd->number;
    const uint64_t parts = cmd->parts;
    (void)m;
    if (parts == 0) {
        c->shards[at].parts = 0;
        drop_parts(c, c->shards[at].id);
        return SHOAL_OK;
    }
    if (c->shards[at].parts != 0 || c->shards[at].fills != 0) {
        return err_refuse(why, "Shard %zu is already being split; repeat when that has ended", at);
    }
    if (c->keyed && c->shards[at].key == NULL) {
        return err_set(why, SHOAL_EINVAL, "shard %zu has no shard key, and so no points to split",
                       at);
    }
    const struct catalog_slots slots = catalog_slots_of(c, at);
    if (parts < 2 || parts > slots.end - slots.begin) {
        return err_set(why, SHOAL_EINVAL, "shard %zu can be split into 2 to %" PRIu32 " parts", at,
                       slots.end - slots.begin);
    }
    size_t len = c->shards_len;
    for (size_t i = 0; i < c->shards_len; i++) { /* of those that are planned as well */
        len += c->shards[i].parts;
    }
    if (len + parts > COLLECTION_SHARDS_MAX) {
        return err_set(why, SHOAL_EFULL,
                       "a collection has at most %d shards, those that are being made included",
                       COLLECTION_SHARDS_MAX);
    }
    c->shards[at].parts = (uint32_t)parts;
    return SHOAL_OK;
}

/* Parts of a key's shard stay on its nodes: it may have been given them on purpose. */
static bool deal_parts(struct catalog_map *m, const struct catalog_shard *shard,
                       struct catalog_shard *parts)
{
    uint64_t nodes[CATALOG_REPLICAS_MAX];
    uint64_t members[CATALOG_REPLICAS_MAX];
    size_t nodes_len = 0;
    for (size_t i = 0; i < shard->replicas_len && shard->key != NULL; i++) {
        const struct catalog_node *n = catalog_map_node(m, shard->replicas[i].node);
        if (n != NULL && catalog_node_takes(n) && catalog_zones_admit(shard, n)) {
            nodes[nodes_len++] = n->id;
        }
    }
    return catalog_replicas_deal(m, shard->zones, nodes, nodes_len,
                                 shard->wanted == 0 ? catalog_shard_members(shard, members)
                                                    : shard->wanted,
                                 parts, shard->parts);
}

enum shoal_err catalog_split_fill(struct catalog_map *m, struct catalog_command *cmd,
                                  struct errbuf *why)
{
    struct catalog_collection *c = cmd->of;
    const size_t at = cmd->number;
    if (c->shards[at].parts == 0) {
        return err_set(why, SHOAL_ENOTFOUND, "shard %zu is not to be split any more", at);
    }
    drop_parts(c, c->shards[at].id);
    const struct catalog_slots slots = catalog_slots_of(c, at);
    const size_t len = c->shards[at].parts;
    TRY(ARRAY_RESERVE(NULL, c->shards, c->shards_len, NULL, len));
    struct catalog_shard *shards = c->shards;
    cmd->result = m->next_shard;
    if (!deal_parts(m, &shards[at], shards + c->shards_len)) {
        return catalog_zones_refuse(&c->zones, why);
    }
    for (size_t i = 0; i < len; i++) {
        struct catalog_shard *part = &shards[c->shards_len];
        part->fills = shards[at].id;
        part->wanted = shards[at].wanted;
        part->slots_end = slots.begin +
                          (uint32_t)(((i + 1) * (slots.end - slots.begin) + len - 1) / len);
        if (shards[at].key != NULL && (part->key = mem_strdup(shards[at].key)) == NULL) {
            return SHOAL_ENOMEM;
        }
        c->shards_len++;
    }
    assert(shards[c->shards_len - 1].slots_end == slots.end);
    return SHOAL_OK;
}

/* Puts the parts, which stand from `from` on, where the shard stood. */
static enum shoal_err replace(struct catalog_collection *c, size_t at, size_t from, size_t len)
{
    size_t first = 0;
    const size_t group_len = group_of(c->shards, c->shards_len, at, &first);
    for (size_t i = 0; i < group_len; i++) { /* which an even group does not say */
        c->shards[first + i].slots_end = end_of(c->shards, first, group_len, first + i);
    }
    SCOPED(mem_free) struct catalog_shard *parts = mem_calloc(len, sizeof(*parts));
    TRY_ALLOC(parts);
    memcpy(parts, c->shards + from, len * sizeof(*parts));
    for (size_t i = 0; i < len; i++) {
        parts[i].fills = 0;
    }
    catalog_keys_release(&c->shards[at], 1);
    memmove(c->shards + from, c->shards + from + len,
            (c->shards_len - from - len) * sizeof(*parts));
    c->shards_len -= len;
    memmove(c->shards + at + len, c->shards + at + 1, (c->shards_len - at - 1) * sizeof(*parts));
    memcpy(c->shards + at, parts, len * sizeof(*parts));
    c->shards_len += len - 1;
    settle_slots(c, at);
    return SHOAL_OK;
}

enum shoal_err catalog_split_take_over(struct catalog_map *m, struct catalog_command *cmd,
                                       struct errbuf *why)
{
    struct catalog_collection *c = cmd->of;
    const size_t at = cmd->number;
    (void)m;
    const struct catalog_shard *parts = catalog_split_parts(c, &c->shards[at]);
    if (parts == NULL || parts->id != cmd->first_part) {
        return err_set(why, SHOAL_ENOTFOUND, "these parts of shard %zu were given up meanwhile",
                       at);
    }
    if (!cmd->is_whole || cmd->schema_version != c->schema.version) {
        return err_set(why, SHOAL_ECONFLICT, "the collection has other vectors by now");
    }
    const size_t len = c->shards[at].parts;
    return replace(c, at, (size_t)(parts - c->shards), len);
}
