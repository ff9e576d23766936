#include "client/embedded_check.h"

#include "base/log.h"
#include "base/mem.h"
#include "server/models/providers/provider_check.h"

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
    struct provider_spec *list = mem_calloc(PROVIDER_SPECS_MAX, sizeof(*list));
    enum shoal_err rc = list == NULL ? SHOAL_ENOMEM : provider_specs_parse(specs, list, &len, why);
    if (rc == SHOAL_OK && len == 0) {
        rc = err_set(why, SHOAL_EINVAL, "no provider is named");
    }
    for (size_t i = 0; rc == SHOAL_OK && i < len; i++) {
        struct finding_receiver to = { list[i].name, on_finding, arg };
        const struct check_config config = { .spec = &list[i],
                                             .clock = clock,
                                             .timeout_ms = timeout_ms,
                                             .on_finding = pass_finding,
                                             .arg = &to };
        rc = provider_check(&config, why);
    }
    mem_free(list);
    return rc;
}
