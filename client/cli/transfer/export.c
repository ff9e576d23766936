/* shoal export: the points of a collection, in the order of their shard keys and ids, to a file or
 * standard output.
 *
 * A file is written aside as FILE.partial and gets its name when it is whole. What was broken off
 * goes on by --resume behind the last line of FILE.partial; that needs lines. Points that are
 * written meanwhile may be in the file or not; a snapshot is what has one moment of a shard. */
#include "base/disk.h"
#include "base/order.h"
#include "base/scan.h"
#include "client/cli/core/command.h"
#include "client/cli/core/progress.h"
#include "client/cli/core/terminal.h"
#include "client/cli/transfer/input.h"
#include "client/cli/transfer/sink.h"

#include <errno.h>
#include <inttypes.h>
#include <unistd.h>

/* Points are asked for by so many that an answer has about this size. */
#define PAGE_BYTES (4u << 20)
#define PAGE_FIRST 100u
#define PAGE_MAX 10000u
#define ARENA_BYTES_MAX (256u << 20)
#define FILE_BUFFER_BYTES (256u << 10)

struct export
{
    struct cli *cli;
    const char *path; /* "-": standard output */
    char partial[DISK_PATH_MAX];
    struct arena arena;
    struct export_description collection; /* with the vectors that are exported */
    struct shoal_select select;
    struct sink_config output;
    struct sink *sink;
    struct progress progress;
    uint64_t written;

    /* Where it goes on. */
    size_t key; /* among the collection's shard keys */
    struct shoal_id offset;
    bool has_offset;
    uint32_t page, page_max;
};

SCOPE_POINTER(struct shoal_result, shoal_result_free);

/* --- pages ------------------------------------------------------------------------------------ */

/* Asks for a page, for a smaller one where it is refused, and again where the server is busy. */
static enum shoal_err fetch(struct export *e, struct shoal_page page,
                            const struct shoal_select *select, struct shoal_result **out,
                            struct errbuf *why)
{
    struct patience patience = { .clock = e->cli->clock };
    char text[SHOAL_WHY_MAX];
    page.filter = config_string(e->cli->options, "filter");
    while (true) {
        const int status = shoal_scroll_block(e->cli->db, e->cli->subject, &page, select, out,
                                              text);
        if (status == SHOAL_E_OK) {
            return SHOAL_OK;
        }
        if ((status == SHOAL_E_TOO_BIG || status == SHOAL_E_INVALID) && page.limit > 1) {
            page.limit /= 2;
            /* Strict mode refuses a limit whatever the points are. */
            e->page_max = status == SHOAL_E_INVALID ? page.limit : e->page_max;
        } else if (!transfer_again(&patience, status, text)) {
            return err_set(why, err_from_number((unsigned)status), "%s", text);
        }
    }
}

static size_t bytes_of(const struct shoal_block *points)
{
    size_t bytes = points->len * sizeof(*points->ids);
    for (size_t i = 0; i < points->vectors_len; i++) {
        const struct shoal_vectors *v = &points->vectors[i];
        bytes += sizeof(float) * (v->kind == SHOAL_DENSE ? points->len * v->dim
                                                         : v->offsets[points->len] - v->offsets[0]);
    }
    for (size_t i = 0; i < points->len; i++) {
        bytes += strlen(sink_payload(points, i));
    }
    return bytes;
}

static void show(struct export *e, bool last)
{
    const uint64_t n = e->written - e->sink->left_out;
    const bool all = config_string(e->cli->options, "filter") == NULL;
    progress_show(&e->progress, n, all ? e->collection.points : 0, last,
                  "%" PRIu64 " point%s, %.0f points/s", n,
                  terminal_is(stderr) ? plural((double)n) : "s",
                  (double)n / progress_seconds(&e->progress));
}

/* One id may be a point under each shard key, so an offset holds only within one key. */
static bool goes_by_keys(const struct export_description *d)
{
    return d->has_shard_keys && !d->hides_shard_keys;
}

static enum shoal_err export_pages(struct export *e, struct errbuf *why)
{
    const struct export_description *d = &e->collection;
    while (e->key < (goes_by_keys(d) ? d->shard_keys_len : 1)) {
        SCOPED(shoal_result_free) struct shoal_result *found = NULL;
        const struct shoal_page page = { .offset = e->has_offset ? &e->offset : NULL,
                                         .limit = (uint32_t)min_u64(e->page, e->page_max) };
        e->select.shard_key = goes_by_keys(d) ? d->shard_keys[e->key].data : NULL;
        TRY(fetch(e, page, &e->select, &found, why));
        TRY(e->sink->put(e->sink, &found->points, why));
        e->written += found->points.len;
        e->offset = found->next;
        e->has_offset = found->more;
        e->key += !found->more;
        if (found->more) {
            const uint64_t fits = (uint64_t)PAGE_BYTES * found->points.len /
                                  (bytes_of(&found->points) + 1);
            e->page = (uint32_t)min_u64(max_u64(fits, 1), PAGE_MAX);
        }
        show(e, false);
    }
    show(e, true);
    return SHOAL_OK;
}

/* A column has one type, and UUIDs come behind all numbers. */
static enum shoal_err find_uuids(struct export *e, struct errbuf *why)
{
    SCOPED(shoal_result_free) struct shoal_result *found = NULL;
    const struct shoal_id lowest = { .is_uuid = true };
    if (goes_by_keys(&e->collection) && e->collection.shard_keys_len == 0) {
        return SHOAL_OK;
    }
    TRY(fetch(e, (struct shoal_page){ .offset = &lowest, .limit = 1 },
              &(struct shoal_select){ .with_payload = false }, &found, why));
    e->output.has_uuids = found->points.len > 0;
    return SHOAL_OK;
}

/* --- resuming --------------------------------------------------------------------------------- */

/* Returns false behind the highest id. */
static bool step_id(struct shoal_id *id)
{
    if (!id->is_uuid) {
        *id = id->number == UINT64_MAX ? (struct shoal_id){ .is_uuid = true }
                                       : shoal_id_number(id->number + 1);
        return true;
    }
    size_t i = sizeof(id->uuid);
    while (i > 0 && ++id->uuid[i - 1] == 0) {
        i--;
    }
    return i > 0;
}

/* Goes on behind the point of this line, if it has one. */
static enum shoal_err resume_behind(struct export *e, struct slice line, struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    SCOPED(buf_release) struct buf key = buf_make(DESCRIPTION_BYTES_MAX);
    const struct export_description *d = &e->collection;
    struct json_value v;
    TRY(json_parse(line, &doc, why));
    if (!json_get_u64(json_root(doc), TRANSFER_ID, &e->offset.number) &&
        shoal_id_parse(cli_text(json_root(doc), TRANSFER_ID, "").data, &e->offset) != SHOAL_E_OK) {
        return SHOAL_OK;
    }
    if (goes_by_keys(d)) {
        TRY(json_get(json_root(doc), TRANSFER_SHARD_KEY, &v) ? json_print(v, &key) : SHOAL_OK);
        while (e->key < d->shard_keys_len && !slice_equal(d->shard_keys[e->key], buf_slice(&key))) {
            e->key++;
        }
        if (e->key == d->shard_keys_len) {
            return err_set(why, SHOAL_EINVAL, "the shard key of its last point is gone");
        }
    }
    e->has_offset = step_id(&e->offset);
    e->key += !e->has_offset;
    e->output.is_resumed = true;
    return SHOAL_OK;
}

/* Cuts what follows the last whole line. */
static enum shoal_err resume(struct export *e, struct errbuf *why)
{
    SCOPED(input_close) struct input file = { .at = 0 };
    TRY(input_map(&file, fileno(e->output.file), why));
    const char *begin = file.bytes.data;
    const char *end = file.bytes.len == 0 ? NULL : memrchr(begin, '\n', file.bytes.len);
    if (end != NULL) {
        const char *before = memrchr(begin, '\n', (size_t)(end - begin));
        const char *line = before == NULL ? begin : before + 1;
        TRY(resume_behind(e, slice_make(line, (size_t)(end - line)), why));
    }
    const off_t whole = e->output.is_resumed ? end + 1 - begin : 0;
    return ftruncate(fileno(e->output.file), whole) == 0 && fseeko(e->output.file, 0, SEEK_END) == 0
               ? SHOAL_OK
               : err_errno(why, errno, "cutting it");
}

/* --- files ------------------------------------------------------------------------------------ */

static enum shoal_err open_output(const char *path, const char *mode, FILE **out,
                                  struct errbuf *why)
{
    *out = fopen(path, mode);
    return *out != NULL ? SHOAL_OK : err_errno(why, errno, "opening %s", path);
}

static enum shoal_err open_files(struct export *e, struct errbuf *why)
{
    static char buffer[FILE_BUFFER_BYTES];
    const enum transfer_format format = e->output.format;
    const bool resumes = config_bool(e->cli->options, "resume");
    const char *ids = config_string(e->cli->options, "ids");
    if (resumes && (format != TRANSFER_JSON || transfer_is_std(e->path))) {
        return err_set(why, SHOAL_EINVAL,
                       "--resume goes on with a file of lines (.jsonl); others begin anew");
    }
    if (ids != NULL && !transfer_is_matrix(format)) {
        return err_set(why, SHOAL_EINVAL,
                       "--ids is for .npy and .fvecs; other files have the ids in them");
    }
    TRY(ids != NULL ? open_output(ids, "wb", &e->output.ids, why) : SHOAL_OK);
    if (transfer_is_std(e->path)) {
        e->output.file = stdout;
        return format == TRANSFER_JSON || format == TRANSFER_FVECS
                   ? SHOAL_OK
                   : err_set(why, SHOAL_EINVAL,
                             "this format needs a file: it says at one end what the other has");
    }
    if ((size_t)snprintf(e->partial, sizeof(e->partial), "%s.partial", e->path) >=
        sizeof(e->partial)) {
        e->partial[0] = '\0';
        return err_set(why, SHOAL_EINVAL, "the file's name is too long");
    }
    if (format == TRANSFER_PARQUET) {
        return SHOAL_OK;
    }
    TRY(open_output(e->partial, resumes ? "r+b" : "wb", &e->output.file, why));
    (void)setvbuf(e->output.file, buffer, _IOFBF, sizeof(buffer));
    TRY_PREFIX(resumes ? resume(e, why) : SHOAL_OK, why, "%s", e->partial);
    return SHOAL_OK;
}

/* Keeps all vectors, or the one that was asked for. A matrix has one, which is dense. */
static enum shoal_err choose_vectors(struct export *e, struct errbuf *why)
{
    struct export_description *d = &e->collection;
    const bool is_matrix = transfer_is_matrix(e->output.format);
    const char *name = config_string(e->cli->options, "vector-name");
    e->select = (struct shoal_select){ .with_payload = !is_matrix, .with_vectors = true };
    if (!is_matrix && name == NULL) {
        return SHOAL_OK;
    }
    const struct described_vector *chosen = name == NULL
                                                ? description_only_dense(d)
                                                : description_find(d, slice_from_str(name));
    if (chosen == NULL && name == NULL && d->vectors_len > 1) {
        return err_set(why, SHOAL_EINVAL, "there are several vectors: choose one by --vector-name");
    }
    if (chosen == NULL || (is_matrix && chosen->kind != SHOAL_DENSE)) {
        return err_set(why, SHOAL_EINVAL, "there is no such vector%s",
                       is_matrix ? " of one row of numbers; .jsonl and .parquet carry every kind"
                                 : "");
    }
    d->vectors[0] = *chosen;
    d->vectors_len = 1;
    e->select.vector_name = d->vectors[0].name.data;
    return SHOAL_OK;
}

static enum shoal_err write_all(struct export *e, struct errbuf *why)
{
    const enum shoal_err rc = description_fetch(e->cli, &e->arena, &e->collection, why);
    if (rc == SHOAL_ENOTFOUND) {
        return err_set(why, rc, "there is no such collection; `shoal collection list` names all");
    }
    TRY(rc);
    TRY(choose_vectors(e, why));
    TRY(open_files(e, why));
    if (e->output.format == TRANSFER_PARQUET) {
        TRY(find_uuids(e, why));
        TRY(sink_open_parquet(&e->output, &e->sink, why));
    } else if (e->output.format == TRANSFER_JSON) {
        TRY(sink_open_lines(&e->output, &e->sink, why));
    } else {
        TRY(sink_open_matrix(&e->output, &e->sink, why));
    }
    return export_pages(e, why);
}

/* `file` may be NULL. An earlier error stays. */
static enum shoal_err close_output(FILE *file, const char *path, enum shoal_err rc,
                                   struct errbuf *why)
{
    if (file == NULL) {
        return rc;
    }
    const bool is_written = fflush(file) == 0 && (file == stdout || fsync(fileno(file)) == 0);
    rc = rc != SHOAL_OK || is_written ? rc : err_errno(why, errno, "writing %s", path);
    if (file != stdout) {
        (void)fclose(file);
    }
    return rc;
}

static void note_what_is_missing(const struct export *e, uint64_t left_out)
{
    const struct slice distance = e->collection.vectors[0].distance;
    if (left_out > 0) {
        transfer_say("%" PRIu64 " points without this vector are left out", left_out);
    }
    if (transfer_is_matrix(e->output.format)) {
        transfer_say("this format has no payloads, settings or protection; import it with "
                     "--distance %.*s",
                     SLICE_ARGS(distance));
    }
}

/* Ends what is open, and names the file when all went well. */
static int finish(struct export *e, enum shoal_err rc, struct errbuf *why)
{
    const struct disk *disk = disk_real();
    const uint64_t left_out = e->sink == NULL ? 0 : e->sink->left_out;
    if (e->sink != NULL) {
        const enum shoal_err ended = e->sink->finish(e->sink, rc == SHOAL_OK ? why : NULL);
        rc = rc == SHOAL_OK ? ended : rc;
    }
    rc = close_output(e->output.ids, config_string(e->cli->options, "ids"), rc, why);
    rc = close_output(e->output.file, e->path, rc, why);
    if (rc == SHOAL_OK) {
        note_what_is_missing(e, left_out);
        return e->partial[0] == '\0'
                   ? CLI_OK
                   : cli_report(disk->rename(disk->arg, e->partial, e->path, why), why);
    }
    (void)cli_report(rc, why);
    if (e->partial[0] != '\0' && e->output.format != TRANSFER_JSON) {
        (void)unlink(e->partial);
    } else if (e->partial[0] != '\0' && e->output.file != NULL) {
        transfer_say("what there is lies in %s; --resume goes on there", e->partial);
    }
    return CLI_FAILED;
}

static int run_export(struct cli *cli)
{
    struct errbuf why = { 0 };
    struct export e = { .cli = cli,
                        .path = cli->words_len == 2 ? cli->words[1] : "-",
                        .arena = arena_make(ARENA_BYTES_MAX),
                        .page = PAGE_FIRST,
                        .page_max = PAGE_MAX };
    e.output = (struct sink_config){ .collection = &e.collection,
                                     .arena = &e.arena,
                                     .format = transfer_format_of(cli, e.path),
                                     .path = e.partial };
    const char *dot = strrchr(e.path, '.');
    if (e.output.format == TRANSFER_UNKNOWN || e.output.format == TRANSFER_CSV ||
        (dot != NULL && line_is(slice_from_str(dot), ".gz"))) {
        cli_note("the format is not known: name the file .jsonl, .npy, .fvecs or .parquet, or give "
                 "--format");
        return CLI_USAGE;
    }
    progress_begin(&e.progress, cli->clock);
    const int code = finish(&e, write_all(&e, &why), &why);
    arena_release(&e.arena);
    return code;
}

static const struct cli_form forms[] = {
    { "export NAME [FILE]",
      "writes all points: .jsonl (standard output, too) and .parquet with the collection's "
      "settings, .npy and .fvecs only the vectors",
      .run = run_export },
    { 0 },
};

const struct cli_command cli_export_command = {
    .name = "export",
    .forms = { forms },
    .usage = "export NAME [FILE]",
    .name_at = 1,
};
