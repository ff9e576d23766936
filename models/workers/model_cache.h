/* Model cache: the models that a worker may use, by kind and name.
 *
 * A model is loaded when a request first asks for it, and other requests for it wait meanwhile. A
 * model that has not been used for idle_ms is evicted: it is asleep until it is asked for again.
 * A language model that finds no room in the cache's memory first evicts others, the least recently
 * used one first. If that one is in use, it takes no new requests and is evicted after its last.
 * The other kinds count against the memory, but are always loaded and never make room.
 * The cache also downloads the listed models that are not on this machine: those on demand when a
 * request asks for them, and the others from its start.
 *
 * Threads: any. */
#ifndef SHOAL_MODELS_WORKERS_MODEL_CACHE_H
#define SHOAL_MODELS_WORKERS_MODEL_CACHE_H

#include "base/clock.h"
#include "models/served_model.h"
#include "models/workers/model_fit.h"
#include "models/workers/models.h"
#include "slm/generator.h"
#include "slm/hub/signature.h"

/* A model that could not be loaded is tried again after this time. */
#define MODEL_CACHE_RETRY_MS 10000
/* A split model is tried sooner, since it may only wait for a worker. */
#define MODEL_CACHE_SPLIT_RETRY_MS 2000
/* A download that failed is tried again after this time, which doubles up to the second. */
#define MODEL_CACHE_PULL_AGAIN_MS 5000
#define MODEL_CACHE_PULL_AGAIN_MAX_MS 60000
/* The cache looks so often whether another process has finished a download. */
#define MODEL_CACHE_PULL_LOOK_MS 1000

struct model_cache;
struct model_cache_slot;
struct split_model;
struct worker_peers;

/* A model in use, which is not evicted. Only the member of its kind is set. */
struct model_handle {
    struct embedder *embedder;
    struct generator *generator;
    struct reader *reader;
    struct reranker *reranker;
    struct entailment *entailment;
    struct split_model *split; /* the parts of a generator that is split */
    struct model_cache_slot *from;
};

struct model_cache_config {
    const struct models *models; /* It is copied. */
    uint32_t threads;            /* for each model; 0: one per core */
    uint64_t idle_ms;            /* 0: idle models stay in memory */
    /* The memory for weights. A larger language model is split (split_model.h).
     * With 0 it is three quarters of
     * what the process may use, and a larger model is loaded alone. */
    uint64_t memory_bytes;
    /* How language models are served. The cache sets its model, clock and threads. */
    struct generator_config generator;
    const struct clock *clock;
    /* The directory of a store, or NULL. Its models enter and leave the cache as they are pulled
     * and removed. The text is copied. */
    const char *store;
    struct worker_peers *peers; /* They are asked for a missing model first. May be NULL. */
    /* Only the models that these have signed are loaded. They outlive the cache. May be NULL. */
    const struct trusted_keys *keys;
    const struct model_fit *fit;  /* What it has left out stays out. It lives as `keys` does. */
    bool has_authenticated_links; /* Without them no model is split. */
    const char *zone;             /* It outlives the cache. NULL: none */
};

/* Loads nothing yet. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err model_cache_open(const struct model_cache_config *config,
                                                 struct model_cache **out);
/* From now on nothing is loaded. A request for a model that is asleep gets SHOAL_ECANCELED. */
void model_cache_stop(struct model_cache *cache);
/* Ends the generations that are under way. No other call may be under way or follow. NULL is fine.
 */
void model_cache_close(struct model_cache *cache);

/* Waits until the model is loaded. An empty name means the first of the kind. The handle is valid
 * until it is released. SHOAL_EUNAVAILABLE: there is no such model, or it cannot be loaded;
 * SHOAL_ETIMEOUT; SHOAL_ECANCELED. */
SHOAL_MUST_CHECK enum shoal_err model_cache_acquire(struct model_cache *cache, enum model_kind kind,
                                                    struct slice name, uint64_t deadline_ns,
                                                    struct model_handle *out, struct errbuf *why);
void model_cache_release(struct model_cache *cache, const struct model_handle *handle);

/* Loads the first model of each kind, and downloads the missing ones as they become due. Returns
 * when none is missing, or after model_cache_stop. */
void model_cache_load_defaults(struct model_cache *cache);
/* Follows the store and evicts idle models. One job calls this now and then. */
void model_cache_tidy(struct model_cache *cache);
/* Only follows the store, in the job that tidies. Returns true if it has taken in a new list. */
bool model_cache_follow_store(struct model_cache *cache);

/* Returns how much memory it could lend to a part of another worker's model (lent_parts.h). */
uint64_t model_cache_room(struct model_cache *cache);
/* Lends so much, and evicts idle language models for it. SHOAL_EFULL. */
SHOAL_MUST_CHECK enum shoal_err model_cache_reserve(struct model_cache *cache, uint64_t bytes,
                                                    struct errbuf *why);
void model_cache_unreserve(struct model_cache *cache, uint64_t bytes);

/* Finds the model of exactly this name. Returns false if its file is not on this machine. */
bool model_cache_file(struct model_cache *cache, struct slice name, struct listed_model *out);
/* Makes this language model the first to be evicted for another. */
void model_cache_dismiss(struct model_cache *cache, struct slice name);
/* Counts as a use of the model, if it is loaded. */
void model_cache_touch(struct model_cache *cache, struct slice name);
uint64_t model_cache_memory_bytes(const struct model_cache *cache);
/* Returns how much of that the loaded weights take, with the layers that it holds for others. */
uint64_t model_cache_used_bytes(struct model_cache *cache);
/* Returns a number that grows whenever a model has been loaded or evicted. */
uint64_t model_cache_changes(struct model_cache *cache);

/* Lists all models that can be asked for. `out` has room for MODELS_MAX. */
size_t model_cache_list(struct model_cache *cache, struct served_model *out);

#endif
