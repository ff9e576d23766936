#include "models/workers/model_transfer.h"

#include "base/digest.h"
#include "base/log.h"
#include "base/mem.h"
#include "models/served_model.h"
#include "slm/hub/signature.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#define PIECE_TIMEOUT_MS 20000
#define MB UINT64_C(1000000)

/* --- the source ------------------------------------------------------------------------------- */

/* Reads as many of `len` bytes as the file has at the offset, and appends them. */
static enum shoal_err read_at(int fd, uint64_t offset, size_t len, struct buf *out,
                              struct errbuf *why)
{
    TRY(buf_reserve(out, len));
    const ssize_t n = pread(fd, out->data + out->len, len, (off_t)offset);
    if (n < 0) {
        return err_errno(why, errno, "reading a model's file");
    }
    out->len += (size_t)n;
    return SHOAL_OK;
}

/* A request for an offer has only the name. */
struct piece_request {
    struct slice name, sha256;
    uint64_t offset;
};

struct model_offer {
    struct listed_model model;
    uint64_t bytes;
};

static enum shoal_err find_file(const struct model_source *source, struct slice name,
                                struct listed_model *out, struct errbuf *why)
{
    if (!source->find(source->arg, name, out)) {
        return err_set(why, SHOAL_ENOTFOUND, "it does not have the model");
    }
    return out->sha256[0] != '\0'
               ? SHOAL_OK
               : err_set(why, SHOAL_EUNSUPPORTED,
                         "its file has no SHA-256 to check a copy by: `shoal model pull FILE` "
                         "there gives it one");
}

static enum shoal_err answer_offer(void *source, struct rpc_call *call, struct errbuf *why)
{
    const struct disk *disk = disk_shared();
    const struct piece_request *request = call->request;
    struct model_offer *out = call->reply;
    TRY(find_file(source, request->name, &out->model, why));
    return disk->size(disk->arg, out->model.path, &out->bytes, why);
}

static enum shoal_err answer_piece(void *source, struct rpc_call *call, struct errbuf *why)
{
    const struct piece_request *request = call->request;
    SCOPED(buf_release) struct buf piece = buf_make(WIRE_PIECE_MAX);
    struct listed_model file;
    TRY(find_file(source, request->name, &file, why));
    if (!slice_is(request->sha256, file.sha256)) {
        return err_set(why, SHOAL_ENOTFOUND, "it has another version of the model now");
    }
    const int fd = open(file.path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return err_errno(why, errno, "%s", file.path);
    }
    const enum shoal_err rc = read_at(fd, request->offset, MODEL_TRANSFER_PIECE, &piece, why);
    (void)close(fd);
    TRY(rc);
    return rpc_keep_text(call, &piece);
}

static const struct json_key request_keys[] = {
    { JSON_FIELD("name", struct piece_request, name) },
    { JSON_FIELD("sha256", struct piece_request, sha256) },
    { JSON_FIELD("offset", struct piece_request, offset), .required = true, .max = INT64_MAX },
};
static const struct json_type piece_type = { JSON_OBJECT_TYPE(struct piece_request, request_keys) };
static const struct json_type name_type = { sizeof(struct piece_request), request_keys,
                                            .keys_len = 1 };

static const struct json_key offer_keys[] = {
    { JSON_FIELD("name", struct model_offer, model.name) },
    { JSON_FIELD_AS("kind", struct model_offer, model.kind, served_kind_type), .required = true },
    { JSON_FIELD("sha256", struct model_offer, model.sha256) },
    { JSON_FIELD("bytes", struct model_offer, bytes), .required = true },
    { JSON_FIELD("dims", struct model_offer, model.dim) },
    { JSON_FIELD("context", struct model_offer, model.context) },
    { JSON_FIELD("source", struct model_offer, model.source) },
    { JSON_FIELD("signature", struct model_offer, model.signature) },
};
static const struct json_type offer_type = { JSON_OBJECT_TYPE(struct model_offer, offer_keys) };

const struct rpc model_offer_rpc = { "model.offer", &name_type, &offer_type, answer_offer,
                                     .has_bytes = true };
const struct rpc model_piece_rpc = { "model.piece", &piece_type, &rpc_verbatim_type, answer_piece,
                                     .has_bytes = true };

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

static enum shoal_err take_offer(struct model_fetch *t, struct errbuf *why)
{
    const struct piece_request request = { .name = slice_from_str(t->config->name) };
    struct model_offer offer = { .bytes = 0 };
    TRY(worker_link_ask(t->link, (struct rpc_call){ &model_offer_rpc, &request, .reply = &offer },
                        why));
    t->model = offer.model;
    t->bytes = offer.bytes;
    if (!slice_is(request.name, t->model.name) || !digest_is_hex(t->model.sha256)) {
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
        TRY(tell_progress(t, "resuming", why));
        TRY(read_at(t->fd, t->done, MODEL_TRANSFER_PIECE, &t->piece, why));
        digest_update(&t->digest, t->piece.data, t->piece.len);
        t->done += t->piece.len;
    } while (t->piece.len > 0);
    TRY(disk->space(disk->arg, t->folder, &space, why));
    if (t->done < t->bytes && t->bytes - t->done > space.free_bytes) {
        return err_set(why, SHOAL_EFULL, "%" PRIu64 " MB are needed, and %s has %" PRIu64 " free",
                       (t->bytes - t->done) / MB, t->config->dir, space.free_bytes / MB);
    }
    return SHOAL_OK;
}

static enum shoal_err get_piece(struct model_fetch *t, struct errbuf *why)
{
    const struct piece_request request = { slice_from_str(t->model.name),
                                           slice_from_str(t->model.sha256), t->done };
    const struct rpc_call call = { .rpc = &model_piece_rpc, .request = &request };
    buf_reset(&t->piece);
    TRY(worker_link_call(t->link, call, PIECE_TIMEOUT_MS, &t->piece, why));
    return t->piece.len == 0 || t->piece.len > t->bytes - t->done
               ? err_set(why, SHOAL_EPROTO, "its file is not as long as it has said")
               : SHOAL_OK;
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
    SCOPED(worker_link_close) struct worker_link *link = NULL;
    bool was_begun = false;
    TRY(worker_link_open(t->config->peers, t->source, "", &link, why));
    t->link = link;
    TRY(take_offer(t, why));
    TRY(disk_join(t->partial, sizeof(t->partial), t->folder, t->model.sha256));
    const enum shoal_err rc = copy_file(t, &was_begun, why);
    /* The wrong bytes may not have been this source's. */
    return rc == SHOAL_ECORRUPT && was_begun ? copy_file(t, &was_begun, why) : rc;
}

/* --- fetching --------------------------------------------------------------------------------- */

/* Tries every source once. */
static enum shoal_err try_sources(struct model_fetch *t, struct errbuf *why)
{
    TRY(worker_peers_list(t->config->peers, t->config->name, &t->sources, why));
    enum shoal_err rc = err_set(why, SHOAL_ENOTFOUND, "no other worker has it");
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
    TRY(disk->sync_file(disk->arg, t->partial, why));
    TRY(disk->rename(disk->arg, t->partial, t->model.path, why));
    const enum shoal_err rc = store_add(dir, &t->model, why); /* It syncs the directory. */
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
    SCOPED(mem_free) struct models *list = mem_calloc(1, sizeof(*list));
    const bool is_read = list != NULL && store_read(config->dir, list, NULL) == SHOAL_OK;
    for (size_t i = 0; is_read && i < list->len; i++) {
        *out = list->files[i];
        if (strcmp(out->name, config->name) == 0 && out->path[0] != '\0') {
            return true;
        }
    }
    return false;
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
    TRY(disk->make_dir(disk->arg, c->dir, why));
    return store_lock_folder(t->folder, fd, why);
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
    SCOPED(mem_free) struct model_fetch *t = mem_calloc(1, sizeof(*t));
    TRY_ALLOC(t);
    int lock = -1;
    t->config = config;
    buf_init(&t->piece, WIRE_PIECE_MAX);
    TRY(lock_folder(t, &lock, why));
    const enum shoal_err rc = fetch_locked(t, why);
    (void)close(lock);
    buf_release(&t->piece);
    TRY(rc);
    *out = t->model;
    return SHOAL_OK;
}
