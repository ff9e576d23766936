#include "text/chunk/halve.h"

#include "text/chunk/unit.h"
#include "text/parts.h"

#include <string.h>

#define HALVE_PARTS_MAX 1024
#define SCRATCH_BYTES_MAX (1u << 20)

/* Offsets in the chunk's text. */
struct chunk_cut {
    size_t end;           /* of the first half */
    size_t begin;         /* of the second */
    struct slice context; /* of the second, without a line end */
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
        first = parts->list[k].begin <= own ? k : first;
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

static enum shoal_err find_cut(struct slice text, size_t own, struct chunk_cut *out)
{
    const size_t middle = own + (text.len - own) / 2;
    const size_t reach = (text.len - own) / 3;
    struct arena scratch;
    struct parts parts;
    arena_init(&scratch, SCRATCH_BYTES_MAX);
    const enum shoal_err rc = parts_of(text, HALVE_PARTS_MAX, &scratch, &parts);
    if (rc == SHOAL_OK) {
        const size_t i = find_part(&parts, middle, reach);
        *out = i > 0 && parts.list[i - 1].end > own
                   ? (struct chunk_cut){ .end = parts.list[i - 1].end,
                                         .begin = parts.list[i].begin }
                   : cut_within(text, own, middle, reach);
        out->context = context_at(&parts, own, out->begin);
        if (i > 0 && out->begin == parts.list[i].begin && parts.list[i].is_separate) {
            out->begin -= parts_indent(&parts, i);
        }
    }
    arena_release(&scratch);
    return rc;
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
    const enum shoal_err rc = find_cut(text, own, &cut);
    if (rc != SHOAL_OK) {
        return rc;
    }
    out[0] = out[1] = *chunk;
    out[0].text.len = cut.end;
    out[0].end = chunk->begin + (cut.end - own);
    out[1].text = slice_make(text.data + cut.begin, text.len - cut.begin);
    out[1].begin = chunk->begin + (cut.begin - own);
    out[1].gap = slice_make(text.data + cut.end, cut.begin - cut.end);
    out[1].lines.len = 0; /* Those of the first half reach through both. */
    if (cut.context.len > 0) {
        char *joined = arena_alloc(arena, cut.context.len + 1 + out[1].text.len);
        if (joined == NULL) {
            return SHOAL_ENOMEM;
        }
        memcpy(joined, cut.context.data, cut.context.len);
        joined[cut.context.len] = '\n';
        memcpy(joined + cut.context.len + 1, out[1].text.data, out[1].text.len);
        out[1].text = slice_make(joined, cut.context.len + 1 + out[1].text.len);
    }
    for (size_t half = 0; half < 2; half++) {
        out[half].words = unit__words(unit__measure(out[half].text));
    }
    return SHOAL_OK;
}
