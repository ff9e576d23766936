/* The objects of a foreign publication. The first byte says what the rest is: a head as it is
 * stored, the plain bytes of one, which get valid checksums here, or a ledger. */
#include "server/publication/publication.h"
#include "server/publication/publication_ledger.h"

#include <stdlib.h>

#define KEY "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f"
#define STAMPED "SHOALPB10123456789abcdef"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static void must(bool holds)
{
    if (!holds) {
        abort();
    }
}

/* What is accepted can be published again, encrypted, and is then the same. */
static void read_head(struct slice object)
{
    SCOPED(publication_unref) struct publication *p = NULL;
    SCOPED(publication_unref) struct publication *again = NULL;
    SCOPED(buf_release) struct buf written = buf_make(PUBLICATION_HEAD_BYTES_MAX);
    struct errbuf why = { 0 };
    const struct publication_reading reading = { .name = SLICE_LIT("c"),
                                                 .rand = rand_system(),
                                                 .keys.text = KEY };
    const enum shoal_err rc = publication_decode(object, &reading, &p, &why);
    if (rc != SHOAL_OK) {
        must(rc == SHOAL_ENOTFOUND || rc == SHOAL_ECORRUPT || rc == SHOAL_EUNSUPPORTED ||
             rc == SHOAL_ENOMEM || rc == SHOAL_EDENIED);
        return;
    }
    must(!p->as.zones.is_limited && p->packs_len > 0);
    struct publication_cipher cipher;
    must(publication_cipher_find(object, &reading.keys, &cipher, NULL) == SHOAL_OK);
    must(publication_encode(buf_slice(&p->head), &cipher, rand_system(), &written, NULL) ==
         SHOAL_OK);
    must(publication_decode(buf_slice(&written), &reading, &again, NULL) == SHOAL_OK);
    must(strcmp(p->as.settings, again->as.settings) == 0 && p->points == again->points);
}

/* Whatever it lists will be removed, so no name may lead elsewhere. */
static void read_ledger(struct slice bytes)
{
    SCOPED(publication_ledger_release) struct publication_ledger l = { .len = 0 };
    if (publication_ledger_decode(&l, bytes) != SHOAL_OK) {
        return;
    }
    for (size_t i = 0; i < l.len; i++) {
        must(strspn(l.objects[i].name, "0123456789abcdefABCDEF") == BLOCK_NAME_HEX_LEN);
        must(publication_ledger_find(&l, l.objects[i].name) == &l.objects[i]);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    SCOPED(buf_release) struct buf object = buf_make(PUBLICATION_HEAD_BYTES_MAX);
    if (len == 0) {
        return 0;
    }
    const struct slice rest = slice_make(data + 1, len - 1);
    if (data[0] % 3 == 0) {
        read_head(rest);
    } else if (data[0] % 3 == 1) {
        must(buf_append_str(&object, STAMPED) == SHOAL_OK &&
             block_head_encode(NULL, rest, &object, NULL) == SHOAL_OK);
        read_head(buf_slice(&object));
    } else {
        read_ledger(rest);
    }
    return 0;
}
