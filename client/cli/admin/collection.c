/* shoal collection ... */
#include "base/point/embedder_name.h"
#include "client/cli/core/command.h"
#include "client/cli/core/options.h"
#include "client/cli/core/terminal.h"

#include <stdio.h>

/* A collection of vectors when a dimension was given without the caller's embedder, else one of
 * documents. */
static int create(struct cli *cli)
{
    const struct slice embedder = slice_from_str(config_string(cli->options, "embedder"));
    const uint64_t given_dim = config_u64(cli->options, "dim");
    const bool is_of_caller = embedder_kind_of(embedder) == EMBEDDER_OF_CALLER;
    const uint64_t dim = is_of_caller ? 0 : given_dim;
    const char *zones = config_string(cli->options, "zones");
    if (is_of_caller &&
        (config_is_set(cli->options, "distance") || config_is_set(cli->options, "datatype"))) {
        (void)cli_fail("a collection of documents takes no --distance or --datatype");
        return CLI_USAGE;
    }
    const struct json_kv *body = JSON_KVS(
        dim == 0 ? KV_NONE
                 : KV_OBJECT("vectors", KV("size", dim), KV("distance", cli_distance(cli->options)),
                             cli_option_or_default(cli, "datatype", "datatype")),
        KV_IF(is_of_caller, KV("dimensions", given_dim)),
        cli_option_or_default(cli, "shard_number", "shards"),
        cli_option(cli, "local_only", "local-only"),
        KV_IF(zones != NULL, KV_BY("zones", cli_put_zones, zones)),
        cli_option(cli, "embedder", "embedder"));
    CLI_TRY(cli_call(cli, dim == 0 ? "PUT /v1/collections/{name}" : "PUT /collections/{name}", body,
                     NULL));
    printf("created %s\n", cli->subject);
    return CLI_OK;
}

static int print_names(struct json_value result)
{
    cli_print_each(result, "collections", "{name:raw|?}\n");
    return CLI_OK;
}

/* Prints which indexes answer, and what the builders have to do. */
static void print_indexes(struct json_value shoal)
{
    if (cli_number(shoal, "vectors_by_index.hnsw") +
            cli_number(shoal, "vectors_by_index.ivf_flat") >
        0) {
        cli_print(shoal,
                  "vectors by index: {vectors_by_index.hnsw:n} hnsw, "
                  "{vectors_by_index.ivf_flat:n} ivf_flat, {vectors_by_index.flat:n} scanned\n");
        if (cli_number(shoal, "growing_rows") > 0) {
            cli_print(shoal, "also scanned: {growing_rows:n} unsealed point{growing_rows:s}\n");
        }
    }
    cli_print(
        shoal,
        "[{index_trial:if}chosen by trial: a search of a sample took "
        "{index_trial.hnsw_us:.1f} us by hnsw, {index_trial.ivf_flat_us:.1f} us by ivf_flat\n]");
    const double indexes = cli_number(shoal, "pending_indexes");
    if (cli_number(shoal, "pending_rows") + cli_number(shoal, "pending_segments") + indexes > 0) {
        cli_print(shoal, "to do: {pending_rows:n} row{pending_rows:s} to seal, "
                         "{pending_segments:n} segment{pending_segments:s} to merge, ");
        printf("%.0f %s to build anew\n", indexes,
               *terminal_plural(indexes) == 's' ? "indexes" : "index");
    }
}

static void note_paused_indexing(const struct cli *cli, struct json_value collection)
{
    struct json_value config;
    if (json_get(collection, "config", &config) &&
        cli_number(config, "optimizer_config.indexing_threshold") == 0) {
        cli_notef("indexing is paused, so every search scans the new points. To resume it: shoal "
                  "collection update %s '{\"optimizers_config\": {\"indexing_threshold\": 10000}}'",
                  cli->subject);
    }
}

static int info(struct cli *cli)
{
    SCOPED(cli_reply_release) struct cli_reply reply = { 0 };
    struct json_value shoal;
    CLI_TRY(cli_call(cli, "GET /collections/{name}", NULL, &reply));
    if (cli_wants_json(cli)) {
        return cli_print_json(reply.result);
    }
    (void)fputs(cli->subject, stdout);
    cli_print(reply.result,
              ": {status|?}, {points_count:n} point{points_count:s}, "
              "{indexed_vectors_count:n} indexed, {segments_count:n} segment{segments_count:s}\n");
    if (json_get(reply.result, "shoal", &shoal)) {
        print_indexes(shoal);
    }
    cli_print(reply.result, "[{optimizer_status.error:raw}\n]");
    note_paused_indexing(cli, reply.result);
    return CLI_OK;
}

static int optimize(struct cli *cli)
{
    SCOPED(cli_reply_release) struct cli_reply reply = { 0 };
    CLI_TRY(cli_perform(cli, cli->form));
    CLI_TRY(cli_call(cli, "GET /collections/{name}", NULL, &reply));
    note_paused_indexing(cli, reply.result);
    return CLI_OK;
}

static int update(struct cli *cli)
{
    CLI_TRY(cli_call_text(cli, "PATCH /collections/{name}", cli->words[2], NULL));
    printf("updated %s\n", cli->subject);
    return CLI_OK;
}

static int delete_one(struct cli *cli)
{
    char why[SHOAL_WHY_MAX];
    if (shoal_collection_delete(cli->db, cli->subject, why) != SHOAL_E_OK) {
        return cli_fail(why);
    }
    printf("deleted %s\n", cli->subject);
    return CLI_OK;
}

#define MAINTAIN(verb, text) \
    .route = "POST /v1/collections/{name}/" verb, .done = "%s: " text, .ignores_json = true

static const struct cli_form forms[] = {
    { "collection create NAME --dim N", .run = create },
    { "collection create NAME", "creates a collection (of documents, or of vectors: --dim)",
      .run = create },
    { "collection list", "lists all collections", .route = "GET /collections",
      .print = print_names },
    { "collection info NAME", "shows a collection", .run = info },
    { "collection update NAME JSON", "changes settings: '{\"hnsw_config\": {\"m\": 32}}'",
      .run = update },
    { "collection optimize NAME", "seals and merges segments until nothing is left to do",
      MAINTAIN("optimize", "nothing is left to optimize"), .run = optimize },
    { "collection verify NAME", "checks the integrity of all stored data",
      MAINTAIN("verify", "all that is stored is sound") },
    { "collection sleep NAME", "moves a collection to the backup store until it is written to",
      MAINTAIN("sleep", "it sleeps in the store until it is written to") },
    { "collection wake NAME", "restores a sleeping collection now",
      MAINTAIN("wake", "it is awake") },
    { "collection delete NAME", "deletes a collection with all its points", .run = delete_one },
    { 0 },
};

const struct cli_command cli_collection_command = {
    .name = "collection",
    .forms = { forms },
    .usage =
        "collection create|info|optimize|verify|sleep|wake|delete NAME, shoal collection update "
        "NAME SETTINGS, or shoal collection list",
    .timeout_ms = 600000,
    .name_at = 2,
};
