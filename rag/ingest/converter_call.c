/* Hands a file to a converter's command or server, and takes its output. */
#include "base/base64.h"
#include "base/disk.h"
#include "base/http_transfer.h"
#include "base/json/json_literal.h"
#include "base/json/json_members.h"
#include "base/old_glibc.h"
#include "base/scan.h"
#include "base/scope.h"
#include "extract/reader.h"
#include "rag/ingest/converter.h"
#include "server/service/model_trail.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define POLL_MS 20
#define VARIABLES_MAX 32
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

/* --- a command -------------------------------------------------------------------------------- */

/* The child leads a process group, so that its own children end with it. */
static pid_t spawn(const struct converter *v, const char *dir, const char *path, int output)
{
    static const char *const wanted[] = { "PATH=", "HOME=", "LANG=", "LC_", "TESSDATA_PREFIX=" };
    char temporary[PATH_MAX + 64];
    char *environment[VARIABLES_MAX + 1] = { temporary };
    struct converter command = *v;
    sigset_t none;
    size_t len = 1;
    (void)snprintf(temporary, sizeof(temporary), "TMPDIR=%s", dir);
    for (char **entry = environ; *entry != NULL; entry++) {
        for (size_t i = 0; i < sizeof(wanted) / sizeof(wanted[0]) && len < VARIABLES_MAX; i++) {
            if (line_begins(slice_from_str(*entry), wanted[i])) {
                environment[len++] = *entry;
            }
        }
    }
    command.words[command.words_len] = path;
    sigemptyset(&none);
    const pid_t parent = getpid();
    const pid_t pid = fork();
    if (pid != 0) {
        return pid;
    }
    const int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    if (dup2(output, STDOUT_FILENO) >= 0 && dup2(null, STDIN_FILENO) >= 0 &&
        dup2(null, STDERR_FILENO) >= 0 && setsid() >= 0 && chdir(dir) == 0 &&
        sigprocmask(SIG_SETMASK, &none, NULL) == 0 && prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 &&
        getppid() == parent) {
        closefrom(STDERR_FILENO + 1);
        execve(command.words[0], (char *const *)command.words, environment);
    }
    _exit(127);
}

/* Reads until the child has ended, which is left to be reaped. */
static enum shoal_err await_child(struct converter_call *c, pid_t pid, int fd, struct errbuf *why)
{
    struct pollfd output = { .fd = fd, .events = POLLIN };
    while (goes_on(c, NULL)) {
        char block[BUFSIZ];
        siginfo_t end = { .si_pid = 0 };
        if (waitid(P_PID, (id_t)pid, &end, WEXITED | WNOHANG | WNOWAIT) != 0) {
            return err_errno(why, errno, "it cannot be waited for");
        }
        const int ready = poll(&output, 1, end.si_pid != 0 ? 0 : POLL_MS);
        const ssize_t got = ready > 0 ? read(fd, block, sizeof(block)) : 0;
        output.fd = ready > 0 && got == 0 ? -1 : output.fd;
        if (got > 0) {
            TRY_PREFIX(buf_append(c->out, block, (size_t)got), why, "its output");
        } else if (end.si_pid != 0) {
            return end.si_code == CLD_EXITED && end.si_status == 0
                       ? SHOAL_OK
                       : err_set(why, SHOAL_EIO, "it ended with %s %d",
                                 end.si_code == CLD_EXITED ? "exit code" : "signal", end.si_status);
        }
    }
    return refuse_late(why);
}

static enum shoal_err run_in(struct converter_call *c, const char *dir, struct errbuf *why)
{
    char path[PATH_MAX + 64];
    int ends[2];
    (void)snprintf(path, sizeof(path), "%s/%s", dir, c->name);
    FILE *file = fopen(path, "wbxe");
    const bool is_written = file != NULL && fwrite(c->job->bytes.data, 1, c->job->bytes.len,
                                                   file) == c->job->bytes.len;
    if (file == NULL || fclose(file) != 0 || !is_written || pipe2(ends, O_CLOEXEC) != 0) {
        return err_errno(why, errno, "its file cannot be written");
    }
    const pid_t pid = spawn(c->job->converter, dir, path, ends[1]);
    enum shoal_err rc = pid < 0 ? err_errno(why, errno, "it cannot be started") : SHOAL_OK;
    (void)close(ends[1]);
    if (pid > 0) {
        rc = await_child(c, pid, ends[0], why);
        (void)kill(pid, SIGKILL); /* It may not lead its group yet. */
        (void)kill(-pid, SIGKILL);
        (void)waitpid(pid, NULL, 0);
    }
    (void)close(ends[0]);
    return rc;
}

static enum shoal_err run_command(struct converter_call *c, struct errbuf *why)
{
    const struct disk *disk = disk_real();
    char made[PATH_MAX + 32];
    char dir[PATH_MAX];
    (void)snprintf(made, sizeof(made), "%s/shoal-XXXXXX", c->job->all->dir);
    if ((mkdir(c->job->all->dir, 0700) != 0 && errno != EEXIST) || mkdtemp(made) == NULL ||
        realpath(made, dir) == NULL) {
        return err_errno(why, errno, "its directory cannot be made");
    }
    const enum shoal_err rc = run_in(c, dir, why);
    return disk->remove_tree(disk->arg, dir, NULL) == SHOAL_OK
               ? rc
               : err_set(why, SHOAL_EIO, "its files cannot be removed");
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
    return v->words[0][0] == '/' ? run_command(&c, why) : ask_server(&c, type, why);
}
