/* The parser pool: texts are parsed by other processes, each of which serves one owner, and
 * whatever such a process does costs one text at most.
 *
 * Started as a worker, this program plays one that texts can take over. */
#include "base/mem.h"
#include "extract/parser/pool.h"
#include "extract/parser/worker.h"
#include "extract/pipe.h"
#include "text/parse/parse.h"

#include <limits.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#define SECOND_NS 1000000000ull
#define LEN(array) (sizeof(array) / sizeof((array)[0]))

/* --- the worker that obeys its texts -------------------------------------------------------- */

static void obey(struct parser_job job, struct buf *answer)
{
    char pid[SLICE_DECIMAL_MAX];
    if (slice_is(job.source, "crash")) {
        (void)setrlimit(RLIMIT_CORE, &(struct rlimit){ 0, 0 });
        (void)signal(SIGSEGV, SIG_DFL);
        (void)raise(SIGSEGV);
    } else if (slice_is(job.source, "hang")) {
        (void)pause();
    } else if (slice_is(job.source, "lie")) {
        job.metadata = SLICE_LIT("{},\"tenant\":\"other\"");
        batch__put_result(&job, answer);
    } else {
        job.source = slice_is(job.source, "pid") ? slice_decimal((uint64_t)getpid(), pid)
                                                 : job.source;
        parser_worker__answer(job, answer);
    }
}

static int play_worker(void)
{
    struct pipe_head head;
    struct buf texts;
    struct buf answer;
    buf_init(&texts, BATCH_MESSAGE_BYTES_MAX);
    buf_init(&answer, BATCH_MESSAGE_BYTES_MAX);
    enum shoal_err rc = SHOAL_OK;
    while (rc == SHOAL_OK && pipe__read(STDIN_FILENO, NULL, 0, &head, &texts, NULL) == SHOAL_OK) {
        struct slice rest = buf_slice(&texts);
        buf_reset(&answer);
        for (struct parser_job job; batch__take_text(&rest, &job);) {
            obey(job, &answer);
        }
        head.flag = true;
        rc = pipe__write(STDOUT_FILENO, head, buf_slice(&answer), NULL);
    }
    buf_release(&texts);
    buf_release(&answer);
    return 0;
}

/* --- fixture -------------------------------------------------------------------------------- */

struct fixture {
    struct parser_pool pool;
    struct arena arena;
    struct errbuf why;
    uint64_t timeout_ns;
};

static int setup(void **state)
{
    static struct fixture f;
    f = (struct fixture){ .timeout_ns = 120 * SECOND_NS };
    parser_pool_init(&f.pool);
    arena_init(&f.arena, 256u << 20);
    *state = &f;
    return 0;
}

static int setup_obedient(void **state)
{
    char self[PATH_MAX];
    return realpath("/proc/self/exe", self) == NULL || setenv(EXTRACT_VARIABLE, self, 1) != 0
               ? -1
               : setup(state);
}

/* Fails if memory or a process is left. */
static int teardown(void **state)
{
    struct fixture *f = *state;
    parser_pool_release(&f->pool);
    arena_release(&f->arena);
    unsetenv(EXTRACT_VARIABLE);
    return mem_live() == 0 && waitpid(-1, NULL, WNOHANG) == -1 ? 0 : -1;
}

static enum shoal_err parse(struct fixture *f, const char *owner, struct parser_job *jobs,
                            size_t len)
{
    const struct parser_request request = { .owner = owner,
                                            .clock = clock_real(),
                                            .deadline_ns = clock_mono_ns(clock_real()) +
                                                           f->timeout_ns,
                                            .arena = &f->arena };
    return parser_pool_parse(&f->pool, &request, jobs, len, &f->why);
}

static pid_t worker_of(struct fixture *f, const char *owner)
{
    struct parser_job job = { .source = SLICE_LIT("pid") };
    assert_int_equal(parse(f, owner, &job, 1), SHOAL_OK);
    assert_int_equal(job.chunks_len, 1);
    const struct slice text = job.chunks[0].text;
    return (pid_t)strtol(arena_strndup(&f->arena, text.data, text.len), NULL, 10);
}

/* --- the real worker ------------------------------------------------------------------------ */

static void assert_as_parsed_here(struct fixture *f, const struct parser_job *job)
{
    const struct chunk_config config = { .key = SLICE_LIT("key") };
    struct document d;
    struct text_chunk *chunks;
    size_t len;
    assert_int_equal(job->rc, SHOAL_OK);
    assert_int_equal(document_parse(job->source, job->format, &f->arena, &d, NULL), SHOAL_OK);
    assert_int_equal(chunk_document(&d, &config, &f->arena, &chunks, &len, NULL), SHOAL_OK);
    assert_true(slice_equal(job->title, d.title) && slice_equal(job->metadata, d.metadata));
    assert_int_equal(job->text_len, d.text.len);
    assert_int_equal(job->chunks_len, len);
    assert_int_equal(chunk_set_ids(job->chunks, len, config.key), SHOAL_OK);
    for (size_t i = 0; i < len; i++) {
        const struct text_chunk *a = &job->chunks[i];
        const struct text_chunk *b = &chunks[i];
        assert_memory_equal(a->id, b->id, sizeof(a->id));
        assert_true(slice_equal(a->text, b->text) && slice_equal(a->heading, b->heading));
        assert_true(a->begin == b->begin && a->end == b->end && a->words == b->words);
        assert_true(a->page == b->page && a->line == b->line);
    }
}

static void test_results_are_those_of_the_parsers(void **state)
{
    struct fixture *f = *state;
    struct buf list;
    buf_init(&list, 1u << 20);
    (void)buf_append_str(&list, "These trees grow here:\n\n");
    while (list.len < 600u << 10) { /* more than a batch and a socket hold */
        (void)buf_printf(&list, "- Tree number %zu is a larch, and it sheds its needles.\n",
                         list.len);
    }
    struct parser_job jobs[] = {
        { .source = SLICE_LIT("---\ntags: [a, b]\n---\n# Larch\n\nIt is *tall*.\n"),
          .format = DOCUMENT_MARKDOWN },
        { .source = SLICE_LIT(""), .format = DOCUMENT_HTML },
        { .source = buf_slice(&list), .format = DOCUMENT_MARKDOWN },
        { .source = SLICE_LIT("<title>Fir</title><h1>Cones</h1><p data-page=3>Upright \xff."),
          .format = DOCUMENT_HTML },
        { .source = SLICE_LIT("One.\n\nTwo."), .format = DOCUMENT_TEXT },
    };
    assert_int_equal(parse(f, "ada", jobs, LEN(jobs)), SHOAL_OK);
    for (size_t i = 0; i < LEN(jobs); i++) {
        assert_as_parsed_here(f, &jobs[i]);
    }
    buf_release(&list);
}

static void test_the_refusal_of_a_parser_is_passed_on(void **state)
{
    struct fixture *f = *state;
    char deep[2 * DOCUMENT_DEPTH_MAX];
    memset(deep, '>', sizeof(deep));
    struct parser_job jobs[] = { { .source = slice_make(deep, sizeof(deep)),
                                   .format = DOCUMENT_MARKDOWN },
                                 { .source = SLICE_LIT("Fine.") } };
    assert_int_equal(parse(f, "ada", jobs, LEN(jobs)), SHOAL_OK);
    assert_int_equal(jobs[0].rc, SHOAL_ETOOBIG);
    assert_true(slice_is(jobs[0].why, "blocks are nested more than 400 deep"));
    assert_as_parsed_here(f, &jobs[1]);
}

static void test_a_program_that_does_not_run_fails_the_call(void **state)
{
    struct fixture *f = *state;
    struct parser_job job = { .source = SLICE_LIT("Text.") };
    setenv(EXTRACT_VARIABLE, "/nowhere/shoal-extract", 1);
    assert_int_equal(parse(f, "ada", &job, 1), SHOAL_EUNAVAILABLE);
    assert_non_null(strstr(f->why.text, "/nowhere/shoal-extract"));
    setenv(EXTRACT_VARIABLE, "/bin/false", 1);
    assert_int_equal(parse(f, "ada", &job, 1), SHOAL_EUNAVAILABLE);
    assert_non_null(strstr(f->why.text, "exit code 1"));
}

/* --- a worker that is taken over ------------------------------------------------------------ */

static void test_a_worker_serves_one_owner(void **state)
{
    struct fixture *f = *state;
    const pid_t ada = worker_of(f, "ada");
    const pid_t bob = worker_of(f, "bob");
    assert_int_not_equal(ada, bob);
    assert_int_equal(worker_of(f, "ada"), ada);
    for (size_t i = 0; i < PARSER_IDLE_MAX - 1; i++) {
        char owner[32];
        (void)snprintf(owner, sizeof(owner), "ada%zu", i);
        const pid_t other = worker_of(f, owner);
        assert_true(other != ada && other != bob);
    }
    assert_int_equal(kill(bob, 0), -1); /* it had waited longest */
    assert_int_equal(worker_of(f, "ada"), ada);
}

static void test_a_worker_that_is_passed_on_leaves_its_owner(void **state)
{
    struct fixture *f = *state;
    const pid_t first = worker_of(f, "ada");
    parser_pool_pass_on(&f->pool, "nobody", "eve");
    parser_pool_pass_on(&f->pool, "ada", "bob");
    assert_int_not_equal(worker_of(f, "eve"), first);
    assert_int_not_equal(worker_of(f, "ada"), first);
    assert_int_equal(worker_of(f, "bob"), first);
}

static void test_a_crash_or_a_lie_costs_one_text(void **state)
{
    struct fixture *f = *state;
    struct parser_job jobs[] = { { .source = SLICE_LIT("One.") },
                                 { .source = SLICE_LIT("lie") },
                                 { .source = SLICE_LIT("Three.") },
                                 { .source = SLICE_LIT("crash") },
                                 { .source = SLICE_LIT("Five.") } };
    assert_int_equal(parse(f, "ada", jobs, LEN(jobs)), SHOAL_OK);
    assert_int_equal(jobs[1].rc, SHOAL_EPROTO);
    assert_true(slice_is(jobs[1].why, "its parser sent no valid answer"));
    assert_int_equal(jobs[3].rc, SHOAL_EPARSE);
    assert_true(slice_is(jobs[3].why, "damaged: its reader crashed (signal 11)"));
    for (size_t i = 0; i < LEN(jobs); i += 2) {
        assert_as_parsed_here(f, &jobs[i]);
    }
}

static void test_a_worker_that_died_while_idle_costs_nothing(void **state)
{
    struct fixture *f = *state;
    const pid_t first = worker_of(f, "ada");
    assert_int_equal(kill(first, SIGKILL), 0);
    assert_int_equal(waitpid(first, NULL, 0), first); /* as a host program may do */
    assert_int_not_equal(worker_of(f, "ada"), first);
}

static void test_a_worker_that_hangs_is_ended_at_the_deadline(void **state)
{
    struct fixture *f = *state;
    struct parser_job job = { .source = SLICE_LIT("hang") };
    f->timeout_ns = SECOND_NS / 20;
    assert_int_equal(parse(f, "ada", &job, 1), SHOAL_ETIMEOUT);
    assert_int_equal(waitpid(-1, NULL, WNOHANG), -1);
}

/* --- validation ----------------------------------------------------------------------------- */

/* Validates the job's result, which is made longer or shorter by so many bytes. */
static enum shoal_err validate(struct fixture *f, struct parser_job job, long more)
{
    struct parser_job taken = { .rc = SHOAL_OK };
    struct buf answer;
    buf_init(&answer, BATCH_MESSAGE_BYTES_MAX);
    batch__put_result(&job, &answer);
    (void)buf_append_char(&answer, 0);
    const long len = (long)answer.len - 1 + more;
    const enum shoal_err rc = batch__take_results(
        slice_make(answer.data, len < 0 ? 0 : (size_t)len), &f->arena, &taken, 1);
    assert_true(rc == SHOAL_OK || (taken.chunks_len == 0 && taken.title.len == 0));
    buf_release(&answer);
    return rc;
}

static void test_results_that_no_parser_gives_are_refused(void **state)
{
    struct fixture *f = *state;
    static const char zeros[CHUNK_WORDS_ROWS * CHUNK_WORD_BYTES + 1];
    const struct slice text = SLICE_LIT("Text.");
    struct text_chunk chunks[] = {
        { .text = text, .end = 5 }, /* the valid one */
        { .text = text, .begin = 5, .end = 5 },
        { .text = text, .begin = 6, .end = 11 },
        { .text = text, .end = 6 },
        { .text = text, .end = 5, .words = CHUNK_WORDS_ROWS + 1 },
        { .text = SLICE_LIT("Text\xff"), .end = 5 },
        { .text = slice_make(zeros, sizeof(zeros)), .end = 5 },
        { .text = text, .end = 5, .heading = SLICE_LIT("\xc3") },
        { .text = text, .end = 5, .heading = slice_make(zeros, DOCUMENT_HEADING_BYTES_MAX + 1) },
    };
    const struct parser_job jobs[] = {
        { .rc = SHOAL_EDENIED },
        { .rc = SHOAL_ETOOBIG, .why = SLICE_LIT("\xff") },
        { .title = SLICE_LIT("\xff") },
        { .metadata = SLICE_LIT("[]") },
        { .metadata = SLICE_LIT("{\"a\":") },
        { .chunks_len = CHUNKS_MAX + 1 },
    };
    struct parser_job job = { .title = text, .text_len = 10, .chunks = chunks, .chunks_len = 1 };
    for (long more = -60; more <= 1; more++) {
        assert_int_equal(validate(f, job, more), more == 0 ? SHOAL_OK : SHOAL_EPROTO);
    }
    for (size_t i = 1; i < LEN(chunks); i++) {
        job.chunks = &chunks[i];
        assert_int_equal(validate(f, job, 0), SHOAL_EPROTO);
    }
    for (size_t i = 0; i < LEN(jobs); i++) {
        assert_int_equal(validate(f, jobs[i], 0), SHOAL_EPROTO);
    }
}

#define REAL(test) cmocka_unit_test_setup_teardown(test, setup, teardown)
#define OBEDIENT(test) cmocka_unit_test_setup_teardown(test, setup_obedient, teardown)

int main(int argc, char **argv)
{
    if (argc == 2 && strcmp(argv[1], PIPE_VERSION_WORKER) == 0) {
        return play_worker();
    }
    const struct CMUnitTest tests[] = {
        REAL(test_results_are_those_of_the_parsers),
        REAL(test_the_refusal_of_a_parser_is_passed_on),
        REAL(test_a_program_that_does_not_run_fails_the_call),
        OBEDIENT(test_a_worker_serves_one_owner),
        OBEDIENT(test_a_worker_that_is_passed_on_leaves_its_owner),
        OBEDIENT(test_a_crash_or_a_lie_costs_one_text),
        OBEDIENT(test_a_worker_that_died_while_idle_costs_nothing),
        OBEDIENT(test_a_worker_that_hangs_is_ended_at_the_deadline),
        REAL(test_results_that_no_parser_gives_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
