#include "text/parts.h"

#include "text/sentence.h"

#include <string.h>

/* A heading is a line; a longer one is a paragraph. */
#define HEADING_BYTES_MAX 120

static bool ends_with_any(struct slice text, const char *signs)
{
    return text.len > 0 && strchr(signs, text.data[text.len - 1]) != NULL;
}

/* "a:" and its full-width form. */
static bool ends_with_colon(struct slice text)
{
    return ends_with_any(text, ":") ||
           (text.len >= 3 && memcmp(text.data + text.len - 3, "\xef\xbc\x9a", 3) == 0);
}

bool parts_is_row(struct slice text)
{
    return memmem(text.data, text.len, " | ", 3) != NULL;
}

static enum shoal_err list_parts(struct slice text, size_t max, struct arena *arena,
                                 struct parts *out)
{
    struct sentence s;
    size_t len = 0;
    for (struct sentence_iter it = sentence_iter(text); len < max && sentence_next(&it, &s);) {
        len++;
    }
    *out = (struct parts){ .text = text, .list = arena_array(arena, len, sizeof(*out->list)) };
    if (out->list == NULL) {
        return SHOAL_ENOMEM;
    }
    size_t block = 0;
    size_t before = 0;
    for (struct sentence_iter it = sentence_iter(text); out->len < len && sentence_next(&it, &s);) {
        const struct slice gap = slice_make(text.data + before, s.begin - before);
        block += out->len > 0 && memmem(gap.data, gap.len, "\n\n", 2) != NULL;
        out->list[out->len++] = (struct part){
            .begin = s.begin,
            .end = s.end,
            .block = block,
            .above = PART_NONE,
            .is_separate = sentence_block_begins(text, s.begin) ||
                           parts_is_row(slice_make(text.data + s.begin, s.end - s.begin)),
        };
        before = s.end;
    }
    return SHOAL_OK;
}

/* A line of its own that does not end as sentences do. A question may head its answer. */
static bool looks_like_heading(const struct parts *p, size_t i)
{
    const struct part *part = &p->list[i];
    const struct slice text = parts_text(p, i);
    const bool alone = (i == 0 || p->list[i - 1].block != part->block) &&
                       (i + 1 == p->len || p->list[i + 1].block != part->block);
    return alone && !part->is_separate && text.len <= HEADING_BYTES_MAX &&
           memchr(text.data, '\n', text.len) == NULL && !ends_with_any(text, ".!;,:") &&
           (unsigned char)text.data[text.len - 1] < 0x80;
}

/* "a?" and its full-width form. */
bool parts_asks(struct slice text)
{
    return ends_with_any(text, "?") ||
           (text.len >= 3 && memcmp(text.data + text.len - 3, "\xef\xbc\x9f", 3) == 0);
}

/* A question on its own, however long, heads its answer. */
static bool asks(const struct parts *p, size_t i)
{
    return !p->list[i].is_separate && parts_asks(parts_text(p, parts_block_end(p, i) - 1));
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

static void mark_introductions(struct parts *p)
{
    for (size_t i = 0; i < p->len; i++) {
        p->list[i].introduces = !p->list[i].is_separate && parts_announces(p, i);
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
    mark_introductions(out);
    mark_headings(out);
    find_above(out);
    return SHOAL_OK;
}
