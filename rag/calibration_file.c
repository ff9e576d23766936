#include "rag/calibration_file.h"

#include "base/json/json.h"
#include "base/log.h"
#include "rag/calibration.h"
#include "slm/hub/store.h"

#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

const struct embedder_calibration *calibration_of_embedder(const char *name)
{
    const bool is_own = strcmp(name, calibration.embedder.name) == 0;
    for (size_t i = 0; !is_own && i < CALIBRATION_EMBEDDERS; i++) {
        if (strcmp(name, calibration.embedders[i].name) == 0) {
            return &calibration.embedders[i];
        }
    }
    return &calibration.embedder;
}

/* Checks the value, and stores it unless it is a dry run. */
static enum shoal_err take_value(struct slice name, struct json_value value, bool is_dry_run,
                                 struct errbuf *why)
{
    const struct calibration_value *v = calibration_values;
    struct slice model = SLICE_LIT("");
    double number = 0;
    while (v->name != NULL && !slice_is(name, v->name)) {
        v++;
    }
    if (v->name == NULL) {
        return err_set(why, SHOAL_EINVAL, "this release has no value \"%.*s\"", (int)name.len,
                       name.data);
    }
    if (v->model != NULL && (!json_string(value, &model) || model.len > MODEL_NAME_MAX)) {
        return err_set(why, SHOAL_EINVAL, "\"%s\" must be the name of a model", v->name);
    }
    if (v->number != NULL && (!json_f64(value, &number) || number < v->min || number > v->max)) {
        return err_set(why, SHOAL_EINVAL, "\"%s\" must be a number from %g to %g", v->name, v->min,
                       v->max);
    }
    if (!is_dry_run && v->model != NULL) {
        (void)snprintf(v->model, MODEL_NAME_MAX + 1, "%.*s", (int)model.len, model.data);
    }
    if (!is_dry_run && v->number != NULL) {
        *v->number = (float)number;
    }
    return SHOAL_OK;
}

static enum shoal_err take_values(struct json_value values, bool is_dry_run, struct errbuf *why)
{
    if (json_kind(values) != JSON_OBJECT) {
        return err_set(why, SHOAL_EINVAL, "it must hold an object");
    }
    struct slice name;
    struct json_value value;
    for (struct json_iter it = json_iter(values); json_next(&it, &name, &value);) {
        TRY(take_value(name, value, is_dry_run, why));
    }
    return SHOAL_OK;
}

static enum shoal_err take_text(struct slice text, struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    TRY(json_parse(text, &doc, why));
    TRY(take_values(json_root(doc), true, why));
    return take_values(json_root(doc), false, why);
}

static bool find_file(const char *dir, char path[DISK_PATH_MAX])
{
    char own[DISK_PATH_MAX];
    if (dir == NULL && store_own_dir(own, NULL) == SHOAL_OK) {
        dir = own;
    }
    return dir != NULL && !slice_is(slice_from_str(dir), "off") &&
           disk_join(path, DISK_PATH_MAX, dir, "calibration.json") == SHOAL_OK &&
           access(path, F_OK) == 0;
}

static enum shoal_err take_file(const char *path, struct errbuf *why)
{
    const struct disk *disk = disk_shared();
    struct buf text;
    buf_init(&text, STORE_LIST_MAX);
    enum shoal_err rc = disk->read_whole(disk->arg, path, &text, why);
    if (rc == SHOAL_OK) {
        rc = take_text(buf_slice(&text), why);
    }
    buf_release(&text);
    if (rc != SHOAL_OK) {
        return err_prefix(why, rc, "%s", path);
    }
    log_info("the models have their own calibration", LOG_STR("path", path));
    return SHOAL_OK;
}

enum shoal_err calibration_load(const char *dir, struct errbuf *why)
{
    static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
    static bool is_settled;
    char path[DISK_PATH_MAX];
    (void)pthread_mutex_lock(&mutex);
    const enum shoal_err rc = !is_settled && find_file(dir, path) ? take_file(path, why) : SHOAL_OK;
    is_settled = rc == SHOAL_OK;
    (void)pthread_mutex_unlock(&mutex);
    return rc;
}
