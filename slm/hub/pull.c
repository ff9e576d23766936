/* fetched-ORG_NAME/ in the store holds the publisher's files until the model is converted; a GGUF
 * file is moved from there. NAME.gguf.new is the model until it has proved to open. */
#include "slm/hub/pull.h"

#include "base/digest.h"
#include "base/json/json.h"
#include "base/mem.h"
#include "slm/embedder.h"
#include "slm/generator.h"
#include "slm/hub/convert.h"
#include "slm/hub/fetch.h"
#include "slm/hub/given.h"
#include "slm/hub/safetensors.h"
#include "slm/reader.h"
#include "slm/reranker.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define PART_MAX 128
#define LISTING_BYTES_MAX (16u << 20)
/* Enough to open a language model with; its own context may want gigabytes. */
#define TRIAL_CONTEXT_TOKENS 256

struct pull {
    const struct pull_config *config;
    struct errbuf *why;
    char repository[2 * PART_MAX + 2]; /* "ORG/NAME"; empty for a directory */
    char file[2 * PART_MAX];           /* the GGUF file asked for, or chosen; may be empty */
    bool chosen;                       /* it was not asked for */
    char revision[PART_MAX];           /* may be empty */
    char from[DISK_PATH_MAX];          /* the directory with the publisher's files */
    char fetched[DISK_PATH_MAX];       /* what is removed at the end; empty for none */
    int lock;                          /* on that directory; -1: none */
    bool checked;                      /* the weights there have the sum that is asked for */
};

/* --- references ------------------------------------------------------------------------------- */

/* Letters, digits, '.', '_' and '-', as the hub has them; its length. */
static size_t part_len(const char *at)
{
    size_t n = 0;
    while (isalnum((unsigned char)at[n]) != 0 || (at[n] != '\0' && strchr("._-", at[n]) != NULL)) {
        n++;
    }
    return at[0] == '.' || at[0] == '-' ? 0 : n;
}

static bool ends_in(const char *text, size_t len, const char *end)
{
    const size_t end_len = strlen(end);
    return len > end_len && strncasecmp(text + len - end_len, end, end_len) == 0;
}

static bool parse_reference(const char *reference, struct pull *out)
{
    const size_t org = part_len(reference);
    const char *name = reference + org + 1;
    if (org == 0 || org >= PART_MAX || reference[org] != '/') {
        return false;
    }
    const size_t name_len = part_len(name);
    const char *rest = name + name_len;
    if (name_len == 0 || name_len >= PART_MAX || ends_in(name, name_len, ".gguf")) {
        return false;
    }
    (void)snprintf(out->repository, sizeof(out->repository), "%.*s/%.*s", (int)org, reference,
                   (int)name_len, name);
    if (*rest == '/') {
        const size_t len = part_len(++rest);
        if (len >= sizeof(out->file) || !ends_in(rest, len, ".gguf")) {
            return false;
        }
        (void)snprintf(out->file, sizeof(out->file), "%.*s", (int)len, rest);
        rest += len;
    }
    if (*rest == '@') {
        const size_t len = part_len(++rest);
        if (len == 0 || len >= sizeof(out->revision)) {
            return false;
        }
        (void)snprintf(out->revision, sizeof(out->revision), "%.*s", (int)len, rest);
        rest += len;
    }
    return *rest == '\0';
}

/* The last part of the source, or the file that was asked for. False when that is no name. */
static bool name_after(const char *source, const struct pull *p, char out[MODEL_NAME_MAX + 1])
{
    const char *whole = p->file[0] != '\0' && !p->chosen ? p->file : source;
    size_t end = strlen(whole);
    while (end > 0 && whole[end - 1] == '/') {
        end--;
    }
    size_t begin = end;
    while (begin > 0 && whole[begin - 1] != '/') {
        begin--;
    }
    end -= ends_in(whole + begin, end - begin, ".gguf") ? strlen(".gguf") : 0;
    if (begin == end || end - begin > MODEL_NAME_MAX || whole[begin] == '.') {
        return false;
    }
    for (size_t i = begin; i < end; i++) {
        out[i - begin] = (char)tolower((unsigned char)whole[i]);
    }
    out[end - begin] = '\0';
    return true;
}

bool pull_name(const char *reference, char out[MODEL_NAME_MAX + 1])
{
    struct pull p = { .config = NULL };
    return parse_reference(reference, &p) && name_after(p.repository, &p, out);
}

/* --- sums ------------------------------------------------------------------------------------- */

static enum shoal_err sum_up(const char *path, struct listed_model *out, struct errbuf *why)
{
    FILE *file = fopen(path, "rbe");
    if (file == NULL) {
        return err_errno(why, errno, "%s", path);
    }
    const enum shoal_err rc = digest_file(file, out->sha256, why);
    fclose(file);
    return rc;
}

/* The weights are one file, where a sum is asked for. One that was right is not computed again. */
static enum shoal_err check_weights(struct pull *p, struct errbuf *why)
{
    char path[DISK_PATH_MAX];
    struct listed_model found = { .dim = 0 };
    if (p->config->sha256 == NULL || p->checked) {
        return SHOAL_OK;
    }
    const char *file = p->file[0] != '\0' ? p->file : SAFETENSORS_NAME;
    enum shoal_err rc = disk_join(path, sizeof(path), p->from, file);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = sum_up(path, &found, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    p->checked = strcasecmp(found.sha256, p->config->sha256) == 0;
    return p->checked ? SHOAL_OK
                      : err_set(why, SHOAL_ECORRUPT, "SHA-256 of %s is %s, expected %s", file,
                                found.sha256, p->config->sha256);
}

/* --- fetching --------------------------------------------------------------------------------- */

static bool tell_progress(const struct pull *p, const char *step, uint64_t done, uint64_t total)
{
    return p->config->progress == NULL || p->config->progress(p->config->arg, step, done, total);
}

static bool on_progress(void *arg, const char *file, uint64_t done, uint64_t total)
{
    char step[2 * PART_MAX + 16];
    (void)snprintf(step, sizeof(step), "fetching %s", file);
    return tell_progress(arg, step, done, total);
}

static enum shoal_err fetch_shard(void *arg, const char *name, struct errbuf *why)
{
    void **both = arg;
    return fetch_file(both[0], name, ((const struct pull *)both[1])->from, why);
}

static enum shoal_err fetch_weights(struct pull *p, struct fetch *f)
{
    char path[DISK_PATH_MAX];
    struct buf index;
    void *both[2] = { f, p };
    if (p->config->sha256 != NULL && check_weights(p, NULL) == SHOAL_OK) {
        return SHOAL_OK; /* fetched before: whatever the hub has now, these are wanted */
    }
    enum shoal_err rc = fetch_file(f, SAFETENSORS_NAME, p->from, p->why);
    if (rc != SHOAL_ENOTFOUND) {
        return rc;
    }
    rc = fetch_file(f, SAFETENSORS_INDEX_NAME, p->from, p->why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    buf_init(&index, LISTING_BYTES_MAX);
    rc = disk_join(path, sizeof(path), p->from, SAFETENSORS_INDEX_NAME);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = disk_real()->read_whole(NULL, path, &index, p->why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = safetensors_each_file(buf_slice(&index), fetch_shard, both, p->why);
done:
    buf_release(&index);
    return rc;
}

/* config.json is there. What a model of its kind may lack is asked for and not missed. */
static enum shoal_err fetch_files(struct pull *p, struct fetch *f)
{
    static const char *const small[] = {
        "tokenizer.json",      "tokenizer_config.json",     "generation_config.json",
        "chat_template.jinja", "sentence_bert_config.json", "1_Pooling/config.json",
    };
    static const char *const older[] = { "vocab.json", "merges.txt" }; /* than tokenizer.json */
    enum model_kind kind = MODEL_GENERATOR;
    enum shoal_err rc = convert_check(p->from, &kind, p->why);
    bool has_tokenizer = true;
    for (size_t i = 0; rc == SHOAL_OK && i < sizeof(small) / sizeof(small[0]); i++) {
        rc = fetch_file(f, small[i], p->from, p->why);
        if (rc == SHOAL_ENOTFOUND || (i > 0 && rc == SHOAL_EDENIED)) {
            has_tokenizer = has_tokenizer && i > 0;
            rc = SHOAL_OK;
        }
    }
    for (size_t i = 0; rc == SHOAL_OK && !has_tokenizer && i < 2; i++) {
        rc = fetch_file(f, older[i], p->from, p->why);
    }
    return rc == SHOAL_OK ? fetch_weights(p, f) : rc;
}

/* Of GGUF files that hold one model in several sizes: about four bits, and what libllama is fastest
 * with before what is best. */
static enum shoal_err choose_gguf(struct pull *p, struct fetch *f)
{
    static const char *const wanted[] = { "q4_0", "q4_k_m", "q4_k_s", "q4_1", "q5_k_m", "q5_0",
                                          "q6_k", "q8_0",   "bf16",   "f16",  "" };
    struct buf text;
    struct json_doc *doc = NULL;
    struct json_value list;
    struct json_value v;
    struct slice name;
    buf_init(&text, LISTING_BYTES_MAX);
    enum shoal_err rc = fetch_listing(f, &text, p->why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = json_parse(buf_slice(&text), &doc, p->why);
    if (rc != SHOAL_OK || !json_given(json_root(doc), "siblings", &list)) {
        goto done;
    }
    for (size_t i = 0; p->file[0] == '\0' && i < sizeof(wanted) / sizeof(wanted[0]); i++) {
        for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v);) {
            char file[2 * PART_MAX] = "";
            if (json_get_string(v, "rfilename", &name) && name.len < sizeof(file)) {
                memcpy(file, name.data, name.len);
            }
            /* A part of a model, or what only its eyes need, is none. */
            if (ends_in(file, strlen(file), ".gguf") && part_len(file) == strlen(file) &&
                strcasestr(file, wanted[i]) != NULL && strstr(file, "-of-") == NULL &&
                strstr(file, "mmproj") == NULL) {
                (void)snprintf(p->file, sizeof(p->file), "%s", file);
                p->chosen = true;
                break;
            }
        }
    }
done:
    json_free(doc);
    buf_release(&text);
    return rc != SHOAL_OK || p->file[0] != '\0'
               ? rc
               : err_set(p->why, SHOAL_EUNSUPPORTED,
                         "%s has neither config.json nor a GGUF file of a whole model",
                         p->repository);
}

/* The first file tells whether there are others to ask for. */
static enum shoal_err fetch_all(struct pull *p, struct fetch *f)
{
    if (p->file[0] == '\0') {
        enum shoal_err rc = fetch_file(f, "config.json", p->from, p->why);
        rc = rc == SHOAL_OK ? fetch_files(p, f) : rc;
        if (rc != SHOAL_ENOTFOUND) {
            return rc;
        }
        rc = choose_gguf(p, f);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return fetch_file(f, p->file, p->from, p->why);
}

/* What two would fetch into one directory would be neither's. */
static enum shoal_err lock_fetched(struct pull *p)
{
    const struct disk *disk = disk_shared();
    const enum shoal_err rc = disk->make_dir(disk->arg, p->fetched, p->why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    p->lock = open(p->fetched, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (p->lock < 0) {
        return err_errno(p->why, errno, "%s", p->fetched);
    }
    return flock(p->lock, LOCK_EX | LOCK_NB) == 0
               ? SHOAL_OK
               : err_set(p->why, SHOAL_EBUSY, "another process is fetching it now");
}

static enum shoal_err fetch_model(struct pull *p)
{
    const struct fetch_config config = {
        .repository = p->repository,
        .revision = p->revision[0] == '\0' ? NULL : p->revision,
        .progress = on_progress,
        .arg = p,
        .clock = p->config->clock,
    };
    struct fetch *f = NULL;
    char flat[sizeof(p->repository)];
    (void)snprintf(flat, sizeof(flat), "%s", p->repository);
    *strchr(flat, '/') = '_'; /* no name of an owner has one */
    const int n = snprintf(p->fetched, sizeof(p->fetched), "%s/fetched-%s", p->config->dir, flat);
    if (n < 0 || (size_t)n >= sizeof(p->fetched)) {
        return err_set(p->why, SHOAL_ETOOBIG, "the store's path is too long");
    }
    memcpy(p->from, p->fetched, sizeof(p->from));
    enum shoal_err rc = lock_fetched(p);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = fetch_open(&config, &f, p->why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = fetch_all(p, f);
done:
    fetch_close(f);
    return rc;
}

/* --- the model -------------------------------------------------------------------------------- */

/* A GGUF file does not say what it is for; its architecture does. */
static enum shoal_err kind_of_gguf(const char *path, enum model_kind *kind, struct errbuf *why)
{
    struct model_info info;
    const enum shoal_err rc = model_peek(path, &info, why);
    *kind = strstr(info.arch, "bert") != NULL ? MODEL_EMBEDDER : MODEL_GENERATOR;
    return rc;
}

/* Opens it as it will be opened for use. */
static enum shoal_err try_model(const char *path, const struct clock *clock,
                                struct listed_model *out, struct errbuf *why)
{
    const struct model_file file = { .path = path };
    const struct embedder_config embedder = { .model = file, .clock = clock, .threads = 1 };
    const struct reader_config reader = { .model = file, .clock = clock, .threads = 1 };
    const struct reranker_config reranker = { .model = file, .clock = clock, .threads = 1 };
    const struct generator_config generator = {
        .model = file, .clock = clock, .threads = 1, .context_tokens = TRIAL_CONTEXT_TOKENS
    };
    struct embedder *e = NULL;
    struct generator *g = NULL;
    struct reader *r = NULL;
    struct reranker *k = NULL;
    struct model_info info = { .dim = 0 };
    enum shoal_err rc = SHOAL_EUNSUPPORTED;
    switch (out->kind) {
    case MODEL_EMBEDDER: rc = embedder_open(&embedder, &e, why); break;
    case MODEL_GENERATOR: rc = generator_open(&generator, &g, why); break;
    case MODEL_READER: rc = reader_open(&reader, &r, why); break;
    case MODEL_RERANKER: rc = reranker_open(&reranker, &k, why); break;
    }
    embedder_close(e);
    generator_close(g);
    reader_close(r);
    reranker_close(k);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = model_peek(path, &info, why);
    out->dim = info.dim;
    out->context = info.context_tokens;
    return rc;
}

/* Makes `fresh` of the publisher's files. */
static enum shoal_err make_model(struct pull *p, const char *fresh, struct listed_model *out)
{
    const struct disk *disk = disk_shared();
    char path[DISK_PATH_MAX];
    if (p->file[0] == '\0') {
        (void)tell_progress(p, "converting", 0, 0);
        const enum shoal_err rc = convert_check(p->from, &out->kind, p->why);
        return rc == SHOAL_OK ? convert_model(p->from, out->name, fresh, p->why) : rc;
    }
    enum shoal_err rc = disk_join(path, sizeof(path), p->from, p->file);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = kind_of_gguf(path, &out->kind, p->why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    return disk->rename(disk->arg, path, fresh, p->why);
}

static enum shoal_err keep_model(struct pull *p, struct listed_model *out)
{
    const struct disk *disk = disk_shared();
    char fresh[DISK_PATH_MAX];
    const int n = snprintf(out->path, sizeof(out->path), "%s/%s.gguf", p->config->dir, out->name);
    const int m = snprintf(fresh, sizeof(fresh), "%s/%s.gguf.new", p->config->dir, out->name);
    if (n < 0 || m < 0 || (size_t)m >= sizeof(fresh)) {
        return err_set(p->why, SHOAL_ETOOBIG, "the store's path is too long");
    }
    enum shoal_err rc = make_model(p, fresh, out);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    (void)tell_progress(p, "checking", 0, 0);
    rc = try_model(fresh, p->config->clock, out, p->why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = sum_up(fresh, out, p->why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = disk->sync_file(disk->arg, fresh, p->why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = disk->rename(disk->arg, fresh, out->path, p->why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    return store_add(p->config->dir, out, p->why);
fail:
    (void)disk->remove_file(disk->arg, fresh, NULL);
    return rc;
}

static enum shoal_err check_name(const struct pull *p, const struct listed_model *wanted)
{
    struct models *list = mem_calloc(1, sizeof(*list));
    if (list == NULL) {
        return SHOAL_ENOMEM;
    }
    enum shoal_err rc = store_read(p->config->dir, list, p->why);
    for (size_t i = 0; i < list->len; i++) {
        const struct listed_model *m = &list->files[i];
        if (strcmp(m->name, wanted->name) == 0 && strcasecmp(m->source, wanted->source) != 0) {
            rc = err_set(p->why, SHOAL_EEXISTS, "%s is here already, from %s: remove it first",
                         m->name, m->source[0] == '\0' ? "a directory" : m->source);
        }
    }
    mem_free(list);
    return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
}

enum shoal_err pull_model(const struct pull_config *config, struct listed_model *out,
                          struct errbuf *why)
{
    const struct disk *disk = disk_shared();
    struct stat st;
    struct pull p = { .config = config, .why = why, .lock = -1 };
    *out = (struct listed_model){ .dim = 0 };
    enum shoal_err rc = disk->make_dir(disk->arg, config->dir, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const bool is_dir = stat(config->reference, &st) == 0 && S_ISDIR(st.st_mode);
    if (is_dir) {
        (void)snprintf(p.from, sizeof(p.from), "%s", config->reference);
    } else if (!parse_reference(config->reference, &p)) {
        return err_set(why, SHOAL_EINVAL,
                       "\"%s\" is neither a directory nor a name of the form ORG/NAME",
                       config->reference);
    }
    (void)snprintf(out->source, sizeof(out->source), "%s", p.repository);
    if (!name_after(is_dir ? p.from : p.repository, &p, out->name)) {
        return err_set(why, SHOAL_EINVAL, "\"%s\" gives the model no name", config->reference);
    }
    rc = check_name(&p, out);
    if (rc != SHOAL_OK) {
        goto done;
    }
    if (!is_dir) {
        rc = fetch_model(&p);
        if (rc != SHOAL_OK) {
            goto done;
        }
    }
    rc = check_weights(&p, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = keep_model(&p, out);
    if (rc != SHOAL_OK) {
        goto done;
    }
    if (p.fetched[0] != '\0') {
        (void)disk->remove_tree(disk->arg, p.fetched, NULL);
    }
done:
    if (p.lock >= 0) {
        close(p.lock);
    }
    return rc == SHOAL_OK ? rc : err_prefix(why, rc, "%s", config->reference);
}
