#include "rag/ingest/document_progress.h"

#include "base/hash.h"

void document_progress_init(struct document_progress *p)
{
    *p = (struct document_progress){ .list = { { 0 } } };
    mutex_init(&p->mutex);
}

void document_progress_release(struct document_progress *p)
{
    mutex_release(&p->mutex);
}

/* Its place, or DOCUMENT_PROGRESS_MAX. */
static size_t find(const struct document_progress *p, uint64_t collection)
{
    size_t i = 0;
    while (i < DOCUMENT_PROGRESS_MAX &&
           (p->list[i].seen_ns == 0 || p->list[i].collection != collection)) {
        i++;
    }
    return i;
}

/* The place that nobody has told of for the longest time; free ones are the oldest. */
static size_t find_oldest(const struct document_progress *p)
{
    size_t oldest = 0;
    for (size_t i = 1; i < DOCUMENT_PROGRESS_MAX; i++) {
        oldest = p->list[i].seen_ns < p->list[oldest].seen_ns ? i : oldest;
    }
    return oldest;
}

void document_progress_begin(struct document_progress *p, struct slice collection, uint64_t total,
                             uint64_t now_ns)
{
    const uint64_t hash = hash64(collection.data, collection.len);
    mutex_lock(&p->mutex);
    size_t i = find(p, hash);
    if (i == DOCUMENT_PROGRESS_MAX) {
        i = find_oldest(p);
        p->list[i].collection = hash;
        p->list[i].done = 0;
        p->list[i].under_way = 0;
    }
    p->list[i].total = total;
    p->list[i].seen_ns = now_ns;
    p->list[i].under_way++;
    mutex_unlock(&p->mutex);
}

void document_progress_end(struct document_progress *p, struct slice collection,
                           const uint64_t *done, uint64_t now_ns)
{
    mutex_lock(&p->mutex);
    const size_t i = find(p, hash64(collection.data, collection.len));
    if (i < DOCUMENT_PROGRESS_MAX && p->list[i].under_way > 0) {
        p->list[i].done = done != NULL ? *done : p->list[i].done;
        p->list[i].under_way--;
        const bool all = p->list[i].done >= p->list[i].total && p->list[i].under_way == 0;
        p->list[i].seen_ns = all ? 0 : now_ns;
    }
    mutex_unlock(&p->mutex);
}

bool document_progress_get(struct document_progress *p, struct slice collection, uint64_t now_ns,
                           uint64_t *done, uint64_t *total)
{
    *done = 0;
    *total = 0;
    mutex_lock(&p->mutex);
    const size_t i = find(p, hash64(collection.data, collection.len));
    const bool known = i < DOCUMENT_PROGRESS_MAX &&
                       (p->list[i].under_way > 0 ||
                        now_ns < p->list[i].seen_ns + DOCUMENT_PROGRESS_NS);
    if (known) {
        *done = p->list[i].done;
        *total = p->list[i].total;
    }
    mutex_unlock(&p->mutex);
    return known;
}
