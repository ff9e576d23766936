/* These read and print the members that both forms of the settings have (settings.h). */
#include "server/catalog/settings.h"

void settings_put_vectors(struct json_writer *w, const struct json_key *key, const void *member)
{
    const struct vector_list *vectors = member;
    if (vectors->single) {
        json_put_record(w, key->of, vectors->list[0].settings);
        return;
    }
    json_begin_object(w);
    for (size_t i = 0; i < vectors->len; i++) {
        json_key_slice(w, vectors->list[i].name);
        json_put_record(w, key->of, vectors->list[i].settings);
    }
    json_end_object(w);
}

enum shoal_err settings_take_lengths(struct json_reader *r, struct json_value v, void *list_out)
{
    const struct json_table *t = r->key->of;
    struct length_list *out = list_out;
    struct slice name;
    struct json_value member;
    if (json_kind(v) != JSON_OBJECT) {
        return json_wrong(r, v, "an object of vectors' names");
    }
    *out = (struct length_list){ .list = arena_array(r->arena, json_len(v), sizeof(*out->list)) };
    TRY_ALLOC(out->list);
    for (struct json_iter it = json_iter(v); json_next(&it, &name, &member);) {
        struct named_length *length = &out->list[out->len++];
        length->name = slice_make(arena_strndup(r->arena, name.data, name.len), name.len);
        length->settings = arena_array(r->arena, 1, t->size);
        if (length->name.data == NULL || length->settings == NULL) {
            return SHOAL_ENOMEM;
        }
        TRY(json_read_record(r, member, t, length->settings));
    }
    return SHOAL_OK;
}

void settings_put_lengths(struct json_writer *w, const struct json_key *key, const void *member)
{
    const struct length_list *lengths = member;
    json_begin_object(w);
    for (size_t i = 0; i < lengths->len; i++) {
        json_key_slice(w, lengths->list[i].name);
        json_put_record(w, key->of, lengths->list[i].settings);
    }
    json_end_object(w);
}

enum shoal_err settings_take_json(struct json_reader *r, struct json_value v, void *slice_out)
{
    return json_keep(r, v, slice_out);
}

void settings_put_json(struct json_writer *w, const struct json_key *key, const void *member)
{
    (void)key;
    json_put_raw(w, *(const struct slice *)member);
}

enum shoal_err settings_take_threads(struct json_reader *r, struct json_value v, void *u64_out)
{
    uint64_t *out = u64_out;
    struct slice word;
    if (json_string(v, &word) && slice_is(word, "auto")) {
        *out = SETTINGS_AUTO;
        return SHOAL_OK;
    }
    return json_u64(v, out) ? SHOAL_OK : json_wrong(r, v, "a whole number");
}

void settings_put_threads(struct json_writer *w, const struct json_key *key, const void *member)
{
    const uint64_t *threads = member;
    (void)key;
    if (*threads == SETTINGS_AUTO) {
        json_put_str(w, "auto");
    } else {
        json_put_u64(w, *threads);
    }
}

enum shoal_err settings_take_stored_flag(struct json_reader *r, struct json_value v, void *bool_out)
{
    bool *out = bool_out;
    (void)r;
    if (!json_bool(v, out)) {
        *out = true;
    }
    return SHOAL_OK;
}
