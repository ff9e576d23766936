/* Changes of the catalog, from any process.
 *
 * In a cluster with one copy of the catalog they go there, once. In a larger one any of the copies
 * may lead, and may cease to at any moment; then nobody knows what became of the changes that it
 * had. So each gets a number, and is offered to one copy after the other until one has an answer.
 */
#include "base/mem.h"
#include "server/catalog/catalog_command.h"
#include "server/catalog/catalog_done.h"
#include "server/catalog/catalog_group.h"
#include "server/directory/directory_private.h"

#include <assert.h>
#include <string.h>

/* A leader that is gone is missed after one to two seconds, and two may stand against each other.
 */
#define PATIENCE_MS 8000u
/* For one copy, which may hang. */
#define TRY_MS 3000u
/* Any copy that hears the leader answers a read, so the next one is asked sooner. */
#define READ_TRY_MS 500u
/* After each round in which none of them led. */
#define PAUSE_MS 50u

/* --- one try ---------------------------------------------------------------------------------- */

static bool is_read(struct slice command)
{
    return slice_equal(command, DIRECTORY_READ);
}

static enum shoal_err do_here(struct directory *d, struct catalog *c, struct slice command,
                              uint64_t deadline_ns, struct directory_answer *out,
                              struct errbuf *why)
{
    if (is_read(command)) {
        return catalog_read(c, deadline_ns, why);
    }
    if (directory__is_turn(command)) {
        return directory__give_turn(d, c, command, &out->value, why);
    }
    if (directory__is_lend(command)) {
        return directory__lend(d, c, command, deadline_ns, out, why);
    }
    return catalog_propose(c, command, deadline_ns, &out->value, why);
}

enum shoal_err directory__append(struct directory *d, struct slice command, uint64_t deadline_ns,
                                 struct directory_answer *out, struct errbuf *why)
{
    struct catalog *c = directory_borrow(d);
    if (c == NULL) {
        return err_set(why, SHOAL_ENOTLEADER, "this process has no copy of the catalog");
    }
    const enum shoal_err rc = do_here(d, c, command, deadline_ns, out, why);
    if (rc == SHOAL_OK) {
        struct catalog_map *m = catalog_map_get(c);
        out->epoch = m->epoch;
        catalog_map_unref(m);
    }
    directory_give_back(d);
    return rc;
}

/* --- one copy --------------------------------------------------------------------------------- */

/* Where the catalog is; the caller frees it. */
static char *copy_url(struct directory *d)
{
    SCOPED_LOCK(&d->mutex);
    return d->route.len == 0 ? NULL : mem_strdup(d->route.urls[d->route.at]);
}

static enum shoal_err change_single(struct directory *d, struct slice command, uint64_t deadline_ns,
                                    struct directory_answer *out, struct errbuf *why)
{
    const enum shoal_err rc = directory__append(d, command, deadline_ns, out, why);
    if (rc != SHOAL_ENOTLEADER) {
        return rc;
    }
    err_clear(why);
    SCOPED(mem_free) char *url = copy_url(d);
    if (url == NULL) {
        return err_set(why, SHOAL_EUNAVAILABLE, "this process knows of no catalog");
    }
    struct rpc_call call = { &directory_propose_rpc, &command, out, .deadline_ns = deadline_ns };
    return directory_rpc(d, url, &call, why);
}

/* --- several ---------------------------------------------------------------------------------- */

/* The member that leads, as far as is known here. A read begins with the copy here, if that hears
 * a leader, or else with the one that answered last. */
static uint64_t guess_leader(struct directory *d, struct slice command)
{
    struct catalog *c = directory_borrow(d);
    uint64_t leader = 0;
    if (c != NULL) {
        leader = catalog_leader(c);
        leader = leader != 0 && is_read(command) ? catalog_member(c) : leader;
        directory_give_back(d);
    }
    mutex_lock(&d->mutex);
    leader = leader != 0 ? leader : is_read(command) ? d->reader : d->leader;
    mutex_unlock(&d->mutex);
    return leader;
}

static const struct catalog_replica *choose_seat(const struct catalog_map *m, uint64_t leader,
                                                 size_t tries)
{
    const struct catalog_shard *seats = &m->group.seats;
    size_t first = 0;
    assert(seats->replicas_len > 0);
    for (size_t i = 0; i < seats->replicas_len; i++) {
        first = seats->replicas[i].member == leader ? i : first;
    }
    return &seats->replicas[(first + tries) % seats->replicas_len];
}

static enum shoal_err try_seat(struct directory *d, const struct catalog_map *m,
                               const struct catalog_replica *seat, struct slice command,
                               bool pings_first, uint64_t deadline_ns, struct directory_answer *out,
                               struct errbuf *why)
{
    const char *identity = catalog_group_identity(m, seat);
    const char *url = catalog_group_url(m, seat);
    const uint64_t until_ns = directory__after_ms(d, is_read(command) ? READ_TRY_MS : TRY_MS);
    const uint64_t try_until_ns = until_ns < deadline_ns ? until_ns : deadline_ns;
    if (identity == NULL || url == NULL) {
        return SHOAL_ENOTLEADER;
    }
    if (d->config.identity != NULL && strcmp(identity, d->config.identity) == 0) {
        return directory__append(d, command, try_until_ns, out, why);
    }
    const struct address address = directory_address(d, url, identity);
    /* A ping takes no deadline, so none is sent shortly before the end. */
    if (pings_first && directory__after_ms(d, DIRECTORY_PING_MS) < deadline_ns &&
        !directory_reaches(d, address.text)) {
        return SHOAL_EUNAVAILABLE;
    }
    struct rpc_call call = { &directory_append_rpc, &command, out, .deadline_ns = try_until_ns };
    return directory_rpc(d, address.text, &call, why);
}

/* Another copy may have an answer, or the same one later. The others are the catalog's own. */
static bool is_no_answer(enum shoal_err rc)
{
    return rc == SHOAL_ENOTLEADER || rc == SHOAL_EUNAVAILABLE || rc == SHOAL_ETIMEOUT ||
           rc == SHOAL_ECANCELED || rc == SHOAL_EIO;
}

/* False: the directory stops. */
static bool pause(struct directory *d)
{
    const uint64_t until_ns = directory__after_ms(d, PAUSE_MS);
    mutex_lock(&d->mutex);
    while (!d->stopping && clock_wait_until(d->config.clock, &d->changed, &d->mutex, until_ns)) {
    }
    const bool stopping = d->stopping;
    mutex_unlock(&d->mutex);
    return !stopping;
}

static enum shoal_err change_group(struct directory *d, struct slice command, uint64_t deadline_ns,
                                   struct directory_answer *out, struct errbuf *why)
{
    const uint64_t patience_ns = directory__after_ms(d, PATIENCE_MS);
    const uint64_t until_ns = patience_ns < deadline_ns ? patience_ns : deadline_ns;
    uint64_t leader = guess_leader(d, command);
    enum shoal_err rc = SHOAL_ENOTLEADER;
    /* The first try that found no room: others may lead, and have some. */
    size_t full_from = SIZE_MAX;
    /* Three silent copies would use up the patience, so after the first each must answer a ping. */
    bool pings_first = false;
    for (size_t tries = 0; clock_mono_ns(d->config.clock) < until_ns; tries++) {
        struct catalog_map *m = directory_map(d);
        const struct catalog_replica *seat = choose_seat(m, leader, tries);
        const uint64_t member = seat->member;
        const size_t seats = m->group.seats.replicas_len;
        const bool ends_round = (tries + 1) % seats == 0;
        err_clear(why);
        rc = try_seat(d, m, seat, command, pings_first, deadline_ns, out, why);
        pings_first = pings_first || (rc == SHOAL_ETIMEOUT && !is_read(command));
        catalog_map_unref(m);
        full_from = rc == SHOAL_EFULL && tries < full_from ? tries : full_from;
        if (rc == SHOAL_EFULL ? tries >= full_from + seats : !is_no_answer(rc)) {
            mutex_lock(&d->mutex);
            *(is_read(command) ? &d->reader : &d->leader) = member;
            mutex_unlock(&d->mutex);
            return rc;
        }
        if (ends_round && !pause(d)) {
            return err_set(why, SHOAL_ECANCELED, "this process is ending");
        }
        leader = ends_round ? guess_leader(d, command) : leader;
    }
    err_clear(why);
    return err_set(why, SHOAL_EUNAVAILABLE,
                   "the processes with the catalog have no leader: more than half of them must be "
                   "there; whether the change was made is not known");
}

/* --- use -------------------------------------------------------------------------------------- */

enum shoal_err directory__change(struct directory *d, struct slice command, uint64_t deadline_ns,
                                 struct directory_answer *out, struct errbuf *why)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(d);
    if (m->group.cluster == 0) {
        return change_single(d, command, deadline_ns, out, why);
    }
    if (is_read(command)) {
        return change_group(d, command, deadline_ns, out, why);
    }
    SCOPED(buf_release) struct buf numbered = buf_make(CATALOG_COMMAND_MAX + CATALOG_NUMBER_MAX);
    TRY(catalog_done_number(command, rand_u64(d->config.rand), &numbered));
    return change_group(d, buf_slice(&numbered), deadline_ns, out, why);
}

enum shoal_err directory__commit(struct directory *d, struct slice command, uint64_t deadline_ns,
                                 uint64_t *value, struct errbuf *why)
{
    const uint64_t asked_ns = clock_mono_ns(d->config.clock);
    struct directory_answer answer = { .value = 0 };
    enum shoal_err rc = directory__change(d, command, deadline_ns, &answer, why);
    *value = answer.value;
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = directory_wait(d, answer.epoch - 1, deadline_ns);
    if (rc != SHOAL_OK) {
        return err_set(why, rc,
                       "the catalog took the change, but it is not seen here yet; it will be");
    }
    directory__note_current(d, asked_ns);
    return SHOAL_OK;
}

/* The version comes first, so that the command is applied by the rules of this release. On a full
 * disk the command is tried without, since it may be the one that makes room. */
enum shoal_err directory_propose(struct directory *d, struct slice command, uint64_t deadline_ns,
                                 uint64_t *value, struct errbuf *why)
{
    *value = 0;
    const enum shoal_err rc = directory_raise_version(d, atomic_load(&d->is_sole), deadline_ns,
                                                      why);
    if (rc != SHOAL_OK && rc != SHOAL_EFULL) {
        return rc;
    }
    err_clear(why);
    return directory__commit(d, command, deadline_ns, value, why);
}

enum shoal_err directory_propose_printed(struct directory *d, struct buf *command,
                                         uint64_t deadline_ns, uint64_t *value, struct errbuf *why)
{
    enum shoal_err rc = command->failed;
    if (rc == SHOAL_OK) {
        rc = directory_propose(d, buf_slice(command), deadline_ns, value, why);
    }
    buf_release(command);
    return rc;
}
