#include "server/directory/address_book.h"

#include "base/json/json_literal.h"

#include <string.h>

#define ENTRIES_MAX (CATALOG_NODES_MAX + 1)

static size_t find(const struct address_book *b, uint64_t node)
{
    size_t at = 0;
    while (at < b->len && address_node(b->entries[at].address.text) != node) {
        at++;
    }
    return at;
}

static size_t find_oldest(const struct address_book *b)
{
    size_t oldest = 0;
    for (size_t i = 1; i < b->len; i++) {
        oldest = b->entries[i].until_ns < b->entries[oldest].until_ns ? i : oldest;
    }
    return oldest;
}

/* If the book has an entry for the process already, the later of the two wins. */
static void put(struct address_book *b, const struct address *address, uint64_t until_ns)
{
    const uint64_t node = address_node(address->text);
    size_t at = find(b, node);
    if (node == 0 || (at < b->len && b->entries[at].until_ns >= until_ns)) {
        return;
    }
    if (at == b->len) {
        at = b->len < ENTRIES_MAX ? b->len++ : find_oldest(b);
    }
    b->entries[at].address = *address;
    b->entries[at].until_ns = until_ns;
}

void address_book_note(struct address_book *b, const char *url, const char *identity,
                       uint64_t now_ns)
{
    const struct address address = address_make(url, identity);
    put(b, &address, now_ns + ADDRESS_BOOK_KEEP_MS * NS_PER_MS);
}

struct address address_book_find(const struct address_book *b, const char *url,
                                 const char *identity, uint64_t now_ns)
{
    const size_t at = find(b, identity_number(identity));
    return at < b->len && now_ns < b->entries[at].until_ns ? b->entries[at].address
                                                           : address_make(url, identity);
}

void address_book_print(const struct address_book *b, uint64_t now_ns, struct json_writer *w)
{
    json_key(w, "addresses");
    json_begin_array(w);
    for (size_t i = 0; i < b->len; i++) {
        if (now_ns < b->entries[i].until_ns) {
            JSON_PUT(w, KV("address", b->entries[i].address.text),
                     KV("left_ms", (b->entries[i].until_ns - now_ns) / NS_PER_MS));
        }
    }
    json_end_array(w);
}

void address_book_merge(struct address_book *b, struct json_value object, uint64_t now_ns)
{
    struct json_value list;
    struct json_value entry;
    if (!json_get(object, "addresses", &list) || json_kind(list) != JSON_ARRAY) {
        return;
    }
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &entry);) {
        struct slice text;
        uint64_t left_ms = 0;
        if (json_get_string(entry, "address", &text) && text.len < ADDRESS_MAX &&
            json_get_u64(entry, "left_ms", &left_ms) && left_ms <= ADDRESS_BOOK_KEEP_MS) {
            struct address address = { .text = "" };
            memcpy(address.text, text.data, text.len);
            /* The way here took time. Without the discount, an echo would renew an entry. */
            put(b, &address, now_ns + left_ms * NS_PER_MS / 10 * 9);
        }
    }
}
