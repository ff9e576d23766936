/* Deleted bytes remain in five places:
 *
 *     free pages         They get zeros once no reader and no durable commit can lead to them.
 *     gaps and tails     The middle of a tree's page and the end of a long value get zeros.
 *     keys of branches   A deleted key stays as a separator. From where it differs from the next
 *                        living key, its bytes become 0xff. Any mix of old and new bytes still
 *                        separates the same keys, so readers and torn writes are safe.
 *     the file's end     A commit that failed may have written pages there, which are cut off.
 *     LMDB's buffers     It reuses them without clearing, and would write old bytes into the gaps
 *                        of later pages. A transaction fills them with zeros and is rolled back.
 *
 * The single byte that pads an entry of odd length is left as it is.
 *
 * Each page has a mark in memory, which it loses when a commit frees it. LMDB copies the path to
 * every page that it changes, so a marked branch has only marked pages below it, and is skipped.
 *
 * The work is done in slices, each under the writer's lock and from the latest commit. Rejected:
 * copying the living entries to a new file, which costs the size of the store for every delete. */
#include "shard/store/store_wipe.h"

#include "base/bytes.h"
#include "base/clock.h"
#include "base/mem.h"
#include "shard/store/store_mdb.h"
#include "shard/store/store_page.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define SLICE_PAGES 1024
/* A slice may clear one more free page for each so many that it looks at. */
#define LOOKS_A_PAGE 256U
/* The tree of tables and one table. One more page is for ranges that are cleared. */
#define LEVELS (2 * (size_t)TREE_DEPTH_MAX)
/* LMDB's buffers are a stack. So many clean ones in a row show that the rest is clean, too. */
#define CLEAN_BUFFERS 8U
/* A transaction with more changes may have spilled pages that it then gave back unrecorded. */
#define SPILL_CHANGES 8192U
#define FREE_TABLE 0U
#define MAIN_TABLE 1U
/* Ends a slice, whose transaction must not commit. */
#define ROLL_BACK SHOAL_ENOTFOUND

enum page_mark { MARK_NONE, MARK_IN_USE, MARK_FREE };

struct wipe {
    struct store *s;
    struct errbuf *why;
    size_t page_bytes;
    uint8_t *pages;
    uint16_t *starts;
    struct store_meta meta; /* of the slice */
    uint64_t churn;         /* how many pages commits had touched before the slice; 0: unknown */
    int64_t left;           /* pages that the slice may still read */
    bool has_written;
    bool releases;         /* Free pages become holes. */
    uint64_t clean_commit; /* All of its pages were wiped. 0: there is none yet. */
};

enum shoal_err wipe_pause(const struct wipe_wait *wait, uint32_t ms, struct errbuf *why)
{
    if (wait->cancel != NULL && atomic_load(wait->cancel)) {
        return err_set(why, SHOAL_ECANCELED, "the erasure was interrupted");
    }
    if (wait->deadline_ns != 0 && clock_mono_ns(wait->clock) >= wait->deadline_ns) {
        return err_set(why, SHOAL_ETIMEOUT, "deleted data is still being erased");
    }
    clock_pause_until(clock_real(), clock_mono_ns(clock_real()) + (ms * UINT64_C(1000000)));
    return SHOAL_OK;
}

/* --- marks ------------------------------------------------------------------------------------ */

/* A value of the table of free pages is a count and then the pages. */
static uint64_t listed_page(const MDB_val *list, size_t i)
{
    return bytes_get_le64((const uint8_t *)list->mv_data + (i * sizeof(uint64_t)));
}

static size_t listed_len(const MDB_val *list)
{
    const size_t room = list->mv_size / sizeof(uint64_t);
    return room == 0 || listed_page(list, 0) >= room ? 0 : (size_t)listed_page(list, 0);
}

static bool unmark_freed(struct store *s)
{
    struct store_marks *m = &s->marks;
    MDB_txn *txn = NULL;
    MDB_cursor *cursor = NULL;
    MDB_val key;
    MDB_val list = { 0, NULL };
    if (mdb_txn_begin(s->env, NULL, MDB_RDONLY, &txn) != MDB_SUCCESS) {
        return false;
    }
    int mrc = mdb_cursor_open(txn, FREE_TABLE, &cursor);
    if (mrc == MDB_SUCCESS) {
        mrc = mdb_cursor_get(cursor, &key, &list, MDB_LAST); /* The key is the commit's number. */
        mdb_cursor_close(cursor);
    }
    for (size_t i = listed_len(&list); mrc == MDB_SUCCESS && i > 0; i--) {
        if (listed_page(&list, i) < m->len) {
            m->of[listed_page(&list, i)] = MARK_NONE;
        }
        m->freed++;
    }
    mdb_txn_abort(txn);
    return mrc == MDB_SUCCESS || mrc == MDB_NOTFOUND;
}

void store__note_write(const struct store_txn *txn, enum store_outcome outcome)
{
    struct store_marks *m = &txn->store->marks;
    if (m->len > 0 && outcome == STORE_COMMITTED && !unmark_freed(txn->store)) {
        m->len = 0;
    }
    if (outcome == STORE_FAILED || txn->changes > SPILL_CHANGES) {
        for (size_t i = 0; i < m->len; i++) {
            m->of[i] = m->of[i] == MARK_FREE ? MARK_NONE : m->of[i];
        }
    }
}

/* --- bytes ------------------------------------------------------------------------------------ */

static enum shoal_err damaged(const struct wipe *w, uint64_t number)
{
    return err_set(w->why, SHOAL_ECORRUPT, "%s is damaged at page %" PRIu64 ", and is not wiped",
                   store__path(w->s), number);
}

static uint8_t *page_at(const struct wipe *w, size_t level)
{
    return w->pages + (level * w->page_bytes);
}

static enum shoal_err read_page(struct wipe *w, uint64_t number, size_t level)
{
    if (number > w->meta.last_page) {
        return damaged(w, number);
    }
    w->left--;
    const ssize_t n = pread(w->s->disk.fd, page_at(w, level), w->page_bytes,
                            (off_t)(number * w->page_bytes));
    return n < 0 ? err_errno(w->why, errno, "read of %s", store__path(w->s))
                 : ((size_t)n == w->page_bytes ? SHOAL_OK : damaged(w, number));
}

/* Fills a range of the page that was read to this level, there and in the file. */
static enum shoal_err fill(struct wipe *w, uint64_t number, size_t level, size_t from, size_t to,
                           uint8_t byte)
{
    uint8_t *p = page_at(w, level) + from;
    if (bytes_are_all(p, to - from, byte)) {
        return SHOAL_OK;
    }
    memset(p, byte, to - from);
    w->has_written = true;
    const ssize_t n = pwrite(w->s->disk.fd, p, to - from, (off_t)((number * w->page_bytes) + from));
    return n == (ssize_t)(to - from)
               ? SHOAL_OK
               : err_errno(w->why, n < 0 ? errno : ENOSPC, "wiping of %s", store__path(w->s));
}

/* --- pages in use ----------------------------------------------------------------------------- */

static bool is_wiped(const struct wipe *w, uint64_t number)
{
    return number < w->s->marks.len && w->s->marks.of[number] == MARK_IN_USE;
}

static enum shoal_err read_tree_page(struct wipe *w, uint64_t number, size_t level)
{
    TRY(level < LEVELS ? read_page(w, number, level) : damaged(w, number));
    const uint8_t *page = page_at(w, level);
    const bool is_leaf = page_flags(page) == PAGE_LEAF;
    return page_number(page) == number && (is_leaf || page_flags(page) == PAGE_BRANCH) &&
                   page_is_filled(page, w->page_bytes, is_leaf, w->starts)
               ? SHOAL_OK
               : damaged(w, number);
}

/* LMDB may leave a list of free pages shorter than its value. */
static size_t used_len(const uint8_t *value, size_t len, bool is_list)
{
    const MDB_val list = { len, (void *)value };
    return is_list && len >= sizeof(uint64_t) ? (listed_len(&list) + 1) * sizeof(uint64_t) : len;
}

/* A value that replaced a longer one within a transaction has kept all pages of that one. */
static enum shoal_err wipe_long(struct wipe *w, const uint8_t *node, bool is_list)
{
    const uint64_t first = bytes_get_le64(node_value(node));
    const uint8_t *page = page_at(w, LEVELS);
    if (is_wiped(w, first)) {
        return SHOAL_OK;
    }
    TRY(read_page(w, first, LEVELS));
    const uint64_t end = PAGE_HEAD + used_len(page + PAGE_HEAD, node_value_len(node), is_list);
    const uint64_t run = page_run(page);
    if (page_number(page) != first || page_flags(page) != PAGE_LONG || run * w->page_bytes < end ||
        first + run > w->meta.last_page + 1) {
        return damaged(w, first);
    }
    for (uint64_t i = end / w->page_bytes; i < run; i++) {
        const size_t from = i == end / w->page_bytes ? end % w->page_bytes : 0;
        TRY(i == 0 ? SHOAL_OK : read_page(w, first + i, LEVELS));
        if (from == 0 && page_number(page) == first + i) {
            return damaged(w, first); /* The run reaches into another's page. */
        }
        TRY(fill(w, first + i, LEVELS, from, w->page_bytes, 0));
    }
    memset(&w->s->marks.of[first], MARK_IN_USE, run);
    return SHOAL_OK;
}

/* The branch lies at `level`, and the node's child at the next one. */
static enum shoal_err wipe_separator(struct wipe *w, uint64_t number, size_t level,
                                     const uint8_t *node)
{
    size_t leaf = level + 1;
    for (; page_flags(page_at(w, leaf)) == PAGE_BRANCH; leaf++) {
        TRY(read_tree_page(w, node_child(page_node(page_at(w, leaf), 0)), leaf + 1));
    }
    const uint8_t *living = page_node(page_at(w, leaf), 0);
    const size_t len = node_key_len(node);
    size_t i = 0;
    while (i < len && i < node_key_len(living) && node_key(node)[i] == node_key(living)[i]) {
        i++;
    }
    if (i == len || i == node_key_len(living) || node_key(node)[i] > node_key(living)[i]) {
        return SHOAL_OK;
    }
    const size_t at = (size_t)(node_key(node) - page_at(w, level));
    return fill(w, number, level, at + i + 1, at + len, UINT8_MAX);
}

/* Marks the page unless the slice has ended before all below it was wiped. The keys of free pages
 * are numbers, which tell nothing and have another order. */
/* NOLINTNEXTLINE(misc-no-recursion): It goes LEVELS deep at most. */
static enum shoal_err wipe_tree(struct wipe *w, uint64_t number, size_t level, bool has_keys)
{
    if (number == TREE_NO_ROOT || is_wiped(w, number)) {
        return SHOAL_OK;
    }
    enum shoal_err rc = w->left > 0 ? read_tree_page(w, number, level) : ROLL_BACK;
    const uint8_t *page = page_at(w, level);
    for (size_t i = 0; rc == SHOAL_OK && i < page_nodes(page); i++) {
        const uint8_t *node = page_node(page, i);
        if (page_flags(page) == PAGE_BRANCH) {
            const bool is_new = has_keys && !is_wiped(w, node_child(node));
            rc = wipe_tree(w, node_child(node), level + 1, has_keys);
            rc = rc == SHOAL_OK && is_new ? wipe_separator(w, number, level, node) : rc;
        } else if (node_flags(node) == NODE_TABLE && node_value_len(node) == TREE_BYTES) {
            rc = wipe_tree(w, tree_from(node_value(node)).root, level + 1, true);
        } else if (node_flags(node) == NODE_LONG) {
            rc = wipe_long(w, node, !has_keys);
        } else if (!has_keys) {
            const size_t at = (size_t)(node_value(node) - page);
            const size_t len = node_value_len(node);
            rc = fill(w, number, level, at + used_len(page + at, len, true), at + len, 0);
        }
    }
    rc = rc == SHOAL_OK ? fill(w, number, level, page_lower(page), page_upper(page), 0) : rc;
    if (rc == SHOAL_OK) {
        w->s->marks.of[number] = MARK_IN_USE;
    }
    return rc;
}

/* Each round takes one buffer for a new leaf, which two values fill to its last byte. */
static enum shoal_err wipe_buffers(struct wipe *w, struct store_txn *txn)
{
    uint16_t keys[] = { 1, 2 };
    const size_t len = ((w->page_bytes - PAGE_HEAD) / 2) - sizeof(uint16_t) - NODE_HEAD -
                       sizeof(keys[0]);
    int mrc = MDB_SUCCESS;
    for (unsigned clean = 0; clean < CLEAN_BUFFERS && mrc == MDB_SUCCESS;) {
        clean++;
        mrc = mdb_drop(txn->mdb, MAIN_TABLE, 0);
        for (size_t i = 0; i < 2 && mrc == MDB_SUCCESS; i++) {
            MDB_val key = { sizeof(keys[i]), &keys[i] };
            MDB_val room = { len, NULL };
            mrc = mdb_put(txn->mdb, MAIN_TABLE, &key, &room, MDB_RESERVE);
            if (mrc == MDB_SUCCESS && !bytes_are_all(room.mv_data, len, 0)) {
                memset(room.mv_data, 0, len);
                clean = 0;
            }
        }
    }
    return mrc == MDB_SUCCESS ? SHOAL_OK : store__txn_failed(txn, mrc, w->why, "wipe");
}

/* --- free pages ------------------------------------------------------------------------------- */

/* A line of LMDB's list of readers ends with the commit that the reader sees. */
static int note_reader(const char *line, void *oldest)
{
    const char *last = strrchr(line, ' ');
    char *end = NULL;
    const uint64_t commit = last == NULL ? 0 : strtoull(last, &end, 10);
    if (end != last && commit < *(uint64_t *)oldest) {
        *(uint64_t *)oldest = commit;
    }
    return 0;
}

static uint64_t oldest_reader(const struct store *s)
{
    uint64_t oldest = UINT64_MAX;
    return mdb_reader_list(s->env, note_reader, &oldest) < 0 ? 0 : oldest;
}

/* Punches a hole for the i-th page of a list and its free neighbours behind it, and returns the
 * page at which that ends. Where the file system cannot, the pages get zeros as usual. */
static uint64_t release_run(const struct wipe *w, const MDB_val *list, size_t i)
{
    const uint64_t first = listed_page(list, i);
    uint64_t end = first;
    for (; i > 0 && listed_page(list, i) == end && end <= w->meta.last_page &&
           w->s->marks.of[end] != MARK_IN_USE;
         i--) {
        end++;
    }
    (void)fallocate(w->s->disk.fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                    (off_t)(first * w->page_bytes), (off_t)((end - first) * w->page_bytes));
    return end;
}

static enum shoal_err wipe_listed(struct wipe *w, const MDB_val *list, size_t *looks)
{
    uint8_t *marks = w->s->marks.of;
    uint64_t released_to = 0;
    for (size_t i = listed_len(list); i > 0; i--) {
        const uint64_t number = listed_page(list, i);
        w->left += ++*looks % LOOKS_A_PAGE == 0;
        if (number < 2 || number > w->meta.last_page || marks[number] == MARK_IN_USE) {
            return damaged(w, number);
        }
        if (marks[number] == MARK_FREE) {
            continue;
        }
        if (w->releases && number >= released_to) {
            released_to = release_run(w, list, i);
            w->has_written = true;
        }
        TRY(w->left > 0 ? read_page(w, number, LEVELS) : ROLL_BACK);
        TRY(fill(w, number, LEVELS, 0, w->page_bytes, 0));
        marks[number] = MARK_FREE;
    }
    return SHOAL_OK;
}

/* The clean commit was synced, and the one before the last is always durable. LMDB moves pages
 * between lists only below these bounds. Leaves w->left at 0 or less unless all is wiped. */
static enum shoal_err wipe_free_pages(struct wipe *w)
{
    const uint64_t durable = w->meta.commit - (w->meta.commit > w->clean_commit);
    const uint64_t oldest = oldest_reader(w->s);
    const uint64_t through = oldest < durable ? oldest : durable;
    MDB_txn *txn = NULL;
    MDB_cursor *cursor = NULL;
    MDB_val key;
    MDB_val list;
    size_t looks = 0;
    enum shoal_err rc = SHOAL_OK;
    int mrc = mdb_txn_begin(w->s->env, NULL, MDB_RDONLY, &txn);
    mrc = mrc == MDB_SUCCESS ? mdb_cursor_open(txn, FREE_TABLE, &cursor) : mrc;
    while (mrc == MDB_SUCCESS && rc == SHOAL_OK) {
        mrc = mdb_cursor_get(cursor, &key, &list, MDB_NEXT);
        if (mrc == MDB_SUCCESS && bytes_get_le64(key.mv_data) <= through) {
            rc = wipe_listed(w, &list, &looks);
        }
    }
    mdb_cursor_close(cursor);
    mdb_txn_abort(txn);
    return mrc == MDB_SUCCESS || mrc == MDB_NOTFOUND ? rc : store__fail(w->s, mrc, w->why, "wipe");
}

/* --- slices ----------------------------------------------------------------------------------- */

/* A slice does more than the commits since the last one have undone, so that the wipe ends. */
static enum shoal_err begin_slice(struct wipe *w, struct store_txn *txn)
{
    struct store_marks *m = &w->s->marks;
    const uint64_t commit = mdb_txn_id(txn->mdb) - 1;
    const uint64_t bytes = store__bytes_named(w->s);
    const size_t len = bytes / w->page_bytes;
    if (len > m->len) {
        uint8_t *grown = mem_realloc(m->of, len);
        if (grown == NULL) {
            return err_set(w->why, SHOAL_ENOMEM, "out of memory for a wipe");
        }
        memset(grown + m->len, MARK_NONE, len - m->len);
        m->of = grown;
        m->len = len;
    }
    const uint64_t churn = (2 * m->freed) + len;
    w->left = SLICE_PAGES + (int64_t)(w->churn == 0 ? 0 : churn - w->churn);
    w->churn = churn;
    w->meta.last_page = len - 1;
    TRY(store_disk__resize(&w->s->disk, bytes, w->why));
    TRY(read_page(w, commit % 2, 0));
    w->meta = meta_from(page_at(w, 0) + PAGE_HEAD);
    return w->meta.commit == commit && w->meta.last_page == len - 1 ? SHOAL_OK
                                                                    : damaged(w, commit % 2);
}

/* Returns ROLL_BACK unless it fails. Afterwards w->left is positive if the phase is complete. */
static enum shoal_err run_slice(void *arg, struct store_txn *txn, struct errbuf *why)
{
    struct wipe *w = arg;
    (void)why; /* It is w->why. */
    enum shoal_err rc = begin_slice(w, txn);
    if (rc == SHOAL_OK && w->clean_commit != 0) {
        rc = wipe_free_pages(w);
    } else if (rc == SHOAL_OK) {
        rc = wipe_tree(w, w->meta.tables.root, 0, true);
        rc = rc == SHOAL_OK ? wipe_tree(w, w->meta.free.root, 0, false) : rc;
        rc = rc == SHOAL_OK ? wipe_buffers(w, txn) : rc;
    }
    w->left = rc == SHOAL_OK;
    return rc == SHOAL_OK ? ROLL_BACK : rc;
}

static enum shoal_err run_phase(struct wipe *w, const struct wipe_wait *wait)
{
    for (;;) {
        w->has_written = false;
        enum shoal_err rc = store_write_freeing(w->s, run_slice, w, w->why);
        if (rc == ROLL_BACK) {
            rc = w->has_written || w->left > 0 ? store_sync(w->s, w->why) : SHOAL_OK;
        }
        if (rc != SHOAL_OK || w->left > 0) {
            return rc;
        }
        rc = wipe_pause(wait, 1, w->why); /* The lock is not fair: writers need this to get it. */
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
}

static enum shoal_err wipe_store(struct store *s, bool releases, const struct wipe_wait *wait,
                                 struct errbuf *why)
{
    const uint64_t wanted = atomic_load(&s->marks.wanted);
    MDB_stat stat;
    store__gate_enter(s);
    mdb_env_stat(s->env, &stat);
    store__gate_leave(s);
    struct wipe w = { .s = s,
                      .why = why,
                      .releases = releases,
                      .page_bytes = stat.ms_psize,
                      .pages = mem_calloc(LEVELS + 1, stat.ms_psize),
                      .starts = mem_calloc(stat.ms_psize / 2, sizeof(*w.starts)) };
    enum shoal_err rc = w.pages == NULL || w.starts == NULL
                            ? err_set(why, SHOAL_ENOMEM, "out of memory for a wipe")
                            : run_phase(&w, wait);
    w.clean_commit = w.meta.commit;
    for (unsigned polls = 0; rc == SHOAL_OK && oldest_reader(s) < w.clean_commit; polls++) {
        rc = polls < WIPE_READER_POLLS
                 ? wipe_pause(wait, WIPE_POLL_MS, why)
                 : err_set(why, SHOAL_EBUSY, "deleted data of %s is still being read",
                           store__path(s));
    }
    rc = rc == SHOAL_OK ? run_phase(&w, wait) : rc;
    if (rc == SHOAL_OK) {
        atomic_store(&s->marks.served, wanted);
    }
    mem_free(w.pages);
    mem_free(w.starts);
    return rc;
}

enum shoal_err store_wipe(struct store *s, const struct wipe_wait *wait, struct errbuf *why)
{
    return wipe_store(s, false, wait, why);
}

enum shoal_err store_release_free(struct store *s, const struct wipe_wait *wait, struct errbuf *why)
{
    return wipe_store(s, true, wait, why);
}

void store_want_wipe(struct store *s)
{
    atomic_fetch_add(&s->marks.wanted, 1);
}

bool store_wants_wipe(const struct store *s)
{
    return atomic_load(&s->marks.served) != atomic_load(&s->marks.wanted);
}
