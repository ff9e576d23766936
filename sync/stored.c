#include "sync/stored.h"

#include "base/mem.h"
#include "sync/address.h"
#include "sync/shard_key.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>

#define BODY_MAX (32u << 20)
#define DOCUMENTS_PER_PAGE 1000
/* Files that one request asks for. Each request reads all documents, so for more than a few of them
 * it is cheaper to list all once. */
#define FILES_PER_REQUEST 500
#define HASHES_PER_REQUEST 50000
#define FILES_ASKED_MAX (10 * FILES_PER_REQUEST)

/* --- asking --------------------------------------------------------------------------------- */

/* What was stored from below the folder; and what an earlier program has stored, whose ids begin
 * with the folder's path. */
static void put_folder(struct json_writer *w, const struct ingest_folder *folder)
{
    char prefix[4200];
    (void)snprintf(prefix, sizeof(prefix), "%s/", folder->address);
    json_put_match(w, "source", "prefix",
                   strcmp(folder->address, "file:///") == 0 ? "file:///" : prefix);
    if (strcmp(folder->path, ".") == 0) {
        return; /* any id might be that of a file here */
    }
    (void)snprintf(prefix, sizeof(prefix), "%s/", folder->path);
    json_begin_object(w);
    json_open_array(w, "must");
    json_put_raw(w, SLICE_LIT("{\"is_empty\":{\"key\":\"source\"}}"));
    json_put_match(w, "document", "prefix", prefix);
    json_end_array(w);
    json_end_object(w);
}

static void begin_any(struct json_writer *w, const char *key)
{
    json_begin_object(w);
    json_member_str(w, "key", key);
    json_open_object(w, "match");
    json_open_array(w, "any");
}

static void end_any(struct json_writer *w)
{
    json_end_array(w);
    json_end_object(w);
    json_end_object(w);
}

/* By their addresses, or by the ids that they would get. */
static void put_files(struct json_writer *w, const struct ingest_file *const *files, size_t len)
{
    begin_any(w, "source");
    for (size_t i = 0; i < len; i++) {
        json_put_str(w, files[i]->address);
    }
    end_any(w);
    begin_any(w, "document");
    for (size_t i = 0; i < len; i++) {
        json_put_str(w, files[i]->path);
    }
    end_any(w);
}

static void begin_filter(struct json_writer *w, struct buf *filter)
{
    buf_reset(filter);
    json_writer_init(w, filter);
    json_begin_object(w);
    json_open_array(w, "should");
}

static void end_filter(struct json_writer *w)
{
    json_end_array(w);
    json_end_object(w);
}

/* --- taking --------------------------------------------------------------------------------- */

struct stored_request {
    const struct document_store *from;
    const struct ingest_files *files;
    struct buf filter;
    struct stored *into;
};

static char *copy(struct slice s)
{
    return mem_strndup(s.data, s.len);
}

int64_t stored_time(struct json_value document)
{
    char text[32];
    struct tm parts = { 0 };
    (void)slice_put(text, sizeof(text), 0, json_string_or(document, "stored", ""));
    return strptime(text, "%Y-%m-%dT%H:%M:%S", &parts) == NULL ? 0 : timegm(&parts);
}

static enum shoal_err keep(void *arg, struct json_value v)
{
    const struct stored_request *r = arg;
    const struct ingest_files *files = r->files;
    struct stored *s = r->into;
    if (s->len == s->cap) {
        const size_t cap = s->cap == 0 ? 256 : 2 * s->cap;
        struct stored_document *list = mem_realloc(s->list, cap * sizeof(*list));
        if (list == NULL) {
            return SHOAL_ENOMEM;
        }
        s->list = list;
        s->cap = cap;
    }
    struct stored_document *d = &s->list[s->len++];
    const struct slice source = json_string_or(v, "source", "");
    struct json_value file;
    *d = (struct stored_document){ .id = copy(json_string_or(v, "id", "")),
                                   .address = copy(source),
                                   .hash = copy(json_string_or(v, "hash", "")),
                                   .reader = copy(json_string_or(v, "reader", "")) };
    if (d->id == NULL || d->address == NULL || d->hash == NULL || d->reader == NULL) {
        return SHOAL_ENOMEM;
    }
    d->stored_s = stored_time(v);
    d->has_original = json_get(v, "file", &file);
    for (size_t i = 0; i < files->folders_len; i++) {
        d->is_in_folder |= stored_is_below(d, &files->folders[i]);
    }
    return SHOAL_OK;
}

enum shoal_err stored_list(const struct document_store *from, const char *key, struct slice json,
                           stored_take_fn *take, void *arg, struct errbuf *why)
{
    char offset[64] = "";
    enum shoal_err rc = SHOAL_OK;
    do {
        struct buf body;
        struct json_writer w;
        struct json_doc *doc = NULL;
        struct json_value page;
        struct json_value v;
        json_begin_body(&w, &body, BODY_MAX);
        json_member_u64(&w, "limit", DOCUMENTS_PER_PAGE);
        if (offset[0] != '\0') {
            json_member_str(&w, "offset", offset);
        }
        json_member_raw(&w, key, json);
        shard_key_put(&w, from->shard_key);
        json_end_object(&w);
        rc = from->call(from, STORE_LIST, &body, &doc, &page, why);
        buf_release(&body);
        if (rc != SHOAL_OK) {
            return rc;
        }
        (void)slice_put(offset, sizeof(offset), 0, json_string_or(page, "next_offset", ""));
        if (json_get(page, "documents", &v)) {
            for (struct json_iter it = json_iter(v); rc == SHOAL_OK && json_next(&it, NULL, &v);) {
                rc = take(arg, v);
            }
        }
        json_free(doc);
    } while (rc == SHOAL_OK && offset[0] != '\0');
    return rc;
}

/* All that the filter lets through. */
static enum shoal_err fetch(struct stored *s, struct stored_request *r, struct errbuf *why)
{
    r->into = s;
    return r->filter.failed != SHOAL_OK
               ? r->filter.failed
               : stored_list(r->from, "filter", buf_slice(&r->filter), keep, r, why);
}

/* --- finding -------------------------------------------------------------------------------- */

static int compare_ids(const void *a, const void *b)
{
    return strcmp(((const struct stored_document *)a)->id, ((const struct stored_document *)b)->id);
}

static int compare_addresses(const void *a, const void *b, void *list)
{
    const struct stored_document *documents = list;
    return strcmp(documents[*(const size_t *)a].address, documents[*(const size_t *)b].address);
}

static void free_document(struct stored_document *d)
{
    mem_free(d->id);
    mem_free(d->address);
    mem_free(d->hash);
    mem_free(d->reader);
}

/* Each once, in order. SHOAL_ENOMEM. */
static enum shoal_err sort(struct stored *s)
{
    size_t kept = 0;
    if (s->len > 0) {
        qsort(s->list, s->len, sizeof(*s->list), compare_ids);
    }
    for (size_t i = 0; i < s->len; i++) {
        if (kept > 0 && strcmp(s->list[kept - 1].id, s->list[i].id) == 0) {
            s->list[kept - 1].has_file |= s->list[i].has_file;
            s->list[kept - 1].is_copied |= s->list[i].is_copied;
            free_document(&s->list[i]);
        } else {
            s->list[kept++] = s->list[i];
        }
    }
    s->len = kept;
    s->sorted = kept;
    size_t *places = mem_realloc(s->by_address, (kept + 1) * sizeof(*places));
    if (places == NULL) {
        return SHOAL_ENOMEM;
    }
    s->by_address = places;
    for (size_t i = 0; i < kept; i++) {
        places[i] = i;
    }
    if (kept > 0) {
        qsort_r(places, kept, sizeof(*places), compare_addresses, s->list);
    }
    return SHOAL_OK;
}

struct stored_document *stored_by_id(const struct stored *s, const char *id)
{
    const struct stored_document wanted = { .id = (char *)id };
    return s->sorted == 0 ? NULL
                          : bsearch(&wanted, s->list, s->sorted, sizeof(wanted), compare_ids);
}

struct stored_document *stored_by_address(const struct stored *s, const char *address)
{
    size_t from = 0;
    size_t to = s->sorted;
    while (from < to) {
        const size_t middle = from + (to - from) / 2;
        struct stored_document *d = &s->list[s->by_address[middle]];
        const int order = strcmp(d->address, address);
        if (order == 0) {
            return d;
        }
        from = order < 0 ? middle + 1 : from;
        to = order < 0 ? to : middle;
    }
    return NULL;
}

bool stored_is_below(const struct stored_document *d, const struct ingest_folder *folder)
{
    const size_t len = strlen(folder->path);
    return d->address[0] != '\0'
               ? address_is_below(slice_from_str(d->address), slice_from_str(folder->address))
               : strncmp(d->id, folder->path, len) == 0 && d->id[len] == '/';
}

bool stored_is_gone(const struct stored_document *d)
{
    struct stat st;
    char *path = d->address[0] == '\0' ? mem_strdup(d->id)
                                       : address_path(slice_from_str(d->address));
    const bool gone = path != NULL && lstat(path, &st) != 0 &&
                      (errno == ENOENT || errno == ENOTDIR);
    mem_free(path);
    return gone;
}

/* --- all ------------------------------------------------------------------------------------ */

/* All that came from below the folders. */
static enum shoal_err load_folders(struct stored *s, struct stored_request *r, struct errbuf *why)
{
    struct json_writer w;
    if (r->files->folders_len == 0) {
        return SHOAL_OK;
    }
    begin_filter(&w, &r->filter);
    for (size_t i = 0; i < r->files->folders_len; i++) {
        put_folder(&w, &r->files->folders[i]);
    }
    end_filter(&w);
    return fetch(s, r, why);
}

static enum shoal_err load_all(struct stored *s, struct stored_request *r, struct errbuf *why)
{
    r->into = s;
    return stored_list(r->from, "filter", SLICE_LIT("{}"), keep, r, why);
}

/* What else has the address of a file, or the id that it would get. */
static enum shoal_err load_files(struct stored *s, struct stored_request *r, struct errbuf *why)
{
    const struct ingest_file *some[FILES_PER_REQUEST];
    struct json_writer w;
    enum shoal_err rc = SHOAL_OK;
    size_t unknown = 0;
    for (size_t i = 0; i < r->files->len; i++) {
        unknown += stored_by_address(s, r->files->list[i].address) == NULL;
    }
    if (unknown > FILES_ASKED_MAX) {
        return load_all(s, r, why);
    }
    for (size_t i = 0; i < r->files->len && rc == SHOAL_OK;) {
        size_t len = 0;
        for (; i < r->files->len && len < FILES_PER_REQUEST; i++) {
            if (stored_by_address(s, r->files->list[i].address) == NULL) {
                some[len++] = &r->files->list[i];
            }
        }
        if (len > 0) {
            begin_filter(&w, &r->filter);
            put_files(&w, some, len);
            end_filter(&w);
            rc = fetch(s, r, why);
        }
    }
    return rc;
}

static enum shoal_err load_copied(struct stored *s, struct stored_request *r, struct errbuf *why)
{
    struct json_writer w;
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; i < r->files->len && rc == SHOAL_OK;) {
        size_t len = 0;
        begin_filter(&w, &r->filter);
        begin_any(&w, "hash");
        for (; i < r->files->len && len < HASHES_PER_REQUEST; i++) {
            if (!r->files->list[i].is_settled) {
                json_put_str(&w, r->files->list[i].hash);
                len++;
            }
        }
        end_any(&w);
        end_filter(&w);
        rc = len > 0 ? fetch(s, r, why) : SHOAL_OK;
    }
    return rc;
}

enum shoal_err stored_load_copied(struct stored *s, const struct document_store *from,
                                  const struct ingest_files *files, struct errbuf *why)
{
    struct stored_request r = { .from = from, .files = files };
    const size_t before = s->len;
    buf_init(&r.filter, BODY_MAX);
    const enum shoal_err rc = load_copied(s, &r, why);
    for (size_t i = before; i < s->len; i++) {
        s->list[i].is_copied = true;
    }
    buf_release(&r.filter);
    return rc == SHOAL_OK ? sort(s) : rc;
}

static enum shoal_err load(struct stored *s, struct stored_request *r, struct errbuf *why)
{
    enum shoal_err rc = load_folders(s, r, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = sort(s); /* load_files() looks in it */
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = load_files(s, r, why);
    return rc == SHOAL_OK ? sort(s) : rc;
}

enum shoal_err stored_load(struct stored *s, const struct document_store *from,
                           const struct ingest_files *files, struct errbuf *why)
{
    struct stored_request r = { .from = from, .files = files };
    buf_init(&r.filter, BODY_MAX);
    const enum shoal_err rc = load(s, &r, why);
    buf_release(&r.filter);
    return rc;
}

void stored_release(struct stored *s)
{
    for (size_t i = 0; i < s->len; i++) {
        free_document(&s->list[i]);
    }
    mem_free(s->list);
    mem_free(s->by_address);
    *s = (struct stored){ .list = NULL };
}
