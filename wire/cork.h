/* Cork: the messages that a thread sends in one block leave at its end, by one system call for each
 * connection.
 *
 * Each stays a message of its own, with its deadline, its tenant and its reply. The first thread
 * that puts a corked message on a connection promises to send it. Corked messages of other threads
 * join that promise, and cost them no system call. A message without a cork leaves at once, and
 * takes along all that waits before it. Only the transport over NNG knows corks.
 *
 * Threads: a cork belongs to its thread, which must not block under it: other threads' messages may
 * rely on its promises. Corks do not nest. */
#ifndef SHOAL_WIRE_CORK_H
#define SHOAL_WIRE_CORK_H

#include "base/scope.h"

struct pipe;

struct cork {
    struct pipe *promised; /* a list of the connections that it will send on; NULL: none */
};

void cork_begin(struct cork *c);
/* Sends what was promised. */
void cork_end(struct cork *c);
SCOPE_VALUE(struct cork, cork_end);

#endif
