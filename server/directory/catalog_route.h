/* Route: which process is asked about the catalog, out of those that may know it.
 *
 * It stays with one that has a copy as long as that answers. Else it turns to the next, and pauses
 * after each round in which nobody answered. A process without a copy only hands on what it hears:
 * it is asked once, and then the others are tried again. So no two follow each other for good.
 *
 * Threads: one at a time. It knows no time but what it is told. */
#ifndef SHOAL_SERVER_DIRECTORY_CATALOG_ROUTE_H
#define SHOAL_SERVER_DIRECTORY_CATALOG_ROUTE_H

#include "base/err.h"
#include "server/directory/address_book.h"

#define CATALOG_SEEDS_MAX 8
#define CATALOG_ROUTE_MAX (CATALOG_REPLICAS_MAX + CATALOG_SEEDS_MAX)
#define CATALOG_ROUTE_PAUSE_MS 200u

/* The addresses that a process was given to find its cluster by, without its own. */
struct catalog_seeds {
    struct address list[CATALOG_SEEDS_MAX];
    size_t len;
    bool is_first; /* its own address was the first one given */
};

/* Reads URLs with commas between them; `text` may be NULL, and so may `own_url`. SHOAL_EINVAL. */
SHOAL_MUST_CHECK enum shoal_err catalog_seeds_parse(const char *text, const char *own_url,
                                                    struct catalog_seeds *out, struct errbuf *why);

struct catalog_route {
    char *urls[CATALOG_ROUTE_MAX];
    size_t len;
    size_t copies_len; /* the first so many have a copy; 0: nobody knows who has */
    size_t at;
    size_t failed; /* in a row */
    uint64_t due_ns;
};

void catalog_route_release(struct catalog_route *r);
/* Takes these in the place of the former ones, and goes on with the same if it is among them. Each
 * counts once; those beyond the limit are left out. After SHOAL_ENOMEM it is as before. */
enum shoal_err catalog_route_set(struct catalog_route *r, const char *const *urls, size_t len,
                                 size_t copies_len);
/* Leads from now on to the other processes that have a copy by this map, and to the seeds as the
 * last resort. `identity` is the asker's, or NULL. Returns whether the route has changed. */
bool catalog_route_follow(struct catalog_route *r, const struct catalog_map *m,
                          const char *identity, const struct catalog_seeds *seeds,
                          const struct address_book *book, uint64_t now_ns);
/* Whom to ask now; NULL: nobody before due_ns, or nobody at all. Borrowed until the next set. */
const char *catalog_route_now(const struct catalog_route *r, uint64_t now_ns);
void catalog_route_answered(struct catalog_route *r);
void catalog_route_failed(struct catalog_route *r, uint64_t now_ns);

#endif
