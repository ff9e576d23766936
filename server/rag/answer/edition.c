#include "server/rag/answer/edition.h"

#include "server/rag/question/phrase.h"
#include "text/date.h"
#include "text/words.h"

#include <ctype.h>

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
    bool has_day;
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
        e.has_day = date.day > 0;
    }
    if (version_find(p->document, &version) || version_find(p->title, &version)) {
        e.version = version.key;
    }
    return e;
}

unsigned edition_year(const struct passage *p)
{
    return edition_of(p).year;
}

bool edition_is_other(const struct passage *a, const struct passage *b)
{
    const struct slice title = passage_own_title(a->title, a->document);
    if (title.len > 0 && slice_equal(title, b->title)) {
        return true;
    }
    /* Mere numbers, as in "note-17" and "note-18", tell nothing. */
    const struct edition first = edition_of(a);
    return (first.date > 0 || first.version > 0) &&
           (differ_in_digits(a->document, b->document) || differ_in_digits(title, b->title));
}

int edition_compare(struct slice question, const struct passage *a, const struct passage *b,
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
        if ((p == found->list || edition_is_other(found->list, p)) &&
            (limit == NULL || edition_compare(no_year, limit, p, &unused) > 0) &&
            (newest == NULL || edition_compare(no_year, p, newest, &unused) > 0)) {
            newest = p;
        }
    }
    return newest;
}

enum shoal_err edition_find_earlier(struct slice question, const struct passages *found,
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

bool edition_is_of_series(const struct passages *found, const struct passage *of)
{
    const struct passage *second = of;
    if (!edition_of(of).has_day) {
        return false;
    }
    for (size_t i = 0; i < found->len; i++) {
        const struct passage *p = &found->list[i];
        if (!slice_equal(p->document, of->document) &&
            !slice_equal(p->document, second->document) && edition_is_other(of, p)) {
            if (second != of) {
                return true;
            }
            second = p;
        }
    }
    return false;
}

enum shoal_err edition_is_named_apart(struct slice question, const struct passage *a,
                                      const struct passage *b, struct arena *arena, bool *out)
{
    struct words asked;
    struct words own;
    struct words other;
    enum shoal_err rc = words_of(question, arena, &asked);
    rc = rc == SHOAL_OK ? words_of(a->place, arena, &own) : rc;
    rc = rc == SHOAL_OK ? words_of(b->place, arena, &other) : rc;
    *out = false;
    for (size_t i = 0; rc == SHOAL_OK && i < asked.len; i++) {
        const struct word *w = &asked.list[i];
        *out = *out || (w->content && !w->number && words_has(&own, w->stem) &&
                        !words_has(&other, w->stem));
    }
    return rc;
}

enum shoal_err edition_find_successor(struct slice question, const struct passages *found,
                                      const struct passage *of, struct arena *arena,
                                      const struct passage **out)
{
    const struct passage *newest = of;
    const bool has_day = edition_of(of).has_day;
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; rc == SHOAL_OK && i < found->len && !has_day; i++) {
        const struct passage *p = &found->list[i];
        bool is_asked = false;
        bool is_apart = false;
        if (!slice_equal(p->document, of->document) && edition_is_other(of, p) &&
            edition_compare(question, p, newest, &is_asked) > 0) {
            rc = edition_is_named_apart(question, of, p, arena, &is_apart);
            newest = is_apart ? newest : p;
        }
    }
    *out = newest == of ? NULL : newest;
    return rc;
}
