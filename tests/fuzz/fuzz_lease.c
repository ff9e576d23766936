/* What another process says about leases: read it, print it, read that, and answer it as an owner.
 */
#include "base/mem.h"
#include "base/rand.h"
#include "limit/algorithm.h"
#include "server/limits/lease_text.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#define NOW_NS UINT64_C(100000000000)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static void require(bool good)
{
    if (!good) {
        abort();
    }
}

static void print(const struct lease_ask *ask, struct buf *out)
{
    struct json_writer w;
    json_writer_init(&w, out);
    lease_text_put_ask(&w, ask);
    require(out->failed == SHOAL_OK);
}

/* What is printed is read as the same. */
static void check_text(const struct lease_ask *ask)
{
    struct buf text;
    struct buf again;
    struct json_doc *doc = NULL;
    struct lease_ask read;
    buf_init(&text, 1u << 16);
    buf_init(&again, 1u << 16);
    print(ask, &text);
    require(json_parse(buf_slice(&text), &doc, NULL) == SHOAL_OK);
    require(lease_text_read_ask(json_root(doc), &read, NULL) == SHOAL_OK);
    print(&read, &again);
    require(slice_equal(buf_slice(&text), buf_slice(&again)));
    json_free(doc);
    buf_release(&again);
    buf_release(&text);
}

static void check_answers(const struct lease_ask *ask)
{
    struct lease_owner *owner = NULL;
    struct lease_ask more = *ask;
    uint64_t lent = 0;
    /* A lease of what is held also covers what the asker has already, which is not granted anew. */
    const bool holds = ask->rule.algorithm->is_held && ask->returns_len > 0;
    const uint64_t held = holds ? ask->returns[0].used : 0;
    require(lease_owner_new(10, rand_system(), &owner) == SHOAL_OK);
    for (uint64_t i = 0; i < 4; i++) {
        struct lease_reply reply;
        if (lease_owner_answer(owner, &more, 1, NOW_NS, &reply) != SHOAL_OK) {
            break;
        }
        lent += reply.amount > held ? reply.amount - held : 0;
        more.back = 0; /* what it says of others' use is its own affair */
        require(i == 0 || ask->back > 0 || lent <= ask->rule.burst);
    }
    lease_owner_free(owner);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct json_doc *doc = NULL;
    struct lease_ask ask;
    if (json_parse(slice_make((const char *)data, len), &doc, NULL) == SHOAL_OK &&
        lease_text_read_ask(json_root(doc), &ask, NULL) == SHOAL_OK) {
        check_text(&ask);
        check_answers(&ask);
    }
    json_free(doc);
    return 0;
}
