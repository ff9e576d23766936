#include "shard/filter/filter_names.h"

#include "base/scope.h"
#include "shard/filter/filter_bind.h"
#include "shard/filter/filter_tree.h"

struct name_walk {
    struct filter_bound unbound;
    struct arena *arena;
    filter_name_fn *each;
    void *arg;
};

static enum shoal_err name_clause(const struct name_walk *n, const struct filter_clause *clause,
                                  struct slice nested, bool is_negated);

static enum shoal_err name_condition(const struct name_walk *n, const struct filter_condition *c,
                                     struct slice nested, bool is_negated)
{
    static const struct filter_point nobody;
    struct slice whole = nested;
    if (c->path.len > 0) {
        struct filter_name name = { .path = c->path };
        name.widens = c->kind->holds(&n->unbound, c, &nobody, NULL) != is_negated;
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

static enum shoal_err name_clause(const struct name_walk *n, const struct filter_clause *clause,
                                  struct slice nested, bool is_negated)
{
    const struct filter_conditions *lists[] = { &clause->must, &clause->should, &clause->must_not,
                                                &clause->min_should };
    for (size_t l = 0; l < sizeof(lists) / sizeof(lists[0]); l++) {
        for (size_t i = 0; i < lists[l]->len; i++) {
            TRY(name_condition(n, &lists[l]->items[i], nested,
                               is_negated != (lists[l] == &clause->must_not)));
        }
    }
    return SHOAL_OK;
}

enum shoal_err filter_each_name(const struct filter *f, struct arena *arena, filter_name_fn *each,
                                void *arg)
{
    const struct name_walk n = { { .filter = f }, arena, each, arg };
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
