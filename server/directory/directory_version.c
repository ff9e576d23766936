#include "server/directory/directory_version.h"

#include "base/json/json_literal.h"
#include "base/json/json_members.h"
#include "base/log.h"
#include "server/catalog/catalog_command.h"
#include "server/directory/directory_private.h"
#include "server/directory/problems.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

/* A gateway of any release renews its watch twice in this time. */
#define REMEMBER_MS (UINT64_C(2) * DIRECTORY_WATCH_MS)
/* Each try can lose to another change of the catalog. */
#define RAISE_TRIES_MAX 8

/* --- what is heard ---------------------------------------------------------------------------- */

static void remember(struct directory *d, uint32_t release, struct slice who, uint64_t ms)
{
    assert(mutex_is_held(&d->mutex));
    const uint64_t until_ns = directory__after_ms(d, ms);
    if (release >= CLUSTER_VERSION_FLOOR && release < CLUSTER_VERSION_OWN &&
        until_ns > d->earlier[release].until_ns) {
        d->earlier[release].until_ns = until_ns;
        (void)slice_put(d->earlier[release].who, sizeof(d->earlier[release].who), 0, who);
    }
}

static enum shoal_err refuse_older(const char *who, struct errbuf *why)
{
    return err_set(why, SHOAL_EVALIDATION,
                   "%s runs a release before 0.%u.0, which cannot work beside 0.%u.0; stop all "
                   "such processes, and start them with the new release",
                   who, CLUSTER_VERSION_FLOOR, CLUSTER_VERSION_OWN);
}

enum shoal_err directory_check_release(struct directory *d, uint32_t release, const char *who,
                                       struct errbuf *why)
{
    struct errbuf refusal = { 0 };
    if (release >= CLUSTER_VERSION_FLOOR) {
        return SHOAL_OK;
    }
    const enum shoal_err rc = refuse_older(who, &refusal);
    if (d != NULL && problem_report(d, PROBLEM_TOO_OLD, "", who, "it runs a release before 0.%u.0",
                                    CLUSTER_VERSION_FLOOR)) {
        log_warn("a process is refused", LOG_ERR(rc, &refusal));
    }
    return refuse_older(who, why);
}

enum shoal_err directory__admit_caller(struct directory *d, const struct rpc_call *call,
                                       uint32_t release, struct errbuf *why)
{
    char host[INET6_ADDRSTRLEN];
    char who[sizeof("a gateway or node on ") + sizeof(host)];
    remote_host_print(&call->exchange->host, host);
    (void)snprintf(who, sizeof(who), "a gateway or node on %s", host);
    TRY(directory_check_release(d, release, who, why));
    directory_note_release(d, release, who);
    return SHOAL_OK;
}

enum shoal_err directory__admit_command(struct directory *d, struct slice command,
                                        struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    char who[sizeof("node ") + CATALOG_NAME_MAX] = "node ";
    /* Applying the command says what else is wrong with it. */
    if (json_parse(command, &doc, NULL) != SHOAL_OK ||
        !json_has_string(json_root(doc), "do", "join")) {
        return SHOAL_OK;
    }
    (void)slice_put(who, sizeof(who), strlen(who), json_string_or(json_root(doc), "name", ""));
    return directory_check_release(d, json_u32_or(json_root(doc), "release", 0), who, why);
}

void directory_note_release(struct directory *d, uint32_t release, const char *who)
{
    SCOPED_LOCK(&d->mutex);
    remember(d, release, slice_from_str(who), REMEMBER_MS);
}

void directory__note_older(struct directory *d, const char *address)
{
    assert(mutex_is_held(&d->mutex));
    char who[sizeof(d->older)] = "";
    if (address != NULL) {
        (void)snprintf(who, sizeof(who), "the process at %s", address_url(address).text);
        for (size_t i = 0; i < d->map->nodes_len; i++) {
            const struct catalog_node *n = &d->map->nodes[i];
            if (identity_number(n->identity) == address_node(address)) {
                (void)snprintf(who, sizeof(who), "node %s at %s", n->name,
                               address_url(address).text);
            }
        }
    }
    if (who[0] != '\0' && strcmp(who, d->older) != 0) {
        struct errbuf why = { 0 };
        const enum shoal_err rc = refuse_older(who, &why);
        log_error("a process is refused", LOG_ERR(rc, &why));
    }
    memcpy(d->older, who, sizeof(who));
}

void directory__print_releases(struct directory *d, uint64_t now_ns, struct json_writer *w)
{
    json_member_u64(w, "release", CLUSTER_VERSION_OWN);
    json_key(w, "earlier");
    json_begin_array(w);
    for (uint32_t release = CLUSTER_VERSION_FLOOR; release < CLUSTER_VERSION_OWN; release++) {
        if (now_ns < d->earlier[release].until_ns) {
            JSON_PUT(w, KV("release", release), KV("who", d->earlier[release].who),
                     KV("left_ms", (d->earlier[release].until_ns - now_ns) / NS_PER_MS));
        }
    }
    json_end_array(w);
}

void directory__merge_releases(struct directory *d, struct json_value gossip)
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
}

/* --- what follows from it --------------------------------------------------------------------- */

/* The oldest process. Its texts are valid while the mutex is held. */
struct oldest {
    uint32_t release;
    const char *name, *state;
};

/* `of_nodes` is the release that all nodes have. */
static struct oldest find_oldest(const struct directory *d, uint32_t of_nodes)
{
    assert(mutex_is_held(&d->mutex));
    const uint64_t now_ns = clock_mono_ns(d->config.clock);
    uint32_t release = CLUSTER_VERSION_FLOOR;
    for (; release < of_nodes && release < CLUSTER_VERSION_OWN; release++) {
        if (now_ns < d->earlier[release].until_ns) {
            return (struct oldest){ release, d->earlier[release].who,
                                    "has run an earlier version within the last 20 s" };
        }
    }
    return (struct oldest){ release, "the cluster", "is still being upgraded" };
}

uint32_t directory_version(struct directory *d)
{
    SCOPED_LOCK(&d->mutex);
    return find_oldest(d, d->map->cluster_version).release;
}

enum shoal_err directory_require(struct directory *d, uint32_t version, const char *what,
                                 struct errbuf *why)
{
    SCOPED_LOCK(&d->mutex);
    const struct oldest o = find_oldest(d, d->map->cluster_version);
    return o.release >= version
               ? SHOAL_OK
               : err_set_about(why, ERR_ABOUT_REQUEST, SHOAL_EUNAVAILABLE,
                               "%s: upgrade all processes to 0.%u.0 or later first; %s %s", what,
                               version, o.name, o.state);
}

/* --- raising it ------------------------------------------------------------------------------- */

/* Returns whether the last gossip with all has shown only this release, and left out no node. */
static bool are_all_upgraded(const struct directory *d)
{
    assert(mutex_is_held(&d->mutex));
    return d->members_release >= CLUSTER_VERSION_OWN && d->asked_below == d->map->next_node &&
           find_oldest(d, CLUSTER_VERSION_OWN).release == CLUSTER_VERSION_OWN;
}

static bool may_be_due(struct directory *d, bool leads)
{
    SCOPED_LOCK(&d->mutex);
    const uint32_t recorded = d->map->cluster_version;
    return recorded < CLUSTER_VERSION_FLOOR ||
           (recorded < CLUSTER_VERSION_OWN && leads && are_all_upgraded(d));
}

/* Prints nothing if no change is due. */
static enum shoal_err print_raise(struct directory *d, bool leads, struct buf *command,
                                  uint32_t *version, uint64_t *epoch, struct errbuf *why)
{
    SCOPED_LOCK(&d->mutex);
    const struct catalog_map *m = d->map;
    *epoch = m->epoch;
    *version = leads && are_all_upgraded(d) ? CLUSTER_VERSION_OWN : CLUSTER_VERSION_FLOOR;
    if (*version <= m->cluster_version) {
        return SHOAL_OK;
    }
    if (m->cluster_version < CLUSTER_VERSION_FLOOR && d->older[0] != '\0') {
        return refuse_older(d->older, why);
    }
    return catalog_command_version(command, *version, m->epoch);
}

/* A process may have been downgraded since its last answer, so all are asked again. */
static enum shoal_err raise_once(struct directory *d, bool leads, uint64_t deadline_ns,
                                 struct errbuf *why)
{
    SCOPED(buf_release) struct buf command = buf_make(CATALOG_COMMAND_MAX);
    uint32_t version = 0;
    uint64_t epoch = 0;
    uint64_t value = 0;
    const enum shoal_err confirmed = directory_confirm(d, deadline_ns, why);
    if (confirmed == SHOAL_OK && !may_be_due(d, leads)) {
        return SHOAL_OK;
    }
    directory_gossip(d); /* An older process may be the reason why there is no confirmation. */
    TRY(print_raise(d, leads, &command, &version, &epoch, why));
    if (confirmed != SHOAL_OK || command.len == 0) {
        return confirmed;
    }
    const enum shoal_err rc = directory__commit(d, buf_slice(&command), deadline_ns, &value, why);
    /* A sole process confirms its map without a wait, so the next try could see the same one. */
    TRY(rc == SHOAL_ECONFLICT ? directory_wait(d, epoch, deadline_ns) : SHOAL_OK);
    TRY(rc);
    log_info("the catalog raises the cluster version", LOG_U64("minor", version));
    return SHOAL_OK;
}

enum shoal_err directory_raise_version(struct directory *d, bool leads, uint64_t deadline_ns,
                                       struct errbuf *why)
{
    enum shoal_err rc = may_be_due(d, leads) ? SHOAL_ECONFLICT : SHOAL_OK;
    for (int i = 0; i < RAISE_TRIES_MAX && rc == SHOAL_ECONFLICT; i++) {
        err_clear(why);
        rc = raise_once(d, leads, deadline_ns, why);
    }
    return rc;
}
