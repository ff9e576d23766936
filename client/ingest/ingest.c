/* shoal_ingest(): one pass of sync/ingest.h, told in the types of the public header. */
#include "sync/ingest.h"
#include "client/handle.h"
#include "client/ingest/collection_store.h"

struct ingest_listener {
    bool (*event)(void *arg, const struct shoal_ingest_event *event);
    void *arg;
};

static struct shoal_ingested public_sums(struct ingest_sums s)
{
    return (struct shoal_ingested){ s.stored,   s.chunks, s.unchanged, s.empty,
                                    s.left_out, s.failed, s.gone,      s.removed };
}

static bool pass_on(void *arg, const struct ingest_event *e)
{
    static const enum shoal_ingest_kind kinds[] = { [INGEST_PROGRESS] = SHOAL_INGEST_PROGRESS,
                                                    [INGEST_FAILED] = SHOAL_INGEST_FAILED,
                                                    [INGEST_LEFT_OUT] = SHOAL_INGEST_LEFT_OUT,
                                                    [INGEST_GONE] = SHOAL_INGEST_GONE,
                                                    [INGEST_NOTE] = SHOAL_INGEST_NOTE };
    const struct ingest_listener *to = arg;
    const struct shoal_ingest_event event = { kinds[e->kind], e->path,
                                              e->text,        e->files_done,
                                              e->files_total, e->text_done,
                                              e->text_left,   public_sums(e->so_far) };
    return to->event(to->arg, &event);
}

int shoal_ingest_with(struct shoal *db, const char *collection, const struct shoal_ingest *what,
                      const struct shoal_ingest_options *options,
                      bool (*event)(void *arg, const struct shoal_ingest_event *event), void *arg,
                      struct shoal_ingested *out, char *why)
{
    struct errbuf err = { 0 };
    struct shoal patient = *db;
    patient.timeout_ms = db->timeout_ms > STORE_TIMEOUT_MS ? db->timeout_ms : STORE_TIMEOUT_MS;
    struct collection_store to = collection_store_of(&patient, collection, what->shard_key,
                                                     what->shards);
    to.store.defers = (options->flags & SHOAL_INGEST_DEFER) != 0;
    struct ingest_listener listener = { event, arg };
    struct ingest in = { .config = {
                             .store = &to.store,
                             .paths = what->paths,
                             .paths_len = what->paths_len,
                             .sync = what->sync,
                             .keep_originals = (options->flags & SHOAL_INGEST_KEEP_ORIGINALS) != 0,
                             .include = options->patterns.include,
                             .exclude = options->patterns.exclude,
                             .event = event == NULL ? NULL : pass_on,
                             .arg = &listener,
                         } };
    const enum shoal_err rc = ingest_pass(&in, &err);
    if (out != NULL) {
        *out = public_sums(in.sums);
    }
    ingest_release(&in);
    return handle__finish(rc, &err, why);
}
