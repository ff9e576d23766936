/* Page faults are recent until a thread has read only what is in memory for a while. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/page_faults.h"

#include <string.h>
#include <sys/mman.h>

#define BYTES ((size_t)1 << 20)

/* The system may cause a fault now and then by itself, so there are several tries. */
static bool calms_down(char *bytes)
{
    for (unsigned i = 0; i < 64 * PAGE_FAULTS_CALM_BATCHES; i++) {
        memset(bytes, 1, BYTES);
        if (!page_faults_are_recent(PAGE_FAULTS_UNWATCHED_ROWS)) {
            return true;
        }
    }
    return false;
}

static void test_the_answer_follows_the_pages_that_are_read(void **state)
{
    (void)state;
    char *bytes = mmap(NULL, 2 * BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    assert_true(bytes != MAP_FAILED);
    (void)madvise(bytes, 2 * BYTES, MADV_NOHUGEPAGE); /* A system may have no such pages. */
    assert_true(page_faults_are_recent(PAGE_FAULTS_UNWATCHED_ROWS));
    assert_true(calms_down(bytes));
    memset(bytes + BYTES, 1, BYTES);
    for (unsigned i = 0; i < PAGE_FAULTS_CALM_BATCHES; i++) {
        assert_true(page_faults_are_recent(PAGE_FAULTS_UNWATCHED_ROWS));
    }
    assert_true(calms_down(bytes));
    assert_int_equal(munmap(bytes, 2 * BYTES), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_answer_follows_the_pages_that_are_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
