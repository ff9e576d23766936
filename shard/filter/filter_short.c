/* A short filter is printed as clauses, which filter_parse then reads. Each comparison becomes one
 * condition of `must`, where the planner and strict mode look for them. */
#include "shard/filter/filter_short.h"

#include "base/json/json_body.h"
#include "base/json/json_literal.h"
#include "base/scope.h"
#include "shard/field/datetime.h"
#include "shard/field/json_path.h"

#include <ctype.h>
#include <string.h>

#define DATE_LEN (sizeof("2024-01-31") - 1)

struct translation {
    struct json_writer w;
    const char *within;
    struct arena *arena;
    struct errbuf *why;
};

bool filter_is_short(struct json_value json)
{
    struct json_value v;
    return json_kind(json) == JSON_OBJECT && json_len(json) > 0 && !json_get(json, "must", &v) &&
           !json_get(json, "should", &v) && !json_get(json, "must_not", &v) &&
           !json_get(json, "min_should", &v);
}

/* --- names ------------------------------------------------------------------------------------ */

/* Returns whether a path takes the key without quotes, as in `tags` and `tags[0][]`. */
static bool is_plain_key(struct slice key)
{
    size_t at = 0;
    while (at < key.len && json_path_is_plain(key.data[at])) {
        at++;
    }
    for (; at > 0 && at < key.len && key.data[at] == '['; at++) {
        do {
            at++;
        } while (at < key.len && isdigit((unsigned char)key.data[at]));
        if (at == key.len || key.data[at] != ']') {
            return false;
        }
    }
    return at > 0 && at == key.len;
}

static void append_key(struct buf *path, struct slice key)
{
    if (is_plain_key(key)) {
        (void)buf_append_slice(path, key);
        return;
    }
    (void)buf_append_str(path, "\"");
    for (size_t i = 0; i < key.len; i++) {
        (void)buf_append_str(path, key.data[i] == '\\' ? "\\" : "");
        (void)buf_append(path, &key.data[i], 1);
    }
    (void)buf_append_str(path, "\"");
}

/* Dots lead into objects. A name with a quotation mark is a path already. */
static enum shoal_err spell_path(const struct translation *t, struct slice name, struct buf *path)
{
    if (t->within != NULL) {
        (void)buf_printf(path, "%s.", t->within);
        if (name.len > path->len && memcmp(name.data, path->data, path->len) == 0) {
            name = slice_make(name.data + path->len, name.len - path->len);
        }
    }
    if (memchr(name.data, '"', name.len) != NULL) {
        return buf_append_slice(path, name);
    }
    for (const char *dot; (dot = memchr(name.data, '.', name.len)) != NULL;) {
        const size_t len = (size_t)(dot - name.data);
        append_key(path, slice_make(name.data, len));
        (void)buf_append_str(path, ".");
        name = slice_make(dot + 1, name.len - len - 1);
    }
    append_key(path, name);
    return path->failed;
}

/* --- comparisons ------------------------------------------------------------------------------ */

static void put_nothing(struct json_writer *w)
{
    JSON_PUT(w, KV_ARRAY("has_id", KV_NONE));
}

static bool is_moment(struct json_value v)
{
    struct slice text;
    int64_t us = 0;
    return json_string(v, &text) && text.len > DATE_LEN && datetime_parse(text, &us);
}

static bool is_keyword(struct json_value v)
{
    return json_kind(v) == JSON_STRING && !is_moment(v);
}

/* Unlike a match, a range takes 1.0 for 1, and a moment for itself in another time zone. */
static enum shoal_err put_equal(struct translation *t, struct slice path, struct json_value v)
{
    if (json_depth(v) > 0) {
        return err_set(t->why, SHOAL_EPARSE, "a single value is expected, not %s",
                       json_kind_name(json_kind(v)));
    }
    if (json_kind(v) == JSON_NULL) {
        JSON_PUT(&t->w, KV_OBJECT("is_empty", KV("key", path)));
    } else if (json_kind(v) == JSON_BOOL || is_keyword(v)) {
        JSON_PUT(&t->w, KV("key", path), KV_OBJECT("match", KV("value", v)));
    } else {
        JSON_PUT(&t->w, KV("key", path), KV_OBJECT("range", KV("gte", v), KV("lte", v)));
    }
    return SHOAL_OK;
}

static void put_keywords(struct json_writer *w, const void *list)
{
    struct json_value v;
    json_begin_array(w);
    for (struct json_iter it = json_iter(*(const struct json_value *)list);
         json_next(&it, NULL, &v);) {
        JSON_ADD(w, KV_IF(is_keyword(v), KV(NULL, v)));
    }
    json_end_array(w);
}

static enum shoal_err put_among(struct translation *t, struct slice path, struct json_value list)
{
    struct json_value v;
    size_t keywords = 0;
    if (json_kind(list) != JSON_ARRAY) {
        return err_set(t->why, SHOAL_EPARSE, "a list is expected, not %s",
                       json_kind_name(json_kind(list)));
    }
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v);) {
        keywords += is_keyword(v);
    }
    const bool is_mixed = keywords < json_len(list);
    if (is_mixed) {
        json_begin_object(&t->w);
        json_open_array(&t->w, "should");
    }
    if (keywords > 0 || !is_mixed) {
        JSON_PUT(&t->w, KV("key", path), KV_OBJECT("match", KV_BY("any", put_keywords, &list)));
    }
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v);) {
        TRY(is_keyword(v) ? SHOAL_OK : put_equal(t, path, v));
    }
    if (is_mixed) {
        json_end_array(&t->w);
        json_end_object(&t->w);
    }
    return SHOAL_OK;
}

static enum shoal_err put_bound(struct translation *t, struct slice path, const char *bound,
                                struct json_value v)
{
    struct slice text;
    int64_t us = 0;
    double number = 0;
    if (json_kind(v) == JSON_NULL) {
        put_nothing(&t->w);
        return SHOAL_OK;
    }
    if (!json_f64(v, &number) && !(json_string(v, &text) && datetime_parse(text, &us))) {
        return err_set(t->why, SHOAL_EPARSE,
                       "a number is expected, or a date or time such as 2024-01-31T12:00:00Z");
    }
    JSON_PUT(&t->w, KV("key", path), KV_OBJECT("range", KV(bound, v)));
    return SHOAL_OK;
}

static enum shoal_err put_comparison(struct translation *t, struct slice path, struct slice name,
                                     struct json_value v)
{
    static const char *const bounds[] = { "$gt", "$gte", "$lt", "$lte" };
    for (size_t i = 0; i < sizeof(bounds) / sizeof(bounds[0]); i++) {
        if (slice_is(name, bounds[i])) {
            return put_bound(t, path, bounds[i] + 1, v);
        }
    }
    const bool is_list = slice_is(name, "$in") || slice_is(name, "$nin");
    const bool is_negated = slice_is(name, "$ne") || slice_is(name, "$nin");
    if (!is_list && !is_negated && !slice_is(name, "$eq")) {
        return err_set(t->why, SHOAL_EPARSE,
                       "one of $eq, $ne, $gt, $gte, $lt, $lte, $in, $nin is expected");
    }
    if (is_negated) {
        json_begin_object(&t->w);
        json_key(&t->w, "must_not");
    }
    TRY(is_list ? put_among(t, path, v) : put_equal(t, path, v));
    if (is_negated) {
        json_end_object(&t->w);
    }
    return SHOAL_OK;
}

/* --- members ---------------------------------------------------------------------------------- */

static enum shoal_err at_name(struct errbuf *why, enum shoal_err rc, struct slice name)
{
    return rc == SHOAL_OK ? rc : err_at(why, rc, "%.*s", json_quote_len(name), name.data);
}

static bool is_operator(struct slice name)
{
    return name.len > 0 && name.data[0] == '$';
}

static bool has_operator(struct json_value object)
{
    struct json_value v;
    struct slice name;
    for (struct json_iter it = json_iter(object); json_next(&it, &name, &v);) {
        if (is_operator(name)) {
            return true;
        }
    }
    return false;
}

static enum shoal_err put_field(struct translation *t, struct slice name, struct json_value test)
{
    SCOPED(buf_release) struct buf path = buf_make(FILTER_BYTES_MAX);
    struct json_value v;
    TRY(spell_path(t, name, &path));
    if (json_depth(test) > 0 && !has_operator(test)) { /* It is most likely a mistyped clause. */
        return err_set(
            t->why, SHOAL_EPARSE,
            "unknown key \"%.*s\"; it is no clause (must, should, must_not, min_should), "
            "and a field is compared with single values or by {\"$in\": [..]}",
            json_quote_len(name), name.data);
    }
    if (json_depth(test) == 0) {
        return put_equal(t, buf_slice(&path), test);
    }
    for (struct json_iter it = json_iter(test); json_next(&it, &name, &v);) {
        TRY(at_name(t->why, put_comparison(t, buf_slice(&path), name, v), name));
    }
    return SHOAL_OK;
}

static enum shoal_err put_filter(struct translation *t, struct json_value filter, unsigned depth);

static enum shoal_err put_group(struct translation *t, struct slice name, struct json_value list,
                                unsigned depth)
{
    const bool is_any = slice_is(name, "$or");
    const bool is_none = slice_is(name, "$nor");
    struct json_value v;
    size_t i = 0;
    if (!is_any && !is_none && !slice_is(name, "$and")) {
        return err_set(t->why, SHOAL_EPARSE, "a field is expected, or $and, $or or $nor");
    }
    if (json_kind(list) != JSON_ARRAY) {
        return err_set(t->why, SHOAL_EPARSE, "a list of filters is expected");
    }
    json_begin_object(&t->w);
    json_open_array(&t->w, is_any ? "should" : (is_none ? "must_not" : "must"));
    if (is_any && json_len(list) == 0) { /* An empty clause would let everything through. */
        put_nothing(&t->w);
    }
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v); i++) {
        const enum shoal_err rc = put_filter(t, v, depth + 1);
        TRY(rc == SHOAL_OK ? rc : err_at(t->why, rc, "[%zu]", i));
    }
    json_end_array(&t->w);
    json_end_object(&t->w);
    return SHOAL_OK;
}

/* The values of some conditions are single ones, as in {"key": "a", "is_null": true}. */
static bool is_condition(const struct translation *t, struct json_value filter)
{
    SCOPED(arena_release) struct arena scratch = arena_make(t->arena->max);
    const struct filter *parsed = NULL;
    return filter_parse_condition(filter, &scratch, &parsed, NULL) == SHOAL_OK;
}

/* After an error the text is of no use. */
static enum shoal_err put_filter(struct translation *t, struct json_value filter, unsigned depth)
{
    struct json_value v;
    struct slice name;
    if (depth > FILTER_SHORT_DEPTH_MAX) {
        return err_set(t->why, SHOAL_EPARSE, "nested deeper than %d", FILTER_SHORT_DEPTH_MAX);
    }
    if (json_kind(filter) != JSON_OBJECT) {
        return err_set(t->why, SHOAL_EPARSE, "an object is expected, not %s",
                       json_kind_name(json_kind(filter)));
    }
    if (!filter_is_short(filter)) {
        json_put_value(&t->w, filter);
        return SHOAL_OK;
    }
    if (is_condition(t, filter)) {
        return err_set(t->why, SHOAL_EPARSE,
                       "a condition stands in a clause, as in {\"must\": [CONDITION]}");
    }
    json_begin_object(&t->w);
    json_open_array(&t->w, "must");
    for (struct json_iter it = json_iter(filter); json_next(&it, &name, &v);) {
        TRY(at_name(t->why,
                    is_operator(name) ? put_group(t, name, v, depth) : put_field(t, name, v),
                    name));
    }
    json_end_array(&t->w);
    json_end_object(&t->w);
    return SHOAL_OK;
}

enum shoal_err filter_parse_either(struct json_value json, const char *within, struct arena *arena,
                                   const struct filter **out, struct errbuf *why)
{
    if (!filter_is_short(json)) {
        return filter_parse(json, arena, out, why);
    }
    SCOPED(buf_release) struct buf text = buf_make(FILTER_BYTES_MAX);
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct translation t = { .within = within, .arena = arena, .why = why };
    *out = NULL;
    json_writer_init(&t.w, &text);
    TRY(put_filter(&t, json, 0));
    TRY(text.failed);
    TRY(json_parse(buf_slice(&text), &doc, why));
    return filter_parse(json_root(doc), arena, out, why);
}
