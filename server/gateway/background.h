/* Background: a thread of a gateway, for work that no request waits for.
 *
 * The thread runs a round at its start, after each change of the catalog, and at the time that the
 * last round has named. Work that one process should do at a time asks for the turn
 * (server/directory/turns.h). The turn only saves double work, so a round must be safe beside that
 * of another process.
 *
 * Threads: start and join from one; the others from within a round. */
#ifndef SHOAL_SERVER_GATEWAY_BACKGROUND_H
#define SHOAL_SERVER_GATEWAY_BACKGROUND_H

#include "base/thread.h"
#include "server/gateway/gateway.h"

struct background {
    /* The caller sets these three. */
    struct gateway *gateway;
    const char *name; /* of the thread and the turn */
    /* Returns the monotonic time of the next round, or UINT64_MAX. */
    uint64_t (*round)(struct background *b);

    struct thread thread;
    uint64_t next_ns;  /* what the last round has returned */
    uint64_t who;      /* its name in requests for the turn */
    uint64_t asked_ns; /* when the turn was last given */
    bool has_turn;
};

/* Errors as thread_start. */
SHOAL_MUST_CHECK enum shoal_err background_start(struct background *b, struct errbuf *why);
/* Waits for the thread, which ends once the directory is stopped. A zeroed struct is fine. */
void background_join(struct background *b);

/* Takes the turn or keeps it; call this between steps of the work. False: another process has the
 * turn, the catalog does not answer, or this process stops. */
bool background_has_turn(struct background *b);
void background_end_turn(struct background *b);

#endif
