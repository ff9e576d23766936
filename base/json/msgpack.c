/* A value begins with a token: one byte that names its type, then a number of up to eight bytes in
 * network order. That number is the value itself or its length, and a small one is part of the
 * first byte. The bytes of strings and binaries are read in place. */
#include "base/json/msgpack.h"

#include <string.h>

enum mp_type {
    T_BAD,
    T_NIL,
    T_BOOL,
    T_UINT,
    T_INT,
    T_F32,
    T_F64,
    T_STR,
    T_BIN,
    T_EXT,
    T_ARRAY,
    T_MAP
};

enum first_byte {
    FIXMAP = 0x80,
    FIXARRAY = 0x90,
    FIXSTR = 0xa0,
    NIL = 0xc0,
    NO = 0xc2,
    YES = 0xc3,
    BIN8 = 0xc4,
    BIN32 = 0xc6,
    FLOAT32 = 0xca,
    UINT8 = 0xcc,
    FIXEXT1 = 0xd4,
    STR8 = 0xd9,
    ARRAY16 = 0xdc,
    NEGATIVE = 0xe0
};

struct mp_token {
    enum mp_type type;
    uint64_t n;
};

/* The first bytes from NIL on: the type, and the width of the number that follows. */
static const struct {
    uint8_t type;
    uint8_t width;
} forms[NEGATIVE - NIL] = {
    { T_NIL, 0 },  { T_BAD, 0 },  { T_BOOL, 0 }, { T_BOOL, 0 }, { T_BIN, 1 },   { T_BIN, 2 },
    { T_BIN, 4 },  { T_EXT, 1 },  { T_EXT, 2 },  { T_EXT, 4 },  { T_F32, 4 },   { T_F64, 8 },
    { T_UINT, 1 }, { T_UINT, 2 }, { T_UINT, 4 }, { T_UINT, 8 }, { T_INT, 1 },   { T_INT, 2 },
    { T_INT, 4 },  { T_INT, 8 },  { T_EXT, 0 },  { T_EXT, 0 },  { T_EXT, 0 },   { T_EXT, 0 },
    { T_EXT, 0 },  { T_STR, 1 },  { T_STR, 2 },  { T_STR, 4 },  { T_ARRAY, 2 }, { T_ARRAY, 4 },
    { T_MAP, 2 },  { T_MAP, 4 },
};

/* --- writer --------------------------------------------------------------------------------- */

/* `first` is the narrowest form of its type, and the wider ones follow it. */
static void put_token(struct mp_writer *w, unsigned first, uint64_t n)
{
    uint8_t bytes[1 + sizeof(n)];
    size_t width = forms[first - NIL].width;
    while (width < sizeof(n) && n >> (8 * width) != 0) {
        width = forms[++first - NIL].width;
    }
    bytes[0] = (uint8_t)first;
    for (size_t i = 0; i < width; i++) {
        bytes[width - i] = (uint8_t)(n >> (8 * i));
    }
    (void)buf_append(w->out, bytes, 1 + width);
}

/* A number below `limit` is added to the byte `fixed`. */
static void put_short(struct mp_writer *w, unsigned fixed, unsigned limit, unsigned first,
                      uint64_t n)
{
    if (n < limit) {
        (void)buf_append_char(w->out, (char)(fixed + n));
    } else {
        put_token(w, first, n);
    }
}

void mp_writer_init(struct mp_writer *w, struct buf *out)
{
    w->out = out;
}

void mp_put_nil(struct mp_writer *w)
{
    put_token(w, NIL, 0);
}

void mp_put_bool(struct mp_writer *w, bool v)
{
    put_token(w, v ? YES : NO, 0);
}

void mp_put_u64(struct mp_writer *w, uint64_t v)
{
    put_short(w, 0, FIXMAP, UINT8, v);
}

void mp_put_f32(struct mp_writer *w, float v)
{
    uint32_t bits;
    memcpy(&bits, &v, sizeof(bits));
    put_token(w, FLOAT32, bits);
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
        put_short(w, FIXSTR, NIL - FIXSTR, STR8, s.len);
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
        put_token(w, BIN8, len);
        (void)buf_append(w->out, data, len);
    }
}

void mp_put_array(struct mp_writer *w, uint32_t count)
{
    put_short(w, FIXARRAY, FIXSTR - FIXARRAY, ARRAY16, count);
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

static struct mp_token fail(struct mp_reader *r)
{
    r->failed = SHOAL_EPROTO;
    return (struct mp_token){ T_BAD, 0 };
}

static struct mp_token short_token(unsigned first)
{
    if (first < FIXMAP || first >= NEGATIVE) {
        return (struct mp_token){ first < FIXMAP ? T_UINT : T_INT, first };
    }
    if (first < FIXSTR) {
        return (struct mp_token){ first < FIXARRAY ? T_MAP : T_ARRAY, first & 0x0f };
    }
    return (struct mp_token){ T_STR, first - FIXSTR };
}

/* Reads one token, and leaves the bytes of a string where they are. T_BAD has failed the reader. */
static struct mp_token get_token(struct mp_reader *r)
{
    if (r->failed != SHOAL_OK || r->at == r->end) {
        return fail(r);
    }
    const unsigned first = *r->at++;
    if (first < NIL || first >= NEGATIVE) {
        return short_token(first);
    }
    const size_t width = forms[first - NIL].width;
    struct mp_token t = { forms[first - NIL].type, first == YES };
    if (t.type == T_BAD || width > left(r)) {
        return fail(r);
    }
    if (t.type == T_INT && *r->at <= INT8_MAX) {
        t.type = T_UINT;
    }
    for (size_t i = 0; i < width; i++) {
        t.n = t.n << 8 | *r->at++;
    }
    if (t.type == T_EXT) { /* Its length counts the byte that names the extension. */
        t.n = 1 + (first < FIXEXT1 ? t.n : 1u << (first - FIXEXT1));
    }
    return t;
}

/* Returns the number of a token of this type. Any other fails the reader, and gives 0. */
static uint64_t get_number(struct mp_reader *r, enum mp_type type)
{
    const struct mp_token t = get_token(r);
    return t.type == type ? t.n : fail(r).n;
}

/* Every byte or value that a length counts takes at least one byte. */
static size_t get_length(struct mp_reader *r, enum mp_type type, size_t len_max)
{
    const uint64_t len = get_number(r, type);
    return len <= len_max && len <= left(r) ? len : fail(r).n;
}

bool mp_get_bool(struct mp_reader *r)
{
    return get_number(r, T_BOOL) != 0;
}

uint64_t mp_get_u64(struct mp_reader *r)
{
    return get_number(r, T_UINT);
}

float mp_get_f32(struct mp_reader *r)
{
    const uint32_t bits = (uint32_t)get_number(r, T_F32);
    float v;
    memcpy(&v, &bits, sizeof(v));
    return v;
}

static struct slice get_bytes(struct mp_reader *r, enum mp_type type, size_t len_max)
{
    const size_t len = get_length(r, type, len_max);
    if (r->failed != SHOAL_OK) {
        return slice_make(NULL, 0);
    }
    r->at += len;
    return slice_make(r->at - len, len);
}

struct slice mp_get_str(struct mp_reader *r, size_t len_max)
{
    return get_bytes(r, T_STR, len_max);
}

struct slice mp_get_bin(struct mp_reader *r, size_t len_max)
{
    return get_bytes(r, T_BIN, len_max);
}

uint32_t mp_get_array(struct mp_reader *r, uint32_t count_max)
{
    return (uint32_t)get_length(r, T_ARRAY, count_max);
}

bool mp_get_nil(struct mp_reader *r)
{
    if (r->failed != SHOAL_OK || r->at == r->end || *r->at != NIL) {
        return false;
    }
    r->at++;
    return true;
}

bool mp_next_is_bin(const struct mp_reader *r)
{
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
        const struct mp_token t = get_token(r);
        if (t.type == T_ARRAY || t.type == T_MAP) {
            uint64_t values = t.n * (t.type == T_MAP ? 2 : 1);
            if (depth + 1 == MP_DEPTH_MAX || values > left(r)) {
                (void)fail(r);
                return;
            }
            open[++depth] = values;
        } else if (t.type == T_STR || t.type == T_BIN || t.type == T_EXT) {
            if (t.n > left(r)) {
                (void)fail(r);
                return;
            }
            r->at += t.n;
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
