/* A sealed shard as the members of a snapshot. */
#include "base/mem.h"
#include "shard/sealed/sealed_contents.h"
#include "shard/sealed/sealed_member.h"
#include "shard/state/state_dump.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

struct sealed_snapshot {
    struct sealed_contents contents;
    struct sealed_member member;
    struct snapshot_member *members; /* the state, then the segments */
    int dump_fd;                     /* Its file has no name any more. */
};

static enum shoal_err dump_state(struct sealed_snapshot *p, const char *scratch,
                                 const atomic_bool *cancel, struct errbuf *why)
{
    SCOPED(store_read_end) struct store_txn *txn = NULL;
    TRY(store_read_begin(state_store(p->contents.state), &txn, why));
    TRY(state_dump(p->contents.state, txn, scratch, cancel, &p->members[0].bytes, why));
    p->dump_fd = open(scratch, O_RDONLY | O_CLOEXEC);
    const int failure = errno;
    (void)unlink(scratch);
    return p->dump_fd >= 0 ? SHOAL_OK : err_errno(why, failure, "cannot open %s", scratch);
}

enum shoal_err sealed_snapshot_begin(const struct sealed_source *source, const char *scratch,
                                     const atomic_bool *cancel, struct sealed_snapshot **out,
                                     struct errbuf *why)
{
    struct errbuf failure;
    *out = NULL;
    SCOPED(sealed_snapshot_end) struct sealed_snapshot *p = mem_calloc(1, sizeof(*p));
    TRY_ALLOC(p);
    p->dump_fd = -1;
    const struct sealed_contents *c = &p->contents;
    TRY(sealed_contents_open(source, NULL, &p->contents, why));
    p->member.reader = c->reader;
    p->members = mem_calloc(c->segments_len + 1, sizeof(*p->members));
    TRY_ALLOC(p->members);
    for (size_t i = 0; i < c->segments_len; i++) {
        p->members[i + 1] = (struct snapshot_member){
            .segment = c->segments[i].m.id, .bytes = sealed_member_bytes(&c->segments[i])
        };
    }
    sealed_request_begin(&failure);
    const enum shoal_err dumped = dump_state(p, scratch, cancel, why);
    TRY(sealed_request_end(c->reader, dumped, why));
    *out = TAKE(p);
    return SHOAL_OK;
}

void sealed_snapshot_end(struct sealed_snapshot *p)
{
    if (p == NULL) {
        return;
    }
    if (p->dump_fd >= 0) {
        close(p->dump_fd);
    }
    sealed_member_release(&p->member);
    sealed_contents_release(&p->contents);
    mem_free(p->members);
    mem_free(p);
}

void sealed_snapshot_info(const struct sealed_snapshot *p, struct snapshot_info *out)
{
    *out = (struct snapshot_info){ .applied = p->contents.head.info.applied,
                                   .points = p->contents.head.info.points,
                                   .members = p->members,
                                   .members_len = p->contents.segments_len + 1 };
}

static enum shoal_err read_dump(int fd, uint64_t offset, char *buf, size_t len, struct errbuf *why)
{
    for (size_t done = 0; done < len;) {
        const ssize_t n = pread(fd, buf + done, len - done, (off_t)(offset + done));
        if (n == 0 || (n < 0 && errno != EINTR)) {
            return err_errno(why, n == 0 ? EIO : errno, "cannot read the copy of a state");
        }
        done += n > 0 ? (size_t)n : 0;
    }
    return SHOAL_OK;
}

enum shoal_err sealed_snapshot_read(void *snapshot, size_t member, uint64_t offset, void *buf,
                                    size_t len, struct errbuf *why)
{
    struct sealed_snapshot *p = snapshot;
    if (member > p->contents.segments_len || offset > p->members[member].bytes ||
        len > p->members[member].bytes - offset) {
        return err_set(why, SHOAL_EINVAL, "a snapshot has no such bytes");
    }
    if (member == 0) {
        return read_dump(p->dump_fd, offset, buf, len, why);
    }
    p->member.segment = &p->contents.segments[member - 1];
    return sealed_member_read(&p->member, offset, buf, len, why);
}
