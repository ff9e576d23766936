/* Supervisor: tells a service manager that waits for it how the process is.
 *
 * systemd, and others that speak its protocol, name a socket in NOTIFY_SOCKET. Started by anything
 * else, the process has nobody to tell.
 *
 * The commands of `shoal` on a user's folders supervise their server together, by the locks of a
 * file (base/folder_lock.h). SHOAL_USERS_LOCK_FD names a descriptor of it.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_SUPERVISOR_H
#define SHOAL_SERVER_SUPERVISOR_H

#include "base/err.h"

#include <stdint.h>

/* Looks for the manager's socket and the users' lock, before there are threads. Child processes
 * will find neither. */
void supervisor_find(void);

/* `state` is "READY=1" or "STOPPING=1". A manager that cannot be told is named in the log. */
void supervisor_tell(const char *state);

/* If there is a users' lock, the process gets SIGTERM when a command asks for that. It exits at
 * once when the file is deleted or moved, since a new server may have its paths. SHOAL_ENOMEM,
 * SHOAL_EBUSY. */
SHOAL_MUST_CHECK enum shoal_err supervisor_follow_users(struct errbuf *why);
bool supervisor_has_users_lock(void);
/* Returns whether no command has used the process for so long. */
bool supervisor_is_unused(uint64_t ms);
/* Keeps commands out until the process has ended. Returns false if one has just come. */
bool supervisor_shut_out_users(void);

#endif
