/* Writing a dump: every table in turn, every entry in the order of its keys. Each value is held
 * against its seal on the way, so that a snapshot is not made of damage. */
#include "shard/state/state_dump.h"

#include "base/bytes.h"
#include "shard/state/postings_key.h"
#include "shard/state/state_attachments.h"
#include "shard/state/state_dump_format.h"
#include "shard/state/state_tables.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

struct dumping {
    FILE *file;
    const char *path;
    const atomic_bool *cancel;
    const struct state *state;
    struct store_txn *txn;
    enum state_table table; /* being written */
    uint64_t bytes;
    struct buf attachment;
};

static enum shoal_err put(struct dumping *d, const void *data, size_t len, struct errbuf *why)
{
    if (d->cancel != NULL && atomic_load(d->cancel)) {
        return err_set(why, SHOAL_ECANCELED, "the snapshot was cancelled");
    }
    if (len > 0 && fwrite(data, 1, len, d->file) != len) {
        return err_errno(why, errno, "cannot write %s", d->path);
    }
    d->bytes += len;
    return SHOAL_OK;
}

static enum shoal_err put_entry(void *arg, struct slice key, struct slice value, struct errbuf *why)
{
    assert(key.len > 0 && key.len <= STORE_KEY_MAX); /* an empty one would end the table */
    struct dumping *d = arg;
    struct slice inner;
    uint8_t head[DUMP_ENTRY_HEAD];
    if (d->table == STATE_POSTINGS && posting__is_file(key)) {
        return SHOAL_OK; /* Word segments stay with their replica. */
    }
    enum shoal_err rc = state__is_sealed(d->table) ? state__open(d->table, key, value, &inner, why)
                                                   : SHOAL_OK;
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (value.len > STATE_DUMP_VALUE_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "a value of %s has %zu bytes",
                       state__table_name(d->table), value.len);
    }
    bytes_put_le16(head, (uint16_t)key.len);
    bytes_put_le32(head + 2, (uint32_t)value.len);
    rc = put(d, head, sizeof(head), why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = put(d, key.data, key.len, why);
    return rc == SHOAL_OK ? put(d, value.data, value.len, why) : rc;
}

/* Writes an entry that is not stored in this form. */
static enum shoal_err put_sealing(struct dumping *d, struct slice key, struct slice value,
                                  struct errbuf *why)
{
    uint8_t head[DUMP_ENTRY_HEAD + STORE_KEY_MAX + STATE_SEAL_LEN];
    bytes_put_le16(head, (uint16_t)key.len);
    bytes_put_le32(head + 2, (uint32_t)(STATE_SEAL_LEN + value.len));
    memcpy(head + DUMP_ENTRY_HEAD, key.data, key.len);
    bytes_put_le64(head + DUMP_ENTRY_HEAD + key.len, state__seal_of(key, value));
    const enum shoal_err rc = put(d, head, DUMP_ENTRY_HEAD + key.len + STATE_SEAL_LEN, why);
    return rc == SHOAL_OK ? put(d, value.data, value.len, why) : rc;
}

/* A dump refers to no file: it has the bytes of each attachment. */
static enum shoal_err put_meta_entry(void *arg, struct slice key, struct slice value,
                                     struct errbuf *why)
{
    struct dumping *d = arg;
    struct point_id id;
    const enum meta_key kind = state__meta_key(key, &id);
    if (kind == META_ATTACHMENT_FILE) {
        const enum shoal_err rc = state_attachment_get(d->state, d->txn, &id, &d->attachment,
                                                       &value, why);
        return rc != SHOAL_OK ? rc : put_sealing(d, slice_make(key.data, key.len - 1), value, why);
    }
    /* An attachment whose key is damaged may look local. */
    return kind == META_LOCAL ? state__open(STATE_META, key, value, &value, why)
                              : put_entry(d, key, value, why);
}

static enum shoal_err put_table(struct dumping *d, enum state_table t, struct slice from,
                                struct errbuf *why)
{
    static const uint8_t end[DUMP_ENTRY_HEAD] = { 0 };
    const char *name = state__table_name(t);
    assert(strlen(name) <= DUMP_NAME_MAX); /* state_load refuses longer ones */
    const uint8_t name_len = (uint8_t)strlen(name);
    enum shoal_err rc = put(d, &name_len, 1, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = put(d, name, name_len, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    d->table = t;
    rc = store_each(d->txn, d->state->tables[t], from, t == STATE_META ? put_meta_entry : put_entry,
                    d, why);
    return rc == SHOAL_OK ? put(d, end, sizeof(end), why) : rc;
}

static enum shoal_err put_all(struct dumping *d, struct errbuf *why)
{
    struct state_meta meta;
    uint8_t head[DUMP_HEAD] = DUMP_MAGIC;
    const uint8_t end = 0;
    bytes_put_le32(head + 8, DUMP_VERSION);
    enum shoal_err rc = state_meta_get(d->state, d->txn, &meta, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = put(d, head, sizeof(head), why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct state_key growing = state__u64_key(meta.growing_begin);
    for (int t = 0; t < STATE_TABLES_LEN; t++) {
        const struct slice from = t == STATE_ROWS ? state__key(&growing) : slice_make(NULL, 0);
        rc = put_table(d, (enum state_table)t, from, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return put(d, &end, 1, why);
}

enum shoal_err state_dump(const struct state *state, struct store_txn *txn, const char *path,
                          const atomic_bool *cancel, uint64_t *bytes, struct errbuf *why)
{
    struct dumping d = { .path = path, .cancel = cancel, .state = state, .txn = txn };
    *bytes = 0;
    d.file = fopen(path, "wbx");
    if (d.file == NULL) {
        return err_errno(why, errno, "cannot create %s", path);
    }
    enum shoal_err rc = put_all(&d, why);
    buf_release(&d.attachment);
    if (fclose(d.file) != 0 && rc == SHOAL_OK) {
        rc = err_errno(why, errno, "cannot write %s", path);
    }
    if (rc != SHOAL_OK) {
        (void)unlink(path);
        return rc;
    }
    *bytes = d.bytes;
    return SHOAL_OK;
}
