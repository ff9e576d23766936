/* Metadata: what a document says about itself, in its front matter or in <meta>.
 *
 * There are many names for the same thing ("keywords", "article:tag"), which become one of five
 * keys; what has another name is left out. Errors stay in it and are returned by
 * metadata__finish(). Private to the room. Threads: one. */
#ifndef SHOAL_TEXT_PARSE_METADATA_H
#define SHOAL_TEXT_PARSE_METADATA_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/slice.h"

#include <stddef.h>

#define METADATA_VALUE_MAX 1000 /* bytes of one value; a longer one is cut */
#define METADATA_TAGS_MAX 1000  /* more are left out */

enum metadata_key {
    METADATA_AUTHOR,
    METADATA_DATE,
    METADATA_TAGS,
    METADATA_DESCRIPTION,
    METADATA_LANGUAGE,
    METADATA_KEYS
};

struct metadata {
    struct buf values[METADATA_KEYS]; /* tags: a line each */
    size_t ranks[METADATA_KEYS];      /* of the names that the values came under */
    size_t tags;                      /* put so far */
};

void metadata__init(struct metadata *m);
void metadata__release(struct metadata *m);

/* The value that stands under `name` in the document. Several authors and tags add up; of other
 * values the one with the usual name counts, or the first. Commas part tags. */
void metadata__put(struct metadata *m, struct slice name, struct slice value);

/* A JSON object in the arena; empty when nothing is known. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err metadata__finish(struct metadata *m, struct arena *arena,
                                                 struct slice *out);

#endif
