/* Searching lists, from the nearest centroid on.
 *
 * Without a filter a search reads nprobe lists. With a filter it goes on until it has read as many
 * allowed rows as these hold on average: the rows that answer a filtered query lie farther out, by
 * the same factor by which the filter thins the lists, so recall does not fall with the share that
 * is allowed. Lists with guests read fewer (FEWER_ROWS_POWER), and leave small shares to a scan.
 *
 * Queries differ in what they need. One whose k-th hit or first centroid is much nearer than the
 * next centroid will find little more, and one in empty space much. So by cosine lists with guests
 * are read by rows alone, which weigh by these two ratios, to the powers of 3 and 4 that fit words
 * and sentences alike. It saves a fifth of them or more at the same recall.
 *
 * The effort is what finds the k best of this index. A caller that has k hits from others wants
 * only those that are better, which are fewer and lie nearer. So the effort grows with the root of
 * their share of k: several indexes then find about as much as one of all their rows. */
#include "index/filter.h"
#include "index/ivf/ivf_ranking.h"
#include "index/ivf/ivf_sift.h"

#include <assert.h>
#include <math.h>

/* One list in so many is probed: recall@10 of .96 or more on GloVe (340k x 100). */
#define NPROBE_SHARE 24
/* Rows compared for each hit asked for, at least. */
#define ROWS_PER_HIT 16
/* Where guests cannot be read, so many times the rows find as much. */
#define WITHOUT_GUESTS 3
/* Among a share of the rows that share to this power is read: as an index of them alone would. */
#define FEWER_ROWS_POWER 0.4
/* A scan compares an allowed row in the time in which so many rows of lists are passed. */
#define PASSED_PER_SCANNED 1.5
/* A row weighs 1 where the next centroid is so much farther than the k-th hit and than the first
 * centroid, in squares; and at most so many times more or less. */
#define EVEN_TO_HIT 1.5f
#define EVEN_TO_FIRST 1.5f
#define WEIGHT_MAX 4.0f
#define NEAR_ZERO 1e-6f

#define KEYS_BLOCK 256

/* One search. */
struct probing {
    const struct ivf *ivf;
    const struct index_space *space;
    const struct index_query *q;
    struct shortlist *best;
    struct list_ranking ranking;
    /* It has read enough with so many lists and rows: */
    size_t lists;
    size_t rows;
    bool weighs;
    float first_key; /* of the nearest centroid */
};

/* --- every row -------------------------------------------------------------------------------- */

/* Feeds the allowed rows of a list and returns how many there were. */
static size_t scan_list(const struct probing *p, struct ivf_list list)
{
    if (p->q->filter == NULL) {
        space_scan_range(p->space, list.begin, list.end, p->best);
        return list.end - list.begin;
    }
    struct filter_cursor cursor;
    filter_cursor_init_range(&cursor, p->q->filter, p->space->rows->rows, list.begin, list.end);
    uint32_t ids[KEYS_BLOCK];
    size_t total = 0;
    for (size_t n = 0; (n = filter_cursor_next(&cursor, ids, KEYS_BLOCK)) > 0;) {
        space_scan_listed(p->space, ids, n, p->best);
        total += n;
    }
    return total;
}

static enum shoal_err probe(struct probing *p, struct errbuf *why)
{
    const enum shoal_err rc = list_ranking_init(&p->ranking, p->ivf, p->space, NULL, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const uint32_t *begins = p->ivf->begins;
    const size_t rows = p->space->rows->rows;
    struct near next;
    bool has_next = list_ranking_next(&p->ranking, &next);
    for (size_t at = 0, read = 0; has_next && (at < p->lists || read < p->rows); at++) {
        const struct ivf_list list = ivf_list_of(begins, rows, next.row);
        has_next = list_ranking_next(&p->ranking, &next);
        if (has_next) {
            const struct ivf_list after = ivf_list_of(begins, rows, next.row);
            space_prefetch(p->space, after.begin, after.end);
        }
        read += scan_list(p, list);
    }
    list_ranking_release(&p->ranking);
    return SHOAL_OK;
}

/* --- by sketches ------------------------------------------------------------------------------ */

/* Of the rows that were read, before the list whose centroid has this key. */
static float weight_before(const struct probing *p, float key, float bound)
{
    if (!p->weighs || bound == INFINITY) {
        return 1;
    }
    const float to_hit = (1 + key) / (fmaxf(1 + bound, NEAR_ZERO) * EVEN_TO_HIT);
    const float to_first = (1 + key) / (fmaxf(1 + p->first_key, NEAR_ZERO) * EVEN_TO_FIRST);
    const float both = to_hit * to_first;
    return code__clamp(both * both * both * to_first, 1 / WEIGHT_MAX, WEIGHT_MAX);
}

/* How many rows are enough, by the hits that were found so far. */
static float rows_wanted(const struct probing *p, const struct ivf_sift *sift)
{
    if (!p->q->has_worst) {
        return (float)p->rows;
    }
    return (float)p->rows * sqrtf((float)(sift->nearest_len + 1) / (float)(p->q->k + 1));
}

/* Whether the list at this rank is wanted after so many rows. */
static bool wants(const struct probing *p, const struct ivf_sift *sift, size_t at,
                  const struct near *list, size_t read)
{
    return at < p->lists || (sift->passed_len < p->q->k && !p->q->has_worst) ||
           (float)read * weight_before(p, list->key, sift->bound) < rows_wanted(p, sift);
}

static void sift_lists(struct probing *p, struct ivf_sift *sift)
{
    struct near next;
    bool has_next = list_ranking_next(&p->ranking, &next);
    assert(has_next);
    p->first_key = next.key;
    ivf_sift_begin(sift, &next);
    for (size_t at = 0, read = 0; has_next && wants(p, sift, at, &next, read); at++) {
        const struct near list = next;
        has_next = list_ranking_next(&p->ranking, &next);
        const bool goes_on = has_next &&
                             wants(p, sift, at + 1, &next, read + ivf_sift_len(sift, &list));
        read += ivf_sift_list(sift, &list, goes_on ? &next : NULL);
    }
}

static enum shoal_err probe_by_sketches(struct probing *p, struct errbuf *why)
{
    struct ivf_sift sift;
    enum shoal_err rc = ivf_sift_init(&sift, p->ivf, p->space, p->q, p->best, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = list_ranking_init(&p->ranking, p->ivf, p->space, &sift.query, why);
    if (rc == SHOAL_OK) {
        sift_lists(p, &sift);
        list_ranking_release(&p->ranking);
    }
    ivf_sift_finish(&sift);
    return rc;
}

/* --- the search ------------------------------------------------------------------------------- */

static size_t nprobe_default(const struct ivf *ivf, size_t k, double average)
{
    size_t share = ivf->lists / NPROBE_SHARE + 1;
    size_t for_k = (size_t)ceil((double)(k * ROWS_PER_HIT) / average);
    return share > for_k ? share : for_k;
}

/* Sets the effort; false when comparing all allowed rows takes no longer. */
static bool plan(struct probing *p, bool sifts)
{
    const struct ivf *ivf = p->ivf;
    const struct index_query *q = p->q;
    const double rows = (double)p->space->rows->rows;
    const double allowed = q->filter == NULL ? rows : (double)q->filter->allowed_len;
    const double average = rows / (double)ivf->lists;
    const bool has_guests = sifts && ivf->guests != NULL;
    size_t nprobe = q->nprobe == 0 ? nprobe_default(ivf, q->k, average) : q->nprobe;
    nprobe *= ivf->guests != NULL && !sifts ? WITHOUT_GUESTS : 1;
    nprobe = nprobe < ivf->lists ? nprobe : ivf->lists;
    p->weighs = has_guests && distance_is_cosine(p->space->rows->distance);
    double enough = (double)nprobe * average;
    if (has_guests && q->filter != NULL) {
        enough *= pow(allowed / rows, FEWER_ROWS_POWER) * (p->weighs ? 1 : 2);
    }
    enough = fmax(ceil(enough), (double)q->k);
    const double passed = enough * rows / allowed; /* allowed or not */
    const bool by_rows = q->filter != NULL || p->weighs;
    p->lists = by_rows ? 1 : nprobe;
    p->rows = by_rows ? (size_t)enough : q->k;
    return nprobe < ivf->lists && enough < allowed &&
           (!has_guests || passed < PASSED_PER_SCANNED * allowed);
}

enum shoal_err ivf__search(const void *state, const struct index_space *space,
                           const struct index_query *q, struct shortlist *best, struct errbuf *why)
{
    const struct ivf *ivf = state;
    const bool sifts = ivf->sketches.blocks != NULL && space_takes_sketches(space);
    struct probing p = { .ivf = ivf, .space = space, .q = q, .best = best };
    if (!plan(&p, sifts)) {
        space_scan(space, q->filter, best);
        return SHOAL_OK;
    }
    return sifts ? probe_by_sketches(&p, why) : probe(&p, why);
}
