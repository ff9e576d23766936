#include "rag/service/tools/tool_text.h"

#include "base/json/json_members.h"
#include "base/scan.h"
#include "base/utf8.h"
#include "rag/answer/answer.h"
#include "rag/answer/prompt.h"
#include "rag/compute/grep.h"
#include "rag/context/context.h"
#include "rag/ingest/documents_read.h"
#include "rag/retrieve/spans.h"
#include "rag/service/documents/browse.h"
#include "server/service/call.h"
#include "text/clean.h"
#include "text/hit_text.h"
#include "text/words.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>

#define NOTE_TOKENS 12 /* of a budget are kept for the line that tells what is left out */
#define REMARK_MAX 64
#define OUTLINE_ENTRIES 60
#define LABEL_WORDS_MAX 3
#define LABEL_BYTES_MAX 24

/* --- places ----------------------------------------------------------------------------------- */

/* An id with a control character could pose as further lines, so it is written as JSON. */
static void put_id(struct slice id, struct buf *out)
{
    for (size_t i = 0; i < id.len; i++) {
        if ((unsigned char)id.data[i] < ' ') {
            struct json_writer w;
            json_writer_init(&w, out);
            json_put_string(&w, id);
            return;
        }
    }
    buf_append_slice(out, id);
}

static void put_range(const char *label, uint64_t first, uint64_t last, struct buf *out)
{
    if (first > 0) {
        buf_printf(out, "%s%" PRIu64, label, first);
    }
    if (first > 0 && last > first) {
        buf_printf(out, "-%" PRIu64, last);
    }
}

static void put_places(struct place_range p, struct buf *out)
{
    put_range(" p", p.page, p.last_page, out);
    put_range(" L", p.line, p.last_line, out);
}

struct printed_passage {
    const struct passage *passage;
    struct buf *out;
};

static void put_head(void *arg, uint64_t line, uint64_t last_line, struct slice details)
{
    struct printed_passage *printed = arg;
    const struct passage *p = printed->passage;
    put_id(p->document, printed->out);
    put_range(" p", p->page, p->last_page, printed->out);
    put_range(" L", line, last_line, printed->out);
    if (p->line == 0 && p->end > 0) {
        buf_printf(printed->out, " @%" PRIu64 "-%" PRIu64, p->begin, p->end);
    }
    buf_append_slice(printed->out, details);
    for (struct text_lines l = lines_of(p->context); lines_next(&l);) {
        buf_printf(printed->out, "\n %.*s", (int)l.line.len, l.line.data);
    }
}

static void put_indented(void *arg, const struct hit_line *line)
{
    const struct printed_passage *printed = arg;
    buf_printf(printed->out, "\n %.*s", (int)line->text.len, line->text.data);
}

/* Writes hit.piece below the place of its passage. */
static void put_passage(const struct passage *p, struct hit_text hit, struct buf *out)
{
    struct printed_passage printed = { p, out };
    hit.section = p->section;
    hit.line = p->line;
    hit.is_ocr = p->is_ocr;
    if (hit_text_print(&hit, &(struct hit_layout){ put_head, put_indented, &printed }) !=
        SHOAL_OK) {
        out->failed = SHOAL_ENOMEM;
    }
}

static void put_next(const struct tool_text *t)
{
    struct json_value next;
    if (json_given(t->json, "next_offset", &next)) {
        buf_append_str(t->out, "[more: offset=");
        (void)json_print(next, t->out);
        buf_append_str(t->out, "]\n");
    }
}

/* --- search, grep and ask --------------------------------------------------------------------- */

static void put_hit(const struct piece *p, struct arena *scratch, struct buf *out)
{
    char remark[REMARK_MAX];
    (void)scratch;
    (void)snprintf(remark, sizeof(remark), " (%.2f%s)", (double)p->head.relevance,
                   p->is_cut ? ", excerpt" : "");
    put_passage(&p->head,
                (struct hit_text){ .blocks = p->blocks, .piece = p->text, .remark = remark }, out);
    buf_append_str(out, p->is_torn ? "…\n" : "\n");
}

void tool_text_hits(const struct tool_text *t)
{
    const struct passages_query *q = t->request;
    const struct passages *found = t->reply;
    struct context_text *c = arena_alloc(t->arena, sizeof(*c));
    if (c == NULL) {
        t->out->failed = SHOAL_ENOMEM;
        return;
    }
    buf_append_str(t->out, found->len == 0 ? "[nothing found]\n" : "");
    buf_append_str(t->out,
                   found->truncated ? "[the text was too long to be embedded whole]\n" : "");
    const uint64_t given = (uint64_t)fmin(json_f64_or(t->arguments, "max_tokens", 0), UINT32_MAX);
    const uint64_t used = NOTE_TOKENS + prompt_count_tokens(buf_slice(t->out));
    *c = (struct context_text){ t->call->part, &t->call->ctx,
                                q->filter,     q->text,
                                put_hit,       &t->call->why,
                                t->out,        .tokens_max = given > used ? given - used : 0 };
    const enum shoal_err rc = context_add_hits(
        c, found->list, found->len, q->is_unlimited ? CONTEXT_HITS_FIRST : q->limit, c->tokens_max);
    c->left_out += found->all_len - found->len;
    if (c->left_out > 0 || c->has_cut) {
        buf_printf(t->out, "[%zu more: raise max_tokens]\n", c->left_out + c->has_cut);
    }
    t->out->failed = rc != SHOAL_OK ? rc : t->out->failed;
}

static void put_line(const struct grep_line *l, struct buf *out)
{
    put_range("p", l->in.page, 0, out);
    buf_append_str(out, l->is_approximate ? "~" : "");
    put_range(l->in.page > 0 ? " L" : "", l->in.line, 0, out);
    if (l->in.page == 0 && l->in.line == 0) {
        buf_printf(out, "@%" PRIu64 "-%" PRIu64, l->in.begin, l->in.end);
    }
    buf_append_char(out, l->is_context ? '-' : ':');
    buf_append_str(out, l->is_cut_before ? "…" : "");
    buf_append_slice(out, l->text);
    buf_append_str(out, l->is_cut_after ? "…\n" : "\n");
}

void tool_text_lines(const struct tool_text *t)
{
    const struct grep_page *page = t->reply;
    for (const struct grep_line *l = page->lines; l < page->lines + page->len; l++) {
        if (l == page->lines || !passages_share_document(&l->in, &l[-1].in)) {
            put_id(l->in.document, t->out);
            buf_append_char(t->out, '\n');
        }
        if (!json_is_true(t->arguments, "first_only")) {
            put_line(l, t->out);
        }
    }
    if (page->len == 0) {
        buf_printf(t->out, "[no match in %" PRIu64 " documents%s]\n", page->documents,
                   json_is_true(t->arguments, "regex") ? "" : "; regex is off");
    }
    put_next(t);
}

static void put_citation(const struct tool_text *t, const struct passage *cited,
                         struct slice answer)
{
    struct passage p = *cited;
    struct hit_text hit = { .piece = p.quote, .said = answer, .remark = "" };
    if (passage_blocks(&p, t->arena, &hit.blocks) != SHOAL_OK ||
        spans_narrow(&p, &hit.piece, 1, t->arena) != SHOAL_OK) {
        t->out->failed = SHOAL_ENOMEM;
        return;
    }
    p.context = SLICE_LIT("");
    p.last_page = 0; /* The quote may end earlier. */
    put_passage(&p, hit, t->out);
}

void tool_text_answer(const struct tool_text *t)
{
    const struct answer *a = t->reply;
    const struct slice verdict = json_string_or(t->json, "verdict", "");
    buf_append_slice(t->out, a->text);
    for (size_t i = 0; a->is_bare && i < a->notes_len; i++) {
        buf_printf(t->out, "\n%.*s", (int)a->notes[i].len, a->notes[i].data);
    }
    buf_printf(t->out, "\n[%.*s, confidence %.2f", (int)verdict.len, verdict.data,
               (double)a->confidence);
    for (size_t i = 0; i < a->sentences_len && a->supported > 0; i++) {
        put_range("; unsupported: sentence ", a->sentences[i].supported ? 0 : i + 1, 0, t->out);
    }
    buf_append_char(t->out, ']');
    for (size_t i = 0; i < a->citations_len; i++) {
        if (!a->citations[i].is_uncited) {
            buf_printf(t->out, "\n[%" PRIu64 "] ", a->citations[i].number);
            put_citation(t, &a->citations[i], a->text);
        }
    }
    for (const struct passage *p = a->sources; p < a->sources + a->sources_len; p++) {
        if (answer_source_adds(a, p)) {
            buf_append_str(t->out, "\nsource: ");
            put_citation(t, p, a->text);
        }
    }
}

/* --- outline and read ------------------------------------------------------------------------- */

static size_t count_entries(const struct contents *c, uint32_t depth)
{
    size_t count = 0;
    for (size_t i = 0; i < c->len; i++) {
        count += (c->entries[i].level > 0 ? c->entries[i].level : DOCUMENT_LEVELS) <= depth;
    }
    return count;
}

/* Without a depth, a long outline loses its lowest levels. Tables count as the lowest headings. */
void tool_text_outline(const struct tool_text *t)
{
    const struct document_reading *r = t->reply;
    const struct contents *c = &r->outline;
    uint32_t depth = DOCUMENT_LEVELS;
    while (count_entries(c, depth) > OUTLINE_ENTRIES && count_entries(c, depth - 1) > 1) {
        depth--;
    }
    depth = (uint32_t)json_f64_or(t->arguments, "depth", depth);
    put_id(r->document, t->out);
    buf_printf(t->out, ", %" PRIu64 " bytes%s\n", r->range.end, c->len == 0 ? ", no headings" : "");
    for (size_t i = 0; i < c->len; i++) {
        const struct contents_entry *e = &c->entries[i];
        if ((e->level > 0 ? e->level : DOCUMENT_LEVELS) > depth) {
            continue;
        }
        buf_printf(t->out, "%*s", e->level > 0 ? (int)e->level - 1 : 0, "");
        clean_line(e->name, t->out);
        if (e->kind == BLOCK_TABLE) {
            buf_printf(t->out, " (table, %" PRIu64 " rows)", e->rows);
        }
        put_places(e->places, t->out);
        if (e->places.line == 0 && (e->places.page == 0 || e->name.len == 0)) {
            buf_printf(t->out, " @%" PRIu64 "-%" PRIu64, e->range.begin, e->range.end);
        }
        buf_append_char(t->out, '\n');
    }
    if (count_entries(c, depth) < c->len) {
        buf_printf(t->out, "[%zu more: depth over %" PRIu32 "]\n", c->len - count_entries(c, depth),
                   depth);
    }
    put_next(t);
}

void tool_text_reading(const struct tool_text *t)
{
    const struct document_reading *r = t->reply;
    put_id(r->document, t->out);
    put_places(r->places, t->out);
    buf_append_char(t->out, '\n');
    buf_append_slice(t->out, r->text);
    buf_append_str(t->out, line_ends_with_any(r->text, "\n") ? "" : "\n");
    if (r->next_line > 0) {
        buf_printf(t->out, "[more: line=%" PRIu32 "]\n", r->next_line);
    }
    put_next(t);
}

/* --- list and status -------------------------------------------------------------------------- */

void tool_text_label(struct slice name, struct arena *arena, struct buf *out)
{
    struct words words = { .len = 0 };
    size_t at = 0;
    if (words_of(slice_make(name.data, utf8_cut(name, LABEL_BYTES_MAX)), arena, &words) !=
        SHOAL_OK) {
        out->failed = SHOAL_ENOMEM;
    }
    buf_append_char(out, '"');
    for (size_t i = 0; i < words.len && i < LABEL_WORDS_MAX; at = words.list[i++].end) {
        const size_t begin = words.list[i].begin;
        if (begin > at && !line_has_only(slice_make(name.data + at, begin - at), "-_./")) {
            buf_append_char(out, '*');
            at = begin;
        }
        buf_append(out, name.data + at, words.list[i].end - at);
    }
    buf_append_str(out, at < name.len ? "*\"" : "\"");
}

static void put_size(uint64_t bytes, struct buf *out)
{
    const char *unit = "BKMGTPE";
    for (; bytes >= 10000; bytes = (bytes / 1000) + (bytes % 1000 >= 500)) {
        unit++;
    }
    buf_printf(out, "%" PRIu64 "%c", bytes, *unit);
}

static void put_groups(const char *title, const struct browsed_groups *g, struct arena *arena,
                       struct buf *out)
{
    for (size_t i = 0; i < g->len; i++) {
        buf_append_str(out, i == 0 ? title : ", ");
        tool_text_label(g->list[i].name, arena, out);
        buf_printf(out, " %" PRIu64, g->list[i].count);
    }
    put_range(", others: ", g->more, 0, out);
}

void tool_text_holdings(const struct browsed_page *p, struct arena *arena, struct buf *out)
{
    buf_printf(out, "%" PRIu64 " documents", p->total);
    put_range("; a sample of ", p->scanned < p->total ? p->scanned : 0, 0, out);
    if (p->root.len > 1) {
        buf_append_str(out, " in ");
        tool_text_label(slice_make(p->root.data, p->root.len - 1), arena, out);
    }
    buf_append_str(out, ": ");
    put_size(p->bytes, out);
    put_groups("; kinds ", &p->kinds, arena, out);
    put_groups("; folders ", &p->folders, arena, out);
    buf_append_str(out, ".\n");
}

void tool_text_list(const struct tool_text *t)
{
    const struct browsed_page *p = t->reply;
    const size_t date_len = strlen(
        json_has_string(t->arguments, "order", "date") ? "2000-01-01T00:00:00Z" : "2000-01-01");
    if (p->next > 0 || p->len == 0) {
        tool_text_holdings(p, t->arena, t->out);
    }
    for (const struct browsed_document *d = p->list; d < p->list + p->len; d++) {
        put_id(d->id, t->out);
        buf_append_char(t->out, '\t');
        put_size(d->size, t->out);
        buf_printf(t->out, " %.*s", (int)utf8_cut(d->date, date_len), d->date.data);
        put_range(" p", d->pages > 0, d->pages, t->out);
        buf_append_char(t->out, '\n');
    }
    put_next(t);
}

void tool_text_status(const struct tool_text *t)
{
    const struct browsed_page *p = t->reply;
    char note[BACKLOG_NOTE_MAX];
    tool_text_holdings(p, t->arena, t->out);
    buf_printf(t->out, "%s\n",
               backlog_note(&p->backlog, note) ? note : "No passage waits for its vector.");
    buf_printf(t->out, "sources: %s", source_state_type.words[p->sources.state]);
    put_range("; files to read: ", p->sources.unread, 0, t->out);
    put_range("; waiting for OCR: ", p->sources.scans, 0, t->out);
    put_range("; unreadable: ", p->sources.failed, 0, t->out);
}

/* --- tables and SQL --------------------------------------------------------------------------- */

static struct json_iter items_of(struct json_value v, const char *key)
{
    (void)json_get(v, key, &v);
    return json_iter(v);
}

/* Writes a member behind its label, unless it is missing. */
static void put_member(const char *label, struct json_value v, const char *key, struct buf *out)
{
    struct slice text;
    if (!json_given(v, key, &v)) {
        return;
    }
    buf_append_str(out, label);
    if (json_string(v, &text)) {
        put_id(text, out);
    } else {
        (void)json_print(v, out);
    }
}

static void put_items(const struct tool_text *t, const char *label, const char *key)
{
    struct json_value v;
    for (struct json_iter it = items_of(t->json, key); json_next(&it, NULL, &v);) {
        buf_append_str(t->out, label);
        (void)json_print(v, t->out);
        buf_append_char(t->out, '\n');
    }
}

static void put_table(struct json_value table, struct buf *out)
{
    struct json_iter sources = items_of(table, "sources");
    struct json_value v;
    put_member("", table, "name", out);
    put_member(": ", table, "rows", out);
    if (json_next(&sources, NULL, &v)) {
        put_member(" rows, ", v, "document", out);
        put_member(" p", v, "page", out);
    }
    put_range(", further sources: ", json_u64_or(table, "source_count", 1) - 1, 0, out);
    buf_append_str(out, json_is_true(table, "may_overlap") ? ", which may repeat rows" : "");
    buf_append_str(out, json_is_true(table, "unconfirmed") ? ", unconfirmed" : "");
    put_range(", rows of totals: ", json_u64_or(table, "total_rows", 0), 0, out);
    put_member(", copy of ", table, "copy_of", out);
    buf_append_char(out, '\n');
    for (struct json_iter it = items_of(table, "columns"); json_next(&it, NULL, &v);) {
        struct json_iter examples = items_of(v, "examples");
        put_member(" ", v, "name", out);
        if (!json_has_string(v, "type", "text")) {
            put_member(":", v, "type", out);
        }
        put_member(":", v, "unit", out);
        if (json_next(&examples, NULL, &v)) {
            buf_append_char(out, '=');
            (void)json_print(v, out);
        }
    }
    buf_append_char(out, '\n');
}

void tool_text_tables(const struct tool_text *t)
{
    struct json_value table;
    for (struct json_iter it = items_of(t->json, "tables"); json_next(&it, NULL, &table);) {
        put_table(table, t->out);
    }
    buf_append_str(t->out, t->out->len == 0 ? "[no tables]\n" : "");
    put_items(t, "warning: ", "warnings");
    put_next(t);
}

void tool_text_rows(const struct tool_text *t)
{
    put_member("", t->json, "columns", t->out);
    buf_append_char(t->out, '\n');
    put_items(t, "", "rows");
    put_items(t, "warning: ", "warnings");
    buf_append_str(t->out, json_is_true(t->json, "truncated") ? "[more rows: raise limit]\n" : "");
}
