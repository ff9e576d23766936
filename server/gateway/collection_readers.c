#include "server/gateway/collection_readers.h"

#include "query/readers.h"

#define ENABLE_MS 120000
#define SCRATCH_BYTES_MAX (16U << 20)

static enum shoal_err create_index(const struct collection *c, const struct clock *clock,
                                   uint64_t deadline_ns, struct errbuf *why)
{
    const struct slice definition = SLICE_LIT("{\"field_name\":\"" READERS_MEMBER
                                              "\",\"field_schema\":\"keyword\"}");
    const struct op op = { .kind = OP_CREATE_INDEX, .payloads = &definition };
    SCOPED(arena_release) struct arena arena = arena_make(SCRATCH_BYTES_MAX);
    struct query_written written;
    const struct query_context ctx = { .clock = clock,
                                       .deadline_ns = deadline_ns,
                                       .arena = &arena };
    return query_write(c, &ctx, &op, SHARD_VISIBLE, &written, why);
}

struct readers_flags {
    bool is_known_to_all, joint;
};

static enum shoal_err set_flags(void *arg, struct collection_settings *s, struct arena *arena,
                                struct errbuf *why)
{
    const struct readers_flags *flags = arg;
    (void)arena;
    (void)why;
    s->takes_readers = s->takes_readers || (s->has_readers && flags->is_known_to_all);
    s->has_joint_readers = s->has_joint_readers || flags->joint;
    s->has_readers = true;
    return SHOAL_OK;
}

enum shoal_err collection_enable_readers(const struct gateway_config *g, const struct collection *c,
                                         bool joint, struct errbuf *why)
{
    const struct slice name = slice_from_str(c->name);
    const uint64_t deadline_ns = clock_mono_ns(g->clock) + ENABLE_MS * NS_PER_MS;
    struct readers_flags flags = { .joint = joint };
    if (c->takes_readers) {
        return joint ? collection_change(g->directory, name, set_flags, &flags, deadline_ns, why)
                     : SHOAL_OK;
    }
    TRY(create_index(c, g->clock, deadline_ns, why));
    TRY(collection_change(g->directory, name, set_flags, &flags, deadline_ns, why));
    if (!directory_is_alone(g->directory)) {
        clock_pause_until(g->clock, clock_mono_ns(g->clock) + DIRECTORY_AGE_MAX_MS * NS_PER_MS);
    }
    flags.is_known_to_all = true;
    return collection_change(g->directory, name, set_flags, &flags, deadline_ns, why);
}
