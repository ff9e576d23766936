#include "text/fragment.h"

#include "base/scan.h"
#include "text/fragment_codec.h"
#include "text/legacy_blocks.h"
#include "text/migrate/former_tables.h"

#include <string.h>

static void add_context(struct block_decoder *d, struct slice context)
{
    for (struct text_lines l = lines_of(context); lines_next(&l);) {
        const uint32_t begin = (uint32_t)(l.line.data - context.data);
        const struct block b = { .kind = BLOCK_PARAGRAPH,
                                 .parent = BLOCK_NONE,
                                 .begin = begin,
                                 .body = begin + (uint32_t)line_indent(l.line),
                                 .end = begin + (uint32_t)l.line.len,
                                 .name = SLICE_LIT(""),
                                 .is_repeated = true };
        if (!line_is_blank(l.line)) {
            (void)buf_append(&d->blocks, &b, sizeof(b));
        }
    }
}

enum shoal_err fragment_read(const struct fragment *f, struct arena *arena, struct document *out)
{
    struct fragment placed = *f;
    enum shoal_err rc = SHOAL_EPARSE;
    placed.at = (uint32_t)(f->text.len - fragment_own_text(f).len);
    if (fragment__is_intact(f)) {
        struct block_decoder d;
        fragment__decoder_init(&d, f->text);
        add_context(&d, slice_make(f->text.data, placed.at));
        d.from = placed.at;
        fragment__decode(&d, &placed);
        rc = fragment__decoder_finish(&d, arena, out);
        former_tables_doubt(out, true);
    }
    if (rc != SHOAL_EPARSE) {
        return rc;
    }
    rc = legacy_blocks(f->text, arena, out);
    for (uint32_t i = 0; rc == SHOAL_OK && i < out->blocks_len; i++) {
        out->blocks[i].is_repeated = out->blocks[i].end < placed.at;
    }
    return rc;
}

/* --- joining -------------------------------------------------------------------------------- */

bool fragment__overlaps(const struct fragment *before, const struct fragment *f)
{
    const struct slice last = fragment_own_text(before);
    const struct slice own = fragment_own_text(f);
    const uint64_t shared = before->end - f->begin;
    return f->begin < before->end && shared <= last.len && shared <= own.len &&
           memcmp(last.data + last.len - shared, own.data, (size_t)shared) == 0;
}

/* The first gap of a document's part has one more newline, so each part begins a run. */
static bool goes_on(const struct fragment *list, size_t i)
{
    return i > 0 && (list[i].begin - list[i].gap.len == list[i - 1].end ||
                     fragment__overlaps(&list[i - 1], &list[i]));
}

/* Returns what a run begins with of its first gap: headings, or the indent of a line. */
static struct slice opening(struct slice gap)
{
    size_t begin = gap.len;
    for (size_t i = 0; i < gap.len && (unsigned char)gap.data[i] <= ' '; i++) {
        begin = gap.data[i] == '\n' ? i + 1 : begin;
    }
    return line_from(gap, begin);
}

static enum shoal_err join_texts(struct fragment *list, size_t len, struct arena *arena,
                                 struct slice *out)
{
    struct buf text;
    buf_init(&text, EXCERPT_BYTES_MAX);
    for (size_t i = 0; i < len; i++) {
        size_t shared = 0;
        if (!goes_on(list, i)) {
            (void)buf_append_str(&text, i > 0 ? "\n\n" : "");
            (void)buf_append_slice(&text, opening(list[i].gap));
        } else if (fragment__overlaps(&list[i - 1], &list[i])) {
            shared = (size_t)(list[i - 1].end - list[i].begin);
        } else {
            (void)buf_append_slice(&text, list[i].gap);
        }
        list[i].at = (uint32_t)(text.len - shared);
        (void)buf_append_slice(&text, line_from(fragment_own_text(&list[i]), shared));
    }
    return buf_keep(&text, arena, out);
}

static enum shoal_err join_intact(struct fragment *list, size_t len, struct arena *arena,
                                  struct document *out)
{
    struct block_decoder d;
    struct slice text;
    TRY(join_texts(list, len, arena, &text));
    fragment__decoder_init(&d, text);
    for (size_t first = 0, last; first < len; first = last + 1) {
        for (last = first; last + 1 < len && goes_on(list, last + 1);) {
            last++;
        }
        d.from = list[first].at - opening(list[first].gap).len;
        d.to = list[last].at + fragment_own_text(&list[last]).len;
        d.covered = 0;
        for (size_t i = first; i <= last; i++) {
            fragment__decode(&d, &list[i]);
        }
    }
    return fragment__decoder_finish(&d, arena, out);
}

enum shoal_err fragments_join(struct fragment *list, size_t len, struct arena *arena,
                              struct document *out)
{
    size_t intact = 0;
    while (intact < len && fragment__is_intact(&list[intact])) {
        intact++;
    }
    enum shoal_err rc = intact == len ? join_intact(list, len, arena, out) : SHOAL_EPARSE;
    rc = rc == SHOAL_EPARSE ? fragment__join_legacy(list, len, arena, out) : rc;
    if (rc == SHOAL_OK) {
        former_tables_doubt(out, len == 0 || list->blocks.len > 0);
    }
    return rc;
}
