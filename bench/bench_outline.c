/* Prints the definitions of source files for code_outline.py: path, name, first and last line. */
#include "base/scan.h"
#include "extract/code/definitions.h"

#include <stdio.h>

#define FILE_BYTES_MAX (16u << 20)

static bool print_file(const char *path, struct buf *found)
{
    static char bytes[FILE_BYTES_MAX];
    FILE *file = fopen(path, "rb");
    if (file == NULL) {
        return false;
    }
    const struct slice text = slice_make(bytes, fread(bytes, 1, sizeof(bytes), file));
    (void)fclose(file);
    const struct code_syntax *syntax = syntax__find(path, text);
    if (text.len == sizeof(bytes) || syntax == NULL ||
        definitions__find(syntax, text, found) != SHOAL_OK) {
        return false;
    }
    const struct code_definition *d = (const void *)found->data;
    for (size_t i = 0, at = 0, line = 1; i < found->len / sizeof(*d); at = d[i++].begin) {
        line += lines_count_ends(slice_make(bytes + at, d[i].begin - at));
        printf("%s\t%.*s\t%zu\t%zu\n", path, (int)d[i].name.len, d[i].name.data, line,
               line + lines_count_ends(slice_make(bytes + d[i].begin, d[i].end - d[i].begin)));
    }
    return true;
}

int main(int argc, char **argv)
{
    for (int i = 1; i < argc; i++) {
        struct buf found;
        buf_init(&found, FILE_BYTES_MAX);
        const bool is_read = print_file(argv[i], &found);
        buf_release(&found);
        if (!is_read) {
            (void)fprintf(stderr, "cannot read %s\n", argv[i]);
            return 1;
        }
    }
    return 0;
}
