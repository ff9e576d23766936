#include "client/cli/core/request.h"

#include "base/percent.h"
#include "base/shard_key.h"
#include "base/zone.h"
#include "client/cli/core/options.h"
#include "client/handle.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#define METHOD_MAX 8
#define KEY_ID_MAX 31
#define NOT_IN_SEGMENT "/?#% "
#define TENANT_REFUSAL "the tenant's name is empty or too long"

/* --- paths ------------------------------------------------------------------------------------ */

bool cli_escape(char *out, size_t out_len, const char *name)
{
    char path[HANDLE_PATH_MAX];
    return handle__path(path, name, "", NULL) == SHOAL_OK &&
           (size_t)snprintf(out, out_len, "%s", strrchr(path, '/') + 1) < out_len;
}

static bool add_escaped(struct buf *path, const char *name)
{
    char escaped[CLI_PATH_MAX];
    return cli_escape(escaped, sizeof(escaped), name) && buf_append_str(path, escaped) == SHOAL_OK;
}

/* These names need no escapes, or the server refuses them. */
static bool add_plain(struct buf *path, const char *name)
{
    return strpbrk(name, NOT_IN_SEGMENT) == NULL && buf_append_str(path, name) == SHOAL_OK;
}

/* A key is named TENANT/KEY, and only the tenant's name may have slashes. */
static enum shoal_err add_key(struct buf *path, const char *name, struct errbuf *why)
{
    const char *slash = strrchr(name, '/');
    if (slash == NULL || strlen(slash + 1) > KEY_ID_MAX || strpbrk(slash + 1, NOT_IN_SEGMENT)) {
        return err_set(why, SHOAL_EINVAL,
                       "a key is named TENANT/KEY, as `shoal key list` shows it");
    }
    percent_encode(path, slice_make(name, (size_t)(slash - name)));
    (void)buf_printf(path, "/keys%s", slash);
    return slash > name ? SHOAL_OK : err_set(why, SHOAL_EINVAL, TENANT_REFUSAL);
}

static const struct {
    const char *name;
    bool (*add)(struct buf *path, const char *subject);
    const char *refusal;
} placeholders[] = {
    { "{collection}", add_escaped, "the collection's name is too long" },
    { "{name}", add_escaped, "the name is too long" },
    { "{model}", add_escaped, "a name is empty or too long" },
    { "{tenant}", add_escaped, TENANT_REFUSAL },
    { "{snapshot}", add_plain, "no snapshot has such a name; see `shoal snapshot list`" },
};

static char argument_mark(const struct buf *path)
{
    return memchr(path->data, '?', path->len) == NULL ? '?' : '&';
}

/* Sets *refusal to what is reported if the path becomes too long. */
static enum shoal_err fill(const struct cli *cli, struct slice name, struct buf *path,
                           const char **refusal, struct errbuf *why)
{
    if (slice_is(name, "{consistency}")) {
        (void)buf_append_str(path, cli->latest ? "?consistency=majority" : "");
        return SHOAL_OK;
    }
    if (slice_is(name, "{partial}")) {
        if (config_bool(cli->options, "partial") && path->failed == SHOAL_OK) {
            (void)buf_printf(path, "%cpartial=true", argument_mark(path));
        }
        return SHOAL_OK;
    }
    if (slice_is(name, "{owner}")) {
        const char *tenant = config_string(cli->options, "tenant");
        if (tenant == NULL || path->failed != SHOAL_OK) {
            return SHOAL_OK;
        }
        *refusal = "the tenant's name is too long";
        (void)buf_printf(path, "%ctenant=", argument_mark(path));
        return tenant[0] == '\0' || add_escaped(path, tenant)
                   ? SHOAL_OK
                   : err_set(why, SHOAL_EINVAL, "%s", *refusal);
    }
    if (slice_is(name, "{key}")) {
        *refusal = TENANT_REFUSAL;
        return add_key(path, cli->subject, why);
    }
    size_t i = 0;
    while (!slice_is(name, placeholders[i].name)) {
        i++;
        assert(i < sizeof(placeholders) / sizeof(placeholders[0]));
    }
    *refusal = placeholders[i].refusal;
    return placeholders[i].add(path, cli->subject) ? SHOAL_OK
                                                   : err_set(why, SHOAL_EINVAL, "%s", *refusal);
}

enum shoal_err cli_path(const struct cli *cli, const char *route, char out[CLI_PATH_MAX],
                        struct errbuf *why)
{
    SCOPED(buf_release) struct buf path = buf_make(CLI_PATH_MAX - 1);
    const char *refusal = "the path is too long";
    for (const char *at = strchr(route, '/'); *at != '\0';) {
        const struct slice part = slice_make(at,
                                             *at == '{' ? strcspn(at, "}") + 1 : strcspn(at, "{"));
        if (*at == '{') {
            TRY(fill(cli, part, &path, &refusal, why));
        } else {
            (void)buf_append_slice(&path, part);
        }
        at += part.len;
    }
    if (path.failed == SHOAL_ETOOBIG) {
        return err_set(why, SHOAL_EINVAL, "%s", refusal);
    }
    (void)slice_put(out, CLI_PATH_MAX, 0, buf_slice(&path));
    return path.failed;
}

/* --- calls ------------------------------------------------------------------------------------ */

static const char *method_of(const char *route, char out[METHOD_MAX])
{
    (void)slice_put(out, METHOD_MAX, 0, slice_make(route, strcspn(route, " ")));
    return out;
}

void cli_reply_release(struct cli_reply *reply)
{
    json_free(TAKE(reply->doc));
}

int cli_call_text(const struct cli *cli, const char *route, const char *body,
                  struct cli_reply *reply)
{
    SCOPED(cli_reply_release) struct cli_reply own = { 0 };
    char method[METHOD_MAX];
    char path[CLI_PATH_MAX];
    char text[4 * ERRBUF_TEXT_MAX];
    char *json = NULL;
    struct errbuf why = { 0 };
    CLI_TRY(cli_report(cli_path(cli, route, path, &why), &why));
    if (shoal_call(cli->db, method_of(route, method), path, body, &json, text) != SHOAL_E_OK) {
        return cli_fail(text);
    }
    reply = reply != NULL ? reply : &own;
    cli_reply_release(reply);
    const enum shoal_err rc = json_parse(slice_from_str(json), &reply->doc, &why);
    shoal_text_free(json);
    CLI_TRY(cli_report(rc, &why));
    if (!json_get(json_root(reply->doc), "result", &reply->result)) {
        return cli_fail("the server's answer has no result");
    }
    if (json_copy_string(json_root(reply->doc), "warning", text, sizeof(text))) {
        cli_warn(text);
    }
    return CLI_OK;
}

int cli_call(const struct cli *cli, const char *route, const struct json_kv *body,
             struct cli_reply *reply)
{
    SCOPED(buf_release) struct buf text = buf_make(CLI_BODY_MAX);
    if (body != NULL && (json_build(&text, body) != SHOAL_OK || buf_cstr(&text) == NULL)) {
        return cli_report(text.failed, NULL);
    }
    return cli_call_text(cli, route, text.data, reply);
}

enum shoal_err cli_fetch(const struct cli *cli, const char *route, const struct json_kv *body,
                         struct cli_reply *reply, struct errbuf *why)
{
    SCOPED(cli_reply_release) struct cli_reply own = { 0 };
    SCOPED(buf_release) struct buf text = buf_make(CLI_BODY_MAX);
    char method[METHOD_MAX];
    char path[CLI_PATH_MAX];
    TRY(cli_path(cli, route, path, why));
    TRY(body == NULL ? SHOAL_OK : json_build(&text, body));
    reply = reply != NULL ? reply : &own;
    cli_reply_release(reply);
    return handle__call_path(cli->db, method_of(route, method), path, &text, &reply->doc,
                             &reply->result, why);
}

/* --- members ---------------------------------------------------------------------------------- */

struct json_kv cli_option_or_default(const struct cli *cli, const char *key, const char *option)
{
    switch (cli_find_option(option)->kind) {
    case CONFIG_STRING: return KV(key, config_string(cli->options, option));
    case CONFIG_BOOL: return KV_BOOL(key, config_bool(cli->options, option));
    case CONFIG_DURATION_MS: return KV(key, config_u64(cli->options, option) / 1000);
    default: return KV(key, config_u64(cli->options, option));
    }
}

struct json_kv cli_option(const struct cli *cli, const char *key, const char *option)
{
    const struct config_option *o = cli_find_option(option);
    const bool is_given = o->kind == CONFIG_BOOL && o->fallback != NULL
                              ? config_bool(cli->options, option)
                              : config_is_set(cli->options, option);
    return KV_IF(is_given, cli_option_or_default(cli, key, option));
}

static void put_shard_key(struct json_writer *w, const void *key)
{
    shard_key_put(w, key);
}

struct json_kv cli_shard_key(const struct cli *cli)
{
    return KV_BY(NULL, put_shard_key, config_string(cli->options, "shard-key"));
}

static void put_filter(struct json_writer *w, const void *options)
{
    const char *tenant = config_string(options, "tenant");
    const char *filter = config_string(options, "filter");
    if (tenant != NULL) {
        const struct json_kv own = KV_ARRAY("must", CLI_MATCH("tenant", "value", tenant));
        const struct json_kv both = KV_ARRAY("$and", KV_OBJECT(NULL, own),
                                             KV_RAW(NULL, slice_from_str(filter)));
        JSON_ADD(w, KV_OBJECT("filter", filter == NULL ? own : both));
    } else if (filter != NULL) {
        JSON_ADD(w, KV_RAW("filter", slice_from_str(filter)));
    }
}

struct json_kv cli_filter(const struct cli *cli)
{
    return KV_BY(NULL, put_filter, cli->options);
}

static void put_members(struct json_writer *w, const void *members)
{
    json_put_kvs(w, members);
}

struct json_kv cli_members(const struct json_kv *members)
{
    return KV_BY(NULL, put_members, members);
}

void cli_put_zones(struct json_writer *w, const void *list)
{
    json_begin_array(w);
    for (struct slice rest = slice_from_str(list), name; zone_list_next(&rest, &name);) {
        json_put_string(w, name);
    }
    json_end_array(w);
}
