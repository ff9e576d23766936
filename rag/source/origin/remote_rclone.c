/* A remote of rclone as an origin. `rclone lsjson` lists it, and `rclone copy` brings a batch of
 * files into the scratch directory, from which each fetch takes one.
 *
 * The child gets no shell and none of the server's keys, and dies with the server. Its messages
 * quote URLs that may hold tokens, so only the names of folders are taken from them. */
#include "base/disk.h"
#include "base/json/json_members.h"
#include "base/log.h"
#include "base/old_glibc.h"
#include "base/scan.h"
#include "base/wait.h"
#include "rag/source/origin/remote.h"
#include "sync/files.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

/* rclone gives a silent connection up after a minute. This ends one that hangs otherwise. */
#define SILENCE_MINUTES 30
#define POLL_MS 50
#define LINE_BYTES_MAX (32U << 10)
#define VARIABLES_MAX 1024
#define LAST_WORDS "Failed to lsjson"
#define COMMON_FLAGS                                                           \
    "--ask-password=false", "--contimeout=30s", "--timeout=1m", "--retries=1", \
        "--use-server-modtime"

struct rclone_run {
    const struct remote_origin *remote;
    const char *const *argv;
    int input;            /* -1: none */
    int messages;         /* -1: they are dropped */
    origin_take_fn *take; /* NULL: the output is dropped */
    void *arg;
    size_t files;
    bool has_exited;  /* It has ended by itself. */
    bool is_complete; /* The listing has had its last line. */
};

/* --- the child -------------------------------------------------------------------------------- */

static void choose_environment(char *out[VARIABLES_MAX + 1])
{
    static const char *const wanted[] = { "RCLONE_",   "HOME=",          "PATH=",       "XDG_",
                                          "TMPDIR=",   "SSL_CERT_",      "HTTP_PROXY=", "KRB5",
                                          "NO_PROXY=", "SSH_AUTH_SOCK=", "HTTPS_PROXY=" };
    size_t len = 0;
    out[len++] = (char *)"TZ=UTC"; /* A file has the same version at every gateway. */
    for (char **entry = environ; *entry != NULL; entry++) {
        for (size_t i = 0; i < sizeof(wanted) / sizeof(wanted[0]) && len < VARIABLES_MAX; i++) {
            if (line_begins(slice_from_str(*entry), wanted[i])) {
                out[len++] = *entry;
            }
        }
    }
    out[len] = NULL;
}

static pid_t spawn(const struct rclone_run *run, int output)
{
    char *environment[VARIABLES_MAX + 1];
    sigset_t none;
    choose_environment(environment);
    sigemptyset(&none);
    const pid_t parent = getpid();
    const pid_t pid = fork();
    if (pid != 0) {
        return pid;
    }
    const int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    if (null >= 0 && dup2(run->input < 0 ? null : run->input, STDIN_FILENO) >= 0 &&
        dup2(output, STDOUT_FILENO) >= 0 &&
        dup2(run->messages < 0 ? null : run->messages, STDERR_FILENO) >= 0 &&
        sigprocmask(SIG_SETMASK, &none, NULL) == 0 && prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 &&
        getppid() == parent) {
        closefrom(STDERR_FILENO + 1);
        execve(run->remote->program, (char *const *)run->argv, environment);
    }
    _exit(127);
}

static enum shoal_err take_folder(const struct rclone_run *run, struct slice path, bool is_unlisted)
{
    char name[PATH_MAX];
    const size_t len = slice_put(name, sizeof(name) - 1, 0, path);
    name[len] = '/';
    return run->take(
        run->arg, &(struct origin_entry){ .name = { name, len + 1 }, .is_unlisted = is_unlisted });
}

/* A listing is a JSON array with one file or folder a line. */
static enum shoal_err take_line(struct rclone_run *run, struct slice line, struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct slice name;
    run->is_complete = slice_is(line, "]");
    if (run->take == NULL || run->is_complete || line.len == 0 || slice_is(line, "[")) {
        return SHOAL_OK;
    }
    if (json_parse(line_strip(line, ","), &doc, NULL) != SHOAL_OK ||
        !json_get_string(json_root(doc), "Path", &name)) {
        return err_set(why, SHOAL_EIO, "rclone's listing is malformed");
    }
    const struct slice time = json_string_or(json_root(doc), "ModTime", "");
    const bool is_folder = json_is_true(json_root(doc), "IsDir");
    const struct origin_entry entry = { name, time, json_u64_or(json_root(doc), "Size", 0),
                                        remote_seconds(time), false };
    run->files += !is_folder;
    return is_folder ? take_folder(run, name, false) : run->take(run->arg, &entry);
}

static enum shoal_err read_output(struct rclone_run *run, int fd, struct errbuf *why)
{
    char text[LINE_BYTES_MAX];
    size_t len = 0;
    for (int silent_ms = 0; silent_ms < SILENCE_MINUTES * 60000; silent_ms += POLL_MS) {
        struct pollfd output = { .fd = fd, .events = POLLIN };
        if (atomic_load(run->remote->cancel)) {
            return SHOAL_ECANCELED;
        }
        if (wait_poll(&output, 1, POLL_MS) <= 0) {
            continue;
        }
        const ssize_t got = read(fd, text + len, sizeof(text) - len);
        if (got <= 0) { /* After an error, the last line has no end. */
            return got < 0 || len == sizeof(text)
                       ? err_set(why, SHOAL_EIO, "rclone's output is cut short")
                   : len == 0 ? SHOAL_OK
                              : take_line(run, slice_make(text, len), why);
        }
        const struct slice all = slice_make(text, len + (size_t)got);
        size_t at = 0;
        for (size_t end = line_end(all, 0); end < all.len; end = line_end(all, at)) {
            TRY(take_line(run, slice_make(text + at, end - at), why));
            at = end + 1;
        }
        len = all.len - at;
        memmove(text, text + at, len);
        silent_ms = 0;
    }
    return err_set(why, SHOAL_ETIMEOUT, "rclone was silent for %d minutes", SILENCE_MINUTES);
}

static const char *path_of(const struct remote_origin *r)
{
    return r->place.address + strlen(SOURCE_RCLONE);
}

static enum shoal_err run_rclone(struct rclone_run *run, struct errbuf *why)
{
    int ends[2];
    int status = 0;
    if (pipe2(ends, O_CLOEXEC) != 0) {
        return err_errno(why, errno, "cannot start rclone");
    }
    const pid_t pid = spawn(run, ends[1]);
    const int problem = errno;
    (void)close(ends[1]);
    const enum shoal_err rc = pid < 0 ? err_errno(why, problem, "cannot start rclone")
                                      : read_output(run, ends[0], why);
    (void)close(ends[0]);
    if (pid > 0 && rc != SHOAL_OK) {
        (void)kill(pid, SIGKILL);
    }
    if (pid < 0 || wait_child(pid, &status) < 0 || rc != SHOAL_OK) {
        return rc != SHOAL_OK ? rc : err_errno(why, errno, "cannot wait for rclone");
    }
    run->has_exited = WIFEXITED(status);
    if (status == 0 && (run->take == NULL || run->is_complete)) {
        return SHOAL_OK;
    }
    return err_set(why, SHOAL_EIO,
                   "`rclone %s` of %s did not finish (%s %d); run it on the server to see why",
                   run->argv[1], path_of(run->remote), WIFEXITED(status) ? "exit code" : "signal",
                   WIFEXITED(status) ? WEXITSTATUS(status) : WTERMSIG(status));
}

/* --- the origin ------------------------------------------------------------------------------- */

/* rclone goes on after a folder that it cannot list, logs an error with its path, and fails at the
 * end. Gives these folders, and returns whether they account for the failure. */
static bool take_unlisted(const struct rclone_run *run)
{
    const off_t len = lseek(run->messages, 0, SEEK_END);
    void *log = len > 0 ? mmap(NULL, (size_t)len, PROT_READ, MAP_PRIVATE, run->messages, 0)
                        : MAP_FAILED;
    size_t folders = 0;
    bool has_ended = false;
    bool is_explained = true;
    if (log == MAP_FAILED) {
        return false;
    }
    for (struct text_lines l = lines_of(slice_make(log, (size_t)len)); lines_next(&l);) {
        SCOPED(json_free) struct json_doc *doc = NULL;
        const bool is_json = json_parse(l.line, &doc, NULL) == SHOAL_OK;
        const struct slice path = is_json ? json_string_or(json_root(doc), "object", "")
                                          : SLICE_LIT("");
        if (path.len == 0 &&
            memmem(l.line.data, l.line.len, LAST_WORDS, strlen(LAST_WORDS)) != NULL) {
            has_ended = true;
        } else if (!is_json || json_has_string(json_root(doc), "level", "error")) {
            is_explained = is_explained && path.len > 0 &&
                           json_has_string(json_root(doc), "objectType", "string") &&
                           take_folder(run, path, true) == SHOAL_OK;
            folders++;
        }
    }
    (void)munmap(log, (size_t)len);
    return is_explained && has_ended && folders > 0;
}

/* Some back ends list all folders in one call, which fails as a whole. So after a failure rclone
 * goes folder by folder. */
static enum shoal_err list(struct origin *o, origin_take_fn *take, void *arg, struct errbuf *why)
{
    struct remote_origin *r = (struct remote_origin *)o;
    const char *const argv[] = { "rclone",
                                 "lsjson",
                                 "-R",
                                 "--no-mimetype",
                                 "--use-json-log",
                                 r->has_gaps ? "--disable=ListR" : "-R",
                                 COMMON_FLAGS,
                                 "--",
                                 path_of(r),
                                 NULL };
    struct rclone_run run = { .remote = r,
                              .argv = argv,
                              .input = -1,
                              .messages = memfd_create("", MFD_CLOEXEC),
                              .take = take,
                              .arg = arg };
    enum shoal_err rc = run_rclone(&run, why);
    r->has_gaps = rc != SHOAL_OK;
    if (rc != SHOAL_OK && run.has_exited && take_unlisted(&run)) {
        rc = SHOAL_OK;
        err_clear(why);
    }
    (void)close(run.messages);
    return rc != SHOAL_OK || run.files > 0 || r->has_gaps
               ? rc
               : err_set(why, SHOAL_EIO, FILES_UNMOUNTED);
}

/* Each thread has a directory for its own batch. */
static void path_of_copy(const struct remote_origin *r, const char *name, char out[2 * PATH_MAX])
{
    (void)snprintf(out, (size_t)2 * PATH_MAX, "%s/rclone-%ld/%s", r->scratch_dir,
                   syscall(SYS_gettid), name);
}

static void remove_copies(const struct remote_origin *r)
{
    char dir[2 * PATH_MAX];
    struct errbuf why = { 0 };
    path_of_copy(r, "", dir);
    const enum shoal_err rc = disk_real()->remove_tree(disk_real()->arg, dir, &why);
    if (rc != SHOAL_OK) {
        log_warn("the files that rclone has fetched stay", LOG_ERR(rc, &why));
    }
}

/* After a kill no copy is trusted, since older versions of rclone write them in place. Sizes
 * and hashes are not compared, since SharePoint lists others than it serves. */
static enum shoal_err copy(const struct remote_origin *r, const char *const *names, size_t len,
                           struct errbuf *why)
{
    char dir[2 * PATH_MAX];
    char size[32];
    const char *const argv[] = { "rclone",
                                 "copy",
                                 "--files-from-raw=-",
                                 "--no-traverse",
                                 "--ignore-size",
                                 "--ignore-checksum",
                                 size,
                                 COMMON_FLAGS,
                                 "--",
                                 path_of(r),
                                 dir,
                                 NULL };
    struct rclone_run run = {
        .remote = r, .argv = argv, .input = memfd_create("", MFD_CLOEXEC), .messages = -1
    };
    if (run.input < 0) {
        return err_errno(why, errno, "cannot start rclone");
    }
    bool is_written = true;
    for (size_t i = 0; i < len && is_written; i++) {
        is_written = dprintf(run.input, "%s\n", names[i]) > 0;
    }
    path_of_copy(r, "", dir);
    (void)snprintf(size, sizeof(size), "--max-transfer=%uB", 4 * REMOTE_FILE_BYTES_MAX);
    const enum shoal_err rc = is_written && lseek(run.input, 0, SEEK_SET) == 0
                                  ? run_rclone(&run, why)
                                  : err_errno(why, errno, "cannot start rclone");
    (void)close(run.input);
    if (!run.has_exited) {
        remove_copies(r);
    }
    return rc;
}

/* A file that the batch lacks is tried again by its fetch, which tells of the failure. */
static void prefetch(struct origin *o, const char *const *names, size_t len)
{
    remove_copies((const struct remote_origin *)o);
    if (len > 0) {
        (void)copy((const struct remote_origin *)o, names, len, NULL);
    }
}

static enum shoal_err fetch(struct origin *o, const char *name, uint64_t bytes_max, int fd,
                            struct errbuf *why)
{
    const struct remote_origin *r = (const struct remote_origin *)o;
    char path[2 * PATH_MAX];
    struct stat st;
    path_of_copy(r, name, path);
    enum shoal_err rc = access(path, F_OK) == 0 ? SHOAL_OK : copy(r, &name, 1, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const int from = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    if (from < 0) {
        return err_errno(why, errno, "rclone did not bring it");
    }
    if (fstat(from, &st) != 0 || (uint64_t)st.st_size > bytes_max) {
        rc = err_set(why, SHOAL_ETOOBIG, "it is too large");
    } else if (sendfile(fd, from, NULL, (size_t)st.st_size) != st.st_size) {
        rc = err_set(why, SHOAL_EIO, "cannot keep a copy of it; the disk may be full");
    }
    (void)close(from);
    (void)unlink(path);
    return rc;
}

enum shoal_err remote_open_rclone(struct remote_origin *r, struct errbuf *why)
{
    r->origin = (struct origin){ .list = list, .prefetch = prefetch, .fetch = fetch };
    for (const char *at = getenv("PATH"); at != NULL && *at != '\0'; at += *at == ':') {
        const size_t len = strcspn(at, ":");
        (void)snprintf(r->program, sizeof(r->program), "%.*s/rclone", (int)len, at);
        if (at[0] == '/' && access(r->program, X_OK) == 0) {
            return SHOAL_OK;
        }
        at += len;
    }
    return err_set(why, SHOAL_EINVAL, "rclone is not in the server's PATH; install it");
}
