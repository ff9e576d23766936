/* The operations that show and change the embedder of a collection. */
#include "base/json/json_record.h"
#include "query/own.h"
#include "rag/ingest/standby.h"
#include "server/service/call.h"

static const char *const state_words[] = { "steady", "filling", "ready", "switched", NULL };
static const struct json_type state_type = { JSON_WORD_TYPE(state_words) };

static const struct json_key status_keys[] = {
    { JSON_FIELD_AS("state", struct standby_status, state, state_type),
      .description = "`steady`: one embedder. `filling`, `ready`: the new one is the standby. "
                     "`switched`: the old one is." },
    { JSON_FIELD("embedder", struct standby_status, embedder), .if_empty = JSON_AS_NULL,
      .description = "The model that searches use." },
    { JSON_FIELD("dimension", struct standby_status, dim), .if_empty = JSON_AS_NULL,
      .description = "The dimension of its vectors." },
    { JSON_FIELD("standby", struct standby_status, standby), .if_empty = JSON_AS_NULL,
      .description = "The other model, during a change." },
    { JSON_FIELD("standby_dimension", struct standby_status, standby_dim), .if_empty = JSON_AS_NULL,
      .description = "The dimension of its vectors." },
    { JSON_FIELD("done", struct standby_status, done),
      .description = "Points that have both vectors." },
    { JSON_FIELD("missing", struct standby_status, missing),
      .description = "Points that still lack one." },
    { JSON_FIELD("without_text", struct standby_status, without_text),
      .description = "Points that lack one, and have no text to embed." },
    { JSON_FIELD("truncated", struct standby_status, truncated),
      .description = "Passages that the standby model has truncated." },
    { JSON_FIELD("problem", struct standby_status, problem), .if_empty = JSON_AS_NULL,
      .description = "Why the background job has left points without a vector." },
    { JSON_FIELD_AS("backlog", struct standby_status, backlog, backlog_status_type) },
};
static const struct json_type status_type = {
    .name = "EmbedderStatus", JSON_OBJECT_TYPE(struct standby_status, status_keys)
};

static enum shoal_err get_embedder(struct call *call, const void *request, void *reply)
{
    struct collection *c = NULL;
    (void)request;
    TRY(call_collection(call, &c));
    if (collection_is_confined(c)) {
        return err_set(&call->why, SHOAL_EDENIED, "this counts points that the key may not read");
    }
    return standby_status(call->gateway, call->names[0], &call->ctx, reply, &call->why);
}

const struct handler get_embedder_handler = {
    .summary = "Shows a collection's embedder, and the progress of a migration to another one.",
    .reply = &status_type,
    .run = get_embedder,
};

static const char *const action_words[] = {
    "start", "switch", "rollback", "finish", "cancel", NULL
};
static const struct json_type action_type = { JSON_WORD_TYPE(action_words) };
static const struct json_words actions = {
    .wanted = "\"start\", \"switch\", \"rollback\", \"finish\" or \"cancel\"",
    .list = action_words,
    .len = STANDBY_CANCEL + 1
};

static const struct json_key change_keys[] = {
    { JSON_FIELD_AS("action", struct standby_request, action, action_type), .take = json_take_word,
      .of = &actions, .required = true,
      .description = "`start` adds a standby. `switch` and `rollback` exchange the two. `finish` "
                     "drops the old one, `cancel` the new one." },
    { JSON_FIELD_OPT("model", struct standby_request, model),
      .description = "For `start`: the new embedder." },
    { JSON_FIELD_OPT("query_prefix", struct standby_request, query_prefix),
      .description = "For `start`: the text before each question; by default the model's own." },
    { JSON_FIELD_OPT("passage_prefix", struct standby_request, passage_prefix),
      .description = "For `start`: the text before each passage; by default the model's own." },
    { JSON_FIELD_OPT("force", struct standby_request, force),
      .description = "Switches or rolls back even if points lack their vector." },
};
static const struct json_type change_type = { JSON_OBJECT_TYPE(struct standby_request, change_keys),
                                              .manner = JSON_OF_SETTINGS };

static enum shoal_err change_embedder(struct call *call, const void *request, void *reply)
{
    const struct standby_request *r = request;
    struct collection *c = NULL;
    if (r->action != STANDBY_START &&
        (r->model.data != NULL || r->query_prefix.data != NULL || r->passage_prefix.data != NULL)) {
        return err_set(&call->why, SHOAL_EINVAL, "only \"start\" takes a model and its prefixes");
    }
    const enum shoal_err rc = call_collection(call, &c);
    *(bool *)reply = true;
    return rc == SHOAL_OK ? standby_change(call->gateway, c, &call->ctx, r, &call->why) : rc;
}

const struct handler change_embedder_handler = {
    .summary = "Performs one step of migrating a collection to another embedder, without downtime.",
    .request = &change_type,
    .reply = &json_bool_type,
    .run = change_embedder,
    .example = "{\"action\": \"cancel\"}",
};
