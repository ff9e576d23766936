#include "shard/filter/filter_verdict.h"

#include <assert.h>

/* Where nothing may match, nothing is undecided either. */
static struct verdict settled(struct verdict v)
{
    const bool none = v.maybe.len == 0 && !v.maybe.others;
    v.exact = v.exact || none;
    return v;
}

enum shoal_err verdict__and(struct arena *arena, const struct verdict *a, const struct verdict *b,
                            struct verdict *out)
{
    if (verdict_is_unknown(b)) {
        *out = settled((struct verdict){ .sure = rows_none(), .maybe = a->maybe });
        return SHOAL_OK;
    }
    struct verdict v = { .exact = a->exact && b->exact };
    enum shoal_err rc = rows_and(arena, &a->sure, &b->sure, &v.sure);
    if (rc != SHOAL_OK) {
        return rc;
    }
    v.maybe = v.sure;
    if (!v.exact) {
        rc = rows_and(arena, &a->maybe, &b->maybe, &v.maybe);
    }
    *out = settled(v);
    return rc;
}

enum shoal_err verdict__or(struct arena *arena, const struct verdict *a, const struct verdict *b,
                           struct verdict *out)
{
    if (verdict_is_unknown(b)) {
        *out = (struct verdict){ .sure = a->sure, .maybe = rows_all() };
        return SHOAL_OK;
    }
    struct verdict v = { .exact = a->exact && b->exact };
    enum shoal_err rc = rows_or(arena, &a->sure, &b->sure, &v.sure);
    if (rc != SHOAL_OK) {
        return rc;
    }
    v.maybe = v.sure;
    if (!v.exact) {
        rc = rows_or(arena, &a->maybe, &b->maybe, &v.maybe);
    }
    *out = settled(v);
    return rc;
}

enum shoal_err verdict__not(struct arena *arena, const struct verdict *a, struct verdict *out)
{
    struct verdict v = { .exact = a->exact };
    enum shoal_err rc = rows_not(arena, &a->maybe, &v.sure);
    if (rc != SHOAL_OK) {
        return rc;
    }
    v.maybe = v.sure;
    if (!v.exact) {
        rc = rows_not(arena, &a->sure, &v.maybe);
    }
    *out = settled(v);
    return rc;
}

enum shoal_err verdict__no_memory(struct errbuf *why)
{
    return err_set(why, SHOAL_ENOMEM, "out of memory for the rows of a filter");
}

enum shoal_err verdict__checked(enum shoal_err rc, struct errbuf *why)
{
    return rc == SHOAL_ENOMEM ? verdict__no_memory(why) : rc;
}

/* --- the rows that have one of several values ------------------------------------------------- */

struct value_lookup value_lookup_begin(struct postings *p, const struct field *field, size_t values)
{
    return (struct value_lookup){ .postings = p,
                                  .field = field,
                                  .values = values,
                                  .one = rows_none(),
                                  .open = { .arena = p->arena },
                                  .sure = { .arena = p->arena },
                                  .exact = true };
}

enum shoal_err value_lookup_add(struct value_lookup *l, const struct field_value *value,
                                struct errbuf *why)
{
    assert(l->values > 0);
    struct rows rows;
    const enum shoal_err rc = postings_value(l->postings, l->field->number,
                                             field_value_slice(value), &rows, why);
    if (rc != SHOAL_OK) {
        return verdict__checked(rc, why);
    }
    l->exact = l->exact && value->exact;
    assert(l->values > 1 || l->one.len == 0); /* one value is looked up once */
    if (l->values == 1) {
        l->one = rows;
        return SHOAL_OK;
    }
    for (size_t i = 0; i < rows.len; i++) {
        if (rows_union_add(value->exact ? &l->sure : &l->open, &rows.blocks[i]) != SHOAL_OK) {
            return verdict__no_memory(why);
        }
    }
    return SHOAL_OK;
}

enum shoal_err value_lookup_finish(struct value_lookup *l, struct verdict *out, struct errbuf *why)
{
    out->exact = l->exact;
    if (l->values == 1) {
        out->maybe = l->one;
        out->sure = l->exact ? l->one : rows_none();
        return SHOAL_OK;
    }
    struct rows open;
    if (rows_union_finish(&l->sure, &out->sure) != SHOAL_OK ||
        rows_union_finish(&l->open, &open) != SHOAL_OK) {
        return verdict__no_memory(why);
    }
    return verdict__checked(rows_or(l->postings->arena, &out->sure, &open, &out->maybe), why);
}
