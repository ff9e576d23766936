#include "text/chunk/unit.h"

#include "base/scan.h"
#include "base/utf8.h"
#include "text/chunk/chunk.h"
#include "text/sentence.h"

#include <assert.h>
#include <string.h>

#define CONTEXT_WORDS_MAX(words_max) ((words_max) / 4)
#define TERMS_BYTES_MAX 160u /* of several with commas between them, before the last */
#define TERM_BYTES_MAX 80u   /* of an item, up to its colon */

void unit__init(struct unit_cutter *c, const struct document *document, uint32_t words_max)
{
    *c = (struct unit_cutter){ .document = document, .words_max = words_max, .group = BLOCK_NONE };
    buf_init(&c->units, SIZE_MAX / 2);
}

void unit__release(struct unit_cutter *c)
{
    buf_release(&c->units);
}

static struct slice part(const struct unit_cutter *c, size_t begin, size_t end)
{
    return slice_make(c->document->text.data + begin, end - begin);
}

/* --- measures ------------------------------------------------------------------------------- */

static bool is_blank(char c)
{
    return c == ' ' || c == '\n' || c == '\t';
}

/* Models cut a text in Chinese or Japanese into about as many tokens as it has characters, each of
 * three bytes; English has five bytes to a token. */
static size_t weight_of(struct utf8_step step)
{
    return step.kind == UTF8_CHAR && utf8_is_ideograph(step.code) ? 2 * step.len : step.len;
}

struct measure unit__measure(struct slice text)
{
    struct measure m = { .words = 0 };
    bool inside = false;
    for (size_t i = 0; i < text.len;) {
        bool blank = is_blank(text.data[i]);
        m.words += !blank && !inside;
        inside = !blank;
        if ((unsigned char)text.data[i] < 0x80) { /* most text needs no decoding */
            m.weight++;
            i++;
            continue;
        }
        struct utf8_step step = utf8_step(text.data + i, text.len - i);
        m.weight += weight_of(step);
        i += step.len;
    }
    return m;
}

struct measure unit__sum(struct measure a, struct measure b)
{
    return (struct measure){ .words = a.words + b.words, .weight = a.weight + b.weight };
}

uint32_t unit__words(struct measure m)
{
    size_t by_weight = (m.weight + CHUNK_WORD_BYTES - 1) / CHUNK_WORD_BYTES;
    return by_weight > m.words ? (uint32_t)by_weight : m.words;
}

/* --- context -------------------------------------------------------------------------------- */

/* Returns the innermost list, table or code among the block and those that it lies in. */
static uint32_t group_of(const struct document *d, uint32_t block)
{
    while (block != BLOCK_NONE && d->blocks[block].kind != BLOCK_LIST &&
           d->blocks[block].kind != BLOCK_TABLE && d->blocks[block].kind != BLOCK_CODE) {
        block = d->blocks[block].parent;
    }
    return block;
}

/* Counts the blanks before an item's marker or a line of code that begins here. */
static size_t indent_at(const struct unit_cutter *c, uint32_t block, size_t offset)
{
    const struct block *b = &c->document->blocks[block];
    const char *text = c->document->text.data;
    size_t begin = offset;
    while (begin > b->begin && (text[begin - 1] == ' ' || text[begin - 1] == '\t')) {
        begin--;
    }
    const bool is_kept = b->kind == BLOCK_CODE ? begin == b->begin || text[begin - 1] == '\n'
                                               : offset < b->body;
    return is_kept && offset - begin <= (size_t)CONTEXT_WORDS_MAX(c->words_max) * CHUNK_WORD_BYTES
               ? offset - begin
               : 0;
}

/* Puts the line before those that are there, if it fits. */
static void add_first(struct context *to, struct slice line, uint32_t words_max)
{
    struct measure size = unit__measure(line);
    size.weight += 2; /* the line ends behind it */
    uint32_t words = unit__words(size);
    if (line.len == 0 || to->len == CONTEXT_LINES_MAX ||
        to->words + words > CONTEXT_WORDS_MAX(words_max)) {
        return;
    }
    memmove(to->lines + 1, to->lines, to->len * sizeof(to->lines[0]));
    to->lines[0] = line;
    to->len++;
    to->words += words;
}

/* The captions of a table have its period and its unit. They are kept even if the sentence before
 * them does not fit. */
static void add_intro(struct unit_cutter *c, size_t begin, size_t end)
{
    const struct document *d = c->document;
    const size_t before = c->context.len;
    for (uint32_t i = document_block_at(d, begin);
         i < d->blocks_len && d->blocks[i].begin < end && c->context.len == before; i++) {
        begin = d->blocks[i].begin > begin ? d->blocks[i].begin : begin - indent_at(c, i, begin);
        if (end - begin <= (size_t)c->words_max * CHUNK_WORD_BYTES) {
            add_first(&c->context, part(c, begin, end), c->words_max);
        }
    }
}

/* What introduces the group, and those around it, in the same section. */
static const struct context *group_context(struct unit_cutter *c, const struct section *section,
                                           uint32_t group)
{
    const struct document *d = c->document;
    if (c->group == group && c->section == section) {
        return &c->context;
    }
    c->context = (struct context){ .len = 0 };
    c->group = group;
    c->section = section;
    c->introduction = part(c, 0, 0);
    for (uint32_t i = group; i != BLOCK_NONE && c->context.len + 1 < CONTEXT_LINES_MAX;
         i = group_of(d, d->blocks[i].parent)) {
        const struct slice intro = document_introduction(d, i);
        const size_t begin = (size_t)(intro.data - d->text.data);
        if (intro.len > 0 && begin >= section->begin) {
            add_intro(c, begin, begin + intro.len);
            c->introduction = i == group ? intro : c->introduction;
        }
    }
    return &c->context;
}

/* Adds the lines of `more` behind those that are there. */
static void add_last(struct context *to, const struct context *more)
{
    for (size_t i = 0; i < more->len && to->len < CONTEXT_LINES_MAX; i++) {
        to->lines[to->len++] = more->lines[i];
    }
    to->words += more->words;
}

/* "App: Mail" of the row, and "Note:" when the piece begins within that cell. */
static void add_row(struct unit_cutter *c, const struct unit *unit, struct context *to)
{
    const struct document *d = c->document;
    const struct block *b = &d->blocks[unit->block];
    const struct slice before = part(c, b->body, unit->begin);
    struct slice first = { NULL, 0 };
    struct context row = { .len = 0 };
    for (uint32_t i = b->first; i < b->first + b->len; i++) {
        const struct document_cell *cell = &d->cells[i];
        const struct slice label = slice_make(cell->label.data, cell->label.len + 1);
        if (text_holds(before, cell->text)) {
            first = first.len > 0
                        ? first
                        : slice_make(before.data,
                                     (size_t)(cell->text.data - before.data) + cell->text.len);
        } else if (first.len > 0 && label.len > 1 && text_holds(before, label) &&
                   line_ends_with_any(label, ":")) {
            add_first(&row, label, c->words_max);
        }
    }
    add_first(&row, first, c->words_max);
    add_last(to, &row);
}

/* Returns the beginning of a line up to its colon, if that is a term or several: "-a, --all:". */
static struct slice term_of(struct slice line)
{
    size_t name = 0;
    for (size_t i = 0; i + 1 < line.len && i + 1 - name < TERM_BYTES_MAX && line.data[i] != '\n';
         i++) {
        if (line.data[i] == ':' && line.data[i + 1] == ' ') {
            return slice_make(line.data, i + 1);
        }
        if (line.data[i] == ',' && i < TERMS_BYTES_MAX) {
            name = i;
        }
    }
    return slice_make(NULL, 0);
}

/* "- Berth:" when the unit lies further on in that item. */
static void add_term(struct unit_cutter *c, const struct unit *unit, struct context *to)
{
    const uint32_t item = document_enclosing(c->document, unit->block, BLOCK_ITEM);
    struct context term = { .len = 0 };
    if (item != BLOCK_NONE) {
        add_first(&term, term_of(part(c, c->document->blocks[item].begin, unit->begin)),
                  c->words_max);
        add_last(to, &term);
    }
}

struct context unit__context(struct unit_cutter *c, const struct section *section,
                             const struct unit *unit)
{
    const struct block *blocks = c->document->blocks;
    struct context context = *group_context(c, section, unit->group);
    if (blocks[unit->block].kind == BLOCK_ROW && blocks[unit->block].body < unit->begin) {
        add_row(c, unit, &context);
    } else if (unit->group != BLOCK_NONE && blocks[unit->group].kind == BLOCK_LIST) {
        add_term(c, unit, &context);
    }
    assert(context.words <= 2 * CONTEXT_WORDS_MAX(c->words_max)); /* half is left for what is new */
    return context;
}

/* --- units ---------------------------------------------------------------------------------- */

/* Where a piece may end, best first. */
struct piece_ends {
    size_t line; /* a line's, or a cell's */
    size_t mark; /* behind a comma of Chinese or Japanese */
    size_t word;
    size_t any;
};

static bool is_wide_comma(uint32_t code)
{
    return code == 0x3001 || code == 0xFF0C || code == 0xFF1B;
}

/* Where the longest piece within `words_max` ends: at a line's or cell's end when that leaves half
 * of it, else behind a word, else within one. */
static size_t piece_end(const struct unit_cutter *c, size_t begin, size_t end, uint32_t words_max)
{
    struct slice text = c->document->text;
    struct piece_ends ends = { begin, begin, begin, begin };
    struct measure size = { .words = 0 };
    struct utf8_step step = { .kind = UTF8_CHAR };
    bool inside = false;
    size_t at = begin;
    for (; at < end; at += step.len) {
        bool blank = is_blank(text.data[at]);
        step = utf8_step(text.data + at, end - at);
        size.words += !blank && !inside;
        size.weight += weight_of(step);
        if (blank && inside) {
            ends.word = at;
        }
        bool bar = text.data[at] == '|' && at > begin && text.data[at - 1] == ' ';
        ends.line = text.data[at] == '\n' || bar ? ends.word : ends.line;
        if (unit__words(size) > words_max) {
            break;
        }
        inside = !blank;
        ends.any = blank ? ends.any : at + step.len;
        ends.mark = is_wide_comma(step.code) ? ends.any : ends.mark;
    }
    if (at == end) {
        return end;
    }
    size_t half = begin + (ends.any - begin) / 2;
    if (ends.line > half || ends.mark > half) {
        return ends.line > half ? ends.line : ends.mark;
    }
    return ends.word > begin && !utf8_is_ideograph(step.code) ? ends.word : ends.any;
}

static void put_unit(struct unit_cutter *c, struct unit u)
{
    const struct unit *units = (const void *)c->units.data;
    size_t len = c->units.len / sizeof(*units);
    if (len > 0) {
        assert(units[len - 1].end <= u.begin);
        struct slice gap = part(c, units[len - 1].end, u.begin);
        u.gap = unit__measure(gap);
        u.opens = gap.len >= 2 && memmem(gap.data, gap.len, "\n\n", 2) != NULL;
        u.on_line = gap.len == 0 || memchr(gap.data, '\n', gap.len) == NULL;
    }
    buf_append(&c->units, &u, sizeof(u));
}

static void put_pieces(struct unit_cutter *c, struct unit whole, uint32_t words_max)
{
    size_t end = whole.end;
    whole.is_piece = true;
    while (whole.begin < end) {
        whole.end = piece_end(c, whole.begin, end, words_max);
        assert(whole.end > whole.begin && whole.end <= end);
        whole.size = unit__measure(part(c, whole.begin, whole.end));
        put_unit(c, whole);
        whole.indent = 0;
        whole.begin = whole.end;
        while (whole.begin < end && (is_blank(c->document->text.data[whole.begin]) ||
                                     (c->document->blocks[whole.block].kind == BLOCK_ROW &&
                                      c->document->text.data[whole.begin] == '|'))) {
            whole.begin++;
        }
    }
}

/* Marks the last units if they introduce the group that comes next. */
static void mark_leads(struct unit_cutter *c)
{
    struct unit *units = (void *)c->units.data;
    for (size_t i = c->units.len / sizeof(*units);
         i > 0 && text_holds(c->introduction, part(c, units[i - 1].begin, units[i - 1].end)); i--) {
        units[i - 1].leads = true;
    }
}

/* Puts a text of the block that `u` names, without the blanks around it. If it does not fit, that
 * is done in pieces, or not at all if it must stay whole. */
static bool put_text(struct unit_cutter *c, struct unit u, struct slice text, bool must_stay_whole)
{
    text = line_strip(text, " \t\n");
    if (text.len == 0 || line_has_only(text, "\r")) {
        return true;
    }
    const enum block_kind kind = c->document->blocks[u.block].kind;
    u.begin = (size_t)(text.data - c->document->text.data);
    u.end = u.begin + text.len;
    u.indent = indent_at(c, u.block, u.begin);
    const uint32_t words_max = c->words_max - c->context.words -
                               unit__words((struct measure){ .weight = u.indent });
    u.size = text.len <= (size_t)words_max * CHUNK_WORD_BYTES
                 ? unit__measure(text)
                 : (struct measure){ .weight = text.len };
    if (u.indent == 0 || kind == BLOCK_CODE) {
        mark_leads(c);
    }
    if (unit__words(u.size) <= words_max) {
        put_unit(c, u);
    } else if (must_stay_whole) {
        return false;
    } else {
        put_pieces(c, u, words_max - (kind == BLOCK_ROW ? CONTEXT_WORDS_MAX(c->words_max) : 0));
    }
    return true;
}

static void put_block(struct unit_cutter *c, const struct section *section, uint32_t block)
{
    const struct document *d = c->document;
    const struct block *b = &d->blocks[block];
    const struct slice text = part(c, b->begin > section->begin ? b->begin : section->begin,
                                   b->end < section->end ? b->end : section->end);
    const struct unit u = {
        .block = block,
        .group = group_of(d, b->kind == BLOCK_CAPTION ? d->blocks[b->parent].parent : block)
    };
    (void)group_context(c, section, u.group);
    if (b->kind == BLOCK_ROW) {
        (void)put_text(c, u, text, false);
    } else if (b->kind != BLOCK_CODE) {
        struct sentence_iter it = sentence_iter(text);
        for (struct sentence s; sentence_next(&it, &s);) {
            (void)put_text(c, u, slice_make(text.data + s.begin, s.end - s.begin), false);
        }
    } else if (!put_text(c, u, text, true)) {
        for (struct text_lines l = lines_of(text); lines_next(&l);) {
            (void)put_text(c, u, l.line, false);
        }
    }
}

void unit__cut(struct unit_cutter *c, const struct section *section)
{
    const struct document *d = c->document;
    uint32_t i = document_block_at(d, section->begin);
    i = d->blocks[i].kind == BLOCK_DEFINITION ? group_of(d, i) : i;
    buf_reset(&c->units);
    while (i < d->blocks_len && d->blocks[i].begin < section->end && c->units.failed == SHOAL_OK) {
        if (block_is_container(&d->blocks[i])) {
            i++;
        } else {
            put_block(c, section, i);
            i = document_skip(d, i);
        }
    }
}
