#include "index/ivf/ivf_sweep.h"

#include "base/mem.h"
#include "index/filter.h"
#include "index/ivf/ivf_ranking.h"
#include "index/kernel/row_prefetch.h"

#include <string.h>

/* A row may be nearer than its sketch says by so many errors. It has no second chance as a guest.
 */
#define ERRORS_AWAY 2.0F
#define ROWS_AT_ONCE 256

struct sweep {
    struct ivf_sift *sift;
    struct index_filter filter; /* by rows, without a map */
    /* The lists that are sifted, and the keys of their centroids. */
    uint32_t *lists;
    float *keys;
    size_t lists_len;
};

/* `bits` has room for a bit for each row. */
static struct index_filter filter_by_rows(const struct index_filter *f, size_t rows, uint8_t *bits)
{
    struct filter_cursor cursor;
    uint32_t ids[ROWS_AT_ONCE];
    memset(bits, 0, (rows + 7) / 8);
    filter_cursor_init(&cursor, f, rows);
    for (size_t len = 0; (len = filter_cursor_next(&cursor, ids, ROWS_AT_ONCE)) > 0;) {
        for (size_t i = 0; i < len; i++) {
            bits[ids[i] / 8] |= (uint8_t)(1U << ids[i] % 8);
        }
    }
    return (struct index_filter){ .allowed = bits, .allowed_len = f->allowed_len };
}

/* Returns a bit for each allowed row of the list among the 64 from `at` on, a multiple of 8. */
static inline uint64_t allowed_word(const struct sweep *w, struct ivf_list list, size_t at)
{
    const uint64_t word = filter_word(w->filter.allowed, at, w->sift->ivf->rows);
    const uint64_t before = at < list.begin ? (UINT64_C(1) << (list.begin - at)) - 1 : 0;
    const uint64_t behind = list.end - at < 64 ? UINT64_MAX << (list.end - at) : 0;
    return word & ~before & ~behind;
}

/* A sift reads whole blocks, and the code of the centroid. */
static bool is_worth_sifting(struct ivf_list list, size_t allowed)
{
    return code__round_up(list.end - list.begin, PQ_BLOCK) + SKETCHES_PER_CODE <
           allowed * SKETCHES_PER_CODE;
}

/* Notes the list to be sifted, or compares its allowed rows at once. */
static void take_list(struct sweep *w, uint32_t number)
{
    const struct ivf *ivf = w->sift->ivf;
    const struct ivf_list list = ivf_list_of(ivf->begins, ivf->rows, number);
    const size_t first = (size_t)list.begin / 8 * 8;
    size_t allowed = 0;
    for (size_t at = first; at < list.end; at += 64) {
        allowed += (size_t)__builtin_popcountll(allowed_word(w, list, at));
    }
    if (is_worth_sifting(list, allowed)) {
        w->lists[w->lists_len++] = number;
        return;
    }
    for (size_t at = first; at < list.end && allowed > 0; at += 64) {
        for (uint64_t word = allowed_word(w, list, at); word != 0; word &= word - 1) {
            ivf_sift_row(w->sift, (uint32_t)at + (uint32_t)__builtin_ctzll(word));
        }
    }
}

static void sift_lists(const struct sweep *w, struct code_query *query)
{
    struct ivf_sift *sift = w->sift;
    const struct codes *c = &sift->ivf->centroids;
    list_ranking_prepare(c, sift->space, query);
    c->kernel->gather(query, c->rows, c->row_len, c->dim, w->lists, w->lists_len, w->keys);
    sift->filter = &w->filter;
    sift->by_sketches = true;
    sift->skips_guests = true;
    sift->query.errors_away = ERRORS_AWAY;
    for (size_t i = 0; i < w->lists_len; i++) {
        const struct near list = { .key = w->keys[i], .row = w->lists[i] };
        const struct near next = { .row = w->lists[i + 1 < w->lists_len ? i + 1 : i] };
        (void)ivf_sift_list(sift, &list, &next);
    }
    sift->filter = NULL;
}

enum shoal_err ivf_sweep(struct ivf_sift *sift, struct errbuf *why)
{
    const struct ivf *ivf = sift->ivf;
    const struct codes *c = &ivf->centroids;
    const size_t query_len = code__round_up(c->ops->query_len(c->dim), CACHE_LINE);
    const size_t lists_len = ivf->lists * sizeof(uint32_t);
    const size_t keys_len = ivf->lists * sizeof(float);
    const bool has_map = sift->filter->bit_of != NULL;
    char *room = mem_aligned(query_len + lists_len + keys_len + (has_map ? ivf->rows / 8 + 1 : 0));
    if (room == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a search");
    }
    uint8_t *bits = (uint8_t *)room + query_len + lists_len + keys_len;
    struct sweep w = {
        .sift = sift,
        .filter = has_map ? filter_by_rows(sift->filter, ivf->rows, bits) : *sift->filter,
        .lists = (void *)(room + query_len),
        .keys = (void *)(room + query_len + lists_len),
    };
    for (uint32_t number = 0; number < ivf->lists; number++) {
        take_list(&w, number);
    }
    sift_lists(&w, (void *)room);
    mem_free(room);
    return SHOAL_OK;
}
