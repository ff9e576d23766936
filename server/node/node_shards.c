#include "server/node/node_shards.h"

#include "base/array.h"
#include "base/mem.h"
#include "base/order.h"

#include <assert.h>
#include <string.h>

/* Where the shard stands or would stand. */
static size_t place(const struct node_shards *s, uint64_t id)
{
    size_t lo = 0;
    LOWER_BOUND(lo, s->len, s->list[lo]->id < id);
    return lo;
}

struct node_shard *node_shards__find(const struct node_shards *s, uint64_t id)
{
    const size_t at = place(s, id);
    return at < s->len && s->list[at]->id == id ? s->list[at] : NULL;
}

struct node_shard *node_shards__after(const struct node_shards *s, uint64_t id)
{
    const size_t at = place(s, id + 1);
    return at < s->len ? s->list[at] : NULL;
}

uint64_t node_shards__last(const struct node_shards *s)
{
    return s->len == 0 ? 0 : s->list[s->len - 1]->id;
}

struct node_shard *node_shards__add(struct node_shards *s, struct node *n, uint64_t id)
{
    assert(node_shards__find(s, id) == NULL);
    struct node_shard *h = mem_calloc(1, sizeof(*h));
    if (h == NULL || ARRAY_INSERT(NULL, s->list, s->len, &s->cap, place(s, id), h) != SHOAL_OK) {
        mem_free(h);
        return NULL;
    }
    h->node = n;
    h->id = id;
    return h;
}

void node_shards__remove(struct node_shards *s, struct node_shard *h)
{
    const size_t at = place(s, h->id);
    assert(at < s->len && s->list[at] == h && h->refs == 0);
    s->len--;
    memmove(&s->list[at], &s->list[at + 1], (s->len - at) * sizeof(struct node_shard *));
}

void node_shard__free(struct node_shard *h)
{
    assert(h->shard == NULL);
    catalog_collection_unref(h->of);
    mem_free(h->failure);
    mem_free(h->info);
    mem_free(h);
}

void node_shards__release(struct node_shards *s)
{
    for (size_t i = 0; i < s->len; i++) {
        assert(s->list[i]->refs == 0);
        node_shard__free(s->list[i]);
    }
    mem_free(s->list);
    *s = (struct node_shards){ .list = NULL };
}

/* --- the open ones ---------------------------------------------------------------------------- */

static bool is_linked(const struct node_shards *s, const struct node_shard *h)
{
    return h->newer != NULL || s->newest == h;
}

void node_shards__closed(struct node_shards *s, struct node_shard *h)
{
    assert(is_linked(s, h));
    *(h->newer == NULL ? &s->newest : &h->newer->older) = h->older;
    *(h->older == NULL ? &s->oldest : &h->older->newer) = h->newer;
    h->older = NULL;
    h->newer = NULL;
    s->open_len--;
}

void node_shards__touch(struct node_shards *s, struct node_shard *h)
{
    assert(h->shard != NULL);
    if (s->newest == h) {
        return;
    }
    if (is_linked(s, h)) {
        node_shards__closed(s, h);
    } else { /* Its first search may have to wait for the leader, or for the disk. */
        search_times_clear(&h->search_times);
    }
    h->older = s->newest;
    *(s->newest == NULL ? &s->oldest : &s->newest->newer) = h;
    s->newest = h;
    s->open_len++;
}
