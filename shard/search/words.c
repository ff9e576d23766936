#include "shard/search/words.h"

#include "base/order.h"
#include "shard/filter_rows.h"
#include "shard/search/word_postings.h"

#include <stdlib.h>

enum shoal_err search__no_memory_for_texts(struct errbuf *why)
{
    return err_set(why, SHOAL_ENOMEM, "out of memory for the scores of texts");
}

enum shoal_err search__text_field(const struct shard_view *v, struct slice key, struct arena *arena,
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
    buf_init(&all, SEARCH_TEXT_BYTES_MAX);
    if (text_ranking_tokens(&f->text, text, add_code, &all) != SHOAL_OK || all.failed != SHOAL_OK) {
        buf_release(&all);
        return search__no_memory_for_texts(why);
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
                   ? search__no_memory_for_texts(why)
                   : err_set(why, SHOAL_ETOOBIG,
                             "a query of %zu different words; up to %u are possible", len,
                             SHARD_WORDS_MAX);
    }
    out->counts = out->codes + len;
    return SHOAL_OK;
}

static enum shoal_err count_match(void *arg, const struct word_match *m, struct errbuf *why)
{
    struct word_postings *postings = arg;
    struct shard_words *out = postings->out;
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
    TRY(word_postings_add(postings, m, why));
    return work_status(why);
}

static enum shoal_err ask_words(struct shard *s, const struct shard_view *v,
                                const struct shard_ask_words *q, struct arena *arena,
                                struct shard_words *out, struct errbuf *why)
{
    struct rows rows;
    struct field field;
    struct word_postings postings;
    TRY(search__text_field(v, q->key, arena, &field, why));
    TRY(filter_row_numbers(s, v, q->filter, q->deadline_ns, arena, &rows, why));
    TRY(list_words(&field, q->text, arena, out, why));
    TRY(word_postings_init(&postings, v, q, arena, out, why));
    SCOPED(arena_release) struct arena scratch;
    struct shard_work work;
    const struct word_index x = { v->state, v->txn, v->g, &(struct fields){ &field, 1 } };
    const struct word_query query = { out->codes, out->len, &rows, &scratch };
    arena_init(&scratch, SEARCH_TEXT_BYTES_MAX);
    shard__work_begin(s, q->deadline_ns, &work);
    return work_end(&work.meter, word_index_each(&x, &query, count_match, &postings, why), why);
}

enum shoal_err shard_words(struct shard *s, const struct shard_ask_words *q, struct arena *arena,
                           struct shard_words *out, struct errbuf *why)
{
    struct shard_view v;
    *out = (struct shard_words){ .len = 0 };
    struct generation *inside = shard__enter(s);
    enum shoal_err rc = shard__view_begin_filtered(s, q->filter, &v, why);
    if (rc == SHOAL_OK) {
        rc = ask_words(s, &v, q, arena, out, why);
        shard__view_end(&v);
    }
    shard__leave(s, inside);
    return shard__note_damage(s, rc, why);
}
