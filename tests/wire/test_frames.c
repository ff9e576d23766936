/* Frames as processes of other versions write them: each is read as what it says, and what is
 * written now can be read by them, too. frames.h holds the bytes. */
#include "base/json/msgpack.h"
#include "base/mem.h"
#include "tests/wire/frames.h"
#include "tests/wire/messages.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#define ARENA_MAX (1u << 20)

static int teardown(void **state)
{
    (void)state;
    return mem_live() == 0 ? 0 : -1;
}

static unsigned digit(char c)
{
    return (unsigned)(c <= '9' ? c - '0' : c - 'a' + 10);
}

static struct buf bytes_of(const char *hex)
{
    struct buf b;
    buf_init(&b, WIRE_MESSAGE_MAX);
    for (; hex[0] != '\0'; hex += 2) {
        assert_int_equal(buf_append_char(&b, (char)(digit(hex[0]) << 4 | digit(hex[1]))), SHOAL_OK);
    }
    return b;
}

static const char *frame_of(const char *name)
{
    for (size_t i = 0; i < FRAMES_LEN; i++) {
        if (strcmp(frames[i].name, name) == 0) {
            return frames[i].hex;
        }
    }
    return NULL;
}

static void print(const char *name, struct slice bytes)
{
    printf("{ \"%s\", \"", name);
    for (size_t i = 0; i < bytes.len; i++) {
        printf("%02x", (unsigned char)bytes.data[i]);
    }
    printf("\" },\n");
}

/* The fields of a head and their number. */
static struct slice fields_of(const struct frame *f, uint32_t *len)
{
    struct mp_reader r;
    mp_reader_init(&r, f->head);
    *len = mp_get_array(&r, UINT32_MAX);
    assert_int_equal(r.failed, SHOAL_OK);
    return slice_make(r.at, (size_t)(r.end - r.at));
}

/* Readers skip fields behind those that they know, and nothing else. */
static void assert_readable(const char *name, struct slice now, struct slice then)
{
    struct frame a;
    struct frame b;
    uint32_t a_len;
    uint32_t b_len;
    assert_int_equal(frame_decode(now, &a, NULL), SHOAL_OK);
    assert_int_equal(frame_decode(then, &b, NULL), SHOAL_OK);
    const struct slice a_fields = fields_of(&a, &a_len);
    const struct slice b_fields = fields_of(&b, &b_len);
    if (a.kind != b.kind || a.is_reply != b.is_reply || a.timeout_ms != b.timeout_ms ||
        a.trace_id != b.trace_id || a_len < b_len || a_fields.len < b_fields.len ||
        memcmp(a_fields.data, b_fields.data, b_fields.len) != 0 || !slice_equal(a.raw, b.raw)) {
        print(name, now);
        fail_msg("%s: readers of today do not know this frame", name);
    }
}

static void test_todays_frames_are_read_and_written(void **state)
{
    (void)state;
    for (size_t i = 0; i < MESSAGE_CASES; i++) {
        const struct message_case *c = &message_cases[i];
        const char *hex = frame_of(c->name);
        struct arena arena;
        struct buf now;
        struct buf again;
        struct errbuf why = { 0 };
        buf_init(&now, WIRE_MESSAGE_MAX);
        buf_init(&again, WIRE_MESSAGE_MAX);
        arena_init(&arena, ARENA_MAX);
        assert_int_equal(c->sample(&now), SHOAL_OK);
        if (hex == NULL) {
            print(c->name, buf_slice(&now));
            fail_msg("%s: put the line above into frames.h", c->name);
        }
        struct buf then = bytes_of(hex);
        assert_readable(c->name, buf_slice(&now), buf_slice(&then));
        if (c->again(buf_slice(&then), &arena, &again, &why) != SHOAL_OK) {
            fail_msg("%s: %s", c->name, why.text);
        }
        assert_true(slice_equal(buf_slice(&again), buf_slice(&now)));
        buf_release(&then);
        buf_release(&again);
        buf_release(&now);
        arena_release(&arena);
    }
}

/* The same frame without the fields from the given one on. */
static struct buf cut(struct slice message, uint32_t fields)
{
    struct frame f;
    struct mp_reader r;
    struct mp_writer w;
    struct buf head;
    struct buf out;
    uint32_t len;
    assert_int_equal(frame_decode(message, &f, NULL), SHOAL_OK);
    const struct slice all = fields_of(&f, &len);
    assert_true(fields < len);
    mp_reader_init(&r, all);
    for (uint32_t i = 0; i < fields; i++) {
        mp_skip(&r);
    }
    buf_init(&head, WIRE_MESSAGE_MAX);
    buf_init(&out, WIRE_MESSAGE_MAX);
    mp_writer_init(&w, &head);
    mp_put_array(&w, fields);
    assert_int_equal(buf_append(&head, all.data, (size_t)((const char *)r.at - all.data)),
                     SHOAL_OK);
    f.head = buf_slice(&head);
    assert_int_equal(frame_encode(&out, &f), SHOAL_OK);
    buf_release(&head);
    return out;
}

static enum shoal_err plain_search(struct buf *out)
{
    static const struct shard_request q = {
        .kind = SHARD_SEARCH,
        .search = { .dim = 3,
                    .vector = floats_sample,
                    .scorer.examples_len = 1,
                    .ids = ids_sample,
                    .ids_len = 2,
                    .k = 10,
                    .params.min_recall = 0.5f },
    };
    return wire_encode_shard(out, &meta_sample, &q);
}

static enum shoal_err plain_fetch(struct buf *out)
{
    static const struct shard_request q = { .kind = SHARD_FETCH,
                                            .shard = 16,
                                            .fetch = { .ids = ids_sample, .len = 2 } };
    return wire_encode_shard(out, &meta_sample, &q);
}

static enum shoal_err plain_terms(struct buf *out)
{
    static const struct shard_request q = { .kind = SHARD_TERMS,
                                            .shard = 3,
                                            .terms = { .terms = terms_list_sample, .len = 3 } };
    return wire_encode_shard(out, &meta_sample, &q);
}

/* What the first version of a message did not say yet reads as zero; what it said is needed. */
static void test_first_versions_are_read(void **state)
{
    static const struct {
        const char *name;
        enum shoal_err (*make)(struct buf *out);
        uint32_t fields;
    } first[] = { { "search", plain_search, 29 },
                  { "fetch", plain_fetch, 4 },
                  { "terms", plain_terms, 3 } };
    (void)state;
    for (size_t i = 0; i < sizeof(first) / sizeof(first[0]); i++) {
        const struct message_case *c = message_cases;
        struct buf now;
        struct buf again;
        struct arena arena;
        buf_init(&now, WIRE_MESSAGE_MAX);
        buf_init(&again, WIRE_MESSAGE_MAX);
        arena_init(&arena, ARENA_MAX);
        while (strcmp(c->name, first[i].name) != 0) {
            c++;
        }
        assert_int_equal(first[i].make(&now), SHOAL_OK);
        struct buf then = cut(buf_slice(&now), first[i].fields);
        struct buf less = cut(buf_slice(&now), first[i].fields - 1);
        assert_int_equal(c->again(buf_slice(&then), &arena, &again, NULL), SHOAL_OK);
        assert_true(slice_equal(buf_slice(&again), buf_slice(&now)));
        assert_int_equal(c->again(buf_slice(&less), &arena, &again, NULL), SHOAL_EPROTO);
        buf_release(&less);
        buf_release(&then);
        buf_release(&again);
        buf_release(&now);
        arena_release(&arena);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_todays_frames_are_read_and_written, teardown),
        cmocka_unit_test_teardown(test_first_versions_are_read, teardown),
    };
    return cmocka_run_group_tests_name("wire/frames", tests, NULL, NULL);
}
