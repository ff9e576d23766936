/* The HTTP API over a gateway without data, with a generator that answers by script, both as a real
 * HTTP server and as calls of the wire. cmocka.h and what it needs come before this. */
#ifndef SHOAL_TESTS_RAG_REST_FIXTURE_H
#define SHOAL_TESTS_RAG_REST_FIXTURE_H

#include "base/mem.h"
#include "base/rand.h"
#include "base/thread.h"
#include "limit/limit.h"
#include "models/routing/model_router.h"
#include "rag/process/rag_engine.h"
#include "server/front/http/rest.h"
#include "server/front/http/routes.h"
#include "server/gateway/gateway_config.h"
#include "tests/support/http_client.h"
#include "wire/message.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ANY_PORT "tcp://127.0.0.1:0"
#define SCRIPT_DIM 3
#define SCRIPT_PIECES_MAX 8
#define SCRIPT_STREAM 77

/* What the generator does, and what it was asked. */
struct script {
    struct mutex mutex;
    struct cond changed;
    /* guarded by mutex */
    const char *pieces[SCRIPT_PIECES_MAX]; /* a text, or the whole piece if it begins with "{" */
    uint32_t pieces_len;
    const char *finish;  /* "stop" unless set */
    enum shoal_err fail; /* of opening a stream, and of embedding */
    bool breaks;         /* the stream ends in an error after its pieces */
    bool endless;        /* pieces without end, until cancelled */
    bool silent;         /* no piece comes, until cancelled */
    const char *reply;   /* to a call, such as "rank" */
    unsigned opened, canceled, embedded;
    char request[8192]; /* the last one, JSON */
};

struct rest_fixture {
    struct script script;
    struct transport *transport;
    struct transport_listener *listener;
    struct peers *peers;
    struct rag_engine rag;
    struct model_router *model_router; /* of `rag` */
    struct directory *directory;
    struct metrics *metrics;
    struct limiter *limiter;
    struct gateway *gateway;
    struct operator_keys keys;
    struct service *service;
    struct rest *rest;
    struct http_server *server;
    struct http_client client;
    bool ready;
    size_t live;
};

/* --- the generator -------------------------------------------------------------------------- */

static inline void script_piece(struct script *s, uint32_t i, struct buf *out)
{
    struct json_writer w;
    bool last = !s->endless && i == s->pieces_len;
    if (!last && !s->endless && s->pieces[i][0] == '{') {
        (void)buf_append_str(out, s->pieces[i]);
        return;
    }
    json_writer_init(&w, out);
    json_begin_object(&w);
    if (!last) {
        json_key(&w, "text");
        json_put_str(&w, s->endless ? "more " : s->pieces[i]);
    } else {
        json_key(&w, "finish");
        json_put_str(&w, s->breaks ? "failed" : s->finish == NULL ? "stop" : s->finish);
        json_key(&w, "prompt_tokens");
        json_put_u64(&w, 7);
        json_member_u64(&w, "cached_tokens", 3);
        json_key(&w, "generated_tokens");
        json_put_u64(&w, s->pieces_len);
        if (s->breaks) {
            json_key(&w, "code");
            json_put_u64(&w, SHOAL_EIO);
            json_key(&w, "error");
            json_put_str(&w, "the model broke");
        }
    }
    json_end_object(&w);
}

static inline void script_next(struct script *s, const struct frame *f, uint32_t from,
                               struct buf *reply)
{
    struct slice pieces[SCRIPT_PIECES_MAX + 1];
    struct buf texts[SCRIPT_PIECES_MAX + 1];
    uint32_t len = s->silent ? 0 : s->endless ? 1 : s->pieces_len + 1 - from;
    for (uint32_t i = 0; i < len; i++) {
        buf_init(&texts[i], 4096);
        script_piece(s, from + i, &texts[i]);
        pieces[i] = buf_slice(&texts[i]);
    }
    const struct wire_stream_pieces msg = { .pieces_len = len,
                                            .pieces = pieces,
                                            .done = !s->endless && !s->silent };
    (void)wire_reply_stream_pieces(reply, f->kind, f->trace_id, &msg);
    for (uint32_t i = 0; i < len; i++) {
        buf_release(&texts[i]);
    }
}

static inline void script_embed(struct script *s, const struct frame *f, struct arena *arena,
                                struct buf *reply)
{
    struct wire_embed msg;
    struct errbuf why;
    float vectors[128 * SCRIPT_DIM];
    if (wire_decode_embed(f, arena, &msg, &why) != SHOAL_OK || msg.texts_len > 128) {
        return;
    }
    for (uint32_t i = 0; i < msg.texts_len * SCRIPT_DIM; i++) {
        vectors[i] = i % SCRIPT_DIM == 0 ? 1.0f : 0.25f * (float)(i % SCRIPT_DIM);
    }
    s->embedded += msg.texts_len;
    const struct wire_embed_reply out = {
        .texts_len = msg.texts_len, .dim = SCRIPT_DIM, .vectors = vectors, .tokens = 5
    };
    (void)wire_reply_embed_reply(reply, f->kind, f->trace_id, &out);
}

static inline void script_open(struct script *s, const struct frame *f, struct arena *arena,
                               struct buf *reply)
{
    struct wire_call call;
    struct errbuf why;
    uint64_t id = SCRIPT_STREAM;
    if (wire_decode_call(f, arena, &call, &why) != SHOAL_OK) {
        return;
    }
    s->opened++;
    cond_broadcast(&s->changed);
    snprintf(s->request, sizeof(s->request), "%.*s", (int)call.json.len, call.json.data);
    if (f->kind == WIRE_CALL) {
        const struct slice json = slice_from_str(s->reply);
        (void)wire_reply_json(reply, f->kind, f->trace_id, &json);
        return;
    }
    (void)wire_reply_stream_id(reply, f->kind, f->trace_id, &id);
}

static inline void script_answer(void *arg, struct transport_exchange *x, struct slice message)
{
    struct script *s = arg;
    struct frame f;
    struct errbuf why;
    struct wire_stream_ref ref;
    struct arena arena;
    struct buf reply;
    const struct slice nothing = SLICE_LIT("{}");
    arena_init(&arena, 1u << 20);
    buf_init(&reply, 1u << 20);
    mutex_lock(&s->mutex);
    if (frame_decode(message, &f, &why) != SHOAL_OK) {
        f.kind = 0;
    }
    if (s->fail != SHOAL_OK) {
        (void)frame_encode_error(&reply, f.kind, f.trace_id, s->fail, "scripted failure");
    } else if (f.kind == WIRE_EMBED) {
        script_embed(s, &f, &arena, &reply);
    } else if (f.kind == WIRE_STREAM_OPEN || (f.kind == WIRE_CALL && s->reply != NULL)) {
        script_open(s, &f, &arena, &reply);
    } else if (wire_decode_stream_ref(&f, &arena, &ref, &why) == SHOAL_OK) {
        if (f.kind == WIRE_STREAM_NEXT) {
            script_next(s, &f, ref.from, &reply);
        } else {
            s->canceled++;
            cond_broadcast(&s->changed);
            (void)wire_reply_json(&reply, f.kind, f.trace_id, &nothing);
        }
    }
    mutex_unlock(&s->mutex);
    transport_answer(x, buf_slice(&reply));
    buf_release(&reply);
    arena_release(&arena);
}

/* Has the generator answer with these pieces, and then finish so. */
#define SCRIPT(f, how, ...) script_set(&(f)->script, how, (const char *[]){ __VA_ARGS__, NULL })

static inline void script_set(struct script *s, const char *finish, const char *const *pieces)
{
    mutex_lock(&s->mutex);
    s->finish = finish;
    for (s->pieces_len = 0; pieces[s->pieces_len] != NULL; s->pieces_len++) {
        s->pieces[s->pieces_len] = pieces[s->pieces_len];
    }
    mutex_unlock(&s->mutex);
}

static inline void await_opened(struct script *s)
{
    mutex_lock(&s->mutex);
    while (s->opened == 0) {
        cond_wait(&s->changed, &s->mutex);
    }
    mutex_unlock(&s->mutex);
}

static inline void await_cancel(struct script *s)
{
    mutex_lock(&s->mutex);
    while (s->canceled == 0) {
        cond_wait(&s->changed, &s->mutex);
    }
    mutex_unlock(&s->mutex);
}

/* --- fixture -------------------------------------------------------------------------------- */

static inline bool fixture_ready(void *arg)
{
    return ((struct rest_fixture *)arg)->ready;
}

static inline void must(enum shoal_err rc, const struct errbuf *why)
{
    if (rc != SHOAL_OK) {
        fail_msg("%s", err_why(why, rc));
    }
}

static inline void register_script(struct rest_fixture *f)
{
    char text[512];
    (void)snprintf(
        text, sizeof(text),
        "{\"release\":6,\"name\":\"g\",\"url\":\"%s\",\"models\":["
        "{\"name\":\"mapper\",\"kind\":\"embedder\",\"dim\":3,\"context\":512},"
        "{\"name\":\"talker\",\"kind\":\"generator\",\"context\":2048,\"parameters\":1000,"
        "\"version\":2}%s]}",
        transport_listener_url(f->listener),
        f->script.reply == NULL ? "" : ",{\"name\":\"ranker\",\"kind\":\"reranker\"}");
    struct json_doc *doc = NULL;
    struct errbuf why = { 0 };
    must(json_parse(slice_from_str(text), &doc, &why), &why);
    must(model_router_register(f->model_router, json_root(doc), &why), &why);
    json_free(doc);
}

static inline void start_rest(struct rest_fixture *f, const char *limits)
{
    struct errbuf why = { 0 };
    if (limits != NULL) {
        struct limit_rules rules;
        must(limit_rules_parse(slice_from_str(limits), &rules, &why), &why);
        const struct limiter_config config = { .rules = &rules,
                                               .tenants_max = 100,
                                               .rand = rand_system() };
        must(limiter_local_new(&config, &f->limiter, &why), &why);
    }
    /* Of a catalog that never answers: there are no collections. */
    const struct directory_config directory = { .transport = f->transport,
                                                .clock = clock_real(),
                                                .rand = rand_system(),
                                                .join = "tcp://127.0.0.1:1" };
    must(directory_open(&directory, &f->directory, &why), &why);
    const struct gateway_config gateway = {
        .directory = f->directory,
        .peers = f->peers,
        .limiter = f->limiter,
        .module = &f->rag,
        .metrics = f->metrics,
        .clock = clock_real(),
        .rand = rand_system(),
    };
    must(gateway_new(&gateway, &f->gateway), &why);
    const struct service_config config = { .gateway = f->gateway,
                                           .version = "1.2.3",
                                           .name = "test",
                                           .roles = "gateway",
                                           .keys = f->keys,
                                           .ready = fixture_ready,
                                           .arg = f };
    must(service_new(&config, &f->service), &why);
    must(rest_new(f->service, &f->rest, &why), &why);
    const struct http_config http = { .address = "127.0.0.1:0",
                                      .app = rest_http_app(f->rest),
                                      .clock = clock_real(),
                                      .rand = rand_system(),
                                      .body_bytes_max = 1u << 20 };
    must(http_server_new(&http, &f->server, &why), &why);
    http_client_open(&f->client, http_server_address(f->server));
}

static inline int rest_setup_with_keys(void **state, const char *limits, struct operator_keys keys)
{
    struct rest_fixture *f = calloc(1, sizeof(*f));
    struct errbuf why = { 0 };
    if (f == NULL) {
        return -1;
    }
    f->live = mem_live();
    f->client.fd = -1;
    f->ready = true;
    f->keys = keys;
    mutex_init(&f->script.mutex);
    cond_init(&f->script.changed);
    must(metrics_new(&f->metrics), &why);
    must(transport_nng_new(0, clock_real(), &f->transport, &why), &why);
    must(transport_listen(f->transport, ANY_PORT, script_answer, &f->script, &f->listener, &why),
         &why);
    must(peers_new(f->transport, &f->peers), &why);
    must(rag_engine_open(&f->rag, f->peers, clock_real(), f->metrics), &why);
    f->model_router = f->rag.parts.router;
    register_script(f);
    start_rest(f, limits);
    *state = f;
    return 0;
}

static inline int rest_setup(void **state, const char *limits)
{
    return rest_setup_with_keys(state, limits, (struct operator_keys){ 0 });
}

static inline int rest_teardown(void **state)
{
    struct rest_fixture *f = *state;
    http_client_close(&f->client);
    http_server_free(f->server);
    service_stop(f->service);
    rest_free(f->rest);
    service_free(f->service);
    gateway_free(f->gateway);
    directory_close(f->directory);
    limiter_free(f->limiter);
    rag_engine_close(&f->rag);
    peers_free(f->peers);
    transport_listener_free(f->listener);
    transport_free(f->transport);
    metrics_free(f->metrics);
    cond_release(&f->script.changed);
    mutex_release(&f->script.mutex);
    int leaked = mem_live() != f->live;
    free(f);
    return leaked ? -1 : 0;
}

/* --- asking --------------------------------------------------------------------------------- */

static inline struct http_reply ask_with(struct rest_fixture *f, const char *line,
                                         const char *fields, const char *body)
{
    static char text[1u << 16];
    int n = snprintf(text, sizeof(text),
                     "%s HTTP/1.1\r\nHost: localhost\r\n%sContent-Length: %zu\r\n\r\n%s", line,
                     fields, strlen(body), body);
    assert_true(n > 0 && (size_t)n < sizeof(text));
    return http_client_ask(&f->client, text);
}

static inline struct http_reply ask(struct rest_fixture *f, const char *line, const char *body)
{
    return ask_with(f, line, "", body);
}

static inline void assert_status(struct http_reply r, int status)
{
    if (r.status != status) {
        fail_msg("got %d \"%s\", wanted %d", r.status, r.body == NULL ? "" : r.body, status);
    }
}

static inline void assert_has(struct http_reply r, const char *part)
{
    if (r.body == NULL || strstr(r.body, part) == NULL) {
        fail_msg("\"%s\" does not hold \"%s\"", r.body == NULL ? "" : r.body, part);
    }
}

static inline void assert_lacks(struct http_reply r, const char *part)
{
    if (r.body != NULL && strstr(r.body, part) != NULL) {
        fail_msg("\"%s\" holds \"%s\"", r.body, part);
    }
}

static inline void assert_field(struct http_reply r, const char *name, const char *value)
{
    const char *got = http_reply_field(&r, name);
    if (got == NULL || strcmp(got, value) != 0) {
        fail_msg("%s: %s, wanted %s", name, got == NULL ? "(none)" : got, value);
    }
}

#endif
