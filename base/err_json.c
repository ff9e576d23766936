#include "base/err_json.h"

#include "base/json/json_codec.h"

static void write_cause(struct json_writer *w, const void *value)
{
    json_put_str(w, err_cause_word(*(const enum err_cause *)value));
}

static enum shoal_err read_cause(struct json_reader *r, const struct json_key *key,
                                 struct json_value v, void *out)
{
    struct slice word;
    (void)key;
    if (!json_string(v, &word)) {
        return json_wrong(r, v, "a string");
    }
    *(enum err_cause *)out = err_cause_from_word(word);
    return SHOAL_OK;
}

const struct json_type err_cause_type = {
    .size = sizeof(enum err_cause),
    .schema = "{\"type\":\"string\"}",
    .write = write_cause,
    .read = read_cause,
};

static const struct json_key public_keys[] = {
    { JSON_FIELD_AS("cause", struct err_detail, cause, err_cause_type), .if_empty = JSON_LEFT_OUT,
      .description = "A word that says more than the code, such as `shard_missing`." },
    { JSON_FIELD_OPT("retry_after_s", struct err_detail, retry_after_s),
      .description = "The seconds to wait before the request is repeated, if they are known." },
};
const struct json_type err_public_type = { JSON_OBJECT_TYPE(struct err_detail, public_keys) };

static const struct json_key detail_keys[] = {
    { JSON_FIELD_BY(NULL, err_public_type) },
    { JSON_FIELD_OPT("quote_len", struct err_detail, quote_len) },
    { JSON_FIELD_OPT("provider_code", struct err_detail, code) },
    { JSON_FIELD_OPT("provider_param", struct err_detail, param) },
};
const struct json_type err_detail_type = { JSON_OBJECT_TYPE(struct err_detail, detail_keys) };

static void put_public(struct json_writer *w, const void *detail)
{
    json_type_write_members(w, &err_public_type, detail);
}

static void put_detail(struct json_writer *w, const void *detail)
{
    json_type_write_members(w, &err_detail_type, detail);
}

struct json_kv err_public_members(const struct err_detail *detail)
{
    return KV_BY(NULL, put_public, detail);
}

struct json_kv err_detail_members(const struct err_detail *detail)
{
    return KV_BY(NULL, put_detail, detail);
}

struct err_detail err_detail_of(struct json_value object)
{
    const struct err_detail none = { .cause = ERR_CAUSE_NONE };
    struct err_detail detail = none;
    return json_decode(&err_detail_type, object, NULL, &detail, NULL) == SHOAL_OK ? detail : none;
}
