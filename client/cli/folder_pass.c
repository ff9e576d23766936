/* Passes over a folder: each brings the index up to date with the words of the files. A thread, the
 * finisher, then does what they have postponed. */
#include "client/cli/cli.h"
#include "client/cli/folder_borrow.h"
#include "client/cli/folder_private.h"
#include "client/cli/folder_stamps.h"
#include "client/cli/progress.h"
#include "client/cli/terminal.h"
#include "client/handle.h"
#include "client/ingest/collection_store.h"
#include "slm/hub/pull.h"
#include "sync/ingest.h"

#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#define INGEST_TIMEOUT_MS 3600000
#define PASS_LOOK_NS UINT64_C(50000000)
#define NS_PER_S UINT64_C(1000000000)
/* A pass runs so long before it yields to a newer one, and postponed work before it looks anew. */
#define PASS_LEAST_NS (2 * NS_PER_S)
#define FINISH_NS (10 * NS_PER_S)
/* For so long after a change, questions wait for an index that will be complete by then. */
#define PATIENCE_NS (15 * NS_PER_S)
#define SCAN_SECONDS 2.0
#define ORIGINAL_SECONDS 0.005
/* A folder may have thousands of photos. */
#define LEFT_OUT_NAMED 3
#define NOTES_BYTES_MAX (64U << 10)
/* The user of a folder need not hear of its collection. */
#define CREATED_NOTE "created the collection " FOLDER_COLLECTION

/* --- a pass ----------------------------------------------------------------------------------- */

struct folder_pass {
    struct folder *folder;
    const struct folder_listener *listener;
    bool is_finishing; /* It is the finisher's, and shows no progress. */
    uint64_t yield_ns; /* It does not yield before this time. */
    uint64_t passes;   /* of the folder, when it began */
    struct shoal *db;
    struct collection_store to;
    struct ingest_paths what;
    struct ingest in;
    struct folder_stamps stamps;
    struct progress progress;
    bool is_reading; /* Some file has changed. */
    bool has_stored;
    struct buf held; /* notes on what is ignored, with terminators; told if a file has changed */
    uint64_t left_out;
};

/* The index may lie inside the folder, and must not become a part of itself. */
static enum shoal_err mark_index(const struct folder *f, struct errbuf *why)
{
    const struct disk *disk = disk_real();
    char path[DISK_PATH_MAX];
    char note[PATH_MAX + DISK_PATH_MAX + 64];
    const enum shoal_err rc = disk_join(path, sizeof(path), f->index_dir, ".shoalignore");
    if (rc != SHOAL_OK || access(path, F_OK) == 0) {
        return rc;
    }
    (void)snprintf(note, sizeof(note), "the index of %s is kept in %s", f->path, f->index_dir);
    cli_note(note);
    return disk->write_whole(disk->arg, path, "*\n", 2, why);
}

static bool is_canceled(const struct folder_listener *l)
{
    return l->is_canceled != NULL && l->is_canceled(l->arg);
}

static void tell_of_file(const char *path, const char *text, size_t len)
{
    char line[PATH_MAX + 1024];
    (void)snprintf(line, sizeof(line), "%s%s%.*s", path == NULL ? "" : path,
                   path == NULL ? "" : ": ", (int)len, text);
    cli_note(line);
}

static void show_progress(struct folder_pass *p, const struct ingest_event *e)
{
    if (!p->is_reading) {
        p->is_reading = true;
        for (size_t at = 0; at < p->held.len; at += strlen(p->held.data + at) + 1) {
            cli_note(p->held.data + at);
        }
        progress_begin(&p->progress, p->folder->clock);
    }
    if (!p->has_stored && e->so_far.stored > 0 && p->listener->on_stored != NULL) {
        p->has_stored = true;
        p->listener->on_stored(p->listener->arg);
    }
    char left[PROGRESS_LEFT_MAX] = "";
    if (e->text_done > 0 && e->text_left > 0) {
        progress_print_left(left, progress_seconds(&p->progress) * (double)e->text_left /
                                      (double)e->text_done);
    }
    progress_show(&p->progress, e->text_done, e->text_done + e->text_left, false,
                  "%" PRIu64 " of %" PRIu64 " file%s read%s", e->files_done, e->files_total,
                  plural((double)e->files_total), left);
}

static bool on_event(void *arg, const struct ingest_event *e)
{
    struct folder_pass *p = arg;
    if (e->kind == INGEST_PROGRESS && p->is_finishing) {
        p->is_reading = true;
    } else if (e->kind == INGEST_PROGRESS) {
        show_progress(p, e);
    } else if (e->kind == INGEST_NOTE && !p->is_reading) {
        (void)buf_append(&p->held, e->text, strlen(e->text) + 1);
    } else if (e->kind == INGEST_NOTE && strcmp(e->text, CREATED_NOTE) == 0) {
        return true;
    } else if (e->kind == INGEST_NOTE && e->path == NULL &&
               strstr(e->text, PULL_UNDER_WAY) != NULL) {
        progress_show(&p->progress, 0, 0, false, "%s", e->text);
    } else if (e->kind == INGEST_NOTE || e->kind == INGEST_FAILED) {
        tell_of_file(e->path, e->text, strlen(e->text));
    } else if (e->kind == INGEST_LEFT_OUT && p->left_out++ < LEFT_OUT_NAMED) {
        tell_of_file(e->path, e->text, strcspn(e->text, ";"));
    }
    return !is_canceled(p->listener);
}

static void tell_sums(const struct ingest_sums *sums)
{
    const struct {
        uint64_t n;
        const char *what;
    } parts[] = { { sums->stored, "read" },
                  { sums->removed, "removed" },
                  { sums->empty, "without text" },
                  { sums->left_out, "of other kinds left out" },
                  { sums->failed, "failed" } };
    char line[256] = "";
    size_t len = 0;
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
        const char *noun = parts[i].n == 1 ? " file" : " files";
        if (parts[i].n > 0) {
            len += (size_t)snprintf(line + len, sizeof(line) - len, "%s%" PRIu64 "%s %s",
                                    len == 0 ? "" : ", ", parts[i].n, len == 0 ? noun : "",
                                    parts[i].what);
        }
    }
    if (len > 0) {
        cli_note(line);
    }
}

static bool yields(void *arg)
{
    const struct folder_pass *p = arg;
    return clock_mono_ns(p->folder->clock) >= p->yield_ns && p->listener->is_outdated != NULL &&
           p->listener->is_outdated(p->listener->arg);
}

static void on_current(void *arg)
{
    const struct folder_pass *p = arg;
    if (p->listener->on_current != NULL) {
        p->listener->on_current(p->listener->arg);
    }
}

static enum shoal_err try_turn(struct folder *f, enum folder_turn turn, struct errbuf *why)
{
    mutex_lock(&f->mutex);
    const enum shoal_err rc = turn == FOLDER_PASS && f->is_in_pass
                                  ? SHOAL_EBUSY
                                  : folder_server_take_turn(&f->server, turn, why);
    f->is_in_pass = f->is_in_pass || (rc == SHOAL_OK && turn == FOLDER_PASS);
    mutex_unlock(&f->mutex);
    return rc;
}

static enum shoal_err await_turn(const struct folder_pass *p, enum folder_turn turn,
                                 struct errbuf *why)
{
    struct folder *f = p->folder;
    struct progress progress;
    enum shoal_err rc;
    progress_begin(&progress, f->clock);
    while ((rc = try_turn(f, turn, why)) == SHOAL_EBUSY) {
        if (is_canceled(p->listener)) {
            return SHOAL_ECANCELED;
        }
        if (!p->is_finishing) {
            progress_show(&progress, 0, 0, false, "%s", "another command is reading the folder");
        }
        clock_pause_until(f->clock, clock_mono_ns(f->clock) + PASS_LOOK_NS);
    }
    return rc;
}

static void end_pass_turn(struct folder *f)
{
    mutex_lock(&f->mutex);
    folder_server_end_turn(&f->server, FOLDER_PASS);
    f->is_in_pass = false;
    mutex_unlock(&f->mutex);
}

static struct folder_rest count_rest(const struct ingest_files *files)
{
    struct folder_rest rest = { 0, 0 };
    for (size_t i = 0; i < files->len; i++) {
        rest.scans += files_awaits_ocr(&files->list[i]);
        rest.originals += files->list[i].needs_original;
    }
    return rest;
}

static enum shoal_err store_words(struct folder_pass *p, struct errbuf *why)
{
    struct folder *f = p->folder;
    struct document_store *store = &p->to.store;
    bool has_collection = false;
    enum shoal_err rc = folder_stamps_init(&p->stamps, f->index_dir, p->in.ocr, f->clock);
    rc = rc == SHOAL_OK ? store->find(store, &has_collection, why) : rc;
    if (rc == SHOAL_OK && has_collection) {
        folder_stamps_load(&p->stamps, &p->in.before);
    }
    rc = rc == SHOAL_OK ? ingest_compare(&p->in, why) : rc;
    rc = rc == SHOAL_OK ? folder_borrow_end(p->db, why) : rc; /* that of a pass which was killed */
    if (rc != SHOAL_OK) {
        return rc;
    }
    store->reuse_from = folder_borrow(&f->server, p->db, &p->in.files) ? FOLDER_BORROWED : NULL;
    p->yield_ns = clock_mono_ns(f->clock) + PASS_LEAST_NS;
    rc = ingest_store(&p->in, why);
    rc = rc == SHOAL_OK && store->reuse_from != NULL ? folder_borrow_end(p->db, why) : rc;
    store->reuse_from = NULL;
    const struct ingest_sums sums = report_sums(&p->in.report);
    if (rc == SHOAL_OK && (p->is_reading || sums.unchanged + sums.removed > 0)) {
        rc = folder_stamps_save(&p->stamps, &p->in.files, why);
    }
    if (rc != SHOAL_OK || has_collection || sums.stored > 0 || p->in.has_yielded) {
        return rc;
    }
    if (count_rest(&p->in.files).scans > 0) { /* Questions need a collection meanwhile. */
        rc = store->create(store, why);
        return rc == SHOAL_EEXISTS ? SHOAL_OK : rc;
    }
    return err_set(why, SHOAL_ENOTFOUND, "%s has no %stext that can be read", f->path,
                   p->in.files.folders_len > 0 ? "file with " : "");
}

/* The caller has set the first three members, and calls end_pass() whatever the outcome. */
static enum shoal_err run_pass(struct folder_pass *p, struct errbuf *why)
{
    struct folder *f = p->folder;
    p->what = (struct ingest_paths){ .paths = &f->name,
                                     .paths_len = 1,
                                     .sync = true,
                                     .mirror = true,
                                     .keep_originals = true, /* for the console's pages */
                                     .include = config_string(f->options, "include"),
                                     .exclude = config_string(f->options, "exclude") };
    buf_init(&p->held, NOTES_BYTES_MAX);
    ingest_init(&p->in, &p->to.store, &p->what, on_event, p);
    p->in.ocr = config_string(f->options, "ocr");
    p->in.postpones = true;
    p->in.yields = yields;
    p->in.on_current = on_current;
    p->in.files.on_folder = p->listener->on_folder;
    p->in.files.on_folder_arg = p->listener->arg;
    enum shoal_err rc = folder_connect(f, INGEST_TIMEOUT_MS, &p->db, NULL, why);
    rc = rc == SHOAL_OK ? await_turn(p, FOLDER_PASS, why) : rc;
    if (rc != SHOAL_OK) {
        return rc;
    }
    p->to = collection_store_of(p->db, FOLDER_COLLECTION, NULL, 1);
    p->to.store.defers = true;
    rc = mark_index(f, why);
    rc = rc == SHOAL_OK ? store_words(p, why) : rc;
    mutex_lock(&f->mutex);
    f->rest = rc == SHOAL_OK ? count_rest(&p->in.files) : f->rest;
    f->passes += !p->is_finishing;
    p->passes = f->passes;
    if (!p->is_finishing && (p->is_reading || f->patient_until_ns == 0)) {
        f->patient_until_ns = clock_mono_ns(f->clock) + PATIENCE_NS;
    }
    cond_broadcast(&f->changed);
    mutex_unlock(&f->mutex);
    end_pass_turn(f);
    return rc;
}

static void end_pass(struct folder_pass *p)
{
    ingest_release(&p->in);
    buf_release(&p->held);
    shoal_close(p->db);
}

/* --- the finisher ----------------------------------------------------------------------------- */

static bool is_closing(void *arg)
{
    struct folder *f = arg;
    mutex_lock(&f->mutex);
    const bool is_so = f->is_closing;
    mutex_unlock(&f->mutex);
    return is_so;
}

/* A newer pass may have found that a file which waits is gone or ignored. */
static bool finish_yields(void *arg)
{
    const struct folder_pass *p = arg;
    mutex_lock(&p->folder->mutex);
    const bool is_outdated = p->passes != p->folder->passes;
    mutex_unlock(&p->folder->mutex);
    return is_outdated || clock_mono_ns(p->folder->clock) >= p->yield_ns;
}

/* Makes a pass, and does some of what is postponed. It holds no pass up meanwhile. Stamps that are
 * older than those of such a pass do no harm, since each holds for one state of its file. */
static enum shoal_err finish_some(struct folder_pass *p, struct errbuf *why)
{
    enum shoal_err rc = run_pass(p, why);
    const struct folder_rest before = count_rest(&p->in.files);
    if (rc != SHOAL_OK || before.scans + before.originals == 0) {
        return rc;
    }
    p->in.yields = finish_yields;
    p->yield_ns = clock_mono_ns(p->folder->clock) + FINISH_NS;
    rc = ingest_finish(&p->in, why);
    if (rc != SHOAL_OK && rc != SHOAL_ECANCELED) {
        return rc;
    }
    const enum shoal_err turn = await_turn(p, FOLDER_PASS, why);
    if (turn != SHOAL_OK) {
        return turn;
    }
    const enum shoal_err saved = folder_stamps_save(&p->stamps, &p->in.files, why);
    end_pass_turn(p->folder);
    return rc != SHOAL_OK ? rc : saved;
}

static void run_finisher(void *arg)
{
    struct folder *f = arg;
    const struct folder_listener listener = { .is_canceled = is_closing, .arg = f };
    mutex_lock(&f->mutex);
    while (!f->is_closing) {
        if (f->rest.scans + f->rest.originals == 0) {
            cond_wait(&f->changed, &f->mutex);
            continue;
        }
        mutex_unlock(&f->mutex);
        struct folder_pass p = { .folder = f, .listener = &listener, .is_finishing = true };
        struct errbuf why = { 0 };
        bool has_failed = false;
        enum shoal_err rc = await_turn(&p, FOLDER_FINISH, &why);
        if (rc == SHOAL_OK) {
            rc = finish_some(&p, &why);
            for (size_t i = 0; i < p.in.files.len; i++) {
                has_failed |= p.in.files.list[i].is_refused && !p.in.files.list[i].is_settled;
            }
            end_pass(&p);
            folder_server_end_turn(&f->server, FOLDER_FINISH);
        }
        if (rc != SHOAL_OK && rc != SHOAL_ECANCELED) {
            cli_note(err_why(&why, rc));
        }
        mutex_lock(&f->mutex);
        if (rc != SHOAL_OK || has_failed) { /* The next pass brings another try. */
            f->rest = (struct folder_rest){ 0, 0 };
        }
    }
    mutex_unlock(&f->mutex);
}

enum shoal_err folder_sync(struct folder *f, const struct folder_listener *listener,
                           struct errbuf *why)
{
    struct folder_pass p = { .folder = f, .listener = listener };
    enum shoal_err rc = run_pass(&p, why);
    const struct ingest_sums sums = report_sums(&p.in.report);
    const struct folder_rest rest = count_rest(&p.in.files);
    progress_erase();
    tell_sums(&sums);
    if (rc == SHOAL_OK && rest.scans + rest.originals > 0 && !f->finisher.started) {
        rc = thread_start(&f->finisher, "finisher", run_finisher, f, why);
    }
    end_pass(&p);
    return rc;
}

/* --- waiting ---------------------------------------------------------------------------------- */

struct folder_status {
    struct folder_rest rest;
    uint64_t pending, passages;
    double seconds; /* an estimate of all that is left */
    bool is_patient;
    char problem[ERRBUF_TEXT_MAX];
};

static enum shoal_err get_status(struct folder *f, struct shoal *db, struct folder_status *out,
                                 struct errbuf *why)
{
    static const struct buf none;
    struct json_doc *doc = NULL;
    struct json_value v;
    mutex_lock(&f->mutex); /* A scan that is done has left its passages to the server before. */
    *out = (struct folder_status){ .rest = f->rest };
    const uint64_t until_ns = f->patient_until_ns;
    mutex_unlock(&f->mutex);
    const enum shoal_err rc = handle__call_path(
        db, "GET", "/v1/collections/" FOLDER_COLLECTION "/backlog", &none, &doc, &v, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    out->pending = json_u64_or(v, "pending", 0);
    out->passages = json_u64_or(v, "passages", 0);
    out->seconds = json_f64_or(v, "seconds_left", 0) + (SCAN_SECONDS * (double)out->rest.scans) +
                   (ORIGINAL_SECONDS * (double)out->rest.originals);
    const bool is_stuck = json_copy_string(v, "problem", out->problem, sizeof(out->problem));
    out->is_patient = config_bool(f->options, "wait") ||
                      (!is_stuck &&
                       clock_mono_ns(f->clock) + (uint64_t)(out->seconds * 1e9) < until_ns);
    json_free(doc);
    return SHOAL_OK;
}

enum shoal_err folder_await(struct folder *f, const struct folder_listener *listener, bool quiet,
                            struct errbuf *why)
{
    struct shoal *db = NULL;
    struct folder_status s;
    struct progress progress;
    char text[ERRBUF_TEXT_MAX];
    progress_begin(&progress, f->clock);
    enum shoal_err rc = folder_connect(f, INGEST_TIMEOUT_MS, &db, NULL, why);
    while (rc == SHOAL_OK && (rc = get_status(f, db, &s, why)) == SHOAL_OK &&
           s.pending + s.rest.scans + s.rest.originals > 0) {
        char left[PROGRESS_LEFT_MAX] = "";
        if (s.seconds >= 1) {
            progress_print_left(left, s.seconds);
        }
        (void)snprintf(
            text, sizeof(text),
            "%" PRIu64 " passage%s to embed, %zu scan%s to read, %zu original%s to keep%s",
            s.pending, plural((double)s.pending), s.rest.scans, plural((double)s.rest.scans),
            s.rest.originals, plural((double)s.rest.originals), left);
        if (!s.is_patient && !(listener->needs_originals && s.rest.originals > 0)) {
            if (!quiet) {
                tell_of_file("with --wait, or while `shoal ui` runs, the index is completed", text,
                             strlen(text));
            }
            break;
        }
        if (!quiet) {
            progress_show(&progress, s.passages - s.pending, s.passages, false, "%s%s%s", text,
                          s.problem[0] != '\0' ? ": " : "", s.problem);
        }
        clock_pause_until(f->clock, clock_mono_ns(f->clock) + PASS_LOOK_NS);
        rc = is_canceled(listener) ? SHOAL_ECANCELED : SHOAL_OK;
    }
    progress_erase();
    shoal_close(db);
    return rc;
}
