/* Vitals: once a second a process judges its disk and its clock (vitals_rule.h) beside those of the
 * others, which come with their notices, and reports what is wrong.
 *
 * A sick process hands over every lead and gets no new shards. It stays a voter, since a majority
 * may need it.
 *
 * Threads: any. No call blocks. */
#ifndef SHOAL_SERVER_DIRECTORY_VITALS_H
#define SHOAL_SERVER_DIRECTORY_VITALS_H

#include "server/directory/directory.h"
#include "server/directory/vitals_rule.h"

struct vitals {
    struct disk_report disk;
    bool is_gateway;
    int64_t clock;
};

/* The name and the log outlive the directory. A process without data has no log. */
SHOAL_MUST_CHECK enum shoal_err directory_start_vitals(struct directory *d, const char *name,
                                                       struct log_store *log, bool is_gateway,
                                                       struct errbuf *why);

/* Return the time since 1970, or 0 for none. While the machine's clock is right, it is that. */
uint64_t directory_time_ns(struct directory *d, enum time_use use);
#define directory_time_s(d, use) (directory_time_ns((d), (use)) / UINT64_C(1000000000))

/* Takes no lock while no disk is sick. `process` is the number of an identity; 0: this one. */
bool directory_is_sick(struct directory *d, uint64_t process);
/* Returns whether this process is sick, and a gateway that is not was heard just now. */
bool directory_has_stand_in(struct directory *d);
/* Lists the members of a raft group that are not sick. */
size_t directory_heirs(struct directory *d, const struct catalog_map *m,
                       const struct catalog_shard *group, uint64_t heirs[CATALOG_REPLICAS_MAX]);

#endif
