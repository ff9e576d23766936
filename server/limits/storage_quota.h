/* Storage quota: holds tenants to their rules of stored_bytes.
 *
 * Nothing durable counts these bytes, so no crash, split, restore or expiry can make a count drift.
 * A job measures what a tenant and its children have (storage_survey.h), and each gateway adds the
 * writes that it has admitted since. That sum is too high after a deletion, so a write is refused
 * only after a new measurement. It lacks what other gateways have admitted, so it is measured again
 * at a write when it is old: after a second, or twenty times as long as the measurement took.
 *
 * A write waits only some seconds for a measurement, and is then judged by the last one. A
 * collection that sleeps or does not answer counts as it was last measured.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_LIMITS_STORAGE_QUOTA_H
#define SHOAL_SERVER_LIMITS_STORAGE_QUOTA_H

#include "limit/uses.h"
#include "server/gateway/gateway.h"

struct storage_quotas;
struct storage_use;

/* The quotas that a write to one tenant's points meets: the tenant's own and its parent's. */
struct storage_hold {
    struct storage_quotas *quotas;
    struct storage_use *uses[2];
    size_t len;
    uint64_t bytes;
    uint64_t excused; /* The holder sets what its request has stored by `may_exceed`. */
    bool may_exceed;  /* The holder sets it for a write that is counted, but not refused. */
    bool is_written;  /* The holder sets it unless the write has certainly stored nothing. */
};

/* The gateway outlives them. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err storage_quotas_new(struct gateway *g, struct storage_quotas **out);
void storage_quotas_free(struct storage_quotas *q); /* No call is under way. NULL is fine. */

/* Returns whether the tenant or its parent has such a rule. It never blocks. */
bool storage_quotas_bind(struct storage_quotas *q, struct slice tenant);
/* Makes room for a write, and may wait for a measurement. `out` is empty, and is released after
 * the write, also on failure. SHOAL_ELIMITED, SHOAL_ENOMEM, and the errors of job_start. */
SHOAL_MUST_CHECK enum shoal_err storage_quotas_admit(struct storage_quotas *q, struct slice tenant,
                                                     uint64_t bytes, uint64_t deadline_ns,
                                                     struct storage_hold *out, struct errbuf *why);
void storage_hold_release(struct storage_hold *hold);
SCOPE_VALUE(struct storage_hold, storage_hold_release);

/* Adds the tenant's rules to a sorted list, after a new measurement. Errors as above. */
SHOAL_MUST_CHECK enum shoal_err storage_quotas_list(struct storage_quotas *q, struct slice tenant,
                                                    uint64_t deadline_ns, struct limit_uses *uses,
                                                    struct errbuf *why);

#endif
