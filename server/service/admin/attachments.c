/* The operations that attach a publication to the cluster, detach it, and list them. */
#include "server/auth/internal_collection.h"
#include "server/directory/record_change.h"
#include "server/publication/publications.h"
#include "server/service/service.h"

static enum shoal_err check_support(struct call *call)
{
    return call->service->config.publications != NULL
               ? SHOAL_OK
               : err_set(&call->why, SHOAL_EUNSUPPORTED, "this process has no publications");
}

static enum shoal_err attach(struct call *call, const void *request, void *reply)
{
    *(bool *)reply = true;
    if (collection_is_internal(call->names[0]) || collection_is_private(call->names[0])) {
        return err_set(&call->why, SHOAL_EVALIDATION, "the server keeps this name for itself");
    }
    return publications_attach(call->service->config.publications, call->names[0], request,
                               call->ctx.deadline_ns, &call->why);
}

const struct handler attach_publication_handler = {
    .summary = "Serves a publication as a read-only collection of this name.",
    .request = &attachment_record_type,
    .reply = &json_bool_type,
    .precondition = check_support,
    .run = attach,
    .example = "{\"address\": \"/srv/www/books\"}",
};

static enum shoal_err detach(struct call *call, const void *request, void *reply)
{
    const struct slice name = call->names[0];
    (void)request;
    *(bool *)reply = true;
    const enum shoal_err rc = record_delete(call_directory(call), ATTACHMENT_KIND, name, RECORD_ANY,
                                            call->ctx.deadline_ns, &call->why);
    if (rc != SHOAL_ENOTFOUND) {
        return rc;
    }
    err_clear(&call->why);
    return err_set(&call->why, rc, "no publication is attached as `%.*s`", (int)name.len,
                   name.data);
}

const struct handler detach_publication_handler = {
    .summary = "Stops serving a publication, and leaves its place as it is.",
    .reply = &json_bool_type,
    .run = detach,
};

/* --- the list --------------------------------------------------------------------------------- */

struct listed_attachment {
    const char *name;
    struct attachment_record record;
    struct attachment_status status;
};

static const struct json_key attachment_keys[] = {
    { JSON_FIELD("name", struct listed_attachment, name),
      .description = "The collection that it is served as." },
    { JSON_FIELD_AS(NULL, struct listed_attachment, record, attachment_record_type) },
    { JSON_FIELD("points", struct listed_attachment, status.points),
      .description = "The number of its points; 0 until this gateway has read it." },
    { JSON_FIELD_AS("published_at", struct listed_attachment, status.published_s, json_time_type),
      .if_empty = JSON_LEFT_OUT, .description = "When it was published, as it says." },
    { JSON_FIELD_AS("checked_at", struct listed_attachment, status.checked_s, json_time_type),
      .if_empty = JSON_LEFT_OUT, .description = "When this gateway last found it current." },
    { JSON_FIELD_AS("problem", struct listed_attachment, status.failure.text, json_chars_type),
      .if_empty = JSON_LEFT_OUT, .description = "Why it cannot be checked or served." },
};
static const struct json_type attachment_type = { JSON_OBJECT_TYPE(struct listed_attachment,
                                                                   attachment_keys) };

struct publication_list {
    struct listed_attachment *attached;
    size_t attached_len;
    struct published_record *published;
    size_t published_len;
};

static const struct json_key list_keys[] = {
    { JSON_FIELD_LIST("attached", struct publication_list, attached, attached_len, attachment_type),
      .description = "The publications that are served as collections." },
    { JSON_FIELD_LIST("published", struct publication_list, published, published_len,
                      published_record_type),
      .description = "Where collections were published and not withdrawn." },
};
static const struct json_type list_type = { JSON_OBJECT_TYPE(struct publication_list, list_keys) };

static enum shoal_err list_attached(struct call *call, const struct catalog_map *m,
                                    struct publication_list *out)
{
    struct catalog_record *const *records = catalog_records_list(m, ATTACHMENT_KIND,
                                                                 &out->attached_len);
    out->attached = arena_array(call->arena, out->attached_len + 1, sizeof(*out->attached));
    TRY_ALLOC(out->attached);
    for (size_t i = 0; i < out->attached_len; i++) {
        struct listed_attachment *a = &out->attached[i];
        a->name = records[i]->name;
        TRY(publication_record_read(&attachment_record_type, records[i]->value, &a->record,
                                    &call->why));
        publications_status(call->service->config.publications, records[i], &a->status);
        if (attachment_find(m, slice_from_str(a->name)) == NULL) {
            (void)err_set(&a->status.failure, SHOAL_EEXISTS,
                          "a collection or an alias has its name, and comes first");
        }
    }
    return SHOAL_OK;
}

static enum shoal_err list(struct call *call, const void *request, void *reply)
{
    struct publication_list *out = reply;
    const struct catalog_map *m = call_map(call);
    (void)request;
    TRY_ALLOC(m);
    struct catalog_record *const *records = catalog_records_list(m, PUBLISHED_KIND,
                                                                 &out->published_len);
    out->published = arena_array(call->arena, out->published_len + 1, sizeof(*out->published));
    TRY_ALLOC(out->published);
    for (size_t i = 0; i < out->published_len; i++) {
        TRY(publication_record_read(&published_record_type, records[i]->value, &out->published[i],
                                    &call->why));
    }
    return list_attached(call, m, out);
}

const struct handler list_publications_handler = {
    .summary = "Lists the attached publications, and where collections were published.",
    .reply = &list_type,
    .precondition = check_support,
    .run = list,
};
