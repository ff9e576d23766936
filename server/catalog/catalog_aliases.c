#include "server/catalog/catalog_aliases.h"

#include "base/array.h"
#include "base/json/json_read.h"
#include "base/mem.h"
#include "base/order.h"
#include "server/catalog/catalog_apply.h"
#include "server/catalog/refusals.h"

#include <assert.h>
#include <string.h>

/* --- the list --------------------------------------------------------------------------------- */

static size_t place(const struct catalog_map *m, struct slice alias)
{
    size_t lo = 0;
    LOWER_BOUND(lo, m->aliases_len, slice_compare(slice_from_str(m->aliases[lo].name), alias) < 0);
    return lo;
}

const struct catalog_alias *catalog_aliases_find(const struct catalog_map *m, struct slice alias)
{
    const size_t at = place(m, alias);
    return at < m->aliases_len && slice_is(alias, m->aliases[at].name) ? &m->aliases[at] : NULL;
}

static void remove_at(struct catalog_map *m, size_t at)
{
    assert(at < m->aliases_len);
    mem_free(m->aliases[at].name);
    mem_free(m->aliases[at].collection);
    m->aliases_len--;
    memmove(&m->aliases[at], &m->aliases[at + 1], (m->aliases_len - at) * sizeof(*m->aliases));
}

static void remove_named(struct catalog_map *m, struct slice alias)
{
    const struct catalog_alias *a = catalog_aliases_find(m, alias);
    if (a != NULL) {
        remove_at(m, (size_t)(a - m->aliases));
    }
}

enum shoal_err catalog_aliases_set(struct catalog_map *m, struct slice alias,
                                   struct slice collection)
{
    SCOPED(mem_free) char *name = mem_strndup(alias.data, alias.len);
    SCOPED(mem_free) char *target = mem_strndup(collection.data, collection.len);
    TRY_ALLOC(name);
    TRY_ALLOC(target);
    TRY(ARRAY_RESERVE(NULL, m->aliases, m->aliases_len, NULL, 1));
    remove_named(m, alias);
    const size_t at = place(m, alias);
    memmove(&m->aliases[at + 1], &m->aliases[at], (m->aliases_len++ - at) * sizeof(*m->aliases));
    m->aliases[at] = (struct catalog_alias){ .name = TAKE(name), .collection = TAKE(target) };
    return SHOAL_OK;
}

void catalog_aliases_drop(struct catalog_map *m, struct slice collection)
{
    for (size_t i = m->aliases_len; i > 0; i--) {
        if (slice_is(collection, m->aliases[i - 1].collection)) {
            remove_at(m, i - 1);
        }
    }
}

void catalog_aliases_release(struct catalog_map *m)
{
    while (m->aliases_len > 0) {
        remove_at(m, m->aliases_len - 1);
    }
    mem_free(m->aliases);
    m->aliases = NULL;
}

/* --- actions ---------------------------------------------------------------------------------- */

struct action {
    enum { CREATE, DELETE, RENAME } kind;
    struct slice alias;
    struct slice other; /* the collection, or the new alias */
};

/* Two names, or one. */
static const struct json_key create_keys[] = {
    { JSON_FIELD_OPT("alias_name", struct action, alias) },
    { JSON_FIELD_OPT("collection_name", struct action, other) },
};
static const struct json_key rename_keys[] = {
    { JSON_FIELD_OPT("old_alias_name", struct action, alias) },
    { JSON_FIELD_OPT("new_alias_name", struct action, other) },
};

static enum shoal_err take_create(struct json_reader *r, struct json_value v, void *action_out)
{
    struct action *a = action_out;
    a->kind = CREATE;
    return JSON_READ_CLOSED(r, v, create_keys, a);
}

static enum shoal_err take_delete(struct json_reader *r, struct json_value v, void *action_out)
{
    struct action *a = action_out;
    a->kind = DELETE;
    a->other = SLICE_LIT("none");
    return json_read_closed(r, v, create_keys, 1, a);
}

static enum shoal_err take_rename(struct json_reader *r, struct json_value v, void *action_out)
{
    struct action *a = action_out;
    a->kind = RENAME;
    return JSON_READ_CLOSED(r, v, rename_keys, a);
}

static enum shoal_err read_action(struct json_value v, struct action *out, struct errbuf *why)
{
    static const struct json_key keys[] = {
        { JSON_BY("create_alias", take_create) },
        { JSON_BY("delete_alias", take_delete) },
        { JSON_BY("rename_alias", take_rename) },
    };
    struct json_reader r = { .why = why, .manner = JSON_OF_SETTINGS };
    *out = (struct action){ .kind = CREATE };
    enum shoal_err rc = json_kind(v) == JSON_OBJECT && json_len(v) == 1
                            ? JSON_READ_CLOSED(&r, v, keys, out)
                            : json_wrong(&r, v,
                                         "an object with create_alias, delete_alias or "
                                         "rename_alias");
    if (rc != SHOAL_OK) {
        return json_at(&r, rc, SLICE_LIT("action"));
    }
    if (out->alias.data == NULL || out->other.data == NULL) {
        return err_set(why, SHOAL_EINVAL, "a name is missing");
    }
    /* The one that is new. */
    return out->kind == DELETE
               ? SHOAL_OK
               : catalog_check_name(out->kind == CREATE ? out->alias : out->other, why);
}

enum shoal_err catalog_aliases_check(struct json_value actions, struct errbuf *why)
{
    struct json_value v;
    struct action a;
    size_t i = 0;
    if (json_kind(actions) != JSON_ARRAY) {
        return err_set(why, SHOAL_EINVAL, "actions: must be an array");
    }
    for (struct json_iter it = json_iter(actions); json_next(&it, NULL, &v); i++) {
        enum shoal_err rc = read_action(v, &a, why);
        if (rc != SHOAL_OK) {
            return err_at(why, rc, "actions[%zu]", i);
        }
    }
    return SHOAL_OK;
}

static enum shoal_err check_free(const struct catalog_map *m, struct slice alias,
                                 struct errbuf *why)
{
    if (catalog_map_find(m, alias) != NULL) {
        return refuse_collection_taken(why, alias);
    }
    return m->aliases_len < CATALOG_ALIASES_MAX
               ? SHOAL_OK
               : err_set(why, SHOAL_EFULL, "there are %d aliases already; delete one first",
                         CATALOG_ALIASES_MAX);
}

static enum shoal_err create(struct catalog_map *m, const struct action *a, struct errbuf *why)
{
    if (catalog_map_find(m, a->other) == NULL) {
        return refuse_no_collection(why, a->other);
    }
    TRY(check_free(m, a->alias, why));
    return catalog_aliases_set(m, a->alias, a->other);
}

static enum shoal_err rename_alias(struct catalog_map *m, const struct action *a,
                                   struct errbuf *why)
{
    const struct catalog_alias *old = catalog_aliases_find(m, a->alias);
    if (old == NULL) {
        return refuse_no_alias(why, a->alias);
    }
    if (slice_equal(a->alias, a->other)) {
        return SHOAL_OK;
    }
    const struct slice collection = slice_from_str(old->collection);
    TRY(check_free(m, a->other, why));
    TRY(catalog_aliases_set(m, a->other, collection));
    remove_named(m, a->alias);
    return SHOAL_OK;
}

enum shoal_err catalog_command_aliases(struct buf *out, struct json_value actions)
{
    return CATALOG_PRINT(out, "aliases", .actions = actions);
}

enum shoal_err catalog_aliases_apply(struct catalog_map *m, struct catalog_command *cmd,
                                     struct errbuf *why)
{
    struct json_value v;
    struct action a;
    TRY(catalog_aliases_check(cmd->actions, why));
    for (struct json_iter it = json_iter(cmd->actions); json_next(&it, NULL, &v);) {
        TRY(read_action(v, &a, why));
        switch (a.kind) {
        case CREATE: TRY(create(m, &a, why)); break;
        case RENAME: TRY(rename_alias(m, &a, why)); break;
        case DELETE: remove_named(m, a.alias); break; /* one that is not there is fine */
        }
    }
    return SHOAL_OK;
}

/* --- JSON ------------------------------------------------------------------------------------- */

void catalog_aliases_print(struct json_writer *w, const struct catalog_map *m)
{
    json_begin_object(w);
    for (size_t i = 0; i < m->aliases_len; i++) {
        json_member_str(w, m->aliases[i].name, m->aliases[i].collection);
    }
    json_end_object(w);
}

enum shoal_err catalog_aliases_parse(struct json_value v, struct catalog_map *m)
{
    struct slice alias;
    struct slice collection;
    struct json_value target;
    if (json_kind(v) != JSON_OBJECT || json_len(v) > CATALOG_ALIASES_MAX) {
        return SHOAL_ECORRUPT;
    }
    for (struct json_iter it = json_iter(v); json_next(&it, &alias, &target);) {
        if (!json_string(target, &collection) || catalog_map_find(m, collection) == NULL ||
            catalog_map_find(m, alias) != NULL || catalog_aliases_find(m, alias) != NULL) {
            return SHOAL_ECORRUPT;
        }
        TRY(catalog_aliases_set(m, alias, collection));
    }
    return SHOAL_OK;
}
