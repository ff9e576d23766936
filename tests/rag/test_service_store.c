/* The server synchronises a folder by itself: this program links no client. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "rag/ingest/documents.h"
#include "rag/service/service_store.h"
#include "server/engine.h"
#include "server/front/qdrant/settings.h"
#include "sync/ingest.h"
#include "tests/rag/rest_fixture.h"
#include "tests/support/dir.h"

#include <sys/stat.h>

#define PATH_BYTES 512
#define WAIT_NS UINT64_C(120000000000)

struct fixture {
    struct rest_fixture *models; /* brings the scripted embedder */
    struct metrics *metrics;
    struct engine *engine;
    struct service *service;
    char dir[PATH_BYTES / 2];
    char folder[PATH_BYTES];
};

static int setup(void **state)
{
    static struct fixture f;
    char data[PATH_BYTES];
    struct errbuf why = { 0 };
    if (rest_setup(state, NULL) != 0 || test_dir_make(f.dir, sizeof(f.dir)) != 0) {
        return -1;
    }
    f.models = *state;
    *state = &f;
    (void)snprintf(data, sizeof(data), "%s/data", f.dir);
    (void)snprintf(f.folder, sizeof(f.folder), "%s/notes", f.dir);
    must(metrics_new(&f.metrics), &why);
    const struct engine_config engine = { .data_dir = data,
                                          .roles = ENGINE_GATEWAY | ENGINE_NODE | ENGINE_CATALOG,
                                          .url = "",
                                          .transport = f.models->transport,
                                          .peers = f.models->peers,
                                          .module = &f.models->rag,
                                          .metrics = f.metrics,
                                          .clock = clock_real(),
                                          .rand = rand_system() };
    must(engine_open(&engine, &f.engine, &why), &why);
    must(engine_wait_ready(f.engine, clock_mono_ns(clock_real()) + WAIT_NS, &why), &why);
    const struct service_config service = { .gateway = engine_gateway(f.engine),
                                            .keys = { .full = "full", .read_only = "reader" } };
    must(service_new(&service, &f.service), &why);
    return mkdir(f.folder, 0700);
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    engine_stop(f->engine);
    service_free(f->service);
    engine_close(f->engine);
    metrics_free(f->metrics);
    test_dir_remove(f->dir);
    *state = f->models;
    return rest_teardown(state);
}

static void create_collection(const struct fixture *f)
{
    struct arena arena;
    struct json_doc *body = NULL;
    struct collection_settings settings;
    struct errbuf why = { 0 };
    const struct query_context ctx = { .clock = clock_real(),
                                       .deadline_ns = clock_mono_ns(clock_real()) + WAIT_NS,
                                       .arena = &arena };
    arena_init(&arena, 8U << 20);
    must(json_parse(SLICE_LIT("{}"), &body, &why), &why);
    must(rest_settings_read_for_embedder(json_root(body), "mapper", SCRIPT_DIM, &arena, &settings,
                                         &why),
         &why);
    must(documents_create(engine_gateway(f->engine), SLICE_LIT("notes"), &settings, &ctx, &why),
         &why);
    json_free(body);
    arena_release(&arena);
}

/* Removes the file if there is no text. */
static void set_file(const struct fixture *f, const char *name, const char *text)
{
    char path[2 * PATH_BYTES];
    (void)snprintf(path, sizeof(path), "%s/%s", f->folder, name);
    if (text == NULL) {
        assert_int_equal(remove(path), 0);
        return;
    }
    FILE *file = fopen(path, "we");
    assert_non_null(file);
    assert_true(fputs(text, file) >= 0 && fclose(file) == 0);
}

/* The router forgets a worker that is silent, so each step of a pass registers it again. */
static bool keep_embedder(void *models, const struct ingest_event *event)
{
    if (event->kind == INGEST_FAILED) {
        (void)fprintf(stderr, "%s: %s\n", event->path, event->text);
    }
    register_script(models);
    return true;
}

static void assert_pass(struct fixture *f, const char *credential, enum shoal_err wanted,
                        struct ingest_sums sums)
{
    const char *const paths[] = { f->folder };
    const struct service_store to = service_store_of(f->service, "notes", credential);
    struct ingest in = { .config = { &to.store, paths, 1, .sync = true, .event = keep_embedder,
                                     .arg = f->models } };
    struct errbuf why = { 0 };
    const enum shoal_err rc = ingest_pass(&in, &why);
    const struct ingest_sums found = in.sums;
    ingest_release(&in);
    if (rc != wanted) {
        fail_msg("%s", err_why(&why, rc));
    }
    assert_memory_equal(&found, &sums, sizeof(sums));
}

static void test_a_folder_is_synchronised_with_the_rights_of_its_caller(void **state)
{
    struct fixture *f = *state;
    set_file(f, "larch.md", "# Larch\n\nIt sheds its needles.\n");
    set_file(f, "fir.html", "<title>Fir</title><p>It keeps them.");
    set_file(f, "oak.txt", "An oak has leaves.\n");
    assert_pass(f, NULL, SHOAL_ENOTFOUND, (struct ingest_sums){ .stored = 0 });
    create_collection(f);
    assert_pass(f, NULL, SHOAL_OK, (struct ingest_sums){ .stored = 3, .chunks = 3, .added = 3 });
    assert_pass(f, "reader", SHOAL_OK, (struct ingest_sums){ .unchanged = 3 });

    set_file(f, "larch.md", "# Larch\n\nIt turns yellow first.\n");
    set_file(f, "oak.txt", NULL);
    assert_pass(f, "nobody's", SHOAL_ENOKEY, (struct ingest_sums){ .stored = 0 });
    assert_pass(f, "reader", SHOAL_EDENIED, (struct ingest_sums){ .unchanged = 1 });
    assert_pass(f, "full", SHOAL_OK,
                (struct ingest_sums){
                    .stored = 1, .chunks = 1, .unchanged = 1, .removed = 1, .replaced = 1 });
    assert_pass(f, NULL, SHOAL_OK, (struct ingest_sums){ .unchanged = 2 });
    mutex_lock(&f->models->script.mutex);
    const unsigned embedded = f->models->script.embedded;
    mutex_unlock(&f->models->script.mutex);
    assert_int_equal(embedded, 4);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_folder_is_synchronised_with_the_rights_of_its_caller,
                                        setup, teardown),
    };
    return cmocka_run_group_tests_name("service_store", tests, NULL, NULL);
}
