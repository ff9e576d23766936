/* Settings: what a collection is asked to be, as its makers said it, in Shoal's own terms.
 *
 * The catalog keeps settings as a text (settings_print), and every process reads them from there.
 * The HTTP API has a form of its own for them, which it translates
 * (server/front/qdrant/settings.h). What follows for vectors and indexes is worked out from them by
 * settings_resolve (server/collection/resolve.h).
 *
 * Settings are records (base/json/json_record.h): they know what was given, and in which order, so
 * that clients see what they asked for. Some have no effect here; they are checked, kept and shown.
 *
 * Threads: immutable but for who made them. They live in the arena that they were read into. */
#ifndef SHOAL_SERVER_SETTINGS_H
#define SHOAL_SERVER_SETTINGS_H

#include "base/json/json_record.h"

#include <stdbool.h>
#include <stdint.h>

#define SETTINGS_EMBEDDER_MAX 127 /* bytes of its name */

/* Words with the same spelling in every form. */
extern const struct json_words settings_distances;
extern const struct json_words settings_indexes;
extern const struct json_words settings_codecs;
extern const struct json_words settings_memory; /* "cold", "cached", "pinned" */
extern const struct json_words settings_elements;
enum { SETTINGS_TURBO4 = 3 }; /* The elements from this one on have no type of their own here. */
enum { SETTINGS_TURBO_BITS8 = 4 }; /* This is a precision of `turbo` codes. */

/* --- graphs and codes ------------------------------------------------------------------------- */

struct graph_settings {
    struct json_record given;
    uint64_t links; /* 0: no graph */
    uint64_t build_effort;
    uint64_t tenant_links; /* in the graphs of large tenants; 0: as many as in the others */
    uint64_t build_threads;
    struct slice effort_level; /* This JSON stands for a build_effort (settings_level_effort). */
    uint64_t scan_below_kb;    /* no effect, as all below */
    struct slice algorithm;    /* JSON */
    bool on_disk;
    unsigned memory;
    bool inline_vectors;
};

/* Of one kind of compressed vectors. */
struct code_settings {
    struct json_record given;
    unsigned precision; /* the least first, in words of the kind */
    unsigned query_precision;
    struct json_number quantile;
    bool in_memory;
    unsigned memory;
};

/* At most one kind is given. */
struct codes_settings {
    struct json_record given;
    bool off; /* searches go by no codes, and no kind is given */
    struct code_settings *bytes, *bits, *product, *turbo;
};

/* --- vectors ---------------------------------------------------------------------------------- */

struct multivector_settings {
    struct json_record given;
    unsigned comparator;
};

struct sparse_index_settings {
    struct json_record given;
    uint64_t scan_below;
    bool on_disk;
    unsigned memory;
    unsigned element;
};

/* Of a dense vector or a multivector; or of a sparse one, which has the last two alone. */
struct vector_settings {
    struct json_record given;
    uint64_t dim;
    unsigned distance;
    unsigned element;
    struct graph_settings *graph;
    struct codes_settings *codes;
    struct multivector_settings *multivector;
    bool on_disk;
    unsigned memory;
    struct sparse_index_settings *index;
    unsigned weights; /* index in settings_weights */
};
enum { SETTINGS_WEIGHTS_IDF, SETTINGS_WEIGHTS_PLAIN };

struct named_vector {
    struct slice name;
    struct vector_settings *settings;
};

struct vector_list {
    struct named_vector *list;
    size_t len;
    bool single; /* one vector without a name, which was not given as a member of a list */
};

/* --- limits ----------------------------------------------------------------------------------- */

enum strict_limit {
    STRICT_QUERY_LIMIT,
    STRICT_TIMEOUT_S,
    STRICT_HNSW_EF,
    STRICT_UPSERT_BATCH,
    STRICT_SEARCH_BATCH,
    STRICT_VECTOR_BYTES,
    STRICT_PAYLOAD_BYTES,
    STRICT_POINTS,
    STRICT_CONDITIONS,
    STRICT_CONDITION_SIZE,
    STRICT_INDEXES,
    STRICT_MEMORY_PERCENT,
    STRICT_READ_RATE, /* a minute, as is the next */
    STRICT_WRITE_RATE,
    STRICT_LIMITS_LEN
};
#define STRICT_UNLIMITED UINT64_MAX

/* How many vectors a multivector has at most, or indices a sparse vector. */
struct length_settings {
    struct json_record given;
    uint64_t vectors_max, indices_max; /* either is held to */
};

struct named_length {
    struct slice name; /* of a vector, which need not be there yet */
    struct length_settings *settings;
};

struct length_list {
    struct named_length *list;
    size_t len;
};

/* What requests may ask for. */
struct limit_settings {
    struct json_record given;
    bool enabled;
    bool exact, unindexed_reads, unindexed_writes; /* allowed */
    bool needs_tenant;                             /* Filters must name tenants. */
    struct json_number oversampling_max;
    uint64_t max[STRICT_LIMITS_LEN];
    struct length_list multivectors, sparse;
};

/* --- the rest --------------------------------------------------------------------------------- */

/* Of the index, as far as the API of another engine has no words for it. */
struct tuning_settings {
    struct json_record given;
    unsigned index; /* in settings_indexes */
    unsigned codec; /* in settings_codecs */
    struct json_number recall_target;
    uint64_t nlist, nprobe, ef;
    uint64_t seal_rows;
};

struct upkeep_settings {
    struct json_record given;
    uint64_t index_from_kb;           /* 0: no indexes are built */
    struct json_number deleted_share; /* no effect, as all below */
    uint64_t vacuum_from, segments, segment_kb, map_from_kb, flush_s;
    uint64_t threads; /* SETTINGS_AUTO: as many as seem right */
    bool hides_unindexed;
};
#define SETTINGS_AUTO UINT64_MAX

struct log_settings { /* no effect */
    struct json_record given;
    uint64_t segment_mb, segments_ahead, segments_kept;
};

struct payload_settings { /* no effect */
    struct json_record given;
    unsigned memory;
};

/* How the collection's vectors are made by its embedder. An empty text means that there is none. */
struct embedder_settings {
    struct json_record given;
    struct slice query_prefix, passage_prefix; /* These stand before the texts that are embedded. */
    struct slice fingerprint; /* It tells the model from others of the same name. */
};
#define SETTINGS_EMBEDDER_TEXT_MAX 1024
/* This table serves both forms. */
extern const struct json_table settings_embedder_table;

/* The embedder of the vectors SPACE_STANDBY (rag/ingest/standby.h). Only the catalog's own
 * form of the settings has it. */
struct standby_settings {
    struct json_record given;
    struct slice embedder;
    struct embedder_settings *config;
    bool is_former;       /* The collection was switched away from it. */
    uint64_t truncated;   /* passages of which the background has embedded only the beginning */
    struct slice problem; /* why the background has left points without a vector */
};

/* What protects documents beside their own readers. The texts are JSON objects, or empty. */
struct access_settings {
    struct slice rules;  /* query/access_rules.h */
    struct slice stamps; /* rules of which passages may still have copies (source_rules.h) */
    struct slice marks;  /* hidden and erased files of sources (source_marks.h) */
};

enum { SETTINGS_CHUNK_WORDS_MIN = 16, SETTINGS_CHUNK_WORDS_MAX = 4096 };
enum { SETTINGS_BY_HASH, SETTINGS_BY_KEY };

struct collection_settings {
    struct json_record given;
    struct vector_list vectors, sparse_vectors;
    uint64_t shards;              /* of each key, where there are keys */
    unsigned sharding;            /* SETTINGS_BY_.. */
    struct graph_settings *graph; /* of vectors that do not say, as are the codes */
    struct codes_settings *codes;
    struct tuning_settings *tuning;
    struct upkeep_settings *upkeep;
    struct limit_settings *limits;
    struct slice embedder; /* the model that makes vectors of texts */
    struct embedder_settings *embedder_config;
    struct standby_settings *standby; /* NULL: the embedder is not being changed */
    bool local_only;                  /* Its texts never go to a provider of models. */
    struct slice zones;   /* where its data may go, as a zone_set lists them; empty: anywhere */
    bool keep_originals;  /* of uploaded files; true where it is not given */
    uint64_t chunk_words; /* the size of its documents' chunks; 0: the default */
    struct json_record *metadata; /* the users' own */
    uint64_t replicas;            /* of each shard */
    uint64_t write_replicas;      /* no effect, as all below */
    uint64_t read_fan_out, read_fan_out_ms;
    bool payload_on_disk;
    struct payload_settings *payload;
    struct log_settings *log;
    struct slice id_tracker, rescoring; /* JSON */
    uint64_t created_s; /* It counts from 1970, and stands beside what was given; 0: not known. */
    /* It signs the tickets of the collection's backlog (rag/backlog.h); empty: there has
     * never been one. It stands beside what was given, so no client sets or sees it. */
    struct slice backlog_key;
    /* These stand beside what was given, too; server/gateway/collection_readers.h sets them. */
    bool has_readers, takes_readers, has_joint_readers;
    struct access_settings access;
    uint64_t copier; /* So does this mark of server/background/unfinished_copy.h; 0: it is none. */
};

/* --- use -------------------------------------------------------------------------------------- */

/* A command has the settings of one collection, and its vectors. */
#define SETTINGS_TEXT_MAX (512u << 10)
/* Scratch for the settings of one collection. */
#define SETTINGS_ARENA_MAX (64u << 20)

/* Appends the settings as the catalog keeps them. */
enum shoal_err settings_print(const struct collection_settings *s, struct buf *out);
/* SHOAL_ECORRUPT: settings_print did not print it; SHOAL_EUNSUPPORTED: that of a later version did.
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err settings_parse(struct slice text, struct arena *arena,
                                               struct collection_settings *out, struct errbuf *why);

/* --- changes ---------------------------------------------------------------------------------- */

/* Gives `s` the values that `changes` has. Groups of settings are changed member by member, but for
 * codes, which replace others. Of codes and tuning.codec the one that was given last counts, and
 * the other is forgotten. Vectors are changed by their names. SHOAL_EINVAL: a vector is not there;
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err settings_change(struct collection_settings *s,
                                                const struct collection_settings *changes,
                                                struct arena *arena, struct errbuf *why);
/* One vector more, in its list. No other has the name. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err settings_add_vector(struct collection_settings *s, bool sparse,
                                                    const struct named_vector *vector,
                                                    struct arena *arena);
/* Sets the text at this offset of struct embedder_settings, unless it was given or `text` is empty.
 * The text is copied. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err settings_default_embedder_text(struct collection_settings *s,
                                                               size_t at, struct slice text,
                                                               struct arena *arena);
/* Gives the collection these zones, whose list is copied. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err settings_set_zones(struct collection_settings *s, const char *list,
                                                   struct arena *arena);
/* Sets the embedder and its configuration, which may be NULL. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err settings_set_embedder(struct collection_settings *s,
                                                      struct slice embedder,
                                                      struct embedder_settings *config,
                                                      struct arena *arena);
/* Gives `s` the member of `from` at this offset, unless `s` has its own. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err settings_inherit(struct collection_settings *s,
                                                 const struct collection_settings *from, size_t at,
                                                 struct arena *arena);
/* Removes the standby embedder and its vectors, if there is one. */
void settings_drop_standby(struct collection_settings *s);
/* One fewer, if it is there. */
void settings_drop_vector(struct collection_settings *s, struct slice name);

/* --- members of both forms -------------------------------------------------------------------- */

/* A struct vector_list; the key's table is that of a vector. */
json_put_fn settings_put_vectors;
/* {"name": {..}}, a struct length_list; the key's table is that of a length. */
json_take_fn settings_take_lengths;
json_put_fn settings_put_lengths;
/* Earlier versions kept any value under the name "local_only". All but false count as true. */
json_take_fn settings_take_stored_flag;
/* These keep any value as its JSON, in a struct slice. */
json_take_fn settings_take_json;
json_put_fn settings_put_json;
/* A number or "auto". */
json_take_fn settings_take_threads;
json_put_fn settings_put_threads;

#define SETTINGS_KEEP_VECTORS(key, s, member, taker, table) \
    JSON_KEEP(struct vector_list, key, s, member, taker, settings_put_vectors), .of = &(table)
#define SETTINGS_KEEP_LENGTHS(key, s, member, table)                                            \
    JSON_KEEP(struct length_list, key, s, member, settings_take_lengths, settings_put_lengths), \
        .of = &(table)
#define SETTINGS_KEEP_JSON(key, s, member, taker) \
    JSON_KEEP(struct slice, key, s, member, taker, settings_put_json)
#define SETTINGS_KEEP_THREADS(key, s, member) \
    JSON_KEEP(uint64_t, key, s, member, settings_take_threads, settings_put_threads)

#endif
