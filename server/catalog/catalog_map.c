/* The catalog's map: how it is copied, found in and changed.
 *
 * Each change makes a new map, of which there may be ten thousand collections. So maps share their
 * collections: a copy is a list of pointers, and only what is changed is made anew. Those that
 * sleep are shared in groups (catalog_beds.h). */
#include "server/catalog/catalog_map.h"

#include "base/array.h"
#include "base/mem.h"
#include "base/order.h"
#include "server/catalog/catalog_aliases.h"
#include "server/catalog/catalog_beds.h"
#include "server/catalog/catalog_done.h"
#include "server/catalog/catalog_fence.h"
#include "server/catalog/catalog_group.h"
#include "server/catalog/catalog_keys.h"
#include "server/catalog/catalog_ledger.h"
#include "server/catalog/catalog_records.h"
#include "server/catalog/catalog_tenants.h"
#include "server/catalog/cluster_version.h"
#include "server/catalog/refusals.h"
#include "server/catalog/settings_member.h"

#include <assert.h>
#include <string.h>

#define WAKING_RESERVE_BYTES (3u << 20)

void catalog_collection_ref(struct catalog_collection *c)
{
    const unsigned before = atomic_fetch_add_explicit(&c->refs, 1, memory_order_relaxed);
    assert(before > 0);
    (void)before;
}

void catalog_collection_unref(struct catalog_collection *c)
{
    if (c == NULL || atomic_fetch_sub_explicit(&c->refs, 1, memory_order_acq_rel) != 1) {
        return;
    }
    if (c->shards != NULL) {
        catalog_keys_release(c->shards, c->shards_len);
    }
    mem_free(c->text);
    mem_free(c->name);
    mem_free(c->shards);
    mem_free(c->settings);
    mem_free(c);
}

static void node_clear(struct catalog_node *n)
{
    mem_free(n->name);
    mem_free(n->identity);
    mem_free(n->url);
}

enum shoal_err catalog_map_new(struct catalog_map **out)
{
    *out = mem_calloc(1, sizeof(**out));
    if (*out == NULL) {
        return SHOAL_ENOMEM;
    }
    (*out)->next_shard = CATALOG_FIRST_SHARD;
    (*out)->next_node = 1;
    atomic_init(&(*out)->refs, 1);
    return SHOAL_OK;
}

void catalog_map_ref(struct catalog_map *m)
{
    unsigned before = atomic_fetch_add_explicit(&m->refs, 1, memory_order_relaxed);
    assert(before > 0);
    (void)before;
}

void catalog_map_unref(struct catalog_map *m)
{
    if (m == NULL || atomic_fetch_sub_explicit(&m->refs, 1, memory_order_acq_rel) != 1) {
        return;
    }
    for (size_t i = 0; i < m->nodes_len; i++) {
        node_clear(&m->nodes[i]);
    }
    for (size_t i = 0; i < m->active_len; i++) {
        catalog_collection_unref(m->collections[m->active[i]]);
    }
    catalog_beds_unref(m->beds);
    mem_free(m->active);
    catalog_aliases_release(m);
    catalog_tenants_release(m);
    catalog_records_release(m);
    catalog_ledger_release(m);
    catalog_group_release(&m->group);
    mem_free(m->discarded);
    mem_free(m->fences);
    mem_free(m->steps);
    mem_free(m->done);
    mem_free(m->nodes);
    mem_free(m->collections);
    mem_free(m);
}

size_t catalog_map_place(const struct catalog_map *m, struct slice name)
{
    size_t lo = 0;
    LOWER_BOUND(lo, m->collections_len,
                slice_compare(name, slice_from_str(m->collections[lo]->name)) > 0);
    return lo;
}

static const struct catalog_collection *find(const struct catalog_map *m, struct slice name,
                                             bool pending)
{
    size_t at = catalog_map_place(m, name);
    bool found = at < m->collections_len && slice_is(name, m->collections[at]->name) &&
                 catalog_is_pending(m->collections[at]) == pending;
    return found ? m->collections[at] : NULL;
}

const struct catalog_collection *catalog_map_find(const struct catalog_map *m, struct slice name)
{
    return find(m, name, false);
}

const struct catalog_collection *catalog_map_pending(const struct catalog_map *m, struct slice name)
{
    return find(m, name, true);
}

const struct catalog_collection *catalog_map_resolve(const struct catalog_map *m, struct slice name)
{
    const struct catalog_collection *c = catalog_map_find(m, name);
    const struct catalog_alias *a = c == NULL ? catalog_aliases_find(m, name) : NULL;
    return a == NULL ? c : catalog_map_find(m, slice_from_str(a->collection));
}

const struct catalog_node *catalog_map_node(const struct catalog_map *m, uint64_t id)
{
    for (size_t i = 0; i < m->nodes_len; i++) {
        if (m->nodes[i].id == id) {
            return &m->nodes[i];
        }
    }
    return NULL;
}

const struct catalog_replica *catalog_shard_on(const struct catalog_shard *shard, uint64_t node)
{
    for (size_t i = 0; i < shard->replicas_len; i++) {
        if (shard->replicas[i].node == node) {
            return &shard->replicas[i];
        }
    }
    return NULL;
}

const struct catalog_node *catalog_map_identity(const struct catalog_map *m, const char *identity)
{
    for (size_t i = 0; i < m->nodes_len; i++) {
        if (strcmp(m->nodes[i].identity, identity) == 0) {
            return &m->nodes[i];
        }
    }
    return NULL;
}

size_t catalog_map_held(const struct catalog_map *m, uint64_t node)
{
    size_t held = 0;
    for (size_t i = 0; i < m->active_len; i++) {
        const struct catalog_collection *c = m->collections[m->active[i]];
        for (size_t s = 0; s < c->shards_len; s++) {
            held += catalog_shard_on(&c->shards[s], node) != NULL;
        }
    }
    return held;
}

/* --- changing a copy ------------------------------------------------------------------------ */

enum shoal_err catalog_set_text(char **text, struct slice to)
{
    char *copy = mem_strndup(to.data, to.len);
    TRY_ALLOC(copy);
    mem_free(*text);
    *text = copy;
    return SHOAL_OK;
}

enum shoal_err catalog_set_list(void *list_out, size_t *len_out, const void *from, size_t len,
                                size_t size)
{
    SCOPED(mem_free) void *was = NULL;
    void *copy = NULL;
    if (len > 0) {
        copy = mem_array(len, size);
        TRY_ALLOC(copy);
        memcpy(copy, from, len * size);
    }
    memcpy((void *)&was, list_out, sizeof(was));
    memcpy(list_out, (const void *)&copy, sizeof(copy));
    *len_out = len;
    return SHOAL_OK;
}

enum shoal_err catalog_map_add_node(struct catalog_map *m, const struct catalog_node *node,
                                    struct slice name, struct slice identity, struct slice url)
{
    TRY(ARRAY_RESERVE(NULL, m->nodes, m->nodes_len, NULL, 1));
    struct catalog_node *n = &m->nodes[m->nodes_len];
    *n = *node;
    n->name = mem_strndup(name.data, name.len);
    n->identity = mem_strndup(identity.data, identity.len);
    n->url = mem_strndup(url.data, url.len);
    if (n->name == NULL || n->identity == NULL || n->url == NULL) {
        node_clear(n);
        return SHOAL_ENOMEM;
    }
    m->nodes_len++;
    return SHOAL_OK;
}

void catalog_map_remove_node(struct catalog_map *m, size_t at)
{
    assert(at < m->nodes_len);
    node_clear(&m->nodes[at]);
    m->nodes_len--;
    memmove(&m->nodes[at], &m->nodes[at + 1], (m->nodes_len - at) * sizeof(*m->nodes));
}

static enum shoal_err copy_shards(struct catalog_shard *to, const struct catalog_shard *from,
                                  size_t len)
{
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; i < len; i++) {
        to[i] = from[i];
        to[i].key = from[i].key == NULL ? NULL : mem_strdup(from[i].key);
        rc = (to[i].key == NULL) == (from[i].key == NULL) ? rc : SHOAL_ENOMEM;
    }
    return rc;
}

/* Returns where `active` has the place, or would have it. */
static size_t find_active(const struct catalog_map *m, size_t at)
{
    size_t lo = 0;
    LOWER_BOUND(lo, m->active_len, m->active[lo] < at);
    return lo;
}

static bool is_active(const struct catalog_map *m, size_t at)
{
    const size_t k = find_active(m, at);
    return k < m->active_len && m->active[k] == at;
}

/* Puts a collection, whose reference it takes over, where its name belongs. */
static enum shoal_err put_in(struct catalog_map *m, struct catalog_collection *c)
{
    const size_t at = catalog_map_place(m, slice_from_str(c->name));
    const size_t k = find_active(m, at);
    assert(at == m->collections_len || strcmp(m->collections[at]->name, c->name) != 0);
    TRY(ARRAY_RESERVE(NULL, m->active, m->active_len, &m->active_cap, 1));
    TRY(ARRAY_INSERT(NULL, m->collections, m->collections_len, &m->collections_cap, at, c));
    for (size_t i = m->active_len++; i > k; i--) {
        m->active[i] = m->active[i - 1] + 1;
    }
    m->active[k] = at;
    return SHOAL_OK;
}

/* Returns a reference. */
static struct catalog_collection *take_out(struct catalog_map *m, size_t at)
{
    assert(at < m->collections_len);
    struct catalog_collection *c = m->collections[at];
    const bool was_active = is_active(m, at);
    if (!was_active) {
        catalog_beds_note_leaving(m, c);
        catalog_collection_ref(c);
    }
    const size_t k = find_active(m, at);
    m->active_len -= was_active;
    for (size_t i = k; i < m->active_len; i++) {
        m->active[i] = m->active[i + was_active] - 1;
    }
    m->collections_len--;
    memmove(&m->collections[at], &m->collections[at + 1],
            (m->collections_len - at) * sizeof(*m->collections));
    return c;
}

/* Copies everything but the text. NULL: out of memory. */
static struct catalog_collection *collection_new(const struct catalog_create *create,
                                                 uint64_t revision,
                                                 const struct catalog_shard *shards)
{
    struct catalog_collection *c = mem_calloc(1, sizeof(*c));
    if (c == NULL) {
        return NULL;
    }
    atomic_init(&c->refs, 1);
    c->name = mem_strndup(create->name.data, create->name.len);
    c->revision = revision;
    c->schema = create->schema;
    c->options = create->options;
    c->options.revision = revision;
    c->shards_len = create->shards_len;
    c->shards = mem_calloc(create->shards_len > 0 ? create->shards_len : 1, sizeof(*shards));
    c->settings = mem_strndup(create->settings.data, create->settings.len);
    c->keyed = create->keyed;
    if (c->name == NULL || c->shards == NULL || c->settings == NULL ||
        copy_shards(c->shards, shards, c->shards_len) != SHOAL_OK ||
        settings_member_zones(c->settings, &c->zones) != SHOAL_OK) {
        catalog_collection_unref(c);
        return NULL;
    }
    for (size_t i = 0; i < c->shards_len; i++) {
        c->shards[i].zones = &c->zones;
    }
    c->shards[0].id = shards[0].id; /* also of a collection that sleeps */
    return c;
}

enum shoal_err catalog_map_add_collection(struct catalog_map *m,
                                          const struct catalog_create *create, uint64_t revision,
                                          const struct catalog_shard *shards)
{
    struct catalog_collection *c = collection_new(create, revision, shards);
    const enum shoal_err rc = c == NULL ? SHOAL_ENOMEM : put_in(m, c);
    if (rc != SHOAL_OK) {
        catalog_collection_unref(c);
    }
    return rc;
}

struct catalog_collection *catalog_map_change(struct catalog_map *m, size_t at)
{
    assert(at < m->collections_len);
    const struct catalog_collection *c = m->collections[at];
    const struct catalog_create create = {
        .name = slice_from_str(c->name),
        .schema = c->schema,
        .options = c->options,
        .shards_len = c->shards_len,
        .settings = slice_from_str(c->settings),
        .keyed = c->keyed,
    };
    SCOPED(catalog_collection_unref)
    struct catalog_collection *copy = collection_new(&create, c->revision, c->shards);
    if (copy == NULL) {
        return NULL;
    }
    copy->sleep = c->sleep;
    const size_t k = find_active(m, at);
    if (is_active(m, at)) {
        catalog_collection_unref(m->collections[at]);
    } else if (ARRAY_INSERT(NULL, m->active, m->active_len, &m->active_cap, k, at) == SHOAL_OK) {
        catalog_beds_note_leaving(m, c);
    } else {
        return NULL;
    }
    m->collections[at] = TAKE(copy);
    return m->collections[at];
}

enum shoal_err catalog_map_change_named(struct catalog_map *m, struct slice name,
                                        struct catalog_collection **out, struct errbuf *why)
{
    if (catalog_map_find(m, name) == NULL) {
        return refuse_no_collection(why, name);
    }
    *out = catalog_map_change(m, catalog_map_place(m, name));
    return *out == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

void catalog_map_revise(const struct catalog_map *m, struct catalog_collection *c)
{
    c->revision = m->epoch + 1;
    c->options.revision = c->revision;
}

void catalog_map_remove_collection(struct catalog_map *m, size_t at)
{
    catalog_aliases_drop(m, slice_from_str(m->collections[at]->name));
    catalog_collection_unref(take_out(m, at));
}

enum shoal_err catalog_map_install(struct catalog_map *m, size_t pending, struct slice name)
{
    assert(pending < m->collections_len && catalog_is_pending(m->collections[pending]));
    struct catalog_collection *c = catalog_map_change(m, pending);
    TRY_ALLOC(c);
    TRY(catalog_set_text(&c->name, name));
    (void)take_out(m, pending);
    catalog_map_revise(m, c);
    if (catalog_map_find(m, name) != NULL) {
        catalog_collection_unref(take_out(m, catalog_map_place(m, name)));
    }
    return put_in(m, c); /* there is room: one was taken out */
}

enum shoal_err catalog_map_copy_collections(struct catalog_map *m, const struct catalog_map *from)
{
    assert(m->collections_len == 0 && m->beds == NULL);
    TRY(ARRAY_RESERVE(NULL, m->collections, 0, &m->collections_cap, from->collections_len + 1));
    TRY(ARRAY_RESERVE(NULL, m->active, 0, &m->active_cap, from->active_len + 1));
    m->collections_len = from->collections_len;
    if (m->collections_len > 0) {
        memcpy(m->collections, from->collections, m->collections_len * sizeof(*m->collections));
    }
    for (; m->active_len < from->active_len; m->active_len++) {
        m->active[m->active_len] = from->active[m->active_len];
        catalog_collection_ref(m->collections[m->active[m->active_len]]);
    }
    catalog_beds_ref(from->beds);
    m->beds = from->beds;
    memcpy(m->changed_beds, from->changed_beds, sizeof(m->changed_beds));
    m->collections_sum = from->collections_sum;
    return SHOAL_OK;
}

size_t catalog_map_count_awake(const struct catalog_map *m)
{
    size_t count = 0;
    for (size_t i = 0; i < m->active_len; i++) {
        count += !catalog_is_asleep(m->collections[m->active[i]]);
    }
    return count;
}

enum shoal_err catalog_map_check_reserve(const struct catalog_map *m, struct errbuf *why)
{
    return m->cluster_version < CLUSTER_0_7 || m->text_len < CATALOG_TEXT_MAX - WAKING_RESERVE_BYTES
               ? SHOAL_OK
               : err_set(why, SHOAL_EFULL,
                         "the catalog has no room for the settings of another collection: delete "
                         "collections, or some of their metadata");
}

enum shoal_err catalog_map_copy(const struct catalog_map *m, struct catalog_map **out)
{
    *out = NULL;
    SCOPED(catalog_map_unref) struct catalog_map *copy = NULL;
    TRY(catalog_map_new(&copy));
    copy->cluster = m->cluster;
    copy->epoch = m->epoch;
    copy->cluster_version = m->cluster_version;
    copy->expelled_len = m->expelled_len;
    memcpy(copy->expelled, m->expelled, sizeof(copy->expelled));
    copy->next_shard = m->next_shard;
    copy->next_node = m->next_node;
    copy->text_len = m->text_len;
    for (size_t i = 0; i < m->nodes_len; i++) {
        const struct catalog_node *n = &m->nodes[i];
        TRY(catalog_map_add_node(copy, n, slice_from_str(n->name), slice_from_str(n->identity),
                                 slice_from_str(n->url)));
    }
    TRY(CATALOG_COPY_LIST(copy, m, steps));
    TRY(CATALOG_COPY_LIST(copy, m, discarded));
    TRY(CATALOG_COPY_LIST(copy, m, fences));
    TRY(catalog_group_copy(&copy->group, &m->group));
    TRY(catalog_done_copy(copy, m));
    TRY(catalog_tenants_copy(copy, m));
    TRY(catalog_records_copy(copy, m));
    catalog_ledger_share(copy, m);
    TRY(catalog_map_copy_collections(copy, m));
    for (size_t i = 0; i < m->aliases_len; i++) {
        TRY(catalog_aliases_set(copy, slice_from_str(m->aliases[i].name),
                                slice_from_str(m->aliases[i].collection)));
    }
    *out = TAKE(copy);
    return SHOAL_OK;
}

/* --- checking ------------------------------------------------------------------------------- */

/* Returns what is wrong with the shard, or NULL. */
static const char *find_flaw(const struct catalog_map *m, const struct catalog_shard *shard)
{
    bool some_stay = false;
    for (size_t i = 0; i < shard->replicas_len; i++) {
        const struct catalog_replica *r = &shard->replicas[i];
        if (catalog_map_node(m, r->node) == NULL) {
            return "a replica on no node";
        }
        for (size_t before = 0; before < i; before++) {
            if (shard->replicas[before].member == r->member) {
                return "a member twice";
            }
        }
        some_stay = some_stay || !r->leaves;
    }
    return some_stay ? NULL : "no replica that stays";
}

enum shoal_err catalog_map_check(const struct catalog_map *m, enum catalog_scope scope,
                                 enum shoal_err rc, struct errbuf *why)
{
    bool some_stay = m->nodes_len == 0;
    for (size_t i = 0; i < m->nodes_len; i++) {
        some_stay = some_stay || !m->nodes[i].leaves;
    }
    if (!some_stay) {
        return err_set(why, rc, "the catalog would have no node that stays");
    }
    for (size_t i = 0; i < m->active_len; i++) {
        const struct catalog_collection *c = m->collections[m->active[i]];
        for (size_t s = 0; s < c->shards_len && (scope == CATALOG_WHOLE || c->text == NULL); s++) {
            const char *flaw = find_flaw(m, &c->shards[s]);
            if (flaw != NULL) {
                return err_set(why, rc, "shard %zu of `%s` would have %s", s, c->name, flaw);
            }
        }
    }
    return SHOAL_OK;
}

/* --- comparing ------------------------------------------------------------------------------ */

/* Below 0: only `was` has the next name; above: only `is`. */
static int next_of_both(const struct catalog_map *was, size_t w, const struct catalog_map *is,
                        size_t i)
{
    if (w == was->collections_len || i == is->collections_len) {
        return w == was->collections_len ? 1 : -1;
    }
    return slice_compare(slice_from_str(was->collections[w]->name),
                         slice_from_str(is->collections[i]->name));
}

enum shoal_err catalog_map_compare(const struct catalog_map *was, const struct catalog_map *is,
                                   catalog_change_fn *each, void *arg, struct errbuf *why)
{
    size_t w = 0;
    size_t i = 0;
    while (w < was->collections_len || i < is->collections_len) {
        if (w < was->collections_len && i < is->collections_len &&
            was->collections[w] == is->collections[i]) {
            w++;
            i++;
            continue;
        }
        const int order = next_of_both(was, w, is, i);
        const enum shoal_err rc = each(arg, order <= 0 ? was->collections[w] : NULL,
                                       order >= 0 ? is->collections[i] : NULL, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        w += order <= 0;
        i += order >= 0;
    }
    return SHOAL_OK;
}

/* A catalog_change_fn; arg: the new map. */
static enum shoal_err share_collection(void *arg, struct catalog_collection *was,
                                       struct catalog_collection *is, struct errbuf *why)
{
    struct catalog_map *m = arg;
    (void)why;
    if (was != NULL && is != NULL && was->revision == is->revision && !catalog_is_asleep(is)) {
        catalog_collection_ref(was);
        m->collections[catalog_map_place(m, slice_from_str(is->name))] = was;
        catalog_collection_unref(is);
    }
    return SHOAL_OK;
}

void catalog_map_share(struct catalog_map *m, const struct catalog_map *older)
{
    (void)catalog_map_compare(older, m, share_collection, m, NULL); /* it cannot fail */
}
