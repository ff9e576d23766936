#include "client/cli/folder_server.h"

#include "base/mem.h"
#include "base/rand.h"
#include "base/sibling.h"
#include "client/cli/cli.h"
#include "client/cli/folder_settings.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define LOOK_NS UINT64_C(5000000)
/* A server may take so long to start, or to end. */
#define WAIT_NS UINT64_C(300000000000)
#define REQUEST_TIMEOUT_MS 3600000
#define LINE_BYTES_MAX 512
#define ANY_PORT "127.0.0.1:0"
/* The server finds its description of the lock file here (server/process/supervisor.h). */
#define SERVER_LOCK_FD 3

/* --- files ------------------------------------------------------------------------------------ */

static int open_file(const struct folder_server *s, const char *name, int flags)
{
    char path[DISK_PATH_MAX];
    errno = ENAMETOOLONG;
    return disk_join(path, sizeof(path), s->dir, name) == SHOAL_OK
               ? open(path, flags | O_CLOEXEC, DISK_FILE_MODE)
               : -1;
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

/* Each start writes its files anew, so they need not be durable. After a failure errno says why. */
static bool write_file(const struct folder_server *s, const char *name, const char *text)
{
    const int fd = open_file(s, name, O_WRONLY | O_CREAT | O_TRUNC);
    const bool is_written = fd >= 0 && dprintf(fd, "%s", text) >= 0;
    return fd >= 0 && close(fd) == 0 && is_written;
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

static bool read_address(struct folder_server *s)
{
    char line[LINE_BYTES_MAX];
    read_end(s, "ready", line, sizeof(line));
    read_end(s, "key", s->address.key, sizeof(s->address.key));
    return strchr(line, '\n') != NULL && take_word(line, " http=", s->address.http) &&
           take_word(line, " nng=tcp://", s->address.nng) && digest_is_hex(s->address.key);
}

/* --- locks ------------------------------------------------------------------------------------ */

enum shoal_err folder_server_lock(const struct folder_server *s, enum folder_lock byte, short type,
                                  struct errbuf *why)
{
    while (!folder_lock_set(s->lock_fd, F_OFD_SETLKW, byte, type)) {
        if (errno != EINTR) {
            return err_errno(why, errno, "cannot lock %s/lock", s->dir);
        }
    }
    return SHOAL_OK;
}

static bool is_running(const struct folder_server *s)
{
    return folder_lock_held(s->lock_fd, LOCK_SERVER) == F_WRLCK;
}

static enum shoal_err end_server(struct folder_server *s, struct errbuf *why)
{
    const uint64_t deadline_ns = clock_mono_ns(s->clock) + WAIT_NS;
    enum shoal_err rc = folder_server_lock(s, LOCK_STOP, F_RDLCK, why);
    while (rc == SHOAL_OK && is_running(s)) {
        clock_pause_until(s->clock, clock_mono_ns(s->clock) + LOOK_NS);
        if (clock_mono_ns(s->clock) > deadline_ns) {
            rc = err_set(why, SHOAL_ETIMEOUT, "shoald does not end (see %s/log)", s->dir);
        }
    }
    folder_lock_drop(s->lock_fd, LOCK_STOP);
    if (rc == SHOAL_OK && s->child != 0) {
        (void)waitpid(s->child, NULL, 0);
        s->child = 0;
    }
    return rc;
}

/* Makes the directory, also anew after the user has deleted it. That syncs the disk, so it is done
 * only if need be. */
static enum shoal_err open_lock(struct folder_server *s, struct errbuf *why)
{
    const struct disk *disk = disk_real();
    char path[DISK_PATH_MAX + 8];
    (void)snprintf(path, sizeof(path), "%s/lock", s->dir);
    if (s->lock_fd >= 0) {
        const bool is_there = folder_lock_is_at(s->lock_fd, path);
        const enum shoal_err rc = is_there ? SHOAL_OK : end_server(s, why);
        if (is_there || rc != SHOAL_OK) {
            return rc;
        }
        (void)close(s->lock_fd);
        s->lock_fd = -1;
    }
    disk_restrict(s->dir);
    const enum shoal_err rc = access(path, F_OK) == 0 ? SHOAL_OK
                                                      : disk->make_dir(disk->arg, s->dir, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    s->lock_fd = open_file(s, "lock", O_RDWR | O_CREAT);
    return s->lock_fd >= 0 ? SHOAL_OK : err_errno(why, errno, "%s", path);
}

/* Takes the door. A server that ends for idleness holds LOCK_USERS until it has gone, so one that
 * is found afterwards stays. The file's time tells it of a command too short to be seen. */
static enum shoal_err enter(struct folder_server *s, struct errbuf *why)
{
    enum shoal_err rc = open_lock(s, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    (void)futimens(s->lock_fd, NULL);
    rc = folder_server_lock(s, LOCK_DOOR, F_WRLCK, why);
    return rc == SHOAL_OK ? folder_server_lock(s, LOCK_USERS, F_RDLCK, why) : rc;
}

/* --- starting --------------------------------------------------------------------------------- */

struct folder_launch {
    char program[DISK_PATH_MAX];
    char version[LINE_BYTES_MAX]; /* with the program's time; strverscmp() orders these */
    char settings[FOLDER_SETTINGS_MAX];
    char http[FOLDER_ADDRESS_MAX];
};

static enum shoal_err plan_launch(struct folder_launch *l, struct errbuf *why)
{
    static const struct sibling shoald = { .name = "shoald",
                                           .does = "keeps a folder's index",
                                           .variable = SIBLING_SHOALD_VARIABLE };
    struct stat st;
    *l = (struct folder_launch){ .settings = "bare", .http = ANY_PORT };
    const enum shoal_err rc = sibling_find(&shoald, l->program, sizeof(l->program), why);
    (void)snprintf(l->version, sizeof(l->version), "%s %lld", shoal_version(),
                   rc == SHOAL_OK && stat(l->program, &st) == 0 ? (long long)st.st_mtime : 0);
    return rc;
}

/* The server gets a session of its own and none of this process's descriptors, since it may outlive
 * this command. `fds` become its standard output, its standard error and its lock. It runs after
 * fork(), so it calls only what a signal handler may call. It returns if it has failed. */
static void become_server(bool keeps_cwd, char *const *argv, char *const *envp, const int fds[3])
{
    sigset_t none;
    if (setsid() < 0 || (!keeps_cwd && chdir("/") != 0)) {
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

/* The key goes by the environment, which other users cannot read. The working directory would keep
 * a drive from being unmounted, but settings may have relative paths. Returns an errno value, or 0.
 */
static int spawn(struct folder_server *s, struct folder_launch *l, const char *key,
                 const int fds[3])
{
    static const char failure[] = "the program shoald cannot be run\n";
    char data[DISK_PATH_MAX + 16];
    char http[FOLDER_ADDRESS_MAX + 16];
    char read_key[DIGEST_HEX_LEN + 1]; /* It overrules one in a file of options. */
    char own[4][DIGEST_HEX_LEN + 32];
    digest_of(key, strlen(key), read_key);
    (void)snprintf(data, sizeof(data), "--data=%s/data", s->dir);
    (void)snprintf(http, sizeof(http), "--http=http://%s", l->http);
    (void)snprintf(own[0], sizeof(own[0]), "SHOALD_API_KEY=%s", key);
    (void)snprintf(own[1], sizeof(own[1]), "SHOALD_CLUSTER_SECRET=%s", key);
    (void)snprintf(own[2], sizeof(own[2]), "SHOAL_USERS_LOCK_FD=%d", SERVER_LOCK_FD);
    (void)snprintf(own[3], sizeof(own[3]), "SHOALD_READ_ONLY_API_KEY=%s", read_key);
    char *const argv[] = { l->program,
                           data,
                           http,
                           s->is_bare ? "--roles=gateway,node,catalog"
                                      : "--roles=gateway,node,catalog,generator",
                           "--name=folder",
                           "--nng=tcp://127.0.0.1:0",
                           "--advertise=off",
                           "--source-roots=/",
                           s->is_bare ? "--exit-after=1ms" : NULL,
                           NULL };
    char **envp = folder_settings_environment((char *[]){ own[0], own[1], own[2], own[3], NULL },
                                              s->is_bare);
    if (envp == NULL) {
        return ENOMEM;
    }
    const bool keeps_cwd = strchr(l->settings, ' ') != NULL || l->program[0] != '/';
    const pid_t pid = fork(); /* posix_spawn() of glibc 2.28 cannot change the directory. */
    const int error = pid < 0 ? errno : 0;
    if (pid == 0) {
        become_server(keeps_cwd, argv, envp, fds);
        (void)!write(STDERR_FILENO, failure, sizeof(failure) - 1); /* tell_end() shows it. */
        _exit(127);
    }
    s->child = pid < 0 ? 0 : pid;
    mem_free(envp);
    return error;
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

static enum shoal_err await_address(struct folder_server *s, struct errbuf *why)
{
    const uint64_t deadline_ns = clock_mono_ns(s->clock) + WAIT_NS;
    while (!read_address(s)) {
        if (!is_running(s) || clock_mono_ns(s->clock) > deadline_ns) {
            return tell_end(s, why);
        }
        clock_pause_until(s->clock, clock_mono_ns(s->clock) + LOOK_NS);
    }
    return SHOAL_OK;
}

/* Starts a server in the place of any that runs, and waits until it is ready. The directory may lie
 * inside a folder, and must not become a part of its index. */
static enum shoal_err start(struct folder_server *s, struct folder_launch *l, struct errbuf *why)
{
    static const char *const names[] = { "ready", "log", "lock" };
    const struct rand_source *source = rand_system();
    uint8_t bytes[DIGEST_LEN];
    char key[DIGEST_HEX_LEN + 1];
    int fds[3] = { -1, -1, -1 };
    const enum shoal_err rc = end_server(s, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    source->fill(source->arg, bytes, sizeof(bytes));
    digest_of(bytes, sizeof(bytes), key);
    bool ok = write_file(s, ".shoalignore", "*\n") && write_file(s, "key", key) &&
              write_file(s, "program", l->version) && write_file(s, "settings", l->settings);
    for (size_t i = 0; i < 3 && ok; i++) {
        fds[i] = open_file(s, names[i], O_WRONLY | O_CREAT | O_TRUNC | O_APPEND);
        ok = fds[i] >= 0;
    }
    ok = ok && folder_lock_set(fds[2], F_OFD_SETLK, LOCK_SERVER, F_WRLCK);
    const int error = ok ? spawn(s, l, key, fds) : errno;
    for (size_t i = 0; i < 3 && fds[i] >= 0; i++) {
        (void)close(fds[i]);
    }
    return error == 0 ? await_address(s, why)
                      : err_errno(why, error, "cannot start shoald in %s", s->dir);
}

/* A browser keeps the console's conversations by its address. */
static enum shoal_err start_at_last_port(struct folder_server *s, struct folder_launch *l,
                                         struct errbuf *why)
{
    read_end(s, "http", l->http, sizeof(l->http));
    enum shoal_err rc = l->http[0] == '\0' ? SHOAL_EUNAVAILABLE : start(s, l, why);
    if (rc != SHOAL_EUNAVAILABLE) {
        return rc;
    }
    err_clear(why);
    memcpy(l->http, ANY_PORT, sizeof(ANY_PORT));
    rc = start(s, l, why);
    return rc != SHOAL_OK || write_file(s, "http", s->address.http)
               ? rc
               : err_errno(why, errno, "%s/http", s->dir);
}

static enum shoal_err find_or_start(struct folder_server *s, struct errbuf *why)
{
    struct folder_launch l;
    char version[LINE_BYTES_MAX];
    char settings[FOLDER_SETTINGS_MAX];
    const enum shoal_err rc = plan_launch(&l, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    folder_settings_print(l.settings);
    read_end(s, "program", version, sizeof(version));
    read_end(s, "settings", settings, sizeof(settings));
    const bool is_alike = strncmp(settings, l.settings, strcspn(l.settings, " ")) == 0;
    if (is_running(s) && is_alike && strverscmp(l.version, version) <= 0) {
        return await_address(s, why);
    }
    if (is_running(s) && !is_alike && folder_lock_held(s->lock_fd, LOCK_BUSY) != F_UNLCK) {
        const char *theirs = strchr(settings, ' ');
        const char *ours = strchr(l.settings, ' ');
        return err_set(why, SHOAL_ECONFLICT,
                       "another command uses your folders with other settings or another --model: "
                       "end it, or give the same. It sets%s, and this one%s",
                       theirs != NULL ? theirs : " none", ours != NULL ? ours : " none");
    }
    return start_at_last_port(s, &l, why);
}

/* --- life ------------------------------------------------------------------------------------- */

void folder_server_init(struct folder_server *s, const char *dir, const struct clock *clock)
{
    *s = (struct folder_server){ .clock = clock, .lock_fd = -1 };
    (void)snprintf(s->dir, sizeof(s->dir), "%s", dir);
}

enum shoal_err folder_server_join(struct folder_server *s, struct errbuf *why)
{
    enum shoal_err rc = enter(s, why);
    if (rc == SHOAL_OK && (rc = find_or_start(s, why)) == SHOAL_OK) {
        rc = folder_server_lock(s, LOCK_BUSY, F_RDLCK, why);
    }
    folder_lock_drop(s->lock_fd, LOCK_DOOR);
    return rc;
}

/* A visitor keeps the door, so that nobody replaces the server or joins a bare one. */
enum shoal_err folder_server_visit(struct folder_server *s, struct shoal **out, struct errbuf *why)
{
    struct folder_launch l;
    *out = NULL;
    enum shoal_err rc = enter(s, why);
    if (rc != SHOAL_OK || (rc = plan_launch(&l, why)) != SHOAL_OK) {
        return rc;
    }
    s->is_bare = !is_running(s);
    rc = s->is_bare ? start(s, &l, why) : await_address(s, why);
    return rc == SHOAL_OK ? folder_server_connect(s, s->address.key, out, why) : rc;
}

enum shoal_err folder_server_stop(struct folder_server *s, struct errbuf *why)
{
    const enum shoal_err rc = enter(s, why);
    return rc == SHOAL_OK ? end_server(s, why) : rc;
}

enum shoal_err folder_server_connect(const struct folder_server *s, const char *key,
                                     struct shoal **out, struct errbuf *why)
{
    const struct shoal_options options = { .api_key = key, .timeout_ms = REQUEST_TIMEOUT_MS };
    char url[FOLDER_ADDRESS_MAX + 16];
    char text[SHOAL_WHY_MAX];
    (void)snprintf(url, sizeof(url), "shoal://%s", s->address.nng);
    const int status = shoal_open(url, &options, out, text);
    return status == SHOAL_E_OK ? SHOAL_OK : err_set(why, (enum shoal_err)status, "%s", text);
}

void folder_server_release(struct folder_server *s)
{
    struct errbuf why = { 0 };
    if (s->lock_fd < 0) {
        return;
    }
    const bool is_last = folder_settings_end_with_command() &&
                         folder_server_lock(s, LOCK_DOOR, F_WRLCK, NULL) == SHOAL_OK &&
                         folder_lock_held(s->lock_fd, LOCK_USERS) == F_UNLCK;
    if (is_last) { /* The server of an earlier version waits for this. */
        folder_lock_drop(s->lock_fd, LOCK_USERS);
    }
    if ((s->is_bare || is_last) && end_server(s, &why) != SHOAL_OK) {
        cli_note(why.text);
    }
    (void)close(s->lock_fd);
    s->lock_fd = -1;
}
