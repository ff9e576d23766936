#include "server/node/stray_copies.h"

#include "base/log.h"
#include "server/node/node_files.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

enum stray_verdict { STRAY_SKIP, STRAY_ENTER, STRAY_KEEP, STRAY_REMOVE };

struct stray_walk {
    struct node *n;
    const struct stray_sweep *sweep;
    const char *dir;
    const char *place; /* the data directory's entry that `dir` is in; NULL: it is that itself */
    unsigned depth;
    enum shoal_err rc;
    struct errbuf *why;
};

static bool ends_with(const char *name, const char *end)
{
    return strlen(name) >= strlen(end) && strcmp(name + strlen(name) - strlen(end), end) == 0;
}

static enum stray_verdict judge_damaged(const struct stray_walk *w, const char *path)
{
    struct stat st;
    const bool is_due = stat(path, &st) == 0 &&
                        ((uint64_t)st.st_ctime <= w->sweep->damaged_until_s ||
                         st.st_ctime > time(NULL) + 3600); /* a clock set back */
    return is_due ? STRAY_REMOVE : STRAY_KEEP;
}

/* Earlier releases did not note the collection. Then it is the one that still has the shard. */
static const struct catalog_collection *find_owner(const struct stray_walk *w,
                                                   const struct catalog_map *m, const char *dir,
                                                   uint64_t shard)
{
    SCOPED(buf_release) struct buf name = buf_make(DISK_PATH_MAX);
    return node_file_read(w->n->config.disk, dir, STRAY_OWNER_FILE, &name, NULL) == SHOAL_OK
               ? catalog_map_find(m, buf_slice(&name))
               : node__collection_of(m, shard);
}

/* Only a map of the node's own cluster that is younger than the shard can tell that it is gone. */
static enum stray_verdict judge_replica(const struct stray_walk *w, const char *path,
                                        uint64_t shard)
{
    struct node *n = w->n;
    mutex_lock(&n->mutex);
    SCOPED(catalog_map_unref) struct catalog_map *m = n->map;
    const struct catalog_node *self = catalog_map_node(m, n->id);
    catalog_map_ref(m);
    mutex_unlock(&n->mutex);
    const struct catalog_collection *c = find_owner(w, m, path, shard);
    const struct slice asked = w->sweep->collection;
    if (self != NULL && shard != 0 && shard < m->next_shard &&
        (c == NULL || !zone_set_allows(&c->zones, self->zone)) &&
        node_read_cluster(n->config.disk, n->config.dir) == m->cluster) {
        return STRAY_REMOVE;
    }
    if (c != NULL && asked.len > 0 && !slice_is(asked, c->name)) {
        return STRAY_SKIP;
    }
    return strcmp(w->place, "damaged") == 0 ? judge_damaged(w, path) : STRAY_KEEP;
}

static enum stray_verdict judge(const struct stray_walk *w, const char *path, const char *name)
{
    const char *place = w->place != NULL ? w->place : name;
    const struct slice asked = w->sweep->collection;
    const bool is_aside = strcmp(place, "damaged") == 0 || strcmp(place, "diverged") == 0;
    if (is_aside) {
        return w->place == NULL ? STRAY_ENTER : judge_replica(w, path, strtoull(name, NULL, 10));
    }
    if (strstr(place, ".mdb-damaged-") != NULL) {
        return judge_damaged(w, path);
    }
    if (w->sweep->kept == NULL || ends_with(name, ".sha256")) {
        return STRAY_SKIP;
    }
    if (strcmp(place, "snapshots") == 0 && w->depth < 2 && !ends_with(name, ".snapshot")) {
        /* A collection's folder has its name, unless that had to be escaped. */
        const bool may_be_its = w->depth == 0 || asked.len == 0 || slice_is(asked, name) ||
                                strpbrk(name, "%.") != NULL;
        return may_be_its ? STRAY_ENTER : STRAY_SKIP;
    }
    if (strcmp(place, "shards") == 0 && w->depth == 1) {
        return node__holds(w->n, strtoull(name, NULL, 10)) ? STRAY_SKIP : STRAY_KEEP;
    }
    if (strcmp(place, "incoming") == 0) {
        return w->depth < 2 ? STRAY_ENTER : STRAY_KEEP;
    }
    if (w->depth > 0 || ends_with(name, ".diverged")) {
        return STRAY_KEEP;
    }
    return strcmp(name, "shards") == 0 || strcmp(name, "scratch") == 0 ||
                   strcmp(name, "restores") == 0
               ? STRAY_ENTER
               : STRAY_SKIP;
}

/* What goes away meanwhile is no failure. */
static bool visit(void *arg, const char *name)
{
    struct stray_walk *w = arg;
    const struct disk *disk = w->n->config.disk;
    char path[DISK_PATH_MAX];
    struct stat st;
    enum shoal_err rc = disk_join(path, sizeof(path), w->dir, name);
    enum stray_verdict verdict = rc == SHOAL_OK ? judge(w, path, name) : STRAY_SKIP;
    if (verdict != STRAY_SKIP && stat(path, &st) != 0) {
        verdict = STRAY_SKIP;
    }
    if (verdict == STRAY_ENTER && S_ISDIR(st.st_mode)) {
        struct stray_walk below = *w;
        below.dir = path;
        below.place = w->place != NULL ? w->place : name;
        below.depth++;
        rc = disk->list_dir(disk->arg, path, visit, &below, w->why);
        rc = rc == SHOAL_OK ? below.rc : rc;
    } else if (verdict == STRAY_REMOVE) {
        log_info("files that were put aside are erased", LOG_STR("path", path));
        rc = S_ISDIR(st.st_mode) ? disk->remove_tree(disk->arg, path, w->why)
                                 : disk->remove_file(disk->arg, path, w->why);
    } else if (verdict != STRAY_SKIP && w->sweep->kept != NULL) {
        const char *inside = path + strlen(w->n->config.dir) + 1;
        inside = arena_strndup(w->sweep->arena, inside, strlen(inside));
        rc = inside == NULL ? SHOAL_ENOMEM
                            : buf_append(w->sweep->kept, (const void *)&inside, sizeof(inside));
    }
    w->rc = rc == SHOAL_OK || rc == SHOAL_ENOTFOUND ? w->rc : rc;
    return true;
}

enum shoal_err stray_copies_sweep(struct node *n, const struct stray_sweep *sweep,
                                  struct errbuf *why)
{
    const struct disk *disk = n->config.disk;
    struct stray_walk w = { .n = n, .sweep = sweep, .dir = n->config.dir, .why = why };
    const enum shoal_err rc = disk->list_dir(disk->arg, w.dir, visit, &w, why);
    return rc == SHOAL_OK ? w.rc : rc;
}
