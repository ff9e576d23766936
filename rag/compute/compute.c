#include "rag/compute/compute.h"

#include "base/scan.h"
#include "base/scope.h"
#include "rag/calibration_tables.h"
#include "rag/compute/citing.h"
#include "rag/compute/table_choice.h"
#include "rag/compute/table_wording.h"
#include "rag/tables/sql_schema.h"

#include <math.h>

#define RIVALS_MAX 3 /* answers that are shown side by side */
#define MARKS_MAX 4  /* citations behind one calculation */
#define TEXT_BYTES_MAX (1u << 20)

struct answer_texts {
    struct buf text, quote, query;
};

static enum shoal_err quote_rows(const struct table_search *s, const struct table *t,
                                 const struct worded_source *rows, size_t len, struct slice *out)
{
    struct buf quote;
    buf_init(&quote, s->arena->max);
    for (size_t i = 0; i < len; i++) {
        if (i == 0 || rows[i].row != rows[i - 1].row) {
            (void)buf_append_str(&quote, i > 0 ? "\n" : "");
            table_put_line(t, rows[i].row, &quote);
        }
    }
    return buf_keep(&quote, s->arena, out);
}

/* Cites the passages of some rows, and puts their different numbers in `marks`, which is zeroed. */
static enum shoal_err cite_rows(struct table_search *s, const struct table_candidate *c,
                                const struct table_basis *basis, const struct worded_source *rows,
                                size_t len, size_t marks[MARKS_MAX], struct computation *out)
{
    size_t marks_len = 0;
    for (size_t i = 0; i < len && marks_len < MARKS_MAX; i++) {
        struct slice line;
        struct passage p;
        TRY(quote_rows(s, &c->table, &rows[i], 1, &line));
        TRY(table_choice_passage(s, c, rows[i].row, &p));
        const char *in_chunk = memmem(p.text.data, p.text.len, line.data, line.len);
        const size_t mark = compute__cite(
            s->found, out, &p, in_chunk == NULL ? p.text : slice_make(in_chunk, line.len));
        if (mark > 0) {
            s->found->list[mark - 1].digest.tables = *basis;
        }
        size_t at = 0;
        while (at < marks_len && marks[at] != mark) {
            at++;
        }
        marks[at] = mark;
        marks_len += at == marks_len && mark > 0;
    }
    return SHOAL_OK;
}

static enum shoal_err put_cited(struct table_search *s, const struct table_candidate *c,
                                const struct table_wording *w, struct answer_texts *t,
                                struct computation *out)
{
    struct table_basis basis;
    enum shoal_err rc = table_choice_basis(s, c, &basis);
    size_t said = 0;
    for (size_t i = 0, len = 0; i < w->sources_len && rc == SHOAL_OK; i += len) {
        const struct worded_source *rows = &w->sources[i];
        size_t marks[MARKS_MAX] = { 0 };
        struct slice quote = { NULL, 0 };
        for (len = 1; i + len < w->sources_len && rows[len].end == rows->end;) {
            len++;
        }
        const size_t begin = t->text.len + rows->begin - said;
        rc = cite_rows(s, c, &basis, rows, len, marks, out);
        if (rc != SHOAL_OK) {
            return rc;
        }
        rc = quote_rows(s, &c->table, rows, len, &quote);
        (void)buf_append_slice(&t->text, buf_part(&w->text, said, rows->end - said));
        compute__add_sentence(out, &t->text, begin, marks[0], quote);
        for (size_t k = 0; k < MARKS_MAX && marks[k] > 0; k++) {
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
    table_list_add_provenance(c->series.tables, c->series.len, s->arena, s->request->provenance);
    const enum source_state state = c->answer.names_rows ? SOURCE_WHOLE : c->state;
    if (state != SOURCE_WHOLE) {
        out->confidence = fminf(out->confidence, calibration_unverified_max());
    }
    if (state == SOURCE_TOO_LARGE) {
        const struct passage *p = &c->passage;
        const size_t begin = t->text.len;
        const size_t number = compute__cite(s->found, out, p, p->text);
        (void)buf_append_str(&t->text, "The table is too large to calculate with: " TABLE_LIMITS
                                       ". Split it into several files.");
        compute__add_sentence(out, &t->text, begin, number, p->text);
        return buf_printf(&t->text, " [%zu]", number);
    }
    const size_t first = out->sentences_len;
    enum shoal_err rc = put_cited(s, c, w, t, out);
    if (rc == SHOAL_OK && first < out->sentences_len) {
        rc = cited_cells_find(c, s->arena, &out->sentences[first].cells);
    }
    table_wording_put_notes(&c->table, &c->answer, &s->terms, &t->text);
    if (state == SOURCE_PARTIAL) {
        (void)buf_printf(&t->text,
                         "\n(Only %zu rows of the table could be read; it may have more.)",
                         c->table.rows_len);
    } else if (state == SOURCE_ONE_OF_SEVERAL) {
        (void)buf_printf(&t->text, "\n(This is one table of %.*s; others have the same columns.)",
                         (int)c->passage.document.len, c->passage.document.data);
    }
    if (c->series.len > 1 && !c->answer.names_rows) {
        (void)buf_printf(&t->text, "\n(From %zu tables, %s to %s%s.)", c->series.len,
                         c->series.tables[0].name, c->series.tables[c->series.len - 1].name,
                         state == SOURCE_MAY_OVERLAP ? ", which may repeat each other's rows" : "");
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
        const struct passage *p = &chosen[i]->passage;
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

/* A query adds something if the question calculates, or if the first hit lacks some of the rows.
 * The rows of a report are different things, which a model had better read. Only the planner's
 * answer would tell that a table is not all there. */
static bool wants_query(const struct table_search *s, const struct table_candidate *c)
{
    const struct table_answer *a = &c->answer;
    if (c->confidence >= calibration.fitted.verified_min || !a->is_linked || c->series.len == 0 ||
        c->table.is_report || (c->state != SOURCE_WHOLE && c->state != SOURCE_MAY_OVERLAP) ||
        point_id_compare(&c->passage.id, &s->found->list[0].id) != 0) {
        return false;
    }
    const struct table_piece *whole = &c->series.tables[0].whole;
    const bool is_shown = c->series.len == 1 && whole->begin >= c->passage.begin &&
                          whole->end <= c->passage.end;
    return !is_shown || a->needs_calculation || table_query_calculates(&a->query);
}

static enum shoal_err describe_unsolved(const struct table_search *s,
                                        const struct table_candidate *c, struct unsolved_table *out)
{
    const term_set rest = c->answer.left_over | c->answer.left_out;
    if (rest != 0) {
        const struct word_token *t = &s->terms.tokens[terms_first(rest)];
        out->word = slice_make(s->terms.text.data + t->begin, t->end - t->begin);
    }
    out->series = c->series;
    TRY(table_choice_basis(s, c, &out->basis));
    return sql_schema_of(c->series.name, &c->table, s->request->question, s->arena, &out->schema);
}

static enum shoal_err answer_from_tables(struct table_search *s, struct computation *out)
{
    const enum shoal_err rc = table_choice_ask(s);
    struct table_candidate *best = find_best(s);
    if (rc != SHOAL_OK || best == NULL) {
        return rc;
    }
    out->needs_calculation = best->is_first && best->answer.needs_calculation;
    if (wants_query(s, best)) {
        TRY(describe_unsolved(s, best, &out->unsolved));
    }
    if (best->confidence == 0) {
        return rc;
    }
    return best->confidence < calibration.fitted.answer_min ? put_dropped(s, best, out)
                                                            : put_computation(s, best, out);
}

enum shoal_err compute_answer(const struct compute_request *r, struct passages *found,
                              struct computation *out, struct errbuf *why)
{
    struct table_search s = { .request = r, .arena = r->ctx->arena, .found = found, .why = why };
    *out = (struct computation){ .confidence = 0 };
    if (!terms_read(r->question, &s.terms) || s.terms.is_yes_no) {
        return SHOAL_OK;
    }
    s.terms.earlier = r->earlier;
    const enum shoal_err rc = answer_from_tables(&s, out);
    table_choice_release(&s);
    return rc;
}
