/* shoal snapshot ...: backups in the server's store. */
#include "client/cli/core/command.h"

#include <stdio.h>
#include <string.h>

#define LIST_BYTES_MAX (16u << 20)

static const char *state_of(struct json_value backup)
{
    if (!json_is_true(backup, "whole")) {
        return "  (unfinished)";
    }
    if (json_has_string(backup, "state", "damaged")) {
        return "  (damaged)";
    }
    if (json_is_true(backup, "detached")) {
        return "  (detached)";
    }
    if (cli_len(backup, "missing") > 0) {
        return json_is_true(backup, "latest") ? "  (partial, latest)" : "  (partial)";
    }
    return json_is_true(backup, "latest") ? "  (latest)" : "";
}

static const struct table_column columns[3] = { [2].cut = TABLE_CUT_END };

static void put_backup(struct cli_table *t, struct json_value backup)
{
    SCOPED(buf_release) struct buf names = buf_make(LIST_BYTES_MAX);
    cli_format(&names, backup, "{collections:join }[{encrypted}  (encrypted)]");
    TABLE_PUT(t, backup, "{name|?}", "{bytes:size}");
    table_put_with(t, buf_slice(&names), slice_from_str(state_of(backup)));
}

static void put_sleeper(struct cli_table *t, struct json_value copy)
{
    TABLE_PUT(t, copy, "{name|?}", "{bytes:size}",
              "{collection|?} ({state|?}[{damaged}, damaged][{encrypted}, encrypted]; {points:n} "
              "points of "
              "{slept|?}[{own}|; cluster {cluster|?}])");
}

/* Returns how many collections the backup could not save, and tells of each unless it is quiet. */
static size_t note_missing(struct json_value backup, bool is_quiet)
{
    CLI_EACH (collection, backup, "missing") {
        if (!is_quiet) {
            cli_print(backup, "note: {name|?} could not save ");
            cli_print(collection, "{name|?}, and has [its copy of {kept}|no copy]: {reason|?}\n");
        }
    }
    return cli_len(backup, "missing");
}

/* A server of 0.6.0 makes a partial backup unasked. A script must not take that for a good one. */
static int create(struct cli *cli)
{
    SCOPED(cli_reply_release) struct cli_reply reply = { 0 };
    CLI_TRY(cli_send(cli, &reply));
    if (cli_wants_json(cli)) {
        CLI_TRY(cli_print_json(reply.result));
    } else {
        struct cli_table t = TABLE_OF(columns);
        put_backup(&t, reply.result);
        table_put_each(&t, reply.result, "other_stores", put_backup);
        CLI_TRY(table_print(&t));
        cli_print(reply.result, "[note: {note}\n]");
    }
    size_t missing = note_missing(reply.result, cli_wants_json(cli));
    CLI_EACH (other, reply.result, "other_stores") {
        missing += note_missing(other, cli_wants_json(cli));
    }
    return missing > 0 && !config_bool(cli->options, "partial") ? CLI_FAILED : CLI_OK;
}

/* Scripts expect `list --json` to be the array of backups, so `sleeping` has the other array. */
static int list(struct cli *cli)
{
    SCOPED(cli_reply_release) struct cli_reply reply = { 0 };
    const bool has_backups = strcmp(cli->words[0], "list") == 0;
    CLI_TRY(cli_call(cli, "GET /v1/snapshots", NULL, &reply));
    if (!has_backups && !json_get(json_root(reply.doc), "sleeping", &reply.result)) {
        return cli_fail("the server's answer does not list them");
    }
    if (cli_wants_json(cli)) {
        return cli_print_json(reply.result);
    }
    struct cli_table t = TABLE_OF(columns);
    if (has_backups) {
        table_put_each(&t, reply.result, "", put_backup);
    }
    table_put_each(&t, json_root(reply.doc), "sleeping", put_sleeper);
    CLI_TRY(table_print(&t));
    CLI_EACH (backup, reply.result, "") {
        (void)note_missing(backup, !has_backups);
    }
    return CLI_OK;
}

static int verify(struct cli *cli)
{
    SCOPED(cli_reply_release) struct cli_reply reply = { 0 };
    CLI_TRY(cli_send(cli, &reply));
    if (cli_wants_json(cli)) {
        CLI_TRY(cli_print_json(reply.result));
    } else {
        cli_print(reply.result, "read {parts:n} part{parts:s} ({bytes:size}), and sent "
                                "{repaired:n} again[{sound}; all is sound]\n");
        cli_print_each(reply.result, "damaged",
                       "damaged: [{collection}|aliases and tenants] in {backup|?}: {reason|?}\n");
        cli_print_each(reply.result, "faults", "fault: {}\n");
    }
    return json_is_true(reply.result, "sound") ? CLI_OK : CLI_FAILED;
}

static int rotate_key(struct cli *cli)
{
    SCOPED(cli_reply_release) struct cli_reply reply = { 0 };
    CLI_TRY(cli_send(cli, &reply));
    if (cli_wants_json(cli)) {
        return cli_print_json(reply.result);
    }
    uint64_t rotated = 0;
    if (json_get_u64(reply.result, "rotated", &rotated) && rotated == 0) {
        cli_print(reply.result,
                  "nothing was rotated: the stores already need the key in the FIRST line of keys "
                  "(1 of {keys:n}), with the id {master_key_id}\n"
                  "keep that key; to change it, put the new one above it and repeat this\n");
        return CLI_OK;
    }
    cli_print(reply.result,
              "rotated {rotated:n} store{rotated:s} to the master key in the first line of keys, "
              "with the id {master_key_id}\n");
    return CLI_OK;
}

static void put_count(double count, const char *one, const char *many, const char *behind)
{
    printf("%.0f %s%s", count, count == 1 ? one : many, behind);
}

static void print_report(struct json_value report)
{
    const double short_of_copies = cli_number(report, "shards_short_of_copies");
    cli_print(report, "restored from [{backup}|the sleeping collections]: ");
    put_count((double)cli_len(report, "collections"), "collection", "collections", ", ");
    put_count(cli_number(report, "aliases"), "alias", "aliases", ", ");
    put_count(cli_number(report, "tenants"), "tenant", "tenants", ", ");
    put_count(cli_number(report, "keys"), "key", "keys", "\n");
    if (short_of_copies > 0) {
        put_count(short_of_copies, "shard is", "shards are",
                  " still short of copies; `shoal cluster status` tells when they are there\n");
    } else if (cli_len(report, "collections") > 0) {
        puts("all copies are there");
    }
    if (cli_len(report, "revived_keys") > 0) {
        puts("these keys work again:");
    }
    cli_print_each(report, "revived_keys", "  {tenant|?} {id|?}\n");
    cli_print_each(report, "notes", "note: {}\n");
}

static int restore(struct cli *cli)
{
    SCOPED(cli_reply_release) struct cli_reply reply = { 0 };
    struct json_value report;
    CLI_TRY(cli_send(cli, &reply));
    if (!json_get(json_root(reply.doc), "restored", &report)) {
        return cli_fail("the server's answer does not say what was restored");
    }
    if (cli_wants_json(cli)) {
        return cli_print_json(report);
    }
    print_report(report);
    return CLI_OK;
}

static const struct cli_form forms[] = {
    { "snapshot create [NAME]", "backs up a collection, or all, to the server's backup store",
      .run = create, .route = "POST /v1/snapshots",
      .body = CLI_BODY({ "collection", .word = 2 }, { "partial", .option = "partial" }) },
    { "snapshot list", "lists the backups, and the collections that sleep in the store",
      .run = list },
    { "snapshot sleeping", "lists only the sleeping collections", .run = list },
    { "snapshot verify", "reads all backups and sleeping collections back, and repairs them",
      .run = verify, .route = "POST /v1/snapshots/verify" },
    { "snapshot restore ID [NAME]", "restores a collection, or all", .run = restore,
      .route = "POST /v1/snapshots/{snapshot}/restore",
      .body = CLI_BODY({ "collection", .word = 3 }) },
    { "snapshot restore-tenants ID", "restores the missing tenants, with their keys",
      .run = restore, .route = "POST /v1/snapshots/{snapshot}/restore",
      .body = CLI_BODY({ "tenants_only", .json = "true" }) },
    { "snapshot delete ID", "deletes a backup", .route = "DELETE /v1/snapshots/{snapshot}",
      .body = CLI_BODY({ 0 }), .done = "deleted %s", .ignores_json = true },
    { "snapshot adopt", "takes over a store that has another cluster's backups, and makes a backup",
      .run = create, .route = "POST /v1/snapshots",
      .body = CLI_BODY({ "adopt", .json = "true" }, { "partial", .option = "partial" }) },
    { "snapshot rotate-key", "puts the encrypted stores under the server's first master key",
      .run = rotate_key, .route = "POST /v1/snapshots/rotate-key" },
    { 0 },
};

const struct cli_command cli_snapshot_command = {
    .name = "snapshot",
    .synonym = "backup",
    .forms = { forms },
    .usage = "snapshot create [NAME] | list | sleeping | verify | restore ID [NAME] | "
             "restore-tenants ID | delete ID | adopt | rotate-key",
    .timeout_ms = 3600000,
};
