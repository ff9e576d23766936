/* shoal_add(): documents go the way of an ingest's files (sync/read.h, sync/send.h). But each has
 * the id that it was given, only the server skips an unchanged one, and the first failure ends it
 * all. */
#include "base/hash.h"
#include "base/mem.h"
#include "base/scope.h"
#include "client/handle.h"
#include "client/ingest/collection_store.h"
#include "client/ingest/ingest.h"
#include "client/records.h"
#include "sync/ingest.h"
#include "sync/read.h"
#include "text/document.h"
#include "text/text_type.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <unistd.h>

struct document_adding {
    const struct shoal_add *what;
    struct ingest_listener listener;
    struct ingest_report report;
    struct sender sender;
    struct extract_session session;
    struct mutex mutex; /* The listener is called one at a time. It guards `failure`. */
    struct errbuf failure;
};

static void on_event(void *arg, const struct ingest_event *event)
{
    struct document_adding *a = arg;
    struct ingest_event told = *event;
    mutex_lock(&a->mutex);
    told.so_far = report_sums(&a->report);
    if (event->kind == INGEST_FAILED) {
        (void)err_set(&a->failure, SHOAL_EVALIDATION, "%s: %s", event->path, event->text);
    }
    if (a->listener.event != NULL && !ingest__pass_on(&a->listener, &told)) {
        report_cancel(&a->report);
    }
    mutex_unlock(&a->mutex);
}

static const char *type_of_text(const struct shoal_document *d)
{
    return d->type != NULL ? d->type : document_type_of_id(slice_from_str(d->id));
}

static struct slice bytes_of(const struct shoal_document *d)
{
    return d->text != NULL && d->len == 0
               ? slice_from_str(d->text)
               : slice_make(d->text != NULL ? d->text : d->bytes, d->len);
}

/* A stream is copied first, since the readers of most formats seek. The caller closes file->fd. */
static enum shoal_err open_file(const struct shoal_document *d, struct ingest_file *file,
                                struct errbuf *why)
{
    struct stat st;
    if (d->stream != NULL) {
        FILE *copy = NULL;
        const int error = ingest_copy_pipe(d->stream, &copy);
        file->fd = error == 0 ? fcntl(fileno(copy), F_DUPFD_CLOEXEC, 0) : -1;
        const int last = error != 0 ? error : errno;
        (void)(copy == NULL ? 0 : fclose(copy));
        errno = last;
    } else if (d->path != NULL) {
        file->fd = open(d->path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
    } else {
        TRY(extract_open_bytes(bytes_of(d), &file->fd, why));
    }
    if (file->fd < 0 || fstat(file->fd, &st) != 0) {
        return err_errno(why, errno, "cannot read %s", d->path != NULL ? d->path : d->id);
    }
    file->bytes = (uint64_t)st.st_size;
    if (S_ISREG(st.st_mode) && file->bytes == 0) {
        return err_set(why, SHOAL_EINVAL, "%s: %s", d->id,
                       d->stream != NULL ? "the stream is empty or at its end" : "it has no bytes");
    }
    return S_ISREG(st.st_mode) ? SHOAL_OK
                               : err_set(why, SHOAL_EINVAL, "%s is no regular file", d->path);
}

/* SHOAL_ECANCELED: the sender knows why nothing more can be stored. */
static enum shoal_err add_one(struct document_adding *a, const struct shoal_document *d,
                              struct ingest_file *file, struct errbuf *why)
{
    const struct slice bytes = bytes_of(d);
    enum document_format format;
    /* The server parses a text itself, unless it needs another reader, or is better sent in parts.
     */
    if (d->text != NULL && (d->original != NULL || bytes.len <= EXTRACT_PART_BYTES) &&
        document_format_parse(slice_from_str(type_of_text(d)), &format, NULL) == SHOAL_OK) {
        const struct send_text text = { .file = file, .type = type_of_text(d), .is_last = true };
        (void)snprintf(file->hash, sizeof(file->hash), "%016" PRIx64,
                       hash64(bytes.data, bytes.len));
        return sender_add(&a->sender, &text, &(struct extract_part){ .text = bytes })
                   ? SHOAL_OK
                   : SHOAL_ECANCELED;
    }
    const struct read_options options = { .type = d->text != NULL ? type_of_text(d) : d->type,
                                          .encoding = a->what->encoding,
                                          .keep_originals = (a->what->flags &
                                                             SHOAL_INGEST_KEEP_ORIGINALS) != 0,
                                          .session = &a->session };
    file->metadata = file->metadata != NULL ? file->metadata
                                            : "{}"; /* The stored ones do not stay. */
    const enum shoal_err rc = open_file(d, file, why);
    const bool goes_on = rc == SHOAL_OK && read_and_send(&a->sender, file, options);
    (void)close(file->fd);
    TRY(rc);
    TRY(file->problem);
    return goes_on ? SHOAL_OK : SHOAL_ECANCELED;
}

static enum shoal_err add_each(struct document_adding *a, struct ingest_file *files,
                               struct errbuf *why)
{
    for (size_t i = 0; i < a->what->len; i++) {
        TRY(add_one(a, &a->what->documents[i], &files[i], why));
    }
    return SHOAL_OK;
}

static enum shoal_err describe(const struct shoal_document *d, struct ingest_file *out,
                               struct errbuf *why)
{
    struct stat st;
    const int contents = (d->text != NULL) + (d->bytes != NULL) + (d->path != NULL) +
                         (d->stream != NULL);
    if (d->id == NULL || contents != 1) {
        return err_set(why, SHOAL_EINVAL,
                       "a document needs an id, and one of text, bytes, path and stream");
    }
    *out = (struct ingest_file){ .fd = -1,
                                 .readers = d->labels.readers,
                                 .metadata = d->labels.metadata,
                                 .original = d->original,
                                 .members = KV_BY(NULL, records__put_fields, &d->fields),
                                 .is_named = true };
    out->id = out->path = (char *)d->id;
    out->name = d->path != NULL && strchr(d->id, '.') == NULL ? d->path : d->id;
    out->bytes = d->path != NULL && stat(d->path, &st) == 0 ? (uint64_t)st.st_size
                                                            : bytes_of(d).len;
    return ingest__check(&d->labels, d->original, why);
}

static enum shoal_err add_all(struct document_adding *a, const struct document_store *to,
                              struct errbuf *why)
{
    const size_t len = a->what->len;
    SCOPED(mem_free) struct ingest_file *files = mem_calloc(len + 1, sizeof(*files));
    TRY_ALLOC(files);
    for (size_t k = 0; k < len; k++) {
        TRY(describe(&a->what->documents[k], &files[k], why));
    }
    TRY(sender_start(&a->sender, to, &a->report, files, len, why));
    const enum shoal_err added = add_each(a, files, why);
    TRY(sender_end(&a->sender, why));
    if (a->failure.code == SHOAL_OK) {
        return report_is_canceled(&a->report) ? SHOAL_ECANCELED : added;
    }
    /* The codes by which a file is refused would look like a wrong key or a missing feature. */
    const bool is_unreadable = added == SHOAL_EUNSUPPORTED || added == SHOAL_EDENIED ||
                               added == SHOAL_EPARSE;
    return err_set(why, is_unreadable ? SHOAL_EVALIDATION : added, "%s", a->failure.text);
}

enum shoal_err ingest__add(struct shoal *db, const char *collection, const char *set,
                           const struct shoal_add *what, struct ingest_listener listener,
                           struct ingest_sums *sums, struct errbuf *why)
{
    struct collection_store to = collection_store_of(db, collection, what->shard_key, 0);
    SCOPED(mem_free) struct document_adding *a = mem_calloc(1, sizeof(*a));
    TRY_ALLOC(a);
    to.store.set = set;
    to.store.defers = (what->flags & SHOAL_INGEST_DEFER) != 0;
    to.store.is_strict = true;
    for (size_t i = 0; i < what->len; i++) {
        /* A request that is sent again after its timeout could be refused for its own version. */
        to.store.wait_ms = what->documents[i].fields.if_version != NULL ? 0 : to.store.wait_ms;
    }
    a->what = what;
    a->listener = listener;
    mutex_init(&a->mutex);
    report_init(&a->report, on_event, a);
    const enum shoal_err rc = add_all(a, &to.store, why);
    *sums = report_sums(&a->report);
    extract_session_release(&a->session);
    report_release(&a->report);
    mutex_release(&a->mutex);
    return rc;
}

int shoal_add(struct shoal *db, const char *collection, const struct shoal_add *what,
              bool (*event)(void *arg, const struct shoal_ingest_event *event), void *arg,
              struct shoal_ingested *out, char *why)
{
    struct errbuf err = { 0 };
    struct ingest_sums sums = { 0 };
    const struct ingest_listener listener = { event, arg };
    const enum shoal_err rc = ingest__add(db, collection, NULL, what, listener, &sums, &err);
    if (out != NULL) {
        *out = ingest__sums(sums);
    }
    return handle__finish(rc, &err, why);
}
