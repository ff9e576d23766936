/* Chat: the body of OpenAI's chat completions, as far as a local model can follow it.
 *
 * Programs send the same body to any server, with arguments of OpenAI's API and of other local
 * servers. Those that would give the answer another form than text, such as tools, are refused
 * unless their value asks for text all the same. All others that are not followed here have no
 * effect, and the answer names the first of them.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_FRONT_OPENAI_CHAT_H
#define SHOAL_SERVER_FRONT_OPENAI_CHAT_H

#include "base/arena.h"
#include "base/err.h"
#include "base/json/json.h"

#include <stdbool.h>
#include <stdint.h>

/* Tokens when the request does not bound them: the generator's own default. */
#define CHAT_TOKENS_DEFAULT 512u
#define CHAT_TOKENS_MAX 1000000u
/* Beside a temperature. The API has 1, at which a small model draws so many unlikely words that it
 * talks nonsense. */
#define CHAT_TOP_P_DEFAULT 0.9f

struct chat_request {
    struct slice model; /* empty: the default */
    uint32_t max_tokens;
    bool has_temperature; /* with neither of these two the model's own advice holds */
    bool has_top_p;
    float temperature;
    float top_p;
    uint32_t top_k; /* 0: all */
    bool has_seed;
    uint32_t seed;
    bool stream;
    bool include_usage;
    struct slice messages;          /* JSON: [{"role", "content"}] with plain texts */
    struct slice question, earlier; /* the last two messages of the user */
    struct slice stops;             /* JSON: [".."]; empty: none */
    struct slice ignored;           /* the first argument without effect; data is NULL: none */
};

/* Texts lie in the arena or in the body. SHOAL_EINVAL (the form), SHOAL_EVALIDATION (a number out
 * of its range), SHOAL_ETOOBIG (more than any model reads), SHOAL_EUNSUPPORTED, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err chat_parse(struct json_value body, struct arena *arena,
                                           struct chat_request *out, struct errbuf *why);

#endif
