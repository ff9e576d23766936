#include "client/cli/folders/folder_index.h"

#include "client/cli/core/reply.h"
#include "client/cli/folders/folder_mounts.h"
#include "client/cli/folders/folder_settings.h"
#include "client/cli/folders/folder_token.h"
#include "sync/address.h"
#include "sync/ignore.h"
#include "sync/regular_file.h"
#include "sync/selection.h"
#include "sync/work_trees.h"
#include "text/secret.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#define RECORD_BYTES_MAX (16U << 20)
/* So many names in a folder are compared to tell whether it is a copy of another. */
#define SAMPLE_LEN 64

/* --- paths ------------------------------------------------------------------------------------ */

bool folder_contains(const char *folder, const char *path)
{
    const size_t len = strlen(folder);
    return strncmp(folder, path, len) == 0 && (path[len] == '\0' || path[len] == '/' || len == 1);
}

static bool holds_secret(const char *path)
{
    SCOPED(buf_release) struct buf bytes = buf_make(SECRET_BYTES_MAX + 1);
    return regular_file_read(path, &bytes, NULL) == SHOAL_OK &&
           secret_in_bytes(buf_slice(&bytes)) != NULL;
}

/* With `is_part_enough` the path may be a folder of which only the tracked files are read. */
static bool reaches(const char *folder, const char *path, bool is_part_enough)
{
    char part[PATH_MAX];
    struct ingest_report report;
    struct work_trees trees;
    struct file_selection *selection = NULL;
    struct stat st;
    size_t depth = 0;
    report_init(&report, NULL, NULL);
    work_trees_init(&trees, &report);
    bool is_so = folder_contains(folder, path) &&
                 selection_new(NULL, NULL, &report, &selection) == SHOAL_OK;
    if (is_so) {
        selection_read_tracked(selection, &trees);
    }
    (void)snprintf(part, sizeof(part), "%s", folder);
    for (size_t len = strlen(folder); is_so && path[len] != '\0';) {
        is_so = selection_enter(selection, part);
        depth += is_so;
        len += 1 + strcspn(path + len + 1, "/");
        (void)snprintf(part, sizeof(part), "%.*s", (int)len, path);
        const bool is_folder = stat(part, &st) == 0 && S_ISDIR(st.st_mode);
        is_so = is_so && selection_takes(selection, part, is_folder) &&
                (is_part_enough || !is_folder || !selection_took_part(selection)) &&
                (is_folder || selection_last_is_named(selection) || !holds_secret(part));
    }
    for (; depth > 0; depth--) {
        selection_leave(selection);
    }
    selection_free(selection);
    work_trees_release(&trees);
    report_release(&report);
    return is_so;
}

bool folder_reaches(const char *folder, const char *path)
{
    return reaches(folder, path, true);
}

size_t folder_base_len(const struct folder_files *files)
{
    const char *first = files->paths[0];
    const char *last = files->paths[files->len - 1];
    size_t len = 0;
    for (size_t i = 0; first[i] != '\0' && first[i] == last[i]; i++) {
        len = first[i] == '/' ? i + 1 : len;
    }
    return len;
}

static bool has_same_paths(const struct folder_files *a, const struct folder_files *b)
{
    bool is_same = a->len == b->len;
    for (size_t i = 0; is_same && i < a->len; i++) {
        is_same = strcmp(a->paths[i], b->paths[i]) == 0;
    }
    return is_same;
}

bool folder_files_equal(const struct folder_files *a, const struct folder_files *b)
{
    return has_same_paths(a, b) && strcmp(a->include, b->include) == 0 &&
           strcmp(a->exclude, b->exclude) == 0 && a->is_for_publishing == b->is_for_publishing;
}

static bool is_whole(const struct folder_files *files)
{
    return files->include[0] == '\0' && files->exclude[0] == '\0';
}

/* An inode's number is used again, but not with the same time of birth. A device's number changes
 * when a drive is plugged in again, so it counts only where that time is not kept. */
static void identify(const char *path, char *out, size_t size)
{
    struct statx st;
    out[0] = '\0';
    if (statx(AT_FDCWD, path, AT_SYMLINK_NOFOLLOW, STATX_INO | STATX_BTIME, &st) == 0) {
        const bool has_birth = (st.stx_mask & STATX_BTIME) != 0;
        (void)snprintf(out, size, "%llu %lld %u", (unsigned long long)st.stx_ino,
                       has_birth ? (long long)st.stx_btime.tv_sec : (long long)st.stx_dev_major,
                       has_birth ? st.stx_btime.tv_nsec : st.stx_dev_minor);
    }
}

bool folder_index_has_moved_to(const struct folder_index *index, const char *path)
{
    char identity[sizeof(index->identity)];
    identify(path, identity, sizeof(identity));
    if (identity[0] == '\0' || strcmp(identity, index->identity) != 0) {
        return false;
    }
    identify(index->files.paths[0], identity, sizeof(identity));
    return strcmp(identity, index->identity) != 0;
}

static uint64_t origin_of(const struct folder_index *index)
{
    return folder_mounts_origin(index->files.paths, index->files.len);
}

/* A folder that was renamed outside a container has another origin, but keeps its identity. */
bool folder_index_is_of_these_mounts(const struct folder_index *index)
{
    char identity[sizeof(index->identity)];
    const uint64_t origin = origin_of(index);
    identify(index->files.paths[0], identity, sizeof(identity));
    return origin == 0 || index->origin == 0 || origin == index->origin ||
           (identity[0] != '\0' && strcmp(identity, index->identity) == 0);
}

/* The server would fill any other index with the wrong files, or empty it. */
static bool is_usable(const struct folder_indexes *all, const struct folder_index *index)
{
    return folder_index_is_of_these_mounts(index) &&
           folder_server_sees(all->server, index->files.paths, index->files.len);
}

/* --- records ---------------------------------------------------------------------------------- */

const struct json_type folder_name_type = { JSON_CHARS_TYPE(FOLDER_NAME_MAX) };

void folder_put_escaped(struct json_writer *w, struct slice path)
{
    char text[3 * DISK_PATH_MAX + 1];
    const bool is_utf8 = json_is_utf8(path);
    size_t len = 0;
    for (size_t i = 0; i < path.len && i < DISK_PATH_MAX; i++) {
        const unsigned char c = (unsigned char)path.data[i];
        const bool is_plain = c > 0x7F ? is_utf8 : c != '%' && !iscntrl(c);
        len += (size_t)snprintf(text + len, sizeof(text) - len, is_plain ? "%c" : "%%%02X", c);
    }
    json_put_string(w, slice_make(text, len));
}

void folder_files_put(struct json_writer *w, const struct folder_files *files, bool escapes)
{
    json_open_array(w, "paths");
    for (size_t i = 0; i < files->len; i++) {
        (escapes ? folder_put_escaped : json_put_string)(w, slice_from_str(files->paths[i]));
    }
    json_end_array(w);
    JSON_ADD(w, KV("include", files->include), KV("exclude", files->exclude),
             KV_IF(files->is_for_publishing, KV_BOOL("for_publishing", true)));
}

static enum shoal_err save(struct folder_index *index, struct errbuf *why)
{
    const struct disk *disk = disk_real();
    char path[DISK_PATH_MAX + 16];
    struct json_writer w;
    SCOPED(buf_release) struct buf text = buf_make(RECORD_BYTES_MAX);
    if (index->files.len == 1) {
        identify(index->files.paths[0], index->identity, sizeof(index->identity));
    }
    index->origin = origin_of(index);
    json_begin_body(&w, &text, RECORD_BYTES_MAX);
    folder_files_put(&w, &index->files, true);
    JSON_ADD(&w, KV("identity", index->identity), KV("providers", index->providers),
             KV("origin", index->origin),
             KV_LIST("lenders", index->lenders, FOLDER_LENDERS_MAX, folder_name_type));
    json_end_object(&w);
    TRY(text.failed);
    TRY(disk->make_dir(disk->arg, index->dir, why));
    (void)snprintf(path, sizeof(path), "%s/index.json", index->dir);
    return disk->write_whole(disk->arg, path, text.data, text.len, why);
}

static char *keep(struct arena *arena, struct slice text, bool *ok)
{
    char *copy = arena_strndup(arena, text.data, text.len);
    *ok = *ok && copy != NULL;
    return copy;
}

static enum shoal_err parse(struct arena *arena, struct json_value record, struct folder_index *out)
{
    struct json_value paths, lenders, v;
    struct slice text;
    size_t len = 0;
    if (!json_get(record, "paths", &paths) || !json_get(record, "lenders", &lenders)) {
        return SHOAL_ECORRUPT;
    }
    out->files.paths = arena_array(arena, json_len(paths) + 1, sizeof(*out->files.paths));
    bool ok = out->files.paths != NULL;
    out->files.include = keep(arena, cli_text(record, "include", ""), &ok);
    out->files.exclude = keep(arena, cli_text(record, "exclude", ""), &ok);
    out->files.is_for_publishing = json_is_true(record, "for_publishing");
    out->providers = json_u64_or(record, "providers", 0);
    out->origin = json_u64_or(record, "origin", 0);
    (void)json_copy_string(record, "identity", out->identity, sizeof(out->identity));
    for (struct json_iter it = json_iter(paths);
         ok && json_next(&it, NULL, &v) && json_string(v, &text);) {
        char *path = keep(arena, text, &ok);
        if (path != NULL) {
            address_unescape(path);
            out->files.paths[out->files.len++] = path;
        }
    }
    for (struct json_iter it = json_iter(lenders);
         len < FOLDER_LENDERS_MAX && json_next(&it, NULL, &v) && json_string(v, &text);) {
        (void)snprintf(out->lenders[len++], FOLDER_NAME_MAX, "%.*s", (int)text.len, text.data);
    }
    if (!ok) {
        return SHOAL_ENOMEM;
    }
    return out->files.len > 0 ? SHOAL_OK : SHOAL_ECORRUPT;
}

/* SHOAL_ENOTFOUND: index->dir is no index. */
static enum shoal_err load(const struct folder_indexes *all, struct folder_index *index,
                           struct errbuf *why)
{
    const struct disk *disk = disk_real();
    char path[DISK_PATH_MAX + 16];
    SCOPED(json_free) struct json_doc *doc = NULL;
    SCOPED(buf_release) struct buf text = buf_make(RECORD_BYTES_MAX);
    (void)snprintf(path, sizeof(path), "%s/index.json", index->dir);
    (void)snprintf(index->name, sizeof(index->name), "%s", strrchr(index->dir, '/') + 1);
    TRY(disk->read_whole(disk->arg, path, &text, why));
    TRY(json_parse(buf_slice(&text), &doc, why));
    return parse(all->arena, json_root(doc), index);
}

/* The list is sorted by path, so a folder comes before those within it. */
static struct folder_index *insert(struct folder_indexes *all, const struct folder_index *index)
{
    struct folder_index *copy = arena_alloc(all->arena, sizeof(*copy));
    struct folder_index **at = &all->first;
    while (*at != NULL && strcmp((*at)->files.paths[0], index->files.paths[0]) <= 0) {
        at = &(*at)->next;
    }
    if (copy != NULL) {
        *copy = *index;
        copy->next = *at;
        *at = copy;
    }
    return copy;
}

enum shoal_err folder_indexes_read(struct folder_indexes *all, struct errbuf *why)
{
    char path[DISK_PATH_MAX + 16];
    (void)snprintf(path, sizeof(path), "%s/indexes", all->server->dir);
    DIR *dir = opendir(path);
    if (dir == NULL) {
        return errno == ENOENT ? SHOAL_OK : err_errno(why, errno, "%s", path);
    }
    enum shoal_err rc = SHOAL_OK;
    for (const struct dirent *e; rc == SHOAL_OK && (e = readdir(dir)) != NULL;) {
        struct folder_index index = { .next = NULL };
        struct errbuf cause = { 0 };
        if (e->d_name[0] == '.' ||
            (rc = disk_join(index.dir, sizeof(index.dir), path, e->d_name)) != SHOAL_OK) {
            continue;
        }
        const enum shoal_err found = load(all, &index, &cause);
        if (found == SHOAL_OK) {
            rc = insert(all, &index) != NULL ? SHOAL_OK : SHOAL_ENOMEM;
        } else if (found != SHOAL_ENOTFOUND) {
            rc = err_set(why, found, "%s: %s", index.dir, err_why(&cause, found));
        }
    }
    (void)closedir(dir);
    return rc;
}

bool folder_index_is_used(const struct folder_index *index)
{
    const int fd = open(index->dir, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return false;
    }
    const bool is_used = flock(fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK;
    (void)close(fd);
    return is_used;
}

/* --- a new index ------------------------------------------------------------------------------ */

/* Names it after its first path, with a number if that name is taken. */
static enum shoal_err give_name(const struct folder_indexes *all, struct folder_index *index)
{
    char stem[FOLDER_NAME_MAX - 16] = "root";
    struct slice rest = slice_from_str(strrchr(index->files.paths[0], '/') + 1);
    for (size_t len = 0; rest.len > 0 && len + 4 < sizeof(stem); stem[len] = '\0') {
        const struct slice c = cli_take_char(&rest);
        const bool is_plain = (c.len > 1 && json_is_utf8(c)) || isalnum((unsigned char)c.data[0]) ||
                              (len > 0 && strchr(".-", c.data[0]) != NULL);
        memcpy(stem + len, is_plain ? c.data : "____", c.len);
        len += c.len;
    }
    (void)snprintf(index->name, sizeof(index->name), "%s", stem);
    for (unsigned n = 2;; n++) {
        if (snprintf(index->dir, sizeof(index->dir), "%s/indexes/%s", all->server->dir,
                     index->name) >= DISK_PATH_MAX) {
            return SHOAL_ETOOBIG;
        }
        if (access(index->dir, F_OK) != 0) {
            return SHOAL_OK;
        }
        (void)snprintf(index->name, sizeof(index->name), "%s-%u", stem, n);
    }
}

/* Scores how likely two paths hold the same texts. One that is gone may have been moved here. */
static size_t likeness(const char *named, const char *indexed)
{
    char path[PATH_MAX];
    if (folder_contains(named, indexed) || folder_contains(indexed, named)) {
        return (size_t)4 * SAMPLE_LEN;
    }
    size_t score = strcmp(strrchr(named, '/'), strrchr(indexed, '/')) == 0 ? SAMPLE_LEN : 0;
    DIR *dir = opendir(named);
    if (dir != NULL) {
        const struct dirent *e;
        for (size_t i = 0; i < SAMPLE_LEN && (e = readdir(dir)) != NULL; i++) {
            if (e->d_name[0] != '.' &&
                disk_join(path, sizeof(path), indexed, e->d_name) == SHOAL_OK &&
                access(path, F_OK) == 0) {
                score += 2;
            }
        }
        (void)closedir(dir);
    }
    return score + (access(indexed, F_OK) != 0);
}

static size_t score_of(const struct folder_files *named, const struct folder_files *indexed)
{
    size_t score = 0;
    for (size_t i = 0; i < named->len && i < SAMPLE_LEN; i++) {
        for (size_t k = 0; k < indexed->len && k < SAMPLE_LEN; k++) {
            score += likeness(named->paths[i], indexed->paths[k]);
        }
    }
    return score;
}

bool folder_files_are_alike(const struct folder_files *named, const struct folder_files *indexed)
{
    return score_of(named, indexed) >= SAMPLE_LEN;
}

static void choose_lenders(const struct folder_indexes *all, struct folder_index *index)
{
    size_t scores[FOLDER_LENDERS_MAX] = { 0 };
    for (const struct folder_index *x = all->first; x != NULL; x = x->next) {
        const size_t score = 1 + score_of(&index->files, &x->files);
        size_t at = FOLDER_LENDERS_MAX - 1;
        if (score <= scores[at]) {
            continue;
        }
        for (; at > 0 && scores[at - 1] < score; at--) {
            scores[at] = scores[at - 1];
            memcpy(index->lenders[at], index->lenders[at - 1], FOLDER_NAME_MAX);
        }
        scores[at] = score;
        memcpy(index->lenders[at], x->name, FOLDER_NAME_MAX);
    }
}

static enum shoal_err add(struct folder_indexes *all, const struct folder_files *files,
                          struct folder_index **out, struct errbuf *why)
{
    struct folder_index index = { .files = *files,
                                  .providers = folder_settings_providers(),
                                  .is_new = true };
    choose_lenders(all, &index);
    TRY(give_name(all, &index));
    TRY(save(&index, why));
    cli_notef("the index of %s%s is kept in %s", files->paths[0],
              files->len > 1 ? " and the other paths" : "", all->server->dir);
    *out = insert(all, &index);
    return *out != NULL ? SHOAL_OK : SHOAL_ENOMEM;
}

/* --- choosing --------------------------------------------------------------------------------- */

static struct folder_index *find(const struct folder_indexes *all, const struct folder_files *files)
{
    struct folder_index *x = all->first;
    while (x != NULL && !(folder_files_equal(&x->files, files) && is_usable(all, x))) {
        x = x->next;
    }
    return x;
}

enum shoal_err folder_indexes_find_or_add(struct folder_indexes *all,
                                          const struct folder_files *files,
                                          struct folder_index **out, struct errbuf *why)
{
    *out = find(all, files);
    return *out != NULL ? SHOAL_OK : add(all, files, out, why);
}

/* A filter hides excluded files from the command, but would not keep them from a provider. */
static bool must_exclude(const struct folder_index *index, const struct folder_files *named)
{
    return named->exclude[0] != '\0' && (index->providers != 0 || folder_settings_have_provider());
}

/* A pattern with a hidden name asks for files that the index may lack. */
static bool covers(const struct folder_files *indexed, const struct folder_files *named)
{
    bool has_all = indexed->len == 1;
    for (size_t i = 0; has_all && i < named->len; i++) {
        has_all = reaches(indexed->paths[0], named->paths[i], false);
    }
    return is_whole(indexed) && !indexed->is_for_publishing &&
           (has_all || has_same_paths(indexed, named)) &&
           !ignore_spells_hidden(named->include, SLICE_LIT("")) &&
           folder_token_fits(indexed, named);
}

/* Returns the innermost index that has all the named files, or NULL. The rest of its files is
 * embedded too, and must not go to a provider that was named only for these. */
static struct folder_index *find_cover(const struct folder_indexes *all)
{
    const uint64_t providers = folder_settings_providers();
    struct folder_index *same = find(all, all->named);
    struct folder_index *found = same;
    for (struct folder_index *x = all->first; same == NULL && x != NULL; x = x->next) {
        const bool is_allowed = providers == 0 || providers == x->providers;
        if (is_allowed && !must_exclude(x, all->named) && covers(&x->files, all->named) &&
            is_usable(all, x)) {
            found = x;
        }
    }
    return found;
}

/* The index's folder may now be the named path, or lie above it. */
static enum shoal_err follow_move(const struct folder_indexes *all, struct folder_index *index,
                                  struct errbuf *why)
{
    char *path = arena_strndup(all->arena, all->named->paths[0], strlen(all->named->paths[0]));
    for (; path != NULL && path[0] != '\0'; *strrchr(path, '/') = '\0') {
        if (folder_index_has_moved_to(index, path)) {
            cli_notef("%s has moved to %s, and keeps its index", index->files.paths[0], path);
            index->files.paths[0] = path;
            return save(index, why);
        }
    }
    return path != NULL ? SHOAL_OK : SHOAL_ENOMEM;
}

/* A running command counts on the paths and patterns of its index, so those stay as they are. */
static enum shoal_err choose(struct folder_indexes *all, struct folder_index **out,
                             struct errbuf *why)
{
    if (all->named->is_for_publishing) { /* A new one takes the vectors of the others. */
        return folder_indexes_find_or_add(all, all->named, out, why);
    }
    if ((*out = find_cover(all)) != NULL) {
        return SHOAL_OK;
    }
    for (struct folder_index *x = all->first; x != NULL; x = x->next) {
        if (folder_index_is_used(x) || x->files.is_for_publishing) {
            continue;
        }
        TRY(follow_move(all, x, why));
        if ((is_whole(all->named) || must_exclude(x, all->named)) &&
            has_same_paths(&x->files, all->named) && is_usable(all, x)) {
            x->files = *all->named;
            *out = x;
            return save(x, why);
        }
    }
    *out = find_cover(all);
    return *out != NULL ? SHOAL_OK : add(all, all->named, out, why);
}

enum shoal_err folder_indexes_choose(struct folder_indexes *all, struct folder_index **out,
                                     struct errbuf *why)
{
    const uint64_t providers = folder_settings_providers();
    TRY(choose(all, out, why));
    const bool is_named = folder_files_equal(&(*out)->files, all->named);
    if ((!is_named || (*out)->providers == providers) && (*out)->origin == origin_of(*out)) {
        return SHOAL_OK;
    }
    (*out)->providers = is_named ? providers : (*out)->providers;
    return save(*out, why);
}
