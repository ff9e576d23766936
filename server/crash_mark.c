#include "server/crash_mark.h"

#include "base/disk.h"
#include "base/log.h"
#include "base/thread.h"
#include "shard/store/store_doubt.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define MARK "crashed"

static const int faults[] = { THREAD_FAULTS };
#define FAULTS_LEN (sizeof(faults) / sizeof(faults[0]))

/* --- leaving it ------------------------------------------------------------------------------- */

/* Written before the handlers are in force, and never again. */
static char mark_path[DISK_PATH_MAX];
static struct sigaction before[FAULTS_LEN];

/* Calls nothing that is not safe in a signal handler (signal-safety(7)). */
static void on_fault(int number, siginfo_t *info, void *context)
{
    static const char told[] = "shoald: a fault ends this process; the next one checks its files "
                               "before it uses them\n";
    const int saved = errno;
    (void)context;
    const int fd = open(mark_path, O_WRONLY | O_CREAT | O_CLOEXEC, DISK_FILE_MODE);
    if (fd >= 0) {
        close(fd);
    }
    const ssize_t n = write(2, told, sizeof(told) - 1);
    (void)n;
    for (size_t i = 0; i < FAULTS_LEN; i++) {
        if (faults[i] == number) {
            (void)sigaction(number, &before[i], NULL);
        }
    }
    if (info->si_code <= 0) { /* sent, not met: it does not come again by itself */
        (void)raise(number);
    }
    errno = saved;
}

enum shoal_err crash_mark_arm(const char *data_dir, struct errbuf *why)
{
    if (disk_join(mark_path, sizeof(mark_path), data_dir, MARK) != SHOAL_OK) {
        return err_set(why, SHOAL_ETOOBIG, "the data directory's path is too long");
    }
    struct sigaction action = { .sa_sigaction = on_fault, .sa_flags = SA_SIGINFO };
    sigemptyset(&action.sa_mask);
    for (size_t i = 0; i < FAULTS_LEN; i++) {
        (void)sigaction(faults[i], &action, &before[i]);
    }
    return SHOAL_OK;
}

/* --- finding it ------------------------------------------------------------------------------- */

struct doubting {
    const char *shards; /* the directory */
    enum shoal_err rc;
    struct errbuf why;
};

static void doubt(struct doubting *d, const char *dir, const char *file)
{
    char path[DISK_PATH_MAX];
    struct errbuf why = { 0 };
    enum shoal_err rc = disk_join(path, sizeof(path), dir, file);
    if (rc == SHOAL_OK) {
        rc = store_doubt(path, &why);
    }
    if (rc != SHOAL_OK && d->rc == SHOAL_OK) {
        d->rc = rc;
        d->why = why;
    }
}

static bool doubt_shard(void *arg, const char *name)
{
    struct doubting *d = arg;
    char dir[DISK_PATH_MAX];
    if (disk_join(dir, sizeof(dir), d->shards, name) == SHOAL_OK) {
        doubt(d, dir, "state.mdb");
    }
    return true;
}

static enum shoal_err doubt_all(const struct disk *disk, const char *data_dir, struct errbuf *why)
{
    char shards[DISK_PATH_MAX];
    struct errbuf none = { 0 };
    struct doubting d = { .shards = shards };
    enum shoal_err rc = disk_join(shards, sizeof(shards), data_dir, "shards");
    if (rc != SHOAL_OK) {
        return rc;
    }
    doubt(&d, data_dir, "log.mdb");
    doubt(&d, data_dir, "catalog.mdb");
    rc = disk->list_dir(disk->arg, shards, doubt_shard, &d, &none);
    if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND) {
        return err_set(why, rc, "%s", err_why(&none, rc));
    }
    return d.rc == SHOAL_OK ? SHOAL_OK : err_set(why, d.rc, "%s", err_why(&d.why, d.rc));
}

void crash_mark_settle(const struct disk *disk, const char *data_dir)
{
    char mark[DISK_PATH_MAX];
    struct errbuf why = { 0 };
    if (disk_join(mark, sizeof(mark), data_dir, MARK) != SHOAL_OK || access(mark, F_OK) != 0) {
        return;
    }
    log_warn("the last process here ended by a fault: all files are checked before they are used",
             LOG_STR("dir", data_dir));
    enum shoal_err rc = doubt_all(disk, data_dir, &why);
    if (rc == SHOAL_OK) {
        rc = disk->remove_file(disk->arg, mark, &why);
    }
    if (rc != SHOAL_OK) {
        log_warn("not all files are checked", LOG_ERR(rc, &why));
    }
}
