/* Send: a failed model is not waited for. */
#include "base/err_cause.h"
#include "sync/send.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static enum shoal_err find(const struct document_store *s, bool *is_there, struct errbuf *why)
{
    (void)s;
    (void)why;
    *is_there = true;
    return SHOAL_OK;
}

static int attempts;

/* The text has none of the words by which other processes tell the cause. */
static enum shoal_err lack_model(const struct document_store *s, enum store_operation operation,
                                 const struct buf *request, struct json_doc **doc,
                                 struct json_value *reply, struct errbuf *why)
{
    (void)s, (void)operation, (void)request, (void)reply;
    *doc = NULL;
    if (++attempts > 1) {
        return SHOAL_EIO;
    }
    return err_because(why, ERR_CAUSE_MODEL_FAILED, err_set(why, SHOAL_EUNAVAILABLE, "no model"));
}

static void test_a_failed_model_ends_it_at_once(void **state)
{
    (void)state;
    static struct sender sender;
    const struct document_store store = { .clock = clock_real(), .find = find, .call = lack_model };
    char name[] = "a.txt";
    struct ingest_report report;
    struct ingest_file file = { .id = name, .path = name };
    const struct send_text text = { .file = &file, .type = "text/plain", .is_last = true };
    report_init(&report, NULL, NULL);
    assert_int_equal(sender_start(&sender, &store, &report, &file, 1, NULL), SHOAL_OK);
    assert_true(sender_add(&sender, &text, &(struct extract_part){ .text = SLICE_LIT("Fees") }));
    assert_int_equal(sender_end(&sender, NULL), SHOAL_EUNAVAILABLE);
    assert_int_equal(attempts, 1);
    report_release(&report);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_failed_model_ends_it_at_once),
    };
    return cmocka_run_group_tests_name("send", tests, NULL, NULL);
}
