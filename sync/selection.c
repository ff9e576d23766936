#include "sync/selection.h"

#include "base/hash.h"
#include "base/mem.h"
#include "extract/leftover.h"
#include "sync/ignore.h"

#include <assert.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define NAMES_MAX 5 /* that a line lists */
#define LINE_BYTES_MAX ((NAMES_MAX + 1) * (size_t)PATH_MAX)
#define INCLUDE_HINT "; --include '*' takes all files, --include PATTERN only those that match"

enum selection_rule { BY_EXCLUDE, BY_INCLUDE, BY_SHOALIGNORE, BY_GITIGNORE, BY_EDITOR, RULES };

static const struct {
    const char *by;
    const char *remedy;
} wordings[RULES] = {
    [BY_EXCLUDE] = { "by --exclude", "" },
    [BY_INCLUDE] = { "for not matching --include", "" },
    [BY_SHOALIGNORE] = { "by .shoalignore", INCLUDE_HINT },
    [BY_GITIGNORE] = { "by .gitignore", INCLUDE_HINT },
    [BY_EDITOR] = { "as editors' copies or system files", INCLUDE_HINT },
};

struct selection_folder {
    struct selection_folder *outer;
    struct ignore_list own; /* .shoalignore */
    struct ignore_list git;
    size_t len;               /* of its real path, which `place` begins with */
    bool is_included;         /* it, or a folder above it */
    enum selection_rule rule; /* that leaves out all in it but what is included; RULES: none */
};

struct file_selection {
    struct ingest_report *report;
    struct ignore_list include;
    struct ignore_list exclude;
    bool obeys_ignore_files;
    struct selection_folder *folder; /* the innermost */
    struct selection_folder *named;  /* those further out lie above it in its repository */
    struct selection_folder next;    /* what selection_takes() found of the last folder */
    char place[PATH_MAX];            /* the real path of the last entry; "" for the root */
    struct {
        size_t count;
        struct buf names;
    } left_out[RULES];
    uint64_t reported; /* a hash of the last lines */
};

enum shoal_err selection_new(const char *include, const char *exclude, struct ingest_report *report,
                             struct file_selection **out)
{
    *out = NULL;
    struct file_selection *s = mem_calloc(1, sizeof(*s));
    if (s == NULL) {
        return SHOAL_ENOMEM;
    }
    s->report = report;
    ignore_init(&s->include);
    ignore_init(&s->exclude);
    s->include.ignores_case = true;
    s->exclude.ignores_case = true;
    for (size_t i = 0; i < RULES; i++) {
        buf_init(&s->left_out[i].names, LINE_BYTES_MAX);
    }
    enum shoal_err rc = ignore_add(&s->include, slice_from_str(include == NULL ? "" : include));
    if (rc == SHOAL_OK) {
        rc = ignore_add(&s->exclude, slice_from_str(exclude == NULL ? "" : exclude));
    }
    if (rc != SHOAL_OK) {
        selection_free(s);
        return rc;
    }
    *out = s;
    return SHOAL_OK;
}

void selection_free(struct file_selection *s)
{
    if (s == NULL) {
        return;
    }
    assert(s->folder == NULL);
    ignore_release(&s->include);
    ignore_release(&s->exclude);
    for (size_t i = 0; i < RULES; i++) {
        buf_release(&s->left_out[i].names);
    }
    mem_free(s);
}

void selection_obey_ignore_files(struct file_selection *s)
{
    s->obeys_ignore_files = true;
}

/* --- folders -------------------------------------------------------------------------------- */

/* Puts the path of a name in the folder that the first `len` bytes of `place` are. */
static bool join(const struct file_selection *s, size_t len, const char *name, char out[PATH_MAX])
{
    return snprintf(out, PATH_MAX, "%.*s/%s", (int)len, s->place, name) < PATH_MAX;
}

static bool holds(const struct file_selection *s, size_t len, const char *name)
{
    char path[PATH_MAX];
    return join(s, len, name, path) && access(path, F_OK) == 0;
}

/* Without its patterns a folder could give away what its owner keeps out, so it is not read. */
static bool read_patterns(struct file_selection *s, size_t len, const char *name,
                          struct ignore_list *to)
{
    char path[PATH_MAX];
    struct errbuf why = { 0 };
    const enum shoal_err rc = join(s, len, name, path) ? ignore_add_file(to, path, &why) : SHOAL_OK;
    if (rc != SHOAL_OK) {
        (void)err_prefix(&why, rc, "its folder is left out");
        report_failed(s->report, path, err_why(&why, rc));
    }
    return rc == SHOAL_OK;
}

static void pop(struct file_selection *s)
{
    struct selection_folder *folder = s->folder;
    s->folder = folder->outer;
    ignore_release(&folder->own);
    ignore_release(&folder->git);
    mem_free(folder);
}

static void pop_all(struct file_selection *s)
{
    while (s->folder != NULL) {
        pop(s);
    }
    s->named = NULL;
}

static bool push(struct file_selection *s, size_t len)
{
    struct selection_folder *folder = mem_alloc(sizeof(*folder));
    if (folder == NULL) {
        report_errno(s->report, s->place, ENOMEM);
        return false;
    }
    *folder = s->next;
    folder->outer = s->folder;
    folder->len = len;
    ignore_init(&folder->own);
    ignore_init(&folder->git);
    s->folder = folder;
    if (!read_patterns(s, len, ".shoalignore", &folder->own) ||
        !read_patterns(s, len, ".gitignore", &folder->git)) {
        pop(s);
        return false;
    }
    return true;
}

/* What the ignore files say of `place`. *rule is the kind of file that says it. */
static enum ignore_verdict ask_files(const struct file_selection *s, bool is_folder,
                                     enum selection_rule *rule)
{
    for (*rule = BY_SHOALIGNORE; *rule <= BY_GITIGNORE; (*rule)++) {
        for (const struct selection_folder *f = s->folder; f != NULL; f = f->outer) {
            const enum ignore_verdict verdict = ignore_match(
                *rule == BY_GITIGNORE ? &f->git : &f->own, s->place + f->len + 1, is_folder);
            if (verdict != IGNORE_UNMATCHED) {
                return verdict;
            }
        }
    }
    return IGNORE_UNMATCHED;
}

/* Enters the folders from the top of the repository down to the one above `place`. If these ignore
 * the named folder itself, the user wants it all the same, and their patterns do not count. */
static bool enter_repository(struct file_selection *s)
{
    const size_t len = strlen(s->place);
    size_t top = len;
    while (top > 0 && !holds(s, top, ".git")) {
        top = (size_t)((const char *)memrchr(s->place, '/', top) - s->place);
    }
    while (top > 0 && top < len) {
        if (!push(s, top)) {
            return false;
        }
        enum selection_rule rule;
        top += 1 + strcspn(s->place + top + 1, "/");
        const char end = s->place[top];
        s->place[top] = '\0';
        if (ask_files(s, true, &rule) == IGNORE_MATCHED) {
            pop_all(s);
        }
        s->place[top] = end;
    }
    return true;
}

bool selection_enter(struct file_selection *s, const char *path)
{
    if (s->named != NULL) {
        return push(s, strlen(s->place));
    }
    if (realpath(path, s->place) == NULL) {
        report_errno(s->report, path, errno);
        return false;
    }
    s->place[strcmp(s->place, "/") == 0 ? 0 : strlen(s->place)] = '\0';
    s->next = (struct selection_folder){ .rule = RULES };
    if (!enter_repository(s) || !push(s, strlen(s->place))) {
        pop_all(s);
        return false;
    }
    s->named = s->folder;
    return true;
}

void selection_leave(struct file_selection *s)
{
    if (s->folder == s->named) {
        pop_all(s);
    } else {
        pop(s);
    }
}

/* --- entries -------------------------------------------------------------------------------- */

/* A .bak or .orig file counts only beside the file that it is a copy of. */
static bool is_leftover(const struct file_selection *s, const char *name)
{
    char original[NAME_MAX + 1];
    const char *dot = strrchr(name, '.');
    if (dot != NULL && (strcmp(dot, ".bak") == 0 || strcmp(dot, ".orig") == 0)) {
        (void)snprintf(original, sizeof(original), "%.*s", (int)(dot - name), name);
        return holds(s, s->folder->len, original);
    }
    return leftover_has_name(name);
}

/* The caller's patterns match from the named folder on, or the path as the caller wrote it. */
static bool is_matched(const struct file_selection *s, const struct ignore_list *list,
                       const char *path, bool is_folder)
{
    const enum ignore_verdict verdict = ignore_match(list, s->place + s->named->len + 1, is_folder);
    return (verdict == IGNORE_UNMATCHED ? ignore_match(list, path + (path[0] == '/'), is_folder)
                                        : verdict) == IGNORE_MATCHED;
}

static bool leave_out(struct file_selection *s, enum selection_rule rule, const char *path,
                      bool is_folder)
{
    const size_t before = s->left_out[rule].count++;
    if (before < NAMES_MAX) {
        buf_printf(&s->left_out[rule].names, "%s%s%s", before == 0 ? "" : ", ", path,
                   is_folder ? "/" : "");
    }
    return false;
}

bool selection_takes(struct file_selection *s, const char *path, bool is_folder)
{
    const char *slash = strrchr(path, '/');
    const char *name = slash == NULL ? path : slash + 1;
    const size_t room = sizeof(s->place) - s->folder->len;
    if ((size_t)snprintf(s->place + s->folder->len, room, "/%s", name) >= room) {
        report_failed(s->report, path, "its path is too long");
        return false;
    }
    enum selection_rule rule;
    const enum ignore_verdict verdict = ask_files(s, is_folder, &rule);
    if (name[0] == '.' && !(verdict == IGNORE_NEGATED && rule == BY_SHOALIGNORE)) {
        return false;
    }
    if (is_matched(s, &s->exclude, path, is_folder)) {
        return leave_out(s, BY_EXCLUDE, path, is_folder);
    }
    if (s->obeys_ignore_files && verdict == IGNORE_MATCHED) {
        return leave_out(s, rule, path, is_folder);
    }
    s->next = (struct selection_folder){ .is_included = true, .rule = RULES };
    if (is_matched(s, &s->include, path, is_folder)) {
        return true;
    }
    s->next.is_included = s->folder->is_included;
    s->next.rule = verdict == IGNORE_MATCHED ? rule : s->folder->rule;
    if (s->next.rule != RULES) {
        return (is_folder && (ignore_leads_into(&s->include, s->place + s->named->len + 1) ||
                              ignore_leads_into(&s->include, path + (path[0] == '/')))) ||
               leave_out(s, s->next.rule, path, is_folder);
    }
    if (is_folder) {
        return true;
    }
    if (verdict == IGNORE_UNMATCHED && is_leftover(s, name)) {
        return leave_out(s, BY_EDITOR, path, false);
    }
    return s->include.patterns.len == 0 || s->folder->is_included ||
           leave_out(s, BY_INCLUDE, path, false);
}

void selection_report(struct file_selection *s)
{
    uint64_t hash = 0;
    for (size_t i = 0; i < RULES; i++) {
        const struct buf *names = &s->left_out[i].names;
        hash = hash64_seeded(names->data, names->len, hash + s->left_out[i].count);
    }
    for (size_t i = 0; i < RULES; i++) {
        char more[48] = "";
        char line[LINE_BYTES_MAX];
        const size_t count = s->left_out[i].count;
        struct buf *names = &s->left_out[i].names;
        if (count > NAMES_MAX) {
            (void)snprintf(more, sizeof(more), " and %zu more", count - NAMES_MAX);
        }
        if (count > 0 && hash != s->reported) {
            (void)snprintf(line, sizeof(line), "left out %s: %.*s%s%s", wordings[i].by,
                           (int)names->len, names->len == 0 ? "" : names->data, more,
                           s->obeys_ignore_files ? "" : wordings[i].remedy);
            report_note(s->report, NULL, line);
        }
        buf_reset(names);
        s->left_out[i].count = 0;
    }
    s->reported = hash;
}
