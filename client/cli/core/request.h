/* Request: sends an operation to the server of a command.
 *
 * A route is a method and a path, such as "PUT /v1/tenants/{tenant}". The placeholders
 * {collection}, {name}, {model}, {tenant}, {key} and {snapshot} stand for the command's subject,
 * which each checks and escapes in its own way. {consistency}, {partial} and {owner} add
 * --consistency, --partial and --tenant to the query. A body is made by JSON_KVS, or is NULL.
 *
 * Threads: any; the calls block. */
#ifndef SHOAL_CLIENT_CLI_REQUEST_H
#define SHOAL_CLIENT_CLI_REQUEST_H

#include "client/cli/core/reply.h"

#define CLI_BODY_MAX (64U << 20)
/* The route of an operation on the documents of the subject. */
#define CLI_POST(rest) "POST /v1/collections/{collection}" rest

/* It begins zeroed. A call that is given a used one replaces it, so the body may borrow from it. */
struct cli_reply {
    struct json_doc *doc;
    struct json_value result;
};

void cli_reply_release(struct cli_reply *reply);
SCOPE_VALUE(struct cli_reply, cli_reply_release);

/* These print a failure or a warning, and give the exit code. `reply` may be NULL. */
int cli_call(const struct cli *cli, const char *route, const struct json_kv *body,
             struct cli_reply *reply);
int cli_call_text(const struct cli *cli, const char *route, const char *body,
                  struct cli_reply *reply);
/* This one prints nothing. */
SHOAL_MUST_CHECK enum shoal_err cli_fetch(const struct cli *cli, const char *route,
                                          const struct json_kv *body, struct cli_reply *reply,
                                          struct errbuf *why);
/* Stands for a command in these calls, for another handle or subject. */
#define CLI_ON(handle, name) (&(const struct cli){ .db = (handle), .subject = (name) })

/* Writes a route's path. SHOAL_EINVAL: the subject is refused. */
SHOAL_MUST_CHECK enum shoal_err cli_path(const struct cli *cli, const char *route,
                                         char out[CLI_PATH_MAX], struct errbuf *why);
/* Percent-encodes a name. Returns false if it is empty or too long. */
bool cli_escape(char *out, size_t out_len, const char *name);

/* Returns a member with the option's value, or none if the option was not given. A duration is in
 * seconds, and a flag that is off by default counts only when it is on. */
struct json_kv cli_option(const struct cli *cli, const char *key, const char *option);
/* Returns it also for an option that has only its default. */
struct json_kv cli_option_or_default(const struct cli *cli, const char *key, const char *option);
/* These return "shard_key" for --shard-key, and "filter" for --tenant and --filter, or none. */
struct json_kv cli_shard_key(const struct cli *cli);
struct json_kv cli_filter(const struct cli *cli);
/* Returns all these members as one. */
struct json_kv cli_members(const struct json_kv *members);
/* Writes a list of trust zones as an array. The server checks the names. */
void cli_put_zones(struct json_writer *w, const void *list);

/* A condition of a filter. `how` is "value", "prefix" or "glob". */
#define CLI_MATCH(key, how, value) \
    KV_OBJECT(NULL, KV("key", key), KV_OBJECT("match", KV(how, value)))

#endif
