#include "index/rescore.h"

#include "base/mem.h"
#include "base/page_faults.h"
#include "index/kernel/row_prefetch.h"
#include "index/quantize/rabitq.h"

#include <assert.h>
#include <math.h>

/* The hits are compared again before the errors of the codes are known, at least AGAIN_MIN rows;
 * of those that a coarse codec asks for, one in AGAIN_SHARE besides. Then the rows that are no more
 * than ERRORS_AWAY such errors away. */
#define AGAIN_MIN 10
#define AGAIN_SHARE 8
#define ERRORS_AWAY 2.5
/* These errors are known, not measured, and to be wrong by so many is all but impossible. */
#define ERRORS_AWAY_WORSE 4.0f
/* A list whose last row is nearer than this to the k-th hit may have left better rows out. */
#define ERRORS_AWAY_LAST 1.5
#define AGAIN_ROWS 64
/* The hardware fetches longer rows by itself while they are compared. */
#define FETCHED_BYTES_MAX 2048

/* Compares `len` rows of the list from `at` on by their floats, and returns the sum of the squares
 * of what the codes were wrong by. */
static double compare_again(const struct index_space *space, const struct shortlist *best,
                            size_t at, size_t len, struct topk *top)
{
    const struct kernel *kernel = kernel_for(space->rows->distance, space->rows->vectors.element);
    const size_t row_len = space->rows->vectors.dim * element_size(space->rows->vectors.element);
    double squares = 0;
    float keys[AGAIN_ROWS];
    for (size_t end = at + len; at < end; at += len) {
        len = end - at < AGAIN_ROWS ? end - at : AGAIN_ROWS;
        const bool reads_ahead = space->vectors_on_disk && page_faults_are_recent(len);
        for (size_t i = 0; i < len && reads_ahead; i++) {
            mem_read_ahead(packed_from(space->rows->vectors, best->rows[at + i]).at, row_len);
        }
        for (size_t i = 0; i < len; i++) { /* the pages of all are looked up side by side */
            const char *row = packed_from(space->rows->vectors, best->rows[at + i]).at;
            run_prefetch(row, 1);
            run_prefetch(row + row_len - 1, 1);
        }
        for (size_t i = 0; i < len && row_len <= FETCHED_BYTES_MAX; i++) {
            run_prefetch(packed_from(space->rows->vectors, best->rows[at + i]).at, row_len);
        }
        kernel->gather(space->query, space->rows->vectors.at, space->rows->vectors.dim,
                       best->rows + at, len, keys);
        for (size_t i = 0; i < len; i++) {
            double wrong = (double)keys[i] - (double)best->keys[at + i];
            squares += wrong * wrong;
            topk_push(top, best->rows[at + i], kernel_score(top->distance, keys[i]));
        }
    }
    return squares;
}

bool rescore(const struct index_space *space, struct shortlist *best, struct topk *top)
{
    const size_t spare = space->codes->ops->is_coarse ? best->k / AGAIN_SHARE : 0;
    size_t first = shortlist_front(best, top->k + spare > AGAIN_MIN ? top->k + spare : AGAIN_MIN);
    double squares = compare_again(space, best, 0, first, top);
    if (first == best->len) {
        return true;
    }
    float last = -INFINITY;
    assert(top->len == top->k); /* so that the first is the k-th best */
    double worst = kernel_key_bound(top->distance, top->hits[0].score);
    const double error = sqrt(squares / (double)first);
    double most = worst + ERRORS_AWAY * error;
    size_t more = first;
    for (size_t i = first; i < best->len; i++) {
        float key = best->keys[i];
        last = key > last ? key : last;
        best->keys[more] = key;
        best->rows[more] = best->rows[i];
        more += !((double)key > most);
    }
    (void)compare_again(space, best, first, more - first, top);
    worst = kernel_key_bound(top->distance, top->hits[0].score);
    return best->len < best->k || !((double)last < worst + ERRORS_AWAY_LAST * error);
}

void rescore_drop_worse(const struct index_space *space, float worst, struct shortlist *best)
{
    const struct codes *c = space->codes;
    const float bound = kernel_key_bound(space->rows->distance, worst);
    const float away = ERRORS_AWAY_WORSE * rabitq4_error(c, space->code_query);
    size_t kept = 0;
    for (size_t i = 0; i < best->len; i++) {
        const float key = best->keys[i];
        const uint32_t row = best->rows[i];
        best->keys[kept] = key;
        best->rows[kept] = row;
        kept += !(key - away * code_row_scale(c->rows + row * c->row_len) > bound);
    }
    best->len = kept;
}
