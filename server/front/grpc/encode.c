/* The depth of the JSON bounds the recursion. */
#include "server/front/grpc/encode.h"

#include "server/front/grpc/protobuf.h"
#include "shard/field/datetime.h"

#include <string.h>

#define US_PER_S 1000000
#define NS_PER_US 1000

/* These return false if the value does not fit. */
static bool put_message(struct buf *out, const struct proto_message *type, struct json_value v);
static bool put_field(struct buf *out, const struct proto_field *f, struct json_value v);

/* --- scalars ---------------------------------------------------------------------------------- */

static bool find_word(const struct proto_enum *words, struct json_value v, uint64_t *out)
{
    struct slice word;
    const bool is_word = json_string(v, &word);
    for (size_t i = 0; i < words->len; i++) {
        if (words->words[i] == NULL ? json_kind(v) == JSON_NULL
                                    : is_word && slice_is(word, words->words[i])) {
            *out = i;
            return true;
        }
    }
    return false;
}

static bool real_bits(enum proto_type type, struct json_value v, uint64_t *out)
{
    double wide = 0;
    uint32_t low = 0;
    const bool is_number = json_f64(v, &wide);
    if (type == PROTO_DOUBLE) {
        memcpy(out, &wide, sizeof(*out));
        return is_number;
    }
    const float single = (float)wide;
    memcpy(&low, &single, sizeof(low));
    *out = low;
    return is_number;
}

/* Gives the bits of a field that is no string and no message. */
static bool bits_of(const struct proto_field *f, struct json_value v, uint64_t *out)
{
    bool truth = false;
    int64_t integer = 0;
    bool fits = false;
    switch (f->type) {
    case PROTO_BOOL:
        fits = json_bool(v, &truth);
        *out = truth;
        return fits;
    case PROTO_INT64:
        fits = json_i64(v, &integer);
        *out = (uint64_t)integer;
        return fits;
    case PROTO_UINT32: return json_u64(v, out) && *out <= UINT32_MAX;
    case PROTO_UINT64: return json_u64(v, out);
    case PROTO_FLOAT:
    case PROTO_DOUBLE: return real_bits(f->type, v, out);
    case PROTO_ENUM: return find_word(f->words, v, out);
    default: return false;
    }
}

/* --- fields ----------------------------------------------------------------------------------- */

static bool put_value(struct buf *out, const struct proto_field *f, struct json_value v)
{
    struct slice text = { 0 };
    uint64_t bits = 0;
    bool fits = false;
    if (f->type == PROTO_MESSAGE) {
        const size_t begun = protobuf_begin(out, f->number);
        fits = put_message(out, f->message, v);
        protobuf_end(out, begun);
    } else if (f->type == PROTO_STRING) {
        fits = json_string(v, &text);
        protobuf_put_bytes(out, f->number, text);
    } else {
        fits = bits_of(f, v, &bits);
        protobuf_put_number(out, f->number, protobuf_kind_of(f->type), bits);
    }
    return fits;
}

static bool put_map(struct buf *out, const struct proto_field *f, struct json_value v)
{
    struct slice key;
    struct json_value value;
    bool fits = json_kind(v) == JSON_OBJECT;
    for (struct json_iter it = json_iter(v); fits && json_next(&it, &key, &value);) {
        const size_t begun = protobuf_begin(out, f->number);
        protobuf_put_bytes(out, f->message->fields[0].number, key);
        fits = put_value(out, &f->message->fields[1], value);
        protobuf_end(out, begun);
    }
    return fits;
}

static bool put_packed(struct buf *out, const struct proto_field *f, struct json_value v)
{
    struct json_value item;
    uint64_t bits = 0;
    bool fits = true;
    const size_t begun = protobuf_begin(out, f->number);
    for (struct json_iter it = json_iter(v); fits && json_next(&it, NULL, &item);) {
        fits = bits_of(f, item, &bits);
        protobuf_put_value(out, protobuf_kind_of(f->type), bits);
    }
    protobuf_end(out, begun);
    return fits;
}

/* A single value stands for a list of one. */
static bool put_field(struct buf *out, const struct proto_field *f, struct json_value v)
{
    struct json_value item;
    bool fits = true;
    if ((f->flags & PROTO_MAP) != 0) {
        return put_map(out, f, v);
    }
    if ((f->flags & PROTO_REPEATED) == 0 || json_kind(v) != JSON_ARRAY) {
        return put_value(out, f, v);
    }
    if (protobuf_kind_of(f->type) != PROTOBUF_LEN) {
        return put_packed(out, f, v);
    }
    for (struct json_iter it = json_iter(v); fits && json_next(&it, NULL, &item);) {
        fits = put_value(out, f, item);
    }
    return fits;
}

static bool put_named(struct buf *out, const struct proto_message *type, const char *name,
                      struct json_value v)
{
    return put_field(out, protobuf_field(type, name), v);
}

static bool is_bare(const struct proto_message *type)
{
    return type->fields_len > 0 && (type->fields[0].flags & PROTO_BARE) != 0;
}

/* Null stands for a missing field, and so does false for the message of a feature that is off. */
static bool is_missing(const struct proto_field *f, struct json_value v)
{
    bool truth = true;
    return json_kind(v) == JSON_NULL ||
           (f->type == PROTO_MESSAGE && !is_bare(f->message) && json_bool(v, &truth) && !truth);
}

static bool put_members(struct buf *out, const struct proto_message *type, struct json_value object)
{
    struct slice key;
    struct json_value v;
    for (struct json_iter it = json_iter(object); json_next(&it, &key, &v);) {
        for (const struct proto_field *f = type->fields; f < type->fields + type->fields_len; f++) {
            if (slice_equal(f->key, key) && f->partner == 0 && !is_missing(f, v) &&
                !put_field(out, f, v)) {
                return false;
            }
        }
    }
    return true;
}

/* --- messages that are one of their fields ---------------------------------------------------- */

static bool takes(const struct proto_field *f, struct json_value v)
{
    struct slice tag;
    uint64_t bits = 0;
    if ((f->flags & PROTO_REPEATED) != 0) {
        return json_kind(v) == ((f->flags & PROTO_MAP) != 0 ? JSON_OBJECT : JSON_ARRAY);
    }
    if (f->type != PROTO_MESSAGE) {
        return f->type == PROTO_STRING ? json_kind(v) == JSON_STRING : bits_of(f, v, &bits);
    }
    if (f->message->tag != NULL) {
        return json_get_string(v, "type", &tag) && slice_is(tag, f->message->tag);
    }
    return f->message->fields_len == 1 && takes(f->message->fields, v);
}

/* A number goes into a double only if no integer holds it. */
static bool put_bare(struct buf *out, const struct proto_message *type, struct json_value v)
{
    const struct proto_field *chosen = NULL;
    for (const struct proto_field *f = type->fields; f < type->fields + type->fields_len; f++) {
        if (takes(f, v)) {
            chosen = f;
            if (f->type != PROTO_DOUBLE || json_kind(v) == JSON_F64) {
                break;
            }
        }
    }
    return chosen != NULL && put_field(out, chosen, v);
}

/* --- messages of a form of their own ---------------------------------------------------------- */

static bool put_timestamp(struct buf *out, const struct proto_message *type, struct json_value v)
{
    struct slice text;
    int64_t us = 0;
    if (!json_string(v, &text) || !datetime_parse(text, &us)) {
        return false;
    }
    const int64_t part = (us % US_PER_S + US_PER_S) % US_PER_S;
    protobuf_put_number(out, protobuf_field(type, "seconds")->number, PROTOBUF_VARINT,
                        (uint64_t)((us - part) / US_PER_S));
    protobuf_put_number(out, protobuf_field(type, "nanos")->number, PROTOBUF_VARINT,
                        (uint64_t)(part * NS_PER_US));
    return true;
}

static bool put_status(struct buf *out, const struct proto_message *type, struct json_value v)
{
    protobuf_put_number(out, protobuf_field(type, "ok")->number, PROTOBUF_VARINT,
                        json_kind(v) == JSON_STRING);
    return json_kind(v) == JSON_STRING || put_members(out, type, v);
}

static bool put_message(struct buf *out, const struct proto_message *type, struct json_value v)
{
    struct json_value result;
    uint64_t size = 0;
    switch (type->form) {
    case PROTO_FLAT_RESULT:
        return json_get(v, "result", &result) && put_members(out, type, result) &&
               put_members(out, type, v);
    case PROTO_TIMESTAMP: return put_timestamp(out, type, v);
    case PROTO_VECTORS_CONFIG:
        return put_named(out, type, json_get_u64(v, "size", &size) ? "params" : "params_map", v);
    case PROTO_STATUS: return put_status(out, type, v);
    default: break;
    }
    if (is_bare(type)) {
        return put_bare(out, type, v);
    }
    if (type->fields_len == 0 || json_kind(v) == JSON_BOOL) {
        return true; /* True turns a feature on with its defaults. */
    }
    /* In the place of an object, a value is that of the first field. */
    return json_kind(v) == JSON_OBJECT ? put_members(out, type, v)
                                       : put_field(out, type->fields, v);
}

enum shoal_err grpc_encode(const struct proto_message *type, struct json_value reply,
                           struct buf *out, struct errbuf *why)
{
    return put_message(out, type, reply)
               ? out->failed
               : err_set(why, SHOAL_EUNSUPPORTED,
                         "the reply has a value that gRPC has no field for; ask over HTTP");
}
