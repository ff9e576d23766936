/* All loans last equally long, so the list in which they were made is also that in which they end.
 * Whoever comes closes those that are due, outside the lock. */
#include "limit/loans.h"

#include "base/hash.h"
#include "base/mem.h"
#include "base/scan.h"
#include "base/shares.h"
#include "base/thread.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define HEADS 4096

struct loan {
    struct loan *next_in_chain;
    struct loan *next; /* made after it */
    struct loan *previous;
    uint64_t id;
    uint64_t due_ns;
    struct limit_reservation reservation;
    struct limit_who who; /* of texts and rules that lie behind the loan */
    struct slice owner;
    struct share_claim claim;
    _Alignas(max_align_t) unsigned char kept[];
};

struct loans {
    struct limiter *limiter;
    const struct rand_source *rand;
    struct shares shares; /* of the owners */
    struct mutex mutex;
    /* guarded by mutex */
    struct loan *first;
    struct loan *last;
    struct loan *heads[HEADS];
};

/* --- one loan --------------------------------------------------------------------------------- */

static size_t bytes_of(const struct limit_who *who, struct slice owner)
{
    size_t bytes = owner.len;
    for (size_t i = 0; i < who->len; i++) {
        bytes += who->levels[i].name.len;
        bytes += who->levels[i].rules == NULL ? 0 : sizeof(struct limit_rules);
    }
    return bytes;
}

static struct slice keep(unsigned char **at, struct slice text)
{
    const struct slice kept = slice_make((char *)*at, text.len);
    if (text.len > 0) {
        memcpy(*at, text.data, text.len);
    }
    *at += text.len;
    return kept;
}

static struct loan *loan_new(const struct limit_who *who, struct slice owner)
{
    struct loan *loan = mem_alloc(sizeof(*loan) + bytes_of(who, owner));
    if (loan == NULL) {
        return NULL;
    }
    *loan = (struct loan){ .who = *who };
    unsigned char *at = loan->kept;
    for (size_t i = 0; i < who->len; i++) { /* first, as they have to be aligned */
        if (who->levels[i].rules != NULL) {
            loan->who.levels[i].rules = memcpy(at, who->levels[i].rules,
                                               sizeof(struct limit_rules));
            at += sizeof(struct limit_rules);
        }
    }
    for (size_t i = 0; i < who->len; i++) {
        loan->who.levels[i].name = keep(&at, who->levels[i].name);
    }
    loan->owner = keep(&at, owner);
    return loan;
}

/* --- the list --------------------------------------------------------------------------------- */

static struct loan **link_to(struct loans *loans, uint64_t id)
{
    struct loan **link = &loans->heads[id % HEADS];
    while (*link != NULL && (*link)->id != id) {
        link = &(*link)->next_in_chain;
    }
    return link;
}

static void insert(struct loans *loans, struct loan *loan)
{
    struct loan **head = &loans->heads[loan->id % HEADS];
    loan->next_in_chain = *head;
    *head = loan;
    loan->previous = loans->last;
    if (loans->last != NULL) {
        loans->last->next = loan;
    } else {
        loans->first = loan;
    }
    loans->last = loan;
}

static void take_out(struct loans *loans, struct loan *loan)
{
    struct loan **link = link_to(loans, loan->id);
    assert(*link == loan);
    *link = loan->next_in_chain;
    *(loan->previous == NULL ? &loans->first : &loan->previous->next) = loan->next;
    *(loan->next == NULL ? &loans->last : &loan->next->previous) = loan->previous;
    loan->next = NULL;
    shares_give_back(&loan->claim);
}

/* Takes out those that are due, in a list of their own. */
static struct loan *take_due(struct loans *loans, uint64_t now_ns)
{
    struct loan *due = NULL;
    while (loans->first != NULL && loans->first->due_ns <= now_ns) {
        struct loan *loan = loans->first;
        take_out(loans, loan);
        loan->next = due;
        due = loan;
    }
    return due;
}

static void close_all(struct loans *loans, struct loan *due, uint64_t now_ns)
{
    while (due != NULL) {
        struct loan *next = due->next;
        const struct limit_cost estimate = due->reservation.cost;
        limiter_settle(loans->limiter, &due->who, &due->reservation, &estimate, now_ns);
        mem_free(due);
        due = next;
    }
}

/* --- calls ------------------------------------------------------------------------------------ */

enum shoal_err loans_add(struct loans *loans, struct slice owner, const struct limit_who *who,
                         const struct limit_reservation *reservation, uint64_t now_ns,
                         char id[LOAN_ID_LEN + 1])
{
    struct loan *loan = loan_new(who, owner);
    enum shoal_err rc = loan == NULL ? SHOAL_ENOMEM : SHOAL_OK;
    mutex_lock(&loans->mutex);
    struct loan *due = take_due(loans, now_ns);
    if (rc == SHOAL_OK) {
        rc = shares_take(&loans->shares, hash64(owner.data, owner.len), 1, &loan->claim);
        rc = rc == SHOAL_ELIMITED ? SHOAL_EBUSY : rc;
    }
    if (rc == SHOAL_OK) {
        loan->reservation = *reservation;
        loan->due_ns = now_ns + LOANS_S * NS_PER_S;
        do {
            loan->id = rand_u64(loans->rand);
        } while (*link_to(loans, loan->id) != NULL);
        (void)snprintf(id, LOAN_ID_LEN + 1, "%016" PRIx64, loan->id);
        insert(loans, loan);
    }
    mutex_unlock(&loans->mutex);
    close_all(loans, due, now_ns);
    if (rc != SHOAL_OK) {
        struct limit_reservation given = *reservation;
        limiter_settle(loans->limiter, who, &given, &reservation->cost, now_ns);
        mem_free(loan);
    }
    return rc;
}

enum shoal_err loans_settle(struct loans *loans, struct slice owner, struct slice id,
                            const struct limit_cost *actual, uint64_t now_ns)
{
    uint64_t number;
    if (!hex_read_u64(id, &number)) {
        return SHOAL_ENOTFOUND;
    }
    mutex_lock(&loans->mutex);
    struct loan *due = take_due(loans, now_ns);
    struct loan *loan = *link_to(loans, number);
    const bool is_found = loan != NULL && slice_equal(loan->owner, owner);
    if (is_found) {
        take_out(loans, loan);
    }
    mutex_unlock(&loans->mutex);
    close_all(loans, due, now_ns);
    if (!is_found) {
        return SHOAL_ENOTFOUND;
    }
    limiter_settle(loans->limiter, &loan->who, &loan->reservation, actual, now_ns);
    mem_free(loan);
    return SHOAL_OK;
}

/* --- life ------------------------------------------------------------------------------------- */

enum shoal_err loans_new(struct limiter *l, const struct rand_source *rand, struct loans **out)
{
    *out = mem_calloc(1, sizeof(**out));
    if (*out == NULL) {
        return SHOAL_ENOMEM;
    }
    (*out)->limiter = l;
    (*out)->rand = rand;
    shares_init(&(*out)->shares, LOANS_MAX);
    mutex_init(&(*out)->mutex);
    return SHOAL_OK;
}

void loans_free(struct loans *loans)
{
    if (loans == NULL) {
        return;
    }
    while (loans->first != NULL) {
        struct loan *loan = loans->first;
        take_out(loans, loan);
        mem_free(loan);
    }
    shares_release(&loans->shares);
    mutex_release(&loans->mutex);
    mem_free(loans);
}
