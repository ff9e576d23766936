#include "extract/xml.h"

#include <assert.h>
#include <expat.h>
#include <stdlib.h>
#include <string.h>

#define NAME_BYTES_MAX 64
#define PIECE_BYTES (1u << 20) /* Expat copies what it is given. */
#define SEPARATOR '|'          /* between a namespace and a name, as expat gives them */

struct xml {
    struct buf *gathers; /* takes the text; NULL: the reader does */
    const struct xml_reader *reader;
    XML_Parser expat;
    const XML_Char **attributes; /* of the element that opens */
    unsigned depth;
    unsigned skipped; /* depth of the element that is left out; 0: none is */
    enum shoal_err rc;
    bool is_stopped;
    bool has_entities;
};

/* --- names ------------------------------------------------------------------------------------ */

struct xml_space {
    const char *prefix;
    const char *uri;
};

/* Most of OpenDocument's have their prefix in them: "text:1.0". */
#define OPEN_DOCUMENT "urn:oasis:names:tc:opendocument:xmlns:"

/* Of Office there are two sets: as Microsoft began it, and as ISO "strict" has it. */
static const struct xml_space spaces[] = {
    { "w", "http://schemas.openxmlformats.org/wordprocessingml/2006/main" },
    { "w", "http://purl.oclc.org/ooxml/wordprocessingml/main" },
    { "wp", "http://schemas.openxmlformats.org/drawingml/2006/wordprocessingDrawing" },
    { "wp", "http://purl.oclc.org/ooxml/drawingml/wordprocessingDrawing" },
    { "s", "http://schemas.openxmlformats.org/spreadsheetml/2006/main" },
    { "s", "http://purl.oclc.org/ooxml/spreadsheetml/main" },
    { "p", "http://schemas.openxmlformats.org/presentationml/2006/main" },
    { "p", "http://purl.oclc.org/ooxml/presentationml/main" },
    { "a", "http://schemas.openxmlformats.org/drawingml/2006/main" },
    { "a", "http://purl.oclc.org/ooxml/drawingml/main" },
    { "c", "http://schemas.openxmlformats.org/drawingml/2006/chart" },
    { "c", "http://purl.oclc.org/ooxml/drawingml/chart" },
    { "dgm", "http://schemas.openxmlformats.org/drawingml/2006/diagram" },
    { "dgm", "http://purl.oclc.org/ooxml/drawingml/diagram" },
    { "m", "http://schemas.openxmlformats.org/officeDocument/2006/math" },
    { "m", "http://purl.oclc.org/ooxml/officeDocument/math" },
    { "r", "http://schemas.openxmlformats.org/officeDocument/2006/relationships" },
    { "r", "http://purl.oclc.org/ooxml/officeDocument/relationships" },
    { "rel", "http://schemas.openxmlformats.org/package/2006/relationships" },
    { "cp", "http://schemas.openxmlformats.org/package/2006/metadata/core-properties" },
    { "mc", "http://schemas.openxmlformats.org/markup-compatibility/2006" },
    { "dc", "http://purl.org/dc/elements/1.1/" },
    { "dcterms", "http://purl.org/dc/terms/" },
    { "opf", "http://www.idpf.org/2007/opf" },
    { "enc", "http://www.w3.org/2001/04/xmlenc#" },
    { "xlink", "http://www.w3.org/1999/xlink" },
    { "draw", OPEN_DOCUMENT "drawing:1.0" },
    { "svg", OPEN_DOCUMENT "svg-compatible:1.0" },
    { "fo", OPEN_DOCUMENT "xsl-fo-compatible:1.0" },
};

/* The prefix that the format's documentation has for the namespace; "?" for one that is not known,
 * and "" for none. */
static struct slice find_prefix(const char *uri, size_t len)
{
    for (size_t i = 0; i < sizeof(spaces) / sizeof(spaces[0]); i++) {
        if (strlen(spaces[i].uri) == len && memcmp(spaces[i].uri, uri, len) == 0) {
            return slice_from_str(spaces[i].prefix);
        }
    }
    size_t open = sizeof(OPEN_DOCUMENT) - 1;
    if (len > open && memcmp(uri, OPEN_DOCUMENT, open) == 0) {
        const char *end = memchr(uri + open, ':', len - open);
        return slice_make(uri + open, end == NULL ? len - open : (size_t)(end - uri) - open);
    }
    return slice_from_str(len == 0 ? "" : "?");
}

static void make_name(const XML_Char *from, char out[NAME_BYTES_MAX])
{
    const char *separator = strrchr(from, SEPARATOR);
    const char *local = separator == NULL ? from : separator + 1;
    struct slice prefix = find_prefix(from, separator == NULL ? 0 : (size_t)(separator - from));
    size_t len = 0;
    if (prefix.len > 0 && prefix.len < NAME_BYTES_MAX / 2) {
        memcpy(out, prefix.data, prefix.len);
        out[prefix.len] = ':';
        len = prefix.len + 1;
    }
    size_t local_len = strlen(local);
    local_len = local_len < NAME_BYTES_MAX - len ? local_len : NAME_BYTES_MAX - len - 1;
    assert(len + local_len < NAME_BYTES_MAX);
    memcpy(out + len, local, local_len);
    out[len + local_len] = '\0';
}

const char *xml__get(const struct xml *xml, const char *name)
{
    assert(xml->attributes != NULL); /* an element opens */
    const char *colon = strchr(name, ':');
    const char *wanted = colon == NULL ? name : colon + 1;
    for (const XML_Char **at = xml->attributes; *at != NULL; at += 2) {
        const char *separator = strrchr(*at, SEPARATOR);
        if (strcmp(separator == NULL ? *at : separator + 1, wanted) != 0) {
            continue;
        }
        char whole[NAME_BYTES_MAX];
        make_name(*at, whole);
        if (strcmp(whole, name) == 0) {
            return at[1];
        }
    }
    return NULL;
}

bool xml__is(const struct xml *xml, const char *name, const char *value)
{
    return slice_is(slice_from_str(xml__get(xml, name)), value);
}

bool xml__is_true(const struct xml *xml, const char *name)
{
    const char *value = xml__get(xml, name);
    return value != NULL && (value[0] == '1' || value[0] == 't');
}

long xml__number(const struct xml *xml, const char *name, long if_missing)
{
    const char *value = xml__get(xml, name);
    return value == NULL ? if_missing : strtol(value, NULL, 10);
}

/* --- events ----------------------------------------------------------------------------------- */

static void XMLCALL opens(void *arg, const XML_Char *from, const XML_Char **attributes)
{
    struct xml *xml = arg;
    xml->gathers = NULL;
    xml->depth++;
    if (xml->depth > XML_DEPTH_MAX) {
        xml__stop(xml, SHOAL_ETOOBIG);
    }
    if (xml->skipped > 0 || xml->is_stopped || xml->reader->open == NULL) {
        return;
    }
    char name[NAME_BYTES_MAX];
    make_name(from, name);
    xml->attributes = attributes;
    xml->reader->open(xml->reader->arg, xml, name);
    xml->attributes = NULL; /* expat's */
}

static void XMLCALL closes(void *arg, const XML_Char *from)
{
    struct xml *xml = arg;
    assert(xml->depth > 0);
    xml->gathers = NULL;
    bool is_skipped = xml->skipped > 0;
    xml->skipped = xml->skipped == xml->depth ? 0 : xml->skipped;
    xml->depth--;
    if (is_skipped || xml->is_stopped || xml->reader->close == NULL) {
        return;
    }
    char name[NAME_BYTES_MAX];
    make_name(from, name);
    xml->reader->close(xml->reader->arg, name);
}

static void XMLCALL says(void *arg, const XML_Char *text, int len)
{
    struct xml *xml = arg;
    if (xml->skipped > 0 || xml->is_stopped) {
        return;
    }
    if (xml->gathers != NULL) {
        buf_append(xml->gathers, text, (size_t)len);
    } else if (xml->reader->text != NULL) {
        xml->reader->text(xml->reader->arg, slice_make(text, (size_t)len));
    }
}

static void XMLCALL declares_entity(void *arg, const XML_Char *name, int is_parameter,
                                    const XML_Char *value, int len, const XML_Char *base,
                                    const XML_Char *system_id, const XML_Char *public_id,
                                    const XML_Char *notation)
{
    (void)name, (void)is_parameter, (void)value, (void)len, (void)base;
    (void)system_id, (void)public_id, (void)notation;
    struct xml *xml = arg;
    xml->has_entities = true;
    xml__stop(xml, SHOAL_EPARSE);
}

void xml__gather(struct xml *xml, struct buf *to)
{
    xml->gathers = to;
}

void xml__skip(struct xml *xml)
{
    assert(xml->attributes != NULL); /* an element opens: it is the one */
    xml->skipped = xml->depth;
}

void xml__skip_outer(struct xml *xml, unsigned levels)
{
    xml__skip(xml);
    xml->skipped -= levels < xml->depth ? levels : 0;
}

void xml__stop(struct xml *xml, enum shoal_err rc)
{
    if (!xml->is_stopped) {
        xml->is_stopped = true;
        xml->rc = rc;
        XML_StopParser(xml->expat, XML_FALSE);
    }
}

/* --- reading ---------------------------------------------------------------------------------- */

static enum shoal_err parse(void *arg, struct slice piece, bool is_last, struct errbuf *why)
{
    struct xml *xml = arg;
    if (XML_Parse(xml->expat, piece.data, (int)piece.len, is_last) == XML_STATUS_OK) {
        return SHOAL_OK;
    }
    if (xml->is_stopped) {
        return xml->has_entities     ? err_set(why, SHOAL_EPARSE, "it declares entities of its own")
               : xml->rc == SHOAL_OK ? SHOAL_ECANCELED
                                     : xml->rc;
    }
    enum XML_Error error = XML_GetErrorCode(xml->expat);
    if (error == XML_ERROR_NO_MEMORY) {
        return SHOAL_ENOMEM;
    }
    return err_set(why, SHOAL_EPARSE, "damaged in line %lu: %s",
                   (unsigned long)XML_GetCurrentLineNumber(xml->expat), XML_ErrorString(error));
}

static enum shoal_err begin(struct xml *xml, const struct xml_reader *reader)
{
    *xml = (struct xml){ .reader = reader };
    xml->expat = XML_ParserCreateNS(NULL, SEPARATOR);
    if (xml->expat == NULL) {
        return SHOAL_ENOMEM;
    }
    XML_SetUserData(xml->expat, xml);
    XML_SetElementHandler(xml->expat, opens, closes);
    XML_SetCharacterDataHandler(xml->expat, says);
    XML_SetEntityDeclHandler(xml->expat, declares_entity);
    return SHOAL_OK;
}

/* Stopped with SHOAL_OK, it ends well. */
static enum shoal_err end(struct xml *xml, enum shoal_err rc)
{
    XML_ParserFree(xml->expat);
    return xml->is_stopped && xml->rc == SHOAL_OK ? SHOAL_OK : rc;
}

enum shoal_err xml__read_text(struct slice text, const struct xml_reader *reader,
                              struct errbuf *why)
{
    struct xml xml;
    enum shoal_err rc = begin(&xml, reader);
    for (size_t at = 0; rc == SHOAL_OK && at < text.len; at += PIECE_BYTES) {
        const bool is_last = text.len - at <= PIECE_BYTES;
        rc = parse(&xml, slice_make(text.data + at, is_last ? text.len - at : PIECE_BYTES), is_last,
                   why);
    }
    return end(&xml, rc);
}

enum shoal_err xml__read(struct zip *zip, const char *name, const struct xml_reader *reader,
                         struct errbuf *why)
{
    struct xml xml;
    enum shoal_err rc = begin(&xml, reader);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = end(&xml, zip__stream(zip, name, parse, &xml, why));
    return rc == SHOAL_EPARSE ? err_prefix(why, rc, "%s", name) : rc;
}
