#include "query/access_rules.h"

#include "base/json/json_read.h"
#include "base/mem.h"
#include "base/order.h"
#include "query/readers.h"

#include <stdlib.h>

static enum shoal_err parse_readers(struct json_value list, struct json_reader *r,
                                    struct rule_readers *out)
{
    struct json_value v;
    struct slice name;
    if (json_kind(list) != JSON_ARRAY) {
        return json_string(list, &name) && slice_is(name, "everybody") ? SHOAL_OK : SHOAL_EPARSE;
    }
    out->names = arena_array(r->arena, json_len(list), sizeof(*out->names));
    if (out->names == NULL) {
        return SHOAL_ENOMEM;
    }
    for (struct json_iter it = json_iter(list);
         json_next(&it, NULL, &v) && json_string(v, &name);) {
        name.data = arena_strndup(r->arena, name.data, name.len);
        if (name.data == NULL) {
            return SHOAL_ENOMEM;
        }
        out->names[out->len++] = name;
    }
    qsort(out->names, out->len, sizeof(*out->names), order_slice);
    return json_keep(r, list, &out->json);
}

static enum shoal_err parse_tenant(struct json_value v, struct json_reader *r,
                                   struct access_entry *e)
{
    struct scalar name = { .kind = SCALAR_TEXT };
    if (!json_string(v, &name.text)) {
        return SHOAL_EPARSE;
    }
    name.text.data = arena_strndup(r->arena, name.text.data, name.text.len);
    return name.text.data == NULL || json_keep(r, v, &e->tenant) != SHOAL_OK
               ? SHOAL_ENOMEM
               : filter_has_value(SLICE_LIT(READERS_TENANT), &name, 1, true, r->arena, &e->foreign,
                                  NULL);
}

static enum shoal_err parse_entry(struct json_value entry, struct arena *arena,
                                  struct access_entry *e)
{
    struct json_reader r = { .arena = arena };
    struct json_value v;
    enum shoal_err rc = path_rules_parse(entry, arena, &e->paths);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (!json_get(entry, "readers", &v) || json_len(v) != e->paths.len) {
        return SHOAL_EPARSE;
    }
    struct rule_readers *next = e->readers = arena_array(arena, e->paths.len, sizeof(*next));
    rc = next == NULL ? SHOAL_ENOMEM : SHOAL_OK;
    for (struct json_iter it = json_iter(v); rc == SHOAL_OK && json_next(&it, NULL, &v);) {
        rc = parse_readers(v, &r, next++);
    }
    return rc == SHOAL_OK && json_get(entry, "tenant", &v) ? parse_tenant(v, &r, e) : rc;
}

static enum shoal_err parse(struct json_value root, struct access_rules *r)
{
    struct json_value v;
    r->entries = arena_array(&r->arena, json_len(root), sizeof(*r->entries));
    enum shoal_err rc = r->entries == NULL ? SHOAL_ENOMEM : SHOAL_OK;
    for (struct json_iter it = json_iter(root); rc == SHOAL_OK && json_next(&it, NULL, &v);) {
        rc = parse_entry(v, &r->arena, &r->entries[r->len++]);
    }
    return json_kind(root) == JSON_OBJECT ? rc : SHOAL_EPARSE;
}

enum shoal_err access_rules_new(struct slice json, struct access_rules **out, struct errbuf *why)
{
    struct json_doc *doc = NULL;
    *out = NULL;
    if (json.len == 0) {
        return SHOAL_OK;
    }
    struct access_rules *r = mem_calloc(1, sizeof(*r));
    if (r == NULL) {
        return SHOAL_ENOMEM;
    }
    arena_init(&r->arena, FILTER_BYTES_MAX);
    enum shoal_err rc = json_parse(json, &doc, NULL);
    rc = rc == SHOAL_OK ? parse(json_root(doc), r) : rc;
    json_free(doc);
    if (rc != SHOAL_OK) {
        access_rules_free(r);
        return err_set(why, rc == SHOAL_ENOMEM ? rc : SHOAL_ECORRUPT,
                       "the rules for readers cannot be read");
    }
    *out = r;
    return SHOAL_OK;
}

void access_rules_free(struct access_rules *r)
{
    if (r != NULL) {
        arena_release(&r->arena);
        mem_free(r);
    }
}

static bool concerns(const struct access_entry *e, struct slice tenant)
{
    return e->tenant.len == 0 || tenant.len == 0 || slice_equal(e->tenant, tenant);
}

static bool admits(const struct rule_readers *readers, const struct access_caller *who)
{
    for (size_t i = 0; readers->len > 0 && i < who->names_len; i++) {
        if (bsearch(&who->names[i], readers->names, readers->len, sizeof(*readers->names),
                    order_slice) != NULL) {
            return true;
        }
    }
    return readers->json.len == 0;
}

enum shoal_err access_entry_filter(const struct access_entry *e, struct slice opens,
                                   struct arena *arena, const struct filter **out)
{
    const struct filter *either[] = { NULL, e->foreign };
    const enum shoal_err rc = filter_path_rules(&e->paths, opens, arena, &either[0]);
    *out = either[0];
    return rc == SHOAL_OK && e->foreign != NULL ? filter_any(either, 2, arena, out) : rc;
}

enum shoal_err access_rules_filter(const struct access_rules *r, const struct access_caller *who,
                                   struct arena *arena, const struct filter **out)
{
    const size_t len = r == NULL ? 0 : r->len;
    const struct filter **parts = (const struct filter **)arena_array(arena, len, sizeof(void *));
    *out = NULL;
    for (size_t i = 0; parts != NULL && i < len; i++) {
        const struct access_entry *e = &r->entries[i];
        if (!concerns(e, who->tenant)) {
            continue;
        }
        char *opens = arena_alloc(arena, e->paths.len);
        for (size_t k = 0; opens != NULL && k < e->paths.len; k++) {
            opens[k] = admits(&e->readers[k], who) ? '1' : '0';
        }
        if (opens == NULL ||
            access_entry_filter(e, slice_make(opens, e->paths.len), arena, &parts[i]) != SHOAL_OK) {
            return SHOAL_ENOMEM;
        }
    }
    return parts == NULL ? SHOAL_ENOMEM : filter_all(parts, len, arena, out);
}

static const struct rule_readers *find(const struct access_entry *e, struct slice tenant,
                                       struct slice id)
{
    static const struct rule_readers everybody;
    static const struct rule_readers nobody = { .json = { "[]", 2 } };
    struct path_scope scope;
    const int rule = concerns(e, tenant) ? path_rules_find(&e->paths, id, &scope) : PATH_OUTSIDE;
    if (rule >= 0) {
        return &e->readers[rule];
    }
    return rule == PATH_OUTSIDE ? &everybody : &nobody;
}

bool access_rules_allow(const struct access_rules *r, const struct access_caller *who,
                        struct slice id)
{
    for (size_t i = 0; r != NULL && i < r->len; i++) {
        if (!admits(find(&r->entries[i], who->tenant, id), who)) {
            return false;
        }
    }
    return true;
}

struct slice access_rules_readers(const struct access_rules *r, struct slice tenant,
                                  struct slice id)
{
    struct slice list = { 0 };
    for (size_t i = 0; r != NULL && i < r->len && list.len == 0; i++) {
        list = find(&r->entries[i], tenant, id)->json;
    }
    return list;
}
