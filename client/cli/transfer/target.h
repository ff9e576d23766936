/* Target: the collection into which an import writes.
 *
 * All files are planned before anything is written. If the collection is missing, the first file
 * decides what it will be, and later ones may add vectors. One that exists is never changed, but
 * for new shard keys. It is refused if it would change the meaning of the file's vectors, or weaken
 * their protection; --force makes a warning of that. Its other differences are reported.
 *
 * Threads: one. */
#ifndef SHOAL_CLIENT_CLI_TARGET_H
#define SHOAL_CLIENT_CLI_TARGET_H

#include "client/cli/transfer/mapping.h"

struct target {
    const struct cli *cli;
    struct arena arena;
    struct export_description description; /* Its vectors keep their places. */
    bool existed;                          /* before this import */
    bool is_known;                         /* It has existed, or is planned. */
    struct slice given_key;                /* --shard-key as JSON; empty: none */
    struct slice last_key;                 /* It is known to exist. */
    uint64_t last_note; /* its hash; many files with one description get one note */
};

/* Asks the server. Release it also after a failure. */
SHOAL_MUST_CHECK enum shoal_err target_open(struct target *t, const struct cli *cli,
                                            struct errbuf *why);
void target_release(struct target *t);

/* `file` is the description of an export, or NULL, and lies in t->arena. SHOAL_EINVAL. */
SHOAL_MUST_CHECK enum shoal_err target_plan(struct target *t, const struct export_description *file,
                                            const struct mapping *m, struct errbuf *why);
/* Checks the description of a further export that follows in the same stream. SHOAL_EINVAL. */
SHOAL_MUST_CHECK enum shoal_err target_check(struct target *t, struct json_value description,
                                             struct errbuf *why);
/* Creates the planned collection with its indexes and shard keys. Gives an exit code. */
int target_create(struct target *t);

/* Checks a point's vectors, and sets their places and its shard key. It creates a missing key, and
 * a missing vector if the import has created the collection. SHOAL_EVALIDATION, and the server's
 * errors. */
SHOAL_MUST_CHECK enum shoal_err target_admit(struct target *t, struct row_point *p,
                                             struct errbuf *why);
/* Gives the number behind the highest one that a point has as its id, or 0. */
SHOAL_MUST_CHECK enum shoal_err target_find_free_number(const struct target *t, uint64_t *out,
                                                        struct errbuf *why);

#endif
