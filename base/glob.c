#include "base/glob.h"

#include "base/scan.h"
#include "base/utf8.h"
#include "base/work.h"

#include <fnmatch.h>
#include <limits.h>
#include <utf8proc.h>

struct slice glob_of_line(struct slice line)
{
    line.len = strnlen(line.data, line.len);
    while (line.len > 0 && line.data[line.len - 1] == ' ' &&
           (line.len == 1 || line.data[line.len - 2] != '\\')) {
        line.len--;
    }
    return line_begins(line, "#") ? SLICE_LIT("") : line;
}

/* Folds the case of letters beyond ASCII, which fnmatch() does not know, and returns whether the
 * text has any such character. The few letters whose length would change stay as they are. */
static bool fold_beyond_ascii(char *text, size_t len)
{
    bool has_any = false;
    for (size_t at = 0; at < len;) {
        const struct utf8_step step = utf8_step(text + at, len - at);
        if (step.kind == UTF8_CHAR && step.len > 1) {
            uint8_t bytes[4];
            const int32_t folded = utf8proc_tolower(utf8proc_toupper((int32_t)step.code));
            if ((size_t)utf8proc_encode_char(folded, bytes) == step.len) {
                memcpy(text + at, bytes, step.len);
            }
            has_any = true;
        }
        at += step.len;
    }
    return has_any;
}

static bool name_matches(struct slice glob, struct slice name, bool ignores_case)
{
    char glob_text[GLOB_BYTES_MAX + 1];
    char name_text[PATH_MAX + 1];
    if (glob.len > GLOB_BYTES_MAX || name.len > PATH_MAX) {
        return false;
    }
    memcpy(glob_text, glob.data, glob.len);
    glob_text[glob.len] = '\0';
    memcpy(name_text, name.data, name.len);
    name_text[name.len] = '\0';
    if (fnmatch(glob_text, name_text, ignores_case ? FNM_CASEFOLD : 0) == 0) {
        return true;
    }
    return ignores_case && fold_beyond_ascii(glob_text, glob.len) &&
           fold_beyond_ascii(name_text, name.len) &&
           fnmatch(glob_text, name_text, FNM_CASEFOLD) == 0;
}

/* "**" stands for any number of folders. After a mismatch only the last one takes another name,
 * which is enough and keeps the time in proportion to pattern times path. */
static bool path_matches(struct slice pattern, struct slice path, bool ignores_case)
{
    struct slice pattern_again = { NULL, 0 };
    struct slice path_again = { NULL, 0 };
    while (path.len > 0) {
        const struct slice glob = line_take(&pattern, '/');
        if (slice_is(glob, "**")) {
            if (pattern.len == 0) {
                return true;
            }
            pattern_again = pattern;
            path_again = path;
        } else if (!name_matches(glob, line_take(&path, '/'), ignores_case)) {
            if (pattern_again.len == 0) {
                return false;
            }
            (void)line_take(&path_again, '/');
            pattern = pattern_again;
            path = path_again;
        }
    }
    return pattern.len == 0;
}

bool glob_matches(struct slice pattern, struct slice path, bool is_folder, bool ignores_case)
{
    const bool wants_folder = pattern.len > 0 && pattern.data[pattern.len - 1] == '/';
    pattern.len -= wants_folder;
    if (pattern.len == 0 || (wants_folder && !is_folder)) {
        return false;
    }
    if (memchr(pattern.data, '/', pattern.len) != NULL) {
        return path_matches(line_from(pattern, line_begins(pattern, "/")), path, ignores_case);
    }
    const char *slash = memrchr(path.data, '/', path.len);
    return name_matches(pattern,
                        line_from(path, slash == NULL ? 0 : (size_t)(slash + 1 - path.data)),
                        ignores_case);
}

bool glob_leads_into(struct slice pattern, struct slice folder, bool ignores_case)
{
    bool matches = !line_begins(pattern, "**");
    pattern = line_from(pattern, line_begins(pattern, "/"));
    while (matches && folder.len > 0 && !line_begins(pattern, "**")) {
        matches = name_matches(line_take(&pattern, '/'), line_take(&folder, '/'), ignores_case);
    }
    return matches && pattern.len > 0;
}

enum glob_verdict glob_verdict(struct slice lines, struct slice path, bool is_folder,
                               bool ignores_case)
{
    enum glob_verdict verdict = GLOB_UNMATCHED;
    for (struct text_lines l = lines_of(lines);
         lines_next(&l) && work_spend((1 + (l.line.len / 8)) * path.len);) {
        const struct slice pattern = glob_of_line(l.line);
        const bool is_negated = line_begins(pattern, "!");
        if (glob_matches(line_from(pattern, is_negated), path, is_folder, ignores_case)) {
            verdict = is_negated ? GLOB_NEGATED : GLOB_MATCHED;
        }
    }
    return verdict;
}

bool glob_selects(struct slice lines, struct slice path)
{
    path = line_from(path, line_begins(path, "/"));
    for (size_t len = 1; len <= path.len && path.len <= PATH_MAX; len++) {
        if ((len == path.len || path.data[len] == '/') &&
            glob_verdict(lines, slice_make(path.data, len), len < path.len, true) == GLOB_MATCHED) {
            return true;
        }
    }
    return false;
}
