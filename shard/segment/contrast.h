/* Contrast: tells whether a query is like the rows of a segment, with which its curve of recall
 * (recall.h) was measured.
 *
 * The nearest rows of a query are easy to find if they are much nearer than the average row: its
 * relative contrast is high (He, Kumar and Chang 2012). A query of another subject, language or
 * model has hits that hardly stand out, and these lie all over the index. So some stored rows are
 * searched for, and the least contrast that is usual for their first hits is kept. The average
 * distance of a query takes one comparison, with the centre of those rows.
 *
 * A segment measures this when it is built, or else when it is first asked. Only the head of a
 * sealed shard stores it.
 *
 * Threads: any. */
#ifndef SHOAL_SHARD_CONTRAST_H
#define SHOAL_SHARD_CONTRAST_H

#include "base/buf.h"
#include "shard/segment/segment.h"

/* Hits up to this rank can be judged. */
#define CONTRAST_RANK 10U

struct segment_contrast;

/* Of a dense space with a measured curve. *out lives as long as the segment. The first call makes
 * some dozens of cheap searches. SHOAL_ENOMEM, SHOAL_ECORRUPT. */
SHOAL_MUST_CHECK enum shoal_err contrast_of(const struct segment *s, uint32_t space,
                                            const struct segment_contrast **out,
                                            struct errbuf *why);
/* Appends it as f32: the spread, two quantiles for each rank, and the centre. */
SHOAL_MUST_CHECK enum shoal_err contrast_save(const struct segment_contrast *c, struct buf *out);
/* Gives those bytes, which may be foreign, to a segment that no other thread sees yet.
 * SHOAL_ECORRUPT, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err contrast_load(struct segment *s, uint32_t space, struct slice saved,
                                              struct errbuf *why);
/* The worst score that the hit of a rank, from 1 on, has for a query that is like the rows. With a
 * tolerance of 0 one row in ten has a worse one, with -1 every second, and with 1 hardly any. */
float contrast_worst_usual(const struct segment_contrast *c, const float *query, size_t rank,
                           float tolerance);
/* Grows as a hit with this score stands out less from the other rows. Always a number. */
float contrast_flatness(const struct segment_contrast *c, const float *query, float score);
/* Finds the score at CONTRAST_RANK among all rows, by a cheap search. Errors as contrast_of. */
SHOAL_MUST_CHECK enum shoal_err contrast_probe(const struct segment_contrast *c, const float *query,
                                               float *score, struct errbuf *why);

#endif
