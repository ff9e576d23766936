/* What the table of commands prints, accepts and refuses is what the releases do. */
#include "tests/server/catalog/catalog_fixture.h"

#include "server/catalog/catalog_plan.h"
#include "server/catalog/catalog_replicas.h"

#include <string.h>

#define SUM "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

/* They are applied in this order to a map with one node and the collection "a". */
static const struct {
    const char *command;
    enum shoal_err rc;
    const char *refusal;
} cases[] = {
    /* A target that is missing comes before a member that is. */
    { "{'do':'move','shard':16}", SHOAL_EPROTO, "lacks its collection or its shard" },
    { "{'do':'move','name':'b','shard':16}", SHOAL_ENOTFOUND, "`b`" },
    { "{'do':'move','name':'a','shard':16}", SHOAL_EPROTO, "lacks its nodes" },
    { "{'do':'add_key','name':'b','key':null}", SHOAL_EPROTO, "lacks its collection or its key" },
    { "{'do':'delete','name':'a','first_shard':'x'}", SHOAL_EPROTO, "is no number" },
    { "{'do':'give_up','name':'a','shard':16}", SHOAL_ECONFLICT, "has no two replicas" },
    { "{'do':'forget'}", SHOAL_EPROTO, "unknown catalog command" },
    /* Lists need not be arrays, and some may have elements that are no numbers. */
    { "{'do':'settle','name':'a','shard':16}", SHOAL_OK, "" },
    { "{'do':'settle','name':'a','shard':16,'members':{'x':1}}", SHOAL_OK, "" },
    { "{'do':'settle','name':'a','shard':16,'members':[1,'x']}", SHOAL_ECONFLICT, "by now" },
    { "{'do':'plan','steps':7}", SHOAL_OK, "" },
    { "{'do':'plan','steps':{'x':{'shard':16}}}", SHOAL_EPROTO, "a plan has" },
    { "{'do':'ledger','now':1,'takings':[1,2,3,0,0,4,'x',0,0,0,0,0]}", SHOAL_ECONFLICT, "others" },
    { "{'do':'ledger','now':1,'takings':[1,2,3,0,0,3,'x',0,0,0,0,0]}", SHOAL_EPROTO, "numbers" },
    /* A member that is optional is passed over if it does not fit. */
    { "{'do':'mark','node':1,'is_full':true,'drains':'x','avoid':[1,'x']}", SHOAL_OK, "" },
    { "{'do':'join','name':'n2','identity':'i','url':'','zone':7,'op':9}", SHOAL_OK, "" },
    { "{'do':'record','kind':'k','name':'r','revision':0,'value':'1'}", SHOAL_OK, "" },
    { "{'do':'tenant','tenant':{'name':'t','revision':0,'parent':'','limits':'','keys':[{'id':"
      "'01234567','sum':'" SUM "','former_until':'x','created':1,'expires':0,'access':'read',"
      "'all_points':true,'collections':['a*'],'limits':''}]}}",
      SHOAL_OK, "" },
};

static enum shoal_err apply_text(struct fixture *f, const char *text, size_t failing)
{
    struct buf command = buf_make(CATALOG_COMMAND_MAX);
    for (const char *at = text; *at != '\0'; at++) {
        (void)buf_append_char(&command, (char)(*at == '\'' ? '"' : *at));
    }
    test_heap_fail_at(failing);
    return apply(f, &command);
}

/* A copy that took its own lack of memory for a malformed command would diverge. */
static void test_commands_are_judged_alike_with_and_without_memory(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(create(f, "a"), SHOAL_OK);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        enum shoal_err rc = SHOAL_ENOMEM;
        for (size_t n = 0; n < TEST_ALLOCS_MAX && rc == SHOAL_ENOMEM; n++) {
            rc = apply_text(f, cases[i].command, n);
        }
        test_heap_fail_never();
        assert_int_equal(rc, cases[i].rc);
        assert_non_null(strstr(f->why.text, cases[i].refusal));
    }
    assert_true(f->map->nodes[0].is_full && !f->map->nodes[0].drains);
    assert_kept(f);
}

static void assert_printed(struct buf *command, const char *text)
{
    assert_string_equal(buf_cstr(command), text);
    buf_reset(command);
}

static void test_members_are_printed_in_the_order_of_the_releases(void **state)
{
    SCOPED(buf_release) struct buf out = buf_make(CATALOG_COMMAND_MAX);
    (void)state;
    (void)catalog_command_mark(&out, 2, CATALOG_MARK_FULL, false);
    assert_printed(&out, "{\"do\":\"mark\",\"node\":2,\"is_full\":false}");
    (void)catalog_command_remove_node(&out, 2, false, false);
    assert_printed(&out, "{\"do\":\"remove_node\",\"node\":2,\"moves\":false}");
    (void)catalog_command_plan(&out, NULL, 0);
    assert_printed(&out, "{\"do\":\"plan\",\"steps\":[]}");
    (void)catalog_command_delete(&out, SLICE_LIT("a"), 0);
    assert_printed(&out, "{\"do\":\"delete\",\"name\":\"a\",\"knows_readers\":true}");
}

static void test_a_map_with_a_nul_in_a_name_is_refused(void **state)
{
    struct fixture *f = *state;
    SCOPED(buf_release) struct buf text = buf_make(CATALOG_TEXT_MAX);
    struct catalog_map *m = NULL;
    assert_int_equal(create(f, "a_XXXXXX"), SHOAL_OK);
    assert_int_equal(catalog_map_print(f->map, &text), SHOAL_OK);
    memcpy(strstr(buf_cstr(&text), "XXXXXX"), "\\u0000", 6);
    assert_int_equal(catalog_map_parse(buf_slice(&text), &m, NULL), SHOAL_ECORRUPT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_commands_are_judged_alike_with_and_without_memory,
                                        setup, teardown),
        cmocka_unit_test(test_members_are_printed_in_the_order_of_the_releases),
        cmocka_unit_test_setup_teardown(test_a_map_with_a_nul_in_a_name_is_refused, setup,
                                        teardown),
    };
    return cmocka_run_group_tests_name("catalog_command", tests, NULL, NULL);
}
