/* /proc/self/cgroup has a line for each hierarchy that the process is in, "ID:CONTROLLERS:PATH";
 * that of version 2 is "0::PATH". The limit is in a file below the root and PATH, and each group
 * above may have a lower one. Inside a container PATH may be the host's name of the group while the
 * group itself is mounted at the root: so what is missing on the way up is passed over. */
#include "base/cgroup.h"

#include "base/disk.h"
#include "base/scan.h"

#include <math.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define LINE_MAX_BYTES (DISK_PATH_MAX + 128)

/* The first line of a file of the group; "" when there is none. */
static void read_line(const char *group, const char *name, char *out, size_t out_len)
{
    char path[DISK_PATH_MAX];
    out[0] = '\0';
    if (disk_join(path, sizeof(path), group, name) != SHOAL_OK) {
        return;
    }
    FILE *file = fopen(path, "re");
    if (file != NULL) {
        if (fgets(out, (int)out_len, file) == NULL) {
            out[0] = '\0';
        }
        fclose(file);
    }
}

/* "QUOTA PERIOD", where "max" stands for no quota. */
static double cores_v2(const char *group)
{
    char line[64];
    char *end = NULL;
    read_line(group, "cpu.max", line, sizeof(line));
    const double quota_us = strtod(line, &end);
    const double period_us = strtod(end, NULL);
    return quota_us > 0 && period_us > 0 ? quota_us / period_us : 0;
}

/* A file for each of the two; a quota of -1 is none. */
static double cores_v1(const char *group)
{
    char quota[64];
    char period[64];
    read_line(group, "cpu.cfs_quota_us", quota, sizeof(quota));
    read_line(group, "cpu.cfs_period_us", period, sizeof(period));
    const double quota_us = strtod(quota, NULL);
    const double period_us = strtod(period, NULL);
    return quota_us > 0 && period_us > 0 ? quota_us / period_us : 0;
}

/* Above memory.high the kernel slows the group to a crawl, so that is a limit like memory.max.
 * "max" is no number, and so no limit. */
static double memory_v2(const char *group)
{
    char line[64];
    read_line(group, "memory.max", line, sizeof(line));
    const double max = strtod(line, NULL);
    read_line(group, "memory.high", line, sizeof(line));
    const double high = strtod(line, NULL);
    return high > 0 && (max == 0 || high < max) ? high : max;
}

/* No limit is written as a number near 2 to the power of 63. */
static double memory_v1(const char *group)
{
    char line[64];
    read_line(group, "memory.limit_in_bytes", line, sizeof(line));
    const double bytes = strtod(line, NULL);
    return bytes < 0x1p62 ? bytes : 0;
}

/* The number in a file of the group; 0 for "max", and where there is no such file. */
static uint64_t read_bytes(const char *group, const char *name)
{
    char line[64];
    read_line(group, name, line, sizeof(line));
    return strtoull(line, NULL, 10);
}

/* The cache of files. Version 1 puts a prefix before the names that include the groups below. */
static uint64_t cache_bytes(const char *group, const char *prefix)
{
    char path[DISK_PATH_MAX];
    char line[128];
    uint64_t bytes = 0;
    FILE *file = disk_join(path, sizeof(path), group, "memory.stat") == SHOAL_OK ? fopen(path, "re")
                                                                                 : NULL;
    if (file == NULL) {
        return 0;
    }
    while (fgets(line, sizeof(line), file) != NULL) {
        const struct slice name = slice_make(line, strcspn(line, " "));
        if (slice_begins(name, prefix) &&
            line_is_one_of(line_from(name, strlen(prefix)), "active_file inactive_file")) {
            bytes += strtoull(line + name.len, NULL, 10);
        }
    }
    fclose(file);
    return bytes;
}

static double percent_of(uint64_t limit, uint64_t used, uint64_t cache)
{
    const uint64_t percent = limit == 0 || used < cache ? 0 : (used - cache) / (limit / 100 + 1);
    return (double)percent;
}

static double percent_v2(const char *group)
{
    return percent_of(read_bytes(group, "memory.max"), read_bytes(group, "memory.current"),
                      cache_bytes(group, ""));
}

static double percent_v1(const char *group)
{
    return percent_of(read_bytes(group, "memory.limit_in_bytes"),
                      read_bytes(group, "memory.usage_in_bytes"), cache_bytes(group, "total_"));
}

/* A figure of a group, in each version; 0: the group has none. */
struct cgroup_figure {
    const char *controller;
    double (*of_v2)(const char *group);
    double (*of_v1)(const char *group);
    double (*choose)(double a, double b); /* fmin or fmax */
};

/* Chooses among the figures of the group and of those above it. */
static double walk_up(const struct cgroup_figure *f, const char *root, const char *path, bool is_v1)
{
    char group[DISK_PATH_MAX];
    const int top = snprintf(group, sizeof(group), "%s%s%s", root, is_v1 ? "/" : "",
                             is_v1 ? f->controller : "");
    if (top < 0 || (size_t)top + strlen(path) >= sizeof(group)) {
        return 0;
    }
    double figure = 0;
    for (char *end = stpcpy(group + top, path); end != NULL; end = strrchr(group + top, '/')) {
        *end = '\0';
        const double own = is_v1 ? f->of_v1(group) : f->of_v2(group);
        figure = own <= 0 ? figure : figure == 0 ? own : f->choose(own, figure);
    }
    return figure;
}

static bool has_controller(const char *controllers, const char *name)
{
    for (const char *at = controllers; *at != '\0'; at += at[0] == ',') {
        const size_t len = strcspn(at, ",");
        if (len == strlen(name) && memcmp(at, name, len) == 0) {
            return true;
        }
        at += len;
    }
    return false;
}

static double find_figure(const struct cgroup_figure *f, const char *of_process, const char *root)
{
    char line[LINE_MAX_BYTES];
    double figure = 0;
    FILE *file = fopen(of_process, "re");
    if (file == NULL) {
        return 0;
    }
    while (figure == 0 && fgets(line, sizeof(line), file) != NULL) {
        line[strcspn(line, "\n")] = '\0';
        char *controllers = strchr(line, ':');
        char *path = controllers == NULL ? NULL : strchr(controllers + 1, ':');
        if (path == NULL) {
            continue;
        }
        *controllers++ = '\0';
        *path++ = '\0';
        if (controllers[0] == '\0' || has_controller(controllers, f->controller)) {
            figure = walk_up(f, root, path, controllers[0] != '\0');
        }
    }
    fclose(file);
    return figure;
}

double cgroup_cores(const char *of_process, const char *root)
{
    static const struct cgroup_figure cores = { "cpu", cores_v2, cores_v1, fmin };
    return find_figure(&cores, of_process, root);
}

uint64_t cgroup_memory_bytes(const char *of_process, const char *root)
{
    static const struct cgroup_figure bytes = { "memory", memory_v2, memory_v1, fmin };
    return (uint64_t)find_figure(&bytes, of_process, root);
}

uint64_t cgroup_memory_percent(const char *of_process, const char *root)
{
    static const struct cgroup_figure percent = { "memory", percent_v2, percent_v1, fmax };
    return (uint64_t)find_figure(&percent, of_process, root);
}

uint64_t cgroup_usable_bytes(void)
{
    const uint64_t machine = (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE);
    const uint64_t group = cgroup_memory_bytes(CGROUP_OF_PROCESS, CGROUP_ROOT);
    return group > 0 && group < machine ? group : machine;
}
