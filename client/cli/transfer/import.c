/* shoal import: the rows of files or standard input become points of a collection.
 *
 *     rows.h             a reader gives typed columns
 *     survey.h           looks at the first rows
 *     mapping.h          chooses id, vectors and payload, and makes the points
 *     target.h           checks or plans the collection
 *     batch.h            sends and counts
 *     held_documents.h   keeps the passages of a document together
 *
 * All files are planned, and their mappings printed, before anything is written. */
#include "base/order.h"
#include "base/scan.h"
#include "client/cli/core/command.h"
#include "client/cli/core/progress.h"
#include "client/cli/core/terminal.h"
#include "client/cli/transfer/held_documents.h"
#include "client/cli/transfer/import_files.h"
#include "client/cli/transfer/numbering_lock.h"
#include "client/cli/transfer/seen_ids.h"
#include "client/cli/transfer/target.h"

#include <inttypes.h>
#include <unistd.h>

#define SCRATCH_BYTES_MAX (1u << 30)
#define PLAN_BYTES_MAX (1u << 20)
#define ROWS_PER_PROGRESS 256
/* A sparse vector is asked for by three names. */
#define ARRAYS_MAX (3 * TRANSFER_VECTORS_MAX)

struct import {
    const struct cli *cli;
    struct arena listing; /* has the files */
    int numbering_lock;   /* -1: none */
    struct target target; /* Its arena also has the mappings. */
    struct mapping_wishes wishes;
    struct import_files files;
    struct input ids;
    uint64_t last_plan; /* its hash */
    uint64_t skip;
    uint64_t total; /* rows, if each file says so; else 0 */
    bool counts_rows;
    bool has_description; /* Some file has. */

    struct point_maker maker;
    struct seen_ids seen;
    struct point_batch batch;
    struct held_documents held;
    struct progress progress;
    uint64_t position; /* of the last row of the files that are done */
    uint64_t rows;     /* that were read, without the skipped ones */
    bool is_first_row; /* of its file, whose description is planned */
    bool is_read;      /* All rows are stored, but for those of documents. */
};

static const char *name_of(const struct import_file *file)
{
    return transfer_is_std(file->path) ? "standard input" : file->path;
}

/* Opens a reader that gives the columns at these places as arrays; without places, all lists. */
static enum shoal_err open_rows(struct import *in, const struct import_file *file,
                                const struct cell_source *places, size_t len,
                                struct row_reader **out, struct errbuf *why)
{
    static const char *const endings[] = { "", "." CELL_INDICES, "." CELL_VALUES };
    SCOPED(arena_release) struct arena arena = arena_make(PLAN_BYTES_MAX);
    struct slice arrays[ARRAYS_MAX];
    const bool has_places = places != NULL;
    const bool has_ids = config_string(in->cli->options, "ids") != NULL;
    struct rows_source source = { .format = file->format,
                                  .input = file->input,
                                  .ids = has_ids ? &in->ids : NULL,
                                  .encoding = config_string(in->cli->options, "encoding"),
                                  .arrays = has_places ? arrays : NULL };
    for (size_t i = 0; has_places && i < len * 3; i++) {
        struct buf name = buf_make(PLAN_BYTES_MAX);
        (void)buf_printf(&name, "%.*s%s", SLICE_ARGS(places[i / 3].path), endings[i % 3]);
        TRY(buf_keep(&name, &arena, &arrays[source.arrays_len++]));
    }
    input_rewind(file->input);
    input_rewind(&in->ids);
    return rows_open(&source, out, why);
}

/* --- planning --------------------------------------------------------------------------------- */

static enum shoal_err print_plan(struct import *in, const struct import_file *file,
                                 const struct row_reader *rows, const struct row_survey *survey)
{
    SCOPED(buf_release) struct buf text = buf_make(PLAN_BYTES_MAX);
    if (rows->note[0] != '\0') {
        (void)buf_printf(&text, "  %s\n", rows->note);
    }
    mapping_word(&file->mapping, survey, &in->target.description, &text);
    if (file->partition.len > 0) {
        (void)buf_append_str(&text, "  the names of its folders add to the payload\n");
    }
    TRY(text.failed);
    if (hash_slice(buf_slice(&text)) == in->last_plan) {
        return SHOAL_OK;
    }
    in->last_plan = hash_slice(buf_slice(&text));
    transfer_say("%s%s:", in->files.len > 1 ? "from " : "", name_of(file));
    for (struct text_lines lines = lines_of(buf_slice(&text)); lines_next(&lines);) {
        transfer_say("%.*s", SLICE_ARGS(lines.line));
    }
    return SHOAL_OK;
}

static enum shoal_err plan_file(struct import *in, struct import_file *file, struct errbuf *why)
{
    SCOPED(arena_release) struct arena scratch = arena_make(SCRATCH_BYTES_MAX);
    SCOPED(rows_close) struct row_reader *rows = NULL;
    const struct survey_wishes *wishes = &in->wishes.survey;
    struct target *target = &in->target;
    struct row_survey survey;
    struct export_description exported;
    TRY(open_rows(in, file, wishes->vectors_len > 0 ? wishes->vectors : NULL, wishes->vectors_len,
                  &rows, why));
    TRY(survey_run(rows, file->input, wishes, &scratch, &survey, why));
    const bool is_export = survey.description.len > 0;
    TRY(is_export ? description_parse(survey.description, &target->arena, &exported, why)
                  : SHOAL_OK);
    const struct mapping_request request = {
        .rows = rows,
        .is_matrix = transfer_is_matrix(file->format),
        .survey = &survey,
        .wishes = &in->wishes,
        .file = is_export ? &exported : NULL,
        .collection = target->is_known ? &target->description : NULL,
    };
    TRY(mapping_choose(&request, &target->arena, &file->mapping, why));
    file->mapping.constants = file->partition;
    TRY(target_plan(target, request.file, &file->mapping, why));
    in->has_description |= is_export;
    in->counts_rows |= file->mapping.counts_rows && file->mapping.id.len == 0;
    in->total = rows->total == 0 || (in->total == 0 && file > in->files.list)
                    ? 0
                    : in->total + rows->total;
    return print_plan(in, file, rows, &survey);
}

static enum shoal_err open_file(struct import *in, struct import_file *file, struct errbuf *why)
{
    if (file->input != NULL) {
        return SHOAL_OK;
    }
    TRY_ALLOC(file->input = arena_array(&in->target.arena, 1, sizeof(*file->input)));
    return input_open(file->input, file->path, why);
}

static void close_file(struct import_file *file)
{
    if (file->input != NULL) {
        input_close(TAKE(file->input));
    }
}

/* Names a conversion if the file's first bytes tell one. */
static int refuse_format(struct import *in, struct import_file *file)
{
    struct slice beginning;
    const char *conversion = NULL;
    if (!config_is_set(in->cli->options, "format") && open_file(in, file, NULL) == SHOAL_OK &&
        input_peek(file->input, ROWS_BEGINNING_BYTES, &beginning, NULL) == SHOAL_OK) {
        conversion = rows_find_conversion(beginning);
    }
    cli_notef("%s: %s", name_of(file),
              conversion != NULL ? conversion
                                 : "the format is not known: name the file .jsonl, .json, .csv, "
                                   ".parquet, .npy or .fvecs, or give --format. Unpack any "
                                   "compression but gzip first");
    return CLI_USAGE;
}

/* The first row that is written gets the first free number, or its own if that is higher. */
static enum shoal_err choose_first_id(struct import *in, struct errbuf *why)
{
    uint64_t free_number = 0;
    in->maker.may_replace = config_is_set(in->cli->options, "first-id");
    if (in->maker.may_replace) {
        in->maker.first_id = config_u64(in->cli->options, "first-id");
    } else {
        TRY(target_find_free_number(&in->target, &free_number, why));
        in->maker.first_id = free_number - min_u64(free_number, in->skip);
    }
    transfer_say("the numbers begin at %" PRIu64, in->maker.first_id + in->skip);
    return SHOAL_OK;
}

static enum shoal_err plan(struct import *in, struct errbuf *why)
{
    const char *ids = config_string(in->cli->options, "ids");
    if (ids != NULL && (in->files.len > 1 || !transfer_is_matrix(in->files.list[0].format))) {
        return err_set(why, SHOAL_EINVAL,
                       "--ids is for one .npy or .fvecs file; --id names a column of others");
    }
    TRY_PREFIX(ids == NULL ? SHOAL_OK : input_open(&in->ids, ids, why), why, "%s", ids);
    TRY(mapping_read_wishes(in->cli->options, &in->wishes, why));
    for (struct import_file *file = in->files.list; file < in->files.list + in->files.len; file++) {
        TRY_PREFIX(open_file(in, file, why), why, "%s", name_of(file));
        TRY_PREFIX(plan_file(in, file, why), why, "%s", name_of(file));
        if (!file->input->is_pipe && in->files.len > 1) {
            close_file(file);
        }
    }
    if (!in->counts_rows && config_is_set(in->cli->flags, "first-id")) {
        return err_set(why, SHOAL_EINVAL,
                       "`shoal import` uses --first-id only for .npy and .fvecs without --ids");
    }
    return in->counts_rows ? choose_first_id(in, why) : SHOAL_OK;
}

/* --- writing ---------------------------------------------------------------------------------- */

static void show_progress(struct import *in)
{
    progress_show(&in->progress, in->skip + in->rows, in->total, false,
                  "%" PRIu64 " rows, %.0f rows/s", in->rows,
                  (double)in->rows / progress_seconds(&in->progress));
}

/* An export that follows another in one stream has its own description. */
static enum shoal_err check_description(struct import *in, const struct row_reader *rows,
                                        struct errbuf *why)
{
    struct json_value description;
    return json_get(rows->fields, DESCRIPTION_KEY, &description) &&
                   json_kind(description) == JSON_OBJECT
               ? target_check(&in->target, description, why)
               : SHOAL_OK;
}

static enum shoal_err check_id(struct import *in, const struct mapping *m,
                               const struct row_point *p, struct errbuf *why)
{
    const enum shoal_err rc = m->needs_distinct_ids ? seen_ids_add(&in->seen, p) : SHOAL_OK;
    return rc != SHOAL_EEXISTS
               ? rc
               : err_set(
                     why, SHOAL_EVALIDATION,
                     "an earlier row has the same %s, and would be replaced. " MAPPING_ID_ADVICE,
                     m->id.data, m->id.data);
}

/* Sets *is_point unless the row only describes an export. */
static enum shoal_err make_point(struct import *in, const struct import_file *file,
                                 const struct row_reader *rows, struct row_point *p, bool *is_point,
                                 struct errbuf *why)
{
    TRY(in->is_first_row ? SHOAL_OK : check_description(in, rows, why));
    *is_point = !survey_is_bare_description(rows);
    if (!*is_point) {
        return SHOAL_OK;
    }
    TRY(mapping_make_point(&file->mapping, rows, &in->maker, p, why));
    TRY(target_admit(&in->target, p, why));
    return check_id(in, &file->mapping, p, why);
}

/* Stores all that came before the wrong row. */
static enum shoal_err fail_at(struct import *in, const struct point_origin *origin,
                              enum shoal_err rc, const struct errbuf *cause, struct errbuf *why)
{
    TRY(batch_flush(&in->batch, why));
    (void)err_set(why, rc, "%s", err_why(cause, rc));
    return point_origin_prefix(origin, rc, why);
}

static enum shoal_err store_point(struct import *in, const struct row_point *p, struct errbuf *why)
{
    bool is_held = false;
    TRY(held_documents_take(&in->held, p, &is_held, why));
    TRY(is_held ? SHOAL_OK : batch_add(&in->batch, p, false, why));
    if (++in->rows % ROWS_PER_PROGRESS == 0) {
        show_progress(in);
    }
    return SHOAL_OK;
}

static enum shoal_err import_rows(struct import *in, const struct import_file *file,
                                  struct row_reader *rows, struct errbuf *why)
{
    struct row_point p = { .origin = { .file = in->files.len > 1 ? name_of(file) : NULL,
                                       .unit = rows->unit } };
    struct errbuf cause = { 0 };
    for (in->is_first_row = true;; in->is_first_row = false) {
        const enum shoal_err read = rows->next(rows, &cause);
        bool is_point = false;
        p.origin.number = rows->number;
        p.origin.position = in->position + rows->number;
        if (read == SHOAL_ENOTFOUND) {
            in->position += rows->number;
            return SHOAL_OK;
        }
        if (p.origin.position <= in->skip && (read == SHOAL_OK || read == SHOAL_EVALIDATION)) {
            err_clear(&cause);
            continue;
        }
        const enum shoal_err made = read != SHOAL_OK
                                        ? read
                                        : make_point(in, file, rows, &p, &is_point, &cause);
        if (made != SHOAL_OK) {
            return fail_at(in, &p.origin, made, &cause, why);
        }
        TRY(is_point ? store_point(in, &p, why) : SHOAL_OK);
    }
}

static enum shoal_err import_file(struct import *in, struct import_file *file, struct errbuf *why)
{
    SCOPED(rows_close) struct row_reader *rows = NULL;
    struct cell_source places[TRANSFER_VECTORS_MAX];
    for (size_t i = 0; i < file->mapping.vectors_len; i++) {
        places[i] = file->mapping.vectors[i].source;
    }
    TRY_PREFIX(open_file(in, file, why), why, "%s", name_of(file));
    TRY_PREFIX(open_rows(in, file, places, file->mapping.vectors_len, &rows, why), why, "%s",
               name_of(file));
    input_stream(file->input);
    return import_rows(in, file, rows, why);
}

static enum shoal_err import_all(struct import *in, struct errbuf *why)
{
    for (size_t i = 0; i < in->files.len; i++) {
        TRY(import_file(in, &in->files.list[i], why));
        close_file(&in->files.list[i]);
    }
    TRY(batch_flush(&in->batch, why));
    in->is_read = true;
    TRY(held_documents_send(&in->held, &in->batch, config_bool(in->cli->options, "force"), why));
    return batch_flush(&in->batch, why);
}

/* --- the end ---------------------------------------------------------------------------------- */

static void print_counts(struct import *in)
{
    const struct batch_counts *stored = &in->batch.stored;
    const struct held_documents *held = &in->held;
    progress_erase();
    transfer_say("%" PRIu64 " row%s read in %.1f s: %" PRIu64 " point%s added, %" PRIu64
                 " replaced, %" PRIu64 " without a vector",
                 in->rows, plural((double)in->rows), progress_seconds(&in->progress), stored->added,
                 plural((double)stored->added), stored->replaced, stored->without_vectors);
    if (held->sent > 0 || held->left_out > 0) {
        transfer_say("%" PRIu64 " document%s among them, and %" PRIu64 " passage%s left out",
                     held->sent, plural((double)held->sent), held->left_out,
                     plural((double)held->left_out));
    }
    if (stored->replaced > 0 && !in->target.existed) {
        cli_warn("rows with the same id have replaced each other; --id '' keeps all rows");
    }
    if (in->maker.has_renamed) {
        cli_warn("where `payload` has a member with a column's name, that column is stored with "
                 "\"" MAPPING_RENAMED "\" before its name");
    }
    if (held->sent > 0 && !in->target.existed && !in->has_description) {
        cli_warn("this export of an earlier release does not name its embedder. To search its "
                 "documents, import it into a collection that `shoal collection create` has made");
    }
    if (held->lack_originals > 0) {
        cli_notef("warning: an export has no original files, so %" PRIu64 " document%s lost one",
                  held->lack_originals, held->lack_originals == 1 ? " has" : "s have");
    }
}

static void print_how_to_go_on(const struct import *in)
{
    const uint64_t before_documents = in->held.len > 0 ? in->held.first_position - 1 : UINT64_MAX;
    const uint64_t stored = in->is_read ? before_documents
                                        : min_u64(in->batch.position, before_documents);
    char first_id[64] = "";
    if (in->counts_rows && !in->batch.has_lost_numbers) {
        (void)snprintf(first_id, sizeof(first_id), "--first-id %" PRIu64 " ", in->maker.first_id);
    }
    if (stored > in->skip) {
        transfer_say("%s is stored; %s--skip %" PRIu64 " goes on from there",
                     in->held.len > 0 ? "what comes before the first document"
                                      : "what comes before",
                     first_id, stored);
    }
}

static bool takes_free_numbers(const struct import *in)
{
    const struct config *options = in->cli->options;
    bool has_matrix = false;
    for (size_t i = 0; i < in->files.len; i++) {
        has_matrix |= transfer_is_matrix(in->files.list[i].format);
    }
    return has_matrix && !config_is_set(options, "first-id") &&
           config_string(options, "ids") == NULL && !config_bool(options, "dry-run");
}

static int run(struct import *in)
{
    struct errbuf why = { 0 };
    CLI_TRY(cli_report(import_files_list(in->cli, &in->listing, &in->files, &why), &why));
    /* The import that has the lock may create the collection, so this comes first. */
    in->numbering_lock = takes_free_numbers(in) ? numbering_lock_take(in->cli) : -1;
    progress_begin(&in->progress, in->cli->clock);
    CLI_TRY(cli_report(target_open(&in->target, in->cli, &why), &why));
    for (size_t i = 0; i < in->files.len; i++) {
        CLI_TRY(in->files.list[i].format == TRANSFER_UNKNOWN ? refuse_format(in, &in->files.list[i])
                                                             : CLI_OK);
    }
    CLI_TRY(cli_report(plan(in, &why), &why));
    if (config_bool(in->cli->options, "dry-run")) {
        transfer_say("nothing is written%s",
                     in->target.existed ? "" : "; the collection would be new");
        return CLI_OK;
    }
    CLI_TRY(target_create(&in->target));
    const enum shoal_err rc = import_all(in, &why);
    if (rc != SHOAL_OK) {
        progress_erase();
        (void)cli_report(rc, &why);
        print_counts(in);
        print_how_to_go_on(in);
        return CLI_FAILED;
    }
    print_counts(in);
    return in->held.incomplete == 0 || config_bool(in->cli->options, "force")
               ? CLI_OK
               : cli_fail("documents that lack passages are left out. Export again while nobody "
                          "writes them, or take them as they are with --force");
}

static int run_import(struct cli *cli)
{
    struct import in = { .cli = cli,
                         .listing = arena_make(SCRATCH_BYTES_MAX),
                         .numbering_lock = -1,
                         .skip = config_u64(cli->options, "skip"),
                         .maker = { .scratch = arena_make(SCRATCH_BYTES_MAX),
                                    .payload = buf_make(TRANSFER_LINE_MAX) } };
    shoal_read_latest(cli->db, true); /* The counts must see what was written just before. */
    batch_init(&in.batch, cli, &in.target.description);
    const int code = run(&in);
    for (size_t i = 0; i < in.files.len; i++) {
        close_file(&in.files.list[i]);
    }
    input_close(&in.ids);
    held_documents_release(&in.held);
    batch_release(&in.batch);
    seen_ids_release(&in.seen);
    buf_release(&in.maker.payload);
    arena_release(&in.maker.scratch);
    target_release(&in.target);
    arena_release(&in.listing);
    if (in.numbering_lock >= 0) {
        (void)close(in.numbering_lock);
    }
    return code;
}

static const struct cli_form forms[] = {
    { "import NAME [FILE...]",
      "stores the rows of JSON, CSV, Parquet, .npy or .fvecs files, of folders or of standard "
      "input as points; creates the collection if it does not exist",
      .run = run_import },
    { 0 },
};

const struct cli_command cli_import_command = {
    .name = "import",
    .forms = { forms },
    .usage = "import NAME [FILE...]",
    .name_at = 1,
};
