#include "server/publication/publication_records.h"

#include "base/json/json_codec.h"

#define EVERY_S_MAX 3600U
#define AGE_S_MAX (UINT64_C(3650) * 24 * 3600)

static const struct json_key attachment_keys[] = {
    { JSON_FIELD("address", struct attachment_record, address), .required = true,
      .description = "`/DIR`, `s3://BUCKET/PREFIX` or `https://HOST/PATH`." },
    { JSON_FIELD_OPT("every_s", struct attachment_record, every_s), .min = 1, .max = EVERY_S_MAX,
      .description = "The seconds between two looks for a new publication; 5 by default." },
    { JSON_FIELD_OPT("max_age_s", struct attachment_record, max_age_s), .min = 2, .max = AGE_S_MAX,
      .description = "Reads are refused when no look has succeeded for so many seconds; 600 by "
                     "default." },
    { JSON_FIELD_OPT("encrypted", struct attachment_record, is_encrypted),
      .description = "With `true`, only an encrypted publication is served. Attaching one that is "
                     "encrypted sets it." },
};
const struct json_type attachment_record_type = {
    JSON_OBJECT_TYPE(struct attachment_record, attachment_keys), .manner = JSON_OF_SETTINGS,
    .defaults = &(const struct attachment_record){ .every_s = 5, .max_age_s = 600 }
};

static const struct json_key published_keys[] = {
    { JSON_FIELD("collection", struct published_record, collection), .required = true,
      .description = "The collection's name at that time." },
    { JSON_FIELD("address", struct published_record, address), .required = true,
      .description = "Where it was published." },
    { JSON_FIELD_OPT("published_at", struct published_record, published_at),
      .description = "When the last successful publish began, as a time of RFC 3339. The following "
                     "fields describe that one." },
    { JSON_FIELD_OPT("points", struct published_record, points),
      .description = "The number of its points." },
    { JSON_FIELD_OPT("bytes", struct published_record, bytes),
      .description = "The size of its objects." },
    { JSON_FIELD_OPT("write_mark", struct published_record, write_mark),
      .description = "The collection's `write_mark` in the state that was published." },
    { JSON_FIELD_OPT("encrypted", struct published_record, is_encrypted),
      .description = "`true` if it is encrypted." },
};
const struct json_type published_record_type = { JSON_OBJECT_TYPE(struct published_record,
                                                                  published_keys) };

enum shoal_err publication_record_read(const struct json_type *type, struct slice value, void *out,
                                       struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    memset(out, 0, type->size);
    TRY(json_parse(value, &doc, why));
    return json_decode(type, json_root(doc), NULL, out, NULL) == SHOAL_OK
               ? SHOAL_OK
               : err_set(why, SHOAL_ECORRUPT, "the catalog's record of a publication is damaged");
}

const struct catalog_record *attachment_find(const struct catalog_map *m, struct slice name)
{
    const struct catalog_record *r = catalog_records_find(m, ATTACHMENT_KIND, name);
    return r != NULL && catalog_map_resolve(m, name) == NULL ? r : NULL;
}
