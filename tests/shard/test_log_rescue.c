/* Whichever page of log.mdb is lost, each group has a log afterwards that ends where it ended, has
 * no hole, and goes on. And whatever is damaged, a start ends in time. SHOAL_TEST_SEED repeats a
 * run; SHOAL_TEST_DAMAGES sets how many files are damaged. */
#include "tests/shard/test_log_support.h"

#include "base/bytes.h"
#include "base/hash.h"
#include "base/rand.h"
#include "shard/log/log_format.h"
#include "shard/log/log_rescue.h"
#include "shard/store/store_check.h"
#include "shard/store/store_doubt.h"
#include "tests/shard/test_shard_support.h"
#include "tests/support/clock_manual.h"
#include "tests/support/rounds.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#define OTHER 9u
#define PAGE 4096u
#define LAST 300u
#define CUT 50u
#define CHILD_SECONDS 20u

static void read_file(const char *path, char **bytes, size_t *len)
{
    FILE *file = fopen(path, "rb");
    assert_non_null(file);
    assert_int_equal(fseek(file, 0, SEEK_END), 0);
    *len = (size_t)ftell(file);
    rewind(file);
    *bytes = malloc(*len);
    assert_non_null(*bytes);
    assert_int_equal(fread(*bytes, 1, *len, file), *len);
    fclose(file);
}

static void write_file(const char *path, const char *bytes, size_t len)
{
    FILE *file = fopen(path, "wb");
    assert_non_null(file);
    assert_int_equal(fwrite(bytes, 1, len, file), len);
    assert_int_equal(fclose(file), 0);
}

/* The entries that are there are the ones that were written. How many are not? */
static uint64_t check_group(struct log_fixture *f, uint64_t group, const uint64_t *terms)
{
    struct log_group_state state;
    struct errbuf why = { 0 };
    if (log_store_load(f->log, group, 0, &state, &why) != SHOAL_OK) {
        fail_msg("%s", why.text);
    }
    assert_int_equal(state.last_index, LAST);
    struct checking c = { .want = state.first_index, .terms = terms };
    assert_int_equal(
        log_store_read(f->log, group, state.first_index, LAST + 1, check_entry, &c, NULL),
        SHOAL_OK);
    assert_int_equal(c.want, LAST + 1);
    assert_int_equal(write_entries(f, group, LAST + 1, 3, terms[LAST]), SHOAL_OK);
    assert_int_equal(log_store_cut(f->log, group, LAST + 2, NULL), SHOAL_OK);
    return state.first_index - (group == GROUP ? CUT + 1 : 1);
}

/* Two groups, in many commits, so that older pages are there. */
static void fill_log(struct log_fixture *f, const uint64_t *terms)
{
    assert_int_equal(log_store_begin(f->log, OTHER, SLICE_LIT("others"), 0, NULL), SHOAL_OK);
    for (uint64_t i = 1; i <= LAST; i += 3) {
        const size_t len = i + 3 > LAST ? LAST + 1 - i : 3;
        assert_int_equal(write_entries(f, GROUP, i, len, terms[i]), SHOAL_OK);
        assert_int_equal(write_entries(f, OTHER, i, len, terms[i]), SHOAL_OK);
    }
    assert_int_equal(log_store_cut(f->log, GROUP, CUT, NULL), SHOAL_OK);
    close_log(f);
}

static void test_any_page_may_be_lost(void **state)
{
    struct log_fixture *f = *state;
    uint64_t terms[LAST + 1] = { 0 };
    fill_terms(terms, 1, 150, 1); /* batches of three */
    fill_terms(terms, 151, LAST, 3);
    fill_log(f, terms);
    char *bytes = NULL;
    size_t len = 0;
    uint64_t lost = 0;
    read_file(f->dir.file, &bytes, &len);
    for (size_t at = 0; at + PAGE <= len; at += PAGE) {
        char page[PAGE];
        memcpy(page, bytes + at, PAGE);
        memset(bytes + at, 0, PAGE);
        write_file(f->dir.file, bytes, len);
        memcpy(bytes + at, page, PAGE);
        assert_int_equal(log_rescue(f->dir.file, NULL), SHOAL_OK);
        open_log(f);
        lost += check_group(f, GROUP, terms) + check_group(f, OTHER, terms);
        close_log(f);
    }
    free(bytes);
    const size_t pages = len / PAGE;
    print_message("%zu pages, one of them lost: %.1f entries and those before them\n", pages,
                  (double)lost / (double)pages);
    open_log(f);
}

static void test_what_is_no_log_stays_as_it_is(void **state)
{
    struct log_fixture *f = *state;
    char junk[3 * PAGE];
    char *bytes = NULL;
    size_t len = 0;
    memset(junk, 'x', sizeof(junk));
    close_log(f);
    write_file(f->dir.file, junk, sizeof(junk));
    struct errbuf why = { 0 };
    assert_int_equal(log_store_open(&f->config, &f->log, &why), SHOAL_ECORRUPT);
    assert_non_null(strstr(why.text, "could not be written anew"));
    read_file(f->dir.file, &bytes, &len);
    assert_int_equal(len, sizeof(junk));
    assert_memory_equal(bytes, junk, len);
    free(bytes);
}

static void assert_file_is(const char *path, const char *bytes, size_t len)
{
    char *now = NULL;
    size_t now_len = 0;
    read_file(path, &now, &now_len);
    assert_int_equal(now_len, len);
    assert_memory_equal(now, bytes, len);
    free(now);
}

/* The magic is at byte 16 of a meta in LMDB 0.9, and at byte 24 in 1.0. */
static void test_a_file_of_another_lmdb_stays_as_it_is(void **state)
{
    static const char heads[][16] = { "\xde\xc0\xef\xbe\3", "\0\0\0\0\0\0\0\0\xde\xc0\xef\xbe\3" };
    struct log_fixture *f = *state;
    uint64_t terms[LAST + 1] = { 0 };
    char *bytes = NULL;
    size_t len = 0;
    fill_terms(terms, 1, LAST, 1);
    fill_log(f, terms);
    read_file(f->dir.file, &bytes, &len);
    bytes[20] = 3; /* In one meta alone that is damage. */
    write_file(f->dir.file, bytes, len);
    assert_int_equal(log_rescue(f->dir.file, NULL), SHOAL_OK);
    for (size_t i = 0; i < 2; i++) {
        struct errbuf why = { 0 };
        memcpy(bytes + 16, heads[i], sizeof(heads[i]));
        memcpy(bytes + sysconf(_SC_PAGESIZE) + 16, heads[i], sizeof(heads[i]));
        write_file(f->dir.file, bytes, len);
        assert_int_equal(log_store_open(&f->config, &f->log, &why), SHOAL_EUNSUPPORTED);
        assert_non_null(strstr(why.text, "LMDB's format 3"));
        assert_int_equal(log_rescue(f->dir.file, NULL), SHOAL_EUNSUPPORTED);
        assert_file_is(f->dir.file, bytes, len);
    }
    free(bytes);
}

static void test_a_log_of_a_later_format_stays_as_it_is(void **state)
{
    struct log_fixture *f = *state;
    const struct slice members = SLICE_LIT("others");
    uint64_t terms[LAST + 1] = { 0 };
    char key[LOG_KEY_LEN] = { 0 };
    char *bytes = NULL;
    size_t len = 0;
    fill_terms(terms, 1, LAST, 1);
    fill_log(f, terms);
    read_file(f->dir.file, &bytes, &len);
    bytes_put_be64(key, OTHER);
    for (size_t at = LOG_GROUP_HEAD; at + members.len <= len; at++) {
        if (memcmp(bytes + at, members.data, members.len) == 0) {
            char *record = bytes + at - LOG_GROUP_HEAD;
            bytes_put_le32(record + 8, LOG_FORMAT_VERSION + 1);
            bytes_put_le64(record, hash64_seeded(record + 8, LOG_GROUP_HEAD + members.len - 8,
                                                 hash64(key, sizeof(key))));
        }
    }
    write_file(f->dir.file, bytes, len);
    assert_int_equal(log_rescue(f->dir.file, NULL), SHOAL_EUNSUPPORTED);
    assert_file_is(f->dir.file, bytes, len);
    free(bytes);
}

/* LMDB writes where a wrong page number leads it, and leaves a hole of terabytes before that. */
static void test_a_file_may_be_a_hole_for_the_most_part(void **state)
{
    struct log_fixture *f = *state;
    uint64_t terms[LAST + 1] = { 0 };
    fill_terms(terms, 1, LAST, 1);
    fill_log(f, terms);
    assert_int_equal(truncate(f->dir.file, (off_t)8 << 40), 0);
    alarm(CHILD_SECONDS);
    assert_int_equal(log_rescue(f->dir.file, NULL), SHOAL_OK);
    alarm(0);
    open_log(f);
    assert_int_equal(check_group(f, GROUP, terms) + check_group(f, OTHER, terms), 0);
}

/* --- damage beside the log's use -------------------------------------------------------------- */

static bool is_sound(const char *path, struct errbuf *why)
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    assert_true(fd >= 0);
    const struct store_check of = { .fd = fd, .path = path };
    const enum shoal_err rc = store_check(&of, why);
    close(fd);
    return rc == SHOAL_OK;
}

/* The first leaf with entries that is in use. */
static void lose_a_leaf(const char *path)
{
    char *bytes = NULL;
    size_t len = 0;
    struct errbuf why = { 0 };
    read_file(path, &bytes, &len);
    for (size_t at = 2 * PAGE; strstr(why.text, " of entries: ") == NULL; at += PAGE) {
        char page[PAGE];
        assert_true(at + PAGE <= len);
        memcpy(page, bytes + at, PAGE);
        memset(bytes + at, 0, bytes_get_le16(page + 10) == 2 ? PAGE : 0);
        write_file(path, bytes, len);
        memcpy(bytes + at, page, PAGE);
        (void)is_sound(path, &why);
    }
    free(bytes);
}

/* Its tree is too large to be looked at before the opening. */
static void test_a_damaged_page_is_found_beside_writes(void **state)
{
    struct log_fixture *f = *state;
    uint64_t last = 4000;
    assert_int_equal(write_entries(f, GROUP, 1, last, 1), SHOAL_OK);
    close_log(f);
    lose_a_leaf(f->dir.file);
    clock_manual_init(&f->clock, 1); /* on which no time passes until the check */
    f->config.clock = &f->clock.clock;
    open_log(f);
    enum shoal_err rc = SHOAL_OK;
    for (; rc == SHOAL_OK; last += rc == SHOAL_OK) {
        rc = write_entries(f, GROUP, last + 1, 1, 1);
    }
    assert_int_equal(rc, SHOAL_ECORRUPT);
    close_log(f);
    open_log(f);
    assert_int_equal(write_entries(f, GROUP, last + 1, 1, 1), SHOAL_OK);
    close_log(f);
    assert_true(is_sound(f->dir.file, NULL));
}

/* --- damage of any kind ----------------------------------------------------------------------- */

/* Of a page that says that it is in use: one bit, mostly where heads and offsets lie; a sector; all
 * of it; or another page lies in its place. */
static void damage(const struct rand_source *r, const char *whole, char *bytes, size_t len)
{
    const size_t pages = len / PAGE;
    char *page = NULL;
    do {
        page = bytes + rand_below(r, pages) * PAGE;
    } while (bytes_get_le64(page) != (size_t)(page - bytes) / PAGE ||
             bytes_get_le16(page + 10) == 0);
    switch (rand_below(r, 6)) {
    case 0: page[rand_below(r, PAGE)] ^= (char)(1u << rand_below(r, 8)); break;
    case 1: memset(page + 512 * rand_below(r, 8), 0, 512); break;
    case 2: memset(page, 0, PAGE); break;
    case 3: memcpy(page, whole + rand_below(r, pages) * PAGE, PAGE); break;
    default: page[rand_below(r, 160)] ^= (char)(1u << rand_below(r, 8)); break;
    }
}

static bool pass_over(void *arg, const struct log_entry *e)
{
    (void)arg;
    (void)e;
    return true;
}

/* Reads, writes and cuts a group as far as that goes. */
static void use_group(struct log_fixture *f, uint64_t group)
{
    struct log_group_state s;
    struct log_term_run *runs = NULL;
    size_t runs_len = 0;
    if (log_store_load(f->log, group, 0, &s, NULL) != SHOAL_OK) {
        return;
    }
    (void)!log_store_runs(f->log, group, &runs, &runs_len, NULL);
    mem_free(runs);
    (void)!log_store_read(f->log, group, s.first_index, s.last_index + 1, pass_over, NULL, NULL);
    enum shoal_err rc = SHOAL_OK;
    for (uint64_t i = 1; i <= 100 && rc == SHOAL_OK; i += 5) {
        rc = write_entries(f, group, s.last_index + i, 5, s.hard_state.term + 9);
    }
    (void)!log_store_cut(f->log, group, s.last_index, NULL);
}

/* In a process of its own, as a start of the server does. Whether a fault has ended it. */
static bool crashes(struct log_fixture *f)
{
    const pid_t child = fork();
    int status = 0;
    assert_true(child >= 0);
    if (child == 0) {
        static const int faults[] = { THREAD_FAULTS };
        for (size_t i = 0; i < sizeof(faults) / sizeof(faults[0]); i++) {
            (void)signal(faults[i], SIG_DFL); /* cmocka would go on with the teardown */
        }
        alarm(CHILD_SECONDS);
        if (log_store_open(&f->config, &f->log, NULL) == SHOAL_OK) {
            use_group(f, GROUP);
            use_group(f, OTHER);
            (void)!log_store_drop(f->log, GROUP, NULL);
            log_store_close(f->log);
        }
        _exit(0);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    if (WIFSIGNALED(status) && WTERMSIG(status) == SIGALRM) {
        fail_msg("a damaged log is worked on without an end");
    }
    return !WIFEXITED(status) || WEXITSTATUS(status) != 0;
}

static void test_a_damaged_log_crashes_once_at_most_and_never_hangs(void **state)
{
    struct log_fixture *f = *state;
    const char *given = getenv("SHOAL_TEST_DAMAGES");
    const unsigned long damages = given == NULL ? test_rounds(15, 40) : strtoul(given, NULL, 10);
    uint64_t terms[LAST + 1] = { 0 };
    struct rand_seeded rand;
    char *whole = NULL;
    size_t len = 0;
    rand_seeded_init(&rand, test_seed());
    fill_terms(terms, 1, LAST, 1);
    fill_log(f, terms);
    read_file(f->dir.file, &whole, &len);
    char *bytes = malloc(len);
    assert_non_null(bytes);
    for (unsigned long i = 0; i < damages; i++) {
        memcpy(bytes, whole, len);
        for (uint64_t n = rand_below(&rand.source, 3) + 1; n > 0; n--) {
            damage(&rand.source, whole, bytes, len);
        }
        assert_int_equal(unlink(f->dir.file), 0); /* it may have become long */
        write_file(f->dir.file, bytes, len);
        if (crashes(f)) {
            assert_int_equal(store_doubt(f->dir.file, NULL), SHOAL_OK); /* as a crash mark does */
            if (crashes(f)) {
                fail_msg("damage %lu ends the process at every start", i);
            }
        }
    }
    write_file(f->dir.file, whole, len);
    free(bytes);
    free(whole);
}

int main(void)
{
    test_heap_install();
    data_of_entries_fill();
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_any_page_may_be_lost, log_setup, log_teardown),
        cmocka_unit_test_setup_teardown(test_what_is_no_log_stays_as_it_is, log_setup,
                                        log_teardown),
        cmocka_unit_test_setup_teardown(test_a_file_of_another_lmdb_stays_as_it_is, log_setup,
                                        log_teardown),
        cmocka_unit_test_setup_teardown(test_a_log_of_a_later_format_stays_as_it_is, log_setup,
                                        log_teardown),
        cmocka_unit_test_setup_teardown(test_a_file_may_be_a_hole_for_the_most_part, log_setup,
                                        log_teardown),
        cmocka_unit_test_setup_teardown(test_a_damaged_page_is_found_beside_writes, log_setup,
                                        log_teardown),
        cmocka_unit_test_setup_teardown(test_a_damaged_log_crashes_once_at_most_and_never_hangs,
                                        log_setup, log_teardown),
    };
    return cmocka_run_group_tests_name("log_rescue", tests, NULL, NULL);
}
