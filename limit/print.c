#include "base/err_cause.h"
#include "limit/algorithm.h"
#include "limit/money.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

static uint64_t seconds_up(uint64_t ms)
{
    return ms / 1000 + (ms % 1000 != 0);
}

typedef enum shoal_err print_fn(struct buf *out, const struct limit_status *status);

/* Others have one budget, and need not be told whose. */
static bool needs_kind(enum limit_kind kind)
{
    return kind == LIMIT_ORGANISATION || kind == LIMIT_KEY;
}

/* "search", or "key.search". */
static enum shoal_err print_name(struct buf *out, const struct limit_status *status)
{
    const bool is_plain = !needs_kind(status->kind);
    return buf_printf(out, "\"%s%s%s\"", is_plain ? "" : limit_kind_name(status->kind),
                      is_plain ? "" : ".", status->rule->name);
}

/* The draft has names for some units; others have ours. */
static const char *name_unit(enum limit_unit unit)
{
    switch (unit) {
    case LIMIT_BYTES_READ:
    case LIMIT_BYTES_WRITTEN: return "content-bytes";
    case LIMIT_CONCURRENT_REQUESTS: return "concurrent-requests";
    default: return limit_unit_name(unit);
    }
}

/* Requests are what the draft counts when nothing is said. */
static enum shoal_err print_policy_item(struct buf *out, const struct limit_status *status)
{
    const struct limit_rule *rule = status->rule;
    (void)print_name(out, status);
    enum shoal_err rc = buf_printf(out, ";q=%" PRIu64, rule->quota);
    if (rule->unit != LIMIT_REQUESTS) {
        rc = buf_printf(out, ";qu=\"%s\"", name_unit(rule->unit));
    }
    const bool has_length = rule->window_s > 0 && rule->window_s != LIMIT_MONTH_S;
    return has_length ? buf_printf(out, ";w=%" PRIu32, rule->window_s) : rc;
}

static enum shoal_err print_state_item(struct buf *out, const struct limit_status *status)
{
    (void)print_name(out, status);
    enum shoal_err rc = buf_printf(out, ";r=%" PRIu64, status->remaining);
    if (status->more_after_ms > 0) {
        rc = buf_printf(out, ";t=%" PRIu64, seconds_up(status->more_after_ms));
    }
    return rc;
}

/* A list of structured fields (RFC 9651); a name needs no escapes, so it stands in quotes as it
 * is. What was appended before a failure is taken back. */
static enum shoal_err print_list(const struct limit_decision *d, print_fn *item, struct buf *out)
{
    size_t start = out->len;
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; i < d->statuses_len; i++) {
        if (d->statuses[i].rule->dry_run) {
            continue;
        }
        if (out->len > start) {
            rc = buf_append_str(out, ", ");
            if (rc != SHOAL_OK) {
                goto fail;
            }
        }
        rc = item(out, &d->statuses[i]);
        if (rc != SHOAL_OK) {
            goto fail;
        }
    }
    return SHOAL_OK;
fail:
    out->len = start;
    return rc;
}

enum shoal_err limit_print_policy(const struct limit_decision *d, struct buf *out)
{
    return print_list(d, print_policy_item, out);
}

enum shoal_err limit_print_state(const struct limit_decision *d, struct buf *out)
{
    return print_list(d, print_state_item, out);
}

static const char *period_of(const struct limit_rule *rule)
{
    return rule->window_s == LIMIT_MONTH_S ? "month" : "day";
}

/* Returns an amount as a rule's text has it. */
static struct money_text spell(const struct limit_rule *rule, uint64_t amount)
{
    struct money_text out;
    (void)snprintf(out.text, sizeof(out.text), "%" PRIu64, amount);
    return rule->unit == LIMIT_MONEY ? money_print_millionths(amount) : out;
}

enum shoal_err limit_print_rule(const struct limit_rule *rule, struct buf *out)
{
    (void)buf_printf(out, "%s=%s:%s", rule->name, limit_unit_name(rule->unit),
                     spell(rule, rule->quota).text);
    if (rule->algorithm == &limit_calendar) {
        (void)buf_printf(out, "/%s", period_of(rule));
    } else if (rule->window_s > 0) {
        (void)buf_printf(out, "/%" PRIu32 "s,burst=%s,algorithm=%s", rule->window_s,
                         spell(rule, rule->burst).text, rule->algorithm->name);
    }
    return buf_printf(out, "%s%s", rule->is_exact ? ",exact" : "", rule->dry_run ? ",dry_run" : "");
}

uint64_t limit_retry_after_s(const struct limit_decision *d)
{
    if (d->retry_after_ms == LIMIT_NEVER) {
        return 0;
    }
    uint64_t seconds = seconds_up(d->retry_after_ms);
    return seconds > 0 ? seconds : 1;
}

enum shoal_err limit_refuse(const struct limit_decision *d, struct errbuf *why)
{
    assert(!d->allowed && d->refused_by != NULL && d->refused_at < d->statuses_len);
    const struct limit_status *s = &d->statuses[d->refused_at];
    const struct limit_rule *rule = s->rule;
    const char *unit = rule->unit == LIMIT_MONEY ? "in money" : limit_unit_name(rule->unit);
    char whose[32] = "the ";
    if (needs_kind(s->kind)) {
        (void)snprintf(whose, sizeof(whose), "the %s's ", limit_kind_name(s->kind));
    }
    char time[24] = "at the same time";
    if (rule->algorithm == &limit_calendar) {
        (void)snprintf(time, sizeof(time), "a %s", period_of(rule));
    } else if (rule->window_s > 0) {
        (void)snprintf(time, sizeof(time), "in %" PRIu32 " s", rule->window_s);
    }
    const uint64_t wait_s = limit_retry_after_s(d);
    if (wait_s == 0) {
        return err_set(why, SHOAL_ELIMITED,
                       "%slimit \"%s\" never holds the %s %s that this takes: it holds %s", whose,
                       rule->name, spell(rule, s->asked).text, unit, spell(rule, rule->burst).text);
    }
    (void)err_set(why, SHOAL_ELIMITED,
                  "%slimit \"%s\" of %s %s %s has %s left, and this takes %s; repeat in %" PRIu64
                  " s",
                  whose, rule->name, spell(rule, rule->quota).text, unit, time,
                  spell(rule, s->remaining).text, spell(rule, s->asked).text, wait_s);
    return err_retry_after(why, wait_s, SHOAL_ELIMITED);
}
