#include "client/cli/transfer/transfer.h"

#include "base/scan.h"

#include <stdarg.h>
#include <stdio.h>

#define SAID_BYTES_MAX 2048

struct slice transfer_ending(const char *path)
{
    const char *slash = strrchr(path, '/');
    struct slice name = slice_from_str(slash == NULL ? path : slash + 1);
    if (name.len > 3 && line_is(line_from(name, name.len - 3), ".gz")) {
        name.len -= 3;
    }
    const char *dot = memrchr(name.data, '.', name.len);
    return line_from(name, dot == NULL ? name.len : (size_t)(dot + 1 - name.data));
}

enum transfer_format transfer_format_named(struct slice ending)
{
    static const struct {
        const char *name;
        enum transfer_format format;
    } formats[] = { { "jsonl", TRANSFER_JSON }, { "ndjson", TRANSFER_JSON },
                    { "json", TRANSFER_JSON },  { "csv", TRANSFER_CSV },
                    { "tsv", TRANSFER_CSV },    { "parquet", TRANSFER_PARQUET },
                    { "npy", TRANSFER_NPY },    { "fvecs", TRANSFER_FVECS } };
    for (size_t i = 0; i < sizeof(formats) / sizeof(formats[0]); i++) {
        if (line_is(ending, formats[i].name)) {
            return formats[i].format;
        }
    }
    return TRANSFER_UNKNOWN;
}

enum transfer_format transfer_format_of(const struct cli *cli, const char *path)
{
    const char *name = config_string(cli->options, "format");
    if (name != NULL) {
        return transfer_format_named(slice_from_str(name));
    }
    return transfer_is_std(path) ? TRANSFER_JSON : transfer_format_named(transfer_ending(path));
}

bool transfer_again(struct patience *p, int status, const char *why)
{
    if (p->until_ns == 0 && patience_helps(status)) {
        cli_notef("%s; retrying for up to two minutes", why);
    }
    return patience_again(p, status);
}

void transfer_say(const char *format, ...)
{
    char text[SAID_BYTES_MAX];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    cli_put_error(slice_from_str(text));
    (void)fputc('\n', stderr);
}
