#include "slm/model.h"

#include "base/array.h"
#include "base/clock.h"
#include "base/digest.h"
#include "base/json/json.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"
#include "slm/backend/backend.h"
#include "slm/encoder/bert.h"
#include "slm/encoder/o200k.h"
#include "slm/encoder/static_table.h"
#include "slm/gguf_head.h"
#include "slm/gpu.h"
#include "slm/long_word.h"
#include "slm/split/layer_split.h"
#include "slm/verified.h"

#include <errno.h>
#include <fnmatch.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <utf8proc.h>

/* --- kinds ---------------------------------------------------------------------------------- */

static const char *const kinds[] = {
    [MODEL_EMBEDDER] = "embedder", [MODEL_GENERATOR] = "generator",   [MODEL_READER] = "reader",
    [MODEL_RERANKER] = "reranker", [MODEL_ENTAILMENT] = "entailment",
};

const char *model_kind_word(enum model_kind kind)
{
    return kinds[kind];
}

void model_kind_write(struct json_writer *w, const void *kind)
{
    json_put_str(w, model_kind_word(*(const enum model_kind *)kind));
}

bool model_kind_of(struct slice word, enum model_kind *out)
{
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        if (slice_is(word, kinds[i])) {
            *out = (enum model_kind)i;
            return true;
        }
    }
    return false;
}

/* --- libllama's log ------------------------------------------------------------------------- */

#define REASON_MAX 256

/* libllama logs in pieces that need not end in a newline, and returns no reasons: the first error
 * that a thread logs is kept until take_reason asks for it. */
struct log_state {
    char line[512];
    size_t len;
    enum ggml_log_level level;
    char reason[REASON_MAX];
};
static _Thread_local struct log_state log_state;

static void log_line_end(struct log_state *s)
{
    s->line[s->len] = '\0';
    if (s->len > 0) {
        log_debug("libllama", LOG_STR("line", s->line));
        if (s->level == GGML_LOG_LEVEL_ERROR && s->reason[0] == '\0') {
            snprintf(s->reason, sizeof(s->reason), "%.*s", (int)sizeof(s->reason) - 1, s->line);
        }
    }
    s->len = 0;
}

static void on_log(enum ggml_log_level level, const char *text, void *arg)
{
    (void)arg;
    struct log_state *s = &log_state;
    if (level != GGML_LOG_LEVEL_CONT) {
        s->level = level;
    }
    for (const char *p = text; *p != '\0'; p++) {
        if (*p == '\n') {
            log_line_end(s);
        } else if (s->len < sizeof(s->line) - 1) {
            s->line[s->len++] = *p;
        }
    }
}

/* The reason libllama logged last for a failure in this thread, and forgets it; "" for none. */
static void take_reason(char out[REASON_MAX])
{
    memcpy(out, log_state.reason, REASON_MAX);
    log_state.reason[0] = '\0';
}

static void set_up(void)
{
    llama_log_set(on_log, NULL);
    llama_backend_init();
    ggml_backend_reg_t tiles = backend__reg();
    if (tiles != NULL) {
        ggml_backend_register(tiles);
    }
}

void model__set_up(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    (void)pthread_once(&once, set_up); /* fails only for an argument that is none */
}

/* --- opening -------------------------------------------------------------------------------- */

/* libllama finds the other parts of a model only by the name of the first. */
static bool is_first_part(const char *path)
{
    return fnmatch("*-00001-of-?????.gguf", path, 0) == 0 && strstr(path, "-of-00001.gguf") == NULL;
}

/* Reads the magic and, when asked, the whole, and leaves the file at its beginning. The file stays
 * open from here until libllama has it, so what was checked is what is loaded. */
static enum shoal_err check_file(FILE *file, const struct model_seal *seal,
                                 const struct model_file *expected, struct errbuf *why)
{
    char magic[4];
    if (fread(magic, 1, sizeof(magic), file) != sizeof(magic) ||
        memcmp(magic, "GGUF", sizeof(magic)) != 0) {
        return err_set(why, SHOAL_EINVAL, "no GGUF file");
    }
    rewind(file);
    if (expected->sha256 == NULL) {
        return SHOAL_OK;
    }
    if (is_first_part(expected->path)) {
        return err_set(why, SHOAL_EINVAL,
                       "one SHA-256 cannot stand for several files: `shoal model pull` joins them");
    }
    if (!digest_is_hex(expected->sha256)) {
        return err_set(why, SHOAL_EINVAL, "the expected SHA-256 wants 64 hex digits");
    }
    if (verified__has(seal, expected->sha256)) {
        return SHOAL_OK;
    }
    const int64_t read_at_s = (int64_t)(clock_wall_ns(clock_real()) / 1000000000);
    char found[DIGEST_HEX_LEN + 1];
    enum shoal_err rc = digest_file(file, found, why);
    rewind(file);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (strcasecmp(found, expected->sha256) != 0) {
        return err_set(why, SHOAL_ECORRUPT,
                       "SHA-256 is %s, expected %s: fetch the file anew, or name the one you mean",
                       found, expected->sha256);
    }
    verified__add(seal, expected->sha256, read_at_s);
    return SHOAL_OK;
}

static enum shoal_err open_file(const char *path, FILE **out, struct model_seal *seal,
                                struct errbuf *why)
{
    struct stat st;
    *out = fopen(path, "rbe");
    if (*out == NULL) {
        return err_errno(why, errno, "opening");
    }
    if (fstat(fileno(*out), &st) != 0 || !S_ISREG(st.st_mode)) {
        fclose(*out);
        *out = NULL;
        return err_set(why, SHOAL_EINVAL, "no regular file");
    }
    *seal = (struct model_seal){ .device = (uint64_t)st.st_dev,
                                 .inode = (uint64_t)st.st_ino,
                                 .bytes = (uint64_t)st.st_size,
                                 .changed_s = (int64_t)st.st_ctim.tv_sec,
                                 .changed_ns = (int64_t)st.st_ctim.tv_nsec };
    return SHOAL_OK;
}

/* What the file advises under the key; the fallback when it says nothing of use. */
static float advised(const struct model *m, enum llama_model_meta_key key, float fallback)
{
    char text[32];
    char *end = text;
    if (llama_model_meta_val_str(m->llama, llama_model_meta_key_str(key), text, sizeof(text)) <=
        0) {
        return fallback;
    }
    const float value = strtof(text, &end);
    return end != text && value >= 0 ? value : fallback;
}

static void describe(struct model *m, const char *path)
{
    struct model_info *info = &m->info;
    if (llama_model_meta_val_str(m->llama, "general.name", info->name, sizeof(info->name)) <= 0) {
        const char *slash = strrchr(path, '/');
        snprintf(info->name, sizeof(info->name), "%.*s", MODEL_NAME_MAX,
                 slash == NULL ? path : slash + 1);
        size_t len = strlen(info->name);
        if (len > 5 && strcmp(info->name + len - 5, ".gguf") == 0) {
            info->name[len - 5] = '\0';
        }
    }
    (void)llama_model_meta_val_str(m->llama, "general.architecture", info->arch,
                                   sizeof(info->arch)); /* cleared when absent */
    if (m->bert != NULL) {
        info->parameters = m->bert->parameters;
        info->dim = (uint32_t)m->bert->output_dim;
        info->context_tokens = (uint32_t)m->bert->context;
    } else if (m->table != NULL) {
        info->parameters = (uint64_t)m->table->vectors.rows * m->table->vectors.cols;
        info->dim = (uint32_t)m->table->vectors.cols;
        info->context_tokens = STATIC_TABLE_CONTEXT_TOKENS;
    } else {
        info->parameters = llama_model_n_params(m->llama);
        info->dim = (uint32_t)llama_model_n_embd_out(m->llama);
        info->context_tokens = (uint32_t)llama_model_n_ctx_train(m->llama);
    }
    info->temperature = advised(m, LLAMA_MODEL_META_KEY_SAMPLING_TEMP, MODEL_TEMPERATURE_DEFAULT);
    info->top_p = advised(m, LLAMA_MODEL_META_KEY_SAMPLING_TOP_P, MODEL_TOP_P_DEFAULT);
    info->top_k = (uint32_t)advised(m, LLAMA_MODEL_META_KEY_SAMPLING_TOP_K, 0);
}

/* Returns whether libllama computes this encoder as our own runtime does. libllama has no further
 * layers, no relative positions, and no token types, which BERT's classifiers need. */
static bool suits_libllama(const struct bert *b)
{
    const bool is_embedder = b->pooling != LLAMA_POOLING_TYPE_NONE && b->classifier.rows == NULL;
    return (b->is_modern || is_embedder) && b->dense_len == 0 && b->relative == NULL;
}

/* Puts as much of the model on the GPU as fits, and then libllama computes it. */
static void use_gpu(const char *path, struct model *m, struct llama_model_params *params)
{
    struct model head;
    /* Loading a file that libllama refuses gives the reason. */
    if ((m->bert != NULL && !suits_libllama(m->bert)) ||
        model__open_head(path, false, &head, NULL) != SHOAL_OK) {
        return;
    }
    const uint32_t layers = (uint32_t)llama_model_n_layer(head.llama) + 1; /* The output is one. */
    gpu__place(llama_model_size(head.llama), layers, params, m->info.device,
               sizeof(m->info.device));
    model__release(&head);
    if (params->n_gpu_layers > 0) {
        bert__close(m->bert);
        m->bert = NULL;
    }
}

/* Gives libllama the keys without the vocabulary, which would take most of the time to load. */
static struct llama_model *load_keys(const char *path, struct llama_model_params params)
{
    struct gguf_context *head = gguf_head__read(path, NULL);
    if (head == NULL) {
        return NULL;
    }
    gguf_set_val_str(head, "tokenizer.ggml.model", "no_vocab");
    struct llama_model *llama = llama_model_init_from_user(head, NULL, NULL, params);
    gguf_free(head);
    return llama;
}

static bool suits_strips(const char *path)
{
    struct gguf_context *head = ggml_backend_dev_by_type(GGML_BACKEND_DEVICE_TYPE_ACCEL) == NULL
                                    ? NULL
                                    : gguf_head__read(path, NULL);
    if (head == NULL) {
        return false;
    }
    size_t taken = 0;
    size_t all = 0;
    for (int64_t i = 0; i < gguf_get_n_tensors(head); i++) {
        const size_t bytes = gguf_get_tensor_size(head, i);
        all += bytes;
        if (backend__takes_weights(gguf_get_tensor_type(head, i), gguf_get_tensor_ne(head, i))) {
            taken += bytes;
        }
    }
    gguf_free(head);
    return taken > all / 2;
}

static enum shoal_err load(const struct model_file *file, bool is_checked, FILE *stream,
                           struct model *m, struct errbuf *why)
{
    char reason[REASON_MAX];
    struct llama_model_params params = llama_model_default_params();
    ggml_backend_dev_t no_devices = NULL;
    params.devices = &no_devices;
    params.n_gpu_layers = 0;
    if (m->split != NULL) {
        layer_split__place(m->split, &params);
    } else if (gpu_in_use() && m->table == NULL) {
        use_gpu(file->path, m, &params);
    }
    params.check_tensors = !is_checked;
    params.vocab_only = m->bert != NULL || m->table != NULL;
    m->is_on_strips = !params.vocab_only && suits_strips(file->path);
    params.use_extra_bufts = !m->is_on_strips; /* Only ggml could read a repacked copy. */
    take_reason(reason);
    if (m->o200k != NULL && params.vocab_only &&
        (m->bert == NULL || m->bert->classifier.len == 0)) {
        m->llama = load_keys(file->path, params);
    } else if (is_first_part(file->path)) {
        m->llama = llama_model_load_from_file(file->path, params);
    } else {
        m->llama = llama_model_load_from_file_ptr(stream, params);
    }
    take_reason(reason);
    const enum shoal_err lost = layer_split__check(m->split, why);
    if (lost != SHOAL_OK) {
        return lost;
    }
    if (m->llama == NULL) {
        return err_set(why, SHOAL_EINVAL, "libllama refuses the model: %s",
                       reason[0] == '\0' ? "it gave no reason" : reason);
    }
    m->vocab = llama_model_get_vocab(m->llama);
    if (llama_vocab_type(m->vocab) == LLAMA_VOCAB_TYPE_NONE && m->o200k == NULL) {
        return err_set(why, SHOAL_EINVAL, "the model has no vocabulary");
    }
    describe(m, file->path);
    if (m->info.context_tokens == 0) {
        return err_set(why, SHOAL_EINVAL, "its file gives the model no room for a single token");
    }
    return SHOAL_OK;
}

/* Opens the parts of an encoder that need no libllama. */
static enum shoal_err open_own(FILE *stream, bool validates, struct model *m, struct errbuf *why)
{
    struct gguf_context *head = gguf_init_from_file_ptr(
        stream, (struct gguf_init_params){ .no_alloc = true });
    rewind(stream);
    if (head == NULL) {
        return SHOAL_OK; /* libllama says what is wrong with the file. */
    }
    m->is_nfc = gguf_find_key(head, MODEL_KEY_NFC) >= 0;
    enum shoal_err rc = o200k__new(head, &m->o200k);
    if (rc == SHOAL_OK) {
        rc = gguf_find_tensor(head, MODEL_TENSOR_STATIC) >= 0
                 ? static_table__open(stream, validates, &m->table, why)
                 : bert__open(stream, head, validates, &m->bert);
    }
    gguf_free(head);
    return rc;
}

static enum shoal_err open_model(const struct model_file *file, bool is_encoder,
                                 struct layer_split *split, struct model *out, struct errbuf *why)
{
    *out = (struct model){ .split = split };
    if (file->path == NULL) {
        return err_set(why, SHOAL_EINVAL, "no model file given");
    }
    model__set_up();
    FILE *stream = NULL;
    struct model_seal seal = { 0 };
    enum shoal_err rc = open_file(file->path, &stream, &seal, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    const bool is_sealed = file->seal != NULL && memcmp(file->seal, &seal, sizeof(seal)) == 0;
    rc = is_sealed ? SHOAL_OK : check_file(stream, &seal, file, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    const bool is_checked = is_sealed || file->sha256 != NULL;
    rc = is_encoder ? open_own(stream, !is_checked, out, why) : SHOAL_OK;
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = load(file, is_checked, stream, out, why);
    if (rc == SHOAL_OK && file->seal != NULL) {
        *file->seal = seal;
    }
done:
    if (stream != NULL) {
        fclose(stream);
    }
    if (rc != SHOAL_OK) {
        model__release(out);
        return err_prefix(why, rc, "model %s", file->path);
    }
    return SHOAL_OK;
}

enum shoal_err model__open(const struct model_file *file, struct model *out, struct errbuf *why)
{
    return open_model(file, false, NULL, out, why);
}

enum shoal_err model__open_split(const struct model_file *file, struct layer_split *split,
                                 struct model *out, struct errbuf *why)
{
    return open_model(file, false, split, out, why);
}

enum shoal_err model__open_encoder(const struct model_file *file, struct model *out,
                                   struct errbuf *why)
{
    return open_model(file, true, NULL, out, why);
}

enum shoal_err model__open_head(const char *path, bool vocab_only, struct model *out,
                                struct errbuf *why)
{
    char reason[REASON_MAX];
    struct llama_model_params params = llama_model_default_params();
    params.n_gpu_layers = 0;
    params.vocab_only = vocab_only;
    params.no_alloc = true;
    params.load_mode = LLAMA_LOAD_MODE_NONE;
    model__set_up();
    take_reason(reason);
    *out = (struct model){ .llama = llama_model_load_from_file(path, params) };
    take_reason(reason);
    return out->llama != NULL ? SHOAL_OK
                              : err_set(why, SHOAL_EINVAL, "libllama refuses the model: %s",
                                        reason[0] == '\0' ? "it gave no reason" : reason);
}

void model__release(struct model *m)
{
    bert__close(m->bert);
    static_table__close(m->table);
    o200k__free(m->o200k);
    if (m->llama != NULL) {
        llama_model_free(m->llama);
    }
    *m = (struct model){ .llama = NULL };
}

uint32_t model__threads(uint32_t configured)
{
    if (configured == 0) {
        configured = thread_cores();
    }
    return configured < MODEL_THREADS_MAX ? configured : MODEL_THREADS_MAX;
}

enum shoal_err model__context_init(const struct model *m, const struct llama_context_params *params,
                                   struct model_context *out, struct errbuf *why)
{
    char reason[REASON_MAX];
    if (m->table != NULL) {
        return err_set(why, SHOAL_EINVAL, "%s is a static embedder", m->info.name);
    }
    take_reason(reason); /* This drops the reason for an earlier failure. */
    /* Left to itself, libllama gives up fused attention when our backend takes it from the CPU's.
     */
    struct llama_context_params fused = *params;
    if (m->info.device[0] == '\0') {
        fused.flash_attn_type = LLAMA_FLASH_ATTN_TYPE_ENABLED;
    }
    out->ctx = llama_init_from_model(m->llama, fused);
    take_reason(reason);
    const enum shoal_err lost = layer_split__check(m->split, why);
    if (lost != SHOAL_OK) {
        return lost;
    }
    if (out->ctx == NULL) {
        return err_set(why, SHOAL_EINVAL, "libllama makes no context: %s", reason);
    }
    out->given = llama_batch_ext_init(out->ctx);
    out->batch.tokens = mem_array(params->n_batch, sizeof(*out->batch.tokens));
    return out->batch.tokens == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

int32_t model__decode(const struct model_context *c)
{
    llama_batch_ext_clear(c->given);
    for (int32_t i = 0; i < c->batch.n_tokens; i++) {
        const struct model_token *t = &c->batch.tokens[i];
        if (llama_batch_ext_add_token(c->given, t->seq, t->id) != i ||
            !llama_batch_ext_set_pos(c->given, i, &t->pos) ||
            !llama_batch_ext_set_output_logits(c->given, i, t->has_output)) {
            return -1;
        }
    }
    return llama_process(c->ctx, LLAMA_PROCESS_TYPE_DECODE, c->given);
}

void model__context_release(struct model_context *c)
{
    mem_free(c->batch.tokens);
    llama_batch_ext_free(c->given);
    if (c->ctx != NULL) {
        llama_free(c->ctx);
    }
}

/* --- tokens --------------------------------------------------------------------------------- */

static enum shoal_err tokenize(const struct model *m, struct slice text, bool marks, bool control,
                               llama_token **out, size_t *len_out)
{
    *out = NULL;
    *len_out = 0;
    if (text.len > INT32_MAX / 2) {
        return SHOAL_ETOOBIG;
    }
    if (m->o200k != NULL && !control) {
        struct buf list;
        buf_init(&list, SIZE_MAX / 2);
        o200k__tokenize(m->o200k, text, marks, &list);
        const enum shoal_err rc = list.failed;
        if (rc == SHOAL_OK && list.len > 0) {
            *out = (void *)buf_detach(&list, len_out);
            *len_out /= sizeof(**out);
        }
        buf_release(&list);
        return rc;
    }
    /* A token stands for four bytes or so; when it is not enough libllama says what is. */
    size_t room = text.len / 3 + 16;
    for (int attempt = 0; attempt < 2; attempt++) {
        llama_token *tokens = mem_array(room, sizeof(*tokens));
        if (tokens == NULL) {
            return SHOAL_ENOMEM;
        }
        int32_t n = llama_tokenize(m->vocab, text.len == 0 ? "" : text.data, (int32_t)text.len,
                                   tokens, (int32_t)room, marks, control);
        if (n > 0) {
            *out = tokens;
            *len_out = (size_t)n;
            return SHOAL_OK;
        }
        mem_free(tokens);
        if (n == 0) {
            return SHOAL_OK;
        }
        if (n == INT32_MIN) {
            return SHOAL_ETOOBIG;
        }
        room = (size_t)-n;
    }
    return SHOAL_EIO; /* libllama asked for more room than it had asked for: a bug of its own */
}

/* Tokens of a text that comes in parts. */
struct token_buffer {
    llama_token *tokens;
    size_t len;
};

static enum shoal_err append(struct token_buffer *list, const llama_token *tokens, size_t len)
{
    return ARRAY_SPLICE(NULL, list->tokens, list->len, NULL, list->len, tokens, len);
}

static enum shoal_err append_text(const struct model *m, struct slice text, bool control,
                                  struct token_buffer *list)
{
    llama_token *tokens = NULL;
    size_t len = 0;
    enum shoal_err rc = tokenize(m, text, false, control, &tokens, &len);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = append(list, tokens, len);
done:
    mem_free(tokens);
    return rc;
}

/* What stands between long words is tokenized by itself, which gives WordPiece the same tokens. */
static enum shoal_err tokenize_around(const struct model *m, struct slice text, size_t begin,
                                      size_t end, struct token_buffer *list)
{
    size_t at = 0;
    do {
        enum shoal_err rc = append_text(m, slice_make(text.data + at, begin - at), false, list);
        if (rc != SHOAL_OK) {
            return rc;
        }
        rc = append_text(m, SLICE_LIT("[UNK]"), true, list);
        if (rc != SHOAL_OK) {
            return rc;
        }
        at = end;
    } while (long_word__next(text, at, &begin, &end));
    return append_text(m, slice_make(text.data + at, text.len - at), false, list);
}

/* Appends the text in Unicode's form NFC. Sorting accents takes quadratic time, so it goes in short
 * pieces, which end before a character of ASCII if one comes soon. A piece that is no UTF-8 stays.
 */
static void put_nfc(struct slice text, struct buf *out)
{
    enum { PIECE_BYTES_MAX = 1024, POINTS_MAX = 2 * PIECE_BYTES_MAX };
    const utf8proc_option_t nfc = UTF8PROC_STABLE | UTF8PROC_COMPOSE;
    utf8proc_int32_t points[POINTS_MAX + 1];
    for (size_t at = 0, len = 1; at < text.len; at += len, len = 1) {
        const uint8_t *piece = (const uint8_t *)text.data + at;
        while (at + len < text.len && piece[len] >= 0x80 &&
               (len < PIECE_BYTES_MAX || piece[len] < 0xc0)) {
            len++;
        }
        utf8proc_ssize_t n = utf8proc_decompose(piece, (utf8proc_ssize_t)len, points, POINTS_MAX,
                                                nfc);
        n = n > 0 && n <= POINTS_MAX ? utf8proc_reencode(points, n, nfc) : 0;
        (void)(n > 0 ? buf_append(out, points, (size_t)n) : buf_append(out, piece, len));
    }
}

enum shoal_err model__tokenize(const struct model *m, struct slice text, bool marks, bool control,
                               llama_token **out, size_t *len_out)
{
    *out = NULL;
    *len_out = 0;
    if (m->is_nfc) {
        struct buf composed;
        buf_init(&composed, INT32_MAX);
        put_nfc(text, &composed);
        const enum shoal_err rc = composed.failed != SHOAL_OK
                                      ? composed.failed
                                      : tokenize(m, buf_slice(&composed), marks, control, out,
                                                 len_out);
        buf_release(&composed);
        return rc;
    }
    size_t begin = 0;
    size_t end = 0;
    if (llama_vocab_type(m->vocab) != LLAMA_VOCAB_TYPE_WPM ||
        !long_word__next(text, 0, &begin, &end)) {
        return tokenize(m, text, marks, control, out, len_out);
    }
    const llama_token first = llama_vocab_bos(m->vocab);
    const llama_token last = llama_vocab_sep(m->vocab);
    struct token_buffer list = { .len = 0 };
    enum shoal_err rc = marks ? append(&list, &first, 1) : SHOAL_OK;
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = tokenize_around(m, text, begin, end, &list);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = marks ? append(&list, &last, 1) : SHOAL_OK;
    if (rc != SHOAL_OK) {
        goto fail;
    }
    *out = list.tokens;
    *len_out = list.len;
    return SHOAL_OK;
fail:
    mem_free(list.tokens);
    return rc;
}
