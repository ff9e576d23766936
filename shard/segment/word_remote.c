#include "shard/segment/word_remote.h"

#include "base/array.h"
#include "base/mem.h"
#include "base/order.h"

#include <inttypes.h>
#include <stdlib.h>

/* A page has no more bytes, unless it has one entry. */
#define PAGE_BYTES 12288U
/* word_entry_check_positions may read so far beyond a page. */
#define PAGE_PAD 8U
#define VIEW_BYTES_MAX ((size_t)1 << 30)
/* So many bytes of lengths are fetched with the pages. More wait for a second round, which leaves
 * out the segments that have none of the words. */
#define LENGTHS_ALONG_BYTES (8U << 20)

enum { NOTES_DENSE = 1, NOTES_LONG_ROWS = 2 };

struct word_page {
    uint64_t code;
    uint32_t begin, groups_end;
};

struct word_notes {
    struct word_head head;
    uint64_t texts, tokens;
    uint32_t first_row, flags;
    struct word_page pages[];
};

struct word_remote {
    struct sealed_reader *reader;
    struct block_stream stream;
    const struct word_notes *notes;
    size_t pages_len; /* without the one that ends them */
};

/* --- notes ------------------------------------------------------------------------------------ */

static enum shoal_err describe_pages(const struct word_segment *s, struct buf *out)
{
    const uint32_t end = s->directory[s->head.buckets].begin;
    struct word_page page = { .code = 0 };
    for (size_t at = s->directory[0].begin; at < end;) {
        struct word_entry e = word_segment_entry(s, at);
        for (struct word_group skipped; word_entry_next(&e, &skipped);) {
        }
        const size_t groups_end = e.rows_at;
        (void)word_entry_finish(s, &e);
        if (page.code == 0 || e.rows_at - page.begin > PAGE_BYTES) {
            TRY(page.code != 0 ? buf_append(out, &page, sizeof(page)) : SHOAL_OK);
            page = (struct word_page){ .code = e.code, .begin = (uint32_t)at };
        }
        page.groups_end = (uint32_t)groups_end;
        at = e.rows_at;
    }
    TRY(page.code != 0 ? buf_append(out, &page, sizeof(page)) : SHOAL_OK);
    page = (struct word_page){ .begin = end };
    return buf_append(out, &page, sizeof(page));
}

enum shoal_err word_remote_describe(const struct word_part *part, struct buf *out)
{
    const struct word_segment *s = part->segment;
    const struct word_notes notes = { .head = s->head,
                                      .texts = part->texts,
                                      .tokens = part->tokens,
                                      .first_row = s->rows[0],
                                      .flags = (s->is_dense ? NOTES_DENSE : 0U) |
                                               (s->has_long_rows ? NOTES_LONG_ROWS : 0U) };
    TRY(buf_append(out, &notes, sizeof(notes)));
    return describe_pages(s, out);
}

static bool take_notes(struct slice bytes, struct word_remote *r)
{
    const struct word_notes *notes = r->notes = (const void *)bytes.data;
    if (bytes.len < sizeof(*notes) + sizeof(*notes->pages) ||
        (bytes.len - sizeof(*notes)) % sizeof(*notes->pages) != 0 ||
        !word_head_is_valid(&notes->head, r->stream.len)) {
        return false;
    }
    r->pages_len = ((bytes.len - sizeof(*notes)) / sizeof(*notes->pages)) - 1;
    bool fits = notes->pages[r->pages_len].begin <= r->stream.len;
    for (const struct word_page *p = notes->pages; fits && p < notes->pages + r->pages_len; p++) {
        fits = p->begin % 2 == 0 && p->begin < p->groups_end && p->groups_end <= p[1].begin &&
               (p == notes->pages || p[-1].code < p->code);
    }
    return fits;
}

static enum shoal_err malformed(uint64_t file, struct errbuf *why)
{
    return err_set(why, SHOAL_ECORRUPT, "word segment %016" PRIx64 " is malformed", file);
}

enum shoal_err word_remote_open(struct slice notes, uint64_t file, struct block_stream stream,
                                struct sealed_reader *reader, struct word_segment **out,
                                struct errbuf *why)
{
    struct word_remote remote = { .reader = reader, .stream = stream };
    *out = NULL;
    if (file == 0 || !take_notes(notes, &remote)) {
        return malformed(file, why);
    }
    struct word_segment *s = mem_calloc(1, sizeof(*s) + sizeof(remote));
    TRY_ALLOC(s);
    s->head = remote.notes->head;
    s->file = file;
    s->remote = memcpy(s + 1, &remote, sizeof(remote));
    atomic_init(&s->refs, 1);
    *out = s;
    return SHOAL_OK;
}

void word_remote_count(const struct word_remote *r, uint64_t *texts, uint64_t *tokens)
{
    *texts += r->notes->texts;
    *tokens += r->notes->tokens;
}

/* --- pages ------------------------------------------------------------------------------------ */

static const struct word_remote *remote_of(const struct word_part *part)
{
    return part->segment != NULL ? part->segment->remote : NULL;
}

/* Returns the range of the page that would have the code. It is empty if none would. */
static struct pack_range page_of(const struct word_remote *r, uint64_t code, bool with_positions)
{
    const struct word_page *pages = r->notes->pages;
    size_t after = 0;
    LOWER_BOUND(after, r->pages_len, pages[after].code <= code);
    if (after == 0) {
        return (struct pack_range){ .len = 0 };
    }
    const struct word_page *p = &pages[after - 1];
    const size_t len = (with_positions ? p[1].begin : p->groups_end) - p->begin;
    const bool is_alone = p[1].begin - p->begin > PAGE_BYTES;
    return (struct pack_range){ r->stream, p->begin, is_alone && p->code != code ? 0 : len, NULL };
}

void word_remote_announce(const struct word_parts *parts, uint32_t field, const struct slice *words,
                          size_t len)
{
    const size_t end = word_parts_find(parts, field + 1, 0);
    for (size_t i = word_parts_find(parts, field, 0); i < end; i++) {
        const struct word_remote *r = remote_of(&parts->items[i]);
        for (size_t word = 0; r != NULL && word < len; word++) {
            const struct pack_range page = page_of(r, word_code(words[word]), false);
            sealed_reader_announce(r->reader, &page, page.len > 0);
        }
    }
}

/* Replaces *e, which has a code and the bounds of its page, by the entry of that code. Returns
 * false if the page is malformed. */
static bool find_in_page(const struct word_segment *s, bool with_positions, struct word_entry *e)
{
    const struct word_entry page = *e;
    const size_t end = page.rows_at;
    *e = (struct word_entry){ .code = page.code };
    for (size_t at = page.head_at; at < end;) {
        if (at + WORD_ENTRY_HEAD > end) {
            return false;
        }
        const struct word_entry entry = word_entry_at(page.base, at);
        struct word_entry rest = entry;
        if (entry.code > page.code) {
            return true;
        }
        if (!word_entry_check_groups(&rest, end)) {
            return false;
        }
        const bool is_cut = !with_positions && rest.rows_at == end;
        if (!is_cut && !word_entry_check_positions(s, &rest, end)) {
            return false;
        }
        if (entry.code == page.code) {
            *e = entry;
            return true;
        }
        at = rest.rows_at;
    }
    return true;
}

/* --- views ------------------------------------------------------------------------------------ */

struct excerpting {
    const struct word_ask *ask;
    const struct word_part *remote_parts;
    struct word_part *parts; /* of the view */
    size_t len;
    struct arena *arena;
    uint64_t *codes; /* ascending */
    struct sealed_reader *reader;
    struct pack_range *ranges; /* of the next round */
    size_t ranges_len, ranges_cap;
};

static enum shoal_err add_range(struct excerpting *x, struct pack_range range)
{
    return ARRAY_PUSH(x->arena, x->ranges, x->ranges_len, &x->ranges_cap, range);
}

static enum shoal_err fetch(struct excerpting *x, struct errbuf *why)
{
    const size_t len = x->ranges_len;
    x->ranges_len = 0;
    return len > 0 ? sealed_reader_read(x->reader, x->ranges, len, BLOCK_LOOKUP, why) : SHOAL_OK;
}

/* Returns how many rows of the part's block are ranked. */
static uint32_t ranked_beside(const struct excerpting *x, size_t i)
{
    return x->ask->ranked != NULL ? rows_block_of(x->ask->ranked, x->parts[i].block).len : 0;
}

static bool is_read(const struct excerpting *x, size_t i)
{
    return remote_of(&x->remote_parts[i]) != NULL &&
           (x->ask->ranked == NULL || ranked_beside(x, i) > 0);
}

/* Makes the part's excerpt, whose entries name their pages until find_entries. It has no slots. */
static enum shoal_err add_pages(struct excerpting *x, size_t i)
{
    static const uint16_t no_row = 0;
    const struct word_remote *r = remote_of(&x->remote_parts[i]);
    struct word_segment *s = arena_array(x->arena, 1, sizeof(*s));
    struct word_entry *entries = arena_array(x->arena, x->ask->len, sizeof(*entries));
    TRY_ALLOC(s);
    TRY_ALLOC(entries);
    s->head = r->notes->head;
    s->head.slots = 0;
    s->rows = &no_row;
    s->excerpt = entries;
    s->excerpt_len = x->ask->len;
    x->parts[i].segment = s;
    x->reader = r->reader;
    struct pack_range last = { .len = 0 };
    for (size_t word = 0; word < x->ask->len; word++) {
        const struct pack_range page = page_of(r, x->codes[word], x->ask->with_positions);
        const size_t shift = page.offset % sizeof(uint64_t);
        entries[word].code = x->codes[word];
        if (page.len == 0) {
            continue;
        }
        if (last.len == 0 || last.offset != page.offset) {
            char *room = arena_array(x->arena, shift + page.len + PAGE_PAD, 1);
            TRY_ALLOC(room);
            last = page;
            last.out = room + shift;
            TRY(add_range(x, last));
        }
        entries[word].base = (const char *)last.out - shift;
        entries[word].head_at = shift;
        entries[word].rows_at = shift + page.len;
    }
    return SHOAL_OK;
}

static enum shoal_err find_entries(struct excerpting *x, size_t i, struct errbuf *why)
{
    const struct word_segment *s = x->parts[i].segment;
    struct word_entry *entries = (struct word_entry *)s->excerpt;
    for (size_t word = 0; word < x->ask->len; word++) {
        if (!find_in_page(s, x->ask->with_positions, &entries[word])) {
            return malformed(x->parts[i].file, why);
        }
    }
    return SHOAL_OK;
}

static enum shoal_err add_slots(struct excerpting *x, size_t i)
{
    const struct word_remote *r = remote_of(&x->remote_parts[i]);
    const uint32_t slots = r->notes->head.slots;
    struct word_segment *s = x->parts[i].segment;
    uint32_t *lengths = arena_alloc(x->arena, slots * (sizeof(*s->lengths) + sizeof(*s->rows)));
    TRY_ALLOC(lengths);
    uint16_t *rows = (uint16_t *)(lengths + slots);
    s->head.slots = slots;
    s->lengths = lengths;
    s->rows = rows;
    s->is_dense = (r->notes->flags & NOTES_DENSE) != 0;
    s->has_long_rows = (r->notes->flags & NOTES_LONG_ROWS) != 0;
    for (uint32_t slot = 0; s->is_dense && slot < slots; slot++) {
        rows[slot] = (uint16_t)(r->notes->first_row + slot);
    }
    const size_t len = slots * (sizeof(*lengths) + (s->is_dense ? 0 : sizeof(*rows)));
    return add_range(x, (struct pack_range){ r->stream, sizeof(s->head), len, lengths });
}

static bool has_few_lengths(const struct excerpting *x)
{
    size_t slots = 0;
    for (size_t i = 0; i < x->len; i++) {
        slots += is_read(x, i) ? x->remote_parts[i].segment->head.slots : 0;
    }
    return slots * sizeof(uint32_t) <= LENGTHS_ALONG_BYTES;
}

/* Whether the lengths are needed whatever words it has: to count some rows, or to find long ones.
 */
static bool needs_slots(const struct excerpting *x, size_t i)
{
    const struct word_notes *notes = remote_of(&x->remote_parts[i])->notes;
    return x->ask->ranked != NULL ? ranked_beside(x, i) < ROWS_BLOCK
                                  : x->ask->with_positions && (notes->flags & NOTES_LONG_ROWS) != 0;
}

static bool has_any_word(const struct word_segment *s)
{
    bool has_any = false;
    for (size_t word = 0; word < s->excerpt_len; word++) {
        has_any = has_any || s->excerpt[word].groups_len > 0;
    }
    return has_any;
}

static enum shoal_err make_excerpts(struct excerpting *x, struct errbuf *why)
{
    const bool ranks = x->ask->ranked != NULL;
    const bool takes_lengths = ranks && has_few_lengths(x);
    for (size_t i = 0; i < x->len; i++) {
        if (is_read(x, i)) {
            TRY(add_pages(x, i));
            TRY(takes_lengths || needs_slots(x, i) ? add_slots(x, i) : SHOAL_OK);
        }
    }
    TRY(fetch(x, why));
    for (size_t i = 0; i < x->len; i++) {
        const struct word_segment *s = x->parts[i].segment;
        if (is_read(x, i)) {
            TRY(find_entries(x, i, why));
            TRY(ranks && s->head.slots == 0 && has_any_word(s) ? add_slots(x, i) : SHOAL_OK);
        }
    }
    return fetch(x, why);
}

static bool has_remote(const struct word_view *v)
{
    for (size_t i = 0; i < v->len; i++) {
        if (v->parts[i].file != 0) { /* The files of a generation are all remote, or none is. */
            return remote_of(&v->parts[i]) != NULL;
        }
    }
    return false;
}

enum shoal_err word_view_open(const struct word_parts *parts, uint32_t field,
                              const struct word_ask *ask, struct word_view *out, struct errbuf *why)
{
    const size_t first = word_parts_find(parts, field, 0);
    out->len = word_parts_find(parts, field + 1, 0) - first;
    out->parts = out->len > 0 ? &parts->items[first] : NULL;
    if (!has_remote(out)) {
        return SHOAL_OK;
    }
    arena_init(&out->arena, VIEW_BYTES_MAX);
    struct excerpting x = { .ask = ask,
                            .remote_parts = out->parts,
                            .parts = arena_array(&out->arena, out->len, sizeof(*x.parts)),
                            .len = out->len,
                            .arena = &out->arena,
                            .codes = arena_array(&out->arena, ask->len, sizeof(*x.codes)) };
    TRY_ALLOC(x.parts);
    TRY_ALLOC(x.codes);
    for (size_t i = 0; i < ask->len; i++) {
        x.codes[i] = ask->codes != NULL ? ask->codes[i] : word_code(ask->words[i]);
    }
    qsort(x.codes, ask->len, sizeof(*x.codes), order_u64);
    out->parts = memcpy(x.parts, x.remote_parts, x.len * sizeof(*x.parts));
    return make_excerpts(&x, why);
}

void word_view_release(struct word_view *v)
{
    arena_release(&v->arena);
}
