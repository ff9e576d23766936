/* Number claim: keeps imports that number their rows from writing over each other, wherever they
 * run.
 *
 * Before each block, an import inserts a flag: a point without a vector under the block's last
 * number, which is skipped if that exists. It then reads the numbers from the block's first on, and
 * writes only if it meets nothing but its own flag. Of two blocks that overlap, each has its flag
 * within the other's view, so at least one import gives way. The block replaces its flag. That of a
 * killed import expires.
 *
 * Threads: one. */
#ifndef SHOAL_CLIENT_CLI_NUMBER_CLAIM_H
#define SHOAL_CLIENT_CLI_NUMBER_CLAIM_H

#include "client/cli/transfer/transfer.h"

/* No block has more numbers. */
#define NUMBER_CLAIM_MAX 4096u

struct number_claim {
    const struct cli *cli;
    uint64_t first, last;
    const char *shard_key; /* of the last point, as JSON; NULL: none */
    char token[17];        /* number_claim_take() draws it. */
};

/* SHOAL_EEXISTS: another writer has numbers there. Other errors are the server's. */
SHOAL_MUST_CHECK enum shoal_err number_claim_take(struct number_claim *c, struct errbuf *why);
/* Gives back a claim whose block was not written. If that fails, its flag expires. */
void number_claim_drop(const struct number_claim *c);

#endif
