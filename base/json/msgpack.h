/* MessagePack: a writer that appends to a buf, and a reader of borrowed bytes.
 *
 * The reader allocates nothing: strings and binaries are slices of the input. It checks the count
 * of an array against the bytes that are left. After the first error every call returns a
 * zero value, and mp_reader_finish returns the error.
 *
 * Threads: a writer or reader belongs to one thread at a time. */
#ifndef SHOAL_BASE_JSON_MSGPACK_H
#define SHOAL_BASE_JSON_MSGPACK_H

#include "base/buf.h"
#include "base/err.h"
#include "base/slice.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Nesting accepted by mp_skip. */
#define MP_DEPTH_MAX 32

struct mp_writer {
    struct buf *out;
};

void mp_writer_init(struct mp_writer *w, struct buf *out);
void mp_put_nil(struct mp_writer *w);
void mp_put_bool(struct mp_writer *w, bool v);
void mp_put_u64(struct mp_writer *w, uint64_t v);
void mp_put_f32(struct mp_writer *w, float v);
void mp_put_str(struct mp_writer *w, struct slice s);
void mp_put_cstr(struct mp_writer *w, const char *s);
void mp_put_bin(struct mp_writer *w, const void *data, size_t len);
/* The caller then writes `count` values. */
void mp_put_array(struct mp_writer *w, uint32_t count);

struct mp_reader {
    const uint8_t *at;
    const uint8_t *end;
    enum shoal_err failed; /* SHOAL_EPROTO once anything was not as expected */
};

void mp_reader_init(struct mp_reader *r, struct slice bytes);
bool mp_get_bool(struct mp_reader *r);
uint64_t mp_get_u64(struct mp_reader *r);
float mp_get_f32(struct mp_reader *r);
/* Fails over len_max. Borrowed from the input. */
struct slice mp_get_str(struct mp_reader *r, size_t len_max);
struct slice mp_get_bin(struct mp_reader *r, size_t len_max);
/* Fails over count_max, or when fewer bytes remain than that many values need. */
uint32_t mp_get_array(struct mp_reader *r, uint32_t count_max);
/* Whether the next value is nil, which is then consumed. */
bool mp_get_nil(struct mp_reader *r);
/* Whether the next value is a binary. Consumes nothing. */
bool mp_next_is_bin(const struct mp_reader *r);
/* Skips one value of any kind, such as a field of a later version. */
void mp_skip(struct mp_reader *r);
/* SHOAL_OK when nothing failed and all bytes were read; SHOAL_EPROTO. */
enum shoal_err mp_reader_finish(struct mp_reader *r, struct errbuf *why);

#endif
