/* Disk: the file system behind a small interface, so that tests can make it full, make it fail and
 * count its calls. LMDB does its own I/O; tests make its system calls fail instead.
 *
 * All calls block. Errors are SHOAL_EIO, SHOAL_EFULL (no space), SHOAL_ENOTFOUND, SHOAL_EEXISTS and
 * SHOAL_ENOMEM, each with the path in `why`.
 *
 * Threads: any, if the implementation says so; disk_real() does. */
#ifndef SHOAL_BASE_DISK_H
#define SHOAL_BASE_DISK_H

#include "base/buf.h"
#include "base/err.h"

#include <stdbool.h>
#include <stdint.h>

/* Longest path we build, terminator included. */
#define DISK_PATH_MAX 1024
/* Files with data are their owner's alone. */
#define DISK_FILE_MODE 0600

struct disk_space {
    uint64_t free_bytes; /* what an ordinary user may still write */
    uint64_t total_bytes;
};

struct disk {
    /* Creates the directory and its missing parents, durably; existing is fine. */
    enum shoal_err (*make_dir)(void *arg, const char *path, struct errbuf *why);
    /* Calls `each` with every name in the directory but "." and "..", until it returns false. */
    enum shoal_err (*list_dir)(void *arg, const char *path,
                               bool (*each)(void *each_arg, const char *name), void *each_arg,
                               struct errbuf *why);
    /* Writes a new file, syncs it, renames it to `path` and syncs the directory. After success the
     * content is durable; after a failure or a crash the old content is still there. */
    enum shoal_err (*write_whole)(void *arg, const char *path, const void *data, size_t len,
                                  struct errbuf *why);
    /* Appends the whole file to `out`, whose maximum bounds it. */
    enum shoal_err (*read_whole)(void *arg, const char *path, struct buf *out, struct errbuf *why);
    /* Makes an existing file's bytes durable. */
    enum shoal_err (*sync_file)(void *arg, const char *path, struct errbuf *why);
    enum shoal_err (*sync_dir)(void *arg, const char *path, struct errbuf *why);
    /* Replaces `to` if it exists; durable only after sync_dir. */
    enum shoal_err (*rename)(void *arg, const char *from, const char *to, struct errbuf *why);
    enum shoal_err (*remove_file)(void *arg, const char *path, struct errbuf *why);
    /* Removes a directory and all below it; a missing one is fine. Follows no links. */
    enum shoal_err (*remove_tree)(void *arg, const char *path, struct errbuf *why);
    enum shoal_err (*size)(void *arg, const char *path, uint64_t *bytes_out, struct errbuf *why);
    enum shoal_err (*space)(void *arg, const char *path, struct disk_space *out,
                            struct errbuf *why);
    void *arg;
};

/* The real file system. Only the owner may use the files and directories that it creates, and
 * make_dir calls disk_restrict for a directory that exists. Static, thread-safe. */
const struct disk *disk_real(void);
/* The real file system for what other users may read, such as models: the umask decides. */
const struct disk *disk_shared(void);

/* Leaves a directory or regular file that everybody has access to to its owner alone, and logs
 * that. It does not touch what is missing, another user's, sticky like /tmp, or open to its group
 * and to nobody else, which is how an operator shares it on purpose. */
void disk_restrict(const char *path);

/* Gives the path of `name` in ~/.local/share/shoal, or where XDG_DATA_HOME says. SHOAL_ENOTFOUND
 * when there is no home. */
SHOAL_MUST_CHECK enum shoal_err disk_data_path(const char *name, char out[DISK_PATH_MAX],
                                               struct errbuf *why);

#define DISK_AT_POSITION UINT64_MAX /* as an offset: the descriptor's own position */

/* Writes all bytes at `offset`, also after signals and short writes. Returns 0 or an errno value.
 */
int disk_write_all(int fd, struct slice bytes, uint64_t offset);
/* Reads `len` bytes at *offset, and advances *offset by what was read. Returns 0, an errno value,
 * or -1 if the file ends before that. */
int disk_read_all(int fd, void *to, size_t len, uint64_t *offset);

/* Joins with one '/'. SHOAL_ETOOBIG when it does not fit. */
enum shoal_err disk_join(char *out, size_t out_len, const char *dir, const char *name);

#endif
