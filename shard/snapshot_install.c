/* From a picture to a shard's directory.
 *
 *     <dir>/state.mdb, attachments/, segments/  written and checked against their own checksums
 *     the shard opened without a log, verified  what they mean, and that they mean it of each other
 *     <dir>/restored                            the mark, last: until then all of it is rubbish */
#include "base/mem.h"
#include "shard/segment/segment_copy.h"
#include "shard/shard_private.h"
#include "shard/snapshot.h"
#include "shard/state/state_dump.h"

#include <inttypes.h>
#include <unistd.h>

struct installing {
    const struct shard_config *config;
    const struct snapshot_source *source;
    const atomic_bool *cancel;
    size_t member; /* under way */
};

static enum shoal_err read_member(void *arg, uint64_t offset, void *buf, size_t len,
                                  struct errbuf *why)
{
    const struct installing *in = arg;
    return in->source->read(in->source->arg, in->member, offset, buf, len, why);
}

static enum shoal_err check_members(const struct snapshot_source *source, struct errbuf *why)
{
    if (source->members_len == 0 || source->members_len > SNAPSHOT_MEMBERS_MAX ||
        source->members[0].segment != 0) {
        return err_set(why, SHOAL_ECORRUPT, "a snapshot of a shard begins with its state");
    }
    for (size_t i = 1; i < source->members_len; i++) {
        if (source->members[i].segment == 0) {
            return err_set(why, SHOAL_ECORRUPT, "a snapshot of a shard has one state");
        }
    }
    return SHOAL_OK;
}

static enum shoal_err install_state(struct installing *in, struct errbuf *why)
{
    char path[DISK_PATH_MAX];
    if (disk_join(path, sizeof(path), in->config->dir, "state.mdb") != SHOAL_OK) {
        return err_set(why, SHOAL_ETOOBIG, "the path of %s is too long", in->config->dir);
    }
    in->member = 0;
    const struct state_load load = { .read = read_member,
                                     .arg = in,
                                     .bytes = in->source->members[0].bytes,
                                     .path = path,
                                     .cancel = in->cancel,
                                     .is_new_shard = in->source->is_new_shard };
    return state_load(&load, why);
}

static enum shoal_err install_segments(struct installing *in, const char *dir, struct errbuf *why)
{
    for (in->member = 1; in->member < in->source->members_len; in->member++) {
        const struct snapshot_member *m = &in->source->members[in->member];
        const struct segment_copy copy = { .dir = dir,
                                           .disk = in->config->disk,
                                           .read = read_member,
                                           .arg = in,
                                           .bytes = m->bytes,
                                           .cancel = in->cancel };
        struct segment_manifest made;
        enum shoal_err rc = segment_copy(&copy, &made, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        if (made.id != m->segment) {
            return err_set(why, SHOAL_ECORRUPT, "segment %" PRIu64 " is listed as %" PRIu64,
                           made.id, m->segment);
        }
    }
    return SHOAL_OK;
}

/* The shard as it will be found, but for its log. */
static enum shoal_err check_whole(const struct installing *in, struct snapshot_info *out,
                                  struct errbuf *why)
{
    struct shard_config config = *in->config;
    struct shard *trial = NULL;
    config.metrics = NULL; /* it is no shard of ours yet */
    enum shoal_err rc = shard__open_offline(&config, &trial, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct shard_info info;
    shard_info(trial, &info);
    *out = (struct snapshot_info){ .applied = info.applied_index, .points = info.points };
    rc = shard_verify(trial, why);
    if (rc == SHOAL_OK && info.segments != in->source->members_len - 1) {
        rc = err_set(why, SHOAL_ECORRUPT, "it has other segments than its state lists");
    }
    shard_close(trial);
    return rc;
}

static enum shoal_err put_mark(const struct installing *in, struct errbuf *why)
{
    const struct disk *disk = in->config->disk;
    char path[DISK_PATH_MAX];
    if (disk_join(path, sizeof(path), in->config->dir, SNAPSHOT_MARK) != SHOAL_OK) {
        return err_set(why, SHOAL_ETOOBIG, "the path of %s is too long", in->config->dir);
    }
    return disk->write_whole(disk->arg, path, "", 0, why);
}

static enum shoal_err install(struct installing *in, struct snapshot_info *out, struct errbuf *why)
{
    const struct disk *disk = in->config->disk;
    char segments[DISK_PATH_MAX];
    if (disk_join(segments, sizeof(segments), in->config->dir, "segments") != SHOAL_OK) {
        return err_set(why, SHOAL_ETOOBIG, "the path of %s is too long", in->config->dir);
    }
    enum shoal_err rc = disk->make_dir(disk->arg, segments, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = install_state(in, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = install_segments(in, segments, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = check_whole(in, out, why);
    return rc == SHOAL_OK ? put_mark(in, why) : rc;
}

enum shoal_err shard_snapshot_install(const struct shard_config *config,
                                      const struct snapshot_source *source,
                                      const atomic_bool *cancel, struct snapshot_info *out,
                                      struct errbuf *why)
{
    struct installing in = { .config = config, .source = source, .cancel = cancel };
    *out = (struct snapshot_info){ 0 };
    enum shoal_err rc = check_members(source, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (access(config->dir, F_OK) == 0) {
        return err_set(why, SHOAL_EEXISTS, "%s is there already", config->dir);
    }
    rc = install(&in, out, why);
    if (rc != SHOAL_OK) {
        (void)config->disk->remove_tree(config->disk->arg, config->dir, NULL);
    }
    return rc;
}
