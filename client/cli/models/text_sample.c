#include "client/cli/models/text_sample.h"

#include "base/hash.h"
#include "base/rand.h"
#include "client/cli/core/progress.h"
#include "extract/extract.h"
#include "extract/parser/pool.h"
#include "sync/ingest.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#define ARENA_BYTES_MAX ((size_t)4 << 30)
#define PASSAGE_BYTES_MIN 80
/* Reading ends at so many times the passages that are wanted. */
#define OVERSAMPLING 8

struct drawn_passage {
    uint64_t hash;
    struct slice text;
};

struct sampling {
    const struct cli *cli;
    struct text_sample *out;
    struct parser_pool parsers;
    struct buf drawn; /* of struct drawn_passage; it is full when enough are read */
};

static bool on_event(void *arg, const struct ingest_event *event)
{
    (void)arg;
    cli_notef("%s%s%s", event->path == NULL ? "" : event->path, event->path == NULL ? "" : ": ",
              event->text == NULL ? "" : event->text);
    return true;
}

static uint64_t deadline_of(const struct cli *cli)
{
    return clock_mono_ns(cli->clock) + (uint64_t)cli->timeout_ms * 1000000;
}

static enum shoal_err take_chunks(struct sampling *s, const struct parser_job *job)
{
    size_t end = 0; /* in the document, of what has been taken */
    for (size_t i = 0; job->chunks != NULL && i < job->chunks_len; i++) {
        const struct text_chunk *c = &job->chunks[i];
        const size_t begin = c->begin > end ? c->begin : end;
        const size_t len = c->end > begin ? c->end - begin : 0;
        end = c->end;
        if (len < PASSAGE_BYTES_MIN || len > c->text.len) {
            continue;
        }
        const char *text = c->text.data + c->text.len - len;
        const struct drawn_passage p = { hash64(text, len),
                                         { arena_strndup(&s->out->arena, text, len), len } };
        if (p.text.data == NULL || buf_append(&s->drawn, &p, sizeof(p)) != SHOAL_OK) {
            return s->drawn.failed == SHOAL_ETOOBIG ? SHOAL_ECANCELED : SHOAL_ENOMEM;
        }
    }
    return SHOAL_OK;
}

static enum shoal_err take_part(void *arg, const struct extract_part *part, struct errbuf *why)
{
    struct sampling *s = arg;
    SCOPED(arena_release) struct arena arena = arena_make(ARENA_BYTES_MAX);
    struct parser_job job = { .source = part->text };
    const struct parser_request request = { "", s->cli->clock, deadline_of(s->cli), &arena };
    TRY(document_format_parse(slice_from_str(part->type), &job.format, why));
    TRY(parser_pool_parse(&s->parsers, &request, &job, 1, why));
    if (job.rc != SHOAL_OK) {
        return err_set(why, job.rc, "%.*s", (int)job.why.len, job.why.len > 0 ? job.why.data : "");
    }
    return take_chunks(s, &job);
}

static enum shoal_err read_file(struct sampling *s, const struct ingest_found *file,
                                struct errbuf *why)
{
    const char *ocr = config_string(s->cli->options, "ocr");
    const struct extract_source source = {
        .fd = file->copy != NULL ? fileno(file->copy) : open(file->path, O_RDONLY | O_CLOEXEC),
        .name = file->path,
        .ocr = ocr != NULL ? ocr : EXTRACT_OCR_OFF,
        .encoding = config_string(s->cli->options, "encoding"),
    };
    if (source.fd < 0) {
        return err_errno(why, errno, "opening it");
    }
    const size_t before = s->drawn.len;
    const enum shoal_err rc = extract_file(&source, s->cli->clock, deadline_of(s->cli), take_part,
                                           s, why);
    s->out->files_read += s->drawn.len > before;
    if (file->copy == NULL) {
        close(source.fd);
    }
    return rc == SHOAL_ECANCELED ? SHOAL_OK : rc;
}

static enum shoal_err read_files(struct sampling *s, const struct buf *found, struct errbuf *why)
{
    struct ingest_found *files = (void *)found->data;
    const size_t len = found->len / sizeof(*files);
    struct rand_seeded random;
    struct progress progress;
    rand_seeded_init(&random, 1);
    progress_begin(&progress, s->cli->clock);
    s->out->files_len = len;
    for (size_t i = 0; i < len && s->drawn.failed == SHOAL_OK; i++) {
        struct ingest_found *other = &files[i + rand_below(&random.source, len - i)];
        const struct ingest_found file = *other;
        *other = files[i];
        files[i] = file;
        progress_show(&progress, i, len, false, "%s", "reading the files");
        const enum shoal_err rc = read_file(s, &file, why);
        if (rc != SHOAL_OK && (file.is_named || rc == SHOAL_ENOMEM || rc == SHOAL_EUNAVAILABLE)) {
            return err_prefix(why, rc, "%s", file.path);
        }
        if (rc != SHOAL_OK) {
            (void)on_event(NULL,
                           &(struct ingest_event){ .path = file.path, .text = err_why(why, rc) });
        }
        err_clear(why);
    }
    return SHOAL_OK;
}

static int compare_hashes(const void *a, const void *b)
{
    const uint64_t x = ((const struct drawn_passage *)a)->hash;
    const uint64_t y = ((const struct drawn_passage *)b)->hash;
    return (x > y) - (x < y);
}

static enum shoal_err choose(struct sampling *s, size_t len_max)
{
    struct text_sample *out = s->out;
    struct drawn_passage *list = (void *)s->drawn.data;
    const size_t len = s->drawn.len / sizeof(*list);
    out->texts = arena_array(&out->arena, len_max, sizeof(*out->texts));
    if (out->texts == NULL) {
        return SHOAL_ENOMEM;
    }
    if (len > 0) {
        qsort(list, len, sizeof(*list), compare_hashes);
    }
    for (size_t i = 0; i < len && out->len < len_max; i++) {
        if (i == 0 || list[i].hash != list[i - 1].hash) {
            out->texts[out->len++] = list[i].text;
        }
    }
    return SHOAL_OK;
}

int text_sample_draw(const struct cli *cli, const char *const *paths, size_t paths_len,
                     size_t len_max, struct text_sample *out)
{
    struct errbuf why = { 0 };
    struct buf found;
    struct ingest in = { .config = { .paths = paths,
                                     .paths_len = paths_len,
                                     .include = config_string(cli->options, "include"),
                                     .exclude = config_string(cli->options, "exclude"),
                                     .ocr = EXTRACT_OCR_OFF,
                                     .event = on_event } };
    struct sampling s = { .cli = cli, .out = out };
    *out = (struct text_sample){ .len = 0 };
    arena_init(&out->arena, ARENA_BYTES_MAX);
    buf_init(&s.drawn, OVERSAMPLING * len_max * sizeof(struct drawn_passage));
    parser_pool_init(&s.parsers);
    buf_init(&found, ARENA_BYTES_MAX);
    enum shoal_err rc = ingest_pass(&in, &why);
    if (rc == SHOAL_OK && in.sums.failed > 0) {
        rc = err_set(&why, SHOAL_EINVAL, "not all of the texts can be read");
    }
    rc = rc == SHOAL_OK ? ingest_list(&in, &found) : rc;
    rc = rc == SHOAL_OK ? read_files(&s, &found, &why) : rc;
    rc = rc == SHOAL_OK ? choose(&s, len_max) : rc;
    buf_release(&found);
    ingest_release(&in);
    parser_pool_release(&s.parsers);
    buf_release(&s.drawn);
    return cli_report(rc, &why);
}
