#include "models/workers/model_fit.h"

#include "base/cgroup.h"
#include "base/log.h"
#include "models/embedder_names.h"

#define MB UINT64_C(1000000)
/* The database, the reader of files and the system get a quarter of the memory, up to this. */
#define RESERVE_MAX (2000 * MB)
/* A model that is still to be fetched is taken to be as large as the default ones on average. */
#define UNKNOWN_BYTES (120 * MB)

struct choice {
    const struct model_fit_config *config;
    struct models *models;
    struct generator_config *generator;
    struct model_fit *fit;
    uint64_t free_bytes;
    struct model_memory of_generator; /* zero if there is none */
};

uint64_t model_fit_budget(void)
{
    const uint64_t limit = cgroup_usable_bytes();
    return limit - (limit / 4 < RESERVE_MAX ? limit / 4 : RESERVE_MAX);
}

/* The context for which a language model must have room. */
static uint32_t least_context(const struct choice *c, struct model_memory memory)
{
    const uint32_t wanted = generator_context_tokens(c->generator, memory.context_tokens);
    return c->generator->context_tokens > 0 || wanted < MODEL_FIT_CONTEXT_MIN
               ? wanted
               : MODEL_FIT_CONTEXT_MIN;
}

static struct model_memory memory_of(const struct choice *c, const struct listed_model *model)
{
    if (model->path[0] != '\0') {
        return c->config->memory_of(model->path);
    }
    const bool is_known = model == c->models->files && model->kind == MODEL_GENERATOR &&
                          c->config->of_missing_generator.bytes > 0;
    return is_known ? c->config->of_missing_generator
                    : (struct model_memory){ .bytes = UNKNOWN_BYTES };
}

static void leave_out(struct choice *c, size_t i)
{
    struct listed_model *model = &c->models->files[i];
    memcpy(c->fit->left_out[c->fit->len++], model->name, sizeof(model->name));
    c->models->len--;
    memmove(model, model + 1, (c->models->len - i) * sizeof(*model));
}

/* Gives the model its memory, or else takes it off the list. Returns whether it stays. */
static bool admit(struct choice *c, size_t i, bool must_stay)
{
    const struct listed_model *model = &c->models->files[i];
    const struct model_memory memory = memory_of(c, model);
    const bool is_generator = model->kind == MODEL_GENERATOR;
    const uint64_t needed = memory.bytes +
                            (is_generator ? least_context(c, memory) * memory.token_bytes : 0);
    const bool fits = needed <= c->free_bytes;
    if (!fits) {
        log_warn(must_stay ? "a model may not fit into memory"
                           : "a model is left out for lack of memory",
                 LOG_STR("model", model->name), LOG_U64("needs_mb", needed / MB),
                 LOG_U64("free_mb", c->free_bytes / MB));
    }
    if (fits || must_stay) {
        c->free_bytes -= fits ? needed : c->free_bytes;
        c->of_generator = is_generator ? memory : c->of_generator;
        return true;
    }
    leave_out(c, i);
    return false;
}

/* Finds the first model of the kind that fits, from this place of the list on. Returns the place
 * behind it. */
static size_t admit_next(struct choice *c, enum model_kind kind, size_t from, bool must_stay)
{
    size_t i = from;
    while (i < c->models->len) {
        if (c->models->files[i].kind != kind) {
            i++;
        } else if (admit(c, i, must_stay)) {
            return i + 1;
        }
    }
    return i;
}

/* Those behind the first of a kind are for other languages. */
static void admit_others(struct choice *c, enum model_kind kind)
{
    const struct listed_model *first = store_find(c->models, kind, slice_make(NULL, 0));
    size_t next = first == NULL ? c->models->len : (size_t)(first - c->models->files) + 1;
    while (next < c->models->len) {
        next = admit_next(c, kind, next, false);
    }
}

/* Collections depend on the large one, so it stays or goes by the budget alone, and not by what
 * other models happen to be there. */
static void admit_document_embedders(struct choice *c)
{
    const struct listed_model *first = store_find(c->models, MODEL_EMBEDDER, slice_make(NULL, 0));
    const struct listed_model *fast = store_find_name(c->models, DOCUMENT_EMBEDDER);
    if (fast != NULL && fast != first) {
        (void)admit(c, (size_t)(fast - c->models->files), false);
    }
    const struct listed_model *large = store_find_name(c->models, LARGE_EMBEDDER);
    if (large == NULL || large == first) {
        return;
    }
    if (c->config->budget_bytes >= LARGE_EMBEDDER_MEMORY_MIN ||
        c->config->is_large_embedder_named) {
        (void)admit(c, (size_t)(large - c->models->files), true);
    } else {
        log_warn("a model is left out for lack of memory", LOG_STR("model", large->name));
        leave_out(c, (size_t)(large - c->models->files));
    }
}

static void bound_generator(const struct choice *c)
{
    const struct model_memory memory = c->of_generator;
    if (memory.token_bytes == 0) {
        return;
    }
    const uint32_t least = least_context(c, memory);
    const uint32_t wanted = generator_context_tokens(c->generator, memory.context_tokens);
    uint32_t tokens = wanted;
    while ((tokens - least) * memory.token_bytes > c->free_bytes) {
        tokens = tokens / 2 > least ? tokens / 2 : least;
    }
    if (tokens < wanted) {
        c->generator->context_tokens = tokens;
        log_warn("the language model's context is shortened for lack of memory",
                 LOG_U64("tokens", tokens), LOG_U64("of", wanted));
    }
    const uint64_t free_bytes = c->free_bytes - (tokens - least) * memory.token_bytes;
    if (c->generator->cache_bytes > free_bytes) {
        c->generator->cache_bytes = free_bytes;
        log_warn("the prompt cache is made smaller for lack of memory",
                 LOG_U64("mb", free_bytes / MB));
    }
}

void model_fit_choose(const struct model_fit_config *config, struct models *models,
                      struct generator_config *generator, struct model_fit *out)
{
    struct choice c = { .config = config,
                        .models = models,
                        .generator = generator,
                        .fit = out,
                        .free_bytes = config->budget_bytes };
    (void)admit_next(&c, MODEL_EMBEDDER, 0, true);
    if (config->is_generator_named) {
        (void)admit_next(&c, MODEL_GENERATOR, 0, true);
    }
    (void)admit_next(&c, MODEL_RERANKER, 0, false);
    (void)admit_next(&c, MODEL_READER, 0, false);
    (void)admit_next(&c, MODEL_ENTAILMENT, 0, false);
    admit_document_embedders(&c);
    if (!config->is_generator_named) {
        (void)admit_next(&c, MODEL_GENERATOR, 0, false);
    }
    admit_others(&c, MODEL_RERANKER);
    admit_others(&c, MODEL_ENTAILMENT);
    bound_generator(&c);
}

void model_fit_exclude(const char *name, struct models *models, struct model_fit *out)
{
    const struct listed_model *listed = store_find_name(models, name);
    if (listed != NULL) {
        leave_out(&(struct choice){ .models = models, .fit = out },
                  (size_t)(listed - models->files));
    } else {
        (void)slice_put(out->left_out[out->len++], sizeof(*out->left_out), 0, slice_from_str(name));
    }
}

bool model_fit_leaves_out(const struct model_fit *fit, const char *name)
{
    for (size_t i = 0; fit != NULL && i < fit->len; i++) {
        if (strcmp(fit->left_out[i], name) == 0) {
            return true;
        }
    }
    return false;
}
