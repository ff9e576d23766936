/* Protobuf: the records of the wire format of Protocol Buffers, without a schema.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_FRONT_GRPC_PROTOBUF_H
#define SHOAL_SERVER_FRONT_GRPC_PROTOBUF_H

#include "base/buf.h"
#include "server/front/grpc/schema.h"

enum protobuf_kind { PROTOBUF_VARINT = 0, PROTOBUF_I64 = 1, PROTOBUF_LEN = 2, PROTOBUF_I32 = 5 };

struct protobuf_record {
    uint32_t number;
    enum protobuf_kind kind;
    uint64_t bits;      /* of a number */
    struct slice bytes; /* of PROTOBUF_LEN; a part of what was read */
};

enum protobuf_kind protobuf_kind_of(enum proto_type type);
/* Returns the field of that name, which the message must have. */
const struct proto_field *protobuf_field(const struct proto_message *message, const char *name);

/* These take one record, or one value of record->kind, off the front. They return false if the
 * bytes are cut short or damaged. */
bool protobuf_take(struct slice *from, struct protobuf_record *out);
bool protobuf_take_value(struct slice *from, struct protobuf_record *record);

/* These append. A failure is kept in out->failed. */
void protobuf_put_value(struct buf *out, enum protobuf_kind kind, uint64_t bits);
void protobuf_put_number(struct buf *out, uint32_t number, enum protobuf_kind kind, uint64_t bits);
void protobuf_put_float(struct buf *out, uint32_t number, float v);
void protobuf_put_double(struct buf *out, uint32_t number, double v);
void protobuf_put_bytes(struct buf *out, uint32_t number, struct slice bytes);
/* Begins a record whose length is not known yet. protobuf_end takes what this returns. */
size_t protobuf_begin(struct buf *out, uint32_t number);
void protobuf_end(struct buf *out, size_t begun);

#endif
