/* Folder: a folder or a file that a command is given in the place of a collection. Its index lies
 * in the user's data directory, and is served by a server of its own (folder_server.h).
 *
 * A pass stores the words of the files, and the server embeds them in the background. What takes
 * long here, OCR and the originals of many files, is left to a thread of the folder.
 *
 * Threads: folder_connect and folder_await from any; all else from one at a time. */
#ifndef SHOAL_CLIENT_CLI_FOLDER_H
#define SHOAL_CLIENT_CLI_FOLDER_H

#include "base/config.h"
#include "client/cli/folder_server.h"
#include "client/shoal.h"

/* The one collection of a folder's server. */
#define FOLDER_COLLECTION "documents"

struct folder;

/* Returns whether the word is a path. A collection's name never is one. */
bool folder_is_path(const char *word);
/* Gives the path of `name` in ~/.local/share/shoal, or where XDG_DATA_HOME says. */
SHOAL_MUST_CHECK enum shoal_err folder_data_path(const char *name, char out[DISK_PATH_MAX],
                                                 struct errbuf *why);

/* Starts nothing and stores nothing. It makes the folder's parent the working directory, so that
 * documents have the same ids from wherever they are asked. The arguments outlive the folder. */
SHOAL_MUST_CHECK enum shoal_err folder_new(const char *path, const struct config *options,
                                           const struct clock *clock, struct folder **out,
                                           struct errbuf *why);
/* Close its handles first. NULL is fine. */
void folder_free(struct folder *f);
/* Returns the directory of the index. */
const char *folder_index_dir(const struct folder *f);
/* Returns the path of the file that a word means: a document's id, or else a path within the
 * folder. Without a word that is the folder itself if it is a file, and else NULL. */
const char *folder_file(const struct folder *f, const char *word, char room[DISK_PATH_MAX]);

/* Gives a new handle of the folder's server, which is started if none runs. `address` may be NULL.
 */
SHOAL_MUST_CHECK enum shoal_err folder_connect(struct folder *f, uint32_t timeout_ms,
                                               struct shoal **out, struct folder_address *address,
                                               struct errbuf *why);

/* Each member may be NULL. They are called from any thread, one call at a time. */
struct folder_listener {
    bool (*is_canceled)(void *arg);
    void (*on_folder)(void *arg, const char *path); /* before each folder is read */
    void (*on_stored)(void *arg);                   /* once, when a long pass has stored some */
    /* Returns whether files may have changed since the pass began. A long pass then ends early. */
    bool (*is_outdated)(void *arg);
    void (*on_current)(void *arg); /* when a long pass has stored all removals and edits */
    void *arg;
    bool needs_originals; /* folder_await waits for them, however long that takes. */
};

/* Brings the index up to date: stores the files that are new or changed, and removes those that are
 * gone or ignored. What it does goes to standard error, and it is silent if nothing has changed. A
 * file that cannot be read is no failure. SHOAL_ENOTFOUND: no file has ever been stored.
 * SHOAL_ECANCELED. A pass that was outdated succeeds, and leaves files to the next one. */
SHOAL_MUST_CHECK enum shoal_err folder_sync(struct folder *f,
                                            const struct folder_listener *listener,
                                            struct errbuf *why);

/* Waits for the vectors and the scans that are left, if that takes only some seconds or --wait is
 * given. Unless it is `quiet` it shows the progress, and says what it does not wait for. */
SHOAL_MUST_CHECK enum shoal_err folder_await(struct folder *f,
                                             const struct folder_listener *listener, bool quiet,
                                             struct errbuf *why);

#endif
