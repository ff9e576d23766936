#include "server/front/http/error.h"

#include "base/err_cause.h"
#include "base/err_json.h"
#include "base/json/json_literal.h"
#include "base/utf8.h"

struct error_form {
    enum shoal_err code;
    const char *before;
    const char *after;
};

/* A code that is not listed is a fault of ours. */
static const struct error_form kinds[] = {
    { SHOAL_EINVAL, "Wrong input: ", "" },
    { SHOAL_EPARSE, "Format error in body: ", "" },
    { SHOAL_EVALIDATION, "Validation error in body: [", "]" },
    { SHOAL_ENOKEY, "", "" },
    { SHOAL_EDENIED, "Forbidden: ", "" },
    { SHOAL_ENOTFOUND, "Not found: ", "" },
    { SHOAL_ETIMEOUT, "Timeout: ", "" },
    { SHOAL_EEXISTS, "Wrong input: ", "" },
    { SHOAL_ECONFLICT, "Conflict: ", "" },
    { SHOAL_ESESSION, "Conflict: ", "" },
    { SHOAL_ETOOBIG, "Payload too large: ", "" },
    { SHOAL_ELIMITED, "Rate limiting exceeded: ", "" },
    { SHOAL_EUNSUPPORTED, "Not supported: ", "" },
    { SHOAL_EBUSY, "Service overloaded: ", "" },
    { SHOAL_ENOMEM, "Out of memory: ", "" },
    { SHOAL_ECANCELED, "Service stopping: ", "" },
    { SHOAL_EUNAVAILABLE, "Shard temporarily unavailable: ", "" },
    { SHOAL_ENOTLEADER, "Shard temporarily unavailable: ", "" },
    { SHOAL_EFULL, "Insufficient storage: ", "" },
};

static const struct error_form *kind_of(enum shoal_err code, bool is_json)
{
    static const struct error_form format = { SHOAL_EPARSE, "Format error in JSON body: ", "" };
    static const struct error_form range = { SHOAL_EVALIDATION, "Validation error in JSON body: [",
                                             "]" };
    static const struct error_form internal = { SHOAL_EIO, "Service internal error: ", "" };
    if (is_json && (code == format.code || code == range.code)) {
        return code == format.code ? &format : &range;
    }
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        if (kinds[i].code == code) {
            return &kinds[i];
        }
    }
    return &internal;
}

/* The place as clients know paths: "points[1]: vector: " as "points[1].vector". */
static void print_place(struct buf *out, const struct errbuf *why)
{
    for (size_t i = 0; i + 2 < why->at_len; i++) {
        if (why->text[i] == ':' && why->text[i + 1] == ' ') {
            (void)buf_append_str(out, ".");
            i++;
        } else {
            (void)buf_append(out, &why->text[i], 1);
        }
    }
}

void rest_error_append_utf8(struct buf *out, struct slice text)
{
    for (size_t at = 0; at < text.len;) {
        const struct utf8_step step = utf8_step(text.data + at, text.len - at);
        const bool is_char = step.kind == UTF8_CHAR;
        (void)buf_append_slice(out, is_char ? slice_make(text.data + at, step.len)
                                            : SLICE_LIT(UTF8_REPLACEMENT));
        at += is_char ? step.len : 1;
    }
}

void rest_error_text(struct buf *out, enum shoal_err code, const struct errbuf *why, bool is_json)
{
    const struct error_form *k = kind_of(code, is_json);
    const char *text = err_why(why, code);
    const bool is_of_download = err_has_cause(why, ERR_CAUSE_MODEL_COMING) ||
                                err_has_cause(why, ERR_CAUSE_MODEL_MISSING); /* and of no shard */
    if (why->about == ERR_ABOUT_REQUEST || is_of_download) {
        (void)buf_append_str(out, text);
        return;
    }
    (void)buf_append_str(out, k->before);
    if (why->about == ERR_ABOUT_SENTENCE) {
        (void)buf_append_str(out, text + why->at_len);
    } else if (code == SHOAL_EVALIDATION && why->at_len > 0) {
        print_place(out, why);
        (void)buf_printf(out, ": %s", text + why->at_len);
    } else {
        (void)buf_append_str(out, text);
    }
    (void)buf_append_str(out, k->after);
}

void rest_error_place(struct buf *out, const struct errbuf *why)
{
    if (why->about == ERR_ABOUT_SENTENCE) {
        print_place(out, why);
    }
}

enum shoal_err rest_error_print(struct buf *out, enum shoal_err code, const struct errbuf *why,
                                double seconds)
{
    SCOPED(buf_release) struct buf text = buf_make(4 * ERRBUF_TEXT_MAX);
    SCOPED(buf_release) struct buf place = buf_make(ERRBUF_TEXT_MAX);
    rest_error_text(&text, code, why, true);
    rest_error_place(&place, why);
    const enum shoal_err rc = JSON_BUILD(
        out,
        KV_OBJECT("status", KV("error", buf_slice(&text)), KV("code", err_word(code)),
                  err_public_members(&why->detail),
                  KV_IF(place.len > 0, KV("at", buf_slice(&place)))),
        KV("time", seconds));
    TRY(text.failed);
    TRY(place.failed);
    return rc;
}
