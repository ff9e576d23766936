#include "client/ingest/ingest_send.h"

#include "client/patience.h"
#include "client/shard_key.h"
#include "slm/hub/pull.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#define BODY_MAX (64u << 20)
/* So many documents refused before one is stored: it is not their fault. */
#define REFUSED_MAX 5

/* --- progress ------------------------------------------------------------------------------- */

static struct shoal_ingest_event look(struct sender *s)
{
    mutex_lock(&s->mutex);
    const struct shoal_ingest_event now = { .files_done = s->files_done,
                                            .files_total = s->files_total,
                                            .text_done = s->estimate.text,
                                            .text_left = estimate_left(&s->estimate) };
    mutex_unlock(&s->mutex);
    return now;
}

/* "0 of 12 files" */
static void show_begin(struct sender *s)
{
    struct shoal_ingest_event now = look(s);
    report_progress(s->to->report, &now);
}

static void show_now(struct sender *s)
{
    struct shoal_ingest_event now = look(s);
    if (now.files_done < now.files_total) {
        report_progress(s->to->report, &now);
    }
}

static void show_end(struct sender *s)
{
    struct shoal_ingest_event now = look(s);
    now.files_done = now.files_total;
    now.text_left = 0;
    report_progress(s->to->report, &now);
}

/* Of a part the text's bytes stand for those of the file, as far as it has so many. */
static void advance(struct sender *s, struct ingest_file *file, size_t text, bool ends)
{
    mutex_lock(&s->mutex);
    const uint64_t left = file->bytes - file->bytes_sent;
    const uint64_t more = ends || text > left ? left : text;
    file->bytes_sent += more;
    s->files_done += ends;
    estimate_take(&s->estimate, file->path, more, text);
    mutex_unlock(&s->mutex);
}

void sender_skip(struct sender *s, struct ingest_file *file)
{
    advance(s, file, 0, true);
    show_now(s);
}

/* --- one request ---------------------------------------------------------------------------- */

static void put_pair(struct json_writer *w, const char *key, const char *value)
{
    json_key(w, key);
    json_put_str(w, value);
}

static void put_number(struct json_writer *w, const char *key, uint64_t value)
{
    json_key(w, key);
    json_put_u64(w, value);
}

static void put_document(struct json_writer *w, const struct send_text *t)
{
    json_begin_object(w);
    put_pair(w, "id", t->file->id);
    if (t->file->copy == NULL) {
        put_pair(w, "source", t->file->address);
    }
    put_pair(w, "type", t->type);
    put_pair(w, "hash", t->file->hash);
    put_number(w, "size", t->file->bytes);
    if (t->line > 0) {
        put_number(w, "line", t->line);
    }
    if (t->is_part) {
        put_number(w, "part", t->part);
        json_key(w, "last");
        json_put_bool(w, t->is_last);
    }
    json_key(w, "text");
    json_put_string(w, buf_slice(&t->text));
    json_end_object(w);
}

static void print_body(struct sender *s, const struct send_text *texts, size_t len, struct buf *out)
{
    struct json_writer w;
    uint64_t files = 0;
    json_writer_init(&w, out);
    json_begin_object(&w);
    json_key(&w, "documents");
    json_begin_array(&w);
    for (size_t i = 0; i < len; i++) {
        put_document(&w, &texts[i]);
        files += texts[i].is_last;
    }
    json_end_array(&w);
    json_key(&w, "skip_errors");
    json_put_bool(&w, true);
    mutex_lock(&s->mutex);
    files += s->files_done;
    mutex_unlock(&s->mutex);
    put_number(&w, "files_done", files);
    put_number(&w, "files_total", s->files_total);
    shard_key_put(&w, s->to->shard_key);
    json_end_object(&w);
}

static void take_result(struct sender *s, const struct send_text *t, struct json_value v)
{
    struct ingest_file *file = t->file;
    const struct slice error = target_text(v, "error");
    if (error.len > 0) {
        char why[SHOAL_WHY_MAX];
        (void)snprintf(why, sizeof(why), "%.*s", (int)error.len, error.data);
        report_failed(s->to->report, file->path, why);
        file->is_refused = true;
        file->is_settled = true; /* as long as it is as it is */
    }
    const size_t chunks = (size_t)target_number(v, "chunks");
    file->chunks += chunks;
    if (t->is_last && !file->is_refused) {
        report_stored(s->to->report, file->chunks);
        file->is_settled = true;
    }
    advance(s, file, t->text.len, t->is_last || file->is_refused);
}

/* The answer has the documents in the order in which they were sent. */
static bool take_answer(struct sender *s, const struct send_text *texts, size_t len,
                        const char *json)
{
    struct json_doc *doc = NULL;
    struct json_value result;
    struct json_value list;
    struct json_value v;
    bool ok = json_parse(slice_from_str(json), &doc, NULL) == SHOAL_OK &&
              json_get(json_root(doc), "result", &result) && json_get(result, "documents", &list) &&
              json_len(list) == len;
    size_t i = 0;
    for (struct json_iter it = json_iter(ok ? list : json_root(doc));
         ok && json_next(&it, NULL, &v);) {
        take_result(s, &texts[i++], v);
    }
    json_free(doc);
    return ok;
}

/* Tells why it waits. While the reason changes, as when a model is being fetched, something goes
 * on, and there is no end to the patience. */
static void tell_wait(struct sender *s, struct patience *patience, char told[SHOAL_WHY_MAX],
                      const char *why)
{
    if (strcmp(told, why) == 0) {
        return;
    }
    report_note(s->to->report, NULL, why);
    if (told[0] == '\0' && strstr(why, PULL_UNDER_WAY) == NULL) {
        report_note(s->to->report, NULL, "trying again for two minutes");
    }
    (void)snprintf(told, SHOAL_WHY_MAX, "%s", why);
    patience->until_ns = 0;
}

/* A model that cannot be fetched or loaded is unavailable until somebody mends the cause. */
static bool is_lasting(const char *why)
{
    return strstr(why, PULL_FAILED) != NULL || strstr(why, " cannot be loaded: ") != NULL;
}

static int put(struct sender *s, const struct send_text *texts, size_t len, char why[SHOAL_WHY_MAX])
{
    struct patience patience = { .clock = s->to->db->clock };
    struct buf body;
    char told[SHOAL_WHY_MAX] = "";
    int status = SHOAL_E_NO_MEMORY;
    buf_init(&body, BODY_MAX);
    print_body(s, texts, len, &body);
    const char *text = buf_cstr(&body);
    (void)snprintf(why, SHOAL_WHY_MAX, "%s", err_text(body.failed));
    for (bool again = text != NULL; again;) {
        char *json = NULL;
        status = shoal_call(s->to->db, "PUT", s->path, text, &json, why);
        if (status == SHOAL_E_OK && !take_answer(s, texts, len, json)) {
            status = SHOAL_E_PROTOCOL;
            (void)snprintf(why, SHOAL_WHY_MAX, "the server's answer does not fit the request");
        }
        shoal_text_free(json);
        again = status != SHOAL_E_TIMEOUT && patience_helps(status) && !is_lasting(why) &&
                !report_is_canceled(s->to->report);
        if (again) {
            tell_wait(s, &patience, told, why);
        }
        again = again && patience_again(&patience, status);
    }
    buf_release(&body);
    return status;
}

/* --- the thread ----------------------------------------------------------------------------- */

/* Whether it may be about one document, or about how many there are. */
static bool is_of_documents(int status)
{
    return status == SHOAL_E_INVALID || status == SHOAL_E_TOO_BIG ||
           status == SHOAL_E_UNSUPPORTED || status == SHOAL_E_TIMEOUT;
}

/* What is refused as a whole is halved until it is known which document is the reason. Not
 * SHOAL_OK: nothing can be stored any more. */
static enum shoal_err send(struct sender *s, const struct send_text *texts, size_t len,
                           struct errbuf *why)
{
    char text[SHOAL_WHY_MAX];
    if (report_is_canceled(s->to->report)) {
        return SHOAL_ECANCELED;
    }
    const int status = put(s, texts, len, text);
    if (status == SHOAL_E_OK) {
        s->has_stored = true;
        show_now(s);
        return SHOAL_OK;
    }
    if (!is_of_documents(status)) {
        return err_set(why, err_from_number((unsigned)status), "%s", text);
    }
    if (len > 1) {
        const enum shoal_err rc = send(s, texts, len / 2, why);
        return rc == SHOAL_OK ? send(s, texts + len / 2, len - len / 2, why) : rc;
    }
    report_failed(s->to->report, texts->file->path, text);
    texts->file->is_refused = true;
    advance(s, texts->file, 0, true);
    s->refused++;
    return s->has_stored || s->refused < REFUSED_MAX
               ? SHOAL_OK
               : err_set(why, err_from_number((unsigned)status), "%s", text);
}

static void clear(struct send_batch *b)
{
    for (size_t i = 0; i < b->len; i++) {
        buf_release(&b->texts[i].text);
    }
    b->len = 0;
    b->bytes = 0;
}

static enum shoal_err store(struct sender *s, const struct send_batch *b, struct errbuf *why)
{
    if (!s->has_collection) {
        const enum shoal_err rc = target_ensure(s->to, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        s->has_collection = true;
    }
    return send(s, b->texts, b->len, why);
}

static void send_batches(void *arg)
{
    struct sender *s = arg;
    mutex_lock(&s->mutex);
    while (!s->is_ending) {
        struct send_batch *b = s->sending;
        if (b == NULL) {
            cond_wait(&s->changed, &s->mutex);
            continue;
        }
        enum shoal_err rc = s->rc;
        mutex_unlock(&s->mutex);
        struct errbuf why = { 0 };
        if (rc == SHOAL_OK) {
            rc = store(s, b, &why);
        }
        clear(b);
        mutex_lock(&s->mutex);
        if (s->rc == SHOAL_OK && rc != SHOAL_OK) {
            s->rc = err_set(&s->why, rc, "%s", err_why(&why, rc));
        }
        s->sending = NULL;
        cond_broadcast(&s->changed);
    }
    mutex_unlock(&s->mutex);
}

/* --- who fills ------------------------------------------------------------------------------ */

enum shoal_err sender_start(struct sender *s, const struct ingest_target *to,
                            const struct ingest_files *files, struct errbuf *why)
{
    *s = (struct sender){ .to = to };
    s->filling = &s->batches[0];
    for (size_t i = 0; i < files->len; i++) {
        if (!files->list[i].is_settled) {
            s->files_total++;
            estimate_add(&s->estimate, files->list[i].path, files->list[i].bytes);
        }
    }
    enum shoal_err rc = target_path(to, "", s->path, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    mutex_init(&s->mutex);
    cond_init(&s->changed);
    rc = thread_start(&s->thread, "send", send_batches, s, why);
    if (rc != SHOAL_OK) {
        cond_release(&s->changed);
        mutex_release(&s->mutex);
        return rc;
    }
    show_begin(s);
    return SHOAL_OK;
}

/* Waits until the thread has nothing to do. */
static bool await(struct sender *s)
{
    mutex_lock(&s->mutex);
    while (s->sending != NULL) {
        cond_wait(&s->changed, &s->mutex);
    }
    const bool ok = s->rc == SHOAL_OK;
    mutex_unlock(&s->mutex);
    return ok;
}

static bool hand_over(struct sender *s)
{
    if (!await(s)) {
        return false;
    }
    if (s->filling->len == 0) {
        return true;
    }
    mutex_lock(&s->mutex);
    s->sending = s->filling;
    s->filling = s->sending == &s->batches[0] ? &s->batches[1] : &s->batches[0];
    cond_broadcast(&s->changed);
    mutex_unlock(&s->mutex);
    return true;
}

bool sender_add(struct sender *s, const struct send_text *text, struct slice bytes)
{
    struct send_batch *b = s->filling;
    assert(b->len < SEND_TEXTS_MAX && text->file->id != NULL);
    struct send_text *t = &b->texts[b->len];
    *t = *text;
    buf_init(&t->text, bytes.len + 1);
    if (buf_append_slice(&t->text, bytes) != SHOAL_OK) {
        report_failed(s->to->report, text->file->path, "out of memory");
        return false;
    }
    b->len++;
    b->bytes += bytes.len;
    return b->len < SEND_TEXTS_MAX && b->bytes < SEND_BYTES_MAX ? true : hand_over(s);
}

bool sender_flush(struct sender *s)
{
    return hand_over(s) && await(s);
}

enum shoal_err sender_end(struct sender *s, struct errbuf *why)
{
    (void)sender_flush(s);
    mutex_lock(&s->mutex);
    s->is_ending = true;
    cond_broadcast(&s->changed);
    mutex_unlock(&s->mutex);
    thread_join(&s->thread);
    const enum shoal_err rc = s->rc;
    if (rc == SHOAL_OK && s->has_stored) {
        show_end(s);
    }
    clear(&s->batches[0]);
    clear(&s->batches[1]);
    cond_release(&s->changed);
    mutex_release(&s->mutex);
    return rc == SHOAL_OK ? SHOAL_OK : err_pass(why, &s->why);
}
