#include "shard/payload_converter.h"

#include "base/log.h"
#include "shard/shard_private.h"
#include "shard/state/migrate/old_payloads.h"
#include "shard/store/store_doubt.h"

#define RETRY_MS 1000U
#define RETRY_MS_MAX 60000U
#define PAUSE_MS 2U
/* A file that grows although it has so many free bytes has a long reader, such as a snapshot. */
#define PINNED_BYTES (32U << 20)
#define PINNED_PAUSE_MS 5000U

/* A node converts one piece at a time however many shards it has, which bounds the memory and
 * leaves the other cores to requests. */
static atomic_bool is_any_converting;

bool payload_converter_waits(const struct shard *s)
{
    return s->config.has_earlier_peers != NULL && s->config.has_earlier_peers(s->config.peers_arg);
}

/* Returns the pause before the next piece in *pause_ms. */
static enum shoal_err convert_piece(struct shard *s, bool *are_left, uint64_t *pause_ms,
                                    struct errbuf *why)
{
    struct store *store = state_store(s->state);
    struct store_stats before;
    struct store_stats after;
    if (!store_is_trusted(store)) { /* To check all pages costs less than the way to each key. */
        TRY(store_scrub(store, &s->closing, NULL, NULL, why));
    }
    store_stats(store, &before);
    TRY(old_payloads_convert(s->state, are_left, why));
    store_stats(store, &after);
    const bool is_pinned = after.used_bytes > before.used_bytes && after.free_bytes > PINNED_BYTES;
    *pause_ms = is_pinned ? PINNED_PAUSE_MS : PAUSE_MS;
    return SHOAL_OK;
}

/* Each run converts one piece, so that a shard that waits for its turn holds no thread. */
static enum shoal_err convert(void *arg, struct errbuf *why)
{
    struct shard *s = arg;
    bool are_left = true;
    uint64_t pause_ms = 0;
    TRY(shard__check_health(s, why));
    if (payload_converter_waits(s) || atomic_exchange(&is_any_converting, true)) {
        job_wake_in(&s->converter, RETRY_MS);
        return SHOAL_OK;
    }
    const enum shoal_err rc = convert_piece(s, &are_left, &pause_ms, why);
    atomic_store(&is_any_converting, false);
    TRY(shard__note_damage(s, rc, why));
    if (are_left) {
        job_wake_in(&s->converter, pause_ms);
    } else {
        log_info("the payloads of a shard are converted", LOG_U64("shard", s->config.id));
    }
    return SHOAL_OK;
}

enum shoal_err payload_converter_start(struct shard *s, struct errbuf *why)
{
    if (!old_payloads_may_exist(s->state)) {
        return SHOAL_OK;
    }
    s->converter = (struct job){ .name = "convert",
                                 .run = convert,
                                 .arg = s,
                                 .retry_ms = RETRY_MS,
                                 .retry_ms_max = RETRY_MS_MAX,
                                 .failure = "the payloads of an earlier release are not converted "
                                            "yet, and are read as they are" };
    return job_start(&s->converter, why);
}
