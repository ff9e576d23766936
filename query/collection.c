#include "query/collection.h"

#include "base/mem.h"
#include "query/access_rules.h"
#include "query/own.h"

#include <assert.h>

_Static_assert(COLLECTION_SHARDS_MAX <= COLLECTION_SLOTS, "every shard has at least one slot");

/* --- groups ----------------------------------------------------------------------------------- */

/* Shards of one key stand next to each other. */
static void group_by_key(struct collection *c)
{
    assert(c->groups != NULL);
    for (size_t s = 0; s < c->shards_len; s++) {
        const char *key = c->shards[s].key;
        struct collection_group *last = c->groups_len > 0 ? &c->groups[c->groups_len - 1] : NULL;
        if (key == NULL) {
            continue;
        }
        if (last != NULL && strcmp(c->shards[last->first].key, key) == 0) {
            last->len++;
        } else {
            c->groups[c->groups_len++] = (struct collection_group){ .first = s, .len = 1 };
        }
    }
}

static void share_slots(struct collection *c, const struct collection_group *group)
{
    struct collection_shard *shards = c->shards + group->first;
    const bool is_even = shards[0].slots_end == 0;
    for (size_t i = 0; i < group->len; i++) {
        assert((shards[i].slots_end == 0) == is_even);
        shards[i].slots_end = is_even ? collection_even_end(i, group->len) : shards[i].slots_end;
        assert(i == 0 || shards[i].slots_end > shards[i - 1].slots_end);
    }
}

/* Looks first where the slot is when all shards have as many. */
size_t collection_shard_of(const struct collection *c, const struct collection_group *group,
                           const struct point_id *id)
{
    const struct collection_shard *shards = c->shards + group->first;
    const size_t slot = point_id_hash(id) % COLLECTION_SLOTS;
    size_t at = slot * group->len / COLLECTION_SLOTS;
    while (at > 0 && slot < shards[at - 1].slots_end) {
        at--;
    }
    while (slot >= shards[at].slots_end) {
        at++;
        assert(at < group->len && "the last shard's slots end with all slots");
    }
    return group->first + at;
}

/* --- life ------------------------------------------------------------------------------------- */

/* All but the channels. */
static void free_parts(struct collection *c)
{
    for (size_t i = 0; c->shards != NULL && i < c->shards_len; i++) {
        mem_free((char *)c->shards[i].key);
    }
    access_rules_free(c->access_rules);
    mem_free(c->groups);
    mem_free(c->shards);
    mem_free(c->embedder);
    mem_free(c->query_prefix);
    mem_free(c->passage_prefix);
    mem_free(c->fingerprint);
    mem_free(c->standby.embedder);
    mem_free(c->standby.query_prefix);
    mem_free(c->standby.passage_prefix);
    mem_free(c->standby.fingerprint);
    mem_free(c->name);
    mem_free(c);
}

static enum shoal_err copy_shards(struct collection *c, const struct collection_config *config)
{
    for (size_t i = 0; i < config->shards_len; i++) {
        const struct collection_shard *from = &config->shards[i];
        c->shards[i] = (struct collection_shard){ .id = from->id,
                                                  .number = (uint32_t)i,
                                                  .channel = from->channel,
                                                  .slots_end = from->slots_end };
        if (from->key != NULL && (c->shards[i].key = mem_strdup(from->key)) == NULL) {
            return SHOAL_ENOMEM;
        }
    }
    return SHOAL_OK;
}

static bool copy_text(struct slice text, char **out)
{
    *out = text.len == 0 ? mem_strdup("") : mem_strndup(text.data, text.len);
    return *out != NULL;
}

enum shoal_err collection_new(const struct collection_config *config, struct collection **out)
{
    *out = NULL;
    assert(config->shards_len >= 1 && config->shards_len <= COLLECTION_SHARDS_MAX);
    struct collection *c = mem_calloc(1, sizeof(*c));
    if (c == NULL) {
        return SHOAL_ENOMEM;
    }
    c->name = mem_strndup(config->name.data, config->name.len);
    c->local_only = config->local_only;
    c->zones = config->zones;
    c->drops_originals = config->drops_originals;
    c->chunk_words = config->chunk_words;
    c->has_readers = config->has_readers;
    c->takes_readers = config->takes_readers;
    c->has_joint_readers = config->has_joint_readers;
    c->shards_len = config->shards_len;
    c->shards = mem_calloc(config->shards_len, sizeof(*c->shards));
    c->groups = mem_calloc(config->shards_len, sizeof(*c->groups));
    if (c->name == NULL || c->shards == NULL || c->groups == NULL ||
        !copy_text(config->embedder, &c->embedder) ||
        !copy_text(config->standby, &c->standby.embedder) ||
        !copy_text(config->standby_query_prefix, &c->standby.query_prefix) ||
        !copy_text(config->standby_passage_prefix, &c->standby.passage_prefix) ||
        !copy_text(config->standby_fingerprint, &c->standby.fingerprint) ||
        !copy_text(config->query_prefix, &c->query_prefix) ||
        !copy_text(config->passage_prefix, &c->passage_prefix) ||
        !copy_text(config->fingerprint, &c->fingerprint) || copy_shards(c, config) != SHOAL_OK) {
        free_parts(c);
        return SHOAL_ENOMEM;
    }
    const enum shoal_err rc = access_rules_new(config->access_rules, &c->access_rules, NULL);
    if (rc != SHOAL_OK) {
        free_parts(c);
        return rc;
    }
    c->schema = *config->schema;
    c->idf = config->idf;
    c->rules = config->rules;
    c->free_rules = config->free_rules;
    c->helpers = config->helpers;
    c->source = config->source;
    c->wants_key = config->keyed;
    if (config->keyed) {
        group_by_key(c);
    } else {
        c->groups[c->groups_len++] = (struct collection_group){ .len = c->shards_len };
    }
    for (size_t g = 0; g < c->groups_len; g++) {
        share_slots(c, &c->groups[g]);
    }
    atomic_init(&c->refs, 1);
    *out = c;
    return SHOAL_OK;
}

void collection_ref(struct collection *c)
{
    unsigned before = atomic_fetch_add_explicit(&c->refs, 1, memory_order_relaxed);
    assert(before > 0);
    (void)before;
}

void collection_unref(struct collection *c)
{
    if (c == NULL || atomic_fetch_sub_explicit(&c->refs, 1, memory_order_acq_rel) != 1) {
        return;
    }
    if (c->whole != NULL) {
        collection_unref(c->whole);
        own__free(c->own);
        mem_free(c);
        return;
    }
    for (size_t i = 0; i < c->shards_len; i++) {
        channel_free(c->shards[i].channel);
    }
    if (c->free_rules != NULL) {
        c->free_rules(c->rules);
    }
    free_parts(c);
}

bool collection_view_standby(const struct collection *c, struct collection *view)
{
    uint32_t active = 0;
    uint32_t standby = 0;
    if (c->standby.embedder == NULL || c->standby.embedder[0] == '\0' ||
        !schema_find_standby(&c->schema, &active, &standby)) {
        return false;
    }
    memcpy(view, c, offsetof(struct collection, refs)); /* Other threads change the count. */
    atomic_init(&view->refs, 0);
    schema_swap_standby(&view->schema);
    view->embedder = c->standby.embedder;
    view->query_prefix = c->standby.query_prefix;
    view->passage_prefix = c->standby.passage_prefix;
    view->fingerprint = c->standby.fingerprint;
    view->standby = (struct collection_standby){ c->embedder, c->query_prefix, c->passage_prefix,
                                                 c->fingerprint };
    return true;
}

enum shoal_err collection_check_key(const struct collection *c, struct errbuf *why)
{
    return !c->wants_key ? SHOAL_OK
                         : err_set(why, SHOAL_EINVAL,
                                   "Shard key not specified: say by \"shard_key\" where the points "
                                   "lie");
}

/* --- parts ------------------------------------------------------------------------------------ */

static const struct collection_group *find_group(const struct collection *c, struct slice key)
{
    for (size_t g = 0; g < c->groups_len; g++) {
        const char *has = c->shards[c->groups[g].first].key;
        if (has != NULL && slice_is(key, has)) {
            return &c->groups[g];
        }
    }
    return NULL;
}

/* The groups of the keys, each once. */
static enum shoal_err find_groups(const struct collection *c, const struct collection_keys *keys,
                                  const struct collection_group **found, size_t *found_len,
                                  struct errbuf *why)
{
    for (size_t i = 0; i < keys->len; i++) {
        const struct slice key = keys->list[i];
        const struct slice other = keys->fallback;
        const struct collection_group *group = find_group(c, key);
        if (group == NULL && other.len > 0 && (group = find_group(c, other)) == NULL) {
            return err_set(why, SHOAL_ENOTFOUND,
                           "Neither target shard key %.*s nor fallback shard key %.*s exist",
                           (int)key.len, key.data, (int)other.len, other.data);
        }
        if (group == NULL) {
            return err_set(why, SHOAL_EINVAL, "Shard key %.*s not found", (int)key.len, key.data);
        }
        size_t at = 0;
        while (at < *found_len && found[at] != group) {
            at++;
        }
        found[at] = group;
        *found_len += at == *found_len;
    }
    return SHOAL_OK;
}

enum shoal_err collection_choose(const struct collection *c, const struct collection_keys *keys,
                                 struct arena *arena, const struct collection **out,
                                 struct errbuf *why)
{
    *out = NULL;
    size_t len = 0;
    struct collection *part = arena_array(arena, 1, sizeof(*part));
    const struct collection_group **found = arena_array(arena, keys->len,
                                                        sizeof(const struct collection_group *));
    if (part == NULL || found == NULL) {
        return SHOAL_ENOMEM;
    }
    enum shoal_err rc = find_groups(c, keys, found, &len, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    part->name = c->name;
    collection_share_models(part, c);
    part->schema = c->schema;
    part->idf = c->idf;
    part->rules = c->rules;
    part->own = c->own;
    part->whole = c->whole;
    part->helpers = c->helpers;
    part->source = c->source;
    part->shards = arena_array(arena, c->shards_len, sizeof(*part->shards));
    part->groups = arena_array(arena, len, sizeof(*part->groups));
    if (part->shards == NULL || part->groups == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t g = 0; g < len; g++) {
        part->groups[g] = (struct collection_group){ .first = part->shards_len,
                                                     .len = found[g]->len };
        memcpy(part->shards + part->shards_len, c->shards + found[g]->first,
               found[g]->len * sizeof(*part->shards));
        part->shards_len += found[g]->len;
    }
    part->groups_len = len;
    *out = part;
    return SHOAL_OK;
}

/* Of a part: its keys. */
static const struct collection *choose_again(const struct collection *was,
                                             const struct collection *now, struct arena *arena)
{
    const struct collection *part = NULL;
    struct slice *list = arena_array(arena, was->groups_len, sizeof(*list));
    for (size_t g = 0; list != NULL && g < was->groups_len; g++) {
        list[g] = collection_group_key(was, g);
    }
    const struct collection_keys keys = { .list = list, .len = was->groups_len };
    return list != NULL && collection_choose(now, &keys, arena, &part, NULL) == SHOAL_OK ? part
                                                                                         : NULL;
}

const struct collection *collection_renew(const struct collection *c, uint64_t deadline_ns,
                                          struct arena *arena, struct collection **newer)
{
    const bool is_part = !c->wants_key && c->shards[0].key != NULL;
    *newer = c->source.renew == NULL ? NULL : c->source.renew(c->source.arg, c->name, deadline_ns);
    return *newer == NULL || !is_part ? *newer : choose_again(c, *newer, arena);
}
