#include "server/catalog/catalog_sleep.h"

#include "base/array.h"
#include "server/catalog/catalog_apply.h"
#include "server/catalog/catalog_keys.h"
#include "server/catalog/catalog_map.h"
#include "server/catalog/catalog_replicas.h"
#include "server/catalog/cluster_version.h"
#include "server/catalog/refusals.h"
#include "server/catalog/settings_member.h"

#include <string.h>

/* --- commands --------------------------------------------------------------------------------- */

enum shoal_err catalog_command_close(struct buf *out, struct slice name, uint64_t revision,
                                     uint64_t object)
{
    return CATALOG_PRINT(out, "close", .name = name, .revision = revision, .object = object);
}

enum shoal_err catalog_command_sleep(struct buf *out, struct slice name, uint64_t revision,
                                     uint64_t points, const char *sha256)
{
    return CATALOG_PRINT(out, "sleep", .name = name, .revision = revision, .points = points,
                         .sha256 = slice_from_str(sha256), .sealed = true);
}

enum shoal_err catalog_command_reopen(struct buf *out, struct slice name, uint64_t object)
{
    return CATALOG_PRINT(out, "reopen", .name = name, .object = object);
}

enum shoal_err catalog_command_forget(struct buf *out, uint64_t object)
{
    return CATALOG_PRINT(out, "forget", .object = object);
}

enum shoal_err catalog_command_adopt(struct buf *out, struct slice text,
                                     const struct catalog_sleep *sleep)
{
    return CATALOG_PRINT(out, "adopt", .collection.text = text, .object = sleep->object,
                         .points = sleep->points, .sha256 = slice_from_str(sleep->sha256),
                         .sealed = sleep->is_sealed);
}

/* --- discarded objects ------------------------------------------------------------------------ */

enum shoal_err catalog_sleep_discard(struct catalog_map *m, uint64_t object)
{
    return object == 0 ? SHOAL_OK : ARRAY_PUSH(NULL, m->discarded, m->discarded_len, NULL, object);
}

void catalog_sleep_undiscard(struct catalog_map *m, uint64_t object)
{
    size_t kept = 0;
    for (size_t i = 0; i < m->discarded_len; i++) {
        if (m->discarded[i] != object) {
            m->discarded[kept++] = m->discarded[i];
        }
    }
    m->discarded_len = kept;
}

/* --- applying --------------------------------------------------------------------------------- */

static enum shoal_err refuse_changed(struct errbuf *why)
{
    return err_set(why, SHOAL_ECONFLICT,
                   "the collection was written to or changed meanwhile, and stays awake");
}

static enum shoal_err check_beds(const struct catalog_map *m, struct errbuf *why)
{
    return m->collections_len < CATALOG_SLEEPERS_MAX ||
                   m->collections_len - catalog_map_count_awake(m) < CATALOG_SLEEPERS_MAX
               ? SHOAL_OK
               : err_set(why, SHOAL_EFULL, "%d collections sleep already; delete one first",
                         CATALOG_SLEEPERS_MAX);
}

enum shoal_err catalog_sleep_close(struct catalog_map *m, struct catalog_command *cmd,
                                   struct errbuf *why)
{
    struct catalog_collection *c = cmd->of;
    bool rests = c->sleep.state == CATALOG_AWAKE || c->sleep.state == CATALOG_CLOSING;
    if (cmd->revision != c->revision) {
        return refuse_changed(why);
    }
    if (cmd->object == 0) {
        return err_set(why, SHOAL_EPROTO, "the close command lacks its object");
    }
    for (size_t i = 0; i < c->shards_len; i++) {
        rests = rests && c->shards[i].parts == 0 && !catalog_shard_moves(&c->shards[i]);
    }
    if (!rests) {
        return err_set(why, SHOAL_ECONFLICT,
                       "the collection's shards are being split or copied; repeat afterwards");
    }
    if (m->discarded_len >= CATALOG_DISCARDED_MAX) {
        return err_set(why, SHOAL_EBUSY, "%u snapshots wait to be removed from the store",
                       CATALOG_DISCARDED_MAX);
    }
    TRY(check_beds(m, why));
    const uint64_t given_up = c->sleep.object;
    c->sleep = (struct catalog_sleep){ .state = CATALOG_CLOSING,
                                       .turn = m->next_shard++,
                                       .object = cmd->object };
    cmd->result = m->epoch + 1;
    return catalog_sleep_discard(m, given_up);
}

enum shoal_err catalog_sleep_apply(struct catalog_map *m, struct catalog_command *cmd,
                                   struct errbuf *why)
{
    struct catalog_collection *c = cmd->of;
    if (cmd->revision != c->revision || c->sleep.state != CATALOG_CLOSING) {
        return refuse_changed(why);
    }
    if (!cmd->is_whole) {
        return err_set(why, SHOAL_EPROTO, "the sleep command lacks its snapshot");
    }
    TRY(check_beds(m, why));
    const uint64_t first_shard = c->shards[0].id;
    catalog_keys_release(c->shards, c->shards_len);
    c->shards[0] = (struct catalog_shard){ .id = first_shard };
    c->shards_len = 0;
    c->sleep.state = CATALOG_ASLEEP;
    c->sleep.points = cmd->points;
    c->sleep.is_sealed = cmd->sealed;
    memcpy(c->sleep.sha256, cmd->sha256.data, cmd->sha256.len);
    cmd->result = m->epoch + 1;
    return SHOAL_OK;
}

enum shoal_err catalog_sleep_reopen(struct catalog_map *m, struct catalog_command *cmd,
                                    struct errbuf *why)
{
    struct catalog_collection *c = cmd->of;
    if (c->sleep.state != CATALOG_CLOSING || !cmd->is_whole || cmd->object != c->sleep.object) {
        return err_set(why, SHOAL_ECONFLICT, "the collection is not falling asleep any more");
    }
    c->sleep = (struct catalog_sleep){ .state = CATALOG_AWAKE, .turn = m->next_shard++ };
    cmd->result = m->epoch + 1;
    return catalog_sleep_discard(m, cmd->object);
}

enum shoal_err catalog_sleep_forget(struct catalog_map *m, struct catalog_command *cmd,
                                    struct errbuf *why)
{
    (void)why;
    catalog_sleep_undiscard(m, cmd->object);
    return SHOAL_OK;
}

/* What "adopt" takes of a collection's text, besides its settings. */
static const struct json_key adopted_keys[] = {
    { JSON_FIELD("name", struct catalog_command, name), .required = true },
    { JSON_FIELD("keyed", struct catalog_command, keyed), .required = true },
    { JSON_FIELD_AS(NULL, struct catalog_command, shape, catalog_shape_type),
      .take = catalog_take_stored_shape },
};
static const struct json_type adopted_type = { JSON_OBJECT_TYPE(struct catalog_command,
                                                                adopted_keys) };

enum shoal_err catalog_sleep_adopt(struct catalog_map *m, struct catalog_command *cmd,
                                   struct errbuf *why)
{
    if (!cmd->is_whole ||
        json_decode(&adopted_type, cmd->collection.value, NULL, cmd, NULL) != SHOAL_OK ||
        catalog_check_name(cmd->name, NULL) != SHOAL_OK) {
        return err_set(why, SHOAL_ECORRUPT, "the description of the collection is damaged");
    }
    if (catalog_map_resolve(m, cmd->name) != NULL) {
        return refuse_collection_taken(why, cmd->name);
    }
    TRY(check_beds(m, why));
    TRY(catalog_map_check_reserve(m, why));
    if (m->cluster_version < CLUSTER_0_7 && m->collections_len >= CATALOG_COLLECTIONS_MAX) {
        return err_set(why, SHOAL_EFULL, "there are %d collections already; delete one first",
                       CATALOG_COLLECTIONS_MAX);
    }
    SCOPED(buf_release) struct buf settings = buf_make(CATALOG_COMMAND_MAX);
    TRY(settings_member_get(cmd->collection.value, &settings, why));
    const struct catalog_shard first = { .id = m->next_shard++ };
    const struct catalog_create create = { .name = cmd->name,
                                           .schema = cmd->shape.schema,
                                           .options = cmd->shape.options,
                                           .settings = buf_slice(&settings),
                                           .keyed = cmd->keyed };
    TRY(catalog_map_add_collection(m, &create, m->epoch + 1, &first));
    struct catalog_sleep *sleep = &m->collections[catalog_map_place(m, cmd->name)]->sleep;
    *sleep = (struct catalog_sleep){ .state = CATALOG_ASLEEP,
                                     .object = cmd->object,
                                     .points = cmd->points,
                                     .is_sealed = cmd->sealed };
    memcpy(sleep->sha256, cmd->sha256.data, cmd->sha256.len);
    catalog_sleep_undiscard(m, cmd->object); /* It may have been this cluster's before. */
    return SHOAL_OK;
}

/* --- waking ----------------------------------------------------------------------------------- */

enum shoal_err catalog_sleep_replace(struct catalog_map *m, struct slice name,
                                     const struct catalog_sleep *was)
{
    if (was->state != CATALOG_ASLEEP) {
        return catalog_sleep_discard(m, was->object);
    }
    struct catalog_collection *c = m->collections[catalog_map_place(m, name)];
    c->sleep = (struct catalog_sleep){ .state = CATALOG_WAKING, .object = was->object };
    if (c->shards[0].wanted > 1) {
        catalog_replicas_spread(m, c, c->shards[0].wanted);
    }
    return SHOAL_OK;
}

/* Counts a majority of the replicas that the shard has, or is getting. */
static bool has_majority(const struct catalog_shard *shard)
{
    size_t there = 0;
    size_t staying = 0;
    for (size_t i = 0; i < shard->replicas_len; i++) {
        there += !shard->replicas[i].comes && !shard->replicas[i].leaves;
        staying += !shard->replicas[i].leaves;
    }
    return there * 2 > staying;
}

enum shoal_err catalog_sleep_settle(struct catalog_map *m)
{
    for (size_t a = 0; a < m->active_len; a++) {
        const size_t i = m->active[a];
        const struct catalog_collection *seen = m->collections[i];
        bool is_whole = seen->sleep.state == CATALOG_WAKING;
        for (size_t s = 0; is_whole && s < seen->shards_len; s++) {
            is_whole = has_majority(&seen->shards[s]);
        }
        if (!is_whole) {
            continue;
        }
        struct catalog_collection *c = catalog_map_change(m, i);
        if (c == NULL || catalog_sleep_discard(m, c->sleep.object) != SHOAL_OK) {
            return SHOAL_ENOMEM;
        }
        c->sleep = (struct catalog_sleep){ .state = CATALOG_AWAKE };
        catalog_map_revise(m, c);
    }
    return SHOAL_OK;
}
