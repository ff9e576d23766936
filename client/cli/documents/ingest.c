/* shoal ingest: files and folders into a collection of documents (sync/ingest.h), with the progress
 * and what went wrong on standard error, and the sums on standard output. --watch makes another
 * pass whenever something in the folders has changed.
 *
 * shoal mirror: JSON Lines or a folder as a set (shoal_mirror). */
#include "sync/ingest.h"
#include "base/json/json_literal.h"
#include "base/mem.h"
#include "client/cli/core/command.h"
#include "client/cli/core/progress.h"
#include "client/cli/core/readers.h"
#include "client/cli/core/terminal.h"
#include "client/cli/documents/documents.h"
#include "client/ingest/collection_store.h"
#include "extract/extract.h"
#include "sync/address.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

/* Names of a list: a folder may have thousands of photos. */
#define LIST_NAMED 20
#define READERS_BYTES_MAX (1U << 20)
#define ROWS_BYTES_MAX (UINT64_C(16) << 30)

/* What was said in a pass. */
struct said {
    const struct clock *clock;
    struct progress progress;
    struct progress download; /* It has no clock until the first note of one. */
    size_t left_out;
    size_t gone;
};

/* --- telling -------------------------------------------------------------------------------- */

/* What is left takes as long, byte by byte of text, as what is done. */
static void show(struct said *said, const struct ingest_event *e)
{
    char left[PROGRESS_LEFT_MAX] = "";
    const bool last = e->files_done == e->files_total;
    if (e->page > 0) {
        progress_show(&said->progress, e->files_done, e->files_total, false,
                      "%" PRIu64 "/%" PRIu64 " files, OCR of %" PRIu32 "/%" PRIu32 " pages",
                      e->files_done, e->files_total, e->page, e->pages);
        return;
    }
    if (e->files_done == 0 && e->text_done == 0) {
        progress_begin(&said->progress, said->clock);
        return;
    }
    const double seconds = progress_seconds(&said->progress);
    if (!last && e->text_done > 0 && e->text_left > 0) {
        progress_print_left(left, seconds * (double)e->text_left / (double)e->text_done);
    }
    progress_show(&said->progress, last ? 1 : e->text_done, last ? 1 : e->text_done + e->text_left,
                  last, "%" PRIu64 "/%" PRIu64 " files, %.1f MB of text, %.1f chunks/s%s",
                  e->files_done, e->files_total, (double)e->text_done / 1e6,
                  (double)e->chunks_done / seconds, left);
}

/* The first `len` bytes of the text. */
static void tell(const char *path, const char *text, size_t len)
{
    char line[EXTRACT_WARNING_BYTES_MAX + 4200];
    (void)snprintf(line, sizeof(line), "%s%s%.*s", path == NULL ? "" : path,
                   path == NULL ? "" : ": ", (int)len, text);
    (void)cli_fail(line);
}

static bool on_event(void *arg, const struct ingest_event *e)
{
    struct said *said = arg;
    if (e->kind == INGEST_NOTE && e->note == NOTE_DOWNLOAD) {
        if (said->download.clock == NULL) {
            progress_begin(&said->download, said->clock);
        }
        progress_show(&said->download, 0, 0, false, "%s", e->text);
        return true;
    }
    switch (e->kind) {
    case INGEST_PROGRESS: show(said, e); break;
    case INGEST_LEFT_OUT:
        if (said->left_out++ < LIST_NAMED) {
            /* The first time the whole, with all the kinds that are read; then what it is. */
            tell(e->path, e->text, said->left_out == 1 ? strlen(e->text) : strcspn(e->text, ";"));
        }
        break;
    case INGEST_GONE:
        if (said->gone++ < LIST_NAMED) {
            tell(e->path, e->text, strlen(e->text));
        }
        break;
    case INGEST_FAILED:
    case INGEST_NOTE: tell(e->path, e->text, strlen(e->text)); break;
    }
    return true;
}

static void tell_gone(const struct said *said, const char *collection)
{
    if (said->gone > LIST_NAMED) {
        fprintf(stderr, "shoal: and %zu more\n", said->gone - LIST_NAMED);
    }
    if (said->gone > 0) {
        fprintf(stderr,
                "shoal: `ingest --sync` removes what is gone from a folder or left out, "
                "`documents %s delete ID` a single document\n",
                collection);
    }
}

/* Gives the exit code. */
static int tell_sums(const struct said *said, const struct ingest_sums *sums)
{
    if (said->left_out > LIST_NAMED) {
        fprintf(stderr, "shoal: and %zu more files of other kinds\n", said->left_out - LIST_NAMED);
    }
    printf("%" PRIu64 " document%s stored in %" PRIu64 " chunk%s, %" PRIu64 " unchanged, %" PRIu64
           " file%s of other kinds left out",
           sums->stored, terminal_plural((double)sums->stored), sums->chunks,
           terminal_plural((double)sums->chunks), sums->unchanged, sums->left_out,
           terminal_plural((double)sums->left_out));
    const struct {
        uint64_t n;
        const char *what;
    } more[] = { { sums->empty, "without text" },
                 { sums->warned, "with warnings" },
                 { sums->outdated, "read again by a better reader" },
                 { sums->removed, "removed" },
                 { sums->failed, "failed" } };
    for (size_t i = 0; i < sizeof(more) / sizeof(more[0]); i++) {
        if (more[i].n > 0) {
            printf(", %" PRIu64 " %s", more[i].n, more[i].what);
        }
    }
    printf("\n");
    return sums->failed > 0 ? CLI_FAILED : CLI_OK;
}

/* --- the command ---------------------------------------------------------------------------- */

/* The sums are told when there are any, whatever ended the pass. */
static int pass(struct ingest *in, const struct said *said, bool tells_only_news)
{
    struct errbuf why = { 0 };
    const enum shoal_err rc = ingest_pass(in, &why);
    const struct ingest_sums *s = &in->sums;
    const bool has_news = s->stored + s->empty + s->removed + s->failed + s->left_out > 0;
    tell_gone(said, in->config.store->collection);
    const int code = cli_report(rc, &why);
    const bool tells = code == CLI_OK ? has_news || !tells_only_news : s->stored > 0;
    const int told = tells ? tell_sums(said, s) : CLI_OK;
    return code != CLI_OK ? code : told;
}

/* Whether one of the paths is this file or folder, lies in it, or holds it. */
static bool is_among_paths(const struct cli *cli, const char *name)
{
    char *address = address_of(name);
    bool found = false;
    for (size_t i = 1; address != NULL && !found && i < cli->words_len; i++) {
        char *path = address_of(cli->words[i]);
        found = path != NULL && (strcmp(path, address) == 0 ||
                                 address_is_below(slice_from_str(path), slice_from_str(address)) ||
                                 address_is_below(slice_from_str(address), slice_from_str(path)));
        mem_free(path);
    }
    mem_free(address);
    return found;
}

/* `shoal ingest *.txt` has the first file where the collection's name belongs. That is refused if
 * it would make a collection with a file's ending. Other names of files may be meant: they get a
 * warning. */
static int check_name(const struct cli *cli)
{
    const char *name = cli->words[0];
    struct stat st;
    char *info = NULL;
    if (stat(name, &st) != 0 || is_among_paths(cli, name)) {
        return CLI_OK;
    }
    const bool is_mistake = !S_ISDIR(st.st_mode) && strchr(name, '.') != NULL &&
                            shoal_collection_info(cli->db, name, &info, NULL) == SHOAL_E_NOT_FOUND;
    shoal_text_free(info);
    if (is_mistake) {
        fprintf(stderr, "shoal: %s is a file, but the collection's name comes first\n", name);
        return cli_usage("ingest NAME PATH...");
    }
    fprintf(stderr, "shoal: %s is taken as the collection's name; the %s %s is not stored\n", name,
            S_ISDIR(st.st_mode) ? "folder" : "file", name);
    return CLI_OK;
}

/* Leaves `out` empty without --readers. */
static int print_readers(const struct cli *cli, struct buf *out)
{
    const struct slice names = slice_from_str(config_string(cli->options, "readers"));
    if (names.data != NULL && strchr(names.data, '\n') != NULL) {
        return cli_fail("give --readers once, with commas between the names");
    }
    if (names.data != NULL) {
        struct json_writer w;
        json_writer_init(&w, out);
        readers_put(&w, &names);
    }
    return buf_cstr(out) != NULL ? CLI_OK : cli_fail("--readers: the names do not fit into memory");
}

static int run_ingest(struct cli *cli)
{
    const bool watches = config_bool(cli->options, "watch");
    for (size_t i = 1; watches && i < cli->words_len; i++) {
        if (strcmp(cli->words[i], "-") == 0) {
            return cli_usage("ingest --watch NAME PATH...: standard input cannot be watched");
        }
    }
    CLI_TRY(check_name(cli));
    CLI_TRY(documents_check_metadata(cli));
    SCOPED(buf_release) struct buf readers = buf_make(READERS_BYTES_MAX);
    CLI_TRY(print_readers(cli, &readers));
    struct collection_store to = collection_store_of(cli->db, cli->words[0],
                                                     config_string(cli->options, "shard-key"),
                                                     (uint32_t)config_u64(cli->options, "shards"));
    to.store.defers = config_bool(cli->options, "defer");
    const char *set = config_string(cli->options, "set");
    struct said said = { .clock = cli->clock };
    struct ingest in = { .config = {
                             .store = &to.store,
                             .readers = readers.len > 0 ? readers.data : NULL,
                             .metadata = config_string(cli->options, "metadata"),
                             .paths = cli->words + 1,
                             .paths_len = cli->words_len - 1,
                             .set = set,
                             .link = config_string(cli->options, "link"),
                             .sync = watches || set != NULL || config_bool(cli->options, "sync"),
                             .allows_empty = config_bool(cli->options, "allow-empty"),
                             .keep_originals = config_bool(cli->options, "keep-originals"),
                             .include = config_string(cli->options, "include"),
                             .exclude = config_string(cli->options, "exclude"),
                             .input_name = config_string(cli->options, "name"),
                             .ocr = config_string(cli->options, "ocr"),
                             .encoding = config_string(cli->options, "encoding"),
                             .watches = watches,
                             .event = on_event,
                             .arg = &said,
                         } };
    int code = pass(&in, &said, false);
    for (fflush(stdout); watches && ingest_await(&in); fflush(stdout)) {
        said = (struct said){ .clock = cli->clock };
        code = pass(&in, &said, true);
    }
    ingest_release(&in);
    return code;
}

static const struct cli_form forms[] = {
    { "ingest NAME PATH...",
      "stores files and folders as documents; a second run skips what has not changed",
      .run = run_ingest },
    { 0 },
};

const struct cli_command cli_ingest_command = {
    .name = "ingest",
    .forms = { forms },
    .usage = "ingest NAME PATH...",
    .timeout_ms = 3600000,
    .name_at = 1,
};

/* --- shoal mirror --------------------------------------------------------------------------- */

static bool on_mirror_event(void *said, const struct shoal_ingest_event *e)
{
    const struct ingest_event event = { .kind = e->kind == SHOAL_INGEST_PROGRESS   ? INGEST_PROGRESS
                                                : e->kind == SHOAL_INGEST_LEFT_OUT ? INGEST_LEFT_OUT
                                                                                   : INGEST_NOTE,
                                        .note = e->note == SHOAL_NOTE_DOWNLOAD ? NOTE_DOWNLOAD
                                                                               : NOTE_OTHER,
                                        .path = e->path,
                                        .text = e->text,
                                        .files_done = e->files_done,
                                        .files_total = e->files_total,
                                        .text_done = e->text_done,
                                        .text_left = e->text_left,
                                        .chunks_done = e->so_far.chunks };
    return on_event(said, &event);
}

/* The file may be a pipe, so its size is not known. */
static enum shoal_err read_lines(const char *path, struct buf *out, struct errbuf *why)
{
    char block[BUFSIZ];
    FILE *from = strcmp(path, "-") == 0 ? stdin : fopen(path, "rbe");
    size_t len = 0;
    while (from != NULL && (len = fread(block, 1, sizeof(block), from)) > 0 &&
           buf_append(out, block, len) == SHOAL_OK) {
    }
    const int error = from == NULL || ferror(from) != 0 ? errno : 0;
    if (from != NULL && from != stdin) {
        (void)fclose(from);
    }
    return error != 0 ? err_errno(why, error, "cannot read %s", path) : out->failed;
}

static int tell_counts(const struct cli *cli, const struct shoal_mirrored *m)
{
    SCOPED(buf_release) struct buf text = buf_make(BUFSIZ);
    if (config_bool(cli->options, "json")) {
        (void)JSON_BUILD(&text, KV("added", m->added), KV("replaced", m->replaced),
                         KV("unchanged", m->unchanged), KV("deleted", m->deleted),
                         KV("failed", m->failed));
    } else {
        (void)buf_printf(&text,
                         "%" PRIu64 " added, %" PRIu64 " replaced, %" PRIu64 " unchanged, %" PRIu64
                         " deleted",
                         m->added, m->replaced, m->unchanged, m->deleted);
        (void)(m->failed > 0 ? buf_printf(&text, ", %" PRIu64 " failed", m->failed) : SHOAL_OK);
    }
    CLI_TRY(cli_report(text.failed, &(struct errbuf){ 0 }));
    printf("%.*s\n", (int)text.len, text.data);
    return m->failed > 0 ? CLI_FAILED : CLI_OK;
}

static int run_mirror(struct cli *cli)
{
    SCOPED(buf_release) struct buf readers = buf_make(READERS_BYTES_MAX);
    SCOPED(buf_release) struct buf lines = buf_make(ROWS_BYTES_MAX);
    struct errbuf why = { 0 };
    struct stat st;
    const char *path = cli->words[2];
    const bool is_folder = stat(path, &st) == 0 && S_ISDIR(st.st_mode);
    struct shoal_rows rows = { .id = config_string(cli->options, "row-id"),
                               .text = config_string(cli->options, "row-text"),
                               .title = config_string(cli->options, "row-title") };
    if (is_folder && (rows.id != NULL || rows.text != NULL || rows.title != NULL)) {
        return cli_fail("--row-id, --row-text and --row-title are for JSON Lines");
    }
    CLI_TRY(documents_check_metadata(cli));
    CLI_TRY(print_readers(cli, &readers));
    CLI_TRY(cli_report(is_folder ? SHOAL_OK : read_lines(path, &lines, &why), &why));
    rows.lines = lines.data;
    rows.len = lines.len;
    const struct shoal_mirror what = {
        .set = cli->words[1],
        .rows = is_folder ? NULL : &rows,
        .folder = is_folder ? path : NULL,
        .link = config_string(cli->options, "link"),
        .include = config_string(cli->options, "include"),
        .exclude = config_string(cli->options, "exclude"),
        .encoding = config_string(cli->options, "encoding"),
        .labels = { config_string(cli->options, "metadata"),
                    readers.len > 0 ? readers.data : NULL },
        .allow_empty = config_bool(cli->options, "allow-empty"),
        .shard_key = config_string(cli->options, "shard-key"),
        .flags = (config_bool(cli->options, "defer") ? SHOAL_INGEST_DEFER : 0U) |
                 (config_bool(cli->options, "keep-originals") ? SHOAL_INGEST_KEEP_ORIGINALS : 0U),
    };
    struct said said = { .clock = cli->clock };
    struct shoal_mirrored counts;
    char text[SHOAL_WHY_MAX];
    return shoal_mirror(cli->db, cli->words[0], &what, on_mirror_event, &said, &counts, text) == 0
               ? tell_counts(cli, &counts)
               : cli_fail(text);
}

static const struct cli_form mirror_forms[] = {
    { "mirror NAME SET PATH",
      "makes a set of documents equal to a file of JSON Lines, standard input (-) or a folder",
      .run = run_mirror },
    { 0 },
};

const struct cli_command cli_mirror_command = {
    .name = "mirror",
    .forms = { mirror_forms },
    .usage = "mirror NAME SET PATH",
    .timeout_ms = 3600000,
    .name_at = 1,
};
