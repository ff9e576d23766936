/* Hands a file to a converter's command or server, and takes its output. */
#include "base/base64.h"
#include "base/http_transfer.h"
#include "base/json/json_literal.h"
#include "base/json/json_members.h"
#include "base/order.h"
#include "base/scan.h"
#include "base/scope.h"
#include "extract/conversion.h"
#include "extract/reader.h"
#include "rag/ingest/converter.h"
#include "rag/ingest/converter_command.h"
#include "server/service/model_trail.h"

#include <ctype.h>
#include <stdio.h>

#define REQUEST_BYTES_MAX (1U << 30)
#define JSON_TYPE "application/json"
#define DOCLING_PATH "/v1/convert/source"
#define JOB_PAUSE_MIN_MS 20
#define JOB_PAUSE_MAX_MS 1000 /* The server's stop is noticed after a pause. */
#define JOB_TRIES_MAX 5
#define PLAIN_BYTES "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

struct converter_call {
    const struct converter_job *job;
    char name[32]; /* "document.pdf": of the sender's name only a plain ending is passed on. */
    uint64_t deadline_ns;
    struct buf *out;
    char reply_type[64]; /* of a server's last reply, without parameters */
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

static void on_field(void *arg, struct slice name, struct slice value)
{
    struct converter_call *c = arg;
    if (http_name_is(name, "Content-Type")) {
        (void)slice_put(c->reply_type, sizeof(c->reply_type), 0, line_trim(line_take(&value, ';')));
        for (char *letter = c->reply_type; *letter != '\0'; letter++) {
            *letter = (char)tolower((unsigned char)*letter);
        }
    }
}

struct converter_request {
    const char *method;
    struct slice base; /* the converter's URL without the end of its path */
    const char *path;  /* The query of the converter's URL follows it. */
    const char *fields;
    const char *key_field; /* with what stands before the key */
    struct slice body;
    const char *types; /* that the reply may have, with blanks between them */
};

/* Replaces c->out with the reply. No redirect is followed and no proxy is used, since either could
 * lead out of the zone. SHOAL_EIO: the same request may succeed later. */
static enum shoal_err exchange(struct converter_call *c, const struct converter_request *r,
                               struct errbuf *why)
{
    const struct converter *v = c->job->converter;
    SCOPED(buf_release) struct buf url = buf_make(REQUEST_BYTES_MAX);
    SCOPED(buf_release) struct buf fields = buf_make(REQUEST_BYTES_MAX);
    (void)buf_printf(&url, "%.*s%s%s", (int)r->base.len, r->base.data, r->path,
                     v->words[0] + strcspn(v->words[0], "?"));
    (void)buf_append_str(&fields, r->fields);
    if (v->key != NULL) {
        (void)buf_printf(&fields, "%s %s\n", r->key_field, v->key);
    }
    struct http_transfer t = { .url = buf_cstr(&url),
                               .method = r->method,
                               .fields = buf_cstr(&fields),
                               .body = r->body,
                               .is_direct = true,
                               .reply = c->out,
                               .field = on_field,
                               .progress = goes_on,
                               .arg = c };
    TRY_ALLOC(t.url);
    TRY_ALLOC(t.fields);
    buf_reset(c->out);
    c->reply_type[0] = '\0';
    const enum http_outcome outcome = http_transfer_run(&t);
    if (c->out->failed == SHOAL_ETOOBIG) {
        return err_set(why, SHOAL_ETOOBIG, "its reply has over %zu MiB", c->out->max >> 20U);
    }
    if (outcome != HTTP_REPLIED) {
        return outcome == HTTP_ABANDONED ? refuse_late(why)
                                         : err_set(why, SHOAL_EIO, "%s", t.reason);
    }
    if (t.status != 200) {
        return err_set(why, http_status_may_pass(t.status) ? SHOAL_EIO : SHOAL_EPROTO,
                       "it answered with status %ld", t.status);
    }
    /* A page for signing in comes with the status 200 too. */
    return line_is_one_of(slice_from_str(c->reply_type), r->types)
               ? SHOAL_OK
               : err_set(why, SHOAL_EPROTO, "the type of its reply is not among: %s", r->types);
}

static enum shoal_err put_file(struct converter_call *c, struct converter_request r,
                               const char *accept, struct errbuf *why)
{
    char fields[256];
    (void)snprintf(fields, sizeof(fields),
                   "Content-Type: application/octet-stream\nAccept: %s\n"
                   "Content-Disposition: attachment; filename=%s\n",
                   accept, c->name);
    r.method = "PUT";
    r.fields = fields;
    r.key_field = "Authorization: Bearer";
    r.body = c->job->bytes;
    return exchange(c, &r, why);
}

/* Tika 3 and 4 differ in what /tika answers, but not in this. A proxy's error is no array. */
static enum shoal_err ask_tika(struct converter_call *c, struct slice base, struct errbuf *why)
{
    const struct converter_request r = { .base = base, .path = "/rmeta/xml", .types = JSON_TYPE };
    TRY(put_file(c, r, JSON_TYPE, why));
    return line_begins(line_strip(buf_slice(c->out), " \t\r\n"), "[")
               ? SHOAL_OK
               : err_set(why, SHOAL_EPROTO, "its reply is not that of Tika");
}

/* --- Docling's jobs --------------------------------------------------------------------------- */

struct docling_job {
    struct converter_request request;
    char id[128];
    bool is_done;
};

static enum shoal_err read_job(const struct converter_call *c, struct docling_job *job,
                               struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct slice status;
    if (json_parse(buf_slice(c->out), &doc, NULL) != SHOAL_OK ||
        !json_get_string(json_root(doc), "task_status", &status) ||
        !json_copy_string(json_root(doc), "task_id", job->id, sizeof(job->id)) ||
        !line_has_only(slice_from_str(job->id), PLAIN_BYTES "-_")) {
        return err_set(why, SHOAL_EPROTO, "its reply is not that of Docling");
    }
    job->is_done = line_is_one_of(status, "success partial_success");
    return job->is_done || line_is_one_of(status, "pending started")
               ? SHOAL_OK
               : err_set(why, SHOAL_EIO, "its job has failed");
}

static enum shoal_err submit_job(struct converter_call *c, struct docling_job *job,
                                 struct errbuf *why)
{
    SCOPED(buf_release) struct buf file = buf_make(REQUEST_BYTES_MAX);
    SCOPED(buf_release) struct buf body = buf_make(REQUEST_BYTES_MAX);
    base64_encode(c->job->bytes, &file);
    TRY(file.failed);
    TRY(JSON_BUILD(&body,
                   KV_OBJECT("options", KV_ARRAY("to_formats", KV(NULL, "json")),
                             KV("image_export_mode", "placeholder"),
                             KV_RAW("include_images", SLICE_LIT("false"))),
                   KV_ARRAY("sources", KV_OBJECT(NULL, KV("kind", "file"), KV("filename", c->name),
                                                 KV("base64_string", buf_slice(&file))))));
    struct converter_request r = job->request;
    r.method = "POST";
    r.path = DOCLING_PATH "/async";
    r.fields = "Content-Type: " JSON_TYPE "\n";
    r.body = buf_slice(&body);
    TRY(exchange(c, &r, why));
    return read_job(c, job, why);
}

static enum shoal_err pause_for(struct converter_call *c, uint64_t pause_ms, struct errbuf *why)
{
    const struct clock *clock = c->job->ctx->clock;
    clock_pause_until(clock,
                      min_u64(clock_mono_ns(clock) + (pause_ms * NS_PER_MS), c->deadline_ns));
    return goes_on(c, NULL) ? SHOAL_OK : refuse_late(why);
}

/* A job may have run for minutes, so one failed request does not give it up. */
static enum shoal_err ask_about_job(struct converter_call *c, const struct docling_job *job,
                                    const char *route, struct errbuf *why)
{
    char path[sizeof(job->id) + 32];
    struct converter_request r = job->request;
    (void)snprintf(path, sizeof(path), "%s/%s", route, job->id);
    r.path = path;
    for (unsigned tries = 1;; tries++) {
        const enum shoal_err answered = exchange(c, &r, why);
        if (answered != SHOAL_EIO || tries == JOB_TRIES_MAX) {
            return answered;
        }
        err_clear(why);
        TRY(pause_for(c, (uint64_t)tries * JOB_PAUSE_MAX_MS / JOB_TRIES_MAX, why));
    }
}

/* Docling ends a synchronous request after two minutes, but lets a job take any time. */
static enum shoal_err ask_docling(struct converter_call *c, struct slice base, struct errbuf *why)
{
    struct docling_job job = {
        .request = { .base = base, .fields = "", .key_field = "X-Api-Key:", .types = JSON_TYPE }
    };
    TRY(submit_job(c, &job, why));
    for (uint64_t pause_ms = JOB_PAUSE_MIN_MS; !job.is_done;
         pause_ms = min_u64(pause_ms * 3 / 2, JOB_PAUSE_MAX_MS)) {
        TRY(pause_for(c, pause_ms, why));
        TRY(ask_about_job(c, &job, "/v1/status/poll", why));
        TRY(read_job(c, &job, why));
    }
    return ask_about_job(c, &job, "/v1/result", why);
}

/* --- any converter ---------------------------------------------------------------------------- */

static bool take_ending(struct slice *url, const char *ending)
{
    const size_t len = strlen(ending);
    const bool has_it = url->len > len && slice_is(line_from(*url, url->len - len), ending);
    url->len -= has_it ? len : 0;
    return has_it;
}

static enum shoal_err ask_server(struct converter_call *c, const char **type, struct errbuf *why)
{
    const char *address = c->job->converter->words[0];
    const struct slice url = { address, strcspn(address, "?") };
    struct slice base = url;
    (void)take_ending(&base, "/");
    if (take_ending(&base, DOCLING_PATH) || take_ending(&base, DOCLING_PATH "/async")) {
        *type = CONVERSION_DOCLING;
        return ask_docling(c, base, why);
    }
    /* In "http://tika" it is the host. */
    if (take_ending(&base, "/tika") && !line_ends_with_any(base, "/")) {
        *type = CONVERSION_TIKA;
        return ask_tika(c, base, why);
    }
    const struct converter_request r = { .base = url,
                                         .path = "",
                                         .types = "text/markdown text/plain" };
    return put_file(c, r, "text/markdown", why);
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
    const bool is_plain = dot != NULL && dot[1 + strspn(dot + 1, PLAIN_BYTES)] == '\0';
    (void)snprintf(c.name, sizeof(c.name), "document%.16s", is_plain ? dot : "");
    *type = CONVERSION_MARKDOWN;
    model_trail_add(job->ctx->trail, "converter", v->mark + strlen(READER_CONVERTER), v->zone);
    return v->words[0][0] == '/' ? converter__run_command(job, c.name, c.deadline_ns, out, why)
                                 : ask_server(&c, type, why);
}
