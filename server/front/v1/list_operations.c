/* The operation that describes all others, each with the types in which its route speaks. */
#include "base/json/json_view.h"
#include "server/front/http/call.h"
#include "server/front/http/routes.h"
#include "server/front/v1/typed.h"

static const char *const right_words[] = {
    [NEEDS_UNSAID] = "unsaid", [NEEDS_NOTHING] = "none",          [NEEDS_READ] = "read",
    [NEEDS_WRITE] = "write",   [NEEDS_WHOLE] = "read_collection", [NEEDS_INDEX] = "index",
    [NEEDS_MANAGE] = "manage", [NEEDS_OPERATOR] = "operator",     NULL
};
const struct json_type rest_right_type = { JSON_WORD_TYPE(right_words) };

static void each_option(const struct json_rows *out, const void *operation)
{
    for (unsigned i = 0; i < OPTIONS_LEN; i++) {
        if ((((const struct operation *)operation)->options >> i & 1) != 0) {
            json_row(out, &option_names[i]);
        }
    }
}

static void write_schema(struct json_writer *w, const void *value)
{
    json_type_describe(w, value);
}

static const struct json_type schema_type = { .schema = "{\"type\":\"object\"}",
                                              .write = write_schema };

static const struct json_key handler_keys[] = {
    { JSON_FIELD("summary", struct handler, summary), .if_empty = JSON_LEFT_OUT,
      .description = "What it does." },
    { JSON_FIELD("not_supported", struct handler, missing), .if_empty = JSON_LEFT_OUT,
      .description = "The feature that it lacks, if it always answers 501." },
    { JSON_FIELD_POINTER("request", struct handler, request, schema_type),
      .if_empty = JSON_LEFT_OUT, .description = "The JSON Schema of its body." },
    { JSON_FIELD_POINTER("reply", struct handler, reply, schema_type), .if_empty = JSON_LEFT_OUT,
      .description = "The JSON Schema of its result." },
    { JSON_FIELD_POINTER("beside_result", struct handler, beside, schema_type),
      .if_empty = JSON_LEFT_OUT,
      .description = "The JSON Schema of the fields beside the result." },
    { JSON_FIELD_POINTER("event", struct handler, event, schema_type), .if_empty = JSON_LEFT_OUT,
      .description = "The JSON Schema of the events of its stream." },
};
static const struct json_type handler_type = { JSON_OBJECT_TYPE(struct handler, handler_keys) };

static const struct json_key operation_keys[] = {
    { JSON_FIELD("name", struct operation, name), .description = "The operation's name." },
    { JSON_FIELD("method", struct operation, method), .description = "Its HTTP method." },
    { JSON_FIELD("path", struct operation, path),
      .description = "Its path, with variable parts in braces." },
    { JSON_FIELD_AS("right", struct operation, right, rest_right_type),
      .description = "The permission that a key needs to call it." },
    { JSON_FIELD_ROWS("options", each_option, &json_str_type),
      .description = "The query arguments that it takes." },
    { JSON_FIELD_POINTER(NULL, struct operation, handler, handler_type),
      .if_empty = JSON_LEFT_OUT },
};
static const struct json_type operation_type = { JSON_OBJECT_TYPE(struct operation,
                                                                  operation_keys) };

static const struct json_key list_keys[] = {
    { JSON_FIELD_LIST("operations", struct operation_list, list, len, operation_type),
      .description = "All operations." },
};
static const struct json_type list_type = { JSON_OBJECT_TYPE(struct operation_list, list_keys) };

static enum shoal_err list_operations(struct call *call, const void *request, void *reply)
{
    (void)call;
    (void)request;
    *(struct operation_list *)reply = operation_all();
    return SHOAL_OK;
}

const struct handler list_operations_handler = {
    .summary = "Lists all operations with their rights and JSON Schemas.",
    .reply = &list_type,
    .run = list_operations,
};
