/* A foreign pack: patches change its list of objects, its streams, its head and its object. A read
 * is refused or stays within its buffer, and what passes of an unchanged list is the true data. */
#include "base/mem.h"
#include "base/order.h"
#include "shard/blocks/block_reader.h"
#include "shard/blocks/pack_writer.h"
#include "tests/fuzz/patch.h"
#include "tests/support/memory_source.h"

#include <stdlib.h>

#define STREAMS 3u
#define DATA_LEN ((size_t)2 * BLOCK_DATA_BYTES + 100)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static void must(bool holds)
{
    if (!holds) {
        abort();
    }
}

static struct slice true_data(size_t stream)
{
    static char bytes[DATA_LEN];
    for (size_t i = 0; bytes[DATA_LEN - 1] == 0; i++) {
        bytes[i] = (char)(1 + (i % 101));
    }
    return slice_make(bytes, DATA_LEN >> (5 * stream));
}

/* The head has the streams, and then the list. */
static void write_pack(struct memory_source *source, struct buf *head)
{
    SCOPED(pack_writer_free) struct pack_writer *w = NULL;
    must(pack_writer_new((struct block_sink){ memory_source_put, source }, NULL, &w) == SHOAL_OK);
    for (size_t i = 0; i < STREAMS; i++) {
        struct block_stream stream;
        uint8_t encoded[BLOCK_STREAM_ENCODED_BYTES];
        must(pack_writer_add(w, true_data(i), NULL) == SHOAL_OK &&
             pack_writer_end(w, &stream, NULL) == SHOAL_OK);
        block_stream_encode(&stream, encoded);
        (void)buf_append(head, encoded, sizeof(encoded));
    }
    must(pack_writer_finish(w, head, NULL) == SHOAL_OK);
}

static void read_pack(struct memory_source *source, struct slice head, bool is_true)
{
    const struct block_place place = { .source = &source->base };
    const size_t list_at = (size_t)STREAMS * BLOCK_STREAM_ENCODED_BYTES;
    SCOPED(block_reader_free) struct block_reader *r = NULL;
    if (block_reader_open(&place, slice_make(head.data + list_at, head.len - list_at), &r, NULL) !=
        SHOAL_OK) {
        return;
    }
    for (size_t i = 0; i < STREAMS; i++) {
        const struct block_stream stream = block_stream_decode((const uint8_t *)head.data +
                                                               (i * BLOCK_STREAM_ENCODED_BYTES));
        const size_t len = min_u64(stream.len, 4 * DATA_LEN);
        SCOPED(mem_free) char *out = mem_alloc(len);
        const struct pack_range range = { stream, stream.len - len, len, out };
        const enum shoal_err rc = block_read(r, &range, 1, BLOCK_LOOKUP, NULL);
        must(rc == SHOAL_ECORRUPT ||
             (rc == SHOAL_OK && (!is_true || slice_equal(slice_make(out, len), true_data(i)))));
    }
}

/* The first byte chooses what is patched, and the second how much of its end is cut. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    if (len < 2) {
        return 0;
    }
    struct memory_source source;
    SCOPED(buf_release) struct buf head = buf_make(1024);
    SCOPED(buf_release) struct buf stored = buf_make(2 * DATA_LEN);
    SCOPED(buf_release) struct buf decoded = buf_make(DATA_LEN);
    memory_source_init(&source);
    write_pack(&source, &head);
    must(block_head_encode(NULL, true_data(0), &stored, NULL) == SHOAL_OK);
    if (data[0] % 3 == 0) { /* a list of two objects, or one that is cut */
        char again[BLOCK_OBJECT_ENCODED_BYTES];
        memcpy(again, head.data + head.len - sizeof(again), sizeof(again));
        (void)buf_append(&head, again, data[1] % 2 == 0 ? sizeof(again) : data[1] % sizeof(again));
        patch_all(head.data, head.len, data + 2, len - 2);
    } else {
        struct buf *changed = data[0] % 3 == 1 ? &stored : &source.objects[0].bytes;
        changed->len -= data[1];
        patch_all(changed->data, changed->len, data + 2, len - 2);
    }
    read_pack(&source, buf_slice(&head), data[0] % 3 != 0);
    if (block_head_decode(NULL, buf_slice(&stored), &decoded, NULL, NULL) == SHOAL_OK) {
        must(slice_equal(buf_slice(&decoded), true_data(0)));
    }
    memory_source_release(&source);
    return 0;
}
