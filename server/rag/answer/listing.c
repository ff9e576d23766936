#include "server/rag/answer/listing.h"

#include "base/scan.h"
#include "server/rag/answer/phrase.h"
#include "server/rag/compute/terms.h"
#include "text/heading_path.h"
#include "text/words.h"

#define LISTS_MAX ((size_t)PASSAGES_MAX * 24)
#define WORD_BYTES_MIN 3
#define NEGATION_WORDS_MAX 3 /* In a document, "not" denies so many words behind it. */

static const char conjunctions[] = "and|or|nor|und|oder|et|ou|ni|y|o";

/* Returns the kind of list in which the part begins an item, or LISTING_KINDS. */
static enum listing_kind kind_of(const struct parts *p, size_t i)
{
    const struct part *part = &p->list[i];
    if (part->is_repeated || part->is_code || !(part->opens || part->is_heading)) {
        return LISTING_KINDS;
    }
    if (part->is_separate || part->is_heading) {
        return part->is_heading ? LISTING_HEADINGS : part->is_row ? LISTING_ROWS : LISTING_ITEMS;
    }
    return !part->is_line && !part->announces && parts_has_stop(parts_text(p, i))
               ? LISTING_PARAGRAPHS
               : LISTING_KINDS;
}

/* Items are of one list if they lie in one block, count on, or stand under the same words. A
 * passage that begins within a list has those as its context. */
static bool goes_on(const struct found_list *list, const struct found_list *next)
{
    const struct list_item *last = &list->items[list->len - 1];
    const struct list_item *item = next->items;
    const struct passage *p = item->passage;
    if (list->kind != next->kind || !passages_share_document(last->passage, p) ||
        !slice_equal(list->section, next->section)) {
        return false;
    }
    if (slice_equal(list->above, next->above) || list->kind > LISTING_ROWS) {
        return slice_equal(list->above, next->above);
    }
    const bool is_cut = p->context.len > 0 && (item->part->above == PART_NONE ||
                                               p->parts.list[item->part->above].is_repeated);
    return (last->passage == p && last->part->group == item->part->group) ||
           (last->part->number > 0 && last->part->number + 1 == item->part->number) ||
           (is_cut &&
            memmem(p->context.data, p->context.len, list->above.data, list->above.len) != NULL);
}

/* `next` has one item. A passage may begin with the last item of the one before. */
static enum shoal_err add(struct found_list next, struct arena *arena, struct found_list *lists,
                          size_t *len)
{
    size_t at = *len;
    while (at > 0 && !goes_on(&lists[at - 1], &next)) {
        at--;
    }
    if (at == 0 && *len < LISTS_MAX) {
        lists[*len] = next;
        at = ++*len;
    } else if (at == 0 ||
               slice_equal(lists[at - 1].items[lists[at - 1].len - 1].text, next.items->text)) {
        return SHOAL_OK;
    }
    struct found_list *list = &lists[at - 1];
    if ((list->len & (list->len + 1)) == 0) {
        void *larger = arena_array(arena, 2 * list->len + 1, sizeof(*list->items));
        if (larger == NULL) {
            return SHOAL_ENOMEM;
        }
        list->items = memcpy(larger, list->items, list->len * sizeof(*list->items));
    }
    list->items[list->len++] = *next.items;
    return SHOAL_OK;
}

/* A passage takes in the short sections that follow its own, so their headings are its siblings. */
enum shoal_err listing_find(struct passages *all, struct arena *arena, struct found_list **out,
                            size_t *len)
{
    *out = arena_array(arena, LISTS_MAX, sizeof(**out));
    *len = 0;
    enum shoal_err rc = *out == NULL ? SHOAL_ENOMEM : SHOAL_OK;
    passages_sort_by_place(all);
    for (const struct passage *p = all->list; rc == SHOAL_OK && p < all->list + all->len; p++) {
        struct list_item item = { passage_heading(p, NULL), p, NULL };
        struct slice parent = p->section;
        if (item.text.len < p->section.len && p->parts.len > 0) {
            parent.len -= item.text.len + HEADING_PATH_SEPARATOR_LEN;
            rc = add((struct found_list){ LISTING_HEADINGS, parent, .items = &item }, arena, *out,
                     len);
        }
        for (size_t i = 0; rc == SHOAL_OK && i < p->parts.len; i++) {
            struct found_list next = { kind_of(&p->parts, i), .items = &item };
            item = (struct list_item){ parts_text(&p->parts, i), p, &p->parts.list[i] };
            next.section = next.kind == LISTING_HEADINGS ? parent : p->section;
            next.above = parts_text(&p->parts, item.part->above);
            rc = next.kind == LISTING_KINDS ? SHOAL_OK : add(next, arena, *out, len);
        }
    }
    return rc;
}

/* Does the word tell what is meant? Not "types" of "file types", nor "de" and "in". */
static bool tells(struct slice subject, const struct word *w)
{
    static const char *const general[] = { "type",    "types",   "kind",  "kinds", "sort",
                                           "sorts",   "arten",   "typen", "tipos", "method",
                                           "methods", "entries", "items" };
    const struct slice word = slice_make(subject.data + w->begin, w->end - w->begin);
    return w->content && word.len >= WORD_BYTES_MIN && !WORD_IS_AMONG(word, general);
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
