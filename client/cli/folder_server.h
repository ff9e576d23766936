/* Folder server: the shoald that keeps one folder's index for all commands that use it. The first
 * command starts it, and it ends by itself when the last one has gone, however that ended.
 *
 * It listens on free ports of the loopback address, behind a key that only the user can read. The
 * index's directory has these files:
 *
 *     lock      Its bytes are locks (enum folder_lock), which the kernel drops with their holders.
 *     key       The server's key; each start draws a new one.
 *     ready     The server's standard output: one line with its addresses.
 *     log       The server's standard error.
 *     data/     The server's data directory.
 *
 * Threads: one at a time, but for the turns. */
#ifndef SHOAL_CLIENT_CLI_FOLDER_SERVER_H
#define SHOAL_CLIENT_CLI_FOLDER_SERVER_H

#include "base/clock.h"
#include "base/digest.h"
#include "base/disk.h"
#include "client/shoal.h"

#include <sys/types.h>

#define FOLDER_ADDRESS_MAX 64

struct folder_address {
    char http[FOLDER_ADDRESS_MAX]; /* HOST:PORT, as is `nng` */
    char nng[FOLDER_ADDRESS_MAX];
    char key[DIGEST_HEX_LEN + 1];
    char read_key[DIGEST_HEX_LEN + 1]; /* It changes nothing, and is the digest of `key`. */
};

struct folder_server {
    const struct clock *clock;
    int dir_fd;
    int lock_fd;
    int cwd_fd;  /* where the user was, to whom relative paths in SHOALD_ variables belong */
    pid_t child; /* the last server that this process has started; 0: none */
    char dir[DISK_PATH_MAX];
};

/* Makes the directory if it is missing, and starts nothing. Close it even after a failure. */
SHOAL_MUST_CHECK enum shoal_err folder_server_open(struct folder_server *s, const char *dir,
                                                   int cwd_fd, const struct clock *clock,
                                                   struct errbuf *why);
/* Counts this process as a user, starts a server unless one runs, and waits until that is ready.
 * Call it again to get over a server's crash. */
SHOAL_MUST_CHECK enum shoal_err folder_server_join(struct folder_server *s,
                                                   struct folder_address *out, struct errbuf *why);
/* The last user waits here until the server has ended. */
void folder_server_close(struct folder_server *s);

/* Opens a handle of the server with its own key. */
SHOAL_MUST_CHECK enum shoal_err folder_address_open(const struct folder_address *address,
                                                    struct shoal **out, struct errbuf *why);

/* Only one process at a time reads the folder, and one does what that has postponed. */
enum folder_turn { FOLDER_PASS, FOLDER_FINISH };
/* SHOAL_EBUSY: another one has the turn. */
SHOAL_MUST_CHECK enum shoal_err folder_server_take_turn(struct folder_server *s,
                                                        enum folder_turn turn, struct errbuf *why);
void folder_server_end_turn(struct folder_server *s, enum folder_turn turn);

#endif
