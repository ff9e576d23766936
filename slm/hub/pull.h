/* Pull: a model from its publisher into a store, by name.
 *
 *     ORG/NAME                  a ready GGUF file, if one is pinned; or its weights, converted here
 *                               (convert.h); or else one of its GGUF files (gguf_source.h)
 *     ORG/NAME/PATH.gguf        this file, with the other parts if it is one of several
 *     DIR, PATH.gguf            the same on this machine; needs no network
 *
 * "@REVISION" at the end of the first two names a branch, tag or commit. If the hub no longer has
 * it, the main branch is accepted if its weights have the checksum that the caller has pinned. The
 * model is opened once before it is listed, so that what is listed works. What a broken pull has
 * fetched is kept for the next one.
 *
 * A name belongs to one source: a model of another owner with the same name is refused until the
 * first is removed. A model that is pulled again takes the place of the former, but an embedder
 * does so only if it makes the same vectors. Otherwise it gets a name of its own.
 *
 * Threads: any. */
#ifndef SHOAL_SLM_HUB_PULL_H
#define SHOAL_SLM_HUB_PULL_H

#include "base/clock.h"
#include "base/err.h"
#include "slm/hub/store.h"

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

/* The status says this of a model whose turn has not come, and of one whose last pull failed. */
#define PULL_WAITING "waiting to be fetched"
#define PULL_GIVEN_UP "failed"
/* Bytes of a text that says how far a pull is, with its terminator. */
#define PULL_STATE_MAX 128

/* Measures the rate of the step that is under way. It begins as zeros. */
struct pull_meter {
    uint64_t first, done, total; /* in bytes */
    uint64_t first_ns, done_ns;
};

/* Words what `progress` was given: "fetching model.safetensors, 12 of 91 MB at 5.2 MB/s". The text
 * changes only when bytes have come, so that a reader can tell a stalled download. */
void pull_meter_print(struct pull_meter *m, uint64_t now_ns, const char *step, uint64_t done,
                      uint64_t total, char out[PULL_STATE_MAX]);

struct pull_config {
    const char *reference;
    const char *dir;    /* the store; made when it is not there */
    const char *sha256; /* that the weights must have, 64 hex digits; NULL: what the hub tells */
    const char *main_sha256; /* the same, but only for weights from the main branch */
    bool only_if_missing;    /* If the store has the model, that is the result. */
    /* Told now and then what is done: "fetching model.safetensors", and how far it is in bytes, 0
     * of 0 when that is not known. False gives up. May be NULL. */
    bool (*progress)(void *arg, const char *step, uint64_t done, uint64_t total);
    void *arg;
    const struct clock *clock;
    /* Gets the name of an earlier version that stays beside the new one, if there is such. It has
     * room for MODEL_NAME_MAX + 1 bytes, or is NULL. */
    char *kept;
};

/* The name that a model of the hub will have here: that of its repository or file, in small
 * letters. False when the text has not the form of one. */
bool pull_name(const char *reference, char out[MODEL_NAME_MAX + 1]);

/* SHOAL_EINVAL the reference; SHOAL_EEXISTS the name is taken; SHOAL_EBUSY somebody is pulling this
 * model; as fetch_file, convert_model and store_add otherwise. */
SHOAL_MUST_CHECK enum shoal_err pull_model(const struct pull_config *config,
                                           struct listed_model *out, struct errbuf *why);

#endif
