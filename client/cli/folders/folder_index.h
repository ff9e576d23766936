/* Folder index: which of the user's indexes has the files that a command names.
 *
 * An index is a collection of the folders' server, and a directory of the same name in indexes/.
 * Its index.json is written before the collection is made and removed after it is dropped, so a
 * command that is killed leaves no text that `shoal forget` does not find. Commands hold a shared
 * flock(2) on the directory of the index that they use.
 *
 * Threads: one, which holds LOCK_INDEXES. */
#ifndef SHOAL_CLIENT_CLI_FOLDER_INDEX_H
#define SHOAL_CLIENT_CLI_FOLDER_INDEX_H

#include "base/arena.h"
#include "base/json/json_body.h"
#include "base/json/json_type.h"
#include "client/cli/folders/folder_server.h"

#define FOLDER_NAME_MAX 64
#define FOLDER_LENDERS_MAX 4
#define FOLDER_ARENA_MAX (256U << 20)

struct folder_files {
    const char **paths; /* absolute, without links, sorted; none lies within another */
    size_t len;
    const char *include, *exclude; /* one pattern a line; never NULL */
    bool is_for_publishing; /* Their index has neither their places nor the files themselves. */
};

struct folder_index {
    struct folder_index *next;
    struct folder_files files;
    char name[FOLDER_NAME_MAX];
    char dir[DISK_PATH_MAX];
    char identity[64]; /* of its only path, which a move keeps; empty: none */
    char lenders[FOLDER_LENDERS_MAX][FOLDER_NAME_MAX]; /* whose vectors it reuses; may be empty */
    uint64_t providers; /* of the last command that named all its files (folder_settings.h) */
    uint64_t origin;    /* of its paths (folder_mounts.h); 0: not known */
    bool is_new;
};

struct folder_indexes {
    struct arena *arena; /* holds the list */
    const struct folder_server *server;
    struct shoal *db;
    const struct folder_files *named; /* by the command */
    struct folder_index *first;
};

extern const struct json_type folder_name_type; /* an index's name */

/* Returns whether the path is the folder's, or lies below it. */
bool folder_contains(const char *folder, const char *path);
/* Returns whether reading the folder reads the path too, or the tracked files in it. */
bool folder_reaches(const char *folder, const char *path);
/* Returns how many bytes of the paths, up to a slash, are no part of the documents' ids. */
size_t folder_base_len(const struct folder_files *files);
bool folder_files_equal(const struct folder_files *a, const struct folder_files *b);
/* Returns whether the indexed paths probably have some texts of the named ones. */
bool folder_files_are_alike(const struct folder_files *named, const struct folder_files *indexed);

/* Lists all indexes. The caller has set the other members. */
SHOAL_MUST_CHECK enum shoal_err folder_indexes_read(struct folder_indexes *all, struct errbuf *why);
/* Gives the index for the named files. It moves, widens or narrows one, or adds one. */
SHOAL_MUST_CHECK enum shoal_err folder_indexes_choose(struct folder_indexes *all,
                                                      struct folder_index **out,
                                                      struct errbuf *why);
/* Gives the index of exactly these files, which must outlive `all`. */
SHOAL_MUST_CHECK enum shoal_err folder_indexes_find_or_add(struct folder_indexes *all,
                                                           const struct folder_files *files,
                                                           struct folder_index **out,
                                                           struct errbuf *why);
bool folder_index_has_moved_to(const struct folder_index *index, const char *path);
/* Returns false if the index is that of other folders, which were mounted at its paths. */
bool folder_index_is_of_these_mounts(const struct folder_index *index);
/* Returns whether a running command uses the index. */
bool folder_index_is_used(const struct folder_index *index);
/* Writes a path or a part of one, with %XX for '%', control characters and what is not UTF-8. */
void folder_put_escaped(struct json_writer *w, struct slice path);
/* Writes the members "paths", "include" and "exclude". */
void folder_files_put(struct json_writer *w, const struct folder_files *files, bool escapes);

#endif
