/* Write admission: what a write will take of the disk, and whether there is room for that
 * (upkeep/admission.h).
 *
 * Private to shard_write.c. Threads: the writer's. */
#ifndef SHOAL_SHARD_WRITE_ADMISSION_H
#define SHOAL_SHARD_WRITE_ADMISSION_H

#include "shard/shard_private.h"
#include "shard/shard_write.h"
#include "shard/write_survey.h"

/* A write on its way into the log. */
struct shard_write {
    struct shard *s;
    struct slice bytes;
    struct op op;
    enum shard_until until;
    uint64_t deadline_ns;
    struct generation *inside; /* as the call came in */
    const struct shard_guard *guards;
    size_t guards_len;
    uint32_t schema_tag;
    bool sees_hidden;
    const struct own_write *own; /* NULL: it has come in a request */
    struct write_survey survey;
    bool is_repeat;
};

/* Returns whether ops of this kind need no room. */
bool write_takes_away(enum op_kind kind);
/* Returns whether it is a guarded upsert of nothing but blanks and drafts, as deletes a large
 * document. */
bool write_only_hides(const struct shard_write *w);
/* Gives the cost in bytes, if this replica has room for it. SHOAL_EFULL, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err write_admit(const struct shard_write *w, int64_t *cost,
                                            struct errbuf *why);

#endif
