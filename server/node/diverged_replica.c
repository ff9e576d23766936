/* The mark has two lines: the member's number, and the reason. */
#include "server/node/diverged_replica.h"

#include "base/log.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MARK_FILE "diverged.txt"
#define MARK_BYTES_MAX 1024U

static enum shoal_err mark_path(const struct node *n, uint64_t shard, char out[DISK_PATH_MAX],
                                struct errbuf *why)
{
    char dir[DISK_PATH_MAX];
    const enum shoal_err rc = node__shard_dir(n, shard, dir, why);
    return rc == SHOAL_OK ? disk_join(out, DISK_PATH_MAX, dir, MARK_FILE) : rc;
}

uint64_t diverged_replica_member(const struct node *n, uint64_t shard)
{
    const struct disk *disk = n->config.disk;
    char path[DISK_PATH_MAX];
    struct buf text;
    buf_init(&text, MARK_BYTES_MAX);
    const bool is_marked = mark_path(n, shard, path, NULL) == SHOAL_OK &&
                           disk->read_whole(disk->arg, path, &text, NULL) == SHOAL_OK &&
                           buf_cstr(&text) != NULL;
    const uint64_t member = is_marked ? strtoull(text.data, NULL, 10) : 0;
    buf_release(&text);
    return member;
}

enum shoal_err diverged_replica_mark(const struct node *n, uint64_t shard, uint64_t member,
                                     const struct errbuf *reason)
{
    const struct disk *disk = n->config.disk;
    struct errbuf why = { 0 };
    char path[DISK_PATH_MAX];
    char text[MARK_BYTES_MAX];
    if (diverged_replica_member(n, shard) == member) {
        return SHOAL_OK;
    }
    (void)snprintf(text, sizeof(text), "%" PRIu64 "\n%.900s\n", member, reason->text);
    enum shoal_err rc = mark_path(n, shard, path, &why);
    if (rc == SHOAL_OK) {
        rc = disk->write_whole(disk->arg, path, text, strlen(text), &why);
    }
    if (rc != SHOAL_OK) {
        log_error("a replica differs from the others, and cannot be marked for that yet",
                  LOG_U64("shard", shard), LOG_ERR(rc, &why));
        return rc;
    }
    log_error("a replica differs from the others; it is put aside and copied from another node",
              LOG_U64("shard", shard), LOG_ERR(SHOAL_ECORRUPT, reason));
    return SHOAL_OK;
}

static bool note_name(void *arg, const char *name)
{
    struct diverged_list *list = arg;
    list->count++;
    if (list->len < DIVERGED_LIST_MAX) {
        list->shards[list->len++] = strtoull(name, NULL, 10);
    }
    return true;
}

void diverged_replicas_list(const struct node *n, struct diverged_list *out)
{
    const struct disk *disk = n->config.disk;
    const struct metric_desc desc = {
        .name = "shoal_replicas_diverged",
        .help = "Replicas that differed from the others, and whose files this node keeps aside."
    };
    struct metric_gauge *gauge = NULL;
    char path[DISK_PATH_MAX];
    out->len = 0;
    out->count = 0;
    if (disk_join(path, sizeof(path), n->config.dir, "diverged") == SHOAL_OK) {
        (void)disk->list_dir(disk->arg, path, note_name, out, NULL); /* Mostly there is none. */
    }
    if (n->config.metrics != NULL) {
        (void)metrics_gauge(n->config.metrics, &desc, &gauge);
    }
    metric_set(gauge, (double)out->count);
}

bool diverged_list_has(const struct diverged_list *list, uint64_t shard)
{
    for (size_t i = 0; i < list->len; i++) {
        if (list->shards[i] == shard) {
            return true;
        }
    }
    return false;
}
