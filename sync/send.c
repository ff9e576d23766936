#include "sync/send.h"

#include "base/err_json.h"
#include "base/json/json_literal.h"
#include "base/mem.h"
#include "base/mem_sparse.h"
#include "base/order.h"
#include "base/patience.h"
#include "base/point/backlog_member.h"
#include "base/scope.h"
#include "base/shard_key.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* So many documents refused before one is stored: it is not their fault. */
#define REFUSED_MAX 5
/* Looks at the backlog count against a caller's limits, so they get rarer. */
#define AWAIT_FIRST_NS (100 * NS_PER_MS)
#define AWAIT_LONGEST_NS (2 * NS_PER_S)
/* So many bytes that are only stored weigh as much in a batch as one that is embedded. */
#define STORED_BYTES_WEIGHT 4
/* A grown batch should be embedded in about this time. */
#define GROWN_MS 8000

/* --- progress ------------------------------------------------------------------------------- */

static struct ingest_event look(struct sender *s)
{
    mutex_lock(&s->mutex);
    const struct ingest_event now = { .files_done = s->files_done,
                                      .files_total = s->files_total,
                                      .chunks_done = s->chunks_done,
                                      .text_done = s->estimate.text,
                                      .text_left = estimate_left(&s->estimate) };
    mutex_unlock(&s->mutex);
    return now;
}

/* "0 of 12 files" */
static void show_begin(struct sender *s)
{
    struct ingest_event now = look(s);
    report_progress(s->report, &now);
}

static void show_now(struct sender *s)
{
    struct ingest_event now = look(s);
    if (now.files_done < now.files_total) {
        report_progress(s->report, &now);
    }
}

static void show_end(struct sender *s)
{
    struct ingest_event now = look(s);
    now.files_done = now.files_total;
    now.text_left = 0;
    report_progress(s->report, &now);
}

/* Of a part the text's bytes stand for those of the file, as far as it has so many. */
static void advance(struct sender *s, struct ingest_file *file, size_t text, size_t chunks,
                    bool ends)
{
    mutex_lock(&s->mutex);
    const uint64_t left = file->bytes - file->bytes_sent;
    const uint64_t more = ends || text > left ? left : text;
    file->bytes_sent += more;
    s->files_done += ends;
    s->chunks_done += chunks;
    estimate_take(&s->estimate, file->path, more, text);
    mutex_unlock(&s->mutex);
}

void sender_skip(struct sender *s, struct ingest_file *file)
{
    advance(s, file, 0, 0, true);
    show_now(s);
}

/* --- one request ---------------------------------------------------------------------------- */

static struct buf print_body(struct sender *s, const struct send_text *const *texts, size_t len,
                             bool defers)
{
    const bool tells = s->files_total > 0 && !s->to->is_strict;
    struct buf body;
    struct json_writer w;
    uint64_t files = 0;
    json_begin_body(&w, &body, SEND_BODY_MAX);
    json_open_array(&w, "documents");
    for (size_t i = 0; i < len; i++) {
        sender__put_document(&w, texts[i]);
        files += texts[i]->is_last && texts[i]->kind == SEND_TEXT;
    }
    json_end_array(&w);
    files += look(s).files_done;
    JSON_ADD(&w, KV_IF(!s->to->is_strict, KV_BOOL("skip_errors", true)),
             KV_IF(s->to->set != NULL, KV("set", s->to->set)),
             KV_IF(s->to->set != NULL, KV_BOOL("more", true)),
             KV_IF(defers, KV_BOOL("defer", true)),
             KV_IF(s->to->reuse_from != NULL, KV("reuse_from", s->to->reuse_from)),
             KV_IF(tells, KV("files_done", files)), KV_IF(tells, KV("files_total", s->files_total)),
             KV_IF(s->to->shards > 0 && !s->has_collection,
                   KV_OBJECT("create", KV("shard_number", s->to->shards))),
             shard_key_member(s->to->shard_key));
    json_end_object(&w);
    return body;
}

static void check_original(struct sender *s, const struct send_text *t, struct json_value result)
{
    struct json_value kept;
    if (t->original.len > 0 && t->file->chunks > 0 && !json_get(result, "file", &kept) &&
        !s->has_told_of_originals) {
        report_note_of(s->report, NOTE_NO_ORIGINALS, NULL,
                       "no originals are kept, and each run sends them again: the collection's "
                       "keep_originals is false");
        s->has_told_of_originals = true;
    }
}

static void warn_of_tail(struct sender *s, struct ingest_file *file)
{
    char text[160];
    const int len = snprintf(text, sizeof(text),
                             "%" PRIu64 " rows of a large table are not embedded, except for their "
                             "cells of prose; keywords and SQL find them",
                             file->tail_rows);
    report_warnings(s->report, file->path, slice_make(text, file->tail_rows > 0 ? (size_t)len : 0),
                    &file->is_warned_of);
}

static void take_result(struct sender *s, const struct send_text *t, struct json_value v)
{
    struct ingest_file *file = t->file;
    /* A new file without text is no failure. It gets no document. */
    const bool is_blank = err_detail_of(v).cause == ERR_CAUSE_NO_TEXT;
    const struct slice error = is_blank ? SLICE_LIT("") : json_string_or(v, "error", "");
    if (t->kind == SEND_ORIGINAL || (t->kind == SEND_COPY && error.len > 0)) {
        return;
    }
    if (error.len > 0) {
        char why[ERRBUF_TEXT_MAX];
        (void)snprintf(why, sizeof(why), "%.*s", (int)error.len, error.data);
        report_failed(s->report, file->path, why);
        file->is_refused = true;
        file->is_settled = true; /* as long as it is as it is */
    }
    const size_t chunks = (size_t)json_u64_or(v, "chunks", 0);
    const uint64_t truncated = json_u64_or(v, "truncated", 0);
    if (truncated > 0) {
        char text[128];
        (void)snprintf(text, sizeof(text),
                       "the embedder has cut %llu of its passages; their ends are found only by "
                       "their words",
                       (unsigned long long)truncated);
        report_note_of(s->report, NOTE_CUT, file->path, text);
    }
    file->chunks += chunks;
    file->tail_rows += json_u64_or(v, "rows_not_embedded", 0);
    if (t->kind == SEND_DRAFT && !file->is_refused) {
        return;
    }
    struct json_value list, one;
    struct slice line;
    if (json_get(v, "warnings", &list)) { /* The server adds its own to those that were sent. */
        for (struct json_iter it = json_iter(list);
             json_next(&it, NULL, &one) && json_string(one, &line);) {
            if (t->warnings.len == 0 ||
                memmem(t->warnings.data, t->warnings.len, line.data, line.len) == NULL) {
                report_warnings(s->report, file->path, line, &file->is_warned_of);
            }
        }
    }
    if (t->is_last && !file->is_refused) {
        report_warnings(s->report, file->path, buf_slice(&t->warnings), &file->is_warned_of);
        check_original(s, t, v);
        warn_of_tail(s, file);
        if (file->chunks == 0 && file->was_stored) {
            report_note_of(s->report, NOTE_NO_TEXT, file->path,
                           "it has no text any more, so its document is empty");
        } else if (file->chunks == 0 && file->bytes > 0 && t->warnings.len == 0) {
            report_note_of(s->report, NOTE_NO_TEXT, file->path, "it has no text");
        }
        report_stored(s->report, file->chunks, json_string_or(v, "status", ""));
        file->is_settled = true;
    }
    advance(s, file, t->text.len, chunks, t->is_last || file->is_refused);
}

/* The answer has the documents in the order in which they were sent. */
static enum shoal_err take_answer(struct sender *s, const struct send_text *const *texts,
                                  size_t len, struct json_value reply, struct errbuf *why)
{
    struct json_value list;
    struct json_value v;
    if (!json_get(reply, "documents", &list) || json_len(list) != len) {
        return err_set(why, SHOAL_EPROTO, "the server's answer does not fit the request");
    }
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v);) {
        take_result(s, *texts++, v);
    }
    return SHOAL_OK;
}

/* Tells why it waits. While the reason changes or a model is being fetched, something goes on, and
 * there is no end to the patience. */
static void tell_wait(struct sender *s, struct patience *patience, char told[ERRBUF_TEXT_MAX],
                      enum shoal_err rc, const struct errbuf *why)
{
    const char *text = err_why(why, rc);
    const bool is_download = err_has_cause(why, ERR_CAUSE_MODEL_COMING);
    if (strcmp(told, text) == 0 && !is_download) {
        return;
    }
    if (!is_download || told[0] != '\0') { /* A download may turn out to be out of reach. */
        report_note_of(s->report, is_download ? NOTE_DOWNLOAD : NOTE_OTHER, NULL, text);
    }
    if (told[0] == '\0' && !is_download) {
        report_note(s->report, NULL, "trying again for two minutes");
    }
    (void)snprintf(told, ERRBUF_TEXT_MAX, "%s", text);
    patience->until_ns = 0;
}

/* Counts the chunks of the texts that lack their vectors. Strict mode may refuse that filter, and
 * the whole backlog then stands for them. After a success, why->text has the backlog's problem, if
 * any. */
static enum shoal_err count_pending(struct sender *s, const struct send_text *const *texts,
                                    size_t len, uint64_t *out, struct errbuf *why)
{
    SCOPED(buf_release) struct buf body = buf_make(SEND_BODY_MAX);
    SCOPED(json_free) struct json_doc *backlog = NULL;
    SCOPED(json_free) struct json_doc *count = NULL;
    struct json_value reply;
    const char *ids[SEND_TEXTS_MAX];
    TRY(s->to->call(s->to, STORE_BACKLOG, &body, &backlog, &reply, why));
    const struct slice text = json_string_or(reply, "problem", "");
    const struct err_detail detail = err_detail_of(reply);
    const uint64_t all = json_u64_or(reply, "pending", 0);
    if (all == 0 && text.len == 0) {
        *out = 0;
        return SHOAL_OK;
    }
    for (size_t i = 0; i < len; i++) {
        ids[i] = texts[i]->file->id;
    }
    (void)JSON_BUILD(
        &body, KV_BOOL("exact", true), shard_key_member(s->to->shard_key),
        KV_OBJECT(
            "filter",
            KV_OBJECT("must", KV("key", "document"),
                      KV_OBJECT("match", KV_LIST("any", (const void *)ids, len, json_str_type))),
            KV_OBJECT("must_not", KV_OBJECT("is_empty", KV("key", BACKLOG_MEMBER)))));
    const enum shoal_err rc = s->to->call(s->to, STORE_COUNT, &body, &count, &reply, why);
    TRY(rc == SHOAL_EINVAL ? SHOAL_OK : rc);
    *out = rc == SHOAL_OK ? json_u64_or(reply, "count", 0) : all;
    return err_receive(why, SHOAL_OK, text, detail);
}

/* Waits while the backlog embeds the `pending` chunks of the texts, and shows how far it is. */
static enum shoal_err await_vectors(struct sender *s, const struct send_text *const *texts,
                                    size_t len, uint64_t pending, struct errbuf *why)
{
    const struct clock *clock = s->to->clock;
    uint64_t advanced_ms = clock_mono_ms(clock);
    uint64_t pause_ns = AWAIT_FIRST_NS;
    uint64_t bytes = 0;
    for (size_t i = 0; i < len; i++) {
        bytes += texts[i]->text.len;
    }
    for (uint64_t left = pending, least = pending; left > 0;) {
        struct errbuf problem = { 0 };
        struct ingest_event now = look(s);
        const uint64_t done = bytes * (pending - least) / pending;
        now.text_done += done;
        now.text_left -= done < now.text_left ? done : now.text_left;
        report_progress(s->report, &now);
        if (report_is_canceled(s->report)) {
            return SHOAL_ECANCELED;
        }
        clock_pause_until(clock, clock_mono_ns(clock) + pause_ns);
        pause_ns += pause_ns < AWAIT_LONGEST_NS ? pause_ns / 4 : 0;
        const enum shoal_err rc = count_pending(s, texts, len, &left, &problem);
        if (rc != SHOAL_OK && !patience_helps((int)rc)) {
            return err_repeat(why, rc, &problem);
        }
        const bool is_download = err_has_cause(&problem, ERR_CAUSE_MODEL_COMING);
        if (is_download) {
            report_note_of(s->report, NOTE_DOWNLOAD, NULL, problem.text);
        }
        if (left < least || is_download) {
            advanced_ms = clock_mono_ms(clock);
        }
        least = left < least ? left : least;
        const bool has_problem = problem.text[0] != '\0';
        if ((left > 0 && err_has_cause(&problem, ERR_CAUSE_MODEL_MISSING)) ||
            clock_mono_ms(clock) - advanced_ms >
                (has_problem ? s->to->wait_ms : STORE_TIMEOUT_MS)) {
            (void)err_set(why, SHOAL_EUNAVAILABLE,
                          "%s is stored, but %" PRIu64 " passages still wait for their vectors%s%s",
                          texts[0]->file->id, left, has_problem ? ": " : "", problem.text);
            return err_because(why, problem.detail.cause, SHOAL_EUNAVAILABLE);
        }
    }
    return SHOAL_OK;
}

/* Only what was embedded tells the speed: unchanged texts are quick, and the next may be new. */
static void grow_batches(struct sender *s, const struct send_text *const *texts, size_t len,
                         struct json_value reply, uint64_t took_ms)
{
    struct json_value v;
    uint64_t bytes = 0;
    size_t i = 0;
    if (json_u64_or(reply, "tokens", 0) == 0 || !json_get(reply, "documents", &v)) {
        return;
    }
    for (struct json_iter it = json_iter(v); i < len && json_next(&it, NULL, &v); i++) {
        bytes += slice_is(json_string_or(v, "status", ""), "unchanged") ? 0 : texts[i]->text.len;
    }
    bytes = bytes * GROWN_MS / max_u64(took_ms, 1);
    s->grown_bytes = min_u64(max_u64(bytes, SEND_BYTES_MAX), SEND_DEFERRED_BYTES_MAX);
}

static enum shoal_err call(struct sender *s, const struct send_text *const *texts, size_t len,
                           bool awaits, struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_value reply;
    struct buf body = print_body(s, texts, len, s->to->defers || awaits);
    err_clear(why);
    const uint64_t begin_ms = clock_mono_ms(s->to->clock);
    const enum shoal_err rc = s->to->call(s->to, s->to->set != NULL ? STORE_MIRROR : STORE_PUT,
                                          &body, &doc, &reply, why);
    buf_release(&body);
    TRY(rc);
    grow_batches(s, texts, len, reply, clock_mono_ms(s->to->clock) - begin_ms);
    if (awaits) {
        TRY(await_vectors(s, texts, len, json_u64_or(reply, "pending", 0), why));
    }
    return take_answer(s, texts, len, reply, why);
}

/* Texts are left to the backlog if they have not been embedded in time. A strict store has short
 * requests, so a text that is longer than a whole batch goes there at once. */
static enum shoal_err call_or_defer(struct sender *s, const struct send_text *const *texts,
                                    size_t len, struct errbuf *why)
{
    const bool may_defer = s->to->wait_ms > 0 && !s->to->defers && len > 0;
    bool is_long = false;
    for (size_t i = 0; may_defer && s->to->is_strict && i < len; i++) {
        is_long = is_long || texts[i]->text.len > max_u64(SEND_BYTES_MAX, s->grown_bytes);
    }
    const enum shoal_err rc = is_long ? SHOAL_ETIMEOUT : call(s, texts, len, false, why);
    return rc == SHOAL_ETIMEOUT && may_defer ? call(s, texts, len, true, why) : rc;
}

/* A request is counted first, so whoever withdraws a file is either obeyed or sees the request. */
static enum shoal_err call_unless_withdrawn(struct sender *s, const struct send_text *texts,
                                            size_t len, struct errbuf *why)
{
    const struct send_text *wanted[SEND_TEXTS_MAX] = { NULL };
    size_t wanted_len = 0;
    for (size_t i = 0; i < len; i++) {
        texts[i].file->requests++;
        if (!texts[i].file->is_withdrawn) {
            texts[i].file->was_sent = true;
            wanted[wanted_len++] = &texts[i];
        }
    }
    const bool has_news = wanted_len > 0 || (s->files_total > 0 && !s->to->is_strict);
    const enum shoal_err rc = has_news ? call_or_defer(s, wanted, wanted_len, why) : SHOAL_OK;
    for (size_t i = 0; i < len; i++) {
        texts[i].file->requests--;
    }
    return rc;
}

static size_t weight_of(const struct send_text *t)
{
    const size_t stored = slice_from_str(t->file->metadata).len +
                          slice_from_str(t->file->original).len +
                          slice_from_str(t->file->readers).len;
    return t->text.len + t->original.len + stored / STORED_BYTES_WEIGHT;
}

/* A limit of the collection or the caller may admit only smaller batches. The last text of any
 * batch may exceed its bytes. */
static bool is_grown(const struct sender *s, const struct send_text *texts, size_t len)
{
    size_t bytes = 0;
    for (size_t i = 0; i + 1 < len; i++) {
        bytes += weight_of(&texts[i]);
    }
    return !s->to->defers && (len > SEND_TEXTS || bytes >= SEND_BYTES_MAX);
}

static enum shoal_err put(struct sender *s, const struct send_text *texts, size_t len,
                          struct errbuf *why)
{
    struct patience patience = { .clock = s->to->clock };
    char told[ERRBUF_TEXT_MAX] = "";
    enum shoal_err rc = SHOAL_OK;
    for (bool again = true; again;) {
        rc = call_unless_withdrawn(s, texts, len, why);
        again = rc != SHOAL_ETIMEOUT && !is_grown(s, texts, len) && patience_helps((int)rc) &&
                !err_has_cause(why, ERR_CAUSE_MODEL_FAILED) &&
                !err_has_cause(why, ERR_CAUSE_MODEL_MISSING) && !report_is_canceled(s->report) &&
                (!s->to->is_strict || err_has_cause(why, ERR_CAUSE_MODEL_COMING));
        if (again) {
            tell_wait(s, &patience, told, rc, why);
        }
        again = again && patience_again(&patience, (int)rc);
    }
    return rc;
}

/* --- the threads ---------------------------------------------------------------------------- */

/* Whether it may be about one document, or about how many there are. */
static bool is_of_documents(enum shoal_err rc, const struct errbuf *why)
{
    if (err_has_cause(why, ERR_CAUSE_EMBEDDER) || err_has_cause(why, ERR_CAUSE_VECTOR_MISSING) ||
        err_has_cause(why, ERR_CAUSE_VECTOR_DIM)) {
        return false;
    }
    return rc == SHOAL_EINVAL || rc == SHOAL_EVALIDATION || rc == SHOAL_ECONFLICT ||
           rc == SHOAL_ESESSION || rc == SHOAL_EPARSE || rc == SHOAL_ETOOBIG ||
           rc == SHOAL_EUNSUPPORTED || rc == SHOAL_ETIMEOUT;
}

/* What is refused as a whole is halved until it is known which document is the reason. Not
 * SHOAL_OK: nothing can be stored any more. */
static enum shoal_err send(struct sender *s, const struct send_text *texts, size_t len,
                           struct errbuf *why)
{
    if (report_is_canceled(s->report)) {
        err_clear(why);
        return SHOAL_ECANCELED;
    }
    enum shoal_err rc = put(s, texts, len, why);
    if (rc == SHOAL_OK) {
        s->has_stored = true;
        show_now(s);
        return SHOAL_OK;
    }
    if (is_grown(s, texts, len)) {
        s->stays_small = true;
    } else if (!is_of_documents(rc, why) || len == 0 || s->to->is_strict) {
        return rc;
    }
    if (len > 1) {
        rc = send(s, texts, len / 2, why);
        return rc == SHOAL_OK ? send(s, texts + len / 2, len - len / 2, why) : rc;
    }
    report_failed(s->report, texts->file->path, err_why(why, rc));
    texts->file->is_refused = true;
    advance(s, texts->file, 0, 0, true);
    s->refused++;
    return s->has_stored || s->refused < REFUSED_MAX ? SHOAL_OK : rc;
}

static void release_text(struct send_text *t)
{
    buf_release(&t->text);
    buf_release(&t->warnings);
    buf_release(&t->reader);
    buf_release(&t->original);
}

static void clear(struct send_batch *b)
{
    for (size_t i = 0; i < b->len; i++) {
        release_text(&b->texts[i]);
    }
    b->len = 0;
    b->bytes = 0;
    b->tells_progress = false;
}

/* The first write makes a missing collection. One that exists may still lack the shard key. */
static enum shoal_err store(struct sender *s, const struct send_batch *b, struct errbuf *why)
{
    bool is_there = true;
    if (!s->has_collection && b->len == 0) {
        return SHOAL_OK;
    }
    if (!s->has_collection && (!s->to->is_strict || s->to->shard_key != NULL)) {
        TRY(s->to->find(s->to, &is_there, why));
        s->has_collection = is_there;
    }
    TRY(send(s, b->texts, b->len, why));
    if (!is_there && s->has_stored) {
        char text[ERRBUF_TEXT_MAX];
        (void)snprintf(text, sizeof(text), "created the collection %s", s->to->collection);
        report_note(s->report, NULL, text);
    }
    s->has_collection = s->has_collection || s->has_stored;
    return SHOAL_OK;
}

static void send_batches(void *arg)
{
    struct sender *s = arg;
    mutex_lock(&s->mutex);
    while (!s->is_ending) {
        struct send_batch *b = s->waiting;
        if (b == NULL) {
            cond_wait(&s->changed, &s->mutex);
            continue;
        }
        enum shoal_err rc = s->rc;
        s->waiting = NULL;
        cond_broadcast(&s->changed);
        mutex_unlock(&s->mutex);
        struct errbuf why = { 0 };
        if (rc == SHOAL_OK) {
            rc = store(s, b, &why);
        }
        clear(b);
        mutex_lock(&s->mutex);
        if (s->rc == SHOAL_OK && rc != SHOAL_OK) {
            s->rc = err_repeat(&s->why, rc, &why);
        }
        b->is_under_way = false;
        s->under_way--;
        cond_broadcast(&s->changed);
    }
    mutex_unlock(&s->mutex);
}

/* --- who fills ------------------------------------------------------------------------------ */

static void end_threads(struct sender *s)
{
    mutex_lock(&s->mutex);
    s->is_ending = true;
    cond_broadcast(&s->changed);
    mutex_unlock(&s->mutex);
    for (size_t i = 0; i < SEND_THREADS; i++) {
        thread_join(&s->threads[i]);
    }
}

enum shoal_err sender_start(struct sender *s, const struct document_store *to,
                            struct ingest_report *report, const struct ingest_file *files,
                            size_t len, struct errbuf *why)
{
    *s = (struct sender){ .to = to, .report = report };
    s->batches = mem_sparse((SEND_THREADS + 1) * sizeof(*s->batches));
    if (s->batches == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for the batches of texts");
    }
    s->filling = &s->batches[0];
    for (size_t i = 0; i < len; i++) {
        if (!files[i].is_settled) {
            s->files_total++;
            estimate_add(&s->estimate, files[i].path, files[i].bytes);
        }
    }
    mutex_init(&s->mutex);
    cond_init(&s->changed);
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; i < SEND_THREADS && rc == SHOAL_OK; i++) {
        rc = thread_start(&s->threads[i], "send", send_batches, s, why);
    }
    if (rc != SHOAL_OK) {
        end_threads(s);
        cond_release(&s->changed);
        mutex_release(&s->mutex);
        mem_free(s->batches);
        return rc;
    }
    show_begin(s);
    return SHOAL_OK;
}

/* Waits until at most so many batches are under way. */
static bool await(struct sender *s, size_t most)
{
    mutex_lock(&s->mutex);
    while (s->waiting != NULL || s->under_way > most) {
        cond_wait(&s->changed, &s->mutex);
    }
    const bool ok = s->rc == SHOAL_OK;
    mutex_unlock(&s->mutex);
    return ok;
}

/* The first batch makes the collection, and the parts of a document must arrive in their order. */
static bool may_overtake(const struct sender *s, const struct send_batch *b)
{
    return s->to->defers && s->has_stored && b->len > 0 && b->texts[0].part == 0;
}

static bool hand_over(struct sender *s)
{
    struct send_batch *b = s->filling;
    if (!await(s, may_overtake(s, b) ? SEND_THREADS - 1 : 0)) {
        return false;
    }
    if (b->len == 0 && !b->tells_progress) {
        return true;
    }
    mutex_lock(&s->mutex);
    b->is_under_way = true;
    s->waiting = b;
    s->under_way++;
    s->filling = s->batches;
    while (s->filling->is_under_way) {
        s->filling++;
    }
    cond_broadcast(&s->changed);
    mutex_unlock(&s->mutex);
    return true;
}

static bool copy(struct slice bytes, struct buf *out)
{
    buf_init(out, bytes.len + 1);
    return buf_append_slice(out, bytes) == SHOAL_OK;
}

static bool has_room(struct sender *s, const struct send_batch *b)
{
    const struct send_text *last = &b->texts[b->len - 1];
    if (s->to->defers && last->original.len == 0) {
        return b->len < SEND_DEFERRED_TEXTS && b->bytes < SEND_DEFERRED_BYTES_MAX;
    }
    if (b->len < SEND_TEXTS && b->bytes < SEND_BYTES_MAX) {
        return true;
    }
    /* The batch under way tells how far this one may grow, which would wait for it in any case. */
    return !s->to->defers && s->to->wait_ms > 0 && (s->grown_bytes > 0 || await(s, 0)) &&
           !s->stays_small && b->len < SEND_TEXTS_MAX && b->bytes < s->grown_bytes;
}

bool sender_add(struct sender *s, const struct send_text *text, const struct extract_part *part)
{
    struct send_batch *b = s->filling;
    assert(b->len < SEND_TEXTS_MAX && text->file->id != NULL);
    struct send_text *t = &b->texts[b->len];
    *t = *text;
    if (!copy(part->text, &t->text) || !copy(part->warnings, &t->warnings) ||
        !copy(part->reader, &t->reader)) {
        release_text(t);
        report_failed(s->report, text->file->path, "out of memory");
        return false;
    }
    b->len++;
    b->bytes += weight_of(t);
    return (t->name == NULL && has_room(s, b)) || hand_over(s); /* Conversions share no deadline. */
}

bool sender_scan(struct sender *s, const struct ingest_file *file, uint32_t page, uint32_t pages)
{
    struct ingest_event now = look(s);
    now.path = file->path;
    now.page = page;
    now.pages = pages;
    report_progress(s->report, &now);
    s->filling->tells_progress = s->to->defers; /* The server forgets it after a minute. */
    return !report_is_canceled(s->report) &&
           ((s->filling->len == 0 && !s->to->defers) || hand_over(s));
}

bool sender_flush(struct sender *s)
{
    return hand_over(s) && await(s, 0);
}

enum shoal_err sender_end(struct sender *s, struct errbuf *why)
{
    (void)sender_flush(s);
    s->filling->tells_progress = s->to->defers; /* Files without a text have not been counted. */
    (void)sender_flush(s);
    end_threads(s);
    const enum shoal_err rc = s->rc;
    if (rc == SHOAL_OK && s->has_stored) {
        show_end(s);
    }
    for (size_t i = 0; i <= SEND_THREADS; i++) {
        clear(&s->batches[i]);
    }
    mem_free(s->batches);
    conversions_release(&s->conversions);
    cond_release(&s->changed);
    mutex_release(&s->mutex);
    return rc == SHOAL_OK ? SHOAL_OK : err_pass(why, &s->why);
}
