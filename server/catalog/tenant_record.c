#include "server/catalog/tenant_record.h"

#include "base/flows.h"
#include "base/json/json_codec.h"
#include "base/mem.h"

#include <assert.h>
#include <string.h>

static const char *const right_names[ACCESS_RIGHTS_LEN + 1] = { "read", "write", "manage" };

const char *access_right_name(enum access_right right)
{
    assert(right < ACCESS_RIGHTS_LEN);
    return right_names[right];
}

bool access_right_find(struct slice name, enum access_right *out)
{
    for (unsigned i = 0; i < ACCESS_RIGHTS_LEN; i++) {
        if (slice_is(name, right_names[i])) {
            *out = (enum access_right)i;
            return true;
        }
    }
    return false;
}

/* --- the type --------------------------------------------------------------------------------- */

/* Fills the key's array with hex digits. */
static enum shoal_err take_hex(struct json_reader *r, struct json_value v, void *chars_out)
{
    const size_t len = r->key->size - 1;
    TRY(json_read_chars(r, r->key, v, chars_out));
    return strspn(chars_out, "0123456789abcdef") == len ? SHOAL_OK : SHOAL_EPROTO;
}

void tenant_record_write_patterns(struct json_writer *w, const void *patterns)
{
    json_begin_array(w);
    for (const char *p = *(const char *const *)patterns; *p != '\0'; p += strlen(p) + 1) {
        json_put_str(w, p);
    }
    json_end_array(w);
}

static enum shoal_err take_patterns(struct json_reader *r, struct json_value v, void *patterns_out)
{
    static const struct json_key pattern = { .size = CATALOG_NAME_MAX + 1, .min = 1 };
    if (json_kind(v) != JSON_ARRAY || json_len(v) > ACCESS_PATTERNS_MAX) {
        return SHOAL_EPROTO;
    }
    char *at = arena_array(r->arena, (json_len(v) * pattern.size) + 1, 1);
    TRY_ALLOC(at);
    *(const char **)patterns_out = at;
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &v); at += strlen(at) + 1) {
        TRY(json_read_chars(r, &pattern, v, at));
    }
    return SHOAL_OK;
}

#define KEY(name, member) JSON_FIELD(name, struct access_key, member), .required = true
static const struct json_key former_keys[] = {
    { KEY("former", former), .take = take_hex },
    { KEY("former_until", former_until_s) },
};
static const struct json_type former_type = { JSON_OBJECT_TYPE(struct access_key, former_keys) };

static bool has_former(const void *key)
{
    return ((const struct access_key *)key)->former[0] != '\0';
}

static enum shoal_err take_former(struct json_reader *r, struct json_value v, void *key_out)
{
    struct json_value sum;
    return json_get(v, "former", &sum) ? json_decode(&former_type, v, NULL, key_out, r->why)
                                       : SHOAL_OK;
}

static const struct json_key secret_keys[] = {
    { JSON_FIELD("sum", struct access_secret, sum), .required = true, .take = take_hex },
    { JSON_FIELD("until", struct access_secret, until_s), .required = true },
};
static const struct json_type secret_type = { JSON_OBJECT_TYPE(struct access_secret, secret_keys) };

static const struct json_type right_type = { JSON_WORD_TYPE(right_names) };
static const struct json_type patterns_type = { .write = tenant_record_write_patterns,
                                                .take = take_patterns };
static const struct json_key key_keys[] = {
    { KEY("id", id), .take = take_hex },
    { KEY("sum", sum), .take = take_hex },
    { JSON_FIELD_BY(NULL, former_type), .take = take_former, .if_empty = JSON_LEFT_OUT,
      .is_there = has_former },
    { JSON_FIELD_LIST("earlier", struct access_key, earlier, earlier_len, secret_type),
      .is_checked = true, .if_empty = JSON_LEFT_OUT },
    { KEY("created", created_s) },
    { KEY("expires", expires_s) },
    { JSON_FIELD_AS("access", struct access_key, right, right_type), .required = true },
    { KEY("all_points", all_points) },
    { JSON_FIELD_AS("collections", struct access_key, patterns, patterns_type), .required = true },
    { KEY("limits", limits) },
};
static const struct json_type key_type = { JSON_OBJECT_TYPE(struct access_key, key_keys) };

static bool has_weight(const void *tenant)
{
    return ((const struct catalog_tenant *)tenant)->weight > 1;
}

#define TENANT(member) JSON_FIELD(#member, struct catalog_tenant, member)
static const struct json_key tenant_keys[] = {
    { TENANT(name), .required = true },
    { TENANT(revision) },
    { TENANT(parent), .required = true },
    { TENANT(limits), .required = true },
    { TENANT(weight), .is_checked = true, .min = 1, .max = FLOW_WEIGHT_MAX,
      .if_empty = JSON_LEFT_OUT, .is_there = has_weight },
    { TENANT(zones), .is_checked = true, .if_empty = JSON_LEFT_OUT },
    { JSON_FIELD_LIST("keys", struct catalog_tenant, keys, keys_len, key_type), .required = true },
};
const struct json_type tenant_record_type = { JSON_OBJECT_TYPE(struct catalog_tenant,
                                                               tenant_keys) };

/* --- reading ---------------------------------------------------------------------------------- */

/* A text that another version wrote may be beyond this one: then the rules of the process hold. */
static enum shoal_err read_rules(const char *text, const struct limit_rules **out)
{
    struct limit_rules rules;
    if (text[0] == '\0' || limit_rules_parse(slice_from_str(text), &rules, NULL) != SHOAL_OK) {
        return SHOAL_OK;
    }
    struct limit_rules *kept = mem_alloc(sizeof(*kept));
    if (kept == NULL) {
        return SHOAL_ENOMEM;
    }
    *kept = rules;
    *out = kept;
    return SHOAL_OK;
}

static bool has_twice(const struct catalog_tenant *t)
{
    for (size_t i = 0; i < t->keys_len; i++) {
        if (catalog_tenant_key(t, slice_from_str(t->keys[i].id)) != &t->keys[i]) {
            return true;
        }
    }
    return false;
}

/* Copies a string to *at, and moves *at behind its NUL. */
static const char *keep(char **at, const char *text)
{
    const char *copy = *at;
    *at = stpcpy(*at, text) + 1;
    return copy;
}

/* Gives `t` copies of what was decoded, whose strings have at most `bytes` together. An arena for
 * each of many tenants would take several times the memory. */
static enum shoal_err keep_members(struct catalog_tenant *t, const struct catalog_tenant *decoded,
                                   size_t bytes)
{
    char *at = t->strings = mem_alloc(bytes);
    t->keys = mem_calloc(decoded->keys_len + 1, sizeof(*t->keys));
    TRY_ALLOC(t->strings);
    TRY_ALLOC(t->keys);
    t->name = keep(&at, decoded->name);
    t->parent = keep(&at, decoded->parent);
    t->limits = keep(&at, decoded->limits);
    t->zones = keep(&at, decoded->zones);
    t->weight = decoded->weight;
    for (const struct access_key *k = decoded->keys; t->keys_len < decoded->keys_len; k++) {
        struct access_key *copy = &t->keys[t->keys_len++];
        *copy = *k;
        copy->earlier = NULL;
        if (k->earlier_len > 0) {
            copy->earlier = mem_array(k->earlier_len, sizeof(*k->earlier));
            TRY_ALLOC(copy->earlier);
            memcpy(copy->earlier, k->earlier, k->earlier_len * sizeof(*k->earlier));
        }
        copy->patterns = at;
        for (const char *p = k->patterns; *keep(&at, p) != '\0';) {
            p += strlen(p) + 1;
        }
        copy->limits = keep(&at, k->limits);
        TRY(read_rules(copy->limits, &copy->rules));
    }
    assert(at <= t->strings + bytes);
    return read_rules(t->limits, &t->rules);
}

static enum shoal_err decode(struct json_value v, struct arena *arena, struct catalog_tenant *out,
                             struct errbuf *why)
{
    struct json_value keys;
    if (!json_get(v, "keys", &keys) || json_kind(keys) != JSON_ARRAY ||
        json_len(keys) > ACCESS_KEYS_MAX) {
        return err_set(why, SHOAL_ECORRUPT, "a tenant has a list of at most %d keys",
                       ACCESS_KEYS_MAX);
    }
    const enum shoal_err rc = json_decode(&tenant_record_type, v, arena, out, NULL);
    if (rc == SHOAL_ENOMEM) {
        return rc;
    }
    if (rc != SHOAL_OK || has_twice(out)) {
        return err_set(why, SHOAL_ECORRUPT, "the record of a tenant is malformed");
    }
    return tenant_name_check(slice_from_str(out->name), why) == SHOAL_OK ? SHOAL_OK
                                                                         : SHOAL_ECORRUPT;
}

enum shoal_err tenant_record_read(struct json_value v, struct slice text, uint64_t revision,
                                  struct catalog_tenant **out, struct errbuf *why)
{
    *out = NULL;
    SCOPED(arena_release) struct arena arena = arena_make(8 * TENANT_TEXT_MAX);
    SCOPED(buf_release) struct buf printed = buf_make(2 * TENANT_TEXT_MAX);
    struct catalog_tenant decoded = { .weight = 1, .zones = "" };
    TRY(json_print(v, &printed));
    TRY(decode(v, &arena, &decoded, why));
    SCOPED(tenant_record_unref) struct catalog_tenant *t = mem_calloc(1, sizeof(*t));
    TRY_ALLOC(t);
    atomic_init(&t->refs, 1);
    t->revision = revision;
    /* No string is longer than it is as JSON, with its quotation marks; an array's end neither. */
    TRY(keep_members(t, &decoded, printed.len));
    if (text.len == 0) {
        buf_reset(&printed);
        TRY(json_encode(&tenant_record_type, t, &printed));
        text = buf_slice(&printed);
    }
    t->text = mem_strndup(text.data, text.len);
    t->text_len = text.len;
    TRY_ALLOC(t->text);
    *out = TAKE(t);
    return SHOAL_OK;
}

/* --- life ------------------------------------------------------------------------------------- */

void tenant_record_ref(struct catalog_tenant *t)
{
    const unsigned before = atomic_fetch_add_explicit(&t->refs, 1, memory_order_relaxed);
    assert(before > 0);
    (void)before;
}

void tenant_record_unref(struct catalog_tenant *t)
{
    if (t == NULL || atomic_fetch_sub_explicit(&t->refs, 1, memory_order_acq_rel) != 1) {
        return;
    }
    for (size_t i = 0; i < t->keys_len; i++) {
        mem_free((void *)t->keys[i].rules);
        mem_free(t->keys[i].earlier);
    }
    mem_free((void *)t->rules);
    mem_free(t->keys);
    mem_free(t->strings);
    mem_free(t->text);
    mem_free(t);
}
