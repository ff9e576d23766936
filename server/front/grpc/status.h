/* Status: the trailers that end a call of gRPC.
 *
 * Threads: as exchange.h. */
#ifndef SHOAL_SERVER_FRONT_GRPC_STATUS_H
#define SHOAL_SERVER_FRONT_GRPC_STATUS_H

#include "server/front/grpc/exchange.h"

/* Ends the exchange with the status that Qdrant gives such an error, and with the header fields of
 * its response. An error drops the reply. */
void grpc_status_set(struct grpc_exchange *x, enum shoal_err code, struct slice text);
/* The same with the error that is in the exchange's response. */
void grpc_status_of_response(struct grpc_exchange *x);
/* Adds a trailer for each member that Shoal puts beside a result over HTTP. The call was handled.
 */
void grpc_status_add_notes(struct grpc_exchange *x);

#endif
