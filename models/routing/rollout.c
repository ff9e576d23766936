#include "models/routing/rollout.h"

#include "base/json/json_codec.h"
#include "models/routing/model_price.h"
#include "server/directory/record_change.h"

#define RECORD_BYTES_MAX 8192

static const char *const state_words[] = { "running", "complete", "rolled_back", NULL };
static const char *const measure_words[] = { "errors", "speed", "verified", NULL };
static const struct json_type state_type = { JSON_WORD_TYPE(state_words) };
static const struct json_type measure_type = { JSON_WORD_TYPE(measure_words) };

static const struct json_key pairs_keys[] = {
    { JSON_FIELD("worse", struct rollout_pairs, worse), .required = true,
      .description = "Pairs of requests of this stage in which the new model did worse." },
    { JSON_FIELD("better", struct rollout_pairs, better), .required = true,
      .description = "Pairs in which it did better." },
    { JSON_FIELD("tied", struct rollout_pairs, tied), .required = true,
      .description = "Pairs in which neither did." },
};
static const struct json_type pairs_type = { .name = "RolloutPairs",
                                             JSON_OBJECT_TYPE(struct rollout_pairs, pairs_keys) };

static void write_share(struct json_writer *w, const void *rollout)
{
    json_put_u64(w, rollout_rule_share(&((const struct rollout *)rollout)->machine));
}

static const struct json_type share_type = { .schema = "{\"type\":\"integer\"}",
                                             .write = write_share };

static bool is_rolled_back(const void *rollout)
{
    return ((const struct rollout *)rollout)->machine.state == ROLLOUT_ROLLED_BACK;
}

static const struct json_key rollout_keys[] = {
    { JSON_FIELD("model", struct rollout, model), .required = true,
      .description = "The new language model." },
    { JSON_FIELD("replaces", struct rollout, replaces), .description = "The old one." },
    { JSON_FIELD("id", struct rollout, id), .required = true,
      .description = "Distinguishes the rollout from earlier ones of the same models." },
    { JSON_FIELD_AS("state", struct rollout, machine.state, state_type), .required = true,
      .description = "The state of the rollout." },
    { JSON_FIELD_AS("cause", struct rollout, machine.cause, measure_type),
      .if_empty = JSON_LEFT_OUT, .is_there = is_rolled_back,
      .description = "The metric that caused the rollback." },
    { JSON_FIELD("stage", struct rollout, machine.stage), .required = true,
      .description = "Its stage, from 0. Each has a larger share." },
    { JSON_FIELD_BY("share", share_type),
      .description = "The percentage of the requests that the new model gets now." },
    { JSON_FIELD("first_share", struct rollout, machine.first_share), .required = true,
      .description = "The percentage with which it began." },
    { JSON_FIELD("slower", struct rollout, slower), .required = true,
      .description = "The new model may be slower by up to this factor." },
    { JSON_FIELD("max_wait_s", struct rollout, max_wait_s), .required = true,
      .description = "The old model is tried after this long without output." },
    { JSON_FIELD("old_requests", struct rollout, machine.counts.old_requests), .required = true,
      .description = "The requests that the old model got, in all stages." },
    { JSON_FIELD("new_requests", struct rollout, machine.counts.new_requests), .required = true,
      .description = "The requests that the new model got." },
    { JSON_FIELD_AS("errors", struct rollout, machine.counts.pairs[ROLLOUT_ERRORS], pairs_type),
      .required = true, .description = "The comparison by failures." },
    { JSON_FIELD_AS("speed", struct rollout, machine.counts.pairs[ROLLOUT_SPEED], pairs_type),
      .required = true, .description = "The comparison by time." },
    { JSON_FIELD_AS("verified", struct rollout, machine.counts.pairs[ROLLOUT_VERIFIED], pairs_type),
      .required = true, .description = "The comparison by answers that pass their checks." },
};
const struct json_type rollout_type = { .name = "Rollout",
                                        JSON_OBJECT_TYPE(struct rollout, rollout_keys) };

enum shoal_err rollout_parse(const struct catalog_record *record, struct rollout *out,
                             struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct rollout_machine *m = &out->machine;
    *out = (struct rollout){ .machine.cause = ROLLOUT_MEASURES };
    TRY(json_parse(record->value, &doc, why));
    if (json_decode(&rollout_type, json_root(doc), NULL, out, NULL) != SHOAL_OK ||
        m->stage >= ROLLOUT_STAGES || (is_rolled_back(out) && m->cause == ROLLOUT_MEASURES)) {
        return err_set(why, SHOAL_ECORRUPT, "the rollout that replaces %s cannot be read",
                       record->name);
    }
    m->cause = is_rolled_back(out) ? m->cause : 0;
    (void)slice_put(out->replaces, sizeof(out->replaces), 0, slice_from_str(record->name));
    return SHOAL_OK;
}

const struct catalog_record *rollout_find(const struct catalog_map *m, const char *model)
{
    size_t len = 0;
    struct catalog_record *const *list = m == NULL ? NULL
                                                   : catalog_records_list(m, ROLLOUT_KIND, &len);
    for (size_t i = 0; i < len; i++) {
        if (model_names_match(list[i]->name, model)) {
            return list[i];
        }
    }
    return NULL;
}

enum shoal_err rollout_put(struct directory *d, const struct rollout *r, uint64_t revision,
                           uint64_t deadline_ns, struct errbuf *why)
{
    SCOPED(buf_release) struct buf text = buf_make(RECORD_BYTES_MAX);
    TRY(json_encode(&rollout_type, r, &text));
    return record_put(d, ROLLOUT_KIND, slice_from_str(r->replaces), buf_slice(&text), revision,
                      deadline_ns, why);
}
