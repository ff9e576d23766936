/* Stripe: a part of the local store's accounts under one lock, in a hash table, and in a heap for
 * each thing that is due for them at some time. Private to the room.
 *
 * Threads: the caller holds the stripe's mutex, but for stripe__init and stripe__release. */
#ifndef SHOAL_LIMIT_STRIPE_H
#define SHOAL_LIMIT_STRIPE_H

#include "limit/account.h"

#include "base/shares.h"
#include "base/thread.h"

#include <stdatomic.h>
#include <stddef.h>

/* What an account belongs to. */
struct bucket_id {
    enum limit_kind kind;
    struct slice name;
    const struct limit_rules *rules;
    size_t gateways; /* that have it together (lease.h); 1: it is not leased */
    uint64_t hash;   /* of the name, and of a guest's rules */
};

/* What is due for an account. */
enum bucket_due {
    DUE_FORGET, /* it may be forgotten: its buckets are full again */
    DUE_LEASES, /* there may be something to say to owners of budgets (lease.h) */
    DUE_LEDGER, /* and to the ledger (ledger.h) */
    DUES_LEN
};

/* The earliest times at which something is due. */
#define DUE_FIRST_NS 0
#define DUE_AT_ONCE_NS 1

/* Of an account among those of its name (rule_change.h). */
enum account_standing { STANDING_IN_FORCE, STANDING_NEW, STANDING_RETIRED };

struct local_bucket {
    struct local_bucket *next; /* in its chain */
    uint64_t hash;
    uint64_t serial; /* no other account has it */
    size_t gateways;
    uint64_t due_ns[DUES_LEN]; /* LIMIT_AT_NEVER: not by itself */
    size_t heap_at[DUES_LEN];
    struct share_claim claim; /* of a guest, in the place of one of `count` */
    uint64_t epoch;           /* of the latest change of the name's rules */
    uint64_t begun_ns;        /* It counts nothing that was used before. */
    uint64_t retired_ns;      /* if it is retired; 0: it counts nothing for its siblings */
    uint64_t turn;            /* An account that was retired later has a higher one. */
    /* For each rule, the usage that it had no room to inherit. Refunds come out of this first. It
     * lies behind the states. */
    uint64_t *forgiven;
    enum account_standing standing;
    bool has_siblings; /* It may stay set after they are gone. */
    enum limit_kind kind;
    size_t name_len;
    char *name;             /* behind the account */
    struct account account; /* its rules are the limiter's, or lie behind the states */
    _Alignas(max_align_t) unsigned char states[];
};

struct local_stripe {
    _Alignas(64) struct mutex mutex;
    atomic_size_t *count; /* of accounts but guests, over several stripes */
    size_t spare_below;   /* While `count` is lower, accounts stay only to remember their usage. */
    /* Set under the lock, read without it: when the first account may be forgotten. */
    _Atomic uint64_t first_due_ns;
    /* guarded by mutex */
    uint64_t latest_ns; /* no earlier time is believed in */
    uint64_t turns;     /* accounts that were retired */
    size_t heads_len;   /* a power of two */
    struct local_bucket **heads;
    struct local_bucket **heaps[DUES_LEN]; /* of all accounts; what is due first is the first */
    size_t heap_len;
    size_t heap_caps[DUES_LEN];
};

/* SHOAL_ENOMEM: it is to be released all the same. */
SHOAL_MUST_CHECK enum shoal_err stripe__init(struct local_stripe *s, size_t heads_len,
                                             atomic_size_t *count);
/* Forgets all accounts. */
void stripe__release(struct local_stripe *s);

/* An account that never used anything, in no stripe yet; mem_free. Rules other than `own`, which
 * outlive it, are copied. NULL: there is no memory. */
struct local_bucket *stripe__bucket_new(const struct bucket_id *id, const struct limit_rules *own);
/* NULL: there is none. */
struct local_bucket *stripe__find(struct local_stripe *s, const struct bucket_id *id);
/* Returns the name's account after `p`, under any rules, or its first if `p` is NULL. */
struct local_bucket *stripe__next_named(struct local_stripe *s, const struct bucket_id *id,
                                        const struct local_bucket *p);
/* Returns whether the name has no other account. */
bool stripe__is_alone(struct local_stripe *s, const struct local_bucket *p);
struct local_bucket *stripe__find_serial(struct local_stripe *s, uint64_t hash, uint64_t serial);
/* Room for one more; false when there is no memory. */
bool stripe__reserve(struct local_stripe *s);
/* Takes the account; there is room for it. `count` is the caller's to raise. */
void stripe__insert(struct local_stripe *s, struct local_bucket *p);
/* To be called after an account has changed, before stripe__forget_due. */
void stripe__changed(struct local_stripe *s, struct local_bucket *p);
/* The account for which it is due now; NULL: none. */
struct local_bucket *stripe__first_due(struct local_stripe *s, enum bucket_due what,
                                       uint64_t now_ns);
void stripe__set_due(struct local_stripe *s, struct local_bucket *p, enum bucket_due what,
                     uint64_t at_ns);
/* Has the account report to owners and to the ledger at that time, if not earlier. */
void stripe__report_by(struct local_stripe *s, struct local_bucket *p, uint64_t at_ns);
/* Forgets those that are full by now, unless a change of rules may need them, and lowers `count` or
 * gives their claims back. */
void stripe__forget_due(struct local_stripe *s);

#endif
