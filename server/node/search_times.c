#include "server/node/search_times.h"

#include "base/hash.h"

#include <sys/param.h>

#define US_BITS 16U
#define US_MAX ((1U << US_BITS) - 1)

uint64_t search_likeness(const struct shard_request *q)
{
    const struct shard_query *s = &q->search;
    const struct search_params *p = &s->params;
    const float effort[] = { p->min_recall, p->oversampling, p->miss_weight };
    const uint32_t numbers[] = { s->space,        s->k,          p->ef,
                                 p->nprobe,       p->no_rescore, p->ignore_codes,
                                 p->indexed_only, q->what.spaces };
    const uint64_t hash = hash64_seeded(effort, sizeof(effort), hash64(numbers, sizeof(numbers)));
    return q->filter_json.len == 0 ? hash
                                   : hash64_seeded(q->filter_json.data, q->filter_json.len, hash);
}

static uint32_t tag_of(uint64_t likeness)
{
    return (uint32_t)likeness & ~US_MAX;
}

void search_times_clear(struct search_times *t)
{
    for (size_t i = 0; i < SEARCH_TIMES_LEN; i++) {
        atomic_store_explicit(&t->list[i], 0, memory_order_relaxed);
    }
}

unsigned search_times_get(const struct search_times *t, uint64_t likeness)
{
    const uint32_t entry = atomic_load_explicit(&t->list[likeness % SEARCH_TIMES_LEN],
                                                memory_order_relaxed);
    return (entry & ~US_MAX) == tag_of(likeness) ? entry & US_MAX : 0;
}

void search_times_note(struct search_times *t, uint64_t likeness, uint64_t us)
{
    const unsigned was = search_times_get(t, likeness);
    const unsigned most = was > 0 ? MIN(2 * was, US_MAX) : US_MAX;
    atomic_store_explicit(&t->list[likeness % SEARCH_TIMES_LEN],
                          tag_of(likeness) | (uint32_t)MIN(MAX(us, 1), most), memory_order_relaxed);
}
