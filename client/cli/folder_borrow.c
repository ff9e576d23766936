#include "client/cli/folder_borrow.h"

#include "base/mem.h"
#include "client/cli/cli.h"
#include "client/cli/folder.h"
#include "client/cli/folder_stamps.h"
#include "client/handle.h"
#include "client/ingest/collection_store.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PAGE_LEN 512

struct borrowing {
    const struct folder_server *own;
    struct shoal *db;
    char parent[DISK_PATH_MAX]; /* of all indexes */
    const char **hashes;        /* that are wanted, sorted */
    size_t hashes_len;
    struct buf settings; /* of the collection; empty: it is not there yet */
};

static int compare_texts(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* Prints the filter of the wanted files that an index has. Returns false if it has none. */
static bool print_filter(const struct borrowing *b, const char *dir, struct buf *out)
{
    struct ingest_files theirs = { .len = 0 };
    struct json_writer w;
    size_t len = 0;
    folder_stamps_peek(dir, &theirs);
    (void)buf_append_str(out, "{\"must\":[{\"key\":\"source\",\"match\":{\"any\":");
    json_writer_init(&w, out);
    json_begin_array(&w);
    for (const struct ingest_file *f = theirs.list; f < theirs.list + theirs.len; f++) {
        const char *hash = f->hash;
        if (f->was_stored && bsearch((const void *)&hash, (const void *)b->hashes, b->hashes_len,
                                     sizeof(hash), compare_texts) != NULL) {
            json_put_str(&w, f->address);
            len++;
        }
    }
    json_end_array(&w);
    (void)buf_append_str(out, "}}]}");
    files_release(&theirs);
    return len > 0;
}

static void copy_member(struct json_writer *w, struct json_value from, const char *key)
{
    struct json_value v;
    if (json_get(from, key, &v)) {
        json_member_value(w, key, v);
    }
}

/* The collection gets the embedder of the first lender. *fits: this lender has the same. */
static enum shoal_err make_collection(struct borrowing *b, struct shoal *lender, bool *fits,
                                      struct errbuf *why)
{
    static const struct buf none;
    struct json_doc *doc = NULL;
    struct json_value config;
    struct json_value params;
    struct json_writer w;
    struct buf body;
    json_begin_body(&w, &body, HANDLE_BODY_MAX);
    enum shoal_err rc = handle__call(lender, "GET", FOLDER_COLLECTION, "", &none, &doc, &config,
                                     why);
    if (rc == SHOAL_OK && json_get(config, "config", &config) &&
        json_get(config, "params", &params)) {
        copy_member(&w, params, "vectors");
        copy_member(&w, config, "embedder");
        copy_member(&w, config, "embedder_config");
    }
    json_end_object(&w);
    if (rc == SHOAL_OK && b->settings.len == 0) {
        rc = handle__call_plain(b->db, "PUT", FOLDER_BORROWED, "", &body, why);
        rc = rc == SHOAL_OK ? buf_append_slice(&b->settings, buf_slice(&body)) : rc;
    }
    *fits = slice_equal(buf_slice(&b->settings), buf_slice(&body));
    json_free(doc);
    buf_release(&body);
    return rc;
}

static enum shoal_err store_page(const struct borrowing *b, struct json_value page,
                                 struct errbuf *why)
{
    struct json_value points;
    struct json_value point;
    struct json_value vector;
    struct json_writer w;
    struct buf body;
    if (!json_get(page, "points", &points) || json_len(points) == 0) {
        return SHOAL_OK;
    }
    json_begin_body(&w, &body, HANDLE_BODY_MAX);
    json_open_array(&w, "points");
    for (struct json_iter it = json_iter(points); json_next(&it, NULL, &point);) {
        json_begin_object(&w);
        copy_member(&w, point, "id");
        copy_member(&w, point, "payload");
        if (json_get(point, "vector", &vector) && json_kind(vector) == JSON_ARRAY) {
            json_member_value(&w, "vector", vector);
        } else {
            json_member_raw(&w, "vector", SLICE_LIT("{}")); /* Its scan can still be reused. */
        }
        json_end_object(&w);
    }
    json_end_array(&w);
    json_end_object(&w);
    const enum shoal_err rc = handle__call_plain(b->db, "PUT", FOLDER_BORROWED, "/points?wait=true",
                                                 &body, why);
    buf_release(&body);
    return rc;
}

static enum shoal_err copy_points(struct borrowing *b, struct shoal *lender, struct slice filter,
                                  struct errbuf *why)
{
    char offset[64] = "";
    bool goes_on = false;
    enum shoal_err rc = make_collection(b, lender, &goes_on, why);
    while (rc == SHOAL_OK && goes_on) {
        struct json_doc *doc = NULL;
        struct json_value page;
        struct json_writer w;
        struct buf body;
        json_begin_body(&w, &body, HANDLE_BODY_MAX);
        json_member_raw(&w, "filter", filter);
        json_member_u64(&w, "limit", PAGE_LEN);
        json_member_bool(&w, "with_vector", true);
        if (offset[0] != '\0') {
            json_member_str(&w, "offset", offset);
        }
        json_end_object(&w);
        rc = handle__read(lender, FOLDER_COLLECTION, "/points/scroll", &body, &doc, &page, why);
        rc = rc == SHOAL_OK ? store_page(b, page, why) : rc;
        goes_on = rc == SHOAL_OK &&
                  json_copy_string(page, "next_page_offset", offset, sizeof(offset));
        json_free(doc);
        buf_release(&body);
    }
    return rc;
}

static enum shoal_err borrow_from(struct borrowing *b, const char *dir, struct slice filter,
                                  struct errbuf *why)
{
    struct folder_server server;
    struct folder_address address;
    struct shoal *lender = NULL;
    enum shoal_err rc = folder_server_open(&server, dir, b->own->cwd_fd, b->own->clock, why);
    rc = rc == SHOAL_OK ? folder_server_join(&server, &address, why) : rc;
    rc = rc == SHOAL_OK ? folder_address_open(&address, &lender, why) : rc;
    rc = rc == SHOAL_OK ? copy_points(b, lender, filter, why) : rc;
    shoal_close(lender);
    folder_server_close(&server);
    return rc;
}

static bool on_index(void *arg, const char *name)
{
    struct borrowing *b = arg;
    struct errbuf why = { 0 };
    struct buf filter;
    char dir[DISK_PATH_MAX];
    buf_init(&filter, HANDLE_BODY_MAX);
    if (disk_join(dir, sizeof(dir), b->parent, name) == SHOAL_OK && strcmp(dir, b->own->dir) != 0 &&
        print_filter(b, dir, &filter)) {
        const enum shoal_err rc = filter.failed != SHOAL_OK
                                      ? filter.failed
                                      : borrow_from(b, dir, buf_slice(&filter), &why);
        if (rc != SHOAL_OK) {
            cli_note(err_why(&why, err_prefix(&why, rc, "the index in %s is not reused", dir)));
        }
    }
    buf_release(&filter);
    return true;
}

bool folder_borrow(const struct folder_server *own, struct shoal *db,
                   const struct ingest_files *files)
{
    const struct disk *disk = disk_real();
    struct errbuf why = { 0 };
    struct borrowing b = { .own = own, .db = db };
    b.hashes = (const char **)mem_calloc(files->len + 1, sizeof(*b.hashes));
    for (size_t i = 0; b.hashes != NULL && i < files->len; i++) {
        b.hashes[b.hashes_len] = files->list[i].hash;
        b.hashes_len += files_is_due(&files->list[i]);
    }
    buf_init(&b.settings, HANDLE_BODY_MAX);
    if (b.hashes_len > 0) {
        qsort((void *)b.hashes, b.hashes_len, sizeof(*b.hashes), compare_texts);
        enum shoal_err rc = folder_data_path("folders", b.parent, &why);
        rc = rc == SHOAL_OK ? disk->list_dir(disk->arg, b.parent, on_index, &b, &why) : rc;
        if (rc != SHOAL_OK) {
            cli_note(err_why(&why, err_prefix(&why, rc, "other indexes are not reused")));
        }
    }
    const bool has_collection = b.settings.len > 0;
    buf_release(&b.settings);
    mem_free((void *)b.hashes);
    return has_collection;
}

enum shoal_err folder_borrow_end(struct shoal *db, struct errbuf *why)
{
    static const struct buf none;
    const struct collection_store borrowed = collection_store_of(db, FOLDER_BORROWED, NULL, 1);
    bool is_there = false;
    const enum shoal_err rc = borrowed.store.find(&borrowed.store, &is_there, why);
    return rc == SHOAL_OK && is_there
               ? handle__call_plain(db, "DELETE", FOLDER_BORROWED, "", &none, why)
               : rc;
}
