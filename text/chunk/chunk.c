/* Each section is cut into units (unit.h), and these are packed from the front. A chunk is closed
 * when the next unit does not fit, or earlier where a paragraph ends and most of the budget is
 * used, unless the rest of the section fits too. Packing never looks at another section, so an edit
 * moves no border elsewhere. */
#include "text/chunk/chunk.h"

#include "base/hash_map.h"
#include "base/mem.h"
#include "text/chunk/unit.h"
#include "text/fragment.h"
#include "text/heading_path.h"

#include <assert.h>
#include <string.h>

#define WORDS_MIN 16
/* Of the budget: a section up to this is small; a last sentence up to this is repeated; from this
 * on a chunk may end with a paragraph. */
#define SMALL(words_max) ((words_max) / 3)
#define TINY(words_max) ((size_t)(words_max) / 12)
#define OVERLAP(words_max) ((words_max) / 3)
#define NEARLY_FULL(words_max) ((words_max)*2 / 3)
#define ID_SEED_HIGH 0x6368756e6b2d6869u
#define ID_SEED_LOW 0x6368756e6b2d6c6fu

struct cutter {
    const struct document *document;
    struct arena *arena;
    struct slice text;
    struct slice key;
    uint32_t words_max;
    uint32_t overlap_words;
    size_t overlap_units;
    struct section_list sections;
    struct unit_cutter units;
    struct buf chunks; /* array of struct text_chunk, ids to come */
    size_t covered;    /* The chunks so far end here. */
    size_t mark;       /* the first of the document's places that no chunk has yet */
};

static struct slice part(const struct cutter *c, size_t begin, size_t end)
{
    return slice_make(c->text.data + begin, end - begin);
}

static uint32_t measure_part(const struct cutter *c, size_t begin, size_t end)
{
    return unit__words(unit__measure(part(c, begin, end)));
}

/* --- packing -------------------------------------------------------------------------------- */

/* The lines of context and the chunk's own text, in the arena. NULL data: out of memory. */
static struct slice with_context(struct cutter *c, const struct context *context, struct slice own)
{
    size_t len = own.len;
    for (size_t i = 0; i < context->len; i++) {
        len += context->lines[i].len + 1;
    }
    char *text = arena_alloc(c->arena, len + 1);
    size_t at = 0;
    if (text == NULL) {
        return slice_make(NULL, 0);
    }
    for (size_t i = 0; i < context->len; i++) {
        memcpy(text + at, context->lines[i].data, context->lines[i].len);
        at += context->lines[i].len;
        text[at++] = '\n';
    }
    memcpy(text + at, own.data, own.len);
    return slice_make(text, len);
}

static void set_blocks(struct cutter *c, struct text_chunk *chunk)
{
    struct buf blocks;
    buf_init(&blocks, SIZE_MAX / 2);
    fragment_encode(c->document, c->covered < chunk->begin ? c->covered : chunk->begin,
                    chunk->begin, chunk->end, &blocks);
    if (buf_keep(&blocks, c->arena, &chunk->blocks) != SHOAL_OK) {
        c->chunks.failed = SHOAL_ENOMEM;
    }
}

static void set_lines(struct cutter *c, struct text_chunk *chunk)
{
    const struct document *d = c->document;
    const size_t from = c->covered < chunk->begin ? c->covered : chunk->begin;
    const struct context new_line = { .lines = { SLICE_LIT("") }, .len = 1 };
    long at = (long)chunk->begin;
    long line = chunk->line;
    struct buf steps;
    buf_init(&steps, SIZE_MAX / 2);
    for (; c->mark < d->places.marks_len && d->places.marks[c->mark].begin < chunk->end;
         c->mark++) {
        const struct place_mark *m = &d->places.marks[c->mark];
        if (m->place.line > 0 && chunk->line > 0) {
            (void)buf_printf(&steps, "%s%ld", steps.len > 0 ? "," : "", (long)m->begin - at);
            if (m->place.line != line + 1) {
                (void)buf_printf(&steps, ":%ld", (long)m->place.line - line);
            }
            at = (long)m->begin;
            line = m->place.line;
        }
    }
    /* A document may be made of several texts, and each begins a line. */
    chunk->gap = part(c, from, chunk->begin);
    chunk->gap = c->covered == 0 ? with_context(c, &new_line, chunk->gap) : chunk->gap;
    c->covered = chunk->end;
    if (buf_keep(&steps, c->arena, &chunk->lines) != SHOAL_OK || chunk->gap.data == NULL) {
        c->chunks.failed = SHOAL_ENOMEM;
    }
}

static void put_chunk(struct cutter *c, struct slice heading, size_t begin, size_t end,
                      const struct context *context)
{
    struct place place = document_place(c->document, begin);
    struct text_chunk made = {
        .heading = heading,
        .text = part(c, begin, end),
        .begin = begin,
        .end = end,
        .page = place.page,
        .line = place.line,
        .is_ocr = document_has_ocr(c->document, begin, end),
    };
    struct page_box spans[DOCUMENT_SPANS_MAX];
    made.spans_len = document_spans(c->document, begin, end, spans);
    if (made.spans_len > 0) {
        void *kept = arena_array(c->arena, made.spans_len, sizeof(spans[0]));
        if (kept == NULL) {
            c->chunks.failed = SHOAL_ENOMEM;
            return;
        }
        made.spans = memcpy(kept, spans, made.spans_len * sizeof(spans[0]));
        made.page = spans[0].page; /* Its first block may have begun on an earlier page. */
    }
    if (context != NULL && context->len > 0) {
        made.text = with_context(c, context, made.text);
        if (made.text.data == NULL) {
            c->chunks.failed = SHOAL_ENOMEM;
            return;
        }
    }
    set_blocks(c, &made);
    set_lines(c, &made);
    made.words = unit__words(unit__measure(made.text));
    assert(begin < end && made.words <= c->words_max);
    buf_append(&c->chunks, &made, sizeof(made));
}

/* Of units that follow one another, with what stands between them. */
static struct measure add_unit(struct measure sum, const struct unit *next)
{
    return unit__sum(unit__sum(sum, next->gap), next->size);
}

static bool rest_fits(const struct unit *units, size_t len, size_t first, uint32_t words_max)
{
    struct measure sum = units[first].size;
    size_t next = first + 1;
    while (next < len && unit__words(sum) <= words_max) {
        sum = add_unit(sum, &units[next++]);
    }
    return unit__words(sum) <= words_max;
}

/* How many of units[first..] make the next chunk. */
static size_t take_units(const struct unit *units, size_t len, size_t first, uint32_t words_max)
{
    size_t next = first + 1;
    struct measure sum = units[first].size;
    if (rest_fits(units, len, first, words_max)) {
        return len - first;
    }
    for (; next < len; next++) {
        struct measure more = add_unit(sum, &units[next]);
        bool ends_well = units[next].opens && unit__words(sum) >= NEARLY_FULL(words_max);
        if (unit__words(more) > words_max || ends_well) {
            break;
        }
        sum = more;
    }
    assert(next > first && next <= len);
    size_t end = next; /* what introduces something goes with it */
    while (end > first && units[end - 1].leads) {
        end--;
    }
    return (end > first ? end : next) - first;
}

/* Returns how many of the `taken` units before `next` begin the next chunk too. A unit does not if
 * that leaves too little room for what is new, or where each line stands for itself. */
static size_t count_repeated(const struct cutter *c, const struct unit *next, size_t taken)
{
    struct measure sum = next[-1].size;
    size_t len = 0;
    for (; len + 1 < taken && len < c->overlap_units; len++) {
        const struct unit *u = next - len - 1;
        const bool stands_alone = u->group != BLOCK_NONE && !u[1].on_line;
        sum = len == 0 ? sum : unit__sum(unit__sum(u->size, u[1].gap), sum);
        if (u->is_piece || stands_alone || unit__words(add_unit(sum, next)) > c->words_max ||
            unit__words(sum) > c->overlap_words) {
            break;
        }
    }
    return len;
}

static void pack_section(struct cutter *c, const struct section *section)
{
    unit__cut(&c->units, section);
    const struct unit *units = (const void *)c->units.units.data;
    size_t len = c->units.units.len / sizeof(*units);
    for (size_t first = 0, reached = 0; first < len && c->units.units.failed == SHOAL_OK;) {
        struct context context = unit__context(&c->units, section, &units[first]);
        const size_t begin = units[first].begin - units[first].indent;
        const uint32_t words_max = c->words_max - measure_part(c, begin, units[first].begin);
        if (context.words + unit__words(units[first].size) > words_max) {
            context = (struct context){ .len = 0 }; /* a sentence that begins before its group */
        }
        size_t taken = take_units(units, len, first, words_max - context.words);
        size_t next = first + taken;
        assert(taken > 0);
        /* A long overlap may leave no room for anything new, and is then dropped. */
        const bool is_new = c->overlap_units == 1 || next > reached;
        if (is_new) {
            put_chunk(c, section->heading, begin, units[next - 1].end, &context);
            reached = next;
        }
        first = is_new && next < len ? next - count_repeated(c, &units[next], taken) : reached;
    }
}

/* --- small definitions ---------------------------------------------------------------------- */

/* What two paths share, in whole headings. */
static size_t shared_path(struct slice a, struct slice b)
{
    size_t sep = HEADING_PATH_SEPARATOR_LEN;
    size_t shared = 0;
    for (size_t i = 0; i <= a.len && i <= b.len; i++) {
        bool a_ends = i == a.len ||
                      (a.len - i >= sep && memcmp(a.data + i, HEADING_PATH_SEPARATOR, sep) == 0);
        bool b_ends = i == b.len ||
                      (b.len - i >= sep && memcmp(b.data + i, HEADING_PATH_SEPARATOR, sep) == 0);
        shared = a_ends && b_ends ? i : shared;
        if (i == a.len || i == b.len || a.data[i] != b.data[i]) {
            break;
        }
    }
    return shared;
}

static bool is_small(const struct cutter *c, const struct section *section)
{
    return section->end - section->begin <= (size_t)c->words_max * CHUNK_WORD_BYTES &&
           measure_part(c, section->begin, section->end) <= SMALL(c->words_max);
}

/* Definitions of a line or two share a chunk even if they have no parent. */
static bool is_tiny_code(const struct cutter *c, const struct section *section)
{
    return section->is_code &&
           section->end - section->begin <= TINY(c->words_max) * CHUNK_WORD_BYTES;
}

/* Puts the sections from `first` on that share one chunk, if there are two or more, and returns how
 * many they are. No heading stands between them: one vector for several subjects finds none. */
static size_t share_chunk(struct cutter *c, size_t first)
{
    const struct section *sections = c->sections.list;
    struct slice heading = sections[first].heading;
    size_t len = is_small(c, &sections[first]) ? 1 : 0;
    for (; len > 0 && first + len < c->sections.len; len++) {
        const struct section *next = &sections[first + len];
        const size_t shared = shared_path(heading, next->heading);
        if (next->head < next->begin || next->is_bare || !is_small(c, next) ||
            (shared == 0 && !(is_tiny_code(c, next - 1) && is_tiny_code(c, next))) ||
            measure_part(c, sections[first].begin, next->end) > c->words_max) {
            break;
        }
        heading.len = shared;
    }
    if (len > 1) {
        put_chunk(c, heading, sections[first].begin, sections[first + len - 1].end, NULL);
    }
    return len > 1 ? len : 0;
}

/* --- ids ------------------------------------------------------------------------------------ */

static uint64_t hash_chunk(const struct text_chunk *chunk, struct slice key, uint64_t seed)
{
    uint64_t h = hash64_seeded(key.data, key.len, seed);
    h = hash64_seeded(chunk->heading.data, chunk->heading.len, h);
    return hash64_seeded(chunk->text.data, chunk->text.len, h);
}

static bool same_id(const struct text_chunk *a, const struct text_chunk *b)
{
    return a->id[0] == b->id[0] && a->id[1] == b->id[1];
}

struct id_table {
    struct hash_map places; /* by id */
    uint32_t *last;         /* by the index of a chunk: the last one that repeats it */
};

/* The n-th chunk that says the same under the same heading takes n into its id, so that no two ids
 * of a document are equal. */
static void give_id(struct text_chunk *chunks, size_t i, struct slice key, struct id_table *table)
{
    struct text_chunk *chunk = &chunks[i];
    chunk->id[0] = hash_chunk(chunk, key, ID_SEED_HIGH);
    chunk->id[1] = hash_chunk(chunk, key, ID_SEED_LOW);
    size_t first = i;
    for (struct hash_cursor c = hash_map_find(&table->places, chunk->id[1]); hash_map_next(&c);) {
        const size_t other = c.position;
        if (same_id(&chunks[other], chunk)) {
            first = first == i ? other : first;
            const struct text_chunk *last = &chunks[table->last[other]];
            chunk->id[0] = hash64_seeded(last->id, sizeof(last->id), ID_SEED_HIGH);
            const uint64_t half[2] = { chunk->id[0], last->id[1] };
            chunk->id[1] = hash64_seeded(half, sizeof(half), ID_SEED_LOW);
            c = hash_map_find(&table->places, chunk->id[1]);
        }
    }
    hash_map_add(&table->places, chunk->id[1], i);
    table->last[i] = (uint32_t)i;
    table->last[first] = (uint32_t)i;
}

enum shoal_err chunk_set_ids(struct text_chunk *chunks, size_t len, struct slice key)
{
    struct id_table table = { .last = mem_calloc(len + 1, sizeof(uint32_t)) };
    enum shoal_err rc = table.last == NULL ? SHOAL_ENOMEM : hash_map_reserve(&table.places, len);
    for (size_t i = 0; i < len && rc == SHOAL_OK; i++) {
        give_id(chunks, i, key, &table);
    }
    hash_map_release(&table.places);
    mem_free(table.last);
    return rc;
}

/* --- all ------------------------------------------------------------------------------------ */

static enum shoal_err finish(const struct cutter *c, struct arena *arena, struct text_chunk **out,
                             size_t *out_len, struct errbuf *why)
{
    enum shoal_err rc = c->chunks.failed != SHOAL_OK ? c->chunks.failed : c->units.units.failed;
    if (rc == SHOAL_ETOOBIG) {
        return err_set(why, rc, "the document makes more than %d chunks; split it", CHUNKS_MAX);
    }
    size_t len = c->chunks.len / sizeof(struct text_chunk);
    struct text_chunk *chunks = rc == SHOAL_OK ? arena_array(arena, len, sizeof(*chunks)) : NULL;
    if (chunks == NULL) {
        return rc == SHOAL_OK ? SHOAL_ENOMEM : rc;
    }
    if (len > 0) {
        memcpy(chunks, c->chunks.data, c->chunks.len);
    }
    rc = chunk_set_ids(chunks, len, c->key);
    if (rc != SHOAL_OK) {
        return rc;
    }
    *out = chunks;
    *out_len = len;
    return SHOAL_OK;
}

static uint32_t default_words(const struct document *d)
{
    uint32_t i = 0;
    while (i < d->blocks_len && d->blocks[i].kind == BLOCK_HEADING) {
        i++;
    }
    return i < d->blocks_len && d->blocks[i].kind == BLOCK_TABLE && d->blocks[i].is_repeated &&
                   document_skip(d, i) == d->blocks_len
               ? CHUNK_WORDS_ROWS
               : CHUNK_WORDS_DEFAULT;
}

enum shoal_err chunk_document(const struct document *document, const struct chunk_config *config,
                              struct arena *arena, struct text_chunk **out, size_t *out_len,
                              struct errbuf *why)
{
    uint32_t words_max = config->words_max == 0 ? default_words(document) : config->words_max;
    *out = NULL;
    *out_len = 0;
    if (words_max < WORDS_MIN || words_max > CHUNK_WORDS_MAX) {
        return err_set(why, SHOAL_EINVAL, "words_max %u is not in %d..%d", words_max, WORDS_MIN,
                       CHUNK_WORDS_MAX);
    }
    struct cutter c = { .document = document,
                        .arena = arena,
                        .text = document->text,
                        .key = config->key,
                        .words_max = words_max,
                        .overlap_words = config->has_overlap ? config->overlap_words
                                                             : OVERLAP(words_max),
                        .overlap_units = config->has_overlap ? SIZE_MAX : 1 };
    enum shoal_err failed = section__find_all(document, (size_t)words_max * CHUNK_WORD_BYTES, arena,
                                              &c.sections, why);
    if (failed != SHOAL_OK) {
        return failed;
    }
    unit__init(&c.units, document, words_max);
    buf_init(&c.chunks, (size_t)CHUNKS_MAX * sizeof(struct text_chunk));
    for (size_t i = 0; i < c.sections.len && failed == SHOAL_OK;) {
        size_t shared = share_chunk(&c, i);
        if (shared == 0) {
            pack_section(&c, &c.sections.list[i]);
        }
        i += shared == 0 ? 1 : shared;
        failed = c.units.units.failed != SHOAL_OK ? c.units.units.failed : c.chunks.failed;
    }
    enum shoal_err rc = finish(&c, arena, out, out_len, why);
    unit__release(&c.units);
    buf_release(&c.chunks);
    return rc;
}

enum shoal_err chunk_put_embedded(const struct text_chunk *chunk, struct slice title,
                                  struct buf *out)
{
    struct slice heading = chunk->heading;
    bool has_title = heading.len >= title.len &&
                     (title.len == 0 || memcmp(heading.data, title.data, title.len) == 0);
    if (!has_title) {
        buf_append_slice(out, title);
        buf_append_str(out, heading.len > 0 ? HEADING_PATH_SEPARATOR : "");
    }
    buf_append_slice(out, heading);
    if (title.len > 0 || heading.len > 0) {
        buf_append_str(out, "\n");
    }
    buf_append_slice(out, chunk->text);
    return out->failed;
}
