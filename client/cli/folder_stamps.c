/* The head is followed by a line with compared_ns. Each further line has a file's time, its size,
 * its flags, its hash and its address, in the order of the addresses. An address has no blanks. */
#include "client/cli/folder_stamps.h"

#include "base/mem.h"
#include "extract/extract.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define STAMPS_BYTES_MAX (1U << 30)
#define NS_PER_DAY (UINT64_C(86400) * 1000000000)

enum { HAS_DOCUMENT = 1, IS_SETTLED = 2, NEEDS_OCR = 4, NEEDS_ORIGINAL = 8 };

enum shoal_err folder_stamps_init(struct folder_stamps *s, const char *dir, const char *ocr,
                                  const struct clock *clock)
{
    struct stat program;
    const int64_t built_ns = stat("/proc/self/exe", &program) == 0 ? files_changed_ns(&program) : 0;
    (void)snprintf(s->head, sizeof(s->head), "program %" PRId64 ", OCR %.200s\n", built_ns,
                   extract_ocr(ocr));
    s->now_ns = clock_wall_ns(clock);
    s->compared_ns = s->now_ns;
    return disk_join(s->path, sizeof(s->path), dir, "stamps");
}

static void read_lines(const char *text, struct ingest_files *before)
{
    size_t lines = 0;
    for (const char *at = text; *at != '\0'; at++) {
        lines += *at == '\n';
    }
    before->list = mem_calloc(lines + 1, sizeof(*before->list));
    before->cap = before->list == NULL ? 0 : lines;
    while (before->len < before->cap) {
        struct ingest_file *file = &before->list[before->len];
        char *at = NULL;
        file->changed_ns = strtoll(text, &at, 10);
        file->bytes = strtoull(at, &at, 10);
        const uint64_t flags = strtoull(at, &at, 10);
        const char *end = strchr(at, '\n');
        const size_t hash_len = *at == ' ' ? strcspn(at + 1, " \n") : sizeof(file->hash);
        if (end == NULL || hash_len >= sizeof(file->hash) || at[1 + hash_len] != ' ') {
            return;
        }
        memcpy(file->hash, at + 1, hash_len);
        at += 1 + hash_len;
        file->address = mem_strndup(at + 1, (size_t)(end - at - 1));
        if (file->address == NULL) {
            return;
        }
        file->was_stored = (flags & HAS_DOCUMENT) != 0;
        file->is_settled = (flags & IS_SETTLED) != 0;
        file->needs_ocr = (flags & NEEDS_OCR) != 0;
        file->needs_original = (flags & NEEDS_ORIGINAL) != 0;
        before->len++;
        text = end + 1;
    }
}

void folder_stamps_load(struct folder_stamps *s, struct ingest_files *before)
{
    const struct disk *disk = disk_real();
    struct buf file;
    buf_init(&file, STAMPS_BYTES_MAX);
    const char *text = disk->read_whole(disk->arg, s->path, &file, NULL) == SHOAL_OK
                           ? buf_cstr(&file)
                           : NULL;
    if (text != NULL && strncmp(text, s->head, strlen(s->head)) == 0) {
        char *end = NULL;
        const uint64_t compared_ns = strtoull(text + strlen(s->head), &end, 10);
        if (*end == '\n' && s->now_ns - compared_ns < NS_PER_DAY) {
            s->compared_ns = compared_ns;
            read_lines(end + 1, before);
        }
    }
    buf_release(&file);
}

void folder_stamps_peek(const char *dir, struct ingest_files *out)
{
    const struct disk *disk = disk_real();
    char path[DISK_PATH_MAX];
    struct buf file;
    buf_init(&file, STAMPS_BYTES_MAX);
    const bool is_read = disk_join(path, sizeof(path), dir, "stamps") == SHOAL_OK &&
                         disk->read_whole(disk->arg, path, &file, NULL) == SHOAL_OK;
    const char *at = is_read && buf_cstr(&file) != NULL ? strchr(file.data, '\n') : NULL;
    at = at == NULL ? NULL : strchr(at + 1, '\n');
    if (at != NULL) {
        read_lines(at + 1, out);
    }
    buf_release(&file);
}

enum shoal_err folder_stamps_save(const struct folder_stamps *s, const struct ingest_files *files,
                                  struct errbuf *why)
{
    const struct disk *disk = disk_real();
    struct buf text;
    buf_init(&text, STAMPS_BYTES_MAX);
    (void)buf_printf(&text, "%s%" PRIu64 "\n", s->head, s->compared_ns);
    for (size_t i = 0; i < files->len; i++) {
        const struct ingest_file *f = &files->list[i];
        const bool has_document = f->was_stored || (f->chunks > 0 && !f->is_refused);
        const int flags = (has_document ? HAS_DOCUMENT : 0) | (f->is_settled ? IS_SETTLED : 0) |
                          (files_awaits_ocr(f) ? NEEDS_OCR : 0) |
                          (f->needs_original ? NEEDS_ORIGINAL : 0);
        (void)buf_printf(&text, "%" PRId64 " %" PRIu64 " %d %s %s\n", f->changed_ns, f->bytes,
                         flags, f->hash, f->address);
    }
    const enum shoal_err rc = text.failed != SHOAL_OK
                                  ? text.failed
                                  : disk->write_whole(disk->arg, s->path, text.data, text.len, why);
    buf_release(&text);
    return rc;
}
