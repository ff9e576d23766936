// Shortest text of a float or double, by the C++ library's std::to_chars.
#include "base/json/json_number.h"

#include <charconv>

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
