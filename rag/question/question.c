#include "rag/question/question.h"

#include "rag/question/phrase.h"

#include <assert.h>

#define SUMMARY QUESTION_SUMMARY
#define COMPARISON QUESTION_COMPARISON
#define LIST QUESTION_LIST
#define CHANGES QUESTION_CHANGES

/* A fact may be asked for in the same way: "Is the limit greater than 5 MB?" */
enum certainty { MAYBE, SURELY };

/* How people ask, as patterns of phrase.h, for all that is left of the question without its
 * openings and endings. The first one that fits counts. A comparison with one subject means all
 * that stand in it: "A, B and C". */
static const struct {
    enum question_kind kind;
    enum certainty certainty;
    const char *pattern;
} phrases[] = {
    /* English */
    { COMPARISON, SURELY, "difference|differences between _" },
    { COMPARISON, SURELY, "compare _ to|with|against _" },
    { COMPARISON, SURELY, "compare _" },
    { COMPARISON, SURELY, "how does|do|is|are _ differ|different from _" },
    { COMPARISON, SURELY, "how does|do _ compare to|with _" },
    { COMPARISON, SURELY, "how does|do _ differ|compare" },
    { COMPARISON, SURELY, "what distinguishes _ from _" },
    { COMPARISON, MAYBE, "_ vs|versus _" },
    { COMPARISON, SURELY, "_ ,? what's the difference" },
    { COMPARISON, MAYBE, "should i|we use|take|choose _ or _" },
    { COMPARISON, MAYBE, "is|are|was|were _ + than _" },
    { COMPARISON, MAYBE, "is|are|was|were _ + * than _" },
    { COMPARISON, MAYBE, "is|are|was|were _ or _ +" },
    { COMPARISON, MAYBE, "does|do|did _ . + than _" },
    { COMPARISON, MAYBE, "does|do|did _ . a|an? + * than _" },
    { COMPARISON, MAYBE, "has|have _ a|an + * than _" },
    { COMPARISON, MAYBE, "which|what|who * + * , _ or _" },
    { COMPARISON, MAYBE, "which|what|who * + ,? _ or _" },
    { CHANGES, MAYBE, "what|what's|whats has|is|was? changed|new between|from _ and|to _" },
    { CHANGES, MAYBE,
      "what|what's|whats has|is|was? changed|new in the latest|last version|release" },
    { CHANGES, MAYBE, "what|what's|whats has|is|was? changed|new in _" },
    { CHANGES, MAYBE, "latest|newest version|release" },
    { CHANGES, MAYBE, "changelog for|of _" },
    { CHANGES, MAYBE, "release notes for|of _" },
    { SUMMARY, SURELY, "summarise|summarize|recap _" },
    { SUMMARY, SURELY, "sum up _" },
    { SUMMARY, SURELY, "summary|overview|recap|gist of _" },
    { SUMMARY, SURELY, "main|key|important points|ideas|topics|takeaways of|from|in _" },
    { SUMMARY, SURELY, "tldr|tl;dr of|for? _" },
    { SUMMARY, MAYBE, "what is|are _ about" },
    { SUMMARY, MAYBE, "what's _ about" },
    { SUMMARY, SURELY, "what is|are all? this|these" },
    { SUMMARY, MAYBE, "what does|do _ say|cover" },
    { SUMMARY, MAYBE, "tell me about _" },
    { SUMMARY, MAYBE, "describe _" },
    { SUMMARY, MAYBE, "what's in _" },
    { SUMMARY, MAYBE, "what is in _" },
    { LIST, SURELY, "list|enumerate _" },
    { LIST, SURELY, "name|give|show|tell me? all|every _" },
    { LIST, SURELY, "what|which|who are all _" },
    { LIST, SURELY, "who are the _" },
    { LIST, SURELY, "what|which _ are there" },
    { LIST, SURELY, "what|which _ exist" },
    { LIST, MAYBE, "what|which _ can|may|must|do|does i|we|you|it|they ?" },
    { LIST, MAYBE, "what|which _ do|does * have|offer|need|support|accept|show" },
    { LIST, MAYBE, "what|which _ can|may i|we|you *" },
    { LIST, MAYBE, "what|which _ are ?" },
    { LIST, MAYBE, "what|which _ are *" },
    { LIST, MAYBE, "which _ were *" },
    { LIST, MAYBE, "what are the|our _" },
    { LIST, MAYBE, "what are @ _" },
    /* German */
    { COMPARISON, SURELY, "unterschied|unterschiede zwischen _" },
    { COMPARISON, SURELY, "wie|worin unterscheidet|unterscheiden sich _ von|vom _" },
    { COMPARISON, SURELY, "wie|worin unterscheidet|unterscheiden sich _" },
    { COMPARISON, SURELY, "vergleich|vergleiche|vergleichen sie? _ mit _" },
    { COMPARISON, SURELY, "vergleich|vergleiche|vergleichen sie? _" },
    { COMPARISON, MAYBE, "ist|sind|war|waren|kostet|dauert _ + als _" },
    { COMPARISON, MAYBE, "was|wer|welche|welcher|welches * + , _ oder _" },
    { SUMMARY, SURELY, "fass|fasse|fassen sie? mir? _ kurz? zusammen" },
    { SUMMARY, SURELY, "_ zusammenfassen" },
    { SUMMARY, SURELY, "zusammenfassung|uberblick von|vom|der|des|uber|zu|zum|zur _" },
    { SUMMARY, SURELY, "wichtigsten punkte|aussagen|themen von|vom|der|des|in|im|aus _" },
    { SUMMARY, MAYBE, "worum geht es in|im|bei|beim|auf _" },
    { SUMMARY, MAYBE, "wovon handelt|handeln _" },
    { SUMMARY, MAYBE, "was steht in|im _" },
    { LIST, SURELY, "liste|zahle|zahlen sie? _ auf" },
    { LIST, SURELY, "liste _" },
    { LIST, SURELY, "nenn|nenne|nennen|zeig|zeige|zeigen|gib sie? mir? alle _" },
    { LIST, SURELY, "wer|was|welche sind alle _" },
    { LIST, SURELY, "wer sind die _" },
    { LIST, SURELY, "welche _ gibt es" },
    { LIST, MAYBE, "welche _ kann|konnen|darf|durfen ich|man|wir|sie ?" },
    { LIST, MAYBE, "welche _ kann|konnen|darf|durfen|gibt ich|man|wir|sie|es *" },
    /* French */
    { COMPARISON, SURELY, "difference|differences entre _" },
    { COMPARISON, SURELY, "compare|comparer|comparez _ avec|a|au|aux _" },
    { COMPARISON, SURELY, "comparer|comparez _" },
    { COMPARISON, MAYBE, "est-ce que _ est|sont plus|moins * que _" },
    { COMPARISON, MAYBE, "_ est-il|est-elle|sont-ils|sont-elles plus|moins * que _" },
    { SUMMARY, SURELY, "resume|resumer|resumez|resume-moi|resumez-moi _" }, /* Spanish too */
    { SUMMARY, SURELY,
      "points|idees principaux|principales|importants|essentiels|cles de|du|des|dans _" },
    { SUMMARY, MAYBE, "de quoi parle|parlent|traite|traitent _" },
    { LIST, SURELY, "liste|lister|listez|enumere|enumerer|enumerez _" },
    { LIST, SURELY, "donne-moi|donnez-moi|montre-moi|cite|citez|nomme|nommez tous|toutes les _" },
    { LIST, SURELY, "quels|quelles sont tous|toutes les _" },
    { LIST, SURELY, "qui sont les _" },
    { LIST, MAYBE, "quels|quelles _ puis-je|peut-on|pouvons-nous ?" },
    /* Spanish */
    { COMPARISON, SURELY, "diferencia|diferencias entre _" },
    { COMPARISON, SURELY, "en que se diferencia|diferencian _ de|del _" },
    { COMPARISON, SURELY, "en que se diferencian _" },
    { COMPARISON, SURELY, "compara|compare|comparar _ con _" },
    { COMPARISON, SURELY, "compara|comparar _" },
    { COMPARISON, MAYBE, "es|son _ mas|menos * que _" },
    { SUMMARY, SURELY, "resumir|resumeme|resuma _" },
    { SUMMARY, SURELY, "resumen de|del _" },
    { SUMMARY, SURELY, "puntos|ideas principales|clave|importantes de|del|en _" },
    { SUMMARY, MAYBE, "de que trata|tratan|habla|hablan _" },
    { LIST, SURELY, "lista|listar|listame|enumera|enumerar|enumerame _" },
    { LIST, SURELY, "dame|muestrame|nombra todos|todas los|las _" },
    { LIST, SURELY, "cuales son todos|todas los|las _" },
    { LIST, SURELY, "quienes son los|las _" },
    { LIST, SURELY, "que|cuales _ hay" },
    { LIST, MAYBE, "que _ puedo|podemos ?" },
    { LIST, MAYBE, "que _ hay|puedo|podemos *" },
};

/* Said before a question, one after the other, without changing it. */
static const char *const openings[] = {
    "please|briefly ,?",
    "can|could|will|would you",
    "i want|need you? to?",
    "i would? like",
    "what|which is|are",
    "what's",
    "give|tell|show|send|write|make|list|explain|describe me?",
    "a|an|the",
    "short|brief|quick|main|key|full|complete|exact",
    "bitte|mir",
    "kannst|konntest du",
    "konnen|konnten sie",
    "ich mochte|brauche",
    "was|worin|welche|welches ist|sind|besteht|bestehen",
    "gib|geben|zeig|zeige|schreib|schreibe|mach|nenn|nenne|erklar|erklare sie?",
    "der|die|das|den|ein|eine|einen",
    "kurze|kurzen|genaue|vollstandige",
    "peux-tu|pourrais-tu|pouvez-vous|pourriez-vous me?",
    "quel|quelle|quels|quelles est|sont",
    "donne-moi|donnez-moi|montre-moi|fais|fais-moi|faites|faites-moi|explique|expliquez",
    "le|la|les|l'|un|une",
    "court|bref|principales|principaux",
    "por favor",
    "puedes|podrias|puede|podria",
    "cual|cuales es|son",
    "dame|deme|haz|hazme|haga|hacerme|escribe|muestrame|explica|explicame",
    "el|los|las|una",
    "breve|corto",
};

/* Said behind it. */
static const char *const endings[] = {
    "please|briefly|bitte|kurz", "for me",    "in short|brief", "in a few words|sentences",
    "s'il te|vous plait",        "por favor",
};

/* What a subject may begin with, and does not need. */
static const char articles[] =
    "a|an|the|this|these|those|my|our|your|all|any|some|of|in|from|called|"
    "der|die|das|den|dem|des|ein|eine|einen|einem|einer|eines|dieser|diese|dieses|diesen|diesem|"
    "mein|meine|meinen|meinem|meiner|unser|unsere|alle|im|mir|bitte|"
    "le|la|les|l'|un|une|du|de|ce|cet|cette|ces|mon|ma|mes|notre|nos|tous|toutes|"
    "el|los|las|una|unos|unas|este|esta|estos|estas|mi|mis|nuestro|nuestra|del|todos|todas";
/* Say nothing of what is meant. */
static const char pronouns[] = "it|this|that|they|them|these|those|all|there|you|"
                               "es|das|dies|sie|il|elle|ils|elles|ceci|cela|ca|"
                               "esto|eso|ello";
/* Say that it is a document, and not which. */
static const char nouns[] =
    "file|files|document|documents|page|pages|text|texts|pdf|content|contents|everything|"
    "doc|docs|documentation|chapter|kapitel|chapitre|capitulo|pagina|"
    "alles|tout|todo|datei|dateien|dokument|dokumente|dokumenten|seite|seiten|inhalt|"
    "fichier|fichiers|texte|contenu|"
    "archivo|archivos|fichero|ficheros|documento|documentos|texto|contenido";
/* These stand between such a noun and the document's subject. */
static const char about[] = "on|about|uber|zu|zum|zur|sur|sobre";
/* Between the subjects of a comparison. */
static const char between[] = ",|and|or|und|oder|et|ou|y|o|with|vs|versus";

/* More words are no name of a thing. */
#define COMPARED_WORDS_MAX 8
#define OPENINGS_MAX 8

#define LEN_OF(list) (sizeof(list) / sizeof((list)[0]))

/* Where one of the openings that the range begins with ends; where it begins: there is none. */
static size_t skip_opening(const struct phrase_words *words, struct phrase_range range)
{
    struct phrase_match m;
    for (size_t i = 0; i < LEN_OF(openings); i++) {
        for (size_t end = range.end; end > range.begin; end--) {
            if (phrase__fits(openings[i], words, (struct phrase_range){ range.begin, end }, &m)) {
                return end;
            }
        }
    }
    return range.begin;
}

/* Where the question ends without what is said behind it. */
static size_t skip_endings(const struct phrase_words *words)
{
    struct phrase_match m;
    size_t end = words->len;
    for (size_t at = end; at-- > 1;) {
        for (size_t i = 0; i < LEN_OF(endings); i++) {
            if (phrase__fits(endings[i], words, (struct phrase_range){ at, end }, &m)) {
                end = at;
            }
        }
        if (end == at + 1 && words->list[at].folded[0] == ',') {
            end = at;
        }
    }
    return end;
}

/* Without articles, and the name of a document without "the file" before it or "file" behind it.
 * False when nothing is left that can be looked for. */
static bool add_subject(const struct phrase_words *words, struct phrase_range r,
                        struct question *out)
{
    const bool is_name = out->kind == QUESTION_SUMMARY;
    bool has_noun = false;
    for (; r.begin + 1 < r.end; r.begin++) {
        const struct phrase_word *w = &words->list[r.begin];
        if (is_name && phrase__has(nouns, w)) {
            has_noun = true;
        } else if (!phrase__has(articles, w) && !(has_noun && phrase__has(about, w))) {
            break;
        }
    }
    for (; is_name && r.begin + 1 < r.end && phrase__has(nouns, &words->list[r.end - 1]); r.end--) {
        has_noun = true;
    }
    out->in_doubt = out->in_doubt && !has_noun;
    const bool is_generic = r.begin + 1 == r.end && phrase__has(nouns, &words->list[r.begin]);
    if (out->subjects_len == QUESTION_SUBJECTS_MAX || is_generic ||
        (out->kind == QUESTION_COMPARISON && r.end - r.begin > COMPARED_WORDS_MAX) ||
        phrase__has(pronouns, &words->list[r.begin])) {
        out->in_doubt = !is_generic;
        return false;
    }
    out->subjects[out->subjects_len++] = phrase__text(words, r);
    return true;
}

/* "A, B and C". A letter at the end is a name: "X and Y". */
static bool add_all(const struct phrase_words *words, struct phrase_range r, struct question *out)
{
    for (size_t at = r.begin; at + 1 < r.end; at++) {
        if (!phrase__has(between, &words->list[at])) {
            continue;
        }
        if (at > r.begin && !add_subject(words, (struct phrase_range){ r.begin, at }, out)) {
            return false;
        }
        r.begin = at + 1;
    }
    return add_subject(words, r, out);
}

/* False when the question is not of this kind after all. */
static bool take_subjects(const struct phrase_words *words, const struct phrase_match *m,
                          struct question *out)
{
    const bool is_series = out->kind == QUESTION_COMPARISON && m->subjects_len == 1;
    for (size_t i = 0; i < m->subjects_len; i++) {
        if (!(is_series ? add_all : add_subject)(words, m->subjects[i], out)) {
            return out->kind == QUESTION_SUMMARY; /* of all there is */
        }
    }
    if (m->rest.end > 0) {
        out->aspect = phrase__text(words, m->rest);
    }
    return out->kind != QUESTION_COMPARISON || out->subjects_len > 1;
}

void question_read(struct slice text, struct question *out)
{
    const struct question fact = { .kind = QUESTION_FACT };
    struct phrase_words words;
    struct phrase_match m;
    size_t begins[OPENINGS_MAX + 1] = { 0 }; /* what looks like an opening may belong to it */
    size_t begins_len = 1;
    *out = fact;
    if (!phrase__split(text, &words) || words.len == 0) {
        return;
    }
    struct phrase_range r = { 0, skip_endings(&words) };
    for (size_t next; begins_len <= OPENINGS_MAX && (next = skip_opening(&words, r)) > r.begin;) {
        r.begin = begins[begins_len++] = next;
    }
    for (size_t i = 0; i < LEN_OF(phrases); i++) {
        for (size_t k = begins_len; k-- > 0;) {
            r.begin = begins[k];
            if (phrase__fits(phrases[i].pattern, &words, r, &m)) {
                *out = (struct question){ .kind = phrases[i].kind,
                                          .in_doubt = phrases[i].certainty == MAYBE };
                if (!take_subjects(&words, &m, out)) {
                    *out = fact;
                }
                return;
            }
        }
    }
}

bool question_wants_several(const struct question *q)
{
    struct phrase_words words;
    if (q->kind != QUESTION_LIST || !q->in_doubt || !phrase__split(q->subjects[0], &words)) {
        return q->kind != QUESTION_FACT && !q->in_doubt;
    }
    for (size_t i = 0; i < words.len; i++) {
        /* Plurals end in "s", or in German mostly in "en". */
        const size_t len = strlen(words.list[i].folded);
        const char *end = words.list[i].folded + len;
        if (len > 3 &&
            ((end[-1] == 's' && strchr("su'", end[-2]) == NULL) || strcmp(end - 2, "en") == 0)) {
            return true;
        }
    }
    return false;
}

struct slice question_matter(struct slice text)
{
    struct question q;
    question_read(text, &q);
    if (q.kind == QUESTION_FACT || q.in_doubt) {
        return text;
    }
    if (q.subjects_len == 0) {
        return slice_make(text.data, 0);
    }
    const struct slice last = q.subjects[q.subjects_len - 1];
    return slice_make(q.subjects[0].data, (size_t)(last.data + last.len - q.subjects[0].data));
}
