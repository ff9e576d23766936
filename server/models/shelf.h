/* Shelf: the models that a generator process may use, by kind and name.
 *
 * A model is loaded when it is asked for; who asks meanwhile waits for it. One that nobody has
 * asked for during idle_ms falls asleep: its memory is freed until it is asked for again.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_MODELS_SHELF_H
#define SHOAL_SERVER_MODELS_SHELF_H

#include "base/err.h"
#include "base/slice.h"
#include "server/models/models.h"
#include "slm/hub/pull.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A model that cannot be loaded is tried again after so long. */
#define SHELF_RETRY_MS 10000
/* So long after a pull that failed. */
#define SHELF_PULL_AGAIN_MS 60000
/* So often it looks whether another process has finished a pull. */
#define SHELF_PULL_LOOK_MS 1000

struct shelf;
struct shelf_model;

/* A model in use. The member of its kind is set. */
struct shelf_loan {
    struct embedder *embedder;
    struct generator *generator;
    struct reader *reader;
    struct reranker *reranker;
    struct shelf_model *from;
};

/* What can be asked for. */
struct shelf_entry {
    const char *name; /* valid until close */
    enum model_kind kind;
    uint32_t dim;
    uint32_t context_tokens;
    uint64_t parameters;
    uint32_t read_tokens_per_s; /* of a generator that has been asked before; 0: not known */
    bool asleep;                /* on this machine, and not in memory */
    char fetch[PULL_STATE_MAX]; /* how far its download is, or "failed"; "": it is here */
};

struct shelf_config {
    const struct models *models; /* copied */
    uint32_t threads;            /* of each model; 0: one per core */
    uint64_t idle_ms;            /* 0: no model is freed for lack of questions */
    const struct clock *clock;
    /* A store whose models come and go on the shelf as they are pulled and removed; NULL: none.
     * Copied. */
    const char *store;
};

/* Loads nothing yet. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err shelf_open(const struct shelf_config *config, struct shelf **out);
/* From now on nothing is loaded, and who asks for it gets SHOAL_ECANCELED. */
void shelf_stop(struct shelf *s);
/* Ends generations under way. No other call may be under way or follow. NULL is fine. */
void shelf_close(struct shelf *s);

/* Waits until the model is loaded. An empty name means the first of the kind. On success the loan
 * lasts until it is returned. SHOAL_EUNAVAILABLE there is no such model, or it cannot be loaded;
 * SHOAL_ETIMEOUT; SHOAL_ECANCELED. */
SHOAL_MUST_CHECK enum shoal_err shelf_take(struct shelf *s, enum model_kind kind, struct slice name,
                                           uint64_t deadline_ns, struct shelf_loan *out,
                                           struct errbuf *why);
void shelf_return(struct shelf *s, const struct shelf_loan *loan);

/* Loads the first of each kind, and pulls what is not on this machine before: again and again until
 * that succeeds. Returns when all is done, or after shelf_stop. */
void shelf_load_defaults(struct shelf *s);
/* Frees what nobody has used for long, and looks what the store has. To be called now and then,
 * from one thread. */
void shelf_tidy(struct shelf *s);
/* Only looks what the store has, from the same thread. True when a new list was taken in. */
bool shelf_follow_store(struct shelf *s);

/* Everything that can be asked for; `out` has room for MODELS_MAX. */
size_t shelf_list(struct shelf *s, struct shelf_entry *out);

#endif
