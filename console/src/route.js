// The address says what is shown: /dashboard?collection=notes&screen=search&q=harbour. So every screen
// can be bookmarked, and the browser's history works.

/** @typedef {Record<string, string | undefined>} Params An empty value removes its name. */

export function params() {
  return new URLSearchParams(location.search);
}

/** @param {Params} values */
function address(values) {
  const given = Object.entries(values).flatMap(([name, value]) => (value ? [[name, value]] : []));
  return `/dashboard?${new URLSearchParams(given)}`;
}

/**
 * Returns the address of another screen on the same collection.
 * @param {Params} values
 */
export function link(values) {
  return address({ collection: params().get("collection") ?? undefined, ...values });
}

/**
 * Returns the present address with some changes.
 * @param {Params} changes
 */
export function amended(changes) {
  return address({ ...Object.fromEntries(params()), ...changes });
}

/**
 * Changes the address to match what a screen already shows.
 * @param {Params} changes
 */
export function remember(changes) {
  history.replaceState(null, "", amended(changes));
}

/** Draws the present screen anew. */
export function refresh() {
  dispatchEvent(new PopStateEvent("popstate"));
}

/** @param {string} target */
export function go(target) {
  if (target !== location.pathname + location.search) history.pushState(null, "", target);
  refresh();
}

/**
 * Follows a link to another screen without loading the page again.
 * @param {MouseEvent} event
 */
export function followLink(event) {
  const target = event.target instanceof Element ? event.target.closest("a")?.getAttribute("href") : null;
  if (target?.startsWith("/dashboard?") && !event.ctrlKey && !event.metaKey && !event.shiftKey) {
    event.preventDefault();
    go(target);
  }
}
