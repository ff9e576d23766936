#include "slm/encoder/bert.h"

#include "base/mem.h"
#include "slm/encoder/relative.h"
#include "slm/gguf_head.h"

#include <assert.h>
#include <gguf.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>

#define LAYERS_MAX 256
#define WIDTH_MAX 65536

/* The state of reading a file. After the first misfit every lookup gives something empty. */
struct loader {
    struct bert *bert;
    const struct gguf_context *head;
    const char *arch;
    bool validates;
    bool is_unfit;
    int64_t tensors_used;
    float epsilon;
    size_t period;        /* The first of so many layers of a ModernBERT is global. */
    float *row;           /* scratch for one row of the widest matrix */
    size_t quantized_len; /* blocks */
    size_t quantized_len_max;
    struct relative_config relative; /* Only DeBERTa has distances. */
};

void bert__table_row(const struct bert_table *table, size_t i, float *out)
{
    assert(i < table->len);
    const char *row = table->rows + i * ggml_row_size(table->type, (int64_t)table->cols);
    if (table->type == GGML_TYPE_F32) {
        memcpy(out, row, table->cols * sizeof(*out));
    } else {
        ggml_get_type_traits(table->type)->to_float(row, out, (int64_t)table->cols);
    }
}

/* --- keys ------------------------------------------------------------------------------------- */

/* Returns the key's number, or -1 if it is missing or has another type. A name that begins with a
 * dot stands behind that of the architecture. */
static int64_t find_key(const struct loader *l, const char *name, enum gguf_type type)
{
    char whole[96];
    (void)snprintf(whole, sizeof(whole), "%s%s", name[0] == '.' ? l->arch : "", name);
    return gguf_head__key(l->head, whole, type);
}

static uint32_t number(const struct loader *l, const char *name)
{
    const int64_t id = find_key(l, name, GGUF_TYPE_UINT32);
    return id < 0 ? 0 : gguf_get_val_u32(l->head, id);
}

static float real(const struct loader *l, const char *name)
{
    const int64_t id = find_key(l, name, GGUF_TYPE_FLOAT32);
    return id < 0 ? 0 : gguf_get_val_f32(l->head, id);
}

static const char *string(const struct loader *l, const char *name, const char *fallback)
{
    const int64_t id = find_key(l, name, GGUF_TYPE_STRING);
    return id < 0 ? fallback : gguf_get_val_str(l->head, id);
}

static bool is_width(size_t len, size_t step)
{
    return len > 0 && len <= WIDTH_MAX && len % step == 0;
}

static bool read_modern_shape(struct loader *l)
{
    struct bert *b = l->bert;
    const char *activation = string(l, ".hidden_activation", "gelu");
    b->has_silu = strcmp(activation, "silu") == 0;
    b->reach = number(l, ".attention.sliding_window") / 2;
    b->rope_bases[0] = real(l, ".rope.freq_base");
    b->rope_bases[1] = real(l, ".rope.freq_base_swa");
    b->classifies_mean = number(l, ".classifier.pooling_type") != LLAMA_POOLING_TYPE_CLS;
    l->period = number(l, ".attention.sliding_window_pattern");
    return (b->has_silu || strcmp(activation, "gelu") == 0) && b->reach > 0 && l->period > 0 &&
           b->rope_bases[0] >= 1 && b->rope_bases[1] >= 1 && real(l, ".rope.scaling.factor") == 0 &&
           number(l, ".rope.dimension_count") == 0;
}

static bool read_shape(struct loader *l)
{
    struct bert *b = l->bert;
    l->arch = string(l, "general.architecture", "");
    b->is_modern = strcmp(l->arch, "modern-bert") == 0;
    const bool is_known = b->is_modern ? read_modern_shape(l) : strcmp(l->arch, "bert") == 0;
    const int64_t causal = find_key(l, ".attention.causal", GGUF_TYPE_BOOL);
    const int64_t epsilon = find_key(l, ".attention.layer_norm_epsilon", GGUF_TYPE_FLOAT32);
    const uint32_t pooling = number(l, ".pooling_type");
    if (!is_known || causal < 0 || gguf_get_val_bool(l->head, causal) || epsilon < 0 ||
        pooling > LLAMA_POOLING_TYPE_RANK) {
        return false;
    }
    l->epsilon = gguf_get_val_f32(l->head, epsilon);
    b->pooling = (enum llama_pooling_type)pooling;
    b->dim = number(l, ".embedding_length");
    b->inner = number(l, ".feed_forward_length");
    b->heads = number(l, ".attention.head_count");
    b->layers_len = number(l, ".block_count");
    b->context = number(l, ".context_length");
    return is_width(b->dim, TILE_BLOCK) && is_width(b->inner, TILE_BLOCK) && b->heads > 0 &&
           is_width(b->dim, b->heads * TILE_HEAD_STEP) && b->layers_len > 0 &&
           b->layers_len <= LAYERS_MAX;
}

/* --- tensors ---------------------------------------------------------------------------------- */

/* Finds the tensor "NAME.SUFFIX", whose rows have `cols` numbers. Its `rows` are NULL if the file
 * does not have it. */
static struct bert_table find_tensor(struct loader *l, const char *name, const char *suffix,
                                     size_t cols)
{
    char whole[GGML_MAX_NAME];
    (void)snprintf(whole, sizeof(whole), "%s.%s", name, suffix);
    const int64_t id = l->is_unfit ? -1 : gguf_find_tensor(l->head, whole);
    if (id < 0) {
        return (struct bert_table){ .rows = NULL };
    }
    const int64_t *ne = gguf_get_tensor_ne(l->head, id);
    const enum ggml_type type = gguf_get_tensor_type(l->head, id);
    const size_t offset = gguf_get_data_offset(l->head) + gguf_get_tensor_offset(l->head, id);
    const size_t bytes = gguf_get_tensor_size(l->head, id);
    l->is_unfit = ne[0] != (int64_t)cols || ne[1] < 1 || ne[2] != 1 || ne[3] != 1 ||
                  (type != GGML_TYPE_F32 && ggml_get_type_traits(type)->to_float == NULL) ||
                  offset % sizeof(float) != 0 || offset > l->bert->map_bytes ||
                  bytes > l->bert->map_bytes - offset ||
                  (l->validates && !ggml_validate_row_data(type, l->bert->map + offset, bytes));
    if (l->is_unfit) {
        return (struct bert_table){ .rows = NULL };
    }
    l->tensors_used++;
    l->bert->parameters += (uint64_t)(ne[0] * ne[1]);
    return (struct bert_table){
        .rows = l->bert->map + offset, .len = (size_t)ne[1], .cols = cols, .type = type
    };
}

static const float *find_floats(struct loader *l, const char *name, const char *suffix, size_t len)
{
    const struct bert_table t = find_tensor(l, name, suffix, len);
    l->is_unfit |= t.rows != NULL && (t.type != GGML_TYPE_F32 || t.len != 1);
    return (const void *)t.rows;
}

static struct bert_table read_table(struct loader *l, const char *name, size_t cols)
{
    struct bert_table t = find_tensor(l, name, "weight", cols);
    t.bias = t.rows == NULL ? NULL : find_floats(l, name, "bias", t.len);
    return t;
}

static struct tile_norm read_norm(struct loader *l, const char *name)
{
    struct tile_norm norm = { .dim = l->bert->dim, .epsilon = l->epsilon };
    norm.weight = find_floats(l, name, "weight", norm.dim);
    norm.bias = find_floats(l, name, "bias", norm.dim);
    l->is_unfit |= norm.weight == NULL || (norm.bias == NULL) != l->bert->is_modern;
    return norm;
}

static struct tile_matrix read_matrix(struct loader *l, const char *name, size_t rows, size_t cols)
{
    const struct bert_table t = read_table(l, name, cols);
    l->is_unfit |= t.len != rows;
    struct tile_matrix m = {
        .blocks = (const void *)t.rows, .bias = t.bias, .rows = rows, .cols = cols
    };
    if (l->is_unfit || t.type == GGML_TYPE_Q8_0) {
        return m;
    }
    m.blocks = l->bert->quantized + l->quantized_len;
    for (size_t r = 0; r < rows; r++, l->quantized_len += cols / TILE_BLOCK) {
        assert(l->quantized_len + cols / TILE_BLOCK <= l->quantized_len_max);
        bert__table_row(&t, r, l->row);
        tile_weights_quantize(l->row, cols, l->bert->quantized + l->quantized_len);
    }
    return m;
}

static const char *in_layer(char name[GGML_MAX_NAME], size_t layer, const char *part)
{
    (void)snprintf(name, GGML_MAX_NAME, "blk.%u.%s", (unsigned)layer, part);
    return name;
}

static void read_layer(struct loader *l, size_t i)
{
    char name[GGML_MAX_NAME];
    const size_t dim = l->bert->dim;
    struct bert_layer *layer = &l->bert->layers[i];
    layer->query = read_matrix(l, in_layer(name, i, "attn_q"), dim, dim);
    layer->key = read_matrix(l, in_layer(name, i, "attn_k"), dim, dim);
    layer->value = read_matrix(l, in_layer(name, i, "attn_v"), dim, dim);
    layer->attention_output = read_matrix(l, in_layer(name, i, "attn_output"), dim, dim);
    layer->attention_norm = read_norm(l, in_layer(name, i, "attn_output_norm"));
    layer->up = read_matrix(l, in_layer(name, i, "ffn_up"), l->bert->inner, dim);
    layer->down = read_matrix(l, in_layer(name, i, "ffn_down"), dim, l->bert->inner);
    layer->output_norm = read_norm(l, in_layer(name, i, "layer_output_norm"));
}

/* The file has queries, keys and values in one matrix, and `up` with its gate in another. */
static void read_modern_layer(struct loader *l, size_t i)
{
    char name[GGML_MAX_NAME];
    const size_t dim = l->bert->dim;
    const size_t inner = l->bert->inner;
    struct bert_layer *layer = &l->bert->layers[i];
    const struct tile_matrix qkv = read_matrix(l, in_layer(name, i, "attn_qkv"), 3 * dim, dim);
    const struct tile_matrix up = read_matrix(l, in_layer(name, i, "ffn_up"), 2 * inner, dim);
    if (l->is_unfit) {
        return;
    }
    const struct tile_norm none = { .dim = dim };
    layer->is_local = i % l->period != 0;
    layer->attention_input_norm = i == 0 ? none : read_norm(l, in_layer(name, i, "attn_norm"));
    layer->query = tile_matrix_rows(&qkv, 0, dim);
    layer->key = tile_matrix_rows(&qkv, dim, dim);
    layer->value = tile_matrix_rows(&qkv, 2 * dim, dim);
    layer->attention_output = read_matrix(l, in_layer(name, i, "attn_output"), dim, dim);
    layer->attention_norm = none;
    layer->up_input_norm = read_norm(l, in_layer(name, i, "ffn_norm"));
    layer->up = tile_matrix_rows(&up, 0, inner);
    layer->gate = tile_matrix_rows(&up, inner, inner);
    layer->down = read_matrix(l, in_layer(name, i, "ffn_down"), dim, inner);
    layer->output_norm = i + 1 < l->bert->layers_len ? none : read_norm(l, "output_norm");
}

/* Returns the key's number, or -1 unless it is a list of strings. */
static int64_t find_strings(const struct loader *l, const char *name)
{
    const int64_t id = find_key(l, name, GGUF_TYPE_ARRAY);
    return id >= 0 && gguf_get_arr_type(l->head, id) == GGUF_TYPE_STRING ? id : -1;
}

static void read_dense(struct loader *l)
{
    struct bert *b = l->bert;
    const int64_t activations = find_strings(l, MODEL_KEY_DENSE_ACTIVATIONS);
    const size_t len = activations < 0 ? 0 : gguf_get_arr_n(l->head, activations);
    b->output_dim = b->width_max = b->dim;
    l->is_unfit |= len > MODEL_DENSE_LAYERS_MAX;
    for (; b->dense_len < len && !l->is_unfit; b->dense_len++) {
        char name[GGML_MAX_NAME];
        struct bert_dense *d = &b->dense[b->dense_len];
        const char *activation = gguf_get_arr_str(l->head, activations, b->dense_len);
        (void)snprintf(name, sizeof(name), MODEL_TENSOR_DENSE ".%u", (unsigned)b->dense_len);
        d->weights = read_table(l, name, b->output_dim);
        d->has_tanh = strcmp(activation, "tanh") == 0;
        l->is_unfit |= !is_width(d->weights.len, 1) ||
                       (!d->has_tanh && strcmp(activation, "identity") != 0);
        b->output_dim = d->weights.len;
        b->width_max = b->output_dim > b->width_max ? b->output_dim : b->width_max;
    }
}

static void read_positions(struct loader *l)
{
    struct bert *b = l->bert;
    struct relative_config *r = &l->relative;
    const size_t buckets = number(l, MODEL_KEY_RELATIVE_BUCKETS);
    if (buckets == 0) {
        b->positions = find_tensor(l, "position_embd", "weight", b->dim);
        l->is_unfit |= b->positions.rows == NULL || b->positions.len != b->context;
        return;
    }
    r->distances = find_tensor(l, MODEL_TENSOR_RELATIVE, "weight", b->dim);
    r->norm = read_norm(l, MODEL_TENSOR_RELATIVE_NORM);
    r->distance_max = number(l, MODEL_KEY_RELATIVE_DISTANCE_MAX);
    l->is_unfit |= r->distances.len != 2 * buckets || !is_width(r->distances.len, TILE_BLOCK) ||
                   !is_width(b->dim / b->heads, TILE_BLOCK) || !is_width(b->context, 1) ||
                   r->distance_max <= buckets / 2 + 1;
}

static void read_labels(const struct loader *l)
{
    const int64_t id = find_strings(l, MODEL_KEY_LABELS);
    for (size_t i = 0; id >= 0 && i < gguf_get_arr_n(l->head, id) && i < BERT_LABELS_MAX; i++) {
        (void)snprintf(l->bert->labels[i], sizeof(l->bert->labels[i]), "%s",
                       gguf_get_arr_str(l->head, id, i));
    }
}

static void read_tensors(struct loader *l)
{
    struct bert *b = l->bert;
    const int64_t tokens = find_key(l, "tokenizer.ggml.tokens", GGUF_TYPE_ARRAY);
    b->words = find_tensor(l, "token_embd", "weight", b->dim);
    b->types = find_tensor(l, "token_types", "weight", b->dim);
    b->embedding_norm = read_norm(l, "token_embd_norm");
    b->pooler = read_table(l, "cls", b->dim);
    if (!b->is_modern) {
        read_positions(l);
    } else if (b->pooler.rows != NULL) {
        b->pooler_norm = read_norm(l, "cls.norm");
    }
    b->classifier = read_table(l, "cls.output", b->dim);
    l->is_unfit |= tokens < 0 || b->words.len != gguf_get_arr_n(l->head, tokens) ||
                   b->classifier.len > b->dim ||
                   (b->pooling == LLAMA_POOLING_TYPE_RANK &&
                    (b->pooler.len != b->dim || b->classifier.rows == NULL));
    read_labels(l);
    read_dense(l);
    for (size_t i = 0; i < b->layers_len; i++) {
        (b->is_modern ? read_modern_layer : read_layer)(l, i);
    }
    /* A tensor that is not known here would change the result. */
    l->is_unfit |= l->tensors_used != gguf_get_n_tensors(l->head);
}

/* --- open and close --------------------------------------------------------------------------- */

/* Counts the blocks that the layers' matrices need unless the file has them in Q8_0. */
static size_t count_blocks_to_quantize(const struct loader *l)
{
    size_t blocks = 0;
    for (int64_t i = 0; i < gguf_get_n_tensors(l->head); i++) {
        const int64_t *ne = gguf_get_tensor_ne(l->head, i);
        if (strncmp(gguf_get_tensor_name(l->head, i), "blk.", 4) == 0 && ne[1] > 1 &&
            gguf_get_tensor_type(l->head, i) != GGML_TYPE_Q8_0 &&
            gguf_get_tensor_size(l->head, i) <= l->bert->map_bytes) {
            blocks += (size_t)(ne[0] * ne[1]) / TILE_BLOCK;
        }
    }
    return blocks;
}

static enum shoal_err load(struct loader *l, FILE *file)
{
    struct bert *b = l->bert;
    struct stat st;
    if (!read_shape(l) || fstat(fileno(file), &st) != 0) {
        l->is_unfit = true;
        return SHOAL_OK;
    }
    void *map = mmap(NULL, (size_t)st.st_size, PROT_READ, MAP_SHARED, fileno(file), 0);
    if (map == MAP_FAILED) {
        l->is_unfit = true; /* libllama can read a file that cannot be mapped. */
        return SHOAL_OK;
    }
    b->map = map;
    b->map_bytes = (size_t)st.st_size;
    mem_read_ahead(b->map, b->map_bytes);
    l->quantized_len_max = count_blocks_to_quantize(l);
    b->quantized = mem_array(l->quantized_len_max + 1, sizeof(*b->quantized));
    b->layers = mem_calloc(b->layers_len, sizeof(*b->layers));
    l->row = mem_array(b->dim + b->inner, sizeof(*l->row));
    if (b->quantized == NULL || b->layers == NULL || l->row == NULL) {
        return SHOAL_ENOMEM;
    }
    read_tensors(l);
    const enum shoal_err rc = l->is_unfit || l->relative.distances.rows == NULL
                                  ? SHOAL_OK
                                  : relative__new(b, &l->relative, &b->relative);
    /* Pages that were only checked or quantized need not count as this process's memory. */
    (void)madvise(b->map, b->map_bytes, MADV_DONTNEED);
    return rc;
}

enum shoal_err bert__open(FILE *file, const struct gguf_context *head, bool validates,
                          struct bert **out)
{
    *out = NULL;
    struct loader l = { .bert = mem_calloc(1, sizeof(*l.bert)),
                        .head = head,
                        .validates = validates };
    if (l.bert == NULL) {
        return SHOAL_ENOMEM;
    }
    l.bert->kernels = tile_kernels();
    const enum shoal_err rc = load(&l, file);
    mem_free(l.row);
    if (rc != SHOAL_OK || l.is_unfit) {
        bert__close(l.bert);
        return rc;
    }
    *out = l.bert;
    return SHOAL_OK;
}

void bert__close(struct bert *b)
{
    if (b == NULL) {
        return;
    }
    if (b->map != NULL) {
        (void)munmap(b->map, b->map_bytes);
    }
    relative__free(b->relative);
    mem_free(b->quantized);
    mem_free(b->layers);
    mem_free(b);
}
