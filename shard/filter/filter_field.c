/* Conditions on the payload: tests of the values at a path, is_empty, is_null, nested. */
#include "base/buf.h"
#include "base/work.h"
#include "shard/filter/filter_bind.h"
#include "shard/filter/filter_parser.h"
#include "shard/filter/filter_verdict.h"

#include <assert.h>
#include <stdio.h>

/* --- walking the payload ---------------------------------------------------------------------- */

struct asking {
    const struct filter_bound *bound;
    const struct filter_condition *condition;
    const struct filter_point *point;
    bool answer;
};

/* `found` gets every value at the path until it returns false; `missing` is the answer when there
 * is none. */
static bool ask(struct asking a, const struct json_value *payload, json_path_found *found,
                bool missing)
{
    if (payload == NULL || json_path_walk(&a.condition->path, *payload, found, &a) == 0) {
        return missing;
    }
    return a.answer;
}

/* --- empty fields in the elements of a "nested" index ----------------------------------------- */

bool filter__asks_empty_in_array(const struct filter_condition *c)
{
    const struct filter_field *f = c->kind == &filter_condition_field ? c->of : NULL;
    const bool asks = f == NULL ? c->kind == &filter_condition_is_empty
                                : f->decides != NULL && f->decides->kind == &filter_test_is_empty &&
                                      *(const bool *)f->decides->of;
    return asks && !json_path_is_single(&c->path);
}

/* is_empty holds when every value is empty. */
static bool found_empty(void *arg, struct json_value v)
{
    struct asking *a = arg;
    a->answer = filter__value_is_empty(v);
    return a->answer;
}

struct element_asking {
    struct json_path within;
    bool lacks;
};

static bool found_lacking(void *arg, struct json_value element)
{
    struct element_asking *e = arg;
    struct asking a = { .answer = json_kind(element) == JSON_OBJECT };
    (void)json_path_walk(&e->within, element, found_empty, &a);
    e->lacks = a.answer;
    return !e->lacks;
}

static bool some_element_lacks(const struct field *index, const struct filter_condition *c,
                               const struct json_value *payload)
{
    const struct json_path array = { .steps = c->path.steps,
                                     .len = c->path.len - index->nested_steps };
    struct element_asking e = { .within = { .steps = array.steps + array.len,
                                            .len = index->nested_steps } };
    return payload != NULL && json_path_walk(&array, *payload, found_lacking, &e) > 0 && e.lacks;
}

/* --- {"key": path, tests} --------------------------------------------------------------------- */

#define TEST(name) &filter_test_##name,
static const struct filter_test_kind *const tests[] = { FILTER_TESTS(TEST) };
static const struct filter_test_kind *const matches[] = { FILTER_MATCHES(TEST) };
#undef TEST
#define TESTS_LEN (sizeof(tests) / sizeof(tests[0]))
#define MATCHES_LEN (sizeof(matches) / sizeof(matches[0]))

static bool is_match(const struct filter_test_kind *kind)
{
    size_t i = 0;
    while (i < MATCHES_LEN && matches[i] != kind) {
        i++;
    }
    return i < MATCHES_LEN;
}

static const struct filter_test_kind *find_kind(const struct filter_test_kind *const *kinds,
                                                size_t len, struct slice key)
{
    for (size_t i = 0; i < len; i++) {
        if (slice_is(key, kinds[i]->key)) {
            return kinds[i];
        }
    }
    return NULL;
}

struct field_members {
    struct filter_condition *condition;
    struct {
        const struct filter_test_kind *kind;
        void *of;
    } tests[TESTS_LEN + 1]; /* a test of each kind, and one match */
    size_t len;
    bool has_match;
};

/* A key that comes twice changes the test that is there. */
static enum shoal_err parse_test(struct filter_parser *p, const struct filter_test_kind *kind,
                                 struct json_value v, struct field_members *m)
{
    size_t i = 0;
    while (i < m->len && m->tests[i].kind != kind) {
        i++;
    }
    if (i == m->len) {
        enum shoal_err rc = SHOAL_OK;
        assert(i <= TESTS_LEN);
        m->tests[i].kind = kind;
        m->tests[i].of = filter__take(p, 1, kind->size, &rc);
        if (m->tests[i].of == NULL) {
            return rc;
        }
        m->len++;
    }
    return kind->parse(p, v, m->tests[i].of);
}

static enum shoal_err match_member(struct filter_parser *p, struct slice key, struct json_value v,
                                   void *out)
{
    struct field_members *m = out;
    const struct filter_test_kind *kind = find_kind(matches, MATCHES_LEN, key);
    if (m->has_match) {
        return filter__refuse(p, SHOAL_EPARSE, "one test only");
    }
    m->has_match = kind != NULL;
    return kind == NULL ? filter__unknown_key(p, key) : parse_test(p, kind, v, m);
}

static enum shoal_err parse_match(struct filter_parser *p, struct json_value v,
                                  struct field_members *m)
{
    enum shoal_err rc = filter__members(p, v, match_member, m);
    if (rc != SHOAL_OK || m->has_match) {
        return rc;
    }
    char names[128];
    size_t len = 0;
    for (size_t i = 0; i < MATCHES_LEN && len < sizeof(names); i++) {
        len += (size_t)snprintf(names + len, sizeof(names) - len, "%s%s", i > 0 ? ", " : "",
                                matches[i]->key);
    }
    return filter__refuse(p, SHOAL_EPARSE, "one of %s is expected", names);
}

static enum shoal_err field_member(struct filter_parser *p, struct slice key, struct json_value v,
                                   void *out)
{
    struct field_members *m = out;
    if (slice_is(key, "key")) {
        return filter__path(p, v, m->condition);
    }
    const bool is_any_match = slice_is(key, "match");
    const struct filter_test_kind *kind = find_kind(tests, TESTS_LEN, key);
    if (!is_any_match && kind == NULL) {
        return filter__unknown_key(p, key);
    }
    if (json_kind(v) == JSON_NULL) {
        return SHOAL_OK;
    }
    return is_any_match ? parse_match(p, v, m) : parse_test(p, kind, v, m);
}

/* The first in the order of the list that is asked alone. */
static const struct filter_test *find_deciding(const struct filter_field *f)
{
    for (size_t k = 0; k < TESTS_LEN; k++) {
        for (size_t i = 0; i < f->len && tests[k]->decides; i++) {
            if (f->tests[i].kind == tests[k]) {
                return &f->tests[i];
            }
        }
    }
    return NULL;
}

static enum shoal_err parse_field(struct filter_parser *p, struct json_value v,
                                  struct filter_condition *out)
{
    struct field_members m = { .condition = out };
    enum shoal_err rc = filter__members(p, v, field_member, &m);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (m.len == 0) {
        return filter__refuse(p, SHOAL_EVALIDATION,
                              "At least one field condition must be specified");
    }
    struct filter_field *f = filter__take(p, 1, sizeof(*f), &rc);
    struct filter_test *list = f == NULL ? NULL : filter__take(p, m.len, sizeof(*list), &rc);
    if (list == NULL) {
        return rc;
    }
    for (size_t i = 0; i < m.len; i++) {
        const struct filter_test_kind *kind = m.tests[i].kind;
        list[i] = (struct filter_test){ .kind = kind,
                                        .of = m.tests[i].of,
                                        .binds = kind->binds != NULL &&
                                                 kind->binds(m.tests[i].of) };
        p->filter->binds = p->filter->binds || list[i].binds;
    }
    *f = (struct filter_field){ .tests = list, .len = m.len };
    f->decides = find_deciding(f);
    out->of = f;
    p->filter->binds = p->filter->binds || filter__asks_empty_in_array(out);
    return SHOAL_OK;
}

static void print_path(struct json_writer *w, struct slice name)
{
    json_key(w, "key");
    json_put_string(w, name);
}

static void print_field(struct json_writer *w, const struct filter_condition *c)
{
    const struct filter_field *f = c->of;
    json_begin_object(w);
    print_path(w, c->name);
    for (size_t i = 0; i < f->len; i++) {
        const struct filter_test *test = &f->tests[i];
        if (is_match(test->kind)) {
            json_key(w, "match");
            json_begin_object(w);
            json_key(w, test->kind->key);
            test->kind->print(w, test->of);
            json_end_object(w);
        } else {
            json_key(w, test->kind->key);
            test->kind->print(w, test->of);
        }
    }
    json_end_object(w);
}

static bool test_holds(const struct asking *a, const struct filter_test *test, struct json_value v)
{
    const void *bound = test->binds ? filter__bound_to(a->bound, test->of) : NULL;
    return work_spend(FILTER_STEPS + json_len(v)) && test->kind->holds(test->of, bound, v);
}

static bool some_test_holds(const struct asking *a, const struct filter_field *f,
                            struct json_value v)
{
    for (size_t i = 0; i < f->len; i++) {
        if (test_holds(a, &f->tests[i], v)) {
            return true;
        }
    }
    return false;
}

/* An array is asked element by element, one level deep. */
static bool found_value(void *arg, struct json_value v)
{
    struct asking *a = arg;
    const struct filter_field *f = a->condition->of;
    if (f->decides != NULL) {
        a->answer = test_holds(a, f->decides, v);
        return !a->answer;
    }
    if (json_kind(v) != JSON_ARRAY) {
        a->answer = some_test_holds(a, f, v);
        return !a->answer;
    }
    struct json_iter it = json_iter(v);
    struct json_value element;
    while (!a->answer && work_spend(1) && json_next(&it, NULL, &element)) {
        a->answer = some_test_holds(a, f, element);
    }
    return !a->answer;
}

static bool field_holds(const struct filter_bound *b, const struct filter_condition *c,
                        const struct filter_point *point, const struct json_value *payload)
{
    const struct filter_test *decides = ((const struct filter_field *)c->of)->decides;
    const struct field *nested = decides != NULL ? filter__bound_to(b, c) : NULL;
    if (nested != NULL) {
        return some_element_lacks(nested, c, payload);
    }
    const bool missing = decides != NULL && decides->kind->holds_without != NULL &&
                         decides->kind->holds_without(decides->of);
    return ask((struct asking){ .bound = b, .condition = c, .point = point }, payload, found_value,
               missing);
}

static enum shoal_err look_up_test(struct lookup *l, const struct field *field,
                                   const struct filter_test *test, struct verdict *out,
                                   struct errbuf *why)
{
    const struct test_lookup of = {
        .postings = &l->postings,
        .field = field,
        .bound = test->binds ? filter__bound_to(l->bound, test->of) : NULL,
    };
    *out = verdict_unknown();
    return test->kind->look_up(&of, test->of, out, why);
}

static enum shoal_err look_up_field(struct lookup *l, const struct filter_condition *c,
                                    const struct field *field, struct verdict *out,
                                    struct errbuf *why)
{
    const struct filter_field *f = c->of;
    if (f->decides != NULL) {
        return look_up_test(l, field, f->decides, out, why);
    }
    *out = verdict_none();
    for (size_t i = 0; i < f->len; i++) {
        struct verdict one;
        enum shoal_err rc = look_up_test(l, field, &f->tests[i], &one, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        if (verdict__or(l->postings.arena, out, &one, out) != SHOAL_OK) {
            return verdict__no_memory(why);
        }
    }
    return SHOAL_OK;
}

static bool field_looks_for_some(const struct filter_condition *c)
{
    const struct filter_test *decides = ((const struct filter_field *)c->of)->decides;
    return decides == NULL || decides->kind->looks_for_some == NULL ||
           decides->kind->looks_for_some(decides->of);
}

static bool field_is_cheap(const struct filter_condition *c)
{
    const struct filter_field *f = c->of;
    return f->len == 1 && f->tests[0].kind->is_cheap;
}

static unsigned field_needs(const struct filter_condition *c)
{
    const struct filter_field *f = c->of;
    unsigned needs = 0;
    for (size_t i = 0; i < f->len; i++) {
        needs |= f->tests[i].kind->needs(f->tests[i].of);
    }
    return needs;
}

static size_t field_values_len(const struct filter_condition *c)
{
    const struct filter_field *f = c->of;
    size_t longest = 0;
    for (size_t i = 0; i < f->len; i++) {
        const struct filter_test_kind *kind = f->tests[i].kind;
        const size_t len = kind->values_len == NULL ? 0 : kind->values_len(f->tests[i].of);
        longest = len > longest ? len : longest;
    }
    return longest;
}

const struct filter_condition_kind filter_condition_field = {
    .parse = parse_field,
    .print = print_field,
    .holds = field_holds,
    .look_up = look_up_field,
    .looks_for_some = field_looks_for_some,
    .is_cheap = field_is_cheap,
    .needs = field_needs,
    .values_len = field_values_len,
};

/* --- {"is_empty": {"key": path}}, {"is_null": {"key": path}} ---------------------------------- */

static enum shoal_err key_member(struct filter_parser *p, struct slice key, struct json_value v,
                                 void *out)
{
    struct filter_condition *c = out;
    return slice_is(key, "key") ? filter__path(p, v, c) : filter__unknown_key(p, key);
}

static enum shoal_err parse_key(struct filter_parser *p, struct json_value v,
                                struct filter_condition *out)
{
    enum shoal_err rc = filter__members(p, v, key_member, out);
    p->filter->binds = p->filter->binds || filter__asks_empty_in_array(out);
    return rc == SHOAL_OK && out->path.len == 0 ? filter__refuse(p, SHOAL_EPARSE, "key is expected")
                                                : rc;
}

static void print_key(struct json_writer *w, const struct filter_condition *c)
{
    json_begin_object(w);
    print_path(w, c->name);
    json_end_object(w);
}

static unsigned needs_presence(const struct filter_condition *c)
{
    (void)c;
    return NEEDS_PRESENCE;
}

static bool is_empty_holds(const struct filter_bound *b, const struct filter_condition *c,
                           const struct filter_point *point, const struct json_value *payload)
{
    const struct field *nested = filter__bound_to(b, c);
    if (nested != NULL) {
        return some_element_lacks(nested, c, payload);
    }
    return ask((struct asking){ .bound = b, .condition = c, .point = point }, payload, found_empty,
               true);
}

static enum shoal_err look_up_empty(struct lookup *l, const struct filter_condition *c,
                                    const struct field *field, struct verdict *out,
                                    struct errbuf *why)
{
    /* An index knows what a payload has as a whole, and nothing of its elements. */
    return filter__bound_to(l->bound, c) != NULL ? SHOAL_OK
                                                 : verdict__empty(&l->postings, field, out, why);
}

const struct filter_condition_kind filter_condition_is_empty = {
    .key = "is_empty",
    .parse = parse_key,
    .print = print_key,
    .holds = is_empty_holds,
    .look_up = look_up_empty,
    .needs = needs_presence,
};

static bool found_null(void *arg, struct json_value v)
{
    struct asking *a = arg;
    a->answer = work_spend(json_len(v)) && filter__value_is_null(v);
    return !a->answer;
}

static bool is_null_holds(const struct filter_bound *b, const struct filter_condition *c,
                          const struct filter_point *point, const struct json_value *payload)
{
    return ask((struct asking){ .bound = b, .condition = c, .point = point }, payload, found_null,
               false);
}

static enum shoal_err look_up_null(struct lookup *l, const struct filter_condition *c,
                                   const struct field *field, struct verdict *out,
                                   struct errbuf *why)
{
    (void)c;
    return verdict__null(&l->postings, field, out, why);
}

static bool is_always(const struct filter_condition *c)
{
    (void)c;
    return true;
}

const struct filter_condition_kind filter_condition_is_null = {
    .key = "is_null",
    .parse = parse_key,
    .print = print_key,
    .holds = is_null_holds,
    .look_up = look_up_null,
    .looks_for_some = is_always,
    .is_cheap = is_always,
    .needs = needs_presence,
};

/* --- {"nested": {"key": path, "filter": clause}} ---------------------------------------------- */

struct nested_members {
    struct filter_condition *condition;
    struct filter_clause *clause;
    bool has_filter;
};

static enum shoal_err nested_member(struct filter_parser *p, struct slice key, struct json_value v,
                                    void *out)
{
    struct nested_members *m = out;
    if (slice_is(key, "key")) {
        return filter__path(p, v, m->condition);
    }
    if (!slice_is(key, "filter")) {
        return filter__unknown_key(p, key);
    }
    m->has_filter = true;
    p->nested++;
    enum shoal_err rc = filter__clause(p, v, m->clause);
    p->nested--;
    return rc;
}

static enum shoal_err parse_nested(struct filter_parser *p, struct json_value v,
                                   struct filter_condition *out)
{
    enum shoal_err rc = SHOAL_OK;
    struct filter_clause *clause = filter__take(p, 1, sizeof(*clause), &rc);
    if (clause == NULL) {
        return rc;
    }
    struct nested_members m = { .condition = out, .clause = clause };
    rc = filter__members(p, v, nested_member, &m);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (out->path.len == 0 || !m.has_filter) {
        return filter__refuse(p, SHOAL_EPARSE, "key and filter are expected");
    }
    out->of = clause;
    if (json_path_each_element(&out->path, p->arena, &out->path) != SHOAL_OK ||
        field_name(&out->path, p->arena, &out->name) != SHOAL_OK) {
        return filter__refuse(p, SHOAL_ENOMEM, "out of memory");
    }
    return SHOAL_OK;
}

/* Parsing adds the "[]" again. */
static void print_nested(struct json_writer *w, const struct filter_condition *c)
{
    json_begin_object(w);
    print_path(w, slice_make(c->name.data, c->name.len - 2));
    json_key(w, "filter");
    filter__print_clause(w, c->of);
    json_end_object(w);
}

static bool found_element(void *arg, struct json_value v)
{
    struct asking *a = arg;
    a->answer = json_kind(v) == JSON_OBJECT &&
                filter__clause_holds(a->bound, a->condition->of, a->point, &v);
    return !a->answer;
}

static bool nested_holds(const struct filter_bound *b, const struct filter_condition *c,
                         const struct filter_point *point, const struct json_value *payload)
{
    return ask((struct asking){ .bound = b, .condition = c, .point = point }, payload,
               found_element, false);
}

const struct filter_condition_kind filter_condition_nested = {
    .key = "nested",
    .has_clause = true,
    .parse = parse_nested,
    .print = print_nested,
    .holds = nested_holds,
};
