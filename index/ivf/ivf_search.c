/* Searching lists, from the nearest centroid on.
 *
 * Without a filter a search reads nprobe lists. With a filter it goes on until it has compared as
 * many allowed rows as nprobe lists hold on average: the rows that answer a filtered query lie
 * farther out, by the same factor by which the filter thins the lists, so recall does not fall with
 * the share that is allowed. */
#include "index/filter.h"
#include "index/ivf/ivf_ranking.h"
#include "index/ivf/ivf_sift.h"

#include <math.h>

/* One list in so many is probed: recall@10 of .966 on GloVe (340k x 100). */
#define NPROBE_SHARE 24
/* Rows compared for each hit asked for, at least. */
#define ROWS_PER_HIT 16

#define KEYS_BLOCK 256

/* Feeds the allowed rows of a list and returns how many there were. */
static size_t scan_list(const struct index_space *space, const struct index_filter *filter,
                        struct ivf_list list, struct shortlist *best)
{
    if (filter == NULL) {
        space_scan_range(space, list.begin, list.end, best);
        return list.end - list.begin;
    }
    struct filter_cursor cursor;
    filter_cursor_init_range(&cursor, filter, space->rows->rows, list.begin, list.end);
    uint32_t ids[KEYS_BLOCK];
    size_t total = 0;
    for (size_t n = 0; (n = filter_cursor_next(&cursor, ids, KEYS_BLOCK)) > 0;) {
        space_scan_listed(space, ids, n, best);
        total += n;
    }
    return total;
}

static size_t nprobe_default(const struct ivf *ivf, size_t k, double average)
{
    size_t share = ivf->lists / NPROBE_SHARE + 1;
    size_t for_k = (size_t)ceil((double)(k * ROWS_PER_HIT) / average);
    return share > for_k ? share : for_k;
}

/* When a search has read enough: so many lists and rows, of which only the allowed ones count. */
struct ivf_effort {
    size_t lists;
    size_t rows;
};

/* `sift` NULL: every allowed row of a list is compared. */
static enum shoal_err probe(const struct ivf *ivf, const struct index_space *space,
                            const struct index_filter *filter, const struct ivf_effort *effort,
                            struct list_ranking *r, struct ivf_sift *sift, struct shortlist *best,
                            struct errbuf *why)
{
    const size_t rows = space->rows->rows;
    size_t compared = 0;
    for (size_t at = 0; at < ivf->lists && (at < effort->lists || compared < effort->rows); at++) {
        if (at == r->len) {
            enum shoal_err rc = list_ranking_extend(r, at == 0 ? effort->lists : 2 * at, why);
            if (rc != SHOAL_OK) {
                return rc;
            }
        }
        const struct near *next = at + 1 < r->len ? &r->nearest[at + 1] : NULL;
        const struct ivf_list list = ivf_list_of(ivf, rows, r->nearest[at].row);
        if (sift != NULL) {
            ivf_sift_list(sift, &r->nearest[at], next);
            compared += list.end - list.begin;
            continue;
        }
        if (next != NULL) {
            const struct ivf_list after = ivf_list_of(ivf, rows, next->row);
            space_prefetch(space, after.begin, after.end);
        }
        compared += scan_list(space, filter, list, best);
    }
    return SHOAL_OK;
}

static enum shoal_err probe_by_sketches(const struct ivf *ivf, const struct index_space *space,
                                        size_t k, const struct ivf_effort *effort,
                                        struct list_ranking *r, struct shortlist *best,
                                        struct errbuf *why)
{
    struct ivf_sift sift;
    enum shoal_err rc = ivf_sift_init(&sift, ivf, space, k, best, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = probe(ivf, space, NULL, effort, r, &sift, best, why);
    ivf_sift_finish(&sift);
    return rc;
}

enum shoal_err ivf__search(const void *state, const struct index_space *space,
                           const struct index_query *q, struct shortlist *best, struct errbuf *why)
{
    const struct ivf *ivf = state;
    const struct index_rows *rows = space->rows;
    double average = (double)rows->rows / (double)ivf->lists;
    size_t nprobe = q->nprobe == 0 ? nprobe_default(ivf, q->k, average) : q->nprobe;
    nprobe = nprobe < ivf->lists ? nprobe : ivf->lists;
    size_t enough = (size_t)ceil((double)nprobe * average);
    enough = enough < q->k ? q->k : enough;
    size_t allowed = q->filter == NULL ? rows->rows : q->filter->allowed_len;
    if (enough >= allowed) {
        space_scan(space, q->filter, best); /* all lists would be read */
        return SHOAL_OK;
    }
    struct ivf_effort effort = { .lists = nprobe, .rows = q->k };
    if (q->filter != NULL) {
        effort = (struct ivf_effort){ .lists = 1, .rows = enough };
    }
    struct list_ranking ranking;
    enum shoal_err rc = list_ranking_init(&ranking, ivf, q->vector, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = ivf->sketches.blocks != NULL && space_takes_sketches(space) && q->filter == NULL
             ? probe_by_sketches(ivf, space, q->k, &effort, &ranking, best, why)
             : probe(ivf, space, q->filter, &effort, &ranking, NULL, best, why);
done:
    list_ranking_release(&ranking);
    return rc;
}
