/* shoald: the server's program: options, log, signals, and one line when it is ready.
 *
 * Exit codes: 0 ended as asked, 1 it could not start or go on, 2 the options are wrong. */
#include "base/clock.h"
#include "base/init.h"
#include "base/job.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/mem_cache.h"
#include "server/crash_mark.h"
#include "server/process/descriptors.h"
#include "server/process/options.h"
#include "server/process/process.h"
#include "server/process/signals.h"
#include "server/process/supervisor.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define EXIT_FAILED 1
#define EXIT_OPTIONS 2
/* How often a process that is starting looks for signals, and tells what it waits for. */
#define LOOK_MS 100
#define TELL_MS 10000
/* How often a process that serves looks whether it is to end. */
#define WATCH_MS 2000
/* A process that is not ready by then may wait for its peers, so it lets them in. */
#define ACCEPT_MS 2000
/* How long a clean stop may take after the draining; and the erasure before it, where one runs. */
#define STOP_SECONDS 25U
#define ERASE_SECONDS 30U

static int fail(int code, enum shoal_err rc, const struct errbuf *why)
{
    fprintf(stderr, "shoald: %s\n", err_why(why, rc));
    return code;
}

static enum shoal_err parse_log_level(const struct options *o, enum log_level *out,
                                      struct errbuf *why)
{
    return log_level_parse(o->log_level, out) == SHOAL_OK
               ? SHOAL_OK
               : err_set(why, SHOAL_EINVAL,
                         "--log-level: \"%s\" is none of debug, info, warn, error and off",
                         o->log_level);
}

static enum shoal_err set_up_log(const struct options *o, struct errbuf *why)
{
    struct log_config config = { .fd = 2 };
    const enum shoal_err rc = parse_log_level(o, &config.level, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (strcmp(o->log_format, "json") == 0) {
        config.format = LOG_FORMAT_JSON;
    } else if (strcmp(o->log_format, "logfmt") != 0) {
        return err_set(why, SHOAL_EINVAL, "--log-format: \"%s\" is neither logfmt nor json",
                       o->log_format);
    }
    log_setup(&config);
    return SHOAL_OK;
}

/* Requests are served meanwhile. */
static void drain(struct process *p, const struct clock *clock)
{
    uint64_t ms = process_drain(p);
    uint64_t end_ms = clock_mono_ms(clock) + ms;
    if (ms > 0) {
        log_info("draining", LOG_U64("ms", ms));
    }
    for (uint64_t now_ms = end_ms - ms; now_ms < end_ms; now_ms = clock_mono_ms(clock)) {
        (void)poll(NULL, 0, (int)(end_ms - now_ms)); /* EINTR: once more */
    }
}

/* SHOAL_ECANCELED when it was told to end first. */
static enum shoal_err await_ready(struct process *p, const struct clock *clock, struct errbuf *why)
{
    const uint64_t begun_ms = clock_mono_ms(clock);
    uint64_t told_ms = begun_ms;
    for (;;) {
        uint64_t now_ns = clock_mono_ns(clock);
        enum shoal_err rc = process_wait_ready(p, now_ns + LOOK_MS * (uint64_t)1000000, why);
        if (rc != SHOAL_ETIMEOUT) {
            return rc;
        }
        if (signals_want_end()) {
            return SHOAL_ECANCELED;
        }
        if (now_ns / 1000000 - begun_ms > ACCEPT_MS) {
            process_accept(p);
        }
        if (now_ns / 1000000 - told_ms > TELL_MS) {
            told_ms = now_ns / 1000000;
            log_warn("not ready yet", LOG_ERR(rc, why));
        }
    }
}

static void tell_ready(const struct process *p, uint64_t after_ms)
{
    log_info("ready", LOG_STR("name", process_name(p)), LOG_STR("http", process_http(p)),
             LOG_STR("nng", process_nng(p)), LOG_U64("after_ms", after_ms));
    printf("shoald ready http=%s nng=%s name=%s\n", process_http(p), process_nng(p),
           process_name(p));
    fflush(stdout);
}

/* `name` is that of an option with another value than at the start. */
static void tell_changed(const char *name)
{
    static const char *const taken[] = { "api-key", "previous-api-key", "read-only-api-key",
                                         "log-level" };
    for (size_t i = 0; i < sizeof(taken) / sizeof(taken[0]); i++) {
        if (strcmp(name, taken[i]) == 0) {
            return;
        }
    }
    log_warn("a changed option waits for the next start", LOG_STR("option", name));
}

struct program {
    const struct options *options; /* as at the start */
    int argc;
    char **argv;
};

/* Reads all options again; `current` become those that the process uses. Wrong ones change
 * nothing. */
static void reload(const struct program *program, struct process *p, struct options *current)
{
    struct options o;
    struct errbuf why = { 0 };
    enum log_level level = LOG_LEVEL_INFO;
    enum shoal_err rc = options_read(program->argc, program->argv, environ, &o, &why);
    rc = rc == SHOAL_OK ? parse_log_level(&o, &level, &why) : rc;
    if (rc != SHOAL_OK) {
        log_error("the options stay as they are", LOG_ERR(rc, &why));
        options_release(&o);
        return;
    }
    log_set_level(level);
    process_reload(p, &o);
    options_release(current);
    *current = o;
    log_info("options were read again", LOG_STR("log_level", o.log_level));
    options_compare(program->options, &o, tell_changed);
}

/* Until the process is told to end, or its node is refused: the others would count that one's
 * replicas for as long as it answers. `reloaded` are the caller's, since `p` uses them. */
static enum shoal_err serve(const struct program *program, const struct clock *clock,
                            struct process *p, struct options *reloaded, struct errbuf *why)
{
    const bool has_node = (program->options->roles & ROLE_NODE) != 0;
    const uint64_t look_ms = program->options->exit_after_ms / 4 + 1;
    const int watch_ms = look_ms > 1 && look_ms < WATCH_MS ? (int)look_ms : WATCH_MS;
    enum signals_wish wish = SIGNALS_NONE;
    process_accept(p);
    supervisor_tell("READY=1");
    while (wish == SIGNALS_NONE || wish == SIGNALS_RELOAD) {
        if (wish == SIGNALS_RELOAD) {
            char state[64];
            (void)snprintf(state, sizeof(state), "RELOADING=1\nMONOTONIC_USEC=%" PRIu64,
                           clock_mono_ns(clock) / 1000);
            supervisor_tell(state);
            reload(program, p, reloaded);
            supervisor_tell("READY=1");
        }
        if (has_node && process_wait_ready(p, clock_mono_ns(clock), why) == SHOAL_ECONFLICT) {
            return SHOAL_ECONFLICT;
        }
        wish = signals_await(watch_ms);
        if (wish == SIGNALS_NONE && process_stop_if_idle(p)) {
            log_info("idle; the next connection starts the server again");
            supervisor_tell("STOPPING=1");
            process_finish_erasing(p);
            return SHOAL_OK;
        }
    }
    supervisor_tell("STOPPING=1");
    drain(p, clock);
    if (supervisor_has_users_lock()) {
        process_finish_erasing(p);
    }
    return SHOAL_OK;
}

static enum shoal_err start(const struct program *program, struct process **out, struct errbuf *why)
{
    const struct options *o = program->options;
    supervisor_find();
    descriptors_raise_limit();
    const unsigned stop_seconds = (unsigned)(o->drain_ms / 1000) + STOP_SECONDS +
                                  (supervisor_has_users_lock() ? ERASE_SECONDS : 0);
    TRY(signals_take(stop_seconds, why));
    TRY(supervisor_follow_users(why));
    if (o->roles != MODEL_WORKER) { /* which has no data */
        TRY(crash_mark_arm(o->data, why));
    }
    return process_open(o, program->argv[0], clock_real(), out, why);
}

/* A spare block goes back to the system after one or two of these periods. */
#define SPARE_AGE_MS 1000

static struct job spare_aging;

static void age_spares_later(void)
{
    job_wake_in(&spare_aging, SPARE_AGE_MS);
}

static enum shoal_err age_spares(void *arg, struct errbuf *why)
{
    (void)arg;
    (void)why;
    if (mem_cache_age()) {
        age_spares_later();
    }
    return SHOAL_OK;
}

static enum shoal_err keep_spares(struct errbuf *why)
{
    spare_aging = (struct job){ .name = "spares", .run = age_spares, .first_ms = JOB_WHEN_WOKEN };
    TRY(job_start(&spare_aging, why));
    mem_cache_enable(age_spares_later);
    return SHOAL_OK;
}

static int run_server(const struct program *program)
{
    struct options reloaded = { 0 };
    struct process *p = NULL;
    struct errbuf why = { 0 };
    const struct clock *clock = clock_real();
    const uint64_t start_ms = clock_mono_ms(clock);
    enum shoal_err rc = start(program, &p, &why);
    if (rc != SHOAL_OK) { /* Some options are understood only by the parts that they are for. */
        return fail(rc == SHOAL_EINVAL || rc == SHOAL_EPARSE ? EXIT_OPTIONS : EXIT_FAILED, rc,
                    &why);
    }
    rc = await_ready(p, clock, &why);
    rc = rc == SHOAL_OK ? keep_spares(&why) : rc;
    if (rc == SHOAL_OK) {
        tell_ready(p, clock_mono_ms(clock) - start_ms);
        rc = serve(program, clock, p, &reloaded, &why);
    }
    log_info("ending", LOG_STR("name", process_name(p)));
    process_close(p);
    mem_cache_enable(NULL);
    job_stop(&spare_aging);
    options_release(&reloaded);
    log_info("ended");
    return rc == SHOAL_OK || rc == SHOAL_ECANCELED ? 0 : fail(EXIT_FAILED, rc, &why);
}

/* The threads of a model meet hundreds of times for each token. OpenMP lets them spin there for up
 * to a millisecond before they sleep; on a machine that has other work, the one that is waited for
 * then waits for its turn behind those that spin, and a token takes thirty times as long. A short
 * spin costs an idle machine nothing measurable. The library reads this before main() begins, so
 * a worker starts itself once more, unless it inherits the value from its server. A value that the
 * operator has set is kept. */
static void shorten_spinning(const struct options *o, char **argv)
{
    static const char spin_count[] = "5000";
    if (getenv("GOMP_SPINCOUNT") != NULL || getenv("OMP_WAIT_POLICY") != NULL ||
        setenv("GOMP_SPINCOUNT", spin_count, 1) != 0 || o->roles != MODEL_WORKER) {
        return;
    }
    (void)execv("/proc/self/exe", argv);
    struct errbuf why;
    enum shoal_err rc = err_errno(&why, errno, "exec");
    log_warn("models will be slow beside other work", LOG_ERR(rc, &why));
}

int main(int argc, char **argv)
{
    struct options o;
    struct errbuf why = { 0 };
    enum shoal_err rc = init_if_first(&why);
    if (rc != SHOAL_OK) {
        return fail(EXIT_FAILED, rc, &why);
    }
    mem_return_large();
    rc = options_read(argc, argv, environ, &o, &why);
    if (rc != SHOAL_OK) {
        return fail(EXIT_OPTIONS, rc, &why);
    }
    if (o.cluster_secret != NULL) { /* for the generator's process, whose words anybody can see */
        (void)setenv("SHOALD_CLUSTER_SECRET", o.cluster_secret, 1);
    }
    int code = 0;
    if (o.help) {
        rc = options_print_help(&o);
        code = rc == SHOAL_OK ? 0 : fail(EXIT_FAILED, rc, NULL);
    } else if (o.version) {
        printf("shoald " SHOAL_VERSION "\n");
    } else {
        rc = set_up_log(&o, &why);
        if ((o.roles & MODEL_WORKER) != 0) {
            shorten_spinning(&o, argv);
        }
        const struct program program = { .options = &o, .argc = argc, .argv = argv };
        code = rc == SHOAL_OK ? run_server(&program) : fail(EXIT_OPTIONS, rc, &why);
    }
    options_release(&o);
    return code;
}
