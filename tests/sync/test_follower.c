/* Follower: real folders and a made-up origin, against a store in memory that can hold a request.
 */
#include "sync/follower_private.h"

#include "base/mem.h"
#include "tests/support/dir.h"
#include "tests/support/until.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/inotify.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cmocka.h>

#define KEPT_MAX 1024

static struct follower_rig {
    char dir[256], path[PATH_MAX], stamps[300];
    struct document_store store;
    struct follower_root root;
    struct follower_config config;
    struct follower *follower;
    struct mutex mutex;
    struct kept_document {
        char id[300], source[600], hash[20], reader[200], text[60];
        uint64_t size;
    } kept[KEPT_MAX];
    atomic_int calls, puts, embedded, originals, fetches, held;
    const char *_Atomic holds; /* A request that stores this text waits. */
    atomic_bool is_down, is_partial, lacks_watches;
    const char *_Atomic objects[8]; /* "name=text" */
    size_t live;
} rig;

/* --- the store -------------------------------------------------------------------------------- */

static struct kept_document *kept(struct slice id)
{
    for (size_t i = 0; i < KEPT_MAX; i++) {
        if (slice_is(id, rig.kept[i].id)) {
            return &rig.kept[i];
        }
    }
    return NULL;
}

#define KEEP(name) (void)slice_put(d->name, sizeof(d->name), 0, json_string_or(v, #name, ""))

static void put(struct json_value v)
{
    const struct slice text = json_string_or(v, "text", "");
    struct kept_document *d = kept(json_string_or(v, "id", ""));
    bool is_new = true;
    rig.originals += json_string_or(v, "file", "").len > 0;
    if (text.len == 0) {
        return;
    }
    for (size_t i = 0; i < KEPT_MAX; i++) {
        is_new = is_new && !slice_is(text, rig.kept[i].text);
    }
    rig.embedded += is_new;
    rig.puts++;
    d = d == NULL ? kept(SLICE_LIT("")) : d;
    KEEP(id), KEEP(source), KEEP(hash), KEEP(reader), KEEP(text);
    d->size = json_u64_or(v, "size", 0);
}

static void show(struct json_writer *w, const struct kept_document *d)
{
    if (d != NULL && d->id[0] != '\0') {
        json_begin_object(w);
        json_member_str(w, "id", d->id);
        json_member_str(w, "source", d->source);
        json_member_str(w, "hash", d->hash);
        json_member_str(w, "reader", d->reader);
        json_member_str(w, "stored", "2020-01-01T00:00:00Z");
        json_member_u64(w, "size", d->size);
        json_end_object(w);
    }
}

static void answer(enum store_operation operation, struct json_value body, struct json_writer *w)
{
    struct json_value v;
    if (!json_get(body, "documents", &v)) {
        for (size_t i = 0; i < KEPT_MAX; i++) {
            show(w, &rig.kept[i]);
        }
        return;
    }
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &v);) {
        struct slice id;
        struct kept_document *d = json_string(v, &id) ? kept(id) : NULL;
        if (operation == STORE_PUT) {
            put(v);
            json_put_raw(w, SLICE_LIT("{\"chunks\":1,\"file\":{}}"));
        } else if (operation == STORE_LIST) {
            show(w, d);
        } else if (d != NULL && operation == STORE_DELETE) {
            memset(d, 0, sizeof(*d));
        }
    }
}

static enum shoal_err call(const struct document_store *s, enum store_operation operation,
                           const struct buf *request, struct json_doc **doc,
                           struct json_value *reply, struct errbuf *why)
{
    struct json_doc *body = NULL;
    struct json_writer w;
    struct buf out;
    const char *holds = rig.holds;
    *doc = NULL;
    rig.calls++;
    if (rig.is_down || json_parse(buf_slice(request), &body, why) != SHOAL_OK) {
        return err_set(why, SHOAL_EIO, "the store is down");
    }
    if (holds != NULL && memmem(request->data, request->len, holds, strlen(holds)) != NULL) {
        for (rig.held++; rig.holds != NULL;) {
            clock_pause_until(s->clock, clock_mono_ns(s->clock) + 1000000);
        }
    }
    json_begin_body(&w, &out, 1U << 24);
    json_open_array(&w, "documents");
    mutex_lock(&rig.mutex);
    answer(operation, json_root(body), &w);
    mutex_unlock(&rig.mutex);
    json_end_array(&w);
    json_end_object(&w);
    const enum shoal_err rc = json_parse(buf_slice(&out), doc, why);
    *reply = json_root(*doc);
    json_free(body);
    buf_release(&out);
    return rc;
}

static enum shoal_err find(const struct document_store *s, bool *is_there, struct errbuf *why)
{
    (void)s, (void)why;
    *is_there = true;
    return SHOAL_OK;
}

/* --- the origin ------------------------------------------------------------------------------- */

static enum shoal_err list(struct origin *o, origin_take_fn *take, void *arg, struct errbuf *why)
{
    enum shoal_err rc = SHOAL_OK;
    (void)o;
    for (size_t i = 0; i < 8 && rc == SHOAL_OK; i++) {
        const char *object = rig.objects[i];
        if (object != NULL) {
            const struct slice text = slice_from_str(strchr(object, '=') + 1);
            const struct slice name = { object, strcspn(object, "=") };
            rc = take(arg,
                      &(struct origin_entry){ name, text, text.len, 0, slice_is(text, "closed") });
        }
    }
    return rig.is_partial ? err_set(why, SHOAL_EIO, "the line broke") : rc;
}

static enum shoal_err fetch(struct origin *o, const char *name, uint64_t bytes_max, int fd,
                            struct errbuf *why)
{
    (void)o, (void)bytes_max, (void)why;
    rig.fetches++;
    for (size_t i = 0; i < 8; i++) {
        const char *object = rig.objects[i];
        if (object != NULL && strncmp(object, name, strlen(name)) == 0 &&
            object[strlen(name)] == '=') {
            return dprintf(fd, "%s", object + strlen(name) + 1) > 0 ? SHOAL_OK : SHOAL_EIO;
        }
    }
    return SHOAL_ENOTFOUND;
}

/* --- the rig ---------------------------------------------------------------------------------- */

int inotify_add_watch(int fd, const char *name, uint32_t mask)
{
    errno = ENOSPC;
    return rig.lacks_watches ? -1 : (int)syscall(SYS_inotify_add_watch, fd, name, mask);
}

static void sh(const char *command)
{
    char line[1024];
    (void)snprintf(line, sizeof(line), "set -e; cd '%s'; %s", rig.dir, command);
    assert_int_equal(system(line), 0); /* style: the test's own words */
}

static enum shoal_err catch_up(enum follower_stage stage)
{
    return follower_catch_up(rig.follower, stage, until_now_ns() + (120 * NS_PER_S), NULL);
}

static void stop(void)
{
    follower_free(rig.follower);
    rig.follower = NULL;
}

static void restart(void)
{
    stop();
    assert_int_equal(follower_start(&rig.config, &rig.follower, NULL), SHOAL_OK);
    assert_int_equal(catch_up(FOLLOWER_ALL), SHOAL_OK);
}

/* Catches up as a search does. */
static bool has(const char *id, const char *text)
{
    assert_int_equal(catch_up(FOLLOWER_CURRENT), SHOAL_OK);
    mutex_lock(&rig.mutex);
    const struct kept_document *d = kept(slice_from_str(id));
    const bool is_so = d != NULL && strstr(d->text, text) != NULL;
    mutex_unlock(&rig.mutex);
    return is_so;
}

static const struct follower_state *now(void)
{
    static struct follower_state state;
    follower_get_state(rig.follower, &state);
    return &state;
}

static void match_note(void *arg, const struct follower_note *note)
{
    const char **wanted = arg;
    *wanted = *wanted == NULL || strstr(note->text, *wanted) != NULL ? NULL : *wanted;
}

static bool has_told(const char *text)
{
    (void)follower_notes(rig.follower, 0, match_note, &text);
    return text == NULL;
}

static int setup(void **state)
{
    (void)state;
    memset(&rig, 0, sizeof(rig));
    rig.live = mem_live();
    mutex_init(&rig.mutex);
    assert_int_equal(test_dir_make(rig.dir, sizeof(rig.dir)), 0);
    sh("mkdir -p n/sub; echo Apples >n/a.txt; echo Bread >n/sub/b.txt");
    (void)snprintf(rig.stamps, sizeof(rig.stamps), "%s/n", rig.dir);
    rig.root = (struct follower_root){ .path = realpath(rig.stamps, rig.path), .name = "n" };
    (void)snprintf(rig.stamps, sizeof(rig.stamps), "%s/stamps", rig.dir);
    rig.store = (struct document_store){
        .clock = clock_real(), .find = find, .call = call, .defers = true
    };
    rig.config = (struct follower_config){ .store = &rig.store,
                                           .roots = &rig.root,
                                           .roots_len = 1,
                                           .stamps_path = rig.stamps,
                                           .scratch_dir = rig.dir,
                                           .interval_ms = 3600000,
                                           .owns_collection = true,
                                           .follows_links = true };
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    rig.holds = NULL;
    stop();
    mutex_release(&rig.mutex);
    test_dir_remove(rig.dir);
    return mem_live() == rig.live ? 0 : -1;
}

/* --- tests ------------------------------------------------------------------------------------ */

static void test_changes_hold_at_the_next_call(void **state)
{
    (void)state;
    sh("mkdir .git; echo Odd >\"$(printf 'n/\\377.txt')\"; echo Far >far.txt; ln -s ../far.txt n");
    restart();
    sh("echo Apricot >n/a.txt; mkdir -p n/x/y; echo Corn >n/x/y/c.txt; echo Near >far.txt");
    assert_true(has("n/a.txt", "Apricot") && has("n/x/y/c.txt", "Corn") &&
                has("n/far.txt", "Near"));
    sh("echo y/ | iconv -t UTF-16 >n/.shoalignore");
    assert_true(!has("n/x/y/c.txt", "") && has_told("left out by .shoalignore"));
    sh("echo a.txt >.gitignore");
    assert_false(has("n/a.txt", ""));
    sh("rm -r n/.shoalignore n/sub; echo Soup >n/sub");
    assert_true(has("n/x/y/c.txt", "Corn") && !has("n/sub/b.txt", ""));
    const int puts = rig.puts;
    restart();
    assert_true(rig.puts == puts && now()->sums.unchanged == 0 && now()->success_ns > 0);
    sh("rm -r n");
    assert_true(!has("n/far.txt", "") && now()->documents == 0);
}

static void test_only_a_periodic_look_sees_what_no_event_names(void **state)
{
    (void)state;
    sh("ln n/a.txt twin");
    restart();
    sh("echo Almonds >twin; echo Corn >n/c.txt");
    assert_true(has("n/c.txt", "Corn") && has("n/a.txt", "Apples"));
    until(follower_is_current(rig.follower));
    rig.config.interval_ms = 5;
    restart();
    sh("echo Anise >>twin");
    until(has("n/a.txt", "Anise"));
    const int calls = rig.calls;
    const uint64_t success_ns = now()->success_ns;
    until(now()->success_ns > success_ns + (NS_PER_S / 20));
    assert_int_equal(rig.calls, calls);
}

static void test_renamed_files_keep_their_vectors(void **state)
{
    (void)state;
    rig.config.keep_originals = true;
    sh("for i in $(seq 150); do echo Load $i >n/sub/$i.txt; done");
    restart();
    assert_int_equal(rig.originals, 152);
    sh("mv n/sub n/bus");
    assert_true(has("n/bus/7.txt", "Load 7") && !has("n/sub/7.txt", ""));
    sh("rm n/bus/7.txt");
    assert_false(has("n/bus/7.txt", ""));
    stop();
    sh("mv n m");
    rig.path[strlen(rig.path) - 1] = 'm';
    rig.root.name = "m";
    restart();
    assert_true(has("m/a.txt", "Apples") && now()->documents == 151 && rig.embedded == 152);
}

static void test_a_batch_under_way_holds_nothing_up_and_brings_nothing_back(void **state)
{
    (void)state;
    restart();
    rig.holds = "Load";
    sh("mkdir in; for i in $(seq 600); do echo Load $i >in/$i.txt; done; mv in n");
    assert_true(has("n/a.txt", ""));
    until(rig.held > 0);
    sh("echo Apricot >n/a.txt; rm n/sub/b.txt");
    assert_true(has("n/a.txt", "Apricot") && !has("n/sub/b.txt", ""));
    sh("echo in >n/.shoalignore");
    const uint64_t soon_ns = until_now_ns() + (NS_PER_S / 10);
    assert_int_equal(follower_catch_up(rig.follower, FOLLOWER_REMOVALS, soon_ns, NULL),
                     SHOAL_EUNAVAILABLE);
    rig.holds = NULL;
    assert_int_equal(catch_up(FOLLOWER_ALL), SHOAL_OK);
    for (size_t i = 0; i < KEPT_MAX; i++) {
        assert_null(strstr(rig.kept[i].text, "Load"));
    }
}

static void test_what_is_away_stays_and_what_is_deleted_goes(void **state)
{
    static const char *const outages[][2] = {
        { "mv n away", "mv away n" },
        { "mv n away; mkdir n", "mv -T away n" },
        { "mv n/sub away; mkdir n/sub", "mv -T away n/sub" },
        { "truncate -s 2M n/sub/.gitignore", "rm n/sub/.gitignore" },
    };
    (void)state;
    restart();
    for (size_t i = 0; i < 4; i++) {
        stop();
        sh(outages[i][0]);
        restart();
        assert_true(has("n/sub/b.txt", "") && has_told("nothing is removed"));
        assert_true(now()->problem[0] != '\0' && now()->failures == 1 && now()->success_ns == 0);
        sh(outages[i][1]);
        assert_true(has("n/sub/b.txt", "") && now()->problem[0] == '\0' && now()->failures == 0);
    }
    sh(outages[1][0]);
    assert_true(has("n/a.txt", "") && now()->problem[0] != '\0');
    sh("mv -T away n; rm n/sub/b.txt");
    assert_true(!has("n/sub/b.txt", "") && rig.puts == 2);
    stop();
    sh("rm -r n/*");
    restart();
    assert_true(!has("n/a.txt", "") && now()->problem[0] == '\0');
}

static void test_a_new_folder_in_the_place_of_a_moved_one_is_no_mount_point(void **state)
{
    (void)state;
    restart();
    sh("mv n/sub n/done; mkdir n/sub");
    assert_true(has("n/done/b.txt", "") && !has("n/sub/b.txt", "") && now()->problem[0] == '\0');
}

static void test_a_removal_that_fails_is_an_error_until_it_is_stored(void **state)
{
    (void)state;
    (void)slice_put(rig.path, sizeof(rig.path), strlen(rig.path), SLICE_LIT("/a.txt"));
    restart();
    sh("echo Apricot >n/a.txt");
    assert_true(has("n", "Apricot"));
    rig.is_down = true;
    sh("rm n/a.txt");
    assert_int_equal(catch_up(FOLLOWER_CURRENT), SHOAL_EUNAVAILABLE);
    rig.is_down = false;
    assert_false(has("n", ""));
}

static void test_lost_events_are_told_and_made_up_for(void **state)
{
    (void)state;
    restart();
    mutex_lock(&rig.follower->mutex); /* No turn takes the events meanwhile. */
    for (int i = 0; i < 18000; i++) {
        char path[600];
        (void)snprintf(path, sizeof(path), "%s/n/.%0250d", rig.dir, i % 2);
        assert_int_equal(i < 2 ? mkdir(path, 0700) : chmod(path, 0700), 0);
    }
    sh("rm n/a.txt");
    mutex_unlock(&rig.follower->mutex);
    assert_true(!has("n/a.txt", "") && has_told("too much has changed"));
    rig.lacks_watches = true;
    restart();
    sh("rm n/sub/b.txt");
    assert_true(!has("n/sub/b.txt", "") && has_told("max_user_watches") && !now()->is_watching);
    rig.lacks_watches = false;
    assert_true(catch_up(FOLLOWER_ALL) == SHOAL_OK && now()->is_watching);
}

static void test_a_source_leaves_links_and_the_documents_of_others(void **state)
{
    (void)state;
    rig.config.owns_collection = rig.config.follows_links = false;
    rig.kept[0] = (struct kept_document){ .id = "n/a.txt", .text = "Theirs" };
    rig.kept[1] = (struct kept_document){ .id = "n/z.txt", .text = "Theirs" };
    sh("echo Secret >s.txt; ln -s ../s.txt n; ln -s .. n/up");
    restart();
    assert_true(has("n/a.txt", "Theirs") && has_told("from elsewhere") && has_told("a link"));
    assert_true(now()->documents == 1 && follower__open(rig.follower, &rig.root, "n/up/s.txt") < 0);
    mutex_lock(&rig.mutex);
    rig.kept[2].source[0] = '\0'; /* Somebody replaces the follower's document. */
    mutex_unlock(&rig.mutex);
    sh("rm n/a.txt n/sub/b.txt");
    assert_true(has("n/a.txt", "") && has("n/z.txt", "") && has("n/sub/b.txt", ""));
    assert_int_equal(now()->failures, 0);
}

static void test_an_origin_is_asked_only_for_what_has_changed(void **state)
{
    static struct origin origin = { .list = list, .fetch = fetch };
    static const char *const objects[] = {
        "a.txt=Apples",        "hr/b.txt=Pay",      "../c.txt=Up", "/d\n\377.txt=Odd",
        "e.txt=Much too long", ".git/f.txt=Hidden", "hr/=",        "g.log=Log"
    };
    (void)state;
    for (size_t i = 0; i < 8; i++) {
        rig.objects[i] = objects[i];
    }
    rig.root = (struct follower_root){ .path = "s3://bucket", .name = "" };
    rig.config = (struct follower_config){ .store = &rig.store,
                                           .roots = &rig.root,
                                           .roots_len = 1,
                                           .origin = &origin,
                                           .exclude = "*.log",
                                           .scratch_dir = rig.dir,
                                           .file_bytes_max = 10,
                                           .interval_ms = 3600000 };
    restart();
    assert_true(rig.fetches == 2 && now()->failures == 3);
    rig.objects[0] = NULL;
    rig.is_partial = true;
    restart();
    assert_true(rig.fetches == 2 && has("a.txt", "") && strstr(now()->problem, "broke") != NULL);
    rig.objects[1] = "hr/b.txt=Fee";
    rig.is_partial = false;
    follower_look(rig.follower);
    assert_true(has("hr/b.txt", "Fee") && !has("a.txt", "") && now()->problem[0] == '\0');
}

static void follow_objects(const char *const objects[8])
{
    static struct origin origin = { .list = list, .fetch = fetch };
    for (size_t i = 0; i < 8; i++) {
        rig.objects[i] = objects[i];
    }
    rig.root = (struct follower_root){ .path = "s3://bucket", .name = "s" };
    rig.config.origin = &origin;
    rig.config.owns_collection = false;
    restart();
}

static void look_again(void)
{
    follower_look(rig.follower);
    assert_int_equal(catch_up(FOLLOWER_ALL), SHOAL_OK);
}

static void test_an_origin_has_the_selection_of_a_folder(void **state)
{
    (void)state;
    rig.config.ocr = "off";
    follow_objects((const char *const[8]){ "x/b.txt=Bread", "x/.gitignore=b.txt", "x.txt=Xylem",
                                           "x.txt.bak=Old", "y/c.txt=Corn", "film.MP4=Film",
                                           "photo.jpg=Photo", ".shoalignore=y/" });
    assert_true(has("s/x.txt", "Xylem") && now()->documents == 1 && now()->failures == 0);
    assert_true(has_told("left out by .shoalignore: s/y/") && has_told("not fetched"));
    look_again();
    assert_true(rig.fetches == 3 && now()->sums.left_out == 2);
    rig.objects[7] = ".shoalignore=/x.*";
    look_again();
    assert_true(has("s/y/c.txt", "Corn") && now()->documents == 1 && rig.fetches == 5);
    rig.objects[7] = NULL; /* A listing that breaks off may lack the ignore file. */
    rig.is_partial = true;
    look_again();
    assert_true(now()->documents == 1 && rig.fetches == 5);
}

static void test_an_unlisted_folder_protects_only_its_own_documents(void **state)
{
    (void)state;
    follow_objects(
        (const char *const[8]){ "a/a.txt=Apples", "b/b.txt=Bread", "a=File", "v/=closed" });
    assert_true(now()->documents == 3 && now()->failures == 1 && now()->problem[0] == '\0');
    rig.objects[0] = "a/=closed";
    rig.objects[1] = "c/b.txt=Bread";
    look_again();
    assert_true(has("s/a/a.txt", "") && has("s/a", "") && has("s/c/b.txt", ""));
    until(!has("s/b/b.txt", ""));
    assert_non_null(strstr(now()->problem, "s3://bucket/a: it cannot be listed"));
    rig.objects[0] = rig.objects[3] = NULL;
    look_again();
    assert_true(now()->documents == 2 && now()->failures == 0 && now()->problem[0] == '\0');
}

static void test_a_name_that_comes_twice_is_a_failure_while_it_does(void **state)
{
    (void)state;
    follow_objects((const char *const[8]){ "a.txt=Apples", "a.txt=Ants", "d/=", "d/=" });
    assert_true(has("s/a.txt", "Apples") && has_told("several files") &&
                has_told("several folders"));
    rig.objects[0] = "a.txt=Ants"; /* The order of a listing means nothing. */
    rig.objects[1] = "a.txt=Apples";
    restart();
    assert_true(rig.fetches == 1 && now()->failures == 2);
    rig.objects[1] = rig.objects[2] = NULL;
    look_again();
    assert_true(has("s/a.txt", "Ants") && now()->failures == 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_changes_hold_at_the_next_call),
        TEST(test_only_a_periodic_look_sees_what_no_event_names),
        TEST(test_renamed_files_keep_their_vectors),
        TEST(test_a_batch_under_way_holds_nothing_up_and_brings_nothing_back),
        TEST(test_what_is_away_stays_and_what_is_deleted_goes),
        TEST(test_a_new_folder_in_the_place_of_a_moved_one_is_no_mount_point),
        TEST(test_a_removal_that_fails_is_an_error_until_it_is_stored),
        TEST(test_lost_events_are_told_and_made_up_for),
        TEST(test_a_source_leaves_links_and_the_documents_of_others),
        TEST(test_an_origin_is_asked_only_for_what_has_changed),
        TEST(test_an_origin_has_the_selection_of_a_folder),
        TEST(test_an_unlisted_folder_protects_only_its_own_documents),
        TEST(test_a_name_that_comes_twice_is_a_failure_while_it_does),
    };
    return cmocka_run_group_tests_name("follower", tests, NULL, NULL);
}
