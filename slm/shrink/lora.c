#include "slm/shrink/lora.h"

#include "base/mem.h"
#include "base/rand.h"
#include "slm/floats.h"
#include "slm/hub/given.h"
#include "slm/hub/safetensors.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define PEFT_CONFIG "adapter_config.json"
#define PEFT_WEIGHTS "adapter_model.safetensors"
#define RANK_MAX 1024
#define Q8_BLOCK 32
#define Q8_STEPS 127

/* The change of one matrix is scale * B * A. */
struct lora_pair {
    float *a; /* `rank` rows of `cols` */
    float *b; /* a row of `rank` for each row of the matrix */
    size_t rank;
    size_t cols;
    float scale;
    const struct rand_source *dither; /* NULL: the matrix stays in floats */
};

struct lora {
    struct rewrite *plan;
    struct lora_pair *pairs; /* one for each tensor of the plan */
    size_t pairs_len;        /* that are in use */
    struct rand_seeded random;
    struct errbuf *why;
};

/* --- merging ---------------------------------------------------------------------------------- */

/* Moves each value to one of the two steps of Q8_0 around it, to the nearer one more often. */
static void round_stochastically(float *block, const struct rand_source *random)
{
    float largest = 0;
    for (size_t i = 0; i < Q8_BLOCK; i++) {
        largest = fmaxf(largest, fabsf(block[i]));
    }
    const float step = largest / Q8_STEPS;
    for (size_t i = 0; step > 0 && i < Q8_BLOCK; i++) {
        if (fabsf(block[i]) < largest) {
            block[i] = step * floorf(block[i] / step + (float)rand_unit(random));
        }
    }
}

static void merge_row(void *arg, size_t row, float *values)
{
    const struct lora_pair *p = arg;
    for (size_t k = 0; k < p->rank; k++) {
        floats__add(values, p->a + k * p->cols, p->scale * p->b[row * p->rank + k], p->cols);
    }
    for (size_t at = 0; p->dither != NULL && at < p->cols; at += Q8_BLOCK) {
        round_stochastically(values + at, p->dither);
    }
}

struct lora_shapes {
    size_t a_rows, a_cols, b_rows, b_cols;
};

/* Makes room for the pair of tensor i, which the caller fills. */
static enum shoal_err begin_pair(struct lora *l, size_t i, struct lora_shapes s)
{
    struct planned_tensor *t = &l->plan->tensors[i];
    struct lora_pair *p = &l->pairs[i];
    if (s.a_cols != t->from.cols || s.b_rows != t->from.rows || s.a_rows != s.b_cols ||
        s.a_rows == 0 || s.a_rows > RANK_MAX || !file_tensor__has_floats(&t->from)) {
        return err_set(l->why, SHOAL_EINVAL, "it does not fit %s: was it made for another model?",
                       t->name);
    }
    const bool is_rounded = t->type != GGML_TYPE_F32 && s.a_cols % Q8_BLOCK == 0;
    *p = (struct lora_pair){ .a = mem_array(s.a_rows, s.a_cols * sizeof(float)),
                             .b = mem_array(s.b_rows, s.b_cols * sizeof(float)),
                             .rank = s.a_rows,
                             .cols = s.a_cols,
                             .dither = is_rounded ? &l->random.source : NULL };
    t->type = is_rounded ? GGML_TYPE_Q8_0 : GGML_TYPE_F32;
    t->change = merge_row;
    t->arg = p;
    l->pairs_len++;
    return p->a == NULL || p->b == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

/* A tensor that is passed over would make another model than the one that was trained. */
static enum shoal_err check_pairs(const struct lora *l, size_t tensors_len)
{
    if (l->pairs_len == 0 || 2 * l->pairs_len != tensors_len) {
        return err_set(l->why, SHOAL_EINVAL,
                       "only %zu of its %zu tensors are LoRA pairs of this model's matrices",
                       2 * l->pairs_len, tensors_len);
    }
    for (size_t i = 0; i < l->plan->len; i++) {
        const struct lora_pair *p = &l->pairs[i];
        const size_t b_len = p->rank * l->plan->tensors[i].from.rows;
        if (p->rank > 0 && !isfinite(p->scale + floats__dot(p->a, p->a, p->rank * p->cols) +
                                     floats__dot(p->b, p->b, b_len))) {
            return err_set(l->why, SHOAL_EINVAL, "its change of %s has NaN or infinity",
                           l->plan->tensors[i].name);
        }
    }
    return SHOAL_OK;
}

/* --- llama.cpp's form ------------------------------------------------------------------------- */

static bool find_half(const struct tensor_file *f, const char *name, char half,
                      struct file_tensor *out)
{
    char whole[2 * GGML_MAX_NAME];
    (void)snprintf(whole, sizeof(whole), "%s.lora_%c", name, half);
    return tensor_file__find(f, whole, out) && file_tensor__has_floats(out);
}

static enum shoal_err read_gguf_pair(struct lora *l, const struct tensor_file *f, size_t i)
{
    struct file_tensor a;
    struct file_tensor b;
    struct lora_pair *p = &l->pairs[i];
    const char *name = l->plan->tensors[i].name;
    /* The pair of the tokens' vectors is laid out otherwise. */
    if (strcmp(name, "token_embd.weight") == 0 || !find_half(f, name, 'a', &a) ||
        !find_half(f, name, 'b', &b)) {
        return SHOAL_OK;
    }
    TRY(begin_pair(l, i, (struct lora_shapes){ a.rows, a.cols, b.rows, b.cols }));
    const int64_t id = gguf_head__key(f->head, "adapter.lora.alpha", GGUF_TYPE_FLOAT32);
    const bool has_alpha = id >= 0 && gguf_get_val_f32(f->head, id) != 0;
    p->scale = has_alpha ? gguf_get_val_f32(f->head, id) / (float)p->rank : 1;
    for (size_t row = 0; row < a.rows; row++) {
        file_tensor__row(&a, row, p->a + row * a.cols);
    }
    for (size_t row = 0; row < b.rows; row++) {
        file_tensor__row(&b, row, p->b + row * b.cols);
    }
    return SHOAL_OK;
}

static enum shoal_err read_gguf(struct lora *l, const char *path)
{
    struct tensor_file f;
    const char *arch = gguf_head__string(l->plan->source->head, "general.architecture");
    enum shoal_err rc = tensor_file__open_path(path, &f, l->why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    if (strcmp(gguf_head__string(f.head, "adapter.type"), "lora") != 0 ||
        gguf_find_key(f.head, "adapter.alora.invocation_tokens") >= 0) {
        rc = err_set(l->why, SHOAL_EUNSUPPORTED, "the file is no plain LoRA adapter");
    } else if (strcmp(gguf_head__string(f.head, "general.architecture"), arch) != 0) {
        rc = err_set(l->why, SHOAL_EINVAL, "it is for another architecture than %.32s", arch);
    }
    for (size_t i = 0; rc == SHOAL_OK && i < l->plan->len; i++) {
        rc = read_gguf_pair(l, &f, i);
    }
    rc = rc == SHOAL_OK ? check_pairs(l, tensor_file__len(&f)) : rc;
done:
    tensor_file__close(&f);
    return rc;
}

/* --- PEFT's form ------------------------------------------------------------------------------ */

/* Files of the first architectures have the halves of each head of queries and keys in turns. */
static const struct peft_family {
    const char *architecture;
    bool is_interleaved;
} peft_families[] = {
    { "llama", true },  { "smollm3", true }, { "granite", true }, { "qwen2", false },
    { "qwen3", false }, { "gemma2", false }, { "gemma3", false }, { "phi3", false },
};

static const struct peft_module {
    const char *ours;
    const char *theirs;
    const char *heads; /* the key that counts its heads, if their rows may be interleaved */
} peft_modules[] = {
    { ".attn_q.weight", "self_attn.q_proj", "attention.head_count" },
    { ".attn_k.weight", "self_attn.k_proj", "attention.head_count_kv" },
    { ".attn_v.weight", "self_attn.v_proj", NULL },
    { ".attn_qkv.weight", "self_attn.qkv_proj", NULL },
    { ".attn_output.weight", "self_attn.o_proj", NULL },
    { ".ffn_gate.weight", "mlp.gate_proj", NULL },
    { ".ffn_up.weight", "mlp.up_proj", NULL },
    { ".ffn_up.weight", "mlp.gate_up_proj", NULL },
    { ".ffn_down.weight", "mlp.down_proj", NULL },
};

struct peft {
    const struct peft_family *family;
    struct safetensors *weights;
    float alpha;
    size_t rank; /* 0: its pairs may have any */
    bool is_rank_stabilized;
};

static bool is_in_use(struct json_value config, const char *key)
{
    struct json_value v;
    return json_given(config, key, &v) && (json_is_true(config, key) || json_len(v) > 0);
}

static enum shoal_err read_peft_config(const struct lora *l, const char *dir, struct peft *out)
{
    static const char *const variants[] = {
        "use_dora",          "use_qalora", "fan_in_fan_out",         "alpha_pattern",
        "layer_replication", "lora_bias",  "alora_invocation_tokens"
    };
    const char *arch = gguf_head__string(l->plan->source->head, "general.architecture");
    SCOPED(json_free) struct json_doc *doc = NULL;
    TRY(given_load(dir, PEFT_CONFIG, &doc, l->why));
    const struct json_value config = json_root(doc);
    out->alpha = (float)json_f64_or(config, "lora_alpha", 8);
    out->rank = is_in_use(config, "rank_pattern") ? 0 : json_u32_or(config, "r", 0);
    out->is_rank_stabilized = json_is_true(config, "use_rslora");
    if (!json_has_string(config, "peft_type", "LORA")) {
        return err_set(l->why, SHOAL_EUNSUPPORTED, "it has no " PEFT_CONFIG " of the type LORA");
    }
    for (size_t i = 0; i < sizeof(variants) / sizeof(variants[0]); i++) {
        if (is_in_use(config, variants[i])) {
            return err_set(l->why, SHOAL_EUNSUPPORTED,
                           "\"%s\" is not supported: merge it with PEFT, and pull that folder",
                           variants[i]);
        }
    }
    for (size_t i = 0; i < sizeof(peft_families) / sizeof(peft_families[0]); i++) {
        if (strcmp(peft_families[i].architecture, arch) == 0) {
            out->family = &peft_families[i];
        }
    }
    return SHOAL_OK;
}

static const struct safetensor *find_peft(const struct peft *peft, unsigned long layer,
                                          const struct peft_module *module, char half)
{
    char name[128];
    (void)snprintf(name, sizeof(name), "base_model.model.model.layers.%lu.%s.lora_%c.weight", layer,
                   module->theirs, half);
    const struct safetensor *t = safetensors_find(peft->weights, slice_from_str(name));
    return t != NULL && t->element != ELEMENT_OTHER ? t : NULL;
}

static enum shoal_err read_peft_pair(struct lora *l, const struct peft *peft, size_t i,
                                     const struct peft_module *module)
{
    struct lora_pair *p = &l->pairs[i];
    const char *name = l->plan->tensors[i].name;
    char *rest = NULL;
    const unsigned long layer = strncmp(name, "blk.", 4) == 0 ? strtoul(name + 4, &rest, 10) : 0;
    const struct safetensor *a = find_peft(peft, layer, module, 'A');
    const struct safetensor *b = find_peft(peft, layer, module, 'B');
    if (rest == NULL || strcmp(rest, module->ours) != 0 || a == NULL || b == NULL || p->rank > 0) {
        return SHOAL_OK;
    }
    TRY(begin_pair(l, i, (struct lora_shapes){ a->rows, a->cols, b->rows, b->cols }));
    if (peft->rank != 0 && peft->rank != p->rank) {
        return err_set(l->why, SHOAL_EINVAL,
                       PEFT_CONFIG " has \"r\": %zu, but its change of %s has the rank %zu",
                       peft->rank, name, p->rank);
    }
    size_t head = 0; /* its rows; 0 if they keep their order */
    if (peft->family->is_interleaved && module->heads != NULL) {
        const size_t heads = tensor_file__number(l->plan->source, module->heads);
        if (heads == 0 || b->rows % (2 * heads) != 0) {
            return err_set(l->why, SHOAL_EINVAL, "%s does not fit the number of heads", name);
        }
        head = b->rows / heads;
    }
    p->scale = peft->alpha / (peft->is_rank_stabilized ? sqrtf((float)p->rank) : (float)p->rank);
    for (size_t row = 0; row < a->rows; row++) {
        safetensor_row(a, row, p->a + row * a->cols);
    }
    for (size_t row = 0; row < b->rows; row++) {
        const size_t within = head == 0 ? 0 : row % head;
        safetensor_row(b, row - within + within % 2 * (head / 2) + within / 2,
                       p->b + row * b->cols);
    }
    return SHOAL_OK;
}

static enum shoal_err read_peft(struct lora *l, const char *dir)
{
    const size_t modules = sizeof(peft_modules) / sizeof(peft_modules[0]);
    char path[DISK_PATH_MAX];
    struct peft peft = { .family = NULL };
    enum shoal_err rc = read_peft_config(l, dir, &peft);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (peft.family == NULL) {
        return err_set(l->why, SHOAL_EUNSUPPORTED,
                       "for this model it must be a GGUF file: llama.cpp's convert_lora_to_gguf.py "
                       "makes one");
    }
    rc = disk_join(path, sizeof(path), dir, PEFT_WEIGHTS);
    rc = rc == SHOAL_OK ? safetensors_open_file(path, &peft.weights, l->why) : rc;
    for (size_t i = 0; rc == SHOAL_OK && i < l->plan->len * modules; i++) {
        rc = read_peft_pair(l, &peft, i / modules, &peft_modules[i % modules]);
    }
    rc = rc == SHOAL_OK ? check_pairs(l, safetensors_len(peft.weights)) : rc;
    safetensors_close(peft.weights);
    return rc;
}

enum shoal_err lora__write(struct rewrite *plan, const char *adapter, const char *path,
                           struct errbuf *why)
{
    struct stat st;
    if (stat(adapter, &st) != 0) {
        return err_errno(why, errno, "adapter %s", adapter);
    }
    const char *extension = strrchr(adapter, '.');
    if (!S_ISDIR(st.st_mode) && extension != NULL && strcmp(extension, ".safetensors") == 0) {
        return err_set(why, SHOAL_EINVAL,
                       "adapter %s: name the folder that has this file and " PEFT_CONFIG, adapter);
    }
    struct lora l = { .plan = plan,
                      .pairs = mem_calloc(plan->len + 1, sizeof(*l.pairs)),
                      .why = why };
    if (l.pairs == NULL) {
        return SHOAL_ENOMEM;
    }
    rand_seeded_init(&l.random, 1); /* The same inputs give the same file on every machine. */
    enum shoal_err rc = S_ISDIR(st.st_mode) ? read_peft(&l, adapter) : read_gguf(&l, adapter);
    rc = rc == SHOAL_OK ? rewrite__write(plan, path, "merging", why)
                        : err_prefix(why, rc, "adapter %s", adapter);
    for (size_t i = 0; i < plan->len; i++) {
        mem_free(l.pairs[i].a);
        mem_free(l.pairs[i].b);
    }
    mem_free(l.pairs);
    return rc;
}
