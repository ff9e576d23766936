#include "server/rag/answer/listing.h"

#include "server/rag/answer/phrase.h"
#include "server/rag/answer/procedure.h"
#include "server/rag/answer/quote.h"
#include "server/rag/compute/terms.h"
#include "text/parts.h"
#include "text/words.h"

#include <string.h>
#include <strings.h>

#define PARTS_MAX 256
#define WORD_BYTES_MIN 3
#define NEGATION_WORDS_MAX 3 /* In a document, "not" denies so many words behind it. */

static const char conjunctions[] = "and|or|nor|und|oder|et|ou|ni|y|o";

static bool is_of_kind(const struct parts *p, size_t i, enum listing_kind kind)
{
    if (kind == LISTING_HEADINGS) {
        return p->list[i].is_heading;
    }
    if (kind == LISTING_PARAGRAPHS) {
        return !p->list[i].is_separate && !p->list[i].is_line && !p->list[i].is_code &&
               !parts_announces(p, i) && (i == 0 || p->list[i - 1].block != p->list[i].block) &&
               quote_ends_sentence(parts_text(p, i));
    }
    return p->list[i].is_separate && parts_is_row(parts_text(p, i)) == (kind == LISTING_ROWS);
}

bool listing_counts_on(struct slice item, struct slice next)
{
    const unsigned number = procedure_step_number(item);
    return number > 0 && procedure_step_number(next) == number + 1;
}

enum shoal_err listing_find(struct slice text, enum listing_kind kind, size_t max,
                            struct arena *arena, struct listing *out, size_t *len)
{
    struct parts parts;
    *len = 0;
    const enum shoal_err rc = parts_of(text, PARTS_MAX, arena, &parts);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct slice *items = arena_array(arena, parts.len + 1, sizeof(*items));
    if (items == NULL) {
        return SHOAL_ENOMEM;
    }
    const struct part *last = NULL; /* the item before, unless a paragraph has ended its list */
    for (size_t i = 0; i < parts.len; i++) {
        const struct part *part = &parts.list[i];
        if (!is_of_kind(&parts, i, kind)) {
            const bool is_between = last != NULL && last->block != part->block;
            last = is_between && kind != LISTING_HEADINGS ? NULL : last;
            continue;
        }
        const bool counts_on = *len > 0 && listing_counts_on(items[-1], parts_text(&parts, i));
        if (!counts_on && (last == NULL || last->above != part->above)) {
            if (*len == max) {
                break;
            }
            out[(*len)++] = (struct listing){ .items = items };
            if (part->above != PART_NONE) {
                out[*len - 1].above = parts_text(&parts, part->above);
            }
        }
        *items++ = parts_text(&parts, i);
        out[*len - 1].items_len++;
        last = part;
    }
    return SHOAL_OK;
}

/* Does the word tell what is meant? Not "types" of "file types", nor "de" and "in". */
static bool tells(struct slice subject, const struct word *w)
{
    static const char *const general[] = { "type",    "types",   "kind",  "kinds", "sort",
                                           "sorts",   "arten",   "typen", "tipos", "method",
                                           "methods", "entries", "items" };
    const struct slice word = slice_make(subject.data + w->begin, w->end - w->begin);
    bool is_general = word.len < WORD_BYTES_MIN;
    for (size_t i = 0; i < sizeof(general) / sizeof(general[0]) && !is_general; i++) {
        is_general = strlen(general[i]) == word.len &&
                     strncasecmp(word.data, general[i], word.len) == 0;
    }
    return w->content && !is_general;
}

enum shoal_err listing_share(struct slice subject, struct slice text, struct arena *arena,
                             float *out)
{
    struct words asked;
    struct words said;
    size_t telling = 0;
    size_t there = 0;
    *out = 0;
    enum shoal_err rc = words_of(subject, arena, &asked);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = words_of(text, arena, &said);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < asked.len; i++) {
        if (tells(subject, &asked.list[i])) {
            telling++;
            there += words_has(&said, asked.list[i].stem);
        }
    }
    *out = telling == 0 ? 0 : (float)there / (float)telling;
    return SHOAL_OK;
}

/* Returns where the last "not", "without" or the like ends that stands at most so many words before
 * byte `at`, or 0. */
static size_t find_negation(struct slice text, size_t at, size_t reach)
{
    struct question_terms terms;
    const term_set nots = terms_read(text, &terms) ? terms_with(&terms, ROLE_NOT) : 0;
    size_t word = 0;
    while (nots != 0 && word < terms.len && terms.tokens[word].end <= at) {
        word++;
    }
    const term_set before = nots & (term_bit(word) - 1);
    return before != 0 && word - terms_last(before) <= reach ? terms.tokens[terms_last(before)].end
                                                             : 0;
}

enum saying { SAYS_NOTHING, SAYS_IT, SAYS_NOT };

static enum saying saying_of(struct slice text, const struct words *said, uint64_t stem)
{
    for (const struct word *w = said->list; w < said->list + said->len; w++) {
        if (w->stem == stem) {
            return find_negation(text, w->begin, NEGATION_WORDS_MAX) > 0 ? SAYS_NOT : SAYS_IT;
        }
    }
    return SAYS_NOTHING;
}

struct narrowing {
    struct slice heading;
    struct words headed;
    const struct slice *items;
    struct words *said;
    size_t len;
    bool *is_wanted;
    bool *is_excepted; /* It has all words so far of the exception that is being read. */
    bool has_exception;
};

/* Keeps the items that say so of the word. Returns false, and keeps all, if none of them does. */
static bool keep(const struct narrowing *n, uint64_t stem, enum saying saying, bool *is_kept)
{
    bool any = false;
    for (size_t i = 0; i < n->len && !any; i++) {
        any = is_kept[i] && saying_of(n->items[i], &n->said[i], stem) == saying;
    }
    for (size_t i = 0; i < n->len && any; i++) {
        is_kept[i] = is_kept[i] && saying_of(n->items[i], &n->said[i], stem) == saying;
    }
    return any;
}

static void end_exception(struct narrowing *n)
{
    for (size_t i = 0; i < n->len; i++) {
        n->is_wanted[i] = n->is_wanted[i] && !(n->has_exception && n->is_excepted[i]);
        n->is_excepted[i] = true;
    }
    n->has_exception = false;
}

/* A negation holds to the end of the subject, but in "non-refundable fares" for one word. The
 * telling word before this one ends at `told`. */
static void narrow_by(struct narrowing *n, struct slice subject, const struct word *w, size_t told)
{
    const enum saying above = saying_of(n->heading, &n->headed, w->stem);
    const size_t end = find_negation(subject, w->begin, TERMS_MAX);
    const bool is_prefix = end > 0 && subject.data[end] == '-';
    if (end == 0 || (is_prefix && end + 1 < w->begin)) {
        if (above == SAYS_NOTHING) {
            for (size_t i = 0; i < n->len; i++) {
                n->is_wanted[i] &= saying_of(n->items[i], &n->said[i], w->stem) != SAYS_NOT;
            }
            (void)keep(n, w->stem, SAYS_IT, n->is_wanted);
        }
    } else if (above != SAYS_NOTHING) {
        n->has_exception |= above == SAYS_IT && end > told;
    } else if (!is_prefix || !keep(n, w->stem, SAYS_NOT, n->is_wanted)) {
        n->has_exception |= keep(n, w->stem, SAYS_IT, n->is_excepted);
    }
}

enum shoal_err listing_narrow(struct slice subject, struct slice heading, const struct slice *items,
                              size_t len, struct arena *arena, bool *is_wanted)
{
    struct narrowing n = { .heading = heading,
                           .items = items,
                           .said = arena_array(arena, len, sizeof(*n.said)),
                           .len = len,
                           .is_wanted = is_wanted,
                           .is_excepted = arena_array(arena, len, sizeof(*n.is_excepted)) };
    struct words asked;
    enum shoal_err rc = n.said == NULL || n.is_excepted == NULL ? SHOAL_ENOMEM
                                                                : words_of(subject, arena, &asked);
    rc = rc == SHOAL_OK ? words_of(heading, arena, &n.headed) : rc;
    for (size_t i = 0; rc == SHOAL_OK && i < len; i++) {
        is_wanted[i] = n.is_excepted[i] = true;
        rc = words_of(items[i], arena, &n.said[i]);
    }
    if (rc != SHOAL_OK) {
        return rc;
    }
    size_t told = 0; /* where the last word that tells something ends */
    for (const struct word *w = asked.list; w < asked.list + asked.len; w++) {
        const struct slice word = slice_make(subject.data + w->begin, w->end - w->begin);
        /* Pairs of ideographs overlap, so nothing may stand between two words. */
        const size_t gap = w->begin > told ? w->begin - told : 0;
        if (phrase__opens(conjunctions, word) || memchr(subject.data + told, ',', gap) != NULL) {
            end_exception(&n);
        }
        if (tells(subject, w) && find_negation(subject, w->end, 1) != w->end) {
            narrow_by(&n, subject, w, told);
            told = w->end;
        }
    }
    end_exception(&n);
    return SHOAL_OK;
}
