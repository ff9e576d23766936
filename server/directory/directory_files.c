/* What a directory keeps for the next start:
 *
 *     <data>/catalog.members   the URLs of the processes with a copy of the catalog, one in a line
 *     <data>/catalog.last      the last map, in a node without a copy. The node goes by it when no
 *                              catalog answers at its start, and a recovery can begin with it */
#include "base/disk.h"
#include "base/log.h"
#include "server/directory/directory_private.h"

#include <string.h>

#define MEMBERS "catalog.members"
#define MEMBERS_BYTES_MAX (64u << 10)
#define LAST_MAP "catalog.last"

bool directory__find_path(const struct directory *d, const char *name, char path[DISK_PATH_MAX])
{
    return d->config.dir != NULL && disk_join(path, DISK_PATH_MAX, d->config.dir, name) == SHOAL_OK;
}

/* The seeds come first: the kept addresses may be of an earlier life. */
enum shoal_err directory__load_route(struct directory *d)
{
    const struct disk *disk = disk_real();
    const char *urls[CATALOG_ROUTE_MAX];
    char path[DISK_PATH_MAX];
    SCOPED(buf_release) struct buf text = buf_make(MEMBERS_BYTES_MAX);
    size_t len = 0;
    for (; len < d->seeds.len; len++) {
        urls[len] = d->seeds.list[len].text;
    }
    if (directory__find_path(d, MEMBERS, path) &&
        disk->read_whole(disk->arg, path, &text, NULL) == SHOAL_OK && buf_cstr(&text) != NULL) {
        char *rest = text.data;
        for (char *url = strtok_r(rest, "\n", &rest); url != NULL && len < CATALOG_ROUTE_MAX;
             url = strtok_r(NULL, "\n", &rest)) {
            urls[len++] = url;
        }
    }
    d->had_members = len > d->seeds.len;
    return catalog_route_set(&d->route, urls, len, 0);
}

void directory__keep_route(const struct directory *d)
{
    const struct disk *disk = disk_real();
    struct errbuf why = { 0 };
    char path[DISK_PATH_MAX];
    struct buf text;
    if (!directory__find_path(d, MEMBERS, path)) {
        return;
    }
    buf_init(&text, MEMBERS_BYTES_MAX);
    for (size_t i = 0; i < d->route.copies_len; i++) {
        (void)buf_printf(&text, "%s\n", address_url(d->route.urls[i]).text);
    }
    enum shoal_err rc = text.failed;
    if (rc == SHOAL_OK) {
        rc = disk->write_whole(disk->arg, path, text.data, text.len, &why);
    }
    if (rc != SHOAL_OK) { /* The next change tries again. */
        log_warn("the addresses of the catalog could not be kept for the next start",
                 LOG_ERR(rc, &why));
    }
    buf_release(&text);
}

enum shoal_err directory_keep_map(struct directory *d, struct errbuf *why)
{
    const struct disk *disk = disk_real();
    char path[DISK_PATH_MAX];
    if (!directory__find_path(d, LAST_MAP, path)) {
        return SHOAL_OK;
    }
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(d);
    SCOPED(buf_release) struct buf text = buf_make(CATALOG_TEXT_MAX);
    TRY(catalog_map_print(m, &text));
    SCOPED_LOCK(&d->file_mutex);
    return disk->write_whole(disk->arg, path, text.data, text.len, why);
}

void directory__forget_map(const struct directory *d)
{
    const struct disk *disk = disk_real();
    struct errbuf why = { 0 };
    char path[DISK_PATH_MAX];
    const enum shoal_err rc = directory__find_path(d, LAST_MAP, path)
                                  ? disk->remove_file(disk->arg, path, &why)
                                  : SHOAL_OK;
    if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND) {
        log_warn("an outdated map of the catalog could not be removed", LOG_ERR(rc, &why));
    }
}

static enum shoal_err read_map(const char *path, struct catalog_map **out, struct errbuf *why)
{
    const struct disk *disk = disk_real();
    SCOPED(buf_release) struct buf text = buf_make(CATALOG_TEXT_MAX);
    TRY(disk->read_whole(disk->arg, path, &text, why));
    return catalog_map_parse(buf_slice(&text), out, why);
}

void directory__recall_map(struct directory *d)
{
    struct errbuf why = { 0 };
    SCOPED(catalog_map_unref) struct catalog_map *m = NULL;
    char path[DISK_PATH_MAX];
    if (d->config.cluster == 0 || !directory__find_path(d, LAST_MAP, path)) {
        return;
    }
    const enum shoal_err rc = read_map(path, &m, &why);
    if (rc != SHOAL_OK) {
        if (rc != SHOAL_ENOTFOUND) {
            log_warn("the last map of the catalog cannot be read", LOG_ERR(rc, &why));
        }
        return;
    }
    log_warn("no catalog answers; going on with the map from before the start");
    SCOPED_LOCK(&d->mutex);
    if (d->map->epoch == 0) {
        (void)directory__offer(d, TAKE(m));
    }
}
