#include "shard/filter/filter_names.h"

#include "base/scope.h"
#include "shard/filter/filter_bind.h"
#include "shard/filter/filter_tree.h"

/* So many conditions of a `must` are compared with each other. */
#define SIBLINGS_MAX 8U

struct field_lister {
    struct filter_bound unbound;
    struct arena *arena;
    filter_name_fn *each;
    void *arg;
};

static enum shoal_err name_clause(const struct field_lister *n, const struct filter_clause *clause,
                                  struct slice nested, bool is_negated);

static bool holds_without(const struct field_lister *n, const struct filter_condition *c)
{
    static const struct filter_point nobody;
    return c->kind->holds(&n->unbound, c, &nobody, NULL);
}

/* Returns whether the clause fails anyway without the field that `c` asks for. */
static bool needs_field(const struct field_lister *n, const struct filter_clause *clause,
                        const struct filter_condition *c)
{
    for (size_t i = 0; i < clause->must.len && i < SIBLINGS_MAX; i++) {
        const struct filter_condition *other = &clause->must.items[i];
        const size_t len = other->name.len;
        if (len > 0 && len <= c->name.len && memcmp(other->name.data, c->name.data, len) == 0 &&
            (len == c->name.len || c->name.data[len] == '[') && !holds_without(n, other)) {
            return true;
        }
    }
    return false;
}

static enum shoal_err name_condition(const struct field_lister *n, const struct filter_condition *c,
                                     struct slice nested, bool is_negated, bool is_needed)
{
    struct slice whole = nested;
    if (c->path.len > 0) {
        struct filter_name name = { .path = c->path };
        name.widens = !is_needed && holds_without(n, c) != is_negated;
        TRY(filter__whole_name(nested, c->name, n->arena, &whole));
        TRY(nested.len > 0 ? json_path_parse(whole, n->arena, &name.path, NULL) : SHOAL_OK);
        while (name.path.steps[name.path.len - 1].kind != JSON_STEP_KEY) {
            name.path.len--;
        }
        TRY(field_name(&name.path, n->arena, &name.text));
        TRY(n->each(n->arg, &name));
    }
    return c->kind->has_clause ? name_clause(n, c->of, whole, is_negated) : SHOAL_OK;
}

static enum shoal_err name_clause(const struct field_lister *n, const struct filter_clause *clause,
                                  struct slice nested, bool is_negated)
{
    const struct filter_conditions *lists[] = { &clause->must, &clause->should, &clause->must_not,
                                                &clause->min_should };
    for (size_t l = 0; l < sizeof(lists) / sizeof(lists[0]); l++) {
        for (size_t i = 0; i < lists[l]->len; i++) {
            const struct filter_condition *c = &lists[l]->items[i];
            TRY(name_condition(n, c, nested, is_negated != (lists[l] == &clause->must_not),
                               !is_negated && needs_field(n, clause, c)));
        }
    }
    return SHOAL_OK;
}

enum shoal_err filter_each_name(const struct filter *f, struct arena *arena, filter_name_fn *each,
                                void *arg)
{
    const struct field_lister n = { { .filter = f }, arena, each, arg };
    return filter_needs_payload(f) ? name_clause(&n, &f->root, SLICE_LIT(""), false) : SHOAL_OK;
}

enum shoal_err filter_has_field(struct slice path, struct arena *arena, const struct filter **out)
{
    static const bool yes = true;
    static const bool no = false;
    const struct filter *either[2];
    TRY(filter__make_test(path, &filter_test_is_empty, &no, arena, &either[0], NULL));
    TRY(filter__make_test(path, &filter_test_is_null, &yes, arena, &either[1], NULL));
    return filter_any(either, 2, arena, out);
}
