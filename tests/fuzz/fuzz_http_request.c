/* A line of text as a request's target and the lines after it as its header fields: nothing may
 * crash; what is understood is text in which an encoded slash has not become one between segments;
 * and a body that is said to be coded is decoded within its bound or refused. */
#include "server/front/http/http_coding.h"
#include "server/front/http/http_request.h"

#include "base/json/json.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#define ARENA_MAX (1u << 20)
#define BODY_MAX (1u << 16)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static void check(bool holds)
{
    if (!holds) {
        abort();
    }
}

static struct slice take_until(struct slice *rest, char end)
{
    const char *at = rest->len == 0 ? NULL : memchr(rest->data, end, rest->len);
    const size_t len = at == NULL ? rest->len : (size_t)(at - rest->data);
    const struct slice part = slice_make(rest->data, len);
    const size_t taken = len + (at != NULL);
    *rest = slice_make(rest->data + taken, rest->len - taken);
    return part;
}

/* Up to an empty line; what follows is the body. */
static void take_fields(struct http_request *req, struct http_field *fields, struct slice *rest)
{
    while (req->fields_len < HTTP_FIELDS_MAX) {
        struct slice line = take_until(rest, '\n');
        if (line.len == 0) {
            break;
        }
        const struct slice name = take_until(&line, ':');
        fields[req->fields_len++] = (struct http_field){ .name = name, .value = line };
    }
    req->fields = fields;
}

static void check_target(const struct http_request *req, struct slice target)
{
    size_t slashes = target.len > 0 && target.data[0] == '*'; /* OPTIONS *: a part without name */
    for (size_t i = 0; i < target.len; i++) {
        slashes += target.data[i] == '/';
    }
    check(req->segments_len <= slashes && req->segments_len <= HTTP_SEGMENTS_MAX);
    check(req->args_len <= HTTP_ARGS_MAX);
    for (size_t i = 0; i < req->segments_len; i++) {
        check(json_is_utf8(req->segments[i]));
        check(req->segments[i].len == 0 ||
              memchr(req->segments[i].data, '\0', req->segments[i].len) == NULL);
    }
}

static void try_body(const struct http_request *req, struct slice body)
{
    const enum http_coding coding = http_coding_of_body(req);
    struct errbuf why = { 0 };
    struct buf plain;
    if (coding != HTTP_CODING_GZIP && coding != HTTP_CODING_ZSTD) {
        return;
    }
    buf_init(&plain, BODY_MAX);
    enum shoal_err rc = http_coding_decode(coding, body, &plain, &why);
    check(rc == SHOAL_OK || rc == SHOAL_EPARSE || rc == SHOAL_ETOOBIG || rc == SHOAL_ENOMEM);
    check(plain.len <= BODY_MAX);
    buf_release(&plain);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct http_field fields[HTTP_FIELDS_MAX];
    struct arena arena;
    struct errbuf why = { 0 };
    struct http_body_plan plan;
    struct slice rest = slice_make(data, len);
    const struct slice target = take_until(&rest, '\n');
    struct http_request req = { .arena = &arena };
    arena_init(&arena, ARENA_MAX);
    if (http_request_set_target(&req, target, &why) == SHOAL_OK) {
        check_target(&req, target);
    }
    take_fields(&req, fields, &rest);
    if (http_request_plan_body(&req, &plan, &why) == SHOAL_OK) {
        check(!plan.chunked || plan.length == 0);
    }
    (void)http_coding_asked(&req);
    try_body(&req, rest);
    arena_release(&arena);
    return 0;
}
