#include "server/documents/payload.h"

#include "server/auth/caller.h"

#define FIELD(key, member) JSON_FIELD(key, struct passage_payload, member)

static bool has_lines(const void *payload)
{
    return ((const struct passage_payload *)payload)->lines.data != NULL;
}

static const struct json_key text_keys[] = {
    { FIELD(PAYLOAD_DOCUMENT, document) },
    { FIELD(PAYLOAD_PATH_WORDS, path_words), .take = json_take_seen },
    { FIELD("title", title) },
    { FIELD("section", section) },
    { FIELD(PAYLOAD_TEXT, text) },
    { FIELD(PAYLOAD_CHUNK, chunk) },
    { FIELD("chunks", chunks) },
    { FIELD("begin", begin) },
    { FIELD("end", end) },
    { FIELD("page", page), .if_empty = JSON_LEFT_OUT },
    { FIELD("line", line), .if_empty = JSON_LEFT_OUT },
    { FIELD("gap", gap), .if_empty = JSON_LEFT_OUT },
    { FIELD("lines", lines), .if_empty = JSON_LEFT_OUT, .is_there = has_lines },
    { FIELD("blocks", blocks), .if_empty = JSON_LEFT_OUT },
};
const struct json_type payload_text_type = { JSON_OBJECT_TYPE(struct passage_payload, text_keys) };

static const struct json_key keys[] = {
    { JSON_FIELD_BY(NULL, payload_text_type) },
    { FIELD("spans", spans) },
    { FIELD("ocr", is_ocr) },
    { FIELD(PAYLOAD_SOURCE, source) },
    { FIELD(TENANT_MEMBER, tenant) },
};
static const struct json_type payload_type = { JSON_OBJECT_TYPE(struct passage_payload, keys) };

enum shoal_err payload_read(struct json_value payload, struct arena *arena,
                            struct passage_payload *out)
{
    const struct slice none = SLICE_LIT("");
    *out = (struct passage_payload){ .document = none,
                                     .title = none,
                                     .section = none,
                                     .text = none,
                                     .gap = none,
                                     .blocks = none,
                                     .spans = none,
                                     .source = none,
                                     .tenant = none };
    return json_kind(payload) == JSON_OBJECT ? json_decode(&payload_type, payload, arena, out, NULL)
                                             : SHOAL_OK;
}

enum shoal_err payload_parse(struct slice text, struct json_doc **out)
{
    const enum shoal_err rc = text.len == 0 ? SHOAL_EPARSE : json_parse(text, out, NULL);
    return rc == SHOAL_OK || rc == SHOAL_ENOMEM ? rc : json_parse(SLICE_LIT("{}"), out, NULL);
}
