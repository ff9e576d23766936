/* The first byte picks format and budget, the rest is the document: what is accepted is UTF-8 in
 * sections that do not overlap, and its chunks keep their budget and lie within it. What a parser
 * worker answers for it passes the validation. */
#include "base/utf8.h"
#include "extract/parser/worker.h"
#include "text/chunk/chunk.h"
#include "text/chunk/section.h"
#include "text/parse/parse.h"

#include <stdint.h>
#include <stdlib.h>

#define ARENA_MAX (256u << 20)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static void require(bool holds)
{
    if (!holds) {
        abort();
    }
}

static void check(const struct document *d, uint32_t words_max, struct arena *arena)
{
    const struct chunk_config config = { .words_max = words_max, .key = SLICE_LIT("fuzz") };
    struct text_chunk *chunks = NULL;
    size_t chunks_len = 0;
    size_t end = 0;
    struct section_list all;
    require(section__find_all(d, 0, arena, &all, NULL) == SHOAL_OK);
    require(utf8_valid(d->text) && utf8_valid(d->title));
    for (size_t i = 0; i < all.len; i++) {
        const struct section *s = &all.list[i];
        require(s->begin >= end && s->begin < s->end && s->end <= d->text.len);
        require(s->heading.len <= DOCUMENT_HEADING_BYTES_MAX && utf8_valid(s->heading));
        end = s->end;
    }
    require(chunk_document(d, &config, arena, &chunks, &chunks_len, NULL) == SHOAL_OK);
    require((chunks_len > 0) == (all.len > 0));
    for (size_t i = 0; i < chunks_len; i++) {
        require(chunks[i].begin < chunks[i].end && chunks[i].end <= d->text.len);
        require(chunks[i].words >= 1 && chunks[i].words <= words_max);
        require(utf8_valid(chunks[i].text));
    }
}

static void check_worker(struct parser_job job, struct arena *arena)
{
    struct parser_job taken = job;
    struct buf answer;
    buf_init(&answer, BATCH_MESSAGE_BYTES_MAX);
    parser_worker__answer(job, &answer);
    require(batch__take_results(buf_slice(&answer), arena, &taken, 1) == SHOAL_OK);
    buf_release(&answer);
    /* Now the input is what a worker answers that has been taken over. */
    if (batch__take_results(job.source, arena, &job, 1) == SHOAL_OK && job.chunks != NULL) {
        for (size_t i = 0; i < job.chunks_len; i++) {
            require(utf8_valid(job.chunks[i].text) && job.chunks[i].end <= job.text_len);
        }
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static const enum document_format formats[] = { DOCUMENT_HTML, DOCUMENT_MARKDOWN,
                                                    DOCUMENT_TEXT };
    struct arena arena;
    struct document d;
    if (len == 0) {
        return 0;
    }
    arena_init(&arena, ARENA_MAX);
    uint32_t words_max = data[0] < 128 ? 16 : 150;
    if (document_parse(slice_make(data + 1, len - 1), formats[data[0] % 3], &arena, &d, NULL) ==
        SHOAL_OK) {
        check(&d, words_max, &arena);
    }
    check_worker((struct parser_job){ .source = slice_make(data + 1, len - 1),
                                      .format = formats[data[0] % 3] },
                 &arena);
    arena_release(&arena);
    return 0;
}
