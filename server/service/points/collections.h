/* The names of the collections that a caller may use.
 *
 * Threads: the call's. */
#ifndef SHOAL_SERVER_SERVICE_POINTS_COLLECTIONS_H
#define SHOAL_SERVER_SERVICE_POINTS_COLLECTIONS_H

#include "server/service/call.h"

/* Adds the first of them to the call's error, which is about a missing one. */
void collections_suggest(struct call *call);

#endif
