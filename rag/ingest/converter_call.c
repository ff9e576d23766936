/* Hands a file to a converter's command or server, and takes its output. */
#include "base/base64.h"
#include "base/http_transfer.h"
#include "base/json/json_literal.h"
#include "base/json/json_members.h"
#include "base/scan.h"
#include "base/scope.h"
#include "extract/reader.h"
#include "rag/ingest/converter.h"
#include "rag/ingest/converter_command.h"
#include "server/service/model_trail.h"

#include <stdio.h>

#define REQUEST_BYTES_MAX (1U << 30)
#define ENDING_BYTES "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

struct converter_call {
    const struct converter_job *job;
    char name[32]; /* "document.pdf": of the sender's name only a plain ending is passed on. */
    uint64_t deadline_ns;
    struct buf *out;
    bool wants_html, has_other_type; /* of a server's reply */
};

static bool goes_on(void *arg, const struct http_progress *so_far)
{
    const struct converter_call *c = arg;
    (void)so_far;
    return !c->job->all->is_stopping && clock_mono_ns(c->job->ctx->clock) < c->deadline_ns;
}

static enum shoal_err refuse_late(struct errbuf *why)
{
    return err_set(why, SHOAL_ETIMEOUT, "it did not finish in time");
}

/* --- a server --------------------------------------------------------------------------------- */

static enum shoal_err print_docling(const struct converter_call *c, struct buf *body)
{
    SCOPED(buf_release) struct buf text = buf_make(REQUEST_BYTES_MAX);
    base64_encode(c->job->bytes, &text);
    TRY(text.failed);
    return JSON_BUILD(
        body,
        KV_OBJECT("options", KV_ARRAY("to_formats", KV(NULL, "md")),
                  KV("image_export_mode", "placeholder"),
                  KV("md_page_break_placeholder", EXTRACT_PAGE_BREAK)),
        KV_ARRAY("sources", KV_OBJECT(NULL, KV("kind", "file"), KV("filename", c->name),
                                      KV("base64_string", buf_slice(&text)))));
}

static enum shoal_err read_docling(struct buf *reply, struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_value document;
    if (json_parse(buf_slice(reply), &doc, NULL) != SHOAL_OK ||
        !slice_is(json_string_or(json_root(doc), "status", ""), "success") ||
        !json_get(json_root(doc), "document", &document)) {
        return err_set(why, SHOAL_EPROTO, "it did not report success");
    }
    buf_reset(reply);
    return buf_append_slice(reply, json_string_or(document, "md_content", ""));
}

/* An error in JSON or a page for signing in may come with the status 200. */
static void on_field(void *arg, struct slice name, struct slice value)
{
    struct converter_call *c = arg;
    if (http_name_is(name, "Content-Type")) {
        const char *end = memchr(value.data, ';', value.len);
        value = line_trim(end == NULL ? value : slice_make(value.data, (size_t)(end - value.data)));
        c->has_other_type = c->wants_html ? !http_name_is(value, "text/html")
                                          : !http_name_is(value, "text/markdown") &&
                                                !http_name_is(value, "text/plain");
    }
}

/* No redirect is followed and no proxy is used, since either could lead out of the zone. */
static enum shoal_err ask_server(struct converter_call *c, const char **type, struct errbuf *why)
{
    const struct converter *v = c->job->converter;
    const bool is_docling = strstr(v->words[0], "/v1/convert/source") != NULL;
    const bool is_tika = strcmp(strrchr(v->words[0], '/'), "/tika") == 0;
    SCOPED(buf_release) struct buf body = buf_make(REQUEST_BYTES_MAX);
    SCOPED(buf_release) struct buf fields = buf_make(REQUEST_BYTES_MAX);
    c->wants_html = is_tika;
    *type = is_tika ? EXTRACT_CONVERTED_HTML : *type;
    TRY(is_docling ? print_docling(c, &body) : SHOAL_OK);
    (void)(is_docling ? buf_append_str(&fields, "Content-Type: application/json\n")
                      : buf_printf(&fields,
                                   "Content-Type: application/octet-stream\nAccept: text/%s\n"
                                   "Content-Disposition: attachment; filename=%s\n",
                                   is_tika ? "html" : "markdown", c->name));
    if (v->key != NULL) {
        (void)buf_printf(&fields, is_docling ? "X-Api-Key: %s\n" : "Authorization: Bearer %s\n",
                         v->key);
    }
    struct http_transfer t = { .url = v->words[0],
                               .method = is_docling ? "POST" : "PUT",
                               .fields = buf_cstr(&fields),
                               .body = is_docling ? buf_slice(&body) : c->job->bytes,
                               .is_direct = true,
                               .reply = c->out,
                               .field = on_field,
                               .progress = goes_on,
                               .arg = c };
    TRY_ALLOC(t.fields);
    const enum http_outcome outcome = http_transfer_run(&t);
    if (outcome != HTTP_REPLIED) {
        return outcome == HTTP_ABANDONED ? refuse_late(why)
                                         : err_set(why, SHOAL_EIO, "%s", t.reason);
    }
    if (t.status != 200) {
        return err_set(why, SHOAL_EIO, "it answered with status %ld", t.status);
    }
    if (!is_docling && c->has_other_type) {
        return err_set(why, SHOAL_EPROTO, "the type of its reply is not text/%s",
                       is_tika ? "html" : "markdown or text/plain");
    }
    return is_docling ? read_docling(c->out, why) : SHOAL_OK;
}

/* A quarter of the request's time is left for reading the file without the converter. */
enum shoal_err converter__call(const struct converter_job *job, const char *name, struct buf *out,
                               const char **type, struct errbuf *why)
{
    const struct converter *v = job->converter;
    const uint64_t now_ns = clock_mono_ns(job->ctx->clock);
    const uint64_t left_ns = job->ctx->deadline_ns > now_ns ? job->ctx->deadline_ns - now_ns : 0;
    const uint64_t own_ns = v->timeout_s * NS_PER_S;
    struct converter_call c = { .job = job, .out = out };
    c.deadline_ns = now_ns + (own_ns < left_ns / 4 * 3 ? own_ns : left_ns / 4 * 3);
    const char *dot = strrchr(name, '.');
    const bool is_plain = dot != NULL && dot[1 + strspn(dot + 1, ENDING_BYTES)] == '\0';
    (void)snprintf(c.name, sizeof(c.name), "document%.16s", is_plain ? dot : "");
    *type = EXTRACT_CONVERTED;
    model_trail_add(job->ctx->trail, "converter", v->mark + strlen(READER_CONVERTER), v->zone);
    return v->words[0][0] == '/' ? converter__run_command(job, c.name, c.deadline_ns, out, why)
                                 : ask_server(&c, type, why);
}
