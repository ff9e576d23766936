/* Writes as they come in requests: with guards, and with an account of their work. */
#ifndef SHOAL_SHARD_SHARD_WRITE_H
#define SHOAL_SHARD_SHARD_WRITE_H

#include "shard/shard.h"

/* Executes a SHARD_WRITE as shard_write does, and sets out->written and out->work. SHOAL_EEXISTS:
 * a guard does not hold. SHOAL_ETOOBIG: write_survey.h. Nothing is written in both cases. */
SHOAL_MUST_CHECK enum shoal_err shard__write(struct shard *s, const struct shard_request *q,
                                             struct shard_answer *out);
/* The same for an op of the shard's own, until it is visible. It sees hidden points. `check` may be
 * NULL. It is asked with the guards, when no other write can come between, and may refuse. */
struct shard_view;
struct own_write {
    struct op op; /* with its filter as a tree */
    const struct shard_guard *guards;
    size_t guards_len;
    enum shoal_err (*check)(const struct own_write *w, const struct shard_view *v,
                            struct errbuf *why);
    uint64_t deadline_ns;
};
SHOAL_MUST_CHECK enum shoal_err shard__write_own(struct shard *s, const struct own_write *w,
                                                 struct errbuf *why);
/* Tells whether the shard was open when this entry came, which is applied. SHOAL_ECONFLICT: it was
 * closed, and did not take it. SHOAL_ETIMEOUT: that is no longer known. */
SHOAL_MUST_CHECK enum shoal_err shard__check_open_at(struct shard *s, uint64_t index,
                                                     struct errbuf *why);

#endif
