#include "server/rag/answer/ask_reply.h"

#define EVENT_MAX (8u << 20)

struct event {
    struct buf text;
    struct json_writer w;
};

static void begin(struct event *v, const char *type)
{
    buf_init(&v->text, EVENT_MAX);
    json_writer_init(&v->w, &v->text);
    json_begin_object(&v->w);
    json_member_str(&v->w, "type", type);
}

static enum shoal_err end(struct event *v, struct ask_reply *e)
{
    json_end_object(&v->w);
    const enum shoal_err rc = v->text.failed;
    if (rc == SHOAL_OK && !e->stopped) {
        e->stopped = !e->listener->emit(e->listener->arg, buf_slice(&v->text));
    }
    buf_release(&v->text);
    return rc;
}

static void put_ms(struct json_writer *w, const char *key, uint64_t ns)
{
    const uint64_t us = ns / 1000; /* digits below it are noise */
    json_member_f64(w, key, (double)us / 1000.0);
}

enum shoal_err ask_reply_passages(struct ask_reply *e, const struct passages *p)
{
    struct event v;
    begin(&v, "passages");
    json_key(&v.w, "passages");
    json_begin_array(&v.w);
    for (size_t i = 0; i < p->len; i++) {
        passage_print(&v.w, &p->list[i], i + 1, true);
    }
    json_end_array(&v.w);
    coverage_print(&p->coverage, &v.w);
    return end(&v, e);
}

enum shoal_err ask_reply_token(struct ask_reply *e, struct slice text)
{
    struct event v;
    begin(&v, "token");
    json_member_string(&v.w, "text", text);
    return end(&v, e);
}

static void put_said(struct json_writer *w, const struct ask_outcome *o, const struct ask_said *s)
{
    json_begin_object(w);
    json_member_string(w, "text", slice_make(o->answer.data + s->begin, s->end - s->begin));
    json_member_u64(w, "passage", s->cited + 1);
    json_member_bool(w, "supported", s->supported);
    json_member_f32(w, "support", s->support);
    json_member_string(w, "quote", s->quote);
    json_end_object(w);
}

enum shoal_err ask_reply_citations(struct ask_reply *e, const struct ask_outcome *o)
{
    struct event v;
    size_t supported = 0;
    begin(&v, "citations");
    json_key(&v.w, "citations");
    json_begin_array(&v.w);
    for (size_t i = 0; i < o->cited_len; i++) {
        passage_print(&v.w, &o->passages->list[o->cited[i]], i + 1, false);
    }
    json_end_array(&v.w);
    json_key(&v.w, "sentences");
    json_begin_array(&v.w);
    for (size_t i = 0; i < o->said_len; i++) {
        put_said(&v.w, o, &o->said[i]);
        supported += o->said[i].supported;
    }
    json_end_array(&v.w);
    json_member_u64(&v.w, "supported", supported);
    json_member_u64(&v.w, "unsupported", o->said_len - supported);
    return end(&v, e);
}

static double tokens_per_second(const struct generate_stats *s)
{
    const uint64_t ns = s->total_ns - s->first_token_ns;
    return s->generated_tokens > 1 && ns > 0 ? (double)(s->generated_tokens - 1) * 1e9 / (double)ns
                                             : 0;
}

static void put_timings(struct json_writer *w, const struct ask_outcome *o)
{
    json_key(w, "timings");
    json_begin_object(w);
    passages_print_timings(w, o->passages);
    put_ms(w, "prompt_ms", o->prompt_ns);
    put_ms(w, "first_token_ms", o->first_token_ns);
    put_ms(w, "generate_ms", o->stats->total_ns);
    put_ms(w, "total_ms", o->total_ns);
    json_member_u64(w, "prompt_tokens", o->stats->prompt_tokens);
    json_member_u64(w, "tokens", o->stats->generated_tokens);
    json_member_f64(w, "tokens_per_second", tokens_per_second(o->stats));
    json_end_object(w);
}

enum shoal_err ask_reply_done(struct ask_reply *e, const struct ask_outcome *o)
{
    struct event v;
    begin(&v, "done");
    json_member_bool(&v.w, "abstained", o->abstained);
    json_member_string(&v.w, "answer", o->answer);
    json_key(&v.w, "notes");
    json_begin_array(&v.w);
    for (size_t i = 0; i < o->notes_len; i++) {
        json_put_string(&v.w, o->notes[i]);
    }
    json_end_array(&v.w);
    json_key(&v.w, "evidence");
    json_begin_object(&v.w);
    json_member_f32(&v.w, "sure", o->evidence.sure);
    json_member_f32(&v.w, "score", o->evidence.score);
    json_member_string(&v.w, "words", o->evidence.words);
    json_member_f32(&v.w, "words_sure", o->evidence.words_sure);
    json_end_object(&v.w);
    /* An answer that no model wrote ends by itself. */
    const char *const finish = o->stats->finish[0] == '\0' ? "stop" : o->stats->finish;
    json_member_string(&v.w, "finish", slice_from_str(o->abstained ? "abstained" : finish));
    put_timings(&v.w, o);
    return end(&v, e);
}

void ask_reply_error(struct ask_reply *e, enum shoal_err rc, const struct errbuf *why)
{
    struct event v;
    begin(&v, "error");
    json_member_string(&v.w, "code", slice_from_str(err_word(rc)));
    json_member_string(&v.w, "message", slice_from_str(err_why(why, rc)));
    (void)end(&v, e);
}
