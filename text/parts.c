#include "text/parts.h"

#include "base/buf.h"
#include "base/scan.h"
#include "text/block_look.h"
#include "text/sentence.h"

#define COMMENT_BYTES_MAX 400

static bool ends_with(struct slice text, const char *end)
{
    return text.len >= strlen(end) && slice_is(line_from(text, text.len - strlen(end)), end);
}

static bool ends_with_colon(struct slice text)
{
    return ends_with(text, ":") || ends_with(text, "：");
}

bool parts_asks(struct slice text)
{
    return ends_with(text, "?") || ends_with(text, "？");
}

bool parts_has_stop(struct slice text)
{
    static const char *const stops[] = { ".", "!", ".\"", "。", "！", "।", "؟", ".”" };
    bool has = parts_asks(text);
    for (size_t i = 0; i < sizeof(stops) / sizeof(stops[0]); i++) {
        has = has || ends_with(text, stops[i]);
    }
    return has;
}

/* --- sentences ------------------------------------------------------------------------------ */

/* Finds the part that begins an item. For one that is cut, the context may end with its term. */
static size_t find_item(const struct parts *p, const struct block *item)
{
    size_t i = p->len;
    while (i > 0 && p->list[i - 1].begin >= item->begin) {
        i--;
    }
    if (!item->is_cut_before) {
        return i;
    }
    return i > 0 && ends_with_colon(parts_text(p, i - 1)) ? i - 1 : PART_NONE;
}

/* Describes a block with text as if it were one part, which follows those of `p`. */
static struct part describe(const struct document *d, uint32_t block, const struct parts *p)
{
    const struct block *b = &d->blocks[block];
    const uint32_t item = document_enclosing(d, block, BLOCK_ITEM);
    struct part part = { .begin = b->begin,
                         .end = b->end,
                         .item = item == BLOCK_NONE ? PART_NONE : find_item(p, &d->blocks[item]),
                         .level = b->kind == BLOCK_HEADING && b->look != LOOK_LABEL ? b->number : 0,
                         .opens = !b->is_cut_before,
                         .is_line = b->kind == BLOCK_HEADING || b->look == LOOK_LABEL,
                         .is_row = b->kind == BLOCK_ROW,
                         .is_unconfirmed = block_is_unconfirmed(d, b),
                         .is_code = b->kind == BLOCK_CODE || b->look == LOOK_CODE,
                         .is_repeated = b->is_repeated };
    for (uint32_t up = block; up != BLOCK_NONE; up = d->blocks[up].parent) {
        part.group = up;
        part.depth += d->blocks[up].kind == BLOCK_ITEM;
    }
    if (part.item == p->len) {
        const struct block *own = &d->blocks[item];
        part.number = own->is_numbered ? own->number : 0;
        part.begin = part.is_code ? b->begin : own->begin;
        part.marker = b->body - (uint32_t)part.begin;
    } else if (b->look == LOOK_ITEM && part.opens) {
        part.marker = (uint32_t)block_marker(block_text(d, b), &part.number);
        part.item = part.is_line ? part.item : p->len;
        part.depth += !part.is_line;
    }
    part.is_separate = part.is_row || (part.item == p->len && !part.is_code);
    return part;
}

/* `line_ends` stand between the last part and the next one. The answer in a FAQ may follow its
 * question within one paragraph. */
static bool begins_run(const struct parts *p, const struct part *next, size_t line_ends)
{
    const struct part *last = &p->list[p->len - 1];
    if (last->is_code || next->is_code) {
        return last->is_code != next->is_code;
    }
    if (last->level > 0 || next->level > 0 || (last->is_repeated && line_ends > 0)) {
        return true;
    }
    const bool is_first = p->len == 1 || last[-1].block != last->block;
    return line_ends > 1 || (parts_asks(parts_text(p, p->len - 1)) && !last->is_separate &&
                             (is_first || line_ends > 0));
}

/* Code is taken line by line, but for a sentence that a comment wraps. */
static bool next_of_code(struct sentence_iter *it, struct sentence *out)
{
    const struct slice rest = line_trim(line_from(it->text, it->at));
    struct sentence_iter near = sentence_iter(
        slice_make(rest.data, rest.len < COMMENT_BYTES_MAX ? rest.len : COMMENT_BYTES_MAX));
    struct sentence s;
    if (rest.len == 0) {
        return false;
    }
    const bool is_sentence = sentence_next(&near, &s) && s.end < COMMENT_BYTES_MAX &&
                             parts_has_stop(slice_make(rest.data, s.end));
    out->begin = (size_t)(rest.data - it->text.data);
    out->end = it->at = out->begin +
                        (is_sentence ? s.end
                                     : line_trim(slice_make(rest.data, line_end(rest, 0))).len);
    return true;
}

/* Adds the sentences of a block. A row or a heading is one. `list` is the memory of p->list. */
static void add_sentences(struct part whole, size_t max, struct buf *list, struct parts *p)
{
    const struct slice text = slice_make(p->text.data + whole.begin, whole.end - whole.begin);
    struct sentence s;
    for (struct sentence_iter it = sentence_iter(text);
         p->len < max && (whole.is_code ? next_of_code : sentence_next)(&it, &s);) {
        if (whole.is_row || whole.level > 0) {
            s.end = it.at = text.len;
        }
        struct part part = whole;
        part.begin = whole.begin + s.begin;
        part.end = whole.begin + s.end;
        part.marker = whole.marker > s.begin ? whole.marker - (uint32_t)s.begin : 0;
        const size_t from = p->len == 0 ? 0 : p->list[p->len - 1].end;
        const struct slice gap = slice_make(p->text.data + from, part.begin - from);
        const size_t line_ends = lines_count_ends(gap);
        while ((from == 0 || line_ends > 0) && part.indent < s.begin &&
               text.data[s.begin - part.indent - 1] != '\n') {
            part.indent++;
        }
        part.opens = whole.opens || line_ends > 1;
        part.block = p->len == 0 ? 0 : p->list[p->len - 1].block + begins_run(p, &part, line_ends);
        if (buf_append(list, &part, sizeof(part)) != SHOAL_OK) {
            return;
        }
        p->list = (void *)list->data;
        p->len++;
        whole.opens = whole.is_separate = false;
        whole.number = 0;
    }
}

/* --- what belongs to what ------------------------------------------------------------------- */

static void mark_introductions(struct parts *p)
{
    for (size_t i = 0; i + 1 < p->len; i++) {
        struct part *part = &p->list[i];
        const bool is_before_code = part[1].is_code && line_ends_with_any(parts_text(p, i), ".!");
        part->announces = part[1].block != part->block && ends_with_colon(parts_text(p, i));
        part->introduces = !part->is_separate && !part->is_code && part->level == 0 &&
                           (is_before_code || part->announces);
    }
}

/* A question heads its answer, however long it is. So does a sentence that leads up to it, but not
 * a whole paragraph. `last` ends the run. */
static bool asks(const struct parts *p, size_t i, size_t last)
{
    const bool leads_up = i + 1 == last && (i == 0 || p->list[i - 1].block != p->list[i].block);
    return !p->list[i].is_separate && !p->list[i].is_code && parts_asks(parts_text(p, last)) &&
           (leads_up || parts_asks(parts_text(p, i))) && (i == 0 || !p->list[i - 1].introduces);
}

/* From the end, since a label is the heading of text, and not of another label. */
static void mark_headings(struct parts *p)
{
    for (size_t i = p->len, last = p->len - 1; i-- > 0;) {
        struct part *part = &p->list[i];
        last = part->block == p->list[last].block ? last : i;
        if (last + 1 < p->len && part->level > 0) {
            part->is_heading = part[1].level == 0 || part[1].level > part->level;
        } else if (last + 1 < p->len) {
            part->is_heading = asks(p, i, last) || (part->is_line && !part[1].is_line);
            part->is_line |= part->is_heading;
        }
    }
}

static bool is_label(const struct parts *p, size_t i)
{
    return i < p->len && p->list[i].is_line && p->list[i].level == 0;
}

/* Of two labels in a row the first is above the second, and above the labels that come later. */
static void find_above(struct parts *p)
{
    size_t section = PART_NONE;
    size_t outer = PART_NONE;
    size_t heading = PART_NONE;
    size_t introduction = PART_NONE;
    for (size_t i = 0; i < p->len; i++) {
        struct part *part = &p->list[i];
        if (i > 0 && part[-1].block != part->block) {
            introduction = part[-1].introduces ? i - 1 : PART_NONE;
        }
        if (part->level > 0) {
            while (section != PART_NONE && p->list[section].level >= part->level) {
                section = p->list[section].above;
            }
            part->above = section;
            section = outer = heading = i;
        } else if (part->is_line) {
            outer = i > 0 && is_label(p, i - 1) ? i - 1 : is_label(p, i + 1) ? section : outer;
            part->above = outer;
            heading = i;
        } else {
            part->above = introduction != PART_NONE ? introduction : heading;
        }
    }
}

enum shoal_err parts_of(const struct document *d, size_t max, struct arena *arena,
                        struct parts *out)
{
    struct parts p = { .text = d->text };
    struct buf list;
    *out = p;
    buf_init(&list, arena->max);
    for (uint32_t i = 0; i < d->blocks_len && p.len < max; i++) {
        const enum block_kind kind = d->blocks[i].kind;
        if (kind != BLOCK_LIST && kind != BLOCK_ITEM && kind != BLOCK_TABLE &&
            kind != BLOCK_DEFINITION) {
            add_sentences(describe(d, i, &p), max, &list, &p);
        }
    }
    out->list = list.failed == SHOAL_OK ? arena_alloc(arena, list.len) : NULL;
    if (out->list != NULL && p.len > 0) {
        memcpy(out->list, p.list, list.len);
        out->len = p.len;
        mark_introductions(out);
        mark_headings(out);
        find_above(out);
    }
    buf_release(&list);
    return out->list == NULL ? SHOAL_ENOMEM : SHOAL_OK;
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

size_t parts_paragraph_last(const struct parts *p, size_t i)
{
    while (i + 1 < p->len && p->list[i + 1].block == p->list[i].block && !p->list[i + 1].opens) {
        i++;
    }
    return i;
}

struct part_range parts_in(const struct parts *p, struct slice piece)
{
    struct part_range range = { 0, 0 };
    if (p->len == 0 || piece.len == 0) {
        return range;
    }
    size_t begin = (uintptr_t)piece.data - (uintptr_t)p->text.data;
    if (begin >= p->text.len) {
        const char *at = memmem(p->text.data, p->text.len, piece.data, piece.len);
        begin = at == NULL ? p->text.len : (size_t)(at - p->text.data);
    }
    for (; range.end < p->len && p->list[range.end].begin < begin + piece.len; range.end++) {
        range.first += p->list[range.end].end <= begin;
    }
    return range;
}
