/* Offer: entries of a folder that only a client has, such as one that is dropped on the console.
 * The selection (selection.h) decides about them before they are uploaded.
 *
 * Threads: any. */
#ifndef SHOAL_SYNC_OFFER_H
#define SHOAL_SYNC_OFFER_H

#include "base/clock.h"
#include "base/err.h"
#include "base/slice.h"
#include "sync/left_out.h"

struct offered_file {
    const char *path;  /* below the offered folder; a folder's ends with a slash */
    struct slice data; /* empty: its bytes are not given */
};

struct offer {
    const struct offered_file *entries; /* of one folder */
    size_t len;
    const struct offered_file *ignore_files; /* of that folder and those above it */
    size_t ignore_files_len;
};

/* Gives for each entry the rule that leaves it out, or BY_NO_RULE. SHOAL_EINVAL: a path is not
 * plain, the entries lie in several folders, or an ignore file is unusable. SHOAL_ETIMEOUT,
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err offer_select(const struct offer *offer, const struct clock *clock,
                                             uint64_t deadline_ns, enum selection_rule *out,
                                             struct errbuf *why);

#endif
