/* Authentication by the keys of --api-key and --read-only-api-key. Where neither is set and there
 * is no issuer, everybody is the operator. */
#include "base/secret.h"
#include "server/auth/auth_method.h"
#include "server/gateway/gateway.h"

#include <stdio.h>

static void become(struct caller *out, enum caller_kind kind, struct slice tenant, const char *name)
{
    *out = (struct caller){
        .kind = kind, .tenant = tenant, .account = tenant, .who = limit_who_tenant(tenant)
    };
    (void)slice_put(out->name, sizeof(out->name), 0, slice_from_str(name));
}

void caller_trust(struct caller *out)
{
    become(out, CALLER_OPERATOR, GATEWAY_TENANT_DEFAULT, "anybody");
}

static enum shoal_err identify(const struct auth_request *request, struct caller *out,
                               struct errbuf *why)
{
    const struct operator_keys *keys = request->keys;
    if (keys->full == NULL && keys->read_only == NULL && keys->oidc == NULL) {
        return SHOAL_OK; /* caller_identify begins with a trusted caller. */
    }
    if (request->credential.len == 0) {
        return err_set(why, SHOAL_ENOKEY,
                       "Must provide an API key or an Authorization bearer token");
    }
    const bool is_full = secret_matches(slice_from_str(keys->full), request->credential);
    const bool is_reader = secret_matches(slice_from_str(keys->read_only), request->credential);
    if (is_full) {
        become(out, CALLER_OPERATOR, SLICE_LIT("api key"), "operator");
    } else if (is_reader) {
        become(out, CALLER_READER, SLICE_LIT("read-only api key"), "reader");
    }
    return is_full || is_reader ? SHOAL_OK : SHOAL_ENOTFOUND;
}

const struct auth_method auth_operator_key = { .identify = identify };
