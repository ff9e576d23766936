/* Multipart: one file out of a form (RFC 7578), as its bytes come in. Parts of other names are
 * passed over. Keeps no more than a part's header and a delimiter in memory.
 *
 * Threads: a reader belongs to one at a time. */
#ifndef SHOAL_SERVER_FRONT_HTTP_MULTIPART_H
#define SHOAL_SERVER_FRONT_HTTP_MULTIPART_H

#include "base/buf.h"
#include "base/err.h"
#include "base/slice.h"

#include <stdbool.h>

#define MULTIPART_BOUNDARY_MAX 70

typedef enum shoal_err multipart_fn(void *arg, struct slice bytes, struct errbuf *why);

enum multipart_at { MULTIPART_PREAMBLE, MULTIPART_HEAD, MULTIPART_DATA, MULTIPART_END };

struct multipart {
    char delimiter[MULTIPART_BOUNDARY_MAX + 8]; /* CR LF "--" boundary */
    size_t delimiter_len;
    const char *field; /* literal */
    multipart_fn *take;
    void *arg;
    enum multipart_at at;
    bool wanted; /* the part under way is the field's */
    bool found;  /* and one was whole */
    struct buf pending;
};

/* `content_type` is the request's field. `take` gets the file of the first part called `field`.
 * SHOAL_EINVAL when it is no form with a boundary. */
SHOAL_MUST_CHECK enum shoal_err multipart_init(struct multipart *m, struct slice content_type,
                                               const char *field, multipart_fn *take, void *arg,
                                               struct errbuf *why);
void multipart_release(struct multipart *m);
/* SHOAL_EINVAL: no such form; SHOAL_ENOMEM; or what `take` fails with. */
SHOAL_MUST_CHECK enum shoal_err multipart_feed(struct multipart *m, struct slice bytes,
                                               struct errbuf *why);
/* After the last byte. SHOAL_EINVAL: it ended too early, or had no such field. */
SHOAL_MUST_CHECK enum shoal_err multipart_end(const struct multipart *m, struct errbuf *why);

struct multipart_part {
    struct slice name, filename, bytes; /* The filename may be empty. */
};

typedef enum shoal_err multipart_part_fn(void *arg, const struct multipart_part *part,
                                         struct errbuf *why);

/* Hands each part of a form that is all in memory to `take`. The parts point into `body`. Errors
 * as multipart_feed. */
SHOAL_MUST_CHECK enum shoal_err multipart_split(struct slice content_type, struct slice body,
                                                multipart_part_fn *take, void *arg,
                                                struct errbuf *why);

#endif
