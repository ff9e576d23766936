/* Stands in the core build for ingest/ and eval/. */
#include "client/eval/call.h"
#include "client/handle.h"

int shoal_ingest(struct shoal *db, const char *collection, const struct shoal_ingest *what,
                 bool (*event)(void *arg, const struct shoal_ingest_event *event), void *arg,
                 struct shoal_ingested *out, char *why)
{
    struct errbuf err = { 0 };
    (void)db, (void)collection, (void)what, (void)event, (void)arg;
    if (out != NULL) {
        *out = (struct shoal_ingested){ 0 };
    }
    return handle__finish(err_set(&err, SHOAL_EUNSUPPORTED, CORE_LACKS, "documents"), &err, why);
}

int shoal_add(struct shoal *db, const char *collection, const struct shoal_add *what,
              bool (*event)(void *arg, const struct shoal_ingest_event *event), void *arg,
              struct shoal_ingested *out, char *why)
{
    (void)what;
    return shoal_ingest(db, collection, NULL, event, arg, out, why);
}

int shoal_mirror(struct shoal *db, const char *collection, const struct shoal_mirror *what,
                 bool (*event)(void *arg, const struct shoal_ingest_event *event), void *arg,
                 struct shoal_mirrored *out, char *why)
{
    (void)what;
    if (out != NULL) {
        *out = (struct shoal_mirrored){ 0 };
    }
    return shoal_ingest(db, collection, NULL, event, arg, NULL, why);
}

int shoal_eval(const struct shoal_eval *what, char **json, char **text, char *why)
{
    (void)what;
    *json = *text = NULL;
    return shoal_ingest(NULL, NULL, NULL, NULL, NULL, NULL, why);
}
