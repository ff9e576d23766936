/* The model cache's state. Private to model_cache*.c; model_cache.c explains a slot's states. */
#ifndef SHOAL_MODELS_WORKERS_MODEL_CACHE_PRIVATE_H
#define SHOAL_MODELS_WORKERS_MODEL_CACHE_PRIVATE_H

#include "base/thread.h"
#include "models/workers/model_cache.h"
#include "slm/hub/pull.h"

#include <time.h>

enum slot_state { SLOT_MISSING, SLOT_ASLEEP, SLOT_BUSY, SLOT_LOADED };

struct model_cache_slot {
    struct listed_model file; /* Only its path and signature change, and never while busy. */
    bool is_default;          /* It is the first of its kind. */
    bool in_store;            /* It is in the cache because the store lists it. */

    /* guarded by the cache's lock */
    bool removed; /* The store no longer lists it, so no request gets it. */
    bool stale;   /* It is to be freed: the store has another file, or an untrusted signature. */
    enum slot_state state;
    struct model_handle handle;   /* what its users get while it is loaded */
    struct model_info info;       /* It comes from the file's head until the model is loaded. */
    struct served_model measured; /* has a generator's speeds, and the time of the last load */
    uint64_t bytes;               /* of its file */
    uint32_t weights;             /* as in struct served_model */
    uint64_t head_bytes;          /* what it takes here if it is split */
    unsigned waiters;             /* requests that wait until it is loaded */
    bool is_dismissed;            /* It is the next to make room for another. */
    struct embedder_prefixes prefixes;
    unsigned users;
    uint64_t used_ns;
    uint64_t retry_ns;                    /* After a failure it is not loaded before this time. */
    char fetch[PULL_STATE_MAX];           /* how far its download is, or "failed" */
    char signer[SSH_FINGERPRINT_LEN + 1]; /* empty: it has no good signature */
    bool has_bad_signature;
    bool is_on_demand;       /* It is missing, and is not fetched before a request needs it. */
    bool is_prefetched;      /* It is fetched whether or not a request needs it. */
    bool is_requested;       /* A request has needed it since its last download failed. */
    uint64_t fetch_pause_ms; /* after that failure; 0: there was none */
    uint64_t fetch_again_ns; /* when that pause ends */
    struct errbuf trouble;   /* about such a signature, or else why it cannot be loaded */

    /* While the slot is busy, these belong to the thread that loads it. */
    struct errbuf why; /* why it cannot be used: a failure, or its download */
    struct model_seal seal;
};

struct model_cache {
    const struct clock *clock;
    uint32_t threads;
    uint64_t idle_ms;
    uint64_t memory_bytes;
    bool is_memory_given;
    struct generator_config generator;
    struct worker_peers *peers;
    const struct trusted_keys *keys;
    const struct model_fit *fit;
    bool has_authenticated_links;
    const char *zone;
    size_t first_len;           /* how many models there were at the start */
    char store[DISK_PATH_MAX];  /* empty: none */
    struct timespec store_seen; /* when its list last changed; only the tidying job uses it */
    struct mutex lock;
    struct cond changed; /* A slot is no longer busy or used, or the cache has stopped. */
    /* guarded by lock */
    bool stopped;
    unsigned room_waiters; /* requests that wait until a model in use can be evicted */
    uint64_t changes;
    uint64_t lent_bytes;
    size_t len;
    struct model_cache_slot models[MODELS_MAX];
};

/* Reads what can be known of a model before it is loaded. */
void model_cache__describe(const struct model_cache *cache, struct model_cache_slot *m);
/* Verifies its signature, and notes what will keep it from loading. */
void model_cache__foresee_trouble(const struct model_cache *cache, struct model_cache_slot *m);
void model_cache__unload(struct model_handle *handle);
/* Reserves the parts of a model that is too large, whose slot is busy. */
SHOAL_MUST_CHECK enum shoal_err model_cache__split(const struct model_cache *cache,
                                                   const struct model_cache_slot *m,
                                                   struct split_model **out, struct errbuf *why);
/* Sets the trouble of a model that is too large if no other worker may help with it. */
void model_cache__foresee_split(const struct model_cache *cache, struct model_cache_slot *m);
/* Returns the tokens of a split model's context, all of which are allocated at once. */
uint32_t model_cache__split_context(const struct model_cache *cache);

/* The caller of these holds the lock. */
void model_cache__set_fetch_state(struct model_cache_slot *m, const char *state);
/* Has a missing model fetched before those that no request has needed. */
void model_cache__request_fetch(struct model_cache *cache, struct model_cache_slot *m);
bool model_cache__is_too_large(const struct model_cache *cache, const struct model_cache_slot *m);
/* Returns whether it is split and has lost a part. */
bool model_cache__is_lost(const struct model_cache_slot *m);
uint64_t model_cache__held_bytes(const struct model_cache *cache, const struct model_cache_slot *m);
uint64_t model_cache__free_bytes(const struct model_cache *cache, bool after_evictions);
bool model_cache__is_idle(const struct model_cache_slot *m);
/* Returns the language model that has to leave before this model is loaded, or NULL. */
struct model_cache_slot *model_cache__find_victim(struct model_cache *cache,
                                                  const struct model_cache_slot *m);
/* The lock is given up while the model is freed. */
void model_cache__evict(struct model_cache *cache, struct model_cache_slot *m);

#endif
