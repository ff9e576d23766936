#include "client/cli/core/options.h"

#include "base/flows.h"

#include <string.h>
#include <strings.h>
#include <unistd.h>

#define OPTION(name, type, value_name, default_text)                                  \
    .key = (name), .kind = (type), .value = (value_name), .fallback = (default_text), \
    .section = "Options"
#define FLAG(name) OPTION(name, CONFIG_BOOL, NULL, "false")

#define WITH_PUBLICATIONS                                                                      \
    "publish, search, context, ask, chat, mcp, eval, grep, documents, outline, read, tables, " \
    "sql, export"

const struct config_option cli_options[] = {
    { FLAG("help"), .help = "Prints a summary, or the forms and options of one command." },
    { FLAG("version"), .help = "Prints the version." },
    { OPTION("url", CONFIG_STRING, "URL", "shoal://127.0.0.1:6334"),
      .help = "The server: shoal://HOST:PORT of its --nng address, or http://HOST:PORT; or "
              "file:///DIR, a data directory that no server uses." },
    { OPTION("key", CONFIG_STRING, "KEY", NULL),
      .help = "The server's access key. Prefer SHOALC_KEY to the command line." },
    { OPTION("api-key", CONFIG_STRING, "KEY", NULL), .help = "The same as --key." },
    { OPTION("timeout", CONFIG_DURATION_MS, "TIME", "60s"), .min = 1, .max = 3600000,
      .help =
          "How long one request may take (ingest: 1h unless given, since texts are embedded)." },
    { OPTION("vector", CONFIG_STRING, "JSON", NULL),
      .help = "search, import: a query vector instead of a text: 0.2,0.8; for import, the columns "
              "with vectors, each as [NAME=]PATH[:TYPE], with commas between them." },
    { OPTION("id", CONFIG_STRING, "PATH", NULL),
      .help = "import: the column with the ids, such as meta.key; '' takes none." },
    { OPTION("first-id", CONFIG_U64, "N", NULL),
      .help =
          "import: the id of the first row of .npy and .fvecs; by default the first free one." },
    { OPTION("rerank", CONFIG_BOOL, NULL, NULL),
      .help = "search TEXT, context, eval: true always reranks, and false never does." },
    { OPTION("rerank-depth", CONFIG_U64, "N", NULL), .min = 1, .max = 64,
      .help = "search TEXT, context, ask, chat, eval, examples: how many passages the reranker "
              "reads in full." },
    { OPTION("weights", CONFIG_STRING, "LIST", NULL),
      .help = "search TEXT, context, ask, chat, eval, examples: factors for the ranking, as in "
              "vectors=2,words=0.5,name=1,reranker=1." },
    { OPTION("recency", CONFIG_DURATION_MS, "TIME", NULL), .min = 1000,
      .help = "search TEXT, context, ask, chat, eval, examples: prefers newer passages, with this "
              "half-life." },
    { OPTION("recency-weight", CONFIG_STRING, "X", NULL),
      .help = "search TEXT, context, ask, chat, eval, examples: with --recency, a new passage "
              "counts 1 + X times as much; 2 by default." },
    { OPTION("recency-field", CONFIG_STRING, "NAME", NULL),
      .help = "search TEXT, context, ask, chat, eval, examples: with --recency, the field of the "
              "metadata that has the time." },
    { OPTION("consistency", CONFIG_STRING, "NAME", "one"),
      .help =
          "search, context, ask, chat, eval, examples, grep, outline, read, tables, sql, export: "
          "one reads from any replica; majority and leader see every acknowledged write." },
    { FLAG("partial"), .help = "search, context, ask, chat, eval, examples, mcp: goes on without "
                               "shards that do not answer, and models that cannot be downloaded. "
                               "snapshot create, snapshot adopt: goes "
                               "on without collections that it cannot save." },
    { FLAG("json"), .help = "Prints answers as JSON." },
    { FLAG("verbose"), .help = "ask, chat: shows timings, and on a terminal the confidence." },
    { FLAG("regex"), .help = "grep: the pattern is a regular expression." },
    { FLAG("ignore-case"), .help = "grep: matches without regard to case." },
    { FLAG("files"), .help = "grep: prints only the ids of the documents." },
    { OPTION("section", CONFIG_STRING, "NAME", NULL),
      .help = "read: only this section, definition or table." },
    { OPTION("pages", CONFIG_STRING, "RANGE", NULL), .help = "read: only these pages: 3, or 3-5." },
    { OPTION("lines", CONFIG_STRING, "RANGE", NULL), .help = "read: only these lines: 10-20." },
    { OPTION("bytes", CONFIG_STRING, "RANGE", NULL),
      .help = "read: only these bytes, as `shoal outline` prints them." },
    { OPTION("expand", CONFIG_STRING, "UNIT", NULL),
      .help = "read: widens the range to a whole block or section." },
    { FLAG("write"), .help = "mcp: also offers the tools that store and delete documents." },
    { FLAG("brief"), .help = "mcp: search and ask give short texts by default." },
    { FLAG("dry-run"),
      .help = "cluster plan, cluster rebalance, cluster move, cluster split, cluster drain, "
              "cluster remove, cluster recover, cluster cancel, import, model shrink, model adapt: "
              "shows what would happen, and changes nothing." },
    { FLAG("force"),
      .help = "embedder switch, embedder rollback, import: continues even if points "
              "lack their vector; for import, even if the collection differs from "
              "the export, or documents lack passages. publish: also publishes what is "
              "local_only, or not yet embedded or complete." },
    { OPTION("points", CONFIG_STRING, "LIST", NULL),
      .help = "erase: the ids of points, with commas between them." },
    { FLAG("yes"), .help = "cluster recover: does not ask for confirmation." },
    { OPTION("limit", CONFIG_U64, "N", NULL), .min = 1, .max = 1000,
      .help = "search, ask, chat, eval, examples: how many results or passages; 5 by default. "
              "context: how many hits, up to 64; as many as fit by default. grep: how many lines; "
              "all by default. tables: how many tables; 100 by default. sql: how many rows; "
              "100,000 by default. documents NAME: how many; all by default." },
    { OPTION("max-tokens", CONFIG_U64, "N", NULL), .min = 1, .max = 1000000,
      .help = "context, eval: the budget of a context; 2,000 by default." },
    { OPTION("effort", CONFIG_STRING, "NAME", "auto"),
      .help =
          "ask, chat, eval, examples: quick, auto or thorough; how much work an answer may take." },
    { OPTION("instructions", CONFIG_STRING, "TEXT", NULL),
      .help = "ask, chat, eval, examples: instructions for a capable language model." },
    { FLAG("trace"),
      .help = "ask, chat, eval: shows the steps that an answer took; eval saves them." },
    { OPTION("measure", CONFIG_STRING, "LIST", NULL),
      .help =
          "eval: search, context or answers, with commas between them. By default it measures "
          "searches for queries that have only documents, and answers for those with answers." },
    { OPTION("versus", CONFIG_STRING, "NAME=VALUE", NULL), .repeats = true, .in_lines = true,
      .help = "eval: compares with a second side, which differs in this. NAME is collection, "
              "embedder, weights, rerank, rerank-depth, recency, recency-weight, recency-field, "
              "filter, tenant, shard-key, max-tokens, limit, show-metadata, effort, instructions "
              "or model. An empty VALUE means the default. May be given several times." },
    { OPTION("qrels", CONFIG_STRING, "FILE", NULL),
      .help = "eval: judgments for the queries, in the form of BEIR or TREC." },
    { OPTION("cutoff", CONFIG_U64, "N", "10"), .min = 1, .max = 1000,
      .help = "eval: how many documents count in nDCG, recall and MRR." },
    { OPTION("save", CONFIG_STRING, "FILE", NULL),
      .help = "eval: appends each response and its judgement to this file, as a line of JSON." },
    { OPTION("shards", CONFIG_U64, "N", "1"), .min = 1, .max = 256,
      .help = "collection create, ingest, import, source add: shards of a new collection." },
    { OPTION("dim", CONFIG_U64, "N", "0"),
      .help = "collection create: the vector dimension; without it the collection holds documents, "
              "embedded by the server." },
    { OPTION("distance", CONFIG_STRING, "NAME", "Cosine"),
      .help = "collection create --dim, import: Cosine, Dot, Euclid or Manhattan." },
    { OPTION("format", CONFIG_STRING, "NAME", NULL),
      .help =
          "export, import, read: jsonl, csv, parquet, npy or fvecs, if the file's name does not "
          "show it; for read, markdown, text or blocks." },
    { OPTION("filter", CONFIG_STRING, "JSON", NULL),
      .help = "export, search, context, ask, chat, eval, examples, grep, outline, read, tables, "
              "sql, documents NAME, documents count, documents delete: only the points or "
              "documents that match, as in '{\"year\": {\"$gte\": 2020}}'." },
    { OPTION("vector-name", CONFIG_STRING, "NAME", NULL),
      .help = "export, import: the vector to use, if points have several." },
    { OPTION("ids", CONFIG_STRING, "FILE", NULL),
      .help = "export, import: a .npy list with the ids of the vectors in .npy and .fvecs. Without "
              "it the rows are numbered." },
    { FLAG("resume"), .help = "export: resumes an interrupted export to .jsonl." },
    { OPTION("skip", CONFIG_U64, "N", "0"), .help = "import: skips the first N lines or rows." },
    { OPTION("shard-key", CONFIG_STRING, "KEY", NULL),
      .help = "import, ingest, mirror, search, context, ask, chat, eval, examples, grep, outline, "
              "read, tables, sql, documents, erase NAME, erase ID..., erase --points: only the "
              "documents of this shard key, such as a tenant, region or month. import and ingest "
              "create a missing key in a collection that has such keys (\"sharding_method\": "
              "\"custom\") or is new." },
    { FLAG("sync"), .help = "ingest: removes documents whose files have left the named folders." },
    { FLAG("allow-empty"),
      .help = "ingest, mirror: lets an empty folder or input delete its documents. "
              "documents add, documents update: accepts a blank text." },
    { FLAG("keep-originals"),
      .help = "ingest, mirror, source add: the collection also keeps each file of "
              "up to 16 MiB, so that the console can show the pages of a PDF file." },
    { OPTION("readers", CONFIG_STRING, "NAMES", NULL), .repeats = true, .in_lines = true,
      .help = "ingest, mirror, documents add, documents update: who may read them, as in "
              "user:ada,group:sales; or everybody. source add: also a rule such as hr/=group:hr, "
              "which may be repeated." },
    { OPTION("metadata", CONFIG_STRING, "JSON", NULL),
      .help = "ingest, mirror, documents add, documents update, documents set: fields of the "
              "documents' metadata, as an object." },
    { OPTION("title", CONFIG_STRING, "TEXT", NULL),
      .help = "documents add, documents update: its title." },
    { OPTION("source", CONFIG_STRING, "URL", NULL),
      .help = "documents add, documents update: its address, which citations show." },
    { OPTION("expires-at", CONFIG_STRING, "TIME", NULL),
      .help = "documents add, documents update: when it vanishes, as in 2030-01-31T12:00:00Z; or "
              "never." },
    { OPTION("ttl", CONFIG_DURATION_MS, "TIME", NULL), .min = 1000,
      .help = "documents add, documents update: how long it lasts from now, such as 30d." },
    { OPTION("if-version", CONFIG_U64, "N", NULL),
      .help = "documents add, documents update, documents delete: fails unless the document has "
              "this version; 0 means that there is none." },
    { OPTION("order-by", CONFIG_STRING, "FIELD", NULL),
      .help = "documents NAME: lists them by updated, created, id or metadata.NAME." },
    { FLAG("descending"), .help = "documents NAME: the newest or highest come first." },
    { OPTION("offset", CONFIG_STRING, "TEXT", NULL),
      .help = "documents NAME: goes on where a list with --limit has ended." },
    { FLAG("with-text"),
      .help = "documents NAME, documents show, documents get: also prints their texts." },
    { FLAG("all"), .help = "documents delete: deletes all documents." },
    { OPTION("show-metadata", CONFIG_STRING, "FIELDS", NULL),
      .help = "context, ask, chat, eval, examples: the fields of the metadata that a model reads, "
              "as in author,date." },
    { OPTION("per-document", CONFIG_U64, "N", NULL), .min = 1, .max = 64,
      .help = "search TEXT: at most so many passages of each document." },
    { FLAG("defer"), .help = "ingest, mirror, documents add, documents update: returns when "
                             "keyword search finds everything; the server embeds later." },
    { FLAG("wait"), .help = "FOLDER: first waits until everything is embedded and all scans are "
                            "read, however long that takes. source add: waits for its files." },
    { OPTION("set", CONFIG_STRING, "NAME", NULL),
      .help = "ingest: syncs the folder as this set, with the ids NAME/PATH, wherever it lies." },
    { OPTION("link", CONFIG_STRING, "TEMPLATE", NULL),
      .help = "ingest, mirror: the address of each document, with a file's {path} or {stem}, or "
              "with fields of a row: 'https://example.org/{id}'." },
    { OPTION("row-id", CONFIG_STRING, "FIELD", NULL),
      .help = "mirror: the field with a row's id, or a template such as 'faq/{key}'." },
    { OPTION("row-text", CONFIG_STRING, "FIELD", NULL),
      .help = "mirror: the field with its text, or a template." },
    { OPTION("row-title", CONFIG_STRING, "FIELD", NULL),
      .help = "mirror: the field with its title, or a template." },
    { FLAG("watch"),
      .help = "ingest: keeps running, and syncs as with --sync whenever the folders change." },
    { OPTION("ocr", CONFIG_STRING, "LANGUAGES", NULL),
      .help = "ingest, source add, model shrink, FOLDER: the languages of scans and pictures as "
              "Tesseract names them (deu+eng), auto to detect them, or off. The default is "
              "SHOAL_OCR, or else auto." },
    { OPTION("encoding", CONFIG_STRING, "NAME", NULL),
      .help = "import, ingest, mirror, source add, model shrink, FOLDER: the encoding of files "
              "that are not UTF-8 and declare none, such as windows-1252, cp850 or utf-16le. By "
              "default it is guessed." },
    { OPTION("include", CONFIG_STRING, "PATTERN", NULL), .repeats = true, .in_lines = true,
      .help =
          "ingest, mirror, source add, model shrink, FOLDER: only the files that match: '*.pdf'; "
          "ingest takes them even if .gitignore names them. May be given several times." },
    { OPTION("exclude", CONFIG_STRING, "PATTERN", NULL), .repeats = true, .in_lines = true,
      .help = "ingest, mirror, source add, model shrink, FOLDER: skips the files that match, as a "
              "line of .gitignore does: 'drafts/'. May be given several times." },
    { OPTION("name", CONFIG_STRING, "NAME", "stdin"),
      .help = "ingest: the id of a document that comes from standard input (\"-\"). source add: "
              "the source's name." },
    { OPTION("every", CONFIG_DURATION_MS, "TIME", NULL), .min = 1000,
      .help = "source add: the time between two listings; for a remote 5m unless given. "
              "publication attach: the time between two looks for a new one; 5s by default." },
    { OPTION("key-file", CONFIG_STRING, "FILE", NULL),
      .help = WITH_PUBLICATIONS ": has the key of an encrypted publication." },
    { OPTION("key-command", CONFIG_STRING, "COMMAND", NULL),
      .help = WITH_PUBLICATIONS ": a shell command that prints that key." },
    { FLAG("encrypt"), .help = "publish: encrypts under the server's own key." },
    { OPTION("max-age", CONFIG_DURATION_MS, "TIME", NULL), .min = 2000,
      .help = "publication attach: reads are refused when no look has succeeded for so long; 10m "
              "by default." },
    { OPTION("datatype", CONFIG_STRING, "NAME", "float32"),
      .help = "collection create --dim, import: how vectors are stored: float32, float16 (half the "
              "space) or uint8 (a quarter, for integers from 0 to 255)." },
    { OPTION("embedder", CONFIG_STRING, "MODEL", NULL),
      .help = "collection create: the model that embeds its documents, if not the default; or none "
              "for words alone, or caller:NAME with --dim if you bring the vectors. eval: "
              "measures with this embedder of the collection, which may be its standby." },
    { OPTION("local-only", CONFIG_BOOL, NULL, "false"),
      .help = "collection create: none of its texts ever goes to a model provider." },
    { OPTION("zones", CONFIG_STRING, "NAMES", NULL),
      .help = "collection create, tenant create, tenant update: the trust zones, separated by "
              "commas, that its data must stay in." },
    { OPTION("limits", CONFIG_STRING, "RULES", NULL),
      .help = "tenant create, tenant update, key create: its rate limits, in the syntax of `shoald "
              "--limits`: search=requests:100/s." },
    { OPTION("parent", CONFIG_STRING, "TENANT", NULL),
      .help = "tenant create, tenant update: another tenant, whose limits it shares with others." },
    { OPTION("weight", CONFIG_U64, "N", "1"), .min = 1, .max = FLOW_WEIGHT_MAX,
      .help = "tenant create, tenant update: how many of its queued requests start in each round "
              "of fair queuing." },
    { FLAG("with-data"), .help = "tenant delete: also deletes its points and documents in all "
                                 "collections. source remove: also deletes its documents." },
    { FLAG("inherit"),
      .help = "tenant create: it gets the points, quotas and costs of a deleted one of its name." },
    { OPTION("tenant", CONFIG_STRING, "NAME", NULL),
      .help =
          "documents, erase, search, context, grep, outline, read, tables, sql, ask, chat, eval, "
          "examples: only this tenant's documents. source add: the tenant that gets them." },
    { FLAG("read"), .help = "key create: the key is read-only." },
    { FLAG("manage"),
      .help = "key create: the key also creates, changes and deletes collections." },
    { OPTION("collections", CONFIG_STRING, "NAMES", NULL),
      .help = "key create: the collections that the key may use, separated by commas; '*' matches "
              "any text: 'notes*,docs'. All by default." },
    { FLAG("all-points"),
      .help = "key create: for all points of these collections, and not only the tenant's own." },
    { OPTION("expires", CONFIG_DURATION_MS, "TIME", NULL), .min = 1000,
      .help = "key create: the key's lifetime, such as 90d. By default it never expires." },
    { OPTION("grace", CONFIG_DURATION_MS, "TIME", NULL),
      .help = "key rotate: how long the old key stays valid; 7d by default, and 0s revokes it at "
              "once. publish: how long replaced objects stay; 1h by default." },
    { OPTION("bits", CONFIG_STRING, "N", NULL),
      .help = "model shrink: quantizes the weights to 8, 5 or 4 bits." },
    { OPTION("prune", CONFIG_U64, "N", NULL), .min = 1, .max = 128,
      .help = "model shrink: removes the N layers that matter least for the texts." },
    { FLAG("static"), .help = "model shrink: distills an embedder into a table of word pieces." },
    { OPTION("sample", CONFIG_U64, "N", "1000"), .min = 20, .max = 100000,
      .help = "model shrink: how many passages of the texts are used." },
    { OPTION("threads", CONFIG_U64, "N", NULL), .min = 1, .max = 256,
      .help = "model shrink, model adapt: the number of threads; one per core by default." },
    { OPTION("as", CONFIG_STRING, "NAME", NULL),
      .help = "model shrink, model adapt: the name of the new model." },
    { OPTION("models", CONFIG_STRING, "DIR", NULL),
      .help = "model list, model pull, model remove, model shrink, model adapt, model sign, model "
              "bundle, model install: a directory to use instead of ~/.local/share/shoal/models." },
    { OPTION("way", CONFIG_STRING, "WAY", NULL),
      .help = "model check: stores the answer mode sentence, passages or tools without a test." },
    { FLAG("folders"), .help = "model check, model checks, model uncheck: for the commands on "
                               "folders; needs no server." },
    { OPTION("model", CONFIG_STRING, "MODEL", NULL),
      .help = "eval: the language model that answers. ask, chat, examples, mcp, model check, "
              "FOLDER: the language model of a folder or of a data directory, given as for `shoald "
              "--model`; best chooses one for this machine." },
    { OPTION("share", CONFIG_U64, "PERCENT", "3"), .min = 1, .max = 50,
      .help = "model rollout: the share of the requests that the new model gets first." },
    { OPTION("slower", CONFIG_U64, "N", "2"), .min = 1, .max = 1000,
      .help = "model rollout: the new model may be slower than the old one by up to this factor." },
    { OPTION("sha256", CONFIG_STRING, "HEX", NULL),
      .help =
          "model pull: refuses weights (model.safetensors or a GGUF file) with another checksum." },
    { OPTION("signing-key", CONFIG_STRING, "FILE", NULL),
      .help = "model sign, model bundle, model shrink, model adapt: signs with this key of "
              "`ssh-keygen -t ed25519`." },
    { OPTION("model-keys", CONFIG_STRING, "FILE", NULL),
      .help = "model install: refuses models that none of these public keys has signed." },
};
const size_t cli_options_len = sizeof(cli_options) / sizeof(cli_options[0]);

enum shoal_err cli_read_options(int argc, char *const *argv, struct config **out,
                                struct errbuf *why)
{
    TRY(config_new(cli_options, cli_options_len, "SHOALC_", out));
    TRY(config_load_env(*out, environ, why));
    return config_load_args(*out, argc, argv, why);
}

const struct config_option *cli_find_option(const char *name)
{
    for (size_t i = 0; i < cli_options_len; i++) {
        if (strcmp(cli_options[i].key, name) == 0) {
            return &cli_options[i];
        }
    }
    return NULL;
}

const char *cli_api_key(const struct config *options)
{
    const char *url = config_string(options, "url");
    const char *key = config_string(options, "key");
    if (strncmp(url, "file:", 5) == 0) {
        return NULL;
    }
    return key != NULL ? key : config_string(options, "api-key");
}

const char *cli_distance(const struct config *options)
{
    static const char *const names[] = { "Cosine", "Dot", "Euclid", "Manhattan" };
    const char *given = config_string(options, "distance");
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (strcasecmp(given, names[i]) == 0) {
            return names[i];
        }
    }
    return given; /* the server says what there is */
}
