#include "client/cli/folders/folder_server.h"

#include "base/hash.h"
#include "base/mem.h"
#include "base/old_glibc.h"
#include "base/rand.h"
#include "base/sibling.h"
#include "base/unix_socket.h"
#include "client/cli/core/cli.h"
#include "client/cli/folders/folder_mounts.h"
#include "client/cli/folders/folder_settings.h"
#include "client/cli/folders/settings_file.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define LOOK_NS UINT64_C(5000000)
/* A server may take so long to start, or to end. */
#define WAIT_NS UINT64_C(300000000000)
/* A command waits so long for busy ones, before it replaces their server or goes to another. */
#define PATIENCE_NS UINT64_C(5000000000)
#define PATIENT_LOOK_NS UINT64_C(50000000)
/* The bytes of the lock file from here on are grants (folder_server_grant). */
#define GRANTS_BEGIN (INT64_C(1) << 62)
#define REQUEST_TIMEOUT_MS 3600000
#define LINE_BYTES_MAX 512
#define SOCKET "socket"
/* The server finds its description of the lock file here (server/process/supervisor.h). */
#define SERVER_LOCK_FD 3
#define SERVER_INBOX_FD 4
/* It gets its standard output, its standard error and those two. */
#define SERVER_FDS_LEN 4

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
static bool write_file(const struct folder_server *s, const char *name, struct slice text)
{
    const int fd = open_file(s, name, O_WRONLY | O_CREAT | O_TRUNC);
    const bool is_written = fd >= 0 && write(fd, text.data, text.len) == (ssize_t)text.len;
    return fd >= 0 && close(fd) == 0 && is_written;
}

static bool read_file(const struct folder_server *s, const char *name, struct buf *out)
{
    const struct disk *disk = disk_real();
    char path[DISK_PATH_MAX];
    return disk_join(path, sizeof(path), s->dir, name) == SHOAL_OK &&
           disk->read_whole(disk->arg, path, out, NULL) == SHOAL_OK;
}

/* Sets s->address to that of the server that runs, and gives its record, which lies in `room`.
 * Returns false if an earlier version has started it. */
static bool read_record(struct folder_server *s, struct buf *room, struct slice *out)
{
    s->address.dir = s->dir;
    read_end(s, "key", s->address.key, sizeof(s->address.key));
    buf_reset(room);
    const bool is_its = digest_is_hex(s->address.key) && read_file(s, "record", room) &&
                        slice_begins(buf_slice(room), s->address.key);
    *out = is_its ? buf_part(room, DIGEST_HEX_LEN, room->len - DIGEST_HEX_LEN) : SLICE_LIT("");
    return is_its;
}

static bool is_ready(const struct folder_server *s)
{
    char end[2];
    read_end(s, "output", end, sizeof(end));
    return end[0] == '\n';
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

/* Sets a lock or, with F_OFD_GETLK, returns whether another holds it. A grant ends with the server,
 * since the key goes into it. */
static bool lock_grant(const struct folder_server *s, int command, short type, uint64_t files)
{
    const uint64_t hash = hash64_seeded(s->address.key, strlen(s->address.key), files);
    struct flock lock = { .l_type = type,
                          .l_whence = SEEK_SET,
                          .l_start = GRANTS_BEGIN + (off_t)(hash >> 3),
                          .l_len = 1 };
    return fcntl(s->lock_fd, command, &lock) == 0 && lock.l_type != F_UNLCK;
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
        if (folder_lock_is_at(s->lock_fd, path)) {
            return SHOAL_OK;
        }
        TRY(end_server(s, why));
        (void)close(s->lock_fd);
        s->lock_fd = -1;
    }
    disk_restrict(s->dir);
    TRY(access(path, F_OK) == 0 ? SHOAL_OK : disk->make_dir(disk->arg, s->dir, why));
    s->lock_fd = open_file(s, "lock", O_RDWR | O_CREAT);
    return s->lock_fd >= 0 ? SHOAL_OK : err_errno(why, errno, "%s", path);
}

/* Takes the door. A server that ends for idleness holds LOCK_USERS until it has gone, so one that
 * is found afterwards stays. The file's time tells it of a command too short to be seen. */
static enum shoal_err enter(struct folder_server *s, struct errbuf *why)
{
    TRY(open_lock(s, why));
    (void)futimens(s->lock_fd, NULL);
    TRY(folder_server_lock(s, LOCK_DOOR, F_WRLCK, why));
    return folder_server_lock(s, LOCK_USERS, F_RDLCK, why);
}

/* --- starting --------------------------------------------------------------------------------- */

struct folder_launch {
    char program[DISK_PATH_MAX];
    char version[LINE_BYTES_MAX];           /* with the program's time; strverscmp() orders these */
    const struct folder_settings *settings; /* NULL: it is a bare server */
};

static enum shoal_err plan_launch(struct folder_launch *l, struct errbuf *why)
{
    static const struct sibling shoald = { .name = "shoald",
                                           .does = "keeps a folder's index",
                                           .variable = SIBLING_SHOALD_VARIABLE };
    struct stat st;
    *l = (struct folder_launch){ .settings = NULL };
    const enum shoal_err rc = sibling_find(&shoald, l->program, sizeof(l->program), why);
    (void)snprintf(l->version, sizeof(l->version), "%s %lld", shoal_version(),
                   rc == SHOAL_OK && stat(l->program, &st) == 0 ? (long long)st.st_mtime : 0);
    return rc;
}

/* The server gets a session of its own and none of this process's descriptors, since it may outlive
 * this command. `fds` are ascending, and get the numbers from 1 on. It runs after fork(), so it
 * calls only what a signal handler may call. It returns if it has failed. */
static void become_server(bool keeps_cwd, char *const *argv, char *const *envp,
                          const int fds[SERVER_FDS_LEN])
{
    sigset_t none;
    if (setsid() < 0 || (!keeps_cwd && chdir("/") != 0)) {
        return;
    }
    for (int i = 0; i < SERVER_FDS_LEN; i++) {
        /* A descriptor that has its number already would keep O_CLOEXEC. */
        if (dup2(fds[i], STDOUT_FILENO + i) < 0 || fcntl(STDOUT_FILENO + i, F_SETFD, 0) != 0) {
            return;
        }
    }
    closefrom(SERVER_FDS_LEN + 1);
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
                 const int fds[SERVER_FDS_LEN])
{
    static const char failure[] = "the program shoald cannot be run\n";
    char data[DISK_PATH_MAX + 16];
    char url[FOLDER_URL_MAX];
    char nng[FOLDER_URL_MAX + 8];
    char http[32];
    char read_key[DIGEST_HEX_LEN + 1]; /* It overrules one in a file of options. */
    char own[4][DIGEST_HEX_LEN + 32];
    digest_of(key, strlen(key), read_key);
    (void)snprintf(data, sizeof(data), "--data=%s/data", s->dir);
    (void)snprintf(http, sizeof(http), "--http=http:///dev/fd/%d", SERVER_INBOX_FD);
    folder_address_url(&s->address, url);
    (void)snprintf(nng, sizeof(nng), "--nng=%s", url);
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
                           nng,
                           "--advertise=off",
                           "--source-roots=/",
                           "--publication-roots=any",
                           s->is_bare ? "--exit-after=1ms" : NULL,
                           NULL };
    char **envp = folder_settings_environment(l->settings,
                                              (char *[]){ own[0], own[1], own[2], own[3], NULL });
    if (envp == NULL) {
        return ENOMEM;
    }
    const bool keeps_cwd = (!s->is_bare && folder_settings_may_be_relative()) ||
                           l->program[0] != '/';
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

static enum shoal_err await_ready(const struct folder_server *s, struct errbuf *why)
{
    const uint64_t deadline_ns = clock_mono_ns(s->clock) + WAIT_NS;
    while (!is_ready(s)) {
        if (!is_running(s) || clock_mono_ns(s->clock) > deadline_ns) {
            return tell_end(s, why);
        }
        clock_pause_until(s->clock, clock_mono_ns(s->clock) + LOOK_NS);
    }
    return SHOAL_OK;
}

/* Writes what the server is started with, and a new key. After a failure errno says why. The
 * directory may lie inside a folder, and must not become a part of its index. */
static bool write_files(struct folder_server *s, const struct folder_launch *l)
{
    const struct rand_source *source = rand_system();
    uint8_t bytes[DIGEST_LEN];
    SCOPED(buf_release) struct buf record = buf_make(SETTINGS_BYTES_MAX);
    SCOPED(buf_release) struct buf mounts = buf_make(FOLDER_MOUNTS_BYTES_MAX);
    source->fill(source->arg, bytes, sizeof(bytes));
    s->address.dir = s->dir;
    digest_of(bytes, sizeof(bytes), s->address.key);
    (void)buf_append_str(&record, s->address.key);
    if (l->settings != NULL) {
        (void)buf_append_slice(&record, buf_slice(&l->settings->record));
    }
    if (record.failed != SHOAL_OK || folder_mounts_read(&mounts) != SHOAL_OK) {
        errno = ENOMEM;
        return false;
    }
    return write_file(s, ".shoalignore", SLICE_LIT("*\n")) &&
           write_file(s, "key", slice_from_str(s->address.key)) &&
           write_file(s, "program", slice_from_str(l->version)) &&
           write_file(s, "record", buf_slice(&record)) &&
           write_file(s, "mounts", buf_slice(&mounts));
}

/* Opens what the server inherits. The caller closes `fds`, also after a failure. */
static enum shoal_err open_fds(const struct folder_server *s, int fds[SERVER_FDS_LEN],
                               struct errbuf *why)
{
    static const char *const names[] = { "output", "log", "lock" };
    char path[DISK_PATH_MAX];
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        fds[i] = open_file(s, names[i], O_WRONLY | O_CREAT | O_TRUNC | O_APPEND);
        if (fds[i] < 0) {
            return err_errno(why, errno, "cannot start shoald in %s", s->dir);
        }
    }
    TRY(disk_join(path, sizeof(path), s->dir, FOLDER_INBOX));
    TRY_PREFIX(unix_inbox_open(path, &fds[SERVER_INBOX_FD - 1], why), why,
               "the indexes need a file system with Unix sockets; set XDG_DATA_HOME to one");
    return folder_lock_set(fds[SERVER_LOCK_FD - 1], F_OFD_SETLK, LOCK_SERVER, F_WRLCK)
               ? SHOAL_OK
               : err_errno(why, errno, "cannot lock %s/lock", s->dir);
}

/* Starts a server in the place of any that runs, and waits until it is ready. It replaces the
 * sockets that one has left behind. */
static enum shoal_err start(struct folder_server *s, struct folder_launch *l, struct errbuf *why)
{
    int fds[SERVER_FDS_LEN] = { -1, -1, -1, -1 };
    TRY(end_server(s, why));
    if (!write_files(s, l)) {
        return err_errno(why, errno, "cannot start shoald in %s", s->dir);
    }
    const enum shoal_err rc = open_fds(s, fds, why);
    const int error = rc == SHOAL_OK ? spawn(s, l, s->address.key, fds) : 0;
    for (size_t i = 0; i < SERVER_FDS_LEN && fds[i] >= 0; i++) {
        (void)close(fds[i]);
    }
    TRY(rc);
    return error == 0 ? await_ready(s, why)
                      : err_errno(why, error, "cannot start shoald in %s", s->dir);
}

/* --- sharing ---------------------------------------------------------------------------------- */

/* A server without a record, such as a bare one, serves no command's settings. The names of the
 * result point into the record. */
static struct settings_difference compare(const struct folder_server *s,
                                          const struct folder_launch *l, struct slice record)
{
    char text[LINE_BYTES_MAX];
    struct settings_difference d = folder_settings_compare(l->settings, record);
    d.is_outdated |= record.len == 0;
    read_end(s, "program", text, LINE_BYTES_MAX);
    d.is_outdated |= strverscmp(l->version, text) > 0;
    return d;
}

/* Returns what keeps the command from using the server, such as a variable, or an empty name. */
static struct slice find_obstacle(const struct folder_server *s, const struct folder_joiner *joiner,
                                  const struct settings_difference *d)
{
    if (s->has_other_mounts) {
        return SLICE_LIT("what is mounted at these paths");
    }
    if (d->lacked[SETTING_PROVIDER].len > 0) {
        return d->lacked[SETTING_PROVIDER];
    }
    if (d->surplus[SETTING_PROVIDER].len > 0 &&
        !lock_grant(s, F_OFD_GETLK, F_WRLCK, joiner->files)) {
        return d->surplus[SETTING_PROVIDER];
    }
    return d->lacked[SETTING_MODEL];
}

/* A new command gets exactly its own settings if that disturbs nobody. Otherwise it is told. */
static bool prefers_own(const struct folder_server *s, const struct folder_joiner *joiner,
                        const struct settings_difference *d, bool is_busy)
{
    const struct slice model = d->surplus[SETTING_MODEL];
    const struct slice tuning = d->lacked[SETTING_TUNING];
    const bool minds_model = model.len > 0 && !joiner->is_assistant;
    const bool minds_tuning = tuning.len > 0 ||
                              (d->surplus[SETTING_TUNING].len > 0 && !joiner->is_assistant);
    if (!is_busy &&
        (minds_model || (minds_tuning && folder_lock_held(s->lock_fd, LOCK_USERS) == F_UNLCK))) {
        return true;
    }
    const struct slice shared = d->surplus[SETTING_PROVIDER].len > 0 ? d->surplus[SETTING_PROVIDER]
                                                                     : model;
    if (d->surplus[SETTING_PROVIDER].len > 0 || minds_model) {
        cli_notef("a running command has set %.*s, which applies to this one too", (int)shared.len,
                  shared.data);
    }
    if (tuning.len > 0) {
        cli_notef("%.*s does not apply, since other commands share the process; see `shoal config`",
                  (int)tuning.len, tuning.data);
    }
    return false;
}

/* SHOAL_EBUSY: the command waits for busy ones, and should try again. */
static enum shoal_err share_or_start(struct folder_server *s, const struct folder_joiner *joiner,
                                     struct folder_launch *l, bool may_wait, struct errbuf *why)
{
    const struct folder_address before = s->address;
    const bool was_joined = s->has_joined;
    SCOPED(buf_release) struct buf room = buf_make(SETTINGS_BYTES_MAX);
    struct slice record;
    s->has_joined = s->has_other_mounts = false;
    s->has_its_providers = true;
    if (!is_running(s) || (read_record(s, &room, &record) && await_ready(s, NULL) != SHOAL_OK)) {
        return start(s, l, why);
    }
    s->has_other_mounts = !folder_server_sees(s, joiner->paths, joiner->paths_len);
    const struct settings_difference d = compare(s, l, record);
    const struct slice obstacle = find_obstacle(s, joiner, &d);
    const bool is_busy = folder_lock_held(s->lock_fd, LOCK_BUSY) != F_UNLCK;
    const bool is_new = !was_joined || strcmp(before.key, s->address.key) != 0;
    if (is_busy && may_wait && (d.is_outdated || (obstacle.len > 0 && joiner->is_patient))) {
        return SHOAL_EBUSY;
    }
    if (is_busy && !d.is_outdated && obstacle.len > 0) {
        return err_set(why, SHOAL_ECONFLICT, "a running command on folders differs in %.*s",
                       (int)obstacle.len, obstacle.data);
    }
    if (d.is_outdated || obstacle.len > 0 || (is_new && prefers_own(s, joiner, &d, is_busy))) {
        return start(s, l, why);
    }
    s->has_its_providers = d.surplus[SETTING_PROVIDER].len == 0;
    return SHOAL_OK;
}

/* The settings are read behind the door, so no command starts a server with older ones than those
 * of the server that it replaces. */
static enum shoal_err try_join(struct folder_server *s, const struct folder_joiner *joiner,
                               bool may_wait, struct errbuf *why)
{
    struct folder_launch l;
    struct folder_settings settings = { .environment = NULL };
    enum shoal_err rc = enter(s, why);
    if (rc == SHOAL_OK && (rc = plan_launch(&l, why)) == SHOAL_OK &&
        (rc = folder_settings_load(l.program, &settings, why)) == SHOAL_OK) {
        l.settings = &settings;
        rc = share_or_start(s, joiner, &l, may_wait, why);
    }
    if (rc == SHOAL_OK) {
        rc = folder_server_lock(s, LOCK_BUSY, F_RDLCK, why);
    } else {
        folder_server_leave(s); /* Two commands must not wait for each other. */
    }
    s->has_joined = rc == SHOAL_OK;
    folder_lock_drop(s->lock_fd, LOCK_DOOR);
    folder_settings_release(&settings);
    return rc;
}

/* --- life ------------------------------------------------------------------------------------- */

void folder_server_init(struct folder_server *s, const char *dir, const struct clock *clock)
{
    *s = (struct folder_server){ .clock = clock, .lock_fd = -1 };
    (void)snprintf(s->dir, sizeof(s->dir), "%s", dir);
}

void folder_servers_init(struct folder_server all[FOLDER_SERVERS_MAX], const char *dir,
                         const struct clock *clock)
{
    folder_server_init(&all[0], dir, clock);
    for (int i = 1; i < FOLDER_SERVERS_MAX; i++) {
        char further[DISK_PATH_MAX]; /* If it is cut, the path of its lock is too long anyway. */
        (void)disk_join(further, sizeof(further), dir, (char[]){ (char)('1' + i), '\0' });
        folder_server_init(&all[i], further, clock);
    }
}

bool folder_server_is_running(const struct folder_server *s)
{
    const int fd = open_file(s, "lock", O_RDONLY);
    if (fd < 0) {
        return false;
    }
    const bool is_held = folder_lock_held(fd, LOCK_SERVER) == F_WRLCK;
    (void)close(fd);
    return is_held;
}

enum shoal_err folder_server_join(struct folder_server *s, const struct folder_joiner *joiner,
                                  struct errbuf *why)
{
    const uint64_t deadline_ns = clock_mono_ns(s->clock) + PATIENCE_NS;
    for (;;) {
        const bool may_wait = clock_mono_ns(s->clock) < deadline_ns;
        const enum shoal_err rc = try_join(s, joiner, may_wait, why);
        if (rc != SHOAL_EBUSY || !may_wait) {
            return rc;
        }
        clock_pause_until(s->clock, clock_mono_ns(s->clock) + PATIENT_LOOK_NS);
    }
}

bool folder_server_sees(const struct folder_server *s, const char *const *paths, size_t len)
{
    SCOPED(buf_release) struct buf mounts = buf_make(FOLDER_MOUNTS_BYTES_MAX);
    return read_file(s, "mounts", &mounts) && folder_mounts_agree(buf_slice(&mounts), paths, len);
}

/* Without the lock, other commands only go to a further server. */
void folder_server_grant(const struct folder_server *s, uint64_t files)
{
    (void)lock_grant(s, F_OFD_SETLK, s->has_its_providers ? F_RDLCK : F_UNLCK, files);
}

void folder_server_leave(const struct folder_server *s)
{
    struct flock grants = { .l_type = F_UNLCK, .l_whence = SEEK_SET, .l_start = GRANTS_BEGIN };
    (void)fcntl(s->lock_fd, F_OFD_SETLK, &grants);
    folder_lock_drop(s->lock_fd, LOCK_BUSY);
}

/* A visitor keeps the door, so that nobody replaces the server or joins a bare one. */
enum shoal_err folder_server_visit(struct folder_server *s, struct shoal **out, struct errbuf *why)
{
    struct folder_launch l;
    SCOPED(buf_release) struct buf room = buf_make(SETTINGS_BYTES_MAX);
    struct slice record;
    *out = NULL;
    TRY(enter(s, why));
    TRY(plan_launch(&l, why));
    s->is_bare = !is_running(s) || !read_record(s, &room, &record);
    TRY(s->is_bare ? start(s, &l, why) : await_ready(s, why));
    return folder_server_connect(s, s->address.key, out, why);
}

enum shoal_err folder_server_stop(struct folder_server *s, struct errbuf *why)
{
    const enum shoal_err rc = enter(s, why);
    return rc == SHOAL_OK ? end_server(s, why) : rc;
}

enum shoal_err folder_server_stop_outdated(struct folder_server *s, struct errbuf *why)
{
    const uint64_t deadline_ns = clock_mono_ns(s->clock) + PATIENCE_NS;
    SCOPED(buf_release) struct buf room = buf_make(SETTINGS_BYTES_MAX);
    while (folder_server_is_running(s)) {
        struct slice record;
        TRY(enter(s, why));
        if (read_record(s, &room, &record) && !folder_settings_are_outdated(record)) {
            return SHOAL_OK;
        }
        if (folder_lock_held(s->lock_fd, LOCK_BUSY) == F_UNLCK ||
            clock_mono_ns(s->clock) >= deadline_ns) {
            return end_server(s, why);
        }
        folder_lock_drop(s->lock_fd, LOCK_DOOR);
        clock_pause_until(s->clock, clock_mono_ns(s->clock) + PATIENT_LOOK_NS);
    }
    return SHOAL_OK;
}

void folder_address_url(const struct folder_address *a, char out[FOLDER_URL_MAX])
{
    (void)snprintf(out, FOLDER_URL_MAX, "ipc://%s/" SOCKET, a->dir);
}

enum shoal_err folder_server_connect(const struct folder_server *s, const char *key,
                                     struct shoal **out, struct errbuf *why)
{
    const struct shoal_options options = { .api_key = key, .timeout_ms = REQUEST_TIMEOUT_MS };
    char url[FOLDER_URL_MAX];
    char text[SHOAL_WHY_MAX];
    folder_address_url(&s->address, url);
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
    if ((s->is_bare || is_last) && end_server(s, &why) != SHOAL_OK) {
        cli_note(why.text);
    }
    (void)close(s->lock_fd);
    s->lock_fd = -1;
}
