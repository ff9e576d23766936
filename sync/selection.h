/* Selection: which of the files and folders below a named folder or a remote are ingested.
 *
 * The first of these rules that applies decides. A "!" in a .shoalignore overrules 1 and 6.
 *     1. a hidden name is left out, unless Git tracks it or one of the caller's patterns spells it
 *     2. a name of secrets (text/secret.h) is left out, unless a "!" spells it out
 *     3. what the caller excludes is left out
 *     4. what the caller includes is taken, unless a .shoalignore leaves it out
 *     5. .shoalignore and .gitignore decide, in this order, from the entry's own folder up to the
 *        top of its git repository, or to the named folder if it lies in none. As in Git, a
 *        .gitignore does not apply to what is tracked
 *     6. editors' copies and system files are left out, unless Git tracks them
 *     7. if the caller includes anything, files outside the included folders are left out
 *
 * Whoever opens a file that was taken looks for secrets in its bytes too, unless it is named.
 *
 * Of a hidden or ignored folder with tracked files, only those are taken. What Git tracks counts
 * only after selection_read_tracked().
 *
 * Threads: one. */
#ifndef SHOAL_SYNC_SELECTION_H
#define SHOAL_SYNC_SELECTION_H

#include "base/err.h"
#include "sync/ignore.h"
#include "sync/left_out.h"
#include "sync/report.h"

#include <stdbool.h>

struct file_selection;
struct work_trees;

/* Stands in for the file system. Its paths are relative to the top of the remote. */
struct selection_remote {
    bool (*holds)(void *arg, const char *path);
    /* Does what ignore_add_file() does. */
    enum shoal_err (*read)(void *arg, const char *path, struct ignore_list *to, struct errbuf *why);
    void *arg;
};

/* The patterns are lines of a .gitignore, or NULL; they are copied, and ignore case. `report` is
 * borrowed, and is told of ignore files that cannot be read. SHOAL_ENOMEM, SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err selection_new(const char *include, const char *exclude,
                                              struct ingest_report *report,
                                              struct file_selection **out);
void selection_free(struct file_selection *s);
/* From now on, what a .gitignore names is left out even if the caller includes it. */
void selection_obey_ignore_files(struct file_selection *s);
/* From now on, ignore files are obeyed and what Git tracks counts. `trees` is borrowed. */
void selection_read_tracked(struct file_selection *s, struct work_trees *trees);
/* From now on, the named folder is the top of a remote, in which Git tracks nothing. */
void selection_use_remote(struct file_selection *s, struct selection_remote remote);

/* Reads the ignore files of a folder, until selection_leave(). The outermost folder is a named one;
 * each other is one that selection_takes() has just taken. False: the folder must not be read,
 * which was reported, and is not left. Blocks. */
bool selection_enter(struct file_selection *s, const char *path);
void selection_leave(struct file_selection *s);

/* Decides about an entry of the innermost folder. `path` is that folder's, a slash and a name. */
bool selection_takes(struct file_selection *s, const char *path, bool is_folder);
/* Decides about the file at the real path `target`, to which the entry that was just taken links.
 */
bool selection_takes_link(struct file_selection *s, const char *path, const char *target);
/* Returns whether a .shoalignore spells the last entry out, which is then read whatever it holds.
 */
bool selection_last_is_named(const struct file_selection *s);
/* Returns the rule that has left the last entry out. */
enum selection_rule selection_last_rule(const struct file_selection *s);
/* Returns whether the last entry is a folder of which only the tracked files are taken. */
bool selection_took_part(const struct file_selection *s);

/* Reports a line for each rule that has left something out since the last call, unless they are the
 * lines of which *reported is a hash. That is 0 at first. */
void selection_report(struct file_selection *s, uint64_t *reported);

#endif
