/* A library to preload, which gives a process a wrong clock and a bad disk (machine_faults.py).
 * The test changes them through a shared file. The monotonic clock stays as it is. */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

struct faults {
    _Atomic int64_t ahead_s;
    _Atomic int64_t sync_ms; /* A sync that waits ends early when this is lowered. */
    _Atomic int64_t sync_errno;
};

static struct faults none;
static struct faults *faults = &none;
static int (*real_clock_gettime)(clockid_t id, struct timespec *t);

__attribute__((constructor)) static void attach(void)
{
    const char *path = getenv("SHOAL_TEST_MACHINE");
    const int fd = path == NULL ? -1 : open(path, O_RDONLY | O_CLOEXEC);
    *(void **)&real_clock_gettime = dlsym(RTLD_NEXT, "clock_gettime");
    if (fd >= 0) {
        faults = mmap(NULL, sizeof(*faults), PROT_READ, MAP_SHARED, fd, 0);
        close(fd);
    }
    if (faults == MAP_FAILED) {
        abort();
    }
}

/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name) */
int clock_gettime(clockid_t id, struct timespec *t)
{
    const int rc = real_clock_gettime != NULL ? real_clock_gettime(id, t)
                                              : (int)syscall(SYS_clock_gettime, id, t);
    if (rc == 0 && id == CLOCK_REALTIME) {
        t->tv_sec += faults->ahead_s;
    }
    return rc;
}

time_t time(time_t *out)
{
    struct timespec t;
    (void)clock_gettime(CLOCK_REALTIME, &t);
    if (out != NULL) {
        *out = t.tv_sec;
    }
    return t.tv_sec;
}

static int sync_badly(long call, int fd)
{
    for (int64_t ms = 0; ms < faults->sync_ms; ms += 50) {
        (void)usleep(50000); /* style: the delay is the fault itself */
    }
    const int failure = (int)faults->sync_errno;
    if (failure != 0) {
        errno = failure;
        return -1;
    }
    return (int)syscall(call, fd);
}

int fsync(int fd)
{
    return sync_badly(SYS_fsync, fd);
}

int fdatasync(int fd)
{
    return sync_badly(SYS_fdatasync, fd);
}
/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */
