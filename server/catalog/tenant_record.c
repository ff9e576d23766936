#include "server/catalog/tenant_record.h"

#include "base/flows.h"
#include "base/mem.h"

#include <assert.h>
#include <string.h>

static const char *const right_names[ACCESS_RIGHTS_LEN] = { "read", "write", "manage" };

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

/* --- printing --------------------------------------------------------------------------------- */

static void print_key(struct json_writer *w, const struct access_key *k)
{
    json_begin_object(w);
    json_member_str(w, "id", k->id);
    json_member_str(w, "sum", k->sum);
    if (k->former[0] != '\0') {
        json_member_str(w, "former", k->former);
        json_member_u64(w, "former_until", k->former_until_s);
    }
    json_member_u64(w, "created", k->created_s);
    json_member_u64(w, "expires", k->expires_s);
    json_member_str(w, "access", access_right_name(k->right));
    json_member_bool(w, "all_points", k->all_points);
    json_key(w, "collections");
    json_begin_array(w);
    for (const char *p = k->patterns; *p != '\0'; p += strlen(p) + 1) {
        json_put_str(w, p);
    }
    json_end_array(w);
    json_member_str(w, "limits", k->limits);
    json_end_object(w);
}

void tenant_record_print(struct json_writer *w, const struct catalog_tenant *t)
{
    json_begin_object(w);
    json_member_str(w, "name", t->name);
    json_member_u64(w, "revision", t->revision);
    json_member_str(w, "parent", t->parent);
    json_member_str(w, "limits", t->limits);
    if (t->weight > 1) {
        json_member_u64(w, "weight", t->weight);
    }
    if (t->zones != NULL && t->zones[0] != '\0') {
        json_member_str(w, "zones", t->zones);
    }
    json_key(w, "keys");
    json_begin_array(w);
    for (size_t i = 0; i < t->keys_len; i++) {
        print_key(w, &t->keys[i]);
    }
    json_end_array(w);
    json_end_object(w);
}

/* --- reading ---------------------------------------------------------------------------------- */

struct tenant_reader {
    struct json_value v; /* the object that is read */
    char *at;            /* where the next string goes */
    const char *end;
    bool fits; /* all that was asked for is there, and as it should be */
};

/* A copy; empty when there is none. */
static const char *keep_text(struct tenant_reader *r, struct slice s)
{
    char *copy = r->at;
    const bool has_nul = s.len > 0 && memchr(s.data, '\0', s.len) != NULL;
    if (has_nul || (size_t)(r->end - r->at) < s.len + 1) {
        r->fits = false;
        return "";
    }
    if (s.len > 0) {
        memcpy(copy, s.data, s.len);
    }
    copy[s.len] = '\0';
    r->at += s.len + 1;
    return copy;
}

static const char *read_text(struct tenant_reader *r, const char *key)
{
    struct json_value member;
    struct slice s = { 0 };
    r->fits = r->fits && json_get(r->v, key, &member) && json_string(member, &s);
    return keep_text(r, s);
}

/* Exactly len hex digits. */
static void read_hex(struct tenant_reader *r, const char *key, char *out, size_t len)
{
    struct json_value member;
    struct slice s = { 0 };
    r->fits = r->fits && json_get(r->v, key, &member) && json_string(member, &s) && s.len == len;
    for (size_t i = 0; i < len && r->fits; i++) {
        const char c = s.data[i];
        r->fits = (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f');
        out[i] = c;
    }
    out[len] = '\0';
}

static void read_patterns(struct tenant_reader *r, struct access_key *k)
{
    struct json_value list;
    struct json_value v;
    struct slice s;
    k->patterns = "";
    if (!json_get(r->v, "collections", &list) || json_kind(list) != JSON_ARRAY ||
        json_len(list) > ACCESS_PATTERNS_MAX) {
        r->fits = false;
        return;
    }
    k->patterns = r->at;
    for (struct json_iter it = json_iter(list); r->fits && json_next(&it, NULL, &v);) {
        r->fits = json_string(v, &s) && s.len > 0 && s.len <= CATALOG_NAME_MAX;
        if (r->fits) {
            (void)keep_text(r, s);
        }
    }
    (void)keep_text(r, SLICE_LIT("")); /* the end */
}

static void read_right(struct tenant_reader *r, struct access_key *k)
{
    struct json_value member;
    struct slice s = { 0 };
    r->fits = r->fits && json_get(r->v, "access", &member) && json_string(member, &s) &&
              access_right_find(s, &k->right);
}

/* Most records have none. */
static uint32_t read_weight(struct tenant_reader *r)
{
    struct json_value member;
    uint64_t weight = 1;
    if (json_get(r->v, "weight", &member)) {
        r->fits = r->fits && json_u64(member, &weight) && weight >= 1 && weight <= FLOW_WEIGHT_MAX;
    }
    return (uint32_t)weight;
}

static void read_key(struct tenant_reader *r, struct access_key *k)
{
    struct json_value member;
    read_hex(r, "id", k->id, ACCESS_ID_LEN);
    read_hex(r, "sum", k->sum, DIGEST_HEX_LEN);
    if (json_get(r->v, "former", &member)) {
        read_hex(r, "former", k->former, DIGEST_HEX_LEN);
        r->fits = r->fits && json_get_u64(r->v, "former_until", &k->former_until_s);
    }
    r->fits = r->fits && json_get_u64(r->v, "created", &k->created_s) &&
              json_get_u64(r->v, "expires", &k->expires_s) &&
              json_get(r->v, "all_points", &member) && json_bool(member, &k->all_points);
    read_right(r, k);
    read_patterns(r, k);
    k->limits = read_text(r, "limits");
}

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

static enum shoal_err read_all_rules(struct catalog_tenant *t)
{
    enum shoal_err rc = read_rules(t->limits, &t->rules);
    for (size_t i = 0; i < t->keys_len && rc == SHOAL_OK; i++) {
        rc = read_rules(t->keys[i].limits, &t->keys[i].rules);
    }
    return rc;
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

static enum shoal_err read_members(struct json_value v, size_t text_len, struct catalog_tenant *t,
                                   struct errbuf *why)
{
    struct json_value list;
    struct json_value key;
    if (!json_get(v, "keys", &list) || json_kind(list) != JSON_ARRAY ||
        json_len(list) > ACCESS_KEYS_MAX) {
        return err_set(why, SHOAL_ECORRUPT, "a tenant has a list of at most %d keys",
                       ACCESS_KEYS_MAX);
    }
    /* No string is longer than it is as JSON, with its quotation marks; an array's end neither. */
    t->strings = mem_alloc(text_len);
    t->keys = mem_calloc(json_len(list) + 1, sizeof(*t->keys));
    if (t->strings == NULL || t->keys == NULL) {
        return SHOAL_ENOMEM;
    }
    struct tenant_reader r = {
        .v = v, .at = t->strings, .end = t->strings + text_len, .fits = true
    };
    t->name = read_text(&r, "name");
    t->parent = read_text(&r, "parent");
    t->limits = read_text(&r, "limits");
    t->weight = read_weight(&r);
    t->zones = json_get(v, "zones", &key) ? read_text(&r, "zones") : "";
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &key);) {
        r.v = key;
        read_key(&r, &t->keys[t->keys_len++]);
    }
    if (!r.fits || has_twice(t)) {
        return err_set(why, SHOAL_ECORRUPT, "the record of a tenant is malformed");
    }
    const enum shoal_err rc = catalog_tenant_check_name(slice_from_str(t->name), why);
    return rc == SHOAL_OK ? read_all_rules(t) : SHOAL_ECORRUPT;
}

static enum shoal_err print_text(struct catalog_tenant *t)
{
    struct json_writer w;
    struct buf text;
    buf_init(&text, 2 * TENANT_TEXT_MAX);
    json_writer_init(&w, &text);
    tenant_record_print(&w, t);
    const enum shoal_err rc = text.failed;
    if (rc == SHOAL_OK) {
        t->text = buf_detach(&text, &t->text_len);
    }
    buf_release(&text);
    return rc;
}

enum shoal_err tenant_record_read(struct json_value v, struct slice text, uint64_t revision,
                                  struct catalog_tenant **out, struct errbuf *why)
{
    *out = NULL;
    struct buf whole;
    struct catalog_tenant *t = mem_calloc(1, sizeof(*t));
    if (t == NULL) {
        return SHOAL_ENOMEM;
    }
    atomic_init(&t->refs, 1);
    t->revision = revision;
    buf_init(&whole, 2 * TENANT_TEXT_MAX);
    enum shoal_err rc = json_print(v, &whole);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = read_members(v, whole.len, t, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    if (text.len > 0) {
        t->text = mem_strndup(text.data, text.len);
        t->text_len = text.len;
        rc = t->text == NULL ? SHOAL_ENOMEM : SHOAL_OK;
    } else {
        rc = print_text(t);
    }
    if (rc != SHOAL_OK) {
        goto fail;
    }
    buf_release(&whole);
    *out = t;
    return SHOAL_OK;
fail:
    buf_release(&whole);
    tenant_record_unref(t);
    return rc;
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
    }
    mem_free((void *)t->rules);
    mem_free(t->keys);
    mem_free(t->strings);
    mem_free(t->text);
    mem_free(t);
}
