/* shoal model sign, bundle and install. */
#include "client/cli/models/model.h"

#include "base/digest.h"
#include "base/mem.h"
#include "client/cli/core/progress.h"
#include "slm/hub/bundle.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

/* With --models only that directory counts, so that nothing else is signed or bundled unawares. */
static enum shoal_err read_models(const struct cli *cli, const char *dir, struct models *out,
                                  struct errbuf *why)
{
    if (config_string(cli->options, "models") != NULL) {
        return store_read(dir, out, why);
    }
    enum shoal_err rc = store_read_beside_program(out, why);
    rc = rc == SHOAL_OK ? store_read(dir, out, why) : rc;
    return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
}

/* Leaves the models that the words from `first` on name, or all. They keep the order of the list,
 * in which the first of a kind is the default. */
static enum shoal_err choose(const struct cli *cli, size_t first, struct models *out,
                             struct errbuf *why)
{
    bool is_named[MODELS_MAX] = { false };
    for (size_t i = first; i < cli->words_len; i++) {
        const struct listed_model *model = store_find_name(out, cli->words[i]);
        if (model == NULL) {
            return err_set(why, SHOAL_ENOTFOUND, "there is no model \"%s\": see `shoal model list`",
                           cli->words[i]);
        }
        is_named[model - out->files] = true;
    }
    size_t len = 0;
    for (size_t i = 0; i < out->len; i++) {
        const struct listed_model *model = &out->files[i];
        if (!is_named[i] && first < cli->words_len) {
            continue;
        }
        if (model->path[0] == '\0') {
            return err_set(why, SHOAL_ENOTFOUND,
                           "%s is not on this machine yet: run `shoal model pull %s`, or name "
                           "other models",
                           model->name, model->source);
        }
        memmove(&out->files[len++], model, sizeof(*model));
    }
    out->len = len;
    return len > 0 ? SHOAL_OK : err_set(why, SHOAL_ENOTFOUND, "there are no models");
}

void model_signer_put(struct cli_table *t, const struct listed_model *model)
{
    char signer[SSH_FINGERPRINT_LEN + 1];
    struct errbuf why = { 0 };
    const enum shoal_err rc = signature_signer(model, signer, &why);
    if (rc != SHOAL_OK) {
        table_put(t, slice_from_str(err_why(&why, rc)));
    } else {
        table_printf(t, "%s%s", signer[0] == '\0' ? "not signed" : "signed by ", signer);
    }
}

static int print_signers(const struct models *models)
{
    static const struct table_column columns[3];
    struct cli_table t = TABLE_OF(columns);
    for (size_t i = 0; i < models->len; i++) {
        const struct listed_model *model = &models->files[i];
        table_put(&t, slice_from_str(model->name));
        table_put(&t, slice_from_str(model_kind_word(model->kind)));
        model_signer_put(&t, model);
    }
    return table_print(&t);
}

/* Runs one of the commands, and prints the models that it has handled. */
static int run(const struct cli *cli,
               enum shoal_err (*command)(const struct cli *cli, const char *dir,
                                         struct models *models, struct errbuf *why))
{
    struct errbuf why = { 0 };
    char dir[DISK_PATH_MAX];
    CLI_TRY(cli_report(model_store_dir(cli, dir, &why), &why));
    struct models *models = mem_calloc(1, sizeof(*models));
    const enum shoal_err rc = models == NULL ? SHOAL_ENOMEM : command(cli, dir, models, &why);
    progress_erase();
    const int code = rc == SHOAL_OK ? print_signers(models) : cli_fail(err_why(&why, rc));
    mem_free(models);
    return code;
}

/* --- sign ------------------------------------------------------------------------------------- */

static enum shoal_err check_file(const struct listed_model *model, struct errbuf *why)
{
    char found[DIGEST_HEX_LEN + 1];
    const enum shoal_err rc = digest_path(model->path, found, why);
    return rc != SHOAL_OK || strcasecmp(found, model->sha256) == 0
               ? rc
               : err_set(why, SHOAL_ECORRUPT,
                         "%s was altered or is damaged: its SHA-256 is %s, and the list has %s",
                         model->path, found, model->sha256);
}

static enum shoal_err sign(const struct cli *cli, const char *dir, struct models *models,
                           struct errbuf *why)
{
    TRY(read_models(cli, dir, models, why));
    TRY(choose(cli, 1, models, why));
    for (size_t i = 0; i < models->len; i++) {
        TRY(signature_make(config_string(cli->options, "signing-key"), &models->files[i], why));
        TRY(check_file(&models->files[i], why));
    }
    for (size_t i = 0; i < models->len; i++) {
        char home[DISK_PATH_MAX]; /* The signature goes into the list beside the file. */
        memcpy(home, models->files[i].path, sizeof(home));
        *strrchr(home, '/') = '\0';
        TRY(store_add(home, &models->files[i], why));
    }
    model_await_server(cli);
    return SHOAL_OK;
}

static int run_sign(struct cli *cli)
{
    return config_is_set(cli->options, "signing-key")
               ? run(cli, sign)
               : cli_usage("model sign [NAME...] --signing-key FILE");
}

/* --- bundle and install ----------------------------------------------------------------------- */

static void on_progress(void *arg, const char *model, uint64_t done, uint64_t total)
{
    progress_show(arg, done, total, false, "%s, %" PRIu64 " of %" PRIu64 " MB", model,
                  done / 1000000, total / 1000000);
}

static enum shoal_err bundle(const struct cli *cli, const char *dir, struct models *models,
                             struct errbuf *why)
{
    const char *key = config_string(cli->options, "signing-key");
    struct progress progress;
    const struct bundle_config config = { .path = cli->words[1],
                                          .progress = on_progress,
                                          .arg = &progress };
    TRY(read_models(cli, dir, models, why));
    if (store_find_name(models, config.path) != NULL) {
        return err_set(why, SHOAL_EINVAL, "%s is a model: name the bundle's file first",
                       config.path);
    }
    TRY(choose(cli, 2, models, why));
    for (size_t i = 0; key != NULL && i < models->len; i++) {
        TRY(signature_make(key, &models->files[i], why));
    }
    progress_begin(&progress, cli->clock);
    return bundle_write(&config, models, why);
}

static int run_bundle(struct cli *cli)
{
    return run(cli, bundle);
}

static enum shoal_err install(const struct cli *cli, const char *dir, struct models *models,
                              struct errbuf *why)
{
    const char *key_file = config_string(cli->options, "model-keys");
    struct trusted_keys keys = { .len = 0 };
    struct progress progress;
    const struct bundle_config config = { .path = cli->words[1],
                                          .progress = on_progress,
                                          .arg = &progress,
                                          .dir = dir,
                                          .keys = &keys,
                                          .clock = cli->clock };
    progress_begin(&progress, cli->clock);
    TRY(key_file == NULL ? SHOAL_OK : trusted_keys_read(key_file, &keys, why));
    TRY(bundle_install(&config, models, why));
    model_await_server(cli);
    return SHOAL_OK;
}

static int run_install(struct cli *cli)
{
    return run(cli, install);
}

const struct cli_form model_bundle_forms[] = {
    { "model sign [NAME...]", "signs these models, or all, with --signing-key", .run = run_sign },
    { "model bundle FILE [NAME...]", "writes models into one file, for an offline machine",
      .usage = "model bundle FILE [NAME...]", .run = run_bundle },
    { "model install FILE", "verifies the models of a bundle, and installs them",
      .usage = "model install FILE", .run = run_install },
    { 0 },
};
