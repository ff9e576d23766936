#include "rag/compute/table_choice.h"

#include "rag/calibration_tables.h"
#include "rag/compute/table_types.h"
#include "rag/parts.h"
#include "rag/retrieve/passage_metadata.h"
#include "rag/tables/sql_name.h"
#include "rag/tables/table_basis.h"
#include "server/gateway/gateway_config.h"
#include "text/table_block.h"

#define SOURCES_MAX 5 /* the first passages with rows, whose tables are asked */

static void drop_from(struct table_search *s, size_t len)
{
    while (s->len > len) {
        table_unref(s->candidates[--s->len]->loaded);
    }
}

void table_choice_release(struct table_search *s)
{
    drop_from(s, 0);
}

/* --- asking a table --------------------------------------------------------------------------- */

/* What stands around one table of a series says nothing of the others. */
static enum shoal_err read_context(const struct table_search *s, struct table_candidate *c,
                                   struct table_context *out)
{
    const struct passage *p = &c->passage;
    struct buf text;
    if (c->series.len > 1) {
        *out = (struct table_context){ slice_from_str(c->series.tables->stem), SLICE_LIT("") };
        c->table.caption.len = c->table.has_other_captions ? 0 : c->table.caption.len;
        return SHOAL_OK;
    }
    buf_init(&text, s->arena->max);
    (void)buf_printf(&text, "%.*s\n%.*s\n%.*s\n", (int)p->document.len, p->document.data,
                     (int)p->title.len, p->title.data, (int)p->section.len, p->section.data);
    (void)buf_append_slice(&text, p->context);
    for (size_t i = 0; i < s->terms.len && c->series.len == 1; i++) {
        const unsigned month = date_month(token_slice(&s->terms.tokens[i]));
        if (month != 0 && month == c->series.tables->period.month) { /* as in "sales-2025-02" */
            (void)buf_printf(&text, "\n%s", s->terms.tokens[i].text);
        }
    }
    TRY(buf_keep(&text, s->arena, &out->place));
    buf_init(&text, s->arena->max);
    (void)buf_append_slice(&text, c->loaded != NULL ? c->loaded->prose : SLICE_LIT(""));
    for (size_t i = 0; i < s->found->len; i++) {
        const struct document *d = &s->blocks[i];
        if (passages_share_document(&s->found->list[i], p)) {
            table_put_prose(d, (struct block_range){ 0, d->blocks_len }, &text);
        }
    }
    return buf_keep(&text, s->arena, &out->prose);
}

/* Adds a copy of the candidate with its answer, unless it has no rows. It takes the reference. */
static enum shoal_err add_candidate(struct table_search *s, const struct table_candidate *from)
{
    const size_t columns_bytes = from->table.columns_len * sizeof(struct typed_column);
    struct table_candidate *c = arena_alloc(s->arena, sizeof(*c));
    void *columns = arena_alloc(s->arena, columns_bytes);
    struct table_context context;
    if (c == NULL || columns == NULL || from->table.rows_len == 0 || s->len == CANDIDATES_MAX) {
        table_unref(from->loaded);
        return c == NULL || columns == NULL ? SHOAL_ENOMEM : SHOAL_OK;
    }
    *c = *from;
    s->candidates[s->len++] = c;
    c->table.columns = memcpy(columns, c->table.columns,
                              columns_bytes); /* The cache's are shared. */
    table_infer_types(&c->table);
    TRY(read_context(s, c, &context));
    const enum shoal_err rc = table_answer_find(&c->table, &s->terms, &context, &c->answer, s->why);
    c->confidence = c->answer.confidence *
                    (c->is_first ? 1 : calibration_tables.choice.other_document_factor);
    return rc;
}

static enum shoal_err ask_series(struct table_search *s, struct table_candidate c)
{
    enum shoal_err rc = table_load(&s->scope, &c.series, &c.loaded, s->why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    assert(c.loaded != NULL);
    c.table = c.loaded->table;
    c.state = c.loaded->is_partial ? SOURCE_PARTIAL : c.state;
    if (c.series.len < c.covered.len && c.table.rows_len > 0) { /* It need not have been found. */
        rc = table_choice_passage(s, &c, 0, &c.passage);
    }
    if (rc != SHOAL_OK) {
        table_unref(c.loaded);
        return rc;
    }
    return add_candidate(s, &c);
}

/* --- choosing within a series ----------------------------------------------------------------- */

static bool is_same(const struct stored_table *a, const struct stored_table *b)
{
    const bool is_copy = a->whole.first_date != 0 && a->whole.digest == b->whole.digest &&
                         a->whole.columns == b->whole.columns;
    return slice_equal(a->tenant, b->tenant) && slice_equal(a->shard_key, b->shard_key) &&
           (is_copy || (slice_equal(a->document, b->document) && a->whole.begin == b->whole.begin));
}

static bool series_has(const struct table_series *series, const struct stored_table *t)
{
    for (size_t i = 0; i < series->len; i++) {
        if (is_same(&series->tables[i], t)) {
            return true;
        }
    }
    return false;
}

static bool names_period(const struct question_terms *q, const struct date *period)
{
    bool has_year = false;
    bool has_month = false;
    for (size_t i = 0; i < q->dates_len; i++) {
        has_year |= q->dates[i].date.year == period->year;
    }
    for (size_t i = 0; i < q->len; i++) {
        has_month |= date_month(token_slice(&q->tokens[i])) == period->month;
    }
    return period->month == 0 ? has_year
                              : has_month && (has_year || q->dates_len == 0 || period->year == 0);
}

/* Returns the one table that the question names, or NULL. Rows with dates are chosen by those, and
 * not by the period in their file's name. `words` is the question as an SQL name. */
static struct stored_table *find_named(const struct question_terms *q, const char *words,
                                       const struct table_series *series)
{
    struct stored_table *named = NULL;
    size_t count = 0;
    for (struct stored_table *t = series->tables; t < series->tables + series->len; t++) {
        const size_t len = strlen(t->name);
        const bool is_telling = *t->stem != '\0' && strstr(t->stem, t->name) == NULL &&
                                *t->name != '_';
        const char *at = is_telling ? strstr(words, t->name) : NULL;
        if ((at != NULL && (at[len] == '_' || at[len] == '\0')) ||
            (t->whole.first_date == 0 && names_period(q, &t->period))) {
            named = t;
            count++;
        }
    }
    return count == 1 ? named : NULL;
}

/* Asks the series as a whole, and keeps the candidate only if that makes sense of the question. */
static enum shoal_err ask_united(struct table_search *s, struct table_candidate c)
{
    const size_t before = s->len;
    const bool is_sure = c.covered.succession == SUCCESSION_SURE;
    struct table_list all;
    uint64_t earlier = 0;
    enum shoal_err rc = table_list_read(&s->scope, 0, &all, s->why);
    rc = rc != SHOAL_OK ? rc : table_list_count_earlier(&s->scope, &earlier, s->why);
    if (rc != SHOAL_OK && rc != SHOAL_ETOOBIG) {
        return rc;
    }
    c.series = c.covered;
    c.state = is_sure ? SOURCE_WHOLE : SOURCE_MAY_OVERLAP;
    /* A document whose tables are in no list may be of the series. */
    if (is_sure && (rc != SHOAL_OK || earlier + all.oversized > 0 ||
                    table_list_left_out(&all, &c.series) != NULL)) {
        c.state = SOURCE_PARTIAL;
    }
    rc = ask_series(s, c);
    if (rc != SHOAL_OK || s->len == before) {
        return rc == SHOAL_ETOOBIG ? SHOAL_OK : rc;
    }
    const struct table_answer *a = &s->candidates[before]->answer;
    if (a->confidence < calibration.fitted.answer_min ||
        (!is_sure && a->query.aggregate == AGGREGATE_NONE)) {
        drop_from(s, before);
    }
    return SHOAL_OK;
}

static enum shoal_err ask_stored(struct table_search *s, struct table_candidate c,
                                 struct stored_table *t)
{
    const size_t before = s->len;
    const struct table_series alone = { .name = t->name, .tables = t, .len = 1 };
    struct table_list alike = { .len = 0 };
    for (size_t i = 0; i < s->len; i++) {
        if (series_has(&s->candidates[i]->covered, t)) {
            return SHOAL_OK;
        }
    }
    c.series = c.covered = alone;
    enum shoal_err rc = t->whole.columns == 0
                            ? SHOAL_OK
                            : table_list_read(&s->scope, t->whole.columns, &alike, s->why);
    if (rc == SHOAL_ETOOBIG || query_may_skip(s->scope.ctx, rc, s->why)) {
        c.state = SOURCE_PARTIAL;
    } else if (rc != SHOAL_OK) {
        return rc;
    }
    c.listed = rc == SHOAL_OK && s->scope.filter == NULL ? alike : (struct table_list){};
    for (size_t i = 0; i < alike.len; i++) {
        if (alike.series[i].len > c.covered.len && series_has(&alike.series[i], t)) {
            c.covered = alike.series[i];
        }
    }
    const char *words = sql_name(s->terms.text, SLICE_LIT(""), NAME_WHOLE, s->arena);
    if (words == NULL) {
        return SHOAL_ENOMEM;
    }
    c.series.tables = c.covered.len == 1 ? t : find_named(&s->terms, words, &c.covered);
    if (c.series.tables != NULL) {
        return ask_series(s, c);
    }
    rc = c.covered.succession == SUCCESSION_UNKNOWN ? SHOAL_OK : ask_united(s, c);
    c.series = c.covered = alone;
    c.state = SOURCE_ONE_OF_SEVERAL;
    return rc != SHOAL_OK || s->len > before ? rc : ask_series(s, c);
}

/* --- from passages to tables ------------------------------------------------------------------ */

static enum shoal_err ask_own_rows(struct table_search *s, struct table_candidate c,
                                   const struct document *d)
{
    enum shoal_err rc = SHOAL_OK;
    for (uint32_t i = 0; i < d->blocks_len && rc == SHOAL_OK; i++) {
        if (d->blocks[i].kind == BLOCK_TABLE) {
            rc = table_read(d, i, s->scope.ctx->clock, s->arena, &c.table);
            rc = rc == SHOAL_OK ? add_candidate(s, &c) : rc;
        }
    }
    return rc == SHOAL_ETOOBIG ? SHOAL_OK : rc;
}

/* Asks the rows of the passage first. Only if they have to do with the question are the others
 * fetched. If those cannot be had, the answer from the passage's rows is kept. */
static enum shoal_err ask_passage(struct table_search *s, const struct passage *p,
                                  const struct document *d)
{
    struct table_candidate c = { .passage = *p,
                                 .is_first = passages_share_document(p, &s->found->list[0]) };
    struct table_list list;
    const size_t before = s->len;
    bool is_worth = false;
    bool is_stored = false;
    enum shoal_err rc = ask_own_rows(s, c, d);
    for (size_t i = before; i < s->len; i++) {
        const struct table_answer *a = &s->candidates[i]->answer;
        is_worth = is_worth || a->is_linked || a->confidence >= calibration.fitted.answer_min;
    }
    drop_from(s, before);
    if (rc != SHOAL_OK || !is_worth) {
        return rc;
    }
    rc = table_list_around(&s->scope, p, &list, s->why);
    for (size_t i = 0; i < list.tables_len && rc == SHOAL_OK; i++) {
        if (list.tables[i].whole.begin < p->end && p->begin < list.tables[i].whole.end) {
            is_stored = true;
            rc = ask_stored(s, c, &list.tables[i]);
        }
    }
    if (rc != SHOAL_OK && rc != SHOAL_ETOOBIG) {
        return rc;
    }
    err_clear(s->why);
    c.state = rc == SHOAL_OK ? SOURCE_PARTIAL : SOURCE_TOO_LARGE;
    return rc == SHOAL_OK && is_stored ? rc : ask_own_rows(s, c, d);
}

/* Returns whether the passage has a row that no candidate stands for. */
static bool has_new_row(const struct table_search *s, const struct passage *p,
                        const struct document *d)
{
    bool is_new = false;
    for (uint32_t i = 0; i < d->blocks_len && !is_new; i++) {
        const uint64_t at = p->end + d->blocks[i].body - p->text.len;
        is_new = table_takes_row(&d->blocks[i]);
        for (size_t k = 0; k < s->len && is_new; k++) {
            const struct table_candidate *c = s->candidates[k];
            for (size_t n = 0; n < c->covered.len && is_new; n++) {
                const struct stored_table *t = &c->covered.tables[n];
                is_new = at < t->whole.begin || at >= t->whole.end ||
                         !slice_equal(t->document, p->document) ||
                         !slice_equal(c->passage.tenant, p->tenant);
            }
        }
    }
    return is_new;
}

enum shoal_err table_choice_ask(struct table_search *s)
{
    const struct compute_request *r = s->request;
    s->scope = (struct table_scope){ r->collection, r->ctx, r->filter,
                                     rag_parts(r->gateway)->tables };
    s->blocks = arena_array(s->arena, s->found->len, sizeof(*s->blocks));
    enum shoal_err rc = s->blocks == NULL ? SHOAL_ENOMEM : SHOAL_OK;
    for (size_t i = 0; i < s->found->len && rc == SHOAL_OK; i++) {
        rc = passage_blocks(&s->found->list[i], s->arena, &s->blocks[i]);
    }
    for (size_t i = 0, asked = 0; i < s->found->len && asked < SOURCES_MAX && rc == SHOAL_OK; i++) {
        if (has_new_row(s, &s->found->list[i], &s->blocks[i])) {
            rc = ask_passage(s, &s->found->list[i], &s->blocks[i]);
            asked++;
        }
    }
    return rc;
}

/* A question that names one table of a series does not depend on the others. */
enum shoal_err table_choice_basis(const struct table_search *s, const struct table_candidate *c,
                                  struct table_basis *out)
{
    *out = (struct table_basis){ .reach = REACH_NO_TABLE };
    const enum table_reach reach = c->series.len < c->covered.len ? REACH_DOCUMENT : REACH_FAMILY;
    return c->series.len == 0
               ? SHOAL_OK
               : table_basis_make(&s->scope, &c->series, c->listed, reach, out, s->why);
}

enum shoal_err table_choice_passage(const struct table_search *s, const struct table_candidate *c,
                                    size_t row, struct passage *out)
{
    const struct shard_fetch what = { .with_payload = true };
    struct query_records found = { .len = 0 };
    struct passage p = c->passage;
    bool is_passage = false;
    *out = p;
    if (c->loaded == NULL) {
        return SHOAL_OK;
    }
    const struct table_chunk *chunk = &c->loaded->chunks[c->table.sources[row].chunk];
    const struct collection *part = c->series.tables[chunk->table].collection;
    const struct open_document d = { .collection = part,
                                     .ctx = s->scope.ctx,
                                     .filter = s->scope.filter };
    enum shoal_err rc = documents_fetch(&d, &chunk->id, 1, what, &found, s->why);
    if (rc != SHOAL_OK || found.len == 0) {
        return rc;
    }
    const struct query_hit hit = { .id = chunk->id,
                                   .score = p.score,
                                   .payload = found.records->payload };
    rc = passage_read(part, &hit, s->arena, &p, &is_passage);
    p.relevance = out->relevance;
    p.is_by_words = out->is_by_words;
    *out = is_passage ? p : *out;
    struct query_context lasting = *s->scope.ctx;
    lasting.arena = s->arena;
    return rc == SHOAL_OK ? passages_complete_metadata(part, &lasting, NULL, out, 1, s->why) : rc;
}
