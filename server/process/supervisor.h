/* Supervisor: tells a service manager that waits for it how the process is.
 *
 * systemd, and others that speak its protocol, name a socket in NOTIFY_SOCKET. Started by anything
 * else, the process has nobody to tell.
 *
 * The commands of `shoal` that share a folder's index supervise its server together. Each holds a
 * read lock on the first byte of a file, of which SHOAL_USERS_LOCK_FD names a descriptor.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_SUPERVISOR_H
#define SHOAL_SERVER_SUPERVISOR_H

#include "base/err.h"

/* Looks for the manager's socket and the users' lock, before there are threads. Child processes
 * will find neither. */
void supervisor_find(void);

/* `state` is "READY=1" or "STOPPING=1". A manager that cannot be told is named in the log. */
void supervisor_tell(const char *state);

/* If there is a users' lock, the process gets SIGTERM when nobody else holds it any more, and holds
 * it alone from then on. SHOAL_ENOMEM, SHOAL_EBUSY. */
SHOAL_MUST_CHECK enum shoal_err supervisor_follow_users(struct errbuf *why);
bool supervisor_has_users_lock(void);

#endif
