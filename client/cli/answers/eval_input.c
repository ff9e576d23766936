/* What `shoal eval` and `shoal examples` read: their files, and the streams of answers. */
#include "base/scan.h"
#include "client/cli/answers/eval.h"
#include "client/cli/core/reply.h"
#include "client/cli/transfer/transfer.h"

#include <errno.h>
#include <stdio.h>

#define RESPONSE_BYTES_MAX (64u << 20)

/* --- files ------------------------------------------------------------------------------------ */

static enum shoal_err read_bytes(const char *path, struct buf *out, struct errbuf *why)
{
    char block[BUFSIZ];
    FILE *file = transfer_is_std(path) ? stdin : fopen(path, "rbe");
    if (file == NULL) {
        return err_errno(why, errno, "opening %s", path);
    }
    while (out->failed == SHOAL_OK && !feof(file) && !ferror(file)) {
        (void)buf_append(out, block, fread(block, 1, sizeof(block), file));
    }
    const int problem = ferror(file) ? errno : 0;
    if (file != stdin) {
        (void)fclose(file);
    }
    return problem != 0 ? err_errno(why, problem, "reading %s", path) : out->failed;
}

void eval_print_notes(const struct eval_notes *notes)
{
    for (struct text_lines l = lines_of(buf_slice(&notes->text)); lines_next(&l);) {
        (void)fputs("shoal: ", stderr);
        cli_put_error(l.line);
        (void)fputc('\n', stderr);
    }
}

int eval_read_files(struct eval_questions *qs, const char *questions, const char *judgments)
{
    SCOPED(buf_release) struct buf asked = buf_make(EVAL_BYTES_MAX);
    SCOPED(buf_release) struct buf judged = buf_make(EVAL_BYTES_MAX);
    struct errbuf why = { 0 };
    CLI_TRY(cli_report(read_bytes(questions, &asked, &why), &why));
    CLI_TRY(judgments != NULL ? cli_report(read_bytes(judgments, &judged, &why), &why) : CLI_OK);
    const enum shoal_err read = eval_questions_read(
        qs, (struct eval_file){ questions, &asked },
        (struct eval_file){ judgments, judgments != NULL ? &judged : NULL });
    eval_print_notes(&qs->problems);
    return read == SHOAL_OK ? CLI_OK : CLI_FAILED;
}

/* --- answers ---------------------------------------------------------------------------------- */

/* The events of an answer, put together into the object that a request without a stream gets. */
struct eval_response {
    const struct clock *clock;
    uint64_t first_words_ns; /* 0 until they have come */
    struct buf json;
    struct json_writer writer;
    struct json_doc *with_passages; /* the last event that has them */
};

static bool collect_event(void *arg, const char *json)
{
    struct eval_response *r = arg;
    struct json_doc *doc = NULL;
    const enum shoal_err rc = json_parse(slice_from_str(json), &doc, NULL);
    if (rc != SHOAL_OK) {
        r->json.failed = rc;
        return false;
    }
    const bool is_token = json_has_string(json_root(doc), "type", "token");
    if (r->first_words_ns == 0 && (is_token || json_has_string(json_root(doc), "type", "done"))) {
        r->first_words_ns = clock_mono_ns(r->clock);
    }
    struct slice key;
    struct json_value v;
    const bool is_kept = !is_token && !json_has_string(json_root(doc), "type", "step");
    for (struct json_iter it = json_iter(json_root(doc)); is_kept && json_next(&it, &key, &v);) {
        if (!slice_is(key, "type") && !slice_is(key, "passages")) {
            json_key_slice(&r->writer, key);
            json_put_value(&r->writer, v);
        }
    }
    const bool has_passages = json_get(json_root(doc), "passages", &v);
    json_free(has_passages ? r->with_passages : doc);
    r->with_passages = has_passages ? doc : r->with_passages;
    return r->json.failed == SHOAL_OK;
}

enum shoal_err eval_ask(const struct cli *cli, const char *collection, const struct json_kv *body,
                        struct eval_reply *out, struct errbuf *why)
{
    struct eval_response r = { .clock = cli->clock };
    SCOPED(buf_release) struct buf request = buf_make(EVAL_BODY_BYTES_MAX);
    char text[SHOAL_WHY_MAX];
    TRY(json_build(&request, body));
    TRY_ALLOC(buf_cstr(&request));
    json_begin_body(&r.writer, &r.json, RESPONSE_BYTES_MAX);
    const uint32_t flags = (config_bool(cli->options, "trace") ? SHOAL_ASK_TRACE : 0U) |
                           (config_is_set(cli->options, "timeout") ? SHOAL_ASK_DEADLINE : 0U);
    const int status = shoal_ask(cli->db, collection, request.data, flags, collect_event, &r, text);
    struct json_value passages;
    if (r.with_passages != NULL && json_get(json_root(r.with_passages), "passages", &passages)) {
        json_member_value(&r.writer, "passages", passages);
    }
    json_free(r.with_passages);
    json_end_object(&r.writer);
    SCOPED(buf_release) struct buf json = r.json;
    if (json.failed != SHOAL_OK) {
        return err_set(why, json.failed, "the response: %s", err_text(json.failed));
    }
    if (status != SHOAL_E_OK) {
        return err_set(why, (enum shoal_err)status, "%s", text);
    }
    TRY(json_parse(buf_slice(&json), &out->doc, why));
    out->result = json_root(out->doc);
    out->warning = cli_text(out->result, "warning", "");
    out->first_words_ns = r.first_words_ns;
    return SHOAL_OK;
}
