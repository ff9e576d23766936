#include "extract/markup/rst_cell.h"

#include "base/scan.h"
#include "extract/markup/rst_inline.h"

bool rst_cell__has_bullet(struct slice line, size_t at)
{
    return at < line.len && line_has_only(slice_make(line.data + at, 1), "*-+") &&
           (at + 1 == line.len || line_has_blank(line, at + 1));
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
