/* shoal mcp: MCP over standard input and output. The protocol is the server's (server/front/mcp/):
 * each line goes to its route /mcp, and the reply becomes a line. Requests run side by side, so a
 * slow answer holds up no other.
 *
 * A folder is read on a thread of its own, because a client gives up a server that is silent for
 * long. A tool's call has the folder looked at again. It waits only so long for new files, but
 * longer for removals and edits, to which a pass that is under way yields. */
#include "base/mem.h"
#include "base/pool.h"
#include "base/scan.h"
#include "base/thread.h"
#include "client/cli/cli.h"
#include "client/cli/folder.h"

#include <stdio.h>
#include <string.h>

#define LINE_BYTES_MAX (32U << 20)
#define THREADS_MAX 32
#define QUEUE_MAX 256
/* Clients commonly wait a minute for a result. */
#define PASS_WAIT_NS UINT64_C(20000000000)

#define PARSE_ERROR (-32700)
#define INVALID_REQUEST (-32600)
#define INTERNAL_ERROR (-32603)

struct relayed_request {
    struct pool_job job;
    struct mcp_relay *relay;
    struct relayed_request *next;
    struct json_doc *doc;
    char *line;
    bool is_canceled; /* guarded by the relay's mutex */
};

struct mcp_relay {
    struct cli *cli;
    char target[CLI_PATH_MAX + 64];
    struct pool *pool;
    struct thread reader; /* of the folder */
    struct mutex output;  /* held while a line is written */

    struct mutex mutex; /* guards all below */
    struct cond changed;
    struct relayed_request *open;
    uint64_t passes_wanted, passes_begun, passes_done;
    uint64_t passes_current; /* They have stored all removals and edits. */
    uint64_t busy_since_ns;  /* of the reader */
    struct errbuf outcome;   /* of the last pass */
    bool has_yielded;        /* The pass has ended early. */
    bool is_ending;
};

/* --- replies ---------------------------------------------------------------------------------- */

static void send_line(struct mcp_relay *r, struct slice line)
{
    mutex_lock(&r->output);
    (void)fwrite(line.data, 1, line.len, stdout);
    (void)fputc('\n', stdout);
    (void)fflush(stdout);
    mutex_unlock(&r->output);
}

static bool is_tool_call(const struct json_doc *request)
{
    return request != NULL && json_has_string(json_root(request), "method", "tools/call");
}

/* A tool's failure is a result, which the assistant gets to read. `request` may be NULL. */
static void send_failure(struct mcp_relay *r, const struct json_doc *request, int code,
                         const char *text)
{
    struct buf line;
    struct json_writer w;
    struct json_value id;
    json_begin_body(&w, &line, (size_t)2 * LINE_BYTES_MAX);
    json_member_str(&w, "jsonrpc", "2.0");
    if (request != NULL && json_get(json_root(request), "id", &id)) {
        json_member_value(&w, "id", id);
    }
    if (is_tool_call(request)) {
        json_open_object(&w, "result");
        json_member_str(&w, "resultType", "complete");
        json_member_bool(&w, "isError", true);
        json_open_array(&w, "content");
        json_begin_object(&w);
        json_member_str(&w, "type", "text");
        json_member_str(&w, "text", text);
        json_end_object(&w);
        json_end_array(&w);
    } else {
        json_open_object(&w, "error");
        json_key(&w, "code");
        json_put_i64(&w, code);
        json_member_str(&w, "message", text);
    }
    json_end_object(&w);
    json_end_object(&w);
    cli_note(text);
    if (line.failed == SHOAL_OK) {
        send_line(r, buf_slice(&line));
    }
    buf_release(&line);
}

/* --- the folder ------------------------------------------------------------------------------- */

static bool is_ending(void *arg)
{
    struct mcp_relay *r = arg;
    mutex_lock(&r->mutex);
    const bool is_so = r->is_ending;
    mutex_unlock(&r->mutex);
    return is_so;
}

static bool is_outdated(void *arg)
{
    struct mcp_relay *r = arg;
    mutex_lock(&r->mutex);
    const bool is_so = r->passes_wanted > r->passes_begun;
    r->has_yielded = is_so;
    mutex_unlock(&r->mutex);
    return is_so;
}

static void on_current(void *arg)
{
    struct mcp_relay *r = arg;
    mutex_lock(&r->mutex);
    r->passes_current = r->passes_begun;
    cond_broadcast(&r->changed);
    mutex_unlock(&r->mutex);
}

static void read_folder(void *arg)
{
    struct mcp_relay *r = arg;
    const struct folder_listener listener = {
        .is_canceled = is_ending, .is_outdated = is_outdated, .on_current = on_current, .arg = r
    };
    mutex_lock(&r->mutex);
    while (!r->is_ending) {
        const uint64_t wanted = r->passes_wanted;
        struct errbuf why = { 0 };
        if (wanted == r->passes_done) {
            cond_wait(&r->changed, &r->mutex);
            continue;
        }
        r->passes_begun = wanted;
        r->has_yielded = false;
        mutex_unlock(&r->mutex);
        const enum shoal_err rc = folder_sync(r->cli->folder, &listener, &why);
        mutex_lock(&r->mutex);
        if (rc == SHOAL_OK && r->has_yielded) {
            continue;
        }
        why.code = rc;
        r->outcome = why;
        r->passes_done = wanted;
        r->busy_since_ns = clock_mono_ns(r->cli->clock);
        cond_broadcast(&r->changed);
    }
    mutex_unlock(&r->mutex);
}

/* Gives the outcome of a pass that begins now or later. SHOAL_ETIMEOUT: the reader is still busy.
 */
static enum shoal_err await_pass(struct mcp_relay *r, struct errbuf *why)
{
    mutex_lock(&r->mutex);
    if (r->passes_wanted == r->passes_done) {
        r->busy_since_ns = clock_mono_ns(r->cli->clock);
    }
    const uint64_t wanted = ++r->passes_wanted;
    const uint64_t deadline_ns = r->busy_since_ns + PASS_WAIT_NS;
    cond_broadcast(&r->changed);
    const uint64_t latest_ns = clock_mono_ns(r->cli->clock) + PASS_WAIT_NS;
    while (r->passes_done < wanted &&
           cond_wait_until(&r->changed, &r->mutex,
                           r->passes_current < wanted ? latest_ns : deadline_ns)) {
    }
    *why = r->passes_done < wanted ? (struct errbuf){ .code = SHOAL_ETIMEOUT } : r->outcome;
    mutex_unlock(&r->mutex);
    return why->code;
}

/* A result says by itself that files are still coming, once there is a collection to have one. */
static enum shoal_err connect_folder(struct relayed_request *q, struct shoal **db,
                                     struct errbuf *why)
{
    const struct cli *cli = q->relay->cli;
    char *info = NULL;
    const enum shoal_err pass = is_tool_call(q->doc) ? await_pass(q->relay, why) : SHOAL_OK;
    if (pass != SHOAL_OK && pass != SHOAL_ETIMEOUT) {
        return pass;
    }
    err_clear(why);
    const struct folder_listener listener = { .is_canceled = is_ending, .arg = q->relay };
    enum shoal_err rc = is_tool_call(q->doc) && pass == SHOAL_OK
                            ? folder_await(cli->folder, &listener, true, why)
                            : SHOAL_OK;
    rc = rc == SHOAL_OK ? folder_connect(cli->folder, cli->timeout_ms, db, NULL, why) : rc;
    if (rc == SHOAL_OK && pass == SHOAL_ETIMEOUT &&
        shoal_collection_info(*db, FOLDER_COLLECTION, &info, NULL) == SHOAL_E_NOT_FOUND) {
        rc = err_set(why, SHOAL_EBUSY,
                     "no file of the folder has been read yet, as while the models are first "
                     "fetched; try again in a minute");
    }
    shoal_text_free(info);
    return rc;
}

/* --- requests --------------------------------------------------------------------------------- */

/* Takes the request off the list, and returns whether its client still wants a reply. */
static bool close_request(struct relayed_request *q)
{
    struct mcp_relay *r = q->relay;
    mutex_lock(&r->mutex);
    struct relayed_request **at = &r->open;
    while (*at != q) {
        at = &(*at)->next;
    }
    *at = q->next;
    const bool is_wanted = !q->is_canceled;
    mutex_unlock(&r->mutex);
    return is_wanted;
}

static void free_request(struct relayed_request *q)
{
    json_free(q->doc);
    mem_free(q->line);
    mem_free(q);
}

static void run_request(void *arg)
{
    struct relayed_request *q = arg;
    struct mcp_relay *r = q->relay;
    struct shoal *own = NULL;
    struct errbuf why = { 0 };
    char text[SHOAL_WHY_MAX];
    char *reply = NULL;
    const enum shoal_err rc = r->cli->folder != NULL ? connect_folder(q, &own, &why) : SHOAL_OK;
    if (rc == SHOAL_OK) {
        (void)shoal_call(own != NULL ? own : r->cli->db, "POST", r->target, q->line, &reply, text);
    }
    if (close_request(q)) {
        if (reply != NULL) {
            send_line(r, slice_from_str(reply));
        } else {
            send_failure(r, q->doc, INTERNAL_ERROR, rc == SHOAL_OK ? text : err_why(&why, rc));
        }
    }
    shoal_text_free(reply);
    shoal_close(own);
    free_request(q);
}

static bool is_same_id(struct json_value a, struct json_value b)
{
    struct slice texts[2];
    int64_t numbers[2];
    return (json_string(a, &texts[0]) && json_string(b, &texts[1]) &&
            slice_equal(texts[0], texts[1])) ||
           (json_i64(a, &numbers[0]) && json_i64(b, &numbers[1]) && numbers[0] == numbers[1]);
}

/* Cancelling belongs to this transport. No other notification asks anything of the server. */
static void take_notification(struct mcp_relay *r, struct json_value message)
{
    struct json_value canceled;
    struct json_value id;
    if (!json_has_string(message, "method", "notifications/cancelled") ||
        !json_get(message, "params", &canceled) || !json_get(canceled, "requestId", &canceled)) {
        return;
    }
    mutex_lock(&r->mutex);
    for (struct relayed_request *q = r->open; q != NULL; q = q->next) {
        if (json_get(json_root(q->doc), "id", &id) && is_same_id(id, canceled)) {
            q->is_canceled = true;
        }
    }
    mutex_unlock(&r->mutex);
}

/* Takes the document over. */
static void submit(struct mcp_relay *r, struct json_doc *doc, struct slice line)
{
    struct relayed_request *q = mem_calloc(1, sizeof(*q));
    char *copy = mem_strndup(line.data, line.len);
    if (q == NULL || copy == NULL) {
        send_failure(r, doc, INTERNAL_ERROR, err_text(SHOAL_ENOMEM));
        json_free(doc);
        mem_free(copy);
        mem_free(q);
        return;
    }
    *q = (struct relayed_request){
        .job = { .run = run_request, .arg = q }, .relay = r, .doc = doc, .line = copy
    };
    mutex_lock(&r->mutex);
    q->next = r->open;
    r->open = q;
    mutex_unlock(&r->mutex);
    if (pool_submit(r->pool, &q->job) != SHOAL_OK) {
        (void)close_request(q);
        send_failure(r, doc, INTERNAL_ERROR, "too many requests are under way; repeat later");
        free_request(q);
    }
}

static void take_line(struct mcp_relay *r, struct slice line)
{
    struct json_doc *doc = NULL;
    struct json_value v;
    struct errbuf why = { 0 };
    const enum shoal_err rc = json_parse(line, &doc, &why);
    if (rc != SHOAL_OK) {
        send_failure(r, NULL, PARSE_ERROR, err_why(&why, rc));
    } else if (json_get(json_root(doc), "method", &v) && !json_get(json_root(doc), "id", &v)) {
        take_notification(r, json_root(doc));
        json_free(doc);
    } else {
        submit(r, doc, line);
    }
}

/* --- the command ------------------------------------------------------------------------------ */

/* Requests that are under way at the end of the input still get their replies. */
static enum shoal_err serve(struct mcp_relay *r, struct errbuf *why)
{
    const struct pool_config config = { .name = "mcp",
                                        .threads_len = THREADS_MAX,
                                        .queue_len_max = QUEUE_MAX };
    struct buf line;
    buf_init(&line, LINE_BYTES_MAX);
    enum shoal_err rc = pool_new(&config, &r->pool, why);
    if (rc == SHOAL_OK && r->cli->folder != NULL) {
        rc = thread_start(&r->reader, "folder", read_folder, r, why);
    }
    while (rc == SHOAL_OK && cli_read_line(&line)) {
        if (line.failed != SHOAL_OK) {
            send_failure(r, NULL, INVALID_REQUEST, "a message may have 32 MiB at most");
        } else if (line_trim(buf_slice(&line)).len > 0) {
            take_line(r, buf_slice(&line));
        }
    }
    buf_release(&line);
    pool_free(r->pool);
    mutex_lock(&r->mutex);
    r->is_ending = true;
    cond_broadcast(&r->changed);
    mutex_unlock(&r->mutex);
    thread_join(&r->reader);
    return rc;
}

static int run_mcp(struct cli *cli)
{
    struct mcp_relay r = { .cli = cli,
                           .passes_wanted = 1,
                           .busy_since_ns = clock_mono_ns(cli->clock) };
    struct errbuf why = { 0 };
    char name[CLI_PATH_MAX] = "";
    const bool may_write = config_bool(cli->options, "write");
    if (cli->words_len > 1) {
        return cli_usage("mcp [NAME], or shoal mcp FOLDER");
    }
    if (may_write && cli->folder != NULL) {
        return cli_usage("mcp --write [NAME]: the index of a folder only follows its files");
    }
    if (cli->words_len == 1 && !cli_escape(name, sizeof(name), cli->words[0])) {
        return cli_fail("the collection's name is too long");
    }
    (void)snprintf(r.target, sizeof(r.target), "/mcp?relay=true%s%s%s",
                   may_write ? "&write=true" : "", name[0] == '\0' ? "" : "&collection=", name);
    mutex_init(&r.output);
    mutex_init(&r.mutex);
    cond_init(&r.changed);
    const enum shoal_err rc = serve(&r, &why);
    cond_release(&r.changed);
    mutex_release(&r.mutex);
    mutex_release(&r.output);
    return rc == SHOAL_OK ? CLI_OK : cli_fail(err_why(&why, rc));
}

static const struct command_usage usages[] = {
    { "mcp FOLDER", "serves a folder to an assistant, by MCP on standard input and output" },
    { "mcp [NAME]", "serves the server's collections, or one of them" },
};

const struct cli_command cli_mcp_command = {
    .name = "mcp",
    .run = run_mcp,
    COMMAND_USAGES(usages),
    .timeout_ms = 300000,
    .name_at = 1,
    .takes_folder = true,
    .lasts = true,
};
