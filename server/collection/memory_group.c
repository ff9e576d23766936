#include "server/collection/memory_group.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define FILE_MAX 16384
#define PATH_LEN_MAX 4096

/* Where a version of control groups tells of memory. */
struct version {
    const char *below_mount;
    const char *limit, *used;
    const char *cache[2]; /* words of memory.stat */
};

static const struct version first = {
    .below_mount = "/memory",
    .limit = "memory.limit_in_bytes",
    .used = "memory.usage_in_bytes",
    .cache = { "total_inactive_file ", "total_active_file " },
};
static const struct version second = {
    .below_mount = "",
    .limit = "memory.max",
    .used = "memory.current",
    .cache = { "inactive_file ", "active_file " },
};

static bool read_text(const char *path, char out[FILE_MAX])
{
    size_t len = 0;
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return false;
    }
    for (ssize_t n = 1; n > 0 && len<FILE_MAX - 1; len += n> 0 ? (size_t)n : 0) {
        n = read(fd, out + len, FILE_MAX - 1 - len);
    }
    close(fd);
    out[len] = '\0';
    return len > 0;
}

/* False for "max", and where there is no such file. */
static bool read_bytes(const char *group, const char *name, uint64_t *out)
{
    char path[PATH_LEN_MAX + 64];
    char text[FILE_MAX];
    char *end = text;
    (void)snprintf(path, sizeof(path), "%s/%s", group, name);
    if (!read_text(path, text)) {
        return false;
    }
    *out = strtoull(text, &end, 10);
    return end > text;
}

/* The number behind a word at the beginning of a line, or 0. */
static uint64_t number_of(const char *text, const char *word)
{
    for (const char *line = text; line != NULL; line = strchr(line, '\n')) {
        line += *line == '\n';
        if (strncmp(line, word, strlen(word)) == 0) {
            return strtoull(line + strlen(word), NULL, 10);
        }
    }
    return 0;
}

/* Raises *out to the share of its limit that a group uses. False when it has none. */
static bool see_group(const struct version *v, const char *group, uint64_t *out)
{
    char path[PATH_LEN_MAX + 64];
    char stat[FILE_MAX];
    uint64_t limit = 0;
    uint64_t used = 0;
    if (!read_bytes(group, v->limit, &limit) || limit == 0 || !read_bytes(group, v->used, &used)) {
        return false;
    }
    (void)snprintf(path, sizeof(path), "%s/memory.stat", group);
    const uint64_t cache = read_text(path, stat)
                               ? number_of(stat, v->cache[0]) + number_of(stat, v->cache[1])
                               : 0;
    const uint64_t percent = (used > cache ? used - cache : 0) / (limit / 100 + 1);
    *out = percent > *out ? percent : *out;
    return true;
}

/* The group of that path and all above it. */
static bool see_groups(const struct version *v, const char *mount, const char *path, uint64_t *out)
{
    char group[PATH_LEN_MAX];
    const size_t top = strlen(mount) + strlen(v->below_mount);
    const int len = snprintf(group, sizeof(group), "%s%s%s", mount, v->below_mount, path);
    if (len < 0 || (size_t)len >= sizeof(group)) {
        return false;
    }
    bool limited = see_group(v, group, out);
    for (size_t at = (size_t)len; at-- > top;) {
        if (group[at] == '/') {
            group[at] = '\0';
            limited |= see_group(v, group, out);
        }
    }
    return limited;
}

/* A line of /proc/self/cgroup is "4:memory:/path", with other controllers beside the memory's
 * perhaps, or "0::/path" in the second version. */
bool memory_group_percent(const char *groups_of_process, const char *mount, uint64_t *out)
{
    char text[FILE_MAX];
    bool limited = false;
    char *rest = text;
    *out = 0;
    if (!read_text(groups_of_process, text)) {
        return false;
    }
    for (char *line = strsep(&rest, "\n"); line != NULL; line = strsep(&rest, "\n")) {
        (void)strsep(&line, ":");
        const char *controllers = strsep(&line, ":");
        if (line == NULL) {
            continue;
        }
        if (controllers[0] == '\0') {
            limited |= see_groups(&second, mount, line, out);
        } else if (strstr(controllers, "memory") != NULL) {
            limited |= see_groups(&first, mount, line, out);
        }
    }
    return limited;
}
