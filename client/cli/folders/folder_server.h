/* Folder server: the one shoald that keeps the indexes of all of a user's folders. The first
 * command starts it, and it ends by itself (server/process/supervisor.h). A command that needs
 * other models, providers or mounts while that one is in use gets a further server, with indexes of
 * its own.
 *
 * It has no port, so other containers with this directory reach it too. But it reads files by its
 * own mounts, and serves only commands that see the same there (folder_mounts.h). Requests need its
 * key, which each start draws anew. Its directory has:
 *
 *     lock      Its bytes are locks (base/folder_lock.h).
 *     socket    Commands connect to it.
 *     inbox     It takes connections of HTTP from commands (folder_port.h).
 *     key       The server's key.
 *     program   The version and the time of the program.
 *     record    The server's key, and the record of what it was started with (folder_settings.h).
 *     mounts    The server's table of mounts at its start.
 *     output    The server's standard output: one line when it is ready.
 *     log       The server's standard error.
 *     data/     The server's data directory.
 *     indexes/  See folder_index.h.
 *     2/ ...    The same for each further server.
 *
 * Servers before 0.7.0 listen on ports, and have the files `started` and `ready` in the place of
 * `record` and `output`. So each version finds no record of the other's server, and replaces it.
 *
 * Threads: one at a time. All calls may block. */
#ifndef SHOAL_CLIENT_CLI_FOLDER_SERVER_H
#define SHOAL_CLIENT_CLI_FOLDER_SERVER_H

#include "base/clock.h"
#include "base/digest.h"
#include "base/disk.h"
#include "base/folder_lock.h"
#include "client/shoal.h"

#include <sys/types.h>

#define FOLDER_SERVERS_MAX 4
#define FOLDER_INBOX "inbox"
#define FOLDER_URL_MAX (DISK_PATH_MAX + 16)

struct folder_address {
    const char *dir; /* the `dir` of its folder_server */
    char key[DIGEST_HEX_LEN + 1];
};

struct folder_server {
    const struct clock *clock;
    int lock_fd;
    pid_t child;            /* the last server that this process has started; 0: none */
    bool is_bare;           /* That server has no models, and serves only this visit. */
    bool has_joined;        /* the server at `address` */
    bool has_its_providers; /* The command that has joined names them all. */
    bool has_other_mounts;  /* That has kept the command from joining. */
    struct folder_address address;
    char dir[DISK_PATH_MAX];
};

/* How a command joins. */
struct folder_joiner {
    const char *const *paths; /* that the server reads or writes for it */
    size_t paths_len;
    uint64_t files;    /* a hash of the files that it names */
    bool is_assistant; /* Its host drops variables, so it takes the server's, but for providers. */
    bool is_patient;   /* It waits some seconds for a command with other settings to end. */
};

/* Touches no file. */
void folder_server_init(struct folder_server *s, const char *dir, const struct clock *clock);
/* Does that for all servers of a user. `dir` is that of the first. */
void folder_servers_init(struct folder_server all[FOLDER_SERVERS_MAX], const char *dir,
                         const struct clock *clock);
/* Makes no file. */
bool folder_server_is_running(const struct folder_server *s);
/* Counts this process as a busy user of a server that serves its settings, and sets s->address. It
 * starts a server, or replaces one that is outdated or has other settings. Call it again to get
 * over a server's end. SHOAL_ECONFLICT: a command with other models, providers or mounts is busy.
 */
SHOAL_MUST_CHECK enum shoal_err folder_server_join(struct folder_server *s,
                                                   const struct folder_joiner *joiner,
                                                   struct errbuf *why);
/* Returns whether the server that runs sees the same files at these paths as this process. */
bool folder_server_sees(const struct folder_server *s, const char *const *paths, size_t len);
/* Says that these files are open with the server's providers, until folder_server_leave. Meanwhile
 * a command on the same files may join, although it names no provider. */
void folder_server_grant(const struct folder_server *s, uint64_t files);
/* The process is no longer busy, so others may replace the server. */
void folder_server_leave(const struct folder_server *s);
/* Gives a handle of whichever server runs, or of a bare one. It is for work that needs no model. */
SHOAL_MUST_CHECK enum shoal_err folder_server_visit(struct folder_server *s, struct shoal **out,
                                                    struct errbuf *why);
/* Waits until a server that runs has ended. SHOAL_ETIMEOUT. */
SHOAL_MUST_CHECK enum shoal_err folder_server_stop(struct folder_server *s, struct errbuf *why);
/* Stops a server whose settings file has changed, once no command is busy or after some seconds. */
SHOAL_MUST_CHECK enum shoal_err folder_server_stop_outdated(struct folder_server *s,
                                                            struct errbuf *why);
void folder_server_release(struct folder_server *s);

/* Writes the address for shoal_open. */
void folder_address_url(const struct folder_address *a, char out[FOLDER_URL_MAX]);
/* Opens a handle with this key, whose requests may take an hour. */
SHOAL_MUST_CHECK enum shoal_err folder_server_connect(const struct folder_server *s,
                                                      const char *key, struct shoal **out,
                                                      struct errbuf *why);
/* Waits for a lock of type F_RDLCK or F_WRLCK, after a join or a visit. */
SHOAL_MUST_CHECK enum shoal_err folder_server_lock(const struct folder_server *s,
                                                   enum folder_lock byte, short type,
                                                   struct errbuf *why);

#endif
