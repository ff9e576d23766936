#include "slm/hub/bundle.h"

#include "base/digest.h"
#include "base/mem.h"
#include "base/tar.h"
#include "slm/hub/fetch.h"
#include "slm/hub/trial.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <strings.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define PIECE_BYTES (64U << 10)
/* The directory in the store where files wait until all have passed. */
#define STAGE_NAME "installing"

static const uint8_t zeros[2 * TAR_BLOCK];

/* --- both ways -------------------------------------------------------------------------------- */

static enum shoal_err get(FILE *from, void *data, size_t len, struct errbuf *why)
{
    if (fread(data, 1, len, from) == len) {
        return SHOAL_OK;
    }
    return ferror(from) != 0 ? err_errno(why, errno, "reading")
                             : err_set(why, SHOAL_ECORRUPT, "the file ends too early");
}

static enum shoal_err put(FILE *to, const void *data, size_t len, struct errbuf *why)
{
    return fwrite(data, 1, len, to) == len ? SHOAL_OK : err_errno(why, errno, "writing");
}

/* Copies the model's bytes, and compares them with its sum. */
static enum shoal_err copy(const struct bundle_config *config, const struct listed_model *model,
                           uint64_t bytes, FILE *from, FILE *to, struct errbuf *why)
{
    char piece[PIECE_BYTES];
    char found[DIGEST_HEX_LEN + 1];
    struct digest digest;
    digest_init(&digest);
    for (uint64_t done = 0; done < bytes;) {
        const size_t len = bytes - done < sizeof(piece) ? (size_t)(bytes - done) : sizeof(piece);
        enum shoal_err rc = get(from, piece, len, why);
        rc = rc == SHOAL_OK ? put(to, piece, len, why) : rc;
        if (rc != SHOAL_OK) {
            digest_release(&digest);
            return rc;
        }
        digest_update(&digest, piece, len);
        done += len;
        if (config->progress != NULL) {
            config->progress(config->arg, model->name, done, bytes);
        }
    }
    digest_end(&digest, found);
    return strcasecmp(found, model->sha256) == 0
               ? SHOAL_OK
               : err_set(why, SHOAL_ECORRUPT,
                         "it was altered or is damaged: its SHA-256 is %s, and the list has %s",
                         found, model->sha256);
}

/* Closes a file that was written, and makes it durable if `rc` says that all went well. */
static enum shoal_err finish(FILE *file, enum shoal_err rc, struct errbuf *why)
{
    if (rc == SHOAL_OK && (fflush(file) != 0 || fsync(fileno(file)) != 0)) {
        rc = err_errno(why, errno, "writing");
    }
    (void)fclose(file); /* Nothing that counts is left in its buffer. */
    return rc;
}

/* --- writing ---------------------------------------------------------------------------------- */

static enum shoal_err put_header(FILE *to, const char *name, uint64_t bytes, struct errbuf *why)
{
    uint8_t header[TAR_BLOCK];
    tar_header(name, bytes, header);
    return put(to, header, sizeof(header), why);
}

/* The number keeps apart names that are cut to fit a header. */
static void print_member_name(const struct models *models, size_t i, char out[TAR_NAME_MAX])
{
    char name[MODEL_NAME_MAX + 1];
    memcpy(name, models->files[i].name, sizeof(name));
    for (char *slash = strchr(name, '/'); slash != NULL; slash = strchr(slash, '/')) {
        *slash = '_';
    }
    (void)snprintf(out, TAR_NAME_MAX, "%u-%.80s.gguf", (unsigned)i + 1, name);
}

static enum shoal_err put_list(FILE *to, const struct models *models, struct errbuf *why)
{
    struct buf text;
    struct models *members = mem_alloc(sizeof(*members));
    if (members == NULL) {
        return SHOAL_ENOMEM;
    }
    *members = *models;
    for (size_t i = 0; i < members->len; i++) {
        members->files[i].path[0] = '/';
        print_member_name(models, i, members->files[i].path + 1);
    }
    buf_init(&text, STORE_LIST_MAX);
    enum shoal_err rc = store_print(members, &text);
    rc = rc == SHOAL_OK ? put_header(to, STORE_LIST_NAME, text.len, why) : rc;
    rc = rc == SHOAL_OK ? put(to, text.data, text.len, why) : rc;
    rc = rc == SHOAL_OK ? put(to, zeros, tar_padding(text.len), why) : rc;
    buf_release(&text);
    mem_free(members);
    return rc;
}

static enum shoal_err put_model(const struct bundle_config *config, const struct models *models,
                                size_t i, FILE *to, struct errbuf *why)
{
    const struct disk *disk = disk_shared();
    const struct listed_model *model = &models->files[i];
    char name[TAR_NAME_MAX];
    uint64_t bytes = 0;
    enum shoal_err rc = disk->size(disk->arg, model->path, &bytes, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    FILE *from = fopen(model->path, "rbe");
    if (from == NULL) {
        return err_errno(why, errno, "%s", model->path);
    }
    print_member_name(models, i, name);
    rc = put_header(to, name, bytes, why);
    rc = rc == SHOAL_OK ? copy(config, model, bytes, from, to, why) : rc;
    rc = rc == SHOAL_OK ? put(to, zeros, tar_padding(bytes), why) : rc;
    (void)fclose(from);
    return rc == SHOAL_OK ? rc : err_prefix(why, rc, "%s", model->name);
}

/* A mistyped command must not cost a key or a document, so only a bundle is ever replaced. */
static bool is_other_file(const char *path)
{
    uint8_t header[TAR_BLOCK];
    char name[TAR_NAME_MAX];
    uint64_t bytes = 0;
    struct stat st;
    if (stat(path, &st) != 0 || (S_ISREG(st.st_mode) && st.st_size == 0)) {
        return false;
    }
    FILE *file = S_ISREG(st.st_mode) ? fopen(path, "rbe") : NULL;
    if (file == NULL) {
        return true;
    }
    const bool is_bundle = get(file, header, sizeof(header), NULL) == SHOAL_OK &&
                           tar_header_read(header, name, &bytes) &&
                           strcmp(name, STORE_LIST_NAME) == 0;
    (void)fclose(file);
    return !is_bundle;
}

enum shoal_err bundle_write(const struct bundle_config *config, const struct models *models,
                            struct errbuf *why)
{
    const struct disk *disk = disk_shared();
    char fresh[DISK_PATH_MAX];
    if (snprintf(fresh, sizeof(fresh), "%s.new", config->path) >= (int)sizeof(fresh)) {
        return err_set(why, SHOAL_ETOOBIG, "the bundle's path is too long");
    }
    if (is_other_file(config->path)) {
        return err_set(why, SHOAL_EEXISTS, "%s exists and is no bundle: name another file",
                       config->path);
    }
    FILE *to = fopen(fresh, "wbe");
    if (to == NULL) {
        return err_errno(why, errno, "%s", config->path);
    }
    enum shoal_err rc = put_list(to, models, why);
    for (size_t i = 0; i < models->len && rc == SHOAL_OK; i++) {
        rc = put_model(config, models, i, to, why);
    }
    rc = rc == SHOAL_OK ? put(to, zeros, sizeof(zeros), why) : rc;
    rc = finish(to, rc, why);
    rc = rc == SHOAL_OK ? disk->rename(disk->arg, fresh, config->path, why) : rc;
    if (rc != SHOAL_OK) {
        (void)disk->remove_file(disk->arg, fresh, NULL);
    }
    return rc;
}

/* --- installing ------------------------------------------------------------------------------- */

struct installation {
    const struct bundle_config *config;
    struct errbuf *why;
    FILE *from;
    char stage[DISK_PATH_MAX];
    struct models *bundled; /* Their paths are in the stage. */
    struct models present;  /* what the store has */
};

static enum shoal_err get_header(const struct installation *in, const char *wanted, uint64_t *bytes)
{
    uint8_t header[TAR_BLOCK];
    char name[TAR_NAME_MAX];
    const enum shoal_err rc = get(in->from, header, sizeof(header), in->why);
    if (rc != SHOAL_OK || (tar_header_read(header, name, bytes) && strcmp(name, wanted) == 0)) {
        return rc;
    }
    return err_set(in->why, SHOAL_ECORRUPT, "the header of its file is damaged");
}

static enum shoal_err skip_padding(const struct installation *in, uint64_t bytes)
{
    uint8_t padding[TAR_BLOCK];
    return get(in->from, padding, tar_padding(bytes), in->why);
}

static enum shoal_err get_list(const struct installation *in)
{
    uint64_t bytes = 0;
    enum shoal_err rc = get_header(in, STORE_LIST_NAME, &bytes);
    if (rc == SHOAL_ECORRUPT || (rc == SHOAL_OK && (bytes == 0 || bytes > STORE_LIST_MAX))) {
        return err_set(in->why, SHOAL_EINVAL, "it is no bundle as `shoal model bundle` makes them");
    }
    if (rc != SHOAL_OK) {
        return rc;
    }
    char *text = mem_alloc(bytes);
    if (text == NULL) {
        return SHOAL_ENOMEM;
    }
    rc = get(in->from, text, bytes, in->why);
    rc = rc == SHOAL_OK ? store_parse(slice_make(text, bytes), in->stage, in->bundled, in->why)
                        : rc;
    mem_free(text);
    return rc == SHOAL_OK ? skip_padding(in, bytes) : rc;
}

/* Checks what needs no file. The model's name becomes that of its file in the store. */
static enum shoal_err check_entry(const struct installation *in, const struct listed_model *model)
{
    char signer[SSH_FINGERPRINT_LEN + 1];
    if (model->path[0] == '\0' || model->name[0] == '\0' || strchr(model->name, '/') != NULL) {
        return err_set(in->why, SHOAL_EINVAL, "it has no file, or a name that no file can have");
    }
    const enum shoal_err rc = signature_signer(model, signer, in->why);
    return rc == SHOAL_OK ? signature_check(in->config->keys, model, in->why) : rc;
}

static enum shoal_err stage_file(const struct installation *in, const struct listed_model *model)
{
    uint64_t bytes = 0;
    TRY(get_header(in, strrchr(model->path, '/') + 1, &bytes));
    TRY(fetch_check_room(in->stage, bytes, in->why));
    FILE *to = fopen(model->path, "wbxe");
    if (to == NULL) {
        return err_errno(in->why, errno, "%s", model->path);
    }
    TRY(finish(to, copy(in->config, model, bytes, in->from, to, in->why), in->why));
    return skip_padding(in, bytes);
}

/* Collections know their embedder by its name, and a signed model cannot be given another. */
static enum shoal_err check_replacement(const struct installation *in,
                                        const struct listed_model *model)
{
    const struct listed_model *old = store_find(&in->present, MODEL_EMBEDDER,
                                                slice_from_str(model->name));
    if (old == NULL || old->path[0] == '\0' || strcasecmp(old->sha256, model->sha256) == 0) {
        return SHOAL_OK;
    }
    bool differ = true;
    if (model->kind == MODEL_EMBEDDER) {
        TRY(trial_embedders_differ(old, model->path, in->config->clock, &differ, in->why));
    }
    return differ ? err_set(in->why, SHOAL_EEXISTS,
                            "the embedder of this name here makes other vectors: remove it first, "
                            "if no collection uses it")
                  : SHOAL_OK;
}

static enum shoal_err stage_all(const struct installation *in)
{
    for (size_t i = 0; i < in->bundled->len; i++) {
        const enum shoal_err rc = check_entry(in, &in->bundled->files[i]);
        if (rc != SHOAL_OK) {
            return err_prefix(in->why, rc, "%s", in->bundled->files[i].name);
        }
    }
    for (size_t i = 0; i < in->bundled->len; i++) {
        struct listed_model *model = &in->bundled->files[i];
        enum shoal_err rc = stage_file(in, model);
        rc = rc == SHOAL_OK ? trial_of_model(model->path, in->config->clock, model, in->why) : rc;
        rc = rc == SHOAL_OK ? check_replacement(in, model) : rc;
        if (rc != SHOAL_OK) {
            return err_prefix(in->why, rc, "%s", model->name);
        }
    }
    /* What follows a list that was not wholly understood is a header, and not the end. */
    uint8_t end[sizeof(zeros)];
    const enum shoal_err rc = get(in->from, end, sizeof(end), in->why);
    return rc != SHOAL_OK || memcmp(end, zeros, sizeof(end)) == 0
               ? rc
               : err_set(in->why, SHOAL_EINVAL, "it has a file that is no model of a known kind");
}

/* The store takes all the models or none, so their number is checked first. */
static enum shoal_err read_present(struct installation *in)
{
    enum shoal_err rc = store_read(in->config->dir, &in->present, in->why);
    if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND) {
        return rc;
    }
    size_t len = in->present.len;
    for (size_t i = 0; i < in->bundled->len; i++) {
        len += store_find_name(&in->present, in->bundled->files[i].name) == NULL;
    }
    return len <= MODELS_MAX ? SHOAL_OK
                             : err_set(in->why, SHOAL_EFULL, "%s would have over %d models",
                                       in->config->dir, MODELS_MAX);
}

static enum shoal_err commit(const struct installation *in, struct listed_model *model)
{
    const struct disk *disk = disk_shared();
    char path[DISK_PATH_MAX];
    TRY(store_path(in->config->dir, model->name, ".gguf", path, in->why));
    TRY(disk->rename(disk->arg, model->path, path, in->why));
    memcpy(model->path, path, sizeof(path));
    return store_add(in->config->dir, model, in->why);
}

/* Empties the stage of what a killed installation has left. Closing *lock gives the stage up. */
static enum shoal_err take_stage(const struct installation *in, int *lock)
{
    const struct disk *disk = disk_shared();
    char path[DISK_PATH_MAX];
    TRY(disk_join(path, sizeof(path), in->config->dir, "." STAGE_NAME ".lock"));
    TRY(disk->make_dir(disk->arg, in->config->dir, in->why));
    *lock = open(path, O_RDONLY | O_CREAT | O_CLOEXEC, 0666);
    if (*lock < 0) {
        return err_errno(in->why, errno, "%s", path);
    }
    if (flock(*lock, LOCK_EX | LOCK_NB) != 0) {
        return errno == EWOULDBLOCK
                   ? err_set(in->why, SHOAL_EBUSY, "another process is installing a bundle")
                   : err_errno(in->why, errno, "%s", path);
    }
    TRY(disk->remove_tree(disk->arg, in->stage, in->why));
    return disk->make_dir(disk->arg, in->stage, in->why);
}

static enum shoal_err install(struct installation *in)
{
    const struct disk *disk = disk_shared();
    int lock = -1;
    enum shoal_err rc = get_list(in);
    rc = rc == SHOAL_OK ? take_stage(in, &lock) : rc;
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = read_present(in);
    rc = rc == SHOAL_OK ? stage_all(in) : rc;
    for (size_t i = 0; i < in->bundled->len && rc == SHOAL_OK; i++) {
        rc = commit(in, &in->bundled->files[i]);
    }
    (void)disk->remove_tree(disk->arg, in->stage, NULL);
done:
    if (lock >= 0) {
        close(lock);
    }
    return rc;
}

enum shoal_err bundle_install(const struct bundle_config *config, struct models *out,
                              struct errbuf *why)
{
    out->len = 0;
    struct installation *in = mem_calloc(1, sizeof(*in));
    if (in == NULL) {
        return SHOAL_ENOMEM;
    }
    in->config = config;
    in->why = why;
    in->bundled = out;
    in->from = fopen(config->path, "rbe");
    enum shoal_err rc = in->from == NULL
                            ? err_errno(why, errno, "opening")
                            : disk_join(in->stage, sizeof(in->stage), config->dir, STAGE_NAME);
    rc = rc == SHOAL_OK ? install(in) : rc;
    if (in->from != NULL) {
        (void)fclose(in->from);
    }
    mem_free(in);
    return rc == SHOAL_OK ? rc : err_prefix(why, rc, "%s", config->path);
}
