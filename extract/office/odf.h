/* OpenDocument: text and presentations are read by odf.c, spreadsheets by odf_sheet.c.
 *
 * Private to kind_odf*.c. */
#ifndef SHOAL_EXTRACT_OFFICE_ODF_H
#define SHOAL_EXTRACT_OFFICE_ODF_H

#include "base/err.h"
#include "extract/markup.h"
#include "extract/office/odf_style.h"
#include "extract/zip.h"

/* Writes the sheets of content.xml. `files` is the archive again, for its pictures. `styles` has
 * those of styles.xml. */
SHOAL_MUST_CHECK enum shoal_err odf_sheets__read(struct zip *zip, struct zip *files,
                                                 struct odf_styles *styles, struct markup *out,
                                                 struct errbuf *why);

#endif
