#include "server/process/exposure.h"

#include "base/log.h"

#include <string.h>

bool exposure_is_local(const char *address)
{
    const char *scheme_end = strstr(address, "://");
    const char *host = scheme_end == NULL ? address : scheme_end + 3;
    return strncmp(address, "ipc://", 6) == 0 || address[0] == '/' ||
           strncmp(host, "127.", 4) == 0 || strncmp(host, "localhost:", 10) == 0 ||
           strncmp(host, "[::1]:", 6) == 0;
}

bool exposure_has_authenticated_links(const struct options *o)
{
    const bool is_local = exposure_is_local(o->nng) &&
                          (o->advertise == NULL || exposure_is_local(o->advertise)) &&
                          (o->join == NULL || exposure_is_local(o->join));
    return o->cluster_secret != NULL && (o->tls_ca != NULL || is_local);
}

static bool admits_anybody(const struct options *o)
{
    return o->api_key == NULL && o->read_only_api_key == NULL && o->oidc_issuer == NULL;
}

static void tell_nng(const struct options *o, bool has_secret, const char *nng)
{
    if (o->tls_ca != NULL || exposure_is_local(nng)) {
        return;
    }
    if (o->roles == MODEL_WORKER && !has_secret) {
        log_warn("OPEN PORT: whoever reaches it can use the models; set --api-key",
                 LOG_STR("nng", nng));
    } else if (o->roles != MODEL_WORKER && admits_anybody(o) &&
               (!has_secret || (o->roles & ROLE_GATEWAY) != 0)) {
        log_warn("OPEN PORT: whoever reaches it can read, change and delete all; set --api-key",
                 LOG_STR("nng", nng));
    }
}

void exposure_tell(const struct options *o, bool has_secret, const char *http, const char *nng)
{
    tell_nng(o, has_secret, nng);
    if (strcmp(http, "off") == 0) {
        return;
    }
    if (exposure_is_local(http)) {
        if (admits_anybody(o) && slice_is(slice_from_str(o->allow_hosts), "*")) {
            log_warn("every web page that a browser on this machine shows can read, change and "
                     "delete all; set --api-key, or name your pages by --allow-hosts alone",
                     LOG_STR("http", http));
        }
        return;
    }
    if (admits_anybody(o)) {
        log_warn("OPEN PORT: whoever reaches it can read, change and delete all; set --api-key",
                 LOG_STR("http", http));
    } else if (o->tls_cert == NULL) { /* else the address asks for it to be so */
        log_warn("OPEN PORT: the access key travels readably; set --tls-cert, or put a proxy in "
                 "front",
                 LOG_STR("http", http));
    }
}
