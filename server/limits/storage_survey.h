/* Storage survey: adds up what some tenants have stored in one collection, by reading their points.
 * It counts as query/write_meter.h does, also the parts of documents that are not committed yet.
 *
 * Threads: any. The call blocks, for as long as the points take. */
#ifndef SHOAL_SERVER_LIMITS_STORAGE_SURVEY_H
#define SHOAL_SERVER_LIMITS_STORAGE_SURVEY_H

#include "base/job.h"
#include "server/gateway/gateway.h"

/* The tenants are texts. SHOAL_EUNAVAILABLE: the collection sleeps. SHOAL_ECANCELED: the job is
 * cancelled. Other errors are those of gateway_collection and query_scroll. */
SHOAL_MUST_CHECK enum shoal_err storage_survey(struct gateway *g, const struct job *job,
                                               const char *collection, const struct scalar *tenants,
                                               size_t tenants_len, uint64_t *bytes,
                                               struct errbuf *why);

#endif
