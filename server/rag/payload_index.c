#include "server/rag/payload_index.h"

#include "server/collection/strict_hold.h"

#include <stdio.h>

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
                             const char *field, struct errbuf *why)
{
    char text[128];
    uint64_t retry_after_s = 0;
    struct query_written written;
    const struct strict_request request = {
        .collection = c, .ctx = ctx, .retry_after_s = &retry_after_s, .why = why
    };
    (void)snprintf(text, sizeof(text), "{\"field_name\":\"%s\",\"field_schema\":\"keyword\"}",
                   field);
    const struct slice definition = slice_from_str(text);
    const struct op op = { .kind = OP_CREATE_INDEX, .payloads = &definition };
    const enum shoal_err rc = strict_hold_index(request, slice_from_str(field));
    return rc == SHOAL_OK ? query_write(c, ctx, &op, SHARD_VISIBLE, &written, why) : rc;
}

enum shoal_err payload_index_ensure(struct gateway *g, const struct collection *part,
                                    const struct query_context *ctx, const char *field,
                                    struct errbuf *why)
{
    struct collection *c = NULL;
    struct query_info info;
    enum shoal_err rc = gateway_collection(g, slice_from_str(part->name), &c, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = query_info(c, ctx, &info, why);
    if (rc == SHOAL_OK && payload_index_find(&info, field) == NULL) {
        rc = create(c, ctx, field, why);
    }
    collection_unref(c);
    return rc;
}
