/* What a pass of an ingest does before and after the look of its turn.
 *
 * It differs from a source in who owns a document. A source owns the ids below its name. An ingest
 * owns only its sets (follower_set.c): any other document belongs to the file that its `source`
 * names, under whatever id. So the id of an entry is here a real path without its first slash, and
 * the entry holds its document's id. Two further forms are no real paths:
 *
 *     /NAME       a pipe, a path that leads nowhere, or a document without a `source`
 *     PATH//HASH  a second document of one file
 *
 * Only the documents that concern the paths are listed, since the collection may be far larger. The
 * mutex is held, except while the round works; the senders are the only other threads. */
#include "base/json/json_literal.h"
#include "sync/follower_private.h"

#include "base/hash.h"
#include "base/mem.h"
#include "base/scan.h"
#include "base/scope.h"
#include "sync/address.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

/* Each request scans the collection's documents, so it asks about many files. */
#define FILES_PER_REQUEST 5000
#define FILTER_BYTES_MAX (64U << 20)
#define STILL_STORED(state) "the file is " state ", and is still stored"

/* --- which file a document belongs to --------------------------------------------------------- */

static void path_of(const struct tree_entry *e, char out[PATH_MAX])
{
    (void)snprintf(out, PATH_MAX, "%s", e->id[0] == '/' ? e->id + 1 : "/");
    if (e->id[0] != '/') {
        const char *mark = strstr(e->id, "//");
        const size_t len = mark == NULL ? strlen(e->id) : (size_t)(mark - e->id);
        (void)slice_put(out, PATH_MAX, 1, slice_make(e->id, len));
    }
}

static bool is_missing(const struct tree_entry *e)
{
    char path[PATH_MAX];
    struct stat st;
    path_of(e, path);
    return lstat(path, &st) != 0 && (errno == ENOENT || errno == ENOTDIR);
}

static bool is_gone(const struct tree_entry *e)
{
    return !e->is_file && (e->is_double || is_missing(e));
}

/* Tells whether the entry lies in a folder of the ingest that the look has listed. */
static bool is_listed(const struct tree_entry *e)
{
    const struct tree_entry *listed = e->parent;
    while (listed != NULL && listed->identity == 0) {
        listed = listed->parent;
    }
    return listed != NULL && e->id[0] != '/';
}

static bool is_in_failed_folder(const struct tree_entry *e)
{
    while (e != NULL && !e->is_unlisted) {
        e = e->parent;
    }
    return e != NULL;
}

/* The file is there, and none of the paths has taken it. */
static bool is_left_out(const struct tree_entry *e)
{
    const struct tree_entry *file = e->id[0] != '/' && strstr(e->id, "//") != NULL
                                        ? e->parent->parent
                                        : e;
    return !file->is_file && is_listed(e) && !is_in_failed_folder(e) && !is_missing(e);
}

/* The first releases stored no `source`, and ids that begin with the folder as it was given. */
static void place_by_id(const struct follower *f, const char *id, char key[PATH_MAX])
{
    for (size_t i = 0; i < f->config.roots_len; i++) {
        const struct follower_root *root = &f->config.roots[i];
        const size_t len = root->is_folder ? strlen(root->given) : 0;
        if (len > 0 && strncmp(id, root->given, len) == 0 && id[len] == '/') {
            (void)snprintf(key, PATH_MAX, "%s%s", root->name, id + len);
        }
    }
}

/* Makes the key empty if the document has not come from this machine's files. */
static void place_by_source(const struct follower *f, const char *id, struct json_value document,
                            char key[PATH_MAX])
{
    const struct slice source = json_string_or(document, "source", "");
    const struct slice set = json_string_or(document, "set", "");
    char *path = address_path(source);
    key[0] = '\0';
    if (source.len == 0 && set.len == 0) {
        (void)snprintf(key, PATH_MAX, "/%s", id);
        place_by_id(f, id, key);
    } else if (path != NULL && path[1] != '/' &&
               (follower__set(f) == NULL || set.len == 0 || slice_is(set, follower__set(f)))) {
        (void)slice_put(key, PATH_MAX, 0, slice_from_str(path + 1));
    }
    mem_free(path);
}

/* Gives the entry of a document, or NULL. */
static enum shoal_err place(struct follower *f, const char *id, struct json_value document,
                            struct tree_entry **out)
{
    char key[PATH_MAX];
    (void)snprintf(key, sizeof(key), "/%s", id);
    *out = tree_find(&f->tree, slice_from_str(key));
    if (*out != NULL && (*out)->is_file) {
        return SHOAL_OK;
    }
    const bool is_by_name = follower__place_by_name(f, document, key);
    if (!is_by_name) {
        place_by_source(f, id, document, key);
    }
    *out = NULL;
    if (key[0] == '\0') {
        return SHOAL_OK;
    }
    struct tree_entry *e = tree_add(&f->tree, slice_from_str(key));
    TRY_ALLOC(e);
    char path[PATH_MAX];
    const bool is_misnamed = follower__set(f) != NULL && !is_by_name && key[0] != '/' &&
                             !follower__path_in_set(f->config.roots, id, path);
    if (is_misnamed || (e->has_document && strcmp(e->document, id) != 0)) {
        const bool is_double = is_misnamed || e->is_by_name;
        (void)snprintf(key, sizeof(key), "%s//%" PRIx64, e->id, hash64(id, strlen(id)));
        TRY_ALLOC(e = tree_add(&f->tree, slice_from_str(key)));
        e->is_double = is_double;
    }
    e->is_by_name = e->is_by_name || is_by_name;
    *out = e;
    return SHOAL_OK;
}

static enum shoal_err set_document_id(struct tree_entry *e, const char *id)
{
    mem_free(e->document);
    e->document = mem_strdup(id);
    return e->document == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

/* Tells the found file that would get this id who has it. */
static void note_holder(struct follower *f, const char *id, struct tree_entry *holder,
                        bool has_source)
{
    char path[PATH_MAX];
    char real[PATH_MAX];
    const bool is_in_set = follower__set(f) != NULL &&
                           follower__path_in_set(f->config.roots, id, path);
    const bool is_asked = f->tree.queues[QUEUE_FOUND].len > 0 &&
                          realpath(is_in_set ? path : id, real) != NULL;
    struct tree_entry *e = is_asked ? tree_find(&f->tree, slice_from_str(real + 1)) : NULL;
    if (e != NULL && e != holder && e->queue == QUEUE_FOUND && strcmp(e->given, id) == 0) {
        e->is_id_taken = holder == NULL || (has_source && !holder->is_trace && !is_gone(holder));
        e->predecessor = e->is_id_taken ? NULL : holder;
    }
}

/* A document is stored again if it has the source of another checkout, or lacks its set. */
static enum shoal_err check_place(const struct follower *f, struct tree_entry *e,
                                  struct json_value document)
{
    const char *set = follower__set(f);
    const struct slice stored = json_string_or(document, "source", "");
    if (set == NULL && (!e->is_by_name || !line_begins(stored, "file://"))) {
        return SHOAL_OK;
    }
    SCOPED(mem_free) char *source = follower__source(f, e);
    TRY_ALLOC(source);
    e->is_outdated = e->is_outdated || !slice_is(stored, source) ||
                     (set != NULL && !slice_is(json_string_or(document, "set", ""), set));
    return SHOAL_OK;
}

static enum shoal_err take_document(void *follower, struct json_value document)
{
    struct follower *f = follower;
    char id[TREE_ID_MAX + 1];
    struct tree_entry *e = NULL;
    const struct slice source = json_string_or(document, "source", "");
    (void)slice_put(id, sizeof(id), 0, json_string_or(document, "id", ""));
    TRY(place(f, id, document, &e));
    if (e != NULL) {
        TRY(set_document_id(e, id));
        follower__take_document(f, e, document);
        e->has_better_reader = !e->is_trace && follower__is_read_better(f, document);
        e->is_outdated = e->is_outdated || e->has_better_reader;
        TRY(check_place(f, e, document));
    }
    note_holder(f, id, e, source.len > 0);
    if (e != NULL && !e->is_file && f->looks > 0) { /* The first look is still to sweep others. */
        follower__lose(f, e);
    }
    return SHOAL_OK;
}

/* --- asking ----------------------------------------------------------------------------------- */

static void begin_filter(struct json_writer *w, struct buf *filter)
{
    json_begin_body(w, filter, FILTER_BYTES_MAX);
    json_open_array(w, "should");
}

/* Ends and releases the filter, and takes the documents that it selects. */
static enum shoal_err ask(struct follower *f, struct json_writer *w, bool with_traces,
                          struct errbuf *why)
{
    const struct document_store *store = f->config.store;
    json_end_array(w);
    json_end_object(w);
    const struct slice filter = buf_slice(w->out);
    const enum shoal_err rc = w->out->failed != SHOAL_OK || !f->has_collection ? w->out->failed
                              : with_traces
                                  ? stored_list_with_traces(store, filter, take_document, f, why)
                                  : stored_list(store, "filter", filter, take_document, f, why);
    buf_release(w->out);
    return rc;
}

static void put_folder(struct json_writer *w, const struct follower_root *root)
{
    char prefix[3 * PATH_MAX];
    char *address = address_of_absolute(root->path);
    if (address == NULL) {
        w->out->failed = SHOAL_ENOMEM;
        return;
    }
    (void)snprintf(prefix, sizeof(prefix), "%s%s", address, root->name[0] == '\0' ? "" : "/");
    mem_free(address);
    json_put_match(w, "source", "prefix", prefix);
    if (root->given[0] != '\0') {
        (void)snprintf(prefix, sizeof(prefix), "%s/", root->given);
        JSON_PUT(w, KV_ARRAY("must", KV_OBJECT(NULL, KV_OBJECT("is_empty", KV("key", "source"))),
                             KV_OBJECT(NULL, KV("key", "document"),
                                       KV_OBJECT("match", KV("prefix", prefix)))));
    }
}

enum shoal_err follower__begin_pass(struct follower *f, struct errbuf *why)
{
    const struct document_store *store = f->config.store;
    struct json_writer w;
    struct buf filter;
    bool has_folders = false;
    enum shoal_err rc = store == NULL ? SHOAL_OK : store->find(store, &f->has_collection, why);
    begin_filter(&w, &filter);
    for (size_t i = 0; i < f->config.roots_len; i++) {
        if (f->config.roots[i].is_folder) {
            put_folder(&w, &f->config.roots[i]);
            has_folders = true;
        }
    }
    if (rc == SHOAL_OK && has_folders) {
        mutex_lock(&f->mutex);
        rc = f->has_collection ? follower__load_sets(f, take_document, why) : SHOAL_OK;
        rc = rc == SHOAL_OK ? ask(f, &w, false, why) : rc;
        mutex_unlock(&f->mutex);
    }
    buf_release(&filter);
    return rc;
}

enum entry_key { KEY_DOCUMENT, KEY_SOURCE, KEY_HASH, KEYS };

static void put_values(const struct follower *f, struct json_writer *w, enum entry_key key,
                       const struct tree_entry *e)
{
    char hash[sizeof(STORE_TRACE) + 16];
    if (key == KEY_DOCUMENT) {
        json_put_str(w, e->document != NULL ? e->document : e->given);
        json_put_str(w, e->given != NULL ? e->given : e->document);
    } else if (key == KEY_HASH) {
        (void)snprintf(hash, sizeof(hash), STORE_TRACE "%016" PRIx64, e->stamp.hash);
        json_put_str(w, hash);
        json_put_str(w, hash + strlen(STORE_TRACE));
    } else {
        char *address = follower__address(f, e->root, e->id);
        json_put_str(w, address == NULL ? "" : address);
        w->out->failed = address == NULL ? SHOAL_ENOMEM : w->out->failed;
        mem_free(address);
    }
}

/* Asks for what has the ids or the addresses of these entries. What has their bytes shows from
 * where they were moved. */
static enum shoal_err ask_about(struct follower *f, struct tree_entry *const *entries, size_t len,
                                struct errbuf *why)
{
    static const char *const names[KEYS] = { "document", "source", "hash" };
    struct json_writer w;
    struct buf filter;
    begin_filter(&w, &filter);
    for (enum entry_key key = 0; key < KEYS; key++) {
        json_begin_object(&w);
        json_member_str(&w, "key", names[key]);
        json_open_object(&w, "match");
        json_open_array(&w, "any");
        for (size_t i = 0; i < len; i++) {
            put_values(f, &w, key, entries[i]);
        }
        json_end_array(&w);
        json_end_object(&w);
        json_end_object(&w);
    }
    return ask(f, &w, true, why);
}

/* Others may have changed the collection since an earlier pass, so its knowledge does not count. */
static enum shoal_err ask_about_queue(struct follower *f, enum tree_queue queue, struct errbuf *why)
{
    struct tree_entry *some[FILES_PER_REQUEST];
    struct tree_entry *e = tree_first(&f->tree, queue);
    while (e != NULL) {
        size_t len = 0;
        for (; e != NULL && len < FILES_PER_REQUEST; e = TAILQ_NEXT(e, queued)) {
            if (e->loaded < f->turn || (queue == QUEUE_FOUND && e->stamp.hash != e->stored_hash)) {
                tree_set_document(&f->tree, e, e->has_document && e->loaded == f->turn);
                some[len++] = e;
            }
        }
        TRY(len == 0 ? SHOAL_OK : ask_about(f, some, len, why));
    }
    return SHOAL_OK;
}

/* --- what is found ---------------------------------------------------------------------------- */

/* Two files may have the same path as given, seen from two working directories. */
static enum shoal_err choose_id(struct follower *f, struct tree_entry *e)
{
    char path[PATH_MAX];
    struct tree_entry *before = e->predecessor;
    const bool is_taken = e->is_id_taken;
    e->predecessor = NULL;
    /* The ids of a set are fixed, so its file fails instead. */
    e->is_id_taken = is_taken && !e->has_document && follower__set(f) != NULL;
    if (e->has_document) {
        return SHOAL_OK;
    }
    if (before != NULL) {
        const bool had_no_source = before->id[0] == '/';
        e->stored_hash = had_no_source ? before->stored_hash : 0;
        e->has_original = before->has_original;
        e->is_outdated = before->is_outdated;
        e->has_better_reader = before->has_better_reader;
        tree_set_document(&f->tree, before, false);
        tree_set_document(&f->tree, e, true);
    }
    if (e->root->copy != NULL || (!is_taken && json_is_utf8(slice_from_str(e->given)))) {
        return set_document_id(e, e->given);
    }
    path_of(e, path);
    mem_free(e->document);
    e->document = json_is_utf8(slice_from_str(path)) ? mem_strdup(path) : address_of_absolute(path);
    return e->document == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

/* Stored documents get the readers and the metadata at once, and the others when they are sent. */
static enum shoal_err set_readers(struct follower *f, struct errbuf *why)
{
    const char *ids[STORED_IDS_MAX];
    enum shoal_err rc = SHOAL_OK;
    const struct tree_entry *e = tree_first(&f->tree, QUEUE_FOUND);
    while (e != NULL && f->sets_readers && rc == SHOAL_OK) {
        size_t len = 0;
        for (; e != NULL && len < STORED_IDS_MAX; e = TAILQ_NEXT(e, queued)) {
            ids[len] = e->document;
            len += e->has_document;
        }
        const struct ingest_config *c = f->config.pass;
        rc = stored_change(c->store, STORE_SET_READERS, ids, len, c->readers, NULL, why);
        if (rc == SHOAL_OK) {
            rc = stored_change(c->store, STORE_SET_METADATA, ids, len, c->metadata, NULL, why);
        }
        f->sets_readers = e != NULL || rc != SHOAL_OK;
    }
    return rc;
}

static size_t count_slashes(const char *id)
{
    size_t count = 0;
    for (; *id != '\0'; id++) {
        count += *id == '/';
    }
    return count;
}

/* Upper files come first, since the first of several with one name gives it to its table. */
static int compare_entries(const void *a, const void *b)
{
    const struct tree_entry *x = *(struct tree_entry *const *)a;
    const struct tree_entry *y = *(struct tree_entry *const *)b;
    if (x->has_document != y->has_document) {
        return y->has_document - x->has_document;
    }
    const size_t depths[] = { count_slashes(x->id), count_slashes(y->id) };
    return depths[0] == depths[1] ? strcmp(x->id, y->id) : depths[0] < depths[1] ? -1 : 1;
}

/* Queues the files that are new or have changed by their paths, the edited ones first. */
static enum shoal_err queue_found(struct follower *f)
{
    const size_t len = f->tree.queues[QUEUE_FOUND].len;
    struct tree_entry **list = (struct tree_entry **)mem_array(len + 1, sizeof(*list));
    struct tree_entry *e = tree_first(&f->tree, QUEUE_FOUND);
    if (list == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < len; i++, e = TAILQ_NEXT(e, queued)) {
        list[i] = e;
    }
    qsort((void *)list, len, sizeof(*list), compare_entries);
    for (size_t i = 0; i < len; i++) {
        e = list[i];
        if (e->stamp.outcome == STAMP_SECRET) {
            tree_enqueue(&f->tree, e, follower__need(f, e));
            continue;
        }
        const bool is_due = follower__need(f, e) != QUEUE_NONE;
        f->sums.unchanged += !is_due;
        f->sums.outdated += e->has_document && e->is_outdated && e->has_better_reader &&
                            e->stamp.hash == e->stored_hash;
        e->is_outdated = is_due; /* One that only lacks its original is stored again too. */
        e->turn = f->turn;
        tree_enqueue(&f->tree, e, is_due ? QUEUE_URGENT : QUEUE_NONE);
        if (!is_due) {
            follower__succeed(f, e);
        }
    }
    mem_free((void *)list);
    return SHOAL_OK;
}

/* Takes out of the queue what is there, or lies in a folder that has failed. */
static void spare_present(struct follower *f, bool but_left_out)
{
    for (struct tree_entry *e = tree_first(&f->tree, QUEUE_GONE), *next; e != NULL; e = next) {
        next = TAILQ_NEXT(e, queued);
        if ((is_in_failed_folder(e->parent) || !is_gone(e)) && !(but_left_out && is_left_out(e))) {
            tree_enqueue(&f->tree, e, QUEUE_NONE);
        }
    }
}

static void examine_found(struct follower *f)
{
    struct tree_entry *e = tree_first(&f->tree, QUEUE_FOUND);
    for (; e != NULL && !f->is_stopped; e = TAILQ_NEXT(e, queued)) {
        follower__examine(f, e);
    }
}

static enum shoal_err store_found(struct follower *f, struct errbuf *why)
{
    examine_found(f);
    enum shoal_err rc = f->is_stopped ? SHOAL_ECANCELED : ask_about_queue(f, QUEUE_FOUND, why);
    struct tree_entry *e = tree_first(&f->tree, QUEUE_FOUND);
    for (; e != NULL && rc == SHOAL_OK; e = TAILQ_NEXT(e, queued)) {
        rc = choose_id(f, e);
    }
    spare_present(f, false);
    rc = rc == SHOAL_OK ? follower__find_moves(f) : rc;
    rc = rc == SHOAL_OK ? set_readers(f, why) : rc;
    rc = rc == SHOAL_OK ? queue_found(f) : rc;
    return rc == SHOAL_OK && f->tree.queues[QUEUE_URGENT].len > 0 ? follower__round(f->workers, why)
                                                                  : rc;
}

/* --- what is gone ----------------------------------------------------------------------------- */

/* The look has found the empty mount points, except within the folders that are left out. */
static bool is_removable(const struct follower *f, const struct tree_entry *e)
{
    char path[PATH_MAX];
    if (!f->config.pass->sync || !is_listed(e)) {
        return false;
    }
    path_of(e, path);
    for (char *slash; access(path, F_OK) != 0 && (slash = strrchr(path, '/')) != NULL;) {
        *slash = '\0';
    }
    return f->config.pass->allows_empty || e->is_deleted || !files_is_unmounted(path, e->stored_s);
}

/* Names the documents that stay, and forgets them. */
static void name_kept(struct follower *f, const char *text)
{
    struct tree_entry *e = tree_first(&f->tree, QUEUE_GONE);
    for (; e != NULL; e = TAILQ_NEXT(e, queued)) {
        /* A double stays until the file has its other document. */
        if (e->is_trace ||
            (e->is_double && e->parent->parent->is_file && !e->parent->parent->has_document &&
             e->parent->parent->stamp.outcome != STAMP_SECRET)) {
            tree_set_document(&f->tree, e, false);
        } else if (e->has_document && !is_removable(f, e)) {
            follower__tell(
                f, (struct ingest_event){ .kind = INGEST_GONE, .path = e->document, .text = text });
            tree_set_document(&f->tree, e, false);
        }
    }
}

/* A checkout that has failed may have left only hidden files or folders. */
static enum shoal_err check_not_empty(const struct follower *f, struct errbuf *why)
{
    const struct ingest_config *c = f->config.pass;
    return c->set == NULL || c->allows_empty || c->watches || f->tree.queues[QUEUE_FOUND].len > 0
               ? SHOAL_OK
               : err_set(why, SHOAL_EINVAL,
                         "%s has no files; to delete the whole set, allow an empty input",
                         f->config.roots->written);
}

static void move_all(struct follower *f, enum tree_queue from, enum tree_queue to)
{
    for (struct tree_entry *e; (e = tree_first(&f->tree, from)) != NULL;) {
        tree_enqueue(&f->tree, e, to);
    }
}

/* Unlocks meanwhile. Empties QUEUE_GONE, and tells the text of each document that stays. */
static enum shoal_err remove_or_name(struct follower *f, const char *text, struct errbuf *why)
{
    name_kept(f, text);
    mutex_unlock(&f->mutex);
    const enum shoal_err rc = follower__remove(f, why);
    mutex_lock(&f->mutex);
    return rc;
}

/* What is left out goes first, since a backlog may still send it to a provider. Missing files go
 * last, so that one that was moved reuses its vectors. */
static enum shoal_err apply_look(struct follower *f, struct errbuf *why)
{
    const struct document_store *store = f->config.store;
    spare_present(f, true);
    if (f->turn > 1 && f->tree.queues[QUEUE_FOUND].len + f->tree.queues[QUEUE_GONE].len > 0) {
        TRY(store->find(store, &f->has_collection, why));
    }
    TRY(check_not_empty(f, why));
    TRY(ask_about_queue(f, QUEUE_GONE, why));
    for (struct tree_entry *e = tree_first(&f->tree, QUEUE_GONE), *next; e != NULL; e = next) {
        next = TAILQ_NEXT(e, queued);
        if (!is_left_out(e)) {
            tree_enqueue(&f->tree, e, QUEUE_LEAVING);
        }
    }
    TRY(remove_or_name(f, STILL_STORED("left out"), why));
    move_all(f, QUEUE_LEAVING, QUEUE_GONE);
    TRY(store_found(f, why));
    spare_present(f, false);
    TRY(remove_or_name(f, STILL_STORED("gone"), why));
    move_all(f, QUEUE_LEAVING, QUEUE_GONE); /* These files hold secrets. */
    return remove_or_name(f, STILL_STORED("left out"), why);
}

enum shoal_err follower__end_pass(struct follower *f, struct errbuf *why)
{
    SCOPED_LOCK(&f->mutex);
    if (f->config.store != NULL) {
        return apply_look(f, why);
    }
    if (!f->config.pass->lists_names) {
        examine_found(f);
    }
    return SHOAL_OK;
}
