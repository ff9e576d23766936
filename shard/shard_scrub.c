/* What follows when damage is looked for (upkeep/scrubber.h).
 *
 *     a sound segment: state.mdb keeps when it was read, so that after a restart others come first
 *     a damaged index, codes or graphs of tenants: searches do without them, and the builder makes
 *         them anew from the vectors
 *     anything else: the segment is out of service as if its file were missing (shard_private.h),
 *         now and at the next opening, until the file is found sound */
#include "base/log.h"
#include "shard/shard_private.h"
#include "shard/store/store_doubt.h"

#define EVERY_MS (7u * 24 * 3600 * 1000)

struct checked {
    const struct shard *s;
    uint64_t segment;
    uint64_t ms;
};

static enum shoal_err put_checked(void *arg, struct store_txn *txn, struct errbuf *why)
{
    const struct checked *c = arg;
    return state_checked_put(c->s->state, txn, c->segment, c->ms, why);
}

/* What cannot be written down is found out again after a restart. */
static void keep(struct shard *s, struct segment *segment, uint64_t ms)
{
    struct errbuf why;
    struct checked c = { .s = s, .segment = segment_info(segment)->id, .ms = ms };
    err_clear(&why);
    segment_set_checked(segment, ms);
    const enum shoal_err rc = store_write(state_store(s->state), put_checked, &c, &why);
    if (rc != SHOAL_OK) {
        log_warn("what is known of a segment's file could not be kept",
                 LOG_U64("shard", s->config.id), LOG_U64("segment", c.segment), LOG_ERR(rc, &why));
    }
}

void shard__segment_checked(void *arg, struct segment *segment, bool newly_spoilt,
                            enum shoal_err rc, const struct errbuf *why)
{
    struct shard *s = arg;
    if (rc != SHOAL_OK) {
        health_report_damage(&s->health, rc, why);
    }
    keep(s, segment, rc == SHOAL_OK ? clock_wall_ns(s->config.clock) / 1000000u : 0);
    metric_add(s->metrics.scrub_damaged, rc != SHOAL_OK || newly_spoilt);
    if (newly_spoilt) {
        builder_wake(&s->builder);
    }
}

static void check_state(void *arg)
{
    struct shard *s = arg;
    struct errbuf why;
    struct errbuf entry;
    err_clear(&why);
    err_clear(&entry);
    const enum shoal_err rc = store_scrub(state_store(s->state), &s->builder.cancel,
                                          state_entry_check, &entry, &why);
    if (rc == SHOAL_ECORRUPT || rc == SHOAL_EIO) {
        health_report_damage(&s->health, rc, &why);
        metric_add(s->metrics.scrub_damaged, 1);
    } else if (entry.code != SHOAL_OK) { /* the others may be served */
        health_report(&s->health, SHOAL_ECORRUPT, &entry);
        metric_add(s->metrics.scrub_damaged, 1);
    }
}

static size_t check_files(void *arg, uint64_t every_ms)
{
    const size_t bytes = shard__attachments_scrub(arg, every_ms);
    return bytes > 0 ? bytes : word_upkeep_scrub(arg, every_ms);
}

static struct generation *look(void *arg)
{
    return shard__pin(arg);
}

enum shoal_err shard__scrub_start(struct shard *s, struct errbuf *why)
{
    const struct shard_scrub *wanted = &s->config.scrub;
    if (wanted->bytes_per_s == 0) {
        store_trust(state_store(s->state));
        return SHOAL_OK;
    }
    const struct scrubber_config config = {
        .limits = { .bytes_per_s = wanted->bytes_per_s,
                    .every_ms = wanted->every_ms != 0 ? wanted->every_ms : EVERY_MS },
        .clock = s->config.clock,
        .pool = s->config.builders,
        .budget = s->config.budget,
        .bytes = s->metrics.scrub_bytes,
        .complete = s->metrics.scrub_complete,
        .host = { .look = look,
                  .checked = shard__segment_checked,
                  .check_state = check_state,
                  .check_files = check_files,
                  .arg = s },
    };
    return scrubber_start(&s->scrubber, &config, why);
}
