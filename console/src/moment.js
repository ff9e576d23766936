// Shows what is loaded once, such as a result or a map, and tells when its collection is written to afterwards.
import { loadCollection } from "./collections.js";
import { live } from "./live.js";
import { newestDocument } from "./names.js";
import { refresh } from "./route.js";
import { button, notice } from "./widgets.js";

const EVERY_MS = 5000;
const CHANGED = "The collection may have changed since this was loaded. ";

/**
 * Returns a text that changes with a write. The server's mark follows the writes of all, so a tenant who sees
 * only some points gets none. The number of those and its newest document stand in for it.
 * @param {CollectionView} view
 */
async function writeMark(view) {
  const { writeMark, points, embedder } = await loadCollection(view.collection.name, view.signal);
  if (writeMark) return writeMark;
  return JSON.stringify([points, view.caller.role === "tenant" && embedder && (await newestDocument(view))]);
}

/**
 * It is not redrawn while somebody reads it. The first mark is read before it, so no write slips between them.
 * @param {CollectionView} view its signal ends the looks
 * @param {() => Child | Promise<Child>} load
 * @returns {Promise<Child>}
 */
export async function ofOneMoment(view, load) {
  /** @type {string | undefined} */
  let first;
  /** @param {string} mark */
  function draw(mark) {
    first ??= mark;
    return mark !== first && notice("warn", CHANGED, button("Refresh", refresh));
  }
  const { caller, signal } = view;
  const changed = await live({ caller, signal, everyMs: EVERY_MS, load: () => writeMark(view), draw });
  signal.throwIfAborted();
  return [changed, await load()];
}
