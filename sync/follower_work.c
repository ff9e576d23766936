/* The workers of a follower. In a round, one takes files from its queue, reads and sends them,
 * and writes into the tree what has become of each. */
#include "base/err_cause.h"
#include "sync/follower_private.h"

#include "base/mem.h"
#include "base/scope.h"
#include "sync/read.h"
#include "text/secret.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#define ROUND_FILES 4096       /* The sender's pipeline runs empty at the end of each round. */
#define ROUND_FILES_SHARED 256 /* One request asks who has their ids. */
#define ROUND_BYTES (32U << 20)
#define ROUND_MS 3000 /* Progress is counted when a round ends. */
#define DAY_S 86400

enum tree_queue follower__need(const struct follower *f, const struct tree_entry *e)
{
    if (e->stamp.outcome == STAMP_SECRET) {
        return e->has_document ? QUEUE_LEAVING : QUEUE_NONE;
    }
    if (e->stamp.version == 0 || e->stamp.outcome != STAMP_TEXT) {
        return e->stamp.outcome == STAMP_SCAN ? QUEUE_SCANS : QUEUE_NONE;
    }
    if (!e->has_document || e->is_outdated || e->stamp.hash == 0 ||
        e->stamp.hash != e->stored_hash) {
        return QUEUE_BULK;
    }
    return f->config.keep_originals && !e->has_original && e->bytes <= STORE_ORIGINAL_BYTES_MAX
               ? QUEUE_ORIGINALS
               : QUEUE_NONE;
}

/* --- one file --------------------------------------------------------------------------------- */

/* A folder on the way may have become a link since it was listed, so each step is checked. */
static int open_without_links(char *path, int flags)
{
    int fd = open("/", O_PATH | O_CLOEXEC);
    for (char *rest = path + 1; rest != NULL && fd >= 0;) {
        const char *name = strsep(&rest, "/");
        const int dir = fd;
        fd = openat(dir, name, O_NOFOLLOW | (rest == NULL ? flags : O_PATH | O_CLOEXEC));
        const int error = errno;
        (void)close(dir);
        errno = error;
    }
    return fd;
}

int follower__open(const struct follower *f, const struct follower_root *root, const char *id)
{
    const int flags = O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK;
    char path[PATH_MAX];
    struct stat st;
    if (root->copy != NULL) {
        return fcntl(fileno(root->copy), F_DUPFD_CLOEXEC, 0);
    }
    follower__path(root, id, path);
    const int fd = f->config.follows_links ? open(path, flags) : open_without_links(path, flags);
    if (fd >= 0 && fstat(fd, &st) == 0 && !S_ISREG(st.st_mode)) {
        (void)close(fd);
        errno = ENOENT;
        return -1;
    }
    if (fd < 0 && (errno == ELOOP || errno == ENOTDIR)) {
        errno = ENOENT;
    }
    return fd;
}

static uint64_t bytes_max(const struct follower *f)
{
    return f->config.file_bytes_max == 0 ? UINT64_MAX : f->config.file_bytes_max;
}

/* Gives what secret_in_bytes() says of an open file. */
static enum shoal_err find_secret(int fd, const char **out, struct errbuf *why)
{
    SCOPED(mem_free) char *bytes = mem_alloc(SECRET_BYTES_MAX + 1);
    TRY_ALLOC(bytes);
    const ssize_t len = pread(fd, bytes, SECRET_BYTES_MAX + 1, 0);
    if (len < 0) {
        return err_errno(why, errno, "cannot read it");
    }
    *out = secret_in_bytes(slice_make(bytes, (size_t)len));
    return SHOAL_OK;
}

/* Locked. */
static void leave_secret_out(struct follower *f, struct tree_entry *e, const char *secret)
{
    char text[PATH_MAX + 256];
    (void)snprintf(text, sizeof(text), "left out as a file of secrets: %s holds %s" LEFT_OUT_REMEDY,
                   e->given != NULL ? e->given : e->id, secret);
    e->stamp.outcome = STAMP_SECRET;
    tree_set_left_out(&f->tree, e, BY_SECRET);
    (void)tree_set_failure(&f->tree, e, NULL);
    if (f->config.pass != NULL) {
        follower__tell(
            f, (struct ingest_event){ .kind = INGEST_NOTE, .text = text, .note = NOTE_IGNORED });
    } else {
        follower__note(f, INGEST_NOTE, "", text);
    }
}

void follower__examine(struct follower *f, struct tree_entry *e)
{
    char hash[17];
    const char *secret = NULL;
    mutex_unlock(&f->mutex);
    const int fd = follower__open(f, e->root, e->id);
    const bool is_read = fd >= 0 && read_hash(fd, hash, &f->report, NULL) == SHOAL_OK &&
                         (e->is_named || find_secret(fd, &secret, NULL) == SHOAL_OK);
    (void)close(fd);
    mutex_lock(&f->mutex);
    e->stamp.hash = is_read ? strtoull(hash, NULL, 16) : 0;
    if (secret != NULL && e->stamp.outcome != STAMP_SECRET) {
        leave_secret_out(f, e, secret);
    }
}

/* Not SHOAL_OK: the file is neither opened nor fetched. */
static enum shoal_err admit(const struct follower *f, const struct follower_job *job,
                            struct errbuf *why)
{
    if (f->config.origin != NULL && follower__is_skipped(f, job->file->name)) {
        return err_set(why, SHOAL_EUNSUPPORTED,
                       "no text is read from files with this ending, so it is not fetched");
    }
    if (job->is_foreign) {
        return err_set(why, SHOAL_EEXISTS, "a document from elsewhere has this id");
    }
    if (job->file->bytes > bytes_max(f)) {
        return err_set(why, SHOAL_ETOOBIG, "it has more than the limit of %" PRIu64 " bytes",
                       bytes_max(f));
    }
    return SHOAL_OK;
}

/* The caller closes the file, also after an error. */
static enum shoal_err open_job(struct follower_worker *w, struct follower_job *job,
                               struct errbuf *why)
{
    const struct follower *f = w->follower;
    const bool is_local = f->config.origin == NULL;
    struct ingest_file *file = job->file;
    struct stat st;
    file->fd = is_local ? follower__open(f, job->root, file->path) : -1;
    TRY(is_local ? SHOAL_OK
                 : follower__fetch(f, follower__below(job->root, file->path), bytes_max(f),
                                   &file->fd, why));
    if (file->fd < 0 || fstat(file->fd, &st) != 0) {
        return err_errno(why, errno, "cannot read it");
    }
    file->changed_ns = files_changed_ns(&st);
    file->bytes = (uint64_t)st.st_size;
    TRY(job->is_named ? SHOAL_OK : find_secret(file->fd, &job->secret, why));
    return is_local && (file->hash[0] == '\0' || files_version(&st) != job->version)
               ? read_hash(file->fd, file->hash, &w->report, why)
               : SHOAL_OK;
}

/* This and the next four return false if nothing can be stored any more. */
static bool send_as(struct follower_worker *w, struct ingest_file *file, enum send_kind kind,
                    bool with_ocr)
{
    const struct follower_config *c = &w->follower->config;
    const bool is_in_bulk = kind == SEND_TEXT && !with_ocr && w->postpones_originals &&
                            file->bytes <= STORE_ORIGINAL_BYTES_MAX;
    const bool keeps = c->keep_originals && kind != SEND_DRAFT;
    const struct read_options options = { .ocr = kind == SEND_DRAFT ? EXTRACT_OCR_OFF : c->ocr,
                                          .encoding = c->encoding,
                                          .keep_originals = keeps && !is_in_bulk,
                                          .kind = kind,
                                          .session = &w->session };
    file->needs_original = keeps && is_in_bulk;
    w->session.stops_at_scan = !with_ocr;
    return !report_is_canceled(&w->report) && read_and_send(w->sender, file, options);
}

/* Asking for a copy must not be what makes the collection. */
static bool copy_scan(struct follower_worker *w, struct ingest_file *file)
{
    return sender_flush(w->sender) &&
           (!w->sender->has_collection || send_as(w, file, SEND_COPY, false));
}

/* A pass comes to its scans in the same round, so it stores no draft of them. */
static bool store_words(struct follower_worker *w, struct ingest_file *file)
{
    if (!send_as(w, file, SEND_TEXT, false)) {
        return false;
    }
    if (!file->needs_ocr || w->follower->config.pass != NULL) {
        return true;
    }
    return copy_scan(w, file) &&
           (!files_awaits_ocr(file) || (file->was_stored && !file->is_edited) ||
            send_as(w, file, SEND_DRAFT, false));
}

static bool store_file(struct follower_worker *w, struct follower_job *job)
{
    struct ingest_file *file = job->file;
    if (job->secret != NULL) {
        sender_skip(w->sender, file);
        return true;
    }
    if (files_awaits_ocr(file)) {
        return copy_scan(w, file) && (!files_awaits_ocr(file) || send_as(w, file, SEND_TEXT, true));
    }
    if (file->needs_original) {
        return send_as(w, file, SEND_ORIGINAL, false);
    }
    file->is_edited = strtoull(file->hash, NULL, 16) != job->stored_hash;
    if (file->was_stored && !file->is_edited && !job->is_outdated) {
        job->state = JOB_UNCHANGED;
        report_unchanged(&w->report);
        sender_skip(w->sender, file);
        return true;
    }
    return store_words(w, file);
}

static bool run_job(struct follower_worker *w, struct follower_job *job)
{
    const struct follower *f = w->follower;
    struct ingest_file *file = job->file;
    struct errbuf why = { 0 };
    file->fd = -1;
    job->state = JOB_TRIED;
    const enum shoal_err admitted = admit(f, job, &why);
    const enum shoal_err rc = admitted == SHOAL_OK ? open_job(w, job, &why) : admitted;
    const bool goes_on = rc != SHOAL_OK || store_file(w, job);
    (void)close(file->fd);
    if (rc == SHOAL_OK || f->is_stopped) {
        return goes_on;
    }
    if (rc == SHOAL_ENOTFOUND && f->config.origin == NULL && f->config.pass == NULL) {
        job->state = JOB_VANISHED;
    } else if (admitted == SHOAL_EUNSUPPORTED) {
        report_left_out(&w->report, file->path, why.text);
    } else {
        file->is_settled = rc == SHOAL_ETOOBIG;
        report_failed(&w->report, file->path, err_why(&why, rc));
    }
    sender_skip(w->sender, file);
    return true;
}

/* --- taking and settling; all of it is locked ------------------------------------------------- */

static void release_file(struct ingest_file *file)
{
    mem_free(file->path);
    mem_free(file->address);
    mem_free(file->id);
    mem_free(file->moved_from);
}

static bool take_job(struct follower_worker *w, struct tree_entry *e)
{
    struct follower *f = w->follower;
    struct ingest_file *file = &w->files[w->len];
    file->path = mem_strdup(e->id);
    file->name = e->given != NULL ? e->given : file->path;
    file->id = follower__document(f, e);
    const bool has_address = e->root->copy == NULL && !f->config.is_anonymous;
    file->address = has_address ? follower__source(f, e) : NULL;
    file->set = follower__set(f);
    file->moved_from = e->moved_from == NULL ? NULL : mem_strdup(e->moved_from);
    file->readers = f->config.pass == NULL ? NULL : f->config.pass->readers;
    /* A stored document has got them already, and keeps its other fields. */
    file->metadata = f->config.pass == NULL || e->has_document ? NULL : f->config.pass->metadata;
    if (file->path == NULL || file->id == NULL || (file->address == NULL && has_address) ||
        (file->moved_from == NULL && e->moved_from != NULL)) {
        release_file(file);
        return false;
    }
    file->bytes = e->bytes;
    file->modified_s = e->modified_s;
    file->is_named = strcmp(e->id, e->root->name) == 0;
    file->was_stored = e->has_document;
    file->may_be_empty = e->has_document || file->moved_from != NULL || file->readers != NULL;
    file->needs_ocr = w->queue == QUEUE_SCANS;
    file->is_settled = file->needs_original = w->queue == QUEUE_ORIGINALS;
    if (e->stamp.hash != 0) {
        (void)snprintf(file->hash, sizeof(file->hash), "%016" PRIx64, e->stamp.hash);
    }
    assert(e->job == NULL);
    e->job = &w->jobs[w->len++];
    *e->job = (struct follower_job){ .entry = e,
                                     .file = file,
                                     .root = e->root,
                                     .version = e->stamp.version,
                                     .stored_hash = e->stored_hash,
                                     .is_urgent = w->queue == QUEUE_URGENT,
                                     .is_outdated = e->is_outdated,
                                     .is_named = e->is_named,
                                     .is_foreign = e->is_id_taken };
    w->bytes += e->bytes;
    tree_enqueue(&f->tree, e, QUEUE_NONE);
    return true;
}

static enum shoal_err take_round(struct follower_worker *w)
{
    const struct follower *f = w->follower;
    const bool is_local = f->config.origin == NULL;
    const bool is_pass = f->config.pass != NULL; /* Its progress counts all files. */
    const size_t most = is_local && f->config.owns_collection ? ROUND_FILES : ROUND_FILES_SHARED;
    const size_t queued = w->queue == QUEUE_SCANS ? 1 : f->tree.queues[w->queue].len;
    const size_t len = queued < most || is_pass ? queued : most;
    /* Originals of many files are postponed, unless that means to fetch them twice. */
    w->postpones_originals = is_local && !is_pass && queued > FOLLOWER_BRIEF_FILES;
    w->turn = tree_first(&f->tree, w->queue)->turn;
    w->jobs = mem_calloc(len, sizeof(*w->jobs));
    w->files = mem_calloc(len, sizeof(*w->files));
    bool ok = w->jobs != NULL && w->files != NULL;
    while (ok && w->len < len && (w->bytes < ROUND_BYTES || is_pass)) {
        ok = take_job(w, tree_first(&f->tree, w->queue));
    }
    return ok ? SHOAL_OK : SHOAL_ENOMEM;
}

void follower__detach(struct follower *f, struct tree_entry *e)
{
    if (e->job->file->was_sent) {
        tree_set_document(&f->tree, e, true);
        e->is_outdated = true;
        e->stored_s = time(NULL);
    }
    e->loaded = f->turn;
    e->job->entry = NULL;
    e->job = NULL;
}

static void take_outcome(struct follower_worker *w, struct tree_entry *e,
                         const struct follower_job *job)
{
    struct file_tree *t = &w->follower->tree;
    const struct ingest_file *file = job->file;
    if (!job->has_failed) {
        follower__succeed(w->follower, e);
    }
    if (job->state == JOB_VANISHED || strcmp(file->hash, READ_HASH_CHANGING) == 0) {
        e->stamp = (struct file_stamp){ 0 }; /* The next look at it decides. */
        return;
    }
    e->stamp.hash = strtoull(file->hash, NULL, 16);
    if (job->state == JOB_UNCHANGED) {
        return;
    }
    if (job->secret != NULL) {
        leave_secret_out(w->follower, e, job->secret);
    } else if (job->has_failed || job->is_left_out) {
        /* What cannot be read as it is gets another try tomorrow: OCR may be installed by then. */
        const bool is_final = !job->has_failed && w->follower->config.origin != NULL;
        e->stamp.outcome = is_final ? STAMP_NO_TEXT : STAMP_FAILED;
        e->stamp.retry_s = time(NULL) + (file->is_settled ? DAY_S : 0);
    } else if (w->queue == QUEUE_ORIGINALS) {
        e->has_original = true;
        e->is_outdated = false;
    } else if (!file->is_settled) {
        e->stamp.outcome = STAMP_SCAN;
    } else {
        e->stamp.outcome = file->chunks > 0 ? STAMP_TEXT : STAMP_NO_TEXT;
        e->stored_hash = e->stamp.hash;
        e->has_original = !file->needs_original;
        e->is_outdated = e->is_trace = false;
        tree_set_document(t, e, file->chunks > 0 || file->may_be_empty);
        mem_free(TAKE(e->moved_from));
    }
}

/* After an error, only the files whose texts the store has confirmed are done. */
static void settle_round(struct follower_worker *w, bool is_whole)
{
    struct follower *f = w->follower;
    while (w->len > 0) {
        const struct follower_job *job = &w->jobs[--w->len];
        struct tree_entry *e = job->entry;
        const bool is_done = job->state != JOB_WAITING &&
                             (is_whole || (job->file->is_settled && job->file->chunks > 0));
        if (e == NULL) {
            continue;
        }
        follower__detach(f, e);
        if (e->queue != QUEUE_NONE) {
            continue; /* It has changed meanwhile. */
        }
        if (is_done) {
            take_outcome(w, e, job);
            f->files_done += w->queue <= QUEUE_BULK;
            f->bytes_done += w->queue <= QUEUE_BULK ? e->bytes : 0;
        }
        tree_enqueue(&f->tree, e, is_done ? follower__need(f, e) : w->queue);
    }
    w->bytes = 0;
    f->has_new_stamps = true;
}

/* --- rounds ----------------------------------------------------------------------------------- */

/* The store tells its readers how many files are still to come. Nobody reads before an urgent round
 * has ended, so that tells nothing. */
static void set_progress(const struct follower_worker *w, size_t done)
{
    struct follower *f = w->follower;
    struct sender *s = w->sender;
    if (f->config.pass != NULL) {
        return;
    }
    mutex_lock(&f->mutex);
    const uint64_t left = f->tree.queues[QUEUE_BULK].len + f->tree.queues[QUEUE_SCANS].len;
    const bool tells = w->queue == QUEUE_BULK || w->queue == QUEUE_SCANS;
    s->files_done = f->files_done + done;
    s->files_total = tells ? f->files_done + w->len + left : 0;
    mutex_unlock(&f->mutex);
}

static enum shoal_err prepare_round(struct follower_worker *w, struct errbuf *why)
{
    struct follower *f = w->follower;
    struct origin *origin = f->config.origin;
    const char *names[ROUND_FILES];
    size_t len = 0;
    for (size_t i = 0; i < w->len; i++) {
        names[i] = w->jobs[i].file->id;
    }
    const enum shoal_err rc = follower__find_foreign(f, names, w->len, why);
    if (rc != SHOAL_OK || origin == NULL || origin->prefetch == NULL) {
        return rc;
    }
    for (const struct follower_job *job = w->jobs; job < w->jobs + w->len; job++) {
        if (admit(f, job, NULL) == SHOAL_OK) {
            names[len++] = follower__below(job->root, job->file->path);
        }
    }
    origin->prefetch(origin, names, len);
    return SHOAL_OK;
}

static void run_jobs(struct follower_worker *w)
{
    struct follower *f = w->follower;
    const bool is_timed = w->queue != QUEUE_URGENT && f->config.origin == NULL;
    const uint64_t until_ms = is_timed ? clock_mono_ms(clock_real()) + ROUND_MS : UINT64_MAX;
    bool goes_on = true;
    size_t done = 0;
    set_progress(w, 0);
    for (; goes_on && done < w->len && !f->is_stopped && clock_mono_ms(clock_real()) < until_ms;
         done++) {
        goes_on = w->files[done].is_withdrawn || run_job(w, &w->jobs[done]);
    }
    goes_on = sender_flush(w->sender) && goes_on;
    for (size_t i = 0; goes_on && f->config.pass != NULL && i < done && !f->is_stopped; i++) {
        goes_on = !files_awaits_ocr(&w->files[i]) || run_job(w, &w->jobs[i]);
    }
    set_progress(w, done);
}

/* Returns when all has arrived. The sender or the report knows why the jobs have ended early. */
static enum shoal_err run_round(struct follower_worker *w, struct errbuf *why)
{
    const struct follower *f = w->follower;
    w->sender = mem_calloc(1, sizeof(*w->sender));
    if (w->sender == NULL) {
        return SHOAL_ENOMEM;
    }
    enum shoal_err rc = sender_start(w->sender, f->config.store, &w->report, w->files, w->len, why);
    if (rc == SHOAL_OK) {
        w->sender->has_collection = f->config.pass == NULL || f->has_collection;
        w->session = (struct extract_session){ 0 };
        run_jobs(w);
        rc = sender_end(w->sender, why);
        extract_session_release(&w->session);
    }
    mem_free(w->sender);
    return rc == SHOAL_OK && f->is_stopped ? SHOAL_ECANCELED : rc;
}

enum shoal_err follower__round(struct follower_worker *w, struct errbuf *why)
{
    struct follower *f = w->follower;
    struct origin *origin = f->config.origin;
    enum shoal_err rc = take_round(w);
    const size_t len = w->len;
    mutex_unlock(&f->mutex);
    if (rc == SHOAL_OK && f->config.pass == NULL) {
        rc = prepare_round(w, why);
    }
    if (rc == SHOAL_OK) {
        rc = run_round(w, why);
    }
    if (origin != NULL && origin->prefetch != NULL) {
        origin->prefetch(origin, NULL, 0);
    }
    mutex_lock(&f->mutex);
    settle_round(w, rc == SHOAL_OK);
    for (size_t i = 0; i < len; i++) {
        release_file(&w->files[i]);
    }
    mem_free(w->files);
    mem_free(w->jobs);
    return rc;
}

/* Originals and scans wait for the words of new files. */
static bool has_work(struct follower_worker *w)
{
    const struct follower *f = w->follower;
    if (w->queue > QUEUE_BULK) {
        w->queue = f->tree.queues[QUEUE_ORIGINALS].len > 0 ? QUEUE_ORIGINALS : QUEUE_SCANS;
    }
    return f->tree.queues[w->queue].len > 0 &&
           (w->queue <= QUEUE_BULK || follower__waiting(f, QUEUE_BULK) == 0);
}

void follower__work(void *worker)
{
    struct follower_worker *w = worker;
    struct follower *f = w->follower;
    uint64_t retry_ms = 0;
    uint64_t save_ms = w == &f->workers[1] ? 0 : UINT64_MAX; /* One of them saves the stamps. */
    if (w->queue > QUEUE_BULK) {
        thread_lower_priority();
    }
    mutex_lock(&f->mutex);
    while (!f->is_stopped) {
        struct errbuf why = { 0 };
        const uint64_t now_ms = clock_mono_ms(clock_real());
        if (f->has_new_stamps && now_ms >= save_ms) {
            save_ms = now_ms + FOLLOWER_RETRY_MS + f->tree.len; /* A millisecond for each entry. */
            mutex_unlock(&f->mutex);
            follower__save_stamps(f);
            mutex_lock(&f->mutex);
        } else if (now_ms < retry_ms) {
            (void)cond_wait_until(&f->queued, &f->mutex, retry_ms * NS_PER_MS);
        } else if (!has_work(w)) {
            err_clear(&w->problem);
            (void)cond_wait_until(&f->queued, &f->mutex, (now_ms + FOLLOWER_RETRY_MS) * NS_PER_MS);
        } else {
            const enum shoal_err rc = follower__round(w, &why);
            err_clear(&w->problem);
            if (rc != SHOAL_OK) {
                (void)err_repeat(&w->problem, rc, &why);
                retry_ms = clock_mono_ms(clock_real()) + FOLLOWER_RETRY_MS;
                f->wants_load = f->wants_load || rc == SHOAL_ENOTFOUND;
            }
            if (f->tree.queues[QUEUE_LEAVING].len > 0) {
                f->is_awaited = true;
                file_watch_wake(&f->watch);
            }
            follower__publish(f);
            cond_broadcast(&f->queued);
        }
    }
    mutex_unlock(&f->mutex);
}
