/* Tenants: who uses the cluster for himself, and how much of it. */
#include "base/flows.h"
#include "base/json/json_read.h"
#include "server/catalog/catalog_command.h"
#include "server/front/http/call.h"
#include "server/front/v1/access_handlers.h"
#include "server/front/v1/show.h"

/* Of a page. */
#define TENANTS_DEFAULT 100u
#define TENANTS_SHOWN_MAX 1000u

/* --- showing ---------------------------------------------------------------------------------- */

static void put_time(struct json_writer *w, const char *key, uint64_t since_1970_s)
{
    char text[JSON_TIME_MAX];
    if (since_1970_s == 0) {
        json_key(w, key);
        json_put_null(w);
        return;
    }
    json_print_time(since_1970_s, text);
    json_member_str(w, key, text);
}

void access_put_key(struct json_writer *w, const struct access_key *k)
{
    json_member_str(w, "id", k->id);
    json_member_str(w, "access", access_right_name(k->right));
    json_key(w, "collections");
    json_begin_array(w);
    for (const char *p = k->patterns; *p != '\0'; p += strlen(p) + 1) {
        json_put_str(w, p);
    }
    json_end_array(w);
    json_member_bool(w, "all_points", k->all_points);
    json_member_str(w, "limits", k->limits);
    put_time(w, "created", k->created_s);
    put_time(w, "expires", k->expires_s);
    put_time(w, "former_until", k->former_until_s);
}

void access_put_tenant(struct json_writer *w, const struct catalog_tenant *t)
{
    json_begin_object(w);
    json_member_str(w, "name", t->name);
    json_key(w, "parent");
    if (t->parent[0] == '\0') {
        json_put_null(w);
    } else {
        json_put_str(w, t->parent);
    }
    json_member_str(w, "limits", t->limits);
    json_member_u64(w, "weight", t->weight);
    json_key(w, "keys");
    json_begin_array(w);
    for (size_t i = 0; i < t->keys_len; i++) {
        json_begin_object(w);
        access_put_key(w, &t->keys[i]);
        json_end_object(w);
    }
    json_end_array(w);
    json_end_object(w);
}

/* A page, in the order of the names; "next_offset" is the name that the next one begins with. */
enum shoal_err rest_list_tenants(struct rest_call *call)
{
    struct json_writer *w = &call->w;
    const uint32_t limit = call->base.options.limit == 0 ? TENANTS_DEFAULT
                                                         : call->base.options.limit;
    if (limit > TENANTS_SHOWN_MAX) {
        return err_set(&call->base.why, SHOAL_EVALIDATION,
                       "query argument limit: must be from 1 to %u", TENANTS_SHOWN_MAX);
    }
    struct catalog_map *m = gateway_map(call->base.gateway);
    size_t at = 0;
    while (at < m->tenants_len &&
           slice_compare(slice_from_str(m->tenants[at]->name), call->base.options.offset) < 0) {
        at++;
    }
    json_begin_object(w);
    json_key(w, "tenants");
    json_begin_array(w);
    for (uint32_t n = 0; n < limit && at < m->tenants_len; n++, at++) {
        access_put_tenant(w, m->tenants[at]);
    }
    json_end_array(w);
    json_key(w, "next_offset");
    if (at < m->tenants_len) {
        json_put_str(w, m->tenants[at]->name);
    } else {
        json_put_null(w);
    }
    json_end_object(w);
    catalog_map_unref(m);
    return SHOAL_OK;
}

enum shoal_err rest_get_tenant(struct rest_call *call)
{
    struct catalog_map *m = gateway_map(call->base.gateway);
    const struct catalog_tenant *t = catalog_tenants_find(m, call->base.names[0]);
    enum shoal_err rc = SHOAL_OK;
    if (t != NULL) {
        access_put_tenant(&call->w, t);
    } else {
        rc = catalog_tenants_refuse(&call->base.why, call->base.names[0]);
    }
    catalog_map_unref(m);
    return rc;
}

/* --- changes ---------------------------------------------------------------------------------- */

struct tenant_words {
    struct rest_call *call;
    struct slice limits;
    struct slice parent;
    uint32_t weight; /* 0: not given */
};

enum shoal_err access_take_limits(struct rest_call *call, struct slice text, const char **out)
{
    struct limit_rules rules;
    *out = "";
    if (text.len == 0) {
        return SHOAL_OK;
    }
    const enum shoal_err rc = limit_rules_parse(text, &rules, &call->base.why);
    if (rc != SHOAL_OK) {
        return rc == SHOAL_EPARSE ? SHOAL_EVALIDATION : rc;
    }
    *out = arena_strndup(call->base.arena, text.data, text.len);
    return *out == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

/* Members that are not given stay as they are. */
static enum shoal_err edit_tenant(void *arg, struct catalog_tenant *t, struct errbuf *why)
{
    const struct tenant_words *words = arg;
    struct rest_call *call = words->call;
    (void)why; /* it is the call's own */
    if (words->weight != 0) {
        t->weight = words->weight;
    }
    if (words->parent.data != NULL) {
        t->parent = arena_strndup(call->base.arena, words->parent.data, words->parent.len);
        if (t->parent == NULL) {
            return SHOAL_ENOMEM;
        }
    }
    return words->limits.data == NULL ? SHOAL_OK
                                      : access_take_limits(call, words->limits, &t->limits);
}

static enum shoal_err read_words(struct rest_call *call, struct tenant_words *out)
{
    static const struct json_key keys[] = {
        { JSON_TO_TEXT("limits", struct tenant_words, limits) },
        { JSON_TO_TEXT("parent", struct tenant_words, parent) },
        { JSON_TO_U32("weight", struct tenant_words, weight, 1, FLOW_WEIGHT_MAX) },
    };
    struct json_reader r = { .why = &call->base.why, .manner = JSON_OF_SETTINGS };
    struct json_value body;
    *out = (struct tenant_words){ .call = call };
    const enum shoal_err rc = rest_body_or_empty(call, &body);
    return rc == SHOAL_OK ? JSON_READ_CLOSED(&r, body, keys, out) : rc;
}

enum shoal_err rest_create_tenant(struct rest_call *call)
{
    const struct slice name = call->base.names[0];
    struct tenant_words words;
    struct buf command;
    struct catalog_tenant t = { .parent = "", .limits = "" };
    enum shoal_err rc = read_words(call, &words);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = catalog_tenant_check_name(name, &call->base.why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    t.name = arena_strndup(call->base.arena, name.data, name.len);
    rc = t.name == NULL ? SHOAL_ENOMEM : edit_tenant(&words, &t, &call->base.why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    buf_init(&command, CATALOG_COMMAND_MAX);
    rc = catalog_command_tenant(&command, &t);
    if (rc == SHOAL_OK) {
        rc = gateway_change_cluster(call->base.gateway, buf_slice(&command),
                                    call->base.ctx.deadline_ns, &call->base.why);
    }
    buf_release(&command);
    return rc == SHOAL_OK ? rest_get_tenant(call) : rc;
}

enum shoal_err rest_change_tenant(struct rest_call *call)
{
    struct tenant_words words;
    enum shoal_err rc = read_words(call, &words);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = gateway_change_tenant(call->base.gateway, call->base.names[0], edit_tenant, &words,
                               call->base.ctx.deadline_ns, &call->base.why);
    return rc == SHOAL_OK ? rest_get_tenant(call) : rc;
}

enum shoal_err rest_delete_tenant(struct rest_call *call)
{
    struct buf command;
    buf_init(&command, CATALOG_COMMAND_MAX);
    enum shoal_err rc = catalog_command_drop_tenant(&command, call->base.names[0]);
    if (rc == SHOAL_OK) {
        rc = gateway_change_cluster(call->base.gateway, buf_slice(&command),
                                    call->base.ctx.deadline_ns, &call->base.why);
    }
    buf_release(&command);
    if (rc == SHOAL_OK) {
        json_put_bool(&call->w, true);
    }
    return rc;
}
