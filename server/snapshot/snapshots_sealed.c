/* Sealing is in snapshots_take.c and waking in snapshots_recover.c, beside their steps for files.
 */
#include "server/snapshot/snapshots_sealed.h"

#include "base/mem.h"
#include "base/order.h"
#include "server/snapshot/snapshots_private.h"

static enum shoal_err put_member(struct archive_writer *w, struct sealed_snapshot *from,
                                 size_t number, const struct snapshot_member *member,
                                 struct errbuf *why)
{
    SCOPED(mem_free) char *room = mem_alloc(SHARD_FILES_PIECE);
    TRY_ALLOC(room);
    TRY(archive_put_member(w, member, why));
    for (uint64_t at = 0; at < member->bytes; at += SHARD_FILES_PIECE) {
        const size_t len = min_u64(member->bytes - at, SHARD_FILES_PIECE);
        TRY(sealed_snapshot_read(from, number, at, room, len, why));
        TRY(archive_put(w, room, len, why));
    }
    return SHOAL_OK;
}

static enum shoal_err put_shard(struct snapshots *s, struct archive_writer *w,
                                const struct sealed_image *image, size_t number, struct errbuf *why)
{
    const struct head_shard *shard = &image->head->shards[number];
    const struct sealed_source source = { .head = shard->head, .place = image->place };
    SCOPED(sealed_snapshot_end) struct sealed_snapshot *from = NULL;
    struct snapshot_info info;
    char scratch[DISK_PATH_MAX];
    TRY(snapshots_upload_path(s, scratch, why));
    TRY(sealed_snapshot_begin(&source, scratch, &s->stop, &from, why));
    sealed_snapshot_info(from, &info);
    const struct archive_shard head = { .key = shard->key,
                                        .slots_end = shard->slots_end,
                                        .applied = info.applied,
                                        .points = info.points };
    TRY(archive_put_shard(w, &head, why));
    for (size_t i = 0; i < info.members_len; i++) {
        TRY(put_member(w, from, i, &info.members[i], why));
    }
    return SHOAL_OK;
}

struct image_writing {
    struct snapshots *s;
    struct archive_writer *w;
};

/* An image_use_fn. */
static enum shoal_err put_image(void *writing, const struct sealed_image *image, struct errbuf *why)
{
    const struct image_writing *to = writing;
    const struct collection_head *head = image->head;
    TRY(archive_put_collection(to->w, head->name, head->settings, &head->schema, why));
    for (size_t i = 0; i < head->shards_len; i++) {
        TRY(put_shard(to->s, to->w, image, i, why));
    }
    return SHOAL_OK;
}

void snapshots_set_lender(struct snapshots *s, image_lend_fn *lend, void *lender)
{
    SCOPED_LOCK(&s->lender_mutex);
    s->lend = lend;
    s->lender = lender;
}

enum shoal_err snapshots__put_sleeper(struct snapshots *s, struct archive_writer *w,
                                      const struct catalog_collection *asleep, struct errbuf *why)
{
    SCOPED_LOCK(&s->lender_mutex);
    return s->lend != NULL
               ? s->lend(s->lender, asleep, put_image, &(struct image_writing){ s, w }, why)
               : err_set(why, SHOAL_EUNAVAILABLE,
                         "the collection `%s` sleeps in a store, which only shoald can read",
                         asleep->name);
}

enum shoal_err snapshots_write_sealed(struct snapshots *s, const struct sealed_image *image,
                                      const char *path, struct errbuf *why)
{
    const struct collection_head *head = image->head;
    SCOPED(archive_writer_free) struct archive_writer *w = NULL;
    char sha256[DIGEST_HEX_LEN + 1];
    uint64_t bytes = 0;
    TRY(archive_writer_new(path, clock_wall_ns(s->config.clock) / NS_PER_S, &w, why));
    archive_put_origin(w, (struct archive_origin){ head->taken_us, head->cluster });
    TRY(put_image(&(struct image_writing){ s, w }, image, why));
    return archive_finish(w, &bytes, sha256, why);
}
