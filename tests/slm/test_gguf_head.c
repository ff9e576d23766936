/* The head of a small GGUF file: whole, cut short, and with each byte changed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/mem.h"
#include "slm/gguf_head.h"
#include "tests/support/dir.h"

#include <stdio.h>
#include <string.h>

static char dir[512];
static char path[600];
static char bytes[1024];
static size_t bytes_len;
static size_t head_len; /* without the padding */

static int setup(void **state)
{
    (void)state;
    static const char *tokens[] = { "a", "", "three" };
    static const float scores[] = { 1, 2, 3 };
    struct ggml_context *ggml = ggml_init(
        (struct ggml_init_params){ .mem_size = 4096, .no_alloc = true });
    struct gguf_context *file = gguf_init_empty();
    gguf_set_val_str(file, "before", "text");
    gguf_set_arr_str(file, "tokenizer.ggml.tokens", tokens, 3);
    gguf_set_val_u32(file, "between", 7);
    gguf_set_arr_data(file, "tokenizer.ggml.scores", GGUF_TYPE_FLOAT32, scores, 3);
    gguf_add_tensor(file, ggml_set_name(ggml_new_tensor_2d(ggml, GGML_TYPE_F32, 4, 5), "last"));
    bytes_len = gguf_get_meta_size(file);
    assert_true(bytes_len <= sizeof(bytes));
    gguf_get_meta_data(file, bytes);
    gguf_free(file);
    ggml_free(ggml);
    /* After its name a tensor has its rank, two lengths, its type and its offset. */
    head_len = (size_t)((char *)memmem(bytes, bytes_len, "last", 4) - bytes) + 4 + 4 + 16 + 4 + 8;
    assert_int_equal(test_dir_make(dir, sizeof(dir)), 0);
    (void)snprintf(path, sizeof(path), "%s/model.gguf", dir);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    test_dir_remove(dir);
    return mem_live() == 0 ? 0 : -1;
}

static struct gguf_context *read_first(size_t len, uint64_t *vocabulary_len)
{
    (void)remove(path); /* A file that is overwritten would be flushed to the disk. */
    FILE *file = fopen(path, "wbe");
    assert_non_null(file);
    assert_int_equal(fwrite(bytes, 1, len, file), len);
    assert_int_equal(fclose(file), 0);
    return gguf_head__read(path, vocabulary_len);
}

static void test_single_values_and_tensors_are_read_and_tokens_only_counted(void **state)
{
    (void)state;
    uint64_t vocabulary_len = 0;
    struct gguf_context *head = read_first(bytes_len, &vocabulary_len);
    assert_non_null(head);
    assert_int_equal(vocabulary_len, 3);
    assert_int_equal(gguf_get_n_kv(head), 2);
    assert_string_equal(gguf_get_val_str(head, gguf_find_key(head, "before")), "text");
    assert_int_equal(gguf_get_val_u32(head, gguf_find_key(head, "between")), 7);
    assert_int_equal(gguf_get_tensor_size(head, gguf_find_tensor(head, "last")), 80);
    gguf_free(head);
}

static void test_a_head_that_is_cut_short_is_refused(void **state)
{
    (void)state;
    for (size_t len = 0; len < head_len; len++) {
        assert_null(read_first(len, NULL));
    }
}

/* So an array's length, for one, is also tried near 2^64. */
static void test_a_changed_byte_is_refused_if_ggml_refuses_it(void **state)
{
    (void)state;
    for (size_t i = 0; i < head_len; i++) {
        bytes[i] = (char)~bytes[i];
        struct gguf_context *ours = read_first(bytes_len, NULL);
        struct gguf_context *theirs = gguf_init_from_file(
            path, (struct gguf_init_params){ .no_alloc = true });
        bytes[i] = (char)~bytes[i];
        assert_int_equal(ours == NULL, theirs == NULL);
        gguf_free(ours);
        gguf_free(theirs);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_single_values_and_tensors_are_read_and_tokens_only_counted),
        cmocka_unit_test(test_a_head_that_is_cut_short_is_refused),
        cmocka_unit_test(test_a_changed_byte_is_refused_if_ggml_refuses_it),
    };
    return cmocka_run_group_tests_name("gguf_head", tests, setup, teardown);
}
