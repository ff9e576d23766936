/* Op: one write to a shard, as it is logged and applied.
 *
 * The encoding has its own version, and an encoded op never changes its meaning: a later program
 * may replay the log. It has a magic number and the version, the kind, the operation id, the fields
 * of the kind, and last the vectors, 16-byte aligned within the op.
 *
 * An op contains all that its outcome depends on. Replicas that apply the same ops in the same
 * order have the same state. Filters are evaluated when the op is applied. Limits and vectors are
 * checked before it is proposed, and again when it is decoded.
 *
 * Threads: pure functions. A decoded op borrows from the bytes and the arena. */
#ifndef SHOAL_SHARD_OP_H
#define SHOAL_SHARD_OP_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/point/point_id.h"
#include "base/slice.h"
#include "shard/field/schema.h"

#include <stdbool.h>
#include <stdint.h>

struct filter;

#define OP_ID_LEN 16
#define OP_POINTS_MAX 65536

/* In the log: never renumber. */
enum op_kind {
    OP_UPSERT = 1, /* adds points, or replaces them as a whole */
    OP_DELETE = 2,
    OP_SET_PAYLOAD = 3, /* merges payloads[0] into payloads; null removes a key */
    OP_OVERWRITE_PAYLOAD = 4,
    OP_DELETE_PAYLOAD = 5, /* removes keys: payloads[0] is a JSON array of their paths */
    OP_CLEAR_PAYLOAD = 6,
    OP_UPDATE_VECTORS = 7, /* of existing points; their vectors in other spaces stay */
    OP_DELETE_VECTORS = 8, /* in the given spaces */
    /* Has neither points nor a filter. payloads[0] is {"field_name": path, "field_schema":
     * definition (field.h)}. Creating an equal index again changes nothing. */
    OP_CREATE_INDEX = 9,
    OP_DELETE_INDEX = 10, /* the same without the definition */
    OP_MERGE_PAYLOAD =
        11, /* OP_SET_PAYLOAD below a path: payloads[0] is the JSON of payload_patch */
    /* Has neither points nor a filter. payloads[0] is the new schema, as schema_print writes it.
     * Changes nothing unless its version is later than the shard's. */
    OP_SET_SCHEMA = 12,
    /* Has neither points nor a filter. payloads[0] is {"turn": number, "closed": whether the shard
     * takes no writes from now on}. Refused with SHOAL_ECONFLICT after one with a higher turn. */
    OP_SET_CLOSED = 13,
    /* Has neither points nor a filter. payloads[0] is a list of operations that another shard has
     * applied (state_known_print), and that are not to be applied here again. */
    OP_KNOW = 14,
    /* Has one point. payloads[0] has any bytes, which become its *attachment*; none remove it. An
     * attachment goes when its point is deleted or replaced, and is no change of the point. Only
     * a fetch that asks for it reads it. */
    OP_ATTACH = 15
};

/* Which points an OP_UPSERT writes. In the log: never renumber. */
enum op_mode {
    OP_MODE_UPSERT = 0, /* all */
    OP_MODE_INSERT = 1, /* new ones only */
    OP_MODE_UPDATE = 2  /* existing ones only */
};

struct op {
    enum op_kind kind;
    enum op_mode mode;
    uint8_t id[OP_ID_LEN]; /* ops with the same id are applied once; all zero: no id */
    uint32_t points_len;   /* 0: the filter chooses the points */
    const struct point_id *points;
    struct op_space {
        enum vector_kind kind;
        uint32_t dim; /* sparse: 1; 0: no point has a vector there */
    } of[SPACES_MAX]; /* the kind and dimension of the vectors in each space */
    const struct vectors
        *vectors;    /* OP_UPSERT, OP_UPDATE_VECTORS: points_len; normalised for cosine */
    uint32_t spaces; /* OP_DELETE_VECTORS: a bit each */
    /* Of an op that replaces payloads: a point keeps its readers unless the new payload has that
     * member. Nodes know it from CLUSTER_0_7 on. */
    bool keeps_readers;
    const struct slice *payloads; /* OP_UPSERT: points_len JSON objects, len 0: none;
                                     payload kinds: payloads[0] */
    /* NULL: none. Without points the filter chooses them. With the points of OP_UPSERT and
     * OP_UPDATE_VECTORS it is a condition: an existing point that does not match before the
     * operation stays unchanged. */
    const struct filter *filter;
    struct slice filter_json; /* the same in the log; empty: none */
    /* OP_SET_PAYLOAD: {"<point id>": {members}, ..}. Those among the chosen points get these
     * members too, which win over payloads[0]. Nothing checks them for readers or owners, so no
     * client may give them. Empty: none, as it must be before CLUSTER_0_7. */
    struct slice patches;
};

/* OP_UPSERT and OP_UPDATE_VECTORS, which always have points. */
bool op_carries_vectors(enum op_kind kind);
/* OP_UPSERT, OP_OVERWRITE_PAYLOAD and OP_CLEAR_PAYLOAD. */
bool op_replaces_payloads(enum op_kind kind);
/* Whether an op of this kind changes the shard itself (indexes, schema) and not its points. */
bool op_is_of_shard(enum op_kind kind);
/* How many payloads an op of this kind has. */
uint32_t op_payloads_len(enum op_kind kind, uint32_t points_len);

/* Reads an OP_SET_CLOSED. SHOAL_EPARSE, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err op_read_closed(const struct op *op, uint64_t *turn, bool *closed,
                                               struct errbuf *why);
/* Reads the schema of an OP_SET_SCHEMA. SHOAL_EPARSE, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err op_read_schema(const struct op *op, struct schema *out,
                                               struct errbuf *why);

/* Appends the encoding; of the filter it takes the JSON. SHOAL_ENOMEM, SHOAL_ETOOBIG, SHOAL_EINVAL.
 */
enum shoal_err op_encode(struct buf *out, const struct op *op);
/* `bytes` should be 16-byte aligned: vectors that are not 4-byte aligned are copied to the arena.
 * SHOAL_ECORRUPT (no valid op), SHOAL_EUNSUPPORTED (a later version), SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err op_decode(struct slice bytes, struct arena *arena, struct op *out,
                                          struct errbuf *why);

/* Whether a shard with this schema can apply the op. Checks spaces and vectors (SHOAL_EINVAL,
 * SHOAL_EVALIDATION), and that payloads are JSON objects and that the filter or the index
 * definition is valid (SHOAL_EPARSE, SHOAL_EVALIDATION). The result depends only on the arguments,
 * so all replicas agree. Parses the filter into the arena, unless op->filter is set. */
SHOAL_MUST_CHECK enum shoal_err op_check(struct op *op, const struct schema *schema,
                                         struct arena *arena, struct errbuf *why);
/* The part of op_check that is about the payloads of points. SHOAL_EPARSE, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err op_check_payloads(const struct op *op, struct errbuf *why);

#endif
