/* Ranks texts by BM25 (bm25.h), with a text index that counts words.
 *
 * The index stores how often a text has a word and how long the text is (word_segment.h), so no
 * payload is read. The weights of the words and the mean length come from all shards together
 * (shard_words), so that scores are comparable. */
#include "shard/bm25.h"
#include "shard/search/step.h"
#include "shard/search/words.h"

#include <inttypes.h>

/* A row that is nowhere comes first, and search__place_texts reports it. */
static int compare_rows(const void *generation, uint64_t a, uint64_t b)
{
    struct row_place x;
    struct row_place y;
    const bool has_x = generation_find(generation, a, &x);
    const bool has_y = generation_find(generation, b, &y);
    return has_x && has_y ? generation_compare_ids(generation, &x, &y) : has_x - has_y;
}

enum shoal_err search__rank_texts(struct search_step *step, struct errbuf *why)
{
    const struct search_scope *s = step->plan->scope;
    struct field field = s->texts.field;
    const struct word_index x = { s->view.state, s->view.txn, s->g, &(struct fields){ &field, 1 } };
    struct shard_work work;
    SCOPED(arena_release) struct arena scratch;
    arena_init(&scratch, SEARCH_TEXT_BYTES_MAX);
    step->top.ties = (struct tie_order){ .compare = compare_rows, .arg = s->g };
    shard__work_begin(s->shard, s->q->deadline_ns, &work);
    return work_end(&work.meter,
                    bm25_rank(&x, &s->q->text, &s->texts.rows, &scratch, &step->top, why), why);
}

enum shoal_err search__place_texts(struct search_step *step, struct errbuf *why)
{
    for (size_t i = 0; i < step->ranked; i++) {
        struct scan_hit *hit = &step->top.hits[i];
        struct row_place place;
        if (!generation_find(step->plan->scope->g, hit->row, &place)) {
            return err_set(why, SHOAL_ECORRUPT,
                           "state.mdb: an index names row %" PRIu64 ", which is nowhere", hit->row);
        }
        hit->row = place.segment == SIZE_MAX ? search_growing_code(place.chunk, place.at)
                                             : search_code(place.segment, place.at);
    }
    return SHOAL_OK;
}
