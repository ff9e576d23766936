/* Verdict: what payload indexes say of a condition, as two sets of rows. Private to shard/filter.
 *
 * `sure` has rows for which the condition certainly holds, `maybe` all rows for which it can hold.
 * Inside a nested condition, where a clause is asked of elements of an array, they mean: it holds
 * for every element, and: it holds for some element. So the same rules combine them there. */
#ifndef SHOAL_SHARD_FILTER_VERDICT_H
#define SHOAL_SHARD_FILTER_VERDICT_H

#include "shard/field/field.h"
#include "shard/filter/filter.h"
#include "shard/filter/range_cache.h"
#include "shard/segment/rows.h"
#include "shard/state/field_keys.h"
#include "shard/state/postings.h"
#include "shard/state/state_fields.h"

struct verdict {
    struct rows sure, maybe; /* `maybe` contains `sure` */
    bool exact;              /* the two are the same */
};

static inline struct verdict verdict_exact(struct rows rows)
{
    return (struct verdict){ .sure = rows, .maybe = rows, .exact = true };
}

static inline struct verdict verdict_none(void)
{
    return verdict_exact(rows_none());
}

static inline struct verdict verdict_unknown(void)
{
    return (struct verdict){ .sure = rows_none(), .maybe = rows_all() };
}

static inline bool verdict_is_unknown(const struct verdict *v)
{
    return !v->exact && v->sure.len == 0 && !v->sure.others && v->maybe.len == 0 && v->maybe.others;
}

/* SHOAL_OK or SHOAL_ENOMEM; `out` may be one of the operands. */
enum shoal_err verdict__and(struct arena *arena, const struct verdict *a, const struct verdict *b,
                            struct verdict *out);
enum shoal_err verdict__or(struct arena *arena, const struct verdict *a, const struct verdict *b,
                           struct verdict *out);
enum shoal_err verdict__not(struct arena *arena, const struct verdict *a, struct verdict *out);

/* Return SHOAL_ENOMEM with a text; the second leaves other codes as they are. */
enum shoal_err verdict__no_memory(struct errbuf *why);
enum shoal_err verdict__checked(enum shoal_err rc, struct errbuf *why);

/* The rows whose payload has nothing at the path but null and []; and those that have a null. */
enum shoal_err verdict__empty(struct postings *p, const struct field *field, struct verdict *out,
                              struct errbuf *why);
enum shoal_err verdict__null(struct postings *p, const struct field *field, struct verdict *out,
                             struct errbuf *why);

/* --- what a condition is looked up with ------------------------------------------------------- */

struct lookup {
    struct postings postings;
    const struct generation *g; /* may be NULL */
    const struct filter_bound *bound;
    struct slice nested; /* path of the elements that are asked; empty: whole payloads */
    struct field_finder fields;
    size_t enough;           /* bytes of the arena after which nothing more is looked up */
    uint64_t rows;           /* that there ever were */
    bool has_joined_tenants; /* Some points name their tenant only in their heads. */
    struct filter_found *out;
};

/* Ends the digest of a condition, and returns the key of its rows until the shard's next write. */
struct digest;
struct range_key filter__key_of_digest(struct digest *d, const struct field *field,
                                       const struct state_meta *meta);
/* Counts a condition that no index answers. */
void lookup__note_unindexed(struct lookup *l, struct slice name);

/* --- the rows that have one of several values ------------------------------------------------- */

struct value_lookup {
    struct postings *postings;
    const struct field *field;
    size_t values;          /* to come */
    struct rows one;        /* of a single value: as it lies in the store */
    struct rows_union sure; /* of several: those whose value is no other's */
    struct rows_union open; /* the others */
    bool exact;
};

struct value_lookup value_lookup_begin(struct postings *p, const struct field *field,
                                       size_t values);
enum shoal_err value_lookup_add(struct value_lookup *l, const struct field_value *value,
                                struct errbuf *why);
enum shoal_err value_lookup_finish(struct value_lookup *l, struct verdict *out, struct errbuf *why);

#endif
