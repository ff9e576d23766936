#include "shard/state/state_attachments.h"

#include "base/bytes.h"
#include "base/hash.h"
#include "base/log.h"
#include "shard/state/state_dump.h"
#include "shard/state/state_sealed.h"
#include "shard/state/state_tables.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define VALUE_MARK '~'
#define FILE_MARK '@'
#define DEAD_MARK '!'
#define LEDGER_KEY SLICE_LIT("attachments")
#define FILE_PATH_MAX (DISK_PATH_MAX + 32)
#define SWEEP_BATCH 1024

/* The ledger and the reference to a file are three numbers each. */
enum { LEDGER_NEXT, LEDGER_BYTES, LEDGER_SCRUBBED_MS };
enum { FILE_NUMBER, FILE_BYTES, FILE_CHECKSUM };
#define RECORD_LEN 3

/* --- keys and records ------------------------------------------------------------------------- */

static struct slice value_key(const struct point_id *id, struct attachment_cursor *room)
{
    room->key[0] = VALUE_MARK;
    room->len = 1 + point_id_key(id, room->key + 1);
    return slice_make(room->key, room->len);
}

static struct slice file_key(const struct point_id *id, struct attachment_cursor *room)
{
    room->key[value_key(id, room).len] = FILE_MARK;
    return slice_make(room->key, room->len + 1);
}

static struct slice dead_key(uint64_t number, uint8_t room[1 + sizeof(uint64_t)])
{
    room[0] = DEAD_MARK;
    bytes_put_be64(room + 1, number);
    return slice_make(room, 1 + sizeof(number));
}

enum meta_key state__meta_key(struct slice key, struct point_id *id)
{
    if (key.data[0] != VALUE_MARK) {
        return key.data[0] == DEAD_MARK || slice_equal(key, LEDGER_KEY) ? META_LOCAL : META_OTHER;
    }
    if (point_id_from_key(key.data + 1, key.len - 1, id) == SHOAL_OK) {
        return META_ATTACHMENT;
    }
    return key.data[key.len - 1] == FILE_MARK &&
                   point_id_from_key(key.data + 1, key.len - 2, id) == SHOAL_OK
               ? META_ATTACHMENT_FILE
               : META_OTHER;
}

/* A record that is absent reads as zeros. */
static enum shoal_err get_record(const struct state *s, struct store_txn *txn, struct slice key,
                                 uint64_t out[RECORD_LEN], struct errbuf *why)
{
    struct slice value = { 0 };
    const enum shoal_err rc = state__get(s, txn, STATE_META, key, &value, why);
    const bool fits = rc == SHOAL_OK && value.len == RECORD_LEN * sizeof(*out);
    for (size_t i = 0; i < RECORD_LEN; i++) {
        out[i] = fits ? bytes_get_le64(value.data + (i * sizeof(*out))) : 0;
    }
    if (rc == SHOAL_OK && !fits) {
        return err_set(why, SHOAL_ECORRUPT, "state.mdb: a value of meta has another length");
    }
    return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
}

static enum shoal_err put_record(const struct state *s, struct store_txn *txn, struct slice key,
                                 const uint64_t record[RECORD_LEN], struct errbuf *why)
{
    uint8_t value[RECORD_LEN * sizeof(*record)];
    for (size_t i = 0; i < RECORD_LEN; i++) {
        bytes_put_le64(value + (i * sizeof(*record)), record[i]);
    }
    return state__put(s, txn, STATE_META, key, slice_make(value, sizeof(value)), why);
}

/* Finds the first entry from `from` on whose key begins as that does. SHOAL_ENOTFOUND. */
static enum shoal_err seek(const struct state *s, struct store_txn *txn, struct slice from,
                           struct slice *key, struct slice *sealed, struct errbuf *why)
{
    struct store_cursor *cursor = NULL;
    TRY(store_cursor_open(txn, s->tables[STATE_META], &cursor, why));
    const enum shoal_err rc = store_cursor_seek(cursor, from, key, sealed);
    store_cursor_close(cursor);
    return rc == SHOAL_OK && key->data[0] != from.data[0] ? SHOAL_ENOTFOUND : rc;
}

/* Finds the attachment at the cursor or behind it. SHOAL_ENOTFOUND. */
static enum shoal_err seek_attachment(const struct state *s, struct store_txn *txn,
                                      const struct attachment_cursor *at, struct point_id *id,
                                      struct slice *sealed, struct errbuf *why)
{
    static const char first = VALUE_MARK;
    struct slice key;
    const struct slice from = at->len == 0 ? slice_make(&first, 1) : slice_make(at->key, at->len);
    const enum shoal_err rc = seek(s, txn, from, &key, sealed, why);
    return rc == SHOAL_OK && state__meta_key(key, id) == META_OTHER
               ? err_set(why, SHOAL_ECORRUPT, "state.mdb: a key of meta is damaged")
               : rc;
}

static void move_past(const struct point_id *id, struct attachment_cursor *at)
{
    at->len = file_key(id, at).len;
    at->key[at->len - 1]++;
}

/* --- files ------------------------------------------------------------------------------------ */

void state__place_attachments(struct state *s, const char *path)
{
    const char *slash = strrchr(path, '/');
    (void)snprintf(s->attachments_dir, sizeof(s->attachments_dir), "%.*sattachments",
                   slash == NULL ? 0 : (int)(slash + 1 - path), path);
}

static const char *path_of(const struct state *s, uint64_t number, char room[FILE_PATH_MAX])
{
    (void)snprintf(room, FILE_PATH_MAX, "%s/%" PRIu64, s->attachments_dir, number);
    return room;
}

/* Writes the next file, and fills its reference. */
static enum shoal_err write_file(const struct state *s, struct store_txn *txn, struct slice bytes,
                                 uint64_t file[RECORD_LEN], struct errbuf *why)
{
    const struct disk *disk = disk_real();
    char path[FILE_PATH_MAX];
    uint64_t ledger[RECORD_LEN];
    enum shoal_err rc = get_record(s, txn, LEDGER_KEY, ledger, why);
    if (rc == SHOAL_OK && ledger[LEDGER_BYTES] == 0) {
        rc = disk->make_dir(disk->arg, s->attachments_dir, why);
    }
    file[FILE_NUMBER] = ledger[LEDGER_NEXT];
    file[FILE_BYTES] = bytes.len;
    file[FILE_CHECKSUM] = hash64(bytes.data, bytes.len);
    return rc != SHOAL_OK ? rc
                          : disk->write_whole(disk->arg, path_of(s, file[FILE_NUMBER], path),
                                              bytes.data, bytes.len, why);
}

static enum shoal_err read_file(const struct state *s, const uint64_t file[RECORD_LEN],
                                struct buf *room, struct errbuf *why)
{
    const struct disk *disk = disk_real();
    char path[FILE_PATH_MAX];
    room->max = STATE_DUMP_VALUE_MAX;
    buf_reset(room);
    const enum shoal_err rc = disk->read_whole(disk->arg, path_of(s, file[FILE_NUMBER], path), room,
                                               why);
    if (rc == SHOAL_ENOTFOUND || rc == SHOAL_ETOOBIG ||
        (rc == SHOAL_OK &&
         (room->len != file[FILE_BYTES] || hash64(room->data, room->len) != file[FILE_CHECKSUM]))) {
        return err_set(why, SHOAL_ECORRUPT, "%s is %s", path,
                       rc == SHOAL_ENOTFOUND ? "missing" : "damaged");
    }
    return rc;
}

/* A sealed state has the file's bytes in a table, under the key of the reference. */
static enum shoal_err read_sealed(struct store_txn *txn, struct slice key,
                                  const uint64_t file[RECORD_LEN], struct slice *out,
                                  struct errbuf *why)
{
    const enum shoal_err rc = store_get(txn, STATE_SEALED_FILES, key, out);
    if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND) {
        return err_set(why, rc, "an attachment cannot be read: %s", err_text(rc));
    }
    return out->len == file[FILE_BYTES] && hash64(out->data, out->len) == file[FILE_CHECKSUM]
               ? SHOAL_OK
               : err_set(why, SHOAL_ECORRUPT, "a sealed attachment is missing or damaged");
}

/* --- one attachment --------------------------------------------------------------------------- */

enum shoal_err state_attachment_get(const struct state *s, struct store_txn *txn,
                                    const struct point_id *id, struct buf *room, struct slice *out,
                                    struct errbuf *why)
{
    struct attachment_cursor key;
    uint64_t file[RECORD_LEN];
    *out = slice_make(NULL, 0);
    enum shoal_err rc = state__get(s, txn, STATE_META, value_key(id, &key), out, why);
    if (rc != SHOAL_ENOTFOUND) {
        return rc;
    }
    rc = get_record(s, txn, file_key(id, &key), file, why);
    if (rc != SHOAL_OK || file[FILE_BYTES] == 0) {
        return rc;
    }
    if (store_is_sealed(s->store)) {
        return read_sealed(txn, file_key(id, &key), file, out, why);
    }
    rc = read_file(s, file, room, why);
    *out = rc == SHOAL_OK ? buf_slice(room) : *out;
    return rc;
}

static enum shoal_err remove_attachment(const struct state *s, struct store_txn *txn,
                                        const struct point_id *id, struct errbuf *why)
{
    struct attachment_cursor key;
    uint8_t dead[1 + sizeof(uint64_t)];
    uint64_t file[RECORD_LEN];
    uint64_t ledger[RECORD_LEN];
    const enum shoal_err rc = store_delete(txn, s->tables[STATE_META], value_key(id, &key), why);
    if (rc != SHOAL_ENOTFOUND) {
        return rc;
    }
    TRY(get_record(s, txn, file_key(id, &key), file, why));
    if (file[FILE_BYTES] == 0) {
        return SHOAL_OK;
    }
    TRY(get_record(s, txn, LEDGER_KEY, ledger, why));
    ledger[LEDGER_BYTES] -= file[FILE_BYTES];
    TRY(put_record(s, txn, LEDGER_KEY, ledger, why));
    TRY(state__put(s, txn, STATE_META, dead_key(file[FILE_NUMBER], dead), SLICE_LIT(""), why));
    return store_delete(txn, s->tables[STATE_META], file_key(id, &key), why);
}

/* Makes the file that was just written the point's attachment. */
static enum shoal_err attach_file(const struct state *s, struct store_txn *txn,
                                  const struct point_id *id, const uint64_t file[RECORD_LEN],
                                  struct errbuf *why)
{
    struct attachment_cursor key;
    uint64_t ledger[RECORD_LEN];
    TRY(remove_attachment(s, txn, id, why));
    TRY(get_record(s, txn, LEDGER_KEY, ledger, why));
    ledger[LEDGER_NEXT]++;
    ledger[LEDGER_BYTES] += file[FILE_BYTES];
    TRY(put_record(s, txn, LEDGER_KEY, ledger, why));
    return put_record(s, txn, file_key(id, &key), file, why);
}

/* A logged write must be applied, and was admitted by the free pages of LMDB too. So bytes whose
 * file cannot be written go there. */
enum shoal_err state_attachment_put(const struct state *s, struct store_txn *txn,
                                    const struct point_id *id, struct slice bytes,
                                    struct errbuf *why)
{
    struct attachment_cursor key;
    if (bytes.len >= ATTACHMENT_FILE_BYTES_MIN) {
        uint64_t file[RECORD_LEN];
        struct errbuf cause = { 0 };
        const enum shoal_err written = write_file(s, txn, bytes, file, &cause);
        if (written == SHOAL_OK) {
            return attach_file(s, txn, id, file, why);
        }
        log_warn("an original stays in state.mdb until the shard is next opened",
                 LOG_ERR(written, &cause));
    }
    const enum shoal_err rc = remove_attachment(s, txn, id, why);
    return rc != SHOAL_OK || bytes.len == 0
               ? rc
               : state__put(s, txn, STATE_META, value_key(id, &key), bytes, why);
}

enum shoal_err state_attachment_check(const struct state *s, struct store_txn *txn,
                                      struct attachment_cursor *at, uint64_t *bytes,
                                      struct errbuf *why)
{
    struct point_id id;
    struct slice value;
    struct buf room = { 0 };
    TRY(seek_attachment(s, txn, at, &id, &value, why));
    move_past(&id, at);
    const enum shoal_err rc = state_attachment_get(s, txn, &id, &room, &value, why);
    *bytes += value.len;
    buf_release(&room);
    return rc;
}

/* --- sizes ------------------------------------------------------------------------------------ */

static enum shoal_err read_stats(const struct state *s, struct store_txn *txn,
                                 struct attachment_stats *out, struct errbuf *why)
{
    static const char marks[] = { VALUE_MARK, DEAD_MARK };
    bool *const found[] = { &out->has_any, &out->has_dead };
    struct slice key;
    struct slice sealed;
    uint64_t ledger[RECORD_LEN];
    for (size_t i = 0; i < sizeof(marks); i++) {
        const enum shoal_err rc = seek(s, txn, slice_make(&marks[i], 1), &key, &sealed, why);
        if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND) {
            return rc;
        }
        *found[i] = rc == SHOAL_OK;
    }
    const enum shoal_err rc = get_record(s, txn, LEDGER_KEY, ledger, why);
    out->file_bytes = ledger[LEDGER_BYTES];
    out->scrubbed_ms = ledger[LEDGER_SCRUBBED_MS];
    return rc;
}

enum shoal_err state_attachments_stats(const struct state *s, struct attachment_stats *out,
                                       struct errbuf *why)
{
    struct store_txn *txn = NULL;
    *out = (struct attachment_stats){ .has_any = false };
    enum shoal_err rc = store_read_begin(s->store, &txn, why);
    rc = rc != SHOAL_OK ? rc : read_stats(s, txn, out, why);
    store_read_end(txn);
    return rc;
}

/* While there are attachments, the page or two of the table's own keys count with them. */
enum shoal_err state_payload_bytes(const struct state *s, struct store_txn *txn, uint64_t *out)
{
    struct attachment_stats stats = { .has_any = false };
    uint64_t pages = 0;
    enum shoal_err rc = read_stats(s, txn, &stats, NULL);
    if (rc == SHOAL_OK && stats.has_any) {
        rc = store_table_bytes(txn, s->tables[STATE_META], &pages);
    }
    rc = rc != SHOAL_OK ? rc : store_table_bytes(txn, s->tables[STATE_PAYLOADS], out);
    *out += pages + stats.file_bytes;
    return rc;
}

/* --- upkeep ----------------------------------------------------------------------------------- */

/* The argument of the transactions below, each of which uses its own members. */
struct upkeep {
    const struct state *s;
    uint64_t scrubbed_ms;
    struct attachment_cursor *at;
    int64_t room_bytes;
    uint64_t *dead;
    size_t dead_len;
};

static enum shoal_err put_scrubbed(void *arg, struct store_txn *txn, struct errbuf *why)
{
    const struct upkeep *u = arg;
    uint64_t ledger[RECORD_LEN];
    const enum shoal_err rc = get_record(u->s, txn, LEDGER_KEY, ledger, why);
    ledger[LEDGER_SCRUBBED_MS] = u->scrubbed_ms;
    return rc != SHOAL_OK ? rc : put_record(u->s, txn, LEDGER_KEY, ledger, why);
}

enum shoal_err state_attachments_set_scrubbed(const struct state *s, uint64_t ms,
                                              struct errbuf *why)
{
    return store_write(s->store, put_scrubbed, &(struct upkeep){ .s = s, .scrubbed_ms = ms }, why);
}

/* The cursor stays before the attachment, since the transaction may run again or fail. */
static enum shoal_err convert_next(void *arg, struct store_txn *txn, struct errbuf *why)
{
    const struct upkeep *u = arg;
    struct attachment_cursor key;
    struct point_id id;
    struct slice value;
    uint64_t file[RECORD_LEN];
    TRY(seek_attachment(u->s, txn, u->at, &id, &value, why));
    while (value.len < STATE_SEAL_LEN + ATTACHMENT_FILE_BYTES_MIN) {
        move_past(&id, u->at);
        TRY(seek_attachment(u->s, txn, u->at, &id, &value, why));
    }
    if ((int64_t)value.len > u->room_bytes) {
        return err_set(why, SHOAL_EFULL, "the disk has too little room");
    }
    TRY(state__open(STATE_META, value_key(&id, &key), value, &value, why));
    TRY(write_file(u->s, txn, value, file, why));
    return attach_file(u->s, txn, &id, file, why);
}

enum shoal_err state_attachment_convert(const struct state *s, struct attachment_cursor *at,
                                        int64_t room_bytes, struct errbuf *why)
{
    struct upkeep u = { .s = s, .at = at, .room_bytes = room_bytes };
    return store_write(s->store, convert_next, &u, why);
}

static enum shoal_err list_dead(void *arg, struct slice key, struct slice sealed,
                                struct errbuf *why)
{
    struct upkeep *u = arg;
    if (key.data[0] != DEAD_MARK || key.len != 1 + sizeof(uint64_t) || u->dead_len == SWEEP_BATCH) {
        return SHOAL_ENOTFOUND;
    }
    u->dead[u->dead_len++] = bytes_get_be64(key.data + 1);
    return state__open(STATE_META, key, sealed, &sealed, why); /* A wrong key names a live file. */
}

/* Another sweep may have been first. */
static enum shoal_err forget_dead(void *arg, struct store_txn *txn, struct errbuf *why)
{
    const struct upkeep *u = arg;
    uint8_t key[1 + sizeof(uint64_t)];
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; i < u->dead_len && (rc == SHOAL_OK || rc == SHOAL_ENOTFOUND); i++) {
        rc = store_delete(txn, u->s->tables[STATE_META], dead_key(u->dead[i], key), why);
    }
    return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
}

enum shoal_err state_attachments_sweep(const struct state *s, const atomic_uint *readers,
                                       struct errbuf *why)
{
    const struct disk *disk = disk_real();
    char path[FILE_PATH_MAX];
    uint64_t dead[SWEEP_BATCH];
    struct upkeep u = { .s = s, .dead = dead };
    struct store_txn *txn = NULL;
    enum shoal_err rc = store_read_begin(s->store, &txn, why);
    if (rc == SHOAL_OK) {
        rc = store_each(txn, s->tables[STATE_META], slice_make(NULL, 0), list_dead, &u, why);
        store_read_end(txn);
    }
    /* A reader who comes after this look sees a state in which these files are dead. */
    if (rc != SHOAL_OK || u.dead_len == 0 || atomic_load(readers) > 0) {
        return rc;
    }
    rc = store_sync(s->store, why);
    for (size_t i = 0; i < u.dead_len && rc == SHOAL_OK; i++) {
        rc = disk->remove_file(disk->arg, path_of(s, dead[i], path), why);
        rc = rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
    }
    rc = rc != SHOAL_OK ? rc : disk->sync_dir(disk->arg, s->attachments_dir, why);
    if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND) {
        return rc;
    }
    err_clear(why);
    return store_write_freeing(s->store, forget_dead, &u, why);
}

struct stray_search {
    const struct state *s;
    bool unlinks;
    bool found;
    uint64_t next;
    enum shoal_err rc;
    struct errbuf *why;
};

static bool visit_file(void *arg, const char *name)
{
    struct stray_search *f = arg;
    char path[FILE_PATH_MAX];
    char *end = NULL;
    if (strtoull(name, &end, 10) >= f->next && end != name &&
        disk_join(path, sizeof(path), f->s->attachments_dir, name) == SHOAL_OK) {
        f->found = true;
        f->rc = f->unlinks ? disk_real()->remove_file(disk_real()->arg, path, f->why) : SHOAL_OK;
    }
    return f->rc == SHOAL_OK;
}

/* It writes nothing, but keeps out the transactions that are about to name such a file. */
static enum shoal_err visit_files(void *arg, struct store_txn *txn, struct errbuf *why)
{
    const struct disk *disk = disk_real();
    struct stray_search *f = arg;
    uint64_t ledger[RECORD_LEN];
    enum shoal_err rc = get_record(f->s, txn, LEDGER_KEY, ledger, why);
    f->next = ledger[LEDGER_NEXT];
    f->why = why;
    rc = rc != SHOAL_OK ? rc : disk->list_dir(disk->arg, f->s->attachments_dir, visit_file, f, why);
    rc = rc != SHOAL_OK ? rc : f->rc;
    return rc == SHOAL_OK && f->found && f->unlinks
               ? disk->sync_dir(disk->arg, f->s->attachments_dir, why)
               : rc;
}

enum shoal_err state_attachments_find_strays(const struct state *s, bool unlinks, bool *found,
                                             struct errbuf *why)
{
    struct stray_search f = { .s = s, .unlinks = unlinks };
    const enum shoal_err rc = access(s->attachments_dir, F_OK) == 0
                                  ? store_write_freeing(s->store, visit_files, &f, why)
                                  : SHOAL_OK;
    *found = f.found;
    return rc;
}
