#include "server/catalog/settings_access.h"

#include "base/json/json_body.h"
#include "base/scan.h"

/* Puts the members of `object` that `other` lacks, or with `replaces` also its values of the rest.
 */
static void put_members(struct json_writer *w, struct json_value object, struct json_value other,
                        bool replaces)
{
    struct json_value v;
    struct slice key;
    for (struct json_iter it = json_iter(object); json_next(&it, &key, &v);) {
        if ((!json_get_slice(other, key, &v) || replaces) && json_kind(v) != JSON_NULL) {
            json_key_slice(w, key);
            json_put_value(w, v);
        }
    }
}

/* Without `unites`, the result has the members of `b` that `a` lacks. */
static enum shoal_err combine(struct slice a, struct slice b, bool unites, struct arena *arena,
                              struct slice *out)
{
    SCOPED(json_free) struct json_doc *first = NULL;
    SCOPED(json_free) struct json_doc *second = NULL;
    struct json_writer w;
    struct buf text;
    TRY(json_parse(a.len > 0 ? a : SLICE_LIT("{}"), &first, NULL));
    TRY(json_parse(b.len > 0 ? b : SLICE_LIT("{}"), &second, NULL));
    json_begin_body(&w, &text, SETTINGS_TEXT_MAX);
    if (unites) {
        put_members(&w, json_root(first), json_root(second), true);
    }
    put_members(&w, json_root(second), json_root(first), false);
    json_end_object(&w);
    TRY(buf_keep(&text, arena, out));
    out->len = slice_is(*out, "{}") ? 0 : out->len;
    return SHOAL_OK;
}

enum shoal_err settings_access_patch(struct slice *object, struct slice patch, struct arena *arena)
{
    return combine(*object, patch, true, arena, object);
}

bool settings_access_covers(struct slice object, struct slice other, struct arena *arena)
{
    return combine(object, other, false, arena, &other) == SHOAL_OK && other.len == 0;
}

bool settings_access_may_be_stamped(const struct collection_settings *s)
{
    const struct slice stamps = s->access.stamps;
    return s->takes_readers &&
           (s->access.marks.len == 0 ||
            (stamps.len > 0 && memmem(stamps.data, stamps.len, ACCESS_ADOPTED_MEMBER,
                                      strlen(ACCESS_ADOPTED_MEMBER)) != NULL));
}

/* Replaces the entries of *rules by those that the same sources have in `stamps`. */
static enum shoal_err prefer_stamped(struct slice *rules, struct slice stamps, struct arena *arena)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_value v;
    struct json_writer w;
    struct buf text;
    struct slice key;
    struct slice others = { 0 };
    if (json_parse(stamps.len > 0 ? stamps : SLICE_LIT("{}"), &doc, NULL) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    json_begin_body(&w, &text, SETTINGS_TEXT_MAX);
    for (struct json_iter it = json_iter(json_root(doc)); json_next(&it, &key, &v);) {
        json_key_slice(&w, line_from(key, line_begins(key, ACCESS_RETIRED)));
        json_put_value(&w, v);
    }
    json_end_object(&w);
    TRY(buf_keep(&text, arena, &stamps));
    TRY(combine(*rules, stamps, false, arena, &others));
    TRY(combine(others, stamps, false, arena, &stamps));
    return settings_access_patch(rules, stamps, arena);
}

/* A snapshot that lacks a source's rules may be of a version that stamped them into passages. */
enum shoal_err settings_access_keep(struct collection_settings *restored,
                                    const struct collection_settings *present, struct arena *arena)
{
    struct access_settings *a = &restored->access;
    struct slice lacking = { 0 };
    if (settings_access_may_be_stamped(restored)) {
        TRY(combine(a->rules, present->access.rules, false, arena, &lacking));
    }
    TRY(prefer_stamped(&lacking, present->access.stamps, arena));
    TRY(settings_access_patch(&a->stamps, lacking, arena));
    TRY(settings_access_patch(&a->rules, present->access.rules, arena));
    TRY(settings_access_patch(&a->marks, present->access.marks, arena));
    restored->has_readers = restored->has_readers || a->rules.len > 0;
    return SHOAL_OK;
}
