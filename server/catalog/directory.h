/* Directory: this process's view of the catalog: the last map it saw, and the way to change it.
 *
 * Where the process has a copy of the catalog, the map comes from there. Elsewhere, and while that
 * copy hears of no leader, another process with a copy is watched: a call that is answered when the
 * map changes, asked again at once, and asked of the next one when the first does not answer. Maps
 * only grow newer, whoever sends them. While nobody answers, the last one stays in force.
 *
 * A change goes to the copy that leads. While the group chooses a leader it waits for some seconds,
 * and then fails with SHOAL_EUNAVAILABLE. It is asked for as often as need be, and made once
 * (catalog_done.h).
 *
 *     directory.c          life, and the thread that follows the catalog
 *     directory_answer.c   what other processes ask
 *     directory_propose.c  changes
 *     directory_turn.c     turns: they go the way of changes, and are not written down
 *     directory_ledger.c   quotas, which the catalog counts
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_DIRECTORY_H
#define SHOAL_SERVER_DIRECTORY_H

#include "base/clock.h"
#include "base/err.h"
#include "base/rand.h"
#include "server/catalog/catalog.h"
#include "wire/transport.h"

#include <stdint.h>

struct directory;

struct directory_config {
    struct transport *transport; /* to other processes; outlives it, as do the next two */
    const struct clock *clock;
    const struct rand_source *rand;
    const char *identity; /* of this process, which it does not ask; NULL: it has none. Copied */
    const char *join;     /* a process that knows the catalog; NULL: none. Copied */
    /* Where the addresses of the processes with a copy are kept, for the next start; NULL: nowhere.
     * Copied. */
    const char *dir;
};

/* Returns at once; the map is empty, with epoch 0, until it comes from somewhere. */
SHOAL_MUST_CHECK enum shoal_err directory_open(const struct directory_config *config,
                                               struct directory **out, struct errbuf *why);
/* Wakes all who wait (they get SHOAL_ECANCELED), stops following, frees. Call directory_stop first
 * when other threads may still wait. The copy was taken away before. NULL is fine. */
void directory_stop(struct directory *d);
void directory_close(struct directory *d);

/* This process has a copy of the catalog now, whose map is taken at once. NULL: it has none any
 * more; waits until nobody uses the former one. Takes the catalog's listener. */
void directory_seat(struct directory *d, struct catalog *catalog);
/* The copy, for a call of it; NULL: there is none. */
struct catalog *directory_borrow(struct directory *d);
void directory_give_back(struct directory *d); /* only what was borrowed */
/* It was told of processes with a copy, now or before the last start. */
bool directory_knows_others(struct directory *d);

/* Returns the id of this process's cluster, or 0 while that is not known. */
uint64_t directory_cluster(struct directory *d);
/* Returns whether the node is this process. */
bool directory_is_self(const struct directory *d, const struct catalog_node *n);

/* The present map, with a reference for the caller. */
struct catalog_map *directory_map(struct directory *d);
/* Waits until the map's epoch is beyond `epoch`. SHOAL_ETIMEOUT, SHOAL_ECANCELED. */
SHOAL_MUST_CHECK enum shoal_err directory_wait(struct directory *d, uint64_t epoch,
                                               uint64_t deadline_ns);
/* Proposes a command (catalog.h) and waits until the map here shows it. */
SHOAL_MUST_CHECK enum shoal_err directory_propose(struct directory *d, struct slice command,
                                                  uint64_t deadline_ns, uint64_t *value,
                                                  struct errbuf *why);
/* The same with a command that was just printed (catalog.h), which it releases in any case. A
 * failure to print it is returned. */
SHOAL_MUST_CHECK enum shoal_err directory_propose_printed(struct directory *d, struct buf *command,
                                                          uint64_t deadline_ns, uint64_t *value,
                                                          struct errbuf *why);

/* Asks for a turn (turns.h), or for it to last, or ends it. *has_it: the asker has it from now on
 * for TURN_SURE_MS. SHOAL_EPROTO: the catalog is of a version that has no turns. */
struct turn_request;
SHOAL_MUST_CHECK enum shoal_err directory_turn(struct directory *d,
                                               const struct turn_request *request,
                                               uint64_t deadline_ns, bool *has_it,
                                               struct errbuf *why);

/* Borrows from quotas (limit/ledger.h): one grant for each of at most LEDGER_ASKS_MAX asks. After a
 * failure it is not known whether it was lent. SHOAL_EPROTO: the catalog is of a version that has
 * no ledger. */
struct ledger_ask;
struct ledger_grant;
SHOAL_MUST_CHECK enum shoal_err directory_lend(struct directory *d, const struct ledger_ask *asks,
                                               size_t len, uint64_t deadline_ns,
                                               struct ledger_grant *grants, struct errbuf *why);

/* Answers the calls of other processes:
 *     catalog.watch    the map, when it is another one than the asker's
 *     catalog.propose  a change, whoever leads
 *     catalog.append   a change, if the copy here leads; else SHOAL_ENOTLEADER
 * A watch is parked until the map changes or its time is over. Takes over the exchange. */
struct frame;
struct wire_call;
void directory_answer(struct directory *d, struct transport_exchange *x, const struct frame *f,
                      const struct wire_call *call);

#endif
