/* The operation that tells a client who its key says it is, and what it may do. */
#include "server/service/call.h"

static void write_access(struct json_writer *w, const void *grant)
{
    json_put_str(w, access_right_name(((const struct caller_grant *)grant)->right));
}

static const struct json_type access_type = {
    .schema = "{\"type\":\"string\",\"enum\":[\"read\",\"write\",\"manage\"]}",
    .write = write_access,
};

static void write_all_points(struct json_writer *w, const void *grant)
{
    const struct caller_grant *g = grant;
    json_put_bool(w, g->own.len == 0 && !g->without_tenant);
}

static const struct json_type all_points_type = { .schema = "{\"type\":\"boolean\"}",
                                                  .write = write_all_points };

static const struct json_key grant_keys[] = {
    { JSON_FIELD("collections", struct caller_grant, pattern),
      .description = "A collection's name, in which `*` matches any text." },
    { JSON_FIELD_BY("access", access_type), .description = "What the key may do there." },
    { JSON_FIELD_BY("all_points", all_points_type),
      .description = "`false` if it sees only its tenant's points." },
};
static const struct json_type grant_type = { JSON_OBJECT_TYPE(struct caller_grant, grant_keys) };

static const char *const role_words[] = {
    [CALLER_OPERATOR] = "operator", [CALLER_READER] = "reader", [CALLER_TENANT] = "tenant", NULL
};
static const struct json_type role_type = { JSON_WORD_TYPE(role_words) };

static const struct json_key caller_keys[] = {
    { JSON_FIELD("name", struct caller, name), .description = "The caller's name." },
    { JSON_FIELD_AS("role", struct caller, kind, role_type),
      .description = "The operator, the holder of the read-only key, or a tenant." },
    { JSON_FIELD("subject", struct caller, subject), .if_empty = JSON_LEFT_OUT,
      .description = "The person whom a token names." },
    { JSON_FIELD_LIST("readers", struct caller, readers, readers_len, json_slice_type),
      .if_empty = JSON_LEFT_OUT,
      .description = "The user and the groups as whom it reads documents." },
    { JSON_FIELD_LIST("grants", struct caller, grants, grants_len, grant_type),
      .description = "What it may do, by collection." },
};
static const struct json_type caller_type = { JSON_OBJECT_TYPE(struct caller, caller_keys) };

static enum shoal_err get_caller(struct call *call, const void *request, void *reply)
{
    static const struct caller_grant everything = { .pattern = "*", .right = ACCESS_MANAGE };
    static const struct caller_grant reading = { .pattern = "*", .right = ACCESS_READ };
    struct caller *out = reply;
    (void)request;
    *out = *call->caller;
    if (out->kind != CALLER_TENANT) {
        out->grants = out->kind == CALLER_OPERATOR ? &everything : &reading;
        out->grants_len = 1;
    }
    return SHOAL_OK;
}

const struct handler get_caller_handler = {
    .summary = "Shows whose key the request has, and what it may do in which collections.",
    .reply = &caller_type,
    .run = get_caller,
};
