#include "server/front/grpc/status.h"

#include "server/front/grpc/decode.h"
#include "server/front/http/call.h"
#include "server/front/http/error.h"

#include <assert.h>

/* Clients accept 8 KiB of trailers. */
#define TRAILER_BYTES_MAX 4096u

static const char *status_of(enum shoal_err code)
{
    switch (code) {
    case SHOAL_OK: return "0";
    case SHOAL_EINVAL:
    case SHOAL_EPARSE:
    case SHOAL_EVALIDATION: return "3"; /* INVALID_ARGUMENT */
    case SHOAL_ETIMEOUT: return "4";    /* DEADLINE_EXCEEDED */
    case SHOAL_ENOTFOUND: return "5";   /* NOT_FOUND */
    case SHOAL_EEXISTS: return "6";     /* ALREADY_EXISTS */
    case SHOAL_EDENIED: return "7";     /* PERMISSION_DENIED */
    case SHOAL_ETOOBIG:
    case SHOAL_ELIMITED:
    case SHOAL_EFULL: return "8"; /* RESOURCE_EXHAUSTED */
    case SHOAL_ECONFLICT:
    case SHOAL_ESESSION: return "9";      /* FAILED_PRECONDITION */
    case SHOAL_EUNSUPPORTED: return "12"; /* UNIMPLEMENTED */
    case SHOAL_EBUSY:
    case SHOAL_ENOMEM:
    case SHOAL_ECANCELED:
    case SHOAL_EUNAVAILABLE:
    case SHOAL_ENOTLEADER: return "14"; /* UNAVAILABLE */
    case SHOAL_ENOKEY: return "16";     /* UNAUTHENTICATED */
    default: return "13";               /* INTERNAL */
    }
}

static void add_trailer(struct grpc_exchange *x, const char *name, const char *value)
{
    assert(x->trailers_len < GRPC_TRAILERS_MAX);
    x->trailers[x->trailers_len++] = (struct http_answer_field){ .name = name, .value = value };
}

/* A text that is too long is cut. Without memory the trailer is left out. */
static void add_text(struct grpc_exchange *x, const char *name, struct slice text)
{
    struct buf escaped;
    buf_init(&escaped, TRAILER_BYTES_MAX);
    grpc_escape(&escaped, text, "%");
    const char *kept = escaped.len == 0 ? NULL
                                        : arena_strndup(&x->arena, escaped.data, escaped.len);
    if (kept != NULL) {
        add_trailer(x, name, kept);
    }
    buf_release(&escaped);
}

void grpc_status_set(struct grpc_exchange *x, enum shoal_err code, struct slice text)
{
    assert(!x->is_answered);
    if (code != SHOAL_OK) {
        buf_release(&x->reply);
    }
    add_trailer(x, "grpc-status", status_of(code));
    add_text(x, "grpc-message", text);
    for (size_t i = 0; i < x->res.fields_len; i++) {
        add_trailer(x, x->res.fields[i].name, x->res.fields[i].value);
    }
    buf_release(&x->res.body);
    buf_release(&x->message);
    http_guest_let_go(&x->message_hold);
    x->is_answered = true;
}

void grpc_status_of_response(struct grpc_exchange *x)
{
    struct buf text;
    assert(x->carried.error != SHOAL_OK);
    buf_init(&text, TRAILER_BYTES_MAX);
    rest_error_append_utf8(&text, buf_slice(&x->res.body));
    grpc_status_set(x, x->carried.error, buf_slice(&text));
    const struct rest_call *call = x->req.route;
    if (call != NULL) {
        buf_reset(&text);
        rest_error_place(&text, &call->base.why);
        add_text(x, "shoal-at", buf_slice(&text));
    }
    buf_release(&text);
}

/* The value of such a trailer is JSON. */
static void add_note(struct grpc_exchange *x, const char *name, const struct json_type *type,
                     const void *value)
{
    struct json_writer w;
    struct buf json;
    buf_init(&json, TRAILER_BYTES_MAX);
    json_writer_init(&w, &json);
    json_type_write(&w, type, value);
    add_text(x, name, buf_slice(&json));
    buf_release(&json);
}

void grpc_status_add_notes(struct grpc_exchange *x)
{
    const struct rest_call *call = x->req.route;
    if (call->base.coverage.asked > 0) {
        add_note(x, "shoal-coverage", &coverage_type, &call->base.coverage);
    }
    if (call->base.truncated > 0) {
        add_note(x, "shoal-truncated", &json_u64_type, &call->base.truncated);
    }
    if (call->base.warning != NULL) {
        const struct slice warning = slice_from_str(call->base.warning);
        add_note(x, "shoal-warning", &json_slice_type, &warning);
    }
    if (call->ignored.data != NULL) {
        add_note(x, "shoal-ignored", &json_slice_type, &call->ignored);
    }
}
