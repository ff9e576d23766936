#include "server/front/qdrant/resharding.h"

#include "base/json/json_read.h"
#include "base/mem.h"
#include "server/catalog/catalog_command.h"
#include "server/catalog/catalog_split.h"
#include "server/catalog/refusals.h"
#include "server/front/qdrant/schemas.h"

#include <string.h>

void rest_put_resharding(struct json_writer *w, const char *key, const struct catalog_collection *c)
{
    size_t len = 0;
    for (size_t i = 0; i < c->shards_len; i++) {
        const struct catalog_shard *shard = &c->shards[i];
        if (shard->parts == 0) {
            continue;
        }
        if (len++ == 0) {
            json_key(w, key);
            json_begin_array(w);
        }
        json_begin_object(w);
        json_member_str(w, "direction", "up");
        json_member_u64(w, "shard_id", i);
        json_member_u64(w, "peer_id", shard->replicas[0].node);
        if (shard->key != NULL) {
            json_member_raw(w, "shard_key", slice_from_str(shard->key));
        }
        json_end_object(w);
    }
    if (len > 0) {
        json_end_array(w);
    }
}

/* --- operations ------------------------------------------------------------------------------- */

struct resharding {
    struct slice direction;
    uint64_t peer; /* where the catalog puts new shards is its own choice */
    char *key;     /* NULL: none */
};

static enum shoal_err take_key(struct json_reader *r, struct json_value v, void *out)
{
    return catalog_key_read(v, &((struct resharding *)out)->key, r->why);
}

static const struct json_key start_keys[] = {
    { JSON_TO_TEXT("direction", struct resharding, direction), .required = true,
      .description = "It must be `up`: shards are not merged." },
    { JSON_TO_U64("peer_id", struct resharding, peer, 1, UINT64_MAX),
      .description = "It has no effect." },
    { JSON_BY("shard_key", take_key), .type = &request_one_shard_key_type,
      .description = "The key whose largest shard is split." },
};
const struct json_type qdrant_resharding_type = { JSON_KEYS(start_keys) };

static enum shoal_err read_start(struct rest_call *call, struct json_value v,
                                 struct resharding *out)
{
    struct json_reader r = { .why = &call->base.why, .manner = JSON_OF_SETTINGS };
    const enum shoal_err rc = JSON_READ(&r, v, start_keys, out);
    if (rc != SHOAL_OK) {
        return json_at(&r, rc, SLICE_LIT("start_resharding"));
    }
    if (slice_is(out->direction, "down")) {
        return err_set(&call->base.why, SHOAL_EUNSUPPORTED,
                       "shards are split, not merged: \"direction\" can only be \"up\"");
    }
    return slice_is(out->direction, "up") ? SHOAL_OK
                                          : err_set(&call->base.why, SHOAL_EINVAL,
                                                    "start_resharding: direction: must be \"up\"");
}

/* The one with the most slots among those of the key; NULL: there is none. */
static const struct catalog_shard *find_largest(const struct catalog_collection *c, const char *key)
{
    const struct catalog_shard *found = NULL;
    uint32_t most = 0;
    for (size_t i = 0; i < catalog_serving_len(c); i++) {
        const struct catalog_shard *shard = &c->shards[i];
        const struct catalog_slots slots = catalog_slots_of(c, i);
        const bool is_meant = key == NULL ? shard->key == NULL
                                          : shard->key != NULL && strcmp(shard->key, key) == 0;
        if (is_meant && slots.end - slots.begin > most) {
            most = slots.end - slots.begin;
            found = shard;
        }
    }
    return found;
}

/* The shard that is being split; NULL: none is. */
static const struct catalog_shard *find_split(const struct catalog_collection *c)
{
    size_t i = 0;
    while (i < c->shards_len && c->shards[i].parts == 0) {
        i++;
    }
    return i < c->shards_len ? &c->shards[i] : NULL;
}

static enum shoal_err change(struct rest_call *call, const struct resharding *start)
{
    const struct catalog_map *m = call_map(&call->base);
    if (m == NULL) {
        return SHOAL_ENOMEM;
    }
    const struct catalog_collection *c = catalog_map_resolve(m, call->base.names[0]);
    if (c == NULL) {
        return refuse_no_collection(&call->base.why, call->base.names[0]);
    }
    const struct catalog_shard *shard = start != NULL ? find_largest(c, start->key) : find_split(c);
    if (shard == NULL) {
        return start != NULL && start->key != NULL
                   ? refuse_no_key(&call->base.why, start->key)
                   : err_refuse(&call->base.why, "no shard of collection `%s` is being split",
                                c->name);
    }
    struct buf command;
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_split(&command, slice_from_str(c->name), shard->id,
                                start != NULL ? 2 : 0);
    json_put_bool(&call->w, true);
    return gateway_change_cluster(call->base.gateway, &command, call->base.ctx.deadline_ns,
                                  &call->base.why);
}

bool rest_reshard(struct rest_call *call, struct json_value body, enum shoal_err *rc)
{
    struct json_value v;
    struct resharding start = { .key = NULL };
    if (json_given(body, "start_resharding", &v)) {
        *rc = read_start(call, v, &start);
        *rc = *rc == SHOAL_OK ? change(call, &start) : *rc;
        mem_free(start.key);
        return true;
    }
    if (json_given(body, "abort_resharding", &v)) {
        *rc = change(call, NULL);
        return true;
    }
    return false;
}
