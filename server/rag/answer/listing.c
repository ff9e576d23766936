#include "server/rag/answer/listing.h"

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

/* Tells whether "not", "without" or the like stands at most so many words before byte `at`. */
static bool is_negated(struct slice text, size_t at, size_t reach)
{
    struct question_terms terms;
    const term_set nots = terms_read(text, &terms) ? terms_with(&terms, ROLE_NOT) : 0;
    size_t word = 0;
    while (nots != 0 && word < terms.len && terms.tokens[word].end <= at) {
        word++;
    }
    const term_set before = nots & (term_bit(word) - 1);
    return before != 0 && word - terms_last(before) <= reach;
}

enum saying { SAYS_NOTHING, SAYS_IT, SAYS_NOT };

static enum saying saying_of(struct slice text, const struct words *said, uint64_t stem)
{
    for (const struct word *w = said->list; w < said->list + said->len; w++) {
        if (w->stem == stem) {
            return is_negated(text, w->begin, NEGATION_WORDS_MAX) ? SAYS_NOT : SAYS_IT;
        }
    }
    return SAYS_NOTHING;
}

struct narrowing {
    const struct slice *items;
    struct words *said;
    size_t len;
};

/* Keeps the items that say the word. Returns false, and keeps all, if none of them has it. */
static bool keep_saying(const struct narrowing *n, uint64_t stem, bool *is_kept)
{
    bool any = false;
    for (size_t i = 0; i < n->len && !any; i++) {
        any = is_kept[i] && words_has(&n->said[i], stem);
    }
    for (size_t i = 0; i < n->len && any; i++) {
        is_kept[i] = is_kept[i] && saying_of(n->items[i], &n->said[i], stem) == SAYS_IT;
    }
    return any;
}

enum shoal_err listing_narrow(struct slice subject, struct slice heading, const struct slice *items,
                              size_t len, struct arena *arena, bool *is_wanted)
{
    const struct narrowing n = { items, arena_array(arena, len, sizeof(*n.said)), len };
    bool *is_excepted = arena_array(arena, len, sizeof(*is_excepted));
    bool has_exception = false;
    struct words asked;
    struct words headed;
    enum shoal_err rc = n.said == NULL || is_excepted == NULL ? SHOAL_ENOMEM
                                                              : words_of(subject, arena, &asked);
    rc = rc == SHOAL_OK ? words_of(heading, arena, &headed) : rc;
    for (size_t i = 0; rc == SHOAL_OK && i < len; i++) {
        is_wanted[i] = is_excepted[i] = true;
        rc = words_of(items[i], arena, &n.said[i]);
    }
    for (size_t k = 0; rc == SHOAL_OK && k < asked.len; k++) {
        const struct word *w = &asked.list[k];
        const enum saying above = saying_of(heading, &headed, w->stem);
        if (!tells(subject, w)) {
            continue;
        }
        if (is_negated(subject, w->begin, TERMS_MAX)) {
            has_exception |= above == SAYS_IT ||
                             (above == SAYS_NOTHING && keep_saying(&n, w->stem, is_excepted));
        } else if (above == SAYS_NOTHING) {
            (void)keep_saying(&n, w->stem, is_wanted);
        }
    }
    for (size_t i = 0; rc == SHOAL_OK && i < len; i++) {
        is_wanted[i] = is_wanted[i] && !(has_exception && is_excepted[i]);
    }
    return rc;
}
