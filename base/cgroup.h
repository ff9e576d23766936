/* Cgroup: the limits that the control group of this process sets, as in containers and services.
 * Reads versions 1 and 2.
 *
 * Threads: any; each call reads files. */
#ifndef SHOAL_BASE_CGROUP_H
#define SHOAL_BASE_CGROUP_H

#include <stdint.h>

/* Where the kernel shows them. Tests pass directories of their own. */
#define CGROUP_OF_PROCESS "/proc/self/cgroup"
#define CGROUP_ROOT "/sys/fs/cgroup"

/* The CPU time that the group may use, in cores (1.5 is one and a half); 0: no limit. */
double cgroup_cores(const char *of_process, const char *root);
/* The memory that the group may use; 0: no limit. */
uint64_t cgroup_memory_bytes(const char *of_process, const char *root);
/* The memory of the machine, or what the group of this process may use if that is less. */
uint64_t cgroup_usable_bytes(void);

#endif
