/* Settings tables: the forms that Qdrant's API has for groups of settings. Private to settings*.c.
 */
#ifndef SHOAL_SERVER_FRONT_QDRANT_SETTINGS_TABLES_H
#define SHOAL_SERVER_FRONT_QDRANT_SETTINGS_TABLES_H

#include "server/front/qdrant/schemas.h"
#include "server/front/qdrant/settings.h"

/* As rest_settings_read, for a collection whose shards have so many replicas. What was asked for
 * and is not so becomes a warning, which may be NULL. */
SHOAL_MUST_CHECK enum shoal_err rest_settings_read_again(struct json_value body, size_t replicas,
                                                         struct arena *arena,
                                                         struct collection_settings *out,
                                                         struct warning *warning,
                                                         struct errbuf *why);

extern const struct json_table rest_settings_table; /* of a collection */
extern const struct json_table rest_hnsw_table;
extern const struct json_table rest_codes_table;
extern const struct json_table rest_optimizers_table;
extern const struct json_table rest_wal_table;
extern const struct json_table rest_payload_table;
extern const struct json_table rest_strict_table;
extern const struct json_table rest_own_table;

#define REST_KEEP_MEMORY(s) \
    JSON_KEEP_WORD("memory", s, memory, settings_memory), .type = &qdrant_memory_type
/* Of vectors and payloads. */
json_take_fn rest_take_storage_memory;
#define REST_KEEP_STORAGE_MEMORY(s)                                                         \
    JSON_KEEP(unsigned, "memory", s, memory, rest_take_storage_memory, json_put_kept_word), \
        .of = &settings_memory, .type = &qdrant_memory_type

/* Keeps any value as its JSON, and warns that it has no effect. It is for Qdrant's settings
 * that Shoal has no use for, whose values a newer client may add to. */
json_take_fn rest_take_unused;

/* quantization_config; for all vectors, and in a change, it may be "Disabled". */
json_take_fn rest_take_codes;
json_take_fn rest_take_codes_or_none;
json_put_fn rest_put_codes;
#define REST_KEEP_CODES(name, s, taker)                                        \
    JSON_KEEP(struct codes_settings *, name, s, codes, taker, rest_put_codes), \
        .of = &rest_codes_table

#endif
