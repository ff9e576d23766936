#include "server/service/keyless.h"

#include "server/gateway/gateway_config.h"

bool keyless_is_local_only(struct service *s)
{
    return directory_has_tenant_keys(gateway_parts(s->config.gateway)->directory) &&
           service_is_open(s);
}

enum shoal_err keyless_check_credential(struct slice credential, struct errbuf *why)
{
    /* Such a server takes any other text for the operator's key. */
    if (access_is_key(caller_own_credential(credential))) {
        return SHOAL_OK;
    }
    return err_set(why, SHOAL_ENOKEY,
                   "tenants have keys here, so a request from another machine needs one; for the "
                   "operator's requests, start shoald with --api-key");
}
