#include "server/process/peer_setup.h"

#include "base/log.h"
#include "server/process/child.h"
#include "wire/transport.h"

static bool inherits(struct process *p)
{
    return p->options->roles == MODEL_WORKER && child_read_note(&p->secrets, sizeof(p->secrets));
}

/* Returns whether clients need a credential, and the options have none for processes. */
static bool needs_random_secret(const struct options *o, const struct options *keys)
{
    return o->cluster_secret == NULL && keys->api_key == NULL && o->tls_ca == NULL &&
           (keys->read_only_api_key != NULL || o->oidc_issuer != NULL);
}

static void choose(struct process *p, const struct options *keys)
{
    const struct options *o = p->options;
    p->secrets = (struct peer_secrets){ .len = 0 };
    if (o->cluster_secret != NULL) {
        peer_secrets_add_with_token(&p->secrets, slice_from_str(o->cluster_secret));
    } else if (keys->api_key != NULL) {
        peer_secrets_add(&p->secrets, slice_from_str(keys->api_key));
    } else if (needs_random_secret(o, keys)) {
        peer_secrets_draw(&p->secrets);
    }
    if (keys->previous_api_key != NULL) {
        peer_secrets_add(&p->secrets, slice_from_str(keys->previous_api_key));
    }
}

enum shoal_err peer_setup_start(struct process *p, struct errbuf *why)
{
    const struct options *o = p->options;
    if (!inherits(p)) {
        if (o->join != NULL && needs_random_secret(o, o)) {
            return err_set(why, SHOAL_EINVAL,
                           "--join: the processes of a cluster cannot know each other by a "
                           "read-only key or an issuer; give all of them the same --api-key, "
                           "--cluster-secret or --tls-ca");
        }
        choose(p, o);
    }
    p->transport->may_meet_earlier = true; /* until a map of the catalog says otherwise */
    (void)transport_nng_set_secrets(p->transport, &p->secrets); /* No child is there to tell. */
    return SHOAL_OK;
}

void peer_setup_reload(struct process *p, const struct options *keys)
{
    if (!inherits(p)) {
        choose(p, keys);
    }
    if (!transport_nng_set_secrets(p->transport, &p->secrets) || p->child == NULL) {
        return;
    }
    struct errbuf why = { 0 };
    const enum shoal_err rc = child_set_note(p->child, peer_secrets_bytes(&p->secrets), &why);
    if (rc != SHOAL_OK) {
        log_error("the generator does not get the new key; restart the server", LOG_ERR(rc, &why));
    }
}
