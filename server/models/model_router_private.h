/* Pick: the generator that a call goes to, and the call itself. Private to the gateway:
 * model_router.c keeps the list, model_router_call.c and model_router_stream.c make calls.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_MODELS_MODEL_ROUTER_PRIVATE_H
#define SHOAL_SERVER_MODELS_MODEL_ROUTER_PRIVATE_H

#include "server/models/model_router.h"
#include "wire/transport.h"

#include <stdbool.h>
#include <stdint.h>

struct worker_entry;

/* Valid until it is released. */
struct model_route {
    const char *name; /* of the generator */
    struct transport_peer *peer;
    struct served_model model; /* that it shall use */
    bool is_default;           /* the generator takes this model when none is named */
    const struct clock *clock;
    struct worker_entry *from;
};

/* Waits for an expected generator (model_router.h). Errors as model_router_find's. */
SHOAL_MUST_CHECK enum shoal_err model_router__pick(struct model_router *g, enum model_kind kind,
                                                   struct slice name, uint64_t deadline_ns,
                                                   struct model_route *out, struct errbuf *why);
void model_router__release(struct model_router *g, const struct model_route *pick);
/* After a call that failed with rc: whether its generator is lost, and another one has the model.
 * Then it is not picked until it registers again. */
bool model_router__gives_up(struct model_router *g, const struct model_route *pick,
                            enum model_kind kind, enum shoal_err rc);

/* Sends one request frame and waits; the reply is the caller's. */
SHOAL_MUST_CHECK enum shoal_err model_router__ask(const struct model_route *pick,
                                                  const struct buf *request, uint64_t deadline_ns,
                                                  struct transport_reply **reply,
                                                  struct errbuf *why);
/* The call `op` of a generator that has a model of the kind: sends an object of JSON and parses the
 * one that comes back. *out is the caller's (json_free); NULL on failure. */
SHOAL_MUST_CHECK enum shoal_err model_router__call(struct model_router *g, enum model_kind kind,
                                                   struct slice op, const struct buf *json,
                                                   struct model_wait wait, struct json_doc **out,
                                                   struct errbuf *why);
/* Until the deadline, rounded up; 0 when it has passed. */
uint32_t model_router__ms_left(const struct model_route *pick, uint64_t deadline_ns);
const struct clock *model_router__clock(const struct model_router *g);

/* Members of what generators send: a text that is neither empty nor too long, terminated; a whole
 * number, or 0. */
bool model_router__text(struct json_value v, const char *key, char *out, size_t out_len);
uint64_t model_router__u64(struct json_value v, const char *key);

#endif
