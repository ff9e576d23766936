#include "sync/ignore.h"

#include "base/glob.h"
#include "base/scan.h"
#include "base/scope.h"
#include "sync/regular_file.h"
#include "text/ignore_text.h"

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

enum shoal_err ignore_add_bytes(struct ignore_list *list, struct slice bytes, struct errbuf *why)
{
    SCOPED(buf_release) struct buf text = buf_make(IGNORE_TEXT_BYTES_MAX);
    TRY(ignore_text_decode(bytes, &text, why));
    return text.len > 0 ? ignore_add(list, buf_slice(&text)) : SHOAL_OK;
}

static enum shoal_err add_file(struct ignore_list *list, const char *path, struct errbuf *why)
{
    SCOPED(buf_release) struct buf bytes = buf_make(IGNORE_BYTES_MAX);
    TRY(regular_file_read(path, &bytes, why));
    return ignore_add_bytes(list, buf_slice(&bytes), why);
}

enum shoal_err ignore_add_file(struct ignore_list *list, const char *path, struct errbuf *why)
{
    const enum shoal_err rc = add_file(list, path, why);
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

bool ignore_takes_by_name(const struct ignore_list *list, const char *path, bool is_folder)
{
    for (size_t at = 0; at < list->patterns.len && list->patterns.failed == SHOAL_OK;) {
        const char *text = list->patterns.data + at;
        const struct slice pattern = slice_make(text, strlen(text));
        const char *slash = memrchr(pattern.data, '/', pattern.len - 1);
        at += pattern.len + 1;
        if (line_begins(pattern, "!") &&
            strpbrk(slash == NULL ? pattern.data : slash, "*?") == NULL &&
            glob_matches(line_from(pattern, 1), slice_from_str(path), is_folder, false)) {
            return true;
        }
    }
    return false;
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

bool ignore_spells_hidden(const char *lines, struct slice name)
{
    for (struct text_lines l = lines_of(slice_from_str(lines)); lines_next(&l);) {
        for (struct slice rest = glob_of_line(l.line); rest.len > 0 && l.line.data[0] != '!';) {
            const struct slice part = line_take(&rest, '/');
            if (line_begins(part, ".") && !line_has_only(part, ".") &&
                (name.len == 0 || glob_matches(part, name, false, true))) {
                return true;
            }
        }
    }
    return false;
}
