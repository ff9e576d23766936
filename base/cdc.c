#include "base/cdc.h"

#include "base/mem.h"

#include <assert.h>

#define HASHED_BYTES 64U
#define GOLDEN_RATIO UINT64_C(0x9e3779b97f4a7c15)
#define READ_BYTES ((size_t)4 << 20)

/* Each step shifts the hash by a bit, so a byte has left it after 64 steps. */
static size_t find_cut(const uint8_t *data, size_t len, size_t bytes_min)
{
    const uint64_t threshold = UINT64_MAX / bytes_min;
    uint64_t hash = 0;
    for (size_t i = bytes_min - HASHED_BYTES; i < len; i++) {
        hash = (hash << 1) + ((data[i] + 1U) * GOLDEN_RATIO);
        if (hash < threshold && i >= bytes_min) {
            return i + 1;
        }
    }
    return len;
}

enum shoal_err cdc_cut(const struct cdc_stream *s, struct errbuf *why)
{
    assert(s->bytes_min >= HASHED_BYTES && s->bytes_min <= s->bytes_max);
    assert(s->begin <= s->end && s->until <= s->end);
    const size_t wanted = s->bytes_max + READ_BYTES;
    const size_t cap = s->end - s->begin < wanted ? (size_t)(s->end - s->begin) : wanted;
    uint8_t *window = mem_alloc(cap + 1);
    size_t at = 0;
    size_t len = 0;
    enum shoal_err rc = window == NULL ? SHOAL_ENOMEM : SHOAL_OK;
    for (uint64_t offset = s->begin; rc == SHOAL_OK && offset < s->until;) {
        const uint64_t left = s->end - offset;
        const size_t most = left < s->bytes_max ? (size_t)left : s->bytes_max;
        if (len - at < most) {
            at = 0;
            len = left < cap ? (size_t)left : cap;
            rc = s->read(s->arg, offset, window, len, why);
            continue;
        }
        const size_t bytes = find_cut(window + at, most, s->bytes_min);
        rc = s->take(s->arg, offset, slice_make(window + at, bytes));
        at += bytes;
        offset += bytes;
    }
    mem_free(window);
    return rc;
}
