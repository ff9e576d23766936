#include "server/front/http/upload.h"

#include "base/disk.h"
#include "server/front/http/multipart.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Left free on the disk, for what it is there for: a twentieth of it, but no more than this. Looked
 * at each time so many bytes have come. */
#define FREE_BYTES_MIN (256u << 20)
#define LOOK_BYTES (8u << 20)

struct upload {
    struct http_sink sink;
    struct multipart form;
    char path[DISK_PATH_MAX];
    int fd;
    bool taken;
    uint64_t unlooked;
};

static enum shoal_err check_room(const struct upload *u, uint64_t wanted, struct errbuf *why)
{
    const struct disk *disk = disk_real();
    struct disk_space space = { 0 };
    char dir[DISK_PATH_MAX];
    (void)snprintf(dir, sizeof(dir), "%s", u->path);
    *strrchr(dir, '/') = '\0';
    const enum shoal_err rc = disk->space(disk->arg, dir, &space, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const uint64_t part = space.total_bytes / 20;
    const uint64_t keep = part < FREE_BYTES_MIN ? part : FREE_BYTES_MIN;
    return space.free_bytes >= keep && wanted <= space.free_bytes - keep
               ? SHOAL_OK
               : err_set(why, SHOAL_EFULL, "the disk has no room for this snapshot; make room");
}

static enum shoal_err take_file(void *arg, struct slice bytes, struct errbuf *why)
{
    struct upload *u = arg;
    u->unlooked += bytes.len;
    if (u->unlooked >= LOOK_BYTES) {
        const enum shoal_err rc = check_room(u, 0, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        u->unlooked = 0;
    }
    const int error = disk_write_all(u->fd, bytes, DISK_AT_POSITION);
    return error == 0 ? SHOAL_OK : err_errno(why, error, "cannot write the snapshot");
}

static enum shoal_err sink_write(void *arg, struct slice bytes, struct errbuf *why)
{
    struct upload *u = arg;
    return multipart_feed(&u->form, bytes, why);
}

static void sink_close(void *arg)
{
    struct upload *u = arg;
    multipart_release(&u->form);
    if (u->fd >= 0) {
        close(u->fd);
    }
    if (!u->taken) {
        (void)unlink(u->path);
    }
}

SCOPE_POINTER(struct upload, sink_close);

static uint64_t announced(const struct http_request *req)
{
    struct slice length;
    char text[32] = "";
    if (!http_request_field(req, "Content-Length", &length) || length.len >= sizeof(text)) {
        return 0;
    }
    memcpy(text, length.data, length.len);
    return strtoull(text, NULL, 10);
}

enum shoal_err rest_upload_begin(struct snapshots *s, struct http_request *req, struct errbuf *why)
{
    struct slice type = { 0 };
    assert(req->sink == NULL);
    SCOPED(sink_close) struct upload *u = arena_array(req->arena, 1, sizeof(*u));
    TRY_ALLOC(u);
    *u = (struct upload){ .fd = -1,
                          .sink = { .write = sink_write, .close = sink_close, .arg = u } };
    (void)http_request_field(req, "Content-Type", &type);
    TRY(snapshots_upload_path(s, u->path, why));
    TRY(check_room(u, announced(req), why));
    TRY(multipart_init(&u->form, type, REST_UPLOAD_FIELD, take_file, u, why));
    u->fd = open(u->path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, DISK_FILE_MODE);
    if (u->fd < 0) {
        return err_errno(why, errno, "cannot create a file for the snapshot");
    }
    req->sink = &TAKE(u)->sink;
    return SHOAL_OK;
}

enum shoal_err rest_upload_take(const struct http_request *req, char path[DISK_PATH_MAX],
                                struct errbuf *why)
{
    if (req->sink == NULL) {
        return err_set(why, SHOAL_EUNSUPPORTED, "files are uploaded by HTTP");
    }
    struct upload *u = req->sink->arg;
    const enum shoal_err rc = multipart_end(&u->form, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    u->taken = true;
    memcpy(path, u->path, sizeof(u->path));
    return SHOAL_OK;
}
