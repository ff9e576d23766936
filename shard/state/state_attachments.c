/* The attachments of points. They lie in the table "meta", behind its own few keys. No walk over
 * points or payloads meets them there, and every version of the program can open, dump and load a
 * state that has some. */
#include "shard/state/state_tables.h"

#define KEY_MARK '~'

struct attachment_key {
    uint8_t bytes[1 + POINT_ID_KEY_MAX];
};

static struct slice make_key(const struct point_id *id, struct attachment_key *room)
{
    room->bytes[0] = KEY_MARK;
    return slice_make(room->bytes, 1 + point_id_key(id, room->bytes + 1));
}

enum shoal_err state_attachment_get(const struct state *s, struct store_txn *txn,
                                    const struct point_id *id, struct slice *out,
                                    struct errbuf *why)
{
    struct attachment_key room;
    *out = slice_make(NULL, 0);
    const enum shoal_err rc = state__get(s, txn, STATE_META, make_key(id, &room), out, why);
    return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
}

enum shoal_err state_attachment_put(const struct state *s, struct store_txn *txn,
                                    const struct point_id *id, struct slice bytes,
                                    struct errbuf *why)
{
    struct attachment_key room;
    const struct slice key = make_key(id, &room);
    if (bytes.len > 0) {
        return state__put(s, txn, STATE_META, key, bytes, why);
    }
    const enum shoal_err rc = store_delete(txn, s->tables[STATE_META], key, why);
    return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
}

/* While there are attachments, the page or two of the table's own keys count with them. */
enum shoal_err state__attachment_bytes(const struct state *s, struct store_txn *txn, uint64_t *out)
{
    static const char mark = KEY_MARK;
    struct store_cursor *cursor = NULL;
    struct slice key;
    struct slice value;
    *out = 0;
    enum shoal_err rc = store_cursor_open(txn, s->tables[STATE_META], &cursor, NULL);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = store_cursor_seek(cursor, slice_make(&mark, 1), &key, &value);
    store_cursor_close(cursor);
    if (rc != SHOAL_OK) {
        return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
    }
    return store_table_bytes(txn, s->tables[STATE_META], out);
}
