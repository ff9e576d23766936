/* shoal model shrink and adapt, which make a new model of one on this machine. */
#include "client/cli/models/model.h"

#include "base/mem.h"
#include "client/cli/core/progress.h"
#include "client/cli/models/text_sample.h"
#include "client/embedded_answers.h"
#include "slm/shrink/shrink.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#define NAME_BYTES (2 * MODEL_NAME_MAX)
#define SHRINK_USAGE "model shrink NAME PATH... with --bits N, --prune N or --static"
#define ADAPT_USAGE "model adapt NAME ADAPTER --as NEW, without --bits, --prune and --static"

static void on_progress(void *arg, const char *step, size_t done, size_t total)
{
    progress_show(arg, done, total, false, "%s", step);
}

static enum shoal_err find_model(const char *dir, const char *name, struct listed_model *out,
                                 struct errbuf *why)
{
    SCOPED(mem_free) struct models *list = NULL;
    TRY(store_load(dir, true, &list, why));
    for (size_t i = 0; name[0] != '\0' && i < list->len; i++) {
        const struct listed_model *m = store_find(list, list->files[i].kind, slice_from_str(name));
        if (m != NULL) {
            *out = *m;
            err_clear(why);
            return SHOAL_OK;
        }
    }
    return err_set(why, SHOAL_ENOTFOUND, "no model is called \"%s\": see `shoal model list`", name);
}

/* Returns 0 for no word, and UINT32_MAX for one that is not 8, 5 or 4. */
static uint32_t bits_of(const char *word)
{
    if (word == NULL) {
        return 0;
    }
    return strlen(word) == 1 && strchr("854", word[0]) != NULL ? (uint32_t)(word[0] - '0')
                                                               : UINT32_MAX;
}

static struct shrink_config config_of(const struct cli *cli, const char *dir,
                                      const struct listed_model *base, struct progress *progress)
{
    return (struct shrink_config){
        .base = base,
        .name = config_string(cli->options, "as"),
        .dir = dir,
        .signing_key = config_string(cli->options, "signing-key"),
        .is_dry_run = config_bool(cli->options, "dry-run"),
        .bits = bits_of(config_string(cli->options, "bits")),
        .prune = (uint32_t)config_u64(cli->options, "prune"),
        .is_static = config_bool(cli->options, "static"),
        .overlap_weight = embedded_overlap_weight(),
        .threads = (uint32_t)config_u64(cli->options, "threads"),
        .clock = cli->clock,
        .progress = on_progress,
        .arg = progress,
    };
}

static bool has_method(const struct shrink_config *c)
{
    return c->bits != 0 || c->prune != 0 || c->is_static;
}

static void end_progress(const struct cli *cli, struct progress *progress)
{
    model_await_server(cli);
    progress_show(progress, 1, 1, true, "%s", "done");
}

/* --- the report ------------------------------------------------------------------------------- */

static void put_value(struct cli_table *t, enum figure_kind kind, double value)
{
    if (kind == FIGURE_BYTES) {
        table_printf(t, "%.1f MB", value / 1e6);
    } else if (kind == FIGURE_SHARE || kind == FIGURE_AGREEMENT) {
        table_printf(t, "%.1f %%", 100 * value);
    } else {
        table_printf(t, "%.1f", value);
    }
}

static int print_report(const struct shrink_config *c, const struct text_sample *sample,
                        const struct shrink_report *r)
{
    static const struct table_column columns[] = { { "FIGURE", .cut = TABLE_WHOLE },
                                                   { "BEFORE", .cut = TABLE_WHOLE },
                                                   { "AFTER", .cut = TABLE_WHOLE },
                                                   { "RATIO", .cut = TABLE_WHOLE } };
    printf("%s: %s, made of %s%s\n", r->model.name, model_kind_word(r->model.kind), c->base->name,
           c->is_dry_run ? " and not kept" : "");
    printf("%zu passages from %zu of %zu files; measured on %zu that the shrinking did not see\n",
           sample->len, sample->files_read, sample->files_len, r->measured_len);
    if (c->prune > 0) {
        printf("removed of %u layers, counted from 0:", r->layers_len);
        for (uint32_t i = 0; i < r->layers_len; i++) {
            if (r->removed[i]) {
                printf(" %u", i);
            }
        }
        putchar('\n');
    }
    putchar('\n');
    struct cli_table t = TABLE_OF(columns);
    for (size_t i = 0; i < r->figures_len; i++) {
        const struct shrink_figure *f = &r->figures[i];
        table_put(&t, slice_from_str(f->label));
        put_value(&t, f->kind, f->before);
        put_value(&t, f->kind, f->after);
        if (f->before > 0) {
            table_printf(&t, "%.2f", f->after / f->before);
        } else {
            table_put(&t, SLICE_LIT("-"));
        }
    }
    const int code = table_print(&t);
    for (size_t i = 0; i < r->warnings_len; i++) {
        printf("%s%s\n", i == 0 ? "\n" : "", r->warnings[i]);
    }
    return code;
}

static void put_removed(struct json_writer *w, const void *arg)
{
    const struct shrink_report *r = arg;
    for (uint32_t i = 0; i < r->layers_len; i++) {
        JSON_ADD(w, KV_IF(r->removed[i], KV(NULL, i)));
    }
}

static void put_figures(struct json_writer *w, const void *arg)
{
    const struct shrink_report *r = arg;
    for (const struct shrink_figure *f = r->figures; f < r->figures + r->figures_len; f++) {
        JSON_ADD(w, KV_OBJECT(f->key, KV("before", f->before), KV("after", f->after)));
    }
}

static int print_report_json(const struct shrink_config *c, const struct text_sample *sample,
                             const struct shrink_report *r)
{
    return cli_print_object(JSON_KVS(
        KV("name", r->model.name), KV("base", c->base->name), KV_BOOL("kept", !c->is_dry_run),
        KV("passages", sample->len), KV("held_out", r->measured_len),
        KV_ARRAY("removed_layers", KV_BY(NULL, put_removed, r)),
        KV_OBJECT("figures", KV_BY(NULL, put_figures, r)),
        KV_LIST("warnings", r->warnings, r->warnings_len, json_str_type)));
}

/* --- the commands ----------------------------------------------------------------------------- */

static const char *default_name(const struct shrink_config *c, char out[NAME_BYTES])
{
    char pruned[24] = "";
    char bits[24] = "";
    if (c->prune > 0) {
        (void)snprintf(pruned, sizeof(pruned), "-pruned%u", c->prune);
    }
    if (c->bits > 0) {
        (void)snprintf(bits, sizeof(bits), "-q%u", c->bits);
    }
    (void)snprintf(out, NAME_BYTES, "%s%s%s%s", c->base->name, c->is_static ? "-static" : "",
                   pruned, bits);
    return out;
}

static int run_shrink(struct cli *cli)
{
    char dir[DISK_PATH_MAX] = "";
    char name[NAME_BYTES];
    struct errbuf why = { 0 };
    struct listed_model base = { .dim = 0 };
    struct progress progress;
    struct shrink_config config = config_of(cli, dir, &base, &progress);
    if (!has_method(&config)) {
        return cli_usage(SHRINK_USAGE);
    }
    if (config.bits == UINT32_MAX) {
        return cli_usage("model shrink NAME PATH... --bits N, where N is 8, 5 or 4");
    }
    CLI_TRY(cli_report(model_store_dir(cli, dir, &why), &why));
    CLI_TRY(cli_report(find_model(dir, cli->subject, &base, &why), &why));
    config.name = config.name != NULL ? config.name : default_name(&config, name);
    CLI_TRY(cli_report(shrink_check(&config, &why), &why));
    SCOPED(text_sample_release) struct text_sample sample = { 0 };
    struct shrink_report report;
    CLI_TRY(text_sample_draw(cli, cli->words + 2, cli->words_len - 2,
                             config_u64(cli->options, "sample"), &sample));
    config.texts = sample.texts;
    config.texts_len = sample.len;
    progress_begin(&progress, cli->clock);
    CLI_TRY(cli_report(shrink_model(&config, &report, &why), &why));
    end_progress(cli, &progress);
    return (cli_wants_json(cli) ? print_report_json : print_report)(&config, &sample, &report);
}

static int run_adapt(struct cli *cli)
{
    char dir[DISK_PATH_MAX] = "";
    struct errbuf why = { 0 };
    struct listed_model base = { .dim = 0 };
    struct listed_model made;
    struct progress progress;
    struct stat st;
    const struct shrink_config config = config_of(cli, dir, &base, &progress);
    if (config.name == NULL || has_method(&config)) {
        return cli_usage(ADAPT_USAGE);
    }
    progress_begin(&progress, cli->clock);
    CLI_TRY(cli_report(model_store_dir(cli, dir, &why), &why));
    CLI_TRY(cli_report(find_model(dir, cli->subject, &base, &why), &why));
    CLI_TRY(cli_report(shrink_adapt(&config, cli->words[2], &made, &why), &why));
    end_progress(cli, &progress);
    printf("%s: generator, made of %s", made.name, base.name);
    if (!config.is_dry_run && stat(made.path, &st) == 0) {
        printf(", %.0f MB", (double)st.st_size / 1e6);
    }
    puts(config.is_dry_run ? " and not kept" : "");
    return CLI_OK;
}

const struct cli_form model_shrink_forms[] = {
    { "model shrink NAME PATH...",
      "makes a smaller model, and compares the two on the texts of these files and folders",
      SHRINK_USAGE, .run = run_shrink },
    { "model adapt NAME ADAPTER", "merges a LoRA adapter into a language model", ADAPT_USAGE,
      .run = run_adapt },
    { 0 },
};
