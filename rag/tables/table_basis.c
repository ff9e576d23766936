#include "rag/tables/table_basis.h"

static uint64_t family_of(const struct stored_table *t)
{
    const uint64_t owner = documents_mix(documents_mix(0, t->tenant), t->shard_key);
    return documents_mix(owner, slice_from_str(t->path_stem));
}

static bool covers(const struct table_basis *basis, const struct stored_table *t)
{
    return basis->reach == REACH_ALL_TABLES ||
           (t->whole.columns == basis->columns && family_of(t) == basis->family);
}

/* A sum does not depend on the order of the list. */
uint64_t table_basis_content(const struct table_basis *basis, const struct table_list *list)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < list->tables_len; i++) {
        sum += covers(basis, &list->tables[i]) ? list->tables[i].content : 0;
    }
    return sum;
}

static bool is_listed(const struct stored_table *t, const struct table_list *list)
{
    for (size_t i = 0; i < list->tables_len; i++) {
        if (list->tables[i].content == t->content) {
            return true;
        }
    }
    return false;
}

/* A table without named columns is in no series, and may be in no list either. */
static struct table_basis choose_reach(const struct table_series *used, enum table_reach reach)
{
    const struct stored_table *first = used->tables;
    if (reach != REACH_ALL_TABLES && used->len == 1 &&
        (reach == REACH_DOCUMENT || first->whole.columns == 0)) {
        return (struct table_basis){ .reach = REACH_DOCUMENT, .content = first->content };
    }
    const struct table_basis family = { .reach = REACH_FAMILY,
                                        .columns = first->whole.columns,
                                        .family = family_of(first) };
    bool is_enough = reach != REACH_ALL_TABLES;
    for (size_t i = 0; i < used->len; i++) {
        is_enough = is_enough && covers(&family, &used->tables[i]);
    }
    return is_enough ? family : (struct table_basis){ .reach = REACH_ALL_TABLES };
}

enum shoal_err table_basis_make(const struct table_scope *scope, const struct table_series *used,
                                struct table_list listed, enum table_reach reach,
                                struct table_basis *out, struct errbuf *why)
{
    assert(used->len > 0);
    *out = choose_reach(used, reach);
    if (out->reach == REACH_DOCUMENT) {
        return SHOAL_OK;
    }
    /* The list of a family lacks the other tables. */
    if (listed.tables_len == 0 || (out->reach == REACH_ALL_TABLES && reach != REACH_ALL_TABLES)) {
        const struct table_scope unfiltered = { scope->collection, scope->ctx, .filter = NULL };
        const enum shoal_err rc = table_list_read(&unfiltered, out->columns, &listed, why);
        if (rc == SHOAL_ETOOBIG || query_may_skip(scope->ctx, rc, why)) {
            err_clear(why);
            listed.tables_len = 0;
        } else {
            TRY(rc);
        }
    }
    out->content = table_basis_content(out, &listed);
    for (size_t i = 0; i < used->len; i++) {
        if (!is_listed(&used->tables[i], &listed)) {
            *out = (struct table_basis){ .reach = REACH_LOST };
        }
    }
    return SHOAL_OK;
}
