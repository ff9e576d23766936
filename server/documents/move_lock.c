#include "server/documents/move_lock.h"

#include <stdio.h>

#define ASK_NS (2 * NS_PER_S)
/* A migration gives way for longer than this. */
#define PAUSE_NS (100 * NS_PER_MS)

void move_lock_init(struct cluster_lock *lock, struct directory *d, const char *collection)
{
    char name[sizeof("move/") + CATALOG_NAME_MAX];
    (void)snprintf(name, sizeof(name), "move/%s", collection);
    cluster_lock_init(lock, d, name);
}

enum shoal_err move_lock_await(struct cluster_lock *lock, const struct clock *clock,
                               uint64_t deadline_ns, struct errbuf *why)
{
    while (clock_mono_ns(clock) < deadline_ns) {
        const enum shoal_err rc = cluster_lock_try(lock, clock_mono_ns(clock) + ASK_NS, NULL);
        if (rc != SHOAL_EEXISTS) {
            return rc == SHOAL_ENOMEM ? rc : SHOAL_OK;
        }
        clock_pause_until(clock, clock_mono_ns(clock) + PAUSE_NS);
    }
    return err_set(why, SHOAL_EUNAVAILABLE,
                   "its documents are being converted or saved; repeat the request");
}
