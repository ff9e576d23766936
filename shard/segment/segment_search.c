/* Searches of a segment's dense vectors, and what they ask of the disk beforehand. */
#include "base/mem.h"
#include "shard/segment/remote_scan.h"
#include "shard/segment/remote_search.h"
#include "shard/segment/segment_file.h"

#include <inttypes.h>

/* What the first search of a segment has read ahead: a good disk takes an eighth of a second. */
#define READ_AHEAD_MAX (256u << 20)
/* Advice on a part splits its mapping, and a process may have only so many. */
#define FAVOURED_BYTES_MIN (4u << 20)

void segment_read_id_ahead(const struct segment *s, uint32_t ordinal)
{
    if (s->remote == NULL) {
        mem_read_ahead(s->parts[SEGMENT_IDS].data + (size_t)ordinal * SEGMENT_ID_LEN,
                       SEGMENT_ID_LEN);
    }
}

bool segment_is_on_disk(const struct segment *s, uint32_t space)
{
    uint32_t i;
    return segment__find_space(s, space, &i) &&
           (s->remote != NULL || disk_watch_last(&s->spaces[i].vectors_watch));
}

/* The bytes are none if the row has no dense vector in the i-th space. */
static struct slice dense_bytes(const struct segment *s, uint32_t i, uint32_t ordinal)
{
    uint32_t position = 0;
    if (s->remote != NULL || s->m.spaces[i].kind != VECTOR_DENSE ||
        !segment__position_of(s, i, ordinal, &position)) {
        return (struct slice){ 0 };
    }
    return slice_make(packed_from(segment__vectors(s, i), position).at,
                      segment__vector_size(&s->m.spaces[i].index));
}

void segment_read_vector_ahead(const struct segment *s, uint32_t space, uint32_t ordinal)
{
    uint32_t i = 0;
    if (segment__find_space(s, space, &i)) {
        const struct slice bytes = dense_bytes(s, i, ordinal);
        mem_read_ahead(bytes.data, bytes.len);
    }
}

void segment_yield_vector(const struct segment *s, uint32_t space, uint32_t ordinal)
{
    uint32_t i = 0;
    if (segment__find_space(s, space, &i) && disk_watch_last(&s->spaces[i].codes_watch)) {
        const struct slice bytes = dense_bytes(s, i, ordinal);
        mem_page_out(bytes.data, bytes.len);
    }
}

/* Rows of a space that a filter lets through, when not all of the segment's rows are in it. */
static size_t count_allowed(const struct index_filter *f, uint32_t rows)
{
    size_t n = 0;
    for (size_t i = 0; i < f->listed_len; i++) {
        n += f->row_of[f->listed[i]] < rows;
    }
    for (uint32_t at = 0; f->listed == NULL && at < rows; at++) {
        const uint32_t bit = f->bit_of[at];
        n += bit < f->bits_len && (f->allowed[bit / 8] >> (bit % 8) & 1) != 0;
    }
    return n;
}

struct index_filter segment__filter_in(const struct segment *s, uint32_t i,
                                       const struct index_filter *filter)
{
    const uint32_t rows = s->m.spaces[i].rows;
    struct index_filter f = *filter;
    f.bit_of = segment__places(s, i, SPACE_ORDINALS);
    f.row_of = segment__places(s, i, SPACE_POSITIONS);
    f.bits_len = s->m.rows;
    if (rows < s->m.rows) {
        f.allowed_len = count_allowed(&f, rows);
    }
    return f;
}

static void read_ahead_once(atomic_bool *done, struct slice part)
{
    if (!atomic_load_explicit(done, memory_order_relaxed)) {
        atomic_store_explicit(done, true, memory_order_relaxed);
        mem_read_ahead(part.data, part.len < READ_AHEAD_MAX ? part.len : READ_AHEAD_MAX);
    }
}

/* They are the end of an index's bytes. */
static struct slice sketches_of(const struct open_space *space)
{
    const struct slice bytes = space->parts[SPACE_INDEX];
    const size_t len = space->index == NULL ? 0 : index_sketches_len(space->index);
    return len == 0 ? (struct slice){ 0 } : slice_make(bytes.data + bytes.len - len, len);
}

/* Of pages that a search needs one after another each costs the disk's whole latency: 100 ms for a
 * walk among 100,000 rows. So the first walk has sketches and codes read together, a sixth of the
 * vectors: 20 ms; and the first scan of many rows has the vectors. */
static void read_ahead(struct open_space *space, uint32_t rows, const struct index_query *q)
{
    if (!q->exact || q->codes_suffice) {
        read_ahead_once(&space->sifted, sketches_of(space));
        read_ahead_once(&space->walked, space->parts[SPACE_CODES]);
    } else if (q->filter == NULL || q->filter->allowed_len > rows / 8) {
        read_ahead_once(&space->scanned, space->parts[SPACE_VECTORS]);
    }
}

/* Each search reads a few vectors that the next will not need. They must not displace the rest. */
static void favour_index(const struct segment *s, struct open_space *space)
{
    const struct slice parts[] = { space->parts[SPACE_INDEX], space->parts[SPACE_CODES],
                                   space->parts[SPACE_ORDINALS], space->parts[SPACE_POSITIONS],
                                   s->parts[SEGMENT_IDS] };
    if (atomic_load_explicit(&space->favoured, memory_order_relaxed)) {
        return;
    }
    atomic_store_explicit(&space->favoured, true, memory_order_relaxed);
    for (size_t i = 0; i < sizeof(parts) / sizeof(*parts); i++) {
        if (parts[i].len >= FAVOURED_BYTES_MIN) {
            mem_keep_used(parts[i].data, parts[i].len);
        }
    }
}

static enum shoal_err search_in(const struct segment *s, uint32_t i, struct index_query *q,
                                struct index_hit *hits, size_t *n_out, struct errbuf *why)
{
    const struct segment_space *space = &s->m.spaces[i];
    struct open_space *open = &s->spaces[i];
    read_ahead(open, space->rows, q);
    q->vectors_on_disk = disk_watch_is_on_disk(&open->vectors_watch, open->parts[SPACE_VECTORS]);
    q->codes_on_disk = disk_watch_is_on_disk(&open->codes_watch, open->parts[SPACE_CODES]);
    if (q->vectors_on_disk) {
        favour_index(s, open);
    }
    const struct index *index = open->index;
    return index != NULL ? index_search(index, q, hits, n_out, why)
                         : index_scan(&space->index, segment__vectors(s, i).at, space->rows, q,
                                      hits, n_out, why);
}

enum shoal_err segment__name_hits(const struct segment *s, uint32_t i, struct index_hit *hits,
                                  size_t n, struct errbuf *why)
{
    const uint32_t *ordinals = segment__places(s, i, SPACE_ORDINALS);
    for (size_t j = 0; ordinals != NULL && j < n; j++) {
        hits[j].row = ordinals[hits[j].row];
        if (hits[j].row >= s->m.rows) {
            return segment__unfit_space(s, why, i, SPACE_ORDINALS, "one is out of range");
        }
    }
    return SHOAL_OK;
}

enum shoal_err segment_search(const struct segment *s, uint32_t space, const struct index_query *q,
                              struct index_hit *hits, size_t *n_out, struct errbuf *why)
{
    uint32_t i;
    struct index_query inner = *q;
    struct index_filter filter;
    struct bits *reordered = NULL;
    *n_out = 0;
    if (!segment__find_space(s, space, &i)) {
        return SHOAL_OK;
    }
    if (s->remote != NULL) {
        const bool estimates = q->no_rescore && !q->exact && !q->ignore_codes &&
                               (q->distance == 0 || segment_is_of(s, space, q->distance));
        return (estimates ? remote_search_one : remote_scan_search)(s, space, q, hits, n_out, why);
    }
    const struct segment_ties ties = { s, segment__places(s, i, SPACE_ORDINALS) };
    inner.ties = segment__tie_order(&ties);
    if (q->has_left_out) {
        inner.has_left_out = segment__position_of(s, i, q->left_out, &inner.left_out);
    }
    if (q->filter != NULL) {
        filter = *q->filter;
        filter.row_of = segment__places(s, i, SPACE_POSITIONS);
        filter.bits_len = s->m.rows;
        reordered = filter_cache_reorder(&s->spaces[i].filters, &filter, s->m.spaces[i].rows);
        filter = reordered != NULL ? filter : segment__filter_in(s, i, q->filter);
        inner.filter = &filter;
        if (filter.allowed_len == 0) {
            bits_unref(reordered);
            return SHOAL_OK;
        }
    }
    enum shoal_err rc = search_in(s, i, &inner, hits, n_out, why);
    bits_unref(reordered);
    if (rc != SHOAL_OK) {
        return err_prefix(why, rc, "segment %" PRIu64, s->m.id);
    }
    rc = segment__name_hits(s, i, hits, *n_out, why);
    *n_out = rc == SHOAL_OK ? *n_out : 0;
    return rc;
}
