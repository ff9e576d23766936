/* Schema: makes JSON schemas safe for llama.cpp's converter to grammars. Private to the room.
 *
 * That converter skips keywords that it does not know, and keeps others only in part. So it is
 * given a narrowed schema: one of simple objects, arrays, enums and alternatives, all of whose
 * values fit the user's. A string or number with limits is a placeholder in it, and gets its rules
 * when the grammar is completed. A keyword that cannot be kept in this way is refused by name.
 *
 *     narrow.c      a schema becomes nodes (schema_node.h)
 *     scalar.c      strings and numbers, by pattern.h and number_range.h
 *     exclude.c     "not" and "oneOf"
 *     ambiguity.c   refuses what would make each token costly
 *     schema.c      the limits, and the nodes as a schema
 *
 * The schemas of one request share a compiler and its bound on work, which is a fraction of a
 * second.
 *
 * Threads: a compiler belongs to one. */
#ifndef SHOAL_SLM_SCHEMA_SCHEMA_H
#define SHOAL_SLM_SCHEMA_SCHEMA_H

#include "base/json/json.h"

#define SCHEMA_BYTES_MAX (256u << 10)
#define SCHEMA_DEPTH_MAX 64 /* of its JSON */

struct schema_compiler;

enum schema_use {
    SCHEMA_OF_ANSWER,
    SCHEMA_OF_STRICT_TOOL, /* The value is an object. */
    /* The same, but keywords that cannot be kept are skipped, and any object fits a schema that
     * cannot be read. */
    SCHEMA_OF_TOOL,
};

struct narrowed_schema {
    struct slice json; /* It lives as long as the compiler. */
    bool has_names;    /* It is an object with named properties. */
};

SHOAL_MUST_CHECK enum shoal_err schema__new(struct schema_compiler **out);
void schema__free(struct schema_compiler *c); /* NULL is fine */

/* SHOAL_EINVAL says what is malformed, over a limit or cannot be kept; SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err schema__narrow(struct schema_compiler *c, struct slice text,
                                               enum schema_use use, struct narrowed_schema *out,
                                               struct errbuf *why);
/* Appends a grammar that llama.cpp has made of narrowed schemas, with rules for their placeholders.
 * Check out->failed. */
void schema__complete(const struct schema_compiler *c, struct slice grammar, struct buf *out);

#endif
