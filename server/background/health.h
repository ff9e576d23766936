/* Health: the checks by which a gateway keeps the list of problems (server/directory/problems.h)
 * up to date, and the colours and the metric that derive from the list.
 *
 * A monitor job runs the checks, so that start times are right while nobody looks. Requests run
 * them again, so that no reply is stale. Only requests ask the shards, since that opens them.
 *
 * Threads: any. A check waits up to half a second for nodes that do not answer. SHOAL_ENOMEM is the
 * only error, unless others are named. */
#ifndef SHOAL_SERVER_BACKGROUND_HEALTH_H
#define SHOAL_SERVER_BACKGROUND_HEALTH_H

#include "server/cluster/cluster_view.h"
#include "server/directory/problems.h"
#include "server/service/service.h"

/* Errors are those of job_start. */
SHOAL_MUST_CHECK enum shoal_err health_start(struct service *s, struct errbuf *why);
/* Waits for the monitor's round. NULL is fine. */
void health_stop(struct service *s);

/* Records what the shards of a collection have answered. */
void health_note_shards(struct call *call, const char *collection, enum shoal_err rc,
                        const struct query_info *info, const struct errbuf *why);
/* Runs the checks. Gives the view that they took, and the list; both live as long as the call.
 * With `retries`, a failing embedder is called first, unless that was done seconds ago. */
SHOAL_MUST_CHECK enum shoal_err health_survey(struct call *call, bool retries,
                                              struct cluster_view *view, struct problem_list *out);

/* Returns red with an error, yellow with a warning, and otherwise green. */
enum shard_status health_colour(struct problem_list problems);
/* Raises a collection's state of indexing to the colour of its problems, and makes the first error
 * its trouble. */
void health_apply(struct problem_list all, const char *collection, struct shard_info *sum);
/* As gateway_collection_info for the call's collection, with its problems applied. A caller who
 * is confined to some points is shown only errors, since a warning may be about the others. */
SHOAL_MUST_CHECK enum shoal_err health_collection_info(struct call *call, bool is_confined,
                                                       uint64_t deadline_ns,
                                                       struct query_info *out);
/* Runs the checks, and sets the gauges. */
SHOAL_MUST_CHECK enum shoal_err health_observe(struct call *call);

#endif
