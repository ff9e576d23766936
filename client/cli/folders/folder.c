#include "client/cli/folders/folder.h"

#include "base/hash.h"
#include "base/mem.h"
#include "base/order.h"
#include "base/scan.h"
#include "base/thread.h"
#include "client/cli/core/request.h"
#include "client/cli/folders/folder_checks.h"
#include "client/cli/folders/folder_collection.h"
#include "client/cli/folders/migrate/earlier_index.h"
#include "client/handle.h"
#include "extract/extract.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

/* The paths of a source must fit a record of the catalog. */
#define PATHS_BYTES_MAX (48U << 10)

struct folder {
    const struct cli *cli;
    struct folder_files named;

    struct mutex mutex; /* guards all below */
    struct arena arena;
    struct folder_joiner joiner;
    struct folder_server servers[FOLDER_SERVERS_MAX];
    struct folder_server *server; /* the one of them that was joined last */
    struct folder_index *index;
    int index_fd;                 /* holds the lock of its directory; -1: none is chosen */
    struct folder_session shared; /* The sessions are copies of it. */
    size_t sessions;
};

/* --- paths ------------------------------------------------------------------------------------ */

/* A client of MCP starts the command without a shell, which would have replaced "~". */
enum shoal_err folder_resolve(const char *given, char out[DISK_PATH_MAX], struct errbuf *why)
{
    char path[PATH_MAX];
    char there[PATH_MAX];
    char real[PATH_MAX];
    const char *home = getenv("HOME");
    const bool is_in_home = home != NULL && strncmp(given, "~/", 2) == 0;
    const char *before = given[0] == '/' ? "/." : "./";
    size_t len = (size_t)snprintf(path, sizeof(path), "%s%s", is_in_home ? home : before,
                                  given + is_in_home);
    if (len >= DISK_PATH_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "the path is too long");
    }
    while (len > 1 && path[len - 1] == '/') {
        path[--len] = '\0';
    }
    memcpy(there, path, len + 1);
    while (realpath(there, real) == NULL) {
        char *slash = strrchr(there, '/');
        if (slash == NULL) {
            return err_errno(why, errno, "%s", given);
        }
        *slash = '\0';
    }
    const char *rest = path + strlen(there);
    return snprintf(out, DISK_PATH_MAX, "%s%s", real, rest + (real[1] == '\0' && rest[0] == '/')) <
                   DISK_PATH_MAX
               ? SHOAL_OK
               : err_set(why, SHOAL_ETOOBIG, "the path is too long");
}

static enum shoal_err add_path(struct folder *f, const char *given, struct errbuf *why)
{
    char path[DISK_PATH_MAX];
    struct stat st;
    TRY(folder_resolve(given, path, why));
    if (stat(path, &st) != 0 || access(path, R_OK) != 0) {
        return err_errno(why, errno, "%s", given);
    }
    if (!S_ISDIR(st.st_mode) && !S_ISREG(st.st_mode)) {
        return err_set(why, SHOAL_EINVAL, "%s is neither a folder nor a file", given);
    }
    if (strcmp(path, "/") == 0) { /* Its index would stand for every other folder. */
        return err_set(why, SHOAL_EINVAL, "%s is the whole file system: name folders in it", given);
    }
    const char *copy = arena_strndup(&f->arena, path, strlen(path));
    f->named.paths[f->named.len++] = copy;
    return copy != NULL ? SHOAL_OK : SHOAL_ENOMEM;
}

/* Sorts the paths, and drops those that another one has within it. */
static enum shoal_err settle_paths(struct folder_files *files, struct errbuf *why)
{
    size_t kept = 0;
    size_t bytes = 0;
    qsort((void *)files->paths, files->len, sizeof(*files->paths), order_str);
    const size_t base_len = folder_base_len(files);
    for (size_t i = 0; i < files->len && bytes <= PATHS_BYTES_MAX; i++) {
        const char *path = files->paths[i];
        size_t outer = 0;
        while (outer < kept && !folder_contains(files->paths[outer], path)) {
            outer++;
        }
        if (outer == kept) {
            files->paths[kept++] = path;
            bytes += strlen(path + base_len) + sizeof("\"\",");
        } else if (!folder_reaches(files->paths[outer], path)) {
            return err_set(why, SHOAL_EINVAL,
                           "%s ignores %s: ask them one by one, or name it behind \"!\" in a "
                           ".shoalignore",
                           files->paths[outer], path);
        }
    }
    files->len = kept;
    return bytes <= PATHS_BYTES_MAX
               ? SHOAL_OK
               : err_set(why, SHOAL_ETOOBIG, "too many paths: name their folder, with --include");
}

const struct folder_files *folder_named(const struct folder *f)
{
    return &f->named;
}

static bool is_file(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 && S_ISREG(st.st_mode);
}

const char *folder_file(const struct folder *f, const char *word, char room[DISK_PATH_MAX])
{
    if (word == NULL) {
        return f->named.len == 1 && is_file(f->named.paths[0]) ? f->named.paths[0] : NULL;
    }
    for (size_t i = 0; i < f->named.len; i++) {
        const char *path = f->named.paths[i];
        const int parent_len = (int)(strrchr(path, '/') - path);
        if ((snprintf(room, DISK_PATH_MAX, "%.*s/%s", parent_len, path, word) < DISK_PATH_MAX &&
             folder_contains(path, room) && is_file(room)) ||
            (disk_join(room, DISK_PATH_MAX, path, word) == SHOAL_OK && is_file(room))) {
            return room;
        }
    }
    return word;
}

/* --- life ------------------------------------------------------------------------------------- */

static const char *patterns_of(const struct cli *cli, const char *option)
{
    return config_is_set(cli->options, option) ? config_string(cli->options, option) : "";
}

static uint64_t hash_files(const struct folder_files *files)
{
    uint64_t hash = hash64(files->include, strlen(files->include));
    hash = hash64_seeded(files->exclude, strlen(files->exclude), hash);
    for (size_t i = 0; i < files->len; i++) {
        hash = hash64_seeded(files->paths[i], strlen(files->paths[i]), hash);
    }
    return hash;
}

enum shoal_err folder_new(const struct cli *cli, const char *const *paths, size_t len,
                          struct folder **out, struct errbuf *why)
{
    char dir[DISK_PATH_MAX] = "";
    struct folder *f = *out = mem_calloc(1, sizeof(*f));
    if (f == NULL) {
        return SHOAL_ENOMEM;
    }
    enum shoal_err rc = disk_data_path("folders", dir, why);
    f->cli = cli;
    f->index_fd = -1;
    mutex_init(&f->mutex);
    arena_init(&f->arena, FOLDER_ARENA_MAX);
    folder_servers_init(f->servers, dir, cli->clock);
    f->server = f->servers;
    f->named = (struct folder_files){ .paths = arena_array(&f->arena, len + 1, sizeof(*paths)),
                                      .include = patterns_of(cli, "include"),
                                      .exclude = patterns_of(cli, "exclude") };
    if (f->named.paths == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; rc == SHOAL_OK && i < len; i++) {
        rc = add_path(f, paths[i], why);
    }
    if (rc == SHOAL_OK && len > 0) {
        rc = settle_paths(&f->named, why);
    }
    f->joiner.files = rc == SHOAL_OK ? hash_files(&f->named) : 0;
    f->joiner.paths = f->named.paths;
    f->joiner.paths_len = f->named.len;
    return rc;
}

void folder_serve_assistant(struct folder *f)
{
    f->joiner.is_assistant = true;
}

void folder_want_publishing(struct folder *f)
{
    f->named.is_for_publishing = true;
}

/* The list has room for one path behind the named ones. */
enum shoal_err folder_will_write(struct folder *f, const char *path)
{
    const char *copy = arena_strndup(&f->arena, path, strlen(path));
    TRY_ALLOC(copy);
    f->named.paths[f->named.len] = copy;
    f->joiner.paths_len = f->named.len + 1;
    return SHOAL_OK;
}

static void close_handles(struct folder_session *s)
{
    shoal_close(s->db);
    shoal_close(s->admin);
    s->db = s->admin = NULL;
}

static void leave_index(struct folder *f)
{
    if (f->index_fd >= 0) {
        (void)close(f->index_fd);
        f->index_fd = -1;
    }
}

void folder_free(struct folder *f)
{
    if (f == NULL) {
        return;
    }
    close_handles(&f->shared);
    leave_index(f);
    for (size_t i = 0; i < FOLDER_SERVERS_MAX; i++) {
        folder_server_release(&f->servers[i]);
    }
    arena_release(&f->arena);
    mutex_release(&f->mutex);
    mem_free(f);
}

/* --- the source ------------------------------------------------------------------------------- */

/* A command keeps its index, and so its ids, unless the user has deleted that. An index may
 * have more than the named files, which the server of another container may not see. */
static enum shoal_err choose_index(struct folder *f, struct errbuf *why)
{
    struct folder_indexes all = {
        .arena = &f->arena, .server = f->server, .db = f->shared.admin, .named = &f->named
    };
    if (f->index_fd >= 0 && folder_lock_is_at(f->index_fd, f->index->dir) &&
        folder_server_sees(f->server, f->index->files.paths, f->index->files.len)) {
        return SHOAL_OK;
    }
    leave_index(f);
    TRY(folder_indexes_read(&all, why));
    TRY(earlier_indexes_convert(&all, why));
    TRY(folder_indexes_choose(&all, &f->index, why));
    f->index_fd = open(f->index->dir, O_RDONLY | O_CLOEXEC);
    return f->index_fd >= 0 && flock(f->index_fd, LOCK_SH) == 0
               ? SHOAL_OK
               : err_errno(why, errno, "%s", f->index->dir);
}

static void put_lines(struct json_writer *w, const void *lines)
{
    for (struct text_lines l = lines_of(slice_from_str(lines)); lines_next(&l);) {
        JSON_ADD(w, KV_IF(l.line.len > 0, KV(NULL, l.line)));
    }
}

static void put_place(struct json_writer *w, const void *arg)
{
    const struct folder_files *files = arg;
    const size_t base_len = folder_base_len(files);
    json_key(w, "address");
    folder_put_escaped(w, slice_make(files->paths[0], base_len - (base_len > 1)));
    json_open_array(w, "paths");
    for (size_t i = 0; i < files->len; i++) {
        folder_put_escaped(w, slice_from_str(files->paths[i] + base_len));
    }
    json_end_array(w);
}

/* The server does nothing if it has the same source already. */
static enum shoal_err put_source(const struct folder *f, struct errbuf *why)
{
    static const char route[] = "PUT /v1/collections/{collection}" FOLDER_SOURCE;
    const struct folder_index *index = f->index;
    const struct cli *server = CLI_ON(f->shared.admin, index->name);
    size_t lenders_len = 0;
    while (lenders_len < FOLDER_LENDERS_MAX && index->lenders[lenders_len][0] != '\0') {
        lenders_len++;
    }
    const struct json_kv *body = JSON_KVS(
        KV_BY(NULL, put_place, &index->files), KV_BOOL("escaped", true),
        KV_ARRAY("include", KV_BY(NULL, put_lines, index->files.include)),
        KV_ARRAY("exclude", KV_BY(NULL, put_lines, index->files.exclude)),
        KV_LIST("reuse_from", index->lenders, lenders_len, folder_name_type),
        KV("ocr", extract_ocr(config_string(f->cli->options, "ocr"))),
        KV_BOOL(index->files.is_for_publishing ? "anonymous" : "originals", true),
        KV_BOOL("mirror", true), KV_BOOL("on_demand", true),
        cli_option(f->cli, "encoding", "encoding"));
    const enum shoal_err rc = cli_fetch(server, route, body, NULL, why);
    if (rc != SHOAL_ENOTFOUND) {
        return rc;
    }
    err_clear(why);
    TRY(folder_collection_create(f->shared.admin, index, f->cli->clock, why));
    return cli_fetch(server, route, body, NULL, why);
}

static enum shoal_err choose_and_put(struct folder *f, struct errbuf *why)
{
    TRY(folder_server_lock(f->server, LOCK_INDEXES, F_WRLCK, why));
    TRY(choose_index(f, why));
    return put_source(f, why);
}

static enum shoal_err open_index(struct folder *f, struct errbuf *why)
{
    struct folder_session *s = &f->shared;
    const enum shoal_err rc = choose_and_put(f, why);
    folder_lock_drop(f->server->lock_fd, LOCK_INDEXES);
    TRY(rc);
    memcpy(s->collection, f->index->name, sizeof(s->collection));
    memcpy(s->dir, f->index->dir, sizeof(s->dir));
    s->is_new = f->index->is_new;
    TRY(folder_token_sign(f->index, &f->named, s->address.key, s->token));
    return folder_files_equal(&f->index->files, &f->named)
               ? SHOAL_OK
               : folder_server_connect(f->server, s->token, &s->db, why);
}

/* --- sessions --------------------------------------------------------------------------------- */

/* Joins the first server that no command with other models, providers or mounts is using. A command
 * that is busy tries its own server first, so that its console stays open. */
static enum shoal_err join_server(struct folder *f, bool is_busy, struct errbuf *why)
{
    const size_t first = is_busy ? (size_t)(f->server - f->servers) : 0;
    struct errbuf conflict = { 0 };
    const char *remedy = "";
    for (size_t i = 0; i < FOLDER_SERVERS_MAX; i++) {
        struct folder_server *server = &f->servers[(first + i) % FOLDER_SERVERS_MAX];
        struct errbuf cause = { 0 };
        f->joiner.is_patient = server == f->servers && !folder_server_is_running(server + 1);
        const enum shoal_err rc = folder_server_join(server, &f->joiner, &cause);
        if (rc == SHOAL_ECONFLICT) {
            conflict = cause;
            remedy = server->has_other_mounts
                         ? "containers with the same mounts share them"
                         : "with `shoal config` all commands have the same settings";
            continue;
        }
        if (rc != SHOAL_OK) {
            return err_set(why, rc, "%s", err_why(&cause, rc));
        }
        if (server != f->server) {
            folder_server_leave(f->server);
            leave_index(f);
            f->server = server;
            if (i > 0) {
                cli_notef("%s, so this one gets a process and an index of its own; %s",
                          conflict.text, remedy);
            }
        }
        return SHOAL_OK;
    }
    return err_set(why, SHOAL_ECONFLICT, "%s, and all %d processes are in use: end a command",
                   conflict.text, FOLDER_SERVERS_MAX);
}

/* shared.db stays NULL if the whole index is named, which saves a connection. */
static enum shoal_err join(struct folder *f, bool is_busy, struct errbuf *why)
{
    struct folder_session *s = &f->shared;
    enum shoal_err rc = join_server(f, is_busy, why);
    if (rc != SHOAL_OK ||
        (s->admin != NULL && strcmp(s->address.key, f->server->address.key) == 0)) {
        return rc;
    }
    close_handles(s);
    s->address = f->server->address;
    rc = folder_server_connect(f->server, s->address.key, &s->admin, why);
    if (rc == SHOAL_OK && (rc = folder_checks_give(s->admin, why)) == SHOAL_OK &&
        f->named.len > 0) {
        rc = open_index(f, why);
    }
    if (rc != SHOAL_OK) {
        close_handles(s);
    }
    return rc;
}

static void end_session(struct folder *f, struct folder_session *session)
{
    close_handles(session);
    if (--f->sessions == 0) {
        folder_server_leave(f->server);
    }
}

enum shoal_err folder_begin(struct folder *f, struct folder_session *session, struct errbuf *why)
{
    const struct folder_session *s = &f->shared;
    mutex_lock(&f->mutex);
    const bool is_busy = f->sessions > 0;
    f->sessions += session->db == NULL;
    close_handles(session);
    enum shoal_err rc = join(f, is_busy, why);
    if (rc == SHOAL_OK) {
        /* Only now is there an index without other files, which a further command will find. */
        folder_server_grant(f->server, f->joiner.files);
        *session = *s;
        session->admin = NULL;
        if (shoal_share(s->db != NULL ? s->db : s->admin, f->cli->timeout_ms, &session->db, NULL) !=
                SHOAL_E_OK ||
            shoal_share(s->admin, 0, &session->admin, NULL) != SHOAL_E_OK) {
            rc = SHOAL_ENOMEM;
        } else {
            session->db->partial = config_bool(f->cli->options, "partial");
        }
    }
    if (rc != SHOAL_OK) {
        end_session(f, session);
    }
    mutex_unlock(&f->mutex);
    return rc;
}

static bool renews_with_other_server(struct folder *f, struct folder_session *session)
{
    const struct folder_address before = session->address;
    struct errbuf why = { 0 };
    return folder_begin(f, session, &why) == SHOAL_OK &&
           strcmp(before.key, session->address.key) != 0;
}

/* A killed server may lose its connections before its lock. A request outlasts that moment, since
 * it waits for a new connection. */
bool folder_recover(struct folder *f, struct folder_session *session)
{
    if (renews_with_other_server(f, session)) {
        return true;
    }
    return session->db != NULL &&
           cli_fetch(CLI_ON(session->admin, NULL), "GET /collections", NULL, NULL, NULL) !=
               SHOAL_OK &&
           renews_with_other_server(f, session);
}

void folder_end(struct folder *f, struct folder_session *session)
{
    if (session->db != NULL) {
        mutex_lock(&f->mutex);
        end_session(f, session);
        mutex_unlock(&f->mutex);
    }
}
