/* catalog.mdb has five tables:
 *
 *     catalog       "map"      the map without its collections and tenants, as JSON
 *                   "applied"  index of the last entry applied, then a checksum
 *     collections   name    -> checksum, then the collection as JSON
 *     tenants       name    -> the tenant as JSON; the map has the sum of all of them
 *     ledger        budget and end -> how much is taken; likewise
 *     records       kind/name -> the record as JSON; likewise
 *
 * A change is one transaction, under full sync, that writes the records it is about. The checksum
 * of "applied" is over the index, the text of the map, and the sum of all records' checksums, so
 * that one that is gone is missed.
 *
 * Earlier versions kept the map whole, with its collections, under "map"; the first of them without
 * a checksum. Such a file is read as it is, and gets its records with the next entry. */
#include "server/catalog/catalog_file.h"

#include "base/bytes.h"
#include "base/disk.h"
#include "base/hash.h"
#include "base/mem.h"
#include "server/catalog/catalog_ledger.h"
#include "server/catalog/catalog_map.h"
#include "server/catalog/catalog_records.h"
#include "server/catalog/catalog_tenants.h"
#include "shard/store/store.h"

#include <stdio.h>
#include <string.h>

#define FILE_BYTES_MAX (1u << 30)
#define CHECK_BYTES 8u
#define INDEX_BYTES 8u
#define APPLIED_BYTES (INDEX_BYTES + CHECK_BYTES)
#define ENTRY_KEY_BYTES 16u
#define TABLES 5u

struct catalog_file {
    struct store *store;
    store_table rest;
    store_table records;
    store_table tenants;
    store_table ledger;
    store_table named;        /* the table "records" */
    struct catalog_map *kept; /* whose collections and tenants the records are */
    uint64_t rest_hash;       /* of the text under "map" */
    uint64_t sum;             /* of the records' checksums */
};

static const struct slice key_map = { "map", 3 };
static const struct slice key_applied = { "applied", 7 };

static uint64_t check_of(struct slice name, struct slice text)
{
    return hash64_seeded(text.data, text.len, hash64(name.data, name.len));
}

static void put_applied(uint8_t out[APPLIED_BYTES], uint64_t index, uint64_t rest_hash,
                        uint64_t sum)
{
    bytes_put_le64(out, index);
    bytes_put_le64(out + INDEX_BYTES, hash64_seeded(out, INDEX_BYTES, rest_hash + sum));
}

/* --- saving --------------------------------------------------------------------------------- */

struct saving {
    const struct catalog_file *file;
    const struct catalog_map *map;
    struct slice rest; /* empty: as it is stored */
    uint64_t rest_hash;
    uint64_t applied;
    struct store_txn *txn;
    uint64_t sum;
};

static enum shoal_err save_record(void *arg, struct catalog_collection *was,
                                  struct catalog_collection *is, struct errbuf *why)
{
    struct saving *s = arg;
    const struct slice name = slice_from_str(is == NULL ? was->name : is->name);
    if (was != NULL) {
        s->sum -= check_of(name, slice_make(was->text, was->text_len));
    }
    if (is == NULL) {
        return store_delete(s->txn, s->file->records, name, why);
    }
    const uint64_t check = check_of(name, slice_make(is->text, is->text_len));
    void *room = NULL;
    enum shoal_err rc = store_put_reserve(s->txn, s->file->records, name,
                                          CHECK_BYTES + is->text_len, &room, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    bytes_put_le64(room, check);
    memcpy((char *)room + CHECK_BYTES, is->text, is->text_len);
    s->sum += check;
    return SHOAL_OK;
}

/* A tenant_change_fn. */
static enum shoal_err save_tenant(void *arg, const struct catalog_tenant *was,
                                  const struct catalog_tenant *is, struct errbuf *why)
{
    const struct saving *s = arg;
    return is == NULL ? store_delete(s->txn, s->file->tenants, slice_from_str(was->name), why)
                      : store_put(s->txn, s->file->tenants, slice_from_str(is->name),
                                  slice_make(is->text, is->text_len), why);
}

/* A record_change_fn. */
static enum shoal_err save_named(void *arg, const struct catalog_record *was,
                                 const struct catalog_record *is, struct errbuf *why)
{
    const struct saving *s = arg;
    const struct catalog_record *r = is == NULL ? was : is;
    char key[RECORD_KIND_MAX + RECORD_NAME_MAX + 2];
    snprintf(key, sizeof(key), "%s/%s", r->kind, r->name);
    return is == NULL ? store_delete(s->txn, s->file->named, slice_from_str(key), why)
                      : store_put(s->txn, s->file->named, slice_from_str(key), is->text, why);
}

/* A ledger_change_fn. */
static enum shoal_err save_entry(void *arg, const struct catalog_ledger_entry *was,
                                 const struct catalog_ledger_entry *is, struct errbuf *why)
{
    const struct saving *s = arg;
    const struct catalog_ledger_entry *entry = is == NULL ? was : is;
    uint8_t key[ENTRY_KEY_BYTES];
    uint8_t taken[8];
    bytes_put_be64(key, entry->budget);
    bytes_put_be64(key + 8, entry->ends_s);
    bytes_put_le64(taken, entry->taken);
    return is == NULL ? store_delete(s->txn, s->file->ledger, slice_make(key, sizeof(key)), why)
                      : store_put(s->txn, s->file->ledger, slice_make(key, sizeof(key)),
                                  slice_make(taken, sizeof(taken)), why);
}

static enum shoal_err save_in_txn(void *arg, struct store_txn *txn, struct errbuf *why)
{
    struct saving *s = arg;
    uint8_t applied[APPLIED_BYTES];
    s->txn = txn;
    s->sum = s->file->sum; /* this may run more than once */
    if (s->rest.len > 0) {
        TRY(catalog_map_compare(s->file->kept, s->map, save_record, s, why));
        TRY(catalog_tenants_compare(s->file->kept, s->map, save_tenant, s, why));
        TRY(catalog_records_compare(s->file->kept, s->map, save_named, s, why));
        TRY(catalog_ledger_compare(s->file->kept, s->map, save_entry, s, why));
        TRY(store_put(txn, s->file->rest, key_map, s->rest, why));
    }
    put_applied(applied, s->applied, s->rest_hash, s->sum);
    return store_put(txn, s->file->rest, key_applied, slice_make(applied, sizeof(applied)), why);
}

enum shoal_err catalog_file_save(struct catalog_file *f, struct catalog_map *map, uint64_t applied,
                                 struct errbuf *why)
{
    SCOPED(buf_release) struct buf rest = buf_make(CATALOG_TEXT_MAX);
    struct saving s = { .file = f, .map = map, .rest_hash = f->rest_hash, .applied = applied };
    if (map != f->kept) {
        TRY(catalog_map_print_rest(map, &rest));
        s.rest = buf_slice(&rest);
        s.rest_hash = hash64(rest.data, rest.len);
    }
    enum shoal_err rc = store_write(f->store, save_in_txn, &s, why);
    if (rc == SHOAL_EFULL) {
        /* The entry is in the log for good, also the empty one of a restart: it is applied out of
         * the reserve. The log takes no new one that grows while there is no room. */
        err_clear(why);
        rc = store_write_freeing(f->store, save_in_txn, &s, why);
    }
    TRY(rc);
    catalog_map_ref(map);
    catalog_map_unref(f->kept);
    f->kept = map;
    f->rest_hash = s.rest_hash;
    f->sum = s.sum;
    return SHOAL_OK;
}

/* --- loading -------------------------------------------------------------------------------- */

SCOPE_POINTER(struct store_cursor, store_cursor_close);
static enum shoal_err damaged(struct errbuf *why)
{
    return err_set(why, SHOAL_ECORRUPT,
                   "catalog.mdb is damaged: the checksum of its map does not fit; put a sound copy "
                   "of the file in its place");
}

struct records {
    struct store_cursor *cursor;
    bool begun;
    uint64_t sum;
    size_t len;
};

/* A catalog_next_fn. */
static enum shoal_err next_record(void *arg, struct slice *text, struct errbuf *why)
{
    struct records *r = arg;
    struct slice name;
    struct slice value;
    const enum shoal_err rc = r->begun ? store_cursor_next(r->cursor, &name, &value)
                                       : store_cursor_seek(r->cursor, SLICE_LIT(""), &name, &value);
    r->begun = true;
    if (rc != SHOAL_OK) {
        return rc;
    }
    *text = value.len < CHECK_BYTES ? (struct slice){ 0 }
                                    : slice_make(value.data + CHECK_BYTES, value.len - CHECK_BYTES);
    if (text->len == 0 || check_of(name, *text) != bytes_get_le64(value.data)) {
        return damaged(why);
    }
    r->sum += check_of(name, *text);
    r->len++;
    return SHOAL_OK;
}

/* All are looked at before any is believed. */
static enum shoal_err sum_records(struct catalog_file *f, struct store_txn *txn, size_t *len,
                                  struct errbuf *why)
{
    struct records r = { .len = 0 };
    struct slice text;
    enum shoal_err rc = store_cursor_open(txn, f->records, &r.cursor, why);
    while (rc == SHOAL_OK) {
        rc = next_record(&r, &text, why);
    }
    store_cursor_close(r.cursor);
    f->sum = r.sum;
    *len = r.len;
    return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
}

static enum shoal_err load_texts(struct store_txn *txn, store_table table,
                                 enum shoal_err (*parse)(struct slice, struct catalog_map *),
                                 struct catalog_map *m, struct errbuf *why)
{
    SCOPED(store_cursor_close) struct store_cursor *cursor = NULL;
    struct slice name;
    struct slice text;
    TRY(store_cursor_open(txn, table, &cursor, why));
    enum shoal_err rc = store_cursor_seek(cursor, SLICE_LIT(""), &name, &text);
    while (rc == SHOAL_OK) {
        rc = parse(text, m);
        if (rc == SHOAL_OK) {
            rc = store_cursor_next(cursor, &name, &text);
        }
    }
    return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc == SHOAL_ECORRUPT ? damaged(why) : rc;
}

static enum shoal_err load_ledger(struct catalog_file *f, struct store_txn *txn,
                                  struct catalog_map *m, struct errbuf *why)
{
    SCOPED(mem_free)
    struct catalog_ledger_entry *entries = mem_calloc(CATALOG_LEDGER_MAX, sizeof(*entries));
    SCOPED(store_cursor_close) struct store_cursor *cursor = NULL;
    struct slice key;
    struct slice taken;
    size_t len = 0;
    TRY_ALLOC(entries);
    TRY(store_cursor_open(txn, f->ledger, &cursor, why));
    enum shoal_err rc = store_cursor_seek(cursor, SLICE_LIT(""), &key, &taken);
    for (; rc == SHOAL_OK; rc = store_cursor_next(cursor, &key, &taken)) {
        if (key.len != ENTRY_KEY_BYTES || taken.len != 8 || len == CATALOG_LEDGER_MAX) {
            return damaged(why);
        }
        entries[len++] = (struct catalog_ledger_entry){ .budget = bytes_get_be64(key.data),
                                                        .ends_s = bytes_get_be64(key.data + 8),
                                                        .taken = bytes_get_le64(taken.data) };
    }
    return rc == SHOAL_ENOTFOUND ? catalog_ledger_set(m, entries, len) : rc;
}

static enum shoal_err load_map(struct catalog_file *f, struct store_txn *txn, struct slice text,
                               struct slice applied, struct catalog_map **map, struct errbuf *why)
{
    uint8_t expected[APPLIED_BYTES];
    size_t len = 0;
    TRY(sum_records(f, txn, &len, why));
    f->rest_hash = hash64(text.data, text.len);
    put_applied(expected, bytes_get_le64(applied.data), f->rest_hash, f->sum);
    if (memcmp(applied.data, expected, applied.len) != 0) {
        return damaged(why);
    }
    SCOPED(store_cursor_close) struct store_cursor *cursor = NULL;
    TRY(store_cursor_open(txn, f->records, &cursor, why));
    TRY(catalog_map_load(text, next_record, &(struct records){ .cursor = cursor }, map, why));
    struct catalog_map *m = *map;
    TRY(load_texts(txn, f->tenants, catalog_tenants_parse_record, m, why));
    TRY(load_texts(txn, f->named, catalog_records_parse_one, m, why));
    TRY(load_ledger(f, txn, m, why));
    if (catalog_tenants_sum(m) != m->tenants_sum || catalog_records_sum(m) != m->records_sum ||
        (m->ledger == NULL ? 0 : m->ledger->sum) != m->ledger_sum) {
        return damaged(why);
    }
    if (len != m->collections_len) { /* it was kept whole */
        return catalog_map_new(&f->kept);
    }
    catalog_map_ref(m);
    f->kept = m;
    return SHOAL_OK;
}

/* Both values are there from the beginning on, so that one alone means damage. */
static enum shoal_err load(struct catalog_file *f, struct catalog_map **map, uint64_t *index,
                           struct errbuf *why)
{
    SCOPED(store_read_end) struct store_txn *txn = NULL;
    struct slice text;
    struct slice applied;
    TRY(store_read_begin(f->store, &txn, why));
    const enum shoal_err of_map = store_get(txn, f->rest, key_map, &text);
    const enum shoal_err of_index = store_get(txn, f->rest, key_applied, &applied);
    if (of_map == SHOAL_OK && of_index == SHOAL_OK &&
        (applied.len == APPLIED_BYTES || applied.len == INDEX_BYTES)) {
        *index = bytes_get_le64(applied.data);
        return load_map(f, txn, text, applied, map, why);
    }
    return of_map == SHOAL_ENOTFOUND && of_index == SHOAL_ENOTFOUND
               ? SHOAL_ENOTFOUND
               : err_set(why, SHOAL_ECORRUPT, "the map or its applied index is missing");
}

static enum shoal_err begin(struct catalog_file *f, struct catalog_map **map, struct errbuf *why)
{
    TRY(catalog_map_new(map));
    TRY(catalog_map_new(&f->kept));
    return catalog_file_save(f, *map, 0, why);
}

/* --- life ----------------------------------------------------------------------------------- */

static enum shoal_err open_store(struct catalog_file *f, const char *dir, struct errbuf *why)
{
    char path[DISK_PATH_MAX];
    enum shoal_err rc = disk_join(path, sizeof(path), dir, "catalog.mdb");
    if (rc != SHOAL_OK) {
        return err_set(why, rc, "the data directory's path is too long");
    }
    const struct store_config config = {
        .path = path,
        .map_bytes = 1u << 20,
        .map_bytes_max = FILE_BYTES_MAX,
        .sync = STORE_SYNC_FULL,
        .tables_max = TABLES,
    };
    static const char *const names[TABLES] = { "catalog", "collections", "tenants", "ledger",
                                               "records" };
    store_table tables[TABLES] = { 0 };
    rc = store_open(&config, &f->store, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = store_tables_open(f->store, names, TABLES, tables, why);
    f->rest = tables[0];
    f->records = tables[1];
    f->tenants = tables[2];
    f->ledger = tables[3];
    f->named = tables[4];
    return rc;
}

enum shoal_err catalog_file_open(const char *dir, struct catalog_file **out,
                                 struct catalog_map **map, uint64_t *applied, struct errbuf *why)
{
    *out = NULL;
    *map = NULL;
    *applied = 0;
    SCOPED(catalog_file_close) struct catalog_file *f = mem_calloc(1, sizeof(*f));
    SCOPED(catalog_map_unref) struct catalog_map *m = NULL;
    TRY_ALLOC(f);
    TRY(open_store(f, dir, why));
    const enum shoal_err rc = load(f, &m, applied, why);
    TRY(rc == SHOAL_ENOTFOUND ? begin(f, &m, why) : rc);
    *out = TAKE(f);
    *map = TAKE(m);
    return SHOAL_OK;
}

void catalog_file_close(struct catalog_file *f)
{
    if (f != NULL) {
        catalog_map_unref(f->kept);
        store_close(f->store);
        mem_free(f);
    }
}

struct store *catalog_file_store(struct catalog_file *f)
{
    return f->store;
}
