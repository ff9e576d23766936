/* The sparse spaces of a segment: rows as index/sparse/sparse.h lays them out, by position, which
 * is their order by ordinal, and lists where there are rows enough. */
#include "shard/segment/segment.h"

#include "shard/segment/segment_file.h"

#include <assert.h>
#include <inttypes.h>

enum shoal_err segment__open_sparse(struct segment *s, uint32_t i, struct errbuf *why)
{
    struct open_space *space = &s->spaces[i];
    struct errbuf part_why;
    err_clear(&part_why);
    enum shoal_err rc = sparse_rows_open(&space->sparse_rows, s->m.spaces[i].rows,
                                         space->parts[SPACE_VECTORS], &part_why);
    if (rc != SHOAL_OK) {
        return segment__unfit_space(s, why, i, SPACE_VECTORS, err_why(&part_why, rc));
    }
    if (space->parts[SPACE_INDEX].len == 0) {
        return SHOAL_OK;
    }
    rc = sparse_index_open(&space->sparse_rows, space->parts[SPACE_INDEX], &space->sparse,
                           &part_why);
    space->lacks_index = rc != SHOAL_OK;
    return rc == SHOAL_OK ? rc : segment__do_without(s, i, SPACE_INDEX, rc, &part_why, why);
}

void segment__close_sparse(struct open_space *space)
{
    sparse_index_close(space->sparse);
}

const void *segment__sparse_vector(const struct segment *s, uint32_t i, uint32_t ordinal,
                                   uint32_t *len)
{
    uint32_t position;
    return segment__position_of(s, i, ordinal, &position)
               ? sparse_rows_words(&s->spaces[i].sparse_rows, position, len)
               : NULL;
}

enum shoal_err segment__verify_sparse(const struct segment *s, uint32_t i, struct errbuf *why)
{
    const struct open_space *space = &s->spaces[i];
    enum shoal_err rc = sparse_rows_validate(&space->sparse_rows, why);
    enum space_part part = SPACE_VECTORS;
    if (rc == SHOAL_OK && space->sparse != NULL) {
        rc = sparse_index_validate(space->sparse, why);
        part = SPACE_INDEX;
    }
    if (rc != SHOAL_OK) {
        char name[SEGMENT_PART_NAME_MAX];
        (void)segment__space_part_name(part, s->m.spaces[i].number, name);
        return err_prefix(why, rc, "segment %" PRIu64 ": %s", s->m.id, name);
    }
    return rc;
}

/* Without lists: there are few rows, or the lists wait to be made again. */
static void count_rows(const struct sparse_rows *rows, const uint32_t *terms, size_t len,
                       uint64_t *counts)
{
    for (size_t i = 0; i < rows->rows; i++) {
        const struct sparse_vector row = sparse_rows_get(rows, i);
        sparse_count_terms(&row, terms, len, counts);
    }
}

uint64_t segment_sparse_terms(const struct segment *s, uint32_t space, const uint32_t *terms,
                              size_t len, uint64_t *counts)
{
    uint32_t i;
    if (segment__make_whole(&s, space, NULL) != SHOAL_OK || !segment__find_space(s, space, &i)) {
        return 0;
    }
    const struct open_space *of = &s->spaces[i];
    if (of->sparse == NULL) {
        count_rows(&of->sparse_rows, terms, len, counts);
    }
    for (size_t at = 0; of->sparse != NULL && at < len; at++) {
        counts[at] += sparse_df(of->sparse, terms[at]);
    }
    return of->sparse_rows.filled;
}

enum shoal_err segment_search_sparse(const struct segment *s, uint32_t space,
                                     const struct sparse_query *q, struct index_hit *hits,
                                     size_t *n_out, struct errbuf *why)
{
    uint32_t i;
    struct sparse_query inner = *q;
    struct index_filter filter;
    *n_out = 0;
    TRY(segment__make_whole(&s, space, why));
    if (!segment__find_space(s, space, &i)) {
        return SHOAL_OK;
    }
    const struct segment_ties ties = { s, segment__places(s, i, SPACE_ORDINALS) };
    inner.ties = segment__tie_order(&ties);
    if (q->filter != NULL) {
        filter = segment__filter_in(s, i, q->filter);
        inner.filter = &filter;
        if (filter.allowed_len == 0) {
            return SHOAL_OK;
        }
    }
    const struct open_space *of = &s->spaces[i];
    enum shoal_err rc = of->sparse != NULL && !segment_is_spoilt(s)
                            ? sparse_search(of->sparse, &inner, hits, n_out, why)
                            : sparse_scan(&of->sparse_rows, &inner, hits, n_out, why);
    if (rc != SHOAL_OK) {
        return err_prefix(why, rc, "segment %" PRIu64, s->m.id);
    }
    rc = segment__name_hits(s, i, hits, *n_out, why);
    *n_out = rc == SHOAL_OK ? *n_out : 0;
    return rc;
}
