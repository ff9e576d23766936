#include "client/cli/folders/folder_mounts.h"

#include "base/disk.h"
#include "base/hash.h"
#include "base/scan.h"
#include "base/scope.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#define ESCAPED_MAX ((4 * DISK_PATH_MAX) + 1)

/* The first fields of a line of mountinfo. Its paths stay escaped, and "/" is empty. */
struct mount_entry {
    struct slice id, parent, device;
    struct slice root; /* the directory of the file system that shows at `point` */
    struct slice point;
};

enum shoal_err folder_mounts_read(struct buf *out)
{
    const struct disk *disk = disk_real();
    struct stat space;
    struct stat root;
    if (stat("/proc/self/ns/mnt", &space) == 0 && stat("/", &root) == 0) {
        (void)buf_printf(out, "%ju %ju %ju\n", (uintmax_t)space.st_ino, (uintmax_t)root.st_dev,
                         (uintmax_t)root.st_ino);
        (void)disk->read_whole(disk->arg, "/proc/self/mountinfo", out, NULL);
    }
    return out->failed;
}

/* --- tables ----------------------------------------------------------------------------------- */

static struct slice take_path(struct slice *line)
{
    const struct slice path = line_take(line, ' ');
    return slice_is(path, "/") ? SLICE_LIT("") : path;
}

static struct text_lines entries_of(struct slice table)
{
    (void)line_take(&table, '\n');
    return lines_of(table);
}

static bool next_entry(struct text_lines *entries, struct mount_entry *out)
{
    if (!lines_next(entries)) {
        return false;
    }
    out->id = line_take(&entries->line, ' ');
    out->parent = line_take(&entries->line, ' ');
    out->device = line_take(&entries->line, ' ');
    out->root = take_path(&entries->line);
    out->point = take_path(&entries->line);
    return true;
}

/* Writes the path as mountinfo does. */
static struct slice escape(const char *path, char room[ESCAPED_MAX])
{
    size_t len = 0;
    for (size_t i = 0; path[i] != '\0' && i < DISK_PATH_MAX; i++) {
        const bool is_plain = strchr(" \t\n\\", path[i]) == NULL;
        len += (size_t)snprintf(room + len, ESCAPED_MAX - len, is_plain ? "%c" : "\\%03o", path[i]);
    }
    return slice_make(room, len);
}

static bool lies_in(struct slice path, struct slice dir)
{
    return path.len >= dir.len && slice_equal(slice_make(path.data, dir.len), dir) &&
           (path.len == dir.len || path.data[dir.len] == '/');
}

/* Goes from mount to mount as the kernel does, since one may hide others. The table of a chroot may
 * have no mount for the path, and then its first line stands for the device. */
static struct mount_entry find_mount(struct slice table, struct slice path)
{
    const struct slice none = SLICE_LIT("");
    const struct text_lines lines = lines_of(table);
    struct mount_entry at = { none, none, lines_peek(&lines), none, none };
    for (;;) {
        struct mount_entry next = { .id = none };
        struct mount_entry m;
        for (struct text_lines entries = entries_of(table); next_entry(&entries, &m);) {
            const bool is_child = slice_equal(m.parent, at.id) && !slice_equal(m.id, at.id);
            if ((at.id.len == 0 || is_child) && lies_in(path, m.point) &&
                (next.id.len == 0 || m.point.len < next.point.len)) {
                next = m;
            }
        }
        if (next.id.len == 0) {
            return at;
        }
        at = next;
    }
}

/* --- hashes ----------------------------------------------------------------------------------- */

static uint64_t hash_more(uint64_t hash, struct slice text)
{
    return hash64_seeded(text.data, text.len, hash);
}

/* The hash is that of one text, wherever the mount has cut it in two. */
static uint64_t hash_origin(uint64_t hash, const struct mount_entry *m, struct slice path)
{
    char origin[2 * ESCAPED_MAX];
    const size_t len = slice_put(origin, sizeof(origin), 0, m->root);
    (void)slice_put(origin, sizeof(origin), len, line_from(path, m->point.len));
    return hash_more(hash, slice_from_str(origin));
}

/* Hashes the file system and the place of the path, and of each mount below it. */
static uint64_t hash_view(struct slice table, struct slice path)
{
    struct mount_entry m = find_mount(table, path);
    uint64_t sum = hash_origin(hash_more(0, m.device), &m, path);
    for (struct text_lines entries = entries_of(table); next_entry(&entries, &m);) {
        if (m.point.len > path.len && lies_in(m.point, path)) {
            sum += hash_more(hash_more(hash_more(0, m.device), m.root), m.point);
        }
    }
    return sum;
}

/* Processes of one namespace agree also if something was mounted after a table was read. */
bool folder_mounts_agree(struct slice other, const char *const *paths, size_t len)
{
    char room[ESCAPED_MAX];
    SCOPED(buf_release) struct buf own = buf_make(FOLDER_MOUNTS_BYTES_MAX);
    if (folder_mounts_read(&own) != SHOAL_OK) {
        return false;
    }
    const struct text_lines tables[] = { lines_of(buf_slice(&own)), lines_of(other) };
    if (slice_equal(lines_peek(&tables[0]), lines_peek(&tables[1]))) {
        return true;
    }
    for (size_t i = 0; i < len; i++) {
        const struct slice path = escape(paths[i], room);
        if (hash_view(buf_slice(&own), path) != hash_view(other, path)) {
            return false;
        }
    }
    return true;
}

uint64_t folder_mounts_origin(const char *const *paths, size_t len)
{
    char room[ESCAPED_MAX];
    SCOPED(buf_release) struct buf own = buf_make(FOLDER_MOUNTS_BYTES_MAX);
    uint64_t hash = 0;
    if (folder_mounts_read(&own) != SHOAL_OK || own.len == 0) {
        return 0;
    }
    for (size_t i = 0; i < len; i++) {
        const struct slice path = escape(paths[i], room);
        const struct mount_entry m = find_mount(buf_slice(&own), path);
        hash = hash_origin(hash, &m, path);
    }
    return hash;
}
