#include "server/front/grpc/protobuf.h"

#include "base/bytes.h"

#include <assert.h>
#include <string.h>

#define NUMBER_MAX ((1u << 29) - 1)
/* The room that is left for a length, which holds 35 bits. */
#define LENGTH_LEN 5u

enum protobuf_kind protobuf_kind_of(enum proto_type type)
{
    switch (type) {
    case PROTO_FLOAT: return PROTOBUF_I32;
    case PROTO_DOUBLE: return PROTOBUF_I64;
    case PROTO_STRING:
    case PROTO_MESSAGE: return PROTOBUF_LEN;
    default: return PROTOBUF_VARINT;
    }
}

const struct proto_field *protobuf_field(const struct proto_message *message, const char *name)
{
    const struct proto_field *field = message->fields;
    while (strcmp(field->name, name) != 0) {
        field++;
        assert(field < message->fields + message->fields_len);
    }
    return field;
}

/* --- reading ---------------------------------------------------------------------------------- */

static bool take_bytes(struct slice *from, uint64_t len, struct slice *out)
{
    if (len > from->len) {
        return false;
    }
    *out = slice_make(from->data, len);
    *from = slice_make(from->data + len, from->len - len);
    return true;
}

bool protobuf_take_value(struct slice *from, struct protobuf_record *record)
{
    struct slice fixed;
    switch (record->kind) {
    case PROTOBUF_VARINT: return bytes_take_varint(from, &record->bits);
    case PROTOBUF_LEN:
        return bytes_take_varint(from, &record->bits) &&
               take_bytes(from, record->bits, &record->bytes);
    case PROTOBUF_I64:
    case PROTOBUF_I32:
        if (!take_bytes(from, record->kind == PROTOBUF_I64 ? 8 : 4, &fixed)) {
            return false;
        }
        record->bits = fixed.len == 8 ? bytes_get_le64(fixed.data) : bytes_get_le32(fixed.data);
        return true;
    }
    return false; /* Groups belong to proto2. */
}

bool protobuf_take(struct slice *from, struct protobuf_record *out)
{
    uint64_t tag = 0;
    if (!bytes_take_varint(from, &tag) || tag >> 3 == 0 || tag >> 3 > NUMBER_MAX) {
        return false;
    }
    *out = (struct protobuf_record){ .number = (uint32_t)(tag >> 3),
                                     .kind = (enum protobuf_kind)(tag & 7) };
    return protobuf_take_value(from, out);
}

/* --- writing ---------------------------------------------------------------------------------- */

void protobuf_put_value(struct buf *out, enum protobuf_kind kind, uint64_t bits)
{
    char bytes[8];
    if (kind == PROTOBUF_I32 || kind == PROTOBUF_I64) {
        bytes_put_le64(bytes, bits);
        (void)buf_append(out, bytes, kind == PROTOBUF_I32 ? 4 : 8);
        return;
    }
    for (; bits >= 0x80; bits >>= 7) {
        (void)buf_append_char(out, (char)(bits | 0x80));
    }
    (void)buf_append_char(out, (char)bits);
}

void protobuf_put_number(struct buf *out, uint32_t number, enum protobuf_kind kind, uint64_t bits)
{
    protobuf_put_value(out, PROTOBUF_VARINT, (uint64_t)number << 3 | kind);
    protobuf_put_value(out, kind, bits);
}

void protobuf_put_float(struct buf *out, uint32_t number, float v)
{
    uint32_t bits = 0;
    memcpy(&bits, &v, sizeof(bits));
    protobuf_put_number(out, number, PROTOBUF_I32, bits);
}

void protobuf_put_double(struct buf *out, uint32_t number, double v)
{
    uint64_t bits = 0;
    memcpy(&bits, &v, sizeof(bits));
    protobuf_put_number(out, number, PROTOBUF_I64, bits);
}

void protobuf_put_bytes(struct buf *out, uint32_t number, struct slice bytes)
{
    protobuf_put_number(out, number, PROTOBUF_LEN, bytes.len);
    (void)buf_append_slice(out, bytes);
}

size_t protobuf_begin(struct buf *out, uint32_t number)
{
    static const char room[LENGTH_LEN];
    protobuf_put_value(out, PROTOBUF_VARINT, (uint64_t)number << 3 | PROTOBUF_LEN);
    (void)buf_append(out, room, sizeof(room));
    return out->len;
}

/* A short record is moved up to a length of one byte. A long one stays, and its length is padded,
 * so that deep messages are not moved once for each level. */
void protobuf_end(struct buf *out, size_t begun)
{
    if (out->failed != SHOAL_OK) {
        return;
    }
    char *length = out->data + begun - LENGTH_LEN;
    const size_t len = out->len - begun;
    if (len < 0x80) {
        length[0] = (char)len;
        memmove(length + 1, out->data + begun, len);
        out->len -= LENGTH_LEN - 1;
        return;
    }
    for (size_t i = 0; i < LENGTH_LEN; i++) {
        length[i] = (char)((len >> (7 * i) & 0x7f) | (i + 1 < LENGTH_LEN ? 0x80 : 0));
    }
}
