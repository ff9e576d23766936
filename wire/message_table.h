/* Message tables: a table has a row for each member of a struct that is sent. Writing, reading,
 * limits and printing follow from the row, so a new member needs one new row.
 *
 *     #define OF struct shard_request
 *     static const struct message_row terms_rows[] = {
 *         FIELD(shard, UINT64_MAX),              the member's type says how it is sent
 *         FIELD(terms.len, WIRE_TERMS_MAX),      the limit is checked by writer and reader
 *         RAW(terms.terms, terms.len),           an array of numbers, sent as it lies in memory
 *     };
 *
 * The head of a message is one MessagePack array with a value for each row, in the order of the
 * rows. Large data (numbers, vectors, bytes) follows in the raw part. The RAW rows come last in a
 * table and have no value in the head. Reading copies neither texts nor numbers: they point into
 * the frame. Lists of ids, texts and structs are allocated in the caller's arena.
 *
 * Compatible change: never remove or move a row, or change its kind. Add a new row behind the last
 * one that has a value in the head. Older readers skip it. If an older writer left it out, it reads
 * as zero. Only the first `needed` rows are required.
 *
 * Used inside wire/ only. */
#ifndef SHOAL_WIRE_MESSAGE_TABLE_H
#define SHOAL_WIRE_MESSAGE_TABLE_H

#include "base/point/point_id.h"
#include "wire/message.h"

enum row_kind {
    ROW_FLAG,
    ROW_NUMBER,
    ROW_FLOAT,
    ROW_TEXT, /* struct slice */
    ROW_ID,
    ROW_ID_OR_NIL,  /* a pointer, which may be NULL */
    ROW_BYTES,      /* an array of them */
    ROW_CHARS,      /* an array with a terminated text; a longer one is cut */
    ROW_IS_SET,     /* whether a pointer is NULL; what it points to comes later, if it is not */
    ROW_LIST,       /* a pointer to entries */
    ROW_ROOM,       /* entries in the struct itself */
    ROW_VECTORS,    /* struct vectors: in the head a bit for each space that has one */
    ROW_VECTORS_AT, /* a pointer, which is NULL where there is none */
    /* Of the raw part */
    ROW_RAW_NUMBERS, /* a pointer to them */
    ROW_RAW_BYTES    /* struct slice, whose length was read; padded with zeros to a multiple of 4 */
};

/* For lists and for numbers in the raw part. */
enum row_rule {
    RULE_ALSO = 1,    /* has the length of an earlier list */
    RULE_OR_NONE = 2, /* may be left out: the pointer is NULL */
    RULE_IF_SET = 4   /* sent only if the pointer's ROW_IS_SET is true */
};

struct message_table;

struct message_row {
    const char *name;
    enum row_kind kind;
    unsigned rules;
    uint32_t at, size; /* of the member; for an array in the raw part the size of a number */
    uint32_t len_at, len_size;        /* of the member with the length; len_size 0: see `count` */
    uint64_t max;                     /* limit of a number, or of the bytes or entries */
    const struct message_table *of;   /* how each entry of a list is sent */
    size_t (*count)(const void *msg); /* computes the length; SIZE_MAX: the message is invalid */
};

struct message_table {
    const struct message_row *rows;
    uint32_t len;
    uint32_t needed;
    uint32_t size;      /* of the struct */
    uint32_t spaces_at; /* of the struct vector_spaces in a message with vectors; else 0 */
    bool is_bare;       /* for list entries: sent as a single value, not as an array */
    bool has_vectors;   /* for list entries: they have data in the raw part */
    bool (*fits)(const void *entry); /* checks what rows cannot express; may be NULL */
};

/* --- rows of a table; OF is the struct that they describe ------------------------------------- */

/* clang-format off */
#define MEMBER_KIND(member)                                                                  \
    _Generic(((OF *)0)->member,                                                              \
        bool: ROW_FLAG, uint32_t: ROW_NUMBER, uint64_t: ROW_NUMBER, float: ROW_FLOAT,        \
        struct slice: ROW_TEXT, struct point_id: ROW_ID)
#define MEMBER(member) .name = #member, .at = offsetof(OF, member)
#define MEMBER_SIZE(member) .size = sizeof(((OF *)0)->member)
#define MEMBER_LEN(member) .len_at = offsetof(OF, member), .len_size = sizeof(((OF *)0)->member)

/* A number, flag, text or id: the member's type says which. */
#define FIELD(member, max_) \
    { MEMBER(member), MEMBER_SIZE(member), .kind = MEMBER_KIND(member), .max = (max_) }
/* Of a kind that no type tells. */
#define FIELD_AS(kind_, member) \
    { MEMBER(member), MEMBER_SIZE(member), .kind = (kind_), .max = UINT64_MAX }
#define LIST_BY(rules_, member, len_, max_, of_) \
    { MEMBER(member), MEMBER_LEN(len_), .kind = ROW_LIST, .max = (max_), .of = &(of_), \
      .rules = (rules_) }
#define LIST(member, len_, max_, of_) LIST_BY(0, member, len_, max_, of_)
#define ROOM(member, len_, max_, of_) \
    { MEMBER(member), MEMBER_LEN(len_), .kind = ROW_ROOM, .max = (max_), .of = &(of_) }
#define RAW_NUMBERS(member) \
    MEMBER(member), .size = sizeof(*((OF *)0)->member), .kind = ROW_RAW_NUMBERS
#define RAW(member, len_) { RAW_NUMBERS(member), MEMBER_LEN(len_) }
#define RAW_IF_SET(member, len_) { RAW_NUMBERS(member), MEMBER_LEN(len_), .rules = RULE_IF_SET }
#define RAW_COUNTED(member, count_) { RAW_NUMBERS(member), .count = (count_) }

#define TABLE(rows_, needed_) \
    .rows = (rows_), .len = sizeof(rows_) / sizeof((rows_)[0]), .needed = (needed_), \
    .size = sizeof(OF)
/* clang-format on */

/* --- messages --------------------------------------------------------------------------------- */

/* Append a whole frame; on failure `out` is as it was. SHOAL_ETOOBIG: over a limit, which the
 * reader would refuse; SHOAL_EINVAL, SHOAL_ENOMEM. */
enum shoal_err message__write_request(struct buf *out, enum wire_kind kind,
                                      const struct wire_meta *meta, const struct message_table *of,
                                      const void *msg);
enum shoal_err message__write_reply(struct buf *out, uint16_t kind, uint64_t trace_id,
                                    const struct message_table *of, const void *msg);
/* Fill the struct; on failure it is zeroed. SHOAL_EPROTO, SHOAL_ETOOBIG, SHOAL_ENOMEM.
 * A request is of one of two kinds (the same twice where there is one). */
enum shoal_err message__read_request(const struct frame *f, struct arena *arena,
                                     enum wire_kind kind, enum wire_kind or_kind,
                                     const struct message_table *of, void *msg, struct errbuf *why);
/* A whole message; of one that tells of a failure its status and reason. */
enum shoal_err message__read_reply(struct slice message, struct arena *arena,
                                   const struct message_table *of, void *msg, struct errbuf *why);

/* For traces: "shard=3 scroll.limit=10 scroll.filter=14", what is not zero. Of texts and lists it
 * tells how long they are, since they are users' data. Cut to `size`. */
void message__print(const struct message_table *of, const void *msg, char *out, size_t size);

#endif
