#include "client/cli/folders/migrate/earlier_index.h"

#include "base/mem.h"
#include "client/cli/core/request.h"
#include "sync/address.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define COLLECTION "documents"
/* A directory is named by so much of the folder's name, and of the digest. */
#define NAME_SHOWN_MAX 32
#define DIGEST_SHOWN 16

/* --- whose it is ------------------------------------------------------------------------------ */

static void mix_in(char digest[DIGEST_HEX_LEN + 1], const char *patterns)
{
    char both[2 * DIGEST_HEX_LEN + 1];
    memcpy(both, digest, DIGEST_HEX_LEN);
    digest_of(patterns, strlen(patterns), both + DIGEST_HEX_LEN);
    digest_of(both, sizeof(both) - 1, digest);
}

static bool has_digest(const struct earlier_index *index, const char *path)
{
    char digest[DIGEST_HEX_LEN + 1];
    digest_of(path, strlen(path), digest);
    mix_in(digest, index->files.include);
    mix_in(digest, index->files.exclude);
    return strncmp(strrchr(index->dir, '-') + 1, digest, DIGEST_SHOWN) == 0;
}

static bool has_name(const struct earlier_index *index, const char *path)
{
    const char *shown = strrchr(index->dir, '/') + 1;
    const char *name = strrchr(path, '/') + 1;
    const size_t len = strnlen(name, NAME_SHOWN_MAX);
    bool is_same = len == strcspn(shown, "-");
    for (size_t i = 0; is_same && i < len; i++) {
        is_same = shown[i] == (isascii(name[i]) && isalnum((unsigned char)name[i]) ? name[i] : '_');
    }
    return is_same;
}

/* Looks for the index's folder at a path and above it. `from` may be NULL. */
static bool find_above(const struct earlier_index *index, const char *from, char out[PATH_MAX])
{
    (void)snprintf(out, PATH_MAX, "%s", from == NULL ? "" : from);
    for (; out[0] == '/'; *strrchr(out, '/') = '\0') {
        if (has_name(index, out) && (index->is_partial || has_digest(index, out))) {
            return true;
        }
    }
    return false;
}

/* Returns the path of one of its files, for mem_free, or NULL. */
static char *read_first_file(const struct earlier_index *index)
{
    char text[2 * PATH_MAX];
    (void)snprintf(text, sizeof(text), "%s/stamps", index->dir);
    FILE *file = fopen(text, "re");
    if (file == NULL) {
        return NULL;
    }
    text[fread(text, 1, sizeof(text) - 1, file)] = '\0';
    (void)fclose(file);
    const char *address = strstr(text, "file:///");
    return address == NULL ? NULL : address_path(slice_make(address, strcspn(address, "\n")));
}

static bool is_index(const char *name)
{
    const char *dash = strchr(name, '-');
    return name[0] != '.' && dash != NULL && strlen(dash + 1) == DIGEST_SHOWN &&
           strspn(dash + 1, "0123456789abcdef") == DIGEST_SHOWN;
}

/* Finds out which files the index in index->dir has. */
static enum shoal_err identify(const struct folder_indexes *all, struct earlier_index *index)
{
    char path[PATH_MAX];
    const char *named = all->named->len > 0 ? all->named->paths[0] : NULL;
    char *file = read_first_file(index);
    index->files = *all->named;
    bool is_found = find_above(index, named, path);
    if (!is_found) {
        index->files.include = index->files.exclude = "";
        index->is_partial = !find_above(index, named, path) && !find_above(index, file, path);
        is_found = !index->is_partial || find_above(index, file, path);
    }
    mem_free(file);
    const char *found = is_found ? path : index->dir;
    index->files.len = 1;
    index->files.paths = arena_alloc(all->arena, sizeof(*index->files.paths));
    if (index->files.paths == NULL) {
        return SHOAL_ENOMEM;
    }
    index->files.paths[0] = arena_strndup(all->arena, found, strlen(found));
    return index->files.paths[0] != NULL ? SHOAL_OK : SHOAL_ENOMEM;
}

static enum shoal_err read_all(const struct folder_indexes *all, DIR *dir,
                               struct earlier_index **out)
{
    for (const struct dirent *e; (e = readdir(dir)) != NULL;) {
        struct earlier_index index = { .next = *out };
        if (!is_index(e->d_name)) {
            continue;
        }
        TRY(disk_join(index.dir, sizeof(index.dir), all->server->dir, e->d_name));
        TRY(identify(all, &index));
        struct earlier_index *kept = arena_alloc(all->arena, sizeof(*kept));
        TRY_ALLOC(kept);
        *kept = index;
        *out = kept;
    }
    return SHOAL_OK;
}

enum shoal_err earlier_indexes_list(const struct folder_indexes *all, struct earlier_index **out,
                                    struct errbuf *why)
{
    const char *top = all->server->dir;
    *out = NULL;
    DIR *dir = opendir(top);
    if (dir == NULL) {
        return errno == ENOENT ? SHOAL_OK : err_errno(why, errno, "%s", top);
    }
    const enum shoal_err rc = read_all(all, dir, out);
    (void)closedir(dir);
    return rc;
}

bool earlier_index_is_used(const struct earlier_index *index)
{
    struct folder_server server;
    folder_server_init(&server, index->dir, NULL);
    return folder_server_is_running(&server);
}

/* --- taking it over --------------------------------------------------------------------------- */

/* `path` stays empty if the index has never stored a file. */
static enum shoal_err take_snapshot(const struct earlier_index *index, const struct clock *clock,
                                    char path[PATH_MAX], struct errbuf *why)
{
    struct folder_server server;
    struct shoal *db = NULL;
    SCOPED(cli_reply_release) struct cli_reply reply = { 0 };
    TRY(disk_join(path, PATH_MAX, index->dir, FOLDER_INBOX));
    const bool has_inbox = access(path, F_OK) == 0;
    path[0] = '\0';
    if (!has_inbox && earlier_index_is_used(index)) { /* It cannot be reached or stopped. */
        return err_set(why, SHOAL_EBUSY, "a shoald of that version still serves it; end that");
    }
    folder_server_init(&server, index->dir, clock);
    enum shoal_err rc = folder_server_visit(&server, &db, why);
    if (rc == SHOAL_OK &&
        cli_fetch(CLI_ON(db, NULL), "GET /collections/" COLLECTION, NULL, NULL, NULL) !=
            SHOAL_ENOTFOUND &&
        (rc = cli_fetch(CLI_ON(db, NULL), "POST /collections/" COLLECTION "/snapshots?wait=true",
                        NULL, &reply, why)) == SHOAL_OK) {
        const struct slice name = cli_text(reply.result, "name", "");
        (void)snprintf(path, PATH_MAX, "%s/data/snapshots/" COLLECTION "/%.*s", index->dir,
                       (int)name.len, name.data);
    }
    shoal_close(db);
    folder_server_release(&server);
    return rc;
}

/* The file goes where the server's next start deletes it, should this command be killed. */
static enum shoal_err restore(const struct folder_indexes *all, const char *snapshot,
                              const char *collection, struct errbuf *why)
{
    const struct disk *disk = disk_real();
    char dir[DISK_PATH_MAX + 32];
    char path[PATH_MAX];
    (void)snprintf(dir, sizeof(dir), "%s/data/snapshots/.tmp", all->server->dir);
    (void)snprintf(path, sizeof(path), "%s/earlier", dir);
    TRY(disk->make_dir(disk->arg, dir, why));
    TRY(disk->rename(disk->arg, snapshot, path, why));
    const enum shoal_err rc = cli_fetch(CLI_ON(all->db, collection),
                                        "PUT /collections/{collection}/snapshots/recover?wait=true",
                                        JSON_KVS(KV("location", path)), NULL, why);
    (void)unlink(path);
    return rc;
}

static enum shoal_err find_collection(const struct folder_indexes *all, const char *collection,
                                      struct errbuf *why)
{
    return cli_fetch(CLI_ON(all->db, collection), "GET /collections/{collection}", NULL, NULL, why);
}

/* Gives the collection the index's points, unless an interrupted attempt has done so. The server
 * goes on with the restore of a command that was killed, so that one may also end before ours. */
static enum shoal_err fill(const struct folder_indexes *all, const struct earlier_index *index,
                           const char *collection, struct errbuf *why)
{
    char snapshot[PATH_MAX] = "";
    const enum shoal_err found = find_collection(all, collection, why);
    if (found != SHOAL_ENOTFOUND) {
        return found;
    }
    err_clear(why);
    cli_notef("taking over an earlier version's index of %s", index->files.paths[0]);
    TRY(take_snapshot(index, all->server->clock, snapshot, why));
    const enum shoal_err restored = snapshot[0] != '\0' ? restore(all, snapshot, collection, why)
                                                        : SHOAL_OK;
    if (restored != SHOAL_OK && find_collection(all, collection, NULL) != SHOAL_OK) {
        return restored;
    }
    err_clear(why);
    return SHOAL_OK;
}

static enum shoal_err convert(struct folder_indexes *all, const struct earlier_index *index,
                              struct errbuf *why)
{
    const struct disk *disk = disk_real();
    struct folder_index *heir = NULL;
    char from[PATH_MAX];
    char to[PATH_MAX];
    TRY(folder_indexes_find_or_add(all, &index->files, &heir, why));
    TRY(fill(all, index, heir->name, why));
    if (earlier_index_is_used(index)) {
        return SHOAL_OK;
    }
    TRY(disk_join(from, sizeof(from), index->dir, "history"));
    TRY(disk_join(to, sizeof(to), heir->dir, "history"));
    if (access(from, F_OK) == 0 && access(to, F_OK) != 0) {
        TRY(disk->rename(disk->arg, from, to, why));
    }
    return disk->remove_tree(disk->arg, index->dir, why);
}

enum shoal_err earlier_indexes_convert(struct folder_indexes *all, struct errbuf *why)
{
    struct earlier_index *first = NULL;
    TRY(earlier_indexes_list(all, &first, why));
    for (const struct earlier_index *x = first; x != NULL; x = x->next) {
        if (!x->is_partial && folder_files_are_alike(all->named, &x->files)) {
            TRY_PREFIX(convert(all, x, why), why,
                       "an earlier index is not taken over (`shoal forget %s`)", x->files.paths[0]);
        }
    }
    return SHOAL_OK;
}
