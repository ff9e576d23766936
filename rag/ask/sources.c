#include "rag/ask/sources.h"

#include "base/scope.h"
#include "rag/answer/prompt.h"
#include "rag/answer/verify.h"
#include "rag/compute/grep.h"
#include "rag/ingest/documents_read.h"
#include "rag/retrieve/passage_metadata.h"
#include "rag/tables/table_basis.h"
#include "server/documents/payload.h"
#include "text/clean.h"

void sources_init(struct sources *s, const struct answer_run *run, struct errbuf *why)
{
    s->run = run;
    s->context.collection = run->collection;
    s->context.ctx = run->ctx;
    s->context.filter = run->request->filter;
    s->context.question = run->question;
    s->context.layout = piece_put;
    s->context.why = why;
    s->context.show_metadata = run->request->show_metadata;
}

/* Records that the answer has read the sources from `first` on. */
static void note_read(struct sources *s, size_t first)
{
    const struct passages *all = &s->context.passages;
    provenance_add_passages(&s->run->out->provenance, all->list + first, all->len - first,
                            s->run->ctx->arena);
}

static enum shoal_err add_piece(struct sources *s, const struct piece *p, bool is_doubtful)
{
    const size_t known = s->context.passages.len;
    TRY(context_add_piece(&s->context, p));
    note_read(s, known);
    if (known < s->context.passages.len) {
        s->is_doubtful[known] = is_doubtful;
    }
    return SHOAL_OK;
}

enum shoal_err sources_add_text(struct sources *s, struct passage p, bool is_doubtful)
{
    struct piece piece;
    TRY(piece_of_hit(&p, s->run->ctx->arena, &piece));
    piece.is_plain = true;
    return add_piece(s, &piece, is_doubtful);
}

/* Returns whether a source has the chunk. The model is told if that is one of the first `known`. */
static bool is_repeat(struct sources *s, const struct point_id *id, size_t known, size_t *told)
{
    const size_t number = context_number_of(&s->context, id);
    if (number > 0 && number <= known && number != *told) {
        (void)buf_printf(s->context.out, "See passage %zu above.\n\n", number);
        *told = number;
    }
    return number > 0;
}

enum shoal_err sources_add_hits(struct sources *s, const struct passage *hits, size_t len,
                                uint64_t wide_tokens)
{
    const size_t known = s->context.passages.len;
    const enum shoal_err rc = context_add_hits(&s->context, hits, len, len, wide_tokens);
    note_read(s, known);
    return rc;
}

/* --- results of tools ------------------------------------------------------------------------- */

static void put_remark(struct sources *s, const char *label, struct slice text)
{
    if (text.len > 0) {
        (void)buf_printf(s->context.out, "%s: ", label);
        clean_line(text, s->context.out);
        (void)buf_append_str(s->context.out, "\n\n");
    }
}

static enum shoal_err add_reading(struct sources *s, const struct document_reading *reading)
{
    struct arena *arena = s->run->ctx->arena;
    struct excerpt e = { .fragments = (struct fragment *)reading->window.fragments,
                         .records = (struct shard_record *)reading->records,
                         .len = reading->window.len,
                         .version = reading->version };
    const size_t known = s->context.passages.len;
    TRY(fragments_join(e.fragments, e.len, arena, &e.document));
    while (e.len > 0 && e.fragments[e.len - 1].begin >= reading->range.end) {
        e.len--;
    }
    for (size_t i = 0, told = 0, end = 1; i < e.len; i = end++) {
        if (e.fragments[i].end <= reading->range.begin ||
            is_repeat(s, &e.records[i].id, known, &told)) {
            continue;
        }
        while (end < e.len && context_number_of(&s->context, &e.records[end].id) == 0) {
            end++;
        }
        const struct query_hit point = { .id = e.records[i].id, .payload = e.records[i].payload };
        struct passage first;
        struct piece piece;
        bool is_passage = false;
        TRY(passage_read(s->run->collection, &point, arena, &first, &is_passage));
        TRY(piece_of_run(&first, &e, i, end, arena, &piece));
        TRY(add_piece(s, &piece, false));
    }
    put_remark(s, "next_offset", reading->next);
    return SHOAL_OK;
}

/* Grep holds only a document's first chunk to the filter, and an answer holds each. */
static enum shoal_err add_lines(struct sources *s, const struct grep_page *page)
{
    const struct answer_run *a = s->run;
    const struct open_document d = { a->collection, a->ctx, .filter = a->request->filter };
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; i < page->len && rc == SHOAL_OK; i++) {
        struct passage p = page->lines[i].in;
        struct query_records allowed = { .len = 1 };
        if (d.filter != NULL) {
            rc = documents_fetch(&d, &p.id, 1, (struct shard_fetch){ 0 }, &allowed, s->context.why);
        }
        p.text = page->lines[i].text;
        p.blocks.len = p.spans.len = p.context.len = 0;
        if (rc == SHOAL_OK && allowed.len > 0 && p.text.len > 0) {
            rc = sources_add_text(s, p, false);
        }
    }
    put_remark(s, "next_offset", page->next);
    return rc;
}

/* Makes a line of each row, in the form of a stored table's rows. */
static enum shoal_err write_rows(const struct sql_result *r, struct arena *arena, struct slice *out)
{
    SCOPED(json_free) struct json_doc *columns = NULL;
    SCOPED(json_free) struct json_doc *rows = NULL;
    struct json_value row;
    TRY(json_parse(r->columns, &columns, NULL));
    TRY(json_parse(r->rows, &rows, NULL));
    struct buf lines = buf_make(arena->max);
    for (struct json_iter it = json_iter(json_root(rows)); json_next(&it, NULL, &row);) {
        struct json_iter sides[] = { json_iter(json_root(columns)), json_iter(row) };
        struct json_value v;
        struct slice text;
        (void)buf_append(&lines, "\n", lines.len > 0);
        for (size_t i = 0; json_next(&sides[i % 2], NULL, &v); i++) {
            (void)buf_append_str(&lines, i == 0 ? "" : i % 2 == 0 ? " | " : ": ");
            (void)(json_string(v, &text) ? buf_append_slice(&lines, text) : json_print(v, &lines));
        }
    }
    return buf_keep(&lines, arena, out);
}

enum shoal_err sources_add_rows(struct sources *s, const struct sql_result *r,
                                struct table_basis basis)
{
    struct passage p = { .title = SLICE_LIT("Result of an SQL query") };
    provenance_merge(&s->run->out->provenance, &r->provenance, s->run->ctx->arena);
    TRY(write_rows(r, s->run->ctx->arena, &p.text));
    if (!slice_is(r->warnings, "[]")) {
        put_remark(s, "Warnings", r->warnings);
    }
    s->has_unconfirmed |= r->is_unconfirmed;
    s->has_mixed_units |= r->has_mixed_units;
    if (r->is_truncated) {
        put_remark(s, "Warning", SLICE_LIT("The query has more rows than these."));
    }
    if (r->source.len == 0 || p.text.len == 0) {
        put_remark(s, "From no table", prompt_fit_tokens(p.text, s->context.tokens_max));
        return SHOAL_OK;
    }
    const struct stored_table *table = r->source.tables;
    p.document = p.place = table->document;
    p.tenant = table->tenant;
    p.id = table->pieces->chunks[table->pieces->piece.chunk];
    p.page = table->whole.page;
    p.line = table->whole.line;
    p.version = table->stamp.record_version;
    p.digest.tables = basis;
    const struct shard_fetch what = { .with_payload = true };
    struct query_records chunk;
    SCOPED(json_free) struct json_doc *payload = NULL;
    TRY(query_fetch(s->run->collection, s->run->ctx, &p.id, 1, &what, &chunk, s->context.why));
    TRY(payload_parse(chunk.len > 0 ? chunk.records->payload : SLICE_LIT(""), &payload));
    TRY(passage_keep_metadata(json_root(payload), s->run->ctx->arena, &p));
    return sources_add_text(s, p, true);
}

static enum shoal_err add_query(struct sources *s, const struct sql_result *r)
{
    const struct table_scope scope = { s->run->collection, s->run->ctx, .filter = NULL };
    struct table_basis basis = { .reach = REACH_NO_TABLE };
    if (r->source.len > 0) {
        TRY(table_basis_make(&scope, &r->source, r->listed,
                             r->is_join ? REACH_ALL_TABLES : REACH_FAMILY, &basis, s->context.why));
    }
    return sources_add_rows(s, r, basis);
}

static enum shoal_err add_found(struct sources *s, const struct passages *found)
{
    const size_t known = s->context.passages.len;
    for (size_t i = 0, told = 0; i < found->len; i++) {
        (void)is_repeat(s, &found->list[i].id, known, &told);
    }
    return sources_add_hits(s, found->list, found->len, s->context.tokens_max);
}

enum shoal_err sources_add_result(struct sources *s, const struct tool_call *call,
                                  const struct tool_result *result)
{
    put_remark(s, "Warning", slice_from_str(result->warning));
    switch (result->evidence) {
    case EVIDENCE_PASSAGES: return add_found(s, result->reply);
    case EVIDENCE_GREP_PAGE: return add_lines(s, result->reply);
    case EVIDENCE_READING: return add_reading(s, result->reply);
    case EVIDENCE_SQL_RESULT: return add_query(s, result->reply);
    default:
        return sources_add_text(s, (struct passage){ .title = call->name, .text = result->json },
                                true);
    }
}

/* --- citations -------------------------------------------------------------------------------- */

size_t sources_mark_cited(struct sources *s)
{
    const struct answer *out = s->run->out;
    const struct slice text = buf_slice(&s->run->text);
    struct passage *list = s->context.passages.list;
    size_t len = s->context.passages.len;
    uint64_t cited = verify_read_marks(text, s->run->is_json ? 0 : len, NULL);
    for (size_t i = 0; i < out->sentences_len; i++) {
        cited |= out->sentences[i].cited;
    }
    for (size_t i = 0; i < len; i++) {
        list[i].is_uncited = (cited >> i & 1) == 0;
    }
    for (const struct answer_sentence *said = out->sentences;
         said < out->sentences + out->sentences_len; said++) {
        struct passage *p = &list[said->citation];
        p->is_uncited = false;
        p->quote = p->quote.len > 0 ? p->quote : said->quote;
    }
    while (len > 0 && list[len - 1].is_uncited) {
        len--;
    }
    return len;
}
