/* Outline: makes sections of numbered clauses, in one pass over the blocks of any format.
 *
 * One paragraph does not show whether it is a clause or an item. So paragraphs whose numbers count
 * up are linked into runs, and a run is judged as a whole. Its members become headings of one
 * level, and end the guessed headings between them. Declared headings keep their levels. */
#include "base/mem.h"
#include "base/scan.h"
#include "text/block_look.h"
#include "text/clause.h"
#include "text/lines.h"
#include "text/parse/block_writer.h"

#include <stdlib.h>

#define RUNS_MAX 32        /* that are tried for each number */
#define LOOK_AHEAD 32      /* leads */
#define RIVALS_MAX 256     /* leads that are searched for a heading with the same number */
#define TITLED_BYTES 150   /* A clause whose title runs into its text has so many on average, */
#define UNTITLED_BYTES 300 /* and the first paragraph of one without a title has so many. */
#define LETTERED_BYTES 500 /* of a subsection with a letter, on average */
#define COMPARED_BYTES 32  /* of two titles, to tell whether one repeats the other */
#define UNTITLED_MIN 5     /* clauses of a run without titles */
#define NUMBERED_MIN 3     /* headings that are the sections of their document */
#define LONG_RUN_BYTES 2500

/* A heading, or a paragraph that begins with a number. Offsets are those of the text. */
struct lead {
    struct clause_number number;
    enum clause_form form;
    const struct block *block;
    uint32_t begin, end, rest;    /* of the heading, and where its text begins */
    uint32_t prose, headings;     /* before it: bytes without titles, and unnumbered headings */
    uint32_t rank, level;         /* of a heading: the reader's level, and ours; 0: none */
    struct lead *previous, *next; /* in its run */
    struct lead *outer;           /* the run that it lies in, and later the heading */
    bool is_declared, is_clause;
    bool is_alone;   /* Its title fills a line. */
    bool is_set_off; /* It is a heading, or a title above a text that is no part of an item. */
};

struct outline {
    struct document d;
    struct lead *leads, *end;
    uint32_t prose, headings, declared;
    uint32_t numbered; /* headings with a number of one part and no label */
    uint32_t weakest;  /* level of the guessed headings */
    bool declares_lists;
};

static struct lead read_lead(const struct outline *o, const struct block *b)
{
    const uint32_t from = b > o->d.blocks && b[-1].is_numbered ? b->begin : b->body;
    const struct slice text = line_trim(slice_make(o->d.text.data + from, b->end - from));
    const struct block *next = b + 1 < o->d.blocks + o->d.blocks_len ? b + 1 : b;
    struct lead e = { .block = b, .end = b->end, .prose = o->prose, .headings = o->headings };
    e.begin = text.len == 0 ? from : (uint32_t)(text.data - o->d.text.data), e.rest = e.end;
    e.rank = b->kind == BLOCK_HEADING ? b->number : 0;
    e.is_declared = e.rank > 0 && !b->is_guessed;
    const struct clause_number n = clause_number(text);
    const bool is_aside = e.rank == 0 && b->look == LOOK_LABEL; /* see heading_style.c */
    if (n.depth == 0 || is_aside || (n.label.len > 0 && block_marker(text, &(uint32_t){ 0 }) > 0)) {
        return e;
    }
    const struct slice words = line_from(text, n.rest);
    const struct clause_title t = clause_title(words);
    const bool is_bare = words.len == 0 && n.label.len > 0 && n.depth == 1;
    const bool is_marked = (n.has_stop || n.depth > 1) &&
                           (!text_lines_begins_lower(words) || words.data[0] == '(');
    e.form = e.rank > 0 || is_bare ? CLAUSE_TITLED : t.form;
    e.number = e.form != CLAUSE_UNTITLED || is_marked ? n : e.number;
    const struct slice below = block_text(&o->d, next);
    const bool is_title = next->kind == BLOCK_PARAGRAPH
                              ? clause_title(below).rest == below.len
                              : next->kind == BLOCK_HEADING &&
                                    (e.rank > 0 ? next->number <= e.rank : next->is_guessed);
    if (is_bare && is_title && !e.is_declared && next->parent == BLOCK_NONE &&
        clause_number(below).depth == 0) {
        e.number.rest = next->begin - e.begin; /* The title stands below its number. */
        e.end = e.rest = next->end;
        e.is_declared = next->kind == BLOCK_HEADING && !next->is_guessed;
        e.rank = e.rank > 0 && next->number > 0 ? next->number : e.rank;
    } else if (e.rank == 0) {
        e.rest = e.begin + n.rest + t.rest;
        e.end = e.rest == b->end ? e.rest : e.begin + (t.end > 0 ? n.rest + t.end : n.end);
    }
    const struct block *body = e.rest < b->end ? b : next;
    const bool is_above = t.is_alone && body->kind == BLOCK_PARAGRAPH;
    e.is_alone = e.rank > 0 || t.is_alone;
    e.is_set_off = e.rank > 0 || e.end > b->end || (is_above && body->parent == BLOCK_NONE);
    e.form = is_above && o->declared == 0 ? CLAUSE_TITLED : e.form;
    return e;
}

static bool is_within(const struct lead *e, const struct lead *outer)
{
    return clause_is_within(&e->number, &outer->number);
}

static int last_part(const struct lead *e)
{
    return e->number.parts[e->number.depth - 1];
}

/* Returns how well `e` follows `last` in a run; 0: not at all. One number may be missing. */
static int fit(const struct lead *last, const struct lead *e)
{
    const struct clause_number *a = &last->number, *b = &e->number;
    const int step = last_part(e) - last_part(last);
    const int unlike = abs((int)e->form + e->is_declared - (int)last->form - last->is_declared);
    const bool follows = clause_is_sibling(a, b) && (step == 1 || (step == 2 && unlike < 2));
    const bool is_aligned = e->begin - e->block->begin == last->begin - last->block->begin;
    const int alike = is_aligned + (a->has_stop == b->has_stop) +
                      ((e->rank > 0) == (last->rank > 0));
    return follows ? 8 - 2 * step - unlike + alike : 0;
}

/* Tells whether the paragraph `e` only happens to count on from the heading `last`, as a footnote
 * or an item may. Then a later heading has its number, or it is punctuated otherwise. */
static bool is_stray(const struct outline *o, const struct lead *last, const struct lead *e)
{
    if (last->rank == 0 || e->rank > 0) {
        return false;
    }
    for (const struct lead *next = e + 1; next < o->end && next < e + RIVALS_MAX; next++) {
        if (next->rank > 0 && clause_is_sibling(&next->number, &e->number) &&
            last_part(next) > last_part(last)) {
            return last_part(next) <= last_part(e);
        }
        if (next->rank == last->rank && clause_is_sibling(&next->number, &e->number)) {
            break; /* The numbering begins anew. */
        }
    }
    return e->number.label.len == 0 && e->number.has_stop != last->number.has_stop &&
           last->previous != NULL && last->previous->number.has_stop == last->number.has_stop;
}

/* Tells whether the next subclause shows that `e` does not end the clause `last`: it is still one
 * of that clause, or of a later lead with the number of `e`. */
static bool is_too_early(const struct outline *o, const struct lead *last, const struct lead *e)
{
    const struct lead *sub = e + 1;
    while (sub < o->end && sub < e + LOOK_AHEAD && sub->number.depth <= e->number.depth) {
        sub++;
    }
    return sub < o->end &&
           (is_within(sub, last) || (sub > e + 1 && is_within(sub, e) && is_within(sub, sub - 1)));
}

/* Runs nest: one that goes on ends those that have begun since its last member. */
static struct lead *link_lead(const struct outline *o, struct lead *e, struct lead *open)
{
    e->outer = open;
    for (int i = 0; open != NULL && i < RUNS_MAX; open = open->outer, i++) {
        const bool is_better = e->previous == NULL ? fit(open, e) > 0
                                                   : fit(open, e) > fit(e->previous, e) &&
                                                         !is_too_early(o, open, e);
        if (is_better && !is_stray(o, open, e)) {
            e->previous = open;
        }
    }
    if (e->previous != NULL) {
        e->previous->next = e;
        e->outer = e->previous->outer;
    }
    return e;
}

/* Returns the beginning of what stands behind the number in the lead's block. */
static struct slice words_of(const struct outline *o, const struct lead *e)
{
    const uint32_t begin = e->begin + e->number.rest;
    const uint32_t len = begin < e->block->end ? e->block->end - begin : 0;
    return slice_make(o->d.text.data + begin, len < COMPARED_BYTES ? len : COMPARED_BYTES);
}

static bool says_the_same(const struct outline *o, const struct lead *a, const struct lead *b)
{
    return words_of(o, a).len > 0 && slice_equal(words_of(o, a), words_of(o, b));
}

/* Tells whether a paragraph only repeats a heading near it, as a running header does. */
static bool is_echo(const struct outline *o, const struct lead *e)
{
    const struct lead *at = e - o->leads > LOOK_AHEAD ? e - LOOK_AHEAD : o->leads;
    for (; e->rank == 0 && at < o->end && at - e < LOOK_AHEAD; at++) {
        if (at->rank > 0 && clause_is_sibling(&at->number, &e->number) &&
            last_part(at) == last_part(e) && says_the_same(o, at, e)) {
            return true;
        }
    }
    return false;
}

/* An ordinary list has no numbers such as 3.1, and has short items or little of its document. */
static bool are_clauses(const struct outline *o, const struct lead *first)
{
    const struct lead *last = first;
    size_t len = 0, headings = 0, titled = 0, set_off = 0, alone = 0, filled = 0, own_bytes = 0;
    size_t over_tables = 0, repeats = 0;
    for (const struct lead *e = first; e != NULL; last = e, e = e->next, len++) {
        const struct lead *behind = e->next != NULL ? e->next : e + 1;
        const bool has_subclause = e + 1 < o->end && e[1].prose == e->prose && is_within(e + 1, e);
        headings += e->rank > 0;
        alone += e->is_alone;
        repeats += e != first && says_the_same(o, last, e);
        over_tables += e->block + 1 < o->d.blocks + o->d.blocks_len &&
                       e->block[1].kind == BLOCK_TABLE;
        set_off += e->is_set_off || has_subclause;
        titled += e->is_set_off || has_subclause || e->form == CLAUSE_TITLED;
        filled += (behind < o->end ? behind->prose : o->prose) > e->prose;
        own_bytes += e->number.has_stop ? e->block->end - e->begin : 0;
    }
    const struct clause_number *n = &first->number;
    const bool is_plain = headings == 0 && n->depth == 1 && n->label.len == 0 && !n->has_stop;
    if (is_plain &&
        (2 * repeats >= len || (2 * set_off < len && last->headings > first->headings))) {
        return false; /* Running footers count the pages, and footnotes count across sections. */
    }
    const bool has_titles = 2 * titled >= len && 2 * filled >= len;
    if (n->depth > 1) {
        return has_titles && (len > 1 || headings > 0 || n->depth > 2 ||
                              (first->outer != NULL && is_within(first, first->outer)));
    }
    /* Captions count up too, across the document's own sections or over the tables in them. */
    const bool has_outline = o->declared >= 2 || o->numbered >= headings + NUMBERED_MIN;
    const bool may_be_captions = last->headings - first->headings > 2 * len ||
                                 (has_outline && headings == 0 && 2 * over_tables > len);
    if (len == 1 || (n->label.len > 0 && may_be_captions)) {
        return false;
    }
    const size_t bytes = (last->begin - first->begin) * len / (len - 1);
    if (n->is_letter) { /* Letters also mark items, choices and initials. */
        return 2 * alone > len && 2 * filled > len && bytes >= len * LETTERED_BYTES;
    }
    const bool is_wide = 3 * bytes >= o->d.text.len || (bytes >= LONG_RUN_BYTES && !has_outline);
    /* The steps of a procedure have titles too, so a declared list needs longer items. */
    const bool is_list = o->declares_lists && first->block->parent != BLOCK_NONE;
    const size_t least = is_list ? UNTITLED_BYTES : TITLED_BYTES;
    return has_titles
               ? (is_wide || 2 * headings > len) && (2 * set_off >= len || bytes >= len * least)
               : is_wide && o->declared < 2 && len >= UNTITLED_MIN &&
                     own_bytes >= len * UNTITLED_BYTES;
}

/* Tells whether the open heading `top` goes on above `e`, which has no sibling that is open. */
static bool holds(const struct outline *o, const struct lead *top, const struct lead *e)
{
    const uint32_t rank = e->rank > 0 ? e->rank : o->weakest;
    const bool is_named = top->number.depth == 0 || top->number.label.len > 0;
    /* The last subclause lasts as long as its clause. */
    const bool is_inner = top->outer != NULL && is_within(top, top->outer) && e->number.depth == 1;
    const bool has_next = top->next != NULL || (is_inner && top->outer->next != NULL);
    const bool goes_on = top->is_clause && has_next && (!is_named || top->rank <= rank);
    const bool is_higher = top->rank > 0 && top->rank < rank && !(top->is_clause && e->is_clause);
    const bool is_title = is_named &&
                          (top->prose == e->prose || (top == o->leads && !top->is_clause));
    const bool is_lettered = e->number.is_letter && e->rank == 0 && !top->number.is_letter &&
                             top->number.depth > 0;
    return is_within(e, top) || is_higher || is_lettered ||
           (top->is_declared ? e->is_clause : goes_on || (e->is_clause && is_title));
}

static struct lead *set_level(const struct outline *o, struct lead *e, struct lead *top)
{
    e->level = e->is_declared ? e->rank : 0;
    for (const struct lead *up = top; up != NULL && e->is_clause; up = up->outer) {
        e->level = up == e->previous && !e->is_declared ? up->level : e->level;
    }
    while (top != NULL && (e->level > 0 ? top->level >= e->level
                                        : top->level == DOCUMENT_LEVELS || !holds(o, top, e))) {
        top = top->outer;
    }
    e->level = e->level > 0 ? e->level : top == NULL ? 1 : top->level + 1;
    e->outer = top;
    return e;
}

/* Returns whether a block has to change. */
static bool find_levels(struct outline *o)
{
    bool has_news = false;
    for (struct lead *e = o->leads, *open = NULL; e < o->end; e++) {
        e->number.depth = is_echo(o, e) ? 0 : e->number.depth;
        open = e->number.depth > 0 ? link_lead(o, e, open) : open;
    }
    for (struct lead *e = o->leads, *top = NULL; e < o->end; e++) {
        e->is_clause = e->previous != NULL ? e->previous->is_clause
                                           : e->number.depth > 0 && are_clauses(o, e);
        top = e->is_clause || e->rank > 0 ? set_level(o, e, top) : top;
        has_news |= (e->is_clause && !e->is_declared) || (e->rank > 0 && e->end > e->block->end);
    }
    return has_news;
}

/* Splits the heading off *b. Newlines take the place of the blanks and the bullet around it, so
 * that all offsets hold, and two marks correct the count of lines. */
static struct block split(struct block_writer *w, const struct lead *e, struct block *b)
{
    char *text = w->text.data;
    struct block heading = *b;
    const uint32_t title = e->begin + e->number.rest;
    const uint32_t between = e->number.depth > 0 && title < e->end ? e->number.rest - e->number.end
                                                                   : 0;
    const uint32_t gap = memchr(text + title - between, '\n', between) != NULL ? between : 0;
    heading.begin = heading.body = e->begin + gap - (gap > 0);
    if (gap > 0) {
        memmove(text + heading.begin, text + e->begin, e->number.end);
        text[title - 1] = ' ';
    }
    heading.kind = BLOCK_HEADING, heading.number = e->level, heading.end = e->end;
    heading.last_page = b->page, heading.last_line = b->line, heading.name.len = b->name.len = 0;
    b->line += b->line > 0 ? gap + (text[e->rest - 1] == '\n') : 0;
    struct place_mark marks[] = { { .begin = heading.begin }, { .begin = e->rest } };
    marks[0].place = marks[1].place = (struct place){ .page = b->page, .line = heading.line };
    marks[1].place.line = b->line;
    (void)buf_append(&w->marks, marks, b->line > 0 ? sizeof(marks) : 0);
    memset(text + b->begin, '\n', heading.begin - b->begin);
    memset(text + e->end, '\n', e->rest - e->end);
    b->begin = b->body = e->rest;
    return heading;
}

/* The lists and items that a clause lies in are left out. `map` gives the new index of a block. */
static void rewrite(const struct outline *o, struct block_writer *w, uint32_t *map)
{
    for (const struct lead *e = o->leads; e < o->end; e++) {
        for (uint32_t up = e->block->parent; e->level > 0 && up != BLOCK_NONE;
             up = o->d.blocks[up].parent) {
            map[up] = BLOCK_NONE;
        }
    }
    const struct lead *e = o->leads;
    for (uint32_t i = 0; i < o->d.blocks_len; i++) {
        struct block b = o->d.blocks[i];
        const bool is_its = e < o->end && e->block == &o->d.blocks[i];
        const bool is_split = is_its && e->level > 0;
        b.body = i > 0 && map[i - 1] == BLOCK_NONE && o->d.blocks[i - 1].is_numbered ? b.begin
                                                                                     : b.body;
        b.parent = b.parent == BLOCK_NONE ? b.parent : map[b.parent];
        map[i] = b.kind == BLOCK_ITEM && b.parent == BLOCK_NONE ? BLOCK_NONE : map[i];
        if (is_split) {
            const struct block heading = split(w, e, &b);
            (void)buf_append(&w->blocks, &heading, sizeof(heading));
            i += e->end > b.end;
        }
        if (map[i] != BLOCK_NONE && (!is_split || b.begin < b.end)) {
            map[i] = (uint32_t)(w->blocks.len / sizeof(b));
            (void)buf_append(&w->blocks, &b, sizeof(b));
        }
        e += is_its;
    }
}

static int compare_marks(const void *a, const void *b)
{
    const struct place_mark *x = a, *y = b;
    return (x->begin > y->begin) - (x->begin < y->begin);
}

enum shoal_err outline__find_clauses(struct block_writer *w)
{
    struct outline o = { .d = { .text = buf_slice(&w->text), .blocks = (void *)w->blocks.data } };
    struct buf leads, old = w->blocks;
    o.d.blocks_len = (uint32_t)(old.len / sizeof(struct block));
    o.declares_lists = w->declares_lists;
    buf_init(&leads, old.max);
    for (uint32_t i = 0; i < o.d.blocks_len; i++) {
        struct block *b = &o.d.blocks[i];
        const bool is_heading = b->kind == BLOCK_HEADING && b->parent == BLOCK_NONE;
        if (is_heading || b->kind == BLOCK_PARAGRAPH) {
            const struct lead e = read_lead(&o, b);
            const bool is_lead = is_heading || e.number.depth > 0;
            (void)buf_append(&leads, &e, is_lead ? sizeof(e) : 0);
            o.prose += !is_lead ? b->end - b->begin : e.rest < b->end ? b->end - e.rest : 0;
            o.headings += is_heading && e.number.depth == 0;
            o.declared += e.is_declared;
            o.numbered += is_heading && e.number.depth == 1 && e.number.label.len == 0;
            o.weakest = !e.is_declared && e.rank > o.weakest ? e.rank : o.weakest;
            i += e.end > b->end;
            b->is_guessed = o.d.blocks[i].is_guessed = false; /* That is not stored. */
        }
        o.prose += b->kind == BLOCK_CODE || b->kind == BLOCK_ROW ? b->end - b->begin : 0;
    }
    o.leads = (void *)leads.data;
    o.end = leads.len == 0 ? o.leads : o.leads + leads.len / sizeof(*o.leads);
    uint32_t *map = mem_calloc(o.d.blocks_len + 1, sizeof(*map));
    enum shoal_err rc = map == NULL ? SHOAL_ENOMEM : leads.failed;
    if (rc == SHOAL_OK && find_levels(&o)) {
        buf_init(&w->blocks, old.max);
        rewrite(&o, w, map);
        buf_release(&old);
        const size_t size = sizeof(struct place_mark);
        if (w->marks.len > 0) {
            qsort(w->marks.data, w->marks.len / size, size, compare_marks);
        }
        rc = w->blocks.failed != SHOAL_OK ? w->blocks.failed : w->marks.failed;
    }
    mem_free(map);
    buf_release(&leads);
    return rc;
}
