#include "slm/hub/tokenizer_files.h"

#include "base/json/json_literal.h"
#include "base/scan.h"
#include "slm/hub/given.h"

#define FILE_BYTES_MAX (64u << 20)

/* One pair a line. The first line may name the format's version. */
static void put_merges(struct json_writer *w, const void *text)
{
    static const char version[] = "#version";
    json_begin_array(w);
    for (struct text_lines l = lines_of(buf_slice(text)); lines_next(&l);) {
        if (l.line.len > 0 && !slice_begins(l.line, version)) {
            json_put_string(w, l.line);
        }
    }
    json_end_array(w);
}

static enum shoal_err join(const char *dir, struct json_value vocabulary, struct json_doc **out,
                           struct errbuf *why)
{
    SCOPED(buf_release) struct buf merges = buf_make(FILE_BYTES_MAX);
    SCOPED(buf_release) struct buf whole = buf_make(2 * FILE_BYTES_MAX);
    TRY(given_read(dir, "merges.txt", &merges, why));
    TRY(JSON_BUILD(
        &whole, KV_OBJECT("pre_tokenizer", KV("type", "ByteLevel")),
        KV_OBJECT("model", KV("vocab", vocabulary), KV_BY("merges", put_merges, &merges))));
    return json_parse(buf_slice(&whole), out, why);
}

enum shoal_err tokenizer_files_load(const char *dir, struct json_doc **out, struct errbuf *why)
{
    struct json_doc *old = NULL;
    struct json_doc *joined = NULL;
    struct json_value any;
    enum shoal_err rc = given_load(dir, "tokenizer.json", out, why);
    if (rc != SHOAL_OK || json_given(json_root(*out), "model", &any)) {
        return rc;
    }
    rc = given_load(dir, "vocab.json", &old, why);
    if (rc != SHOAL_OK || json_len(json_root(old)) == 0) {
        goto done;
    }
    rc = join(dir, json_root(old), &joined, why);
    rc = rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
done:
    json_free(old);
    if (joined != NULL) {
        json_free(*out);
        *out = joined;
    }
    return rc;
}
