// Shows a finished answer: its text, its verdict, its sources and the steps that led to it.
import { blocksView, pruned } from "./blocks.js";
import { h, icon } from "./dom.js";
import { hasColumns, withTables } from "./evidence.js";
import { count, duration, percent, place } from "./format.js";
import { parseBlocks } from "./markdown.js";
import { isSameDocument } from "./names.js";
import { standingOf } from "./standing.js";
import { badge, copyButton, meter, notice, prose } from "./widgets.js";

/** @typedef {(citation: Citation) => void} Open */

/** @type {Record<Answer["verdict"], [Tone, string, string]>} */
const VERDICTS = {
  verified: ["good", "Verified", "A passage supports each sentence."],
  unverified: ["warn", "Not verified", "Read the source before you rely on this."],
  conflicting: ["warn", "Sources disagree", "The answer shows both."],
  no_answer: ["plain", "No answer", "Look at the sources, or try other words."],
};

/**
 * These take the place of a verdict that was about the documents as they were.
 * @type {Partial<Record<Standing, [Tone, string, string]>>}
 */
const OUTDATED = {
  changed: ["warn", "Source changed", "This answer may be out of date."],
  unknown: ["plain", "Not checked", "Its sources may have changed."],
};

/** A hit is weak below this relevance, or below this share of the best hit's, as for `shoal ask`. */
const WEAK_RELEVANCE = 0.05;
const WEAK_SHARE = 0.5;
/** A source shows so many rows, items or paragraphs. The reader has all. */
const BLOCKS_SHOWN = 6;
/** Code, strong and emphasised words. A star within a word or between blanks is none of them. */
const STYLED =
  /(`[^`\n]+`|(?<![\w*])\*\*(?!\s)[^*\n]+(?<!\s)\*\*(?!\w)|(?<![\w*])\*\p{L}[^*\n]*(?<![\s/])\*(?![\w*]))/u;

/**
 * Each mark such as [2] or [1, 3] that names citations becomes their buttons.
 * @param {string} text
 * @param {Citation[]} citations
 * @param {Open} open
 */
function withMarks(text, citations, open) {
  return text.split(/((?<=^|[\s\].])\[\d+(?:, ?\d+)*\])/).map((piece, i) => {
    const numbers = i % 2 === 1 ? piece.slice(1, -1).split(",").map(Number) : [0];
    const named = numbers.flatMap((n) => citations.find(({ number }) => number === n) ?? []);
    if (named.length < numbers.length) return piece;
    return named.map((citation) => {
      const label = `Source ${citation.number}: ${citation.document || citation.title}`;
      const attributes = { onclick: () => open(citation), disabled: !citation.document, "aria-label": label };
      return h("button.mark", attributes, citation.number);
    });
  });
}

/**
 * @param {string} text
 * @param {boolean} isWritten A model wrote it. The stars and backticks of a quote are the document's own.
 * @param {Citation[]} citations
 * @param {Open} open
 */
export function textView(text, isWritten, citations = [], open = () => {}) {
  /** @type {(words: string, isCode?: boolean) => Child} */
  function inline(words, isCode) {
    if (isCode) return words;
    return (isWritten ? words.split(STYLED) : [words]).map((piece, i) => {
      if (i % 2 === 0) return withMarks(piece, citations, open);
      if (piece.startsWith("**")) return h("strong", {}, inline(piece.slice(2, -2)));
      return piece[0] === "`" ? h("code", {}, piece.slice(1, -1)) : h("em", {}, inline(piece.slice(1, -1)));
    });
  }
  const parts = isWritten ? [text] : withTables(text, citations);
  const blocks = parts.flatMap((part) => (typeof part === "string" ? parseBlocks(part, isWritten) : part));
  return blocksView(blocks, { inline });
}

/**
 * @param {Citation} citation
 * @param {Child} label
 * @param {Open} open
 */
function source(citation, label, open) {
  const { document, title, excerpt = [], marks, rows = 0, quote, state, problem } = citation;
  let blocks = 0;
  const shown = pruned(excerpt, (block) => ++blocks <= BLOCKS_SHOWN && block);
  const more = Math.max(rows, blocks) - Math.min(blocks, BLOCKS_SHOWN);
  const origin = h("span.origin", {}, h("bdi", {}, document || title), h("small", {}, place(citation)));
  return h(
    "div.citation",
    {},
    h(
      "button.source",
      { onclick: () => open(citation), disabled: !document },
      h("span.mark", {}, label),
      origin,
    ),
    shown.length > 0 ? blocksView(shown, { marks }) : quote && h("q", { dir: "auto" }, quote),
    more > 0 &&
      h("small", {}, `The document has ${count(more, rows ? "more cited row" : "more cited line")}.`),
    state === "changed" && h("div.row", {}, badge("warn", "Former text")),
    problem && h("small", {}, prose(`The place could not be read: ${problem}`)),
  );
}

/**
 * The passages of one table that a calculation cites are shown as one source.
 * @param {Citation[]} citations
 * @param {Open} open
 */
function sources(citations, open) {
  const groups = Map.groupBy(
    citations,
    (a) => citations.find((b) => a.rows && b.rows && isSameDocument(a, b)) ?? a,
  );
  return [...groups].map(([first, all]) => {
    /** @type {Block[]} */
    const excerpt = [];
    for (const block of structuredClone(all.flatMap((each) => each.excerpt ?? []))) {
      const last = excerpt.at(-1);
      if (last && hasColumns(last, block.columns)) last.children?.push(...(block.children ?? []));
      else excerpt.push(block);
    }
    return source({ ...first, excerpt }, all.map(({ number }) => number ?? "+").join(", "), open);
  });
}

/** @param {Citation[]} hits the best first */
export function strongHits(hits) {
  const least = Math.max(WEAK_RELEVANCE, WEAK_SHARE * (hits[0]?.relevance ?? 0));
  return hits.filter(({ relevance = 0 }) => relevance >= least);
}

/**
 * Shows hits of the search, each with its excerpt.
 * @param {string} title
 * @param {Citation[]} hits
 * @param {Open} open
 */
export function hitsView(title, hits, open) {
  const shown = hits.map((hit) => source(hit, percent(hit.relevance ?? 0), open));
  return hits.length > 0 && h("div.stack.hits", {}, h("small", {}, title), shown);
}

/**
 * @param {Step} step
 * @param {number} totalMs
 */
function stepView({ step, detail, ms, candidates = [] }, totalMs) {
  const drafts = candidates
    .toSorted((a, b) => b.confidence - a.confidence)
    .map(({ text, document, confidence }) =>
      h("li", {}, badge("plain", percent(confidence)), h("span", {}, text, " ", h("small", {}, document))),
    );
  return h(
    "li",
    {},
    h("div.row", {}, h("strong", {}, step), meter(ms / totalMs), h("small", {}, duration(ms))),
    detail && h("p", {}, detail),
    drafts.length > 0 && h("ul.drafts", {}, drafts),
  );
}

/**
 * @param {Answer} answer
 * @param {Found} found
 * @param {Open} open
 */
function reasoning({ step, timings, model, generated }, { trace, passages }, open) {
  const found = passages.map((passage) => source(passage, percent(passage.relevance ?? 0), open));
  return h(
    "details.reasoning",
    {},
    h("summary", {}, `How this was found · ${duration(timings.total_ms)}`),
    h(
      "div.stack",
      {},
      trace
        ? h(
            "ol.steps",
            {},
            trace.map((each) => stepView(each, timings.total_ms)),
          )
        : h(
            "p",
            {},
            `The step “${step}” answered. A key that sees a part of its collection is not shown each step.`,
          ),
      generated && h("p", {}, `The language model ${model} wrote the text.`),
      h("h3", {}, `${count(passages.length, "passage")} found`),
      found,
    ),
  );
}

/**
 * @param {Answer} answer
 * @param {Turn} turn
 * @param {Open} open
 * @param {Child} offer stands below the verdict
 */
export function answerView(answer, turn, open, offer) {
  const { citations, found } = turn;
  const isAnswered = answer.verdict !== "no_answer";
  const outdated = isAnswered && OUTDATED[standingOf(turn) ?? "unknown"];
  const [tone, verdict, advice] = outdated || VERDICTS[answer.verdict];
  // The server also puts the notes at the end of the text.
  const text = answer.notes.reduceRight(
    (rest, note) => (rest.endsWith(note) ? rest.slice(0, -note.length).trimEnd() : rest),
    answer.answer.trimEnd(),
  );
  const isShown = (/** @type {Citation} */ hit) =>
    citations.some(({ id, quote, marks = [] }) => id === hit.id && (quote || marks.length > 0));
  const best = found?.sources ?? [];
  const hits = isAnswered ? strongHits(best).filter((hit) => !isShown(hit)) : best;
  return [
    answer.understood && h("small", {}, `Understood as: ${answer.understood}`),
    h("div.answer", {}, textView(text, answer.generated, citations, open)),
    answer.notes.map((note) => notice("warn", note.replace(/^\((.*)\)$/s, "$1"))),
    answer.finish === "length" && notice("warn", "The answer was cut at its limit of tokens."),
    h(
      "div.row.verdict",
      {},
      badge(tone, tone === "good" && icon("check"), verdict),
      h("small", {}, isAnswered && !outdated && `${percent(answer.confidence)} confidence. `, advice),
      answer.generated && h("small.writer", {}, answer.model),
      copyButton("Copy the answer", () => answer.answer),
    ),
    offer,
    isAnswered
      ? [citations.length > 0 && h("small", {}, "Sources"), sources(citations, open)]
      : hits.length === 0 && citations.map((nearest) => source(nearest, "Nearest", open)),
    hitsView(isAnswered ? "Also found" : "Nearest passages", hits, open),
    found && reasoning(answer, found, open),
  ];
}
