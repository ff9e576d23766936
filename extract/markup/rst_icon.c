#include "extract/markup/rst_icon.h"

#include "base/scan.h"

bool rst_icon__is_role(struct slice role)
{
    return line_is_one_of(role, ":octicon: :fa: :fab: :far: :fas:") || line_begins(role, ":fa-") ||
           line_begins(role, ":material-");
}

static struct slice without_ending(struct slice name, const char *ending)
{
    const size_t len = strlen(ending);
    const bool has_ending = name.len > len && slice_is(line_from(name, name.len - len), ending);
    return slice_make(name.data, has_ending ? name.len - len : name.len);
}

/* A circle around an icon, or a filling, does not change what it means. */
static struct slice plain_name(struct slice name)
{
    name = line_begins(name, "circle-") ? line_from(name, strlen("circle-")) : name;
    return without_ending(without_ending(without_ending(name, "-fill"), "-circle"), "_circle");
}

struct slice rst_icon__word(struct slice content)
{
    const char *style = memchr(content.data, ';', content.len);
    const struct slice name = line_trim(
        slice_make(content.data, style == NULL ? content.len : (size_t)(style - content.data)));
    if (line_is_one_of(plain_name(name), "check thumbsup thumbs-up thumb_up")) {
        return SLICE_LIT("yes");
    }
    if (line_is_one_of(plain_name(name), "x times xmark thumbsdown thumbs-down thumb_down")) {
        return SLICE_LIT("no");
    }
    return name;
}
