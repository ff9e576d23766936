// The reading half of json.h over simdjson's DOM. A value handle holds the two words of a
// simdjson element, an iterator those of a simdjson iterator: all are plain data that refer into
// the document's tape, so they are copied as bytes.
// In C a function may have its struct's name; C++ calls that hiding a constructor.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wshadow"
extern "C" {
#include "base/json/json.h"
#include "base/mem.h"
}
#pragma GCC diagnostic pop

#include <algorithm>
#include <atomic>
#include <cstring>
#include <new>
#include <simdjson.h>
#include <type_traits>
#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/asan_interface.h>
#endif

using simdjson::dom::element;
using simdjson::dom::element_type;
using simdjson::dom::parser;

struct json_doc {
    parser *owner; // of all that the values refer to
    element root;
};

namespace
{

static_assert(sizeof(element) <= sizeof(json_value::handle), "an element fits a handle");
static_assert(std::is_trivially_copyable<element>::value, "an element is plain data");

// A new parser allocates eight times, which takes longer than to parse a filter or a search. So
// those that parsed short texts are kept, each with 15 bytes for a byte of its longest text. A
// thread has one of the places, and shares it with others when there are more threads.
constexpr size_t SPARES = 16;
constexpr size_t SPARE_TEXT_MAX = 32u << 10;

struct alignas(64) spare {
    std::atomic<parser *> kept;
};
spare spares[SPARES];

std::atomic<parser *> &own_spare()
{
    static std::atomic<unsigned> threads;
    static thread_local unsigned place; // from 1 on
    if (place == 0) {
        place = threads.fetch_add(1, std::memory_order_relaxed) % SPARES + 1;
    }
    return spares[place - 1].kept;
}

// So that ASan still tells of a string that is used after its document was freed.
void set_readable([[maybe_unused]] const parser *p, [[maybe_unused]] bool readable)
{
#ifdef __SANITIZE_ADDRESS__
    const auto set = readable ? __asan_unpoison_memory_region : __asan_poison_memory_region;
    set(p->doc.string_buf.get(), p->doc.capacity());
#endif
}

// NULL when out of memory.
parser *parser_take(size_t text_len)
{
    parser *p = text_len <= SPARE_TEXT_MAX ? own_spare().exchange(nullptr) : nullptr;
    if (p != nullptr) {
        set_readable(p, true);
        return p;
    }
    p = new (std::nothrow) parser;
    // simdjson counts the document itself as one level.
    if (p != nullptr &&
        p->allocate(std::max<size_t>(text_len, 32), JSON_DEPTH_MAX) != simdjson::SUCCESS) {
        delete p;
        return nullptr;
    }
    return p;
}

void parser_give(parser *p)
{
    if (p->capacity() <= SPARE_TEXT_MAX) {
        set_readable(p, false);
        p = own_spare().exchange(p);
    }
    delete p;
}

enum class walk : uint64_t { none, array, object };

// What json_iter.state holds.
struct cursor {
    walk kind;
    uint64_t words[4]; // begin and end of a simdjson iterator, two words each
};
static_assert(sizeof(cursor) <= sizeof(json_iter::state), "a cursor fits an iterator");

template <typename T>
void put(uint64_t *words, const T &v)
{
    static_assert(sizeof(T) <= 2 * sizeof(uint64_t) && std::is_trivially_copyable<T>::value,
                  "an iterator is two words of plain data");
    std::memcpy(words, &v, sizeof(v));
}

template <typename T>
T get(const uint64_t *words)
{
    alignas(T) unsigned char bytes[sizeof(T)];
    std::memcpy(bytes, words, sizeof(T));
    return *reinterpret_cast<const T *>(bytes);
}

element to_element(json_value v)
{
    return get<element>(v.handle);
}

json_value to_value(element e)
{
    json_value v = { { 0, 0 } };
    put(v.handle, e);
    return v;
}

enum json_kind kind_of(element_type t)
{
    switch (t) {
    case element_type::ARRAY: return JSON_ARRAY;
    case element_type::OBJECT: return JSON_OBJECT;
    case element_type::INT64: return JSON_I64;
    case element_type::UINT64: return JSON_U64;
    case element_type::DOUBLE: return JSON_F64;
    case element_type::STRING: return JSON_STRING;
    case element_type::BOOL: return JSON_BOOL;
    case element_type::NULL_VALUE: break;
    }
    return JSON_NULL;
}

std::string_view view(slice s)
{
    return std::string_view(s.data == nullptr ? "" : s.data, s.len);
}

// Whether a number is an integer that fits neither u64 nor i64.
bool is_long_integer(std::string_view number)
{
    const bool negative = number[0] == '-';
    const std::string_view digits = number.substr(negative ? 1 : 0);
    const std::string_view limit = negative ? "9223372036854775808" : "18446744073709551615";
    return digits.find_first_not_of("0123456789") == digits.npos &&
           (digits.size() != limit.size() ? digits.size() > limit.size() : digits > limit);
}

// The quote that ends the string which begins at `at`.
size_t end_of_string(std::string_view text, size_t at)
{
    at++;
    while (at < text.size() && text[at] != '"') {
        at += text[at] == '\\' ? 2 : 1;
    }
    return at;
}

// simdjson refuses a whole document for one integer that is too long for it, where other readers
// take it for a double. Copies the text with an exponent behind each of these; false when it has
// none. What is no JSON stays so.
bool mark_long_integers(std::string_view text, buf *out)
{
    size_t copied = 0;
    for (size_t i = 0; i < text.size(); i++) {
        if (text[i] == '"') {
            i = end_of_string(text, i);
        } else if (text[i] == '-' || (text[i] >= '0' && text[i] <= '9')) {
            const size_t end = std::min(text.find_first_not_of("0123456789+-.eE", i), text.size());
            if (is_long_integer(text.substr(i, end - i))) {
                (void)buf_append(out, text.data() + copied, end - copied);
                (void)buf_append_str(out, "e0");
                copied = end;
            }
            i = end - 1;
        }
    }
    (void)buf_append(out, text.data() + copied, copied == 0 ? 0 : text.size() - copied);
    return copied > 0;
}

simdjson::error_code parse_again(json_doc *doc, slice text)
{
    buf marked;
    buf_init(&marked, text.len + text.len / 8 + 2); // two bytes for each 19 or more
    simdjson::error_code code = simdjson::NUMBER_ERROR;
    if (mark_long_integers(view(text), &marked)) {
        code = marked.failed == SHOAL_OK
                   ? doc->owner->parse(marked.data, marked.len, true).get(doc->root)
                   : simdjson::MEMALLOC;
    }
    buf_release(&marked);
    return code;
}

shoal_err refuse(errbuf *why, simdjson::error_code code)
{
    switch (code) {
    case simdjson::MEMALLOC: return SHOAL_ENOMEM;
    case simdjson::CAPACITY:
        return err_set(why, SHOAL_ETOOBIG, "the JSON text is larger than 4 GiB");
    case simdjson::DEPTH_ERROR:
        return err_set(why, SHOAL_EPARSE, "nested deeper than %d", JSON_DEPTH_MAX);
    case simdjson::EMPTY:
        return err_set(why, SHOAL_EPARSE, "the text is empty where JSON is expected");
    default: return err_set(why, SHOAL_EPARSE, "%s", simdjson::error_message(code));
    }
}

} // namespace

extern "C" {

enum shoal_err json_parse(struct slice text, struct json_doc **out, struct errbuf *why)
{
    *out = nullptr;
    void *room = mem_alloc(sizeof(json_doc));
    parser *owner = room == nullptr ? nullptr : parser_take(text.len);
    if (owner == nullptr) {
        mem_free(room);
        return SHOAL_ENOMEM;
    }
    json_doc *doc = new (room) json_doc{ owner, {} };
    simdjson::error_code code = owner->parse(view(text).data(), text.len, true).get(doc->root);
    if (code == simdjson::NUMBER_ERROR) {
        code = parse_again(doc, text);
    }
    if (code != simdjson::SUCCESS) {
        delete owner; // one that ran out of memory may lack some of its buffers
        mem_free(doc);
        return refuse(why, code);
    }
    *out = doc;
    return SHOAL_OK;
}

void json_free(struct json_doc *doc)
{
    if (doc != nullptr) {
        parser_give(doc->owner);
        mem_free(doc);
    }
}

struct json_value json_root(const struct json_doc *doc)
{
    return to_value(doc->root);
}

enum json_kind json_kind(struct json_value v)
{
    element e = to_element(v);
    enum json_kind kind = kind_of(e.type());
    // simdjson reads a small non-negative integer as signed.
    return kind == JSON_I64 && e.is_uint64() ? JSON_U64 : kind;
}

bool json_is_utf8(struct slice text)
{
    return text.len == 0 || simdjson::validate_utf8(text.data, text.len);
}

bool json_bool(struct json_value v, bool *out)
{
    return to_element(v).get_bool().get(*out) == simdjson::SUCCESS;
}

bool json_u64(struct json_value v, uint64_t *out)
{
    uint64_t n;
    if (to_element(v).get_uint64().get(n) != simdjson::SUCCESS) {
        return false;
    }
    *out = n;
    return true;
}

bool json_i64(struct json_value v, int64_t *out)
{
    int64_t n;
    if (to_element(v).get_int64().get(n) != simdjson::SUCCESS) {
        return false;
    }
    *out = n;
    return true;
}

bool json_f64(struct json_value v, double *out)
{
    double d;
    if (to_element(v).get_double().get(d) != simdjson::SUCCESS) {
        return false;
    }
    *out = d;
    return true;
}

bool json_string(struct json_value v, struct slice *out)
{
    std::string_view s;
    if (to_element(v).get_string().get(s) != simdjson::SUCCESS) {
        return false;
    }
    *out = slice_make(s.data(), s.size());
    return true;
}

size_t json_len(struct json_value v)
{
    // simdjson keeps 24 bits of the length; at their ceiling one has to count.
    constexpr size_t saturated = 0xffffff;
    element e = to_element(v);
    simdjson::dom::array a;
    simdjson::dom::object o;
    size_t n = 0;
    if (e.get_array().get(a) == simdjson::SUCCESS) {
        n = a.size();
        if (n == saturated) {
            n = 0;
            for (element unused : a) {
                (void)unused;
                n++;
            }
        }
    } else if (e.get_object().get(o) == simdjson::SUCCESS) {
        n = o.size();
        if (n == saturated) {
            n = 0;
            for (auto unused : o) {
                (void)unused;
                n++;
            }
        }
    }
    return n;
}

bool json_get_slice(struct json_value v, struct slice key, struct json_value *out)
{
    simdjson::dom::object o;
    element e;
    if (to_element(v).get_object().get(o) != simdjson::SUCCESS ||
        o.at_key(view(key)).get(e) != simdjson::SUCCESS) {
        return false;
    }
    *out = to_value(e);
    return true;
}

bool json_get(struct json_value v, const char *key, struct json_value *out)
{
    return json_get_slice(v, slice_from_str(key), out);
}

bool json_get_bool(struct json_value v, const char *key, bool *out)
{
    struct json_value member;
    return json_get(v, key, &member) && json_bool(member, out);
}

bool json_get_u64(struct json_value v, const char *key, uint64_t *out)
{
    struct json_value member;
    return json_get(v, key, &member) && json_u64(member, out);
}

bool json_get_string(struct json_value v, const char *key, struct slice *out)
{
    struct json_value member;
    return json_get(v, key, &member) && json_string(member, out);
}

bool json_is_true(struct json_value v, const char *key)
{
    bool value = false;
    return json_get_bool(v, key, &value) && value;
}

struct json_iter json_iter(struct json_value v)
{
    cursor c = { walk::none, { 0, 0, 0, 0 } };
    element e = to_element(v);
    simdjson::dom::array a;
    simdjson::dom::object o;
    if (e.get_array().get(a) == simdjson::SUCCESS) {
        c.kind = walk::array;
        put(c.words, a.begin());
        put(c.words + 2, a.end());
    } else if (e.get_object().get(o) == simdjson::SUCCESS) {
        c.kind = walk::object;
        put(c.words, o.begin());
        put(c.words + 2, o.end());
    }
    struct json_iter it;
    std::memset(&it, 0, sizeof(it));
    std::memcpy(it.state, &c, sizeof(c));
    return it;
}

bool json_next(struct json_iter *it, struct slice *key, struct json_value *out)
{
    cursor c;
    std::memcpy(&c, it->state, sizeof(c));
    if (key != nullptr) {
        *key = slice_make(nullptr, 0);
    }
    if (c.kind == walk::array) {
        auto at = get<simdjson::dom::array::iterator>(c.words);
        auto end = get<simdjson::dom::array::iterator>(c.words + 2);
        if (!(at != end)) {
            return false;
        }
        *out = to_value(*at);
        put(c.words, ++at);
    } else if (c.kind == walk::object) {
        auto at = get<simdjson::dom::object::iterator>(c.words);
        auto end = get<simdjson::dom::object::iterator>(c.words + 2);
        if (!(at != end)) {
            return false;
        }
        if (key != nullptr) {
            std::string_view name = at.key();
            *key = slice_make(name.data(), name.size());
        }
        *out = to_value(at.value());
        put(c.words, ++at);
    } else {
        return false;
    }
    std::memcpy(it->state, &c, sizeof(c));
    return true;
}

bool json_floats(struct json_value v, float *out, size_t len)
{
    simdjson::dom::array a;
    if (to_element(v).get_array().get(a) != simdjson::SUCCESS) {
        return false;
    }
    if (len > 0 && a.size() == len && !(a.begin() != a.end())) { // json_build_floats has made it.
        const auto array = get<simdjson::internal::tape_ref>(v.handle);
        const uint64_t place = array.doc->tape[array.json_index + 1] & UINT32_MAX;
        const void *floats = nullptr;
        std::memcpy(static_cast<void *>(&floats), &array.doc->string_buf[place], sizeof(floats));
        std::memcpy(out, floats, len * sizeof(*out));
        return true;
    }
    size_t n = 0;
    for (element e : a) {
        double d;
        if (n == len || e.get_double().get(d) != simdjson::SUCCESS) {
            return false;
        }
        out[n++] = static_cast<float>(d);
    }
    return n == len && (len > 0 || a.size() == 0);
}

} // extern "C"
