// Runs one search by words, by vectors and reranked, and shows the three results side by side.

import { call, path } from "./api.js";
import { noDocuments } from "./collections.js";
import { fill, h, icon } from "./dom.js";
import { duration, percent, place, plain } from "./format.js";
import { ofOneMoment } from "./moment.js";
import { scopeButton, scopeFilter } from "./names.js";
import { citationOf, queryPoints } from "./points.js";
import { amended, go, remember } from "./route.js";
import { lostSources } from "./scope.js";
import { drafted, draftOf, retype } from "./storage.js";
import { badge, card, empty, later, notice } from "./widgets.js";

const LIMIT = 8;
/** A passage is shown from so many characters before its first word of the search. */
const LEAD = 60;

/** @typedef {Citation & { id: string, figure: string }} Hit */

/**
 * @param {SearchView} view
 * @param {object} search
 * @returns {Promise<Hit[]>}
 */
async function byPoints(view, search) {
  const points = await queryPoints(view, { ...search, limit: LIMIT });
  return points.flatMap((point) => {
    const citation = citationOf(point);
    return citation ? { ...citation, id: plain(point.id), figure: (point.score ?? 0).toFixed(2) } : [];
  });
}

/**
 * @param {SearchView} view
 * @param {string} text
 * @returns {Promise<Hit[]>}
 */
async function reranked({ collection, filter, signal }, text) {
  const body = { text, filter, limit: LIMIT, rerank: true };
  /** @type {{ passages: (Citation & { id: string })[] }} */
  const { passages } = await call("POST", path`/v1/collections/${collection.name}/search`, { body, signal });
  return passages.map((passage) => ({ ...passage, figure: percent(passage.relevance ?? 0) }));
}

/**
 * Returns the longer words of a search, or else all.
 * @param {string} search
 */
export function keywords(search) {
  const all = search.match(/[\p{L}\p{N}]+/gu) ?? [];
  const long = all.filter((word) => word.length > 3);
  return long.length > 0 ? long : all;
}

/** @param {string} search */
export function wordsOf(search) {
  return new RegExp(`(?<![\\p{L}\\p{N}])((?:${keywords(search).join("|") || "(?!)"})\\p{L}{0,3})`, "iu");
}

/**
 * @param {string} text
 * @param {string} search
 */
export function highlighted(text, search) {
  return text.split(wordsOf(search)).map((piece, i) => (i % 2 === 1 ? h("mark", {}, piece) : piece));
}

/**
 * Shows a passage from near the first word of the search, with those words marked.
 * @param {string} text
 * @param {string} search
 */
export function excerpt(text, search) {
  const from = text.lastIndexOf(" ", Math.max(text.search(wordsOf(search)) - LEAD, 0)) + 1;
  return [from > 0 && "… ", highlighted(text.slice(from), search)];
}

/**
 * Pointing at a passage lights it up in the other columns too.
 * @param {SearchView} view
 * @param {string} text
 * @param {(citation: Citation) => void} open
 */
function columns(view, text, open) {
  const element = h("div.columns");
  /** @param {string} [id] */
  function light(id) {
    for (const hit of element.querySelectorAll(".hit"))
      hit.classList.toggle("lit", hit.getAttribute("data-id") === id);
  }
  /** @param {Hit} hit @param {number} i */
  function hitView(hit, i) {
    const [on, off] = [() => light(hit.id), () => light()];
    return h(
      "button.hit",
      {
        "data-id": hit.id,
        onclick: () => open(hit),
        onpointerenter: on,
        onpointerleave: off,
        onfocus: on,
        onblur: off,
      },
      h("span.mark", {}, i + 1),
      h("span.origin", {}, h("bdi", {}, hit.document), h("small", {}, place(hit))),
      badge("plain", hit.figure),
      h("span.excerpt", { dir: "auto" }, excerpt(hit.text ?? "", text)),
    );
  }
  /**
   * @param {string} title
   * @param {string} measure
   * @param {Promise<Hit[]>} search
   */
  function column(title, measure, search) {
    const began = performance.now();
    const note = h("small", {}, measure);
    const hits = search.then((found) => {
      note.append(` · ${duration(Math.round(performance.now() - began))}`);
      return found.length > 0 ? found.map(hitView) : h("p.hint", {}, "Nothing was found this way.");
    });
    return card(title, note, later(hits, "Searching"));
  }
  fill(
    element,
    column("Words", "BM25", byPoints(view, { query: { text }, using: "text" })),
    column("Vectors", "cosine", byPoints(view, { query: { text, model: view.collection.embedder } })),
    column("Both, reranked", "fit", reranked(view, text)),
  );
  return element;
}

/**
 * @param {SearchView} view
 * @param {(citation: Citation) => void} open
 */
export function compareTab(view, open) {
  const hint = "See what its words find, what its meaning finds, and what the reranker makes of both.";
  return searchForm(view, hint, (scoped, text) => columns(scoped, text, open));
}

/**
 * The box keeps its text through tabs, sources, filters and collections. Only an address with another query
 * than the last, such as a bookmark, replaces the text.
 * @param {SearchView} view
 * @param {string} hint
 * @param {(scoped: SearchView, text: string) => Child} resultsOf its view's filter includes the chosen sources
 */
export function searchForm(view, hint, resultsOf) {
  const { collection, params, signal } = view;
  if (collection.points === 0 || !collection.embedder) return noDocuments(view);
  const scope = params.get("in")?.split("\n") ?? [];
  const must = [view.filter, scopeFilter(scope)].filter(Boolean);
  const scoped = { ...view, filter: must.length > 0 ? /** @type {Filter} */ ({ must }) : undefined };
  const results = h("div");
  const attributes = { placeholder: "Words or a question", "aria-label": "Search for", "data-first": true };
  const input = drafted(h("input", { type: "search", ...attributes }), "search");
  const searched = draftOf("searched");
  const asked = params.get("q");
  if (asked && asked !== searched.get()) retype(input, asked);
  /** @param {string} text */
  async function find(text) {
    const lost = await lostSources(collection.name, scope, signal);
    return lost ? notice("warn", lost) : resultsOf(scoped, text);
  }
  let shown = new AbortController();
  function search() {
    const text = input.value.trim();
    shown.abort();
    shown = new AbortController();
    const watched = { ...view, signal: AbortSignal.any([signal, shown.signal]) };
    const found = () => ofOneMoment(watched, () => find(text));
    remember({ q: text });
    searched.set(text || null);
    fill(results, text ? later(found(), "Searching") : empty("search", "Try a search", hint));
  }
  /** @param {SubmitEvent} event */
  function onsubmit(event) {
    event.preventDefault();
    search();
  }
  search();
  const form = h(
    "form.row.query",
    { onsubmit },
    input,
    h("button.button.primary", {}, icon("search"), "Search"),
    scopeButton(view, scope, (chosen) => go(amended({ in: chosen.join("\n") }))),
  );
  return h("div.stack", {}, form, results);
}
