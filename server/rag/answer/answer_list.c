#include "server/rag/answer/answer_list.h"

#include "server/rag/answer/candidate.h"
#include "server/rag/answer/edition.h"
#include "server/rag/answer/listing.h"
#include "server/rag/answer/mention.h"
#include "server/rag/answer/neighbours.h"
#include "server/rag/calibration.h"
#include "server/rag/compute/terms.h"
#include "server/rag/retrieve/english.h"
#include "text/utf8.h"
#include "text/words.h"

#include <math.h>
#include <stdlib.h>

#define LISTS_READ 8     /* The reranker reads so many lists, */
#define READ_BYTES 500   /* and so much of each. */
#define SENTENCES_MAX 12 /* Sentences from this many passages are read. */
#define TEXT_BYTES_MAX (1u << 22)

struct list_candidate {
    struct found_list list;
    struct slice headings; /* the place of its document, its section, and what it stands under */
    struct slice text;     /* its items, each in a line */
    float features[FEATURES_LEN];
    float confidence;
    bool is_asked;  /* Its heading says just what is asked. */
    bool may_go_on; /* It reaches the end of the passages that were read. */
};

struct list_search {
    const struct answer_search *search;
    struct slice wanted;          /* "countries in Oceania" */
    const struct passages *first; /* for the question, as the reranker has ordered them */
    bool takes_rows, is_negated;
};

/* --- lists ---------------------------------------------------------------------------------- */

/* A condition on rows is for server/rag/compute/, which knows "not" and "more than". */
static void read_conditions(struct list_search *l)
{
    struct question_terms terms;
    const bool is_read = terms_read(l->search->text, &terms);
    l->takes_rows = is_read && terms_where(&terms, role_operates) == 0;
    l->is_negated = is_read && terms_with(&terms, ROLE_NOT) != 0;
}

/* Keeps the items that have what tells them apart from the others. Headings and paragraphs say
 * more than that, so they are only narrowed if the question excepts something. */
static enum shoal_err narrow(const struct list_search *l, struct slice headings,
                             struct found_list *list)
{
    if (list->kind == LISTING_ROWS || (list->kind != LISTING_ITEMS && !l->is_negated)) {
        return SHOAL_OK;
    }
    struct arena *arena = l->search->ctx->arena;
    struct slice *texts = arena_array(arena, list->len, sizeof(*texts));
    bool *is_wanted = arena_array(arena, list->len, sizeof(*is_wanted));
    if (texts == NULL || is_wanted == NULL) {
        return SHOAL_ENOMEM;
    }
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0, top = 0; rc == SHOAL_OK && i < list->len; i++) {
        texts[i] = list->items[i].text;
        top = list->kind == LISTING_ITEMS &&
                      list->items[i].part->depth > list->items[top].part->depth
                  ? top
                  : i;
        if (top < i) { /* It has what the item above it says. */
            rc = answer_join(texts[top], "\n", texts[i], arena, &texts[i]);
        }
    }
    rc = rc == SHOAL_OK ? listing_narrow(l->wanted, headings, texts, list->len, arena, is_wanted)
                        : rc;
    size_t kept = 0;
    for (size_t i = 0; rc == SHOAL_OK && i < list->len; i++) {
        if (is_wanted[i]) {
            list->items[kept++] = list->items[i];
        }
    }
    list->unwanted_len = list->len - kept;
    list->len = kept;
    return rc;
}

/* Tells whether the text has each name and number that is wanted. In other languages a capital
 * does not make a name. */
static enum shoal_err has_names(const struct list_search *l, struct slice text, bool *out)
{
    struct words wanted;
    struct words said;
    const bool is_english = english_is(l->search->text);
    enum shoal_err rc = words_of(l->wanted, l->search->ctx->arena, &wanted);
    rc = rc == SHOAL_OK ? words_of(text, l->search->ctx->arena, &said) : rc;
    *out = true;
    for (size_t i = 0; rc == SHOAL_OK && i < wanted.len; i++) {
        const struct word *w = &wanted.list[i];
        *out = *out && (!(w->number || (w->name && is_english)) || words_has(&said, w->stem));
    }
    return rc;
}

static float best_logit_of(const struct list_search *l, const struct found_list *list)
{
    float best = calibration.reranking.unread_logit;
    for (const struct passage *p = l->first->list; p < l->first->list + l->first->len; p++) {
        for (size_t i = 0; i < list->len; i++) {
            const bool is_own = point_id_compare(&p->id, &list->items[i].passage->id) == 0;
            best = is_own ? fmaxf(best, p->logit) : best;
        }
    }
    return l->first->is_scored ? best : 0;
}

/* Sets the features that need no model. *can_answer is false if the list is out of the question. */
static enum shoal_err describe(const struct list_search *l, struct list_candidate *c,
                               bool *can_answer)
{
    struct arena *arena = l->search->ctx->arena;
    struct found_list *list = &c->list;
    struct slice whole;
    struct buf text;
    float *f = c->features;
    const struct passage *p = list->items[0].passage;
    const struct passage headed = { .title = p->title, .section = list->section };
    const struct slice nearest = list->above.len > 0 ? list->above : passage_heading(&headed, NULL);
    const struct snippet above = { p->place, list->section, .heading = list->above };
    enum shoal_err rc = snippet_join(&above, arena, &c->headings);
    rc = rc == SHOAL_OK ? narrow(l, c->headings, list) : rc;
    *can_answer = list->len > 1 && (list->kind != LISTING_ROWS || l->takes_rows) &&
                  (list->kind != LISTING_PARAGRAPHS || !l->search->question.in_doubt);
    if (rc != SHOAL_OK || !*can_answer) {
        return rc;
    }
    /* What the question excepts stands neither in the heading nor in the items that are left. */
    const bool has_exception = l->is_negated && list->unwanted_len > 0;
    buf_init(&text, TEXT_BYTES_MAX);
    for (size_t i = 0; i < list->len && i < ANSWER_POINTS_MAX; i++) {
        (void)buf_append_slice(&text, list->items[i].text);
        (void)buf_append_char(&text, '\n');
    }
    rc = buf_keep(&text, arena, &c->text);
    rc = rc == SHOAL_OK ? answer_join(c->headings, "\n", c->text, arena, &whole) : rc;
    rc = rc == SHOAL_OK && !has_exception
             ? has_names(l, list->kind == LISTING_ROWS ? c->headings : whole, can_answer)
             : rc;
    rc = rc == SHOAL_OK ? listing_share(l->wanted, c->headings, arena, &f[FEATURE_HEADINGS_SHARE])
                        : rc;
    rc = rc == SHOAL_OK ? listing_share(l->wanted, nearest, arena, &f[FEATURE_NEAREST_SHARE]) : rc;
    rc = rc == SHOAL_OK ? listing_share(nearest, l->wanted, arena, &f[FEATURE_HEADING_ASKED]) : rc;
    f[FEATURE_PASSAGE_LOGIT] = best_logit_of(l, list) / FEATURE_LOGIT_UNIT;
    f[FEATURE_ITEMS] = logf((float)list->len / 4);
    f[FEATURE_OF_HEADINGS] = (float)(list->kind == LISTING_HEADINGS);
    f[FEATURE_OF_PARAGRAPHS] = (float)(list->kind == LISTING_PARAGRAPHS);
    f[FEATURE_NOT_PROSE] = (float)(list->kind == LISTING_ROWS);
    c->is_asked = f[FEATURE_HEADING_ASKED] == 1 && (f[FEATURE_NEAREST_SHARE] == 1 || has_exception);
    c->confidence = candidate_weigh(REGRESSION_LIST, f);
    return rc;
}

static int compare_confidences(const void *a, const void *b)
{
    const struct list_candidate *x = a;
    const struct list_candidate *y = b;
    if (x->confidence != y->confidence) {
        return x->confidence < y->confidence ? 1 : -1;
    }
    return (x->list.items > y->list.items) - (x->list.items < y->list.items);
}

static enum shoal_err read_lists(const struct list_search *l, struct list_candidate *all,
                                 size_t len, struct answer_points *points, struct errbuf *why)
{
    const struct answer_search *s = l->search;
    struct slice texts[LISTS_READ];
    float logits[LISTS_READ];
    bool is_read = false;
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; rc == SHOAL_OK && i < len; i++) {
        rc = answer_join(all[i].headings, "\n", all[i].text, s->ctx->arena, &texts[i]);
        texts[i].len = utf8_cut(texts[i], READ_BYTES);
    }
    const struct ranking_texts request = { s->text, l->first->is_english, texts, len, 0 };
    rc = rc == SHOAL_OK ? answer_points_score(s, &request, logits, &is_read, why) : rc;
    for (size_t i = 0; rc == SHOAL_OK && i < len; i++) {
        struct trace_candidate c = { .text = all[i].text,
                                     .document = all[i].list.items[0].passage->document,
                                     .regression = REGRESSION_LIST };
        float best_other = calibration.reranking.unread_logit;
        for (size_t k = 0; k < len; k++) {
            best_other = k == i ? best_other : fmaxf(best_other, logits[k]);
        }
        memcpy(c.features, all[i].features, sizeof(c.features));
        c.features[FEATURE_QUOTE_LOGIT] = logits[i] / FEATURE_LOGIT_UNIT;
        c.features[FEATURE_PASSAGE_GAP] = fmaxf(0, best_other - logits[i]) / FEATURE_LOGIT_UNIT;
        all[i].confidence = answer_points_weigh(points, c, is_read);
        /* As for a sentence (candidate.c), a heading that says just what is asked is enough. */
        if (all[i].is_asked) {
            all[i].confidence = fmaxf(all[i].confidence, calibration.fitted.answer_min);
        }
    }
    qsort(all, len, sizeof(*all), compare_confidences);
    return rc;
}

/* Finds the lists that may be meant, the likeliest first. */
static enum shoal_err find_lists(const struct list_search *l, struct passages *all,
                                 struct list_candidate **out, size_t *len,
                                 struct answer_points *points, struct errbuf *why)
{
    struct arena *arena = l->search->ctx->arena;
    struct found_list *lists = NULL;
    size_t lists_len = 0;
    enum shoal_err rc = listing_find(all, arena, &lists, &lists_len);
    *out = arena_array(arena, lists_len + 1, sizeof(**out));
    *len = 0;
    rc = rc == SHOAL_OK && *out == NULL ? SHOAL_ENOMEM : rc;
    for (size_t i = 0; rc == SHOAL_OK && i < lists_len; i++) {
        bool can_answer = false;
        (*out)[*len] = (struct list_candidate){ .list = lists[i] };
        rc = describe(l, &(*out)[*len], &can_answer);
        *len += can_answer;
    }
    if (rc != SHOAL_OK || *len == 0) {
        return rc;
    }
    qsort(*out, *len, sizeof(**out), compare_confidences);
    *len = *len < LISTS_READ ? *len : LISTS_READ;
    return read_lists(l, *out, *len, points, why);
}

/* In a large collection the search finds only some passages of a long list. */
static enum shoal_err complete(const struct list_search *l, struct list_candidate *c,
                               struct errbuf *why)
{
    const struct list_item *first = c->list.items;
    struct neighbours around;
    struct found_list *lists = NULL;
    size_t len = 0;
    enum shoal_err rc = neighbours_find(l->search, first->passage, &around, why);
    rc = rc == SHOAL_OK ? listing_find(around.found, l->search->ctx->arena, &lists, &len) : rc;
    for (struct found_list *list = lists; rc == SHOAL_OK && list < lists + len; list++) {
        bool has_first = false;
        for (const struct list_item *own = list->items; own < list->items + list->len; own++) {
            has_first |= own->passage->begin == first->passage->begin &&
                         slice_equal(own->text, first->text);
        }
        if (list->kind != c->list.kind || !has_first) {
            continue;
        }
        const struct passages *found = around.found;
        c->may_go_on = (around.has_earlier && list->items[0].passage == found->list) ||
                       (around.has_later &&
                        list->items[list->len - 1].passage == &found->list[found->len - 1]);
        rc = narrow(l, c->headings, list);
        c->list = list->len > c->list.len ? *list : c->list;
        break;
    }
    return rc;
}

/* --- sentences ------------------------------------------------------------------------------ */

/* Of each passage the first sentence that speaks of it, if it is likely to be an answer. `out` has
 * room for SENTENCES_MAX. */
static enum shoal_err find_sentences(const struct list_search *l, const struct passages *all,
                                     struct found_list *out, struct errbuf *why)
{
    const struct answer_search *s = l->search;
    struct mention m;
    struct slice texts[SENTENCES_MAX];
    float likely[SENTENCES_MAX];
    const struct slice nothing = { NULL, 0 };
    size_t len = 0;
    size_t there = 0;
    for (size_t i = 0; i < all->len && len < SENTENCES_MAX; i++) {
        enum shoal_err rc = mention_list(s->question.subjects[0], nothing, &all->list[i].parts, 1,
                                         s->ctx->arena, &m, &there);
        if (rc != SHOAL_OK) {
            return rc;
        }
        if (there > 0 && !m.part->is_row) {
            texts[len] = m.text;
            out->items[len++] = (struct list_item){ m.text, &all->list[i], m.part };
        }
    }
    if (len < 2) {
        return SHOAL_OK;
    }
    enum shoal_err rc = ranking_read(s->models, s->ctx, l->wanted, texts, len, likely, NULL, why);
    if (rc != SHOAL_OK) {
        return candidates_can_do_without(rc, why) ? SHOAL_OK : rc;
    }
    for (size_t i = 0; i < len; i++) {
        if (likely[i] >= calibration.list.likely_min) {
            out->items[out->len++] = out->items[i];
        }
    }
    return SHOAL_OK;
}

/* --- the answer ----------------------------------------------------------------------------- */

/* Returns how many items there was no room for. */
static size_t add_points(const struct found_list *list, struct passages *found,
                         struct answer_points *out)
{
    size_t i = 0;
    for (; i < list->len && out->len < ANSWER_POINTS_MAX; i++) {
        const struct list_item *item = &list->items[i];
        struct answer_point point = { .passage = answer_points_cite(out, found, item->passage),
                                      .quote = item->text };
        if (item->part == NULL) {
            point.about = item->text;
            point.quote = parts_text(&item->passage->parts, 0);
            point.is_heading = true;
        }
        found->list[point.passage].quote = point.quote;
        out->list[out->len++] = point;
    }
    return list->len - i;
}

/* `more` items of the lists have found no room. */
static enum shoal_err put_note(const struct list_candidate *best, size_t more, struct arena *arena,
                               struct slice *out)
{
    struct buf note;
    buf_init(&note, TEXT_BYTES_MAX);
    if (more > 0) {
        (void)buf_printf(&note, "(The documents list %s%zu more.)",
                         best->may_go_on ? "at least " : "", more);
    } else if (best->may_go_on) {
        (void)buf_append_str(&note, "(The documents may list more.)");
    } else if (best->list.unwanted_len > 0) {
        (void)buf_printf(&note, "(The list has %zu more that the question does not seem to mean.)",
                         best->list.unwanted_len);
    }
    return buf_keep(&note, arena, out);
}

/* Adds the best list, and that of each other document which would be verified by itself, unless it
 * is another edition. */
static enum shoal_err add_lists(const struct list_candidate *all, size_t len, struct arena *arena,
                                struct passages *found, struct answer_points *out)
{
    size_t more = 0;
    for (size_t i = 0; i < len && (i == 0 || all[i].confidence >= calibration.fitted.verified_min);
         i++) {
        const struct passage *p = all[i].list.items[0].passage;
        bool is_new = true;
        for (size_t k = 0; k < i; k++) {
            const struct passage *earlier = all[k].list.items[0].passage;
            bool is_asked = false;
            is_new = is_new && !slice_equal(earlier->document, p->document) &&
                     !(edition_is_other(earlier, p) &&
                       edition_compare(SLICE_LIT(""), earlier, p, &is_asked) != 0);
        }
        more += is_new ? add_points(&all[i].list, found, out) : 0;
    }
    out->confidence = all[0].confidence;
    out->is_asked = all[0].is_asked;
    found->len = out->cited_len; /* The others were only looked through. */
    return put_note(&all[0], more, arena, &out->note);
}

/* The list of the edition that replaces the best one's takes its place, if it would do. */
static enum shoal_err take_successor(const struct list_search *l, struct list_candidate *all,
                                     size_t len)
{
    const struct passage *successor = NULL;
    const enum shoal_err rc = edition_find_successor(
        l->search->text, l->first, all[0].list.items[0].passage, l->search->ctx->arena, &successor);
    for (size_t i = 1; successor != NULL && i < len; i++) {
        if (all[i].confidence >= calibration.fitted.answer_min &&
            slice_equal(all[i].list.items[0].passage->document, successor->document)) {
            all[0] = all[i];
            break;
        }
    }
    return rc;
}

enum shoal_err answer_list(const struct answer_search *s, struct passages *found,
                           struct answer_points *out, struct errbuf *why)
{
    struct arena *arena = s->ctx->arena;
    struct passages *all = arena_array(arena, 2, sizeof(*all));
    struct list_search l = { .search = s, .first = found };
    struct list_candidate *lists = NULL;
    size_t len = 0;
    const struct passages_query q = {
        .text = s->text, .limit = PASSAGES_MAX, .filter = s->filter, .rerank = PASSAGES_RERANK_NOT
    };
    enum shoal_err rc = all == NULL
                            ? SHOAL_ENOMEM
                            : passages_find(s->gateway, s->collection, s->ctx, &q, all, why);
    /* The subject may be "countries", and the aspect "in Oceania". */
    rc = rc == SHOAL_OK
             ? answer_join(s->question.subjects[0], " ", s->question.aspect, arena, &l.wanted)
             : rc;
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct passages *by_place = &all[1];
    *by_place = *all;
    read_conditions(&l);
    rc = find_lists(&l, by_place, &lists, &len, out, why);
    struct list_item items[SENTENCES_MAX];
    struct list_candidate sentences = { .list = { .items = items },
                                        .confidence = calibration.fitted.answer_min };
    const bool has_list = len > 0 && lists[0].confidence >= sentences.confidence;
    rc = rc == SHOAL_OK && has_list ? take_successor(&l, lists, len) : rc;
    if (rc == SHOAL_OK && has_list && all->len == PASSAGES_MAX) {
        rc = complete(&l, &lists[0], why);
    }
    if (rc == SHOAL_OK && !has_list && !s->question.in_doubt && !l.is_negated) {
        rc = find_sentences(&l, all, &sentences.list, why);
    }
    if (rc != SHOAL_OK || (!has_list && sentences.list.len < 2)) {
        return rc;
    }
    return has_list ? add_lists(lists, len, arena, found, out)
                    : add_lists(&sentences, 1, arena, found, out);
}
