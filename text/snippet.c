#include "text/snippet.h"

#include "base/buf.h"

/* "It was built in 1901." says little without the sentence before it. */
static size_t find_first(const struct parts *p, size_t i)
{
    const bool follows = i > 0 && !p->list[i].is_separate &&
                         p->list[i - 1].block == p->list[i].block;
    return follows && parts_bytes(p, i - 1, i) <= SNIPPET_BYTES_MAX ? i - 1 : i;
}

/* "To stop it, type:" says little without the command behind it. */
static size_t find_last(const struct parts *p, size_t first, size_t i)
{
    if (!p->list[i].introduces) {
        return i;
    }
    const size_t end = parts_block_end(p, i + 1);
    size_t last = i;
    while (last + 1 < end && parts_bytes(p, first, last + 1) <= SNIPPET_BYTES_MAX) {
        last++;
    }
    return last;
}

/* The nearest heading from part i upwards. */
static size_t heading_from(const struct parts *p, size_t i)
{
    while (i != PART_NONE && !p->list[i].is_line) {
        i = p->list[i].above;
    }
    return i;
}

struct snippet snippet_of(const struct parts *p, size_t i)
{
    const size_t first = find_first(p, i);
    const size_t last = find_last(p, first, i);
    const size_t begin = p->list[first].begin;
    size_t above = p->list[first].above;
    struct snippet s = { .text = slice_make(p->text.data + begin, parts_bytes(p, first, last)) };
    if (above != PART_NONE && p->list[above].introduces) {
        s.lead = parts_text(p, above);
        above = p->list[above].above;
    }
    above = heading_from(p, above);
    if (above != PART_NONE) {
        const size_t outer = heading_from(p, p->list[above].above);
        s.heading = parts_text(p, above);
        s.outer = outer == PART_NONE ? s.outer : parts_text(p, outer);
    }
    return s;
}

enum shoal_err snippet_list(const struct parts *parts, struct arena *arena, struct snippet **out,
                            size_t *len)
{
    *len = 0;
    *out = arena_array(arena, parts->len, sizeof(**out));
    if (*out == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < parts->len; i++) {
        /* A heading comes with what it is above, and a question answers nothing. */
        if (!parts->list[i].is_heading && !parts_asks(parts_text(parts, i))) {
            (*out)[(*len)++] = snippet_of(parts, i);
        }
    }
    assert(*len <= parts->len);
    return SHOAL_OK;
}

enum shoal_err snippet_join(const struct snippet *s, struct arena *arena, struct slice *out)
{
    const struct slice parts[] = { s->place, s->outer, s->heading, s->lead, s->text };
    struct buf text;
    buf_init(&text, s->place.len + s->outer.len + s->heading.len + s->lead.len + s->text.len + 4);
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
        if (parts[i].len > 0) {
            (void)buf_append_str(&text, text.len > 0 ? "\n" : "");
            (void)buf_append_slice(&text, parts[i]);
        }
    }
    return buf_keep(&text, arena, out);
}
