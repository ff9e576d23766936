/* Writes as they come in requests: with guards, and with an account of their work. */
#ifndef SHOAL_SHARD_SHARD_WRITE_H
#define SHOAL_SHARD_SHARD_WRITE_H

#include "shard/shard.h"

/* Executes a SHARD_WRITE as shard_write does, and sets out->written and out->work. SHOAL_EEXISTS:
 * a guard does not hold. SHOAL_ETOOBIG: write_survey.h. Nothing is written in both cases. */
SHOAL_MUST_CHECK enum shoal_err shard__write(struct shard *s, const struct shard_request *q,
                                             struct shard_answer *out);
/* Tells whether the shard was open when this entry came, which is applied. SHOAL_ECONFLICT: it was
 * closed, and did not take it. SHOAL_ETIMEOUT: that is no longer known. */
SHOAL_MUST_CHECK enum shoal_err shard__check_open_at(struct shard *s, uint64_t index,
                                                     struct errbuf *why);

#endif
