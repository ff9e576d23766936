/* A look compares files with the tree by mark and sweep. It marks what it finds, and what has no
 * mark afterwards is gone, unless it lies in a folder that could not be listed.
 *
 * Turns run within a periodic look and free entries, so a look holds ids and no entries. */
#include "sync/follower_private.h"

#include "base/disk.h"
#include "base/hash.h"
#include "base/mem.h"

#include <errno.h>
#include <stdlib.h>

#define DEPTH_MAX 64
#define PASS_ID_MAX \
    (PATH_MAX - NAME_MAX - 3) /* It is a real path, and a name must fit behind it. */

const char *follower__below(const struct follower_root *root, const char *id)
{
    const size_t len = strlen(root->name);
    return id + len + (len > 0 && id[len] == '/');
}

static void join(const char *folder, const char *below, char out[PATH_MAX])
{
    const size_t len = slice_put(out, PATH_MAX, 0, slice_from_str(folder));
    const bool needs_slash = below[0] != '\0' && len > 0 && out[len - 1] != '/';
    (void)snprintf(out + len, PATH_MAX - len, "%s%s", needs_slash ? "/" : "", below);
}

void follower__path(const struct follower_root *root, const char *id, char out[PATH_MAX])
{
    join(root->path, follower__below(root, id), out);
}

void follower__shown(const struct follower_root *root, const char *id, char out[PATH_MAX])
{
    join(root->given != NULL ? root->given : root->name, follower__below(root, id), out);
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

struct tree_entry *follower__mark(struct follower_look *l, const char *id, bool is_file)
{
    struct follower *f = l->follower;
    struct tree_entry *e = tree_add(&f->tree, slice_from_str(id));
    if (e == NULL) {
        l->rc = SHOAL_ENOMEM;
        return NULL;
    }
    /* A bucket may have a file and a folder of one name. */
    e->is_file = is_file || (f->config.origin != NULL && e->is_file && e->seen == f->looks);
    e->seen = f->looks;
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
        follower__succeed(f, e);
    }
}

struct tree_entry *follower__mark_file(struct follower_look *l, const char *id, uint64_t version,
                                       uint64_t bytes, int64_t modified_s)
{
    struct tree_entry *e = follower__mark(l, id, true);
    if (e != NULL) {
        const int64_t wait_s = e->stamp.retry_s - l->retries_s; /* Over two days it is wrong. */
        if ((wait_s <= 0 || (l->retries_s > 0 && wait_s > INT64_C(2) * 86400)) &&
            e->stamp.outcome == STAMP_FAILED) {
            e->stamp.outcome = STAMP_TEXT;
        }
        e->modified_s = modified_s;
        const bool is_spelt = strcmp(l->id, l->root->name) != 0 &&
                              selection_last_is_named(l->selection);
        e->is_named = is_spelt || strcmp(id, e->root->name) == 0;
        /* With another version the file is examined anew when its line comes or goes. */
        take_version(l->follower, e, version + is_spelt, bytes);
        tree_set_left_out(&l->follower->tree, e,
                          e->stamp.outcome == STAMP_SECRET ? BY_SECRET : BY_NO_RULE);
    }
    return e;
}

void follower__mark_refused(struct follower_look *l, enum ingest_event_kind kind, const char *text)
{
    struct follower *f = l->follower;
    mutex_lock(&f->mutex);
    const struct tree_entry *known = tree_find(&f->tree, slice_from_str(l->id));
    const bool is_new = known == NULL || known->left_out != BY_NO_RULE;
    struct tree_entry *e = follower__mark(l, l->id, false);
    if (e != NULL && kind == INGEST_FAILED) {
        follower__fail(f, e, text);
    } else if (is_new) {
        follower__note(f, kind, l->id, text);
    }
    mutex_unlock(&f->mutex);
}

/* Results tell of these entries. Another path of an ingest may take what this one leaves out. */
void follower__mark_left_out(struct follower_look *l)
{
    struct follower *f = l->follower;
    const enum selection_rule rule = selection_last_rule(l->selection);
    mutex_lock(&f->mutex);
    struct tree_entry *e = rule == BY_NO_RULE || f->config.pass != NULL
                               ? NULL
                               : follower__mark(l, l->id, false);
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
    while (e != NULL && (!e->has_document || e->is_deleted || e->is_trace)) {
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
    struct tree_entry *e = follower__mark(l, l->id, false);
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

void follower__mark_failed(struct follower_look *l, enum shoal_err rc, struct errbuf *why)
{
    (void)err_set(why, rc, "%s%s", err_why(why, rc),
                  l->follower->config.pass == NULL ? "; nothing is removed" : "");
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
    if (e->queue != QUEUE_LEAVING && e->queue != QUEUE_GONE) {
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
        if (child->root == e->root || f->config.pass == NULL) { /* Each root has its own look. */
            sweep(f, child, since);
        }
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

/* An ingest knows a file by its real path, and names it by the least of the paths that lead there.
 */
static void visit_file(struct follower_look *l, const char *real, const struct stat *st)
{
    struct follower *f = l->follower;
    const bool is_pass = f->config.pass != NULL;
    char shown[PATH_MAX];
    mutex_lock(&f->mutex);
    struct tree_entry *e = follower__mark_file(l, is_pass && real != NULL ? real + 1 : l->id,
                                               files_version(st), (uint64_t)st->st_size,
                                               is_pass ? 0 : st->st_mtime);
    if (e != NULL && is_pass) {
        follower__shown(l->root, l->id, shown);
        if (e->given == NULL || strcmp(shown, e->given) < 0) {
            mem_free(e->given);
            e->given = mem_strdup(shown);
            l->rc = e->given == NULL ? SHOAL_ENOMEM : l->rc;
        }
    }
    mutex_unlock(&f->mutex);
}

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
    const struct ingest_config *pass = f->config.pass;
    const bool is_guarded = pass == NULL || (pass->sync && !pass->allows_empty);
    const int64_t stored_s = is_guarded && rest.len == 0 && l->names == names ? stored_at(l) : -1;
    if (stat(path, &after) != 0 || identity_of(&after) != identity) {
        mark_unlisted(l, NULL); /* It went meanwhile, so its files have only seemed to be gone. */
    } else if (rc != SHOAL_OK) {
        follower__mark_failed(l, rc, &why);
    } else if (stored_s >= 0 &&
               ((known != 0 && known != identity) || files_is_unmounted(path, stored_s))) {
        mark_unlisted(l, FILES_UNMOUNTED);
    } else if (rest.len == 0) {
        mutex_lock(&f->mutex);
        e = follower__mark(l, l->id, false);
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
        follower__mark_refused(l, INGEST_NOTE, "a link is not followed");
        return;
    }
    if (realpath(path, real) == NULL || stat(real, &st) != 0) {
        return;
    }
    const bool has_own_name = l->follower->config.pass == NULL &&
                              strncmp(real, l->root->path, len) == 0 && real[len] == '/' &&
                              strstr(real + len, "/.") == NULL;
    if (S_ISDIR(st.st_mode)) {
        follower__mark_refused(l, INGEST_NOTE, FILES_LINK_TO_FOLDER);
    } else if (!has_own_name && !selection_takes_link(l->selection, l->id, real)) {
        follower__mark_left_out(l);
    } else if (S_ISREG(st.st_mode) && !has_own_name) {
        file_watch_add(&l->follower->watch, path, l->id);
        visit_file(l, real, &st);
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

/* Returns an errno value, or 0. */
static int stat_of(const struct follower_look *l, const char *path, struct stat *st)
{
    if (l->root->error != 0) {
        return l->root->error;
    }
    if (l->root->copy != NULL) {
        return fstat(fileno(l->root->copy), st) == 0 ? 0 : errno;
    }
    return (l->depth == 0 ? stat(path, st) : lstat(path, st)) == 0 ? 0 : errno;
}

static bool is_selected(struct follower_look *l, bool is_folder)
{
    char shown[PATH_MAX];
    follower__shown(l->root, l->id, shown);
    return selection_takes(l->selection, shown, is_folder);
}

static void visit(struct follower_look *l, struct slice rest)
{
    struct follower *f = l->follower;
    const bool is_root = l->depth == 0;
    const bool is_pass = f->config.pass != NULL;
    char path[PATH_MAX];
    struct errbuf why = { 0 };
    struct stat st;
    follower__path(l->root, l->id, path);
    const int error = stat_of(l, path, &st);
    if (error == ENOENT && is_root && is_pass) {
        mark_unlisted(l, "cannot find it");
    } else if (error != 0) {
        const bool is_gone = is_root ? error == ENOENT && is_deleted_root(l, path)
                                     : error == ENOENT || !is_selected(l, true);
        if (!is_gone) {
            follower__mark_failed(l, err_errno(&why, error, "cannot read it"), &why);
        }
    } else if (is_root && !f->config.follows_links && has_link(path)) {
        follower__mark_failed(l, err_set(&why, SHOAL_EDENIED, "a link is not followed"), &why);
    } else if (!is_root && !is_selected(l, S_ISDIR(st.st_mode))) {
        follower__mark_left_out(l);
    } else if (strlen(l->id) > (is_pass ? PASS_ID_MAX : TREE_ID_MAX)) {
        follower__mark_refused(l, INGEST_FAILED, FOLLOWER_TOO_LONG);
    } else if (S_ISDIR(st.st_mode)) {
        visit_folder(l, path, identity_of(&st), rest);
    } else if (S_ISLNK(st.st_mode)) {
        visit_link(l, path);
    } else if (S_ISREG(st.st_mode)) {
        if (is_root && is_pass) {
            file_watch_add(&f->watch, path, l->id);
        }
        visit_file(l, NULL, &st);
    } else if (is_root) {
        follower__mark_refused(l, INGEST_FAILED, "neither a file nor a folder");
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
    /* The roots of an ingest may overlap, and it takes what any of them does. */
    const bool is_pass = f->config.pass != NULL;
    if (l->rc != SHOAL_OK || (is_done && !l->is_periodic && !is_pass)) {
        return;
    }
    f->looks++;
    const uint64_t since = is_pass ? l->looks_before + 1 : f->looks;
    l->scope_len = slice_put(l->id, sizeof(l->id), 0, slice_from_str(l->root->name));
    const size_t skipped = l->scope_len + (l->scope_len > 0 && id.len > l->scope_len);
    visit(l, slice_make(id.data + skipped, id.len - skipped));
    sweep_below(l, slice_make(id.data, l->scope_len), since);
}

void follower__look_at_all(struct follower_look *l)
{
    struct follower *f = l->follower;
    const struct origin *origin = f->config.origin;
    const uint64_t since = ++f->looks;
    for (size_t i = 0; origin == NULL && i < f->config.roots_len; i++) {
        follower__look_at(l, slice_make(f->config.roots[i].name, strlen(f->config.roots[i].name)));
    }
    if (origin != NULL) {
        l->root = f->config.roots;
        follower__visit_origin(l);
        sweep_below(l, slice_make(l->root->name, strlen(l->root->name)), since);
    }
    if (f->unlisted.len == 0) { /* A document below no root may have moved to an unlisted place. */
        sweep_below(l, SLICE_LIT(""), since);
    }
}
