#include "text/secret.h"

#include "base/glob.h"
#include "base/scan.h"

#include <ctype.h>
#include <libdeflate.h>

#define KEY_LINE_MIN 40   /* Armour wraps its base64 at 64 characters or more. */
#define KEY_HEAD_MAX 256  /* Headers may stand between the armour and the base64. */
#define HEAD_LINES_MAX 10 /* A title may stand above the names of the columns. */
#define PASSWORD_MIN 6
#define TOKEN_MIN 16
#define TOKEN_MAX 1024
#define SHORT_WORD_MAX 4 /* Abbreviations such as "k8s" and "i18n" mix letters and digits. */
#define PHRASE_DIGITS_MIN 4
#define QUOTES "\"'`"
#define DIGITS "0123456789"
#define JOINTS "-_./ "

/* --- names of files --------------------------------------------------------------------------- */

/* These are lines of a .gitignore. docs/reference/file-kinds.md lists them too. */
static const char patterns[] =
    "*.env\n.env[._-]*\n.envrc\n.flaskenv\n.dev.vars\n"
    ".secret\n.secrets\nsecrets.json\nsecrets.toml\nsecrets.yaml\nsecrets.yml\n"
    ".credentials*\ncredentials.json\n.git-credentials\n.htpasswd\n.vault[_-]*\n"
    ".netrc\n_netrc\n.npmrc\n.pypirc\n.pgpass\npgpass.conf\n.my.cnf\n.s3cfg\n"
    ".*_history\n*.tfstate\n*.tfstate.*\n"
    ".ssh/\n.gnupg/\n.aws/\n.kube/\n**/.docker/config.json\n"
    "id_rsa\nid_dsa\nid_ecdsa\nid_ed25519\n*.pem\n*.key\n*.p12\n*.pfx\n"
    "!*.example\n!*.sample\n!*.template\n";

static struct slice unpacked_name(struct slice path)
{
    const size_t len = strlen(".gz");
    path.len -= path.len > len && line_is(line_from(path, path.len - len), ".gz") ? len : 0;
    return path;
}

bool secret_has_name(struct slice path, bool is_folder)
{
    return glob_verdict(SLICE_LIT(patterns), is_folder ? path : unpacked_name(path), is_folder,
                        true) == GLOB_MATCHED;
}

bool secret_is_on_path(struct slice path)
{
    return glob_selects(SLICE_LIT(patterns), unpacked_name(path));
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
           behind(value, "://").len == 0 && has_any(value, DIGITS) &&
           count_changes(value) > value.len / 6;
}

/* Tells whether a value consists of words and numbers, as "Term2024" and "pg14-credentials" do. */
static bool is_label(struct slice value)
{
    bool is_one = span(value, JOINTS) == value.len;
    while (is_one && value.len > 0) {
        const struct slice word = slice_make(value.data, span(value, ""));
        is_one = word.len <= SHORT_WORD_MAX || count_changes(word) <= 1;
        value = line_from(value, word.len + 1);
    }
    return is_one;
}

/* One slash alone makes no path. It takes a root, a second slash, or the ending of a file. */
static bool is_path(struct slice value)
{
    const size_t slash = span_to(value, "/\\");
    return slash < value.len && span(value, JOINTS "\\:~") == value.len &&
           (slash == 0 || is_in(value.data[slash - 1], ".~:") ||
            has_any(line_from(value, slash + 1), "/\\."));
}

/* Variables, templates, placeholders, addresses and paths only say where a password is. */
static bool is_reference(struct slice value)
{
    return is_in(value.data[0], "$%@#*&!({[<") || behind(value, "${").len > 0 ||
           behind(value, "$(").len > 0 || behind(value, "{{").len > 0 ||
           behind(value, "://").len > 0 || is_path(value);
}

/* A call, an index and a type end with a bracket, or have quotes within brackets. */
static bool is_expression(struct slice value)
{
    return line_ends_with_any(value, "(){}[]<>") ||
           has_any(line_from(value, span_to(value, "([")), QUOTES);
}

/* A hint such as "At least 8 characters" has only small numbers. */
static bool is_sentence(struct slice value)
{
    size_t digits = 0;
    for (size_t i = 0; i < value.len && digits < PHRASE_DIGITS_MIN; i++) {
        digits = char_is_digit(value.data[i]) ? digits + 1 : 0;
    }
    return has_any(value, " ") && digits < PHRASE_DIGITS_MIN;
}

/* A word without a digit is a label or a placeholder. A variable of the environment holds neither
 * expressions nor sentences. */
static bool is_password(struct slice value, bool is_variable)
{
    bool has_letter = false;
    for (size_t i = 0; i < value.len; i++) {
        has_letter = has_letter || isalpha((unsigned char)value.data[i]);
        if (!isprint((unsigned char)value.data[i])) {
            return false;
        }
    }
    return is_token(value) ||
           (value.len >= PASSWORD_MIN && has_letter && has_any(value, DIGITS) &&
            !is_reference(value) && (is_variable || !(is_expression(value) || is_sentence(value))));
}

/* --- settings --------------------------------------------------------------------------------- */

/* What the name of a setting or a column says of its value. */
enum meaning {
    MEANS_NOTHING,
    MEANS_ACCOUNT,
    MEANS_PASSWORD,
    MEANS_TOKEN,
    MEANS_PASS,   /* It may also be a ticket, a throw or a grade. */
    MEANS_SECRET, /* It may also be the name of a secret that is kept elsewhere. */
};

struct assignment {
    struct slice name;
    struct slice value;
    bool is_variable; /* It is written NAME=value. */
    bool is_followed; /* More words follow the value, as in a log. */
};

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

static enum meaning meaning_of(struct slice name)
{
    static const char *const accounts[] = { "user", "username", "login" };
    static const char *const chosen[] = { "password", "passwd", "passphrase", "pwd" };
    static const char *const issued[] = { "token", "apikey", "auth", "credential", "credentials" };
    const struct slice word = take_last_word(&name);
    const struct slice before = take_last_word(&name);
    if (WORD_IS_AMONG(word, chosen) || (line_is(word, "key") && line_is(before, "secret"))) {
        return MEANS_PASSWORD;
    }
    if (line_is(word, "pass")) {
        return MEANS_PASS;
    }
    if (line_is(word, "secret")) {
        return MEANS_SECRET;
    }
    /* A mere "key" is that of a map. */
    const bool is_key = line_is(word, "key") && before.len > 0 && !line_is(before, "public");
    if ((is_key || WORD_IS_AMONG(word, issued)) && !line_is(before, "key")) {
        return MEANS_TOKEN;
    }
    return WORD_IS_AMONG(word, accounts) || WORD_IS_AMONG(before, accounts) ? MEANS_ACCOUNT
                                                                            : MEANS_NOTHING;
}

/* A name with other meanings needs more evidence: a value that is no label, a variable of the
 * environment, or an account that the pass belongs to. */
static bool is_credential(enum meaning meaning, struct assignment s, bool has_account)
{
    switch (meaning) {
    case MEANS_PASSWORD: return is_password(s.value, s.is_variable);
    case MEANS_TOKEN: return is_token(s.value);
    case MEANS_PASS:
        return is_password(s.value, s.is_variable) &&
               (s.is_variable || has_account || !(s.is_followed || is_label(s.value)));
    case MEANS_SECRET:
        return is_password(s.value, s.is_variable) &&
               (s.is_variable || !has_any(s.value, JOINTS) || !is_label(s.value));
    default: return false;
    }
}

/* Without quotes, a comma, a semicolon or an angle bracket ends a value only if another setting or
 * a tag follows. */
static struct slice value_at(struct slice text)
{
    text = line_trim(text);
    if (text.len > 0 && is_in(text.data[0], QUOTES)) {
        const char quote = text.data[0];
        text = line_from(text, 1);
        return line_take(&text, quote);
    }
    size_t len = span_to(text, " \t,;<");
    while (len < text.len && is_in(text.data[len], ",;<")) {
        struct slice more = line_from(text, len + 1);
        more.len = span_to(more, " \t,;<");
        if (more.len == 0 || has_any(more, "=:>" QUOTES)) {
            break;
        }
        len += 1 + more.len;
    }
    return slice_make(text.data, len);
}

static bool begins_with_variable(struct slice text)
{
    size_t len = 0;
    while (len < text.len &&
           (isupper((unsigned char)text.data[len]) || is_in(text.data[len], DIGITS "_"))) {
        len++;
    }
    return len > 0 && line_begins(line_from(text, len), "=");
}

/* Takes the next name=value, "name": "value" or <name>value off a text. The value stays in the
 * text, since it may hold settings itself. */
static bool take_setting(struct slice *text, struct assignment *out)
{
    while (text->len > 0) {
        const struct slice start = *text;
        const struct slice name = slice_make(start.data, span(start, "_-."));
        *text = line_from(start, name.len + 1);
        if (name.len == 0) {
            continue;
        }
        struct slice rest = line_from(start, name.len);
        rest = line_from(rest, rest.len > 0 && is_in(rest.data[0], QUOTES));
        rest.len = rest.len < TOKEN_MAX ? rest.len : TOKEN_MAX;
        rest.len = line_end(rest, 0);
        rest = line_trim(rest);
        if (rest.len > 0 && is_in(rest.data[0], "=:>")) {
            *out = (struct assignment){ .name = name,
                                        .value = value_at(line_from(rest, 1)),
                                        .is_variable = begins_with_variable(start) };
            if (out->value.len > 0) {
                rest = line_from(rest, (size_t)(out->value.data - rest.data) + out->value.len);
                out->is_followed = line_indent(rest) > 0 && !is_in(line_trim(rest).data[0], "#;/}");
                return true;
            }
        }
    }
    return false;
}

static bool names_account(struct slice text)
{
    for (struct assignment s; take_setting(&text, &s);) {
        if (meaning_of(s.name) == MEANS_ACCOUNT) {
            return true;
        }
    }
    return false;
}

/* A name may itself be a value, as in key="DbPassword" value="...". */
static bool assigns_credential(struct slice text)
{
    const bool has_account = names_account(text);
    enum meaning announced = MEANS_NOTHING;
    for (struct assignment s; take_setting(&text, &s);) {
        if (is_credential(line_is(s.name, "value") ? announced : meaning_of(s.name), s,
                          has_account)) {
            return true;
        }
        announced = line_is(s.name, "key") || line_is(s.name, "name") ? meaning_of(s.value)
                                                                      : MEANS_NOTHING;
    }
    return false;
}

/* Looks for scheme://user:password@host. */
static bool has_password_in_address(struct slice text)
{
    while ((text = behind(text, "://")).len > 0) {
        struct slice user = slice_make(text.data, span_to(text, "@/ \t\n" QUOTES));
        const bool has_host = line_begins(line_from(text, user.len), "@");
        (void)line_take(&user, ':');
        if (has_host && is_password(user, false)) {
            return true;
        }
    }
    return false;
}

/* Tells whether a line has tags with attributes, and no text between them. */
static bool is_tag_with_attributes(struct slice line)
{
    bool is_one = line_begins(line, "<") && has_any(line, "=");
    while (is_one && (line = line_trim(behind(line, ">"))).len > 0) {
        is_one = line.data[0] == '<';
    }
    return is_one;
}

/* Tells whether a line begins with a name that gets a value, and is no statement of a program. */
static bool is_setting(struct slice line)
{
    line = line_from(line, line_begins(line, "export ") ? strlen("export ") : 0);
    if (begins_with_variable(line) || is_tag_with_attributes(line)) {
        return true;
    }
    const bool is_quoted = is_in(line.data[0], QUOTES);
    line = line_strip(line, "{[<- \t" QUOTES);
    const size_t len = span(line, is_quoted ? "_-./@$ " : "_-./@");
    line = line_trim(line_strip(line_from(line, len), QUOTES));
    if (len == 0 || line.len == 0 || !is_in(line.data[0], "=:>")) {
        return false;
    }
    const struct slice value = line_trim(line_from(line, 1));
    return !has_any(slice_make(value.data, span_to(value, QUOTES "#")), "(") ||
           (!has_any(value, " ." QUOTES) && isalnum((unsigned char)value.data[value.len - 1]));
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
    bool is_in_comment = false;
    for (struct text_lines l = lines_of(text); lines_next(&l);) {
        const struct slice line = line_trim(l.line);
        if (is_in_comment || line_begins(line, "<!--")) {
            is_in_comment = memmem(line.data, line.len, "-->", strlen("-->")) == NULL;
            continue;
        }
        const bool is_one = line.len > 0 && is_setting(line);
        settings += is_one;
        others += !is_one && !is_neutral(line);
    }
    return settings > 2 * others && (assigns_credential(text) || has_password_in_address(text));
}

/* --- tables ----------------------------------------------------------------------------------- */

struct column {
    enum meaning meaning;
    uint32_t filled; /* the cells that are not empty */
    uint32_t credentials;
};

static struct slice take_cell(struct slice *row, char separator)
{
    size_t len = 0;
    for (bool is_quoted = false; len < row->len && (is_quoted || row->data[len] != separator);
         len++) {
        is_quoted ^= row->data[0] == '"' && row->data[len] == '"';
    }
    const struct slice cell = slice_make(row->data, len);
    *row = line_from(*row, len + 1);
    return line_strip(cell, "\" ");
}

static size_t count_cells(struct slice row, char separator)
{
    size_t count = 0;
    for (; row.len > 0; count++) {
        (void)take_cell(&row, separator);
    }
    return count;
}

/* Half of a column's cells must be credentials. One is enough among the passwords of accounts,
 * since people also choose mere words. The head has at most TOKEN_MAX bytes. */
static bool has_column_of_credentials(struct slice head, struct text_lines rows, char separator)
{
    struct column columns[TOKEN_MAX];
    size_t len = 0;
    bool has_account = false;
    for (; head.len > 0; len++) {
        columns[len] = (struct column){ .meaning = meaning_of(take_cell(&head, separator)) };
        has_account |= columns[len].meaning == MEANS_ACCOUNT;
    }
    while (lines_next(&rows)) {
        const size_t cells = count_cells(rows.line, separator);
        for (size_t i = 0; cells <= len && i < cells; i++) {
            const struct assignment cell = { .value = take_cell(&rows.line, separator) };
            columns[i].filled += cell.value.len > 0;
            columns[i].credentials += is_credential(columns[i].meaning, cell, has_account);
        }
    }
    for (size_t i = 0; i < len; i++) {
        const struct column c = columns[i];
        if (c.credentials > 0 &&
            (2 * c.credentials >= c.filled || (has_account && c.meaning == MEANS_PASSWORD))) {
            return true;
        }
    }
    return false;
}

/* Browsers, password managers and clouds export their credentials as CSV. */
static bool is_table_of_credentials(struct slice text)
{
    struct text_lines heads = lines_of(text);
    for (size_t i = 0; i < HEAD_LINES_MAX && lines_next(&heads); i++) {
        const struct slice head = heads.line;
        const size_t at = span_to(head, ",;\t");
        if (at + 1 < head.len && head.len <= TOKEN_MAX && span(head, ",;\t_-. \"") == head.len &&
            has_column_of_credentials(head, heads, head.data[at])) {
            return true;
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
            if (run.len >= KEY_LINE_MIN && has_any(run, DIGITS)) {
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

/* --- whole files ------------------------------------------------------------------------------ */

static bool is_gzip(struct slice bytes)
{
    return line_begins(bytes, "\x1F\x8B\x08");
}

/* Unpacks all members into SECRET_BYTES_MAX bytes. Returns nothing if they are damaged or larger.
 */
static struct slice unpack(struct libdeflate_decompressor *unpacker, struct slice bytes, char *room)
{
    size_t len = 0;
    while (is_gzip(bytes)) {
        size_t taken = 0;
        size_t more = 0;
        if (libdeflate_gzip_decompress_ex(unpacker, bytes.data, bytes.len, room + len,
                                          SECRET_BYTES_MAX - len, &taken,
                                          &more) != LIBDEFLATE_SUCCESS) {
            return slice_make(room, 0);
        }
        bytes = line_from(bytes, taken);
        len += more;
    }
    return slice_make(room, len);
}

const char *secret_in_bytes(struct slice bytes)
{
    char room[SECRET_BYTES_MAX] = "";
    size_t len = 0;
    if (bytes.len > sizeof(room)) {
        return NULL;
    }
    if (is_gzip(bytes)) {
        struct libdeflate_decompressor *unpacker = libdeflate_alloc_decompressor();
        if (unpacker == NULL) {
            return "packed text that there is no memory to check";
        }
        bytes = unpack(unpacker, bytes, room); /* The loop below only shortens it, in place. */
        libdeflate_free_decompressor(unpacker);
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
