#include "server/backup/idle_shards.h"

#include "base/mem.h"
#include "base/order.h"
#include "server/gateway/gateway_config.h"
#include "server/node/node_use.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define ANSWER_NS UINT64_C(2000000000)
#define ANSWER_BYTES_MAX (32u << 20)

static bool add_used(struct idle_shards *idle, struct json_value answer)
{
    struct json_value list;
    struct json_value v;
    if (!json_get(answer, "shards", &list) || json_kind(list) != JSON_ARRAY) {
        return false;
    }
    uint64_t *grown = mem_realloc(idle->used,
                                  (idle->used_len + json_len(list) + 1) * sizeof(*grown));
    if (grown == NULL) {
        return false;
    }
    idle->used = grown;
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v); idle->used_len++) {
        if (!json_u64(v, &idle->used[idle->used_len])) {
            return false;
        }
    }
    return true;
}

static bool ask_node(struct idle_shards *idle, const struct backups_config *config,
                     const struct catalog_node *n)
{
    struct node *own = gateway_parts(config->gateway)->node;
    struct json_doc *doc = NULL;
    struct buf answer;
    char text[48];
    (void)snprintf(text, sizeof(text), "{\"within_ms\":%" PRIu64 "}", config->sleep_after_ms);
    buf_init(&answer, ANSWER_BYTES_MAX);
    const enum shoal_err rc = own != NULL && node_id(own) == n->id
                                  ? node_use_answer(own, slice_from_str(text), &answer, NULL)
                                  : directory_call(config->directory, catalog_node_address(n).text,
                                                   NODE_CALL_USED, slice_from_str(text),
                                                   clock_mono_ns(config->clock) + ANSWER_NS,
                                                   &answer, NULL);
    const bool has_answered = rc == SHOAL_OK &&
                              json_parse(buf_slice(&answer), &doc, NULL) == SHOAL_OK &&
                              add_used(idle, json_root(doc));
    json_free(doc);
    buf_release(&answer);
    return has_answered;
}

void idle_shards_ask(struct idle_shards *idle, const struct backups_config *config,
                     const struct catalog_map *m)
{
    idle->answered_len = 0;
    idle->used_len = 0;
    for (size_t i = 0; i < m->nodes_len; i++) {
        if (ask_node(idle, config, &m->nodes[i])) {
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
