#include "slm/hub/tokenizer_files.h"

#include "base/disk.h"
#include "base/scan.h"
#include "slm/hub/given.h"

#define FILE_BYTES_MAX (64u << 20)

/* One pair a line. The first line may name the format's version. */
static void put_merges(struct json_writer *w, struct slice text)
{
    static const char version[] = "#version";
    json_begin_array(w);
    for (struct text_lines l = lines_of(text); lines_next(&l);) {
        if (l.line.len > 0 && !slice_begins(l.line, version)) {
            json_put_string(w, l.line);
        }
    }
    json_end_array(w);
}

static void put_all(struct json_writer *w, struct json_value vocabulary, struct slice merges)
{
    json_begin_object(w);
    json_key(w, "pre_tokenizer");
    json_begin_object(w);
    json_member_str(w, "type", "ByteLevel");
    json_end_object(w);
    json_key(w, "model");
    json_begin_object(w);
    json_member_value(w, "vocab", vocabulary);
    json_key(w, "merges");
    put_merges(w, merges);
    json_end_object(w);
    json_end_object(w);
}

static enum shoal_err join(const char *dir, struct json_value vocabulary, struct json_doc **out,
                           struct errbuf *why)
{
    char path[DISK_PATH_MAX];
    struct buf merges;
    struct buf whole;
    struct json_writer w;
    buf_init(&merges, FILE_BYTES_MAX);
    buf_init(&whole, 2 * FILE_BYTES_MAX);
    enum shoal_err rc = disk_join(path, sizeof(path), dir, "merges.txt");
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = disk_real()->read_whole(NULL, path, &merges, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    json_writer_init(&w, &whole);
    put_all(&w, vocabulary, buf_slice(&merges));
    rc = whole.failed;
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = json_parse(buf_slice(&whole), out, why);
done:
    buf_release(&merges);
    buf_release(&whole);
    return rc;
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
