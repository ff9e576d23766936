// Long lists. Each is sorted, can be searched, and has only one page of its entries in the document.
import { fill, h } from "./dom.js";
import { number } from "./format.js";
import { live } from "./live.js";
import { card, iconButton, refill, table } from "./widgets.js";

const PAGE = 50;
/** A list up to this length needs no search. */
const SHORT = 10;

/**
 * Returns the buttons that turn the pages of a list, or nothing if it has only one.
 * @param {{ first: number, length: number, total?: number, hasNext: boolean }} page
 * @param {(step: 1 | -1) => unknown} turn
 */
function pager({ first, length, total, hasNext }, turn) {
  if (first === 0 && !hasNext) return null;
  /** @param {1 | -1} step */
  async function turnToTop(step) {
    const list = back.closest(".stack");
    await turn(step);
    if (list && list.getBoundingClientRect().top < 0) list.scrollIntoView();
  }
  const back = iconButton("left", "Previous entries", () => first > 0 && turnToTop(-1));
  const forth = iconButton("right", "Next entries", () => hasNext && turnToTop(1));
  back.ariaDisabled = String(first === 0);
  forth.ariaDisabled = String(!hasNext);
  const range = `${number(first + 1)}–${number(first + length)}`;
  return h(
    "div.row.pager.of-list",
    {},
    back,
    h("small", {}, range, total !== undefined && ` of ${number(total)}`),
    forth,
  );
}

/**
 * @template T
 * @typedef {{ entries: T[], next: PointId | null, total?: number }} Page
 */

/**
 * As `live`, for a list whose pages come from the server. Its `begin` loads the first page again.
 * @template {Page<unknown>} P
 * @param {import("./live.js").Pace & { size: number }} options
 * @param {(offset?: PointId) => Promise<P>} loadPage
 * @param {(page: P, pager: Child) => Child} draw
 */
export async function livePages({ size, ...pace }, loadPage, draw) {
  /** @type {PointId[]} where each page after the first begins, up to the wanted one */
  let wanted = [];
  /** @returns {Promise<{ page: P, offsets: PointId[] }>} */
  async function load() {
    const offsets = wanted;
    const page = await loadPage(offsets.at(-1));
    if (page.entries.length > 0 || offsets.length === 0 || offsets !== wanted) return { page, offsets };
    wanted = offsets.slice(0, -1); // The last page has lost its entries.
    return load();
  }
  /** @param {PointId[]} offsets */
  function turnTo(offsets) {
    wanted = offsets;
    return element.update();
  }
  /** @param {Awaited<ReturnType<typeof load>>} data */
  function drawPage({ page, offsets }) {
    const { entries, next, total } = page;
    const place = { first: offsets.length * size, length: entries.length, total, hasNext: next !== null };
    const turn = (step = 1) => turnTo(step > 0 && next !== null ? [...offsets, next] : offsets.slice(0, -1));
    return draw(page, pager(place, turn));
  }
  const element = await live({ ...pace, load, draw: drawPage });
  return Object.assign(element, { begin: () => turnTo([]) });
}

/** @param {string} text */
function folded(text) {
  return text.normalize("NFD").replace(/\p{M}/gu, "").toLowerCase();
}

/**
 * Makes the parts of a list whose entries are all at hand. What is typed, and the page, outlast `show`.
 * @template T
 * @param {{ noun: string, textOf: (entry: T) => string, draw: (entries: T[]) => Child }} options
 */
export function searchableList({ noun, textOf, draw }) {
  const label = `Find a ${noun}`;
  const input = h("input", {
    type: "search",
    placeholder: label,
    "aria-label": label,
    oninput: () => turnTo(0),
  });
  const rows = h("div.stack");
  /** @type {{ entry: T, text: string }[]} */
  let all = [];
  let page = 0;
  /** @param {number} wanted */
  function turnTo(wanted) {
    const words = folded(input.value).match(/\S+/g) ?? [];
    const found = all.filter(({ text }) => words.every((word) => text.includes(word)));
    page = Math.max(Math.min(wanted, Math.ceil(found.length / PAGE) - 1), 0);
    const first = page * PAGE;
    const entries = found.slice(first, first + PAGE).map(({ entry }) => entry);
    const place = {
      first,
      length: entries.length,
      total: found.length,
      hasNext: first + PAGE < found.length,
    };
    input.hidden &&= all.length <= SHORT;
    refill(rows, [
      pager(place, (step) => turnTo(page + step)),
      entries.length > 0 ? draw(entries) : h("p.hint", {}, `No ${noun} matches.`),
    ]);
  }
  /** @param {T[]} entries in their order */
  function show(entries) {
    all = entries.map((entry) => ({ entry, text: folded(textOf(entry)) }));
    turnTo(page);
  }
  /**
   * Turns to the page of an entry, and ends a search that might hide it.
   * @param {(entry: T) => boolean} isWanted
   */
  function reveal(isWanted) {
    input.value = "";
    turnTo(Math.floor(all.findIndex(({ entry }) => isWanted(entry)) / PAGE));
  }
  input.hidden = true;
  return { input, rows, show, reveal };
}

/**
 * Makes a card with a searchable table. The result fills it with a title and entries, and returns it.
 * @template T
 * @param {object} options
 * @param {string} options.noun
 * @param {string[]} options.columns
 * @param {(entry: T) => string} options.textOf
 * @param {(entry: T) => Child[]} options.row
 * @param {Child} [options.actions]
 * @param {Child} [options.none] stands in the place of an empty table
 */
export function tableCard({ noun, columns, textOf, row, actions, none }) {
  const list = searchableList({ noun, textOf, draw: (entries) => table(columns, entries.map(row)) });
  const heading = h("span");
  const body = h("div");
  const element = card(heading, [list.input, actions], body);
  return (/** @type {string} */ title, /** @type {T[]} */ entries) => {
    list.show(entries);
    fill(heading, title);
    fill(body, entries.length > 0 ? list.rows : none);
    return element;
  };
}
