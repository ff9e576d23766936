#include "server/service/request.h"

#include "base/point/shared_member.h"
#include "base/scope.h"
#include "server/auth/ticket.h"
#include "server/service/filter_schema.h"
#include "shard/filter/filter_short.h"

const struct json_type request_filter_type = { .schema = "{\"type\":\"object\"}",
                                               .in_full = &filter_either_type,
                                               .description = "Only what matches this filter." };

static enum shoal_err take_filter(struct json_reader *r, struct json_value v, const char *within,
                                  const struct filter **out)
{
    TRY(filter_parse_either(v, within, r->arena, out, r->why));
    return ticket_hide_spent(out, r->arena);
}

enum shoal_err request_take_filter(struct json_reader *r, struct json_value v, void *filter_out)
{
    return take_filter(r, v, SHARED_MEMBER, filter_out);
}

enum shoal_err request_take_point_filter(struct json_reader *r, struct json_value v,
                                         void *filter_out)
{
    return take_filter(r, v, NULL, filter_out);
}

static enum shoal_err no_id(struct json_reader *r, struct json_value v)
{
    if (json_kind(v) == JSON_ARRAY || json_kind(v) == JSON_OBJECT) {
        return json_wrong(r, v, "an unsigned integer or a UUID");
    }
    SCOPED(buf_release) struct buf text = buf_make(r->arena->max);
    if (json_print(v, &text) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    return err_set(r->why, SHOAL_EPARSE,
                   "value %.*s is not a valid point ID, valid values are either an unsigned "
                   "integer or a UUID",
                   (int)(text.len < JSON_QUOTE_MAX ? text.len : JSON_QUOTE_MAX), text.data);
}

enum shoal_err request_take_id(struct json_reader *r, struct json_value v, void *id_out)
{
    struct point_id *out = id_out;
    struct slice text;
    uint64_t num = 0;
    if (json_u64(v, &num)) {
        *out = point_id_num(num);
        return SHOAL_OK;
    }
    if (json_string(v, &text) && point_id_parse_uuid(text, out) == SHOAL_OK) {
        return SHOAL_OK;
    }
    return no_id(r, v);
}

static void write_id(struct json_writer *w, const void *id)
{
    point_id_put(w, id);
}

static const struct json_type id_in_full_type = {
    .name = "PointId",
    .description = "An unsigned integer below 2^64, or a UUID.",
    .schema = "{\"anyOf\":[{\"type\":\"integer\",\"minimum\":0,\"format\":\"int64\"},"
              "{\"type\":\"string\",\"format\":\"uuid\"}]}",
};
const struct json_type request_id_type = { .size = sizeof(struct point_id),
                                           .schema = "{\"type\":[\"integer\",\"string\"]}",
                                           .write = write_id,
                                           .in_full = &id_in_full_type };

const struct json_type request_one_shard_key_type = {
    .name = "ShardKey", JSON_CHOICES(&json_slice_type, &json_u64_type)
};

static enum shoal_err take_shard_key(struct json_reader *r, struct json_value v, void *out)
{
    struct slice text;
    uint64_t number;
    return json_string(v, &text) || json_u64(v, &number)
               ? json_keep(r, v, out)
               : json_wrong(r, v, "a shard key: a text or a whole number");
}

struct shard_choice {
    struct slice target, fallback;
};

static const struct json_key choice_keys[] = {
    { JSON_FIELD_AS("target", struct shard_choice, target, request_one_shard_key_type),
      .take = take_shard_key, .required = true,
      .description = "The key that is used if the collection has it." },
    { JSON_FIELD_AS("fallback", struct shard_choice, fallback, request_one_shard_key_type),
      .take = take_shard_key, .required = true, .description = "The key that is used otherwise." },
};
static const struct json_type shard_keys_type = {
    .name = "ShardKeySelector",
    .description = "The shard keys that the request is about, with custom sharding. A read without "
                   "one covers all.",
    JSON_CHOICES(&request_one_shard_key_type, JSON_ARRAY_OF(&request_one_shard_key_type),
                 JSON_TYPE(JSON_KEYS(choice_keys))),
};
const struct json_type request_shard_key_type = {
    .schema = "{\"type\":[\"string\",\"integer\",\"array\",\"object\"]}",
    .in_full = &shard_keys_type,
};

/* A key, an array of keys, or {"target", "fallback"}. */
static enum shoal_err take_shard_keys(struct json_reader *r, struct json_value v,
                                      struct collection_keys *out)
{
    struct shard_choice *choice = arena_array(r->arena, 1, sizeof(*choice));
    void *room = NULL;
    TRY_ALLOC(choice);
    *out = (struct collection_keys){ .list = &choice->target, .len = 1 };
    if (json_kind(v) == JSON_OBJECT) {
        TRY(JSON_READ(r, v, choice_keys, choice));
        out->fallback = choice->fallback;
        return SHOAL_OK;
    }
    if (json_kind(v) != JSON_ARRAY) {
        return take_shard_key(r, v, &choice->target);
    }
    TRY(json_room(r, v, "shard keys", COLLECTION_SHARDS_MAX, sizeof(*out->list), &room, &out->len));
    struct slice *next = room;
    struct json_value item;
    out->list = room;
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &item);) {
        TRY(take_shard_key(r, item, next++)); /* whose place is that of them all */
    }
    return out->len > 0 ? SHOAL_OK : err_set(r->why, SHOAL_EINVAL, "Empty shard keys selection");
}

enum shoal_err request_choose_part(struct json_reader *r, struct json_value v,
                                   const struct collection *all, const struct collection **out)
{
    struct collection_keys keys;
    *out = all;
    enum shoal_err rc = take_shard_keys(r, v, &keys);
    if (rc != SHOAL_OK) {
        return json_at(r, rc, SLICE_LIT("shard_key"));
    }
    if (all == NULL) {
        return SHOAL_OK;
    }
    rc = collection_choose(all, &keys, r->arena, out, r->why);
    return rc == SHOAL_OK ? rc : json_at(r, rc, SLICE_LIT("shard_key"));
}

enum shoal_err request_read_part(struct json_reader *r, struct json_value body,
                                 const struct collection *all, const struct collection **out)
{
    struct json_value v;
    *out = all;
    return json_given(body, "shard_key", &v) ? request_choose_part(r, v, all, out) : SHOAL_OK;
}

static void free_doc(void *doc)
{
    json_free(doc);
}

enum shoal_err request_parse(struct call *call, struct slice text, struct json_value *out)
{
    struct json_doc *doc = NULL;
    TRY(json_parse(text, &doc, &call->why));
    *out = json_root(doc);
    return call_defer(call, free_doc, doc);
}

enum shoal_err request_read(struct call *call, const struct handler *h,
                            const struct json_value *body, void **out)
{
    struct json_reader r = { .arena = call->arena, .why = &call->why, .context = call };
    struct collection *all = NULL;
    *out = NULL;
    if (h->in_collection) {
        TRY(call_collection(call, &all));
    }
    call->part = all;
    if (h->request == NULL) {
        return SHOAL_OK;
    }
    if (h->in_collection) {
        TRY(request_read_part(&r, *body, all, &call->part));
    }
    r.key = NULL;
    *out = arena_alloc(call->arena, h->request->size);
    TRY_ALLOC(*out);
    return json_type_read(&r, h->request, *body, *out);
}
