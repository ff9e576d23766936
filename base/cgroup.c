/* /proc/self/cgroup has a line for each hierarchy that the process is in, "ID:CONTROLLERS:PATH";
 * that of version 2 is "0::PATH". The limit is in a file below the root and PATH, and each group
 * above may have a lower one. Inside a container PATH may be the host's name of the group while the
 * group itself is mounted at the root: so what is missing on the way up is passed over. */
#include "base/cgroup.h"

#include "base/disk.h"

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

/* The least limit of the group and of those above it. */
static double least(const char *root, const char *path, double (*limit_of)(const char *group))
{
    char group[DISK_PATH_MAX];
    const int len = snprintf(group, sizeof(group), "%s%s", root, path);
    if (len < 0 || (size_t)len >= sizeof(group)) {
        return 0;
    }
    double limit = 0;
    for (char *end = group + len; end != NULL; end = strrchr(group + strlen(root), '/')) {
        *end = '\0';
        const double own = limit_of(group);
        limit = own > 0 && (limit == 0 || own < limit) ? own : limit;
    }
    return limit;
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

static double find_limit(const char *of_process, const char *root, const char *controller,
                         double (*limit_v2)(const char *group),
                         double (*limit_v1)(const char *group))
{
    char line[LINE_MAX_BYTES];
    double limit = 0;
    FILE *file = fopen(of_process, "re");
    if (file == NULL) {
        return 0;
    }
    while (limit == 0 && fgets(line, sizeof(line), file) != NULL) {
        line[strcspn(line, "\n")] = '\0';
        char *controllers = strchr(line, ':');
        char *path = controllers == NULL ? NULL : strchr(controllers + 1, ':');
        if (path == NULL) {
            continue;
        }
        *controllers++ = '\0';
        *path++ = '\0';
        if (controllers[0] == '\0') {
            limit = least(root, path, limit_v2);
        } else if (has_controller(controllers, controller)) {
            char hierarchy[DISK_PATH_MAX];
            limit = disk_join(hierarchy, sizeof(hierarchy), root, controller) == SHOAL_OK
                        ? least(hierarchy, path, limit_v1)
                        : 0;
        }
    }
    fclose(file);
    return limit;
}

double cgroup_cores(const char *of_process, const char *root)
{
    return find_limit(of_process, root, "cpu", cores_v2, cores_v1);
}

uint64_t cgroup_memory_bytes(const char *of_process, const char *root)
{
    return (uint64_t)find_limit(of_process, root, "memory", memory_v2, memory_v1);
}

uint64_t cgroup_usable_bytes(void)
{
    const uint64_t machine = (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE);
    const uint64_t group = cgroup_memory_bytes(CGROUP_OF_PROCESS, CGROUP_ROOT);
    return group > 0 && group < machine ? group : machine;
}
