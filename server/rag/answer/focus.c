#include "server/rag/answer/focus.h"

#include "text/parts.h"
#include "text/words.h"

#include <math.h>

/* A heading above the sentence that introduces a list: no deeper. */
#define ABOVE_MAX 3

struct weighed {
    struct parts parts;
    struct words *words; /* by part */
    double *score;       /* by part */
    size_t best;         /* PART_NONE: none has a word of the question */
};

/* --- weighing ------------------------------------------------------------------------------- */

/* A word that every part has tells none of them apart. */
static double rarity(const struct weighed *w, uint64_t stem)
{
    size_t having = 0;
    for (size_t i = 0; i < w->parts.len; i++) {
        having += words_has(&w->words[i], stem);
    }
    const double without = (double)(w->parts.len - having);
    return log(1 + (without + 0.5) / ((double)having + 0.5));
}

/* Whether part i has the word, or a part above it has. */
static bool is_in_or_above(const struct weighed *w, size_t i, uint64_t stem)
{
    for (size_t depth = 0; i != PART_NONE && depth <= ABOVE_MAX; depth++) {
        if (words_has(&w->words[i], stem)) {
            return true;
        }
        i = w->parts.list[i].above;
    }
    return false;
}

static void score_all(const struct words *question, struct weighed *w)
{
    for (size_t q = 0; q < question->len; q++) {
        const struct words before = { .list = question->list, .len = q };
        const uint64_t stem = question->list[q].stem;
        if (!question->list[q].content || words_has(&before, stem)) {
            continue;
        }
        const double weight = rarity(w, stem);
        for (size_t i = 0; i < w->parts.len; i++) {
            w->score[i] += !w->parts.list[i].is_heading && is_in_or_above(w, i, stem) ? weight : 0;
        }
    }
    w->best = PART_NONE;
    for (size_t i = 0; i < w->parts.len; i++) {
        if (w->score[i] > (w->best == PART_NONE ? 0 : w->score[w->best])) {
            w->best = i;
        }
    }
}

static enum shoal_err weigh_parts(struct slice question, struct slice text, struct arena *arena,
                                  struct weighed *out)
{
    struct words asked;
    enum shoal_err rc = parts_of(text, FOCUS_PARTS_MAX, arena, &out->parts);
    if (rc != SHOAL_OK) {
        return rc;
    }
    out->words = arena_array(arena, out->parts.len, sizeof(*out->words));
    out->score = arena_array(arena, out->parts.len, sizeof(*out->score));
    if (out->words == NULL || out->score == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < out->parts.len; i++) {
        rc = words_of(parts_text(&out->parts, i), arena, &out->words[i]);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    rc = words_of(question, arena, &asked);
    if (rc != SHOAL_OK) {
        return rc;
    }
    score_all(&asked, out);
    return SHOAL_OK;
}

/* --- what a part needs ---------------------------------------------------------------------- */

/* Parts first..last with what they introduce. A heading alone says little: the paragraph behind it
 * comes with it. */
static struct slice add_what_belongs(const struct parts *p, size_t first, size_t last)
{
    if (p->list[last].is_heading && parts_bytes(p, first, last + 1) <= FOCUS_BYTES_MAX) {
        last++;
    }
    while (p->list[last].introduces) {
        const size_t end = parts_block_end(p, last + 1);
        size_t next = last;
        while (next + 1 < end && parts_bytes(p, first, next + 1) <= FOCUS_BYTES_MAX) {
            next++;
        }
        if (next == last || next + 1 < end) {
            last = next;
            break;
        }
        last = next;
    }
    return slice_make(p->text.data + p->list[first].begin, parts_bytes(p, first, last));
}

/* The sentence that introduces a part, or the part itself. */
static size_t introduction_of(const struct parts *p, size_t first, size_t last)
{
    const size_t above = p->list[first].above;
    return above != PART_NONE && p->list[above].introduces &&
                   parts_bytes(p, above, last) <= FOCUS_BYTES_MAX
               ? above
               : first;
}

/* --- the calls ------------------------------------------------------------------------------ */

/* In prose the better neighbour within the paragraph comes with a sentence. */
static struct slice with_neighbour(const struct weighed *w, size_t best)
{
    const struct part *list = w->parts.list;
    size_t first = best;
    size_t last = best;
    const bool before = best > 0 && list[best - 1].block == list[best].block;
    const bool behind = best + 1 < w->parts.len && list[best + 1].block == list[best].block;
    if (!list[best].is_separate) {
        if (before && (!behind || w->score[best - 1] > w->score[best + 1])) {
            first--;
        } else if (behind) {
            last++;
        }
    }
    return add_what_belongs(&w->parts, introduction_of(&w->parts, first, last), last);
}

enum shoal_err focus_find(struct slice question, struct slice text, struct arena *arena,
                          struct slice *out)
{
    struct weighed w;
    *out = text;
    const enum shoal_err rc = weigh_parts(question, text, arena, &w);
    if (rc != SHOAL_OK || w.best == PART_NONE) {
        return rc;
    }
    *out = with_neighbour(&w, w.best);
    return SHOAL_OK;
}

enum shoal_err focus_around(struct slice text, size_t begin, size_t end, struct arena *arena,
                            struct slice *out)
{
    struct parts parts;
    *out = slice_make(text.data + begin, end - begin);
    const enum shoal_err rc = parts_of(text, FOCUS_PARTS_MAX, arena, &parts);
    if (rc != SHOAL_OK) {
        return rc;
    }
    size_t first = PART_NONE;
    size_t last = 0;
    for (size_t i = 0; i < parts.len; i++) {
        if (parts.list[i].end > begin && parts.list[i].begin < end) {
            first = first == PART_NONE ? i : first;
            last = i;
        }
    }
    if (first != PART_NONE) {
        *out = add_what_belongs(&parts, first, last);
    }
    return SHOAL_OK;
}
