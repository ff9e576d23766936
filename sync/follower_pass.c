/* What a pass of an ingest does before and after the look of its turn.
 *
 * It differs from a source in who owns a document. A source owns the ids below its name. An ingest
 * owns nothing: a document belongs to the file that its `source` names, under whatever id. So the
 * id of an entry is here a real path without its first slash, and the entry holds its document's
 * id. Two further forms are no real paths:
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
#include "sync/address.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

/* Each request scans the collection's documents, so it asks about many files. */
#define FILES_PER_REQUEST 5000
#define FILTER_BYTES_MAX (64U << 20)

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

/* A file that is only left out keeps its document. */
static bool is_gone(const struct tree_entry *e)
{
    char path[PATH_MAX];
    struct stat st;
    path_of(e, path);
    return !e->is_file && lstat(path, &st) != 0 && (errno == ENOENT || errno == ENOTDIR);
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

/* Gives the entry of a document. NULL: it has not come from this machine's files. */
static enum shoal_err place(struct follower *f, const char *id, struct slice source,
                            struct tree_entry **out)
{
    char key[PATH_MAX];
    (void)snprintf(key, sizeof(key), "/%s", id);
    *out = tree_find(&f->tree, slice_from_str(key));
    if (*out != NULL && (*out)->is_file) {
        return SHOAL_OK;
    }
    char *path = address_path(source);
    if (source.len == 0) {
        place_by_id(f, id, key);
    } else if (path != NULL && path[1] != '/') {
        (void)slice_put(key, sizeof(key), 0, slice_from_str(path + 1));
    } else {
        key[0] = '\0';
    }
    mem_free(path);
    struct tree_entry *e = key[0] == '\0' ? NULL : tree_add(&f->tree, slice_from_str(key));
    if (e != NULL && e->has_document && strcmp(e->document, id) != 0) {
        (void)snprintf(key, sizeof(key), "%s//%" PRIx64, e->id, hash64(id, strlen(id)));
        e = tree_add(&f->tree, slice_from_str(key));
    }
    *out = e;
    return e == NULL && key[0] != '\0' ? SHOAL_ENOMEM : SHOAL_OK;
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
    char real[PATH_MAX];
    const bool is_asked = f->tree.queues[QUEUE_FOUND].len > 0 && realpath(id, real) != NULL;
    struct tree_entry *e = is_asked ? tree_find(&f->tree, slice_from_str(real + 1)) : NULL;
    if (e != NULL && e != holder && e->queue == QUEUE_FOUND && strcmp(e->given, id) == 0) {
        e->is_id_taken = holder == NULL || (has_source && !is_gone(holder));
        e->predecessor = e->is_id_taken ? NULL : holder;
    }
}

static enum shoal_err take_document(void *follower, struct json_value document)
{
    struct follower *f = follower;
    char id[TREE_ID_MAX + 1];
    struct tree_entry *e = NULL;
    const struct slice source = json_string_or(document, "source", "");
    (void)slice_put(id, sizeof(id), 0, json_string_or(document, "id", ""));
    TRY(place(f, id, source, &e));
    if (e != NULL) {
        TRY(set_document_id(e, id));
        follower__take_document(f, e, document);
        e->is_outdated = follower__is_read_better(f, document);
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
static enum shoal_err ask(struct follower *f, struct json_writer *w, struct errbuf *why)
{
    json_end_array(w);
    json_end_object(w);
    const enum shoal_err rc = w->out->failed != SHOAL_OK || !f->has_collection
                                  ? w->out->failed
                                  : stored_list(f->config.store, "filter", buf_slice(w->out),
                                                take_document, f, why);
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
        rc = ask(f, &w, why);
        mutex_unlock(&f->mutex);
    }
    buf_release(&filter);
    return rc;
}

enum entry_key { KEY_DOCUMENT, KEY_SOURCE, KEY_HASH, KEYS };

static void put_values(const struct follower *f, struct json_writer *w, enum entry_key key,
                       const struct tree_entry *e)
{
    char hash[17];
    if (key == KEY_DOCUMENT) {
        json_put_str(w, e->document != NULL ? e->document : e->given);
        json_put_str(w, e->given != NULL ? e->given : e->document);
    } else if (key == KEY_HASH) {
        (void)snprintf(hash, sizeof(hash), "%016" PRIx64, e->stamp.hash);
        json_put_str(w, hash);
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
    return ask(f, &w, why);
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
    e->is_id_taken = false;
    if (e->has_document) {
        return SHOAL_OK;
    }
    if (before != NULL) {
        const bool had_no_source = before->id[0] == '/';
        e->stored_hash = had_no_source ? before->stored_hash : 0;
        e->has_original = before->has_original;
        e->is_outdated = before->is_outdated;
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

static int compare_entries(const void *a, const void *b)
{
    const struct tree_entry *x = *(struct tree_entry *const *)a;
    const struct tree_entry *y = *(struct tree_entry *const *)b;
    return x->has_document != y->has_document ? y->has_document - x->has_document
                                              : strcmp(x->id, y->id);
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
        const bool is_due = follower__need(f, e) != QUEUE_NONE;
        f->sums.unchanged += !is_due;
        f->sums.outdated += e->has_document && e->is_outdated && e->stamp.hash == e->stored_hash;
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

static enum shoal_err store_found(struct follower *f, struct errbuf *why)
{
    struct tree_entry *e = tree_first(&f->tree, QUEUE_FOUND);
    for (; e != NULL && !f->is_stopped; e = TAILQ_NEXT(e, queued)) {
        e->stamp.hash = follower__hash(f, e);
    }
    enum shoal_err rc = f->is_stopped ? SHOAL_ECANCELED : ask_about_queue(f, QUEUE_FOUND, why);
    e = tree_first(&f->tree, QUEUE_FOUND);
    for (; e != NULL && rc == SHOAL_OK; e = TAILQ_NEXT(e, queued)) {
        rc = choose_id(f, e);
    }
    rc = rc == SHOAL_OK ? set_readers(f, why) : rc;
    rc = rc == SHOAL_OK ? queue_found(f) : rc;
    return rc == SHOAL_OK && f->tree.queues[QUEUE_URGENT].len > 0 ? follower__round(f->workers, why)
                                                                  : rc;
}

/* --- what is gone ----------------------------------------------------------------------------- */

/* Takes out of the queue what is only left out, or lies in a folder that has failed. */
static void spare_present(struct follower *f)
{
    for (struct tree_entry *e = tree_first(&f->tree, QUEUE_GONE), *next; e != NULL; e = next) {
        const struct tree_entry *above = e->parent;
        while (above != NULL && !above->is_unlisted) {
            above = above->parent;
        }
        next = TAILQ_NEXT(e, queued);
        if (above != NULL || !is_gone(e)) {
            tree_enqueue(&f->tree, e, QUEUE_NONE);
        }
    }
}

/* The look has found the empty mount points, except within the folders that are left out. */
static bool is_removable(const struct follower *f, const struct tree_entry *e)
{
    char path[PATH_MAX];
    const struct tree_entry *listed = e->parent;
    while (listed != NULL && listed->identity == 0) {
        listed = listed->parent;
    }
    if (!f->config.pass->sync || listed == NULL || e->id[0] == '/') {
        return false;
    }
    path_of(e, path);
    for (char *slash; access(path, F_OK) != 0 && (slash = strrchr(path, '/')) != NULL;) {
        *slash = '\0';
    }
    return f->config.pass->allows_empty || e->is_deleted || !files_is_unmounted(path, e->stored_s);
}

/* Names the documents that stay, and forgets them. */
static void name_kept(struct follower *f)
{
    struct tree_entry *e = tree_first(&f->tree, QUEUE_GONE);
    for (; e != NULL; e = TAILQ_NEXT(e, queued)) {
        if (e->has_document && !is_removable(f, e)) {
            follower__tell(
                f, (struct ingest_event){ .kind = INGEST_GONE,
                                          .path = e->document,
                                          .text = "the file is gone, and is still stored" });
            tree_set_document(&f->tree, e, false);
        }
    }
}

/* Removals come last, so that a file that was moved reuses its vectors. */
enum shoal_err follower__end_pass(struct follower *f, struct errbuf *why)
{
    const struct document_store *store = f->config.store;
    enum shoal_err rc = SHOAL_OK;
    if (store == NULL) {
        return SHOAL_OK;
    }
    mutex_lock(&f->mutex);
    spare_present(f);
    if (f->turn > 1 && f->tree.queues[QUEUE_FOUND].len + f->tree.queues[QUEUE_GONE].len > 0) {
        rc = store->find(store, &f->has_collection, why);
    }
    rc = rc == SHOAL_OK ? ask_about_queue(f, QUEUE_GONE, why) : rc;
    rc = rc == SHOAL_OK ? store_found(f, why) : rc;
    if (rc == SHOAL_OK) {
        spare_present(f);
        name_kept(f);
    }
    mutex_unlock(&f->mutex);
    return rc == SHOAL_OK ? follower__remove(f, why) : rc;
}
