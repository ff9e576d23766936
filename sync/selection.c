#include "sync/selection.h"

#include "base/hash.h"
#include "base/mem.h"
#include "extract/leftover.h"
#include "sync/work_trees.h"
#include "text/secret.h"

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

static const struct {
    const char *by;
    const char *remedy;
} wordings[SELECTION_RULES] = {
    [BY_EXCLUDE] = { "by --exclude", "" },
    [BY_INCLUDE] = { "for not matching --include", "" },
    [BY_SHOALIGNORE] = { "by .shoalignore", "" },
    [BY_GITIGNORE] = { "by .gitignore", INCLUDE_HINT },
    [BY_HIDDEN] = { "as hidden", LEFT_OUT_REMEDY },
    [BY_SECRET] = { "as files of secrets", LEFT_OUT_REMEDY },
    [BY_EDITOR] = { "as editors' copies or system files", INCLUDE_HINT },
};

struct selection_folder {
    struct selection_folder *outer;
    struct ignore_list own; /* .shoalignore */
    struct ignore_list git;
    size_t len;               /* of its real path, which `place` begins with */
    size_t work_tree_len;     /* of the path of the innermost work tree; 0: it lies in none */
    bool is_included;         /* it, or a folder above it */
    enum selection_rule rule; /* that leaves out all in it but what is included */
    enum selection_rule untracked_rule; /* that leaves out all in it but what is tracked */
};

struct file_selection {
    struct ingest_report *report;
    char *include_lines;
    struct ignore_list include;
    struct ignore_list exclude;
    bool obeys_ignore_files;
    struct work_trees *work_trees;  /* NULL: what Git tracks does not count */
    struct selection_remote remote; /* without `holds`: the files are local */
    enum selection_rule last_rule;
    bool is_last_named;
    struct selection_folder *folder; /* the innermost */
    struct selection_folder *named;  /* those further out lie above it in its repository */
    struct selection_folder next;    /* what selection_takes() found of the last folder */
    char place[PATH_MAX];            /* the real path of the last entry; "" for the root */
    struct {
        size_t count;
        struct buf names;
    } left_out[SELECTION_RULES];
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
    s->include.ignores_case = s->exclude.ignores_case = true;
    for (size_t i = 0; i < SELECTION_RULES; i++) {
        buf_init(&s->left_out[i].names, LINE_BYTES_MAX);
    }
    s->include_lines = mem_strdup(include == NULL ? "" : include);
    enum shoal_err rc = s->include_lines == NULL
                            ? SHOAL_ENOMEM
                            : ignore_add(&s->include, slice_from_str(s->include_lines));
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
    mem_free(s->include_lines);
    ignore_release(&s->include);
    ignore_release(&s->exclude);
    for (size_t i = 0; i < SELECTION_RULES; i++) {
        buf_release(&s->left_out[i].names);
    }
    mem_free(s);
}

void selection_obey_ignore_files(struct file_selection *s)
{
    s->obeys_ignore_files = true;
}

void selection_read_tracked(struct file_selection *s, struct work_trees *trees)
{
    s->obeys_ignore_files = true;
    s->work_trees = trees;
}

void selection_use_remote(struct file_selection *s, struct selection_remote remote)
{
    s->remote = remote;
    s->work_trees = NULL;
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
    return join(s, len, name, path) &&
           (s->remote.holds != NULL ? s->remote.holds(s->remote.arg, path + 1)
                                    : access(path, F_OK) == 0);
}

/* Without its patterns a folder could give away what its owner keeps out, so it is not read. */
static bool read_patterns(struct file_selection *s, size_t len, const char *name,
                          struct ignore_list *to)
{
    char path[PATH_MAX];
    struct errbuf why = { 0 };
    if (!join(s, len, name, path)) {
        return true;
    }
    const enum shoal_err rc = s->remote.holds != NULL
                                  ? s->remote.read(s->remote.arg, path + 1, to, &why)
                                  : ignore_add_file(to, path, &why);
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
    if (s->work_trees != NULL && holds(s, len, ".git")) {
        folder->work_tree_len = len;
    }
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
    s->next.work_tree_len = top;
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
    s->place[0] = '\0';
    if (s->remote.holds == NULL && realpath(path, s->place) == NULL) {
        report_errno(s->report, path, errno);
        return false;
    }
    s->place[strcmp(s->place, "/") == 0 ? 0 : strlen(s->place)] = '\0';
    s->next = (struct selection_folder){ .rule = BY_NO_RULE };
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
    s->last_rule = rule;
    if (before < NAMES_MAX) {
        buf_printf(&s->left_out[rule].names, "%s%s%s", before == 0 ? "" : ", ", path,
                   is_folder ? "/" : "");
    }
    return false;
}

/* The entry that is being decided. Its real path is `place`. */
struct selection_entry {
    const char *path, *name;
    bool is_folder;
    enum ignore_verdict verdict; /* of the ignore files */
    enum selection_rule by;      /* the kind of file that has given the verdict */
    bool is_wanted;              /* A .shoalignore has it behind "!". */
};

/* A folder is tracked if any file below it is. */
static bool is_tracked(const struct file_selection *s, const struct selection_entry *e)
{
    char path[PATH_MAX + 1];
    const size_t top = s->folder->work_tree_len;
    if (s->work_trees == NULL || top == 0) {
        return false;
    }
    (void)snprintf(path, sizeof(path), "%s%s", s->place + top + 1, e->is_folder ? "/" : "");
    return work_trees_track(s->work_trees, slice_make(s->place, top), slice_from_str(path));
}

/* A pattern such as "!*.json" is written for other files, and so does not vouch for a secret. */
static bool is_named(const struct file_selection *s, const struct selection_entry *e)
{
    bool is_so = false;
    for (const struct selection_folder *f = s->folder; e->is_wanted && f != NULL; f = f->outer) {
        is_so = is_so || ignore_takes_by_name(&f->own, s->place + f->len + 1, e->is_folder);
    }
    return is_so;
}

static bool is_secret(const struct file_selection *s, const struct selection_entry *e)
{
    return !s->is_last_named && secret_has_name(slice_from_str(s->place + 1), e->is_folder);
}

/* An entry that the user's own patterns name counts for those. It is not listed, since the remedy
 * of that line would not take it in. */
static bool leave_hidden_out(struct file_selection *s, const struct selection_entry *e)
{
    if (is_matched(s, &s->exclude, e->path, e->is_folder)) {
        s->last_rule = BY_EXCLUDE;
    } else if (e->verdict == IGNORE_MATCHED) {
        s->last_rule = e->by;
    } else if (s->include.patterns.len > 0 && !s->folder->is_included &&
               !is_matched(s, &s->include, e->path, e->is_folder)) {
        s->last_rule = BY_INCLUDE;
    } else if (strcmp(e->name, ".gitignore") != 0 && strcmp(e->name, ".DS_Store") != 0) {
        return leave_out(s, is_secret(s, e) ? BY_SECRET : BY_HIDDEN, e->path, e->is_folder);
    }
    return false;
}

/* Applies the caller's patterns and the rules that follow them. */
static bool passes_patterns(struct file_selection *s, const struct selection_entry *e)
{
    const char *path = e->path;
    if (is_matched(s, &s->exclude, path, e->is_folder)) {
        return leave_out(s, BY_EXCLUDE, path, e->is_folder);
    }
    if (e->verdict == IGNORE_MATCHED && (s->obeys_ignore_files || e->by == BY_SHOALIGNORE)) {
        return leave_out(s, e->by, path, e->is_folder);
    }
    if (is_matched(s, &s->include, path, e->is_folder)) {
        s->next.is_included = true;
        return true;
    }
    s->next.is_included = s->folder->is_included;
    s->next.rule = e->verdict == IGNORE_MATCHED ? e->by : s->folder->rule;
    if (s->next.rule != BY_NO_RULE) {
        return (e->is_folder && (ignore_leads_into(&s->include, s->place + s->named->len + 1) ||
                                 ignore_leads_into(&s->include, path + (path[0] == '/')))) ||
               leave_out(s, s->next.rule, path, e->is_folder);
    }
    if (e->is_folder) {
        return true;
    }
    if (e->verdict == IGNORE_UNMATCHED && is_leftover(s, e->name) && !is_tracked(s, e)) {
        return leave_out(s, BY_EDITOR, path, false);
    }
    return s->include.patterns.len == 0 || s->folder->is_included ||
           leave_out(s, BY_INCLUDE, path, false);
}

/* Returns the rule that leaves the entry out unless Git tracks it. */
static enum selection_rule rule_if_untracked(struct file_selection *s,
                                             const struct selection_entry *e)
{
    if (e->is_wanted) {
        return BY_NO_RULE;
    }
    if (e->name[0] == '.' && !ignore_spells_hidden(s->include_lines, slice_from_str(e->name))) {
        return s->folder->untracked_rule == BY_GITIGNORE ? BY_GITIGNORE : BY_HIDDEN;
    }
    return s->work_trees != NULL && e->verdict == IGNORE_MATCHED && e->by == BY_GITIGNORE
               ? BY_GITIGNORE
               : s->folder->untracked_rule;
}

bool selection_takes(struct file_selection *s, const char *path, bool is_folder)
{
    const char *slash = strrchr(path, '/');
    struct selection_entry e = { path, slash == NULL ? path : slash + 1, .is_folder = is_folder };
    const size_t room = sizeof(s->place) - s->folder->len;
    s->last_rule = BY_NO_RULE;
    if ((size_t)snprintf(s->place + s->folder->len, room, "/%s", e.name) >= room) {
        report_failed(s->report, path, "its path is too long");
        return false;
    }
    e.verdict = ask_files(s, is_folder, &e.by);
    e.is_wanted = e.verdict == IGNORE_NEGATED && e.by == BY_SHOALIGNORE;
    s->is_last_named = is_named(s, &e);
    /* A .shoalignore would show the names that it keeps from readers. */
    if (!e.is_wanted && (strcmp(e.name, ".git") == 0 || strcmp(e.name, ".shoalignore") == 0)) {
        return false;
    }
    s->next = (struct selection_folder){ .work_tree_len = s->folder->work_tree_len };
    const enum selection_rule rule = s->next.untracked_rule = rule_if_untracked(s, &e);
    if (rule != BY_NO_RULE && !is_tracked(s, &e)) {
        return rule == BY_HIDDEN || (e.verdict == IGNORE_MATCHED && e.by != rule)
                   ? leave_hidden_out(s, &e)
                   : leave_out(s, rule, path, is_folder);
    }
    if (rule != BY_NO_RULE && e.verdict == IGNORE_MATCHED && e.by == BY_GITIGNORE) {
        e.verdict = IGNORE_UNMATCHED;
        s->next.untracked_rule = BY_GITIGNORE;
    }
    return passes_patterns(s, &e) &&
           (!is_secret(s, &e) || leave_out(s, BY_SECRET, path, is_folder));
}

bool selection_takes_link(struct file_selection *s, const char *path, const char *target)
{
    return s->is_last_named || !secret_is_on_path(slice_from_str(target)) ||
           leave_out(s, BY_SECRET, path, false);
}

bool selection_last_is_named(const struct file_selection *s)
{
    return s->is_last_named;
}

enum selection_rule selection_last_rule(const struct file_selection *s)
{
    return s->last_rule;
}

bool selection_took_part(const struct file_selection *s)
{
    return s->next.untracked_rule != BY_NO_RULE;
}

void selection_report(struct file_selection *s, uint64_t *reported)
{
    uint64_t hash = 0;
    for (size_t i = 0; i < SELECTION_RULES; i++) {
        const struct buf *names = &s->left_out[i].names;
        hash = hash64_seeded(names->data, names->len, hash + s->left_out[i].count);
    }
    for (size_t i = 0; i < SELECTION_RULES; i++) {
        char more[48] = "";
        char line[LINE_BYTES_MAX];
        const size_t count = s->left_out[i].count;
        struct buf *names = &s->left_out[i].names;
        const bool is_remedy = !s->obeys_ignore_files || i == BY_HIDDEN || i == BY_SECRET;
        if (count > NAMES_MAX) {
            (void)snprintf(more, sizeof(more), " and %zu more", count - NAMES_MAX);
        }
        if (count > 0 && hash != *reported) {
            (void)snprintf(line, sizeof(line), "left out %s: %.*s%s%s", wordings[i].by,
                           (int)names->len, names->len == 0 ? "" : names->data, more,
                           is_remedy ? wordings[i].remedy : "");
            report_note_of(s->report, NOTE_IGNORED, NULL, line);
        }
        buf_reset(names);
        s->left_out[i].count = 0;
    }
    *reported = hash;
}
