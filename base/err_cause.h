/* Causes: what a program needs to know about an error besides its code, so that it never reads the
 * error's text. A cause stands in errbuf.detail.cause. Prefixes and err_pass keep it.
 *
 *     return err_because(why, ERR_CAUSE_MODEL_FAILED, err_set(why, SHOAL_EUNAVAILABLE, ...));
 *     ...
 *     if (err_has_cause(why, ERR_CAUSE_MODEL_FAILED)) {
 *
 * Only a code and a text pass between processes: all releases refuse a frame of failure that has
 * another field. So the words that stand for a cause are a part of the protocol, and are translated
 * where a text enters, by the one table in base/err_cause.c.
 *
 * Threads: an errbuf belongs to one thread at a time. */
#ifndef SHOAL_BASE_ERR_CAUSE_H
#define SHOAL_BASE_ERR_CAUSE_H

#include "base/err.h"
#include "base/slice.h"

#include <stdbool.h>
#include <stddef.h>

enum err_cause {
    ERR_CAUSE_NONE,
    ERR_CAUSE_MODEL_FAILED, /* A model cannot be fetched or loaded, until somebody fixes that. */
    ERR_CAUSE_MODEL_COMING, /* A model is being fetched. */
    /* An earlier server does not know a member of the request, or the type of a document. */
    ERR_CAUSE_UNKNOWN_HIGHLIGHT,
    ERR_CAUSE_UNKNOWN_READER,
    ERR_CAUSE_UNKNOWN_BLOCKS,
    ERR_CAUSE_TOOLS,          /* A language model's failure may be due to its tools. */
    ERR_CAUSE_CONTENT_FILTER, /* A provider refuses what the prompt says. */
    ERR_CAUSE_NO_TEXT,        /* OCR finds no text in a picture. */
    ERR_CAUSE_MODEL_UNKNOWN,  /* No worker or provider has a model of the name. */
    ERR_CAUSE_NO_MEMORY,      /* A library has turned a lack of memory into another failure. */
    ERR_CAUSE_SHARD_MISSING,  /* A read of this process lacks the answer of a shard. */
    ERR_CAUSE_VECTOR_DIM      /* A vector has another dimension than its space. */
};

/* These follow the name of a model. The Python package knows the first one too. */
#define ERR_WORDS_MODEL_COMING " is not ready yet: "
#define ERR_WORDS_NOT_FETCHED " cannot be fetched: "
#define ERR_WORDS_NOT_LOADED " cannot be loaded"
/* A provider's refusal reads "provider P answers 429: ..; code C; param P; retry after 3 s". */
#define ERR_WORDS_REFUSAL " answers "
#define ERR_WORDS_RETRY "; retry after "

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

/* Translates the text of an error that another process has written. */
enum err_cause err_cause_of_text(struct slice text);
/* Records such an error with its details, and returns `code`. The text may lie in `why`. */
enum shoal_err err_receive(struct errbuf *why, enum shoal_err code, struct slice text);
/* Records the text and the details of another error, which may be `why` itself, under `code`. */
enum shoal_err err_repeat(struct errbuf *why, enum shoal_err code, const struct errbuf *from);

#endif
