#include "rag/answer/hop.h"

#include "rag/answer/focus.h"
#include "rag/answer/read.h"
#include "rag/retrieve/ranking.h"
#include "text/overlap.h"

#include <ctype.h>
#include <math.h>

#define FIRSTS_MAX 2 /* The first passage of a pair is one of so many best ones. */
#define SECONDS_FOUND 6
#define POOL_MAX 14
#define TEXT_BYTES_MAX (1u << 18)
#define QUESTION_WORDS_MIN 3 /* A question with fewer that tell something has no two steps. */

struct hop_passage {
    const struct passage *passage;
    struct words text;
    struct words title; /* without a remark in brackets at its end */
};

struct hop_link {
    const struct hop_passage *from, *to;
    struct slice name; /* as the text of `from` has it; empty: the question names both titles */
    bool is_title;
    float overlap, gain;
};

struct hop {
    struct candidates *all;
    struct hop_passage pool[POOL_MAX];
    size_t len;
};

static struct slice words_text(struct slice text, const struct words *words, size_t first,
                               size_t end)
{
    const size_t begin = words->list[first].begin;
    return slice_make(text.data + begin, words->list[end - 1].end - begin);
}

static enum shoal_err add_to_pool(struct hop *h, const struct passage *p)
{
    for (size_t i = 0; i < h->len; i++) {
        if (point_id_compare(&h->pool[i].passage->id, &p->id) == 0) {
            return SHOAL_OK;
        }
    }
    if (h->len == POOL_MAX) {
        return SHOAL_OK;
    }
    struct hop_passage *added = &h->pool[h->len++];
    struct slice title = passage_own_title(p->title, p->document);
    const char *bracket = memchr(title.data, '(', title.len);
    title.len = bracket == NULL ? title.len : (size_t)(bracket - title.data);
    added->passage = p;
    const enum shoal_err rc = words_of(p->text, h->all->ctx->arena, &added->text);
    return rc == SHOAL_OK ? words_of(title, h->all->ctx->arena, &added->title) : rc;
}

/* Searches for the new names of the best passage, with the words of the question that it lacks. */
static enum shoal_err search_again(struct hop *h, struct errbuf *why)
{
    const struct candidates *all = h->all;
    const struct hop_passage *first = &h->pool[0];
    const struct slice snippet = first->passage->snippet;
    struct passages *more = arena_array(all->ctx->arena, 1, sizeof(*more));
    struct buf text;
    if (more == NULL) {
        return SHOAL_ENOMEM;
    }
    buf_init(&text, TEXT_BYTES_MAX);
    for (size_t i = 0; i < first->text.len && snippet.len > 0; i++) {
        const struct slice word = words_text(first->passage->text, &first->text, i, i + 1);
        if (first->text.list[i].name && !words_has(&all->asked, first->text.list[i].stem) &&
            word.data >= snippet.data && word.data < snippet.data + snippet.len) {
            (void)buf_printf(&text, "%.*s ", (int)word.len, word.data);
        }
    }
    for (size_t i = 0; i < all->asked.len && text.len > 0; i++) {
        const struct slice word = words_text(all->question, &all->asked, i, i + 1);
        if (all->asked.list[i].content && !words_has(&first->text, all->asked.list[i].stem)) {
            (void)buf_printf(&text, "%.*s ", (int)word.len, word.data);
        }
    }
    struct passages_query q = { .limit = SECONDS_FOUND,
                                .filter = all->filter,
                                .rerank = PASSAGES_RERANK_NOT };
    enum shoal_err rc = buf_keep(&text, all->ctx->arena, &q.text);
    if (rc == SHOAL_OK && q.text.len > 0) {
        rc = passages_find(all->gateway, all->collection, all->ctx, &q, more, why);
    }
    for (size_t i = 0; rc == SHOAL_OK && i < more->len; i++) {
        rc = add_to_pool(h, &more->list[i]);
    }
    return rc;
}

/* --- links ------------------------------------------------------------------------------------ */

static bool has_title(const struct words *text, const struct hop_passage *of)
{
    return words_find(text, 0, of->title) < text->len;
}

/* "See the changelog" names no thing, though a document has the title "Changelog". Nor does the
 * same word with a capital in that passage, which may stand in a heading. */
static bool is_plain_word(const struct hop_passage *from, const struct hop_passage *to)
{
    bool is_lower = false;
    for (const struct word *w = from->text.list; w < from->text.list + from->text.len; w++) {
        is_lower = is_lower || (w->stem == to->title.list[0].stem &&
                                islower((unsigned char)from->passage->text.data[w->begin]));
    }
    return is_lower && to->title.len == 1 && isupper((unsigned char)to->passage->title.data[0]);
}

/* Finds a name of two words or more that both passages have and the question has not. */
static struct slice find_common_name(const struct hop *h, const struct hop_passage *from,
                                     const struct hop_passage *to)
{
    const struct words *text = &from->text;
    for (size_t first = 0, end = 0; first < text->len; first = end + 1) {
        bool is_new = false;
        for (end = first; end < text->len && text->list[end].name; end++) {
            is_new = is_new || !words_has(&h->all->asked, text->list[end].stem);
        }
        const struct words name = { text->list + first, end - first };
        if (is_new && name.len > 1 && words_find(&to->text, 0, name) < to->text.len) {
            return words_text(from->passage->text, text, first, end);
        }
    }
    return (struct slice){ NULL, 0 };
}

static bool find_link(const struct hop *h, const struct hop_passage *a, const struct hop_passage *b,
                      struct hop_link *out)
{
    const struct hop_passage *pair[] = { a, b, a };
    if (slice_equal(a->passage->document, b->passage->document) ||
        (a->title.len > 0 && slice_equal(a->passage->title, b->passage->title))) {
        return false;
    }
    for (size_t i = 0; i < 2; i++) {
        const struct hop_passage *from = pair[i];
        const struct words *title = &pair[i + 1]->title;
        const size_t at = words_find(&from->text, 0, *title);
        if (at < from->text.len && !is_plain_word(from, pair[i + 1])) {
            const struct slice name = words_text(from->passage->text, &from->text, at,
                                                 at + title->len);
            *out = (struct hop_link){ from, pair[i + 1], name, .is_title = true };
            return true;
        }
    }
    *out = (struct hop_link){ .from = a, .to = b };
    out->is_title = has_title(&h->all->asked, a) && has_title(&h->all->asked, b);
    out->name = out->is_title ? out->name : find_common_name(h, a, b);
    return out->is_title || out->name.len > 0;
}

static float worth(const struct hop_link *link)
{
    return link->overlap + (link->is_title ? calibration.reading.hop_title_bonus : 0);
}

static enum shoal_err choose_link(const struct hop *h, struct hop_link *out)
{
    struct hop_link links[FIRSTS_MAX * POOL_MAX];
    struct overlap_text texts[POOL_MAX];
    const struct overlap_question *asked = NULL;
    float alone[POOL_MAX];
    size_t len = 0;
    for (size_t i = 0; i < h->len; i++) {
        texts[i] = (struct overlap_text){ { h->pool[i].passage->place, h->pool[i].passage->text } };
        for (size_t k = 0; k < i && k < FIRSTS_MAX; k++) {
            len += find_link(h, &h->pool[k], &h->pool[i], &links[len]);
        }
    }
    struct arena *arena = h->all->ctx->arena;
    enum shoal_err rc = overlap_measure(h->all->question, texts, h->len, arena, alone, &asked);
    *out = (struct hop_link){ .from = NULL };
    for (size_t i = 0; rc == SHOAL_OK && i < len; i++) {
        struct hop_link *link = &links[i];
        const struct passage *from = link->from->passage;
        const struct overlap_text both = { { from->place, from->text, link->to->passage->text } };
        rc = overlap_of(asked, &both, arena, &link->overlap);
        link->gain = link->overlap - fmaxf(alone[link->from - h->pool], alone[link->to - h->pool]);
        /* A title that the question has itself was not found by the first step. */
        const bool is_found = link->is_title &&
                              (link->name.len == 0 || !has_title(&h->all->asked, link->to));
        const bool adds = is_found || link->gain >= calibration.reading.hop_gain_min;
        if (adds && (out->from == NULL || worth(link) > worth(out))) {
            *out = *link;
        }
    }
    return rc;
}

/* --- the answer ------------------------------------------------------------------------------- */

/* Quotes the sentence of the passage that has byte `at`. With NULL it takes the one that has most
 * of the question, and of equal ones the first, which tells what its document is about. */
static enum shoal_err add_quote(const struct candidates *all, const struct passage *p,
                                const char *at, struct answer_candidate *c)
{
    struct candidate_quote q = { .passage = p };
    struct overlap_text texts[PASSAGE_PARTS_MAX];
    float overlap[PASSAGE_PARTS_MAX];
    size_t best = 0;
    for (size_t i = 0; i < p->parts.len; i++) {
        texts[i] = (struct overlap_text){ { parts_text(&p->parts, i) } };
    }
    TRY(overlap_measure(all->question, texts, p->parts.len, all->ctx->arena, overlap, NULL));
    if (p->parts.len == 0) {
        return SHOAL_OK;
    }
    for (size_t i = 0; i < p->parts.len; i++) {
        best = (at != NULL ? texts[i].parts[0].data <= at : overlap[i] > overlap[best]) ? i : best;
    }
    if (p->parts.list[best].is_heading) {
        q.heading = parts_text(&p->parts, best++);
    }
    q.text = focus_alone(&p->parts, best);
    for (size_t i = 0; i < c->quotes_len; i++) {
        if (slice_equal(c->quotes[i].text, q.text)) {
            return SHOAL_OK;
        }
    }
    const bool is_first = c->quotes_len == 0 || c->quotes[c->quotes_len - 1].passage != p;
    q.heading = is_first && q.heading.len == 0 && focus_leans_back(q.text) ? p->title : q.heading;
    c->quotes[c->quotes_len++] = q;
    return SHOAL_OK;
}

/* Has the reader read both passages, and quotes of each what the answer needs. */
static enum shoal_err read_both(const struct candidates *all, const struct hop_link *link,
                                struct answer_candidate *c, struct errbuf *why)
{
    const struct passage *from = link->from->passage;
    const struct passage *to = link->to->passage;
    struct slice both;
    struct buf text;
    buf_init(&text, TEXT_BYTES_MAX);
    (void)buf_append_slice(&text, from->text);
    (void)buf_append_char(&text, ' ');
    (void)buf_append_slice(&text, to->text);
    TRY(buf_keep(&text, all->ctx->arena, &both));
    TRY(model_router_read(all->models, read_question(all), both, candidates_wait(all), &c->words,
                          &c->score, why));
    if (c->words.len == 0) {
        return SHOAL_OK;
    }
    const size_t at = (size_t)(c->words.data - both.data);
    const bool is_in_first = at <= from->text.len;
    TRY(add_quote(all, from, link->name.data, c));
    if (is_in_first) {
        TRY(add_quote(all, from, from->text.data + at, c));
    }
    const char *in_second = is_in_first ? NULL : to->text.data + (at - from->text.len - 1);
    return add_quote(all, to, in_second, c);
}

/* A second passage would distract from words that are found without it. It is wanted all the same
 * if their own sentence leads to it; from verified words only a title does. */
static bool is_needless(const struct candidates *all, const struct hop_link *link,
                        const struct answer_candidate *hop)
{
    const struct answer_candidate *best = candidates_best(all);
    const struct slice said = best->quotes[0].text;
    const bool leads_on = link->name.len == 0 ||
                          memmem(said.data, said.len, link->name.data, link->name.len) != NULL;
    if (best->confidence >= calibration.fitted.verified_min) {
        return !(leads_on && link->is_title) && slice_equal(best->words, hop->words);
    }
    return !leads_on && best->quotes[0].passage == link->from->passage &&
           memmem(said.data, said.len, hop->words.data, hop->words.len) != NULL;
}

static enum shoal_err propose(struct candidates *all, const struct hop_link *link,
                              struct errbuf *why)
{
    struct answer_candidate c = { .step = ANSWER_STEP_HOP, .regression = REGRESSION_HOP };
    struct slice said;
    struct buf text;
    float logit = 0;
    enum shoal_err rc = read_both(all, link, &c, why);
    bool has_struck = false;
    for (size_t i = 0; i < c.quotes_len; i++) {
        has_struck = has_struck || read_is_struck(c.quotes[i].text);
    }
    if (rc != SHOAL_OK || c.quotes_len < 2 || has_struck || is_needless(all, link, &c)) {
        return rc;
    }
    buf_init(&text, TEXT_BYTES_MAX);
    for (size_t i = 0; i < c.quotes_len; i++) {
        (void)buf_append_slice(&text, c.quotes[i].text);
        (void)buf_append_char(&text, ' ');
    }
    rc = buf_keep(&text, all->ctx->arena, &said);
    const struct ranking_texts request = { all->question, true, &said, 1, 0 };
    rc = rc == SHOAL_OK ? ranking_score(all->models, all->ctx, &request, &logit, why) : rc;
    if (rc != SHOAL_OK) {
        return rc;
    }
    c.features[FEATURE_SENTENCE_LOGIT] = logit / FEATURE_LOGIT_UNIT;
    c.features[FEATURE_READER_SCORE] = read_score_feature(c.score);
    c.features[FEATURE_PASSAGE_OVERLAP] = link->overlap;
    c.features[FEATURE_HOP_BY_TITLE] = (float)link->is_title;
    rc = candidate_check_words(all, &c, why);
    return rc == SHOAL_OK ? candidates_add(all, c) : rc;
}

enum shoal_err hop_follow(struct candidates *all, struct slice *link_out, struct errbuf *why)
{
    struct hop h = { .all = all };
    struct hop_link link = { .from = NULL };
    size_t telling = 0;
    enum shoal_err rc = SHOAL_OK;
    *link_out = (struct slice){ NULL, 0 };
    for (size_t i = 0; i < all->asked.len; i++) {
        telling += all->asked.list[i].content;
    }
    if (all->len == 0 || all->list[0].regression != REGRESSION_FULL ||
        telling < QUESTION_WORDS_MIN || answer_kind_is_open(all->kind)) {
        return SHOAL_OK;
    }
    for (size_t i = 0; rc == SHOAL_OK && i < all->found->len && i < POOL_MAX - SECONDS_FOUND; i++) {
        rc = add_to_pool(&h, &all->found->list[i]);
    }
    rc = rc == SHOAL_OK && h.len > 0 ? search_again(&h, why) : rc;
    rc = rc == SHOAL_OK ? choose_link(&h, &link) : rc;
    if (rc == SHOAL_OK && link.from != NULL) {
        *link_out = link.name.len > 0 ? link.name : link.to->passage->title;
        rc = propose(all, &link, why);
    }
    return candidates_can_do_without(all->ctx, rc, why) ? SHOAL_OK : rc;
}
