#include "server/backup/sleep_index.h"

#include "base/array.h"
#include "base/hash.h"
#include "base/json/json_members.h"
#include "base/pool_each.h"
#include "server/backup/store_json.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define FORMAT "shoal-sleeping"
#define VERSION_OF_LIST 1u /* also of a page */
#define VERSION_OF_SPLIT 2u
/* A page has fewer than the first number even if as many collections sleep as may. */
#define SPLIT_ABOVE 512u
#define JOIN_BELOW 128u

const char *const sleep_copy_states[] = { "asleep", "woken", "stray", "removing", NULL };

enum shoal_err sleep_index_add(struct sleep_index *index, struct sleep_copy copy)
{
    copy.name = arena_strndup(index->arena, copy.name, strlen(copy.name));
    TRY_ALLOC(copy.name);
    TRY_ALLOC(copy.aliases);
    index->objects.arena = index->arena;
    TRY(hash_map_reserve(&index->objects, 1));
    hash_map_add(&index->objects, copy.object, index->len);
    return ARRAY_PUSH(index->arena, index->list, index->len, &index->cap, copy);
}

struct sleep_copy *sleep_index_find(const struct sleep_index *index, uint64_t cluster,
                                    uint64_t object)
{
    for (struct hash_cursor c = hash_map_find(&index->objects, object); hash_map_next(&c);) {
        const size_t i = c.position;
        if (i < index->len && index->list[i].object == object &&
            index->list[i].cluster == cluster) {
            return &index->list[i];
        }
    }
    return NULL;
}

bool sleep_index_keeps(const struct sleep_index *index, uint64_t object)
{
    for (struct hash_cursor c = hash_map_find(&index->objects, object); hash_map_next(&c);) {
        const size_t i = c.position;
        if (i < index->len && index->list[i].object == object &&
            index->list[i].state != COPY_REMOVING) {
            return true;
        }
    }
    return false;
}

void backups_name_copy(uint64_t object, char out[BACKUP_NAME_MAX])
{
    (void)snprintf(out, BACKUP_NAME_MAX, SLEEP_COPY_PREFIX "%016" PRIx64, object);
}

bool sleep_copy_is_called(const struct sleep_copy *copy, struct slice name)
{
    char by_object[BACKUP_NAME_MAX];
    char by_cluster[BACKUP_NAME_MAX];
    backups_name_copy(copy->object, by_object);
    backups_name_copy(copy->cluster, by_cluster);
    return copy->state != COPY_REMOVING &&
           (slice_is(name, by_object) || slice_is(name, by_cluster));
}

const char *sleep_copy_aliases(const struct catalog_map *m, const char *collection,
                               struct arena *arena)
{
    struct buf text;
    struct json_writer w;
    struct slice kept;
    buf_init(&text, BACKUP_OBJECT_MAX);
    json_writer_init(&w, &text);
    json_begin_array(&w);
    for (size_t i = 0; i < m->aliases_len; i++) {
        if (strcmp(m->aliases[i].collection, collection) == 0) {
            json_put_str(&w, m->aliases[i].name);
        }
    }
    json_end_array(&w);
    return buf_keep(&text, arena, &kept) == SHOAL_OK ? kept.data : NULL;
}

/* --- an object -------------------------------------------------------------------------------- */

static void write_aliases(struct json_writer *w, const void *text)
{
    json_put_raw(w, slice_from_str(*(const char *const *)text));
}

static enum shoal_err take_aliases(struct json_reader *r, struct json_value v, void *text)
{
    struct slice kept;
    TRY(json_kind(v) == JSON_ARRAY ? json_keep(r, v, &kept) : SHOAL_EINVAL);
    *(const char **)text = kept.data;
    return SHOAL_OK;
}

static bool has_woken(const void *copy)
{
    return ((const struct sleep_copy *)copy)->state == COPY_WOKEN;
}

static const struct json_type aliases_type = { .write = write_aliases, .take = take_aliases };
static const struct json_type state_type = { JSON_WORD_TYPE(sleep_copy_states) };
#define FIELD(key, member) JSON_FIELD(key, struct sleep_copy, member)
#define FIELD_AS(key, member, type) JSON_FIELD_AS(key, struct sleep_copy, member, type)
static const struct json_key copy_keys[] = {
    { FIELD("name", name), .required = true, .min = 1, .max = CATALOG_NAME_MAX },
    { FIELD_AS("object", object, store_hex_type), .required = true },
    { FIELD_AS("cluster", cluster, store_hex_type), .required = true },
    { FIELD_AS("state", state, state_type), .required = true },
    { FIELD("detached", is_detached) },
    { FIELD("encrypted", is_encrypted), .if_empty = JSON_LEFT_OUT },
    { FIELD("slept_ms", slept_ms), .required = true },
    { FIELD("points", points) },
    { FIELD("bytes", bytes) },
    { FIELD("sha256", sha256), .required = true, .min = 1 },
    { FIELD_AS("aliases", aliases, aliases_type), .required = true },
    { FIELD("epoch", epoch), .if_empty = JSON_LEFT_OUT, .is_there = has_woken },
    { FIELD("first_shard", first_shard), .if_empty = JSON_LEFT_OUT, .is_there = has_woken },
};
static const struct json_type copy_type = { JSON_OBJECT_TYPE(struct sleep_copy, copy_keys) };

/* sleeping.json or a page. */
struct stored_list {
    uint64_t version;
    uint64_t owner; /* 0 in a page */
    struct sleep_copy *list;
    size_t len;
};

static const struct json_key list_keys[] = {
    { JSON_FIELD_AS("owner", struct stored_list, owner, store_hex_type), .required = true },
    { JSON_FIELD_LIST("collections", struct stored_list, list, len, copy_type), .required = true },
};
static const struct json_type list_type = { JSON_OBJECT_TYPE(struct stored_list, list_keys) };

static enum shoal_err decode_list(struct slice text, struct arena *arena, struct stored_list *out,
                                  struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    TRY(json_parse(text, &doc, why));
    const struct json_value root = json_root(doc);
    const uint64_t version = json_u64_or(root, "version", 0);
    if (!json_has_string(root, "format", FORMAT)) {
        return SHOAL_ECORRUPT;
    }
    if (version > VERSION_OF_SPLIT) {
        return err_set(why, SHOAL_EUNSUPPORTED, SLEEP_INDEX " was written by a later version");
    }
    const enum shoal_err rc = json_decode(&list_type, root, arena, out, why);
    out->version = version;
    return rc == SHOAL_EPROTO ? SHOAL_ECORRUPT : rc;
}

static enum shoal_err encode_list(const struct stored_list *l, struct buf *out)
{
    return json_build(out, JSON_KVS(KV("format", FORMAT), KV("version", l->version),
                                    KV_AS("owner", &l->owner, store_hex_type),
                                    KV_LIST("collections", l->list, l->len, copy_type)));
}

static enum shoal_err add_all(struct sleep_index *index, const struct stored_list *l)
{
    for (size_t i = 0; i < l->len; i++) {
        TRY(sleep_index_add(index, l->list[i]));
    }
    return SHOAL_OK;
}

static bool is_loss(enum shoal_err rc)
{
    return rc == SHOAL_ENOTFOUND || rc == SHOAL_EPARSE || rc == SHOAL_ECORRUPT;
}

/* --- calls for many pages --------------------------------------------------------------------- */

size_t sleep_page_of(const char *collection)
{
    return hash64(collection, strlen(collection)) % SLEEP_PAGES;
}

void sleep_page_name(size_t page, char out[SLEEP_PAGE_NAME_MAX])
{
    (void)snprintf(out, SLEEP_PAGE_NAME_MAX, "sleepers/%02zx.json", page);
}

enum page_call { PAGE_GET, PAGE_PUT, PAGE_REMOVE };

struct page_calls {
    struct backup_store *store;
    enum page_call call;
    size_t len;
    size_t pages[SLEEP_PAGES];
    struct buf texts[SLEEP_PAGES]; /* That of a lost page stays empty. */
    atomic_bool has_failed;
    struct errbuf failure; /* the first one's, who sets has_failed */
};

static void page_calls_release(struct page_calls *c)
{
    for (size_t i = 0; i < c->len; i++) {
        buf_release(&c->texts[i]);
    }
}
SCOPE_VALUE(struct page_calls, page_calls_release);

static void add_call(struct page_calls *c, size_t page, struct buf text)
{
    c->pages[c->len] = page;
    c->texts[c->len++] = text;
}

static bool call_one(void *arg, size_t i, unsigned worker)
{
    struct page_calls *c = arg;
    struct backup_store *store = c->store;
    struct errbuf why = {};
    char name[SLEEP_PAGE_NAME_MAX];
    enum shoal_err rc = SHOAL_OK;
    (void)worker;
    sleep_page_name(c->pages[i], name);
    switch (c->call) {
    case PAGE_GET:
        rc = store->ops->get(store, name, &c->texts[i], &why);
        if (is_loss(rc)) {
            buf_reset(&c->texts[i]);
            rc = SHOAL_OK;
        }
        break;
    case PAGE_PUT: rc = store->ops->put(store, name, buf_slice(&c->texts[i]), &why); break;
    case PAGE_REMOVE: rc = store->ops->remove(store, name, &why); break;
    }
    if (rc != SHOAL_OK && !atomic_exchange(&c->has_failed, true)) {
        (void)err_set(&c->failure, rc, "%s", err_why(&why, rc));
    }
    return rc == SHOAL_OK;
}

static enum shoal_err call_all(struct page_calls *c, struct errbuf *why)
{
    const struct pool_config config = { .name = "sleepers",
                                        .threads_len = BACKUP_CALLS_MAX - 1,
                                        .queue_len_max = BACKUP_CALLS_MAX };
    struct pool *pool = NULL; /* Few pages are not worth threads. */
    TRY(c->len > BACKUP_CALLS_MAX ? pool_new(&config, &pool, why) : SHOAL_OK);
    pool_each(pool, config.threads_len, c->len, call_one, c);
    pool_free(pool);
    return c->failure.code == SHOAL_OK ? SHOAL_OK : err_pass(why, &c->failure);
}

/* --- loading ---------------------------------------------------------------------------------- */

static enum shoal_err read_head(struct backup_store *store, struct arena *arena,
                                struct stored_list *out, struct errbuf *why)
{
    SCOPED(buf_release) struct buf text = buf_make(BACKUP_OBJECT_MAX);
    TRY(store->ops->get(store, SLEEP_INDEX, &text, why));
    return decode_list(buf_slice(&text), arena, out, why);
}

static enum shoal_err load_head(struct backup_store *store, struct arena *arena,
                                struct sleep_index *out, struct errbuf *why)
{
    struct stored_list head = {};
    const enum shoal_err rc = read_head(store, arena, &head, why);
    *out = (struct sleep_index){ .arena = arena };
    if (is_loss(rc)) {
        out->is_damaged = rc != SHOAL_ENOTFOUND;
        err_clear(why);
        return SHOAL_OK;
    }
    TRY(rc);
    out->owner = out->stored_owner = head.owner;
    out->is_split = head.version == VERSION_OF_SPLIT;
    return add_all(out, &head);
}

static enum shoal_err take_page(struct sleep_index *index, size_t page, struct slice text,
                                struct errbuf *why)
{
    struct stored_list stored = {};
    const enum shoal_err rc = text.len == 0 ? SHOAL_ECORRUPT
                                            : decode_list(text, index->arena, &stored, why);
    bool is_sound = !is_loss(rc);
    TRY(is_sound ? rc : SHOAL_OK);
    for (size_t i = 0; is_sound && i < stored.len; i++) {
        is_sound = sleep_page_of(stored.list[i].name) == page;
    }
    index->loaded.has[page] = true;
    if (!is_sound) {
        index->is_damaged = true;
        err_clear(why);
        return SHOAL_OK;
    }
    index->sums[page] = hash64(text.data, text.len);
    return add_all(index, &stored);
}

/* NULL stands for all pages. */
static enum shoal_err load_once(struct backup_store *store, const struct sleep_pages *pages,
                                struct arena *arena, struct sleep_index *out, struct errbuf *why)
{
    SCOPED(page_calls_release) struct page_calls gets = { .store = store, .call = PAGE_GET };
    TRY(load_head(store, arena, out, why));
    for (size_t page = 0; out->is_split && page < SLEEP_PAGES; page++) {
        if (pages == NULL || pages->has[page]) {
            add_call(&gets, page, buf_make(BACKUP_OBJECT_MAX));
        }
    }
    out->is_partial = out->is_split && gets.len < SLEEP_PAGES;
    TRY(call_all(&gets, why));
    for (size_t i = 0; i < gets.len; i++) {
        TRY(take_page(out, gets.pages[i], buf_slice(&gets.texts[i]), why));
        buf_release(&gets.texts[i]);
        gets.texts[i] = buf_make(0);
    }
    return SHOAL_OK;
}

enum shoal_err sleep_index_load_pages(struct backup_store *store, const struct sleep_pages *pages,
                                      struct arena *arena, struct sleep_index *out,
                                      struct errbuf *why)
{
    struct sleep_index now;
    TRY(load_once(store, pages, arena, out, why));
    if (out->is_split && out->is_damaged) { /* The pages may have been joined meanwhile. */
        TRY(load_head(store, arena, &now, why));
        *out = now.is_split ? *out : now;
    }
    return SHOAL_OK;
}

enum shoal_err sleep_index_load(struct backup_store *store, struct arena *arena,
                                struct sleep_index *out, struct errbuf *why)
{
    return sleep_index_load_pages(store, NULL, arena, out, why);
}

const char *sleep_index_damage(const struct sleep_index *index)
{
    return index->is_split ? "a page in sleepers/" : SLEEP_INDEX;
}

/* --- saving ----------------------------------------------------------------------------------- */

static enum shoal_err save_head(struct sleep_index *index, bool is_split,
                                struct backup_store *store, struct errbuf *why)
{
    SCOPED(buf_release) struct buf text = buf_make(BACKUP_OBJECT_MAX);
    const struct stored_list head = { .version = is_split ? VERSION_OF_SPLIT : VERSION_OF_LIST,
                                      .owner = index->owner,
                                      .list = index->list,
                                      .len = is_split ? 0 : index->len };
    TRY(encode_list(&head, &text));
    TRY(is_split || index->len > 0 ? store->ops->put(store, SLEEP_INDEX, buf_slice(&text), why)
                                   : store->ops->remove(store, SLEEP_INDEX, why));
    index->is_split = is_split;
    index->stored_owner = index->owner;
    return SHOAL_OK;
}

/* Sorts the entries into their pages, and keeps their order within each. */
static enum shoal_err sort_into_pages(const struct sleep_index *index, struct arena *arena,
                                      struct stored_list pages[SLEEP_PAGES])
{
    for (size_t i = 0; i < index->len; i++) {
        pages[sleep_page_of(index->list[i].name)].len++;
    }
    for (size_t page = 0; page < SLEEP_PAGES; page++) {
        pages[page].version = VERSION_OF_LIST;
        pages[page].list = arena_array(arena, pages[page].len + 1, sizeof(*index->list));
        TRY_ALLOC(pages[page].list);
        pages[page].len = 0;
    }
    for (size_t i = 0; i < index->len; i++) {
        struct stored_list *page = &pages[sleep_page_of(index->list[i].name)];
        page->list[page->len++] = index->list[i];
    }
    return SHOAL_OK;
}

static enum shoal_err save_pages(struct sleep_index *index, struct backup_store *store,
                                 struct errbuf *why)
{
    SCOPED(page_calls_release) struct page_calls puts = { .store = store, .call = PAGE_PUT };
    SCOPED(arena_release) struct arena arena = arena_make(BACKUP_ARENA_MAX);
    struct stored_list pages[SLEEP_PAGES] = {};
    TRY(sort_into_pages(index, &arena, pages));
    for (size_t page = 0; page < SLEEP_PAGES; page++) {
        SCOPED(buf_release) struct buf text = buf_make(BACKUP_OBJECT_MAX);
        if (index->is_partial && !index->loaded.has[page]) {
            TRY(pages[page].len == 0 ? SHOAL_OK
                                     : err_set(why, SHOAL_EINVAL, "the page of `%s` was not read",
                                               pages[page].list[0].name));
            continue;
        }
        if (index->is_split && index->is_damaged && index->sums[page] == 0 &&
            pages[page].len == 0) {
            continue;
        }
        TRY(encode_list(&pages[page], &text));
        if (!index->is_split || hash64(text.data, text.len) != index->sums[page]) {
            index->sums[page] = 0; /* A call that fails may have written it all the same. */
            add_call(&puts, page, text);
            text = buf_make(0);
        }
    }
    TRY(call_all(&puts, why));
    for (size_t i = 0; i < puts.len; i++) {
        index->sums[puts.pages[i]] = hash64(puts.texts[i].data, puts.texts[i].len);
    }
    return SHOAL_OK;
}

enum shoal_err sleep_index_save(struct sleep_index *index, struct backup_store *store,
                                struct errbuf *why)
{
    if (!index->is_split) {
        return save_head(index, false, store, why);
    }
    TRY(save_pages(index, store, why));
    return index->owner == index->stored_owner ? SHOAL_OK : save_head(index, true, store, why);
}

bool sleep_index_is_misshapen(const struct sleep_index *index)
{
    return index->is_split ? !index->is_partial && index->len < JOIN_BELOW
                           : index->len > SPLIT_ABOVE;
}

enum shoal_err sleep_index_reshape(struct sleep_index *index, struct backup_store *store,
                                   struct errbuf *why)
{
    SCOPED(page_calls_release) struct page_calls removals = { .store = store, .call = PAGE_REMOVE };
    if (!index->is_split) {
        TRY(save_pages(index, store, why));
        return save_head(index, true, store, why);
    }
    TRY(save_head(index, false, store, why));
    for (size_t page = 0; page < SLEEP_PAGES; page++) {
        add_call(&removals, page, buf_make(0));
    }
    return call_all(&removals, why);
}
