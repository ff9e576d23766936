/* From the best rows of a search to the points they belong to. */
#include "base/page_faults.h"
#include "shard/shard_search.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

static struct row_place place_of(uint64_t code)
{
    const uint32_t low = (uint32_t)code;
    if (code >> 32 == SEARCH_GROWING) {
        return (struct row_place){ .segment = SIZE_MAX,
                                   .chunk = low / CHUNK_ROWS,
                                   .at = low % CHUNK_ROWS };
    }
    return (struct row_place){ .segment = (size_t)(code >> 32), .at = low };
}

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

static int compare_ids(const void *a, const void *b)
{
    const struct shard_hit *x = a;
    const struct shard_hit *y = b;
    return point_id_compare(&x->id, &y->id);
}

void search__sort_ties(struct shard_hit *hits, size_t len)
{
    for (size_t begin = 0, end = 0; begin < len; begin = end) {
        while (end < len && hits[end].score == hits[begin].score) {
            end++;
        }
        if (end - begin > 1) {
            qsort(hits + begin, end - begin, sizeof(*hits), compare_ids);
        }
    }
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

static bool reads_payloads(const struct search *s)
{
    return search_has_groups(s) || (search_is_lazy(s) && filter_needs_payload(s->q->filter));
}

/* The points of the best rows from `first` on, as many as a batch takes. */
static enum shoal_err get_points(const struct search *s, struct store_txn *txn, size_t first,
                                 size_t len, struct state_batch *b, struct errbuf *why)
{
    for (b->len = 0; first + b->len < len && b->len < STATE_BATCH_MAX; b->len++) {
        const struct row_place place = place_of(s->top.hits[first + b->len].row);
        enum shoal_err rc = generation_id(s->g, &place, &b->seen[b->len].id);
        if (rc != SHOAL_OK) {
            const struct segment *segment = s->g->segments[place.segment].segment;
            return err_set(why, rc, "segment %" PRIu64 ": the id of row %" PRIu32 " is damaged",
                           segment_info(segment)->id, place.at);
        }
    }
    return state_batch_get(shard__state(s->shard), txn, b, reads_payloads(s), why);
}

/* The points as they are by now: some may be gone, or changed so that they do not match any more.
 */
static enum shoal_err take_points(struct search *s, size_t len, struct shard_hit *hits,
                                  size_t *n_out, struct errbuf *why)
{
    struct state *state = shard__state(s->shard);
    struct store_txn *txn = NULL;
    if (len == 0) {
        return SHOAL_OK;
    }
    enum shoal_err rc = store_read_begin(state_store(state), &txn, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct shard_test test = { .state = state,
                               .schema = &s->g->schema,
                               .txn = txn,
                               .filter = s->q->ids == NULL ? s->q->filter : NULL };
    size_t kept = 0;
    struct state_batch batch;
    for (size_t i = 0; i < len && !search__has_enough(s, kept); i++) {
        const size_t at = i % STATE_BATCH_MAX;
        rc = at == 0 ? get_points(s, txn, i, len, &batch, why) : SHOAL_OK;
        if (rc != SHOAL_OK) {
            goto done;
        }
        const struct state_seen *seen = &batch.seen[at];
        bool met = batch.found[at];
        if (!met) {
            rc = check_gone(s, txn, &seen->id, why);
        } else if (search_is_lazy(s) || seen->point.version > s->g->applied) {
            test.payload = seen->payload;
            rc = shard__is_met(&test, &seen->id, &seen->point, &met, why);
        }
        if (rc == SHOAL_OK && met && search_has_groups(s)) {
            rc = search__groups_judge(s, seen->payload, &met, why);
        }
        s->trace.asked += reads_payloads(s);
        if (rc != SHOAL_OK) {
            goto done;
        }
        if (met) {
            hits[kept].id = seen->id;
            hits[kept].score = s->top.hits[i].score;
            hits[kept++].version = seen->point.version;
        } else if (s->pass.rejected.parts != NULL) {
            const struct row_place place = place_of(s->top.hits[i].row);
            row_set_add(&s->pass.rejected, &place);
        }
    }
    *n_out = kept;
done:
    shard__test_end(&test);
    store_read_end(txn);
    return rc;
}

/* Where vectors are not in memory, ids and points are likely to be missing as well. */
static void read_winners_ahead(const struct search *s, size_t len)
{
    bool on_disk = false;
    for (size_t i = 0; i < len && !on_disk; i++) {
        const size_t segment = place_of(s->top.hits[i].row).segment;
        on_disk = segment != SIZE_MAX &&
                  segment_is_on_disk(s->g->segments[segment].segment, s->q->space);
    }
    on_disk = on_disk && page_faults_are_recent(len);
    for (size_t i = 0; i < len && on_disk; i++) {
        const struct row_place place = place_of(s->top.hits[i].row);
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
        const struct row_place place = place_of(s->top.hits[i].row);
        s->top.hits[kept] = s->top.hits[i];
        kept += !row_set_has(&s->pass.rejected, &place);
    }
    return kept;
}

enum shoal_err search__winners(struct search *s, size_t len, struct shard_hit *hits, size_t *n_out,
                               struct errbuf *why)
{
    *n_out = 0;
    assert(len <= s->top.len);
    len = s->pass.rejected.len > 0 ? drop_rejected(s, len) : len;
    TRY(search_has_groups(s) ? search__groups_begin(s, why) : SHOAL_OK);
    read_winners_ahead(s, len);
    TRY(take_points(s, len, hits, n_out, why));
    search__sort_ties(hits, *n_out);
    s->lost += search_is_pass(s) ? 0 : len - *n_out;
    return SHOAL_OK;
}
