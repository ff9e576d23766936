/* Provider stream: reads the answer to a request to generate, and hands it to a listener. It comes
 * as server-sent events, each with one chunk of JSON, or as one whole reply from a server that does
 * not stream.
 *
 * Private to provider_*.c. Threads: one. */
#ifndef SHOAL_MODELS_PROVIDERS_PROVIDER_STREAM_H
#define SHOAL_MODELS_PROVIDERS_PROVIDER_STREAM_H

#include "models/providers/provider_private.h"
#include "models/providers/thought_filter.h"

#define EVENT_BYTES_MAX (8U << 20)
#define CALL_ID_MAX 127
#define SIGNATURE_BYTES_MAX (256U << 10)

/* The tool call that is being received. Its id and its name may come in parts, and are handed on
 * with its first arguments. */
struct incoming_call {
    uint64_t index; /* the provider's */
    char id[CALL_ID_MAX + 1];
    char name[CHAT_TOOL_NAME_MAX + 1];
    bool is_announced;
};

struct provider_stream {
    struct provider_call *call;
    const struct generator_request *request;
    struct provider_terms terms;
    const struct generate_listener *listener;
    struct generate_stats *stats;
    struct buf line;  /* as far as it has come; all of a reply that is not streamed */
    struct buf event; /* the data of the event's lines so far */
    bool has_begun;
    bool is_whole_reply;
    bool uses_responses;
    struct incoming_call incoming;
    struct buf signature; /* of the incoming call, as JSON; may be empty */
    struct buf reasoning; /* as provider_turn_add leaves it */
    uint32_t calls_len;   /* with the incoming one */
    /* The first chunks of a verbatim reply often have no word. They are held back, each with a NUL
     * behind it, so that another model can still take over. Otherwise it has the parts of tool
     * calls that wait for the end. */
    struct buf held;
    bool has_word;
    bool is_filtered; /* Otherwise the client gets the text as it is. */
    struct thought_filter filter;
    bool has_thought;
    uint64_t chunks;      /* that have carried something generated */
    uint64_t text_chunks; /* those of them that have carried text */
    uint64_t bytes;
    uint64_t told_prompt_tokens, told_generated_tokens;
    bool has_failed;         /* An event has told of an error. */
    bool is_done;            /* [DONE] has come. */
    bool is_left;            /* The stream was ended from this side, and stats->finish says why. */
    uint64_t drain_until_ns; /* 0: it is not read on after that */
};

/* These two are the callbacks of a struct provider_exchange, whose `arg` is the stream. */
SHOAL_MUST_CHECK enum shoal_err provider_stream_take(void *arg, struct slice bytes,
                                                     struct errbuf *why);
bool provider_stream_is_gone(void *arg);
/* Takes the rest after the last byte. Errors are those of provider.h. */
SHOAL_MUST_CHECK enum shoal_err provider_stream_end(struct provider_stream *s, struct errbuf *why);

#endif
