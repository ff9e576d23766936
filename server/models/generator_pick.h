/* Pick: the generator that a call goes to, and the call itself. Private to the gateway:
 * generators.c keeps the list, generators_call.c and generators_stream.c make calls.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_MODELS_GENERATOR_PICK_H
#define SHOAL_SERVER_MODELS_GENERATOR_PICK_H

#include "server/models/generators.h"
#include "wire/transport.h"

#include <stdbool.h>
#include <stdint.h>

struct generator_entry;

/* Valid until it is released. */
struct generator_pick {
    const char *name; /* of the generator */
    struct transport_peer *peer;
    struct generator_model model; /* that it shall use */
    bool is_default;              /* the generator takes this model when none is named */
    const struct clock *clock;
    struct generator_entry *from;
};

/* Waits for an expected generator (generators.h). Errors as generators_model's. */
SHOAL_MUST_CHECK enum shoal_err generators__pick(struct generators *g, enum model_kind kind,
                                                 struct slice name, uint64_t deadline_ns,
                                                 struct generator_pick *out, struct errbuf *why);
void generators__release(struct generators *g, const struct generator_pick *pick);
/* After a call that failed with rc: whether its generator is lost, and another one has the model.
 * Then it is not picked until it registers again. */
bool generators__gives_up(struct generators *g, const struct generator_pick *pick,
                          enum model_kind kind, enum shoal_err rc);

/* Sends one request frame and waits; the reply is the caller's. */
SHOAL_MUST_CHECK enum shoal_err generators__ask(const struct generator_pick *pick,
                                                const struct buf *request, uint64_t deadline_ns,
                                                struct transport_reply **reply, struct errbuf *why);
/* The call `op` of a generator that has a model of the kind: sends an object of JSON and parses the
 * one that comes back. *out is the caller's (json_free); NULL on failure. */
SHOAL_MUST_CHECK enum shoal_err generators__call(struct generators *g, enum model_kind kind,
                                                 struct slice op, const struct buf *json,
                                                 struct generator_wait wait, struct json_doc **out,
                                                 struct errbuf *why);
/* Until the deadline, rounded up; 0 when it has passed. */
uint32_t generators__ms_left(const struct generator_pick *pick, uint64_t deadline_ns);
const struct clock *generators__clock(const struct generators *g);

/* Members of what generators send: a text that is neither empty nor too long, terminated; a whole
 * number, or 0. */
bool generators__text(struct json_value v, const char *key, char *out, size_t out_len);
uint64_t generators__u64(struct json_value v, const char *key);

#endif
