#include "rag/payload_index.h"

#include "server/collection/strict_hold.h"

#include <stdio.h>

#define KEYWORD_INDEX "\"keyword\""
#define TEXT_INDEX "{\"type\":\"text\",\"tokenizer\":\"whitespace\"}"

const struct shard_field *payload_index_find(const struct query_info *info, const char *field)
{
    for (size_t i = 0; i < info->fields_len; i++) {
        if (slice_is(info->fields[i].name, field)) {
            return &info->fields[i];
        }
    }
    return NULL;
}

static enum shoal_err create(const struct collection *c, const struct query_context *ctx,
                             const char *field, const char *schema, struct errbuf *why)
{
    char text[128];
    struct query_written written;
    const struct strict_request request = { .collection = c, .ctx = ctx, .why = why };
    (void)snprintf(text, sizeof(text), "{\"field_name\":\"%s\",\"field_schema\":%s}", field,
                   schema);
    const struct slice definition = slice_from_str(text);
    const struct op op = { .kind = OP_CREATE_INDEX, .payloads = &definition };
    const enum shoal_err rc = strict_hold_index(request, slice_from_str(field));
    return rc == SHOAL_OK ? query_write(c, ctx, &op, SHARD_VISIBLE, &written, why) : rc;
}

static enum shoal_err ensure(struct gateway *g, const struct collection *part,
                             const struct query_context *ctx, const char *field, const char *schema,
                             struct errbuf *why)
{
    SCOPED(collection_unref) struct collection *c = NULL;
    struct query_info info;
    TRY(gateway_collection(g, slice_from_str(part->name), &c, why));
    TRY(query_info(c, ctx, &info, why));
    if (payload_index_find(&info, field) != NULL) {
        return SHOAL_OK;
    }
    return create(c, ctx, field, schema, why);
}

enum shoal_err payload_index_ensure(struct gateway *g, const struct collection *part,
                                    const struct query_context *ctx, const char *field,
                                    struct errbuf *why)
{
    return ensure(g, part, ctx, field, KEYWORD_INDEX, why);
}

enum shoal_err payload_index_ensure_hashes(struct gateway *g, const struct collection *part,
                                           const struct query_context *ctx, const char *field,
                                           struct errbuf *why)
{
    return ensure(g, part, ctx, field, TEXT_INDEX, why);
}
