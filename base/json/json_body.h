/* JSON bodies: short forms for a client that writes a request and reads the reply. */
#ifndef SHOAL_BASE_JSON_JSON_BODY_H
#define SHOAL_BASE_JSON_JSON_BODY_H

#include "base/json/json_members.h"

/* Initialises `body` and begins its object. */
static inline void json_begin_body(struct json_writer *w, struct buf *body, size_t bytes_max)
{
    buf_init(body, bytes_max);
    json_writer_init(w, body);
    json_begin_object(w);
}

static inline void json_open_object(struct json_writer *w, const char *key)
{
    json_key(w, key);
    json_begin_object(w);
}

static inline void json_open_array(struct json_writer *w, const char *key)
{
    json_key(w, key);
    json_begin_array(w);
}

/* Writes a condition of a filter: {"key": <key>, "match": {<how>: <value>}}. */
static inline void json_put_match(struct json_writer *w, const char *key, const char *how,
                                  const char *value)
{
    json_begin_object(w);
    json_member_str(w, "key", key);
    json_open_object(w, "match");
    json_member_str(w, how, value);
    json_end_object(w);
    json_end_object(w);
}

#endif
