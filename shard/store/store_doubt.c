#include "shard/store/store_doubt.h"

#include "base/disk.h"
#include "base/log.h"
#include "shard/store/store_mdb.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* A first line that says which file was read, and the finding. */
#define WHICH_MAX 96
#define TEXT_MAX (WHICH_MAX + ERRBUF_TEXT_MAX + 64)

static enum shoal_err doubt_path(char out[DISK_PATH_MAX], const char *path, struct errbuf *why)
{
    const int len = snprintf(out, DISK_PATH_MAX, "%s-doubt", path);
    return len > 0 && len < DISK_PATH_MAX
               ? SHOAL_OK
               : err_set(why, SHOAL_ETOOBIG, "the path of %s is too long", path);
}

enum shoal_err store_doubt(const char *path, struct errbuf *why)
{
    char doubt[DISK_PATH_MAX];
    const enum shoal_err rc = doubt_path(doubt, path, why);
    if (rc != SHOAL_OK || access(path, F_OK) != 0) {
        return rc;
    }
    /* One that has a finding keeps it. */
    const int fd = open(doubt, O_WRONLY | O_CREAT | O_CLOEXEC, DISK_FILE_MODE);
    if (fd < 0) {
        return err_errno(why, errno, "cannot make %s", doubt);
    }
    close(fd);
    return SHOAL_OK;
}

/* Changes with every write to the file, and when another takes its place. */
static void which_file(const struct stat *st, char out[WHICH_MAX])
{
    (void)snprintf(out, WHICH_MAX, "%ju %jd %jd.%09ld\n", (uintmax_t)st->st_ino,
                   (intmax_t)st->st_size, (intmax_t)st->st_ctim.tv_sec, st->st_ctim.tv_nsec);
}

/* What was found of a file that is as it was then; SHOAL_OK: nothing is known. */
static enum shoal_err known_finding(const char *doubt, const char *which, struct errbuf *why)
{
    const struct disk *disk = disk_real();
    struct buf text;
    buf_init(&text, TEXT_MAX);
    enum shoal_err rc = disk->read_whole(disk->arg, doubt, &text, why);
    const size_t len = strlen(which);
    if (rc == SHOAL_OK && text.len > len && memcmp(text.data, which, len) == 0) {
        rc = err_set(why, SHOAL_ECORRUPT, "%.*s", (int)(text.len - len), text.data + len);
    }
    buf_release(&text);
    return rc;
}

/* What cannot be kept is found again. */
static void keep_finding(const char *doubt, const char *which, const char *finding)
{
    const struct disk *disk = disk_real();
    char text[TEXT_MAX];
    (void)snprintf(text, sizeof(text), "%s%s", which, finding);
    (void)disk->write_whole(disk->arg, doubt, text, strlen(text), NULL);
}

static enum shoal_err check(const struct store_check *of, struct errbuf *why)
{
    const enum shoal_err rc = store_check(of, why);
    return rc == SHOAL_ECORRUPT || rc == SHOAL_EIO
               ? err_set(why, rc, "%s; put a sound copy of the file in its place", why->text)
               : rc;
}

enum shoal_err store_doubt__settle(const struct store_check *pages, struct errbuf *why)
{
    const struct disk *disk = disk_real();
    struct store_check of = *pages;
    struct errbuf found = { 0 };
    char doubt[DISK_PATH_MAX];
    char which[WHICH_MAX];
    struct stat st;
    enum shoal_err rc = doubt_path(doubt, of.path, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (fstat(of.fd, &st) != 0) {
        return err_errno(why, errno, "stat of %s", of.path);
    }
    const bool in_doubt = access(doubt, F_OK) == 0;
    which_file(&st, which);
    rc = in_doubt ? known_finding(doubt, which, why) : SHOAL_OK;
    if (rc != SHOAL_OK) {
        return rc;
    }
    of.whole = in_doubt;
    of.tree_pages_max = in_doubt ? 0 : DOUBT_TREE_PAGES;
    rc = check(&of, &found);
    if (rc == SHOAL_OK) {
        return in_doubt ? disk->remove_file(disk->arg, doubt, why) : SHOAL_OK;
    }
    if (rc != SHOAL_ENOMEM) {
        keep_finding(doubt, which, found.text);
    }
    return err_set(why, rc, "%s", err_why(&found, rc));
}

enum shoal_err store_scrub(struct store *s, const atomic_bool *cancel, store_entry_fn *entry,
                           void *arg, struct errbuf *why)
{
    struct store_pin *pin = NULL;
    struct errbuf found = { 0 };
    enum shoal_err rc = store__pin(s, &pin, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct store_check of = { .fd = pin->fd,
                                    .path = store__path(s),
                                    .metas = pin->metas,
                                    .metas_len = pin->metas_len,
                                    .entry = entry,
                                    .entry_arg = arg,
                                    .cancel = cancel };
    rc = check(&of, &found);
    store__unpin(pin);
    if (rc == SHOAL_ECORRUPT || rc == SHOAL_EIO) {
        store__condemn(s, rc);
        (void)store_doubt(store__path(s), NULL); /* without it, the same is found again */
    }
    if (rc != SHOAL_OK) {
        return err_set(why, rc, "%s", err_why(&found, rc));
    }
    store_trust(s);
    return SHOAL_OK;
}

void store_trust(struct store *s)
{
    atomic_store(&s->sound, true);
}

bool store_is_trusted(const struct store *s)
{
    return atomic_load(&s->sound);
}
