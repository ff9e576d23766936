#include "slm/encoder/static_table.h"

#include "base/mem.h"
#include "slm/floats.h"
#include "slm/model_keys.h"

#include <string.h>

static bool is_fit(const struct static_table *t, bool validates)
{
    const struct gguf_context *head = t->file.head;
    const struct file_tensor *v = &t->vectors;
    const int64_t tokens = gguf_head__key(head, "tokenizer.ggml.tokens", GGUF_TYPE_ARRAY);
    return tensor_file__len(&t->file) == 1 && file_tensor__has_floats(v) && v->cols > 0 &&
           v->cols <= STATIC_TABLE_DIM_MAX && tokens >= 0 &&

           gguf_get_arr_n(head, tokens) == v->rows &&
           (!validates || ggml_validate_row_data(v->type, v->data, v->bytes));
}

enum shoal_err static_table__open(FILE *file, bool validates, struct static_table **out,
                                  struct errbuf *why)
{
    *out = NULL;
    struct static_table *t = mem_calloc(1, sizeof(*t));
    if (t == NULL) {
        return SHOAL_ENOMEM;
    }
    /* libllama says what is wrong with any other file. */
    if (tensor_file__open(file, &t->file, NULL) != SHOAL_OK ||
        !tensor_file__find(&t->file, MODEL_TENSOR_STATIC, &t->vectors)) {
        static_table__close(t);
        return SHOAL_OK;
    }
    if (!is_fit(t, validates)) {
        static_table__close(t);
        return err_set(why, SHOAL_EINVAL, "its table has not one vector of numbers for each token");
    }
    *out = t;
    return SHOAL_OK;
}

void static_table__close(struct static_table *t)
{
    if (t != NULL) {
        tensor_file__close(&t->file);
        mem_free(t);
    }
}

void static_table__sum(const struct static_table *t, const llama_token *tokens, size_t len,
                       float *out)
{
    float row[STATIC_TABLE_DIM_MAX];
    memset(out, 0, t->vectors.cols * sizeof(*out));
    for (size_t i = 0; i < len; i++) {
        file_tensor__row(&t->vectors, (size_t)tokens[i], row);
        floats__add(out, row, 1, t->vectors.cols);
    }
}
