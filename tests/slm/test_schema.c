/* What a model can write under a schema, what it cannot, and which schemas are refused. Here "'"
 * stands for a quotation mark. */
#include "base/mem.h"
#include "tests/slm/scripted_model.h"

#define LEN(array) (sizeof(array) / sizeof(*(array)))

static struct scripted_model model;
static struct outcome o;

static int setup_group(void **state)
{
    (void)state;
    scripted_open(&model, CHATML, 1);
    return 0;
}

static int teardown_group(void **state)
{
    (void)state;
    outcome_release(&o);
    scripted_close(&model);
    return mem_live() == 0 ? 0 : -1;
}

static void quote(const char *text, struct buf *out)
{
    buf_init(out, 1U << 20);
    for (; *text != '\0'; text++) {
        (void)buf_append_char(out, (char)(*text == '\'' ? '"' : *text));
    }
    assert_non_null(buf_cstr(out));
}

/* Returns whether the model is let write the value and end. */
static bool can_write(const char *schema, const char *value)
{
    struct buf texts[2];
    quote(schema, &texts[0]);
    quote(value, &texts[1]);
    const struct generator_request request = { .prompt = SLICE_LIT("x"),
                                               .format = OUTPUT_JSON_SCHEMA,
                                               .schema = buf_slice(&texts[0]),
                                               .max_tokens = (uint32_t)texts[1].len + 1 };
    scripted_run(&model, request, texts[1].data, &o);
    const bool can = o.finish == FINISH_STOP && strcmp(o.text.data, texts[1].data) == 0;
    buf_release(&texts[0]);
    buf_release(&texts[1]);
    return can;
}

struct schema_case {
    const char *schema;
    const char *valid[4];
    const char *invalid[6];
};

static void check(const struct schema_case *cases, size_t len)
{
    for (const struct schema_case *c = cases; c < cases + len; c++) {
        for (size_t i = 0; i < LEN(c->valid) && c->valid[i] != NULL; i++) {
            if (!can_write(c->schema, c->valid[i])) {
                fail_msg("%s: %s, not %s. %s", c->schema, o.text.data, c->valid[i], o.why.text);
            }
        }
        for (size_t i = 0; i < LEN(c->invalid) && c->invalid[i] != NULL; i++) {
            if (can_write(c->schema, c->invalid[i]) || o.rc != SHOAL_OK) {
                fail_msg("%s: %s. %s", c->schema, c->invalid[i], o.why.text);
            }
        }
    }
}

static void test_numbers_stay_within_their_bounds(void **state)
{
    (void)state;
    static const struct schema_case cases[] = {
        { "{'type':'integer','minimum':101}", { "101", "1000" }, { "100", "11", "0101", "-200" } },
        { "{'type':'integer','maximum':-10.5}", { "-11" }, { "-10", "0", "-011" } },
        { "{'minimum':0,'exclusiveMaximum':1}",
          { "0", "0.999" },
          { "1", "1.0", "-0.1", "0.99999999999999999" } },
        { "{'minimum':-0.25,'exclusiveMinimum':true}",
          { "-0.2", "3" },
          { "-0.25", "-0.251", "-1" } },
        { "{'exclusiveMinimum':0}", { "0.001" }, { "0", "0.00" } },
        { "{'allOf':[{'multipleOf':4},{'multipleOf':6}]}", { "36", "-12" }, { "18", "12.5" } },
        { "{'type':'number'}", { "-1.5e10" }, { "1e999" } },
    };
    check(cases, LEN(cases));
}

#define TEN "aaaaaaaaaa"
#define SEVENTY TEN TEN TEN TEN TEN TEN TEN

static void test_strings_fit_their_patterns_formats_and_lengths(void **state)
{
    (void)state;
    static const struct schema_case cases[] = {
        { "{'pattern':'^.\\\\d+$'}", { "'ä12'", "'\\'1'" }, { "''1'", "'\\1'", "'a'" } },
        { "{'pattern':'b|^c$'}", { "'abc'", "'c'" }, { "'cc'", "''" } },
        { "{'pattern':'^(?!a)(?=.*z)[^\\\\s]{2,3}$'}",
          { "'bz'" },
          { "'az'", "'bb'", "' z'", "'bbbz'" } },
        { "{'pattern':'^(a*)*$','minLength':2,'maxLength':3}", { "'aa'" }, { "'a'", "'aaaa'" } },
        { "{'format':'date'}",
          { "'2024-02-29'", "'2000-02-29'" },
          { "'1900-02-29'", "'2024-04-31'" } },
        { "{'format':'date-time'}", { "'2024-12-31T23:59:59.5+01:00'" }, { "'2024-12-31'" } },
        { "{'format':'uri','maxLength':2083}", { "'https://a.example/b?c=d#e'" }, { "'a b'" } },
        { "{'format':'email'}", { "'a.b@c.example'" }, { "'a@'" } },
        { "{'minLength':2,'maxLength':71}",
          { "'" SEVENTY "a'", "'\\n\\ud83d\\ude00'" },
          { "'" SEVENTY "aa'", "'\\ud83d\\ude00'", "'a\\ud83d'", "'a\xE0\x80\x80'" } },
        { "{'enum':['a','bb',3],'type':'string','minLength':2}", { "'bb'" }, { "'a'", "3" } },
    };
    check(cases, LEN(cases));
}

static void test_objects_arrays_and_combinations_are_kept(void **state)
{
    (void)state;
    static const struct schema_case cases[] = {
        { "{'properties':{'':{'const':1},'b':false},'required':['c']}",
          { "{'c':[],'':1}" },
          { "{'':1}", "{'c':1,'b':1}", "1" } },
        { "{'additionalProperties':{'type':'null'}}", { "{'a':null,'b':null}" }, { "{'a':1}" } },
        { "{'properties':{'ab':{}},'patternProperties':{'^a':{'const':1}}}",
          { "{'ab':1}" },
          { "{'ab':2}" } },
        { "{'prefixItems':[{'const':1}],'items':{'const':2},'minItems':2}",
          { "[1,2]" },
          { "[1]", "[2,2]" } },
        { "{'items':{'$ref':'#'},'maxItems':2}", { "[[],[[]]]" }, { "[[],[],[]]", "[1]" } },
        { "{'$ref':'#/$defs/a~1b','maximum':2,'$defs':{'a/b':{'minimum':2}}}",
          { "2" },
          { "1", "3" } },
        { "{'properties':{'a':{},'b':{}},'oneOf':[{'required':['a']},{'required':['b']}]}",
          { "{'a':1}", "{'b':1}" },
          { "{}", "{'a':1,'b':1}" } },
        { "{'oneOf':[{'properties':{'k':{'const':1},'n':{'$ref':'#'}},'required':['k']},"
          "{'properties':{'k':{'const':2},'n':{'$ref':'#'}},'required':['k']}]}",
          { "{'k':1,'n':{'k':2}}" },
          { "{'k':3}" } },
        { "{'type':['boolean','null'],'not':{'const':true}}", { "false", "null" }, { "true" } },
    };
    check(cases, LEN(cases));
}

static void assert_refused(const char *schema, const char *reason)
{
    assert_false(can_write(schema, "1"));
    if (o.rc != SHOAL_EINVAL || strstr(o.why.text, reason) == NULL) {
        fail_msg("%.200s: \"%s\", not %s", schema, o.why.text, reason);
    }
}

static void test_what_cannot_be_enforced_is_refused_by_name(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        { "{'properties':{'a':{'uniqueItems':true}}}", "property \"a\": \"uniqueItems\"" },
        { "{'oneOf':[{'type':'integer'},{'type':'number'}]}", "\"oneOf\"" },
        { "{'type':'string','not':{'const':'a'}}", "\"not\"" },
        { "{'if':{}}", "\"if\"" },
        { "{'multipleOf':0.01}", "\"multipleOf\"" },
        { "{'minProperties':1}", "\"minProperties\"" },
        { "{'pattern':'(a)\\\\1'}", "backreference" },
        { "{'format':'regex'}", "\"format\"" },
        { "{'$ref':'other.json'}", "\"$ref\"" },
        { "{'type':'text'}", "\"type\"" },
        { "{'minimum':2,'maximum':1}", "no value fits" },
        { "{'pattern':'^a$','minLength':2}", "no value fits" },
        { "[", "no JSON" },
    };
    for (size_t i = 0; i < LEN(cases); i++) {
        assert_refused(cases[i][0], cases[i][1]);
    }
}

static void assert_repeated_refused(const char *begin, const char *part, int times, const char *end,
                                    const char *reason)
{
    struct buf schema;
    buf_init(&schema, 1U << 20);
    (void)buf_append_str(&schema, begin);
    for (int i = 0; i < times; i++) {
        (void)buf_printf(&schema, "'%d'%s", i, part);
    }
    (void)buf_append_str(&schema, end);
    assert_refused(buf_cstr(&schema), reason);
    buf_release(&schema);
}

static void test_what_would_stall_the_model_is_refused(void **state)
{
    (void)state;
    assert_refused("{'$ref':'#'}", "nested");
    assert_refused("{'anyOf':[{'items':{'$ref':'#'}},{'items':{'$ref':'#'},'maxItems':3}]}",
                   "alternatives are open at once");
    assert_refused("{'pattern':'(a|b)*a(a|b){30}$'}", "too many rules");
    assert_refused("{'pattern':'a{99999999999}'}", "too many parts");
    assert_repeated_refused("{'enum':[", ",", 3000, "1]}", "2048 values");
    assert_repeated_refused("{'properties':{", ":{},", 1000, "'a':{}}}", "too large");
    assert_repeated_refused("{'examples':[", ",", 40000, "1]}", "bytes");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_numbers_stay_within_their_bounds),
        cmocka_unit_test(test_strings_fit_their_patterns_formats_and_lengths),
        cmocka_unit_test(test_objects_arrays_and_combinations_are_kept),
        cmocka_unit_test(test_what_cannot_be_enforced_is_refused_by_name),
        cmocka_unit_test(test_what_would_stall_the_model_is_refused),
    };
    return cmocka_run_group_tests(tests, setup_group, teardown_group);
}
