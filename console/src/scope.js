// Tells when the sources that a question or a search is limited to are gone.
import { call, path } from "./api.js";
import { scopeFilter } from "./names.js";

/**
 * Returns a sentence that names the chosen documents and folders that are gone, or nothing if all are there.
 * @param {string} collection
 * @param {string[]} scope
 * @param {AbortSignal} signal
 */
export async function lostSources(collection, scope, signal) {
  /**
   * @param {string[]} names
   * @param {number} limit
   * @returns {Promise<string[]>}
   */
  async function idsIn(names, limit) {
    const body = { filter: scopeFilter(names), limit };
    const target = path`/v1/collections/${collection}/documents/list`;
    /** @type {DocumentPage} */
    const { documents } = await call("POST", target, { body, signal });
    return documents.map(({ id }) => id);
  }
  let lost = scope;
  // One folder may fill a page, so each round asks only for the names that no document has fitted yet.
  while (lost.length > 0) {
    const ids = await idsIn(lost, Math.min(lost.length, 500));
    const rest = lost.filter(
      (name) => !ids.some((id) => (name.endsWith("/") ? id.startsWith(name) : id === name)),
    );
    if (rest.length === lost.length) {
      const names = new Intl.ListFormat("en").format(lost.map((name) => `“${name}”`));
      return `${names} ${lost.length > 1 ? "are" : "is"} no longer in this collection. Choose other sources.`;
    }
    lost = rest;
  }
  return undefined;
}
