/* Leases: how the gateways of a cluster keep one limit together without asking each other for every
 * request.
 *
 * Each budget (a rule of a name) has one owner among the processes of the cluster, found by
 * rendezvous hashing. The owner keeps the bucket. The gateways are holders: each has borrowed some
 * tokens of it, and lets requests pass from these alone, in its own memory.
 *
 *     holder   gives back what it has left and says what it used; asks for the next portion
 *     owner    takes the portion out of the bucket before it answers
 *
 * The bound is the bucket's own, burst + quota * T / window in any span of length T, over all
 * gateways together. It rests on this: what is in the bucket and what is lent are never more than
 * `burst` together. So a bucket does not refill beyond its depth less what is lent, and a token
 * that may still be used somewhere is not given out again.
 *
 * What goes wrong costs tokens, never the bound:
 *
 *   - A message is lost: nothing is sent twice. A lease has an id. The owner forgets it with the
 *     first report about it, and after LEASE_MS without one it takes all of it for used. A holder
 *     uses it for a shorter time, counted from when it asked: so clocks need not agree, only run
 *     about as fast.
 *   - A holder dies: the same.
 *
 * Where the owner is lost, a rule chooses between the bound and being there:
 *
 *   - The owner dies, or another process becomes it. The new one knows nothing of the bucket. Of
 *     an `exact` rule it begins with an empty one, which fills once the leases that others may
 *     have given are over. Otherwise it begins with a full one, and up to `burst` more may pass.
 *   - The owner does not answer for LEASE_ASK_MS. An `exact` rule refuses what is not leased.
 *     Otherwise each gateway lets an even share of the limit pass, beginning with its part of the
 *     burst, which is at least 1. So one more burst may pass in all, or one token for each gateway
 *     if that is more; and up to twice the quota if the owner goes on with the others. The owner is
 *     not told of all that, so its bucket may be full when it is back: that is another burst.
 *
 * A portion is small beside the burst, and at most half of a bucket is lent unless a request needs
 * it, so that under steady demand the bucket always has room to refill and nothing of the quota is
 * lost.
 *
 * Windows and logs count by moments, which a portion that is used later would blur. Of them only
 * what requests wait for is lent, so that each asks the owner, and counts from when the owner lends
 * it. So it is of a queue, whose owner also says how long to wait. A log counts a unit until a
 * window after its lease has ended, which is never before it was used.
 *
 * What is held at the same time is lent for as long as it is held, by leases that are renewed
 * (leased_holds.c). What a gateway holds that dies is free again when its lease ends. One that is
 * cut off from the owner for longer goes on with what it has begun.
 *
 * This is the core: no thread, no socket, no clock. limiter_lease_asks() tells what to send;
 * whoever sends it finds the owner (lease_owner_of) and brings the answer back
 * (server/limits/lease_client.h).
 *
 * Threads: any; an owner has one lock, holders are accounts of the local store. */
#ifndef SHOAL_LIMIT_LEASE_H
#define SHOAL_LIMIT_LEASE_H

#include "base/clock.h"
#include "limit/limit.h"

#define LEASE_MS 1000u     /* at the owner, from when it is given */
#define LEASE_SURE_MS 900u /* at the holder, from when it asked */
#define LEASE_ASK_MS 200u  /* without an answer the owner counts as away */
#define LEASES_HELD_MAX 2  /* by one holder, of one budget */
#define LEASE_ID_NONE 0
/* A new guest of a tenant that has its share of the owner is refused for so long. */
#define LEASE_CROWDED_MS 5000u

/* What a holder says and wants. All of it is about one rule of one name. */
struct lease_ask {
    enum limit_kind kind;
    char name[LIMIT_TENANT_MAX + 1];
    size_t name_len;
    struct limit_rule rule;
    size_t returns_len; /* 1 of what is held */
    struct lease_return {
        uint64_t id;
        uint64_t used; /* or: is held now */
    } returns[LEASES_HELD_MAX];
    uint64_t owed;    /* was used beyond all leases */
    uint64_t back;    /* was reported as used, and was not */
    uint64_t back_ms; /* since it was taken */
    uint64_t need;    /* a request waits for so much; 0: none does */
    uint64_t want;    /* 0: nothing */
    bool some;        /* less than `need` will do */
};

struct lease_reply {
    uint64_t id; /* LEASE_ID_NONE: nothing was lent */
    uint64_t amount;
    uint64_t left;           /* in the bucket */
    uint64_t retry_after_ms; /* until `need` is there, when it was not; 0: it was */
    uint64_t wait_us;        /* of a queue: until the first of them may begin */
};

/* Which of the members owns the budget: of `len` >= 1, each by a number that never changes. Every
 * process comes to the same answer. */
size_t lease_owner_of(const uint64_t *members, size_t len, enum limit_kind kind, struct slice name,
                      const struct limit_rule *rule);

/* --- owner ------------------------------------------------------------------------------------ */

struct lease_owner;

/* Of at most buckets_max budgets, and beside them those of guests: a quarter as many for a tenant
 * that is alone (base/shares.h). SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err lease_owner_new(size_t buckets_max, const struct rand_source *rand,
                                                struct lease_owner **out);
void lease_owner_free(struct lease_owner *o); /* NULL is fine */
/* since_ns: when this process became the owner of the budget, for all that it knows; other
 * processes may have given leases until then. SHOAL_ENOMEM; SHOAL_EBUSY: there is no room;
 * SHOAL_EINVAL: such rules are not leased. Nothing happened then. */
SHOAL_MUST_CHECK enum shoal_err lease_owner_answer(struct lease_owner *o,
                                                   const struct lease_ask *ask, uint64_t since_ns,
                                                   uint64_t now_ns, struct lease_reply *out);

/* Makes the budgets of a deleted tenant full again, for the next one of its name. */
void lease_owner_delete_tenant(struct lease_owner *o, struct slice name);
/* Adds what names have used to the list (limit/uses.h). What is lent counts as used. */
void lease_owner_uses(struct lease_owner *o, uint64_t now_ns, struct limit_uses *uses);

/* --- holder ----------------------------------------------------------------------------------- */

/* From now on budgets are leased, as one of `gateways` (2..); 1: this process has them alone.
 * Budgets that are known begin anew. */
void limiter_set_gateways(struct limiter *l, size_t gateways);

/* Identifies who asked, for the answer. */
struct lease_place {
    uint64_t hash;
    uint64_t serial;
    size_t rule;
    uint64_t asked_ns;
};
/* What is to be sent now, at most `max` of it; fewer than `max`: that is all. */
size_t limiter_lease_asks(struct limiter *l, uint64_t now_ns, struct lease_place *places,
                          struct lease_ask *asks, size_t max);
/* NULL: there was no answer, or the answer was no reply. */
void limiter_lease_answer(struct limiter *l, const struct lease_place *place,
                          const struct lease_reply *reply, uint64_t now_ns);
/* Names the job that sends asks, or NULL. It is woken when a request needs an owner's answer. */
struct job;
void limiter_set_lease_job(struct limiter *l, struct job *job);

#endif
