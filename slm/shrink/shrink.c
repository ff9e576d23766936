/* NAME.gguf.new in the store is the new model until it has proved to work. Its maker holds a lock
 * on it. */
#include "slm/shrink/shrink.h"

#include "base/digest.h"
#include "base/mem.h"
#include "slm/hub/reference.h"
#include "slm/hub/signature.h"
#include "slm/hub/trial.h"
#include "slm/model.h"
#include "slm/model_keys.h"
#include "slm/shrink/distill.h"
#include "slm/shrink/lora.h"
#include "slm/shrink/prune.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define HELD_OUT_SHARE 5 /* one in so many */
#define HELD_OUT_MAX 200
#define HELD_OUT_PAIRS_MAX 50 /* for models that read each passage several times */
#define HELD_OUT_TOKENS 2048
#define IMPORTANCE_TOKENS 2048
/* A smaller gain of speed or size may be chance, and a larger loss of quality gets a warning. */
#define MARGIN 1.1

struct shrinking {
    const struct shrink_config *config;
    struct tensor_file source;
    struct model_seal seal;
    char fresh[DISK_PATH_MAX];
    int lock; /* on that file; -1: it is not ours */
    struct errbuf *why;
};

/* --- the store -------------------------------------------------------------------------------- */

static enum shoal_err check_name(const struct shrink_config *config, struct errbuf *why)
{
    char plain[MODEL_NAME_MAX + 1];
    if (!reference_name(config->name, plain) || strcmp(plain, config->name) != 0) {
        return err_set(
            why, SHOAL_EINVAL,
            "\"%s\" is no name for a model: take small letters, digits, '-', '_' and '.'",
            config->name);
    }
    SCOPED(mem_free) struct models *list = NULL;
    TRY(store_load(config->dir, true, &list, why));
    if (store_find_name(list, config->name) != NULL) {
        return err_set(why, SHOAL_EEXISTS, "%s is here already: remove it, or give another name",
                       config->name);
    }
    return list->len == MODELS_MAX && !config->is_dry_run
               ? err_set(why, SHOAL_EFULL, "there are %d models already: remove one", MODELS_MAX)
               : SHOAL_OK;
}

static enum shoal_err sign(const struct shrink_config *config, struct listed_model *model,
                           struct errbuf *why)
{
    return config->signing_key == NULL ? SHOAL_OK : signature_make(config->signing_key, model, why);
}

/* A key that cannot sign shall not be found only after minutes of work. */
static enum shoal_err try_key(const struct shrink_config *config, struct errbuf *why)
{
    struct listed_model nothing = { .kind = config->base->kind };
    memset(nothing.sha256, '0', DIGEST_HEX_LEN);
    return sign(config, &nothing, why);
}

static enum shoal_err open_source(struct shrinking *s)
{
    const struct listed_model *base = s->config->base;
    if (base->path[0] == '\0') {
        return err_set(s->why, SHOAL_ENOTFOUND, "%s is not here yet: shoal model pull %s",
                       base->name, base->source);
    }
    model__set_up();
    enum shoal_err rc = check_name(s->config, s->why);
    rc = rc == SHOAL_OK ? try_key(s->config, s->why) : rc;
    rc = rc == SHOAL_OK ? tensor_file__open_path(base->path, &s->source, s->why) : rc;
    if (rc == SHOAL_OK && gguf_find_key(s->source.head, "split.count") >= 0) {
        return err_set(s->why, SHOAL_EUNSUPPORTED, "it is in parts: `shoal model pull` joins them");
    }
    return rc;
}

/* A damaged base must not come out with a good checksum. */
static enum shoal_err check_base(const struct shrinking *s)
{
    const struct listed_model *base = s->config->base;
    char found[DIGEST_HEX_LEN + 1];
    TRY(digest_path(base->path, found, s->why));
    if (base->sha256[0] != '\0' && strcasecmp(found, base->sha256) != 0) {
        return err_set(s->why, SHOAL_ECORRUPT, "%s has not its listed SHA-256: fetch it anew",
                       base->path);
    }
    return SHOAL_OK;
}

static enum shoal_err begin(struct shrinking *s)
{
    const struct disk *disk = disk_shared();
    TRY(check_base(s));
    TRY(store_path(s->config->dir, s->config->name, ".gguf.new", s->fresh, s->why));
    TRY(disk->make_dir(disk->arg, s->config->dir, s->why));
    const int fd = open(s->fresh, O_WRONLY | O_CREAT | O_CLOEXEC, 0666);
    if (fd < 0) {
        return err_errno(s->why, errno, "%s", s->fresh);
    }
    if (flock(fd, LOCK_EX | LOCK_NB) != 0) {
        close(fd);
        return err_set(s->why, SHOAL_EBUSY, "another process is making %s", s->config->name);
    }
    s->lock = fd;
    return SHOAL_OK;
}

static enum shoal_err keep(struct shrinking *s, struct listed_model *out)
{
    const struct shrink_config *config = s->config;
    const struct disk *disk = disk_shared();
    *out = (struct listed_model){ .kind = config->base->kind };
    (void)snprintf(out->name, sizeof(out->name), "%s", config->name);
    TRY(trial_of_model(s->fresh, config->clock, out, s->why));
    if (config->is_dry_run) {
        return SHOAL_OK;
    }
    TRY(digest_path(s->fresh, out->sha256, s->why));
    TRY(sign(config, out, s->why));
    TRY(check_name(config, s->why)); /* Minutes have passed. */
    TRY(store_path(s->config->dir, s->config->name, ".gguf", out->path, s->why));
    TRY(disk->sync_file(disk->arg, s->fresh, s->why));
    TRY(disk->rename(disk->arg, s->fresh, out->path, s->why));
    memcpy(s->fresh, out->path, sizeof(s->fresh));
    TRY(store_add(config->dir, out, s->why));
    s->fresh[0] = '\0';
    return SHOAL_OK;
}

static void release(struct shrinking *s)
{
    const struct disk *disk = disk_shared();
    if (s->lock >= 0 && s->fresh[0] != '\0') {
        (void)disk->remove_file(disk->arg, s->fresh, NULL);
    }
    if (s->lock >= 0) {
        close(s->lock);
    }
    tensor_file__close(&s->source);
}

/* --- shrinking -------------------------------------------------------------------------------- */

static bool is_base_static(const struct shrinking *s)
{
    struct file_tensor table;
    return tensor_file__find(&s->source, MODEL_TENSOR_STATIC, &table);
}

static enum shoal_err check_methods(const struct shrinking *s)
{
    const struct shrink_config *c = s->config;
    struct rewrite plan;
    if (c->bits != 0 && c->bits != 4 && c->bits != 5 && c->bits != 8) {
        return err_set(s->why, SHOAL_EINVAL, "a model can get 8, 5 or 4 bits");
    }
    if ((c->is_static || c->prune > 0) && is_base_static(s)) {
        return err_set(s->why, SHOAL_EINVAL, "%s is static already", c->base->name);
    }
    if (c->is_static && c->base->kind != MODEL_EMBEDDER) {
        return err_set(s->why, SHOAL_EINVAL, "only an embedder can become static, and %s is none",
                       c->base->name);
    }
    if (c->is_static) {
        return c->prune == 0
                   ? SHOAL_OK
                   : err_set(s->why, SHOAL_EINVAL, "a static embedder has no layers to prune");
    }
    if (c->prune > 0) {
        return prune__check(c, &s->source, s->why);
    }
    enum shoal_err rc = rewrite__init(&plan, c, &s->source);
    if (rc == SHOAL_OK && (c->bits == 0 || rewrite__quantize(&plan, c->bits) == 0)) {
        rc = err_set(s->why, SHOAL_EINVAL, "%s has no matrix with more than %u bits", c->base->name,
                     c->bits);
    }
    rewrite__release(&plan);
    return rc;
}

enum shoal_err shrink_check(const struct shrink_config *config, struct errbuf *why)
{
    struct shrinking s = { .config = config, .lock = -1, .why = why };
    enum shoal_err rc = open_source(&s);
    rc = rc == SHOAL_OK ? check_methods(&s) : rc;
    release(&s);
    return rc;
}

/* The quantizer of 8 bits has no use for the importance of columns. */
static enum shoal_err write_smaller(struct shrinking *s, struct measure_run run,
                                    bool removed[SHRINK_LAYERS_MAX])
{
    const struct shrink_config *c = s->config;
    const size_t len = tensor_file__len(&s->source);
    struct measure_result unused;
    struct rewrite plan;
    measure__init(&unused);
    float **importance = mem_calloc(len + 1, sizeof(*importance));
    if (importance == NULL) {
        return SHOAL_ENOMEM;
    }
    enum shoal_err rc = rewrite__init(&plan, c, &s->source);
    if (rc == SHOAL_OK && c->prune > 0) {
        rc = prune__choose(&run, s->fresh, removed, s->why);
        rewrite__remove_layers(&plan, removed);
    }
    if (rc == SHOAL_OK && c->bits != 0 && rewrite__quantize(&plan, c->bits) > 0 && c->bits < 8 &&
        c->base->kind == MODEL_GENERATOR) {
        run.step = "weighing the columns";
        run.importance = importance;
        run.tokens_max = IMPORTANCE_TOKENS;
        rc = measure__generator.run(&run, &unused, s->why);
    }
    for (size_t i = 0; i < plan.len; i++) {
        plan.tensors[i].importance = importance[i];
    }
    rc = rc == SHOAL_OK ? rewrite__write(&plan, s->fresh, "writing", s->why) : rc;
    for (size_t i = 0; i < len; i++) {
        mem_free(importance[i]);
    }
    mem_free((void *)importance);
    buf_release(&unused.values);
    rewrite__release(&plan);
    return rc;
}

static enum shoal_err compare(const struct shrinking *s, struct measure_run run,
                              struct shrink_report *out)
{
    const struct measure_ops *ops = measure__ops(s->config->base->kind);
    struct measure_result before;
    struct measure_result after;
    struct stat st;
    if (stat(s->fresh, &st) != 0) {
        return err_errno(s->why, errno, "%s", s->fresh);
    }
    measure__add(out, (struct shrink_figure){ FIGURE_BYTES, "bytes", "file",
                                              (double)s->source.map_bytes, (double)st.st_size });
    measure__init(&before);
    measure__init(&after);
    run.step = "measuring the first model";
    run.tokens_max = HELD_OUT_TOKENS;
    run.is_timed = true;
    enum shoal_err rc = ops->run(&run, &before, s->why);
    run.step = "measuring the new model";
    run.file = (struct model_file){ .path = s->fresh };
    run.reference = &before;
    rc = rc == SHOAL_OK ? ops->run(&run, &after, s->why) : rc;
    rc = rc == SHOAL_OK ? ops->report(&run, &after, out) : rc;
    out->measured_len = after.texts_len;
    buf_release(&before.values);
    buf_release(&after.values);
    return rc;
}

static void add_warnings(const struct shrinking *s, struct shrink_report *r)
{
    const struct shrink_config *config = s->config;
    bool is_slower = false;
    bool is_faster = false;
    bool is_worse = false;
    for (size_t i = 0; i < r->figures_len; i++) {
        const struct shrink_figure *f = &r->figures[i];
        const bool has_fallen = f->after * MARGIN < f->before;
        const bool has_risen = f->after > f->before * MARGIN;
        is_slower = is_slower || (f->kind == FIGURE_SPEED && has_fallen);
        is_faster = is_faster || (f->kind == FIGURE_SPEED && has_risen);
        is_worse = is_worse || (f->kind == FIGURE_SHARE && has_fallen) ||
                   (f->kind == FIGURE_PERPLEXITY && has_risen);
    }
    if (is_slower) {
        r->warnings[r->warnings_len++] =
            is_faster ? "It is faster at one job but slower at the other on this machine."
                      : "It is slower on this machine, so it pays only if you lack the room.";
    } else if (!is_faster) {
        r->warnings[r->warnings_len++] = "It is hardly faster on this machine, or not at all.";
    }
    if (config->bits != 0 && !config->is_static && !is_base_static(s) &&
        config->base->kind != MODEL_GENERATOR) {
        r->warnings[r->warnings_len++] = "Shoal computes the layers of a BERT with 8 bits whatever "
                                         "its file has. Fewer bits save disk, not time.";
    }
    if (is_worse) {
        r->warnings[r->warnings_len++] = "It has lost about a tenth or more in a figure of "
                                         "quality. Compare answers with `shoal eval` first.";
    }
    if (r->measured_len < SHRINK_TEXTS_MIN && config->base->kind != MODEL_GENERATOR) {
        r->warnings[r->warnings_len++] = "So few passages say little about its quality.";
    }
}

enum shoal_err shrink_model(const struct shrink_config *config, struct shrink_report *out,
                            struct errbuf *why)
{
    *out = (struct shrink_report){ .figures_len = 0 };
    if (config->texts_len < SHRINK_TEXTS_MIN) {
        return err_set(why, SHOAL_EINVAL, "the texts have %zu passages, and %d are needed",
                       config->texts_len, SHRINK_TEXTS_MIN);
    }
    struct shrinking s = { .config = config, .lock = -1, .why = why };
    const size_t most = config->base->kind == MODEL_EMBEDDER ? HELD_OUT_MAX : HELD_OUT_PAIRS_MAX;
    const size_t share = config->texts_len / HELD_OUT_SHARE;
    const size_t held_out = share < most ? share : most;
    struct measure_run run = { .config = config,
                               .file = { .path = config->base->path, .seal = &s.seal },
                               .texts = config->texts + held_out,
                               .texts_len = config->texts_len - held_out,
                               .source = &s.source };
    enum shoal_err rc = open_source(&s);
    rc = rc == SHOAL_OK ? check_methods(&s) : rc;
    rc = rc == SHOAL_OK ? begin(&s) : rc;
    if (rc == SHOAL_OK) {
        out->layers_len = config->prune == 0 ? 0 : tensor_file__number(&s.source, "block_count");
        rc = config->is_static ? distill__write(&run, s.fresh, why)
                               : write_smaller(&s, run, out->removed);
    }
    run.texts = config->texts;
    run.texts_len = held_out;
    rc = rc == SHOAL_OK ? compare(&s, run, out) : rc;
    rc = rc == SHOAL_OK ? keep(&s, &out->model) : rc;
    if (rc == SHOAL_OK) {
        add_warnings(&s, out);
    }
    release(&s);
    return rc;
}

enum shoal_err shrink_adapt(const struct shrink_config *config, const char *adapter,
                            struct listed_model *out, struct errbuf *why)
{
    if (config->base->kind != MODEL_GENERATOR) {
        return err_set(why, SHOAL_EINVAL, "only a generator takes an adapter");
    }
    struct shrinking s = { .config = config, .lock = -1, .why = why };
    struct rewrite plan = { .head = NULL };
    enum shoal_err rc = open_source(&s);
    rc = rc == SHOAL_OK ? begin(&s) : rc;
    rc = rc == SHOAL_OK ? rewrite__init(&plan, config, &s.source) : rc;
    rc = rc == SHOAL_OK ? lora__write(&plan, adapter, s.fresh, why) : rc;
    rc = rc == SHOAL_OK ? keep(&s, out) : rc;
    rewrite__release(&plan);
    release(&s);
    return rc;
}
