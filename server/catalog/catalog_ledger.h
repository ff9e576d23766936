/* Ledger: how much of the quotas of a day or a month was given out, in the catalog's map, so that
 * they hold whatever restarts (limit/ledger.h). Only copies of the catalog have it: a change of it
 * is no news to the other processes, and leaves the map's epoch as it is.
 *
 * The copy that leads looks at what there is, says how much each asker gets, and proposes that. The
 * state machine refuses what would be more than a quota.
 *
 * Threads: pure functions; a ledger is immutable and reference-counted. */
#ifndef SHOAL_SERVER_CATALOG_LEDGER_H
#define SHOAL_SERVER_CATALOG_LEDGER_H

#include "base/json/json.h"
#include "limit/ledger.h"
#include "server/catalog/catalog.h"

/* Of all days and months that are not over. */
#define CATALOG_LEDGER_MAX 250000u
/* Guests of one tenant in one day or month, if it is alone; and entries that no guest takes. */
#define CATALOG_LEDGER_GUESTS_MAX 100000u
#define CATALOG_LEDGER_RESERVED 25000u
/* Of its text: three numbers each. */
#define CATALOG_LEDGER_TEXT_MAX (CATALOG_LEDGER_MAX * 48u)
/* An entry is dropped so long after its end: so much may the clocks of a cluster differ. */
#define CATALOG_LEDGER_KEPT_S 86400u

struct catalog_ledger_entry {
    uint64_t budget; /* as limit/ledger.h has it, as are the next two */
    uint64_t ends_s;
    uint64_t taken;
};

struct catalog_ledger {
    atomic_uint refs;
    uint64_t sum;                       /* of all entries, so that one that is missing is noticed */
    size_t len;                         /* 1.. */
    struct catalog_ledger_entry list[]; /* sorted by budget and end */
};

/* 0: nothing was taken. */
uint64_t catalog_ledger_taken(const struct catalog_map *m, uint64_t budget, uint64_t ends_s);
/* Returns what was taken of the ask's budget, or of its formers while that is nothing. */
uint64_t catalog_ledger_taken_of(const struct catalog_map *m, const struct ledger_ask *ask);

/* What each gets of what is left, and the command that gives it to them. A new guest of a
 * tenant that has its share gets nothing. SHOAL_EFULL, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err catalog_ledger_lend(const struct catalog_map *m,
                                                    const struct ledger_ask *asks, size_t len,
                                                    uint64_t now_s, struct ledger_grant *grants,
                                                    struct buf *command, struct errbuf *why);
/* Prints the command that adds the `taken` of fewer than LEDGER_ASKS_MAX entries to the ledger's.
 * `serial` names an entry of the sender's own, and its `taken` counts the sender's commands from 1.
 * So a command that was applied before is refused with SHOAL_ECONFLICT. */
enum shoal_err catalog_command_charge(struct buf *out, const struct catalog_ledger_entry *serial,
                                      const struct catalog_ledger_entry *entries, size_t len,
                                      uint64_t now_s);
/* SHOAL_ECONFLICT: others were faster, and there is less left. SHOAL_EFULL, SHOAL_EPROTO. */
catalog_apply_fn catalog_ledger_apply;

void catalog_ledger_share(struct catalog_map *to, const struct catalog_map *from);
void catalog_ledger_release(struct catalog_map *m);
/* Member "ledger", where there is any. */
void catalog_ledger_print(struct json_writer *w, const struct catalog_map *m);
SHOAL_MUST_CHECK enum shoal_err catalog_ledger_parse(struct json_value root, struct catalog_map *m);
/* In any order, with none twice: what was kept entry by entry. SHOAL_ECORRUPT, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err catalog_ledger_set(struct catalog_map *m,
                                                   struct catalog_ledger_entry *entries,
                                                   size_t len);
/* Calls `each` for every entry that differs; `is` NULL: it is gone. */
typedef enum shoal_err ledger_change_fn(void *arg, const struct catalog_ledger_entry *was,
                                        const struct catalog_ledger_entry *is, struct errbuf *why);
enum shoal_err catalog_ledger_compare(const struct catalog_map *was, const struct catalog_map *is,
                                      ledger_change_fn *each, void *arg, struct errbuf *why);

#endif
