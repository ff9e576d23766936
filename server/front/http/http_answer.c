/* Answers as libmicrohttpd wants them. The body is lent, not copied: it lives in the exchange until
 * libmicrohttpd says that the exchange is complete. */
#include "server/front/http/http_conn.h"

#include <assert.h>
#include <microhttpd.h>
#include <stdio.h>
#include <string.h>

/* Bytes asked of a stream at once for clients of HTTP/1.0; others get what fits their buffer. */
#define STREAM_BLOCK 16384

void http_response_field(struct http_response *res, const char *name, const char *value)
{
    assert(res->fields_len < HTTP_ANSWER_FIELDS_MAX);
    res->fields[res->fields_len++] = (struct http_answer_field){ .name = name, .value = value };
}

/* A page that was let in may read the answer with all its fields, such as the session. The others
 * are kept out by a key, which they do not have, or by their origin. */
static bool add_fields(struct MHD_Response *answer, const struct http_conn *c)
{
    const struct http_response *res = &c->res;
    bool ok = res->content_type == NULL ||
              MHD_add_response_header(answer, "Content-Type", res->content_type) == MHD_YES;
    ok = ok && (c->server->config.cors_off || c->is_foreign ||
                (MHD_add_response_header(answer, "Access-Control-Allow-Origin", "*") == MHD_YES &&
                 MHD_add_response_header(answer, "Access-Control-Expose-Headers", "*") == MHD_YES));
    for (size_t i = 0; ok && i < res->fields_len; i++) {
        const struct http_answer_field *f = &res->fields[i];
        /* libmicrohttpd takes neither an empty value nor one with a tab, though HTTP has both. An
         * answer without such a field is better than none. */
        if (f->value[0] != '\0' && strpbrk(f->value, "\t\r\n") == NULL) {
            ok = MHD_add_response_header(answer, f->name, f->value) == MHD_YES;
        }
    }
    if (ok && atomic_load_explicit(&c->server->draining, memory_order_relaxed)) {
        ok = MHD_add_response_header(answer, "Connection", "close") == MHD_YES;
    }
    return ok;
}

static struct MHD_Response *finish(struct MHD_Response *answer, const struct http_conn *c)
{
    if (answer != NULL && !add_fields(answer, c)) {
        MHD_destroy_response(answer);
        return NULL;
    }
    return answer;
}

void http_response_file(struct http_response *res, int fd, uint64_t bytes)
{
    assert(!res->has_file);
    res->has_file = true;
    res->file_fd = fd;
    res->file_bytes = bytes;
}

/* The descriptor goes with the answer, or stays for http__exchange_end. */
static struct MHD_Response *make_file(struct http_conn *c)
{
    struct MHD_Response *answer = MHD_create_response_from_fd64(c->res.file_bytes, c->res.file_fd);
    c->res.has_file = answer == NULL;
    c->file_sent = answer == NULL ? 0 : c->res.file_bytes;
    return finish(answer, c);
}

/* In the answer's place. */
static void refuse_answer(struct http_conn *c, unsigned status, enum shoal_err rc, const char *text)
{
    const struct http_app *app = &c->server->config.app;
    http_guest_let_go(&c->answer_hold);
    buf_release(&c->res.body);
    c->res.fields_len = 0;
    struct errbuf why = { 0 };
    (void)err_set(&why, rc, "%s", text);
    app->refuse(app->arg, &c->req, &c->res, status, &why);
}

struct MHD_Response *http__answer_make(struct http_conn *c)
{
    struct buf *body = &c->res.body;
    memory_claim_finish(&c->memory);
    if (body->failed == SHOAL_ETOOBIG) {
        refuse_answer(c, 500, SHOAL_ETOOBIG, "the answer is too large; ask for less at a time");
    } else if (body->failed != SHOAL_OK) {
        refuse_answer(c, 503, body->failed, "out of memory; repeat later");
    } else if (!http_guest_hold_answer(c->server, c->req.flow, body->cap, &c->answer_hold)) {
        refuse_answer(c, 503, SHOAL_EBUSY,
                      "too many large answers wait for their clients; repeat later");
    }
    if (body->failed != SHOAL_OK) {
        return NULL;
    }
    if (c->res.has_file) {
        return make_file(c);
    }
    void *data = body->len == 0 ? "" : body->data;
    return finish(MHD_create_response_from_buffer(body->len, data, MHD_RESPMEM_PERSISTENT), c);
}

/* An answer with an ETag is a file of a page. It shares TCP's first flight with dozens of others,
 * so compressing it pays even if it is short. */
static size_t coding_bytes_min(const struct http_response *res)
{
    for (size_t i = 0; i < res->fields_len; i++) {
        if (strcmp(res->fields[i].name, "ETag") == 0) {
            return 1;
        }
    }
    return HTTP_CODING_BYTES_MIN;
}

void http__answer_encode(struct http_conn *c)
{
    struct buf *body = &c->res.body;
    const enum http_coding coding = http_coding_asked(&c->req);
    struct buf coded;
    if (body->failed != SHOAL_OK || c->res.has_file || body->len < coding_bytes_min(&c->res)) {
        return;
    }
    http_response_field(&c->res, "Vary", "Accept-Encoding");
    /* Within one machine, copying the plain bytes costs less than compressing them. */
    if (coding == HTTP_CODING_NONE || !http_request_is_remote(&c->req)) {
        return;
    }
    buf_init(&coded, body->max);
    if (http_coding_encode(coding, buf_slice(body), &coded)) {
        http_response_field(&c->res, "Content-Encoding", http_coding_name(coding));
        struct buf plain = *body;
        *body = coded;
        coded = plain;
    }
    buf_release(&coded);
}

/* --- streams -------------------------------------------------------------------------------- */

/* Called by libmicrohttpd when the socket has room. With nothing to send the connection is
 * suspended under the stream's lock, so that a push cannot slip between the look and the rest. */
static ssize_t read_stream(void *arg, uint64_t at, char *out, size_t max)
{
    struct http_conn *c = arg;
    struct http_stream *st = &c->stream;
    (void)at;
    ssize_t result = 0;
    mutex_lock(&st->mutex);
    size_t left = st->pending.len - st->sent;
    if (left > 0) {
        size_t n = left < max ? left : max;
        memcpy(out, st->pending.data + st->sent, n);
        st->sent += n;
        if (st->sent == st->pending.len) {
            buf_reset(&st->pending);
            st->sent = 0;
        }
        cond_signal(&st->room);
        result = (ssize_t)n;
    } else if (st->finished) {
        /* A stream that was cut short must not look like one that came to its end. */
        result = st->gone ? MHD_CONTENT_READER_END_WITH_ERROR : MHD_CONTENT_READER_END_OF_STREAM;
    } else {
        st->waiting = true;
        MHD_suspend_connection(c->mhd);
    }
    mutex_unlock(&st->mutex);
    return result;
}

struct MHD_Response *http__answer_make_stream(struct http_conn *c)
{
    return finish(
        MHD_create_response_from_callback(MHD_SIZE_UNKNOWN, STREAM_BLOCK, read_stream, c, NULL), c);
}
