/* Provider registry: the providers that a router knows, with their models.
 *
 * A provider is direct if this process was told its URL. A job asks it for its models, and asks
 * more often while that fails. It keeps its last models meanwhile, so that a request for one is
 * tried and gets the true error.
 *
 * A provider of another gateway is relayed: calls go to that gateway as if it were a worker, under
 * the name "MODEL@PROVIDER". Gateways tell each other their direct providers under "providers" in
 * the reply to "generator.list".
 *
 * Threads: any. */
#ifndef SHOAL_MODELS_PROVIDERS_PROVIDER_REGISTRY_H
#define SHOAL_MODELS_PROVIDERS_PROVIDER_REGISTRY_H

#include "models/providers/provider.h"
#include "models/scheduling/scheduler_placement.h"

#define PROVIDERS_MAX 64

struct provider_registry;

struct provider_status {
    char name[PROVIDER_NAME_MAX + 1];
    char url[PROVIDER_URL_MAX + 1];
    char gateway[MODEL_ROUTER_NAME_MAX + 1]; /* which relays it; empty: it is direct */
    char zone[ZONE_NAME_MAX + 1];
    char gateway_zone[ZONE_NAME_MAX + 1];
    bool is_up;                    /* It has told its models when it was last asked. */
    char trouble[ERRBUF_TEXT_MAX]; /* why it is not up, or a remark; may be empty */
};

/* The clock outlives the registry. */
SHOAL_MUST_CHECK enum shoal_err provider_registry_new(const struct clock *clock,
                                                      struct provider_registry **out);
/* Ends all waits and all calls to providers. */
void provider_registry_stop(struct provider_registry *r);
/* No route may be open. NULL is fine. */
void provider_registry_free(struct provider_registry *r);

/* Adds the direct providers of a text as provider_spec.h describes it, and waits for none of them.
 * SHOAL_EINVAL. */
SHOAL_MUST_CHECK enum shoal_err provider_registry_add(struct provider_registry *r,
                                                      const char *specs, struct errbuf *why);
/* Puts the member "providers", if there are direct ones, into the object under way. */
void provider_registry_print(struct provider_registry *r, struct json_writer *w);
/* Takes that member from another gateway's reply. SHOAL_ENOMEM, SHOAL_EFULL. */
enum shoal_err provider_registry_take(struct provider_registry *r, struct json_value reply);

/* Fills up to PROVIDERS_MAX entries, and returns how many. */
size_t provider_registry_statuses(struct provider_registry *r, struct provider_status *out);
/* Lists up to `max` models in the zones, either the defaults or the others. With `out` NULL it only
 * counts. */
size_t provider_registry_models(struct provider_registry *r, const struct zone_set *zones,
                                bool defaults, struct served_model *out, size_t max);

/* --- routes ----------------------------------------------------------------------------------- */

struct provider_search {
    /* A name may be "MODEL@PROVIDER". An empty one means a default, or else the only model of its
     * kind that the providers have. */
    struct placement_request wanted;
    bool only_defaults;
    /* Another process asks. It gets only a direct provider, and only one that it has named. */
    bool is_forwarded;
    const struct zone_set *zones; /* of the provider and of a gateway that relays it; NULL: any */
    uint64_t tried;               /* a bit for each provider that was chosen before */
    const struct placement_policy *policy;
    uint64_t deadline_ns;
};

struct provider_route {
    size_t at;
    struct provider *provider; /* NULL: it is relayed by the gateway at this URL */
    char gateway_url[256];
    struct provider_status status;
    struct provider_model model;
    bool is_pinned; /* The name has said at which provider. */
};

/* Chooses a provider that has the model, and notes it in search->tried. Returns false if there is
 * none. It may wait for a provider's first list, or shortly for a newer one. */
bool provider_registry_open(struct provider_registry *r, struct provider_search *search,
                            struct provider_route *out);
/* Keeps what the call has learned about the model. After a failure the provider is asked anew. */
void provider_registry_close(struct provider_registry *r, const struct provider_route *route,
                             bool has_failed);

/* Returns whether a provider has such a model, and names the first in *out. Never waits. */
bool provider_registry_has(struct provider_registry *r, const struct placement_request *wanted,
                           struct served_model *out);
/* Returns whether a provider is not up, and says in `why` what keeps the first. */
bool provider_registry_has_trouble(struct provider_registry *r, struct errbuf *why);

#endif
