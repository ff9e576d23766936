#include "server/auth/oidc_rules.h"

#include "base/json/json_members.h"
#include "base/mem.h"
#include "base/scan.h"

/* --- claims ----------------------------------------------------------------------------------- */

bool oidc_next_word(struct slice *list, struct slice *word)
{
    size_t begin = 0;
    while (begin < list->len && list->data[begin] == ' ') {
        begin++;
    }
    size_t end = begin;
    while (end < list->len && list->data[end] != ' ') {
        end++;
    }
    *word = slice_make(list->data + begin, end - begin);
    *list = slice_make(list->data + end, list->len - end);
    return word->len > 0;
}

bool oidc_find_claim(struct json_value claims, struct slice path, struct json_value *out)
{
    /* Some issuers let people type any address into their profile. */
    if (slice_is(path, "email") && json_get(claims, "email_verified", out) &&
        !json_is_true(claims, "email_verified") &&
        !json_has_string(claims, "email_verified", "true")) {
        return false;
    }
    size_t begin = 0;
    for (size_t end = path.len; end > begin; end--) { /* The longest name that is there wins. */
        if ((end == path.len || path.data[end] == '.') &&
            json_get_slice(claims, slice_make(path.data + begin, end - begin), out)) {
            if (end == path.len) {
                return json_kind(*out) != JSON_NULL;
            }
            claims = *out;
            begin = end + 1;
            end = path.len + 1;
        }
    }
    return false;
}

bool oidc_has_audience(struct json_value claims, const char *list)
{
    struct json_value audience;
    struct json_value item;
    struct slice name;
    if (!json_get(claims, "aud", &audience)) {
        return false;
    }
    for (struct json_iter it = json_iter(audience); json_next(&it, NULL, &item);) {
        if (json_string(item, &name) && line_is_one_of(name, list)) {
            return true;
        }
    }
    return json_string(audience, &name) && line_is_one_of(name, list);
}

static bool matches(const struct oidc_rule *rule, struct json_value v)
{
    struct slice text;
    bool truth = false;
    if (json_bool(v, &truth)) {
        return strcmp(rule->value, truth ? "true" : "false") == 0;
    }
    if (!json_string(v, &text)) {
        return false;
    }
    if (strcmp(rule->claim, "scope") != 0 && strcmp(rule->claim, "scp") != 0) {
        return access_fits(rule->value, text);
    }
    for (struct slice scope; oidc_next_word(&text, &scope);) { /* RFC 8693, section 4.2 */
        if (access_fits(rule->value, scope)) {
            return true;
        }
    }
    return false;
}

bool oidc_rule_holds(const struct oidc_rule *rule, struct json_value claims)
{
    struct json_value claim;
    struct json_value item;
    if (rule->claim == NULL || !oidc_find_claim(claims, slice_from_str(rule->claim), &claim)) {
        return rule->claim == NULL;
    }
    if (json_kind(claim) != JSON_ARRAY) {
        return matches(rule, claim);
    }
    for (struct json_iter it = json_iter(claim); json_next(&it, NULL, &item);) {
        if (matches(rule, item)) {
            return true;
        }
    }
    return false;
}

/* --- parsing ---------------------------------------------------------------------------------- */

/* Cuts the condition off the line. Returns false if it is malformed. */
static bool take_condition(char *line, struct oidc_rule *rule)
{
    char *condition = strstr(line, " if ");
    if (condition == NULL) {
        return true;
    }
    *condition = '\0';
    char *claim = condition + strlen(" if ");
    char *end = claim + strcspn(claim, "= ");
    if (end == claim || *end != '=' || end[1] == '\0') {
        return false;
    }
    *end = '\0';
    rule->claim = claim;
    rule->value = end + 1;
    return true;
}

static enum shoal_err add_line(struct oidc_rules *rules, char *line, bool has_tenants,
                               struct errbuf *why)
{
    struct oidc_rule rule = { .right = ACCESS_READ };
    char *rest = NULL;
    const bool has_form = take_condition(line, &rule);
    const struct slice right = slice_from_str(strtok_r(line, " ", &rest));
    char *patterns = strtok_r(NULL, " ", &rest);
    const struct slice option = slice_from_str(strtok_r(NULL, " ", &rest));
    while (rule.right < ACCESS_MANAGE && !slice_is(right, access_right_name(rule.right))) {
        rule.right++;
    }
    rule.all_points = slice_is(option, "all-points");
    rule.is_operator = slice_is(right, "operator");
    if (!has_form || (option.len > 0 && !rule.all_points) || strtok_r(NULL, " ", &rest) != NULL ||
        !line_is_one_of(right, patterns == NULL ? "operator private-stores"
                                                : access_right_name(rule.right))) {
        return err_set(why, SHOAL_EINVAL,
                       "write `read|write|manage COLLECTIONS [all-points]`, `private-stores` or "
                       "`operator`, and then perhaps `if CLAIM=VALUE`");
    }
    if (has_tenants && patterns != NULL && rule.right == ACCESS_MANAGE && !rule.all_points) {
        return err_set(why, SHOAL_EINVAL, "with --oidc-tenant-claim, `manage` needs `all-points`");
    }
    do {
        if (rules->len == OIDC_RULES_MAX) {
            return err_set(why, SHOAL_EINVAL, "there are more than %d patterns", OIDC_RULES_MAX);
        }
        rule.pattern = strsep(&patterns, ",");
        rules->list[rules->len++] = rule;
    } while (patterns != NULL);
    return SHOAL_OK;
}

enum shoal_err oidc_rules_init(struct oidc_rules *rules, const char *text, bool has_tenants,
                               struct errbuf *why)
{
    char *rest = NULL;
    text = text == NULL ? "" : text;
    rules->len = 0;
    rules->text = mem_strndup(text, strlen(text));
    TRY_ALLOC(rules->text);
    for (char *line = strtok_r(rules->text, "\n", &rest); line != NULL;
         line = strtok_r(NULL, "\n", &rest)) {
        const int len = (int)strlen(line);
        TRY_PREFIX(add_line(rules, line, has_tenants, why), why, "--oidc-grant \"%.*s\"", len,
                   text + (line - rules->text));
    }
    return SHOAL_OK;
}

void oidc_rules_release(struct oidc_rules *rules)
{
    mem_free(rules->text);
}
