#include "shard/log/raft_heartbeat.h"

/* A message is a protocol buffer, with these fields among others (deps/raft/messages). */
enum { FIELD_TYPE = 1, FIELD_TO = 2, FIELD_COMMIT = 8 };
enum { WIRE_TYPE_NUMBER = 0, WIRE_TYPE_BYTES = 2 };
#define TYPE_HEARTBEAT 8u

static bool read_number(struct slice message, size_t *at, uint64_t *out)
{
    *out = 0;
    for (unsigned shift = 0; shift < 64 && *at < message.len; shift += 7) {
        const unsigned char byte = (unsigned char)message.data[(*at)++];
        *out |= (uint64_t)(byte & 0x7f) << shift;
        if (byte < 0x80) {
            return true;
        }
    }
    return false;
}

bool raft_heartbeat_read(struct slice message, uint64_t to, uint64_t *commit)
{
    uint64_t fields[FIELD_COMMIT + 1] = { 0 };
    size_t at = 0;
    while (at < message.len) {
        uint64_t key = 0;
        uint64_t number = 0;
        if (!read_number(message, &at, &key) || !read_number(message, &at, &number)) {
            return false;
        }
        if (key % 8 == WIRE_TYPE_BYTES && number <= message.len - at) {
            at += (size_t)number;
        } else if (key % 8 != WIRE_TYPE_NUMBER) {
            return false;
        } else if (key / 8 <= FIELD_COMMIT) {
            fields[key / 8] = number;
        }
    }
    *commit = fields[FIELD_COMMIT];
    return fields[FIELD_TYPE] == TYPE_HEARTBEAT && fields[FIELD_TO] == to;
}
