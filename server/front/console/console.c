#include "server/front/console/console.h"

#include "server/front/console/console_files.h"
#include "server/front/http/routes.h"

#include <assert.h>
#include <string.h>

/* The page loads only its own files, and calls only this server. With Trusted Types and no policy
 * the browser refuses every call that would parse a text as markup. */
#define SECURITY_POLICY                                                               \
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' blob:; " \
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "                   \
    "require-trusted-types-for 'script'; trusted-types 'none'; connect-src 'self'"

static bool field_has(const struct rest_call *call, const char *name, const char *text)
{
    struct slice value;
    return http_request_field(call->req, name, &value) && value.len > 0 &&
           memmem(value.data, value.len, text, strlen(text)) != NULL;
}

/* "text/html" would not tell, because Java's HttpURLConnection accepts that by default. */
bool console_is_wanted(const struct rest_call *call)
{
    return call->res != NULL && field_has(call, "Accept", "application/xhtml+xml");
}

enum shoal_err console_redirect(struct rest_call *call)
{
    struct buf *out = NULL;
    TRY(rest_text(call, "text/plain; charset=utf-8", &out));
    rest_status(call, 302);
    http_response_field(call->res, "Location", "/dashboard");
    return buf_append_str(out, "The console is at /dashboard\n");
}

static const char *content_type(const struct console_file *file)
{
    const char *ending = strrchr(file->name, '.');
    if (strcmp(ending, ".html") == 0) {
        return "text/html; charset=utf-8";
    }
    if (strcmp(ending, ".css") == 0) {
        return "text/css; charset=utf-8";
    }
    if (strcmp(ending, ".svg") == 0) {
        return "image/svg+xml";
    }
    assert(strcmp(ending, ".js") == 0); /* server/CMakeLists.txt embeds no other kind. */
    return "text/javascript; charset=utf-8";
}

enum shoal_err rest_get_console(struct rest_call *call)
{
    const struct slice name = call->base.names[0].len > 0 ? call->base.names[0]
                                                          : SLICE_LIT("index.html");
    const struct console_file *file = console_files;
    while (file->name != NULL && !slice_is(name, file->name)) {
        file++;
    }
    if (file->name == NULL) {
        return err_set(&call->base.why, SHOAL_ENOTFOUND, "the console has no such file");
    }
    struct buf *out = NULL;
    TRY(rest_text(call, content_type(file), &out));
    http_response_field(call->res, "Content-Security-Policy", SECURITY_POLICY);
    http_response_field(call->res, "X-Content-Type-Options", "nosniff");
    http_response_field(call->res, "Referrer-Policy", "same-origin");
    /* A browser asks each time whether its copy is current, so an upgrade shows at once. */
    http_response_field(call->res, "Cache-Control", "no-cache");
    http_response_field(call->res, "ETag", file->etag);
    if (field_has(call, "If-None-Match", file->etag)) {
        rest_status(call, 304);
        return SHOAL_OK;
    }
    return buf_append_slice(out, slice_make(file->bytes, file->len));
}

const struct handler console_handler = {
    .summary = "Shows the console, a page for browsers.",
    .reply_media = "text/html",
};

const struct handler console_file_handler = {
    .summary = "Returns a script, style sheet or picture of the console.",
    .reply_media = "*/*",
};
