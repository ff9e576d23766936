/* Space: a query and the rows that it is compared with, either by their vectors or by their codes.
 * The kinds of index go through this, so that each works with both.
 *
 * Threads: belongs to one search. Private to index/. */
#ifndef SHOAL_INDEX_SPACE_H
#define SHOAL_INDEX_SPACE_H

#include "index/index.h"
#include "index/kernel/kernel.h"
#include "index/quantize/codec.h"
#include "index/shortlist.h"

/* The rows of an open index: borrowed, in stored order. */
struct index_rows {
    struct packed vectors; /* at NULL: there are only codes */
    size_t rows;
    enum distance distance;
};

/* The rows begin..end-1. */
struct row_range {
    uint32_t begin, end;
};

struct sketch_rows_query;

struct index_space {
    const struct index_rows *rows;
    const struct kernel *kernel;
    const float *query;
    const struct codes *codes;              /* NULL: the vectors are compared */
    const struct code_query *code_query;    /* prepared by the codec */
    const struct sketch_rows_query *sketch; /* what a walk sifts rows by; may be NULL */
    struct index_progress *progress;        /* of a search that can be continued; else NULL */
    bool vectors_on_disk;                   /* as in index_query, as is the next */
    bool codes_on_disk;
};

/* Whether it compares the codes that sketches go with (sketch/sketch.h). */
static inline bool space_takes_sketches(const struct index_space *s)
{
    return s->codes != NULL && s->codes->ops->codec == INDEX_CODEC_RABITQ4;
}

/* Makes a shortlist rank this space's rows with equal scores by `ties`. */
static inline void space_set_order(const struct index_space *s, struct tie_order ties,
                                   struct shortlist *list)
{
    list->ties = ties;
    list->has_squares = s->rows->distance == DISTANCE_EUCLID;
}

/* keys[i] = key of row ids[i]; lower is better (kernel.h), and it may be NaN. */
static inline void space_gather(const struct index_space *s, const uint32_t *ids, size_t ids_len,
                                float *keys)
{
    const struct codes *c = s->codes;
    if (c != NULL) {
        c->kernel->gather(s->code_query, c->rows, c->row_len, c->dim, ids, ids_len, keys);
    } else {
        s->kernel->gather(s->query, s->rows->vectors.at, s->rows->vectors.dim, ids, ids_len, keys);
    }
}

/* Prefetches the first bytes that a scan of the rows begin..end-1 will read. */
void space_prefetch(const struct index_space *s, size_t begin, size_t end);

/* In a batch, asks for these rows and lets another search run while they come (lanes.h). */
void space_await(const struct index_space *s, const uint32_t *ids, size_t ids_len);

/* If what is compared of these rows is on the disk, asks for all of it together. */
void space_read_ahead(const struct index_space *s, const uint32_t *ids, size_t ids_len);

/* Each pushes rows to `best` with their keys: the listed ones, begin..end-1, or all that the filter
 * (may be NULL) allows. These replace what a continued search has found before. */
void space_scan_listed(const struct index_space *s, const uint32_t *ids, size_t ids_len,
                       struct shortlist *best);
void space_scan_range(const struct index_space *s, size_t begin, size_t end,
                      struct shortlist *best);
void space_scan(const struct index_space *s, const struct index_filter *filter,
                struct shortlist *best);
/* Pushes the rows of a range that the filter (may be NULL) allows, and returns their number. */
size_t space_scan_allowed(const struct index_space *s, const struct index_filter *filter,
                          struct row_range range, struct shortlist *best);
/* As space_scan for `len` queries, one after the other, each with its own shortlist. */
void space_scan_together(const struct index_space *s, const struct index_filter *filter, size_t len,
                         struct shortlist *best);

#endif
