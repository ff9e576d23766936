#include "rag/retrieve/word_index.h"

#include "base/hash.h"
#include "server/collection/strict_hold.h"
#include "server/gateway/gateway_config.h"

#include <ctype.h>
#include <stdio.h>

const struct slice word_index_fields[WORD_INDEX_FIELDS] = {
    { "text", 4 },
    { "section", 7 },
    { "title", 5 },
    { WORD_INDEX_PATH, sizeof(WORD_INDEX_PATH) - 1 },
};

struct query_node word_index_query(struct slice field, struct slice text, uint32_t limit)
{
    return (struct query_node){
        .kind = QUERY_TEXT,
        .text = { .key = field,
                  .text = text,
                  .k = QUERY_TEXT_K_DEFAULT,
                  .b = QUERY_TEXT_B_DEFAULT },
        .limit = limit,
    };
}

#define EXTENSION_BYTES_MAX 5

struct slice word_index_without_extension(struct slice id)
{
    for (size_t at = id.len; at-- > 1 && id.len - at <= EXTENSION_BYTES_MAX + 1;) {
        if (id.data[at] == '.') {
            const bool is_number = at + 1 < id.len && isdigit((unsigned char)id.data[at + 1]);
            return is_number ? id : slice_make(id.data, at);
        }
    }
    return id;
}

static bool is_separator(char c)
{
    return c == '/' || c == '\\' || c == '_' || c == '-' || (unsigned char)c <= ' ';
}

struct slice word_index_path(struct slice document, char room[WORD_INDEX_PATH_MAX])
{
    const struct slice path = word_index_without_extension(document);
    size_t at = path.len > WORD_INDEX_PATH_MAX ? path.len - WORD_INDEX_PATH_MAX : 0;
    size_t len = 0;
    while (at > 0 && at < path.len && !is_separator(path.data[at - 1])) {
        at++;
    }
    for (; at < path.len; at++) {
        if (!is_separator(path.data[at])) {
            room[len++] = path.data[at];
        } else if (len > 0 && room[len - 1] != ' ') {
            room[len++] = ' ';
        }
    }
    return slice_make(room, len > 0 && room[len - 1] == ' ' ? len - 1 : len);
}

#define CHECK_INTERVAL_NS UINT64_C(60000000000)
#define CHECK_SLOTS 1024

/* Collections that share a slot are only checked more often. */
bool word_index_is_due(struct gateway *g, const struct collection *c)
{
    static _Atomic uint64_t checked[CHECK_SLOTS];
    const uint64_t key = hash64_seeded(&c->shards[0].id, sizeof(uint64_t), (uintptr_t)g);
    const uint64_t now = key + clock_mono_ns(gateway_clock(g)) / CHECK_INTERVAL_NS;
    return atomic_exchange(&checked[key % CHECK_SLOTS], now) != now;
}

/* Empty: the field has no index. */
static struct slice definition_of(const struct query_info *info, struct slice field)
{
    for (size_t i = 0; i < info->fields_len; i++) {
        if (slice_equal(info->fields[i].name, field)) {
            return info->fields[i].schema;
        }
    }
    return slice_make(NULL, 0);
}

static enum shoal_err add_index(struct gateway *g, const struct collection *c,
                                const struct query_context *ctx, struct slice field,
                                const char *definition, struct errbuf *why)
{
    const struct strict_request request = { .collection = c, .ctx = ctx, .why = why };
    TRY(strict_hold_index(request, field));
    char text[256];
    const int len = snprintf(text, sizeof(text), "{\"field_name\": \"%.*s\", \"field_schema\": %s}",
                             (int)field.len, field.data, definition);
    const struct slice payload = slice_make(text, (size_t)len);
    const struct rand_source *r = gateway_rand(g);
    struct op op = { .kind = OP_CREATE_INDEX, .payloads = &payload };
    struct query_written written;
    r->fill(r->arg, op.id, sizeof(op.id));
    return query_write(c, ctx, &op, SHARD_DURABLE, &written, why);
}

enum shoal_err word_index_add_others(struct gateway *g, struct slice collection,
                                     const struct slice *fields, size_t len, const char *definition,
                                     const struct query_context *ctx, struct errbuf *why)
{
    SCOPED(collection_unref) struct collection *c = NULL;
    struct query_info info;
    TRY(gateway_collection(g, collection, &c, why));
    TRY(query_info(c, ctx, &info, why));
    for (size_t i = 0; i < len; i++) {
        const struct slice present = definition_of(&info, fields[i]);
        if (present.len == 0 || slice_is(present, WORD_INDEX_EARLIER_DEFINITION)) {
            TRY(add_index(g, c, ctx, fields[i], definition, why));
        }
    }
    return SHOAL_OK;
}

enum shoal_err word_index_add(struct gateway *g, struct slice collection,
                              const struct query_context *ctx, struct errbuf *why)
{
    return word_index_add_others(g, collection, word_index_fields, WORD_INDEX_FIELDS,
                                 WORD_INDEX_DEFINITION, ctx, why);
}
