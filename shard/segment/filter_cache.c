#include "shard/segment/filter_cache.h"

#include "base/hash.h"

#include <string.h>

#define SAMPLED_BYTES 64

static void clear(struct cached_filter *e)
{
    bits_unref(e->by_ordinal);
    bits_unref(e->by_row);
    e->by_ordinal = e->by_row = NULL;
}

void filter_cache_release(struct filter_cache *c)
{
    for (size_t i = 0; i < FILTER_CACHE_ENTRIES; i++) {
        clear(&c->entries[i]);
    }
}

/* Returns false without memory. The map comes from a file, so its entries are checked. */
static bool fill(struct cached_filter *e, const struct index_filter *f, uint32_t rows)
{
    clear(e);
    e->by_ordinal = bits_new(f->bits_len, false);
    e->by_row = bits_new(rows, false);
    if (e->by_ordinal == NULL || e->by_row == NULL) {
        clear(e);
        return false;
    }
    memcpy(e->by_ordinal->bytes, f->allowed, (f->bits_len + 7) / 8);
    e->allowed_len = 0;
    for (size_t at = 0; at < f->bits_len; at += 8) {
        for (unsigned byte = f->allowed[at / 8]; byte != 0; byte &= byte - 1) {
            const size_t bit = at + (size_t)__builtin_ctz(byte);
            if (bit < f->bits_len && f->row_of[bit] < rows) {
                e->allowed_len += !bits_get(e->by_row, f->row_of[bit]);
                bits_set(e->by_row, f->row_of[bit]);
            }
        }
    }
    return true;
}

/* Filters often have equally many matches, so some bytes from all over the bitmap choose too. */
static struct cached_filter *entry_of(struct filter_cache *c, const struct index_filter *f)
{
    uint8_t sample[SAMPLED_BYTES];
    const size_t step = f->bits_len / 8 / SAMPLED_BYTES;
    for (size_t i = 0; i < SAMPLED_BYTES; i++) {
        sample[i] = f->allowed[i * step];
    }
    return &c->entries[hash64_seeded(sample, sizeof(sample), f->allowed_len) %
                       FILTER_CACHE_ENTRIES];
}

struct bits *filter_cache_reorder(struct filter_cache *c, struct index_filter *f, uint32_t rows)
{
    const size_t bytes = (f->bits_len + 7) / 8;
    if (f->listed != NULL || f->row_of == NULL || rows < FILTER_CACHE_ROWS_MIN ||
        f->allowed_len == f->bits_len) {
        return NULL;
    }
    struct cached_filter *e = entry_of(c, f);
    if (atomic_exchange(&e->is_locked, true)) {
        return NULL;
    }
    bool is_kept = e->by_row != NULL && memcmp(e->by_ordinal->bytes, f->allowed, bytes) == 0;
    const uint64_t hash = is_kept ? 0 : hash64(f->allowed, bytes);
    is_kept = is_kept || (hash == e->missed && fill(e, f, rows));
    e->missed = hash;
    struct bits *kept = is_kept ? bits_ref(e->by_row) : NULL;
    if (kept != NULL) {
        *f = (struct index_filter){ .allowed = kept->bytes, .allowed_len = e->allowed_len };
    }
    atomic_store(&e->is_locked, false);
    return kept;
}
