#include "shard/snapshot.h"

#include "base/hash.h"
#include "base/mem.h"
#include "base/order.h"
#include "shard/segment/segment_copy.h"
#include "shard/shard_fill.h"
#include "shard/shard_private.h"
#include "shard/state/state_dump.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

struct shard_snapshot {
    uint64_t applied;
    uint64_t points;
    const struct snapshot_known *known; /* while it is taken */
    int dump_fd;                        /* of the state; its file has no name any more */
    size_t members_len;
    struct snapshot_member *members;
    struct segment **segments;      /* members_len - 1: of the members after the state */
    struct segment_stream *streams; /* the same */
};

/* --- taking ----------------------------------------------------------------------------------- */

static bool is_known(const struct shard_snapshot *p, size_t member)
{
    return p->known->len > 0 && bsearch(&p->members[member].stamp, p->known->stamps, p->known->len,
                                        sizeof(uint64_t), order_u64) != NULL;
}

/* A segment's manifest has the checksums of all its bytes. The state also changes without an entry,
 * as by an erasure, and an older disk may come to the same index by other entries. The time of the
 * file's last change tells these apart. `file` is from before the view. */
static void stamp_members(struct shard_snapshot *p, uint64_t shard, const struct stat *file)
{
    const uint64_t of[] = { shard, p->applied, file->st_ino, (uint64_t)file->st_ctim.tv_sec,
                            (uint64_t)file->st_ctim.tv_nsec };
    uint64_t state = hash64_seeded(of, sizeof(of), p->known->salt);
    for (size_t i = 1; i < p->members_len; i++) {
        const struct slice manifest = p->streams[i - 1].spans[0];
        p->members[i].stamp = hash64_seeded(manifest.data, manifest.len, p->known->salt ^ shard);
        state = hash64_seeded(manifest.data, manifest.len, state);
    }
    p->members[0].stamp = state;
}

/* An index that is damaged is built anew; a picture of it would be refused where it is read. */
static enum shoal_err check_segment(struct segment *segment, struct errbuf *why)
{
    enum shoal_err rc = segment_verify_bytes(segment, why);
    return rc == SHOAL_OK && segment_is_spoilt(segment)
               ? err_set(why, SHOAL_EBUSY,
                         "the index of segment %" PRIu64
                         " is damaged and is being built anew; repeat later",
                         segment_info(segment)->id)
               : rc;
}

static enum shoal_err check_segments(const struct shard_snapshot *p, const atomic_bool *cancel,
                                     struct errbuf *why)
{
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 1; i < p->members_len && rc == SHOAL_OK; i++) {
        rc = cancel != NULL && atomic_load(cancel)
                 ? err_set(why, SHOAL_ECANCELED, "the snapshot was cancelled")
             : is_known(p, i) ? SHOAL_OK
                              : check_segment(p->segments[i - 1], why);
    }
    return rc;
}

static enum shoal_err take_segments(struct shard_snapshot *p, const struct generation *g,
                                    struct errbuf *why)
{
    const size_t len = g->segments_len;
    if (len >= SNAPSHOT_MEMBERS_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "%zu segments are more than a snapshot holds", len);
    }
    p->members = mem_calloc(len + 1, sizeof(*p->members));
    p->segments = mem_calloc(len + 1, sizeof(struct segment *));
    p->streams = mem_calloc(len + 1, sizeof(*p->streams));
    if (p->members == NULL || p->segments == NULL || p->streams == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a snapshot");
    }
    p->members_len = 1;
    for (size_t i = 0; i < len; i++) {
        struct segment *segment = segment_ref(g->segments[i].segment);
        p->segments[i] = segment;
        segment_stream(segment, &p->streams[i]);
        p->members[i + 1] = (struct snapshot_member){ .segment = segment_info(segment)->id,
                                                      .bytes = p->streams[i].bytes };
        p->members_len++;
    }
    return SHOAL_OK;
}

static enum shoal_err take_state(struct shard_snapshot *p, const struct shard_view *v,
                                 const char *scratch, const atomic_bool *cancel, struct errbuf *why)
{
    enum shoal_err rc = state_dump(v->state, v->txn, scratch, cancel, &p->members[0].bytes, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    p->dump_fd = open(scratch, O_RDONLY | O_CLOEXEC);
    rc = p->dump_fd >= 0 ? SHOAL_OK : err_errno(why, errno, "cannot open %s", scratch);
    (void)unlink(scratch);
    return rc;
}

/* A view in which every payload index is filled. */
static enum shoal_err begin_view(struct shard *s, const atomic_bool *cancel, struct stat *file,
                                 struct shard_view *v, struct errbuf *why)
{
    char path[DISK_PATH_MAX];
    TRY(disk_join(path, sizeof(path), s->dir, "state.mdb"));
    do {
        shard__view_end(v);
        TRY(shard_fill_wait(s, 0, cancel, why));
        (void)shard_overlay_flush(s, NULL); /* else the view has the overlay, and its job says so */
        if (stat(path, file) != 0) {        /* What was deleted can still be saved. */
            *file = (struct stat){ .st_ino = rand_u64(s->config.rand) };
        }
        TRY(shard__view_begin_long(s, v, why));
    } while (v->g->filling != 0);
    return SHOAL_OK;
}

static enum shoal_err take(struct shard *s, struct shard_snapshot *p, const char *scratch,
                           const atomic_bool *cancel, struct errbuf *why)
{
    struct shard_view v = { .g = NULL };
    struct stat file;
    shard__attachments_pin(s);
    enum shoal_err rc = begin_view(s, cancel, &file, &v, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    p->applied = v.g->applied;
    p->points = v.g->points;
    rc = take_segments(p, v.g, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    stamp_members(p, s->config.id, &file);
    rc = is_known(p, 0) ? SHOAL_OK : take_state(p, &v, scratch, cancel, why);
done:
    shard__view_end(&v); /* before the segments are read, which may take long */
    shard__attachments_unpin(s);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = check_segments(p, cancel, why);
    if (rc == SHOAL_EBUSY) {
        builder_wake(&s->builder);
    }
    return rc;
}

enum shoal_err shard_snapshot_begin(struct shard *s, const char *scratch,
                                    const struct snapshot_known *known, const atomic_bool *cancel,
                                    struct shard_snapshot **out, struct errbuf *why)
{
    static const struct snapshot_known nothing;
    *out = NULL;
    struct shard_snapshot *p = mem_calloc(1, sizeof(*p));
    if (p == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a snapshot");
    }
    p->dump_fd = -1;
    p->known = known != NULL ? known : &nothing;
    struct generation *inside = shard__enter(s);
    enum shoal_err rc = shard__check_health(s, why);
    if (rc == SHOAL_OK) {
        rc = shard__note_damage(s, take(s, p, scratch, cancel, why), why);
    }
    shard__leave(s, inside);
    if (rc != SHOAL_OK) {
        shard_snapshot_end(p);
        return err_prefix(why, rc, "shard %" PRIu64, s->config.id);
    }
    *out = p;
    return SHOAL_OK;
}

void shard_snapshot_end(struct shard_snapshot *p)
{
    if (p == NULL) {
        return;
    }
    for (size_t i = 1; i < p->members_len; i++) {
        segment_unref(p->segments[i - 1]);
    }
    if (p->dump_fd >= 0) {
        close(p->dump_fd);
    }
    mem_free(p->streams);
    mem_free(p->segments);
    mem_free(p->members);
    mem_free(p);
}

/* --- reading ---------------------------------------------------------------------------------- */

void shard_snapshot_info(const struct shard_snapshot *p, struct snapshot_info *out)
{
    *out = (struct snapshot_info){ .applied = p->applied,
                                   .points = p->points,
                                   .members = p->members,
                                   .members_len = p->members_len };
}

static enum shoal_err read_dump(const struct shard_snapshot *p, uint64_t offset, char *buf,
                                size_t len, struct errbuf *why)
{
    while (len > 0) {
        const ssize_t n = pread(p->dump_fd, buf, len, (off_t)offset);
        if (n < 0 && errno == EINTR) {
            continue;
        }
        if (n <= 0) {
            return err_errno(why, n == 0 ? EIO : errno, "cannot read the copy of a state");
        }
        buf += n;
        len -= (size_t)n;
        offset += (uint64_t)n;
    }
    return SHOAL_OK;
}

enum shoal_err shard_snapshot_read(const struct shard_snapshot *p, size_t member, uint64_t offset,
                                   void *buf, size_t len, struct errbuf *why)
{
    if (member >= p->members_len || offset > p->members[member].bytes ||
        len > p->members[member].bytes - offset) {
        return err_set(why, SHOAL_EINVAL, "a snapshot has no such bytes");
    }
    if (member == 0) {
        return read_dump(p, offset, buf, len, why);
    }
    segment_stream_read(&p->streams[member - 1], offset, buf, len);
    return SHOAL_OK;
}
