/* Numbered clauses become sections in every format, and ordinary lists stay lists. */
#include "tests/text/document_rows.h"

#include "base/rand.h"
#include "tests/support/seed.h"
#include "text/chunk/chunk.h"
#include "text/fragment.h"
#include "text/parse/block_writer.h"

#define TERMS                                                                                 \
    "The parties agree on the following terms, which hold from the first day and bind their " \
    "successors too. Any change to them must be made in writing and be signed by both parties."

/* Prints the headings, each behind a "#" for each level, and a "*" for each item. */
static void assert_outline(const struct document *d, const char *expected)
{
    struct buf got;
    buf_init(&got, ARENA_MAX);
    for (const struct block *b = d->blocks; b < d->blocks + d->blocks_len; b++) {
        if (b->kind == BLOCK_HEADING) {
            (void)buf_append(&got, "######", b->number);
            (void)buf_append_slice(&got, block_text(d, b));
        }
        (void)buf_append(&got, "*", b->kind == BLOCK_ITEM);
    }
    assert_string_equal(buf_cstr(&got), expected);
    buf_release(&got);
}

static void check_outlines(enum document_format format, const struct row *rows, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        struct arena arena;
        struct document d;
        arena_init(&arena, ARENA_MAX);
        assert_int_equal(document_parse(slice_from_str(rows[i].source), format, &arena, &d, NULL),
                         SHOAL_OK);
        assert_outline(&d, rows[i].expected);
        arena_release(&arena);
    }
}

static void test_clauses_are_sections(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "1. Services. " TERMS TERMS "\n\n2. Governing law. " TERMS TERMS
          "\n\n3. TERM: " TERMS TERMS "\n\n4. " TERMS,
          "#1. Services.#2. Governing law.#3. TERM:#4." },
        { "ARTICLE I\n\nFEES\n\n1.1 Rent. " TERMS "\n\n1.2 U.S. Taxes - " TERMS
          "\n\nARTICLE II\n\nTERM\n\n" TERMS,
          "#ARTICLE I FEES##1.1 Rent.##1.2 U.S. Taxes#ARTICLE II TERM" },
        { "§ 1 Beginn der Miete\n\nAm 1. Mai.\n\n§ 3 Kaution\n\nKeine.",
          "#§ 1 Beginn der Miete#§ 3 Kaution" },
        { "1. Fees\n\n1.1 " TERMS "\n\n1.2 " TERMS "\n\n2. Term\n\n" TERMS, "#1. Fees#2. Term" },
        { "1. Duties. " TERMS TERMS "\n\n   1. Sweep.\n   2. Mop.\n\n2. Fees. " TERMS TERMS
          "\n\n3. Term. " TERMS,
          "#1. Duties.**#2. Fees.#3. Term." },
        { "1. " TERMS TERMS "\n2. " TERMS TERMS "\n3. " TERMS TERMS "\n4. " TERMS TERMS
          "\n5. " TERMS TERMS,
          "#1.#2.#3.#4.#5." },
    };
    check_outlines(DOCUMENT_TEXT, rows, sizeof(rows) / sizeof(rows[0]));
    check_outlines(DOCUMENT_MARKDOWN, rows, sizeof(rows) / sizeof(rows[0]));
    static const struct row page = { "<h1>Lease</h1><ol><li><b>Rent.</b> " TERMS TERMS
                                     "<ul><li>Cash</ul><li><b>Pets.</b> " TERMS "</ol>",
                                     "#Lease##1. Rent.*##2. Pets." };
    check_outlines(DOCUMENT_HTML, &page, 1);
}

static void test_lists_stay_lists(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "1. Apples\n2. Pears\n3. Milk", "***" },
        { "1. Preheat. Set the oven to 200.\n2. Bake. Wait an hour.", "**" },
        { "1. Open the lid. " TERMS "\n2. Close the lid. " TERMS, "**" },
        { "1. Install\n\n   Run make.\n\n2. Start\n\n   Run it.", "**" },
        { "# Setup\n\n1. Open the lid\n\n   " TERMS "\n\n2. Close the lid\n\n   " TERMS,
          "#Setup**" },
        { "Step 1: Install\n\n" TERMS "\n\nStep 2: Start\n\n" TERMS, "" },
        { "1. Fees\n\n1.1 Rent\n\n1.2 Taxes\n\n2. Term", "**" }, /* a table of contents */
        { "# A\n\n1. Speed: " TERMS "\n2. Size: " TERMS
          "\n\n# B\n\n" TERMS TERMS TERMS TERMS TERMS TERMS,
          "#A**#B" },
        { "2.5 GHz\n\n" TERMS, "" },
    };
    check_outlines(DOCUMENT_MARKDOWN, rows, sizeof(rows) / sizeof(rows[0]));
}

static void test_a_declared_list_needs_longer_items(void **state)
{
    (void)state;
    static const char steps[] = "1. Press Stop. " TERMS "\n\n2. Click Save. " TERMS;
    check_outlines(DOCUMENT_TEXT, &(struct row){ steps, "#1. Press Stop.#2. Click Save." }, 1);
    check_outlines(DOCUMENT_MARKDOWN, &(struct row){ steps, "**" }, 1);
    static const struct row pages[] = {
        { "<ol><li>Press Stop. " TERMS "<li>Click Save. " TERMS "</ol>", "**" },
        { "<p>1. Rent. " TERMS "<ul><li>Cash</ul><p>2. Pets. " TERMS, "#1. Rent.*#2. Pets." },
    };
    check_outlines(DOCUMENT_HTML, pages, 2);
}

#define ITEMS "    1. " TERMS "\n    2. " TERMS "\n    3. Appoint the Chair. " TERMS "\n\n"

/* Item 3 has the number of the next clause, and looks more like a title than its neighbours. */
static void test_an_item_stays_in_its_subclause(void **state)
{
    (void)state;
    static const struct row row = {
        "1. Parties\n\n" TERMS "\n\n2. Technical committee\n\n  2.1. Powers\n\n" ITEMS
        "  2.2. Procedure\n\n" ITEMS "3. The Secretary\n\n  3.1. Duties\n\n" TERMS,
        "#1. Parties#2. Technical committee##2.1. Powers***##2.2. Procedure"
        "#3. The Secretary##3.1. Duties"
    };
    check_outlines(DOCUMENT_TEXT, &row, 1);
}

#define TABLE "\n\n| Item | Terms |\n|---|---|\n| Shop | " TERMS " |\n\n"
#define TEXT "\n\n" TERMS "\n\n"

static void test_a_stray_number_is_no_section(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "# 1 Scope" TEXT "# 2 Fees" TEXT "3 See The Annex" TEXT "# 3 Term" TEXT,
          "#1 Scope#2 Fees#3 Term" },
        { "# 1 Scope" TEXT "# 2 Fees" TEXT "3: Return Sum" TEXT, "#1 Scope#2 Fees" },
        { "# 1 Scope" TEXT "# 2 Fees" TEXT "3 6 9 12" TEXT, "#1 Scope#2 Fees" },
        { "# 1 Scope" TEXT "# 2 Fees\n\nPlate 1 Rents" TABLE "Plate 2 Taxes" TABLE,
          "#1 Scope#2 Fees" },
        { "# A\n\n1 Miller. " TERMS TERMS "\n\n# B\n\n2 Stone. " TERMS TERMS, "#A#B" },
        { "2 Harbour Guide" TEXT "4 Harbour Guide" TEXT "6 Harbour Guide" TEXT, "" },
        { "# 1.1 Rent" TEXT "1.1 Rent" TEXT "1.2 Taxes" TEXT "# 1.2 Taxes" TEXT,
          "#1.1 Rent#1.2 Taxes" },
        { "# 1 Scope" TEXT "2 Fees" TEXT "# 3 Term" TEXT, "#1 Scope#2 Fees#3 Term" },
    };
    check_outlines(DOCUMENT_MARKDOWN, rows, sizeof(rows) / sizeof(rows[0]));
}

static void test_lettered_titles_are_subsections(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "# I. Scope" TEXT "# II. Fees\n\nA. Rent" TEXT TEXT TEXT "B. Taxes" TEXT,
          "#I. Scope#II. Fees##A. Rent##B. Taxes" },
        { "Which city?\n\nA. Paris\n\nB. Rome" TEXT, "" },
        { "A. Smith. " TERMS TERMS TERMS "\n\nB. Jones. " TERMS TERMS, "" },
    };
    check_outlines(DOCUMENT_MARKDOWN, rows, sizeof(rows) / sizeof(rows[0]));
}

static void test_bold_lines_that_recur_are_headings(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "# Repairs\n\n**Brakes**" TEXT "__Chains__" TEXT "# Prices",
          "#Repairs######Brakes######Chains#Prices" },
        { "# Repairs\n\n**Draft**" TEXT, "#Repairs" },
        { "# A\n\n**Note**" TEXT "**Note**" TEXT "**Note**" TEXT, "#A" },
        { "# A\n\n**Wear gloves.**" TEXT "**Keep it dry!**" TEXT, "#A" },
        { "# A\n\n**Brakes** first" TEXT "**Chains** next" TEXT, "#A" },
        { "# A\n\n**[Back](a.md)**" TEXT "[**Next**](b.md)" TEXT "**[Up](c.md)**" TEXT, "#A" },
        { "# A\n\n> **Brakes**" TEXT "> **Chains**" TEXT, "#A" },
        { "# A\n\n**12.50**" TEXT "**31.00**" TEXT, "#A" },
    };
    check_outlines(DOCUMENT_MARKDOWN, rows, sizeof(rows) / sizeof(rows[0]));
}

static void test_a_clause_ends_a_guessed_heading(void **state)
{
    (void)state;
    struct arena arena;
    struct block_writer w;
    struct document d;
    arena_init(&arena, ARENA_MAX);
    block_writer_init(&w, ARENA_MAX);
    block_writer_text(&w, BLOCK_PARAGRAPH, SLICE_LIT("1. Notices. " TERMS), 0, false);
    block_writer_heading(&w, 1, SLICE_LIT("Harbour Street"));
    block_writer_guessed(&w, true);
    block_writer_text(&w, BLOCK_PARAGRAPH, SLICE_LIT("2. Waiver. " TERMS), 0, false);
    assert_int_equal(block_writer_finish(&w, &arena, &d, NULL), SHOAL_OK);
    assert_outline(&d, "#1. Notices.##Harbour Street#2. Waiver.");
    block_writer_release(&w);
    arena_release(&arena);
}

static void test_lines_keep_their_numbers(void **state)
{
    (void)state;
    static const char source[] = "Article 1\n\nFEES\n\n  1.1 Rent. Due. " TERMS
                                 "\n\n  1.2 Taxes. Paid. " TERMS "\n\nArticle 2\n\nTERM\n\nEnd.";
    static const struct {
        const char *word;
        uint32_t line;
    } rows[] = { { "Article", 1 }, { "Rent", 5 }, { "Due", 5 }, { "Paid", 7 }, { "End", 13 } };
    struct arena arena;
    struct document d;
    arena_init(&arena, ARENA_MAX);
    assert_int_equal(document_parse(SLICE_LIT(source), DOCUMENT_TEXT, &arena, &d, NULL), SHOAL_OK);
    assert_outline(&d, "#Article 1 FEES##1.1 Rent.##1.2 Taxes.#Article 2 TERM");
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        const char *at = memmem(d.text.data, d.text.len, rows[i].word, strlen(rows[i].word));
        assert_int_equal(document_place(&d, (size_t)(at - d.text.data)).line, rows[i].line);
    }
    arena_release(&arena);
}

static size_t count_letters(struct slice text)
{
    size_t count = 0;
    for (size_t i = 0; i < text.len; i++) {
        count += (text.data[i] | 0x20) >= 'a' && (text.data[i] | 0x20) <= 'z';
    }
    return count;
}

/* A server refuses blocks that do not nest, or that leave words between them. */
static void test_any_numbering_gives_whole_documents(void **state)
{
    (void)state;
    static const char *const begins[] = { "", "", "", "   ", "      ", "- ", "   - ", "# " };
    static const char *const numbers[] = {
        "%u.", "%u. ", "%u. ", "1.%u ", "Part %u", "Part %u - "
    };
    static const char *const texts[] = { "",
                                         " Fees",
                                         " Fees.",
                                         " Fees: " TERMS,
                                         " Fees - " TERMS,
                                         " " TERMS,
                                         "\nFees\n" TERMS,
                                         "\n\nFees",
                                         " Fees\n\n" TERMS,
                                         " Fees\n\n| a | b |\n|-|-|\n| c | d |" };
    struct rand_seeded seeded;
    rand_seeded_init(&seeded, test_seed());
    for (unsigned round = 0; round < 2000; round++) {
        struct arena arena;
        struct buf source, encoded;
        struct document d, decoded;
        struct text_chunk *chunks = NULL;
        size_t len = 0;
        unsigned counts[6] = { 0 };
        arena_init(&arena, ARENA_MAX);
        buf_init(&source, ARENA_MAX);
        buf_init(&encoded, ARENA_MAX);
        for (unsigned i = 0; i < 12; i++) {
            const size_t kind = rand_below(&seeded.source, 6);
            const char *number = strchr(numbers[kind], '%');
            (void)buf_printf(&source, "%s%.*s%u%s", begins[rand_below(&seeded.source, 8)],
                             (int)(number - numbers[kind]), numbers[kind], ++counts[kind],
                             number + 2);
            (void)buf_append_str(&source, texts[rand_below(&seeded.source, 10)]);
            (void)buf_append(&source, "\n\n", 1 + (rand_below(&seeded.source, 4) > 0));
        }
        const enum document_format format = round % 2 == 0 ? DOCUMENT_TEXT : DOCUMENT_MARKDOWN;
        assert_int_equal(document_parse(buf_slice(&source), format, &arena, &d, NULL), SHOAL_OK);
        assert_true(count_letters(d.text) >= count_letters(buf_slice(&source)));
        document_encode(&d, &encoded);
        if (document_decode(buf_slice(&encoded), &arena, &decoded, NULL) != SHOAL_OK) {
            fail_msg("%s", buf_cstr(&source));
        }
        assert_int_equal(decoded.blocks_len, d.blocks_len);
        assert_int_equal(chunk_document(&d, &(struct chunk_config){ .words_max = 0 }, &arena,
                                        &chunks, &len, NULL),
                         SHOAL_OK);
        buf_release(&source);
        buf_release(&encoded);
        arena_release(&arena);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_clauses_are_sections),
        cmocka_unit_test(test_lists_stay_lists),
        cmocka_unit_test(test_a_declared_list_needs_longer_items),
        cmocka_unit_test(test_an_item_stays_in_its_subclause),
        cmocka_unit_test(test_a_stray_number_is_no_section),
        cmocka_unit_test(test_lettered_titles_are_subsections),
        cmocka_unit_test(test_bold_lines_that_recur_are_headings),
        cmocka_unit_test(test_a_clause_ends_a_guessed_heading),
        cmocka_unit_test(test_lines_keep_their_numbers),
        cmocka_unit_test(test_any_numbering_gives_whole_documents),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
