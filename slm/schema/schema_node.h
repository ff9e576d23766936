/* Schema node: a part of a narrowed schema, and what the files of slm/schema/ share. A node that is
 * NULL has no values. Nodes may form cycles. */
#ifndef SHOAL_SLM_SCHEMA_SCHEMA_NODE_H
#define SHOAL_SLM_SCHEMA_SCHEMA_NODE_H

#include "base/arena.h"
#include "slm/schema/schema.h"

#define SCHEMA_PARTS_MAX 32
#define SCHEMA_NESTING_MAX 100 /* of nodes, through references too */
#define SCHEMA_BLOCK \
    64 /* The rule "leaf-block" is so many characters, for counting long strings. */
#define SCHEMA_NO_MAX UINT32_MAX

/* Types are bits. A schema's "number" is the two in the middle. */
#define TYPE_NULL 1U
#define TYPE_BOOLEAN 2U
#define TYPE_STRING 4U
#define TYPE_INTEGER 8U
#define TYPE_FRACTION 16U
#define TYPE_ARRAY 32U
#define TYPE_OBJECT 64U
#define TYPE_NUMBER (TYPE_INTEGER | TYPE_FRACTION)
#define TYPE_ALL 127U

enum schema_kind {
    SCHEMA_PENDING, /* It is being made, and a part of it refers to it. */
    SCHEMA_ANY,
    SCHEMA_VALUES, /* one of its members' values */
    SCHEMA_SCALAR, /* a string or a number */
    SCHEMA_ARRAY,  /* of its one member */
    SCHEMA_TUPLE,
    SCHEMA_OBJECT, /* with its members and no others */
    SCHEMA_MAP,    /* an object with any keys, and values of its one member */
    SCHEMA_UNION,
};

struct schema_member {
    struct schema_node *node;
    struct json_value value;
    struct slice name;
    bool is_required;
};

struct schema_node {
    enum schema_kind kind;
    uint32_t id;
    unsigned types;
    struct schema_member *members;
    size_t len;
    uint32_t min_items;
    uint32_t max_items;
    uint32_t leaf;     /* the number of a scalar's rules; 0: it has no limits */
    uint32_t width;    /* see ambiguity.c */
    bool is_recursive; /* It was referred to while it was pending. */
    bool is_listed;    /* in the list of those that the root reaches */
    struct schema_node *next;
};

/* Schemas that a value must all fit. What they refer to, and their "allOf", is among them. */
struct schema_parts {
    struct json_value list[SCHEMA_PARTS_MAX];
    uint8_t chosen[SCHEMA_PARTS_MAX]; /* bit 0: a branch of its "anyOf" is among them; 1: "oneOf" */
    size_t len;
    bool is_false;
};

struct schema_compiler {
    struct arena arena;
    struct json_doc *constants; /* [null, true, false] */
    struct buf rules;           /* of all leaves */
    size_t rules_len;           /* Rules behind so many bytes are of a leaf that has failed. */
    struct schema_leaf *leaves;
    uint32_t leaves_len;
    uint32_t nodes_len;
    int64_t work_left; /* in units of a few nanoseconds */

    /* the schema at hand */
    struct json_value root;
    bool is_strict;
    bool ignores_const;  /* It is of draft 4 or before. */
    bool ignores_beside; /* It is of draft 7 or before, where "$ref" stands alone. */
    struct schema_memo *memos;
    unsigned nesting;
    struct slice property; /* the innermost, for messages */
    enum shoal_err rc;     /* The first failure stays, and nothing is done after it. */
    struct errbuf why;
};

/* schema.c. These return false, or NULL, once anything has failed. */
bool schema__spend(struct schema_compiler *c, size_t work);
void *schema__array(struct schema_compiler *c, size_t len, size_t bytes);
struct schema_node *schema__node(struct schema_compiler *c, enum schema_kind kind, unsigned types,
                                 size_t members_max);
void schema__fail(struct schema_compiler *c, const char *keyword, const char *problem);
/* Fails, unless the schema is not strict. The problem may be NULL. */
void schema__cannot_keep(struct schema_compiler *c, const char *keyword, const char *problem);

/* narrow.c */
struct schema_node *schema__make(struct schema_compiler *c, unsigned types);
/* Finds what the schema's "$ref" names. Returns false if it has none. */
bool schema__follow(struct schema_compiler *c, struct json_value schema, struct json_value *out);
/* Returns the types that its "type" allows. */
unsigned schema__types(struct schema_compiler *c, struct json_value schema);
/* Returns a keyword's value, which is a count. */
uint32_t schema__count(struct schema_compiler *c, struct json_value schema, const char *keyword,
                       uint32_t fallback);

/* scalar.c */
enum schema_verdict { VALUE_FITS, VALUE_MAY_FIT, VALUE_VIOLATES };
unsigned schema__type_of(struct json_value value);
/* Judges by the keywords of the schema for scalars, but "format", and by its "type", "const" and
 * "enum". The last is skipped for a value that `is_listed` there. */
enum schema_verdict schema__judge(struct schema_compiler *c, struct json_value value,
                                  struct json_value schema, bool is_listed);
/* Returns VALUE_FITS for equal values. */
enum schema_verdict schema__compare(struct json_value a, struct json_value b);
struct schema_node *schema__string(struct schema_compiler *c, const struct schema_parts *parts);
struct schema_node *schema__number(struct schema_compiler *c, const struct schema_parts *parts,
                                   unsigned types);

/* exclude.c: returns a node like this one, but without the values that fit the schema. */
struct schema_node *schema__without(struct schema_compiler *c, struct schema_node *node,
                                    struct json_value schema, const char *keyword);

/* ambiguity.c: takes the list of all nodes that the root reaches, and may fail. */
void schema__check_ambiguity(struct schema_compiler *c, struct schema_node *list);

#endif
