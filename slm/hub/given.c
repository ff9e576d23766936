#include "slm/hub/given.h"

#include "base/disk.h"

#define CONFIG_BYTES_MAX (256u << 20) /* the tokenizers of large vocabularies have 30 MB */

enum shoal_err given_read(const char *dir, const char *name, struct buf *out, struct errbuf *why)
{
    char path[DISK_PATH_MAX];
    TRY(disk_join(path, sizeof(path), dir, name));
    return disk_real()->read_whole(NULL, path, out, why);
}

enum shoal_err given_load(const char *dir, const char *name, struct json_doc **out,
                          struct errbuf *why)
{
    char path[DISK_PATH_MAX];
    struct buf text;
    *out = NULL;
    enum shoal_err rc = disk_join(path, sizeof(path), dir, name);
    if (rc != SHOAL_OK) {
        return rc;
    }
    buf_init(&text, CONFIG_BYTES_MAX);
    rc = disk_real()->read_whole(NULL, path, &text, why);
    if (rc == SHOAL_ENOTFOUND) {
        rc = json_parse(SLICE_LIT("{}"), out, why);
    } else if (rc == SHOAL_OK) {
        rc = json_parse(buf_slice(&text), out, why);
        rc = rc == SHOAL_EPARSE ? err_prefix(why, SHOAL_ECORRUPT, "%s", path) : rc;
    }
    buf_release(&text);
    return rc;
}

bool given_flag(struct json_value v, const char *key, bool fallback)
{
    bool flag = false;
    return json_get_bool(v, key, &flag) ? flag : fallback;
}
