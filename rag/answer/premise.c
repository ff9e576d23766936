#include "rag/answer/premise.h"

#include "base/scan.h"
#include "base/utf8.h"
#include "text/sentence.h"

#include <math.h>

#define PIECE_BYTES_MAX 600 /* The entailment model has learnt short premises. */
#define PREMISE_BYTES_MAX 900
#define HEADING_BYTES_MAX 120
#define CHOSEN_MAX 8
#define TERMS_MAX 128
#define TIE_WEIGHT 0.1f /* The question's words and the citation decide only between equals. */

_Static_assert(PASSAGES_MAX <= 64, "A passage has a bit among the cited ones.");

struct premise_piece {
    struct slice text;
    struct words words;
    struct amounts amounts;
    size_t passage;
    struct premise_piece *heading, *before, *next; /* A heading is its own. */
    bool has[TERMS_MAX], is_chosen, is_uncited;    /* for the claim at hand */
};

/* A word or a number of the claim, or a word of the question. */
struct premise_term {
    const struct word *word;
    struct amount *amount;
    size_t pieces; /* that have it */
    bool is_claimed, is_covered;
};

struct premise_terms {
    struct premise_term list[TERMS_MAX];
    size_t len;
};

static enum shoal_err read_piece(struct slice text, double *scale, struct arena *arena,
                                 struct premise_piece *out)
{
    *out = (struct premise_piece){ .text = text };
    const enum shoal_err rc = words_of(text, arena, &out->words);
    return rc == SHOAL_OK ? amounts_of(text, out->words, scale, arena, &out->amounts) : rc;
}

/* The first piece of a passage is its heading. */
static enum shoal_err add_piece(struct premise_index *index, struct slice text, double *scale,
                                struct arena *arena)
{
    struct premise_piece *p = arena_alloc(arena, sizeof(*p));
    if (p == NULL || read_piece(text, scale, arena, p) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    p->passage = index->passages_len;
    p->before = index->last != NULL && index->last->passage == p->passage ? index->last : p;
    p->heading = p->before == p ? p : p->before->heading;
    *(index->last == NULL ? &index->first : &index->last->next) = p;
    index->last = p;
    index->len++;
    return SHOAL_OK;
}

static enum shoal_err add_passage(struct premise_index *index, const struct passage *p,
                                  struct arena *arena)
{
    double scale = 0;
    struct slice text;
    struct buf heading;
    buf_init(&heading, p->shown.len + p->place.len + p->section.len + 5);
    (void)buf_append_slice(&heading, p->shown);
    (void)buf_append_str(&heading, p->shown.len > 0 ? ". " : "");
    (void)buf_append_slice(&heading, p->place);
    (void)buf_append_str(&heading, p->place.len > 0 && p->section.len > 0 ? ", " : "");
    (void)buf_append_slice(&heading, p->section);
    if (buf_keep(&heading, arena, &text) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    enum shoal_err rc = add_piece(index, text, &scale, arena);
    struct sentence_iter it = sentence_iter(p->text);
    struct sentence s;
    for (bool has_more = sentence_next(&it, &s); rc == SHOAL_OK && has_more;) {
        const size_t begin = s.begin;
        do { /* Lines of bare numbers are the cells of the label before them. */
            text = slice_make(p->text.data + begin, s.end - begin);
            has_more = sentence_next(&it, &s);
        } while (has_more && line_has_only(slice_make(p->text.data + s.begin, s.end - s.begin),
                                           "0123456789.,()$%- \n"));
        while (rc == SHOAL_OK && text.len > 0) {
            const char *blank = text.len > PIECE_BYTES_MAX
                                    ? memrchr(text.data + 1, ' ', PIECE_BYTES_MAX)
                                    : NULL;
            const size_t len = blank != NULL ? (size_t)(blank - text.data)
                                             : utf8_cut(text, PIECE_BYTES_MAX);
            rc = add_piece(index, slice_make(text.data, len), &scale, arena);
            text = line_from(text, len);
        }
    }
    return rc;
}

enum shoal_err premise_index_extend(struct premise_index *index, const struct passage *passages,
                                    size_t len, struct arena *arena)
{
    enum shoal_err rc = SHOAL_OK;
    for (; rc == SHOAL_OK && index->passages_len < len; index->passages_len++) {
        rc = add_passage(index, &passages[index->passages_len], arena);
    }
    return rc;
}

static void add_terms(struct premise_terms *terms, const struct premise_piece *of, bool is_claimed)
{
    size_t next = 0;
    for (size_t i = 0; i < of->words.len && terms->len < TERMS_MAX; i++) {
        const struct word *w = &of->words.list[i];
        const bool is_amount = is_claimed && next < of->amounts.len &&
                               of->amounts.list[next].text.data < of->text.data + w->end;
        if (is_amount || w->content) {
            terms->list[terms->len++] =
                (struct premise_term){ .word = w,
                                       .amount = is_amount ? &of->amounts.list[next++] : NULL,
                                       .is_claimed = is_claimed };
        }
    }
}

/* Tells whether the piece has the term, or a number that it rounds to three digits or more. A
 * copied amount gets this origin unless it has a better one. */
static bool find_term(const struct premise_piece *p, const struct premise_term *t,
                      enum amount_origin origin)
{
    struct amount *a = t->amount;
    bool is_rounded = false;
    if (a == NULL) {
        return words_has(&p->words, t->word->stem);
    }
    for (const struct amount *b = p->amounts.list; b < p->amounts.list + p->amounts.len; b++) {
        if (amount_copies(a, b)) {
            const bool lacks_percent = a->is_percent && !b->is_percent &&
                                       memchr(p->text.data, '%', p->text.len) == NULL &&
                                       memmem(p->text.data, p->text.len, "cent", 4) == NULL;
            origin = lacks_percent ? ORIGIN_ELSEWHERE : origin;
            a->scale = origin == ORIGIN_PREMISE && a->scale == 0 && !a->is_percent ? b->scale
                                                                                   : a->scale;
            a->is_cited |= !p->is_uncited;
            a->origin = origin > a->origin ? origin : a->origin;
            return true;
        }
        is_rounded |= amount_rounds(a, b->value * fmax(b->scale, 1) / fmax(a->scale, 1));
    }
    if (a->value == 1 && a->scale == 0 && origin > a->origin &&
        words_has(&p->words, t->word->stem)) {
        a->origin = origin; /* The piece has "one", which is no amount. */
    }
    return is_rounded && fabs(a->value) >= 100 * a->step;
}

/* A number of one or two digits is in any table, so it counts only beside one of the words. */
static void match(struct premise_piece *p, struct premise_terms *terms)
{
    bool has_word = false;
    p->is_chosen = false;
    for (size_t i = 0; i < terms->len; i++) {
        const struct premise_term *t = &terms->list[i];
        p->has[i] = find_term(p, t, ORIGIN_ELSEWHERE);
        has_word |= (p->has[i] || p->heading->has[i]) && t->amount == NULL && !t->word->number;
    }
    for (size_t i = 0; i < terms->len; i++) {
        struct premise_term *t = &terms->list[i];
        p->has[i] &= has_word || t->amount == NULL || t->word->end - t->word->begin > 2;
        t->pieces += p->has[i];
    }
}

/* Returns the piece that adds most and fits the room, or NULL. The first need not add anything. */
static struct premise_piece *find_best(const struct premise_index *index,
                                       const struct premise_terms *terms, uint64_t cited,
                                       size_t room)
{
    struct premise_piece *best = NULL;
    float most = -1;
    for (struct premise_piece *p = index->first; p != NULL; p = p->next) {
        float gain = 0;
        float tie = (float)((cited >> p->passage & 1) + p->heading->is_chosen);
        for (size_t i = 0; i < terms->len; i++) {
            const struct premise_term *t = &terms->list[i];
            if (p->has[i] || p->heading->has[i]) {
                const float weight = logf(1 + (float)index->len / (float)t->pieces);
                gain += !t->is_claimed || t->is_covered            ? 0
                        : t->amount == NULL || t->amount->is_label ? weight
                                                                   : 2 * weight;
                tie += p->has[i] ? weight : 0;
            }
        }
        if (p != p->heading && p->text.len <= room && (gain > 0 || room == PREMISE_BYTES_MAX) &&
            gain + TIE_WEIGHT * tie > most) {
            most = gain + TIE_WEIGHT * tie;
            best = p;
        }
    }
    return best;
}

/* Tells whether the piece has a number of the claim, while a like one without any fits its words
 * better. The entailment model would take the label of one row for the number of the other. */
static bool is_wrong_row(const struct premise_piece *p, const struct premise_terms *terms)
{
    for (const struct premise_piece *other = p->heading->next;
         other != NULL && other->passage == p->passage; other = other->next) {
        bool is_rival = other->amounts.len == p->amounts.len;
        bool has_number = false;
        bool has_word = false;
        bool lacks_word = false;
        for (size_t i = 0; is_rival && i < terms->len && terms->list[i].is_claimed; i++) {
            const struct amount *a = terms->list[i].amount;
            const bool is_number = a != NULL && !a->is_label;
            is_rival = is_number ? !other->has[i] : other->has[i] || !p->has[i];
            has_number |= is_number && p->has[i];
            has_word |= a == NULL && (p->has[i] || p->amounts.len == 1);
            lacks_word |= other->has[i] && !p->has[i] && !p->heading->has[i];
        }
        if (is_rival && has_number && (lacks_word || !has_word)) {
            return true;
        }
    }
    return false;
}

/* Tells whether the piece is a calculation of which the claim has an operand, but no result. */
static bool lacks_result(const struct premise_piece *p, struct amounts said)
{
    const char *equals = memmem(p->text.data, p->text.len, " = ", 3);
    bool has[2] = { false, false };
    for (size_t i = 0; equals != NULL && i < p->amounts.len * said.len; i++) {
        const struct amount *b = &p->amounts.list[i / said.len];
        has[b->text.data > equals] |= !b->is_label && amount_copies(&said.list[i % said.len], b);
    }
    return has[0] && !has[1];
}

static void take(struct premise_piece *p, struct premise_terms *terms, struct premise *out)
{
    p->is_chosen = p->heading->is_chosen = true;
    bool adds_number = false;
    bool adds_word = false;
    for (size_t i = 0; i < terms->len; i++) {
        struct premise_term *t = &terms->list[i];
        const bool has = find_term(p, t, ORIGIN_PREMISE) ||
                         find_term(p->heading, t, ORIGIN_PREMISE);
        out->needs_all |= has && t->amount != NULL && !t->is_covered &&
                          p->text.data != out->best.data;
        const bool is_new = has && t->is_claimed && !t->is_covered;
        const bool is_number = t->amount != NULL && !t->amount->is_label;
        adds_number |= is_new && is_number;
        adds_word |= is_new && !is_number;
        t->is_covered |= has || p->has[i] || p->heading->has[i];
    }
    out->has_wrong_row |= adds_number && (is_wrong_row(p, terms) || lacks_result(p, out->said));
    out->has_unnamed_row |= adds_number && !adds_word;
    for (size_t i = 0; i < p->amounts.len && out->near.len < ARITHMETIC_AMOUNTS_MAX; i++) {
        out->near.list[out->near.len] = p->amounts.list[i];
        out->near.list[out->near.len].is_cited = !p->is_uncited;
        out->near.list[out->near.len++].origin = ORIGIN_PREMISE;
    }
}

static enum shoal_err join_chosen(const struct premise_index *index, struct arena *arena,
                                  struct premise *out)
{
    struct buf text;
    buf_init(&text, (size_t)4 * PREMISE_BYTES_MAX);
    for (const struct premise_piece *p = index->first; p != NULL; p = p->next) {
        if (!p->is_chosen || p->text.len == 0) {
            continue;
        }
        const bool is_heading = p == p->heading;
        (void)buf_append(&text, p->text.data,
                         is_heading ? utf8_cut(p->text, HEADING_BYTES_MAX) : p->text.len);
        (void)buf_append_str(&text, is_heading                            ? ": "
                                    : line_ends_with_any(p->text, ".:!?") ? " "
                                                                          : ". ");
        if (!is_heading && p->passage == out->passage) {
            const struct slice both = p->text.data <= out->best.data
                                          ? lines_between(p->text, out->quote)
                                          : lines_between(out->quote, p->text);
            out->quote = both.len > out->quote.len && both.len <= PIECE_BYTES_MAX ? both
                                                                                  : out->quote;
        }
    }
    return buf_keep(&text, arena, &out->text);
}

enum shoal_err premise_choose(struct premise_index *index, struct slice claim,
                              struct slice question, uint64_t cited, struct arena *arena,
                              struct premise *out)
{
    struct premise_piece said;
    struct premise_piece asked;
    struct premise_terms terms = { .len = 0 };
    *out = (struct premise){ .near.list = arena_array(arena, ARITHMETIC_AMOUNTS_MAX,
                                                      sizeof(struct amount)) };
    if (out->near.list == NULL || read_piece(claim, NULL, arena, &said) != SHOAL_OK ||
        read_piece(question, NULL, arena, &asked) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    add_terms(&terms, &said, true);
    if (terms.len == TERMS_MAX || said.amounts.len > ARITHMETIC_AMOUNTS_MAX) {
        return SHOAL_OK;
    }
    add_terms(&terms, &asked, false);
    out->said = said.amounts;
    index->cited |= cited;
    for (struct premise_piece *p = index->first; p != NULL; p = p->next) {
        p->is_uncited = index->cited != 0 && (index->cited >> p->passage & 1) == 0;
        match(p, &terms);
    }
    size_t room = PREMISE_BYTES_MAX;
    struct premise_piece *const best = find_best(index, &terms, cited, room);
    if (best == NULL) {
        return SHOAL_OK;
    }
    out->passage = best->passage;
    out->best = out->quote = best->text;
    size_t len = 0;
    for (struct premise_piece *p = best; p != NULL && len++ < CHOSEN_MAX;
         p = find_best(index, &terms, cited, room)) {
        take(p, &terms, out);
        room -= p->text.len;
    }
    /* The sentence before may say what an "it" is. A row stands by itself. */
    best->before->is_chosen |= best->before->text.len <= room &&
                               line_ends_with_any(best->before->text, ".:?");
    for (const struct premise_term *t = terms.list; t < terms.list + terms.len; t++) {
        const bool lacks = !find_term(&asked, t, ORIGIN_PREMISE) && t->pieces == 0 &&
                           t->amount == NULL;
        out->lacks_name |= lacks && t->word->name &&
                           memmem(question.data, question.len, claim.data + t->word->begin,
                                  t->word->end - t->word->begin) == NULL;
        out->lacks_code |= lacks && t->word->number;
    }
    return join_chosen(index, arena, out);
}
