#include "shard/store/table_writer.h"

#include "base/hash.h"
#include "base/mem.h"
#include "shard/store/table_page.h"

#include <assert.h>

/* The mean size of an object. */
#define CUT_BYTES (2U << 20)
/* So much of a block may stay empty, so that the next page begins with one. */
#define GAP_MAX (BLOCK_DATA_BYTES / 8)
/* Longer values are aligned for words. */
#define WORDS_BYTES_MIN 2048U
/* Up to this size all branches of a table are resident, which saves a round. */
#define RESIDENT_BRANCHES_MAX (2U << 20)
#define BUF_BYTES_MAX ((size_t)1 << 30)

struct page_draft {
    struct buf entries;
    struct buf offsets;
    size_t bytes_max;
    bool is_resident;
};

struct tables_writer {
    struct pack_writer *blocks;
    struct buf descriptions;
    struct buf resident;
    struct page_draft draft;
    /* Of the present table: */
    struct page_draft leaves, branches; /* the first key and the reference of each */
    uint64_t entries, bytes;
    uint64_t written; /* to its stream */
};

static const char zeros[BLOCK_DATA_BYTES];

/* --- drafts ----------------------------------------------------------------------------------- */

static struct page_draft draft_make(void)
{
    return (struct page_draft){ .entries = buf_make(BUF_BYTES_MAX),
                                .offsets = buf_make(BUF_BYTES_MAX) };
}

static void draft_release(struct page_draft *d)
{
    buf_release(&d->entries);
    buf_release(&d->offsets);
}

static void draft_reset(struct page_draft *d)
{
    buf_reset(&d->entries);
    buf_reset(&d->offsets);
}

static size_t padding(size_t at, size_t to)
{
    return (to - at % to) % to;
}

static size_t value_padding(const struct page_draft *d, struct slice key, struct slice value)
{
    return padding(d->entries.len + sizeof(uint16_t) + key.len,
                   value.len < WORDS_BYTES_MIN ? 2 : TABLE_ALIGN);
}

/* The length of the page with one more entry. */
static size_t draft_bytes_with(const struct page_draft *d, struct slice key, struct slice value)
{
    const size_t bytes = d->entries.len + sizeof(uint16_t) + key.len +
                         value_padding(d, key, value) + value.len + d->offsets.len +
                         (3 * sizeof(uint32_t));
    return bytes + padding(bytes, TABLE_ALIGN);
}

static enum shoal_err append_u32(struct buf *b, size_t n)
{
    const uint32_t value = (uint32_t)n;
    return buf_append(b, &value, sizeof(value));
}

static enum shoal_err draft_add(struct page_draft *d, struct slice key, struct slice value)
{
    const size_t pad = value_padding(d, key, value);
    const uint16_t head = (uint16_t)(key.len | pad << TABLE_PAD_SHIFT);
    TRY(append_u32(&d->offsets, d->entries.len));
    TRY(buf_append(&d->entries, &head, sizeof(head)));
    TRY(buf_append_slice(&d->entries, key));
    TRY(buf_append(&d->entries, zeros, pad));
    return buf_append_slice(&d->entries, value);
}

/* Makes `entries` the whole page. */
static enum shoal_err draft_close(struct page_draft *d, struct table_page *out)
{
    const size_t len = d->offsets.len / sizeof(uint32_t);
    TRY(append_u32(&d->offsets, d->entries.len));
    TRY(append_u32(&d->offsets, len));
    TRY(buf_append(&d->entries, zeros, padding(d->entries.len + d->offsets.len, TABLE_ALIGN)));
    TRY(buf_append_slice(&d->entries, buf_slice(&d->offsets)));
    return table_page_open(buf_slice(&d->entries), out) ? SHOAL_OK : SHOAL_EINVAL;
}

/* --- pages ------------------------------------------------------------------------------------ */

static enum shoal_err write_bytes(struct tables_writer *w, struct slice bytes, struct errbuf *why)
{
    w->written += bytes.len;
    return pack_writer_add(w->blocks, bytes, why);
}

static enum shoal_err fill_block(struct tables_writer *w, size_t gap_max, struct errbuf *why)
{
    const size_t gap = padding(w->written, BLOCK_DATA_BYTES);
    return gap == 0 || gap > gap_max ? SHOAL_OK : write_bytes(w, slice_make(zeros, gap), why);
}

/* Writes the draft, if it has entries, and lists it in `parent`. */
static enum shoal_err flush(struct tables_writer *w, struct page_draft *parent, struct errbuf *why)
{
    struct page_draft *d = &w->draft;
    struct table_page page;
    struct slice first = { NULL, 0 };
    struct slice value;
    char ref[TABLE_REF_LEN];
    if (d->offsets.len == 0) {
        return SHOAL_OK;
    }
    TRY(draft_close(d, &page));
    TRY(table_page_entry(&page, 0, &first, &value) ? SHOAL_OK : SHOAL_EINVAL);
    table_ref_encode((struct table_ref){ .offset = d->is_resident ? w->resident.len : w->written,
                                         .len = (uint32_t)d->entries.len,
                                         .is_resident = d->is_resident },
                     ref);
    TRY(draft_add(parent, first, slice_make(ref, sizeof(ref))));
    TRY(d->is_resident ? buf_append_slice(&w->resident, buf_slice(&d->entries))
                       : write_bytes(w, buf_slice(&d->entries), why));
    draft_reset(d);
    return SHOAL_OK;
}

/* A page ends in the block in which its first entry does. */
static enum shoal_err add(struct tables_writer *w, struct page_draft *parent, struct slice key,
                          struct slice value, bool is_resident, struct errbuf *why)
{
    struct page_draft *d = &w->draft;
    if (d->is_resident != is_resident || draft_bytes_with(d, key, value) > d->bytes_max) {
        TRY(flush(w, parent, why));
    }
    if (d->offsets.len == 0) {
        TRY(is_resident ? SHOAL_OK : fill_block(w, GAP_MAX, why));
        const size_t bytes = draft_bytes_with(d, key, value);
        d->bytes_max = bytes + padding(bytes + (is_resident ? 0 : w->written), BLOCK_DATA_BYTES);
        d->is_resident = is_resident;
    }
    return draft_add(d, key, value);
}

/* --- tables ----------------------------------------------------------------------------------- */

enum shoal_err table_writer_new(struct pack_writer *blocks, struct tables_writer **out)
{
    *out = mem_alloc(sizeof(**out));
    TRY_ALLOC(*out);
    **out = (struct tables_writer){ .blocks = blocks,
                                    .descriptions = buf_make(BUF_BYTES_MAX),
                                    .resident = buf_make(BUF_BYTES_MAX),
                                    .draft = draft_make(),
                                    .leaves = draft_make(),
                                    .branches = draft_make() };
    return SHOAL_OK;
}

void table_writer_free(struct tables_writer *w)
{
    if (w != NULL) {
        buf_release(&w->descriptions);
        buf_release(&w->resident);
        draft_release(&w->draft);
        draft_release(&w->leaves);
        draft_release(&w->branches);
        mem_free(w);
    }
}

enum shoal_err table_writer_add(struct tables_writer *w, struct slice key, struct slice value,
                                bool is_resident, struct errbuf *why)
{
    assert(key.len > 0 && key.len <= STORE_KEY_MAX);
    if (value.len > TABLE_PAGE_BYTES_MAX - (2 * BLOCK_DATA_BYTES)) {
        return err_set(why, SHOAL_ETOOBIG, "a value of %zu bytes cannot be sealed", value.len);
    }
    TRY(add(w, &w->leaves, key, value, is_resident, why));
    w->entries++;
    w->bytes += key.len + value.len;
    if (is_resident || hash64(key.data, key.len) % CUT_BYTES >= key.len + value.len ||
        w->written + w->draft.entries.len < BLOCK_SHARED_MAX) {
        return SHOAL_OK;
    }
    TRY(flush(w, &w->leaves, why));
    TRY(fill_block(w, BLOCK_DATA_BYTES, why));
    return pack_writer_cut(w->blocks, why);
}

/* The way to a resident leaf is resident too. */
static enum shoal_err write_branches(struct tables_writer *w, struct errbuf *why)
{
    struct table_page all;
    TRY(draft_close(&w->leaves, &all));
    const bool are_few = w->leaves.entries.len <= RESIDENT_BRANCHES_MAX;
    for (uint32_t i = 0; i < all.len; i++) {
        struct slice key;
        struct slice ref;
        if (!table_page_entry(&all, i, &key, &ref)) {
            return SHOAL_EINVAL;
        }
        TRY(add(w, &w->branches, key, ref, are_few || table_ref_decode(ref.data).is_resident, why));
    }
    return flush(w, &w->branches, why);
}

enum shoal_err table_writer_end(struct tables_writer *w, const char *name, struct errbuf *why)
{
    uint8_t description[TABLE_DESCRIPTION_LEN] = { 0 };
    struct block_stream stream;
    struct table_page root;
    assert(strlen(name) < TABLE_NAME_LEN);
    if (w->entries == 0) {
        return SHOAL_OK;
    }
    w->draft.is_resident = w->draft.is_resident ||
                           (w->written == 0 && w->draft.bytes_max <= BLOCK_DATA_BYTES);
    TRY(flush(w, &w->leaves, why));
    TRY(write_branches(w, why));
    TRY(pack_writer_end(w->blocks, &stream, why));
    TRY(draft_close(&w->branches, &root));
    memcpy(description, name, strlen(name) + 1);
    bytes_put_le64(description + TABLE_AT_ENTRIES, w->entries);
    bytes_put_le64(description + TABLE_AT_BYTES, w->bytes);
    block_stream_encode(&stream, description + TABLE_AT_STREAM);
    table_ref_encode((struct table_ref){ w->resident.len, (uint32_t)w->branches.entries.len, true },
                     description + TABLE_AT_ROOT);
    TRY(buf_append_slice(&w->resident, buf_slice(&w->branches.entries)));
    draft_reset(&w->leaves);
    draft_reset(&w->branches);
    w->entries = w->bytes = w->written = 0;
    return buf_append(&w->descriptions, description, sizeof(description));
}

enum shoal_err table_writer_finish(struct tables_writer *w, struct buf *out)
{
    const uint64_t len = w->descriptions.len / TABLE_DESCRIPTION_LEN;
    TRY(buf_append(out, &len, sizeof(len)));
    TRY(buf_append_slice(out, buf_slice(&w->descriptions)));
    return buf_append_slice(out, buf_slice(&w->resident));
}
