/* shoal provider check: tries providers with the user's own key, and says what to set. */
#include "client/cli/core/command.h"
#include "client/embedded_check.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LINE_BYTES_MAX 16384

struct check_report {
    bool as_json;
    bool has_failed;
    char provider[128];  /* whose findings are being printed */
    struct buf settings; /* to add to its spec, each behind a comma */
};

static void end_provider(struct check_report *report)
{
    if (report->settings.len > 0) {
        printf("  add to --provider: ");
        cli_put_line(buf_slice(&report->settings));
        printf("\n");
    }
    buf_reset(&report->settings);
}

static void print_text(struct check_report *report, const struct embedded_finding *f)
{
    if (strcmp(report->provider, f->provider) != 0) {
        end_provider(report);
        (void)snprintf(report->provider, sizeof(report->provider), "%s", f->provider);
        printf("provider %s\n", f->provider);
    }
    printf("  %-11s %-8s ", f->check, f->outcome);
    cli_put_line(slice_from_str(f->detail));
    printf("\n");
    if (f->setting[0] != '\0') {
        (void)buf_printf(&report->settings, ",%s", f->setting);
    }
}

static void print_finding(void *arg, const struct embedded_finding *f)
{
    struct check_report *report = arg;
    report->has_failed |= strcmp(f->outcome, "fails") == 0;
    if (!report->as_json) {
        print_text(report, f);
    } else if (cli_print_object(
                   JSON_KVS(KV("provider", f->provider), KV("check", f->check),
                            KV("outcome", f->outcome), KV("detail", f->detail),
                            KV_IF(f->setting[0] != '\0', KV("setting", f->setting)))) != CLI_OK) {
        report->has_failed = true;
    }
    (void)fflush(stdout);
}

static int run_provider(struct cli *cli)
{
    const char *specs = cli->words_len == 2 ? cli->words[1] : getenv("SHOALD_PROVIDER");
    if (cli->words_len == 0 || cli->words_len > 2 || strcmp(cli->words[0], "check") != 0 ||
        specs == NULL) {
        return cli_usage("provider check URL[,SETTING...]");
    }
    struct check_report report = { .as_json = cli_wants_json(cli) };
    struct errbuf why = { .code = SHOAL_OK };
    buf_init(&report.settings, LINE_BYTES_MAX);
    const enum shoal_err rc = embedded_check_providers(specs, cli->clock, cli->timeout_ms,
                                                       print_finding, &report, &why);
    end_provider(&report);
    buf_release(&report.settings);
    if (rc != SHOAL_OK) {
        return cli_fail(err_why(&why, rc));
    }
    return report.has_failed ? CLI_FAILED : CLI_OK;
}

static const struct cli_form forms[] = {
    { "provider check PROVIDER",
      .help = "tests a provider, given as for shoald, and suggests settings" },
    { "provider check", .help = "tests the providers in SHOALD_PROVIDER, or in your settings" },
    { 0 },
};

const struct cli_command cli_provider_command = {
    .name = "provider",
    .run = run_provider,
    .forms = { forms },
    .timeout_ms = 300000,
};
