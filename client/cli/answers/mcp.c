/* shoal mcp: MCP over standard input and output. The protocol is the server's (rag/front/mcp/):
 * each line goes to its route /mcp, and the reply becomes a line. Requests run side by side, so a
 * slow answer holds up no other.
 *
 * The server reads a folder in the background. A client gives up if it hears nothing for long, so a
 * tool's call waits only so long for new files. Between its calls an assistant has no session, and
 * keeps no other command from choosing its models. */
#include "base/mem.h"
#include "base/pool.h"
#include "base/scan.h"
#include "base/thread.h"
#include "client/cli/core/command.h"
#include "client/cli/folders/folder_wait.h"

#include <stdio.h>

#define LINE_BYTES_MAX (32U << 20)
#define THREADS_MAX 32
#define QUEUE_MAX 256
/* Clients commonly wait a minute for a result. */
#define FOLDER_WAIT_NS UINT64_C(12000000000)
#define GREETING_WAIT_NS UINT64_C(3000000000)
#define SHORT_WAIT_NS UINT64_C(200000000)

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
    struct pool *pool;
    struct mutex output; /* held while a line is written */

    struct mutex mutex; /* guards all below */
    struct relayed_request *open;
    bool is_behind; /* The last call has waited for the folder in vain. */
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
    SCOPED(buf_release) struct buf line = buf_make((size_t)2 * LINE_BYTES_MAX);
    struct json_value id;
    const bool has_id = request != NULL && json_get(json_root(request), "id", &id);
    const struct json_kv result = KV_OBJECT(
        "result", KV("resultType", "complete"), KV_BOOL("isError", true),
        KV_ARRAY("content", KV_OBJECT(NULL, KV("type", "text"), KV("text", text))));
    const struct json_kv error = KV_OBJECT("error", KV_INT("code", code), KV("message", text));
    cli_note(text);
    if (JSON_BUILD(&line, KV("jsonrpc", "2.0"), KV_IF(has_id, KV("id", id)),
                   is_tool_call(request) ? result : error) == SHOAL_OK) {
        send_line(r, buf_slice(&line));
    }
}

/* --- the server ------------------------------------------------------------------------------- */

/* Returns the reply, for shoal_text_free, or NULL. `collection` may be NULL. */
static char *relay(const struct relayed_request *q, struct shoal *db, const char *collection,
                   struct errbuf *why)
{
    char name[CLI_PATH_MAX];
    char target[CLI_PATH_MAX + 128];
    char text[SHOAL_WHY_MAX];
    char *reply = NULL;
    const bool is_bound = collection != NULL && cli_escape(name, sizeof(name), collection);
    const struct cli *cli = q->relay->cli;
    char timeout[32] = "";
    if (config_is_set(cli->options, "timeout") && cli->timeout_ms >= 2000) {
        /* The server ends a second earlier, so that its result still arrives. */
        (void)snprintf(timeout, sizeof(timeout), "&timeout=%u", (cli->timeout_ms / 1000) - 1);
    }
    (void)snprintf(target, sizeof(target), "/mcp?relay=true%s%s%s%s%s%s", timeout,
                   config_bool(cli->options, "partial") ? "&partial=true" : "",
                   config_bool(cli->options, "write") ? "&write=true" : "",
                   config_bool(cli->options, "brief") ? "&brief=true" : "",
                   is_bound ? "&collection=" : "", is_bound ? name : "");
    const int status = shoal_call(db, "POST", target, q->line, &reply, text);
    if (status != SHOAL_E_OK) {
        (void)err_set(why, (enum shoal_err)status, "%s", text);
    }
    return reply;
}

/* A result says by itself that files are still coming. */
static enum shoal_err await_folder(struct mcp_relay *r, struct folder_session *session,
                                   struct errbuf *why)
{
    mutex_lock(&r->mutex);
    const struct folder_wait wait = { .wants_vectors = true,
                                      .shows_no_progress = true,
                                      .limit_ns = r->is_behind ? SHORT_WAIT_NS : FOLDER_WAIT_NS };
    mutex_unlock(&r->mutex);
    const uint64_t until_ns = clock_mono_ns(r->cli->clock) + wait.limit_ns;
    const enum shoal_err rc = folder_await(r->cli, session, &wait, why);
    mutex_lock(&r->mutex);
    r->is_behind = clock_mono_ns(r->cli->clock) >= until_ns;
    mutex_unlock(&r->mutex);
    return rc;
}

/* Its reply has the instructions, which say what the folder holds. */
static bool is_greeting(const struct json_doc *request)
{
    return json_has_string(json_root(request), "method", "initialize") ||
           json_has_string(json_root(request), "method", "server/discover");
}

/* A request to a folder changes nothing, so it is repeated if the server was replaced meanwhile. */
static char *relay_to_folder(const struct relayed_request *q, struct errbuf *why)
{
    struct folder *folder = q->relay->cli->folder;
    struct folder_session session = { .db = NULL };
    const struct folder_wait greeting = { .shows_no_progress = true,
                                          .is_brief = true,
                                          .limit_ns = GREETING_WAIT_NS };
    if (is_tool_call(q->doc)) {
        why->code = await_folder(q->relay, &session, why);
    } else if (!is_greeting(q->doc) ||
               folder_await(q->relay->cli, &session, &greeting, why) != SHOAL_OK) {
        why->code = folder_begin(folder, &session, why);
    }
    char *reply = NULL;
    if (why->code == SHOAL_OK && (reply = relay(q, session.db, session.collection, why)) == NULL &&
        folder_recover(folder, &session)) {
        reply = relay(q, session.db, session.collection, why);
    }
    folder_end(folder, &session);
    return reply;
}

/* --- requests --------------------------------------------------------------------------------- */

/* Takes the request off the list, and returns whether its client still wants a reply. */
static bool close_request(struct relayed_request *q)
{
    struct mcp_relay *r = q->relay;
    SCOPED_LOCK(&r->mutex);
    struct relayed_request **at = &r->open;
    while (*at != q) {
        at = &(*at)->next;
    }
    *at = q->next;
    return !q->is_canceled;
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
    const struct cli *cli = r->cli;
    struct errbuf why = { 0 };
    char *reply = cli->folder != NULL
                      ? relay_to_folder(q, &why)
                      : relay(q, cli->db, cli->words_len == 1 ? cli->words[0] : NULL, &why);
    if (close_request(q)) {
        if (reply != NULL) {
            send_line(r, slice_from_str(reply));
        } else {
            send_failure(r, q->doc, INTERNAL_ERROR, err_why(&why, why.code));
        }
    }
    shoal_text_free(reply);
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
        !cli_find(message, "params.requestId", &canceled)) {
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
    SCOPED(buf_release) struct buf line = buf_make(LINE_BYTES_MAX);
    TRY(pool_new(&config, &r->pool, why));
    while (cli_read_line(&line)) {
        if (line.failed != SHOAL_OK) {
            send_failure(r, NULL, INVALID_REQUEST, "a message may have 32 MiB at most");
        } else if (line_trim(buf_slice(&line)).len > 0) {
            take_line(r, buf_slice(&line));
        }
    }
    pool_free(r->pool);
    return SHOAL_OK;
}

static int run_mcp(struct cli *cli)
{
    struct mcp_relay r = { .cli = cli };
    struct errbuf why = { 0 };
    char name[CLI_PATH_MAX] = "";
    const bool may_write = config_bool(cli->options, "write");
    if (may_write && cli->folder != NULL) {
        return cli_usage("mcp --write [NAME]: the index of a folder only follows its files");
    }
    if (cli->folder == NULL && cli->words_len == 1 &&
        !cli_escape(name, sizeof(name), cli->words[0])) {
        return cli_fail("the collection's name is too long");
    }
    if (cli->folder != NULL) { /* It is read from now on. A request will tell of a failure too. */
        folder_serve_assistant(cli->folder);
        if (folder_begin(cli->folder, cli->session, &why) != SHOAL_OK) {
            cli_note(why.text);
        }
        folder_end(cli->folder, cli->session);
    }
    mutex_init(&r.output);
    mutex_init(&r.mutex);
    const enum shoal_err rc = serve(&r, &why);
    mutex_release(&r.mutex);
    mutex_release(&r.output);
    return cli_report(rc, &why);
}

static const struct cli_form forms[] = {
    { "mcp FOLDER", "serves a folder to an assistant, over MCP on standard input and output",
      .run = run_mcp },
    { "mcp [NAME]", "serves the server's collections, or one of them", .run = run_mcp },
    { 0 },
};

const struct cli_command cli_mcp_command = {
    .name = "mcp",
    .forms = { forms },
    .usage = "mcp [NAME], or shoal mcp FOLDER",
    .timeout_ms = 300000,
    .name_at = 1,
    .takes_folder = true,
};
