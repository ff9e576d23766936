/* Ticket: names the caller who pays for work that is done later, and the points that it may see.
 *
 * A ticket lies in payloads, which clients can write. So it is signed, and nobody can have another
 * tenant pay. Its text is the signature in hex, and then a JSON object.
 *
 * Threads: pure functions. Results lie in the arena. */
#ifndef SHOAL_SERVER_AUTH_TICKET_H
#define SHOAL_SERVER_AUTH_TICKET_H

#include "server/auth/caller.h"

/* `owner` is as collection_owner gives it. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err ticket_make(struct slice key, const struct caller *payer,
                                            struct slice owner, struct arena *arena,
                                            struct slice *out);
/* Gives the payer the limits, the queue and the zones that it has now, but no rights.
 * SHOAL_EDENIED: the ticket was not made with this key. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err ticket_read(struct slice key, struct slice ticket,
                                            const struct catalog_map *m, struct arena *arena,
                                            struct caller *payer, struct slice *owner,
                                            struct errbuf *why);

struct filter;
/* A passage keeps its ticket when its vector comes (rag/backlog.h). Clients find the
 * passages that wait by a filter on that member, so this rewrites a client's filter to miss such a
 * ticket. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err ticket_hide_spent(const struct filter **f, struct arena *arena);

#endif
