#include "text/parts.h"

#include "base/scan.h"
#include "text/code_block.h"
#include "text/sentence.h"

#include <string.h>

/* A heading is a line; a longer one is a paragraph. */
#define HEADING_BYTES_MAX 120

/* "a:" and its full-width form. */
static bool ends_with_colon(struct slice text)
{
    return line_ends_with_any(text, ":") ||
           (text.len >= 3 && memcmp(text.data + text.len - 3, "\xef\xbc\x9a", 3) == 0);
}

bool parts_is_row(struct slice text)
{
    const bool is_item = line_begins(text, "- ") && !line_begins(text, "- | ");
    return !is_item && memmem(text.data, text.len, " | ", 3) != NULL;
}

/* A chunk that begins within a listing has the listing's introduction as its first line, without an
 * empty one behind it. Returns where such a listing begins, or 0. */
static size_t find_continued_listing(struct slice text)
{
    const size_t end = text.len == 0 ? 0 : line_end(text, 0);
    if (end == text.len || !line_ends_with_any(slice_make(text.data, end), ".:") ||
        code_block_likeness(slice_make(text.data, end)) != CODE_UNLIKELY) {
        return 0;
    }
    const char *gap = memmem(text.data + end, text.len - end, "\n\n", 2);
    const size_t len = (gap == NULL ? text.len : (size_t)(gap - text.data)) - end;
    return len > 0 && code_block_likeness(slice_make(text.data + end + 1, len - 1)) == CODE_CERTAIN
               ? end + 1
               : 0;
}

static size_t count_sentences(struct slice text, size_t max)
{
    struct sentence s;
    size_t len = 0;
    for (struct sentence_iter it = sentence_iter(text); len < max && sentence_next(&it, &s);) {
        len++;
    }
    return len;
}

/* The answer in a FAQ may follow its question without an empty line. `gap` stands behind the last
 * part. */
static bool begins_block(const struct parts *p, struct slice gap)
{
    const struct part *last = &p->list[p->len - 1];
    const bool is_first = p->len == 1 || last[-1].block != last->block;
    const bool is_answer = parts_asks(parts_text(p, p->len - 1)) && !last->is_separate &&
                           (is_first || memchr(gap.data, '\n', gap.len) != NULL);
    return is_answer || memmem(gap.data, gap.len, "\n\n", 2) != NULL;
}

/* Adds the sentences of a piece that stands at `offset` of the text, and begins a block. */
static void add_parts(struct parts *p, struct slice piece, size_t offset, size_t max)
{
    size_t block = p->len == 0 ? 0 : p->list[p->len - 1].block + 1;
    size_t before = 0;
    struct sentence s;
    for (struct sentence_iter it = sentence_iter(piece); p->len < max && sentence_next(&it, &s);) {
        block += before > 0 && begins_block(p, slice_make(piece.data + before, s.begin - before));
        p->list[p->len++] = (struct part){
            .begin = offset + s.begin,
            .end = offset + s.end,
            .block = block,
            .above = PART_NONE,
            .is_separate = sentence_block_begins(piece, s.begin) ||
                           parts_is_row(slice_make(piece.data + s.begin, s.end - s.begin)),
        };
        before = s.end;
    }
}

static enum shoal_err list_parts(struct slice text, size_t max, struct arena *arena,
                                 struct parts *out)
{
    const struct slice first = slice_make(text.data, find_continued_listing(text));
    const struct slice rest = line_from(text, first.len);
    const size_t len = count_sentences(first, max) + count_sentences(rest, max);
    *out = (struct parts){ .text = text, .list = arena_array(arena, len, sizeof(*out->list)) };
    if (out->list == NULL) {
        return SHOAL_ENOMEM;
    }
    add_parts(out, first, 0, max);
    add_parts(out, rest, first.len, max);
    return SHOAL_OK;
}

/* A line of its own that does not end as sentences do. A question may head its answer. */
static bool looks_like_heading(const struct parts *p, size_t i)
{
    const struct part *part = &p->list[i];
    const struct slice text = parts_text(p, i);
    const bool alone = (i == 0 || p->list[i - 1].block != part->block) &&
                       (i + 1 == p->len || p->list[i + 1].block != part->block);
    return alone && !part->is_separate && !part->is_code && text.len <= HEADING_BYTES_MAX &&
           memchr(text.data, '\n', text.len) == NULL && !line_ends_with_any(text, ".!;,:") &&
           (unsigned char)text.data[text.len - 1] < 0x80;
}

/* "a?" and its full-width form. */
bool parts_asks(struct slice text)
{
    return line_ends_with_any(text, "?") ||
           (text.len >= 3 && memcmp(text.data + text.len - 3, "\xef\xbc\x9f", 3) == 0);
}

/* A question heads its answer, however long it is. So does a sentence that leads up to it, but not
 * a whole paragraph. */
static bool asks(const struct parts *p, size_t i)
{
    const size_t last = parts_block_end(p, i) - 1;
    const bool leads_up = i + 1 == last && (i == 0 || p->list[i - 1].block != p->list[i].block);
    return !p->list[i].is_separate && !p->list[i].is_code && parts_asks(parts_text(p, last)) &&
           (leads_up || parts_asks(parts_text(p, i)));
}

size_t parts_block_end(const struct parts *p, size_t i)
{
    assert(i < p->len);
    const size_t block = p->list[i].block;
    while (i < p->len && p->list[i].block == block) {
        i++;
    }
    return i;
}

/* From the end, since a line is the heading of text, and not of another such line. */
static void mark_headings(struct parts *p)
{
    for (size_t i = p->len; i-- > 0;) {
        const bool is_last = parts_block_end(p, i) == p->len;
        const bool is_introduced = i > 0 && p->list[i - 1].introduces;
        const bool is_question = !is_last && asks(p, i);
        p->list[i].is_line = !is_introduced && (is_question || looks_like_heading(p, i));
        p->list[i].is_heading = !is_last && p->list[i].is_line &&
                                (is_question || !p->list[i + 1].is_line);
    }
}

bool parts_announces(const struct parts *p, size_t i)
{
    return i + 1 < p->len && parts_block_end(p, i) == i + 1 && ends_with_colon(parts_text(p, i));
}

size_t parts_indent(const struct parts *p, size_t i)
{
    size_t begin = p->list[i].begin;
    while (begin > 0 && (p->text.data[begin - 1] == ' ' || p->text.data[begin - 1] == '\t')) {
        begin--;
    }
    return begin == 0 || p->text.data[begin - 1] == '\n' ? p->list[i].begin - begin : 0;
}

/* Judges the block that begins with part i, or returns CODE_UNLIKELY behind the last part. */
static enum code_likeness judge_block(const struct parts *p, size_t i)
{
    if (i == p->len) {
        return CODE_UNLIKELY;
    }
    const size_t begin = p->list[i].begin - parts_indent(p, i);
    const size_t end = p->list[parts_block_end(p, i) - 1].end;
    return code_block_likeness(slice_make(p->text.data + begin, end - begin));
}

/* What only may be code is so by its neighbours. A single line between code and prose is more often
 * the next heading. */
static bool is_listing(const struct parts *p, size_t i, enum code_likeness own,
                       enum code_likeness next)
{
    const size_t end = parts_block_end(p, i);
    const bool follows_code = i > 0 && p->list[i - 1].is_code;
    const bool is_announced = i > 0 && parts_announces(p, i - 1);
    const bool has_lines = memchr(parts_text(p, i).data, '\n', parts_bytes(p, i, end - 1)) != NULL;
    switch (own) {
    case CODE_CERTAIN: return true;
    case CODE_LIKELY:
        return is_announced || (follows_code && (end == p->len || next >= CODE_LIKELY));
    case CODE_POSSIBLE:
        return (is_announced && next == CODE_CERTAIN && (has_lines || !parts_announces(p, i))) ||
               (follows_code && has_lines);
    default: return false;
    }
}

static void mark_code(struct parts *p)
{
    enum code_likeness next = judge_block(p, 0);
    /* A listing that is indented further than the prose before it goes on as long as it is. */
    size_t prose_indent = SIZE_MAX;
    bool is_set_off = false;
    for (size_t i = 0, end = 0; i < p->len; i = end) {
        const enum code_likeness own = next;
        end = parts_block_end(p, i);
        next = judge_block(p, end);
        const bool is_deeper = parts_indent(p, i) > prose_indent;
        const bool is_code = (is_set_off && is_deeper) || is_listing(p, i, own, next);
        is_set_off = is_code && is_deeper && (is_set_off || !p->list[i - 1].is_code);
        prose_indent = is_code                  ? prose_indent
                       : p->list[i].is_separate ? SIZE_MAX
                                                : parts_indent(p, i);
        const size_t block = i == 0 ? 0
                                    : p->list[i - 1].block + !(is_code && p->list[i - 1].is_code);
        for (struct part *part = &p->list[i]; part < &p->list[end]; part++) {
            part->block = block;
            part->is_code = is_code;
            part->is_separate = part->is_separate && !is_code;
        }
    }
}

static void mark_introductions(struct parts *p)
{
    for (size_t i = 0; i + 1 < p->len; i++) {
        struct part *part = &p->list[i];
        const bool is_before_code = part[1].is_code && line_ends_with_any(parts_text(p, i), ".!");
        part->introduces = !part->is_separate && !part->is_code &&
                           (is_before_code || parts_announces(p, i));
    }
}

/* Of two lines in a row the first is above the second, and above the headings that come later. */
static void find_above(struct parts *p)
{
    size_t outer = PART_NONE;
    size_t heading = PART_NONE;
    size_t introduction = PART_NONE;
    for (size_t i = 0; i < p->len; i++) {
        struct part *part = &p->list[i];
        if (i == 0 || p->list[i - 1].block != part->block) {
            introduction = i > 0 && p->list[i - 1].introduces ? i - 1 : PART_NONE;
        }
        if (part->is_line) {
            const bool is_outer = i + 1 < p->len && p->list[i + 1].is_line;
            outer = i > 0 && p->list[i - 1].is_line ? i - 1 : is_outer ? PART_NONE : outer;
            part->above = outer;
            heading = i;
        } else {
            part->above = introduction != PART_NONE ? introduction : heading;
        }
    }
}

enum shoal_err parts_of(struct slice text, size_t max, struct arena *arena, struct parts *out)
{
    const enum shoal_err rc = list_parts(text, max, arena, out);
    if (rc != SHOAL_OK) {
        return rc;
    }
    mark_code(out);
    mark_introductions(out);
    mark_headings(out);
    find_above(out);
    return SHOAL_OK;
}
