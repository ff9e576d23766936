/* Causes: what a program needs to know about an error besides its code, so that it never reads the
 * error's text. A cause stands in errbuf.detail.cause. Prefixes and err_pass keep it.
 *
 *     return err_because(why, ERR_CAUSE_MODEL_FAILED, err_set(why, SHOAL_EUNAVAILABLE, ...));
 *     ...
 *     if (err_has_cause(why, ERR_CAUSE_MODEL_FAILED)) {
 *
 * Whoever finds the error sets its cause and its retry time. They travel beside the text, as the
 * members of base/err_json.h. To change an error's code, use err_repeat: err_set drops them.
 *
 * Threads: an errbuf belongs to one thread at a time. */
#ifndef SHOAL_BASE_ERR_CAUSE_H
#define SHOAL_BASE_ERR_CAUSE_H

#include "base/err.h"
#include "base/slice.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* name, stable word */
#define ERR_CAUSE_LIST(X)                                                 \
    X(ERR_CAUSE_NONE, "")                                                 \
    /* A model cannot be loaded, until somebody fixes that. */            \
    X(ERR_CAUSE_MODEL_FAILED, "model_failed")                             \
    /* A model is not on the machine, and its download has failed. */     \
    X(ERR_CAUSE_MODEL_MISSING, "model_missing")                           \
    /* A model is being fetched. */                                       \
    X(ERR_CAUSE_MODEL_COMING, "model_downloading")                        \
    /* No worker or provider has a model of the name. */                  \
    X(ERR_CAUSE_MODEL_UNKNOWN, "model_unknown")                           \
    /* A request with tools has failed, and may succeed without them. */  \
    X(ERR_CAUSE_TOOLS, "tools")                                           \
    /* A provider refuses what the prompt says. */                        \
    X(ERR_CAUSE_CONTENT_FILTER, "content_filter")                         \
    /* OCR finds no text in a picture. */                                 \
    X(ERR_CAUSE_NO_TEXT, "no_text")                                       \
    /* A library has turned a lack of memory into another failure. */     \
    X(ERR_CAUSE_NO_MEMORY, "no_memory")                                   \
    /* A read lacks the answer of a shard. */                             \
    X(ERR_CAUSE_SHARD_MISSING, "shard_missing")                           \
    /* What is not found is the collection. */                            \
    X(ERR_CAUSE_COLLECTION_MISSING, "collection_missing")                 \
    /* A document has another version than the request's `if_version`. */ \
    X(ERR_CAUSE_VERSION, "version_mismatch")                              \
    /* A vector has another dimension than its space. */                  \
    X(ERR_CAUSE_VECTOR_DIM, "vector_dimension")                           \
    /* A text lacks the vector that its caller must give. */              \
    X(ERR_CAUSE_VECTOR_MISSING, "vector_missing")                         \
    /* A request is meant for another embedder than the collection's. */  \
    X(ERR_CAUSE_EMBEDDER, "embedder_mismatch")

#define ERR_CAUSE_ENUM(name, word) name,
enum err_cause { ERR_CAUSE_LIST(ERR_CAUSE_ENUM) };
#undef ERR_CAUSE_ENUM

/* Gives the error in `why` (NULL is fine) its cause, and returns `code`. */
static inline enum shoal_err err_because(struct errbuf *why, enum err_cause cause,
                                         enum shoal_err code)
{
    if (why != NULL) {
        why->detail.cause = cause;
    }
    return code;
}

static inline bool err_has_cause(const struct errbuf *why, enum err_cause cause)
{
    return why != NULL && why->detail.cause == (unsigned)cause;
}

/* Says after how many seconds the request may be repeated, and returns `code`. */
enum shoal_err err_retry_after(struct errbuf *why, uint64_t seconds, enum shoal_err code);
/* Records "<what>; repeat in N s" with that retry time, and returns `code`. */
enum shoal_err err_set_later(struct errbuf *why, enum shoal_err code, const char *what,
                             uint64_t seconds);

/* Returns a static string, which is empty for ERR_CAUSE_NONE. */
const char *err_cause_word(enum err_cause cause);
/* A word that is not in the list gives ERR_CAUSE_NONE, since a later version may know more. */
enum err_cause err_cause_from_word(struct slice word);

/* Records an error that arose elsewhere, and returns `code`. The text may lie in `why`. */
enum shoal_err err_receive(struct errbuf *why, enum shoal_err code, struct slice text,
                           struct err_detail detail);
/* Records the text and the details of another error, which may be `why` itself, under `code`. */
enum shoal_err err_repeat(struct errbuf *why, enum shoal_err code, const struct errbuf *from);

#endif
