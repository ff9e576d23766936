/* These are the operations on the files and batches of a vector store. A batch is only the id that
 * its files bear. */
#include "rag/background/retention.h"
#include "rag/front/openai/store_files.h"
#include "rag/front/openai/subcall.h"
#include "rag/front/openai/vector_stores.h"
#include "rag/front/routes.h"
#include "rag/ingest/documents.h"
#include "rag/ingest/documents_read.h"

/* --- files ------------------------------------------------------------------------------------ */

static enum shoal_err find_file(struct call *call, struct slice id, struct store_file *out)
{
    struct store_files found;
    TRY(store_files_read(call, call->names[0], STORE_ONE_FILE, id, &found));
    *out = found.list[0];
    return SHOAL_OK;
}

static enum shoal_err add_files(struct call *call, const struct store_files *files)
{
    TRY(vector_store_use(call, call->names[0]));
    TRY(store_files_check(call, files));
    return store_files_add(call, call->names[0], files);
}

static enum shoal_err add_file(struct call *call, const void *request, void *reply)
{
    struct store_file file = *(const struct store_file *)request;
    TRY(add_files(call, &(struct store_files){ .list = &file, .len = 1 }));
    return find_file(call, file.id, reply);
}

static const struct json_key new_file_keys[] = {
    { JSON_FIELD("file_id", struct store_file, id), .required = true,
      .description = "The id of an upload." },
    { MAP_KEY("attributes", struct store_file, attributes) },
    { CHUNKING_KEY(struct store_file, chunking) },
};
static const struct json_type new_file_type = { JSON_OBJECT_TYPE(struct store_file,
                                                                 new_file_keys) };

const struct handler add_store_file_handler = {
    .summary = "Adds an uploaded file to a vector store. It is embedded in the background.",
    .request = &new_file_type,
    .reply = &store_file_type,
    .run = add_file,
};

static enum shoal_err list_files(struct call *call, const void *request, void *reply)
{
    const struct resource_query *q = request;
    const bool is_of_batch = strstr(call->operation->path, "/file_batches/") != NULL;
    struct resource_page *page = reply;
    struct store_files files;
    TRY(is_of_batch
            ? store_files_read(call, call->names[0], STORE_ONE_BATCH, call->names[1], &files)
            : store_files_read(call, call->names[0], STORE_ALL_FILES, SLICE_LIT(""), &files));
    if (files.len < files.total) {
        return err_set(&call->why, SHOAL_EVALIDATION,
                       "a store of over %d files is not listed here; list the documents of its "
                       "collection",
                       STORE_FILES_MAX);
    }
    for (size_t i = 0; i < files.len; i++) {
        if (q->status == STORE_STATUSES || q->status == files.list[i].status) {
            files.list[page->len++] = files.list[i];
        }
    }
    page->items = files.list;
    return resource_page_cut(q, sizeof(*files.list), page, &call->why);
}

static const struct json_key list_keys[] = {
    PAGE_KEYS(100),
    { WORD_KEY("filter", struct resource_query, status, "in_progress", "completed", "failed",
               "cancelled"),
      .description = "Only the files with this status." },
};

const struct handler list_store_files_handler = {
    .summary = "Lists the files of a vector store or a batch, by the time of their upload.",
    .request = JSON_TYPE(JSON_OBJECT_TYPE(struct resource_query, list_keys),
                         .defaults = &(const struct resource_query){ .status = STORE_STATUSES }),
    .reply = JSON_TYPE(PAGE_OF(store_file_type)),
    .run = list_files,
};

static enum shoal_err get_file(struct call *call, const void *request, void *reply)
{
    (void)request;
    return find_file(call, call->names[1], reply);
}

const struct handler get_store_file_handler = { .summary = "Describes a file of a vector store.",
                                                .reply = &store_file_type,
                                                .run = get_file };

static enum shoal_err update_file(struct call *call, const void *request, void *reply)
{
    struct store_file *file = reply;
    uint64_t changed = 0;
    TRY(get_file(call, NULL, file));
    file->attributes = ((const struct store_file *)request)->attributes;
    const struct documents_request change = {
        .list = &(struct document_in){ .id = file->place.document },
        .len = 1,
        .metadata = file->attributes.len > 0 ? file->attributes : SLICE_LIT("{}"),
        .replaces = true
    };
    return subcall_typed_at(call, "set_metadata", &file->place, &change, &changed);
}

const struct handler update_store_file_handler = {
    .summary = "Replaces the attributes of a file in a vector store. Nothing is embedded again.",
    .request = JSON_TYPE(.size = sizeof(struct store_file),
                         JSON_MEMBERS({ MAP_KEY("attributes", struct store_file, attributes) })),
    .reply = &store_file_type,
    .run = update_file,
};

static enum shoal_err remove_file(struct call *call, const void *request, void *reply)
{
    struct resource_deleted *out = reply;
    struct store_file file;
    const enum shoal_err rc = get_file(call, request, &file);
    *out = (struct resource_deleted){ call->names[1], "vector_store.file.deleted" };
    return rc == SHOAL_OK ? store_files_remove(call, &file.place) : rc;
}

const struct handler remove_store_file_handler = {
    .summary = "Removes a file from a vector store. The upload stays.",
    .reply = &resource_deleted_type,
    .run = remove_file,
};

static enum shoal_err read_file(struct call *call, const void *request, void *reply)
{
    struct store_file file;
    TRY(get_file(call, request, &file));
    if (file.status > STORE_COMPLETED) {
        return SHOAL_OK;
    }
    SCOPED(buf_release) struct buf text = buf_make(call->arena->max);
    struct reading_query q = { .document = file.place.document, .limit = READING_BYTES_MAX };
    do {
        struct document_reading page = { .is_partial = false };
        TRY(subcall_typed_at(call, "read", &file.place, &q, &page));
        (void)buf_append_slice(&text, page.text);
        q.offset = page.next;
    } while (q.offset.len > 0 && buf_append_char(&text, '\n') == SHOAL_OK);
    return buf_keep(&text, call->arena, reply);
}

CONSTANT_TYPE(const_content_page, "\"vector_store.file_content.page\"");

const struct handler read_store_file_handler = {
    .summary = "Returns the text that was extracted from a file of a vector store, as Markdown.",
    .reply = JSON_TYPE(.size = sizeof(struct slice),
                       JSON_MEMBERS({ JSON_FIELD_BY("object", const_content_page) },
                                    { JSON_FIELD_BY("data", resource_text_type) },
                                    { JSON_FIELD_BY(NULL, resource_only_page_type) })),
    .run = read_file,
};

/* --- batches ---------------------------------------------------------------------------------- */

struct store_batch {
    struct slice id, store;
    uint64_t created_s;
    enum store_status status;
    struct store_files files;
    /* A request has these in the place of `files`. */
    struct resource_names file_ids;
    struct store_file pattern;
};

CONSTANT_TYPE(const_batch, "\"vector_store.files_batch\"");

static const struct json_key batch_keys[] = {
    { JSON_FIELD("id", struct store_batch, id), .description = "The batch's id." },
    { JSON_FIELD_BY("object", const_batch) },
    { JSON_FIELD("vector_store_id", struct store_batch, store), .description = "The store's id." },
    { JSON_FIELD("created_at", struct store_batch, created_s),
      .description = "Seconds since 1970." },
    { JSON_FIELD_AS("status", struct store_batch, status, store_status_type) },
    { JSON_FIELD_AS("file_counts", struct store_batch, files, store_counts_type) },
};
static const struct json_type batch_type = { .name = "FileBatch",
                                             JSON_OBJECT_TYPE(struct store_batch, batch_keys) };

static enum shoal_err find_batch(struct call *call, struct slice id, struct store_batch *out)
{
    const uint64_t *counts = out->files.counts;
    *out = (struct store_batch){ .id = id,
                                 .store = call->names[0],
                                 .created_s = retention_id_time_s(id) };
    const enum shoal_err rc = store_files_read(call, out->store, STORE_ONE_BATCH, id, &out->files);
    out->status = counts[STORE_RUNS] > 0        ? STORE_RUNS
                  : counts[STORE_CANCELLED] > 0 ? STORE_CANCELLED
                  : counts[STORE_COMPLETED] > 0 ? STORE_COMPLETED
                                                : STORE_FAILED;
    return rc;
}

static enum shoal_err take_file(struct json_reader *r, struct json_value v, void *out)
{
    return JSON_READ_CLOSED(r, v, new_file_keys, out);
}

static enum shoal_err take_files(struct json_reader *r, struct json_value v, void *out)
{
    static const struct json_list list = { "files", STORE_BATCH_MAX, sizeof(struct store_file),
                                           take_file };
    struct store_batch *batch = out;
    void *files = NULL;
    const enum shoal_err rc = json_read_list(r, v, &list, &files, &batch->files.len);
    batch->files.list = files;
    return rc;
}

static enum shoal_err create_batch(struct call *call, const void *request, void *reply)
{
    struct store_batch b = *(const struct store_batch *)request;
    const bool has_pattern = b.pattern.attributes.len > 0 || b.pattern.chunking.is_static;
    if ((b.files.len > 0) == (b.file_ids.len > 0) || (b.files.len > 0 && has_pattern)) {
        return err_set(&call->why, SHOAL_EINVAL,
                       "give either files, or file_ids with any attributes and chunking_strategy");
    }
    if (retention_new_id(call, "vsfb_", &b.id) != SHOAL_OK ||
        (b.files.len == 0 && store_files_of(call, b.file_ids, &b.pattern, &b.files) != SHOAL_OK)) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < b.files.len; i++) {
        b.files.list[i].batch = b.id;
    }
    TRY(add_files(call, &b.files));
    return find_batch(call, b.id, reply);
}

static const struct json_key new_batch_keys[] = {
    { NAMES_KEY("file_ids", struct store_batch, file_ids, 0, STORE_BATCH_MAX),
      .description = "The ids of up to 2,000 uploads." },
    { MAP_KEY("attributes", struct store_batch, pattern.attributes) },
    { CHUNKING_KEY(struct store_batch, pattern.chunking) },
    { JSON_BY("files", take_files), .type = &new_file_type, .form = JSON_LIST,
      .description = "Files with individual settings, instead of the other members." },
};

const struct handler create_batch_handler = {
    .summary = "Adds uploaded files to a vector store. They are embedded in the background.",
    .request = JSON_TYPE(JSON_OBJECT_TYPE(struct store_batch, new_batch_keys)),
    .reply = &batch_type,
    .run = create_batch,
};

static enum shoal_err get_batch(struct call *call, const void *request, void *reply)
{
    (void)request;
    return find_batch(call, call->names[1], reply);
}

const struct handler get_batch_handler = { .summary = "Describes a batch of files.",
                                           .reply = &batch_type,
                                           .run = get_batch };

static enum shoal_err cancel_batch(struct call *call, const void *request, void *reply)
{
    struct store_batch b;
    TRY(get_batch(call, request, &b));
    for (size_t i = 0; i < b.files.len; i++) {
        if (b.files.list[i].status == STORE_RUNS) {
            TRY(store_files_cancel(call, &b.files.list[i]));
        }
    }
    return get_batch(call, request, reply);
}

const struct handler cancel_batch_handler = {
    .summary = "Cancels the files of a batch that are in progress, and drops their text.",
    .reply = &batch_type,
    .run = cancel_batch,
};
