#include "base/point/scalar.h"

#include "base/hash.h"

#include <string.h>

bool scalar_from_json(struct json_value v, struct scalar *out)
{
    struct scalar s = { .kind = SCALAR_INTEGER };
    int64_t i;
    bool yes;
    if (json_string(v, &s.text)) {
        s.kind = SCALAR_TEXT;
    } else if (json_bool(v, &yes)) {
        s.kind = SCALAR_BOOL;
        s.bits = yes;
    } else if (json_i64(v, &i)) {
        s.negative = i < 0;
        s.bits = (uint64_t)i;
    } else if (!json_u64(v, &s.bits)) {
        return false;
    }
    *out = s;
    return true;
}

int scalar_compare(const struct scalar *a, const struct scalar *b)
{
    if (a->kind != b->kind) {
        return a->kind < b->kind ? -1 : 1;
    }
    if (a->kind == SCALAR_TEXT) {
        return slice_compare(a->text, b->text);
    }
    if (a->negative != b->negative) {
        return a->negative ? -1 : 1;
    }
    return (a->bits > b->bits) - (a->bits < b->bits);
}

uint64_t scalar_hash(const struct scalar *v)
{
    const uint64_t head[] = { (uint64_t)v->kind, (uint64_t)v->negative, v->bits };
    const uint64_t seed = hash64(head, sizeof(head));
    return v->kind == SCALAR_TEXT ? hash64_seeded(v->text.data, v->text.len, seed) : seed;
}

void scalar_put(struct json_writer *w, const struct scalar *v)
{
    switch (v->kind) {
    case SCALAR_BOOL: json_put_bool(w, v->bits != 0); break;
    case SCALAR_TEXT: json_put_string(w, v->text); break;
    case SCALAR_INTEGER:
        if (v->negative) {
            json_put_i64(w, (int64_t)v->bits);
        } else {
            json_put_u64(w, v->bits);
        }
        break;
    }
}
