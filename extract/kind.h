/* Kind: the file formats, how each is told from the others, and who converts it.
 *
 * A file is what its first bytes say; only where these leave it open (all kinds of text look alike)
 * its declared type or its ending decides. Text of any ending is text; bytes that are none are
 * refused by name, never stored as garbage.
 *
 * Everything below runs in the child process. Private to the room. */
#ifndef SHOAL_EXTRACT_KIND_H
#define SHOAL_EXTRACT_KIND_H

#include "base/err.h"
#include "base/slice.h"
#include "extract/markup.h"

#include <stdbool.h>
#include <stddef.h>

/* Do the bytes say so themselves? */
typedef bool kind_is_it(struct slice bytes);
/* Writes what the bytes say. The errors of extract_file(). */
typedef enum shoal_err kind_convert_to(struct slice bytes, struct markup *out, struct errbuf *why);

struct file_kind {
    const char *name; /* for people: "PDF", "Word (.docx)" */
    const char
        *endings;      /* ".csv .tsv"; lower case, a blank between two; "makefile": a whole name */
    const char *types; /* media types, likewise */
    kind_is_it *is_it; /* NULL: they are text, and the type or the ending decides */
    kind_convert_to *convert;
    bool wants_text; /* `bytes` have been decoded to UTF-8 before (encoding.h) */
};

/* A new kind is a file kind_<name>.c with its functions, their line here, and its line below. */
kind_is_it kind__is_pdf, kind__is_docx, kind__is_xlsx, kind__is_pptx, kind__is_odf, kind__is_epub;
kind_is_it kind__is_rtf;
kind_convert_to kind__pdf, kind__docx, kind__xlsx, kind__pptx, kind__odf, kind__epub, kind__rtf;
kind_is_it kind__is_picture;
kind_convert_to kind__picture;
kind_is_it kind__is_xlsb, kind__is_compound, kind__is_zip;
kind_convert_to kind__xlsb, kind__compound, kind__zip;
kind_is_it kind__is_html, kind__is_mail;
kind_convert_to kind__mail;
kind_convert_to kind__html, kind__markdown, kind__plain, kind__csv;
kind_is_it kind__is_source;
kind_convert_to kind__source, kind__ini, kind__yaml, kind__json, kind__notebook;
kind_convert_to kind__rst, kind__asciidoc, kind__subtitles, kind__evernote;
kind_is_it kind__is_man, kind__is_gzip, kind__is_svg;
kind_convert_to kind__man, kind__gzip, kind__latex, kind__svg;

#define INI_ENDINGS                                                          \
    ".ini .toml .cfg .cnf .conf .config .properties .env .desktop .service " \
    ".socket .timer .reg .inf .editorconfig .gitconfig .gitmodules"
#define JSON_ENDINGS ".json .jsonl .ndjson .geojson .jsonc .json5 .har .webmanifest"
#define SOURCE_ENDINGS                                                          \
    ".c .h .cc .cpp .cxx .hpp .hh .hxx .ino .cu .m .mm .cs .vb .fs .java .kt "  \
    ".kts .scala .groovy .gradle .go .rs .swift .dart .zig .nim .d .pas .adb "  \
    ".ads .f .for .f90 .f95 .cob .cbl .asm .s .v .sv .vhd .vhdl .py .pyi .pyw " \
    ".pyx .rb .php .pl .pm .tcl .lua .r .jl .js .mjs .cjs .jsx .ts .tsx .vue "  \
    ".svelte .css .scss .sass .less .hs .ml .mli .ex .exs .erl .hrl .clj "      \
    ".cljs .lisp .el .scm .vim .sh .bash .zsh .fish .ksh .ps1 .psm1 .bat .cmd " \
    ".awk .sed .sql .ddl .proto .thrift .graphql .tf .hcl .nix .cmake .mk .am " \
    ".ac .m4 .diff .patch .log .xml .xsd .xsl .xslt .wsdl .dtd .plist .po "     \
    ".pot .ics .vcf .bib makefile gnumakefile dockerfile containerfile "        \
    "cmakelists.txt jenkinsfile vagrantfile gemfile rakefile justfile "         \
    ".bashrc .profile .zshrc .vimrc .gitignore"

/* In the order in which they are tried: first those that want no text, by is_it alone; then the
 * declared type, the ending, and is_it of the others. What no kind claims is plain text, the last.
 *
 * The mark of PDF need not begin its file, so archives, which may hold one, come before it.
 *
 * A list, so that the names can be read without linking the converters:
 *     #define KIND_NAME(name, ...) ", " name
 *     static const char names[] = KIND_LIST(KIND_NAME); */
#define KIND_FILES(X)                                                                             \
    X("pictures of text", ".png .jpg .jpeg .tif .tiff .webp .gif .bmp .jp2",                      \
      "image/png image/jpeg image/tiff", kind__is_picture, kind__picture, false)                  \
    X("OpenDocument (.odt, .ods, .odp)", ".odt .ods .odp .ott .ots .otp",                         \
      "application/vnd.oasis.opendocument.text application/vnd.oasis.opendocument.spreadsheet "   \
      "application/vnd.oasis.opendocument.presentation",                                          \
      kind__is_odf, kind__odf, false)                                                             \
    X("PowerPoint (.pptx)", ".pptx .pptm .ppsx .potx",                                            \
      "application/vnd.openxmlformats-officedocument.presentationml.presentation", kind__is_pptx, \
      kind__pptx, false)                                                                          \
    X("Excel (.xlsb)", ".xlsb", "application/vnd.ms-excel.sheet.binary.macroEnabled.12",          \
      kind__is_xlsb, kind__xlsb, false)                                                           \
    X("Excel (.xlsx)", ".xlsx .xlsm .xltx",                                                       \
      "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet", kind__is_xlsx,         \
      kind__xlsx, false)                                                                          \
    X("Word (.docx)", ".docx .docm .dotx",                                                        \
      "application/vnd.openxmlformats-officedocument.wordprocessingml.document", kind__is_docx,   \
      kind__docx, false)                                                                          \
    X("EPUB", ".epub", "application/epub+zip", kind__is_epub, kind__epub, false)                  \
    X(".doc, .xls, .ppt, .msg", ".doc .dot .xls .xlt .ppt .pps .pot .msg",                        \
      "application/msword application/vnd.ms-excel application/vnd.ms-powerpoint "                \
      "application/vnd.ms-outlook",                                                               \
      kind__is_compound, kind__compound, false)                                                   \
    X("ZIP", ".zip", "application/zip", kind__is_zip, kind__zip, false)                           \
    X("PDF", ".pdf", "application/pdf", kind__is_pdf, kind__pdf, false)                           \
    X("RTF", ".rtf", "application/rtf text/rtf", kind__is_rtf, kind__rtf, false)
#define KIND_TEXTS(X)                                                                             \
    X("any of these in .gz", ".gz", "application/gzip", kind__is_gzip, kind__gzip, false)         \
    X("mail (.eml, mbox)", ".eml .emlx .mbox .mht .mhtml", "message/rfc822 application/mbox",     \
      kind__is_mail, kind__mail, false)                                                           \
    X("HTML", ".html .htm .xhtml .xht .shtml", "text/html application/xhtml+xml", kind__is_html,  \
      kind__html, true)                                                                           \
    X("Markdown", ".md .markdown .mdown .mkd .mdx .qmd .rmd", "text/markdown text/x-markdown",    \
      NULL, kind__markdown, true)                                                                 \
    X("reStructuredText", ".rst .rest", "text/x-rst text/prs.fallenstein.rst", NULL, kind__rst,   \
      true)                                                                                       \
    X("AsciiDoc", ".adoc .asciidoc .asc", "text/asciidoc", NULL, kind__asciidoc, true)            \
    X("manual pages", ".man .mdoc .roff", "text/troff", kind__is_man, kind__man, true)            \
    X("Evernote", ".enex", "application/enex+xml", NULL, kind__evernote, true)                    \
    X("subtitles", ".srt .vtt .ass .ssa", "text/vtt application/x-subrip", NULL, kind__subtitles, \
      true)                                                                                       \
    X("LaTeX", ".tex .ltx .latex", "application/x-latex text/x-tex application/x-tex", NULL,      \
      kind__latex, true)                                                                          \
    X("SVG", ".svg", "image/svg+xml", kind__is_svg, kind__svg, true)                              \
    X("CSV", ".csv .tsv .tab .psv", "text/csv text/tab-separated-values", NULL, kind__csv, true)  \
    X("notebooks (.ipynb)", ".ipynb", "application/x-ipynb+json", NULL, kind__notebook, true)     \
    X("JSON", JSON_ENDINGS, "application/json application/x-ndjson application/jsonl", NULL,      \
      kind__json, true)                                                                           \
    X("settings (INI, TOML)", INI_ENDINGS, "application/toml", NULL, kind__ini, true)             \
    X("YAML", ".yaml .yml", "application/yaml text/yaml application/x-yaml", NULL, kind__yaml,    \
      true)                                                                                       \
    X("source code, SQL, XML, logs", SOURCE_ENDINGS, "text/xml application/xml application/sql",  \
      kind__is_source, kind__source, true)                                                        \
    X("plain text", ".txt .text", "text/plain", NULL, kind__plain, true)

#define KIND_LIST(X) KIND_FILES(X) KIND_TEXTS(X)

extern const struct file_kind kinds[];
extern const size_t kinds_len;

/* Writes what the bytes of any kind say. The name is markup_name(out); `type` is a media type, or
 * NULL. The errors of extract_file(). */
SHOAL_MUST_CHECK enum shoal_err kind_convert(struct slice bytes, const char *type,
                                             struct markup *out, struct errbuf *why);

#endif
