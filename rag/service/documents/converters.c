/* Tells clients which files to send as they are. It shows no converter's command or address. */
#include "base/scope.h"
#include "rag/ingest/converter.h"
#include "rag/parts.h"
#include "server/service/request.h"

struct listed_converter {
    const char *patterns, *reader;
};

struct converter_list {
    struct listed_converter *list;
    size_t len;
};

static const struct json_key converter_keys[] = {
    { JSON_FIELD("patterns", struct listed_converter, patterns),
      .description = "The files that it reads, one pattern a line." },
    { JSON_FIELD("reader", struct listed_converter, reader),
      .description = "The `reader` of its documents ends with this." },
};
static const struct json_type converter_type = { JSON_OBJECT_TYPE(struct listed_converter,
                                                                  converter_keys) };
static const struct json_key list_keys[] = {
    { JSON_FIELD_LIST("converters", struct converter_list, list, len, converter_type),
      .description = "Those that the collection allows. The first that matches a file reads it." },
};
static const struct json_type list_type = { JSON_OBJECT_TYPE(struct converter_list, list_keys) };

/* A client asks before its first file has made the collection. */
static enum shoal_err list(struct call *call, const void *request, void *reply)
{
    const struct converters *all = rag_parts(call->gateway)->converters;
    struct converter_list *out = reply;
    struct collection *c = NULL;
    (void)request;
    if (all == NULL || all->len == 0) {
        return SHOAL_OK;
    }
    const enum shoal_err rc = call_collection(call, &c);
    TRY(rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc);
    err_clear(&call->why);
    TRY_ALLOC(out->list = arena_array(call->arena, all->len, sizeof(*out->list)));
    for (const struct converter *v = all->list; v < all->list + all->len; v++) {
        if (converter_is_allowed(v, c, &call->ctx)) {
            out->list[out->len++] = (struct listed_converter){ v->patterns, v->mark };
        }
    }
    return SHOAL_OK;
}

const struct handler list_converters_handler = {
    .summary = "Lists the patterns of the files that the server's converters read.",
    .reply = &list_type,
    .run = list,
};
