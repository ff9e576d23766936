#include "slm/chat/template.h"

#include "base/err_cause.h"
#include "base/wait.h"
#include "slm/chat/llama_common.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#define TRIAL_CPU_S 3
#define TRIAL_BYTES (UINT64_C(512) << 20)
#define TRIAL_WAIT_MS 20000

#define PROBE_TEXT "How warm is it?"
#define PROBE_VALUE "Reykjavik"
#define PROBE_MESSAGES "[{\"role\": \"user\", \"content\": \"" PROBE_TEXT "\"}]"
#define PROBE_TOOLS                                                                                \
    "[{\"type\": \"function\", \"function\": {\"name\": \"weather\", \"description\": "            \
    "\"Tells.\", "                                                                                 \
    "\"parameters\": {\"type\": \"object\", \"required\": [\"city\"], \"properties\": {\"city\": " \
    "{\"type\": \"string\", \"description\": \"Where.\", \"enum\": [\"" PROBE_VALUE "\"]}}}}}]"

/* llama.cpp makes a grammar for bare calls only where one is required. */
static void probe_calls(struct chat_template *t)
{
    struct layout_request request = { .messages = SLICE_LIT(PROBE_MESSAGES),
                                      .shown_tools = SLICE_LIT(PROBE_TOOLS),
                                      .narrowed_tools = SLICE_LIT(PROBE_TOOLS) };
    for (int i = 0; i < 2 && t->calls == CALLS_UNKNOWN; i++) {
        struct chat_layout *layout = NULL;
        request.requires_call = i == 1;
        if (llama_common__apply(t->jinja, &request, &layout, NULL) != SHOAL_OK) {
            return;
        }
        const struct layout_facts *facts = llama_common__facts(layout);
        if (slice_contains(facts->prompt, PROBE_VALUE) ||
            slice_contains(facts->prompt, "weather")) {
            if (facts->is_lazy && slice_contains(facts->grammar, "weather")) {
                t->calls = CALLS_MARKED;
            } else if (slice_contains(facts->grammar, "\ntool-call ::= ")) {
                t->calls = CALLS_BARE;
            }
        }
        t->has_tagged_arguments = !slice_contains(facts->grammar, PROBE_VALUE);
        llama_common__free(layout);
    }
}

static void probe_documents(struct chat_template *t)
{
    const struct layout_request request = {
        .messages = SLICE_LIT(PROBE_MESSAGES),
        .documents = SLICE_LIT("[{\"doc_id\": 1, \"text\": \"" PROBE_VALUE "\"}]"),
    };
    struct chat_layout *layout = NULL;
    t->takes_documents = llama_common__apply(t->jinja, &request, &layout, NULL) == SHOAL_OK &&
                         slice_contains(llama_common__facts(layout)->prompt, PROBE_VALUE);
    llama_common__free(layout);
}

/* The caller closes out->jinja, also after a failure. */
static enum shoal_err probe(const struct llama_model *model, struct slice source,
                            struct chat_template *out, struct errbuf *why)
{
    const struct layout_request request = { .messages = SLICE_LIT(PROBE_MESSAGES) };
    struct chat_layout *layout = NULL;
    enum shoal_err rc = llama_common__open(model, source, &out->jinja, why);
    if (rc == SHOAL_OK) {
        rc = llama_common__apply(out->jinja, &request, &layout, why);
    }
    if (rc == SHOAL_OK && !slice_contains(llama_common__facts(layout)->prompt, PROBE_TEXT)) {
        rc = err_set(why, SHOAL_EINVAL, "it leaves out the user's message");
    }
    llama_common__free(layout);
    if (rc == SHOAL_OK && llama_common__shows_tools(out->jinja)) {
        probe_calls(out);
    }
    if (rc == SHOAL_OK) {
        probe_documents(out);
    }
    return rc;
}

static rlim_t mapped_bytes(void)
{
    char text[32] = { 0 };
    const int fd = open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
    const bool is_read = fd >= 0 && read(fd, text, sizeof(text) - 1) > 0;
    if (fd >= 0) {
        (void)close(fd);
    }
    return is_read ? strtoull(text, NULL, 10) * (rlim_t)sysconf(_SC_PAGESIZE) : 0;
}

/* Writes a byte if the template has stayed within the bounds, whether it works or not. */
static _Noreturn void run_trial(const struct llama_model *model, struct slice source, int report)
{
    const rlim_t mapped = mapped_bytes();
    const struct rlimit none = { 0, 0 };
    const struct rlimit time = { TRIAL_CPU_S, TRIAL_CPU_S };
    const struct rlimit memory = { mapped + TRIAL_BYTES, mapped + TRIAL_BYTES };
    struct chat_template t = { .jinja = NULL };
    (void)signal(SIGSEGV, SIG_DFL);
    (void)signal(SIGABRT, SIG_DFL);
    (void)setrlimit(RLIMIT_CORE, &none);
    (void)setrlimit(RLIMIT_CPU, &time);
    if (mapped > 0) {
        (void)setrlimit(RLIMIT_AS, &memory);
    }
    struct errbuf why = { 0 };
    const bool has_room = probe(model, source, &t, &why) != SHOAL_ENOMEM &&
                          !err_has_cause(&why, ERR_CAUSE_NO_MEMORY);
    _exit(has_room && write(report, "", 1) == 1 ? 0 : 1);
}

/* Returns false if the child has died of the template. A trial that cannot be made proves nothing,
 * nor does a child that waits for a lock which another thread held at the fork. */
static bool survives_trial(const struct llama_model *model, struct slice source)
{
    int fds[2];
    char byte = 0;
    if (pipe2(fds, O_CLOEXEC) != 0) {
        return true;
    }
    const pid_t child = fork();
    if (child == 0) {
        run_trial(model, source, fds[1]);
    }
    (void)close(fds[1]);
    struct pollfd report = { .fd = fds[0], .events = POLLIN };
    int ready = 0;
    while (child > 0 && (ready = wait_poll(&report, 1, TRIAL_WAIT_MS)) < 0 && errno == EINTR) {
    }
    const bool has_died = ready > 0 && read(fds[0], &byte, 1) == 0;
    if (child > 0 && ready <= 0) {
        (void)kill(child, SIGKILL);
    }
    if (child > 0) {
        (void)wait_child(child, NULL);
    }
    (void)close(fds[0]);
    return !has_died;
}

enum shoal_err chat_template__open(const struct llama_model *model, struct slice source,
                                   struct chat_template *out, struct errbuf *why)
{
    const size_t len = source.len > 0 || model == NULL
                           ? source.len
                           : slice_from_str(llama_model_chat_template(model, NULL)).len;
    enum shoal_err rc = SHOAL_OK;
    *out = (struct chat_template){ .jinja = NULL };
    if (len == 0) {
        return err_set(why, SHOAL_EUNSUPPORTED, "the model has no chat template");
    }
    if (len > CHAT_TEMPLATE_BYTES_MAX) {
        rc = err_set(why, SHOAL_EINVAL, "it has over %u bytes", CHAT_TEMPLATE_BYTES_MAX);
    } else if (!survives_trial(model, source)) {
        rc = err_set(why, SHOAL_EINVAL, "it needs too much time, memory or recursion");
    } else {
        rc = probe(model, source, out, why);
    }
    if (rc != SHOAL_OK) {
        llama_common__close(out->jinja);
        *out = (struct chat_template){ .jinja = NULL };
    }
    return rc == SHOAL_EINVAL
               ? err_prefix(why, SHOAL_EUNSUPPORTED, "the model's chat template does not work")
               : rc;
}

enum shoal_err chat_template_check(struct slice source, struct errbuf *why)
{
    struct chat_template t;
    const enum shoal_err rc = chat_template__open(NULL, source, &t, why);
    llama_common__close(t.jinja);
    return rc;
}
