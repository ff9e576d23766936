/* shoal_ingest(): one pass of sync/ingest.h, told in the types of the public header. */
#include "client/ingest/ingest.h"

#include "base/scope.h"
#include "client/handle.h"
#include "client/ingest/collection_store.h"
#include "client/records.h"
#include "sync/ingest.h"

struct shoal_ingested ingest__sums(struct ingest_sums s)
{
    return (struct shoal_ingested){ s.stored,   s.chunks, s.unchanged, s.empty,
                                    s.left_out, s.failed, s.gone,      s.removed };
}

bool ingest__pass_on(void *arg, const struct ingest_event *e)
{
    static const enum shoal_ingest_kind kinds[] = { [INGEST_PROGRESS] = SHOAL_INGEST_PROGRESS,
                                                    [INGEST_FAILED] = SHOAL_INGEST_FAILED,
                                                    [INGEST_LEFT_OUT] = SHOAL_INGEST_LEFT_OUT,
                                                    [INGEST_GONE] = SHOAL_INGEST_GONE,
                                                    [INGEST_NOTE] = SHOAL_INGEST_NOTE };
    static const enum shoal_note notes[] = { [NOTE_OTHER] = SHOAL_NOTE_OTHER,
                                             [NOTE_WARNING] = SHOAL_NOTE_WARNING,
                                             [NOTE_CUT] = SHOAL_NOTE_CUT,
                                             [NOTE_NO_TEXT] = SHOAL_NOTE_NO_TEXT,
                                             [NOTE_NO_ORIGINALS] = SHOAL_NOTE_NO_ORIGINALS,
                                             [NOTE_IGNORED] = SHOAL_NOTE_IGNORED,
                                             [NOTE_DOWNLOAD] = SHOAL_NOTE_DOWNLOAD };
    const struct ingest_listener *to = arg;
    const struct shoal_ingest_event event = { kinds[e->kind], e->path,
                                              e->text,        e->files_done,
                                              e->files_total, e->text_done,
                                              e->text_left,   ingest__sums(e->so_far),
                                              notes[e->note] };
    return to->event(to->arg, &event);
}

enum shoal_err ingest__check(const struct shoal_labels *labels, const char *original,
                             struct errbuf *why)
{
    TRY(records__check_json("metadata", labels->metadata, why));
    TRY(records__check_json("readers", labels->readers, why));
    return records__check_json("original", original, why);
}

int shoal_ingest(struct shoal *db, const char *collection, const struct shoal_ingest *what,
                 bool (*event)(void *arg, const struct shoal_ingest_event *event), void *arg,
                 struct shoal_ingested *out, char *why)
{
    struct errbuf err = { 0 };
    struct shoal patient = *db;
    patient.timeout_ms = db->timeout_ms > STORE_TIMEOUT_MS ? db->timeout_ms : STORE_TIMEOUT_MS;
    struct collection_store to = collection_store_of(&patient, collection, what->shard_key,
                                                     what->shards);
    to.store.defers = (what->flags & SHOAL_INGEST_DEFER) != 0;
    struct ingest_listener listener = { event, arg };
    struct ingest in = { .config = {
                             .store = &to.store,
                             .paths = what->paths,
                             .paths_len = what->paths_len,
                             .sync = what->sync,
                             .metadata = what->labels.metadata,
                             .readers = what->labels.readers,
                             .keep_originals = (what->flags & SHOAL_INGEST_KEEP_ORIGINALS) != 0,
                             .include = what->include,
                             .exclude = what->exclude,
                             .encoding = what->encoding,
                             .event = event == NULL ? NULL : ingest__pass_on,
                             .arg = &listener,
                         } };
    enum shoal_err rc = ingest__check(&what->labels, NULL, &err);
    rc = rc == SHOAL_OK ? ingest_pass(&in, &err) : rc;
    if (out != NULL) {
        *out = ingest__sums(in.sums);
    }
    ingest_release(&in);
    return handle__finish(rc, &err, why);
}
