/* Keys of tenants. A key's text is in the answer to the request that made it, and nowhere else. */
#include "base/json/json_read.h"
#include "server/catalog/access.h"
#include "server/front/v1/access_handlers.h"
#include "server/front/v1/show.h"

/* How long a key goes on that was replaced, unless the request says so. */
#define GRACE_S (UINT64_C(7) * 86400)
/* A hundred years. */
#define LIFE_S_MAX (UINT64_C(36525) * 86400)
/* JSON of the patterns. */
#define PATTERNS_BYTES_MAX (ACCESS_PATTERNS_MAX * (CATALOG_NAME_MAX + 1) + 1)

struct key_change {
    struct rest_call *call;
    struct slice id;
    uint64_t now_s;
    uint64_t grace_s;
    struct access_key key; /* the new one, or what became of it */
    char text[ACCESS_TEXT_MAX];
};

static uint64_t wall_s(const struct rest_call *call)
{
    return clock_wall_ns(call->base.ctx.clock) / 1000000000u;
}

static enum shoal_err change(struct key_change *c, tenant_edit_fn *edit)
{
    return gateway_change_tenant(c->call->base.gateway, c->call->base.names[0], edit, c,
                                 c->call->base.ctx.deadline_ns, &c->call->base.why);
}

static void answer_with_key(struct key_change *c)
{
    struct json_writer *w = &c->call->w;
    json_begin_object(w);
    json_member_str(w, "key", c->text);
    access_put_key(w, &c->key);
    json_end_object(w);
}

/* --- creating --------------------------------------------------------------------------------- */

struct key_words {
    struct rest_call *call;
    struct slice access;
    struct slice limits;
    const char *patterns;
    uint64_t expires_in_s; /* 0: never */
    bool all_points;
};

static enum shoal_err take_patterns(struct json_reader *r, struct json_value v, void *out)
{
    struct key_words *words = out;
    struct json_value item;
    struct slice s;
    struct buf text;
    if (json_kind(v) != JSON_ARRAY || json_len(v) > ACCESS_PATTERNS_MAX) {
        return json_wrong(r, v, "an array of up to 64 names, in which '*' stands for any text");
    }
    buf_init(&text, PATTERNS_BYTES_MAX);
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &item);) {
        if (!json_string(item, &s) || s.len == 0 || s.len > CATALOG_NAME_MAX ||
            memchr(s.data, '\0', s.len) != NULL) {
            buf_release(&text);
            return json_wrong(r, item, "a collection's name, in which '*' stands for any text");
        }
        (void)buf_append(&text, s.data, s.len);
        (void)buf_append(&text, "", 1);
    }
    (void)buf_append(&text, "", 1);
    words->patterns = text.failed == SHOAL_OK
                          ? arena_strndup(words->call->base.arena, text.data, text.len)
                          : NULL;
    buf_release(&text);
    return words->patterns == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

static enum shoal_err take_right(struct rest_call *call, struct slice word, enum access_right *out)
{
    *out = ACCESS_WRITE;
    return word.len == 0 || access_right_find(word, out)
               ? SHOAL_OK
               : err_set(&call->base.why, SHOAL_EINVAL,
                         "access: must be \"read\", \"write\" or \"manage\"");
}

static enum shoal_err read_key(struct key_change *c)
{
    static const struct json_key keys[] = {
        { JSON_TO_TEXT("access", struct key_words, access) },
        { JSON_BY("collections", take_patterns) },
        { JSON_TO_TEXT("limits", struct key_words, limits) },
        { JSON_TO_U64("expires_in_s", struct key_words, expires_in_s, 1, LIFE_S_MAX) },
        { JSON_TO_BOOL("all_points", struct key_words, all_points) },
    };
    struct rest_call *call = c->call;
    struct json_reader r = { .why = &call->base.why, .manner = JSON_OF_SETTINGS };
    struct key_words words = { .call = call, .patterns = "" };
    struct json_value body;
    enum shoal_err rc = rest_body_or_empty(call, &body);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = JSON_READ_CLOSED(&r, body, keys, &words);
    if (rc != SHOAL_OK) {
        return rc;
    }
    c->key = (struct access_key){
        .created_s = c->now_s,
        .expires_s = words.expires_in_s == 0 ? 0 : c->now_s + words.expires_in_s,
        .all_points = words.all_points,
        .patterns = words.patterns,
    };
    rc = take_right(call, words.access, &c->key.right);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (c->key.right == ACCESS_MANAGE && !c->key.all_points) {
        return err_set(
            &call->base.why, SHOAL_EINVAL,
            "access: \"manage\" wants all_points, too: a change of a collection concerns "
            "all who share it");
    }
    return access_take_limits(call, words.limits, &c->key.limits);
}

/* A tenant_edit_fn, as the next ones. */
static enum shoal_err add_key(void *arg, struct catalog_tenant *t, struct errbuf *why)
{
    struct key_change *c = arg;
    if (t->keys_len == ACCESS_KEYS_MAX) {
        return err_set(why, SHOAL_EFULL, "the tenant has %d keys already; revoke one first",
                       ACCESS_KEYS_MAX);
    }
    do {
        c->key.id[0] = '\0';
        access_draw(gateway_rand(c->call->base.gateway), t->name, &c->key, c->text);
    } while (catalog_tenant_key(t, slice_from_str(c->key.id)) != NULL);
    t->keys[t->keys_len++] = c->key;
    return SHOAL_OK;
}

enum shoal_err rest_create_key(struct rest_call *call)
{
    struct key_change c = { .call = call, .now_s = wall_s(call) };
    enum shoal_err rc = read_key(&c);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = change(&c, add_key);
    if (rc == SHOAL_OK) {
        answer_with_key(&c);
    }
    return rc;
}

/* --- rotating and revoking -------------------------------------------------------------------- */

static enum shoal_err find_key(const struct key_change *c, const struct catalog_tenant *t,
                               struct access_key **out, struct errbuf *why)
{
    const struct access_key *k = catalog_tenant_key(t, c->id);
    if (k == NULL) {
        return err_set(why, SHOAL_ENOTFOUND, "the tenant \"%s\" has no such key", t->name);
    }
    *out = &t->keys[k - t->keys];
    return SHOAL_OK;
}

/* The tenant's record is gone before the answer is written, so its texts are copied. */
static enum shoal_err keep_key(struct key_change *c, const struct access_key *k)
{
    size_t len = 0;
    while (k->patterns[len] != '\0') {
        len += strlen(k->patterns + len) + 1;
    }
    c->key = *k;
    c->key.patterns = arena_strndup(c->call->base.arena, k->patterns, len);
    c->key.limits = arena_strndup(c->call->base.arena, k->limits, strlen(k->limits));
    return c->key.patterns == NULL || c->key.limits == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

/* The new key lives as long as the one before was to, from now on. */
static enum shoal_err rotate_key(void *arg, struct catalog_tenant *t, struct errbuf *why)
{
    struct key_change *c = arg;
    struct access_key *k = NULL;
    const enum shoal_err rc = find_key(c, t, &k, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const uint64_t life_s = k->expires_s == 0 ? 0 : k->expires_s - k->created_s;
    const uint64_t until_s = c->now_s + c->grace_s;
    memcpy(k->former, k->sum, sizeof(k->former));
    k->former_until_s = k->expires_s != 0 && k->expires_s < until_s ? k->expires_s : until_s;
    k->created_s = c->now_s;
    k->expires_s = life_s == 0 ? 0 : c->now_s + life_s;
    access_draw(gateway_rand(c->call->base.gateway), t->name, k, c->text);
    return keep_key(c, k);
}

enum shoal_err rest_rotate_key(struct rest_call *call)
{
    static const struct json_key keys[] = {
        { JSON_TO_U64("grace_s", struct key_change, grace_s, 0, LIFE_S_MAX) },
    };
    struct key_change c = {
        .call = call, .id = call->base.names[1], .now_s = wall_s(call), .grace_s = GRACE_S
    };
    struct json_reader r = { .why = &call->base.why, .manner = JSON_OF_SETTINGS };
    struct json_value body;
    enum shoal_err rc = rest_body_or_empty(call, &body);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = JSON_READ_CLOSED(&r, body, keys, &c);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = change(&c, rotate_key);
    if (rc == SHOAL_OK) {
        answer_with_key(&c);
    }
    return rc;
}

static enum shoal_err revoke_key(void *arg, struct catalog_tenant *t, struct errbuf *why)
{
    const struct key_change *c = arg;
    struct access_key *k = NULL;
    const enum shoal_err rc = find_key(c, t, &k, why);
    if (rc == SHOAL_OK) {
        *k = t->keys[--t->keys_len];
    }
    return rc;
}

enum shoal_err rest_revoke_key(struct rest_call *call)
{
    struct key_change c = { .call = call, .id = call->base.names[1] };
    const enum shoal_err rc = change(&c, revoke_key);
    if (rc == SHOAL_OK) {
        json_put_bool(&call->w, true);
    }
    return rc;
}
