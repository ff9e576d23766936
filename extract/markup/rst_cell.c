#include "extract/markup/rst_cell.h"

#include "base/scan.h"
#include "extract/markup/rst_inline.h"

bool rst_cell__has_bullet(struct slice line, size_t at)
{
    return at < line.len && line_has_only(slice_make(line.data + at, 1), "*-+") &&
           (at + 1 == line.len || line_has_blank(line, at + 1));
}

/* Directives that give no text do not count. As text they at least say what stands there. */
static bool is_directive(struct slice line)
{
    const struct slice text = line_begins(line, ".. ") ? line_from(line, 3) : SLICE_LIT("");
    const char *colons = memmem(text.data, text.len, "::", 2);
    return colons != NULL && !line_is_one_of(slice_make(text.data, (size_t)(colons - text.data)),
                                             "figure image include only raw");
}

bool rst_cell__has_blocks(struct slice cell)
{
    for (struct text_lines lines = lines_of(line_trim(cell)); lines_next(&lines);) {
        const struct slice line = line_trim(lines.line);
        const bool announces_listing = line.len >= 2 &&
                                       slice_is(line_from(line, line.len - 2), "::") &&
                                       lines.rest.len > 0 && line_is_blank(lines_peek(&lines));
        if (announces_listing || is_directive(line) || line_begins(line, ">>> ")) {
            return true;
        }
    }
    return false;
}

void rst_cell__join(struct slice cell, const char *joint, struct buf *out)
{
    const size_t begin = out->len;
    bool may_have_bar = !slice_is(line_trim(cell), "|"); /* A bar alone is the cell's value. */
    bool is_line_block = false;
    for (struct text_lines lines = lines_of(cell); lines_next(&lines);) {
        struct slice line = line_trim(lines.line);
        if (line.len == 0) {
            may_have_bar = true;
            is_line_block = false;
            continue;
        }
        const bool has_bar = may_have_bar && rst_inline__take_bar(&line);
        is_line_block = is_line_block || has_bar;
        may_have_bar = is_line_block;
        if (out->len > begin) {
            buf_append_str(out, has_bar || rst_cell__has_bullet(line, 0) ? "\n" : joint);
        }
        buf_append_slice(out, line);
    }
}
