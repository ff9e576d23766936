#include "server/backup/idle_shards.h"

#include "base/array.h"
#include "base/mem.h"
#include "base/order.h"
#include "server/gateway/gateway_config.h"
#include "server/node/node_use.h"

#include <stdlib.h>
#include <string.h>

#define ANSWER_NS UINT64_C(2000000000)
#define ANSWER_BYTES_MAX (32u << 20)

static enum shoal_err ask_node(struct idle_shards *idle, const struct backups_config *config,
                               const struct catalog_node *n)
{
    SCOPED(arena_release) struct arena arena = arena_make(ANSWER_BYTES_MAX);
    struct used_shards used;
    struct rpc_call call = { .rpc = &node_used_rpc,
                             .request = &config->sleep_after_ms,
                             .reply = &used,
                             .arena = &arena,
                             .deadline_ns = clock_mono_ns(config->clock) + ANSWER_NS };
    TRY(directory_rpc_node(config->directory, n, gateway_parts(config->gateway)->node, &call,
                           NULL));
    return ARRAY_SPLICE(NULL, idle->used, idle->used_len, NULL, idle->used_len, used.ids, used.len);
}

void idle_shards_ask(struct idle_shards *idle, const struct backups_config *config,
                     const struct catalog_map *m)
{
    idle->answered_len = 0;
    idle->used_len = 0;
    for (size_t i = 0; i < m->nodes_len; i++) {
        if (ask_node(idle, config, &m->nodes[i]) == SHOAL_OK) {
            idle->answered[idle->answered_len++] = m->nodes[i].id;
        }
    }
    if (idle->used_len > 0) {
        qsort(idle->used, idle->used_len, sizeof(*idle->used), order_u64);
    }
    idle->asked_ns = clock_mono_ns(config->clock);
}

bool idle_shards_cover(const struct idle_shards *idle, const struct catalog_collection *c)
{
    for (size_t i = 0; i < c->shards_len; i++) {
        const struct catalog_shard *shard = &c->shards[i];
        size_t answers = 0;
        for (size_t n = 0; n < idle->answered_len; n++) {
            answers += catalog_shard_on(shard, idle->answered[n]) != NULL;
        }
        if (answers < shard->replicas_len ||
            (idle->used_len > 0 && bsearch(&shard->id, idle->used, idle->used_len,
                                           sizeof(*idle->used), order_u64) != NULL)) {
            return false;
        }
    }
    return true;
}

void idle_shards_release(struct idle_shards *idle)
{
    mem_free(idle->used);
}
