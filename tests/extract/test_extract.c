/* extract_file(): the text of a file comes in parts from another process, which has no rights and
 * leaves nothing behind, whatever happens to it or to its caller. */
#include "base/buf.h"
#include "base/clock.h"
#include "extract/extract.h"
#include "extract/pipe.h"
#include "tests/support/clock_manual.h"

#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#define SECOND_NS 1000000000ull
#define TEXT_MAX (64u << 20)

static uint64_t in_seconds(unsigned n)
{
    return clock_mono_ns(clock_real()) + n * SECOND_NS;
}

static int make_file(const char *bytes, size_t len)
{
    int fd = memfd_create("test", MFD_CLOEXEC);
    assert_true(fd >= 0);
    while (len > 0) {
        ssize_t n = write(fd, bytes, len);
        assert_true(n > 0);
        bytes += n;
        len -= (size_t)n;
    }
    return fd;
}

struct taken {
    struct buf text;
    uint32_t parts;
    size_t longest;
    char type[32];
    bool is_complete;
    enum shoal_err refusal;     /* what to return from the second part on */
    struct clock_manual *clock; /* take() lets an hour pass on it; may be NULL */
};

static enum shoal_err take(void *arg, const struct extract_part *part, struct errbuf *why)
{
    struct taken *t = arg;
    assert_int_equal(part->number, t->parts);
    assert_false(t->is_complete);
    t->parts++;
    t->is_complete = part->is_last;
    t->longest = part->text.len > t->longest ? part->text.len : t->longest;
    snprintf(t->type, sizeof(t->type), "%s", part->type);
    if (t->clock != NULL) {
        clock_manual_advance_ns(t->clock, 3600 * SECOND_NS);
    }
    if (t->parts > 1 && t->refusal != SHOAL_OK) {
        return err_set(why, t->refusal, "enough");
    }
    return buf_append_slice(&t->text, part->text);
}

static enum shoal_err extract(int fd, const char *name, struct taken *t, struct errbuf *why)
{
    const struct extract_source source = { .fd = fd, .name = name };
    buf_init(&t->text, TEXT_MAX);
    enum shoal_err rc = extract_file(&source, clock_real(), in_seconds(60), take, t, why);
    close(fd);
    return rc;
}

static void test_text_comes_as_it_is(void **state)
{
    (void)state;
    static const char text[] = "Larch trees lose their needles.\n\nThey turn yellow first.\n";
    struct taken t = { .parts = 0 };
    struct errbuf why = { 0 };
    enum shoal_err rc = extract(make_file(text, strlen(text)), "/notes/larch.txt", &t, &why);
    if (rc != SHOAL_OK) {
        fail_msg("%s", why.text);
    }
    assert_int_equal(t.parts, 1);
    assert_true(t.is_complete);
    assert_string_equal(t.type, "text/plain");
    assert_string_equal(buf_cstr(&t.text), text);
    buf_release(&t.text);
}

static void test_empty_file_is_one_empty_part(void **state)
{
    (void)state;
    struct taken t = { .parts = 0 };
    assert_int_equal(extract(make_file("", 0), NULL, &t, NULL), SHOAL_OK);
    assert_int_equal(t.parts, 1);
    assert_true(t.is_complete);
    assert_int_equal(t.text.len, 0);
    buf_release(&t.text);
}

/* Lines of 64 bytes with a paragraph's end after each eighth. */
static int make_long_file(size_t bytes)
{
    struct buf text;
    buf_init(&text, TEXT_MAX);
    for (size_t i = 0; text.len < bytes; i++) {
        assert_int_equal(buf_printf(&text, "%-62zu.%s\n", i, i % 8 == 7 ? "\n" : ""), SHOAL_OK);
    }
    int fd = make_file(text.data, text.len);
    buf_release(&text);
    return fd;
}

static void test_long_text_comes_in_parts_whole(void **state)
{
    (void)state;
    int fd = make_long_file(5u << 20);
    off_t size = lseek(fd, 0, SEEK_CUR);
    char *whole = mmap(NULL, (size_t)size, PROT_READ, MAP_PRIVATE, fd, 0);
    assert_ptr_not_equal(whole, MAP_FAILED);
    struct taken t = { .parts = 0 };
    assert_int_equal(extract(fd, "long.txt", &t, NULL), SHOAL_OK);
    assert_in_range(t.parts, 4, 6);
    assert_in_range(t.longest, EXTRACT_PART_BYTES, EXTRACT_PART_BYTES_MAX);
    assert_int_equal(t.text.len, size);
    assert_memory_equal(t.text.data, whole, (size_t)size);
    munmap(whole, (size_t)size);
    buf_release(&t.text);
}

static void test_refusal_of_the_caller_ends_it(void **state)
{
    (void)state;
    struct errbuf why = { 0 };
    struct taken t = { .refusal = SHOAL_EUNAVAILABLE };
    assert_int_equal(extract(make_long_file(5u << 20), "long.txt", &t, &why), SHOAL_EUNAVAILABLE);
    assert_string_equal(why.text, "enough");
    assert_int_equal(t.parts, 2);
    assert_int_equal(waitpid(-1, NULL, WNOHANG), -1); /* no child is left */
    buf_release(&t.text);
}

static void test_deadline_is_kept(void **state)
{
    (void)state;
    int fd = make_file("text", 4);
    const struct extract_source source = { .fd = fd };
    struct taken t = { .parts = 0 };
    struct errbuf why = { 0 };
    assert_int_equal(
        extract_file(&source, clock_real(), clock_mono_ns(clock_real()), take, &t, &why),
        SHOAL_ETIMEOUT);
    assert_int_equal(waitpid(-1, NULL, WNOHANG), -1);
    close(fd);
}

static void test_time_of_the_caller_does_not_count(void **state)
{
    (void)state;
    int fd = make_long_file(5u << 20);
    const struct extract_source source = { .fd = fd };
    struct clock_manual clock;
    clock_manual_init(&clock, SECOND_NS);
    struct taken t = { .clock = &clock };
    buf_init(&t.text, TEXT_MAX);
    assert_int_equal(extract_file(&source, &clock.clock, 2 * SECOND_NS, take, &t, NULL), SHOAL_OK);
    assert_true(t.parts > 1);
    close(fd);
    buf_release(&t.text);
}

static void test_what_is_no_file_is_refused(void **state)
{
    (void)state;
    int ends[2];
    assert_int_equal(pipe(ends), 0);
    struct taken t = { .parts = 0 };
    struct errbuf why = { 0 };
    assert_int_equal(extract(ends[0], "pipe", &t, &why), SHOAL_EINVAL);
    assert_string_equal(why.text, "this is no regular file");
    close(ends[1]);
    buf_release(&t.text);
}

static void test_missing_program_is_named(void **state)
{
    (void)state;
    struct taken t = { .parts = 0 };
    struct errbuf why = { 0 };
    setenv(EXTRACT_VARIABLE, "/nowhere/shoal-extract", 1);
    enum shoal_err rc = extract(make_file("text", 4), NULL, &t, &why);
    unsetenv(EXTRACT_VARIABLE);
    assert_int_equal(rc, SHOAL_EUNAVAILABLE);
    assert_non_null(strstr(why.text, "/nowhere/shoal-extract"));
    buf_release(&t.text);
}

/* A program in shoal-extract's place that does what a converter taken over by a file might do. */
static enum shoal_err take_from(const char *script, struct taken *t, struct errbuf *why)
{
    char path[] = "/tmp/shoal-extract-XXXXXX";
    int fd = mkstemp(path);
    assert_true(fd >= 0);
    assert_true(dprintf(fd, "#!/bin/sh\n%s\n", script) > 0);
    assert_int_equal(fchmod(fd, 0700), 0);
    close(fd);
    setenv(EXTRACT_VARIABLE, path, 1);
    enum shoal_err rc = extract(make_file("text", 4), NULL, t, why);
    unsetenv(EXTRACT_VARIABLE);
    unlink(path);
    return rc;
}

static enum shoal_err extract_with(const char *script, struct errbuf *why)
{
    struct taken t = { .parts = 0 };
    enum shoal_err rc = take_from(script, &t, why);
    buf_release(&t.text);
    return rc;
}

/* Prints a message with one byte of text. Its kind, its flag and the byte are in octal. */
#define MESSAGE(kind, flag, byte)                                                                  \
    "printf '\\" #kind "\\0\\0\\0\\0\\0\\0\\0\\" #flag "\\0\\0\\0\\0\\0\\0\\0\\1\\0\\0\\0\\" #byte \
    "'\n"

static void test_parts_come_once_if_the_reader_starts_anew_for_ocr(void **state)
{
    (void)state;
    struct errbuf why = { 0 };
    const char *script = MESSAGE(1, 0, 141) "if [ $1 = " PIPE_VERSION " ]; then\n" MESSAGE(
        6, 0, 0) "else\n" MESSAGE(1, 1, 142) MESSAGE(2, 1, 0) "fi";
    struct taken t = { .parts = 0 };
    assert_int_equal(take_from(script, &t, &why), SHOAL_OK);
    assert_string_equal(buf_cstr(&t.text), "ab");
    buf_release(&t.text);
}

static void test_hostile_child_is_an_error(void **state)
{
    (void)state;
    static const struct {
        const char *script;
        enum shoal_err rc;
        const char *why;
    } rows[] = {
        { "kill -SEGV $$", SHOAL_EPARSE, "its reader crashed (signal 11)" },
        { "kill -XCPU $$", SHOAL_ETOOBIG, "too much work" },
        { "exit 127", SHOAL_EUNAVAILABLE, "exit code 127" },
        { "yes nonsense", SHOAL_EPROTO, "no valid message" },
        { MESSAGE(4, 0, 33), SHOAL_EPROTO, "no valid message" }, /* an escape in a warning */
        { MESSAGE(6, 0, 0), SHOAL_EPROTO, "no valid message" },  /* OCR is needed again and again */
        /* A part of 4 GiB. */
        { "printf '\\1\\0\\0\\0\\0\\0\\0\\0\\0\\0\\0\\0\\0\\0\\0\\0\\377\\377\\377\\377'",
          SHOAL_EPROTO, "no valid message" },
        /* An end without parts, of a process that stays. */
        { "printf '\\2\\0\\0\\0\\0\\0\\0\\0\\1\\0\\0\\0\\0\\0\\0\\0\\0\\0\\0\\0'; exec sleep 1000",
          SHOAL_EPROTO, "the last part is missing" },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct errbuf why = { 0 };
        enum shoal_err rc = extract_with(rows[i].script, &why);
        if (rc != rows[i].rc || strstr(why.text, rows[i].why) == NULL) {
            fail_msg("%s: %d, %s", rows[i].script, rc, why.text);
        }
        assert_int_equal(waitpid(-1, NULL, WNOHANG), -1);
    }
}

static void test_secrets_stay_here(void **state)
{
    (void)state;
    struct errbuf why = { 0 };
    setenv("SHOAL_TEST_SECRET", "x", 1);
    enum shoal_err rc = extract_with("[ -z \"$SHOAL_TEST_SECRET\" ] && exit 7", &why);
    unsetenv("SHOAL_TEST_SECRET");
    assert_int_equal(rc, SHOAL_EUNAVAILABLE);
    assert_non_null(strstr(why.text, "exit code 7"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_text_comes_as_it_is),
        cmocka_unit_test(test_empty_file_is_one_empty_part),
        cmocka_unit_test(test_long_text_comes_in_parts_whole),
        cmocka_unit_test(test_refusal_of_the_caller_ends_it),
        cmocka_unit_test(test_deadline_is_kept),
        cmocka_unit_test(test_time_of_the_caller_does_not_count),
        cmocka_unit_test(test_what_is_no_file_is_refused),
        cmocka_unit_test(test_missing_program_is_named),
        cmocka_unit_test(test_parts_come_once_if_the_reader_starts_anew_for_ocr),
        cmocka_unit_test(test_hostile_child_is_an_error),
        cmocka_unit_test(test_secrets_stay_here),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
