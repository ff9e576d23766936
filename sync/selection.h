/* Selection: which of the files and folders below a named folder are ingested.
 *
 * The first of these rules that applies decides:
 *     1. a hidden name is left out, unless a .shoalignore has it behind "!"
 *     2. what the caller excludes is left out
 *     3. what the caller includes is taken
 *     4. .shoalignore and .gitignore decide, in this order, from the entry's own folder up to the
 *        top of its git repository, or to the named folder if it lies in none
 *     5. editors' copies and system files are left out
 *     6. if the caller includes anything, files outside the included folders are left out
 *
 * Threads: one. */
#ifndef SHOAL_SYNC_SELECTION_H
#define SHOAL_SYNC_SELECTION_H

#include "base/err.h"
#include "sync/report.h"

#include <stdbool.h>

struct file_selection;

/* The patterns are lines of a .gitignore, or NULL; they are copied, and ignore case. `report` is
 * borrowed, and is told of ignore files that cannot be read. SHOAL_ENOMEM, SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err selection_new(const char *include, const char *exclude,
                                              struct ingest_report *report,
                                              struct file_selection **out);
void selection_free(struct file_selection *s);
/* From now on, what an ignore file names is left out even if the caller includes it. */
void selection_obey_ignore_files(struct file_selection *s);

/* Reads the ignore files of a folder, until selection_leave(). The outermost folder is a named one;
 * each other is one that selection_takes() has just taken. False: the folder must not be read,
 * which was reported, and is not left. Blocks. */
bool selection_enter(struct file_selection *s, const char *path);
void selection_leave(struct file_selection *s);

/* Decides about an entry of the innermost folder. `path` is that folder's, a slash and a name. */
bool selection_takes(struct file_selection *s, const char *path, bool is_folder);

/* Reports a line for each rule that has left something out since the last call, unless the lines
 * are those of the last call. */
void selection_report(struct file_selection *s);

#endif
