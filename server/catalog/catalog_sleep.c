#include "server/catalog/catalog_sleep.h"

#include "base/mem.h"
#include "server/catalog/catalog_command.h"
#include "server/catalog/catalog_keys.h"
#include "server/catalog/catalog_map.h"
#include "server/catalog/catalog_replicas.h"
#include "server/catalog/catalog_schema.h"
#include "server/catalog/refusals.h"
#include "server/catalog/settings_member.h"

#include <string.h>

/* --- commands --------------------------------------------------------------------------------- */

enum shoal_err catalog_command_close(struct buf *out, struct slice name, uint64_t revision,
                                     uint64_t object)
{
    struct json_writer w;
    catalog_command_begin(&w, out, "close");
    json_member_string(&w, "name", name);
    json_member_u64(&w, "revision", revision);
    json_member_u64(&w, "object", object);
    json_end_object(&w);
    return out->failed;
}

enum shoal_err catalog_command_sleep(struct buf *out, struct slice name, uint64_t revision,
                                     uint64_t points, const char *sha256)
{
    struct json_writer w;
    catalog_command_begin(&w, out, "sleep");
    json_member_string(&w, "name", name);
    json_member_u64(&w, "revision", revision);
    json_member_u64(&w, "points", points);
    json_member_str(&w, "sha256", sha256);
    json_end_object(&w);
    return out->failed;
}

enum shoal_err catalog_command_reopen(struct buf *out, struct slice name, uint64_t object)
{
    struct json_writer w;
    catalog_command_begin(&w, out, "reopen");
    json_member_string(&w, "name", name);
    json_member_u64(&w, "object", object);
    json_end_object(&w);
    return out->failed;
}

enum shoal_err catalog_command_forget(struct buf *out, uint64_t object)
{
    struct json_writer w;
    catalog_command_begin(&w, out, "forget");
    json_member_u64(&w, "object", object);
    json_end_object(&w);
    return out->failed;
}

enum shoal_err catalog_command_adopt(struct buf *out, struct slice text,
                                     const struct catalog_sleep *sleep)
{
    struct json_writer w;
    catalog_command_begin(&w, out, "adopt");
    json_member_raw(&w, "collection", text);
    json_member_u64(&w, "object", sleep->object);
    json_member_u64(&w, "points", sleep->points);
    json_member_str(&w, "sha256", sleep->sha256);
    json_end_object(&w);
    return out->failed;
}

/* --- discarded objects ------------------------------------------------------------------------ */

enum shoal_err catalog_sleep_discard(struct catalog_map *m, uint64_t object)
{
    if (object == 0) {
        return SHOAL_OK;
    }
    uint64_t *grown = mem_realloc(m->discarded, (m->discarded_len + 1) * sizeof(*grown));
    if (grown == NULL) {
        return SHOAL_ENOMEM;
    }
    m->discarded = grown;
    m->discarded[m->discarded_len++] = object;
    return SHOAL_OK;
}

static void forget(struct catalog_map *m, uint64_t object)
{
    size_t kept = 0;
    for (size_t i = 0; i < m->discarded_len; i++) {
        if (m->discarded[i] != object) {
            m->discarded[kept++] = m->discarded[i];
        }
    }
    m->discarded_len = kept;
}

enum shoal_err catalog_discarded_copy(struct catalog_map *to, const struct catalog_map *from)
{
    if (from->discarded_len == 0) {
        return SHOAL_OK;
    }
    to->discarded = mem_array(from->discarded_len, sizeof(*to->discarded));
    if (to->discarded == NULL) {
        return SHOAL_ENOMEM;
    }
    memcpy(to->discarded, from->discarded, from->discarded_len * sizeof(*to->discarded));
    to->discarded_len = from->discarded_len;
    return SHOAL_OK;
}

enum shoal_err catalog_discarded_parse(struct json_value root, struct catalog_map *m)
{
    struct json_value list;
    struct json_value v;
    enum shoal_err rc = SHOAL_OK;
    if (!json_get(root, "discarded", &list)) {
        return SHOAL_OK;
    }
    if (json_kind(list) != JSON_ARRAY) {
        return SHOAL_ECORRUPT;
    }
    for (struct json_iter it = json_iter(list); rc == SHOAL_OK && json_next(&it, NULL, &v);) {
        uint64_t object = 0;
        rc = json_u64(v, &object) ? catalog_sleep_discard(m, object) : SHOAL_ECORRUPT;
    }
    return rc;
}

/* --- applying --------------------------------------------------------------------------------- */

static bool read_snapshot(struct json_value v, struct catalog_sleep *out)
{
    struct slice sum;
    if (!json_get_u64(v, "points", &out->points) || !json_get_string(v, "sha256", &sum) ||
        sum.len != sizeof(out->sha256) - 1) {
        return false;
    }
    memcpy(out->sha256, sum.data, sum.len);
    return true;
}

static enum shoal_err refuse_changed(struct errbuf *why)
{
    return err_set(why, SHOAL_ECONFLICT,
                   "the collection was written to or changed meanwhile, and stays awake");
}

static enum shoal_err apply_close(struct catalog_map *m, struct catalog_collection *c,
                                  struct json_value v, struct errbuf *why)
{
    uint64_t object = 0;
    bool rests = c->sleep.state == CATALOG_AWAKE || c->sleep.state == CATALOG_CLOSING;
    if (!json_get_u64(v, "object", &object) || object == 0) {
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
    const uint64_t given_up = c->sleep.object;
    c->sleep = (struct catalog_sleep){ .state = CATALOG_CLOSING,
                                       .turn = m->next_shard++,
                                       .object = object };
    return catalog_sleep_discard(m, given_up);
}

static enum shoal_err apply_sleep(struct catalog_collection *c, struct json_value v,
                                  struct errbuf *why)
{
    if (c->sleep.state != CATALOG_CLOSING) {
        return refuse_changed(why);
    }
    if (!read_snapshot(v, &c->sleep)) {
        return err_set(why, SHOAL_EPROTO, "the sleep command lacks its snapshot");
    }
    const uint64_t first_shard = c->shards[0].id;
    catalog_keys_release(c->shards, c->shards_len);
    c->shards[0] = (struct catalog_shard){ .id = first_shard };
    c->shards_len = 0;
    c->sleep.state = CATALOG_ASLEEP;
    return SHOAL_OK;
}

static enum shoal_err apply_reopen(struct catalog_map *m, struct catalog_collection *c,
                                   struct json_value v, struct errbuf *why)
{
    uint64_t object = 0;
    if (c->sleep.state != CATALOG_CLOSING || !json_get_u64(v, "object", &object) ||
        object != c->sleep.object) {
        return err_set(why, SHOAL_ECONFLICT, "the collection is not falling asleep any more");
    }
    c->sleep = (struct catalog_sleep){ .state = CATALOG_AWAKE, .turn = m->next_shard++ };
    return catalog_sleep_discard(m, object);
}

static enum shoal_err apply_step(struct catalog_map *m, struct slice what, struct slice name,
                                 struct json_value v, struct errbuf *why)
{
    uint64_t revision = 0;
    if (catalog_map_find(m, name) == NULL) {
        return refuse_no_collection(why, name);
    }
    struct catalog_collection *c = catalog_map_change(m, catalog_map_place(m, name));
    if (c == NULL) {
        return SHOAL_ENOMEM;
    }
    const bool is_unchanged = json_get_u64(v, "revision", &revision) && revision == c->revision;
    catalog_map_revise(m, c);
    if (slice_is(what, "reopen")) {
        return apply_reopen(m, c, v, why);
    }
    if (!is_unchanged) {
        return refuse_changed(why);
    }
    return slice_is(what, "close") ? apply_close(m, c, v, why) : apply_sleep(c, v, why);
}

static enum shoal_err apply_adopt(struct catalog_map *m, struct json_value v, struct errbuf *why)
{
    struct catalog_sleep sleep = { .state = CATALOG_ASLEEP };
    struct catalog_create create = { .shards_len = 0 };
    struct json_value was;
    if (!json_get_u64(v, "object", &sleep.object) || sleep.object == 0 ||
        !read_snapshot(v, &sleep) || !json_get(v, "collection", &was) ||
        !json_get_string(was, "name", &create.name) ||
        !json_get_bool(was, "keyed", &create.keyed) ||
        !catalog_parse_shape(was, &create.schema, &create.options) ||
        catalog_check_name(create.name, NULL) != SHOAL_OK) {
        return err_set(why, SHOAL_ECORRUPT, "the description of the collection is damaged");
    }
    if (catalog_map_resolve(m, create.name) != NULL) {
        return refuse_collection_taken(why, create.name);
    }
    if (m->collections_len >= CATALOG_COLLECTIONS_MAX) {
        return err_set(why, SHOAL_EFULL, "there are %d collections already; delete one first",
                       CATALOG_COLLECTIONS_MAX);
    }
    struct buf settings;
    const struct catalog_shard first = { .id = m->next_shard++ };
    buf_init(&settings, CATALOG_COMMAND_MAX);
    enum shoal_err rc = settings_member_get(was, &settings, why);
    if (rc == SHOAL_OK) {
        create.settings = buf_slice(&settings);
        rc = catalog_map_add_collection(m, &create, m->epoch + 1, &first);
    }
    buf_release(&settings);
    if (rc == SHOAL_OK) {
        m->collections[catalog_map_place(m, create.name)]->sleep = sleep;
        forget(m, sleep.object); /* It may have been this cluster's before. */
    }
    return rc;
}

bool catalog_sleep_apply(struct catalog_map *m, struct slice what, struct json_value v,
                         uint64_t *value, enum shoal_err *rc, struct errbuf *why)
{
    struct slice name = SLICE_LIT("");
    uint64_t object = 0;
    (void)json_get_string(v, "name", &name);
    if (slice_is(what, "forget") && json_get_u64(v, "object", &object)) {
        forget(m, object);
        *rc = SHOAL_OK;
        return true;
    }
    if (slice_is(what, "adopt")) {
        *rc = apply_adopt(m, v, why);
        return true;
    }
    if (slice_is(what, "close") || slice_is(what, "sleep") || slice_is(what, "reopen")) {
        *value = m->epoch + 1;
        *rc = apply_step(m, what, name, v, why);
        return true;
    }
    const struct catalog_collection *c = catalog_map_find(m, name);
    if (c != NULL && catalog_is_asleep(c) &&
        (slice_is(what, "update") || slice_is(what, "add_key") || slice_is(what, "drop_key"))) {
        *rc = err_set(why, SHOAL_EUNAVAILABLE,
                      "the collection has fallen asleep; repeat the request");
        return true;
    }
    return false;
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
    for (size_t i = 0; i < m->collections_len; i++) {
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

/* --- as JSON ---------------------------------------------------------------------------------- */

static bool has_member(const struct catalog_collection *c)
{
    return c->sleep.state != CATALOG_AWAKE || c->sleep.turn != 0;
}

bool catalog_sleep_is_used(const struct catalog_map *m)
{
    bool is_used = m->discarded_len > 0;
    for (size_t i = 0; i < m->collections_len && !is_used; i++) {
        is_used = has_member(m->collections[i]);
    }
    return is_used;
}

void catalog_sleep_print(struct json_writer *w, const struct catalog_collection *c)
{
    if (!has_member(c)) {
        return;
    }
    json_key(w, "sleep");
    json_begin_object(w);
    json_member_u64(w, "state", c->sleep.state);
    json_member_u64(w, "turn", c->sleep.turn);
    json_member_u64(w, "object", c->sleep.object);
    if (catalog_is_asleep(c)) {
        json_member_u64(w, "first_shard", c->shards[0].id);
        json_member_u64(w, "points", c->sleep.points);
        json_member_str(w, "sha256", c->sleep.sha256);
    }
    json_end_object(w);
}

bool catalog_sleep_parse(struct json_value collection, struct catalog_sleep *out,
                         uint64_t *first_shard)
{
    struct json_value v;
    uint64_t state = 0;
    *out = (struct catalog_sleep){ .state = CATALOG_AWAKE };
    if (!json_get(collection, "sleep", &v)) {
        return true;
    }
    if (!json_get_u64(v, "state", &state) || state > CATALOG_WAKING ||
        !json_get_u64(v, "turn", &out->turn) || !json_get_u64(v, "object", &out->object)) {
        return false;
    }
    out->state = (enum catalog_sleep_state)state;
    return out->state != CATALOG_ASLEEP ||
           (json_get_u64(v, "first_shard", first_shard) && read_snapshot(v, out));
}
