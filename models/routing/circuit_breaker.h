/* Circuit breaker: remembers which models fail at which places, and pauses them. The router passes
 * a paused model over while a request has somewhere else to go.
 *
 * A pause begins after three failures in a row, after failures that have taken ten seconds
 * together, or at once when the place names a time. It lasts as long as the model has been paused
 * before, from five seconds to a minute. Then one request probes the model, and a success ends the
 * pause.
 *
 * Threads: any. It reads no clock. */
#ifndef SHOAL_MODELS_ROUTING_CIRCUIT_BREAKER_H
#define SHOAL_MODELS_ROUTING_CIRCUIT_BREAKER_H

#include "base/thread.h"

#include <stdbool.h>
#include <stdint.h>

/* With more failing models, the one whose last failure is the oldest is forgotten. */
#define CIRCUITS_MAX 128

/* The owner zeroes it, and initialises the mutex. */
struct circuit_breaker {
    struct mutex mutex;
    struct circuit {
        uint64_t key;
        uint32_t failures;  /* in a row; 0: the entry is free */
        uint64_t wasted_ns; /* by those failures */
        uint64_t failed_ns; /* when the last one ended */
        uint64_t opened_ns; /* when the first pause began */
        uint64_t until_ns;  /* 0: it is not paused */
    } list[CIRCUITS_MAX];
};

struct circuit_outcome {
    uint64_t begun_ns, ended_ns;
    bool has_failed;
    uint64_t retry_after_s; /* what the place has asked for with its failure, or 0 */
};

bool circuit_breaker_is_paused(struct circuit_breaker *b, uint64_t key, uint64_t now_ns);
/* Returns whether a request may go there. One that ends a pause is the probe, and those behind it
 * find a new pause. */
bool circuit_breaker_admit(struct circuit_breaker *b, uint64_t key, uint64_t now_ns);
/* Notes how an attempt has ended. Returns true if that has begun the first pause. */
bool circuit_breaker_note(struct circuit_breaker *b, uint64_t key,
                          const struct circuit_outcome *outcome);

#endif
