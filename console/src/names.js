// Finds documents by their names among all that the caller may read, and lets the user choose some as sources.

import { call, path } from "./api.js";
import { dialog } from "./dialog.js";
import { fill, h, icon } from "./dom.js";
import { byName, count } from "./format.js";
import { button, failure } from "./widgets.js";

/** So many documents are listed at a time. */
const PAGE = 500;
const TYPING_MS = 200;

/**
 * @param {Citation} a
 * @param {Citation} b
 */
export const isSameDocument = (a, b) => a.document === b.document && a.tenant === b.tenant;

/**
 * @param {{ collection: { name: string }, signal: AbortSignal }} view
 * @param {object} request
 * @returns {Promise<DocumentPage>}
 */
export function listDocuments({ collection, signal }, request) {
  const body = { limit: PAGE, ...request };
  return call("POST", path`/v1/collections/${collection.name}/documents/list`, { body, signal });
}

export const NEWEST = { order_by: "updated", descending: true };

/**
 * Returns a page with the document that was changed last, which an index tells cheaply.
 * @param {CollectionView} view
 */
export const newestDocument = (view) => listDocuments(view, { ...NEWEST, limit: 1 });

/**
 * Returns the filter for documents that have each of some words in their path, title or tenant. A file's
 * name may have its accents as characters of their own, as on a Mac.
 * @param {string} words
 */
export function nameFilter(words) {
  const must = words.match(/\S+/g)?.map((word) => {
    const glob = `**/*${word.replace(/[*?[\\{]/g, "\\$&")}*`;
    const spellings = [...new Set([glob.normalize("NFC"), glob.normalize("NFD")])].join("\n");
    return { should: ["document", "title", "tenant"].map((key) => ({ key, match: { glob: spellings } })) };
  });
  return must && { must };
}

/** @param {() => unknown} onSearch is called when the typing pauses */
export function nameInput(onSearch) {
  let timer = 0;
  function oninput() {
    clearTimeout(timer);
    timer = setTimeout(onSearch, TYPING_MS);
  }
  const onkeydown = (/** @type {KeyboardEvent} */ event) => event.key === "Enter" && event.preventDefault();
  return h("input", {
    type: "search",
    placeholder: "Find by name",
    "aria-label": "Find by name",
    oninput,
    onkeydown,
  });
}

/** @param {string[]} scope ids of documents, and folders with a slash at their end; none stands for all */
export function scopeFilter(scope) {
  const folders = scope.filter((name) => name.endsWith("/")).map((prefix) => ({ prefix }));
  const should = [{ any: scope }, ...folders].map((match) => ({ key: "document", match }));
  return scope.length > 0 ? { should } : undefined;
}

/**
 * @param {CollectionView} view
 * @param {Set<string>} chosen it is changed as the user ticks names
 */
function nameChooser(view, chosen) {
  const names = h("div.choices");
  const input = nameInput(search);
  /** @param {string} name */
  function choice(name) {
    const onchange = () => chosen.delete(name) || chosen.add(name);
    const box = h("input", { type: "checkbox", checked: chosen.has(name), onchange });
    return h("label.check", {}, box, icon(name.endsWith("/") ? "folder" : "documents"), h("bdi", {}, name));
  }
  async function search() {
    const words = input.value;
    const content = await listDocuments(view, { filter: nameFilter(words), order_by: "name" }).then(
      ({ documents, next_offset }) => {
        const ids = documents.map(({ id }) => id);
        const folders = ids.flatMap((id) =>
          [...id.matchAll(/\//g)].map(({ index }) => id.slice(0, index + 1)),
        );
        return [
          [...new Set([...chosen, ...folders.sort(byName), ...ids])].map(choice),
          ids.length === 0 && h("p.hint", {}, "No document has that name."),
          next_offset !== null && h("p.hint", {}, "There are more. Type a part of a name to find them."),
        ];
      },
      failure,
    );
    if (words === input.value) fill(names, content);
  }
  search();
  return [h("p.hint", {}, "Tick folders or documents. Without a tick, all are searched."), input, names];
}

/**
 * @param {CollectionView} view
 * @param {string[]} scope
 * @param {(scope: string[]) => void} onChoice
 */
export function scopeButton(view, scope, onChoice) {
  const element = button("", choose, { class: "pill scope" });
  function draw() {
    const label = scope.length > 1 ? count(scope.length, "source") : (scope[0] ?? "All sources");
    element.classList.toggle("chosen", scope.length > 0);
    fill(element, icon("folder"), h("bdi", {}, label));
  }
  function choose() {
    const chosen = new Set(scope);
    function action() {
      scope = [...chosen];
      draw();
      onChoice(scope);
    }
    dialog({ title: "Choose sources", verb: "Choose", action }, nameChooser(view, chosen));
  }
  draw();
  return element;
}
