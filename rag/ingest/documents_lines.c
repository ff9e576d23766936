/* The chunks of a part are joined into one text: each brings its gap, and what the chunk before
 * does not have of its own text (text/chunk/chunk.h). Marks say where in that text a line of the
 * file begins without a line end before it, or has another number than counting would give. */
#include "rag/ingest/documents_lines.h"

#include "base/scan.h"
#include "rag/ingest/documents_head.h"
#include "rag/migrate/former_chunks.h"
#include "server/documents/payload.h"

#include <stdlib.h>

struct line_mark {
    size_t at;
    uint64_t line; /* 0: not known */
};

struct chunk_start {
    const struct shard_record *record;
    struct line_mark mark; /* `at` is that of its gap, and `line` that of its own text */
};

struct joined_chunks {
    struct arena *arena;
    struct buf text;
    struct buf marks; /* array of struct line_mark, ascending */
    struct chunk_start *chunks;
    size_t len;
    uint64_t end;         /* of `text`, in the document's plain text */
    uint64_t next_chunk;  /* A point with a lower number is left from a former version. */
    uint64_t chunks_max;  /* So is one with this number or a higher one. */
    struct slice section; /* of the last chunk whose gap was guessed */
    bool is_approximate;
    bool
        has_lines; /* Only the readers of text files tell them. A mail's bytes are not its words. */
};

/* --- joining ---------------------------------------------------------------------------------- */

/* Anybody may have written a payload, so a mark that is out of order is passed over. */
static void add_mark(struct joined_chunks *j, size_t at, uint64_t line)
{
    const struct line_mark *marks = (const void *)j->marks.data;
    const size_t len = j->marks.len / sizeof(*marks);
    if (len == 0 || marks[len - 1].at < at) {
        (void)buf_append(&j->marks, &(struct line_mark){ at, line }, sizeof(*marks));
    }
}

static void add_steps(struct joined_chunks *j, const char *steps, size_t at, uint64_t line)
{
    for (char *end; *steps != '\0'; steps = end + (*end == ',')) {
        at += (size_t)strtol(steps, &end, 10);
        if (end == steps) {
            return;
        }
        line += *end == ':' ? (uint64_t)strtol(end + 1, &end, 10) : 1;
        add_mark(j, at, line);
    }
}

/* For a chunk that does not tell its lines. Where its headings stand in the file is not known. */
static enum shoal_err guess_gap(struct joined_chunks *j, struct slice section, uint64_t bytes)
{
    const size_t from = j->text.len;
    former_chunk_gap(j->section, section, bytes, &j->text);
    for (size_t at = from + 1; at < j->text.len; at++) {
        if (j->text.data[at - 1] == '\n') {
            add_mark(j, at, 0);
        }
    }
    j->section = slice_make(arena_strndup(j->arena, section.data, section.len), section.len);
    TRY_ALLOC(j->section.data);
    j->is_approximate = true;
    return SHOAL_OK;
}

static enum shoal_err add_chunk(struct joined_chunks *j, const struct shard_record *record)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct passage_payload p = {
        .chunk = UINT64_MAX, .chunks = j->chunks_max, .begin = UINT64_MAX, .end = UINT64_MAX
    };
    TRY(payload_parse(record->payload, &doc));
    if (json_decode(&payload_text_type, json_root(doc), NULL, &p, NULL) != SHOAL_OK ||
        p.text.data == NULL || p.begin == UINT64_MAX || p.end == UINT64_MAX ||
        p.chunk < j->next_chunk || p.chunk >= j->chunks_max) {
        return SHOAL_OK;
    }
    const struct chunk_start start = { .record = record, .mark = { j->text.len, p.line } };
    j->chunks_max = j->len == 0 ? p.chunks : j->chunks_max;
    const uint64_t own_len = p.end - p.begin;
    const struct slice own = line_from(p.text, own_len < p.text.len ? p.text.len - own_len : 0);
    const size_t overlap = p.begin < j->end && j->end - p.begin <= j->text.len ? j->end - p.begin
                                                                               : 0;
    if (p.lines.data == NULL) {
        TRY(guess_gap(j, p.section, overlap > 0 ? 0 : p.begin - j->end));
    }
    if (overlap == 0) {
        (void)buf_append_slice(&j->text, p.gap);
    }
    const size_t at = j->text.len - overlap;
    if (p.lines.data != NULL && p.line > 0) {
        const char *steps = arena_strndup(j->arena, p.lines.data, p.lines.len);
        TRY_ALLOC(steps);
        add_steps(j, steps, at, p.line);
    } else if (overlap == 0 || (at > 0 && j->text.data[at - 1] == '\n')) {
        add_mark(j, at, p.line);
    }
    (void)buf_append_slice(&j->text, line_from(own, overlap < own.len ? overlap : own.len));
    j->end = overlap < own.len ? p.end : j->end;
    j->next_chunk = p.chunk + 1;
    j->has_lines = j->has_lines || p.line > 0;
    j->chunks[j->len++] = start;
    return j->text.failed != SHOAL_OK ? j->text.failed : j->marks.failed;
}

static enum shoal_err join(struct joined_chunks *j, const struct query_records *found)
{
    TRY_ALLOC(j->chunks = arena_array(j->arena, found->len, sizeof(*j->chunks)));
    for (size_t i = 0; i < found->len; i++) {
        TRY(add_chunk(j, &found->records[i]));
    }
    return SHOAL_OK;
}

/* --- lines ------------------------------------------------------------------------------------ */

static void give_joined(const struct joined_chunks *j, document_line_fn *each, void *arg)
{
    const struct slice text = buf_slice(&j->text);
    const struct line_mark *marks = (const void *)j->marks.data;
    const size_t marks_len = j->marks.len / sizeof(*marks);
    struct document_line line = { .is_approximate = j->is_approximate };
    for (size_t at = 0, newline = line_end(text, 0), m = 0, c = 0; at < text.len;) {
        for (; m < marks_len &&
               (marks[m].at <= at || (marks[m].at <= newline && marks[m].line == line.number));
             m++) {
            line.number = marks[m].line;
        }
        while (c + 1 < j->len && j->chunks[c + 1].mark.at <= at) {
            c++;
        }
        const size_t end = m < marks_len && marks[m].at < newline ? marks[m].at : newline;
        line.chunk = j->chunks[c].record;
        line.text = slice_make(text.data + at, end - at);
        /* A blank on either side of the mark has joined the two lines. */
        line.text.len -= end < newline && text.data[end - 1] == ' ';
        if (line.text.len > 0 && !each(arg, &line)) {
            return;
        }
        at = end + (end == newline || text.data[end] == ' ');
        if (end == newline) {
            line.number += line.number > 0;
            newline = line_end(text, at);
        }
    }
}

static void give_original(const struct joined_chunks *j, struct slice file, document_line_fn *each,
                          void *arg)
{
    struct text_lines l = lines_of(line_from(file, line_begins(file, "\xef\xbb\xbf") ? 3 : 0));
    for (size_t c = 0; lines_next(&l);) {
        while (c + 1 < j->len && j->chunks[c + 1].mark.line <= l.number) {
            c++;
        }
        if (!each(arg, &(struct document_line){ l.line, l.number, false, j->chunks[c].record })) {
            return;
        }
    }
}

/* --- fetching --------------------------------------------------------------------------------- */

enum shoal_err documents_fetch_text(const struct collection *c, const struct query_context *ctx,
                                    const struct point_id *head, struct slice *out,
                                    struct errbuf *why)
{
    struct query_records found;
    const struct shard_fetch what = { .attachment = true };
    const enum shoal_err rc = query_fetch(c, ctx, head, 1, &what, &found, why);
    const struct slice file = rc == SHOAL_OK && found.len > 0 ? found.records[0].payload : *out;
    if (file.len > 0 && memchr(file.data, '\0', file.len) == NULL && json_is_utf8(file)) {
        *out = file;
    }
    return rc;
}

enum shoal_err documents_read_lines(const struct collection *c, const struct query_context *ctx,
                                    const struct shard_record *first, uint32_t part,
                                    document_line_fn *each, void *arg, struct document_extent *out,
                                    struct errbuf *why)
{
    const struct shard_fetch what = { .with_payload = true };
    struct shard_record only = *first;
    struct query_records found = { .records = &only, .len = 1 };
    struct documents_head head = { .id = first->id, .version = first->version, .parts = 1 };
    struct joined_chunks j = { .arena = ctx->arena, .chunks_max = UINT64_MAX };
    struct slice file = { NULL, 0 };
    buf_init(&j.text, SIZE_MAX / 2);
    buf_init(&j.marks, SIZE_MAX / 2);
    enum shoal_err rc = documents_head_read(first->payload, ctx->arena, &head);
    const struct document_stamp stamp = documents_stamp(&head);
    *out = (struct document_extent){ head.parts, head.awaits_file };
    if (rc == SHOAL_OK && part > 0) {
        rc = documents_head_fetch_part(c, ctx, &head, part, &head, why);
    }
    if (rc == SHOAL_OK && (part > 0 || head.points_len > 1)) {
        rc = query_fetch(c, ctx, head.points, head.points_len, &what, &found, why);
        rc = rc == SHOAL_OK ? documents_confirm(c, ctx, stamp, &found, head.points_len, why) : rc;
    }
    rc = rc == SHOAL_OK ? join(&j, &found) : rc;
    out->awaits_original = out->awaits_original && j.has_lines;
    if (rc == SHOAL_OK && head.has_file && j.has_lines) {
        rc = documents_fetch_text(c, ctx, &first->id, &file, why);
    }
    if (rc == SHOAL_OK && file.len > 0) {
        out->parts = 1;
        give_original(&j, file, each, arg);
    } else if (rc == SHOAL_OK) {
        give_joined(&j, each, arg);
    }
    buf_release(&j.text);
    buf_release(&j.marks);
    return rc;
}
