/* Metadata: what a document says about itself, in its front matter or in <meta>.
 *
 * There are many names for the same thing ("keywords", "article:tag"), which become one of five
 * keys. The properties of front matter also stand under their own names. Errors stay in it and are
 * returned by metadata__finish(). Private to the room. Threads: one. */
#ifndef SHOAL_TEXT_PARSE_METADATA_H
#define SHOAL_TEXT_PARSE_METADATA_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/slice.h"

#include <stddef.h>

#define METADATA_VALUE_MAX 1000 /* bytes of one value; a longer one is cut */
#define METADATA_TAGS_MAX 1000  /* more are left out */
/* Each passage has a copy. "properties_left_out" counts those that do not fit. */
#define METADATA_PROPERTIES_BYTES_MAX 4096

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
    struct buf properties;            /* a line with the name, and one with the JSON of each */
    size_t properties_left_out;
};

void metadata__init(struct metadata *m);
void metadata__release(struct metadata *m);

/* The value that stands under `name` in the document. Several authors and tags add up; of other
 * values the one with the usual name counts, or the first. Commas part tags. */
void metadata__put(struct metadata *m, struct slice name, struct slice value);
/* Adds a member with any value, unless its name is taken or is one of the five. Both are a line. */
void metadata__property(struct metadata *m, struct slice name, struct slice json);

/* A JSON object in the arena; empty when nothing is known. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err metadata__finish(struct metadata *m, struct arena *arena,
                                                 struct slice *out);

#endif
