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
  history.replaceState(history.state, "", amended(changes));
}

/** Draws the present screen anew. */
export function refresh() {
  dispatchEvent(new PopStateEvent("popstate"));
}

/** @param {string} target */
export function go(target) {
  if (history.state?.covers) history.replaceState(null, "", target);
  else if (target !== location.pathname + location.search) history.pushState(null, "", target);
  refresh();
}

/** @type {{ under: string, close: () => void, signal: AbortSignal } | undefined} */
let cover;

/**
 * Gives a panel that covers the screen an entry in the history, so that Back closes the panel and no more.
 * @param {() => void} close
 * @param {AbortSignal} signal is aborted when the panel is gone
 * @returns {() => void} a function that closes the panel and takes its entry away
 */
export function closeOnBack(close, signal) {
  if (!history.state?.covers) history.pushState({ covers: location.href }, "");
  cover = { under: history.state.covers, close, signal };
  let hasLeft = false;
  return () => {
    if (!hasLeft) history.back();
    hasLeft = true;
  };
}

// This listener precedes the shell's, which would draw the screen anew.
addEventListener("popstate", (event) => {
  if (!event.isTrusted || !cover || cover.signal.aborted || location.href !== cover.under) return;
  event.stopImmediatePropagation();
  cover.close();
});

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
