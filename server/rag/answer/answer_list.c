/* A list is one of those around the best passages: items, rows, or headings under one
 * heading (listing.h). A regression tells which one is meant. The newest edition's list is
 * preferred. */
#include "server/rag/answer/candidate.h"
#include "server/rag/answer/edition.h"
#include "server/rag/answer/listing.h"
#include "server/rag/answer/neighbours.h"
#include "server/rag/calibration.h"
#include "server/rag/compute/terms.h"
#include "server/rag/retrieve/english.h"
#include "text/utf8.h"
#include "text/words.h"

#include <math.h>
#include <stdlib.h>

#define LISTS_READ 8   /* The reranker reads so many lists, */
#define READ_BYTES 500 /* and so much of each. */
#define HITS_MAX 3     /* The lists around so many passages are looked at. */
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
    struct list_candidate best[LISTS_READ + 1]; /* The likeliest comes first. */
    size_t len;
};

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
    if (rc == SHOAL_OK && (list->kind == LISTING_ITEMS || l->is_negated)) {
        rc = listing_narrow(l->wanted, l->is_negated, c->headings, arena, list);
    }
    /* All of "Tested plugins" would be the opposite of those that are not tested. */
    struct question_terms terms;
    const bool is_opposite = l->is_negated && list->unwanted_len == 0 &&
                             !(terms_read(nearest, &terms) && terms_with(&terms, ROLE_NOT) != 0);
    *can_answer = list->len > 1 && !is_opposite && (list->kind != LISTING_ROWS || l->takes_rows);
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

static enum shoal_err read_lists(struct list_search *l, struct answer_points *points,
                                 struct errbuf *why)
{
    struct list_candidate *all = l->best;
    const size_t len = l->len;
    const struct answer_search *s = l->search;
    struct slice texts[LISTS_READ];
    float logits[LISTS_READ];
    bool is_read = false;
    points->weighed = arena_array(s->ctx->arena, len, sizeof(*points->weighed));
    enum shoal_err rc = points->weighed == NULL ? SHOAL_ENOMEM : SHOAL_OK;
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
        c.features[FEATURE_BIAS] = 1;
        /* No model has checked a condition on the items. */
        const bool is_checked = is_read && !l->is_negated && all[i].list.unwanted_len == 0;
        all[i].confidence = c.confidence = fminf(candidate_weigh(REGRESSION_LIST, c.features),
                                                 is_checked ? 1 : calibration_unverified_max());
        points->weighed[points->weighed_len++] = c;
        /* As for a sentence (candidate.c), a heading that says just what is asked is enough. */
        if (all[i].is_asked) {
            all[i].confidence = fmaxf(all[i].confidence, calibration.fitted.answer_min);
        }
    }
    qsort(all, len, sizeof(*all), compare_confidences);
    return rc;
}

static enum shoal_err add_lists(struct list_search *l, const struct neighbours *around)
{
    const struct passage *first = around->found->list;
    const struct passage *last = first + around->found->len - 1;
    struct found_list *lists = NULL;
    size_t len = 0;
    enum shoal_err rc = listing_find(around->found, l->search->ctx->arena, &lists, &len);
    for (const struct found_list *list = lists; rc == SHOAL_OK && list < lists + len; list++) {
        bool can_answer = false;
        l->best[l->len] = (struct list_candidate){
            .list = *list,
            .may_go_on = (around->has_earlier && list->items[0].passage == first) ||
                         (around->has_later && list->items[list->len - 1].passage == last)
        };
        rc = describe(l, &l->best[l->len], &can_answer);
        qsort(l->best, l->len + can_answer, sizeof(*l->best), compare_confidences);
        l->len += can_answer && l->len < LISTS_READ;
    }
    return rc;
}

/* The best passages may all be mere prose about the subject, so a wider search follows them. */
static enum shoal_err find_lists(struct list_search *l, struct errbuf *why)
{
    const struct answer_search *s = l->search;
    const struct passages_query q = {
        .text = s->text, .limit = PASSAGES_MAX, .filter = s->filter, .rerank = PASSAGES_RERANK_NOT
    };
    struct passages *more = arena_array(s->ctx->arena, 1, sizeof(*more));
    struct neighbours around[HITS_MAX];
    size_t len = 0;
    enum shoal_err rc = more == NULL
                            ? SHOAL_ENOMEM
                            : passages_find(s->gateway, s->collection, s->ctx, &q, more, why);
    for (size_t i = 0; rc == SHOAL_OK && i < l->first->len + more->len && len < HITS_MAX; i++) {
        const struct passage *p = i < l->first->len ? &l->first->list[i]
                                                    : &more->list[i - l->first->len];
        bool is_hit = p->section.len > 0 || !quote_form(&p->parts, p->text).is_prose;
        for (size_t k = 0; k < len; k++) {
            is_hit &= neighbours_locate(&around[k], p, p->text).end == 0;
        }
        if (is_hit) {
            rc = neighbours_find(s, p, &around[len], why);
            rc = rc == SHOAL_OK ? add_lists(l, &around[len++]) : rc;
        }
    }
    return rc;
}

/* The list of the edition that replaces the best one's takes its place, if it would do. */
static enum shoal_err take_successor(struct list_search *l)
{
    const struct passage *successor = NULL;
    const enum shoal_err rc = edition_find_successor(l->search->text, l->first,
                                                     l->best[0].list.items[0].passage,
                                                     l->search->ctx->arena, &successor);
    for (size_t i = l->len; successor != NULL && i-- > 1;) {
        if (l->best[i].confidence >= calibration.fitted.answer_min &&
            slice_equal(l->best[i].list.items[0].passage->document, successor->document)) {
            l->best[0] = l->best[i];
        }
    }
    return rc;
}

static void add_points(const struct found_list *list, struct passages *found,
                       struct answer_points *out)
{
    for (size_t i = 0; i < list->len && i < ANSWER_POINTS_MAX; i++) {
        const struct list_item *item = &list->items[i];
        const bool is_heading = item->part == NULL;
        struct answer_point *point = answer_points_add(
            out, found, item->passage,
            is_heading ? parts_text(&item->passage->parts, 0) : item->text);
        point->about = is_heading ? item->text : point->about;
        point->is_heading = is_heading;
    }
    found->len = out->cited_len; /* The others were only looked through. */
}

/* `more` items of the list have found no room. */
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

enum shoal_err answer_list(const struct answer_search *s, struct passages *found,
                           struct answer_points *out, struct errbuf *why)
{
    struct question_terms terms;
    const bool is_read = terms_read(s->text, &terms);
    /* A condition on rows is for server/rag/compute/, which knows "not" and "more than". */
    struct list_search l = { .search = s,
                             .first = found,
                             .takes_rows = is_read && terms_where(&terms, role_operates) == 0,
                             .is_negated = is_read && terms_with(&terms, ROLE_NOT) != 0 };
    /* The subject may be "countries", and the aspect "in Oceania". */
    if (answer_join(s->question.subjects[0], " ", s->question.aspect, s->ctx->arena, &l.wanted) !=
        SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    enum shoal_err rc = find_lists(&l, why);
    if (rc == SHOAL_OK && l.len > 0) {
        rc = read_lists(&l, out, why);
    }
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (l.len == 0 || l.best[0].confidence < calibration.fitted.answer_min) {
        return s->question.in_doubt || l.is_negated ? SHOAL_OK
                                                    : answer_mentions(s, found, out, why);
    }
    if (take_successor(&l) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    add_points(&l.best[0].list, found, out);
    out->confidence = l.best[0].confidence;
    out->is_asked = l.best[0].is_asked;
    return put_note(&l.best[0], l.best[0].list.len - out->len, s->ctx->arena, &out->note);
}
