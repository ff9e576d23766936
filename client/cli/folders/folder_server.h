/* Folder server: the one shoald that keeps the indexes of all of a user's folders. The first
 * command starts it, and it ends by itself (server/process/supervisor.h). A command that needs
 * other models or providers while that one is in use gets a further server, with indexes of its
 * own.
 *
 * It listens on the loopback address, behind a key that only the user can read. Each start draws a
 * new key, so whoever takes its port afterwards learns nothing of use. Its directory has:
 *
 *     lock      Its bytes are locks (base/folder_lock.h).
 *     key       The server's key.
 *     program   The version and the time of the program.
 *     started   The server's key, and the record of what it was started with (folder_settings.h).
 *     http      Its last HTTP address, which the next start tries first.
 *     ready     The server's standard output: one line with its addresses.
 *     log       The server's standard error.
 *     data/     The server's data directory.
 *     indexes/  See folder_index.h.
 *     2/ ...    The same for each further server.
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

#define FOLDER_ADDRESS_MAX 64
#define FOLDER_SERVERS_MAX 4

struct folder_address {
    char http[FOLDER_ADDRESS_MAX]; /* HOST:PORT, as is `nng` */
    char nng[FOLDER_ADDRESS_MAX];
    char key[DIGEST_HEX_LEN + 1];
};

struct folder_server {
    const struct clock *clock;
    int lock_fd;
    pid_t child;            /* the last server that this process has started; 0: none */
    bool is_bare;           /* That server has no models, and serves only this visit. */
    bool has_joined;        /* the server at `address` */
    bool has_its_providers; /* The command that has joined names them all. */
    struct folder_address address;
    char dir[DISK_PATH_MAX];
};

/* How a command joins. */
struct folder_joiner {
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
 * over a server's end. SHOAL_ECONFLICT: a command with other models or providers is busy. */
SHOAL_MUST_CHECK enum shoal_err folder_server_join(struct folder_server *s,
                                                   const struct folder_joiner *joiner,
                                                   struct errbuf *why);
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

/* Opens a handle with this key, whose requests may take an hour. */
SHOAL_MUST_CHECK enum shoal_err folder_server_connect(const struct folder_server *s,
                                                      const char *key, struct shoal **out,
                                                      struct errbuf *why);
/* Waits for a lock of type F_RDLCK or F_WRLCK, after a join or a visit. */
SHOAL_MUST_CHECK enum shoal_err folder_server_lock(const struct folder_server *s,
                                                   enum folder_lock byte, short type,
                                                   struct errbuf *why);

#endif
