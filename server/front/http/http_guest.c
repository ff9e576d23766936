/* The functions that count connections are in http_accept.c, and that of trace ids is in
 * http_conn.c. */
#include "server/front/http/http_guest.h"

#include "server/front/http/http_conn.h"

const struct http_config *http_guest_config(const struct http_server *s)
{
    return &s->config;
}

struct pool *http_guest_pool(const struct http_server *s, enum http_lane lane)
{
    return s->pools[lane == HTTP_LANE_INLINE ? HTTP_LANE_FAST : lane];
}

/* Returns the new total. */
static size_t raise_to(struct http_hold *hold, atomic_size_t *total, size_t bytes)
{
    const size_t more = bytes > hold->bytes ? bytes - hold->bytes : 0;
    hold->total = total;
    hold->bytes += more;
    return atomic_fetch_add_explicit(total, more, memory_order_relaxed) + more;
}

/* A share always has room for one of `bytes_max`. */
static bool fits_share(struct shares *shares, uint64_t flow, size_t bytes_max,
                       struct http_hold *hold)
{
    const size_t bytes = hold->bytes < bytes_max ? hold->bytes : bytes_max;
    return flow == 0 || bytes <= hold->claim.amount ||
           shares_take(shares, flow, bytes - hold->claim.amount, &hold->claim) == SHOAL_OK;
}

bool http_guest_hold_body(struct http_server *s, uint64_t flow, size_t bytes,
                          struct http_hold *hold)
{
    return raise_to(hold, &s->body_bytes, bytes) <= s->config.body_bytes_total_max &&
           (bytes <= HTTP_BODY_SMALL_BYTES ||
            fits_share(&s->body_shares, flow, s->config.body_bytes_max, hold));
}

bool http_guest_hold_answer(struct http_server *s, uint64_t flow, size_t bytes,
                            struct http_hold *hold)
{
    return bytes <= HTTP_ANSWER_SMALL_BYTES ||
           (raise_to(hold, &s->answer_bytes, bytes) <= s->config.answer_bytes_total_max &&
            fits_share(&s->answer_shares, flow, s->config.answer_bytes_max, hold));
}

void http_guest_let_go(struct http_hold *hold)
{
    if (hold->total != NULL) {
        atomic_fetch_sub_explicit(hold->total, hold->bytes, memory_order_relaxed);
    }
    shares_give_back(&hold->claim);
    *hold = (struct http_hold){ 0 };
}
