#include "shard/state/migrate/old_payloads.h"

#include "base/bytes.h"
#include "shard/state/state_dump.h"
#include "shard/state/state_tables.h"

#include <inttypes.h>

#define OLD_FORMAT 5U
/* A piece ends after so many payloads or bytes. Each payload may change a page of its own. */
#define PIECE_PAYLOADS 1024U
#define PIECE_BYTES (2U << 20)

SCOPE_POINTER(struct store_cursor, store_cursor_close);

/* --- reading ---------------------------------------------------------------------------------- */

/* Gives an empty key if there is no old entry. */
static enum shoal_err first_entry(const struct state *s, struct store_txn *txn, struct slice *key,
                                  struct slice *sealed, struct errbuf *why)
{
    SCOPED(store_cursor_close) struct store_cursor *c = NULL;
    TRY(store_cursor_open(txn, s->tables[STATE_PAYLOADS], &c, why));
    const enum shoal_err rc = store_cursor_seek(c, slice_make(NULL, 0), key, sealed);
    if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND) {
        return err_set(why, rc, "state.mdb: payloads cannot be read: %s", err_text(rc));
    }
    *key = state__is_record(*key) ? slice_make(NULL, 0) : *key;
    return SHOAL_OK;
}

enum shoal_err old_payloads_find(const struct state *s, struct store_txn *txn, bool *found,
                                 struct errbuf *why)
{
    struct slice key;
    struct slice sealed;
    TRY(first_entry(s, txn, &key, &sealed, why));
    *found = key.len > 0;
    return SHOAL_OK;
}

enum shoal_err old_payloads_look(struct state *s, struct store_txn *txn, struct errbuf *why)
{
    struct slice counters;
    bool found = false;
    TRY(state__get(s, txn, STATE_META, SLICE_LIT(STATE_COUNTERS_KEY), &counters, why));
    TRY(old_payloads_find(s, txn, &found, why));
    const bool is_old = bytes_get_le32(counters.data) <= OLD_FORMAT;
    atomic_store(&s->keeps_old_form, is_old);
    s->has_only_records = !is_old && !found;
    return SHOAL_OK;
}

bool old_payloads_may_exist(const struct state *s)
{
    return !s->has_only_records;
}

bool old_payloads_are_written(const struct state *s)
{
    return atomic_load(&s->keeps_old_form);
}

uint32_t old_payloads_format(const struct state *s)
{
    return old_payloads_are_written(s) ? OLD_FORMAT : STATE_FORMAT;
}

enum shoal_err old_payloads_get(const struct state *s, struct store_txn *txn,
                                const struct point_id *id, struct slice *out, struct errbuf *why)
{
    *out = slice_make(NULL, 0);
    if (s->has_only_records) {
        return SHOAL_OK;
    }
    const struct state_key key = state__id_key(id);
    const enum shoal_err rc = state__get(s, txn, STATE_PAYLOADS, state__key(&key), out, why);
    return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
}

enum shoal_err old_payloads_at(const struct state *s, struct store_txn *txn,
                               const struct generation *g, uint64_t row, struct slice *out,
                               struct errbuf *why)
{
    struct row_place place;
    struct point_id id;
    *out = slice_make(NULL, 0);
    if (s->has_only_records || !generation_find(g, row, &place)) {
        return SHOAL_OK;
    }
    TRY_PREFIX(generation_id(g, &place, &id), why, "the id of row %" PRIu64, row);
    return old_payloads_get(s, txn, &id, out, why);
}

enum shoal_err old_payloads_put(const struct state *s, struct store_txn *txn,
                                const struct state_seen *seen, struct errbuf *why)
{
    const struct state_key key = state__id_key(&seen->id);
    return state__put(s, txn, STATE_PAYLOADS, state__key(&key), seen->payload, why);
}

enum shoal_err old_payloads_delete(const struct state *s, struct store_txn *txn,
                                   const struct point_id *id, struct errbuf *why)
{
    if (s->has_only_records) {
        return SHOAL_OK;
    }
    const struct state_key key = state__id_key(id);
    const enum shoal_err rc = store_delete(txn, s->tables[STATE_PAYLOADS], state__key(&key), why);
    return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
}

enum shoal_err old_payloads_open(const struct state *s, struct store_txn *txn, struct slice key,
                                 struct slice sealed, struct state_seen *out, struct errbuf *why)
{
    TRY(state__open(STATE_PAYLOADS, key, sealed, &out->payload, why));
    const enum shoal_err rc = point_id_from_key(key.data, key.len, &out->id) == SHOAL_OK
                                  ? state_point_get(s, txn, &out->id, &out->point, why)
                                  : SHOAL_ENOTFOUND;
    return rc == SHOAL_ENOTFOUND
               ? err_set(why, SHOAL_ECORRUPT, "state.mdb: a payload is of no point")
               : rc;
}

/* --- converting ------------------------------------------------------------------------------- */

struct payloads_piece {
    const struct state *state;
    bool is_last;
};

static enum shoal_err convert_piece(void *arg, struct store_txn *txn, struct errbuf *why)
{
    struct payloads_piece *p = arg;
    SCOPED(buf_release) struct buf text = buf_make(STATE_DUMP_VALUE_MAX);
    struct state_meta meta;
    size_t bytes = 0;
    for (unsigned i = 0; i < PIECE_PAYLOADS && bytes < PIECE_BYTES; i++) {
        struct slice key;
        struct slice sealed;
        struct state_seen seen;
        TRY(first_entry(p->state, txn, &key, &sealed, why));
        p->is_last = key.len == 0;
        if (p->is_last) {
            break;
        }
        TRY(old_payloads_open(p->state, txn, key, sealed, &seen, why));
        buf_reset(&text);
        TRY_PREFIX(buf_append_slice(&text, seen.payload), why, "a copy of a payload");
        seen.payload = buf_slice(&text);
        TRY(old_payloads_delete(p->state, txn, &seen.id, why));
        TRY(state__record_put(p->state, txn, &seen, why));
        bytes += text.len;
    }
    /* This writes the new format, so that an earlier release refuses the file. */
    TRY(state_meta_get(p->state, txn, &meta, why));
    return state_meta_put(p->state, txn, &meta, why);
}

enum shoal_err old_payloads_convert(struct state *s, bool *are_left, struct errbuf *why)
{
    struct payloads_piece piece = { .state = s };
    *are_left = !s->has_only_records;
    if (*are_left) {
        atomic_store(&s->keeps_old_form, false);
        TRY(store_write(state_store(s), convert_piece, &piece, why));
        *are_left = !piece.is_last;
    }
    return SHOAL_OK;
}

static enum shoal_err look_for_any(struct state *s, bool *found, struct errbuf *why)
{
    SCOPED(store_read_end) struct store_txn *txn = NULL;
    TRY(store_read_begin(state_store(s), &txn, why));
    return old_payloads_find(s, txn, found, why);
}

enum shoal_err old_payloads_convert_all(struct state *s, const atomic_bool *cancel,
                                        struct errbuf *why)
{
    bool are_left = false;
    TRY(look_for_any(s, &are_left, why));
    are_left = are_left || old_payloads_are_written(s);
    while (are_left) {
        if (cancel != NULL && atomic_load(cancel)) {
            return err_set(why, SHOAL_ECANCELED, "the conversion of payloads was cancelled");
        }
        TRY(old_payloads_convert(s, &are_left, why));
    }
    return SHOAL_OK;
}
