#include "sync/ignore.h"

#include "base/glob.h"
#include "base/scan.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>

void ignore_init(struct ignore_list *list)
{
    buf_init(&list->patterns, IGNORE_BYTES_MAX);
    list->ignores_case = false;
}

void ignore_release(struct ignore_list *list)
{
    buf_release(&list->patterns);
}

enum shoal_err ignore_add(struct ignore_list *list, struct slice lines)
{
    lines = line_from(lines, line_begins(lines, "\xEF\xBB\xBF") ? 3 : 0);
    for (struct text_lines l = lines_of(lines); lines_next(&l);) {
        const struct slice line = glob_of_line(l.line);
        if (line.len > 0) {
            buf_append_slice(&list->patterns, line);
            buf_append_char(&list->patterns, '\0');
        }
    }
    return list->patterns.failed;
}

enum shoal_err ignore_add_file(struct ignore_list *list, const char *path, struct errbuf *why)
{
    struct stat st;
    if (stat(path, &st) != 0 || !S_ISREG(st.st_mode) || st.st_size == 0) {
        return SHOAL_OK;
    }
    FILE *file = fopen(path, "rbe");
    if (file == NULL) {
        return err_errno(why, errno, "cannot read it");
    }
    struct buf text;
    buf_init(&text, IGNORE_BYTES_MAX);
    enum shoal_err rc = buf_reserve(&text, (size_t)st.st_size);
    if (rc == SHOAL_OK) {
        text.len = fread(text.data, 1, (size_t)st.st_size, file);
        rc = ferror(file) != 0 ? err_errno(why, errno, "cannot read it")
                               : ignore_add(list, buf_slice(&text));
    }
    (void)fclose(file);
    buf_release(&text);
    return rc == SHOAL_ETOOBIG
               ? err_set(why, rc, "it has more than %u MiB of patterns", IGNORE_BYTES_MAX >> 20)
               : rc;
}

/* --- matching ------------------------------------------------------------------------------- */

enum ignore_verdict ignore_match(const struct ignore_list *list, const char *path, bool is_folder)
{
    enum ignore_verdict verdict = IGNORE_UNMATCHED;
    for (size_t at = 0; at < list->patterns.len && list->patterns.failed == SHOAL_OK;) {
        const struct slice pattern = slice_from_str(list->patterns.data + at);
        const bool is_negated = line_begins(pattern, "!");
        if (glob_matches(line_from(pattern, is_negated), slice_from_str(path), is_folder,
                         list->ignores_case)) {
            verdict = is_negated ? IGNORE_NEGATED : IGNORE_MATCHED;
        }
        at += pattern.len + 1;
    }
    return verdict;
}

bool ignore_leads_into(const struct ignore_list *list, const char *folder)
{
    for (size_t at = 0; at < list->patterns.len && list->patterns.failed == SHOAL_OK;) {
        const struct slice pattern = slice_from_str(list->patterns.data + at);
        at += pattern.len + 1;
        if (glob_leads_into(pattern, slice_from_str(folder), list->ignores_case)) {
            return true;
        }
    }
    return false;
}
