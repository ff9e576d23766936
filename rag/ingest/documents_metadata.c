#include "rag/ingest/documents_metadata.h"

#include "base/hash.h"
#include "base/json/json_body.h"
#include "base/order.h"
#include "base/point/shared_member.h"
#include "base/scope.h"
#include "server/documents/payload.h"

#include <stdlib.h>

/* Of long metadata a chunk copies no longer field, so that one does not crowd out the others. */
#define CHUNK_FIELD_MAX 256U

enum field_choice { FIELDS_NAMED, FIELDS_OTHERS, FIELDS_NOT_NULL, FIELDS_AS_NAMES };

/* Copies some members of an object; without any, *out is empty. The first two choices go by the
 * keys of the object `names`. These are sorted, since both objects may have very many. */
static enum shoal_err choose(struct slice from, enum field_choice choice, struct slice names,
                             struct arena *arena, struct slice *out)
{
    SCOPED(json_free) struct json_doc *all = NULL;
    SCOPED(json_free) struct json_doc *named = NULL;
    struct json_value v;
    struct slice key;
    size_t len = 0;
    *out = SLICE_LIT("");
    if (from.len == 0) {
        return SHOAL_OK;
    }
    TRY(payload_parse(from, &all));
    TRY(payload_parse(names, &named));
    struct slice *sorted = arena_array(arena, json_len(json_root(named)) + 1, sizeof(*sorted));
    TRY_ALLOC(sorted);
    for (struct json_iter it = json_iter(json_root(named)); json_next(&it, &sorted[len], &v);) {
        len++;
    }
    qsort(sorted, len, sizeof(*sorted), order_slice);
    SCOPED(buf_release) struct buf text = { 0 };
    struct json_writer w;
    json_begin_body(&w, &text, arena->max);
    for (struct json_iter it = json_iter(json_root(all));
         json_kind(json_root(all)) == JSON_OBJECT && json_next(&it, &key, &v);) {
        const bool is_named = bsearch(&key, sorted, len, sizeof(key), order_slice) != NULL;
        if (choice == FIELDS_NOT_NULL ? json_kind(v) != JSON_NULL
                                      : is_named == (choice == FIELDS_NAMED)) {
            json_key_slice(&w, key);
            choice == FIELDS_AS_NAMES ? json_put_bool(&w, true) : json_put_value(&w, v);
        }
    }
    json_end_object(&w);
    return text.len > strlen("{}") ? buf_keep(&text, arena, out) : text.failed;
}

enum shoal_err documents_merge(struct slice under, struct slice over, struct arena *arena,
                               struct slice *out)
{
    if (over.len <= strlen("{}")) {
        *out = under.len > 0 ? under : over;
        return SHOAL_OK;
    }
    TRY(choose(under, FIELDS_OTHERS, over, arena, &under));
    if (under.len == 0) {
        *out = over;
        return SHOAL_OK;
    }
    struct buf text = buf_make(arena->max);
    (void)buf_printf(&text, "%.*s,%.*s", (int)over.len - 1, over.data, (int)under.len - 1,
                     under.data + 1);
    return buf_keep(&text, arena, out);
}

enum shoal_err documents_chunk_metadata(struct slice all, const struct point_id *head,
                                        struct arena *arena, struct slice *out)
{
    *out = all;
    if (all.len <= CHUNK_METADATA_MAX) {
        return SHOAL_OK;
    }
    SCOPED(json_free) struct json_doc *doc = NULL;
    SCOPED(buf_release) struct buf value = buf_make(CHUNK_FIELD_MAX);
    SCOPED(buf_release) struct buf text = { 0 };
    struct json_writer w;
    struct json_value v;
    struct slice key;
    TRY(payload_parse(all, &doc));
    json_begin_body(&w, &text, arena->max);
    json_key(&w, SHARED_REST_IN);
    point_id_put(&w, head);
    for (struct json_iter it = json_iter(json_root(doc));
         json_kind(json_root(doc)) == JSON_OBJECT && json_next(&it, &key, &v);) {
        buf_reset(&value);
        const enum shoal_err printed = json_print(v, &value);
        TRY(printed == SHOAL_ETOOBIG ? SHOAL_OK : printed);
        const size_t len = strlen(",\"\":") + key.len + value.len;
        if (printed == SHOAL_OK && len <= CHUNK_FIELD_MAX && text.len + len < CHUNK_METADATA_MAX &&
            !slice_is(key, SHARED_REST_IN)) {
            json_key_slice(&w, key);
            json_put_value(&w, v);
        }
    }
    json_end_object(&w);
    return buf_keep(&text, arena, out);
}

enum shoal_err documents_metadata_join(struct document_in *d, struct arena *arena)
{
    TRY(choose(d->metadata, FIELDS_AS_NAMES, SLICE_LIT(""), arena, &d->given_fields));
    return d->drops_file_metadata
               ? SHOAL_OK
               : documents_merge(d->file_metadata, d->metadata, arena, &d->metadata);
}

enum shoal_err documents_metadata_next(const struct document_in *d,
                                       const struct document_metadata *stored, struct arena *arena,
                                       struct document_metadata *out)
{
    struct slice given;
    *out = (struct document_metadata){ d->metadata, d->given_fields,
                                       d->drops_file_metadata ? SLICE_LIT("") : d->file_metadata };
    if (!d->keeps_metadata || stored->given_fields.len == 0) {
        return SHOAL_OK;
    }
    TRY(choose(stored->all, FIELDS_NAMED, stored->given_fields, arena, &given));
    TRY(choose(given, FIELDS_AS_NAMES, SLICE_LIT(""), arena, &out->given_fields));
    return documents_merge(d->metadata, given, arena, &out->all);
}

/* The sum does not depend on the order of the members. */
static enum shoal_err digest_members(struct slice object, uint64_t sum[2])
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    SCOPED(buf_release) struct buf value = buf_make(SIZE_MAX / 2);
    struct json_value v;
    struct slice key;
    sum[0] = sum[1] = 0;
    TRY(payload_parse(object, &doc));
    for (struct json_iter it = json_iter(json_root(doc)); json_next(&it, &key, &v);) {
        buf_reset(&value);
        TRY(json_print(v, &value));
        for (uint64_t i = 0; i < 2; i++) {
            sum[i] += hash64_seeded(value.data, value.len, hash64_seeded(key.data, key.len, i));
        }
    }
    return SHOAL_OK;
}

static enum shoal_err note_difference(struct slice a, struct slice b, bool *differ)
{
    uint64_t of_a[2];
    uint64_t of_b[2];
    if (!*differ && !slice_equal(a, b)) {
        TRY(digest_members(a, of_a));
        TRY(digest_members(b, of_b));
        *differ = memcmp(of_a, of_b, sizeof(of_a)) != 0;
    }
    return SHOAL_OK;
}

enum shoal_err documents_metadata_change(struct slice change, bool replaces, struct arena *arena,
                                         struct document_metadata *m, bool *is_changed)
{
    const struct slice none = SLICE_LIT("");
    const struct document_metadata before = *m;
    struct slice values;
    struct slice names;
    TRY(choose(change, FIELDS_NOT_NULL, none, arena, &values));
    TRY(choose(values, FIELDS_AS_NAMES, none, arena, &names));
    TRY(choose(replaces ? none : m->given_fields, FIELDS_OTHERS, change, arena, &m->given_fields));
    TRY(documents_merge(m->given_fields, names, arena, &m->given_fields));
    TRY(choose(replaces ? none : m->all, FIELDS_OTHERS, change, arena, &m->all));
    TRY(documents_merge(m->all, values, arena, &m->all));
    TRY(documents_merge(m->file, m->all, arena, &m->all));
    *is_changed = false;
    TRY(note_difference(before.all, m->all, is_changed));
    TRY(note_difference(before.given_fields, m->given_fields, is_changed));
    return m->all.len > DOCUMENT_METADATA_MAX + m->file.len ? SHOAL_ETOOBIG : SHOAL_OK;
}
