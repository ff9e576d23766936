/* Ranks texts by BM25 (bm25.h), with a text index that counts words.
 *
 * The index stores how often a text has a word and how long the text is (word_counts.h), so no
 * payload is read. The weights of the words and the mean length come from all shards together
 * (shard_words), so that scores are comparable. */
#include "base/mem.h"
#include "base/order.h"
#include "shard/bm25.h"
#include "shard/field/word_counts.h"
#include "shard/shard_search.h"
#include "shard/state/field_keys.h"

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

static struct word_source reader_of(const struct shard_view *v, const struct field *f,
                                    struct arena *arena)
{
    return (struct word_source){ .cache = v->words,
                                 .postings = { .state = v->state, .txn = v->txn, .arena = arena },
                                 .field = f->number,
                                 .applied = v->g->applied,
                                 .next_row = v->g->next_row,
                                 .points = v->g->points };
}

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

struct query_words {
    struct word_counts words;
    enum shoal_err rc;
};

static bool add_word(void *arg, struct slice token)
{
    struct query_words *a = arg;
    a->rc = word_counts_add(&a->words, token);
    return a->rc == SHOAL_OK;
}

static void count_lengths(const struct word_list *list, const struct rows_block *rows,
                          struct shard_words *out)
{
    if (rows->len == ROWS_BLOCK) {
        out->texts += list->len;
        out->tokens += list->tokens;
        return;
    }
    const uint16_t *listed = rows->data;
    const uint64_t *words = rows->data;
    for (uint32_t i = 0; i < (rows->dense ? list->lengths_len : rows->len); i++) {
        const uint32_t row = rows->dense ? i : listed[i];
        const bool counts = rows->dense ? (words[i / 64] >> (i % 64) & 1) != 0
                                        : row < list->lengths_len;
        const uint32_t length = counts ? (uint32_t)list->lengths[row] : 0;
        out->texts += length > 0;
        out->tokens += length;
    }
}

static enum shoal_err count_texts(struct word_source *r, const struct rows *rows,
                                  struct shard_words *out, struct errbuf *why)
{
    for (uint64_t block = 0; block << ROWS_BLOCK_BITS < r->next_row; block++) {
        const struct rows_block some = rows_block_of(rows, block);
        struct word_list *lengths = NULL;
        if (some.len == 0) {
            continue;
        }
        const enum shoal_err rc = word_cache_lengths(r, block, &lengths, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        count_lengths(lengths, &some, out);
        word_cache_unref(lengths);
    }
    return SHOAL_OK;
}

struct word_counting {
    struct word_source *reader;
    const struct rows *rows; /* that count */
    struct shard_words *out;
    bool *is_counted; /* by word */
    enum shoal_err rc;
    struct errbuf *why;
};

/* The postings of a word as a value lie side by side, and each knows the number of its rows. */
static bool count_word(void *arg, struct slice token)
{
    struct word_counting *c = arg;
    const uint64_t code = word_code(token);
    const uint64_t *found = bsearch(&code, c->out->codes, c->out->len, sizeof(code), order_u64);
    const size_t at = (size_t)(found - c->out->codes);
    struct field_value value;
    struct rows with;
    if (c->is_counted[at]) {
        return true;
    }
    c->is_counted[at] = true;
    field_value_token(token, &value);
    arena_reset(c->reader->postings.arena);
    c->rc = postings_value(&c->reader->postings, c->reader->field, field_value_slice(&value), &with,
                           c->why);
    for (size_t i = 0; c->rc == SHOAL_OK && i < with.len; i++) {
        const struct rows_block *block = &with.blocks[i];
        const struct rows_block some = rows_block_of(c->rows, block->number);
        if (some.len > 0) {
            c->out->counts[at] += some.len == ROWS_BLOCK ? block->len
                                                         : rows_block_common(block, &some);
        }
    }
    return c->rc == SHOAL_OK;
}

static enum shoal_err count_words(const struct field *f, struct slice text,
                                  const struct word_counts *words, struct arena *arena,
                                  struct word_counting *c)
{
    struct shard_words *out = c->out;
    out->codes = arena_array(arena, words->len, sizeof(*out->codes));
    out->counts = arena_array(arena, words->len, sizeof(*out->counts));
    c->is_counted = arena_array(arena, words->len, sizeof(*c->is_counted));
    if (out->codes == NULL || out->counts == NULL || c->is_counted == NULL) {
        return no_memory(c->why);
    }
    for (; out->len < words->len; out->len++) {
        out->codes[out->len] = words->codes[out->len];
    }
    if (text_ranking_tokens(&f->text, text, count_word, c) != SHOAL_OK) {
        return no_memory(c->why);
    }
    return c->rc == SHOAL_OK ? count_texts(c->reader, c->rows, out, c->why) : c->rc;
}

static enum shoal_err ask_words(struct shard *s, const struct shard_view *v,
                                const struct shard_ask_words *q, struct arena *arena,
                                struct shard_words *out, struct errbuf *why)
{
    struct query_words a = { .rc = SHOAL_OK };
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
    rc = text_ranking_tokens(&field.text, q->text, add_word, &a);
    if (rc != SHOAL_OK || a.rc != SHOAL_OK) {
        rc = no_memory(why);
        goto done;
    }
    word_counts_settle(&a.words);
    if (a.words.len > SHARD_WORDS_MAX) {
        rc = err_set(why, SHOAL_ETOOBIG, "a query of %zu different words; up to %u are possible",
                     a.words.len, SHARD_WORDS_MAX);
        goto done;
    }
    struct arena scratch;
    struct word_source reader = reader_of(v, &field, &scratch);
    struct word_counting counting = { .reader = &reader, .rows = &rows, .out = out, .why = why };
    struct shard_work work;
    arena_init(&scratch, BYTES_MAX);
    shard__work_begin(s, q->deadline_ns, &work);
    rc = work_end(&work.meter, count_words(&field, q->text, &a.words, arena, &counting), why);
    postings_end(&reader.postings);
    arena_release(&scratch);
done:
    word_counts_release(&a.words);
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

static enum shoal_err rank(struct texts *t, struct errbuf *why)
{
    const struct shard_query *q = t->s->q;
    struct rows allowed;
    enum shoal_err rc = q->ids != NULL
                            ? listed_rows(t, &allowed, why)
                            : filter_row_numbers(t->s->shard, &t->view, t->filter, q->deadline_ns,
                                                 &t->scratch, &allowed, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct word_source reader = reader_of(&t->view, &t->field, &t->scratch);
    struct shard_work work;
    shard__work_begin(t->s->shard, q->deadline_ns, &work);
    rc = work_end(&work.meter, bm25_rank(&reader, &q->text, &allowed, &t->s->top, why), why);
    postings_end(&reader.postings);
    return rc;
}

static enum shoal_err name_best(struct texts *t, struct shard_hit *hits, size_t len,
                                struct errbuf *why)
{
    const struct generation *g = t->view.g;
    for (size_t i = 0; i < len; i++) {
        const struct scan_hit *hit = &t->s->top.hits[i];
        struct row_place place;
        struct state_point p;
        if (!generation_find(g, hit->row, &place) ||
            generation_id(g, &place, &hits[i].id) != SHOAL_OK) {
            return err_set(why, SHOAL_ECORRUPT,
                           "state.mdb: an index names row %" PRIu64 ", which is nowhere", hit->row);
        }
        enum shoal_err rc = state_point_get(t->view.state, t->view.txn, &hits[i].id, &p, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        hits[i].version = p.version;
        hits[i].score = hit->score;
    }
    search__sort_ties(hits, len);
    return SHOAL_OK;
}

enum shoal_err search__text(struct search *s, struct shard_hit *hits, size_t *n_out,
                            struct errbuf *why)
{
    const struct shard_query *q = s->q;
    struct texts t = { .s = s };
    s->scratch = mem_calloc(q->k, sizeof(struct scan_hit));
    if (s->scratch == NULL) {
        return no_memory(why);
    }
    topk_init(&s->top, DISTANCE_DOT, s->scratch, q->k);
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
    const size_t len = search__finish(s);
    rc = name_best(&t, hits, len, why);
    *n_out = rc == SHOAL_OK ? len : 0;
done:
    shard__view_end(&t.view);
    arena_release(&t.scratch);
    (void)snprintf(s->plan->text, sizeof(s->plan->text), "texts by %zu words", q->text.len);
    return rc;
}
