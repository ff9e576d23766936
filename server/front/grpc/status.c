#include "server/front/grpc/status.h"

#include "server/front/grpc/decode.h"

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
    buf_release(&x->json);
    buf_release(&x->message);
    http_guest_let_go(&x->message_hold);
    x->is_answered = true;
}

void grpc_status_of_response(struct grpc_exchange *x)
{
    struct json_doc *doc = NULL;
    struct json_value status;
    struct slice word;
    struct slice text = buf_slice(&x->res.body);
    enum shoal_err code = SHOAL_ENOMEM;
    if (x->res.status == 401) { /* Its body is plain text. */
        code = SHOAL_ENOKEY;
    } else if (json_parse(text, &doc, NULL) == SHOAL_OK &&
               json_get(json_root(doc), "status", &status) &&
               json_get_string(status, "error", &text) && json_get_string(status, "code", &word)) {
        code = err_from_word(word.data, word.len);
    } else {
        text = slice_from_str(err_text(code));
    }
    grpc_status_set(x, code, text);
    json_free(doc);
}

void grpc_status_add_notes(struct grpc_exchange *x, struct json_value reply)
{
    static const char *const notes[][2] = { { "coverage", "shoal-coverage" },
                                            { "truncated", "shoal-truncated" },
                                            { "warning", "shoal-warning" },
                                            { "ignored", "shoal-ignored" } };
    struct json_value note;
    struct buf json;
    buf_init(&json, TRAILER_BYTES_MAX);
    for (size_t i = 0; i < sizeof(notes) / sizeof(notes[0]); i++) {
        if (json_get(reply, notes[i][0], &note)) {
            buf_reset(&json);
            (void)json_print(note, &json);
            add_text(x, notes[i][1], buf_slice(&json));
        }
    }
    buf_release(&json);
}
