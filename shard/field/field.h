/* Field: the definition of a payload index: a path into payloads, a type, and its parameters.
 * state_fields.h stores definitions, field_keys.h says which values an index finds.
 *
 * Definitions come as in the HTTP API: the name of a type ("keyword"), or an object with the name
 * under "type" and parameters beside it. The text is stored, so that users get back what they gave.
 * Parameters of Qdrant that only concern its storage (on_disk, is_principal, ...) are accepted and
 * ignored.
 *
 * Threads: immutable once made. */
#ifndef SHOAL_SHARD_FIELD_H
#define SHOAL_SHARD_FIELD_H

#include "base/arena.h"
#include "base/err.h"
#include "base/json/json.h"
#include "shard/field/json_path.h"
#include "shard/field/text_rules.h"

#include <stdbool.h>
#include <stdint.h>

/* Most bytes of a path, which is a key in the store. */
#define FIELD_NAME_MAX 255
/* Most payload indexes of a shard: every write looks for all of their fields. */
#define FIELDS_MAX 256
/* Most bytes of a definition. */
#define FIELD_SCHEMA_MAX (64u << 10)

/* Stored: never renumber. */
enum field_type {
    FIELD_KEYWORD = 1,
    FIELD_INTEGER = 2,
    FIELD_FLOAT = 3,
    FIELD_BOOL = 4,
    FIELD_DATETIME = 5,
    FIELD_GEO = 6,
    FIELD_UUID = 7,
    FIELD_TEXT = 8
};

struct field {
    uint32_t number;   /* in the keys of its postings; never used for another index */
    uint64_t changed;  /* log index of the last change of its codes. With `tenant`: of the last
                          operation  that changed the tenants of many points (tenants.h) */
    uint64_t unfilled; /* The rows below it have no postings yet (field_index.h). */
    bool dirty;        /* the codes have changed since the field was read */
    struct slice name; /* the path as field_name spells it */
    struct json_path path;
    bool single; /* the path has no "[]", so a payload has at most one value there */
    /* With "nested", so many steps at the end of the path lie within an element of that array, and
     * is_empty asks each element. 0: the parameter is absent, or names no array on the path. */
    uint8_t nested_steps;
    struct slice schema; /* JSON */
    enum field_type type;
    struct text_rules text; /* FIELD_TEXT */
    bool scores;            /* FIELD_TEXT: may be ranked by BM25 */
    bool lookup, range;     /* FIELD_INTEGER: for conditions by value, by range */
    /* FIELD_KEYWORD: the definition names prefixes; FIELD_TEXT: phrases, for which the index keeps
     * positions. Both work without, but strict mode accepts such a filter only when the definition
     * does (filter_audit.h). */
    bool prefixes, phrases;
    bool tenant;  /* FIELD_KEYWORD, FIELD_UUID: each value is a tenant */
    bool spelled; /* FIELD_UUID: an old index, in which each spelling of a UUID has its own value */
};

/* NULL for an unknown number. */
const char *field_type_name(enum field_type type);

/* The path as text, with keys quoted only where necessary: two equal paths have the same text.
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err field_name(const struct json_path *path, struct arena *arena,
                                           struct slice *out);
/* Makes a field of a path and a definition; number and changed are 0. It lives in the arena and
 * borrows from the texts. SHOAL_EPARSE, SHOAL_EVALIDATION, SHOAL_ETOOBIG, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err field_define(struct slice path, struct slice schema,
                                             struct arena *arena, struct field *out,
                                             struct errbuf *why);
/* The same from {"field_name": path, "field_schema": definition}. `defined` false: there is no
 * definition, and only the name and the path are set. */
SHOAL_MUST_CHECK enum shoal_err field_define_json(struct slice json, bool defined,
                                                  struct arena *arena, struct field *out,
                                                  struct errbuf *why);
/* Whether two definitions make the same index of the same path. */
bool field_equal(const struct field *a, const struct field *b);

#endif
