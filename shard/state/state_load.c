/* Reading a dump into a new state.mdb.
 *
 * The stream is read through a window that always begins where the next undecided byte is. Entries
 * are written a window at a time: a transaction may be run again when the map grows, so it reads
 * the entries from the window anew and the window moves on only after the commit. Keys must ascend,
 * so pages are packed full. */
#include "shard/state/state_dump.h"

#include "base/array.h"
#include "base/bytes.h"
#include "base/mem.h"
#include "shard/state/state_attachments.h"
#include "shard/state/state_dump_format.h"
#include "shard/state/state_tables.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define WINDOW_BYTES ((size_t)4 << 20)
#define MAP_BYTES_MAX ((size_t)1 << 40)

struct dump_loading {
    const struct state_load *load;
    struct state state; /* with the tables that have come so far */
    uint64_t read;      /* bytes of the stream that came into the window so far */
    char *window;
    size_t begin, end, cap; /* what is undecided: begin <= end <= cap */
    /* The table under way: */
    enum state_table table;
    bool over;      /* its last entry was seen */
    size_t decided; /* by the transaction, from begin on */
};

static enum shoal_err malformed(const struct dump_loading *l, struct errbuf *why, const char *what)
{
    return err_set(why, SHOAL_ECORRUPT, "state dump: %s at byte %" PRIu64, what,
                   l->read - (l->end - l->begin));
}

/* --- the window ------------------------------------------------------------------------------- */

static size_t have(const struct dump_loading *l)
{
    return l->end - l->begin;
}

static enum shoal_err window_grow(struct dump_loading *l, size_t len, struct errbuf *why)
{
    if (l->begin > 0) {
        memmove(l->window, l->window + l->begin, have(l));
        l->end = have(l);
        l->begin = 0;
    }
    const enum shoal_err rc = ARRAY_RESERVE(NULL, l->window, 0, &l->cap, len);
    return rc == SHOAL_OK ? rc : err_set(why, rc, "out of memory for a state dump");
}

/* Brings in at least `len` bytes, and as many more as the window has room for. */
static enum shoal_err window_fill(struct dump_loading *l, size_t len, struct errbuf *why)
{
    if (have(l) >= len) {
        return SHOAL_OK;
    }
    if (len - have(l) > l->load->bytes - l->read) {
        return malformed(l, why, "it ends too early");
    }
    enum shoal_err rc = window_grow(l, len < WINDOW_BYTES ? WINDOW_BYTES : len, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const uint64_t left = l->load->bytes - l->read;
    const size_t room = l->cap - l->end;
    const size_t n = left < room ? (size_t)left : room;
    rc = l->load->read(l->load->arg, l->read, l->window + l->end, n, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    l->read += n;
    l->end += n;
    assert(have(l) >= len && l->end <= l->cap);
    return SHOAL_OK;
}

/* --- entries ---------------------------------------------------------------------------------- */

enum entry_is { ENTRY_WHOLE, ENTRY_CUT, ENTRY_NONE, ENTRY_BAD };

/* The entry at window + at; its length in any case but ENTRY_BAD, as far as it is known. */
static enum entry_is entry_at(const struct dump_loading *l, size_t at, struct slice *key,
                              struct slice *value, size_t *len)
{
    *len = DUMP_ENTRY_HEAD;
    if (l->end - at < DUMP_ENTRY_HEAD) {
        return ENTRY_CUT;
    }
    const size_t key_len = bytes_get_le16(l->window + at);
    const size_t value_len = bytes_get_le32(l->window + at + 2);
    if (key_len == 0 && value_len == 0) {
        return ENTRY_NONE;
    }
    if (key_len == 0 || key_len > STORE_KEY_MAX || value_len > STATE_DUMP_VALUE_MAX) {
        return ENTRY_BAD;
    }
    *len += key_len + value_len;
    if (l->end - at < *len) {
        return ENTRY_CUT;
    }
    *key = slice_make(l->window + at + DUMP_ENTRY_HEAD, key_len);
    *value = slice_make(l->window + at + DUMP_ENTRY_HEAD + key_len, value_len);
    return ENTRY_WHOLE;
}

static enum shoal_err take_entry(struct dump_loading *l, struct store_txn *txn, struct slice key,
                                 struct slice value, struct errbuf *why)
{
    if (l->load->is_new_shard && l->table == STATE_META && slice_is(key, STATE_CLOSING_KEY)) {
        return SHOAL_OK;
    }
    struct slice inner = { 0 };
    struct point_id id;
    if (state__is_sealed(l->table)) {
        const enum shoal_err rc = state__open(l->table, key, value, &inner, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    const enum meta_key kind = l->table == STATE_META ? state__meta_key(key, &id) : META_OTHER;
    if (kind != META_OTHER) {
        return kind == META_ATTACHMENT ? state_attachment_put(&l->state, txn, &id, inner, why)
                                       : malformed(l, why, "it refers to a replica's own files");
    }
    const enum shoal_err rc = store_append(txn, l->state.tables[l->table], key, value, why);
    return rc == SHOAL_EINVAL ? malformed(l, why, "keys do not ascend") : rc;
}

/* A store_write_fn: all entries that are whole in the window. */
static enum shoal_err take_window(void *arg, struct store_txn *txn, struct errbuf *why)
{
    struct dump_loading *l = arg;
    struct slice key;
    struct slice value;
    size_t at = l->begin;
    size_t len = 0;
    l->over = false;
    l->decided = 0;
    for (;;) {
        const enum entry_is is = entry_at(l, at, &key, &value, &len);
        if (is == ENTRY_BAD) {
            return malformed(l, why, "an entry's lengths are out of range");
        }
        if (is == ENTRY_CUT) {
            break;
        }
        at += len;
        l->decided = at - l->begin;
        if (is == ENTRY_NONE) {
            l->over = true;
            break;
        }
        const enum shoal_err rc = take_entry(l, txn, key, value, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

static enum shoal_err take_entries(struct dump_loading *l, struct errbuf *why)
{
    l->over = false;
    while (!l->over) {
        enum shoal_err rc;
        struct slice key;
        struct slice value;
        size_t len = 0;
        if (l->load->cancel != NULL && atomic_load(l->load->cancel)) {
            return err_set(why, SHOAL_ECANCELED, "the recovery was cancelled");
        }
        if (entry_at(l, l->begin, &key, &value, &len) == ENTRY_CUT) {
            rc = window_fill(l, len, why); /* the head, or all that it says */
            if (rc != SHOAL_OK) {
                return rc;
            }
            continue;
        }
        rc = store_write(l->state.store, take_window, l, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        assert(l->decided > 0); /* the first entry was whole */
        l->begin += l->decided;
    }
    return SHOAL_OK;
}

/* --- tables ----------------------------------------------------------------------------------- */

static enum shoal_err find_table(struct dump_loading *l, struct slice name, uint32_t *seen,
                                 struct errbuf *why)
{
    for (int t = 0; t < STATE_TABLES_LEN; t++) {
        const char *known = state__table_name((enum state_table)t);
        if (!slice_is(name, known)) {
            continue;
        }
        if ((*seen & (1u << t)) != 0) {
            return malformed(l, why, "a table is there twice");
        }
        *seen |= 1u << t;
        l->table = (enum state_table)t;
        return store_table_open(l->state.store, known, &l->state.tables[t], why);
    }
    return err_set(why, SHOAL_EUNSUPPORTED,
                   "state dump: a table that this version of the program does not know");
}

static enum shoal_err take_table(struct dump_loading *l, uint32_t *seen, bool *over,
                                 struct errbuf *why)
{
    enum shoal_err rc = window_fill(l, 1, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const size_t len = (uint8_t)l->window[l->begin++];
    if (len == 0 || len > DUMP_NAME_MAX) {
        *over = true;
        return len == 0 ? SHOAL_OK : malformed(l, why, "a table's name is too long");
    }
    rc = window_fill(l, len, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = find_table(l, slice_make(l->window + l->begin, len), seen, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    l->begin += len;
    return take_entries(l, why);
}

static enum shoal_err take_head(struct dump_loading *l, struct errbuf *why)
{
    enum shoal_err rc = window_fill(l, DUMP_HEAD, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const char *head = l->window + l->begin;
    if (memcmp(head, DUMP_MAGIC, 8) != 0 || bytes_get_le32(head + 12) != 0) {
        return malformed(l, why, "it is none");
    }
    if (bytes_get_le32(head + 8) != DUMP_VERSION) {
        return err_set(why, SHOAL_EUNSUPPORTED, "state dump: version %" PRIu32 " is not known",
                       bytes_get_le32(head + 8));
    }
    l->begin += DUMP_HEAD;
    return SHOAL_OK;
}

static enum shoal_err take_all(struct dump_loading *l, struct errbuf *why)
{
    uint32_t seen = 0;
    bool over = false;
    _Static_assert(STATE_TABLES_LEN <= 32, "a bit for each table");
    enum shoal_err rc = take_head(l, why);
    while (rc == SHOAL_OK && !over) {
        rc = take_table(l, &seen, &over, why);
    }
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (have(l) > 0 || l->read != l->load->bytes) {
        return malformed(l, why, "something follows its end");
    }
    return store_sync(l->state.store, why);
}

/* --- all of it -------------------------------------------------------------------------------- */

static void remove_files(const char *path)
{
    char lock[1100];
    (void)snprintf(lock, sizeof(lock), "%s-lock", path);
    (void)unlink(lock);
    (void)unlink(path);
}

enum shoal_err state_load(const struct state_load *load, struct errbuf *why)
{
    struct dump_loading l = { .load = load };
    const struct store_config config = {
        .path = load->path,
        .map_bytes = load->bytes < MAP_BYTES_MAX / 2 ? (size_t)load->bytes + (16u << 20)
                                                     : MAP_BYTES_MAX,
        .map_bytes_max = MAP_BYTES_MAX,
        .sync = STORE_SYNC_BUILD,
        .tables_max = STATE_TABLES_LEN,
    };
    if (access(load->path, F_OK) == 0) {
        return err_set(why, SHOAL_EEXISTS, "%s is there already", load->path);
    }
    state__place_attachments(&l.state, load->path);
    enum shoal_err rc = store_open(&config, &l.state.store, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = take_all(&l, why);
done:
    store_close(l.state.store);
    mem_free(l.window);
    if (rc != SHOAL_OK) {
        remove_files(load->path);
    }
    return rc;
}
