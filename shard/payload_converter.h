/* Payload converter: the job of a shard that converts its old payloads while the shard serves
 * (state/migrate/old_payloads.h). It tries again after a failure such as a full disk.
 * It keeps no shard open: the next opening goes on.
 *
 * Threads: the one that opens the shard, and the job's. job_stop ends the job. */
#ifndef SHOAL_SHARD_PAYLOAD_CONVERTER_H
#define SHOAL_SHARD_PAYLOAD_CONVERTER_H

#include "base/err.h"

struct shard;

/* Whether the cluster still has a process that knows only the old form. */
bool payload_converter_waits(const struct shard *s);
/* Starts s->converter if the state may have old payloads. Errors: those of job_start. */
SHOAL_MUST_CHECK enum shoal_err payload_converter_start(struct shard *s, struct errbuf *why);

#endif
