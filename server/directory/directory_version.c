#include "server/directory/directory_version.h"

#include "base/json/json_literal.h"
#include "base/json/json_members.h"
#include "base/log.h"
#include "server/catalog/settings_member.h"
#include "server/directory/directory_private.h"

#include <assert.h>

/* A gateway of any release renews its watch twice in this time. */
#define REMEMBER_MS (UINT64_C(2) * DIRECTORY_WATCH_MS)

/* --- what is heard ---------------------------------------------------------------------------- */

static void remember(struct directory *d, uint32_t release, struct slice who, uint64_t ms)
{
    assert(mutex_is_held(&d->mutex));
    const uint64_t until_ns = directory__after_ms(d, ms);
    if (release >= CLUSTER_0_3 && release < CLUSTER_VERSION_OWN &&
        until_ns > d->earlier[release].until_ns) {
        d->earlier[release].until_ns = until_ns;
        (void)slice_put(d->earlier[release].who, sizeof(d->earlier[release].who), 0, who);
    }
}

void directory_note_release(struct directory *d, uint32_t release, const char *who)
{
    mutex_lock(&d->mutex);
    remember(d, release, slice_from_str(who), REMEMBER_MS);
    mutex_unlock(&d->mutex);
}

void directory__print_releases(struct directory *d, uint64_t now_ns, struct json_writer *w)
{
    json_member_u64(w, "release", CLUSTER_VERSION_OWN);
    json_member_u64(w, "level", 3); /* 0.4.0 recognises its own features by this. */
    json_key(w, "earlier");
    json_begin_array(w);
    for (uint32_t release = 0; release < CLUSTER_VERSION_OWN; release++) {
        if (now_ns < d->earlier[release].until_ns) {
            JSON_PUT(w, KV("release", release), KV("who", d->earlier[release].who),
                     KV("left_ms", (d->earlier[release].until_ns - now_ns) / NS_PER_MS));
        }
    }
    json_end_array(w);
}

uint32_t directory__merge_releases(struct directory *d, struct json_value gossip)
{
    struct json_value v;
    if (json_get(gossip, "earlier", &v) && json_kind(v) == JSON_ARRAY) {
        for (struct json_iter it = json_iter(v); json_next(&it, NULL, &v);) {
            const uint64_t left_ms = json_u64_or(v, "left_ms", 0);
            /* Without the discount for the time in transit, an echo would renew the entry. */
            remember(d, json_u32_or(v, "release", 0), json_string_or(v, "who", ""),
                     (left_ms < REMEMBER_MS ? left_ms : REMEMBER_MS) / 10 * 9);
        }
    }
    return json_u32_or(gossip, "release",
                       json_get(gossip, "level", &v) ? CLUSTER_0_4 : CLUSTER_0_3);
}

struct member_release directory__member_release(const struct directory *d, uint64_t process)
{
    assert(mutex_is_held(&d->mutex));
    for (size_t i = 0; i < d->members_len; i++) {
        if (d->members[i].process == process) {
            return d->members[i];
        }
    }
    return (struct member_release){ .process = process };
}

/* --- what follows from it --------------------------------------------------------------------- */

/* The oldest process. Its texts are valid while the mutex is held. */
struct oldest {
    uint32_t release;
    const char *role, *name, *state;
};

/* A member that was never heard is assumed to be what 0.4.0 assumes, so that gateways of both
 * releases choose the same ids for writes and documents. */
static void count_member(const struct directory *d, const struct catalog_node *n, struct oldest *o)
{
    const uint32_t told = directory__member_release(d, identity_number(n->identity)).release;
    const uint32_t assumed = n->is_lost ? CLUSTER_0_4 : CLUSTER_0_3;
    const uint32_t release = told != 0 ? told : assumed;
    if (release < o->release && !directory_is_self(d, n)) {
        *o = (struct oldest){ release, "node ", n->name,
                              told != 0 ? "runs an earlier version"
                                        : "does not answer, and may run an earlier version" };
    }
}

/* `recorded` is the catalog's version, which stands for all members. With 0, each counts. */
static struct oldest find_oldest(const struct directory *d, uint32_t recorded)
{
    assert(mutex_is_held(&d->mutex));
    const struct catalog_map *m = d->map;
    const struct catalog_node home = { .identity = m->group.home_identity,
                                       .name = m->group.home_url };
    struct oldest o = { .release = recorded != 0 ? recorded : CLUSTER_VERSION_OWN,
                        .role = "",
                        .name = "the cluster",
                        .state = "is still being upgraded" };
    for (size_t i = 0; i < m->nodes_len && recorded == 0; i++) {
        count_member(d, &m->nodes[i], &o);
    }
    if (recorded == 0 && catalog_shard_on(&m->group.seats, 0) != NULL) {
        count_member(d, &home, &o);
    }
    const uint64_t now_ns = clock_mono_ns(d->config.clock);
    for (uint32_t release = 0; release < o.release && release < CLUSTER_VERSION_OWN; release++) {
        if (now_ns < d->earlier[release].until_ns) {
            o = (struct oldest){ release, "", d->earlier[release].who,
                                 "has run an earlier version within the last 20 s" };
        }
    }
    return o;
}

/* Takes the mutex, after asking all members if one has joined since that was last done. */
static void lock_after_meeting(struct directory *d)
{
    mutex_lock(&d->mutex);
    for (size_t i = 0; i < CATALOG_NODES_MAX && d->map->cluster_version == 0 &&
                       d->asked_below < d->map->next_node;
         i++) {
        mutex_unlock(&d->mutex);
        directory_gossip(d);
        mutex_lock(&d->mutex);
    }
}

uint32_t directory_version(struct directory *d)
{
    lock_after_meeting(d);
    const uint32_t version = find_oldest(d, d->map->cluster_version).release;
    mutex_unlock(&d->mutex);
    return version;
}

enum shoal_err directory_require(struct directory *d, uint32_t version, const char *what,
                                 struct errbuf *why)
{
    enum shoal_err rc = SHOAL_OK;
    if (directory_version(d) < version) {
        directory_gossip(d); /* The last node may have come back just now. */
    }
    lock_after_meeting(d);
    const struct oldest o = find_oldest(d, d->map->cluster_version);
    if (o.release < version) {
        rc = err_set_about(why, ERR_ABOUT_REQUEST, SHOAL_EUNAVAILABLE,
                           "%s: upgrade all processes to 0.%u.0 or later first; %s%s %s", what,
                           version, o.role, o.name, o.state);
    }
    mutex_unlock(&d->mutex);
    return rc;
}

enum shoal_err directory_require_settings(struct directory *d, const char *was,
                                          struct slice settings, struct errbuf *why)
{
    uint64_t before = 1;
    uint64_t format = 0;
    if (settings_member_version(settings, &format) != SHOAL_OK ||
        (was != NULL && settings_member_version(slice_from_str(was), &before) != SHOAL_OK)) {
        return SHOAL_ENOMEM;
    }
    /* Format 2 came with 0.3.0, and each later one with the next release. */
    return format <= before
               ? SHOAL_OK
               : directory_require(d, CLUSTER_0_3 + (uint32_t)format - 2, "these settings", why);
}

/* A node may have been downgraded since its last answer, so all are asked again. */
bool directory_may_raise_version(struct directory *d, const struct catalog_map *m)
{
    const bool is_alone = m->nodes_len == 0 ||
                          (m->nodes_len == 1 && directory_is_self(d, &m->nodes[0]));
    if (is_alone || m->cluster_version >= CLUSTER_VERSION_OWN) {
        return false;
    }
    lock_after_meeting(d);
    const uint32_t heard = find_oldest(d, 0).release;
    mutex_unlock(&d->mutex);
    if (heard < CLUSTER_VERSION_OWN) {
        return false;
    }
    directory_gossip(d);
    mutex_lock(&d->mutex);
    bool may = d->map->epoch == m->epoch && find_oldest(d, 0).release == CLUSTER_VERSION_OWN;
    for (size_t i = 0; i < m->nodes_len && may; i++) {
        may = directory_is_self(d, &m->nodes[i]) ||
              directory__member_release(d, identity_number(m->nodes[i].identity)).answers;
    }
    mutex_unlock(&d->mutex);
    if (may) {
        log_info("all processes run this release; the catalog raises the cluster version");
    }
    return may;
}
