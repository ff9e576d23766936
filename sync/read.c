#include "sync/read.h"

#include "base/hash.h"
#include "base/mem.h"
#include "base/scope.h"
#include "extract/extract.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define BLOCK_BYTES (256u << 10)
/* For reading one file, and anew for each page that OCR reads. */
#define EXTRACT_NS (600 * UINT64_C(1000000000))

/* --- hashing -------------------------------------------------------------------------------- */

enum shoal_err read_hash(int fd, char hash[17], struct ingest_report *report, struct errbuf *why)
{
    struct hash64_stream h;
    SCOPED(mem_free) char *block = mem_alloc(BLOCK_BYTES);
    TRY_ALLOC(block);
    ssize_t n = 0;
    hash64_init(&h);
    for (off_t at = 0; (n = pread(fd, block, BLOCK_BYTES, at)) > 0; at += n) {
        hash64_update(&h, block, (size_t)n);
        if (report_is_canceled(report)) {
            return SHOAL_ECANCELED;
        }
    }
    if (n < 0) {
        return err_errno(why, errno, "cannot read it");
    }
    (void)snprintf(hash, 17, "%016" PRIx64, hash64_value(&h));
    return SHOAL_OK;
}

/* --- sending -------------------------------------------------------------------------------- */

struct file_reading {
    struct sender *sender;
    struct ingest_file *file;
    struct read_options options;
    const struct stat *before;
    int fd;
    uint32_t part; /* number of the next one */
    size_t chunks; /* of those that are stored */
    bool has_sent; /* some of the file */
    bool is_stopped;
    const char *name; /* as in struct send_text */
};

static bool has_changed(const struct file_reading *r)
{
    struct stat now;
    return fstat(r->fd, &now) != 0 || now.st_size != r->before->st_size ||
           now.st_mtim.tv_sec != r->before->st_mtim.tv_sec ||
           now.st_mtim.tv_nsec != r->before->st_mtim.tv_nsec;
}

/* Parts are stored one after the other, and one without text takes no number. */
static bool await_part(struct file_reading *r)
{
    if (!sender_flush(r->sender) || r->file->is_refused) {
        return false;
    }
    r->part += r->file->chunks > r->chunks;
    r->chunks = r->file->chunks;
    return true;
}

/* Leaves `out` empty if the file is too large. A read that ends early means that it has changed. */
static enum shoal_err read_original(const struct file_reading *r, struct buf *out,
                                    struct errbuf *why)
{
    const size_t len = (size_t)r->before->st_size;
    if (len > STORE_ORIGINAL_BYTES_MAX && r->options.kind == SEND_COPY) {
        return SHOAL_OK;
    }
    if (len > STORE_ORIGINAL_BYTES_MAX) {
        report_note_of(r->sender->report, NOTE_WARNING, r->file->path,
                       "warning: " STORE_ORIGINAL_TOO_LARGE);
        return SHOAL_OK;
    }
    const enum shoal_err rc = buf_reserve(out, len);
    ssize_t n = 1;
    while (rc == SHOAL_OK && out->len < len && n > 0) {
        n = pread(r->fd, out->data + out->len, len - out->len, (off_t)out->len);
        out->len += n > 0 ? (size_t)n : 0;
    }
    return n < 0 ? err_errno(why, errno, "cannot read it") : rc;
}

static enum shoal_err on_part(void *arg, const struct extract_part *part, struct errbuf *why)
{
    struct file_reading *r = arg;
    if (part->number > 0 && !await_part(r)) {
        r->is_stopped = true;
        return SHOAL_ECANCELED;
    }
    struct send_text text = { .file = r->file,
                              .kind = r->options.kind,
                              .ocr = extract_ocr(r->options.ocr),
                              .encoding = r->options.encoding,
                              .type = part->type,
                              .name = r->name,
                              .keeps_text = r->options.keep_originals,
                              .line = part->line,
                              .pages = part->pages,
                              .is_part = part->number > 0 || !part->is_last,
                              .part = r->part,
                              .is_last = part->is_last };
    text.file_follows = r->file->needs_original && r->file->bytes <= STORE_ORIGINAL_BYTES_MAX;
    buf_init(&text.original, STORE_ORIGINAL_BYTES_MAX + 1);
    const enum shoal_err rc = part->is_last && r->options.keep_originals && r->name == NULL
                                  ? read_original(r, &text.original, why)
                                  : SHOAL_OK;
    if (rc != SHOAL_OK) {
        buf_release(&text.original);
        return rc;
    }
    struct extract_part sent = *part;
    memcpy(text.hash, r->file->hash, sizeof(text.hash));
    if (part->is_last && has_changed(r)) {
        /* All parts must have one hash. A document without a reader is read again all the same. */
        sent.reader.len = text.is_part ? 0 : sent.reader.len;
        (void)snprintf(r->file->hash, sizeof(r->file->hash), READ_HASH_CHANGING);
        buf_reset(&text.original);
        report_note(r->sender->report, r->file->path,
                    "it changed while it was read; the next run reads it again");
    }
    r->has_sent = true;
    r->is_stopped = !sender_add(r->sender, &text, &sent);
    return r->is_stopped ? SHOAL_ECANCELED : SHOAL_OK;
}

static bool on_scan(void *arg, uint32_t page, uint32_t pages)
{
    struct file_reading *r = arg;
    r->is_stopped = !sender_scan(r->sender, r->file, page, pages);
    return !r->is_stopped;
}

static bool is_canceled(void *arg)
{
    const struct file_reading *r = arg;
    return r->file->is_withdrawn || report_is_canceled(r->sender->report);
}

static enum shoal_err send_unread(struct file_reading *r, const struct extract_source *source,
                                  struct errbuf *why)
{
    SCOPED(buf_release) struct buf bytes = buf_make(STORE_ORIGINAL_BYTES_MAX + 1);
    TRY(read_original(r, &bytes, why));
    const struct extract_part whole = { .type = source->type != NULL ? source->type : "",
                                        .text = buf_slice(&bytes),
                                        .is_last = true };
    r->name = source->name;
    return on_part(r, &whole, why);
}

static enum shoal_err send_file(struct file_reading *r, struct errbuf *why)
{
    const struct clock *clock = r->sender->to->clock;
    const char *slash = strrchr(r->file->name, '/');
    const struct extract_source source = { .fd = r->fd,
                                           .name = slash == NULL ? r->file->name : slash + 1,
                                           .type = r->options.type,
                                           .ocr = r->options.ocr,
                                           .encoding = r->options.encoding,
                                           .on_scan = on_scan,
                                           .is_canceled = is_canceled };
    if (r->file->changed_ns != files_changed_ns(r->before)) {
        TRY(read_hash(r->fd, r->file->hash, r->sender->report, why));
    }
    if (lseek(r->fd, 0, SEEK_SET) != 0) {
        return err_errno(why, errno, "reading it from its beginning");
    }
    const struct extract_part nothing = { .type = "text/plain", .line = 1, .is_last = true };
    if (r->options.kind == SEND_COPY || r->options.kind == SEND_ORIGINAL) {
        return on_part(r, &nothing, why);
    }
    if (r->options.kind == SEND_TEXT &&
        conversions_find(&r->sender->conversions, r->sender->to, slice_from_str(r->file->id),
                         slice_from_str(source.name), (uint64_t)r->before->st_size)
                .len > 0) {
        return send_unread(r, &source, why);
    }
    struct extract_session *session = r->options.session;
    session->has_stopped = false;
    const enum shoal_err rc = extract_session_file(
        session, &source, clock, clock_mono_ns(clock) + EXTRACT_NS, on_part, r, why);
    r->file->needs_ocr = r->file->needs_ocr || session->has_stopped;
    if (rc == SHOAL_OK || r->options.kind != SEND_DRAFT || r->is_stopped) {
        return rc;
    }
    /* It has nothing but scans, or OCR will tell what is wrong. Its former text must go now. */
    err_clear(why);
    return r->file->was_stored && !r->has_sent ? on_part(r, &nothing, why) : SHOAL_OK;
}

/* Of a folder's files those of other kinds are left out; what was asked for by name is missing. */
static void tell(struct file_reading *r, enum shoal_err rc, const struct errbuf *why)
{
    struct ingest_report *report = r->sender->report;
    if (rc == SHOAL_EUNSUPPORTED && !r->file->is_named) {
        report_left_out(report, r->file->path, err_why(why, rc));
    } else {
        report_failed(report, r->file->path, err_why(why, rc));
    }
    r->file->problem = rc;
    r->file->is_settled = true; /* as long as it is as it is */
    sender_skip(r->sender, r->file);
}

bool read_and_send(struct sender *s, struct ingest_file *file, struct read_options options)
{
    struct errbuf why = { 0 };
    struct stat before;
    struct file_reading r = {
        .sender = s, .file = file, .options = options, .before = &before, .fd = file->fd
    };
    enum shoal_err rc = fstat(r.fd, &before) != 0 ? err_errno(&why, errno, "cannot read it")
                                                  : send_file(&r, &why);
    if (rc != SHOAL_OK && !r.is_stopped && !is_canceled(&r)) {
        r.is_stopped = r.has_sent && !sender_flush(s); /* nobody else speaks of the file then */
        if (!file->is_refused) {
            tell(&r, rc, &why);
        }
    }
    if (file->needs_ocr && r.has_sent && !r.is_stopped) { /* The next step begins at part 0. */
        r.is_stopped = !sender_flush(s);
        file->chunks = file->is_settled ? file->chunks : 0;
    }
    return !r.is_stopped || file->is_refused;
}
