#include "extract/pipe.h"

#include "base/disk.h"
#include "base/wait.h"
#include "text/document.h"

#include <assert.h>
#include <errno.h>
#include <limits.h>
#include <sys/socket.h>
#include <unistd.h>

static const char *const types[PIPE_TYPES] = { "text/plain", "text/markdown", "text/html",
                                               DOCUMENT_BLOCKS_TYPE };

uint32_t pipe__type_number(const char *type)
{
    uint32_t number = 0;
    while (number < PIPE_TYPES && strcmp(types[number], type) != 0) {
        number++;
    }
    assert(number < PIPE_TYPES);
    return number;
}

const char *pipe__type(uint32_t number)
{
    return number < PIPE_TYPES ? types[number] : NULL;
}

enum shoal_err pipe__write_bytes(int fd, struct slice bytes, struct errbuf *why)
{
    const int error = disk_write_all(fd, bytes, DISK_AT_POSITION);
    return error == 0 ? SHOAL_OK : err_errno(why, error, "cannot write the text");
}

enum shoal_err pipe__write(int fd, struct pipe_head head, struct slice bytes, struct errbuf *why)
{
    if (bytes.len > UINT32_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "a part of %zu bytes", bytes.len);
    }
    head.len = (uint32_t)bytes.len;
    enum shoal_err rc = pipe__write_bytes(fd, slice_make(&head, sizeof(head)), why);
    return rc != SHOAL_OK ? rc : pipe__write_bytes(fd, bytes, why);
}

/* Waits for the event (POLLIN, POLLOUT), or until the other end is gone. */
static enum shoal_err wait_for(int fd, short event, const struct clock *clock, uint64_t deadline_ns,
                               struct errbuf *why)
{
    for (;;) {
        uint64_t now_ns = clock_mono_ns(clock);
        if (now_ns >= deadline_ns) {
            return err_set(why, SHOAL_ETIMEOUT, "reading the file took too long");
        }
        uint64_t left_ms = (deadline_ns - now_ns) / 1000000u + 1;
        struct pollfd wanted = { .fd = fd, .events = event };
        int n = wait_poll(&wanted, 1, left_ms < INT_MAX ? (int)left_ms : INT_MAX);
        if (n > 0) {
            return SHOAL_OK;
        }
        if (n < 0 && errno != EINTR) {
            return err_errno(why, errno, "cannot wait for the text");
        }
    }
}

enum shoal_err pipe__send(int fd, const struct clock *clock, uint64_t deadline_ns,
                          struct slice message, struct errbuf *why)
{
    enum shoal_err rc = SHOAL_OK;
    while (message.len > 0 && rc == SHOAL_OK) {
        ssize_t n = send(fd, message.data, message.len, MSG_DONTWAIT | MSG_NOSIGNAL);
        if (n >= 0) {
            message = slice_make(message.data + n, message.len - (size_t)n);
        } else if (errno == EAGAIN || errno == EINTR) {
            rc = wait_for(fd, POLLOUT, clock, deadline_ns, why);
        } else {
            rc = errno == EPIPE || errno == ECONNRESET
                     ? SHOAL_EUNAVAILABLE
                     : err_errno(why, errno, "cannot send the text");
        }
    }
    return rc;
}

static enum shoal_err read_all(int fd, const struct clock *clock, uint64_t deadline_ns, char *out,
                               size_t len, struct errbuf *why)
{
    while (len > 0) {
        enum shoal_err rc = clock == NULL ? SHOAL_OK
                                          : wait_for(fd, POLLIN, clock, deadline_ns, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        ssize_t n = read(fd, out, len);
        if (n < 0 && errno == EINTR) {
            continue;
        }
        if (n < 0 && errno != ECONNRESET) {
            return err_errno(why, errno, "cannot read the text");
        }
        if (n <= 0) {
            return err_set(why, SHOAL_EUNAVAILABLE, "the reader of the file ended too early");
        }
        out += n;
        len -= (size_t)n;
    }
    return SHOAL_OK;
}

enum shoal_err pipe__read(int fd, const struct clock *clock, uint64_t deadline_ns,
                          struct pipe_head *head, struct buf *bytes, struct errbuf *why)
{
    buf_reset(bytes);
    enum shoal_err rc = read_all(fd, clock, deadline_ns, (char *)head, sizeof(*head), why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    bool is_message = head->kind == PIPE_PART ? pipe__type(head->code) != NULL
                                              : head->kind >= PIPE_END && head->kind <= PIPE_SCAN;
    if (!is_message || head->flag > 1 || head->len > bytes->max) {
        return err_set(why, SHOAL_EPROTO, "the reader of the file sent no valid message");
    }
    rc = buf_reserve(bytes, head->len);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = read_all(fd, clock, deadline_ns, bytes->data, head->len, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    bytes->len = head->len;
    return SHOAL_OK;
}
