#include "base/encoding.h"
#include "base/err_cause.h"
#include "sync/follower_private.h"

#include "base/disk.h"
#include "base/hash.h"
#include "base/mem.h"

#include <inttypes.h>

#define ROOT_BYTES_MAX 2048 /* With any id it fits into PATH_MAX. */
#define LANGUAGES_BYTES_MAX (64U << 10)

/* --- notes ------------------------------------------------------------------------------------ */

struct ingest_sums follower__sums(struct follower *f)
{
    struct ingest_sums sums = f->sums;
    for (size_t i = 0; i < f->workers_len; i++) {
        const struct ingest_sums more = report_sums(&f->workers[i].report);
        sums.stored += more.stored;
        sums.chunks += more.chunks;
        sums.unchanged += more.unchanged;
        sums.empty += more.empty;
        sums.left_out += more.left_out;
        sums.failed += f->config.pass == NULL ? more.failed : 0;
        sums.warned += more.warned;
        sums.added += more.added;
        sums.replaced += more.replaced;
        sums.same += more.same;
    }
    return sums;
}

/* Locked. */
static void cancel(struct follower *f)
{
    f->is_stopped = true;
    report_cancel(&f->report);
    for (size_t i = 0; i < f->workers_len; i++) {
        report_cancel(&f->workers[i].report);
    }
}

void follower__tell(struct follower *f, struct ingest_event event)
{
    const struct ingest_config *pass = f->config.pass;
    f->sums.failed += event.kind == INGEST_FAILED;
    f->sums.gone += event.kind == INGEST_GONE;
    event.so_far = follower__sums(f);
    if (pass->event != NULL && !pass->event(pass->arg, &event)) {
        cancel(f);
    }
}

/* Locked. An empty id stands for no file. */
static void tell_of_entry(struct follower *f, const char *id, struct ingest_event event)
{
    char shown[PATH_MAX];
    const struct tree_entry *e = id[0] == '\0' ? NULL
                                               : tree_find(&f->tree, slice_make(id, strlen(id)));
    if (e != NULL) {
        follower__shown(e->root, e->id, shown);
    }
    event.path = e == NULL ? NULL : e->given != NULL ? e->given : shown;
    if (event.path == shown && shown[0] == '\0' && e->root->is_folder) {
        event.path = ".";
    }
    follower__tell(f, event);
}

void follower__note(struct follower *f, enum ingest_event_kind kind, const char *id,
                    const char *text)
{
    if (f->config.pass != NULL) {
        tell_of_entry(f, id, (struct ingest_event){ .kind = kind, .text = text });
        return;
    }
    const size_t size = strlen(id) + strlen(text) + 2;
    struct follower_note *note = &f->notes[f->notes_len++ % FOLLOWER_NOTES_MAX];
    char *both = mem_alloc(size);
    mem_free((char *)note->path);
    *note = (struct follower_note){ kind, both, NULL };
    if (both != NULL) {
        (void)snprintf(both, size, "%s%c%s", id, '\0', text);
        note->text = both + strlen(id) + 1;
    }
}

void follower__fail(struct follower *f, struct tree_entry *e, const char *text)
{
    if (tree_set_failure(&f->tree, e, text)) {
        follower__note(f, INGEST_FAILED, e->id, text);
    }
}

void follower__succeed(struct follower *f, struct tree_entry *e)
{
    if (e->has_twin) {
        follower__fail(f, e, "several files have this name, and only one is read; rename them");
    } else {
        (void)tree_set_failure(&f->tree, e, NULL);
    }
}

static void on_worker_event(void *arg, const struct ingest_event *event)
{
    struct follower *f = arg;
    const char *id = event->path == NULL ? "" : event->path;
    mutex_lock(&f->mutex);
    struct tree_entry *e = tree_find(&f->tree, slice_from_str(id));
    const bool is_wanted = e != NULL && e->job != NULL && e->job->file->path == id;
    const bool is_news = event->kind != INGEST_PROGRESS && (is_wanted || event->path == NULL);
    if (is_wanted && event->kind == INGEST_LEFT_OUT) {
        e->job->is_left_out = true;
    }
    if (is_wanted && event->kind == INGEST_FAILED) {
        e->job->has_failed = true;
        follower__fail(f, e, event->text);
    } else if (f->config.pass != NULL && (is_news || event->kind == INGEST_PROGRESS)) {
        tell_of_entry(f, id, *event);
    } else if (is_news) {
        follower__note(f, event->kind, id, event->text);
    }
    mutex_unlock(&f->mutex);
}

static void on_selection_event(void *arg, const struct ingest_event *event)
{
    struct follower *f = arg;
    if (event->kind == INGEST_FAILED) {
        (void)err_set(&f->unusable, SHOAL_EIO, "%s: %s", event->path, event->text);
    } else {
        on_worker_event(f, event);
    }
}

uint64_t follower_notes(struct follower *f, uint64_t cursor, follower_note_fn *take, void *arg)
{
    static const struct follower_note lost = { INGEST_NOTE, "", "out of memory for a note" };
    mutex_lock(&f->mutex);
    cursor = cursor > f->notes_len ? 0 : cursor; /* It is that of an earlier follower. */
    if (f->notes_len - cursor > FOLLOWER_NOTES_MAX) {
        char text[64];
        const uint64_t dropped = f->notes_len - cursor - FOLLOWER_NOTES_MAX;
        (void)snprintf(text, sizeof(text), "earlier notes that were not kept: %" PRIu64, dropped);
        take(arg, &(struct follower_note){ INGEST_NOTE, "", text });
        cursor += dropped;
    }
    for (; cursor < f->notes_len; cursor++) {
        const struct follower_note *note = &f->notes[cursor % FOLLOWER_NOTES_MAX];
        take(arg, note->path == NULL ? &lost : note);
    }
    mutex_unlock(&f->mutex);
    return cursor;
}

void follower_failures(struct follower *f, size_t limit, follower_note_fn *take, void *arg)
{
    mutex_lock(&f->mutex);
    const struct tree_entry *e = LIST_FIRST(&f->tree.failing);
    for (; e != NULL && limit > 0; e = LIST_NEXT(e, failing), limit--) {
        take(arg, &(struct follower_note){ INGEST_FAILED, e->id, e->failure });
    }
    mutex_unlock(&f->mutex);
}

/* --- the state -------------------------------------------------------------------------------- */

uint64_t follower__waiting(const struct follower *f, enum tree_queue queue)
{
    uint64_t len = f->tree.queues[queue].len;
    for (size_t i = 0; i < f->workers_len; i++) {
        len += f->workers[i].queue == queue ? f->workers[i].len : 0;
    }
    return len;
}

static bool has_queued(const struct follower *f, enum tree_queue queue, uint64_t turn)
{
    const struct tree_entry *first = tree_first(&f->tree, queue);
    return first != NULL && first->turn <= turn;
}

bool follower__is_behind(const struct follower *f, uint64_t turn)
{
    const struct follower_worker *urgent = &f->workers[0];
    return has_queued(f, QUEUE_URGENT, turn) || (urgent->len > 0 && urgent->turn <= turn);
}

/* Returns the problem of a worker of the queues up to `last`, or NULL. */
static const struct errbuf *work_problem(const struct follower *f, enum tree_queue last)
{
    for (size_t i = 0; i < f->workers_len; i++) {
        if (f->workers[i].queue <= last && f->workers[i].problem.code != SHOAL_OK) {
            return &f->workers[i].problem;
        }
    }
    return NULL;
}

static const struct errbuf *any_problem(const struct follower *f)
{
    if (f->turn_problem.code != SHOAL_OK) {
        return &f->turn_problem;
    }
    return f->listing_problem.code != SHOAL_OK ? &f->listing_problem : work_problem(f, QUEUES);
}

void follower__publish(struct follower *f)
{
    if (follower__waiting(f, QUEUE_URGENT) + follower__waiting(f, QUEUE_BULK) == 0) {
        f->files_done = f->bytes_done = 0;
        if (f->turn_done == f->turn && any_problem(f) == NULL) {
            f->success_ns = f->listed_ns;
        }
    }
    cond_broadcast(&f->changed);
}

void follower_get_state(struct follower *f, struct follower_state *out)
{
    mutex_lock(&f->mutex);
    *out = (struct follower_state){
        .has_looked = f->turn_done > 0,
        .is_watching = f->is_watching,
        .documents = f->tree.documents,
        .files_done = f->files_done,
        .files_total = f->files_done + follower__waiting(f, QUEUE_URGENT) +
                       follower__waiting(f, QUEUE_BULK),
        .bytes_done = f->bytes_done,
        .bytes_total = f->bytes_done + f->tree.queues[QUEUE_URGENT].bytes +
                       f->tree.queues[QUEUE_BULK].bytes,
        .scans = follower__waiting(f, QUEUE_SCANS),
        .originals = follower__waiting(f, QUEUE_ORIGINALS),
        .failures = f->tree.failures,
        .sums = follower__sums(f),
        .success_ns = f->success_ns,
    };
    for (size_t i = 0; i < f->workers_len; i++) {
        out->bytes_total += f->workers[i].queue <= QUEUE_BULK ? f->workers[i].bytes : 0;
    }
    for (size_t i = 0; f->listing_problem.code != SHOAL_OK && i < f->config.roots_len; i++) {
        out->is_away |= tree_find(&f->tree, slice_from_str(f->config.roots[i].name))->is_unlisted;
    }
    const struct errbuf *problem = any_problem(f);
    if (problem != NULL) {
        memcpy(out->problem, problem->text, sizeof(out->problem));
    }
    mutex_unlock(&f->mutex);
}

void follower_left_out(struct follower *f, struct left_out_entries out[SELECTION_RULES])
{
    mutex_lock(&f->mutex);
    for (size_t rule = 0; rule < SELECTION_RULES; rule++) {
        const struct tree_entry *e = LIST_FIRST(&f->tree.left_out[rule].entries);
        out[rule] = (struct left_out_entries){ .count = f->tree.left_out[rule].len };
        for (size_t i = 0; e != NULL && i < LEFT_OUT_NAMES_MAX; i++, e = LIST_NEXT(e, omitted)) {
            if (strlen(e->id) < LEFT_OUT_NAME_BYTES) {
                memcpy(out[rule].names[i], e->id, strlen(e->id));
            }
        }
    }
    mutex_unlock(&f->mutex);
}

bool follower_lacks_path(struct follower *f, struct slice path)
{
    char id[PATH_MAX];
    mutex_lock(&f->mutex);
    bool lacks = f->turn_done > 0 && f->turn_problem.code == SHOAL_OK &&
                 f->listing_problem.code == SHOAL_OK;
    for (size_t i = 0; lacks && i < f->config.roots_len; i++) {
        const char *root = f->config.roots[i].name;
        (void)snprintf(id, sizeof(id), "%s%s%.*s", root,
                       root[0] == '\0' || path.len == 0 ? "" : "/", (int)path.len, path.data);
        const struct tree_entry *top = tree_find(&f->tree, slice_from_str(id));
        for (const struct tree_entry *e = top; lacks && e != NULL; e = tree_next(top, e)) {
            lacks = e->seen == 0 || e->left_out != BY_NO_RULE;
        }
    }
    mutex_unlock(&f->mutex);
    return lacks;
}

/* --- catching up ------------------------------------------------------------------------------ */

static bool is_current(const struct follower *f, uint64_t turn)
{
    return f->turn_done >= turn && !follower__is_behind(f, turn) &&
           !has_queued(f, QUEUE_LEAVING, turn) && !has_queued(f, QUEUE_GONE, turn);
}

/* A turn begins before it takes the events and the states of the roots, so those are read first. */
bool follower_is_current(struct follower *f)
{
    const bool is_local = f->config.origin == NULL;
    if (is_local && (!f->is_watching || file_watch_has_news(&f->watch) ||
                     work_trees_are_stale(&f->work_trees))) {
        return false;
    }
    for (size_t i = 0; is_local && i < f->config.roots_len; i++) {
        if (follower__root_state(&f->config.roots[i]) != f->root_states[i]) {
            return false;
        }
    }
    mutex_lock(&f->mutex);
    const bool is_so = !f->is_stopped && !f->wants_load && is_current(f, f->turn) &&
                       any_problem(f) == NULL;
    mutex_unlock(&f->mutex);
    return is_so;
}

/* Locked. Waits for the workers, after the turn has ended. */
static enum shoal_err await_work(struct follower *f, enum tree_queue last, uint64_t turn,
                                 uint64_t deadline_ns, struct errbuf *why)
{
    for (bool was_busy = false;;) {
        bool is_busy = false;
        for (enum tree_queue queue = QUEUE_BULK; queue <= last; queue++) {
            is_busy = is_busy || follower__waiting(f, queue) > 0;
        }
        turn = was_busy ? f->turn : turn; /* A file that has changed meanwhile is urgent now. */
        was_busy = is_busy;
        if (!is_busy && is_current(f, turn)) {
            return SHOAL_OK;
        }
        const struct errbuf *problem = work_problem(f, last);
        if (problem != NULL || f->is_stopped ||
            !cond_wait_until(&f->changed, &f->mutex, deadline_ns)) {
            return problem != NULL ? err_repeat(why, SHOAL_ETIMEOUT, problem)
                                   : err_set(why, SHOAL_ETIMEOUT, "files are still being read");
        }
    }
}

enum shoal_err follower_catch_up(struct follower *f, enum follower_stage stage,
                                 uint64_t deadline_ns, struct errbuf *why)
{
    static const enum tree_queue last[] = { QUEUE_URGENT, QUEUE_URGENT, QUEUE_BULK, QUEUE_SCANS };
    const bool needs_turn = f->config.origin == NULL && !follower_is_current(f);
    enum shoal_err rc = SHOAL_OK;
    mutex_lock(&f->mutex);
    const uint64_t turn = f->turn + (needs_turn || f->wants_load);
    if (turn > f->turn && deadline_ns != 0) {
        f->is_awaited = true;
        file_watch_wake(&f->watch);
    }
    while (f->turn_done < turn && !f->is_stopped &&
           cond_wait_until(&f->changed, &f->mutex, deadline_ns)) {
    }
    if (f->turn_done < turn) {
        rc = err_set(why, SHOAL_EUNAVAILABLE, "the files are still being compared with the index");
    } else if (f->turn_problem.code != SHOAL_OK) {
        rc = err_repeat(why, SHOAL_EUNAVAILABLE, &f->turn_problem);
    } else if (stage > FOLLOWER_REMOVALS) {
        rc = await_work(f, last[stage], turn, deadline_ns, why);
    }
    mutex_unlock(&f->mutex);
    return f->is_stopped ? err_set(why, SHOAL_ECANCELED, "the files are no longer followed") : rc;
}

bool follower_await_removals(struct follower *f, uint64_t deadline_ns)
{
    bool has_loaded = false;
    mutex_lock(&f->mutex);
    do { /* A store that refuses the urgent work must not hold up everything else. */
        has_loaded = !f->wants_load && f->turn_done >= f->load_turn &&
                     (is_current(f, f->load_turn) || work_problem(f, QUEUE_URGENT) != NULL);
    } while (!has_loaded && !f->is_stopped && cond_wait_until(&f->changed, &f->mutex, deadline_ns));
    mutex_unlock(&f->mutex);
    return has_loaded && (!f->is_watching ||
                          follower_catch_up(f, FOLLOWER_REMOVALS, deadline_ns, NULL) == SHOAL_OK);
}

bool follower_lacks_events(struct follower *f)
{
    mutex_lock(&f->mutex);
    const bool lacks = f->turn_done > 0 && !f->is_watching;
    mutex_unlock(&f->mutex);
    return lacks;
}

void follower_look(struct follower *f)
{
    mutex_lock(&f->mutex);
    f->wants_load = f->wants_retry = true;
    mutex_unlock(&f->mutex);
    file_watch_wake(&f->watch);
}

/* --- stamps ----------------------------------------------------------------------------------- */

/* Another program or other settings may read what these could not. */
static uint64_t stamps_key(const struct follower_config *c)
{
    struct stat program;
    const char *ocr = extract_ocr(c->ocr);
    const uint64_t built = stat("/proc/self/exe", &program) == 0 ? files_version(&program) : 0;
    const struct slice encoding = slice_from_str(c->encoding);
    return hash64_seeded(ocr, strlen(ocr),
                         hash64_seeded(encoding.data, encoding.len, built + c->file_bytes_max));
}

void follower__load_stamps(struct follower *f)
{
    const struct disk *disk = disk_real();
    struct buf bytes;
    buf_init(&bytes, FOLLOWER_BYTES_MAX);
    if (f->config.stamps_path != NULL &&
        disk->read_whole(disk->arg, f->config.stamps_path, &bytes, NULL) == SHOAL_OK) {
        mutex_lock(&f->mutex);
        tree_parse_stamps(&f->tree, f->stamps_key, buf_slice(&bytes));
        mutex_unlock(&f->mutex);
    }
    buf_release(&bytes);
}

void follower__save_stamps(struct follower *f)
{
    const struct disk *disk = disk_real();
    struct errbuf why = { 0 };
    struct buf bytes;
    buf_init(&bytes, FOLLOWER_BYTES_MAX);
    mutex_lock(&f->mutex);
    if (f->has_new_stamps && f->config.stamps_path != NULL) {
        tree_print_stamps(&f->tree, f->stamps_key, &bytes);
    }
    f->has_new_stamps = false;
    mutex_unlock(&f->mutex);
    enum shoal_err rc = bytes.failed;
    if (rc == SHOAL_OK && bytes.len > 0) {
        rc = disk->write_whole(disk->arg, f->config.stamps_path, bytes.data, bytes.len, &why);
    }
    if (rc != SHOAL_OK) {
        (void)err_prefix(&why, rc, "the next start will compare all files again");
        report_note(&f->report, NULL, why.text);
    }
    buf_release(&bytes);
}

/* --- start and end ---------------------------------------------------------------------------- */

static enum shoal_err add_roots(struct follower *f, struct errbuf *why)
{
    static const struct follower_root anywhere = { .path = "/", .name = "", .given = "/" };
    const bool is_pass = f->config.pass != NULL;
    struct tree_entry *top = tree_add(&f->tree, SLICE_LIT(""));
    f->root_states = mem_calloc(f->config.roots_len + 1, sizeof(*f->root_states));
    if (top == NULL || f->root_states == NULL) {
        return SHOAL_ENOMEM;
    }
    top->root = is_pass ? &anywhere : NULL; /* A link may lead there. */
    for (size_t i = 0; i < f->config.roots_len; i++) {
        const struct follower_root *root = &f->config.roots[i];
        if (!is_pass && (strlen(root->path) > ROOT_BYTES_MAX || strlen(root->name) > TREE_ID_MAX)) {
            return err_set(why, SHOAL_ETOOBIG, "the path is too long: %s", root->path);
        }
        struct tree_entry *e = tree_add(&f->tree, slice_from_str(root->name));
        if (e == NULL) {
            return SHOAL_ENOMEM;
        }
        if (!is_pass && (e->root != NULL || !LIST_EMPTY(&e->children))) {
            return err_set(why, SHOAL_EINVAL, "%s would share ids with another path", root->path);
        }
        e->root = root;
    }
    return SHOAL_OK;
}

enum shoal_err follower__new(const struct follower_config *config, struct follower **out,
                             struct errbuf *why)
{
    /* Fetching mostly waits, so an origin has more workers. */
    static const enum tree_queue queues[FOLLOWER_WORKERS_MAX] = { QUEUE_URGENT, QUEUE_BULK,
                                                                  QUEUE_SCANS,  QUEUE_BULK,
                                                                  QUEUE_BULK,   QUEUE_BULK };
    assert(config->roots_len == 1 || config->origin == NULL);
    *out = NULL;
    enum shoal_err rc = extract_check_ocr(extract_ocr(config->ocr), why);
    rc = rc == SHOAL_OK ? encoding_check(config->encoding, why) : rc;
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct follower *f = mem_calloc(1, sizeof(*f));
    if (f == NULL) {
        return SHOAL_ENOMEM;
    }
    f->config = *config;
    f->stamps_key = stamps_key(config);
    f->workers_len = config->pass != NULL ? 1 : config->origin == NULL ? 3 : FOLLOWER_WORKERS_MAX;
    f->watch = FILE_WATCH_NONE;
    f->wants_load = true;
    mutex_init(&f->mutex);
    cond_init(&f->changed);
    cond_init(&f->queued);
    tree_init(&f->tree);
    buf_init(&f->unlisted, FOLLOWER_BYTES_MAX);
    buf_init(&f->languages, LANGUAGES_BYTES_MAX);
    report_init(&f->report, on_selection_event, f);
    work_trees_init(&f->work_trees, &f->report);
    for (size_t i = 0; i < f->workers_len; i++) {
        struct follower_worker *w = &f->workers[i];
        w->follower = f;
        w->queue = queues[i];
        report_init(&w->report, on_worker_event, f);
    }
    rc = add_roots(f, why);
    if (rc == SHOAL_OK && (config->pass == NULL || config->pass->watches)) {
        rc = file_watch_init(&f->watch, why);
    }
    if (rc != SHOAL_OK) {
        follower_free(f);
        return rc;
    }
    *out = f;
    return SHOAL_OK;
}

enum shoal_err follower_start(const struct follower_config *config, struct follower **out,
                              struct errbuf *why)
{
    struct follower *f = NULL;
    enum shoal_err rc = follower__new(config, &f, why);
    for (size_t i = 0; rc == SHOAL_OK && i < f->workers_len; i++) {
        rc = thread_start(&f->workers[i].thread, "follow-work", follower__work, &f->workers[i],
                          why);
    }
    if (rc == SHOAL_OK) {
        rc = thread_start(&f->scheduler, "follow", follower__schedule, f, why);
    }
    if (rc != SHOAL_OK) {
        follower_free(f);
    }
    *out = rc == SHOAL_OK ? f : NULL;
    return rc;
}

void follower_stop(struct follower *f)
{
    mutex_lock(&f->mutex);
    cancel(f);
    cond_broadcast(&f->changed);
    cond_broadcast(&f->queued);
    mutex_unlock(&f->mutex);
    file_watch_wake(&f->watch);
}

void follower_free(struct follower *f)
{
    if (f == NULL) {
        return;
    }
    follower_stop(f);
    thread_join(&f->scheduler);
    for (size_t i = 0; i < f->workers_len; i++) {
        thread_join(&f->workers[i].thread);
    }
    for (size_t i = 0; i < f->workers_len; i++) {
        report_release(&f->workers[i].report);
    }
    follower__save_stamps(f);
    for (size_t i = 0; i < FOLLOWER_NOTES_MAX; i++) {
        mem_free((char *)f->notes[i].path);
    }
    work_trees_release(&f->work_trees);
    report_release(&f->report);
    buf_release(&f->languages);
    conversions_release(&f->conversions);
    buf_release(&f->unlisted);
    file_watch_release(&f->watch);
    tree_release(&f->tree);
    follower__forget_checkouts(f);
    cond_release(&f->queued);
    cond_release(&f->changed);
    mutex_release(&f->mutex);
    mem_free((void *)f->root_states);
    mem_free(f);
}
