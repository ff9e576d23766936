/* Access: the keys of tenants, as clients bring them.
 *
 *     shoal_ada_3f9a1c2b_<64 hex digits>
 *
 * The tenant's label and the key's id are there to find the record by; the 256 random bits behind
 * them prove it. The catalog has the SHA-256 sum of the whole text, and sums are compared in a time
 * that does not depend on them.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_ACCESS_H
#define SHOAL_SERVER_ACCESS_H

#include "base/rand.h"
#include "server/catalog/catalog_tenants.h"

#define ACCESS_PREFIX "shoal_"
#define ACCESS_SECRET_LEN 64
#define ACCESS_TEXT_MAX \
    (sizeof(ACCESS_PREFIX) + TENANT_SPELLING_MAX + 1 + ACCESS_ID_LEN + 1 + ACCESS_SECRET_LEN)

/* Whether the text looks like one: then it is nothing else. */
bool access_is_key(struct slice text);
/* Draws a key for the tenant, writes its text, which is told once, and sets the sum. An id that is
 * empty is drawn, too. */
void access_draw(const struct rand_source *rand, const char *tenant, struct access_key *key,
                 char text[ACCESS_TEXT_MAX]);

/* Whose key it is; borrowed from the map. SHOAL_ENOKEY: nobody's, or its time is over. */
struct access_found {
    const struct catalog_tenant *tenant;
    const struct access_key *key;
};
SHOAL_MUST_CHECK enum shoal_err access_find(const struct catalog_map *m, struct slice text,
                                            uint64_t now_s, struct access_found *out,
                                            struct errbuf *why);

/* '*' stands for any text, also none. */
bool access_fits(const char *pattern, struct slice name);

#endif
