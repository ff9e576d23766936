/* Blocks of points as a client and a gateway exchange them. The engine in a client's process takes
 * and gives the same structs, without encoding them.
 *
 *     READ                   struct wire_read; the reply is a struct wire_points
 *     UPSERT, UPSERT_KEYED   struct wire_upsert (message.h)
 *
 * A process repeats the kind of a request that it refuses, also when it does not know the kind, as
 * gateways before 0.7.0 do not know READ and UPSERT_KEYED. A gateway that has taken one of these
 * replies with the kind POINTS. So a client can tell the outcome of its request from a refusal of
 * the message.
 *
 * Decoding and errors are as in message.h, whose .c file has the tables. */
#ifndef SHOAL_WIRE_POINTS_MESSAGE_H
#define SHOAL_WIRE_POINTS_MESSAGE_H

#include "wire/message.h"

#define WIRE_SEARCHES_MAX 16384     /* of one read, as in a batch of the HTTP API */
#define WIRE_RECORDS_MAX (1u << 20) /* of its reply */
#define WIRE_SHARD_KEYS_MAX 256     /* distinct ones of an upsert; no collection has more shards */

/* A search by one dense vector. */
struct wire_nearest {
    struct slice using;  /* the name of the vector */
    struct slice filter; /* JSON; empty: none */
    uint32_t dim;
    const float *vector;
    uint32_t limit;
    uint32_t ef;
    bool exact;
    bool has_threshold;
    float threshold;
    bool with_payload;
    bool with_vector;
};

/* On the wire: never renumber. */
enum wire_read_kind { WIRE_READ_IDS = 0, WIRE_READ_PAGE = 1, WIRE_READ_NEAREST = 2 };

struct wire_read {
    enum wire_read_kind kind;
    struct slice collection;
    struct slice session;
    struct slice credential;
    bool latest;
    bool partial;

    /* IDS and PAGE */
    bool with_payload;
    bool with_vectors;
    bool has_vector_name; /* Only that vector is wanted. */
    struct slice vector_name;
    struct slice shard_key; /* JSON; empty: all keys */

    /* IDS */
    const struct point_id *ids;
    size_t ids_len;

    /* PAGE */
    const struct point_id *offset; /* NULL: from the beginning */
    uint32_t limit;
    struct slice filter; /* JSON; empty: none */

    /* NEAREST */
    const struct wire_nearest *searches;
    size_t searches_len;
};

struct wire_points {
    struct shard_record *records;
    size_t len;
    struct vector_spaces spaces;    /* of the records' vectors */
    const struct slice *shard_keys; /* JSON for each record; NULL: the collection has none */
    const struct point_id *next;    /* PAGE: the first id of the next one; NULL: there is none */

    /* NEAREST: the hits of one search after those of the other. The counts add up to `len`. */
    const uint32_t *counts;
    size_t searches_len;
    uint32_t shards_asked;
    uint32_t shards_answered;
};

enum shoal_err wire_encode_read(struct buf *out, enum wire_kind kind, const struct wire_meta *meta,
                                const struct wire_read *msg);
SHOAL_MUST_CHECK enum shoal_err wire_decode_read(const struct frame *f, struct arena *arena,
                                                 struct wire_read *msg, struct errbuf *why);
enum shoal_err wire_reply_points(struct buf *out, uint16_t kind, uint64_t trace_id,
                                 const struct wire_points *msg);
SHOAL_MUST_CHECK enum shoal_err wire_read_points(struct slice message, struct arena *arena,
                                                 struct wire_points *msg, struct errbuf *why);

/* The points of an upsert that have one shard key, in their order. */
struct wire_key_part {
    struct slice shard_key; /* JSON; empty: none */
    uint32_t len;
    const struct point_id *ids;
    const struct vectors *vectors;
    const struct slice *payloads;
};

/* Gives one part for each key, in the order in which the keys first occur. The parts point into
 * `msg` and the arena. SHOAL_EINVAL: there are over WIRE_SHARD_KEYS_MAX keys. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err wire_upsert_parts(const struct wire_upsert *msg,
                                                  struct arena *arena,
                                                  const struct wire_key_part **out, size_t *len,
                                                  struct errbuf *why);

#endif
