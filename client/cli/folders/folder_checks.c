#include "client/cli/folders/folder_checks.h"

#include "client/cli/core/request.h"
#include "client/cli/folders/folder.h"

#include <string.h>
#include <unistd.h>

#define ROUTE "/v1/model-checks"
#define CHECKS_DIR "checks"
#define CHECKS_FILE CHECKS_DIR "/list.json"
#define FILE_BYTES_MAX (1U << 20)

enum shoal_err folder_checks_prepare(struct errbuf *why)
{
    const struct disk *disk = disk_real();
    char dir[DISK_PATH_MAX];
    TRY(disk_data_path(CHECKS_DIR, dir, why));
    return disk->make_dir(disk->arg, dir, why);
}

enum shoal_err folder_checks_save(struct shoal *db, struct errbuf *why)
{
    const struct disk *disk = disk_real();
    char path[DISK_PATH_MAX];
    char text[SHOAL_WHY_MAX];
    char *json = NULL;
    TRY(disk_data_path(CHECKS_FILE, path, why));
    const int status = shoal_call(db, "GET", ROUTE, NULL, &json, text);
    const enum shoal_err rc = status == SHOAL_E_OK
                                  ? disk->write_whole(disk->arg, path, json, strlen(json), why)
                                  : err_set(why, (enum shoal_err)status, "%s", text);
    shoal_text_free(json);
    return rc;
}

/* Puts the checks of `list` that `other` does not have alike, or deletes those that it lacks. */
static enum shoal_err change_checks(struct shoal *db, bool deletes, struct json_value list,
                                    struct json_value other, struct errbuf *why)
{
    CLI_EACH (check, list, "") {
        const struct slice way = cli_text(check, "way", "");
        const uint32_t weights = json_u32_or(check, "weights", 0);
        char name[CLI_PATH_MAX];
        if (!json_copy_string(check, "model", name, sizeof(name))) {
            return SHOAL_ECORRUPT;
        }
        bool is_there = false;
        CLI_EACH (o, other, "") {
            is_there |= json_has_string(o, "model", name) &&
                        (deletes || (slice_equal(cli_text(o, "way", ""), way) &&
                                     json_u32_or(o, "weights", 0) == weights));
        }
        if (!is_there && deletes) {
            const enum shoal_err rc = cli_fetch(CLI_ON(db, name), "DELETE " ROUTE "/{model}", NULL,
                                                NULL, why);
            TRY(rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc); /* Another command was faster. */
        } else if (!is_there) {
            TRY(cli_fetch(CLI_ON(db, name), "PUT " ROUTE "/{model}",
                          JSON_KVS(KV("way", way), KV("weights", weights)), NULL, why));
        }
    }
    return SHOAL_OK;
}

static enum shoal_err give_file(struct shoal *db, const char *path, struct errbuf *why)
{
    const struct disk *disk = disk_real();
    SCOPED(buf_release) struct buf text = buf_make(FILE_BYTES_MAX);
    SCOPED(json_free) struct json_doc *file = NULL;
    SCOPED(cli_reply_release) struct cli_reply had = { 0 };
    struct json_value wanted;
    TRY(disk->read_whole(disk->arg, path, &text, why));
    if (json_parse(buf_slice(&text), &file, why) != SHOAL_OK ||
        !json_get(json_root(file), "result", &wanted) || json_kind(wanted) != JSON_ARRAY) {
        return SHOAL_ECORRUPT;
    }
    TRY(cli_fetch(CLI_ON(db, NULL), "GET " ROUTE, NULL, &had, why));
    TRY(change_checks(db, true, had.result, wanted, why));
    return change_checks(db, false, wanted, had.result, why);
}

enum shoal_err folder_checks_give(struct shoal *db, struct errbuf *why)
{
    char path[DISK_PATH_MAX];
    if (disk_data_path(CHECKS_FILE, path, NULL) == SHOAL_OK && access(path, F_OK) == 0) {
        TRY_PREFIX(give_file(db, path, why), why, "the checks of models in %s", path);
    }
    return SHOAL_OK;
}
