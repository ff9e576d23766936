/* shoal model: the models on this machine. No server is asked: they are files. */
#include "client/cli/models/model.h"

#include "base/mem.h"
#include "base/scan.h"
#include "client/cli/core/progress.h"
#include "slm/hub/pull.h"
#include "slm/hub/signature.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>

#define LIST_BYTES_MAX (1u << 20)

enum shoal_err model_store_dir(const struct cli *cli, char out[DISK_PATH_MAX], struct errbuf *why)
{
    const char *given = config_string(cli->options, "models");
    if (given == NULL || given[0] == '\0') {
        return store_own_dir(out, why);
    }
    const int n = snprintf(out, DISK_PATH_MAX, "%s", given);
    return n < DISK_PATH_MAX ? SHOAL_OK : err_set(why, SHOAL_ETOOBIG, "--models: it is too long");
}

void model_await_server(const struct cli *cli)
{
    clock_pause_until(cli->clock, clock_mono_ns(cli->clock) + STORE_LOOK_MS * UINT64_C(3000000));
}

/* --- list ------------------------------------------------------------------------------------- */

static uint64_t megabytes(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 ? ((uint64_t)st.st_size + 999999) / 1000000 : 0;
}

static int print_models(const struct models *m)
{
    static const struct table_column columns[5] = {
        [3].cut = TABLE_CUT_END, [4].cut = TABLE_CUT_END
    };
    struct cli_table t = TABLE_OF(columns);
    for (size_t i = 0; i < m->len; i++) {
        const struct listed_model *f = &m->files[i];
        table_put(&t, slice_from_str(f->name));
        table_put(&t, slice_from_str(model_kind_word(f->kind)));
        if (f->path[0] == '\0') {
            table_put(&t, SLICE_LIT("to be fetched"));
        } else {
            table_printf(&t, "%" PRIu64 " MB", megabytes(f->path));
        }
        model_signer_put(&t, f);
        table_put(&t, slice_from_str(f->source));
    }
    return table_print(&t);
}

static int print_models_json(const struct models *m)
{
    SCOPED(buf_release) struct buf text = buf_make(LIST_BYTES_MAX);
    struct json_writer w;
    json_writer_init(&w, &text);
    json_begin_array(&w);
    for (const struct listed_model *f = m->files; f < m->files + m->len; f++) {
        char signer[SSH_FINGERPRINT_LEN + 1];
        struct errbuf why = { 0 };
        const enum shoal_err rc = signature_signer(f, signer, &why);
        JSON_PUT(&w, KV("name", f->name), KV("kind", model_kind_word(f->kind)), KV("path", f->path),
                 KV("source", f->source), KV("signer", signer),
                 KV_IF(rc != SHOAL_OK, KV("trouble", err_why(&why, rc))));
    }
    json_end_array(&w);
    CLI_TRY(cli_report(text.failed, NULL));
    printf("%.*s\n", (int)text.len, text.data);
    return CLI_OK;
}

static int list_into(const struct cli *cli, struct models *m)
{
    char dir[DISK_PATH_MAX] = "the directory of models";
    struct errbuf why = { 0 };
    struct stat st;
    CLI_TRY(cli_report(store_read_beside_program(m, &why), &why));
    enum shoal_err rc = model_store_dir(cli, dir, &why);
    rc = rc == SHOAL_OK ? store_read(dir, m, &why) : rc;
    if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND) { /* who has no directory has no models in it */
        return cli_report(rc, &why);
    }
    if (m->len == 0 || (rc != SHOAL_OK && config_string(cli->options, "models") != NULL)) {
        cli_notef("%s %s; `shoal model pull ORG/NAME` fetches a model", dir,
                  stat(dir, &st) == 0 ? "has no models" : "does not exist");
    }
    return cli_wants_json(cli) ? print_models_json(m) : print_models(m);
}

static int list(struct cli *cli)
{
    struct models *m = mem_calloc(1, sizeof(*m));
    const int code = m != NULL ? list_into(cli, m) : cli_report(SHOAL_ENOMEM, NULL);
    mem_free(m);
    return code;
}

/* --- pull and remove -------------------------------------------------------------------------- */

struct pull_display {
    struct progress line;
    struct pull_meter meter;
};

static bool on_progress(void *arg, const char *step, uint64_t done, uint64_t total)
{
    struct pull_display *shown = arg;
    char text[PULL_STATE_MAX];
    pull_meter_print(&shown->meter, clock_mono_ns(shown->line.clock), step, done, total, text);
    progress_show(&shown->line, done, total, false, "%s", text);
    return true;
}

static int pull(struct cli *cli)
{
    char dir[DISK_PATH_MAX];
    struct errbuf why = { 0 };
    struct pull_display shown = { .meter = { 0 } };
    char kept[MODEL_NAME_MAX + 1] = "";
    const struct pull_config config = { .reference = cli->words[1],
                                        .dir = dir,
                                        .sha256 = config_string(cli->options, "sha256"),
                                        .progress = on_progress,
                                        .arg = &shown,
                                        .clock = cli->clock,
                                        .kept = kept };
    struct listed_model model;
    progress_begin(&shown.line, cli->clock);
    CLI_TRY(cli_report(model_store_dir(cli, dir, &why), &why));
    CLI_TRY(cli_report(pull_model(&config, &model, &why), &why));
    model_await_server(cli);
    progress_show(&shown.line, 1, 1, true, "%s", "done");
    printf("%s: %s, %" PRIu64 " MB\n", model.name, model_kind_word(model.kind),
           megabytes(model.path));
    if (kept[0] != '\0') {
        (void)fprintf(stderr,
                      "shoal: this version makes other vectors than %s, which stays as it is for "
                      "the collections that use it. Name %s for new ones.\n",
                      kept, model.name);
    }
    return CLI_OK;
}

static int remove_model(struct cli *cli)
{
    char dir[DISK_PATH_MAX];
    struct errbuf why = { 0 };
    CLI_TRY(cli_report(model_store_dir(cli, dir, &why), &why));
    return cli_report(store_remove(dir, cli->subject, &why), &why);
}

/* --- the command ------------------------------------------------------------------------------ */

static bool has_verb(const struct cli *cli, const char *verbs)
{
    return cli->words_len > 0 && line_is_one_of(slice_from_str(cli->words[0]), verbs);
}

bool cli_model_asks_server(const struct cli *cli)
{
    return !config_bool(cli->options, "folders") &&
           has_verb(cli, "status alias price costs rollout rollouts rollback check checks uncheck");
}

static int run_model(struct cli *cli)
{
    if (config_bool(cli->options, "folders")) {
        return has_verb(cli, "check checks uncheck")
                   ? model_check_for_folders(cli)
                   : cli_usage("model check NAME | checks | uncheck NAME, with --folders");
    }
    return cli_dispatch(cli);
}

static const struct cli_form forms[] = {
    { "model list", "lists the models on this machine, and who has signed them", .run = list },
    { "model pull ORG/NAME", "downloads a model from huggingface.co; needs no server",
      .run = pull },
    { "model remove NAME", "deletes a downloaded model", .run = remove_model },
    { 0 },
};

const struct cli_command cli_model_command = {
    .name = "model",
    .forms = { forms, model_status_forms, model_check_forms, model_shrink_forms,
               model_rollout_forms, model_alias_forms, model_bundle_forms },
    .usage = "model list | pull ORG/NAME | remove NAME | ...; `shoal model --help` has all",
    .run = run_model,
};
