/* The depth of the JSON bounds the recursion. */
#include "server/front/grpc/encode.h"

#include "server/front/grpc/protobuf.h"
#include "server/front/qdrant/packed.h"
#include "shard/field/datetime.h"

#include <string.h>

#define US_PER_S 1000000
#define NS_PER_US 1000

struct proto_encoder {
    struct buf *out;
    bool flat_vectors;
};

/* These return false if the value does not fit. */
static bool put_message(struct proto_encoder *e, const struct proto_message *type,
                        struct json_value v);
static bool put_field(struct proto_encoder *e, const struct proto_field *f, struct json_value v);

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

static bool put_value(struct proto_encoder *e, const struct proto_field *f, struct json_value v)
{
    struct slice text = { 0 };
    uint64_t bits = 0;
    bool fits = false;
    if (f->type == PROTO_MESSAGE) {
        const size_t begun = protobuf_begin(e->out, f->number);
        fits = put_message(e, f->message, v);
        protobuf_end(e->out, begun);
    } else if (f->type == PROTO_STRING) {
        fits = json_string(v, &text);
        protobuf_put_bytes(e->out, f->number, text);
    } else {
        fits = bits_of(f, v, &bits);
        protobuf_put_number(e->out, f->number, protobuf_kind_of(f->type), bits);
    }
    return fits;
}

static bool put_map(struct proto_encoder *e, const struct proto_field *f, struct json_value v)
{
    struct slice key;
    struct json_value value;
    bool fits = json_kind(v) == JSON_OBJECT;
    for (struct json_iter it = json_iter(v); fits && json_next(&it, &key, &value);) {
        const size_t begun = protobuf_begin(e->out, f->number);
        protobuf_put_bytes(e->out, f->message->fields[0].number, key);
        fits = put_value(e, &f->message->fields[1], value);
        protobuf_end(e->out, begun);
    }
    return fits;
}

static bool put_packed(struct proto_encoder *e, const struct proto_field *f, struct json_value v)
{
    struct json_value item;
    uint64_t bits = 0;
    bool fits = true;
    const size_t begun = protobuf_begin(e->out, f->number);
    if (f->type != PROTO_FLOAT || !rest_packed_take_floats(v, e->out)) {
        for (struct json_iter it = json_iter(v); fits && json_next(&it, NULL, &item);) {
            fits = bits_of(f, item, &bits);
            protobuf_put_value(e->out, protobuf_kind_of(f->type), bits);
        }
    }
    protobuf_end(e->out, begun);
    return fits;
}

/* A single value stands for a list of one. */
static bool put_field(struct proto_encoder *e, const struct proto_field *f, struct json_value v)
{
    struct json_value item;
    bool fits = true;
    if ((f->flags & PROTO_MAP) != 0) {
        return put_map(e, f, v);
    }
    if ((f->flags & PROTO_REPEATED) == 0 || json_kind(v) != JSON_ARRAY) {
        return put_value(e, f, v);
    }
    if (protobuf_kind_of(f->type) != PROTOBUF_LEN) {
        return put_packed(e, f, v);
    }
    for (struct json_iter it = json_iter(v); fits && json_next(&it, NULL, &item);) {
        fits = put_value(e, f, item);
    }
    return fits;
}

static bool put_named(struct proto_encoder *e, const struct proto_message *type, const char *name,
                      struct json_value v)
{
    return put_field(e, protobuf_field(type, name), v);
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

static bool put_members(struct proto_encoder *e, const struct proto_message *type,
                        struct json_value object)
{
    struct slice key;
    struct json_value v;
    for (struct json_iter it = json_iter(object); json_next(&it, &key, &v);) {
        for (const struct proto_field *f = type->fields; f < type->fields + type->fields_len; f++) {
            if (slice_equal(f->key, key) && f->partner == 0 && !is_missing(f, v) &&
                !put_field(e, f, v)) {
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
static bool put_bare(struct proto_encoder *e, const struct proto_message *type, struct json_value v)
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
    return chosen != NULL && put_field(e, chosen, v);
}

/* --- messages of a form of their own ---------------------------------------------------------- */

static bool put_timestamp(struct proto_encoder *e, const struct proto_message *type,
                          struct json_value v)
{
    struct slice text;
    int64_t us = 0;
    if (!json_string(v, &text) || !datetime_parse(text, &us)) {
        return false;
    }
    const int64_t part = (us % US_PER_S + US_PER_S) % US_PER_S;
    protobuf_put_number(e->out, protobuf_field(type, "seconds")->number, PROTOBUF_VARINT,
                        (uint64_t)((us - part) / US_PER_S));
    protobuf_put_number(e->out, protobuf_field(type, "nanos")->number, PROTOBUF_VARINT,
                        (uint64_t)(part * NS_PER_US));
    return true;
}

static enum json_kind first_kind(struct json_value list)
{
    struct json_value first;
    struct json_iter it = json_iter(list);
    return json_next(&it, NULL, &first) ? json_kind(first) : JSON_NULL;
}

/* A vector that is named "indices" has no whole numbers, since its floats are packed. */
static bool is_sparse(struct json_value v)
{
    struct json_value indices;
    return json_get(v, "indices", &indices) && json_kind(indices) == JSON_ARRAY &&
           (json_len(indices) == 0 || first_kind(indices) == JSON_U64);
}

static bool put_flat_vector(struct proto_encoder *e, const struct proto_message *type,
                            struct json_value v)
{
    struct json_value part;
    bool fits = true;
    if (is_sparse(v)) {
        return json_get(v, "indices", &part) && put_named(e, type, "indices", part) &&
               json_get(v, "values", &part) && put_named(e, type, "data", part);
    }
    if (first_kind(v) != JSON_ARRAY) {
        return put_named(e, type, "data", v);
    }
    for (struct json_iter it = json_iter(v); fits && json_next(&it, NULL, &part);) {
        fits = put_named(e, type, "data", part); /* The records of a list are joined. */
    }
    protobuf_put_number(e->out, protobuf_field(type, "vectors_count")->number, PROTOBUF_VARINT,
                        json_len(v));
    return fits;
}

static bool put_vector(struct proto_encoder *e, const struct proto_message *type,
                       struct json_value v)
{
    const char *dense = first_kind(v) == JSON_ARRAY ? "multi_dense" : "dense";
    return (!e->flat_vectors || put_flat_vector(e, type, v)) &&
           put_named(e, type, is_sparse(v) ? "sparse" : dense, v);
}

static bool put_status(struct proto_encoder *e, const struct proto_message *type,
                       struct json_value v)
{
    protobuf_put_number(e->out, protobuf_field(type, "ok")->number, PROTOBUF_VARINT,
                        json_kind(v) == JSON_STRING);
    return json_kind(v) == JSON_STRING || put_members(e, type, v);
}

static bool put_message(struct proto_encoder *e, const struct proto_message *type,
                        struct json_value v)
{
    struct json_value result;
    uint64_t size = 0;
    switch (type->form) {
    case PROTO_FLAT_RESULT:
        return json_get(v, "result", &result) && put_members(e, type, result) &&
               put_members(e, type, v);
    case PROTO_TIMESTAMP: return put_timestamp(e, type, v);
    case PROTO_VECTOR: return put_vector(e, type, v);
    case PROTO_VECTORS:
        return put_named(e, type, json_kind(v) == JSON_ARRAY || is_sparse(v) ? "vector" : "vectors",
                         v);
    case PROTO_VECTORS_CONFIG:
        return put_named(e, type, json_get_u64(v, "size", &size) ? "params" : "params_map", v);
    case PROTO_STATUS: return put_status(e, type, v);
    default: break;
    }
    if (is_bare(type)) {
        return put_bare(e, type, v);
    }
    if (type->fields_len == 0 || json_kind(v) == JSON_BOOL) {
        return true; /* True turns a feature on with its defaults. */
    }
    /* In the place of an object, a value is that of the first field. */
    return json_kind(v) == JSON_OBJECT ? put_members(e, type, v) : put_field(e, type->fields, v);
}

enum shoal_err grpc_encode(const struct proto_message *type, struct json_value reply,
                           bool flat_vectors, struct buf *out, struct errbuf *why)
{
    struct proto_encoder e = { .out = out, .flat_vectors = flat_vectors };
    return put_message(&e, type, reply)
               ? out->failed
               : err_set(why, SHOAL_EUNSUPPORTED,
                         "the reply has a value that gRPC has no field for; ask over HTTP");
}
