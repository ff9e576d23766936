#include "shard/filter/range_cache.h"

#include "base/mem.h"

#include <assert.h>
#include <string.h>

void range_cache_init(struct range_cache *c)
{
    memset(c->entries, 0, sizeof(c->entries));
    c->bytes = 0;
    c->uses = 1; /* what small sets begin with */
    mutex_init(&c->lock);
}

static void drop(struct range_cache *c, struct range_entry *e)
{
    assert(c->bytes >= e->bytes);
    mem_free(e->blocks);
    c->bytes -= e->bytes;
    *e = (struct range_entry){ .used = 0 };
}

void range_cache_release(struct range_cache *c)
{
    for (size_t i = 0; i < RANGE_CACHE_ENTRIES; i++) {
        drop(c, &c->entries[i]);
    }
    mutex_release(&c->lock);
}

/* --- copies of sets --------------------------------------------------------------------------- */

static size_t data_bytes(const struct rows_block *b)
{
    const size_t bytes = b->dense ? ROWS_WORDS * sizeof(uint64_t) : b->len * sizeof(uint16_t);
    return (bytes + 7) / 8 * 8;
}

static size_t set_bytes(const struct rows_block *blocks, size_t len)
{
    size_t bytes = len * sizeof(*blocks);
    for (size_t i = 0; i < len; i++) {
        bytes += data_bytes(&blocks[i]);
    }
    return bytes;
}

/* Blocks, then what they hold, into one piece. */
static void copy_set(const struct rows_block *blocks, size_t len, struct rows_block *to)
{
    char *data = (char *)(to + len);
    for (size_t i = 0; i < len; i++) {
        const size_t bytes = blocks[i].dense ? ROWS_WORDS * sizeof(uint64_t)
                                             : blocks[i].len * sizeof(uint16_t);
        to[i] = blocks[i];
        to[i].data = data;
        memcpy(data, blocks[i].data, bytes);
        data += data_bytes(&blocks[i]);
    }
    assert((size_t)(data - (char *)to) == set_bytes(blocks, len));
}

/* --- entries ---------------------------------------------------------------------------------- */

static struct range_entry *find(struct range_cache *c, const struct range_key *key)
{
    assert(mutex_is_held(&c->lock));
    for (size_t i = 0; i < RANGE_CACHE_ENTRIES; i++) {
        const struct range_key *k = &c->entries[i].key;
        if (c->entries[i].used > 0 && k->low == key->low && k->high == key->high &&
            k->field == key->field && k->changed == key->changed) {
            return &c->entries[i];
        }
    }
    return NULL;
}

bool range_cache_get(struct range_cache *c, const struct range_key *key, struct arena *arena,
                     struct rows *out)
{
    bool got = false;
    mutex_lock(&c->lock);
    struct range_entry *e = find(c, key);
    if (e != NULL) {
        struct rows_block *copy = arena_alloc(arena, e->bytes);
        got = copy != NULL;
        if (got) {
            copy_set(e->blocks, e->len, copy);
            *out = (struct rows){ .blocks = copy, .len = e->len };
            e->used = ++c->uses;
        }
    }
    mutex_unlock(&c->lock);
    return got;
}

static struct range_entry *oldest(struct range_cache *c)
{
    assert(mutex_is_held(&c->lock));
    struct range_entry *e = &c->entries[0];
    for (size_t i = 1; i < RANGE_CACHE_ENTRIES; i++) {
        if (c->entries[i].used < e->used) {
            e = &c->entries[i];
        }
    }
    return e;
}

/* The used entry that was used the longest time ago. */
static struct range_entry *oldest_used(struct range_cache *c)
{
    struct range_entry *e = NULL;
    for (size_t i = 0; i < RANGE_CACHE_ENTRIES; i++) {
        if (c->entries[i].used > 0 && (e == NULL || c->entries[i].used < e->used)) {
            e = &c->entries[i];
        }
    }
    assert(e != NULL); /* the caller needs room, so some entry takes it */
    return e;
}

void range_cache_put(struct range_cache *c, const struct range_key *key, const struct rows *rows)
{
    assert(key->low <= key->high || key->field == RANGE_KEY_OF_LIST);
    const size_t bytes = set_bytes(rows->blocks, rows->len);
    if (rows->others || rows->len == 0 || bytes > RANGE_CACHE_BYTES_MAX / 4) {
        return;
    }
    struct rows_block *copy = mem_alloc(bytes);
    if (copy == NULL) {
        return;
    }
    const bool is_small = rows_count(rows) < RANGE_CACHE_SMALL_ROWS;
    copy_set(rows->blocks, rows->len, copy);
    mutex_lock(&c->lock);
    while (c->bytes + bytes > RANGE_CACHE_BYTES_MAX) {
        drop(c, oldest_used(c));
    }
    struct range_entry *e = find(c, key);
    e = e == NULL ? oldest(c) : e;
    drop(c, e);
    *e = (struct range_entry){ .key = *key,
                               .used = is_small ? 1 : ++c->uses,
                               .blocks = copy,
                               .len = rows->len,
                               .bytes = bytes };
    c->bytes += bytes;
    assert(c->bytes <= RANGE_CACHE_BYTES_MAX);
    mutex_unlock(&c->lock);
}
