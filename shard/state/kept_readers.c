#include "shard/state/kept_readers.h"

#include "base/json/json.h"
#include "base/point/readers_member.h"
#include "base/scope.h"
#include "shard/state/payload.h"

#include <string.h>

static enum shoal_err parse(struct slice payload, struct json_doc **out, struct errbuf *why)
{
    return json_parse(payload.len == 0 ? SLICE_LIT("{}") : payload, out, why);
}

/* The new payload keeps its bytes, since printing it anew could change its numbers. */
enum shoal_err kept_readers_add(struct slice old, struct slice *next, struct buf *text,
                                struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *before = NULL;
    SCOPED(json_free) struct json_doc *after = NULL;
    struct json_value readers;
    struct json_value named;
    TRY(parse(old, &before, why));
    if (!json_get(json_root(before), READERS_MEMBER, &readers) || json_kind(readers) == JSON_NULL) {
        return SHOAL_OK;
    }
    TRY(parse(*next, &after, why));
    if (json_get(json_root(after), READERS_MEMBER, &named)) {
        return SHOAL_OK;
    }
    if (payload_is_none(*next)) {
        (void)buf_append_str(text, "{");
    } else {
        const char *end = memrchr(next->data, '}', next->len);
        (void)buf_append(text, next->data, (size_t)(end - next->data));
        (void)buf_append_str(text, ",");
    }
    (void)buf_append_str(text, "\"" READERS_MEMBER "\":");
    (void)json_print(readers, text);
    (void)buf_append_str(text, "}");
    *next = buf_slice(text);
    return text->failed;
}
