/* Ranks texts by BM25 (bm25.h), with a text index that counts words.
 *
 * The index stores how often a text has a word and how long the text is (word_segment.h), so no
 * payload is read. The weights of the words and the mean length come from all shards together
 * (shard_words), so that scores are comparable. */
#include "base/mem.h"
#include "base/order.h"
#include "shard/bm25.h"
#include "shard/shard_search.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

/* For the rows that the filter of one search allows. */
#define BYTES_MAX ((size_t)1 << 30)

struct texts {
    struct search *s;
    const struct filter *filter; /* NULL: none */
    struct shard_view view;
    struct arena scratch;
    struct field field;
};

static enum shoal_err no_memory(struct errbuf *why)
{
    return err_set(why, SHOAL_ENOMEM, "out of memory for the scores of texts");
}

static enum shoal_err find_field(const struct shard_view *v, struct slice key, struct arena *arena,
                                 struct field *out, struct errbuf *why)
{
    const int shown = (int)(key.len < 100 ? key.len : 100);
    enum shoal_err rc = shard__field(v, key, arena, out, why);
    if (rc == SHOAL_ENOTFOUND || (rc == SHOAL_OK && out->type != FIELD_TEXT)) {
        return err_set(why, SHOAL_EINVAL,
                       "BM25 requires a text index on field %.*s, which has none", shown, key.data);
    }
    return rc != SHOAL_OK || out->scores
               ? rc
               : err_set(why, SHOAL_EINVAL,
                         "The text index on `%.*s` does not score: set `scoring` on it to query it",
                         shown, key.data);
}

/* --- the words of a query --------------------------------------------------------------------- */

static bool add_code(void *arg, struct slice token)
{
    const uint64_t code = word_code(token);
    return buf_append(arg, &code, sizeof(code)) == SHOAL_OK;
}

/* Gives `out` the codes of the text's words, each once, and room for their counts. */
static enum shoal_err list_words(const struct field *f, struct slice text, struct arena *arena,
                                 struct shard_words *out, struct errbuf *why)
{
    struct buf all;
    size_t len = 0;
    buf_init(&all, BYTES_MAX);
    if (text_ranking_tokens(&f->text, text, add_code, &all) != SHOAL_OK || all.failed != SHOAL_OK) {
        buf_release(&all);
        return no_memory(why);
    }
    uint64_t *codes = (void *)all.data;
    if (all.len > 0) {
        qsort(codes, all.len / sizeof(*codes), sizeof(*codes), order_u64);
    }
    for (size_t i = 0; i < all.len / sizeof(*codes); i++) {
        if (len == 0 || codes[i] != codes[len - 1]) {
            codes[len++] = codes[i];
        }
    }
    out->codes = len <= SHARD_WORDS_MAX ? arena_array(arena, 2 * len, sizeof(*codes)) : NULL;
    for (; out->codes != NULL && out->len < len; out->len++) {
        out->codes[out->len] = codes[out->len];
    }
    buf_release(&all);
    if (out->codes == NULL) {
        return len <= SHARD_WORDS_MAX
                   ? no_memory(why)
                   : err_set(why, SHOAL_ETOOBIG,
                             "a query of %zu different words; up to %u are possible", len,
                             SHARD_WORDS_MAX);
    }
    out->counts = out->codes + len;
    return SHOAL_OK;
}

static enum shoal_err count_match(void *arg, const struct word_match *m, struct errbuf *why)
{
    struct shard_words *out = arg;
    const bool counts_all = m->rows.len == m->segment->head.rows;
    if (m->whole != NULL) {
        out->texts += m->whole->texts;
        out->tokens += m->whole->tokens;
    } else {
        word_segment_count(m->segment, &m->rows, &out->texts, &out->tokens);
    }
    for (size_t i = 0; i < out->len; i++) {
        struct word_entry entry = m->entries[i];
        for (struct word_group g; word_entry_next(&entry, &g);) {
            g.rows.number = m->rows.number;
            out->counts[i] += counts_all ? g.rows.len : rows_block_common(&g.rows, &m->rows);
            (void)work_spend(counts_all ? 1 : g.rows.len / 2);
        }
    }
    return work_status(why);
}

static enum shoal_err ask_words(struct shard *s, const struct shard_view *v,
                                const struct shard_ask_words *q, struct arena *arena,
                                struct shard_words *out, struct errbuf *why)
{
    struct rows rows;
    struct field field;
    enum shoal_err rc = find_field(v, q->key, arena, &field, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = filter_row_numbers(s, v, q->filter, q->deadline_ns, arena, &rows, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = list_words(&field, q->text, arena, out, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct arena scratch;
    struct shard_work work;
    const struct word_index x = { v->state, v->txn, v->g, &(struct fields){ &field, 1 } };
    const struct word_query query = { out->codes, out->len, &rows, &scratch };
    arena_init(&scratch, BYTES_MAX);
    shard__work_begin(s, q->deadline_ns, &work);
    rc = work_end(&work.meter, word_index_each(&x, &query, count_match, out, why), why);
    arena_release(&scratch);
    return rc;
}

enum shoal_err shard_words(struct shard *s, const struct shard_ask_words *q, struct arena *arena,
                           struct shard_words *out, struct errbuf *why)
{
    struct shard_view v;
    *out = (struct shard_words){ .len = 0 };
    struct generation *inside = shard__enter(s);
    enum shoal_err rc = shard__view_begin_filtered(s, q->filter, &v, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = ask_words(s, &v, q, arena, out, why);
    shard__view_end(&v);
done:
    shard__leave(s, inside);
    return shard__note_damage(s, rc, why);
}

/* --- the best --------------------------------------------------------------------------------- */

static enum shoal_err listed_rows(struct texts *t, struct rows *out, struct errbuf *why)
{
    const struct shard_query *q = t->s->q;
    struct rows_union all = { .arena = &t->scratch };
    for (size_t i = 0; i < q->ids_len; i++) {
        struct state_point p;
        enum shoal_err rc = state_point_get(t->view.state, t->view.txn, &q->ids[i], &p, why);
        if (rc == SHOAL_ENOTFOUND) {
            continue;
        }
        if (rc != SHOAL_OK) {
            return rc;
        }
        uint64_t *words = rows_union_words(&all, p.row >> ROWS_BLOCK_BITS);
        if (words == NULL) {
            return no_memory(why);
        }
        words[p.row % ROWS_BLOCK / 64] |= (uint64_t)1 << (p.row % 64);
    }
    return rows_union_finish(&all, out) == SHOAL_OK ? SHOAL_OK : no_memory(why);
}

/* A row that is nowhere comes first, and place_best reports it. */
static int compare_rows(const void *generation, uint64_t a, uint64_t b)
{
    struct row_place x;
    struct row_place y;
    const bool has_x = generation_find(generation, a, &x);
    const bool has_y = generation_find(generation, b, &y);
    return has_x && has_y ? generation_compare_ids(generation, &x, &y) : has_x - has_y;
}

static enum shoal_err rank(struct texts *t, struct errbuf *why)
{
    struct search *s = t->s;
    const struct shard_query *q = s->q;
    struct rows allowed;
    struct filter_forms forms = { .listed_max = 0 };
    search__allow_lazy(s, &forms);
    enum shoal_err rc = q->ids != NULL
                            ? listed_rows(t, &allowed, why)
                            : filter_row_numbers_lazy(s->shard, &t->view, t->filter, &forms,
                                                      q->deadline_ns, &t->scratch, &allowed,
                                                      &s->trace, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = search__begin_pass(s, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    s->scratch = mem_calloc(s->k, sizeof(struct scan_hit));
    if (s->scratch == NULL) {
        return no_memory(why);
    }
    topk_init(&s->top, DISTANCE_DOT, s->scratch, s->k);
    s->top.ties = (struct tie_order){ .compare = compare_rows, .arg = t->view.g };
    const struct word_index x = { t->view.state, t->view.txn, t->view.g,
                                  &(struct fields){ &t->field, 1 } };
    struct shard_work work;
    shard__work_begin(t->s->shard, q->deadline_ns, &work);
    rc = bm25_rank(&x, &q->text, &allowed, &t->scratch, &t->s->top, why);
    return work_end(&work.meter, rc, why);
}

/* From row numbers to places in the view's generation, which becomes that of the search. */
static enum shoal_err place_best(struct texts *t, size_t len, struct errbuf *why)
{
    generation_unref(t->s->g);
    t->s->g = generation_ref(t->view.g);
    for (size_t i = 0; i < len; i++) {
        struct scan_hit *hit = &t->s->top.hits[i];
        struct row_place place;
        if (!generation_find(t->s->g, hit->row, &place)) {
            return err_set(why, SHOAL_ECORRUPT,
                           "state.mdb: an index names row %" PRIu64 ", which is nowhere", hit->row);
        }
        hit->row = place.segment == SIZE_MAX ? search_growing_code(place.chunk, place.at)
                                             : search_code(place.segment, place.at);
    }
    return SHOAL_OK;
}

enum shoal_err search__text(struct search *s, size_t *len_out, struct errbuf *why)
{
    const struct shard_query *q = s->q;
    struct texts t = { .s = s };
    arena_init(&t.scratch, BYTES_MAX);
    t.filter = q->ids == NULL ? q->filter : NULL;
    enum shoal_err rc = shard__view_begin_filtered(s->shard, t.filter, &t.view, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = find_field(&t.view, q->text.key, &t.scratch, &t.field, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = rank(&t, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    *len_out = search__finish(s);
    rc = place_best(&t, *len_out, why);
done:
    shard__view_end(&t.view);
    arena_release(&t.scratch);
    (void)snprintf(s->plan->text, sizeof(s->plan->text), "texts by %zu words", q->text.len);
    return rc;
}
