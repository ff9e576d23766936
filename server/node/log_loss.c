#include "server/node/log_loss.h"

#include "base/buf.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define FILE_NAME "log.lost"
#define TEXT_MAX 32

static enum shoal_err path_in(const char *dir, char path[DISK_PATH_MAX], struct errbuf *why)
{
    const enum shoal_err rc = disk_join(path, DISK_PATH_MAX, dir, FILE_NAME);
    return rc == SHOAL_OK ? rc : err_set(why, rc, "the data directory's path is too long");
}

enum shoal_err log_loss_bound(const struct disk *disk, const char *dir, uint64_t below,
                              struct errbuf *why)
{
    char path[DISK_PATH_MAX];
    char text[TEXT_MAX];
    const int len = snprintf(text, sizeof(text), "%" PRIu64 "\n", below);
    const enum shoal_err rc = path_in(dir, path, why);
    return rc != SHOAL_OK ? rc : disk->write_whole(disk->arg, path, text, (size_t)len, why);
}

enum shoal_err log_loss_note(const struct disk *disk, const char *dir, const char *log_path,
                             struct errbuf *why)
{
    uint64_t bytes = 0;
    const enum shoal_err rc = disk->size(disk->arg, log_path, &bytes, why);
    if (rc != SHOAL_ENOTFOUND && (rc != SHOAL_OK || bytes > 0)) {
        return rc;
    }
    err_clear(why);
    return log_loss_bound(disk, dir, LOG_LOSS_ALL, why);
}

enum shoal_err log_loss_read(const struct disk *disk, const char *dir, uint64_t *below,
                             struct errbuf *why)
{
    char path[DISK_PATH_MAX];
    struct buf text;
    *below = 0;
    enum shoal_err rc = path_in(dir, path, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    buf_init(&text, TEXT_MAX);
    rc = disk->read_whole(disk->arg, path, &text, why);
    if (rc == SHOAL_OK) { /* what cannot be understood rules out nothing */
        char *end = NULL;
        const char *digits = buf_cstr(&text);
        const uint64_t found = digits == NULL ? 0 : strtoull(digits, &end, 10);
        *below = found != 0 && *end == '\n' ? found : LOG_LOSS_ALL;
    } else if (rc == SHOAL_ENOTFOUND) {
        err_clear(why);
        rc = SHOAL_OK;
    }
    buf_release(&text);
    return rc;
}
