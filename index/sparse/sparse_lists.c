#include "index/sparse/sparse_lists.h"

#include "base/mem.h"
#include "base/order.h"
#include "index/sparse/sparse_format.h"

#include <inttypes.h>

bool sparse_lists_bytes_len(const struct sparse_lists *l, size_t *out)
{
    const size_t terms = l->terms_len;
    const size_t fixed = SPARSE_HEADER_LEN + (terms + 1) * sizeof(*l->data_begins) +
                         terms * sizeof(*l->terms) + terms * sizeof(*l->dfs) +
                         (terms + 1) * sizeof(*l->block_begins) +
                         (size_t)l->blocks_len * sizeof(*l->blocks);
    size_t data = 0;
    return size_mul((size_t)l->data_len, sizeof(*l->data), &data) && size_add(fixed, data, out);
}

void sparse_lists_lay_out(struct sparse_lists *l, const char *bytes)
{
    l->data_begins = (const void *)(bytes + SPARSE_HEADER_LEN);
    l->terms = (const void *)(l->data_begins + l->terms_len + 1);
    l->dfs = l->terms + l->terms_len;
    l->block_begins = l->dfs + l->terms_len;
    l->blocks = (const void *)(l->block_begins + l->terms_len + 1);
    l->data = (const void *)(l->blocks + l->blocks_len);
}

enum shoal_err sparse_lists_open(struct sparse_lists *l, const struct sparse_rows *rows,
                                 struct slice bytes, struct errbuf *why)
{
    *l = (struct sparse_lists){ 0 };
    const struct sparse_header *h = NULL;
    enum shoal_err rc = sparse_header_open(bytes, SPARSE_PART_LISTS, rows->rows, &h, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (h->entries != rows->entries || h->filled != rows->filled) {
        return err_set(why, SHOAL_ECORRUPT,
                       "sparse lists are of %" PRIu64 " entries in %" PRIu32
                       " rows, the rows have %" PRIu64 " in %zu",
                       h->entries, h->filled, rows->entries, rows->filled);
    }
    if (h->window_bits < SPARSE_WINDOW_BITS_MIN || h->window_bits > SPARSE_WINDOW_BITS_MAX) {
        return err_set(why, SHOAL_ECORRUPT, "sparse lists have windows of 2^%" PRIu32 " rows",
                       h->window_bits);
    }
    struct sparse_lists own = { .rows = h->rows,
                                .terms_len = h->terms,
                                .blocks_len = h->blocks,
                                .window_bits = h->window_bits,
                                .entries = h->entries,
                                .data_len = h->data_units,
                                .filled = h->filled };
    size_t len = 0;
    if (h->terms > h->entries || h->blocks > h->entries || !sparse_lists_bytes_len(&own, &len) ||
        len != bytes.len) {
        return err_set(why, SHOAL_ECORRUPT,
                       "sparse lists of %zu bytes do not hold %" PRIu32 " terms and %" PRIu32
                       " blocks of %" PRIu64 " entries in %" PRIu64 " units of data",
                       bytes.len, h->terms, h->blocks, h->entries, h->data_units);
    }
    sparse_lists_lay_out(&own, bytes.data);
    *l = own;
    return SHOAL_OK;
}

/* The place of the term among all; terms_len when it is not there. */
static uint32_t find_term(const struct sparse_lists *l, uint32_t term)
{
    uint32_t low = 0;
    LOWER_BOUND(low, l->terms_len, l->terms[low] < term);
    return low < l->terms_len && l->terms[low] == term ? low : l->terms_len;
}

/* The list at a place; false when it cannot be right. */
static bool list_at(const struct sparse_lists *l, uint32_t at, struct sparse_list *out)
{
    uint64_t begin = l->data_begins[at];
    uint64_t end = l->data_begins[at + 1];
    uint32_t first = l->block_begins[at];
    uint32_t last = l->block_begins[at + 1];
    if (begin >= end || end > l->data_len || first >= last || last > l->blocks_len ||
        l->dfs[at] > l->rows) {
        return false;
    }
    *out = (struct sparse_list){ .lists = l,
                                 .blocks = l->blocks + first,
                                 .data = l->data + begin,
                                 .blocks_len = last - first,
                                 .df = l->dfs[at],
                                 .data_len = end - begin };
    return true;
}

bool sparse_lists_find(const struct sparse_lists *l, uint32_t term, struct sparse_list *out)
{
    uint32_t at = find_term(l, term);
    return at < l->terms_len && list_at(l, at, out);
}

bool sparse_list_span(const struct sparse_list *list, uint32_t at, struct sparse_span *out)
{
    const struct sparse_block *block = &list->blocks[at];
    if (block->window >= sparse_lists_windows(list->lists)) {
        return false;
    }
    size_t rows = sparse_lists_window_rows(list->lists, block->window);
    uint64_t units = sparse_block_units(block->postings, rows);
    size_t postings = block->postings & ~SPARSE_DENSE;
    if (postings == 0 || postings > rows || units > list->data_len ||
        block->begin > list->data_len - units ||
        !(block->lo >= -VECTOR_ABS_MAX && block->lo <= block->hi && block->hi <= VECTOR_ABS_MAX)) {
        return false;
    }
    bool dense = (block->postings & SPARSE_DENSE) != 0;
    const uint16_t *data = list->data + block->begin;
    *out = (struct sparse_span){
        .places = dense ? NULL : data,
        .codes = (const void *)(dense ? data : data + postings),
        .postings = postings,
        .rows = dense ? (size_t)units * 2 : 0,
        .lo = block->lo,
        .hi = block->hi,
    };
    return true;
}

/* The postings of a thin block ascend within the window; a dense block has as many as it says, and
 * none beyond the window. */
static bool span_is_valid(const struct sparse_span *span, size_t window_rows)
{
    size_t found = 0;
    for (size_t i = 0; span->places == NULL && i < span->rows; i++) {
        found += span->codes[i] != 0;
        if (i >= window_rows && span->codes[i] != 0) {
            return false;
        }
    }
    for (size_t i = 0; span->places != NULL && i < span->postings; i++) {
        if (span->places[i] >= window_rows || span->codes[i] == 0 ||
            (i > 0 && span->places[i] <= span->places[i - 1])) {
            return false;
        }
        found++;
    }
    return found == span->postings;
}

/* Adds the units and postings of the block to those of the blocks before it. */
static enum shoal_err validate_block(const struct sparse_list *list, uint32_t at, uint64_t *units,
                                     uint64_t *postings, struct errbuf *why)
{
    struct sparse_span span;
    const struct sparse_block *block = &list->blocks[at];
    if (!sparse_list_span(list, at, &span) || block->begin != *units ||
        (at > 0 && list->blocks[at - 1].window >= block->window)) {
        return err_set(why, SHOAL_ECORRUPT,
                       "block %" PRIu32 " of window %" PRIu32 " cannot be where it is said to be",
                       at, block->window);
    }
    size_t rows = sparse_lists_window_rows(list->lists, block->window);
    if (!span_is_valid(&span, rows)) {
        return err_set(why, SHOAL_ECORRUPT,
                       "block %" PRIu32 " of window %" PRIu32
                       " does not have %zu postings in order",
                       at, block->window, span.postings);
    }
    *units += sparse_block_units(block->postings, rows);
    *postings += span.postings;
    return SHOAL_OK;
}

static enum shoal_err validate_list(const struct sparse_lists *l, uint32_t t, struct errbuf *why)
{
    struct sparse_list list;
    if (!list_at(l, t, &list) || (t > 0 && l->terms[t - 1] >= l->terms[t])) {
        return err_set(why, SHOAL_ECORRUPT,
                       "the list of term %" PRIu32 " of %" PRIu32 " (index %" PRIu32
                       ") cannot be where it is said to be",
                       t, l->terms_len, l->terms[t]);
    }
    uint64_t units = 0;
    uint64_t postings = 0;
    for (uint32_t at = 0; at < list.blocks_len; at++) {
        enum shoal_err rc = validate_block(&list, at, &units, &postings, why);
        if (rc != SHOAL_OK) {
            return err_prefix(why, rc, "the list of index %" PRIu32, l->terms[t]);
        }
    }
    if (units != list.data_len || postings != list.df) {
        return err_set(why, SHOAL_ECORRUPT,
                       "the list of index %" PRIu32 " has %" PRIu64 " postings in %" PRIu64
                       " units, not %" PRIu32 " in %" PRIu64,
                       l->terms[t], postings, units, list.df, list.data_len);
    }
    return SHOAL_OK;
}

enum shoal_err sparse_lists_validate(const struct sparse_lists *l, struct errbuf *why)
{
    if (l->data_begins[0] != 0 || l->data_begins[l->terms_len] != l->data_len ||
        l->block_begins[0] != 0 || l->block_begins[l->terms_len] != l->blocks_len) {
        return err_set(why, SHOAL_ECORRUPT, "the sparse lists do not fill their sections");
    }
    uint64_t postings = 0;
    for (uint32_t t = 0; t < l->terms_len; t++) {
        enum shoal_err rc = validate_list(l, t, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        postings += l->dfs[t];
    }
    if (postings != l->entries) {
        return err_set(why, SHOAL_ECORRUPT,
                       "the sparse lists have %" PRIu64 " postings, the rows %" PRIu64 " entries",
                       postings, l->entries);
    }
    return SHOAL_OK;
}
