#include "server/directory/protections.h"

#include "base/array.h"
#include "base/hash.h"
#include "base/json/json_read.h"
#include "base/mem.h"
#include "base/order.h"
#include "base/scan.h"

#include <inttypes.h>
#include <stdlib.h>

#define VALUES_BYTES_MAX ((size_t)1 << 30)
#define KEY_DIGITS 16

struct protections protections_make(void)
{
    return (struct protections){ .arena = arena_make(VALUES_BYTES_MAX) };
}

void protections_release(struct protections *p)
{
    mem_free(p->list);
    arena_release(&p->arena);
}

uint64_t protection_scope(enum protection_kind kind, struct slice collection)
{
    return protection_key(kind, collection);
}

uint64_t protection_key(uint64_t within, struct slice name)
{
    return hash64_seeded(name.len == 0 ? "" : name.data, name.len, within);
}

enum shoal_err protections_add(struct protections *p, struct protection entry)
{
    if (p->len > 0 && slice_equal(p->list[p->len - 1].value, entry.value)) {
        entry.value = p->list[p->len - 1].value;
    } else {
        TRY_ALLOC(entry.value.data = arena_strndup(&p->arena, entry.value.data, entry.value.len));
    }
    return ARRAY_PUSH(NULL, p->list, p->len, &p->cap, entry);
}

/* --- text ------------------------------------------------------------------------------------- */

static enum shoal_err parse_group(struct protections *p, struct json_value group)
{
    struct protection entry;
    struct json_value value;
    struct slice keys;
    if (!json_get_u64(group, "time", &entry.time_us) ||
        !json_get_u64(group, "scope", &entry.scope) || !json_get(group, "value", &value) ||
        !json_get_string(group, "keys", &keys) || keys.len % KEY_DIGITS != 0) {
        return SHOAL_ECORRUPT;
    }
    TRY(json_keep(&(struct json_reader){ .arena = &p->arena }, value, &entry.value));
    for (size_t at = 0; at < keys.len; at += KEY_DIGITS) {
        TRY(hex_read_u64(slice_make(keys.data + at, KEY_DIGITS), &entry.key)
                ? ARRAY_PUSH(NULL, p->list, p->len, &p->cap, entry)
                : SHOAL_ECORRUPT);
    }
    return SHOAL_OK;
}

enum shoal_err protections_parse(struct protections *p, struct slice text)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_value group;
    const enum shoal_err rc = json_parse(text, &doc, NULL);
    TRY(rc == SHOAL_EPARSE ? SHOAL_ECORRUPT : rc);
    TRY(json_kind(json_root(doc)) == JSON_ARRAY ? SHOAL_OK : SHOAL_ECORRUPT);
    for (struct json_iter it = json_iter(json_root(doc)); json_next(&it, NULL, &group);) {
        TRY(parse_group(p, group));
    }
    return SHOAL_OK;
}

static int order_groups(const void *a, const void *b)
{
    const struct protection *x = a;
    const struct protection *y = b;
    const int by_time = order_u64(&x->time_us, &y->time_us);
    const int by_scope = by_time != 0 ? by_time : order_u64(&x->scope, &y->scope);
    return by_scope != 0 ? by_scope : slice_compare(x->value, y->value);
}

void protections_group(struct protections *p)
{
    if (p->len > 0) {
        qsort(p->list, p->len, sizeof(*p->list), order_groups);
    }
}

enum shoal_err protections_print(const struct protection *list, size_t len, struct buf *out)
{
    (void)buf_append_char(out, '[');
    for (size_t i = 0; i < len;) {
        const struct protection *first = &list[i];
        (void)buf_printf(out,
                         "%s{\"time\":%" PRIu64 ",\"scope\":%" PRIu64 ",\"value\":%.*s,\"keys\":\"",
                         i > 0 ? "," : "", first->time_us, first->scope, (int)first->value.len,
                         first->value.data);
        for (; i < len && order_groups(first, &list[i]) == 0; i++) {
            (void)buf_printf(out, "%016" PRIx64, list[i].key);
        }
        (void)buf_append_str(out, "\"}");
    }
    (void)buf_append_char(out, ']');
    return out->failed;
}

/* --- finding ---------------------------------------------------------------------------------- */

static int order_subjects(const void *a, const void *b)
{
    const struct protection *x = a;
    const struct protection *y = b;
    return x->scope != y->scope ? order_u64(&x->scope, &y->scope) : order_u64(&x->key, &y->key);
}

static int order_latest_first(const void *a, const void *b)
{
    const int order = order_subjects(a, b);
    return order != 0 ? order : order_groups(b, a);
}

void protections_index(struct protections *p, uint64_t after_us)
{
    size_t kept = 0;
    if (p->len > 0) {
        qsort(p->list, p->len, sizeof(*p->list), order_latest_first);
    }
    for (size_t i = 0; i < p->len; i++) {
        if (p->list[i].time_us > after_us &&
            (kept == 0 || order_subjects(&p->list[kept - 1], &p->list[i]) != 0)) {
            p->list[kept++] = p->list[i];
        }
    }
    p->len = kept;
}

const struct protection *protections_find(const struct protections *p, uint64_t scope, uint64_t key)
{
    const struct protection wanted = { .scope = scope, .key = key };
    return p->len == 0 ? NULL : bsearch(&wanted, p->list, p->len, sizeof(wanted), order_subjects);
}

const struct protection *protections_of(const struct protections *p, uint64_t scope, size_t *len)
{
    size_t first = 0;
    LOWER_BOUND(first, p->len, p->list[first].scope < scope);
    size_t end = first;
    LOWER_BOUND(end, p->len, p->list[end].scope == scope);
    *len = end - first;
    return *len == 0 ? NULL : &p->list[first];
}
