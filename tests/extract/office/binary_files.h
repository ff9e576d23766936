/* The binary formats of Office around streams that a test or a fuzzer has made. */
#ifndef SHOAL_TESTS_EXTRACT_OFFICE_BINARY_FILES_H
#define SHOAL_TESTS_EXTRACT_OFFICE_BINARY_FILES_H

#include "tests/extract/office/compound_writer.h"
#include "tests/extract/zip_writer.h"

#define BINARY_STREAMS 8
#define BINARY_LINKS(links)                                                                      \
    "<Relationships xmlns='http://schemas.openxmlformats.org/package/2006/relationships'>" links \
    "</Relationships>"
#define BINARY_LINK(id, type) "<Relationship Id='" id "' Type='" type "' Target='" type ".bin'/>"

enum binary_format { BINARY_DOC, BINARY_XLS, BINARY_PPT, BINARY_MSG, BINARY_XLSB, BINARY_FORMATS };

/* The streams come in the order of these lists. *out ends with buf_release(). */
static inline void binary_write(struct buf *out, enum binary_format format,
                                const struct buf streams[BINARY_STREAMS])
{
    static const struct compound_entry entries[][COMPOUND_ENTRIES_MAX] = {
        [BINARY_DOC] = { { .name = "Data" },
                         { .name = "0Table" },
                         { .name = "WordDocument" },
                         { .name = "\005SummaryInformation" } },
        [BINARY_XLS] = { { .name = "Workbook" } },
        [BINARY_PPT] = { { .name = "Current User" }, { .name = "PowerPoint Document" } },
        [BINARY_MSG] = { { .name = "__substg1.0_0037001F" },
                         { .name = "__substg1.0_0C1A001E" },
                         { .name = "__substg1.0_10090102" },
                         { .name = "__properties_version1.0" },
                         { .name = "__attach_version1.0_#00000000", .is_storage = true },
                         { .name = "__attach_version1.0_#00000001", .is_storage = true },
                         { .name = "__substg1.0_37010102", .parent = 5 },
                         { .name = "__substg1.0_3707001F", .parent = 5 },
                         { .name = "__substg1.0_3701000D", .parent = 6, .is_storage = true },
                         { .name = "__substg1.0_0037001F", .parent = 9 },
                         { .name = "__substg1.0_1000001F", .parent = 9 } },
    };
    static const struct zip_file parts[] = {
        { "xl/workbook.bin", "" },
        { "xl/styles.bin", "" },
        { "xl/sharedStrings.bin", "" },
        { "xl/worksheet.bin", "" },
        { "_rels/.rels",
          BINARY_LINKS("<Relationship Id='a' Type='officeDocument' Target='xl/workbook.bin'/>") },
        { "xl/_rels/workbook.bin.rels", BINARY_LINKS(BINARY_LINK("w", "worksheet") BINARY_LINK(
                                            "s", "styles") BINARY_LINK("t", "sharedStrings")) },
        { NULL, NULL },
    };
    if (format == BINARY_XLSB) {
        zip_write_bytes(out, parts, streams, 0);
    } else {
        compound_write(out, entries[format], streams);
    }
}

#endif
