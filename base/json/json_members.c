#include "base/json/json_members.h"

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
