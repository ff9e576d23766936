#include "client/eval/call.h"

#include "base/json/json_members.h"
#include "client/eval/report.h"
#include "client/handle.h"

static enum shoal_err send_request(void *arg, size_t side, const char *route,
                                   const struct json_kv *body, struct eval_reply *out,
                                   struct errbuf *why)
{
    const struct shoal_eval *what = arg;
    SCOPED(buf_release) struct buf text = buf_make(EVAL_BODY_BYTES_MAX);
    TRY(json_build(&text, body));
    TRY_ALLOC(buf_cstr(&text));
    const char *result = what->send(side, route, text.data);
    TRY(result == NULL ? SHOAL_ECANCELED : json_parse(slice_from_str(result), &out->doc, why));
    out->result = json_root(out->doc);
    out->warning = json_string_or(out->result, "warning", "");
    return SHOAL_OK;
}

static void tell_progress(void *arg, size_t done, size_t total)
{
    const struct shoal_eval *what = arg;
    what->progress(done, total);
}

static enum shoal_err read_files(const struct shoal_eval *what, struct eval_questions *qs)
{
    SCOPED(buf_release) struct buf questions = buf_make(EVAL_BYTES_MAX);
    SCOPED(buf_release) struct buf judgments = buf_make(EVAL_BYTES_MAX);
    TRY(buf_append(&questions, what->questions, what->questions_len));
    TRY(buf_append(&judgments, what->judgments, what->judgments_len));
    return eval_questions_read(
        qs, (struct eval_file){ "the queries", &questions },
        (struct eval_file){ "the judgments", what->judgments != NULL ? &judgments : NULL });
}

static enum shoal_err add_side(struct eval_run *run, const struct shoal_eval_side *given,
                               struct errbuf *why)
{
    struct eval_side *side = &run->sides[run->sides_len++];
    struct slice name;
    struct json_value v;
    side->name = given->name;
    TRY(json_parse(slice_from_str(given->settings), &side->settings, why));
    for (struct json_iter it = json_iter(json_root(side->settings)); json_next(&it, &name, &v);) {
        TRY(eval_check_setting(name, name, run->measures, why));
    }
    return SHOAL_OK;
}

static enum shoal_err evaluate(struct shoal_eval *what, struct buf *json, struct buf *text,
                               struct errbuf *why)
{
    SCOPED(eval_questions_release) struct eval_questions qs = eval_questions_make();
    SCOPED(eval_run_release)
    struct eval_run run = {
        .questions = &qs,
        .cutoff = what->cutoff != 0 ? what->cutoff : EVAL_CUTOFF_DEFAULT,
        .clock = clock_real(),
        .send = send_request,
        .on_question = what->progress != NULL ? tell_progress : NULL,
        .arg = what,
    };
    if (what->measures != NULL) {
        TRY(eval_parse_measures(slice_from_str(what->measures), &run.measures, why));
    }
    const enum shoal_err read = read_files(what, &qs);
    TRY(buf_append_slice(text, buf_slice(&qs.problems.text)));
    TRY(read);
    TRY(eval_plan(&run, why));
    if (what->cutoff != 0) {
        TRY(eval_check_setting(SLICE_LIT("cutoff"), SLICE_LIT("cutoff"), run.measures, why));
    }
    for (size_t i = 0; i < EVAL_SIDES_MAX && what->sides[i].name != NULL; i++) {
        TRY(add_side(&run, &what->sides[i], why));
    }
    TRY(eval_perform(&run, why));
    TRY(eval_report_json(&run, json));
    TRY(eval_report_text(&run, text));
    return buf_cstr(json) != NULL && buf_cstr(text) != NULL ? SHOAL_OK : SHOAL_ENOMEM;
}

int shoal_eval(const struct shoal_eval *what, char **json, char **text, char *why)
{
    SCOPED(buf_release) struct buf report = buf_make(EVAL_REPORT_BYTES_MAX);
    SCOPED(buf_release) struct buf lines = buf_make(EVAL_REPORT_BYTES_MAX);
    struct shoal_eval own = *what;
    struct errbuf err = { 0 };
    size_t len = 0;
    const enum shoal_err rc = evaluate(&own, &report, &lines, &err);
    *json = rc == SHOAL_OK ? buf_detach(&report, &len) : NULL;
    *text = lines.len > 0 && buf_cstr(&lines) != NULL ? buf_detach(&lines, &len) : NULL;
    return handle__finish(rc, &err, why);
}
