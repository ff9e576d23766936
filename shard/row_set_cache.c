#include "shard/row_set_cache.h"

#include "base/hash.h"
#include "shard/filter/filter_lookup.h"
#include "shard/shard_private.h"

#define KEY_BYTES_MAX (128U << 10)

void row_set_cache_release(struct row_set_cache *c)
{
    for (size_t i = 0; i < ROW_SET_CACHE_ENTRIES; i++) {
        buf_release(&c->entries[i].key);
        row_set_release(&c->entries[i].rows);
    }
}

/* Returns the filter's entry, or NULL if the filter is not worth a key. */
static struct cached_rows *make_key(struct shard *s, const struct filter *f, uint32_t listed_max,
                                    const struct generation *g, struct buf *key)
{
    const uint64_t state[] = { listed_max,       g->applied,    g->points,      g->next_row,
                               g->growing_begin, g->chunks_len, g->segments_len };
    struct filter_ids ids;
    struct arena arena;
    struct slice json;
    if (g->points < ROW_SET_CACHE_POINTS_MIN || filter_candidates(f, &ids)) {
        return NULL;
    }
    (void)buf_append(key, state, sizeof(state));
    for (size_t i = 0; i < g->segments_len; i++) {
        (void)buf_append(key, &segment_info(g->segments[i].segment)->id, sizeof(uint64_t));
    }
    arena_init(&arena, KEY_BYTES_MAX);
    const bool is_made = filter_print(f, &arena, &json, NULL) == SHOAL_OK &&
                         buf_append_slice(key, json) == SHOAL_OK && key->failed == SHOAL_OK;
    const size_t at = is_made ? hash64(json.data, json.len) % ROW_SET_CACHE_ENTRIES : 0;
    arena_release(&arena);
    return is_made ? &s->row_sets.entries[at] : NULL;
}

static bool look_up(struct cached_rows *e, const struct buf *key, struct row_set *out)
{
    if (e == NULL || atomic_exchange(&e->is_locked, true)) {
        return false;
    }
    const bool is_kept = slice_equal(buf_slice(&e->key), buf_slice(key));
    if (is_kept) {
        *out = row_set_share(&e->rows);
    }
    atomic_store(&e->is_locked, false);
    return is_kept;
}

/* Exchanges the key for the entry's former one. */
static void keep(struct cached_rows *e, struct buf *key, const struct row_set *rows)
{
    if (e == NULL || atomic_exchange(&e->is_locked, true)) {
        return;
    }
    const struct buf former = e->key;
    e->key = *key;
    *key = former;
    row_set_release(&e->rows);
    e->rows = row_set_share(rows);
    atomic_store(&e->is_locked, false);
}

/* The cache keeps no results. So it takes only rows with an empty one, and a search is planned and
 * reported the same with and without it. */
static bool is_empty(const struct filter_result *r)
{
    return !r->is_lazy && r->tenants == 0 && r->trace.asked == 0 && r->trace.unindexed == 0;
}

enum shoal_err filter_rows_cached(struct shard *s, const struct filter *f,
                                  const struct filter_forms *forms, uint64_t deadline_ns,
                                  struct generation **g, struct row_set *out,
                                  struct filter_result *result, struct errbuf *why)
{
    const struct generation *of_key = *g;
    SCOPED(buf_release) struct buf key = buf_make(KEY_BYTES_MAX);
    struct cached_rows *e = make_key(s, f, forms->listed_max, *g, &key);
    *result = (struct filter_result){ .is_lazy = false };
    if (!look_up(e, &key, out)) {
        TRY(filter_rows(s, f, forms, deadline_ns, g, out, result, why));
        if (*g == of_key && is_empty(result)) {
            keep(e, &key, out);
        }
    }
    return SHOAL_OK;
}
