#include "server/service/collection_tallies.h"

#include "base/hash.h"
#include "base/mem.h"
#include "base/thread.h"

#include <string.h>

#define BUCKETS 1024u /* a power of two */

struct tallied_collection {
    struct collection_tally tally;
    char *name; /* tally.collection */
    struct tallied_collection *next;
};

struct collection_tallies {
    struct mutex mutex;
    struct tallied_collection *buckets[BUCKETS]; /* mutex, as is the next */
    size_t len;
};

enum shoal_err collection_tallies_new(struct collection_tallies **out)
{
    *out = mem_calloc(1, sizeof(**out));
    if (*out == NULL) {
        return SHOAL_ENOMEM;
    }
    mutex_init(&(*out)->mutex);
    return SHOAL_OK;
}

static bool drop(void *arg, const struct collection_tally *tally)
{
    (void)arg;
    (void)tally;
    return false;
}

void collection_tallies_free(struct collection_tallies *t)
{
    if (t == NULL) {
        return;
    }
    collection_tallies_each(t, drop, NULL);
    mutex_release(&t->mutex);
    mem_free(t);
}

static bool is_of(const struct tallied_collection *e, const struct collection_tally *key)
{
    return e->tally.route == key->route && e->tally.status == key->status &&
           strcmp(e->tally.collection, key->collection) == 0;
}

/* Under the lock; NULL when there is no room. */
static struct tallied_collection *find_or_make(struct collection_tallies *t,
                                               const struct collection_tally *key)
{
    const uint64_t seed = (uintptr_t)key->route + key->status;
    const uint64_t hash = hash64_seeded(key->collection, strlen(key->collection), seed);
    struct tallied_collection **bucket = &t->buckets[hash % BUCKETS];
    struct tallied_collection *e = *bucket;
    while (e != NULL && !is_of(e, key)) {
        e = e->next;
    }
    if (e != NULL || t->len == COLLECTION_TALLIES_MAX) {
        return e;
    }
    e = mem_calloc(1, sizeof(*e));
    if (e == NULL || (e->name = mem_strdup(key->collection)) == NULL) {
        mem_free(e);
        return NULL;
    }
    e->tally = *key;
    e->tally.collection = e->name;
    e->next = *bucket;
    *bucket = e;
    t->len++;
    return e;
}

void collection_tallies_add(struct collection_tallies *t, const char *collection,
                            const struct operation *route, unsigned status, uint64_t took_ns)
{
    const struct collection_tally key = { .collection = collection,
                                          .route = route,
                                          .status = status };
    mutex_lock(&t->mutex);
    struct tallied_collection *e = find_or_make(t, &key);
    if (e != NULL) {
        e->tally.count++;
        e->tally.total_us += took_ns / 1000;
    }
    mutex_unlock(&t->mutex);
}

void collection_tallies_each(struct collection_tallies *t, collection_tally_fn *each, void *arg)
{
    mutex_lock(&t->mutex);
    for (size_t i = 0; i < BUCKETS; i++) {
        struct tallied_collection **at = &t->buckets[i];
        while (*at != NULL) {
            struct tallied_collection *e = *at;
            if (each(arg, &e->tally)) {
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
