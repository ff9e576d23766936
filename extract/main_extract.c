/* shoal-extract: the text of one file, read by a process without rights.
 *
 *     shoal-extract FILE                   prints it, for people
 *     shoal-extract --parts=1 NAME TYPE    for extract_file(): the file is the standard input, and
 *                                          the messages of pipe.h are the standard output
 *     shoal-extract --parse=1              for parser/pool.h: parses and chunks batches of texts
 *
 * The file is mapped, not read: that needs no memory of our own, however large it is, and leaves no
 * descriptor of it. Then all rights go, and only then somebody looks at its bytes. */
#include "base/err.h"
#include "base/scan.h"
#include "base/slice.h"
#include "extract/extract.h"
#include "extract/kind.h"
#include "extract/markup.h"
#include "extract/parser/worker.h"
#include "extract/pipe.h"
#include "extract/sandbox.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

/* Bounds that no real document comes near; a file that was made to hurt meets them soon. */
#define MEMORY_BYTES_MAX (1ull << 30)
#define CPU_S 60
#define CPU_S_PER_MIB 10
#define TEXT_BYTES (256ull << 20)
#define TEXT_BYTES_PER_BYTE 32

#define USAGE_EXIT_CODE 2

struct extract_job {
    const char *name;
    const char *type;
    bool for_people;
    int fd;
    uint64_t text_bytes_left;
    struct errbuf why;
};

static enum shoal_err take(void *arg, const struct extract_part *part)
{
    struct extract_job *job = arg;
    if (part->text.len > job->text_bytes_left) {
        return err_set(&job->why, SHOAL_ETOOBIG, "it unpacks to more text than a document has");
    }
    job->text_bytes_left -= part->text.len;
    if (job->for_people) {
        for (struct text_lines l = lines_of(part->warnings); lines_next(&l);) {
            fprintf(stderr, "%s: warning: %.*s\n", job->name, (int)l.line.len, l.line.data);
        }
        return pipe__write_bytes(STDOUT_FILENO, part->text, &job->why);
    }
    const struct pipe_head head = { .kind = PIPE_PART,
                                    .code = pipe__type_number(part->type),
                                    .flag = part->is_last,
                                    .line = part->line };
    return pipe__write(STDOUT_FILENO, head, part->text, &job->why);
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
    struct markup *markup = markup_new(job->name, take, job);
    if (markup == NULL) {
        return SHOAL_ENOMEM;
    }
    enum shoal_err rc = kind_convert(bytes, job->type, markup, &job->why);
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
    uint64_t mib = bytes.len >> 20;
    job->text_bytes_left = TEXT_BYTES + TEXT_BYTES_PER_BYTE * (uint64_t)bytes.len;
    const struct sandbox sandbox = { .keeps_stderr = job->for_people,
                                     .memory_bytes = MEMORY_BYTES_MAX,
                                     .cpu_s = CPU_S + CPU_S_PER_MIB * mib };
    rc = sandbox_enter(&sandbox, is_complete_out, &job->why);
    return rc != SHOAL_OK ? rc : convert(job, bytes);
}

static int run_for_people(const char *path)
{
    bool is_complete = true;
    struct extract_job job = { .name = path, .type = "", .for_people = true };
    job.fd = open(path, O_RDONLY | O_CLOEXEC);
    enum shoal_err rc = job.fd < 0 ? err_errno(&job.why, errno, "cannot open it")
                                   : convert_file(&job, &is_complete);
    if (rc == SHOAL_OK) {
        return EXIT_SUCCESS;
    }
    fprintf(stderr, "%s: %s\n", path, err_why(&job.why, rc));
    return EXIT_FAILURE;
}

/* Dies with its parent. The parent may have died before the call; then nobody reads the pipe. */
static bool follow_parent(void)
{
    struct pollfd reader = { .fd = STDOUT_FILENO, .events = 0 };
    return prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && poll(&reader, 1, 0) == 0;
}

static int run_for_parent(const char *name, const char *type)
{
    bool is_complete = true;
    struct extract_job job = { .name = name, .type = type, .fd = STDIN_FILENO };
    if (!follow_parent()) {
        return EXIT_FAILURE;
    }
    enum shoal_err rc = convert_file(&job, &is_complete);
    const struct pipe_head end = { .kind = PIPE_END, .code = rc, .flag = is_complete };
    struct slice text = slice_from_str(rc == SHOAL_OK ? "" : err_why(&job.why, rc));
    return pipe__write(STDOUT_FILENO, end, text, NULL) == SHOAL_OK ? EXIT_SUCCESS : EXIT_FAILURE;
}

int main(int argc, char **argv)
{
    if (argc == 4 && strcmp(argv[1], PIPE_VERSION) == 0) {
        return run_for_parent(argv[2], argv[3]);
    }
    if (argc == 2 && strcmp(argv[1], PIPE_VERSION_WORKER) == 0) {
        return parser_worker__run() == SHOAL_OK ? EXIT_SUCCESS : EXIT_FAILURE;
    }
    if (argc == 2 && argv[1][0] != '-') {
        return run_for_people(argv[1]);
    }
    fprintf(stderr, "usage: shoal-extract FILE    prints the text of a document\n");
    return USAGE_EXIT_CODE;
}
