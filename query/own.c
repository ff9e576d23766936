#include "query/own.h"

#include "base/json/json.h"
#include "base/json/json_literal.h"
#include "base/mem.h"
#include "query/access_rules.h"
#include "query/own_id.h"
#include "query/readers.h"
#include "shard/field/json_path.h"

#include <assert.h>
#include <string.h>

#define OWN_BYTES_MAX (64u << 10)

struct own_member {
    struct slice key;
    struct slice json; /* its value */
};

struct collection_own {
    struct slice members; /* as one JSON object */
    struct own_member list[OWN_MEMBERS_MAX];
    size_t len;
    bool without_tenant;
    const struct filter *filter;
    const struct access_rules *rules; /* that bind the caller with these names; NULL: none do */
    const struct slice *names;
    size_t names_len;
    struct arena arena; /* has what is not borrowed from the collection that this confines */
};

/* --- making one ------------------------------------------------------------------------------- */

/* The path of a key (json_path.h), whatever its characters. */
static void put_path(struct json_writer *w, struct slice key)
{
    struct buf path;
    buf_init(&path, OWN_BYTES_MAX);
    bool plain = key.len > 0;
    for (size_t i = 0; i < key.len; i++) {
        plain = plain && json_path_is_plain(key.data[i]);
    }
    (void)buf_append_str(&path, plain ? "" : "\"");
    for (size_t i = 0; i < key.len; i++) {
        const bool escaped = key.data[i] == '"' || key.data[i] == '\\';
        (void)buf_append_str(&path, escaped ? "\\" : "");
        (void)buf_append(&path, &key.data[i], 1);
    }
    (void)buf_append_str(&path, plain ? "" : "\"");
    json_member_string(w, "key", buf_slice(&path));
    buf_release(&path);
}

static enum shoal_err make_filter(struct collection_own *own, struct errbuf *why)
{
    struct json_writer w;
    struct buf text;
    buf_init(&text, OWN_BYTES_MAX);
    json_writer_init(&w, &text);
    json_begin_object(&w);
    json_key(&w, "must");
    json_begin_array(&w);
    for (size_t i = 0; i < own->len; i++) {
        json_begin_object(&w);
        put_path(&w, own->list[i].key);
        JSON_ADD(&w, KV_OBJECT("match", KV_RAW("value", own->list[i].json)));
        json_end_object(&w);
    }
    json_end_array(&w);
    json_end_object(&w);
    const enum shoal_err rc = text.failed == SHOAL_OK
                                  ? filter_parse_text(buf_slice(&text), &own->arena, &own->filter,
                                                      why)
                                  : text.failed;
    buf_release(&text);
    return rc;
}

static bool is_plain_value(struct json_value v)
{
    const enum json_kind kind = json_kind(v);
    return kind == JSON_STRING || kind == JSON_U64 || kind == JSON_I64 || kind == JSON_BOOL;
}

static enum shoal_err read_members(struct collection_own *own, struct json_value v,
                                   struct errbuf *why)
{
    struct slice key;
    struct json_value value;
    if (json_kind(v) != JSON_OBJECT || json_len(v) == 0 || json_len(v) > OWN_MEMBERS_MAX) {
        return err_set(why, SHOAL_EINVAL,
                       "an owner's points are told by 1 to %d members of their "
                       "payloads",
                       OWN_MEMBERS_MAX);
    }
    for (struct json_iter it = json_iter(v); json_next(&it, &key, &value);) {
        struct own_member *m = &own->list[own->len++];
        struct buf json;
        if (!is_plain_value(value)) {
            return err_set(why, SHOAL_EINVAL,
                           "an owner's points are told by texts, whole numbers and booleans");
        }
        buf_init(&json, OWN_BYTES_MAX);
        (void)json_print(value, &json);
        m->key = slice_make(arena_strndup(&own->arena, key.data, key.len), key.len);
        if (buf_keep(&json, &own->arena, &m->json) != SHOAL_OK || m->key.data == NULL) {
            return SHOAL_ENOMEM;
        }
    }
    return SHOAL_OK;
}

static enum shoal_err refuse_tenant(struct errbuf *why)
{
    return err_set(why, SHOAL_EDENIED,
                   "this key is for a user without a tenant, and cannot name a \"" READERS_TENANT
                   "\"");
}

static enum shoal_err take_members(struct collection_own *own, const void *members,
                                   struct errbuf *why)
{
    struct json_doc *doc = NULL;
    struct buf text;
    assert(own->len == 0 && "a collection has one owner");
    if (own->without_tenant) {
        return refuse_tenant(why);
    }
    enum shoal_err rc = json_parse(*(const struct slice *)members, &doc, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = read_members(own, json_root(doc), why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    buf_init(&text, OWN_BYTES_MAX);
    (void)json_print(json_root(doc), &text);
    rc = buf_keep(&text, &own->arena, &own->members) != SHOAL_OK ? SHOAL_ENOMEM
                                                                 : make_filter(own, why);
done:
    json_free(doc);
    return rc;
}

static const struct own_member *find_member(const struct collection_own *own, struct slice key)
{
    for (size_t i = 0; i < own->len; i++) {
        if (slice_equal(own->list[i].key, key)) {
            return &own->list[i];
        }
    }
    return NULL;
}

static struct access_caller caller_of(const struct collection_own *own)
{
    const struct own_member *m = find_member(own, SLICE_LIT(READERS_TENANT));
    return (struct access_caller){ m != NULL ? m->json : SLICE_LIT(""), own->names,
                                   own->names_len };
}

static enum shoal_err take_restriction(struct collection_own *own, const void *restriction,
                                       struct errbuf *why)
{
    const struct own_restriction *r = restriction;
    const struct filter *parts[4] = { NULL, NULL, NULL, NULL };
    struct slice *names = arena_array(&own->arena, r->names_len, sizeof(*names));
    for (size_t i = 0; names != NULL && i < r->names_len; i++) {
        names[i] = r->names[i];
        names[i].data = arena_strndup(&own->arena, names[i].data, names[i].len);
        if (names[i].data == NULL) {
            return SHOAL_ENOMEM;
        }
    }
    if (names == NULL) {
        return SHOAL_ENOMEM;
    }
    if (r->by_readers) {
        own->names = names;
        own->names_len = r->names_len;
        own->rules = r->rules;
        const struct access_caller who = caller_of(own);
        if (readers_filter(names, r->names_len, r->has_joint_readers, &own->arena, &parts[0]) !=
                SHOAL_OK ||
            access_rules_filter(r->rules, &who, &own->arena, &parts[2]) != SHOAL_OK) {
            return SHOAL_ENOMEM;
        }
    }
    if (r->without_tenant) {
        own->without_tenant = true;
        TRY(filter_is_absent(SLICE_LIT(READERS_TENANT), &own->arena, &parts[3], why));
    }
    const enum shoal_err rc = r->filter.len == 0
                                  ? SHOAL_OK
                                  : filter_parse_text(r->filter, &own->arena, &parts[1], why);
    return rc == SHOAL_OK ? filter_all(parts, 4, &own->arena, &own->filter) : rc;
}

static enum shoal_err with_own(const struct collection_own *own, const struct filter *filter,
                               struct arena *arena, const struct filter **out)
{
    const struct filter *const parts[] = { own->filter, filter };
    return filter_all(parts, 2, arena, out);
}

void own__free(struct collection_own *own)
{
    if (own != NULL) {
        arena_release(&own->arena);
        mem_free(own);
    }
}

/* Sets own->filter to a further condition. */
typedef enum shoal_err own_take_fn(struct collection_own *own, const void *arg, struct errbuf *why);

/* What confines `whole` already holds for the part, too. */
static enum shoal_err confine(struct collection *whole, own_take_fn *take, const void *arg,
                              struct collection **out, struct errbuf *why)
{
    static const struct collection_own unconfined;
    const struct collection_own *outer = whole->own != NULL ? whole->own : &unconfined;
    *out = NULL;
    struct collection_own *own = mem_alloc(sizeof(*own));
    if (own == NULL) {
        return SHOAL_ENOMEM;
    }
    *own = *outer;
    arena_init(&own->arena, FILTER_BYTES_MAX);
    const enum shoal_err rc = take(own, arg, why);
    const bool is_made = rc == SHOAL_OK &&
                         with_own(outer, own->filter, &own->arena, &own->filter) == SHOAL_OK;
    struct collection *c = is_made ? mem_calloc(1, sizeof(*c)) : NULL;
    if (c == NULL) {
        own__free(own);
        return rc != SHOAL_OK ? rc : SHOAL_ENOMEM;
    }
    c->own = own;
    c->name = whole->name;
    c->schema = whole->schema;
    c->idf = whole->idf;
    c->shards_len = whole->shards_len;
    c->shards = whole->shards;
    c->groups_len = whole->groups_len;
    c->groups = whole->groups;
    c->helpers = whole->helpers;
    c->source = whole->source;
    c->wants_key = whole->wants_key;
    collection_share_models(c, whole);
    c->rules = whole->rules;
    c->whole = whole;
    atomic_init(&c->refs, 1);
    *out = c;
    return SHOAL_OK;
}

enum shoal_err collection_confine(struct collection *whole, struct slice members,
                                  struct collection **out, struct errbuf *why)
{
    return confine(whole, take_members, &members, out, why);
}

enum shoal_err collection_restrict(struct collection *whole, const struct own_restriction *r,
                                   struct collection **out, struct errbuf *why)
{
    return confine(whole, take_restriction, r, out, why);
}

struct slice collection_readers_of(const struct collection *c, struct slice document,
                                   struct slice own)
{
    const struct slice tenant = c->own == NULL ? SLICE_LIT("") : caller_of(c->own).tenant;
    return own.len > 0 ? own : access_rules_readers(c->access_rules, tenant, document);
}

bool collection_closes_id(const struct collection *c, struct slice document)
{
    if (c->own == NULL) {
        return false;
    }
    const struct access_caller who = caller_of(c->own);
    return !access_rules_allow(c->own->rules, &who, document);
}

bool collection_is_confined(const struct collection *c)
{
    return c->own != NULL;
}

bool collection_hides_tenants(const struct collection *c)
{
    return c->own != NULL && c->own->without_tenant;
}

const struct collection *collection_whole(const struct collection *c)
{
    while (c->whole != NULL) {
        c = c->whole;
    }
    return c;
}

struct slice collection_owner(const struct collection *c)
{
    return c->own == NULL ? (struct slice){ 0 } : c->own->members;
}

/* --- requests --------------------------------------------------------------------------------- */

enum shoal_err own__hold(const struct collection_own *own, struct shard_request *q,
                         struct arena *arena)
{
    const struct filter **filter = shard_request_filter(q);
    if (q->kind == SHARD_WRITE) {
        return SHOAL_OK; /* own__hold_op has seen to it */
    }
    if (own->len == 0 && (q->kind == SHARD_OPTIMIZE || q->kind == SHARD_VERIFY)) {
        return SHOAL_OK;
    }
    return filter == NULL ? SHOAL_EDENIED : with_own(own, *filter, arena, filter);
}

/* --- operations ------------------------------------------------------------------------------- */

static enum shoal_err refuse_member(const struct own_member *m, struct errbuf *why)
{
    return err_set(why, SHOAL_EDENIED, "the payload's \"%.*s\" is %.*s for this key, and stays so",
                   (int)(m->key.len < 64 ? m->key.len : 64), m->key.data,
                   (int)(m->json.len < 64 ? m->json.len : 64), m->json.data);
}

/* Which of the members the payload has, a bit each; all with the owner's values. */
static enum shoal_err check_payload(const struct collection_own *own, struct slice payload,
                                    unsigned *has, bool *is_empty, struct errbuf *why)
{
    struct json_doc *doc = NULL;
    struct json_value value;
    struct slice key;
    struct buf text;
    enum shoal_err rc = json_parse(payload, &doc, why);
    *has = 0;
    *is_empty = true;
    if (rc != SHOAL_OK) {
        return rc;
    }
    buf_init(&text, OWN_BYTES_MAX);
    for (struct json_iter it = json_iter(json_root(doc)); json_next(&it, &key, &value);) {
        const struct own_member *m = find_member(own, key);
        *is_empty = false;
        if (own->without_tenant && slice_is(key, READERS_TENANT)) {
            rc = refuse_tenant(why);
            break;
        }
        if (m == NULL) {
            continue;
        }
        buf_reset(&text);
        if (!is_plain_value(value) || json_print(value, &text) != SHOAL_OK ||
            !slice_equal(buf_slice(&text), m->json)) {
            rc = refuse_member(m, why);
            break;
        }
        *has |= 1u << (m - own->list);
    }
    buf_release(&text);
    json_free(doc);
    return rc;
}

/* The payload with all of the members. */
static enum shoal_err stamp(const struct collection_own *own, struct slice payload,
                            struct arena *arena, struct slice *out, struct errbuf *why)
{
    unsigned has = 0;
    bool is_empty = true;
    enum shoal_err rc = payload.len == 0 ? SHOAL_OK
                                         : check_payload(own, payload, &has, &is_empty, why);
    *out = payload;
    if (rc != SHOAL_OK || has == (1u << own->len) - 1) {
        return rc;
    }
    const char *begin = payload.len == 0 ? NULL : memchr(payload.data, '{', payload.len);
    if (payload.len > 0 && begin == NULL) {
        return SHOAL_OK; /* no object: it is refused as it is */
    }
    struct buf text;
    buf_init(&text, payload.len + OWN_BYTES_MAX);
    for (size_t i = 0; i < own->len; i++) {
        if ((has & 1u << i) == 0) {
            struct json_writer w;
            (void)buf_append_str(&text, text.len == 0 ? "{" : ",");
            json_writer_init(&w, &text);
            json_put_string(&w, own->list[i].key);
            (void)buf_append_str(&text, ":");
            (void)buf_append_slice(&text, own->list[i].json);
        }
    }
    if (is_empty) {
        (void)buf_append_str(&text, "}");
    } else {
        const size_t at = (size_t)(begin - payload.data) + 1;
        (void)buf_append_str(&text, ",");
        (void)buf_append(&text, payload.data + at, payload.len - at);
    }
    return buf_keep(&text, arena, out) == SHOAL_OK ? SHOAL_OK : SHOAL_ENOMEM;
}

static enum shoal_err stamp_all(const struct collection_own *own, const struct op *op, size_t len,
                                struct arena *arena, struct op *out, struct errbuf *why)
{
    struct slice *payloads = arena_array(arena, len, sizeof(*payloads));
    if (payloads == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < len; i++) {
        const struct slice given = op->payloads == NULL ? (struct slice){ 0 } : op->payloads[i];
        const enum shoal_err rc = stamp(own, given, arena, &payloads[i], why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    out->payloads = payloads;
    return SHOAL_OK;
}

/* No path leads into a member. */
static enum shoal_err check_path(const struct collection_own *own, struct json_value path,
                                 struct arena *arena, struct errbuf *why)
{
    struct slice text;
    struct json_path parsed;
    if (!json_string(path, &text) || json_path_parse(text, arena, &parsed, NULL) != SHOAL_OK) {
        return SHOAL_OK; /* it is refused as it is */
    }
    if (own->without_tenant && slice_is(parsed.steps[0].key, READERS_TENANT)) {
        return refuse_tenant(why);
    }
    const struct own_member *m = find_member(own, parsed.steps[0].key);
    return m == NULL ? SHOAL_OK : refuse_member(m, why);
}

static enum shoal_err check_paths(const struct collection_own *own, const struct op *op,
                                  struct arena *arena, struct errbuf *why)
{
    struct json_doc *doc = NULL;
    struct json_value v;
    enum shoal_err rc = json_parse(op->payloads[0], &doc, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (op->kind == OP_MERGE_PAYLOAD) {
        rc = json_get(json_root(doc), "key", &v) ? check_path(own, v, arena, why) : SHOAL_OK;
    } else {
        for (struct json_iter it = json_iter(json_root(doc));
             rc == SHOAL_OK && json_next(&it, NULL, &v);) {
            rc = check_path(own, v, arena, why);
        }
    }
    json_free(doc);
    return rc;
}

/* Points that are named become a condition: of others they do not match. */
static enum shoal_err choose(const struct collection_own *own, const struct op *op,
                             struct arena *arena, struct op *out)
{
    const struct filter *named = op->filter;
    const enum shoal_err rc = op->points_len == 0
                                  ? SHOAL_OK
                                  : filter_has_id(op->points, op->points_len, arena, &named);
    out->points = NULL;
    out->points_len = 0;
    return rc == SHOAL_OK ? with_own(own, named, arena, &out->filter) : rc;
}

static enum shoal_err check_ids(const struct collection_own *own, const struct op *op,
                                struct errbuf *why)
{
    for (uint32_t i = 0; (own->len > 0 || own->without_tenant) && i < op->points_len; i++) {
        if (own->without_tenant ? own_id_is_owned(&op->points[i])
                                : own_id_is_foreign(own->members, &op->points[i])) {
            char id[POINT_ID_TEXT_MAX];
            (void)point_id_print(&op->points[i], id);
            return err_set(why, SHOAL_EDENIED,
                           "the id %s is of the kind that is reserved for the documents of other "
                           "tenants; choose another one",
                           id);
        }
    }
    return SHOAL_OK;
}

enum shoal_err own__hold_op(const struct collection_own *own, const struct op *op,
                            struct arena *arena, struct op *out, struct errbuf *why)
{
    unsigned has = 0;
    bool is_empty = true;
    enum shoal_err rc = SHOAL_OK;
    *out = *op;
    if (own->len == 0 && op_is_of_shard(op->kind)) {
        return SHOAL_OK; /* Readers take away no right to the collection itself. */
    }
    switch (op->kind) {
    case OP_UPSERT:
        rc = check_ids(own, op, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        rc = stamp_all(own, op, op->points_len, arena, out, why);
        return rc == SHOAL_OK ? with_own(own, op->filter, arena, &out->filter) : rc;
    case OP_UPDATE_VECTORS: return with_own(own, op->filter, arena, &out->filter);
    case OP_CLEAR_PAYLOAD:
        if (own->len == 0) {
            break;
        }
        out->kind = OP_OVERWRITE_PAYLOAD;
        rc = stamp_all(own, &(struct op){ .payloads = NULL }, 1, arena, out, why);
        break;
    case OP_OVERWRITE_PAYLOAD: rc = stamp_all(own, op, 1, arena, out, why); break;
    case OP_SET_PAYLOAD: rc = check_payload(own, op->payloads[0], &has, &is_empty, why); break;
    case OP_MERGE_PAYLOAD:
    case OP_DELETE_PAYLOAD: rc = check_paths(own, op, arena, why); break;
    /* A filter would take the bytes to every shard. The caller guards the op by the version of a
     * point that it has read as the owner. */
    case OP_ATTACH: return SHOAL_OK;
    case OP_DELETE:
    case OP_DELETE_VECTORS: break;
    case OP_CREATE_INDEX:
    case OP_DELETE_INDEX:
    case OP_SET_CLOSED:
    case OP_KNOW:
    case OP_SET_SCHEMA:
        return err_set(why, SHOAL_EDENIED, "this changes the collection for all who share it");
    }
    return rc == SHOAL_OK ? choose(own, op, arena, out) : rc;
}
