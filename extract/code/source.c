/* Text whose lines count: programs, queries, logs, XML. A file is one block of code, byte for byte,
 * with its definitions if its language is known. */
#include "base/scan.h"
#include "extract/code/definitions.h"
#include "extract/kind.h"

#define DEFINITIONS_BYTES_MAX (256u << 20)

/* A script says who runs it. */
bool kind__is_source(struct slice bytes)
{
    return line_begins(bytes, "#!");
}

/* Fences of Markdown name most languages by their ending. */
static struct slice ending_of(const char *path)
{
    const struct slice ending = line_from(slice_from_str(strrchr(path, '.')), 1);
    return line_has_only(ending, "abcdefghijklmnopqrstuvwxyz") ? ending : SLICE_LIT("");
}

enum shoal_err kind__source(struct slice bytes, struct markup *out, struct errbuf *why)
{
    (void)why;
    const struct code_syntax *syntax = syntax__find(markup_name(out), bytes);
    markup_title_file(out);
    markup_line(out, 1);
    if (syntax == NULL && bytes.len > 0 && memchr(bytes.data, '\x1B', bytes.len) != NULL) {
        markup_lines(out, bytes); /* A log loses its colours, which would stick to its words. */
        return SHOAL_OK;
    }
    if (syntax == NULL) {
        markup_code(out, bytes, ending_of(markup_name(out)), NULL, 0);
        return SHOAL_OK;
    }
    SCOPED(buf_release) struct buf found = buf_make(DEFINITIONS_BYTES_MAX);
    TRY(definitions__find(syntax, bytes, &found));
    markup_code(out, bytes, slice_from_str(syntax->language), (const void *)found.data,
                found.len / sizeof(struct code_definition));
    return SHOAL_OK;
}
