/* A look compares files with the tree by mark and sweep. It marks what it finds, and what has no
 * mark afterwards is gone, unless it lies in a folder that could not be listed.
 *
 * Turns run within a periodic look and free entries, so a look holds ids and no entries. */
#include "sync/follower_private.h"

#include "base/disk.h"
#include "base/glob.h"
#include "base/hash.h"
#include "extract/leftover.h"

#include <errno.h>
#include <stdlib.h>

#define DEPTH_MAX 64
#define TOO_LONG "its path is too long"

const char *follower__below(const struct follower_root *root, const char *id)
{
    const size_t len = strlen(root->name);
    return id + len + (len > 0 && id[len] == '/');
}

void follower__path(const struct follower_root *root, const char *id, char out[PATH_MAX])
{
    const char *below = follower__below(root, id);
    const size_t len = slice_put(out, PATH_MAX, 0, slice_from_str(root->path));
    const bool needs_slash = below[0] != '\0' && len > 0 && out[len - 1] != '/';
    (void)snprintf(out + len, PATH_MAX - len, "%s%s", needs_slash ? "/" : "", below);
}

static uint64_t identity_of(const struct stat *st)
{
    return hash64_seeded(&st->st_ino, sizeof(st->st_ino), st->st_dev);
}

uint64_t follower__root_state(const struct follower_root *root)
{
    static const char *const names[] = { ".gitignore", ".shoalignore" };
    char path[PATH_MAX];
    struct stat st;
    if (stat(root->path, &st) != 0) {
        return 0;
    }
    if (!S_ISDIR(st.st_mode)) {
        return files_version(&st);
    }
    uint64_t state = identity_of(&st);
    for (const char *at = strchr(root->path, '/'); at != NULL; at = strchr(at + 1, '/')) {
        for (size_t i = 0; i < 2; i++) {
            (void)snprintf(path, sizeof(path), "%.*s/%s", (int)(at - root->path), root->path,
                           names[i]);
            state += stat(path, &st) == 0 ? files_version(&st) : 0;
        }
        (void)snprintf(path, sizeof(path), "%.*s/.git", (int)(at - root->path), root->path);
        state += stat(path, &st) == 0 ? identity_of(&st) : 0;
    }
    return state;
}

/* --- marking ---------------------------------------------------------------------------------- */

/* Locked. NULL: out of memory, which ends the look. */
static struct tree_entry *mark(struct follower_look *l, bool is_file)
{
    struct follower *f = l->follower;
    struct tree_entry *e = tree_add(&f->tree, slice_from_str(l->id));
    if (e == NULL) {
        l->rc = SHOAL_ENOMEM;
        return NULL;
    }
    e->seen = f->looks;
    e->is_file = is_file;
    e->is_unlisted = false;
    tree_set_left_out(&f->tree, e, BY_NO_RULE);
    return e;
}

static void take_version(struct follower *f, struct tree_entry *e, uint64_t version, uint64_t bytes)
{
    const bool has_changed = e->stamp.version != version;
    tree_set_bytes(&f->tree, e, bytes);
    e->is_deleted = false;
    if (has_changed) {
        e->stamp = (struct file_stamp){ .version = version,
                                        .hash = f->config.origin != NULL ? version : 0 };
    }
    if (e->queue == QUEUE_URGENT || (e->queue == QUEUE_BULK && !e->has_document) ||
        (!has_changed && (e->queue != QUEUE_NONE || e->job != NULL))) {
        return;
    }
    /* An urgent job goes on, or a file that keeps changing would never be stored. */
    if (e->job != NULL && !e->job->is_urgent) {
        e->job->file->is_withdrawn = true;
    }
    if (has_changed || follower__need(f, e) != QUEUE_NONE) {
        tree_enqueue(&f->tree, e, QUEUE_FOUND);
    } else if (e->stamp.outcome == STAMP_TEXT) {
        (void)tree_set_failure(&f->tree, e, NULL);
    }
}

static void mark_file(struct follower_look *l, uint64_t version, uint64_t bytes, int64_t modified_s)
{
    struct follower *f = l->follower;
    mutex_lock(&f->mutex);
    struct tree_entry *e = mark(l, true);
    if (e != NULL) {
        if (l->retries_s >= e->stamp.retry_s && e->stamp.outcome == STAMP_FAILED) {
            e->stamp.outcome = STAMP_TEXT;
        }
        e->modified_s = modified_s;
        take_version(f, e, version, bytes);
    }
    mutex_unlock(&f->mutex);
}

/* Marks what is never read, and tells that once. */
static void mark_refused(struct follower_look *l, enum ingest_event_kind kind, const char *text)
{
    struct follower *f = l->follower;
    mutex_lock(&f->mutex);
    const struct tree_entry *known = tree_find(&f->tree, slice_from_str(l->id));
    const bool is_new = known == NULL || known->left_out != BY_NO_RULE;
    struct tree_entry *e = mark(l, false);
    if (e != NULL && kind == INGEST_FAILED) {
        follower__fail(f, e, text);
    } else if (is_new) {
        follower__note(f, kind, l->id, text);
    }
    mutex_unlock(&f->mutex);
}

/* Marks what the selection has just refused, so that results can tell of it. */
static void mark_left_out(struct follower_look *l)
{
    struct follower *f = l->follower;
    const enum selection_rule rule = selection_last_rule(l->selection);
    mutex_lock(&f->mutex);
    struct tree_entry *e = rule == BY_NO_RULE ? NULL : mark(l, false);
    if (e != NULL) {
        e->identity = 0;
        (void)tree_set_failure(&f->tree, e, NULL);
        tree_set_left_out(&f->tree, e, rule);
    }
    mutex_unlock(&f->mutex);
}

/* Locked. Returns any document at or below an entry whose file is not known to be deleted. */
static const struct tree_entry *any_document(const struct tree_entry *top)
{
    const struct tree_entry *e = top;
    while (e != NULL && (!e->has_document || e->is_deleted)) {
        e = tree_next(top, e);
    }
    return e;
}

/* Without `text` nothing is told, since the next turn will know more. */
static void mark_unlisted(struct follower_look *l, const char *text)
{
    struct follower *f = l->follower;
    char path[PATH_MAX];
    follower__path(l->root, l->id, path);
    mutex_lock(&f->mutex);
    struct tree_entry *e = mark(l, false);
    const bool matters = any_document(e) != NULL || strcmp(l->id, l->root->name) == 0;
    if (e != NULL) {
        e->is_unlisted = true;
        follower__fail(f, e, text);
    }
    mutex_unlock(&f->mutex);
    if (matters && buf_append(&f->unlisted, l->id, strlen(l->id) + 1) != SHOAL_OK) {
        l->rc = SHOAL_ENOMEM;
    }
    if (matters && text != NULL && f->listing.code == SHOAL_OK) {
        (void)err_set(&f->listing, SHOAL_EIO, "%s: %s", path, text);
    }
}

static void mark_failed(struct follower_look *l, enum shoal_err rc, struct errbuf *why)
{
    (void)err_set(why, rc, "%s; nothing is removed", err_why(why, rc));
    mark_unlisted(l, why->text);
}

/* --- sweeping --------------------------------------------------------------------------------- */

void follower__lose(struct follower *f, struct tree_entry *e)
{
    e->stamp = (struct file_stamp){ 0 };
    e->is_file = false;
    if (e->job != NULL) {
        e->job->file->is_withdrawn = true;
    }
    if (e->queue != QUEUE_RENAMED && e->queue != QUEUE_GONE) {
        e->turn = f->turn_done + 1;
        tree_enqueue(&f->tree, e, e->has_document || e->job != NULL ? QUEUE_GONE : QUEUE_NONE);
    }
}

static void sweep(struct follower *f, struct tree_entry *e, uint64_t since)
{
    if (e->seen < since) {
        e->seen = e->identity = 0;
        e->is_file = e->is_unlisted = false;
        (void)tree_set_failure(&f->tree, e, NULL);
        tree_set_left_out(&f->tree, e, BY_NO_RULE);
    }
    if (e->is_unlisted) {
        return;
    }
    for (struct tree_entry *child = LIST_FIRST(&e->children), *next; child != NULL; child = next) {
        next = LIST_NEXT(child, sibling);
        sweep(f, child, since);
    }
    if (!e->is_file) {
        follower__lose(f, e);
    }
    (void)tree_prune(&f->tree, e);
}

static void sweep_below(struct follower_look *l, struct slice id, uint64_t since)
{
    struct follower *f = l->follower;
    mutex_lock(&f->mutex);
    struct tree_entry *e = tree_find(&f->tree, id);
    const struct tree_entry *above = e == NULL ? NULL : e->parent;
    while (above != NULL && !above->is_unlisted) {
        above = above->parent;
    }
    if (l->rc == SHOAL_OK && e != NULL && above == NULL) {
        sweep(f, e, since);
    }
    mutex_unlock(&f->mutex);
}

/* --- local files ------------------------------------------------------------------------------ */

/* Each of these looks at l->id. If `rest` is not empty, only that path below it has changed. */
static void visit(struct follower_look *l, struct slice rest);

static void visit_child(struct follower_look *l, struct slice name, struct slice rest)
{
    const size_t len = strlen(l->id);
    (void)snprintf(l->id + len, sizeof(l->id) - len, "%s%.*s", len == 0 ? "" : "/", (int)name.len,
                   name.data);
    l->depth++;
    visit(l, rest);
    l->depth--;
    l->id[len] = '\0';
}

static bool on_name(void *arg, const char *name)
{
    struct follower_look *l = arg;
    struct follower *f = l->follower;
    if (l->is_periodic && f->is_awaited) {
        follower__turn(f);
    }
    if (f->is_stopped || (l->is_periodic && l->rule_changes != f->rule_changes)) {
        l->rc = SHOAL_ECANCELED;
        return false;
    }
    l->names++;
    visit_child(l, slice_from_str(name), SLICE_LIT(""));
    return l->rc == SHOAL_OK;
}

/* Returns when some document at or below l->id was stored, or -1 if there is none. */
static int64_t stored_at(const struct follower_look *l)
{
    struct follower *f = l->follower;
    mutex_lock(&f->mutex);
    const struct tree_entry *e = any_document(tree_find(&f->tree, slice_from_str(l->id)));
    const int64_t stored_s = e == NULL ? -1 : e->stored_s;
    mutex_unlock(&f->mutex);
    return stored_s;
}

static enum shoal_err list(struct follower_look *l, const char *path, struct slice rest,
                           struct errbuf *why)
{
    const struct disk *disk = disk_real();
    enum shoal_err rc = SHOAL_OK;
    if (l->depth == DEPTH_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "too many folders in one another");
    }
    if (rest.len == 0) {
        file_watch_add(&l->follower->watch, path, l->id);
    }
    if (!selection_enter(l->selection, path)) {
        return err_pass(why, &l->follower->unusable);
    }
    if (rest.len == 0) {
        rc = disk->list_dir(disk->arg, path, on_name, l, why);
    } else {
        const char *slash = memchr(rest.data, '/', rest.len);
        const size_t len = slash == NULL ? rest.len : (size_t)(slash - rest.data);
        l->scope_len += (l->scope_len > 0) + len;
        visit_child(l, slice_make(rest.data, len),
                    slash == NULL ? SLICE_LIT("") : slice_make(slash + 1, rest.len - len - 1));
    }
    selection_leave(l->selection);
    return rc;
}

static void visit_folder(struct follower_look *l, const char *path, uint64_t identity,
                         struct slice rest)
{
    struct follower *f = l->follower;
    struct errbuf why = { 0 };
    struct stat after;
    mutex_lock(&f->mutex);
    struct tree_entry *e = tree_find(&f->tree, slice_from_str(l->id));
    const uint64_t known = e == NULL ? 0 : e->identity;
    rest.len = e == NULL || known != identity || e->is_unlisted ? 0 : rest.len;
    mutex_unlock(&f->mutex);
    const uint64_t names = l->names;
    const enum shoal_err rc = list(l, path, rest, &why);
    if (l->rc != SHOAL_OK) {
        return;
    }
    const int64_t stored_s = rest.len == 0 && l->names == names ? stored_at(l) : -1;
    if (stat(path, &after) != 0 || identity_of(&after) != identity) {
        mark_unlisted(l, NULL); /* It went meanwhile, so its files have only seemed to be gone. */
    } else if (rc != SHOAL_OK) {
        mark_failed(l, rc, &why);
    } else if (stored_s >= 0 &&
               ((known != 0 && known != identity) || files_is_unmounted(path, stored_s))) {
        mark_unlisted(l, FILES_UNMOUNTED);
    } else if (rest.len == 0) {
        mutex_lock(&f->mutex);
        e = mark(l, false);
        if (e != NULL) {
            e->identity = identity;
            (void)tree_set_failure(&f->tree, e, NULL);
        }
        mutex_unlock(&f->mutex);
    }
}

static void visit_link(struct follower_look *l, const char *path)
{
    char real[PATH_MAX];
    struct stat st;
    const size_t len = strlen(l->root->path);
    if (!l->follower->config.follows_links) {
        mark_refused(l, INGEST_NOTE, "a link is not followed");
        return;
    }
    if (realpath(path, real) == NULL || stat(real, &st) != 0) {
        return;
    }
    const bool has_own_name = strncmp(real, l->root->path, len) == 0 && real[len] == '/' &&
                              strstr(real + len, "/.") == NULL;
    if (S_ISDIR(st.st_mode)) {
        mark_refused(l, INGEST_NOTE, FILES_LINK_TO_FOLDER);
    } else if (!has_own_name && !selection_takes_link(l->selection, l->id, real)) {
        mark_left_out(l);
    } else if (S_ISREG(st.st_mode) && !has_own_name) {
        file_watch_add(&l->follower->watch, path, l->id);
        mark_file(l, files_version(&st), (uint64_t)st.st_size, st.st_mtime);
    }
}

/* A root that is a single file was deleted if its folder is still there. */
static bool is_deleted_root(const struct follower_look *l, char *path)
{
    struct follower *f = l->follower;
    struct stat st;
    char *slash = strrchr(path, '/');
    mutex_lock(&f->mutex);
    const struct tree_entry *e = tree_find(&f->tree, slice_from_str(l->id));
    const int64_t stored_s = e->stored_s;
    const bool was_file = LIST_EMPTY(&e->children) && (stored_s != 0 || e->job != NULL);
    mutex_unlock(&f->mutex);
    slash[1] = '\0';
    return was_file && stat(path, &st) == 0 && !files_is_unmounted(path, stored_s);
}

static bool has_link(const char *path)
{
    char real[PATH_MAX];
    return realpath(path, real) != NULL && strcmp(real, path) != 0;
}

static void visit(struct follower_look *l, struct slice rest)
{
    const bool is_root = l->depth == 0;
    char path[PATH_MAX];
    struct errbuf why = { 0 };
    struct stat st;
    follower__path(l->root, l->id, path);
    if ((is_root ? stat(path, &st) : lstat(path, &st)) != 0) {
        const int error = errno;
        const bool is_gone = is_root
                                 ? error == ENOENT && is_deleted_root(l, path)
                                 : error == ENOENT || !selection_takes(l->selection, l->id, true);
        if (!is_gone) {
            mark_failed(l, err_errno(&why, error, "cannot read it"), &why);
        }
    } else if (is_root && !l->follower->config.follows_links && has_link(path)) {
        mark_failed(l, err_set(&why, SHOAL_EDENIED, "a link is not followed"), &why);
    } else if (!is_root && !selection_takes(l->selection, l->id, S_ISDIR(st.st_mode))) {
        mark_left_out(l);
    } else if (strlen(l->id) > TREE_ID_MAX) {
        mark_refused(l, INGEST_FAILED, TOO_LONG);
    } else if (S_ISDIR(st.st_mode)) {
        visit_folder(l, path, identity_of(&st), rest);
    } else if (S_ISLNK(st.st_mode)) {
        visit_link(l, path);
    } else if (S_ISREG(st.st_mode)) {
        mark_file(l, files_version(&st), (uint64_t)st.st_size, st.st_mtime);
    } else if (is_root) {
        mark_refused(l, INGEST_FAILED, "neither a file nor a folder");
    }
}

void follower__look_at(struct follower_look *l, struct slice id)
{
    struct follower *f = l->follower;
    const struct tree_entry *e = NULL;
    mutex_lock(&f->mutex);
    for (size_t len = id.len; e == NULL; len--) {
        if (len == id.len || len == 0 || id.data[len] == '/') {
            e = tree_find(&f->tree, slice_make(id.data, len));
        }
    }
    const bool is_done = e->seen > l->looks_before; /* It was listed, or a folder above it was. */
    l->root = e->root;
    mutex_unlock(&f->mutex);
    if (l->rc != SHOAL_OK || (is_done && !l->is_periodic)) {
        return;
    }
    const uint64_t since = ++f->looks;
    l->scope_len = slice_put(l->id, sizeof(l->id), 0, slice_from_str(l->root->name));
    const size_t skipped = l->scope_len + (l->scope_len > 0 && id.len > l->scope_len);
    visit(l, slice_make(id.data + skipped, id.len - skipped));
    sweep_below(l, slice_make(id.data, l->scope_len), since);
}

/* --- origins ---------------------------------------------------------------------------------- */

/* Replaces what must not be shown, and returns whether the name is a plain relative path. */
static bool clean_name(char *name, size_t len)
{
    const bool is_utf8 = json_is_utf8(slice_make(name, len));
    bool is_plain = is_utf8;
    for (size_t i = 0; i < len; i++) {
        const unsigned char c = (unsigned char)name[i];
        const size_t dots = strspn(name + i, ".");
        if (c < ' ' || c == 0x7F || (c > 0x7F && !is_utf8)) {
            name[i] = '?';
            is_plain = false;
        } else if ((i == 0 || name[i - 1] == '/') && dots <= 2 &&
                   (i + dots == len || name[i + dots] == '/')) {
            is_plain = false;
        }
    }
    return is_plain;
}

static bool is_selected(const struct follower_config *c, const char *name)
{
    const struct slice path = slice_from_str(name);
    const struct slice include = slice_from_str(c->include);
    const char *slash = strrchr(name, '/');
    if (selection_hides(c->include, name) ||
        (c->exclude != NULL && glob_selects(slice_from_str(c->exclude), path))) {
        return false;
    }
    return include.len > 0 ? glob_selects(include, path)
                           : !leftover_has_name(slash == NULL ? name : slash + 1);
}

static enum shoal_err on_object(void *arg, const struct origin_entry *o)
{
    struct follower_look *l = arg;
    char path[PATH_MAX];
    if (o->name.len == 0 || o->name.data[o->name.len - 1] == '/') {
        return SHOAL_OK;
    }
    const size_t at = (size_t)snprintf(l->id, sizeof(l->id), "%s%s", l->root->name,
                                       l->root->name[0] == '\0' ? "" : "/");
    const size_t len = slice_put(l->id, sizeof(l->id) - 1, at, o->name);
    if (!clean_name(l->id + at, len - at) || len > TREE_ID_MAX) {
        memcpy(l->id + len, "/", 2); /* No file has such an id, so none is taken for this one. */
        mark_refused(l, INGEST_FAILED, len > TREE_ID_MAX ? TOO_LONG : "its name is no plain path");
    } else if (is_selected(&l->follower->config, l->id + at)) {
        /* Scans are reused by this hash, and two files may have the same size and time. */
        follower__path(l->root, l->id, path);
        const uint64_t seed = hash64_seeded(path, strlen(path), o->bytes);
        mark_file(l, hash64_seeded(o->version.data, o->version.len, seed), o->bytes, o->modified_s);
    }
    return l->follower->is_stopped ? SHOAL_ECANCELED : l->rc;
}

void follower__look_at_all(struct follower_look *l)
{
    struct follower *f = l->follower;
    struct origin *origin = f->config.origin;
    struct errbuf why = { 0 };
    const uint64_t since = ++f->looks;
    for (size_t i = 0; origin == NULL && i < f->config.roots_len; i++) {
        follower__look_at(l, slice_make(f->config.roots[i].name, strlen(f->config.roots[i].name)));
    }
    if (origin != NULL) {
        l->root = f->config.roots;
        const enum shoal_err rc = origin->list(origin, on_object, l, &why);
        if (rc != SHOAL_OK) {
            (void)slice_put(l->id, sizeof(l->id), 0, slice_from_str(l->root->name));
            mark_failed(l, rc, &why);
        }
    }
    if (f->unlisted.len == 0) { /* A document below no root may have moved to an unlisted place. */
        sweep_below(l, SLICE_LIT(""), since);
    }
}
