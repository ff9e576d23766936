/* A snapshot's file from anywhere: open it, read all that it lists, and verify.
 *
 * An even first byte: the rest is the file. An odd one: the rest is patches of a good file; the
 * sums of tar headers are then made to fit. */
#include "base/tar.h"
#include "server/snapshot/archive.h"
#include "tests/fuzz/patch.h"

#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define FILE_MAX (64u << 10)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static char dir[64];

static void require(bool good)
{
    if (!good) {
        abort();
    }
}

static const char *path_of(const char *name)
{
    static char path[96];
    (void)snprintf(path, sizeof(path), "%s/%s", dir, name);
    return path;
}

static void clean(void)
{
    (void)unlink(path_of("good"));
    (void)unlink(path_of("forged"));
    (void)rmdir(dir);
}

static size_t read_file(const char *path, uint8_t *out)
{
    FILE *f = fopen(path, "rb");
    require(f != NULL);
    const size_t len = fread(out, 1, FILE_MAX, f);
    require(feof(f) != 0);
    (void)fclose(f);
    return len;
}

static void put_shard(struct archive_writer *w, uint64_t segments)
{
    static const char bytes[700] = "any bytes";
    require(archive_put_shard(w, &(struct archive_shard){ .applied = 7, .points = 3 }, NULL) ==
            SHOAL_OK);
    for (uint64_t i = 0; i <= segments; i++) {
        const struct snapshot_member m = { .segment = i, .bytes = sizeof(bytes) - i };
        require(archive_put_member(w, &m, NULL) == SHOAL_OK);
        require(archive_put(w, bytes, sizeof(bytes) - i, NULL) == SHOAL_OK);
    }
}

static size_t good(uint8_t *out)
{
    static uint8_t made[FILE_MAX];
    static size_t len;
    if (len == 0) {
        struct archive_writer *w = NULL;
        char sum[DIGEST_HEX_LEN + 1];
        uint64_t bytes = 0;
        (void)snprintf(dir, sizeof(dir), "%s/fuzz_archive.XXXXXX",
                       access("/dev/shm", W_OK) == 0 ? "/dev/shm" : "/tmp");
        require(mkdtemp(dir) != NULL && atexit(clean) == 0);
        require(archive_writer_new(path_of("good"), 0, &w, NULL) == SHOAL_OK);
        for (int i = 0; i < 2; i++) {
            const struct schema schema = schema_single(2, DISTANCE_DOT);
            require(archive_put_collection(w, slice_from_str(i == 0 ? "a" : "b"),
                                           SLICE_LIT("{\"version\":1}"), &schema,
                                           NULL) == SHOAL_OK);
            put_shard(w, (uint64_t)i * 2);
        }
        require(archive_finish(w, &bytes, sum, NULL) == SHOAL_OK);
        archive_writer_free(w);
        len = read_file(path_of("good"), made);
    }
    memcpy(out, made, len);
    return len;
}

/* The sum of a tar header, over itself with blanks in the sum's place. */
static void seal_header(uint8_t *block)
{
    unsigned sum = 0;
    memset(block + 148, ' ', 8);
    for (size_t i = 0; i < TAR_BLOCK; i++) {
        sum += block[i];
    }
    (void)snprintf((char *)block + 148, 8, "%06o", sum & 0777777u);
}

static void patch(uint8_t *file, size_t file_len, const uint8_t *data, size_t len)
{
    patch_all(file, file_len, data, len);
    for (size_t at = 0; at + TAR_BLOCK <= file_len; at += TAR_BLOCK) {
        if (memcmp(file + at + 257, "ustar", 5) == 0) {
            seal_header(file + at);
        }
    }
}

static void read_all(const struct archive *a, const struct archive_shard *s)
{
    for (size_t i = 0; i < s->members_len; i++) {
        static char bytes[FILE_MAX];
        require(s->members[i].bytes <= sizeof(bytes));
        require(archive_read(a, s->offsets[i], bytes, (size_t)s->members[i].bytes, NULL) ==
                SHOAL_OK);
    }
}

static void use(const char *path)
{
    struct archive *a = NULL;
    char sum[DIGEST_HEX_LEN + 1];
    size_t len = 0;
    if (archive_open(path, &a, NULL) != SHOAL_OK) {
        require(a == NULL);
        return;
    }
    const struct archive_collection *c = archive_collections(a, &len);
    for (size_t i = 0; i < len; i++) {
        for (size_t j = 0; j < c[i].shards_len; j++) {
            read_all(a, &c[i].shards[j]);
        }
    }
    const enum shoal_err rc = archive_verify(a, NULL, sum, NULL);
    require(rc == SHOAL_OK || rc == SHOAL_ECORRUPT);
    archive_close(a);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static uint8_t file[FILE_MAX];
    size_t file_len = good(file);
    if (len == 0 || len > FILE_MAX) {
        return 0;
    }
    if (data[0] % 2 == 0) {
        file_len = len - 1;
        memcpy(file, data + 1, file_len);
    } else {
        patch(file, file_len, data + 1, len - 1);
    }
    const int fd = open(path_of("forged"), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    require(fd >= 0 && write(fd, file, file_len) == (ssize_t)file_len && close(fd) == 0);
    use(path_of("forged"));
    return 0;
}
