// Tells when the sources that a question or a search is limited to are gone.
import { listDocuments, scopeFilter } from "./names.js";

/**
 * Returns a sentence that names the chosen documents and folders that are gone, or nothing if all are there.
 * @param {string} collection
 * @param {string[]} scope
 * @param {AbortSignal} signal
 */
export async function lostSources(collection, scope, signal) {
  const view = { collection: { name: collection }, signal };
  let lost = scope;
  // One folder may fill a page, so each round asks only for the names that no document has fitted yet.
  while (lost.length > 0) {
    const { documents } = await listDocuments(view, { filter: scopeFilter(lost) });
    const ids = documents.map(({ id }) => id);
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
