/* Write charge: the meter of one request (query/write_meter.h).
 *
 * The payer's bytes_written count what the writes store, as far as that is more than the body,
 * which is paid already. The owner of the points needs room in its stored_bytes.
 *
 * Threads: those of the request. */
#ifndef SHOAL_SERVER_SERVICE_WRITE_CHARGE_H
#define SHOAL_SERVER_SERVICE_WRITE_CHARGE_H

#include "query/write_meter.h"
#include "server/service/call.h"

struct write_charge {
    struct write_meter meter;
    const struct call *call;
    _Atomic uint64_t paid;    /* bytes that are charged, and that no write has used yet */
    _Atomic uint64_t excused; /* as in struct storage_hold */
    atomic_bool has_written;
};

/* Gives the call this meter, unless its operation only reads. The caller takes it out of
 * call->ctx before it goes. */
void write_charge_begin(struct write_charge *charge, struct call *call);

#endif
