/* Heading styles: which of the headings that a reader has guessed are headings.
 *
 * One line does not show whether it is a heading, the title of a chart or a warning. So all blocks
 * of one style vote. The style is one of headings if most of them begin text and do not repeat.
 * The guesses of other styles become paragraphs, since a false heading labels all text behind it.
 */
#include "base/scan.h"
#include "text/clause.h"
#include "text/parse/block_writer.h"

#include <stdlib.h>

#define PROSE_BYTES 50
#define LOOK_AHEAD 5   /* blocks */
#define REPEATS_MIN 3  /* of one text */
#define RARE_MAX 2     /* blocks of a style that does not run through the document, */
#define GUESSES_MIN 12 /* if that has so many guesses */

struct styled_document {
    struct document d;
    struct styled_block *list, *end;
};

static bool is_guess(const struct block *b)
{
    return b->kind == BLOCK_HEADING && b->is_guessed;
}

/* Returns what follows the block, perhaps behind subheadings. */
static enum styled_sequel find_sequel(const struct styled_document *s, const struct styled_block *e)
{
    const struct block *own = &s->d.blocks[e->index];
    const struct clause_number n = clause_number(e->text);
    const bool is_label = n.label.len > 0 && n.depth > 0 && n.rest == e->text.len; /* "Part 3" */
    const struct styled_block *next = e + 1;
    enum styled_sequel found = SEQUEL_NONE;
    for (uint32_t i = e->index + 1; i < s->d.blocks_len && i <= e->index + LOOK_AHEAD; i++) {
        const struct block *b = &s->d.blocks[i];
        const struct slice text = block_text(&s->d, b);
        const uint32_t style = next < s->end && next->index == i ? next++->style : 0;
        if (b->kind == BLOCK_HEADING) {
            const bool is_peer = style == e->style && clause_number(text).depth <= n.depth;
            if (b->is_guessed && (b->number < own->number || is_peer) &&
                !(is_label && b == own + 1)) {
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

static int compare_texts(const void *a, const void *b)
{
    const struct styled_block *x = a, *y = b;
    if (x->style != y->style || x->text.len != y->text.len) {
        return (x->style != y->style ? x->style > y->style : x->text.len > y->text.len) ? 1 : -1;
    }
    const int order = memcmp(x->text.data, y->text.data, x->text.len);
    return order != 0 ? order : (x->index > y->index) - (x->index < y->index);
}

static int compare_places(const void *a, const void *b)
{
    const struct styled_block *x = a, *y = b;
    return (x->index > y->index) - (x->index < y->index);
}

static bool counts_on(struct clause_number a, struct clause_number b)
{
    return a.depth > 0 && a.depth == b.depth && slice_equal(a.label, b.label) &&
           memcmp(a.parts, b.parts, (a.depth - 1) * sizeof(*a.parts)) == 0 &&
           a.parts[a.depth - 1] + 1 == b.parts[a.depth - 1];
}

/* Consecutive numbers stand or fall together: if "3." stayed alone, it would label the text of
 * "4.". So all get the best sequel among them. */
static void join_series(struct styled_block *first, const struct styled_block *end)
{
    qsort(first, (size_t)(end - first), sizeof(*first), compare_places);
    while (first < end) {
        enum styled_sequel best = first->sequel;
        const struct styled_block *e = first + 1;
        for (; e < end && counts_on(clause_number(e[-1].text), clause_number(e->text)); e++) {
            best = e->sequel > best ? e->sequel : best;
        }
        while (first < e) {
            first++->sequel = best;
        }
    }
}

/* Judges the blocks [first, end) of one style, which are sorted by their texts. */
static void judge(struct document *d, struct styled_block *first, const struct styled_block *end,
                  size_t guesses)
{
    size_t votes = 0;
    uint32_t level = 0;
    for (struct styled_block *e = first, *same = first, *other = first; e < end; e++) {
        for (same = e == other ? e : same; other < end && slice_equal(other->text, e->text);) {
            other++;
        }
        const struct block *b = &d->blocks[e->index];
        const bool is_declared = b->kind == BLOCK_HEADING && !b->is_guessed;
        const bool repeats = other - same >= REPEATS_MIN;
        const struct block *before = &d->blocks[e[-(e > same)].index];
        /* A running header has one place on successive pages. */
        e->is_refused |= repeats && b->page - before->page - 1 < 2 && b->box.top == before->box.top;
        e->sequel = repeats ? SEQUEL_NONE : e->sequel;
        votes += is_declared || (is_guess(b) && e->sequel != SEQUEL_NONE && !e->is_refused);
        level = is_declared && b->number > level ? b->number : level;
    }
    join_series(first, end);
    const size_t len = (size_t)(end - first);
    const bool is_rare = len <= RARE_MAX && guesses >= GUESSES_MIN && level == 0;
    for (struct styled_block *e = first; e < end; e++) {
        e->is_refused |= e->sequel == SEQUEL_PROSE ? 3 * votes < len : 2 * votes < len || is_rare;
        e->level = level;
    }
}

/* A guess has the level of the declared headings of its style. Otherwise it lies in the last
 * declared one, unless it is larger. It never holds the next declared one. */
static void set_levels(const struct styled_document *s)
{
    const struct styled_block *last = NULL, *next = s->list;
    for (const struct styled_block *e = s->list; e < s->end; e++) {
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

void heading_styles__judge(struct block_writer *w)
{
    const size_t len = w->styles.len / sizeof(struct styled_block);
    if (len == 0) {
        return;
    }
    struct styled_document s = { { .text = buf_slice(&w->text), .blocks = (void *)w->blocks.data },
                                 .list = (void *)w->styles.data };
    s.d.blocks_len = (uint32_t)(w->blocks.len / sizeof(struct block));
    s.end = s.list + len;
    const struct block *title = NULL;
    size_t guesses = 0;
    for (struct styled_block *e = s.list; e < s.end; e++) {
        const struct block *b = &s.d.blocks[e->index];
        e->text = block_text(&s.d, b);
        e->sequel = find_sequel(&s, e);
        e->is_refused = is_in_list(&s.d, e->index);
        guesses += is_guess(b);
        if (b->kind == BLOCK_HEADING && (b->page == 1 || e->index == 0) &&
            (title == NULL || b->number < title->number)) {
            title = b;
        }
    }
    qsort(s.list, len, sizeof(*s.list), compare_texts);
    for (struct styled_block *first = s.list, *end; first < s.end; first = end) {
        for (end = first + 1; end < s.end && end->style == first->style;) {
            end++;
        }
        judge(&s.d, first, end, guesses);
    }
    qsort(s.list, len, sizeof(*s.list), compare_places);
    for (const struct styled_block *e = s.list; e < s.end; e++) {
        struct block *b = &s.d.blocks[e->index];
        if (e->is_refused && is_guess(b) && !(b == title && (b->number == 1 || e->index == 0))) {
            b->kind = BLOCK_PARAGRAPH, b->number = 0;
        }
    }
    set_levels(&s);
}
