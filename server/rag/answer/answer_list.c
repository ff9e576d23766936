#include "server/rag/answer/answer_list.h"

#include "server/rag/answer/listing.h"
#include "server/rag/answer/mention.h"
#include "server/rag/calibration.h"
#include "server/rag/retrieve/ranking.h"
#include "text/parts.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Lists of one passage, and of all. */
#define LISTS_EACH 4
#define LISTS_MAX ((size_t)PASSAGES_MAX * LISTS_EACH)
#define ITEMS_MAX 1024
/* Sentences from this many passages are read. */
#define SENTENCES_MAX 12

/* A piece of a list: what of it stands in one passage. */
struct list_piece {
    const struct passage *passage;
    struct listing listing;
    float fit; /* 0: it is no answer, or is taken already */
};

struct items {
    struct slice text[ITEMS_MAX];
    const struct passage *passage[ITEMS_MAX];
    size_t len;
};

/* --- lists ---------------------------------------------------------------------------------- */

static int compare_places(const void *a, const void *b)
{
    const struct passage *x = a;
    const struct passage *y = b;
    const int documents = slice_compare(x->document, y->document);
    return documents != 0 ? documents : (x->begin > y->begin) - (x->begin < y->begin);
}

static enum shoal_err list_pieces(const struct passages *all, struct arena *arena,
                                  struct list_piece *out, size_t *len)
{
    struct listing lists[LISTS_EACH];
    size_t there = 0;
    *len = 0;
    for (size_t i = 0; i < all->len; i++) {
        const enum shoal_err rc = listing_find(all->list[i].text, LISTS_EACH, arena, lists, &there);
        if (rc != SHOAL_OK) {
            return rc;
        }
        for (size_t k = 0; k < there; k++) {
            out[(*len)++] = (struct list_piece){ .passage = &all->list[i], .listing = lists[k] };
        }
    }
    return SHOAL_OK;
}

/* What the list stands under: its document and section, and the sentence that introduces it. */
static enum shoal_err put_heads(const struct list_piece *piece, struct arena *arena,
                                struct slice *out)
{
    const enum shoal_err rc = answer_join(piece->passage->title, "\n", piece->passage->section,
                                          arena, out);
    return rc == SHOAL_OK ? answer_join(*out, "\n", piece->listing.above, arena, out) : rc;
}

/* What stands right above it: its introduction, or the last heading. */
static struct slice nearest_heading(const struct list_piece *piece)
{
    return piece->listing.above.len > 0 ? piece->listing.above
                                        : passage_heading(piece->passage, NULL);
}

/* By the words of what is wanted: the reranking model sees little in lists. Of lists that have the
 * same the one whose passage is more like the question. */
static enum shoal_err measure_fit(struct slice wanted, struct list_piece *piece,
                                  struct arena *arena)
{
    const struct listing *l = &piece->listing;
    float headed = 0;
    float near = 0;
    float whole = 0;
    struct slice heads;
    struct slice all;
    enum shoal_err rc = put_heads(piece, arena, &heads);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = listing_share(wanted, heads, arena, &headed);
    if (rc != SHOAL_OK || headed < calibration.list.headings_min) {
        return rc;
    }
    rc = answer_join(heads, "\n", l->whole, arena, &all);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = listing_share(wanted, all, arena, &whole);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = listing_share(wanted, nearest_heading(piece), arena, &near);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (whole >= calibration.list.whole_min) {
        piece->fit = calibration.list.headings_weight * headed +
                     calibration.list.nearest_weight * near + piece->passage->score;
    }
    return SHOAL_OK;
}

/* Is b introduced by what introduces a? A piece that goes on with a list has that as context. */
static bool is_introduced_by(const struct list_piece *b, const struct list_piece *a)
{
    const struct slice above = a->listing.above;
    const struct slice context = b->passage->context;
    return slice_equal(above, b->listing.above) ||
           (above.len > 0 && memmem(context.data, context.len, above.data, above.len) != NULL);
}

static bool is_same_list(const struct list_piece *a, const struct list_piece *b)
{
    return slice_equal(a->passage->document, b->passage->document) &&
           slice_equal(a->passage->section, b->passage->section) &&
           (is_introduced_by(a, b) || is_introduced_by(b, a));
}

/* Takes all pieces of the list, in the document's order, and of them the items that are wanted. */
static enum shoal_err take_list(struct slice wanted, const struct list_piece *list,
                                const struct list_piece *pieces, size_t len, struct arena *arena,
                                struct items *out)
{
    const size_t before = out->len;
    bool is_wanted[ITEMS_MAX];
    struct slice heads;
    for (size_t i = 0; i < len; i++) {
        const struct listing *l = &pieces[i].listing;
        for (size_t k = 0; k < l->items_len && is_same_list(&pieces[i], list); k++) {
            const bool is_again = /* the next piece may begin with the end of the one before */
                out->len > before && slice_equal(out->text[out->len - 1], l->items[k]);
            if (!is_again && out->len < ITEMS_MAX) {
                out->text[out->len] = l->items[k];
                out->passage[out->len++] = pieces[i].passage;
            }
        }
    }
    enum shoal_err rc = put_heads(list, arena, &heads);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = listing_narrow(wanted, heads, out->text + before, out->len - before, arena, is_wanted);
    if (rc != SHOAL_OK) {
        return rc;
    }
    size_t kept = before;
    for (size_t i = before; i < out->len; i++) {
        if (is_wanted[i - before]) {
            out->text[kept] = out->text[i];
            out->passage[kept++] = out->passage[i];
        }
    }
    out->len = kept;
    return SHOAL_OK;
}

/* The best list, and that of each other document that fits as well. */
static enum shoal_err find_lists(struct slice wanted, struct passages *all, struct arena *arena,
                                 struct items *out)
{
    struct list_piece *pieces = arena_array(arena, LISTS_MAX, sizeof(*pieces));
    size_t len = 0;
    float enough = 0;
    if (pieces == NULL) {
        return SHOAL_ENOMEM;
    }
    enum shoal_err rc = list_pieces(all, arena, pieces, &len);
    for (size_t i = 0; i < len && rc == SHOAL_OK; i++) {
        rc = measure_fit(wanted, &pieces[i], arena);
    }
    while (rc == SHOAL_OK) {
        const struct list_piece *best = NULL;
        for (size_t i = 0; i < len; i++) {
            if (pieces[i].fit > (best == NULL ? enough : best->fit)) {
                best = &pieces[i];
            }
        }
        if (best == NULL) {
            break;
        }
        enough = enough == 0 ? best->fit - calibration.list.margin : enough;
        rc = take_list(wanted, best, pieces, len, arena, out);
        const struct slice document = best->passage->document;
        for (size_t i = 0; i < len; i++) {
            const bool is_done = slice_equal(pieces[i].passage->document, document);
            pieces[i].fit = is_done ? 0 : pieces[i].fit;
        }
    }
    return rc;
}

/* --- sentences ------------------------------------------------------------------------------ */

/* Of each passage the first sentence that speaks of it, if it is likely to be an answer. */
static enum shoal_err find_sentences(const struct answer_search *s, struct slice wanted,
                                     const struct passages *all, struct items *out,
                                     struct errbuf *why)
{
    struct mention m;
    struct slice texts[SENTENCES_MAX];
    const struct passage *passages[SENTENCES_MAX];
    float likely[SENTENCES_MAX];
    const struct slice nothing = { NULL, 0 };
    size_t len = 0;
    size_t there = 0;
    for (size_t i = 0; i < all->len && len < SENTENCES_MAX; i++) {
        enum shoal_err rc = mention_list(s->question.subjects[0], nothing, all->list[i].text, 1,
                                         s->ctx->arena, &m, &there);
        if (rc != SHOAL_OK) {
            return rc;
        }
        if (there > 0 && !parts_is_row(m.text)) {
            texts[len] = m.text;
            passages[len++] = &all->list[i];
        }
    }
    if (len < 2) {
        return SHOAL_OK;
    }
    enum shoal_err rc = ranking_read(s->models, s->ctx, wanted, texts, len, likely, NULL, why);
    if (rc != SHOAL_OK) {
        return rc == SHOAL_EUNAVAILABLE ? SHOAL_OK : rc;
    }
    for (size_t i = 0; i < len; i++) {
        if (likely[i] >= calibration.list.likely_min) {
            out->text[out->len] = texts[i];
            out->passage[out->len++] = passages[i];
        }
    }
    return SHOAL_OK;
}

/* --- the answer ----------------------------------------------------------------------------- */

static enum shoal_err put_points(const struct items *items, struct arena *arena,
                                 struct passages *found, struct answer_points *out)
{
    char note[64];
    for (size_t i = 0; i < items->len && out->len < ANSWER_POINTS_MAX; i++) {
        const size_t at = answer_points_cite(out, found, items->passage[i]);
        found->list[at].quote = items->text[i];
        out->list[out->len++] = (struct answer_point){ .passage = at, .quote = items->text[i] };
    }
    found->len = out->cited_len; /* the others were only looked through */
    if (items->len > out->len) {
        const int len = snprintf(note, sizeof(note), "(The documents list %zu more.)",
                                 items->len - out->len);
        out->note = slice_make(arena_strndup(arena, note, (size_t)len), (size_t)len);
    }
    return items->len > out->len && out->note.data == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

enum shoal_err answer_list(const struct answer_search *s, struct passages *found,
                           struct answer_points *out, struct errbuf *why)
{
    struct arena *arena = s->ctx->arena;
    struct passages *all = arena_array(arena, 1, sizeof(*all));
    struct items *items = arena_array(arena, 1, sizeof(*items));
    struct slice wanted;
    if (all == NULL || items == NULL) {
        return SHOAL_ENOMEM;
    }
    const struct passages_query q = {
        .text = s->text, .limit = PASSAGES_MAX, .filter = s->filter, .rerank = PASSAGES_RERANK_NOT
    };
    enum shoal_err rc = passages_find(s->gateway, s->collection, s->ctx, &q, all, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    /* The subject may be "countries", and the aspect "in Oceania". */
    rc = answer_join(s->question.subjects[0], " ", s->question.aspect, arena, &wanted);
    if (rc != SHOAL_OK) {
        return rc;
    }
    *found = *all; /* in the order of relevance */
    qsort(all->list, all->len, sizeof(all->list[0]), compare_places);
    rc = find_lists(wanted, all, arena, items);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (items->len < 2 && !s->question.in_doubt) {
        items->len = 0;
        rc = find_sentences(s, wanted, found, items, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return items->len > 1 ? put_points(items, arena, found, out) : SHOAL_OK;
}
