#include "shard/sealed/sealed_member.h"

#include "base/bytes.h"
#include "base/order.h"

#include <assert.h>

#define WINDOW_BYTES (32U << 20)

static size_t head_bytes(const struct sealed_segment *s)
{
    return sizeof(uint32_t) + SEGMENT_MANIFEST_LEN(s->m.spaces_len);
}

uint64_t sealed_member_bytes(const struct sealed_segment *s)
{
    struct block_stream streams[SEALED_SEGMENT_STREAMS_MAX];
    uint64_t bytes = head_bytes(s);
    for (size_t i = sealed_segment_streams(s, streams); i > 0; i--) {
        bytes += streams[i - 1].len;
    }
    return bytes;
}

static enum shoal_err move_window(struct sealed_member *m, uint64_t offset, struct errbuf *why)
{
    struct block_stream streams[SEALED_SEGMENT_STREAMS_MAX];
    struct pack_range ranges[SEALED_SEGMENT_STREAMS_MAX];
    const size_t streams_len = sealed_segment_streams(m->segment, streams);
    const uint64_t begin = offset < head_bytes(m->segment) ? 0 : offset;
    const uint64_t end = min_u64(begin + WINDOW_BYTES, sealed_member_bytes(m->segment));
    size_t len = 0;
    m->window_of = NULL;
    m->window.max = WINDOW_BYTES;
    buf_reset(&m->window);
    TRY(buf_reserve(&m->window, (size_t)(end - begin)));
    if (begin == 0) {
        uint8_t manifest[SEGMENT_MANIFEST_MAX];
        const size_t manifest_len = segment_manifest_encode(&m->segment->m, manifest);
        bytes_put_le32(m->window.data, (uint32_t)manifest_len);
        memcpy(m->window.data + sizeof(uint32_t), manifest, manifest_len);
    }
    uint64_t at = head_bytes(m->segment);
    for (size_t i = 0; i < streams_len; at += streams[i++].len) {
        const uint64_t from = max_u64(begin, at);
        const uint64_t to = min_u64(end, at + streams[i].len);
        if (from < to) {
            ranges[len++] = (struct pack_range){ streams[i], from - at, (size_t)(to - from),
                                                 m->window.data + (from - begin) };
        }
    }
    TRY(sealed_reader_read(m->reader, ranges, len, BLOCK_COPY, why));
    m->window.len = (size_t)(end - begin);
    m->window_at = begin;
    m->window_of = m->segment;
    return SHOAL_OK;
}

enum shoal_err sealed_member_read(void *member, uint64_t offset, void *buf, size_t len,
                                  struct errbuf *why)
{
    struct sealed_member *m = member;
    assert(offset + len <= sealed_member_bytes(m->segment));
    for (size_t done = 0; done < len;) {
        const uint64_t at = offset + done;
        if (m->window_of != m->segment || at < m->window_at || at >= m->window_at + m->window.len) {
            TRY(move_window(m, at, why));
        }
        const size_t some = min_u64(len - done, m->window_at + m->window.len - at);
        memcpy((char *)buf + done, m->window.data + (at - m->window_at), some);
        done += some;
    }
    return SHOAL_OK;
}

void sealed_member_release(struct sealed_member *m)
{
    buf_release(&m->window);
}
