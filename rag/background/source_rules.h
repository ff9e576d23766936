/* Source rules: gives a collection the rules of its source (query/access_rules.h).
 *
 * The source's record has the rules as they were given. Whoever could run the source copies them
 * into the collection's settings, where they outlive it, and no file is stored before that.
 *
 * Threads: the job's. The calls block. */
#ifndef SHOAL_RAG_BACKGROUND_SOURCE_RULES_H
#define SHOAL_RAG_BACKGROUND_SOURCE_RULES_H

#include "query/access_rules.h"
#include "server/service/call.h"

struct source_job;

/* It begins zeroed. source_stamps.h and source_patterns.h keep their progress here. */
struct source_rules {
    struct access_rules *own, *stamps; /* Each has one entry, or is NULL. */
    size_t unstamped;                  /* the patterns whose stamps are gone */
    size_t checked;                    /* the patterns that this round has looked for */
    uint64_t round;                    /* a hash of the status with which it began */
    atomic_size_t unmatched;           /* a pattern without any document, from 1; 0: none */
    _Atomic uint64_t adopted;          /* the first shard when its lists were last given marks */
};

void source_rules_release(struct source_rules *r);
/* Gives the collection the rules that the record has now. SHOAL_ECANCELED: the job no longer fits
 * the record. Else as collection_change. */
SHOAL_MUST_CHECK enum shoal_err source_rules_apply(struct source_job *job, uint64_t deadline_ns,
                                                   struct errbuf *why);
/* Makes an object with only the job's entry of `all`, or the patch that retires it. It is empty
 * without such an entry. Errors are those of json_parse. */
SHOAL_MUST_CHECK enum shoal_err source_rules_pick(const struct source_job *job, struct slice all,
                                                  bool retires, struct arena *arena,
                                                  struct slice *out);
/* Makes the condition for the points below the roots whose rule is the pattern with this index.
 * With the index e->paths.len it is that for the points without a rule. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err source_rules_filter(const struct access_entry *e, size_t rule,
                                                    struct arena *arena, const struct filter **out);
/* Takes a removed source's rules from its collection. Only if that `is_asked`, those of a tenant's
 * source go too, and with the last source the marks. Errors are those of collection_change. */
SHOAL_MUST_CHECK enum shoal_err source_rules_forget(struct call *call, const char *key,
                                                    bool is_asked);

#endif
