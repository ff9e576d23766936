/* The Model Context Protocol: one JSON-RPC message comes in, and at most one goes out.
 *
 * Revision 2026-07-28 has no handshake: each request names its revision in "_meta", and repeats its
 * method in header fields. Earlier revisions begin with "initialize". Shoal keeps no session for
 * them either, since its tools are the same for a client whatever that has said before.
 *
 * `shoal mcp` is the transport over standard input and output. It relays each line to this route
 * through libshoal, which carries neither header fields nor statuses, and says so by `relay=true`.
 */
#include "base/base64.h"
#include "base/json/json_literal.h"
#include "base/json/json_members.h"
#include "base/json/json_schema.h"
#include "base/scan.h"
#include "base/scope.h"
#include "rag/front/mcp/resources.h"
#include "rag/front/mcp/tool_call.h"
#include "rag/front/routes.h"
#include "server/front/http/call.h"

#include <string.h>

#define META_VERSION "io.modelcontextprotocol/protocolVersion"
#define META_CAPABILITIES "io.modelcontextprotocol/clientCapabilities"
#define META_SERVER "io.modelcontextprotocol/serverInfo"
/* Only a new version of the server has other tools. */
#define CACHE_MS 3600000
/* Hosts wait a minute, of which `shoal mcp` may have spent 12 seconds on a folder's new files. */
#define REQUEST_NS UINT64_C(40000000000)

/* The newest stands first, and is the only one without a handshake. */
static const char *const versions[] = { "2026-07-28", "2025-11-25", "2025-06-18", "2025-03-26",
                                        "2024-11-05" };
#define VERSIONS_LEN (sizeof(versions) / sizeof(versions[0]))

enum rpc_code {
    RPC_OK = 0,
    RPC_PARSE_ERROR = -32700,
    RPC_INVALID_REQUEST = -32600,
    RPC_METHOD_NOT_FOUND = -32601,
    RPC_INVALID_PARAMS = -32602,
    RPC_INTERNAL_ERROR = -32603,
    RPC_RESOURCE_NOT_FOUND = -32002, /* The newest revision has RPC_INVALID_PARAMS for it. */
    RPC_HEADER_MISMATCH = -32020,
    RPC_UNSUPPORTED_VERSION = -32022
};

struct rpc_request {
    struct rest_call *call;
    struct tool_scope scope;
    bool is_relayed;
    bool has_id;
    struct json_value id;
    struct slice method;
    struct json_value params; /* without any, a value that has no members */
    struct slice version;     /* empty: none was named */
    bool is_stateless;        /* It is of a revision without a handshake. */
    const struct tool *tool;
    struct slice uri;
    struct errbuf why;
};

static enum rpc_code refuse(struct rpc_request *r, enum rpc_code code, const char *text)
{
    (void)err_set(&r->why, SHOAL_EINVAL, "%s", text);
    return code;
}

/* --- the address and the envelope ------------------------------------------------------------- */

/* A mistyped argument would leave an assistant more than it was meant to have. */
static enum shoal_err read_address(struct rpc_request *r)
{
    const struct http_request *req = r->call->req;
    for (const struct http_field *a = req->args; a < req->args + req->args_len; a++) {
        const bool is_true = slice_is(a->value, "true");
        const bool is_flag = is_true || slice_is(a->value, "false");
        if (slice_is(a->name, "collection") && a->value.len > 0) {
            r->scope.collection = a->value;
        } else if (slice_is(a->name, "write") && is_flag) {
            r->scope.may_write = is_true;
        } else if (slice_is(a->name, "brief") && is_flag) {
            r->scope.is_brief = is_true;
        } else if (slice_is(a->name, "relay") && is_flag) {
            r->is_relayed = is_true;
        } else if (!slice_is(a->name, "timeout") && !slice_is(a->name, "partial")) {
            return err_refuse(&r->call->base.why,
                              "/mcp takes the query arguments collection=NAME, write=true, "
                              "brief=true, partial=true and timeout=SECONDS");
        }
    }
    return SHOAL_OK;
}

static enum rpc_code read_envelope(struct rpc_request *r, struct json_value message)
{
    if (json_kind(message) != JSON_OBJECT) {
        return refuse(r, RPC_INVALID_REQUEST, "send one JSON-RPC object; batches are not taken");
    }
    if (json_get(message, "id", &r->id)) {
        const enum json_kind kind = json_kind(r->id);
        r->has_id = kind == JSON_STRING || kind == JSON_U64 || kind == JSON_I64 ||
                    tool_is_whole_float(r->id);
        if (!r->has_id) {
            return refuse(r, RPC_INVALID_REQUEST, "id: must be a string or an integer");
        }
    }
    if (!json_has_string(message, "jsonrpc", "2.0") ||
        !json_get_string(message, "method", &r->method)) {
        return refuse(r, RPC_INVALID_REQUEST, "a request has \"jsonrpc\": \"2.0\" and a method");
    }
    if (!json_given(message, "params", &r->params)) {
        (void)json_get(message, "method", &r->params);
    } else if (json_kind(r->params) != JSON_OBJECT) {
        return refuse(r, RPC_INVALID_REQUEST, "params: must be an object");
    }
    return RPC_OK;
}

/* --- revisions and header fields -------------------------------------------------------------- */

static bool has_handshake(struct slice version)
{
    for (size_t i = 1; i < VERSIONS_LEN; i++) {
        if (slice_is(version, versions[i])) {
            return true;
        }
    }
    return false;
}

/* Returns the field's value without the blanks around it, and decoded if it is "=?base64?..?=". */
static struct slice decode_field(struct slice value, struct arena *arena)
{
    static const char mark[] = "=?base64?";
    const size_t mark_len = sizeof(mark) - 1;
    struct slice decoded;
    value = line_trim(value);
    const bool is_coded = value.len >= mark_len + 2 && memcmp(value.data, mark, mark_len) == 0 &&
                          memcmp(value.data + value.len - 2, "?=", 2) == 0;
    return is_coded && base64_decode(slice_make(value.data + mark_len, value.len - mark_len - 2),
                                     arena, &decoded, NULL) == SHOAL_OK
               ? decoded
               : value;
}

/* A proxy may decide by these fields, so none may say other than the body does. */
static enum rpc_code check_field(struct rpc_request *r, const char *name, struct slice in_body)
{
    const struct http_request *req = r->call->req;
    bool is_missing = r->is_stateless && !r->is_relayed;
    for (const struct http_field *f = req->fields; f < req->fields + req->fields_len; f++) {
        if (!http_field_is(f, name)) {
            continue;
        }
        is_missing = false;
        if (!slice_equal(decode_field(f->value, req->arena), in_body)) {
            (void)err_set(&r->why, SHOAL_EINVAL, "the header field %s differs from the body", name);
            return RPC_HEADER_MISMATCH;
        }
    }
    if (is_missing) {
        (void)err_set(&r->why, SHOAL_EINVAL, "the header field %s is missing", name);
        return RPC_HEADER_MISMATCH;
    }
    return RPC_OK;
}

static enum rpc_code read_version(struct rpc_request *r)
{
    struct json_value meta;
    struct json_value capabilities;
    const bool is_in_body = json_get(r->params, "_meta", &meta) &&
                            json_get_string(meta, META_VERSION, &r->version);
    const bool is_named = is_in_body ||
                          http_request_field(r->call->req, "MCP-Protocol-Version", &r->version);
    r->version = is_in_body ? r->version : line_trim(r->version);
    r->is_stateless = (is_named && !has_handshake(r->version)) ||
                      slice_is(r->method, "server/discover");
    const enum rpc_code code = is_in_body ? check_field(r, "MCP-Protocol-Version", r->version)
                                          : RPC_OK;
    if (code != RPC_OK || !r->is_stateless) {
        return code;
    }
    if (is_named && !slice_is(r->version, versions[0]) && !has_handshake(r->version)) {
        return refuse(r, RPC_UNSUPPORTED_VERSION, "Unsupported protocol version");
    }
    return is_in_body && json_get(meta, META_CAPABILITIES, &capabilities) &&
                   json_kind(capabilities) == JSON_OBJECT
               ? RPC_OK
               : refuse(r, RPC_INVALID_PARAMS,
                        "params._meta must have " META_VERSION " and " META_CAPABILITIES);
}

/* --- methods ---------------------------------------------------------------------------------- */

#define KV_VERSIONS(key) KV_LIST(key, versions, VERSIONS_LEN, json_str_type)
#define KV_SERVER(key, r)                                     \
    KV_OBJECT(key, KV("name", "shoal"), KV("title", "Shoal"), \
              KV("version", (r)->call->base.service->config.version))

static enum shoal_err write_offer(struct rpc_request *r)
{
    JSON_ADD(&r->call->w, KV_OBJECT("capabilities", KV_OBJECT("tools", KV_NONE),
                                    KV_OBJECT("resources", KV_NONE)));
    return mcp_write_instructions(&r->call->base, &r->scope, &r->call->w);
}

static void write_cache_hints(struct rpc_request *r, uint64_t ttl_ms)
{
    if (r->is_stateless) {
        JSON_ADD(&r->call->w, KV("ttlMs", ttl_ms), KV("cacheScope", "private"));
    }
}

static enum shoal_err discover(struct rpc_request *r)
{
    JSON_ADD(&r->call->w, KV_VERSIONS("supportedVersions"));
    write_cache_hints(r, r->scope.collection.len > 0 ? 0 : CACHE_MS);
    return write_offer(r);
}

static enum shoal_err initialize(struct rpc_request *r)
{
    const struct slice wanted = json_string_or(r->params, "protocolVersion", "");
    const struct slice version = has_handshake(wanted) ? wanted : slice_from_str(versions[1]);
    JSON_ADD(&r->call->w, KV("protocolVersion", version), KV_SERVER("serverInfo", r));
    return write_offer(r);
}

static enum shoal_err ping(struct rpc_request *r)
{
    (void)r;
    return SHOAL_OK;
}

static enum rpc_code check_list(struct rpc_request *r)
{
    struct json_value cursor;
    return json_given(r->params, "cursor", &cursor)
               ? refuse(r, RPC_INVALID_PARAMS, "cursor: all stand on the first page")
               : RPC_OK;
}

static enum shoal_err list_tools(struct rpc_request *r)
{
    write_cache_hints(r, CACHE_MS);
    json_key(&r->call->w, "tools");
    return tools_write(&r->call->w, &r->scope);
}

static enum rpc_code check_call(struct rpc_request *r)
{
    struct slice name;
    struct json_value arguments;
    if (!json_get_string(r->params, "name", &name)) {
        return refuse(r, RPC_INVALID_PARAMS, "name: must be the name of a tool");
    }
    const enum rpc_code code = check_field(r, "Mcp-Name", name);
    if (code != RPC_OK) {
        return code;
    }
    if (json_given(r->params, "arguments", &arguments) && json_kind(arguments) != JSON_OBJECT) {
        return refuse(r, RPC_INVALID_PARAMS, "arguments: must be an object");
    }
    return tool_find(name, &r->scope, &r->tool, &r->why) == SHOAL_OK ? RPC_OK : RPC_INVALID_PARAMS;
}

static enum shoal_err call_tool(struct rpc_request *r)
{
    struct json_value arguments;
    const bool has_arguments = json_given(r->params, "arguments", &arguments);
    mcp_tool_call(&r->call->base, r->tool, &r->scope, has_arguments ? &arguments : NULL,
                  &r->call->w);
    return SHOAL_OK;
}

static enum rpc_code check_read(struct rpc_request *r)
{
    return json_get_string(r->params, "uri", &r->uri)
               ? check_field(r, "Mcp-Name", r->uri)
               : refuse(r, RPC_INVALID_PARAMS, "uri: must be a string");
}

struct rpc_method {
    const char *name;
    bool needs_handshake;                          /* Later revisions do not have it. */
    enum rpc_code (*check)(struct rpc_request *r); /* may be NULL */
    enum shoal_err (*run)(struct rpc_request *r);  /* writes the members of the result */
    mcp_resources_fn *resources;                   /* stands for `run` if that is NULL */
};

static const struct rpc_method methods[] = {
    { "server/discover", false, NULL, discover, NULL },
    { "initialize", true, NULL, initialize, NULL },
    { "ping", true, NULL, ping, NULL },
    { "tools/list", false, check_list, list_tools, NULL },
    { "tools/call", false, check_call, call_tool, NULL },
    { "resources/list", false, NULL, NULL, mcp_list_resources },
    { "resources/templates/list", false, check_list, NULL, mcp_list_templates },
    { "resources/read", false, check_read, NULL, mcp_read_resource },
};

static enum rpc_code find_method(struct rpc_request *r, const struct rpc_method **out)
{
    enum rpc_code code = read_version(r);
    code = code == RPC_OK ? check_field(r, "Mcp-Method", r->method) : code;
    if (code != RPC_OK) {
        return code;
    }
    for (size_t i = 0; i < sizeof(methods) / sizeof(methods[0]); i++) {
        const struct rpc_method *m = &methods[i];
        if (slice_is(r->method, m->name) && !(m->needs_handshake && r->is_stateless)) {
            *out = m;
            return m->check == NULL ? RPC_OK : m->check(r);
        }
    }
    return refuse(r, RPC_METHOD_NOT_FOUND, "Method not found");
}

/* --- responses -------------------------------------------------------------------------------- */

#define KV_ENVELOPE(r) KV("jsonrpc", "2.0"), KV_IF((r)->has_id, KV("id", (r)->id))

/* Clients of the earlier revisions read no body after an error's status, and take 404 for the end
 * of their session. */
static unsigned error_status(const struct rpc_request *r, enum rpc_code code)
{
    const bool is_of_method = code == RPC_METHOD_NOT_FOUND || code == RPC_INVALID_PARAMS;
    if (r->is_relayed || code == RPC_INTERNAL_ERROR || code == RPC_RESOURCE_NOT_FOUND ||
        (is_of_method && !r->is_stateless)) {
        return 200;
    }
    return code == RPC_METHOD_NOT_FOUND ? 404 : 400;
}

static void write_error(struct rpc_request *r, enum rpc_code code)
{
    const struct json_kv data = KV_IF(r->uri.len > 0, KV_OBJECT("data", KV("uri", r->uri)));
    const struct json_kv offer = KV_OBJECT("data", KV_VERSIONS("supported"),
                                           KV("requested", r->version));
    rest_status(r->call, error_status(r, code));
    JSON_PUT(&r->call->w, KV_ENVELOPE(r),
             KV_OBJECT("error", KV_INT("code", code), KV("message", err_why(&r->why, SHOAL_EINVAL)),
                       code == RPC_UNSUPPORTED_VERSION ? offer : data));
}

/* Puts an error in the place of the result that was begun. */
static void fail_resources(struct rpc_request *r, enum shoal_err rc)
{
    struct buf *body = r->call->w.out;
    const bool is_invalid = rc == SHOAL_ENOTFOUND || rc == SHOAL_EINVAL || rc == SHOAL_EPARSE;
    const enum rpc_code code = is_invalid ? RPC_INVALID_PARAMS : RPC_INTERNAL_ERROR;
    buf_reset(body);
    json_writer_init(&r->call->w, body);
    (void)err_set(&r->why, SHOAL_EINVAL, "%s: %s", err_word(rc), err_why(&r->call->base.why, rc));
    write_error(r, rc == SHOAL_ENOTFOUND && !r->is_stateless ? RPC_RESOURCE_NOT_FOUND : code);
}

static enum shoal_err write_result(struct rpc_request *r, const struct rpc_method *method)
{
    struct json_writer *w = &r->call->w;
    json_begin_object(w);
    JSON_ADD(w, KV_ENVELOPE(r));
    json_key(w, "result");
    json_begin_object(w);
    if (r->is_stateless) {
        JSON_ADD(w, KV("resultType", "complete"), KV_OBJECT("_meta", KV_SERVER(META_SERVER, r)));
    }
    if (method->run == NULL) {
        write_cache_hints(r, 0);
    }
    const enum shoal_err rc = method->run != NULL
                                  ? method->run(r)
                                  : method->resources(&r->call->base, &r->scope, r->params, w);
    if (rc != SHOAL_OK && method->run == NULL) {
        fail_resources(r, rc);
        return SHOAL_OK;
    }
    json_end_object(w);
    json_end_object(w);
    return rc;
}

static void limit_time(struct call *call)
{
    const uint64_t deadline_ns = call->start_ns + REQUEST_NS;
    if (call->options.timeout_s == 0 && deadline_ns < call->ctx.deadline_ns) {
        call->ctx.deadline_ns = deadline_ns;
        call->deadline_is_given = true;
    }
}

enum shoal_err rest_mcp(struct rest_call *call)
{
    struct rpc_request r = { .call = call };
    struct json_value message;
    const struct rpc_method *method = NULL;
    TRY(read_address(&r));
    limit_time(&call->base);
    const enum shoal_err rc = rest_body(call, &message);
    if (rc != SHOAL_OK && rc != SHOAL_EPARSE) {
        return rc;
    }
    enum rpc_code code = rc == SHOAL_OK ? read_envelope(&r, message)
                                        : refuse(&r, RPC_PARSE_ERROR, err_why(&call->base.why, rc));
    if (code == RPC_OK &&
        !r.has_id) { /* No notification asks anything of a server without state. */
        rest_status(call, 202);
        if (call->res != NULL) {
            call->res->content_type = NULL;
        }
        return SHOAL_OK;
    }
    code = code == RPC_OK ? find_method(&r, &method) : code;
    if (code != RPC_OK) {
        write_error(&r, code);
        return SHOAL_OK;
    }
    return write_result(&r, method);
}

/* --- for /openapi.json ------------------------------------------------------------------------ */

static const struct json_type version_type = { .words = JSON_NAMES("2.0") };
static const struct json_type id_type = { .schema = "{\"type\":[\"string\",\"integer\"]}" };
static const struct json_type request_type = {
    JSON_MEMBERS(
        { JSON_FIELD_BY("jsonrpc", version_type), .description = "The version of JSON-RPC." },
        { JSON_FIELD_BY_OPT("id", id_type),
          .description = "The reply repeats it. A message without one gets no reply." },
        { JSON_FIELD_BY("method", json_slice_type),
          .description = "Such as `initialize`, `tools/list` or `tools/call`." },
        { JSON_FIELD_BY_OPT("params", json_object_type),
          .description = "The method's arguments." }),
};
static const struct json_type response_type = {
    JSON_MEMBERS(
        { JSON_FIELD_BY("jsonrpc", version_type), .description = "The version of JSON-RPC." },
        { JSON_FIELD_BY_OPT("id", id_type), .description = "The request's id." },
        { JSON_FIELD_BY_OPT("result", json_object_type),
          .description = "What the method returns, if it succeeded." },
        { JSON_FIELD_BY_OPT("error", json_object_type),
          .description = "The error, with its `code` and `message`." }),
};

const struct handler mcp_handler = {
    .summary = "Handles a message of the Model Context Protocol. `?collection=NAME` restricts its "
               "tools to one collection, `?write=true` adds the tools that write, and "
               "`?brief=true` makes them return short texts by default.",
    .request = &request_type,
    .reply = &response_type,
    .example = "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"tools/list\"}",
};
