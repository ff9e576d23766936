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
 *     directory.c            life, and the thread that follows the catalog
 *     directory_answer.c     what other processes ask
 *     directory_lines.c      connections to other processes
 *     directory_propose.c    changes
 *     directory_turn.c       turns: they go the way of changes, and are not written down
 *     directory_ledger.c     quotas, which the catalog counts
 *     directory_heartbeat.c  how old the map may be
 *     directory_gossip.c     what processes tell each other without the catalog
 *     directory_version.c    which releases they run
 *     directory_files.c      what is kept for the next start
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_DIRECTORY_DIRECTORY_H
#define SHOAL_SERVER_DIRECTORY_DIRECTORY_H

#include "base/clock.h"
#include "base/err.h"
#include "base/rand.h"
#include "server/catalog/catalog.h"
#include "wire/rpc.h"
#include "wire/transport.h"

#include <stdint.h>

/* A map that the catalog has not confirmed for so long is not trusted with keys and aliases. */
#define DIRECTORY_AGE_MAX_MS 10000u

struct directory;

struct directory_config {
    struct transport *transport; /* to other processes; outlives it, as do the next two */
    const struct clock *clock;
    const struct rand_source *rand;
    const char *identity; /* of this process, which it does not ask; NULL: it has none. Copied */
    const char *url;      /* where others reach it; NULL: nowhere. Copied */
    const char *join;     /* the seeds, as catalog_seeds_parse reads them */
    uint64_t cluster;     /* that its data belongs to; 0: the first one that answers */
    bool keeps_map;       /* it holds shards, so it keeps the last map while it has no copy */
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
/* Returns whether this process is the first of its seeds, which begins the cluster. */
bool directory_is_first_seed(const struct directory *d);
/* Returns whether it may do so now: neither it nor any other seed has been of a cluster. */
bool directory_may_begin(struct directory *d);

/* Lets the process tell others its address, once it is known to be no copy of a running one. */
void directory_announce(struct directory *d);
/* Returns the address to dial for a process whose URL in the map is `url` (address_book.h). */
struct address directory_address(struct directory *d, const char *url, const char *identity);
/* Returns whether the process at the address answers. Blocks for up to half a second. */
bool directory_reaches(struct directory *d, const char *address);
/* Asks all other processes, and takes the newest map that one has. Blocks. */
void directory_gossip(struct directory *d);
/* Returns whether this process is the only node, and no other has asked it for the map. */
bool directory_is_alone(struct directory *d);
/* Writes the present map to the data directory, for a start without any copy. */
SHOAL_MUST_CHECK enum shoal_err directory_keep_map(struct directory *d, struct errbuf *why);

/* Returns whether the catalog has confirmed the map within DIRECTORY_AGE_MAX_MS. Never blocks. */
bool directory_is_current(struct directory *d);
/* SHOAL_EUNAVAILABLE: the map is empty only because no copy of the catalog has answered yet. */
SHOAL_MUST_CHECK enum shoal_err directory_check_known(struct directory *d, struct errbuf *why);
/* Waits until the map has every change that was acknowledged before the call.
 * SHOAL_EUNAVAILABLE, SHOAL_ETIMEOUT, SHOAL_ECANCELED. */
SHOAL_MUST_CHECK enum shoal_err directory_confirm(struct directory *d, uint64_t deadline_ns,
                                                  struct errbuf *why);
/* Confirms the map if a heartbeat is overdue, as after a pause of this process, in at most half of
 * the time that is left. If the catalog does not answer, the map stays in force, and later calls do
 * not wait until it answers again. */
void directory_catch_up(struct directory *d, uint64_t deadline_ns);
/* As rpc_run, to the process at an address. */
SHOAL_MUST_CHECK enum shoal_err directory_rpc(struct directory *d, const char *address,
                                              struct rpc_call *call, struct errbuf *why);
/* As rpc_run, to a node. `own` answers if the node is this process, and may be NULL. */
SHOAL_MUST_CHECK enum shoal_err directory_rpc_node(struct directory *d,
                                                   const struct catalog_node *n, void *own,
                                                   struct rpc_call *call, struct errbuf *why);

/* Returns whether a tenant of the present map has a key. Takes no lock. */
bool directory_has_tenant_keys(struct directory *d);
/* Returns the id of this process's cluster, or 0 while that is not known. */
uint64_t directory_cluster(struct directory *d);
/* Returns whether the node is this process. */
bool directory_is_self(const struct directory *d, const struct catalog_node *n);

/* Returns the group for this server's jobs (base/job.h). Each new map wakes it, directory_stop
 * cancels it, and its lasting failures are listed as problems. */
struct job_group *directory_jobs(struct directory *d);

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

/* Sets `taken` of each entry as the catalog counts it. Errors are those of directory_lend. */
struct catalog_ledger_entry;
SHOAL_MUST_CHECK enum shoal_err directory_read_ledger(struct directory *d,
                                                      struct catalog_ledger_entry *entries,
                                                      size_t len, uint64_t deadline_ns,
                                                      struct errbuf *why);

#endif
