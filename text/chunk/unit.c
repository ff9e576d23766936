#include "text/chunk/unit.h"

#include "base/scan.h"
#include "text/chunk/chunk.h"
#include "text/sentence.h"
#include "text/utf8.h"

#include <assert.h>
#include <string.h>

#define NONE SIZE_MAX
#define CONTEXT_WORDS_MAX(words_max) ((words_max) / 4)
#define ITEM_BYTES_MAX 65536u /* of an item or row whose begin is looked for */
#define TERMS_BYTES_MAX 160u  /* of several with commas between them, before the last */
#define TERM_BYTES_MAX 80u    /* of an item, up to its colon */
#define INDENT_BYTES_MAX 32u

void unit__init(struct unit_cutter *c, const struct document *document, uint32_t words_max)
{
    *c = (struct unit_cutter){ .document = document, .words_max = words_max, .group = NONE };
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

/* The innermost group that the byte lies in. */
static size_t group_at(const struct document *d, size_t offset)
{
    size_t after = 0; /* the first group that begins behind the offset */
    for (size_t end = d->groups_len; after < end;) {
        size_t middle = after + (end - after) / 2;
        if (d->groups[middle].begin <= offset) {
            after = middle + 1;
        } else {
            end = middle;
        }
    }
    size_t at = after == 0 ? NONE : after - 1;
    while (at != NONE && d->groups[at].end <= offset) {
        at = d->groups[at].outer;
    }
    return at;
}

/* Counts the blanks before an item of a list that begins here; 0 if none does. */
static size_t item_indent(const struct document *d, size_t offset)
{
    size_t begin = offset;
    while (begin > 0 && offset - begin < INDENT_BYTES_MAX && d->text.data[begin - 1] == ' ') {
        begin--;
    }
    if (begin == offset || offset == d->text.len ||
        (begin > 0 && d->text.data[begin - 1] != '\n') || !sentence_block_begins(d->text, offset)) {
        return 0;
    }
    const size_t group = group_at(d, offset);
    return group != NONE && d->groups[group].kind == GROUP_LIST ? offset - begin : 0;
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
static void add_intro(struct unit_cutter *c, const struct group *group)
{
    const size_t indent = item_indent(c->document, group->intro_begin);
    struct slice intro = part(c, group->intro_begin - indent, group->intro_end);
    const size_t before = c->context.len;
    add_first(&c->context, intro, c->words_max);
    for (const char *gap; group->kind == GROUP_TABLE && c->context.len == before &&
                          (gap = memmem(intro.data, intro.len, "\n\n", 2)) != NULL;) {
        intro = slice_make(gap + 2, (size_t)(intro.data + intro.len - gap) - 2);
        add_first(&c->context, intro, c->words_max);
    }
}

/* What introduces the group, and those around it, in the same section. */
static const struct context *group_context(struct unit_cutter *c, const struct section *section,
                                           size_t group)
{
    const struct group *groups = c->document->groups;
    if (c->group == group && c->section == section) {
        return &c->context;
    }
    c->context = (struct context){ .len = 0 };
    c->group = group;
    c->section = section;
    for (size_t i = group; i != NONE && groups[i].intro_begin >= section->begin &&
                           c->context.len + 1 < CONTEXT_LINES_MAX;
         i = groups[i].outer) {
        add_intro(c, &groups[i]);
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
    size_t len = unit->begin - unit->row;
    size_t near = len < ITEM_BYTES_MAX ? len : ITEM_BYTES_MAX;
    struct slice head = part(c, unit->row, unit->row + near);
    struct slice cell = part(c, unit->begin - near, unit->begin);
    const char *bar = memmem(head.data, head.len, " | ", 3);
    if (bar == NULL) {
        return;
    }
    for (const char *p = memmem(cell.data, cell.len, " | ", 3); p != NULL;
         p = memmem(cell.data, cell.len, " | ", 3)) {
        cell = slice_make(p + 3, (size_t)(cell.data + cell.len - p) - 3);
    }
    const char *colon = memmem(cell.data, cell.len, ": ", 2);
    struct context row = { .len = 0 };
    if (colon != NULL) {
        add_first(&row, slice_make(cell.data, (size_t)(colon + 1 - cell.data)), c->words_max);
    }
    add_first(&row, slice_make(head.data, (size_t)(bar - head.data)), c->words_max);
    add_last(to, &row);
}

/* Returns where the first line of the unit's item begins, or NONE. Further lines of an item are
 * indented, and may have lists and code between them. */
static size_t find_item(const struct unit_cutter *c, const struct unit *unit, size_t group)
{
    const struct slice text = c->document->text;
    const size_t from = unit->begin > ITEM_BYTES_MAX ? unit->begin - ITEM_BYTES_MAX : 0;
    for (size_t end = unit->begin; end >= from && end >= c->document->groups[group].begin;) {
        const char *newline = memrchr(text.data + from, '\n', end - from);
        if (newline == NULL && from > 0) {
            break;
        }
        const size_t begin = newline == NULL ? 0 : (size_t)(newline - text.data) + 1;
        const size_t first = begin + line_indent(part(c, begin, end));
        if (first < text.len && sentence_block_begins(text, first) &&
            group_at(c->document, first) == group) {
            return first < unit->begin ? begin : NONE;
        }
        if (begin == 0) {
            break;
        }
        end = begin - 1;
    }
    return NONE;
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
static void add_term(struct unit_cutter *c, const struct unit *unit, size_t group,
                     struct context *to)
{
    const size_t item = find_item(c, unit, group);
    struct context term = { .len = 0 };
    if (item != NONE) {
        add_first(&term, term_of(part(c, item, unit->begin)), c->words_max);
        add_last(to, &term);
    }
}

struct context unit__context(struct unit_cutter *c, const struct section *section,
                             const struct unit *unit)
{
    struct context context = { .len = 0 };
    size_t group = group_at(c->document, unit->begin);
    if (group != NONE) {
        context = *group_context(c, section, group);
    }
    if (unit->row != NONE && unit->row < unit->begin) {
        add_row(c, unit, &context);
    } else if (group != NONE && c->document->groups[group].kind == GROUP_LIST) {
        add_term(c, unit, group, &context);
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
    u.size = unit__measure(part(c, u.begin, u.end));
    if (len > 0) {
        assert(units[len - 1].end <= u.begin);
        struct slice gap = part(c, units[len - 1].end, u.begin);
        u.gap = unit__measure(gap);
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
        put_unit(c, whole);
        whole.opens = false;
        whole.indent = 0;
        whole.begin = whole.end;
        while (whole.begin < end &&
               (is_blank(c->document->text.data[whole.begin]) ||
                (whole.row != NONE && c->document->text.data[whole.begin] == '|'))) {
            whole.begin++;
        }
    }
}

/* Marks the units that introduce the group whose first one comes next. */
static void mark_leads(struct unit_cutter *c, const struct group *group)
{
    struct unit *units = (void *)c->units.data;
    size_t i = c->units.len / sizeof(*units);
    while (i > 0 && units[i - 1].begin >= group->intro_begin &&
           group->intro_begin < group->intro_end) {
        units[--i].leads = true;
    }
}

/* A sentence, or the whole of a block of code, whose end is returned then. */
static size_t put_sentence(struct unit_cutter *c, const struct section *section, size_t begin,
                           size_t end, bool opens)
{
    struct unit u = { .begin = begin, .end = end, .row = NONE, .opens = opens };
    size_t at = group_at(c->document, begin);
    const struct group *group = at == NONE ? NULL : &c->document->groups[at];
    uint32_t words_max = c->words_max - (group == NULL ? 0 : group_context(c, section, at)->words);
    u.is_grouped = group != NULL;
    u.indent = item_indent(c->document, begin);
    words_max -= unit__words((struct measure){ .weight = u.indent });
    if (group != NULL && group->begin == begin) {
        mark_leads(c, group);
    }
    if (group != NULL && group->kind == GROUP_CODE && group->begin == begin &&
        group->end <= section->end && group->end - begin <= (size_t)words_max * CHUNK_WORD_BYTES &&
        unit__words(unit__measure(part(c, begin, group->end))) <= words_max) {
        u.end = group->end;
    }
    if (u.end - begin <= (size_t)words_max * CHUNK_WORD_BYTES &&
        unit__words(unit__measure(part(c, begin, u.end))) <= words_max) {
        put_unit(c, u);
        return u.end;
    }
    bool is_row = group != NULL && group->kind == GROUP_TABLE;
    u.row = is_row ? begin : NONE;
    put_pieces(c, u, is_row ? words_max - CONTEXT_WORDS_MAX(c->words_max) : words_max);
    return end;
}

void unit__cut(struct unit_cutter *c, const struct section *section)
{
    struct slice text = part(c, section->begin, section->end);
    struct sentence_iter it = sentence_iter(text);
    struct sentence s;
    size_t before = 0;
    buf_reset(&c->units);
    while (sentence_next(&it, &s) && c->units.failed == SHOAL_OK) {
        struct slice gap = slice_make(text.data + before, s.begin - before);
        bool opens = gap.len >= 2 && memmem(gap.data, gap.len, "\n\n", 2) != NULL;
        before = put_sentence(c, section, section->begin + s.begin, section->begin + s.end, opens) -
                 section->begin;
        it.at = before > it.at ? before : it.at;
    }
}
