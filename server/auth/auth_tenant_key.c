/* Authentication by a tenant's key, which the catalog keeps (server/auth/access.h). */
#include "server/auth/auth_method.h"

#include <stdio.h>
#include <string.h>

/* Makes a grant for each pattern. A key without patterns is for all collections. */
static void grant_patterns(const struct catalog_tenant *t, const struct access_key *k,
                           struct arena *arena, struct caller *out, bool *ok)
{
    struct caller_grant *grants = arena_array(arena, ACCESS_PATTERNS_MAX, sizeof(*grants));
    const struct slice own = k->all_points ? (struct slice){ 0 }
                                           : caller_tenant_members(slice_from_str(t->name), arena);
    const char *pattern = k->patterns[0] == '\0' ? "*" : k->patterns;
    if (grants == NULL || (!k->all_points && own.len == 0)) {
        *ok = false;
        return;
    }
    do {
        grants[out->grants_len++] = (struct caller_grant){
            .pattern = auth__copy(arena, slice_from_str(pattern), ok).data,
            .right = k->right,
            .own = own,
        };
        pattern += strlen(pattern) + 1;
    } while (k->patterns[0] != '\0' && *pattern != '\0');
    out->grants = grants;
}

static enum shoal_err identify(const struct auth_request *request, struct caller *out,
                               struct errbuf *why)
{
    struct access_found found;
    bool ok = true;
    TRY(access_find(request->map, request->credential, request->now_s, &found, why));
    const struct access_key *k = found.key;
    *out = (struct caller){ .kind = CALLER_TENANT, .has_tenant_key = true };
    (void)snprintf(out->name, sizeof(out->name), "%s",
                   tenant_key_account(found.tenant->name, k->id).text);
    grant_patterns(found.tenant, k, request->arena, out, &ok);
    caller_set_tenant(out, request, slice_from_str(found.tenant->name), &ok);
    if (k->rules != NULL) {
        auth__add_limits(out, request->arena, LIMIT_KEY, slice_from_str(out->name), k->rules, &ok);
    }
    return ok ? SHOAL_OK : SHOAL_ENOMEM;
}

const struct auth_method auth_tenant_key = { .wants_map = access_is_key, .identify = identify };
