/* Heading styles: which of the headings that a reader has guessed are headings.
 *
 * One line does not show whether it is a heading, the title of a chart or a warning. So a guess
 * needs evidence from the rest of the document: its style recurs, or it continues a numbering. All
 * blocks of one style also vote, and most of them must begin text and not repeat. A caption and a
 * line without a word never count. The other guesses become paragraphs, since a false heading
 * labels all text behind it. */
#include "base/mem.h"
#include "base/scan.h"
#include "base/scope.h"
#include "text/clause.h"
#include "text/parse/block_writer.h"

#include <stdlib.h>

#define BOLD_BYTES_MAX 100
#define PROSE_BYTES 50
#define LOOK_AHEAD 5      /* blocks */
#define LOOK_BACK 64      /* numbered headings */
#define REPEATS_MIN 3     /* of one text */
#define RARE_MAX 2        /* blocks of a style that does not run through the document, */
#define GUESSES_MIN 12    /* if that has so many guesses */
#define SHORT_PAGES_MAX 2 /* In a longer document, two lines of one page are no recurrence. */
#define FONTS_MAX 32      /* of headings */
#define PICTURE_HEIGHT (PAGE_BOX_UNITS / 10) /* of a gap between blocks */

enum sequel { SEQUEL_NONE, SEQUEL_OTHER, SEQUEL_PROSE };

/* A block with a style, and what is known about it. */
struct styled_line {
    uint32_t index, style;
    struct slice text;
    struct clause_number number;
    uint32_t level;     /* of the declared headings of its style */
    enum sequel sequel; /* what follows it */
    /* Its neighbours in a numbering hold only while the list is in the document's order. */
    struct styled_line *previous, *next;
    bool has_evidence;
    bool is_refused, is_caption;
};

struct styled_document {
    struct document d;
    struct styled_line *list, *end;
    size_t guesses;
};

bool heading_style_fits(struct slice text)
{
    return text.len > 0 && text.len <= BOLD_BYTES_MAX && !line_ends_with_any(text, ".,;:!?") &&
           memchr(text.data, '\n', text.len) == NULL;
}

static bool is_guess(const struct block *b)
{
    return b->kind == BLOCK_HEADING && b->is_guessed;
}

static struct block *block_of(const struct styled_document *s, const struct styled_line *e)
{
    return &s->d.blocks[e->index];
}

static bool has_label(const struct styled_line *e)
{
    return e->number.depth > 0 && e->number.label.len > 0;
}

/* Tells whether it is only a label and a number, as "Part 3" is. */
static bool is_bare(const struct styled_line *e)
{
    return has_label(e) && e->number.rest == e->text.len;
}

/* --- the neighbours of a block ---------------------------------------------------------------- */

/* Returns what follows the block, perhaps behind subheadings. */
static enum sequel find_sequel(const struct styled_document *s, const struct styled_line *e)
{
    const struct block *own = block_of(s, e);
    const struct styled_line *next = e + 1;
    enum sequel found = SEQUEL_NONE;
    for (uint32_t i = e->index + 1; i < s->d.blocks_len && i <= e->index + LOOK_AHEAD; i++) {
        const struct block *b = &s->d.blocks[i];
        const struct slice text = block_text(&s->d, b);
        const uint32_t style = next < s->end && next->index == i ? next++->style : 0;
        if (b->kind == BLOCK_HEADING) {
            const bool is_peer = style == e->style && clause_number(text).depth <= e->number.depth;
            if ((!b->is_guessed || b->number < own->number || is_peer) &&
                !(is_bare(e) && b == own + 1)) {
                return found;
            }
        } else if (b->kind == BLOCK_TABLE || b->kind == BLOCK_CODE) {
            return SEQUEL_OTHER;
        } else if (b->kind == BLOCK_PARAGRAPH && text.len >= PROSE_BYTES) {
            return style == STYLE_SMALL ? found : SEQUEL_PROSE;
        } else if (b->kind != BLOCK_PARAGRAPH || (style == 0 && line_ends_with_any(text, ".:"))) {
            found = SEQUEL_OTHER;
        }
    }
    return found;
}

/* Returns the letter of a marker such as "(b)" or "b)", or 0. */
static int item_letter(const struct document *d, uint32_t index)
{
    const struct block *b = &d->blocks[index];
    const char *text = d->text.data + b->body;
    const size_t at = b->body < b->end && text[0] == '(';
    return b->end - b->body > at + 2 && text[at + 1] == ')' ? text[at] : 0;
}

/* Tells whether it counts on from the item before it, or the item behind it from it. */
static bool is_in_list(const struct document *d, uint32_t index)
{
    const int own = item_letter(d, index);
    const uint32_t next = index + 3; /* behind a list and its item */
    return own > '9' && ((index > 0 && d->blocks[index - 1].parent != BLOCK_NONE &&
                          item_letter(d, index - 1) == own - 1) ||
                         (next < d->blocks_len && d->blocks[next].parent != BLOCK_NONE &&
                          item_letter(d, next) == own + 1));
}

/* Tells whether the block before or behind a candidate is part of a table, a listing or a figure.
 * A picture leaves only a gap. */
static bool touches_display(const struct styled_document *s, const struct styled_line *e, int step)
{
    if (step < 0 ? e->index == 0 : e->index + 1 == s->d.blocks_len) {
        return false;
    }
    const struct block *own = block_of(s, e), *b = own + step;
    const struct slice text = block_text(&s->d, b);
    const bool is_small = (step < 0 ? e > s->list : e + 1 < s->end) && block_of(s, e + step) == b &&
                          e[step].style == STYLE_SMALL;
    const bool is_label = b->kind == BLOCK_PARAGRAPH && b->parent == BLOCK_NONE &&
                          text.len < PROSE_BYTES && !line_ends_with_any(text, ".:");
    const int gap = step < 0 ? own->box.top - b->box.bottom : b->box.top - own->box.bottom;
    return b->kind == BLOCK_TABLE || b->kind == BLOCK_ROW || b->kind == BLOCK_CODE ||
           (b->page == own->page &&
            (is_small || is_label || (b->kind == BLOCK_PARAGRAPH && gap > PICTURE_HEIGHT)));
}

/* --- numberings ------------------------------------------------------------------------------- */

static int last_part(const struct clause_number *n)
{
    return n->parts[n->depth - 1];
}

/* One number may be missing. */
static bool counts_on(const struct clause_number *a, const struct clause_number *b)
{
    return clause_is_sibling(a, b) && last_part(b) > last_part(a) &&
           last_part(b) <= last_part(a) + 2;
}

/* Links the headings whose numbers count on, in any font of one size. A section and its first
 * subsection are evidence for each other too. */
static void link_numbers(const struct styled_document *s)
{
    struct styled_line *recent[LOOK_BACK];
    size_t len = 0;
    for (struct styled_line *e = s->list; e < s->end; e++) {
        if (e->number.depth == 0 || e->is_refused || block_of(s, e)->kind != BLOCK_HEADING) {
            continue;
        }
        for (size_t i = 1; i <= len && i <= LOOK_BACK && e->previous == NULL; i++) {
            struct styled_line *last = recent[(len - i) % LOOK_BACK];
            if (last->next == NULL && STYLE_SIZE(last->style) == STYLE_SIZE(e->style) &&
                counts_on(&last->number, &e->number)) {
                e->previous = last, last->next = e;
                e->has_evidence = last->has_evidence = true;
            } else if (i == 1 && !has_label(e) && clause_is_within(&e->number, &last->number)) {
                e->has_evidence = last->has_evidence = true;
            }
        }
        recent[len++ % LOOK_BACK] = e;
    }
}

/* Tells whether a section that `e` would lie in ends before the next of its series. */
static bool is_crossed(const struct styled_document *s, const struct styled_line *e)
{
    const struct styled_line *end = e->next != NULL ? e->next : s->end;
    for (const struct styled_line *at = e + 1; at < end && at < e + LOOK_BACK; at++) {
        const struct block *b = block_of(s, at);
        const bool goes_on = at->previous != NULL && at->previous < e;
        if (b->kind == BLOCK_HEADING && !at->is_refused && !has_label(at) &&
            (goes_on || !b->is_guessed || b->number < block_of(s, e)->number)) {
            return true;
        }
    }
    return false;
}

/* "Chart 2" and "Chapter 2" have the same form. But captions stand at what they name, and count on
 * across the document's sections. Each series is judged as a whole. */
static void refuse_captions(const struct styled_document *s)
{
    for (struct styled_line *first = s->list; first < s->end; first++) {
        if (!has_label(first) || first->previous != NULL ||
            block_of(s, first)->kind != BLOCK_HEADING) {
            continue;
        }
        size_t len = 0, before = 0, behind = 0;
        bool crosses = false;
        for (const struct styled_line *e = first; e != NULL; e = e->next, len++) {
            before += touches_display(s, e, -1);
            behind += touches_display(s, e, 1);
            crosses = crosses || ((e->next != NULL || e == first) && is_crossed(s, e));
        }
        const bool are_captions = crosses && 3 * (before > behind ? before : behind) >= 2 * len;
        for (struct styled_line *e = first; e != NULL && are_captions; e = e->next) {
            e->is_refused = e->is_caption = true;
        }
    }
}

/* --- styles ----------------------------------------------------------------------------------- */

static int compare_texts(const void *a, const void *b)
{
    const struct styled_line *x = a, *y = b;
    if (x->style != y->style || x->text.len != y->text.len) {
        return (x->style != y->style ? x->style > y->style : x->text.len > y->text.len) ? 1 : -1;
    }
    const int order = memcmp(x->text.data, y->text.data, x->text.len);
    return order != 0 ? order : (x->index > y->index) - (x->index < y->index);
}

static int compare_places(const void *a, const void *b)
{
    const struct styled_line *x = a, *y = b;
    return (x->index > y->index) - (x->index < y->index);
}

/* Consecutive numbers stand or fall together: if "3." stayed alone, it would label the text of
 * "4.". So all get the best sequel among them. */
static void join_series(struct styled_line *first, const struct styled_line *end)
{
    qsort(first, (size_t)(end - first), sizeof(*first), compare_places);
    while (first < end) {
        enum sequel best = first->sequel;
        const struct styled_line *e = first + 1;
        for (; e < end && counts_on(&e[-1].number, &e->number); e++) {
            best = e->sequel > best ? e->sequel : best;
        }
        while (first < e) {
            first++->sequel = best;
        }
    }
}

/* Lets the blocks [first, end) of one style vote. They are sorted by their texts. */
static void vote(const struct styled_document *s, struct styled_line *first,
                 const struct styled_line *end)
{
    size_t votes = 0;
    uint32_t level = 0;
    for (struct styled_line *e = first, *same = first, *other = first; e < end; e++) {
        for (same = e == other ? e : same; other < end && slice_equal(other->text, e->text);) {
            other++;
        }
        const struct block *b = block_of(s, e);
        const bool is_declared = b->kind == BLOCK_HEADING && !b->is_guessed;
        const bool repeats = other - same >= REPEATS_MIN;
        const struct block *before = block_of(s, e - (e > same));
        /* A running header has one place on successive pages. */
        e->is_refused |= repeats && b->page - before->page - 1 < 2 && b->box.top == before->box.top;
        e->sequel = repeats ? SEQUEL_NONE : e->sequel;
        votes += is_declared || (is_guess(b) && e->sequel != SEQUEL_NONE && !e->is_refused);
        level = is_declared && b->number > level ? b->number : level;
    }
    join_series(first, end);
    const size_t len = (size_t)(end - first);
    const bool is_rare = len <= RARE_MAX && s->guesses >= GUESSES_MIN && level == 0;
    for (struct styled_line *e = first; e < end; e++) {
        e->is_refused |= e->sequel == SEQUEL_PROSE
                             ? 3 * votes < len
                             : 2 * votes < len || (is_rare && !e->has_evidence);
        e->level = level;
    }
}

/* Tells whether several of the blocks [first, end) have passed the vote and begin text, or one of
 * them is declared. */
static bool recurs(const struct styled_document *s, const struct styled_line *first,
                   const struct styled_line *end)
{
    const bool is_short = s->d.blocks[s->d.blocks_len - 1].last_page <= SHORT_PAGES_MAX;
    const struct block *last = NULL;
    size_t begin_prose = 0;
    for (const struct styled_line *e = first; e < end; e++) {
        const struct block *b = block_of(s, e);
        if (e->level > 0) {
            return true;
        }
        if (is_guess(b) && !e->is_refused && e->sequel != SEQUEL_NONE) {
            begin_prose += e->sequel == SEQUEL_PROSE;
            if (last != NULL && (is_short || b->page != last->page || begin_prose > RARE_MAX)) {
                return true;
            }
            last = b;
        }
    }
    return false;
}

/* Returns the end of the blocks from `first` on that have its style, apart from `ignored`. */
static struct styled_line *end_of_style(const struct styled_document *s, struct styled_line *first,
                                        uint32_t ignored)
{
    struct styled_line *end = first + 1;
    while (end < s->end && (end->style | ignored) == (first->style | ignored)) {
        end++;
    }
    return end;
}

/* Capitals vote apart, since they may be a style of their own. But a heading such as "NASA" is in
 * capitals by chance, so they recur with the rest of their font. */
static void judge_styles(const struct styled_document *s)
{
    const size_t len = (size_t)(s->end - s->list);
    qsort(s->list, len, sizeof(*s->list), compare_texts);
    for (struct styled_line *first = s->list, *end; first < s->end; first = end) {
        end = end_of_style(s, first, 0);
        vote(s, first, end);
    }
    for (struct styled_line *e = s->list; e < s->end;) {
        const struct styled_line *end = end_of_style(s, e, STYLE_CAPITALS);
        for (const bool is_recurring = recurs(s, e, end); e < end; e++) {
            e->has_evidence |= is_recurring;
        }
    }
    qsort(s->list, len, sizeof(*s->list), compare_places);
}

/* Tells whether one of the styles differs from `style` only in its size and its capitals. */
static bool has_font(const uint32_t *styles, size_t len, uint32_t style)
{
    for (size_t i = 0; i < len; i++) {
        if (((styles[i] ^ style) & STYLE(0, UINT32_MAX)) == 0) {
            return true;
        }
    }
    return false;
}

/* The highest level may occur only once, as an appendix does, or be shrunk to fit. Such a heading
 * opens a page. It has a font of the other headings, or is larger than all of them. */
static void accept_openers(const struct styled_document *s)
{
    uint32_t fonts[FONTS_MAX], size_max = 0;
    size_t len = 0;
    for (const struct styled_line *e = s->list; e < s->end; e++) {
        if (block_of(s, e)->kind != BLOCK_HEADING || !e->has_evidence || e->is_refused) {
            continue;
        }
        size_max = STYLE_SIZE(e->style) > size_max ? STYLE_SIZE(e->style) : size_max;
        if (len < FONTS_MAX && !has_font(fonts, len, e->style)) {
            fonts[len++] = e->style;
        }
    }
    for (struct styled_line *e = s->list; e < s->end; e++) {
        const struct block *b = block_of(s, e);
        const bool is_largest = len > 0 && STYLE_SIZE(e->style) > size_max &&
                                e->sequel == SEQUEL_PROSE;
        e->has_evidence |= e->index > 0 && b[-1].last_page < b->page &&
                           (is_largest || has_font(fonts, len, e->style));
    }
}

/* --- all -------------------------------------------------------------------------------------- */

/* A guess has the level of the declared headings of its style. Otherwise it lies in the last
 * declared one, unless it is larger. It never holds the next declared one. */
static void set_levels(const struct styled_document *s)
{
    const struct styled_line *last = NULL, *next = s->list;
    for (const struct styled_line *e = s->list; e < s->end; e++) {
        struct block *b = &s->d.blocks[e->index];
        if (!is_guess(b)) {
            last = b->kind == BLOCK_HEADING ? e : last;
            continue;
        }
        while (next < s->end && (next < e || s->d.blocks[next->index].kind != BLOCK_HEADING ||
                                 s->d.blocks[next->index].is_guessed)) {
            next++;
        }
        last = last != NULL && STYLE_SIZE(e->style) > STYLE_SIZE(last->style) ? NULL : last;
        const uint32_t inner = last == NULL ? 0 : s->d.blocks[last->index].number + 1;
        const uint32_t least = next < s->end ? s->d.blocks[next->index].number : 0;
        const uint32_t level = e->level > 0 ? e->level : inner > b->number ? inner : b->number;
        b->number = level < least ? least : level < DOCUMENT_LEVELS ? level : DOCUMENT_LEVELS;
    }
}

/* Returns the largest heading of the first page, or NULL. A title occurs only once. */
static const struct block *find_title(const struct styled_document *s)
{
    const struct block *title = NULL;
    for (const struct styled_line *e = s->list; e < s->end; e++) {
        const struct block *b = block_of(s, e);
        const bool is_first = e->index == 0 || (b->page > 0 && b->page == s->d.blocks->page);
        if (is_first && b->kind == BLOCK_HEADING && clause_has_word(e->text) &&
            (title == NULL || b->number < title->number)) {
            title = b;
        }
    }
    return title;
}

/* Tells whether the heading stands over a table and would label no prose. As a paragraph it would
 * let that table pass for the rest of the one before. */
static bool heads_only_table(const struct styled_document *s, const struct block *own)
{
    const struct block *b = own + 1, *end = s->d.blocks + s->d.blocks_len;
    if (b == end || b->kind != BLOCK_TABLE) {
        return false;
    }
    for (; b < end && b->kind != BLOCK_HEADING; b++) {
        if (b->kind == BLOCK_PARAGRAPH && b->end - b->begin >= PROSE_BYTES) {
            return false;
        }
    }
    return b == end || b->number <= own->number;
}

/* What stays depends on the headings below, so the list is walked backwards. A bare number has the
 * evidence of the next one. */
static void demote_refused(const struct styled_document *s)
{
    const struct block *title = find_title(s);
    for (const struct styled_line *e = s->end; e > s->list;) {
        struct block *b = block_of(s, --e);
        const bool numbers_next = is_bare(e) && e->index + 1 < s->d.blocks_len &&
                                  b[1].kind == BLOCK_HEADING;
        const bool stays = b == title ? !e->is_refused || b->number == 1 || e->index == 0
                                      : !e->is_refused && (e->has_evidence || numbers_next ||
                                                           (is_guess(b) && heads_only_table(s, b)));
        if (is_guess(b) && !stays) {
            b->kind = BLOCK_PARAGRAPH, b->number = 0, b->is_guessed = false;
        }
        /* The small type of a footnote or a footer begins with a number that has no full stop. */
        const bool is_note = e->style == STYLE_SMALL && e->number.depth == 1 && !has_label(e) &&
                             !e->number.has_stop;
        if (b->kind == BLOCK_PARAGRAPH && (e->is_caption || is_note)) {
            b->look = LOOK_LABEL; /* So outline.c makes no clause of it. */
        }
    }
}

enum shoal_err heading_styles__judge(struct block_writer *w)
{
    const struct styled_block *styled = (const void *)w->styles.data;
    const size_t len = w->styles.len / sizeof(*styled);
    if (len == 0) {
        return SHOAL_OK;
    }
    SCOPED(mem_free) struct styled_line *list = mem_calloc(len, sizeof(*list));
    TRY_ALLOC(list);
    struct styled_document s = { { .text = buf_slice(&w->text), .blocks = (void *)w->blocks.data },
                                 .list = list,
                                 .end = list + len };
    s.d.blocks_len = (uint32_t)(w->blocks.len / sizeof(struct block));
    for (size_t i = 0; i < len; i++) {
        const struct block *b = &s.d.blocks[styled[i].index];
        list[i].index = styled[i].index, list[i].style = styled[i].style;
        list[i].text = block_text(&s.d, b);
        list[i].number = clause_number(list[i].text);
        s.guesses += is_guess(b);
    }
    for (struct styled_line *e = s.list; e < s.end; e++) {
        e->sequel = find_sequel(&s, e);
        e->is_refused = is_guess(block_of(&s, e)) &&
                        (is_in_list(&s.d, e->index) || !clause_has_word(e->text));
    }
    link_numbers(&s);
    refuse_captions(&s);
    judge_styles(&s);
    accept_openers(&s);
    demote_refused(&s);
    set_levels(&s);
    return SHOAL_OK;
}
