#include "server/service/points/shown_readers.h"

#include "base/json/json_read.h"
#include "base/scan.h"
#include "base/scope.h"
#include "query/access_rules.h"
#include "query/readers.h"
#include "server/documents/payload.h"

/* A point stays as it is if no rule closes it. */
static enum shoal_err add_to(const struct access_rules *rules, struct arena *arena,
                             struct slice *payload)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct slice tenant = { 0 };
    struct slice document;
    struct json_value v;
    TRY(json_parse(*payload, &doc, NULL));
    if (!json_get_string(json_root(doc), PAYLOAD_DOCUMENT, &document)) {
        return SHOAL_OK;
    }
    if (json_get(json_root(doc), READERS_TENANT, &v) && json_kind(v) == JSON_STRING) {
        TRY(json_keep(&(struct json_reader){ .arena = arena }, v, &tenant));
    }
    const struct slice object = line_trim(*payload);
    SCOPED(buf_release) struct buf text = buf_make(arena->max);
    size_t lists = json_get(json_root(doc), READERS_MEMBER, &v) ? 1 : 0;
    for (size_t i = 0; i < rules->len; i++) {
        static const char *const before[] = { ",\"" READERS_MEMBER "\":",
                                              ",\"" READERS_OF_RULES "\":[", "," };
        const struct access_rules one = { .entries = &rules->entries[i], .len = 1 };
        const struct slice list = access_rules_readers(&one, tenant, document);
        if (list.len > 0) {
            (void)buf_append(&text, object.data, text.len == 0 ? object.len - 1 : 0);
            (void)buf_append_str(&text, before[lists < 2 ? lists++ : 2]);
            (void)buf_append_slice(&text, slice_is(list, "[]") ? SLICE_LIT(READERS_NOBODY) : list);
        }
    }
    if (text.len == 0) {
        return text.failed;
    }
    (void)buf_append_str(&text, lists > 1 ? "]}" : "}");
    return buf_keep(&text, arena, payload);
}

enum shoal_err shown_readers_add(const struct collection *c, struct arena *arena,
                                 struct query_records *points)
{
    for (size_t i = 0; c->access_rules != NULL && i < points->len; i++) {
        if (points->records[i].payload.len > 0) {
            TRY(add_to(c->access_rules, arena, &points->records[i].payload));
        }
    }
    return SHOAL_OK;
}
