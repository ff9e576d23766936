#include "limit/money.h"

#include "limit/limit.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>

static struct money_text print(uint64_t amount, uint64_t one, int decimals)
{
    struct money_text out;
    int len = snprintf(out.text, sizeof(out.text), "%" PRIu64 ".%0*" PRIu64, amount / one, decimals,
                       amount % one);
    while (out.text[len - 1] == '0') {
        len--;
    }
    out.text[out.text[len - 1] == '.' ? len - 1 : len] = '\0';
    return out;
}

struct money_text money_print(uint64_t parts)
{
    return print(parts, MONEY_MILLION * MONEY_MILLION, 12);
}

struct money_text money_print_millionths(uint64_t millionths)
{
    return print(millionths, MONEY_MILLION, 6);
}

uint64_t money_add(uint64_t sum, uint64_t count, uint64_t parts)
{
    return parts != 0 && count > (UINT64_MAX - sum) / parts ? UINT64_MAX : sum + (count * parts);
}

uint64_t money_to_millionths(uint64_t parts)
{
    return (parts / MONEY_MILLION) + (parts % MONEY_MILLION != 0);
}

static void write_parts(struct json_writer *w, const void *parts)
{
    const struct money_text amount = money_print(*(const uint64_t *)parts);
    json_put_raw(w, slice_from_str(amount.text));
}

static void write_millionths(struct json_writer *w, const void *millionths)
{
    const struct money_text amount = money_print_millionths(*(const uint64_t *)millionths);
    json_put_raw(w, slice_from_str(amount.text));
}

#define SCHEMA "{\"type\":\"number\",\"minimum\":0}"
const struct json_type money_type = { .size = sizeof(uint64_t),
                                      .schema = SCHEMA,
                                      .write = write_parts };
const struct json_type money_millionths_type = { .size = sizeof(uint64_t),
                                                 .schema = SCHEMA,
                                                 .write = write_millionths };

/* Parsing and dividing both give the nearest double, so they agree just if six decimals do. */
enum shoal_err money_take_millionths(struct json_reader *r, struct json_value v, void *out)
{
    double units = 0;
    if (!json_f64(v, &units)) {
        return json_wrong(r, v, "a number");
    }
    const double millionths = round(units * (double)MONEY_MILLION);
    if (units < 0 || millionths > (double)LIMIT_AMOUNT_MAX ||
        islessgreater(millionths / (double)MONEY_MILLION, units)) {
        const struct money_text max = money_print_millionths(LIMIT_AMOUNT_MAX);
        return err_set(r->why, SHOAL_EVALIDATION, "must be from 0 to %s, with at most six decimals",
                       max.text);
    }
    *(uint64_t *)out = (uint64_t)millionths;
    return SHOAL_OK;
}
