/* Converters: the commands and servers of --converter, which read some files in Shoal's place
 * (docs/converters.md). Their output is parsed in the sandbox, and only its chunks are kept.
 *
 * Threads: any; a list does not change once it is made. */
#ifndef SHOAL_RAG_INGEST_CONVERTER_H
#define SHOAL_RAG_INGEST_CONVERTER_H

#include "extract/session.h"
#include "query/query.h"

#include <limits.h>
#include <stdatomic.h>

#define CONVERTER_UNUSED "read without its converter: " /* begins a warning */
#define CONVERTER_FORBIDDEN "local_only or the zones do not allow it"
#define CONVERTERS_MAX 16
#define CONVERTER_WORDS_MAX 64

struct converter {
    const char *patterns;                       /* one a line */
    const char *words[CONVERTER_WORDS_MAX + 2]; /* a URL, or a program with its arguments */
    size_t words_len;
    const char *zone; /* empty: none */
    const char *key;  /* of a server; NULL: none */
    uint32_t timeout_s;
    uint32_t calls_max; /* files that it gets at a time */
    char mark[32];      /* stands in the `reader` of its documents, and changes with `words` */
};

/* It begins zeroed, and then has none. */
struct converters {
    struct converter list[CONVERTERS_MAX];
    size_t len;
    char text[16384];   /* what the list points to */
    char dir[PATH_MAX]; /* in which commands get their files */
    atomic_bool is_stopping;
};

/* Reads the lines of the option, and removes the files that a crash has left. Both `option` and the
 * data directory may be NULL. SHOAL_EINVAL, and the errors of the disk. */
SHOAL_MUST_CHECK enum shoal_err converters_init(struct converters *all, const char *option,
                                                const char *data, struct errbuf *why);
/* Returns the first converter for the document's id, or else for its file's name, or NULL. */
const struct converter *converters_find(const struct converters *all, struct slice id,
                                        struct slice name);
/* Returns whether the collection's files may go there. `c` is NULL if it is not made yet. */
bool converter_is_allowed(const struct converter *v, const struct collection *c,
                          const struct query_context *ctx);

struct gateway;

struct converter_job {
    struct gateway *gateway; /* reports the outcome; may be NULL */
    const struct converters *all;
    const struct converter *converter; /* NULL: the file has none */
    const struct collection *collection;
    const struct query_context *ctx;
    struct slice bytes;
    /* Is set before the own reader begins, if a later try may succeed. NULL: the file is not read
     * without its converter. */
    bool *has_missed;
};

/* As extractor_read(), whose `source` has the job's bytes. If the converter fails, is not allowed
 * or has no turn for it, the file is read without it, and gets a warning. SHOAL_EUNAVAILABLE: the
 * server is stopping. */
SHOAL_MUST_CHECK enum shoal_err converter_extract(const struct converter_job *job,
                                                  const struct extract_source *source,
                                                  extract_take_fn *take, void *arg,
                                                  struct errbuf *why);

/* Runs the converter (converter_call.c). *type is for extract_file(). Tenants see `why`, so it
 * names no address and no path, and quotes no output. */
SHOAL_MUST_CHECK enum shoal_err converter__call(const struct converter_job *job, const char *name,
                                                struct buf *out, const char **type,
                                                struct errbuf *why);

#endif
