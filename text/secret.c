#include "text/secret.h"

#include "base/glob.h"
#include "base/scan.h"

#include <ctype.h>

#define KEY_LINE_MIN 40   /* Armour wraps its base64 at 64 characters or more. */
#define KEY_HEAD_MAX 256  /* Headers may stand between the armour and the base64. */
#define HEAD_LINES_MAX 10 /* A title may stand above the names of the columns. */
#define PASSWORD_MIN 6
#define TOKEN_MIN 16
#define TOKEN_MAX 1024
#define QUOTES "\"'`"

/* --- names of files --------------------------------------------------------------------------- */

/* These are lines of a .gitignore. docs/reference/file-kinds.md lists them too. */
static const char patterns[] =
    "*.env\n.env[._-]*\n.envrc\n.flaskenv\n.dev.vars\n"
    ".secret\n.secrets\nsecrets.json\nsecrets.toml\nsecrets.yaml\nsecrets.yml\n"
    ".credentials*\ncredentials.json\n.git-credentials\n.htpasswd\n.vault[_-]*\n"
    ".netrc\n.npmrc\n.pypirc\n.pgpass\n.my.cnf\n.s3cfg\n.*_history\n*.tfstate\n*.tfstate.*\n"
    ".ssh/\n.gnupg/\n.aws/\n.kube/\n**/.docker/config.json\n"
    "id_rsa\nid_dsa\nid_ecdsa\nid_ed25519\n*.pem\n*.key\n*.p12\n*.pfx\n"
    "!*.example\n!*.sample\n!*.template\n";

bool secret_has_name(struct slice path, bool is_folder)
{
    return glob_verdict(SLICE_LIT(patterns), path, is_folder, true) == GLOB_MATCHED;
}

bool secret_is_on_path(struct slice path)
{
    return glob_selects(SLICE_LIT(patterns), path);
}

/* --- values ----------------------------------------------------------------------------------- */

static bool is_in(char c, const char *chars)
{
    return c != '\0' && strchr(chars, c) != NULL;
}

/* Returns how many letters, digits and other given characters the text begins with. */
static size_t span(struct slice text, const char *others)
{
    size_t len = 0;
    while (len < text.len &&
           (isalnum((unsigned char)text.data[len]) || is_in(text.data[len], others))) {
        len++;
    }
    return len;
}

/* Returns how many bytes stand before the first of the given characters. */
static size_t span_to(struct slice text, const char *ends)
{
    size_t len = 0;
    while (len < text.len && !is_in(text.data[len], ends)) {
        len++;
    }
    return len;
}

/* Returns what follows the first `mark`, or an empty text. */
static struct slice behind(struct slice text, const char *mark)
{
    const char *at = text.len == 0 ? NULL : memmem(text.data, text.len, mark, strlen(mark));
    return line_from(text, at == NULL ? text.len : (size_t)(at - text.data) + strlen(mark));
}

/* Counts the changes between small letters, capitals and digits. A capital that begins a word is
 * none. Words have few of them, and random characters about one in three. */
static size_t count_changes(struct slice value)
{
    size_t changes = 0;
    for (size_t i = 1; i < value.len; i++) {
        const unsigned char a = (unsigned char)value.data[i - 1];
        const unsigned char b = (unsigned char)value.data[i];
        changes += isalnum(a) && isalnum(b) &&
                   (!isdigit(a) != !isdigit(b) || (islower(a) && isupper(b)));
    }
    return changes;
}

static bool has_any(struct slice value, const char *chars)
{
    return span_to(value, chars) < value.len;
}

static bool is_token(struct slice value)
{
    return value.len >= TOKEN_MIN && span(value, "+/=_-.:~") == value.len && value.data[0] != '/' &&
           behind(value, "://").len == 0 && has_any(value, "0123456789") &&
           count_changes(value) > value.len / 6;
}

/* A word without a digit is a label or a placeholder. A variable or a path only says where the
 * password is. */
static bool is_password(struct slice value)
{
    bool has_letter = false;
    for (size_t i = 0; i < value.len; i++) {
        has_letter = has_letter || isalpha((unsigned char)value.data[i]);
        if (!isgraph((unsigned char)value.data[i])) {
            return false;
        }
    }
    return is_token(value) ||
           (value.len >= PASSWORD_MIN && has_letter && has_any(value, "0123456789") &&
            !is_in(value.data[0], "$%@#*&!") && !has_any(value, "(){}[]<>/\\"));
}

/* --- settings --------------------------------------------------------------------------------- */

/* Takes the last word off "db_password", "dbPassword" or "db password". */
static struct slice take_last_word(struct slice *name)
{
    *name = line_strip(*name, "_-. ");
    size_t at = name->len;
    while (at > 0 && isalnum((unsigned char)name->data[at - 1]) &&
           !(at < name->len && isupper((unsigned char)name->data[at]) &&
             islower((unsigned char)name->data[at - 1]))) {
        at--;
    }
    const struct slice word = line_from(*name, at);
    name->len = at;
    return word;
}

static bool is_credential(struct slice name, struct slice value)
{
    static const char *const chosen[] = { "password", "passwd", "passphrase",
                                          "pass",     "pwd",    "secret" };
    static const char *const issued[] = { "token", "apikey", "auth", "credential", "credentials" };
    const struct slice word = take_last_word(&name);
    const struct slice before = take_last_word(&name);
    if (WORD_IS_AMONG(word, chosen) || (line_is(word, "key") && line_is(before, "secret"))) {
        return is_password(value);
    }
    /* A mere "key" is that of a map. */
    const bool is_key = line_is(word, "key") && before.len > 0 && !line_is(before, "public");
    return (is_key || WORD_IS_AMONG(word, issued)) && !line_is(before, "key") && is_token(value);
}

static struct slice value_at(struct slice text)
{
    text = line_trim(text);
    if (text.len > 0 && is_in(text.data[0], QUOTES)) {
        const char quote = text.data[0];
        text = line_from(text, 1);
        return line_take(&text, quote);
    }
    return slice_make(text.data, span_to(text, " \t,;<"));
}

/* Looks at each name=value, "name": "value" and <name>value of a line. */
static bool assigns_credential(struct slice line)
{
    for (size_t at = 0; at < line.len; at++) {
        const struct slice name = slice_make(line.data + at, span(line_from(line, at), "_-."));
        at += name.len;
        struct slice rest = line_from(line, at + (at < line.len && is_in(line.data[at], QUOTES)));
        rest.len = rest.len < TOKEN_MAX ? rest.len : TOKEN_MAX;
        rest = line_from(rest, name.len == 0 ? rest.len : line_indent(rest));
        if (rest.len > 0 && is_in(rest.data[0], "=:>") &&
            is_credential(name, value_at(line_from(rest, 1)))) {
            return true;
        }
    }
    return false;
}

/* Looks for scheme://user:password@host. */
static bool has_password_in_address(struct slice line)
{
    while ((line = behind(line, "://")).len > 0) {
        struct slice user = slice_make(line.data, span_to(line, "@/ \t" QUOTES));
        const bool has_host = line_begins(line_from(line, user.len), "@");
        (void)line_take(&user, ':');
        if (has_host && is_password(user)) {
            return true;
        }
    }
    return false;
}

/* Tells whether a line begins with a name that gets a value, and is no statement of a program. */
static bool is_setting(struct slice line)
{
    line = line_from(line, line_begins(line, "export ") ? strlen("export ") : 0);
    const bool is_quoted = is_in(line.data[0], QUOTES);
    line = line_strip(line, "{[<- \t" QUOTES);
    const size_t len = span(line, is_quoted ? "_-./@$ " : "_-./@");
    line = line_trim(line_strip(line_from(line, len), QUOTES));
    if (len == 0 || line.len == 0 || !is_in(line.data[0], "=:>")) {
        return false;
    }
    const struct slice value = line_trim(line_from(line, 1));
    return !has_any(slice_make(value.data, span_to(value, QUOTES "#")), "(");
}

/* Comments, brackets, sections and the items of lists stand in settings and in other texts. */
static bool is_neutral(struct slice line)
{
    return line.len <= 2 || is_in(line.data[0], "#;[]{}\"") || line_begins(line, "//") ||
           line_begins(line, "</") || line_begins(line, "<?") ||
           (line_begins(line, "-") && !has_any(line_trim(line_from(line, 1)), " "));
}

static bool are_settings_with_credential(struct slice text)
{
    size_t settings = 0;
    size_t others = 0;
    for (struct text_lines l = lines_of(text); lines_next(&l);) {
        const struct slice line = line_trim(l.line);
        const bool is_one = line.len > 0 && is_setting(line);
        settings += is_one;
        others += !is_one && !is_neutral(line);
    }
    for (struct text_lines l = lines_of(text); settings > 2 * others && lines_next(&l);) {
        if (assigns_credential(l.line) || has_password_in_address(l.line)) {
            return true;
        }
    }
    return false;
}

static bool is_row_with_credential(struct slice names, struct slice cells, char separator)
{
    bool has_one = false;
    while (names.len > 0 && cells.len > 0) {
        const struct slice name = line_strip(line_take(&names, separator), "\" ");
        has_one |= is_credential(name, line_strip(line_take(&cells, separator), "\" "));
    }
    return has_one && cells.len == 0;
}

/* Browsers, password managers and clouds export their credentials as CSV. */
static bool is_table_of_credentials(struct slice text)
{
    struct text_lines heads = lines_of(text);
    for (size_t i = 0; i < HEAD_LINES_MAX && lines_next(&heads); i++) {
        const struct slice head = heads.line;
        const size_t at = span_to(head, ",;\t");
        if (at + 1 >= head.len || head.len > TOKEN_MAX || span(head, ",;\t_-. \"") < head.len) {
            continue;
        }
        for (struct text_lines rows = heads; lines_next(&rows);) {
            if (is_row_with_credential(head, rows.line, head.data[at])) {
                return true;
            }
        }
    }
    return false;
}

/* --- keys ------------------------------------------------------------------------------------- */

/* A manual shows the armour around dots, and a parser has it without anything. */
static bool has_key_behind(struct slice text, const char *mark)
{
    for (struct slice before = text; (text = behind(text, mark)).len > 0; before = text) {
        const char *dash = memrchr(before.data, '-', before.len - text.len - strlen(mark));
        if (dash != NULL && line_begins(line_from(before, (size_t)(dash - before.data)), "-END ")) {
            continue;
        }
        const struct slice head = slice_make(text.data,
                                             text.len < KEY_HEAD_MAX ? text.len : KEY_HEAD_MAX);
        for (size_t at = 0; at < head.len; at++) {
            const struct slice run = slice_make(head.data + at, span(line_from(head, at), "+/"));
            if (line_begins(line_from(head, at), "END ") ||
                line_begins(line_from(head, at), "BEGIN ")) {
                break;
            }
            if (run.len >= KEY_LINE_MIN && has_any(run, "0123456789")) {
                return true;
            }
            at += run.len;
        }
    }
    return false;
}

/* The armours are those of RFC 7468 and OpenSSH, of OpenPGP, of PuTTY, and of age. */
static bool has_private_key(struct slice text)
{
    return has_key_behind(text, "PRIVATE KEY-----") ||
           has_key_behind(text, "PRIVATE KEY BLOCK-----") ||
           has_key_behind(text, "\nPrivate-Lines: ") || has_key_behind(text, "AGE-SECRET-KEY-");
}

const char *secret_in_bytes(struct slice bytes)
{
    char room[SECRET_BYTES_MAX] = "";
    size_t len = 0;
    if (bytes.len > sizeof(room)) {
        return NULL;
    }
    /* All signs are ASCII, so a text in UTF-16 only has to lose its mark and its zeros. */
    for (size_t i = 0; i < bytes.len; i++) {
        const unsigned char c = (unsigned char)bytes.data[i];
        if (c > 0 && c < '\t') {
            return NULL; /* It is no text. */
        }
        room[len] = (char)(c == '\r' ? '\n' : c);
        len += c != 0 && (len > 0 || c < 0x80);
    }
    const struct slice text = line_trim(slice_make(room, len));
    if (has_private_key(text)) {
        return "a private key";
    }
    /* Checksums and versions lack these letters. */
    if (text.len <= TOKEN_MAX && is_token(text) && has_any(text, "GHIJKLMNOPQRSTUVWXYZ")) {
        return "nothing but a token";
    }
    return are_settings_with_credential(text) || is_table_of_credentials(text)
               ? "a password or token"
               : NULL;
}
