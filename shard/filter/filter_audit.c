#include "shard/filter/filter_audit.h"

#include "shard/filter/filter_bind.h"
#include "shard/filter/filter_tree.h"
#include "shard/filter/formula_tree.h"

#include <stdio.h>

#define LISTS_LEN 4
#define LISTS_OF(c)                                                \
    {                                                              \
        &(c)->must, &(c)->should, &(c)->must_not, &(c)->min_should \
    }

/* --- size ------------------------------------------------------------------------------------- */

static void measure_clause(const struct filter_clause *clause, struct filter_size *out)
{
    const struct filter_conditions *const lists[LISTS_LEN] = LISTS_OF(clause);
    for (size_t l = 0; l < LISTS_LEN; l++) {
        for (size_t i = 0; i < lists[l]->len; i++) {
            const struct filter_condition *c = &lists[l]->items[i];
            if (c->kind->has_clause) {
                measure_clause(c->of, out);
                continue;
            }
            const size_t len = c->kind->values_len != NULL ? c->kind->values_len(c) : 0;
            out->values_max = len > out->values_max ? len : out->values_max;
            out->conditions++;
        }
    }
}

void filter_measure(const struct filter *f, struct filter_size *out)
{
    *out = (struct filter_size){ 0 };
    if (f != NULL) {
        measure_clause(&f->root, out);
    }
}

/* --- values ----------------------------------------------------------------------------------- */

static bool clause_requires_value(const struct filter_clause *clause, struct slice path)
{
    for (size_t i = 0; i < clause->must.len; i++) {
        const struct filter_condition *c = &clause->must.items[i];
        if (c->kind == &filter_condition_clause
                ? clause_requires_value(c->of, path)
                : filter__wanted_values(c) != NULL && slice_equal(c->name, path)) {
            return true;
        }
    }
    return false;
}

bool filter_requires_value(const struct filter *f, struct slice path)
{
    return f != NULL && clause_requires_value(&f->root, path);
}

const struct slice *filter_required_texts(const struct filter *f, struct slice path, size_t *len)
{
    *len = 0;
    for (size_t i = 0; f != NULL && i < f->root.must.len; i++) {
        const struct filter_condition *c = &f->root.must.items[i];
        const struct filter_list *l = filter__wanted_values(c);
        if (l != NULL && slice_equal(c->name, path)) {
            *len = l->texts_len;
            return l->texts;
        }
    }
    return NULL;
}

/* --- form ------------------------------------------------------------------------------------- */

static bool is_empty_list(const struct filter_condition *c)
{
    const struct filter_list *l = filter__wanted_values(c);
    return l != NULL ? !l->is_bool && l->ints_len + l->texts_len == 0
                     : c->kind == &filter_condition_has_id && c->kind->values_len(c) == 0;
}

/* Returns whether the clause holds if its conditions all turn out for it, or all against it. */
static bool clause_holds(const struct filter_clause *clause, bool at_best, struct filter_keys *keys)
{
    const struct filter_conditions *const lists[LISTS_LEN] = LISTS_OF(clause);
    size_t holding[LISTS_LEN] = { 0 };
    for (size_t l = 0; l < LISTS_LEN; l++) {
        const bool may_hold = at_best != (lists[l] == &clause->must_not);
        for (size_t i = 0; i < lists[l]->len; i++) {
            const struct filter_condition *c = &lists[l]->items[i];
            bool is_known = c->path.len == 0;
            for (const char *const *name = keys->known; !is_known && *name != NULL; name++) {
                is_known = slice_is(c->path.steps[0].key, *name);
            }
            keys->unknown = is_known ? keys->unknown : c->name;
            holding[l] += c->kind == &filter_condition_clause ? clause_holds(c->of, may_hold, keys)
                                                              : may_hold && !is_empty_list(c);
        }
    }
    return holding[0] == clause->must.len && (clause->should.len == 0 || holding[1] > 0) &&
           holding[2] == 0 && (!clause->has_min_should || holding[3] >= clause->min_count);
}

bool filter_always_holds(const struct filter *f, struct filter_keys *keys)
{
    return f == NULL || clause_holds(&f->root, false, keys);
}

/* --- indexes ---------------------------------------------------------------------------------- */

static const struct {
    unsigned meets;
    const char *type;
} types[] = {
    { NEEDS_BOOLS, "bool" },
    { NEEDS_MOMENTS, "datetime" },
    { NEEDS_FLOAT_RANGES, "float" },
    { NEEDS_PLACES, "geo" },
    { NEEDS_INTEGERS | NEEDS_INTEGER_RANGES, "integer" },
    { NEEDS_KEYWORDS | NEEDS_PREFIXES, "keyword" },
    { NEEDS_WORDS | NEEDS_PHRASES, "text" },
    { NEEDS_UUIDS, "uuid" },
};

/* The needs that an index meets. */
static unsigned met_by(const struct field *f)
{
    unsigned meets = NEEDS_PRESENCE;
    switch (f->type) {
    case FIELD_KEYWORD:
        return meets | NEEDS_KEYWORDS | (f->prefixes ? (unsigned)NEEDS_PREFIXES : 0);
    case FIELD_INTEGER:
        meets |= f->lookup ? (unsigned)NEEDS_INTEGERS : 0;
        return meets | (f->range ? (unsigned)NEEDS_INTEGER_RANGES : 0);
    case FIELD_FLOAT: return meets | NEEDS_FLOAT_RANGES;
    case FIELD_BOOL: return meets | NEEDS_BOOLS;
    case FIELD_DATETIME: return meets | NEEDS_MOMENTS;
    case FIELD_GEO: return meets | NEEDS_PLACES;
    case FIELD_UUID: return meets | NEEDS_UUIDS;
    case FIELD_TEXT:
        meets |= f->text.tokenizer == TEXT_WHITESPACE ? (unsigned)NEEDS_TOKENS : 0;
        return meets | NEEDS_WORDS | (f->phrases ? (unsigned)NEEDS_PHRASES : 0);
    }
    return meets;
}

struct search_for_lack {
    const struct field *fields;
    size_t fields_len;
    struct arena *arena;
    struct filter_lack *out;
};

static void print_types(unsigned needs, char out[80])
{
    size_t at = 0;
    out[0] = '\0';
    for (size_t i = 0; i < sizeof(types) / sizeof(types[0]); i++) {
        if ((needs & (types[i].meets | NEEDS_PRESENCE)) != 0) {
            at += (size_t)snprintf(out + at, 80 - at, "%s%s", at > 0 ? ", " : "", types[i].type);
        }
    }
}

static void check_path(const struct search_for_lack *s, struct slice name, unsigned needs)
{
    if (needs == 0) {
        return;
    }
    for (size_t i = 0; i < s->fields_len; i++) {
        if (slice_equal(s->fields[i].name, name) && (met_by(&s->fields[i]) & needs) != 0) {
            return;
        }
    }
    s->out->path = name;
    print_types(needs, s->out->types);
}

/* `nested`: path of the elements that the clause is asked of; empty: of whole payloads. */
static enum shoal_err check_clause(const struct search_for_lack *s, struct slice nested,
                                   const struct filter_clause *clause)
{
    const struct filter_conditions *const lists[LISTS_LEN] = LISTS_OF(clause);
    for (size_t l = 0; l < LISTS_LEN; l++) {
        for (size_t i = 0; i < lists[l]->len && s->out->path.len == 0; i++) {
            const struct filter_condition *c = &lists[l]->items[i];
            struct slice name = nested;
            if (c->name.len > 0 &&
                filter__whole_name(nested, c->name, s->arena, &name) != SHOAL_OK) {
                return SHOAL_ENOMEM;
            }
            if (c->kind->needs != NULL) {
                check_path(s, name, c->kind->needs(c));
            }
            if (c->kind->has_clause && check_clause(s, name, c->of) != SHOAL_OK) {
                return SHOAL_ENOMEM;
            }
        }
    }
    return SHOAL_OK;
}

enum shoal_err filter_find_lack(const struct filter *f, const struct field *fields,
                                size_t fields_len, struct arena *arena, struct filter_lack *out)
{
    *out = (struct filter_lack){ .types = "" };
    const struct search_for_lack s = {
        .fields = fields, .fields_len = fields_len, .arena = arena, .out = out
    };
    return check_clause(&s, slice_make(NULL, 0), &f->root);
}

static enum shoal_err check_part(const struct search_for_lack *s, const struct formula_part *part)
{
    enum shoal_err rc = SHOAL_OK;
    switch (part->op) {
    case FORMULA_NUMBER:
        check_path(s, part->name, NEEDS_FLOAT_RANGES | NEEDS_INTEGER_RANGES | NEEDS_INTEGERS);
        break;
    case FORMULA_DISTANCE: check_path(s, part->name, NEEDS_PLACES); break;
    case FORMULA_MOMENT: check_path(s, part->name, NEEDS_MOMENTS); break;
    case FORMULA_CONDITION:
        rc = check_clause(s, slice_make(NULL, 0), &part->condition->root);
        break;
    default: break;
    }
    for (size_t i = 0; i < part->parts_len && rc == SHOAL_OK && s->out->path.len == 0; i++) {
        rc = check_part(s, &part->parts[i]);
    }
    return rc;
}

enum shoal_err formula_find_lack(const struct formula *f, const struct field *fields,
                                 size_t fields_len, struct arena *arena, struct filter_lack *out)
{
    *out = (struct filter_lack){ .types = "" };
    const struct search_for_lack s = {
        .fields = fields, .fields_len = fields_len, .arena = arena, .out = out
    };
    return check_part(&s, &f->root);
}
