#include "sync/work_trees.h"

#include "base/mem.h"
#include "base/scan.h"
#include "sync/files.h"
#include "sync/git_index.h"
#include "sync/regular_file.h"

#include <limits.h>
#include <stdio.h>

#define GITDIR "gitdir: "

struct work_tree {
    struct work_tree *next;
    struct git_index index;
    uint64_t version; /* of the index file; 0: there is none */
    char top[];
};

/* Gives the repository's directory. A `.git` that names none gives a path without an index. */
static void find_git_dir(const struct work_tree *tree, char out[PATH_MAX])
{
    struct buf text;
    buf_init(&text, PATH_MAX);
    (void)snprintf(out, PATH_MAX, "%s/.git", tree->top);
    if (regular_file_read(out, &text, NULL) == SHOAL_OK && line_begins(buf_slice(&text), GITDIR)) {
        const struct slice dir = line_strip(line_from(buf_slice(&text), strlen(GITDIR)), "\r\n");
        (void)snprintf(out, PATH_MAX, "%s/%.*s", line_begins(dir, "/") ? "" : tree->top,
                       (int)dir.len, dir.data);
    }
    buf_release(&text);
}

static uint64_t version_of(const struct work_tree *tree)
{
    char path[PATH_MAX];
    struct stat st;
    find_git_dir(tree, path);
    (void)slice_put(path, sizeof(path), strlen(path), SLICE_LIT("/index"));
    return stat(path, &st) == 0 ? files_version(&st) : 0;
}

/* Returns whether the paths have changed. */
static bool refresh(struct work_trees *t, struct work_tree *tree)
{
    const uint64_t version = version_of(tree);
    if (version == tree->version) {
        return false;
    }
    mutex_lock(&t->mutex);
    tree->version = version;
    mutex_unlock(&t->mutex);
    char git_dir[PATH_MAX];
    struct git_index index;
    struct errbuf why = { 0 };
    find_git_dir(tree, git_dir);
    const enum shoal_err rc = git_index_read(git_dir, &index, &why);
    if (rc != SHOAL_OK) {
        (void)err_prefix(&why, rc, "tracked files may be left out for the index in %s", git_dir);
        report_note(t->report, NULL, why.text);
        git_index_release(&index);
        return false;
    }
    const bool has_changed = !git_index_equal(&index, &tree->index);
    git_index_release(&tree->index);
    tree->index = index;
    return has_changed;
}

void work_trees_init(struct work_trees *t, struct ingest_report *report)
{
    *t = (struct work_trees){ .report = report };
    mutex_init(&t->mutex);
}

void work_trees_release(struct work_trees *t)
{
    while (t->first != NULL) {
        struct work_tree *tree = t->first;
        t->first = tree->next;
        git_index_release(&tree->index);
        mem_free(tree);
    }
    mutex_release(&t->mutex);
}

bool work_trees_track(struct work_trees *t, struct slice top, struct slice path)
{
    struct work_tree *tree = t->first;
    while (tree != NULL && !slice_is(top, tree->top)) {
        tree = tree->next;
    }
    if (tree != NULL) {
        return git_index_has(&tree->index, path);
    }
    tree = mem_calloc(1, sizeof(*tree) + top.len + 1);
    if (tree == NULL) {
        report_note(t->report, NULL, "tracked files may be left out: out of memory");
        return false;
    }
    memcpy(tree->top, top.data, top.len);
    (void)refresh(t, tree);
    mutex_lock(&t->mutex);
    tree->next = t->first;
    t->first = tree;
    mutex_unlock(&t->mutex);
    return git_index_has(&tree->index, path);
}

bool work_trees_are_stale(struct work_trees *t)
{
    mutex_lock(&t->mutex);
    const struct work_tree *tree = t->first;
    while (tree != NULL && version_of(tree) == tree->version) {
        tree = tree->next;
    }
    mutex_unlock(&t->mutex);
    return tree != NULL;
}

bool work_trees_refresh(struct work_trees *t)
{
    bool has_changed = false;
    for (struct work_tree *tree = t->first; tree != NULL; tree = tree->next) {
        has_changed |= refresh(t, tree);
    }
    return has_changed;
}
