/* JSON members: lenient readers of one member of an object. They suit messages of other versions
 * and files of other programs, in which a member may be missing. A client's request is read through
 * json_read.h, which says what is wrong with it.
 *
 * Threads: pure functions. */
#ifndef SHOAL_BASE_JSON_JSON_MEMBERS_H
#define SHOAL_BASE_JSON_JSON_MEMBERS_H

#include "base/json/json.h"

/* These return false, and leave *out untouched, if the member is missing or does not fit. */
bool json_get_u32(struct json_value v, const char *key, uint32_t *out);
bool json_get_f64(struct json_value v, const char *key, double *out);
/* Copies and terminates a string. An empty one does not fit, nor does one with a NUL byte. */
bool json_copy_string(struct json_value v, const char *key, char *out, size_t size);

/* These return the fallback if the member is missing or does not fit. */
uint32_t json_u32_or(struct json_value v, const char *key, uint32_t fallback);
uint64_t json_u64_or(struct json_value v, const char *key, uint64_t fallback);
double json_f64_or(struct json_value v, const char *key, double fallback);
struct slice json_string_or(struct json_value v, const char *key, const char *fallback);

/* Returns whether the member is this string. */
bool json_has_string(struct json_value v, const char *key, const char *text);

bool json_parses_as_object(struct slice text);
/* Writes the lines of a text as an array of strings. */
void json_put_lines(struct json_writer *w, struct slice lines);

#endif
