/* Encoding of ops, version 2. All numbers little-endian.
 *
 *      0  magic "SHOP"
 *      4  version u8, kind u8, mode u8 (of OP_UPSERT), flags u8: 1 has patches, 2 keeps readers
 *      8  operation id
 *     24  points_len u32, zero u32
 *     32  body bytes u32, rows' bytes u64 (unaligned), zero u32
 *     48  body: ids (kind byte, then 8 or 16 bytes), payload lengths u32 each, payloads one after
 *         the other, filter length u32, filter; if it has patches, their length u32 and they;
 *         the spaces of OP_DELETE_VECTORS u32, or: how many
 *         spaces u32, and for each its number u32, dim u32, kind u32, a bit for each point whether
 *         it has a vector there, and, where the kind leaves it open, the words u32 of each of
 *         these; zeros up to a multiple of 16
 *         rows: space by space, the vectors of the points that have one
 *
 * The same op always gives the same bytes, and decoding accepts only what encoding gives: an op
 * that decodes encodes to the bytes it came from. Version 1 knew one space only. */
#include "shard/state/op.h"

#include "base/bytes.h"
#include "shard/log/rlog.h"

#include <assert.h>
#include <inttypes.h>

#define OP_MAGIC 0x504f4853u
#define OP_VERSION 2
#define HEADER_LEN 48
#define ALIGN 16
#define FLAG_PATCHES 1
#define FLAG_KEEPS_READERS 2

struct layout {
    uint32_t payloads_len; /* payloads that the kind carries */
    bool has_patches;
    uint32_t spaces_len; /* in which any point has a vector */
    size_t spaces_bytes; /* what the body says of them */
    size_t body_len;     /* padding included */
    size_t rows_len;
};

static bool kind_known(unsigned kind)
{
    return kind >= OP_UPSERT && kind <= OP_ATTACH;
}

uint32_t op_payloads_len(enum op_kind kind, uint32_t points_len)
{
    switch (kind) {
    case OP_UPSERT: return points_len;
    case OP_SET_PAYLOAD:
    case OP_MERGE_PAYLOAD:
    case OP_OVERWRITE_PAYLOAD:
    case OP_DELETE_PAYLOAD:
    case OP_SET_SCHEMA:
    case OP_SET_CLOSED:
    case OP_KNOW:
    case OP_ATTACH:
    case OP_CREATE_INDEX:
    case OP_DELETE_INDEX: return 1;
    case OP_DELETE:
    case OP_CLEAR_PAYLOAD:
    case OP_UPDATE_VECTORS:
    case OP_DELETE_VECTORS: break;
    }
    return 0;
}

bool op_carries_vectors(enum op_kind kind)
{
    return kind == OP_UPSERT || kind == OP_UPDATE_VECTORS;
}

bool op_replaces_payloads(enum op_kind kind)
{
    return kind == OP_UPSERT || kind == OP_OVERWRITE_PAYLOAD || kind == OP_CLEAR_PAYLOAD;
}

bool op_is_of_shard(enum op_kind kind)
{
    return kind == OP_CREATE_INDEX || kind == OP_DELETE_INDEX || kind == OP_SET_SCHEMA ||
           kind == OP_SET_CLOSED || kind == OP_KNOW;
}

/* What both sides hold an op to. */
static bool shape_fits(const struct op *op)
{
    if (op->mode > OP_MODE_UPDATE || (op->mode != OP_MODE_UPSERT && op->kind != OP_UPSERT)) {
        return false;
    }
    if (op->patches.len > 0 && op->kind != OP_SET_PAYLOAD) {
        return false;
    }
    if (op->keeps_readers && !op_replaces_payloads(op->kind)) {
        return false;
    }
    if (op_is_of_shard(op->kind)) {
        return op->points_len == 0 && op->filter_json.len == 0 && op->spaces == 0;
    }
    if (op->points_len > OP_POINTS_MAX || (op->kind == OP_ATTACH && op->points_len != 1) ||
        (op_carries_vectors(op->kind) ? op->points_len == 0
                                      : (op->points_len == 0) != (op->filter_json.len > 0))) {
        return false;
    }
    return op->kind == OP_DELETE_VECTORS ? op->spaces != 0 && op->spaces >> SPACES_MAX == 0
                                         : op->spaces == 0;
}

static size_t bits_len(uint32_t points_len)
{
    return (points_len + 7u) / 8;
}

/* --- encode ----------------------------------------------------------------------------------- */

/* Vectors in one space. */
static size_t count_rows(const struct op *op, uint32_t space)
{
    size_t n = 0;
    for (uint32_t i = 0; i < op->points_len; i++) {
        n += op->vectors[i].of[space] != NULL;
    }
    return n;
}

static bool space_fits(const struct op_space *of)
{
    return (unsigned)of->kind < VECTOR_KINDS && of->dim >= 1 && of->dim <= VECTOR_DIM_MAX &&
           (of->kind != VECTOR_SPARSE || of->dim == 1);
}

static enum shoal_err measure_vectors(const struct op *op, struct layout *l)
{
    for (uint32_t space = 0; space < SPACES_MAX; space++) {
        const struct op_space *of = &op->of[space];
        const size_t rows = count_rows(op, space);
        if (rows == 0) {
            continue;
        }
        if (!space_fits(of)) {
            return SHOAL_EINVAL;
        }
        l->spaces_len++;
        l->spaces_bytes += 3 * sizeof(uint32_t) + bits_len(op->points_len);
        l->spaces_bytes += of->kind == VECTOR_DENSE ? 0 : rows * sizeof(uint32_t);
        for (uint32_t i = 0; i < op->points_len; i++) {
            const struct vectors *v = &op->vectors[i];
            if (v->of[space] == NULL) {
                continue;
            }
            if (!vector_len_fits(of->kind, of->dim, v->len[space])) {
                return SHOAL_EINVAL;
            }
            l->rows_len += vector_bytes(of->kind, of->dim, v->len[space]);
        }
    }
    return op->kind == OP_UPDATE_VECTORS && l->spaces_len == 0 ? SHOAL_EINVAL : SHOAL_OK;
}

static enum shoal_err measure(const struct op *op, struct layout *out)
{
    *out = (struct layout){ .payloads_len = op_payloads_len(op->kind, op->points_len) };
    enum shoal_err rc = op_carries_vectors(op->kind) ? measure_vectors(op, out) : SHOAL_OK;
    if (rc != SHOAL_OK) {
        return rc;
    }
    size_t body = 2 * sizeof(uint32_t) + op->filter_json.len + out->spaces_bytes;
    bool fits = op->filter_json.len <= RLOG_ENTRY_MAX && op->patches.len <= RLOG_ENTRY_MAX;
    body += op->patches.len > 0 ? sizeof(uint32_t) + op->patches.len : 0;
    for (uint32_t i = 0; i < op->points_len; i++) {
        body += op->points[i].kind == POINT_ID_NUM ? 9 : 17;
    }
    for (uint32_t i = 0; i < out->payloads_len; i++) {
        size_t len = op->payloads[i].len;
        fits = fits && len <= RLOG_ENTRY_MAX && body <= RLOG_ENTRY_MAX;
        body += sizeof(uint32_t) + (fits ? len : 0);
    }
    out->body_len = (body + ALIGN - 1) / ALIGN * ALIGN;
    fits = fits && out->body_len <= RLOG_ENTRY_MAX && out->rows_len <= RLOG_ENTRY_MAX &&
           HEADER_LEN + out->body_len + out->rows_len <= RLOG_ENTRY_MAX;
    return fits ? SHOAL_OK : SHOAL_ETOOBIG;
}

static void put_header(struct buf *out, const struct op *op, const struct layout *l)
{
    uint8_t h[HEADER_LEN] = { 0 };
    bytes_put_le32(h, OP_MAGIC);
    h[4] = OP_VERSION;
    h[5] = (uint8_t)op->kind;
    h[6] = (uint8_t)op->mode;
    h[7] = (op->patches.len > 0 ? FLAG_PATCHES : 0) | (op->keeps_readers ? FLAG_KEEPS_READERS : 0);
    memcpy(h + 8, op->id, OP_ID_LEN);
    bytes_put_le32(h + 24, op->points_len);
    bytes_put_le32(h + 32, (uint32_t)l->body_len);
    bytes_put_le64(h + 36, l->rows_len);
    (void)buf_append(out, h, sizeof(h));
}

static void put_u32(struct buf *out, size_t n)
{
    uint8_t b[sizeof(uint32_t)];
    bytes_put_le32(b, (uint32_t)n);
    (void)buf_append(out, b, sizeof(b));
}

/* For each space: which points have a vector there, and how long these are. */
static void put_spaces(struct buf *out, const struct op *op, const struct layout *l)
{
    put_u32(out, op_carries_vectors(op->kind) ? l->spaces_len : op->spaces);
    for (uint32_t space = 0; l->spaces_len > 0 && space < SPACES_MAX; space++) {
        if (count_rows(op, space) == 0) {
            continue;
        }
        put_u32(out, space);
        put_u32(out, op->of[space].dim);
        put_u32(out, (size_t)op->of[space].kind);
        for (uint32_t i = 0; i < op->points_len; i += 8) {
            uint8_t bits = 0;
            for (uint32_t j = i; j < i + 8 && j < op->points_len; j++) {
                bits = (uint8_t)(bits | (op->vectors[j].of[space] != NULL) << (j - i));
            }
            (void)buf_append(out, &bits, 1);
        }
        for (uint32_t i = 0; op->of[space].kind != VECTOR_DENSE && i < op->points_len; i++) {
            if (op->vectors[i].of[space] != NULL) {
                put_u32(out, op->vectors[i].len[space]);
            }
        }
    }
}

static void put_rows(struct buf *out, const struct op *op)
{
    for (uint32_t space = 0; space < SPACES_MAX; space++) {
        for (uint32_t i = 0; i < op->points_len; i++) {
            const struct vectors *v = &op->vectors[i];
            if (v->of[space] != NULL) {
                const struct op_space *of = &op->of[space];
                (void)buf_append(out, v->of[space], vector_bytes(of->kind, of->dim, v->len[space]));
            }
        }
    }
}

static void put_body(struct buf *out, const struct op *op, const struct layout *l)
{
    size_t begin = out->len;
    for (uint32_t i = 0; i < op->points_len; i++) {
        uint8_t key[POINT_ID_KEY_MAX];
        (void)buf_append(out, key, point_id_key(&op->points[i], key));
    }
    for (uint32_t i = 0; i < l->payloads_len; i++) {
        put_u32(out, op->payloads[i].len);
    }
    for (uint32_t i = 0; i < l->payloads_len; i++) {
        (void)buf_append_slice(out, op->payloads[i]);
    }
    put_u32(out, op->filter_json.len);
    (void)buf_append_slice(out, op->filter_json);
    if (op->patches.len > 0) {
        put_u32(out, op->patches.len);
        (void)buf_append_slice(out, op->patches);
    }
    put_spaces(out, op, l);
    static const uint8_t zeros[ALIGN];
    assert(l->body_len - (out->len - begin) < ALIGN);
    (void)buf_append(out, zeros, l->body_len - (out->len - begin));
}

enum shoal_err op_encode(struct buf *out, const struct op *op)
{
    if (!kind_known((unsigned)op->kind) || !shape_fits(op)) {
        return SHOAL_EINVAL;
    }
    struct layout l;
    enum shoal_err rc = measure(op, &l);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const size_t end = out->len + HEADER_LEN + l.body_len + l.rows_len;
    rc = buf_reserve(out, end - out->len);
    if (rc != SHOAL_OK) {
        return rc;
    }
    put_header(out, op, &l);
    put_body(out, op, &l);
    if (op_carries_vectors(op->kind)) {
        put_rows(out, op);
    }
    assert(out->failed == SHOAL_OK && out->len == end);
    return SHOAL_OK;
}

/* --- decode ----------------------------------------------------------------------------------- */

/* Reads the body; `left` never goes below zero. */
struct op_reader {
    const uint8_t *at;
    size_t left;
    bool failed;
};

static const uint8_t *take(struct op_reader *c, size_t len)
{
    if (c->failed || len > c->left) {
        c->failed = true;
        return NULL;
    }
    const uint8_t *p = c->at;
    c->at += len;
    c->left -= len;
    return p;
}

static uint32_t take_u32(struct op_reader *c)
{
    const uint8_t *p = take(c, sizeof(uint32_t));
    return p == NULL ? 0 : bytes_get_le32(p);
}

static bool take_ids(struct op_reader *c, struct point_id *ids, uint32_t len)
{
    for (uint32_t i = 0; i < len; i++) {
        size_t key_len = c->left > 0 && c->at[0] == POINT_ID_NUM ? 9 : 17;
        const uint8_t *key = take(c, key_len);
        if (key == NULL || point_id_from_key(key, key_len, &ids[i]) != SHOAL_OK) {
            return false;
        }
    }
    return true;
}

static bool take_payloads(struct op_reader *c, struct slice *payloads, uint32_t len)
{
    for (uint32_t i = 0; i < len; i++) {
        payloads[i].len = take_u32(c);
    }
    for (uint32_t i = 0; i < len; i++) {
        payloads[i].data = (const char *)take(c, payloads[i].len);
    }
    return !c->failed;
}

/* The padding: fewer than ALIGN bytes, all zero. */
static bool take_padding(struct op_reader *c)
{
    bool zero = c->left < ALIGN;
    for (size_t i = 0; zero && i < c->left; i++) {
        zero = c->at[i] == 0;
    }
    return zero && !c->failed;
}

static enum shoal_err corrupt(struct errbuf *why, const char *what)
{
    return err_set(why, SHOAL_ECORRUPT, "operation: %s", what);
}

/* Everything before the body. */
static enum shoal_err take_header(struct slice bytes, struct op *op, struct layout *l,
                                  struct errbuf *why)
{
    const uint8_t *h = (const uint8_t *)bytes.data;
    if (bytes.len < HEADER_LEN || bytes_get_le32(h) != OP_MAGIC) {
        return corrupt(why, "this is none");
    }
    if (h[4] != OP_VERSION && h[4] != 0) {
        return err_set(why, SHOAL_EUNSUPPORTED,
                       "operation: encoding %u was written by %s version of the program", h[4],
                       h[4] > OP_VERSION ? "a later" : "an earlier");
    }
    if (h[4] == 0 || !kind_known(h[5]) || h[6] > OP_MODE_UPDATE ||
        h[7] > (FLAG_PATCHES | FLAG_KEEPS_READERS) || bytes_get_le32(h + 28) != 0 ||
        bytes_get_le32(h + 44) != 0) {
        return corrupt(why, "bad header");
    }
    op->kind = (enum op_kind)h[5];
    op->mode = (enum op_mode)h[6];
    op->keeps_readers = (h[7] & FLAG_KEEPS_READERS) != 0;
    memcpy(op->id, h + 8, OP_ID_LEN);
    op->points_len = bytes_get_le32(h + 24);
    l->body_len = bytes_get_le32(h + 32);
    uint64_t rows_len = bytes_get_le64(h + 36);
    if (op->points_len > OP_POINTS_MAX || l->body_len % ALIGN != 0 || rows_len > RLOG_ENTRY_MAX ||
        (uint64_t)l->body_len + rows_len != bytes.len - HEADER_LEN) {
        return corrupt(why, "lengths do not fit");
    }
    l->has_patches = (h[7] & FLAG_PATCHES) != 0;
    l->rows_len = (size_t)rows_len;
    l->payloads_len = op_payloads_len(op->kind, op->points_len);
    return SHOAL_OK;
}

/* Finds each point's vectors among the rows, which lie there space by space. */
static bool take_spaces(struct op_reader *c, struct op *op, struct vectors *vectors,
                        struct slice rows)
{
    const uint32_t spaces_len = take_u32(c);
    const uint32_t over = op->points_len % 8; /* points in the last byte of bits, if not 8 */
    if (spaces_len > SPACES_MAX || (spaces_len == 0 && op->kind != OP_UPSERT)) {
        return false;
    }
    size_t at = 0;
    for (uint32_t i = 0, next = 0; i < spaces_len; i++) {
        const uint32_t space = take_u32(c);
        struct op_space of = { .dim = take_u32(c) };
        of.kind = (enum vector_kind)take_u32(c);
        const uint8_t *bits = take(c, bits_len(op->points_len));
        if (bits == NULL || space < next || space >= SPACES_MAX || !space_fits(&of) ||
            (over != 0 && bits[op->points_len / 8] >> over != 0)) {
            return false;
        }
        bool any = false;
        for (uint32_t j = 0; j < op->points_len; j++) {
            if ((bits[j / 8] >> (j % 8) & 1) == 0) {
                continue;
            }
            struct vectors *v = &vectors[j];
            v->len[space] = of.kind == VECTOR_DENSE ? 0 : take_u32(c);
            if (c->failed || !vector_len_fits(of.kind, of.dim, v->len[space]) ||
                vector_bytes(of.kind, of.dim, v->len[space]) > rows.len - at) {
                return false;
            }
            v->of[space] = (const float *)(const void *)(rows.data + at);
            at += vector_bytes(of.kind, of.dim, v->len[space]);
            any = true;
        }
        if (!any) {
            return false;
        }
        op->of[space] = of;
        next = space + 1;
    }
    return !c->failed && at == rows.len;
}

static enum shoal_err take_vectors(struct op_reader *c, struct slice rows, struct arena *arena,
                                   struct op *op, struct errbuf *why)
{
    if (!op_carries_vectors(op->kind)) {
        op->spaces = take_u32(c);
        return rows.len == 0 ? SHOAL_OK : corrupt(why, "vectors where none belong");
    }
    if (rows.len > 0 && (uintptr_t)rows.data % _Alignof(float) != 0) {
        void *copy = arena_alloc(arena, rows.len); /* where floats may lie */
        if (copy == NULL) {
            return err_set(why, SHOAL_ENOMEM, "out of memory for the vectors of an operation");
        }
        memcpy(copy, rows.data, rows.len);
        rows.data = copy;
    }
    struct vectors *vectors = arena_array(arena, op->points_len, sizeof(*vectors));
    if (vectors == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for an operation of %" PRIu32 " points",
                       op->points_len);
    }
    memset(vectors, 0, op->points_len * sizeof(*vectors));
    op->vectors = vectors;
    return take_spaces(c, op, vectors, rows) ? SHOAL_OK : corrupt(why, "bad vectors");
}

static enum shoal_err take_body(struct slice body, struct slice rows, const struct layout *l,
                                struct arena *arena, struct op *op, struct errbuf *why)
{
    /* Every id and every payload length takes some bytes: the body bounds the allocations. */
    if (op->points_len > body.len / 9 || l->payloads_len > body.len / sizeof(uint32_t)) {
        return corrupt(why, "lengths do not fit");
    }
    struct point_id *ids = arena_array(arena, op->points_len, sizeof(*ids));
    struct slice *payloads = arena_array(arena, l->payloads_len, sizeof(*payloads));
    if (ids == NULL || payloads == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for an operation of %" PRIu32 " points",
                       op->points_len);
    }
    struct op_reader c = { .at = (const uint8_t *)body.data, .left = body.len };
    if (!take_ids(&c, ids, op->points_len) || !take_payloads(&c, payloads, l->payloads_len)) {
        return corrupt(why, "bad ids or payloads");
    }
    op->points = ids;
    op->payloads = payloads;
    size_t filter_len = take_u32(&c);
    op->filter_json = slice_make(take(&c, filter_len), filter_len);
    if (l->has_patches) {
        const size_t len = take_u32(&c);
        op->patches = slice_make(take(&c, len), len);
        c.failed = c.failed || len == 0;
    }
    const enum shoal_err rc = take_vectors(&c, rows, arena, op, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    return take_padding(&c) && shape_fits(op) ? SHOAL_OK : corrupt(why, "bad body");
}

enum shoal_err op_decode(struct slice bytes, struct arena *arena, struct op *out,
                         struct errbuf *why)
{
    struct op op = { .points = NULL };
    struct layout l = { 0 };
    *out = (struct op){ .points = NULL };
    enum shoal_err rc = take_header(bytes, &op, &l, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct slice body = slice_make(bytes.data + HEADER_LEN, l.body_len);
    const struct slice rows = slice_make(bytes.data + HEADER_LEN + l.body_len, l.rows_len);
    rc = take_body(body, rows, &l, arena, &op, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    *out = op;
    return SHOAL_OK;
}
