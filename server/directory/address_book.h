/* Address book: where processes have lately said that they listen.
 *
 * The catalog has every address, but it needs a leader to learn a new one, and a leader needs the
 * addresses. So processes also tell each other directly, and pass on what they were told. The
 * copies of the catalog find each other by this book; once they have a leader, each node puts its
 * address into the map, which everything else goes by.
 *
 * An entry is a hint. A wrong one leads nowhere, since the handshake says who answers.
 *
 * Threads: one at a time. It knows no time but what it is told. */
#ifndef SHOAL_SERVER_DIRECTORY_ADDRESS_BOOK_H
#define SHOAL_SERVER_DIRECTORY_ADDRESS_BOOK_H

#include "base/json/json.h"
#include "server/catalog/catalog.h"

/* An entry that its process has not repeated for so long gives way to the map. */
#define ADDRESS_BOOK_KEEP_MS 10000u

struct address_book {
    struct {
        struct address address;
        uint64_t until_ns;
    } entries[CATALOG_NODES_MAX + 1];
    size_t len;
};

/* Notes what a process says of itself. When the book is full, the oldest entry goes. */
void address_book_note(struct address_book *b, const char *url, const char *identity,
                       uint64_t now_ns);
/* Returns the address to dial for a process whose URL in the map is `url`. */
struct address address_book_find(const struct address_book *b, const char *url,
                                 const char *identity, uint64_t now_ns);
/* Prints the book as a member of an open object, and merges such a member into another book. */
void address_book_print(const struct address_book *b, uint64_t now_ns, struct json_writer *w);
void address_book_merge(struct address_book *b, struct json_value object, uint64_t now_ns);

#endif
