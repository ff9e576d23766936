/* The sides of `shoal eval`. The options make the first. The second has the same options, apart
 * from those that --versus names. */
#include "base/scan.h"
#include "client/cli/answers/eval.h"
#include "client/cli/core/options.h"
#include "client/cli/core/request.h"
#include "client/cli/documents/search.h"

#include <stdio.h>

#define NAME_BYTES_MAX 32

/* The options in which two sides can differ. */
static const char *const settings[] = {
    "embedder",      "weights", "rerank",       "rerank-depth", "recency",    "recency-weight",
    "recency-field", "filter",  "tenant",       "shard-key",    "max-tokens", "limit",
    "show-metadata", "effort",  "instructions", "model",
};
#define SETTINGS (sizeof(settings) / sizeof(settings[0]))

static void put_ask_settings(struct json_writer *w, const void *cli)
{
    JSON_ADD(w, cli_option(cli, "limit", "limit"), cli_option(cli, "instructions", "instructions"),
             cli_option(cli, "effort", "effort"), search_tuning(cli), cli_shard_key(cli),
             cli_filter(cli));
}

struct json_kv eval_ask_settings(const struct cli *cli)
{
    return KV_BY(NULL, put_ask_settings, cli);
}

static enum shoal_err add_side(const struct cli *cli, const char *name, bool names_model,
                               struct eval_run *run, struct errbuf *why)
{
    SCOPED(buf_release) struct buf text = buf_make(EVAL_BODY_BYTES_MAX);
    struct eval_side *side = &run->sides[run->sides_len++];
    side->name = name;
    TRY(JSON_BUILD(&text, cli_option(cli, "embedder", "embedder"),
                   cli_option(cli, "rerank", "rerank"), cli_option(cli, "max_tokens", "max-tokens"),
                   KV_IF(names_model, cli_option(cli, "model", "model")), eval_ask_settings(cli)));
    TRY_PREFIX(json_parse(buf_slice(&text), &side->settings, why), why, "--filter");
    return SHOAL_OK;
}

/* Copies a name with `to` in the place of `from`, since options have dashes where requests have
 * underscores. */
static const char *respell(struct slice name, char from, char to, char out[NAME_BYTES_MAX])
{
    (void)slice_put(out, NAME_BYTES_MAX, 0, name);
    for (char *at = strchr(out, from); at != NULL; at = strchr(at, from)) {
        *at = to;
    }
    return out;
}

static enum shoal_err check_used(const char *option, unsigned measures, struct errbuf *why)
{
    char member[NAME_BYTES_MAX];
    char flag[NAME_BYTES_MAX + 2];
    (void)snprintf(flag, sizeof(flag), "--%s", option);
    return eval_check_setting(slice_from_str(respell(slice_from_str(option), '-', '_', member)),
                              slice_from_str(flag), measures, why);
}

/* What --versus changes. A value without data is not changed, and an empty one is taken away. */
struct versus {
    struct slice collection;
    struct slice values[SETTINGS];
    bool names_model;
};

static enum shoal_err take_change(struct slice change, unsigned measures, struct versus *v,
                                  struct errbuf *why)
{
    char option[NAME_BYTES_MAX];
    const struct slice given = change;
    const struct slice name = line_take(&change, '=');
    size_t at = 0;
    (void)respell(name, '_', '-', option);
    while (at < SETTINGS && strcmp(option, settings[at]) != 0) {
        at++;
    }
    if (name.len == given.len || (at == SETTINGS && !slice_is(name, "collection"))) {
        return err_set(why, SHOAL_EINVAL,
                       "--versus %.*s: write collection=NAME, or a setting such as embedder=MODEL "
                       "or rerank=false; `shoal eval --help` has all",
                       (int)given.len, given.data);
    }
    struct slice *value = at < SETTINGS ? &v->values[at] : &v->collection;
    if (value->data != NULL) {
        return err_set(why, SHOAL_EINVAL, "--versus names %s twice; eval compares two sides",
                       option);
    }
    *value = slice_make(name.data + name.len + 1, change.len);
    v->names_model |= slice_is(name, "model");
    return check_used(option, measures, why);
}

static enum shoal_err load_options(const struct cli *cli, const struct versus *v,
                                   struct config *out, struct errbuf *why)
{
    SCOPED(arena_release) struct arena arena = arena_make(EVAL_BODY_BYTES_MAX);
    char *flags[SETTINGS + 1] = { NULL };
    int len = 1;
    for (size_t i = 0; i < SETTINGS; i++) {
        const bool is_changed = v->values[i].data != NULL;
        const struct slice value = is_changed
                                       ? v->values[i]
                                       : slice_from_str(config_string(cli->options, settings[i]));
        if (is_changed ? value.len > 0 : config_is_set(cli->options, settings[i])) {
            const size_t size = NAME_BYTES_MAX + value.len;
            flags[len] = arena_alloc(&arena, size);
            TRY_ALLOC(flags[len]);
            (void)snprintf(flags[len++], size, "--%s=%.*s", settings[i], (int)value.len,
                           value.data);
        }
    }
    return config_load_args(out, len, flags, why);
}

static enum shoal_err add_versus(const struct cli *cli, struct slice changes, bool names_model,
                                 struct eval_run *run, struct errbuf *why)
{
    SCOPED(config_free) struct config *options = NULL;
    struct versus v = { .names_model = names_model };
    do {
        TRY(take_change(line_take(&changes, '\n'), run->measures, &v, why));
    } while (changes.len > 0);
    if (v.collection.data != NULL &&
        (cli->folder != NULL || memchr(v.collection.data, '/', v.collection.len) != NULL)) {
        return err_set(why, SHOAL_EINVAL,
                       "--versus collection: folders are not compared; `shoal ingest` makes "
                       "collections of them");
    }
    const char *name = v.collection.len > 0
                           ? arena_strndup(&run->arena, v.collection.data, v.collection.len)
                           : cli->subject;
    TRY_ALLOC(name);
    TRY(config_new(cli_options, cli_options_len, "", &options));
    TRY_PREFIX(load_options(cli, &v, options, why), why, "--versus");
    return add_side(&(const struct cli){ .options = options }, name, v.names_model, run, why);
}

static enum shoal_err take_sides(const struct cli *cli, struct eval_run *run, struct errbuf *why)
{
    for (const struct config_option *o = cli_options; o < cli_options + cli_options_len; o++) {
        /* On a folder, --model also chooses the process that has the index. */
        const bool is_of_folder = cli->folder != NULL && strcmp(o->key, "model") == 0;
        if (config_is_set(cli->flags, o->key) && !is_of_folder) {
            TRY(check_used(o->key, run->measures, why));
        }
    }
    /* The engine of a folder or a directory begins with --model as its default one. */
    const bool names_model = cli->folder == NULL &&
                             strncmp(config_string(cli->options, "url"), "file:", 5) != 0;
    const char *changes = config_string(cli->options, "versus");
    TRY(add_side(cli, cli->subject, names_model, run, why));
    return changes != NULL ? add_versus(cli, slice_from_str(changes), names_model, run, why)
                           : SHOAL_OK;
}

int eval_take_sides(const struct cli *cli, struct eval_run *run)
{
    struct errbuf why = { 0 };
    return cli_report(take_sides(cli, run, &why), &why) == CLI_OK ? CLI_OK : CLI_USAGE;
}
