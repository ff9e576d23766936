// The plain list of what a search finds. Each passage shows its rows, items or lines that have the words.
import { call, path } from "./api.js";
import { blocksView, pruned, readBlocks } from "./blocks.js";
import { excerpt, highlighted, keywords, searchForm, wordsOf } from "./compare.js";
import { h } from "./dom.js";
import { place } from "./format.js";
import { button, empty, later, notice } from "./widgets.js";

const LIMIT = 50;
const SHOWN = 10;
const BLOCKS_SHOWN = 3;
const LINES_SHOWN = 5;
/** Below this relevance of its best hit, the server too takes a search for a miss. */
const MISS_RELEVANCE = 0.25;
const MISS = "Nothing matches well. These passages are only the nearest.";

/**
 * The relevance says whether a passage answers, so it may be low for one that has just the words sought.
 * @param {Citation[]} passages
 * @param {string} search
 */
function isMiss(passages, search) {
  const words = keywords(search).map(wordsOf);
  return !passages.some(
    ({ relevance = 0, text = "" }) =>
      relevance >= MISS_RELEVANCE || (words.length > 0 && words.every((word) => word.test(text))),
  );
}

/**
 * @param {Reading} reading
 * @param {string} search
 */
async function preview(reading, search) {
  const { begin, end, text = "" } = reading.citation;
  if (!end) return h("p", {}, excerpt(text, search));
  const { blocks, roots } = await readBlocks(reading, { begin, end });
  const words = wordsOf(search);
  const score = (text = "") => new Set(text.toLowerCase().match(new RegExp(words, "giu"))).size;
  const ranked = blocks
    .filter((block) => block.text && block.kind !== "heading")
    .sort((a, b) => score(b.text) - score(a.text));
  const best = ranked.slice(0, BLOCKS_SHOWN).filter((block) => score(block.text) === score(ranked[0].text));
  const shown = pruned(roots, (block) => {
    if (!best.includes(block)) return false;
    if (block.kind !== "code") return block;
    const lines = block.text?.split("\n") ?? [];
    const scores = lines.map(score);
    const from = Math.max(scores.indexOf(Math.max(...scores)) - 1, 0);
    return { ...block, text: lines.slice(from, from + LINES_SHOWN).join("\n") };
  });
  return blocksView(shown, { inline: (piece, isCode) => (isCode ? highlighted : excerpt)(piece, search) });
}

/**
 * @param {SearchView} view
 * @param {(citation: Citation) => void} open
 */
export function resultsTab(view, open) {
  const { signal } = view;
  const collection = view.collection.name;
  /**
   * @param {SearchView} scoped
   * @param {string} text
   */
  async function search({ filter }, text) {
    const body = { text, filter, limit: LIMIT };
    /** @type {{ passages: Citation[] }} */
    const { passages } = await call("POST", path`/v1/collections/${collection}/search`, { body, signal });
    if (passages.length === 0) return empty("search", "Nothing was found", "Try other words or sources.");
    const miss = isMiss(passages, text) && notice("warn", MISS);
    const list = h("ol.results");
    const more = button("Show more", showMore);
    function showMore() {
      for (const citation of passages.splice(0, SHOWN)) {
        const name = h("button.link", { onclick: () => open(citation) }, h("bdi", {}, citation.document));
        const origin = h("div.origin", {}, name, h("small", {}, place(citation)));
        list.append(h("li", {}, origin, later(preview({ collection, citation, signal }, text), "Reading")));
      }
      more.hidden = passages.length === 0;
    }
    showMore();
    return [miss, list, more];
  }
  const hint = "Find passages by their words and by their meaning.";
  return searchForm(view, hint, (scoped, text) => later(search(scoped, text), "Searching"));
}
