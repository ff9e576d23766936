/* Asking a filter of one point. Nothing here allocates or fails. */
#include "base/work.h"
#include "shard/filter/filter_lookup.h"
#include "shard/filter/filter_tree.h"

#include <stdlib.h>

/* Up to this length a list is searched one by one, above it by halves. */
#define FEW_VALUES 8

int filter_id_compare(const void *a, const void *b)
{
    return point_id_compare(a, b);
}

bool filter__list_has(const void *list, size_t len, size_t size, const void *value,
                      int (*compare)(const void *, const void *))
{
    if (len > FEW_VALUES) {
        return bsearch(value, list, len, size, compare) != NULL;
    }
    const char *at = list;
    for (size_t i = 0; i < len; i++, at += size) {
        if (compare(value, at) == 0) {
            return true;
        }
    }
    return false;
}

/* How many conditions hold; counting stops at `enough`. */
static uint64_t count_holding(const struct filter_bound *b, const struct filter_conditions *list,
                              uint64_t enough, const struct filter_point *point,
                              const struct json_value *payload)
{
    uint64_t n = 0;
    for (size_t i = 0; i < list->len && n < enough && work_spend(FILTER_STEPS); i++) {
        const struct filter_condition *c = &list->items[i];
        n += c->kind->holds(b, c, point, payload);
    }
    return n;
}

bool filter__clause_holds(const struct filter_bound *b, const struct filter_clause *clause,
                          const struct filter_point *point, const struct json_value *payload)
{
    for (size_t i = 0; i < clause->must.len; i++) {
        const struct filter_condition *c = &clause->must.items[i];
        if (!work_spend(FILTER_STEPS) || !c->kind->holds(b, c, point, payload)) {
            return false;
        }
    }
    return count_holding(b, &clause->must_not, 1, point, payload) == 0 &&
           (clause->should.len == 0 || count_holding(b, &clause->should, 1, point, payload) == 1) &&
           (!clause->has_min_should || count_holding(b, &clause->min_should, clause->min_count,
                                                     point, payload) == clause->min_count);
}

bool filter_matches(const struct filter_bound *b, const struct filter_point *point,
                    const struct json_value *payload)
{
    return b->filter == NULL || filter__clause_holds(b, &b->filter->root, point, payload);
}

bool filter_is_empty(const struct filter *f)
{
    return f == NULL || (f->root.must.len == 0 && f->root.should.len == 0 &&
                         f->root.must_not.len == 0 && !f->root.has_min_should);
}

static uint64_t clause_weight(const struct filter_clause *clause);

static uint64_t condition_weight(const struct filter_condition *c)
{
    if (c->kind->has_clause) {
        return 1 + clause_weight(c->of);
    }
    const struct filter_field *f = c->kind == &filter_condition_field ? c->of : NULL;
    uint64_t weight = 1;
    for (size_t i = 0; f != NULL && i < f->len; i++) {
        const struct filter_test *test = &f->tests[i];
        weight += test->kind->weight != NULL ? test->kind->weight(test->of) : 0;
    }
    return weight;
}

static uint64_t clause_weight(const struct filter_clause *clause)
{
    const struct filter_conditions *lists[] = { &clause->must, &clause->should, &clause->must_not,
                                                &clause->min_should };
    uint64_t weight = 0;
    for (size_t l = 0; l < sizeof(lists) / sizeof(lists[0]); l++) {
        for (size_t i = 0; i < lists[l]->len; i++) {
            weight += condition_weight(&lists[l]->items[i]);
        }
    }
    return weight;
}

uint64_t filter_weight(const struct filter *f)
{
    return f == NULL ? 0 : clause_weight(&f->root);
}

bool filter_needs_payload(const struct filter *f)
{
    return f != NULL && f->needs_payload;
}

/* Returns false when it has no conditions `left` to look at. */
static bool list_members(const struct filter_clause *clause, struct slice *keys, size_t *len,
                         size_t *left)
{
    const struct filter_conditions *lists[] = { &clause->must, &clause->should, &clause->must_not,
                                                &clause->min_should };
    for (size_t l = 0; l < sizeof(lists) / sizeof(lists[0]); l++) {
        for (size_t i = 0; i < lists[l]->len; i++) {
            const struct filter_condition *c = &lists[l]->items[i];
            if ((*left)-- == 0) {
                return false;
            }
            if (c->path.len > 0) {
                keys[(*len)++] = c->path.steps[0].key;
            } else if (c->kind->has_clause && !list_members(c->of, keys, len, left)) {
                return false;
            }
        }
    }
    return true;
}

size_t filter_members(const struct filter *f, struct slice *keys, size_t max)
{
    size_t len = 0;
    return list_members(&f->root, keys, &len, &max) ? len : 0;
}
