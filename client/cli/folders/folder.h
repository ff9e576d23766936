/* Folder: the folders and files that a command is given in the place of a collection. The server of
 * all folders (folder_server.h) follows them as the source of an index (folder_index.h). That index
 * may have more files, and then a token (folder_token.h) confines the command.
 *
 * Threads: sessions begin and end on any, and each belongs to one; all else from one at a time. */
#ifndef SHOAL_CLIENT_CLI_FOLDER_H
#define SHOAL_CLIENT_CLI_FOLDER_H

#include "client/cli/core/cli.h"
#include "client/cli/folders/folder_token.h"

/* The route of an index's one source, below its collection's. */
#define FOLDER_SOURCE "/sources/folder"

/* While a command has a session, the server keeps that command's models and providers. */
struct folder_session {
    struct shoal *db;    /* sees the named files; NULL: the session is not open */
    struct shoal *admin; /* may do everything */
    struct folder_address address;
    char collection[FOLDER_NAME_MAX];
    char dir[DISK_PATH_MAX]; /* of the index */
    char token[FOLDER_TOKEN_MAX];
    bool is_new;         /* This command has made the index. */
    bool has_scans_left; /* after folder_await */
};

/* Makes a path absolute, and resolves "~/" and the links in as much of it as exists. */
SHOAL_MUST_CHECK enum shoal_err folder_resolve(const char *given, char out[DISK_PATH_MAX],
                                               struct errbuf *why);

/* Starts nothing and stores nothing. Without paths its sessions have no collection. `cli` outlives
 * the folder. Free *out also after a failure. */
SHOAL_MUST_CHECK enum shoal_err folder_new(const struct cli *cli, const char *const *paths,
                                           size_t len, struct folder **out, struct errbuf *why);
/* Says that the environment is a host's, and not the user's. Call it before the first session. */
void folder_serve_assistant(struct folder *f);
/* Asks for an index that can be published. Call it before the first session. */
void folder_want_publishing(struct folder *f);
/* Says that the server will write to this resolved path. Call it before the first session. */
SHOAL_MUST_CHECK enum shoal_err folder_will_write(struct folder *f, const char *path);
/* End its sessions first. NULL is fine. */
void folder_free(struct folder *f);
const struct folder_files *folder_named(const struct folder *f);
/* Returns the path of the file that a word means within or beside a named folder, or else the word.
 * Without a word that is the one named file, or NULL. */
const char *folder_file(const struct folder *f, const char *word, char room[DISK_PATH_MAX]);

/* Opens a session that is zeroed or ended, or renews an open one. If need be it starts the server
 * and has it follow the files; otherwise it sends no request. After a failure the session is ended.
 */
SHOAL_MUST_CHECK enum shoal_err folder_begin(struct folder *f, struct folder_session *session,
                                             struct errbuf *why);
/* Renews a session after a request has failed. Returns whether it has another server now. */
bool folder_recover(struct folder *f, struct folder_session *session);
/* Accepts a session that is not open. */
void folder_end(struct folder *f, struct folder_session *session);

#endif
