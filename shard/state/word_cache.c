#include "shard/state/word_cache.h"

#include "base/mem.h"

#define BUCKETS_MIN 64U

struct word_entry {
    struct word_list list; /* It comes first, so that a list leads to its entry. */
    struct word_key key;
    uint64_t changed;
    _Atomic uint32_t refs;
    struct word_entry *next; /* in its bucket */
    struct word_entry *newer, *older;
};

void word_cache_init(struct word_cache *c)
{
    *c = (struct word_cache){ .len = 0 };
    mutex_init(&c->lock);
}

void word_cache_unref(struct word_list *list)
{
    struct word_entry *e = (struct word_entry *)list;
    if (e != NULL && atomic_fetch_sub(&e->refs, 1) == 1) {
        word_list_release(&e->list);
        mem_free(e);
    }
}

void word_cache_release(struct word_cache *c)
{
    for (struct word_entry *e = c->newest; e != NULL;) {
        struct word_entry *older = e->older;
        word_cache_unref(&e->list);
        e = older;
    }
    mem_free((void *)c->buckets);
    mutex_release(&c->lock);
}

void word_cache_note(struct word_cache *c, uint64_t row, uint64_t index)
{
    atomic_store(&c->changed[(row >> ROWS_BLOCK_BITS) % WORD_CACHE_BLOCKS], index);
}

/* --- the table, under the lock ---------------------------------------------------------------- */

/* Returns the link that leads to the key's entry, or the empty one at the end of its bucket. A code
 * is a hash already. The blocks of a word get neighbouring buckets. */
static struct word_entry **link_of(const struct word_cache *c, const struct word_key *key)
{
    const uint64_t hash = (key->code >> 16) + (uint64_t)key->field * 0x9e3779b1U + key->block;
    struct word_entry **link = &c->buckets[hash & (c->buckets_len - 1)];
    while (*link != NULL && ((*link)->key.code != key->code || (*link)->key.block != key->block ||
                             (*link)->key.field != key->field)) {
        link = &(*link)->next;
    }
    return link;
}

static void leave_order(struct word_cache *c, const struct word_entry *e)
{
    *(e->newer != NULL ? &e->newer->older : &c->newest) = e->older;
    *(e->older != NULL ? &e->older->newer : &c->oldest) = e->newer;
}

static void make_newest(struct word_cache *c, struct word_entry *e)
{
    e->newer = NULL;
    e->older = c->newest;
    *(c->newest != NULL ? &c->newest->newer : &c->oldest) = e;
    c->newest = e;
}

static size_t bytes_of(const struct word_entry *e)
{
    return sizeof(*e) + 2 * sizeof(struct word_entry *) + e->list.bytes;
}

static void drop(struct word_cache *c, const struct word_key *key)
{
    struct word_entry **link = link_of(c, key);
    struct word_entry *e = *link;
    if (e != NULL) {
        *link = e->next;
        leave_order(c, e);
        c->len--;
        c->bytes -= bytes_of(e);
        word_cache_unref(&e->list);
    }
}

static bool make_room(struct word_cache *c)
{
    if (c->len < c->buckets_len) {
        return true;
    }
    const size_t len = c->buckets_len == 0 ? BUCKETS_MIN : c->buckets_len * 2;
    struct word_entry **buckets = (struct word_entry **)mem_calloc(len,
                                                                   sizeof(struct word_entry *));
    if (buckets == NULL) {
        return false;
    }
    mem_free((void *)c->buckets);
    c->buckets = buckets;
    c->buckets_len = len;
    for (struct word_entry *e = c->newest; e != NULL; e = e->older) {
        e->next = NULL;
        *link_of(c, &e->key) = e;
    }
    return true;
}

/* --- lookups ---------------------------------------------------------------------------------- */

static struct word_entry *find(struct word_cache *c, const struct word_key *key, uint64_t changed)
{
    mutex_lock(&c->lock);
    struct word_entry *e = c->len > 0 ? *link_of(c, key) : NULL;
    e = e != NULL && e->changed == changed ? e : NULL;
    if (e != NULL) {
        leave_order(c, e);
        make_newest(c, e);
        atomic_fetch_add(&e->refs, 1);
    }
    mutex_unlock(&c->lock);
    return e;
}

/* A list for which there is no room is only read again. */
static void keep(struct word_cache *c, struct word_entry *e, uint64_t bytes_max)
{
    mutex_lock(&c->lock);
    if (bytes_of(e) <= bytes_max && make_room(c)) {
        drop(c, &e->key);
        *link_of(c, &e->key) = e;
        make_newest(c, e);
        atomic_fetch_add(&e->refs, 1);
        c->len++;
        c->bytes += bytes_of(e);
    }
    while (c->bytes > bytes_max) {
        drop(c, &c->oldest->key);
    }
    mutex_unlock(&c->lock);
}

/* `lengths` NULL: they are what is asked for. */
static enum shoal_err get(struct word_source *r, const struct word_key *key,
                          const struct word_list *lengths, struct word_list **out,
                          struct errbuf *why)
{
    const uint64_t changed = atomic_load(&r->cache->changed[key->block % WORD_CACHE_BLOCKS]);
    const bool is_current = changed <= r->applied;
    struct word_entry *e = is_current ? find(r->cache, key, changed) : NULL;
    if (e != NULL) {
        *out = &e->list;
        return SHOAL_OK;
    }
    *out = NULL;
    e = mem_alloc(sizeof(*e));
    if (e == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for the list of a word");
    }
    *e = (struct word_entry){ .key = *key, .changed = changed, .refs = 1 };
    const uint64_t left = r->next_row - (key->block << ROWS_BLOCK_BITS);
    const uint32_t rows = left < ROWS_BLOCK ? (uint32_t)left : ROWS_BLOCK;
    const enum shoal_err rc = lengths == NULL
                                  ? word_list_read_lengths(&r->postings, key, rows, &e->list, why)
                                  : word_list_read(&r->postings, key, lengths, &e->list, why);
    if (rc != SHOAL_OK) {
        word_cache_unref(&e->list);
        return rc;
    }
    if (is_current) {
        keep(r->cache, e, r->points * WORD_CACHE_ROW_BYTES);
    }
    *out = &e->list;
    return SHOAL_OK;
}

enum shoal_err word_cache_lengths(struct word_source *r, uint64_t block, struct word_list **out,
                                  struct errbuf *why)
{
    const struct word_key key = { .code = WORD_LIST_LENGTHS, .block = block, .field = r->field };
    return get(r, &key, NULL, out, why);
}

enum shoal_err word_cache_word(struct word_source *r, uint64_t block, uint64_t code,
                               const struct word_list *lengths, struct word_list **out,
                               struct errbuf *why)
{
    const struct word_key key = { .code = code, .block = block, .field = r->field };
    return get(r, &key, lengths, out, why);
}
