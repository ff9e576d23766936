#include "server/front/http/http_coding.h"

#include "base/bytes.h"
#include "base/scan.h"

#include <assert.h>
#include <libdeflate.h>
#include <string.h>
#include <strings.h>
#include <zstd.h>

/* The quickest levels: on a network of 1 Gbit/s higher ones cost more time than they save. */
#define GZIP_LEVEL 1
#define ZSTD_LEVEL 1
/* A frame names its window, for which memory is taken before anything is known to be good: RFC 9659
 * lets nobody ask for more than 8 MiB over HTTP. */
#define ZSTD_WINDOW_LOG_MAX 23
/* RFC 1952: the least that a member has around its data, and its last field: the number of plain
 * bytes modulo 2^32. */
#define GZIP_AROUND_BYTES 18u
#define GZIP_LENGTH_BYTES 4u
/* Deflate makes at most so many bytes of one. */
#define GZIP_RATIO_MAX 1032u

/* --- header fields -------------------------------------------------------------------------- */

/* A weight of zero, "q=0.000", is a refusal; others only rank. */
static bool is_refusal(struct slice parameter)
{
    return line_begins(parameter, "q=") && line_has_only(line_from(parameter, 2), "0.");
}

enum http_coding http_coding_asked(const struct http_request *req)
{
    struct slice list;
    enum http_coding asked = HTTP_CODING_NONE;
    if (!http_request_field(req, "Accept-Encoding", &list)) {
        return asked;
    }
    while (list.len > 0) {
        struct slice item = line_take(&list, ',');
        struct slice name = line_strip(line_take(&item, ';'), " \t");
        if (is_refusal(line_strip(item, " \t"))) {
            continue;
        }
        if (line_is(name, "zstd")) {
            return HTTP_CODING_ZSTD;
        }
        if (line_is(name, "gzip") || line_is(name, "x-gzip")) {
            asked = HTTP_CODING_GZIP;
        }
    }
    return asked;
}

enum http_coding http_coding_of_body(const struct http_request *req)
{
    struct slice name;
    if (!http_request_field(req, "Content-Encoding", &name) || line_is(name, "identity")) {
        return HTTP_CODING_NONE;
    }
    return line_is(name, "gzip") || line_is(name, "x-gzip") ? HTTP_CODING_GZIP
           : line_is(name, "zstd")                          ? HTTP_CODING_ZSTD
                                                            : HTTP_CODING_UNKNOWN;
}

const char *http_coding_name(enum http_coding coding)
{
    return coding == HTTP_CODING_GZIP ? "gzip" : coding == HTTP_CODING_ZSTD ? "zstd" : "identity";
}

/* --- encoding ------------------------------------------------------------------------------- */

/* The length, or 0 when it is more than `room`. */
static size_t encode_gzip(struct slice plain, char *out, size_t room)
{
    struct libdeflate_compressor *c = libdeflate_alloc_compressor(GZIP_LEVEL);
    size_t len = c == NULL ? 0 : libdeflate_gzip_compress(c, plain.data, plain.len, out, room);
    libdeflate_free_compressor(c);
    return len;
}

static size_t encode_zstd(struct slice plain, char *out, size_t room)
{
    size_t len = ZSTD_compress(out, room, plain.data, plain.len, ZSTD_LEVEL);
    return ZSTD_isError(len) ? 0 : len;
}

bool http_coding_encode(enum http_coding coding, struct slice plain, struct buf *out)
{
    assert(out->len == 0 && (coding == HTTP_CODING_GZIP || coding == HTTP_CODING_ZSTD));
    if (plain.len < 2 || buf_reserve(out, plain.len) != SHOAL_OK) {
        buf_reset(out);
        return false;
    }
    out->len = coding == HTTP_CODING_GZIP ? encode_gzip(plain, out->data, plain.len - 1)
                                          : encode_zstd(plain, out->data, plain.len - 1);
    return out->len > 0;
}

/* --- decoding ------------------------------------------------------------------------------- */

static enum shoal_err damaged(struct errbuf *why, enum http_coding coding)
{
    return err_set(why, SHOAL_EPARSE, "the body is no whole %s", http_coding_name(coding));
}

/* The last member tells its number of plain bytes at its end, so of a body with one member, which
 * is the usual one, everything is known. What it claims is believed only as far as so short a body
 * can become so long. 0: not so. */
static size_t told_bytes(struct slice coded)
{
    const size_t len = bytes_get_le32(coded.data + coded.len - GZIP_LENGTH_BYTES);
    return len / GZIP_RATIO_MAX <= coded.len ? len : 0;
}

/* Decodes the member at the beginning of `coded` and takes it off. How long it becomes is not
 * known, unless it is the only one: it is tried with the room that there is, then with twice as
 * much. */
static enum shoal_err decode_member(struct libdeflate_decompressor *d, struct slice *coded,
                                    struct buf *out, struct errbuf *why)
{
    const size_t most = out->max - out->len;
    size_t room = out->cap - out->len;
    size_t used = 0;
    size_t got = 0;
    enum libdeflate_result result;
    for (;; room = 2 * room + GZIP_AROUND_BYTES) {
        room = room < most ? room : most;
        const enum shoal_err rc = buf_reserve(out, room);
        if (rc != SHOAL_OK) {
            return rc;
        }
        result = libdeflate_gzip_decompress_ex(d, coded->data, coded->len, out->data + out->len,
                                               room, &used, &got);
        if (result != LIBDEFLATE_INSUFFICIENT_SPACE) {
            break;
        }
        if (room == most) {
            return SHOAL_ETOOBIG;
        }
    }
    if (result != LIBDEFLATE_SUCCESS) {
        return damaged(why, HTTP_CODING_GZIP);
    }
    out->len += got;
    *coded = slice_make(coded->data + used, coded->len - used);
    return SHOAL_OK;
}

/* Member after member (RFC 1952, section 2.2): `cat a.gz b.gz` makes such bodies, and so do bgzip
 * and pigz. */
static enum shoal_err decode_gzip(struct slice coded, struct buf *out, struct errbuf *why)
{
    if (coded.len < GZIP_AROUND_BYTES) {
        return damaged(why, HTTP_CODING_GZIP);
    }
    enum shoal_err rc = buf_reserve(out, told_bytes(coded));
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct libdeflate_decompressor *d = libdeflate_alloc_decompressor();
    if (d == NULL) {
        return SHOAL_ENOMEM;
    }
    while (rc == SHOAL_OK && coded.len > 0) {
        rc = decode_member(d, &coded, out, why);
    }
    libdeflate_free_decompressor(d);
    return rc;
}

/* Frame by frame and piece by piece, because a frame need not say how long it becomes. */
static enum shoal_err decode_frames(ZSTD_DCtx *d, struct slice coded, struct buf *out,
                                    struct errbuf *why)
{
    ZSTD_inBuffer in = { .src = coded.data, .size = coded.len };
    const size_t step = ZSTD_DStreamOutSize();
    size_t left = 1; /* of the frame; 0 at its end */
    bool full = false;
    while (in.pos < in.size || (left > 0 && full)) {
        const size_t room = out->max - out->len < step ? out->max - out->len : step;
        enum shoal_err rc = buf_reserve(out, room == 0 ? 1 : room); /* 1: too big, and says so */
        if (rc != SHOAL_OK) {
            return rc;
        }
        ZSTD_outBuffer piece = { .dst = out->data + out->len, .size = room };
        left = ZSTD_decompressStream(d, &piece, &in);
        if (ZSTD_isError(left)) {
            return damaged(why, HTTP_CODING_ZSTD);
        }
        out->len += piece.pos;
        full = piece.pos == piece.size;
    }
    return left == 0 ? SHOAL_OK : damaged(why, HTTP_CODING_ZSTD);
}

static enum shoal_err decode_zstd(struct slice coded, struct buf *out, struct errbuf *why)
{
    ZSTD_DCtx *d = ZSTD_createDCtx();
    if (d == NULL ||
        ZSTD_isError(ZSTD_DCtx_setParameter(d, ZSTD_d_windowLogMax, ZSTD_WINDOW_LOG_MAX))) {
        ZSTD_freeDCtx(d);
        return SHOAL_ENOMEM;
    }
    enum shoal_err rc = decode_frames(d, coded, out, why);
    ZSTD_freeDCtx(d);
    return rc;
}

enum shoal_err http_coding_decode(enum http_coding coding, struct slice coded, struct buf *out,
                                  struct errbuf *why)
{
    assert(coding == HTTP_CODING_GZIP || coding == HTTP_CODING_ZSTD);
    return coding == HTTP_CODING_GZIP ? decode_gzip(coded, out, why) : decode_zstd(coded, out, why);
}
