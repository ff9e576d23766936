/* Catalog codec: the JSON types that commands and the map share. Private to the catalog.
 *
 * Copies of several releases apply one log, so each must accept exactly what the others accept.
 * Where the releases are more lenient than base/json/json_codec.h, a taker here says how.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_CATALOG_CATALOG_CODEC_H
#define SHOAL_SERVER_CATALOG_CATALOG_CODEC_H

#include "base/json/json_codec.h"
#include "server/catalog/catalog.h"

/* Bounds what one command or map is decoded into. No text that is taken comes near it. */
#define CATALOG_ARENA_MAX ((size_t)16 * CATALOG_TEXT_MAX)

/* As json_parse, of a text that the catalog has kept: what is no JSON is SHOAL_ECORRUPT. */
static inline enum shoal_err catalog_parse_stored(struct slice text, struct json_doc **out,
                                                  struct errbuf *why)
{
    const enum shoal_err rc = json_parse(text, out, why);
    return rc == SHOAL_EPARSE ? SHOAL_ECORRUPT : rc;
}

/* Reads a JSON_FIELD_LIST or JSON_FIELD_ARRAY. The values of an object count as elements, and any
 * other value is an empty list. */
json_take_fn catalog_take_list;
/* Reads a char *, which ends at the string's first NUL. */
json_take_fn catalog_take_text;

/* A list of whole numbers. Any value is read as one, and its user decides what to refuse. */
struct catalog_numbers {
    const uint64_t *list; /* NULL: the member is missing */
    size_t len;
    /* These are set by reading. */
    size_t skipped; /* so many elements were no numbers, and are not in the list */
    size_t leading; /* so many numbers came before the first of those */
    bool is_array;
};
extern const struct json_type catalog_numbers_type;
/* Reads the member of an object into the arena. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err catalog_numbers_get(struct json_value object, const char *key,
                                                    struct arena *arena,
                                                    struct catalog_numbers *out);

/* A collection's vectors with their index settings, and the options of the whole. */
struct catalog_shape {
    struct schema schema;
    struct shard_options options;
    bool is_sound; /* A shape that does not fit is read without an error, and lacks this. */
    bool is_brief;
};
extern const struct json_type catalog_shape_type;
json_take_fn catalog_take_shape;
/* A collection that sleeps in sealed shards has a brief one, which leaves defaults out, so that
 * more of them fit the map. The taker reads both kinds, and refuses one that does not fit. */
extern const struct json_type catalog_brief_shape_type;
json_take_fn catalog_take_stored_shape;
/* The members of a shape, among those of the object. */
#define CATALOG_SHAPE_FIELD(s, member) \
    JSON_FIELD_AS(NULL, s, member, catalog_shape_type), .take = catalog_take_shape

/* The members "members" and "replicas" of a struct catalog_shard. Where they are missing, "node"
 * names the only replica. */
extern const struct json_type catalog_replicas_type;

#endif
