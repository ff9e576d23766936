#include "server/collection/memory_use.h"

#include "base/old_glibc.h"
#include "server/collection/memory_group.h"

#include <fcntl.h>
#include <malloc.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

struct pages {
    uint64_t resident;
    uint64_t mapped; /* of these: of files */
};

/* /proc/self/statm: size, resident, shared, .. */
static bool count_pages(struct pages *out)
{
    char text[128];
    const int fd = open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
    const ssize_t n = fd < 0 ? -1 : read(fd, text, sizeof(text) - 1);
    if (fd >= 0) {
        close(fd);
    }
    *out = (struct pages){ 0 };
    if (n <= 0) {
        return false;
    }
    text[n] = '\0';
    char *at = strchr(text, ' ');
    if (at == NULL) {
        return false;
    }
    out->resident = strtoull(at, &at, 10);
    out->mapped = strtoull(at, NULL, 10);
    return true;
}

bool memory_use(struct memory_use *out)
{
    struct pages pages;
    const long page = sysconf(_SC_PAGESIZE);
    const struct mallinfo2 heap = mallinfo2();
    const bool known = count_pages(&pages) && page > 0;
    *out = (struct memory_use){ .resident_bytes = known ? pages.resident * (uint64_t)page : 0,
                                .allocated_bytes = heap.uordblks + heap.hblkhd,
                                .retained_bytes = heap.fordblks };
    return known;
}

/* What the machine has, or less if the process may allocate less. */
static uint64_t limit_bytes(uint64_t page)
{
    const long pages = sysconf(_SC_PHYS_PAGES);
    uint64_t limit = pages > 0 ? (uint64_t)pages * page : UINT64_MAX;
    struct rlimit data;
    if (getrlimit(RLIMIT_DATA, &data) == 0 && data.rlim_cur < limit) {
        limit = data.rlim_cur;
    }
    return limit;
}

bool memory_use_percent(uint64_t *out)
{
    struct pages pages;
    uint64_t of_group = 0;
    const long page = sysconf(_SC_PAGESIZE);
    *out = 0;
    if (!count_pages(&pages) || page <= 0) {
        return false;
    }
    const uint64_t used = (pages.resident - pages.mapped) * (uint64_t)page;
    *out = used / (limit_bytes((uint64_t)page) / 100 + 1);
    if (memory_group_percent(MEMORY_GROUPS_OF_PROCESS, MEMORY_GROUPS_MOUNT, &of_group)) {
        *out = of_group > *out ? of_group : *out;
    }
    return true;
}
