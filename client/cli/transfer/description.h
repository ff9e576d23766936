/* Description: what a collection is, apart from its points. An export carries it as this JSON:
 *
 *     {"version": 1,
 *      "settings": the body that creates the collection,
 *      "indexes": {field: the schema of its payload index},
 *      "shard_keys": [..], where it has custom sharding,
 *      "columns": {column: the name of its vector}, in Parquet}
 *
 * Parquet has it in its metadata. In JSON Lines it is a member of the first point, so that each
 * line is still a point. The number of replicas is left out, since it belongs to the cluster.
 *
 * Threads: one. All results lie in the arena. */
#ifndef SHOAL_CLIENT_CLI_DESCRIPTION_H
#define SHOAL_CLIENT_CLI_DESCRIPTION_H

#include "client/cli/transfer/transfer.h"

#define DESCRIPTION_KEY "shoal_export"
#define DESCRIPTION_BYTES_MAX (16u << 20)

struct described_vector {
    struct slice name; /* terminated; empty: the vector without a name */
    enum shoal_vector_kind kind;
    uint32_t dim;                    /* 0 for sparse vectors */
    struct slice distance, datatype; /* empty for sparse vectors */
    struct slice others;             /* a JSON object with its further settings; may be empty */
    struct slice column;             /* in Parquet; else empty */
};

struct export_description {
    struct described_vector vectors[TRANSFER_VECTORS_MAX];
    size_t vectors_len;
    struct slice settings; /* a JSON object without the vectors */
    struct slice indexes;  /* a JSON object */
    bool has_shard_keys;
    bool hides_shard_keys;    /* The caller may not list them. */
    struct slice *shard_keys; /* JSON, terminated */
    size_t shard_keys_len, shard_keys_cap;
    uint64_t points; /* of a collection on the server */
};

/* Returns that of a collection without vectors, and with the default settings. */
static inline struct export_description description_make(void)
{
    return (struct export_description){ .settings = SLICE_LIT("{}"), .indexes = SLICE_LIT("{}") };
}

/* Asks the server about the command's subject. SHOAL_ENOTFOUND: there is no such collection. */
SHOAL_MUST_CHECK enum shoal_err description_fetch(const struct cli *cli, struct arena *arena,
                                                  struct export_description *out,
                                                  struct errbuf *why);
/* SHOAL_EPARSE; SHOAL_EUNSUPPORTED: a later release has written it. */
SHOAL_MUST_CHECK enum shoal_err description_parse(struct slice text, struct arena *arena,
                                                  struct export_description *out,
                                                  struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err description_print(const struct export_description *d,
                                                  struct arena *arena, struct slice *out);

/* Writes the members of the body that creates the collection. */
void description_put_settings(struct json_writer *w, const void *description);
/* Writes the settings of a struct described_vector. */
void description_put_vector(struct json_writer *w, const void *vector);

/* Returns NULL if it has no vector of this name. */
const struct described_vector *description_find(const struct export_description *d,
                                                struct slice name);
/* Returns NULL unless it has exactly one dense vector. */
const struct described_vector *description_only_dense(const struct export_description *d);
/* Copies the name. SHOAL_ETOOBIG, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err description_add(struct export_description *d,
                                                struct described_vector v, struct arena *arena,
                                                struct errbuf *why);

/* Words a vector for people: `the vector "a" (384 components, Cosine)`. Returns `out`. */
#define DESCRIPTION_WORDS_MAX 192
const char *description_word(const struct described_vector *v, char out[DESCRIPTION_WORDS_MAX]);

#endif
