#include "extract/parser/worker.h"

#include "base/utf8.h"
#include "extract/pipe.h"
#include "extract/sandbox.h"
#include "text/parse/parse.h"
#include "text/table_block.h"

#include <unistd.h>

/* The parsers bound the memory and time of each text themselves (parse_heap.h). These bounds lie
 * above theirs, and stop a worker that has been taken over. The time is that of its whole life. */
#define MEMORY_BYTES_MAX (3ull << 30)
#define CPU_S 300
#define ARENA_BYTES_MAX (1u << 30)

static struct slice top_heading(const struct document *d)
{
    const struct block *top = NULL;
    for (uint32_t i = 0; i < d->blocks_len; i++) {
        const struct block *b = &d->blocks[i];
        top = b->kind == BLOCK_HEADING && (top == NULL || b->number < top->number) ? b : top;
    }
    const struct slice text = top == NULL ? SLICE_LIT("") : block_text(d, top);
    return slice_make(text.data, utf8_cut(text, DOCUMENT_TITLE_BYTES_MAX));
}

void parser_worker__answer(struct parser_job job, struct buf *out)
{
    struct arena arena;
    struct document document;
    struct errbuf why = { 0 };
    arena_init(&arena, ARENA_BYTES_MAX);
    job.rc = document_parse(job.source, job.format, &arena, &document, &why);
    if (job.rc == SHOAL_OK) {
        job.heading = top_heading(&document);
        job.rc = chunk_document(&document, &job.chunking, &arena, &job.chunks, &job.chunks_len,
                                &why);
    }
    /* The reader that has made blocks has warned itself. */
    for (uint32_t i = 0;
         job.rc == SHOAL_OK && job.format != DOCUMENT_BLOCKS && i < document.blocks_len; i++) {
        if (document.blocks[i].kind == BLOCK_TABLE &&
            document.blocks[i].len > TABLE_OWN_COLUMNS_MAX) {
            (void)err_set(&why, SHOAL_ETOOBIG, "%s%s" TABLE_WARNING, why.text,
                          why.text[0] != '\0' ? "; " : "");
            break;
        }
    }
    job.why = slice_from_str(why.text);
    job.title = document.title;
    job.metadata = document.metadata;
    job.text_len = document.text.len;
    batch__put_result(&job, out);
    arena_release(&arena);
}

static enum shoal_err answer_batch(struct slice texts, bool is_confined, struct buf *answer)
{
    struct pipe_head head = { .kind = PIPE_BATCH, .flag = is_confined };
    buf_reset(answer);
    (void)buf_append(answer, &head, sizeof(head));
    for (struct parser_job job; batch__take_text(&texts, &job); head.code++) {
        parser_worker__answer(job, answer);
    }
    if (answer->failed != SHOAL_OK) {
        return answer->failed;
    }
    head.len = (uint32_t)(answer->len - sizeof(head));
    memcpy(answer->data, &head, sizeof(head)); /* one write wakes the caller once */
    return pipe__write_bytes(STDOUT_FILENO, buf_slice(answer), NULL);
}

enum shoal_err parser_worker__run(void)
{
    const struct sandbox sandbox = { .reads_stdin = true,
                                     .memory_bytes = MEMORY_BYTES_MAX,
                                     .cpu_s = CPU_S };
    bool is_confined = false;
    struct pipe_head head;
    SCOPED(buf_release) struct buf texts = buf_make(BATCH_MESSAGE_BYTES_MAX);
    SCOPED(buf_release) struct buf answer = buf_make(BATCH_MESSAGE_BYTES_MAX);
    TRY(sandbox_enter(&sandbox, &is_confined, NULL));
    while (pipe__read(STDIN_FILENO, NULL, 0, &head, &texts, NULL) == SHOAL_OK) {
        TRY(answer_batch(buf_slice(&texts), is_confined, &answer));
    }
    return SHOAL_OK;
}
