/* Bytes as an op: what decodes encodes back to the same bytes, and checking it finds only what is
 * allowed to be found.
 *
 * The input is the op when it begins like one; else a byte that chooses a sample, and patches of
 * that. */
#include "base/mem.h"
#include "shard/log/rlog.h"
#include "shard/state/op.h"
#include "tests/fuzz/patch.h"

#include <stdlib.h>

#define DIM 3

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

/* --- samples ---------------------------------------------------------------------------------- */

static const struct schema schema = {
    .version = 1,
    .spaces_len = 3,
    .spaces = { { .kind = VECTOR_DENSE, .dim = DIM, .distance = DISTANCE_DOT },
                { .kind = VECTOR_SPARSE, .dim = 1, .distance = DISTANCE_DOT, .name = "words" },
                { .kind = VECTOR_MULTI, .dim = DIM, .distance = DISTANCE_DOT, .name = "many" } }
};

static const float rows[2 * DIM] = { 1, 0, 0, 0, 0.6f, 0.8f };
/* Indices 3 and 9, and the floats 1 and 2. */
static const uint32_t sparse[4] = { 3, 9, 0x3f800000u, 0x40000000u };
static const struct vectors vectors[2] = {
    { .of = { rows, sparse, rows }, .len = { 0, 4, 2 * DIM } },
    { .of = { rows + DIM } },
};
static const struct point_id ids[2] = {
    { .kind = POINT_ID_NUM, .value.num = 42 },
    { .kind = POINT_ID_UUID, .value.uuid = { 1, 2, 3 } },
};

#define JSON(text)             \
    {                          \
        text, sizeof(text) - 1 \
    }
static const struct slice payloads[2] = { JSON("{\"a\":1}"), { NULL, 0 } };
static const struct slice keys[1] = { JSON("[\"a.b\",\"c[]\"]") };
static const struct slice patches[1] = { JSON("{\"key\":\"a.b\",\"payload\":{\"c\":1}}") };
static const struct slice field[1] = { JSON(
    "{\"field_name\":\"a\",\"field_schema\":{\"type\":\"text\"}}") };
static const struct slice spaces[1] = { JSON(
    "{\"version\":2,\"spaces\":[{\"name\":\"\",\"kind\":\"dense\",\"dim\":3,"
    "\"distance\":\"Dot\",\"element\":\"float32\",\"since\":0,\"gone\":false}]}") };
static const struct slice closing[1] = { JSON("{\"turn\":7,\"closed\":true}") };
#define FILTER JSON("{\"must\":[{\"key\":\"a\",\"match\":{\"value\":1}}]}")
#define POINTS .points_len = 2, .points = ids
#define VECTORS \
    .vectors = vectors, .of = { { VECTOR_DENSE, DIM }, { VECTOR_SPARSE, 1 }, { VECTOR_MULTI, DIM } }

static const struct op samples[] = {
    { .kind = OP_UPSERT, POINTS, VECTORS, .payloads = payloads },
    { .kind = OP_UPSERT, POINTS, VECTORS, .payloads = payloads, .mode = OP_MODE_UPDATE },
    { .kind = OP_UPDATE_VECTORS, POINTS, VECTORS, .filter_json = FILTER },
    { .kind = OP_DELETE_VECTORS, POINTS, .spaces = 5 },
    { .kind = OP_DELETE, POINTS },
    { .kind = OP_DELETE, .filter_json = FILTER },
    { .kind = OP_SET_PAYLOAD, POINTS, .payloads = payloads },
    { .kind = OP_OVERWRITE_PAYLOAD, .filter_json = FILTER, .payloads = payloads },
    { .kind = OP_DELETE_PAYLOAD, POINTS, .payloads = keys },
    { .kind = OP_CLEAR_PAYLOAD, POINTS },
    { .kind = OP_MERGE_PAYLOAD, POINTS, .payloads = patches },
    { .kind = OP_CREATE_INDEX, .payloads = field },
    { .kind = OP_DELETE_INDEX, .payloads = field },
    { .kind = OP_SET_SCHEMA, .payloads = spaces },
    { .kind = OP_SET_CLOSED, .payloads = closing },
    { .kind = OP_KNOW, .payloads = payloads + 1 },
    { .kind = OP_ATTACH, .points_len = 1, .points = ids, .payloads = payloads },
};
#define SAMPLES (sizeof(samples) / sizeof(samples[0]))

/* --- trying ----------------------------------------------------------------------------------- */

static void require(bool good)
{
    if (!good) {
        abort();
    }
}

/* Whether a shard would take it. */
static bool try_op(struct slice bytes)
{
    struct arena arena;
    struct op op;
    struct errbuf why;
    bool taken = false;
    arena_init(&arena, 64u << 20);
    err_clear(&why);
    if (op_decode(bytes, &arena, &op, &why) == SHOAL_OK) {
        struct buf again;
        buf_init(&again, RLOG_ENTRY_MAX);
        require(op_encode(&again, &op) == SHOAL_OK && slice_equal(buf_slice(&again), bytes));
        buf_release(&again);
        taken = op_check(&op, &schema, &arena, &why) == SHOAL_OK;
    }
    arena_release(&arena);
    return taken;
}

/* In an allocation of exactly its size. */
static void try_patched(const struct op *op, const uint8_t *data, size_t len)
{
    struct buf sample;
    buf_init(&sample, RLOG_ENTRY_MAX);
    require(op_encode(&sample, op) == SHOAL_OK);
    char *bytes = malloc(sample.len);
    require(bytes != NULL);
    memcpy(bytes, sample.data, sample.len);
    patch_all(bytes, sample.len, data, len);
    const bool taken = try_op(slice_make(bytes, sample.len));
    require(taken || len > 0);
    free(bytes);
    buf_release(&sample);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    if (len > 0 && data[0] != 'S') {
        try_patched(&samples[data[0] % SAMPLES], data + 1, len - 1);
    } else {
        (void)try_op(slice_make(data, len));
    }
    return 0;
}
