#include "client/eval/paired.h"

#include <assert.h>
#include <math.h>

#define CONFIDENCE 0.95
#define ROUNDING 1e-9
#define BISECTIONS 50

bool paired_differ(double a, double b)
{
    return fabs(a - b) > ROUNDING;
}

void paired_add(struct paired *p, double a, double b)
{
    const double difference = paired_differ(a, b) ? b - a : 0;
    const double deviation = difference - p->mean;
    p->len++;
    p->a += a;
    p->b += b;
    p->mean += deviation / (double)p->len;
    p->squares += deviation * (difference - p->mean);
    p->rose += difference > 0;
    p->fell += difference < 0;
}

/* Returns the chance that |t| is below sqrt(degrees) * tan(angle). For whole degrees of freedom
 * that is a finite series in the cosine. */
static double chance_within(double angle, size_t degrees)
{
    const double cosine = cos(angle);
    const bool is_odd = degrees % 2 == 1;
    double term = is_odd ? cosine : 1;
    double sum = 0;
    for (size_t power = is_odd; power + 2 <= degrees; power += 2) {
        sum += term;
        term *= cosine * cosine * (double)(power + 1) / (double)(power + 2);
    }
    return is_odd ? (angle + (sin(angle) * sum)) / M_PI_2 : sin(angle) * sum;
}

double paired_margin(const struct paired *p)
{
    assert(p->len > 1);
    double low = 0;
    double high = M_PI_2;
    for (int i = 0; i < BISECTIONS; i++) {
        const double middle = (low + high) / 2;
        *(chance_within(middle, p->len - 1) < CONFIDENCE ? &low : &high) = middle;
    }
    /* The root of the degrees of freedom cancels between t and the standard error. */
    return tan(high) * sqrt(p->squares / (double)p->len);
}

bool paired_decides(const struct paired *p)
{
    return p->rose + p->fell >= PAIRED_CHANGES_MIN && fabs(p->mean) > paired_margin(p);
}
