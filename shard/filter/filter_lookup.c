/* Clauses over verdicts; what indexes say of a condition stands with its kind.
 *
 * Of a `must` clause the conditions that cost a look-up or two are asked first. If few rows are
 * left over then, the others (ranges, prefixes, nested clauses) are left to the payloads of these:
 * a range over half of a shard costs more than a hundred payloads.
 *
 * In a remote state the lookup is rehearsed first, so that its postings come in one round. Those of
 * the costly conditions beside cheap ones come later, if they are needed. */
#include "shard/filter/filter_lookup.h"

#include "base/work.h"
#include "shard/filter/filter_bind.h"
#include "shard/filter/filter_join.h"
#include "shard/filter/filter_tree.h"
#include "shard/filter/filter_verdict.h"
#include "shard/segment/generation.h"

#include <assert.h>

/* So many payloads are read in the time of a wide range. */
#define FEW_ROWS 64u
/* Conditions times count of a min_should that are combined here; more are left to the payloads. */
#define MIN_SHOULD_STEPS_MAX 256u
/* Memory after which the conditions that are left are left to the payloads, too: so much, and so
 * many bitmaps of all rows there ever were. */
#define BYTES_ENOUGH ((size_t)64 << 20)
#define BITMAPS_ENOUGH 32u
/* The work of a condition beside its postings and the words of a bitmap. */
#define LOOKUP_STEPS 256u

static enum shoal_err look_up_clause(struct lookup *l, const struct filter_clause *c,
                                     struct verdict *out, struct errbuf *why);

void lookup__note_unindexed(struct lookup *l, struct slice name)
{
    if (l->out->unindexed++ == 0) {
        l->out->first_key = name;
    }
}

/* --- conditions ------------------------------------------------------------------------------- */

/* A condition on one path. Of elements the index knows what the payload has as a whole. */
static enum shoal_err look_up_path(struct lookup *l, const struct filter_condition *c,
                                   struct verdict *out, struct errbuf *why)
{
    struct slice name;
    const struct field *field = NULL;
    if (filter__whole_name(l->nested, c->name, l->postings.arena, &name) != SHOAL_OK) {
        return verdict__no_memory(why);
    }
    enum shoal_err rc = state_field_find(&l->fields, name, &field, why);
    if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND) {
        return rc;
    }
    if (field != NULL && field_is_filled(field, l->g)) {
        assert(c->kind->look_up != NULL);
        rc = c->kind->look_up(l, c, field, out, why);
        rc = rc == SHOAL_OK ? verdict__checked(filter__join_verdict(l, c, field, out, why), why)
                            : rc;
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    if (l->nested.len > 0) {
        const bool some = c->kind->looks_for_some != NULL && c->kind->looks_for_some(c);
        *out = (struct verdict){ .sure = rows_none(), .maybe = some ? out->maybe : rows_all() };
    }
    if (verdict_is_unknown(out)) {
        lookup__note_unindexed(l, name);
    }
    return SHOAL_OK;
}

/* Elements that satisfy all of a clause: what the verdict says of "some element" is the most that
 * can be known. */
static enum shoal_err look_up_nested(struct lookup *l, const struct filter_condition *c,
                                     struct verdict *out, struct errbuf *why)
{
    const struct slice before = l->nested;
    if (filter__whole_name(before, c->name, l->postings.arena, &l->nested) != SHOAL_OK) {
        return verdict__no_memory(why);
    }
    const enum shoal_err rc = look_up_clause(l, c->of, out, why);
    l->nested = before;
    if (rc != SHOAL_OK) {
        return rc;
    }
    *out = (struct verdict){ .sure = rows_none(), .maybe = out->maybe };
    return SHOAL_OK;
}

static enum shoal_err look_up(struct lookup *l, const struct filter_condition *c,
                              struct verdict *out, struct errbuf *why)
{
    *out = verdict_unknown();
    if (!work_spend(LOOKUP_STEPS + l->nested.len + l->rows / 64)) {
        return work_status(why);
    }
    if (l->postings.arena->used > l->enough) {
        return SHOAL_OK;
    }
    if (c->kind->has_clause) {
        return c->name.len > 0 ? look_up_nested(l, c, out, why)
                               : look_up_clause(l, c->of, out, why);
    }
    if (c->name.len > 0) {
        return look_up_path(l, c, out, why);
    }
    return c->kind->look_up != NULL && !l->postings.is_rehearsal
               ? c->kind->look_up(l, c, NULL, out, why)
               : SHOAL_OK;
}

/* --- clauses ---------------------------------------------------------------------------------- */

static enum shoal_err look_up_must(struct lookup *l, const struct filter_conditions *list,
                                   bool cheap, struct verdict *v, struct errbuf *why)
{
    for (size_t i = 0; i < list->len; i++) {
        const struct filter_condition *c = &list->items[i];
        struct verdict one = verdict_unknown();
        if ((c->kind->is_cheap != NULL && c->kind->is_cheap(c)) != cheap) {
            continue;
        }
        if (v->maybe.len == 0 && !v->maybe.others && !(cheap && l->postings.is_rehearsal)) {
            return SHOAL_OK;
        }
        if (cheap || rows_count(&v->maybe) > FEW_ROWS) {
            enum shoal_err rc = look_up(l, c, &one, why);
            if (rc != SHOAL_OK) {
                return rc;
            }
        }
        if (verdict__and(l->postings.arena, v, &one, v) != SHOAL_OK) {
            return verdict__no_memory(why);
        }
    }
    return SHOAL_OK;
}

static enum shoal_err look_up_some(struct lookup *l, const struct filter_conditions *list,
                                   struct verdict *out, struct errbuf *why)
{
    *out = verdict_none();
    for (size_t i = 0; i < list->len; i++) {
        struct verdict one;
        enum shoal_err rc = look_up(l, &list->items[i], &one, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        if (verdict__or(l->postings.arena, out, &one, out) != SHOAL_OK) {
            return verdict__no_memory(why);
        }
    }
    return SHOAL_OK;
}

/* holding[j]: at least j of the conditions so far hold. */
static enum shoal_err look_up_at_least(struct lookup *l, const struct filter_conditions *list,
                                       uint64_t count, struct verdict *out, struct errbuf *why)
{
    struct arena *arena = l->postings.arena;
    *out = verdict_none();
    if (count > list->len) {
        return SHOAL_OK;
    }
    *out = verdict_unknown();
    if (count * list->len > MIN_SHOULD_STEPS_MAX) {
        return SHOAL_OK;
    }
    struct verdict *holding = arena_array(arena, count + 1, sizeof(*holding));
    if (holding == NULL) {
        return verdict__no_memory(why);
    }
    holding[0] = verdict_exact(rows_all());
    for (uint64_t j = 1; j <= count; j++) {
        holding[j] = verdict_none();
    }
    for (size_t i = 0; i < list->len; i++) {
        struct verdict one;
        struct verdict more;
        enum shoal_err rc = look_up(l, &list->items[i], &one, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        for (uint64_t j = count; j >= 1; j--) {
            if (verdict__and(arena, &holding[j - 1], &one, &more) != SHOAL_OK ||
                verdict__or(arena, &holding[j], &more, &holding[j]) != SHOAL_OK) {
                return verdict__no_memory(why);
            }
        }
    }
    *out = holding[count];
    return SHOAL_OK;
}

static enum shoal_err look_up_clause(struct lookup *l, const struct filter_clause *c,
                                     struct verdict *out, struct errbuf *why)
{
    struct arena *arena = l->postings.arena;
    struct verdict v = verdict_exact(rows_all());
    struct verdict part;
    enum shoal_err rc = look_up_must(l, &c->must, true, &v, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (c->must_not.len > 0) {
        rc = look_up_some(l, &c->must_not, &part, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        if (verdict__not(arena, &part, &part) != SHOAL_OK ||
            verdict__and(arena, &v, &part, &v) != SHOAL_OK) {
            return verdict__no_memory(why);
        }
    }
    if (c->should.len > 0) {
        rc = look_up_some(l, &c->should, &part, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        if (verdict__and(arena, &v, &part, &v) != SHOAL_OK) {
            return verdict__no_memory(why);
        }
    }
    if (c->has_min_should) {
        rc = look_up_at_least(l, &c->min_should, c->min_count, &part, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        if (verdict__and(arena, &v, &part, &v) != SHOAL_OK) {
            return verdict__no_memory(why);
        }
    }
    rc = look_up_must(l, &c->must, false, &v, why);
    *out = v;
    return rc;
}

/* --- the whole -------------------------------------------------------------------------------- */

/* Whether the filter lets only one tenant's points through. */
static enum shoal_err note_tenant(struct lookup *l, const struct filter_clause *root,
                                  struct errbuf *why)
{
    struct filter_found *out = l->out;
    out->tenant_alone = root->must.len == 1 && root->should.len == 0 && root->must_not.len == 0 &&
                        !root->has_min_should;
    for (size_t i = 0; i < root->must.len && out->tenants == 0; i++) {
        const struct field *field = NULL;
        const struct slice *text = filter__only_text(&root->must.items[i]);
        if (text == NULL) {
            continue;
        }
        enum shoal_err rc = state_field_find(&l->fields, root->must.items[i].name, &field, why);
        if (rc == SHOAL_ENOTFOUND) {
            continue;
        }
        if (rc != SHOAL_OK) {
            return rc;
        }
        if (field->tenant && !l->has_joined_tenants) {
            field_value_text(field, *text, &out->tenant);
            out->tenants = out->tenant.exact ? field->changed : 0;
        }
    }
    return SHOAL_OK;
}

/* It finds no rows, which must reach neither the cache nor the result. */
static enum shoal_err rehearse(struct lookup l, const struct filter_clause *root,
                               struct errbuf *why)
{
    struct filter_found unused = { .exact = false };
    struct verdict v;
    l.postings.is_rehearsal = true;
    l.postings.ranges = NULL;
    l.postings.words = NULL;
    l.g = NULL;
    l.out = &unused;
    return look_up_clause(&l, root, &v, why);
}

enum shoal_err filter_look_up(const struct filter *f, const struct state *state,
                              struct store_txn *txn, struct range_cache *ranges,
                              const struct generation *g, struct arena *arena,
                              struct filter_found *out, struct errbuf *why)
{
    *out = (struct filter_found){ .exact = false };
    struct state_meta meta;
    enum shoal_err rc = state_meta_get(state, txn, &meta, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = filter_bind(f, state, txn, arena, &out->bound, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct verdict v;
    struct lookup l = {
        .postings = { .state = state,
                      .txn = txn,
                      .arena = arena,
                      .ranges = ranges,
                      .words = g == NULL ? NULL : &g->words },
        .g = g,
        .bound = &out->bound,
        .fields = { .state = state, .txn = txn, .arena = arena },
        .enough = BYTES_ENOUGH + BITMAPS_ENOUGH * (size_t)(meta.next_row / 8),
        .rows = meta.next_row,
        .out = out,
    };
    rc = store_is_remote(txn) ? rehearse(l, &f->root, why) : SHOAL_OK;
    rc = rc == SHOAL_OK ? look_up_clause(&l, &f->root, &v, why) : rc;
    postings_end(&l.postings);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = note_tenant(&l, &f->root, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (g != NULL && (generation_drop_hidden(g, arena, &v.sure) != SHOAL_OK ||
                      generation_drop_hidden(g, arena, &v.maybe) != SHOAL_OK)) {
        return verdict__no_memory(why);
    }
    assert(!v.exact || rows_count(&v.sure) == rows_count(&v.maybe));
    out->sure = v.sure;
    out->maybe = v.maybe;
    out->exact = v.exact;
    return SHOAL_OK;
}
