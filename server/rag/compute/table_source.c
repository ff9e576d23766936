#include "server/rag/compute/table_source.h"

#include "base/buf.h"
#include "base/json/json.h"
#include "base/scan.h"
#include "server/rag/compute/table.h"
#include "server/rag/ingest/documents_named.h"

#include <assert.h>

#define BYTES_MAX ((size_t)TABLE_SOURCE_MIB_MAX << 20)
/* Chunks are fetched in windows that double. The first one is longer than any sensible cell, so
 * that a window without a row lies behind the table. */
#define WINDOW_MIN 4
#define WINDOW_MAX 1024
#define SCRATCH_BYTES_MAX (256u << 20)

struct source_reader {
    const struct compute_request *request;
    const struct passage *passage;
    struct document_points points;
    struct source_chunk *chunks; /* one for each of the points */
    size_t bytes;
    bool has_gap;
    struct errbuf *why;
};

static struct source_chunk chunk_of(const struct passage *p)
{
    return (struct source_chunk){ .id = p->id,
                                  .text = p->text,
                                  .spans = p->spans,
                                  .begin = p->begin,
                                  .end = p->end,
                                  .page = p->page,
                                  .line = p->line };
}

/* Returns the text without the lines of context before it. */
static struct slice own_text(const struct source_chunk *c)
{
    const bool has_context = c->end > c->begin && c->end - c->begin < c->text.len;
    return has_context ? line_from(c->text, c->text.len - (size_t)(c->end - c->begin)) : c->text;
}

enum shoal_err table_source_of(const struct passage *p, struct arena *arena,
                               struct table_source *out)
{
    *out = (struct table_source){ .passage = *p, .len = 1 };
    out->chunks = arena_array(arena, 1, sizeof(*out->chunks));
    if (out->chunks == NULL) {
        return SHOAL_ENOMEM;
    }
    out->chunks[0] = chunk_of(p);
    out->text = own_text(out->chunks);
    return SHOAL_OK;
}

/* --- fetching ------------------------------------------------------------------------------- */

/* Keeps the chunk if it is of the passage's section. */
static enum shoal_err keep_chunk(struct source_reader *s, struct slice payload,
                                 struct source_chunk *out)
{
    struct json_doc *doc = NULL;
    struct slice section = { NULL, 0 };
    enum shoal_err rc = json_parse(payload, &doc, NULL);
    if (rc != SHOAL_OK) {
        return rc == SHOAL_ENOMEM ? rc : SHOAL_OK;
    }
    const struct json_value root = json_root(doc);
    (void)json_get_string(root, "section", &section);
    if (slice_equal(section, s->passage->section)) {
        (void)json_get_u64(root, "begin", &out->begin);
        (void)json_get_u64(root, "end", &out->end);
        (void)json_get_u64(root, "page", &out->page);
        (void)json_get_u64(root, "line", &out->line);
        rc = passage_keep_text(root, "text", s->request->ctx->arena, &out->text);
        rc = rc == SHOAL_OK ? passage_keep_text(root, "spans", s->request->ctx->arena, &out->spans)
                            : rc;
        s->bytes += out->text.len;
    }
    json_free(doc);
    return rc;
}

/* Reads the points that the request's filter lets through, in any order. */
static enum shoal_err read_points(const struct source_reader *s, const struct query_context *ctx,
                                  const struct point_id *ids, size_t len, struct query_records *out)
{
    const struct collection *c = s->request->collection;
    const struct filter *parts[] = { s->request->filter, NULL };
    struct shard_scroll q = { .limit = (uint32_t)len, .what = { .with_payload = true } };
    if (parts[0] == NULL) {
        return query_fetch(c, ctx, ids, len, &q.what, out, s->why);
    }
    enum shoal_err rc = filter_has_id(ids, len, ctx->arena, &parts[1]);
    rc = rc != SHOAL_OK ? rc : filter_all(parts, 2, ctx->arena, &q.filter);
    return rc != SHOAL_OK ? rc : query_scroll(c, ctx, &q, out, s->why);
}

static enum shoal_err fetch_window(struct source_reader *s, size_t first, size_t len)
{
    struct query_context ctx = *s->request->ctx;
    struct query_records found = { .len = 0 };
    struct arena scratch;
    arena_init(&scratch, SCRATCH_BYTES_MAX);
    ctx.arena = &scratch;
    enum shoal_err rc = read_points(s, &ctx, s->points.ids + first, len, &found);
    s->has_gap = s->has_gap || found.len < len;
    for (size_t k = 0; k < found.len && rc == SHOAL_OK; k++) {
        for (size_t i = 0; i < len; i++) {
            const size_t at = first + (k + i) % len;
            if (point_id_compare(&found.records[k].id, &s->points.ids[at]) == 0) {
                s->chunks[at].id = s->points.ids[at];
                rc = keep_chunk(s, found.records[k].payload, &s->chunks[at]);
                break;
            }
        }
    }
    arena_release(&scratch);
    return rc;
}

/* Fetches the chunks beyond *edge, and moves that to the last one that has text. */
static enum shoal_err expand(struct source_reader *s, bool is_forward, size_t *edge)
{
    bool has_rows = true;
    for (size_t window = WINDOW_MIN; has_rows && s->bytes <= BYTES_MAX;) {
        const size_t left = is_forward ? s->points.len - 1 - *edge : *edge;
        const size_t len = window < left ? window : left;
        const enum shoal_err rc = len == 0
                                      ? SHOAL_OK
                                      : fetch_window(s, is_forward ? *edge + 1 : *edge - len, len);
        if (rc != SHOAL_OK) {
            return rc;
        }
        has_rows = false;
        for (size_t i = 0; i < len; i++) {
            const size_t next = is_forward ? *edge + 1 : *edge - 1;
            if (s->chunks[next].text.len == 0) {
                return SHOAL_OK;
            }
            *edge = next;
            has_rows = has_rows || (i + WINDOW_MIN >= len && table_is_in(s->chunks[next].text));
        }
        window = window < WINDOW_MAX ? 2 * window : window;
    }
    return SHOAL_OK;
}

/* --- joining -------------------------------------------------------------------------------- */

/* Returns whether a chunk begins within the last row of the text so far. Its context then repeats
 * the first cell of that row (text/chunk/unit.h). */
static bool continues_row(struct slice text, const struct source_chunk *c)
{
    const char *newline = text.len == 0 ? NULL : memrchr(text.data, '\n', text.len);
    const struct slice row = line_from(text,
                                       newline == NULL ? 0 : (size_t)(newline + 1 - text.data));
    const char *bar = memmem(row.data, row.len, " | ", 3);
    const struct slice cell = slice_make(row.data,
                                         bar == NULL ? row.len : (size_t)(bar - row.data));
    struct text_lines l = lines_of(slice_make(c->text.data, c->text.len - own_text(c).len));
    while (lines_next(&l)) {
        if (cell.len > 0 && slice_equal(l.line, cell)) {
            return true;
        }
    }
    return false;
}

/* What stood between two chunks is not stored, but its length tells what it was. */
static void append_chunk(struct buf *text, const struct source_chunk *before,
                         struct source_chunk *c)
{
    struct slice own = own_text(c);
    if (before != NULL && c->begin < before->end) { /* It repeats the last sentence. */
        own = line_from(own, (size_t)(before->end - c->begin));
    } else if (before != NULL) {
        const uint64_t gap = c->begin - before->end;
        const bool is_in_row = gap <= 3 && gap != 2 && continues_row(buf_slice(text), c);
        const char *within = gap == 0 ? "" : gap == 1 ? " " : " | ";
        (void)buf_append_str(text, is_in_row || gap == 3 ? within : gap == 1 ? "\n" : "\n\n");
    }
    c->at = text->len;
    (void)buf_append_slice(text, own);
}

enum shoal_err table_source_fetch(const struct compute_request *r, const struct passage *p,
                                  struct table_source *out, struct errbuf *why)
{
    const struct document_name name = { .id = p->document, .tenant = p->tenant };
    struct source_reader s = { .request = r, .passage = p, .why = why };
    size_t first = 0;
    enum shoal_err rc = table_source_of(p, r->ctx->arena, out);
    rc = rc != SHOAL_OK ? rc : documents_points(r->collection, r->ctx, &name, &s.points, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    while (first < s.points.len && point_id_compare(&s.points.ids[first], &p->id) != 0) {
        first++;
    }
    if (first == s.points.len) { /* It has been replaced, or a client has stored it as a point. */
        out->state = s.points.is_cut ? SOURCE_TOO_LARGE : SOURCE_PARTIAL;
        return SHOAL_OK;
    }
    size_t last = first;
    s.chunks = arena_array(r->ctx->arena, s.points.len, sizeof(*s.chunks));
    if (s.chunks == NULL) {
        return SHOAL_ENOMEM;
    }
    s.chunks[first] = chunk_of(p);
    rc = expand(&s, false, &first);
    rc = rc != SHOAL_OK ? rc : expand(&s, true, &last);
    if (rc != SHOAL_OK || s.bytes > BYTES_MAX || (s.points.is_cut && last + 1 == s.points.len)) {
        out->state = SOURCE_TOO_LARGE;
        return rc;
    }
    struct buf text;
    buf_init(&text, 2 * BYTES_MAX);
    for (size_t i = first; i <= last; i++) {
        append_chunk(&text, i == first ? NULL : &s.chunks[i - 1], &s.chunks[i]);
    }
    out->chunks = s.chunks + first;
    out->len = last + 1 - first;
    out->state = s.has_gap || !s.points.is_whole ? SOURCE_PARTIAL : SOURCE_WHOLE;
    return buf_keep(&text, r->ctx->arena, &out->text);
}

/* --- chunks of a source --------------------------------------------------------------------- */

bool table_source_has(const struct table_source *s, const struct passage *p, struct slice *own)
{
    for (size_t i = 0; i < s->len; i++) {
        if (point_id_compare(&s->chunks[i].id, &p->id) == 0) {
            const size_t end = i + 1 < s->len ? s->chunks[i + 1].at : s->text.len;
            *own = line_trim(slice_make(s->text.data + s->chunks[i].at, end - s->chunks[i].at));
            return true;
        }
    }
    return false;
}

struct passage table_source_passage(const struct table_source *s, struct slice line)
{
    const size_t at = (size_t)(line.data - s->text.data);
    size_t i = 0;
    assert(at < s->text.len);
    while (i + 1 < s->len && s->chunks[i + 1].at <= at) {
        i++;
    }
    const struct source_chunk *c = &s->chunks[i];
    struct passage p = s->passage; /* It has what all chunks of the section share. */
    p.id = c->id;
    p.boxes_len = point_id_compare(&c->id, &s->passage.id) == 0 ? p.boxes_len : 0;
    p.text = c->text;
    p.spans = c->spans;
    p.context = slice_make(c->text.data, c->text.len - own_text(c).len);
    p.begin = c->begin;
    p.end = c->end;
    p.page = c->page;
    p.line = c->line;
    p.snippet = (struct slice){ NULL, 0 };
    return p;
}
