#include "server/rag/compute/compute.h"

#include "base/scan.h"
#include "server/rag/calibration_tables.h"
#include "server/rag/compute/citing.h"
#include "server/rag/compute/model_query.h"
#include "server/rag/compute/table_source.h"
#include "server/rag/compute/table_wording.h"

#include <math.h>

#define SOURCES_MAX 5 /* the first passages with rows, whose tables are asked */
#define CANDIDATES_MAX 12
#define RIVALS_MAX 3 /* answers that are shown side by side */
#define MARKS_MAX 4  /* citations behind one calculation */
#define TEXT_BYTES_MAX (1u << 20)
#define PROSE_BYTES_MAX \
    (16u << 10) /* A longer source is a sheet, whose rows need not be scanned. */

struct table_candidate {
    const struct table_source *source;
    struct table table;
    struct table_answer answer;
    float confidence; /* that of the answer, by the rank of its document */
};

struct table_search {
    const struct compute_request *request;
    struct arena *arena;
    struct passages *found;
    struct question_terms terms;
    struct table_source sources[SOURCES_MAX];
    size_t sources_len;
    struct table_candidate *candidates[CANDIDATES_MAX]; /* in the order of the passages */
    size_t len;
    struct errbuf *why;
};

/* --- asking the tables ---------------------------------------------------------------------- */

static enum shoal_err read_context(const struct table_search *s, const struct table_source *source,
                                   struct table_context *out)
{
    const struct passage *p = &source->passage;
    struct buf text;
    struct slice own;
    buf_init(&text, s->arena->max);
    (void)buf_printf(&text, "%.*s\n%.*s\n%.*s\n", (int)p->document.len, p->document.data,
                     (int)p->title.len, p->title.data, (int)p->section.len, p->section.data);
    (void)buf_append_slice(&text, p->context);
    const enum shoal_err rc = buf_keep(&text, s->arena, &out->place);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const bool is_short = source->text.len <= PROSE_BYTES_MAX;
    buf_init(&text, s->arena->max);
    (void)buf_append_slice(&text, is_short ? source->text : SLICE_LIT(""));
    for (size_t i = 0; i < s->found->len; i++) {
        const struct passage *other = &s->found->list[i];
        if (passages_share_document(other, p) &&
            !(is_short && table_source_has(source, other, &own))) {
            (void)buf_append_str(&text, "\n\n");
            (void)buf_append_slice(&text, other->text);
        }
    }
    return buf_keep(&text, s->arena, &out->prose);
}

static bool is_among_passages(const struct table_search *s, const struct table_source *source,
                              struct slice rows)
{
    for (size_t i = 0; i < s->found->len; i++) {
        struct slice own;
        if (table_source_has(source, &s->found->list[i], &own) && own.data < rows.data + rows.len &&
            rows.data < own.data + own.len) {
            return true;
        }
    }
    return false;
}

/* Adds a candidate for each table of the source that a passage shows a part of. */
static enum shoal_err ask_tables(struct table_search *s, const struct table_source *source)
{
    struct table_context context;
    struct table_extent extent;
    const bool is_first = passages_share_document(&source->passage, &s->found->list[0]);
    enum shoal_err rc = read_context(s, source, &context);
    for (size_t at = 0;
         rc == SHOAL_OK && s->len < CANDIDATES_MAX && table_find(source->text, at, &extent);) {
        at = (size_t)(extent.rows.data - source->text.data) + extent.rows.len;
        if (!is_among_passages(s, source, extent.rows)) {
            continue;
        }
        struct table_candidate *c = arena_array(s->arena, 1, sizeof(*c));
        rc = c == NULL ? SHOAL_ENOMEM : table_read(&extent, s->arena, &c->table);
        rc = rc != SHOAL_OK ? rc
                            : table_answer_find(&c->table, &s->terms, &context, &c->answer, s->why);
        if (rc == SHOAL_OK) {
            c->source = source;
            c->confidence = c->answer.confidence *
                            (is_first ? 1 : calibration_tables.choice.other_document_factor);
            s->candidates[s->len++] = c;
        }
    }
    return rc;
}

/* Asks the rows of the passage first. Only if they have to do with the question are the others
 * fetched. Of a table that is too large, the answer from the passage's rows is kept. */
static enum shoal_err ask_passage(struct table_search *s, const struct passage *p)
{
    struct table_source *source = &s->sources[s->sources_len++];
    const size_t before = s->len;
    bool is_worth = false;
    enum shoal_err rc = table_source_of(p, s->arena, source);
    rc = rc != SHOAL_OK ? rc : ask_tables(s, source);
    for (size_t i = before; i < s->len; i++) {
        const struct table_answer *a = &s->candidates[i]->answer;
        is_worth = is_worth || a->is_linked || a->confidence >= calibration.fitted.answer_min;
    }
    s->len = before;
    if (rc != SHOAL_OK || !is_worth) {
        return rc == SHOAL_ETOOBIG ? SHOAL_OK : rc;
    }
    rc = table_source_fetch(s->request, p, source, s->why);
    rc = rc != SHOAL_OK ? rc : ask_tables(s, source);
    if (rc != SHOAL_ETOOBIG) {
        return rc;
    }
    s->len = before;
    err_clear(s->why);
    rc = table_source_of(p, s->arena, source);
    source->state = SOURCE_TOO_LARGE;
    return rc != SHOAL_OK ? rc : ask_tables(s, source);
}

static enum shoal_err ask_passages(struct table_search *s)
{
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; i < s->found->len && s->sources_len < SOURCES_MAX && rc == SHOAL_OK; i++) {
        const struct passage *p = &s->found->list[i];
        struct slice own;
        bool is_new = table_is_in(p->text);
        for (size_t k = 0; k < s->sources_len && is_new; k++) {
            is_new = !table_source_has(&s->sources[k], p, &own);
        }
        rc = is_new ? ask_passage(s, p) : SHOAL_OK;
    }
    return rc;
}

/* --- the answer ----------------------------------------------------------------------------- */

struct answer_texts {
    struct buf text, quote, query;
};

/* Cites the passages of some rows, and returns how many different numbers it has put in `marks`. */
static size_t cite_rows(struct table_search *s, const struct table_candidate *c,
                        const struct worded_source *rows, size_t len, size_t marks[MARKS_MAX],
                        struct computation *out)
{
    size_t marks_len = 0;
    for (size_t i = 0; i < len && marks_len < MARKS_MAX; i++) {
        const struct slice line = c->table.lines[rows[i].row];
        const struct passage p = table_source_passage(c->source, line);
        const char *in_chunk = memmem(p.text.data, p.text.len, line.data, line.len);
        marks[marks_len] = compute__cite(
            s->found, out, &p, in_chunk == NULL ? p.text : slice_make(in_chunk, line.len));
        size_t first = 0;
        while (marks[first] != marks[marks_len]) {
            first++;
        }
        marks_len += first == marks_len && marks[first] > 0;
    }
    return marks_len;
}

static enum shoal_err quote_rows(const struct table_search *s, const struct table *t,
                                 const struct worded_source *rows, size_t len, struct slice *out)
{
    struct buf quote;
    buf_init(&quote, s->arena->max);
    for (size_t i = 0; i < len; i++) {
        if (i == 0 || rows[i].row != rows[i - 1].row) {
            (void)buf_append_str(&quote, i > 0 ? "\n" : "");
            (void)buf_append_slice(&quote, t->lines[rows[i].row]);
        }
    }
    return buf_keep(&quote, s->arena, out);
}

static enum shoal_err put_cited(struct table_search *s, const struct table_candidate *c,
                                const struct table_wording *w, struct answer_texts *t,
                                struct computation *out)
{
    enum shoal_err rc = SHOAL_OK;
    size_t said = 0;
    for (size_t i = 0, len = 0; i < w->sources_len && rc == SHOAL_OK; i += len) {
        const struct worded_source *rows = &w->sources[i];
        size_t marks[MARKS_MAX] = { 0 };
        struct slice quote = { NULL, 0 };
        for (len = 1; i + len < w->sources_len && rows[len].end == rows->end;) {
            len++;
        }
        const size_t begin = t->text.len + rows->begin - said;
        const size_t marks_len = cite_rows(s, c, rows, len, marks, out);
        rc = quote_rows(s, &c->table, rows, len, &quote);
        (void)buf_append_slice(&t->text, buf_part(&w->text, said, rows->end - said));
        compute__add_sentence(out, &t->text, begin, marks[0], quote);
        for (size_t k = 0; k < marks_len; k++) {
            (void)buf_printf(&t->text, k == 0 ? " [%zu]" : "[%zu]", marks[k]);
        }
        (void)buf_append_str(&t->quote, t->quote.len > 0 ? "\n" : "");
        (void)buf_append_slice(&t->quote, quote);
        said = rows->end;
    }
    (void)buf_append_slice(&t->text, buf_part(&w->text, said, w->text.len - said));
    return rc;
}

static enum shoal_err put_candidate(struct table_search *s, const struct table_candidate *c,
                                    const struct table_wording *w, struct answer_texts *t,
                                    struct computation *out)
{
    (void)buf_append_str(&t->query, t->query.len > 0 ? "; " : "");
    table_wording_put_query(&c->table, &c->answer.query, &t->query);
    const enum source_state state = c->answer.names_rows ? SOURCE_WHOLE : c->source->state;
    if (state != SOURCE_WHOLE) {
        out->confidence = fminf(out->confidence, calibration_unverified_max());
    }
    if (state == SOURCE_TOO_LARGE) {
        const struct passage *p = &c->source->passage;
        const size_t begin = t->text.len;
        const size_t number = compute__cite(s->found, out, p, p->text);
        (void)buf_printf(&t->text,
                         "The table is too large to calculate with: it has more than %d MiB of "
                         "text, %d cells or %d columns. Split it into several files.",
                         TABLE_SOURCE_MIB_MAX, TABLE_CELLS_MAX,
                         TABLE_COLUMNS_MAX - TABLE_LABEL - 1);
        compute__add_sentence(out, &t->text, begin, number, p->text);
        return buf_printf(&t->text, " [%zu]", number);
    }
    const enum shoal_err rc = put_cited(s, c, w, t, out);
    table_wording_put_left_out(&s->terms, c->answer.left_out, &t->text);
    table_wording_put_mended(&c->table, &c->answer.query, &s->terms, c->answer.mended, &t->text);
    if (state == SOURCE_PARTIAL) {
        (void)buf_printf(&t->text,
                         "\n(Only %zu rows of the table could be read; it may have more.)",
                         c->table.rows_len);
    }
    return rc;
}

/* A table of which the question names nothing answers as well only if it has the same columns. */
static bool is_rival(const struct table_candidate *best, const struct table_candidate *c)
{
    bool is_alike = c->table.columns_len == best->table.columns_len;
    for (size_t i = 0; is_alike && i < c->table.columns_len; i++) {
        is_alike = slice_equal(c->table.columns[i].name, best->table.columns[i].name);
    }
    return c->answer.confidence >=
               best->answer.confidence - calibration_tables.choice.rival_margin &&
           (c->answer.is_linked || is_alike);
}

/* Two tables may come to one number by other rows, or under other names. */
static bool have_equal_results(const struct table_answer *a, const struct table_answer *b)
{
    const struct table_answer *const both[] = { a, b };
    for (size_t i = 0; i < 2; i++) {
        const struct table_query *q = &both[i]->query;
        const struct selected *first = &both[i]->result.first;
        if (q->group_by != TABLE_NONE || q->order != ORDER_AS_WRITTEN ||
            (q->aggregate == AGGREGATE_NONE && (first->cells != 1 || first->numbers != 1))) {
            return false;
        }
    }
    return a->result.first.value == b->result.first.value &&
           a->result.second.value == b->result.second.value;
}

/* Tables that answer equally well, but differently, are shown under their names. */
static enum shoal_err put_answers(struct table_search *s, const struct table_candidate *best,
                                  struct answer_texts *t, struct computation *out)
{
    struct table_wording *wordings = arena_array(s->arena, CANDIDATES_MAX, sizeof(*wordings));
    const struct table_candidate *chosen[CANDIDATES_MAX];
    enum shoal_err rc = wordings == NULL ? SHOAL_ENOMEM : SHOAL_OK;
    size_t len = 0;
    for (size_t i = 0; i < s->len && rc == SHOAL_OK; i++) {
        const struct table_candidate *c = s->candidates[i];
        bool is_new = is_rival(best, c);
        if (!is_new) {
            continue;
        }
        buf_init(&wordings[len].text, TEXT_BYTES_MAX);
        table_wording_put(&c->table, &c->answer.query, &c->answer.result, s->terms.language,
                          &wordings[len]);
        rc = wordings[len].text.failed;
        for (size_t k = 0; k < len; k++) {
            is_new = is_new &&
                     !slice_equal(buf_slice(&wordings[k].text), buf_slice(&wordings[len].text));
        }
        if (is_new) {
            out->is_conflict |= len > 0 && !have_equal_results(&chosen[0]->answer, &c->answer);
            chosen[len++] = c;
        } else {
            buf_release(&wordings[len].text);
        }
    }
    for (size_t i = 0; i < len; i++) {
        const struct passage *p = &chosen[i]->source->passage;
        if (len > 1 && i < RIVALS_MAX) {
            (void)buf_printf(&t->text, "%s%.*s%s%.*s:\n", i == 0 ? "" : "\n\n",
                             (int)p->document.len, p->document.data, p->section.len > 0 ? ", " : "",
                             (int)p->section.len, p->section.data);
        }
        if (rc == SHOAL_OK && i < RIVALS_MAX) {
            rc = put_candidate(s, chosen[i], &wordings[i], t, out);
        }
        buf_release(&wordings[i].text);
    }
    (void)buf_append_str(&t->text,
                         len > RIVALS_MAX ? "\n\n(Further tables answer differently.)" : "");
    return rc;
}

static enum shoal_err put_computation(struct table_search *s, const struct table_candidate *best,
                                      struct computation *out)
{
    struct answer_texts t;
    buf_init(&t.text, TEXT_BYTES_MAX);
    buf_init(&t.quote, s->arena->max);
    buf_init(&t.query, TEXT_BYTES_MAX);
    out->confidence = best->confidence;
    const enum shoal_err put = put_answers(s, best, &t, out);
    const enum shoal_err text = buf_keep(&t.text, s->arena, &out->text);
    const enum shoal_err quote = buf_keep(&t.quote, s->arena, &out->quote);
    const enum shoal_err query = buf_keep(&t.query, s->arena, &out->query);
    return put != SHOAL_OK ? put : text != SHOAL_OK ? text : quote != SHOAL_OK ? quote : query;
}

/* The doubts come first, because a trace cuts a long query short. */
static enum shoal_err put_dropped(const struct table_search *s, const struct table_candidate *best,
                                  struct computation *out)
{
    struct buf text;
    buf_init(&text, TEXT_BYTES_MAX);
    (void)buf_printf(&text, "no answer, with confidence %.2f (", (double)best->confidence);
    doubts_put(&best->answer.doubts, &text);
    (void)buf_append_str(&text, "): ");
    table_wording_put_query(&best->table, &best->answer.query, &text);
    return buf_keep(&text, s->arena, &out->dropped);
}

static struct table_candidate *find_best(const struct table_search *s)
{
    struct table_candidate *best = NULL;
    for (size_t i = 0; i < s->len; i++) {
        struct table_candidate *c = s->candidates[i];
        if ((c->answer.is_linked || c->confidence > 0) &&
            (best == NULL || c->confidence > best->confidence)) {
            best = c;
        }
    }
    return best;
}

enum shoal_err compute_answer(const struct compute_request *r, struct passages *found,
                              struct computation *out, struct errbuf *why)
{
    bool has_rows = false;
    *out = (struct computation){ .confidence = 0 };
    for (size_t i = 0; i < found->len && !has_rows; i++) {
        has_rows = table_is_in(found->list[i].text);
    }
    struct table_search *s = has_rows ? arena_array(r->ctx->arena, 1, sizeof(*s)) : NULL;
    if (s == NULL) {
        return has_rows ? SHOAL_ENOMEM : SHOAL_OK;
    }
    *s = (struct table_search){ .request = r, .arena = r->ctx->arena, .found = found, .why = why };
    if (!terms_read(r->question, &s->terms) || s->terms.is_yes_no) {
        return SHOAL_OK;
    }
    enum shoal_err rc = ask_passages(s);
    struct table_candidate *best = find_best(s);
    if (rc != SHOAL_OK || best == NULL) {
        return rc;
    }
    /* No model can add to an answer that only its cap keeps from being verified. */
    if (best->confidence < calibration_unverified_max() && r->may_generate &&
        best->answer.is_linked &&
        passages_share_document(&best->source->passage, &found->list[0])) {
        rc = model_query_answer(r, &best->table, &s->terms, &best->answer, why);
        best->confidence = best->answer.confidence;
    }
    if (rc != SHOAL_OK || best->confidence == 0) {
        return rc;
    }
    return best->confidence < calibration.fitted.answer_min ? put_dropped(s, best, out)
                                                            : put_computation(s, best, out);
}
