#include "server/catalog/catalog_tenants.h"

#include "base/array.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/order.h"
#include "server/catalog/catalog_apply.h"
#include "server/catalog/cluster_version.h"
#include "server/catalog/tenant_record.h"

#include <assert.h>
#include <string.h>

/* --- the list --------------------------------------------------------------------------------- */

static size_t place(const struct catalog_map *m, struct slice name)
{
    size_t lo = 0;
    LOWER_BOUND(lo, m->tenants_len, slice_compare(name, slice_from_str(m->tenants[lo]->name)) > 0);
    return lo;
}

static bool is_at(const struct catalog_map *m, size_t at, struct slice name)
{
    return at < m->tenants_len && slice_is(name, m->tenants[at]->name);
}

const struct catalog_tenant *catalog_tenants_find(const struct catalog_map *m, struct slice name)
{
    const size_t at = place(m, name);
    return is_at(m, at, name) ? m->tenants[at] : NULL;
}

const struct access_key *catalog_tenant_key(const struct catalog_tenant *t, struct slice id)
{
    for (size_t i = 0; i < t->keys_len; i++) {
        if (slice_is(id, t->keys[i].id)) {
            return &t->keys[i];
        }
    }
    return NULL;
}

/* Takes over the reference, in the place of the one that has the name. */
static enum shoal_err put(struct catalog_map *m, struct catalog_tenant *t)
{
    const size_t at = place(m, slice_from_str(t->name));
    if (is_at(m, at, slice_from_str(t->name))) {
        tenant_record_unref(m->tenants[at]);
        m->tenants[at] = t;
        return SHOAL_OK;
    }
    if (ARRAY_INSERT(NULL, m->tenants, m->tenants_len, &m->tenants_cap, at, t) != SHOAL_OK) {
        tenant_record_unref(t);
        return SHOAL_ENOMEM;
    }
    return SHOAL_OK;
}

enum shoal_err catalog_tenants_copy(struct catalog_map *to, const struct catalog_map *from)
{
    assert(to->tenants == NULL);
    TRY(ARRAY_RESERVE(NULL, to->tenants, 0, &to->tenants_cap, from->tenants_len + 1));
    for (size_t i = 0; i < from->tenants_len; i++) {
        tenant_record_ref(from->tenants[i]);
        to->tenants[i] = from->tenants[i];
    }
    to->tenants_len = from->tenants_len;
    return SHOAL_OK;
}

void catalog_tenants_release(struct catalog_map *m)
{
    for (size_t i = 0; i < m->tenants_len; i++) {
        tenant_record_unref(m->tenants[i]);
    }
    mem_free(m->tenants);
    m->tenants = NULL;
    m->tenants_len = m->tenants_cap = 0;
}

/* --- commands --------------------------------------------------------------------------------- */

enum shoal_err catalog_command_tenant(struct buf *out, const struct catalog_tenant *t)
{
    SCOPED(buf_release) struct buf text = buf_make(out->max);
    if (json_encode(&tenant_record_type, t, &text) != SHOAL_OK) {
        return out->failed = text.failed;
    }
    return CATALOG_PRINT(out, "tenant", .tenant.text = buf_slice(&text));
}

enum shoal_err catalog_command_drop_tenant(struct buf *out, struct slice name)
{
    return CATALOG_PRINT(out, "drop_tenant", .name = name);
}

enum shoal_err catalog_tenants_refuse(struct errbuf *why, struct slice name)
{
    return err_set(why, SHOAL_ENOTFOUND, "there is no tenant \"%.*s\"",
                   (int)(name.len < TENANT_NAME_MAX ? name.len : TENANT_NAME_MAX),
                   name.data == NULL ? "" : name.data);
}

static bool is_parent(const struct catalog_map *m, const char *name)
{
    for (size_t i = 0; i < m->tenants_len; i++) {
        if (strcmp(m->tenants[i]->parent, name) == 0) {
            return true;
        }
    }
    return false;
}

static enum shoal_err check_parent(const struct catalog_map *m, const struct catalog_tenant *t,
                                   struct errbuf *why)
{
    if (t->parent[0] == '\0') {
        return SHOAL_OK;
    }
    const struct catalog_tenant *parent = catalog_tenants_find(m, slice_from_str(t->parent));
    if (parent == NULL && strcmp(t->parent, t->name) != 0) {
        return err_set(why, SHOAL_EINVAL, "parent: there is no tenant \"%s\"", t->parent);
    }
    if (parent == NULL || parent->parent[0] != '\0' || strcmp(t->parent, t->name) == 0) {
        return err_set(why, SHOAL_EINVAL, "parent: must be another tenant, which has no parent");
    }
    return is_parent(m, t->name)
               ? err_set(why, SHOAL_EINVAL, "parent: \"%s\" is the parent of others", t->name)
               : SHOAL_OK;
}

/* `was`: the revision of the state that was looked at. */
static enum shoal_err check(const struct catalog_map *m, const struct catalog_tenant *t,
                            uint64_t was, struct errbuf *why)
{
    const struct catalog_tenant *old = catalog_tenants_find(m, slice_from_str(t->name));
    if (m->cluster_version < CLUSTER_0_7 && !tenant_name_is_plain(slice_from_str(t->name))) {
        return err_set(why, SHOAL_EVALIDATION,
                       "a tenant of this name needs release 0.7 at all processes");
    }
    if (old != NULL && was == 0) {
        return err_set(why, SHOAL_EEXISTS, "there is a tenant \"%s\" already", t->name);
    }
    if (old == NULL && was != 0) {
        return catalog_tenants_refuse(why, slice_from_str(t->name));
    }
    if (old != NULL && old->revision != was) {
        return err_set(why, SHOAL_ECONFLICT,
                       "the tenant was changed by somebody else meanwhile; repeat the request");
    }
    if (m->tenants_len >= CATALOG_TENANTS_MAX && old == NULL) {
        return err_set(why, SHOAL_EFULL, "there are %d tenants already; delete one first",
                       CATALOG_TENANTS_MAX);
    }
    return check_parent(m, t, why);
}

enum shoal_err catalog_tenants_apply(struct catalog_map *m, struct catalog_command *cmd,
                                     struct errbuf *why)
{
    const struct json_value record = cmd->tenant.value;
    uint64_t was = 0;
    if (!cmd->is_whole || !json_get_u64(record, "revision", &was)) {
        return err_set(why, SHOAL_EPROTO, "the command of a tenant lacks its record");
    }
    SCOPED(tenant_record_unref) struct catalog_tenant *t = NULL;
    const enum shoal_err rc = tenant_record_read(record, (struct slice){ 0 }, m->epoch + 1, &t,
                                                 why);
    TRY(rc == SHOAL_ECORRUPT ? SHOAL_EVALIDATION : rc);
    TRY(check(m, t, was, why));
    return put(m, TAKE(t));
}

enum shoal_err catalog_tenants_drop(struct catalog_map *m, struct catalog_command *cmd,
                                    struct errbuf *why)
{
    const size_t at = place(m, cmd->name);
    if (!is_at(m, at, cmd->name)) {
        return catalog_tenants_refuse(why, cmd->name);
    }
    if (is_parent(m, m->tenants[at]->name)) {
        return err_set(why, SHOAL_ECONFLICT, "\"%s\" is the parent of other tenants",
                       m->tenants[at]->name);
    }
    tenant_record_unref(m->tenants[at]);
    m->tenants_len--;
    memmove(&m->tenants[at], &m->tenants[at + 1], (m->tenants_len - at) * sizeof(*m->tenants));
    return SHOAL_OK;
}

/* --- keeping ---------------------------------------------------------------------------------- */

void catalog_tenants_print(struct json_writer *w, const struct catalog_map *m)
{
    json_begin_array(w);
    for (size_t i = 0; i < m->tenants_len; i++) {
        json_put_raw(w, slice_make(m->tenants[i]->text, m->tenants[i]->text_len));
    }
    json_end_array(w);
}

static enum shoal_err parse(struct json_value v, struct slice text, struct catalog_map *m)
{
    uint64_t revision = 0;
    SCOPED(tenant_record_unref) struct catalog_tenant *t = NULL;
    if (!json_get_u64(v, "revision", &revision)) {
        return SHOAL_ECORRUPT;
    }
    TRY(tenant_record_read(v, text, revision, &t, NULL));
    if (m->tenants_len == CATALOG_TENANTS_MAX ||
        catalog_tenants_find(m, slice_from_str(t->name)) != NULL) {
        return SHOAL_ECORRUPT;
    }
    return put(m, TAKE(t));
}

enum shoal_err catalog_tenants_parse(struct json_value list, struct catalog_map *m)
{
    struct json_value v;
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v);) {
        TRY(parse(v, (struct slice){ 0 }, m));
    }
    return SHOAL_OK;
}

enum shoal_err catalog_tenants_parse_record(struct slice text, struct catalog_map *m)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    TRY(catalog_parse_stored(text, &doc, NULL));
    return parse(json_root(doc), text, m);
}

enum shoal_err catalog_tenants_compare(const struct catalog_map *was, const struct catalog_map *is,
                                       tenant_change_fn *each, void *arg, struct errbuf *why)
{
    size_t w = 0;
    size_t i = 0;
    while (w < was->tenants_len || i < is->tenants_len) {
        const struct catalog_tenant *old = w < was->tenants_len ? was->tenants[w] : NULL;
        const struct catalog_tenant *new = i < is->tenants_len ? is->tenants[i] : NULL;
        int order = old == NULL ? 1 : -1; /* below 0: only `was` has the next name */
        if (old != NULL && new != NULL) {
            order = strcmp(old->name, new->name);
        }
        const enum shoal_err rc = old == new ? SHOAL_OK
                                             : each(arg, order <= 0 ? old : NULL,
                                                    order >= 0 ? new : NULL, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        w += order <= 0;
        i += order >= 0;
    }
    return SHOAL_OK;
}

uint64_t catalog_tenants_sum(const struct catalog_map *m)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < m->tenants_len; i++) {
        sum += hash64(m->tenants[i]->text, m->tenants[i]->text_len);
    }
    return sum;
}

size_t catalog_tenants_text_len(const struct catalog_map *m)
{
    size_t len = 0;
    for (size_t i = 0; i < m->tenants_len; i++) {
        len += m->tenants[i]->text_len + 1;
    }
    return len;
}
