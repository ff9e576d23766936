/* The scheduler of a follower, and the steps of its turns. */
#include "base/err_cause.h"
#include "sync/follower_private.h"

#include "base/mem.h"
#include "base/scope.h"

#include <stdlib.h>

#define TICK_MS 2000 /* between looks at the roots, and at folders that are away */
#define CHEAP_LOOK_MS 100
#define REUSE_WAIT_MS 2000

static uint64_t now_ms(void)
{
    return clock_mono_ms(clock_real());
}

/* --- looking ---------------------------------------------------------------------------------- */

static void begin_look(struct follower *f, struct follower_look *l)
{
    *l = (struct follower_look){ .follower = f,
                                 .looks_before = f->looks,
                                 .rule_changes = f->rule_changes };
    l->rc = selection_new(f->config.include, f->config.exclude, &f->report, &l->selection);
    if (l->rc == SHOAL_OK && f->config.reads_tracked) {
        selection_read_tracked(l->selection, &f->work_trees);
    } else if (l->rc == SHOAL_OK && f->config.pass == NULL) {
        selection_obey_ignore_files(l->selection);
    }
}

static void look_at_all(struct follower_look *l, bool retries_all)
{
    struct follower *f = l->follower;
    const uint64_t begin_ms = now_ms();
    l->retries_s = retries_all ? INT64_MAX : time(NULL);
    follower__look_at_all(l);
    f->look_cost_ms = now_ms() - begin_ms;
    uint64_t interval_ms = file_watch_interval_ms(&f->watch, f->look_cost_ms);
    if (f->config.interval_ms != 0 &&
        (f->config.interval_ms < interval_ms || f->listing.code == SHOAL_OK)) {
        interval_ms = f->config.interval_ms;
    }
    f->next_look_ms = now_ms() + interval_ms;
}

/* Returns what has to be looked at after a change: rules and a .git stand for their folder. */
static struct slice scope_of(struct follower *f, const char *id)
{
    const char *slash = strrchr(id, '/');
    const char *name = slash == NULL ? id : slash + 1;
    if (strcmp(name, ".shoalignore") != 0 && strcmp(name, ".gitignore") != 0 &&
        strcmp(name, ".git") != 0) {
        return slice_from_str(id);
    }
    f->rule_changes++;
    return slice_make(id, slash == NULL ? 0 : (size_t)(slash - id));
}

/* An event counts even if the file's time, which is coarse, has stayed the same. A folder that was
 * moved or deleted takes its files along, so an empty one in its place is no mount point. */
static void note_change(struct follower *f, struct tree_entry *e, char kind)
{
    (void)f;
    e->stamp.version = 0;
    e->is_deleted = false;
    for (struct tree_entry *in = e; kind == WATCH_DELETED && in != NULL; in = tree_next(e, in)) {
        in->is_deleted = true;
    }
}

/* A file that was deleted is gone even if its folder is away now. */
static void lose_if_deleted(struct follower *f, struct tree_entry *e, char kind)
{
    if (kind == WATCH_DELETED && e->is_deleted) {
        follower__lose(f, e);
    }
}

static void for_each_change(struct follower *f, const struct buf *changes,
                            void (*take)(struct follower *f, struct tree_entry *e, char kind))
{
    mutex_lock(&f->mutex);
    for (size_t at = 0; at < changes->len; at += strlen(changes->data + at) + 1) {
        struct tree_entry *e = tree_find(&f->tree, slice_from_str(changes->data + at + 1));
        if (e != NULL) {
            take(f, e, changes->data[at]);
        }
    }
    mutex_unlock(&f->mutex);
}

static void look(struct follower_look *l, bool at_all, bool retries_all)
{
    struct follower *f = l->follower;
    const bool is_local = f->config.origin == NULL;
    struct buf changes = file_watch_changes(&f->watch);
    struct buf again = f->unlisted;
    buf_init(&f->unlisted, FOLLOWER_BYTES_MAX);
    err_clear(&f->listing);
    for (size_t i = 0; is_local && i < f->config.roots_len; i++) {
        const struct follower_root *root = &f->config.roots[i];
        const uint64_t state = follower__root_state(root);
        if (atomic_exchange(&f->root_states[i], state) != state) {
            f->rule_changes++;
            (void)buf_append(&again, root->name, strlen(root->name) + 1);
        }
    }
    if (changes.failed != SHOAL_OK) {
        report_note(&f->report, NULL, "too much has changed at once, so all files are looked at");
    }
    for_each_change(f, &changes, note_change);
    const bool tracks_others = work_trees_refresh(&f->work_trees);
    if (at_all || tracks_others || changes.failed != SHOAL_OK || again.failed != SHOAL_OK) {
        f->rule_changes++;
        err_clear(&f->watch.gap);
        look_at_all(l, retries_all);
    } else {
        for (size_t at = 0; at < again.len; at += strlen(again.data + at) + 1) {
            follower__look_at(l, slice_from_str(again.data + at));
        }
        for (size_t at = 0; at < changes.len; at += strlen(changes.data + at) + 1) {
            follower__look_at(l, scope_of(f, changes.data + at + 1));
        }
    }
    if (l->rc == SHOAL_OK) {
        for_each_change(f, &changes, lose_if_deleted);
    }
    buf_release(&changes);
    buf_release(&again);
}

/* --- scheduling; all of it is locked ---------------------------------------------------------- */

static void await_withdrawn(struct follower *f, enum tree_queue queue)
{
    for (struct tree_entry *e = tree_first(&f->tree, queue); e != NULL; e = TAILQ_NEXT(e, queued)) {
        while (e->job != NULL && e->job->file->is_withdrawn) {
            if (e->job->file->requests == 0) {
                follower__detach(f, e);
            } else {
                (void)cond_wait_until(&f->changed, &f->mutex, (now_ms() + 5) * NS_PER_MS);
            }
        }
    }
}

static void enqueue(struct follower *f, struct tree_entry *e, enum tree_queue queue)
{
    e->turn = f->turn;
    tree_enqueue(&f->tree, e, queue);
    cond_broadcast(&f->queued);
}

struct gone_document {
    uint64_t bytes, hash;
    struct tree_entry *entry;
    bool is_renamed;
};

static int compare_sizes(const void *a, const void *b)
{
    const struct gone_document *x = a;
    const struct gone_document *y = b;
    return (x->bytes > y->bytes) - (x->bytes < y->bytes);
}

static int compare_contents(const void *a, const void *b)
{
    const struct gone_document *x = a;
    const struct gone_document *y = b;
    return x->bytes != y->bytes ? compare_sizes(a, b) : (x->hash > y->hash) - (x->hash < y->hash);
}

/* Unlocks meanwhile. */
static uint64_t audience_of(struct follower *f, const struct tree_entry *e)
{
    if (f->config.audience == NULL) {
        return 0;
    }
    mutex_unlock(&f->mutex);
    const uint64_t audience = f->config.audience(f->config.audience_arg, e->id);
    mutex_lock(&f->mutex);
    return audience;
}

/* Keeps the documents whose bytes and readers a found file has, so that it reuses their vectors.
 * An origin tells only the size. */
static enum shoal_err find_renamed(struct follower *f)
{
    struct file_tree *t = &f->tree;
    const bool is_local = f->config.origin == NULL;
    SCOPED(mem_free)
    struct gone_document *gone = mem_array(t->queues[QUEUE_GONE].len + 1, sizeof(*gone));
    size_t len = 0;
    if (gone == NULL) {
        return SHOAL_ENOMEM;
    }
    for (struct tree_entry *e = tree_first(t, QUEUE_GONE); e != NULL; e = TAILQ_NEXT(e, queued)) {
        const uint64_t hash = (is_local ? e->stored_hash : 0) ^ audience_of(f, e);
        gone[len++] = (struct gone_document){ e->bytes, hash, e, false };
    }
    qsort(gone, len, sizeof(*gone), compare_contents);
    for (struct tree_entry *e = tree_first(t, QUEUE_FOUND); e != NULL; e = TAILQ_NEXT(e, queued)) {
        const struct gone_document key = { .bytes = e->bytes };
        if (!f->is_stopped && e->stamp.hash == 0 && follower__need(f, e) == QUEUE_BULK &&
            bsearch(&key, gone, len, sizeof(key), compare_sizes) != NULL) {
            follower__examine(f, e);
        }
    }
    TRY(follower__find_moves(f));
    for (struct tree_entry *e = tree_first(t, QUEUE_FOUND), *next; e != NULL; e = next) {
        struct gone_document key = { .bytes = e->bytes };
        next = TAILQ_NEXT(e, queued);
        if (f->is_stopped || follower__need(f, e) != QUEUE_BULK ||
            bsearch(&key, gone, len, sizeof(key), compare_sizes) == NULL) {
            continue;
        }
        key.hash = (is_local ? e->stamp.hash : 0) ^ audience_of(f, e);
        struct gone_document *same = bsearch(&key, gone, len, sizeof(key), compare_contents);
        if (same != NULL) {
            same->is_renamed = true;
            enqueue(f, e, QUEUE_URGENT);
        }
    }
    for (size_t i = 0; i < len; i++) { /* Among equal ones, a search always finds the same. */
        const struct gone_document *same = bsearch(&gone[i], gone, len, sizeof(*gone),
                                                   compare_contents);
        if (same != NULL && same->is_renamed) {
            enqueue(f, gone[i].entry, QUEUE_LEAVING);
        }
    }
    return f->is_stopped ? SHOAL_ECANCELED : SHOAL_OK;
}

static enum shoal_err schedule(struct follower *f)
{
    struct file_tree *t = &f->tree;
    struct tree_entry *e;
    await_withdrawn(f, QUEUE_GONE);
    await_withdrawn(f, QUEUE_FOUND);
    TRY(find_renamed(f));
    const bool is_brief = t->queues[QUEUE_FOUND].len <= FOLLOWER_BRIEF_FILES &&
                          t->queues[QUEUE_FOUND].bytes <= FOLLOWER_BRIEF_BYTES;
    bool has_new = false;
    while ((e = tree_first(t, QUEUE_FOUND)) != NULL) {
        const enum tree_queue need = follower__need(f, e);
        const bool is_urgent = need == QUEUE_BULK && (is_brief || e->has_document);
        has_new = has_new || (is_urgent && !e->has_document);
        enqueue(f, e, is_urgent || e->job != NULL ? QUEUE_URGENT : need);
    }
    /* A file that was both moved and edited has another hash, and gets a moment to be stored. */
    const uint64_t until_ns = (now_ms() + REUSE_WAIT_MS) * NS_PER_MS;
    while (has_new && t->queues[QUEUE_GONE].len > 0 && follower__is_behind(f, f->turn) &&
           !f->is_stopped && cond_wait_until(&f->changed, &f->mutex, until_ns)) {
    }
    while ((e = tree_first(t, QUEUE_LEAVING)) != NULL && !follower__is_behind(f, e->turn)) {
        tree_enqueue(t, e, QUEUE_GONE);
    }
    return SHOAL_OK;
}

/* --- turns ------------------------------------------------------------------------------------ */

static enum shoal_err apply(struct follower_look *l, struct errbuf *why)
{
    struct follower *f = l->follower;
    if (f->config.pass != NULL) {
        if (l->rule_changes != f->rule_changes) {
            selection_report(l->selection, &f->told_left_out);
        }
        return follower__end_pass(f, why);
    }
    mutex_lock(&f->mutex);
    const bool has_news = f->tree.queues[QUEUE_FOUND].len + f->tree.queues[QUEUE_GONE].len > 0;
    f->has_new_stamps = f->has_new_stamps || has_news;
    const enum shoal_err rc = schedule(f);
    mutex_unlock(&f->mutex);
    if (has_news && l->rule_changes != f->rule_changes) {
        selection_report(l->selection, &f->told_left_out);
    }
    return rc == SHOAL_OK ? follower__remove(f, why) : rc;
}

static void end_turn(struct follower *f, enum shoal_err rc, const struct errbuf *why)
{
    const bool has_gap = f->watch.gap.code != SHOAL_OK;
    if (has_gap && !f->has_told_gap) {
        report_note(&f->report, NULL, f->watch.gap.text);
    }
    f->has_told_gap = has_gap;
    mutex_lock(&f->mutex);
    f->is_watching = f->config.origin == NULL && !has_gap;
    f->listing_problem = f->listing;
    err_clear(&f->turn_problem);
    if (rc != SHOAL_OK) {
        (void)err_repeat(&f->turn_problem, rc, why);
        f->wants_load = true;
    }
    f->turn_done = f->turn;
    follower__publish(f);
    mutex_unlock(&f->mutex);
}

void follower__turn(struct follower *f)
{
    const bool is_local = f->config.origin == NULL;
    const bool is_pass = f->config.pass != NULL;
    struct follower_look l;
    struct errbuf why = { 0 };
    mutex_lock(&f->mutex);
    const bool loads = f->wants_load;
    const bool retries = f->wants_retry;
    /* Without events each caller needs a look, which a collection that many share cannot afford. */
    const bool is_blind = f->is_awaited && f->watch.gap.code != SHOAL_OK &&
                          (f->config.owns_collection || f->look_cost_ms <= CHEAP_LOOK_MS);
    f->wants_load = f->wants_retry = false;
    f->is_awaited = false;
    f->turn++;
    f->load_turn = loads ? f->turn : f->load_turn;
    mutex_unlock(&f->mutex);
    begin_look(f, &l);
    if (l.rc == SHOAL_OK && loads) {
        l.rc = is_pass ? follower__begin_pass(f, &why) : follower__load(f, &why);
    }
    const bool at_all = loads || is_blind ||
                        ((!is_local || is_pass) && now_ms() >= f->next_look_ms);
    if (l.rc == SHOAL_OK && (at_all || is_local)) {
        look(&l, at_all, retries);
        f->listed_ns = is_pass ? 0 : clock_wall_ns(f->config.store->clock);
    }
    end_turn(f, l.rc == SHOAL_OK ? apply(&l, &why) : l.rc, &why);
    selection_free(l.selection);
}

void follower__schedule(void *follower)
{
    struct follower *f = follower;
    follower__load_stamps(f);
    while (!f->is_stopped) {
        follower__turn(f);
        const bool has_failed = f->turn_problem.code != SHOAL_OK;
        const uint64_t now = now_ms();
        const uint64_t left_ms = f->next_look_ms > now ? f->next_look_ms - now : 0;
        const uint64_t tick_ms = left_ms < TICK_MS ? left_ms : TICK_MS;
        file_watch_await(&f->watch, has_failed ? FOLLOWER_RETRY_MS : tick_ms);
        if (f->config.origin == NULL && !has_failed && now_ms() >= f->next_look_ms) {
            struct follower_look l;
            follower__turn(f); /* Events come first, or their files would be read twice. */
            begin_look(f, &l);
            l.is_periodic = true;
            look_at_all(&l, false);
            selection_free(l.selection);
        }
    }
}
