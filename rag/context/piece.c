#include "rag/context/piece.h"

#include "base/scan.h"
#include "base/scope.h"
#include "base/utf8.h"
#include "rag/answer/prompt.h"
#include "rag/retrieve/spans.h"
#include "text/hit_text.h"
#include "text/render_markdown.h"
#include "text/selection.h"

#define CUT_PARTS_MAX 65536 /* Beyond these, a text is cut between words. */

static size_t begin_of(const struct piece *p)
{
    return (size_t)(p->text.data - p->blocks.text.data);
}

static enum shoal_err select_text(const struct document *d, size_t from, size_t to,
                                  struct arena *scratch, struct piece *p)
{
    p->text = slice_make(d->text.data + from, to - from);
    TRY(selection_blocks(d, from, to, scratch, &p->blocks));
    p->head.last_page = 0;
    for (uint32_t i = 0; i < p->blocks.blocks_len; i++) {
        const struct block *b = &p->blocks.blocks[i];
        const uint32_t page = b->is_cut_after ? b->page : b->last_page;
        p->head.last_page = page > p->head.last_page ? page : p->head.last_page;
    }
    return SHOAL_OK;
}

enum shoal_err piece_of_hit(const struct passage *hit, struct arena *scratch, struct piece *out)
{
    struct document d;
    *out = (struct piece){ .head = *hit };
    TRY(passage_blocks(hit, scratch, &d));
    return select_text(&d, hit->context.len, hit->text.len, scratch, out);
}

enum shoal_err piece_of_run(const struct passage *hit, const struct excerpt *e, size_t first,
                            size_t end, struct arena *scratch, struct piece *out)
{
    const struct fragment *f = &e->fragments[first];
    *out = (struct piece){
        .head = *hit, .fragments = f, .records = &e->records[first], .chunks_len = end - first
    };
    struct passage *head = &out->head;
    head->context = slice_make(f->text.data, f->text.len - fragment_own_text(f).len);
    head->version = e->version;
    head->section = f->heading;
    head->begin = f->begin;
    head->end = e->fragments[end - 1].end;
    head->page = f->page;
    head->line = f->line;
    head->blocks.len = head->spans.len = head->boxes_len = 0;
    return select_text(&e->document, f->at, excerpt_chunk_end(e, end - 1), scratch, out);
}

static size_t offset_of(struct slice text, struct slice part)
{
    return text_holds(text, part) ? (size_t)(part.data - text.data) : 0;
}

/* Returns where `bytes` of the text begin that have the part in their middle. */
static size_t centre(struct slice text, struct slice part, size_t bytes)
{
    const size_t at = offset_of(text, part);
    const size_t before = bytes > part.len ? (bytes - part.len) / 2 : 0;
    const size_t start = at > before ? at - before : 0;
    return start < text.len - bytes ? start : text.len - bytes;
}

/* Returns whole words if the text has blanks, and else whole characters. */
static struct slice words_around(struct slice text, struct slice word, size_t bytes)
{
    const size_t start = utf8_cut(text, centre(text, word, bytes));
    struct slice kept = line_from(text, start);
    kept.len = utf8_cut(kept, bytes);
    const char *last = memrchr(kept.data + kept.len - (kept.len / 3), ' ', kept.len / 3);
    const char *first = start > 0 ? memchr(kept.data, ' ', kept.len / 3) : NULL;
    kept.len = last != NULL ? (size_t)(last - kept.data) : kept.len;
    return line_from(kept, first != NULL ? (size_t)(first + 1 - kept.data) : 0);
}

enum shoal_err piece_cut(const struct piece *whole, struct slice match, struct slice word,
                         size_t bytes, struct arena *scratch, struct piece *out)
{
    assert(bytes < whole->text.len);
    const size_t begin = begin_of(whole);
    const size_t at = begin + offset_of(whole->text, match);
    const size_t start = begin + centre(whole->text, match, bytes);
    struct parts parts;
    TRY(parts_of(&whole->blocks, CUT_PARTS_MAX, scratch, &parts));
    size_t from = at;
    size_t to = 0;
    for (const struct part *part = parts.list; part < parts.list + parts.len; part++) {
        const size_t first = part->begin - (part->is_code ? part->indent : 0);
        from = first >= start && first < from ? first : from;
        to = part->end > at && part->end <= from + bytes ? part->end : to;
    }
    *out = *whole;
    out->is_cut = true;
    out->is_torn = to <= from;
    if (out->is_torn) {
        const struct slice kept = words_around(whole->text, word, bytes);
        from = begin + offset_of(whole->text, kept);
        to = from + kept.len;
    }
    TRY(select_text(&whole->blocks, from, to, scratch, out));
    struct passage *head = &out->head;
    TRY(spans_narrow(head, &out->text, 1, scratch));
    head->line = hit_text_first_line(
        &(struct hit_text){ .blocks = out->blocks, .piece = out->text, .line = head->line });
    head->begin += head->end > 0 ? from - begin : 0;
    head->end = head->end > 0 ? head->begin + out->text.len : 0;
    head->context.len = head->blocks.len = head->spans.len = 0;
    return SHOAL_OK;
}

/* A torn row is not rendered, since it would look whole. */
void piece_put(const struct piece *p, struct arena *scratch, struct buf *out)
{
    SCOPED(buf_release) struct buf text = buf_make(scratch->max);
    (void)buf_append_slice(&text, p->head.context);
    if (p->is_plain || p->is_torn) {
        (void)buf_printf(&text, "%.*s%s", (int)p->text.len, p->text.data, p->is_torn ? "…" : "");
    } else {
        render_markdown(&p->blocks, &text);
    }
    bool lacks_rows = false;
    for (const struct block *b = p->blocks.blocks; b < p->blocks.blocks + p->blocks.blocks_len;
         b++) {
        lacks_rows |= b->kind == BLOCK_TABLE && (b->is_cut_before || b->is_cut_after);
    }
    if (p->is_cut || (lacks_rows && !p->is_plain)) {
        text.len -= line_ends_with_any(buf_slice(&text), "\n");
        (void)buf_append_str(&text, p->is_cut ? "\n(This passage is cut.)"
                                              : "\n(These are not all rows of the table.)");
    }
    prompt_put_source(&p->head, p->head.number, buf_slice(&text), out);
    out->failed = text.failed != SHOAL_OK ? text.failed : out->failed;
}

/* --- passages --------------------------------------------------------------------------------- */

static enum shoal_err add_boxes(struct passage *to, const struct passage *from, struct arena *arena)
{
    struct passage_box *all = arena_array(arena, to->boxes_len + from->boxes_len, sizeof(*all));
    TRY_ALLOC(all);
    for (size_t i = 0; i < to->boxes_len + from->boxes_len; i++) {
        all[i] = i < to->boxes_len ? to->boxes[i] : from->boxes[i - to->boxes_len];
    }
    to->boxes = all;
    to->boxes_len += from->boxes_len;
    return SHOAL_OK;
}

/* Gives the passage a copy of the piece's text, and its parts. */
static enum shoal_err keep_text(const struct piece *p, struct arena *arena, struct passage *out)
{
    const size_t lead = p->head.context.len;
    struct buf joined = buf_make(arena->max);
    (void)buf_append_slice(&joined, p->head.context);
    (void)buf_append_slice(&joined, p->text);
    TRY(buf_keep(&joined, arena, &out->text));
    out->context = slice_make(out->text.data, lead);
    TRY(parts_of(&p->blocks, (p->chunks_len + 1) * PASSAGE_PARTS_MAX, arena, &out->parts));
    out->parts.text = out->text;
    for (struct part *part = out->parts.list; part < out->parts.list + out->parts.len; part++) {
        part->begin = part->begin - begin_of(p) + lead;
        part->end = part->end - begin_of(p) + lead;
    }
    out->section.data = arena_strndup(arena, p->head.section.data, p->head.section.len);
    TRY_ALLOC(out->section.data);
    out->snippet.len = out->boxes_len = 0;
    out->excerpt = NULL;
    return add_boxes(out, &p->head, arena);
}

/* Reads the chunks of a run, and gives the passage the digest of them all. */
static enum shoal_err read_chunks(const struct piece *p, const struct collection *c,
                                  struct arena *arena, struct passage *out, struct passage *chunks)
{
    for (size_t i = 0; i < p->chunks_len; i++) {
        const struct query_hit point = { .id = p->records[i].id, .payload = p->records[i].payload };
        bool is_passage = false;
        TRY(passage_read(c, &point, arena, &chunks[i], &is_passage));
        out->digest.text = passage_digest_extend(i == 0 ? 0 : out->digest.text,
                                                 chunks[i].digest.text);
        out->digest.before = point_id_compare(&point.id, &out->id) == 0 ? i : out->digest.before;
        out->digest.after = i - out->digest.before;
    }
    return SHOAL_OK;
}

static enum shoal_err keep_chunks(const struct piece *p, struct arena *arena, struct passage *out,
                                  struct passage *chunks)
{
    for (size_t i = 0; i < p->chunks_len; i++) {
        const size_t at = p->fragments[i].at - begin_of(p);
        chunks[i].text = line_from(out->text, out->context.len + at);
        const size_t own = fragment_own_text(&p->fragments[i]).len;
        chunks[i].text.len = own < chunks[i].text.len ? own : chunks[i].text.len;
        out->is_ocr |= chunks[i].is_ocr;
        TRY(add_boxes(out, &chunks[i], arena));
    }
    return SHOAL_OK;
}

enum shoal_err piece_keep(const struct piece *p, const struct collection *c, struct arena *arena,
                          struct passage *out, struct piece_origin *origin)
{
    const size_t len = p->is_cut || p->is_plain ? 0 : p->chunks_len + (p->chunks_len == 0);
    const size_t room = len > 0 ? len : p->chunks_len;
    *origin = (struct piece_origin){ arena_array(arena, room, sizeof(*origin->chunks)), len };
    TRY_ALLOC(origin->chunks);
    *out = p->head;
    out->quote.len = 0;
    if (p->is_cut || p->chunks_len > 0) {
        TRY(keep_text(p, arena, out));
        TRY(read_chunks(p, c, arena, out, origin->chunks));
        return p->is_cut ? SHOAL_OK : keep_chunks(p, arena, out, origin->chunks);
    }
    if (len > 0) {
        origin->chunks[0] = p->head;
    }
    return passage_set_parts(out, arena);
}

/* Returns what a quote of the text has of one of its chunks. */
static struct slice share_of(struct slice text, struct slice chunk, struct slice quote)
{
    const char *at = quote.len == 0            ? NULL
                     : text_holds(text, quote) ? quote.data
                                               : memmem(text.data, text.len, quote.data, quote.len);
    if (at == NULL || at >= chunk.data + chunk.len || at + quote.len <= chunk.data) {
        return SLICE_LIT("");
    }
    const char *begin = at > chunk.data ? at : chunk.data;
    const char *end = at + quote.len < chunk.data + chunk.len ? at + quote.len
                                                              : chunk.data + chunk.len;
    return slice_make(begin, (size_t)(end - begin));
}

enum shoal_err piece_locate(const struct piece_origin *origin, struct passage *citation,
                            const struct slice *quotes, size_t len, struct arena *arena)
{
    struct slice *shares = arena_array(arena, len, sizeof(*shares));
    bool is_placed = false;
    TRY_ALLOC(shares);
    if (origin->len > 0 && citation->quote.len > 0) {
        citation->boxes_len = 0;
    }
    for (size_t i = 0; i < origin->len; i++) {
        struct passage chunk = origin->chunks[i];
        size_t bytes = 0;
        for (size_t k = 0; k < len; k++) {
            shares[k] = share_of(citation->text, chunk.text, quotes[k]);
            bytes += shares[k].len;
        }
        if (bytes == 0) {
            continue;
        }
        TRY(spans_narrow(&chunk, shares, len, arena));
        TRY(add_boxes(citation, &chunk, arena));
        if (!is_placed && shares[0].len > 0) {
            is_placed = true;
            citation->section = chunk.section;
            citation->page = chunk.page;
            citation->line = chunk.line;
        }
    }
    return SHOAL_OK;
}
