#include "rag/ingest/documents_read.h"

#include "base/hash.h"
#include "base/scan.h"
#include "rag/ingest/documents_excerpt.h"
#include "rag/ingest/documents_head.h"
#include "rag/ingest/documents_lines.h"
#include "rag/ingest/documents_prepare.h"
#include "rag/retrieve/spans.h"
#include "text/render_markdown.h"
#include "text/selection.h"

#include <inttypes.h>

#define SCRATCH_BYTES_MAX (512u << 20)
/* The empty cells of a wide table take room in Markdown, but none in the text. */
#define MARKDOWN_BYTES_MAX (8u << 20)
#define BYTE_STEPS 16 /* the cost of reading a byte (base/work.h) */

/* An offset is `stamp` and both ends of `rest`, in hex with dots between them. */
struct stored_window {
    struct window window;
    struct open_document document;
    struct errbuf *why;
    uint32_t stamp;           /* of the document's hash, which stays when it gets its vectors */
    struct offset_range rest; /* that is left to read */
    const struct shard_record *records;
    uint64_t version;
    bool has_holes;
    bool has_file_lines; /* Its original is kept, and its reader has counted the lines of that. */
};

/* Guessed blocks have the page on which their chunk begins. Its spans know better. */
static enum shoal_err find_pages(const struct collection *c, struct excerpt *e, struct arena *arena)
{
    struct passage chunk = { .page = 0 };
    for (size_t i = 0, read = SIZE_MAX; i < e->document.blocks_len; i++) {
        struct block *b = &e->document.blocks[i];
        const size_t k = excerpt_chunk_at(e, b->begin);
        if (b->page == 0 || e->fragments[k].blocks.len > 0 || b->end <= e->fragments[k].at) {
            continue;
        }
        const struct query_hit hit = { .id = e->records[k].id, .payload = e->records[k].payload };
        bool is_passage = false;
        if (k != read && passage_read(c, &hit, arena, &chunk, &is_passage) != SHOAL_OK) {
            return SHOAL_ENOMEM;
        }
        read = k;
        struct passage p = chunk;
        const struct slice text = block_text(&e->document, b);
        if (spans_narrow(&p, &text, 1, arena) != SHOAL_OK) {
            return SHOAL_ENOMEM;
        }
        const uint64_t last = p.boxes_len > 0 ? p.boxes[p.boxes_len - 1].page : p.page;
        const uint32_t reached = e->fragments[excerpt_chunk_at(e, b->end - 1)].page;
        b->page = (uint32_t)p.page;
        b->last_page = last > reached ? (uint32_t)last : reached;
    }
    return SHOAL_OK;
}

static enum shoal_err fetch(struct window *w, size_t first, size_t end, struct arena *arena)
{
    struct stored_window *s = (struct stored_window *)w;
    struct open_document d = s->document;
    struct query_context ctx = *d.ctx;
    struct excerpt e;
    ctx.arena = arena;
    d.ctx = &ctx;
    TRY(documents_excerpt(&d, first, end, &e, s->why));
    if (ctx.stats != NULL) {
        atomic_fetch_add(&ctx.stats->work, BYTE_STEPS * e.document.text.len);
    }
    s->has_holes |= e.has_holes;
    s->records = e.records;
    s->version = e.version;
    w->document = e.document;
    w->fragments = e.fragments;
    w->len = e.len;
    return find_pages(d.collection, &e, arena);
}

static enum shoal_err take_offset(struct stored_window *s, struct slice text)
{
    uint64_t numbers[3] = { 0 };
    size_t n = 0;
    for (size_t i = 0; i < text.len && n < 3; i++) {
        if (hex_value(text.data[i]) >= 0) {
            numbers[n] = numbers[n] << 4 | (uint64_t)hex_value(text.data[i]);
        } else {
            n = text.data[i] == '.' ? n + 1 : 3;
        }
    }
    if (n != 2 || numbers[1] >= numbers[2]) {
        return err_set(s->why, SHOAL_EINVAL, "offset: must be the \"next_offset\" of a page");
    }
    s->rest = (struct offset_range){ numbers[1], numbers[2] };
    return numbers[0] == s->stamp
               ? SHOAL_OK
               : err_set(s->why, SHOAL_ECONFLICT, "the document has changed; read it anew");
}

/* Strict mode ignores the filter, which is applied only to the chunks of one document. */
static enum shoal_err open_window(struct stored_window *s, struct strict_request r,
                                  const struct reading_query *q)
{
    struct open_document *d = &s->document;
    struct excerpt first = { .len = 0 };
    struct documents_head head = { .parts = 1 };
    enum shoal_err rc = strict_hold_read(r, &(struct strict_read){ .by_id = true, .cost = 1 });
    if (rc == SHOAL_OK && (rc = documents_open(d, r.why)) == SHOAL_OK) {
        rc = documents_excerpt(d, 0, 1, &first, r.why);
    }
    if (rc == SHOAL_ENOTFOUND ||
        (rc == SHOAL_OK && (d->chunks_len == 0 || first.records[0].payload.len == 0))) {
        return err_set(r.why, SHOAL_ENOTFOUND, "no document `%.*s` is stored",
                       (int)(d->id.len < DOCUMENT_ID_MAX ? d->id.len : DOCUMENT_ID_MAX),
                       d->id.data);
    }
    if (rc != SHOAL_OK ||
        (rc = documents_head_read(first.records[0].payload, r.ctx->arena, &head)) != SHOAL_OK) {
        return rc;
    }
    s->has_file_lines = head.has_file && first.len > 0 && first.fragments[0].line > 0;
    s->stamp = (uint32_t)hash64(head.hash.data, head.hash.len);
    /* An empty document has one point, which is a record of the excerpt but no chunk. */
    s->window.chunks_len = d->chunks_len == 1 ? first.len : d->chunks_len;
    return q->offset.len > 0 ? take_offset(s, q->offset) : SHOAL_OK;
}

static enum shoal_err list(struct stored_window *s, const struct reading_query *q,
                           struct document_reading *out)
{
    struct window *w = &s->window;
    TRY(window_move(w, w->chunks_len, w->chunks_len, &w->scratch));
    out->range.end = window_offset(w, w->document.text.len);
    const enum shoal_err rc = contents_list(w, s->rest.begin, q->limit, s->document.ctx->arena,
                                            &out->outline);
    s->rest.begin = out->outline.next > 0 ? out->outline.next : s->rest.end;
    return rc;
}

/* Sets s->rest to all that the query asks for. */
static enum shoal_err resolve(struct stored_window *s, const struct reading_query *q,
                              uint64_t *namesakes)
{
    struct place_range p = q->places;
    p.last_page = p.last_page > 0 ? p.last_page : p.page;
    p.last_line = p.last_line > 0 ? p.last_line : p.line;
    p.page += p.page == 0 && p.last_page > 0;
    p.line += p.line == 0 && p.last_line > 0;
    const bool has_places = p.page > 0 || p.line > 0;
    if (q->section.len > 0 && (q->range.begin > 0 || q->range.end > 0)) {
        return err_set(s->why, SHOAL_EINVAL, "give either a section, or begin and end");
    }
    s->rest = (struct offset_range){ q->range.begin, q->range.end > 0 ? q->range.end : UINT64_MAX };
    if (s->rest.begin >= s->rest.end || p.page > p.last_page ||
        (p.page == p.last_page && p.line > p.last_line)) {
        return err_set(s->why, SHOAL_EINVAL, "the range must begin before it ends");
    }
    enum shoal_err rc = SHOAL_OK;
    if (q->section.len > 0 &&
        (rc = contents_find(&s->window, q->section, &s->rest, namesakes)) == SHOAL_OK &&
        *namesakes == 0) {
        return err_set(s->why, SHOAL_ENOTFOUND, "no section has this name; see the outline");
    }
    if (rc == SHOAL_OK && has_places) {
        rc = contents_find_places(&s->window, p, &s->rest);
    }
    if (rc == SHOAL_OK && s->rest.begin >= s->rest.end) {
        return err_set(s->why, SHOAL_ENOTFOUND, "no text stands there; see the outline");
    }
    return rc == SHOAL_OK ? contents_expand(&s->window, q->expand, &s->rest) : rc;
}

/* Leaves out->text empty if the blocks must answer, as for a line that is longer than a page. A
 * filter could hide chunks, which the original would show. */
static enum shoal_err read_verbatim(struct stored_window *s, const struct reading_query *q,
                                    struct document_reading *out)
{
    const struct open_document *d = &s->document;
    const struct place_range p = q->places;
    struct slice file = { NULL, 0 };
    if (!q->is_verbatim || !s->has_file_lines || p.line == 0 || p.page > 0 || p.last_page > 0 ||
        q->filter != NULL || q->section.len > 0 || q->offset.len > 0 || q->range.begin > 0 ||
        q->range.end > 0 || q->expand != CONTENTS_NONE || q->format == READING_BLOCKS) {
        return SHOAL_OK;
    }
    const enum shoal_err rc = documents_fetch_text(d->collection, d->ctx, d->chunks, &file, s->why);
    const uint32_t last = p.last_line > 0 ? p.last_line : p.line;
    for (struct text_lines l = lines_of(file); l.number < last && lines_next(&l);) {
        const char *begin = l.number > p.line ? out->text.data : l.line.data;
        if (l.number < p.line) {
            continue;
        }
        if ((size_t)(l.rest.data - begin) > q->limit) {
            out->next_line = l.number > p.line ? l.number : 0;
            break;
        }
        out->text = slice_make(begin, (size_t)(l.rest.data - begin));
        out->places = (struct place_range){ .line = p.line, .last_line = l.number };
        s->rest.end = 0;
    }
    return rc;
}

static enum shoal_err read_page(struct stored_window *s, const struct reading_query *q,
                                struct document_reading *out)
{
    struct window *w = &s->window;
    struct arena *arena = s->document.ctx->arena;
    size_t from = 0;
    size_t to = 0;
    enum shoal_err rc = read_verbatim(s, q, out);
    if (rc != SHOAL_OK || out->text.len > 0) {
        return rc;
    }
    rc = q->offset.len > 0 ? SHOAL_OK : resolve(s, q, &out->namesakes);
    if (rc != SHOAL_OK ||
        (rc = window_take(w, &s->rest, q->limit, arena, &from, &to)) != SHOAL_OK ||
        (rc = selection_blocks(&w->document, from, to, arena, &out->selection)) != SHOAL_OK) {
        return rc;
    }
    out->window = (struct window){ .fragments = w->fragments, .len = w->len };
    out->records = s->records;
    out->version = s->version;
    out->range = (struct offset_range){ window_offset(w, from), window_offset(w, to) };
    const struct block *b = out->selection.blocks;
    for (uint32_t i = 0; i < out->selection.blocks_len; i = document_skip(&out->selection, i)) {
        out->places = (struct place_range){ b->page, b[i].last_page, b->line, b[i].last_line };
    }
    if (q->format == READING_BLOCKS) {
        return SHOAL_OK;
    }
    struct buf text;
    buf_init(&text, MARKDOWN_BYTES_MAX);
    if (q->format == READING_MARKDOWN) {
        render_markdown(&out->selection, &text);
    } else {
        selection_text(&w->document, from, to, &text);
    }
    rc = buf_keep(&text, arena, &out->text);
    return rc == SHOAL_ETOOBIG ? err_set(s->why, rc, "over 8 MiB of Markdown; lower max_bytes")
                               : rc;
}

static enum shoal_err run(struct strict_request r, const struct reading_query *q, bool is_outline,
                          struct document_reading *out)
{
    struct stored_window s = { .window.fetch = fetch, .why = r.why, .rest.end = UINT64_MAX };
    s.document = (struct open_document){ r.collection, r.ctx, q->filter, q->document,
                                         .tenant = q->tenant };
    TRY(open_window(&s, r, q));
    *out = (struct document_reading){ .document = q->document, .title = s.document.title };
    arena_init(&s.window.scratch, SCRATCH_BYTES_MAX);
    const enum shoal_err rc = is_outline ? list(&s, q, out) : read_page(&s, q, out);
    arena_release(&s.window.scratch);
    out->is_partial = s.has_holes || !s.document.is_whole;
    if (rc != SHOAL_OK || s.rest.begin >= s.rest.end) {
        return rc;
    }
    struct buf next;
    buf_init(&next, 64);
    (void)buf_printf(&next, "%" PRIx32 ".%" PRIx64 ".%" PRIx64, s.stamp, s.rest.begin, s.rest.end);
    return buf_keep(&next, r.ctx->arena, &out->next);
}

enum shoal_err documents_outline(struct strict_request r, const struct reading_query *q,
                                 struct document_reading *out)
{
    return run(r, q, true, out);
}

enum shoal_err documents_read(struct strict_request r, const struct reading_query *q,
                              struct document_reading *out)
{
    return run(r, q, false, out);
}
