#include "shard/segment/segment_copy.h"

#include "base/bytes.h"
#include "base/hash.h"
#include "base/mem.h"
#include "shard/segment/segment_output.h"

#include <assert.h>
#include <inttypes.h>
#include <unistd.h>

/* Few enough that they are still in the cache when they are hashed. */
#define READ_BYTES ((size_t)1 << 20)

/* --- a segment as a stream -------------------------------------------------------------------- */

static void add_span(struct segment_stream *st, struct slice span)
{
    if (span.len > 0) {
        assert(st->spans_len < SEGMENT_SPANS_MAX);
        st->spans[st->spans_len++] = span;
        st->bytes += span.len;
    }
}

void segment_stream(const struct segment *s, struct segment_stream *out)
{
    const size_t manifest_len = segment_manifest_encode(&s->m, out->head + 4);
    bytes_put_le32(out->head, (uint32_t)manifest_len);
    out->spans_len = 0;
    out->bytes = 0;
    add_span(out, slice_make(out->head, 4 + manifest_len));
    for (int p = 0; p < SEGMENT_PARTS_LEN; p++) {
        add_span(out, s->parts[p]);
    }
    for (uint32_t i = 0; i < s->m.spaces_len; i++) {
        for (int p = 0; p < SPACE_PARTS_LEN; p++) {
            add_span(out, s->spaces[i].parts[p]);
        }
    }
}

void segment_stream_read(const struct segment_stream *st, uint64_t offset, void *buf, size_t len)
{
    char *to = buf;
    assert(offset <= st->bytes && len <= st->bytes - offset);
    for (size_t i = 0; i < st->spans_len && len > 0; i++) {
        const struct slice span = st->spans[i];
        if (offset >= span.len) {
            offset -= span.len;
            continue;
        }
        const size_t left = span.len - (size_t)offset;
        const size_t n = len < left ? len : left;
        mem_read_ahead(span.data + offset, n);
        memcpy(to, span.data + offset, n);
        to += n;
        len -= n;
        offset = 0;
    }
    assert(len == 0);
}

/* --- a stream as a file ----------------------------------------------------------------------- */

struct copying {
    const struct segment_copy *c;
    struct segment_manifest m;
    /* The part under way: */
    const char *name;
    const struct segment_part_info *info;
    uint64_t offset;
};

static enum shoal_err unfit(struct errbuf *why, const char *what)
{
    return err_set(why, SHOAL_ECORRUPT, "segment stream: %s", what);
}

static uint64_t parts_bytes(const struct segment_manifest *m)
{
    uint64_t sum = 0; /* each is at most 2^48, and they are few */
    for (int p = 0; p < SEGMENT_PARTS_LEN; p++) {
        sum += m->parts[p].len;
    }
    for (uint32_t i = 0; i < m->spaces_len; i++) {
        for (int p = 0; p < SPACE_PARTS_LEN; p++) {
            sum += m->spaces[i].parts[p].len;
        }
    }
    return sum;
}

static enum shoal_err read_manifest(struct copying *k, struct errbuf *why)
{
    const struct segment_copy *c = k->c;
    uint8_t head[4];
    uint8_t manifest[SEGMENT_MANIFEST_MAX];
    if (c->bytes < sizeof(head)) {
        return unfit(why, "it ends too early");
    }
    TRY(c->read(c->arg, 0, head, sizeof(head), why));
    const size_t len = bytes_get_le32(head);
    if (len > SEGMENT_MANIFEST_MAX || len > c->bytes - sizeof(head)) {
        return unfit(why, "its manifest is too long");
    }
    TRY(c->read(c->arg, sizeof(head), manifest, len, why));
    TRY(segment_manifest_decode(slice_make(manifest, len), &k->m, why));
    k->offset = sizeof(head) + len;
    return k->offset + parts_bytes(&k->m) == c->bytes
               ? SHOAL_OK
               : unfit(why, "it has another length than its manifest says");
}

static enum shoal_err fill_part(void *arg, char *room, size_t len, struct errbuf *why)
{
    const struct copying *k = arg;
    const struct segment_copy *c = k->c;
    struct hash64_stream hash;
    hash64_init(&hash);
    for (size_t at = 0; at < len; at += READ_BYTES) {
        const size_t n = len - at < READ_BYTES ? len - at : READ_BYTES;
        if (c->cancel != NULL && atomic_load(c->cancel)) {
            return err_set(why, SHOAL_ECANCELED, "the recovery was cancelled");
        }
        TRY(c->read(c->arg, k->offset + at, room + at, n, why));
        hash64_update(&hash, room + at, n);
    }
    return hash64_value(&hash) == k->info->checksum
               ? SHOAL_OK
               : err_set(why, SHOAL_ECORRUPT, "segment %" PRIu64 ": %s: its checksum does not fit",
                         k->m.id, k->name);
}

static enum shoal_err copy_part(struct copying *k, struct segment_output *to, const char *name,
                                const struct segment_part_info *info, struct errbuf *why)
{
    k->name = name;
    k->info = info;
    TRY(segment_output_put(to, name, (size_t)info->len, fill_part, k, why));
    k->offset += info->len;
    return SHOAL_OK;
}

static enum shoal_err write_file(void *arg, const char *path, struct errbuf *why)
{
    struct copying *k = arg;
    const size_t bytes = (size_t)k->c->bytes + (4u << 20);
    const struct store_config config = { .path = path,
                                         .map_bytes = bytes,
                                         .map_bytes_max = bytes * 2,
                                         .sync = STORE_SYNC_BUILD,
                                         .tables_max = 1 };
    SCOPED(segment_output_close) struct segment_output to = { .path = NULL };
    TRY(segment_output_open(&to, &k->m, &config, why));
    for (int p = 0; p < SEGMENT_PARTS_LEN; p++) {
        TRY(copy_part(k, &to, segment__part_name((enum segment_part)p), &k->m.parts[p], why));
    }
    for (uint32_t i = 0; i < k->m.spaces_len; i++) {
        for (int p = 0; p < SPACE_PARTS_LEN; p++) {
            char name[SEGMENT_PART_NAME_MAX];
            (void)segment__space_part_name((enum space_part)p, k->m.spaces[i].number, name);
            TRY(copy_part(k, &to, name, &k->m.spaces[i].parts[p], why));
        }
    }
    assert(k->offset == k->c->bytes); /* read_manifest has compared the lengths */
    return segment_output_finish(&to, &k->m, why);
}

enum shoal_err segment_copy(const struct segment_copy *c, struct segment_manifest *out,
                            struct errbuf *why)
{
    struct copying k = { .c = c };
    char path[DISK_PATH_MAX];
    *out = (struct segment_manifest){ 0 };
    enum shoal_err rc = read_manifest(&k, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = segment_path(c->dir, k.m.id, path);
    if (rc != SHOAL_OK) {
        return err_set(why, rc, "the path of a segment in %s is too long", c->dir);
    }
    if (access(path, F_OK) == 0) {
        return unfit(why, "there is another one with its id");
    }
    rc = segment__write_aside(c->disk, c->dir, k.m.id, write_file, &k, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    *out = k.m;
    return SHOAL_OK;
}
