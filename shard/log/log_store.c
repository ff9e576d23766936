/* Log store: one thread writes what all groups of the process submit.
 *
 * The thread takes every batch that waits (up to TXN_BYTES_MAX), writes them in one transaction,
 * and answers them after its sync; what is submitted meanwhile waits for the next round. So the
 * number of syncs follows the disk's speed and not the number of groups.
 *
 * A batch that is wrong in itself is refused alone and changes nothing. A failed transaction fails
 * all its batches: nothing of them is on disk after SHOAL_EFULL and SHOAL_ENOMEM; after anything
 * else nobody knows, and the store refuses all later batches (the store below is sticky as well).
 *
 * Beginning, cutting and dropping a group are transactions of the calling thread.
 *
 * A second thread looks at all pages soon after the opening, when the first requests have had the
 * disk to themselves, and ends. Once it has found a damaged one, the log is neither written to nor
 * read: LMDB would carry the damage on to entries that are acknowledged. The next opening writes
 * the log anew from what can be read of it. */
#include "shard/log/log_store.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/pool.h"
#include "base/thread.h"
#include "shard/log/log_delay.h"
#include "shard/log/log_rescue.h"
#include "shard/log/log_tables.h"
#include "shard/store/store.h"
#include "shard/store/store_doubt.h"
#include "shard/store/store_wipe.h"

#include <assert.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <string.h>

#define MAP_BYTES ((size_t)1 << 30)
#define MAP_BYTES_MAX ((size_t)64 << 30)
/* Batches beyond it wait for the next transaction; a single larger one goes alone. */
#define TXN_BYTES_MAX ((size_t)64 << 20)
/* From the opening until all pages are looked at. */
#define CHECK_AFTER_NS 1000000000ull
/* They wait for the disk most of the time: each state machine has a file of its own to sync. */
#define WORKERS_LEN 8u
/* A group has two jobs at most. */
#define WORKERS_QUEUE_MAX ((size_t)1 << 20)

struct log_store {
    /* Immutable once open. */
    struct store *store;
    struct log_tables tables;
    struct thread thread;
    struct thread checker;
    struct pool *workers;
    const struct clock *clock;

    struct mutex mutex; /* guards the queue and closing */
    struct cond wake;
    struct cond closed; /* for the checker */
    atomic_bool cancel; /* likewise, while it checks */
    struct log_batch *head;
    struct log_batch **tail;
    bool closing;

    _Atomic enum shoal_err failed; /* sticky; the thread alone sets it, and the next */
    _Atomic uint64_t writing_ns;   /* when the commit under way began; 0: there is none */

    _Atomic uint64_t batches;
    _Atomic uint64_t commits;
};

/* --- the writing thread ----------------------------------------------------------------------- */

static size_t batch_bytes(const struct log_batch *b)
{
    size_t bytes = 0;
    for (size_t i = 0; i < b->entries_len; i++) {
        bytes += b->entries[i].data.len;
    }
    return bytes;
}

/* Waits for work and takes a transaction's worth. NULL: closing, and nothing is left. */
static struct log_batch *queue_take(struct log_store *s)
{
    mutex_lock(&s->mutex);
    while (s->head == NULL && !s->closing) {
        cond_wait(&s->wake, &s->mutex);
    }
    struct log_batch *first = s->head;
    size_t bytes = 0;
    struct log_batch **end = &s->head;
    while (*end != NULL) {
        bytes += batch_bytes(*end);
        const bool fits = bytes <= TXN_BYTES_MAX && (*end)->from_reserve == first->from_reserve;
        if (!fits && *end != first) {
            break;
        }
        end = &(*end)->next;
    }
    struct log_batch *rest = *end;
    *end = NULL;
    s->head = rest;
    if (rest == NULL) {
        s->tail = &s->head;
    }
    mutex_unlock(&s->mutex);
    return first;
}

struct writing {
    const struct log_tables *tables;
    struct log_batch *first;
};

static enum shoal_err write_in_txn(void *arg, struct store_txn *txn, struct errbuf *why)
{
    struct writing *w = arg;
    for (struct log_batch *b = w->first; b != NULL; b = b->next) {
        enum shoal_err rc = log__batch_write(txn, w->tables, b, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

static void answer(struct log_store *s, struct log_batch *first, enum shoal_err txn_rc)
{
    uint64_t written = 0;
    for (struct log_batch *b = first; b != NULL; b = b->next) {
        if (txn_rc != SHOAL_OK) {
            b->rc = txn_rc;
        }
        written += b->rc == SHOAL_OK;
    }
    atomic_fetch_add(&s->batches, written);
    while (first != NULL) {
        struct log_batch *next = first->next; /* done may free the batch */
        first->done(first->arg, first->rc);
        first = next;
    }
}

/* Writes these batches in one transaction. */
static enum shoal_err write_batches(struct log_store *s, struct log_batch *first)
{
    if (s->failed != SHOAL_OK) {
        return s->failed;
    }
    struct writing w = { .tables = &s->tables, .first = first };
    s->writing_ns = clock_mono_ns(s->clock);
    const enum shoal_err rc = first->from_reserve
                                  ? store_write_freeing(s->store, write_in_txn, &w, NULL)
                                  : store_write(s->store, write_in_txn, &w, NULL);
    s->writing_ns = 0;
    atomic_fetch_add(&s->commits, rc == SHOAL_OK);
    if (rc != SHOAL_OK && rc != SHOAL_EFULL && rc != SHOAL_ENOMEM) {
        s->failed = rc;
    }
    return rc;
}

static void run_writer(void *arg)
{
    struct log_store *s = arg;
    for (struct log_batch *first = queue_take(s); first != NULL; first = queue_take(s)) {
        answer(s, first, write_batches(s, first));
    }
}

void log_store_submit(struct log_store *s, struct log_batch *batch)
{
    assert(batch->done != NULL);
    assert(batch->entries_len == 0 || batch->entries != NULL);
    batch->next = NULL;
    batch->rc = SHOAL_OK;
    mutex_lock(&s->mutex);
    assert(!s->closing);
    *s->tail = batch;
    s->tail = &batch->next;
    cond_signal(&s->wake);
    mutex_unlock(&s->mutex);
}

uint64_t log_store_delay_ms(struct log_store *s)
{
    const uint64_t began_ns = s->writing_ns;
    const uint64_t age_ns = began_ns == 0 ? 0 : clock_mono_ns(s->clock) - began_ns;
    return s->failed != SHOAL_OK ? UINT64_MAX : age_ns / 1000000U;
}

/* --- the checking thread ---------------------------------------------------------------------- */

static void check_pages(void *arg)
{
    struct log_store *s = arg;
    const uint64_t due_ns = clock_mono_ns(s->clock) + CHECK_AFTER_NS;
    struct errbuf why;
    err_clear(&why);
    thread_lower_priority();
    mutex_lock(&s->mutex);
    bool is_due = false;
    while (!s->closing && !is_due) {
        is_due = !clock_wait_until(s->clock, &s->closed, &s->mutex, due_ns);
    }
    mutex_unlock(&s->mutex);
    const enum shoal_err rc = is_due ? store_scrub(s->store, &s->cancel, NULL, NULL, &why)
                                     : SHOAL_ECANCELED;
    if (rc == SHOAL_ECORRUPT || rc == SHOAL_EIO) {
        log_error("the log has damaged pages and takes no more writes; the next start writes it "
                  "anew",
                  LOG_ERR(rc, &why));
    }
}

/* --- open and close --------------------------------------------------------------------------- */

static enum shoal_err open_tables(struct log_store *s, const struct store_config *config,
                                  struct errbuf *why)
{
    enum shoal_err rc = store_open(config, &s->store, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = log__tables_open(s->store, &s->tables, why);
    if (rc != SHOAL_OK) {
        store_close(s->store);
        s->store = NULL;
    }
    return rc;
}

/* What LMDB cannot have any more is written anew first. */
static enum shoal_err open_rescued(struct log_store *s, const struct store_config *config,
                                   struct errbuf *why)
{
    struct errbuf lost = { 0 };
    enum shoal_err rc = open_tables(s, config, why);
    if (rc != SHOAL_ECORRUPT) {
        return rc;
    }
    rc = log_rescue(config->path, &lost);
    if (rc != SHOAL_OK) {
        return err_set(why, SHOAL_ECORRUPT, "%s (it could not be written anew: %s)",
                       err_why(why, SHOAL_ECORRUPT), err_why(&lost, rc));
    }
    err_clear(why);
    return open_tables(s, config, why);
}

enum shoal_err log_store_open(const struct log_store_config *config, struct log_store **out,
                              struct errbuf *why)
{
    *out = NULL;
    assert(config->path != NULL && config->clock != NULL);
    struct log_store *s = mem_calloc(1, sizeof(*s));
    if (s == NULL) {
        return SHOAL_ENOMEM;
    }
    s->tail = &s->head;
    s->clock = config->clock;
    mutex_init(&s->mutex);
    cond_init(&s->wake);
    cond_init(&s->closed);
    const size_t max = config->map_bytes_max == 0 ? MAP_BYTES_MAX : config->map_bytes_max;
    const struct store_config store = {
        .path = config->path,
        .map_bytes = max < MAP_BYTES ? max : MAP_BYTES,
        .map_bytes_max = max,
        .sync = STORE_SYNC_FULL,
        .tables_max = LOG_TABLES,
        .clock = config->clock,
    };
    const struct pool_config workers = {
        .name = "raft",
        .threads_len = config->workers_len == 0 ? WORKERS_LEN : config->workers_len,
        .queue_len_max = WORKERS_QUEUE_MAX,
        .clock = config->clock,
    };
    enum shoal_err rc = open_rescued(s, &store, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = pool_new(&workers, &s->workers, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = thread_start(&s->thread, "log", run_writer, s, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = thread_start(&s->checker, "log-check", check_pages, s, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    *out = s;
    return SHOAL_OK;
fail:
    log_store_close(s);
    return rc;
}

void log_store_close(struct log_store *s)
{
    if (s == NULL) {
        return;
    }
    mutex_lock(&s->mutex);
    s->closing = true;
    cond_signal(&s->wake);
    cond_signal(&s->closed);
    mutex_unlock(&s->mutex);
    atomic_store(&s->cancel, true); /* it may be checking */
    pool_free(s->workers);
    thread_join(&s->checker);
    thread_join(&s->thread);
    store_close(s->store);
    cond_release(&s->closed);
    cond_release(&s->wake);
    mutex_release(&s->mutex);
    mem_free(s);
}

struct pool *log_store_workers(struct log_store *s)
{
    return s->workers;
}

const struct clock *log_store_clock(const struct log_store *s)
{
    return s->clock;
}

struct store *log__store_file(struct log_store *s, const struct log_tables **tables)
{
    *tables = &s->tables;
    return s->store;
}

/* --- groups ----------------------------------------------------------------------------------- */

static enum shoal_err no_group(struct errbuf *why, uint64_t group)
{
    return err_set(why, SHOAL_ENOTFOUND, "no log of group %" PRIu64, group);
}

/* One transaction's work on one group, in a struct since a store_write_fn takes one argument. */
struct group_work {
    const struct log_tables *tables;
    uint64_t group;
    uint64_t through;
    struct slice members;
    const struct log_hard_state *hard_state; /* NULL: it stays */
    const struct log_restored *restored;
    bool more;
};

static enum shoal_err purge_in_txn(void *arg, struct store_txn *txn, struct errbuf *why)
{
    struct group_work *w = arg;
    return log__purge_piece(txn, w->tables, w->group, &w->more, why);
}

static enum shoal_err purge(struct log_store *s, uint64_t group, struct errbuf *why)
{
    struct group_work w = { .tables = &s->tables, .group = group };
    enum shoal_err rc = SHOAL_OK;
    do {
        rc = store_write_freeing(s->store, purge_in_txn, &w, why);
    } while (rc == SHOAL_OK && w.more);
    return rc;
}

static enum shoal_err begin_in_txn(void *arg, struct store_txn *txn, struct errbuf *why)
{
    struct group_work *w = arg;
    struct log_group g = { .members = w->members };
    if (w->through > 0) {
        g.hard_state = (struct log_hard_state){ .term = LOG_TERM_RESTORED, .commit = w->through };
        g.cut_index = w->through;
        g.cut_term = LOG_TERM_RESTORED;
        g.last_index = w->through;
    }
    return log__group_put(txn, w->tables, w->group, &g, why);
}

enum shoal_err log_store_begin(struct log_store *s, uint64_t group, struct slice members,
                               uint64_t behind, struct errbuf *why)
{
    if (members.len > LOG_MEMBERS_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "log of group %" PRIu64 ": %zu bytes of members", group,
                       members.len);
    }
    struct store_txn *txn = NULL;
    enum shoal_err rc = store_read_begin(s->store, &txn, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct log_record r;
    rc = log__group_get(txn, &s->tables, group, &r, why);
    store_read_end(txn);
    if (rc != SHOAL_ENOTFOUND) {
        return rc != SHOAL_OK
                   ? rc
                   : err_set(why, SHOAL_EEXISTS, "group %" PRIu64 " has a log already", group);
    }
    rc = purge(s, group, why); /* what a drop that a crash cut short has left */
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct group_work w = {
        .tables = &s->tables, .group = group, .through = behind, .members = members
    };
    return store_write(s->store, begin_in_txn, &w, why);
}

static enum shoal_err cut_in_txn(void *arg, struct store_txn *txn, struct errbuf *why)
{
    struct group_work *w = arg;
    return log__cut_piece(txn, w->tables, w->group, w->through, &w->more, why);
}

enum shoal_err log_store_cut(struct log_store *s, uint64_t group, uint64_t through,
                             struct errbuf *why)
{
    struct group_work w = { .tables = &s->tables, .group = group, .through = through };
    enum shoal_err rc = SHOAL_OK;
    do {
        rc = store_write_freeing(s->store, cut_in_txn, &w, why);
    } while (rc == SHOAL_OK && w.more);
    return rc == SHOAL_ENOTFOUND ? no_group(why, group) : rc;
}

static enum shoal_err set_members_in_txn(void *arg, struct store_txn *txn, struct errbuf *why)
{
    const struct group_work *w = arg;
    struct log_record r;
    const enum shoal_err rc = log__group_get(txn, w->tables, w->group, &r, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    r.group.members = w->members;
    if (w->hard_state != NULL) {
        r.group.hard_state = *w->hard_state;
    }
    return log__group_put(txn, w->tables, w->group, &r.group, why);
}

enum shoal_err log_store_set_members(struct log_store *s, uint64_t group, struct slice members,
                                     struct errbuf *why)
{
    return log_store_force(s, group, members, NULL, why);
}

enum shoal_err log_store_force(struct log_store *s, uint64_t group, struct slice members,
                               const struct log_hard_state *hard_state, struct errbuf *why)
{
    assert(members.len <= LOG_MEMBERS_MAX);
    struct group_work w = {
        .tables = &s->tables, .group = group, .members = members, .hard_state = hard_state
    };
    const enum shoal_err rc = store_write_freeing(s->store, set_members_in_txn, &w, why);
    return rc == SHOAL_ENOTFOUND ? no_group(why, group) : rc;
}

static enum shoal_err restore_in_txn(void *arg, struct store_txn *txn, struct errbuf *why)
{
    const struct group_work *w = arg;
    const struct log_restored *r = w->restored;
    const struct log_group g = { .hard_state = r->hard_state,
                                 .cut_index = r->index,
                                 .cut_term = r->term,
                                 .last_index = r->index,
                                 .members = r->members };
    return log__group_reset(txn, w->tables, w->group, &g, why);
}

enum shoal_err log_store_restore(struct log_store *s, uint64_t group, const struct log_restored *r,
                                 struct errbuf *why)
{
    assert(r->members.len <= LOG_MEMBERS_MAX && r->hard_state.commit >= r->index);
    /* In pieces, as always. What is left, and goes at once, is little: it was not applied. */
    enum shoal_err rc = log_store_cut(s, group, r->applied, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct group_work w = { .tables = &s->tables, .group = group, .restored = r };
    rc = store_write_freeing(s->store, restore_in_txn, &w, why);
    store_want_wipe(s->store);
    return rc;
}

static enum shoal_err drop_in_txn(void *arg, struct store_txn *txn, struct errbuf *why)
{
    struct group_work *w = arg;
    char key[LOG_KEY_LEN];
    log__key(key, w->group, 0); /* its first 8 bytes are the record's key */
    return store_delete(txn, w->tables->groups, slice_make(key, 8), why);
}

enum shoal_err log_store_drop(struct log_store *s, uint64_t group, struct errbuf *why)
{
    /* The record goes first: a group is there whole or not at all. */
    struct group_work w = { .tables = &s->tables, .group = group };
    const enum shoal_err rc = store_write_freeing(s->store, drop_in_txn, &w, why);
    if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND) {
        return rc;
    }
    const enum shoal_err purged = purge(s, group, why);
    store_want_wipe(s->store);
    if (purged != SHOAL_OK) {
        return purged;
    }
    return rc == SHOAL_OK ? SHOAL_OK : no_group(why, group);
}

/* --- reading ---------------------------------------------------------------------------------- */

/* Begins a read transaction and reads the group's record in it. On failure there is nothing to
 * end. */
static enum shoal_err group_read_begin(struct log_store *s, uint64_t group, struct store_txn **txn,
                                       struct log_record *r, struct errbuf *why)
{
    enum shoal_err rc = store_read_begin(s->store, txn, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = log__group_get(*txn, &s->tables, group, r, why);
    if (rc != SHOAL_OK) {
        store_read_end(*txn);
        *txn = NULL;
    }
    return rc == SHOAL_ENOTFOUND ? no_group(why, group) : rc;
}

/* Entries lo <= index < hi of a group, all of which must be there. */
struct entries_walk {
    uint64_t group;
    uint64_t next; /* the index that comes next */
    uint64_t hi;
    bool to_end; /* hi is the group's end: nothing of it may lie beyond */
    bool (*each)(void *arg, const struct log_entry *e); /* NULL: they are only checked */
    void *arg;
};

static enum shoal_err entry_seen(void *arg, struct slice key, struct slice value,
                                 struct errbuf *why)
{
    struct entries_walk *w = arg;
    struct log_entry e;
    uint64_t index = 0;
    const bool is_ours = log__key_index(key, w->group, &index);
    if (w->next == w->hi) {
        return w->to_end && is_ours
                   ? err_set(why, SHOAL_ECORRUPT,
                             "log of group %" PRIu64 ": entry %" PRIu64 " lies beyond its end",
                             w->group, index)
                   : SHOAL_ENOTFOUND;
    }
    if (!is_ours || index != w->next) {
        return SHOAL_ENOTFOUND;
    }
    const enum shoal_err rc = log__entry_decode(value, w->group, index, &e, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    w->next++;
    if (w->each != NULL && !w->each(w->arg, &e)) {
        w->hi = w->next; /* nobody wants more */
    }
    return SHOAL_OK;
}

static enum shoal_err entries_walk(struct log_store *s, struct store_txn *txn,
                                   struct entries_walk *w, struct errbuf *why)
{
    char from[LOG_KEY_LEN];
    log__key(from, w->group, w->next);
    const enum shoal_err rc = store_each(txn, s->tables.entries, slice_make(from, sizeof(from)),
                                         entry_seen, w, why);
    return rc == SHOAL_OK && w->next < w->hi
               ? err_set(why, SHOAL_ECORRUPT,
                         "log of group %" PRIu64 ": entry %" PRIu64 " is missing", w->group,
                         w->next)
               : rc;
}

enum shoal_err log_store_load(struct log_store *s, uint64_t group, uint64_t known,
                              struct log_group_state *out, struct errbuf *why)
{
    *out = (struct log_group_state){ .first_index = 1 };
    struct store_txn *txn = NULL;
    struct log_record r;
    enum shoal_err rc = group_read_begin(s, group, &txn, &r, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct log_group *g = &r.group;
    const uint64_t from = known > g->cut_index ? known + 1 : g->cut_index + 1;
    struct entries_walk w = {
        .group = group, .next = from, .hi = g->last_index + 1, .to_end = true
    };
    rc = entries_walk(s, txn, &w, why);
    store_read_end(txn);
    if (rc != SHOAL_OK) {
        return rc;
    }
    *out = (struct log_group_state){
        .hard_state = g->hard_state,
        .first_index = g->cut_index + 1,
        .last_index = g->last_index,
        .cut_term = g->cut_term,
        .bytes = g->bytes,
    };
    return SHOAL_OK;
}

enum shoal_err log_store_members(struct log_store *s, uint64_t group, char **data, size_t *len,
                                 struct errbuf *why)
{
    *data = NULL;
    *len = 0;
    struct store_txn *txn = NULL;
    struct log_record r;
    enum shoal_err rc = group_read_begin(s, group, &txn, &r, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    store_read_end(txn);
    *data = mem_strndup(r.group.members.data, r.group.members.len);
    *len = *data == NULL ? 0 : r.group.members.len;
    return *data == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

enum shoal_err log_store_read(struct log_store *s, uint64_t group, uint64_t lo, uint64_t hi,
                              bool (*each)(void *arg, const struct log_entry *e), void *arg,
                              struct errbuf *why)
{
    assert(lo <= hi && each != NULL);
    struct store_txn *txn = NULL;
    struct log_record r;
    enum shoal_err rc = group_read_begin(s, group, &txn, &r, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (lo < hi && (lo <= r.group.cut_index || hi > r.group.last_index + 1)) {
        rc = err_set(why, SHOAL_ENOTFOUND,
                     "log of group %" PRIu64 " holds entries %" PRIu64 " to %" PRIu64, group,
                     r.group.cut_index + 1, r.group.last_index);
    } else {
        struct entries_walk w = { .group = group, .next = lo, .hi = hi, .each = each, .arg = arg };
        rc = entries_walk(s, txn, &w, why);
    }
    store_read_end(txn);
    return rc;
}

enum shoal_err log_store_term(struct log_store *s, uint64_t group, uint64_t index, uint64_t *term,
                              struct errbuf *why)
{
    *term = 0;
    struct store_txn *txn = NULL;
    struct log_record r;
    enum shoal_err rc = group_read_begin(s, group, &txn, &r, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = log__term(txn, &s->tables, group, &r.group, index, term, why);
    store_read_end(txn);
    return rc;
}

enum shoal_err log_store_runs(struct log_store *s, uint64_t group, struct log_term_run **runs,
                              size_t *len, struct errbuf *why)
{
    *runs = NULL;
    *len = 0;
    struct store_txn *txn = NULL;
    struct log_record r;
    enum shoal_err rc = group_read_begin(s, group, &txn, &r, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = log__runs(txn, &s->tables, group, &r.group, runs, len, why);
    store_read_end(txn);
    return rc;
}

void log_store_stats(struct log_store *s, struct log_store_stats *out)
{
    struct store_stats stats;
    store_stats(s->store, &stats);
    *out = (struct log_store_stats){
        .batches = atomic_load(&s->batches),
        .commits = atomic_load(&s->commits),
        .map_bytes = stats.map_bytes,
        .used_bytes = stats.used_bytes,
        .free_bytes = stats.free_bytes,
    };
}
