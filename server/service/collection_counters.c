#include "server/service/collection_counters.h"

#include "base/hash.h"
#include "base/mem.h"
#include "base/thread.h"

#include <string.h>

#define BUCKETS 1024u /* a power of two */

struct counted_collection {
    struct collection_count counted;
    char *name; /* counted.collection */
    struct counted_collection *next;
};

struct collection_counters {
    struct mutex mutex;
    struct counted_collection *buckets[BUCKETS]; /* mutex, as is the next */
    size_t len;
};

enum shoal_err collection_counters_new(struct collection_counters **out)
{
    *out = mem_calloc(1, sizeof(**out));
    if (*out == NULL) {
        return SHOAL_ENOMEM;
    }
    mutex_init(&(*out)->mutex);
    return SHOAL_OK;
}

static bool drop(void *arg, const struct collection_count *counted)
{
    (void)arg;
    (void)counted;
    return false;
}

void collection_counters_free(struct collection_counters *t)
{
    if (t == NULL) {
        return;
    }
    collection_counters_each(t, drop, NULL);
    mutex_release(&t->mutex);
    mem_free(t);
}

static bool is_of(const struct counted_collection *e, const struct collection_count *key)
{
    return e->counted.operation == key->operation && e->counted.status == key->status &&
           strcmp(e->counted.collection, key->collection) == 0;
}

/* Under the lock; NULL when there is no room. */
static struct counted_collection *find_or_make(struct collection_counters *t,
                                               const struct collection_count *key)
{
    const uint64_t seed = (uintptr_t)key->operation + key->status;
    const uint64_t hash = hash64_seeded(key->collection, strlen(key->collection), seed);
    struct counted_collection **bucket = &t->buckets[hash % BUCKETS];
    struct counted_collection *e = *bucket;
    while (e != NULL && !is_of(e, key)) {
        e = e->next;
    }
    if (e != NULL || t->len == COLLECTION_COUNTERS_MAX) {
        return e;
    }
    e = mem_calloc(1, sizeof(*e));
    if (e == NULL || (e->name = mem_strdup(key->collection)) == NULL) {
        mem_free(e);
        return NULL;
    }
    e->counted = *key;
    e->counted.collection = e->name;
    e->next = *bucket;
    *bucket = e;
    t->len++;
    return e;
}

void collection_counters_add(struct collection_counters *t, const char *collection,
                             const struct operation *operation, unsigned status, uint64_t took_ns)
{
    const struct collection_count key = { .collection = collection,
                                          .operation = operation,
                                          .status = status };
    mutex_lock(&t->mutex);
    struct counted_collection *e = find_or_make(t, &key);
    if (e != NULL) {
        e->counted.count++;
        e->counted.total_us += took_ns / 1000;
    }
    mutex_unlock(&t->mutex);
}

void collection_counters_each(struct collection_counters *t, collection_count_fn *each, void *arg)
{
    mutex_lock(&t->mutex);
    for (size_t i = 0; i < BUCKETS; i++) {
        struct counted_collection **at = &t->buckets[i];
        while (*at != NULL) {
            struct counted_collection *e = *at;
            if (each(arg, &e->counted)) {
                at = &e->next;
                continue;
            }
            *at = e->next;
            t->len--;
            mem_free(e->name);
            mem_free(e);
        }
    }
    mutex_unlock(&t->mutex);
}
