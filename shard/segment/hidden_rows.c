#include "shard/segment/hidden_rows.h"

#include "base/mem.h"

struct hidden_rows *hidden_rows_new(struct mark_changes of)
{
    struct hidden_rows *h = mem_calloc(1, sizeof(*h));
    if (h != NULL) {
        atomic_init(&h->refs, 1);
        arena_init(&h->arena, SIZE_MAX);
        h->of = of;
    }
    return h;
}

struct hidden_rows *hidden_rows_ref(struct hidden_rows *h)
{
    if (h != NULL) {
        atomic_fetch_add_explicit(&h->refs, 1, memory_order_relaxed);
    }
    return h;
}

void hidden_rows_unref(struct hidden_rows *h)
{
    while (h != NULL && atomic_fetch_sub_explicit(&h->refs, 1, memory_order_acq_rel) == 1) {
        struct hidden_rows *staged = h->staged;
        arena_release(&h->arena);
        mem_free(h);
        h = staged;
    }
}
