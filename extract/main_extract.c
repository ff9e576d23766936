/* shoal-extract: the text of one file, read by a process without rights.
 *
 *     [--encoding NAME] FILE       prints it, for people
 *     --parts=4 NAME TYPE OCR ENCODING
 *                                  for extract_file(): the file is the standard input, and the
 *                                  messages of pipe.h are the standard output
 *     --parts-by-ocr=4 ..          the same with Tesseract
 *     --many-parts=3               for session.h: the same for one text after the other
 *     --page=1 NUMBER ..           for extract_page(), likewise
 *     --languages=1                for extract_languages()
 *     --parse=5                    for parser/pool.h: parses and chunks batches of texts
 *
 * The file is mapped, not read: that needs no memory of our own, however large it is, and leaves no
 * descriptor of it. Then all rights go, and only then somebody looks at its bytes. */
#include "base/err.h"
#include "base/old_glibc.h"
#include "base/scan.h"
#include "base/slice.h"
#include "extract/child.h"
#include "extract/conversion.h"
#include "extract/converted/converted.h"
#include "extract/encoding.h"
#include "extract/extract.h"
#include "extract/kind.h"
#include "extract/markup.h"
#include "extract/ocr/ocr.h"
#include "extract/parser/worker.h"
#include "extract/pdf/pdf_render.h"
#include "extract/pipe.h"
#include "extract/sandbox.h"
#include "text/render_html.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

/* Bounds that no real document comes near; a file that was made to hurt meets them soon. */
#define MEMORY_BYTES_MAX (1ull << 30)
#define CPU_S 60
#define CPU_S_PER_MIB 10
#define CPU_S_PER_MIB_OCR 1000 /* A page needs 2 s, and may have as little as 3 KiB. */
#define CPU_S_OF_PAGE 20
#define TEXT_BYTES (256ull << 20)
#define TEXT_BYTES_PER_BYTE 128 /* Each row of a table repeats the names of its columns. */

#define LANGUAGES_BYTES_MAX (64u << 10)

#define USAGE_EXIT_CODE 2
#define NEEDS_OCR_EXIT_CODE 3

struct extract_job {
    const char *name;
    const char *type;
    const char *ocr;      /* its setting */
    const char *encoding; /* as in struct extract_source; may be empty */
    bool loads_ocr;
    bool for_people;
    uint32_t *printed; /* for people: the parts so far, also those of an earlier process */
    int fd;
    uint64_t text_bytes_left;
    struct errbuf why;
};

static enum shoal_err print_part(struct extract_job *job, const struct extract_part *part)
{
    if (part->number < *job->printed) {
        return SHOAL_OK;
    }
    ++*job->printed;
    struct buf html;
    buf_init(&html, TEXT_BYTES);
    const bool is_blocks = strcmp(part->type, DOCUMENT_BLOCKS_TYPE) == 0;
    enum shoal_err rc = is_blocks ? render_html(part->text, &html, &job->why) : SHOAL_OK;
    if (rc == SHOAL_OK) {
        rc = pipe__write_bytes(STDOUT_FILENO, is_blocks ? buf_slice(&html) : part->text, &job->why);
    }
    buf_release(&html);
    for (struct text_lines l = lines_of(part->warnings); lines_next(&l);) {
        fprintf(stderr, "%s: warning: %.*s\n", job->name, (int)l.line.len, l.line.data);
    }
    return rc;
}

static enum shoal_err send_reading(struct extract_job *job, const struct extract_part *last)
{
    char reader[READER_BYTES_MAX];
    const struct slice warnings = last->warnings;
    const struct pipe_head head = { .kind = PIPE_READER, .code = last->pages };
    ocr_print_reader(reader);
    encoding_print_reader(reader);
    const enum shoal_err rc = pipe__write(STDOUT_FILENO, head, slice_from_str(reader), &job->why);
    return rc != SHOAL_OK || warnings.len == 0
               ? rc
               : pipe__write(STDOUT_FILENO, (struct pipe_head){ .kind = PIPE_WARNINGS }, warnings,
                             &job->why);
}

static enum shoal_err take(void *arg, const struct extract_part *part)
{
    struct extract_job *job = arg;
    if (part->text.len > job->text_bytes_left) {
        return err_set(&job->why, SHOAL_ETOOBIG, "it unpacks to more text than a document has");
    }
    job->text_bytes_left -= part->text.len;
    if (job->for_people) {
        return print_part(job, part);
    }
    const struct pipe_head head = { .kind = PIPE_PART,
                                    .code = pipe__type_number(part->type),
                                    .flag = part->is_last,
                                    .line = part->line };
    const enum shoal_err rc = part->is_last ? send_reading(job, part) : SHOAL_OK;
    return rc == SHOAL_OK ? pipe__write(STDOUT_FILENO, head, part->text, &job->why) : rc;
}

/* Ends the process if nobody listens any more. */
static void send_head(struct pipe_head head)
{
    if (pipe__write(STDOUT_FILENO, head, SLICE_LIT(""), NULL) != SHOAL_OK) {
        _exit(EXIT_FAILURE);
    }
}

static void ask_for_ocr(void *arg)
{
    const struct extract_job *job = arg;
    if (!job->for_people) {
        send_head((struct pipe_head){ .kind = PIPE_NEEDS_OCR });
    }
    _exit(NEEDS_OCR_EXIT_CODE);
}

static void tell_of_scan(void *arg, uint32_t page, uint32_t pages)
{
    const struct extract_job *job = arg;
    if (!job->for_people) {
        send_head((struct pipe_head){ .kind = PIPE_SCAN, .code = page, .line = pages });
    }
}

static enum shoal_err map_file(struct extract_job *job, struct slice *out)
{
    struct stat info;
    if (fstat(job->fd, &info) != 0) {
        return err_errno(&job->why, errno, "cannot read it");
    }
    if (!S_ISREG(info.st_mode)) {
        return err_set(&job->why, SHOAL_EINVAL, "this is no regular file");
    }
    *out = slice_make(NULL, 0);
    if (info.st_size > 0) {
        void *bytes = mmap(NULL, (size_t)info.st_size, PROT_READ, MAP_PRIVATE, job->fd, 0);
        if (bytes == MAP_FAILED) {
            return err_errno(&job->why, errno, "cannot read it");
        }
        (void)madvise(bytes, (size_t)info.st_size, MADV_SEQUENTIAL);
        *out = slice_make(bytes, (size_t)info.st_size);
    }
    close(job->fd);
    return SHOAL_OK;
}

static enum shoal_err convert(struct extract_job *job, struct slice bytes)
{
    encoding_setup(job->encoding);
    struct markup *markup = markup_new(job->name, take, job);
    if (markup == NULL) {
        return SHOAL_ENOMEM;
    }
    enum shoal_err rc = line_begins(slice_from_str(job->type), CONVERSION_TYPE)
                            ? converted__read(bytes, job->type, markup, &job->why)
                            : kind_convert(bytes, job->type, markup, &job->why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = markup_end(markup, &job->why);
done:
    markup_free(markup);
    return rc;
}

static enum shoal_err convert_file(struct extract_job *job, bool *is_complete_out)
{
    struct slice bytes = { NULL, 0 };
    enum shoal_err rc = map_file(job, &bytes);
    if (rc != SHOAL_OK) {
        return rc;
    }
    ocr_setup(&(struct ocr_setup){
        .setting = job->ocr, .on_need = ask_for_ocr, .on_page = tell_of_scan, .arg = job });
    rc = job->loads_ocr ? ocr_load(&job->why) : SHOAL_OK;
    if (rc != SHOAL_OK) {
        goto done;
    }
    const uint64_t cpu_s_per_mib = job->loads_ocr ? CPU_S_PER_MIB_OCR : CPU_S_PER_MIB;
    job->text_bytes_left = TEXT_BYTES + TEXT_BYTES_PER_BYTE * (uint64_t)bytes.len;
    const struct sandbox sandbox = { .keeps_stderr = job->for_people,
                                     .memory_bytes = MEMORY_BYTES_MAX,
                                     .cpu_s = CPU_S + (cpu_s_per_mib * bytes.len >> 20) };
    rc = sandbox_enter(&sandbox, is_complete_out, &job->why);
    rc = rc != SHOAL_OK ? rc : convert(job, bytes);
done:
    ocr_unload();
    return rc;
}

static int complain(const struct extract_job *job, enum shoal_err rc)
{
    fprintf(stderr, "%s: %s\n", job->name, err_why(&job->why, rc));
    return EXIT_FAILURE;
}

static int print_file(struct extract_job *job)
{
    bool is_complete = true;
    job->fd = open(job->name, O_RDONLY | O_CLOEXEC);
    enum shoal_err rc = job->fd < 0 ? err_errno(&job->why, errno, "cannot open it")
                                    : convert_file(job, &is_complete);
    return rc == SHOAL_OK ? EXIT_SUCCESS : complain(job, rc);
}

/* A child reads the file. If it needs OCR, this process still has the rights to load that. */
static int run_for_people(const char *path, const char *encoding)
{
    int status = 0;
    struct extract_job job = {
        .name = path, .type = "", .ocr = extract_ocr(NULL), .encoding = encoding, .for_people = true
    };
    if (extract_check_ocr(job.ocr, &job.why) != SHOAL_OK ||
        encoding_check(encoding, &job.why) != SHOAL_OK) {
        return complain(&job, SHOAL_EINVAL);
    }
    job.printed = mmap(NULL, sizeof(*job.printed), PROT_READ | PROT_WRITE,
                       MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    const pid_t child = job.printed == MAP_FAILED ? -1 : fork();
    if (child == 0) {
        return prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 ? print_file(&job) : EXIT_FAILURE;
    }
    if (child < 0 || waitpid(child, &status, 0) < 0) {
        return complain(&job, err_errno(&job.why, errno, "cannot start its reader"));
    }
    if (WIFSIGNALED(status)) {
        return WTERMSIG(status) == SIGPIPE ? EXIT_FAILURE
                                           : complain(&job, child__explain_death(status, &job.why));
    }
    job.loads_ocr = WEXITSTATUS(status) == NEEDS_OCR_EXIT_CODE;
    return job.loads_ocr ? print_file(&job) : WEXITSTATUS(status);
}

/* Dies with its parent. The parent may have died before the call; then nobody reads the pipe. */
static bool follow_parent(void)
{
    struct pollfd reader = { .fd = STDOUT_FILENO, .events = 0 };
    return prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && poll(&reader, 1, 0) == 0;
}

static int run_for_parent(char **argv)
{
    bool is_complete = true;
    struct extract_job job = { .name = argv[2],
                               .type = argv[3],
                               .ocr = argv[4],
                               .encoding = argv[5],
                               .loads_ocr = strcmp(argv[1], PIPE_VERSION_OCR) == 0,
                               .fd = STDIN_FILENO };
    if (!follow_parent()) {
        return EXIT_FAILURE;
    }
    enum shoal_err rc = convert_file(&job, &is_complete);
    const struct pipe_head end = { .kind = PIPE_END, .code = rc, .flag = is_complete };
    struct slice text = slice_from_str(rc == SHOAL_OK ? "" : err_why(&job.why, rc));
    /* The parent kills this process when it has read the end, so no exit handler could finish. */
    _exit(pipe__write(STDOUT_FILENO, end, text, NULL) == SHOAL_OK ? EXIT_SUCCESS : EXIT_FAILURE);
}

/* Formats that are no plain text have libraries of their own, and get a process for each file. */
static enum shoal_err convert_text(struct extract_job *job, struct slice bytes)
{
    for (size_t i = 0; i < kinds_len; i++) {
        if (!kinds[i].wants_text && kinds[i].is_it(bytes)) {
            return SHOAL_EUNSUPPORTED;
        }
    }
    ocr_setup(&(struct ocr_setup){ .setting = job->ocr, .on_need = ask_for_ocr, .arg = job });
    const enum shoal_err rc = convert(job, bytes);
    ocr_unload();
    return rc;
}

static int run_session(void)
{
    const struct sandbox sandbox = { .reads_stdin = true,
                                     .memory_bytes = MEMORY_BYTES_MAX,
                                     .cpu_s = CPU_S };
    bool is_complete = true;
    struct pipe_head head;
    struct buf file;
    buf_init(&file, PIPE_SESSION_MESSAGE_MAX + 1);
    const enum shoal_err rc = sandbox_enter(&sandbox, &is_complete, NULL);
    while (rc == SHOAL_OK && pipe__read(STDIN_FILENO, NULL, 0, &head, &file, NULL) == SHOAL_OK &&
           buf_cstr(&file) != NULL) {
        struct extract_job job = { .name = file.data, .type = "", .text_bytes_left = TEXT_BYTES };
        struct slice rest = line_from(buf_slice(&file), strlen(job.name) + 1);
        job.ocr = line_take(&rest, '\0').data;
        job.encoding = line_take(&rest, '\0').data;
        const enum shoal_err read = convert_text(&job, rest);
        send_head((struct pipe_head){ .kind = PIPE_END, .code = read, .flag = is_complete });
    }
    buf_release(&file);
    return rc == SHOAL_OK ? EXIT_SUCCESS : EXIT_FAILURE;
}

static enum shoal_err render_page(struct extract_job *job, uint32_t number, bool *is_complete_out,
                                  struct buf *png)
{
    const struct sandbox sandbox = { .memory_bytes = MEMORY_BYTES_MAX, .cpu_s = CPU_S_OF_PAGE };
    struct slice bytes = { NULL, 0 };
    enum shoal_err rc = map_file(job, &bytes);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = sandbox_enter(&sandbox, is_complete_out, &job->why);
    return rc == SHOAL_OK ? pdf_render__page(bytes, number, png, &job->why) : rc;
}

static int send_page(const char *number)
{
    bool is_complete = true;
    struct extract_job job = { .fd = STDIN_FILENO };
    struct buf png;
    if (!follow_parent()) {
        return EXIT_FAILURE;
    }
    buf_init(&png, EXTRACT_PAGE_BYTES_MAX);
    enum shoal_err rc = render_page(&job, (uint32_t)strtoul(number, NULL, 10), &is_complete, &png);
    const struct pipe_head end = { .kind = PIPE_END, .code = rc, .flag = is_complete };
    rc = pipe__write(STDOUT_FILENO, end,
                     rc == SHOAL_OK ? buf_slice(&png) : slice_from_str(err_why(&job.why, rc)),
                     NULL);
    buf_release(&png);
    return rc == SHOAL_OK ? EXIT_SUCCESS : EXIT_FAILURE;
}

static int send_languages(void)
{
    struct buf names;
    buf_init(&names, LANGUAGES_BYTES_MAX);
    ocr_setup(&(struct ocr_setup){ .setting = EXTRACT_OCR_AUTO });
    enum shoal_err rc = ocr_load(NULL);
    ocr_print_languages(&names);
    if (rc == SHOAL_OK) {
        rc = pipe__write(STDOUT_FILENO, (struct pipe_head){ .kind = PIPE_END }, buf_slice(&names),
                         NULL);
    }
    buf_release(&names);
    ocr_unload();
    return rc == SHOAL_OK ? EXIT_SUCCESS : EXIT_FAILURE;
}

int main(int argc, char **argv)
{
    /* The sandbox may write to whatever is open. With a glibc before 2.34 the parent can miss a
     * descriptor that another of its threads opens during the start. */
    if (argc > 1 && argv[1][0] == '-') {
        closefrom(STDERR_FILENO + 1);
    }
    if (argc == 6 &&
        (strcmp(argv[1], PIPE_VERSION) == 0 || strcmp(argv[1], PIPE_VERSION_OCR) == 0)) {
        return run_for_parent(argv);
    }
    if (argc == 6 && strcmp(argv[1], PIPE_VERSION_PAGE) == 0) {
        return send_page(argv[2]);
    }
    if (argc == 2 && strcmp(argv[1], PIPE_VERSION_LANGUAGES) == 0) {
        return send_languages();
    }
    if (argc == 2 && strcmp(argv[1], PIPE_VERSION_SESSION) == 0) {
        return run_session();
    }
    if (argc == 2 && strcmp(argv[1], PIPE_VERSION_WORKER) == 0) {
        return parser_worker__run() == SHOAL_OK ? EXIT_SUCCESS : EXIT_FAILURE;
    }
    if (argc == 2 && argv[1][0] != '-') {
        return run_for_people(argv[1], NULL);
    }
    if (argc == 4 && strcmp(argv[1], "--encoding") == 0) {
        return run_for_people(argv[3], argv[2]);
    }
    fprintf(stderr,
            "usage: shoal-extract [--encoding NAME] FILE    prints the text of a document\n");
    return USAGE_EXIT_CODE;
}
