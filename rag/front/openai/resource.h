/* OpenAI's files, vector stores and stored responses have these in common: pages of lists, the
 * reply to a deletion, and maps of attributes.
 *
 * Threads: the types are constant. */
#ifndef SHOAL_RAG_FRONT_OPENAI_RESOURCE_H
#define SHOAL_RAG_FRONT_OPENAI_RESOURCE_H

#include "base/json/json_record.h"
#include "base/json/json_schema.h"
#include "rag/front/openai/reply.h"

/* This key reads one of the words as its index, into an unsigned member. */
#define WORD_KEY(key, s, member, ...)                                                      \
    JSON_FIELD_AS(key, s, member, *JSON_ENUM(__VA_ARGS__)),                                \
        .take = json_take_word,                                                            \
        .of = &(const struct json_words)JSON_WORDS(((const char *const[]){ __VA_ARGS__ }), \
                                                   "one of " #__VA_ARGS__)
/* This key reads an object of the type into the same struct, and refuses unknown members. */
#define NESTED_KEY(key, of) JSON_BY(key, resource_take_nested), .type = (of)
json_take_fn resource_take_nested;

struct resource_names {
    struct slice *list;
    size_t len;
};

/* Reads from `least` to `most` strings, or a single one, into a struct resource_names. */
json_take_fn resource_take_names;
#define NAMES_KEY(key, s, member, least, most)                                      \
    JSON_FIELD_AS(key, s, member,                                                   \
                  *JSON_ANY_OF(JSON_ARRAY_OF(&json_slice_type), &json_slice_type)), \
        .of = (const unsigned[]){ least, most }, .take = resource_take_names

/* A map is a struct slice of JSON text. An empty one is written as {}. */
extern const struct json_type resource_map_type;
json_take_fn resource_take_map;
#define MAP_KEY(key, s, member) \
    JSON_FIELD_AS(key, s, member, resource_map_type), .take = resource_take_map

struct resource_query {
    uint32_t limit;
    unsigned is_ascending;
    struct slice after, before;
    struct slice purpose; /* of files */
    unsigned status;      /* of a store's files */
};

/* clang-format off */
#define PAGE_KEYS(most)                                                                          \
    { JSON_FIELD_OPT("limit", struct resource_query, limit), .min = 1, .max = (most),              \
      .description = "The length of a page." },                                                  \
    { WORD_KEY("order", struct resource_query, is_ascending, "desc", "asc"),                     \
      .description = "By default the newest comes first." },                                     \
    { JSON_FIELD_OPT("after", struct resource_query, after),                                     \
      .description = "The page begins after this id." },                                        \
    { JSON_FIELD_OPT("before", struct resource_query, before),                                   \
      .description = "The page ends before this id." }
/* clang-format on */

struct resource_page {
    void *items; /* Each begins with its id, a struct slice. */
    size_t len;
    struct slice first_id, last_id;
    bool has_more;
};

extern const struct json_type resource_page_type; /* all members but "data" */
#define PAGE_OF(item)                                                               \
    .size = sizeof(struct resource_page),                                           \
    JSON_MEMBERS({ JSON_FIELD_BY(NULL, resource_page_type) },                       \
                 { JSON_FIELD_LIST("data", struct resource_page, items, len, item), \
                   .description = "The objects of this page." })

/* Sorts the items of `size` bytes, and narrows them to the page that is asked for. The object that
 * a cursor names may have been deleted. SHOAL_EINVAL: a cursor is no id. */
SHOAL_MUST_CHECK enum shoal_err resource_page_cut(const struct resource_query *q, size_t size,
                                                  struct resource_page *page, struct errbuf *why);

extern const struct json_type resource_only_page_type; /* the members of a list without pages */
extern const struct json_type resource_text_type; /* a struct slice, as a list of one text part */

struct resource_deleted {
    struct slice id;
    const char *object;
};

extern const struct json_type resource_deleted_type;

#endif
