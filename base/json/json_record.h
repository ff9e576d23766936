/* JSON records: structs that show again what they were read from.
 *
 *     struct graph {
 *         struct json_record given;
 *         uint64_t links;
 *     };
 *     static const struct json_key keys[] = {
 *         { JSON_KEEP_U64("m", struct graph, links, 0, UINT64_MAX) },
 *     };
 *
 * The first member of such a struct lists the other members that were given, in their order, with
 * nulls and with members that the table lacks. Several tables may have the members of one struct
 * under names of their own. So a record can be read in the form of one API, kept in another form,
 * changed member by member, and shown to the client as it was given.
 *
 * Everything that a record points to lives in the arena it was read into.
 *
 * Threads: a record belongs to one thread at a time while it is changed. */
#ifndef SHOAL_BASE_JSON_JSON_RECORD_H
#define SHOAL_BASE_JSON_JSON_RECORD_H

#include "base/json/json_read.h"

/* A member that was given. */
struct json_member {
    size_t at; /* its offset in the struct; 0: the table lacks it, and `name` and `json` have it */
    bool null; /* it was given as null, so the struct has no value for it */
    struct slice name; /* with JSON_OTHER before it */
    struct slice json;
};
#define JSON_OTHER '?'

struct json_record {
    struct json_member *members;
    size_t len;
};

struct json_table {
    const struct json_key *keys;
    size_t keys_len;
    size_t size; /* of the struct */
    bool closed; /* members that it lacks are refused (json_read_closed) */
    bool marked; /* members that other tables lack begin with JSON_OTHER; all else is passed over */
};
#define JSON_TABLE(s, list) \
    .keys = (list), .keys_len = sizeof(list) / sizeof((list)[0]), .size = sizeof(s)

/* Reads an object by the table, like json_read, and notes what was given. SHOAL_ENOMEM, and what
 * json_read returns. */
SHOAL_MUST_CHECK enum shoal_err json_read_record(struct json_reader *r, struct json_value v,
                                                 const struct json_table *t, void *record);
/* Prints the members that were given. */
void json_put_record(struct json_writer *w, const struct json_table *t, const void *record);
/* Prints one of them, without its key. */
void json_put_member(struct json_writer *w, const struct json_table *t, const void *record,
                     const struct json_member *m);
/* The key that it has in the table's form. */
struct slice json_member_name(const struct json_table *t, const struct json_member *m);

/* The table's entry for the member at this offset. */
const struct json_key *json_key_at(const struct json_table *t, size_t at);
/* Whether the member at this offset was given, and not as null. */
bool json_record_has(const void *record, size_t at);
/* Whether it was given, even as null. */
bool json_record_lists(const void *record, size_t at);
/* The member of this name in the table's form; NULL: it was not given, or as null. */
const struct json_member *json_record_find(const struct json_table *t, const void *record,
                                           const char *name);
/* Notes that the member at this offset has a value now. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err json_record_add(void *record, size_t at, struct arena *arena);
/* From now on it was not given, and is zero. */
void json_record_drop(const struct json_table *t, void *record, size_t at);
/* Gives `record` the value that `from` has at this offset. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err json_record_copy(const struct json_table *t, void *record,
                                                 const void *from, size_t at, struct arena *arena);
/* Gives `record` the members that `changes` has: those that it has too in their places, others at
 * the end. A null removes a member, or changes nothing. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err json_record_change(const struct json_table *t, void *record,
                                                   const void *changes, bool nulls_remove,
                                                   struct arena *arena);

/* --- members ---------------------------------------------------------------------------------- */

#define JSON_KEEP(type, key, s, member, taker, putter)                                  \
    .name = (key), .take = (taker), .put = (putter), .at = JSON_PLACE(type, s, member), \
    .size = sizeof(((s *)0)->member)
#define JSON_KEEP_BOOL(key, s, member) \
    JSON_KEEP(bool, key, s, member, json_take_bool, json_put_kept_bool)
#define JSON_KEEP_U64(key, s, member, least, most)                                         \
    JSON_KEEP(uint64_t, key, s, member, json_take_u64, json_put_kept_u64), .min = (least), \
                                                                           .max = (most)
/* Any whole number from 0 on. */
#define JSON_KEEP_COUNT(key, s, member) JSON_KEEP_U64(key, s, member, 0, UINT64_MAX)
/* Any number. */
struct json_number {
    double value;
    enum json_kind kind; /* JSON_F64, or JSON_U64 or JSON_I64: it was given without a fraction */
    uint64_t whole;      /* and with more digits than a double has, perhaps */
};
#define JSON_KEEP_NUMBER(key, s, member) \
    JSON_KEEP(struct json_number, key, s, member, json_take_number, json_put_kept_number)
/* One of a few words: the index in their list. */
struct json_words {
    const char *wanted; /* for the refusal: "must be <wanted>" */
    const char *const *list;
    size_t len;
};
#define JSON_WORDS(words, text)                                                      \
    {                                                                                \
        .wanted = (text), .list = (words), .len = sizeof(words) / sizeof((words)[0]) \
    }
#define JSON_KEEP_WORD(key, s, member, words) \
    JSON_KEEP(unsigned, key, s, member, json_take_word, json_put_kept_word), .of = &(words)
/* A string, as a struct slice. */
#define JSON_KEEP_TEXT(key, s, member) \
    JSON_KEEP(struct slice, key, s, member, json_take_kept_text, json_put_kept_text)
/* A pointer to another record. */
#define JSON_KEEP_RECORD(type, key, s, member, table) \
    JSON_KEEP(type *, key, s, member, json_take_record, json_put_kept_record), .of = &(table)
/* A pointer to a record of an object with whatever members. */
#define JSON_KEEP_OBJECT(key, s, member)                                                         \
    JSON_KEEP(struct json_record *, key, s, member, json_take_any_object, json_put_kept_record), \
        .of = &json_any_object
extern const struct json_table json_any_object;

json_take_fn json_take_number;
json_take_fn json_take_word;
json_take_fn json_take_kept_text;
json_take_fn json_take_record;
json_take_fn json_take_any_object;

json_put_fn json_put_kept_bool;
json_put_fn json_put_kept_u64;
json_put_fn json_put_kept_number;
json_put_fn json_put_kept_word;
json_put_fn json_put_kept_text;
json_put_fn json_put_kept_record;

#endif
