#include "extract/markup/rst_title.h"

#include <ctype.h>

bool rst_title__is_rule(struct slice line)
{
    line = line_trim(line);
    return line.len >= 3 && ispunct((unsigned char)line.data[0]) && line_run(line) == line.len;
}

bool rst_title__read(struct text_lines *lines, struct rst_title *out)
{
    struct text_lines ahead = *lines;
    const bool has_overline = rst_title__is_rule(lines->line);
    if (has_overline && (!lines_next(&ahead) || line_is_blank(ahead.line))) {
        return false;
    }
    const struct slice text = line_trim(ahead.line);
    const struct slice under = lines_peek(&ahead);
    const bool is_long = line_trim(under).len + 3 >= text.len / 2;
    if (!rst_title__is_rule(under) || line_has_blank(under, 0) || !is_long ||
        (has_overline && under.data[0] != line_trim(lines->line).data[0])) {
        return false;
    }
    *out = (struct rst_title){ text, ahead.number, under.data[0], has_overline };
    (void)lines_next(&ahead);
    *lines = ahead;
    return true;
}
