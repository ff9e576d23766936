/* fetched-ORG_NAME/ in the store holds the publisher's files until the model is converted; a GGUF
 * file is moved from there. NAME.gguf.new is the model until it has proved to open. */
#include "slm/hub/pull.h"

#include "base/digest.h"
#include "base/json/json.h"
#include "base/log.h"
#include "base/mem.h"
#include "slm/hub/convert.h"
#include "slm/hub/fetch.h"
#include "slm/hub/gguf_parts.h"
#include "slm/hub/gguf_source.h"
#include "slm/hub/ready_files.h"
#include "slm/hub/reference.h"
#include "slm/hub/safetensors.h"
#include "slm/hub/trial.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

struct pull {
    const struct pull_config *config;
    struct errbuf *why;
    struct listed_model *model;
    struct reference reference;  /* It is empty for what is on this machine. */
    char from[DISK_PATH_MAX];    /* the directory with the publisher's files */
    char gguf[DISK_PATH_MAX];    /* a GGUF file or a part of one; empty: the model is converted */
    char fresh[DISK_PATH_MAX];   /* the new file */
    char fetched[DISK_PATH_MAX]; /* what is removed at the end; empty for none */
    int lock;                    /* on that directory; -1: none */
    const char *sha256;          /* that the weights must have; NULL: none is asked for */
    bool checked;                /* the weights there have the sum that is asked for */
};

bool pull_name(const char *reference, char out[MODEL_NAME_MAX + 1])
{
    struct reference r;
    return reference_parse(reference, &r) &&
           reference_name(r.file[0] != '\0' ? r.file : r.repository, out);
}

/* --- sums ------------------------------------------------------------------------------------- */

/* The weights are one file, where a sum is asked for. One that was right is not computed again. */
static enum shoal_err check_weights(struct pull *p, struct errbuf *why)
{
    char path[DISK_PATH_MAX];
    struct listed_model found = { .dim = 0 };
    if (p->sha256 == NULL || p->checked) {
        return SHOAL_OK;
    }
    enum shoal_err rc = SHOAL_OK;
    if (p->gguf[0] != '\0') {
        memcpy(path, p->gguf, sizeof(path));
    } else {
        rc = disk_join(path, sizeof(path), p->from, SAFETENSORS_NAME);
    }
    if (rc != SHOAL_OK) {
        return rc;
    }
    const char *file = strrchr(path, '/') == NULL ? path : strrchr(path, '/') + 1;
    rc = digest_path(path, found.sha256, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    p->checked = strcasecmp(found.sha256, p->sha256) == 0;
    return p->checked ? SHOAL_OK
                      : err_set(why, SHOAL_ECORRUPT, "SHA-256 of %s is %s, expected %s", file,
                                found.sha256, p->sha256);
}

/* --- fetching --------------------------------------------------------------------------------- */

static bool tell_progress(const struct pull *p, const char *step, uint64_t done, uint64_t total)
{
    return p->config->progress == NULL || p->config->progress(p->config->arg, step, done, total);
}

static bool on_progress(void *arg, const char *file, uint64_t done, uint64_t total)
{
    char step[REFERENCE_PATH_MAX + 16];
    (void)snprintf(step, sizeof(step), "fetching %s", file);
    return tell_progress(arg, step, done, total);
}

static enum shoal_err fetch_shard(void *f, const char *dir, const char *name, struct errbuf *why)
{
    return fetch_file(f, name, dir, why);
}

static enum shoal_err fetch_weights(struct pull *p, struct fetch *f)
{
    if (p->sha256 != NULL && check_weights(p, NULL) == SHOAL_OK) {
        return SHOAL_OK; /* fetched before: whatever the hub has now, these are wanted */
    }
    enum shoal_err rc = fetch_file(f, SAFETENSORS_NAME, p->from, p->why);
    if (rc != SHOAL_ENOTFOUND) {
        return rc;
    }
    rc = fetch_file(f, SAFETENSORS_INDEX_NAME, p->from, p->why);
    return rc == SHOAL_OK ? safetensors_each_file(p->from, fetch_shard, f, p->why) : rc;
}

/* Some mirrors refuse a file that is not there. A copy from an earlier commit must not stay. */
static enum shoal_err fetch_if_there(struct pull *p, struct fetch *f, const char *file, bool *found)
{
    const struct disk *disk = disk_shared();
    char path[DISK_PATH_MAX];
    const enum shoal_err rc = fetch_file(f, file, p->from, p->why);
    if (found != NULL) {
        *found = rc == SHOAL_OK;
    }
    if (rc != SHOAL_ENOTFOUND && rc != SHOAL_EDENIED) {
        return rc;
    }
    if (disk_join(path, sizeof(path), p->from, file) == SHOAL_OK) {
        (void)disk->remove_file(disk->arg, path, NULL);
    }
    err_clear(p->why);
    return SHOAL_OK;
}

static enum shoal_err fetch_tokenizer(struct pull *p, struct fetch *f)
{
    bool found = false;
    enum shoal_err rc = fetch_if_there(p, f, "tokenizer.json", &found);
    if (rc == SHOAL_OK && !found) {
        rc = fetch_file(f, "vocab.json", p->from, p->why);
        rc = rc == SHOAL_OK ? fetch_file(f, "merges.txt", p->from, p->why) : rc;
    }
    return rc == SHOAL_OK ? fetch_if_there(p, f, "tokenizer_config.json", NULL) : rc;
}

/* Dense layers are small, so their weights come with the settings. */
static enum shoal_err fetch_modules(struct pull *p, struct fetch *f, const struct modules *m)
{
    char file[MODULE_PATH_MAX + sizeof(SAFETENSORS_NAME)];
    (void)snprintf(file, sizeof(file), "%s/config.json", m->pooling_path);
    enum shoal_err rc = fetch_if_there(p, f, file, NULL);
    rc = rc == SHOAL_OK ? fetch_if_there(p, f, "sentence_bert_config.json", NULL) : rc;
    rc = rc == SHOAL_OK ? fetch_if_there(p, f, "config_sentence_transformers.json", NULL) : rc;
    for (size_t i = 0; rc == SHOAL_OK && i < 2 * m->dense_len; i++) {
        (void)snprintf(file, sizeof(file), "%s/%s", m->dense[i / 2].path,
                       i % 2 == 0 ? "config.json" : SAFETENSORS_NAME);
        rc = fetch_file(f, file, p->from, p->why);
    }
    return rc;
}

/* Fetches all but the weights, and tries what can be tried without them. */
static enum shoal_err fetch_settings(struct pull *p, struct fetch *f)
{
    enum model_kind *kind = &p->model->kind;
    struct modules modules;
    enum shoal_err rc = fetch_file(f, "config.json", p->from, p->why);
    rc = rc == SHOAL_OK ? fetch_if_there(p, f, MODULES_NAME, NULL) : rc;
    rc = rc == SHOAL_OK ? convert_check(p->from, kind, &modules, p->why) : rc;
    rc = rc == SHOAL_OK ? fetch_tokenizer(p, f) : rc;
    if (rc == SHOAL_OK && *kind == MODEL_EMBEDDER) {
        rc = fetch_modules(p, f, &modules);
    }
    if (rc == SHOAL_OK && *kind == MODEL_GENERATOR) {
        rc = fetch_if_there(p, f, "generation_config.json", NULL);
        rc = rc == SHOAL_OK ? fetch_if_there(p, f, "chat_template.jinja", NULL) : rc;
    }
    return rc == SHOAL_OK ? convert_check_settings(p->from, p->model->name, p->why) : rc;
}

static enum shoal_err check_sum_applies(const struct pull *p, const char *file)
{
    return p->sha256 == NULL || gguf_parts_len(file) == 1
               ? SHOAL_OK
               : err_set(p->why, SHOAL_EINVAL, "one SHA-256 cannot stand for a model in %u files",
                         gguf_parts_len(file));
}

/* Only the head of a chosen file tells the model's kind, and so whether its size is the right one.
 */
static enum shoal_err fetch_gguf(struct pull *p, struct fetch *f, bool is_chosen)
{
    char *file = p->reference.file;
    enum shoal_err rc = gguf_source_check(f, file, p->from, &p->model->kind, p->why);
    if (rc == SHOAL_OK && is_chosen && p->model->kind != MODEL_GENERATOR && p->sha256 == NULL) {
        rc = gguf_source_choose(f, p->model->kind, file, p->why);
        rc = rc == SHOAL_OK ? gguf_source_check(f, file, p->from, &p->model->kind, p->why) : rc;
    }
    rc = rc == SHOAL_OK ? check_sum_applies(p, file) : rc;
    rc = rc == SHOAL_OK ? disk_join(p->gguf, sizeof(p->gguf), p->from, file) : rc;
    return rc == SHOAL_OK ? gguf_source_fetch(f, file, p->from, p->why) : rc;
}

/* A repository of GGUF files may have a config.json too, so they are looked for whenever the
 * publisher's own files are of no use. */
static enum shoal_err fetch_all(struct pull *p, struct fetch *f)
{
    struct errbuf listing = { 0 };
    if (p->reference.file[0] != '\0') {
        return fetch_gguf(p, f, false);
    }
    enum shoal_err rc = fetch_settings(p, f);
    if (rc == SHOAL_OK) {
        rc = fetch_weights(p, f);
        if (rc != SHOAL_ENOTFOUND) {
            return rc;
        }
    }
    if (rc != SHOAL_ENOTFOUND && rc != SHOAL_EUNSUPPORTED && rc != SHOAL_ECORRUPT) {
        return rc;
    }
    const enum shoal_err listed = gguf_source_choose(f, MODEL_GENERATOR, p->reference.file,
                                                     &listing);
    if (listed != SHOAL_OK && (rc == SHOAL_ENOTFOUND || listed == SHOAL_ECANCELED)) {
        return err_set(p->why, listed, "%s", err_why(&listing, listed));
    }
    if (p->reference.file[0] != '\0') {
        err_clear(p->why);
        return fetch_gguf(p, f, true);
    }
    return rc == SHOAL_ENOTFOUND
               ? err_prefix(p->why, SHOAL_EUNSUPPORTED, "it has no GGUF file of a whole model")
               : rc;
}

/* What two would fetch into one directory would be neither's. */
static enum shoal_err lock_fetched(struct pull *p)
{
    char flat[sizeof(p->reference.repository)];
    (void)snprintf(flat, sizeof(flat), "%s", p->reference.repository);
    *strchr(flat, '/') = '_'; /* no name of an owner has one */
    const int n = snprintf(p->fetched, sizeof(p->fetched), "%s/fetched-%s", p->config->dir, flat);
    if (n < 0 || (size_t)n >= sizeof(p->fetched)) {
        return err_set(p->why, SHOAL_ETOOBIG, "the store's path is too long");
    }
    memcpy(p->from, p->fetched, sizeof(p->from));
    return store_lock_folder(p->fetched, &p->lock, p->why);
}

/* Fetches the files of a revision, or with NULL those of the main branch. */
static enum shoal_err fetch_revision(struct pull *p, const char *revision)
{
    const struct fetch_config config = {
        .repository = p->reference.repository,
        .revision = revision,
        .progress = on_progress,
        .arg = p,
        .clock = p->config->clock,
    };
    struct fetch *f = NULL;
    enum shoal_err rc = fetch_open(&config, &f, p->why);
    rc = rc == SHOAL_OK ? fetch_all(p, f) : rc;
    fetch_close(f);
    return rc;
}

/* Publishers squash their history, and mirrors keep only the newest commit. */
static enum shoal_err fetch_model(struct pull *p)
{
    const char *revision = p->reference.revision[0] == '\0' ? NULL : p->reference.revision;
    const char *pinned = p->sha256 != NULL ? p->sha256 : p->config->main_sha256;
    enum shoal_err rc = fetch_revision(p, revision);
    if (rc != SHOAL_ENOTFOUND || revision == NULL || pinned == NULL) {
        return rc;
    }
    err_clear(p->why);
    p->sha256 = pinned;
    rc = fetch_revision(p, NULL);
    rc = rc == SHOAL_OK ? check_weights(p, p->why) : rc;
    if (rc != SHOAL_OK) {
        return err_prefix(p->why, rc, "the revision is gone, and on the main branch");
    }
    log_warn("the revision is gone; the main branch has the same weights, and is used",
             LOG_STR("model", p->config->reference));
    return SHOAL_OK;
}

/* --- the model -------------------------------------------------------------------------------- */

/* Makes p->fresh of the publisher's files. */
static enum shoal_err make_model(struct pull *p)
{
    const struct disk *disk = disk_shared();
    const bool is_fetched = p->fetched[0] != '\0';
    struct modules modules;
    if (p->gguf[0] == '\0') {
        (void)tell_progress(p, "converting", 0, 0);
        const enum shoal_err rc = convert_check(p->from, &p->model->kind, &modules, p->why);
        return rc == SHOAL_OK ? convert_model(p->from, p->model->name, p->fresh, p->why) : rc;
    }
    if (is_fetched && gguf_parts_len(p->gguf) == 1) {
        return disk->rename(disk->arg, p->gguf, p->fresh, p->why);
    }
    (void)tell_progress(p, is_fetched ? "joining the parts" : "copying", 0, 0);
    return gguf_parts_join(p->gguf, p->fresh, is_fetched, p->why);
}

/* The source of a model that is not here yet may name a revision. */
static bool has_other_source(const struct listed_model *listed, const struct listed_model *fresh)
{
    const size_t len = strcspn(listed->source, "@");
    return len != strlen(fresh->source) || strncasecmp(listed->source, fresh->source, len) != 0;
}

static enum shoal_err check_name(const struct pull *p)
{
    struct models *list = NULL;
    enum shoal_err rc = store_load(p->config->dir, false, &list, p->why);
    const struct listed_model *m = rc == SHOAL_OK ? store_find_name(list, p->model->name) : NULL;
    if (m != NULL && has_other_source(m, p->model)) {
        rc = err_set(p->why, SHOAL_EEXISTS, "%s is here already, from %s: remove it first", m->name,
                     m->source[0] == '\0' ? "this machine" : m->source);
    }
    mem_free(list);
    return rc;
}

/* Takes the store's model of this name for the result, if it has a file. */
static enum shoal_err take_listed(const struct pull *p, bool *taken)
{
    struct models *list = NULL;
    const enum shoal_err rc = store_load(p->config->dir, false, &list, p->why);
    const struct listed_model *m = rc == SHOAL_OK ? store_find_name(list, p->model->name) : NULL;
    *taken = m != NULL && m->path[0] != '\0';
    if (*taken) {
        *p->model = *m;
    }
    mem_free(list);
    return rc;
}

/* Finds out whether the new model may not take the place of `old`. */
static enum shoal_err must_stay(const struct pull *p, const struct listed_model *old, bool *stays)
{
    const struct listed_model *fresh = p->model;
    *stays = old != NULL && has_other_source(old, fresh);
    if (old == NULL || *stays || old->kind != MODEL_EMBEDDER || old->path[0] == '\0' ||
        strcasecmp(old->sha256, fresh->sha256) == 0) {
        return SHOAL_OK;
    }
    *stays = fresh->kind != MODEL_EMBEDDER;
    return *stays ? SHOAL_OK
                  : trial_embedders_differ(old, p->fresh, p->config->clock, stays, p->why);
}

/* Collections know their embedder by its name. So a version that makes other vectors gets the next
 * of the names NAME-2, NAME-3 and so on. */
static enum shoal_err choose_name(struct pull *p)
{
    char *name = p->model->name;
    char first[MODEL_NAME_MAX + 1];
    struct models *list = NULL;
    bool stays = false;
    memcpy(first, name, sizeof(first));
    enum shoal_err rc = store_load(p->config->dir, false, &list, p->why);
    for (unsigned version = 2; rc == SHOAL_OK; version++) {
        rc = must_stay(p, store_find_name(list, name), &stays);
        if (rc != SHOAL_OK || !stays) {
            break;
        }
        (void)snprintf(name, sizeof(first), "%.*s-%u", MODEL_NAME_MAX - 11, first, version);
        if (p->config->kept != NULL) {
            memcpy(p->config->kept, first, sizeof(first));
        }
    }
    mem_free(list);
    return rc;
}

static enum shoal_err keep_model(struct pull *p)
{
    const struct disk *disk = disk_shared();
    struct listed_model *out = p->model;
    enum shoal_err rc = store_path(p->config->dir, out->name, ".gguf.new", p->fresh, p->why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = make_model(p);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    (void)tell_progress(p, "checking", 0, 0);
    rc = trial_of_model(p->fresh, p->config->clock, out, p->why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = digest_path(p->fresh, out->sha256, p->why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = choose_name(p);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = store_path(p->config->dir, out->name, ".gguf", out->path, p->why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = disk->sync_file(disk->arg, p->fresh, p->why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = disk->rename(disk->arg, p->fresh, out->path, p->why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    return store_add(p->config->dir, out, p->why);
fail:
    (void)disk->remove_file(disk->arg, p->fresh, NULL);
    return rc;
}

/* Finds out where the model is, and gives it its name. */
static enum shoal_err take_reference(struct pull *p)
{
    const char *given = p->config->reference;
    const char *named = given;
    struct stat st;
    if (stat(given, &st) == 0 && strlen(given) < DISK_PATH_MAX) {
        memcpy(S_ISDIR(st.st_mode) ? p->from : p->gguf, given, strlen(given) + 1);
    } else if (reference_parse(given, &p->reference)) {
        named = p->reference.file[0] != '\0' ? p->reference.file : p->reference.repository;
        (void)snprintf(p->model->source, sizeof(p->model->source), "%s", p->reference.repository);
    } else {
        return err_set(p->why, SHOAL_EINVAL,
                       "\"%s\" is no directory, no file and no name of the form ORG/NAME", given);
    }
    return reference_name(named, p->model->name)
               ? SHOAL_OK
               : err_set(p->why, SHOAL_EINVAL, "\"%s\" gives the model no name", given);
}

static enum shoal_err pull_anew(struct pull *p)
{
    enum shoal_err rc = SHOAL_OK;
    if (p->gguf[0] != '\0') {
        rc = check_sum_applies(p, p->gguf);
        rc = rc == SHOAL_OK ? trial_of_head(p->gguf, &p->model->kind, p->why) : rc;
    } else if (p->fetched[0] != '\0') {
        rc = fetch_model(p);
    }
    rc = rc == SHOAL_OK ? check_weights(p, p->why) : rc;
    return rc == SHOAL_OK ? keep_model(p) : rc;
}

/* A reference without a revision means any. */
static bool names_repository(const char *reference, const char *repository)
{
    const size_t len = strlen(reference);
    return strncasecmp(reference, repository, len) == 0 &&
           (repository[len] == '\0' || repository[len] == '@');
}

/* A ready GGUF file is a third of the download. A caller that names a revision or a checksum means
 * the repository's own files. A broken connection is no reason to fetch those. */
static enum shoal_err pull_ready_or_anew(struct pull *p)
{
    const char *given = getenv("SHOAL_READY_GGUF");
    char text[2 * REFERENCE_PATH_MAX];
    const char *file = NULL;
    struct pull ready = *p;
    (void)snprintf(text, sizeof(text), "%s", given != NULL ? given : READY_FILES);
    for (char *lines = text; file == NULL && lines != NULL && lines[0] != '\0';) {
        char *rest = strsep(&lines, "\n");
        const char *repository = strsep(&rest, " ");
        const char *named = strsep(&rest, " ");
        if (named == NULL || !reference_parse(named, &ready.reference) ||
            (rest != NULL && !digest_is_hex(rest))) {
            return err_set(
                p->why, SHOAL_EINVAL,
                "SHOAL_READY_GGUF must be \"ORG/NAME ORG/NAME/FILE.gguf SHA256\", or empty");
        }
        file = names_repository(p->config->reference, repository) ? named : NULL;
        ready.sha256 = rest;
    }
    if (file == NULL || p->lock < 0 || p->sha256 != NULL || p->config->main_sha256 != NULL) {
        return pull_anew(p);
    }
    const enum shoal_err rc = pull_anew(&ready);
    if (rc != SHOAL_ENOTFOUND && rc != SHOAL_EDENIED && rc != SHOAL_ECORRUPT &&
        rc != SHOAL_EUNSUPPORTED && rc != SHOAL_EINVAL) {
        return rc;
    }
    log_warn("the ready GGUF file cannot be used, so the model is converted", LOG_STR("file", file),
             LOG_ERR(rc, p->why));
    err_clear(p->why);
    return pull_anew(p);
}

enum shoal_err pull_model(const struct pull_config *config, struct listed_model *out,
                          struct errbuf *why)
{
    const struct disk *disk = disk_shared();
    struct pull p = {
        .config = config, .why = why, .model = out, .lock = -1, .sha256 = config->sha256
    };
    bool is_taken = false;
    *out = (struct listed_model){ .dim = 0 };
    enum shoal_err rc = disk->make_dir(disk->arg, config->dir, why);
    rc = rc == SHOAL_OK ? take_reference(&p) : rc;
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = check_name(&p);
    if (rc == SHOAL_OK && out->source[0] != '\0') {
        rc = lock_fetched(&p);
    }
    /* Only under the lock is it certain that no other process is about to list the model. */
    if (rc == SHOAL_OK && config->only_if_missing) {
        rc = take_listed(&p, &is_taken);
    }
    if (rc == SHOAL_OK && !is_taken) {
        rc = pull_ready_or_anew(&p);
    }
    if (rc == SHOAL_OK && p.lock >= 0) {
        (void)disk->remove_tree(disk->arg, p.fetched, NULL);
    }
    if (p.lock >= 0) {
        close(p.lock);
    }
    return rc == SHOAL_OK ? rc : err_prefix(why, rc, "%s", config->reference);
}

void pull_meter_print(struct pull_meter *m, uint64_t now_ns, const char *step, uint64_t done,
                      uint64_t total, char out[PULL_STATE_MAX])
{
    char rate[32] = "";
    if (total != m->total || done < m->done) {
        *m = (struct pull_meter){ done, done, total, now_ns, now_ns };
    } else if (done > m->done) {
        m->done = done;
        m->done_ns = now_ns;
    }
    if (m->done_ns > m->first_ns) {
        (void)snprintf(rate, sizeof(rate), " at %.1f MB/s",
                       1e3 * (double)(done - m->first) / (double)(m->done_ns - m->first_ns));
    }
    if (total == 0) {
        (void)snprintf(out, PULL_STATE_MAX, "%s", step);
    } else {
        (void)snprintf(out, PULL_STATE_MAX, "%.64s, %u of %u MB%s", step,
                       (unsigned)(done / 1000000), (unsigned)(total / 1000000), rate);
    }
}
