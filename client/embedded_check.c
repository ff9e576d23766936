#include "client/embedded_check.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/scope.h"
#include "models/best_embedder.h"
#include "models/embedder_names.h"
#include "models/providers/provider_check.h"
#include "models/workers/models.h"
#include "rag/ingest/converter.h"

struct finding_receiver {
    const char *provider;
    embedded_finding_fn *on_finding;
    void *arg;
};

static void pass_finding(void *arg, const struct check_finding *finding)
{
    static const char *const outcomes[] = {
        [CHECK_WORKS] = "works", [CHECK_FAILS] = "fails", [CHECK_SKIPPED] = "skipped"
    };
    const struct finding_receiver *to = arg;
    const struct embedded_finding told = { .provider = to->provider,
                                           .check = finding->name,
                                           .outcome = outcomes[finding->outcome],
                                           .detail = finding->detail,
                                           .setting = finding->setting };
    to->on_finding(to->arg, &told);
}

enum shoal_err embedded_check_providers(const char *specs, const struct clock *clock,
                                        uint32_t timeout_ms, embedded_finding_fn *on_finding,
                                        void *arg, struct errbuf *why)
{
    size_t len = 0;
    log_set_level(LOG_LEVEL_WARN); /* The findings say what would be logged below that. */
    SCOPED(mem_free) struct provider_spec *list = mem_calloc(PROVIDER_SPECS_MAX, sizeof(*list));
    TRY_ALLOC(list);
    TRY(provider_specs_parse(specs, list, &len, why));
    for (size_t i = 0; i < len; i++) {
        struct finding_receiver to = { list[i].name, on_finding, arg };
        const struct check_config config = { .spec = &list[i],
                                             .clock = clock,
                                             .timeout_ms = timeout_ms,
                                             .on_finding = pass_finding,
                                             .arg = &to };
        TRY(provider_check(&config, why));
    }
    return len > 0 ? SHOAL_OK : err_set(why, SHOAL_EINVAL, "no provider is named");
}

enum shoal_err embedded_check_specs(const char *specs, struct errbuf *why)
{
    size_t len = 0;
    SCOPED(mem_free) struct provider_spec *list = mem_calloc(PROVIDER_SPECS_MAX, sizeof(*list));
    TRY_ALLOC(list);
    return provider_specs_parse(specs, list, &len, why);
}

enum shoal_err embedded_check_converter(const char *value, struct errbuf *why)
{
    return converters_init(&(struct converters){ .len = 0 }, value, NULL, why);
}

enum shoal_err embedded_check_models(const char *dir, const char *model,
                                     struct embedded_models_count *out, struct errbuf *why)
{
    SCOPED(mem_free) struct models *list = mem_alloc(sizeof(*list));
    TRY_ALLOC(list);
    *out = (struct embedded_models_count){ .listed = 0 };
    TRY(models_load(dir, model, list, why));
    out->listed = list->len;
    for (size_t i = 0; i < out->listed; i++) {
        out->missing += list->files[i].path[0] == '\0';
    }
    return SHOAL_OK;
}

enum shoal_err embedded_check_embedder(const char *dir, const char *name, struct errbuf *why)
{
    SCOPED(mem_free) struct models *list = mem_alloc(sizeof(*list));
    TRY_ALLOC(list);
    TRY(models_load(dir, NULL, list, why));
    if (strcmp(name, FAST_EMBEDDER_WORD) != 0 && best_embedder_of_word(name) == NULL &&
        store_find(list, MODEL_EMBEDDER, slice_from_str(name)) == NULL) {
        return err_set(why, SHOAL_EINVAL, "no embedder is called \"%s\"", name);
    }
    return SHOAL_OK;
}

bool embedded_is_fast_embedder(struct slice name)
{
    return slice_is(name, DOCUMENT_EMBEDDER);
}
