#include "index/progress.h"

#include "base/mem.h"

#include <sys/param.h>

/* So many times the rows of the first search are kept. A search that needs more starts anew. */
#define KEPT_PER_WANTED 32

void index_progress_free(struct index_progress *p)
{
    if (p != NULL && p->own != NULL) {
        p->ops->end(p->state, p->own);
    }
    mem_free(p);
}

enum shoal_err progress_prepare(const struct index_ops *ops, const void *state,
                                const struct index_space *space, const struct index_query *q,
                                size_t pool, struct errbuf *why)
{
    const struct index_progress now = {
        .ops = ops,
        .state = state,
        .allowed = q->filter != NULL ? q->filter->allowed_len : space->rows->rows,
        .by_codes = space->codes != NULL,
    };
    const size_t wanted = MIN(MAX(pool, q->ef), now.allowed);
    struct index_progress *p = *q->progress;
    if (p != NULL && p->state == state && p->allowed == now.allowed &&
        p->by_codes == now.by_codes && p->compared.k >= wanted) {
        space_set_order(space, q->ties, &p->compared); /* Each step lends an order of its own. */
        return SHOAL_OK;
    }
    index_progress_free(p);
    const size_t kept = MIN(MIN(wanted * KEPT_PER_WANTED, INDEX_EF_MAX), now.allowed);
    *q->progress = p = mem_alloc(sizeof(*p) + SHORTLIST_BYTES(kept));
    if (p == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a search");
    }
    *p = now;
    shortlist_init(&p->compared, kept, p + 1);
    space_set_order(space, q->ties, &p->compared);
    return SHOAL_OK;
}
