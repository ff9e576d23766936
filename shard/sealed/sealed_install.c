/* From a sealed shard to the directory of a live one, by the steps of snapshot_install.c.
 *
 * All checksums are compared, and segments and word segments are checked as foreign bytes. The
 * indexes are not compared with the payloads, which would cost as much as building them. */
#include "base/mem.h"
#include "shard/sealed/sealed_contents.h"
#include "shard/sealed/sealed_member.h"
#include "shard/segment/segment_copy.h"
#include "shard/shard_private.h"
#include "shard/state/state_sealed.h"

#include <unistd.h>

SCOPE_POINTER(struct shard, shard_close);

struct sealed_installing {
    const struct shard_config *config;
    const struct sealed_contents *contents;
    bool is_new_shard;
    const atomic_bool *cancel;
};

static enum shoal_err join(const struct sealed_installing *in, const char *name,
                           char out[DISK_PATH_MAX], struct errbuf *why)
{
    return disk_join(out, DISK_PATH_MAX, in->config->dir, name) == SHOAL_OK
               ? SHOAL_OK
               : err_set(why, SHOAL_ETOOBIG, "the path of %s is too long", in->config->dir);
}

static enum shoal_err install_segments(const struct sealed_installing *in, const char *dir,
                                       struct errbuf *why)
{
    SCOPED(sealed_member_release) struct sealed_member member = { .reader = in->contents->reader };
    for (size_t i = 0; i < in->contents->segments_len; i++) {
        struct segment_manifest made;
        member.segment = &in->contents->segments[i];
        const struct segment_copy copy = { .dir = dir,
                                           .disk = in->config->disk,
                                           .read = sealed_member_read,
                                           .arg = &member,
                                           .bytes = sealed_member_bytes(member.segment),
                                           .cancel = in->cancel };
        TRY(segment_copy(&copy, &made, why));
    }
    return SHOAL_OK;
}

static enum shoal_err install_words(const struct sealed_installing *in, const char *dir,
                                    const struct sealed_words *words, struct errbuf *why)
{
    const struct disk *disk = in->config->disk;
    const size_t len = (size_t)words->stream.len;
    char path[DISK_PATH_MAX];
    struct word_segment *checked = NULL;
    if (in->cancel != NULL && atomic_load(in->cancel)) {
        return err_set(why, SHOAL_ECANCELED, "the recovery was cancelled");
    }
    SCOPED(mem_free) char *bytes = mem_alloc(len);
    TRY_ALLOC(bytes);
    const struct pack_range all = { words->stream, 0, len, bytes };
    TRY(sealed_reader_read(in->contents->reader, &all, 1, BLOCK_COPY, why));
    TRY(word_segment_borrow(slice_make(bytes, len), words->file, &checked, why));
    word_segment_unref(checked);
    word_files_path(&(struct word_files){ .dir = dir }, words->file, path);
    return disk->write_whole(disk->arg, path, bytes, len, why);
}

/* The shard as it will be found, but for its log. */
static enum shoal_err check_whole(const struct sealed_installing *in, struct snapshot_info *out,
                                  struct errbuf *why)
{
    struct shard_config config = *in->config;
    SCOPED(shard_close) struct shard *trial = NULL;
    config.metrics = NULL; /* It is no shard of ours yet. */
    TRY(shard__open_offline(&config, &trial, why));
    TRY(shard__check_health(trial, why));
    SCOPED(generation_unref) struct generation *g = shard__pin(trial);
    if (g->segments_len != in->contents->segments_len ||
        g->applied != in->contents->head.info.applied) {
        return sealed_head_malformed(why);
    }
    for (size_t i = 0; i < g->segments_len; i++) {
        TRY(segment_verify(g->segments[i].segment, why));
    }
    *out = (struct snapshot_info){ .applied = g->applied, .points = g->points };
    return SHOAL_OK;
}

static enum shoal_err install(const struct sealed_installing *in, struct snapshot_info *out,
                              struct errbuf *why)
{
    const struct disk *disk = in->config->disk;
    char segments[DISK_PATH_MAX];
    char path[DISK_PATH_MAX];
    TRY(join(in, "segments", segments, why));
    TRY(disk->make_dir(disk->arg, segments, why));
    TRY(join(in, "state.mdb", path, why));
    TRY(state_unseal(in->contents->state, path, in->is_new_shard, in->cancel, why));
    TRY(install_segments(in, segments, why));
    for (size_t i = 0; i < in->contents->words_len; i++) {
        TRY(install_words(in, segments, &in->contents->words[i], why));
    }
    TRY(check_whole(in, out, why));
    TRY(join(in, SNAPSHOT_MARK, path, why));
    return disk->write_whole(disk->arg, path, "", 0, why);
}

static enum shoal_err install_or_remove(const struct sealed_installing *in,
                                        struct snapshot_info *out, struct errbuf *why)
{
    struct errbuf failure;
    sealed_request_begin(&failure);
    const enum shoal_err rc = sealed_request_end(in->contents->reader, install(in, out, why), why);
    if (rc != SHOAL_OK) {
        (void)in->config->disk->remove_tree(in->config->disk->arg, in->config->dir, NULL);
    }
    return rc;
}

enum shoal_err sealed_install(const struct shard_config *config, const struct sealed_source *source,
                              bool is_new_shard, const atomic_bool *cancel,
                              struct snapshot_info *out, struct errbuf *why)
{
    SCOPED(sealed_contents_release) struct sealed_contents contents = { 0 };
    const struct sealed_installing in = { config, &contents, is_new_shard, cancel };
    *out = (struct snapshot_info){ 0 };
    TRY(sealed_contents_open(source, NULL, &contents, why));
    if (access(config->dir, F_OK) == 0) {
        return err_set(why, SHOAL_EEXISTS, "%s is there already", config->dir);
    }
    return install_or_remove(&in, out, why);
}
