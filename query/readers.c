#include "query/readers.h"

#include "base/json/json_body.h"
#include "base/scan.h"
#include "shard/field/json_path.h"

#include <stdio.h>
#include <string.h>

static bool is_named(struct slice name, const char *prefix)
{
    return name.len > strlen(prefix) && memcmp(name.data, prefix, strlen(prefix)) == 0;
}

enum shoal_err readers_check_name(struct slice name, struct errbuf *why)
{
    if (name.len <= READERS_NAME_MAX &&
        (is_named(name, READERS_USER) || is_named(name, READERS_GROUP))) {
        return SHOAL_OK;
    }
    return err_set(why, SHOAL_EVALIDATION,
                   "a reader must be \"user:NAME\" or \"group:NAME\", of at most %d bytes",
                   READERS_NAME_MAX);
}

enum shoal_err readers_check(struct json_value list, struct errbuf *why)
{
    struct json_value v;
    size_t bytes = 1;
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v);) {
        struct slice name = SLICE_LIT("");
        (void)json_string(v, &name);
        if (!slice_is(name, "nobody") && readers_check_name(name, why) != SHOAL_OK) {
            return SHOAL_EVALIDATION;
        }
        bytes += name.len + strlen("\"\",");
    }
    if (json_kind(list) != JSON_ARRAY || json_len(list) > READERS_MAX ||
        bytes > READERS_BYTES_MAX) {
        return err_set(why, SHOAL_EVALIDATION, "must be a list of at most %d names and %u KiB",
                       READERS_MAX, READERS_BYTES_MAX >> 10);
    }
    return SHOAL_OK;
}

static bool has_one_of(const char *prefix, const struct slice *names, size_t len,
                       struct arena *arena, const struct filter **out)
{
    struct scalar *values = arena_array(arena, len, sizeof(*values));
    for (size_t i = 0; values != NULL && i < len; i++) {
        values[i] = (struct scalar){ .kind = SCALAR_TEXT, .text = names[i] };
        if (prefix[0] != '\0') {
            struct buf name = buf_make(arena->max);
            (void)buf_printf(&name, "%s%.*s", prefix, (int)names[i].len, names[i].data);
            values = buf_keep(&name, arena, &values[i].text) == SHOAL_OK ? values : NULL;
        }
    }
    return values != NULL && filter_has_value(SLICE_LIT(READERS_MEMBER), values, len, false, arena,
                                              out, NULL) == SHOAL_OK;
}

enum shoal_err readers_filter(const struct slice *names, size_t len, bool has_joint,
                              struct arena *arena, const struct filter **out)
{
    const struct filter *either[3];
    const struct filter *both[2];
    if (filter_is_absent(SLICE_LIT(READERS_MEMBER), arena, &either[0], NULL) != SHOAL_OK ||
        !has_one_of("", names, len, arena, &either[1]) ||
        (has_joint && (!has_one_of(READERS_FIRST, names, len, arena, &both[0]) ||
                       !has_one_of(READERS_SECOND, names, len, arena, &both[1]) ||
                       filter_all(both, 2, arena, &either[2]) != SHOAL_OK))) {
        return SHOAL_ENOMEM;
    }
    return filter_any(either, has_joint ? 3 : 2, arena, out);
}

/* --- writes ----------------------------------------------------------------------------------- */

/* Spares most payloads their parsing. JSON may also spell the member's letters as escapes. */
static bool may_name_readers(struct slice json)
{
    return json.len > 0 &&
           (memmem(json.data, json.len, READERS_MEMBER, strlen(READERS_MEMBER)) != NULL ||
            memmem(json.data, json.len, "\\u00", strlen("\\u00")) != NULL);
}

static bool lists(struct json_value list, const char *prefix, struct slice name)
{
    struct json_value v;
    struct slice text;
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v);) {
        if (json_string(v, &text) && is_named(text, prefix) &&
            slice_equal(line_from(text, strlen(prefix)), name)) {
            return true;
        }
    }
    return false;
}

static void put_name(struct json_writer *w, const char *prefix, struct slice name)
{
    char text[sizeof(READERS_FIRST) + READERS_NAME_MAX];
    if (name.len <= READERS_NAME_MAX) { /* No caller has a longer one. */
        (void)snprintf(text, sizeof(text), "%s", prefix);
        json_put_string(w, slice_make(text, slice_put(text, sizeof(text), strlen(prefix), name)));
    }
}

/* `own` may be a joint list already. `rules` are the lists after `first`. */
static void put_joint(struct json_writer *w, struct json_value own, struct json_value first,
                      struct json_iter rules)
{
    struct json_value v;
    struct slice name;
    bool is_joint = false;
    for (struct json_iter it = json_iter(own); json_next(&it, NULL, &v);) {
        if (json_string(v, &name) && !is_named(name, READERS_SECOND)) {
            const bool is_first = is_named(name, READERS_FIRST);
            put_name(w, READERS_FIRST, line_from(name, is_first ? strlen(READERS_FIRST) : 0));
            is_joint = is_joint || is_first;
        }
    }
    for (struct json_iter it = json_iter(first); json_next(&it, NULL, &v);) {
        bool is_common = json_string(v, &name) && (!is_joint || lists(own, READERS_SECOND, name));
        for (struct json_iter rest = rules; is_common && json_next(&rest, NULL, &v);) {
            is_common = lists(v, "", name);
        }
        if (is_common) {
            put_name(w, READERS_SECOND, name);
        }
    }
}

/* Gives an empty list, or one beside further lists, its stored form. */
static enum shoal_err prepare_payload(struct json_value payload, struct arena *arena,
                                      struct slice *text, struct readers_written *out,
                                      struct errbuf *why)
{
    struct json_value list;
    struct json_value v;
    struct json_value first = payload;
    const bool has_rules = json_get(payload, READERS_OF_RULES, &v) && json_kind(v) == JSON_ARRAY;
    struct json_iter rules = json_iter(has_rules ? v : payload);
    const bool joins = has_rules && json_next(&rules, NULL, &first);
    if (!json_get(payload, READERS_MEMBER, &list) || json_kind(list) == JSON_NULL) {
        if (!joins) {
            return SHOAL_OK;
        }
        list = first;
    }
    out->some = true;
    out->joint |= joins || memmem(text->data, text->len, "\"" READERS_FIRST,
                                  strlen("\"" READERS_FIRST)) != NULL;
    if (!joins && (json_kind(list) != JSON_ARRAY || json_len(list) > 0)) {
        return SHOAL_OK;
    }
    TRY_PREFIX(joins ? readers_check(first, why) : SHOAL_OK, why, READERS_OF_RULES);
    struct buf stored;
    struct json_writer w;
    struct slice key;
    json_begin_body(&w, &stored, arena->max);
    for (struct json_iter it = json_iter(payload); json_next(&it, &key, &v);) {
        if (!slice_is(key, READERS_MEMBER) && !(joins && slice_is(key, READERS_OF_RULES))) {
            json_key_slice(&w, key);
            json_put_value(&w, v);
        }
    }
    json_key(&w, READERS_MEMBER);
    json_begin_array(&w);
    const size_t empty_len = stored.len;
    if (joins) {
        put_joint(&w, list, first, rules);
    }
    if (stored.len == empty_len) {
        json_put_string(&w, SLICE_LIT("nobody"));
    }
    json_end_array(&w);
    json_end_object(&w);
    return buf_keep(&stored, arena, text);
}

/* An edit within the list could leave it empty, which would open the point. `paths` has the keys of
 * OP_DELETE_PAYLOAD, or the one of OP_MERGE_PAYLOAD beside an object. */
static enum shoal_err check_paths(enum op_kind kind, struct json_value paths, struct arena *arena,
                                  struct errbuf *why)
{
    struct json_value v;
    struct slice text;
    struct json_path path;
    for (struct json_iter it = json_iter(paths); json_next(&it, NULL, &v);) {
        const enum shoal_err rc = json_string(v, &text) ? json_path_parse(text, arena, &path, NULL)
                                                        : SHOAL_EPARSE;
        if (rc == SHOAL_ENOMEM) {
            return rc;
        }
        if (rc == SHOAL_OK && slice_is(path.steps[0].key, READERS_MEMBER) &&
            (kind == OP_MERGE_PAYLOAD || path.len > 1)) {
            return err_set(why, SHOAL_EVALIDATION, READERS_MEMBER ": set or delete the whole list");
        }
    }
    return SHOAL_OK;
}

enum shoal_err readers_prepare_op(struct op *op, struct arena *arena, struct readers_written *out,
                                  struct errbuf *why)
{
    *out = (struct readers_written){ .some = false };
    if (op->payloads == NULL || op->kind == OP_ATTACH || op_is_of_shard(op->kind)) {
        return SHOAL_OK;
    }
    const uint32_t len = op_payloads_len(op->kind, op->points_len);
    struct slice *payloads = arena_array(arena, len, sizeof(*payloads));
    TRY_ALLOC(payloads);
    for (uint32_t i = 0; i < len; i++) {
        SCOPED(json_free) struct json_doc *doc = NULL;
        payloads[i] = op->payloads[i];
        if (may_name_readers(payloads[i])) {
            TRY(json_parse(payloads[i], &doc, why));
            TRY(op->kind == OP_MERGE_PAYLOAD || op->kind == OP_DELETE_PAYLOAD
                    ? check_paths(op->kind, json_root(doc), arena, why)
                    : prepare_payload(json_root(doc), arena, &payloads[i], out, why));
        }
    }
    op->payloads = payloads;
    return SHOAL_OK;
}
