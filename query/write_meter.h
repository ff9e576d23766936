/* Write meter: lets the sender of a request pay for the bytes that its writes store.
 *
 * A point counts with its payload, its vectors as floats, and its attachment. One that waits for
 * its vector (base/point/backlog_member.h) counts with that vector already. Indexes, logs and
 * replicas do not count.
 *
 * Threads: any. */
#ifndef SHOAL_QUERY_WRITE_METER_H
#define SHOAL_QUERY_WRITE_METER_H

#include "query/query.h"

typedef enum shoal_err metered_write_fn(void *arg, struct errbuf *why);

struct write_meter {
    /* Calls `write`, which applies the op, and returns its outcome. Or it refuses the op. */
    enum shoal_err (*run)(struct write_meter *meter, const struct collection *c,
                          const struct query_context *ctx, const struct op *op,
                          metered_write_fn *write, void *arg, struct errbuf *why);
};

/* Returns the bytes of a point without its attachment. `vectors` may be NULL. */
uint64_t write_meter_point_bytes(const struct schema *schema, struct slice payload,
                                 const struct vectors *vectors);
/* Gives the most that the op adds. For a change of payloads by filter, it asks the shards how many
 * points that has. Errors are those of query_count. */
SHOAL_MUST_CHECK enum shoal_err write_meter_op_bytes(const struct collection *c,
                                                     const struct query_context *ctx,
                                                     const struct op *op, uint64_t *out,
                                                     struct errbuf *why);

#endif
