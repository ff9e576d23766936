/* shoal import: points from a file or standard input into a collection, which is made when it is
 * not there.
 *
 * Writing a point again changes nothing, so an import that was broken off may be repeated; it tells
 * by which --skip it goes on where it ended. */
#include "client/cli/transfer/import.h"

#include "base/json/json_body.h"
#include "base/scan.h"
#include "base/utf8.h"
#include "client/cli/core/command.h"
#include "client/cli/core/terminal.h"
#include "client/cli/transfer/import_list.h"
#include "client/cli/transfer/transfer.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define UNUSED_NAME_MAX 64

void import_show(struct import *in, bool last)
{
    const uint64_t n = in->batch.stored;
    progress_show(
        &in->progress, in->batch.last, in->total, last, "%" PRIu64 " point%s, %.0f points/s", n,
        terminal_is(stderr) ? plural((double)n) : "s", (double)n / progress_seconds(&in->progress));
}

/* By what the first point has. */
int import_ensure_collection(struct import *in)
{
    if (in->exists) {
        return CLI_OK;
    }
    in->exists = true;
    return spaces_create(in->cli, &in->spaces);
}

/* --- lines ---------------------------------------------------------------------------------- */

/* {}: the points of the file have payloads alone, as has the collection that is made for them. */
static bool has_no_vectors(struct json_value vector)
{
    return json_kind(vector) == JSON_OBJECT && json_len(vector) == 0;
}

static int look_at_first(struct import *in, struct slice point)
{
    struct errbuf why = { 0 };
    struct json_value vector;
    enum shoal_err rc = json_parse(point, &in->spaces.doc, &why);
    if (rc != SHOAL_OK) {
        return cli_report(err_prefix(&why, rc, "the first %s", in->batch.what), &why);
    }
    if (!json_get(json_root(in->spaces.doc), "vector", &vector) ||
        (!has_no_vectors(vector) && !spaces_add_vector(&in->spaces, slice_make("", 0), vector))) {
        return cli_report(
            err_set(&why, SHOAL_EINVAL,
                    "the first %s has no \"vector\" to make a collection for: points are "
                    "{\"id\": 1, \"vector\": [0.1, 0.2], \"payload\": {\"a\": 1}}; texts are "
                    "stored by `shoal ingest`",
                    in->batch.what),
            &why);
    }
    return import_ensure_collection(in);
}

/* What programs write for numbers that JSON does not have; NULL: the text has none outside its
 * strings. */
static const char *find_no_number(struct slice json)
{
    static const char *const words[] = { "NaN", "Infinity" };
    bool in_string = false;
    if (memmem(json.data, json.len, words[0], 3) == NULL &&
        memmem(json.data, json.len, words[1], 8) == NULL) {
        return NULL;
    }
    for (size_t i = 0; i < json.len; i++) {
        if (in_string && json.data[i] == '\\') {
            i++;
        } else if (json.data[i] == '"') {
            in_string = !in_string;
        }
        for (size_t w = 0; !in_string && w < 2; w++) {
            const size_t len = strlen(words[w]);
            if (json.len - i >= len && memcmp(json.data + i, words[w], len) == 0) {
                return words[w];
            }
        }
    }
    return NULL;
}

/* Once all before it is stored. */
static int fail_behind(struct import *in, const struct errbuf *why, enum shoal_err rc)
{
    const int code = batch_flush(&in->batch);
    return code == CLI_OK ? cli_report(rc, why) : code;
}

static bool is_point_member(struct slice key)
{
    return line_is_one_of(key, "id vector payload");
}

/* Warns once of each name. Behind so many that the list is full, it says so once. */
static void warn_of_unused(struct import *in, struct slice key, uint64_t number)
{
    char entry[UNUSED_NAME_MAX + 3];
    char text[sizeof(entry) + 128];
    (void)snprintf(entry, sizeof(entry), "\"%.*s\"", (int)utf8_cut(key, UNUSED_NAME_MAX), key.data);
    const size_t len = strlen(in->unused);
    const bool is_full = len + 2 * sizeof(entry) > sizeof(in->unused);
    const char *name = is_full ? "further fields" : entry;
    if (strstr(in->unused, entry) == NULL && strstr(in->unused, name) == NULL) {
        (void)slice_put(in->unused, sizeof(in->unused), len, slice_from_str(name));
        (void)snprintf(text, sizeof(text),
                       "%s %" PRIu64 ": not stored beside \"payload\", here and below: %s",
                       in->batch.what, number, name);
        cli_warn(text);
    }
}

/* A point without "payload" gets its other fields as that. The server says what is wrong with a
 * text that is no point, so that is passed on as it is. */
static enum shoal_err put_point(struct import *in, struct slice text, uint64_t number)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct slice key;
    struct json_value v;
    const enum shoal_err rc = json_parse(text, &doc, NULL);
    if (rc != SHOAL_OK || json_kind(json_root(doc)) != JSON_OBJECT) {
        return rc == SHOAL_ENOMEM ? rc : buf_append_slice(&in->batch.text, text);
    }
    const struct json_value point = json_root(doc);
    const bool has_payload = json_get(point, "payload", &v);
    bool has_others = false;
    for (struct json_iter it = json_iter(point); json_next(&it, &key, &v);) {
        has_others |= !is_point_member(key);
        if (has_payload && !is_point_member(key)) {
            warn_of_unused(in, key, number);
        }
    }
    if (has_payload || !has_others) {
        return buf_append_slice(&in->batch.text, text);
    }
    struct json_writer w;
    json_writer_init(&w, &in->batch.text);
    json_begin_object(&w);
    for (struct json_iter it = json_iter(point); json_next(&it, &key, &v);) {
        if (is_point_member(key)) {
            json_key_slice(&w, key);
            json_put_value(&w, v);
        }
    }
    json_open_object(&w, "payload");
    for (struct json_iter it = json_iter(point); json_next(&it, &key, &v);) {
        if (!is_point_member(key)) {
            json_key_slice(&w, key);
            json_put_value(&w, v);
        }
    }
    json_end_object(&w);
    json_end_object(&w);
    return in->batch.text.failed;
}

static int add_point(struct import *in, struct slice point, uint64_t number)
{
    struct errbuf why = { 0 };
    const char *word = find_no_number(point);
    if (word != NULL) {
        return fail_behind(in, &why,
                           err_set(&why, SHOAL_EPARSE,
                                   "%s %" PRIu64 ": %s is no JSON value; write null in its place",
                                   in->batch.what, number, word));
    }
    CLI_TRY(in->exists ? CLI_OK : look_at_first(in, point));
    CLI_TRY(cli_report(put_point(in, point, number), NULL));
    const int code = batch_add(&in->batch, number);
    import_show(in, false);
    return code;
}

static int import_lines(struct import *in, uint64_t lines_before)
{
    struct errbuf why = { 0 };
    SCOPED(line_reader_release) struct line_reader lines = { 0 };
    struct slice line;
    line_reader_begin(&lines, in->file);
    lines.no = lines_before;
    for (enum shoal_err rc; (rc = line_reader_next(&lines, &line, &why)) != SHOAL_ENOTFOUND;) {
        CLI_TRY(cli_report(rc, &why));
        line = line_strip(line, " \t\r");
        CLI_TRY(lines.no > in->skip && line.len > 0 ? add_point(in, line, lines.no) : CLI_OK);
    }
    return batch_flush(&in->batch);
}

static int import_list(struct import *in)
{
    struct errbuf why = { 0 };
    SCOPED(list_release) struct list_reader list = { 0 };
    struct slice element;
    in->batch.what = "element";
    list_begin(&list, in->file);
    for (enum shoal_err rc; (rc = list_next(&list, &element, &why)) != SHOAL_ENOTFOUND;) {
        if (rc != SHOAL_OK) {
            return fail_behind(in, &why, rc);
        }
        CLI_TRY(list.no > in->skip ? add_point(in, element, list.no) : CLI_OK);
    }
    return batch_flush(&in->batch);
}

/* The text begins with a point or, where somebody wrote them as one list, with its bracket. A byte
 * order mark may stand before that. */
static int import_text(struct import *in)
{
    uint64_t lines = 0;
    int c = getc(in->file);
    if (c == 0xef && getc(in->file) == 0xbb && getc(in->file) == 0xbf) {
        c = getc(in->file);
    }
    if (c == 0xff || c == 0xfe) {
        return cli_fail("the file is UTF-16; save it as UTF-8");
    }
    if (c == 0x1f) {
        return cli_fail("the file is compressed; unpack it first");
    }
    for (; c == '\n' || c == '\r' || c == ' ' || c == '\t'; c = getc(in->file)) {
        lines += c == '\n';
    }
    if (c == '[') {
        return import_list(in);
    }
    (void)ungetc(c, in->file);
    return import_lines(in, lines);
}

/* --- the command ---------------------------------------------------------------------------- */

static int open_file(const char *path, FILE **out)
{
    struct errbuf why = { 0 };
    *out = transfer_is_std(path) ? stdin : fopen(path, "rb");
    return *out != NULL ? CLI_OK : cli_report(err_errno(&why, errno, "opening %s", path), &why);
}

static int import_file(struct import *in, enum transfer_format format)
{
    const char *ids_path = config_string(in->cli->options, "ids");
    const bool matrix = format == TRANSFER_NPY || format == TRANSFER_FVECS;
    FILE *ids = NULL;
    if (ids_path != NULL && !matrix) {
        return cli_fail("--ids is for .npy and .fvecs; other files have the ids in them");
    }
    int code = format == TRANSFER_PARQUET ? CLI_OK : open_file(in->path, &in->file);
    code = code == CLI_OK && ids_path != NULL ? open_file(ids_path, &ids) : code;
    if (code == CLI_OK) {
        code = format == TRANSFER_LINES     ? import_text(in)
               : format == TRANSFER_PARQUET ? import_parquet(in)
                                            : import_vectors(in, format == TRANSFER_NPY, ids);
    }
    if (ids != NULL) {
        (void)fclose(ids);
    }
    if (in->file != NULL && in->file != stdin) {
        (void)fclose(in->file);
    }
    return code;
}

static int run_import(struct cli *cli)
{
    static struct import in; /* a batch is too large for the stack */
    in = (struct import){ .cli = cli,
                          .path = cli->words_len == 2 ? cli->words[1] : "-",
                          .skip = config_u64(cli->options, "skip") };
    progress_begin(&in.progress, cli->clock);
    const enum transfer_format format = transfer_format_of(cli, in.path);
    if (format == TRANSFER_UNKNOWN) {
        return CLI_USAGE;
    }
    CLI_TRY(spaces_load(cli, &in.spaces, &in.exists));
    int code = batch_init(&in.batch, cli, format == TRANSFER_LINES ? "line" : "row");
    code = code == CLI_OK ? import_file(&in, format) : code;
    if (code == CLI_OK || in.batch.last > 0) {
        import_show(&in, true);
    }
    if (code != CLI_OK && in.batch.last > 0) {
        fprintf(stderr, "what comes before is stored; --skip %" PRIu64 " goes on from there\n",
                in.batch.last);
    }
    batch_release(&in.batch);
    spaces_release(&in.spaces);
    return code;
}

static const struct cli_form forms[] = {
    { "import NAME [FILE]",
      "stores the points of such a file, or of standard input; creates the collection if it does "
      "not exist",
      .run = run_import },
    { 0 },
};

const struct cli_command cli_import_command = {
    .name = "import",
    .forms = { forms },
    .usage = "import NAME [FILE]",
    .name_at = 1,
};
