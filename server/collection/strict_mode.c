#include "server/collection/strict_mode.h"

#include "base/mem.h"
#include "base/rand.h"
#include "server/catalog/refusals.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

/* --- rates ------------------------------------------------------------------------------------ */

/* All count as one tenant. */
#define EVERYBODY SLICE_LIT("all")

static enum shoal_err make_rate(uint64_t per_minute, struct limiter **out, struct errbuf *why)
{
    struct limit_rules rules;
    char text[64];
    if (per_minute == STRICT_UNLIMITED) {
        return SHOAL_OK;
    }
    const uint64_t quota = per_minute < LIMIT_AMOUNT_MAX ? per_minute : LIMIT_AMOUNT_MAX;
    (void)snprintf(text, sizeof(text), "rate=requests:%" PRIu64 "/min", quota);
    enum shoal_err rc = limit_rules_parse(slice_from_str(text), &rules, why);
    const struct limiter_config config = { .rules = &rules,
                                           .tenants_max = 1,
                                           .rand = rand_system() };
    return rc == SHOAL_OK ? limiter_local_new(&config, out, why) : rc;
}

enum shoal_err strict_mode_take(const struct strict_mode *s, enum strict_rate rate, uint64_t cost,
                                uint64_t now_ns, struct errbuf *why)
{
    struct limit_decision d;
    if (s->rates[rate] == NULL) {
        return SHOAL_OK;
    }
    const struct limit_cost amount = { .amount = { [LIMIT_REQUESTS] = cost } };
    const struct limit_who everybody = limit_who_tenant(EVERYBODY);
    enum shoal_err rc = limiter_check(s->rates[rate], &everybody, &amount, now_ns, &d);
    if (rc != SHOAL_OK || d.allowed) {
        return rc;
    }
    return refuse_rate(why, rate == STRICT_WRITES, cost, (double)d.statuses[0].remaining,
                       limit_retry_after_s(&d));
}

/* --- life ------------------------------------------------------------------------------------- */

static void find_graphs(struct strict_mode *s, const struct schema *schema,
                        const struct shard_options *options)
{
    for (uint32_t i = 0; i < schema->spaces_len; i++) {
        const bool flat = schema->spaces[i].kind != VECTOR_SPARSE &&
                          options->spaces[i].index == INDEX_FLAT;
        s->unindexed |= (uint32_t)flat << i;
        s->untenanted |= (uint32_t)(flat && options->spaces[i].tenant_m == 0) << i;
    }
}

/* A name that is no vector's may become one. */
static void set_lengths(struct strict_mode *s, const struct length_list *lengths,
                        const struct schema *schema)
{
    for (size_t i = 0; i < lengths->len; i++) {
        const struct length_settings *length = lengths->list[i].settings;
        uint32_t space;
        if (schema_find(schema, lengths->list[i].name, &space)) {
            s->lengths_max[space] = length->indices_max != 0 ? length->indices_max
                                                             : length->vectors_max;
        }
    }
}

#define GIVEN(s, member) json_record_has((s), offsetof(struct limit_settings, member))

static void set_limits(struct strict_mode *s, const struct limit_settings *settings)
{
    s->allows_exact = settings->exact || !GIVEN(settings, exact);
    s->allows_unindexed_reads = settings->unindexed_reads || !GIVEN(settings, unindexed_reads);
    s->allows_unindexed_writes = settings->unindexed_writes || !GIVEN(settings, unindexed_writes);
    s->needs_tenant = settings->needs_tenant;
    s->oversampling_max = GIVEN(settings, oversampling_max) ? settings->oversampling_max.value
                                                            : INFINITY;
    for (size_t i = 0; i < STRICT_LIMITS_LEN; i++) {
        const size_t at = offsetof(struct limit_settings, max) + i * sizeof(settings->max[0]);
        s->limits[i] = json_record_has(settings, at) ? settings->max[i] : STRICT_UNLIMITED;
    }
}

enum shoal_err strict_mode_new(const struct limit_settings *settings, const struct schema *schema,
                               const struct shard_options *options, struct strict_mode **out,
                               struct errbuf *why)
{
    *out = NULL;
    if (settings == NULL || !settings->enabled) {
        return SHOAL_OK;
    }
    SCOPED(strict_mode_free) struct strict_mode *s = mem_calloc(1, sizeof(*s));
    TRY_ALLOC(s);
    set_limits(s, settings);
    set_lengths(s, &settings->multivectors, schema);
    set_lengths(s, &settings->sparse, schema);
    find_graphs(s, schema, options);
    TRY(make_rate(s->limits[STRICT_READ_RATE], &s->rates[STRICT_READS], why));
    TRY(make_rate(s->limits[STRICT_WRITE_RATE], &s->rates[STRICT_WRITES], why));
    *out = TAKE(s);
    return SHOAL_OK;
}

void strict_mode_free(struct strict_mode *s)
{
    if (s != NULL) {
        limiter_free(s->rates[STRICT_READS]);
        limiter_free(s->rates[STRICT_WRITES]);
        mem_free(s);
    }
}

enum shoal_err strict_mode_hold(const struct strict_mode *s, enum strict_limit limit,
                                uint64_t value, const char *name, struct errbuf *why)
{
    const uint64_t max = s->limits[limit];
    return value <= max ? SHOAL_OK : refuse_value(why, name, value, max);
}
