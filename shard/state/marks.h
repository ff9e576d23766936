/* Marks: the postings by which a shard finds its hidden points (base/point/hidden_members.h).
 *
 *     MARK_EXPIRY     a code for each point's `_expires_at`
 *     MARK_DRAFT      the trait POSTING_TYPED for each point with a list in `_hides`
 *     MARK_REVISION   a value for each point's `_revision`
 *
 * They are like three payload indexes that every shard has, with fixed numbers and no definitions.
 * So nobody makes, lists or deletes them, and users' own indexes of these members are apart from
 * them. They are never filled either: a point gets its marks when it is written.
 *
 * Threads: as postings.h. */
#ifndef SHOAL_SHARD_MARKS_H
#define SHOAL_SHARD_MARKS_H

#include "shard/state/postings.h"

/* Stored: never renumber. No payload index has a number from the first of them on. */
#define MARK_EXPIRY 0xfffffff0U
#define MARK_DRAFT 0xfffffff1U
#define MARK_REVISION 0xfffffff2U

#define MARK_NEVER INT64_MAX
#define MARK_ALWAYS INT64_MIN /* before all times that a text can have */

/* What a payload says of hiding. */
struct marks {
    int64_t expires_us; /* since 1970, or MARK_NEVER */
    bool is_draft;
    bool has_revision;
};

/* False: the payload has none of the members, and need not be parsed for them. */
bool marks_may_be_in(struct slice payload);
/* Reads a stored or checked payload, which may be empty. SHOAL_ENOMEM, SHOAL_EPARSE. */
SHOAL_MUST_CHECK enum shoal_err marks_read(struct slice payload, struct marks *out,
                                           struct errbuf *why);
/* Gathers the changes for a row that gets or loses this payload, and counts them in `g`.
 * SHOAL_ENOMEM, SHOAL_ECORRUPT. */
SHOAL_MUST_CHECK enum shoal_err marks_change(struct posting_changes *changes, struct generation *g,
                                             uint64_t row, struct slice payload, bool add,
                                             struct errbuf *why);

/* These fail as postings_value does. */

/* The rows that have expired at `now_us`, in the arena alone. */
SHOAL_MUST_CHECK enum shoal_err marks_expired(struct postings *p, int64_t now_us, struct rows *out,
                                              struct errbuf *why);
/* When the first row after `now_us` expires, or MARK_NEVER. */
SHOAL_MUST_CHECK enum shoal_err marks_next_expiry(struct postings *p, int64_t now_us, int64_t *out,
                                                  struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err marks_drafts(struct postings *p, struct rows *out,
                                             struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err marks_add_revision(struct postings *p, struct slice revision,
                                                   struct rows_union *out, struct errbuf *why);
/* Adds the rows that the draft with this id hides, but not its own. */
SHOAL_MUST_CHECK enum shoal_err marks_add_hidden_by(struct postings *p,
                                                    const struct point_id *draft,
                                                    struct rows_union *out, struct errbuf *why);

#endif
