// The builder writes simdjson's tape, which that project describes in doc/tape.md. Each word has a
// type in its top byte. A number is followed by a word of its bits, a string has the place of its
// length and bytes in a second buffer, and the first word of an object or an array has its length
// and the place after its last word. While that is open, it has the place of its parent instead.
// An array that borrows floats has a length but no elements. Its last word has the place of their
// address in the second buffer, where json_floats looks for it.
// In C a function may have its struct's name; C++ calls that hiding a constructor.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wshadow"
extern "C" {
#include "base/json/json_builder.h"
}
#pragma GCC diagnostic pop

#include "base/json/json_number.h"

#include <algorithm>
#include <cstring>
#include <new>
#include <simdjson.h>

using simdjson::dom::document;
using simdjson::internal::tape_type;

namespace
{

static_assert(sizeof(document) <= sizeof(json_builder::document), "a document fits a builder");

constexpr size_t WORD = sizeof(uint64_t);
constexpr uint64_t PLACE_MASK = UINT32_MAX;
constexpr uint64_t LEN_MAX = 0xffffff; // A reader counts the members of what is longer.

constexpr uint64_t word_of(tape_type type, uint64_t rest)
{
    return static_cast<uint64_t>(type) << 56 | rest;
}

uint64_t *words(const json_builder *b)
{
    return static_cast<uint64_t *>(static_cast<void *>(b->tape.data));
}

bool is_in_array(const json_builder *b)
{
    return static_cast<tape_type>(words(b)[b->open] >> 56) == tape_type::START_ARRAY;
}

// Returns room for so many words, or NULL after a failure. Word 0 stands for the root's parent.
uint64_t *extend(json_builder *b, size_t len)
{
    const size_t at = std::max<size_t>(b->tape.len / WORD, 1);
    if (buf_reserve(&b->tape, (at + len) * WORD - b->tape.len) != SHOAL_OK) {
        return nullptr;
    }
    if (b->tape.len == 0) {
        words(b)[0] = word_of(tape_type::ROOT, 0);
    }
    b->tape.len = (at + len) * WORD;
    return words(b) + at;
}

void count(json_builder *b, uint64_t more)
{
    uint64_t *first = &words(b)[b->open];
    *first += std::min(more, LEN_MAX - (*first >> 32 & LEN_MAX)) << 32;
}

// An array counts its values, and an object its keys.
void add(json_builder *b, tape_type type, uint64_t rest, bool is_key = false)
{
    uint64_t *room = extend(b, 1);
    if (room != nullptr) {
        *room = word_of(type, rest);
        count(b, is_key || is_in_array(b) ? 1 : 0);
    }
}

void add_number(json_builder *b, tape_type type, const void *bits)
{
    add(b, type, 0);
    (void)buf_append(&b->tape, bits, WORD);
}

void add_text(json_builder *b, slice text, bool is_key)
{
    const auto len = static_cast<uint32_t>(text.len);
    add(b, tape_type::STRING, b->strings.len, is_key);
    (void)buf_append(&b->strings, &len, sizeof(len));
    (void)buf_append_slice(&b->strings, text);
    (void)buf_append_char(&b->strings, '\0');
}

void begin(json_builder *b, tape_type type)
{
    add(b, type, b->open);
    b->open = b->tape.len / WORD - 1;
    b->depth++;
    b->is_too_deep = b->is_too_deep || b->depth >= JSON_DEPTH_MAX;
}

} // namespace

extern "C" {

void json_builder_init(struct json_builder *b, size_t bytes_max)
{
    *b = {};
    buf_init(&b->tape, std::min<size_t>(bytes_max, PLACE_MASK * WORD));
    buf_init(&b->strings, std::min<size_t>(bytes_max, UINT32_MAX));
}

void json_builder_release(struct json_builder *b)
{
    buf_release(&b->tape);
    buf_release(&b->strings);
    json_builder_init(b, b->tape.max);
}

bool json_builder_has_failed(const struct json_builder *b)
{
    return b->is_too_deep || b->tape.failed != SHOAL_OK || b->strings.failed != SHOAL_OK;
}

// The document only borrows the buffers, so its destructor is never run.
enum shoal_err json_builder_finish(struct json_builder *b, struct json_value *out)
{
    if (b->is_too_deep) {
        return SHOAL_EINVAL;
    }
    if (json_builder_has_failed(b)) {
        return b->tape.failed != SHOAL_OK ? b->tape.failed : b->strings.failed;
    }
    assert(b->depth == 0 && b->tape.len > 0);
    auto *doc = new (b->document) document;
    doc->tape.reset(words(b));
    doc->string_buf.reset(reinterpret_cast<uint8_t *>(b->strings.data));
    const simdjson::dom::element root = doc->root();
    *out = {};
    std::memcpy(out->handle, &root, sizeof(root));
    return SHOAL_OK;
}

void json_build_object(struct json_builder *b)
{
    begin(b, tape_type::START_OBJECT);
}

void json_build_array(struct json_builder *b)
{
    begin(b, tape_type::START_ARRAY);
}

void json_build_end(struct json_builder *b)
{
    assert(b->depth > 0);
    b->depth--;
    uint64_t *room = extend(b, 1);
    if (room != nullptr) {
        uint64_t *first = &words(b)[b->open];
        *room = word_of(is_in_array(b) ? tape_type::END_ARRAY : tape_type::END_OBJECT, b->open);
        b->open = *first & PLACE_MASK;
        *first = (*first & ~PLACE_MASK) | b->tape.len / WORD;
    }
}

void json_build_key(struct json_builder *b, struct slice key)
{
    add_text(b, key, true);
}

void json_build_string(struct json_builder *b, struct slice text)
{
    add_text(b, text, false);
}

void json_build_null(struct json_builder *b)
{
    add(b, tape_type::NULL_VALUE, 0);
}

void json_build_bool(struct json_builder *b, bool v)
{
    add(b, v ? tape_type::TRUE_VALUE : tape_type::FALSE_VALUE, 0);
}

void json_build_u64(struct json_builder *b, uint64_t v)
{
    add_number(b, v > INT64_MAX ? tape_type::UINT64 : tape_type::INT64, &v);
}

void json_build_i64(struct json_builder *b, int64_t v)
{
    add_number(b, tape_type::INT64, &v);
}

void json_build_f64(struct json_builder *b, double v)
{
    add_number(b, tape_type::DOUBLE, &v);
}

void json_build_f32(struct json_builder *b, float v)
{
    json_build_f64(b, json_number_widen(v));
}

void json_build_floats(struct json_builder *b, struct slice floats)
{
    assert(floats.len / sizeof(float) <= JSON_BUILD_FLOATS_MAX);
    json_build_array(b);
    if (b->tape.failed == SHOAL_OK) {
        count(b, floats.len / sizeof(float));
    }
    json_build_end(b);
    if (b->tape.failed == SHOAL_OK) {
        words(b)[b->tape.len / WORD - 1] = word_of(tape_type::END_ARRAY, b->strings.len);
        (void)buf_append(&b->strings, static_cast<const void *>(&floats.data), sizeof(floats.data));
    }
}

} // extern "C"
