/* Memory group: what the control groups of this process (containers, services) allow it and the
 * processes beside it, and what they use of that.
 *
 * A group's limit holds for all groups below it too, so the nearest one to its limit counts. Both
 * versions of control groups are read. In a container the process's path may be that of the host
 * while its own group is mounted at the top: paths that are not there are passed over.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_MEMORY_GROUP_H
#define SHOAL_SERVER_MEMORY_GROUP_H

#include <stdbool.h>
#include <stdint.h>

#define MEMORY_GROUPS_OF_PROCESS "/proc/self/cgroup"
#define MEMORY_GROUPS_MOUNT "/sys/fs/cgroup"

/* How full the fullest group with a limit is, of which the cache of files does not count: the
 * kernel drops it when memory is wanted. False when there is no limit. */
bool memory_group_percent(const char *groups_of_process, const char *mount, uint64_t *out);

#endif
