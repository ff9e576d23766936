#include "client/cli/folder_server.h"

#include "base/mem.h"
#include "base/rand.h"
#include "base/sibling.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define LOOK_NS UINT64_C(5000000)
#define LINE_BYTES_MAX 512
/* The server finds its description of the lock file here (server/process/supervisor.h). */
#define SERVER_LOCK_FD 3
#define OWN_VARIABLES 4

enum folder_lock {
    LOCK_USERS,  /* Commands share it. The server waits to have it alone, and then ends. */
    LOCK_SERVER, /* The server holds it while it lives. */
    LOCK_DOOR,   /* A command holds it while it joins or leaves. */
    LOCK_PASS,
    LOCK_FINISH
};

/* --- locks ------------------------------------------------------------------------------------ */

/* These locks belong to an open file description, so one can be handed to another process. Returns
 * an errno value, or 0. */
static int set_lock(int fd, int command, enum folder_lock byte, short type)
{
    struct flock lock = { .l_type = type, .l_whence = SEEK_SET, .l_start = byte, .l_len = 1 };
    while (fcntl(fd, command, &lock) != 0) {
        if (errno != EINTR) {
            return errno;
        }
    }
    return 0;
}

static void unlock(const struct folder_server *s, enum folder_lock byte)
{
    (void)set_lock(s->lock_fd, F_OFD_SETLK, byte, F_UNLCK);
}

/* Returns how others hold the lock: F_RDLCK, F_WRLCK or F_UNLCK. */
static short held_as(const struct folder_server *s, enum folder_lock byte)
{
    struct flock lock = { .l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = byte, .l_len = 1 };
    return fcntl(s->lock_fd, F_OFD_GETLK, &lock) == 0 ? lock.l_type : F_UNLCK;
}

static enum shoal_err lock_failed(const struct folder_server *s, int error, struct errbuf *why)
{
    return err_errno(why, error, "cannot lock %s/lock", s->dir);
}

enum shoal_err folder_server_take_turn(struct folder_server *s, enum folder_turn turn,
                                       struct errbuf *why)
{
    const int error = set_lock(s->lock_fd, F_OFD_SETLK,
                               turn == FOLDER_PASS ? LOCK_PASS : LOCK_FINISH, F_WRLCK);
    if (error == EAGAIN || error == EACCES) {
        return SHOAL_EBUSY;
    }
    return error == 0 ? SHOAL_OK : lock_failed(s, error, why);
}

void folder_server_end_turn(struct folder_server *s, enum folder_turn turn)
{
    unlock(s, turn == FOLDER_PASS ? LOCK_PASS : LOCK_FINISH);
}

/* --- files ------------------------------------------------------------------------------------ */

static int open_file(const struct folder_server *s, const char *name, int flags)
{
    return openat(s->dir_fd, name, flags | O_CLOEXEC, DISK_FILE_MODE);
}

/* Reads as much of the file's end as fits. A file that cannot be read is empty. */
static void read_end(const struct folder_server *s, const char *name, char *out, size_t size)
{
    const int fd = open_file(s, name, O_RDONLY);
    const off_t end = fd < 0 ? 0 : lseek(fd, 0, SEEK_END);
    const off_t room = (off_t)size - 1;
    const ssize_t len = end <= 0 ? 0 : pread(fd, out, size - 1, end > room ? end - room : 0);
    out[len < 0 ? 0 : len] = '\0';
    if (fd >= 0) {
        (void)close(fd);
    }
}

static bool take_word(const char *line, const char *before, char out[FOLDER_ADDRESS_MAX])
{
    const char *at = strstr(line, before);
    if (at == NULL) {
        return false;
    }
    at += strlen(before);
    return snprintf(out, FOLDER_ADDRESS_MAX, "%.*s", (int)strcspn(at, " \n"), at) <
           FOLDER_ADDRESS_MAX;
}

static bool read_address(const struct folder_server *s, struct folder_address *out)
{
    char line[LINE_BYTES_MAX];
    read_end(s, "ready", line, sizeof(line));
    read_end(s, "key", out->key, sizeof(out->key));
    digest_of(out->key, strlen(out->key), out->read_key);
    return strchr(line, '\n') != NULL && take_word(line, " http=", out->http) &&
           take_word(line, " nng=tcp://", out->nng);
}

/* --- starting --------------------------------------------------------------------------------- */

/* The server gets a session of its own and none of this process's descriptors, since it may outlive
 * this command. `fds` become its standard output, its standard error and its lock. It runs after
 * fork(), so it calls only what a signal handler may call. It returns if it has failed. */
static void become_server(int cwd_fd, char *const *argv, char *const *envp, const int fds[3])
{
    sigset_t none;
    if (setsid() < 0 || (cwd_fd >= 0 && fchdir(cwd_fd) != 0)) {
        return;
    }
    for (int i = 0; i < 3; i++) {
        /* A descriptor that has its number already would keep O_CLOEXEC. */
        if (dup2(fds[i], STDOUT_FILENO + i) < 0 || fcntl(STDOUT_FILENO + i, F_SETFD, 0) != 0) {
            return;
        }
    }
    closefrom(SERVER_LOCK_FD + 1);
    (void)close(STDIN_FILENO);
    (void)sigemptyset(&none);
    if (open("/dev/null", O_RDONLY) == STDIN_FILENO && sigprocmask(SIG_SETMASK, &none, NULL) == 0) {
        (void)execve(argv[0], argv, envp);
    }
}

/* posix_spawn() can change the directory only since glibc 2.29, and the wheel runs with 2.28. */
static int spawn(struct folder_server *s, char *const *argv, char *const *envp, const int fds[3])
{
    static const char failure[] = "the program shoald cannot be run\n";
    const pid_t pid = fork();
    if (pid < 0) {
        return errno;
    }
    if (pid == 0) {
        become_server(s->cwd_fd, argv, envp, fds);
        (void)!write(STDERR_FILENO, failure, sizeof(failure) - 1); /* tell_end() shows it. */
        _exit(127);
    }
    s->child = pid;
    return 0;
}

static bool has_same_name(const char *variable, const char *other)
{
    return strncmp(variable, other, strcspn(other, "=") + 1) == 0;
}

/* The key goes by the environment, which other users cannot read. The user's other SHOALD_
 * variables stay, so that they choose models and providers. */
static int run_shoald(struct folder_server *s, char *program, const char *key, const int fds[3])
{
    char data[DISK_PATH_MAX + 16];
    char read_key[DIGEST_HEX_LEN + 1];
    char ours[OWN_VARIABLES][DIGEST_HEX_LEN + 32];
    digest_of(key, strlen(key), read_key);
    (void)snprintf(data, sizeof(data), "--data=%s/data", s->dir);
    (void)snprintf(ours[0], sizeof(ours[0]), "SHOALD_API_KEY=%s", key);
    (void)snprintf(ours[1], sizeof(ours[1]), "SHOALD_CLUSTER_SECRET=%s", key);
    (void)snprintf(ours[2], sizeof(ours[2]), "SHOAL_USERS_LOCK_FD=%d", SERVER_LOCK_FD);
    (void)snprintf(ours[3], sizeof(ours[3]), "SHOALD_READ_ONLY_API_KEY=%s", read_key);
    char *const argv[] = { program,
                           data,
                           "--roles=gateway,node,catalog,generator",
                           "--name=folder",
                           "--http=http://127.0.0.1:0",
                           "--nng=tcp://127.0.0.1:0",
                           "--advertise=off",
                           NULL };
    size_t len = 0;
    while (environ[len] != NULL) {
        len++;
    }
    char **envp = mem_calloc(len + OWN_VARIABLES + 1, sizeof(*envp));
    if (envp == NULL) {
        return ENOMEM;
    }
    for (len = 0; len < OWN_VARIABLES; len++) {
        envp[len] = ours[len];
    }
    for (char **e = environ; *e != NULL; e++) {
        bool is_ours = false;
        for (size_t i = 0; i < OWN_VARIABLES; i++) {
            is_ours = is_ours || has_same_name(*e, ours[i]);
        }
        if (!is_ours) {
            envp[len++] = *e;
        }
    }
    const int error = spawn(s, argv, envp, fds);
    mem_free(envp);
    return error;
}

static enum shoal_err draw_key(const struct folder_server *s, char key[DIGEST_HEX_LEN + 1],
                               struct errbuf *why)
{
    const struct rand_source *source = rand_system();
    const struct disk *disk = disk_real();
    uint8_t bytes[DIGEST_LEN];
    char path[DISK_PATH_MAX];
    source->fill(source->arg, bytes, sizeof(bytes));
    digest_of(bytes, sizeof(bytes), key);
    const enum shoal_err rc = disk_join(path, sizeof(path), s->dir, "key");
    return rc == SHOAL_OK ? disk->write_whole(disk->arg, path, key, DIGEST_HEX_LEN, why) : rc;
}

static enum shoal_err start(struct folder_server *s, struct errbuf *why)
{
    static const struct sibling shoald = { .name = "shoald",
                                           .does = "keeps a folder's index",
                                           .variable = SIBLING_SHOALD_VARIABLE };
    static const char *const names[] = { "ready", "log", "lock" };
    char program[DISK_PATH_MAX];
    char key[DIGEST_HEX_LEN + 1];
    int fds[3] = { -1, -1, -1 };
    int error = 0;
    enum shoal_err rc = sibling_find(&shoald, program, sizeof(program), why);
    rc = rc == SHOAL_OK ? draw_key(s, key, why) : rc;
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (s->child != 0) {
        (void)waitpid(s->child, NULL, WNOHANG);
    }
    for (size_t i = 0; i < 3 && error == 0; i++) {
        fds[i] = open_file(s, names[i], O_WRONLY | O_CREAT | O_TRUNC | O_APPEND);
        error = fds[i] < 0 ? errno : 0;
    }
    error = error == 0 ? set_lock(fds[2], F_OFD_SETLK, LOCK_SERVER, F_WRLCK) : error;
    error = error == 0 ? run_shoald(s, program, key, fds) : error;
    for (size_t i = 0; i < 3 && fds[i] >= 0; i++) {
        (void)close(fds[i]);
    }
    return error == 0 ? SHOAL_OK : err_errno(why, error, "cannot start shoald in %s", s->dir);
}

/* The last line of the log says why a server has ended. */
static enum shoal_err tell_end(const struct folder_server *s, struct errbuf *why)
{
    char text[LINE_BYTES_MAX];
    read_end(s, "log", text, sizeof(text));
    size_t len = strlen(text);
    len -= len > 0 && text[len - 1] == '\n';
    text[len] = '\0';
    const char *before = strrchr(text, '\n');
    return err_set(why, SHOAL_EUNAVAILABLE, "the index does not open: %s (see %s/log)",
                   before == NULL ? text : before + 1, s->dir);
}

static enum shoal_err await_address(const struct folder_server *s, struct folder_address *out,
                                    struct errbuf *why)
{
    while (!read_address(s, out)) {
        if (held_as(s, LOCK_SERVER) == F_UNLCK) {
            return tell_end(s, why);
        }
        clock_pause_until(s->clock, clock_mono_ns(s->clock) + LOOK_NS);
    }
    return SHOAL_OK;
}

/* --- life ------------------------------------------------------------------------------------- */

enum shoal_err folder_server_open(struct folder_server *s, const char *dir, int cwd_fd,
                                  const struct clock *clock, struct errbuf *why)
{
    const struct disk *disk = disk_real();
    *s = (struct folder_server){ .clock = clock, .dir_fd = -1, .lock_fd = -1, .cwd_fd = cwd_fd };
    (void)snprintf(s->dir, sizeof(s->dir), "%s", dir);
    const enum shoal_err rc = disk->make_dir(disk->arg, dir, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    s->dir_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    s->lock_fd = s->dir_fd < 0 ? -1 : open_file(s, "lock", O_RDWR | O_CREAT);
    return s->lock_fd >= 0 ? SHOAL_OK : lock_failed(s, errno, why);
}

/* A server that is ending holds LOCK_USERS until it has gone, so the one that is found here stays.
 */
enum shoal_err folder_server_join(struct folder_server *s, struct folder_address *out,
                                  struct errbuf *why)
{
    int error = set_lock(s->lock_fd, F_OFD_SETLKW, LOCK_DOOR, F_WRLCK);
    error = error == 0 ? set_lock(s->lock_fd, F_OFD_SETLKW, LOCK_USERS, F_RDLCK) : error;
    enum shoal_err rc = error == 0 ? SHOAL_OK : lock_failed(s, error, why);
    if (rc == SHOAL_OK && held_as(s, LOCK_SERVER) == F_UNLCK) {
        rc = start(s, why);
    }
    rc = rc == SHOAL_OK ? await_address(s, out, why) : rc;
    unlock(s, LOCK_DOOR);
    return rc;
}

enum shoal_err folder_address_open(const struct folder_address *address, struct shoal **out,
                                   struct errbuf *why)
{
    char url[FOLDER_ADDRESS_MAX + 16];
    char text[SHOAL_WHY_MAX];
    (void)snprintf(url, sizeof(url), "shoal://%s", address->nng);
    const int status = shoal_open(url, &(struct shoal_options){ .api_key = address->key }, out,
                                  text);
    return status == SHOAL_E_OK ? SHOAL_OK : err_set(why, (enum shoal_err)status, "%s", text);
}

void folder_server_close(struct folder_server *s)
{
    if (s->lock_fd >= 0 && set_lock(s->lock_fd, F_OFD_SETLKW, LOCK_DOOR, F_WRLCK) == 0) {
        unlock(s, LOCK_USERS);
        if (held_as(s, LOCK_USERS) != F_RDLCK &&
            set_lock(s->lock_fd, F_OFD_SETLKW, LOCK_SERVER, F_RDLCK) == 0 && s->child != 0) {
            (void)waitpid(s->child, NULL, 0);
        }
    }
    if (s->lock_fd >= 0) {
        (void)close(s->lock_fd);
    }
    if (s->dir_fd >= 0) {
        (void)close(s->dir_fd);
    }
}
