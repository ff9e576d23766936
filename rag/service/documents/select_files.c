/* The operation that tells a client which files of its folder to upload (sync/offer.h). */
#include "base/base64.h"
#include "base/scope.h"
#include "rag/service/documents/documents.h"
#include "server/service/request.h"
#include "sync/offer.h"

#define ENTRIES_MAX 1000
#define IGNORE_FILES_MAX 128

struct select_reply {
    enum selection_rule *rules;
    size_t len;
};

static enum shoal_err take_data(struct json_reader *r, struct json_value v, void *file)
{
    struct slice text;
    return json_string(v, &text)
               ? base64_decode(text, r->arena, &((struct offered_file *)file)->data, r->why)
               : json_wrong(r, v, "a string");
}

static const struct json_key file_keys[] = {
    { JSON_FIELD("path", struct offered_file, path), .required = true,
      .description = "The path below the folder that is uploaded. A folder's ends with a slash." },
    { JSON_BY("data", take_data), .type = &json_slice_type,
      .description = "Its bytes in base64. Those of an entry are searched for secrets, if they are "
                     "at most 64 KiB. They are not stored." },
};
static const struct json_type file_type = { JSON_OBJECT_TYPE(struct offered_file, file_keys),
                                            .name = "OfferedFile" };

static const struct json_key request_keys[] = {
    { JSON_FIELD_LIST("entries", struct offer, entries, len, file_type), .required = true,
      .description = "Up to 1,000 files and folders that lie in one folder." },
    { JSON_FIELD_LIST("ignore_files", struct offer, ignore_files, ignore_files_len, file_type),
      .if_empty = JSON_LEFT_OUT,
      .description = "Each `.shoalignore` and `.gitignore` of that folder and those above it, "
                     "with its `data`; up to 128." },
};
static const struct json_type request_type = { JSON_OBJECT_TYPE(struct offer, request_keys) };

static const char *const rule_words[SELECTION_RULES + 1] = {
    [BY_NO_RULE] = "taken",           [BY_EXCLUDE] = "exclude",     [BY_INCLUDE] = "include",
    [BY_SHOALIGNORE] = "shoalignore", [BY_GITIGNORE] = "gitignore", [BY_HIDDEN] = "hidden",
    [BY_SECRET] = "secret",           [BY_EDITOR] = "leftover",
};
static const struct json_type rule_type = { JSON_WORD_TYPE(rule_words) };

static const struct json_key reply_keys[] = {
    { JSON_FIELD_LIST("entries", struct select_reply, rules, len, rule_type),
      .description = "For each entry `taken`, or the rule that leaves it out." },
};
static const struct json_type reply_type = { JSON_OBJECT_TYPE(struct select_reply, reply_keys) };

static enum shoal_err select_files(struct call *call, const void *request, void *reply)
{
    const struct offer *offer = request;
    struct select_reply *out = reply;
    if (offer->len > ENTRIES_MAX) {
        return err_refuse(&call->why, "entries: at most %d", ENTRIES_MAX);
    }
    if (offer->ignore_files_len > IGNORE_FILES_MAX) {
        return err_refuse(&call->why, "ignore_files: at most %d", IGNORE_FILES_MAX);
    }
    TRY_ALLOC(out->rules = arena_array(call->arena, offer->len + 1, sizeof(*out->rules)));
    out->len = offer->len;
    return offer_select(offer, call->ctx.clock, call->ctx.deadline_ns, out->rules, &call->why);
}

const struct handler select_files_handler = {
    .summary = "Tells which entries of a client's folder an ingest would leave out.",
    .request = &request_type,
    .reply = &reply_type,
    .in_collection = true,
    .run = select_files,
    .example = "{\"entries\": [{\"path\": \"notes.md\"}, {\"path\": \"prod.env\"}]}",
};
