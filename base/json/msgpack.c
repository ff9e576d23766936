/* Tokens are written and read by libmpack; the bytes of strings and binaries are moved by us, so
 * that reading stays without copies. Every token is handled with a fresh token buffer: the library
 * then never waits for bytes of an earlier one. */
#include "base/json/msgpack.h"

#include <assert.h>
#include <mpack.h>
#include <string.h>

/* --- writer --------------------------------------------------------------------------------- */

static void put_token(struct mp_writer *w, mpack_token_t token)
{
    mpack_tokbuf_t tb = MPACK_TOKBUF_INITIAL_VALUE;
    char bytes[MPACK_MAX_TOKEN_LEN];
    char *at = bytes;
    size_t left = sizeof(bytes);
    int rc = mpack_write(&tb, &at, &left, &token);
    assert(rc == MPACK_OK);
    (void)rc;
    (void)buf_append(w->out, bytes, sizeof(bytes) - left);
}

void mp_writer_init(struct mp_writer *w, struct buf *out)
{
    w->out = out;
}

void mp_put_nil(struct mp_writer *w)
{
    put_token(w, mpack_pack_nil());
}

void mp_put_bool(struct mp_writer *w, bool v)
{
    put_token(w, mpack_pack_boolean(v));
}

void mp_put_u64(struct mp_writer *w, uint64_t v)
{
    put_token(w, mpack_pack_uint(v));
}

/* The token is built by hand: the library takes a double and chooses the width by its value. */
void mp_put_f32(struct mp_writer *w, float v)
{
    mpack_token_t token;
    uint32_t bits;
    memcpy(&bits, &v, sizeof(bits));
    memset(&token, 0, sizeof(token));
    token.type = MPACK_TOKEN_FLOAT;
    token.length = sizeof(bits);
    token.data.value.lo = bits;
    put_token(w, token);
}

/* Lengths are 32 bits in the format. */
static bool fits(struct mp_writer *w, size_t len)
{
    if (len <= UINT32_MAX) {
        return true;
    }
    if (w->out->failed == SHOAL_OK) {
        w->out->failed = SHOAL_ETOOBIG;
    }
    return false;
}

void mp_put_str(struct mp_writer *w, struct slice s)
{
    if (fits(w, s.len)) {
        put_token(w, mpack_pack_str((mpack_uint32_t)s.len));
        (void)buf_append_slice(w->out, s);
    }
}

void mp_put_cstr(struct mp_writer *w, const char *s)
{
    mp_put_str(w, slice_from_str(s));
}

void mp_put_bin(struct mp_writer *w, const void *data, size_t len)
{
    if (fits(w, len)) {
        put_token(w, mpack_pack_bin((mpack_uint32_t)len));
        (void)buf_append(w->out, data, len);
    }
}

void mp_put_array(struct mp_writer *w, uint32_t count)
{
    put_token(w, mpack_pack_array(count));
}

/* --- reader --------------------------------------------------------------------------------- */

void mp_reader_init(struct mp_reader *r, struct slice bytes)
{
    r->at = (const uint8_t *)bytes.data;
    r->end = r->at == NULL ? NULL : r->at + bytes.len;
    r->failed = SHOAL_OK;
}

static size_t left(const struct mp_reader *r)
{
    return (size_t)(r->end - r->at);
}

static bool fail(struct mp_reader *r)
{
    r->failed = SHOAL_EPROTO;
    return false;
}

/* Reads one token's head; the bytes of strings are left where they are. */
static bool get_token(struct mp_reader *r, mpack_token_t *out)
{
    if (r->failed != SHOAL_OK || r->at == r->end) {
        return fail(r);
    }
    mpack_tokbuf_t tb = MPACK_TOKBUF_INITIAL_VALUE;
    const char *at = (const char *)r->at;
    const size_t left_before = left(r);
    size_t n = left_before;
    if (mpack_read(&tb, &at, &n, out) != MPACK_OK) {
        return fail(r);
    }
    r->at = (const uint8_t *)at;
    assert(n < left_before && n == left(r)); /* so that whoever reads tokens comes to an end */
    return true;
}

bool mp_get_bool(struct mp_reader *r)
{
    mpack_token_t t;
    if (!get_token(r, &t)) {
        return false;
    }
    return t.type == MPACK_TOKEN_BOOLEAN ? mpack_unpack_boolean(t) != 0 : fail(r);
}

uint64_t mp_get_u64(struct mp_reader *r)
{
    mpack_token_t t;
    if (!get_token(r, &t)) {
        return 0;
    }
    if (t.type != MPACK_TOKEN_UINT) {
        (void)fail(r);
        return 0;
    }
    return (uint64_t)t.data.value.hi << 32 | t.data.value.lo;
}

float mp_get_f32(struct mp_reader *r)
{
    mpack_token_t t;
    float v = 0;
    if (!get_token(r, &t)) {
        return 0;
    }
    if (t.type != MPACK_TOKEN_FLOAT || t.length != sizeof(v)) {
        (void)fail(r);
        return 0;
    }
    const uint32_t bits = (uint32_t)t.data.value.lo;
    memcpy(&v, &bits, sizeof(v));
    return v;
}

static struct slice get_bytes(struct mp_reader *r, mpack_token_type_t type, size_t len_max)
{
    mpack_token_t t;
    struct slice none = { NULL, 0 };
    if (!get_token(r, &t)) {
        return none;
    }
    if (t.type != type || t.length > len_max || t.length > left(r)) {
        (void)fail(r);
        return none;
    }
    struct slice s = slice_make(r->at, t.length);
    r->at += t.length;
    return s;
}

struct slice mp_get_str(struct mp_reader *r, size_t len_max)
{
    return get_bytes(r, MPACK_TOKEN_STR, len_max);
}

struct slice mp_get_bin(struct mp_reader *r, size_t len_max)
{
    return get_bytes(r, MPACK_TOKEN_BIN, len_max);
}

uint32_t mp_get_array(struct mp_reader *r, uint32_t count_max)
{
    mpack_token_t t;
    if (!get_token(r, &t)) {
        return 0;
    }
    /* Every value takes at least one byte. */
    if (t.type != MPACK_TOKEN_ARRAY || t.length > count_max || t.length > left(r)) {
        (void)fail(r);
        return 0;
    }
    return t.length;
}

bool mp_get_nil(struct mp_reader *r)
{
    enum { NIL = 0xc0 };
    if (r->failed != SHOAL_OK || r->at == r->end || *r->at != NIL) {
        return false;
    }
    r->at++;
    return true;
}

bool mp_next_is_bin(const struct mp_reader *r)
{
    enum { BIN8 = 0xc4, BIN32 = 0xc6 };
    return r->failed == SHOAL_OK && r->at != r->end && *r->at >= BIN8 && *r->at <= BIN32;
}

void mp_skip(struct mp_reader *r)
{
    uint64_t open[MP_DEPTH_MAX]; /* values still to skip on each level */
    size_t depth = 0;
    open[0] = 1;
    while (r->failed == SHOAL_OK) {
        while (open[depth] == 0) {
            if (depth-- == 0) {
                return;
            }
        }
        open[depth]--;
        mpack_token_t t;
        if (!get_token(r, &t)) {
            return;
        }
        if (t.type == MPACK_TOKEN_ARRAY || t.type == MPACK_TOKEN_MAP) {
            uint64_t values = (uint64_t)t.length * (t.type == MPACK_TOKEN_MAP ? 2 : 1);
            if (depth + 1 == MP_DEPTH_MAX || values > left(r)) {
                (void)fail(r);
                return;
            }
            open[++depth] = values;
        } else if (t.type == MPACK_TOKEN_STR || t.type == MPACK_TOKEN_BIN ||
                   t.type == MPACK_TOKEN_EXT) {
            if (t.length > left(r)) {
                (void)fail(r);
                return;
            }
            r->at += t.length;
        }
    }
}

enum shoal_err mp_reader_finish(struct mp_reader *r, struct errbuf *why)
{
    if (r->failed != SHOAL_OK) {
        return err_set(why, r->failed, "a MessagePack value is not what it should be");
    }
    if (r->at != r->end) {
        r->failed = SHOAL_EPROTO;
        return err_set(why, SHOAL_EPROTO, "%zu bytes too many after the message", left(r));
    }
    return SHOAL_OK;
}
