/* Work trees: a cache of the Git indexes (git_index.h) that a selection has asked for. A work tree
 * is a folder with a `.git`, which for a submodule or a linked work tree is a file that names the
 * repository's directory.
 *
 * An index that cannot be read is reported, and keeps the paths that it last had.
 *
 * Threads: one, but any may call work_trees_are_stale(). All calls block. */
#ifndef SHOAL_SYNC_WORK_TREES_H
#define SHOAL_SYNC_WORK_TREES_H

#include "sync/report.h"

struct work_trees {
    struct ingest_report *report; /* borrowed */
    struct mutex mutex;           /* guards changes of the list, and of its versions */
    struct work_tree *first;
};

void work_trees_init(struct work_trees *t, struct ingest_report *report);
void work_trees_release(struct work_trees *t);

/* Returns whether the work tree at the absolute path `top` has `path`, as git_index_has(). */
bool work_trees_track(struct work_trees *t, struct slice top, struct slice path);
/* Returns whether an index file has changed since it was read. */
bool work_trees_are_stale(struct work_trees *t);
/* Reads those files again, and returns whether any has other paths now. */
bool work_trees_refresh(struct work_trees *t);

#endif
