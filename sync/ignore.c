#include "sync/ignore.h"

#include "base/scan.h"

#include <errno.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>

#define GLOB_BYTES_MAX 1024 /* of a pattern between two slashes */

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
        struct slice line = slice_make(l.line.data, strnlen(l.line.data, l.line.len));
        while (line.len > 0 && line.data[line.len - 1] == ' ' &&
               (line.len == 1 || line.data[line.len - 2] != '\\')) {
            line.len--;
        }
        if (line.len > 0 && line.data[0] != '#') {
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

/* Takes the text up to the next slash off *rest, and the slash too. */
static struct slice take_name(struct slice *rest)
{
    const char *slash = memchr(rest->data, '/', rest->len);
    const struct slice name = slice_make(rest->data,
                                         slash == NULL ? rest->len : (size_t)(slash - rest->data));
    *rest = line_from(*rest, name.len + 1);
    return name;
}

static bool name_matches(const struct ignore_list *list, struct slice glob, struct slice name)
{
    char glob_text[GLOB_BYTES_MAX + 1];
    char name_text[NAME_MAX + 1];
    if (glob.len > GLOB_BYTES_MAX || name.len > NAME_MAX) {
        return false;
    }
    memcpy(glob_text, glob.data, glob.len);
    glob_text[glob.len] = '\0';
    memcpy(name_text, name.data, name.len);
    name_text[name.len] = '\0';
    return fnmatch(glob_text, name_text, list->ignores_case ? FNM_CASEFOLD : 0) == 0;
}

/* "**" stands for any number of folders. After a mismatch only the last one takes another name,
 * which is enough and keeps the time in proportion to pattern times path. */
static bool path_matches(const struct ignore_list *list, struct slice pattern, struct slice path)
{
    struct slice pattern_again = { NULL, 0 };
    struct slice path_again = { NULL, 0 };
    while (path.len > 0) {
        const struct slice glob = take_name(&pattern);
        if (slice_is(glob, "**")) {
            if (pattern.len == 0) {
                return true;
            }
            pattern_again = pattern;
            path_again = path;
        } else if (!name_matches(list, glob, take_name(&path))) {
            if (pattern_again.len == 0) {
                return false;
            }
            (void)take_name(&path_again);
            pattern = pattern_again;
            path = path_again;
        }
    }
    return pattern.len == 0;
}

static bool pattern_matches(const struct ignore_list *list, struct slice pattern, const char *path,
                            bool is_folder)
{
    const bool wants_folder = pattern.len > 0 && pattern.data[pattern.len - 1] == '/';
    pattern.len -= wants_folder;
    if (pattern.len == 0 || (wants_folder && !is_folder)) {
        return false;
    }
    if (memchr(pattern.data, '/', pattern.len) != NULL) {
        return path_matches(list, line_from(pattern, line_begins(pattern, "/")),
                            slice_from_str(path));
    }
    const char *slash = strrchr(path, '/');
    return name_matches(list, pattern, slice_from_str(slash == NULL ? path : slash + 1));
}

enum ignore_verdict ignore_match(const struct ignore_list *list, const char *path, bool is_folder)
{
    enum ignore_verdict verdict = IGNORE_UNMATCHED;
    for (size_t at = 0; at < list->patterns.len && list->patterns.failed == SHOAL_OK;) {
        const struct slice pattern = slice_from_str(list->patterns.data + at);
        const bool is_negated = line_begins(pattern, "!");
        if (pattern_matches(list, line_from(pattern, is_negated), path, is_folder)) {
            verdict = is_negated ? IGNORE_NEGATED : IGNORE_MATCHED;
        }
        at += pattern.len + 1;
    }
    return verdict;
}

bool ignore_leads_into(const struct ignore_list *list, const char *folder)
{
    for (size_t at = 0; at < list->patterns.len && list->patterns.failed == SHOAL_OK;) {
        struct slice pattern = slice_from_str(list->patterns.data + at);
        struct slice path = slice_from_str(folder);
        bool matches = !line_begins(pattern, "**");
        at += pattern.len + 1;
        pattern = line_from(pattern, line_begins(pattern, "/"));
        while (matches && path.len > 0 && !line_begins(pattern, "**")) {
            matches = name_matches(list, take_name(&pattern), take_name(&path));
        }
        if (matches && pattern.len > 0) {
            return true;
        }
    }
    return false;
}
