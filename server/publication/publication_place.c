#include "server/publication/publication_place.h"

#include "base/mem.h"
#include "base/range_http.h"
#include "base/scan.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define BUCKET_SCHEME "s3://"
#define FILE_SCHEME "file://"

/* --- addresses -------------------------------------------------------------------------------- */

struct place_address {
    enum { ADDRESS_DIRECTORY, ADDRESS_BUCKET, ADDRESS_WEB } kind;
    struct slice text;
    struct slice options; /* from the first comma on */
};

/* A web server would also take "%2e" for a dot, and "%2f" for a slash. */
static bool leads_only_down(const struct place_address *a)
{
    for (struct slice rest = a->text; rest.len > 0;) {
        const struct slice part = line_take(&rest, '/');
        if (slice_is(part, ".") || slice_is(part, "..")) {
            return false;
        }
    }
    return a->kind != ADDRESS_WEB ||
           !(slice_contains(a->text, "%2e") || slice_contains(a->text, "%2E") ||
             slice_contains(a->text, "%2f") || slice_contains(a->text, "%2F"));
}

static bool has_control(struct slice text)
{
    for (size_t i = 0; i < text.len; i++) {
        if ((unsigned char)text.data[i] < ' ') {
            return true;
        }
    }
    return false;
}

/* An address is kept in the catalog and quoted in errors, so it must have no secret. */
static bool has_secret(struct slice url)
{
    struct slice rest = line_from(url, line_begins(url, "https://") ? 8 : 7);
    return slice_contains(url, "?") || slice_contains(url, "#") ||
           slice_contains(line_take(&rest, '/'), "@");
}

static enum shoal_err read_address(struct slice given, struct place_address *out,
                                   struct errbuf *why)
{
    const bool is_web = line_begins(given, "http://") || line_begins(given, "https://");
    *out = (struct place_address){ .kind = is_web ? ADDRESS_WEB : ADDRESS_DIRECTORY,
                                   .text = given };
    if (line_begins(given, BUCKET_SCHEME)) {
        struct slice rest = given;
        out->kind = ADDRESS_BUCKET;
        out->text = line_take(&rest, ',');
        out->options = line_from(given, out->text.len);
    } else if (line_begins(given, FILE_SCHEME)) {
        out->text = line_from(given, strlen(FILE_SCHEME));
    }
    while (out->text.len > 1 && out->text.data[out->text.len - 1] == '/') {
        out->text.len--;
    }
    if (given.len > PUBLICATION_ADDRESS_MAX) {
        return err_set(why, SHOAL_EINVAL, "an address has up to %u bytes", PUBLICATION_ADDRESS_MAX);
    }
    const bool is_whole = out->kind == ADDRESS_DIRECTORY ? line_begins(out->text, "/")
                                                         : slice_contains(out->text, "://");
    return is_whole && !has_control(given) && leads_only_down(out) && !(is_web && has_secret(given))
               ? SHOAL_OK
               : err_set(why, SHOAL_EINVAL,
                         "the address of a publication is /DIR, s3://BUCKET/PREFIX or "
                         "https://HOST/PATH, without \"..\", a query or a password");
}

static bool contains(struct slice root, struct slice address)
{
    return address.len >= root.len && memcmp(root.data, address.data, root.len) == 0 &&
           (address.len == root.len || address.data[root.len] == '/' || slice_is(root, "/"));
}

/* Gives the address the options of its nearest root. */
static enum shoal_err admit(const char *roots, const struct place_order *order,
                            struct place_address *address, struct errbuf *why)
{
    struct place_address nearest = { .text.len = 0 };
    struct place_address root;
    for (struct text_lines l = lines_of(slice_from_str(roots)); lines_next(&l);) {
        if (slice_is(l.line, PUBLICATION_ANYWHERE)) {
            return SHOAL_OK;
        }
        if (read_address(l.line, &root, NULL) == SHOAL_OK && contains(root.text, address->text) &&
            root.text.len > nearest.text.len) {
            nearest = root;
        }
    }
    if (nearest.text.len == 0) {
        return err_set(why, SHOAL_EDENIED,
                       "the address is outside this server's --publication-roots");
    }
    if (address->options.len > 0 || order->environment_len > 0) {
        return err_set(why, SHOAL_EDENIED,
                       "a bucket's options and credentials are the server's: give the options to "
                       "--publication-roots");
    }
    address->options = nearest.options;
    return SHOAL_OK;
}

enum shoal_err publication_roots_check(const char *roots, struct errbuf *why)
{
    struct place_address root;
    for (struct text_lines l = lines_of(slice_from_str(roots)); lines_next(&l);) {
        if (l.line.len > 0 && !slice_is(l.line, PUBLICATION_ANYWHERE)) {
            TRY_PREFIX(read_address(l.line, &root, why), why, "--publication-roots");
        }
    }
    return SHOAL_OK;
}

/* --- opening ---------------------------------------------------------------------------------- */

static enum shoal_err open_bucket(struct publication_place *p,
                                  const struct publication_access *access,
                                  const struct place_order *order, struct slice options,
                                  struct errbuf *why)
{
    char place[(2 * PUBLICATION_ADDRESS_MAX) + 1];
    const struct backup_store_config config = { .disk = disk_real(),
                                                .clock = access->clock,
                                                .rand = access->rand,
                                                .cancel = access->cancel,
                                                .deadline_ns = &p->deadline_ns,
                                                .subject = "the bucket",
                                                .variables = order->environment,
                                                .variables_len = order->environment_len };
    const size_t len = slice_put(place, sizeof(place), 0,
                                 slice_from_str(p->address + strlen(BUCKET_SCHEME)));
    (void)slice_put(place, sizeof(place), len, options);
    TRY(backup_store_s3(place, &config, &p->bucket, why));
    p->ranges = p->bucket->ranges;
    return SHOAL_OK;
}

static enum shoal_err refuse_rival(const struct publication_place *p, struct errbuf *why)
{
    return err_set(why, SHOAL_ECONFLICT, "another publish is writing to %s; repeat this one later",
                   p->address);
}

/* A web server of another user is to read the files, so the umask decides who may. */
static enum shoal_err lock_directory(struct publication_place *p, bool only_removes,
                                     struct errbuf *why)
{
    const struct disk *disk = disk_shared();
    char objects[DISK_PATH_MAX];
    TRY(disk_join(objects, sizeof(objects), p->address, PUBLICATION_OBJECTS));
    if (only_removes && access(p->address, F_OK) != 0 && errno == ENOENT) {
        return SHOAL_OK;
    }
    TRY(only_removes ? SHOAL_OK : disk->make_dir(disk->arg, objects, why));
    p->lock_fd = open(p->address, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (p->lock_fd >= 0 && flock(p->lock_fd, LOCK_EX | LOCK_NB) == 0) {
        return SHOAL_OK;
    }
    return errno == EWOULDBLOCK ? refuse_rival(p, why) : err_errno(why, errno, "%s", p->address);
}

enum shoal_err publication_place_open(const struct publication_access *access,
                                      const struct place_order *order,
                                      struct publication_place **out, struct errbuf *why)
{
    struct place_address address;
    *out = NULL;
    TRY(read_address(order->address, &address, why));
    if (order->writes && address.kind == ADDRESS_WEB) {
        return err_set(why, SHOAL_EINVAL,
                       "a web server cannot be written to: give its directory, or a bucket");
    }
    TRY(admit(access->roots, order, &address, why));
    SCOPED(publication_place_free) struct publication_place *p = mem_calloc(1, sizeof(*p));
    TRY_ALLOC(p);
    p->lock_fd = -1;
    atomic_init(&p->deadline_ns, UINT64_MAX);
    (void)slice_put(p->address, sizeof(p->address), 0, address.text);
    if (address.kind == ADDRESS_BUCKET) {
        TRY(open_bucket(p, access, order, address.options, why));
    } else if (address.kind == ADDRESS_WEB) {
        const struct range_http_config web = { .url = p->address, .cancel = access->cancel };
        TRY(range_source_http_with(&web, &p->ranges, why));
    } else {
        TRY(range_source_directory(p->address, &p->ranges));
        TRY(order->writes ? lock_directory(p, order->only_removes, why) : SHOAL_OK);
    }
    *out = TAKE(p);
    return SHOAL_OK;
}

void publication_place_free(struct publication_place *p)
{
    if (p == NULL) {
        return;
    }
    if (p->bucket != NULL) {
        p->bucket->ops->free(p->bucket);
    } else {
        range_source_free(p->ranges);
    }
    if (p->lock_fd >= 0) {
        (void)close(p->lock_fd);
    }
    mem_free(p);
}

/* --- objects ---------------------------------------------------------------------------------- */

enum shoal_err publication_place_get(struct publication_place *p, const char *name, struct buf *out,
                                     struct place_version *version, struct errbuf *why)
{
    struct range_get get = { .name = name, .bytes = *out };
    const enum shoal_err rc = range_source_read(p->ranges, &get, 1, why);
    *out = get.bytes;
    *version = (struct place_version){ .etag = "" };
    if (rc == SHOAL_ENOTFOUND) {
        err_clear(why);
        buf_reset(out);
        return SHOAL_OK;
    }
    TRY(rc);
    memcpy(version->etag, get.etag, sizeof(version->etag));
    return get.etag[0] != '\0'
               ? SHOAL_OK
               : err_set(why, SHOAL_EUNSUPPORTED,
                         "%s gives no ETag, so publishers could not keep apart", p->address);
}

enum shoal_err publication_place_put(struct publication_place *p, const char *name,
                                     struct slice bytes, struct errbuf *why)
{
    const struct disk *disk = disk_shared();
    char path[DISK_PATH_MAX];
    if (p->bucket != NULL) {
        return p->bucket->ops->put(p->bucket, name, bytes, why);
    }
    TRY(disk_join(path, sizeof(path), p->address, name));
    return disk->write_whole(disk->arg, path, bytes.data, bytes.len, why);
}

/* A directory's lock is the condition. What is read back decides, since a request that was repeated
 * is refused for its own first try, and some stores ignore conditions. */
enum shoal_err publication_place_replace(struct publication_place *p, const char *name,
                                         struct slice bytes, struct place_version *version,
                                         struct errbuf *why)
{
    SCOPED(buf_release) struct buf stored = buf_make(bytes.len + 1);
    const enum shoal_err put = p->bucket != NULL ? backup_store_s3_put_if(p->bucket, name, bytes,
                                                                          version->etag, why)
                                                 : publication_place_put(p, name, bytes, why);
    TRY(put == SHOAL_ECONFLICT ? SHOAL_OK : put);
    err_clear(why);
    const enum shoal_err got = publication_place_get(p, name, &stored, version, why);
    TRY(got == SHOAL_ETOOBIG ? SHOAL_OK : got);
    err_clear(why);
    return got == SHOAL_OK && slice_equal(buf_slice(&stored), bytes) ? SHOAL_OK
                                                                     : refuse_rival(p, why);
}

enum shoal_err publication_place_look(struct publication_place *p, const char *name,
                                      struct stored_object *out, struct errbuf *why)
{
    char path[DISK_PATH_MAX];
    struct stat file;
    if (p->bucket != NULL) {
        return p->bucket->ops->look(p->bucket, name, out, why);
    }
    TRY(disk_join(path, sizeof(path), p->address, name));
    if (stat(path, &file) != 0) {
        return errno == ENOENT ? SHOAL_ENOTFOUND : err_errno(why, errno, "%s", path);
    }
    *out = (struct stored_object){ .bytes = (uint64_t)file.st_size };
    return SHOAL_OK;
}

static enum shoal_err remove_file(const char *path, struct errbuf *why)
{
    return unlink(path) == 0 || errno == ENOENT ? SHOAL_OK
                                                : err_errno(why, errno, "cannot remove %s", path);
}

/* A publisher that was killed may have left the file that disk_shared writes aside. */
enum shoal_err publication_place_remove(struct publication_place *p, const char *name,
                                        struct errbuf *why)
{
    char path[DISK_PATH_MAX];
    char aside[DISK_PATH_MAX + sizeof(".tmp")];
    if (p->bucket != NULL) {
        return p->bucket->ops->remove(p->bucket, name, why);
    }
    TRY(disk_join(path, sizeof(path), p->address, name));
    (void)snprintf(aside, sizeof(aside), "%s.tmp", path);
    TRY(remove_file(aside, why));
    return remove_file(path, why);
}
