#include "shard/search/winners.h"

#include "base/mem.h"
#include "base/page_faults.h"
#include "shard/state/state_announce.h"

#include <assert.h>
#include <inttypes.h>

/* A point that was deleted since its row was found is left out. One that nobody can have deleted is
 * hidden by a damaged page. */
static enum shoal_err check_gone(const struct search_scope *s, struct store_txn *txn,
                                 const struct point_id *id, struct errbuf *why)
{
    struct state_meta meta;
    enum shoal_err rc = state_meta_get(shard__state(s->shard), txn, &meta, why);
    if (rc != SHOAL_OK || meta.applied > s->g->applied) {
        return rc;
    }
    char text[POINT_ID_TEXT_MAX];
    (void)point_id_print(id, text);
    return err_set(why, SHOAL_ECORRUPT, "state.mdb: point %s has a row and is not there", text);
}

static enum shoal_err name_row(const struct search_scope *s, const struct scan_hit *row,
                               struct state_seen *out, struct errbuf *why)
{
    const struct row_place place = search_place(row->row);
    out->payload = slice_make(NULL, 0);
    const enum shoal_err rc = generation_id(s->g, &place, &out->id);
    if (rc != SHOAL_OK) {
        const struct segment *segment = s->g->segments[place.segment].segment;
        return err_set(why, rc, "segment %" PRIu64 ": the id of row %" PRIu32 " is damaged",
                       segment_info(segment)->id, place.at);
    }
    return SHOAL_OK;
}

enum shoal_err search__name_rows(const struct search_scope *s, const struct scan_hit *rows,
                                 size_t len, struct state_batch *b, struct errbuf *why)
{
    for (b->len = 0; b->len < len && b->len < STATE_BATCH_MAX; b->len++) {
        b->found[b->len] = false;
        TRY(name_row(s, &rows[b->len], &b->seen[b->len], why));
    }
    return SHOAL_OK;
}

/* A row has no record if its point has no payload, or has left it since the scope was opened. It
 * then gets its id alone. */
static enum shoal_err read_records(const struct search_scope *s, struct store_txn *txn,
                                   const struct scan_hit *rows, size_t len, struct state_batch *b,
                                   struct errbuf *why)
{
    uint64_t numbers[STATE_BATCH_MAX] = { 0 };
    for (b->len = 0; b->len < len && b->len < STATE_BATCH_MAX; b->len++) {
        const struct row_place place = search_place(rows[b->len].row);
        numbers[b->len] = generation_row(s->g, &place);
    }
    TRY(state_batch_records(shard__state(s->shard), txn, numbers, b, why));
    for (size_t i = 0; i < b->len; i++) {
        if (!b->found[i]) {
            search__announce_id(s, rows[i].row);
        }
    }
    for (size_t i = 0; i < b->len; i++) {
        TRY(b->found[i] ? SHOAL_OK : name_row(s, &rows[i], &b->seen[i], why));
    }
    return SHOAL_OK;
}

enum shoal_err search__read_rows(const struct search_scope *s, struct store_txn *txn,
                                 const struct scan_hit *rows, size_t len, struct state_batch *b,
                                 struct errbuf *why)
{
    TRY(read_records(s, txn, rows, len, b, why));
    return state_batch_get(shard__state(s->shard), txn, b, true, why);
}

/* In a live state, the entries of `points` are more likely to be in memory than the records. */
static enum shoal_err read_versions(const struct search_scope *s, struct store_txn *txn,
                                    const struct scan_hit *rows, size_t len, struct state_batch *b,
                                    struct errbuf *why)
{
    const struct state *state = shard__state(s->shard);
    if (state_is_sealed(state)) {
        return search__read_rows(s, txn, rows, len, b, why);
    }
    TRY(search__name_rows(s, rows, len, b, why));
    return state_batch_get(state, txn, b, false, why);
}

/* Points without a payload have no record, so a sealed state looks their ids up. */
static enum shoal_err announce_bare_points(const struct search_scope *s, struct store_txn *txn,
                                           const struct scan_hit *rows, size_t len,
                                           struct errbuf *why)
{
    const struct state *state = shard__state(s->shard);
    if (!state_is_sealed(state) || len <= STATE_BATCH_MAX) {
        return SHOAL_OK;
    }
    SCOPED(mem_free) struct point_id *ids = mem_calloc(len, sizeof(*ids));
    size_t ids_len = 0;
    struct state_batch b;
    TRY_ALLOC(ids);
    for (size_t first = 0; first < len; first += b.len) {
        TRY(read_records(s, txn, rows + first, len - first, &b, why));
        for (size_t i = 0; i < b.len; i++) {
            ids[ids_len] = b.seen[i].id;
            ids_len += !b.found[i];
        }
    }
    return state_announce_ids(state, txn, ids, sizeof(*ids), ids_len, false, why);
}

/* The points as they are by now: some may be gone, or changed so that they do not match any more.
 */
static enum shoal_err take_points(const struct search_scope *s, const struct scan_hit *rows,
                                  size_t len, struct shard_hit *hits, size_t *n_out,
                                  struct errbuf *why)
{
    struct state *state = shard__state(s->shard);
    SCOPED(store_read_end) struct store_txn *txn = NULL;
    TRY(store_read_begin(state_store(state), &txn, why));
    SCOPED(shard__test_end)
    struct shard_test test = { .state = state,
                               .schema = &s->g->schema,
                               .txn = txn,
                               .filter = s->q->ids == NULL ? s->q->filter : NULL };
    struct state_batch batch;
    TRY(announce_bare_points(s, txn, rows, len, why));
    for (size_t i = 0; i < len; i++) {
        const size_t at = i % STATE_BATCH_MAX;
        if (at == 0) {
            TRY(read_versions(s, txn, rows + i, len - i, &batch, why));
        }
        const struct state_seen *seen = &batch.seen[at];
        bool met = batch.found[at];
        if (!met) {
            TRY(check_gone(s, txn, &seen->id, why));
        } else if (seen->point.version > s->g->applied) {
            TRY(shard__is_met(&test, &seen->id, &seen->point, &met, why));
        }
        if (met) {
            hits[*n_out].id = seen->id;
            hits[*n_out].row = seen->point.row;
            hits[*n_out].score = rows[i].score;
            hits[(*n_out)++].version = seen->point.version;
        }
    }
    return SHOAL_OK;
}

/* Without a transaction nothing is announced, and the reads that follow report the failure. */
static void announce_records(const struct search_scope *s, const struct scan_hit *rows, size_t len)
{
    struct state *state = shard__state(s->shard);
    SCOPED(store_read_end) struct store_txn *txn = NULL;
    if (store_read_begin(state_store(state), &txn, NULL) != SHOAL_OK) {
        return;
    }
    for (size_t i = 0; i < len; i++) {
        const struct row_place place = search_place(rows[i].row);
        const uint64_t row = generation_row(s->g, &place);
        state_announce_rows(state, txn, &row, 1);
    }
}

/* Where vectors are not in memory, ids and points are likely to be missing as well. */
void search__read_ahead(const struct search_scope *s, const struct scan_hit *rows, size_t len)
{
    if (state_is_sealed(shard__state(s->shard))) {
        announce_records(s, rows, len);
        return;
    }
    bool on_disk = false;
    for (size_t i = 0; i < len && !on_disk; i++) {
        const size_t segment = search_place(rows[i].row).segment;
        on_disk = segment != SIZE_MAX &&
                  segment_is_on_disk(s->g->segments[segment].segment, s->q->space);
    }
    on_disk = on_disk && page_faults_are_recent(len);
    for (size_t i = 0; i < len && on_disk; i++) {
        const struct row_place place = search_place(rows[i].row);
        if (place.segment != SIZE_MAX) {
            segment_read_id_ahead(s->g->segments[place.segment].segment, place.at);
        }
    }
    store_expect_disk(state_store(shard__state(s->shard)), on_disk);
}

enum shoal_err search__take_winners(const struct search_step *step, size_t len,
                                    struct shard_hit *hits, size_t *n_out, struct errbuf *why)
{
    const struct search_scope *s = step->plan->scope;
    *n_out = 0;
    assert(len <= step->top.len);
    search__read_ahead(s, step->top.hits, len);
    return len > 0 ? take_points(s, step->top.hits, len, hits, n_out, why) : SHOAL_OK;
}
