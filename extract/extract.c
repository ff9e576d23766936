/* The side of the caller: starts shoal-extract for one file, takes the parts from a pipe, and makes
 * sure that the process is gone. */
#include "extract/extract.h"

#include "base/buf.h"
#include "extract/child.h"
#include "extract/pipe.h"

#include <assert.h>

static enum shoal_err take_parts(struct extract_child *child, const struct clock *clock,
                                 uint64_t deadline_ns,
                                 enum shoal_err (*take)(void *arg, const struct extract_part *part,
                                                        struct errbuf *why),
                                 void *arg, struct buf *bytes, struct errbuf *why)
{
    struct pipe_head head = { .flag = 0 };
    bool is_complete = false;
    for (uint32_t number = 0;; number++) {
        enum shoal_err rc = pipe__read(child->pipe, clock, deadline_ns, &head, bytes, why);
        if (rc != SHOAL_OK) {
            child->is_gone = rc == SHOAL_EUNAVAILABLE;
            return rc;
        }
        if (head.kind == PIPE_END) {
            break;
        }
        if (head.kind != PIPE_PART) {
            return err_set(why, SHOAL_EPROTO, "the reader of the file sent no valid message");
        }
        if (is_complete) {
            return err_set(why, SHOAL_EPROTO, "a part came behind the last one");
        }
        is_complete = head.flag;
        const struct extract_part part = { .type = pipe__type(head.code),
                                           .text = buf_slice(bytes),
                                           .number = number,
                                           .line = head.line,
                                           .is_last = is_complete };
        uint64_t begin_ns = clock_mono_ns(clock);
        rc = take(arg, &part, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        uint64_t took_ns = clock_mono_ns(clock) - begin_ns;
        deadline_ns = took_ns < UINT64_MAX - deadline_ns ? deadline_ns + took_ns : UINT64_MAX;
    }
    if (!head.flag) {
        child__warn_unconfined();
    }
    enum shoal_err rc = err_from_number(head.code);
    if (rc != SHOAL_OK) {
        return err_set(why, rc, "%.*s", (int)bytes->len, bytes->data);
    }
    return is_complete ? SHOAL_OK : err_set(why, SHOAL_EPROTO, "the last part is missing");
}

enum shoal_err extract_file(const struct extract_source *source, const struct clock *clock,
                            uint64_t deadline_ns,
                            enum shoal_err (*take)(void *arg, const struct extract_part *part,
                                                   struct errbuf *why),
                            void *arg, struct errbuf *why)
{
    assert(source->fd >= 0 && take != NULL);
    struct extract_child child = { .pipe = -1 };
    enum shoal_err rc = child__start(PIPE_VERSION, source, &child, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct buf bytes;
    buf_init(&bytes, EXTRACT_PART_BYTES_MAX);
    rc = take_parts(&child, clock, deadline_ns, take, arg, &bytes, why);
    buf_release(&bytes);
    int status = child__end(&child);
    return child.is_gone ? child__explain_death(status, why) : rc;
}
