/* A user's program on the core's engine, run by test_core_build.py. It makes a collection, and
 * prints why it can neither ingest nor ask. */
#include <shoal.h>

#include <stdio.h>

static bool ignore_event(void *arg, const char *json)
{
    (void)arg;
    (void)json;
    return true;
}

static bool is_refused(int status, const char *why)
{
    puts(why);
    return status == SHOAL_E_UNSUPPORTED;
}

int main(int argc, char **argv)
{
    char why[SHOAL_WHY_MAX] = "";
    struct shoal *db = NULL;
    const struct shoal_collection books = { .dim = 2 };
    const struct shoal_ingest files = { .paths = (const char *[]){ "notes" }, .paths_len = 1 };
    const char *question = "{\"question\": \"Why?\"}";
    const bool is_right =
        argc == 2 && shoal_open(argv[1], NULL, &db, why) == SHOAL_E_OK &&
        shoal_collection_create(db, "books", &books, why) == SHOAL_E_OK &&
        is_refused(shoal_ingest(db, "books", &files, NULL, NULL, NULL, why), why) &&
        is_refused(shoal_ask(db, "books", question, 0, ignore_event, NULL, why), why);
    shoal_close(db);
    if (!is_right) {
        (void)fprintf(stderr, "%s\n", why);
    }
    return is_right ? 0 : 1;
}
