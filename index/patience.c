#include "index/patience.h"

#include <math.h>

/* The fewer hits may be missed, the longer it takes to see that none comes. With this a search for
 * 10 hits at a recall of .95 spends five times the work of its last hit. Four times find .944 where
 * the hits come in small clusters. */
#define TIMES_PER_ROOT 3.0
/* A look reads the whole shortlist, so the work grows by this factor between two. */
#define LOOK_GROWTH 1.125

struct index_patience index_patience_of(const struct index_query *q)
{
    const double misses = (double)q->missed_max * (double)q->k;
    return (struct index_patience){ .k = q->k,
                                    .times = misses > 0 ? 1 + (TIMES_PER_ROOT / sqrt(misses)) : 0,
                                    .mark = INFINITY };
}

void index_patience_look(struct index_patience *p, struct shortlist *best, double work)
{
    size_t within = 0;
    for (size_t i = 0; i < best->len; i++) {
        within += best->keys[i] <= p->mark;
    }
    p->next_look = work * LOOK_GROWTH;
    if (best->len < p->k) {
        p->until = INFINITY;
    } else if (within != p->marked) {
        p->until = work * p->times;
        p->marked = shortlist_front(best, p->k);
        p->mark = -INFINITY;
        for (size_t i = 0; i < p->marked; i++) {
            p->mark = fmaxf(p->mark, best->keys[i]);
        }
    }
}
