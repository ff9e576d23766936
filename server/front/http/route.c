#include "server/front/http/route.h"

#include "server/module.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

/* as in /v1/collections/{c}/documents/{id} */
#define ID_SEGMENT 4

/* The next part of a pattern, and moves *at behind it; false at its end. */
static bool next_part(const char **at, struct slice *out)
{
    if (**at != '/' || (*at)[1] == '\0') {
        return false;
    }
    const char *begin = *at + 1;
    size_t len = strcspn(begin, "/");
    *out = slice_make(begin, len);
    *at = begin + len;
    return true;
}

static bool is_param(struct slice part)
{
    return part.len > 1 && part.data[0] == '{';
}

static bool fits(const char *path, const struct http_request *req, struct slice *names)
{
    struct slice part;
    size_t i = 0;
    for (; next_part(&path, &part); i++) {
        if (i == req->segments_len) {
            return false;
        }
        if (is_param(part) ? req->segments[i].len == 0 : !slice_equal(part, req->segments[i])) {
            return false;
        }
        if (is_param(part)) {
            *names++ = req->segments[i];
        }
    }
    return i == req->segments_len;
}

static void find(struct operation_list table, const struct http_request *req,
                 struct route_match *out)
{
    *out = (struct route_match){ 0 };
    for (size_t i = 0; i < table.len && out->operation == NULL; i++) {
        bool is_head = false;
        if (!fits(table.list[i].path, req, out->names)) {
            continue;
        }
        const enum http_method method = http_method_parse(table.list[i].method, &is_head);
        if (method == req->method) {
            out->operation = &table.list[i];
        } else {
            out->methods |= 1u << method;
        }
    }
}

/* Joins the segments from `first` on. The result is empty without memory. */
static struct slice join_segments(const struct http_request *req, size_t first)
{
    struct buf text = buf_make(req->arena->max);
    struct slice joined;
    for (size_t i = first; i < req->segments_len; i++) {
        (void)buf_append_str(&text, i > first ? "/" : "");
        (void)buf_append_slice(&text, req->segments[i]);
    }
    return buf_keep(&text, req->arena, &joined) == SHOAL_OK ? joined : SLICE_LIT("");
}

void route_find(struct operation_list table, const struct http_request *req,
                struct route_match *out)
{
    const struct slice *s = req->segments;
    find(table, req, out);
    if (out->operation == NULL && out->methods == 0 && req->segments_len > ID_SEGMENT + 1 &&
        slice_is(s[0], "v1") && slice_is(s[1], "collections") &&
        (slice_is(s[3], "documents") || slice_is(s[3], "files"))) {
        struct slice shorter[] = { s[0], s[1], s[2], s[3], join_segments(req, ID_SEGMENT) };
        struct http_request other = *req;
        other.segments = shorter;
        other.segments_len = ID_SEGMENT + 1;
        find(table, &other, out);
    }
}

const struct operation *route_suggest(const struct http_request *req)
{
    struct slice longer[HTTP_SEGMENTS_MAX + 1] = { SLICE_LIT("v1") };
    struct http_request other = *req;
    struct route_match match;
    if (req->segments_len == 0) {
        return NULL;
    }
    assert(req->segments_len <= HTTP_SEGMENTS_MAX);
    memcpy(longer + 1, req->segments, req->segments_len * sizeof(longer[0]));
    const bool has_version = req->segments_len > 1 && slice_is(req->segments[0], "v1");
    other.segments = has_version ? req->segments + 1 : longer;
    other.segments_len = has_version ? req->segments_len - 1 : req->segments_len + 1;
    route_find(operation_all(), &other, &match);
    return match.operation;
}

bool route_may_be_absent(const struct http_request *req)
{
    return server_module.is_absent && req->segments_len > 0 &&
           (slice_is(req->segments[0], "v1") || slice_is(req->segments[0], "v2") ||
            slice_is(req->segments[0], "api") || slice_is(req->segments[0], "mcp"));
}

void route_print_methods(unsigned methods, char out[ROUTE_ALLOW_MAX])
{
    size_t at = 0;
    out[0] = '\0';
    for (unsigned m = 0; m < HTTP_OTHER; m++) {
        if ((methods & 1u << m) != 0) {
            int n = snprintf(out + at, ROUTE_ALLOW_MAX - at, "%s%s%s", at == 0 ? "" : ", ",
                             http_method_name((enum http_method)m), m == HTTP_GET ? ", HEAD" : "");
            assert(n > 0 && (size_t)n < ROUTE_ALLOW_MAX - at);
            at += (size_t)n;
        }
    }
}
