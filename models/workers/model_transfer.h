/* Model transfer: a worker fetches a model's file from other workers (worker_peers.h).
 *
 *     "model.offer"   describes the source's file of a model
 *     "model.piece"   gives the MODEL_TRANSFER_PIECE bytes from an offset on
 *
 * A source keeps no state, so any source with the same SHA-256 can go on where another has died.
 * The bytes gather in NAME.gguf.peer/SHA256 in the store, and a later fetch resumes from there. The
 * file is listed only when its sum is right.
 *
 * Threads: any. */
#ifndef SHOAL_MODELS_WORKERS_MODEL_TRANSFER_H
#define SHOAL_MODELS_WORKERS_MODEL_TRANSFER_H

#include "models/workers/worker_peers.h"
#include "slm/hub/store.h"

#define MODEL_TRANSFER_PIECE (1u << 20)

struct trusted_keys;

struct model_transfer_config {
    struct worker_peers *peers;
    const char *name;
    const char *source; /* Only a model from this publisher's repository will do. NULL: any */
    const char *dir;    /* the store; it is made if it is not there */
    const struct trusted_keys *keys; /* NULL: the model need not be signed */
    /* As in slm/hub/pull.h: returning false gives up. May be NULL. */
    bool (*progress)(void *arg, const char *step, uint64_t done, uint64_t total);
    void *arg;
};

/* Blocks until the store lists the model, which it may do already.
 *
 * SHOAL_ENOTFOUND: no other worker has it; SHOAL_EBUSY: another thread or process is fetching it
 * into this store; SHOAL_EFULL: the disk has no room; SHOAL_ECANCELED. When every source has failed
 * it returns the last one's error: SHOAL_EDENIED for the signature, SHOAL_ECORRUPT for the sum, or
 * an error of worker_link_call. */
SHOAL_MUST_CHECK enum shoal_err model_transfer_fetch(const struct model_transfer_config *config,
                                                     struct listed_model *out, struct errbuf *why);

/* The owner of the calls. `find` returns false if the worker has no file of this model. */
struct model_source {
    bool (*find)(void *arg, struct slice name, struct listed_model *out);
    void *arg;
};

/* Their handlers block on the disk. */
extern const struct rpc model_offer_rpc, model_piece_rpc;

#endif
