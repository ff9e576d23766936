#include "shard/sealed/sealed_contents.h"

#include "base/array.h"
#include "base/mem.h"
#include "base/order.h"
#include "shard/state/state_sealed.h"

#include <stdlib.h>

static enum shoal_err take_segments(struct sealed_contents *c, struct errbuf *why)
{
    size_t cap = 0;
    for (struct slice entries = c->head.segments; entries.len > 0; c->segments_len++) {
        TRY(c->segments_len + 1 < SNAPSHOT_MEMBERS_MAX ? SHOAL_OK : sealed_head_malformed(why));
        TRY(ARRAY_RESERVE(NULL, c->segments, c->segments_len, &cap, 1));
        TRY(sealed_segment_take(&entries, c->reader, &c->segments[c->segments_len], why));
    }
    return SHOAL_OK;
}

static int by_file(const void *a, const void *b)
{
    return order_u64(&((const struct sealed_words *)a)->file,
                     &((const struct sealed_words *)b)->file);
}

static enum shoal_err take_words(struct sealed_contents *c, struct errbuf *why)
{
    size_t cap = 0;
    for (struct slice entries = c->head.words; entries.len > 0; c->words_len++) {
        TRY(ARRAY_RESERVE(NULL, c->words, c->words_len, &cap, 1));
        TRY(sealed_words_take(&entries, c->reader, &c->words[c->words_len], why));
    }
    if (c->words_len > 1) {
        qsort(c->words, c->words_len, sizeof(*c->words), by_file);
    }
    return SHOAL_OK;
}

enum shoal_err sealed_contents_open(const struct sealed_source *source, const char *dir,
                                    struct sealed_contents *out, struct errbuf *why)
{
    TRY(source->head.len > 0 ? SHOAL_OK : sealed_head_malformed(why));
    out->bytes = mem_alloc(source->head.len);
    TRY_ALLOC(out->bytes);
    out->bytes_len = source->head.len;
    memcpy(out->bytes, source->head.data, source->head.len);
    TRY(sealed_head_decode(slice_make(out->bytes, out->bytes_len), &out->head, why));
    TRY(sealed_reader_open(&source->place, out->head.info.objects, dir, &out->reader, why));
    TRY(take_segments(out, why));
    TRY(take_words(out, why));
    return state_open_sealed(out->head.tables, out->reader, dir == NULL, &out->tables, &out->state,
                             why);
}

void sealed_contents_release(struct sealed_contents *c)
{
    state_close(c->state);
    tables_close(c->tables);
    sealed_reader_free(c->reader);
    mem_free(c->segments);
    mem_free(c->words);
    mem_free(c->bytes);
}

const struct sealed_segment *sealed_contents_segment(const struct sealed_contents *c,
                                                     const struct segment_manifest *m)
{
    uint8_t wanted[SEGMENT_MANIFEST_MAX];
    uint8_t own[SEGMENT_MANIFEST_MAX];
    const size_t len = segment_manifest_encode(m, wanted);
    for (size_t i = 0; i < c->segments_len; i++) {
        const struct sealed_segment *s = &c->segments[i];
        if (s->m.id == m->id && segment_manifest_encode(&s->m, own) == len &&
            memcmp(own, wanted, len) == 0) {
            return s;
        }
    }
    return NULL;
}

const struct sealed_words *sealed_contents_words(const struct sealed_contents *c, uint64_t file)
{
    const struct sealed_words wanted = { .file = file };
    return c->words_len == 0 ? NULL
                             : bsearch(&wanted, c->words, c->words_len, sizeof(wanted), by_file);
}
