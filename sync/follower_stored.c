/* What a follower asks of its store beside storing files: lists and removals. */
#include "base/json/json_literal.h"
#include "base/scope.h"
#include "sync/follower_private.h"

#include "base/mem.h"
#include "extract/reader.h"
#include "sync/address.h"

#include <stdio.h>
#include <stdlib.h>

char *follower__address(const struct follower *f, const struct follower_root *root, const char *id)
{
    char path[PATH_MAX];
    if (f->config.is_anonymous) {
        (void)snprintf(path, sizeof(path), "/%s", id);
    } else {
        follower__path(root, id, path);
    }
    return f->config.origin != NULL ? mem_strdup(path) : address_of_absolute(path);
}

/* A file whose name is not UTF-8 has its address as the id of its document. */
char *follower__document(const struct follower *f, const struct tree_entry *e)
{
    if (e->document != NULL) {
        return mem_strdup(e->document);
    }
    return json_is_utf8(slice_from_str(e->id)) ? mem_strdup(e->id)
                                               : follower__address(f, e->root, e->id);
}

/* The reverse of follower__document(). */
static void entry_id(const struct follower *f, struct slice document, char out[PATH_MAX])
{
    char *path = address_path(document);
    const bool is_escaped = path != NULL && !json_is_utf8(slice_from_str(path));
    (void)slice_put(out, PATH_MAX, 0, document);
    if (is_escaped && f->config.is_anonymous) {
        (void)slice_put(out, PATH_MAX, 0, slice_from_str(path + 1));
    }
    for (size_t i = 0; is_escaped && !f->config.is_anonymous && i < f->config.roots_len; i++) {
        const struct follower_root *root = &f->config.roots[i];
        const size_t len = strlen(root->path);
        if (strncmp(path, root->path, len) == 0 && (path[len] == '/' || path[len] == '\0')) {
            (void)snprintf(out, PATH_MAX, "%s%s", root->name,
                           path + len + (root->name[0] == '\0' && path[len] == '/'));
        }
    }
    mem_free(path);
}

/* Sets *is_so if the document was made of the entry's file. */
static enum shoal_err has_source(const struct follower *f, const struct tree_entry *e,
                                 struct json_value document, bool *is_so)
{
    char *address = e->root == NULL ? NULL : follower__address(f, e->root, e->id);
    const bool has_failed = e->root != NULL && address == NULL;
    *is_so = address != NULL && slice_is(json_string_or(document, "source", ""),
                                         f->config.is_anonymous ? "" : address);
    mem_free(address);
    return has_failed ? SHOAL_ENOMEM : SHOAL_OK;
}

/* --- loading ---------------------------------------------------------------------------------- */

bool follower__is_read_better(struct follower *f, struct json_value document)
{
    char reader[READER_BYTES_MAX];
    const char *ocr = extract_ocr(f->config.ocr);
    if (json_u64_or(document, "size", 1) == 0) {
        return false; /* An empty file has no reader. */
    }
    (void)slice_put(reader, sizeof(reader), 0, json_string_or(document, "reader", ""));
    const struct slice id = json_string_or(document, "id", "");
    const struct slice mark = conversions_find(&f->conversions, f->config.store, id, id,
                                               json_u64_or(document, "size", 0));
    if (reader_is_outdated(reader, ocr) || reader_changes_encoding(reader, f->config.encoding) ||
        memmem(reader, strlen(reader), mark.data, mark.len) == NULL) {
        return true;
    }
    if (!reader_lacks_language(reader) || strcmp(ocr, EXTRACT_OCR_OFF) == 0) {
        return false;
    }
    /* If nobody can tell the languages, reading the file tells what is wrong. */
    f->knows_languages = f->knows_languages ||
                         extract_languages(f->config.store->clock, &f->languages, NULL) == SHOAL_OK;
    return !f->knows_languages || reader_gains(reader, buf_slice(&f->languages));
}

void follower__take_document(struct follower *f, struct tree_entry *e, struct json_value document)
{
    char hash[32];
    struct json_value member;
    (void)slice_put(hash, sizeof(hash), 0, json_string_or(document, "hash", ""));
    e->loaded = f->turn;
    e->is_trace = f->config.pass != NULL && strncmp(hash, STORE_TRACE, strlen(STORE_TRACE)) == 0;
    e->stored_hash = strtoull(hash + (e->is_trace ? strlen(STORE_TRACE) : 0), NULL, 16);
    e->is_closed = json_get(document, "readers", &member);
    e->is_outdated = e->is_trace || json_is_true(document, "chunking_changed");
    e->stored_s = stored_time(document);
    e->has_original = json_get(document, "file", &member);
    tree_set_document(&f->tree, e, true);
}

static enum shoal_err take_document(void *arg, struct json_value v)
{
    struct follower *f = arg;
    char text[PATH_MAX];
    bool is_of_file = false;
    const bool is_read_better = follower__is_read_better(f, v);
    entry_id(f, json_string_or(v, "id", ""), text);
    mutex_lock(&f->mutex);
    struct tree_entry *e = tree_add(&f->tree, slice_from_str(text));
    const enum shoal_err rc = e == NULL ? SHOAL_ENOMEM : has_source(f, e, v, &is_of_file);
    const bool is_own = rc == SHOAL_OK && (is_of_file || f->config.owns_collection);
    if (is_own && e->job == NULL && e->loaded < f->turn) {
        follower__take_document(f, e, v);
        e->is_outdated = e->is_outdated || is_read_better || !is_of_file;
        tree_set_bytes(&f->tree, e, json_u64_or(v, "size", 0));
    } else if (rc == SHOAL_OK && !is_own) {
        (void)tree_prune(&f->tree, e);
    }
    mutex_unlock(&f->mutex);
    return f->is_stopped ? SHOAL_ECANCELED : rc;
}

enum shoal_err follower__load(struct follower *f, struct errbuf *why)
{
    const struct document_store *store = f->config.store;
    bool is_there = false;
    enum shoal_err rc = store->find(store, &is_there, why);
    if (rc == SHOAL_OK && !is_there) {
        rc = store->create(store, why);
    }
    if (rc != SHOAL_OK && rc != SHOAL_EEXISTS) {
        return rc;
    }
    f->knows_languages = false;
    conversions_release(&f->conversions);
    rc = stored_list(store, "filter", SLICE_LIT("{}"), take_document, f, why);
    mutex_lock(&f->mutex);
    struct tree_entry *top = tree_find(&f->tree, SLICE_LIT(""));
    for (struct tree_entry *e = top; rc == SHOAL_OK && e != NULL; e = tree_next(top, e)) {
        if (e->job == NULL && e->loaded < f->turn) {
            tree_set_document(&f->tree, e, false);
        }
    }
    mutex_unlock(&f->mutex);
    return rc;
}

/* --- the documents of others ------------------------------------------------------------------ */

static enum shoal_err take_owner(void *arg, struct json_value document)
{
    struct follower *f = arg;
    char id[PATH_MAX];
    bool is_own = true;
    entry_id(f, json_string_or(document, "id", ""), id);
    mutex_lock(&f->mutex);
    struct tree_entry *e = tree_find(&f->tree, slice_from_str(id));
    const enum shoal_err rc = e == NULL ? SHOAL_OK : has_source(f, e, document, &is_own);
    if (rc == SHOAL_OK && !is_own) {
        tree_set_document(&f->tree, e, false);
        if (e->job != NULL) {
            e->job->is_foreign = true;
        }
    }
    mutex_unlock(&f->mutex);
    return rc;
}

enum shoal_err follower__find_foreign(struct follower *f, const char *const *ids, size_t len,
                                      struct errbuf *why)
{
    struct json_writer w;
    SCOPED(buf_release) struct buf list = buf_make(FOLLOWER_BYTES_MAX);
    if (f->config.owns_collection || f->config.pass != NULL) { /* A pass has asked already. */
        return SHOAL_OK;
    }
    json_writer_init(&w, &list);
    JSON_ADD(&w, KV_LIST(NULL, (const void *)ids, len, json_str_type));
    TRY(list.failed);
    return stored_list(f->config.store, "documents", buf_slice(&list), take_owner, f, why);
}

/* --- removing --------------------------------------------------------------------------------- */

/* The ids are those of the first entries of QUEUE_GONE. */
static enum shoal_err remove_first(struct follower *f, const char *const *ids, size_t len,
                                   struct errbuf *why)
{
    const char *own[STORED_IDS_MAX];
    size_t own_len = 0;
    uint64_t removed = 0;
    enum shoal_err rc = follower__find_foreign(f, ids, len, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    mutex_lock(&f->mutex);
    struct tree_entry *e = tree_first(&f->tree, QUEUE_GONE);
    for (size_t i = 0; i < len; i++, e = TAILQ_NEXT(e, queued)) {
        if (e->has_document) {
            own[own_len++] = ids[i];
        }
    }
    mutex_unlock(&f->mutex);
    /* The server remembers the readers of a source's files (rag/background/source_marks.h). */
    rc = f->config.pass != NULL
             ? stored_remove_files(f->config.store, own, own_len, &removed, why)
             : stored_change(f->config.store, STORE_DELETE, own, own_len, NULL, &removed, why);
    mutex_lock(&f->mutex);
    f->sums.removed += removed;
    for (size_t i = 0; i < len && rc == SHOAL_OK; i++) {
        e = tree_first(&f->tree, QUEUE_GONE);
        tree_enqueue(&f->tree, e, QUEUE_NONE);
        tree_set_document(&f->tree, e, false);
        (void)tree_prune(&f->tree, e);
    }
    mutex_unlock(&f->mutex);
    return rc;
}

enum shoal_err follower__remove(struct follower *f, struct errbuf *why)
{
    enum shoal_err rc = SHOAL_OK;
    const struct tree_entry *e;
    while (rc == SHOAL_OK && (e = tree_first(&f->tree, QUEUE_GONE)) != NULL) {
        const char *ids[STORED_IDS_MAX];
        size_t len = 0;
        for (; e != NULL && len < STORED_IDS_MAX; e = TAILQ_NEXT(e, queued), len++) {
            ids[len] = follower__document(f, e);
            rc = ids[len] == NULL ? SHOAL_ENOMEM : rc;
        }
        if (rc == SHOAL_OK) {
            rc = f->is_stopped ? SHOAL_ECANCELED : remove_first(f, ids, len, why);
        }
        while (len > 0) {
            mem_free((char *)ids[--len]);
        }
    }
    return rc;
}
