#include "server/front/http/http_request.h"

#include "base/percent.h"
#include "base/scan.h"

#include <assert.h>
#include <strings.h>

static const char *const method_names[] = { "GET", "PUT", "POST", "DELETE", "PATCH", "OPTIONS" };
#define METHODS_LEN (sizeof(method_names) / sizeof(method_names[0]))
_Static_assert(METHODS_LEN == HTTP_OTHER, "one name a method");

enum http_method http_method_parse(const char *name, bool *head)
{
    *head = strcmp(name, "HEAD") == 0;
    if (*head) {
        return HTTP_GET;
    }
    size_t i = 0;
    while (i < METHODS_LEN && strcmp(name, method_names[i]) != 0) {
        i++;
    }
    return (enum http_method)i;
}

const char *http_method_name(enum http_method method)
{
    return method < HTTP_OTHER ? method_names[method] : "?";
}

/* --- target --------------------------------------------------------------------------------- */

static enum shoal_err split_path(struct http_request *req, struct slice path, struct errbuf *why)
{
    while (path.len > 0 && path.data[path.len - 1] == '/') {
        path.len--;
    }
    struct slice raw[HTTP_SEGMENTS_MAX];
    size_t n = 0;
    if (path.len > 0) {
        path = slice_make(path.data + 1, path.len - 1); /* the first slash */
        while (path.data != NULL) {
            if (n == HTTP_SEGMENTS_MAX) {
                return err_set(why, SHOAL_EPARSE, "the path has more than %d parts",
                               HTTP_SEGMENTS_MAX);
            }
            raw[n++] = percent_split(&path, '/');
        }
    }
    struct slice *segments = arena_array(req->arena, n, sizeof(*segments));
    if (segments == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < n; i++) {
        enum shoal_err rc = percent_decode(raw[i], false, req->arena, &segments[i], why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    req->segments = segments;
    req->segments_len = n;
    return SHOAL_OK;
}

static enum shoal_err split_args(struct http_request *req, struct slice query, struct errbuf *why)
{
    struct http_field found[HTTP_ARGS_MAX];
    size_t n = 0;
    while (query.data != NULL) {
        struct slice value = percent_split(&query, '&');
        if (value.len == 0) {
            continue;
        }
        if (n == HTTP_ARGS_MAX) {
            return err_set(why, SHOAL_EPARSE, "the query string has more than %d arguments",
                           HTTP_ARGS_MAX);
        }
        struct slice name = percent_split(&value, '=');
        enum shoal_err rc = percent_decode(name, true, req->arena, &found[n].name, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        rc = percent_decode(value, true, req->arena, &found[n].value, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        n++;
    }
    struct http_field *args = arena_array(req->arena, n, sizeof(*args));
    if (args == NULL) {
        return SHOAL_ENOMEM;
    }
    if (n > 0) {
        memcpy(args, found, n * sizeof(*args));
    }
    req->args = args;
    req->args_len = n;
    return SHOAL_OK;
}

/* "http://host/path" is what a client sends to a proxy; the path is what counts here. */
static struct slice strip_authority(struct slice target)
{
    size_t at = line_begins(target, "http://") ? 7 : line_begins(target, "https://") ? 8 : 0;
    while (at > 0 && at < target.len && target.data[at] != '/' && target.data[at] != '?') {
        at++;
    }
    return slice_make(target.data + at, target.len - at);
}

enum shoal_err http_request_set_target(struct http_request *req, struct slice target,
                                       struct errbuf *why)
{
    assert(req->arena != NULL);
    req->target = target;
    if (target.len > 0 && memchr(target.data, '\0', target.len) != NULL) {
        return err_set(why, SHOAL_EPARSE, "the address holds a NUL"); /* over the wire it can */
    }
    struct slice query = strip_authority(target);
    struct slice path = percent_split(&query, '?');
    if (path.len > 0 && path.data[0] != '/' && !slice_is(path, "*")) {
        return err_set(why, SHOAL_EPARSE, "the address does not begin with a slash");
    }
    enum shoal_err rc = split_path(req, path, why);
    return rc != SHOAL_OK ? rc : split_args(req, query, why);
}

/* --- fields --------------------------------------------------------------------------------- */

bool http_field_is(const struct http_field *field, const char *name)
{
    return line_is(field->name, name);
}

bool http_request_field(const struct http_request *req, const char *name, struct slice *out)
{
    for (size_t i = 0; i < req->fields_len; i++) {
        if (http_field_is(&req->fields[i], name)) {
            *out = req->fields[i].value;
            return true;
        }
    }
    return false;
}

/* RFC 9110, section 5.6.2. */
static bool is_token(struct slice s)
{
    for (size_t i = 0; i < s.len; i++) {
        unsigned char c = (unsigned char)s.data[i];
        bool alnum = (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
        if (!alnum && (c == '\0' || strchr("!#$%&'*+-.^_`|~", c) == NULL)) {
            return false;
        }
    }
    return s.len > 0;
}

static enum shoal_err read_length(struct slice text, uint64_t *out, struct errbuf *why)
{
    uint64_t n = 0;
    for (size_t i = 0; i < text.len; i++) {
        char c = text.data[i];
        if (c < '0' || c > '9' || __builtin_mul_overflow(n, 10u, &n) ||
            __builtin_add_overflow(n, (uint64_t)(c - '0'), &n)) {
            return err_set(why, SHOAL_EPARSE, "Content-Length is not a number of bytes");
        }
    }
    *out = n;
    return text.len > 0 ? SHOAL_OK : err_set(why, SHOAL_EPARSE, "Content-Length is empty");
}

enum shoal_err http_request_plan_body(const struct http_request *req, struct http_body_plan *out,
                                      struct errbuf *why)
{
    *out = (struct http_body_plan){ 0 };
    const struct slice *length = NULL;
    const struct slice *coding = NULL;
    const struct slice *host = NULL;
    for (size_t i = 0; i < req->fields_len; i++) {
        const struct http_field *f = &req->fields[i];
        if (!is_token(f->name)) {
            return err_set(why, SHOAL_EPARSE,
                           "a header field's name holds a character that is "
                           "not allowed");
        }
        const struct slice **seen = line_is(f->name, "content-length")      ? &length
                                    : line_is(f->name, "transfer-encoding") ? &coding
                                    : line_is(f->name, "host")              ? &host
                                                                            : NULL;
        if (seen != NULL && *seen != NULL) {
            return err_set(why, SHOAL_EPARSE, "the header field %.*s is given twice",
                           (int)f->name.len, f->name.data);
        }
        if (seen != NULL) {
            *seen = &f->value;
        }
    }
    if (length != NULL && coding != NULL) {
        return err_set(why, SHOAL_EPARSE,
                       "Content-Length and Transfer-Encoding exclude each "
                       "other");
    }
    if (coding != NULL && !line_is(*coding, "chunked")) {
        return err_set(why, SHOAL_EPARSE, "the only transfer coding understood is \"chunked\"");
    }
    out->chunked = coding != NULL;
    enum shoal_err rc = length == NULL ? SHOAL_OK : read_length(*length, &out->length, why);
    out->present = out->chunked || out->length > 0;
    return rc;
}

/* A reverse proxy on this machine says by these fields that it speaks for somebody else. */
bool http_request_is_remote(const struct http_request *req)
{
    struct slice value;
    return req->is_remote || http_request_field(req, "Forwarded", &value) ||
           http_request_field(req, "X-Forwarded-For", &value) ||
           http_request_field(req, "X-Real-IP", &value);
}
