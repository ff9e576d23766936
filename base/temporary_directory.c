#include "base/temporary_directory.h"

#include "base/disk.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define PREFIX "shoal-temporary-"
#define TEMPLATE PREFIX "XXXXXX"
/* Another process may take a new directory for an abandoned one, until it is locked. */
#define ATTEMPTS_MAX 16

struct temporary_directory {
    struct temporary_directory *next;
    int fd; /* carries the lock; -1 in a forked process */
    char path[DISK_PATH_MAX];
};

static struct mutex mutex = { .m = PTHREAD_MUTEX_INITIALIZER }; /* guards the next two */
static struct temporary_directory *all;
static char swept[PATH_MAX];

static void before_fork(void)
{
    mutex_lock(&mutex);
}

static void in_parent(void)
{
    mutex_unlock(&mutex);
}

/* The child must neither remove the directories, nor keep them locked when its parent has gone. */
static void in_child(void)
{
    for (; all != NULL; all = all->next) {
        (void)close(all->fd);
        all->fd = -1;
    }
    swept[0] = '\0';
    mutex_unlock(&mutex);
}

__attribute__((constructor)) static void watch_forks(void)
{
    if (pthread_atfork(before_fork, in_parent, in_child) != 0) {
        abort(); /* There is no memory, before the program has begun. */
    }
}

/* Returns a descriptor with the lock, or -1 and errno. EWOULDBLOCK: the directory is another's. */
static int lock(const char *path)
{
    struct stat opened;
    struct stat named;
    const int fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0) {
        return -1;
    }
    const bool is_locked = flock(fd, LOCK_EX | LOCK_NB) == 0 && fstat(fd, &opened) == 0 &&
                           lstat(path, &named) == 0;
    const int error = is_locked ? EWOULDBLOCK : errno;
    if (is_locked && opened.st_ino == named.st_ino && opened.st_uid == geteuid()) {
        return fd;
    }
    (void)close(fd);
    errno = error;
    return -1;
}

static void remove_all(const char *path)
{
    struct errbuf why = { 0 };
    const enum shoal_err rc = disk_real()->remove_tree(disk_real()->arg, path, &why);
    if (rc != SHOAL_OK) {
        log_warn("a temporary directory stays", LOG_STR("path", path), LOG_ERR(rc, &why));
    }
}

static bool remove_if_abandoned(void *place, const char *name)
{
    char path[DISK_PATH_MAX];
    if (strlen(name) != strlen(TEMPLATE) || strncmp(name, PREFIX, strlen(PREFIX)) != 0 ||
        disk_join(path, sizeof(path), place, name) != SHOAL_OK) {
        return true;
    }
    const int fd = lock(path);
    if (fd >= 0) {
        remove_all(path);
        (void)close(fd);
    }
    return true;
}

static void sweep_once(char *place)
{
    mutex_lock(&mutex);
    const bool is_swept = strcmp(swept, place) == 0;
    memcpy(swept, place, strlen(place) + 1);
    mutex_unlock(&mutex);
    if (!is_swept) { /* A place may be writable and yet not readable. */
        (void)disk_real()->list_dir(disk_real()->arg, place, remove_if_abandoned, place, NULL);
    }
}

static enum shoal_err make(struct temporary_directory *d, const char *place, struct errbuf *why)
{
    for (int attempt = 1;; attempt++) {
        if (disk_join(d->path, sizeof(d->path), place, TEMPLATE) != SHOAL_OK) {
            return err_set(why, SHOAL_EINVAL, "the path in TMPDIR is too long");
        }
        if (mkdtemp(d->path) == NULL) {
            return err_errno(why, errno, "cannot make a directory in %s", place);
        }
        d->fd = lock(d->path);
        if (d->fd >= 0) {
            return SHOAL_OK;
        }
        const int error = errno;
        (void)rmdir(d->path);
        if ((error != EWOULDBLOCK && error != ENOENT) || attempt == ATTEMPTS_MAX) {
            return err_errno(why, error, "cannot lock %s", d->path);
        }
    }
}

enum shoal_err temporary_directory_new(struct temporary_directory **out, struct errbuf *why)
{
    char place[PATH_MAX];
    const char *named = getenv("TMPDIR");
    named = named != NULL && named[0] != '\0' ? named : "/tmp";
    *out = NULL;
    if (realpath(named, place) == NULL) {
        return err_errno(why, errno, "%s, the place for temporary files (TMPDIR)", named);
    }
    sweep_once(place);
    SCOPED(mem_free) struct temporary_directory *d = mem_calloc(1, sizeof(*d));
    TRY_ALLOC(d);
    TRY(make(d, place, why));
    SCOPED_LOCK(&mutex);
    d->next = all;
    all = d;
    *out = TAKE(d);
    return SHOAL_OK;
}

void temporary_directory_free(struct temporary_directory *d)
{
    if (d == NULL || d->fd < 0) {
        return;
    }
    mutex_lock(&mutex);
    struct temporary_directory **link = &all;
    while (*link != d) {
        link = &(*link)->next;
    }
    *link = d->next;
    mutex_unlock(&mutex);
    remove_all(d->path);
    (void)close(d->fd);
    mem_free(d);
}

/* Other threads may still write. A later process removes the files that they add. */
__attribute__((destructor)) static void remove_at_exit(void)
{
    SCOPED_LOCK(&mutex);
    for (const struct temporary_directory *d = all; d != NULL; d = d->next) {
        (void)disk_real()->remove_tree(disk_real()->arg, d->path, NULL);
    }
}

const char *temporary_directory_path(const struct temporary_directory *d)
{
    return d->path;
}

bool temporary_directory_holds(const char *path)
{
    SCOPED_LOCK(&mutex);
    for (const struct temporary_directory *d = all; d != NULL; d = d->next) {
        const size_t len = strlen(d->path);
        if (strncmp(path, d->path, len) == 0 && (path[len] == '/' || path[len] == '\0')) {
            return true;
        }
    }
    return false;
}
