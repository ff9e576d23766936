/* Conversion: how shoal-extract gets what an operator's converter has answered.
 *
 * A file is first read with the type CONVERSION_OWN. That gives what Shoal's own reader finds in
 * it, even if that is no text. The first part of this goes in front of the converter's reply:
 *
 *     TYPE\nLENGTH\n   of that part, in bytes; both are empty if the own reader has failed
 *     the part
 *     the reply
 *
 * The whole is read with one of the other types. */
#ifndef SHOAL_EXTRACT_CONVERSION_H
#define SHOAL_EXTRACT_CONVERSION_H

#define CONVERSION_TYPE "text/vnd.shoal.converted" /* begins each of the types */
#define CONVERSION_OWN CONVERSION_TYPE "+own"
#define CONVERSION_MARKDOWN CONVERSION_TYPE "+markdown"
#define CONVERSION_DOCLING CONVERSION_TYPE "+docling" /* Docling Serve's /v1/result */
#define CONVERSION_TIKA CONVERSION_TYPE "+tika"       /* Tika's /rmeta/xml */

#endif
