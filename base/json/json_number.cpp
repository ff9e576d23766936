// Shortest text of a float or double, by the C++ library's std::to_chars.
#include "base/json/json_number.h"

#include <charconv>

#if defined(_GLIBCXX_RELEASE) && _GLIBCXX_RELEASE < 11
// The library of GCC 10 converts only integers. The C library gives the same text, more slowly.
#include <algorithm>
#include <clocale>
#include <cstdio>
#include <cstdlib>
#include <cstring>

namespace
{

const locale_t c_locale = newlocale(LC_ALL_MASK, "C", nullptr);

template <typename T>
size_t print(T v, char *out)
{
    char fixed[JSON_NUMBER_MAX];
    const locale_t before = uselocale(c_locale);
    int decimals = -1;
    int len = 0;
    do {
        len = snprintf(out, JSON_NUMBER_MAX, "%.*e", ++decimals, double{ v });
    } while ((sizeof(v) == sizeof(float) ? strtof(out, nullptr) : strtod(out, nullptr)) != v);
    decimals -= static_cast<int>(strtol(strchr(out, 'e') + 1, nullptr, 10));
    const int fixed_len = snprintf(fixed, sizeof(fixed), "%.*f", std::max(decimals, 0),
                                   double{ v });
    uselocale(before);
    if (fixed_len <= len) {
        memcpy(out, fixed, sizeof(fixed));
    }
    return static_cast<size_t>(std::min(len, fixed_len));
}

double parse(char *text, size_t len)
{
    text[len] = '\0';
    return strtod_l(text, nullptr, c_locale);
}

} // namespace
#else
namespace
{

template <typename T>
size_t print(T v, char *out)
{
    return static_cast<size_t>(std::to_chars(out, out + JSON_NUMBER_MAX, v).ptr - out);
}

double parse(const char *text, size_t len)
{
    double v = 0;
    (void)std::from_chars(text, text + len, v);
    return v;
}

} // namespace
#endif

extern "C" size_t json_number_f64(double v, char out[JSON_NUMBER_MAX])
{
    return print(v, out);
}

extern "C" size_t json_number_f32(float v, char out[JSON_NUMBER_MAX])
{
    return print(v, out);
}

extern "C" double json_number_widen(float v)
{
    char digits[JSON_NUMBER_MAX];
    return parse(digits, print(v, digits));
}
