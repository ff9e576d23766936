/* Ranks texts by BM25 (bm25.h), with a text index that counts words.
 *
 * The index stores how often a text has a word and how long the text is (word_segment.h), so no
 * payload is read. The weights of the words and the mean length come from all shards together
 * (shard_words), so that scores are comparable. */
#include "base/mem.h"
#include "base/order.h"
#include "shard/bm25.h"
#include "shard/search/step.h"
#include "shard/search/words.h"
#include "shard/state/state_announce.h"

#include <inttypes.h>

/* So many rows beyond the k best are ranked at first to find their ties, and have their records
 * fetched with their ids. */
#define SPARE_ROWS 16U
#define TIES_GROWTH 8U

/* A row that is nowhere comes first, and search__place_texts reports it. */
static int compare_rows(const void *generation, uint64_t a, uint64_t b)
{
    struct row_place x;
    struct row_place y;
    const bool has_x = generation_find(generation, a, &x);
    const bool has_y = generation_find(generation, b, &y);
    return has_x && has_y ? generation_compare_ids(generation, &x, &y) : has_x - has_y;
}

static enum shoal_err rank_texts(const struct search_scope *s, struct topk *top, struct errbuf *why)
{
    struct field field = s->texts.field;
    const struct word_index x = { s->view.state, s->view.txn, s->g, &(struct fields){ &field, 1 } };
    struct shard_work work;
    SCOPED(arena_release) struct arena scratch;
    arena_init(&scratch, SEARCH_TEXT_BYTES_MAX);
    shard__work_begin(s->shard, s->q->deadline_ns, &work);
    return work_end(&work.meter, bm25_rank(&x, &s->q->text, &s->texts.rows, &scratch, top, why),
                    why);
}

static enum shoal_err place_rows(const struct generation *g, struct scan_hit *hits, size_t len,
                                 struct errbuf *why)
{
    for (struct scan_hit *hit = hits; hit < hits + len; hit++) {
        struct row_place place;
        if (!generation_find(g, hit->row, &place)) {
            return err_set(why, SHOAL_ECORRUPT,
                           "state.mdb: an index names row %" PRIu64 ", which is nowhere", hit->row);
        }
        hit->row = place.segment == SIZE_MAX ? search_growing_code(place.chunk, place.at)
                                             : search_code(place.segment, place.at);
    }
    return SHOAL_OK;
}

/* Ranks `depth` rows without their ids. If these include all ties of the k-th, it fetches the ids
 * that decide among them together, fills the step's heap, and sets *is_done. */
static enum shoal_err rank_before_ids(struct search_step *step, size_t depth, bool *is_done,
                                      struct errbuf *why)
{
    const struct search_scope *s = step->plan->scope;
    struct topk wide;
    SCOPED(mem_free) struct scan_hit *hits = mem_array(2 * depth, sizeof(*hits));
    TRY_ALLOC(hits);
    topk_init(&wide, DISTANCE_DOT, hits, depth);
    TRY(rank_texts(s, &wide, why));
    topk_finish(&wide);
    size_t len = min_u64(step->top.k, wide.len);
    while (len < wide.len && hits[len].score == hits[len - 1].score) {
        len++;
    }
    *is_done = len < depth;
    if (!*is_done) {
        return SHOAL_OK;
    }
    struct scan_hit *placed = memcpy(hits + depth, hits, len * sizeof(*hits));
    TRY(place_rows(s->g, placed, len, why));
    search__announce_ties(s, placed, len);
    for (size_t i = 0; i < len && len <= step->top.k + SPARE_ROWS; i++) {
        state_announce_rows(s->view.state, s->view.txn, &hits[i].row, 1);
    }
    for (size_t i = 0; i < len; i++) {
        topk_push(&step->top, hits[i].row, hits[i].score);
    }
    return SHOAL_OK;
}

/* Equal scores are common, and in a remote segment each comparison of ids could cost a round. */
enum shoal_err search__rank_texts(struct search_step *step, struct errbuf *why)
{
    const struct search_scope *s = step->plan->scope;
    step->top.ties = (struct tie_order){ .compare = compare_rows, .arg = s->g };
    if (!generation_is_remote(s->g)) {
        return rank_texts(s, &step->top, why);
    }
    bool is_done = false;
    for (size_t depth = step->top.k + SPARE_ROWS + 1; !is_done; depth *= TIES_GROWTH) {
        TRY(rank_before_ids(step, depth, &is_done, why));
    }
    return SHOAL_OK;
}

enum shoal_err search__place_texts(struct search_step *step, struct errbuf *why)
{
    return place_rows(step->plan->scope->g, step->top.hits, step->ranked, why);
}
