#include "server/directory/catalog_seat.h"

#include "base/disk.h"
#include "base/hash.h"
#include "base/job.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"
#include "server/catalog/catalog_command.h"
#include "server/catalog/catalog_group.h"
#include "server/catalog/catalog_ledger.h"
#include "server/catalog/catalog_plan.h"
#include "server/catalog/control/catalog_watch.h"
#include "server/directory/directory_version.h"
#include "server/directory/seat_rule.h"
#include "wire/frame.h"
#include "wire/raft_post.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* Between two looks at a group that is as it should be, and at one that changes. */
#define LOOK_MS 1000u
#define STEP_MS 50u
/* For the catalog to take a command. */
#define PROPOSE_MS 5000u
/* The upper half of a letter's group is the member that it is for. */
#define MEMBER_SHIFT 32

struct catalog_seat {
    struct catalog_seat_config config; /* strings owned */
    struct catalog_node self;          /* borrows them */
    char joined_dir[DISK_PATH_MAX];
    uint64_t address; /* in letters */
    struct raft_post *post;
    struct job job;
    /* Held while the copy is looked after or founded. Others borrow it from the directory. */
    struct mutex mutex;
    struct catalog *catalog; /* NULL: there is no copy here */
    bool is_joined;          /* the copy lies in joined_dir */
    struct catalog_keeper keeper;
    size_t copies_in_place; /* in the present look, if the group has just got there */
    bool is_told;
};

/* --- letters ---------------------------------------------------------------------------------- */

static uint64_t address_of(const char *identity)
{
    return hash64(identity, strlen(identity));
}

static const struct catalog_replica *find_member(const struct catalog_map *m, uint64_t member)
{
    const struct catalog_shard *seats = &m->group.seats;
    for (size_t i = 0; i < seats->replicas_len; i++) {
        if (seats->replicas[i].member == member) {
            return &seats->replicas[i];
        }
    }
    return NULL;
}

static char *find_url(void *arg, uint64_t member)
{
    const struct catalog_seat *s = arg;
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(s->config.directory);
    const struct catalog_replica *seat = find_member(m, member);
    const char *url = seat == NULL ? NULL : catalog_group_url(m, seat);
    if (url == NULL) {
        return NULL;
    }
    return mem_strdup(
        directory_address(s->config.directory, url, catalog_group_identity(m, seat)).text);
}

static void send_message(void *arg, uint64_t to, struct slice message)
{
    struct catalog_seat *s = arg;
    struct catalog_map *m = directory_map(s->config.directory);
    const struct catalog_replica *seat = find_member(m, to);
    const char *identity = seat == NULL ? NULL : catalog_group_identity(m, seat);
    if (identity != NULL) {
        const struct raft_letter letter = { .group = CATALOG_GROUP | to << MEMBER_SHIFT,
                                            .to = address_of(identity),
                                            .message = message };
        raft_post_send(s->post, to, &letter);
    }
    catalog_map_unref(m);
}

void catalog_seat_answer(struct catalog_seat *s, struct transport_exchange *x,
                         const struct frame *f)
{
    const struct frame reply = { .kind = f->kind, .is_reply = true, .trace_id = f->trace_id };
    struct catalog *c = directory_borrow(s->config.directory);
    struct slice raw = f->raw;
    struct raft_letter letter;
    struct buf out;
    while (c != NULL && raft_letters_next(&raw, &letter)) {
        const uint64_t member = letter.group >> MEMBER_SHIFT;
        if (letter.to == s->address && member == catalog_member(c)) {
            catalog_receive(c, letter.message);
        }
    }
    if (c != NULL) {
        directory_give_back(s->config.directory);
    }
    buf_init(&out, WIRE_MESSAGE_MAX);
    (void)frame_encode(&out, &reply);
    transport_answer(x, buf_slice(&out));
    buf_release(&out);
}

/* --- the copy here ---------------------------------------------------------------------------- */

static const char *dir_of(const struct catalog_seat *s, bool joined)
{
    return joined ? s->joined_dir : s->config.dir;
}

/* joins, founds: as in struct catalog_config. */
static enum shoal_err open_copy(struct catalog_seat *s, bool joined,
                                const struct catalog_map *joins, struct catalog_map *founds,
                                struct errbuf *why)
{
    assert(s->catalog == NULL);
    const struct catalog_config config = {
        .dir = dir_of(s, joined),
        .log = s->config.log,
        .log_group = joined ? CATALOG_GROUP_JOINED : CATALOG_GROUP,
        .identity = s->config.identity,
        .joins = joins,
        .founds = founds,
        .needs_others = !s->config.begins || joined,
        .send = send_message,
        .send_arg = s,
        .clock = s->config.clock,
        .rand = s->config.rand,
    };
    const enum shoal_err rc = catalog_open(&config, &s->catalog, why);
    if (rc == SHOAL_OK) {
        s->is_joined = joined;
        directory_seat(s->config.directory, s->catalog);
    }
    return rc;
}

static bool is_in(const char *dir)
{
    char path[DISK_PATH_MAX];
    return disk_join(path, sizeof(path), dir, "catalog.mdb") == SHOAL_OK && access(path, F_OK) == 0;
}

/* Where others have the catalog, a copy that cannot be used is replaced by theirs (correct). */
static bool goes_without(struct catalog_seat *s, enum shoal_err rc, struct errbuf *why)
{
    const bool has_others = directory_knows_others(s->config.directory);
    if (rc != SHOAL_ENOTFOUND && (rc != SHOAL_ECORRUPT || !has_others)) {
        return false;
    }
    if (why != NULL && why->code != SHOAL_OK) {
        log_warn("the copy of the catalog in this process is not used", LOG_ERR(rc, why));
    }
    err_clear(why);
    return true;
}

/* The one that it had, or the first one of a cluster. */
static enum shoal_err open_first(struct catalog_seat *s, struct errbuf *why)
{
    err_clear(why); /* An earlier cause would be taken for that of a missing copy. */
    enum shoal_err rc = is_in(s->joined_dir) ? open_copy(s, true, NULL, NULL, why)
                                             : SHOAL_ENOTFOUND;
    if (!goes_without(s, rc, why)) {
        return rc;
    }
    const bool begins = s->config.begins && !directory_knows_others(s->config.directory);
    rc = begins || is_in(s->config.dir) ? open_copy(s, false, NULL, NULL, why) : SHOAL_ENOTFOUND;
    return goes_without(s, rc, why) ? SHOAL_OK : rc;
}

static void close_copy(struct catalog_seat *s)
{
    directory_seat(s->config.directory, NULL);
    catalog_close(s->catalog);
    s->catalog = NULL;
}

/* The group is without this member by now. */
static void leave(struct catalog_seat *s)
{
    struct errbuf why = { 0 };
    close_copy(s);
    const enum shoal_err rc = catalog_remove(dir_of(s, s->is_joined), s->config.log,
                                             s->is_joined ? CATALOG_GROUP_JOINED : CATALOG_GROUP,
                                             &why);
    if (rc != SHOAL_OK) { /* it is not opened again: its own map, or the next one, says so */
        log_warn("the former copy of the catalog could not be removed", LOG_ERR(rc, &why));
    }
    log_info("this process has no copy of the catalog any more");
}

/* What lies there is of an earlier membership, or has never got a state. */
static enum shoal_err open_anew(struct catalog_seat *s, const struct catalog_map *joins,
                                struct catalog_map *founds, struct errbuf *why)
{
    const struct disk *disk = disk_real();
    TRY(disk->make_dir(disk->arg, s->joined_dir, why));
    TRY(catalog_remove(s->joined_dir, s->config.log, CATALOG_GROUP_JOINED, why));
    return open_copy(s, true, joins, founds, why);
}

static bool join(struct catalog_seat *s, const struct catalog_map *m)
{
    struct errbuf why = { 0 };
    const enum shoal_err rc = open_anew(s, m, NULL, &why);
    if (rc != SHOAL_OK) {
        log_warn("this process cannot take a copy of the catalog", LOG_ERR(rc, &why));
        return false;
    }
    log_info("this process gets a copy of the catalog",
             LOG_U64("member", catalog_member(s->catalog)));
    return true;
}

static void begin_cluster(struct catalog_seat *s)
{
    struct errbuf why = { 0 };
    const enum shoal_err rc = open_copy(s, false, NULL, NULL, &why);
    if (rc != SHOAL_OK) {
        log_warn("this process cannot begin the cluster", LOG_ERR(rc, &why));
        return;
    }
    log_info("no process of --join belongs to a cluster; this one begins it");
}

/* --- recovery --------------------------------------------------------------------------------- */

/* Only a copy knows what was taken of quotas; a map that came from another process does not. */
static enum shoal_err recover_map(struct catalog_seat *s, struct slice command,
                                  struct catalog_map **out, struct errbuf *why)
{
    SCOPED(catalog_map_unref) struct catalog_map *last = directory_map(s->config.directory);
    TRY(catalog_map_copy(last, out));
    if (s->catalog != NULL && (*out)->ledger == NULL) {
        SCOPED(catalog_map_unref) struct catalog_map *own = catalog_map_get(s->catalog);
        catalog_ledger_share(*out, own);
    }
    uint64_t value = 0;
    TRY(catalog_command_apply(*out, command, &value, why));
    if ((*out)->group.seats.replicas_len != 1 ||
        catalog_group_seat(*out, s->config.identity) == NULL) {
        return err_set(why, SHOAL_EPROTO, "the command does not found the catalog here");
    }
    return SHOAL_OK;
}

static enum shoal_err answer_found(void *seat, struct rpc_call *call, struct errbuf *why)
{
    struct catalog_seat *s = seat;
    SCOPED(catalog_map_unref) struct catalog_map *m = NULL;
    SCOPED_LOCK(&s->mutex);
    TRY(recover_map(s, *(const struct slice *)call->request, &m, why));
    TRY(directory_keep_map(s->config.directory, why)); /* A crash from here on loses no map. */
    if (s->catalog != NULL) {
        leave(s);
    }
    TRY(open_anew(s, NULL, m, why));
    log_warn("the catalog begins anew in this process, without the nodes that are lost");
    return SHOAL_OK;
}

const struct rpc catalog_found_rpc = { .name = "catalog.found",
                                       .request = &rpc_verbatim_type,
                                       .handler = answer_found };

/* --- the group -------------------------------------------------------------------------------- */

static bool is_there(void *arg, const char *address)
{
    const struct catalog_seat *s = arg;
    return directory_reaches(s->config.directory, address);
}

/* Releases the command. */
static void propose(struct catalog_seat *s, struct buf *command)
{
    struct errbuf why = { 0 };
    uint64_t value = 0;
    const uint64_t deadline_ns = clock_mono_ns(s->config.clock) + PROPOSE_MS * UINT64_C(1000000);
    const enum shoal_err rc = directory_propose_printed(s->config.directory, command, deadline_ns,
                                                        &value, &why);
    if (rc != SHOAL_OK && rc != SHOAL_ECONFLICT && rc != SHOAL_ECANCELED) { /* it is tried again */
        log_warn("the catalog could not be told of a change yet", LOG_ERR(rc, &why));
    }
}

/* True: the mark of a node has changed. */
static bool mark_nodes(struct catalog_seat *s, const struct catalog_map *m)
{
    struct catalog_verdict verdict;
    struct buf command;
    if (!catalog_watch_next(&s->keeper, m, s->config.replace_after_ms, &verdict)) {
        return false;
    }
    log_warn(verdict.is_lost ? "a node stays away; its replicas are made anew on others"
                             : "a node that was given up is there again",
             LOG_STR("name", catalog_map_node(m, verdict.node)->name));
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_mark(&command, verdict.node, CATALOG_MARK_LOST, verdict.is_lost);
    propose(s, &command);
    return true;
}

/* A seat_bring_fn. */
static bool bring_members(void *arg, const uint64_t *members, size_t len)
{
    struct catalog_seat *s = arg;
    s->copies_in_place = catalog_set_members(s->catalog, members, len) == SHOAL_OK ? len : 0;
    return s->copies_in_place > 0;
}

static void tell_alone(struct catalog_seat *s, const struct catalog_map *m)
{
    if (!s->is_told && m->group.cluster == 0 && m->nodes_len >= 3 &&
        !catalog_url_is_open(s->config.url)) {
        log_warn("the catalog stays in this process alone, since others cannot reach it there; say "
                 "by --advertise where they can",
                 LOG_STR("url", s->config.url));
        s->is_told = true;
    }
}

static void raise_version(struct catalog_seat *s)
{
    struct errbuf why = { 0 };
    const uint64_t deadline_ns = clock_mono_ns(s->config.clock) + PROPOSE_MS * NS_PER_MS;
    const enum shoal_err rc = directory_raise_version(s->config.directory, true, deadline_ns, &why);
    if (rc != SHOAL_OK) { /* The next look tries again, and an older process is logged once. */
        log_debug("the cluster version could not be raised yet", LOG_ERR(rc, &why));
    }
}

/* What the leader does. True: there is more to do soon. */
static bool lead(struct catalog_seat *s)
{
    raise_version(s);
    struct catalog_map *m = catalog_map_get(s->catalog);
    struct buf command;
    tell_alone(s, m);
    buf_init(&command, CATALOG_COMMAND_MAX);
    s->copies_in_place = 0;
    const enum seat_step step = seat_rule_lead(&s->keeper, m, bring_members, s, &command);
    if (step == SEAT_PROPOSE) {
        propose(s, &command);
    }
    if (s->copies_in_place > 0) {
        log_info("the copies of the catalog are in place", LOG_U64("copies", s->copies_in_place));
    }
    const bool is_marked = mark_nodes(s, m);
    catalog_map_unref(m);
    return step != SEAT_REST || is_marked;
}

/* Drops the copy, but keeps its file. The process then gets a new one, as after a loss. */
static void put_aside(struct catalog_seat *s)
{
    const struct disk *disk = disk_real();
    struct errbuf why = { 0 };
    char from[DISK_PATH_MAX + 16];
    char to[DISK_PATH_MAX + 48];
    (void)snprintf(from, sizeof(from), "%s/catalog.mdb", dir_of(s, s->is_joined));
    (void)snprintf(to, sizeof(to), "%s/catalog-%" PRIu64 ".diverged", s->config.dir,
                   catalog_member(s->catalog));
    const enum shoal_err rc = disk->rename(disk->arg, from, to, &why);
    if (rc != SHOAL_OK) { /* The next look tries again. */
        log_error("a copy of the catalog that differs cannot be put aside", LOG_ERR(rc, &why));
        return;
    }
    log_warn("the copy of the catalog differs from the others, since one of them was started from "
             "an older copy of its data; it is put aside and copied anew",
             LOG_STR("file", to));
    leave(s);
}

/* A process takes only maps of a later epoch than its own. So the majority is first brought beyond
 * the epoch of this copy, by a command that changes nothing else. */
static void replace_outvoted(struct catalog_seat *s, const struct catalog_map *m)
{
    struct buf command;
    if (catalog_map_identity(m, s->config.identity) != NULL && catalog_has_diverged(s->catalog)) {
        return; /* The node stops. */
    }
    if (catalog_doubts_map(s->catalog, m)) {
        put_aside(s);
    } else if (m->nodes_len > 0) {
        buf_init(&command, CATALOG_COMMAND_MAX);
        (void)catalog_command_mark(&command, m->nodes[0].id, CATALOG_MARK_FULL,
                                   m->nodes[0].is_full);
        propose(s, &command);
    }
}

/* True: to be called again soon. */
static bool look(struct catalog_seat *s, const struct catalog_map *m)
{
    if (m->epoch == 0 && s->catalog == NULL && s->config.begins) {
        if (directory_may_begin(s->config.directory)) {
            begin_cluster(s);
        }
        return true;
    }
    if (s->catalog != NULL && catalog_is_outvoted(s->catalog)) {
        replace_outvoted(s, m);
        return true;
    }
    struct buf command;
    buf_init(&command, CATALOG_COMMAND_MAX);
    const uint64_t member = s->catalog == NULL ? 0 : catalog_member(s->catalog);
    const bool has_forgotten = s->catalog != NULL && catalog_has_forgotten(s->catalog);
    switch (seat_rule_own(m, &s->self, member, has_forgotten, &command)) {
    case SEAT_DROP: leave(s); return true;
    case SEAT_TAKE: return join(s, m);
    case SEAT_PROPOSE: propose(s, &command); break;
    default: break;
    }
    return s->catalog != NULL && catalog_leader(s->catalog) == member && lead(s);
}

static enum shoal_err run(void *arg, struct errbuf *why)
{
    struct catalog_seat *s = arg;
    SCOPED_LOCK(&s->mutex);
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(s->config.directory);
    (void)why;
    job_wake_in(&s->job, look(s, m) ? STEP_MS : LOOK_MS);
    return SHOAL_OK;
}

/* --- life ------------------------------------------------------------------------------------- */

static enum shoal_err open_parts(struct catalog_seat *s, struct errbuf *why)
{
    if (s->config.dir == NULL || s->config.identity == NULL || s->config.url == NULL) {
        return SHOAL_ENOMEM;
    }
    s->self = (struct catalog_node){ .identity = (char *)s->config.identity,
                                     .url = (char *)s->config.url };
    s->address = address_of(s->config.identity);
    const enum shoal_err rc = disk_join(s->joined_dir, sizeof(s->joined_dir), s->config.dir,
                                        "catalog");
    if (rc != SHOAL_OK) {
        return err_set(why, rc, "the data directory's path is too long");
    }
    const struct catalog_keeper_config keeper = {
        .clock = s->config.clock, .self = &s->self, .is_there = is_there, .arg = s
    };
    catalog_keeper_init(&s->keeper, &keeper);
    const struct raft_post_config post = {
        .transport = s->config.breaker, .kind = WIRE_RAFT_CATALOG, .find_url = find_url, .arg = s
    };
    TRY(raft_post_new(&post, &s->post));
    TRY(open_first(s, why));
    s->job = (struct job){ .name = "catalog",
                           .run = run,
                           .arg = s,
                           .group = directory_jobs(s->config.directory),
                           .follows_catalog = true };
    return job_start(&s->job, why);
}

SCOPE_POINTER(struct catalog_seat, catalog_seat_close);

enum shoal_err catalog_seat_open(const struct catalog_seat_config *config,
                                 struct catalog_seat **out, struct errbuf *why)
{
    *out = NULL;
    SCOPED(catalog_seat_close) struct catalog_seat *s = mem_calloc(1, sizeof(*s));
    TRY_ALLOC(s);
    mutex_init(&s->mutex);
    s->config = *config;
    s->config.dir = mem_strdup(config->dir);
    s->config.identity = mem_strdup(config->identity);
    s->config.url = mem_strdup(config->url);
    TRY(open_parts(s, why));
    *out = TAKE(s);
    return SHOAL_OK;
}

void catalog_seat_close(struct catalog_seat *s)
{
    if (s == NULL) {
        return;
    }
    job_stop(&s->job);
    if (s->catalog != NULL) {
        close_copy(s);
    }
    raft_post_free(s->post);
    mem_free((char *)s->config.dir);
    mem_free((char *)s->config.identity);
    mem_free((char *)s->config.url);
    mutex_release(&s->mutex);
    mem_free(s);
}
