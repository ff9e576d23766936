#include "base/json/json_members.h"

#include "base/scan.h"

#include <string.h>

bool json_get_u32(struct json_value v, const char *key, uint32_t *out)
{
    uint64_t wide = 0;
    if (!json_get_u64(v, key, &wide) || wide > UINT32_MAX) {
        return false;
    }
    *out = (uint32_t)wide;
    return true;
}

bool json_get_f64(struct json_value v, const char *key, double *out)
{
    struct json_value member;
    return json_get(v, key, &member) && json_f64(member, out);
}

bool json_copy_string(struct json_value v, const char *key, char *out, size_t size)
{
    struct slice text;
    if (!json_get_string(v, key, &text) || text.len == 0 || text.len >= size ||
        memchr(text.data, '\0', text.len) != NULL) {
        return false;
    }
    memcpy(out, text.data, text.len);
    out[text.len] = '\0';
    return true;
}

uint32_t json_u32_or(struct json_value v, const char *key, uint32_t fallback)
{
    uint32_t n = 0;
    return json_get_u32(v, key, &n) ? n : fallback;
}

uint64_t json_u64_or(struct json_value v, const char *key, uint64_t fallback)
{
    uint64_t n = 0;
    return json_get_u64(v, key, &n) ? n : fallback;
}

double json_f64_or(struct json_value v, const char *key, double fallback)
{
    double n = 0;
    return json_get_f64(v, key, &n) ? n : fallback;
}

struct slice json_string_or(struct json_value v, const char *key, const char *fallback)
{
    struct slice text;
    return json_get_string(v, key, &text) ? text : slice_from_str(fallback);
}

bool json_has_string(struct json_value v, const char *key, const char *text)
{
    struct slice found;
    return json_get_string(v, key, &found) && slice_is(found, text);
}

bool json_parses_as_object(struct slice text)
{
    struct json_doc *doc = NULL;
    const bool is_object = json_parse(text, &doc, NULL) == SHOAL_OK &&
                           json_kind(json_root(doc)) == JSON_OBJECT;
    json_free(doc);
    return is_object;
}

void json_put_lines(struct json_writer *w, struct slice lines)
{
    json_begin_array(w);
    for (struct text_lines l = lines_of(lines); lines_next(&l);) {
        json_put_string(w, l.line);
    }
    json_end_array(w);
}
