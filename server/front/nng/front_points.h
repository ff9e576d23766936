/* The binary messages UPSERT and SEARCH, which reach the service without JSON. */
#ifndef SHOAL_SERVER_FRONT_NNG_FRONT_POINTS_H
#define SHOAL_SERVER_FRONT_NNG_FRONT_POINTS_H

#include "server/service/service.h"
#include "wire/frame.h"
#include "wire/transport.h"

/* Runs on the caller's thread and answers the exchange. */
void front_points_answer(struct service *service, struct transport_exchange *x,
                         const struct frame *f, uint64_t deadline_ns);

#endif
