/* Paired: whether one side is better than the other on the same queries. The interval is that of
 * Student's t for the mean of the differences.
 *
 * Threads: pure functions. */
#ifndef SHOAL_CLIENT_EVAL_PAIRED_H
#define SHOAL_CLIENT_EVAL_PAIRED_H

#include <stdbool.h>
#include <stddef.h>

/* With fewer changed queries, chance makes all of them change one way more often than 1 in 20. The
 * interval does not show that: if they change equally, it may have no width. */
#define PAIRED_CHANGES_MIN 6

/* It begins zeroed. */
struct paired {
    size_t len;
    double a, b;          /* sums */
    double mean, squares; /* of the differences b - a, and of their deviations from that */
    size_t rose, fell;
};

void paired_add(struct paired *p, double a, double b);
/* Returns half the width of the 95 % interval around p->mean. It needs two queries. */
double paired_margin(const struct paired *p);
/* Tells whether the sign of p->mean is more than chance. */
bool paired_decides(const struct paired *p);
/* Tells two scores apart by more than rounding. */
bool paired_differ(double a, double b);

#endif
