#include "client/cli/folders/folder_size.h"

#include "base/rand.h"
#include "base/scope.h"
#include "extract/extract.h"
#include "extract/parser/pool.h"
#include "sync/estimate.h"
#include "sync/ingest.h"
#include "text/chunk/condense.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

/* One file of each ending is always read. Further ones are read only within this time. */
#define SAMPLING_NS NS_PER_S
#define SAMPLES_PER_ENDING 16
/* The last of so many parts stands for the rest of its file. */
#define PARTS_MAX 4
#define FILE_NS (20 * NS_PER_S)

SCOPE_VALUE(struct ingest, ingest_release);

struct size_sampling {
    const struct clock *clock;
    struct parser_pool parsers;
    struct estimate estimate;
    /* of the file that is being read */
    uint64_t unread_bytes;
    uint64_t text_bytes;
};

static uint64_t size_of(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 ? (uint64_t)st.st_size : 0;
}

/* The tail of a large table is hardly embedded. */
static enum shoal_err measure_part(struct size_sampling *s, const struct extract_part *part,
                                   uint64_t *out, struct errbuf *why)
{
    SCOPED(arena_release) struct arena arena = arena_make(FOLDER_ARENA_MAX);
    struct parser_job job = { .source = part->text };
    const struct parser_request request = { "", s->clock, clock_mono_ns(s->clock) + FILE_NS,
                                            &arena };
    uint64_t rows = 0;
    TRY(document_format_parse(slice_from_str(part->type), &job.format, why));
    TRY(parser_pool_parse(&s->parsers, &request, &job, 1, why));
    const size_t len = job.chunks != NULL ? job.chunks_len : 0;
    TRY(chunk_mark_tails(job.chunks, len, part->number > 0, &rows));
    for (size_t i = 0; i < len; i++) {
        const struct text_chunk *c = &job.chunks[i];
        *out += c->is_tail ? 0 : c->heading.len + c->text.len;
    }
    return SHOAL_OK;
}

static enum shoal_err take_part(void *arg, const struct extract_part *part, struct errbuf *why)
{
    struct size_sampling *s = arg;
    uint64_t bytes = 0;
    TRY(measure_part(s, part, &bytes, why));
    s->text_bytes += bytes;
    s->unread_bytes -= part->text.len < s->unread_bytes ? part->text.len : s->unread_bytes;
    if (part->is_last || part->number + 1 < PARTS_MAX) {
        return SHOAL_OK;
    }
    s->text_bytes += s->unread_bytes / (part->text.len + 1) * bytes;
    return SHOAL_ECANCELED;
}

static void sample(struct size_sampling *s, const char *path)
{
    const uint64_t bytes = size_of(path);
    const struct extract_source source = { .fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK),
                                           .name = path,
                                           .ocr = EXTRACT_OCR_OFF };
    struct errbuf why = { 0 }; /* The server tells what is wrong with a file. */
    s->unread_bytes = bytes;
    s->text_bytes = 0;
    if (source.fd >= 0) {
        (void)!extract_file(&source, s->clock, clock_mono_ns(s->clock) + FILE_NS, take_part, s,
                            &why);
        (void)close(source.fd);
    }
    estimate_take(&s->estimate, path, bytes, s->text_bytes);
}

/* Each round reads one more file of each ending. A file that has been read loses its path. */
static void sample_in_rounds(struct size_sampling *s, struct ingest_found *files, size_t len)
{
    const uint64_t until_ns = clock_mono_ns(s->clock) + SAMPLING_NS;
    for (uint64_t round = 0; round < SAMPLES_PER_ENDING; round++) {
        for (struct ingest_found *f = files; f < files + len; f++) {
            if (f->path == NULL || estimate_takes(&s->estimate, f->path) > round) {
                continue;
            }
            if (round > 0 && clock_mono_ns(s->clock) >= until_ns) {
                return;
            }
            sample(s, f->path);
            f->path = NULL;
        }
    }
}

static void shuffle(struct ingest_found *files, size_t len)
{
    struct rand_seeded random;
    rand_seeded_init(&random, 1);
    for (size_t i = 0; i < len; i++) {
        struct ingest_found *other = &files[i + rand_below(&random.source, len - i)];
        const struct ingest_found file = *other;
        *other = files[i];
        files[i] = file;
    }
}

static uint64_t estimate_text(struct ingest_found *files, size_t len, uint64_t enough_bytes,
                              const struct clock *clock)
{
    struct size_sampling s = { .clock = clock };
    for (size_t i = 0; i < len; i++) {
        estimate_add(&s.estimate, files[i].path, size_of(files[i].path));
    }
    if (estimate_left(&s.estimate) > enough_bytes) {
        shuffle(files, len);
        parser_pool_init(&s.parsers);
        sample_in_rounds(&s, files, len);
        parser_pool_release(&s.parsers);
    }
    return s.estimate.text + estimate_left(&s.estimate);
}

enum shoal_err folder_size_estimate(const struct folder_files *files, uint64_t enough_bytes,
                                    const struct clock *clock, uint64_t *out, struct errbuf *why)
{
    SCOPED(buf_release) struct buf found = buf_make(FOLDER_ARENA_MAX);
    SCOPED(ingest_release)
    struct ingest in = { .config = { .paths = files->paths,
                                     .paths_len = files->len,
                                     .include = files->include,
                                     .exclude = files->exclude,
                                     .ocr = EXTRACT_OCR_OFF,
                                     .lists_names = true } };
    TRY(ingest_pass(&in, why));
    TRY(ingest_list(&in, &found));
    *out = estimate_text((void *)found.data, found.len / sizeof(struct ingest_found), enough_bytes,
                         clock);
    return SHOAL_OK;
}
