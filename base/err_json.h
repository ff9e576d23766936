/* An error's details as JSON: the members that stand beside its code and its text, in the replies
 * of the HTTP API and between processes.
 *
 *     { "cause": "model_downloading", "retry_after_s": 3 }
 *
 * Each is left out if it is not set. A reader skips the members and causes that it does not know.
 *
 * Threads: pure functions. */
#ifndef SHOAL_BASE_ERR_JSON_H
#define SHOAL_BASE_ERR_JSON_H

#include "base/err_cause.h"
#include "base/json/json_literal.h"

/* An enum err_cause, as its word. */
extern const struct json_type err_cause_type;
/* Two views of a struct err_detail: what clients get, and all of it for other processes. */
extern const struct json_type err_public_type;
extern const struct json_type err_detail_type;

/* The members of these two views, for an object literal. They borrow `detail`. */
struct json_kv err_public_members(const struct err_detail *detail);
struct json_kv err_detail_members(const struct err_detail *detail);

/* Reads the members of an error's object. If they are malformed, the error has no details. */
struct err_detail err_detail_of(struct json_value object);

#endif
