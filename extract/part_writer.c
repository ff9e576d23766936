#include "extract/part_writer.h"

#include "extract/extract.h"

#include <assert.h>

void part_writer__init(struct part_writer *p, markup_take *take, void *arg)
{
    *p = (struct part_writer){ .take = take, .arg = arg, .line = 1 };
    buf_init(&p->text, EXTRACT_PART_BYTES_MAX);
    buf_init(&p->warnings, EXTRACT_WARNINGS_MAX * EXTRACT_WARNING_BYTES_MAX);
}

void part_writer__release(struct part_writer *p)
{
    buf_release(&p->text);
    buf_release(&p->warnings);
}

bool part_writer__is_full(const struct part_writer *p)
{
    return p->text.len >= EXTRACT_PART_BYTES;
}

void part_writer__cut(struct part_writer *p, bool is_last)
{
    assert(p->type != NULL);
    if (p->failed != SHOAL_OK) {
        return;
    }
    p->failed = p->text.failed != SHOAL_OK ? p->text.failed : p->warnings.failed;
    if (p->failed != SHOAL_OK) {
        return;
    }
    const struct extract_part part = {
        .type = p->type,
        .text = buf_slice(&p->text),
        .number = p->number,
        .line = p->line,
        .is_last = is_last,
        .warnings = buf_slice(&p->warnings),
        .pages = is_last ? p->pages : 0,
    };
    p->failed = p->take(p->arg, &part);
    p->number++;
    buf_reset(&p->text);
}

static bool is_inside_character(char c)
{
    return ((unsigned char)c & 0xC0) == 0x80;
}

/* Where the bytes can be cut so that at least half of them come before. 0: nowhere. */
static size_t last_place_behind(struct slice text, char c)
{
    const char *found = memrchr(text.data + text.len / 2, c, text.len - text.len / 2);
    return found == NULL ? 0 : (size_t)(found - text.data) + 1;
}

struct slice part_writer__piece(struct slice *rest, size_t max)
{
    struct slice piece = *rest;
    if (piece.len > max) {
        piece.len = max;
        size_t end = last_place_behind(piece, '\n');
        end = end > 0 ? end : last_place_behind(piece, ' ');
        if (end == 0) {
            end = max;
            while (end > max - 4 && is_inside_character(rest->data[end])) {
                end--;
            }
        }
        piece.len = end;
    }
    assert(piece.len > 0 || rest->len == 0); /* whoever takes pieces until there are none ends */
    *rest = slice_make(rest->data + piece.len, rest->len - piece.len);
    return piece;
}
