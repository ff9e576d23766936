/* Fetch: files of a model from huggingface.co, in the way of Hugging Face's own client.
 *
 * The environment says the rest, by the same names: HF_ENDPOINT (another hub), HF_TOKEN or the file
 * that `hf auth login` left, HF_HUB_OFFLINE, HF_HUB_DOWNLOAD_TIMEOUT, the proxies, and those of
 * base/certificates.h.
 *
 * The first answer names the repository's commit, and all files are then taken from it. A file has
 * its name only when it is whole; until then another grows beside it, and a later call goes on
 * there. Weights are checked against the SHA-256 that the hub tells.
 *
 * A request that gets 408, 429 or 5xx is repeated, after as long as Retry-After or RateLimit say.
 * After a 401 it is repeated without the token, which then stays out.
 *
 * Threads: one at a time for each. Blocks as long as the network takes. */
#ifndef SHOAL_SLM_HUB_FETCH_H
#define SHOAL_SLM_HUB_FETCH_H

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"

#include <stdbool.h>
#include <stdint.h>

struct fetch;

struct fetch_config {
    const char *repository; /* "ORG/NAME" */
    const char *revision;   /* a branch, tag or commit; NULL: "main" */
    /* Told now and then how far a file is; false gives up (SHOAL_ECANCELED). May be NULL. */
    bool (*progress)(void *arg, const char *file, uint64_t done, uint64_t total);
    void *arg;
    const struct clock *clock; /* of the pauses between attempts */
};

/* The config and its strings outlive it. SHOAL_EUNAVAILABLE when the environment forbids the
 * network; SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err fetch_open(const struct fetch_config *config, struct fetch **out,
                                           struct errbuf *why);
void fetch_close(struct fetch *f); /* NULL is fine */

/* Makes dir/file, "1_Pooling/config.json" with its directory. Weights that are there and have not
 * changed are not fetched again. SHOAL_ENOTFOUND the repository has no such file; SHOAL_EDENIED it
 * wants a token, or refuses; SHOAL_EUNAVAILABLE the hub cannot be reached; SHOAL_ECORRUPT what came
 * is not what the hub told of; SHOAL_ECANCELED; SHOAL_EFULL, SHOAL_EIO. */
SHOAL_MUST_CHECK enum shoal_err fetch_file(struct fetch *f, const char *file, const char *dir,
                                           struct errbuf *why);

struct fetch_size {
    uint64_t whole;
    uint64_t missing; /* what fetch_file would still have to fetch */
};
/* `dir` is that of fetch_file, or NULL. The errors are those of fetch_file, here and below. */
SHOAL_MUST_CHECK enum shoal_err fetch_ask_size(struct fetch *f, const char *file, const char *dir,
                                               struct fetch_size *out, struct errbuf *why);
/* Appends `len` bytes of the file, at least one, to `out`. */
SHOAL_MUST_CHECK enum shoal_err fetch_range(struct fetch *f, const char *file, uint64_t first,
                                            uint64_t len, struct buf *out, struct errbuf *why);
/* SHOAL_EFULL unless the disk of `dir` has room for so many bytes. */
SHOAL_MUST_CHECK enum shoal_err fetch_check_room(const char *dir, uint64_t bytes,
                                                 struct errbuf *why);

/* What the hub tells of the repository, as JSON: {"siblings": [{"rfilename"}], ..}. */
SHOAL_MUST_CHECK enum shoal_err fetch_listing(struct fetch *f, struct buf *out, struct errbuf *why);
#endif
