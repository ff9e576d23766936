#include "sync/ingest.h"

#include "base/mem.h"
#include "extract/extract.h"
#include "extract/reader.h"
#include "sync/address.h"
#include "sync/read.h"
#include "sync/shard_key.h"

#include <stdio.h>
#include <string.h>

/* Documents of one request. */
#define REMOVE_AT_ONCE 500
#define BODY_MAX (8u << 20)
#define LANGUAGES_BYTES_MAX (64u << 10)
/* So many bytes are stored in a moment, and so are the originals of so many files. */
#define BRIEF_BYTES (1u << 20)
#define BRIEF_FILES 128

/* --- finding -------------------------------------------------------------------------------- */

static enum shoal_err find_files(struct ingest *in)
{
    const enum shoal_err rc = in->selection != NULL
                                  ? SHOAL_OK
                                  : selection_new(in->what->include, in->what->exclude, &in->report,
                                                  &in->selection);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (in->what->mirror) {
        selection_obey_ignore_files(in->selection);
    }
    in->files.selection = in->selection;
    for (size_t i = 0; i < in->what->paths_len; i++) {
        const char *path = in->what->paths[i];
        const bool is_input = in->input_name != NULL && strcmp(path, "-") == 0;
        if (!(is_input ? files_add_input(&in->files, in->input_name)
                       : files_add(&in->files, path))) {
            return SHOAL_ENOMEM;
        }
    }
    files_settle(&in->files);
    selection_report(in->selection);
    return SHOAL_OK;
}

static enum shoal_err find_stored(struct ingest *in, struct errbuf *why)
{
    const enum shoal_err rc = in->store->find(in->store, &in->has_collection, why);
    if (rc != SHOAL_OK || !in->has_collection) {
        return rc;
    }
    return in->what->mirror ? stored_load_all(&in->stored, in->store, &in->files, why)
                            : stored_load(&in->stored, in->store, &in->files, why);
}

/* --- comparing ------------------------------------------------------------------------------ */

/* Whether the id is free for the file: nobody has it, or the file that had it is not there. */
static bool is_free(const struct ingest *in, const char *id)
{
    const struct stored_document *d = stored_by_id(&in->stored, id);
    return d == NULL || d->address[0] == '\0' || stored_is_gone(d);
}

/* Two files may have the same path as given, seen from two folders. */
static bool choose_id(const struct ingest *in, struct ingest_file *file)
{
    const struct stored_document *same = stored_by_address(&in->stored, file->address);
    char *absolute = address_path(slice_from_str(file->address));
    const char *ids[] = { file->path, absolute, file->address };
    size_t i = 0;
    if (same != NULL) {
        file->id = mem_strdup(same->id);
    } else {
        while (i < 2 &&
               (ids[i] == NULL || !json_is_utf8(slice_from_str(ids[i])) || !is_free(in, ids[i]))) {
            i++;
        }
        file->id = mem_strdup(file->copy != NULL ? file->path : ids[i]);
    }
    mem_free(absolute);
    return file->id != NULL;
}

static bool is_read_better(struct ingest *in, const struct stored_document *d)
{
    const char *ocr = extract_ocr(in->ocr);
    if (reader_is_outdated(d->reader, ocr)) {
        return true;
    }
    if (!reader_lacks_language(d->reader) || strcmp(ocr, EXTRACT_OCR_OFF) == 0) {
        return false;
    }
    /* If nobody can tell the languages, reading the file tells what is wrong. */
    in->knows_languages = in->knows_languages ||
                          extract_languages(in->store->clock, &in->languages, NULL) == SHOAL_OK;
    return !in->knows_languages || reader_gains(d->reader, buf_slice(&in->languages));
}

/* Whether nothing is left to do for the file: the collection has it as it is, or it cannot even be
 * compared, which was told. */
static bool is_done(struct ingest *in, struct ingest_file *file)
{
    struct stored_document *d = stored_by_id(&in->stored, file->id);
    if (file->hash[0] == '\0' && !read_hash(file, &in->report)) {
        return true;
    }
    if (d == NULL) {
        return false;
    }
    d->has_file = true;
    file->was_stored = true;
    file->is_edited = strcmp(d->hash, file->hash) != 0;
    if (d->hash[0] == '\0' ||
        (d->address[0] != '\0' && file->copy == NULL && strcmp(d->address, file->address) != 0)) {
        return false;
    }
    const bool lacks_original = in->what->keep_originals && !d->has_original &&
                                file->bytes <= STORE_ORIGINAL_BYTES_MAX;
    if (file->is_edited || (lacks_original && !in->postpones)) {
        return false;
    }
    if (is_read_better(in, d)) {
        report_outdated(&in->report);
        return false;
    }
    file->needs_original = lacks_original;
    report_unchanged(&in->report);
    return true;
}

/* Takes over what the pass before knew of a file that nobody has touched since, and returns whether
 * its words need no reading. A mirror must also still have its document. */
static bool recall(const struct ingest *in, struct ingest_file *file)
{
    const struct ingest_file *before = files_find(&in->before, file->address);
    if (in->what->mirror) {
        file->was_stored = stored_by_address(&in->stored, file->address) != NULL;
    }
    if (before == NULL || before->changed_ns != file->changed_ns || before->bytes != file->bytes ||
        (in->what->mirror && before->was_stored && !file->was_stored)) {
        return false;
    }
    memcpy(file->hash, before->hash, sizeof(file->hash));
    file->is_settled = before->is_settled;
    file->needs_ocr = in->postpones && files_awaits_ocr(before);
    file->needs_original = before->needs_original;
    return !files_is_due(file);
}

/* Marks the files that need no storing, and counts the others. */
static enum shoal_err compare(struct ingest *in, struct errbuf *why)
{
    for (size_t i = 0; i < in->files.len; i++) {
        struct ingest_file *file = &in->files.list[i];
        if (report_is_canceled(&in->report)) {
            return SHOAL_ECANCELED;
        }
        if (!choose_id(in, file)) {
            return SHOAL_ENOMEM;
        }
        if (!recall(in, file)) {
            file->is_settled = is_done(in, file);
        }
        in->due += files_is_due(file);
        in->due_bytes += files_is_due(file) ? file->bytes : 0;
    }
    return in->due > 0 && in->has_collection
               ? stored_load_copied(&in->stored, in->store, &in->files, why)
               : SHOAL_OK;
}

/* --- storing -------------------------------------------------------------------------------- */

/* Each step of it returns false if nothing more is to be stored. */
struct storing {
    struct ingest *in;
    struct sender sender;
    struct extract_session session;
};

static bool send_as(struct storing *s, struct ingest_file *file, enum send_kind kind, bool with_ocr)
{
    const struct ingest *in = s->in;
    const bool is_in_bulk = kind == SEND_TEXT && !with_ocr && in->postpones &&
                            in->due > BRIEF_FILES;
    const bool keeps = in->what->keep_originals && kind != SEND_DRAFT;
    const struct read_options options = { .ocr = kind == SEND_DRAFT ? EXTRACT_OCR_OFF : in->ocr,
                                          .keep_originals = keeps && !is_in_bulk,
                                          .kind = kind,
                                          .session = &s->session };
    file->needs_original = keeps && is_in_bulk;
    s->session.stops_at_scan = !with_ocr;
    return !report_is_canceled(&s->in->report) && read_and_send(&s->sender, file, options);
}

/* Asking for a copy must not be what makes the collection. */
static bool copy_scan(struct storing *s, struct ingest_file *file)
{
    const struct ingest *in = s->in;
    if (!sender_flush(&s->sender)) {
        return false;
    }
    return (!in->has_collection && !s->sender.has_collection && in->store->reuse_from == NULL) ||
           send_as(s, file, SEND_COPY, false);
}

static bool store_words(struct storing *s, struct ingest_file *file)
{
    if (!send_as(s, file, SEND_TEXT, false)) {
        return false;
    }
    if (!file->needs_ocr || !s->in->postpones) {
        return true;
    }
    return copy_scan(s, file) &&
           (!files_awaits_ocr(file) || (file->was_stored && !file->is_edited) ||
            send_as(s, file, SEND_DRAFT, false));
}

static bool yields(struct ingest *in)
{
    in->has_yielded = in->yields != NULL && in->yields(in->report.arg);
    return in->has_yielded;
}

static bool store_postponed(struct storing *s)
{
    struct ingest *in = s->in;
    struct ingest_file *const end = in->files.list + in->files.len;
    bool goes_on = sender_flush(&s->sender);
    for (struct ingest_file *file = in->files.list; goes_on && file < end; file++) {
        if (file->needs_original) {
            goes_on = send_as(s, file, SEND_ORIGINAL, false) && !yields(in);
        }
    }
    for (struct ingest_file *file = in->files.list; goes_on && file < end; file++) {
        if (files_awaits_ocr(file)) {
            goes_on = copy_scan(s, file) &&
                      (!files_awaits_ocr(file) || send_as(s, file, SEND_TEXT, true)) && !yields(in);
        }
    }
    return goes_on;
}

static bool store_due(struct storing *s)
{
    struct ingest *in = s->in;
    struct ingest_file *const end = in->files.list + in->files.len;
    bool goes_on = true;
    for (struct ingest_file *file = in->files.list; goes_on && file < end; file++) {
        goes_on = !file->was_stored || !files_is_due(file) || store_words(s, file);
    }
    if (goes_on && in->on_current != NULL && in->due_bytes > BRIEF_BYTES &&
        sender_flush(&s->sender)) {
        in->on_current(in->report.arg);
    }
    for (struct ingest_file *file = in->files.list; goes_on && file < end; file++) {
        if (!file->was_stored && files_is_due(file)) {
            goes_on = store_words(s, file) && !yields(in);
        }
    }
    return goes_on && (in->postpones || store_postponed(s));
}

static enum shoal_err store(struct ingest *in, bool (*work)(struct storing *s), struct errbuf *why)
{
    struct storing *s = mem_calloc(1, sizeof(*s));
    if (s == NULL) {
        return SHOAL_ENOMEM;
    }
    s->in = in;
    enum shoal_err rc = sender_start(&s->sender, in->store, &in->files, why);
    if (rc == SHOAL_OK) {
        (void)work(s); /* The sender or the report knows why it has ended. */
        rc = sender_end(&s->sender, why);
    }
    extract_session_release(&s->session);
    mem_free(s);
    return rc == SHOAL_OK && report_is_canceled(&in->report) ? SHOAL_ECANCELED : rc;
}

/* --- what is gone --------------------------------------------------------------------------- */

static bool is_gone(const struct stored_document *d)
{
    return !d->has_file && stored_is_gone(d);
}

static bool is_unwanted(const struct ingest *in, const struct stored_document *d)
{
    return in->what->mirror ? !d->has_file && files_find(&in->files, d->address) == NULL
                            : d->is_in_folder && is_gone(d);
}

static enum shoal_err remove_some(struct ingest *in, const char *const *ids, size_t len,
                                  struct errbuf *why)
{
    struct buf body;
    struct json_writer w;
    struct json_doc *doc = NULL;
    struct json_value result;
    if (len == 0) {
        return SHOAL_OK;
    }
    json_begin_body(&w, &body, BODY_MAX);
    json_open_array(&w, "documents");
    for (size_t i = 0; i < len; i++) {
        json_put_str(&w, ids[i]);
    }
    json_end_array(&w);
    shard_key_put(&w, in->store->shard_key);
    json_end_object(&w);
    const enum shoal_err rc = in->store->call(in->store, STORE_DELETE, &body, &doc, &result, why);
    if (rc == SHOAL_OK) {
        report_removed(&in->report, json_u64_or(result, "deleted", 0));
    }
    json_free(doc);
    buf_release(&body);
    return rc;
}

/* Returns how many documents the folder has if it has no file and all of theirs are gone; else 0.
 */
static size_t count_if_emptied(const struct ingest *in, const struct ingest_folder *folder)
{
    size_t len = 0;
    for (size_t i = 0; i < in->files.len; i++) {
        if (address_is_below(slice_from_str(in->files.list[i].address),
                             slice_from_str(folder->address))) {
            return 0;
        }
    }
    for (size_t i = 0; i < in->stored.len; i++) {
        const bool is_below = stored_is_below(&in->stored.list[i], folder);
        if (is_below && !is_gone(&in->stored.list[i])) {
            return 0;
        }
        len += is_below;
    }
    return len;
}

/* A disk that is not mounted looks like a folder whose files were all deleted. */
static void tell_if_emptied(struct ingest *in, const struct ingest_folder *folder)
{
    char text[ERRBUF_TEXT_MAX];
    const size_t len = count_if_emptied(in, folder);
    if (len == 0) {
        return;
    }
    (void)snprintf(text, sizeof(text),
                   "it is empty, so its %zu document%s removed; if its disk is only not mounted, "
                   "ingest it again when it is",
                   len, len == 1 ? " is" : "s are");
    report_note(&in->report, folder->path, text);
}

/* Whether a file that is still to be stored may be this document under another name. One that was
 * edited on its way has another hash, but that is waited for only a moment. */
static bool may_be_reused(const struct ingest *in, const struct stored_document *d)
{
    return in->due > 0 && (d->is_copied || (in->due_bytes <= BRIEF_BYTES && is_gone(d)));
}

static enum shoal_err remove_gone(struct ingest *in, bool spares_reused, struct errbuf *why)
{
    const char *ids[REMOVE_AT_ONCE];
    size_t len = 0;
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; !spares_reused && i < in->files.folders_len; i++) {
        tell_if_emptied(in, &in->files.folders[i]);
    }
    for (size_t i = 0; i < in->stored.len && rc == SHOAL_OK; i++) {
        struct stored_document *d = &in->stored.list[i];
        if (!d->is_removed && is_unwanted(in, d) && !(spares_reused && may_be_reused(in, d))) {
            d->is_removed = true;
            ids[len++] = d->id;
        }
        if (len == REMOVE_AT_ONCE) {
            rc = remove_some(in, ids, len, why);
            len = 0;
        }
    }
    return rc == SHOAL_OK ? remove_some(in, ids, len, why) : rc;
}

/* Of the folders, unless they are removed; and what a new file is a copy of, wherever it was: files
 * are moved, and whole folders renamed. */
static void name_gone(struct ingest *in)
{
    for (size_t i = 0; i < in->stored.len; i++) {
        const struct stored_document *d = &in->stored.list[i];
        const bool counts = d->is_in_folder ? !in->what->sync : d->is_copied;
        if (counts && is_gone(d)) {
            report_gone(&in->report, d->id);
        }
    }
}

/* --- all ------------------------------------------------------------------------------------ */

void ingest_init(struct ingest *in, const struct document_store *store,
                 const struct ingest_paths *what,
                 bool (*event)(void *arg, const struct ingest_event *event), void *arg)
{
    *in = (struct ingest){ .what = what, .store = store };
    report_init(&in->report, event, arg);
    in->files.report = &in->report;
    buf_init(&in->languages, LANGUAGES_BYTES_MAX);
}

void ingest_release(struct ingest *in)
{
    files_release(&in->files);
    files_release(&in->before);
    stored_release(&in->stored);
    selection_free(in->selection);
    report_release(&in->report);
    buf_release(&in->languages);
}

enum shoal_err ingest_compare(struct ingest *in, struct errbuf *why)
{
    in->knows_languages = false;
    in->has_yielded = false;
    in->due = 0;
    in->due_bytes = 0;
    enum shoal_err rc = extract_check_ocr(extract_ocr(in->ocr), why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = find_files(in);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = find_stored(in, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = compare(in, why);
    return rc == SHOAL_OK && in->what->mirror ? remove_gone(in, true, why) : rc;
}

enum shoal_err ingest_store(struct ingest *in, struct errbuf *why)
{
    const enum shoal_err rc = in->due > 0 ? store(in, store_due, why) : SHOAL_OK;
    if (rc != SHOAL_OK || in->has_yielded) {
        return rc;
    }
    if (!in->what->mirror) {
        name_gone(in);
    }
    return in->what->sync ? remove_gone(in, false, why) : SHOAL_OK;
}

enum shoal_err ingest_pass(struct ingest *in, struct errbuf *why)
{
    const enum shoal_err rc = ingest_compare(in, why);
    return rc == SHOAL_OK ? ingest_store(in, why) : rc;
}

enum shoal_err ingest_finish(struct ingest *in, struct errbuf *why)
{
    return store(in, store_postponed, why);
}

void ingest_turn(struct ingest *in)
{
    files_release(&in->before);
    in->before = in->files;
    in->files = (struct ingest_files){ .report = &in->report,
                                       .on_folder = in->before.on_folder,
                                       .on_folder_arg = in->before.on_folder_arg };
    stored_release(&in->stored);
    report_restart(&in->report);
}
