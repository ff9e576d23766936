/* Local store: the struct behind limiter_local_new, for the files that work on it: local_store.c,
 * and lease_holder.c for what is leased. Private to the room. */
#ifndef SHOAL_LIMIT_LOCAL_STORE_H
#define SHOAL_LIMIT_LOCAL_STORE_H

#include "base/job.h"
#include "limit/store.h"
#include "limit/stripe.h"

struct limiter {
    /* immutable */
    struct limit_rules rules;
    struct limit_refusals *refusals; /* NULL where there are no metrics */
    uint64_t seed;                   /* nobody can choose names that fall into one chain */
    size_t tenants_max;
    size_t stripes_len; /* a power of two, without `spill` */
    struct local_stripe *stripes;
    struct local_stripe *spill;
    struct local_bucket *shared; /* of the limiter's own rules; guarded by the lock of `spill` */
    struct shares guests;
    /* guarded by wait_mutex */
    struct mutex wait_mutex;
    struct cond answered;
    struct job *lease_job, *ledger_job; /* They send what requests wait for; each may be NULL. */
    /* atomic */
    atomic_size_t tenants; /* accounts in `stripes`, but those of guests */
    atomic_size_t spilled; /* accounts in `spill` */
    atomic_size_t gateways;
    _Atomic uint64_t answers; /* changed under wait_mutex */
    atomic_uint_fast64_t serials;
    _Atomic uint64_t wall_ahead_s; /* the ledger's time less the limiter's, modulo 2^64 */
};

/* The rules of a level. */
static inline const struct limit_rules *limit__rules_of(const struct limiter *l,
                                                        const struct limit_level *level)
{
    return level->rules != NULL ? level->rules : &l->rules;
}

/* After a change of an account others are told of it so late that the next changes are told, too.
 */
#define LOCAL_SOON_NS UINT64_C(20000000)

/* --- local_store.c --- */

/* Returns what the level's account belongs to. */
struct bucket_id local__id_of(const struct limiter *l, const struct limit_level *level,
                              size_t gateways);
static inline struct local_stripe *local__stripe_of(const struct limiter *l,
                                                    const struct bucket_id *id)
{
    return &l->stripes[id->hash & (l->stripes_len - 1)];
}
/* As limiter_check, with at least one rule asked. *out is filled on success only. */
enum shoal_err local__check(struct limiter *l, const struct limit_who *who,
                            const struct limit_cost *cost, uint64_t now_ns,
                            struct limit_decision *out);
/* As limiter_settle, with something charged; the reservation is emptied by the caller. */
void local__settle(struct limiter *l, const struct limit_who *who,
                   const struct limit_reservation *reservation, const struct limit_cost *actual,
                   uint64_t now_ns);
/* As limiter_change_rules, or with `is_deleted` as limiter_delete_name. */
void local__change(struct limiter *l, const struct limit_who *who, bool is_deleted,
                   uint64_t now_ns);
void local__uses(struct limiter *l, uint64_t now_ns, struct limit_uses *uses);
void local__uses_of(struct limiter *l, const struct limit_level *level, uint64_t now_ns,
                    struct limit_uses *uses);

/* --- lease_holder.c --- */

/* Wakes the requests that wait for an answer. */
void local__tell_answer(struct limiter *l);
/* The account of an answer, with its stripe locked; NULL: it was forgotten. */
struct local_bucket *local__find_place(struct limiter *l, uint64_t hash, uint64_t serial,
                                       struct local_stripe **stripe);

#endif
