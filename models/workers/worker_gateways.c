#include "models/workers/worker_gateways.h"

#include <string.h>

/* An earlier gateway is tried after so many registrations. */
#define RETURN_ROUNDS 3

/* Returns the place of the address. In a full list a new one takes that of the last. */
static size_t add(struct worker_gateways *g, struct slice url)
{
    for (size_t i = 0; i < g->len; i++) {
        if (slice_is(url, g->urls[i])) {
            return i;
        }
    }
    g->len += g->len < WORKER_GATEWAYS_MAX;
    (void)slice_put(g->urls[g->len - 1], sizeof(*g->urls), 0, url);
    return g->len - 1;
}

void worker_gateways_init(struct worker_gateways *g, const char *join)
{
    *g = (struct worker_gateways){ .len = 0 };
    do {
        const size_t len = strcspn(join, ",");
        if (len > 0 || g->len == 0) {
            (void)add(g, slice_make(join, len));
        }
        join += len;
    } while (*join++ != '\0');
    g->named_len = g->len;
}

static void add_nodes(struct worker_gateways *g, const struct worker_instructions *reply,
                      const char *zone, bool of_zone)
{
    for (size_t i = 0; i < reply->gateways_len && g->len < WORKER_GATEWAYS_MAX; i++) {
        const struct gateway_address *node = &reply->gateways[i];
        if (slice_is(node->zone, zone) == of_zone && node->url.len > 0) {
            (void)add(g, node->url);
        }
    }
}

void worker_gateways_learn(struct worker_gateways *g, const struct worker_instructions *reply,
                           const char *zone)
{
    char present[WIRE_URL_MAX + 1];
    if (reply->gateways_len == 0) { /* A gateway that has just started may not know its cluster. */
        return;
    }
    memcpy(present, g->urls[g->at], sizeof(present));
    g->len = g->named_len;
    add_nodes(g, reply, zone, true);
    add_nodes(g, reply, zone, false);
    g->at = add(g, slice_from_str(present));
}

size_t worker_gateways_preferred(struct worker_gateways *g)
{
    if (g->at == 0 || ++g->rounds % RETURN_ROUNDS != 0) {
        return g->at;
    }
    return ((g->rounds / RETURN_ROUNDS) - 1) % g->at;
}
