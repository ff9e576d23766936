/* A message is read twice. The first pass checks its records and notes where each field is. The
 * second writes the fields in the order of the schema, because the elements of a list need not
 * stand together. Neither pass looks into the messages that it skips, so the time is linear.
 *
 * Every cycle of the schema opens an object or an array, so the depth of the JSON bounds the
 * recursion. */
#include "server/front/grpc/decode.h"

#include "base/clock.h"
#include "server/front/grpc/protobuf.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

/* The seconds of the years 1 to 9999. */
#define TIMESTAMP_MIN INT64_C(-62135596800)
#define TIMESTAMP_MAX INT64_C(253402300799)
/* An argument is a word or a number. */
#define ARGUMENT_BYTES_MAX 64

struct proto_decoder {
    struct json_builder *b;
    struct errbuf *why;
};

/* A message whose records were checked. */
struct proto_view {
    const struct proto_message *type;
    struct slice bytes;
    const char *at[PROTO_FIELDS_MAX]; /* a field's record, or a list's first; NULL: it has none */
};

static enum shoal_err put_message(struct proto_decoder *d, const struct proto_message *type,
                                  struct slice bytes);

/* --- the first pass --------------------------------------------------------------------------- */

static const struct proto_field *find_field(const struct proto_message *type, uint32_t number)
{
    for (size_t i = 0; i < type->fields_len; i++) {
        if (type->fields[i].number == number) {
            return &type->fields[i];
        }
    }
    return NULL;
}

static bool is_given(const struct proto_view *v, const struct proto_field *f)
{
    return v->at[f - v->type->fields] != NULL;
}

/* The last record of a scalar counts, and so does the last field of a oneof. */
static enum shoal_err note_record(struct proto_decoder *d, struct proto_view *v,
                                  const struct protobuf_record *r, const char *at)
{
    const struct proto_field *f = find_field(v->type, r->number);
    if (f == NULL) {
        return SHOAL_OK;
    }
    const bool is_list = (f->flags & PROTO_REPEATED) != 0;
    if (r->kind != protobuf_kind_of(f->type) && !(is_list && r->kind == PROTOBUF_LEN)) {
        return err_set(d->why, SHOAL_EINVAL, "the field %s has another wire type", f->name);
    }
    if (is_given(v, f) && is_list) {
        return SHOAL_OK;
    }
    if (is_given(v, f) && f->type == PROTO_MESSAGE) {
        return err_set(d->why, SHOAL_EINVAL, "the field %s comes in parts; send it whole", f->name);
    }
    for (size_t i = 0; f->oneof != 0 && i < v->type->fields_len; i++) {
        v->at[i] = v->type->fields[i].oneof == f->oneof ? NULL : v->at[i];
    }
    v->at[f - v->type->fields] = at;
    return SHOAL_OK;
}

static enum shoal_err view(struct proto_decoder *d, const struct proto_message *type,
                           struct slice bytes, struct proto_view *out)
{
    *out = (struct proto_view){ .type = type, .bytes = bytes };
    while (bytes.len > 0) {
        struct protobuf_record r;
        const char *at = bytes.data;
        TRY(protobuf_take(&bytes, &r) ? note_record(d, out, &r, at)
                                      : err_set(d->why, SHOAL_EINVAL, "the message is damaged"));
    }
    return SHOAL_OK;
}

/* Returns the message from the field's record on. */
static struct slice records_of(const struct proto_view *v, const struct proto_field *f)
{
    const char *at = v->at[f - v->type->fields];
    return slice_make(at, at == NULL ? 0 : v->bytes.len - (size_t)(at - v->bytes.data));
}

static bool next_record(struct slice *rest, const struct proto_field *f,
                        struct protobuf_record *out)
{
    while (protobuf_take(rest, out)) {
        if (out->number == f->number) {
            return true;
        }
    }
    return false;
}

/* A field that is not given is zero, or empty. */
static struct protobuf_record record_of(const struct proto_view *v, const struct proto_field *f)
{
    struct protobuf_record r = { 0 };
    struct slice rest = records_of(v, f);
    (void)next_record(&rest, f, &r);
    return r;
}

/* --- values ----------------------------------------------------------------------------------- */

static enum shoal_err put_real(struct proto_decoder *d, enum proto_type type, uint64_t bits)
{
    const uint32_t low = (uint32_t)bits;
    float single;
    double wide;
    memcpy(&single, &low, sizeof(single));
    memcpy(&wide, &bits, sizeof(wide));
    if (type == PROTO_FLOAT ? !isfinite(single) : !isfinite(wide)) {
        return err_set(d->why, SHOAL_EINVAL, "must be a finite number");
    }
    if (type == PROTO_FLOAT) {
        json_build_f32(d->b, single);
    } else {
        json_build_f64(d->b, wide);
    }
    return SHOAL_OK;
}

static enum shoal_err put_word(struct proto_decoder *d, const struct proto_enum *e, uint64_t number)
{
    if (number >= e->len) {
        return err_set(d->why, SHOAL_EINVAL, "the value %" PRId64 " is not known", (int64_t)number);
    }
    if (e->words[number] == NULL) {
        json_build_null(d->b);
    } else {
        json_build_string(d->b, slice_from_str(e->words[number]));
    }
    return SHOAL_OK;
}

static enum shoal_err check_text(struct proto_decoder *d, struct slice text)
{
    return json_is_utf8(text) ? SHOAL_OK : err_set(d->why, SHOAL_EINVAL, "a text is not UTF-8");
}

static enum shoal_err put_value(struct proto_decoder *d, const struct proto_field *f,
                                const struct protobuf_record *r)
{
    switch (f->type) {
    case PROTO_BOOL: json_build_bool(d->b, r->bits != 0); break;
    case PROTO_INT64: json_build_i64(d->b, (int64_t)r->bits); break;
    case PROTO_UINT32:
    case PROTO_UINT64: json_build_u64(d->b, r->bits); break;
    case PROTO_FLOAT:
    case PROTO_DOUBLE: return put_real(d, f->type, r->bits);
    case PROTO_STRING: json_build_string(d->b, r->bytes); return check_text(d, r->bytes);
    case PROTO_ENUM: return put_word(d, f->words, r->bits);
    case PROTO_MESSAGE: return put_message(d, f->message, r->bytes);
    }
    return SHOAL_OK;
}

/* --- lists and maps --------------------------------------------------------------------------- */

/* Goes through the elements of a repeated field, whether they are packed or not. */
struct proto_elements {
    const struct proto_field *field;
    struct slice rest;   /* of the message */
    struct slice packed; /* what is left of the present record; stays if that is damaged */
};

static bool next_element(struct proto_elements *it, struct protobuf_record *out)
{
    const enum protobuf_kind kind = protobuf_kind_of(it->field->type);
    while (it->packed.len == 0) {
        if (!next_record(&it->rest, it->field, out)) {
            return false;
        }
        if (out->kind == kind) {
            return true;
        }
        it->packed = out->bytes;
    }
    out->kind = kind;
    return protobuf_take_value(&it->packed, out);
}

static struct proto_elements elements_of(const struct proto_view *v, const struct proto_field *f)
{
    return (struct proto_elements){ .field = f, .rest = records_of(v, f) };
}

static enum shoal_err put_entry(struct proto_decoder *d, const struct proto_message *type,
                                struct slice bytes)
{
    struct proto_view entry;
    TRY(view(d, type, bytes, &entry));
    const struct slice key = record_of(&entry, &type->fields[0]).bytes;
    const struct protobuf_record value = record_of(&entry, &type->fields[1]);
    TRY(check_text(d, key));
    json_build_key(d->b, key);
    return put_value(d, &type->fields[1], &value);
}

/* Writes up to `len_max` elements into the array or object that is open. */
static enum shoal_err put_elements(struct proto_decoder *d, struct proto_elements *it,
                                   size_t len_max)
{
    struct protobuf_record r;
    const struct proto_field *f = it->field;
    for (size_t i = 0; i < len_max; i++) {
        if (!next_element(it, &r)) {
            return it->packed.len == 0 ? SHOAL_OK
                                       : err_set(d->why, SHOAL_EINVAL, "the list is damaged");
        }
        TRY((f->flags & PROTO_MAP) != 0 ? put_entry(d, f->message, r.bytes) : put_value(d, f, &r));
        if (json_builder_has_failed(d->b)) {
            return SHOAL_OK;
        }
    }
    return SHOAL_OK;
}

static enum shoal_err put_list(struct proto_decoder *d, const struct proto_view *v,
                               const struct proto_field *f)
{
    struct proto_elements it = elements_of(v, f);
    const bool is_map = (f->flags & PROTO_MAP) != 0;
    (is_map ? json_build_object : json_build_array)(d->b);
    TRY(put_elements(d, &it, SIZE_MAX));
    if (f->partner != 0) {
        it = elements_of(v, find_field(v->type, f->partner));
        TRY(put_elements(d, &it, SIZE_MAX));
    }
    json_build_end(d->b);
    return SHOAL_OK;
}

/* Clients send the floats of a vector in one packed record. Other forms are legal, too. */
static enum shoal_err put_row(struct proto_decoder *d, const struct proto_view *v,
                              const struct proto_field *f)
{
    struct protobuf_record first;
    struct protobuf_record second;
    struct slice rest = records_of(v, f);
    if (!next_record(&rest, f, &first) || first.bytes.len == 0 ||
        first.bytes.len % sizeof(float) != 0 ||
        first.bytes.len / sizeof(float) > JSON_BUILD_FLOATS_MAX || next_record(&rest, f, &second)) {
        return put_list(d, v, f);
    }
    json_build_floats(d->b, first.bytes);
    return SHOAL_OK;
}

/* --- fields ----------------------------------------------------------------------------------- */

static enum shoal_err put_field(struct proto_decoder *d, const struct proto_view *v,
                                const struct proto_field *f)
{
    if ((f->flags & PROTO_REPEATED) != 0) {
        return (f->flags & PROTO_ROW) != 0 ? put_row(d, v, f) : put_list(d, v, f);
    }
    const struct protobuf_record r = record_of(v, f);
    return put_value(d, f, &r);
}

/* Writes an object of two fields. */
static enum shoal_err put_pair(struct proto_decoder *d, const struct proto_view *v,
                               const char *const keys[2], const struct proto_field *first,
                               const struct proto_field *second)
{
    json_build_object(d->b);
    json_build_key(d->b, slice_from_str(keys[0]));
    const struct protobuf_record r = record_of(v, first);
    TRY(put_value(d, first, &r));
    json_build_key(d->b, slice_from_str(keys[1]));
    TRY(put_field(d, v, second));
    json_build_end(d->b);
    return SHOAL_OK;
}

/* The floats are a sparse vector if indices stand beside them. */
static enum shoal_err put_floats(struct proto_decoder *d, const struct proto_view *v,
                                 const struct proto_field *indices,
                                 const struct proto_field *floats)
{
    static const char *const keys[] = { "indices", "values" };
    return is_given(v, indices) ? put_pair(d, v, keys, indices, floats) : put_row(d, v, floats);
}

static enum shoal_err put_searched(struct proto_decoder *d, const struct proto_view *v,
                                   const struct proto_field *floats)
{
    const struct proto_field *name = protobuf_field(v->type, "vector_name");
    json_build_object(d->b);
    json_build_key(d->b, slice_from_str("name"));
    TRY(put_field(d, v, name));
    json_build_key(d->b, slice_from_str("vector"));
    TRY(put_floats(d, v, protobuf_field(v->type, "sparse_indices"), floats));
    json_build_end(d->b);
    return SHOAL_OK;
}

static bool is_member(const struct proto_view *v, const struct proto_field *f)
{
    if ((f->flags & (PROTO_NAME | PROTO_ARGUMENT | PROTO_HIDDEN)) != 0) {
        return false;
    }
    if ((f->flags & PROTO_REPEATED) != 0) {
        return is_given(v, f) || (f->flags & (PROTO_ALWAYS | PROTO_SEARCHED)) != 0;
    }
    if (f->partner != 0 && is_given(v, find_field(v->type, f->partner))) {
        return false;
    }
    return is_given(v, f) || ((f->flags & PROTO_OPTIONAL) == 0 && f->type != PROTO_MESSAGE);
}

static enum shoal_err put_members(struct proto_decoder *d, const struct proto_view *v);

static enum shoal_err put_member(struct proto_decoder *d, const struct proto_view *v,
                                 const struct proto_field *f)
{
    if ((f->flags & PROTO_INLINE) != 0) {
        struct proto_view inner;
        TRY(view(d, f->message, record_of(v, f).bytes, &inner));
        return put_members(d, &inner);
    }
    const char *dot = strchr(f->key.data, '.');
    if (dot != NULL) {
        json_build_key(d->b, slice_make(f->key.data, (size_t)(dot - f->key.data)));
        json_build_object(d->b);
    }
    json_build_key(d->b, slice_from_str(dot != NULL ? dot + 1 : f->key.data));
    TRY((f->flags & PROTO_SEARCHED) != 0 ? put_searched(d, v, f) : put_field(d, v, f));
    if (dot != NULL) {
        json_build_end(d->b);
    }
    return SHOAL_OK;
}

static enum shoal_err put_members(struct proto_decoder *d, const struct proto_view *v)
{
    for (size_t i = 0; i < v->type->fields_len; i++) {
        const struct proto_field *f = &v->type->fields[i];
        const enum shoal_err rc = is_member(v, f) ? put_member(d, v, f) : SHOAL_OK;
        if (rc != SHOAL_OK) {
            return err_at(d->why, rc, "%s", f->name);
        }
    }
    return SHOAL_OK;
}

/* --- messages --------------------------------------------------------------------------------- */

static enum shoal_err put_timestamp(struct proto_decoder *d, const struct proto_view *v)
{
    char text[96];
    struct tm utc;
    const time_t seconds = (time_t)record_of(v, protobuf_field(v->type, "seconds")).bits;
    const uint64_t nanos = record_of(v, protobuf_field(v->type, "nanos")).bits;
    if (seconds < TIMESTAMP_MIN || seconds > TIMESTAMP_MAX || nanos >= NS_PER_S ||
        gmtime_r(&seconds, &utc) == NULL) {
        return err_set(d->why, SHOAL_EINVAL, "must be a moment of the years 1 to 9999");
    }
    (void)snprintf(text, sizeof(text), "%04d-%02d-%02dT%02d:%02d:%02d.%09" PRIu64 "Z",
                   utc.tm_year + 1900, utc.tm_mon + 1, utc.tm_mday, utc.tm_hour, utc.tm_min,
                   utc.tm_sec, nanos);
    json_build_string(d->b, slice_from_str(text));
    return SHOAL_OK;
}

static size_t count_elements(struct proto_elements it)
{
    struct protobuf_record r;
    size_t len = 0;
    while (next_element(&it, &r)) {
        len++;
    }
    return len;
}

/* Older clients send every kind of vector as one list of floats. */
static enum shoal_err put_flat_vector(struct proto_decoder *d, const struct proto_view *v)
{
    const struct proto_field *data = protobuf_field(v->type, "data");
    const struct proto_field *count = protobuf_field(v->type, "vectors_count");
    if (!is_given(v, count)) {
        return put_floats(d, v, protobuf_field(v->type, "indices"), data);
    }
    struct proto_elements it = elements_of(v, data);
    const size_t len = count_elements(it);
    const uint64_t rows = record_of(v, count).bits;
    if (rows == 0 || len == 0 || len % rows != 0) {
        return err_set(d->why, SHOAL_EINVAL, "%zu numbers do not make %" PRIu64 " vectors", len,
                       rows);
    }
    json_build_array(d->b);
    for (uint64_t i = 0; i < rows; i++) {
        json_build_array(d->b);
        TRY(put_elements(d, &it, len / rows));
        json_build_end(d->b);
    }
    json_build_end(d->b);
    return put_elements(d, &it, 1); /* Only a damaged rest can be left. */
}

static enum shoal_err put_shard_keys(struct proto_decoder *d, const struct proto_view *v)
{
    static const char *const keys[] = { "target", "fallback" };
    const struct proto_field *list = protobuf_field(v->type, "shard_keys");
    const struct proto_field *fallback = protobuf_field(v->type, "fallback");
    if (!is_given(v, fallback)) {
        return put_list(d, v, list);
    }
    return count_elements(elements_of(v, list)) == 1
               ? put_pair(d, v, keys, list, fallback)
               : err_set(d->why, SHOAL_EINVAL, "a fallback goes with exactly one shard key");
}

/* Returns the field whose value stands for the message, or NULL. */
static const struct proto_field *find_bare(const struct proto_view *v)
{
    for (size_t i = 0; i < v->type->fields_len; i++) {
        const struct proto_field *f = &v->type->fields[i];
        if ((f->flags & PROTO_BARE) != 0 &&
            (f->oneof != 0 ? is_given(v, f) : v->type->fields_len == 1)) {
            return f;
        }
    }
    return NULL;
}

/* Such a message is null if none of its fields is given. */
static bool is_all_bare(const struct proto_message *type)
{
    for (size_t i = 0; i < type->fields_len; i++) {
        if ((type->fields[i].flags & PROTO_BARE) == 0) {
            return false;
        }
    }
    return type->fields_len > 0;
}

/* A newer client may have chosen a field that is not known here. As an empty object, its condition
 * would match every point. */
static bool lacks_choice(const struct proto_view *v)
{
    for (size_t i = 0; i < v->type->fields_len; i++) {
        if (v->type->fields[i].oneof == 0 || v->at[i] != NULL) {
            return false;
        }
    }
    return v->type->fields_len > 0;
}

static enum shoal_err put_object(struct proto_decoder *d, const struct proto_view *v)
{
    if (lacks_choice(v)) {
        return err_set(d->why, SHOAL_EINVAL, "is empty, or of a kind that is not known here");
    }
    json_build_object(d->b);
    if (v->type->tag != NULL) {
        json_build_key(d->b, slice_from_str("type"));
        json_build_string(d->b, slice_from_str(v->type->tag));
    }
    TRY(put_members(d, v));
    json_build_end(d->b);
    return SHOAL_OK;
}

static enum shoal_err refuse_depth(struct errbuf *why)
{
    return err_refuse(why, "the message is nested deeper than %d", JSON_DEPTH_MAX);
}

static enum shoal_err put_message(struct proto_decoder *d, const struct proto_message *type,
                                  struct slice bytes)
{
    struct proto_view v;
    if (d->b->depth >= JSON_DEPTH_MAX) {
        return refuse_depth(d->why);
    }
    TRY(view(d, type, bytes, &v));
    const struct proto_field *bare = find_bare(&v);
    if (bare != NULL) {
        return put_field(d, &v, bare);
    }
    switch (type->form) {
    case PROTO_TIMESTAMP: return put_timestamp(d, &v);
    case PROTO_VECTOR: return put_flat_vector(d, &v);
    case PROTO_SHARD_KEYS: return put_shard_keys(d, &v);
    default: break;
    }
    if (type->literal == NULL && !is_all_bare(type)) {
        return put_object(d, &v);
    }
    if (type->literal == NULL) {
        json_build_null(d->b);
    } else if (strcmp(type->literal, "true") == 0) {
        json_build_bool(d->b, true);
    } else {
        json_build_string(d->b, slice_from_str(type->literal));
    }
    return SHOAL_OK;
}

enum shoal_err grpc_decode_body(const struct proto_message *type, struct slice message,
                                struct json_builder *b, struct json_value *out, struct errbuf *why)
{
    struct proto_decoder d = { .b = b, .why = why };
    TRY(put_message(&d, type, message));
    const enum shoal_err rc = json_builder_finish(b, out);
    if (rc == SHOAL_ETOOBIG) {
        return err_set(why, rc, "the message has too many values; send less at a time");
    }
    return rc == SHOAL_EINVAL ? refuse_depth(why) : rc;
}

/* --- the target ------------------------------------------------------------------------------- */

void grpc_escape(struct buf *out, struct slice text, const char *also)
{
    for (size_t i = 0; i < text.len; i++) {
        const unsigned char c = (unsigned char)text.data[i];
        if (c < ' ' || c > '~' || strchr(also, c) != NULL) {
            (void)buf_printf(out, "%%%02X", c);
        } else {
            (void)buf_append_char(out, (char)c);
        }
    }
}

/* Appends the path up to its next braces, and the name in their place. Without a name the path
 * would be that of another operation. */
static enum shoal_err put_name(const struct proto_view *v, const struct proto_field *f,
                               const char **path, struct buf *out, struct errbuf *why)
{
    const struct slice name = record_of(v, f).bytes;
    (void)buf_append(out, *path, strcspn(*path, "{"));
    grpc_escape(out, name, " %/?#+");
    *path = strchr(*path, '}') + 1;
    return name.len > 0 ? SHOAL_OK : err_set(why, SHOAL_EINVAL, "%s must not be empty", f->name);
}

static enum shoal_err put_argument(struct proto_decoder *d, const struct proto_view *v,
                                   const struct proto_field *f, char separator, struct buf *out)
{
    struct json_value value;
    struct slice word;
    enum shoal_err rc = put_field(d, v, f);
    rc = rc == SHOAL_OK ? json_builder_finish(d->b, &value) : err_at(d->why, rc, "%s", f->name);
    if (rc == SHOAL_OK) {
        (void)buf_printf(out, "%c%s=", separator, f->key.data);
        (void)(json_string(value, &word) ? buf_append_slice(out, word) : json_print(value, out));
    }
    json_builder_release(d->b);
    return rc;
}

enum shoal_err grpc_decode_target(const struct proto_message *type, struct slice message,
                                  const char *path, struct buf *out, struct errbuf *why)
{
    struct json_builder argument;
    struct proto_decoder d = { .b = &argument, .why = why };
    struct proto_view v;
    char separator = '?';
    json_builder_init(&argument, ARGUMENT_BYTES_MAX);
    enum shoal_err rc = view(&d, type, message, &v);
    for (size_t i = 0; rc == SHOAL_OK && i < type->fields_len; i++) {
        if ((type->fields[i].flags & PROTO_NAME) != 0) {
            rc = put_name(&v, &type->fields[i], &path, out, why);
        }
    }
    (void)buf_append_str(out, path);
    for (size_t i = 0; rc == SHOAL_OK && i < type->fields_len; i++) {
        if ((type->fields[i].flags & PROTO_ARGUMENT) != 0 && is_given(&v, &type->fields[i])) {
            rc = put_argument(&d, &v, &type->fields[i], separator, out);
            separator = '&';
        }
    }
    if (rc == SHOAL_OK && out->failed == SHOAL_ETOOBIG) {
        return err_set(why, SHOAL_EINVAL, "the names are longer than %zu bytes", out->max);
    }
    return rc != SHOAL_OK ? rc : out->failed;
}
