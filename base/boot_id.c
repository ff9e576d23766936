#include "base/boot_id.h"

#include <fcntl.h>
#include <pthread.h>
#include <unistd.h>

static char line[64];
static ssize_t line_len;

static void read_line(void)
{
    const int fd = open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC);
    if (fd >= 0) {
        line_len = read(fd, line, sizeof(line));
        close(fd);
    }
}

struct slice boot_id(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    (void)pthread_once(&once, read_line);
    return slice_make(line, line_len > 0 ? (size_t)line_len : 0);
}
