/* Where the tables of a sheet are, and what names their columns. */
#include "base/mem.h"
#include "base/scan.h"
#include "extract/office/sheet.h"
#include "tests/extract/convert.h"

#define COLUMNS 12

/* A row is a line, with commas between its cells. "*" makes it bold, "~" hides it, and a cell "<"
 * is merged with its left neighbour. */
static void put_rows(struct sheet *sheet, const char *rows)
{
    for (struct text_lines l = lines_of(slice_from_str(rows)); lines_next(&l);) {
        struct input_cell cells[COLUMNS];
        const bool is_bold = line_begins(l.line, "*");
        const bool is_hidden = line_begins(l.line, "~");
        size_t len = 0;
        for (struct slice rest = line_from(l.line, is_bold || is_hidden); rest.len > 0; len++) {
            const struct slice text = slice_make(rest.data, strcspn(rest.data, ",\n"));
            const bool is_merged = len > 0 && slice_is(text, "<");
            cells[len] = (struct input_cell){ .text = is_merged ? cells[len - 1].text : text,
                                              .is_bold = is_bold,
                                              .is_merged = is_merged };
            rest = line_from(rest, text.len + 1);
        }
        sheet__row(sheet, l.number, is_hidden, cells, len);
    }
}

/* Leaves in c->text a line for each paragraph and row: "#" before each name, "|" before each cell.
 */
static void lay_out(struct converted *c, const char *rows)
{
    struct sheet *sheet = mem_alloc(sizeof(*sheet));
    *c = (struct converted){ .type = NULL };
    buf_init(&c->text, 1u << 24);
    struct markup *m = markup_new("sheet", take_part, c);
    assert_true(sheet != NULL && m != NULL);
    sheet__begin(sheet, m, SLICE_LIT(""));
    put_rows(sheet, rows);
    assert_int_equal(sheet__end(sheet), SHOAL_OK);
    assert_int_equal(markup_end(m, NULL), SHOAL_OK);
    markup_free(m);
    mem_free(sheet);
    size_t len = 0;
    const char *html = buf_cstr(&c->text);
    for (const char *at = html; *at != '\0'; at += *at == '<' ? strcspn(at, ">") + 1 : 1) {
        const char *sign = *at != '<'                    ? at
                           : strncmp(at, "<th>", 4) == 0 ? "#"
                           : strncmp(at, "<td>", 4) == 0 ? "|"
                                                         : "";
        if (*sign != '\0' && (*sign != '\n' || (len > 0 && html[len - 1] != '\n'))) {
            c->text.data[len++] = *sign;
        }
    }
    c->text.len = len;
}

static void test_tables_and_their_names_are_found(void **state)
{
    (void)state;
    static const char *const rows[][2] = {
        { "Timber\nMarch\nWood,In,Out\nOak,4,2", "Timber\nMarch\n#Wood#In#Out\n|Oak|4|2\n" },
        { "Date:,1 May\nBy:,Ann\nWood,In,Out\nOak,4,2",
          "Date: 1 May\nBy: Ann\n#Wood#In#Out\n|Oak|4|2\n" },
        { "Region,2023,2024\nNorth,51,53", "#Region#2023#2024\n|North|51|53\n" },
        { "Size,36,38,40,42\nRed,5,1,7,2", "#Size#36#38#40#42\n|Red|5|1|7|2\n" },
        { ",Wood,Mass\n,,kg\n\n,Oak,4\n,Ash,2", "#Wood#Mass kg\n|Oak|4\n|Ash|2\n" },
        { "Wood,Mass,Price\nUnit,kg,EUR\nOak,4,2", "#Wood Unit#Mass kg#Price EUR\n|Oak|4|2\n" },
        { "Wood,Mass,Price\nAsh,n/a,-\nOak,4,2", "#Wood#Mass#Price\n|Ash|n/a|-\n|Oak|4|2\n" },
        { ",Sales,<,<,<\n,2023,<,2024,<\nSite,H1,H2,H1,H2\nOslo,1,2,3,5",
          "#Site#Sales 2023 H1#Sales 2023 H2#Sales 2024 H1#Sales 2024 H2\n|Oslo|1|2|3|5\n" },
        { "Site,In,,Out\n,A,B,A,B\nOslo,1,2,3,5", "#Site#In A#In B#Out A#Out B\n|Oslo|1|2|3|5\n" },
        { "Item,Plan,Real\nRent,9,8\n\nTravel\nBus,1,2\n\nSource: us",
          "#Item#Plan#Real\n|Rent|9|8\n|Travel\n|Bus|1|2\nSource: us\n" },
        { "Item,Plan\nRent,9\n\nStaff\nName,Age\nAnn,30",
          "#Item#Plan\n|Rent|9\nStaff\n#Name#Age\n|Ann|30\n" },
        { "*Item,A,B\nRent,9,8\n*Name,C,D\nAnn,3,4",
          "#Item#A#B\n|Rent|9|8\n#Name#C#D\n|Ann|3|4\n" },
        { "Item,Plan,,Name,Age\nRent,9,,Ann,30\nBus,1",
          "#Item#Plan\n|Rent|9\n|Bus|1\n#Name#Age\n|Ann|30\n" },
        { "Item,A,,B,C\nRent,9,,7,3\nBus,1,,2,4", "#Item#A##B#C\n|Rent|9||7|3\n|Bus|1||2|4\n" },
        { "*Parts,<,,Prices of May\n*Part,Cost,,Net\nPin,2,,5\nNut,3,,Gross\nCap,0,,6",
          "Parts\n#Part#Cost\n|Pin|2\n|Nut|3\n|Cap|0\nPrices of May\nNet\n5\nGross\n6\n" },
        { "Item,A,,Fee\nRent,9,,7\nBus,1,,free\nCar,2,,4\nVan,3,,5",
          "#Item#A##Fee\n|Rent|9||7\n|Bus|1||free\n|Car|2||4\n|Van|3||5\n" },
        { "Name,Ann\nAge,30\nCity,Rome", "|Name|Ann\n|Age|30\n|City|Rome\n" },
        { "Ann,1987,2004\nBo,1990,2010", "|Ann|1987|2004\n|Bo|1990|2010\n" },
        { "Name,Town,Job\nAnn,Rome,cook\n\nBo,Oslo,vet",
          "#Name#Town#Job\n|Ann|Rome|cook\n|Bo|Oslo|vet\n" },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct converted c;
        lay_out(&c, rows[i][0]);
        assert_string_equal(buf_cstr(&c.text), rows[i][1]);
        buf_release(&c.text);
    }
}

static void test_hidden_rows_are_left_out_with_a_warning(void **state)
{
    (void)state;
    struct converted c;
    lay_out(&c, "Name,Town,Job\nAnn,Rome,cook\n~a,b,c\n~d,e,f\nBo,Oslo,vet");
    assert_string_equal(buf_cstr(&c.text), "#Name#Town#Job\n|Ann|Rome|cook\n|Bo|Oslo|vet\n");
    assert_non_null(strstr(c.warnings, "hidden rows or columns"));
    buf_release(&c.text);
}

static void test_a_table_longer_than_what_is_held_stays_one(void **state)
{
    (void)state;
    struct buf rows;
    struct converted c;
    buf_init(&rows, 1u << 20);
    buf_append_str(&rows, "Item,Plan\n");
    for (int i = 0; i < 9000; i++) {
        buf_printf(&rows, "Rent,%d\n", i);
    }
    buf_append_str(&rows, "\nName,Age\nAnn,30");
    lay_out(&c, buf_cstr(&rows));
    assert_int_equal(count_words(&c, "|Rent|"), 9000);
    assert_int_equal(count_words(&c, "#"), 4);
    assert_int_equal(count_words(&c, "|Rent|8999\n#Name#Age\n|Ann|30\n"), 1);
    buf_release(&c.text);
    buf_release(&rows);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_tables_and_their_names_are_found),
        cmocka_unit_test(test_hidden_rows_are_left_out_with_a_warning),
        cmocka_unit_test(test_a_table_longer_than_what_is_held_stays_one),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
