#include "shard/state/state_sealed.h"

#include "base/array.h"
#include "base/mem.h"
#include "base/order.h"
#include "shard/state/postings_key.h"
#include "shard/state/state_attachments.h"

#include <stdlib.h>

#define FILES_TABLE "attachments"
/* In the value under STATE_COUNTERS_KEY. */
#define COUNTERS_AT_OPS 48U
/* Up to so many rows, the head also has what counts the points of each payload index. */
#define COUNTED_ROWS_MAX (UINT64_C(1) << 18)
/* A scan keeps a slice for one step, and a cursor for the next. */
#define SCAN_STEPS 2U
#define TXN_BYTES (4U << 20)
#define MAP_BYTES_MAX ((size_t)1 << 40)

SCOPE_POINTER(struct store_cursor, store_cursor_close);
SCOPE_POINTER(struct store, store_close);

static enum shoal_err check_cancel(const atomic_bool *cancel, struct errbuf *why)
{
    return cancel != NULL && atomic_load(cancel)
               ? err_set(why, SHOAL_ECANCELED, "the copy of a state was canceled")
               : SHOAL_OK;
}

static enum shoal_err check_entry(enum state_table t, struct slice key, struct slice value,
                                  struct errbuf *why)
{
    struct slice inner;
    return t == STATE_POSTINGS ? postings_entry_check(key, value, why)
                               : state__open(t, key, value, &inner, why);
}

/* --- the postings that opening reads ---------------------------------------------------------- */

/* Both are included. An empty `last` is the end of the table. */
struct key_range {
    struct posting_key first, last;
};

struct key_ranges {
    struct key_range *items; /* ascending */
    size_t len;
};

static enum shoal_err keep_key(enum shoal_err rc, struct slice key, struct posting_key *out)
{
    TRY(rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc);
    TRY(key.len <= sizeof(out->bytes) ? SHOAL_OK : SHOAL_ECORRUPT);
    out->len = key.len;
    if (key.len > 0) {
        memcpy(out->bytes, key.data, key.len);
    }
    return SHOAL_OK;
}

/* A walk over the keys that begin with `head` also touches the entry on either side of them. */
static enum shoal_err add_range(struct store_cursor *c, struct posting_key head,
                                struct arena *arena, struct key_ranges *out)
{
    struct key_range range;
    struct slice key;
    struct slice value;
    const enum shoal_err found = store_cursor_seek(c, posting__key(&head), &key, &value);
    TRY(found == SHOAL_ENOTFOUND ? SHOAL_OK : found);
    const enum shoal_err before = found == SHOAL_OK ? store_cursor_prev(c, &key, &value)
                                                    : store_cursor_last(c, &key, &value);
    TRY(keep_key(before, key, &range.first));
    memset(head.bytes + head.len, UINT8_MAX, sizeof(head.bytes) - head.len);
    head.len = sizeof(head.bytes);
    const enum shoal_err behind = store_cursor_seek(c, posting__key(&head), &key, &value);
    TRY(keep_key(behind, key, &range.last));
    return ARRAY_PUSH(arena, out->items, out->len, NULL, range);
}

static int by_number(const void *a, const void *b)
{
    return order_u32(&((const struct field *)a)->number, &((const struct field *)b)->number);
}

static enum shoal_err find_ranges(const struct state *s, struct store_txn *txn, uint64_t rows,
                                  struct arena *arena, struct key_ranges *out, struct errbuf *why)
{
    static const char typed[POSTING_TRAIT_LEN] = { POSTING_TYPED };
    struct fields fields;
    SCOPED(store_cursor_close) struct store_cursor *c = NULL;
    TRY(state_fields_load(s, txn, arena, &fields, why));
    TRY(store_cursor_open(txn, s->tables[STATE_POSTINGS], &c, why));
    if (fields.len > 1) {
        qsort(fields.items, fields.len, sizeof(*fields.items), by_number);
    }
    for (const struct field *f = fields.items; f != NULL && f < fields.items + fields.len; f++) {
        if (f->type == FIELD_TEXT || rows <= COUNTED_ROWS_MAX) {
            const struct slice trait = slice_make(typed, sizeof(typed));
            TRY(add_range(c, posting__head(f->number, POSTING_TRAIT, trait), arena, out));
        }
        if (f->type == FIELD_TEXT) {
            const struct slice all = slice_make(NULL, 0);
            TRY(add_range(c, posting__head(f->number, POSTING_FILE, all), arena, out));
        }
    }
    return SHOAL_OK;
}

/* Keys are asked in ascending order. */
static bool ranges_have(struct key_ranges *r, struct slice key)
{
    while (r->len > 0 && r->items->last.len > 0 &&
           slice_compare(key, posting__key(&r->items->last)) > 0) {
        r->items++;
        r->len--;
    }
    return r->len > 0 && slice_compare(key, posting__key(&r->items->first)) >= 0;
}

/* --- sealing ---------------------------------------------------------------------------------- */

struct state_sealing {
    const struct state *state;
    struct store_txn *txn;
    bool is_publication;
    const atomic_bool *cancel;
    struct tables_writer *writer;
    struct key_ranges postings;
    enum state_table table; /* that is being written */
    size_t attachments;     /* so far */
    struct buf *file;
};

static enum shoal_err seal_counters(struct state_sealing *t, struct slice key, struct slice value,
                                    struct errbuf *why)
{
    uint8_t copy[STATE_SEAL_LEN + STATE_COUNTERS_LEN];
    TRY(value.len == sizeof(copy) ? SHOAL_OK : SHOAL_ECORRUPT);
    memcpy(copy, value.data, sizeof(copy));
    bytes_put_le64(copy + STATE_SEAL_LEN + COUNTERS_AT_OPS, 0);
    state__seal(key, copy + STATE_SEAL_LEN, STATE_COUNTERS_LEN);
    return table_writer_add(t->writer, key, slice_make(copy, sizeof(copy)), true, why);
}

/* The first attachment is resident, since it tells that there are any. */
static enum shoal_err seal_meta(struct state_sealing *t, struct slice key, struct slice value,
                                struct errbuf *why)
{
    struct point_id id;
    const enum meta_key kind = state__meta_key(key, &id);
    const bool is_dead_file = kind == META_LOCAL && value.len == STATE_SEAL_LEN;
    if (is_dead_file || (t->is_publication && slice_is(key, STATE_CLOSING_KEY))) {
        return SHOAL_OK;
    }
    if (t->is_publication && slice_is(key, STATE_COUNTERS_KEY)) {
        return seal_counters(t, key, value, why);
    }
    const bool is_resident = (kind != META_ATTACHMENT && kind != META_ATTACHMENT_FILE) ||
                             (t->attachments++ == 0 &&
                              value.len < STATE_SEAL_LEN + ATTACHMENT_FILE_BYTES_MIN);
    return table_writer_add(t->writer, key, value, is_resident, why);
}

static enum shoal_err seal_entry(void *arg, struct slice key, struct slice value,
                                 struct errbuf *why)
{
    struct state_sealing *t = arg;
    TRY(check_cancel(t->cancel, why));
    TRY(check_entry(t->table, key, value, why));
    if (t->table == STATE_META) {
        return seal_meta(t, key, value, why);
    }
    const bool is_resident = t->table == STATE_SEGMENTS || t->table == STATE_RECALL ||
                             t->table == STATE_FIELDS ||
                             (t->table == STATE_POSTINGS && ranges_have(&t->postings, key));
    return table_writer_add(t->writer, key, value, is_resident, why);
}

static enum shoal_err seal_file(void *arg, struct slice key, struct slice value, struct errbuf *why)
{
    struct state_sealing *t = arg;
    struct point_id id;
    if (state__meta_key(key, &id) != META_ATTACHMENT_FILE) {
        return SHOAL_OK;
    }
    TRY(check_cancel(t->cancel, why));
    TRY(state_attachment_get(t->state, t->txn, &id, t->file, &value, why));
    return table_writer_add(t->writer, key, value, false, why);
}

enum shoal_err state_seal(const struct state *s, struct store_txn *txn, bool is_publication,
                          const atomic_bool *cancel, struct tables_writer *w, struct errbuf *why)
{
    const struct slice start = slice_make(NULL, 0);
    struct state_meta meta;
    SCOPED(arena_release) struct arena arena = arena_make(SIZE_MAX);
    SCOPED(buf_release) struct buf file = { 0 };
    struct state_sealing t = { s, txn, is_publication, cancel, w, .file = &file };
    TRY(state_meta_get(s, txn, &meta, why));
    TRY(find_ranges(s, txn, meta.next_row, &arena, &t.postings, why));
    const struct state_key growing = state__u64_key(meta.growing_begin);
    for (t.table = 0; t.table < STATE_TABLES_LEN; t.table++) {
        const bool has_ops = t.table == STATE_OPS || t.table == STATE_OP_RING;
        if (t.table != STATE_CHECKED && !(has_ops && is_publication)) {
            const struct slice from = t.table == STATE_ROWS ? state__key(&growing) : start;
            TRY(store_each(txn, s->tables[t.table], from, seal_entry, &t, why));
            TRY(table_writer_end(w, state__table_name(t.table), why));
        }
    }
    TRY(store_each(txn, s->tables[STATE_META], start, seal_file, &t, why));
    return table_writer_end(w, FILES_TABLE, why);
}

/* --- opening ---------------------------------------------------------------------------------- */

/* Sets of rows and the definitions of fields refer to their entries. */
static uint32_t lifetime_of(enum state_table t)
{
    return t == STATE_POSTINGS || t == STATE_FIELDS ? 0 : STORE_SEALED_STEPS;
}

enum shoal_err state_open_sealed(struct slice section, struct sealed_reader *reader, bool is_scan,
                                 struct tables **tables, struct state **out, struct errbuf *why)
{
    struct table_use uses[STATE_TABLES_LEN + 1];
    struct state *s = *out = mem_calloc(1, sizeof(*s));
    *tables = NULL;
    TRY_ALLOC(s);
    s->has_only_records = true; /* shard_seal converts first. */
    for (enum state_table t = 0; t < STATE_TABLES_LEN; t++) {
        s->tables[t] = (store_table)t;
        uses[t] = (struct table_use){ .name = state__table_name(t),
                                      .lifetime = is_scan ? SCAN_STEPS : lifetime_of(t),
                                      .stays_remote = t == STATE_OPS || t == STATE_OP_RING };
    }
    uses[STATE_SEALED_FILES] = (struct table_use){ FILES_TABLE, 1, true };
    TRY(tables_open(section, reader, uses, STATE_TABLES_LEN + 1, tables, why));
    return store_open_sealed(*tables, &s->store);
}

/* --- turning it back -------------------------------------------------------------------------- */

/* Each transaction takes some entries from `from` on. It may run again, so only its caller moves.
 */
struct state_unsealing {
    const struct state *sealed;
    struct store_txn *source;
    struct state made;
    bool is_new_shard;
    enum state_table table;
    struct slice from;
    /* Of the transaction: */
    struct store_txn *txn;
    size_t bytes;
    char next[STORE_KEY_MAX];
    size_t next_len; /* 0: it has come to the end of the table */
};

/* The new replica numbers the files of attachments by itself. */
static enum shoal_err unseal_meta(struct state_unsealing *u, struct slice key, struct slice value,
                                  struct errbuf *why)
{
    SCOPED(buf_release) struct buf room = { 0 };
    struct point_id id;
    const enum meta_key kind = state__meta_key(key, &id);
    if (kind == META_LOCAL || (u->is_new_shard && slice_is(key, STATE_CLOSING_KEY))) {
        return SHOAL_OK;
    }
    if (kind == META_OTHER) {
        return store_put(u->txn, u->made.tables[STATE_META], key, value, why);
    }
    TRY(state_attachment_get(u->sealed, u->source, &id, &room, &value, why));
    u->bytes += value.len;
    return state_attachment_put(&u->made, u->txn, &id, value, why);
}

static enum shoal_err unseal_entry(void *arg, struct slice key, struct slice value,
                                   struct errbuf *why)
{
    struct state_unsealing *u = arg;
    if (u->bytes >= TXN_BYTES) {
        memcpy(u->next, key.data, key.len);
        u->next_len = key.len;
        return SHOAL_ENOTFOUND;
    }
    u->bytes += key.len + value.len;
    TRY(check_entry(u->table, key, value, why));
    return u->table == STATE_META ? unseal_meta(u, key, value, why)
                                  : store_append(u->txn, u->made.tables[u->table], key, value, why);
}

static enum shoal_err unseal_some(void *arg, struct store_txn *txn, struct errbuf *why)
{
    struct state_unsealing *u = arg;
    u->txn = txn;
    u->bytes = u->next_len = 0;
    return store_each(u->source, u->sealed->tables[u->table], u->from, unseal_entry, u, why);
}

static enum shoal_err unseal_table(struct state_unsealing *u, const atomic_bool *cancel,
                                   struct errbuf *why)
{
    char from[STORE_KEY_MAX];
    TRY(store_table_open(u->made.store, state__table_name(u->table), &u->made.tables[u->table],
                         why));
    do {
        TRY(check_cancel(cancel, why));
        TRY(store_write(u->made.store, unseal_some, u, why));
        memcpy(from, u->next, u->next_len);
        u->from = slice_make(u->next_len > 0 ? from : NULL, u->next_len);
    } while (u->next_len > 0);
    return SHOAL_OK;
}

enum shoal_err state_unseal(struct state *sealed, const char *path, bool is_new_shard,
                            const atomic_bool *cancel, struct errbuf *why)
{
    SCOPED(store_read_end) struct store_txn *source = NULL;
    SCOPED(store_close) struct store *store = NULL;
    struct store_config config = { .path = path,
                                   .map_bytes = 4 * (size_t)TXN_BYTES,
                                   .map_bytes_max = MAP_BYTES_MAX,
                                   .sync = STORE_SYNC_BUILD,
                                   .tables_max = STATE_TABLES_LEN };
    TRY(store_read_begin(sealed->store, &source, why));
    for (enum state_table t = 0; t < STATE_TABLES_LEN; t++) {
        uint64_t bytes = 0;
        TRY(store_table_bytes(source, sealed->tables[t], &bytes));
        config.map_bytes += 2 * min_u64(bytes, MAP_BYTES_MAX / (4 * (size_t)STORE_TABLES_MAX));
    }
    TRY(store_open(&config, &store, why));
    struct state_unsealing u = { sealed, source, { .store = store }, .is_new_shard = is_new_shard };
    state__place_attachments(&u.made, path);
    for (u.table = 0; u.table < STATE_TABLES_LEN; u.table++) {
        TRY(unseal_table(&u, cancel, why));
    }
    return store_sync(store, why);
}
