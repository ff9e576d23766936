#include "server/rag/answer/translate.h"

#include "server/models/routing/alias_chat.h"
#include "server/rag/answer/prompt.h"
#include "server/rag/answer/quote.h"
#include "server/rag/retrieve/english.h"

#define TEXT_BYTES_MAX (1u << 16)
#define TOKENS_ADDED 8 /* A translation may have so many more tokens than its question. */
#define BEFORE "\""
#define AFTER "\" in English:"

/* Without examples a small model answers the question. */
static const struct {
    const char *question, *english;
} examples[] = {
    { BEFORE "Wie lange dauert die Lieferung?" AFTER, "How long does the delivery take?" },
    { BEFORE "¿Dónde puedo cambiar mi contraseña?" AFTER, "Where can I change my password?" },
    { BEFORE "Quel fichier contient les réglages du serveur ?" AFTER,
      "Which file contains the settings of the server?" },
    { BEFORE "会議室はいつ予約できますか？" AFTER, "When can the meeting room be booked?" },
    { BEFORE "Was kostet ein Monatsticket für Schüler?" AFTER,
      "What does a monthly ticket cost for pupils?" },
};
#define EXAMPLES_LEN (sizeof(examples) / sizeof(examples[0]))
#define MESSAGES_LEN (2 * EXAMPLES_LEN + 2)

static struct chat_message message_of(const char *role, struct slice content)
{
    return (struct chat_message){ .role = slice_from_str(role), .content = content };
}

static enum shoal_err put_messages(struct slice question, struct arena *arena,
                                   struct chat_message out[MESSAGES_LEN])
{
    struct buf text;
    *out++ = message_of("system", SLICE_LIT("You are a translator. Translate word for word."));
    for (size_t i = 0; i < EXAMPLES_LEN; i++) {
        *out++ = message_of("user", slice_from_str(examples[i].question));
        *out++ = message_of("assistant", slice_from_str(examples[i].english));
    }
    *out = message_of("user", question);
    buf_init(&text, TEXT_BYTES_MAX);
    (void)buf_append_str(&text, BEFORE);
    quote_put_line(question, &text);
    (void)buf_append_str(&text, AFTER);
    return buf_keep(&text, arena, &out->content);
}

enum shoal_err translate_to_english(struct model_router *models, const struct query_context *ctx,
                                    struct slice question, struct slice *out,
                                    uint64_t *generated_tokens, struct errbuf *why)
{
    struct chat_message messages[MESSAGES_LEN];
    struct buf said;
    const struct slice stop = SLICE_LIT("\n");
    const struct generator_request chat = {
        .messages = messages,
        .messages_len = MESSAGES_LEN,
        .messages_constant = MESSAGES_LEN - 1,
        .max_tokens = prompt_estimate_tokens(question) + TOKENS_ADDED,
        .stops = &stop,
        .stops_len = 1,
    };
    buf_init(&said, TEXT_BYTES_MAX);
    enum shoal_err rc = put_messages(question, ctx->arena, messages);
    rc = rc == SHOAL_OK ? alias_chat_text(models, ctx, &chat, 0, &said, generated_tokens, why) : rc;
    const char *line_end = said.len > 0 ? memchr(said.data, '\n', said.len) : NULL;
    if (line_end != NULL) { /* A provider is not sent the stop, which would end its thoughts. */
        said.len = (size_t)(line_end - said.data);
    }
    const enum shoal_err kept = buf_keep(&said, ctx->arena, out);
    rc = rc == SHOAL_OK ? kept : rc;
    if (rc != SHOAL_OK || !english_is(*out)) {
        *out = (struct slice){ NULL, 0 };
    }
    return rc;
}
