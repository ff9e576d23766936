/* A GGUF file begins with its keys and the list of its tensors. So the whole list is made first,
 * from the names that the weights' files have; then the head is written, and each tensor after it,
 * row by row. */
#include "slm/hub/convert.h"

#include "base/buf.h"
#include "base/disk.h"
#include "base/mem.h"
#include "slm/hub/family.h"
#include "slm/hub/given.h"
#include "slm/hub/modules.h"
#include "slm/hub/safetensors.h"
#include "slm/hub/tokenizer_files.h"
#include "slm/hub/trial.h"
#include "slm/hub/vocabulary.h"
#include "slm/model.h"
#include "slm/model_keys.h"
#include "slm/tensor_file.h"

#include <assert.h>
#include <ggml.h>
#include <gguf.h>
#include <stdio.h>
#include <string.h>

#define NAME_MAX_BYTES 128
#define TEMPLATE_BYTES_MAX (1u << 20)

/* A language model of so many parameters gets four bits a weight, a smaller one eight. At four bits
 * SmolLM2-360M wanted another next word than its publisher's weights in 17 of 100 places, at eight
 * in 3; it reads a prompt as fast within a tenth. A larger model has more to spare, and its bytes
 * decide how fast it writes. */
#define FOUR_BITS_PARAMETERS_MIN 1000000000u

static uint64_t count_parameters(const struct model_shape *s)
{
    const uint64_t keys = (uint64_t)s->dim / s->heads * s->key_heads;
    return s->layers * (uint64_t)s->dim * (2 * s->dim + 2 * keys + 3 * (uint64_t)s->inner) +
           (uint64_t)s->vocabulary * s->dim;
}

/* Embedders are small and their results are compared, so they keep sixteen bits. A ModernBERT is
 * several times as large, and gets the eight bits that the kernels compute with anyway. */
static enum ggml_type matrix_type(const struct model_shape *s)
{
    switch (s->kind) {
    case MODEL_GENERATOR:
        return count_parameters(s) < FOUR_BITS_PARAMETERS_MIN ? GGML_TYPE_Q8_0 : GGML_TYPE_Q4_0;
    case MODEL_READER:
    case MODEL_RERANKER: return GGML_TYPE_Q8_0;
    case MODEL_ENTAILMENT:
    case MODEL_EMBEDDER: break;
    }
    return s->family->type == FAMILY_MODERNBERT ? GGML_TYPE_Q8_0 : GGML_TYPE_BF16;
}

/* What loses most at four bits keeps eight: the words' vectors, and what each layer adds up last.
 */
static bool is_delicate(const struct family_part *part)
{
    static const char *const names[] = { "token_embd", "output", "blk.*.ffn_down", "blk.*.attn_v" };
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (strcmp(part->ours, names[i]) == 0) {
            return true;
        }
    }
    return false;
}

/* One tensor of the new file. */
struct planned {
    char name[GGML_MAX_NAME];
    const struct safetensor *from;
    enum ggml_type type;
    uint32_t heads; /* whose rows change places; 0: none */
    uint64_t first; /* row that is taken */
    uint64_t rows;  /* so many from there; or all, and all again with `second` added */
    const float *second;
    int64_t shape[GGML_MAX_DIMS];
};

struct conversion {
    struct json_doc *config;
    struct json_doc *tokenizer;
    struct json_doc *tokenizer_config;
    struct json_doc *sampling;
    struct safetensors *weights;
    struct safetensors *dense[MODEL_DENSE_LAYERS_MAX];
    struct model_shape shape;
    struct modules modules; /* of an embedder */
    struct planned *plan;
    size_t plan_len;
    float *second; /* what makes the vector of a question's word that of a text's; or NULL */
    struct gguf_context *head;
    struct errbuf *why;
};

/* --- reading ---------------------------------------------------------------------------------- */

static enum shoal_err read_shape(struct conversion *c, const char *dir)
{
    enum shoal_err rc = given_load(dir, "config.json", &c->config, c->why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct json_doc *modules = NULL;
    rc = given_load(dir, MODULES_NAME, &modules, c->why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const bool has_modules = json_len(json_root(modules)) > 0;
    json_free(modules);
    rc = family_find(json_root(c->config), has_modules, &c->shape, c->why);
    return rc == SHOAL_OK && c->shape.kind == MODEL_EMBEDDER
               ? modules_list(dir, &c->modules, c->why)
               : rc;
}

/* Reads all but the weights. */
static enum shoal_err read_settings(struct conversion *c, const char *dir, const char *name)
{
    enum shoal_err rc = read_shape(c, dir);
    if (rc == SHOAL_OK && c->shape.kind == MODEL_EMBEDDER) {
        rc = modules_read(dir, name, c->shape.dim, &c->modules, c->why);
    }
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (c->modules.tokens_max > 0 && c->modules.tokens_max < c->shape.context) {
        c->shape.context = c->modules.tokens_max;
    }
    rc = tokenizer_files_load(dir, &c->tokenizer, c->why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = given_load(dir, "tokenizer_config.json", &c->tokenizer_config, c->why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    return given_load(dir, "generation_config.json", &c->sampling, c->why);
}

static enum shoal_err open_weights(struct conversion *c, const char *dir)
{
    enum shoal_err rc = safetensors_open(dir, &c->weights, c->why);
    for (size_t i = 0; rc == SHOAL_OK && i < c->modules.dense_len; i++) {
        char path[DISK_PATH_MAX];
        rc = disk_join(path, sizeof(path), dir, c->modules.dense[i].path);
        rc = rc == SHOAL_OK ? safetensors_open(path, &c->dense[i], c->why) : rc;
    }
    return rc;
}

/* --- the plan --------------------------------------------------------------------------------- */

static const struct safetensor *find_weight(const struct conversion *c, const char *name)
{
    for (const char *const *prefix = c->shape.family->prefixes; *prefix != NULL; prefix++) {
        char whole[NAME_MAX_BYTES];
        const int n = snprintf(whole, sizeof(whole), "%s%s", *prefix, name);
        const struct safetensor *t = safetensors_find(c->weights, slice_make(whole, (size_t)n));
        if (t != NULL) {
            return t;
        }
    }
    return NULL;
}

/* A cross-encoder reads a question and a text at once, and tells them apart by a vector that is
 * added to each token: one for the question's, another for the text's. libllama adds the first to
 * all. So the file has every word twice, the second time with the difference. */
static bool has_words_twice(const struct model_shape *s)
{
    return s->kind == MODEL_RERANKER && s->family->type == FAMILY_BERT;
}

static enum shoal_err read_second(struct conversion *c)
{
    const struct safetensor *types = find_weight(c, "embeddings.token_type_embeddings.weight");
    if (types == NULL || types->rows != 2 || types->cols != c->shape.dim ||
        types->element == ELEMENT_OTHER) {
        return err_set(c->why, SHOAL_ECORRUPT, "the weights do not tell two texts apart");
    }
    float *first = mem_array(types->cols, sizeof(*first));
    c->second = mem_array(types->cols, sizeof(*c->second));
    if (first == NULL || c->second == NULL) {
        mem_free(first);
        return SHOAL_ENOMEM;
    }
    safetensor_row(types, 0, first);
    safetensor_row(types, 1, c->second);
    for (uint64_t i = 0; i < types->cols; i++) {
        c->second[i] -= first[i];
    }
    mem_free(first);
    return SHOAL_OK;
}

static enum ggml_type type_of(const struct conversion *c, const struct family_part *part,
                              const struct safetensor *t)
{
    enum ggml_type type = matrix_type(&c->shape);
    if (t->dims != 2 || part->exact) {
        return GGML_TYPE_F32;
    }
    if (type == GGML_TYPE_Q4_0 && is_delicate(part)) {
        type = GGML_TYPE_Q8_0;
    }
    return t->cols % (uint64_t)ggml_blck_size(type) == 0 ? type : GGML_TYPE_BF16;
}

/* "blk.*.attn_q", 3, "weight" gives "blk.3.attn_q.weight". */
static void fill_name(const char *pattern, uint32_t layer, const char *end,
                      char out[NAME_MAX_BYTES])
{
    const char *star = strchr(pattern, '*');
    if (star == NULL) {
        (void)snprintf(out, NAME_MAX_BYTES, "%s.%s", pattern, end);
    } else {
        (void)snprintf(out, NAME_MAX_BYTES, "%.*s%u%s.%s", (int)(star - pattern), pattern, layer,
                       star + 1, end);
    }
}

/* Each part has a weight and a bias. The classifier or the dense layers count as one layer more. */
static size_t plan_len_max(const struct conversion *c)
{
    return (size_t)(c->shape.layers + 2) * FAMILY_PARTS_MAX * 2;
}

static enum shoal_err plan_tensor(struct conversion *c, const struct family_part *part,
                                  uint32_t layer, bool bias)
{
    char theirs[NAME_MAX_BYTES];
    char ours[NAME_MAX_BYTES];
    fill_name(part->theirs, layer, bias ? "bias" : "weight", theirs);
    fill_name(part->ours, layer, bias ? "bias" : "weight", ours);
    const struct safetensor *t = find_weight(c, theirs);
    if (t == NULL) {
        return bias || part->optional
                   ? SHOAL_OK
                   : err_set(c->why, SHOAL_ECORRUPT, "the weights have no %s", theirs);
    }
    if (t->element == ELEMENT_OTHER) {
        return err_set(c->why, SHOAL_EUNSUPPORTED,
                       "%s: only weights of type F32, F16 and BF16 are converted here", theirs);
    }
    assert(c->plan_len < plan_len_max(c));
    struct planned *p = &c->plan[c->plan_len++];
    *p = (struct planned){ .from = t,
                           .type = type_of(c, part, t),
                           .heads = part->order == ORDER_QUERY ? c->shape.heads
                                    : part->order == ORDER_KEY ? c->shape.key_heads
                                                               : 0,
                           .rows = t->rows };
    (void)snprintf(p->name, sizeof(p->name), "%.*s", (int)sizeof(p->name) - 1, ours);
    if (strcmp(part->ours, "position_embd") == 0 && c->shape.context < t->rows) {
        p->first = c->shape.unread;
        p->rows = c->shape.context; /* its publisher has it read no further */
    }
    if (strcmp(part->ours, "token_embd") == 0 && c->second != NULL) {
        p->second = c->second;
        p->rows = 2 * t->rows;
    }
    return p->heads == 0 || (t->rows % (2ull * p->heads) == 0 && t->dims == 2)
               ? SHOAL_OK
               : err_set(c->why, SHOAL_ECORRUPT, "%s does not fit the number of heads", theirs);
}

static enum shoal_err plan_parts(struct conversion *c, const struct family_part *parts,
                                 uint32_t layer)
{
    for (const struct family_part *p = parts; p->theirs != NULL; p++) {
        enum shoal_err rc = plan_tensor(c, p, layer, false);
        if (rc != SHOAL_OK) {
            return rc;
        }
        rc = plan_tensor(c, p, layer, true);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

static enum shoal_err plan_dense(struct conversion *c, size_t layer, bool bias)
{
    const struct dense_module *d = &c->modules.dense[layer];
    const char *name = bias ? "linear.bias" : "linear.weight";
    const struct safetensor *t = safetensors_find(c->dense[layer], slice_from_str(name));
    if (t == NULL || t->element == ELEMENT_OTHER || t->rows != (bias ? 1 : d->outputs) ||
        t->cols != (bias ? d->outputs : d->inputs)) {
        return err_set(c->why, SHOAL_ECORRUPT, "%s has no %s of the size that it names", d->path,
                       name);
    }
    struct planned *p = &c->plan[c->plan_len++];
    *p = (struct planned){ .from = t, .type = GGML_TYPE_F32, .rows = t->rows };
    (void)snprintf(p->name, sizeof(p->name), MODEL_TENSOR_DENSE ".%zu.%s", layer,
                   bias ? "bias" : "weight");
    return SHOAL_OK;
}

static enum shoal_err make_plan(struct conversion *c)
{
    c->plan = mem_calloc(plan_len_max(c), sizeof(*c->plan));
    if (c->plan == NULL) {
        return SHOAL_ENOMEM;
    }
    enum shoal_err rc = has_words_twice(&c->shape) ? read_second(c) : SHOAL_OK;
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = plan_parts(c, c->shape.family->once, 0);
    if (rc == SHOAL_OK && (c->shape.kind == MODEL_RERANKER || c->shape.kind == MODEL_ENTAILMENT)) {
        rc = plan_parts(c, c->shape.family->classifier, 0);
    }
    for (uint32_t layer = 0; rc == SHOAL_OK && layer < c->shape.layers; layer++) {
        rc = plan_parts(c, c->shape.family->each_layer, layer);
    }
    for (size_t i = 0; rc == SHOAL_OK && i < c->modules.dense_len; i++) {
        rc = plan_dense(c, i, false);
        rc = rc == SHOAL_OK && c->modules.dense[i].has_bias ? plan_dense(c, i, true) : rc;
    }
    return rc;
}

/* --- the head --------------------------------------------------------------------------------- */

static enum shoal_err put_text(struct conversion *c, const char *key, struct slice text)
{
    char *copy = mem_strndup(text.data, text.len);
    if (copy == NULL) {
        return SHOAL_ENOMEM;
    }
    gguf_set_val_str(c->head, key, copy);
    mem_free(copy);
    return SHOAL_OK;
}

/* In tokenizer_config.json, alone or as one of several by name; or in a file of its own. */
static enum shoal_err put_chat_template(struct conversion *c, const char *dir)
{
    static const char key[] = "tokenizer.chat_template";
    struct json_value list;
    struct json_value item;
    struct slice text;
    if (json_get_string(json_root(c->tokenizer_config), "chat_template", &text)) {
        return put_text(c, key, text);
    }
    if (json_given(json_root(c->tokenizer_config), "chat_template", &list)) {
        for (struct json_iter it = json_iter(list); json_next(&it, NULL, &item);) {
            if (json_has_string(item, "name", "default") &&
                json_get_string(item, "template", &text)) {
                return put_text(c, key, text);
            }
        }
    }
    SCOPED(buf_release) struct buf file = buf_make(TEMPLATE_BYTES_MAX);
    const enum shoal_err rc = given_read(dir, "chat_template.jinja", &file, c->why);
    TRY(rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc);
    return file.len > 0 ? put_text(c, key, buf_slice(&file)) : SHOAL_OK;
}

/* How the publisher draws words from it, under the keys that libllama has for this. */
static void put_sampling(struct conversion *c)
{
    const struct json_value given = json_root(c->sampling);
    const double temperature = json_f64_or(given, "temperature", -1);
    const double top_p = json_f64_or(given, "top_p", -1);
    if (temperature >= 0) {
        gguf_set_val_f32(c->head, "general.sampling.temp", (float)temperature);
    }
    if (top_p > 0) {
        gguf_set_val_f32(c->head, "general.sampling.top_p", (float)top_p);
    }
    if (json_u32_or(given, "top_k", 0) > 0) {
        gguf_set_val_i32(c->head, "general.sampling.top_k",
                         (int32_t)json_u32_or(given, "top_k", 0));
    }
}

/* A reader's last step: two weights for each number of a token's vector, as text since libllama
 * hands out no arrays. */
static enum shoal_err put_reader_head(struct conversion *c)
{
    const struct safetensor *t = find_weight(c, "qa_outputs.weight");
    struct buf text;
    if (t == NULL || t->rows != 2 || t->cols != c->shape.dim || t->element == ELEMENT_OTHER) {
        return err_set(c->why, SHOAL_ECORRUPT, "the weights have no qa_outputs");
    }
    float *row = mem_array(t->cols, sizeof(*row));
    if (row == NULL) {
        return SHOAL_ENOMEM;
    }
    buf_init(&text, TEMPLATE_BYTES_MAX);
    for (uint64_t r = 0; r < t->rows; r++) {
        safetensor_row(t, r, row);
        for (uint64_t i = 0; i < t->cols; i++) {
            (void)buf_printf(&text, "%s%.9g", text.len == 0 ? "" : " ", (double)row[i]);
        }
    }
    const enum shoal_err rc = text.failed == SHOAL_OK
                                  ? put_text(c, MODEL_KEY_READER_HEAD, buf_slice(&text))
                                  : text.failed;
    buf_release(&text);
    mem_free(row);
    return rc;
}

/* Trained on the second SQuAD, a third of whose questions have no answer in their text. Nothing but
 * the name tells, and publishers agree on it. */
static bool learnt_to_refuse(const char *name)
{
    return strcasestr(name, "squad2") != NULL || strcasestr(name, "squad_v2") != NULL ||
           strcasestr(name, "squad-v2") != NULL;
}

static void put_modules(struct conversion *c)
{
    const struct modules *m = &c->modules;
    const char *activations[MODEL_DENSE_LAYERS_MAX];
    if (m->prefixes.query[0] != '\0' || m->prefixes.passage[0] != '\0') {
        gguf_set_val_str(c->head, MODEL_KEY_QUERY_PREFIX, m->prefixes.query);
        gguf_set_val_str(c->head, MODEL_KEY_PASSAGE_PREFIX, m->prefixes.passage);
    }
    for (size_t i = 0; i < m->dense_len; i++) {
        activations[i] = m->dense[i].has_tanh ? "tanh" : "identity";
    }
    if (m->dense_len > 0) {
        gguf_set_arr_str(c->head, MODEL_KEY_DENSE_ACTIVATIONS, activations, m->dense_len);
        char key[NAME_MAX_BYTES];
        fill_name(c->shape.family->architecture, 0, "embedding_length_out", key);
        gguf_set_val_u32(c->head, key, m->dense[m->dense_len - 1].outputs);
    }
}

/* Puts the keys that need no weights. */
static enum shoal_err put_keys(struct conversion *c, const char *dir, const char *name)
{
    const struct vocabulary_source vocabulary = {
        .tokenizer = json_root(c->tokenizer),
        .config = json_root(c->tokenizer_config),
        .len = c->shape.vocabulary,
        .twice = has_words_twice(&c->shape),
        .has_marks = c->shape.kind == MODEL_EMBEDDER,
        .is_modernbert = c->shape.family->type == FAMILY_MODERNBERT,
        .lowercases = c->modules.lowercases,
    };
    c->head = gguf_init_empty();
    family_put(&c->shape, json_root(c->config), c->modules.pooling, c->head);
    gguf_set_val_str(c->head, "general.name", name);
    gguf_set_val_u32(c->head, "general.quantization_version", GGML_QNT_VERSION);
    put_modules(c);
    enum shoal_err rc = vocabulary_put(&vocabulary, c->head, c->why);
    if (rc != SHOAL_OK || c->shape.kind != MODEL_GENERATOR) {
        return rc;
    }
    put_sampling(c);
    rc = put_chat_template(c, dir);
    return rc == SHOAL_OK ? trial_of_template(c->head, c->why) : rc;
}

/* --- the tensors ------------------------------------------------------------------------------ */

/* Where a row comes from. Publishers keep the two halves of a head's rotations apart, libllama has
 * them in turns. */
static uint64_t source_row(const struct planned *p, uint64_t row)
{
    if (p->heads == 0) {
        return (p->first + row) % p->from->rows;
    }
    const uint64_t size = p->from->rows / p->heads;
    const uint64_t within = row % size;
    return row - within + within % 2 * (size / 2) + within / 2;
}

static void read_row(void *arg, size_t row, float *out)
{
    const struct planned *p = arg;
    safetensor_row(p->from, source_row(p, row), out);
    for (uint64_t i = 0; row >= p->from->rows && i < p->from->cols; i++) {
        out[i] += p->second[i];
    }
}

static enum shoal_err write_file(struct conversion *c, const char *to)
{
    SCOPED(mem_free) struct planned_tensor *tensors = mem_array(c->plan_len, sizeof(*tensors));
    TRY_ALLOC(tensors);
    for (size_t i = 0; i < c->plan_len; i++) {
        struct planned *p = &c->plan[i];
        const int64_t shape[] = { (int64_t)p->from->cols, (int64_t)p->rows, 1, 1 };
        memcpy(p->shape, shape, sizeof(p->shape));
        const struct file_tensor from = { .shape = p->shape,
                                          .cols = p->from->cols,
                                          .rows = p->rows };
        tensors[i] =
            (struct planned_tensor){ .from = from, .type = p->type, .change = read_row, .arg = p };
        memcpy(tensors[i].name, p->name, sizeof(p->name));
    }
    return tensor_plan__write(&(struct tensor_plan){ c->head, tensors, .len = c->plan_len }, to,
                              c->why);
}

/* --- all -------------------------------------------------------------------------------------- */

static void release(struct conversion *c)
{
    if (c->head != NULL) {
        gguf_free(c->head);
    }
    mem_free(c->plan);
    mem_free(c->second);
    safetensors_close(c->weights);
    for (size_t i = 0; i < MODEL_DENSE_LAYERS_MAX; i++) {
        safetensors_close(c->dense[i]);
    }
    json_free(c->config);
    json_free(c->tokenizer);
    json_free(c->tokenizer_config);
    json_free(c->sampling);
}

enum shoal_err convert_check(const char *dir, enum model_kind *kind, struct modules *modules,
                             struct errbuf *why)
{
    struct conversion c = { .why = why };
    const enum shoal_err rc = read_shape(&c, dir);
    *kind = c.shape.kind;
    *modules = c.modules;
    release(&c);
    return rc;
}

enum shoal_err convert_check_settings(const char *dir, const char *name, struct errbuf *why)
{
    struct conversion c = { .why = why };
    model__set_up();
    enum shoal_err rc = read_settings(&c, dir, name);
    rc = rc == SHOAL_OK ? put_keys(&c, dir, name) : rc;
    release(&c);
    return rc;
}

enum shoal_err convert_model(const char *dir, const char *name, const char *to, struct errbuf *why)
{
    struct conversion c = { .why = why };
    model__set_up(); /* what libllama says goes to the log */
    enum shoal_err rc = read_settings(&c, dir, name);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = open_weights(&c, dir);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = make_plan(&c);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = put_keys(&c, dir, name);
    if (rc == SHOAL_OK && c.shape.kind == MODEL_READER) {
        rc = put_reader_head(&c);
        if (learnt_to_refuse(name)) {
            gguf_set_val_str(c.head, MODEL_KEY_READER_REFUSES, "yes");
        }
    }
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = write_file(&c, to);
done:
    release(&c);
    return rc;
}
