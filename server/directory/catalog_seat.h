/* Seat: this process's place in the catalog's group. It opens the copy that the process has, gets
 * one when the map says that it is to have one, and gives it up when the map says so.
 *
 *     <data>/catalog.mdb          of the process that began with the catalog
 *     <data>/catalog/catalog.mdb  of one that got its copy later
 *
 * The copies send each other raft's messages in frames of their own (WIRE_RAFT_CATALOG). Each is
 * addressed to a data directory, so that a process which has lost its own, and does not know what
 * it has promised, takes none.
 *
 * The one that leads sees to it that the right processes have copies (catalog_keeper.h), and brings
 * the group there.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_DIRECTORY_CATALOG_SEAT_H
#define SHOAL_SERVER_DIRECTORY_CATALOG_SEAT_H

#include "server/directory/directory.h"

struct catalog_seat;

struct catalog_seat_config {
    const char *dir; /* the data directory; copied, as are the next two */
    const char *identity;
    const char *url;             /* "": other processes do not reach this one */
    bool begins;                 /* it begins a catalog where no process has one */
    uint64_t replace_after_ms;   /* as catalog_watch_next */
    struct directory *directory; /* outlives it, as do all below */
    struct transport *breaker;   /* over the transport, for the messages of raft */
    struct log_store *log;
    const struct clock *clock;
    const struct rand_source *rand;
};

/* Returns when the copy that is here is open and the directory has its map. */
SHOAL_MUST_CHECK enum shoal_err catalog_seat_open(const struct catalog_seat_config *config,
                                                  struct catalog_seat **out, struct errbuf *why);
/* The directory was stopped before. NULL is fine. */
void catalog_seat_close(struct catalog_seat *s);

/* Has the seat begin the catalog anew, with the last map after the command of a recovery whose
 * founder this process is (catalog_recovery.h). The request is the command, as a struct slice. */
extern const struct rpc catalog_found_rpc;

/* Answers a frame of WIRE_RAFT_CATALOG. */
void catalog_seat_answer(struct catalog_seat *s, struct transport_exchange *x,
                         const struct frame *f);

#endif
