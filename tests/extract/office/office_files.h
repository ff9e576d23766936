/* Office files for tests, from the XML of their parts, and what they ought to become. */
#ifndef SHOAL_TESTS_EXTRACT_OFFICE_OFFICE_FILES_H
#define SHOAL_TESTS_EXTRACT_OFFICE_OFFICE_FILES_H

#include "tests/extract/convert.h"
#include "tests/extract/zip_writer.h"

#define RELATIONS "http://schemas.openxmlformats.org/officeDocument/2006/relationships"
#define LINK(id, type, target) \
    "<Relationship Id='" id "' Type='" RELATIONS "/" type "' Target='" target "'/>"
#define LINK_OUTSIDE(id, target)                 \
    "<Relationship Id='" id "' Type='" RELATIONS \
    "/hyperlink' TargetMode='External' Target='" target "'/>"
#define LINKS(links)                                                                             \
    "<Relationships xmlns='http://schemas.openxmlformats.org/package/2006/relationships'>" links \
    "</Relationships>"

static inline void check_archive(const char *name, const struct zip_file *files,
                                 const char *expected)
{
    struct buf bytes;
    zip_write(&bytes, files, 0);
    check_converted(name, buf_slice(&bytes), expected);
    buf_release(&bytes);
}

static inline void check_archive_warns(const struct zip_file *files, const char *warnings)
{
    struct buf bytes;
    struct converted c;
    zip_write(&bytes, files, 0);
    assert_int_equal(convert(&c, NULL, NULL, buf_slice(&bytes)), SHOAL_OK);
    assert_string_equal(c.warnings, warnings);
    buf_release(&c.text);
    buf_release(&bytes);
}

static inline void check_archive_refused(const struct zip_file *files, uint32_t flags,
                                         enum shoal_err rc, const char *why)
{
    struct buf bytes;
    struct converted c;
    zip_write(&bytes, files, flags);
    enum shoal_err got = convert(&c, NULL, NULL, buf_slice(&bytes));
    if (got != rc || strstr(c.why.text, why) == NULL) {
        fail_msg("%s: %s", err_word(got), c.why.text);
    }
    buf_release(&c.text);
    buf_release(&bytes);
}

#endif
