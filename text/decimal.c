#include "text/decimal.h"

#include <assert.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#define ONE INT64_C(1000000000000000000)
#define UNITS_MAX ((wide)ONE * ONE * 100)

__extension__ typedef __int128 wide;

bool decimal_parse(struct slice text, struct decimal *out)
{
    const bool is_negative = text.len > 0 && text.data[0] == '-';
    bool has_point = false;
    int64_t place = ONE;
    wide units = 0;
    for (size_t i = is_negative; i < text.len; i++) {
        const wide digit = text.data[i] - '0';
        if (text.data[i] == '.' && !has_point) {
            has_point = true;
            continue;
        }
        if (digit < 0 || digit > 9 || (has_point ? place == 1 : units >= UNITS_MAX / 10)) {
            return false;
        }
        place /= has_point ? 10 : 1;
        units = units * (has_point ? 1 : 10) + digit * place;
    }
    *out = (struct decimal){ .units = is_negative ? -units : units };
    return text.len > (size_t)is_negative + has_point;
}

struct decimal decimal_from_double(double x)
{
    double scale = 1;
    for (int64_t place = ONE; place > 0 && fabs(x * scale) < 0x1p53; place /= 10) {
        const double digits = round(x * scale);
        if (digits / scale == x) {
            return (struct decimal){ .units = (wide)(int64_t)digits * place };
        }
        scale *= 10;
    }
    return (struct decimal){ .rest = x };
}

struct decimal decimal_from_integer(int64_t n)
{
    return (struct decimal){ .units = (wide)n * ONE };
}

struct decimal decimal_add(struct decimal a, struct decimal b)
{
    if (b.units > 0 ? a.units >= UNITS_MAX - b.units : a.units <= -UNITS_MAX - b.units) {
        return (struct decimal){ a.units, a.rest + decimal_to_double(b) };
    }
    return (struct decimal){ a.units + b.units, a.rest + b.rest };
}

struct decimal decimal_subtract(struct decimal a, struct decimal b)
{
    return decimal_add(a, (struct decimal){ -b.units, -b.rest });
}

struct decimal decimal_divide(struct decimal a, int64_t divisor)
{
    assert(divisor > 0);
    const double remainder = (double)(a.units % divisor) / (double)ONE;
    return (struct decimal){ a.units / divisor, (a.rest + remainder) / (double)divisor };
}

/* The text has no point, so the locale does not matter. */
double decimal_to_double(struct decimal a)
{
    char text[64];
    const wide size = a.units < 0 ? -a.units : a.units;
    const wide split = (wide)ONE * 10;
    (void)snprintf(text, sizeof(text), "%s%" PRIu64 "%019" PRIu64 "e-18", a.units < 0 ? "-" : "",
                   (uint64_t)(size / split), (uint64_t)(size % split));
    return strtod(text, NULL) + a.rest;
}

bool decimal_to_integer(struct decimal a, int64_t *out)
{
    *out = (int64_t)(a.units / ONE);
    return a.rest == 0 && (wide)*out * ONE == a.units;
}
