#include "server/limits/rule_follower.h"

#include "base/scope.h"
#include "limit/ledger.h"
#include "server/catalog/catalog_tenants.h"

#include <string.h>

struct map_change {
    const struct usage_sources *sources;
    uint64_t epoch;
};

void rule_follower_tell(const struct usage_sources *sources, const struct catalog_tenant *tenant,
                        uint64_t epoch)
{
    const struct tenant_text account = tenant_account(slice_from_str(tenant->name));
    const struct limit_level level = { LIMIT_TENANT, slice_from_str(account.text), tenant->rules };
    limiter_change_rules(sources->limiter, &level, epoch, clock_mono_ns(sources->clock));
}

void rule_follower_tell_deleted(const struct usage_sources *sources, struct slice tenant,
                                uint64_t epoch)
{
    const struct tenant_text account = tenant_account(tenant);
    limiter_delete_name(sources->limiter, LIMIT_TENANT, slice_from_str(account.text), epoch,
                        clock_mono_ns(sources->clock));
    lease_owner_delete_tenant(sources->owner, slice_from_str(account.text));
}

void rule_follower_await(const struct usage_sources *sources, struct slice tenant)
{
    limiter_await_ledger(sources->limiter, LIMIT_TENANT,
                         slice_from_str(tenant_account(tenant).text), sources->clock,
                         clock_mono_ns(sources->clock) + NS_PER_S);
}

/* The limits of a key never change, so only its end is news. */
static enum shoal_err follow_tenant(void *arg, const struct catalog_tenant *was,
                                    const struct catalog_tenant *is, struct errbuf *why)
{
    const struct map_change *change = arg;
    const struct usage_sources *u = change->sources;
    const uint64_t now_ns = clock_mono_ns(u->clock);
    (void)why;
    for (size_t i = 0; was != NULL && i < was->keys_len; i++) {
        const struct access_key *k = &was->keys[i];
        if (k->rules != NULL &&
            (is == NULL || catalog_tenant_key(is, slice_from_str(k->id)) == NULL)) {
            const struct tenant_text key = tenant_key_account(was->name, k->id);
            limiter_delete_name(u->limiter, LIMIT_KEY, slice_from_str(key.text), change->epoch,
                                now_ns);
        }
    }
    if (is != NULL && (was == NULL || strcmp(was->limits, is->limits) != 0)) {
        rule_follower_tell(u, is, change->epoch);
    } else if (is == NULL && was != NULL) {
        rule_follower_tell_deleted(u, slice_from_str(was->name), change->epoch);
    }
    return SHOAL_OK;
}

static enum shoal_err follow(void *arg, struct errbuf *why)
{
    struct rule_follower *f = arg;
    SCOPED(catalog_map_unref) struct catalog_map *was = f->followed;
    f->followed = directory_map(f->sources->directory);
    struct map_change change = { f->sources, f->followed->epoch };
    return catalog_tenants_compare(was, f->followed, follow_tenant, &change, why);
}

enum shoal_err rule_follower_start(struct rule_follower *f, const struct usage_sources *sources,
                                   struct errbuf *why)
{
    f->sources = sources;
    f->followed = directory_map(sources->directory);
    f->job = (struct job){ .name = "limits",
                           .run = follow,
                           .arg = f,
                           .group = directory_jobs(sources->directory),
                           .follows_catalog = true };
    return job_start(&f->job, why);
}

void rule_follower_stop(struct rule_follower *f)
{
    job_stop(&f->job);
    catalog_map_unref(TAKE(f->followed));
}
