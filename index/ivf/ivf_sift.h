/* Sift: reads lists by their sketches, and compares the codes of those rows alone that may be among
 * the k best so far. Of GloVe that is one row in twenty. A row that is met again, at home and as a
 * guest, is compared once.
 *
 * The sketches of a stretch of blocks are read first, while the next blocks come from memory. Then
 * the rows that passed the stretch before are compared, whose codes have come meanwhile, and with
 * the bound that they give the rows of this one pass.
 *
 * Threads: belongs to one search. Private to index/. */
#ifndef SHOAL_INDEX_IVF_SIFT_H
#define SHOAL_INDEX_IVF_SIFT_H

#include "index/ivf/ivf.h"
#include "index/near_heap.h"
#include "index/visited.h"

/* When so many rows have passed they are compared. */
#define SIFT_ROWS 64
/* A code that lies anywhere takes as long as so many sketches in a row. */
#define SKETCHES_PER_CODE 12

struct ivf_sift {
    const struct ivf *ivf;
    const struct index_space *space;
    const struct index_filter *filter; /* NULL: all rows */
    bool by_sketches;                  /* else so few rows are allowed that all of them pass */
    bool reads_ahead;                  /* The disk is asked for the sketches of the next list. */
    bool needs_seeds;  /* The caller sets it to have the first list's best rows, however bad. */
    bool skips_guests; /* The caller sets it to read only the own rows of lists. */
    size_t blocks_ahead;
    struct shortlist *best;
    size_t k;
    void *room; /* owned: the query and `nearest` */
    struct visited_rows passed;
    size_t passed_len;
    struct sketch_lists_query query;
    struct near *nearest; /* a max heap of the k best keys below the first bound */
    size_t nearest_len;
    size_t gains; /* rows that were among the k best when they were compared */
    float bound;  /* the k-th best key */
    /* Rows that have passed, and whose codes are on their way from memory. */
    uint32_t rows[SIFT_ROWS];
    size_t len;
};

/* The IVF has sketches, and the space fine codes. `passed` and `best` are empty, unless the
 * search is continued. SHOAL_ENOMEM. */
enum shoal_err ivf_sift_init(struct ivf_sift *s, const struct ivf *ivf,
                             const struct index_space *space, const struct index_query *q,
                             struct visited_rows passed, struct shortlist *best,
                             struct errbuf *why);
/* Before the first list is read; fetches it. */
void ivf_sift_begin(struct ivf_sift *s, const struct near *first);
/* What ivf_sift_list is likely to return. */
size_t ivf_sift_len(const struct ivf_sift *s, const struct near *list);
/* Reads a list, and fetches the next meanwhile, which may be NULL. Returns how many of its rows and
 * guests are allowed. */
size_t ivf_sift_list(struct ivf_sift *s, const struct near *list, const struct near *next);
/* Compares a row by its code, unless that was done before. */
void ivf_sift_row(struct ivf_sift *s, uint32_t row);
/* Compares the rows that have passed and still wait. */
void ivf_sift_flush(struct ivf_sift *s);
/* Feeds `best` what is left, and releases the sift. */
void ivf_sift_finish(struct ivf_sift *s);

#endif
