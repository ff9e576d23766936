#include "rag/retrieve/passage_metadata.h"

#include "base/scope.h"

enum shoal_err passage_keep_metadata(struct json_value payload, struct arena *arena,
                                     struct passage *p)
{
    struct json_value v;
    if (!json_get(payload, "metadata", &v) || json_kind(v) != JSON_OBJECT) {
        return SHOAL_OK;
    }
    SCOPED(buf_release) struct buf text = buf_make(PASSAGE_METADATA_MAX);
    p->has_large_metadata = json_print(v, &text) == SHOAL_ETOOBIG;
    return p->has_large_metadata ? SHOAL_OK : buf_keep(&text, arena, &p->metadata);
}

enum shoal_err passage_show_metadata(struct slice fields, struct arena *arena, struct passage *p)
{
    SCOPED(json_free) struct json_doc *names = NULL;
    SCOPED(json_free) struct json_doc *metadata = NULL;
    struct json_value v;
    struct slice s;
    if (fields.len == 0 || p->metadata.len == 0) {
        return SHOAL_OK;
    }
    TRY(json_parse(fields, &names, NULL));
    TRY(json_parse(p->metadata, &metadata, NULL));
    struct buf text = buf_make(arena->max);
    for (struct json_iter it = json_iter(json_root(names)); json_next(&it, NULL, &v);) {
        if (json_string(v, &s) && json_get_slice(json_root(metadata), s, &v)) {
            (void)buf_printf(&text, "%s%.*s: ", text.len > 0 ? "; " : "", (int)s.len, s.data);
            (void)(json_string(v, &s) ? buf_append_slice(&text, s) : json_print(v, &text));
        }
    }
    return buf_keep(&text, arena, &p->shown);
}
