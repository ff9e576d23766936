#include "server/process/backups_setup.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

enum shoal_err backups_setup(const struct options *o, const char *name, const char *own_zone,
                             struct engine *engine, const struct clock *clock,
                             struct metrics *metrics, struct backups **out, struct errbuf *why)
{
    char url[PATH_MAX + 20];
    char data[PATH_MAX];
    if (engine_snapshots(engine) == NULL) {
        return SHOAL_OK;
    }
    if (o->backup_to == NULL && realpath(o->data, data) == NULL) {
        return err_errno(why, errno, "%s", o->data);
    }
    (void)snprintf(url, sizeof(url), "file://%s/backups", o->backup_to == NULL ? data : "");
    const struct backups_config config = {
        .url = o->backup_to == NULL ? url : o->backup_to,
        .zone = o->backup_to == NULL ? own_zone : o->backup_zone,
        .name = name,
        .every_ms = o->backup_every_ms,
        .keep = (uint32_t)o->backup_keep,
        .takes_sleepers = o->backup_to != NULL,
        .sleep_after_ms = o->sleep_after_ms,
        .snapshots = engine_snapshots(engine),
        .gateway = engine_gateway(engine),
        .directory = engine_directory(engine),
        .disk = disk_real(),
        .clock = clock,
        .rand = rand_system(),
        .metrics = metrics,
    };
    const enum shoal_err rc = backups_new(&config, out, why);
    return rc == SHOAL_OK ? rc : err_prefix(why, rc, "--backup-to");
}
