/* Publications: those that are attached to a cluster, as one gateway serves them.
 *
 * An attachment is a record of the catalog, and no collection of it. So backups have only its
 * address, and nothing that works on collections in the background meets it. gateway_collection
 * gives it as a sealed collection (sealed_shelf.h).
 *
 * A job for each looks for a new publication while requests come, and rests after ten minutes
 * without one. The next request then waits for a look. When looks fail, the last publication is
 * served up to the attachment's age, unless the place says that there is none any more.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_PUBLICATION_PUBLICATIONS_H
#define SHOAL_SERVER_PUBLICATION_PUBLICATIONS_H

#include "server/gateway/gateway.h"
#include "server/publication/publication.h"
#include "server/publication/publication_records.h"

struct publications;

/* It makes no request and starts no job. `roots` may be NULL, and is copied. What `keys` points to
 * outlives the result. SHOAL_EINVAL. */
SHOAL_MUST_CHECK enum shoal_err publications_new(struct gateway *g, const char *roots,
                                                 struct key_source keys, struct publications **out,
                                                 struct errbuf *why);
/* No request is under way, and the gateway is stopping. NULL is fine. */
void publications_free(struct publications *p);
const struct publication_access *publications_access(const struct publications *p);

/* Reads the publication, and has the catalog attach it in the place of any other of that name.
 * SHOAL_EEXISTS: a collection or an alias has the name. The errors of publication_place_open and
 * publication_fetch. */
SHOAL_MUST_CHECK enum shoal_err publications_attach(struct publications *p, struct slice name,
                                                    const struct attachment_record *record,
                                                    uint64_t deadline_ns, struct errbuf *why);

/* While a thread has these, each name stays the publication that it first was for that thread. */
struct publication_pins {
    struct publication_pin *list;
    size_t len, cap;
};
/* `pins` is zeroed. They nest, and only the outermost count. */
void publication_pins_begin(struct publication_pins *pins);
void publication_pins_end(struct publication_pins *pins);
SCOPE_VALUE(struct publication_pins, publication_pins_end);

struct publication_wish {
    const struct catalog_record *record; /* of attachment_find */
    bool is_latest;                      /* It waits for a look that begins after the call. */
    bool must_not_wait;                  /* Where it would, SHOAL_EBUSY is returned. */
    uint64_t deadline_ns;
};
/* Gives a reference to the publication of an attachment, and pins it. SHOAL_EUNAVAILABLE: the last
 * look is too long ago. Before any has succeeded, and for the latest, the look's own error. */
SHOAL_MUST_CHECK enum shoal_err publications_get(struct publications *p,
                                                 const struct publication_wish *wish,
                                                 struct publication **out, struct errbuf *why);

/* What this gateway knows. It has zeros if no request has asked for the publication yet. */
struct attachment_status {
    uint64_t points, published_s;
    uint64_t checked_s; /* when the last look succeeded */
    struct errbuf failure;
};
/* Never blocks. */
void publications_status(struct publications *p, const struct catalog_record *record,
                         struct attachment_status *out);

#endif
