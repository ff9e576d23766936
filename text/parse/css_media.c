/* Media queries, for the window of a desktop browser. */
#include "base/scan.h"
#include "text/parse/css.h"

#include <math.h>

#define WIDTH_PIXELS 1280

static double operand(struct slice text)
{
    text = line_trim(text);
    return line_is(text, "width") ? WIDTH_PIXELS : css__length(text);
}

static enum css_truth compare(double left, double right, bool may_equal)
{
    if (isnan(left) || isnan(right)) {
        return CSS_MAYBE;
    }
    return css__truth(may_equal ? left <= right : left < right);
}

/* "width >= 48rem", "400px < width < 700px" */
static enum css_truth range_holds(struct slice text)
{
    size_t at = css__find(text, "<>");
    enum css_truth holds = at < text.len ? CSS_YES : CSS_MAYBE;
    while (at < text.len) {
        const double left = operand(slice_make(text.data, at));
        const bool is_less = text.data[at] == '<';
        const bool may_equal = slice_begins(line_from(text, at + 1), "=");
        text = line_from(text, at + 1 + may_equal);
        at = css__find(text, "<>");
        const double right = operand(slice_make(text.data, at));
        holds = css__and(holds, is_less ? compare(left, right, may_equal)
                                        : compare(right, left, may_equal));
    }
    return holds;
}

static enum css_truth feature_holds(struct slice text)
{
    struct slice value = text;
    const struct slice name = line_trim(line_take(&value, ':'));
    if (line_is(name, "min-width") || line_is(name, "min-device-width")) {
        return compare(operand(value), WIDTH_PIXELS, true);
    }
    if (line_is(name, "max-width") || line_is(name, "max-device-width")) {
        return compare(WIDTH_PIXELS, operand(value), true);
    }
    return range_holds(text);
}

/* "only screen and (max-width: 600px)" */
static enum css_truth query_holds(struct slice query)
{
    enum css_truth holds = CSS_YES;
    bool is_negated = false;
    while (query.len > 0) {
        const struct slice word = css__take(&query, " \t\r\n");
        if (line_is(word, "or")) {
            return CSS_MAYBE;
        }
        if (line_is(word, "not")) {
            is_negated = true;
        } else if (word.len >= 2 && word.data[0] == '(') {
            holds = css__and(holds, feature_holds(slice_make(word.data + 1, word.len - 2)));
        } else if (word.len > 0 && !line_is(word, "only") && !line_is(word, "and")) {
            holds = css__and(holds, css__truth(line_is(word, "screen") || line_is(word, "all")));
        }
    }
    return is_negated ? css__not(holds) : holds;
}

enum css_truth css__media_holds(struct slice queries)
{
    enum css_truth holds = css__truth(line_is_blank(queries));
    while (queries.len > 0) {
        holds = css__or(holds, query_holds(css__take(&queries, ",")));
    }
    return holds;
}
