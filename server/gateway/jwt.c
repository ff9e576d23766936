#include "server/gateway/jwt.h"

#include "base/base64.h"
#include "base/digest.h"
#include "base/json_read.h"
#include "base/secret.h"

#include <string.h>

struct jwt_parts {
    struct slice header, claims, signature;
    struct slice is_signed; /* the first two with the dot between them */
};

static bool split(struct slice token, struct jwt_parts *out)
{
    const char *end = token.data + token.len;
    const char *first = token.len == 0 ? NULL : memchr(token.data, '.', token.len);
    const char *second = first == NULL ? NULL : memchr(first + 1, '.', (size_t)(end - first) - 1);
    if (second == NULL || memchr(second + 1, '.', (size_t)(end - second) - 1) != NULL) {
        return false;
    }
    *out = (struct jwt_parts){
        .header = slice_make(token.data, (size_t)(first - token.data)),
        .claims = slice_make(first + 1, (size_t)(second - first) - 1),
        .signature = slice_make(second + 1, (size_t)(end - second) - 1),
        .is_signed = slice_make(token.data, (size_t)(second - token.data)),
    };
    return true;
}

bool jwt_is(struct slice text)
{
    struct jwt_parts p;
    return text.len > 2 && memcmp(text.data, "ey", 2) == 0 && split(text, &p); /* {" */
}

static enum shoal_err refuse(struct errbuf *why)
{
    return err_set(why, SHOAL_ENOKEY, "Invalid API key or JWT");
}

/* The document of a part; NULL: it is none. */
static struct json_doc *parse(struct slice part, struct arena *arena)
{
    struct slice text;
    struct json_doc *doc = NULL;
    if (base64url_decode(part, arena, &text) != SHOAL_OK ||
        json_parse(text, &doc, NULL) != SHOAL_OK) {
        return NULL;
    }
    if (json_kind(json_root(doc)) != JSON_OBJECT) {
        json_free(doc);
        return NULL;
    }
    return doc;
}

/* "crit" names extensions that must be understood, and none is. */
static bool is_our_kind(struct slice header, struct arena *arena)
{
    struct json_value v;
    struct slice alg = { 0 };
    struct json_doc *doc = parse(header, arena);
    const bool is = doc != NULL && json_get(json_root(doc), "alg", &v) && json_string(v, &alg) &&
                    slice_is(alg, "HS256") && !json_get(json_root(doc), "crit", &v);
    json_free(doc);
    return is;
}

static bool is_signature(const struct jwt_parts *p, struct slice secret, struct arena *arena)
{
    uint8_t sum[DIGEST_LEN];
    struct slice given;
    if (base64url_decode(p->signature, arena, &given) != SHOAL_OK) {
        return false;
    }
    digest_keyed(secret, p->is_signed, sum);
    return secret_matches(slice_make(sum, sizeof(sum)), given);
}

/* Seconds since 1970, perhaps with a fraction; false: they are given as something else. */
static bool get_time(struct json_value claims, const char *key, double fallback, double *out)
{
    struct json_value v;
    *out = fallback;
    return !json_given(claims, key, &v) || json_f64(v, out);
}

enum shoal_err jwt_read(struct slice token, struct slice secret, uint64_t now_s,
                        struct arena *arena, struct json_doc **claims, struct errbuf *why)
{
    struct jwt_parts p;
    double begin = 0;
    double end = 0;
    const double now = (double)now_s;
    *claims = NULL;
    if (secret.len == 0 || token.len > JWT_BYTES_MAX || !split(token, &p) ||
        !is_our_kind(p.header, arena) || !is_signature(&p, secret, arena)) {
        return refuse(why);
    }
    struct json_doc *doc = parse(p.claims, arena);
    if (doc == NULL || !get_time(json_root(doc), "nbf", 0, &begin) ||
        !get_time(json_root(doc), "exp", now + 1, &end)) {
        json_free(doc);
        return refuse(why);
    }
    if (now > end + JWT_LEEWAY_S || now + JWT_LEEWAY_S < begin) {
        json_free(doc);
        return err_set(why, SHOAL_ENOKEY, "this JWT is %s", now > end ? "expired" : "not good yet");
    }
    *claims = doc;
    return SHOAL_OK;
}
