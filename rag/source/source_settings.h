/* Source settings: what the catalog keeps of a source. Its record is named COLLECTION/NAME, and has
 * the body of the request that made it. No setting can hold a secret.
 *
 * Threads: pure functions. */
#ifndef SHOAL_RAG_SOURCE_SOURCE_SETTINGS_H
#define SHOAL_RAG_SOURCE_SOURCE_SETTINGS_H

#include "base/json/json_type.h"
#include "server/catalog/source_records.h"

#define SOURCE_NAME_MAX 128
/* Each needs one of the catalog's turns. Sources on demand do not count. */
#define SOURCES_MAX 128

struct source_path {
    const char *path; /* below the address */
    const char *name; /* with which its ids begin */
};

struct source_rule {
    const char *path;
    struct slice readers; /* JSON: a list, or "everybody" */
};

/* All of it lies in the reader's arena. A text that was not given is NULL. */
struct source_settings {
    struct slice json;
    const char *address, *ocr, *encoding, *tenant;
    const char *include, *exclude; /* one pattern a line */
    const char *reuse_from;        /* as put_documents takes a list */
    struct source_path *paths;
    size_t paths_len;
    struct source_rule *rules;
    size_t rules_len;
    bool has_rules, originals, mirror, on_demand, is_escaped, reads_tracked, is_anonymous;
    uint32_t interval_s;
};
extern const struct json_type source_settings_type;

/* Errors are those of json_read. */
SHOAL_MUST_CHECK enum shoal_err source_settings_parse(struct slice json, struct arena *arena,
                                                      struct source_settings *out,
                                                      struct errbuf *why);

#endif
