/* Download wait: repeats a request that was refused because its model is being downloaded. Such a
 * request has done nothing. The server does not hold the library's requests back, so the caller
 * sees the progress, and can give up at any time (shoal_on_download).
 *
 * Threads: any; a wait belongs to one. */
#ifndef SHOAL_CLIENT_DOWNLOAD_WAIT_H
#define SHOAL_CLIENT_DOWNLOAD_WAIT_H

#include "client/handle.h"

/* It begins as zeros, but for `db`. */
struct download_wait {
    const struct shoal *db;
    uint64_t until_ns; /* 0: no request has been refused */
    bool is_shown;
};

/* Takes the result of an attempt. Returns true, after a pause, if the request is to be repeated.
 * Otherwise the wait is over, and *rc is its result: SHOAL_ECANCELED if the caller has given up. */
bool download_wait_again(struct download_wait *w, enum shoal_err *rc, struct errbuf *why);
/* Ends the caller's progress line early, as before the first event of a stream. */
void download_wait_hide(struct download_wait *w);

/* Makes the backend's `call` with the handle's terms, and waits in that way. */
SHOAL_MUST_CHECK enum shoal_err download_wait_call(const struct shoal *db, const char *method,
                                                   const char *path, struct slice body, char **json,
                                                   struct errbuf *why);

#endif
