#include "server/rag/answer/editions.h"

#include "server/rag/answer/phrase.h"
#include "server/rag/answer/verify.h"
#include "text/date.h"

#include <ctype.h>
#include <math.h>

#define NOTE_BYTES_MAX (1u << 16)
#define OPENING_BYTES_MAX 200 /* A document tells its date so near its beginning. */

static bool is_letter(char c)
{
    return isalpha((unsigned char)c) || (unsigned char)c >= 0x80;
}

/* Whether two names differ, but only in their digits and signs. */
static bool differ_in_digits(struct slice a, struct slice b)
{
    size_t i = 0;
    size_t k = 0;
    for (;; i++, k++) {
        while (i < a.len && !is_letter(a.data[i])) {
            i++;
        }
        while (k < b.len && !is_letter(b.data[k])) {
            k++;
        }
        if (i == a.len || k == b.len || a.data[i] != b.data[k]) {
            return i == a.len && k == b.len && !slice_equal(a, b);
        }
    }
}

/* When a document is of, or else which version it is. Keys of one kind sort by age; 0: not known.
 */
struct edition {
    unsigned year;
    uint64_t date, version;
};

static struct edition edition_of(const struct passage *p)
{
    const size_t opening = p->text.len < OPENING_BYTES_MAX ? p->text.len : OPENING_BYTES_MAX;
    struct edition e = { .year = 0 };
    struct version_number version;
    struct date date;
    if (date_find(p->document, &date) || date_find(p->title, &date) ||
        (p->begin == 0 && date_next(slice_make(p->text.data, opening), 0, &date) &&
         date.month > 0)) {
        e.year = date.year;
        e.date = date_key(&date);
    }
    if (version_find(p->document, &version) || version_find(p->title, &version)) {
        e.version = version.key;
    }
    return e;
}

static bool are_editions(const struct passage *a, const struct passage *b)
{
    if (a->title.len > 0 && slice_equal(a->title, b->title)) {
        return true;
    }
    /* Mere numbers, as in "note-17" and "note-18", tell nothing. */
    const struct edition first = edition_of(a);
    return (first.date > 0 || first.version > 0) &&
           (differ_in_digits(a->document, b->document) || differ_in_digits(a->title, b->title));
}

/* Returns above 0 if `a` is the edition that answers, below 0 if `b` is, and 0 if that is not
 * plain. *is_asked tells whether the question names a year in which it held. */
static int compare_editions(struct slice question, const struct passage *a, const struct passage *b,
                            bool *is_asked)
{
    const struct edition x = edition_of(a);
    const struct edition y = edition_of(b);
    struct date asked;
    const unsigned first = x.year < y.year ? x.year : y.year;
    const unsigned last = x.year < y.year ? y.year : x.year;
    *is_asked = first != last && date_find(question, &asked) &&
                (asked.year == last || (first > 0 && asked.year >= first && asked.year < last));
    if (*is_asked) {
        return (asked.year == last) == (x.year == last) ? 1 : -1;
    }
    if (x.date > 0 && y.date > 0 && x.date != y.date) {
        return x.date > y.date ? 1 : -1;
    }
    return x.version > 0 && y.version > 0 ? (x.version > y.version) - (x.version < y.version) : 0;
}

/* Returns "old policy" of "the old policy", or an empty text. *noun is where "policy" begins. */
static struct slice find_earlier_thing(struct slice question, const char **noun)
{
    static const char earlier[] = "old|previous|former|earlier|alte|alten|fruhere|fruheren|ancien|"
                                  "ancienne|antiguo|antigua";
    struct phrase_words words;
    const bool is_split = phrase__split(question, &words);
    for (size_t i = 1; is_split && i + 1 < words.len; i++) {
        if (phrase__has(earlier, &words.list[i]) &&
            phrase__has("the|our|my|der|die|das|dem|den|l'|el|la", &words.list[i - 1])) {
            *noun = words.list[i + 1].text.data;
            return phrase__text(&words, (struct phrase_range){ i, i + 2 });
        }
    }
    return (struct slice){ NULL, 0 };
}

/* Returns the newest edition of the first passage's document; with `limit`, one before that. */
static const struct passage *find_newest(const struct passages *found, const struct passage *limit)
{
    const struct slice no_year = SLICE_LIT("");
    const struct passage *newest = NULL;
    bool unused = false;
    for (const struct passage *p = found->list; p < found->list + found->len; p++) {
        if ((p == found->list || are_editions(found->list, p)) &&
            (limit == NULL || compare_editions(no_year, limit, p, &unused) > 0) &&
            (newest == NULL || compare_editions(no_year, p, newest, &unused) > 0)) {
            newest = p;
        }
    }
    return newest;
}

enum shoal_err editions_find_earlier(struct slice question, const struct passages *found,
                                     struct arena *arena, struct earlier_edition *out)
{
    const char *noun = NULL;
    const struct slice thing = find_earlier_thing(question, &noun);
    const struct passage *earlier = thing.len == 0 ? NULL
                                                   : find_newest(found, find_newest(found, NULL));
    *out = (struct earlier_edition){ .question = question };
    /* "The old town" is no edition, as the document itself shows. */
    if (earlier == NULL ||
        memmem(found->list[0].text.data, found->list[0].text.len, thing.data, thing.len) != NULL) {
        return SHOAL_OK;
    }
    struct buf rest;
    buf_init(&rest, question.len);
    (void)buf_append(&rest, question.data, (size_t)(thing.data - question.data));
    (void)buf_append(&rest, noun, (size_t)(question.data + question.len - noun));
    out->document = earlier->document;
    return buf_keep(&rest, arena, &out->question);
}

/* Whether the question names something of a's path or title that b's have not, as a customer. */
static enum shoal_err is_named_apart(const struct candidates *all, const struct passage *a,
                                     const struct passage *b, bool *out)
{
    struct words own;
    struct words other;
    enum shoal_err rc = words_of(a->place, all->ctx->arena, &own);
    rc = rc == SHOAL_OK ? words_of(b->place, all->ctx->arena, &other) : rc;
    *out = false;
    for (size_t i = 0; rc == SHOAL_OK && i < all->asked.len; i++) {
        const struct word *w = &all->asked.list[i];
        *out = *out || (w->content && !w->number && words_has(&own, w->stem) &&
                        !words_has(&other, w->stem));
    }
    return rc;
}

/* The reader's words disagree if neither has the other. Without them only numbers are compared. */
static enum shoal_err disagree(const struct candidates *all, const struct answer_candidate *a,
                               const struct answer_candidate *b, bool *out)
{
    const bool are_read = a->words.len > 0 && b->words.len > 0;
    const struct slice x = are_read ? a->words : a->quotes[0].text;
    const struct slice y = are_read ? b->words : b->quotes[0].text;
    bool x_in_y = false;
    bool y_in_x = false;
    enum shoal_err rc = verify_exactly(x, &b->quotes[0].text, 1, are_read, all->ctx->arena,
                                       &x_in_y);
    rc = rc == SHOAL_OK
             ? verify_exactly(y, &a->quotes[0].text, 1, are_read, all->ctx->arena, &y_in_x)
             : rc;
    *out = !x_in_y && !y_in_x;
    return rc;
}

/* Only a document's best candidate is compared, since its other sentences would always disagree. */
static bool speaks_for_document(const struct candidates *all, const struct answer_candidate *c)
{
    const struct slice document = c->quotes[0].passage->document;
    for (const struct answer_candidate *o = all->list; o < all->list + all->len; o++) {
        if (o->step == ANSWER_STEP_READ && o->confidence > c->confidence &&
            slice_equal(o->quotes[0].passage->document, document)) {
            return false;
        }
    }
    return c->step == ANSWER_STEP_READ && c->quotes_len == 1;
}

/* Tells whether `c` is another document's answer. An edition needs less confidence for that. */
static enum shoal_err answers_too(const struct candidates *all, const struct answer_candidate *best,
                                  const struct answer_candidate *c, bool *out)
{
    const struct passage *own = best->quotes[0].passage;
    const struct passage *other = c->quotes[0].passage;
    bool is_apart = false;
    *out = false;
    if (slice_equal(own->document, other->document) || !speaks_for_document(all, c)) {
        return SHOAL_OK;
    }
    const bool is_read = c->words.len > 0 ? c->score > 0 : c->features[FEATURE_SENTENCE_LOGIT] > 0;
    const bool is_likely = are_editions(own, other)
                               ? is_read || c->confidence >= calibration.fitted.answer_min
                               : c->confidence >= calibration.rival.confidence_min;
    const enum shoal_err rc = is_likely ? is_named_apart(all, own, other, &is_apart) : SHOAL_OK;
    *out = is_likely && !is_apart;
    return rc;
}

static enum shoal_err find_rival(const struct candidates *all, const struct answer_candidate *best,
                                 const struct answer_candidate **out)
{
    const bool is_fact = best->step == ANSWER_STEP_READ && !answer_kind_is_open(all->kind);
    *out = NULL;
    for (size_t i = 0; i < all->len && is_fact; i++) {
        const struct answer_candidate *c = &all->list[i];
        bool is = false;
        enum shoal_err rc = answers_too(all, best, c, &is);
        rc = rc == SHOAL_OK && is ? disagree(all, best, c, &is) : rc;
        if (rc != SHOAL_OK) {
            return rc;
        }
        *out = is && (*out == NULL || c->confidence > (*out)->confidence) ? c : *out;
    }
    return SHOAL_OK;
}

enum shoal_err editions_choose(const struct candidates *all, const struct answer_candidate **out)
{
    const struct answer_candidate *best = candidates_best(all);
    *out = best;
    for (const struct answer_candidate *c = all->list; c < all->list + all->len; c++) {
        const struct passage *chosen = (*out)->quotes[0].passage;
        const struct passage *other = c->quotes[0].passage;
        bool answers = false;
        bool is_asked = false;
        const enum shoal_err rc = answers_too(all, best, c, &answers);
        if (rc != SHOAL_OK) {
            return rc;
        }
        if (answers && are_editions(chosen, other) &&
            compare_editions(all->question, chosen, other, &is_asked) < 0) {
            *out = c;
        }
    }
    return SHOAL_OK;
}

static enum shoal_err tell_of_older(const struct candidate_quote *older, struct arena *arena,
                                    struct slice *out)
{
    const struct slice name = older->passage->document;
    const unsigned year = edition_of(older->passage).year;
    struct buf note;
    buf_init(&note, NOTE_BYTES_MAX);
    (void)buf_printf(&note, "(An earlier edition, %.*s", (int)name.len, name.data);
    if (year > 0) {
        (void)buf_printf(&note, " of %u", year);
    }
    (void)buf_append_str(&note, ", says otherwise.)");
    return buf_keep(&note, arena, out);
}

enum shoal_err editions_draft(const struct candidates *all, struct answer_draft *out)
{
    struct arena *arena = all->ctx->arena;
    const struct answer_candidate *best = candidates_best(all);
    const struct answer_candidate *rival = NULL;
    enum shoal_err rc = find_rival(all, best, &rival);
    if (rc != SHOAL_OK || rival == NULL) {
        return rc == SHOAL_OK ? candidate_draft(best, all->found, arena, out) : rc;
    }
    const struct passage *own = best->quotes[0].passage;
    const struct passage *other = rival->quotes[0].passage;
    bool is_asked = false;
    const int order = are_editions(own, other)
                          ? compare_editions(all->question, own, other, &is_asked)
                          : 0;
    struct answer_candidate said = order >= 0 ? *best : *rival;
    /* A rival inherits the best one's confidence. A weak rival stays unverified. */
    said.confidence = said.confidence >= calibration.fitted.answer_min
                          ? best->confidence
                          : fminf(best->confidence, calibration_unverified_max());
    if (order == 0) {
        said.quotes[1] = rival->quotes[0];
        said.quotes_len = 2;
        said.quotes[0].heading = own->document;
        said.quotes[1].heading = other->document;
    }
    rc = candidate_draft(&said, all->found, arena, out);
    out->is_verbatim = order == 0 || !is_asked;
    if (order == 0) {
        out->is_conflict = true;
        out->note = SLICE_LIT("(The documents differ on this.)");
    } else if (rc == SHOAL_OK && !is_asked) {
        rc = tell_of_older(order > 0 ? &rival->quotes[0] : &best->quotes[0], arena, &out->note);
    }
    return rc;
}
