/* The state's points and their records.
 *
 *     a point    its row u64, its version u64, its spaces u32
 *     a record   the version u64, the spaces u32, the key of the id, the JSON text
 *
 * A record repeats what `points` has, so that a row needs no other lookup. A point without a
 * payload needs no record. */
#include "shard/state/state.h"

#include "base/bytes.h"
#include "shard/state/migrate/old_payloads.h"
#include "shard/state/payload.h"
#include "shard/state/state_announce.h"
#include "shard/state/state_tables.h"

#include <assert.h>
#include <inttypes.h>

#define POINT_LEN 20
#define RECORD_HEAD_LEN 12
#define NUM_KEY_LEN 9
#define CACHE_LINE 64U
#define PREFETCH_BYTES_MAX 2048U

static enum shoal_err unreadable(enum state_table t, enum shoal_err rc, struct errbuf *why)
{
    return err_set(why, rc, "state.mdb: %s cannot be read: %s", state__table_name(t), err_text(rc));
}

/* --- values ----------------------------------------------------------------------------------- */

static enum shoal_err open_point(struct slice key, struct slice sealed, struct state_point *out,
                                 struct errbuf *why)
{
    struct slice v;
    TRY(state__open(STATE_POINTS, key, sealed, &v, why));
    if (v.len != POINT_LEN) {
        return err_set(why, SHOAL_ECORRUPT, "state.mdb: a value of points has another length");
    }
    *out = (struct state_point){ .row = bytes_get_le64(v.data),
                                 .version = bytes_get_le64(v.data + 8),
                                 .spaces = bytes_get_le32(v.data + 16) };
    return SHOAL_OK;
}

struct state_key state__record_key(uint64_t row)
{
    struct state_key k = { .bytes = { STATE_RECORD_MARK }, .len = 1 + sizeof(row) };
    bytes_put_be64(k.bytes + 1, row);
    return k;
}

static enum shoal_err open_record(uint64_t row, struct slice sealed, struct state_seen *out,
                                  struct errbuf *why)
{
    const struct state_key key = state__record_key(row);
    struct slice v;
    TRY(state__open(STATE_PAYLOADS, state__key(&key), sealed, &v, why));
    const bool is_num = v.len > RECORD_HEAD_LEN && v.data[RECORD_HEAD_LEN] == POINT_ID_NUM;
    const size_t id_len = is_num ? NUM_KEY_LEN : POINT_ID_KEY_MAX;
    const size_t head_len = RECORD_HEAD_LEN + id_len;
    if (v.len < head_len ||
        point_id_from_key(v.data + RECORD_HEAD_LEN, id_len, &out->id) != SHOAL_OK) {
        return err_set(why, SHOAL_ECORRUPT, "state.mdb: the record of row %" PRIu64 " has no id",
                       row);
    }
    out->point = (struct state_point){ .row = row,
                                       .version = bytes_get_le64(v.data),
                                       .spaces = bytes_get_le32(v.data + 8) };
    out->payload = slice_make(v.data + head_len, v.len - head_len);
    return SHOAL_OK;
}

/* `sealed` has NULL for its data if the row has no record. */
static enum shoal_err get_record(const struct state *s, struct store_txn *txn, uint64_t row,
                                 struct slice *sealed, struct errbuf *why)
{
    const struct state_key key = state__record_key(row);
    const enum shoal_err rc = store_get(txn, s->tables[STATE_PAYLOADS], state__key(&key), sealed);
    if (rc == SHOAL_ENOTFOUND) {
        *sealed = slice_make(NULL, 0);
        return SHOAL_OK;
    }
    return rc == SHOAL_OK ? rc : unreadable(STATE_PAYLOADS, rc, why);
}

/* The same for the rows of a batch's points. It passes over row 0. */
static enum shoal_err get_records(const struct state *s, struct store_txn *txn,
                                  const uint64_t *rows, size_t len, struct slice *sealed,
                                  struct errbuf *why)
{
    struct state_key bytes[STATE_BATCH_MAX];
    struct slice keys[STATE_BATCH_MAX] = { 0 };
    struct slice values[STATE_BATCH_MAX];
    size_t n = 0;
    assert(len <= STATE_BATCH_MAX);
    for (size_t i = 0; i < len; i++) {
        if (rows[i] != 0) {
            bytes[n] = state__record_key(rows[i]);
            keys[n] = state__key(&bytes[n]);
            n++;
        }
    }
    const enum shoal_err rc = store_get_many(txn, s->tables[STATE_PAYLOADS], keys, n, values);
    if (rc != SHOAL_OK) {
        return unreadable(STATE_PAYLOADS, rc, why);
    }
    for (size_t i = 0, at = 0; i < len; i++) {
        sealed[i] = rows[i] != 0 ? values[at++] : slice_make(NULL, 0);
    }
    return SHOAL_OK;
}

/* Sets the payload of a point from what its row has as a record, which must agree with it. */
static enum shoal_err take_payload(const struct state *s, struct store_txn *txn,
                                   struct slice sealed, struct state_seen *seen, struct errbuf *why)
{
    struct state_seen record;
    if (sealed.data == NULL) {
        return old_payloads_get(s, txn, &seen->id, &seen->payload, why);
    }
    TRY(open_record(seen->point.row, sealed, &record, why));
    if (point_id_compare(&record.id, &seen->id) != 0 ||
        record.point.version != seen->point.version || record.point.spaces != seen->point.spaces) {
        return err_set(why, SHOAL_ECORRUPT,
                       "state.mdb: the record of row %" PRIu64 " is not that of its point",
                       seen->point.row);
    }
    seen->payload = record.payload;
    return SHOAL_OK;
}

/* --- writing ---------------------------------------------------------------------------------- */

enum shoal_err state__record_put(const struct state *s, struct store_txn *txn,
                                 const struct state_seen *seen, struct errbuf *why)
{
    const struct state_key key = state__record_key(seen->point.row);
    const struct state_key id = state__id_key(&seen->id);
    const size_t len = RECORD_HEAD_LEN + id.len + seen->payload.len;
    uint8_t *room = NULL;
    TRY(state__reserve(s, txn, STATE_PAYLOADS, state__key(&key), len, &room, why));
    bytes_put_le64(room, seen->point.version);
    bytes_put_le32(room + 8, seen->point.spaces);
    memcpy(room + RECORD_HEAD_LEN, id.bytes, id.len);
    memcpy(room + RECORD_HEAD_LEN + id.len, seen->payload.data, seen->payload.len);
    state__seal(state__key(&key), room, len);
    return SHOAL_OK;
}

static enum shoal_err delete_record(const struct state *s, struct store_txn *txn, uint64_t row,
                                    struct errbuf *why)
{
    const struct state_key key = state__record_key(row);
    const enum shoal_err rc = store_delete(txn, s->tables[STATE_PAYLOADS], state__key(&key), why);
    return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
}

enum shoal_err state_point_put(const struct state *s, struct store_txn *txn,
                               const struct state_seen *now, uint64_t row_before,
                               struct errbuf *why)
{
    const struct state_key key = state__id_key(&now->id);
    const bool has_payload = !payload_is_none(now->payload);
    uint8_t v[POINT_LEN];
    if (row_before != 0) {
        TRY(old_payloads_delete(s, txn, &now->id, why));
        TRY(row_before != now->point.row || !has_payload ? delete_record(s, txn, row_before, why)
                                                         : SHOAL_OK);
    }
    bytes_put_le64(v, now->point.row);
    bytes_put_le64(v + 8, now->point.version);
    bytes_put_le32(v + 16, now->point.spaces);
    TRY(state__put(s, txn, STATE_POINTS, state__key(&key), slice_make(v, sizeof(v)), why));
    if (!has_payload) {
        return SHOAL_OK;
    }
    return old_payloads_are_written(s) ? old_payloads_put(s, txn, now, why)
                                       : state__record_put(s, txn, now, why);
}

enum shoal_err state_point_delete(const struct state *s, struct store_txn *txn,
                                  const struct point_id *id, uint64_t row, struct errbuf *why)
{
    const struct state_key key = state__id_key(id);
    TRY(store_delete(txn, s->tables[STATE_POINTS], state__key(&key), why));
    TRY(old_payloads_delete(s, txn, id, why));
    return delete_record(s, txn, row, why);
}

/* --- single points ---------------------------------------------------------------------------- */

enum shoal_err state_point_get(const struct state *s, struct store_txn *txn,
                               const struct point_id *id, struct state_point *out,
                               struct errbuf *why)
{
    const struct state_key key = state__id_key(id);
    struct slice sealed;
    const enum shoal_err rc = store_get(txn, s->tables[STATE_POINTS], state__key(&key), &sealed);
    if (rc != SHOAL_OK) {
        return rc == SHOAL_ENOTFOUND ? rc : unreadable(STATE_POINTS, rc, why);
    }
    return open_point(state__key(&key), sealed, out, why);
}

enum shoal_err state_payload_of(const struct state *s, struct store_txn *txn,
                                const struct point_id *id, uint64_t row, struct slice *out,
                                struct errbuf *why)
{
    struct state_seen record;
    struct slice sealed;
    TRY(get_record(s, txn, row, &sealed, why));
    if (sealed.data == NULL) {
        return old_payloads_get(s, txn, id, out, why);
    }
    TRY(open_record(row, sealed, &record, why));
    *out = record.payload;
    return point_id_compare(&record.id, id) == 0
               ? SHOAL_OK
               : err_set(why, SHOAL_ECORRUPT,
                         "state.mdb: the record of row %" PRIu64 " is another point's", row);
}

enum shoal_err state_payload_at(const struct state *s, struct store_txn *txn,
                                const struct generation *g, uint64_t row, struct slice *out,
                                struct errbuf *why)
{
    struct state_seen record;
    struct slice sealed;
    TRY(get_record(s, txn, row, &sealed, why));
    if (sealed.data == NULL) {
        return old_payloads_at(s, txn, g, row, out, why);
    }
    TRY(open_record(row, sealed, &record, why));
    *out = record.payload;
    return SHOAL_OK;
}

enum shoal_err state_payload_get(const struct state *s, struct store_txn *txn,
                                 const struct point_id *id, struct slice *out, struct errbuf *why)
{
    struct state_point p;
    *out = slice_make(NULL, 0);
    const enum shoal_err rc = state_point_get(s, txn, id, &p, why);
    if (rc != SHOAL_OK) {
        return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
    }
    return state_payload_of(s, txn, id, p.row, out, why);
}

enum shoal_err state_payload_count(const struct state *s, struct store_txn *txn, uint64_t *out)
{
    return store_count(txn, s->tables[STATE_PAYLOADS], out);
}

/* --- batches ---------------------------------------------------------------------------------- */

enum shoal_err state_batch_records(const struct state *s, struct store_txn *txn,
                                   const uint64_t *rows, struct state_batch *b, struct errbuf *why)
{
    struct slice sealed[STATE_BATCH_MAX];
    TRY(get_records(s, txn, rows, b->len, sealed, why));
    for (size_t i = 0; i < b->len; i++) {
        b->found[i] = sealed[i].data != NULL;
        TRY(b->found[i] ? open_record(rows[i], sealed[i], &b->seen[i], why) : SHOAL_OK);
    }
    return SHOAL_OK;
}

enum shoal_err state_batch_get(const struct state *s, struct store_txn *txn, struct state_batch *b,
                               bool payloads, struct errbuf *why)
{
    struct state_key bytes[STATE_BATCH_MAX];
    struct slice keys[STATE_BATCH_MAX] = { 0 };
    struct slice sealed[STATE_BATCH_MAX];
    size_t places[STATE_BATCH_MAX];
    uint64_t rows[STATE_BATCH_MAX] = { 0 };
    size_t n = 0;
    assert(b->len <= STATE_BATCH_MAX);
    for (size_t i = 0; i < b->len; i++) {
        if (!b->found[i]) {
            bytes[n] = state__id_key(&b->seen[i].id);
            keys[n] = state__key(&bytes[n]);
            places[n++] = i;
        }
    }
    const enum shoal_err rc = store_get_many(txn, s->tables[STATE_POINTS], keys, n, sealed);
    if (rc != SHOAL_OK) {
        return unreadable(STATE_POINTS, rc, why);
    }
    for (size_t i = 0; i < n; i++) {
        struct state_seen *seen = &b->seen[places[i]];
        seen->payload = slice_make(NULL, 0);
        if (sealed[i].data != NULL) {
            TRY(open_point(keys[i], sealed[i], &seen->point, why));
            b->found[places[i]] = true;
            rows[i] = seen->point.row;
        }
    }
    if (!payloads) {
        return SHOAL_OK;
    }
    TRY(get_records(s, txn, rows, n, sealed, why));
    for (size_t i = 0; i < n; i++) {
        TRY(b->found[places[i]] ? take_payload(s, txn, sealed[i], &b->seen[places[i]], why)
                                : SHOAL_OK);
    }
    return SHOAL_OK;
}

/* --- walking by id ---------------------------------------------------------------------------- */

enum shoal_err state_walk_begin(struct state_walk *w, const struct state *s, struct store_txn *txn,
                                const struct point_id *from, bool payloads, struct errbuf *why)
{
    uint64_t stored = 0;
    *w = (struct state_walk){ .state = s, .txn = txn };
    TRY(payloads ? state_payload_count(s, txn, &stored) : SHOAL_OK);
    w->payloads = stored > 0;
    if (from != NULL) {
        w->from = slice_make(w->from_key, point_id_key(from, w->from_key));
    }
    return store_cursor_open(txn, s->tables[STATE_POINTS], &w->points, why);
}

void state_walk_end(struct state_walk *w)
{
    store_cursor_close(TAKE(w->points));
}

/* Sets w->is_over instead, at the end. */
static enum shoal_err walk_point(struct state_walk *w, struct state_seen *out, struct errbuf *why)
{
    struct slice key;
    struct slice sealed;
    const enum shoal_err rc = w->begun ? store_cursor_next(w->points, &key, &sealed)
                                       : store_cursor_seek(w->points, w->from, &key, &sealed);
    w->begun = true;
    w->is_over = rc == SHOAL_ENOTFOUND;
    if (rc != SHOAL_OK) {
        return w->is_over ? SHOAL_OK : unreadable(STATE_POINTS, rc, why);
    }
    out->payload = slice_make(NULL, 0);
    TRY(open_point(key, sealed, &out->point, why));
    return point_id_from_key(key.data, key.len, &out->id) == SHOAL_OK
               ? SHOAL_OK
               : err_set(why, SHOAL_ECORRUPT, "state.mdb: a key of points is no id");
}

/* The records of neighbouring ids lie anywhere, so they are looked up together. */
static enum shoal_err walk_ahead(struct state_walk *w, struct errbuf *why)
{
    uint64_t rows[STATE_BATCH_MAX] = { 0 };
    w->at = w->len = 0;
    while (w->len < STATE_BATCH_MAX && !w->is_over) {
        TRY(walk_point(w, &w->ahead[w->len], why));
        rows[w->len] = w->ahead[w->len].point.row;
        w->len += !w->is_over;
    }
    TRY(state_announce_from(w->state, w->txn, &w->ahead[0].id,
                            state_window_pass(&w->window, w->len), why));
    return get_records(w->state, w->txn, rows, w->len, w->records, why);
}

static void prefetch_record(struct slice sealed)
{
    for (size_t at = 0; at < sealed.len && at < PREFETCH_BYTES_MAX; at += CACHE_LINE) {
        __builtin_prefetch(sealed.data + at);
    }
}

enum shoal_err state_walk_next(struct state_walk *w, struct state_seen *out, struct errbuf *why)
{
    if (!w->payloads) {
        TRY(walk_point(w, out, why));
        return w->is_over ? SHOAL_ENOTFOUND : SHOAL_OK;
    }
    TRY(w->at == w->len ? walk_ahead(w, why) : SHOAL_OK);
    if (w->at == w->len) {
        return SHOAL_ENOTFOUND;
    }
    if (w->at + 1 < w->len) {
        prefetch_record(w->records[w->at + 1]);
    }
    *out = w->ahead[w->at];
    return take_payload(w->state, w->txn, w->records[w->at++], out, why);
}

/* --- all payloads ----------------------------------------------------------------------------- */

struct payloads_reading {
    const struct state *state;
    struct store_txn *txn;
    state_seen_fn *each;
    void *arg;
};

static enum shoal_err see_payload(void *arg, struct slice key, struct slice sealed,
                                  struct errbuf *why)
{
    const struct payloads_reading *r = arg;
    struct state_seen seen;
    TRY(state__is_record(key) ? open_record(bytes_get_be64(key.data + 1), sealed, &seen, why)
                              : old_payloads_open(r->state, r->txn, key, sealed, &seen, why));
    return r->each(r->arg, &seen, why);
}

enum shoal_err state_payloads_each(const struct state *s, struct store_txn *txn,
                                   state_seen_fn *each, void *arg, struct errbuf *why)
{
    struct payloads_reading r = { .state = s, .txn = txn, .each = each, .arg = arg };
    return store_each(txn, s->tables[STATE_PAYLOADS], slice_make(NULL, 0), see_payload, &r, why);
}
