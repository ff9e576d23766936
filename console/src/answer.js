// Shows a finished answer: its text, its verdict, its sources and the steps that led to it.
import { h, icon } from "./dom.js";
import { count, duration, percent, place } from "./format.js";
import { badge, copyButton, meter, notice } from "./widgets.js";

/** @typedef {(citation: Citation) => void} Open */

/** @type {Record<Answer["verdict"], [Tone, string, string]>} */
const VERDICTS = {
  verified: ["good", "Verified", "A passage bears out each sentence."],
  unverified: ["warn", "Not verified", "Read the source before you rely on this."],
  conflicting: ["warn", "Sources disagree", "The answer shows both."],
  no_answer: ["plain", "No answer", "Try other words, or add the document that has it."],
};

/**
 * Each mark such as [2] that names a citation becomes a button.
 * @param {string} text
 * @param {Citation[]} citations
 * @param {Open} open
 */
function withMarks(text, citations, open) {
  return text.split(/((?<=^|[\s\].])\[\d+\])/).map((piece) => {
    const citation = citations.find(({ number }) => piece === `[${number}]`);
    if (!citation) return piece;
    const label = `Source ${citation.number}: ${citation.document}`;
    return h("button.mark", { onclick: () => open(citation), "aria-label": label }, citation.number);
  });
}

/**
 * @param {Citation} citation
 * @param {Child} label
 * @param {Open} open
 */
function source(citation, label, open) {
  return h(
    "button.source",
    { onclick: () => open(citation) },
    h("span.mark", {}, label),
    h("span.origin", {}, h("bdi", {}, citation.document), h("small", {}, place(citation))),
    citation.quote && h("q", { dir: "auto" }, citation.quote),
  );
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
 * @param {Citation[]} passages
 * @param {Open} open
 */
function reasoning({ trace, step, timings, model, generated }, passages, open) {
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
        : h("p", {}, `The step “${step}” answered. A key that shares its collection is not shown each step.`),
      generated &&
        h("p", {}, `The language model ${model} wrote the ${step === "read" ? "first sentence" : "text"}.`),
      h("h3", {}, `${count(passages.length, "passage")} found`),
      found,
    ),
  );
}

/**
 * @param {Answer} answer
 * @param {Citation[]} citations
 * @param {Citation[]} passages
 * @param {Open} open
 */
export function answerView(answer, citations, passages, open) {
  const [tone, verdict, advice] = VERDICTS[answer.verdict];
  // The server also puts the notes at the end of the text.
  const text = answer.notes.reduceRight(
    (rest, note) => (rest.endsWith(note) ? rest.slice(0, -note.length).trimEnd() : rest),
    answer.answer.trimEnd(),
  );
  const quoteAt = answer.generated ? text.indexOf("\n\nThe documents say:") : -1;
  const ownEnd = quoteAt < 0 ? text.length : quoteAt;
  const evidence = h("span.evidence", {}, withMarks(text.slice(ownEnd), citations, open));
  return [
    answer.understood && h("small", {}, `Understood as: ${answer.understood}`),
    h("p.answer", { dir: "auto" }, withMarks(text.slice(0, ownEnd), citations, open), evidence),
    answer.notes.map((note) => notice("warn", note.replace(/^\((.*)\)$/s, "$1"))),
    answer.finish === "length" && notice("warn", "The answer was cut at its limit of tokens."),
    h(
      "div.row.verdict",
      {},
      badge(tone, tone === "good" && icon("check"), verdict),
      h("small", {}, answer.verdict !== "no_answer" && `${percent(answer.confidence)} confidence. `, advice),
      copyButton("Copy the answer", () => answer.answer),
    ),
    citations.map((citation) => source(citation, citation.number, open)),
    answer.nearest && source(answer.nearest, "Nearest", open),
    reasoning(answer, passages, open),
    answer.hint && h("small", {}, answer.hint),
  ];
}
