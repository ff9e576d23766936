/* The binary messages on points, which reach the service without JSON. */
#ifndef SHOAL_SERVER_FRONT_NNG_FRONT_POINTS_H
#define SHOAL_SERVER_FRONT_NNG_FRONT_POINTS_H

#include "server/service/service.h"
#include "wire/frame.h"
#include "wire/transport.h"

static inline bool front_points_writes(const struct frame *f)
{
    return f->kind == WIRE_UPSERT || f->kind == WIRE_UPSERT_KEYED;
}

static inline bool front_points_takes(const struct frame *f)
{
    return front_points_writes(f) || f->kind == WIRE_READ || f->kind == WIRE_SEARCH;
}

/* Returns whether the frame is one search, or a read of a few ids. */
bool front_points_is_quick(const struct frame *f);

/* Returns the kind and the trace id of the reply (wire/points_message.h). */
struct frame front_points_replied(const struct frame *f);
/* Runs on the caller's thread and answers the exchange. */
void front_points_answer(struct service *service, struct transport_exchange *x,
                         const struct frame *f, uint64_t deadline_ns);

#endif
