/* Loans: reservations that another program settles later, by a number that it was given. One that
 * it forgets is closed after LOANS_S: its estimate stays as the cost, and what is held is given
 * back.
 *
 * Threads: any. */
#ifndef SHOAL_LIMIT_LOANS_H
#define SHOAL_LIMIT_LOANS_H

#include "limit/limit.h"

#define LOANS_S 600u
/* Open at once, of an owner who is alone (base/shares.h). */
#define LOANS_MAX 65536u
/* A number as text: 16 hexadecimal digits. */
#define LOAN_ID_LEN 16

struct loans;

/* The limiter outlives them. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err loans_new(struct limiter *l, const struct rand_source *rand,
                                          struct loans **out);
/* Closes nothing. NULL is fine. */
void loans_free(struct loans *loans);

/* Takes the reservation over, which was made for `who`, and writes its number. Only the same owner
 * can settle it. On failure it is settled at once with its estimate. SHOAL_ENOMEM; SHOAL_EBUSY: the
 * owner has its share open. */
SHOAL_MUST_CHECK enum shoal_err loans_add(struct loans *loans, struct slice owner,
                                          const struct limit_who *who,
                                          const struct limit_reservation *reservation,
                                          uint64_t now_ns, char id[LOAN_ID_LEN + 1]);
/* SHOAL_ENOTFOUND: there is none of that number, or none of that owner, or it is settled already.
 */
SHOAL_MUST_CHECK enum shoal_err loans_settle(struct loans *loans, struct slice owner,
                                             struct slice id, const struct limit_cost *actual,
                                             uint64_t now_ns);

#endif
