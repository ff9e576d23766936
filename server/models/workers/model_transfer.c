#include "server/models/workers/model_transfer.h"

#include "base/digest.h"
#include "base/json/json_members.h"
#include "base/log.h"
#include "base/mem.h"
#include "slm/hub/signature.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#define OP_OFFER MODEL_TRANSFER_OPS "offer"
#define OP_PIECE MODEL_TRANSFER_OPS "piece"
#define PIECE_TIMEOUT_MS 20000
#define ARGUMENT_MAX 4096
#define MB UINT64_C(1000000)

/* --- the source ------------------------------------------------------------------------------- */

static enum shoal_err put_offer(const struct listed_model *file, struct buf *out,
                                struct errbuf *why)
{
    const struct disk *disk = disk_shared();
    uint64_t bytes = 0;
    const enum shoal_err rc = disk->size(disk->arg, file->path, &bytes, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct json_writer w;
    json_writer_init(&w, out);
    json_begin_object(&w);
    json_member_str(&w, "name", file->name);
    json_member_str(&w, "kind", model_kind_word(file->kind));
    json_member_str(&w, "sha256", file->sha256);
    json_member_u64(&w, "bytes", bytes);
    json_member_u64(&w, "dims", file->dim);
    json_member_u64(&w, "context", file->context);
    json_member_str(&w, "source", file->source);
    json_member_str(&w, "signature", file->signature);
    json_end_object(&w);
    return out->failed;
}

/* Reads as many of `len` bytes as the file has at the offset, and appends them. */
static enum shoal_err read_at(int fd, uint64_t offset, size_t len, struct buf *out,
                              struct errbuf *why)
{
    const enum shoal_err rc = buf_reserve(out, len);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const ssize_t n = pread(fd, out->data + out->len, len, (off_t)offset);
    if (n < 0) {
        return err_errno(why, errno, "reading a model's file");
    }
    out->len += (size_t)n;
    return SHOAL_OK;
}

static enum shoal_err put_piece(const struct listed_model *file, struct json_value arg,
                                struct buf *out, struct errbuf *why)
{
    uint64_t offset = 0;
    if (!json_get_u64(arg, "offset", &offset) || offset > INT64_MAX) {
        return err_set(why, SHOAL_EPROTO, OP_PIECE ": the offset is malformed");
    }
    if (!json_has_string(arg, "sha256", file->sha256)) {
        return err_set(why, SHOAL_ENOTFOUND, "it has another version of the model now");
    }
    const int fd = open(file->path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return err_errno(why, errno, "%s", file->path);
    }
    const enum shoal_err rc = read_at(fd, offset, MODEL_TRANSFER_PIECE, out, why);
    (void)close(fd);
    return rc;
}

enum shoal_err model_transfer_answer(const struct listed_model *file, struct slice op,
                                     struct json_value arg, struct buf *out, struct errbuf *why)
{
    if (!slice_is(op, OP_OFFER) && !slice_is(op, OP_PIECE)) {
        return err_set(why, SHOAL_EPROTO, "unknown call \"%.*s\"", (int)op.len, op.data);
    }
    if (file == NULL) {
        return err_set(why, SHOAL_ENOTFOUND, "it does not have the model");
    }
    if (file->sha256[0] == '\0') {
        return err_set(why, SHOAL_EUNSUPPORTED,
                       "its file has no SHA-256 to check a copy by: `shoal model pull FILE` there "
                       "gives it one");
    }
    return slice_is(op, OP_OFFER) ? put_offer(file, out, why) : put_piece(file, arg, out, why);
}

/* --- fetching from one source ----------------------------------------------------------------- */

struct model_fetch {
    const struct model_transfer_config *config;
    char folder[DISK_PATH_MAX]; /* of the partial files */
    struct worker_list sources;
    struct buf piece;
    uint64_t furthest;   /* the most bytes that a partial file had when its source failed */
    bool is_local_error; /* The last error is this machine's, so no other source would help. */

    /* These belong to the source that is being tried. */
    const struct worker_address *source;
    struct worker_link *link;
    struct listed_model model;
    uint64_t bytes;
    char partial[DISK_PATH_MAX];
    int fd;
    uint64_t done; /* bytes in the partial file */
    struct digest digest;
};

static bool parse_offer(struct json_value v, struct model_fetch *t)
{
    struct listed_model *m = &t->model;
    *m = (struct listed_model){ .dim = json_u32_or(v, "dims", 0),
                                .context = json_u32_or(v, "context", 0) };
    (void)json_copy_string(v, "source", m->source, sizeof(m->source));
    (void)json_copy_string(v, "signature", m->signature, sizeof(m->signature));
    return json_copy_string(v, "name", m->name, sizeof(m->name)) &&
           strcmp(m->name, t->config->name) == 0 &&
           model_kind_of(json_string_or(v, "kind", ""), &m->kind) &&
           json_copy_string(v, "sha256", m->sha256, sizeof(m->sha256)) &&
           digest_is_hex(m->sha256) && json_get_u64(v, "bytes", &t->bytes);
}

static enum shoal_err take_offer(struct model_fetch *t, struct errbuf *why)
{
    struct buf text;
    struct json_writer w;
    struct json_doc *offer = NULL;
    buf_init(&text, ARGUMENT_MAX);
    json_writer_init(&w, &text);
    json_begin_object(&w);
    json_member_str(&w, "name", t->config->name);
    const enum shoal_err rc = worker_link_ask(t->link, OP_OFFER, &w, &offer, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const bool is_understood = parse_offer(json_root(offer), t);
    json_free(offer);
    if (!is_understood) {
        return err_set(why, SHOAL_EPROTO, "its offer is malformed");
    }
    if (t->config->source != NULL && strcasecmp(t->config->source, t->model.source) != 0) {
        return err_set(why, SHOAL_ENOTFOUND, "its model of this name has another source");
    }
    return signature_check(t->config->keys, &t->model, why);
}

static enum shoal_err tell_progress(struct model_fetch *t, const char *doing, struct errbuf *why)
{
    const struct model_transfer_config *c = t->config;
    char step[WORKER_PEER_NAME_MAX + 32];
    (void)snprintf(step, sizeof(step), "%s from %s", doing, t->source->name);
    return c->progress == NULL || c->progress(c->arg, step, t->done, t->bytes)
               ? SHOAL_OK
               : err_set(why, SHOAL_ECANCELED, "given up");
}

/* Opens the partial file, and hashes what earlier attempts have left in it. */
static enum shoal_err resume(struct model_fetch *t, struct errbuf *why)
{
    const struct disk *disk = disk_shared();
    struct disk_space space;
    t->done = 0;
    digest_init(&t->digest);
    t->fd = open(t->partial, O_RDWR | O_CREAT | O_CLOEXEC, 0666);
    if (t->fd < 0) {
        return err_errno(why, errno, "%s", t->partial);
    }
    do {
        buf_reset(&t->piece);
        enum shoal_err rc = tell_progress(t, "resuming", why);
        if (rc == SHOAL_OK) {
            rc = read_at(t->fd, t->done, MODEL_TRANSFER_PIECE, &t->piece, why);
        }
        if (rc != SHOAL_OK) {
            return rc;
        }
        digest_update(&t->digest, t->piece.data, t->piece.len);
        t->done += t->piece.len;
    } while (t->piece.len > 0);
    const enum shoal_err rc = disk->space(disk->arg, t->folder, &space, why);
    if (rc == SHOAL_OK && t->done < t->bytes && t->bytes - t->done > space.free_bytes) {
        return err_set(why, SHOAL_EFULL, "%" PRIu64 " MB are needed, and %s has %" PRIu64 " free",
                       (t->bytes - t->done) / MB, t->config->dir, space.free_bytes / MB);
    }
    return rc;
}

static enum shoal_err get_piece(struct model_fetch *t, struct errbuf *why)
{
    struct buf text;
    struct json_writer w;
    buf_init(&text, ARGUMENT_MAX);
    json_writer_init(&w, &text);
    json_begin_object(&w);
    json_member_str(&w, "name", t->model.name);
    json_member_str(&w, "sha256", t->model.sha256);
    json_member_u64(&w, "offset", t->done);
    json_end_object(&w);
    const struct wire_worker_call call = { .op = SLICE_LIT(OP_PIECE), .json = buf_slice(&text) };
    buf_reset(&t->piece);
    const enum shoal_err rc = text.failed != SHOAL_OK
                                  ? text.failed
                                  : worker_link_call(t->link, call, PIECE_TIMEOUT_MS, &t->piece,
                                                     why);
    buf_release(&text);
    if (rc == SHOAL_OK && (t->piece.len == 0 || t->piece.len > t->bytes - t->done)) {
        return err_set(why, SHOAL_EPROTO, "its file is not as long as it has said");
    }
    return rc;
}

static enum shoal_err write_piece(struct model_fetch *t, struct errbuf *why)
{
    for (size_t at = 0; at < t->piece.len;) {
        const ssize_t n = pwrite(t->fd, t->piece.data + at, t->piece.len - at,
                                 (off_t)(t->done + at));
        if (n < 0) {
            return err_errno(why, errno, "%s", t->partial);
        }
        at += (size_t)n;
    }
    digest_update(&t->digest, t->piece.data, t->piece.len);
    t->done += t->piece.len;
    return tell_progress(t, "copying", why);
}

/* Completes the partial file and checks it. *was_begun says whether it had bytes before. */
static enum shoal_err copy_file(struct model_fetch *t, bool *was_begun, struct errbuf *why)
{
    char found[DIGEST_HEX_LEN + 1];
    enum shoal_err rc = resume(t, why);
    *was_begun = t->done > 0;
    t->is_local_error = rc != SHOAL_OK;
    while (rc == SHOAL_OK && t->done < t->bytes) {
        rc = get_piece(t, why);
        if (rc != SHOAL_OK) {
            t->furthest = t->done > t->furthest ? t->done : t->furthest;
            break;
        }
        rc = write_piece(t, why);
        t->is_local_error = rc != SHOAL_OK;
    }
    digest_end(&t->digest, found);
    if (rc == SHOAL_OK && strcasecmp(found, t->model.sha256) != 0) {
        rc = err_set(why, SHOAL_ECORRUPT, "the copy's SHA-256 is %s, expected %s", found,
                     t->model.sha256);
    }
    if (t->fd >= 0) {
        (void)close(t->fd); /* The file is synced before it is listed. */
    }
    if (rc == SHOAL_ECORRUPT || rc == SHOAL_EFULL) {
        (void)unlink(t->partial); /* Others on a full disk need the room more. */
    }
    return rc;
}

static enum shoal_err try_source(struct model_fetch *t, struct errbuf *why)
{
    bool was_begun = false;
    enum shoal_err rc = worker_link_open(t->config->peers, t->source, "", &t->link, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = take_offer(t, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = disk_join(t->partial, sizeof(t->partial), t->folder, t->model.sha256);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = copy_file(t, &was_begun, why);
    if (rc == SHOAL_ECORRUPT && was_begun) {
        rc = copy_file(t, &was_begun, why); /* The wrong bytes may not have been this source's. */
    }
done:
    worker_link_close(t->link);
    return rc;
}

/* --- fetching --------------------------------------------------------------------------------- */

/* Tries every source once. */
static enum shoal_err try_sources(struct model_fetch *t, struct errbuf *why)
{
    enum shoal_err rc = worker_peers_list(t->config->peers, t->config->name, &t->sources, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = err_set(why, SHOAL_ENOTFOUND, "no other worker has it");
    for (size_t i = 0; i < t->sources.len; i++) {
        struct errbuf failure = { 0 };
        t->source = &t->sources.workers[i];
        rc = try_source(t, &failure);
        if (rc == SHOAL_OK) {
            return SHOAL_OK;
        }
        if (t->is_local_error || rc == SHOAL_ECANCELED) {
            return err_set(why, rc, "%s", err_why(&failure, rc));
        }
        log_warn("a model cannot be copied from a worker", LOG_STR("model", t->config->name),
                 LOG_STR("worker", t->source->name), LOG_ERR(rc, &failure));
        (void)err_set(why, rc, "worker %s: %s", t->source->name, err_why(&failure, rc));
    }
    return rc;
}

static enum shoal_err install(struct model_fetch *t, struct errbuf *why)
{
    const struct disk *disk = disk_shared();
    const char *dir = t->config->dir;
    /* The folder's longer name has fitted. */
    memcpy(t->model.path, t->folder, (size_t)(strrchr(t->folder, '.') - t->folder));
    enum shoal_err rc = disk->sync_file(disk->arg, t->partial, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = disk->rename(disk->arg, t->partial, t->model.path, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = store_add(dir, &t->model, why); /* It syncs the directory. */
    if (rc != SHOAL_OK) {
        (void)disk->rename(disk->arg, t->model.path, t->partial, NULL); /* for the next attempt */
        return rc;
    }
    log_info("model copied", LOG_STR("model", t->model.name), LOG_STR("from", t->source->name),
             LOG_U64("bytes", t->bytes));
    return SHOAL_OK;
}

static bool is_listed(const struct model_transfer_config *config, struct listed_model *out)
{
    bool is_found = false;
    struct models *list = mem_calloc(1, sizeof(*list));
    if (list != NULL && store_read(config->dir, list, NULL) == SHOAL_OK) {
        for (size_t i = 0; i < list->len && !is_found; i++) {
            *out = list->files[i];
            is_found = strcmp(out->name, config->name) == 0 && out->path[0] != '\0';
        }
    }
    mem_free(list);
    return is_found;
}

/* The lock is given back when *fd is closed, also by the death of the process. */
static enum shoal_err lock_folder(struct model_fetch *t, int *fd, struct errbuf *why)
{
    const struct disk *disk = disk_shared();
    const struct model_transfer_config *c = t->config;
    const int len = snprintf(t->folder, sizeof(t->folder), "%s/%s.gguf.peer", c->dir, c->name);
    if (strchr(c->name, '/') != NULL || len < 0 || (size_t)len >= sizeof(t->folder)) {
        return err_set(why, SHOAL_EINVAL, "no file can have this name");
    }
    const enum shoal_err rc = disk->make_dir(disk->arg, c->dir, why);
    return rc == SHOAL_OK ? store_lock_folder(t->folder, fd, why) : rc;
}

static enum shoal_err fetch_locked(struct model_fetch *t, struct errbuf *why)
{
    const struct disk *disk = disk_shared();
    enum shoal_err rc = SHOAL_OK;
    if (!is_listed(t->config, &t->model)) {
        /* A link that has broken may be back, so it goes on for as long as it gets further. */
        uint64_t before = 0;
        do {
            before = t->furthest;
            rc = try_sources(t, why);
        } while (rc != SHOAL_OK && rc != SHOAL_ECANCELED && !t->is_local_error &&
                 t->furthest > before);
        rc = rc == SHOAL_OK ? install(t, why) : rc;
    }
    if (rc == SHOAL_OK) {
        (void)disk->remove_tree(disk->arg, t->folder, NULL); /* Other versions may lie there. */
    } else {
        (void)rmdir(t->folder); /* It stays if there is something to resume. */
    }
    return rc;
}

enum shoal_err model_transfer_fetch(const struct model_transfer_config *config,
                                    struct listed_model *out, struct errbuf *why)
{
    struct model_fetch *t = mem_calloc(1, sizeof(*t));
    if (t == NULL) {
        return SHOAL_ENOMEM;
    }
    int lock = -1;
    t->config = config;
    buf_init(&t->piece, WIRE_PIECE_MAX);
    enum shoal_err rc = lock_folder(t, &lock, why);
    if (rc == SHOAL_OK) {
        rc = fetch_locked(t, why);
    }
    if (rc == SHOAL_OK) {
        *out = t->model;
    }
    if (lock >= 0) {
        (void)close(lock);
    }
    buf_release(&t->piece);
    mem_free(t);
    return rc;
}
