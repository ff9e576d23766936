/* Opening and closing a shard, its options, and the publication of new generations.
 *
 * Opening takes these steps: open state.mdb; make the generation that it describes; remove files
 * that unfinished builds have left; open the log, which applies the entries that state.mdb lacks. A
 * step that fails says what is damaged. The steps before it are undone, and nothing on disk was
 * changed.
 *
 * Closing goes the other way: cancel builds, wait for running calls, end the log. The log's own
 * work, such as a snapshot for another replica, may enter the shard until the log has ended. After
 * that nobody uses the generation and the state any more. */
#include "shard/shard.h"

#include "base/log.h"
#include "base/mem.h"
#include "shard/log/log_store.h"
#include "shard/payload_converter.h"
#include "shard/shard_divergence.h"
#include "shard/shard_fill.h"
#include "shard/shard_private.h"
#include "shard/snapshot.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

#define MAP_BYTES_MAX ((size_t)256 << 30)
/* Of the address space, not of memory: each growth holds up whoever begins to read. */
#define MAP_BYTES_FIRST ((size_t)1 << 30)
/* No other replica needs the log of a shard that is alone, so it is cut early. */
#define ALONE_LOG_BYTES (8U << 20)
#define FILL_ROWS 4096U
#define FOREIGN_ROWS_MAX (UINT64_C(1) << 30)

/* --- the current generation ------------------------------------------------------------------- */

/* Tells the pacer and the metrics how much there is. Called after each change of the generation or
 * of the options, so that the last call tells the latest of both. */
static void tell_load(struct shard *s)
{
    mutex_lock(&s->lock);
    struct generation *g = current_pin(&s->current);
    const struct pacer_load load = pacer_load_of(g, s->options.pace_rows,
                                                 builder_is_searched(&s->builder));
    pacer_set_load(&s->pacer, &load);
    metric_set(s->metrics.points, (double)g->points);
    mutex_unlock(&s->lock);
    generation_unref(g);
}

void shard__publish(struct shard *s, struct generation *g)
{
    assert(mutex_is_held(&s->writer));
    current_replace(&s->current, g);
    tell_load(s);
}

/* --- options ---------------------------------------------------------------------------------- */

void shard__options(struct shard *s, struct shard_options *out)
{
    mutex_lock(&s->lock);
    *out = s->options;
    mutex_unlock(&s->lock);
}

void shard__space_options(struct shard *s, uint32_t space, struct space_options *out)
{
    mutex_lock(&s->lock);
    *out = s->options.spaces[space];
    mutex_unlock(&s->lock);
}

void shard_set_options(struct shard *s, const struct shard_options *options)
{
    struct generation *inside = shard__enter(s);
    mutex_lock(&s->lock);
    s->options = shard_options_fill(*options, &inside->schema);
    mutex_unlock(&s->lock);
    tell_load(s);
    builder_wake(&s->builder);
    shard__leave(s, inside);
}

/* --- open ------------------------------------------------------------------------------------- */

enum shoal_err shard__check_schema(const struct schema *schema, struct errbuf *why)
{
    if (schema->spaces_len > SPACES_MAX) {
        return err_set(why, SHOAL_EINVAL, "shard: %" PRIu32 " vectors a point, more than %d",
                       schema->spaces_len, SPACES_MAX);
    }
    for (uint32_t i = 0; i < schema->spaces_len; i++) {
        const struct space *space = &schema->spaces[i];
        if (space->dim == 0 || space->dim > VECTOR_DIM_MAX) {
            return err_set(why, SHOAL_EINVAL, "shard: dim %" PRIu32 " is not in 1..%d", space->dim,
                           VECTOR_DIM_MAX);
        }
        if (space->kind == VECTOR_SPARSE &&
            (space->dim != 1 || space->distance != DISTANCE_DOT || space->element != ELEMENT_F32)) {
            return err_set(why, SHOAL_EINVAL,
                           "shard: sparse vectors are of dim 1, float32 and go by dot");
        }
        if (element_name(space->element) == NULL) {
            return err_set(why, SHOAL_EINVAL, "shard: element %d is none", (int)space->element);
        }
    }
    return SHOAL_OK;
}

static enum shoal_err check_config(const struct shard_config *c, struct errbuf *why)
{
    if (c->id == 0 || c->dir == NULL || c->log == NULL || c->builders == NULL || c->disk == NULL ||
        c->clock == NULL || c->rand == NULL) {
        return err_set(why, SHOAL_EINVAL, "shard: an id, a directory and its helpers are needed");
    }
    return shard__check_schema(&c->schema, why);
}

static enum shoal_err join(char **out, const char *dir, const char *name, struct errbuf *why)
{
    char path[DISK_PATH_MAX];
    if (disk_join(path, sizeof(path), dir, name) != SHOAL_OK) {
        return err_set(why, SHOAL_ETOOBIG, "the path of %s/%s is too long", dir, name);
    }
    *out = mem_strdup(path);
    return *out == NULL ? err_set(why, SHOAL_ENOMEM, "out of memory for a shard") : SHOAL_OK;
}

static enum shoal_err take_config(struct shard *s, const struct shard_config *config,
                                  struct errbuf *why)
{
    s->config = *config;
    s->options = shard_options_fill(config->options, &config->schema);
    if (s->config.map_bytes_max == 0) {
        s->config.map_bytes_max = MAP_BYTES_MAX;
    }
    if (s->config.map_bytes == 0) {
        s->config.map_bytes = MAP_BYTES_FIRST;
    }
    s->config.fill_rows = config->fill_rows != 0 ? config->fill_rows : FILL_ROWS;
    s->dir = mem_strdup(config->dir);
    if (s->dir == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a shard");
    }
    s->config.dir = s->dir;
    const struct admission_config admission = { .shard = config->id,
                                                .disk = config->disk,
                                                .dir = s->dir,
                                                .budget = config->budget,
                                                .map_bytes_max = s->config.map_bytes_max };
    admission_init(&s->admission, &admission);
    copy_queue_init(&s->copying);
    return join(&s->segments_dir, s->dir, "segments", why);
}

static bool is_file_of_segment(void *arg, const char *name)
{
    bool *found = arg;
    const size_t len = strlen(name);
    *found = len > 4 && strcmp(name + len - 4, ".mdb") == 0;
    return !*found;
}

/* Made anew beside segments, state.mdb would name none of them, and they would be cleared away. */
static enum shoal_err check_state_there(struct shard *s, const char *path, struct errbuf *why)
{
    const struct disk *disk = s->config.disk;
    struct errbuf size_why;
    uint64_t bytes = 0;
    bool found = false;
    err_clear(&size_why);
    enum shoal_err rc = disk->size(disk->arg, path, &bytes, &size_why);
    if (rc == SHOAL_ENOTFOUND || (rc == SHOAL_OK && bytes == 0)) {
        rc = disk->list_dir(disk->arg, s->segments_dir, is_file_of_segment, &found, why);
        return rc == SHOAL_OK && found
                   ? err_set(why, SHOAL_ECORRUPT, "%s is gone, but its segments are there", path)
                   : rc;
    }
    return rc == SHOAL_OK ? rc : err_set(why, rc, "%s", err_why(&size_why, rc));
}

/* Each thousand rows that grow take memory, whether they are there or not. Our own builders never
 * leave so many; a state that comes from elsewhere may say anything. */
static enum shoal_err check_gap(const struct state_meta *m, struct errbuf *why)
{
    return m->next_row - m->growing_begin <= FOREIGN_ROWS_MAX
               ? SHOAL_OK
               : err_set(why, SHOAL_ECORRUPT, "state.mdb: %" PRIu64 " rows are said to grow",
                         m->next_row - m->growing_begin);
}

static enum shoal_err open_state(struct shard *s, bool offline, struct errbuf *why)
{
    const struct disk *disk = s->config.disk;
    struct state_meta meta;
    char path[DISK_PATH_MAX];
    if (disk_join(path, sizeof(path), s->dir, "state.mdb") != SHOAL_OK) {
        return err_set(why, SHOAL_ETOOBIG, "the path of %s/state.mdb is too long", s->dir);
    }
    enum shoal_err rc = disk->make_dir(disk->arg, s->segments_dir, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = check_state_there(s, path, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct state_config state = { .path = path,
                                        .map_bytes = s->config.map_bytes,
                                        .map_bytes_max = s->config.map_bytes_max,
                                        .clock = s->config.clock,
                                        .reserve = s->config.reserve,
                                        .is_for_earlier = payload_converter_waits(s) };
    rc = state_open(&state, &s->config.schema, &meta, &s->state, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (offline) {
        rc = check_gap(&meta, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return shard__load(s, &meta, why);
}

/* Whether the directory was made from a snapshot and not opened since. */
static enum shoal_err find_mark(struct shard *s, char path[DISK_PATH_MAX], bool *found,
                                struct errbuf *why)
{
    const struct disk *disk = s->config.disk;
    struct errbuf size_why = { 0 };
    uint64_t bytes = 0;
    if (disk_join(path, DISK_PATH_MAX, s->dir, SNAPSHOT_MARK) != SHOAL_OK) {
        return err_set(why, SHOAL_ETOOBIG, "the path of %s/%s is too long", s->dir, SNAPSHOT_MARK);
    }
    const enum shoal_err rc = disk->size(disk->arg, path, &bytes, &size_why);
    *found = rc == SHOAL_OK;
    return rc == SHOAL_OK || rc == SHOAL_ENOTFOUND ? SHOAL_OK
                                                   : err_set(why, rc, "%s", err_why(&size_why, rc));
}

/* The mark goes once the log has begun: a log that is lost later is missed. */
static enum shoal_err open_log(struct shard *s, struct errbuf *why)
{
    static const uint64_t only_voter[] = { SHARD_ALONE_MEMBER };
    static const struct shard_group alone = { .member = SHARD_ALONE_MEMBER,
                                              .voters = only_voter,
                                              .voters_len = 1 };
    const struct shard_group *group = s->config.group == NULL ? &alone : s->config.group;
    const uint64_t keep = s->config.log_bytes_keep;
    char mark[DISK_PATH_MAX];
    bool restored = false;
    enum shoal_err rc = find_mark(s, mark, &restored, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    shard__machine_init(s);
    TRY(shard_overlay_start(s, why));
    const struct rlog_config config = {
        .group = s->config.id,
        .node = group->member,
        .voters = group->voters,
        .voters_len = group->voters_len,
        .joins = group->joins,
        .send = group->send,
        .link_epoch = group->link_epoch,
        .send_arg = group->send_arg,
        .restored = restored,
        .store = s->config.log,
        .machine = &s->machine,
        .rand = s->config.rand,
        .log_bytes_keep = s->config.group == NULL && (keep == 0 || keep > ALONE_LOG_BYTES)
                              ? ALONE_LOG_BYTES
                              : keep,
    };
    rc = rlog_open(&config, &s->rlog, why);
    if (rc != SHOAL_OK || !restored) {
        return rc;
    }
    return s->config.disk->remove_file(s->config.disk->arg, mark, why);
}

static enum shoal_err open_all(struct shard *s, bool offline, struct errbuf *why)
{
    enum shoal_err rc = open_state(s, offline, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    shard__metrics_open(s);
    s->config.collection = NULL; /* the caller's */
    tell_load(s);
    if (offline || s->health.lost_segments > 0) {
        builder_stop(&s->builder); /* see shard_private.h */
        s->health.lacks_writes = !offline && shard_overlay_is_lost(s);
        return SHOAL_OK;
    }
    rc = shard__remove_strays(s, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    TRY(shard_fill_start(s, why));
    rc = word_upkeep_start(s, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = open_log(s, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    shard__count_disk(s);
    builder_wake(&s->builder);
    shard__attachments_open(s);
    TRY(payload_converter_start(s, why));
    return shard__scrub_start(s, why);
}

enum shoal_err shard__new(const struct shard_config *config, struct shard **out, struct errbuf *why)
{
    struct shard *s = mem_calloc(1, sizeof(*s));
    *out = s;
    if (s == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a shard");
    }
    s->opened_ns = clock_mono_ns(config->clock);
    mutex_init(&s->writer);
    mutex_init(&s->lock);
    hiding_init(&s->hiding);
    range_cache_init(&s->ranges);
    word_upkeep_init(s);
    current_init(&s->current);
    health_init(&s->health, config->id);
    shard__build_init(s, config);
    shard__sample_init(s, config);
    pacer_init(&s->pacer, config->clock);
    write_gate_init(&s->gate);
    return take_config(s, config, why);
}

static enum shoal_err open_either(const struct shard_config *config, bool offline,
                                  struct shard **out, struct errbuf *why)
{
    struct shard *s = NULL;
    *out = NULL;
    enum shoal_err rc = check_config(config, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = shard__new(config, &s, why);
    rc = rc == SHOAL_OK ? open_all(s, offline, why) : rc;
    if (rc != SHOAL_OK) {
        shard_close(s);
        return err_prefix(why, rc, "shard %" PRIu64, config->id);
    }
    *out = s;
    return SHOAL_OK;
}

enum shoal_err shard_open(const struct shard_config *config, struct shard **out, struct errbuf *why)
{
    return open_either(config, false, out, why);
}

enum shoal_err shard__open_offline(const struct shard_config *config, struct shard **out,
                                   struct errbuf *why)
{
    return open_either(config, true, out, why);
}

/* --- close and remove ------------------------------------------------------------------------- */

void shard_close(struct shard *s)
{
    if (s == NULL) {
        return;
    }
    atomic_store(&s->closing, true);
    if (s->sealed != NULL) {
        s->sealed->stop(s);
    }
    pacer_stop(&s->pacer);
    job_stop(&s->filler);
    job_stop(&s->converter);
    builder_stop(&s->builder);
    word_upkeep_stop(s);
    recall_sampler_stop(&s->sampler);
    scrubber_stop(&s->scrubber);
    current_wait_readers(&s->current);
    rlog_close(s->rlog);
    shard_overlay_stop(s);
    current_close(&s->current);
    current_release(&s->current);
    shard__metrics_close(s);
    state_close(s->state);
    if (s->sealed != NULL) {
        s->sealed->release(s);
    }
    copy_queue_release(&s->copying);
    admission_release(&s->admission);
    builder_release(&s->builder);
    pacer_release(&s->pacer);
    write_gate_release(&s->gate);
    recall_sampler_release(&s->sampler);
    effort_feedback_release(&s->feedback);
    health_release(&s->health);
    range_cache_release(&s->ranges);
    row_set_cache_release(&s->row_sets);
    hiding_release(&s->hiding);
    word_upkeep_release(s);
    mutex_release(&s->lock);
    mutex_release(&s->writer);
    mem_free(s->segments_dir);
    mem_free(s->dir);
    mem_free(s);
}

/* Of segments that are due to be read again; of a shard that is not scrubbed, none. */
static bool has_due_segment(struct shard *s)
{
    const uint64_t every_ms = s->config.scrub.every_ms;
    const uint64_t now_ms = clock_wall_ns(s->config.clock) / 1000000u;
    bool due = false;
    struct generation *g = shard__pin(s);
    for (size_t i = 0; i < g->segments_len && s->config.scrub.bytes_per_s != 0; i++) {
        const uint64_t ms = segment_checked(g->segments[i].segment);
        due = due || ms + every_ms <= now_ms || ms > now_ms + every_ms;
    }
    generation_unref(g);
    return due;
}

enum shoal_err shard_set_members(struct shard *s, const uint64_t *voters, size_t len)
{
    return s->rlog == NULL ? SHOAL_EUNAVAILABLE : rlog_set_members(s->rlog, voters, len, NULL, 0);
}

enum shoal_err shard_receive(struct shard *s, struct slice message)
{
    const enum shoal_err rc = s->rlog == NULL ? SHOAL_EUNAVAILABLE : rlog_receive(s->rlog, message);
    /* The others go on without it, or may do so if the logs differ. They are read in its place. */
    if (rc == SHOAL_EFULL || rc == SHOAL_ECONFLICT) {
        atomic_store(&s->has_caught_up, false);
    }
    return rc;
}

void shard_check_links(struct shard *s)
{
    if (s->rlog != NULL) {
        rlog_check_links(s->rlog);
    }
}

bool shard_resign(struct shard *s, const uint64_t *heirs, size_t len)
{
    return s->rlog != NULL && rlog_resign(s->rlog, heirs, len);
}

bool shard_is_led(struct shard *s)
{
    struct rlog_status status = { .stopped = SHOAL_EUNAVAILABLE };
    if (s->rlog != NULL) {
        rlog_status(s->rlog, &status);
    }
    return status.stopped != SHOAL_OK || status.leader != 0;
}

bool shard_is_sole_voter(struct shard *s)
{
    struct rlog_status status = { .is_sole_voter = true };
    if (s->rlog != NULL) {
        rlog_status(s->rlog, &status);
    }
    return status.is_sole_voter;
}

bool shard_is_damaged(struct shard *s, struct errbuf *why)
{
    struct rlog_status status = { .stopped = SHOAL_OK };
    char text[HEALTH_TEXT_MAX] = "its log cannot be applied";
    if (s->rlog != NULL) {
        rlog_status(s->rlog, &status);
    }
    if (shard_has_diverged(s, why)) {
        shard_outvote(s);
        return true;
    }
    if (status.has_forgotten) {
        err_set(why, SHOAL_ECORRUPT,
                "it lacks writes that it has acknowledged: its data directory is an older copy");
        return true;
    }
    if (health_check(&s->health, NULL) == SHOAL_OK && !atomic_load(&s->health.corrupt) &&
        status.stopped != SHOAL_ECORRUPT) {
        return false;
    }
    (void)health_is_red(&s->health, text);
    err_set(why, SHOAL_ECORRUPT, "%s", text);
    return true;
}

enum shoal_err shard_force_alone(struct shard *s, uint64_t former_max, uint64_t deadline_ns,
                                 struct errbuf *why)
{
    if (s->rlog == NULL) {
        return err_set(why, SHOAL_ECORRUPT,
                       "shard %" PRIu64 " lacks a segment here; choose another replica",
                       s->config.id);
    }
    const enum shoal_err rc = rlog_force_alone(s->rlog, former_max, deadline_ns, why);
    if (rc == SHOAL_OK) {
        atomic_store(&s->is_outvoted, false);
        atomic_store(&s->has_caught_up, true);
    }
    return rc;
}

void shard_log_status(struct shard *s, struct rlog_status *out)
{
    if (s->rlog != NULL) {
        rlog_status(s->rlog, out);
        return;
    }
    *out = (struct rlog_status){ .applied_index = shard_applied(s),
                                 .lead_index = UINT64_MAX,
                                 .stopped = SHOAL_ECORRUPT };
}

bool shard_rests(struct shard *s)
{
    if (s->config.group != NULL) {
        return false; /* the other replicas count on it */
    }
    struct shard_info info;
    shard_info(s, &info);
    return info.status == SHARD_GREEN && info.pending_ops == 0 && !has_due_segment(s) &&
           !atomic_load(&s->words.has_old_postings);
}

/* So many bytes of the log may stay: to cut it costs two syncs. */
#define SHELVED_LOG_BYTES (4u << 10)

void shard_shelve(struct shard *s)
{
    struct errbuf why = { 0 };
    struct rlog_status status = { .log_bytes = 0 };
    struct log_store *log = s->config.log;
    const uint64_t id = s->config.id;
    uint64_t durable = 0;
    if (s->rlog != NULL) {
        rlog_status(s->rlog, &status);
        rlog_close(s->rlog); /* nobody writes any more */
        s->rlog = NULL;
    }
    enum shoal_err rc = SHOAL_OK;
    if (status.log_bytes > SHELVED_LOG_BYTES) {
        rc = s->machine.checkpoint(s, &durable, &why);
    }
    shard_close(s);
    if (rc == SHOAL_OK && durable > 0) {
        rc = log_store_cut(log, id, durable, &why);
    }
    if (rc != SHOAL_OK) {
        log_warn("a closed shard's log could not be cut", LOG_U64("shard", id), LOG_ERR(rc, &why));
    }
}

/* The log goes first: entries without a state would be applied to an empty one. */
enum shoal_err shard_remove(const struct shard_config *config, struct errbuf *why)
{
    enum shoal_err rc = log_store_drop(config->log, config->id, why);
    if (rc == SHOAL_ENOTFOUND) { /* never opened, or removed halfway before */
        err_clear(why);
    } else if (rc != SHOAL_OK) {
        return err_prefix(why, rc, "shard %" PRIu64, config->id);
    }
    rc = config->disk->remove_tree(config->disk->arg, config->dir, why);
    return rc == SHOAL_OK ? rc : err_prefix(why, rc, "shard %" PRIu64, config->id);
}
