/* Fields: the members of an operation's request or reply that a tool shows.
 *
 * An assistant pays for each token that it reads, so a tool leaves out seeds, timings, hashes and
 * the like. One list of fields narrows both a value and its schema, so the two cannot drift apart.
 * A list that is applied to an array is applied to each of its items.
 *
 * Threads: pure functions. */
#ifndef SHOAL_RAG_SERVICE_TOOLS_TOOL_FIELDS_H
#define SHOAL_RAG_SERVICE_TOOLS_TOOL_FIELDS_H

#include "base/json/json.h"

/* These are the types of arguments that the tool uses itself, and that its operation lacks. */
enum tool_own { TOOL_OWN_NONE, TOOL_OWN_STRING, TOOL_OWN_INTEGER, TOOL_OWN_BOOLEAN };

/* A list of these ends with one that has no name. */
struct tool_field {
    const char *name;                 /* The operation's schema has it, unless it is `own`. */
    const char *description;          /* for the assistant; may be NULL */
    const struct tool_field *members; /* NULL: the whole value is shown */
    bool is_required;                 /* even if the operation's schema does not say so */
    bool takes_zero;                  /* 0 counts as not given, for a model that must give all. */
    uint32_t fallback;                /* stands in for an argument that is not given; 0: nothing */
    const char *preset; /* If set, the argument is not offered, and always has this JSON. */
    enum tool_own own;
    bool stands_alone; /* A result may have it in the place of the later fields. */
};

/* Writes the members of the schema of an object with these fields, into the object that is open.
 * `also` is a text that the operation's schema does not have, or NULL. */
void tool_fields_describe(struct json_writer *w, const struct tool_field *fields,
                          struct json_value schema, const struct tool_field *also);

/* Writes the value with these fields alone. */
void tool_fields_write(struct json_writer *w, const struct tool_field *fields, struct json_value v);

/* JSON Schema counts 5.0 as an integer. Returns whether `v` is such a number, with a fraction or an
 * exponent, and small enough to be exact. */
bool tool_is_whole_float(struct json_value v);

/* Writes arguments as the body of a request, without `also`. A member that is null counts as not
 * given, as does an optional one that is "". 5.0 becomes 5, since the operations take no other form
 * of an integer.
 * With `fills` it adds fallbacks and presets.
 * SHOAL_EINVAL: a member is unknown, an own one has a wrong type, or a required one is missing. */
SHOAL_MUST_CHECK enum shoal_err tool_fields_take(struct json_writer *w,
                                                 const struct tool_field *fields,
                                                 struct json_value arguments,
                                                 const struct tool_field *also, bool fills,
                                                 struct errbuf *why);

#endif
