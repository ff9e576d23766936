/* Shelf: the models that a generator process may use, by kind and name.
 *
 * A model is loaded when it is asked for; who asks meanwhile waits for it. One that nobody has
 * asked for during idle_ms falls asleep: its memory is freed until it is asked for again.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_MODELS_MODEL_CACHE_H
#define SHOAL_SERVER_MODELS_MODEL_CACHE_H

#include "base/err.h"
#include "base/slice.h"
#include "server/models/models.h"
#include "slm/hub/pull.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A model that cannot be loaded is tried again after so long. */
#define MODEL_CACHE_RETRY_MS 10000
/* So long after a pull that failed. */
#define MODEL_CACHE_PULL_AGAIN_MS 60000
/* So often it looks whether another process has finished a pull. */
#define MODEL_CACHE_PULL_LOOK_MS 1000

struct model_cache;
struct model_cache_slot;

/* A model in use. The member of its kind is set. */
struct model_handle {
    struct embedder *embedder;
    struct generator *generator;
    struct reader *reader;
    struct reranker *reranker;
    struct model_cache_slot *from;
};

/* What can be asked for. */
struct model_cache_entry {
    const char *name; /* valid until close */
    enum model_kind kind;
    uint32_t dim;
    uint32_t context_tokens;
    uint64_t parameters;
    uint32_t read_tokens_per_s; /* of a generator that has been asked before; 0: not known */
    bool asleep;                /* on this machine, and not in memory */
    char fetch[PULL_STATE_MAX]; /* how far its download is, or "failed"; "": it is here */
};

struct model_cache_config {
    const struct models *models; /* copied */
    uint32_t threads;            /* of each model; 0: one per core */
    uint64_t idle_ms;            /* 0: no model is freed for lack of questions */
    const struct clock *clock;
    /* A store whose models come and go on the model_cache as they are pulled and removed; NULL:
     * none. Copied. */
    const char *store;
};

/* Loads nothing yet. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err model_cache_open(const struct model_cache_config *config,
                                                 struct model_cache **out);
/* From now on nothing is loaded, and who asks for it gets SHOAL_ECANCELED. */
void model_cache_stop(struct model_cache *s);
/* Ends generations under way. No other call may be under way or follow. NULL is fine. */
void model_cache_close(struct model_cache *s);

/* Waits until the model is loaded. An empty name means the first of the kind. On success the loan
 * lasts until it is returned. SHOAL_EUNAVAILABLE there is no such model, or it cannot be loaded;
 * SHOAL_ETIMEOUT; SHOAL_ECANCELED. */
SHOAL_MUST_CHECK enum shoal_err model_cache_acquire(struct model_cache *s, enum model_kind kind,
                                                    struct slice name, uint64_t deadline_ns,
                                                    struct model_handle *out, struct errbuf *why);
void model_cache_release(struct model_cache *s, const struct model_handle *loan);

/* Loads the first of each kind, and pulls what is not on this machine before: again and again until
 * that succeeds. Returns when all is done, or after model_cache_stop. */
void model_cache_load_defaults(struct model_cache *s);
/* Frees what nobody has used for long, and looks what the store has. To be called now and then,
 * from one thread. */
void model_cache_tidy(struct model_cache *s);
/* Only looks what the store has, from the same thread. True when a new list was taken in. */
bool model_cache_follow_store(struct model_cache *s);

/* Everything that can be asked for; `out` has room for MODELS_MAX. */
size_t model_cache_list(struct model_cache *s, struct model_cache_entry *out);

#endif
