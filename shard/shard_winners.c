/* From the best rows of a search to the points they belong to. */
#include "base/page_faults.h"
#include "shard/filter/filter_bind.h"
#include "shard/filter/filter_lookup.h"
#include "shard/shard_search.h"

#include <assert.h>
#include <inttypes.h>

size_t search__finish(struct search *s)
{
    topk_finish(&s->top);
    size_t n = s->top.len;
    while (s->q->has_threshold && n > 0 &&
           !distance_better(s->top.distance, s->top.hits[n - 1].score, s->q->threshold)) {
        n--;
    }
    return n;
}

/* A point that was deleted since its row was found is left out. One that nobody can have deleted is
 * hidden by a damaged page. */
static enum shoal_err check_gone(const struct search *s, struct store_txn *txn,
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

/* The ids of the best rows from `first` on, as many as a batch takes. */
static enum shoal_err name_rows(const struct search *s, size_t first, size_t len,
                                struct state_batch *b, struct errbuf *why)
{
    for (b->len = 0; first + b->len < len && b->len < STATE_BATCH_MAX; b->len++) {
        const struct row_place place = search_place(s->top.hits[first + b->len].row);
        b->seen[b->len].payload = slice_make(NULL, 0);
        const enum shoal_err rc = generation_id(s->g, &place, &b->seen[b->len].id);
        if (rc != SHOAL_OK) {
            const struct segment *segment = s->g->segments[place.segment].segment;
            return err_set(why, rc, "segment %" PRIu64 ": the id of row %" PRIu32 " is damaged",
                           segment_info(segment)->id, place.at);
        }
    }
    return SHOAL_OK;
}

/* The points as they are by now: some may be gone, or changed so that they do not match any more.
 */
static enum shoal_err take_points(struct search *s, size_t len, struct shard_hit *hits,
                                  size_t *n_out, struct errbuf *why)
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
    for (size_t i = 0; i < len; i++) {
        const size_t at = i % STATE_BATCH_MAX;
        if (at == 0) {
            TRY(name_rows(s, i, len, &batch, why));
            TRY(state_batch_get(state, txn, &batch, false, why));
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
            hits[*n_out].score = s->top.hits[i].score;
            hits[(*n_out)++].version = seen->point.version;
        }
    }
    return SHOAL_OK;
}

/* Where vectors are not in memory, ids and points are likely to be missing as well. */
static void read_winners_ahead(const struct search *s, size_t len)
{
    bool on_disk = false;
    for (size_t i = 0; i < len && !on_disk; i++) {
        const size_t segment = search_place(s->top.hits[i].row).segment;
        on_disk = segment != SIZE_MAX &&
                  segment_is_on_disk(s->g->segments[segment].segment, s->q->space);
    }
    on_disk = on_disk && page_faults_are_recent(len);
    for (size_t i = 0; i < len && on_disk; i++) {
        const struct row_place place = search_place(s->top.hits[i].row);
        if (place.segment != SIZE_MAX) {
            segment_read_id_ahead(s->g->segments[place.segment].segment, place.at);
        }
    }
    store_expect_disk(state_store(shard__state(s->shard)), on_disk);
}

/* Returns how many rows are left. */
static size_t drop_rejected(struct search *s, size_t len)
{
    size_t kept = 0;
    for (size_t i = 0; i < len; i++) {
        const struct row_place place = search_place(s->top.hits[i].row);
        s->top.hits[kept] = s->top.hits[i];
        kept += !row_set_has(&s->pass.rejected, &place);
    }
    return kept;
}

static enum shoal_err judge_row(struct search *s, const struct filter_bound *filter,
                                const struct scan_hit *hit, const struct state_seen *seen,
                                bool *is_accepted, struct errbuf *why)
{
    *is_accepted = true;
    if (search_is_lazy(s)) {
        struct vectors vectors;
        const struct row_place place = search_place(hit->row);
        generation_vectors(s->g, &place, &vectors);
        const struct filter_point point = { seen->id, &s->g->schema, vectors_spaces(&vectors) };
        TRY(shard__matches(filter, &point, seen->payload, is_accepted, why));
    }
    return *is_accepted && search_has_groups(s)
               ? search__groups_judge(s, seen->payload, is_accepted, why)
               : SHOAL_OK;
}

enum shoal_err search__judge(struct search *s, size_t len, size_t *accepted, struct errbuf *why)
{
    struct state *state = shard__state(s->shard);
    const bool reads_payloads = search_has_groups(s) || filter_needs_payload(s->q->filter);
    struct filter_bound filter = { .filter = NULL };
    SCOPED(store_read_end) struct store_txn *txn = NULL;
    SCOPED(arena_release) struct arena arena;
    arena_init(&arena, FILTER_LOOKUP_BYTES_MAX);
    *accepted = 0;
    len = s->pass.rejected.len > 0 ? drop_rejected(s, len) : len;
    read_winners_ahead(s, len);
    TRY(store_read_begin(state_store(state), &txn, why));
    TRY(search_is_lazy(s) ? filter_bind(s->q->filter, state, txn, &arena, &filter, why) : SHOAL_OK);
    TRY(search_has_groups(s) ? search__groups_begin(s, txn, why) : SHOAL_OK);
    struct state_batch batch;
    for (size_t i = 0; i < len && !search__has_enough(s, *accepted); i++) {
        if (i % STATE_BATCH_MAX == 0) {
            TRY(name_rows(s, i, len, &batch, why));
            TRY(reads_payloads ? state_batch_payloads(state, txn, &batch, why) : SHOAL_OK);
        }
        const struct row_place place = search_place(s->top.hits[i].row);
        bool is_accepted = false;
        TRY(judge_row(s, &filter, &s->top.hits[i], &batch.seen[i % STATE_BATCH_MAX], &is_accepted,
                      why));
        s->trace.asked += reads_payloads;
        if (is_accepted) {
            s->top.hits[(*accepted)++] = s->top.hits[i];
        } else if (s->pass.rejected.parts != NULL) {
            row_set_add(&s->pass.rejected, &place);
        }
    }
    return SHOAL_OK;
}

enum shoal_err search__winners(struct search *s, size_t len, struct shard_hit *hits, size_t *n_out,
                               struct errbuf *why)
{
    *n_out = 0;
    assert(len <= s->top.len);
    read_winners_ahead(s, len);
    TRY(len > 0 ? take_points(s, len, hits, n_out, why) : SHOAL_OK);
    s->lost += len - *n_out;
    return SHOAL_OK;
}
