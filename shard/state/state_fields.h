/* State fields: the definitions of a shard's payload indexes, in state.mdb.
 *
 *     fields     path -> number, log index of the last change, rows that are unfilled, definition
 *                0x01 "next" -> the number of the next index
 *
 * Each new or changed index gets a new number, which is part of the keys of its postings. So the
 * postings of a removed index are never taken for those of another, and can be removed later.
 *
 * Threads: as state.h. */
#ifndef SHOAL_SHARD_STATE_FIELDS_H
#define SHOAL_SHARD_STATE_FIELDS_H

#include "shard/field/field.h"
#include "shard/state/state.h"

struct fields {
    struct field *items; /* ascending by name; what is marked dirty is to be put back */
    size_t len;
};

/* NULL if none has this number. */
const struct field *fields_numbered(const struct fields *fields, uint32_t number);

/* Returns the one with the least number of those that are not filled, or NULL. */
struct field *fields_unfilled(const struct fields *fields);
/* Whether its postings and words are all there, for a reader with this generation or none. The
 * generation may be older than the transaction, by a step of the filling. */
static inline bool field_is_filled(const struct field *f, const struct generation *g)
{
    return f->unfilled == 0 && (g == NULL || g->filling == 0 || f->number < g->filling);
}

/* All of them, in the arena. SHOAL_ECORRUPT, SHOAL_ENOMEM, SHOAL_EIO. */
SHOAL_MUST_CHECK enum shoal_err state_fields_load(const struct state *s, struct store_txn *txn,
                                                  struct arena *arena, struct fields *out,
                                                  struct errbuf *why);
/* The one with this name (field_name). SHOAL_ENOTFOUND without touching `why`. */
SHOAL_MUST_CHECK enum shoal_err state_field_get(const struct state *s, struct store_txn *txn,
                                                struct slice name, struct arena *arena,
                                                struct field *out, struct errbuf *why);
/* The same for one who asks for some fields many times: each is read once. Zeroed but for the first
 * three. */
struct field_finder {
    const struct state *state;
    struct store_txn *txn;
    struct arena *arena;
    struct field **found; /* those that were asked for; room for FIELDS_MAX */
    size_t len;
};
SHOAL_MUST_CHECK enum shoal_err state_field_find(struct field_finder *f, struct slice name,
                                                 const struct field **out, struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err state_field_put(const struct state *s, struct store_txn *txn,
                                                const struct field *f, struct errbuf *why);
/* SHOAL_ENOTFOUND without touching `why`. */
SHOAL_MUST_CHECK enum shoal_err state_field_delete(const struct state *s, struct store_txn *txn,
                                                   struct slice name, struct errbuf *why);
/* Takes a number. */
SHOAL_MUST_CHECK enum shoal_err state_field_number(const struct state *s, struct store_txn *txn,
                                                   uint32_t *out, struct errbuf *why);

#endif
