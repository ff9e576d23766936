#include "shard/state/field_keys.h"

#include "base/bytes.h"
#include "base/hash.h"
#include "base/point/point_id.h"
#include "base/point/shared_member.h"
#include "shard/field/datetime.h"
#include "shard/field/geo_cells.h"

#include <assert.h>

/* The first byte of a value. Stored: never renumber. */
#define VALUE_BOOL 'b'
#define VALUE_INT 'i'
#define VALUE_TEXT 's'
#define VALUE_UUID 'u' /* 16 bytes */

/* A zero byte of a text is followed by ZERO_MEANT; any other second byte ends the text. */
#define ZERO_MEANT '\xff'
#define TEXT_END '\x01'
#define TEXT_CUT '\x02' /* the hash of the whole follows */

/* --- values ----------------------------------------------------------------------------------- */

static void put_byte(struct field_value *v, char c)
{
    assert(v->len < sizeof(v->bytes));
    v->bytes[v->len++] = (uint8_t)c;
}

/* Every value has an even length (postings.h). */
static void put_padding(struct field_value *v)
{
    if (v->len % 2 != 0) {
        put_byte(v, '\0');
    }
}

static void put_text(struct field_value *v, struct slice text)
{
    for (size_t i = 0; i < text.len; i++) {
        put_byte(v, text.data[i]);
        if (text.data[i] == '\0') {
            put_byte(v, ZERO_MEANT);
        }
    }
}

_Static_assert(POSTING_VALUE_MAX >= 1 + 2 * FIELD_TEXT_MAX + 2 + sizeof(uint64_t) + 1,
               "the longest text, all of it zero bytes");

/* A field that is `spelled` has only UUIDs in their usual spelling as such. */
static bool put_uuid(struct field_value *v, struct slice text, bool spelled)
{
    struct point_id id;
    char usual[POINT_ID_TEXT_MAX];
    if (point_id_parse_uuid(text, &id) != SHOAL_OK ||
        (spelled && !slice_equal(slice_make(usual, point_id_print(&id, usual)), text))) {
        return false;
    }
    put_byte(v, VALUE_UUID);
    memcpy(v->bytes + v->len, id.value.uuid, sizeof(id.value.uuid));
    v->len += sizeof(id.value.uuid);
    return true;
}

static void put_whole(struct slice text, struct field_value *out)
{
    out->len = 0;
    out->exact = text.len <= FIELD_TEXT_MAX;
    put_byte(out, VALUE_TEXT);
    put_text(out, slice_make(text.data, out->exact ? text.len : FIELD_TEXT_MAX));
    put_byte(out, '\0');
    put_byte(out, out->exact ? TEXT_END : TEXT_CUT);
    if (!out->exact) {
        bytes_put_be64(out->bytes + out->len, hash64(text.data, text.len));
        out->len += sizeof(uint64_t);
    }
    put_padding(out);
}

void field_value_text(const struct field *f, struct slice text, struct field_value *out)
{
    out->len = 0;
    out->exact = true;
    if (f->type == FIELD_UUID && put_uuid(out, text, f->spelled)) {
        put_padding(out);
        return;
    }
    put_whole(text, out);
}

bool field_value_prefix(struct slice prefix, struct field_value *out)
{
    out->len = 0;
    out->exact = true;
    if (prefix.len > FIELD_TEXT_MAX) {
        return false;
    }
    put_byte(out, VALUE_TEXT);
    put_text(out, prefix);
    return true;
}

void field_value_int(struct integer n, struct field_value *out)
{
    out->len = 0;
    out->exact = true;
    put_byte(out, VALUE_INT);
    put_byte(out, n.negative ? 0 : 1);
    bytes_put_be64(out->bytes + out->len, n.bits);
    out->len += sizeof(uint64_t);
}

void field_value_bool(bool yes, struct field_value *out)
{
    out->len = 0;
    out->exact = true;
    put_byte(out, VALUE_BOOL);
    put_byte(out, yes ? 1 : 0);
}

/* Behind the kind. */
static enum shoal_err read_text(struct slice s, char text[FIELD_TEXT_MAX], struct slice *out)
{
    size_t len = 0;
    size_t i = 0;
    for (; i + 1 < s.len && (s.data[i] != '\0' || s.data[i + 1] == ZERO_MEANT); i++) {
        if (len == FIELD_TEXT_MAX) {
            return SHOAL_ECORRUPT;
        }
        text[len++] = s.data[i];
        i += s.data[i] == '\0';
    }
    *out = slice_make(text, len);
    if (i + 1 >= s.len || (s.data[i + 1] != TEXT_END && s.data[i + 1] != TEXT_CUT)) {
        return SHOAL_ECORRUPT;
    }
    return s.data[i + 1] == TEXT_END ? SHOAL_OK : SHOAL_ETOOBIG;
}

enum shoal_err field_value_read(struct slice bytes, char text[FIELD_TEXT_MAX], struct scalar *out)
{
    const struct slice rest = bytes.len == 0 ? bytes : slice_make(bytes.data + 1, bytes.len - 1);
    struct point_id id = { .kind = POINT_ID_UUID };
    *out = (struct scalar){ .kind = SCALAR_TEXT };
    if (bytes.len == 0) {
        return SHOAL_ECORRUPT;
    }
    switch (bytes.data[0]) {
    case VALUE_BOOL:
        out->kind = SCALAR_BOOL;
        out->bits = rest.len == 1 && rest.data[0] != 0;
        return rest.len == 1 ? SHOAL_OK : SHOAL_ECORRUPT;
    case VALUE_INT:
        if (rest.len != 1 + sizeof(out->bits)) {
            return SHOAL_ECORRUPT;
        }
        out->kind = SCALAR_INTEGER;
        out->negative = rest.data[0] == 0;
        out->bits = bytes_get_be64(rest.data + 1);
        return SHOAL_OK;
    case VALUE_UUID:
        if (rest.len < sizeof(id.value.uuid)) {
            return SHOAL_ECORRUPT;
        }
        memcpy(id.value.uuid, rest.data, sizeof(id.value.uuid));
        _Static_assert(POINT_ID_TEXT_MAX <= FIELD_TEXT_MAX, "a UUID is no long text");
        out->text = slice_make(text, point_id_print(&id, text));
        return SHOAL_OK;
    case VALUE_TEXT: return read_text(rest, text, &out->text);
    default: return SHOAL_ECORRUPT;
    }
}

/* --- codes ------------------------------------------------------------------------------------ */

#define TOP_BIT ((uint64_t)1 << 63)

uint64_t field_code_number(double x)
{
    uint64_t bits;
    x = x == 0 ? 0 : x; /* -0.0 */
    memcpy(&bits, &x, sizeof(bits));
    return (bits & TOP_BIT) != 0 ? ~bits : bits | TOP_BIT;
}

uint64_t field_code_moment(int64_t us)
{
    return (uint64_t)us ^ TOP_BIT;
}

double field_number_of(uint64_t code)
{
    double x;
    code = (code & TOP_BIT) != 0 ? code & ~TOP_BIT : ~code;
    memcpy(&x, &code, sizeof(x));
    return x;
}

int64_t field_moment_of(uint64_t code)
{
    return (int64_t)(code ^ TOP_BIT);
}

bool field_place(struct json_value v, struct geo_point *out)
{
    struct json_value lon;
    struct json_value lat;
    return json_get(v, "lon", &lon) && json_f64(lon, &out->lon) && json_get(v, "lat", &lat) &&
           json_f64(lat, &out->lat);
}

/* --- a payload's keys ------------------------------------------------------------------------- */

struct keys {
    const struct field *field;
    field_key_fn *each;
    void *arg;
    enum shoal_err rc;
    size_t elements; /* seen so far */
    bool full, some, null, typed, odd;
};

static void emit_value(struct keys *k, const struct field_value *v)
{
    k->typed = true;
    if (k->rc == SHOAL_OK) {
        k->rc = k->each(k->arg, POSTING_VALUE, field_value_slice(v), 0);
    }
}

static void emit_code(struct keys *k, uint64_t code)
{
    k->typed = true;
    if (k->rc == SHOAL_OK) {
        k->rc = k->each(k->arg, POSTING_CODE, slice_make(NULL, 0), code);
    }
}

static void emit_trait(struct keys *k, enum posting_trait trait, bool holds)
{
    const char value[POSTING_TRAIT_LEN] = { (char)trait };
    if (holds && k->rc == SHOAL_OK) {
        k->rc = k->each(k->arg, POSTING_TRAIT, slice_make(value, sizeof(value)), 0);
    }
}

static void see_integer(struct keys *k, struct json_value v)
{
    struct field_value value;
    struct integer n;
    double x;
    if (k->field->lookup && integer_from(v, &n)) {
        field_value_int(n, &value);
        emit_value(k, &value);
    }
    if (k->field->range && json_f64(v, &x)) {
        emit_code(k, field_code_number(x));
    }
}

static void see_place(struct keys *k, struct json_value v)
{
    struct geo_point place;
    if (!field_place(v, &place)) {
        return;
    }
    if (geo_point_valid(place)) {
        emit_code(k, geo_code(place));
    } else {
        k->odd = true;
        k->typed = true;
    }
}

static void see_text(struct keys *k, struct json_value v)
{
    struct slice text;
    if (json_string(v, &text)) {
        k->typed = true;
        k->rc = k->rc == SHOAL_OK ? k->each(k->arg, POSTING_TEXT, text, 0) : k->rc;
    }
}

static void see_element(struct keys *k, struct json_value v)
{
    struct field_value value;
    struct slice text;
    double x;
    int64_t us;
    bool yes;
    k->elements++;
    k->some = k->some || json_kind(v) != JSON_NULL;
    switch (k->field->type) {
    case FIELD_KEYWORD:
    case FIELD_UUID:
        if (json_string(v, &text)) {
            field_value_text(k->field, text, &value);
            emit_value(k, &value);
        }
        break;
    case FIELD_INTEGER: see_integer(k, v); break;
    case FIELD_FLOAT:
        if (json_f64(v, &x)) {
            emit_code(k, field_code_number(x));
        }
        break;
    case FIELD_BOOL:
        if (json_bool(v, &yes)) {
            field_value_bool(yes, &value);
            emit_value(k, &value);
        }
        break;
    case FIELD_DATETIME:
        if (json_string(v, &text) && datetime_parse(text, &us)) {
            emit_code(k, field_code_moment(us));
        }
        break;
    case FIELD_GEO: see_place(k, v); break;
    case FIELD_TEXT: see_text(k, v); break;
    }
}

/* As filters see a value: traits of the value, keys of its elements. */
static bool see_value(void *arg, struct json_value v)
{
    struct keys *k = arg;
    struct json_value element;
    const enum json_kind kind = json_kind(v);
    if (kind == JSON_NULL) {
        k->null = true;
    } else if (kind != JSON_ARRAY) {
        k->full = true;
        see_element(k, v);
    } else {
        struct json_iter it = json_iter(v);
        while (json_next(&it, NULL, &element)) {
            k->full = true;
            k->null = k->null || json_kind(element) == JSON_NULL;
            see_element(k, element);
        }
    }
    return k->rc == SHOAL_OK;
}

bool field_lies_in_head(const struct json_path *path, struct json_value payload,
                        struct point_id *head)
{
    struct json_value shared;
    struct json_value own;
    return slice_is(path->steps[0].key, SHARED_MEMBER) &&
           json_get(payload, SHARED_MEMBER, &shared) && shared_is_partial(shared, head) &&
           (path->len == 1 || path->steps[1].kind != JSON_STEP_KEY ||
            !json_get_slice(shared, path->steps[1].key, &own));
}

enum shoal_err field_keys_each(const struct field *f, struct json_value payload, field_key_fn *each,
                               void *arg)
{
    struct keys k = { .field = f, .each = each, .arg = arg };
    (void)json_path_walk(&f->path, payload, see_value, &k);
    emit_trait(&k, POSTING_FULL, k.full);
    emit_trait(&k, POSTING_HOLLOW, k.full && !k.some);
    emit_trait(&k, POSTING_MANY, k.elements > 1);
    emit_trait(&k, POSTING_NULL, k.null);
    emit_trait(&k, POSTING_TYPED, k.typed);
    emit_trait(&k, POSTING_ODD, k.odd);
    struct point_id head;
    if (k.rc == SHOAL_OK && field_lies_in_head(&f->path, payload, &head)) {
        return each(arg, POSTING_HEAD, slice_make(head.value.uuid, sizeof(head.value.uuid)), 0);
    }
    return k.rc;
}
