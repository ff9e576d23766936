/* Collection, as the coordinator sees it: where its points lie and how to reach its shards.
 *
 * Points are dealt among the shards of a group: a point belongs to the slot point_id_hash(id) %
 * COLLECTION_SLOTS, and each shard has a range of slots: evenly at first, until one is split.
 * Mostly all shards are one group. Where those who write say by a shard key where a point is to
 * lie, each key has a group of its own, and one id may be in several of them, as different points.
 * The first shard has no key then and no points: it keeps what holds for all shards, the payload
 * indexes, for keys that are yet to come.
 *
 * A request that names keys is answered by that part of the collection (collection_choose), which
 * is a collection like any other.
 *
 * Threads: immutable once made, reference-counted; any number of readers. A change of the
 * collection makes a new one. */
#ifndef SHOAL_QUERY_COLLECTION_H
#define SHOAL_QUERY_COLLECTION_H

#include "base/arena.h"
#include "base/err.h"
#include "base/point/point_id.h"
#include "base/pool.h"
#include "base/scope.h"
#include "base/zone.h"
#include "query/channel.h"
#include "shard/field/schema.h"

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#define COLLECTION_SLOTS 4096
#define COLLECTION_SHARDS_MAX 256

struct collection_shard {
    uint64_t id;
    uint32_t number; /* its place in the whole collection, as users know it; a maker leaves it 0 */
    struct channel *channel; /* owned by the collection */
    const char *key;    /* JSON: a text or a whole number; NULL: none. Copied by the collection */
    uint32_t slots_end; /* it has the slots below, down to those of the shard before it in its
                           group. 0, of all in the group: each has as many as the others */
};

struct collection_group {
    size_t first, len; /* of its shards */
};

struct access_rules;
struct query_context;

/* Where a newer state of a collection comes from, after one of its shards was split. */
struct collection_source {
    /* The collection of this name as it is now, with a reference, or as it is after a moment: waits
     * for the next change, but not for long. NULL: there is none any more. */
    struct collection *(*renew)(void *arg, const char *name, uint64_t deadline_ns);
    /* Returns when the collection takes readers (readers.h). NULL: it needs no preparation. */
    enum shoal_err (*enable_readers)(void *arg, const char *name, bool joint, struct errbuf *why);
    void *arg; /* outlives the collection */
};

/* The second embedder of a collection that is changing from one to another. No text is NULL. */
struct collection_standby {
    char *embedder; /* "": there is none */
    char *query_prefix, *passage_prefix, *fingerprint;
};

struct collection {
    char *name;
    struct schema schema;
    uint32_t idf; /* sparse spaces, a bit each, where a query's weights are scaled by rarity */
    size_t shards_len;
    struct collection_shard *shards;
    size_t groups_len;
    struct collection_group *groups;
    struct pool *helpers; /* as in the configuration */
    bool wants_key;       /* whoever writes points must choose among the keys first */
    char *embedder;       /* the model that makes its vectors of texts; "": none is named */
    /* These are as in the collection's settings, and never NULL. */
    char *query_prefix, *passage_prefix, *fingerprint;
    struct collection_standby standby;
    bool local_only;                   /* Its texts never go to a provider of models. */
    bool drops_originals;              /* Uploaded files are not kept beside their text. */
    uint32_t chunk_words;              /* the size of its documents' chunks; 0: the default */
    bool has_readers;                  /* Callers are held to the readers of its points. */
    bool takes_readers;                /* Every gateway does that, so readers may be written. */
    bool has_joint_readers;            /* Some point may have a joint list (readers.h). */
    struct zone_set zones;             /* where its data may go */
    struct access_rules *access_rules; /* NULL: none; a part borrows those of the whole */
    struct collection_source source;
    void *rules; /* the maker's own, as in the configuration */
    void (*free_rules)(void *rules);
    struct collection_own *own; /* whose points alone are meant (own.h); NULL: all */
    struct collection *whole;   /* that this is a part of, with a reference; it has all else */
    atomic_uint refs;
};

struct collection_config {
    struct slice name;
    struct slice embedder, query_prefix, passage_prefix, fingerprint;
    struct slice standby, standby_query_prefix, standby_passage_prefix, standby_fingerprint;
    bool local_only, drops_originals, has_readers, takes_readers, has_joint_readers;
    uint32_t chunk_words;
    struct slice access_rules; /* as access_rules.h reads them; empty: none */
    struct zone_set zones;
    const struct schema *schema;
    uint32_t idf;
    size_t shards_len;                     /* 1..COLLECTION_SHARDS_MAX */
    const struct collection_shard *shards; /* channels are taken over on success only */
    /* Whose idle threads answer for shards of this process beside a request's own. It outlives the
     * collection. NULL: the request's does all. */
    struct pool *helpers;
    bool keyed;                      /* each key has a group; its shards stand next to each other */
    struct collection_source source; /* zeros: there is no newer one */
    /* What the maker holds requests to, and nothing here looks at. Taken over on success only, and
     * freed with the last reference. */
    void *rules;
    void (*free_rules)(void *rules); /* NULL: there are none */
};

/* Lets a part of a collection treat documents as the whole does. The texts stay the whole's. */
static inline void collection_share_models(struct collection *part, const struct collection *whole)
{
    part->embedder = whole->embedder;
    part->query_prefix = whole->query_prefix;
    part->passage_prefix = whole->passage_prefix;
    part->fingerprint = whole->fingerprint;
    part->standby = whole->standby;
    part->local_only = whole->local_only;
    part->zones = whole->zones;
    part->drops_originals = whole->drops_originals;
    part->chunk_words = whole->chunk_words;
    part->has_readers = whole->has_readers;
    part->takes_readers = whole->takes_readers;
    part->has_joint_readers = whole->has_joint_readers;
    part->access_rules = whole->access_rules;
}

/* Where the slots of the i-th of `len` shards end that share all slots evenly. */
static inline uint32_t collection_even_end(size_t i, size_t len)
{
    return (uint32_t)(((i + 1) * COLLECTION_SLOTS + len - 1) / len);
}

/* Returns the shard key of a group as JSON, which is empty in a collection without keys. */
static inline struct slice collection_group_key(const struct collection *c, size_t group)
{
    return slice_from_str(c->shards[c->groups[group].first].key);
}

/* One reference for the caller. SHOAL_ENOMEM; SHOAL_ECORRUPT: the access rules. */
SHOAL_MUST_CHECK enum shoal_err collection_new(const struct collection_config *config,
                                               struct collection **out);
void collection_ref(struct collection *c);
void collection_unref(struct collection *c); /* NULL is fine; the last one frees the channels */
SCOPE_POINTER(struct collection, collection_unref);
/* The shard of a group, by its place among all, that has the point or would have it. */
size_t collection_shard_of(const struct collection *c, const struct collection_group *group,
                           const struct point_id *id);

/* Shows the collection as it would be after a switch to its standby embedder. The view is not
 * counted, and lives as long as `c`. False: there is no standby. */
bool collection_view_standby(const struct collection *c, struct collection *view);

/* Whether points can be written: not without a key where there are such. SHOAL_EINVAL. */
SHOAL_MUST_CHECK enum shoal_err collection_check_key(const struct collection *c,
                                                     struct errbuf *why);

/* The same part of a newer state of the collection: for a request that was refused since a shard
 * was split. *newer is the caller's to give back, once the part is of no use; it may be NULL. NULL:
 * there is none. */
const struct collection *collection_renew(const struct collection *c, uint64_t deadline_ns,
                                          struct arena *arena, struct collection **newer);

/* Which keys are meant, as JSON texts. */
struct collection_keys {
    const struct slice *list;
    size_t len;            /* 1.. */
    struct slice fallback; /* takes the place of the only key where there is no such; empty: none */
};
/* The part of a collection that has these keys. It lives in the arena, as long as `c` at most, and
 * is not counted. SHOAL_EINVAL "Shard key .. not found"; SHOAL_ENOTFOUND when there is no fallback
 * either. */
SHOAL_MUST_CHECK enum shoal_err collection_choose(const struct collection *c,
                                                  const struct collection_keys *keys,
                                                  struct arena *arena,
                                                  const struct collection **out,
                                                  struct errbuf *why);

#endif
