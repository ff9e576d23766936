/* The shards that a node knows, by their ids, and those that are open, by when they were last asked
 * for. Private to the node; under its mutex. */
#ifndef SHOAL_SERVER_NODE_SHARDS_H
#define SHOAL_SERVER_NODE_SHARDS_H

#include "base/err.h"
#include "server/catalog/catalog.h"
#include "server/node/replica_lag.h"
#include "server/node/search_times.h"
#include "shard/shard.h"

#include <stdbool.h>
#include <stdint.h>

struct node;
struct shard_replicas;

struct node_failure {
    enum shoal_err rc;
    struct errbuf why;
    uint64_t retry_ns; /* not opened again before (real monotonic clock) */
};

struct node_shard {
    struct node *node;
    uint64_t id;
    struct catalog_collection *of;   /* a reference */
    struct shard *shard;             /* NULL: it is not open */
    struct shard_replicas *replicas; /* while it is open; NULL: there is no other */
    struct node_failure *failure;    /* of the last opening; NULL: none */
    char *info;                      /* JSON of what it was like when it closed; NULL: not known */
    uint32_t unerased_s;             /* shard_unerased_since when it closed */
    int64_t first_expiry_us;         /* shard_first_expiry when it closed; 0: not known */
    unsigned refs;
    uint64_t member;     /* it is to be this one in the group of its replicas; 0: there is none */
    uint64_t opened_as;  /* the one that it was opened as last, or tried to be */
    uint64_t damaged_as; /* the one whose files were found damaged; 0: none */
    uint64_t unled_ns; /* since when nobody leads two replicas that are to part; 0: somebody does */
    bool restored;     /* see node_restore_adopt */
    bool busy;         /* some thread opens, closes or removes it */
    bool changed;      /* the open shard is to be told of its collection's settings */
    bool leaving;      /* the map has it no more */
    bool awaited;      /* its replicas come and go: it is to be open */
    bool moving;       /* its replicas are not those of the map yet */
    bool is_part;      /* of a shard that is being split: nobody reads it yet */
    bool has_begun;    /* to serve: it has caught up since it was opened */
    uint64_t split_ns; /* others have taken over: it is to leave then (real monotonic clock) */
    struct replica_lag lag;           /* any thread's */
    _Atomic uint64_t used_ms;         /* of the wall clock (node_use.h); 0: not since the start */
    struct search_times search_times; /* any thread's */
    uint64_t saved_ms;                /* what its directory says of that; 0: not read yet */
    struct node_shard *older, *newer; /* among the open ones */
};

struct node_shards {
    struct node_shard **list; /* by id */
    size_t len, cap;
    struct node_shard *oldest, *newest;
    size_t open_len;
};

/* It is to be opened anew: it is open alone, or as a member that has left its group, and came again
 * while this node heard nothing of it. */
static inline bool node_shard__is_outdated(const struct node_shard *h)
{
    return h->shard != NULL && h->member != 0 && h->opened_as != h->member;
}

/* Closed and without references are those that are left. */
void node_shards__release(struct node_shards *s);
struct node_shard *node_shards__find(const struct node_shards *s, uint64_t id); /* or NULL */
/* The first with a greater id; NULL: none. */
struct node_shard *node_shards__after(const struct node_shards *s, uint64_t id);
uint64_t node_shards__last(const struct node_shards *s); /* the greatest id; 0: there is none */
/* NULL: out of memory. */
struct node_shard *node_shards__add(struct node_shards *s, struct node *n, uint64_t id);
/* Takes it off the list; the caller frees it. */
void node_shards__remove(struct node_shards *s, struct node_shard *h);
void node_shard__free(struct node_shard *h);

/* It was opened, or asked for: the last to be closed. */
void node_shards__touch(struct node_shards *s, struct node_shard *h);
void node_shards__closed(struct node_shards *s, struct node_shard *h);

#endif
