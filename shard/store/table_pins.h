/* Table pins: the ranges of one table's stream that a transaction has in memory.
 *
 * They stay until the transaction ends, or, in a table with a `lifetime`, for so many steps at
 * least. Misses that follow each other closely bring more and more of the stream along.
 *
 * Threads: that of the transaction. Private to sealed tables. */
#ifndef SHOAL_SHARD_STORE_TABLE_PINS_H
#define SHOAL_SHARD_STORE_TABLE_PINS_H

#include "shard/store/sealed_reader.h"
#include "shard/store/table_page.h"

/* More is refused with SHOAL_ETOOBIG. */
#define TABLE_PINS_BYTES_MAX ((size_t)1 << 30)

struct table_pin {
    uint64_t offset;
    size_t len;
    uint64_t used;    /* at this step */
    uint32_t cursors; /* that stand in it, and keep it */
    _Alignas(TABLE_ALIGN) char bytes[];
};

/* Its owner sets the first three members and counts the steps. All else starts as zeros. */
struct table_pins {
    struct sealed_reader *reader;
    struct block_stream stream;
    uint32_t lifetime; /* 0: that of the transaction */
    uint64_t step;

    struct table_pin **items; /* ascending by offset */
    size_t len, cap;
    size_t bytes;
    struct table_ref *expected; /* come with the next fetch */
    size_t expected_len, expected_cap;
    uint64_t last_begin, last_end; /* of what was fetched last */
    uint32_t streak;               /* of misses that have followed each other */
};

/* How pages are expected to be read. */
enum table_way { TABLE_LOOKUPS, TABLE_FORWARD, TABLE_BACKWARD };

void table_pins_release(struct table_pins *p);
/* Returns NULL if the page is not there. */
struct table_pin *table_pins_find(struct table_pins *p, struct table_ref ref);
/* Has the next fetch bring a page too. Returns false if no more are taken. */
bool table_pins_expect(struct table_pins *p, struct table_ref ref);
/* Fetches some pages that are missing in one round, and may sort `refs`. Here and above, pages lie
 * within the stream. SHOAL_ENOMEM, and the errors of sealed_reader_read. */
SHOAL_MUST_CHECK enum shoal_err table_pins_fetch(struct table_pins *p, struct table_ref *refs,
                                                 size_t len, enum table_way way);

#endif
