/* Store sharing: how gateways find out whether they have the same stores.
 *
 * Equal URLs prove nothing, since a path may be a different directory on each machine. So each
 * gateway draws a token when it starts, tells it in its notice (directory_notices.h), and writes it
 * to gateways/<process> in each of its stores. Another gateway shares the store if it can read that
 * token there. The notice also has the zones of the gateway's stores, and what is wrong with them.
 *
 * Threads: any. Calls with a store block. */
#ifndef SHOAL_SERVER_BACKUP_STORE_SHARING_H
#define SHOAL_SERVER_BACKUP_STORE_SHARING_H

#include "server/backup/backup_target.h"

/* What a gateway tells the others. */
struct gateway_notice {
    uint64_t process;
    uint64_t token;
    char name[64];
    char zone[ZONE_NAME_MAX + 1];
    char store_zones[ZONE_LIST_MAX + 1]; /* with commas between them */
    bool has_schedule;
    bool reads_sleepers;
    uint64_t dropped_epoch; /* as in struct backup_targets */
    uint32_t state;         /* the worst enum backup_state of its stores */
    char trouble[256];
};

struct gateway_notices {
    struct gateway_notice *list;
    size_t len;
};
void gateway_notices_release(struct gateway_notices *notices);
SCOPE_VALUE(struct gateway_notices, gateway_notices_release);

void store_sharing_post(const struct backup_targets *all, uint32_t state, const char *trouble);
/* Gives the notices of the other gateways. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err store_sharing_read(const struct backups_config *config,
                                                   struct gateway_notices *out);
/* Tells whether another gateway has a store for a collection with these zones, and uses it as
 * regularly as this one uses its own. */
bool store_sharing_covers(const struct backups_config *config, const struct gateway_notices *others,
                          const struct zone_set *zones);

/* Writes this gateway's token unless the store has it. The caller has CHANNEL_READ. */
SHOAL_MUST_CHECK enum shoal_err store_sharing_mark(struct backup_target *t, struct errbuf *why);
/* Looks for the tokens of the gateways in the zones. Without zones it looks for those of all that
 * ought to have this store. The caller has the channel. SHOAL_ECONFLICT names the gateways whose
 * tokens are not there. */
SHOAL_MUST_CHECK enum shoal_err store_sharing_check(struct backup_target *t, enum channel_use use,
                                                    const struct zone_set *zones,
                                                    struct errbuf *why);

#endif
