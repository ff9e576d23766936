/* The side of the caller: starts shoal-extract for one file, takes the parts from a pipe, and makes
 * sure that the process is gone. */
#include "extract/extract.h"

#include "base/buf.h"
#include "base/disk.h"
#include "base/encoding.h"
#include "base/scan.h"
#include "base/wait.h"
#include "extract/child.h"
#include "extract/pipe.h"
#include "extract/reader.h"
#include "extract/session.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#define LANGUAGES_NS (60 * UINT64_C(1000000000))

struct extraction {
    const struct extract_source *source;
    const struct clock *clock;
    uint64_t deadline_ns;
    uint64_t allowed_ns; /* from the beginning up to the deadline */
    extract_take_fn *take;
    void *arg;

    struct buf bytes; /* of the last message */
    struct buf warnings;
    struct buf reader;
    uint32_t pages;
    uint32_t received; /* parts of the present child */
    uint32_t taken;    /* parts that the caller has, also those of an earlier child */
    bool is_complete;
    bool needs_ocr;
    bool has_ended;  /* The child has told how it went. */
    bool is_refused; /* `take` has failed. */
};

/* --- messages --------------------------------------------------------------------------------- */

static enum shoal_err refuse_message(struct errbuf *why)
{
    return err_set(why, SHOAL_EPROTO, "the reader of the file sent no valid message");
}

static uint64_t later_ns(uint64_t time_ns, uint64_t by_ns)
{
    return by_ns < UINT64_MAX - time_ns ? time_ns + by_ns : UINT64_MAX;
}

/* The lines go to terminals and into JSON, so they must be as extract.h promises. */
static enum shoal_err keep_lines(struct slice text, struct buf *out, struct errbuf *why)
{
    for (size_t i = 0; i < text.len; i++) {
        if ((unsigned char)text.data[i] < ' ' && text.data[i] != '\n') {
            return refuse_message(why);
        }
    }
    for (struct text_lines l = lines_of(text); lines_next(&l);) {
        if (l.number > EXTRACT_WARNINGS_MAX || l.line.len >= EXTRACT_WARNING_BYTES_MAX) {
            return refuse_message(why);
        }
    }
    if (text.len > out->max || !json_is_utf8(text)) {
        return refuse_message(why);
    }
    buf_reset(out);
    return buf_append_slice(out, text);
}

static enum shoal_err take_part(struct extraction *e, const struct pipe_head *head,
                                struct errbuf *why)
{
    if (e->is_complete) {
        return err_set(why, SHOAL_EPROTO, "a part came behind the last one");
    }
    if (e->received++ < e->taken) {
        return SHOAL_OK;
    }
    e->is_complete = head->flag;
    struct extract_part part = { .type = pipe__type(head->code),
                                 .text = buf_slice(&e->bytes),
                                 .number = e->taken++,
                                 .line = head->line,
                                 .is_last = e->is_complete };
    if (part.is_last) {
        part.warnings = buf_slice(&e->warnings);
        part.reader = buf_slice(&e->reader);
        part.pages = e->pages;
    }
    const uint64_t begin_ns = clock_mono_ns(e->clock);
    const enum shoal_err rc = e->take(e->arg, &part, why);
    e->is_refused = rc != SHOAL_OK;
    e->deadline_ns = later_ns(e->deadline_ns, clock_mono_ns(e->clock) - begin_ns);
    return rc;
}

static enum shoal_err take_scan(struct extraction *e, const struct pipe_head *head)
{
    if (e->source->on_scan == NULL) {
        return SHOAL_OK;
    }
    const bool goes_on = e->source->on_scan(e->arg, head->code, head->line);
    e->deadline_ns = later_ns(clock_mono_ns(e->clock), e->allowed_ns);
    return goes_on ? SHOAL_OK : SHOAL_ECANCELED;
}

static enum shoal_err take_end(struct extraction *e, const struct pipe_head *head,
                               struct errbuf *why)
{
    e->has_ended = true;
    if (!head->flag) {
        child__warn_unconfined();
    }
    const enum shoal_err rc = err_from_number(head->code);
    if (rc != SHOAL_OK) {
        return err_set(why, rc, "%.*s", (int)e->bytes.len, e->bytes.data);
    }
    return e->is_complete ? SHOAL_OK : err_set(why, SHOAL_EPROTO, "the last part is missing");
}

/* Waits for the child's next message or the deadline. False: the caller has canceled. */
static bool await_message(const struct extraction *e, const struct extract_child *child)
{
    struct pollfd wanted = { .fd = child->pipe, .events = POLLIN };
    while (!e->source->is_canceled(e->arg)) {
        if (wait_poll(&wanted, 1, 100) != 0 || clock_mono_ns(e->clock) >= e->deadline_ns) {
            return true;
        }
    }
    return false;
}

static enum shoal_err take_messages(struct extraction *e, struct extract_child *child,
                                    struct errbuf *why)
{
    enum shoal_err rc = SHOAL_OK;
    while (rc == SHOAL_OK) {
        struct pipe_head head;
        if (e->source->is_canceled != NULL && !await_message(e, child)) {
            return SHOAL_ECANCELED;
        }
        rc = pipe__read(child->pipe, e->clock, e->deadline_ns, &head, &e->bytes, why);
        if (rc != SHOAL_OK) {
            child->is_gone = rc == SHOAL_EUNAVAILABLE;
            return rc;
        }
        switch (head.kind) {
        case PIPE_PART: rc = take_part(e, &head, why); break;
        case PIPE_WARNINGS: rc = keep_lines(buf_slice(&e->bytes), &e->warnings, why); break;
        case PIPE_READER:
            e->pages = head.code;
            rc = keep_lines(buf_slice(&e->bytes), &e->reader, why);
            break;
        case PIPE_SCAN: rc = take_scan(e, &head); break;
        case PIPE_END: return take_end(e, &head, why);
        case PIPE_NEEDS_OCR:
            if (e->needs_ocr || e->is_complete) {
                return refuse_message(why);
            }
            e->needs_ocr = true;
            return SHOAL_OK;
        default: return refuse_message(why);
        }
    }
    return rc;
}

/* --- files ------------------------------------------------------------------------------------ */

static enum shoal_err run_child(struct extraction *e, const char *mode, struct errbuf *why)
{
    struct extract_child child = { .pipe = -1 };
    enum shoal_err rc = child__start(mode, e->source, &child, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    e->received = 0;
    rc = take_messages(e, &child, why);
    const int status = child__end(&child);
    return child.is_gone ? child__explain_death(status, why) : rc;
}

void extract_session_release(struct extract_session *s)
{
    if (s->child.pid > 0) {
        (void)child__end(&s->child);
    }
    s->child = (struct extract_child){ .pid = 0 };
}

/* Returns false if the file is not for a session. */
static bool print_request(const struct extract_source *source, struct buf *out)
{
    struct stat info;
    struct pipe_head head = { .kind = PIPE_BATCH };
    if (source->type != NULL || fstat(source->fd, &info) != 0 || !S_ISREG(info.st_mode) ||
        info.st_size > PIPE_SESSION_FILE_MAX) {
        return false;
    }
    const size_t size = (size_t)info.st_size;
    buf_reset(out);
    (void)buf_append(out, &head, sizeof(head));
    (void)buf_printf(out, "%s%c%s%c%s%c", source->name != NULL ? source->name : "", '\0',
                     extract_ocr(source->ocr), '\0',
                     source->encoding != NULL ? source->encoding : "", '\0');
    if (out->failed != SHOAL_OK || buf_reserve(out, size) != SHOAL_OK ||
        pread(source->fd, out->data + out->len, size, 0) != info.st_size) {
        return false;
    }
    out->len += size;
    head.len = (uint32_t)(out->len - sizeof(head));
    memcpy(out->data, &head, sizeof(head));
    return true;
}

/* SHOAL_EUNSUPPORTED, unless `take` has failed: the file needs a process of its own. That also
 * tells what is wrong with it, since an earlier file may be to blame here. */
static enum shoal_err run_session(struct extraction *e, struct extract_session *s,
                                  struct errbuf *why)
{
    if (s == NULL || !print_request(e->source, &e->bytes) ||
        (s->child.pid == 0 &&
         child__start(PIPE_VERSION_SESSION, NULL, &s->child, NULL) != SHOAL_OK)) {
        return SHOAL_EUNSUPPORTED;
    }
    enum shoal_err rc = pipe__send(s->child.pipe, e->clock, e->deadline_ns, buf_slice(&e->bytes),
                                   why);
    rc = rc == SHOAL_OK ? take_messages(e, &s->child, why) : rc;
    if (!e->has_ended) {
        extract_session_release(s);
    }
    if (e->is_refused || e->is_complete) {
        return e->is_refused ? rc : SHOAL_OK;
    }
    err_clear(why);
    e->needs_ocr = false;
    return SHOAL_EUNSUPPORTED;
}

enum shoal_err extract_file(const struct extract_source *source, const struct clock *clock,
                            uint64_t deadline_ns, extract_take_fn *take, void *arg,
                            struct errbuf *why)
{
    return extract_session_file(NULL, source, clock, deadline_ns, take, arg, why);
}

enum shoal_err extract_session_file(struct extract_session *s, const struct extract_source *source,
                                    const struct clock *clock, uint64_t deadline_ns,
                                    extract_take_fn *take, void *arg, struct errbuf *why)
{
    assert(source->fd >= 0 && take != NULL);
    enum shoal_err rc = extract_check_ocr(extract_ocr(source->ocr), why);
    rc = rc == SHOAL_OK ? encoding_check(source->encoding, why) : rc;
    if (rc != SHOAL_OK) {
        return rc;
    }
    const uint64_t now_ns = clock_mono_ns(clock);
    struct extraction e = { .source = source,
                            .clock = clock,
                            .deadline_ns = deadline_ns,
                            .allowed_ns = deadline_ns > now_ns ? deadline_ns - now_ns : 0,
                            .take = take,
                            .arg = arg };
    buf_init(&e.bytes, EXTRACT_PART_BYTES_MAX);
    buf_init(&e.warnings, EXTRACT_WARNINGS_MAX * EXTRACT_WARNING_BYTES_MAX);
    buf_init(&e.reader, READER_BYTES_MAX);
    rc = run_session(&e, s, why);
    if (rc != SHOAL_OK && !e.is_refused) {
        rc = run_child(&e, PIPE_VERSION, why);
    }
    if (rc == SHOAL_OK && e.needs_ocr && s != NULL && s->stops_at_scan) {
        s->has_stopped = true;
    } else if (rc == SHOAL_OK && e.needs_ocr) {
        rc = run_child(&e, PIPE_VERSION_OCR, why);
    }
    buf_release(&e.bytes);
    buf_release(&e.warnings);
    buf_release(&e.reader);
    return rc;
}

enum shoal_err extract_open_bytes(struct slice bytes, int *fd, struct errbuf *why)
{
    *fd = memfd_create("document", MFD_CLOEXEC);
    if (*fd < 0) {
        return err_errno(why, errno, "cannot hold the file");
    }
    const int error = disk_write_all(*fd, bytes, 0);
    if (error != 0) {
        (void)close(*fd);
        *fd = -1;
        return err_errno(why, error, "cannot hold the file");
    }
    return SHOAL_OK;
}

/* --- pages ------------------------------------------------------------------------------------ */

static enum shoal_err take_picture(struct extract_child *child, const struct clock *clock,
                                   uint64_t deadline_ns, struct buf *png, struct errbuf *why)
{
    struct pipe_head head;
    enum shoal_err rc = pipe__read(child->pipe, clock, deadline_ns, &head, png, why);
    child->is_gone = rc == SHOAL_EUNAVAILABLE;
    if (rc != SHOAL_OK || head.kind != PIPE_END) {
        return rc != SHOAL_OK ? rc : refuse_message(why);
    }
    if (!head.flag) {
        child__warn_unconfined();
    }
    rc = err_from_number(head.code);
    return rc == SHOAL_OK ? rc : err_set(why, rc, "%.*s", (int)png->len, png->data);
}

enum shoal_err extract_page(struct slice pdf, uint32_t page, const struct clock *clock,
                            uint64_t deadline_ns, struct buf *png, struct errbuf *why)
{
    char number[sizeof("4294967295")];
    struct extract_source source = { .name = number };
    struct extract_child child = { .pipe = -1 };
    (void)snprintf(number, sizeof(number), "%" PRIu32, page);
    enum shoal_err rc = extract_open_bytes(pdf, &source.fd, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = child__start(PIPE_VERSION_PAGE, &source, &child, why);
    (void)close(source.fd);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = take_picture(&child, clock, deadline_ns, png, why);
    const int status = child__end(&child);
    return child.is_gone ? child__explain_death(status, why) : rc;
}

/* --- OCR -------------------------------------------------------------------------------------- */

const char *extract_ocr(const char *ocr)
{
    ocr = ocr != NULL ? ocr : getenv(EXTRACT_OCR_VARIABLE);
    return ocr != NULL && ocr[0] != '\0' ? ocr : EXTRACT_OCR_AUTO;
}

/* The names become those of files, so they have no dot and no slash. */
enum shoal_err extract_check_ocr(const char *ocr, struct errbuf *why)
{
    const size_t len = strlen(ocr);
    if (len > 0 && len <= EXTRACT_OCR_BYTES_MAX && ocr[0] != '+' && ocr[len - 1] != '+' &&
        strstr(ocr, "++") == NULL &&
        strspn(ocr, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_+") == len) {
        return SHOAL_OK;
    }
    return err_set(why, SHOAL_EINVAL,
                   "the setting of OCR must be auto, off, or languages such as deu+eng");
}

enum shoal_err extract_languages(const struct clock *clock, struct buf *out, struct errbuf *why)
{
    struct extract_child child = { .pipe = -1 };
    struct pipe_head head;
    enum shoal_err rc = child__start(PIPE_VERSION_LANGUAGES, NULL, &child, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = pipe__read(child.pipe, clock, clock_mono_ns(clock) + LANGUAGES_NS, &head, out, why);
    const int status = child__end(&child);
    return rc == SHOAL_EUNAVAILABLE ? child__explain_death(status, why) : rc;
}
