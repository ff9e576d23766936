#include "text/chunk/halve.h"

#include "text/chunk/unit.h"
#include "text/fragment.h"
#include "text/parts.h"

#include <string.h>

#define HALVE_PARTS_MAX 1024
#define SCRATCH_BYTES_MAX (64u << 20)

/* Offsets in the chunk's text. */
struct chunk_cut {
    size_t end;           /* of the first half */
    size_t begin;         /* of the second */
    struct slice context; /* of the second, without a line end */
    struct slice blocks[2];
};

static size_t distance(size_t a, size_t b)
{
    return a < b ? b - a : a - b;
}

static bool is_blank(char c)
{
    return c == ' ' || c == '\n' || c == '\t';
}

/* Finds the part that begins nearest to the middle. A heading or an introduction stays with what
 * follows it. Returns 0 if none begins within `reach`. */
static size_t find_part(const struct parts *parts, size_t middle, size_t reach)
{
    size_t best = 0;
    for (size_t i = 1; i < parts->len; i++) {
        const struct part *before = &parts->list[i - 1];
        if (distance(parts->list[i].begin, middle) <= reach && !before->introduces &&
            !before->is_heading) {
            reach = distance(parts->list[i].begin, middle);
            best = i;
        }
    }
    return best;
}

/* Takes the blanks nearest to the middle, or else the beginning of the character there. */
static struct chunk_cut cut_within(struct slice text, size_t own, size_t middle, size_t reach)
{
    size_t at = middle;
    for (size_t step = 0; step < reach && !is_blank(text.data[at]); step++) {
        at = is_blank(text.data[middle - step])   ? middle - step
             : is_blank(text.data[middle + step]) ? middle + step
                                                  : middle;
    }
    while (at > own + 1 && ((unsigned char)text.data[at] & 0xc0) == 0x80) {
        at--;
    }
    struct chunk_cut cut = { .end = at, .begin = at };
    while (cut.end > own + 1 && is_blank(text.data[cut.end - 1])) {
        cut.end--;
    }
    while (cut.begin + 1 < text.len && is_blank(text.data[cut.begin])) {
        cut.begin++;
    }
    return cut;
}

/* The chunk's own context holds as far as its first block goes. */
static struct slice context_at(const struct parts *parts, size_t own, size_t at)
{
    size_t first = 0;
    size_t i = 0;
    for (size_t k = 0; k < parts->len && parts->list[k].begin <= at; k++) {
        first = parts->list[k].begin - parts->list[k].indent <= own ? k : first;
        i = k;
    }
    if (own > 0 && (parts->len == 0 || parts->list[i].block == parts->list[first].block)) {
        return slice_make(parts->text.data, own - 1);
    }
    const size_t above = parts->len == 0 ? PART_NONE : parts->list[i].above;
    return above != PART_NONE && parts->list[above].introduces &&
                   parts_text(parts, above).len <= (parts->text.len - own) / 4
               ? parts_text(parts, above)
               : slice_make(NULL, 0);
}

static struct chunk_cut find_cut(const struct parts *parts, size_t own)
{
    const size_t middle = own + (parts->text.len - own) / 2;
    const size_t reach = (parts->text.len - own) / 3;
    const size_t i = find_part(parts, middle, reach);
    const bool is_between = i > 0 && parts->list[i - 1].end > own;
    struct chunk_cut cut = is_between ? (struct chunk_cut){ .end = parts->list[i - 1].end,
                                                            .begin = parts->list[i].begin }
                                      : cut_within(parts->text, own, middle, reach);
    cut.context = context_at(parts, own, cut.begin);
    cut.begin -= is_between ? parts->list[i].indent : 0;
    return cut;
}

static enum shoal_err keep_blocks(const struct document *d, size_t begin, size_t end,
                                  struct arena *arena, struct slice *out)
{
    struct buf blocks;
    buf_init(&blocks, SCRATCH_BYTES_MAX);
    fragment_encode(d, begin, begin, end, &blocks);
    return buf_keep(&blocks, arena, out);
}

static enum shoal_err cut_blocks(const struct text_chunk *chunk, size_t own, struct arena *scratch,
                                 struct arena *arena, struct chunk_cut *out)
{
    const struct fragment f = {
        .text = chunk->text, .blocks = chunk->blocks, .begin = chunk->begin, .end = chunk->end
    };
    struct document d;
    struct parts parts;
    if (fragment_read(&f, scratch, &d) != SHOAL_OK ||
        parts_of(&d, HALVE_PARTS_MAX, scratch, &parts) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    *out = find_cut(&parts, own);
    if (f.blocks.len == 0) {
        return SHOAL_OK;
    }
    const enum shoal_err rc = keep_blocks(&d, own, out->end, arena, &out->blocks[0]);
    return rc == SHOAL_OK ? keep_blocks(&d, out->begin, f.text.len, arena, &out->blocks[1]) : rc;
}

enum shoal_err chunk_halve(const struct text_chunk *chunk, struct arena *arena,
                           struct text_chunk out[2])
{
    const struct slice text = chunk->text;
    const size_t own_len = chunk->end - chunk->begin;
    struct chunk_cut cut;
    if (own_len < CHUNK_HALVE_BYTES_MIN || own_len > text.len) {
        return SHOAL_EINVAL;
    }
    const size_t own = text.len - own_len;
    SCOPED(arena_release) struct arena scratch = arena_make(SCRATCH_BYTES_MAX);
    TRY(cut_blocks(chunk, own, &scratch, arena, &cut));
    out[0] = out[1] = *chunk;
    out[0].text.len = cut.end;
    out[0].end = chunk->begin + (cut.end - own);
    out[1].text = slice_make(text.data + cut.begin, text.len - cut.begin);
    out[1].begin = chunk->begin + (cut.begin - own);
    out[1].gap = slice_make(text.data + cut.end, cut.begin - cut.end);
    out[1].lines.len = 0; /* Those of the first half reach through both. */
    if (cut.context.len > 0) {
        char *joined = arena_alloc(arena, cut.context.len + 1 + out[1].text.len);
        TRY_ALLOC(joined);
        memcpy(joined, cut.context.data, cut.context.len);
        joined[cut.context.len] = '\n';
        memcpy(joined + cut.context.len + 1, out[1].text.data, out[1].text.len);
        out[1].text = slice_make(joined, cut.context.len + 1 + out[1].text.len);
    }
    for (size_t half = 0; half < 2; half++) {
        out[half].blocks = cut.blocks[half];
        out[half].words = unit__words(unit__measure(out[half].text));
    }
    return SHOAL_OK;
}
