/* The text of a digest has its numbers in hexadecimal, joined by dashes and without the zeros at
 * the end. */
#include "rag/retrieve/passage_digest.h"

#include "rag/document_keys.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define NUMBERS_LEN 8
#define TEXT_MAX (NUMBERS_LEN * sizeof("0123456789abcdef"))
#define NUMBERS_OF(d)                                                              \
    {                                                                              \
        &(d)->text, &(d)->before, &(d)->after, &(d)->metadata, &(d)->tables.reach, \
            &(d)->tables.content, &(d)->tables.columns, &(d)->tables.family        \
    }

uint64_t passage_digest_of_chunk(const struct passage_payload *p)
{
    const uint64_t seed = documents_mix(documents_mix(0, p->document), p->title);
    return documents_chunk_digest(seed, p->section, p->text) | 1;
}

uint64_t passage_digest_of_metadata(struct slice metadata)
{
    return documents_mix(0, metadata) | 1;
}

static void write_digest(struct json_writer *w, const void *value)
{
    const struct passage_digest *d = value;
    const uint64_t *const numbers[NUMBERS_LEN] = NUMBERS_OF(d);
    char text[TEXT_MAX];
    size_t count = NUMBERS_LEN;
    size_t len = 0;
    while (count > 1 && *numbers[count - 1] == 0) {
        count--;
    }
    for (size_t i = 0; i < count; i++) {
        len += (size_t)snprintf(text + len, sizeof(text) - len, "%s%" PRIx64, i > 0 ? "-" : "",
                                *numbers[i]);
    }
    json_put_string(w, slice_make(text, len));
}

static bool parse(struct slice given, struct passage_digest *d)
{
    uint64_t *const numbers[NUMBERS_LEN] = NUMBERS_OF(d);
    char text[TEXT_MAX] = {};
    if (given.len >= sizeof(text)) {
        return false;
    }
    char *at = memcpy(text, given.data, given.len);
    for (size_t i = 0; i < NUMBERS_LEN && isxdigit((unsigned char)*at); i++) {
        *numbers[i] = strtoull(at, &at, 16);
        at += *at == '-';
    }
    return at == text + given.len && d->tables.reach <= REACH_LOST && d->before <= UINT32_MAX &&
           d->after <= UINT32_MAX;
}

static enum shoal_err read_digest(struct json_reader *r, const struct json_key *key,
                                  struct json_value v, void *out)
{
    struct slice text;
    (void)key;
    if (!json_string(v, &text)) {
        return json_wrong(r, v, "a string");
    }
    return parse(text, out) ? SHOAL_OK
                            : err_set(r->why, SHOAL_EINVAL, "must be the digest of a citation");
}

const struct json_type passage_digest_type = { .size = sizeof(struct passage_digest),
                                               .schema = "{" JSON_IS("string") "}",
                                               .write = write_digest,
                                               .read = read_digest };
