#include "server/front/v1/steps.h"

#include "server/catalog/catalog_split.h"
#include "server/front/http/call.h"

#include <assert.h>

/* For the shards of one collection: a node that is away must not hold up a plan. */
#define SIZE_WAIT_NS UINT64_C(1000000000)

static enum shoal_err take_sizes(struct rest_call *call, const struct catalog_collection *c,
                                 const struct catalog_size **out)
{
    struct query_info info;
    struct errbuf why = { 0 };
    const uint64_t until_ns = clock_mono_ns(call->base.ctx.clock) + SIZE_WAIT_NS;
    struct catalog_size *sizes = arena_array(call->base.arena, c->shards_len, sizeof(*sizes));
    if (sizes == NULL) {
        return SHOAL_ENOMEM;
    }
    const enum shoal_err rc = gateway_collection_info(
        call->base.gateway, slice_from_str(c->name),
        until_ns < call->base.ctx.deadline_ns ? until_ns : call->base.ctx.deadline_ns,
        call->base.arena, &info, &why);
    for (size_t i = 0; rc == SHOAL_OK && i < c->shards_len && i < info.coverage.asked; i++) {
        if (info.shards[i].answered) {
            sizes[i] =
                (struct catalog_size){ .bytes = info.shards[i].info.disk_bytes,
                                       .reads_per_hour = info.shards[i].info.reads_per_hour };
        }
    }
    *out = sizes;
    return SHOAL_OK;
}

enum shoal_err cluster_sizes_take(struct cluster_sizes *sizes, struct rest_call *call,
                                  const struct catalog_map *m)
{
    sizes->collections = arena_array(call->base.arena, m->collections_len + 1,
                                     sizeof(*sizes->collections));
    if (sizes->collections == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < m->collections_len; i++) {
        const struct catalog_collection *c = m->collections[i];
        const enum shoal_err rc = catalog_is_pending(c)
                                      ? SHOAL_OK
                                      : take_sizes(call, c, &sizes->collections[i]);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

struct catalog_size cluster_size(const struct cluster_sizes *sizes, size_t collection, size_t shard)
{
    const struct catalog_size *shards = sizes->collections[collection];
    return shards == NULL ? (struct catalog_size){ .bytes = 0 } : shards[shard];
}

static void put_node(struct json_writer *w, const char *key, const struct catalog_map *m,
                     uint64_t id)
{
    const struct catalog_node *n = catalog_map_node(m, id);
    json_key(w, key);
    if (n == NULL) {
        json_put_null(w);
    } else {
        json_put_str(w, n->name);
    }
}

void cluster_put_steps(struct json_writer *w, const struct catalog_map *m,
                       const struct cluster_sizes *sizes, const struct catalog_step *steps,
                       size_t len)
{
    json_begin_array(w);
    for (size_t i = 0; i < len; i++) {
        for (size_t c = 0; c < m->collections_len; c++) {
            const struct catalog_collection *of = m->collections[c];
            size_t s = 0;
            while (s < of->shards_len && of->shards[s].id != steps[i].shard) {
                s++;
            }
            if (s == of->shards_len) {
                continue;
            }
            json_begin_object(w);
            json_member_str(w, "collection", of->name);
            json_member_u64(w, "shard", s);
            put_node(w, "from", m, steps[i].from);
            put_node(w, "to", m, steps[i].to);
            json_member_u64(w, "bytes", cluster_size(sizes, c, s).bytes);
            json_end_object(w);
        }
    }
    json_end_array(w);
}

void cluster_put_split(struct json_writer *w, const struct catalog_map *m,
                       const struct cluster_sizes *sizes, const struct cluster_split *split)
{
    const struct catalog_collection *of = split->of;
    size_t at = 0;
    while (m->collections[at] != of) {
        at++;
        assert(at < m->collections_len);
    }
    json_begin_object(w);
    json_member_str(w, "collection", of->name);
    json_member_u64(w, "shard", split->shard);
    json_member_u64(w, "parts", split->parts);
    json_member_u64(w, "bytes", cluster_size(sizes, at, split->shard).bytes);
    json_member_str(w, "state",
                    split->is_advised                                            ? "advised"
                    : catalog_split_parts(of, &of->shards[split->shard]) == NULL ? "planned"
                                                                                 : "copying");
    json_end_object(w);
}
