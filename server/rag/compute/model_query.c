#include "server/rag/compute/model_query.h"

#include "base/json/json.h"
#include "base/scan.h"
#include "limit/budget.h"
#include "server/models/routing/alias_chat.h"
#include "text/utf8.h"

#include <math.h>

#define COLUMNS_MAX 40
#define WORDS_ROWS_MIN 6    /* of a table without numbers */
#define VALUES_SHOWN_MAX 12 /* of a column of texts; of others 2 are shown */
#define VALUE_BYTES_MAX 60
#define TOKENS_MAX 120
#define TEXT_BYTES_MAX (64u << 10)

enum model_operation {
    MODEL_NONE,
    MODEL_LIST,
    MODEL_LOOKUP,
    MODEL_COUNT,
    MODEL_SUM,
    MODEL_AVERAGE,
    MODEL_LARGEST,
    MODEL_SMALLEST,
    MODEL_OPERATIONS
};
static const char *const operations[MODEL_OPERATIONS] = {
    "none", "list", "lookup", "count", "sum", "average", "largest", "smallest"
};

static const struct {
    const char *sign;
    enum table_test test;
} tests[] = { { "=", TEST_EQUAL },    { "!=", TEST_EQUAL }, { "<", TEST_LESS },
              { "<=", TEST_AT_MOST }, { ">", TEST_MORE },   { ">=", TEST_AT_LEAST } };
#define TESTS (sizeof(tests) / sizeof(*tests))

static const char instructions[] =
    "Turn a question about a table into a query in JSON. \"operation\" is lookup (cells of "
    "\"column\"), list (rows), count (rows), sum or average (of \"column\"), largest or smallest "
    "(the row by \"column\"). \"where\" has the conditions that the question states, with values "
    "as "
    "the table writes them. If the columns do not hold what is asked, \"operation\" is none.";

/* --- asking --------------------------------------------------------------------------------- */

static struct slice column_name(const struct table *t, size_t c)
{
    return c == TABLE_GROUP   ? SLICE_LIT("(group)")
           : c == TABLE_LABEL ? SLICE_LIT("(row)")
                              : t->columns[c].name;
}

static void put_columns(const struct table *t, struct json_writer *w)
{
    json_begin_object(w);
    json_key(w, "enum");
    json_begin_array(w);
    for (size_t c = 0; c < t->columns_len; c++) {
        if (t->columns[c].filled > 0) {
            json_put_string(w, column_name(t, c));
        }
    }
    json_end_array(w);
    json_end_object(w);
}

static void put_schema(const struct table *t, struct buf *out)
{
    struct json_writer w;
    (void)buf_append_str(out, "{\"type\":\"object\",\"properties\":{\"operation\":{\"enum\":[");
    for (size_t i = 0; i < MODEL_OPERATIONS; i++) {
        (void)buf_printf(out, "%s\"%s\"", i == 0 ? "" : ",", operations[i]);
    }
    (void)buf_append_str(out, "]},\"column\":");
    json_writer_init(&w, out);
    put_columns(t, &w);
    (void)buf_append_str(out, ",\"where\":{\"type\":\"array\",\"maxItems\":3,\"items\":{\"type\":"
                              "\"object\",\"properties\":{\"column\":");
    json_writer_init(&w, out);
    put_columns(t, &w);
    (void)buf_append_str(out, ",\"is\":{\"enum\":[");
    for (size_t i = 0; i < TESTS; i++) {
        (void)buf_printf(out, "%s\"%s\"", i == 0 ? "" : ",", tests[i].sign);
    }
    (void)buf_append_str(out,
                         "]},\"value\":{\"type\":\"string\"}},\"required\":[\"column\",\"is\","
                         "\"value\"],\"additionalProperties\":false}}},\"required\":["
                         "\"operation\",\"column\",\"where\"],\"additionalProperties\":false}");
}

static void put_prompt(const struct table *t, struct slice question, struct buf *out)
{
    (void)buf_append_str(out, "Columns, with some of their values:\n");
    for (size_t c = 0; c < t->columns_len; c++) {
        const struct typed_column *column = &t->columns[c];
        const size_t shown = column->kind == COLUMN_TEXT ? VALUES_SHOWN_MAX : 2;
        for (size_t v = 1; v < column->values_len && v <= shown; v++) {
            const struct slice text = column->values[v].text;
            (void)buf_append_slice(out, v == 1 ? column_name(t, c) : SLICE_LIT(""));
            (void)buf_append_str(out, v == 1 ? ": " : "; ");
            (void)buf_append(out, text.data, utf8_cut(text, VALUE_BYTES_MAX));
        }
        (void)buf_append_str(out, column->filled > 0 ? "\n" : "");
    }
    (void)buf_append_str(out, "\nQuestion: ");
    (void)buf_append_slice(out, question);
}

static enum shoal_err generate(const struct compute_request *r, const struct table *t,
                               struct buf *said, struct errbuf *why)
{
    struct buf schema;
    struct buf prompt;
    buf_init(&schema, TEXT_BYTES_MAX);
    buf_init(&prompt, TEXT_BYTES_MAX);
    put_schema(t, &schema);
    put_prompt(t, r->question, &prompt);
    const struct chat_message messages[] = {
        { .role = SLICE_LIT("system"), .content = SLICE_LIT(instructions) },
        { .role = SLICE_LIT("user"), .content = buf_slice(&prompt) },
    };
    const struct generator_request chat = { .messages = messages,
                                            .messages_len = 2,
                                            .messages_constant = 1,
                                            .format = OUTPUT_JSON_SCHEMA,
                                            .schema = buf_slice(&schema),
                                            .max_tokens = TOKENS_MAX };
    enum shoal_err rc = schema.failed != SHOAL_OK ? schema.failed : prompt.failed;
    if (rc == SHOAL_OK) {
        rc = alias_chat_text(r->models, r->ctx, &chat, MODEL_WAY_PASSAGES, said,
                             r->generated_tokens, why);
    }
    buf_release(&schema);
    buf_release(&prompt);
    return rc;
}

/* --- reading -------------------------------------------------------------------------------- */

static size_t read_column(const struct table *t, struct json_value json)
{
    struct slice name = { NULL, 0 };
    (void)json_get_string(json, "column", &name);
    for (size_t c = 0; c < t->columns_len; c++) {
        if (t->columns[c].filled > 0 && slice_equal(column_name(t, c), name)) {
            return c;
        }
    }
    return TABLE_NONE;
}

/* Returns whether the question has the number, so that the model has not worked it out. */
static bool is_asked(const struct question_terms *q, double number)
{
    for (size_t i = 0; i < q->len; i++) {
        struct quantity n;
        if (number_parse(token_slice(&q->tokens[i]), terms_decimal_mark(q), &n) &&
            n.value == fabs(number)) {
            return true;
        }
    }
    return false;
}

static bool read_period(struct slice value, struct table_condition *out)
{
    struct date d;
    if (!date_find(value, &d)) {
        return false;
    }
    const uint32_t low = date_key(&d);
    const uint32_t high = date_last_key(&d);
    const enum table_test test = out->test;
    out->values[0] = test == TEST_MORE                           ? high + 1
                     : test == TEST_LESS || test == TEST_AT_MOST ? 1
                                                                 : low;
    out->values[1] = test == TEST_LESS                            ? low - 1
                     : test == TEST_MORE || test == TEST_AT_LEAST ? DATE_KEY_MAX
                                                                  : high;
    out->values_len = 2;
    out->test = TEST_DURING;
    return true;
}

static bool read_condition(const struct table *t, const struct question_terms *q,
                           struct json_value json, struct table_condition *out)
{
    struct slice sign = { NULL, 0 };
    struct slice value = { NULL, 0 };
    struct quantity n;
    size_t test = 0;
    out->column = read_column(t, json);
    (void)json_get_string(json, "is", &sign);
    while (test < TESTS && !slice_is(sign, tests[test].sign)) {
        test++;
    }
    if (out->column == TABLE_NONE || test == TESTS || !json_get_string(json, "value", &value)) {
        return false;
    }
    const struct typed_column *column = &t->columns[out->column];
    out->test = tests[test].test;
    out->is_negated = slice_is(sign, "!=");
    if (column->kind == COLUMN_DATE) {
        return read_period(value, out);
    }
    if (column->kind == COLUMN_NUMBER) {
        const bool is_number = number_parse(value, t->mark, &n);
        out->number = n.value;
        return is_number && !column->has_mixed_units && is_asked(q, n.value);
    }
    for (uint32_t v = 1; v < column->values_len && out->values_len < CONDITION_VALUES_MAX; v++) {
        const struct slice text = column->values[v].text;
        if (text.len == value.len && strncasecmp(text.data, value.data, value.len) == 0) {
            out->values[out->values_len++] = v;
        }
    }
    const bool is_equality = out->test == TEST_EQUAL;
    out->test = TEST_IN;
    return is_equality && out->values_len > 0;
}

bool model_query_read(const struct table *t, const struct question_terms *question,
                      struct json_value json, struct table_query *out)
{
    struct table_selection *s = &out->first;
    struct slice name = { NULL, 0 };
    struct json_value where;
    struct json_value item;
    enum model_operation op = MODEL_LIST;
    memset(out, 0, sizeof(*out));
    out->group_by = TABLE_NONE;
    (void)json_get_string(json, "operation", &name);
    while (op < MODEL_OPERATIONS && !slice_is(name, operations[op])) {
        op++;
    }
    if (op == MODEL_OPERATIONS || !json_get(json, "where", &where) ||
        json_len(where) > CONDITIONS_MAX) {
        return false;
    }
    for (struct json_iter it = json_iter(where); json_next(&it, NULL, &item);) {
        struct table_condition *c = &s->conditions[s->conditions_len++];
        if (!read_condition(t, question, item, c)) {
            return false;
        }
        const bool names_rows = c->test == TEST_DURING ||
                                (c->test == TEST_IN && c->column != TABLE_GROUP && !c->is_negated);
        s->totals = names_rows ? TOTALS_INCLUDED : s->totals;
    }
    out->aggregate = op == MODEL_COUNT     ? AGGREGATE_COUNT
                     : op == MODEL_SUM     ? AGGREGATE_SUM
                     : op == MODEL_AVERAGE ? AGGREGATE_AVERAGE
                                           : AGGREGATE_NONE;
    out->order = op == MODEL_LARGEST    ? ORDER_LARGEST
                 : op == MODEL_SMALLEST ? ORDER_SMALLEST
                                        : ORDER_AS_WRITTEN;
    out->limit = out->order != ORDER_AS_WRITTEN;
    if (op == MODEL_LIST || op == MODEL_COUNT) {
        return true;
    }
    s->columns[s->columns_len++] = read_column(t, json);
    if (s->columns[0] == TABLE_NONE) {
        return false;
    }
    const enum column_kind kind = t->columns[s->columns[0]].kind;
    return op == MODEL_LOOKUP ? s->conditions_len > 0
                              : kind == COLUMN_NUMBER || (kind == COLUMN_DATE && out->limit > 0);
}

/* --- the whole ------------------------------------------------------------------------------ */

static enum shoal_err take_query(const struct table *t, const struct question_terms *question,
                                 struct slice said, struct table_answer *answer)
{
    struct table_answer chosen = { .is_linked = true, .guess = "a language model chose the query" };
    struct json_doc *doc = NULL;
    enum shoal_err rc = json_parse(said, &doc, NULL);
    const bool is_query = rc == SHOAL_OK &&
                          model_query_read(t, question, json_root(doc), &chosen.query);
    json_free(doc);
    if (!is_query) { /* A text that is no JSON has run out of tokens. */
        return rc == SHOAL_ENOMEM ? rc : SHOAL_OK;
    }
    rc = table_query_run(t, &chosen.query, &chosen.result);
    if (rc != SHOAL_OK || chosen.result.first.cells == 0 ||
        !table_answer_is_sound(&chosen.query, &chosen.result)) {
        return rc;
    }
    chosen.confidence = calibration_unverified();
    if (answer->confidence > 0 && table_answer_is_equal(t, &chosen, answer)) {
        answer->confidence = fmaxf(answer->confidence, chosen.confidence);
    } else if (chosen.confidence > answer->confidence) {
        *answer = chosen;
    }
    return SHOAL_OK;
}

/* A model that was only told the schema may put a fence or words around its JSON. */
static struct slice object_in(struct slice text)
{
    const char *begin = text.len > 0 ? memchr(text.data, '{', text.len) : NULL;
    const char *end = begin != NULL ? memrchr(text.data, '}', text.len) : NULL;
    return end != NULL && begin < end ? slice_make(begin, (size_t)(end - begin) + 1) : text;
}

/* A few rows of words are as often a menu as a table, and can be read without a query. */
static bool is_worth_a_query(const struct table *t)
{
    bool has_numbers = false;
    for (size_t i = 0; i < t->columns_len; i++) {
        has_numbers = has_numbers || t->columns[i].kind == COLUMN_NUMBER;
    }
    return has_numbers || t->rows_len >= WORDS_ROWS_MIN;
}

enum shoal_err model_query_answer(const struct compute_request *r, const struct table *t,
                                  const struct question_terms *question,
                                  struct table_answer *answer, struct errbuf *why)
{
    struct served_model model;
    struct buf said;
    const term_set beyond = terms_with(question, ROLE_PROSE) |
                            terms_with(question, ROLE_UNSUPPORTED) |
                            terms_with(question, ROLE_YEAR_BEFORE) |
                            terms_with(question, ROLE_CHANGE) |
                            terms_with(question, ROLE_DIFFERENCE) |
                            terms_with(question, ROLE_RATIO) | terms_with(question, ROLE_PERCENT) |
                            terms_with(question, ROLE_SHARE) |
                            (t->is_report ? 0 : terms_modals(question));
    if (beyond != 0 || t->columns_len > COLUMNS_MAX || !is_worth_a_query(t)) {
        return SHOAL_OK;
    }
    enum shoal_err rc = alias_plan_find(r->models, SLICE_LIT(""), &model, why);
    buf_init(&said, TEXT_BYTES_MAX);
    if (rc == SHOAL_OK && served_model_way(&model) >= MODEL_WAY_PASSAGES) {
        rc = generate(r, t, &said, why);
        if (rc == SHOAL_OK) {
            rc = take_query(t, question, object_in(buf_slice(&said)), answer);
        } else if (rc != SHOAL_ENOMEM && rc != SHOAL_ECANCELED) { /* The rules' answer stands. */
            (void)err_set(r->model_trouble, rc, "%s", err_why(why, rc));
            budget_forget_refusal(r->ctx->budget);
            err_clear(why);
            rc = SHOAL_OK;
        }
    }
    buf_release(&said);
    if (rc == SHOAL_EUNAVAILABLE || rc == SHOAL_EUNSUPPORTED) { /* The later steps tell of that. */
        err_clear(why);
        return SHOAL_OK;
    }
    return rc;
}
