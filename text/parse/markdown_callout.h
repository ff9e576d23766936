/* Callout: a line that begins or ends a box of prose in the Markdown of a site generator.
 *
 *     :::note Title  ..  :::                       Docusaurus, VitePress, MyST
 *     !!! note "Title"     === "Linux"             MkDocs; the content is indented
 *     > [!NOTE]            > [!tip]- Title         GitHub, Obsidian
 *     {% hint style="info" %}  ..  {% endhint %}   GitBook
 *     {{< note >}}  ..  {{< /note >}}              Hugo
 *
 * CommonMark would keep such a line as text. Only known names count, for a page about templates has
 * lines like these too.
 *
 * Private to the room. Pure. */
#ifndef SHOAL_TEXT_PARSE_MARKDOWN_CALLOUT_H
#define SHOAL_TEXT_PARSE_MARKDOWN_CALLOUT_H

#include "base/buf.h"
#include "base/slice.h"

enum callout {
    CALLOUT_NONE,     /* The line is none, and nothing was appended. */
    CALLOUT_FLAT,     /* The content is indented like the line. */
    CALLOUT_INDENTED, /* The content is indented by four blanks more. */
};

/* Appends what a reader sees of the line, which has no blanks around it. That may be nothing. */
enum callout markdown__put_callout(struct slice line, struct buf *out);

#endif
