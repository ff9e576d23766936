#include "models/workers/models.h"

#include "models/best_embedder.h"
#include "models/default_writer.h"
#include "models/embedder_names.h"
#include "slm/hub/pull.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

/* The name of a file that is on no list: its own, without .gguf. A directory with a publisher's
 * files is converted first, as one of the hub. */
static enum shoal_err take_file(const char *path, bool is_dir, struct listed_model *out,
                                struct errbuf *why)
{
    const char *slash = strrchr(path, '/');
    const char *name = slash == NULL ? path : slash + 1;
    size_t len = strlen(name);
    if (len > strlen(".gguf") && strcmp(name + len - strlen(".gguf"), ".gguf") == 0) {
        len -= strlen(".gguf");
    }
    if (len == 0 || len >= sizeof(out->name) || strlen(path) >= sizeof(out->source)) {
        return err_set(why, SHOAL_EINVAL, "--model: %s is no file or has too long a name", path);
    }
    memcpy(out->name, name, len);
    memcpy(is_dir ? out->source : out->path, path, strlen(path));
    return SHOAL_OK;
}

static enum shoal_err put_generator(const char *given, struct models *out, struct errbuf *why)
{
    struct listed_model own = { .kind = MODEL_GENERATOR };
    struct stat st;
    enum shoal_err rc = SHOAL_OK;
    const struct listed_model *listed = store_find(out, MODEL_GENERATOR, slice_from_str(given));
    if (stat(given, &st) == 0) {
        rc = take_file(given, S_ISDIR(st.st_mode), &own, why);
    } else if (listed != NULL) {
        own = *listed;
        own.is_on_demand = false;
    } else if (strlen(given) < sizeof(own.source) && pull_name(given, own.name)) {
        memcpy(own.source, given, strlen(given));
    } else {
        rc = err_set(why, SHOAL_ENOTFOUND,
                     "%s is neither a file nor a model that is here, nor a name like ORG/NAME",
                     given);
    }
    if (rc != SHOAL_OK) {
        return err_prefix(why, rc, "--model");
    }
    /* The first of a kind is the one that is meant when no name is given. */
    size_t at = listed == NULL ? out->len : (size_t)(listed - out->files);
    if (at == MODELS_MAX) {
        return err_set(why, SHOAL_EFULL, "--model: over %d models", MODELS_MAX);
    }
    out->len += at == out->len;
    memmove(out->files + 1, out->files, at * sizeof(own));
    out->files[0] = own;
    return SHOAL_OK;
}

static enum shoal_err read_own(struct models *out, struct errbuf *why)
{
    char own[DISK_PATH_MAX];
    const enum shoal_err rc = store_own_dir(own, NULL) == SHOAL_OK ? store_read(own, out, why)
                                                                   : SHOAL_ENOTFOUND;
    if (rc != SHOAL_ENOTFOUND) {
        return rc;
    }
    err_clear(why); /* Later steps of the start would take the text for their own. */
    return SHOAL_OK;
}

/* A store lists models as they arrive, and that order must not change the default's vectors. */
static void order_embedders(struct models *m)
{
    const struct listed_model *small = store_find_name(m, SMALL_EMBEDDER);
    for (struct listed_model *f = m->files; small != NULL && f < small; f++) {
        if (embedder_is_for_documents(f->name)) {
            const struct listed_model moved = *f;
            *f = *small;
            m->files[small - m->files] = moved;
            return;
        }
    }
}

enum shoal_err models_load(const char *dir, const char *generator, struct models *out,
                           struct errbuf *why)
{
    *out = (struct models){ .len = 0 };
    const bool off = dir != NULL && strcmp(dir, "off") == 0;
    if (!off) {
        TRY(dir == NULL ? store_read_beside_program(out, why) : store_read(dir, out, why));
    }
    if (!off || generator != NULL) {
        TRY(read_own(out, why));
    }
    order_embedders(out);
    if (generator != NULL) {
        TRY(put_generator(generator, out, why));
        out->len = off ? 1 : out->len;
    }
    return SHOAL_OK;
}

/* It stands behind the English one, and so is never the default. */
static void add_checker(struct models *m)
{
    if (store_find(m, MODEL_ENTAILMENT, SLICE_LIT("")) != NULL &&
        store_find_name(m, MULTILINGUAL_CHECKER) == NULL && m->len < MODELS_MAX) {
        m->files[m->len++] = (struct listed_model){ .name = MULTILINGUAL_CHECKER,
                                                    .kind = MODEL_ENTAILMENT,
                                                    .source = MULTILINGUAL_CHECKER_SOURCE,
                                                    .weights_sha256 = MULTILINGUAL_CHECKER_SHA256,
                                                    .is_on_demand = true };
    }
}

enum shoal_err models_add_writer(struct models *m, struct errbuf *why)
{
    const char *name = DEFAULT_WRITER_NAME;
    for (struct listed_model *f = m->files; f < m->files + m->len; f++) {
        f->is_on_demand |= f->kind == MODEL_GENERATOR;
    }
    const bool is_listed = store_find(m, MODEL_GENERATOR, slice_from_str(name)) != NULL;
    TRY(put_generator(is_listed ? name : DEFAULT_WRITER_SOURCE, m, why));
    m->files[0].is_on_demand = true;
    add_checker(m);
    return SHOAL_OK;
}

enum shoal_err models_set_prefetch(const char *word, struct models *m, struct errbuf *why)
{
    if (strcmp(word, "named") == 0) {
        return SHOAL_OK;
    }
    if (strcmp(word, "all") != 0 && strcmp(word, "none") != 0) {
        return err_set(why, SHOAL_EINVAL, "--prefetch: must be named, all or none");
    }
    for (struct listed_model *f = m->files; f < m->files + m->len; f++) {
        f->is_on_demand = strcmp(word, "none") == 0;
    }
    return SHOAL_OK;
}

enum shoal_err models_add_embedder(const char *word, struct models *m, struct errbuf *why)
{
    const struct best_embedder *best = best_embedder_of_word(word);
    const struct listed_model *listed = store_find_name(m, best != NULL   ? best->name
                                                           : word != NULL ? word
                                                                          : "");
    if (listed != NULL) {
        m->files[listed - m->files].is_on_demand = false;
    }
    if (best == NULL || listed != NULL) {
        return SHOAL_OK;
    }
    if (m->len == MODELS_MAX) {
        return err_set(why, SHOAL_EFULL, "--document-embedder: over %d models", MODELS_MAX);
    }
    struct listed_model *added = &m->files[m->len++];
    *added = (struct listed_model){ .kind = MODEL_EMBEDDER, .dim = best->dim };
    (void)snprintf(added->name, sizeof(added->name), "%s", best->name);
    (void)snprintf(added->source, sizeof(added->source), "%s", best->source);
    (void)snprintf(added->weights_sha256, sizeof(added->weights_sha256), "%s",
                   best->weights_sha256);
    return SHOAL_OK;
}
