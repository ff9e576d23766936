#include "shard/filter/filter_bind.h"

#include "base/array.h"
#include "base/work.h"
#include "shard/filter/filter_join.h"
#include "shard/filter/filter_tree.h"

#include <assert.h>
#include <stdlib.h>

struct filter_binding {
    const void *test; /* filter_test.of, or a condition */
    const void *bound;
};

/* Up to so many are searched one by one. */
#define FEW_TESTS 8

struct binding {
    struct arena *arena;
    struct field_finder fields;
    struct slice nested; /* path of the elements that are asked; empty: whole payloads */
    struct filter_binding *tests;
    size_t len, cap;
    struct errbuf *why;
};

enum shoal_err filter__whole_name(struct slice nested, struct slice name, struct arena *arena,
                                  struct slice *out)
{
    *out = name;
    if (nested.len == 0) {
        return SHOAL_OK;
    }
    char *whole = arena_alloc(arena, nested.len + 1 + name.len);
    if (whole == NULL) {
        return SHOAL_ENOMEM;
    }
    memcpy(whole, nested.data, nested.len);
    whole[nested.len] = '.';
    memcpy(whole + nested.len + 1, name.data, name.len);
    *out = slice_make(whole, nested.len + 1 + name.len);
    return SHOAL_OK;
}

static enum shoal_err no_memory(const struct binding *b)
{
    return err_set(b->why, SHOAL_ENOMEM, "out of memory for the words of a filter");
}

static enum shoal_err add(struct binding *b, const void *test, const void *bound)
{
    const struct filter_binding binding = { .test = test, .bound = bound };
    const enum shoal_err rc = ARRAY_PUSH(b->arena, b->tests, b->len, &b->cap, binding);
    return rc == SHOAL_OK ? rc : no_memory(b);
}

static enum shoal_err bind_field(struct binding *b, const struct filter_condition *c)
{
    const struct filter_field *f = c->of;
    const struct field *field = NULL; /* stays NULL where there is no index */
    struct slice name;
    for (size_t i = 0; i < f->len; i++) {
        const struct filter_test *test = &f->tests[i];
        const void *bound = NULL;
        if (!test->binds) {
            continue;
        }
        if (filter__whole_name(b->nested, c->name, b->arena, &name) != SHOAL_OK) {
            return no_memory(b);
        }
        enum shoal_err rc = state_field_find(&b->fields, name, &field, b->why);
        if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND) {
            return rc;
        }
        if (test->kind->bind(test->of, field, b->arena, &bound) != SHOAL_OK) {
            return no_memory(b);
        }
        rc = bound == NULL ? SHOAL_OK : add(b, test->of, bound);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

/* Within a `nested` condition on the index's own array, the element is chosen already. */
static enum shoal_err bind_empty(struct binding *b, const struct filter_condition *c)
{
    const struct field *field = NULL;
    struct slice name;
    if (filter__whole_name(b->nested, c->name, b->arena, &name) != SHOAL_OK) {
        return no_memory(b);
    }
    const enum shoal_err rc = state_field_find(&b->fields, name, &field, b->why);
    if (rc != SHOAL_OK) {
        return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
    }
    return field->nested_steps > 0 && field->nested_steps < c->path.len ? add(b, c, field)
                                                                        : SHOAL_OK;
}

static enum shoal_err bind_clause(struct binding *b, const struct filter_clause *clause);

static enum shoal_err bind_condition(struct binding *b, const struct filter_condition *c)
{
    if (!work_spend(FILTER_STEPS + b->nested.len)) {
        return work_status(b->why);
    }
    if (filter__asks_empty_in_array(c)) {
        return bind_empty(b, c);
    }
    if (c->kind == &filter_condition_field) {
        return bind_field(b, c);
    }
    if (!c->kind->has_clause) {
        return SHOAL_OK;
    }
    const struct slice before = b->nested;
    if (c->name.len > 0 && filter__whole_name(before, c->name, b->arena, &b->nested) != SHOAL_OK) {
        return no_memory(b);
    }
    enum shoal_err rc = bind_clause(b, c->of);
    b->nested = before;
    return rc;
}

static enum shoal_err bind_clause(struct binding *b, const struct filter_clause *clause)
{
    const struct filter_conditions *lists[] = { &clause->must, &clause->should, &clause->must_not,
                                                &clause->min_should };
    for (size_t l = 0; l < sizeof(lists) / sizeof(lists[0]); l++) {
        for (size_t i = 0; i < lists[l]->len; i++) {
            enum shoal_err rc = bind_condition(b, &lists[l]->items[i]);
            if (rc != SHOAL_OK) {
                return rc;
            }
        }
    }
    return SHOAL_OK;
}

static int compare_tests(const void *a, const void *b)
{
    const struct filter_binding *x = a;
    const struct filter_binding *y = b;
    return ((uintptr_t)x->test > (uintptr_t)y->test) - ((uintptr_t)x->test < (uintptr_t)y->test);
}

enum shoal_err filter_bind(const struct filter *f, const struct state *s, struct store_txn *txn,
                           struct arena *arena, struct filter_bound *out, struct errbuf *why)
{
    struct binding b = { .arena = arena,
                         .fields = { .state = s, .txn = txn, .arena = arena },
                         .why = why };
    *out = (struct filter_bound){ .filter = f };
    if (filter_join_make(f, s, txn, arena, &out->join) != SHOAL_OK) {
        return no_memory(&b);
    }
    if (!f->binds) {
        return SHOAL_OK;
    }
    enum shoal_err rc = bind_clause(&b, &f->root);
    if (rc != SHOAL_OK) {
        return rc;
    }
    assert(b.nested.len == 0);
    if (b.len > FEW_TESTS) {
        qsort(b.tests, b.len, sizeof(*b.tests), compare_tests);
    }
    out->tests = b.tests;
    out->tests_len = b.len;
    return SHOAL_OK;
}

const void *filter__bound_to(const struct filter_bound *b, const void *test)
{
    if (b->tests_len > FEW_TESTS) {
        const struct filter_binding key = { .test = test };
        const struct filter_binding *found = bsearch(&key, b->tests, b->tests_len, sizeof(key),
                                                     compare_tests);
        return found != NULL ? found->bound : NULL;
    }
    for (size_t i = 0; i < b->tests_len; i++) {
        if (b->tests[i].test == test) {
            return b->tests[i].bound;
        }
    }
    return NULL;
}
