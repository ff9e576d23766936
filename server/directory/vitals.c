/* The job that looks never touches the disk. A second one probes it, by overwriting <data>/vitals,
 * which needs no free space. That file also keeps the trusted time for the next start. */
#include "server/directory/vitals.h"

#include "base/boot_id.h"
#include "base/hash.h"
#include "base/json/json_literal.h"
#include "base/json/json_members.h"
#include "base/log.h"
#include "base/temporary_directory.h"
#include "server/catalog/catalog_command.h"
#include "server/catalog/catalog_plan.h"
#include "server/directory/directory_private.h"
#include "server/directory/problems.h"
#include "shard/log/log_delay.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/param.h>
#include <unistd.h>

#define STAND_IN_NS (5000 * NS_PER_MS)
#define PROBE_NS (1500 * NS_PER_MS)
/* A single server has nobody to compare itself with, and probes only to keep its time. */
#define PROBE_ALONE_NS (600000 * NS_PER_MS)
/* Later times would not fit into nanoseconds. */
#define TIME_MS_MAX (INT64_C(1) << 43)
#define FILE_FORMAT 1

struct vitals_file {
    int64_t format, trusted, pending, mono_ms;
    uint64_t boot;
};

/* Returns a number that differs after each start of the machine, or 0 if it is not known. */
static uint64_t boot_number(void)
{
    const struct slice id = boot_id();
    return id.len > 0 ? hash64(id.data, id.len) : 0;
}

static int64_t own_clock(const struct directory *d)
{
    return (int64_t)((clock_wall_ns(d->config.clock) / NS_PER_MS) - clock_mono_ms(d->config.clock));
}

/* --- gossip; the mutex is held ---------------------------------------------------------------- */

void directory__print_vitals(const struct directory *d, const struct notice *of, uint64_t now_ns,
                             struct json_writer *w)
{
    const struct vitals own = { d->self.disk.own, d->self.is_gateway, own_clock(d) };
    const struct vitals *v = of == NULL ? &own : &of->vitals;
    const int64_t now_ms = (int64_t)(now_ns / NS_PER_MS);
    const uint64_t probed_ms = (now_ns - v->disk.probed_ns) / NS_PER_MS;
    if (v->clock != 0) {
        JSON_ADD(w, KV("clock_ms", v->clock + now_ms), KV("gateway", v->is_gateway),
                 KV_INT("disk", v->disk.verdict), KV("delay_ms", v->disk.delay_ms),
                 KV_IF(v->disk.probed_ns != 0, KV("probed_ms", probed_ms)),
                 KV_IF(d->self.time.trusted != 0, KV("trusted_ms", d->self.time.trusted + now_ms)));
    }
}

static int64_t read_clock(struct json_value v, const char *key, uint64_t now_ns, int64_t fallback)
{
    const uint64_t ms = json_u64_or(v, key, UINT64_MAX);
    return ms < TIME_MS_MAX ? (int64_t)(ms - (now_ns / NS_PER_MS)) : fallback;
}

/* If a notice has no vitals, the last ones stay. */
void directory__merge_vitals(struct directory *d, struct json_value v, uint64_t now_ns,
                             struct vitals *out)
{
    const uint64_t ago_ns = json_u32_or(v, "probed_ms", UINT32_MAX) * NS_PER_MS;
    out->clock = read_clock(v, "clock_ms", now_ns, out->clock);
    if (json_get_bool(v, "gateway", &out->is_gateway)) {
        out->disk = (struct disk_report){ ago_ns < now_ns ? now_ns - ago_ns : 0,
                                          json_u32_or(v, "delay_ms", DISK_FAILED_MS),
                                          json_u32_or(v, "disk", DISK_QUICK) };
        d->has_sick = d->has_sick || out->disk.verdict == DISK_SICK;
    }
    if (d->self.time.trusted == 0) { /* A newcomer joins in a wait that is under way. */
        d->self.time.trusted = read_clock(v, "trusted_ms", now_ns, 0);
    }
}

/* --- questions -------------------------------------------------------------------------------- */

/* The voters are the nodes, except the lost ones. */
static struct time_rule judge_time(struct directory *d, int64_t own)
{
    int64_t clocks[CATALOG_NODES_MAX] = { own };
    size_t len = 0;
    size_t silent = 0;
    SCOPED_LOCK(&d->mutex);
    directory__expire_notices(d, clock_mono_ns(d->config.clock));
    for (size_t i = 0; i < d->map->nodes_len; i++) {
        const struct catalog_node *n = &d->map->nodes[i];
        const struct notice *told = directory__find_notice(d, identity_number(n->identity));
        if (directory_is_self(d, n) || (told != NULL && told->vitals.clock != 0)) {
            clocks[len++] = told == NULL ? own : told->vitals.clock;
        } else {
            silent += told == NULL && !n->is_lost;
        }
    }
    len += len + silent == 0 && d->map->epoch > 0; /* Without voters its own clock counts. */
    time_rule_look(&d->self.time, clocks, len, len + silent, own, clock_mono_ms(d->config.clock));
    return d->self.time;
}

uint64_t directory_time_ns(struct directory *d, enum time_use use)
{
    const uint64_t wall_ns = clock_wall_ns(d->config.clock);
    const int64_t own = own_clock(d);
    const struct time_rule rule = judge_time(d, own);
    const int64_t offset = time_rule_offset(&rule, use, own);
    const int64_t ms = offset == 0 ? 0 : offset + (int64_t)clock_mono_ms(d->config.clock);
    return time_is_near(ms, (int64_t)(wall_ns / NS_PER_MS)) ? wall_ns : (uint64_t)ms * NS_PER_MS;
}

bool directory_is_sick(struct directory *d, uint64_t process)
{
    if (!d->has_sick) {
        return false;
    }
    SCOPED_LOCK(&d->mutex);
    const struct notice *n = directory__find_notice(d, process);
    return process == 0 || process == directory_own_number(d)
               ? d->self.disk.own.verdict == DISK_SICK
               : n != NULL && n->vitals.disk.verdict == DISK_SICK;
}

bool directory_has_stand_in(struct directory *d)
{
    bool has_one = false;
    SCOPED_LOCK(&d->mutex);
    for (const struct notice *n = d->notices; n < d->notices + d->notices_len; n++) {
        has_one = has_one || (n->vitals.is_gateway && n->vitals.disk.verdict != DISK_SICK &&
                              n->heard_ns + STAND_IN_NS > clock_mono_ns(d->config.clock));
    }
    return has_one && d->self.disk.own.verdict == DISK_SICK;
}

size_t directory_heirs(struct directory *d, const struct catalog_map *m,
                       const struct catalog_shard *group, uint64_t heirs[CATALOG_REPLICAS_MAX])
{
    size_t len = 0;
    for (size_t i = 0; i < group->replicas_len; i++) {
        const char *identity = catalog_group_identity(m, &group->replicas[i]);
        heirs[len] = group->replicas[i].member;
        len += identity != NULL && !directory_is_sick(d, identity_number(identity));
    }
    return len;
}

/* --- the file --------------------------------------------------------------------------------- */

static int open_file(const struct directory *d, int flags)
{
    char path[DISK_PATH_MAX];
    errno = 0;
    return directory__find_path(d, "vitals", path) ? open(path, flags | O_CLOEXEC, DISK_FILE_MODE)
                                                   : -1;
}

/* Without a sound file the process trusts the first time that is agreed on. */
void directory__recall_time(struct directory *d)
{
    struct vitals_file f;
    const int fd = open_file(d, O_RDONLY);
    if (fd >= 0 && read(fd, &f, sizeof(f)) == sizeof(f) && f.format == FILE_FORMAT &&
        (uint64_t)(f.trusted | f.pending | f.mono_ms) < TIME_MS_MAX) {
        const int64_t now_ms = (int64_t)clock_mono_ms(d->config.clock);
        /* The rule knows a reboot by a monotonic time that has gone back. The same moment is
         * restated so, if this boot has lasted longer than the last. */
        const int64_t shift = f.boot != boot_number() && f.trusted != 0
                                  ? MAX(0, now_ms + 1 - f.mono_ms)
                                  : 0;
        const struct time_rule was = { .trusted = f.trusted - shift,
                                       .pending = f.pending != 0 ? f.pending - shift : 0 };
        d->self.time.trusted = time_rule_recall(&was, f.mono_ms + shift, own_clock(d), now_ms);
    }
    (void)(fd >= 0 && close(fd));
}

/* A full disk has not failed. */
static enum shoal_err probe(void *arg, struct errbuf *why)
{
    struct directory *d = arg;
    const struct time_rule time = judge_time(d, own_clock(d));
    const uint64_t began_ns = clock_mono_ns(d->config.clock);
    d->self.probing_ns = began_ns;
    const struct vitals_file f = { FILE_FORMAT, time.trusted, time.pending,
                                   (int64_t)(began_ns / NS_PER_MS), boot_number() };
    const int fd = open_file(d, O_WRONLY | O_CREAT);
    const bool has_failed = (fd < 0 || write(fd, &f, sizeof(f)) < 0 ||
                             (!temporary_directory_holds(d->config.dir) && fdatasync(fd) != 0)) &&
                            (errno == EIO || errno == EROFS);
    (void)(fd >= 0 && close(fd));
    (void)why;
    SCOPED_LOCK(&d->mutex);
    d->self.probe_ms = has_failed ? DISK_FAILED_MS
                                  : (clock_mono_ns(d->config.clock) - began_ns) / NS_PER_MS;
    d->self.disk.own.probed_ns = began_ns;
    d->self.probing_ns = 0;
    d->self.kept = time;
    return SHOAL_OK;
}

/* --- the look --------------------------------------------------------------------------------- */

/* Also asks for a probe when one is due. */
static struct disk_report judge_disk(struct directory *d)
{
    struct directory_self *s = &d->self;
    struct disk_report others[NOTICES_MAX];
    SCOPED_LOCK(&d->mutex);
    const uint64_t probing_ns = s->probing_ns;
    const uint64_t now_ns = clock_mono_ns(d->config.clock);
    const uint64_t probe_ms = MAX(s->probe_ms,
                                  probing_ns == 0 ? 0 : (now_ns - probing_ns) / NS_PER_MS);
    const uint64_t log_ms = s->log == NULL ? 0 : log_store_delay_ms(s->log);
    bool has_sick = false;
    for (size_t i = 0; i < d->notices_len; i++) {
        others[i] = d->notices[i].vitals.disk;
        has_sick = has_sick || others[i].verdict == DISK_SICK;
    }
    s->disk.own.delay_ms = (uint32_t)MIN(MAX(probe_ms, log_ms), DISK_FAILED_MS);
    disk_rule_look(&s->disk, others, d->notices_len, now_ns);
    d->has_sick = has_sick || s->disk.own.verdict == DISK_SICK;
    const bool is_news = !time_is_near(s->time.trusted, s->kept.trusted) ||
                         s->time.pending != s->kept.pending || s->disk.late_ns != 0;
    const uint64_t every_ns = d->map->nodes_len < 2 ? PROBE_ALONE_NS : PROBE_NS;
    if (s->log != NULL && (is_news || now_ns >= s->disk.own.probed_ns + every_ns)) {
        job_wake(&s->probe);
    }
    return s->disk.own;
}

static void report(struct directory *d, const char *name, struct disk_report disk)
{
    const uint64_t began_ns = clock_mono_ns(d->config.clock);
    const int64_t own = own_clock(d);
    const struct time_rule time = judge_time(d, own);
    const bool is_outvoted = time.reached != 0 && !time_is_near(own, time.reached);
    const int64_t other = is_outvoted ? time.reached : time.trusted;
    if (!time_is_near(own, d->self.clock)) {
        log_warn("the clock has jumped; keys and tokens go by it",
                 LOG_I64("by_s", (own - d->self.clock) / 1000));
    }
    d->self.clock = own;
    if (other != 0 && !time_is_near(own, other)) {
        problem_report(d, PROBLEM_CLOCK, "", name, "its clock is %+" PRId64 " s from %s",
                       (own - other) / 1000, is_outvoted ? "the other nodes" : "the trusted time");
    }
    if (disk.verdict != DISK_QUICK) {
        problem_report(
            d, disk.delay_ms >= RLOG_HANG_MS ? PROBLEM_DISK_FAILING : PROBLEM_DISK_SLOW, "", name,
            disk.delay_ms == DISK_FAILED_MS ? "a sync has failed" : "a sync has taken %.1f s",
            disk.delay_ms / 1000.0);
    }
    problems_sweep(d, PROBLEM_CLOCK, began_ns);
    problems_sweep(d, PROBLEM_DISK_FAILING, began_ns);
    problems_sweep(d, PROBLEM_DISK_SLOW, began_ns);
}

/* The node hands its shards over itself. Every release keeps new ones from a node that is marked as
 * full. The next look repeats what fails, and the node's keeper clears the mark in the end. */
static void stand_back(struct directory *d, const struct catalog_map *m,
                       const struct catalog_node *self)
{
    uint64_t heirs[CATALOG_REPLICAS_MAX];
    struct catalog *catalog = directory_borrow(d);
    if (catalog != NULL) {
        catalog_hand_over(catalog, heirs, directory_heirs(d, m, &m->group.seats, heirs));
        directory_give_back(d);
    }
    if (self != NULL && !self->is_full) {
        struct buf command = buf_make(CATALOG_COMMAND_MAX);
        (void)catalog_command_mark(&command, self->id, CATALOG_MARK_FULL, true);
        const enum shoal_err rc = directory_propose_printed(
            d, &command, directory__after_ms(d, DISK_LOOK_MS), &(uint64_t){ 0 }, NULL);
        log_debug("this node has asked for no more shards", LOG_ERR(rc, NULL));
    }
}

static enum shoal_err look(void *arg, struct errbuf *why)
{
    static const char *const news[] = { "the disk is quick again",
                                        "the disk is slow or fails, but no better one is known",
                                        "the disk is slow or fails; other nodes take over" };
    struct directory *d = arg;
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(d);
    const struct catalog_node *self = catalog_map_identity(m, d->config.identity);
    const enum disk_verdict was = d->self.disk.own.verdict; /* Only this job changes it. */
    const struct disk_report disk = judge_disk(d);
    (void)why;
    report(d, self != NULL ? self->name : d->self.name, disk);
    if (disk.verdict != was) {
        log_warn(news[disk.verdict], LOG_U64("delay_ms", disk.delay_ms));
        directory_gossip(d);
    }
    const bool stands_back = disk.verdict == DISK_SICK && self != NULL && self->is_full;
    if (stands_back && !d->self.stands_back) {
        log_info("this node gets no new shards until its disk is quick again");
    }
    d->self.stands_back = stands_back;
    if (disk.verdict == DISK_SICK) {
        stand_back(d, m, self);
    }
    return SHOAL_OK;
}

enum shoal_err directory_start_vitals(struct directory *d, const char *name, struct log_store *log,
                                      bool is_gateway, struct errbuf *why)
{
    struct directory_self *s = &d->self;
    s->is_gateway = is_gateway;
    s->clock = own_clock(d);
    s->name = name;
    s->log = log;
    s->probe = (struct job){ "disk-probe", probe, d, .first_ms = JOB_WHEN_WOKEN,
                             .group = &d->jobs };
    s->look = (struct job){ "vitals", look, d, DISK_LOOK_MS, DISK_LOOK_MS, .group = &d->jobs };
    TRY(job_start(&s->probe, why));
    return job_start(&s->look, why);
}
