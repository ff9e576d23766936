/* Text whose lines count: programs, queries, logs, XML. The lines stand as they are. A new block
 * begins behind an empty line where a line is not indented, so that a function stays whole, and
 * with it the comment right above. */
#include "base/scan.h"
#include "extract/kind.h"

/* A script says who runs it. */
bool kind__is_source(struct slice bytes)
{
    return line_begins(bytes, "#!");
}

/* Does something new begin at this line, when the one before is empty? Not with "}" or "end". */
static bool begins_block(struct slice line)
{
    return line.len > 0 && !line_has_blank(line, 0) && strchr("})]>", line.data[0]) == NULL &&
           !slice_is(line_trim(line), "end");
}

enum shoal_err kind__source(struct slice bytes, struct markup *out, struct errbuf *why)
{
    (void)why;
    struct text_lines lines = lines_of(bytes);
    struct slice begin = bytes; /* of the block under way */
    uint32_t begin_line = 1;
    bool after_empty = false;
    markup_title_file(out);
    while (lines_next(&lines)) {
        if (after_empty && begins_block(lines.line)) {
            markup_line(out, begin_line);
            markup_lines(out, slice_make(begin.data, (size_t)(lines.line.data - begin.data)));
            begin = lines.line;
            begin_line = lines.number;
        }
        after_empty = line_is_blank(lines.line);
    }
    markup_line(out, begin_line);
    markup_lines(out, slice_make(begin.data, (size_t)(bytes.data + bytes.len - begin.data)));
    return SHOAL_OK;
}
