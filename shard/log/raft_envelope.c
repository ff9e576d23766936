#include "shard/log/raft_envelope.h"

#include "base/bytes.h"

enum {
    FIELD_TYPE = 1,
    FIELD_TO = 2,
    FIELD_FROM = 3,
    FIELD_TERM = 4,
    FIELD_LOG_TERM = 5,
    FIELD_INDEX = 6,
    FIELD_ENTRY = 7,
    FIELD_COMMIT = 8,
    FIELD_HISTORY = 1000
};
enum { ENTRY_TERM = 2, ENTRY_INDEX = 3 };
enum { WIRE_TYPE_NUMBER = 0, WIRE_TYPE_BYTES = 2 };

_Static_assert(LOG_HISTORY_BYTES_MAX < 1U << 14, "its length takes two bytes");

struct raft_field {
    uint64_t tag;
    uint64_t number;
    struct slice bytes;
};

/* The fields that matter here, of a message or an entry. */
struct raft_fields {
    uint64_t numbers[FIELD_COMMIT + 1]; /* by tag */
    struct slice history;
};

static bool take_field(struct slice *rest, struct raft_field *out)
{
    uint64_t key = 0;
    uint64_t number = 0;
    if (!bytes_take_varint(rest, &key) || !bytes_take_varint(rest, &number)) {
        return false;
    }
    if (key % 8 == WIRE_TYPE_BYTES && number <= rest->len) {
        *out = (struct raft_field){ .tag = key / 8, .bytes = slice_make(rest->data, number) };
        *rest = slice_make(rest->data + number, rest->len - number);
        return true;
    }
    *out = (struct raft_field){ .tag = key / 8, .number = number };
    return key % 8 == WIRE_TYPE_NUMBER;
}

static bool read_fields(struct slice bytes, struct raft_fields *out)
{
    struct raft_field f;
    *out = (struct raft_fields){ .history = { 0 } };
    while (bytes.len > 0) {
        if (!take_field(&bytes, &f)) {
            return false;
        }
        if (f.tag <= FIELD_COMMIT) {
            out->numbers[f.tag] = f.number;
        } else if (f.tag == FIELD_HISTORY) {
            out->history = f.bytes;
        }
    }
    return true;
}

bool raft_envelope_read(struct slice message, struct raft_envelope *out)
{
    struct raft_fields m;
    const bool is_read = read_fields(message, &m);
    *out = (struct raft_envelope){ .type = m.numbers[FIELD_TYPE],
                                   .to = m.numbers[FIELD_TO],
                                   .from = m.numbers[FIELD_FROM],
                                   .term = m.numbers[FIELD_TERM],
                                   .commit = m.numbers[FIELD_COMMIT],
                                   .history = m.history };
    return is_read;
}

bool raft_append_contradicts(struct slice message, const struct log_history *h)
{
    struct raft_fields m;
    struct raft_field f;
    if (!read_fields(message, &m) || m.numbers[FIELD_INDEX] > h->index) {
        return false;
    }
    bool found = log_history_refutes(h, m.numbers[FIELD_INDEX], m.numbers[FIELD_LOG_TERM]);
    while (!found && take_field(&message, &f)) {
        struct raft_fields e;
        found = f.tag == FIELD_ENTRY && read_fields(f.bytes, &e) &&
                log_history_refutes(h, e.numbers[ENTRY_INDEX], e.numbers[ENTRY_TERM]);
    }
    return found;
}

/* A number below 2^14 may take two bytes, also where one would do. */
static void put_number(char out[2], size_t number)
{
    out[0] = (char)(0x80U | (number & 0x7fU));
    out[1] = (char)(number >> 7U);
}

size_t raft_history_field(const struct log_history *h, char out[RAFT_HISTORY_FIELD_MAX])
{
    const size_t len = log_history_encode(h, out + 4);
    put_number(out, (FIELD_HISTORY * 8) + WIRE_TYPE_BYTES);
    put_number(out + 2, len);
    return 4 + len;
}
