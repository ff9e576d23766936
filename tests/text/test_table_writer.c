/* The rows that a reader sees become typed cells, columns and kinds of rows. */
#include "base/rand.h"
#include "base/scan.h"
#include "tests/support/rounds.h"
#include "tests/support/seed.h"
#include "tests/text/document_rows.h"
#include "tests/text/typed_tables.h"
#include "text/parse/table_writer.h"

struct written {
    struct block_writer writer;
    struct buf typed, text;
    size_t parts;
};

static bool is_full(void *arg)
{
    return ((struct written *)arg)->writer.text.len > (1u << 19);
}

static void cut(void *arg)
{
    struct written *w = arg;
    struct arena arena;
    struct document d;
    arena_init(&arena, ARENA_MAX);
    assert_int_equal(block_writer_finish(&w->writer, &arena, &d, NULL), SHOAL_OK);
    assert_int_equal(d.blocks_len > 0 && d.blocks->is_repeated, w->parts++ > 0);
    print_typed(&d, &w->typed);
    buf_append_slice(&w->text, d.text);
    arena_release(&arena);
    block_writer_release(&w->writer);
    block_writer_init(&w->writer, ARENA_MAX);
}

static struct table_writer *open_table(struct written *w, enum head_prior prior)
{
    *w = (struct written){ .parts = 0 };
    buf_init(&w->typed, ARENA_MAX);
    buf_init(&w->text, ARENA_MAX);
    block_writer_init(&w->writer, ARENA_MAX);
    return table_writer_open(&w->writer, &(struct input_table){ .prior = prior },
                             &(struct table_parts){ is_full, cut, w });
}

/* A row is a line, with semicolons between its cells. */
static void write_table(struct written *w, const char *source)
{
    struct table_writer *t = open_table(w, HEAD_USUAL);
    for (struct text_lines l = lines_of(slice_from_str(source)); lines_next(&l);) {
        struct input_cell cells[8];
        struct input_row row = { .cells = cells };
        for (struct slice rest = l.line; rest.len > 0; row.len++) {
            cells[row.len] = (struct input_cell){ .text = { rest.data,
                                                            strcspn(rest.data, ";\n") } };
            rest = line_from(rest, cells[row.len].text.len + 1);
        }
        table_writer_row(t, &row);
    }
    table_writer_close(t);
    cut(w);
}

static void release(struct written *w)
{
    block_writer_release(&w->writer);
    buf_release(&w->typed);
    buf_release(&w->text);
}

/* `expected` is a part of what typed_tables.h prints. */
#define CHECK_TYPED(rows) check_typed(rows, sizeof(rows) / sizeof(*(rows)))
static void check_typed(const struct row *rows, size_t len)
{
    size_t wrong = 0;
    for (size_t i = 0; i < len; i++) {
        struct written w;
        write_table(&w, rows[i].source);
        if (strstr(buf_cstr(&w.typed), rows[i].expected) == NULL) {
            print_error("%s\nlacks\n%s\n\n", w.typed.data, rows[i].expected);
            wrong++;
        }
        release(&w);
    }
    assert_int_equal(wrong, 0);
}

static void test_numbers_are_exact(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "a;b\nx;413.24000000000007\ny;5e-05\nz;1.5E+3",
          "x|<413.24000000000007>\ny|<0.00005>\nz|<1500>" },
        { "a;b\nx;-123456789012345678901234567890.50", "|<-123456789012345678901234567890.5>" },
        { "a;b\nx;75,00-\ny;80,- €\nz;-0,00", "x|<-75>\ny|<80 €>\nz|<0>" },
        { "a;b\nx;１，２００．５\ny;₹1,23,456\nz;($1.2m)",
          "x|<1200.5>\ny|<123456 ₹>\nz|<-1.2 $ m>" },
        { "a;b;c\nNA;n/a;TRUE\nEU;4;false\nAS;5;true\nAF;4 or 5",
          "NA|<>|<1>\nEU|<4>|<0>\nAS|<5>|<1>\nAF|4 or 5" },
        { "a;b\nx;\033[31m-5\033[0m", "x|<-5>" },
        { "a;b\nx;36:30:00\ny;3:45", "x|<36.5>\ny|?<3.75>" },
    };
    CHECK_TYPED(rows);
}

static void test_a_column_decides_its_notation(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "a;b;c\nx;1.234;1.234\ny;2,5;2.5", "x|<1234>|<1.234>" },
        { "a;b;c\nx;1.234;2,50", "x|<1234>|<2.5>" },
        { "a;b\nx;1,234\ny;418", "x|<1234>" },
        { "a;b\nx;1,234\ny;1,789", "x|?<1234>" },
        { "a;b\nx;1.234\ny;418", "x|?<1234>" },
        { "a;b\n03/04/2025;03/04/25\n03/14/2025;14/04/25", "\n<2025-03-04>|<2025-04-03 yy>" },
        { "a;b\n03/04/2025;22.02.25\n05/05/2025;01.03.25",
          "\n?<2025-04-03>|<2025-02-22 yy>\n<2025-05-05>|<2025-03-01 yy>" },
        { "a;b\n2/1/2025;$5\n3/1/2025;$6", "\n?<2025-02-01>|<5 $>" },
        { "a;b\nx;03/04/2025\ny;13/04/2025\nz;04/13/2025", "x|?<2025-04-03>" },
        { "a;b;c\nMonday, March 3, 2025;3-Mar-25 1:05 PM;2025-03-03T08:00:00Z",
          "\n<2025-03-03>|<2025-03-03T13:05:00 yy>|<2025-03-03T08:00:00>" },
        { "a;b\n20250304;May 1850\n20250401;2025-02-30",
          "\n<2025-03-04>|<1850-05>\n<2025-04-01>|2025-02-30" },
        { "a;b;c\n2010-11;2010-11;3.10.12\n2011-12;2010-12;3.11.10",
          "\n2010-11|<2010-11>|3.10.12" },
    };
    CHECK_TYPED(rows);
}

static void test_columns_have_roles_and_units(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "Day;Order;Qty;Year\n2025-02-14;1001;1;2020\n2025-03-05;1002;2;2024\n2025-03-21;1004;3;"
          "2021",
          "{dp ni n np}" },
        { "Month;UserID;Loss (%);Mass (kg);VAT "
          "19%;Post\nMay;7;12;5;3.8;01067\nJune;3;14;9;1.9;80331",
          "{tp ni nr% nkg n ti}" },
        { "a;Qty;Fee;Currency\nx;2;100;EUR\ny;5;20000;JPY",
          "x|<2>|<100 EUR>|EUR\ny|<5>|<20000 JPY>|JPY" },
        { "a;Lane;Month\np;3;1\nq;1;1\nr;5;2\ns;2;3\nt;4;12\nu;7;4\nv;6;4", "{t ni np}" },
        { "a;b;c\n;-;$\np;1,001;5\nq;1,002;25\nr;1,003;7\ns;1,004;9", "{t ni n$}\n#a|b|c $" },
        { "Version;b;c;d\n1.10;1.10;+4917012345;+5\n1.1;1.1;+15551234567;+70", "{ni n ni n}" },
        /* Running balances, also with the newest row first. */
        { "a;b;c\np;-40;960\nq;-35.5;924.5\nr;2000;2924.5", "{t n nr}" },
        { "a;b;c;d\nr;;2000;2924.5\nq;35.5;;924.5\np;40;;960", "{t n n nr}" },
        { "a;b;c\np;1;1\nq;1;2\nr;1;1\ns;1;2", "{t n n}" },
        { "a | b;Q1: Returns\nred | blue;4", "#a | b|Q1: Returns\nred | blue|<4>" },
    };
    CHECK_TYPED(rows);
}

static void test_totals_are_found_by_sum_and_shape(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "a;b;c\nN;p;10\nN;q;20\nN Total;;30\nS;r;40\nS Total;;40\nGrand Total;;70",
          "\n=N Total||<30>\nS|r|<40>\n=S Total||<40>\n=Grand Total||<70>" },
        { "a;b;c\nN;p;11\nN;q;20\n小計;;31\nS;r;40\nS;s;5\n小計;;45\n合計;;76",
          "\n=小計||<31>\nS|r|<40>\nS|s|<5>\n=小計||<45>\n=合計||<76>" },
        { "a;b\nx;120.55\ny;30.1\nRazem;150.65", "\n=Razem" },
        { "a;b\nWorld;1234567\nx;1000001\ny;234566", "\n=World|<1234567>\nx" },
        { "a;Qty;c\nx;2;60\ny;1;45\nNet;;105\nTax;;21\nDue;;126",
          "\n=Net||<105>\n=Tax||<21>\n=Due||<126>" },
        /* Neither a name nor a chance makes a total. */
        { "a;b\nx;10\ny;20\nz;30", "\nz|<30>" },
        { "a;b;c\nx;p;10\ny;q;25\nTotal Energies;r;30\nz;s;4", "\nTotal Energies" },
        { "a;b\nx;10.10\ny;20.20\nz;30.30\nw;4", "\nz|<30.3>" },
        { "a;b\nx;10\nTotal Energies;30\ny;5", "\n?Total Energies" },
        { "a;b;c\nx;p;10\ny;q;25\nTotal Energies;r;30", "\n?Total Energies" },
        { "a;b\nx;11\ny;20\nw;4\nz;35", "\n?z|<35>" },
        { "a;b\nx;10\ny;20\nTotal;99", "\n?=Total" },
        { "a;b;c\nx;p;125.50\ny;q;250.25\nz;;375.75\nv;p;80\nw;q;20", "\n?z||<375.75>" },
        /* Other statistics close a table too. */
        { "a;b\np;10\nq;24\nr;50\ns;36\nx;30\ny;50", "\ns|<36>\n?=x|<30>\n?=y|<50>" },
        { "a;b\np;11\nq;24\nr;51\nx;28.67\ny;11\nz;51\nm;24",
          "\nr|<51>\n=x|<28.67>\n=y|<11>\n=z|<51>\n=m" },
        { "a;b\np;10\nq;24\nr;50\nx;50\ny;10", "\n?x|<50>\n?y" },
        { "a;b\np;10\nq;24\nr;50\ns;50", "\ns|<50>" },
        { "a;b\np;1\nq;3\nr;2\ns;2\nt;3", "\ns|<2>\nt|<3>" },
    };
    CHECK_TYPED(rows);
}

static void test_empty_cells_stay_empty(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "a;b;c\nB;p;11\n;q;22\nTotal;;33\nS;s;40\n;t;5\nTotal;;45", "\n|q|<22>" },
        { "a;b\nHome:\nTea;1", "#a|b\n>Home\nTea|<1>" },
        { "a;b\nx;1\na;b\ny;2", "#a|b\nx|<1>\ny|<2>" },
    };
    CHECK_TYPED(rows);
}

static void test_no_word_of_a_head_is_lost(void **state)
{
    (void)state;
    struct written w;
    char source[400];
    write_table(&w, "a;b;Remarks\nx;1");
    assert_string_equal(buf_cstr(&w.text), "a | b | Remarks\na: x | b: 1");
    release(&w);
    snprintf(source, sizeof(source), "a;b%0150d end\nx;1", 0);
    write_table(&w, source);
    assert_non_null(strstr(buf_cstr(&w.text), "0 end\na: x | b0"));
    assert_non_null(strstr(buf_cstr(&w.typed), "0 end\nx|<1>"));
    release(&w);
}

static void test_a_head_may_go_on_wider_behind_a_blank_row(void **state)
{
    (void)state;
    enum { WIDTH = 6 };
    /* A cell with "<" is merged into the one on its left. */
    static const char *const texts[][WIDTH] = {
        { "a", "b", "<" },
        { "c", "<", "d", "e" },
        { "-", "f", "<", "g" },
        { NULL },
        { "-", "h", "i", "<", "", "Remarks" },
        { "2024", "2024", "j" },
        { "k" },
    };
    struct written w;
    struct table_writer *t = open_table(&w, HEAD_USUAL);
    for (size_t r = 0; r < sizeof(texts) / sizeof(*texts); r++) {
        struct input_cell cells[WIDTH];
        struct input_row row = { .cells = cells, .is_head = r == 0 };
        for (; row.len < WIDTH && texts[r][row.len] != NULL; row.len++) {
            const char *text = texts[r][row.len];
            cells[row.len] = (struct input_cell){ .text = slice_from_str(*text == '<' ? "" : text),
                                                  .is_merged = *text == '<' };
        }
        table_writer_row(t, &row);
    }
    table_writer_close(t);
    cut(&w);
    assert_non_null(strstr(buf_cstr(&w.text), "Remarks"));
    release(&w);
}

/* Each word is one of a kind, and all are equally long. */
static void put_random_row(struct table_writer *t, const struct rand_source *rand, unsigned *words)
{
    static const char *const others[] = {
        "", "", "", "2024", "5", "1,200", "-", "Total", "3/4/25"
    };
    struct input_cell cells[6];
    char texts[6][16];
    const struct input_row row = { .cells = cells,
                                   .len = rand_below(rand, 7),
                                   .is_head = rand_below(rand, 6) == 0 };
    for (size_t i = 0; i < row.len; i++) {
        const size_t kind = rand_below(rand, 16);
        cells[i] = (struct input_cell){ .more_columns = rand_below(rand, 9) == 0,
                                        .more_rows = rand_below(rand, 9) == 0,
                                        .is_merged = kind == 0,
                                        .is_bold = rand_below(rand, 2) == 0 };
        snprintf(texts[i], sizeof(texts[i]), "w%03u", *words);
        cells[i].text = slice_from_str(kind < 9 ? others[kind] : texts[i]);
        *words += kind >= 9;
    }
    table_writer_row(t, &row);
}

static void test_any_table_keeps_its_words(void **state)
{
    (void)state;
    struct rand_seeded rand;
    rand_seeded_init(&rand, test_seed());
    for (size_t round = 0; round < test_rounds(3000, 300000); round++) {
        struct written w;
        unsigned words = 0;
        struct table_writer *t = open_table(&w, (enum head_prior)(round % 3));
        for (size_t n = 1 + rand_below(&rand.source, round % 10 == 0 ? 60 : 6); n > 0; n--) {
            put_random_row(t, &rand.source, &words);
        }
        table_writer_close(t);
        cut(&w);
        for (char word[16]; words-- > 0;) {
            snprintf(word, sizeof(word), "w%03u", words);
            if (strstr(buf_cstr(&w.text), word) == NULL) {
                fail_msg("%s is not in\n%s", word, w.text.data);
            }
        }
        release(&w);
    }
}

static void test_a_long_table_goes_on_as_it_began(void **state)
{
    (void)state;
    struct written w;
    struct buf source;
    buf_init(&source, ARENA_MAX);
    buf_append_str(&source, "Site;Day;Fee\nA;03/14/2025;0,5\n;03/14/2025;1\nB");
    for (int i = 0; i < 30000; i++) {
        buf_append_str(&source, ";03/04/2025;1.001\n");
    }
    buf_append_str(&source, "All;;30.030.001,5");
    write_table(&w, buf_cstr(&source));
    assert_int_equal(w.parts, 2);
    assert_non_null(strstr(buf_cstr(&w.typed), "\n{t dp n}\n#Site|Day|Fee\n|<"));
    assert_non_null(strstr(w.typed.data, "\n|<2025-03-04>|<1001>\n=All||<30030001.5>"));
    release(&w);
    buf_release(&source);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_numbers_are_exact),
        cmocka_unit_test(test_a_column_decides_its_notation),
        cmocka_unit_test(test_columns_have_roles_and_units),
        cmocka_unit_test(test_totals_are_found_by_sum_and_shape),
        cmocka_unit_test(test_empty_cells_stay_empty),
        cmocka_unit_test(test_no_word_of_a_head_is_lost),
        cmocka_unit_test(test_a_head_may_go_on_wider_behind_a_blank_row),
        cmocka_unit_test(test_any_table_keeps_its_words),
        cmocka_unit_test(test_a_long_table_goes_on_as_it_began),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
