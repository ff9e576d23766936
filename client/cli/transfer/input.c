#include "client/cli/transfer/input.h"

#include "base/disk.h"
#include "base/encoding.h"
#include "base/scan.h"
#include "client/cli/transfer/transfer.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zlib.h>

#define READ_BYTES (256u << 10)

static void close_file(const int *fd)
{
    if (*fd >= 0) {
        (void)close(*fd);
    }
}
SCOPE_VALUE(const int, close_file);

enum shoal_err input_map(struct input *in, int fd, struct errbuf *why)
{
    struct stat file;
    if (fstat(fd, &file) != 0) {
        return err_errno(why, errno, "reading it");
    }
    if (file.st_size > 0) {
        void *bytes = mmap(NULL, (size_t)file.st_size, PROT_READ, MAP_PRIVATE, fd, 0);
        if (bytes == MAP_FAILED) {
            return err_errno(why, errno, "mapping it");
        }
        in->mapped = slice_make(bytes, (size_t)file.st_size);
    }
    in->bytes = in->mapped;
    return SHOAL_OK;
}

enum shoal_err input_open(struct input *in, const char *path, struct errbuf *why)
{
    struct stat file;
    char magic[2];
    *in = (struct input){ .window = buf_make(INPUT_WINDOW_MAX) };
    SCOPED(close_file)
    int fd = transfer_is_std(path) ? fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0)
                                   : open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &file) != 0) {
        return err_errno(why, errno, "opening it");
    }
    in->is_pipe = transfer_is_std(path) || !S_ISREG(file.st_mode);
    if (!in->is_pipe && (pread(fd, magic, 2, 0) != 2 || memcmp(magic, "\x1f\x8b", 2) != 0)) {
        return input_map(in, fd, why);
    }
    TRY_ALLOC(in->stream = gzdopen(fd, "rb")); /* It passes on what is not gzip. */
    fd = -1;
    (void)gzbuffer(in->stream, READ_BYTES / 4);
    return SHOAL_OK;
}

static void end_stream(struct input *in)
{
    if (in->stream != NULL) {
        (void)gzclose(TAKE(in->stream));
    }
}

void input_close(struct input *in)
{
    end_stream(in);
    if (in->mapped.len > 0) {
        (void)munmap((void *)in->mapped.data, in->mapped.len);
    }
    buf_release(&in->window);
    *in = (struct input){ .at = 0 };
}

/* Appends to the window, or ends the stream. */
static enum shoal_err fill(struct input *in, struct errbuf *why)
{
    struct buf *window = &in->window;
    int status = Z_OK;
    if (in->forgets && in->at > 0) {
        window->len -= in->at;
        memmove(window->data, window->data + in->at, window->len);
        in->at = 0;
    }
    TRY(buf_reserve(window, READ_BYTES));
    const int got = gzread(in->stream, window->data + window->len, READ_BYTES);
    window->len += got > 0 ? (size_t)got : 0;
    in->bytes = buf_slice(window);
    if (got > 0) {
        return SHOAL_OK;
    }
    (void)gzerror(in->stream, &status);
    if (status == Z_ERRNO) {
        return err_errno(why, errno, "reading it");
    }
    if (status != Z_OK) {
        return err_set(why, SHOAL_EPARSE, "the compressed file is damaged or was cut short");
    }
    end_stream(in);
    return SHOAL_OK;
}

enum shoal_err input_peek(struct input *in, size_t len, struct slice *out, struct errbuf *why)
{
    while (in->stream != NULL && in->bytes.len - in->at < len) {
        TRY(fill(in, why));
    }
    *out = line_from(in->bytes, in->at);
    return SHOAL_OK;
}

void input_skip(struct input *in, size_t len)
{
    assert(len <= in->bytes.len - in->at);
    in->at += len;
}

void input_rewind(struct input *in)
{
    assert(!in->forgets);
    in->at = 0;
}

void input_stream(struct input *in)
{
    in->forgets = true;
}

enum shoal_err input_make_temporary(int *fd, struct errbuf *why)
{
    const char *dir = getenv("TMPDIR");
    char path[DISK_PATH_MAX];
    dir = dir == NULL || dir[0] == '\0' ? "/tmp" : dir;
    TRY(disk_join(path, sizeof(path), dir, "shoal-import-XXXXXX"));
    *fd = mkostemp(path, O_CLOEXEC);
    if (*fd < 0) {
        return err_errno(why, errno, "making a temporary file in %s", dir);
    }
    (void)unlink(path);
    return SHOAL_OK;
}

enum shoal_err input_load(struct input *in, struct slice *out, struct errbuf *why)
{
    SCOPED(close_file) int fd = -1;
    if (in->stream != NULL) {
        assert(!in->forgets);
        TRY(input_make_temporary(&fd, why));
        while (in->stream != NULL) {
            const int failure = disk_write_all(fd, in->bytes, DISK_AT_POSITION);
            if (failure != 0) {
                return err_errno(why, failure, "copying it to $TMPDIR");
            }
            buf_reset(&in->window);
            TRY(fill(in, why));
        }
        TRY(input_map(in, fd, why));
    }
    *out = in->bytes;
    return SHOAL_OK;
}

enum shoal_err input_decode(struct input *in, const char *encoding, struct errbuf *why)
{
    SCOPED(buf_release) struct buf room = buf_make(INPUT_WINDOW_MAX);
    const struct encoding_labels labels = { .given = slice_from_str(encoding) };
    struct decoded_text decoded;
    struct slice bytes;
    if (in->is_decoded) {
        return SHOAL_OK;
    }
    TRY(encoding_check(encoding, why));
    TRY(input_load(in, &bytes, why));
    TRY(encoding_decode(bytes, &labels, &room, &decoded, why));
    if (decoded.replaced > 0) {
        return err_set(why, SHOAL_EPARSE,
                       "some of it is not in %s; name its encoding by --encoding",
                       decoded.label[0] != '\0' ? decoded.label : "the encoding that it declares");
    }
    if (decoded.origin == ENCODING_GUESSED) {
        cli_notef("warning: a file is not UTF-8, and is read as %s; --encoding names another",
                  decoded.label);
    }
    if (room.len > 0) {
        buf_release(&in->window);
        in->window = room;
        room = buf_make(0);
    }
    in->bytes = decoded.text;
    in->is_decoded = true;
    return SHOAL_OK;
}
